//! A node whose disk refused a write, such as a full one, restarts by itself once the disk accepts writes again.
//!
//! After a failed write, the state of the disk is unknown until the store is opened again. So the process replaces itself:
//! neither a service manager nor a person has to act, and no acknowledged write is lost. Until then, the node serves reads, and
//! `/readyz` returns 503.

use std::{env, os::unix::process::CommandExt, path::Path, process::Command, time::Duration};

use secrecy::SecretString;
use troupe_client::error::CliError;
use troupe_config::Config;
use troupe_runtime::blocking;
use troupe_store::{StoreError, files};

use super::rejoin;
use crate::tree::{Node, StartError};

/// Interval at which the disk is tested.
const TRY_INTERVAL: Duration = Duration::from_secs(1);
/// Size of the test write: enough for a start and some further writes.
const SPACE_BYTES: usize = 16 * 1024 * 1024;
/// Minimum lifetime of a process before it restarts, so that a disk that keeps failing causes little load.
const RESTARTS_APART: Duration = Duration::from_secs(10);
/// How long a start waits for disk space.
const START_WAITS: Duration = Duration::from_secs(30);
/// Timeout for an orderly shutdown.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// Starts a node. If the disk is full, waits for space for some time, so that a service manager does not restart the node
/// continuously.
pub async fn start(config: Config, join: Option<SecretString>) -> Result<Node, CliError> {
    let data = config.data_dir().map_err(CliError::usage)?;
    rejoin::finish(&data)?;
    let joins_by_itself = !config.cluster.places().is_empty();
    match Node::start(config, join).await {
        Ok(node) => Ok(node),
        Err(StartError::Removed) if joins_by_itself => {
            rejoin::set_data_aside(&data)?;
            Err(restart())
        }
        Err(StartError::Config(error)) => Err(CliError::usage(error)),
        Err(StartError::Store(error @ StoreError::DiskFull { .. })) => {
            eprintln!(
                "troupe: {error}. Waiting up to {} s for free space",
                START_WAITS.as_secs()
            );
            match tokio::time::timeout(START_WAITS, until_writable(&data)).await {
                Ok(()) => Err(restart()),
                Err(_) => Err(CliError::Failed(error.to_string())),
            }
        }
        Err(other) => Err(CliError::Failed(other.to_string())),
    }
}

/// Resolves when the store has failed and the disk accepts writes again.
pub fn disk_is_back(node: &Node) -> impl Future<Output = ()> + use<> {
    let failed = node.store_failed();
    let data = node.data.clone();
    let started = node.state.started;
    async move {
        let error = failed.await;
        eprintln!(
            "troupe: {error}. This node serves only reads until the disk accepts writes again, and then restarts"
        );
        tokio::time::sleep(RESTARTS_APART.saturating_sub(started.elapsed())).await;
        until_writable(&data).await;
    }
}

/// Tests the disk until it accepts writes.
async fn until_writable(data: &Path) {
    loop {
        tokio::time::sleep(TRY_INTERVAL).await;
        let data = data.to_owned();
        let tried = blocking(move || files::check_writable(&data, SPACE_BYTES));
        if matches!(tried.await, Ok(Ok(()))) {
            return;
        }
    }
}

/// Stops a node whose store has failed, as orderly as possible.
pub async fn stop(node: Node) {
    tracing::warn!("the disk accepts writes again: restarting");
    if tokio::time::timeout(STOP_TIMEOUT, node.shutdown()).await.is_err() {
        tracing::warn!("some components of the node did not stop in time");
    }
}

/// Replaces this process with a new one with the same arguments. Returns only if that fails.
pub fn restart() -> CliError {
    let mut arguments = env::args_os();
    let name = arguments.next().unwrap_or_else(|| "troupe".into());
    let error = match env::current_exe() {
        Ok(program) => Command::new(program).arg0(name).args(arguments).exec(),
        Err(error) => error,
    };
    CliError::Failed(format!("cannot restart the node ({error}); start the node again"))
}
