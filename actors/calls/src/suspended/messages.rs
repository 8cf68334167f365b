//! Messages to the actor of suspended calls, and the handle for the gateway.

use std::fmt;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_protocol::access::Principal;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_runtime::Tick;
use troupe_runtime::{AskError, Deadline, Mailbox, Reply};

use super::call::ParkedCall;
use super::seal::{self, StateBinding, StateKey, SuspendedCallId};
use crate::endpoint::McpEndpoint;

/// Timeout for suspending and resuming a call.
const PARKING_TIME_MAX: Duration = Duration::from_secs(5);

/// A call to suspend.
pub(super) struct SuspendRequest {
    pub id: u128,
    pub caller: String,
    pub round: u32,
    pub call: ParkedCall,
}

/// A call to resume.
pub(super) struct ResumeRequest {
    pub id: u128,
    pub round: u32,
}

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub(super) enum ParkingMessage {
    /// Keep a call until its client returns. The reply is `false` if the limit of calls is reached.
    Park(Box<SuspendRequest>, Reply<bool>),
    /// Return the call to its client, if the call is in this round.
    Take(ResumeRequest, Reply<Option<Box<ParkedCall>>>),
    /// Remove expired calls.
    Sweep(Tick),
}

/// Why a call could not be suspended or resumed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParkingError {
    /// The limit of all calls, or of this caller's, is reached.
    #[error("too many calls are waiting for client input; retry later")]
    Full,
    /// The state belongs to another request, or was changed.
    #[error(
        "`params.requestState` does not match this request; send the `requestState` from the response to this \
         request unchanged"
    )]
    NotForThis,
    /// The call has ended.
    #[error(
        "the call that waited for this input has ended. Before you repeat the call without `requestState`, \
         check whether it took effect"
    )]
    Over,
    /// The node with the call has stopped.
    #[error(
        "the call that waited for this input was lost, because its node stopped. Before you repeat the call \
         without `requestState`, check whether it took effect"
    )]
    NodeGone,
    /// The actor did not answer.
    #[error("cannot process the request for client input ({0})")]
    Unavailable(String),
}

/// The caller and the request to which a state is bound.
pub(crate) struct StateOwner<'a> {
    pub principal: &'a Principal,
    pub endpoint: &'a McpEndpoint,
    /// The called server of the endpoint.
    pub server: &'a ServerName,
    pub method: &'a str,
    pub params: Option<&'a RawValue>,
}

impl StateOwner<'_> {
    fn binding(&self) -> StateBinding {
        StateBinding::new(self)
    }
}

/// Suspends and resumes calls. Cheap to clone.
#[derive(Clone)]
pub struct ParkingHandle {
    mailbox: Mailbox<ParkingMessage>,
    node: NodeId,
    key: StateKey,
}

impl fmt::Debug for ParkingHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ParkingHandle")
    }
}

impl ParkingHandle {
    pub(super) fn new(mailbox: Mailbox<ParkingMessage>, node: NodeId, key: StateKey) -> Self {
        Self { mailbox, node, key }
    }

    pub(crate) fn key(&self) -> &StateKey {
        &self.key
    }

    /// The other node that has the call with this state; `None` if this node has the call, or the state is not from Troupe.
    pub(crate) fn elsewhere(&self, state: &str) -> Option<NodeId> {
        let ticket = Self::is_ours(state)
            .then(|| seal::open(&self.key, state))
            .flatten()?;
        (ticket.node != self.node).then_some(ticket.node)
    }

    /// Whether a `requestState` is from Troupe; those of modern servers pass unchanged.
    pub(crate) fn is_ours(state: &str) -> bool {
        seal::is_ours(state)
    }

    /// Suspends a call whose server has requested input. Returns the result for the client.
    ///
    /// # Errors
    /// [`ParkingError::Full`]: the server's request was answered with an error, and the call has ended.
    pub(crate) async fn park(
        &self,
        whose: &StateOwner<'_>,
        call: ParkedCall,
        round: u32,
    ) -> Result<String, ParkingError> {
        let id = fastrand::u128(..);
        let ticket = SuspendedCallId {
            node: self.node,
            call: id,
            round,
            binding: whose.binding(),
        };
        let state = seal::seal(&self.key, &ticket);
        let state = state.ok_or_else(|| {
            ParkingError::Unavailable("the operating system returned no random numbers".to_owned())
        })?;
        let result = call.input_required(&state);
        let park = Box::new(SuspendRequest {
            id,
            caller: whose.principal.identity(),
            round,
            call,
        });
        let parked = self.mailbox.ask(
            |reply| ParkingMessage::Park(park, reply),
            Deadline::within(PARKING_TIME_MAX),
        );
        let is_parked = parked.await.map_err(|error| unavailable(&error))?;
        is_parked.then_some(result).ok_or(ParkingError::Full)
    }

    /// Resumes the call with the state that its client returns. Also returns the round of the call.
    ///
    /// # Errors
    /// [`ParkingError::NotForThis`] and [`ParkingError::Over`].
    pub(crate) async fn take(
        &self,
        whose: &StateOwner<'_>,
        state: &str,
    ) -> Result<(ParkedCall, u32), ParkingError> {
        let ticket = seal::open(&self.key, state).ok_or(ParkingError::NotForThis)?;
        if ticket.binding != whose.binding() {
            return Err(ParkingError::NotForThis);
        }
        if ticket.node != self.node {
            // The HTTP server forwards requests to the node with the call before they arrive here.
            return Err(ParkingError::NodeGone);
        }
        let SuspendedCallId { call: id, round, .. } = ticket;
        let taken = self.mailbox.ask(
            |reply| ParkingMessage::Take(ResumeRequest { id, round }, reply),
            Deadline::within(PARKING_TIME_MAX),
        );
        let taken = taken.await.map_err(|error| unavailable(&error))?;
        taken.map(|call| (*call, round)).ok_or(ParkingError::Over)
    }
}

fn unavailable(error: &AskError) -> ParkingError {
    ParkingError::Unavailable(error.to_string())
}
