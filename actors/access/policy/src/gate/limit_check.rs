//! Where limits are checked: calls per time, calls at once, budgets.

use std::fmt;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::call_record::Decider;
use troupe_protocol::server::ServerName;

use crate::call::recorder::CallSource;
use crate::rules::caller::Caller;

/// Limits for callers: calls per time, calls at once, budgets.
pub trait LimitCheck: Send + Sync + 'static {
    /// Admits a call. The permit is dropped when the call has ended. Must not wait: a limit that has to ask another node
    /// first gives a [pending](LimitPermit::pending) permit.
    ///
    /// # Errors
    /// When a limit is reached.
    fn admit(
        &self,
        caller: &Caller<'_>,
        server: &ServerName,
        tool: Option<&str>,
        source: &CallSource,
    ) -> Result<LimitPermit, RetryAfter>;

    /// Checks whether the limits leave room for a call, and counts nothing. May ask other nodes.
    fn check_room(
        &self,
        _caller: &Caller<'_>,
        _server: &ServerName,
        _tool: Option<&str>,
        _source: &CallSource,
    ) -> BoxFuture<'static, Result<(), RetryAfter>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Whether it may depend on the tool whether a call is admitted.
    fn is_selective(&self) -> bool {
        true
    }
}

/// What a limit lends to a call while it runs.
#[derive(Default)]
pub struct LimitPermit {
    _held: Option<Box<dyn Send + Sync>>,
    pub(super) pending: Option<PendingLimit>,
}

/// Ends with the permit, or with why there is none.
pub type PendingLimit = BoxFuture<'static, Result<LimitPermit, RetryAfter>>;

impl LimitPermit {
    /// A permit that drops this value when the call has ended.
    pub fn holding(value: impl Send + Sync + 'static) -> Self {
        Self {
            _held: Some(Box::new(value)),
            pending: None,
        }
    }

    /// A permit that the call has to wait for.
    pub fn pending(limit: PendingLimit) -> Self {
        Self {
            _held: None,
            pending: Some(limit),
        }
    }
}

impl fmt::Debug for LimitPermit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LimitPermit")
    }
}

/// A limit is reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetryAfter {
    /// When a call may succeed again.
    pub after: Duration,
    /// Which limit, in words: "limit \"daily\" (60 calls per minute) is reached".
    pub reason: String,
    /// For the record of calls.
    pub decider: Option<Box<Decider>>,
}
