//! Installations of packages by `npx`, `uvx` and other package tools. More than a few at a time slow each other down
//! until all time out.

pub mod bundle;

use std::collections::HashSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The file in the data folder that lists installed command lines, one digest a line. It may be deleted at any time.
const FILE: &str = "installed-packages";
/// The folder in the data folder that has the unpacked MCP bundles. It may be deleted while the node is stopped.
const BUNDLES: &str = "bundles";
const CONCURRENT_MAX: usize = 2;
const REMEMBERED_MAX: usize = 4_096;

/// The installations on this node.
#[derive(Debug)]
pub struct Installations {
    permits: Arc<Semaphore>,
    /// Digests of command lines whose packages were installed here: they need no permit.
    installed: Mutex<HashSet<String>>,
    file: Option<PathBuf>,
    bundles: PathBuf,
}

impl Default for Installations {
    fn default() -> Self {
        Self {
            permits: Arc::new(Semaphore::new(CONCURRENT_MAX)),
            installed: Mutex::default(),
            file: None,
            bundles: std::env::temp_dir().join("troupe-bundles"),
        }
    }
}

impl Installations {
    /// The installations of a node with this data folder. Called before any server starts.
    pub fn new(data: &Path) -> Self {
        let bundles = data.join(BUNDLES);
        bundle::remove_unused(&bundles);
        let file = data.join(FILE);
        let text = fs::read_to_string(&file).unwrap_or_default();
        let installed: HashSet<String> = text.lines().map(str::to_owned).collect();
        let is_full = installed.len() >= REMEMBERED_MAX;
        if is_full {
            // The cost is one wait for a permit per server.
            let _ = fs::remove_file(&file);
        }
        Self {
            installed: Mutex::new(if is_full { HashSet::new() } else { installed }),
            file: Some(file),
            bundles,
            ..Self::default()
        }
    }

    /// The folder of the unpacked MCP bundles.
    pub fn bundles(&self) -> &Path {
        &self.bundles
    }

    /// Whether the packages of a command line were installed here before.
    pub fn is_installed(&self, command_line: &str) -> bool {
        self.installed.lock().contains(&digest(command_line))
    }

    /// Whether another installation has to wait.
    pub fn is_busy(&self) -> bool {
        self.permits.available_permits() == 0
    }

    /// Waits until an installation may begin.
    pub async fn begin(&self) -> Option<OwnedSemaphorePermit> {
        // The semaphore is never closed.
        Arc::clone(&self.permits).acquire_owned().await.ok()
    }

    /// Remembers that the packages of a command line are installed.
    pub fn remember(&self, command_line: &str) {
        let digest = digest(command_line);
        let mut installed = self.installed.lock();
        if installed.len() >= REMEMBERED_MAX || !installed.insert(digest.clone()) {
            return;
        }
        if let Some(file) = &self.file
            && let Err(error) = append(file, &digest)
        {
            tracing::debug!(%error, "cannot write the list of installed packages");
        }
    }
}

fn append(file: &Path, line: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(file)?;
    writeln!(file, "{line}")
}

/// Command lines may contain secrets, so only their digests are stored.
fn digest(command_line: &str) -> String {
    hex::encode(&Sha256::digest(command_line)[..16])
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn installed_packages_are_remembered_after_a_restart() {
        let data = tempfile::tempdir().unwrap();
        Installations::new(data.path()).remember("npx\0a");
        let restarted = Installations::new(data.path());
        assert!(restarted.is_installed("npx\0a") && !restarted.is_installed("npx\0b"));
        assert!(
            !fs::read_to_string(data.path().join(FILE))
                .unwrap()
                .contains("npx")
        );
    }
}
