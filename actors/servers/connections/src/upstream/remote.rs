//! Requests to a server that runs on another node.
//!
//! # Layout
//! - here: the requests, and the state that the caller's node keeps; `relay`: what the server sends meanwhile; `long`: long calls
//! - `asking`: one question to the owner; `replicas`: which replica gets a call; `statuses`: what other nodes have published
//! - `wire`, `long_call_request`: the messages between the nodes

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::task::JoinSet;
use tokio::time::Instant;
use troupe_protocol::cluster::Address;
use troupe_protocol::error::Code;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Descriptor, ListKind, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_protocol::wire::AsJson;

use crate::upstream::addresses::ConnectionAddresses;
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::{CallTable, NewCall};
use crate::upstream::params::Envelope;
use crate::upstream::pooled_server::lists::ListCache;
use crate::upstream::subscriptions::RejectedSubscriptions;
use relay::CallRelay;
use replicas::Replicas;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::frame;
use troupe_runtime::Deadline;
use wire::{EncodedList, SessionNews, UpstreamRequest, UpstreamResponse};

mod asking;
mod long;
pub(super) mod long_call_request;
mod relay;
pub(super) mod replicas;
pub(super) mod statuses;
pub(super) mod wire;

/// How long a server's information for certain clients stays valid, and for how many sets of clients it is kept.
const INFO_AGE_MAX: Duration = Duration::from_secs(60);
const INFOS_MAX: usize = 1_024;

/// A server that runs on another node, and what this node keeps of it.
pub(in crate::upstream) struct RemoteServer {
    pub name: ServerName,
    /// The calls in flight from this node.
    pub calls: Arc<CallTable>,
    /// The callers on this node that wait for long calls, for the server's questions. The runner lists these calls.
    long_calls: Arc<CallTable>,
    /// The server's lists; removed when its owner reports a change.
    pub lists: ListCache,
    pub cluster: ClusterHandle,
    addresses: ConnectionAddresses,
    pub(super) replicas: Replicas,
    message_bytes_max: usize,
    /// The server's information for certain clients, and when it was read.
    infos: Mutex<HashMap<ConnectionKey, (Instant, Arc<UpstreamInfo>)>>,
    /// Answers of clients that are being sent to the server's node.
    answers: Mutex<JoinSet<()>>,
}

/// Why there is no answer, which decides whether the request can be repeated.
#[derive(Debug)]
pub(super) enum RemoteCallError {
    /// The request reached no node that could have executed it: repeating it is harmless.
    NotAsked(UpstreamError),
    /// The owner is about to hand the server over, and accepts no new calls: the next owner will execute the request.
    Moving(UpstreamError),
    /// The owner was lost while it executed the request.
    Lost(UpstreamError),
    Final(UpstreamError),
}

impl RemoteCallError {
    /// The error with which the other node has answered.
    fn answered(error: UpstreamError) -> Self {
        match error {
            UpstreamError::NoOwner {
                code: Code::PlacedElsewhere,
                ..
            } => Self::Moving(error),
            // The node handed the server over in the meantime, or does not know of it yet.
            UpstreamError::Stopped(_) | UpstreamError::NoOwner { .. } | UpstreamError::NotFound(_) => {
                Self::NotAsked(error)
            }
            _ => Self::Final(error),
        }
    }
}

impl RemoteServer {
    pub fn new(
        name: ServerName,
        cluster: ClusterHandle,
        addresses: ConnectionAddresses,
        calls_max: usize,
        message_bytes_max: usize,
    ) -> Self {
        Self {
            calls: Arc::new(CallTable::new(name.clone(), calls_max)),
            long_calls: Arc::new(CallTable::new(name.clone(), calls_max)),
            lists: ListCache::default(),
            replicas: Replicas::default(),
            name,
            cluster,
            addresses,
            message_bytes_max,
            infos: Mutex::default(),
            answers: Mutex::default(),
        }
    }

    /// Makes the owner connect if necessary; returns the server's information.
    pub(super) async fn ready(&self, deadline: Deadline) -> Result<Arc<UpstreamInfo>, RemoteCallError> {
        let address = self.address(&ConnectionKey::SHARED);
        let text = self
            .text(&address, method::INITIALIZE, UpstreamRequest::Ready, deadline)
            .await;
        let text = text.map_err(|error| match error {
            // Only connecting takes this long.
            RemoteCallError::Final(UpstreamError::DeadlineExceeded { server, .. }) => {
                let output = String::new();
                RemoteCallError::Final(UpstreamError::Starting { server, output })
            }
            other => other,
        })?;
        let info = serde_json::from_str(&text).map_err(|error| self.garbled(&error))?;
        Ok(Arc::new(info))
    }

