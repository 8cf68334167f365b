//! A network in memory that a test can cut, slow down and make lossy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use troupe_protocol::id::NodeId;

use super::super::{LogHandle, RaftTransport, TransportError};
use troupe_runtime::Deadline;

/// Real links close after about a second of silence, and their open requests fail.
const LOSS_DETECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// The state of the network between the nodes.
#[derive(Default)]
pub struct NetworkState {
    pub(super) running: BTreeMap<NodeId, RunningLog>,
    /// Pairs of sender and receiver between which no message passes.
    pub(super) cut: BTreeSet<(NodeId, NodeId)>,
    /// Whether messages over a cut connection are lost, as with an unplugged cable. Otherwise they are refused at once, as
    /// over a closed connection.
    pub silent: bool,
    /// The share of messages that are lost.
    pub loss: f64,
    pub delay_ms_max: u64,
    pub messages: u64,
    pub bytes: u64,
}

pub type Network = Arc<Mutex<NetworkState>>;

/// The log of a node that runs.
#[derive(Clone)]
pub(super) struct RunningLog {
    pub(super) log: LogHandle,
    pub(super) stopped: CancellationToken,
}

/// The fate of a message.
enum Delivery {
    After(Duration),
    Lost,
    Refused,
}

impl NetworkState {
    fn send(&mut self, from: NodeId, to: NodeId, bytes: usize) -> Delivery {
        self.messages += 1;
        self.bytes += bytes as u64;
        let is_cut = self.cut.contains(&(from, to));
        if is_cut && !self.silent {
            return Delivery::Refused;
        }
        if is_cut || fastrand::f64() < self.loss {
            return Delivery::Lost;
        }
        Delivery::After(Duration::from_millis(fastrand::u64(..=self.delay_ms_max)))
    }
}

/// Returns once the sender notices that a message was lost.
async fn lost(deadline: Deadline) -> TransportError {
    let noticed = deadline.earlier(Deadline::within(LOSS_DETECTION_TIMEOUT));
    tokio::time::sleep_until(noticed.instant()).await;
    TransportError::NoAnswer("the message was lost".to_owned())
}

/// The transport of one node.
pub(super) struct MemoryTransport {
    pub(super) own: NodeId,
    pub(super) network: Network,
}

impl RaftTransport for MemoryTransport {
    fn ask(
        &self,
        to: NodeId,
        request: Bytes,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<Bytes, TransportError>> {
        let own = self.own;
        let network = Arc::clone(&self.network);
        Box::pin(async move {
            let (delivery, receiver) = {
                let mut network = network.lock();
                let delivery = network.send(own, to, request.len());
                (delivery, network.running.get(&to).cloned())
            };
            let Some(RunningLog { log, stopped }) = receiver else {
                return Err(TransportError::NotSent("the node does not run".to_owned()));
            };
            let delay = match delivery {
                Delivery::After(delay) => delay,
                Delivery::Refused => return Err(TransportError::NotSent("no connection".to_owned())),
                Delivery::Lost => {
                    drop(log); // a stopped node must release its store
                    return Err(lost(deadline).await);
                }
            };
            let no_answer = |reason: &str| Err(TransportError::NoAnswer(reason.to_owned()));
            let answered = async {
                tokio::time::sleep(delay).await;
                log.answer(own, request).await
            };
            let answer = tokio::select! {
                answer = answered => answer,
                () = stopped.cancelled() => return no_answer("the node was stopped"),
                () = tokio::time::sleep_until(deadline.instant()) => return no_answer("not in time"),
            };
            drop(log);
            let bytes = answer.as_ref().map_or(0, Bytes::len);
            let delivery = network.lock().send(to, own, bytes);
            let Delivery::After(delay) = delivery else {
                return Err(lost(deadline).await);
            };
            tokio::time::sleep(delay).await;
            answer.map_err(|error| TransportError::Refused(error.to_string()))
        })
    }
}
