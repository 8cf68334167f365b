//! Resolves the discovery names to addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

/// The maximum number of addresses that are asked in one round.
const ADDRESSES_MAX: usize = 256;
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Where other nodes may listen.
#[derive(Debug, Default)]
pub(crate) struct DiscoveredPeers {
    pub addresses: BTreeSet<SocketAddr>,
    /// Names without an address, with the reason.
    pub unresolved: BTreeMap<String, String>,
}

/// Resolves each `host:port` to all its addresses. A node that listens on IPv4 is reached, and reaches others, by IPv4 only.
pub(crate) async fn resolve(places: &[String], own: SocketAddr) -> DiscoveredPeers {
    let lookups = places.iter().map(|place| async move {
        let lookup = tokio::time::timeout(RESOLVE_TIMEOUT, tokio::net::lookup_host(place.as_str()));
        let found = match lookup.await {
            Ok(Ok(addresses)) => Ok(addresses.collect::<Vec<SocketAddr>>()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("DNS timeout".to_owned()),
        };
        (place.clone(), found)
    });
    let mut discovered = DiscoveredPeers::default();
    for (place, found) in futures::future::join_all(lookups).await {
        let usable = found.map(|addresses| {
            let usable = addresses
                .into_iter()
                .filter(|address| own.is_ipv6() || address.is_ipv4());
            usable.collect::<Vec<SocketAddr>>()
        });
        match usable {
            Ok(addresses) if !addresses.is_empty() => discovered.addresses.extend(addresses),
            Ok(_) => {
                let family = if own.is_ipv6() { "IP" } else { "IPv4" };
                let reason = format!("the name has no {family} address");
                discovered.unresolved.insert(place, reason);
            }
            Err(reason) => {
                discovered.unresolved.insert(place, reason);
            }
        }
    }
    discovered.leave_out_surplus();
    discovered
}

impl DiscoveredPeers {
    /// An address that is not asked counts as one without an answer: a node with too many addresses joins a cluster, but
    /// creates none.
    fn leave_out_surplus(&mut self) {
        let surplus = self.addresses.len().saturating_sub(ADDRESSES_MAX);
        if surplus == 0 {
            return;
        }
        for _ in 0..surplus {
            self.addresses.pop_last();
        }
        let reason = format!("the limit is {ADDRESSES_MAX} addresses");
        self.unresolved
            .insert(format!("{surplus} further addresses"), reason);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn a_name_stands_for_its_addresses_and_a_missing_one_is_reported() {
        let places = ["127.0.0.1:7501", "[::1]:7501", "127.0.0.1:7501"].map(str::to_owned);
        let on_ipv4 = resolve(&places, "127.0.0.1:1".parse().unwrap()).await;
        assert_eq!(
            on_ipv4.addresses,
            BTreeSet::from(["127.0.0.1:7501".parse().unwrap()])
        );
        assert_eq!(on_ipv4.unresolved.keys().collect::<Vec<_>>(), ["[::1]:7501"]);
        let on_both = resolve(&places, "[::]:1".parse().unwrap()).await;
        assert_eq!((on_both.addresses.len(), on_both.unresolved.len()), (2, 0));
    }

    #[test]
    fn addresses_above_the_limit_count_as_unanswered() {
        let of_ports = |ports| DiscoveredPeers {
            addresses: (1..=ports)
                .map(|port| SocketAddr::from(([127, 0, 0, 1], port)))
                .collect(),
            unresolved: BTreeMap::new(),
        };
        let mut most = of_ports(256);
        let mut too_many = of_ports(300);
        most.leave_out_surplus();
        assert_eq!((most.addresses.len(), most.unresolved.len()), (256, 0));
        too_many.leave_out_surplus();
        assert_eq!(too_many.addresses.len(), ADDRESSES_MAX);
        assert_eq!(
            too_many.unresolved.keys().collect::<Vec<_>>(),
            ["44 further addresses"]
        );
    }
}
