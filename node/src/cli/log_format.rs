//! The lines of the log, without secrets. In lines for people, external text, such as names, arguments and responses, cannot start a
//! new line, set colours or change the direction of text.

use std::fmt::{self, Debug, Write};
use std::io;

use tracing::field::{Field, Visit};
use tracing_subscriber::{
    field::RecordFields,
    fmt::{FormatFields, format::Writer},
};
use troupe_protocol::text::Escaped;
use troupe_secrets::sensitive;

/// Formats the fields of events and spans: the message as it is, the others as `name=value`.
pub struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut line = Line {
            writer,
            separator: "",
            result: Ok(()),
        };
        fields.record(&mut line);
        line.result
    }
}

struct Line<'writer> {
    writer: Writer<'writer>,
    separator: &'static str,
    result: fmt::Result,
}

impl Line<'_> {
    fn write(&mut self, name: &str, value: &dyn Debug) -> fmt::Result {
        self.writer.write_str(self.separator)?;
        self.separator = " ";
        match name {
            "message" => {}
            name if self.writer.has_ansi_escapes() => {
                write!(self.writer, "\u{1b}[3m{name}\u{1b}[0m\u{1b}[2m=\u{1b}[0m")?;
            }
            name => write!(self.writer, "{name}=")?,
        }
        Escaped(&mut self.writer).write_str(&sensitive::for_log(name, &format!("{value:?}")))
    }
}

impl Visit for Line<'_> {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        // The line already contains the fields that the `log` crate adds.
        if self.result.is_ok() && !field.name().starts_with("log.") {
            self.result = self.write(field.name(), value);
        }
    }
}

/// Writes lines of JSON without secrets. The logger writes each line at once.
pub struct JsonLines<W>(pub W);

impl<W: io::Write> io::Write for JsonLines<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0
            .write_all(sensitive::json_for_log(&String::from_utf8_lossy(line)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::{
        io,
        sync::{Arc, Mutex},
    };

    use tracing_subscriber::{fmt, layer::SubscriberExt};

    use super::*;

    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn logged(has_colour: bool, work: impl FnOnce()) -> String {
        let lines = Lines::default();
        let writer = lines.clone();
        let layer = fmt::layer()
            .fmt_fields(EscapedFields)
            .without_time()
            .with_ansi(has_colour)
            .with_writer(move || writer.clone());
        tracing::subscriber::with_default(tracing_subscriber::registry().with(layer), work);
        let bytes = lines.0.lock().unwrap().clone();
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn an_event_is_one_line_whatever_its_values_hold() {
        let forged = "a\n2026-12-22T00:00:00Z  INFO troupe: forged\u{1b}[31m\u{2028}\u{202e}";
        for has_colour in [false, true] {
            let text = logged(has_colour, || {
                let span = tracing::info_span!("call", name = %forged);
                let _in_span = span.enter();
                tracing::warn!(detail = %forged, text = forged, "request failed: {forged}");
            });
            assert_eq!(text.lines().count(), 1, "{text}");
            assert!(
                !text.contains(['\u{2028}', '\u{202e}']) && !text.contains("\u{1b}[31m"),
                "{text}"
            );
        }
    }

    #[test]
    fn lines_have_no_secrets() {
        let text = logged(
            true,
            || tracing::warn!(password = %"hunter2", "cannot reach https://ana:hunter2@localhost"),
        );
        assert!(
            text.contains("https://[secret]@localhost") && !text.contains("hunter2"),
            "{text}"
        );
        let mut json = JsonLines(Vec::new());
        io::Write::write_all(&mut json, br#"{"password":"hunter2"}"#).unwrap();
        assert_eq!(json.0, br#"{"password":"[secret]"}"#);
    }

    #[test]
    fn ordinary_events_read_as_before() {
        let text = logged(
            false,
            || tracing::info!(server = %"shop", count = 3, "a server is up"),
        );
        assert_eq!(
            text.trim_start(),
            "INFO troupe::cli::log_format::tests: a server is up server=shop count=3\n"
        );
    }
}
