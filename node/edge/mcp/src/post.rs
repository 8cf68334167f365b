//! The steps of a message, from its `POST` to the gateway.
//!
//! 1. [`McpPost::answer`] begins the trace, and finds the caller and the endpoint.
//! 2. [`take_steps`] checks the headers, reads the message, and chooses its era.
//! 3. The `receive` of that era finds the session, if the era has one, and passes a request to the gateway.
//!
//! What is rare branches off in a boxed future, so that other calls reserve no memory for it: a refusal, a batch, a client's trace, a
//! greeting, another node.
//!
//! A `POST` to one of these paths skips the HTTP router, because the router would take a tenth of a call's
//! instructions. Everything before a handler (trace, host and origin, caller and role) is one function for both ways,
//! and a test compares their answers.

use std::borrow::Cow;
use std::sync::LazyLock;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, Method};
use troupe_calls::McpEndpoint;
use troupe_edge::Caller;
use troupe_edge::body::{BodyLimits, WholeBody, read_body_of};
use troupe_edge::caller::unauthenticated;
use troupe_edge::problem::ApiError;
use troupe_edge::rules::{RouteAccess, access_of};
use troupe_edge::trace::{self, OnRoute};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::{Message, ParseError};
use troupe_protocol::mcp::Era;
use troupe_runtime::boxed;

use crate::context::MessageContext;
use crate::endpoint::{AGGREGATE_PATH, PathEndpoint, SERVER_PATH, VIRTUAL_PATH, aggregate, endpoint_of};
use crate::era::{self, McpHeaders};
use crate::fault::RequestFault;
use crate::negotiation::{self, AcceptedFormats};
use crate::{McpState, batch, client_trace, legacy, modern};

/// A POST to an MCP endpoint whose path contains no escapes.
///
/// Its route is known without the router: the title of its trace, and the required access.
#[derive(Clone, Copy)]
pub(crate) enum McpPost {
    Aggregate,
    Server,
    Virtual,
}

/// The access that the routes require, from the rules.
static ASKED_OF_SENDERS: LazyLock<[RouteAccess; 3]> =
    LazyLock::new(|| [AGGREGATE_PATH, SERVER_PATH, VIRTUAL_PATH].map(|path| access_of(&Method::POST, path)));

impl McpPost {
    /// Recognises such a message. All other requests go to the router.
    pub fn of(request: &Request) -> Option<Self> {
        if request.method() != Method::POST {
            return None;
        }
        let path = request.uri().path();
        if path == AGGREGATE_PATH {
            return Some(Self::Aggregate);
        }
        [Self::Server, Self::Virtual]
            .into_iter()
            .find(|post| post.name_in(path).is_some())
    }

