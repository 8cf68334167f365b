//! Metrics as text: OpenMetrics, or the older format of Prometheus for tools that ask for `text/plain`. Pure.

use std::fmt::Write;

use http::{HeaderMap, header};
use troupe_protocol::metric::{Distribution, MetricFamily, MetricKind, MetricValue};

/// A format of `/metrics`. They differ in the names of counters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    OpenMetrics,
    Prometheus,
}

impl Format {
    /// The format that a client wants.
    pub fn wanted(headers: &HeaderMap) -> Self {
        let accepted = headers
            .get(header::ACCEPT)
            .and_then(|accept| accept.to_str().ok());
        let accepted = accepted.unwrap_or_default();
        if accepted.contains("text/plain") && !accepted.contains("openmetrics") {
            Self::Prometheus
        } else {
            Self::OpenMetrics
        }
    }

    pub fn content_type(self) -> &'static str {
        match self {
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Self::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
        }
    }
}

/// All metrics as text.
pub fn write(families: &[MetricFamily], format: Format) -> String {
    let mut text = String::new();
    for family in families {
        let kind: &str = family.kind.into();
        let suffix = match (family.kind, format) {
            (MetricKind::Counter, Format::Prometheus) => "_total",
            _ => "",
        };
        let name = format!("{}{suffix}", family.name);
        let help = family.help.replace('\\', "\\\\").replace('\n', "\\n");
        push(
            &mut text,
            format_args!("# HELP {name} {help}\n# TYPE {name} {kind}\n"),
        );
        for sample in &family.samples {
            let labels = labels_in(&sample.labels);
            let name = family.name;
            match (&sample.value, family.kind) {
                (MetricValue::Distribution(distribution), _) => {
                    histogram(&mut text, name, &labels, distribution);
                }
                (value, MetricKind::Counter) => series(&mut text, name, "_total", &labels, value),
                (value, _) => series(&mut text, name, "", &labels, value),
            }
        }
    }
    if format == Format::OpenMetrics {
        text.push_str("# EOF\n");
    }
    text
}

fn push(text: &mut String, line: std::fmt::Arguments<'_>) {
    // Writing to a string does not fail.
    let _ = text.write_fmt(line);
}

fn series(text: &mut String, name: &str, suffix: &str, labels: &str, value: &MetricValue) {
    let labels = match labels {
        "" => String::new(),
        labels => format!("{{{labels}}}"),
    };
    match value {
        MetricValue::Integer(value) => push(text, format_args!("{name}{suffix}{labels} {value}\n")),
        MetricValue::Number(value) => push(text, format_args!("{name}{suffix}{labels} {value:?}\n")),
        MetricValue::Distribution(_) => {}
    }
}

fn histogram(text: &mut String, name: &str, labels: &str, distribution: &Distribution) {
    let separator = if labels.is_empty() { "" } else { "," };
    let mut count = 0_u64;
    let bounds = distribution.bounds.iter().map(|bound| format!("{bound:?}"));
    let bounds = bounds.chain(["+Inf".to_owned()]);
    for (bound, in_bucket) in bounds.zip(&distribution.counts) {
        count += in_bucket;
        push(
            text,
            format_args!("{name}_bucket{{{labels}{separator}le=\"{bound}\"}} {count}\n"),
        );
    }
    series(text, name, "_sum", labels, &distribution.sum.into());
    series(text, name, "_count", labels, &count.into());
}

/// `name="value"` pairs with commas between them.
fn labels_in(labels: &[(&'static str, String)]) -> String {
    let escaped = |value: &str| {
        value
            .replace('\\', "\\\\")
            .replace('"', "\\\"")
            .replace('\n', "\\n")
    };
    let pairs = labels
        .iter()
        .map(|(name, value)| format!("{name}=\"{}\"", escaped(value)));
    pairs.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn families() -> Vec<MetricFamily> {
        let mut calls = MetricFamily::new(MetricKind::Counter, "troupe_calls", "Calls");
        calls.add(vec![("tool", "say \"hi\"\n".to_owned())], 3_u64);
        let mut durations = MetricFamily::new(MetricKind::Histogram, "troupe_call_duration_seconds", "Time");
        let distribution = Distribution {
            sum: 2.5,
            bounds: vec![0.5, 1.0],
            counts: vec![2, 0, 1],
        };
        durations.add(Vec::new(), distribution);
        vec![calls, durations]
    }

    #[test]
    fn metrics_are_written_in_both_formats() {
        let histogram = "troupe_call_duration_seconds_bucket{le=\"0.5\"} 2\n\
            troupe_call_duration_seconds_bucket{le=\"1.0\"} 2\n\
            troupe_call_duration_seconds_bucket{le=\"+Inf\"} 3\n\
            troupe_call_duration_seconds_sum 2.5\n\
            troupe_call_duration_seconds_count 3\n";
        let expected = |counter: &str, end: &str| {
            format!(
                "# HELP {counter} Calls\n# TYPE {counter} counter\n\
                 troupe_calls_total{{tool=\"say \\\"hi\\\"\\n\"}} 3\n\
                 # HELP troupe_call_duration_seconds Time\n\
                 # TYPE troupe_call_duration_seconds histogram\n{histogram}{end}"
            )
        };
        assert_eq!(
            write(&families(), Format::OpenMetrics),
            expected("troupe_calls", "# EOF\n")
        );
        assert_eq!(
            write(&families(), Format::Prometheus),
            expected("troupe_calls_total", "")
        );
    }

    #[test]
    fn clients_choose_the_format() {
        for (accept, format) in [
            ("*/*", Format::OpenMetrics),
            ("text/plain", Format::Prometheus),
            (
                "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5",
                Format::OpenMetrics,
            ),
        ] {
            let headers = HeaderMap::from_iter([(header::ACCEPT, accept.parse().unwrap())]);
            assert_eq!(Format::wanted(&headers), format, "{accept}");
        }
    }
}
