//! `troupe service`: runs Troupe as a service of systemd.
//!
//! # Layout
//! - here: the commands; `unit`: the text of the unit; `systemd`: asking systemd

mod systemd;
#[cfg(test)]
mod tests;
mod unit;

use std::{
    env, fs, iter,
    path::{self, Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tokio::time::Instant;

pub use self::systemd::SERVICE;
use self::{
    systemd::Systemd,
    unit::{ACCOUNT, Scope, Unit},
};
use troupe_client::client::{NODE_FILE, NodeFile};
use troupe_client::error::CliError;
use troupe_client::output::{Output, Table};
use troupe_client::text_file::{FileAccess, TextFile};
use troupe_client::{Target, program};
use troupe_config as config;
use troupe_config::{Config, Flags};
use troupe_machine::{SERVICE_DATA, data_dir_default};

const SYSTEM_CONFIG: &str = "/etc/troupe/cluster.toml";
/// The content of a new settings file.
const CONFIG_TEXT: &str = "\
# Settings of the Troupe service. docs/reference/settings.md lists them. Restart the service to apply a change.
";
/// Folders with units of packages.
const PACKAGE_UNITS: [&str; 2] = ["/usr/lib/systemd/system", "/lib/systemd/system"];
/// Folders that the sandbox of the system service hides.
const HOMES: [&str; 3] = ["/home", "/root", "/run/user"];
/// Time to stop actors and server processes, after work was handed over and calls have finished.
const STOP_MARGIN_S: u64 = 20;
const START_TIMEOUT: Duration = Duration::from_secs(20);
const START_POLL: Duration = Duration::from_millis(100);

#[derive(Debug, Subcommand)]
pub enum ServiceCommand {
    /// Install and start the service.
    ///
    /// The service runs under your account. With --system, the service runs for the whole machine, under its own
    /// account and in a sandbox.
    ///
    /// A service under your account starts when you log in, or with the machine after `loginctl enable-linger`. It finds
    /// the commands of servers on the PATH of the shell that installed it. For servers in containers, give the system
    /// service `SupplementaryGroups=docker` with `systemctl edit troupe`.
    ///
    /// The unit allows cluster.drain_timeout_ms + node.shutdown_timeout_ms + 20 s for a stop. After you raise one of these
    /// settings, install the service again.
    Install(InstallArgs),
    /// Stop and remove the service, but keep the data and settings.
    Uninstall(UninstallArgs),
    /// Show whether the service is installed and running.
    Status,
}

#[derive(Debug, Args)]
pub struct InstallArgs {
    /// Install the service for the whole machine, not for your account. Requires root.
    #[arg(long)]
    system: bool,
    /// Settings file [default: ./cluster.toml if present, otherwise ~/.config/troupe/cluster.toml; with --system:
    /// /etc/troupe/cluster.toml].
    #[arg(long, env = "TROUPE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Program that the systemd unit starts [default: this program].
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Print the systemd unit without installing it.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct UninstallArgs {
    /// Remove the service for the whole machine, not for your account. Requires root.
    #[arg(long)]
    system: bool,
}

pub async fn run(target: &Target, command: ServiceCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        ServiceCommand::Install(args) => install(target, args, output).await?,
        ServiceCommand::Uninstall(args) => uninstall(&args, output)?,
        ServiceCommand::Status => status(output)?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn install(target: &Target, args: InstallArgs, output: Output) -> Result<(), CliError> {
    let unit = unit_for(target, &args)?;
    let text = unit.to_string();
    if args.dry_run {
        return output.show(json!({ "unit": text }), |_: Value| text);
    }
    let systemd = Systemd::connect(unit.scope).map_err(|error| other_service_manager(&unit, error))?;
    check_installable(&unit, &systemd)?;
    if unit.scope == Scope::System {
        systemd::create_account(ACCOUNT, &unit.data)?;
    }
    let config = TextFile::read(&unit.config)?;
    if !config.exists() {
        config.replace(CONFIG_TEXT, FileAccess::Keep { new: 0o644 })?;
    }
    let file = unit_file(unit.scope)?;
    TextFile::read(&file)?.replace(&text, FileAccess::Keep { new: 0o644 })?;
    systemd.run(&["daemon-reload"])?;
    systemd.run(&["enable", SERVICE])?;
    systemd.run(&["restart", SERVICE])?;
    let url = started(&unit, &systemd).await?;
    let [file, config, data] = [&file, &unit.config, &unit.data].map(|path| path.display().to_string());
    let answer = json!({ "url": url, "unit": file, "config": config, "data": data });
    output.show(answer, |_: Value| {
        let (sudo, user, when) = match unit.scope {
            Scope::User => ("", "--user ", "you log in"),
            Scope::System => ("sudo ", "", "the machine starts"),
        };
        let is_default =
            unit.scope == Scope::User && data_dir_default().is_ok_and(|default| default == unit.data);
        let data = if is_default {
            String::new()
        } else {
            format!(" --data {data}")
        };
        format!(
            "Troupe runs as a service at {url} and starts when {when}.\n\
             Settings: {config}\n\
             Log: journalctl {user}-u troupe\n\
             To open the web UI: {sudo}troupe key login-link{data}"
        )
    })?;
    if unit.scope == Scope::User && !systemd::is_lingering() {
        output.note("To start Troupe when the machine starts, before you log in: loginctl enable-linger");
    }
    if let Some(warning) = program::warning(&unit.program) {
        output.note(&warning);
    }
    Ok(())
}

/// The unit with the effective settings. The service does not get the environment of this shell.
fn unit_for(target: &Target, args: &InstallArgs) -> Result<Unit, CliError> {
    let scope = if args.system { Scope::System } else { Scope::User };
    let config_file = match &args.config {
        Some(file) => absolute(file)?,
        None => config_file_default(scope)?,
    };
    let config = if args.config.is_some() || config_file.exists() {
        let flags = Flags {
            config: Some(config_file.clone()),
            ..Flags::default()
        };
        config::load(&flags, iter::empty()).map_err(CliError::usage)?
    } else {
        Config::default()
    };
    let data = match &target.data {
        Some(data) => data.clone(),
        None if scope == Scope::System && config.node.data.is_empty() => PathBuf::from(SERVICE_DATA),
        None => config.data_dir().map_err(CliError::usage)?,
    };
    let stop_ms = config.cluster.drain_timeout_ms.get() + config.node.shutdown_timeout_ms.get();
    Ok(Unit {
        scope,
        program: match &args.program {
            Some(program) => absolute(program)?,
            None => program::path()?,
        },
        config: config_file,
        data: absolute(&data)?,
        search_path: if scope == Scope::User {
            env::var("PATH").ok()
        } else {
            None
        },
        working_folder: if scope == Scope::User {
            env::current_dir().ok()
        } else {
            None
        },
        stop_timeout_s: stop_ms.div_ceil(1000) + STOP_MARGIN_S,
    })
}

fn config_file_default(scope: Scope) -> Result<PathBuf, CliError> {
    if scope == Scope::System {
        return Ok(PathBuf::from(SYSTEM_CONFIG));
    }
    let here = absolute(Path::new("cluster.toml"))?;
    if here.is_file() {
        return Ok(here);
    }
    Ok(config_home()?.join("troupe/cluster.toml"))
}

fn config_home() -> Result<PathBuf, CliError> {
    let named = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from);
    let home = || env::home_dir().map(|home| home.join(".config"));
    let folder = named.filter(|folder| folder.is_absolute()).or_else(home);
    folder.ok_or_else(|| CliError::Usage("HOME is not set; set it to your home folder".to_owned()))
}

fn unit_file(scope: Scope) -> Result<PathBuf, CliError> {
    Ok(match scope {
        Scope::User => config_home()?.join("systemd/user").join(SERVICE),
        Scope::System => Path::new("/etc/systemd/system").join(SERVICE),
    })
}

fn absolute(path: &Path) -> Result<PathBuf, CliError> {
    path::absolute(path).map_err(|error| CliError::Usage(format!("invalid path {path:?}: {error}")))
}

fn other_service_manager(unit: &Unit, error: CliError) -> CliError {
    CliError::Failed(format!(
        "{error}\nA service under your account needs a login session: log in directly, not with su or sudo. If this machine does not use systemd, let its service manager run:\n  {} up --config {} --data {}",
        unit.program.display(),
        unit.config.display(),
        unit.data.display()
    ))
}

fn check_installable(unit: &Unit, systemd: &Systemd) -> Result<(), CliError> {
    let program = unit.program.display();
    if !unit.program.is_file() {
        return Err(CliError::Usage(format!(
            "the program {program} (--program) does not exist"
        )));
    }
    if unit.scope == Scope::System {
        systemd::check_root("install")?;
        if package_unit().is_some() {
            return Err(CliError::Failed(
                "the Troupe package has already installed the service; start the service with: systemctl enable --now troupe"
                    .to_owned(),
            ));
        }
        if HOMES.iter().any(|home| unit.program.starts_with(home)) {
            return Err(CliError::Failed(format!(
                "the service cannot read {program} in a home folder; copy the program to /usr/local/bin, and run the \
                 command from there"
            )));
        }
    }
    if let Some(node) = running_node(&unit.data)
        && !systemd.is_active()
    {
        return Err(CliError::Failed(format!(
            "a node is running with the data folder {} (process {}); stop the node first with `troupe stop`",
            unit.data.display(),
            node.pid
        )));
    }
    Ok(())
}

fn package_unit() -> Option<PathBuf> {
    let mut units = PACKAGE_UNITS.iter().map(|folder| Path::new(folder).join(SERVICE));
    units.find(|unit| unit.is_file())
}

/// The node that runs on a data folder.
fn running_node(data: &Path) -> Option<NodeFile> {
    let text = fs::read_to_string(data.join(NODE_FILE)).ok()?;
    let node: NodeFile = serde_json::from_str(&text).ok()?;
    Path::new("/proc")
        .join(node.pid.to_string())
        .exists()
        .then_some(node)
}

/// Waits until the node responds; returns its address.
async fn started(unit: &Unit, systemd: &Systemd) -> Result<String, CliError> {
    let deadline = Instant::now() + START_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(node) = running_node(&unit.data) {
            return Ok(node.url);
        }
        if !systemd.is_active() {
            break;
        }
        tokio::time::sleep(START_POLL).await;
    }
    Err(CliError::Failed(format!(
        "the service is installed, but Troupe did not start. Log of the service:\n{}",
        systemd.log()
    )))
}

fn uninstall(args: &UninstallArgs, output: Output) -> Result<(), CliError> {
    let scope = if args.system { Scope::System } else { Scope::User };
    let file = unit_file(scope)?;
    if !file.exists() {
        let what = match package_unit() {
            Some(_) if args.system => {
                "the service belongs to the Troupe package; remove the package, or run: systemctl disable --now troupe"
            }
            _ => "the service is not installed; see `troupe service status`",
        };
        return Err(CliError::Failed(what.to_owned()));
    }
    if args.system {
        systemd::check_root("uninstall")?;
    }
    let systemd = Systemd::connect(scope)?;
    systemd.run(&["disable", "--now", SERVICE])?;
    fs::remove_file(&file)
        .map_err(|error| CliError::Failed(format!("cannot remove {}: {error}", file.display())))?;
    systemd.run(&["daemon-reload"])?;
    output.show(json!({ "removed": file.display().to_string() }), |_: Value| {
        format!(
            "Stopped and removed the service ({}). Data and settings were kept.",
            file.display()
        )
    })
}

fn status(output: Output) -> Result<(), CliError> {
    let mut services = Vec::new();
    let mut failure = None;
    for (scope, name) in [(Scope::User, "user"), (Scope::System, "system")] {
        match Systemd::connect(scope).and_then(|systemd| systemd.state()) {
            Ok(Some(state)) => services.push(json!({
                "scope": name,
                "state": state.state,
                "enabled": state.is_enabled,
                "unit": state.unit,
            })),
            Ok(None) => {}
            Err(error) => failure = Some(error),
        }
    }
    if let Some(error) = failure
        && services.is_empty()
    {
        return Err(error);
    }
    output.show(Value::Array(services), |services: Vec<Value>| {
        let mut table = Table::new(&["scope", "state", "starts automatically", "unit"]);
        let text = |value: &Value| value.as_str().unwrap_or("-").to_owned();
        for service in services {
            let is_enabled = service["enabled"] == true;
            table.row([
                text(&service["scope"]),
                text(&service["state"]),
                (if is_enabled { "yes" } else { "no" }).to_owned(),
                text(&service["unit"]),
            ]);
        }
        table.or("not installed; install the service with `troupe service install`")
    })
}
