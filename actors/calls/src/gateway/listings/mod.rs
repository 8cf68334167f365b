//! What each server has to offer, gathered for an aggregate list.
//!
//! No client waits longer than the limit. A server that is late, or moves to another node, is answered for by its stored list: a
//! call would wait for it, too. Its list is still read to the end, and clients are notified if it differs from what they got. Until
//! then, they do not wait for it again. A server that has failed, or has no stored list, is [named](super::unavailable).
//! [`wait`] says which servers a list does not wait for, and [`client_lists`] which lists depend on the client.

pub(super) mod client_lists;
pub(super) mod wait;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::time::timeout_at;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_connections::upstream::{OnBehalfOf, is_same_list};
use troupe_outbound::UpstreamError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::{Descriptor, ListKind, Profile};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamState;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;

use self::client_lists::ListClient;
use self::wait::{GRACE_PERIOD, ListWaitPolicy};
use super::GatewayLimits;
use super::permitted::ServerDirectory;
use crate::sessions::messages::SessionsHandle;
use crate::translation::merge::{MissingReason, PagePosition, ServerListing};

/// Timeout for reading a list in the background.
const LIST_TIME_MAX: Duration = Duration::from_secs(60);

type ListItems = Result<(Arc<Vec<Descriptor>>, Option<Duration>), MissingReason>;
type ListReads = FuturesUnordered<BoxFuture<'static, (ServerName, ListItems)>>;

/// Identifies the requests that wait for the same answer.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct ReadKey {
    server: ServerName,
    kind: ListKind,
    profile: Profile,
    /// The identity of the principal, if principals have separate connections to the server.
    owner: Option<String>,
}

/// The reads that continue after a client has stopped waiting for them. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct OverdueReads(Arc<Mutex<HashSet<ReadKey>>>);

/// One of them, until it is dropped.
struct OverdueRead {
    key: ReadKey,
    reads: OverdueReads,
    /// What the client got instead; `None` if the server was missing.
    served: Option<Arc<Vec<Descriptor>>>,
}

impl OverdueReads {
    fn begin(&self, key: ReadKey, served: &ListItems) -> OverdueRead {
        self.0.lock().insert(key.clone());
        OverdueRead {
            key,
            reads: self.clone(),
            served: served.as_ref().ok().map(|(items, _)| Arc::clone(items)),
        }
    }
}

impl OverdueRead {
    /// Ends the read, and says whether its client got something else.
    fn differs_from(self, answered: &ListItems) -> bool {
        let served = self.served.as_deref().map(Vec::as_slice);
        match (served, answered) {
            (Some(served), Ok((items, _))) => !is_same_list(served, items),
            (None, Err(_)) => false,
            (Some(_), Err(_)) | (None, Ok(_)) => true,
        }
    }
}

impl Drop for OverdueRead {
    fn drop(&mut self) {
        self.reads.0.lock().remove(&self.key);
    }
}

/// The reads of one request.
#[derive(Default)]
struct PendingLists {
    reads: ListReads,
    unanswered: HashSet<ServerName>,
    listings: Vec<ServerListing<Vec<Descriptor>>>,
}

impl PendingLists {
    /// Collects answers until the deadline, or until only optional servers have not answered.
    async fn collect_answers(&mut self, deadline: Deadline, optional: &HashSet<ServerName>) {
        while !self.unanswered.is_subset(optional) {
            let Ok(Some((server, items))) = timeout_at(deadline.instant(), self.reads.next()).await else {
                return;
            };
            self.unanswered.remove(&server);
            self.listings.push(listing(&server, items));
        }
    }
}

/// Reads the lists of servers, and knows which are late.
#[derive(Clone)]
pub(super) struct ListReader {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub sessions: SessionsHandle,
    pub limits: GatewayLimits,
    pub overdue_reads: OverdueReads,
    pub wait_policy: OpaqueArc<ListWaitPolicy>,
    pub directory: OpaqueArc<ServerDirectory>,
}

