//! The address of a node, and whether a key may be sent there.

use url::{Host, Url};

use crate::error::CliError;

/// Plain HTTP on a network that something else encrypts. As a part of the address, the choice holds for this node alone, and
/// is saved wherever the address is.
const INSECURE_PREFIX: &str = "http+insecure://";

/// The URL for requests. `protects_key` refuses an address at which a key would cross a network unencrypted.
pub(super) fn base_url(address: &str, protects_key: bool) -> Result<Url, CliError> {
    let declared = address.strip_prefix(INSECURE_PREFIX);
    let text = declared.map_or_else(|| address.to_owned(), |rest| format!("http://{rest}"));
    let url = Url::parse(&text).ok().filter(|url| !url.cannot_be_a_base());
    let url = url.ok_or_else(|| {
        CliError::Usage(format!(
            "invalid address {address} (--node); use a URL such as http://127.0.0.1:7500"
        ))
    })?;
    if protects_key
        && declared.is_none()
        && !is_safe_for_key(&url)
        && let Some(rest) = url.as_str().strip_prefix("http://")
    {
        return Err(CliError::Usage(format!(
            "the key was not sent, because {address} is not encrypted. Use the node's https:// address. If a VPN or a service \
             mesh encrypts this network, write {INSECURE_PREFIX}{}",
            rest.trim_end_matches('/')
        )));
    }
    Ok(url)
}

/// Whether requests use TLS, or stay within this machine.
pub(crate) fn is_safe_for_key(url: &Url) -> bool {
    let is_here = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback() || address.is_unspecified(),
        Some(Host::Ipv6(address)) => address.to_canonical().is_loopback() || address.is_unspecified(),
        None => false,
    };
    url.scheme() == "https" || (url.scheme() == "http" && is_here)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::{ADMIN_KEY_FILE, Client, NODE_FILE};
    use crate::Target;

    /// Finding a node sends nothing.
    fn find(node: Option<&str>, key: Option<&str>, has_admin_key: bool) -> Result<String, String> {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let folder = tempfile::tempdir().unwrap();
        let node_file = r#"{"url":"http://192.0.2.7:7500","pid":1}"#;
        std::fs::write(folder.path().join(NODE_FILE), node_file).unwrap();
        if has_admin_key {
            std::fs::write(folder.path().join(ADMIN_KEY_FILE), "trp_admin").unwrap();
        }
        let client = Client::find(&Target {
            data: Some(folder.path().to_owned()),
            node: node.map(str::to_owned),
            key: key.map(str::to_owned),
            json: false,
        });
        client
            .map(|client| client.base().to_string())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn no_key_crosses_a_network_unencrypted() {
        for node in [
            "http://192.0.2.8:7500",
            "HTTP://troupe.example.org",
            "http://[2001:db8::1]",
            "http://localhost.example.org",
            "http://127.0.0.1@troupe.example.org",
        ] {
            for (key, has_admin_key) in [(Some("trp_a"), false), (None, true)] {
                let refused = find(Some(node), key, has_admin_key).unwrap_err();
                assert!(refused.contains("write http+insecure://"), "{node}: {refused}");
            }
            assert!(find(Some(node), None, false).is_ok(), "{node} without a key");
        }
    }

    #[test]
    fn tls_this_machine_and_a_declared_network_get_the_key() {
        for node in [
            "https://troupe.example.org/",
            "http://127.0.0.2:7500/",
            "http://localhost:7500/",
            "http://[::1]:7500/",
            "http://0.0.0.0:7500/",
        ] {
            assert_eq!(find(Some(node), Some("trp_a"), false).unwrap(), node);
        }
        let declared = find(Some("http+insecure://troupe:7500/a"), Some("trp_a"), false);
        assert_eq!(declared.unwrap(), "http://troupe:7500/a");
        // The node of the data folder runs on this machine, wherever it listens.
        assert_eq!(find(None, None, true).unwrap(), "http://192.0.2.7:7500/");
    }
}
