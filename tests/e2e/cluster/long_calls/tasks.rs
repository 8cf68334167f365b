//! Long calls as tasks of both eras, and the limit of long calls for each person.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::wire::Session;
use troupe_tests::{Answer, ClusterOptions, eventually};

use super::caller::{Caller, assert_booked, assert_refused, held};
use super::{BOOK, Office};

const CALLS_MAX: usize = 3;

/// A client with tasks: of 2025-11-25 if it has a session.
struct Client {
    caller: Caller,
    session: Option<Session>,
}

impl Client {
    async fn new(caller: &Caller, is_legacy: bool) -> Self {
        let mut session = None;
        if is_legacy {
            session = Some(Session::open(&caller.apis[0], "/mcp").await.unwrap());
        }
        let caller = caller.with_tasks();
        Self { caller, session }
    }

    async fn ask(&self, node: usize, method: &str, params: Value) -> Value {
        let Some(session) = &self.session else {
            return self.caller.ask(node, method, params).await;
        };
        let message = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        Answer::of(session.post(&self.caller.apis[node], &message))
            .await
            .json()
    }

    /// Begins a task. Returns the parameters of requests about it.
    async fn begin(&self, node: usize, entry: &str) -> Value {
        self.begin_call(node, BOOK, held(entry)).await
    }

    async fn begin_call(&self, node: usize, tool: &str, arguments: Value) -> Value {
        let mut params = json!({ "name": tool, "arguments": arguments });
        let mut place = "/result/taskId";
        if self.session.is_some() {
            params["task"] = json!({});
            place = "/result/task/taskId";
        }
        let begun = self.ask(node, "tools/call", params).await;
        json!({ "taskId": begun.pointer(place).unwrap_or_else(|| panic!("no task: {begun}")) })
    }

    /// Waits until `tasks/get` has this status, and these words.
    async fn wait(&self, node: usize, task: &Value, status: &str, words: &str) -> Value {
        eventually(&format!("{task} {status} {words}"), SETTLED_WITHIN, async || {
            let seen = self.ask(node, "tasks/get", task.clone()).await;
            assert_eq!(seen["result"]["taskId"], task["taskId"], "{seen}");
            let is_wanted = seen["result"]["status"] == status && seen.to_string().contains(words);
            is_wanted.then(|| seen["result"].clone())
        })
        .await
    }
}

#[tokio::test]
async fn tasks_are_read_and_cancelled_at_any_node_and_are_limited() {
    let options = ClusterOptions::default().environment(
        "TROUPE_UPSTREAM_LONG_CALLS_PER_CALLER_MAX",
        &CALLS_MAX.to_string(),
    );
    let Some(office) = Office::start_with(options).await else {
        return;
    };
    let ada = office.person("ada").await;
    let ben = office.person("ben").await;
    for is_legacy in [false, true] {
        let owner = Client::new(&ada, is_legacy).await;
        let stranger = Client::new(&ben, is_legacy).await;
        let entry = format!("read-{is_legacy}");
        let task = owner.begin(office.entry, &entry).await;
        owner
            .wait(office.third, &task, "working", "half of the way")
            .await;
        for method in ["tasks/get", "tasks/cancel"] {
            let refused = stranger.ask(office.third, method, task.clone()).await;
            assert_eq!(refused["error"]["code"], -32602, "{method}: {refused}");
        }
        office.ledger.release(&entry);
        let mut ended = owner.wait(office.third, &task, "completed", "").await;
        if is_legacy {
            // Neither response has the result, so the call stays in the list of undelivered ones.
            let refused = owner.ask(office.third, "tasks/cancel", task.clone()).await;
            assert_eq!(refused["error"]["code"], -32602, "{refused}");
            let id = task["taskId"].as_str().unwrap();
            ada.wait_state(office.third, id, "succeeded").await;
            ended = owner.ask(office.third, "tasks/result", task).await;
        }
        assert_booked(&ended, &entry);
        assert_eq!(office.ledger.booked(&entry), 1);

        let entry = format!("cancelled-{is_legacy}");
        let task = owner.begin(office.entry, &entry).await;
        office.ledger.wait("booked", &entry, 1).await;
        let cancelled = owner.ask(office.third, "tasks/cancel", task.clone()).await;
        assert!(cancelled["result"].is_object(), "{cancelled}");
        office.ledger.wait("cancelled", &entry, 1).await;
        owner.wait(office.entry, &task, "cancelled", "").await;
        assert_eq!(office.only_record(&entry).await["outcome"], "cancelled");
    }
    each_person_has_a_limit(&office, &ben).await;
    a_notice_is_in_the_structured_result(&office, &ada).await;
}

/// The tool's output schema is closed.
async fn a_notice_is_in_the_structured_result(office: &Office, caller: &Caller) {
    let guard = ["guard", "set", "privacy", "--find", "email", "--action", "mask"];
    office.cluster.nodes[office.entry].cli(&guard).await.ok();
    for is_legacy in [false, true] {
        let client = Client::new(caller, is_legacy).await;
        let arguments = json!({ "entry": "ana@example.com", "ms": 1_000 });
        let task = client
            .begin_call(office.entry, "ledger__book_structured", arguments)
            .await;
        let mut ended = client.wait(office.third, &task, "completed", "").await;
        if is_legacy {
            ended = client.ask(office.third, "tasks/result", task).await;
        }
        let structured = &ended["result"]["structuredContent"];
        assert_eq!(structured["booked"], "[masked email]", "{ended}");
        let notice = structured["troupe/notice"].as_str().unwrap_or_default();
        assert!(notice.contains("changed the argument `entry`"), "{ended}");
    }
}

async fn each_person_has_a_limit(office: &Office, other: &Caller) {
    let eve = office.person("eve").await;
    let mut ids = Vec::new();
    for number in 0..CALLS_MAX {
        ids.push(
            eve.begin(number % 3, BOOK, &held(&format!("many-{number}")))
                .await,
        );
    }
    let one_more = held("one-more");
    assert_refused(
        &eve.call(office.runner, BOOK, &one_more).await,
        "upstream.long_calls_per_caller_max",
    );
    assert_eq!(office.ledger.booked("one-more"), 0);
    // The limit stops neither an equal call nor another person.
    assert_eq!(eve.begin(office.third, BOOK, &held("many-0")).await, ids[0]);
    other.begin(office.entry, BOOK, &held("other")).await;

    let node = &office.cluster.nodes[office.third];
    let listed = node.cli(&["call", "list", "--running"]).await.ok();
    assert!(ids.iter().all(|id| listed.contains(id)), "{listed}");
    node.cli(&["call", "cancel", &ids[0]]).await.ok();
    office.ledger.wait("cancelled", "many-0", 1).await;
    assert_eq!(eve.state(office.third, &ids[0]).await, "cancelled");
    eve.begin(office.third, BOOK, &one_more).await;
}
