//! `troupe up`: runs a node until it is stopped.

use std::os::unix::fs::MetadataExt;
use std::{
    fs,
    io::IsTerminal,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
    thread,
    time::Duration,
};

use clap::Args;
use secrecy::{ExposeSecret, SecretString};
use tokio::task::JoinSet;
use tracing::Subscriber;
use tracing_subscriber::{fmt, layer::SubscriberExt, util::SubscriberInitExt};
use troupe_client::Target;
use troupe_client::client::{NODE_FILE, NodeFile};
use troupe_client::error::CliError;
use troupe_cluster::identity::{ClusterIdentity, NodeRecord};
use troupe_config as config;
use troupe_config::{Config, Flags, LogConfig, LogFormat};
use troupe_edge::address::login_url;
use troupe_edge_api::ApiState;
use troupe_identity::access::FirstStart;
use troupe_machine::data_dir_default;
use troupe_protocol::{error::Code, observe::ExitReason};
use troupe_secrets::sensitive;
use troupe_telemetry::LogLayer;

use super::log_format::{EscapedFields, JsonLines};
use super::log_layer::RecentLines;
use super::{log_filter, members, recovery};
use crate::tree::{Node, REMOVED};
use crate::trial_build;

/// Time to stop the actors, after work was handed over and calls have finished. Service managers kill the process a little later
/// (`STOP_MARGIN_S` in `service`).
const STOP_ACTORS_TIMEOUT: Duration = Duration::from_secs(18);

#[derive(Debug, Default, Args)]
pub struct UpArgs {
    /// Address and port for the web UI, the API and MCP clients, such as 0.0.0.0:7500 [default: 127.0.0.1:7500, which
    /// only this machine can reach].
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = config::socket_address)]
    listen: Option<SocketAddr>,
    /// Settings file [default: ./cluster.toml, if present].
    #[arg(long, env = "TROUPE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Let programs on this machine use MCP (/mcp) and the server registry (/v0.1) without an API key. The programs get
    /// the role `user`. Not allowed if other machines can reach the address in --listen.
    #[arg(long)]
    open: bool,
    /// Try Troupe: start three temporary nodes with example servers and traffic, and open the console. The demo needs no
    /// network, and deletes its own data when it ends. Of your settings and data it uses only the local models and their mirror;
    /// models that you install in the demo are kept.
    #[arg(long)]
    demo: bool,
    /// Join string of an existing cluster, from `troupe node invite`; @FILE reads the string from a file. Needed only
    /// at the first start of the node [default: create a new cluster, unless cluster.toml sets cluster.discovery].
    #[arg(
        long,
        env = "TROUPE_JOIN",
        value_name = "STRING",
        hide_env_values = true,
        help_heading = "Cluster"
    )]
    join: Option<String>,
    /// Address and port that other nodes connect to, such as 192.0.2.7:7501 [default: 127.0.0.1:7501, which only nodes
    /// on this machine can reach].
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = config::socket_address, help_heading = "Cluster")]
    cluster_listen: Option<SocketAddr>,
    /// Name of the node [default: derived from the host name at the first start].
    #[arg(long, value_name = "NAME", help_heading = "Cluster")]
    name: Option<String>,
    /// Label of the node, such as gpu. A server can require a label. Repeat the option for several labels.
    #[arg(long = "label", value_name = "WORD", help_heading = "Cluster")]
    labels: Vec<String>,
    /// Zone of the node, such as eu-west-1a. Voters and copies of servers' files are spread over zones.
    #[arg(long, value_name = "NAME", help_heading = "Cluster")]
    zone: Option<String>,
    /// Log level: off, error, warn, info, debug or trace. To set another level for one module, append MODULE=LEVEL
    /// after a comma: info,troupe_connections::health=debug [default: info].
    #[arg(long, env = "TROUPE_LOG", value_name = "FILTER", help_heading = "Log")]
    log: Option<String>,
    /// Log format [default: human].
    #[arg(long, value_name = "FORMAT", help_heading = "Log")]
    log_format: Option<LogFormat>,
}

