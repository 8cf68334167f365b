//! Forwards a write or a linearizable read from any node to the leader, with retries. A write is applied at
//! most once.
//!
//! A request keeps its ID across retries, and the log remembers the IDs of recent requests. So a write that
//! may have been applied already can safely be sent to the next leader.

use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;
use troupe_runtime::Deadline;
use troupe_store::replicated::Conflict;

use super::command::{CommittedWrite, LogCommand, RequestId, WriteOutcome, WriteRequest};
use super::core::LogCore;
use super::error::LogError;
use super::serve;
use super::transport::TransportError;
use super::wire::{LeaderAnswer, LogRequest};

/// The pause before a retry: half of this, plus a random part of the other half.
const PAUSE: Duration = Duration::from_millis(40);
/// The timeout of one attempt, in case the leader has failed silently.
const ATTEMPT_MAX: Duration = Duration::from_secs(4);

/// Writes a command, and waits until this node has applied it.
pub(super) async fn write(
    core: &LogCore,
    command: LogCommand,
    deadline: Deadline,
) -> Result<CommittedWrite, LogError> {
    if let LogCommand::Records(batch) = &command {
        batch.check()?;
    }
    let mut request = WriteRequest {
        id: RequestId(fastrand::u64(..)),
        made_after: *core.views.applied.borrow(),
        command,
    };
    loop {
        let requests = vec![request.clone()];
        let attempt = ForwardAttempt::new(core, deadline);
        let (answer, may_repeat) = attempt.run(LeaderRequest::Propose(requests)).await?;
        let LeaderAnswer::Done(done) = answer else {
            return Err(unexpected());
        };
        let Some((number, outcome)) = done.into_iter().next() else {
            return Err(unexpected());
        };
        match outcome {
            WriteOutcome::TooOld if !may_repeat => {
                // This node is far behind, and the request was certainly not written: replace it with a new one.
                request.id = RequestId(fastrand::u64(..));
                request.made_after = number;
            }
            WriteOutcome::TooOld => {
                return Err(LogError::OutcomeUnknown {
                    reason: "an earlier attempt may have succeeded".to_owned(),
                });
            }
            WriteOutcome::Applied => {
                applied_here(core, number, deadline).await?;
                return Ok(CommittedWrite { index: number });
            }
            WriteOutcome::Conflict { tree, key } => {
                applied_here(core, number, deadline).await?;
                return Err(Conflict { tree, key }.into());
            }
            WriteOutcome::Refused(refusal) => {
                applied_here(core, number, deadline).await?;
                return Err(refusal.into());
            }
        }
    }
}

/// Afterwards reads on this node show everything that was acknowledged, anywhere, before this was called.
pub(super) async fn linearize(core: &LogCore, deadline: Deadline) -> Result<u64, LogError> {
    let answer = ForwardAttempt::new(core, deadline)
        .run(LeaderRequest::ReadIndex)
        .await;
    let (answer, _) = answer.map_err(|error| match error {
        LogError::OutcomeUnknown { reason } => LogError::NoQuorum { reason }, // nothing was written anyway
        error => error,
    })?;
    let LeaderAnswer::ReadIndex(number) = answer else {
        return Err(unexpected());
    };
    applied_here(core, number, deadline).await?;
    Ok(number)
}

async fn applied_here(core: &LogCore, number: u64, deadline: Deadline) -> Result<(), LogError> {
    let mut applied = core.views.applied.clone();
    let reached = applied.wait_for(|applied| *applied >= number);
    match tokio::time::timeout_at(deadline.instant(), reached).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(LogError::OutcomeUnknown {
            reason: "this node did not receive the result in time".to_owned(),
        }),
    }
}

fn unexpected() -> LogError {
    LogError::OutcomeUnknown {
        reason: "unexpected response from the leader".to_owned(),
    }
}

/// What the leader is asked.
enum LeaderRequest {
    Propose(Vec<WriteRequest>),
    ReadIndex,
}

/// The attempts to get one request to the leader.
struct ForwardAttempt<'a> {
    core: &'a LogCore,
    deadline: Deadline,
    /// The last error, if an attempt may have been carried out although its answer was lost.
    may_have: Option<String>,
    /// The leader, as named by a node that does not lead.
    hint: Option<NodeId>,
}

impl<'a> ForwardAttempt<'a> {
    fn new(core: &'a LogCore, deadline: Deadline) -> Self {
        Self {
            core,
            deadline,
            may_have: None,
            hint: None,
        }
    }

    /// The leader's answer, and whether an earlier attempt may have been carried out.
    async fn run(mut self, ask: LeaderRequest) -> Result<(LeaderAnswer, bool), LogError> {
        loop {
            if let Err(stopped) = self.core.refuse_stopped() {
                return Err(self.refused(stopped));
            }
            let leader = self.leader().await?;
            let answer = if leader == self.core.own {
                self.ask_here(&ask).await
            } else {
                self.ask_there(leader, &ask).await?
            };
            match answer {
                Some(LeaderAnswer::NotLeader { leader: other }) => {
                    self.hint = other.filter(|other| *other != leader);
                }
                Some(LeaderAnswer::NoQuorum { reason }) => return Err(self.no_quorum(reason)),
                Some(LeaderAnswer::Overloaded { waiting }) => {
                    return Err(self.refused(LogError::Overloaded {
                        waiting: usize::try_from(waiting).unwrap_or(usize::MAX),
                    }));
                }
                Some(LeaderAnswer::Unknown { reason }) => self.may_have = Some(reason),
                Some(LeaderAnswer::Stopped { reason }) if leader == self.core.own => {
                    return Err(self.refused(LogError::Stopped { reason }));
                }
                Some(LeaderAnswer::Stopped { .. }) | None => self.core.reach.lock().missed(leader),
                Some(answer) => {
                    self.core.reach.lock().reached();
                    return Ok((answer, self.may_have.is_some()));
                }
            }
            let pause = PAUSE / 2 + PAUSE.mul_f64(fastrand::f64() / 2.0);
            tokio::time::sleep(pause.min(self.deadline.remaining())).await;
        }
    }

