//! The prober of one server.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::sync::Semaphore;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::health::{HealthReport, HealthStatus};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::StartStep;

use super::board::HealthTable;
use super::messages::{HealthSettings, ProberMessage, capabilities, implementation};
use super::reach::{ProbeFailure, ProbeSuccess, ProbeTransport};
use super::state::{ProbeObservation, StatusEvaluator};
use troupe_runtime::{Actor, ActorError, Context, Deadline, Reply, TimerHandle};

/// How soon a server that is well is looked at when it says that something has changed.
const STIRRED_AFTER: Duration = Duration::from_millis(500);
/// Interval at which the progress of a server's start is read during a probe.
const START_PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The most names of tools that are kept for searching.
const TOOL_NAMES_MAX: usize = 2_000;
/// How many callers may wait for one probe.
const WAITERS_MAX: usize = 64;

/// What all probers share.
pub(super) struct ProberContext {
    pub board: Arc<HealthTable>,
    pub reach: Arc<dyn ProbeTransport>,
    pub settings: HealthSettings,
    /// Probes at once: a start of thousands of servers must not come in one burst.
    pub probes: Arc<Semaphore>,
}

impl ProberContext {
    /// Shows the progress of a server's start, and returns its step.
    fn show_start_progress(&self, name: &ServerName) -> Option<StartStep> {
        let starting = self.reach.start_progress(name);
        let step = starting.as_ref().map(|progress| progress.step);
        if self
            .board
            .report(name)
            .is_some_and(|report| report.starting != starting)
        {
            self.board.update(name, None, |report| report.starting = starting);
        }
        step
    }
}

/// Probes one server again and again, and judges it.
pub(super) struct Prober {
    name: ServerName,
    ground: Arc<ProberContext>,
    judge: StatusEvaluator,
    first_probe_after: Duration,
    timer: Option<TimerHandle>,
    timer_number: u64,
    is_probing: bool,
    /// What was learned during a probe makes another one due.
    is_stirred: bool,
    /// The next probe was moved forward already.
    is_soon: bool,
    waiters: Vec<Reply<Arc<HealthReport>>>,
    /// They came during a probe, and get the report of the next one.
    next_waiters: Vec<Reply<Arc<HealthReport>>>,
    /// The server was changed or restarted during a probe, whose outcome no longer counts.
    is_outdated: bool,
    /// The server was changed or restarted since the last probe began.
    is_reconfigured: bool,
    /// Outlasts a change of the server, which resets its report: new credentials are a common reason to lose all tools.
    had_tools: bool,
}

impl Prober {
    pub fn new(name: ServerName, ground: Arc<ProberContext>, first_probe_after: Duration) -> Self {
        let judge = StatusEvaluator::new(ground.settings.slow_from);
        Self {
            name,
            ground,
            judge,
            first_probe_after,
            timer: None,
            timer_number: 0,
            is_probing: false,
            is_stirred: false,
            is_soon: false,
            waiters: Vec::new(),
            next_waiters: Vec::new(),
            is_outdated: false,
            is_reconfigured: false,
            had_tools: false,
        }
    }
}

impl Actor for Prober {
    type Message = ProberMessage;
    const KIND: &'static str = "prober";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        // What was found out before, here or on another node, is the best that is known until the first probe.
        self.ground.board.update(&self.name, None, |report| {
            if report.status == HealthStatus::Disabled {
                report.status = HealthStatus::Testing;
                report.failures_in_a_row = 0;
            }
        });
        self.schedule(self.first_probe_after, ctx);
        Ok(())
    }

    async fn handle(&mut self, message: ProberMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            ProberMessage::ProbeDue { timer } if timer == self.timer_number => self.probe(ctx),
            ProberMessage::ProbeDue { .. } => {}
            ProberMessage::ProbeNow { reply } => {
                let waiters = if self.is_probing {
                    &mut self.next_waiters
                } else {
                    &mut self.waiters
                };
                if waiters.len() < WAITERS_MAX {
                    waiters.push(reply);
                }
                self.probe(ctx);
            }
            ProberMessage::Probed { outcome } => self.probed(*outcome, ctx),
            ProberMessage::Stirred => self.stirred(ctx),
            ProberMessage::Lost { reason } => self.lost(reason, ctx),
            ProberMessage::Reconfigured => self.reconfigured(ctx),
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let report = self.ground.board.report(&self.name);
        json!({
            "server": self.name,
            "status": self.judge.status(),
            "failures_in_a_row": self.judge.failures_in_a_row(),
            "is_probing": self.is_probing,
            "waiting": self.waiters.len() + self.next_waiters.len(),
            "latency_ms": report.as_ref().and_then(|report| report.latency_ms),
            "uptime_24h": report.as_ref().and_then(|report| report.uptime_24h),
            // The text is for administrators, and operators look at actors too.
            "last_error_code": report.and_then(|report| report.last_error_code.clone()),
        })
    }
}

