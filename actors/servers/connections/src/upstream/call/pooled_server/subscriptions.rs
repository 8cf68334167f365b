//! Restores the subscriptions to resources in each new connection or session.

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

#[derive(Default)]
pub(in crate::upstream) struct Resubscriber {
    /// Number of sessions that replaced an earlier one over the same connection.
    sessions_begun: AtomicU64,
    /// Subscriptions to resources over this connection, if there were any.
    subscriptions: OnceLock<Arc<Subscriptions>>,
}

impl Resubscriber {
    /// Sets the subscriptions to restore over each new connection.
    pub fn keep_subscriptions(&self, subscriptions: &Arc<Subscriptions>) {
        self.subscriptions.get_or_init(|| Arc::clone(subscriptions));
    }

    /// Restores the subscriptions, because the connection or the session is a new one.
    pub fn subscriptions_lost(&self) {
        if let Some(subscriptions) = self.subscriptions.get() {
            subscriptions.schedule();
        }
    }

    /// Records that a new session has replaced the last one over the same connection.
    pub fn session_begun(&self) {
        self.sessions_begun.fetch_add(1, Ordering::AcqRel);
        self.subscriptions_lost();
    }

    /// Number of sessions that replaced an earlier one.
    pub fn sessions_begun(&self) -> u64 {
        self.sessions_begun.load(Ordering::Acquire)
    }

    pub fn has_subscribers(&self) -> bool {
        self.subscriptions
            .get()
            .is_some_and(|subscriptions| subscriptions.is_wanted())
    }
}
