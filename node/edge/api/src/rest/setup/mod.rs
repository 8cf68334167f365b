//! The setup as files; `folder`: applying the folder of the settings.

mod folder;

use axum::{Json, extract::State};
use troupe_adapters::openapi::{self, DocumentError, FetchOptions};
use troupe_cluster::propagation::{IndexChange, note_dry_run, note_index_change};
use troupe_edge::ApiJson;
use troupe_edge::ApiPath;
use troupe_policy::audit::{AuditedAction, NewAuditEvent};
use troupe_protocol::setup::{RenameServer, SetupFile};
use troupe_protocol::{
    access::{Principal, Role},
    error::Code,
    server::NewServer,
    setup::{ApplySetup, ExportedSetup, ManagedObject, SetupAction, SetupReport},
};
use troupe_secrets::sensitive::without_credentials;
use troupe_setup::{ApplyPlan, SetupError};
use troupe_store::retry_on_conflict;
use utoipa_axum::{router::OpenApiRouter, routes};

pub use folder::folder_child;

use super::access::guards;
use super::consequences;
use super::servers::{descriptions, former::WorkingServers};
use crate::state::ApiState;
use troupe_edge::extract::DocumentJson;
use troupe_edge::{ApiError, ApiResult, Caller};

/// This route has no timeout: a setup is not interrupted between its write and its audit entries.
pub const PATH: &str = "/api/v1/setup";
/// Fewer than the mailbox of the audit log holds.
const AUDITED_AT_ONCE_MAX: usize = 1_000;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(export_setup, apply_setup))
        .routes(routes!(list_managed))
        .routes(routes!(rename_server))
}

/// Returns the setup as one TOML file. Secrets appear by name only, and credentials in clear text are masked.
#[utoipa::path(get, path = "/api/v1/setup", tag = "setup", responses((status = 200, body = ExportedSetup)))]
async fn export_setup(State(state): State<ApiState>, caller: Caller) -> ApiResult<Json<ExportedSetup>> {
    let exported = state.setups.export().await;
    state.audit(&caller, "setup.export", "", &exported);
    Ok(Json(exported?))
}

/// Applies a setup: all changes, or none. Planners can make dry runs only.
#[utoipa::path(post, path = "/api/v1/setup", tag = "setup", request_body = ApplySetup, responses((status = 200, body = SetupReport)))]
async fn apply_setup(
    State(state): State<ApiState>,
    caller: Caller,
    DocumentJson(request): DocumentJson<ApplySetup>,
) -> ApiResult<Json<SetupReport>> {
    let action = if request.dry_run {
        note_dry_run();
        "setup.plan"
    } else {
        "setup.apply"
    };
    let audited = state.auditing(&caller, action, &request.source);
    if !request.dry_run && !caller.principal.may(Role::Admin) {
        let detail = "only administrators apply a setup; planners can use --dry-run";
        audited.ended(&Err::<(), _>(detail));
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let applied = Box::pin(apply(&state, &request, &caller.principal)).await;
    audited.ended(&applied);
    let mut report = applied?;
    report.text = report.describe(request.dry_run);
    Ok(Json(report))
}

/// Renames a server, as the table `[former]` of a setup file does. It keeps its secrets, accounts and files, and rules, limits and
/// keys get the new name.
#[utoipa::path(
    post,
    path = "/api/v1/servers/{name}/rename",
    tag = "servers",
    params(("name" = String, Path)),
    request_body = RenameServer,
    responses((status = 200, body = SetupReport))
)]
async fn rename_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(old): ApiPath<String>,
    ApiJson(RenameServer { name }): ApiJson<RenameServer>,
) -> ApiResult<Json<SetupReport>> {
    let audited = state.auditing(&caller, "server.change", &old);
    let renamed = Box::pin(rename(&state, &old, name.as_str(), &caller.principal)).await;
    audited.ended(&renamed.as_ref().map_err(|error| &error.problem().detail));
    Ok(Json(renamed?))
}

