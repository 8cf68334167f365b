//! The owner's side: answers requests of other nodes, takes over servers that move to this node, and hands over those
//! that leave it. `interim_messages` has the notifications and questions that precede a reply.

mod interim_messages;

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_cluster::dispatcher::OwnershipCheck;
use troupe_cluster::pieces::send_ahead;
use troupe_cluster::{ActorLocation, EntityContext, EntityHost, NewWork, PartialSender, ServiceError};
use troupe_outbound::UpstreamError;
use troupe_protocol::cluster::{EntityKind, Epoch};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, Profile};
use troupe_protocol::server::ServerName;
use troupe_runtime::result_memory::holding;
use troupe_runtime::{Deadline, OpaqueArc};

use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::questions::QuestionsTo;
use crate::upstream::long::run_here;
use crate::upstream::params::Envelope;
use crate::upstream::placed::leaving::{await_short_calls, finish_calls, moving_away};
use crate::upstream::placed::news::RPC;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::finishing::{end, may_finish};
use crate::upstream::pool::messages::{StarterMessage, WaitingCaller};
use crate::upstream::pooled_server::{PooledServer, newer_era};
use crate::upstream::remote::long_call_request::LongCallRequest;
use crate::upstream::remote::wire::{
    ANSWERS, EncodedList, PartialResponse, RequestText, UpstreamRequest, UpstreamResponse, UpstreamResult,
    caller_of, in_format,
};
use crate::upstream::watch::watch_for_node;
use interim_messages::{ForwardedQuestions, InterimMessages, PendingQuestions};

/// A server's next node waits for running calls until they have this age. Everything else that moves waits as long.
const HAND_OVER_DELAY_MAX: Duration = Duration::from_secs(4);
/// Interval at which the calls in flight are checked.
const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Time for the starter to finish its current work when servers are handed over.
const STARTER_TIME_MAX: Duration = Duration::from_secs(2);
/// Capacity of the queue of notifications that one request sends to the node that made it.
const NOTIFICATIONS_MAX: usize = 1_024;
/// Limit for all texts that arrive in pieces, in bytes, and the time for them to arrive.
const UPLOADS_BYTES_MAX: usize = 128 * 1024 * 1024;
const UPLOAD_TIME_MAX: Duration = Duration::from_secs(60);

/// Runs the servers that this node owns.
pub(in crate::upstream) struct UpstreamsHost {
    /// Weak: the cluster holds this, and the family holds the cluster.
    connection_pool: Weak<UpstreamConnectionPool>,
    uploads: Arc<Uploads>,
    asked: Arc<PendingQuestions>,
}

impl UpstreamsHost {
    /// Registers this node as a possible owner, and publishes its news to the other nodes.
    pub fn register(connection_pool: &OpaqueArc<UpstreamConnectionPool>) {
        let host = Self {
            connection_pool: connection_pool.downgrade(),
            uploads: Arc::default(),
            asked: Arc::default(),
        };
        let uploads = Arc::clone(&host.uploads);
        let asked = Arc::clone(&host.asked);
        connection_pool
            .cluster
            .serve(ANSWERS, move |(server, question), _| {
                let uploads = Arc::clone(&uploads);
                let asked = Arc::clone(&asked);
                async move {
                    let host_state = HostState {
                        uploads: &uploads,
                        asked: &asked,
                    };
                    match host_state.take(&server, question) {
                        ControlFlow::Break(answered) => Ok(answered),
                        ControlFlow::Continue(_) => {
                            let detail = "the request is not a response of a client".to_owned();
                            Err(ServiceError::new(Code::Internal, detail))
                        }
                    }
                }
            });
        connection_pool.cluster.host(EntityKind::Upstream, Arc::new(host));
        connection_pool.news.serve(&connection_pool.cluster, RPC);
    }
}

impl EntityHost for UpstreamsHost {
    type Request = UpstreamRequest;

