//! Why a client's request gets no answer from a server, in the terms of JSON-RPC.

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::json;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{code as jsonrpc_code, edit};
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{Era, code as mcp_code, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualKind;
use troupe_registry::{VirtualServer, VirtualServerError};

use super::account_link;
use crate::answer::{GatewayResponse, NotBegun};
use crate::endpoint::McpEndpoint;
use crate::suspended::ParkingError;

/// What to do about an unknown outcome.
pub(super) const CHECK_FIRST: &str = "Before you repeat the call, check whether it took effect";

/// Why a request was refused, or failed on its way.
#[derive(Debug, thiserror::Error)]
pub enum GatewayRefusal {
    /// The method is not supported here.
    #[error("method not found: {0}")]
    MethodNotFound(String),
    /// A parameter that is looked at here is missing or wrong.
    #[error("invalid parameters: {0}")]
    InvalidParams(String),
    /// The client cannot subscribe to the resource.
    #[error("cannot subscribe to the resource: {0}")]
    NotSubscribed(String),
    /// The client says something else in headers than in its message.
    #[error("header mismatch: {0}")]
    HeaderMismatch(String),
    /// No server offers a tool under this name.
    #[error(
        "unknown tool: {0}. Tool names have the form SERVER__TOOL; find tools with `tools/list` or \
         `find_tools`"
    )]
    UnknownTool(String),
    /// No server offers a prompt under this name.
    #[error(
        "unknown prompt: {0}. Prompt names have the form SERVER__PROMPT; find prompts with `prompts/list`"
    )]
    UnknownPrompt(String),
    /// No server offers a resource at this address.
    #[error(
        "resource not found: {0}. Resource URIs have the form troupe://SERVER/URI; find resources with \
         `resources/list`"
    )]
    UnknownResource(String),
    /// A virtual server does not offer this.
    #[error(
        "virtual server {server} has no {} {name:?}; {} lists the available names",
        kind.words(),
        list_method(*kind)
    )]
    NotChosen {
        server: ServerName,
        /// What was asked for.
        kind: VirtualKind,
        name: String,
    },
    /// The virtual server is no longer there.
    #[error(transparent)]
    VirtualServer(VirtualServerError),
    /// The server wants input that this client has no way to give.
    #[error("server {0} requests user input, which requires a client with protocol version 2026-07-28")]
    InputRequired(ServerName),
    /// The server wanted input, and the client did not give it.
    #[error("server {server} did not receive the requested user input, so the call ended: {reason}")]
    InputRefused {
        server: ServerName,
        /// Why there is none.
        reason: String,
    },
    /// The call cannot wait for the client's input, or no longer does.
    #[error(transparent)]
    Parking(#[from] ParkingError),
    /// What the client wants becomes a task, or is about one, and it does not say that it knows tasks.
    #[error("this request requires a client with the extension io.modelcontextprotocol/tasks")]
    NeedsTasks,
    /// The client has cancelled the request.
    #[error("the client cancelled the request")]
    Cancelled,
    /// The connection closed during a long call. A client that resumes the stream reads this.
    #[error(
        "the connection closed before the call ended. To get the result, repeat the call with the same arguments; \
         the tool does not run a second time"
    )]
    Disconnected,
    /// The session has too many calls in flight.
    #[error("the session has reached its limit of {0} concurrent calls; wait until a call ends")]
    TooManyCalls(usize),
    /// The caller has no account at the server, and the client opens the page on which to connect one.
    #[error("Connect your account at {server} to use this server.")]
    NeedsAccount { server: ServerName, url: String },
    /// The server did not answer.
    #[error(transparent)]
    Upstream(#[from] UpstreamError),
}

impl Coded for GatewayRefusal {
    fn code(&self) -> Code {
        match self {
            Self::MethodNotFound(_) | Self::UnknownPrompt(_) | Self::UnknownResource(_) => Code::NotFound,
            Self::InvalidParams(_) | Self::NotSubscribed(_) | Self::HeaderMismatch(_) | Self::NeedsTasks => {
                Code::InvalidField
            }
            Self::UnknownTool(_) => Code::ToolNotFound,
            Self::NotChosen { kind, .. } if *kind == VirtualKind::Tool => Code::ToolNotFound,
            Self::NotChosen { .. } => Code::NotFound,
            Self::VirtualServer(error) => error.code(),
            Self::InputRequired(_) | Self::InputRefused { .. } => Code::UpstreamProtocol,
            Self::Parking(ParkingError::NotForThis) => Code::InvalidField,
            Self::Parking(ParkingError::Full) => Code::TooManyRequests,
            Self::Parking(_) => Code::CallNotFound,
            Self::Cancelled => Code::CallCancelled,
            Self::Disconnected => Code::StillRunning,
            Self::TooManyCalls(_) => Code::TooManyRequests,
            Self::NeedsAccount { .. } => Code::AccountNeeded,
            Self::Upstream(error) => error.code(),
        }
    }