impl Prober {
    /// Begins a probe, unless one is under way: then another follows it.
    fn probe(&mut self, ctx: &Context<Self>) {
        if self.is_probing {
            self.is_stirred = true;
            return;
        }
        self.is_probing = true;
        self.is_stirred = false;
        self.is_soon = false;
        self.timer = None;
        self.waiters.append(&mut self.next_waiters);
        let name = self.name.clone();
        let ground = Arc::clone(&self.ground);
        let is_reconfigured = std::mem::take(&mut self.is_reconfigured);
        ctx.spawn_to_self("probe", async move {
            if is_reconfigured {
                // Otherwise the probe may report the former connection, or its last error.
                ground.reach.follow_entry(&name).await;
            }
            // The semaphore is never closed; the time spent waiting for it is not the server's.
            let mut permit = ground.probes.acquire().await.ok();
            let probing = start_and_probe(&*ground.reach, &name, ground.settings.probe_timeout);
            tokio::pin!(probing);
            let outcome = loop {
                tokio::select! {
                    biased;
                    outcome = &mut probing => break outcome,
                    () = tokio::time::sleep(START_PROGRESS_INTERVAL) => {
                        let step = ground.show_start_progress(&name);
                        if step.is_some_and(|step| step != StartStep::Starting) {
                            // An installation takes long, and other servers have to be probed meanwhile.
                            drop(permit.take());
                        }
                    }
                }
            };
            ProberMessage::Probed {
                outcome: Box::new(outcome),
            }
        });
    }

    /// Something has changed: a server that is not online is probed at once, an online one soon, but not with each
    /// change that it announces.
    fn stirred(&mut self, ctx: &Context<Self>) {
        if self.judge.status() != HealthStatus::Online {
            self.probe(ctx);
        } else if !self.is_soon {
            self.is_soon = true;
            self.schedule(STIRRED_AFTER, ctx);
        }
    }

    fn probed(&mut self, outcome: Result<ProbeSuccess, ProbeFailure>, ctx: &Context<Self>) {
        self.is_probing = false;
        if std::mem::take(&mut self.is_outdated) {
            self.next_waiters.append(&mut self.waiters);
            self.probe(ctx);
            return;
        }
        let status_before = self.judge.status();
        let report = match outcome {
            Ok(answer) => self.answered(answer),
            Err(failure) => self.failed(failure),
        };
        self.note_status(status_before, &report);
        self.waiters
            .drain(..)
            .for_each(|waiter| waiter.send(Arc::clone(&report)));
        if self.is_stirred {
            self.probe(ctx);
            return;
        }
        let pause = self.judge.next_probe_after(self.ground.settings.probe_interval);
        self.schedule(
            if self.is_soon {
                STIRRED_AFTER
            } else {
                jittered(pause)
            },
            ctx,
        );
    }

