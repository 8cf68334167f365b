//! `troupe doctor`: checks this machine, and the node that runs on it if there is one.

mod models;
mod sandbox;
mod secret_sources;
mod upgrade;
mod warnings;

use std::{
    fs, io,
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::{Command, ExitCode, Stdio},
    time::{Duration, Instant},
};

use clap::Args;
use serde::{Deserialize, Serialize};
use serde_json::json;
use troupe_client::Target;
use troupe_client::client::{self, ADMIN_KEY_FILE, Client, NODE_FILE, NodeFile};
use troupe_client::error::CliError;
use troupe_client::output::{Output, Table, counted};
use troupe_config as config;
use troupe_config::{CLUSTER_LISTEN_DEFAULT, Config, Flags};
use troupe_edge::certificates::CertificateFiles;
use troupe_machine::SystemService;
use troupe_outbound::programs::install_hint;
use troupe_runtime::clock;
use troupe_store::{Store, StoreError};

use super::{model, owner};

/// Commands that registered servers often start with.
const TOOLS: [(&str, &str); 4] = [
    ("npx", "servers from npm"),
    ("uvx", "servers from PyPI"),
    ("docker", "servers in containers"),
    ("git", "the git server"),
];
/// The check of the embedding model. Scripts know this name, which does not say what the model is for.
const MODEL_FILES: &str = "model files";
/// Maximum number of damaged records that are listed.
const DAMAGED_SHOWN_MAX: usize = 20;
const TOOL_TIMEOUT: Duration = Duration::from_secs(10);
/// An earlier time proves a wrong clock: 2026-01-01T00:00:00Z.
const CLOCK_UNIX_MS_MIN: i64 = 1_767_225_600_000;

#[derive(Debug, Args)]
pub struct DoctorArgs {
    /// Settings file [default: ./cluster.toml, if present].
    #[arg(long, env = "TROUPE_CONFIG", value_name = "FILE")]
    config: Option<std::path::PathBuf>,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum CheckVerdict {
    Ok,
    Warning,
    Error,
}

#[derive(Debug, Serialize, Deserialize)]
struct Check {
    check: String,
    verdict: CheckVerdict,
    detail: String,
    /// Whether something optional is absent. The verdict is then `ok`, because scripts know only three verdicts.
    #[serde(default)]
    is_note: bool,
    /// The commands that download a missing model.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    fetch_commands: Vec<String>,
}

impl Check {
    fn new(check: &str, verdict: CheckVerdict, detail: impl Into<String>) -> Self {
        Self {
            check: check.to_owned(),
            verdict,
            detail: detail.into(),
            is_note: false,
            fetch_commands: Vec::new(),
        }
    }

    fn with_fetch_commands(self, fetch_commands: Vec<String>) -> Self {
        Self {
            fetch_commands,
            ..self
        }
    }

