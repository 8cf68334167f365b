//! Observation of actors and traces, and control of actors.

use std::time::Duration;

use axum::{Json, extract::State};
use troupe_edge::extract::OptionalJson;
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    api::{ActorCommandRequest, ActorCommandResponse, Page, PageQuery},
    error::Code,
    id::{ActorId, ActorPath, CorrelationId},
    observe::{ActorCommand, ActorDetail, ActorReport, ActorStatus, ActorTree, DeadLetters},
    trace::{Span, Trace, TraceSummary},
};
use troupe_runtime::Deadline;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::actor_work::{describe, sort, when_suspended};
use crate::everywhere::{self, Located, RequestScope, as_it_is, joined, located, whole_list};
use crate::state::ApiState;

/// Timeout for the state of an actor. After it, the last known state is shown.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_millis(500);
const TRACES_MAX: usize = 1_000;
const DEAD_LETTERS_MAX: usize = 1_000;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_actors))
        .routes(routes!(actor_tree))
        .routes(routes!(show_actor))
        .routes(routes!(command_actor))
        .routes(routes!(list_traces))
        .routes(routes!(show_trace))
        .routes(routes!(list_dead_letters))
}

/// Lists the actors of all nodes with their metrics.
#[utoipa::path(
    get, path = "/api/v1/actors", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = Page<ActorReport>))
)]
async fn list_actors(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> Json<Page<ActorReport>> {
    let here = located(state.system.directory().reports(), state.node_id);
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    let mut page = joined(here, others);
    describe(&state, &mut page.items).await;
    sort(&mut page.items);
    Json(page)
}

/// Returns the supervision trees of all nodes.
#[utoipa::path(
    get, path = "/api/v1/actors/tree", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = Page<ActorTree>))
)]
async fn actor_tree(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> Json<Page<ActorTree>> {
    let mut reports = located(state.system.directory().reports(), state.node_id);
    describe(&state, &mut reports).await;
    // The tree keeps this order among actors with the same path.
    reports.sort_by_key(|report| report.status == ActorStatus::Stopped);
    let here = ActorTree::from_reports(reports);
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    Json(joined(here, others))
}

/// Returns an actor with a snapshot of its state.
#[utoipa::path(
    get, path = "/api/v1/actors/{id}", tag = "observation",
    params(
        ("id" = String, Path, description = "the actor's number, or its path with %2F for slashes"),
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    responses((status = 200, body = ActorDetail))
)]
async fn show_actor(
    State(state): State<ApiState>,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<ActorDetail>> {
    let id = find(&state, &id)?;
    let mut detail = state
        .system
        .directory()
        .detail(id, Deadline::within(SNAPSHOT_TIMEOUT))
        .await?;
    detail.report.locate(state.node_id);
    describe(&state, std::slice::from_mut(&mut detail.report)).await;
    detail.when_suspended = Some(when_suspended(&detail.report.kind).to_owned());
    Ok(Json(detail))
}

/// Restarts, suspends, resumes, drains or kills an actor, or lets a suspended actor handle one message.
#[utoipa::path(
    post, path = "/api/v1/actors/{id}/{command}", tag = "observation",
    params(
        ("id" = String, Path, description = "the actor's number, or its path with %2F for slashes"),
        ("command" = String, Path, description = "restart, suspend, resume, step, drain or kill"),
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    request_body = ActorCommandRequest,
    responses((status = 200, body = ActorCommandResponse))
)]
async fn command_actor(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((id, command)): ApiPath<(String, String)>,
    OptionalJson(request): OptionalJson<ActorCommandRequest>,
) -> ApiResult<Json<ActorCommandResponse>> {
    let command: ActorCommand = command.parse().map_err(|_| {
        let detail =
            format!("unknown command {command:?}; allowed: restart, suspend, resume, step, drain, kill");
        ApiError::new(Code::NotFound, detail)
    })?;
    let id = find(&state, &id)?;
    let directory = state.system.directory();
    let report = directory
        .report(id)
        .ok_or_else(|| unknown_actor(&id.to_string()))?;
    if report.status == ActorStatus::Stopped
        && let Some(advice) = advice_on_other_node(&state, &report.path)
    {
        let detail = format!("actor {} has stopped on this node; {advice}", report.path);
        return Err(ApiError::new(Code::ActorStopped, detail));
    }
    let ends_work = matches!(
        command,
        ActorCommand::Restart | ActorCommand::Drain | ActorCommand::Kill
    );
    if ends_work && request.confirm.as_deref() != Some(report.path.as_str()) {
        let detail = format!(
            "the command `{command}` interrupts work. To confirm, set `confirm` to the path of the actor, \
             {:?}",
            report.path.as_str()
        );
        return Err(ApiError::new(Code::ConfirmationMissing, detail));
    }
    let below = format!("{}/", report.path);
    let children = directory
        .reports()
        .iter()
        .filter(|other| other.path.as_str().starts_with(&below))
        .count();
    let done = directory.command(id, command);
    state.audit(&caller, &format!("actor.{command}"), report.path.as_str(), &done);
    done?;
    Ok(Json(ActorCommandResponse {
        path: report.path,
        command,
        children: children as u32,
    }))
}

