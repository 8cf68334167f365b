//! Every way in which a request for a server can end without its result: each is counted once, and raises a warning if it lasts.

mod cases;
mod causes;
mod codes;
mod verdicts;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::process::Command;
use troupe_protocol::call_fault::{Fault, UNKNOWN_CLIENT, fault};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;
use troupe_tests::issue_tracker::IssueTracker;
use troupe_tests::node::lasting_address;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Node, NodeOptions, eventually, wire};

use cases::{Case, Warns};

/// More than a warning needs.
const TIMES: u64 = 6;
/// The errors of one caller that accuse a tool.
const TOOL_ERRORS: u64 = 20;
const WITHIN: Duration = Duration::from_secs(60);

#[test]
fn every_error_code_has_a_case_or_a_reason() {
    let cases = cases::all();
    for entry in Code::TABLE {
        let is_provoked = cases.iter().any(|case| case.cause == Some(entry.code));
        let groups = codes::NO_ENDINGS.iter().chain(codes::NOT_PROVOKED);
        let reasons: Vec<_> = groups.filter(|(_, codes)| codes.contains(&entry.code)).collect();
        assert_eq!(
            reasons.len() + usize::from(is_provoked),
            1,
            "{:?} needs either a case in cases.rs or one reason in codes.rs",
            entry.code
        );
    }
    for case in cases.iter().filter(|case| case.cause.is_some()) {
        let expected = match case.warns {
            Warns::OfServer(_) | Warns::OfTool(_) => Some(Fault::Server),
            Warns::OfClient => Some(Fault::Caller),
            Warns::Never => None,
        };
        assert_eq!(
            fault(CallRecordOutcome::Refused, case.cause),
            expected,
            "{}",
            case.client
        );
    }
}