    fn answered(&mut self, answer: ProbeSuccess) -> Arc<HealthReport> {
        let sight = match &answer.rejection {
            Some(_) => ProbeObservation::Rejected,
            None if answer.blocking_call.is_some() => ProbeObservation::Blocked,
            None => ProbeObservation::Answered {
                latency: answer.latency,
            },
        };
        let status = self.judge.see(sight);
        let failures = self.judge.failures_in_a_row();
        // The node itself answers for a process that is stopped or busy.
        let is_idle = answer.info.process.is_idle;
        let last_ms = self.ground.board.report(&self.name).and_then(|report| {
            if is_idle || answer.is_busy {
                report.latency_ms
            } else {
                None
            }
        });
        let latency_ms = last_ms.unwrap_or(answer.latency.as_secs_f64() * 1_000.0);
        let now = self.ground.board.now();
        let probe = answer.rejection.is_none().then_some(latency_ms);
        self.remember_tools();
        let had_tools = self.had_tools;
        self.ground.board.update(&self.name, Some(probe), |report| {
            report.status = status;
            report.latency_ms = Some(latency_ms);
            report.last_probe = Some(now);
            report.failures_in_a_row = failures;
            report.starting = None;
            report.era = Some(answer.info.era);
            report.protocol_version = Some(answer.info.protocol_version.clone());
            report.implementation = Some(implementation(&answer.info));
            report.capabilities = capabilities(&answer.info);
            report.transport = answer.transport.map(str::to_owned);
            report.crashes = answer.info.process.crashes;
            report.hung_at = answer.info.process.hung_at;
            report.blocking_call = answer.blocking_call.map(|mut call| {
                // A caller can send any text as the name of a tool.
                let is_listed =
                    |tool: &str| report.tool_names.lines().any(|name| name == tool.to_lowercase());
                call.tool = call.tool.filter(|tool| is_listed(tool));
                call
            });
            if let Some(names) = answer.tool_names {
                let lost_at = report.tools_lost_at.unwrap_or(now);
                report.tools_lost_at = (names.is_empty() && had_tools).then_some(lost_at);
                report.tools_count = Some(u32::try_from(names.len()).unwrap_or(u32::MAX));
                report.tool_names = for_search(&names, &report.tool_names);
            }
            match answer.rejection {
                None if is_idle => {}
                None => report.last_active = Some(now),
                Some(rejection) => {
                    report.set_last_failure(*rejection.reason, Some(rejection.code), Some(now))
                }
            }
        })
    }

    fn failed(&mut self, failure: ProbeFailure) -> Arc<HealthReport> {
        let is_first_start = failure.is_starting && self.judge.status() == HealthStatus::Testing;
        let sight = match failure {
            _ if self.ground.reach.is_partly_away(&self.name) => ProbeObservation::PartlyAway,
            ProbeFailure {
                is_starting: true, ..
            } => ProbeObservation::Starting,
            ProbeFailure { is_lasting, .. } => ProbeObservation::Failed { is_lasting },
        };
        let status = self.judge.see(sight);
        let failures = self.judge.failures_in_a_row();
        let now = self.ground.board.now();
        // A first start that takes long (a package being fetched) is no failed probe.
        let probe = (!is_first_start).then_some(None);
        let starting = self.ground.reach.start_progress(&self.name);
        self.ground.board.update(&self.name, probe, |report| {
            report.status = status;
            report.starting = starting;
            report.blocking_call = None;
            report.last_probe = Some(now);
            report.failures_in_a_row = failures;
            // An open circuit is only the effect of the failure that is reported already.
            let hides_cause =
                failure.code == Code::CircuitOpen && failures > 1 && report.last_error_code.is_some();
            if !is_first_start && !hides_cause {
                report.set_last_failure(*failure.reason, Some(failure.code), Some(now));
                report.search_path = failure.search_path;
            }
        })
    }

    /// The connection was lost: updates the status, and probes at once.
    fn lost(&mut self, reason: Box<Failure>, ctx: &Context<Self>) {
        let status_before = self.judge.status();
        // A probe that is under way will say more; while nothing works, nothing new was lost.
        if matches!(status_before, HealthStatus::Testing | HealthStatus::Offline) {
            return;
        }
        let status = self.judge.see(ProbeObservation::Lost);
        let failures = self.judge.failures_in_a_row();
        let now = self.ground.board.now();
        self.ground.board.update(&self.name, None, |report| {
            report.status = status;
            report.failures_in_a_row = failures;
            report.set_last_failure(*reason, None, Some(now));
        });
        self.probe(ctx);
    }