    /// The name in the path. The router reads names with escapes or several segments.
    fn name_in(self, path: &str) -> Option<&str> {
        let name = match self {
            Self::Aggregate => None,
            Self::Server => path.strip_prefix("/mcp/servers/"),
            Self::Virtual => path.strip_prefix("/mcp/virtual/"),
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
        name.filter(|name| !name.is_empty() && name.bytes().all(is_plain))
    }

    fn on_route(self) -> OnRoute {
        let [aggregate, server, of_virtual] = *ASKED_OF_SENDERS;
        let (title, access) = match self {
            Self::Aggregate => ("POST /mcp", aggregate),
            Self::Server => ("POST /mcp/servers/{name}", server),
            Self::Virtual => ("POST /mcp/virtual/{name}", of_virtual),
        };
        OnRoute {
            title: Some(Cow::Borrowed(title)),
            access,
            has_message: true,
        }
    }

    async fn endpoint(
        self,
        state: &McpState,
        caller: &Caller,
        path: &str,
    ) -> Result<McpEndpoint, RequestFault> {
        match self {
            Self::Aggregate => Ok(aggregate(state).await),
            Self::Server | Self::Virtual => {
                let name = self.name_in(path).unwrap_or_default();
                endpoint_of(state, Some(caller), name, matches!(self, Self::Virtual)).await
            }
        }
    }

    /// Handles the message, after the checks that apply to all requests.
    pub async fn answer(self, state: McpState, request: Request) -> Response {
        let handler = async |caller: Option<Caller>, request: Request| {
            let Some(caller) = caller else {
                return unauthenticated().into_response();
            };
            let endpoint = self.endpoint(&state, &caller, request.uri().path()).await;
            let received = take_steps(&state, caller, endpoint, request).await;
            received.unwrap_or_else(RequestFault::into_response)
        };
        trace::answer(&state, self.on_route(), request, handler).await
    }
}

/// POST: receives a message.
pub(crate) async fn receive(
    State(state): State<McpState>,
    caller: Caller,
    at: Result<PathEndpoint, RequestFault>,
    request: Request,
) -> Result<Response, RequestFault> {
    take_steps(&state, caller, at.map(|PathEndpoint(endpoint)| endpoint), request).await
}

async fn take_steps(
    state: &McpState,
    caller: Caller,
    endpoint: Result<McpEndpoint, RequestFault>,
    request: Request,
) -> Result<Response, RequestFault> {
    // Check the headers.
    let checked = endpoint.and_then(|endpoint| Ok((endpoint, accepted_forms(state, request.headers())?)));
    let (endpoint, accepts) = match checked {
        Ok(checked) => checked,
        Err(fault) => return Err(boxed(|| with_request_id(state, request, fault)).await),
    };

    // Read the message.
    let (parts, body) = request.into_parts();
    let body = read_message(state, &parts, body, Some(&caller.principal)).await?;
    let headers = McpHeaders::read(&parts.headers).map_err(|fault| fault.of_body(&body))?;
    let context = MessageContext::new(state, endpoint, caller, headers, accepts);
    let mut context = context.map_err(|fault| fault.of_body(&body))?;
    context.body = Some(body.clone());
    context.keep_client_headers(&parts.headers);
    let message = match Message::parse(&body) {
        Ok(message) => message,
        Err(ParseError::Batch) => return boxed(|| batch::receive(&context, &body, &parts.headers)).await,
        Err(error) => return Err(RequestFault::not_a_message(&error)),
    };

    // Answer it in its era.
    let received = match client_trace::parent_of(state, &message) {
        None => dispatch_by_era(&context, &message, &parts.headers).await,
        Some(parent) => {
            let answered = || dispatch_by_era(&context, &message, &parts.headers);
            boxed(|| client_trace::within(state, parent, &message, answered())).await
        }
    };
    received.map_err(|fault| fault.of(&message))
}

/// Adds the ID of the request to an error that was found before the body was read: SDKs find the waiting caller by the ID.
pub(crate) async fn with_request_id(state: &McpState, request: Request, fault: RequestFault) -> RequestFault {
    let (parts, body) = request.into_parts();
    match read_message(state, &parts, body, None).await {
        Ok(body) => fault.of_body(&body),
        Err(_) => fault.closing(),
    }
}

async fn dispatch_by_era(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    let meta = era::meta_of(message);
    match era::era_of(&context.headers, message, &meta) {
        Era::Legacy => legacy::receive(context, message, headers).await,
        Era::Modern => modern::receive(context, message, &meta, headers).await,
    }
}

/// The complete body, within the limits.
pub(crate) async fn read_message(
    state: &McpState,
    parts: &Parts,
    body: axum::body::Body,
    sender: Option<&Principal>,
) -> Result<WholeBody, RequestFault> {
    let limits = BodyLimits {
        bytes_max: state.config.mcp.body_bytes_max.count(),
        timeout: state.config.edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because: "mcp.body_bytes_max",
        budget: &state.bodies,
    };
    read_body_of(&parts.headers, body, sender, &limits)
        .await
        .map_err(|error: ApiError| RequestFault::of_problem(error.problem()))
}

/// The formats that the client accepts. Its message must be JSON.
fn accepted_forms(state: &McpState, headers: &HeaderMap) -> Result<AcceptedFormats, RequestFault> {
    let accepts = AcceptedFormats::read(headers);
    let suffices = match (accepts.json, accepts.event_stream) {
        (true, true) | (false, true) => true,
        (true, false) => state.config.mcp.accept_json_only,
        (false, false) => false,
    };
    if !suffices {
        return Err(RequestFault::not_acceptable(
            "application/json and text/event-stream",
        ));
    }
    if negotiation::is_json(headers) {
        Ok(accepts)
    } else {
        Err(RequestFault::not_json())
    }
}
