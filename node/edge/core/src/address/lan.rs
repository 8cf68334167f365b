//! Addresses under which a node that listens on all interfaces (`0.0.0.0`, `[::]`) can be reached.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use if_addrs::{Interface, get_if_addrs};
use troupe_machine::is_container;

/// Network interfaces of containers and virtual machines, whose addresses other machines cannot reach.
const VIRTUAL_INTERFACES: [&str; 7] = ["br-", "cali", "cni", "docker", "flannel", "veth", "virbr"];

/// Whether this process runs in a container with a network of its own, whose IP address people cannot open.
pub fn has_container_network() -> bool {
    let interfaces = get_if_addrs().unwrap_or_default();
    is_container() && !is_host_network(interfaces.iter().map(|interface| interface.name.as_str()))
}

/// Whether these are the interfaces of a container's host: only the host has the bridges of its containers.
fn is_host_network<'a>(mut names: impl Iterator<Item = &'a str>) -> bool {
    names.any(is_virtual)
}

fn is_virtual(name: &str) -> bool {
    VIRTUAL_INTERFACES.iter().any(|begin| name.starts_with(begin))
}

/// An address that works on other machines if `listen` allows one; else the address itself or, without a network, loopback.
pub fn reachable(listen: SocketAddr) -> SocketAddr {
    if !listen.ip().is_unspecified() {
        return listen;
    }
    let interfaces = get_if_addrs().unwrap_or_default();
    match best(&interfaces, listen.is_ipv6()) {
        Some(address) => SocketAddr::new(address, listen.port()),
        None => local(listen),
    }
}

/// An address that works on this machine.
pub fn local(listen: SocketAddr) -> SocketAddr {
    let address = match listen.ip() {
        IpAddr::V4(address) if address.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(address) if address.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        address => address,
    };
    SocketAddr::new(address, listen.port())
}

/// The first address of a network, IPv4 before IPv6.
fn best(interfaces: &[Interface], allows_ipv6: bool) -> Option<IpAddr> {
    let others = interfaces
        .iter()
        .filter(|interface| {
            !interface.is_loopback() && !interface.is_link_local() && !is_virtual(&interface.name)
        })
        .map(Interface::ip);
    others
        .filter(|address| address.is_ipv4() || allows_ipv6)
        .min_by_key(IpAddr::is_ipv6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_on_the_network_of_its_host_sees_the_bridges() {
        assert!(is_host_network(["lo", "eth0", "docker0"].into_iter()));
        assert!(!is_host_network(["lo", "eth0"].into_iter()));
    }
}
