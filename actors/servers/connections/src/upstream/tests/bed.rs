//! The upstream module of a node without registry and vault, and test servers.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::broadcast;
use tokio_stream::wrappers::BroadcastStream;
use troupe_outbound::sources::{
    RegisteredServer, SecretChange, SecretFailure, SecretSource, ServerChange, ServerSource,
};
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;
use troupe_protocol::server::{Accounts, ServerName, Sharing, Transport};
use troupe_protocol::time::Timestamp;

use crate::upstream::*;
use troupe_cluster::ClusterHandle;
use troupe_cluster::testkit::alone;
use troupe_outbound::UpstreamError;
pub use troupe_runtime::testkit::soon;
use troupe_runtime::{ActorPath, Deadline, Root, System, SystemConfig, testkit};

/// Servers and secrets kept in memory.
pub struct Book {
    servers: Mutex<HashMap<ServerName, RegisteredServer>>,
    sharing: Mutex<HashMap<ServerName, Sharing>>,
    /// For all servers and tools.
    pub answer_within: Mutex<Option<Duration>>,
    changes: broadcast::Sender<ServerName>,
    logins: Mutex<HashMap<ServerName, SecretString>>,
    token: Mutex<String>,
    /// Values that people have entered for their accounts.
    account_values: Mutex<HashMap<SecretName, String>>,
    secret_changes: broadcast::Sender<SecretChange>,
}

impl ServerSource for Book {
    fn find(&self, name: &ServerName) -> Option<RegisteredServer> {
        self.servers.lock().get(name).cloned()
    }

    fn sharing(&self, name: &ServerName) -> Sharing {
        match self.accounts(name) {
            Accounts::Shared => self.sharing.lock().get(name).copied().unwrap_or_default(),
            Accounts::Personal => Sharing::PerPrincipal,
        }
    }

    fn accounts(&self, name: &ServerName) -> Accounts {
        let transport = self.find(name).and_then(|server| server.transport);
        if transport.is_some_and(|transport| !transport.account_values().is_empty()) {
            Accounts::Personal
        } else {
            Accounts::Shared
        }
    }

    fn answer_within(&self, _: &ServerName, _: &dyn Fn() -> Option<String>) -> Option<Duration> {
        *self.answer_within.lock()
    }

    fn changes(&self) -> BoxStream<'static, ServerChange> {
        let changes = BroadcastStream::new(self.changes.subscribe());
        changes
            .map(|change| change.map_or(ServerChange::Any, ServerChange::One))
            .boxed()
    }
}

impl SecretSource for Book {
    fn has_accounts_for(&self, _: &ServerName, _: &Transport) -> bool {
        true
    }

    fn resolve<'a>(
        &'a self,
        template: &'a SecretTemplate,
        _: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        let text = template.as_str().replace("${secret:token}", &self.token.lock());
        async move { Ok(SecretString::from(text)) }.boxed()
    }

    fn contains(&self, secret: &SecretName) -> bool {
        self.account_values.lock().contains_key(secret)
    }

    fn resolve_for_account<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        let mut text = template.as_str().to_owned();
        for (secret, value) in &*self.account_values.lock() {
            text = text.replace(&format!("${{secret:{secret}}}"), value);
        }
        if text.contains("${secret:mine/") {
            let code = Code::SecretNotFound;
            let reason = "a value is missing".into();
            return async move { Err(SecretFailure { code, reason }) }.boxed();
        }
        async move {
            let template = SecretTemplate::new(text).unwrap();
            self.resolve(&template, deadline).await
        }
        .boxed()
    }

    fn secret_changes(&self) -> BoxStream<'static, SecretChange> {
        let changes = BroadcastStream::new(self.secret_changes.subscribe());
        changes.map(|change| change.unwrap_or(SecretChange::Any)).boxed()
    }

    fn login<'a>(
        &'a self,
        server: &'a ServerName,
    ) -> BoxFuture<'a, Result<Option<SecretString>, SecretFailure>> {
        let login = self.logins.lock().get(server).cloned();
        async move { Ok(login) }.boxed()
    }

    fn store_login<'a>(
        &'a self,
        server: &'a ServerName,
        login: SecretString,
        in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        let mut logins = self.logins.lock();
        let kept = logins.get(server).map(|kept| kept.expose_secret().to_owned());
        if in_place_of.is_some_and(|expected| kept.as_deref() != Some(expected.expose_secret())) {
            let code = Code::WriteConflict;
            let reason = "another login is kept".into();
            return async move { Err(SecretFailure { code, reason }) }.boxed();
        }
        logins.insert(server.clone(), login);
        async move { Ok(()) }.boxed()
    }
}