impl ListReader {
    /// What each server has, sorted by server, from the page's beginning on.
    pub(super) async fn listings(
        &self,
        kind: ListKind,
        start: &PagePosition,
        whose: &ListClient,
    ) -> Vec<ServerListing<Vec<Descriptor>>> {
        self.listings_of(kind, self.servers_from(start), Some(whose))
            .await
    }

    /// What each of these servers has, sorted by server: for this client, where servers have that for each.
    pub(super) async fn listings_of(
        &self,
        kind: ListKind,
        servers: Vec<ServerName>,
        whose: Option<&ListClient>,
    ) -> Vec<ServerListing<Vec<Descriptor>>> {
        let wait = self.limits.list_wait;
        let mut listings = Vec::new();
        let mut asked = Vec::new();
        for server in servers {
            if whose.is_some_and(|client| !self.directory.shows(&client.principal, &server)) {
                continue;
            }
            if self.is_overdue(&server, kind, whose) {
                let items = self.not_in_time(&server, kind, whose, wait).await;
                listings.push(listing(&server, items));
            } else {
                asked.push(server);
            }
        }
        let deadline = Deadline::within(wait);
        let mut pending = self.begin_reads(kind, asked, whose);
        let mut optional = HashSet::new();
        pending
            .collect_answers(Deadline::within(wait.min(GRACE_PERIOD)), &optional)
            .await;
        for server in pending.unanswered.clone() {
            if self.is_optional(&server, kind, whose).await {
                optional.insert(server);
            }
        }
        pending.collect_answers(deadline, &optional).await;
        listings.extend(self.stop_waiting(pending, kind, whose, wait).await);
        listings.sort_by(|a, b| a.server.cmp(&b.server));
        listings
    }

    /// Asks all these servers, and waits so long for them. The client must have access to them.
    pub(super) async fn ask_for_lists(
        &self,
        kind: ListKind,
        servers: Vec<ServerName>,
        whose: Option<&ListClient>,
        wait: Duration,
    ) -> Vec<ServerListing<Vec<Descriptor>>> {
        let mut pending = self.begin_reads(kind, servers, whose);
        pending
            .collect_answers(Deadline::within(wait), &HashSet::new())
            .await;
        self.stop_waiting(pending, kind, whose, wait).await
    }

    fn begin_reads(
        &self,
        kind: ListKind,
        servers: Vec<ServerName>,
        whose: Option<&ListClient>,
    ) -> PendingLists {
        let mut pending = PendingLists::default();
        for server in servers {
            pending.unanswered.insert(server.clone());
            pending
                .reads
                .push(Box::pin(self.clone().read(server, kind, whose.cloned())));
        }
        pending
    }

    /// Whether a list does not wait for this server after the grace period.
    async fn is_optional(&self, server: &ServerName, kind: ListKind, whose: Option<&ListClient>) -> bool {
        let key = self.read_key(server, kind, whose);
        if self.wait_policy.is_still_late(&key) {
            return true;
        }
        self.wait_policy.prefers_stored_list(&key) && self.stored(server, kind, whose).await.is_some()
    }

    /// The listings of all asked servers. The reads that have not ended continue in the background.
    async fn stop_waiting(
        &self,
        pending: PendingLists,
        kind: ListKind,
        whose: Option<&ListClient>,
        wait: Duration,
    ) -> Vec<ServerListing<Vec<Descriptor>>> {
        let PendingLists {
            reads,
            unanswered,
            mut listings,
        } = pending;
        let mut overdue = HashMap::new();
        for server in unanswered {
            let items = self.not_in_time(&server, kind, whose, wait).await;
            let key = self.read_key(&server, kind, whose);
            self.wait_policy.note_late(key.clone());
            overdue.insert(server.clone(), self.overdue_reads.begin(key, &items));
            listings.push(listing(&server, items));
        }
        if !overdue.is_empty() {
            self.read_to_the_end(kind, reads, overdue);
        }
        listings
    }

