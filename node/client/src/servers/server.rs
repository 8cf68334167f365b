//! `troupe server …`; `deploy`, `import`, `log`, `login` and `set` have files of their own, and so have the options of `grpc`.
//!
//! `start` waits for a server that is starting, `process` has the options of the sandbox, `placement` those of nodes,
//! `move` and `revert-files`, and `words` prints servers.

mod answer_within;
mod deploy;
pub mod grpc;
pub(super) mod headings;
mod import;
pub(super) mod installed;
mod local_files;
pub(super) mod log;
pub(super) mod login;
mod memory;
mod openapi_document;
mod placement;
pub(super) mod process;
mod revert;
mod set;
pub(super) mod start;
mod words;

use std::{collections::BTreeMap, fmt::Write, io::Read, process::ExitCode, time::Duration};

use clap::{Args, Subcommand};
use http::Method;
use serde_json::{Value, json};
use troupe_protocol::{
    health::{HealthReport, HealthStatus, TestReport},
    server::{
        Accounts, ClearText, McpGeneration, NewServer, OpenApiSource, ServerDetail, Sharing, TransportKind,
    },
    text::decode_unicode,
    text::escaped,
};

use super::held_tools;
use crate::change::ChangeArgs;
use crate::client::Client;
use crate::duration::milliseconds;
use crate::error::CliError;
use crate::header_option::header_value;
use crate::output::{Output, counted, or_dash};
use crate::{Readers, unknown_names};
use start::{WaitArgs, describe_status, wait_for_start, wait_for_test};
use words::{describe_detail, describe_list};

/// Timeout for the start of a registered server: an installation and the start timeout.
const START_TIMEOUT: Duration = Duration::from_secs(660);
/// Timeout for the test of an unregistered server: the longest start timeout, and some time for the response.
const TEST_TIMEOUT: Duration = Duration::from_secs(3_660);

