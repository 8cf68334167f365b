//! A request to a server as rules, approvals and guards see it; [`recorder`]: the same when it has ended.

pub(crate) mod canonical;
pub mod params;
pub(crate) mod recorder;

use std::borrow::Cow;

use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_protocol::access::{EarlierRead, Principal, RuleId, ToolAnnotations};
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_registry::virtual_servers::members;

use crate::rules::action::{Action, Arguments};
use params::Envelope;
use recorder::CallSource;

/// Requests that change nothing and reveal nothing that rules hide, and requests about tasks.
const HARMLESS: [&str; 15] = [
    method::INITIALIZE,
    method::DISCOVER,
    method::PING,
    method::TOOLS_LIST,
    method::RESOURCES_LIST,
    method::RESOURCES_TEMPLATES_LIST,
    method::RESOURCES_UNSUBSCRIBE,
    method::PROMPTS_LIST,
    method::LOGGING_SET_LEVEL,
    method::SUBSCRIPTIONS_LISTEN,
    method::TASKS_GET,
    method::TASKS_UPDATE,
    method::TASKS_CANCEL,
    method::TASKS_RESULT,
    method::TASKS_LIST,
];

/// A request to a server.
#[derive(Debug, Clone, Copy)]
pub struct CallContext<'a> {
    pub source: &'a CallSource,
    pub principal: &'a Principal,
    pub server: &'a ServerName,
    pub method: &'a str,
    /// With the parameters as the server gets them.
    pub envelope: Envelope<'a>,
    /// The tool whose call became the task that the request is about.
    pub task_tool: Option<&'a str>,
    /// Of the tool that is called; see [`CallGate::needs_annotations`].
    pub annotations: ToolAnnotations,
    /// The approval of the call, if a rule asked for one.
    pub approved: Option<&'a ApprovalProof>,
    /// When the caller made the request; `None` is now.
    pub began: Option<Instant>,
}

impl<'a> CallContext<'a> {
    /// As [`Self::with_envelope`], for parameters whose envelope is not read yet.
    pub fn new(
        source: &'a CallSource,
        principal: &'a Principal,
        server: &'a ServerName,
        method: &'a str,
        params: Option<&'a RawValue>,
    ) -> Self {
        Self::with_envelope(source, principal, server, method, Envelope::read(params))
    }

    /// A request that is not about a task, and for which no annotations are known.
    pub fn with_envelope(
        source: &'a CallSource,
        principal: &'a Principal,
        server: &'a ServerName,
        method: &'a str,
        envelope: Envelope<'a>,
    ) -> Self {
        Self {
            source,
            principal,
            server,
            method,
            envelope,
            task_tool: None,
            annotations: ToolAnnotations::UNKNOWN,
            approved: None,
            began: None,
        }
    }

    /// The virtual server through which the request comes: at its MCP address, in a chat, or as a model.
    pub fn virtual_server(&self) -> Option<&'a ServerName> {
        self.principal.virtual_server()
    }

    /// Whether this is a call of a tool.
    pub fn is_tool_call(&self) -> bool {
        self.method == method::TOOLS_CALL
    }

    /// The parameters as the server gets them.
    pub fn params(&self) -> Option<&'a RawValue> {
        self.envelope.params
    }

    /// The arguments of the call.
    pub fn arguments(&self) -> Option<&'a RawValue> {
        self.envelope.arguments
    }

    /// The tool, prompt or resource that the request is about.
    pub fn name(&self) -> Option<Cow<'a, str>> {
        match self.method {
            method::TOOLS_CALL | method::PROMPTS_GET => self.envelope.name(),
            method::RESOURCES_READ | method::RESOURCES_SUBSCRIBE | method::SKILLS_GET => {
                edit::string_member(self.params()?, "uri")
            }
            _ => None,
        }
    }

    /// Refuses a call whose name or arguments servers could read in different ways.
    ///
    /// # Errors
    /// Why, in words.
    pub fn check_unambiguous(&self) -> Result<(), String> {
        if !matches!(self.method, method::TOOLS_CALL | method::PROMPTS_GET) {
            return Ok(());
        };
        let Some(params) = self.params() else {
            return Ok(());
        };
        members::check_unique(params, ["name", "arguments"]).map_err(|unclear| unclear.to_string())
    }

    /// What the request is about, for errors.
    pub fn subject(&self) -> String {
        match (self.name(), self.task_tool) {
            (Some(name), _) => name.into_owned(),
            (None, Some(tool)) => tool.to_owned(),
            (None, None) => self.method.to_owned(),
        }
    }

    /// What the request does. An error if that is ambiguous and a decision depends on it.
    pub(crate) fn action<'b>(&self, tool: Option<&'b str>, is_selective: bool) -> Result<Action<'b>, String>
    where
        'a: 'b,
    {
        let of_tool = |name, arguments| Action::Tool {
            name,
            annotations: self.annotations,
            arguments,
        };
        Ok(match (self.method, self.task_tool) {
            (method::TOOLS_CALL, _) => {
                if is_selective {
                    self.check_unambiguous()?;
                }
                of_tool(tool.unwrap_or_default(), Arguments::Given(self.arguments()))
            }
            (
                method::RESOURCES_READ
                | method::RESOURCES_SUBSCRIBE
                | method::RESOURCES_DIRECTORY_READ
                | method::SKILLS_LIST
                | method::SKILLS_GET
                | method::PROMPTS_GET
                | method::COMPLETION_COMPLETE,
                _,
            ) => Action::Read,
            (_, Some(tool)) => of_tool(tool, Arguments::Any),
            (method, None) if HARMLESS.contains(&method) => Action::Anything,
            // An extension of the server's own may do whatever its tools do.
            (method, None) => of_tool(method, Arguments::Any),
        })
    }
}

/// The approvals that rules require for a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApprovalNeeded {
    /// The rule that records name.
    pub rule: RuleId,
    /// The read because of which one of the rules asks.
    pub after: Option<EarlierRead>,
    /// All rules that cover the call.
    pub rules: Vec<RuleId>,
    /// Whether the caller's "yes" in a chat satisfies all of them.
    pub lets_chat_approve: bool,
    /// The identity of the caller, the same for all keys and accounts of a user.
    pub identity: String,
    /// Name of the user behind the principal.
    pub user: Option<String>,
}

/// The approval of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApprovalProof {
    /// The rules that are satisfied.
    pub rules: Vec<RuleId>,
    /// Who has approved the call.
    pub by: String,
}
