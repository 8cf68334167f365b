//! The slow part of a report: whether this node can run a server. It may try the sandbox, or look at a file system that hangs.
//!
//! Each server has at most one check at a time, in a task that outlives the question. A question waits only briefly for it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::{ServerEntry, ServerName};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;

use crate::context::PlacementContext;

/// How long after the beginning of a server's first check questions wait for it.
const FIRST_AWAITED: Duration = Duration::from_secs(1);
/// The same for later checks, for which the former findings can stand in.
const LATER_AWAITED: Duration = Duration::from_millis(200);
const LATE_AFTER: Duration = Duration::from_secs(2);
/// While a check takes longer, the node counts as unable to run the server.
const FAILED_AFTER: Duration = Duration::from_secs(60);
const LOG_INTERVAL_MIN: Duration = Duration::from_secs(60);
const NAMES_LOGGED_MAX: usize = 5;

/// The result of a check.
#[derive(Debug, Clone)]
pub(super) struct CheckFindings {
    pub cannot_run: Option<String>,
    pub has_home_folder: bool,
}

/// The latest check of each server. Cached.
#[derive(Default)]
pub(super) struct ServerChecks {
    /// Dropping a set ends its only task.
    latest: Mutex<HashMap<ServerName, (ServerCheck, JoinSet<()>)>>,
    logged_at: Mutex<Option<Instant>>,
}

#[derive(Clone)]
pub(super) struct ServerCheck {
    entry: Arc<ServerEntry>,
    began: Instant,
    findings: watch::Receiver<Option<CheckFindings>>,
    /// Of the check before, if the entry is still the same.
    former: Option<CheckFindings>,
}

impl ServerChecks {
    /// Begins a check of the server, unless one is running.
    pub fn begin(&self, shared: &PlacementContext, entry: Arc<ServerEntry>) -> ServerCheck {
        let mut latest = self.latest.lock();
        let mut former = None;
        if let Some((check, _)) = latest.get(&entry.name)
            && check.entry.created_at == entry.created_at
            && check.entry.revision == entry.revision
        {
            if check.is_running() {
                return check.clone();
            }
            former = check.findings.borrow().clone();
        }
        let (sender, findings) = watch::channel(None);
        let finding = find(shared, &entry);
        let mut task = JoinSet::new();
        task.spawn(async move {
            sender.send_replace(Some(finding.await));
        });
        let check = ServerCheck {
            entry,
            began: Instant::now(),
            findings,
            former,
        };
        latest.insert(check.entry.name.clone(), (check.clone(), task));
        check
    }

    pub fn forget_removed_servers(&self, shared: &PlacementContext) {
        let registry = shared.registry.view();
        let mut latest = self.latest.lock();
        latest.retain(|name, _| registry.entry(name.as_str()).is_some());
    }

    pub fn log_late_ones(&self) {
        let mut logged_at = self.logged_at.lock();
        if logged_at.is_some_and(|at| at.elapsed() < LOG_INTERVAL_MIN) {
            return;
        }
        let latest = self.latest.lock();
        let mut late = Vec::new();
        for (name, (check, _)) in latest.iter() {
            if check.is_running() && check.began.elapsed() >= LATE_AFTER {
                late.push(name.as_str());
            }
        }
        if late.is_empty() {
            return;
        }
        *logged_at = Some(Instant::now());
        let count = late.len();
        late.sort_unstable();
        late.truncate(NAMES_LOGGED_MAX);
        tracing::warn!(
            count,
            servers = late.join(", "),
            "this node is still checking whether it can run these servers; the start of a sandbox or a file system is slow"
        );
    }
}

impl ServerCheck {
    /// `None` if nothing is known yet.
    pub async fn findings(mut self, deadline: Deadline) -> Option<CheckFindings> {
        let awaited = match self.former {
            Some(_) => LATER_AWAITED,
            None => FIRST_AWAITED,
        };
        let until = deadline.instant().min(self.began + awaited);
        let finished = self.findings.wait_for(Option::is_some);
        if let Ok(Ok(findings)) = tokio::time::timeout_at(until, finished).await {
            return findings.clone();
        }
        if self.began.elapsed() < FAILED_AFTER {
            return self.former;
        }
        Some(CheckFindings {
            cannot_run: Some("the sandbox or a file system does not respond".to_owned()),
            has_home_folder: self.former.is_some_and(|former| former.has_home_folder),
        })
    }

    fn is_running(&self) -> bool {
        // The channel closes when the task ends.
        self.findings.has_changed().is_ok()
    }
}

fn find(shared: &PlacementContext, entry: &Arc<ServerEntry>) -> impl Future<Output = CheckFindings> + use<> {
    let upstreams = shared.upstreams.clone();
    let folders = shared.folders(&PlacementUnit::first(&entry.name));
    let name = entry.name.clone();
    let registered_at = entry.created_at;
    async move {
        let has_home = move || folders.is_ok_and(|folders| folders.has_home_of(registered_at));
        CheckFindings {
            has_home_folder: blocking(has_home).await.unwrap_or(false),
            cannot_run: upstreams.packages().cannot_run(&name).await,
        }
    }
}
