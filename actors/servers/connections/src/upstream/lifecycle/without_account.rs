//! The lists of servers with personal accounts. A list that an account receives can describe the account, so only its
//! owner sees it.
//!
//! All other callers see the list of the shared connection, which has no account, or the login of an administrator. If
//! the server rejects that connection, a built-in server replaces it ([`AccountNeeded`]), whose only tool asks for an
//! account.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_outbound::{BuiltinError, BuiltinServer, http_client};
use troupe_protocol::access::{Principal, SecretName};
use troupe_protocol::mcp::{Descriptor, Era, ListKind, ToolDescriptor};
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};
use troupe_runtime::Deadline;
use url::Url;

use super::connect::ConnectFailure;
use crate::upstream::failure::TransportFailure;
use crate::upstream::pooled_server::{PooledServer, as_login};
use crate::upstream::transport::connection::{Connection, TransportLink};
use crate::upstream::transport::connection_context::ConnectionContext;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use troupe_outbound::sources::SecretChange;
use troupe_protocol::mcp::frame::Dialect;

/// The tool that stands for a server that lists its tools only to accounts. Like every call without an account, a call
/// returns the link to connect one.
pub const CONNECT_TOOL: &str = "connect_account";
/// Timeout for checking whether a server answers.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether an administrator may have logged in to a server that is also connected without a login.
pub(in crate::upstream) fn may_have_login(pooled_server: &PooledServer, change: &SecretChange) -> bool {
    let is_login =
        |secret: &SecretName| secret.as_str() == format!("server/{}/oauth/login", pooled_server.name);
    (pooled_server.is_without_account() || pooled_server.config.is_described())
        && matches!(change, SecretChange::One(secret) if is_login(secret))
}

/// Whether a connection may have failed because it has no account.
pub(in crate::upstream) fn may_lack_account(failure: &ConnectFailure, is_process: bool) -> bool {
    match failure {
        ConnectFailure::CommandNotFound { .. } => false,
        ConnectFailure::Other(
            TransportFailure::NeedsLogin
            | TransportFailure::NeedsScopes(_)
            | TransportFailure::Refused {
                status: 401 | 403, ..
            },
        ) => true,
        // Many servers exit without their token.
        ConnectFailure::Other(_) => is_process,
    }
}

/// The shared connection without the server.
pub(in crate::upstream) fn connect_without_account(
    pooled_server: &PooledServer,
    dependencies: &ConnectionDependencies,
) -> Connection {
    let name = &pooled_server.name;
    dependencies
        .log
        .note("the server requires an account; only callers with an account see its tools");
    let url = match &*pooled_server.config.transport.lock() {
        Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. } => Url::parse(url).ok(),
        Transport::OpenApi { base_url, .. } => Url::parse(base_url).ok(),
        // A gRPC service does not answer plain HTTP requests.
        Transport::Stdio { .. } | Transport::Grpc { .. } => None,
    };
    let info = info_of(name);
    let server = AccountNeeded {
        url,
        ca_certificate: dependencies.options.ca_certificate.clone(),
        tools: Arc::new(connect_tool(name).into_iter().collect()),
        info: Arc::new(info.clone()),
    };
    let connection_context = ConnectionContext::new(
        Arc::clone(&dependencies.calls),
        Arc::clone(&dependencies.log),
        Arc::clone(&dependencies.on_notice),
        dependencies.profile,
    );
    let link = TransportLink::Local(Arc::new(server));
    Connection::new(link, Dialect::MODERN, info, connection_context)
}

fn info_of(name: &ServerName) -> UpstreamInfo {
    UpstreamInfo {
        era: Era::Modern,
        protocol_version: Dialect::MODERN.version.as_str().to_owned(),
        server_info: ServerInfo {
            name: name.to_string(),
            ..ServerInfo::default()
        },
        capabilities: json!({ "tools": { "listChanged": true } }),
        instructions: None,
        process: Default::default(),
    }
}

fn connect_tool(server: &ServerName) -> Option<ToolDescriptor> {
    let tool = json!({
        "name": CONNECT_TOOL,
        "title": "Connect account",
        "description": format!(
            "Returns the link to connect your {server} account. The tools of {server} are listed once the account is connected."
        ),
        "inputSchema": { "type": "object", "properties": {} },
        "annotations": { "readOnlyHint": true },
    });
    Descriptor::read(ListKind::Tools, &to_raw_value(&tool).ok()?)
}

/// Replaces a server that requires an account.
struct AccountNeeded {
    /// The address of the server, if it uses HTTP.
    url: Option<Url>,
    ca_certificate: Option<String>,
    tools: Arc<Vec<ToolDescriptor>>,
    info: Arc<UpstreamInfo>,
}

impl BuiltinServer for AccountNeeded {
    fn info(&self) -> Arc<UpstreamInfo> {
        Arc::clone(&self.info)
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        Arc::clone(&self.tools)
    }

    fn call<'a>(
        &'a self,
        tool: &'a str,
        _arguments: Value,
        _principal: &'a Principal,
        _deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        // Calls use the connections of accounts.
        Box::pin(std::future::ready(Err(BuiltinError::ToolNotFound(
            tool.to_owned(),
        ))))
    }

    /// Any answer is sufficient: this connection has no account.
    fn reach(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let Some(url) = &self.url else { return Ok(()) };
            let request = http_client::for_server(url, self.ca_certificate.as_deref())?.get(url.clone());
            let answered = request.timeout(RESPONSE_TIMEOUT).send().await;
            answered.map(drop).map_err(|error| http_client::describe(&error))
        })
    }
}

/// The same for an attempt to connect.
pub(in crate::upstream) fn as_login_to_connect(
    pooled_server: &PooledServer,
    failure: ConnectFailure,
) -> ConnectFailure {
    match failure {
        ConnectFailure::Other(failure) => ConnectFailure::Other(as_login(pooled_server, failure)),
        failure @ ConnectFailure::CommandNotFound { .. } => failure,
    }
}
