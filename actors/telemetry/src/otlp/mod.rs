//! Spans, metrics and logs as messages of OTLP 1.x. Pure.

pub mod logs;
pub mod metrics;
pub mod spans;

use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::resource::v1::Resource;

use crate::settings::{NodeIdentity, TelemetrySettings};

/// Items in one request, as in the SDKs of OpenTelemetry.
pub const BATCH_ITEMS_MAX: usize = 512;
/// Half of what nginx accepts by default.
const BATCH_BYTES_MAX: usize = 512 * 1024;

/// Divides items into those of several requests. An item that is too large gets a request of its own.
pub fn batches<T: prost::Message>(items: impl IntoIterator<Item = T>) -> Vec<Vec<T>> {
    let mut batches = Vec::<Vec<T>>::new();
    let mut batch_bytes = 0;
    for item in items {
        let bytes = item.encoded_len();
        batch_bytes += bytes;
        match batches.last_mut() {
            Some(batch) if batch.len() < BATCH_ITEMS_MAX && batch_bytes <= BATCH_BYTES_MAX => {
                batch.push(item)
            }
            _ => {
                batches.push(vec![item]);
                batch_bytes = bytes;
            }
        }
    }
    batches
}

/// An attribute with a text.
pub fn text(key: impl Into<String>, value: impl Into<String>) -> KeyValue {
    attribute(key, Value::StringValue(value.into()))
}

/// An attribute with a whole number.
pub fn number(key: impl Into<String>, value: u64) -> KeyValue {
    attribute(key, Value::IntValue(i64::try_from(value).unwrap_or(i64::MAX)))
}

fn attribute(key: impl Into<String>, value: Value) -> KeyValue {
    KeyValue {
        key: key.into(),
        value: Some(AnyValue { value: Some(value) }),
        ..Default::default()
    }
}

/// The node, as each request describes it.
pub fn resource(node: &NodeIdentity, settings: &TelemetrySettings) -> Resource {
    let mut attributes = vec![
        text("service.name", "troupe"),
        text("service.version", env!("CARGO_PKG_VERSION")),
        text("service.instance.id", node.id.to_string()),
        text("troupe.node.name", node.name.clone()),
    ];
    for (name, value) in &settings.resource {
        attributes.retain(|attribute| attribute.key != *name);
        attributes.push(text(name, value));
    }
    Resource {
        attributes,
        ..Default::default()
    }
}

/// What makes the telemetry.
pub fn scope() -> InstrumentationScope {
    InstrumentationScope {
        name: "troupe".to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_bounded_in_items_and_in_bytes() {
        let lengths = |sizes_bytes: &[usize]| -> Vec<usize> {
            let items = sizes_bytes.iter().map(|bytes| text("key", "x".repeat(*bytes)));
            batches(items).iter().map(Vec::len).collect()
        };
        assert_eq!(lengths(&[]), [0; 0]);
        assert_eq!(lengths(&[1; 1_100]), [512, 512, 76]);
        assert_eq!(lengths(&[200_000, 200_000, 200_000, 600_000, 1, 1]), [2, 1, 1, 2]);
    }
}
