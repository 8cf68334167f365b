//! Suspended calls: calls of modern clients that wait for input which a legacy server has requested.
//!
//! A legacy server requests input during a call and waits. A modern client cannot receive requests: its call returns the result
//! `input_required`, and the client repeats the call with the input. Until then, this actor keeps the call. The client returns the
//! sealed `requestState`, which identifies the call.
//!
//! # Layout
//! - `call`: a call in rounds; `questions`: its open requests for input; `state`: the suspended calls (pure); `seal`: the `requestState`
//! - `messages`: the actor's messages, and the handle
//!
//! State: local and lost with the node. A client that returns to a node without the call gets an error, and makes the call again.
//!
//! The sealed state names node, call and round, and is bound to the caller and the request. Suspended calls are not
//! replicated, because a half-finished call at a server could not be either. Draining a node does not wait for the
//! answers of people.

mod call;
mod messages;
mod questions;
mod seal;
mod state;

use std::time::Duration;

use serde_json::Value;
use tokio::sync::oneshot;
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_runtime::clock;

use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Mailbox, Reply, System};

pub(super) use call::{ParkedCall, RoundEnd, RoundListener};
pub(super) use messages::StateOwner;
pub use messages::{ParkingError, ParkingHandle};

use messages::{ParkingMessage, ResumeRequest};
pub(super) use questions::{OpenQuestions, QUESTION_BATCH_WINDOW};
pub use seal::StateKey;
pub use state::ParkingLimits;

use state::SuspendedCalls;

/// Capacity of the mailbox.
const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// Interval at which expired calls are removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Resumes a call. If dropped unused, it ends the call.
type ResumeToken = oneshot::Sender<Reply<Option<Box<ParkedCall>>>>;

/// Owns the suspended calls. Each waits in a separate task, which ends with the actor.
struct ParkingActor {
    lot: SuspendedCalls<ResumeToken>,
    expired: u64,
}

/// The parking actor under this path, and the handle to it.
pub fn parking(
    system: &System,
    path: ActorPath,
    node: NodeId,
    key: StateKey,
    limits: ParkingLimits,
) -> (ChildSpec, ParkingHandle) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let handle = ParkingHandle::new(mailbox.clone(), node, key);
    let spec = ChildSpec::actor(mailbox, move || ParkingActor {
        lot: SuspendedCalls::new(limits),
        expired: 0,
    });
    (spec, handle)
}

impl Actor for ParkingActor {
    type Message = ParkingMessage;
    const KIND: &'static str = "parking";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.every(SWEEP_INTERVAL, ParkingMessage::Sweep);
        Ok(())
    }

    async fn handle(&mut self, message: ParkingMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let now_ms = clock::unix_ms();
        match message {
            ParkingMessage::Park(request, reply) => {
                let messages::SuspendRequest {
                    id,
                    caller,
                    round,
                    call,
                } = *request;
                let (pass, taken) = oneshot::channel();
                reply.send(self.lot.park(id, &caller, round, pass, now_ms).is_ok());
                // Without room, the pass is already dropped: the server receives the same answer as from a client that does not return.
                ctx.spawn("wait for client input", call.wait(taken));
            }
            ParkingMessage::Take(ResumeRequest { id, round }, reply) => {
                match self.lot.take(id, round, now_ms) {
                    Some(pass) => {
                        // A call whose task has ended sends no reply: the caller gets an error.
                        let _ = pass.send(reply);
                    }
                    None => reply.send(None),
                }
            }
            ParkingMessage::Sweep(_tick) => {
                self.expired += self.lot.expire(now_ms);
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> Value {
        serde_json::json!({ "parked": self.lot.len(), "expired": self.expired })
    }
}
