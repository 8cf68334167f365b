//! Where the cluster runs a server, as one connection sees it.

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

pub(in crate::upstream) struct ServerPlacement {
    /// Decides which node holds the connection, if the server is placed.
    pub address: Address,
    pub cluster: ClusterHandle,
    pub news: Arc<SharedStatus>,
    pub leaving: Arc<Leaving>,
    was_further_replica: AtomicBool,
}

impl ServerPlacement {
    pub fn new(pool: &UpstreamConnectionPool, address: Address) -> Self {
        Self {
            address,
            cluster: pool.cluster.clone(),
            news: Arc::clone(&pool.news),
            leaving: Arc::clone(&pool.leaving),
            was_further_replica: AtomicBool::new(false),
        }
    }

    pub fn is_here(&self) -> bool {
        matches!(self.cluster.locate(&self.address), ActorLocation::Here(_))
    }

    /// Whether the replica on another node speaks for the server.
    pub fn is_further_replica(&self) -> bool {
        let (membership, own) = (self.cluster.membership(), self.cluster.node_id());
        let placement = self.address.placement_in(&membership.placements);
        placement.is_some_and(|placement| placement.runs_on(own))
            && self.address.owner(&membership).is_some_and(|first| first != own)
    }

    /// Remembers that another replica speaks for the server, if one does.
    pub fn note_replica(&self) {
        self.was_further_replica
            .fetch_or(self.is_further_replica(), Ordering::AcqRel);
    }

    /// Returns `true` once after this replica has become the one that speaks for the server.
    pub fn has_become_first_replica(&self) -> bool {
        let is_further = self.is_further_replica();
        self.was_further_replica.swap(is_further, Ordering::AcqRel) && !is_further
    }
}
