//! The addresses that a login may reach. A server names its authorization server, so a public server must not be able
//! to lead a node into its private network.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use troupe_protocol::address;
use url::{Host, Url};

/// The network of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NetworkKind {
    /// This machine, under its usual names.
    Localhost,
    /// This machine, under a name of its own.
    NamedLoopback,
    Private,
    Public,
}

impl NetworkKind {
    /// Whether the authorization server of a server in this network may have this address.
    pub fn reaches(self, address: IpAddr) -> bool {
        let address = match address {
            // NAT64 (RFC 6052)
            IpAddr::V6(v6) if v6.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
                let [.., a, b, c, d] = v6.octets();
                Ipv4Addr::new(a, b, c, d).into()
            }
            address => address.to_canonical(),
        };
        if address.is_loopback() {
            matches!(self, Self::Localhost | Self::NamedLoopback)
        } else if is_private(&address) {
            matches!(self, Self::Private | Self::NamedLoopback)
        } else {
            address::is_public(address)
        }
    }

    /// The addresses of a host that this network reaches.
    pub async fn addresses_of(self, host: &str) -> Vec<SocketAddr> {
        // Port 0 stands for the port of the URL.
        let found = tokio::net::lookup_host((host, 0)).await;
        found
            .into_iter()
            .flatten()
            .filter(|found| self.reaches(found.ip()))
            .collect()
    }
}

/// The IP address that a URL has in place of a name.
pub(super) fn address_in(url: &Url) -> Option<IpAddr> {
    match url.host()? {
        Host::Ipv4(address) => Some(address.into()),
        Host::Ipv6(address) => Some(address.into()),
        Host::Domain(_) => None,
    }
}

/// Whether a URL has a private IP address in place of a name. rmcp skips such URLs unless it uses its own HTTP client.
pub(super) fn has_private_address(url: &Url) -> bool {
    address_in(url).is_some_and(|address| is_private(&address) && !address.is_loopback())
}

/// Whether the host of a URL has a public address.
pub(super) async fn is_public(url: &str) -> bool {
    match Url::parse(url) {
        Ok(url) => network_of(&url).await == NetworkKind::Public,
        Err(_) => false,
    }
}

pub(super) async fn network_of(url: &Url) -> NetworkKind {
    match url.host() {
        Some(Host::Ipv4(address)) => network_of_addresses(&[address.into()], true),
        Some(Host::Ipv6(address)) => network_of_addresses(&[address.into()], true),
        Some(Host::Domain(name)) => {
            let port = url.port_or_known_default().unwrap_or_default();
            // Behind a proxy, names may have no address here.
            let found = tokio::net::lookup_host((name, port)).await;
            let addresses: Vec<IpAddr> = found.into_iter().flatten().map(|address| address.ip()).collect();
            let is_localhost = name == "localhost" || name.ends_with(".localhost");
            network_of_addresses(&addresses, is_localhost)
        }
        None => NetworkKind::Public,
    }
}

/// The network of a host. One that has public addresses too is public.
fn network_of_addresses(addresses: &[IpAddr], is_usual_name: bool) -> NetworkKind {
    if addresses.is_empty() {
        NetworkKind::Public
    } else if addresses.iter().all(IpAddr::is_loopback) {
        if is_usual_name {
            NetworkKind::Localhost
        } else {
            NetworkKind::NamedLoopback
        }
    } else if addresses.iter().all(is_private) {
        NetworkKind::Private
    } else {
        NetworkKind::Public
    }
}

fn is_private(address: &IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => {
            let [first, second, ..] = address.octets();
            // The second range is for carrier-grade NAT, and used by VPNs (RFC 6598).
            address.is_private() || address.is_loopback() || (first == 100 && (64..128).contains(&second))
        }
        IpAddr::V6(address) => address.is_unique_local() || address.is_loopback(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn networks_follow_from_addresses() {
        let network = |addresses: &[&str]| {
            let addresses: Vec<IpAddr> = addresses.iter().map(|address| address.parse().unwrap()).collect();
            network_of_addresses(&addresses, false)
        };
        assert_eq!(network(&["10.0.0.5"]), NetworkKind::Private);
        assert_eq!(network(&["172.18.0.3", "fd00::3"]), NetworkKind::Private);
        assert_eq!(network(&["100.100.7.1"]), NetworkKind::Private);
        assert_eq!(network(&["127.0.0.1", "::1"]), NetworkKind::NamedLoopback);
        assert_eq!(network(&["10.0.0.5", "93.184.216.34"]), NetworkKind::Public);
        assert_eq!(network(&["169.254.169.254"]), NetworkKind::Public);
        assert_eq!(network(&[]), NetworkKind::Public);
    }

    #[tokio::test]
    async fn addresses_in_urls_need_no_lookup() {
        for (url, network) in [
            ("http://127.0.0.1:8000/mcp", NetworkKind::Localhost),
            ("http://192.168.1.5/mcp", NetworkKind::Private),
            ("http://[fd00::1]/mcp", NetworkKind::Private),
        ] {
            assert_eq!(network_of(&url.parse().unwrap()).await, network, "{url}");
        }
    }

    #[test]
    fn a_login_reaches_public_addresses_and_the_network_of_its_server() {
        for (address, expected) in [
            ("93.184.216.34", [true, true, true]),
            ("64:ff9b::5db8:d822", [true, true, true]),
            ("10.0.0.5", [false, true, false]),
            ("64:ff9b::a00:5", [false, true, false]),
            ("::ffff:127.0.0.1", [false, false, true]),
            ("169.254.0.1", [false, false, false]),
            ("0.0.0.0", [false, false, false]),
        ] {
            let networks = [NetworkKind::Public, NetworkKind::Private, NetworkKind::Localhost];
            let reached = networks.map(|network| network.reaches(address.parse().unwrap()));
            assert_eq!(reached, expected, "{address}");
        }
    }

    #[tokio::test]
    async fn a_name_is_resolved_only_to_addresses_within_reach() {
        assert!(NetworkKind::Public.addresses_of("localhost").await.is_empty());
        assert!(!NetworkKind::Localhost.addresses_of("localhost").await.is_empty());
    }
}
