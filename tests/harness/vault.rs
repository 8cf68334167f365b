//! A real server of HashiCorp Vault. It keeps its secrets in memory, and has a certificate of an authority of its own.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use reqwest::{Client, Method};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::api::http_client;
use crate::node::free_address;
use crate::{eventually, parts};

pub(crate) const ROOT_TOKEN: &str = "root";
const STARTS_WITHIN: Duration = Duration::from_secs(60);
const ANSWERS_WITHIN: Duration = Duration::from_secs(60);

/// A running server; it is killed when dropped.
pub struct Vault {
    /// `https://127.0.0.1:PORT`.
    pub url: String,
    client: Client,
    certificates: TempDir,
    _process: Child,
}

impl Vault {
    /// Starts a server; nothing if tests without it are allowed.
    pub async fn start() -> Option<Self> {
        let address = free_address();
        let certificates = tempfile::tempdir().expect("a folder");
        let line = parts::vault(address, certificates.path())?;
        let process = Command::new(&line[0])
            .args(&line[1..])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("Vault starts");
        http_client(); // installs the TLS provider
        let client = Client::builder()
            .tls_danger_accept_invalid_certs(true)
            .no_proxy()
            .timeout(ANSWERS_WITHIN)
            .build()
            .expect("an HTTP client");
        let server = Self {
            url: format!("https://{address}"),
            client,
            certificates,
            _process: process,
        };
        let health = format!("{}/v1/sys/health", server.url);
        eventually("Vault answers", STARTS_WITHIN, async || {
            let answer = server.client.get(&health).send().await.ok()?;
            answer.status().is_success().then_some(())
        })
        .await;
        Some(server)
    }

    /// The certificate of the server's authority.
    pub fn ca_file(&self) -> PathBuf {
        self.certificates.path().join("vault-ca.pem")
    }

    /// Sends a request as an administrator of the server, and gives its answer.
    pub async fn send(&self, method: Method, path: &str, body: &Value) -> Value {
        let request = self.client.request(method, format!("{}/v1/{path}", self.url));
        let request = request.header("x-vault-token", ROOT_TOKEN).json(body);
        let answer = request.send().await.expect("Vault answers");
        let status = answer.status();
        let text = answer.text().await.expect("text");
        assert!(status.is_success(), "{path}: {status} {text}");
        serde_json::from_str(&text).unwrap_or_default()
    }

    /// Writes a secret of the KV engine.
    pub async fn put(&self, path: &str, fields: &Value) {
        let path = format!("secret/data/{path}");
        self.send(Method::POST, &path, &json!({ "data": fields })).await;
    }
}
