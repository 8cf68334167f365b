//! The layer of the logger that keeps lines for `troupe log`.
//!
//! No role reads another person's data, so the layer leaves out what can quote a request: the levels debug and trace, and the
//! field [`ERROR_TEXT`].

use std::fmt::Debug;

use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{Layer, layer::Context};
use troupe_edge_api::rest::log;
use troupe_protocol::node_log::{NodeLogLevel, NodeLogLine};
use troupe_protocol::text::shortened;
use troupe_runtime::clock;
use troupe_secrets::sensitive;

/// Maximum length of the message, and of each field.
const TEXT_CHARS_MAX: usize = 1_000;
/// The field with the message of a failed request. The field `code` names the error.
const ERROR_TEXT: &str = "detail";

pub struct RecentLines;

impl<S: Subscriber> Layer<S> for RecentLines {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let level = match *event.metadata().level() {
            Level::ERROR => NodeLogLevel::Error,
            Level::WARN => NodeLogLevel::Warn,
            Level::INFO => NodeLogLevel::Info,
            _ => return,
        };
        let mut line = Line(NodeLogLine {
            at: clock::now(),
            level,
            target: event.metadata().target().to_owned(),
            message: String::new(),
            fields: Default::default(),
        });
        event.record(&mut line);
        log::keep(line.0);
    }
}

struct Line(NodeLogLine);

impl Visit for Line {
    fn record_str(&mut self, field: &Field, value: &str) {
        // Masked first, because the patterns do not find a part of a secret.
        let text = || shortened(&sensitive::for_log(field.name(), value), TEXT_CHARS_MAX);
        match field.name() {
            "message" => self.0.message = text(),
            // The crate `log` adds these fields to the events of libraries.
            "log.target" => self.0.target = text(),
            name if name == ERROR_TEXT || name.starts_with("log.") => {}
            name => {
                self.0.fields.insert(name.to_owned(), text());
            }
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}