/// Everything a test needs.
pub struct Bed {
    pub system: System,
    pub upstreams: UpstreamsHandle,
    pub book: Arc<Book>,
    pub folder: tempfile::TempDir,
    root: Mutex<Option<Root>>,
}

pub fn name(text: &str) -> ServerName {
    ServerName::new(text).unwrap()
}

pub fn raw(value: serde_json::Value) -> Option<Box<RawValue>> {
    Some(to_raw_value(&value).unwrap())
}

impl Bed {
    pub async fn new() -> Self {
        Self::with(UpstreamSettings {
            probe_timeout_ms: 10_000,
            stop_timeout_ms: 10_000,
            ..UpstreamSettings::default()
        })
        .await
    }

    /// On a node of a cluster.
    pub async fn within(cluster: ClusterHandle) -> Self {
        let settings = UpstreamSettings {
            probe_timeout_ms: 10_000,
            stop_timeout_ms: 10_000,
            ..UpstreamSettings::default()
        };
        Self::build(settings, cluster).await
    }

    pub async fn with(settings: UpstreamSettings) -> Self {
        Self::build(settings, alone()).await
    }

    async fn build(settings: UpstreamSettings, cluster: ClusterHandle) -> Self {
        let system = System::new(SystemConfig::default());
        let book = Arc::new(Book {
            servers: Mutex::default(),
            sharing: Mutex::default(),
            answer_within: Mutex::default(),
            changes: broadcast::Sender::new(64),
            logins: Mutex::default(),
            token: Mutex::new("s3cr3t-t0k3n".to_owned()),
            account_values: Mutex::default(),
            secret_changes: broadcast::Sender::new(64),
        });
        let servers = Arc::clone(&book) as Arc<dyn ServerSource>;
        let secrets = Arc::clone(&book) as Arc<dyn SecretSource>;
        let path = ActorPath::new("node/upstreams");
        let (upstreams, child) = UpstreamsHandle::build(&system, path, settings, servers, secrets, cluster);
        let root = testkit::start(&system, vec![child]).await.unwrap();
        Self {
            system,
            upstreams,
            book,
            folder: tempfile::tempdir().unwrap(),
            root: Mutex::new(Some(root)),
        }
    }

    /// Registers a server or changes its entry.
    pub fn register(&self, server: &str, transport: Transport) {
        self.book.servers.lock().insert(
            name(server),
            RegisteredServer {
                enabled: true,
                transport: Some(transport),
                calls_max: None,
                restarted_at: None,
            },
        );
        let _ = self.book.changes.send(name(server));
    }

    /// Sets which users share a connection to a server.
    pub fn share(&self, server: &str, sharing: Sharing) {
        self.book.sharing.lock().insert(name(server), sharing);
    }

    /// Replaces the secret `token`.
    pub fn set_token(&self, token: &str) {
        token.clone_into(&mut self.book.token.lock());
        let change = SecretChange::One(SecretName::new("token").unwrap());
        let _ = self.book.secret_changes.send(change);
    }

    /// Sets the value `token` of an account, or removes it.
    pub fn set_account_token(&self, account: &AccountKey, token: Option<&str>) {
        let secret = account.value("token").unwrap();
        match token {
            Some(token) => {
                let mut values = self.book.account_values.lock();
                values.insert(secret.clone(), token.to_owned());
            }
            None => drop(self.book.account_values.lock().remove(&secret)),
        }
        let _ = self.book.secret_changes.send(SecretChange::One(secret));
    }

    /// Requests a restart of a server.
    pub fn restart(&self, server: &str, at: Timestamp) {
        if let Some(entry) = self.book.servers.lock().get_mut(&name(server)) {
            entry.restarted_at = Some(at);
        }
        let _ = self.book.changes.send(name(server));
    }

