//! Counts calls by server and tool, by client, and by duration.
//!
//! A call costs look-ups in immutable maps and a few atomic additions. Only a new name or a failure takes a lock. Clients choose
//! names, so their number is bounded: calls with further names count as [`OTHER`].

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::method;
use troupe_protocol::metric::Distribution;
use troupe_runtime::FastMap;

use super::early;
use super::interruptions::Interruptions;
use super::recording::CALLS;
use crate::call::recorder::{CallOutcome, FinishedCall};

/// The name under which calls count when there are too many names.
pub const OTHER: &str = "_other";
const SERVERS_MAX: usize = 1_024;
/// Tools of all servers.
const TOOLS_MAX: usize = 4_096;
/// Tools that had not answered when they were called first: clients may have made up their names.
const UNANSWERED_TOOLS_MAX: usize = 512;
const CLIENTS_MAX: usize = 512;

const OUTCOMES: [CallRecordOutcome; 5] = [
    CallRecordOutcome::Answered,
    CallRecordOutcome::ToolError,
    CallRecordOutcome::Refused,
    CallRecordOutcome::Cancelled,
    CallRecordOutcome::Lost,
];

/// Upper bounds of durations: those that OpenTelemetry recommends for MCP, and three below, as local servers answer faster.
const BOUNDS_US: [u64; 17] = [
    1_000,
    2_000,
    5_000,
    10_000,
    20_000,
    50_000,
    100_000,
    200_000,
    500_000,
    1_000_000,
    2_000_000,
    5_000_000,
    10_000_000,
    30_000_000,
    60_000_000,
    120_000_000,
    300_000_000,
];

/// Why a request ended without its result.
type FailureCause = (CallRecordOutcome, Option<Code>);

/// Counts all calls of a node. See the module.
#[derive(Debug)]
pub struct CallMeter {
    pub interruptions: Interruptions,
    servers: CountersByName<ServerMeter>,
    clients: CountersByName<OutcomeCounts>,
    causes: Mutex<FastMap<FailureCause, u64>>,
    servers_left: AtomicUsize,
    tools_left: AtomicUsize,
    unanswered_tools_left: AtomicUsize,
    clients_left: AtomicUsize,
}

/// What was counted until now.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct CallFigures {
    pub tools: Vec<ToolCalls>,
    pub clients: Vec<ClientCalls>,
    pub durations: Vec<CallDurations>,
    /// The requests without a result, also those that reached no server.
    pub causes: Vec<(FailureCause, u64)>,
}

/// The calls of one tool.
#[derive(Debug, Clone, PartialEq)]
pub struct ToolCalls {
    pub server: Arc<str>,
    /// Empty for the server's resources and prompts.
    pub tool: Arc<str>,
    pub outcomes: [(CallRecordOutcome, u64); 5],
}

/// The calls of one API key or account.
#[derive(Debug, Clone, PartialEq)]
pub struct ClientCalls {
    pub client: Arc<str>,
    pub outcomes: [(CallRecordOutcome, u64); 5],
}

/// How long the calls of a server took, in seconds.
#[derive(Debug, Clone, PartialEq)]
pub struct CallDurations {
    pub server: Arc<str>,
    /// The MCP method, such as `tools/call`.
    pub method: &'static str,
    pub durations: Distribution,
}

impl Default for CallMeter {
    fn default() -> Self {
        Self {
            interruptions: Interruptions::default(),
            servers: CountersByName::default(),
            clients: CountersByName::default(),
            causes: Mutex::default(),
            servers_left: AtomicUsize::new(SERVERS_MAX),
            tools_left: AtomicUsize::new(TOOLS_MAX),
            unanswered_tools_left: AtomicUsize::new(UNANSWERED_TOOLS_MAX),
            clients_left: AtomicUsize::new(CLIENTS_MAX),
        }
    }
}

impl CallMeter {
    /// Counts a call that has ended, or was refused.
    pub fn count(&self, call: &FinishedCall) {
        let (outcome, _) = call.outcome.in_record();
        self.count_cause(early::for_caller(call.outcome));
        // Addresses of resources may hold secrets and are not bounded.
        let tool = if call.method == method::TOOLS_CALL {
            call.name.as_deref()
        } else {
            None
        };
        let tools_left = match outcome {
            CallRecordOutcome::Answered => &self.tools_left,
            _ => &self.unanswered_tools_left,
        };
        self.servers
            .with(call.server.as_str(), &self.servers_left, |server| {
                let tool = tool.unwrap_or_default();
                server.tools.with(tool, tools_left, |tool| tool.count(outcome));
                let method = CALLS.iter().position(|method| *method == call.method);
                if let Some(durations) = method.and_then(|method| server.durations.get(method)) {
                    durations.count(call.duration);
                }
            });
        self.clients.with(&call.principal, &self.clients_left, |client| {
            client.count(outcome)
        });
    }

