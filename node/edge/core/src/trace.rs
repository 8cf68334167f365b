//! Every request has a correlation ID. It identifies the trace, and appears in the header `x-correlation-id`, in problem
//! documents and in log lines.

use std::{borrow::Cow, panic::AssertUnwindSafe, pin::pin};

use axum::{
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use futures::{FutureExt, future::Either};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Version};
use troupe_protocol::{
    error::{Code, Problem},
    mcp::meta,
    trace::{Outcome, TraceParent},
};
use troupe_runtime::acting;
use troupe_runtime::result_memory::HeldResults;
use troupe_runtime::trace::{self, new_correlation_id};

use crate::audited::route_of;
use crate::caller::Caller;
use crate::cors::AllowedOrigins;
use crate::delivery;
use crate::problem::{self, ApiError, CORRELATION};
use crate::rules::{RouteAccess, access_of, access_of_unrouted};
use crate::state::EdgeState;
use crate::{auth, headers, jsonrpc_problem, scim_problem};

const CORRELATION_HEADER: HeaderName = HeaderName::from_static("x-correlation-id");
const TRACEPARENT_HEADER: HeaderName = HeaderName::from_static(meta::TRACEPARENT);
/// How the paths begin whose changes name their actor in the audit log.
const AUDITED_PATHS: [&str; 3] = ["/api/", "/oauth/", "/scim/"];

/// The properties of a request that depend on its route.
pub struct OnRoute {
    /// The title of its trace; `None` if no trace is stored.
    pub title: Option<Cow<'static, str>>,
    /// The access that the route requires.
    pub access: RouteAccess,
    /// Whether the request carries a message of an MCP client.
    pub has_message: bool,
}

impl OnRoute {
    fn of(request: &Request) -> Self {
        let route = request.extensions().get::<MatchedPath>();
        Self {
            title: title_of(request),
            access: match route {
                Some(route) => access_of(request.method(), route.as_str()),
                None => access_of_unrouted(request.uri().path()),
            },
            has_message: jsonrpc_problem::has_message(request.method(), request.uri().path()),
        }
    }
}

/// The outermost middleware, for requests that use the router; see [`answer`].
pub async fn correlate(State(state): State<EdgeState>, request: Request, next: Next) -> Response {
    let is_scim = request.uri().path().starts_with("/scim/");
    let on_route = OnRoute::of(&request);
    let handler = |caller: Option<Caller>, mut request: Request| {
        if let Some(caller) = caller {
            request.extensions_mut().insert(caller);
        }
        let path = request.uri().path();
        if AUDITED_PATHS.iter().any(|prefix| path.starts_with(prefix)) {
            return Either::Left(acting::within(None, run_audited(&state, request, next)));
        }
        Either::Right(next.run(request))
    };
    let response = answer(&state, on_route, request, handler).await;
    if is_scim {
        return scim_problem::reshaped(response);
    }
    response
}

/// Runs the handler of an API request, and records its refusal.
async fn run_audited(state: &EdgeState, request: Request, next: Next) -> Response {
    let caller = request.extensions().get::<Caller>().cloned();
    let route = route_of(&request);
    let response = next.run(request).await;
    if response.status() == StatusCode::FORBIDDEN
        && let Some(caller) = caller
        && let Outcome::Failed { error } = outcome_of(&response)
    {
        state.audit_log.record_refusal(&caller.principal, &route, &error);
    }
    response
}

/// Opens the trace of a request, checks the access ([`auth`]), catches panics, and adds the correlation ID and the common headers
/// ([`headers`]) to the response. One function for all of this, because each layer would cost as much as its work.
pub async fn answer<A: Future<Output = Response>>(
    state: &EdgeState,
    on_route: OnRoute,
    request: Request,
    handler: impl FnOnce(Option<Caller>, Request) -> A,
) -> Response {
    let is_one_at_a_time = request.version() < Version::HTTP_2;
    let public_path = state.address.path_for(request.headers()).to_owned();
    let cause = caller_step(request.headers());
    let id = cause.map_or_else(new_correlation_id, |cause| cause.context.correlation_id);
    let OnRoute {
        title,
        access,
        has_message,
    } = on_route;
    let readers = AllowedOrigins::of(&state.neighbourhood, access, request.headers());
    let traces = state.system.traces();
    let scheme = traces
        .is_exported()
        .then(|| state.address.scheme_for(request.headers()));
    // Borrowed: a future passed by value would be stored in both async frames.
    let admitted = pin!(AssertUnwindSafe(auth::authorize(state, access, request, handler)).catch_unwind());
    let handled = pin!(CORRELATION.scope(id, async {
        traces.annotate("url.scheme", || scheme.unwrap_or_default());
        let mut held = HeldResults::default();
        let response = held.collect_from(admitted).await;
        let response = response.map_or_else(|_| panicked(), |response| delivery::counted(response, held));
        traces.annotate("http.response.status_code", || {
            u64::from(response.status().as_u16())
        });
        response
    }));
    let mut response = match title {
        Some(title) => {
            let step = state
                .system
                .trace(&state.edge_path, "http", title, id, handled, outcome_of);
            trace::below(cause, step).await
        }
        None => handled.await,
    };
    if !public_path.is_empty() {
        response = problem::link_below(response, &public_path);
    }
    if has_message {
        response = jsonrpc_problem::reshaped(response);
    }
    let of_answer = response.headers_mut();
    headers::secure(of_answer);
    if let Some(readers) = readers {
        readers.admit(of_answer);
    }
    if is_one_at_a_time && state.leaving.is_cancelled() {
        headers::part(of_answer);
    }
    if let Ok(id) = HeaderValue::from_bytes(&id.to_hex()) {
        of_answer.insert(CORRELATION_HEADER, id);
    }
    response
}

/// The response after a panic in a handler. Only this request fails; the log contains the panic.
fn panicked() -> Response {
    ApiError::new(
        Code::Internal,
        "an internal error interrupted the request; see the log of the node",
    )
    .into_response()
}

/// The step in the `traceparent` header: the trace of the caller, often another node, continues here.
fn caller_step(headers: &HeaderMap) -> Option<TraceParent> {
    TraceParent::parse(headers.get(TRACEPARENT_HEADER)?.to_str().ok()?)
}

/// The title of the trace; `None` for requests that cause no work of actors, so that reading traces does not push out others.
fn title_of(request: &Request) -> Option<Cow<'static, str>> {
    let route = request.extensions().get::<MatchedPath>()?.as_str();
    let looks_only = request.method() == Method::GET && !route.starts_with("/mcp");
    // A microphone causes dozens of these in a second.
    let is_step_of_nothing =
        route == "/api/v1/cluster/models/{name}/requests" && caller_step(request.headers()).is_none();
    if looks_only || is_step_of_nothing {
        return None;
    }
    Some(format!("{} {route}", request.method()).into())
}

fn outcome_of(response: &Response) -> Outcome {
    let status = response.status();
    if !status.is_client_error() && !status.is_server_error() {
        return Outcome::Done;
    }
    let problem = response.extensions().get::<Box<Problem>>();
    let error = match problem {
        // The details repeat parts of the request, which are private.
        Some(problem) => format!("{}: {}", problem.code, problem.title),
        None => format!("HTTP {status}"),
    };
    Outcome::Failed { error }
}