/// Without flags, a second and empty cluster would take the service's port. In its folder, root would leave files that it cannot read.
fn refuse_place_of_service(target: &Target, args: &UpArgs) -> Result<(), CliError> {
    let Some(service) = super::owner::service_meant(target, args.config.as_deref()) else {
        return Ok(());
    };
    let is_refused = match target.data {
        Some(_) => {
            rustix::process::geteuid().is_root()
                && std::fs::metadata(&service.data).is_ok_and(|folder| folder.uid() != 0)
        }
        None => args.listen.is_none() && !data_dir_default().is_ok_and(|own| is_member(&own)),
    };
    if !is_refused {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "this machine's node is the system service; {}. For a further node, choose its folder and port with --data DIR and --listen ADDRESS",
        troupe_client::client::start_advice(&service.data)
    )))
}

pub fn run(target: &Target, args: UpArgs) -> Result<ExitCode, CliError> {
    if args.demo {
        let own_node = Flags {
            config: args.config,
            data: target.data.clone(),
            ..Flags::default()
        };
        return super::in_runtime(super::demo::run(args.listen, &own_node));
    }
    refuse_place_of_service(target, &args)?;
    let flags = Flags {
        config: args.config,
        data: target.data.clone(),
        listen: args.listen,
        cluster_listen: args.cluster_listen,
        name: args.name,
        labels: args.labels,
        zone: args.zone,
        open: args.open,
        log: args.log,
        log_format: args.log_format,
    };
    let config = config::load(&flags, config::environment()).map_err(CliError::usage)?;
    let settings_file = config::settings_file(&flags).and_then(|file| std::path::absolute(file).ok());
    let join = args.join.map(join_string).transpose()?;
    let is_new = !is_member(&config.data_dir().map_err(CliError::usage)?);
    if is_new && join.as_ref().is_none_or(is_empty) {
        config.cluster.check_for_new_node().map_err(CliError::usage)?;
    }
    if is_new && join.as_ref().is_some_and(is_empty) {
        let variable_is_empty = std::env::var_os("TROUPE_JOIN").is_some_and(|join| join.is_empty());
        return Err(CliError::Usage(format!(
            "{} is empty; create a join string with `troupe node invite`",
            if variable_is_empty {
                "TROUPE_JOIN"
            } else {
                "--join"
            }
        )));
    }
    let join = join.filter(|join| !is_empty(join));
    let exports_logs = config.telemetry.resolve().map_err(CliError::usage)?.settings;
    let exports_logs = exports_logs.is_some_and(|settings| settings.logs.is_some());
    start_logging(&config.log, exports_logs);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| CliError::Failed(format!("cannot start threads: {error}")))?;
    let outcome = runtime.block_on(serve(config, join, settings_file));
    // Blocking work that hangs, for example on a failed disk, must not keep the process alive.
    runtime.shutdown_background();
    outcome
}

fn is_empty(join: &SecretString) -> bool {
    join.expose_secret().is_empty()
}

/// Whether the data folder belongs to a node of a cluster, which restarts without a join string. This includes damaged folders,
/// whose damage the start reports.
pub(super) fn is_member(data: &Path) -> bool {
    match NodeRecord::read(data) {
        Ok(Some(record)) => !matches!(ClusterIdentity::load(data, record.id), Ok(None)),
        Ok(None) => false,
        Err(_) => true,
    }
}

/// The join string, given directly or in the file that `@FILE` names.
fn join_string(given: String) -> Result<SecretString, CliError> {
    let Some(file) = given.strip_prefix('@') else {
        return Ok(SecretString::from(given.trim()));
    };
    let text = config::read_secret_file("--join", file).map_err(CliError::usage)?;
    Ok(SecretString::from(text.expose_secret().trim()))
}

fn start_logging(config: &LogConfig, exports_logs: bool) {
    let filter = log_filter::parse(config.filter.as_str());
    let lines = tracing_subscriber::registry().with(filter).with(RecentLines);
    match config.format {
        LogFormat::Human => {
            let colour = std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
            let layer = fmt::layer()
                .fmt_fields(EscapedFields)
                .with_writer(std::io::stderr)
                .with_ansi(colour);
            install_logger(lines.with(layer), exports_logs);
        }
        LogFormat::Json => {
            let layer = fmt::layer().json().with_writer(|| JsonLines(std::io::stderr()));
            install_logger(lines.with(layer), exports_logs);
        }
    }
}

/// The export layer exists only if something is exported, because every event passes each layer.
fn install_logger(logger: impl Subscriber + Send + Sync + 'static, exports_logs: bool) {
    let _ = if exports_logs {
        logger
            .with(LogLayer {
                without_secrets: sensitive::for_log,
            })
            .try_init()
    } else {
        logger.try_init()
    };
}