    fn retry_after_s(&self) -> Option<u64> {
        match self {
            Self::Upstream(error) => error.retry_after_s(),
            other => other.code().is_for_load().then_some(1),
        }
    }
}

impl GatewayRefusal {
    /// The server says what it may not.
    pub(super) fn of_protocol(server: &ServerName, reason: &'static str) -> Self {
        Self::Upstream(UpstreamError::Protocol {
            server: server.clone(),
            reason: reason.into(),
        })
    }

    /// The call has taken longer than it may.
    pub(super) fn too_late(server: &ServerName, method: &str, waited: Duration) -> Self {
        Self::Upstream(UpstreamError::DeadlineExceeded {
            server: server.clone(),
            method: method.to_owned(),
            waited_ms: u64::try_from(waited.as_millis()).unwrap_or(u64::MAX),
        })
    }

    /// The JSON-RPC error code for a client of this era.
    fn jsonrpc_code(&self, client: Era) -> i64 {
        match self {
            Self::MethodNotFound(_) => jsonrpc_code::METHOD_NOT_FOUND,
            Self::HeaderMismatch(_) => mcp_code::HEADER_MISMATCH,
            Self::NeedsTasks => mcp_code::MISSING_CLIENT_CAPABILITY,
            Self::Parking(ParkingError::NotForThis | ParkingError::Over | ParkingError::NodeGone) => {
                jsonrpc_code::INVALID_PARAMS
            }
            Self::InvalidParams(_)
            | Self::NotSubscribed(_)
            | Self::UnknownTool(_)
            | Self::UnknownPrompt(_) => jsonrpc_code::INVALID_PARAMS,
            Self::UnknownResource(_) if client == Era::Legacy => mcp_code::RESOURCE_NOT_FOUND,
            Self::NotChosen { kind, .. } if *kind == VirtualKind::Resource && client == Era::Legacy => {
                mcp_code::RESOURCE_NOT_FOUND
            }
            Self::UnknownResource(_) | Self::NotChosen { .. } => jsonrpc_code::INVALID_PARAMS,
            Self::Upstream(UpstreamError::ToolNotFound { .. }) => jsonrpc_code::INVALID_PARAMS,
            _ => jsonrpc_code::INTERNAL_ERROR,
        }
    }

    /// Whether the same request may succeed when it is sent again.
    fn is_retryable(&self) -> bool {
        match self {
            Self::TooManyCalls(_) => true,
            // The call that waited has begun, and may have taken effect.
            Self::Parking(_) => false,
            Self::Upstream(error) => {
                let status = error.server_failure().and_then(Failure::http_status);
                // These last until an administrator changes the server's URL or credentials.
                error.is_retryable() && !matches!(status, Some(300..=399 | 401..=405 | 410))
            }
            _ => false,
        }
    }

    /// Why the request was not begun though it may be later; nothing for any other reason.
    fn not_begun(&self) -> Option<NotBegun> {
        let after_s = self.retry_after_s()?;
        match self {
            Self::TooManyCalls(_)
            | Self::Parking(ParkingError::Full)
            | Self::Upstream(
                UpstreamError::Overloaded { .. }
                | UpstreamError::ConnectionsFull { .. }
                | UpstreamError::LimitReached { .. }
                | UpstreamError::Throttled { .. },
            ) => Some(NotBegun::NoRoom { after_s }),
            Self::Upstream(UpstreamError::CircuitOpen { .. }) => Some(NotBegun::LeftAlone { after_s }),
            _ => None,
        }
    }

    /// The answer to a tool call. That a limit is reached, or that an account or approval is missing, is a result: models read
    /// results, can wait, and can show a link.
    pub(super) fn into_tool_answer(self, endpoint: &McpEndpoint, client: Era) -> GatewayResponse {
        let text = match &self {
            Self::Upstream(
                error @ (UpstreamError::LimitReached { .. } | UpstreamError::NeedsAccount { .. }),
            ) => {
                format!("The tool was not called: {error}.")
            }
            Self::Upstream(error @ UpstreamError::Throttled { .. })
                if !matches!(endpoint, McpEndpoint::Server(_)) =>
            {
                format!("The tool was not called: {error}.")
            }
            Self::Upstream(UpstreamError::Held { reason, .. }) => {
                format!("The tool was not called: {reason}.")
            }
            Self::Upstream(UpstreamError::Withheld { reason, .. }) => {
                format!("The tool was called, but the result is withheld: {reason}.")
            }
            Self::Upstream(UpstreamError::OutcomeUnknown { reason, .. }) => {
                format!(
                    "The tool was called, outcome unknown: {reason}. {CHECK_FIRST} ({}).",
                    self.code()
                )
            }
            Self::Disconnected | Self::Upstream(UpstreamError::LongCall { .. }) => {
                format!("{self} ({})", self.code())
            }
            _ => return self.into_answer_at(endpoint, client),
        };
        let mut result = json!({ "content": [{ "type": "text", "text": text }], "isError": true });
        if client == Era::Modern {
            result["resultType"] = "complete".into();
        }
        GatewayResponse::Result(result.to_string().into())
    }

