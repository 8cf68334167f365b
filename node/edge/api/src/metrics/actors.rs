//! Actors by kind: the number of kinds is limited, that of actors is not.

use std::collections::BTreeMap;

use troupe_protocol::{
    metric::{
        MetricFamily,
        MetricKind::{Counter, Gauge, Histogram},
        MetricValue,
    },
    observe::{ActorReport, Latency},
};
use troupe_runtime::metrics::KindTotals;

use super::{MetricsBuilder, label};

pub fn add(
    figures: &mut MetricsBuilder,
    reports: &[ActorReport],
    totals: &BTreeMap<&'static str, KindTotals>,
) {
    let mut by_kind: BTreeMap<&str, Vec<&ActorReport>> = BTreeMap::new();
    for report in reports {
        by_kind.entry(&report.kind).or_default().push(report);
    }
    let waiting = figures.family(
        Gauge,
        "troupe_actor_mailbox_messages",
        "Messages waiting in mailboxes",
    );
    for (kind, reports) in &by_kind {
        let depths = reports.iter().map(|report| u64::from(report.mailbox_depth));
        waiting.add(label("kind", kind), depths.sum::<u64>());
    }
    type MetricGetter = fn(&KindTotals) -> MetricValue;
    let of_totals: [(_, &str, &str, MetricGetter); 6] = [
        (
            Counter,
            "troupe_actor_handled_messages",
            "Handled messages",
            |total| total.handled.into(),
        ),
        (
            Counter,
            "troupe_actor_failed_messages",
            "Messages whose handler failed",
            |total| total.failed.into(),
        ),
        (
            Counter,
            "troupe_actor_overloaded_messages",
            "Messages rejected because the mailbox was full",
            |total| total.overloaded.into(),
        ),
        (Counter, "troupe_actor_restarts", "Restarts", |total| {
            total.restarts.into()
        }),
        (
            Histogram,
            "troupe_actor_handling_seconds",
            "Handling time of messages",
            |total| total.handling.clone().into(),
        ),
        (
            Histogram,
            "troupe_actor_waiting_seconds",
            "Waiting time of messages in mailboxes",
            |total| total.waiting.clone().into(),
        ),
    ];
    for (metric_kind, name, help, figure) in of_totals {
        let family = figures.family(metric_kind, name, help);
        for (kind, total) in totals {
            family.add(label("kind", kind), figure(total));
        }
    }
    let handling = figures.family(
        Gauge,
        "troupe_actor_handling_microseconds",
        "Deprecated: use troupe_actor_handling_seconds. Quantiles of the slowest actor of a kind",
    );
    quantiles(handling, &by_kind, |report| report.handling);
    let waiting = figures.family(
        Gauge,
        "troupe_actor_waiting_microseconds",
        "Deprecated: use troupe_actor_waiting_seconds. Quantiles of the slowest actor of a kind",
    );
    quantiles(waiting, &by_kind, |report| report.waiting);
}

fn quantiles(
    family: &mut MetricFamily,
    by_kind: &BTreeMap<&str, Vec<&ActorReport>>,
    latency: impl Fn(&ActorReport) -> Latency,
) {
    type Quantile = fn(Latency) -> u64;
    let quantiles: [(&str, Quantile); 3] = [
        ("0.5", |latency| latency.p50_us),
        ("0.95", |latency| latency.p95_us),
        ("0.99", |latency| latency.p99_us),
    ];
    for (kind, reports) in by_kind {
        for (quantile, value) in quantiles {
            let slowest = reports.iter().map(|report| value(latency(report))).max();
            let mut labels = label("kind", kind);
            labels.push(("quantile", quantile.to_owned()));
            family.add(labels, slowest.unwrap_or(0));
        }
    }
}
