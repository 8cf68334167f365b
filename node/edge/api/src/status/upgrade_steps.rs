//! The steps of `CHANGELOG.md` that concern the objects of this cluster.

use axum::Json;
use axum::extract::State;
use troupe_edge::Caller;
use troupe_protocol::api::UpgradeStep;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::server::ServerEntry;

use crate::state::ApiState;

/// Lists the upgrade steps that concern the objects of this cluster.
#[utoipa::path(get, path = "/api/v1/cluster/upgrade-steps", tag = "cluster", responses((status = 200, body = Vec<UpgradeStep>)))]
pub(super) async fn list_upgrade_steps(State(state): State<ApiState>, _: Caller) -> Json<Vec<UpgradeStep>> {
    let view = state.registry.view();
    let step = |text: &str, is_concerned: &dyn Fn(&ServerEntry) -> bool| {
        let pending = view.awaiting_migration().filter(|entry| is_concerned(entry));
        UpgradeStep {
            from: ClusterFormat::OLDEST_PEER.first_release(),
            text: text.to_owned(),
            objects: pending.map(|entry| entry.name.to_string()).collect(),
        }
    };
    let is_spread = |entry: &ServerEntry| {
        let placement = state.cluster.placement_of(entry.name.as_str());
        placement.is_some_and(|placement| placement.spreads_people)
    };
    let mut steps = vec![
        step(
            "these servers get the defaults of a new server once all nodes are upgraded and their own node is up",
            &|_| true,
        ),
        step(
            "all users share one session at these servers, and each will get a separate one; to keep one, run `troupe \
             server set NAME --sharing shared`",
            &|entry| entry.operation.has_unchosen_shared_session(),
        ),
        step(
            "the users of these servers have processes on several nodes, and will all run on one; without a sandbox, Troupe \
             cannot carry their files, so copy those to the node that `troupe server show NAME` names",
            &|entry| entry.operation.sandbox.is_none() && is_spread(entry),
        ),
    ];
    steps.retain(|step| !step.objects.is_empty());
    Json(steps)
}
