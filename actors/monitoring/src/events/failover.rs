//! The report of a failover. The event appears at once, and the leader updates it until the servers run and the repeated calls have ended.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_cluster::Rpc;
use troupe_cluster::{ClusterHandle, ServiceError};
use troupe_connections::upstream::{UpstreamsHandle, WeakUpstreams};
use troupe_policy::{CallEnd, CallOutcome, InterruptedCalls};
use troupe_protocol::cluster::{Generation, Member, MemberState, Membership};
use troupe_protocol::console::{ClusterEvent, ClusterEventKind, Failover};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::long_call::LongCallState;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::UpstreamState;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::{RecordBatch, Versioned, WriteError};

use super::{EventSources, EventsHandle, OPEN, sentences};

const RPC: Rpc<(NodeId, Duration), InterruptedCalls> = Rpc::new("interrupted_calls");
const SERVERS_MAX: usize = 500;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Nodes notice a failure at slightly different times.
const MARGIN: Duration = Duration::from_secs(1);
/// Then the report is final, whatever still runs.
const OPEN_FOR_MAX: Duration = Duration::from_secs(120);

/// Tells other nodes how many calls of this node a failed node has interrupted.
pub(super) fn serve(cluster: &ClusterHandle, upstreams: WeakUpstreams) {
    cluster.serve(RPC, move |(node, within), _| {
        let upstreams = upstreams.upgrade();
        async move {
            let upstreams = upstreams.ok_or_else(ServiceError::stopping)?;
            Ok(upstreams.gate().meter().interruptions.by(node, within))
        }
    });
}

/// Completes the event of a failed node as its servers return.
#[derive(Clone, Copy)]
pub(crate) struct FailoverTracker<'a> {
    pub(crate) handle: &'a EventsHandle,
}

impl FailoverTracker<'_> {
    /// Turns the event of a member that failed in this `generation` into a report. `before` is a membership in which the member was up.
    pub(super) fn begin(
        self,
        mut event: ClusterEvent,
        member: &Member,
        generation: &str,
        before: Option<&Arc<Membership>>,
        sources: &EventSources,
    ) -> ClusterEvent {
        let mut before = Arc::unwrap_or_clone(
            before
                .cloned()
                .unwrap_or_else(|| self.handle.cluster.membership()),
        );
        before
            .members
            .entry(member.id)
            .and_modify(|member| member.state = MemberState::Up);
        let registry = sources.registry.view();
        let ran = registry
            .enabled()
            .filter(|entry| match before.placements.get(entry.name.as_str()) {
                Some(placement) => placement.nodes.contains(&member.id),
                None => sources.upstreams.node_of(&entry.name, &before) == Some(member.id),
            });
        let mut failover = Failover {
            node: member.id,
            generation: generation.parse().ok().map(Generation),
            is_drill: self.handle.drills().is_run_drilled(member.id, generation),
            servers: ran
                .take(SERVERS_MAX)
                .map(|entry| entry.name.to_string())
                .collect(),
            servers_waiting: Vec::new(),
            moved_to: Vec::new(),
            moved_ms: None,
            servers_not_started: 0,
            calls_repeated: 0,
            calls_lost: 0,
            calls_unknown: None,
            long_calls_continued: None,
            long_calls_unknown: None,
            has_uncounted_calls: true,
            is_complete: false,
        };
        // Callers wait from the start of the silence, which is long before a silent link closes.
        let down_for = self.handle.cluster.since_silence(member.id);
        // Without a majority, a node may have been gone for long; its failover begins only now.
        let down_for = down_for
            .filter(|time| *time < OPEN_FOR_MAX / 4)
            .unwrap_or_default();
        self.note_servers(&mut failover, down_for, &sources.upstreams);
        (event.severity, event.text) = sentences::of_failover(&event.subject, &failover);
        ClusterEvent {
            at: Timestamp::from_unix_ms(event.at.unix_ms() - down_for.as_millis() as i64),
            kind: ClusterEventKind::Failover,
            failover: Some(failover),
            ..event
        }
    }

    fn note_servers(self, failover: &mut Failover, age: Duration, upstreams: &UpstreamsHandle) {
        let membership = self.handle.cluster.membership();
        let mut nodes = BTreeSet::new();
        let mut starting = 0;
        let mut failed = 0;
        let stays = |server: &mut String| {
            let placement = membership.placements.get(server);
            placement.is_some_and(|placement| placement.stays.is_some())
        };
        failover
            .servers_waiting
            .extend(failover.servers.extract_if(.., stays));
        for server in failover
            .servers
            .iter()
            .filter_map(|name| ServerName::new(name).ok())
        {
            let placement = membership.placements.get(server.as_str());
            let placed_on = placement.and_then(|placement| {
                placement
                    .nodes
                    .iter()
                    .copied()
                    .find(|node| membership.is_alive(*node))
            });
            let Some(node) = placed_on.or_else(|| upstreams.node_of(&server, &membership)) else {
                // Its next node is not chosen yet.
                starting += u32::from(placement.is_some());
                continue;
            };
            nodes.insert(self.handle.cluster.name_of(node));
            match upstreams.state_at(&server, node) {
                Some(UpstreamState::Ready) => {}
                Some(UpstreamState::Waiting { .. }) => failed += 1,
                _ => starting += 1,
            }
        }
        failover.moved_to = nodes.into_iter().collect();
        if starting == 0 || age > OPEN_FOR_MAX {
            failover.moved_ms = Some(age.as_millis() as u32);
            failover.servers_not_started = failed + starting;
        }
    }

    /// Ends with the store.
    pub(super) async fn follow(self, sources: EventSources) {
        let mut changes = self.handle.states.follow();
        loop {
            let open: Vec<(String, String)> = self.handle.states.scan_prefix(OPEN).flatten().collect();
            for (_, id) in &open {
                if self.handle.leads()
                    && let Err(error) = self.update(id, &sources).await
                {
                    tracing::debug!(%error, "cannot update the report of a failover yet");
                }
            }
            if !open.is_empty() {
                tokio::time::sleep(POLL_INTERVAL).await;
            } else if changes.next().await.is_none() {
                return;
            }
        }
    }

    async fn update(self, id: &str, sources: &EventSources) -> Result<(), WriteError> {
        let stored = self.handle.events.get_versioned(id)?;
        let failover = stored.as_ref().and_then(|stored| stored.value.failover.clone());
        let Some((
            Versioned {
                value: mut event,
                version,
            },
            mut failover,
        )) = stored.zip(failover)
        else {
            return self.handle.states.remove(&format!("{OPEN}{id}")).await;
        };
        let age = clock::precise().duration_since(event.at.as_jiff()).unsigned_abs();
        if failover.moved_ms.is_none() {
            self.note_servers(&mut failover, age, &sources.upstreams);
        }
        let membership = self.handle.cluster.membership();
        let question = (failover.node, age + MARGIN);
        let others = membership
            .members
            .values()
            .filter(|member| member.state != MemberState::Down);
        let asked: Vec<_> = others
            .map(|member| {
                self.handle
                    .cluster
                    .ask_node(member.id, RPC, &question, Deadline::within(MARGIN))
            })
            .collect();
        let answers: Result<Vec<InterruptedCalls>, _> = join_all(asked).await.into_iter().collect();
        if let Ok(answers) = answers {
            failover.calls_repeated = answers.iter().map(|calls| calls.repeated + calls.running).sum();
            failover.calls_lost = answers.iter().map(|calls| calls.lost).sum();
            // After the other nodes' calls, so that a call that one of them has recorded is not counted again.
            note_unknown_calls(&mut failover, sources).await;
            note_continued_calls(&mut failover, event.at, &sources.upstreams);
            // Calls of sessions are repeated only after the lease of the failed node has run out.
            let has_settled = failover.moved_ms.is_some() && age > self.handle.cluster.with_failover(MARGIN);
            failover.is_complete = has_settled && answers.iter().all(|calls| calls.running == 0);
        }
        // A report that release 0.3 left open lacks these fields.
        failover.has_uncounted_calls |= failover.calls_unknown.is_none();
        failover.is_complete |= age > OPEN_FOR_MAX;
        if event.failover.as_ref() == Some(&failover) {
            return Ok(());
        }
        let mut batch = RecordBatch::default();
        self.handle.events.guard_into(&mut batch, id, Some(version));
        if failover.is_complete {
            self.handle.states.remove_into(&mut batch, &format!("{OPEN}{id}"));
        }
        (event.severity, event.text) = sentences::of_failover(&event.subject, &failover);
        event.failover = Some(failover.clone());
        self.handle.put_into(&mut batch, event)?;
        self.handle.write(batch).await?;
        // Only one write in the cluster completes a report.
        if failover.is_complete {
            add_unknown_calls_to_history(&failover, sources).await;
        }
        Ok(())
    }
}

