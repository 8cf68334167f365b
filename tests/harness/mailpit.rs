//! A real mail server, which a node calls through its OpenAPI document.

use std::process::Stdio;

use reqwest::Response;
use serde_json::Value;
use tokio::process::{Child, Command};

use crate::api::http_client;
use crate::cluster::SETTLED_WITHIN;
use crate::node::free_address;
use crate::{Node, eventually, parts};

/// A running server; it is killed when dropped.
pub struct Mailpit {
    api_url: String,
    _process: Child,
}

impl Mailpit {
    /// Starts a server, and registers it as `mail`; nothing if tests without it are allowed.
    pub async fn add_to(node: &Node) -> Option<Self> {
        let address = free_address().to_string();
        let process = Command::new(parts::mailpit()?)
            .args(["--listen", &address, "--smtp", &free_address().to_string()])
            .args(["--disable-version-check", "--smtp-disable-rdns", "--database"])
            .arg(node.scratch().join("mail.db"))
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("Mailpit starts");
        let api_url = format!("http://{address}/api/v1");
        let document_url = format!("{api_url}/swagger.json");
        eventually("Mailpit answers", SETTLED_WITHIN, async || {
            http_client().get(&document_url).send().await.ok()
        })
        .await;
        node.cli(&["server", "add", "mail", "--openapi", &document_url])
            .await
            .ok();
        Some(Self {
            api_url,
            _process: process,
        })
    }

    /// The attachment of the only message with this subject.
    pub async fn attachment(&self, subject: &str) -> Vec<u8> {
        let found = self.json(&format!("search?query=subject:{subject}")).await;
        assert_eq!(found["messages_count"], 1, "{found:#}");
        let id = found["messages"][0]["ID"].as_str().expect("an ID");
        let message = self.json(&format!("message/{id}")).await;
        let part = message["Attachments"][0]["PartID"]
            .as_str()
            .expect("an attachment");
        let response = self.get(&format!("message/{id}/part/{part}")).await;
        response.bytes().await.expect("the attachment").to_vec()
    }

    async fn json(&self, path: &str) -> Value {
        self.get(path).await.json().await.expect("JSON")
    }

    async fn get(&self, path: &str) -> Response {
        let response = http_client().get(format!("{}/{path}", self.api_url)).send().await;
        response
            .and_then(Response::error_for_status)
            .expect("Mailpit answers")
    }
}