    fn read_to_the_end(
        &self,
        kind: ListKind,
        mut reads: ListReads,
        mut overdue: HashMap<ServerName, OverdueRead>,
    ) {
        let upstreams = self.upstreams.clone();
        self.sessions.finish(Box::pin(async move {
            while let Some((server, items)) = reads.next().await {
                let read = overdue.remove(&server);
                if read.is_some_and(|read| read.differs_from(&items)) {
                    upstreams.lists().announce(&server, kind).await;
                }
            }
        }));
    }

    /// The servers to ask: those enabled, and the built-in one.
    pub(super) fn servers_from(&self, start: &PagePosition) -> Vec<ServerName> {
        let view = self.registry.view();
        let enabled = view.enabled().map(|entry| entry.name.clone());
        let mut servers: Vec<ServerName> = enabled
            .filter(|server| server.as_str() >= start.server.as_str())
            .collect();
        if start.server.is_empty() {
            servers.extend(ServerName::new(BUILTIN_SERVER).ok());
        }
        servers
    }

    fn is_overdue(&self, server: &ServerName, kind: ListKind, whose: Option<&ListClient>) -> bool {
        let overdue = self.overdue_reads.0.lock();
        // Nearly always empty: requests then need no key.
        !overdue.is_empty() && overdue.contains(&self.read_key(server, kind, whose))
    }

    fn read_key(&self, server: &ServerName, kind: ListKind, whose: Option<&ListClient>) -> ReadKey {
        let registered = self.registry.load();
        let is_shared = registered
            .entry(server.as_str())
            .is_none_or(|entry| entry.operation.sharing.is_shared() && entry.operation.accounts.are_shared());
        let mut owner = None;
        if !is_shared {
            owner = whose.map(|client| client.principal.identity());
        }
        ReadKey {
            server: server.clone(),
            kind,
            profile: whose.map_or(Profile::NONE, |client| client.profile),
            owner,
        }
    }

    async fn read(
        self,
        server: ServerName,
        kind: ListKind,
        whose: Option<ListClient>,
    ) -> (ServerName, ListItems) {
        let whose = whose.as_ref();
        let upstreams = &self.upstreams;
        let audience = whose.map_or(Audience::Others, |client| Audience::of(&client.principal));
        // A server that has a stored list is asked even now: if it was connected a moment ago, the read waits as a call does.
        if let Some(missing) = self.pausing(&server, audience)
            && self.stored(&server, kind, whose).await.is_none()
        {
            return (server, Err(missing));
        }
        let error = match self.live_list(&server, kind, whose).await {
            Ok(items) => {
                self.wait_policy.note_answer(&server, kind);
                let ttl = upstreams.list_ttl(&server, kind);
                return (server, Ok((items, ttl)));
            }
            Err(error) => error,
        };
        if self.is_unanswered(&server, &error)
            && let Some(stored) = self.stored(&server, kind, whose).await
        {
            return (server, stored);
        }
        let missing = MissingReason {
            code: Coded::code(&error),
            reason: upstreams.diagnostics().error_for(audience, error).to_string(),
        };
        (server, Err(missing))
    }

    /// Why a server has failed, during the pause before its next attempt. Afterwards it is asked again, which starts that attempt.
    fn pausing(&self, server: &ServerName, audience: Audience) -> Option<MissingReason> {
        match self.upstreams.diagnostics().state(server, audience) {
            UpstreamState::Waiting {
                reason,
                attempts,
                retry_in_ms,
                ..
            } if attempts > 0 && retry_in_ms > 0 => Some(MissingReason {
                code: Code::UpstreamUnreachable,
                reason,
            }),
            _ => None,
        }
    }

