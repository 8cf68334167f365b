//! Runs `systemctl` and related commands.

use std::{
    collections::HashMap,
    env,
    io::ErrorKind,
    path::Path,
    process::{Command, Stdio},
};

use troupe_client::error::CliError;

use super::unit::Scope;
use troupe_machine::SERVICE_DATA;

pub const SERVICE: &str = "troupe.service";

/// A running systemd.
#[derive(Debug, Clone, Copy)]
pub struct Systemd(Scope);

/// The state of the service in systemd.
#[derive(Debug)]
pub struct ServiceState {
    /// Such as `active (running)`.
    pub state: String,
    pub is_enabled: bool,
    pub unit: String,
}

impl Systemd {
    /// Checks that systemd runs and responds.
    pub fn connect(scope: Scope) -> Result<Self, CliError> {
        let systemd = Self(scope);
        systemd.run(&["show", "--property=Version"])?;
        Ok(systemd)
    }

    /// Runs `systemctl`; returns its output.
    pub fn run(self, arguments: &[&str]) -> Result<String, CliError> {
        let mut words = vec!["systemctl"];
        if self.0 == Scope::User {
            words.push("--user");
        }
        words.extend(arguments);
        run(&words)
    }

    pub fn is_active(self) -> bool {
        self.run(&["is-active", SERVICE]).is_ok()
    }

    /// The state of the service; `None` if it is not installed.
    pub fn state(self) -> Result<Option<ServiceState>, CliError> {
        let properties = "--property=LoadState,ActiveState,SubState,UnitFileState,FragmentPath";
        let printed = self.run(&["show", SERVICE, properties])?;
        let properties: HashMap<&str, &str> =
            printed.lines().filter_map(|line| line.split_once('=')).collect();
        let property = |name: &str| properties.get(name).copied().unwrap_or_default();
        if property("LoadState") == "not-found" {
            return Ok(None);
        }
        Ok(Some(ServiceState {
            state: format!("{} ({})", property("ActiveState"), property("SubState")),
            is_enabled: property("UnitFileState") == "enabled",
            unit: property("FragmentPath").to_owned(),
        }))
    }

    /// The last lines of the service's log.
    pub fn log(self) -> String {
        let mut words = vec![
            "journalctl",
            "--unit",
            SERVICE,
            "--lines=8",
            "--output=cat",
            "--no-pager",
        ];
        if self.0 == Scope::User {
            words.push("--user");
        }
        run(&words).unwrap_or_else(|error| error.to_string())
    }
}

/// Creates the system account and the data folder, unless they exist.
pub fn create_account(name: &str, data: &Path) -> Result<(), CliError> {
    let account = format!("u {name} - \"Troupe\" {SERVICE_DATA}");
    run(&["systemd-sysusers", "--inline", &account])?;
    if data != Path::new(SERVICE_DATA) {
        let data = data.to_string_lossy();
        run(&["install", "--directory", "--mode=0700", "--owner", name, &*data])?;
    }
    Ok(())
}

pub fn check_root(command: &str) -> Result<(), CliError> {
    if rustix::process::geteuid().is_root() {
        return Ok(());
    }
    Err(CliError::Failed(format!(
        "--system requires root; run: sudo troupe service {command} --system"
    )))
}

/// Whether the services of this user run without a login.
pub fn is_lingering() -> bool {
    let user = env::var("USER").unwrap_or_default();
    !user.is_empty() && Path::new("/var/lib/systemd/linger").join(user).exists()
}

fn run(words: &[&str]) -> Result<String, CliError> {
    let line = words.join(" ");
    let [program, arguments @ ..] = words else {
        return Ok(String::new());
    };
    let ended = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .output();
    let ended = ended.map_err(|error| {
        CliError::Failed(match error.kind() {
            ErrorKind::NotFound => format!("{program} was not found; this machine does not use systemd"),
            _ => format!("cannot run `{line}`: {error}"),
        })
    })?;
    if ended.status.success() {
        return Ok(String::from_utf8_lossy(&ended.stdout).into_owned());
    }
    let why = String::from_utf8_lossy(&ended.stderr);
    Err(CliError::Failed(format!("`{line}` failed: {}", why.trim())))
}
