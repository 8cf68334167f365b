//! At `/mcp` and at virtual servers: lists that every client can read, names that language models accept, interfaces of MCP Apps.

use super::*;

/// A server with invalid tool descriptions, and a tool with an interface.
struct Odd;

impl BuiltinServer for Odd {
    fn info(&self) -> Arc<UpstreamInfo> {
        let mut info = UpstreamInfo::clone(&Echo(Era::Legacy).info());
        info.instructions = Some("Ask before you chart.".to_owned());
        info.capabilities = json!({ "tools": {}, "extensions": { "io.modelcontextprotocol/ui": {} } });
        Arc::new(info)
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        let tools = json!([
            { "name": "no_schema" },
            { "name": "text", "inputSchema": { "type": "string" } },
            { "name": "get.thing", "inputSchema": { "type": "object" } },
            { "name": "chart", "inputSchema": { "type": "object" }, "_meta": { "ui": { "resourceUri": "ui://app/chart" } } },
        ]);
        let tools = tools.as_array().unwrap().iter();
        let read = |tool| ToolDescriptor::read(ListKind::Tools, &to_raw_value(tool).unwrap());
        Arc::new(tools.filter_map(read).collect())
    }

    fn call<'a>(
        &'a self,
        tool: &'a str,
        _: Value,
        _: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        let content = json!([{ "type": "text", "text": tool }]);
        let meta = json!({ "openai/outputTemplate": "ui://app/chart" });
        async move { Ok(json!({ "content": content, "_meta": meta })) }.boxed()
    }
}

async fn bed() -> Bed {
    let bed = Bed::with(&[("odd", "true", &[])]).await;
    bed.gateway
        .parts
        .upstreams
        .register_builtin(ServerName::new("odd").unwrap(), Arc::new(Odd));
    bed
}

#[tokio::test]
async fn odd_tools_are_repaired_or_left_out_of_the_merged_list_alone() {
    let bed = bed().await;
    let (names, meta) = bed.tool_names().await;
    let short = names::listed_tool_name("odd", "get.thing");
    assert_eq!(
        names,
        [
            "echo",
            "echo__echo",
            "odd__no_schema",
            short.as_str(),
            "odd__chart"
        ]
    );
    assert_eq!(meta[merge::INVALID_KEY][0]["name"], "odd__text", "{meta}");
    let own = McpEndpoint::Server(ServerName::new("odd").unwrap());
    let listed = bed.ask(own, Era::Legacy, "tools/list", json!({})).await.result;
    assert_eq!(listed["tools"].as_array().unwrap().len(), 4);
    assert_eq!(listed["tools"][0], json!({ "name": "no_schema" }));
}

#[tokio::test]
async fn tools_can_be_called_by_every_name_that_was_ever_listed() {
    let short = names::listed_tool_name("odd", "get.thing");
    for has_listed in [true, false] {
        let bed = bed().await;
        if has_listed {
            bed.tool_names().await;
        }
        for name in [short.as_str(), "odd__get.thing"] {
            let params = json!({ "name": name, "arguments": {} });
            let called = bed
                .ask(McpEndpoint::Aggregate, Era::Modern, "tools/call", params)
                .await;
            assert_eq!(
                called.result["content"][0]["text"], "get.thing",
                "{}",
                called.result
            );
        }
    }
}

#[tokio::test]
async fn interfaces_have_an_address_that_can_be_read_and_may_call_their_tools() {
    let bed = bed().await;
    let listed = bed
        .ask(McpEndpoint::Aggregate, Era::Legacy, "tools/list", json!({}))
        .await;
    let tools = listed.result["tools"].as_array().unwrap();
    let address = "ui://odd/app/chart";
    assert_eq!(tools.last().unwrap()["_meta"]["ui"]["resourceUri"], address);
    // An interface knows its tools by the server's own names.
    for name in ["odd__chart", "chart"] {
        let params = json!({ "name": name, "arguments": {} });
        let called = bed
            .ask(McpEndpoint::Aggregate, Era::Legacy, "tools/call", params)
            .await;
        assert_eq!(
            called.result["_meta"]["openai/outputTemplate"], address,
            "{}",
            called.result
        );
    }
    bed.put_desk(json!([{ "server": "odd", "name": "chart", "as": "draw" }]))
        .await
        .unwrap();
    let chosen = bed.ask(desk(), Era::Legacy, "tools/list", json!({})).await.result;
    assert_eq!(chosen["tools"][0]["_meta"]["ui"]["resourceUri"], address);
    for (uri, is_offered) in [(address, true), ("ui://odd/app/other", false)] {
        let read = bed
            .ask(desk(), Era::Legacy, "resources/read", json!({ "uri": uri }))
            .await;
        // The built-in servers of these tests have no resources to read.
        let is_asked = !read.result["message"].as_str().unwrap().contains("desk has no");
        assert_eq!(is_asked, is_offered, "{uri}: {}", read.result);
    }
}

#[tokio::test]
async fn the_introduction_has_the_instructions_of_servers() {
    let bed = bed().await;
    let introduced = bed
        .gateway
        .introducer()
        .introduce(&McpEndpoint::Aggregate, Era::Legacy, &Principal::anonymous())
        .await
        .unwrap();
    let instructions = introduced.instructions.unwrap();
    assert!(
        instructions.contains("# odd\n\nAsk before you chart."),
        "{instructions}"
    );
    assert!(introduced.capabilities["logging"].is_object());
    assert!(introduced.capabilities["extensions"]["io.modelcontextprotocol/ui"].is_object());
}
