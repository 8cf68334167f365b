//! The cluster, the replicated log and the connections to other nodes, as this node sees them.

use troupe_protocol::{
    cluster::{ClusterStatus, LinkState},
    metric::MetricKind::{Counter, Gauge},
};

use super::{MetricsBuilder, label};

pub fn add(figures: &mut MetricsBuilder, status: &ClusterStatus, lost_leases: u64) {
    let own = status.members.iter().find(|known| known.is_self);
    let log = &status.log;
    figures.gauge(
        "troupe_cluster_members",
        "Nodes of the cluster",
        status.members.len() as u64,
    );
    figures.gauge(
        "troupe_cluster_has_quorum",
        "Whether the node is connected to a majority and holds a lease",
        status.has_quorum,
    );
    figures.gauge(
        "troupe_cluster_leads",
        "Whether the node is the leader",
        own.is_some_and(|own| own.is_leader),
    );
    figures.counter(
        "troupe_cluster_leases_lost",
        "Leases that the node did not renew in time, because it stood still or had no majority",
        lost_leases,
    );
    figures.gauge("troupe_cluster_epoch", "Current membership epoch", status.epoch.0);
    figures.gauge("troupe_log_term", "Current term of the replicated log", log.term);
    figures.gauge(
        "troupe_log_last_entry",
        "Last entry in the node's replicated log",
        log.last,
    );
    figures.gauge(
        "troupe_log_applied_entry",
        "Last applied entry of the replicated log",
        log.applied,
    );
    figures.gauge(
        "troupe_log_snapshot_entry",
        "Last entry in the node's latest snapshot",
        log.snapshot,
    );
    figures.gauge(
        "troupe_placed_actors",
        "Placed actors on the node: server processes, health checks, conversations and sessions",
        u64::from(own.and_then(|own| own.placed).unwrap_or(0)),
    );
    links(figures, status);
}

fn links(figures: &mut MetricsBuilder, status: &ClusterStatus) {
    let links = status.members.iter();
    let links = links.filter_map(|known| Some((&known.member.name, known.link.as_ref()?)));
    let links: Vec<_> = links.map(|(name, link)| (label("node", name), link)).collect();
    let up = figures.family(
        Gauge,
        "troupe_link_up",
        "Whether the connection to a node is open",
    );
    for (labels, link) in &links {
        up.add(labels.clone(), link.state == LinkState::Up);
    }
    let round_trip = figures.family(
        Gauge,
        "troupe_link_round_trip_seconds",
        "Last round-trip time to a node",
    );
    for (labels, link) in &links {
        if let Some(micros) = link.round_trip_us {
            round_trip.add(labels.clone(), micros as f64 / 1e6);
        }
    }
    let round_trip = figures.family(
        Gauge,
        "troupe_link_round_trip_microseconds",
        "Deprecated: use troupe_link_round_trip_seconds",
    );
    for (labels, link) in &links {
        if let Some(micros) = link.round_trip_us {
            round_trip.add(labels.clone(), micros);
        }
    }
    let in_flight = figures.family(
        Gauge,
        "troupe_link_in_flight_bytes",
        "Bytes sent to a node and not yet processed there",
    );
    for (labels, link) in &links {
        in_flight.add(labels.clone(), link.in_flight_bytes);
    }
    let sent = figures.family(
        Counter,
        "troupe_link_sent_bytes",
        "Bytes sent to a node since the connection opened",
    );
    for (labels, link) in &links {
        sent.add(labels.clone(), link.bytes_out);
    }
    let received = figures.family(
        Counter,
        "troupe_link_received_bytes",
        "Bytes received from a node since the connection opened",
    );
    for (labels, link) in &links {
        received.add(labels.clone(), link.bytes_in);
    }
}