    /// Makes the owner connect for these clients if necessary; returns the information that the server gave them.
    pub(super) async fn ready_for(
        &self,
        connection_key: &ConnectionKey,
        deadline: Deadline,
    ) -> Result<Arc<UpstreamInfo>, RemoteCallError> {
        let known = self.infos.lock().get(connection_key).cloned();
        if let Some((since, info)) = known
            && since.elapsed() < INFO_AGE_MAX
        {
            return Ok(info);
        }
        let question = UpstreamRequest::ReadyFor {
            connection_key: connection_key.clone(),
            client: connection_key.profile.to_capabilities(),
        };
        let address = self.address(connection_key);
        let text = self
            .text(&address, method::INITIALIZE, question, deadline)
            .await?;
        let info: Arc<UpstreamInfo> =
            Arc::new(serde_json::from_str(&text).map_err(|error| self.garbled(&error))?);
        let mut infos = self.infos.lock();
        infos.retain(|_, (since, _)| since.elapsed() < INFO_AGE_MAX);
        if infos.len() < INFOS_MAX {
            infos.insert(connection_key.clone(), (Instant::now(), Arc::clone(&info)));
        }
        Ok(info)
    }

    /// Tells the owner that a call of the shared process needs the newer era.
    pub(super) async fn report_newer_era_needed(&self, deadline: Deadline) -> Result<(), RemoteCallError> {
        let address = self.address(&ConnectionKey::SHARED);
        self.text(&address, method::DISCOVER, UpstreamRequest::NewerEra, deadline)
            .await?;
        Ok(())
    }

    /// The server has restarted or ended: its information may have changed.
    pub fn forget_infos(&self) {
        self.infos.lock().clear();
    }

    /// Makes a request. It is listed among the calls in flight and can be cancelled on this node. Dropping the future
    /// cancels it at the server.
    pub(super) async fn request(
        self: &Arc<Self>,
        method: &str,
        envelope: Envelope<'_>,
        (connection_key, replica): (&ConnectionKey, Option<NodeId>),
        options: &CallOptions,
    ) -> Result<RawReply, RemoteCallError> {
        let call = NewCall {
            method: method.into(),
            name: envelope.subject(method),
            principal: options.principal.clone(),
            correlation_id: troupe_runtime::trace::current().map(|context| context.correlation_id),
            progress: None,
            questions: options.questions.clone(),
            long_call: options.long_call,
        };
        let begun = self.calls.begin_for(options.caller(), call);
        let mut open =
            begun.map_err(|failure| RemoteCallError::Final(failure.into_error(&self.name, method)))?;
        let id = open.id;
        tokio::select! {
            biased;
            reply = self.exchange(id, method, envelope, (connection_key, replica), options) => reply,
            Ok(()) = &mut open.cancelled => Err(RemoteCallError::Final(UpstreamError::Cancelled {
                server: self.name.clone(),
                method: method.to_owned(),
            })),
            waited = self.calls.timed_out(id, options.timeout, options.deadline) => {
                Err(RemoteCallError::Final(self.too_late(method, waited)))
            }
        }
    }

    async fn exchange(
        self: &Arc<Self>,
        call: u64,
        method: &str,
        envelope: Envelope<'_>,
        (connection_key, replica): (&ConnectionKey, Option<NodeId>),
        options: &CallOptions,
    ) -> Result<RawReply, RemoteCallError> {
        let needs_progress = options.needs_progress(method);
        let needs_token = needs_progress && envelope.progress_token().is_none();
        let with_token = needs_token
            .then(|| frame::with_progress_token(envelope.params, call))
            .flatten();
        let params = with_token.as_deref().or(envelope.params);
        let request = wire::request_id(options.caller());
        let address = &route(
            &self.cluster,
            &self.addresses,
            &self.name,
            &connection_key.identity,
            replica,
        );
        let question = UpstreamRequest::Request {
            method: method.to_owned(),
            params: self.text_of(address, method, params, options.deadline).await?,
            principal: AsJson(options.principal.as_deref().cloned()),
            client: options.client.as_str().to_owned(),
            wants_notifications: options.progress.is_some() || needs_progress,
            connection_key: connection_key.clone(),
            asked_in: options.is_of_caller().then_some(request),
            log_level: options.log_level,
        };
        let relay = CallRelay {
            remote: self,
            calls: &self.calls,
            address,
            node: self.owner(address),
            call,
            request,
            caller: options.caller(),
            notifications: options.progress.as_ref(),
            own_token: needs_token.then(|| call.to_string()),
        };
        let (answer, text) = self
            .ask(address, method, question, Some(&relay), options.deadline)
            .await?;
        match answer {
            UpstreamResponse::Result(_) => Ok(RawReply::Result(self.raw(text)?)),
            UpstreamResponse::Error(_) => Ok(RawReply::Error(self.raw(text)?)),
            UpstreamResponse::Text(_) | UpstreamResponse::Done | UpstreamResponse::Failed(_) => {
                Err(self.unexpected(method))
            }
        }
    }