/// The failed node could not count these calls itself.
async fn add_unknown_calls_to_history(failover: &Failover, sources: &EventSources) {
    if let Some((records, generation)) = sources.history.records().zip(failover.generation)
        && let Ok(unknown) = records.unknown_calls(failover.node, generation).await
    {
        for call in &unknown.records {
            let tool = if call.method == method::TOOLS_CALL {
                call.name.as_deref()
            } else {
                None
            };
            sources.upstreams.gate().count_ending(&CallEnd {
                client: &call.principal,
                server: &call.server,
                tool: tool.unwrap_or_default(),
                outcome: CallOutcome::Failed(Code::CallOutcomeUnknown),
            });
        }
    }
}

/// Counts the calls that the failed node was running.
async fn note_unknown_calls(failover: &mut Failover, sources: &EventSources) {
    if let Some((records, generation)) = sources.history.records().zip(failover.generation)
        && let Ok(unknown) = records.unknown_calls(failover.node, generation).await
    {
        failover.calls_unknown = Some(unknown.calls);
        failover.long_calls_unknown = Some(unknown.long_calls);
        failover.has_uncounted_calls = !unknown.is_certain;
    }
}

/// Counts the long calls that came through the failed node, and that another node was running.
fn note_continued_calls(failover: &mut Failover, failed_at: Timestamp, upstreams: &UpstreamsHandle) {
    let Some(kept) = upstreams.gate().stored_results() else {
        return;
    };
    let Ok(calls) = kept.list(None) else {
        return;
    };
    let mut continued = 0;
    for call in calls {
        let shown = call.shown();
        let was_unfinished = call.began_at <= failed_at && shown.ended_at.is_none_or(|at| at > failed_at);
        if was_unfinished
            && call.entry == failover.node
            && shown.node != failover.node
            && shown.state != LongCallState::Unknown
        {
            continued += 1;
        }
    }
    // A call leaves the list when its caller has the result.
    failover.long_calls_continued = failover.long_calls_continued.max(Some(continued));
}