    fn ask(
        &self,
        key: String,
        question: UpstreamRequest,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<UpstreamResult, ServiceError>> {
        let connection_pool = OpaqueArc::upgrade(&self.connection_pool);
        let uploads = Arc::clone(&self.uploads);
        let asked = Arc::clone(&self.asked);
        Box::pin(async move {
            let connection_pool = connection_pool.ok_or_else(ServiceError::stopping)?;
            // The key of a person's connection is `SERVER/PERSON`.
            let server = ServerName::new(key.split_once('/').map_or(&*key, |(server, _)| server))
                .map_err(|error| ServiceError::new(Code::InvalidServerName, error.to_string()))?;
            let host_state = HostState {
                uploads: &uploads,
                asked: &asked,
            };
            let answered = match question {
                UpstreamRequest::LongCall {
                    order,
                    params,
                    asked_in,
                    takes_questions,
                } => {
                    let params = uploads.raw(&server, params);
                    let asking = takes_questions.then(|| ForwardedQuestions::new(&asked, asked_in));
                    Box::pin(run_long(
                        &connection_pool,
                        &server,
                        &order,
                        params,
                        asking,
                        &context.parts,
                    ))
                    .await
                }
                question => {
                    holding(pin!(answer(
                        &connection_pool,
                        &host_state,
                        &server,
                        question,
                        &context
                    )))
                    .await
                }
            };
            Ok(in_format(connection_pool.cluster.membership().format(), answered))
        })
    }

    fn settle(&self, _: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        let connection_pool = OpaqueArc::upgrade(&self.connection_pool);
        Box::pin(async move {
            if let Some(connection_pool) = connection_pool {
                hand_over(&connection_pool, &owned).await;
                // A rejected message is recorded as a dead letter. The first call also starts the server.
                let _ = connection_pool.starter.tell(StarterMessage::TakeOver);
            }
        })
    }

    fn finish_work(&self, new_work: NewWork, deadline: Deadline) -> BoxFuture<'static, ()> {
        let connection_pool = OpaqueArc::upgrade(&self.connection_pool);
        Box::pin(async move {
            if let Some(connection_pool) = connection_pool {
                match new_work {
                    NewWork::Waits => finish_calls(&connection_pool, deadline).await,
                    NewWork::Runs => await_short_calls(&connection_pool, deadline.remaining()).await,
                }
            }
        })
    }

    fn count(&self) -> usize {
        let Some(connection_pool) = OpaqueArc::upgrade(&self.connection_pool) else {
            return 0;
        };
        let all = connection_pool.all();
        // A drain does not wait for servers that cannot leave.
        let membership = connection_pool.cluster.membership();
        let stays = |pooled_server: &PooledServer| {
            let placement = pooled_server
                .placement
                .address
                .placement_in(&membership.placements);
            placement.is_some_and(|placement| placement.stays.is_some())
        };
        let placed = all
            .iter()
            .filter(|pooled_server| pooled_server.is_placed() && !stays(pooled_server));
        let addresses: HashSet<_> = placed
            .map(|pooled_server| &pooled_server.placement.address)
            .collect();
        addresses.len()
    }
}

/// State that is kept between two questions of another node.
struct HostState<'a> {
    uploads: &'a Uploads,
    asked: &'a Arc<PendingQuestions>,
}

impl HostState<'_> {
    /// Takes a message for a request in progress, which needs no server. Any other question continues.
    fn take(
        &self,
        server: &ServerName,
        question: UpstreamRequest,
    ) -> ControlFlow<UpstreamResult, UpstreamRequest> {
        ControlFlow::Break(match question {
            UpstreamRequest::Piece { upload, text } => self
                .uploads
                .add(server, upload, &text)
                .map(|()| UpstreamResponse::Done),
            UpstreamRequest::Answered {
                request,
                number,
                line,
            } => self.uploads.raw(server, Some(line)).map(|line| {
                if let (Some(line), Some(question)) = (line, self.asked.take(request, number)) {
                    question.answer_with_line(text_of(line));
                }
                UpstreamResponse::Done
            }),
            other => return ControlFlow::Continue(other),
        })
    }
}