    fn note(check: &str, detail: impl Into<String>) -> Self {
        Self {
            is_note: true,
            ..Self::new(check, CheckVerdict::Ok, detail)
        }
    }
}

pub async fn run(target: &Target, args: DoctorArgs, output: Output) -> Result<ExitCode, CliError> {
    let (target, config) = owner::enter(target, args.config)?;
    let checks = examine(&target, DoctorArgs { config }).await;
    let healthy = checks.iter().all(|check| check.verdict != CheckVerdict::Error);
    output.show(
        json!({ "healthy": healthy, "checks": checks }),
        |answer: serde_json::Value| {
            let checks: Vec<Check> = serde_json::from_value(answer["checks"].clone()).unwrap_or_default();
            describe(&checks)
        },
    )?;
    Ok(if healthy {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn describe(checks: &[Check]) -> String {
    let mut table = Table::new(&["check", "verdict", "detail"]);
    for check in checks {
        let verdict = match check.verdict {
            CheckVerdict::Ok if check.is_note => "note",
            CheckVerdict::Ok => "ok",
            CheckVerdict::Warning => "warning",
            CheckVerdict::Error => "ERROR",
        };
        let mut detail = for_people(check);
        if check.check == MODEL_FILES {
            detail += " (this model finds tools by meaning)";
        }
        table.whole_row([check.check.clone(), verdict.to_owned(), detail]);
    }
    table.to_string()
}

/// The full detail of a missing model has several lines. People need only the last command, which installs the model.
fn for_people(check: &Check) -> String {
    match check.fetch_commands.last() {
        Some(command) => format!("not installed; `{command}` installs it"),
        None => check.detail.clone(),
    }
}

async fn examine(target: &Target, args: DoctorArgs) -> Vec<Check> {
    let mut flags = Flags {
        config: args.config,
        data: target.data.clone(),
        ..Flags::default()
    };
    let settings = |flags: &Flags| config::load(flags, config::environment());
    let mut loaded = settings(&flags);
    let node = running_node(target, loaded.as_ref().ok());
    if let Some((folder, node)) = &node {
        // The settings of the node, whichever folder the command runs in.
        flags.data = Some(folder.clone());
        flags.config = flags.config.or_else(|| node.settings_file.clone());
        loaded = settings(&flags);
    }
    let mut config = match loaded {
        Ok(config) => config,
        Err(error) => return vec![Check::new("settings", CheckVerdict::Error, error.to_string())],
    };
    let (check, answers) = node_check(target, node.as_ref()).await;
    let running = answers.then(|| target_of(target, node.as_ref()));
    if let Some(on_this_machine) = running.as_ref().filter(|running| running.node.is_none())
        && let Ok(shelf) = model::ask_node(on_this_machine).await
    {
        // The node may have TROUPE_MODELS although this command has not.
        config.router.model_dir = shelf.folder;
    }
    let file = config::settings_file(&flags).map_or_else(
        || "no file; defaults apply unless a flag or variable of the node overrides them".to_owned(),
        |file| format!("{}: valid", file.display()),
    );
    let mut checks = vec![check, Check::new("settings", CheckVerdict::Ok, file)];
    match config.data_dir() {
        Ok(folder) => {
            checks.push(data_folder(&folder));
            checks.extend(records(&folder));
            checks.push(admin_key(&folder));
            if !super::up::is_member(&folder)
                && let Err(error) = config.cluster.check_for_new_node()
            {
                checks.push(Check::new("discovery", CheckVerdict::Error, error.to_string()));
            }
            checks.extend(models::check(running.as_ref(), &config, &folder).await);
        }
        Err(error) => checks.push(Check::new("data folder", CheckVerdict::Error, error.to_string())),
    }
    let for_nodes = config.cluster.listen.chosen().unwrap_or(CLUSTER_LISTEN_DEFAULT);
    let ports = [
        ("port", config.edge.listen, "--listen or edge.listen"),
        ("port for nodes", for_nodes, "--cluster-listen or cluster.listen"),
    ];
    let answering = if answers { node.as_ref() } else { None };
    let mut used = answering.into_iter().flat_map(|(_, node)| &node.addresses);
    checks.extend(ports.map(|(name, listen, flag)| match used.next() {
        Some(address) => Check::new(name, CheckVerdict::Ok, format!("{address}: the running node")),
        None => port(name, listen, flag, answers),
    }));
    checks.extend(certificate(&config));
    checks.extend(secret_sources::check(running.as_ref(), &config).await);
    checks.extend(warnings::check(running.as_ref()).await);
    checks.extend(sandbox::check(running.as_ref(), &config).await);
    checks.push(open_files());
    checks.extend(TOOLS.iter().map(|(tool, purpose)| command(tool, purpose)));
    checks.push(clock());
    checks.extend(upgrade::check(running.as_ref()).await);
    checks
}

/// The node that runs on the data folder of the flags, of the settings, or of the system service.
fn running_node(target: &Target, config: Option<&Config>) -> Option<(PathBuf, NodeFile)> {
    let of_settings = config.and_then(|config| config.data_dir().ok());
    let folders = [of_settings, client::data_folder(target).ok()];
    folders.into_iter().flatten().find_map(|folder| {
        let node = client::node_of(&folder).ok()?;
        Some((std::path::absolute(&folder).unwrap_or(folder), node))
    })
}

/// A client for the node on this data folder.
fn target_of(target: &Target, node: Option<&(PathBuf, NodeFile)>) -> Target {
    let folder = node.map(|(folder, _)| folder.clone());
    Target {
        data: folder.or_else(|| target.data.clone()),
        ..target.clone()
    }
}

/// Whether the node responds.
async fn node_check(target: &Target, node: Option<&(PathBuf, NodeFile)>) -> (Check, bool) {
    let name = "node";
    let target = target_of(target, node);
    if node.is_none() && target.node.is_none() {
        let check = match target
            .data
            .filter(|folder| SystemService::with_data(folder).is_some())
        {
            Some(_) => stopped_service(),
            None => Check::new(name, CheckVerdict::Ok, "not running"),
        };
        return (check, false);
    }
    let client = match Client::find(&target) {
        Ok(client) => client,
        Err(error) => return (Check::new(name, CheckVerdict::Error, error.to_string()), false),
    };
    match client.get(&["me"], &[]).await {
        Ok(me) => {
            let version = me["version"].as_str().unwrap_or("unknown").to_owned();
            (
                Check::new(
                    name,
                    CheckVerdict::Ok,
                    format!("{}: running, version {version}", client.base()),
                ),
                true,
            )
        }
        Err(CliError::NoNode(reason)) => (Check::new(name, CheckVerdict::Warning, reason), false),
        // The node rejects the key, but it runs.
        Err(error) => (Check::new(name, CheckVerdict::Warning, error.to_string()), true),
    }
}

/// A service that an operator has stopped is `inactive`; one that has failed is `failed`, or `activating` while it tries again.
fn stopped_service() -> Check {
    let asked = Command::new("systemctl").args(["is-active", "troupe"]).output();
    let state = asked.map(|asked| String::from_utf8_lossy(&asked.stdout).trim().to_owned());
    let (verdict, detail) = match state.as_deref() {
        Ok("failed" | "activating") => (
            CheckVerdict::Error,
            "the system service does not start. See `sudo journalctl -u troupe`, mend the cause, and run `sudo systemctl restart troupe`",
        ),
        Ok("active") => (
            CheckVerdict::Warning,
            "the system service is starting, or its folder is not readable without sudo",
        ),
        Ok("inactive") => (
            CheckVerdict::Warning,
            "the system service is stopped; start it with `sudo systemctl start troupe`",
        ),
        // Without D-Bus, systemd answers only root.
        _ => (
            CheckVerdict::Warning,
            "the system service does not respond; see `sudo systemctl status troupe`",
        ),
    };
    Check::new("node", verdict, detail)
}

/// Whether the configured TLS certificate can be used.
fn certificate(config: &Config) -> Option<Check> {
    let store = match CertificateFiles::new(&config.edge.tls)?.load() {
        Ok(store) => store,
        Err(error) => return Some(Check::new("certificate", CheckVerdict::Error, error.to_string())),
    };
    if let Some(warning) = store.warnings(clock::precise()).pop() {
        return Some(Check::new("certificate", CheckVerdict::Warning, warning.text));
    }
    let status = store.status();
    let expires_at = status.expires_at.map(|time| time.to_string()).unwrap_or_default();
    let detail = format!("{}: valid until {expires_at}", status.names.join(", "));
    Some(Check::new("certificate", CheckVerdict::Ok, detail))
}

fn data_folder(folder: &Path) -> Check {
    let name = "data folder";
    // A folder that may not be reached is not missing.
    if folder.try_exists().is_ok_and(|exists| !exists) {
        return Check::new(
            name,
            CheckVerdict::Ok,
            format!("{}: will be created at the first start", folder.display()),
        );
    }
    let probe = folder.join(".doctor");
    let written = fs::write(&probe, b"ok").and_then(|()| fs::remove_file(&probe));
    match written {
        Ok(()) => {
            let running = if folder.join(NODE_FILE).exists() {
                "; in use by a running node"
            } else {
                ""
            };
            Check::new(
                name,
                CheckVerdict::Ok,
                format!("{}: writable{running}", folder.display()),
            )
        }
        Err(error) => Check::new(
            name,
            CheckVerdict::Error,
            format!("cannot write to {}: {error}", folder.display()),
        ),
    }
}

/// Whether the stored records are intact. For a running node, use `troupe status`.
fn records(folder: &Path) -> Option<Check> {
    if !folder.join("store.json").exists() {
        return None;
    }
    let checked = Store::open(folder).and_then(|store| store.verify());
    let (verdict, detail) = match checked {
        Ok(report) if report.damaged == 0 => {
            (CheckVerdict::Ok, format!("{} records are intact", report.records))
        }
        Ok(report) => {
            let named = report.problems.iter().take(DAMAGED_SHOWN_MAX);
            let named: Vec<String> = named
                .map(|problem| format!("{:?} of tree `{}`", problem.key, problem.tree))
                .collect();
            let detail = format!(
                "{}: {}. Start the node, and run `troupe record list`",
                counted(report.damaged, "damaged record"),
                named.join(", ")
            );
            (CheckVerdict::Error, detail)
        }
        Err(StoreError::InUse { .. }) => (
            CheckVerdict::Ok,
            "in use by a running node; `troupe status` names unreadable records".to_owned(),
        ),
        Err(error) => (CheckVerdict::Error, error.to_string()),
    };
    Some(Check::new("records", verdict, detail))
}

fn admin_key(folder: &Path) -> Check {
    let name = "administrator key";
    let path = folder.join(ADMIN_KEY_FILE);
    let metadata = match fs::metadata(&path) {
        Ok(metadata) => metadata,
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            let detail = format!("cannot read {}: {error}", path.display());
            return Check::new(name, CheckVerdict::Error, detail);
        }
        Err(_) => return Check::new(name, CheckVerdict::Ok, "will be created at the first start"),
    };
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        let mode = metadata.permissions().mode() & 0o777;
        if mode & 0o077 != 0 {
            let detail = format!("other users can read {0}; run chmod 600 {0}", path.display());
            return Check::new(name, CheckVerdict::Error, detail);
        }
    }
    let _ = metadata;
    Check::new(
        name,
        CheckVerdict::Ok,
        format!("{}: readable by its owner only", path.display()),
    )
}

fn port(name: &str, listen: SocketAddr, flag: &str, running: bool) -> Check {
    match TcpListener::bind(listen) {
        Ok(_) => Check::new(name, CheckVerdict::Ok, format!("{listen}: free")),
        Err(_) if running => Check::new(
            name,
            CheckVerdict::Ok,
            format!("{listen}: in use by a running node"),
        ),
        // The service may use ports below 1024, although its account may not.
        Err(error)
            if error.kind() == io::ErrorKind::PermissionDenied && SystemService::installed().is_some() =>
        {
            Check::note(
                name,
                format!("{listen}: only the system service may use this port"),
            )
        }
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => Check::new(
            name,
            CheckVerdict::Warning,
            format!(
                "this machine does not have the address of {listen} now. Bring it up, or choose another with {flag}"
            ),
        ),
        Err(error) => Check::new(
            name,
            CheckVerdict::Warning,
            format!("cannot listen on {listen}: {error}. Choose another address with {flag}"),
        ),
    }
}

fn open_files() -> Check {
    const OPEN_FILES_WANTED: u64 = 16_384;
    #[cfg(unix)]
    {
        let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).maximum;
        match limit {
            Some(limit) if limit < OPEN_FILES_WANTED => Check::new(
                "open files",
                CheckVerdict::Warning,
                format!(
                    "the limit of {limit} open files allows fewer connections than edge.connections_max; \
                     raise the limit (ulimit -Hn)"
                ),
            ),
            limit => {
                let limit = limit.map_or_else(|| "unlimited".to_owned(), |limit| limit.to_string());
                Check::new("open files", CheckVerdict::Ok, limit)
            }
        }
    }
    #[cfg(not(unix))]
    Check::new(
        "open files",
        CheckVerdict::Ok,
        format!("no limit known on this system; Troupe needs {OPEN_FILES_WANTED}"),
    )
}

/// Runs `tool --version` with a timeout, because a broken installation may hang.
fn command(tool: &str, purpose: &str) -> Check {
    let hint = install_hint(tool).map_or_else(String::new, |hint| format!("; {hint}"));
    let started = Command::new(tool)
        .arg("--version")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    let Ok(mut child) = started else {
        return Check::note(tool, format!("not on PATH; needed only for {purpose}{hint}"));
    };
    let deadline = Instant::now() + TOOL_TIMEOUT;
    loop {
        match child.try_wait() {
            Ok(Some(status)) if status.success() => {
                let said = child
                    .stdout
                    .take()
                    .and_then(|out| std::io::read_to_string(out).ok())
                    .unwrap_or_default();
                return Check::new(tool, CheckVerdict::Ok, said.lines().next().unwrap_or("present"));
            }
            Ok(Some(status)) => {
                return Check::new(
                    tool,
                    CheckVerdict::Warning,
                    format!("`{tool} --version` failed ({status})"),
                );
            }
            Ok(None) if Instant::now() < deadline => pause(),
            _ => {
                let _ = child.kill();
                let _ = child.wait();
                return Check::new(
                    tool,
                    CheckVerdict::Warning,
                    format!("`{tool} --version` did not finish in time"),
                );
            }
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a command on its own thread with nothing else to do"
)]
fn pause() {
    std::thread::sleep(Duration::from_millis(20));
}

fn clock() -> Check {
    let now = clock::precise();
    if now.as_millisecond() < CLOCK_UNIX_MS_MIN {
        return Check::new(
            "clock",
            CheckVerdict::Error,
            format!("the clock shows {now}, which is in the past; set the clock"),
        );
    }
    Check::new(
        "clock",
        CheckVerdict::Ok,
        format!(
            "{now:.0}, zone {}",
            jiff::tz::TimeZone::system().iana_name().unwrap_or("unknown")
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_read_how_to_install_a_model() {
        let commands = ["troupe model fetch", "troupe model fetch kokoro"].map(str::to_owned);
        let missing = Check::note("x", "x requires a").with_fetch_commands(commands.into());
        assert_eq!(
            for_people(&missing),
            "not installed; `troupe model fetch kokoro` installs it"
        );
        assert_eq!(for_people(&Check::note("x", "/d/x: valid")), "/d/x: valid");
    }
}
