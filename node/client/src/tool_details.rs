//! Warnings about keys and access rules that depend on what servers say of their tools: on annotations and arguments.

use serde_json::value::to_raw_value;
use troupe_protocol::access::{KeyScope, NewAccessRule, ToolAnnotation, ToolAnnotations};
use troupe_protocol::condition::{ReadArgument, may_have_argument};
use troupe_protocol::text::nearest;

use super::{
    client::Client,
    output::Output,
    unknown_names::{self, ListedTool, ReferencedNames},
};
use crate::Readers;

/// Maximum number of tools that a warning names.
const NAMED_TOOLS_MAX: usize = 3;

/// Prints a warning for each server of which a key for read-only tools can call no tool.
pub async fn warn_of_read_only(client: &Client, scope: &KeyScope, output: Output) {
    if output.json || !scope.read_only || scope.servers.is_empty() {
        return;
    }
    let names = ReferencedNames {
        servers: scope.servers.clone(),
        tools: scope.tools.clone(),
    };
    let mut tools = unknown_names::listed_tools(client, &names).await;
    tools.retain(is_described);
    for server in without_read_only(&tools) {
        output.note(&format!(
            "warning: the key can call no tool of {server}, because the server marks none of them as read-only"
        ));
    }
}

/// The servers that mark none of these tools as read-only.
fn without_read_only(tools: &[ListedTool]) -> Vec<&str> {
    let is_read_only = |tool: &ListedTool| annotations_of(tool).has(ToolAnnotation::ReadOnly);
    let mut servers: Vec<&str> = tools.iter().map(|tool| tool.server.as_str()).collect();
    servers.dedup();
    servers.retain(|server| {
        !tools
            .iter()
            .any(|tool| tool.server == *server && is_read_only(tool))
    });
    servers
}

/// Of the tools of a virtual server, only the names are known.
fn is_described(tool: &ListedTool) -> bool {
    tool.description.get("inputSchema").is_some()
}

fn annotations_of(tool: &ListedTool) -> ToolAnnotations {
    to_raw_value(&tool.description).map_or(ToolAnnotations::UNKNOWN, |raw| ToolAnnotations::of_tool(&raw))
}

/// Prints a warning for each argument in the condition of a rule that tools of the rule do not have.
pub async fn warn_of_condition(client: &Client, readers: &dyn Readers, rule: &NewAccessRule, output: Output) {
    let arguments = rule
        .condition
        .as_deref()
        .map(|condition| readers.arguments_read_by(condition));
    let arguments = arguments.unwrap_or_default();
    if output.json || arguments.is_empty() {
        return;
    }
    let names = ReferencedNames {
        servers: rule.servers.clone(),
        tools: rule.tools.clone(),
    };
    let mut tools = unknown_names::listed_tools(client, &names).await;
    tools.retain(is_described);
    tools.retain(|tool| {
        let has = annotations_of(tool);
        rule.annotations.is_empty() || rule.annotations.iter().any(|wanted| has.has(*wanted))
    });
    for warning in arguments.iter().filter_map(|argument| warning(argument, &tools)) {
        output.note(&warning);
    }
}

fn warning(argument: &ReadArgument, tools: &[ListedTool]) -> Option<String> {
    let ReadArgument { name, is_tested } = argument;
    let lacks = |tool: &&ListedTool| !may_have_argument(&tool.description["inputSchema"], name);
    let lacking: Vec<&ListedTool> = tools.iter().filter(lacks).collect();
    if lacking.is_empty() {
        return None;
    }
    if lacking.len() == tools.len() {
        let schemas = tools.iter().map(|tool| &tool.description["inputSchema"]);
        let known = schemas.filter_map(|schema| schema["properties"].as_object());
        let meant = nearest(name, known.flat_map(|known| known.keys().map(String::as_str)));
        let meant = meant.map(|meant| format!("; did you mean {meant}?"));
        return Some(format!(
            "warning: no tool of this rule has the argument {name:?}{}",
            meant.unwrap_or_default()
        ));
    }
    let named = lacking.iter().take(NAMED_TOOLS_MAX);
    let named: Vec<String> = named
        .map(|tool| format!("{}__{}", tool.server, tool.name()))
        .collect();
    let others = match lacking.len() - named.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    // The condition can be checked without an argument for which it tests.
    (!is_tested).then(|| {
        format!(
            "warning: calls without the argument {name:?} are denied, because the condition cannot be checked: {}{others}",
            named.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn tool(server: &str, description: Value) -> ListedTool {
        ListedTool {
            server: server.to_owned(),
            description,
        }
    }

    #[test]
    fn servers_without_read_only_tools_are_found() {
        let tools = [
            tool("files", json!({ "name": "write" })),
            tool(
                "files",
                json!({ "name": "read", "annotations": { "readOnlyHint": true } }),
            ),
            tool("stock", json!({ "name": "read_query" })),
        ];
        assert_eq!(without_read_only(&tools), ["stock"]);
    }

    #[test]
    fn missing_arguments_are_named_with_the_closest_one() {
        let of = |name: &str, argument: &str| {
            let schema = json!({ "type": "object", "properties": { argument: { "type": "number" } } });
            tool("shop", json!({ "name": name, "inputSchema": schema }))
        };
        let tools = [of("refund", "amount"), of("cancel", "order")];
        let warned = |name: &str, is_tested, tools: &[ListedTool]| {
            let name = name.to_owned();
            warning(&ReadArgument { name, is_tested }, tools)
        };
        assert_eq!(
            warned("amout", false, &tools).as_deref(),
            Some("warning: no tool of this rule has the argument \"amout\"; did you mean amount?")
        );
        let some = warned("amount", false, &tools).unwrap_or_default();
        assert!(some.ends_with("cannot be checked: shop__cancel"), "{some}");
        assert_eq!(warned("amount", true, &tools), None, "the condition tests for it");
        assert_eq!(warned("amount", false, &tools[..1]), None);
    }
}
