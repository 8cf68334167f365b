//! `call_tool`, and the settings of a key for its client.

use troupe_protocol::access::ClientFit;

use super::*;

async fn result_for(bed: &Bed, client: ClientFit, method: &str, params: Value) -> Value {
    let request = ClientRequest {
        endpoint: McpEndpoint::Aggregate,
        client: McpClient {
            era: Era::Legacy,
            url_era: Era::Legacy,
            principal: Arc::new(Principal {
                client,
                ..Principal::anonymous()
            }),
            capabilities: ClientCapabilities::default(),
        },
        method: method.into(),
        params: Some(to_raw_value(&params).unwrap().into()),
        notifications: None,
        session: None,
        param_headers: None,
        in_script: None,
        disconnected: None,
    };
    match bed.gateway.answer(request).await {
        GatewayResponse::Result(result) => serde_json::from_str(&result).unwrap(),
        GatewayResponse::Error { object, .. } => panic!("{object}"),
    }
}

#[tokio::test]
async fn call_tool_gives_what_the_listed_name_gives() {
    let bed = Bed::with(&[]).await;
    for era in [Era::Legacy, Era::Modern] {
        let params = json!({ "name": "echo__echo", "arguments": { "a": 1 } });
        let by_name = bed.ask(McpEndpoint::Aggregate, era, "tools/call", params).await;
        for arguments in [
            json!({ "server": "echo", "tool": "echo", "arguments": { "a": 1 } }),
            json!({ "name": "echo__echo", "arguments": " {\"a\":\n1}" }),
        ] {
            let params = json!({ "name": "call_tool", "arguments": arguments });
            let wrapped = bed
                .ask(McpEndpoint::Aggregate, era, "tools/call", params.clone())
                .await;
            assert_eq!(wrapped.result, by_name.result);
            let own = McpEndpoint::Server(ServerName::new("troupe").unwrap());
            let wrapped = bed.ask(own, era, "tools/call", params).await;
            assert_eq!(wrapped.result["structuredContent"], json!({ "a": 1 }));
        }
    }
}

#[tokio::test]
async fn a_failure_of_call_tool_is_a_tool_error() {
    let bed = Bed::with(&[]).await;
    for (arguments, part) in [
        (json!({ "server": "nobody", "tool": "x" }), "find_tools"),
        (json!({ "server": "echo", "tool": "x" }), "unknown tool: x"),
        (
            json!({ "server": "echo", "name": "echo__echo" }),
            "requires `server` and `tool`",
        ),
        (json!({ "name": "pay" }), "find_tools"),
        (json!({ "name": "echo" }), "call these tools directly"),
        (
            json!({ "name": "echo__echo", "arguments": "[1]" }),
            "must be a JSON object",
        ),
        (
            json!({ "name": "echo__echo", "amount": 7 }),
            "belong in `arguments`",
        ),
    ] {
        let params = json!({ "name": "call_tool", "arguments": arguments });
        let result = result_for(&bed, ClientFit::default(), "tools/call", params).await;
        assert_eq!(result["isError"], true, "{result}");
        assert!(
            result["content"][0]["text"].as_str().unwrap().contains(part),
            "{result}"
        );
    }
}

#[tokio::test]
async fn a_key_drops_the_arguments_that_its_client_adds() {
    let bed = Bed::with(&[]).await;
    let client = ClientFit {
        dropped_arguments: vec!["toolCallId".to_owned()],
        ..ClientFit::default()
    };
    let wrapped = json!({ "name": "echo__echo", "arguments": { "a": 1 }, "toolCallId": "7" });
    for params in [
        json!({ "name": "echo__echo", "arguments": { "toolCallId": "7", "a": 1 } }),
        json!({ "name": "call_tool", "arguments": wrapped }),
    ] {
        let result = result_for(&bed, client.clone(), "tools/call", params).await;
        assert_eq!(result["structuredContent"], json!({ "a": 1 }));
    }
}

#[tokio::test]
async fn a_name_within_the_limit_of_a_key_resolves_where_it_was_never_listed() {
    const LONG: &str = "a-server-with-quite-a-long-name";
    let mut beds = Vec::new();
    for _ in 0..2 {
        let bed = Bed::with(&[(LONG, "true", &[])]).await;
        let upstreams = &bed.gateway.parts.upstreams;
        upstreams.register_builtin(ServerName::new(LONG).unwrap(), Arc::new(Echo(Era::Legacy)));
        beds.push(bed);
    }
    let client = ClientFit {
        name_length_max: Some(32),
        ..ClientFit::default()
    };
    let listed = result_for(&beds[0], client.clone(), "tools/list", json!({})).await;
    let name = listed["tools"][1]["name"].as_str().unwrap();
    assert_eq!(name.len(), 32, "{listed}");
    assert_eq!(beds[0].tool_names().await.0[1], format!("{LONG}__echo"));
    let params = json!({ "name": name, "arguments": { "a": 1 } });
    let result = result_for(&beds[1], client, "tools/call", params).await;
    assert_eq!(result["structuredContent"]["a"], 1);
}

#[tokio::test]
async fn a_key_can_be_listed_only_usable_built_in_tools() {
    let bed = Bed::with(&[]).await;
    let upstreams = &bed.gateway.parts.upstreams;
    upstreams.register_builtin(ServerName::new("troupe").unwrap(), Arc::new(Strict));
    for (usable_tools_only, first) in [(false, "strict"), (true, "echo__echo")] {
        let client = ClientFit {
            usable_tools_only,
            ..ClientFit::default()
        };
        let listed = result_for(&bed, client, "tools/list", json!({})).await;
        assert_eq!(listed["tools"][0]["name"], first);
    }
}
