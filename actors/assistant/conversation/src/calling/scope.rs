//! The tools that a turn may use: all, or those of a virtual server, as its definition presents them. Pure but for the lookup of the
//! definition.
//!
//! Fixed values of a definition are added only when the tool is called. Neither the steps of the turn nor the answer contain them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::access::{Principal, Via};
use troupe_protocol::conversation::Scope;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::{VirtualItem, VirtualKind, WHOLE};
use troupe_registry::virtual_servers::view;
use troupe_registry::{VirtualServer, VirtualServersHandle};
use troupe_runtime::Deadline;

use troupe_router::{RouterHandle, ToolLens};
use troupe_tool_calls::{CallExtras, CallFailure, ToolCaller};
use troupe_tools::Arguments;
use troupe_tools::document::ToolDocument;

/// The router and the caller for turns of this scope. A virtual server that is gone has no tools.
pub fn within(
    scope: &Scope,
    virtual_servers: &VirtualServersHandle,
    router: &RouterHandle,
    caller: &Arc<dyn ToolCaller>,
) -> (RouterHandle, Arc<dyn ToolCaller>) {
    let Scope::Virtual { name } = scope else {
        return (router.clone(), Arc::clone(caller));
    };
    let server = virtual_servers.get(name.as_str());
    let part = Arc::new(VirtualTools {
        shares_name: router.is_registered(name),
        ..VirtualTools::of(server.as_deref())
    });
    let caller = Arc::new(CallerThrough {
        part: Arc::clone(&part),
        caller: Arc::clone(caller),
    });
    (router.through(part), caller)
}

/// The tools of a virtual server.
struct VirtualTools {
    /// By server, then by tool. `None` for a tool with items that differ: the index has it once, so it is unknown which is meant.
    items: HashMap<String, HashMap<String, Option<VirtualItem>>>,
    /// The name of the virtual server, unless it is gone.
    name: Option<ServerName>,
    /// See [`Via::shares_name`].
    shares_name: bool,
}

impl VirtualTools {
    fn of(server: Option<&VirtualServer>) -> Self {
        let mut items: HashMap<String, HashMap<String, Option<VirtualItem>>> = HashMap::new();
        for item in server
            .into_iter()
            .flat_map(|server| server.items_of(VirtualKind::Tool))
        {
            let of_server = items.entry(item.server.to_string()).or_default();
            let known = of_server
                .entry(item.name.clone())
                .or_insert_with(|| Some(item.clone()));
            known.take_if(|known| !are_called_alike(known, item));
        }
        let name = server.map(|server| server.name.clone());
        Self {
            items,
            name,
            shares_name: false,
        }
    }

    fn item(&self, server: &str, tool: &str) -> Option<&VirtualItem> {
        let of_server = self.items.get(server)?;
        of_server.get(tool).or_else(|| of_server.get(WHOLE))?.as_ref()
    }

    /// The principal in a call of this tool.
    fn principal_for(&self, server: &str, tool: &str, principal: &Principal) -> Principal {
        match &self.name {
            Some(name) => principal.through(Via::new(name, self.shares_name, self.item(server, tool))),
            None => principal.clone(),
        }
    }
}

fn are_called_alike(one: &VirtualItem, other: &VirtualItem) -> bool {
    (&one.fixed, &one.hidden, one.timeout_ms) == (&other.fixed, &other.hidden, other.timeout_ms)
}

impl ToolLens for VirtualTools {
    fn includes(&self, tool: &ToolDocument) -> bool {
        self.item(&tool.server, &tool.name).is_some()
    }

    fn principal(&self, tool: &ToolDocument, principal: &Principal) -> Option<Principal> {
        Some(self.principal_for(&tool.server, &tool.name, principal))
    }

    fn shown(&self, tool: &Arc<ToolDocument>) -> Option<Arc<ToolDocument>> {
        let item = self.item(&tool.server, &tool.name)?;
        let is_as_it_is = item.title.is_none() && item.description.is_none() && !item.conceals_any();
        if is_as_it_is {
            return Some(Arc::clone(tool));
        }
        let raw =
            to_raw_value(&json!({ "name": tool.name, "inputSchema": tool.input_schema.read() })).ok()?;
        let thing = Descriptor::read(ListKind::Tools, &raw)?;
        let shaped = view::shape(&thing, item).ok()?;
        Some(Arc::new(ToolDocument {
            title: item.title.clone().or_else(|| tool.title.clone()),
            description: item
                .description
                .clone()
                .unwrap_or_else(|| tool.description.clone()),
            input_schema: shaped.tool().input_schema.into(),
            ..ToolDocument::clone(tool)
        }))
    }
}

/// Calls the tools of a virtual server as it says, and no others.
struct CallerThrough {
    part: Arc<VirtualTools>,
    caller: Arc<dyn ToolCaller>,
}

impl CallerThrough {
    /// The arguments with those that are fixed, and the timeout of the call.
    fn prepared(
        &self,
        server: &str,
        tool: &str,
        mut arguments: Arguments,
    ) -> Result<(Arguments, Option<Duration>), Box<CallFailure>> {
        let Some(item) = self.part.item(server, tool) else {
            let detail = format!("this virtual server does not offer {server}/{tool}");
            return Err(Box::new(CallFailure::not_done(Code::ToolNotFound, detail)));
        };
        if let Some(concealed) = arguments.keys().find(|argument| view::conceals(item, argument)) {
            let refused = view::NotOffered::Argument(concealed.clone());
            let failure = CallFailure::not_done(Code::ArgumentsInvalid, refused.to_string());
            return Err(Box::new(failure));
        }
        let fixed = item.fixed.iter();
        arguments.extend(fixed.map(|(argument, value)| (argument.clone(), value.clone())));
        Ok((arguments, item.timeout_ms.map(Duration::from_millis)))
    }
}