fn find(state: &ApiState, id: &str) -> ApiResult<ActorId> {
    let by_number = id
        .parse::<ActorId>()
        .ok()
        .filter(|id| state.system.directory().report(*id).is_some());
    by_number
        .or_else(|| state.system.directory().find(&ActorPath::new(id)))
        .ok_or_else(|| match advice_on_other_node(state, &ActorPath::new(id)) {
            Some(advice) => ApiError::new(
                Code::ActorNotFound,
                format!("actor {id:?} does not exist on this node; {advice}"),
            ),
            None => unknown_actor(id),
        })
}

/// For the path of a server whose process runs on another node.
fn advice_on_other_node(state: &ApiState, path: &ActorPath) -> Option<String> {
    let registry = state.registry.view();
    let entry = registry.entry(path.as_str().strip_prefix("node/upstreams/")?)?;
    let node = state
        .upstreams
        .node_of(&entry.name, &state.cluster.membership())?;
    if node == state.node_id {
        return None;
    }
    let node = state.cluster.name_of(node);
    Some(format!("{} runs on {node}, so add --on {node}", entry.name))
}

fn unknown_actor(id: &str) -> ApiError {
    ApiError::new(
        Code::ActorNotFound,
        format!("actor {id:?} does not exist on this node; use an ID or path from `troupe actor list`"),
    )
}

/// Lists the latest traces of all nodes, newest first. A request that passed through several nodes has one trace.
#[utoipa::path(
    get, path = "/api/v1/traces", tag = "observation",
    params(
        PageQuery,
        ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)"),
    ),
    responses((status = 200, body = Page<TraceSummary>))
)]
async fn list_traces(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<TraceSummary>> {
    let here = located(state.system.traces().latest(TRACES_MAX), state.node_id);
    let others = scope.ask_others(&state, &caller, whole_list).await;
    let mut traces = everywhere::traces(here, others.answers);
    if let Some(search) = query.search.map(|search| search.to_lowercase()) {
        traces.retain(|trace| {
            trace.title.to_lowercase().contains(&search)
                || trace.correlation_id.to_string().starts_with(&search)
        });
    }
    let page = Page::slice(traces.into_iter(), query.cursor.as_deref(), query.limit);
    Json(Page {
        unanswered: others.unanswered,
        ..page
    })
}

/// Returns one trace as a tree of steps from all nodes.
#[utoipa::path(
    get, path = "/api/v1/traces/{correlation_id}", tag = "observation",
    params(
        ("correlation_id" = CorrelationId, Path, description = "32 hex digits"),
        ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)"),
    ),
    responses((status = 200, body = Trace))
)]
async fn show_trace(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<Trace>> {
    let others = scope.ask_others::<Trace>(&state, &caller, as_it_is).await;
    let found = id.parse().ok().and_then(|id| {
        let node = Some(state.node_id);
        let here = state.system.traces().get(id);
        let here = here.map(|trace| with_spans(trace, |span| Span { node, ..span }));
        let parts = here
            .into_iter()
            .chain(others.answers.into_iter().map(|(_, part)| part));
        let viewer = state.viewer(&caller.principal);
        let parts = parts.map(|part| with_spans(part, |span| viewer.span(span)));
        everywhere::trace(id, parts.collect(), others.unanswered)
    });
    found.map(Json).ok_or_else(|| {
        ApiError::new(
            Code::TraceNotFound,
            format!("trace {id:?} was not found; a node keeps its last {TRACES_MAX} traces"),
        )
    })
}

fn with_spans(trace: Trace, change: impl Fn(Span) -> Span) -> Trace {
    let id = trace.correlation_id;
    let dropped = trace.spans_dropped;
    Trace::from_spans(id, trace.into_spans().into_iter().map(change).collect(), dropped)
}

/// Lists the dead letters of all nodes: messages that could not be delivered.
#[utoipa::path(
    get, path = "/api/v1/dead-letters", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = DeadLetters))
)]
async fn list_dead_letters(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> Json<DeadLetters> {
    let mut here = state.system.dead_letters().read();
    here.items = located(here.items, state.node_id);
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    Json(everywhere::dead_letters(here, others, DEAD_LETTERS_MAX))
}
