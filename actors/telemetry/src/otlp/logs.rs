//! Log events as log records.

use opentelemetry_proto::tonic::common::v1::AnyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::logs::v1::{LogRecord, SeverityNumber};
use troupe_protocol::access::AuditEvent;

use super::text;
use crate::log_layer::LogEvent;

/// The log record of an audit entry. Its body is the entry as JSON.
pub fn record_of_audit(entry: &AuditEvent) -> LogRecord {
    record_of(LogEvent {
        at_unix_ns: u64::try_from(entry.at.as_jiff().as_nanosecond()).unwrap_or_default(),
        level: tracing::Level::INFO,
        target: "troupe_audit".into(),
        message: serde_json::json!(entry).to_string(),
        fields: vec![("log.record.uid", entry.id.to_string())],
        trace: None,
    })
}

/// The log record of an event.
pub fn record_of(event: LogEvent) -> LogRecord {
    let severity = match event.level {
        tracing::Level::ERROR => SeverityNumber::Error,
        tracing::Level::WARN => SeverityNumber::Warn,
        tracing::Level::INFO => SeverityNumber::Info,
        tracing::Level::DEBUG => SeverityNumber::Debug,
        tracing::Level::TRACE => SeverityNumber::Trace,
    };
    let mut attributes = vec![text("code.namespace", event.target)];
    attributes.extend(event.fields.into_iter().map(|(name, value)| text(name, value)));
    let (trace_id, span_id) = event.trace.map_or_else(Default::default, |step| {
        (
            step.correlation_id.0.to_be_bytes().to_vec(),
            step.span.0.to_be_bytes().to_vec(),
        )
    });
    LogRecord {
        time_unix_nano: event.at_unix_ns,
        severity_number: severity.into(),
        severity_text: event.level.to_string(),
        body: Some(AnyValue {
            value: Some(Value::StringValue(event.message)),
        }),
        attributes,
        trace_id,
        span_id,
        observed_time_unix_nano: event.at_unix_ns,
        ..Default::default()
    }
}
