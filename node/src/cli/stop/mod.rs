//! `troupe stop`: sends SIGTERM to the node of a data folder, and waits until the node has ended. It needs neither a key nor a
//! port that responds, except to name long calls or to wait for them.
//!
//! The system reuses process IDs, and a killed node leaves its ID in the folder. So the command signals only a process that
//! holds the lock of the folder.
//!
//! # Layout
//! - here: the command; `process`: what the system says about the lock and the process
//! - `long_calls`: those that the stop would interrupt

mod long_calls;
mod process;

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::Args;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::Instant;
use troupe_client::Target;
use troupe_client::client::{self, NODE_FILE, NodeFile};
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_config::{self as config, Flags};

use self::process::{Process, lock_holder};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
pub struct StopArgs {
    /// Settings file, if it names the data folder [default: ./cluster.toml, if present].
    #[arg(long, env = "TROUPE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Maximum time to wait for the node, in seconds. After this time, the command fails and the node continues to stop.
    #[arg(long, value_name = "SECONDS", value_parser = troupe_client::duration::seconds, default_value_t = 60)]
    timeout: u32,
    /// First wait until no long call runs on the node, at most for this time [default: 3600]. If one still runs then, the command
    /// fails and the node keeps running.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "3600")]
    wait_for_long_calls: Option<u32>,
}

/// The content of [`NODE_FILE`], with the mark that this command adds.
#[derive(Serialize, Deserialize)]
struct RunningNode {
    #[serde(flatten)]
    file: NodeFile,
    /// Whether the node has got the signal. A second signal would interrupt its running calls.
    #[serde(default)]
    is_stopping: bool,
}

pub async fn run(target: &Target, args: StopArgs, output: Output) -> Result<ExitCode, CliError> {
    if target.node.is_some() {
        return Err(CliError::Usage(
            "`troupe stop` cannot stop a node by its URL (--node or TROUPE_NODE). Run the command on the machine of the \
             node, without the URL; --data DIR selects the node"
                .to_owned(),
        ));
    }
    let folder = data_folder(target, args.config)?;
    let Some(pid) = lock_holder(&folder).map_err(|error| failed(&folder, &error))? else {
        return Err(CliError::NoNode(format!(
            "no running node uses the data folder {}; choose another node with --data DIR. For a service, see `troupe \
             service status`",
            folder.display()
        )));
    };
    let is_stopping = find(&folder, pid)?.node.is_stopping;
    let mut interrupted = Vec::new();
    if !is_stopping {
        let of_folder = Target {
            data: Some(folder.clone()),
            ..target.clone()
        };
        match args.wait_for_long_calls {
            Some(seconds) => {
                long_calls::wait(&of_folder, Duration::from_secs(seconds.into()), output).await?
            }
            None => interrupted = long_calls::announce(&of_folder, output).await,
        }
    }
    let process = signal(&folder, pid, output)?;
    let deadline = Instant::now() + Duration::from_secs(args.timeout.into());
    loop {
        if !process.is_running() {
            match lock_holder(&folder).map_err(|error| failed(&folder, &error))? {
                None => break,
                // The last threads of the process are ending.
                Some(holder) if holder == pid => {}
                Some(other) => {
                    return Err(CliError::Failed(format!(
                        "the node has stopped, but process {other} now uses the data folder {}. If a service manager \
                         restarts the node, stop the node there",
                        folder.display()
                    )));
                }
            }
        }
        if Instant::now() >= deadline {
            return Err(CliError::Failed(format!(
                "the node (process {pid}) is still stopping after {} s; run the command again to continue waiting",
                args.timeout
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let data = folder.display().to_string();
    let stopped = json!({ "pid": pid, "data": data, "long_calls": interrupted });
    output.show(stopped, |_: Value| {
        format!("stopped the node with the data folder {data}")
    })?;
    Ok(ExitCode::SUCCESS)
}

/// The folder that `troupe up` uses with the same flags; without a choice, the folder of all other commands.
fn data_folder(target: &Target, settings_file: Option<PathBuf>) -> Result<PathBuf, CliError> {
    if target.data.is_none() {
        let flags = Flags {
            config: settings_file,
            ..Flags::default()
        };
        let config = config::load(&flags, config::environment()).map_err(CliError::usage)?;
        if !config.node.data.is_empty() {
            return config.data_dir().map_err(CliError::usage);
        }
    }
    client::data_folder(target)
}

/// A node that this command may stop.
struct FoundNode {
    process: Process,
    /// [`NODE_FILE`], which is locked until it is dropped.
    file: File,
    node: RunningNode,
}

/// The holder of the folder's lock, if it is a node that this command may stop.
fn find(folder: &Path, pid: u32) -> Result<FoundNode, CliError> {
    let failed = |error: io::Error| failed(folder, &error);
    let data = folder.display();
    let Some(process) = Process::with_lock(pid, folder).map_err(failed)? else {
        return Err(CliError::Failed(format!(
            "a process in a container or on another machine uses the data folder {data}; stop the node there"
        )));
    };
    let not_up = || {
        CliError::Failed(format!(
            "process {pid} uses the data folder {data}, but is a node that is still starting, or another command. Try \
             again, or end the process with: kill {pid}"
        ))
    };
    let file = match File::options()
        .read(true)
        .write(true)
        .open(folder.join(NODE_FILE))
    {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(not_up()),
        opened => opened.map_err(failed)?,
    };
    // Of two commands at the same time, only one sends the signal.
    file.lock().map_err(failed)?;
    let node: Option<RunningNode> = serde_json::from_reader(io::BufReader::new(&file)).ok();
    let node = node.filter(|node| node.file.pid == pid).ok_or_else(not_up)?;
    if let Some(command) = process.command_of_service() {
        return Err(CliError::Failed(format!(
            "the node runs as a service, which systemd would start again; stop the service with: {command}"
        )));
    }
    Ok(FoundNode { process, file, node })
}

/// Asks the node to stop, unless it is stopping.
fn signal(folder: &Path, pid: u32, output: Output) -> Result<Process, CliError> {
    let FoundNode {
        process,
        file,
        mut node,
    } = find(folder, pid)?;
    if node.is_stopping {
        output.note(&format!("the node (process {pid}) is already stopping"));
        return Ok(process);
    }
    process.terminate().map_err(|error| failed(folder, &error))?;
    node.is_stopping = true;
    // The new text covers the old one. A full disk must not fail the command.
    let _ = file.write_all_at(json!(node).to_string().as_bytes(), 0);
    output.note(&format!(
        "stopping the node (process {pid}); running calls finish first"
    ));
    Ok(process)
}

fn failed(folder: &Path, error: &io::Error) -> CliError {
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied => "; run the command as the user of the node, or with sudo",
        _ => "",
    };
    CliError::Failed(format!(
        "cannot stop the node with the data folder {}: {error}{advice}",
        folder.display()
    ))
}
