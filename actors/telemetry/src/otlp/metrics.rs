//! The metrics of `/metrics` for OTLP. Calls have the name and attributes of the semantic conventions for MCP.

use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value;
use opentelemetry_proto::tonic::metrics::v1::{
    AggregationTemporality, Gauge, Histogram, HistogramDataPoint, Metric, NumberDataPoint, Sum,
};
use troupe_protocol::mcp::method;
use troupe_protocol::metric::{Distribution, MetricFamily, MetricKind, MetricSample, MetricValue};

use super::text;

/// The name on `/metrics` of what the conventions call `mcp.client.operation.duration`.
const CALL_DURATION: &str = "troupe_call_duration_seconds";

/// When the values began to be counted, and when they were read.
#[derive(Debug, Clone, Copy)]
pub struct Period {
    pub started_unix_ns: u64,
    pub read_unix_ns: u64,
}

/// A metric with all its series; nothing if it has none.
pub fn metric_of(family: MetricFamily, period: Period) -> Option<Metric> {
    if family.samples.is_empty() {
        return None;
    }
    let is_call_duration = family.name == CALL_DURATION;
    let unit = match family.name {
        name if name.ends_with("_seconds") => "s",
        name if name.ends_with("_milliseconds") => "ms",
        name if name.ends_with("_microseconds") => "us",
        name if name.ends_with("_bytes") => "By",
        // Prometheus would append `_ratio` to a gauge with the unit 1.
        _ => "",
    };
    let samples = family.samples.into_iter();
    let data = match family.kind {
        MetricKind::Gauge => Data::Gauge(Gauge {
            data_points: samples
                .filter_map(|sample| number_point(sample, period))
                .collect(),
        }),
        MetricKind::Counter => Data::Sum(Sum {
            data_points: samples
                .filter_map(|sample| number_point(sample, period))
                .collect(),
            aggregation_temporality: AggregationTemporality::Cumulative.into(),
            is_monotonic: true,
        }),
        MetricKind::Histogram => Data::Histogram(Histogram {
            data_points: samples
                .filter_map(|sample| histogram_point(sample, period, is_call_duration))
                .collect(),
            aggregation_temporality: AggregationTemporality::Cumulative.into(),
        }),
    };
    let name = if is_call_duration {
        "mcp.client.operation.duration"
    } else {
        family.name
    };
    Some(Metric {
        name: name.to_owned(),
        description: family.help.to_owned(),
        unit: unit.to_owned(),
        data: Some(data),
        ..Default::default()
    })
}

fn number_point(sample: MetricSample, period: Period) -> Option<NumberDataPoint> {
    let value = match sample.value {
        MetricValue::Integer(value) => Value::AsInt(i64::try_from(value).unwrap_or(i64::MAX)),
        MetricValue::Number(value) => Value::AsDouble(value),
        MetricValue::Distribution(_) => return None,
    };
    Some(NumberDataPoint {
        attributes: attributes_of(sample.labels),
        start_time_unix_nano: period.started_unix_ns,
        time_unix_nano: period.read_unix_ns,
        value: Some(value),
        ..Default::default()
    })
}

fn histogram_point(
    sample: MetricSample,
    period: Period,
    is_call_duration: bool,
) -> Option<HistogramDataPoint> {
    let MetricValue::Distribution(distribution) = sample.value else {
        return None;
    };
    let count = distribution.count();
    let Distribution { sum, bounds, counts } = distribution;
    let attributes = if is_call_duration {
        conventional_attributes
    } else {
        attributes_of
    };
    Some(HistogramDataPoint {
        attributes: attributes(sample.labels),
        start_time_unix_nano: period.started_unix_ns,
        time_unix_nano: period.read_unix_ns,
        count,
        sum: Some(sum),
        bucket_counts: counts,
        explicit_bounds: bounds,
        ..Default::default()
    })
}

/// With the names that the alert rules use.
fn attributes_of(labels: Vec<(&'static str, String)>) -> Vec<KeyValue> {
    labels
        .into_iter()
        .map(|(name, value)| text(name, value))
        .collect()
}

/// With the names of OpenTelemetry's conventions for MCP.
fn conventional_attributes(labels: Vec<(&'static str, String)>) -> Vec<KeyValue> {
    let is_tool_call = labels
        .iter()
        .any(|(name, value)| *name == "method" && value == method::TOOLS_CALL);
    let labels = labels.into_iter().map(|(name, value)| match name {
        "method" => text("mcp.method.name", value),
        "server" => text("troupe.server", value),
        "tool" => text("gen_ai.tool.name", value),
        name => text(name, value),
    });
    let mut attributes: Vec<KeyValue> = labels.collect();
    if is_tool_call {
        attributes.push(text("gen_ai.operation.name", "execute_tool"));
    }
    attributes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_of_calls_follow_the_conventions() {
        let mut family = MetricFamily::new(MetricKind::Histogram, CALL_DURATION, "Duration of calls");
        let labels = vec![("server", "shop".to_owned()), ("method", "tools/call".to_owned())];
        let durations = Distribution {
            sum: 1.5,
            bounds: vec![1.0],
            counts: vec![2, 1],
        };
        family.add(labels, durations);
        let period = Period {
            started_unix_ns: 1,
            read_unix_ns: 2,
        };
        let metric = metric_of(family, period).unwrap_or_default();
        assert_eq!(
            (metric.name.as_str(), metric.unit.as_str()),
            ("mcp.client.operation.duration", "s")
        );
        let Some(Data::Histogram(histogram)) = metric.data else {
            panic!("{metric:?}");
        };
        let point = &histogram.data_points[0];
        assert_eq!((point.count, &point.bucket_counts[..]), (3, &[2, 1][..]));
        let keys: Vec<&str> = point.attributes.iter().map(|attribute| &*attribute.key).collect();
        assert_eq!(
            keys,
            ["troupe.server", "mcp.method.name", "gen_ai.operation.name"]
        );
        let empty = MetricFamily::new(MetricKind::Gauge, "troupe_link_up", "");
        assert_eq!(metric_of(empty, period), None);
    }

    #[test]
    fn the_name_of_a_metric_determines_its_unit() {
        let period = Period {
            started_unix_ns: 1,
            read_unix_ns: 2,
        };
        for (name, unit) in [
            ("process_cpu_seconds", "s"),
            ("troupe_uptime_milliseconds", "ms"),
            ("troupe_link_round_trip_microseconds", "us"),
            ("troupe_link_sent_bytes", "By"),
            ("troupe_calls", ""),
        ] {
            let mut family = MetricFamily::new(MetricKind::Counter, name, "");
            family.add(Vec::new(), 1_u64);
            let metric = metric_of(family, period).unwrap_or_default();
            assert_eq!(metric.unit, unit, "{name}");
        }
    }
}
