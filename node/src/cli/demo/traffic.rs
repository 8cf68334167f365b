//! The traffic of the demo: example users call tools through all nodes, as clients behind a load balancer would.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    time::Duration,
};

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_protocol::error::Code;

use super::{
    examples::{Call, Examples},
    nodes::{NAMES, Nodes},
};

pub struct Traffic<'a> {
    examples: &'a Examples,
    /// For each caller, a client of each node.
    clients: BTreeMap<&'a str, Vec<Client>>,
}

/// Creates the callers with their keys, shares the servers with them, and adds the rule that requires approval.
pub async fn prepare<'a>(
    nodes: &Nodes<'_>,
    admin: &Client,
    examples: &'a Examples,
) -> Result<Traffic<'a>, CliError> {
    let mut clients = BTreeMap::new();
    let held = &examples.approval;
    for call in examples.traffic.iter().chain([held]) {
        let name = call.caller.as_str();
        if let Entry::Vacant(entry) = clients.entry(name) {
            admin
                .post(&["users"], &json!({ "name": name, "kind": "program" }))
                .await?;
            let key = json!({ "name": name, "role": "user", "user": name });
            let key = admin.post(&["keys"], &key).await?;
            let of_nodes = (0..NAMES.len()).map(|node| nodes.client(node, key["key"].as_str()));
            entry.insert(of_nodes.collect::<Result<Vec<_>, _>>()?);
        }
    }
    let servers: Vec<&str> = examples
        .servers
        .iter()
        .map(|server| server.name.as_str())
        .collect();
    let shared = json!({
        "effect": "allow",
        "callers": ["everyone"],
        "servers": servers,
        "note": "Example: every user may call these servers",
    });
    admin.post(&["access", "rules"], &shared).await?;
    let rule = json!({
        "effect": "ask",
        "callers": [format!("user:{}", held.caller)],
        "servers": [held.server],
        "tools": [held.tool],
        "note": "Example: a person approves this change",
    });
    admin.post(&["access", "rules"], &rule).await?;
    Ok(Traffic { examples, clients })
}

impl Traffic<'_> {
    /// Never ends. Failed calls are part of the demo; the console shows them.
    pub async fn run(&self) {
        let steady = self.examples.traffic.iter().map(|call| async move {
            loop {
                let _ = self.make(call).await;
            }
        });
        let until_decided = async {
            let rejected = Code::ApprovalRejected.to_string();
            loop {
                match self.make(&self.examples.approval).await {
                    Ok(_) => break,
                    Err(CliError::Problem(problem)) if problem.code == rejected => break,
                    Err(_) => {}
                }
            }
        };
        tokio::join!(join_all(steady), until_decided);
    }

    /// Makes a call after its pause, at a random node that responds.
    async fn make(&self, call: &Call) -> Result<Value, CliError> {
        let pause_ms = fastrand::u64(call.pause_ms / 2..=call.pause_ms * 3 / 2);
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        let path = ["servers", &call.server, "tools", &call.tool, "call"];
        let body = json!({ "arguments": self.examples.arguments(call) });
        let mut clients = Vec::from_iter(self.clients.get(call.caller.as_str()).into_iter().flatten());
        fastrand::shuffle(&mut clients);
        for client in clients {
            match client.post(&path, &body).await {
                Err(CliError::NoNode(_)) => {}
                outcome => return outcome,
            }
        }
        Err(CliError::NoNode("no node of the demo responds".to_owned()))
    }
}