async fn with_new_key(node: &Node, name: &str) -> Api {
    if name == UNKNOWN_CLIENT {
        return node.api.with_key(Some("trp_unknown"));
    }
    let mut new = json!({ "name": name, "role": "user" });
    if name == "expired" {
        new["expires_at"] = "2020-01-01T00:00:00Z".into();
    }
    if name == "scim" {
        new["scope"] = json!({ "scim": true });
    }
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    if name == "revoked" {
        let path = format!("/api/v1/keys/{}", made["id"].as_str().expect("an ID"));
        node.api.delete(&path).await.ok();
    }
    node.api.with_key(made["key"].as_str())
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

async fn history(node: &Node, query: &str) -> Value {
    node.api.get(&format!("/api/v1/call-history?{query}")).await.ok()
}

/// The number of requests in a history whose error begins like this.
fn with_error(history: &Value, beginning: &str) -> u64 {
    let groups = items(&history["errors"]);
    let groups = groups.filter(|group| {
        group["name"]
            .as_str()
            .is_some_and(|name| name.starts_with(beginning))
    });
    groups.filter_map(|group| group["calls"].as_u64()).sum()
}

async fn wait_warning(node: &Node, code: &str, subject: &str, client: Option<&str>) {
    eventually(&format!("{code} of {subject} {client:?}"), WITHIN, async || {
        let overview = node.api.get("/api/v1/overview").await.ok();
        let is_wanted = |warning: &Value| {
            let names_client =
                client.is_none_or(|client| items(&warning["clients"]).any(|name| name == client));
            warning["code"] == code && warning["subject"] == subject && names_client
        };
        items(&overview["warnings"]).any(is_wanted).then_some(())
    })
    .await;
}

/// An offline server has one warning, which gives the reason why its calls fail.
async fn wait_failing(node: &Node, name: &str) {
    eventually(&format!("the warning of {name}"), WITHIN, async || {
        let overview = node.api.get("/api/v1/overview").await.ok();
        let server = items(&overview["servers"]).find(|server| server["name"] == name)?;
        let code = if server["status"] == "offline" {
            "servers_offline"
        } else {
            "calls_failing"
        };
        let has_warning =
            items(&overview["warnings"]).any(|warning| warning["code"] == code && warning["subject"] == name);
        (has_warning && server["is_failing"] == true).then_some(())
    })
    .await;
}

async fn provoke(node: &Node, api: &Api, case: &Case) {
    let code = case.cause.map(|code| code.to_string());
    let says = case.says.or(code.as_deref()).expect("a text or a code");
    let times = if case.cause.is_some() { TIMES } else { TOOL_ERRORS };
    let mut sent = 0_u64;
    let mut ended = 0;
    eventually(&format!("{says} for {}", case.client), WITHIN, async || {
        let answer = Answer::of((case.request)(api)).await;
        sent += 1;
        ended += u64::from(answer.text.contains(says));
        (ended == times).then_some(())
    })
    .await;
    // The message of the mock's tool is its argument, which is masked.
    let error = code.as_deref().unwrap_or("[argument]");
    eventually(
        &format!("{error} of {} in the history", case.client),
        WITHIN,
        async || {
            let history = history(node, &format!("client={}", case.client)).await;
            let is_whole = case.client == UNKNOWN_CLIENT || history["total"]["calls"] == sent;
            (with_error(&history, error) == times && is_whole).then_some(())
        },
    )
    .await;
    match case.warns {
        Warns::OfServer(server) => wait_failing(node, server).await,
        Warns::OfTool(server) => wait_warning(node, "calls_failing", server, None).await,
        Warns::OfClient => wait_warning(node, "callers_refused", error, Some(case.client)).await,
        Warns::Never => {}
    }
}

/// Acts as the approver. Never returns.
async fn reject_all(node: &Node) {
    eventually("the end of all cases", 4 * WITHIN, async || {
        let approvals = node.api.get("/api/v1/approvals").await.ok();
        for approval in items(&approvals["items"]).filter(|approval| approval["state"] == "pending") {
            let path = format!("/api/v1/approvals/{}", approval["id"].as_str().expect("an ID"));
            node.api.post(&path, &json!({ "approved": false })).await.ok();
        }
        None::<()>
    })
    .await;
}

/// Calls of a caller that disconnects while the server holds them.
async fn give_up(node: &Node, upstream: &HttpUpstream) {
    let before = upstream.traceparents().len();
    let calls = (0..TIMES).map(|_| cases::rest(&node.api, "slow", "wait", json!({ "held": true })).send());
    let wait = async {
        eventually("the calls at the server", WITHIN, async || {
            ((upstream.traceparents().len() - before) as u64 >= TIMES).then_some(())
        })
        .await;
        // Callers who give up sooner accuse no server.
        tokio::time::sleep(Duration::from_secs(3)).await;
    };
    tokio::select! {
        answers = join_all(calls) => panic!("{answers:?}"),
        () = wait => {}
    }
    eventually("the cancelled calls in the history", WITHIN, async || {
        (history(node, "server=slow&outcome=cancelled").await["total"]["calls"] == TIMES).then_some(())
    })
    .await;
    wait_warning(node, "calls_failing", "slow", None).await;
}

/// A node with the server `shop`, and the key `bot`.
async fn shop() -> (Node, HttpUpstream, Api) {
    let node = NodeOptions::default().start().await;
    let upstream = HttpUpstream::start().await;
    let server = json!({ "name": "shop", "url": upstream.url });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_online("shop").await;
    let bot = with_new_key(&node, "bot").await;
    (node, upstream, bot)
}

#[tokio::test]
async fn a_caller_who_does_not_wait_for_an_approval_is_counted() {
    let (node, _upstream, bot) = shop().await;
    let rule = json!({ "effect": "ask", "callers": ["key:bot"], "servers": ["shop"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    // The call writes this entry right before it waits.
    let asked = node.wait_audited("", "approval.ask");
    tokio::select! {
        answer = cases::rest(&bot, "shop", "echo", json!({})).send() => panic!("{answer:?}"),
        _ = asked => {}
    }
    eventually("the call in the history", WITHIN, async || {
        let history = history(&node, "client=bot").await;
        (with_error(&history, &Code::ApprovalNeeded.to_string()) == 1).then_some(())
    })
    .await;
}

#[tokio::test]
async fn served_requests_offset_failed_ones_but_hide_no_refused_calls() {
    let (node, _upstream, bot) = shop().await;
    let lost = with_new_key(&node, "lost").await;
    for _ in 0..TIMES {
        let malformed = bot.request(Method::POST, "/v1/chat/completions");
        Answer::of(malformed.header("content-type", "application/json").body("{")).await;
        bot.get("/v1/models").await.ok();
        wire::Session::open(&bot, "/mcp").await.expect("a session");
    }
    // Last, so that a verdict that names this client has seen all requests of the other.
    for _ in 0..TIMES {
        wire::Session::open(&lost, "/mcp").await.expect("a session");
        lost.get("/v1/models").await.ok();
        Answer::of(cases::rest(&lost, "nowhere", "echo", json!({}))).await;
    }
    wait_warning(&node, "callers_refused", "T2003", Some("lost")).await;
    let overview = node.api.get("/api/v1/overview").await.ok();
    let names_bot = |warning: &Value| items(&warning["clients"]).any(|name| name == "bot");
    assert!(!items(&overview["warnings"]).any(names_bot), "{overview:#}");
    assert_eq!(history(&node, "client=bot").await["total"]["calls"], TIMES);
}

#[tokio::test]
async fn every_ending_is_counted_once_and_raises_a_warning_if_it_lasts() {
    let options = NodeOptions::default()
        .environment("TROUPE_MCP_BODY_BYTES_MAX", &cases::BODY_BYTES_MAX.to_string())
        .environment("TROUPE_UPSTREAM_LONG_CALLS_PER_CALLER_MAX", "1");
    let node = options.start().await;
    let good = HttpUpstream::start().await;
    let bad = lasting_address();
    let _bad = Command::new(cases::MISBEHAVING)
        .arg(bad.port().to_string())
        .kill_on_drop(true)
        .spawn()
        .expect("a server");
    eventually("the server listens", WITHIN, async || {
        TcpStream::connect(bad).await.ok()
    })
    .await;
    let cases = cases::all();
    let mut apis = BTreeMap::new();
    for case in &cases {
        apis.insert(case.client, with_new_key(&node, case.client).await);
    }
    let locked = IssueTracker::start().await;
    cases::prepare(&node, &good.url, &format!("http://{bad}/mcp"), &locked.url).await;
    cases::begin_long_call(&apis["busy"]).await;

    give_up(&node, &good).await;
    tokio::select! {
        _ = join_all(cases.iter().map(|case| provoke(&node, &apis[case.client], case))) => {}
        () = reject_all(&node) => {}
    }

    let history = history(&node, "").await;
    let overview = node.api.get("/api/v1/overview").await.ok();
    for made_up in ["nowhere", "made_up"] {
        assert!(!history.to_string().contains(made_up), "{history:#}");
    }
    assert!(
        items(&overview["warnings"]).all(|warning| warning["subject"] != "shop"),
        "{overview:#}"
    );
    for case in cases.iter().filter(|case| matches!(case.warns, Warns::Never)) {
        let code = case.cause.expect("a code").to_string();
        assert!(
            items(&overview["warnings"]).all(|warning| warning["subject"] != code),
            "{overview:#}"
        );
    }
    let series = r#"troupe_requests_without_result_total{outcome="refused",cause="T4001",fault="caller"}"#;
    assert_eq!(
        node.metric(series).await,
        Some(with_error(&history, "T4001") as f64)
    );
    assert_records(&node).await;
}

/// Calls of known callers have records, whatever they name. Requests without a valid key have none.
async fn assert_records(node: &Node) {
    let page = node
        .api
        .get("/api/v1/call-records?outcome=refused&limit=500")
        .await
        .ok();
    let of = |client: &str| -> Vec<Value> {
        let records = items(&page["items"]).filter(|record| record["principal"] == client);
        records
            .map(|record| json!([record["server"], record["name"], record["code"]]))
            .collect()
    };
    for (client, expected) in [
        ("lost", ["nowhere", "echo", "T2003"]),
        ("lost-rest", ["nowhere", "echo", "T2003"]),
        ("lost-tool", ["nowhere", "echo", "T3010"]),
        ("lost-wrapped", ["nowhere", "echo", "T3010"]),
        ("too-late", ["off", "echo", "T2007"]),
        ("shut-out", ["shop", "echo", "T4012"]),
        ("unfixed", ["shop", "echo", "T1002"]),
    ] {
        assert_eq!(of(client), vec![json!(expected); TIMES as usize], "{client}");
    }
    for record in items(&page["items"]).filter(|record| record["principal"] == "shut-out") {
        assert_eq!(record["decided_by"]["kind"], "rule", "{record:#}");
    }
    for client in [UNKNOWN_CLIENT, "revoked", "expired"] {
        assert!(of(client).is_empty(), "{page:#}");
    }
}
