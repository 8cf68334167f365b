//! The address of a client behind reverse proxies.

use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;

use troupe_config::Network;

/// Each proxy appends the address of its client.
const FORWARDED_FOR: &str = "x-forwarded-for";

/// The address of the client: that of the connection or, behind trusted proxies, the last forwarded address that belongs to no
/// trusted proxy. Clients can forge the addresses before it.
pub fn client_address(peer: SocketAddr, headers: &HeaderMap, trusted_proxies: &[Network]) -> SocketAddr {
    let is_proxy = |address: IpAddr| trusted_proxies.iter().any(|network| network.contains(address));
    if !is_proxy(peer.ip()) {
        return peer;
    }
    let lines = headers.get_all(FORWARDED_FOR).iter().rev();
    let addresses = lines.flat_map(|line| line.to_str().unwrap_or_default().rsplit(','));
    let mut client = peer;
    for address in addresses {
        let Some(address) = address_in(address.trim()) else {
            break;
        };
        client = address;
        if !is_proxy(address.ip()) {
            break;
        }
    }
    client
}

/// An address with or without a port. Without one, the port is 0.
fn address_in(text: &str) -> Option<SocketAddr> {
    let without_port = || text.trim_matches(['[', ']']).parse::<IpAddr>();
    let address = text
        .parse()
        .or_else(|_| without_port().map(|ip| SocketAddr::new(ip, 0)));
    address.ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_trusted_proxies_name_their_clients() {
        let trusted: Vec<Network> = serde_json::from_str(r#"["127.0.0.1", "10.0.0.0/8"]"#).unwrap();
        let client = |peer: &str, forwarded: &[&str]| {
            let mut headers = HeaderMap::new();
            for line in forwarded {
                headers.append(FORWARDED_FOR, line.parse().unwrap());
            }
            let peer = SocketAddr::new(peer.parse().unwrap(), 9);
            client_address(peer, &headers, &trusted).ip().to_string()
        };
        assert_eq!(client("192.0.2.1", &["198.51.100.7"]), "192.0.2.1");
        assert_eq!(client("127.0.0.1", &["198.51.100.7"]), "198.51.100.7");
        assert_eq!(client("::ffff:127.0.0.1", &["198.51.100.7"]), "198.51.100.7");
        assert_eq!(
            client("127.0.0.1", &["6.6.6.6, 198.51.100.7, 10.1.2.3"]),
            "198.51.100.7"
        );
        assert_eq!(
            client("127.0.0.1", &["6.6.6.6", "[2001:db8::1]:99"]),
            "2001:db8::1"
        );
        assert_eq!(client("127.0.0.1", &["10.1.2.3"]), "10.1.2.3");
        assert_eq!(client("127.0.0.1", &["unknown"]), "127.0.0.1");
        assert_eq!(client("127.0.0.1", &[]), "127.0.0.1");
    }
}
