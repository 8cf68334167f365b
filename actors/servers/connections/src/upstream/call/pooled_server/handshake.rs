//! What a connection has learnt about its server: in handshakes, and from its requests since. The actor writes it.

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

/// Time until a rejected handshake is repeated. By then, another server may run at the same address.
const REJECTION_COUNTS_FOR: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(in crate::upstream) struct HandshakeState {
    /// The protocol generation of the last connection.
    pub era: Mutex<Option<Era>>,
    /// When the server last rejected the handshake for these clients.
    rejected_clients_at: Mutex<Option<Instant>>,
    /// The server's last known information.
    pub info: ArcSwapOption<UpstreamInfo>,
    /// Whether the server, with its current settings, has asked for roots and got none.
    asks_for_roots: AtomicBool,
}

impl HandshakeState {
    /// Records whether the server rejects the handshake for the capabilities of these clients.
    pub fn set_rejects_clients(&self, rejects: bool) {
        *self.rejected_clients_at.lock() = rejects.then(Instant::now);
    }

    /// Whether the server rejected the handshake for these clients a short time ago.
    pub fn has_rejected_clients(&self) -> bool {
        let rejected_at = *self.rejected_clients_at.lock();
        rejected_at.is_some_and(|rejected_at| rejected_at.elapsed() < REJECTION_COUNTS_FOR)
    }

    pub fn store_info(&self, info: &UpstreamInfo) {
        let mut info = info.clone();
        info.process.asks_for_roots = self.asks_for_roots.load(Ordering::Relaxed);
        self.info.store(Some(Arc::new(info)));
    }

    /// With other settings, the server may not ask.
    pub fn forget_roots_request(&self) {
        self.asks_for_roots.store(false, Ordering::Relaxed);
    }

    /// Records that the server has asked for roots. Returns whether that is new.
    pub fn note_roots_request(&self) -> bool {
        !self.asks_for_roots.swap(true, Ordering::Relaxed)
    }
}
