//! Which call a silent process works on, and who waits behind it.
//!
//! A process that handles one request at a time goes on with a call whose caller has left, so such a call counts until the next
//! response.

use std::sync::Arc;
use std::time::Duration;

use compact_str::CompactString;
use tokio::time::Instant;
use troupe_protocol::access::Principal;
use troupe_protocol::health::BlockingCall;
use troupe_protocol::mcp::method;
use troupe_protocol::time::Timestamp;

use super::{CallEntry, CallTable};

/// The silence from which a call counts as blocking. The next health check then reports it within a minute.
const BLOCKING_FROM: Duration = Duration::from_secs(10);

/// A caller's request that was passed to a connection, and has no response.
#[derive(Clone)]
pub(super) struct UnansweredCall {
    connection: u64,
    tool: Option<CompactString>,
    principal: Option<Arc<Principal>>,
    since: Timestamp,
    began: Instant,
    active_at: Instant,
}

impl UnansweredCall {
    pub fn of(entry: &CallEntry) -> Option<Self> {
        let awaited = entry.answer.as_ref()?;
        let is_tool_call = entry.call.method == method::TOOLS_CALL;
        entry.is_of_caller().then(|| Self {
            connection: awaited.connection,
            tool: if is_tool_call {
                entry.call.name.clone()
            } else {
                None
            },
            principal: entry.call.principal.clone(),
            since: entry.since,
            began: entry.began,
            active_at: entry.active_at,
        })
    }

    fn person(&self) -> Option<String> {
        self.principal.as_deref().map(Principal::identity)
    }
}

/// What the calls in flight do not tell of a server's silence. Pure.
#[derive(Default)]
pub(super) struct Silence {
    responded_at: Option<Instant>,
    /// The oldest call that was abandoned since then.
    abandoned: Option<UnansweredCall>,
    /// The first response after an abandoned call. The process may have gone on to another one then.
    resumed_at: Option<Instant>,
}

impl Silence {
    pub fn responded(&mut self, now: Instant) {
        self.responded_at = Some(now);
        if self.abandoned.take().is_some() {
            self.resumed_at = Some(now);
        }
    }

    pub fn abandon(&mut self, call: UnansweredCall) {
        if self
            .abandoned
            .as_ref()
            .is_none_or(|known| call.began < known.began)
        {
            self.abandoned = Some(call);
        }
    }

    pub fn connection_lost(&mut self, connection: u64) {
        self.abandoned.take_if(|call| call.connection == connection);
    }

    /// Whether a call has ended without a response since the server's last one.
    pub fn has_abandoned_call(&self) -> bool {
        self.abandoned.is_some()
    }

    fn oldest<'a>(&'a self, in_flight: &'a [UnansweredCall]) -> Option<&'a UnansweredCall> {
        in_flight
            .iter()
            .chain(&self.abandoned)
            .min_by_key(|call| call.began)
    }

    fn working_since(&self, in_flight: &[UnansweredCall]) -> Option<Instant> {
        let of_oldest = self.oldest(in_flight).map(|call| call.active_at);
        of_oldest.max(self.resumed_at)
    }

    fn blocking(&self, in_flight: &[UnansweredCall], now: Instant) -> Option<BlockingCall> {
        let oldest = self.oldest(in_flight)?;
        let silent_since = self
            .responded_at
            .map_or(oldest.active_at, |at| at.max(oldest.active_at));
        if now.saturating_duration_since(silent_since) < BLOCKING_FROM {
            return None;
        }
        let person = oldest.person();
        let waiting_calls = in_flight.iter().filter(|call| call.person() != person).count();
        (waiting_calls > 0).then(|| BlockingCall {
            tool: oldest.tool.as_deref().map(str::to_owned),
            since: oldest.since,
            waiting_calls,
        })
    }
}

impl CallTable {
    /// Since when the server may be working on its oldest call; `None` if it has no work.
    pub fn working_since(&self) -> Option<Instant> {
        let in_flight = self.unanswered();
        self.silence.lock().working_since(&in_flight)
    }

    /// The oldest call of a silent server, if other people's calls wait behind it.
    pub fn blocking_call(&self) -> Option<BlockingCall> {
        let in_flight = self.unanswered();
        self.silence.lock().blocking(&in_flight, Instant::now())
    }

    fn unanswered(&self) -> Vec<UnansweredCall> {
        let entries = self.entries.lock();
        entries.values().filter_map(UnansweredCall::of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(person: &str, began: Instant) -> UnansweredCall {
        UnansweredCall {
            connection: 1,
            tool: Some(format!("tool_of_{person}").into()),
            principal: Some(Arc::new(Principal {
                name: person.to_owned(),
                ..Principal::anonymous()
            })),
            since: Timestamp::default(),
            began,
            active_at: began,
        }
    }

    #[test]
    fn a_call_blocks_only_other_people_and_only_in_silence() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut silence = Silence::default();
        let calls = [call("ada", at(0)), call("ada", at(1)), call("bob", at(2))];
        assert_eq!(silence.blocking(&calls[..2], at(60)), None);
        assert_eq!(silence.blocking(&calls, at(9)), None);
        let blocking = silence.blocking(&calls, at(10)).unwrap();
        assert_eq!(blocking.tool.as_deref(), Some("tool_of_ada"));
        assert_eq!(blocking.waiting_calls, 1);

        silence.abandon(calls[1].clone());
        silence.abandon(calls[0].clone());
        assert_eq!(silence.blocking(&calls[2..], at(10)), Some(blocking));
        silence.responded(at(11));
        assert_eq!(silence.blocking(&calls, at(20)), None);
    }

    #[test]
    fn an_abandoned_call_keeps_its_age_and_the_next_one_begins_with_the_response() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut silence = Silence::default();
        silence.responded(at(0));
        assert_eq!(silence.working_since(&[]), None);
        silence.abandon(call("ada", at(1)));
        silence.abandon(call("bob", at(2)));
        assert_eq!(silence.working_since(&[call("cid", at(3))]), Some(at(1)));
        silence.responded(at(500));
        assert_eq!(silence.working_since(&[]), Some(at(500)));
        assert_eq!(silence.working_since(&[call("cid", at(900))]), Some(at(900)));
    }
}
