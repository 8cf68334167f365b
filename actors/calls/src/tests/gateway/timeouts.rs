//! How long a call waits for a tool that never answers.

use super::*;

/// A gateway at which the silent server `strict` is newly registered. A timeout of 0 selects the default.
async fn with_new_server(call_timeout_ms: u64) -> Bed {
    let bed = Bed::with(&[]).await;
    let new = json!({ "name": "strict", "command": "true", "call_timeout_ms": call_timeout_ms });
    bed.registry
        .register(serde_json::from_value(new).unwrap(), &Principal::node())
        .await
        .unwrap();
    bed
}

fn silent_call() -> Value {
    json!({ "name": "strict__strict", "arguments": { "needed": 1 } })
}

async fn minutes_until_timeout(bed: &Bed, endpoint: McpEndpoint, era: Era, params: Value) -> u64 {
    let began = Instant::now();
    let late = bed.ask(endpoint, era, "tools/call", params).await.result;
    assert!(late.to_string().contains("--call-timeout"), "{late}");
    (began.elapsed().as_secs() + 30) / 60
}

#[tokio::test]
async fn at_a_new_server_every_caller_waits_ten_minutes() {
    let bed = with_new_server(0).await;
    tokio::time::pause();
    let wrapped = json!({ "name": "call_tool", "arguments": silent_call() });
    for (era, params) in [
        (Era::Modern, silent_call()),
        (Era::Modern, wrapped.clone()),
        // Only the REST API makes legacy requests without a session.
        (Era::Legacy, wrapped),
    ] {
        let minutes = minutes_until_timeout(&bed, McpEndpoint::Aggregate, era, params).await;
        assert_eq!(minutes, 10);
    }
}

#[tokio::test]
async fn the_timeout_of_a_new_server_holds_for_mcp_clients() {
    let bed = with_new_server(120_000).await;
    tokio::time::pause();
    let minutes = minutes_until_timeout(&bed, McpEndpoint::Aggregate, Era::Modern, silent_call()).await;
    assert_eq!(minutes, 2);
}

#[tokio::test]
async fn through_a_virtual_server_an_mcp_client_waits_ten_minutes() {
    let bed = Bed::with(&[]).await;
    let items = json!([{ "server": "strict", "name": "strict", "fixed": { "needed": 1 } }]);
    bed.put_desk(items).await.unwrap();
    tokio::time::pause();
    let minutes = minutes_until_timeout(&bed, desk(), Era::Modern, json!({ "name": "strict" })).await;
    assert_eq!(minutes, 10);
}