    pub(super) fn count_cause(&self, outcome: CallOutcome) {
        let has_failed = outcome != CallOutcome::Succeeded;
        // A request can still fail after its server has answered.
        early::set_counted(has_failed);
        if has_failed {
            *self.causes.lock().entry(outcome.in_record()).or_default() += 1;
        }
    }

    /// What was counted until now, by name.
    pub fn figures(&self) -> CallFigures {
        let mut figures = CallFigures::default();
        figures.causes.extend(self.causes.lock().clone());
        figures
            .causes
            .sort_by_key(|((outcome, code), _)| (*code, *outcome as u8));
        self.servers.each(|server, meter| {
            meter.tools.each(|tool, counts| {
                let outcomes = counts.figures();
                if has_calls(&outcomes) {
                    figures.tools.push(ToolCalls {
                        server: Arc::clone(server),
                        tool: Arc::clone(tool),
                        outcomes,
                    });
                }
            });
            for (method, durations) in CALLS.into_iter().zip(&meter.durations) {
                let durations = durations.figures();
                if durations.count() > 0 {
                    figures.durations.push(CallDurations {
                        server: Arc::clone(server),
                        method,
                        durations,
                    });
                }
            }
        });
        self.clients.each(|client, counts| {
            let outcomes = counts.figures();
            if has_calls(&outcomes) {
                figures.clients.push(ClientCalls {
                    client: Arc::clone(client),
                    outcomes,
                });
            }
        });
        figures
    }
}

fn has_calls(outcomes: &[(CallRecordOutcome, u64)]) -> bool {
    outcomes.iter().any(|(_, count)| *count > 0)
}

/// The counters of each name.
#[derive(Debug, Default)]
struct CountersByName<V> {
    known: ArcSwap<FastMap<Arc<str>, Arc<V>>>,
    adding: Mutex<()>,
    /// For names for which there is no room.
    other: V,
}

impl<V: Default> CountersByName<V> {
    /// Counts under a name. `left` says how many new names there is room for.
    fn with(&self, name: &str, left: &AtomicUsize, count: impl FnOnce(&V)) {
        if let Some(known) = self.known.load().get(name) {
            return count(known);
        }
        match self.add(name, left) {
            Some(added) => count(&added),
            None => count(&self.other),
        }
    }

    fn add(&self, name: &str, left: &AtomicUsize) -> Option<Arc<V>> {
        if left.load(Relaxed) == 0 {
            return None;
        }
        let _adding = self.adding.lock();
        let known = self.known.load_full();
        if let Some(added) = known.get(name) {
            return Some(Arc::clone(added));
        }
        left.try_update(Relaxed, Relaxed, |left| left.checked_sub(1))
            .ok()?;
        let added = Arc::<V>::default();
        let mut grown = FastMap::clone(&known);
        grown.insert(name.into(), Arc::clone(&added));
        self.known.store(Arc::new(grown));
        Some(added)
    }

    /// Looks at all names in order, and last at the others.
    fn each(&self, mut look: impl FnMut(&Arc<str>, &V)) {
        let known = self.known.load_full();
        let mut names: Vec<_> = known.iter().collect();
        names.sort_unstable_by_key(|(name, _)| *name);
        for (name, value) in names {
            look(name, value);
        }
        look(&Arc::from(OTHER), &self.other);
    }
}

#[derive(Debug, Default)]
struct ServerMeter {
    tools: CountersByName<OutcomeCounts>,
    durations: [DurationCounts; CALLS.len()],
}

/// Counts by outcome, in the order of [`OUTCOMES`].
#[derive(Debug, Default)]
struct OutcomeCounts([AtomicU64; OUTCOMES.len()]);

impl OutcomeCounts {
    fn count(&self, outcome: CallRecordOutcome) {
        if let Some(count) = self.0.get(outcome as usize) {
            count.fetch_add(1, Relaxed);
        }
    }