async fn rename(state: &ApiState, old: &str, new: &str, by: &Principal) -> ApiResult<SetupReport> {
    if let Some(managed) = state
        .setups
        .managed()?
        .iter()
        .find(|object| object.table == "servers" && object.name == old)
    {
        let detail = format!(
            "server {old} comes from the setup file {}, which would add it again; rename it there",
            managed.source
        );
        return Err(ApiError::new(Code::InvalidSetup, detail));
    }
    if state.registry.view().get(new).is_some() {
        return Err(ApiError::new(
            Code::ServerExists,
            format!("server {new} exists; choose another name"),
        ));
    }
    let text = format!(
        "former.servers.{} = {}",
        serde_json::json!(new),
        serde_json::json!(old)
    );
    let request = ApplySetup {
        source: "server rename".to_owned(),
        files: vec![SetupFile {
            name: "rename".to_owned(),
            text,
        }],
        is_command: true,
        ..ApplySetup::default()
    };
    let mut report = apply(state, &request, by).await?;
    if report.changes.is_empty() {
        return Err(ApiError::new(
            Code::ServerNotFound,
            format!("server {old} does not exist, or is built in"),
        ));
    }
    report.text = report.describe(false);
    Ok(report)
}

/// Lists the objects that a setup has applied, with their sources.
#[utoipa::path(get, path = "/api/v1/setup/sources", tag = "setup", responses((status = 200, body = Vec<ManagedObject>)))]
async fn list_managed(State(state): State<ApiState>, caller: Caller) -> ApiResult<Json<Vec<ManagedObject>>> {
    let mut managed = state.setups.managed()?;
    if let Some(own) = state.readable_servers(&caller.principal) {
        let policy = state.access.policy().load();
        let rules = policy.rules().filter(|rule| own.covers(&rule.definition.servers));
        let rules: Vec<&String> = rules.filter_map(|rule| rule.definition.name.as_ref()).collect();
        managed.retain(|object| match object.table.as_str() {
            "servers" => own.owns.contains(&object.name),
            "rules" => rules.contains(&&object.name),
            _ => false,
        });
    }
    Ok(Json(managed))
}

async fn make_plan(
    state: &ApiState,
    request: &ApplySetup,
    by: &Principal,
    sends_secrets: bool,
) -> Result<ApplyPlan, SetupError> {
    let describe = |mut server: NewServer| async move {
        if server.openapi.is_some() && !sends_secrets {
            describe_without_secrets(&mut server, by)
                .await
                .map_err(|error| error.to_string())?;
        } else {
            descriptions::prepare(state, &mut server)
                .await
                .map_err(|error| error.problem().detail.clone())?;
        }
        Ok(server)
    };
    state.router.wait_until_loaded().await;
    state
        .setups
        .plan(request, &by.name, state.router.all_tools(), describe)
        .await
}

/// Leaves the OpenAPI document unfetched if the caller is a planner, or if the document may need a credential.
async fn describe_without_secrets(server: &mut NewServer, by: &Principal) -> Result<(), DocumentError> {
    let Some(source) = &mut server.openapi else {
        return Ok(());
    };
    let url = serde_json::json!(source.url);
    let fetching = FetchOptions {
        ca_certificate: server.ca_certificate.clone().filter(|pem| !pem.is_empty()),
        is_offline: !by.may(Role::Admin) || without_credentials("url", &url) != url,
        ..FetchOptions::default()
    };
    match openapi::prepare(source, &fetching).await {
        Err(DocumentError::Unreachable { .. }) if fetching.is_offline || !server.headers.is_empty() => Ok(()),
        prepared => prepared.map(drop),
    }
}

/// Refuses what only a dry run may report.
fn check(report: &SetupReport) -> Result<(), SetupError> {
    if !report.failed_expectations.is_empty() {
        return Err(SetupError::Invalid(report.failed_expectations.join("\n")));
    }
    match report.refusal() {
        Some(advice) => {
            let risks = report
                .risks
                .iter()
                .filter(|risk| report.unaccepted.contains(&risk.acceptance()));
            let lines: Vec<_> = risks.map(ToString::to_string).chain([advice]).collect();
            Err(SetupError::Risky(lines.join("\n")))
        }
        None => Ok(()),
    }
}