    pub fn disable(&self, server: &str) {
        if let Some(entry) = self.book.servers.lock().get_mut(&name(server)) {
            entry.enabled = false;
        }
        let _ = self.book.changes.send(name(server));
    }

    /// Registers a shell script as a server; what it writes to `$LOG` can be read by [`Bed::log`].
    pub fn register_script(&self, server: &str, script: &str) {
        self.register(server, self.script(script));
    }

    pub fn script(&self, script: &str) -> Transport {
        self.script_with(script, "${secret:token}")
    }

    /// A shell script with this template in its variable `TOKEN`.
    pub fn script_with(&self, script: &str, token: &str) -> Transport {
        let log = self.folder.path().join("log").to_string_lossy().into_owned();
        let env = [("LOG", log.as_str()), ("TOKEN", token)];
        let env = env.map(|(name, value)| (name.to_owned(), value.parse::<SecretTemplate>().unwrap()));
        let command = "sh".to_owned();
        let args = vec!["-c".to_owned(), script.to_owned()];
        Transport::Stdio {
            command,
            args,
            cwd: None,
            env: BTreeMap::from(env),
        }
    }

    pub fn register_url(&self, server: &str, url: &str) {
        let token = (
            "authorization".to_owned(),
            "Bearer ${secret:token}".parse::<SecretTemplate>().unwrap(),
        );
        let headers = BTreeMap::from([token]);
        self.register(
            server,
            Transport::StreamableHttp {
                url: url.to_owned(),
                headers,
            },
        );
    }

    pub fn log_path(&self) -> PathBuf {
        self.folder.path().join("log")
    }

    /// The text that the script has written so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    /// Waits until the script has written this.
    pub async fn logged(&self, text: &str) {
        let seen = testkit::eventually(testkit::PATIENCE, || self.log().contains(text)).await;
        assert!(
            seen.is_ok(),
            "{text:?} was not written; the log is {:?}",
            self.log()
        );
    }

    pub async fn call(&self, server: &str, tool: &str) -> Result<RawReply, UpstreamError> {
        self.call_until(server, tool, soon()).await
    }

    pub async fn call_until(
        &self,
        server: &str,
        tool: &str,
        deadline: Deadline,
    ) -> Result<RawReply, UpstreamError> {
        let upstream = self.upstreams.get(&name(server), deadline).await?;
        let params = raw(serde_json::json!({ "name": tool, "arguments": {} }));
        upstream
            .request(method::TOOLS_CALL, params, CallOptions::own(deadline))
            .await
    }

    /// Ends all actors, as the end of a node does.
    pub async fn shutdown(&self) {
        let root = self.root.lock().take();
        if let Some(root) = root {
            root.shutdown().await;
        }
    }
}

/// The text of a result's first content, or of an error.
pub fn text(reply: &RawReply) -> String {
    let (RawReply::Result(raw) | RawReply::Error(raw)) = reply;
    let value: serde_json::Value = serde_json::from_str(raw.get()).unwrap();
    let text = value["content"][0]["text"]
        .as_str()
        .or_else(|| value["message"].as_str());
    text.unwrap_or_else(|| raw.get()).to_owned()
}

/// Runs a call in the background.
pub fn background(
    bed: &Arc<Bed>,
    server: &'static str,
    tool: &'static str,
) -> tokio::task::JoinHandle<Result<RawReply, UpstreamError>> {
    let bed = Arc::clone(bed);
    tokio::spawn(async move { bed.call(server, tool).await })
}