impl ToolCaller for CallerThrough {
    fn upstreams(&self) -> Option<&UpstreamsHandle> {
        self.caller.upstreams()
    }

    fn call<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        self.call_with(
            server,
            tool,
            arguments,
            principal,
            deadline,
            CallExtras::default(),
        )
    }

    fn call_with<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
        extras: CallExtras,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        Box::pin(async move {
            let prepared = self.prepared(server, tool, arguments);
            let (arguments, timeout) = prepared.map_err(|failure| *failure)?;
            let extras = CallExtras { timeout, ..extras };
            let principal = &self.part.principal_for(server, tool, principal);
            self.caller
                .call_with(server, tool, arguments, principal, deadline, extras)
                .await
        })
    }

    fn waits_for_approval(
        &self,
        server: &str,
        tool: &str,
        arguments: Arguments,
        principal: &Principal,
    ) -> bool {
        let prepared = self.prepared(server, tool, arguments);
        let principal = &self.part.principal_for(server, tool, principal);
        prepared
            .is_ok_and(|(arguments, _)| self.caller.waits_for_approval(server, tool, arguments, principal))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::time::Timestamp;

    use super::*;

    struct EchoCaller;

    impl ToolCaller for EchoCaller {
        fn call<'a>(
            &'a self,
            _: &'a str,
            _: &'a str,
            arguments: Arguments,
            _: &'a Principal,
            _: Deadline,
        ) -> BoxFuture<'a, Result<Value, CallFailure>> {
            Box::pin(async move { Ok(Value::Object(arguments)) })
        }
    }

    fn part(items: Value) -> Arc<VirtualTools> {
        let server = VirtualServer {
            name: "v".parse().unwrap(),
            definition: serde_json::from_value(json!({ "items": items })).unwrap(),
            updated_at: Timestamp::from_unix_ms(0),
            updated_by: "ada".to_owned(),
        };
        Arc::new(VirtualTools::of(Some(&server)))
    }

    fn tool(server: &str, name: &str) -> Arc<ToolDocument> {
        Arc::new(ToolDocument {
            server: server.into(),
            name: name.to_owned(),
            title: None,
            description: "sends".to_owned(),
            input_schema: json!({"type": "object", "required": ["to", "text"],
                "properties": {"to": {"type": "string"}, "text": {"type": "string"}, "debug": {"type": "boolean"}}})
                .into(),
            hints: Default::default(),
        })
    }

    #[test]
    fn a_whole_server_does_not_replace_the_items_that_refine_it() {
        let part = part(json!([
            {"server": "mail", "name": "*"},
            {"server": "mail", "name": "send", "as": "a", "fixed": {"to": "a"}},
            {"server": "mail", "name": "send", "as": "b", "fixed": {"to": "b"}},
        ]));
        assert!(part.includes(&tool("mail", "read")));
        assert!(!part.includes(&tool("mail", "send")) && !part.includes(&tool("other", "read")));
    }

    #[tokio::test]
    async fn a_tool_looks_and_is_called_as_the_virtual_server_says() {
        let part = part(
            json!([{"server": "mail", "name": "send", "description": "Writes to the office",
            "fixed": {"to": "office@example.org"}, "hidden": ["debug"], "timeout_ms": 50}]),
        );
        assert!(part.includes(&tool("mail", "send")));
        assert!(!part.includes(&tool("mail", "delete")) && !part.includes(&tool("other", "send")));
        let shown = part.shown(&tool("mail", "send")).unwrap();
        assert_eq!(shown.description, "Writes to the office");
        assert_eq!(
            shown.input_schema,
            json!({"type": "object", "required": ["text"], "properties": {"text": {"type": "string"}}})
                .into()
        );

        let caller = CallerThrough {
            part,
            caller: Arc::new(EchoCaller),
        };
        let given = |arguments: Value| arguments.as_object().cloned().unwrap();
        let (arguments, within) = caller
            .prepared("mail", "send", given(json!({"text": "hi"})))
            .unwrap();
        assert_eq!(
            Value::Object(arguments),
            json!({"text": "hi", "to": "office@example.org"})
        );
        assert_eq!(within, Some(Duration::from_millis(50)));
        let refused = caller.prepared("mail", "send", given(json!({"To": "eve@example.org"})));
        assert_eq!(
            refused.unwrap_err().problem.code,
            Code::ArgumentsInvalid.to_string()
        );
        let refused = caller.prepared("mail", "delete", Arguments::new());
        assert!(!refused.unwrap_err().may_have_had_effects);
    }

    #[test]
    fn a_tool_that_is_offered_twice_in_different_ways_is_left_out() {
        let part = part(json!([
            {"server": "mail", "name": "send", "as": "to_office", "fixed": {"to": "office@example.org"}},
            {"server": "mail", "name": "send", "as": "to_ada", "fixed": {"to": "ada@example.org"}},
            {"server": "mail", "name": "read", "as": "inbox"}, {"server": "mail", "name": "read", "as": "mails"},
        ]));
        assert!(!part.includes(&tool("mail", "send")));
        assert!(part.includes(&tool("mail", "read")));
        assert!(
            !VirtualTools::of(None).includes(&tool("mail", "read")),
            "it is gone"
        );
    }
}
