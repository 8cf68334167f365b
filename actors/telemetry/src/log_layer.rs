//! Takes log events for export.
//!
//! A process has one logger, which starts before its node: so the queue is the process's.

use std::borrow::Cow;
use std::fmt::{Debug, Write};

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use troupe_runtime::TraceContext;
use troupe_runtime::clock;

use crate::queue::Queue;

const EVENTS_MAX: usize = 8_192;
/// Bytes kept of one text.
const TEXT_BYTES_MAX: usize = 8 * 1024;
/// The field with the text of an error, which may contain data from a server. The field `code` names the error.
const ERROR_TEXT: &str = "detail";
/// Fields with this prefix say where a library has logged that uses the crate `log`.
const ORIGIN_PREFIX: &str = "log.";
/// What sends logs: its own events would never end.
const NOT_EXPORTED: [&str; 5] = ["hyper", "h2", "reqwest", "rustls", "troupe_telemetry"];

pub(crate) static WAITING: Queue<LogEvent> = Queue::new(EVENTS_MAX);

/// A line of the log.
#[derive(Debug, Clone)]
pub struct LogEvent {
    pub at_unix_ns: u64,
    pub level: Level,
    /// The module that logs.
    pub target: Cow<'static, str>,
    pub message: String,
    pub fields: Vec<(&'static str, String)>,
    /// The step of a trace during which it was logged.
    pub trace: Option<TraceContext>,
}

/// The layer of the logger that keeps events for export. Installed only if logs are exported.
#[derive(Debug, Clone, Copy)]
pub struct LogLayer {
    pub without_secrets: WithoutSecrets,
}

/// Masks the secrets in the text of a field, given its name and its text.
type WithoutSecrets = for<'a> fn(&str, &'a str) -> Cow<'a, str>;

impl<S: Subscriber> Layer<S> for LogLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let metadata = event.metadata();
        if !is_exported(metadata.target()) {
            return;
        }
        let mut texts = FieldTexts::default();
        event.record(&mut texts);
        let target = texts.origin.map_or(Cow::Borrowed(metadata.target()), Cow::Owned);
        if !is_exported(&target) {
            return;
        }
        let fields = texts.fields.iter_mut().map(|(name, text)| (*name, text));
        for (name, text) in fields.chain([("", &mut texts.message)]) {
            if let Cow::Owned(masked) = (self.without_secrets)(name, text) {
                *text = masked;
            }
        }
        WAITING.push(LogEvent {
            at_unix_ns: now_unix_ns(),
            level: *metadata.level(),
            target,
            message: texts.message,
            fields: texts.fields,
            trace: troupe_runtime::trace::current(),
        });
    }
}

fn is_exported(target: &str) -> bool {
    !NOT_EXPORTED.iter().any(|own| target.starts_with(own))
}

pub(crate) fn now_unix_ns() -> u64 {
    u64::try_from(clock::precise().as_nanosecond()).unwrap_or_default()
}

#[derive(Default)]
struct FieldTexts {
    message: String,
    fields: Vec<(&'static str, String)>,
    /// The module that logged with the crate `log`.
    origin: Option<String>,
}

impl Visit for FieldTexts {
    fn record_str(&mut self, field: &Field, value: &str) {
        let value = value[..value.floor_char_boundary(TEXT_BYTES_MAX)].to_owned();
        match field.name() {
            "message" => self.message = value,
            ERROR_TEXT => {}
            "log.target" => self.origin = Some(value),
            // The others are a path and a line on the machine that compiled the program.
            name if name.starts_with(ORIGIN_PREFIX) => {}
            name => self.fields.push((name, value)),
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let mut text = String::new();
        // Writing to a string does not fail; a value that cannot be shown is shown as far as it can.
        let _ = write!(text, "{value:?}");
        self.record_str(field, &text);
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn events_wait_with_their_fields() {
        let logger = tracing_subscriber::registry().with(LogLayer {
            without_secrets: |_, text| text.into(),
        });
        tracing::subscriber::with_default(logger, || {
            tracing::warn!(target: "troupe_gateway", server = %"shop", count = 3, detail = "Ada's mail", "a server is down");
            tracing::debug!(target: "hyper::client", "connected");
            tracing::debug!(target: "log", { log.target = "reqwest::connect", log.line = 7 }, "starting new connection");
            tracing::warn!(target: "log", { log.target = "sled::pagecache", log.file = "/build/sled.rs" }, "slow disk");
        });
        // The tests of this crate are the only ones that log here.
        let events = WAITING.take(usize::MAX);
        let [event, of_library] = &events[..] else {
            panic!("{events:?}");
        };
        assert_eq!(
            (event.level, event.message.as_str()),
            (Level::WARN, "a server is down")
        );
        assert_eq!(
            event.fields,
            [("server", "shop".to_owned()), ("count", "3".to_owned())]
        );
        assert_eq!(of_library.target, "sled::pagecache");
        assert!(of_library.fields.is_empty(), "{of_library:?}");
    }
}