/// A server of the legacy era as a shell script. It requires only a POSIX shell.
pub const LEGACY: &str = r#"
say() { printf '%s\n' "$1"; }
result() { say "{\"jsonrpc\":\"2.0\",\"id\":$id,\"result\":$1}"; }
text() { result "{\"content\":[{\"type\":\"text\",\"text\":\"$1\"}]}"; }
echo "start $$" >> "$LOG"
echo "token is $TOKEN" >&2
while IFS= read -r line; do
  echo "$line" >> "$LOG"
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"server/discover"'*) say "{\"jsonrpc\":\"2.0\",\"id\":$id,\"error\":{\"code\":-32601,\"message\":\"Method not found\"}}" ;;
    *'"method":"initialize"'*) result '{"protocolVersion":"2025-06-18","capabilities":{"tools":{"listChanged":true}},"serverInfo":{"name":"shell","version":"1"}}' ;;
    *'"method":"notifications/'*) ;;
    *'"method":"tools/list"'*) result '{"tools":[{"name":"pid","inputSchema":{"type":"object"},"big":123456789012345678901234567890}]}' ;;
    *'"name":"pid"'*) text "$$" ;;
    *'"name":"home"'*) text "$HOME" ;;
    *'"name":"token"'*) text "$TOKEN" ;;
    *'"name":"wait"'*) while [ ! -e "$LOG.go" ]; do sleep 0.02; done; text "$TOKEN" ;;
    *'"name":"cargo"'*) text "${CARGO_MANIFEST_DIR:-none}" ;;
    *'"name":"hang"'*) ;;
    *'"name":"exit"'*) echo "giving up" >&2; exit 3 ;;
    *'"name":"child"'*) sleep 1000 & text "$!" ;;
    *'"name":"noise"'*) say "not json"; say ""; text quiet ;;
    *'"name":"ping"'*) say '{"jsonrpc":"2.0","id":"theirs","method":"ping"}'; text pinged ;;
    *'"name":"changed"'*) say '{"jsonrpc":"2.0","method":"notifications/tools/list_changed"}'; text told ;;
    *'"name":"progress"'*)
      say "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/progress\",\"params\":{\"progressToken\":$id,\"progress\":1,\"x\":1e400}}"
      text done ;;
    *'"method":"logging/setLevel"'*) result '{}' ;;
    *'"name":"log"'*)
      for level in debug info error; do
        say "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/message\",\"params\":{\"level\":\"$level\",\"data\":\"x\"}}"
      done
      text logged ;;
    *'"name":"echo"'*) result "$line" ;;
    *'"name":"deep"'*) open=$(printf '%0200d' 0 | tr 0 '['); close=$(printf '%0200d' 0 | tr 0 ']'); result "$open$close" ;;
    *'"name":"nan"'*) result '{"content":[],"structuredContent":{"x":NaN}}' ;;
    *'"name":"ask"'*) asked=$id; say '{"jsonrpc":"2.0","id":"question","method":"elicitation/create","params":{"message":"who?","n":1e400}}' ;;
    *'"id":"question"'*) id=$asked; result "{\"pid\":\"$$\",\"answer\":$line}" ;;
    *'"id":"theirs"'*) ;;
    *) say "{\"jsonrpc\":\"2.0\",\"id\":$id,\"error\":{\"code\":-32601,\"message\":\"Method not found\"}}" ;;
  esac
done
echo "end $$" >> "$LOG"
"#;

/// A server of the modern era as a shell script.
pub const MODERN: &str = r#"
say() { printf '%s\n' "$1"; }
result() { say "{\"jsonrpc\":\"2.0\",\"id\":$id,\"result\":$1}"; }
echo "start $$" >> "$LOG"
while IFS= read -r line; do
  echo "$line" >> "$LOG"
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"server/discover"'*) result '{"resultType":"complete","supportedVersions":["2026-07-28"],"capabilities":{"tools":{"listChanged":true}},"_meta":{"io.modelcontextprotocol/serverInfo":{"name":"modern-shell","version":"2"}}}' ;;
    *'"method":"subscriptions/listen"'*) say "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/subscriptions/acknowledged\",\"params\":{\"_meta\":{\"io.modelcontextprotocol/subscriptionId\":$id}}}" ;;
    *'"method":"tools/list"'*) result "{\"resultType\":\"complete\",\"ttlMs\":60000,\"cacheScope\":\"private\",\"tools\":[{\"name\":\"of_$$\",\"inputSchema\":{\"type\":\"object\"}}]}" ;;
    *'"name":"echo"'*) result "$line" ;;
    *'"name":"changed"'*) say '{"jsonrpc":"2.0","method":"notifications/tools/list_changed"}'; result '{"resultType":"complete","content":[]}' ;;
    *) say "{\"jsonrpc\":\"2.0\",\"id\":$id,\"error\":{\"code\":-32601,\"message\":\"Method not found\"}}" ;;
  esac
done
"#;
