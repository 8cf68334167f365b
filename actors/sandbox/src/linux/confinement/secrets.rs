//! The files and folders with the node's secrets, as they change.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tokio::sync::{Mutex, watch};
use troupe_runtime::blocking;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// By the paths without links. A file system reuses inodes, so the time of creation belongs to a file's identity.
pub(super) type FoundSecrets = BTreeMap<PathBuf, (u64, Option<SystemTime>)>;

#[derive(Debug, Default)]
pub(super) struct SecretPaths {
    named: Vec<PathBuf>,
    found: watch::Sender<FoundSecrets>,
    /// One of the waiting processes polls for all.
    poller: Mutex<()>,
}

impl SecretPaths {
    pub fn new(named: Vec<PathBuf>) -> Self {
        Self {
            named,
            ..Self::default()
        }
    }

    /// Those that exist. The former target of a link stays a secret. Blocks.
    pub fn find(&self) -> FoundSecrets {
        let former: BTreeSet<PathBuf> = self.found.borrow().keys().cloned().collect();
        let identify = |path: &PathBuf| {
            let real = path.canonicalize().ok()?;
            let metadata = real.metadata().ok()?;
            Some((real, (metadata.ino(), metadata.created().ok())))
        };
        let found: FoundSecrets = self.named.iter().chain(&former).filter_map(identify).collect();
        self.found
            .send_if_modified(|known| std::mem::replace(known, found.clone()) != found);
        found
    }

    /// Waits until a secret is new or replaced, and returns all of them.
    pub async fn changed(self: &Arc<Self>, known: &FoundSecrets) -> FoundSecrets {
        let mut changes = self.found.subscribe();
        let poll = async {
            let _poller = self.poller.lock().await;
            loop {
                tokio::time::sleep(POLL_INTERVAL).await;
                let secrets = Arc::clone(self);
                // The next round tries again.
                let _ = blocking(move || secrets.find()).await;
            }
        };
        let has_news = |found: &FoundSecrets| found.iter().any(|(path, file)| known.get(path) != Some(file));
        let news = async { changes.wait_for(has_news).await.map(|found| found.clone()) };
        tokio::select! {
            Ok(found) = news => found,
            never = poll => never,
        }
    }
}
