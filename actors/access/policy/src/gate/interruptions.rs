//! Calls of this node during which another node failed, for their records and the report of the failover.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use troupe_protocol::error::Code;
use troupe_protocol::id::{CorrelationId, NodeId};
use troupe_protocol::server::ServerName;

use crate::call::recorder::{CallOutcome, FinishedCall};

const CALLS_MAX: usize = 16_384;
/// A noted call may never reach the gate.
const RUNNING_FOR_MAX: Duration = Duration::from_secs(3_600);

#[derive(Debug, Default)]
pub struct Interruptions {
    /// Spares all other calls the lock.
    is_any_running: AtomicBool,
    calls: Mutex<CallsByNode>,
}

#[derive(Debug, Default)]
struct CallsByNode {
    running: Vec<ForwardedCall>,
    ended: VecDeque<EndedCall>,
}

#[derive(Debug)]
struct ForwardedCall {
    at: Instant,
    node: NodeId,
    trace: Option<CorrelationId>,
    server: Option<ServerName>,
}

#[derive(Debug)]
struct EndedCall {
    at: Instant,
    /// Unknown for a call that found no node for its server.
    node: Option<NodeId>,
    is_lost: bool,
}

/// Numbers of interrupted calls.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InterruptedCalls {
    pub running: u32,
    pub repeated: u32,
    pub lost: u32,
}

impl Interruptions {
    /// Notes that a node failed during the call of the current trace. `server` tells the calls of one trace apart.
    pub fn note(&self, node: NodeId, server: Option<&ServerName>) {
        let running = &mut self.calls.lock().running;
        if running.len() < CALLS_MAX {
            running.push(ForwardedCall {
                at: Instant::now(),
                node,
                trace: troupe_runtime::trace::current().map(|step| step.correlation_id),
                server: server.cloned(),
            });
            self.is_any_running.store(true, Relaxed);
        }
    }

    /// Takes the end of any call, and returns the node that interrupted it.
    pub(super) fn end(&self, call: &FinishedCall) -> Option<NodeId> {
        let found_no_node = matches!(
            call.outcome,
            CallOutcome::Failed(Code::NodeUnreachable | Code::PlacedElsewhere | Code::NoQuorum)
        );
        if !found_no_node && !self.is_any_running.load(Relaxed) {
            return None;
        }
        let CallsByNode { running, ended } = &mut *self.calls.lock();
        let position = running.iter().position(|noted| {
            noted.trace == call.correlation_id
                && noted.server.as_ref().is_none_or(|server| *server == call.server)
        });
        let noted = position.map(|position| running.swap_remove(position));
        let now = Instant::now();
        running.retain(|noted| now - noted.at < RUNNING_FOR_MAX);
        self.is_any_running.store(!running.is_empty(), Relaxed);
        let node = noted.as_ref().map(|noted| noted.node);
        if found_no_node || node.is_some() {
            ended.truncate(CALLS_MAX - 1);
            ended.push_front(EndedCall {
                at: noted.map_or(now, |noted| noted.at),
                node,
                is_lost: matches!(call.outcome, CallOutcome::Failed(code) if code != Code::CallCancelled),
            });
        }
        node
    }

    /// The calls that a node has interrupted within this time.
    pub fn by(&self, node: NodeId, within: Duration) -> InterruptedCalls {
        let calls = self.calls.lock();
        let running = calls
            .running
            .iter()
            .filter(|call| call.node == node && call.at.elapsed() <= within);
        let ended = |is_lost| {
            let ended = calls.ended.iter().filter(|call| call.at.elapsed() <= within);
            ended
                .filter(|call| call.is_lost == is_lost && call.node.is_none_or(|by| by == node))
                .count() as u32
        };
        InterruptedCalls {
            running: running.count() as u32,
            repeated: ended(false),
            lost: ended(true),
        }
    }
}