async fn answer(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    host_state: &HostState<'_>,
    server: &ServerName,
    question: UpstreamRequest,
    context: &EntityContext,
) -> UpstreamResult {
    let deadline = context.deadline;
    let raw = |text: Option<RequestText>| host_state.uploads.raw(server, text);
    let question = match host_state.take(server, question) {
        ControlFlow::Break(answered) => return answered,
        ControlFlow::Continue(question) => question,
    };
    let question = match question {
        UpstreamRequest::Session { identity, news } => {
            connection_pool.session_changed(&identity, news);
            return Ok(UpstreamResponse::Done);
        }
        UpstreamRequest::Watch { uris, connection_key } => {
            let uris = raw(Some(uris))?.map(text_of).unwrap_or_default();
            return watch(connection_pool, server, &connection_key, &uris, context).await;
        }
        other => other,
    };
    if let UpstreamRequest::Request { method, params, .. } = &question
        && connection_pool.leaving.holds_back(method)
    {
        host_state.uploads.discard(params.as_ref());
        return Err(moving_away(server));
    }
    let mut key = connection_key_of(&question);
    // The asking node may have an older entry of the server, or another release.
    if matches!(question, UpstreamRequest::ReadyFor { .. }) && connection_pool.is_surplus(server, &key) {
        key = ConnectionKey::of_identity(key.identity);
    }
    let pooled_server = connection_pool.server_for(server, &key, deadline).await?;
    match question {
        UpstreamRequest::NewerEra => {
            let info = newer_era::note_need(&pooled_server, deadline).await?;
            as_json(&*info, &context.parts).await
        }
        UpstreamRequest::Ready | UpstreamRequest::ReadyFor { .. } => {
            as_json(&*pooled_server.ready(deadline).await?.info, &context.parts).await
        }
        UpstreamRequest::Request {
            method,
            params,
            principal,
            client,
            wants_notifications,
            connection_key,
            asked_in,
            log_level,
        } => {
            let params = raw(params)?;
            let client = RawValue::from_string(client)
                .map(ClientCapabilities::new)
                .unwrap_or_default();
            let (sender, notifications) = mpsc::channel(NOTIFICATIONS_MAX);
            let (to, questions) = QuestionsTo::channel(profile_of(&connection_key, &client));
            let options = CallOptions {
                principal: principal.0.map(Arc::new),
                progress: wants_notifications.then_some(sender),
                client,
                questions: asked_in.map(|_| to),
                log_level,
                caller: asked_in.map(caller_of),
                // Without a source: the caller's node has recorded the call.
                ..CallOptions::own(deadline)
            };
            let request =
                pooled_server.request_for_client(&method, Envelope::read(params.as_deref()), options);
            let interim_messages = InterimMessages {
                notifications,
                questions,
                asking: asked_in.map(|request| ForwardedQuestions::new(host_state.asked, request)),
            };
            match interim_messages.until(request, &context.parts).await? {
                RawReply::Result(result) => Ok(UpstreamResponse::Result(
                    pieces(text_of(result), &context.parts).await,
                )),
                RawReply::Error(error) => Ok(UpstreamResponse::Error(
                    pieces(text_of(error), &context.parts).await,
                )),
            }
        }
        UpstreamRequest::Notify { method, params, .. } => {
            let params = raw(params)?;
            pooled_server.notify(&method, params.as_deref(), deadline).await?;
            Ok(UpstreamResponse::Done)
        }
        UpstreamRequest::List { kind, .. } => {
            let items = pooled_server.list(kind, deadline).await?;
            let listed = EncodedList {
                items: items.iter().map(|item| &*item.raw).collect(),
                is_private: pooled_server.lists.is_private(kind),
            };
            as_json(&listed, &context.parts).await
        }
        UpstreamRequest::Logs => as_json(&pooled_server.log.lines(), &context.parts).await,
        UpstreamRequest::Piece { .. }
        | UpstreamRequest::Answered { .. }
        | UpstreamRequest::Watch { .. }
        | UpstreamRequest::LongCall { .. }
        | UpstreamRequest::Session { .. } => Ok(UpstreamResponse::Done),
    }
}