async fn apply(state: &ApiState, request: &ApplySetup, by: &Principal) -> Result<SetupReport, SetupError> {
    let written = retry_on_conflict!({
        match apply_once(state, request, by).await {
            Err(SetupError::Write(error)) => Err(error),
            ended => return ended,
        }
    });
    Ok(written?)
}

async fn apply_once(
    state: &ApiState,
    request: &ApplySetup,
    by: &Principal,
) -> Result<SetupReport, SetupError> {
    state.vault.refresh().await;
    // A plan that may still be refused sends no secret.
    let sends_secrets = !request.dry_run && !request.strict;
    let mut plan = Box::pin(make_plan(state, request, by, sends_secrets)).await?;
    if request.dry_run {
        plan.report.consequences = Box::pin(consequences::of_plan(state, by, &plan)).await?;
        return Ok(plan.report);
    }
    check(&plan.report)?;
    if !sends_secrets && plan.has_new_descriptions {
        plan = Box::pin(make_plan(state, request, by, true)).await?;
        check(&plan.report)?;
    }
    super::servers::virtual_servers::check_planned(state, &plan).await?;
    for (name, guard) in &plan.after.guards {
        if plan.before.guards.get(name) != Some(guard) {
            guards::accept_current_tools(state, guard)
                .await
                .map_err(|error| SetupError::Internal(error.to_string()))?;
        }
    }
    let held = state.guards.held();
    let working = WorkingServers::before_change(state, None);
    state.setups.commit(&mut plan).await?;
    working.remember(state).await;
    guards::note_released_tools(state, held);
    for (table, index_change) in [
        ("servers", IndexChange::Servers),
        ("catalogs", IndexChange::Catalogs),
    ] {
        if plan.report.changes.iter().any(|change| change.table == table) {
            note_index_change(index_change);
        }
    }
    if !AuditedAction::current().is_some_and(|act| act.has_entries()) {
        audit(state, &plan, &request.source, by).await;
    }
    state.vault.refresh().await;
    Ok(plan.report)
}

/// Records each change under the action of its single command, where the write has not added entries to the chain.
async fn audit(state: &ApiState, plan: &ApplyPlan, source: &str, by: &Principal) {
    for changes in plan.report.changes.chunks(AUDITED_AT_ONCE_MAX) {
        for change in changes {
            let [add, alter, remove] = match change.table.as_str() {
                "access" => ["access.default"; 3],
                "assistant" => ["language_model.change"; 3],
                "catalogs" => ["catalog.add", "catalog.add", "catalog.remove"],
                "servers" => ["server.register", "server.change", "server.remove"],
                "virtual_servers" => ["virtual.put", "virtual.put", "virtual.remove"],
                "groups" => ["group.put", "group.put", "group.remove"],
                "users" => ["user.create", "user.change", "user.remove"],
                "rules" => ["access.add", "access.change", "access.remove"],
                "limits" => ["limit.set", "limit.set", "limit.remove"],
                "guards" => ["guard.set", "guard.set", "guard.remove"],
                _ => [
                    "language_model.add",
                    "language_model.add",
                    "language_model.remove",
                ],
            };
            let action = match change.action {
                SetupAction::Add => add,
                SetupAction::Change => alter,
                SetupAction::Remove => remove,
            };
            let rule = plan
                .after
                .rules
                .get(&change.name)
                .or(plan.before.rules.get(&change.name));
            let subject = match rule {
                Some(rule) if change.table == "rules" => {
                    format!("{}, named {}", rule.describe(), change.name)
                }
                _ => change.name.clone(),
            };
            // Values may be credentials.
            let fields: String = change
                .fields
                .iter()
                .map(|change| format!(" {}", change.field))
                .collect();
            let detail = format!(
                "by the setup {source}{}{fields}",
                if fields.is_empty() { "" } else { ":" }
            );
            state
                .audit_log
                .record(NewAuditEvent::new(by, action, subject).detail(detail));
        }
        // The audit log counts what it loses.
        let _ = state.audit_log.flush(state.work_deadline()).await;
    }
}
