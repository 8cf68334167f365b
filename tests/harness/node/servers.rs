//! Registers servers at a node, waits for them and calls their tools.

use std::time::Duration;

use serde_json::{Value, json};

use super::Node;
use crate::wait::eventually;

/// Only ends a hang: a real server starts an interpreter and imports its packages.
const ONLINE_WITHIN: Duration = Duration::from_secs(120);

impl Node {
    /// Registers a server with a command, by the command line, and waits until it is online.
    pub async fn add_server(&self, name: &str, command: &[String]) {
        self.add_server_with(name, &[], command).await;
    }

    /// As [`Self::add_server`], with options such as `--env K=V` before the command.
    pub async fn add_server_with(&self, name: &str, options: &[&str], command: &[String]) {
        let mut arguments = vec!["server", "add", name];
        arguments.extend(options);
        arguments.push("--");
        arguments.extend(command.iter().map(String::as_str));
        self.cli(&arguments).await.ok();
        // In earlier releases, the command also succeeds if the server comes online later, and does not wait
        // for the index.
        self.wait_online(name).await;
        self.wait_tools(name).await;
    }

    /// Registers a server that already listens at a URL and checks it, so that every node finds its tools.
    pub async fn add_url_server(&self, name: &str, url: &str) {
        let server = json!({ "name": name, "url": url });
        self.api.post("/api/v1/servers", &server).await.ok();
        self.check_server(name).await;
    }

    /// Runs a health check, after which this node must find the server's tools.
    pub async fn check_server(&self, name: &str) {
        let path = format!("/api/v1/servers/{name}/probe");
        let report = self.api.post(&path, &json!({})).await.ok();
        assert!(report["tools_count"].is_number(), "the check failed: {report:#}");
        if self.options.models.is_some() {
            // While the node loads its models, the index can take longer than the check waits.
            self.wait_tools(name).await;
        } else {
            self.assert_has_tools(name).await;
        }
    }

    /// What a tool answers, called over the API.
    pub async fn call_tool(&self, server: &str, tool: &str, arguments: Value) -> Value {
        let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
        let answer = self
            .api
            .post(&path, &json!({ "arguments": arguments }))
            .await
            .ok();
        assert_ne!(answer["result"]["isError"], true, "{answer:#}");
        assert!(
            answer["correlation_id"].is_string() && answer["duration_ms"].is_number(),
            "{answer:#}"
        );
        answer["result"].clone()
    }

    /// Waits until the prober reports the server online; answers its detail.
    pub async fn wait_online(&self, name: &str) -> Value {
        self.wait_status(name, "online").await
    }

    /// Waits until the server has this status; answers its detail.
    pub async fn wait_status(&self, name: &str, status: &str) -> Value {
        eventually(&format!("server {name} {status}"), ONLINE_WITHIN, async || {
            // Another node may have registered the server a moment ago.
            let detail = self.api.try_get(&format!("/api/v1/servers/{name}")).await?;
            (detail["status"] == status).then_some(detail)
        })
        .await
    }

    /// Asserts that the index has tools of this server, as it must after a successful check at any node.
    pub async fn assert_has_tools(&self, server: &str) {
        let path = format!("/api/v1/tools?server={server}&limit=1");
        let listed = self.api.get(&path).await.ok();
        assert!(
            listed["total"].as_u64() > Some(0),
            "the index has no tools of {server}"
        );
    }

    /// Waits until the tools of a server are found, where no check guarantees that, as after a node's start.
    pub async fn wait_tools(&self, server: &str) {
        eventually(
            &format!("tools of {server} in the index"),
            ONLINE_WITHIN,
            async || {
                let path = format!("/api/v1/tools?server={server}&limit=1");
                let listed = self.api.try_get(&path).await?;
                (listed["total"].as_u64()? > 0).then_some(())
            },
        )
        .await;
    }

    /// Waits until the servers of an earlier format have today's defaults.
    pub async fn wait_migrated(&self) {
        eventually("the migration of all servers", ONLINE_WITHIN, async || {
            let steps = self.api.try_get("/api/v1/cluster/upgrade-steps").await?;
            (steps == json!([])).then_some(())
        })
        .await;
    }
}