#[derive(Debug, Subcommand)]
pub enum ServerCommand {
    /// Add a server: an MCP server (command or URL), an OpenAPI document or a gRPC service.
    ///
    /// The command fails if the server does not start. The server stays, so that you can read its log and correct it. A
    /// server that needs a login is no failure.
    Add(AddArgs),
    /// Deploy a Python or Node.js project from a folder. It runs in the sandbox, on any node.
    ///
    /// The command sends the files that Git would track, except those that look like secrets. An administrator's first deploy
    /// creates the server, with --env and the permissions of its sandbox. A later version is tested before it takes calls; if it
    /// fails, the former one goes on serving.
    Deploy(deploy::DeployArgs),
    /// List servers.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Show details of a server.
    Show {
        /// Name of the server.
        name: String,
    },
    /// Test the connection to a registered server, or to a new server without adding it.
    ///
    /// For a registered server, only the name is needed. For a new server, use the options of `troupe server add`.
    Test(AddArgs),
    /// Change a server. Options that you leave out keep their values.
    ///
    /// The command fails if it stops a working server. After a new command or URL, the server then gets the former one back,
    /// with its variables or headers. Any other change stays.
    Set(Box<set::SetArgs>),
    /// Go back to the last command or URL with which a server worked, with its variables, headers and sandbox.
    ///
    /// The command shows what changes. A value that was deleted must be entered again: at a terminal, the command asks for it. After
    /// a change of a sandboxed package, or a deploy, the server also gets its former libraries, as with `troupe catalog upgrade
    /// --undo`. Its files stay.
    Revert(revert::RevertArgs),
    /// Rename a server.
    ///
    /// It keeps its secrets, personal accounts and files, and rules, limits and keys get the new name. Clients must use the new
    /// names of its tools. Running long calls are interrupted. Rename a server of a setup file in that file.
    Rename {
        /// Name of the server.
        name: String,
        /// New name of the server.
        new_name: String,
    },
    /// Restart a server, or reconnect to it. Running calls finish first.
    Restart {
        /// Name of the server.
        name: String,
    },
    /// Move a server with a command to another node, and keep it there while that node is up.
    ///
    /// Running calls finish first, and the private home folder of a sandboxed server moves with it. If the server does not
    /// start there, it goes back.
    Move(placement::MoveArgs),
    /// After a failover, go back to the last copy of a server's files that was made between calls.
    ///
    /// A copy of a private home folder that was made during a call can hold a half-written file. For seven days after a
    /// failover from such a copy, this command goes back to the last copy that was made between calls; `troupe server show`
    /// gives its time. The server then lacks all later changes. The replaced files are set aside, and an event says where.
    RevertFiles(placement::RevertFilesArgs),
    /// Print the log of a server: standard error, log messages and connection state.
    #[command(alias = "logs")]
    Log(log::LogArgs),
    /// Remove a server, and delete the secrets that were stored for it.
    Remove {
        /// Name of the server.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Enable a server, and wait until it is online. The command fails if the server does not start.
    Enable {
        /// Name of the server.
        name: String,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Disable a server. Its tools cannot be called until you enable the server again.
    Disable {
        /// Name of the server.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Log in to a server that uses OAuth. Troupe uses this account for all callers.
    ///
    /// To connect your personal account at a server, use `troupe account connect`.
    ///
    /// A client ID and its secret are sent only to the authorization server at which you logged in with them. For
    /// Microsoft Entra, --no-resource and --assume-pkce are automatic.
    Login(login::LoginArgs),
    /// Import servers from the configuration file of an MCP client, or from an MCP registry.
    ///
    /// A new server stays disabled if a value is missing or only an example, if its entry switches tools off, or if it
    /// comes from a registry's list. The command prints what to do. If the node is on this machine, relative paths
    /// refer to the file's project.
    ///
    /// Importing the same file again updates the servers whose entries have changed, matched by name. Your timeouts, labels
    /// and secrets stay. Variables and headers that you have added stay too, unless the entry names another program or
    /// host. An entry that would change any other server is rejected, unless --replace names it.
    ///
    /// The command fails if an entry is rejected, if an imported server does not start, or if the file has no server. The
    /// other entries are imported.
    Import(import::ImportArgs),
}

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Name of the server: lower-case letters, digits, `.`, `_`, `-`.
    name: String,
    /// URL of an MCP server, such as https://crm.example.com/mcp.
    #[arg(long, conflicts_with = "command")]
    url: Option<String>,
    /// HTTP header or gRPC metadata for requests to the server, such as X-Team=sales; can be repeated. Troupe stores
    /// the value encrypted. To insert a secret, write ${secret:NAME}; see `troupe secret`.
    ///
    /// ${caller:name} inserts the name of the user; `key:NAME` for a key without a user, `anonymous` without
    /// credentials, and `troupe:node` for Troupe's own requests. Characters other than ASCII letters, digits and -_.@:+
    /// are percent-encoded. ${caller:groups} inserts the user's groups in the same way, separated by commas.
    #[arg(long = "header", value_name = "NAME=VALUE", value_parser = header_value, conflicts_with = "command")]
    headers: Vec<(String, String)>,
    /// Environment variable for COMMAND, such as LOG_LEVEL=debug; can be repeated. Troupe stores the value encrypted.
    /// To insert a secret, write ${secret:NAME}; see `troupe secret`.
    ///
    /// Of the node's variables, a process inherits PATH, HOME, the locale, proxies and certificates; npx, uvx and
    /// docker also their own settings. Names such as …_TOKEN are never inherited. To pass another variable, list it in
    /// a source of secrets with `environment = true`, and refer to it as ${secret:SOURCE:NAME}.
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = key_value)]
    env: Vec<(String, String)>,
    /// Working directory of COMMAND [default: the current directory if COMMAND has a relative path, otherwise the
    /// node's].
    #[arg(long, value_name = "DIR")]
    cwd: Option<String>,
    /// Add the server without starting it or connecting to it. To start it later, use `troupe server enable`.
    #[arg(long)]
    disabled: bool,
    #[command(flatten)]
    share: crate::access::ShareArgs,
    #[command(flatten)]
    wait: WaitArgs,
    #[command(flatten)]
    process: process::ProcessArgs,
    /// Timeout of tool calls, such as 30s [default: 10m, unless upstream.call_timeout_ms in cluster.toml is changed].
    #[arg(long, visible_alias = "call-timeout", value_name = "DURATION", value_parser = milliseconds::<u64>, help_heading = headings::TIMEOUTS)]
    call_timeout_ms: Option<u64>,
    /// Timeout of calls to one tool, such as search=10m; can be repeated [default:
    /// --call-timeout-ms].
    #[arg(long = "tool-timeout-ms", visible_alias = "tool-timeout", value_name = "TOOL=DURATION", value_parser = tool_timeout, help_heading = headings::TIMEOUTS)]
    tool_timeouts_ms: Vec<(String, u32)>,
    #[command(flatten)]
    long_calls: answer_within::AnswerWithinArgs,
    /// Timeout for starting the server and installing its packages [default: upstream.start_timeout_ms
    /// in cluster.toml].
    #[arg(long, visible_alias = "start-timeout", value_name = "DURATION", value_parser = milliseconds::<u64>, help_heading = headings::TIMEOUTS)]
    start_timeout_ms: Option<u64>,
    /// Calls that share a connection to the server, or a process of COMMAND. shared: all calls; per_principal: calls by
    /// the same user or key; per_session: calls in the same window of `troupe connect` or the same MCP session [default:
    /// each person has their own process and files, unless COMMAND is stateless or names its data; each user and each window
    /// has a separate session at a URL that issues session IDs].
    ///
    /// With per_session, a client with neither a window nor a session shares its user's connection or process. Such
    /// clients are the chat, the REST API, and clients of MCP 2026-07-28 that connect by URL. Only its user
    /// can read the log of a separate connection, with `troupe account log`.
    #[arg(long, value_name = "MODE", value_parser = sharing, help_heading = headings::SHARING)]
    sharing: Option<Sharing>,
    /// Account for calls to the server. shared: one account for all callers; personal: each user connects an account
    /// with `troupe account connect` [default: personal if another option contains ${secret:mine/NAME}, otherwise
    /// shared].
    #[arg(long, value_name = "MODE", value_parser = accounts, help_heading = headings::SHARING)]
    accounts: Option<Accounts>,
    /// Audience of the access tokens that the server accepts, such as https://notes.example.com. Troupe exchanges the
    /// access token of each caller for a token with this audience (RFC 8693). To send the new token to the server, use
    /// ${secret:mine/token} in a --header [default: no exchange].
    ///
    /// The exchange needs oauth.client_id. Callers with a key, a browser session or a token of a further issuer connect
    /// their account as usual.
    #[arg(long, value_name = "AUDIENCE", help_heading = headings::SHARING)]
    token_audience: Option<String>,
    /// Start COMMAND once more for each set of client capabilities, such as forms and sampling. These processes share no
    /// state [default: all clients use the same process].
    #[arg(long, requires = "command", help_heading = headings::SHARING)]
    process_per_capabilities: bool,
    /// Run COMMAND as it is for each person who has their own process by --sharing or --accounts: without what its recipe changes
    /// for further people, and in the node's home folder unless it has a sandbox [default: each person has their own files].
    #[arg(long, requires = "command", help_heading = headings::SHARING)]
    as_is: bool,
    /// Generation of MCP in which the server is called, if it has both: auto, legacy (up to 2025-11-25) or modern (2026-07-28) [default: auto].
    ///
    /// With auto, a call runs in its client's generation if the server has a URL, --stateless or --sharing per_session. A shared
    /// process is legacy, so that it can ask all clients during a call. Choose modern for tools that return
    /// `input_required`, and for tasks of 2026-07-28.
    ///
    /// A question of a legacy process does not name its call, so it fails if several clients' calls keep running. A server that
    /// keeps state for each session keeps none for modern clients, and cannot ask them during a call; choose legacy for it.
    #[arg(long, value_name = "GENERATION", value_parser = generation, help_heading = headings::SHARING)]
    generation: Option<McpGeneration>,
    /// Maximum number of concurrent calls per connection [default: upstream.calls_in_flight_max in cluster.toml].
    #[arg(long, value_name = "N", help_heading = headings::SHARING)]
    calls_max: Option<u32>,
    /// File with certificates in PEM format to trust for this server: that of its authority, or its own.
    ///
    /// The file has at most 32 KiB. The server's own certificate is accepted under any host name. OAuth logins do not
    /// use the file; add the authority to the machine's store for them.
    #[arg(long, value_name = "FILE", conflicts_with = "command", help_heading = headings::URL)]
    ca_file: Option<String>,
    /// Name of an HTTP header of clients to pass on to the server, such as X-Tenant; can be repeated. Credentials are
    /// never passed on.
    ///
    /// Up to 16 headers are sent with calls, reads, prompts and requests about tasks, but not with handshakes, lists
    /// and health checks. A client cannot replace a --header. A passed header proves nothing, because the client chooses its
    /// value. A server can rely on the caller's name in a --header only if nothing but Troupe can reach it.
    #[arg(long = "pass-header", value_name = "NAME", conflicts_with = "command", help_heading = headings::URL)]
    pass_headers: Vec<String>,
    /// Connect to --url with server-sent events, the older HTTP transport of MCP [default: streamable HTTP, with
    /// server-sent events as a fallback].
    #[arg(long, requires = "url", help_heading = headings::URL)]
    sse: bool,
    /// File or URL of an OpenAPI document. Each operation in the document becomes a tool.
    #[arg(long, value_name = "FILE|URL", conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    openapi: Option<String>,
    /// Credential for the service that the OpenAPI document describes, such as api_key=abc123; can be repeated. SCHEME
    /// is the name of a security scheme in the document; VALUE is a key, a token or USER:PASSWORD. Troupe stores the
    /// value encrypted. To insert a secret, write ${secret:NAME}; see `troupe secret`.
    #[arg(long = "secret", value_name = "SCHEME=VALUE", value_parser = key_value, requires = "openapi", help_heading = headings::OPENAPI)]
    secrets: Vec<(String, String)>,
    /// Base URL of the service, such as https://api.example.com/v1 [default: the URL in the OpenAPI document].
    #[arg(long, value_name = "URL", requires = "openapi", help_heading = headings::OPENAPI)]
    base_url: Option<String>,
    /// Offer only the operations of the OpenAPI document with this tag, with this ID, or below this path, such as /users;
    /// can be repeated [default: all].
    #[arg(long, value_name = "TAG|ID|PATH", requires = "openapi", help_heading = headings::OPENAPI)]
    operations: Vec<String>,
    #[command(flatten)]
    grpc: grpc::GrpcArgs,
    #[command(flatten)]
    placement: placement::PlacementArgs,
    /// Display name of the server.
    #[arg(long, help_heading = headings::DESCRIPTION)]
    title: Option<String>,
    /// Description of the server.
    #[arg(long, value_name = "TEXT", help_heading = headings::DESCRIPTION)]
    description: Option<String>,
    /// Label to group servers, for example by team; can be repeated.
    #[arg(long = "label", value_name = "WORD", help_heading = headings::DESCRIPTION)]
    labels: Vec<String>,
    /// Command that starts an MCP server on the node's machine (stdio), with its arguments, such as uvx
    /// mcp-server-time.
    ///
    /// `mcpb URL` downloads and starts an MCP bundle; an absolute path works too. With --sha256=HASH after the URL, the
    /// bundle must have this hash. Each node downloads a URL once. The bundle's settings are variables: --env API_KEY=…
    /// sets `api_key`, and several values are a JSON list.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

#[derive(Debug, Args)]
pub struct ListArgs {
    /// List only servers with all of these words in name, title, description, labels or tool names. Put several words
    /// in quotes.
    search: Option<String>,
    /// List only servers with this status: online, failing, degraded, offline, testing or disabled.
    #[arg(long)]
    status: Option<String>,
    /// Sort by name, title, status, latency, uptime, last_active or updated. A leading - reverses the order, such as
    /// -latency [default: name; with SEARCH: best match].
    #[arg(long, allow_hyphen_values = true)]
    sort: Option<String>,
    /// Maximum number of servers.
    #[arg(long, default_value_t = 500)]
    limit: u32,
}

fn generation(text: &str) -> Result<McpGeneration, String> {
    text.parse()
        .map_err(|_| "expected auto, legacy or modern".to_owned())
}

fn sharing(text: &str) -> Result<Sharing, String> {
    text.parse()
        .map_err(|_| "expected shared, per_principal or per_session".to_owned())
}

fn accounts(text: &str) -> Result<Accounts, String> {
    text.parse().map_err(|_| "expected shared or personal".to_owned())
}

fn templates(pairs: Vec<(String, String)>) -> BTreeMap<String, ClearText> {
    pairs
        .into_iter()
        .map(|(key, value)| (key, value.into()))
        .collect()
}

pub(super) fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

fn tool_timeout(text: &str) -> Result<(String, u32), String> {
    let (tool, ms) = text.rsplit_once('=').unwrap_or_default();
    match milliseconds(ms) {
        Ok(ms) if !tool.is_empty() => Ok((tool.to_owned(), ms)),
        _ => Err("expected TOOL=DURATION, such as search=10m".to_owned()),
    }
}

pub async fn run(
    client: &Client,
    readers: &dyn Readers,
    command: ServerCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    match command {
        ServerCommand::Add(args) => add(client, readers, args, output).await,
        ServerCommand::Deploy(args) => deploy::run(client, args, output).await,
        ServerCommand::Test(args) => test(client, readers, args, output).await,
        ServerCommand::List(args) => list(client, args, output).await,
        ServerCommand::Show { name } => {
            output.show(client.get(&["servers", &name], &[]).await?, describe_detail)?;
            held_tools::note(client, Some(&name), output).await;
            Ok(ExitCode::SUCCESS)
        }
        ServerCommand::Set(args) => set::run(client, readers, *args, output).await,
        ServerCommand::Revert(args) => revert::run(client, args, output).await,
        ServerCommand::Rename { name, new_name } => {
            super::setup::rename_server(client, &name, &new_name, output).await
        }
        ServerCommand::Restart { name } => restart(client, &name, output).await,
        ServerCommand::Move(args) => placement::move_server(client, args, output).await,
        ServerCommand::RevertFiles(args) => placement::revert_files(client, args, output).await,
        ServerCommand::Log(args) => log::run(client, "servers", args, output).await,
        ServerCommand::Remove { name, change } => {
            let detail = client.get(&["servers", &name], &[]).await.ok();
            let detail: Option<ServerDetail> = detail.and_then(|detail| serde_json::from_value(detail).ok());
            let done = describe_removed(&name, detail.as_ref());
            client.remove(&["servers", &name], change, output, &done).await?;
            if !change.dry_run && detail.is_some_and(|detail| detail.operation.sandbox.is_some()) {
                output.note("its home folders stay for seven days in servers/ in the data folder");
            }
            Ok(ExitCode::SUCCESS)
        }
        ServerCommand::Enable { name, wait } => {
            let change = json!({ "enabled": true });
            let detail = client.patch(&["servers", &name], &change).await?;
            let ended = start::show_server(client, &name, "enabled", detail, wait, output).await;
            let detail = client.get(&["servers", &name], &[]).await.unwrap_or_default();
            if let Some(note) = installed::package_note(&detail) {
                output.note(&format!("{name}: {note}"));
            }
            ended
        }
        ServerCommand::Disable { name, change } => {
            let path = ["servers", name.as_str()];
            let patch = client.change(Method::PATCH, &path).previewed(change, output);
            if let Some(detail) = patch.send(&json!({ "enabled": false })).await? {
                output.show(detail, |_: Value| format!("disabled {name}"))?;
            }
            Ok(ExitCode::SUCCESS)
        }
        ServerCommand::Login(args) => login::run(client, args, output).await,
        ServerCommand::Import(args) => import::run(client, readers, &args, output).await,
    }
}

impl AddArgs {
    /// Whether the arguments name a command or an address.
    fn has_source(&self) -> bool {
        self.url.is_some() || self.openapi.is_some() || self.grpc.has_url() || !self.command.is_empty()
    }