/// Runs a long call of another node, and forwards notifications and questions while that node listens.
async fn run_long(
    connection_pool: &UpstreamConnectionPool,
    server: &ServerName,
    order: &str,
    params: Result<Option<Box<RawValue>>, UpstreamError>,
    asking: Option<ForwardedQuestions>,
    parts: &PartialSender,
) -> UpstreamResult {
    if connection_pool.leaving.is_begun() {
        return Err(moving_away(server));
    }
    let order: LongCallRequest =
        serde_json::from_str(order).map_err(|error| UpstreamError::InvalidNodeMessage {
            server: server.clone(),
            reason: error.to_string(),
        })?;
    let (sender, notifications) = mpsc::channel(NOTIFICATIONS_MAX);
    let (to, questions) = QuestionsTo::channel(profile_of(&order.connection_key, &order.client()));
    let listener = WaitingCaller {
        notifications: Some(sender.downgrade()),
        questions: asking.is_some().then_some(to),
    };
    let running = run_here(connection_pool, order, params?.unwrap_or_default(), listener);
    let interim_messages = InterimMessages {
        notifications,
        questions,
        asking,
    };
    interim_messages.until(running, parts).await?;
    Ok(UpstreamResponse::Done)
}

/// Answers with a value as JSON text.
async fn as_json(value: &(impl Serialize + Sync), parts: &PartialSender) -> UpstreamResult {
    let text = serde_json::to_string(value).unwrap_or_default();
    Ok(UpstreamResponse::Text(pieces(text, parts).await))
}

/// Sends the beginning of a long text in pieces; returns the rest, which fits into the answer.
async fn pieces(text: String, parts: &PartialSender) -> String {
    send_ahead(text, parts, PartialResponse::Piece).await
}

fn text_of(raw: Box<RawValue>) -> String {
    Box::<str>::from(raw).into_string()
}

/// Stops the servers that this node no longer owns.
///
/// A node without a lease may soon get it back, with the same servers, or lose them to other nodes. So its servers
/// are suspended, and continue or end when the result is known.
async fn hand_over(connection_pool: &OpaqueArc<UpstreamConnectionPool>, owned: &OwnershipCheck) {
    if !connection_pool.cluster.holds_lease() {
        // Other nodes start these servers shortly after the lease ends, so nothing may wait before this.
        release_foreign(connection_pool, owned).await;
    }
    // The starter's current work began before the change. It rejects later work itself.
    let fence = connection_pool
        .starter
        .ask(StarterMessage::Settled, Deadline::within(STARTER_TIME_MAX));
    if let Err(error) = fence.await {
        tracing::debug!(%error, "the starter did not respond while servers were moving");
    }
    let all = connection_pool.all();
    let suspended = all
        .iter()
        .filter(|pooled_server| pooled_server.phase.is_suspended());
    for pooled_server in suspended
        .filter(|pooled_server| owned(&pooled_server.placement.address.key) && pooled_server.may_run())
    {
        pooled_server.suspend(false);
    }
    release_foreign(connection_pool, owned).await;
    for pooled_server in connection_pool.shared.load().values() {
        pooled_server.follow_first_replica();
    }
}

/// Suspends servers while their owner is unknown, and ends those that other nodes own.
async fn release_foreign(connection_pool: &OpaqueArc<UpstreamConnectionPool>, owned: &OwnershipCheck) {
    let is_foreign = |pooled_server: &PooledServer| {
        if !pooled_server.is_placed() || owned(&pooled_server.placement.address.key) {
            return false;
        }
        match connection_pool.cluster.locate(&pooled_server.placement.address) {
            ActorLocation::Here(_) => false,
            ActorLocation::At(..) => true,
            ActorLocation::Nowhere(_) => !pooled_server.phase.is_suspended() && !pooled_server.suspend(true),
        }
    };
    let mut foreign = connection_pool.all();
    foreign.retain(|pooled_server| is_foreign(pooled_server));
    if foreign.is_empty() {
        return;
    }
    connection_pool.finishing.add(&foreign);
    connection_pool.remove(&foreign);
    join_all(
        foreign
            .iter()
            .map(|pooled_server| release(connection_pool, pooled_server)),
    )
    .await;
}

