//! Requests: finds the owner of an address, and keeps looking while the address moves.

use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, watch};
use troupe_protocol::cluster::{Address, Epoch};
use troupe_protocol::id::NodeId;

use super::wire::{self, RequestHead, RoutingRefusal};
use crate::context::{ClusterContext, PeerAccess};
use crate::error::ClusterError;
use crate::host::PartialSender;
use crate::link::{LinkError, Service, ServiceError, StreamItem};
use crate::request_notes::note_other_node_asked;
use crate::view::{ActorLocation, NoOwnerReason};
use troupe_runtime::{Deadline, boxed_future};

/// How long a request waits for a reachable owner of its address, if the deadline allows.
const PATIENCE: Duration = Duration::from_secs(3);
/// The shorter wait while this node owns the address but holds no lease.
const PATIENCE_WITHOUT_LEASE: Duration = Duration::from_millis(1_500);
/// How often to look for a change that sends no notification, such as a restored link.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// How often a request may be redirected to another node.
const HOPS_MAX: u8 = 3;

/// A request that is being routed to its owner.
struct RoutedRequest<'a> {
    shared: &'a ClusterContext,
    address: &'a Address,
    deadline: Deadline,
    patience: Deadline,
    epochs: watch::Receiver<(Epoch, bool)>,
}

/// The outcome of one attempt.
enum AttemptOutcome {
    Done(Result<Bytes, ClusterError>),
    /// No node has executed the request. A retry may succeed after a change.
    Again(ClusterError),
}

impl ClusterContext {
    /// Asks the owner of the address. Partial results go to `parts`, if given.
    #[boxed_future]
    pub async fn ask(
        &self,
        address: &Address,
        question: Bytes,
        deadline: Deadline,
        parts: Option<mpsc::Sender<Bytes>>,
    ) -> Result<Bytes, ClusterError> {
        let mut routed = RoutedRequest {
            shared: self,
            address,
            deadline,
            patience: deadline.earlier(Deadline::within(self.with_failover(PATIENCE))),
            epochs: self.epochs.subscribe(),
        };
        routed.run(question, parts).await
    }
}

