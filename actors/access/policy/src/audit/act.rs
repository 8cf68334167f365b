//! Who causes a write. An act travels with the work that it starts ([`troupe_runtime::acting`]).

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_runtime::acting;
use troupe_store::WriteError;
use troupe_store::replicated::{Precondition, Replacement};

use super::NewAuditEvent;

/// How long work may continue after its request. Later writes of a task that the request has started are the node's.
const AFTERWARDS_MAX: Duration = Duration::from_secs(600);

/// What the caller of a request has seen. They apply to the first write that replaces one of their records.
pub struct RequestPreconditions(Mutex<Vec<Precondition>>);

impl RequestPreconditions {
    /// Has the actions of the current request obey these.
    pub fn impose(preconditions: Vec<Precondition>) {
        acting::set(Arc::new(Self(Mutex::new(preconditions))));
    }

    fn current() -> Option<Arc<Self>> {
        let acting = acting::current()?;
        let of_action = acting.clone().downcast::<AuditedAction>();
        of_action.map_or_else(|| acting.downcast(), |action| action.preconditions.clone())
    }

    /// Returns whether any of them is about this write.
    pub(super) fn check(&self, replacements: &[Replacement]) -> Result<bool, WriteError> {
        let mut is_concerned = false;
        for precondition in self.0.lock().iter() {
            for holds in replacements.iter().filter_map(|one| precondition.holds_for(one)) {
                if !holds {
                    return Err(WriteError::Log {
                        code: Code::PreconditionFailed,
                        detail:
                            "the request would replace what another request has saved; nothing was changed"
                                .to_owned(),
                    });
                }
                is_concerned = true;
            }
        }
        Ok(is_concerned)
    }

    pub(super) fn lift(&self) {
        self.0.lock().clear();
    }
}

/// An action of a principal, while it runs.
pub struct AuditedAction {
    pub(super) request: NewAuditEvent,
    /// The nouns of the actions that the chain has of this act.
    chained: Mutex<BTreeSet<String>>,
    ended_at: OnceLock<Instant>,
    pub(super) preconditions: Option<Arc<RequestPreconditions>>,
}

impl AuditedAction {
    /// Makes an action that of the current request.
    pub fn begin(request: NewAuditEvent) -> Arc<Self> {
        let act = Arc::new(Self {
            request,
            chained: Mutex::default(),
            ended_at: OnceLock::new(),
            preconditions: RequestPreconditions::current(),
        });
        acting::set(Arc::clone(&act));
        act
    }

    /// Runs work as an action of the principal. The action has no entry of its own.
    pub async fn run<F: Future>(by: &Principal, action: &'static str, subject: &str, work: F) -> F::Output {
        let acted = async {
            let act = Self::begin(NewAuditEvent::new(by, action, subject));
            let output = work.await;
            act.end();
            output
        };
        acting::within(None, acted).await
    }

    /// The act for which the calling task works.
    pub fn current() -> Option<Arc<Self>> {
        let act = acting::current()?.downcast::<Self>()?;
        let is_over = act.ended_at.get().is_some_and(|at| at.elapsed() > AFTERWARDS_MAX);
        (!is_over).then_some(act)
    }

    /// The request has ended, or its client has left.
    pub fn end(&self) {
        self.ended_at.get_or_init(Instant::now);
    }

    /// Whether the chain has any entry of this act.
    pub fn has_entries(&self) -> bool {
        !self.chained.lock().is_empty()
    }

    /// Whether the entries in the chain say what the action did, so that it needs none of its own.
    pub fn is_recorded(&self) -> bool {
        let action: &str = &self.request.action;
        // An import stands above its servers, as an apply does.
        action != "server.import" && self.chained.lock().contains(noun_of(action))
    }

    pub(super) fn note(&self, action: &str) {
        self.chained.lock().insert(noun_of(action).to_owned());
    }
}

/// `server` for `server.register`.
pub(super) fn noun_of(action: &str) -> &str {
    action.split_once('.').map_or(action, |(noun, _)| noun)
}
