//! `[cluster]`: how nodes find, trust and watch each other.

use std::net::SocketAddr;

use serde::{Deserialize, Deserializer, Serialize, de};
use troupe_cluster::Timing;

use crate::{Bounded, BoundedOrZero, ConfigError, HOUR_MS, KIB, MIB, MINUTE_MS, SECOND_MS, socket_address};

/// Default address for other nodes.
pub const CLUSTER_LISTEN_DEFAULT: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 7501);

/// `[cluster]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterConfig {
    /// Address and port for other nodes.
    pub listen: ListenChoice,
    /// Address at which other nodes reach this node, as `host:port`; empty: the listening address.
    pub advertise: HostPort,
    /// Addresses of other nodes, as `host:port`; a name stands for all its addresses. New nodes find their cluster there, and members find each other after their addresses have changed.
    pub discovery: Vec<HostPort>,
    /// File with the shared secret for joining without a join string.
    pub join_secret_file: String,
    /// Number of new nodes that create a cluster together.
    pub initial_nodes: Bounded<1, 64>,
    /// Maximum number of voters; odd.
    pub voters_max: Bounded<1, 5>,
    /// How long any node may stand still without an election, a restarted server or a failed call. It extends the timings below.
    pub stall_tolerance_ms: BoundedOrZero<SECOND_MS, { 20 * SECOND_MS }>,
    /// Duration of a lease: how long a node may run placed actors after a majority last confirmed the node.
    pub lease_ms: Bounded<200, MINUTE_MS>,
    /// Minimum interval of the leader's heartbeats; the maximum is 1.5 times as long.
    pub heartbeat_ms: Bounded<20, { 10 * SECOND_MS }>,
    /// Minimum election timeout; the maximum is twice as long.
    pub election_timeout_ms: Bounded<100, MINUTE_MS>,
    /// A node that has sent nothing for this time counts as down.
    pub detection_ms: Bounded<200, MINUTE_MS>,
    /// A voter that is down for this long is replaced by a learner that is up.
    pub voter_replace_ms: Bounded<SECOND_MS, { 24 * HOUR_MS }>,
    /// A link is reconnected if its node has not replied to a message and has sent nothing for this time.
    pub link_silence_ms: Bounded<100, MINUTE_MS>,
    /// Maximum pause between attempts to connect to a node.
    pub backoff_ms_max: Bounded<100, MINUTE_MS>,
    /// Send window: bytes in flight to one node before senders wait.
    pub link_window_bytes: Bounded<{ 256 * KIB }, { 64 * MIB }>,
    /// Number of log entries after which a snapshot is taken.
    pub snapshot_entries: Bounded<100, 1_000_000>,
    /// Maximum time for a stopping node to hand over its work.
    pub drain_timeout_ms: Bounded<0, HOUR_MS>,
    /// How long a node without a majority trusts its keys and rules.
    pub isolation_ms_max: Bounded<{ 5 * SECOND_MS }, { 365 * 24 * HOUR_MS }>,
}

impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            listen: ListenChoice::default(),
            advertise: HostPort::default(),
            discovery: Vec::new(),
            join_secret_file: String::new(),
            initial_nodes: const { Bounded::new(3) },
            voters_max: const { Bounded::new(5) },
            stall_tolerance_ms: const { BoundedOrZero::new(Timing::DEFAULT.stall_tolerance_ms) },
            lease_ms: const { Bounded::new(Timing::DEFAULT.lease_ms) },
            heartbeat_ms: const { Bounded::new(Timing::DEFAULT.heartbeat_ms) },
            election_timeout_ms: const { Bounded::new(Timing::DEFAULT.election_timeout_ms) },
            detection_ms: const { Bounded::new(Timing::DEFAULT.detection_ms) },
            voter_replace_ms: const { Bounded::new(30 * SECOND_MS) },
            link_silence_ms: const { Bounded::new(Timing::DEFAULT.link_silence_ms) },
            backoff_ms_max: const { Bounded::new(2 * SECOND_MS) },
            link_window_bytes: const { Bounded::new(MIB) },
            snapshot_entries: const { Bounded::new(5_000) },
            drain_timeout_ms: const { Bounded::new(10 * SECOND_MS) },
            isolation_ms_max: const { Bounded::new(24 * HOUR_MS) },
        }
    }
}

impl ClusterConfig {
    /// The timings of links, elections, leases and failure detection.
    pub fn timing(&self) -> Timing {
        Timing {
            stall_tolerance_ms: self.stall_tolerance_ms.get().unwrap_or(0),
            lease_ms: self.lease_ms.get(),
            heartbeat_ms: self.heartbeat_ms.get(),
            election_timeout_ms: self.election_timeout_ms.get(),
            detection_ms: self.detection_ms.get(),
            link_silence_ms: self.link_silence_ms.get(),
        }
    }

    /// Checks the settings for a node that belongs to no cluster yet. A member finds the others with its certificate.
    ///
    /// # Errors
    /// When the node is to find its cluster, and has no join secret.
    pub fn check_for_new_node(&self) -> Result<(), ConfigError> {
        if self.places().is_empty() || !self.join_secret_file.is_empty() {
            return Ok(());
        }
        Err(ConfigError::Conflict(
            "cluster.discovery is set but cluster.join_secret_file is not; set cluster.join_secret_file to the path of the \
             file that contains the secret shared by all nodes"
                .to_owned(),
        ))
    }

    /// The addresses at which this node looks for others: to join without a join string, or when it has no majority.
    pub fn places(&self) -> Vec<String> {
        let places = self.discovery.iter().filter_map(HostPort::get);
        places.map(str::to_owned).collect()
    }
}

/// An address to listen on, or the default address, which may fall back to a free port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ListenChoice(Option<SocketAddr>);

impl ListenChoice {
    /// Exactly this address.
    pub fn exactly(address: SocketAddr) -> Self {
        Self(Some(address))
    }

    /// The address, if one is set.
    pub fn chosen(self) -> Option<SocketAddr> {
        self.0
    }
}

impl Serialize for ListenChoice {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(address) => serializer.collect_str(&address),
            None => serializer.serialize_str(""),
        }
    }
}

impl<'de> Deserialize<'de> for ListenChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.is_empty() {
            return Ok(Self(None));
        }
        let address = socket_address(&text).map_err(de::Error::custom)?;
        Ok(Self::exactly(address))
    }
}

/// A host and a port, or nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[serde(transparent)]
pub struct HostPort(String);

impl HostPort {
    /// Host and port, unless the setting is empty.
    pub fn get(&self) -> Option<&str> {
        (!self.0.is_empty()).then_some(self.0.as_str())
    }

    fn is_well_formed(text: &str) -> bool {
        let Some((host, port)) = text.rsplit_once(':') else {
            return false;
        };
        let is_port = port.parse::<u16>().is_ok_and(|port| port > 0);
        let is_host = match url::Host::parse(host) {
            Ok(url::Host::Ipv4(address)) => !address.is_unspecified(),
            Ok(url::Host::Ipv6(address)) => !address.is_unspecified(),
            Ok(url::Host::Domain(_)) => true,
            Err(_) => false,
        };
        is_port && is_host
    }
}

impl<'de> Deserialize<'de> for HostPort {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.is_empty() || Self::is_well_formed(&text) {
            return Ok(Self(text));
        }
        Err(de::Error::custom("must be HOST:PORT, such as 192.0.2.7:7501"))
    }
}