impl RoutedRequest<'_> {
    async fn run(
        &mut self,
        question: Bytes,
        parts: Option<mpsc::Sender<Bytes>>,
    ) -> Result<Bytes, ClusterError> {
        let mut hops = 0;
        loop {
            self.epochs.mark_unchanged();
            let attempt = match self.shared.locate(self.address) {
                ActorLocation::Here(_) => self.ask_here(question.clone(), parts.clone()).await,
                ActorLocation::At(node, epoch) => {
                    let head = self.head(epoch, hops);
                    hops += 1;
                    self.ask_there(node, &head, &question, parts.as_ref()).await
                }
                ActorLocation::Nowhere(reason) => AttemptOutcome::Again(self.nowhere(reason)),
            };
            let error = match attempt {
                AttemptOutcome::Done(outcome) => return outcome,
                AttemptOutcome::Again(error) => error,
            };
            if matches!(
                error,
                ClusterError::Unreachable { .. } | ClusterError::NoQuorum { .. }
            ) {
                hops = 0; // the request reached no node
            }
            if hops > HOPS_MAX || !self.wait_for_change().await {
                return Err(error);
            }
        }
    }

    fn head(&self, epoch: Epoch, hops: u8) -> RequestHead {
        RequestHead {
            kind: self.address.kind,
            key: self.address.key.clone(),
            epoch,
            hops,
        }
    }

    fn nowhere(&mut self, reason: NoOwnerReason) -> ClusterError {
        let address = self.address.clone();
        match reason {
            NoOwnerReason::NoLease => {
                self.patience = self.patience.earlier(Deadline::within(PATIENCE_WITHOUT_LEASE));
                ClusterError::NoQuorum { address }
            }
            NoOwnerReason::Moving => self.elsewhere("its move to another node has not finished"),
            NoOwnerReason::NobodyUp => self.elsewhere("no node is available"),
        }
    }

    fn elsewhere(&self, detail: &str) -> ClusterError {
        ClusterError::Elsewhere {
            address: self.address.clone(),
            detail: detail.to_owned(),
        }
    }

    /// False when there is no time left to wait.
    async fn wait_for_change(&mut self) -> bool {
        if self.patience.is_over() {
            return false;
        }
        let again = self.patience.earlier(Deadline::within(POLL_INTERVAL));
        let _ = tokio::time::timeout_at(again.instant(), self.epochs.changed()).await;
        true
    }

    async fn ask_here(&self, question: Bytes, parts: Option<mpsc::Sender<Bytes>>) -> AttemptOutcome {
        if self.shared.hosts.get(self.address.kind).is_none() {
            return AttemptOutcome::Again(self.elsewhere(RoutingRefusal::Starting.as_str()));
        }
        let parts = parts.map_or_else(PartialSender::ignored, PartialSender::here);
        let answer = self
            .shared
            .answer_here(self.address, question, self.deadline, parts);
        AttemptOutcome::Done(answer.await)
    }

    async fn ask_there(
        &self,
        node: NodeId,
        head: &RequestHead,
        question: &[u8],
        parts: Option<&mpsc::Sender<Bytes>>,
    ) -> AttemptOutcome {
        note_other_node_asked();
        #[cfg(any(test, feature = "testkit"))]
        if self.shared.reach.get().is_none() {
            let parts = parts
                .cloned()
                .map_or_else(PartialSender::ignored, PartialSender::here);
            let question = Bytes::copy_from_slice(question);
            let carried = crate::testkit::carry(self.shared, self.address, question, self.deadline, parts);
            return match carried.await {
                Ok(answer) => AttemptOutcome::Done(answer),
                Err(_) => AttemptOutcome::Again(self.elsewhere("another node has taken over")),
            };
        }
        let Some(reach) = self.shared.reach.get() else {
            return AttemptOutcome::Again(ClusterError::Unreachable { node });
        };
        let message = match wire::with_head(head, question) {
            Ok(message) => message,
            Err(error) => return AttemptOutcome::Done(Err(ClusterError::Wire(error))),
        };
        let answer = match parts {
            None => {
                reach
                    .links
                    .ask(node, Service::Entity, message, self.deadline)
                    .await
            }
            Some(parts) => stream(reach, node, message, self.deadline, parts).await,
        };
        let outcome = match answer {
            Ok(answer) => wire::outcome(answer),
            Err(LinkError::Unreachable { node }) => {
                return AttemptOutcome::Again(ClusterError::Unreachable { node });
            }
            Err(error) => return AttemptOutcome::Done(Err(link_error(error))),
        };
        match outcome {
            Ok(Ok(answer)) => AttemptOutcome::Done(Ok(answer)),
            Ok(Err(refusal)) => AttemptOutcome::Again(self.elsewhere(refusal.as_str())),
            Err(error) => AttemptOutcome::Done(Err(ClusterError::Wire(error))),
        }
    }
}

/// Forwards the partial results, and returns the response.
async fn stream(
    reach: &PeerAccess,
    node: NodeId,
    message: Bytes,
    deadline: Deadline,
    parts: &mpsc::Sender<Bytes>,
) -> Result<Bytes, LinkError> {
    let mut stream = reach
        .links
        .stream(node, Service::Entity, message, deadline)
        .await?;
    loop {
        match stream.next().await {
            StreamItem::Part(part) => {
                // The caller has dropped the stream and does not wait for its end.
                let _ = parts.send(part).await;
            }
            StreamItem::End(answer) => return answer,
        }
    }
}

/// Asks another node about itself.
pub(crate) async fn call_node(
    reach: &PeerAccess,
    node: NodeId,
    topic: &str,
    question: &[u8],
    deadline: Deadline,
) -> Result<Bytes, ClusterError> {
    note_other_node_asked();
    let message = wire::with_head(&topic, question).map_err(ClusterError::Wire)?;
    let answer = reach.links.ask(node, Service::Observe, message, deadline).await;
    answer.map_err(link_error)
}

fn link_error(error: LinkError) -> ClusterError {
    match error {
        LinkError::Unreachable { node } => ClusterError::Unreachable { node },
        LinkError::Lost { node } => ClusterError::Lost { node },
        LinkError::DeadlineExceeded { .. } => ClusterError::DeadlineExceeded,
        LinkError::Overloaded { node } => ClusterError::Overloaded { node },
        error @ LinkError::TooLarge { .. } => ClusterError::Wire(error.to_string()),
        LinkError::Remote { code, detail } => ClusterError::Refused(ServiceError::new(code, detail)),
    }
}