    async fn ask_here(&self, ask: &LeaderRequest) -> Option<LeaderAnswer> {
        let core = self.core;
        let asked = async {
            Ok(match ask {
                LeaderRequest::Propose(requests) => {
                    serve::propose_all(core, requests.clone(), self.deadline).await
                }
                LeaderRequest::ReadIndex => serve::read_index(core, self.deadline).await,
            })
        };
        let answer = self.unless_it_ends(core.own, asked).await;
        let unknown = |error: TransportError| LeaderAnswer::Unknown {
            reason: error.to_string(),
        };
        Some(answer.unwrap_or_else(unknown))
    }

    /// `None` when the leader could not be asked, or did not answer.
    async fn ask_there(
        &mut self,
        leader: NodeId,
        ask: &LeaderRequest,
    ) -> Result<Option<LeaderAnswer>, LogError> {
        let deadline = self.deadline.earlier(Deadline::within(ATTEMPT_MAX));
        let within_ms = u64::try_from(deadline.remaining().as_millis()).unwrap_or(u64::MAX);
        let question = match ask {
            LeaderRequest::Propose(requests) => LogRequest::Propose {
                requests: requests.clone(),
                within_ms,
            },
            LeaderRequest::ReadIndex => LogRequest::ReadIndex { within_ms },
        };
        let question = encoding::encode(&question).map_err(|error| LogError::Misunderstood {
            from: self.core.own,
            reason: error.to_string(),
        })?;
        let asked = self.core.network.transport.ask(leader, question.into(), deadline);
        let answer = self.unless_it_ends(leader, asked).await;
        match answer {
            Ok(answer) => Ok(Some(decoded(&answer)?)),
            Err(TransportError::NotSent(_) | TransportError::Refused(_)) => Ok(None),
            Err(TransportError::NoAnswer(reason)) => {
                self.may_have = Some(reason);
                Ok(None)
            }
        }
    }

    /// Waits for an answer, unless another node becomes the leader: that one can be asked at once.
    async fn unless_it_ends<T>(
        &self,
        leader: NodeId,
        asked: impl Future<Output = Result<T, TransportError>>,
    ) -> Result<T, TransportError> {
        let mut leaders = self.core.leader.subscribe();
        let other = leaders.wait_for(|now| now.is_some_and(|(now, _)| now != leader));
        tokio::select! {
            biased;
            answer = asked => answer,
            _ = other => Err(TransportError::NoAnswer("another node has become the leader".to_owned())),
        }
    }

    /// The leader. Waits for an election, but no longer than one takes.
    async fn leader(&mut self) -> Result<NodeId, LogError> {
        if self.deadline.is_over() {
            return Err(self.no_quorum("no leader accepted the request in time".to_owned()));
        }
        let known = self.core.leader_now().map(|(leader, _)| leader);
        let wait = Duration::from_millis(self.core.settings.leaderless_ms_max);
        let give_up_at = self.core.reach.lock().give_up_at(wait);
        if give_up_at.is_some_and(|at| at <= Instant::now()) && self.may_have.is_none() {
            // No leader has been reachable for a long time, so fail fast. One attempt, if a leader is known,
            // detects the recovery.
            return match known {
                Some(leader) if self.hint.is_none() => {
                    self.hint = Some(leader);
                    Ok(leader)
                }
                Some(_) => Err(self.no_quorum("the leader is unreachable".to_owned())),
                None => Err(self.no_quorum("no leader is elected".to_owned())),
            };
        }
        if let Some(leader) = self.hint.take().or(known) {
            return Ok(leader);
        }
        let until = give_up_at.unwrap_or_else(|| Instant::now() + wait);
        let until = until.max(Instant::now() + PAUSE).min(self.deadline.instant());
        let mut leaders = self.core.leader.subscribe();
        let elected = leaders.wait_for(Option::is_some);
        let found = tokio::time::timeout_at(until, elected).await;
        match found {
            Ok(Ok(leader)) => match *leader {
                Some((leader, _)) => Ok(leader),
                None => Err(unexpected()),
            },
            _ => Err(self.no_quorum("no leader is elected".to_owned())),
        }
    }

    /// Nothing was written, unless an earlier attempt did.
    fn no_quorum(&mut self, reason: String) -> LogError {
        self.refused(LogError::NoQuorum { reason })
    }

    fn refused(&mut self, error: LogError) -> LogError {
        match self.may_have.take() {
            Some(reason) => LogError::OutcomeUnknown { reason },
            None => error,
        }
    }
}

fn decoded<T: DeserializeOwned>(answer: &[u8]) -> Result<T, LogError> {
    encoding::decode(answer).map_err(|error| LogError::OutcomeUnknown {
        reason: format!("cannot decode the response of the leader: {error}"),
    })
}