    /// The answer at an endpoint. Only a server's own has 429 and 503: clients end their session at such a status.
    pub fn into_answer_at(self, endpoint: &McpEndpoint, client: Era) -> GatewayResponse {
        let mut answer = self.into_answer(client);
        if let GatewayResponse::Error { not_begun, .. } = &mut answer {
            *not_begun = if matches!(endpoint, McpEndpoint::Server(_)) {
                *not_begun
            } else {
                None
            };
        }
        answer
    }

    /// The answer for a client of this era; its `data` has the stable code.
    pub fn into_answer(self, client: Era) -> GatewayResponse {
        if let Self::NeedsAccount { server, url } = &self {
            return account_link::answer(client, server, url, &self.to_string());
        }
        let code = self.jsonrpc_code(client);
        let mut data = format!(r#"{{"code":"{}""#, Coded::code(&self));
        let _ = write!(data, r#","retryable":{}"#, self.is_retryable());
        if matches!(self, Self::NeedsTasks) {
            let _ = write!(
                data,
                r#","requiredCapabilities":{{"extensions":{{"{}":{{}}}}}}"#,
                extensions::TASKS
            );
        }
        data.push('}');
        GatewayResponse::Error {
            code,
            object: edit::error_object(code, &self.to_string(), Some(&data)).into(),
            not_begun: self.not_begun(),
        }
    }
}

/// The request that lists everything of this kind.
const fn list_method(kind: VirtualKind) -> &'static str {
    match kind {
        VirtualKind::Tool => method::TOOLS_LIST,
        VirtualKind::Resource => method::RESOURCES_LIST,
        VirtualKind::ResourceTemplate => method::RESOURCES_TEMPLATES_LIST,
        VirtualKind::Prompt => method::PROMPTS_LIST,
    }
}

pub(super) fn not_chosen(server: &VirtualServer, kind: VirtualKind, name: &str) -> GatewayRefusal {
    GatewayRefusal::NotChosen {
        server: server.name.clone(),
        kind,
        name: name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn refusals_have_the_codes_that_clients_know() {
        let code = |refusal: GatewayRefusal, era| match refusal.into_answer(era) {
            GatewayResponse::Error { code, .. } => code,
            GatewayResponse::Result(_) => 0,
        };
        assert_eq!(
            code(GatewayRefusal::MethodNotFound("x".into()), Era::Modern),
            -32601
        );
        assert_eq!(code(GatewayRefusal::UnknownTool("x".into()), Era::Legacy), -32602);
        assert_eq!(
            code(GatewayRefusal::UnknownResource("x".into()), Era::Legacy),
            -32002
        );
        assert_eq!(
            code(GatewayRefusal::UnknownResource("x".into()), Era::Modern),
            -32602
        );
        assert_eq!(code(GatewayRefusal::Cancelled, Era::Modern), -32603);
    }

    #[test]
    fn calls_not_begun_are_distinguished_from_server_errors() {
        let not_begun = |answer: GatewayResponse| match answer {
            GatewayResponse::Error { not_begun, .. } => not_begun,
            GatewayResponse::Result(_) => None,
        };
        let of = |refusal: GatewayRefusal| not_begun(refusal.into_answer(Era::Modern));
        let server = ServerName::new("a").unwrap();
        let reason = "the limit of 5 concurrent calls is reached; retry later".to_owned();
        let full = UpstreamError::Overloaded {
            server: server.clone(),
            reason,
        };
        let no_room = Some(NotBegun::NoRoom { after_s: 1 });
        assert_eq!(of(GatewayRefusal::TooManyCalls(3)), no_room);
        assert_eq!(of(GatewayRefusal::Upstream(full)), no_room);
        assert_eq!(of(GatewayRefusal::Cancelled), None);
        let of_server = r#"{"code":-32603,"message":"too busy"}"#;
        assert_eq!(not_begun(GatewayResponse::of_error(of_server.into())), None);
        for (retry_in_ms, after_s) in [(0, 1), (1, 1), (1_000, 1), (1_001, 2), (29_500, 30)] {
            let open = UpstreamError::CircuitOpen {
                server: server.clone(),
                retry_in_ms,
            };
            assert_eq!(
                of(GatewayRefusal::Upstream(open)),
                Some(NotBegun::LeftAlone { after_s })
            );
        }
    }

    #[test]
    fn a_quota_has_a_status_only_at_the_servers_own_address() {
        let server = ServerName::new("shop").unwrap();
        let quota = || {
            GatewayRefusal::Upstream(UpstreamError::Throttled {
                server: server.clone(),
                method: "tools/call".to_owned(),
                reason: "HTTP 429".into(),
                retry_in_ms: 42_000,
            })
        };
        let has_status = |answer: GatewayResponse| {
            matches!(
                answer,
                GatewayResponse::Error {
                    not_begun: Some(_),
                    ..
                }
            )
        };
        assert!(has_status(
            quota().into_tool_answer(&McpEndpoint::Server(server.clone()), Era::Legacy)
        ));
        for endpoint in [McpEndpoint::Aggregate, McpEndpoint::Virtual(server.clone())] {
            assert!(!has_status(quota().into_answer_at(&endpoint, Era::Modern)));
            assert!(!has_status(
                GatewayRefusal::TooManyCalls(3).into_answer_at(&endpoint, Era::Legacy)
            ));
            let answer = quota().into_tool_answer(&endpoint, Era::Legacy);
            assert!(matches!(answer, GatewayResponse::Result(result) if result.contains("retry in 42 s")));
        }
    }

    #[test]
    fn a_model_reads_that_a_limit_is_reached() {
        let reached = GatewayRefusal::Upstream(UpstreamError::LimitReached {
            server: ServerName::new("shop").unwrap(),
            reason: "limit \"agents\" (10 calls per minute) reached".to_owned(),
            retry_in_ms: 11_200,
        });
        let GatewayResponse::Result(result) = reached.into_tool_answer(&McpEndpoint::Aggregate, Era::Modern)
        else {
            panic!("an error of the protocol");
        };
        let result: serde_json::Value = serde_json::from_str(&result).unwrap();
        assert_eq!(result["isError"], true);
        assert_eq!(
            result["content"][0]["text"],
            "The tool was not called: limit \"agents\" (10 calls per minute) reached; retry in 12 s."
        );
        let too_expensive = UpstreamError::LimitReached {
            server: ServerName::new("shop").unwrap(),
            reason: "the price of one call exceeds the limit \"few\"; raise the limit".to_owned(),
            retry_in_ms: u64::MAX,
        };
        assert_eq!(
            too_expensive.to_string(),
            "the price of one call exceeds the limit \"few\"; raise the limit"
        );
        assert_eq!(too_expensive.retry_after_s(), None);
        assert!(!too_expensive.is_retryable());
        assert_eq!(GatewayRefusal::Upstream(too_expensive).not_begun(), None);
        let other = GatewayRefusal::Cancelled.into_tool_answer(&McpEndpoint::Aggregate, Era::Legacy);
        assert!(matches!(other, GatewayResponse::Error { .. }));
    }

    #[test]
    fn a_model_reads_that_the_outcome_is_unknown() {
        let unknown = GatewayRefusal::Upstream(UpstreamError::OutcomeUnknown {
            server: ServerName::new("shop").unwrap(),
            tool: "order".to_owned(),
            reason: "the node failed".into(),
        });
        let GatewayResponse::Result(result) = unknown.into_tool_answer(&McpEndpoint::Aggregate, Era::Legacy)
        else {
            panic!("an error of the protocol");
        };
        for part in ["outcome unknown", CHECK_FIRST, r#""isError":true"#] {
            assert!(result.contains(part), "{result}");
        }
    }

    #[test]
    fn an_answer_tells_the_stable_code_and_becomes_a_response() {
        let answer = GatewayRefusal::UnknownTool("a\"b".into()).into_answer(Era::Legacy);
        let response: serde_json::Value = serde_json::from_str(&answer.to_response("\"7\"")).unwrap();
        assert_eq!(response["id"], "7");
        assert_eq!(response["error"]["data"]["code"], "T3010");
        assert!(response["error"]["message"].as_str().unwrap().contains("a\"b"));
    }

    #[test]
    fn a_client_is_not_told_to_repeat_what_the_server_rejects_for_good() {
        for (status, is_retryable) in [(307, false), (401, false), (404, false), (429, true), (503, true)] {
            let refusal = GatewayRefusal::Upstream(UpstreamError::Unreachable {
                server: ServerName::new("shop").unwrap(),
                reason: Failure::new(troupe_protocol::failure::FailureCause::HttpError { status }).into(),
            });
            assert_eq!(refusal.is_retryable(), is_retryable, "{status}");
        }
    }
}