    async fn into_server(
        mut self,
        client: &Client,
        readers: &dyn Readers,
        output: Output,
    ) -> Result<NewServer, CliError> {
        if !self.has_source() {
            return Err(CliError::Usage(format!(
                "server {name} needs a command or URL; add `-- COMMAND ARGS…`, --url URL, --openapi FILE or \
                 --grpc URL",
                name = self.name
            )));
        }
        let openapi = openapi_document::source(self.openapi.as_deref(), readers, output).await?;
        local_files::resolve(client, &mut self.command, &mut self.env, &mut self.cwd, output);
        let mut words = self.command.into_iter();
        let credentials = self.secrets.into_iter();
        let credentials = credentials.map(|(scheme, value)| (scheme, Some(value.into())));
        Ok(NewServer {
            name: Some(self.name),
            title: self.title,
            description: self.description,
            url: self.url,
            transport: self.sse.then_some(TransportKind::Sse),
            openapi: openapi.map(|source| OpenApiSource {
                base_url: self.base_url,
                operations: Some(self.operations).filter(|chosen| !chosen.is_empty()),
                security: credentials.collect(),
                ..source
            }),
            grpc: self.grpc.source(readers)?,
            headers: templates(self.headers),
            pass_headers: self.pass_headers,
            command: words.next(),
            args: words.collect(),
            cwd: self.cwd,
            env: templates(self.env),
            enabled: Some(!self.disabled),
            labels: self.labels,
            call_timeout_ms: self.call_timeout_ms,
            start_timeout_ms: self.start_timeout_ms,
            tool_timeouts_ms: self.tool_timeouts_ms.into_iter().collect(),
            answer_within_ms: self.long_calls.of_server_ms(),
            tool_answer_within_ms: self.long_calls.of_tools_ms(),
            calls_max: self.calls_max,
            sharing: self.sharing,
            process_per_capabilities: self.process_per_capabilities.then_some(true),
            as_is: self.as_is.then_some(true),
            generation: self.generation,
            ca_certificate: local_files::certificates(self.ca_file.as_deref())?,
            accounts: self.accounts,
            token_audience: self.token_audience,
            idle_stop_ms: self.process.idle_stop,
            sandbox: self.process.sandbox.change(client),
            stateless: self.placement.is_stateless(),
            only_caches: self.placement.only_caches,
            on: self.placement.on,
            replicas: self.placement.replicas,
            memory_bytes_max: self.placement.memory,
            ..NewServer::default()
        })
    }
}

async fn add(
    client: &Client,
    readers: &dyn Readers,
    args: AddArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let name = args.name.clone();
    let wait = args.wait;
    let share = args.share.check(client).await?;
    let server = args.into_server(client, readers, output).await?;
    let detail = client.post_with(&["servers"], &share.query(), &server).await?;
    let proposal = detail["proposed_permissions"].clone();
    let ended = start::show_server(client, &name, "registered", detail, wait, output).await;
    let tools = server.tool_timeouts_ms.keys();
    let tools = tools
        .chain(server.tool_answer_within_ms.keys())
        .cloned()
        .collect();
    unknown_names::warn_of_tools(client, &name, tools, output).await;
    let notes = |detail: &Value| installed::notes(&name, detail);
    note_consequences(client, std::slice::from_ref(&name), notes, output).await;
    installed::note_proposal(&name, &proposal, output);
    if matches!(ended, Ok(code) if code != ExitCode::SUCCESS) {
        output.note(&format!(
            "{name} stays registered; correct it with `troupe server set {name}`, or run `troupe server remove {name}`"
        ));
    }
    share.report(client, vec![name], output).await?;
    ended
}

/// Says what new servers can reach, and which node they cannot leave: each note once, with its servers.
pub(super) async fn note_consequences(
    client: &Client,
    names: &[String],
    notes_of: impl Fn(&Value) -> Vec<String>,
    output: Output,
) {
    // An import may have thousands of servers.
    const SERVERS_MAX: usize = 100;
    let mut servers_by_note: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for name in names.iter().take(SERVERS_MAX) {
        let detail = client.get(&["servers", name], &[]).await.unwrap_or_default();
        let mut notes = notes_of(&detail);
        notes.extend(placement::note(&detail));
        for note in notes {
            servers_by_note.entry(note).or_default().push(name);
        }
    }
    for (note, servers) in servers_by_note {
        output.note(&format!("{}: {note}", crate::access::listed(&servers)));
    }
    crate::tool_count::note_many_tools(client, output).await;
}

fn describe_probed(detail: &ServerDetail) -> String {
    let server = &detail.summary;
    let name = &server.name;
    let status = describe_status(&detail.health);
    match server.status {
        HealthStatus::Online | HealthStatus::Degraded => format!(
            "{name} is {status} ({}, {} ms)",
            describe_tools(server.tools_count),
            or_dash(server.latency_ms.map(f64::round))
        ),
        HealthStatus::Offline | HealthStatus::Testing => {
            format!("{name} is {status}\nfor details: troupe server log {name}")
        }
        HealthStatus::Disabled => format!("{name} is registered but disabled"),
    }
}

/// The data that was removed with a server.
fn describe_removed(name: &str, detail: Option<&ServerDetail>) -> String {
    let transport = detail.and_then(|detail| detail.operation.transport.as_ref());
    let secrets = transport.map(|transport| transport.secrets()).unwrap_or_default();
    let own = format!("server/{name}/");
    let secrets = secrets.iter().filter(|secret| secret.as_str().starts_with(&own));
    let endpoint = detail.and_then(|detail| detail.summary.endpoint.clone());
    let parts = match (endpoint, secrets.count() as u64) {
        (None, 0) => return format!("removed {name}"),
        (Some(endpoint), 0) => endpoint,
        (None, secrets) => counted(secrets, "encrypted value"),
        (Some(endpoint), secrets) => format!("{endpoint}, {}", counted(secrets, "encrypted value")),
    };
    format!("removed {name} ({})", escaped(&parts))
}

fn describe_tools(count: Option<u32>) -> String {
    count.map_or_else(
        || "tools unknown".to_owned(),
        |count| counted(count.into(), "tool"),
    )
}

fn status_name(status: HealthStatus) -> &'static str {
    status.into()
}

