//! What a caller does at a server, and what rules and scopes cover of that. Pure.

use serde_json::value::RawValue;
use troupe_protocol::access::{AccessRule, RuleEffect, ToolAnnotation, ToolAnnotations, Via};
use troupe_protocol::mcp::names::RUN_SCRIPT;
use troupe_protocol::pattern::{matches_any, names_tool};
use troupe_protocol::server::name::BUILTIN_SERVER;

use super::caller::KeyFacts;
use super::decision::DecisionReason;

/// Tools of the built-in server that every caller may use: they show and call only what the caller may use.
const ROUTING_TOOLS: [&str; 3] = ["list_servers", "find_tools", "call_tool"];

/// What a caller wants to do at a server.
#[derive(Debug, Clone, Copy)]
pub enum Action<'a> {
    /// Call a tool, or see it in a list.
    Tool {
        name: &'a str,
        annotations: ToolAnnotations,
        arguments: Arguments<'a>,
    },
    /// Read, complete, subscribe to or see a resource or prompt.
    Read,
    /// Anything at all: whether the server is shown.
    Anything,
}

/// The arguments of a tool call.
#[derive(Debug, Clone, Copy)]
pub enum Arguments<'a> {
    /// There is no call yet: the tool is listed if some call would be permitted.
    Any,
    /// As the server gets them.
    Given(Option<&'a RawValue>),
}

impl<'a> Action<'a> {
    /// The same action with another name for its tool.
    pub(super) fn renamed(mut self, to: &'a str) -> Self {
        if let Self::Tool { name, .. } = &mut self {
            *name = to;
        }
        self
    }

    /// The same call with any arguments; `None` unless the action calls a tool.
    pub(crate) fn with_any_arguments(mut self) -> Option<Self> {
        let Self::Tool { arguments, .. } = &mut self else {
            return None;
        };
        *arguments = Arguments::Any;
        Some(self)
    }

    /// The action as rules and scopes judge it at this server. A script itself only reads: each of its calls is judged by itself.
    pub(super) fn judged_at(mut self, server: &str) -> Self {
        if let Self::Tool {
            name, annotations, ..
        } = &mut self
            && server == BUILTIN_SERVER
            && *name == RUN_SCRIPT
        {
            *annotations = ToolAnnotations::READ;
        }
        self
    }

    /// Whether the action is about an item of the virtual server, and not a call that such an item makes.
    pub(super) fn is_offered(&self, via: &Via, server: &str) -> bool {
        match self {
            Self::Tool { name, .. } => via.names_of(server, name).next().is_some(),
            Self::Read | Self::Anything => via.leads_to(server),
        }
    }

    pub fn is_routing(&self) -> bool {
        match self {
            Self::Tool { name, .. } => ROUTING_TOOLS.contains(name),
            Self::Anything => true,
            Self::Read => false,
        }
    }
}

/// Whether a rule about the server covers the action.
pub(super) fn covers(rule: &AccessRule, server: &str, action: &Action<'_>) -> bool {
    let definition = &rule.definition;
    // Only tool calls require approval.
    if definition.effect == RuleEffect::Ask && !matches!(action, Action::Tool { .. }) {
        return false;
    }
    let has_one = |annotations: ToolAnnotations| {
        let mut wanted = definition.annotations.iter();
        definition.annotations.is_empty() || wanted.any(|annotation| annotations.has(*annotation))
    };
    match &action.judged_at(server) {
        Action::Tool {
            name, annotations, ..
        } => {
            let is_named = includes_tool(&definition.tools, server, name);
            is_named && has_one(*annotations)
        }
        Action::Read => definition.tools.is_empty() && has_one(ToolAnnotations::READ),
        // A server is hidden only if nothing of it can be used.
        Action::Anything => {
            let is_whole = definition.tools.is_empty() && definition.annotations.is_empty();
            definition.effect == RuleEffect::Allow || is_whole
        }
    }
}

/// Whether a key can be used at the address of this virtual server, or at any other address.
pub(super) fn is_usable_at(key: &KeyFacts, virtual_server: Option<&str>) -> bool {
    let permitted = &key.scope.virtual_servers;
    permitted.is_empty() || virtual_server.is_some_and(|name| matches_any(permitted, name))
}

/// Why the scope of a key does not include the action; `None` if it does.
pub(super) fn beyond_scope(
    key: &KeyFacts,
    via: Option<&Via>,
    server: &str,
    action: &Action<'_>,
) -> Option<DecisionReason> {
    let scope = &key.scope;
    let via = via.filter(|via| action.is_offered(via, server));
    // Patterns do not count here: those of older keys were written for servers.
    let is_in_servers =
        |via: &Via| !via.shares_name && scope.servers.iter().any(|name| name == via.name.as_str());
    let is_renamed = |via: &Via, name: &str| {
        let mut names = via.names_of(server, name);
        (is_in_servers(via) || matches_any(&scope.virtual_servers, via.name.as_str()))
            && names.any(|name| includes_tool(&scope.tools, via.name.as_str(), name))
    };
    let (is_named, is_read_only) = match &action.judged_at(server) {
        Action::Tool {
            name, annotations, ..
        } => {
            let is_read_only = annotations.has(ToolAnnotation::ReadOnly);
            let is_named =
                includes_tool(&scope.tools, server, name) || via.is_some_and(|via| is_renamed(via, name));
            (is_named, is_read_only)
        }
        Action::Read => (scope.tools.is_empty(), true),
        Action::Anything => (true, true),
    };
    let has_server =
        scope.servers.is_empty() || matches_any(&scope.servers, server) || via.is_some_and(is_in_servers);
    if has_server && is_named {
        (scope.read_only && !is_read_only).then_some(DecisionReason::NotReadOnly)
    } else {
        Some(DecisionReason::OutOfScope)
    }
}

/// Whether the tools of a rule or scope include this tool. An empty list includes all.
fn includes_tool(patterns: &[String], server: &str, tool: &str) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| names_tool(pattern, server, tool))
}
