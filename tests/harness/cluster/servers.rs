//! Where the servers of a cluster are placed, and what the cluster says about them.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::Path;

use futures::FutureExt;
use reqwest::Method;
use serde_json::{Value, json};

use super::{Cluster, ClusterOptions, SETTLED_WITHIN};
use crate::api::Api;
use crate::wait::eventually;
use crate::wire;

/// Calls a tool over the API, once, and returns its text.
///
/// # Errors
/// When the node gives no result. A result that is the tool's own error panics.
pub async fn try_call(api: &Api, server: &str, tool: &str, arguments: &Value) -> Result<String, String> {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let request = api
        .request(Method::POST, &path)
        .json(&json!({ "arguments": arguments }));
    let answer = request.send().await;
    let answer = answer.map_err(|error| format!("no answer: {error:?}"))?;
    let status = answer.status();
    let text = answer.text().await;
    let text = text.map_err(|error| format!("half an answer: {error:?}"))?;
    if !status.is_success() {
        return Err(format!("{status}: {text}"));
    }
    let answer: Value = serde_json::from_str(&text).map_err(|error| format!("{error} in {text}"))?;
    assert_ne!(answer["result"]["isError"], true, "{tool} of {server}: {text}");
    Ok(wire::text(&answer["result"]))
}

/// The first result of a tool that only reads. Calls may fail while a server is away; what it then answers has to be right.
pub async fn first_answer(api: &Api, server: &str, tool: &str, arguments: &Value) -> String {
    let mut last_error = String::new();
    eventually(&format!("an answer of {server}"), SETTLED_WITHIN, async || {
        let answer = try_call(api, server, tool, arguments).await;
        if let Err(error) = &answer
            && *error != last_error
        {
            eprintln!("{tool} of {server}: {error}");
            last_error.clone_from(error);
        }
        answer.ok()
    })
    .await
}

/// A new folder for the `HOME` of a node.
fn new_home(homes: &Path, node: usize) -> String {
    let home = homes.join(Cluster::name(node));
    std::fs::create_dir_all(&home).expect("a home folder");
    home.display().to_string()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

impl ClusterOptions {
    /// As [`Self::start`], with a separate `HOME` for each node, below this folder.
    pub async fn start_with_homes(self, nodes: usize, homes: &Path) -> Cluster {
        let mut cluster = self.environment("HOME", &new_home(homes, 0)).start(1).await;
        for _ in 1..nodes {
            cluster.join_with_home(homes).await;
        }
        cluster.wait_stable().await;
        cluster
    }
}

impl Cluster {
    /// As [`Self::join`], with a new `HOME` below this folder.
    pub async fn join_with_home(&mut self, homes: &Path) -> usize {
        let home = new_home(homes, self.nodes.len());
        self.join_with(|options| options.environment("HOME", &home)).await
    }

    /// Waits until the live nodes are up, and so many of them vote as should.
    pub async fn wait_stable(&self) {
        self.wait_settled().await;
        self.wait_voters(self.live().len()).await;
    }

    /// The placement of a server, once all live nodes agree on its nodes, no move is under way, and it is as wanted.
    pub async fn wait_placement(
        &self,
        server: &str,
        what: &str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Value {
        let path = format!("/api/v1/servers/{server}");
        eventually(&format!("{server} {what}"), SETTLED_WITHIN, async || {
            let mut seen: Vec<Value> = Vec::new();
            for node in self.live() {
                let detail = self.nodes[node].api.try_get(&path).await?;
                seen.push(detail["placement"].clone());
            }
            let placement = seen.pop()?;
            let is_agreed = seen.iter().all(|other| other["nodes"] == placement["nodes"]);
            let rests = placement.is_object() && placement["moving_to"].is_null();
            (is_agreed && rests && is_wanted(&placement)).then_some(placement)
        })
        .await
    }

    /// Waits until a server is placed on this node alone.
    pub async fn wait_placed_on(&self, server: &str, node: usize) -> Value {
        let name = Self::name(node);
        let is_there = |placement: &Value| placement["nodes"] == json!([name]);
        self.wait_placement(server, &format!("on {name}"), is_there).await
    }

    /// The node on which a server with one process is placed.
    pub async fn node_of(&self, server: &str) -> usize {
        let placement = self.wait_placement(server, "placed", |_| true).await;
        let node = (0..self.nodes.len()).find(|node| placement["nodes"] == json!([Self::name(*node)]));
        node.unwrap_or_else(|| panic!("{server} is not on one node: {placement}"))
    }

    /// The ID of the latest event. Later events have greater ones.
    pub async fn latest_event(&self) -> String {
        let api = &self.nodes[self.any_live()].api;
        let page = api.get("/api/v1/events?limit=1").await.ok();
        page["items"][0]["id"].as_str().unwrap_or_default().to_owned()
    }

    /// Waits for an event about a server that follows the event `after`, and contains these words.
    pub async fn wait_server_event(&self, server: &str, after: &str, words: &str) -> Value {
        let path = format!("/api/v1/events?kind=server&subject={server}");
        let what = format!("an event of {server} with {words:?}");
        eventually(&what, SETTLED_WITHIN, async || {
            let page = self.nodes[self.any_live()].api.try_get(&path).await?;
            let found = items(&page["items"]).iter().find(|event| {
                let has_words = event["text"].as_str().is_some_and(|text| text.contains(words));
                has_words && event["id"].as_str().is_some_and(|id| id > after)
            });
            found.cloned()
        })
        .await
    }

    /// Waits until `troupe status` at this node has a warning with this code about a server. Returns its text.
    pub async fn wait_warning(&self, node: usize, code: &str, server: &str) -> String {
        eventually(&format!("the warning {code}"), SETTLED_WITHIN, async || {
            let status = self.nodes[node].cli(&["status", "--json"]).await.json();
            let all = [items(&status["warnings"]), items(&status["cluster_warnings"])].concat();
            let found = all
                .iter()
                .find(|warning| warning["code"] == code && warning.to_string().contains(server))?;
            found["text"].as_str().map(str::to_owned)
        })
        .await
    }

    /// Runs the steps of a test. If they panic, the placements and the events are printed.
    pub async fn explained(&mut self, steps: impl AsyncFnOnce(&mut Cluster)) {
        let outcome = AssertUnwindSafe(steps(&mut *self)).catch_unwind().await;
        if let Err(panic) = outcome {
            self.print_servers().await;
            resume_unwind(panic);
        }
    }

    /// Prints the placements and the latest events, as the first live node has them.
    pub async fn print_servers(&self) {
        let Some(&node) = self.live().first() else {
            return;
        };
        let api = &self.nodes[node].api;
        eprintln!("--- placements at node-{node} ---");
        let overview = api.try_get("/api/v1/overview").await.unwrap_or_default();
        for server in items(&overview["servers"]) {
            let name = server["name"].as_str().unwrap_or_default();
            let detail = api.try_get(&format!("/api/v1/servers/{name}")).await;
            let detail = detail.unwrap_or_default();
            let status = &detail["status"];
            let error = &detail["last_error"];
            eprintln!("{name}: {status}, last error {error}, {}", detail["placement"]);
        }
        eprintln!("--- events ---");
        let page = api.try_get("/api/v1/events?limit=100").await.unwrap_or_default();
        for event in items(&page["items"]).iter().rev() {
            eprintln!("{} {} {}", event["at"], event["severity"], event["text"]);
        }
    }
}