    fn figures(&self) -> [(CallRecordOutcome, u64); OUTCOMES.len()] {
        OUTCOMES.map(|outcome| {
            let count = self.0.get(outcome as usize);
            (outcome, count.map_or(0, |count| count.load(Relaxed)))
        })
    }
}

#[derive(Debug, Default)]
struct DurationCounts {
    counts: [AtomicU64; BOUNDS_US.len() + 1],
    sum_us: AtomicU64,
}

impl DurationCounts {
    fn count(&self, duration: Duration) {
        let us = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = BOUNDS_US.partition_point(|bound| *bound < us);
        if let Some(count) = self.counts.get(bucket) {
            count.fetch_add(1, Relaxed);
        }
        self.sum_us.fetch_add(us, Relaxed);
    }

    fn figures(&self) -> Distribution {
        let seconds = |us: u64| Duration::from_micros(us).as_secs_f64();
        Distribution {
            sum: seconds(self.sum_us.load(Relaxed)),
            bounds: BOUNDS_US.map(seconds).to_vec(),
            counts: self.counts.iter().map(|count| count.load(Relaxed)).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::server::ServerName;
    use troupe_runtime::clock;

    use super::*;
    use crate::call::recorder::CallSource;

    fn call(server: &str, tool: &str, outcome: CallOutcome) -> FinishedCall {
        FinishedCall {
            source: CallSource::Mcp,
            principal: "laptop".into(),
            user: None,
            server: ServerName::new(server).unwrap(),
            method: method::TOOLS_CALL,
            name: Some(tool.into()),
            params: None,
            rule: None,
            decided_by: None,
            approved_by: None,
            guards: Vec::new(),
            cause: crate::CallCause::default(),
            interrupted_by: None,
            correlation_id: None,
            began_at: clock::now(),
            duration: Duration::from_millis(3),
            outcome,
        }
    }

    fn count_of(figures: &CallFigures, tool: &str, outcome: CallRecordOutcome) -> u64 {
        let tools = figures.tools.iter().filter(|counted| *counted.tool == *tool);
        let outcomes = tools.flat_map(|counted| counted.outcomes);
        let counts = outcomes.filter(|(counted, _)| *counted == outcome);
        counts.map(|(_, count)| count).sum()
    }

    #[test]
    fn every_end_counts_once() {
        let meter = CallMeter::default();
        for (outcome, times) in [
            (CallOutcome::Succeeded, 5),
            (CallOutcome::ServerError, 4),
            (CallOutcome::Refused(Code::AccessDenied), 3),
            (CallOutcome::Abandoned, 2),
            (CallOutcome::Failed(Code::NodeUnreachable), 1),
        ] {
            (0..times).for_each(|_| meter.count(&call("shop", "order", outcome)));
        }
        let figures = meter.figures();
        let counts = OUTCOMES.map(|outcome| count_of(&figures, "order", outcome));
        assert_eq!(counts, [5, 4, 3, 2, 1]);
        assert_eq!(figures.clients[0].outcomes.map(|(_, count)| count), counts);
        let [durations] = &figures.durations[..] else {
            panic!("{figures:?}");
        };
        assert_eq!(
            (durations.method, durations.durations.count()),
            ("tools/call", 15)
        );
        let bucket = durations
            .durations
            .bounds
            .iter()
            .position(|bound| *bound == 0.005);
        assert_eq!(durations.durations.counts[bucket.unwrap()], 15, "3 ms");
        assert!((durations.durations.sum - 0.045).abs() < 1e-9);
    }

    #[test]
    fn names_that_clients_make_up_leave_room_for_tools_that_answer() {
        let meter = CallMeter::default();
        for number in 0..2 * UNANSWERED_TOOLS_MAX {
            let made_up = format!("tool-{number}");
            meter.count(&call("shop", &made_up, CallOutcome::ServerError));
        }
        meter.count(&call("shop", "order", CallOutcome::Succeeded));
        let figures = meter.figures();
        let others = count_of(&figures, OTHER, CallRecordOutcome::ToolError);
        assert_eq!(others, UNANSWERED_TOOLS_MAX as u64);
        assert_eq!(count_of(&figures, "order", CallRecordOutcome::Answered), 1);
        assert!(figures.tools.len() < UNANSWERED_TOOLS_MAX + 5);
    }
}