    fn address(&self, connection_key: &ConnectionKey) -> Address {
        route(
            &self.cluster,
            &self.addresses,
            &self.name,
            &connection_key.identity,
            None,
        )
    }

    /// The node that runs the server now.
    fn owner(&self, address: &Address) -> Option<NodeId> {
        match self.cluster.locate(address) {
            ActorLocation::At(node, _) => Some(node),
            ActorLocation::Here(_) | ActorLocation::Nowhere(_) => None,
        }
    }

    pub(super) async fn notify(
        &self,
        method: &str,
        params: Option<&RawValue>,
        connection_key: &ConnectionKey,
        deadline: Deadline,
    ) -> Result<(), RemoteCallError> {
        let address = &self.address(connection_key);
        let params = self.text_of(address, method, params, deadline).await?;
        let question = UpstreamRequest::Notify {
            method: method.to_owned(),
            params,
            connection_key: connection_key.clone(),
        };
        self.ask(address, method, question, None, deadline)
            .await
            .map(|_| ())
    }

    /// The server's list for these clients, and whether it is for them only.
    pub(super) async fn list(
        &self,
        kind: ListKind,
        connection_key: &ConnectionKey,
        deadline: Deadline,
    ) -> Result<(Arc<Vec<Descriptor>>, bool), RemoteCallError> {
        let address = self.address(connection_key);
        let connection_key = connection_key.clone();
        let text = self
            .text(
                &address,
                kind.method(),
                UpstreamRequest::List { kind, connection_key },
                deadline,
            )
            .await?;
        let listed: EncodedList<'_> = serde_json::from_str(&text).map_err(|error| self.garbled(&error))?;
        let items = listed.items.into_iter();
        let items = items.filter_map(|item| Descriptor::read(kind, item)).collect();
        Ok((Arc::new(items), listed.is_private))
    }

    /// Informs the owner which resources these clients on this node subscribe to.
    pub(super) async fn watch(
        &self,
        connection_key: &ConnectionKey,
        uris: &BTreeSet<String>,
        deadline: Deadline,
    ) -> Result<RejectedSubscriptions, RemoteCallError> {
        const WHAT: &str = method::RESOURCES_SUBSCRIBE;
        let uris = serde_json::value::to_raw_value(uris).map_err(|error| self.garbled(&error))?;
        let address = &self.address(connection_key);
        let Some(uris) = self.text_of(address, WHAT, Some(&uris), deadline).await? else {
            return Ok(RejectedSubscriptions::new());
        };
        let text = self
            .text(
                address,
                WHAT,
                UpstreamRequest::Watch {
                    uris,
                    connection_key: connection_key.clone(),
                },
                deadline,
            )
            .await?;
        serde_json::from_str(&text).map_err(|error| self.garbled(&error))
    }

    /// Informs the owner of a change of a session that may have its own process.
    pub async fn announce_session_change(
        &self,
        identity: ConnectionIdentity,
        news: SessionNews,
        deadline: Deadline,
    ) {
        let address = self.addresses.of(&self.name, &identity);
        let question = UpstreamRequest::Session { identity, news };
        let sent = self.ask(&address, "a change of a session", question, None, deadline);
        if let Err(trouble) = sent.await {
            let error = trouble.into_error();
            tracing::debug!(server = %self.name, %error, "cannot send session events to the node that runs the server");
        }
    }
}

/// The address to which a request goes: that of the chosen replica, if any. A replica that is still starting gets none of its own
/// node's requests.
pub(super) fn route(
    cluster: &ClusterHandle,
    addresses: &ConnectionAddresses,
    name: &ServerName,
    identity: &ConnectionIdentity,
    replica: Option<NodeId>,
) -> Address {
    let former_replica = || {
        let placement = cluster.placement_of(name.as_str())?;
        let moving = placement.moving.as_ref()?;
        (moving.starts_first && moving.to == cluster.node_id()).then_some(moving.from)
    };
    match replica.or_else(former_replica) {
        Some(node) if identity.is_shared() => Address::of_replica(name.as_str(), node),
        _ => addresses.of(name, identity),
    }
}

/// Why no node runs a server whose node is away, and what to do.
pub(super) fn why_away(cluster: &ClusterHandle, name: &ServerName, address: &Address) -> Option<Failure> {
    let membership = cluster.membership();
    let placement = address.placement_in(&membership.placements)?;
    let node = *placement.nodes.first()?;
    let stays = placement.stays.as_ref()?;
    if membership.is_alive(node) {
        return None;
    }
    let node = membership
        .members
        .get(&node)
        .map(|member| member.name.to_string());
    let remedy = FailureRemedy::Move {
        server: name.clone(),
        may_start_node: node.is_some(),
    };
    Some(
        Failure::new(FailureCause::NodeAway { node })
            .with_server_text(stays)
            .with_remedy(remedy),
    )
}