async fn test(
    client: &Client,
    readers: &dyn Readers,
    args: AddArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let name = args.name.clone();
    if !args.has_source() {
        return probe(client, &name, output).await;
    }
    let server = args.into_server(client, readers, output).await?;
    let testing = client.post_within(&["servers", "test"], &server, TEST_TIMEOUT);
    let report = wait_for_test(&name, testing, output).await?;
    let ok = report["ok"] == true;
    if let Ok(proposal) = serde_json::from_value(report["proposed_permissions"].clone()) {
        output.note(&format!(
            "to allow the paths and URLs that {name} is given, add {}",
            installed::as_options(&proposal)
        ));
    }
    output.show(report, |report: TestReport| describe_test(&name, &report))?;
    Ok(if ok { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Checks a registered server.
async fn probe(client: &Client, name: &str, output: Output) -> Result<ExitCode, CliError> {
    let report = wait_for_start(client, name, START_TIMEOUT, output).await?;
    show_report(name, report, output)
}

async fn restart(client: &Client, name: &str, output: Output) -> Result<ExitCode, CliError> {
    output.note(&format!("restarting {name} …"));
    let mut report = client.post(&["servers", name, "restart"], &json!({})).await?;
    if report["status"] == "testing" {
        report = wait_for_start(client, name, START_TIMEOUT, output).await?;
    }
    show_report(name, report, output)
}

/// Prints the result of a test; fails if the server did not respond.
fn show_report(name: &str, report: Value, output: Output) -> Result<ExitCode, CliError> {
    let ok = matches!(report["status"].as_str(), Some("online" | "degraded"));
    output.show(report, |report: HealthReport| {
        let status = describe_status(&report);
        match report.status {
            HealthStatus::Online | HealthStatus::Degraded => {
                format!(
                    "{name} is {status} ({} ms)",
                    or_dash(report.latency_ms.map(f64::round))
                )
            }
            HealthStatus::Testing => format!("{name} is {status}; for details: troupe server log {name}"),
            HealthStatus::Offline | HealthStatus::Disabled => format!("{name} is {status}"),
        }
    })?;
    Ok(if ok { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn describe_test(name: &str, report: &TestReport) -> String {
    if report.ok {
        return format!(
            "{name}: ok, {}, MCP version {}, {}, {} ms",
            or_dash(report.server_info.as_ref()),
            or_dash(report.protocol_version.as_ref()),
            describe_tools(report.tools_count),
            or_dash(report.latency_ms.map(f64::round))
        );
    }
    let mut text = format!(
        "the test of {name} failed: {}\n",
        report.error.as_deref().unwrap_or("no answer")
    );
    for line in &report.log_tail {
        let _ = writeln!(text, "  {line}");
    }
    text
}

async fn list(client: &Client, args: ListArgs, output: Output) -> Result<ExitCode, CliError> {
    let mut query = vec![("limit", args.limit.to_string())];
    query.extend(args.search.map(|search| ("search", search)));
    query.extend(args.sort.map(|sort| ("sort", sort)));
    match args.status {
        Some(status) if status == "failing" => query.push(("failing", "true".to_owned())),
        // A failing server passes its health checks, but is not listed as online.
        Some(status) => query.extend([("status", status), ("failing", "false".to_owned())]),
        None => {}
    }
    let page = client.get(&["servers"], &query).await?;
    output.show(page, describe_list)?;
    Ok(ExitCode::SUCCESS)
}

/// The text of a file, or of standard input (`-`).
pub(super) fn read_input(file: &std::path::Path) -> Result<String, CliError> {
    let failed = |reason: String| CliError::Failed(format!("cannot read {}: {reason}", file.display()));
    let mut bytes = Vec::new();
    let read = if file.as_os_str() == "-" {
        std::io::stdin().read_to_end(&mut bytes)
    } else {
        std::fs::File::open(file).and_then(|mut file| file.read_to_end(&mut bytes))
    };
    read.map_err(|error| failed(error.to_string()))?;
    decode_unicode(&bytes).map_err(|error| failed(error.to_string()))
}
