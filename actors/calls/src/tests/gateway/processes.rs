//! Servers that are processes, at `/mcp`: notifications of tasks, and the error when the connection pool is full.

use troupe_policy::{Policy, PolicyHandle, PolicyRecords};
use troupe_protocol::access::{AccessRule, NewAccessRule, RuleCaller, RuleEffect, RuleId};
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::*;

/// A legacy server that makes tasks of calls. It sends the status of a task, or never answers.
const JOBS: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",$1}"; }
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"initialize"'*) say "\"id\":$id,\"result\":{\"protocolVersion\":\"2025-11-25\",\"capabilities\":{\"tools\":{},\"tasks\":{\"requests\":{\"tools\":{\"call\":{}}}}},\"serverInfo\":{\"name\":\"jobs\",\"version\":\"1\"}}" ;;
    *'"name":"tell"'*)
      say '"method":"notifications/tasks/status","params":{"taskId":"t","status":"working"}'
      say "\"id\":$id,\"result\":{\"content\":[]}" ;;
    *'"name":"hang"'*) ;;
    *'"id":'*) say "\"id\":$id,\"error\":{\"code\":-32601,\"message\":\"Method not found\"}" ;;
  esac
done
"#;

#[tokio::test]
async fn lists_hide_credentials_of_failing_servers() {
    let script = r#"echo "no login with $1" >&2; exit 3"#;
    let bed = Bed::with(&[("refuses", "sh", &["-c", script, "sh", "ARGUMENT-1"])]).await;
    let items = [("tool", "x"), ("prompt", "x"), ("resource", "a://x")];
    let items = items.map(|(kind, name)| json!({ "kind": kind, "server": "refuses", "name": name }));
    bed.put_desk(json!(items)).await.unwrap();
    let lists = ["tools", "prompts", "resources", "resources/templates"];
    for (endpoint, list) in lists
        .iter()
        .flat_map(|list| [(McpEndpoint::Aggregate, list), (desk(), list)])
    {
        // A list names the reason of the last attempt, or of its own attempt, or a timeout.
        let read = async {
            loop {
                let method = format!("{list}/list");
                let listed = bed.ask(endpoint.clone(), Era::Modern, &method, json!({})).await;
                let listed = listed.result.to_string();
                assert!(!listed.contains("ARGUMENT-1"), "{endpoint} {list}: {listed}");
                if listed.contains("no login with [hidden]") || !listed.contains("refuses") {
                    return;
                }
            }
        };
        tokio::time::timeout(testkit::PATIENCE, read).await.unwrap();
    }
}

#[tokio::test]
async fn a_short_name_starts_no_server_that_is_hidden_from_the_caller() {
    let folder = tempfile::tempdir().unwrap();
    let started = folder.path().join("started");
    let args = [
        "-c",
        r#": > "$1"; exec sleep 60"#,
        "sh",
        started.to_str().unwrap(),
    ];
    let bed = Bed::with(&[("a.b", "sh", &args)]).await;
    let callers = vec![RuleCaller::Everyone];
    let servers = vec!["a.b".to_owned()];
    let rule = AccessRule {
        opens_virtual_servers: Vec::new(),
        id: RuleId::from_ulid(Ulid::generate()),
        definition: NewAccessRule::new(RuleEffect::Deny, callers, servers),
        created_at: Timestamp::from_unix_ms(0),
        created_by: "node".to_owned(),
        is_of_owner: false,
    };
    let policy = PolicyHandle::default();
    policy.publish(Policy::new(PolicyRecords {
        rules: vec![rule],
        ..PolicyRecords::default()
    }));
    bed.gateway.parts.upstreams.gate().follow(policy);
    let call = json!({ "name": names::listed_tool_name("a.b", "x") });
    let refused = bed
        .ask(McpEndpoint::Aggregate, Era::Modern, "tools/call", call)
        .await;
    assert_eq!(refused.result["data"]["code"], "T3010", "{}", refused.result);
    assert!(!started.exists());
}

/// A call of a tool at `/mcp`.
fn call_of(tool: &str, principal: Principal) -> ClientRequest {
    ClientRequest {
        endpoint: McpEndpoint::Aggregate,
        client: McpClient {
            era: Era::Legacy,
            url_era: Era::Legacy,
            principal: principal.into(),
            capabilities: ClientCapabilities::default(),
        },
        method: "tools/call".into(),
        params: Some(to_raw_value(&json!({ "name": tool })).unwrap().into()),
        notifications: None,
        session: None,
        param_headers: None,
        in_script: None,
        disconnected: None,
    }
}

#[tokio::test]
async fn task_notifications_have_exposed_ids() {
    let bed = Bed::with(&[("jobs", "sh", &["-c", JOBS])]).await;
    let (notifications, mut told) = tokio::sync::mpsc::channel(4);
    let call = ClientRequest {
        notifications: Some(notifications),
        ..call_of("jobs__tell", Principal::anonymous())
    };
    let answer = bed.gateway.answer(call).await;
    assert!(matches!(answer, GatewayResponse::Result(_)), "{answer:?}");
    let told: Value = serde_json::from_str(told.try_recv().unwrap().as_str()).unwrap();
    assert_eq!(
        told["params"],
        json!({ "taskId": "jobs__t", "status": "working" })
    );
}

#[tokio::test]
async fn a_full_connection_pool_refuses_without_a_status() {
    let bed = Bed::with(&[]).await;
    let own = json!({ "name": "own", "command": "sh", "args": ["-c", JOBS], "sharing": "per_principal" });
    let own = serde_json::from_value(own).unwrap();
    bed.registry.register(own, &Principal::node()).await.unwrap();
    let call = |tool: &str, who: &str| {
        let principal = Principal {
            name: who.to_owned(),
            ..Principal::anonymous()
        };
        bed.gateway.answer(call_of(tool, principal))
    };
    let refused = async {
        let calls = || bed.gateway.parts.upstreams.calls();
        let hangs = || calls().iter().any(|call| call.name.as_deref() == Some("hang"));
        testkit::eventually(testkit::PATIENCE, hangs).await.unwrap();
        call("own__tell", "bob").await
    };
    let answer = tokio::select! {
        refused = refused => refused,
        answer = call("own__hang", "ann") => panic!("{answer:?}"),
    };
    let GatewayResponse::Error {
        object, not_begun, ..
    } = answer
    else {
        panic!("{answer:?}");
    };
    assert!(object.contains("\"T3017\""), "{object}");
    assert_eq!(not_begun, None, "no HTTP status at /mcp");
}