async fn serve(
    config: Config,
    join: Option<SecretString>,
    settings_file: Option<PathBuf>,
) -> Result<ExitCode, CliError> {
    // Signals are handled from the beginning: once the node responds, it can be stopped.
    let mut stop = std::pin::pin!(stop_signal());
    let mut node = tokio::select! {
        started = recovery::start(config, join) => started?,
        signal = &mut stop => return Err(CliError::Failed(format!(
            "{signal} stopped the node while it was starting"
        ))),
    };
    // Commands on this machine use plain HTTP, even if the port has a certificate for other names.
    let node_file = NodeFileGuard::write(&node, settings_file)?;
    greet(&node).await;
    let mut notes = JoinSet::new();
    if node.has_joined {
        notes.spawn(print_notes_on_join(node.state.clone()));
    }
    let removed = node.removed();
    let disk_is_back = recovery::disk_is_back(&node);
    tokio::select! {
        reason = node.ended() => {
            drop(node_file);
            Ok(gave_up(&reason))
        }
        () = removed => {
            tracing::error!("stopping: {REMOVED}");
            let _ = finish(node).await?;
            drop(node_file);
            Err(CliError::Failed(format!("{}: {REMOVED}", Code::JoinRefused)))
        }
        () = disk_is_back => {
            recovery::stop(node).await;
            drop(node_file);
            Err(recovery::restart())
        }
        signal = &mut stop => {
            tracing::info!(signal, "stopping: running requests finish first");
            let finished = finish(node).await;
            drop(node_file);
            finished
        }
    }
}

/// Prints the address of the node and, at the first start, how to sign in.
async fn greet(node: &Node) {
    let url = node.state.address.url();
    println!("troupe {} is up at {url}", env!("CARGO_PKG_VERSION"));
    if let Some(notice) = trial_build::NOTICE {
        println!("{notice}");
    }
    if node.state.address.public_url().is_some() {
        println!("listening on {}", node.state.config.edge.listen);
    }
    println!("data in {}", node.data.display());
    if node.has_joined {
        let members = node.state.cluster.membership().members.len();
        println!("joined a cluster of {members} nodes as {}", node.state.node_name);
    }
    let is_terminal = std::io::stdout().is_terminal();
    let link_command = link_command(&node.data, data_dir_default().ok().as_deref());
    match &node.first_start {
        Some(first) if is_terminal => {
            let code = node.state.access.mint_login_code(&first.principal()).await;
            let link = code.map(|code| login_url(&url, code.expose_secret()));
            let link = link.map_err(|error| error.to_string());
            println!("{}", describe_first_key(first, &link, &link_command));
        }
        // Other output may be stored, for example in the system journal, where other users could read the key.
        Some(first) => println!(
            "administrator key: in the file {} (the key itself is printed only to a terminal)\nto open the web UI: {link_command}",
            first.path.display()
        ),
        None => println!("to open the web UI: {link_command}"),
    }
}

/// Says what the operator can do next with the larger cluster.
async fn print_notes_on_join(state: ApiState) {
    for note in troupe_edge_api::status::notes_on_join(&state).await {
        println!("note: {}", note.text);
    }
}

/// The first administrator key and a login link, for a person at a terminal.
fn describe_first_key(first: &FirstStart, link: &Result<String, String>, link_command: &str) -> String {
    let key = format!(
        "\nadministrator key (shown only once): {}\ncommands on this machine read the key from {}",
        first.key.expose_secret(),
        first.path.display()
    );
    match link {
        Ok(url) => format!("{key}\nto open the web UI: {url}\nThe link works once, within 10 minutes.\n"),
        Err(error) => {
            format!("{key}\ncannot create a login link ({error}); to open the web UI: {link_command}\n")
        }
    }
}

/// The command that creates a login link for the node on this data folder.
fn link_command(data: &Path, default: Option<&Path>) -> String {
    let command = "troupe key login-link";
    match default {
        Some(default) if default == data => command.to_owned(),
        _ => format!("{command} --data {}", data.display()),
    }
}

