//! When and by whom a connection was used. A server may keep state for an MCP session between two calls, so its process or
//! connection lives as long as the session.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::cluster::Address;
use troupe_protocol::mcp::{Era, LogLevel};
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{StartProgress, UpstreamInfo, UpstreamState};
use troupe_runtime::clock;

use troupe_cluster::shared_status::SharedStatus;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_runtime::{Deadline, Mailbox, OpaqueArc, System};

use crate::upstream::call::calls::{CallTable, CallerId};
use crate::upstream::call::circuit::Circuit;
use crate::upstream::call::connection_key::ConnectionKey;
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::disk_writes::DiskWrites;
use crate::upstream::call::lists::{AnnouncedListChanges, Lists};
use crate::upstream::call::processes::ServerProcesses;
use crate::upstream::call::retry::RetryBudget;
use crate::upstream::call::running_calls::RunningCalls;
use crate::upstream::credentials::account::AccountKey;
use crate::upstream::lifecycle::startup::{StartTimeout, Startup};
use crate::upstream::messages::UpstreamMessage;
use crate::upstream::placed::{self, Leaving, UpstreamNews};
use crate::upstream::session::SessionUse;
use crate::upstream::to_client::watch::Subscriptions;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::endpoint::UpstreamSettings;
use troupe_outbound::{ConnectOptions, UpstreamError};
use troupe_policy::CallGate;
use troupe_processes::single_process::SingleProcess;
use troupe_server_log::LogRing;

use super::millis;

pub(in crate::upstream) struct Activity {
    /// The other times count from here.
    created_at: Instant,
    last_used_ms: AtomicU64,
    /// As `last_used_ms`, without health checks and lists; 0 for never.
    last_called_ms: AtomicU64,
    callers: Mutex<HashSet<CallerId>>,
    /// The last caller, or 0. The next call is usually from the same caller, and needs no lock.
    last_caller: AtomicU64,
}

impl Activity {
    pub fn new() -> Self {
        Self {
            created_at: Instant::now(),
            last_used_ms: AtomicU64::new(0),
            last_called_ms: AtomicU64::new(0),
            callers: Mutex::default(),
            last_caller: AtomicU64::new(0),
        }
    }

    pub fn age(&self) -> Duration {
        self.created_at.elapsed()
    }

    /// Records that the connection is in use.
    pub fn touch(&self) {
        self.last_used_ms.store(millis(self.age()), Ordering::Relaxed);
    }

    /// Records that the last use was a call.
    pub fn note_call(&self) {
        let used_ms = self.last_used_ms.load(Ordering::Relaxed);
        self.last_called_ms.store(used_ms.max(1), Ordering::Relaxed);
    }

    pub fn since_last_use(&self) -> Duration {
        self.since(self.last_used_ms.load(Ordering::Relaxed))
    }

    pub fn since_last_call(&self) -> Option<Duration> {
        let called_ms = self.last_called_ms.load(Ordering::Relaxed);
        (called_ms > 0).then(|| self.since(called_ms))
    }

    fn since(&self, at_ms: u64) -> Duration {
        self.age().saturating_sub(Duration::from_millis(at_ms))
    }

    pub fn note_caller(&self, caller: CallerId) {
        if self.last_caller.swap(caller.0, Ordering::Relaxed) != caller.0 {
            self.callers.lock().insert(caller);
        }
    }

    /// Whether one of these open sessions is a user. Removes all others.
    pub fn is_used_by(&self, open_sessions: &HashSet<CallerId>) -> bool {
        let mut callers = self.callers.lock();
        self.last_caller.store(0, Ordering::Relaxed);
        callers.retain(|caller| open_sessions.contains(caller));
        !callers.is_empty()
    }
}
