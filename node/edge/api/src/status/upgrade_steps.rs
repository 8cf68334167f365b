//! The steps of `CHANGELOG.md` that concern the objects of this cluster.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use troupe_edge::Caller;
use troupe_protocol::api::UpgradeStep;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::guard::{GuardAction, GuardPlace};
use troupe_protocol::server::ServerEntry;
use troupe_protocol::server::manifest::{META_IMPORTED_FILE, META_IMPORTED_VALUES};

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
            "these commands may have kept files for their users, so they get `--sharing shared` instead of a process for each \
             person; add `sharing = \"shared\"` to their tables in setup files",
            &|entry| state.placement.will_keep_files_in_place(entry) && !entry.operation.separates_callers(),
        ),
        step(
            "the users of these commands may have files in the node's home or beside the package, so the commands get `--as-is`; \
             add `as_is = true` to their tables in setup files",
            &|entry| state.placement.will_keep_files_in_place(entry) && entry.operation.separates_callers(),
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
    steps.push(guard_step(&state));
    steps.push(import_step(&state));
    steps.push(sign_in_step(&state));
    if state.cluster.membership().format() < ClusterFormat::V7 {
        steps.push(UpgradeStep {
            from: ClusterFormat::OLDEST_PEER.first_release(),
            text: "these servers stay open to every user, but a new server serves only administrators and their clients; add it \
                   with `--share CALLERS`, or run `troupe access default open`"
                .to_owned(),
            objects: state.access.policy().load().access_default().open_servers.clone(),
        });
        let concerned = super::confinement::lacking_consent(&state).await;
        steps.push(UpgradeStep {
            from: ClusterFormat::OLDEST_PEER.first_release(),
            text: "these commands can read the node's secrets, so upgraded nodes let only administrators call them; to let \
                   others go on, run `troupe server set NAME --unconfined` at an upgraded node"
                .to_owned(),
            objects: concerned.into_iter().map(|(name, _)| name.to_string()).collect(),
        });
    }
    let files = state.upstreams.local_servers().server_files();
    if files.is_some_and(|files| files.home.is_data_folder()) {
        steps.push(UpgradeStep {
            from: ClusterFormat::OLDEST_PEER.first_release(),
            text: "the commands of this node have its data folder as their home; once all nodes are upgraded, they restart, and \
                   their files move into its folder `home`"
                .to_owned(),
            objects: vec![state.node_name.to_string()],
        });
    }
    steps.retain(|step| !step.objects.is_empty());
    Json(steps)
}

fn sign_in_step(state: &ApiState) -> UpgradeStep {
    let concerned = state.access.list().into_iter().filter(|key| {
        let principal = state.access.principal_of_key(key.id);
        principal.is_some_and(|principal| state.needs_sign_in_after_upgrade(&principal))
    });
    let users: BTreeSet<String> = concerned.filter_map(|key| key.user).collect();
    UpgradeStep {
        from: ClusterFormat::OLDEST_PEER.first_release(),
        text: "these users have not signed in for 30 days, so their keys and connected clients stop once all nodes are upgraded, \
               until they sign in with their accounts"
            .to_owned(),
        objects: users.into_iter().collect(),
    }
}

/// An import in the web UI names no file either, so the step ends with the upgrade.
fn import_step(state: &ApiState) -> UpgradeStep {
    let is_upgrading = state.cluster.membership().format() < ClusterFormat::V7;
    let view = state.registry.view();
    let concerned = view.entries().filter(|entry| {
        let meta = &entry.manifest.meta;
        is_upgrading && meta.contains_key(META_IMPORTED_VALUES) && !meta.contains_key(META_IMPORTED_FILE)
    });
    UpgradeStep {
        from: ClusterFormat::OLDEST_PEER.first_release(),
        text: "these servers were imported from an unknown file, so an import changes them only with `--replace NAME`; to \
               avoid that, import the unchanged file once at an upgraded node"
            .to_owned(),
        objects: concerned.map(|entry| entry.name.to_string()).collect(),
    }
}

/// A stored guard does not tell which release has set it, so the step ends with the upgrade.
fn guard_step(state: &ApiState) -> UpgradeStep {
    let is_upgrading = state.cluster.membership().format() < ClusterFormat::V7;
    let concerned = state.guards.list().into_iter().filter(|guard| {
        let definition = &guard.definition;
        is_upgrading
            && !definition.find.is_empty()
            && definition.action == GuardAction::MaskResults
            && (definition.places.is_empty() || definition.places.contains(&GuardPlace::Arguments))
    });
    UpgradeStep {
        from: ClusterFormat::OLDEST_PEER.first_release(),
        text: "these guards refuse the arguments that they have masked; to have tools get the masks again, run `troupe guard set \
               NAME --action mask`"
            .to_owned(),
        objects: concerned.map(|guard| guard.name).collect(),
    }
}
