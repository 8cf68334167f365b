//! Puts the pool, its actors and its services for other nodes together.

use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use tokio::sync::broadcast;
use troupe_cluster::ClusterHandle;
use troupe_logins::{BearerTokens, Logins};
use troupe_outbound::sources::{SecretSource, ServerSource};
use troupe_policy::CallSource;
use troupe_protocol::id::ActorPath;
use troupe_runtime::{ChildSpec, Mailbox, OpaqueArc, SupervisorSpec, System};

use crate::upstream::addresses::ConnectionAddresses;
use crate::upstream::call::handle::UpstreamsHandle;
use crate::upstream::call::handle::windows::serve_window_reports;
use crate::upstream::connection_key::{ConnectionIdentity, address_of};
use crate::upstream::host::UpstreamsHost;
use crate::upstream::lifecycle::starter::ConnectionStarter;
use crate::upstream::logs::ServerLogs;
use crate::upstream::long::LongCallRunners;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::accounts::{AccountBearers, RejectedAccounts};
use crate::upstream::pool::finishing::FinishingServers;
use crate::upstream::pool::token_exchange::TokenExchanges;
use crate::upstream::remote::statuses::RemoteStatuses;
use crate::upstream::transport::endpoint::UpstreamSettings;

/// Capacity of the event channel: events buffered for a slow subscriber.
const EVENTS_MAX: usize = 1_024;
/// Capacity of the starter's mailbox.
const STARTER_MESSAGES_MAX: u32 = 4_096;
/// The last segment of the starter's path: no server can have this name.
const STARTER: &str = ".starter";
/// The same for the actor of long calls.
const RUNNERS_MESSAGES_MAX: u32 = 4_096;
const RUNNERS: &str = ".long_calls";

impl UpstreamsHandle {
    /// Builds the supervisor of all upstream actors at `path`, and the handle to them.
    pub fn build(
        system: &System,
        path: ActorPath,
        settings: UpstreamSettings,
        servers: Arc<dyn ServerSource>,
        secrets: Arc<dyn SecretSource>,
        cluster: ClusterHandle,
    ) -> (Self, ChildSpec) {
        let starter = Mailbox::new(system, path.child(STARTER), STARTER_MESSAGES_MAX);
        let runners = Mailbox::new(system, path.child(RUNNERS), RUNNERS_MESSAGES_MAX);
        let supervisor = SupervisorSpec::new(system, path).stops_together();
        let gate = Arc::default();
        let connection_pool = OpaqueArc::new(UpstreamConnectionPool {
            system: system.clone(),
            addresses: ConnectionAddresses {
                servers: Arc::clone(&servers),
                gate: Arc::clone(&gate),
            },
            gate,
            settings: Arc::new(settings),
            servers: Arc::clone(&servers),
            logins: Logins::new(Arc::clone(&secrets)),
            bearers: Arc::new(BearerTokens::new(
                servers,
                Arc::clone(&secrets),
                cluster.clone(),
                |server| address_of(server, &ConnectionIdentity::Everybody),
            )),
            secrets,
            supervisor: supervisor.handle(),
            events: broadcast::Sender::new(EVENTS_MAX),
            shared: ArcSwap::default(),
            dedicated: ArcSwap::default(),
            remotes: ArcSwap::default(),
            remote_statuses: RemoteStatuses::default(),
            news: Arc::default(),
            cluster,
            leaving: Arc::default(),
            finishing: FinishingServers::default(),
            processes: Default::default(),
            watches: Arc::default(),
            announced_list_changes: Arc::default(),
            logs: ServerLogs::default(),
            builtins: ArcSwap::default(),
            account_bearers: AccountBearers::default(),
            rejected_accounts: RejectedAccounts::default(),
            exchanges: TokenExchanges::default(),
            account_secrets: Default::default(),
            ui_url: OnceLock::new(),
            starter: starter.clone(),
            runners: runners.clone(),
            open_sessions: OnceLock::new(),
            open_windows: Arc::default(),
            stored_instructions: OnceLock::new(),
        });
        UpstreamsHost::register(&connection_pool);
        serve_window_reports(&connection_pool);
        let of_starter = connection_pool.clone();
        let child = ChildSpec::actor(starter, move || ConnectionStarter::new(of_starter.clone()));
        let of_runners = connection_pool.clone();
        let runners = ChildSpec::actor(runners, move || LongCallRunners(of_runners.clone()));
        (
            Self {
                connection_pool,
                source: CallSource::default(),
            },
            ChildSpec::supervisor(supervisor.child(child).child(runners)),
        )
    }
}