/// Hands a server over. Short calls finish before its next node starts it. Longer calls finish on this node while the next node
/// executes new calls.
async fn release(connection_pool: &UpstreamConnectionPool, pooled_server: &Arc<PooledServer>) {
    pooled_server.move_away();
    tracing::info!(server = %pooled_server.name, "this node no longer runs the server");
    let cluster = &connection_pool.cluster;
    let has_short_call = || !pooled_server.calls.at_work_within(HAND_OVER_DELAY_MAX).is_empty();
    let until = Instant::now() + HAND_OVER_DELAY_MAX;
    while may_finish(cluster, pooled_server) && has_short_call() && Instant::now() < until {
        tokio::time::sleep(DRAIN_CHECK_INTERVAL).await;
    }
    let has_calls = pooled_server.connection().is_some() && pooled_server.calls.len() > 0;
    if has_calls && may_finish(cluster, pooled_server) {
        connection_pool.finishing.finish(connection_pool, pooled_server);
    } else {
        end(cluster, &connection_pool.supervisor, pooled_server).await;
        connection_pool.finishing.remove(pooled_server);
    }
}

/// Texts that arrive in pieces.
#[derive(Default)]
struct Uploads(Mutex<HashMap<u128, Upload>>);

struct Upload {
    text: String,
    began: Instant,
}

impl Uploads {
    fn add(&self, server: &ServerName, upload: u128, piece: &str) -> Result<(), UpstreamError> {
        let mut uploads = self.0.lock();
        uploads.retain(|_, upload| upload.began.elapsed() < UPLOAD_TIME_MAX);
        let bytes: usize = uploads.values().map(|upload| upload.text.len()).sum();
        if bytes + piece.len() > UPLOADS_BYTES_MAX {
            return Err(UpstreamError::Overloaded {
                server: server.clone(),
                reason: "too many large requests are waiting for the node that runs the server; retry later"
                    .to_owned(),
            });
        }
        let upload = uploads.entry(upload).or_insert_with(|| Upload {
            text: String::new(),
            began: Instant::now(),
        });
        upload.text.push_str(piece);
        Ok(())
    }

    /// Removes the text of a question that is not answered here.
    fn discard(&self, text: Option<&RequestText>) {
        if let Some(RequestText::Uploaded(upload)) = text {
            self.0.lock().remove(upload);
        }
    }

    /// A text of a question as JSON.
    fn raw(
        &self,
        server: &ServerName,
        text: Option<RequestText>,
    ) -> Result<Option<Box<RawValue>>, UpstreamError> {
        let text = match text {
            None => return Ok(None),
            Some(RequestText::Whole(text)) => text,
            Some(RequestText::Uploaded(upload)) => {
                let upload = self.0.lock().remove(&upload);
                // Its pieces went to the previous owner: they are sent again.
                let upload = upload.ok_or_else(|| UpstreamError::Stopped(server.clone()))?;
                upload.text
            }
        };
        let raw = RawValue::from_string(text).map_err(|error| UpstreamError::InvalidNodeMessage {
            server: server.clone(),
            reason: error.to_string(),
        });
        raw.map(Some)
    }
}

/// Subscribes to resources for the asking node, and answers with the refused ones. `uris` is a JSON array.
async fn watch(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    server: &ServerName,
    connection_key: &ConnectionKey,
    uris: &str,
    context: &EntityContext,
) -> UpstreamResult {
    let uris = serde_json::from_str(uris).unwrap_or_default();
    let watching = watch_for_node(
        connection_pool,
        server,
        connection_key,
        context.from,
        uris,
        context.deadline,
    );
    as_json(&watching.await?, &context.parts).await
}

/// The connection that answers a question.
fn connection_key_of(question: &UpstreamRequest) -> ConnectionKey {
    match question {
        UpstreamRequest::Request {
            connection_key,
            client,
            ..
        }
        | UpstreamRequest::ReadyFor {
            connection_key,
            client,
        } => ConnectionKey {
            profile: connection_key.profile.with_extensions_in(client),
            ..connection_key.clone()
        },
        UpstreamRequest::Notify { connection_key, .. } | UpstreamRequest::List { connection_key, .. } => {
            connection_key.clone()
        }
        _ => ConnectionKey::SHARED,
    }
}

/// The capabilities of a request's client. The key of a process for all clients has none, and a window's script has fewer than its key.
fn profile_of(connection_key: &ConnectionKey, client: &ClientCapabilities) -> Profile {
    if connection_key.profile.is_none() || connection_key.identity.window().is_some() {
        Profile::of(client)
    } else {
        connection_key.profile
    }
}
