//! The state of the connector: the newest context of each principal, and the status of the sources. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;

use super::observation::WantedParts;

/// Callers that wait for looks at the same time; one more is refused.
pub const WAITING_MAX: u32 = 1_000;
/// Principals whose newest context is kept; the oldest is dropped.
const REMEMBERED_MAX: usize = 1_000;

/// The status of a source.
#[derive(Debug, Clone, Default, PartialEq)]
struct SourceHealth {
    seen: u64,
    failed: u64,
    last_latency_ms: u64,
    last_error: Option<String>,
}

/// The state of the connector.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct GlazyrState {
    newest: BTreeMap<String, Box<ScreenContext>>,
    sources: BTreeMap<String, SourceHealth>,
    waiting: u32,
}

/// A look that several callers may share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnderWay {
    /// When the look began, if it has: its context is not older than this.
    pub began: Option<Timestamp>,
    /// The oldest that it takes from a source that remembers.
    pub age_max: Duration,
}

impl UnderWay {
    /// Whether the look satisfies a new request with this maximum age.
    pub fn does_for(self, age_max: Duration, now: Timestamp) -> bool {
        self.age_max <= age_max && self.began.is_none_or(|began| is_within(began, age_max, now))
    }
}

/// Whether this moment is less than so long ago.
fn is_within(moment: Timestamp, age_max: Duration, now: Timestamp) -> bool {
    let age_ms = now.unix_ms().saturating_sub(moment.unix_ms());
    age_ms < i64::try_from(age_max.as_millis()).unwrap_or(i64::MAX)
}

impl GlazyrState {
    /// Whether one more caller may wait for a look; if so, the caller is counted.
    pub fn begin(&mut self) -> bool {
        let may_wait = self.waiting < WAITING_MAX;
        self.waiting += u32::from(may_wait);
        may_wait
    }

    /// A caller has its answer: a context of this principal, or an error.
    pub fn end(&mut self, identity: String, looked: Result<Box<ScreenContext>, (String, String)>) {
        self.waiting = self.waiting.saturating_sub(1);
        match looked {
            Ok(context) => {
                let stats = self.sources.entry(context.source.clone()).or_default();
                stats.seen += 1;
                stats.last_latency_ms = context.latency_measured_ms;
                self.remember(identity, context);
            }
            Err((source, error)) => {
                let stats = self.sources.entry(source).or_default();
                stats.failed += 1;
                stats.last_error = Some(error);
            }
        }
    }

    /// Remembers a context as the newest of this principal.
    pub fn remember(&mut self, identity: String, context: Box<ScreenContext>) {
        let is_known = self.newest.contains_key(&identity);
        if !is_known && self.newest.len() >= REMEMBERED_MAX {
            let oldest = self.newest.iter().min_by_key(|(_, context)| context.captured_at);
            if let Some(oldest) = oldest.map(|(identity, _)| identity.clone()) {
                self.newest.remove(&oldest);
            }
        }
        // Of two looks that end out of order, the newer context stays.
        let newest = self.newest.entry(identity).or_insert_with(|| context.clone());
        if newest.seq < context.seq {
            *newest = context;
        }
    }

    /// The newest context of this principal.
    pub fn newest(&self, identity: &str) -> Option<&ScreenContext> {
        self.newest.get(identity).map(AsRef::as_ref)
    }

    /// The newest context of this principal, if it is not older than this and has what is wanted.
    pub fn fresh(
        &self,
        identity: &str,
        want: WantedParts,
        age_max: Duration,
        now: Timestamp,
    ) -> Option<&ScreenContext> {
        let has_it = |context: &ScreenContext| {
            (!want.frame || context.frame.is_some()) && (!want.ocr || context.ocr.is_some())
        };
        self.newest(identity)
            .filter(|context| is_within(context.captured_at, age_max, now) && has_it(context))
    }

    /// Forgets what is older than this; answers whose it was.
    pub fn forget_before(&mut self, moment: Timestamp) -> Vec<String> {
        let is_old = |context: &ScreenContext| context.captured_at < moment;
        let old = self.newest.iter().filter(|(_, context)| is_old(context));
        let old: Vec<String> = old.map(|(identity, _)| identity.clone()).collect();
        old.iter().for_each(|identity| self.forget(identity));
        old
    }

    pub fn forget(&mut self, identity: &str) {
        self.newest.remove(identity);
    }

    /// For the console, without any content of screens.
    pub fn snapshot(&self) -> Value {
        let sources: serde_json::Map<String, Value> = self
            .sources
            .iter()
            .map(|(name, stats)| {
                let stats = json!({ "seen": stats.seen, "failed": stats.failed, "last_latency_ms": stats.last_latency_ms,
                    "last_error": stats.last_error });
                (name.clone(), stats)
            })
            .collect();
        json!({ "waiting": self.waiting, "remembered": self.newest.len(), "sources": sources })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn context(seq: u64) -> Box<ScreenContext> {
        let context = json!({"source": "cdp", "seq": seq, "captured_at": "2026-01-01T00:00:00Z", "latency_measured_ms": 1,
            "title": "", "summary_text": ""});
        serde_json::from_value(context).unwrap()
    }

    #[test]
    fn newest_context_stays_and_is_private() {
        let mut state = GlazyrState::default();
        assert!(state.begin() && state.begin());
        state.end("ada".to_owned(), Ok(context(2)));
        state.end("ada".to_owned(), Ok(context(1)));
        assert_eq!(state.newest("ada").unwrap().seq, 2);
        assert_eq!(state.newest("eve"), None);
        let fresh = |age_ms: i64, want: WantedParts| {
            let now = Timestamp::from_unix_ms(context(2).captured_at.unix_ms() + age_ms);
            state.fresh("ada", want, Duration::from_millis(10), now).is_some()
        };
        let picture = WantedParts {
            frame: true,
            ..WantedParts::WORDS
        };
        assert_eq!(
            (
                fresh(9, WantedParts::WORDS),
                fresh(10, WantedParts::WORDS),
                fresh(9, picture)
            ),
            (true, false, false)
        );
        assert_eq!(state.forget_before(context(2).captured_at), Vec::<String>::new());
        state.forget("ada");
        assert_eq!(state.newest("ada"), None);
    }

    #[test]
    fn look_is_shared_if_it_is_recent_enough() {
        let at = Timestamp::from_unix_ms;
        let under_way = |began: Option<i64>, age_ms_max: u64| UnderWay {
            began: began.map(at),
            age_max: Duration::from_millis(age_ms_max),
        };
        let does_for =
            |look: UnderWay, age_ms_max: u64| look.does_for(Duration::from_millis(age_ms_max), at(1_000));
        assert!(does_for(under_way(None, 0), 0), "it is yet to begin");
        assert!(!does_for(under_way(Some(1_000), 0), 0));
        assert!(does_for(under_way(Some(950), 0), 51) && !does_for(under_way(Some(950), 0), 50));
        assert!(!does_for(under_way(None, 10), 0), "it would get an older context");
        assert!(does_for(under_way(Some(0), 0), u64::MAX));
    }

    #[test]
    fn waiting_callers_and_contexts_are_bounded() {
        let mut state = GlazyrState::default();
        assert_eq!(
            (0..2 * WAITING_MAX).filter(|_| state.begin()).count(),
            WAITING_MAX as usize
        );
        state.end("ada".to_owned(), Err(("cdp".to_owned(), "gone".to_owned())));
        assert!(state.begin() && !state.begin());
        for number in 0..2 * REMEMBERED_MAX {
            state.remember(number.to_string(), context(1));
        }
        assert_eq!(state.newest.len(), REMEMBERED_MAX);
    }
}