/// A second signal ends an orderly shutdown immediately.
async fn finish(node: Node) -> Result<ExitCode, CliError> {
    let config = &node.state.config;
    let limit = config.cluster.drain_timeout_ms.millis()
        + config.node.shutdown_timeout_ms.millis()
        + STOP_ACTORS_TIMEOUT;
    // On a thread of its own, because all threads of the runtime may wait for the disk.
    let timer = thread::Builder::new().name("stop-timeout".to_owned());
    if let Err(error) = timer.spawn(move || end_process_after(limit)) {
        tracing::warn!(%error, "cannot start the timer of the shutdown: the shutdown has no time limit");
    }
    tokio::select! {
        reason = node.shutdown() => {
            tracing::info!(%reason, "stopped");
            Ok(ExitCode::SUCCESS)
        }
        signal = stop_signal() => Err(CliError::Failed(format!(
            "a second {signal} stopped the node immediately"
        ))),
    }
}

/// Ends the process if the shutdown hangs, for example on a failed disk. Acknowledged writes are on the disk already.
#[expect(clippy::disallowed_methods, reason = "on a thread of its own")]
fn end_process_after(limit: Duration) {
    thread::sleep(limit);
    eprintln!(
        "troupe: the node did not stop within {} s, so its process was ended. The disk may be slow or damaged",
        limit.as_secs()
    );
    crate::exit::end_process(ExitCode::FAILURE);
}

fn gave_up(reason: &ExitReason) -> ExitCode {
    eprintln!("troupe: the node has stopped ({reason}); see the log of the node");
    ExitCode::FAILURE
}

/// Resolves at the first stop signal after this call.
pub fn stop_signal() -> impl Future<Output = &'static str> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let listening = (signal(SignalKind::interrupt()), signal(SignalKind::terminate()));
        async move {
            let (Ok(mut interrupt), Ok(mut terminate)) = listening else {
                return std::future::pending().await;
            };
            tokio::select! {
                _ = interrupt.recv() => "SIGINT",
                _ = terminate.recv() => "SIGTERM",
            }
        }
    }
    #[cfg(not(unix))]
    async {
        let _ = tokio::signal::ctrl_c().await;
        "Ctrl-C"
    }
}

/// `node.json` in the data folder, which exists while the node runs.
struct NodeFileGuard {
    path: PathBuf,
    /// Stores the addresses of the other nodes, which stay when this node ends.
    _members: JoinSet<()>,
}

impl NodeFileGuard {
    fn write(node: &Node, settings_file: Option<PathBuf>) -> Result<Self, CliError> {
        let path = node.data.join(NODE_FILE);
        let membership = node.state.cluster.membership();
        let own = membership.members.get(&node.state.node_id);
        let for_nodes = own.map(|member| member.cluster_address.clone());
        let content = NodeFile {
            url: node.state.address.local_url(),
            pid: std::process::id(),
            settings_file,
            addresses: std::iter::once(node.state.config.edge.listen.to_string())
                .chain(for_nodes)
                .collect(),
        };
        let text = serde_json::to_string(&content).map_err(|error| CliError::Failed(error.to_string()))?;
        fs::write(&path, text)
            .map_err(|error| CliError::Failed(format!("cannot write {}: {error}", path.display())))?;
        let mut storing = JoinSet::new();
        storing.spawn(members::store(node.data.clone(), node.state.edge.clone()));
        Ok(Self {
            path,
            _members: storing,
        })
    }
}

impl Drop for NodeFileGuard {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::expect_used)]

    use super::*;

    #[test]
    fn an_empty_join_string_starts_no_separate_cluster() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        for join in ["", " \n"] {
            let target = Target {
                data: Some(folder.path().join("data")),
                node: None,
                key: None,
                json: false,
            };
            let args = UpArgs {
                join: Some(join.to_owned()),
                ..UpArgs::default()
            };
            let refused = run(&target, args);
            assert!(
                matches!(&refused, Err(CliError::Usage(what)) if what.starts_with("--join is empty")),
                "{refused:?}"
            );
        }
        assert!(!folder.path().join("data").exists());
    }

    #[test]
    fn the_command_for_a_login_link_names_a_data_folder_that_is_not_the_default() {
        let data = Path::new("/var/lib/troupe");
        let other = Path::new("/home/ada/troupe");
        assert_eq!(link_command(data, Some(data)), "troupe key login-link");
        assert_eq!(
            link_command(data, Some(other)),
            "troupe key login-link --data /var/lib/troupe"
        );
    }
}
