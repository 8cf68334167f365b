//! The settings of a server as one connection follows them.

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

use sha2::{Digest, Sha256};
use troupe_outbound::sources::ServerSource;

pub(in crate::upstream) struct ServerConfig {
    pub transport: Mutex<Transport>,
    pub options: Mutex<ConnectOptions>,
    /// The start timeout in the server's entry.
    pub start_timeout: Mutex<Option<Duration>>,
    /// The last requested restart that this connection has carried out.
    pub restarted_at: Mutex<Option<Timestamp>>,
    /// Fingerprint of the secrets that the current connection uses.
    pub secrets_in_use: Mutex<Option<u64>>,
}

impl ServerConfig {
    pub fn new(servers: &dyn ServerSource, name: &ServerName, transport: Transport) -> Self {
        Self {
            transport: Mutex::new(transport),
            options: Mutex::new(servers.connect_options(name)),
            start_timeout: Mutex::new(servers.start_timeout(name)),
            restarted_at: Mutex::new(servers.find(name).and_then(|server| server.restarted_at)),
            secrets_in_use: Mutex::default(),
        }
    }

    /// Whether Troupe implements the server from an OpenAPI document or gRPC descriptors.
    pub fn is_described(&self) -> bool {
        self.transport.lock().is_described()
    }

    /// Whether the server is a child process of the node that runs it.
    pub fn is_process(&self) -> bool {
        placed::is_process(&self.transport.lock())
    }

    /// Whether a restart was requested after the last one that this connection carried out. Returns `true` once per
    /// restart.
    pub fn is_restart_due(&self, restarted_at: Option<Timestamp>) -> bool {
        let mut followed = self.restarted_at.lock();
        let is_due = restarted_at > *followed;
        if is_due {
            *followed = restarted_at;
        }
        is_due
    }

    pub fn settings_digest(&self) -> String {
        let transport = serde_json::to_string(&*self.transport.lock()).unwrap_or_default();
        let (options, restarted_at) = (self.options.lock().clone(), *self.restarted_at.lock());
        hex::encode(Sha256::digest(format!(
            "{transport} {options:?} {restarted_at:?}"
        )))
    }
}