    /// Writes a new status to the server's log, with its reason.
    fn note_status(&self, before: HealthStatus, report: &HealthReport) {
        if report.status == before {
            return;
        }
        let status: &str = report.status.into();
        let reason = if report.failures_in_a_row > 0 {
            report.last_error.as_deref()
        } else {
            None
        };
        self.ground.reach.note(
            &self.name,
            &match reason {
                Some(reason) => format!("health check: {status} ({reason})"),
                None => format!("health check: {status}"),
            },
        );
    }

    fn remember_tools(&mut self) {
        if let Some(report) = self.ground.board.report(&self.name) {
            self.had_tools |=
                report.tools_count.is_some_and(|count| count > 0) || report.tools_lost_at.is_some();
        }
    }

    fn reconfigured(&mut self, ctx: &Context<Self>) {
        self.remember_tools();
        self.judge = StatusEvaluator::new(self.ground.settings.slow_from);
        self.is_outdated = self.is_probing;
        self.is_reconfigured = true;
        self.ground.board.update(&self.name, None, |report| {
            let kept = HealthReport {
                status: HealthStatus::Testing,
                ..HealthReport::default()
            };
            *report = HealthReport {
                since: report.since,
                ..kept
            };
        });
        self.probe(ctx);
    }

    fn schedule(&mut self, pause: Duration, ctx: &Context<Self>) {
        if let Some(replaced) = self.timer.take() {
            replaced.cancel();
        }
        self.timer_number += 1;
        self.timer = Some(ctx.send_after(
            pause,
            ProberMessage::ProbeDue {
                timer: self.timer_number,
            },
        ));
    }
}

/// The start and the exchange each have this time: a slow start must not leave the ping too little.
async fn start_and_probe(
    reach: &dyn ProbeTransport,
    name: &ServerName,
    within: Duration,
) -> Result<ProbeSuccess, ProbeFailure> {
    let too_late = |_| timed_out(within, reach.start_progress(name).is_some());
    let started = tokio::time::timeout(within, reach.start(name, Deadline::within(within))).await;
    started.map_err(too_late)??;
    let probed = tokio::time::timeout(within, reach.probe(name, Deadline::within(within))).await;
    probed.map_err(too_late)?
}

fn timed_out(within: Duration, is_starting: bool) -> ProbeFailure {
    ProbeFailure {
        reason: Failure::described(format!(
            "the server did not respond within {} ms",
            within.as_millis()
        ))
        .into(),
        search_path: None,
        code: Code::UpstreamTimeout,
        is_lasting: false,
        is_starting,
    }
}

/// A pause that is up to a tenth shorter or longer, so that probes of many servers spread out.
fn jittered(pause: Duration) -> Duration {
    pause.mul_f64(0.9 + 0.2 * fastrand::f64())
}

/// The names in lower case, one a line. The old text is kept when it is the same, which it nearly always is.
fn for_search(names: &[String], old: &Arc<str>) -> Arc<str> {
    let names: Vec<String> = names
        .iter()
        .take(TOOL_NAMES_MAX)
        .map(|name| name.to_lowercase())
        .collect();
    let text = names.join("\n");
    if *text == **old {
        Arc::clone(old)
    } else {
        text.into()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::future::BoxFuture;

    use super::*;

    /// Needs all but 57 ms for its start. Its failure tells how much time the ping had.
    struct SlowStart;

    impl ProbeTransport for SlowStart {
        fn start<'a>(&'a self, _: &'a ServerName, _: Deadline) -> BoxFuture<'a, Result<(), ProbeFailure>> {
            Box::pin(async {
                tokio::time::sleep(Duration::from_millis(9_943)).await;
                Ok(())
            })
        }

        fn probe<'a>(
            &'a self,
            _: &'a ServerName,
            deadline: Deadline,
        ) -> BoxFuture<'a, Result<ProbeSuccess, ProbeFailure>> {
            Box::pin(async move { Err(timed_out(deadline.remaining(), false)) })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_start_leaves_the_ping_its_whole_time() {
        let name = ServerName::new("slow").unwrap();
        let within = Duration::from_secs(10);
        let failure = start_and_probe(&SlowStart, &name, within).await.unwrap_err();
        assert_eq!(failure, timed_out(within, false));
    }
}
