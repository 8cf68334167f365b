//! Spans, metrics and logs as messages of OTLP 1.x. Pure.

pub mod logs;
pub mod metrics;
pub mod spans;

use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::resource::v1::Resource;

use crate::settings::{NodeIdentity, TelemetrySettings};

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
