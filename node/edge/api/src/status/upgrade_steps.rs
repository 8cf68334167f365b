//! The steps of `docs/upgrade.md` that concern the objects of this cluster.

use axum::Json;
use axum::extract::State;
use troupe_catalog::PACKAGE_RECIPES;
use troupe_edge::{ApiResult, Caller};
use troupe_protocol::api::UpgradeStep;
use troupe_protocol::server::{Operation, ServerJson, Sharing};
use troupe_registry::recipe;

use crate::state::ApiState;

/// Lists the upgrade steps that concern the objects of this cluster.
#[utoipa::path(get, path = "/api/v1/cluster/upgrade-steps", tag = "cluster", responses((status = 200, body = Vec<UpgradeStep>)))]
pub(super) async fn list_upgrade_steps(
    State(state): State<ApiState>,
    _: Caller,
) -> ApiResult<Json<Vec<UpgradeStep>>> {
    let mut steps = steps_from_last_release(&state);
    steps.retain(|step| !step.objects.is_empty());
    Ok(Json(steps))
}

fn steps_from_last_release(state: &ApiState) -> Vec<UpgradeStep> {
    let step = |text: &str, objects: Vec<String>| UpgradeStep {
        from: "0.5".to_owned(),
        text: text.to_owned(),
        objects,
    };
    let mut suspended = state.access.list();
    suspended.retain(|key| state.suspending_setting(key.id).is_some());
    let mut steps = vec![step(
        "edge.user_keys or edge.user_clients now suspends these keys and clients, which users have created; give the users \
         keys with `troupe key add NAME --user USER`, or turn the setting on",
        suspended.into_iter().map(|key| key.name).collect(),
    )];
    // Only the servers of an earlier release show that the cluster was upgraded.
    if find_earlier_servers(state, |_| true).is_empty() {
        return steps;
    }
    let policy = state.access.policy().load_full();
    let rules = policy.rules().filter(|rule| !rule.definition.after.is_empty());
    let rule_names = rules.map(|rule| {
        rule.definition
            .name
            .clone()
            .unwrap_or_else(|| rule.id.to_string())
    });
    steps.extend([
        step(
            "each window now has its own state at these servers; reopen the windows that were open during the upgrade",
            find_earlier_servers(state, |operation| operation.sharing == Sharing::PerSession),
        ),
        step(
            "these browsers run without any sandbox; run `troupe catalog upgrade NAME --no-sandbox`, which turns on Chromium's own",
            find_earlier_servers(state, |operation| is_unsandboxed_with(operation, recipe::has_unsafe_argument)),
        ),
        step(
            "these servers name no place for their data, so an upgrade may leave it behind; copy it to a lasting place, and name \
             that with `troupe catalog upgrade NAME --set INPUT=PATH`",
            find_earlier_servers(state, |operation| is_unsandboxed_with(operation, recipe::lacks_data_place)),
        ),
        step(
            "these sandboxed servers can move away from the data that they name; if it is on one node, run `troupe server set \
             NAME --on NODE`",
            find_earlier_servers(state, may_leave_data_path),
        ),
        step(
            "for these rules, a read now counts for all keys and connected clients of its user",
            rule_names.collect(),
        ),
    ]);
    steps
}

/// The names of the servers that release 0.5 or an earlier one has stored.
fn find_earlier_servers(state: &ApiState, is_concerned: impl Fn(&Operation) -> bool) -> Vec<String> {
    let view = state.registry.view();
    let entries = view.entries().filter(|entry| !entry.operation.has_agent_defaults);
    let concerned = entries.filter(|entry| is_concerned(&entry.operation));
    concerned.map(|entry| entry.name.to_string()).collect()
}

/// Whether a server runs a built-in recipe without the sandbox, and has this fault.
fn is_unsandboxed_with(operation: &Operation, has_fault: fn(&ServerJson, &Operation) -> bool) -> bool {
    let Some(origin) = &operation.origin else {
        return false;
    };
    let mut recipes = PACKAGE_RECIPES.iter();
    operation.sandbox.is_none()
        && recipes.any(|manifest| manifest.name == origin.entry && has_fault(manifest, operation))
}

/// A path in the private home folder moves with its server, and a path that it may write to has always bound it.
fn may_leave_data_path(operation: &Operation) -> bool {
    let mut paths = operation.data_path.iter();
    let mut sandbox = operation.sandbox.iter();
    sandbox.any(|sandbox| !sandbox.allow_read.is_empty() && sandbox.allow_write.is_empty())
        && operation.on.is_none()
        && !operation.stateless
        && paths.any(|path| path.named_by.is_some() && !path.binds_in_sandbox)
}
