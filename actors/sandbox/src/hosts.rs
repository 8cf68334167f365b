//! The hosts to which a program may connect. Pure.

use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;

use troupe_protocol::address::{is_local, is_public};
use url::Host;

/// The ports of a rule without a port.
const WEB_PORTS: [u16; 2] = [80, 443];
const FORMS: &str = "HOST, HOST:PORT, *.DOMAIN or *, such as api.example.com or db.example.com:5432";

/// One allowed host, or several.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostRule {
    pattern: HostPattern,
    port: Option<u16>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum HostPattern {
    Public,
    /// With its leading dot.
    Domain(String),
    Name(String),
    Address(IpAddr),
}

impl FromStr for HostRule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || format!("has {text:?}; use {FORMS}");
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') => (
                host,
                Some(port.parse().ok().filter(|port| *port > 0).ok_or_else(invalid)?),
            ),
            _ => (text, None),
        };
        let (in_domain, name) = host.strip_prefix("*.").map_or((false, host), |name| (true, name));
        let pattern = match Host::parse(name.trim_end_matches('.')).map_err(|_| invalid())? {
            _ if host == "*" => HostPattern::Public,
            Host::Domain(name) if !is_name(&name) => return Err(invalid()),
            Host::Domain(name) if in_domain => HostPattern::Domain(format!(".{name}")),
            Host::Domain(name) => HostPattern::Name(name),
            _ if in_domain => return Err(invalid()),
            Host::Ipv4(address) => HostPattern::Address(address.into()),
            Host::Ipv6(address) => HostPattern::Address(address.into()),
        };
        Ok(Self { pattern, port })
    }
}

/// Whether a rule matches `HOST:PORT`.
pub(crate) fn covers(rule: &str, authority: &str) -> bool {
    let Ok(rule) = rule.parse::<HostRule>() else {
        return false;
    };
    let Some((host, port)) = authority.rsplit_once(':') else {
        return false;
    };
    let host = host.trim_matches(['[', ']']);
    port.parse().is_ok_and(|port| rule.target(host, port).is_some())
}

/// Whether a text has only the characters of host names.
pub(crate) fn is_name(text: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    (1..=253).contains(&text.len()) && text.bytes().all(fits)
}

#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
impl HostRule {
    pub(crate) fn ports(&self) -> &[u16] {
        self.port.as_ref().map_or(&WEB_PORTS, std::slice::from_ref)
    }

    /// The address of a host that programs reach without a DNS query.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        match &self.pattern {
            HostPattern::Address(address) => Some(*address),
            HostPattern::Name(name) => address_of(name),
            HostPattern::Public | HostPattern::Domain(_) => None,
        }
    }

    /// The host to connect to, if the rule allows this one. `host` is a name in lower case, or an address.
    pub(crate) fn target<'a>(&'a self, host: &'a str, port: u16) -> Option<&'a str> {
        let is_same_address = self.address().is_some() && self.address() == address_of(host);
        let target = match &self.pattern {
            HostPattern::Public => host,
            HostPattern::Domain(domain) if host.ends_with(domain) => host,
            HostPattern::Name(name) if name == host || is_same_address => name,
            HostPattern::Address(_) if is_same_address => host,
            _ => return None,
        };
        self.ports().contains(&port).then_some(target)
    }

    /// Whether a target may have this address. A pattern covers names that strangers control, and these can point anywhere.
    pub(crate) fn accepts(&self, address: IpAddr) -> bool {
        match self.pattern {
            HostPattern::Public => is_public(address),
            HostPattern::Domain(_) => !is_local(address),
            HostPattern::Name(_) | HostPattern::Address(_) => true,
        }
    }
}

fn address_of(host: &str) -> Option<IpAddr> {
    match host {
        "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
        _ => host.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(text: &str) -> HostRule {
        text.parse().unwrap()
    }

    #[test]
    fn a_rule_allows_its_host_and_ports_only() {
        for (text, host, port, is_allowed) in [
            ("API.Example.com.", "api.example.com", 443, true),
            ("api.example.com", "api.example.com", 22, false),
            ("api.example.com", "xapi.example.com", 443, false),
            ("db.example.com:5432", "db.example.com", 443, false),
            ("*.example.com", "a.b.example.com", 80, true),
            ("*.example.com", "badexample.com", 80, false),
            ("bücher.example", "xn--bcher-kva.example", 443, true),
            ("localhost:8000", "127.0.0.1", 8000, true),
            ("127.0.0.1:8000", "127.0.0.2", 8000, false),
            ("[::1]:8000", "::1", 8000, true),
            ("*:22", "example.com", 22, true),
        ] {
            assert_eq!(
                rule(text).target(host, port).is_some(),
                is_allowed,
                "{text}: {host}:{port}"
            );
        }
    }

    #[test]
    fn patterns_do_not_lead_to_this_machine_or_its_network() {
        let accepts = |text, address: &str| rule(text).accepts(address.parse().unwrap());
        for address in ["127.0.0.1", "0.0.0.0", "169.254.0.9", "::1", "::ffff:127.0.0.1"] {
            assert!(
                !accepts("*", address) && !accepts("*.example.com", address),
                "{address}"
            );
            assert!(accepts("example.com", address));
        }
        for address in ["10.1.2.3", "192.168.0.1", "100.100.1.1", "fd00::1"] {
            assert!(
                !accepts("*", address) && accepts("*.example.com", address),
                "{address}"
            );
        }
        assert!(accepts("*", "93.184.216.34") && accepts("*", "2606:2800::1"));
    }

    #[test]
    fn other_texts_are_refused_with_the_forms() {
        for text in [
            "",
            "https://example.com",
            "example.com/a",
            "a b",
            "a:0",
            "a:70000",
            "a*.com",
            "*.1.2.3.4",
        ] {
            assert!(text.parse::<HostRule>().unwrap_err().contains(FORMS), "{text}");
        }
    }
}
