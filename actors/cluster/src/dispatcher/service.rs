//! Serves the requests of other nodes, to placed actors and to this node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_protocol::error::Code;
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_protocol::trace::{Outcome, TraceContext};

use super::wire::{self, RequestHead, RoutingRefusal};
use crate::context::ClusterContext;
use crate::host::{EntityContext, PartialSender};
use crate::link::{LinkContext, LinkService, ServiceError};
use crate::view::{ActorLocation, NoOwnerReason};
use troupe_protocol::cluster::Address;
use troupe_runtime::{Deadline, System, trace};

/// How long another node's request waits for this node to reach the request's epoch, or to be allowed to
/// serve the address.
const PATIENCE: Duration = Duration::from_secs(2);

/// Serves and traces the requests of other nodes.
#[derive(Clone)]
pub(crate) struct RequestHandler {
    pub shared: Arc<ClusterContext>,
    pub system: System,
    /// The actor path of its spans in traces.
    pub path: ActorPath,
}

/// Answers for this node's placed actors.
pub(crate) struct EntityService(pub RequestHandler);

/// Answers what other nodes ask about this one.
pub(crate) struct ObserveService(pub RequestHandler);

impl LinkService for EntityService {
    fn ask(
        &self,
        from: NodeId,
        request: Bytes,
        context: LinkContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        let answerer = self.0.clone();
        Box::pin(async move {
            let (head, question): (RequestHead, Bytes) =
                wire::without_head(request).map_err(|reason| misunderstood(from, &reason))?;
            let title = format!("{}/{}", head.kind.as_str(), head.key);
            let trace = context.trace;
            let answer = serve(&answerer.shared, from, head, question, context);
            answerer.traced("entity", title, trace, answer).await
        })
    }

    fn tell(&self, from: NodeId, _message: Bytes) {
        tracing::debug!(%from, "placed actors accept only requests; one-way message dropped");
    }
}

impl LinkService for ObserveService {
    fn ask(
        &self,
        from: NodeId,
        request: Bytes,
        context: LinkContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        let answerer = self.0.clone();
        Box::pin(async move {
            let (topic, question): (String, Bytes) =
                wire::without_head(request).map_err(|reason| misunderstood(from, &reason))?;
            let trace = context.trace;
            let context = entity_context(from, context);
            let title = topic.clone();
            let answer = answerer.shared.serve_here(&topic, question, context);
            answerer.traced("observe", title, trace, answer).await
        })
    }

    fn tell(&self, from: NodeId, _message: Bytes) {
        tracing::debug!(%from, "nodes accept only requests; one-way message dropped");
    }
}

fn misunderstood(from: NodeId, reason: &str) -> ServiceError {
    ServiceError::new(
        Code::WireVersionUnsupported,
        format!(
            "cannot decode a request from node {from} ({reason}). If the nodes run different releases, upgrade the older node"
        ),
    )
}

fn entity_context(from: NodeId, context: LinkContext) -> EntityContext {
    EntityContext {
        from,
        deadline: context.deadline,
        trace: context.trace,
        parts: PartialSender::over_link(context.parts),
    }
}

impl RequestHandler {
    /// Records the work for another node's request as a span of that request's trace.
    async fn traced<T: Send>(
        &self,
        kind: &'static str,
        title: String,
        cause: Option<TraceContext>,
        work: impl Future<Output = Result<T, ServiceError>> + Send,
    ) -> Result<T, ServiceError> {
        let Some(cause) = cause else { return work.await };
        let outcome_of = |result: &Result<T, ServiceError>| match result {
            Ok(_) => Outcome::Done,
            Err(error) => Outcome::Failed {
                error: format!("{}: {}", error.code, error.detail),
            },
        };
        let correlation_id = cause.correlation_id;
        let step = self
            .system
            .trace(&self.path, kind, title, correlation_id, work, outcome_of);
        trace::within(Some(cause), step).await
    }
}

async fn serve(
    shared: &ClusterContext,
    from: NodeId,
    head: RequestHead,
    question: Bytes,
    context: LinkContext,
) -> Result<Bytes, ServiceError> {
    let address = Address::new(head.kind, head.key);
    let patience = context
        .deadline
        .earlier(Deadline::within(shared.with_failover(PATIENCE)));
    let mut epochs = shared.epochs.subscribe();
    let refusal = loop {
        epochs.mark_unchanged();
        let refusal = match shared.locate(&address) {
            _ if shared.view.load().epoch() < head.epoch => RoutingRefusal::Behind,
            ActorLocation::Here(_) => match shared.hosts.get(address.kind) {
                Some(host) => {
                    let answer = host
                        .ask(address.key, question, entity_context(from, context))
                        .await?;
                    return Ok(wire::answered(&answer));
                }
                None => break RoutingRefusal::Starting,
            },
            ActorLocation::At(_, epoch) => break RoutingRefusal::Elsewhere(epoch),
            ActorLocation::Nowhere(NoOwnerReason::NoLease | NoOwnerReason::NobodyUp) => {
                RoutingRefusal::NoLease
            }
            ActorLocation::Nowhere(NoOwnerReason::Moving) => RoutingRefusal::Moving,
        };
        let changed = tokio::time::timeout_at(patience.instant(), epochs.changed()).await;
        if changed.is_err() {
            break refusal;
        }
    };
    wire::refused(refusal).map_err(|error| ServiceError::new(Code::Internal, error))
}