    async fn live_list(
        &self,
        server: &ServerName,
        kind: ListKind,
        whose: Option<&ListClient>,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        let deadline = Deadline::within(LIST_TIME_MAX);
        let upstreams = &self.upstreams;
        if let Some(client) = whose
            && let Some(items) = upstreams
                .list_of_account(server, &client.principal, kind, deadline)
                .await?
        {
            let of_account = upstreams.get_as(server, &client.on_behalf_of(), deadline).await?;
            let own = self.own_list(&of_account, kind, client, deadline).await;
            return Ok(own.unwrap_or(items));
        }
        let upstream = upstreams.get(server, deadline).await?;
        let items = upstream.list(kind, deadline).await?;
        let Some(client) = whose else {
            return Ok(items);
        };
        if upstreams.has_personal_accounts(server) {
            return Ok(items);
        }
        if let Some(own) = self.own_list(&upstream, kind, client, deadline).await {
            return Ok(own);
        }
        let is_private = upstreams.list_is_private(server, kind);
        let caller = client.on_behalf_of();
        if (is_private && !upstreams.starts_with_common_list(server, is_private, &caller))
            || upstreams.is_administrators_list(server, kind, &items, &caller)
        {
            // The list depends on the person, so one connection reads it for all of the person's windows.
            let person = OnBehalfOf {
                window: None,
                ..OnBehalfOf::principal(&client.principal)
            };
            let own = upstreams.for_clients(upstream, &person, deadline).await?;
            return own.list(kind, deadline).await;
        }
        Ok(items)
    }

    /// Whether an error means that the answer is delayed, and not that the server has failed or refuses the caller.
    fn is_unanswered(&self, server: &ServerName, error: &UpstreamError) -> bool {
        let upstreams = &self.upstreams;
        let state = upstreams.diagnostics().state(server, Audience::Others);
        if matches!(state, UpstreamState::Waiting { .. }) {
            return false;
        }
        match error {
            UpstreamError::Rejected { .. } => false,
            // A server that refuses the handshake of an account has this error, too.
            UpstreamError::Unreachable { .. } => upstreams.is_shared_process(server),
            _ => matches!(
                error.code(),
                Code::NodeUnreachable
                    | Code::PlacedElsewhere
                    | Code::ShuttingDown
                    | Code::UpstreamDied
                    | Code::UpstreamTimeout
                    | Code::UpstreamUnreachable
            ),
        }
    }

    /// The stored list of a server that has not answered within this time, or why its list is missing.
    async fn not_in_time(
        &self,
        server: &ServerName,
        kind: ListKind,
        whose: Option<&ListClient>,
        waited: Duration,
    ) -> ListItems {
        if let Some(stored) = self.stored(server, kind, whose).await {
            return stored;
        }
        Err(
            match self.upstreams.diagnostics().state(server, Audience::Others) {
                UpstreamState::Idle | UpstreamState::Connecting { .. } => MissingReason {
                    code: Code::UpstreamUnreachable,
                    reason: format!("server {server} is still starting"),
                },
                _ => MissingReason {
                    code: Code::UpstreamTimeout,
                    reason: format!(
                        "server {server} did not respond to {} within {} ms",
                        kind.method(),
                        waited.as_millis()
                    ),
                },
            },
        )
    }

    /// The stored list of an enabled server for this client, which must not cache it.
    async fn stored(
        &self,
        server: &ServerName,
        kind: ListKind,
        whose: Option<&ListClient>,
    ) -> Option<ListItems> {
        if !self.directory.knows(server.as_str()) {
            return None;
        }
        let caller = whose.map(|client| OnBehalfOf {
            profile: client.profile,
            ..OnBehalfOf::principal(&client.principal)
        });
        let upstreams = &self.upstreams;
        let items = upstreams
            .lists()
            .stored_list(server, kind, caller.as_ref())
            .await?;
        Some(Ok((items, Some(Duration::ZERO))))
    }
}

fn listing(server: &ServerName, items: ListItems) -> ServerListing<Vec<Descriptor>> {
    let shown = if server.as_str() == BUILTIN_SERVER {
        ""
    } else {
        server.as_str()
    };
    match items {
        Ok((items, ttl)) => ServerListing {
            ttl,
            ..ServerListing::of(shown, Ok(items))
        },
        Err(missing) => ServerListing::of(shown, Err(missing)),
    }
}
