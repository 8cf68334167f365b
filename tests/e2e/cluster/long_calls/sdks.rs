//! The official SDKs give up after 2 s, and the tool takes 10 s.

use std::process::Stdio;

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::parts::{self, CommandLine};

use super::caller::{Caller, assert_booked, earlier_id, held, running_id, text};
use super::{BOOK, BOOK_PATIENTLY, Office};

const TOOL_MS: u32 = 10_000;

/// A client with a connection to each node; see `tests/clients/impatient.mjs`.
struct Sdk {
    name: String,
    person: Caller,
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Sdk {
    async fn start(office: &Office, name: String, line: CommandLine) -> Self {
        let person = office.person(&name).await;
        let mut process = Command::new(&line[0])
            .args(&line[1..])
            .arg(&person.key)
            .args(office.cluster.nodes.iter().map(|node| node.url("/mcp")))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let output = BufReader::new(process.stdout.take().unwrap()).lines();
        let mut sdk = Self {
            name,
            person,
            process,
            output,
        };
        assert_eq!(sdk.line().await, "ready");
        sdk
    }

    async fn line(&mut self) -> String {
        let line = tokio::time::timeout(SETTLED_WITHIN, self.output.next_line()).await;
        let line = line.ok().and_then(Result::unwrap);
        line.unwrap_or_else(|| panic!("{} has ended or is silent", self.name))
    }

    /// Makes these calls side by side, and returns their outcomes.
    async fn call(&mut self, calls: &[Value]) -> Vec<Value> {
        let line = format!("{}\n", json!(calls));
        let input = self.process.stdin.as_mut().unwrap();
        input.write_all(line.as_bytes()).await.unwrap();
        serde_json::from_str(&self.line().await).unwrap()
    }
}

/// Calls at three nodes while the tools run, and once more for the results.
async fn repeat_and_fetch(office: &Office, sdk: &mut Sdk) {
    let mut tools = vec![BOOK, "ledger__book_structured", BOOK];
    // After its timeout, the Python SDK 1.x sends no cancellation and keeps the connection open.
    if sdk.name != "python-1" {
        tools.push(BOOK_PATIENTLY);
    }
    let entries: Vec<String> = (0..tools.len()).map(|at| format!("{}-{at}", sdk.name)).collect();
    let calls_at = |node: usize| -> Vec<Value> {
        let calls = tools.iter().zip(&entries).map(|(tool, entry)| {
            // Held too, so that on a slow machine no result arrives just as the client gives up.
            let arguments = json!({ "entry": entry, "ms": TOOL_MS, "held": true });
            json!({ "node": node, "name": tool, "arguments": arguments })
        });
        calls.collect()
    };

    let mut ids: Vec<String> = Vec::new();
    for node in 0..3 {
        let outcomes = sdk.call(&calls_at(node)).await;
        let (early, late) = outcomes.split_at(3);
        let seen: Vec<String> = early.iter().map(running_id).collect();
        assert!(node == 0 || seen == ids, "{}: {ids:?}, then {seen:?}", sdk.name);
        assert!(
            late.iter().all(|outcome| outcome["timeout"] == true),
            "{}: {late:?}",
            sdk.name
        );
        for (outcome, id) in early.iter().zip(&seen) {
            let words = text(outcome);
            assert!(words.contains("read_result") && words.contains(id), "{outcome}");
        }
        ids = seen;
    }
    for entry in &entries {
        office.ledger.release(entry);
    }
    for entry in &entries {
        office.ledger.wait("ended", entry, 1).await;
    }
    for id in &ids {
        sdk.person.wait_state(office.third, id, "succeeded").await;
    }

    let mut calls = calls_at(office.entry);
    calls[2] = json!({ "node": office.third, "name": "read_result", "arguments": { "result": ids[2] } });
    let mut outcomes = sdk.call(&calls).await;
    // Each call is a change for those that were sent before it. Their repeats refer to the result.
    for outcome in &mut outcomes {
        if let Some(id) = earlier_id(outcome) {
            let read = json!({ "node": office.runner, "name": "read_result", "arguments": { "result": id } });
            *outcome = sdk.call(&[read]).await.remove(0);
        }
    }
    for (outcome, entry) in outcomes.iter().zip(&entries) {
        assert_booked(outcome, entry);
        assert_eq!(office.ledger.booked(entry), 1, "{entry}");
        assert_eq!(office.only_record(entry).await["outcome"], "answered", "{entry}");
    }
    assert_structured(&outcomes[1], &entries[1]);
}

/// The SDK has accepted the data with the notice, although the server's output schema is closed.
#[track_caller]
fn assert_structured(outcome: &Value, entry: &str) {
    let notice = outcome["result"]["content"][1]["text"].as_str().unwrap();
    assert!(notice.contains("began at"), "{outcome}");
    let expected = json!({ "troupe/notice": notice, "booked": entry });
    assert_eq!(outcome["result"]["structuredContent"], expected);
}

/// Without a later change, the repeat itself gets the result.
async fn repeat_one_call(office: &Office, sdk: &mut Sdk) {
    let entry = format!("{}-alone", sdk.name);
    let call_at =
        |node: usize| [json!({ "node": node, "name": "ledger__book_structured", "arguments": held(&entry) })];
    let id = running_id(&sdk.call(&call_at(office.entry)).await[0]);
    office.ledger.release(&entry);
    sdk.person.wait_state(office.third, &id, "succeeded").await;
    let outcome = sdk.call(&call_at(office.third)).await.remove(0);
    assert_booked(&outcome, &entry);
    assert_structured(&outcome, &entry);
    assert_eq!(office.ledger.booked(&entry), 1);
}

#[tokio::test]
async fn clients_that_give_up_and_repeat_get_the_result_of_one_call() {
    let mut lines = Vec::new();
    for mode in ["1", "legacy", "modern"] {
        let both = parts::impatient_typescript(mode).zip(parts::impatient_python(mode));
        let Some((typescript, python)) = both else { return };
        lines.push((format!("typescript-{mode}"), typescript));
        lines.push((format!("python-{mode}"), python));
    }
    let Some(office) = Office::start().await else {
        return;
    };
    // All are connected first: interpreters that start would delay the answers to the others.
    let starting = lines
        .into_iter()
        .map(|(name, line)| Sdk::start(&office, name, line));
    let mut sdks = join_all(starting).await;
    join_all(sdks.iter_mut().map(|sdk| repeat_and_fetch(&office, sdk))).await;
    join_all(sdks.iter_mut().map(|sdk| repeat_one_call(&office, sdk))).await;
    assert!(office.ledger.lines("cancelled").is_empty());
}
