//! Calls of tools with `--answer-within`, which outlive their caller and the node through which they came. The server's own
//! file says how often a call was made.
//!
//! # Layout
//! - here: three nodes with the server; [`caller`]: a client
//! - [`sdks`]: the official SDKs with a short timeout
//! - [`joining`]: which calls are one, and whose they are; [`tasks`]: long calls as tasks
//! - [`outdated`]: results that precede a change; [`questions`]: those that the server asks after the early answer
//! - [`kills`]: the loss of a node; [`approvals`]: calls that wait for approval; [`removals`]: of a user or a server
//! - [`stops`]: a node is drained and stopped, or a server is disabled; [`restores`]: a backup is restored
//! - [`renames`]: a server gets another name
//! - [`random_kills`]: hundreds of calls while nodes and clients are killed

mod approvals;
mod caller;
mod joining;
mod kills;
mod outdated;
mod questions;
mod random_kills;
mod removals;
mod renames;
mod restores;
mod sdks;
mod stops;
mod tasks;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::ledger::Ledger;
use troupe_tests::{Api, Cluster, ClusterOptions, eventually};

use caller::{Caller, OWN_CALLS};

/// Answered early after half a second.
const BOOK: &str = "ledger__book";
/// Has the option, but no test waits long enough for its early answer.
const BOOK_PATIENTLY: &str = "ledger__book_patiently";
/// The options of the server. `book_plainly` and `look_plainly` have none.
const ANSWER_WITHIN: [&str; 6] = [
    "--answer-within=look=500ms",
    "--answer-within=book=500ms",
    "--answer-within=book_structured=500ms",
    "--answer-within=book_with_receipt=500ms",
    "--answer-within=book_patiently=10m",
    "--answer-within=book_signed=10m",
];

/// Three nodes with the server `ledger`.
struct Office {
    cluster: Cluster,
    ledger: Ledger,
    /// The node with the server's process at the start.
    runner: usize,
    /// The other two nodes.
    entry: usize,
    third: usize,
}

impl Office {
    async fn start() -> Option<Self> {
        Self::start_with(ClusterOptions::default()).await
    }

    async fn start_with(options: ClusterOptions) -> Option<Self> {
        let ledger = Ledger::new()?;
        let options = options.environment("TROUPE_CALL_RECORDS_ARGUMENTS", "full");
        let cluster = options.start(3).await;
        let mut flags = vec!["--stateless"];
        flags.extend(ANSWER_WITHIN);
        cluster.nodes[0]
            .add_server_with("ledger", &flags, &ledger.command)
            .await;
        for node in &cluster.nodes {
            node.assert_has_tools("ledger").await;
        }
        let runner = cluster.node_of("ledger").await;
        Some(Self {
            cluster,
            ledger,
            runner,
            entry: (runner + 1) % 3,
            third: (runner + 2) % 3,
        })
    }

    /// The administrator's API at a node that runs.
    fn admin(&self) -> &Api {
        &self.cluster.nodes[self.cluster.any_live()].api
    }

    /// A new user, whose key all nodes know.
    async fn person(&self, name: &str) -> Caller {
        self.admin()
            .post("/api/v1/users", &json!({ "name": name }))
            .await
            .ok();
        let key = json!({ "name": format!("{name}'s laptop"), "role": "user", "user": name });
        let key = self.admin().post("/api/v1/keys", &key).await.ok();
        let caller = Caller::new(&self.cluster.apis(), key["key"].as_str().unwrap());
        for node in self.cluster.live() {
            caller.apis[node].get(OWN_CALLS).await.ok();
        }
        caller
    }

    /// All records of tool calls; `None` if a page fails.
    async fn records(&self) -> Option<Vec<Value>> {
        let first = "/api/v1/call-records?tool=book*&limit=500";
        let mut records = Vec::new();
        let mut path = first.to_owned();
        loop {
            let page = self.admin().try_get(&path).await?;
            records.extend(page["items"].as_array()?.iter().cloned());
            match page["next_cursor"].as_str() {
                Some(cursor) => path = format!("{first}&cursor={cursor}"),
                None => return Some(records),
            }
        }
    }

    /// Waits for a record of the call with this entry, and asserts that there is only one.
    async fn only_record(&self, entry: &str) -> Value {
        let mut records = eventually(&format!("a record of {entry}"), SETTLED_WITHIN, async || {
            let mut records = self.records().await?;
            records.retain(|record| record["arguments"]["entry"] == entry);
            (!records.is_empty()).then_some(records)
        })
        .await;
        assert_eq!(records.len(), 1, "{records:#?}");
        records.remove(0)
    }

    async fn restart(&mut self, node: usize) {
        self.cluster.nodes[node].start_again().await;
        self.cluster.wait_stable().await;
    }
}
