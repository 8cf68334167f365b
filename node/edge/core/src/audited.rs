//! Actions of callers in the audit log, whether or not the callers wait for the result.

use std::{
    borrow::Cow,
    collections::VecDeque,
    fmt::Display,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use axum::extract::{MatchedPath, Request};
use troupe_policy::audit::{AuditHandle, AuditedAction, NewAuditEvent};
use troupe_protocol::access::Principal;

/// How long further pages of a list belong to the entry of its first page.
const READ_AGE_MAX: Duration = Duration::from_secs(600);
/// Maximum number of remembered reads; the pages of forgotten ones get entries of their own.
const READS_MAX: usize = 256;

/// An action in progress. Create it before the action, and report the result with [`ended`](Self::ended). If it is dropped
/// earlier, because the client disconnected or the request timed out, the log records an unknown outcome.
#[must_use = "dropped at once, it records an unknown outcome"]
pub struct AuditScope {
    log: AuditHandle,
    event: Option<NewAuditEvent>,
    act: Arc<AuditedAction>,
}

impl AuditScope {
    /// Starts an action of the principal. The request's further writes are the principal's.
    pub fn begin(
        log: &AuditHandle,
        principal: &Principal,
        action: impl Into<Cow<'static, str>>,
        subject: &str,
    ) -> Self {
        let event = NewAuditEvent::new(principal, action, subject);
        Self {
            log: log.clone(),
            act: AuditedAction::begin(event.clone()),
            event: Some(event),
        }
    }

    /// Names a subject that the action has created.
    pub fn set_subject(&mut self, subject: impl Display) {
        self.event = self.event.take().map(|event| event.about(subject));
    }

    /// Logs the result, unless the writes of the action have done so.
    pub fn ended<T, E: Display>(mut self, outcome: &Result<T, E>) {
        let Some(event) = self.event.take() else {
            return;
        };
        match outcome {
            Ok(_) if self.act.is_recorded() => {}
            Ok(_) => self.log.record(event),
            Err(error) => self.log.record(event.failed(error)),
        }
    }
}

impl Drop for AuditScope {
    fn drop(&mut self) {
        self.act.end();
        if let Some(event) = self.event.take() {
            let reason =
                "the client disconnected before the action ended; the action may have been completed";
            self.log.record(event.unknown(reason));
        }
    }
}

/// The subject of a refused request: its method and route. The path could contain private names.
pub(crate) fn route_of(request: &Request) -> String {
    let route = request.extensions().get::<MatchedPath>();
    format!(
        "{} {}",
        request.method(),
        route.map_or("(other)", MatchedPath::as_str)
    )
}

/// The latest logged reads of lists, so that a list read in several pages is one entry of the audit log.
#[derive(Default)]
pub struct LoggedReads(Mutex<VecDeque<LoggedRead>>);

struct LoggedRead {
    at: Instant,
    /// The identity of the reader.
    reader: String,
    /// The query without its cursor.
    subject: String,
}

impl LoggedReads {
    /// Remembers a read that was logged.
    pub fn note(&self, reader: String, subject: String, at: Instant) {
        let mut reads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reads.retain(|read| (&read.reader, &read.subject) != (&reader, &subject));
        if reads.len() >= READS_MAX {
            reads.pop_front();
        }
        reads.push_back(LoggedRead { at, reader, subject });
    }

    /// Whether the log has a recent read of the same list by this reader.
    pub fn contains(&self, reader: &str, subject: &str, now: Instant) -> bool {
        let reads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reads.iter().any(|read| {
            let is_recent = now.duration_since(read.at) < READ_AGE_MAX;
            is_recent && read.reader == reader && read.subject == subject
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_belong_to_a_recent_read_of_the_same_reader() {
        let reads = LoggedReads::default();
        let began = Instant::now();
        reads.note("ada".to_owned(), "server=shop".to_owned(), began);
        assert!(reads.contains("ada", "server=shop", began + READ_AGE_MAX / 2));
        assert!(!reads.contains("ada", "all", began) && !reads.contains("ben", "server=shop", began));
        assert!(!reads.contains("ada", "server=shop", began + READ_AGE_MAX));
        for number in 0..READS_MAX {
            reads.note("ben".to_owned(), number.to_string(), began);
        }
        assert!(!reads.contains("ada", "server=shop", began), "forgotten");
        assert!(reads.contains("ben", "0", began));
    }
}
