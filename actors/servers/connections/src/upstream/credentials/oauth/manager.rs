//! The client of authorization servers: which addresses it may reach, and requests without `resource`.

use std::net::IpAddr;
use std::sync::Arc;

use reqwest::header::CONTENT_TYPE;
use rmcp::transport::auth::{
    AuthError, AuthorizationManager, OAuthHttpClient, OAuthHttpClientFuture, OAuthHttpRequest,
    default_oauth_http_client,
};
use url::{Host, Url, form_urlencoded};

/// The parameter that names the server for which a token is (RFC 8707).
const RESOURCE: &str = "resource";
/// Hosts of Microsoft Entra, which rejects `resource` (AADSTS901002, AADSTS9010010): its scopes name the server.
const ENTRA_HOSTS: &[&str] = &[
    "ciamlogin.com",
    "login.chinacloudapi.cn",
    "login.microsoft.com",
    "login.microsoftonline.com",
    "login.microsoftonline.us",
    "login.partner.microsoftonline.cn",
    "login.windows.net",
    "sts.windows.net",
];

/// The network of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Network {
    /// This machine, under its usual names.
    Localhost,
    /// This machine, under a name of its own.
    NamedLoopback,
    Private,
    Public,
}

/// A client for the authorization server of this server. It reaches private addresses if the server has one.
pub(super) async fn new_manager(
    server_url: &str,
    omits_resource: bool,
) -> Result<AuthorizationManager, AuthError> {
    // The provider is the process's; a second installation fails and changes nothing.
    let _ = rustls::crypto::ring::default_provider().install_default();
    if omits_resource {
        let client = Arc::new(WithoutResource(default_oauth_http_client()?));
        return AuthorizationManager::new_with_oauth_http_client(server_url, client).await;
    }
    match network_of(&Url::parse(server_url)?).await {
        Network::Private => AuthorizationManager::new_allowing_private_addresses(server_url).await,
        Network::NamedLoopback => {
            let client = Arc::new(default_oauth_http_client()?);
            AuthorizationManager::new_with_oauth_http_client(server_url, client).await
        }
        Network::Localhost | Network::Public => AuthorizationManager::new(server_url).await,
    }
}

/// Whether the host of a URL has a public address.
pub(super) async fn is_public(url: &str) -> bool {
    match Url::parse(url) {
        Ok(url) => network_of(&url).await == Network::Public,
        Err(_) => false,
    }
}

async fn network_of(url: &Url) -> Network {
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
        None => Network::Public,
    }
}

/// The network of a host. One that has public addresses too is public.
fn network_of_addresses(addresses: &[IpAddr], is_usual_name: bool) -> Network {
    if addresses.is_empty() {
        Network::Public
    } else if addresses.iter().all(IpAddr::is_loopback) {
        if is_usual_name {
            Network::Localhost
        } else {
            Network::NamedLoopback
        }
    } else if addresses.iter().all(is_private) {
        Network::Private
    } else {
        Network::Public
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

/// Whether an authorization server is Microsoft Entra.
pub(super) fn is_entra(token_endpoint: &str) -> bool {
    let url = Url::parse(token_endpoint).ok();
    let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
    ENTRA_HOSTS.iter().any(|entra| {
        host.strip_suffix(entra)
            .is_some_and(|subdomain| subdomain.is_empty() || subdomain.ends_with('.'))
    })
}

/// The login URL without `resource`.
pub(super) fn without_resource(login_url: &str) -> String {
    let Ok(mut url) = Url::parse(login_url) else {
        return login_url.to_owned();
    };
    let query = pairs_without_resource(url.query().unwrap_or_default().as_bytes());
    url.set_query(Some(&query));
    url.into()
}

fn pairs_without_resource(encoded: &[u8]) -> String {
    let pairs = form_urlencoded::parse(encoded).filter(|(name, _)| name != RESOURCE);
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish()
}

/// Sends requests without `resource`.
struct WithoutResource<Client>(Client);

impl<Client: OAuthHttpClient> OAuthHttpClient for WithoutResource<Client> {
    fn execute(&self, mut request: OAuthHttpRequest) -> OAuthHttpClientFuture<'_> {
        let content_type = request.request.headers().get(CONTENT_TYPE.as_str());
        let is_form = content_type
            .is_some_and(|value| value.as_bytes().starts_with(b"application/x-www-form-urlencoded"));
        if is_form {
            let form = pairs_without_resource(request.request.body());
            *request.request.body_mut() = form.into_bytes();
        }
        self.0.execute(request)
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
        assert_eq!(network(&["10.0.0.5"]), Network::Private);
        assert_eq!(network(&["172.18.0.3", "fd00::3"]), Network::Private);
        assert_eq!(network(&["100.100.7.1"]), Network::Private);
        assert_eq!(network(&["127.0.0.1", "::1"]), Network::NamedLoopback);
        assert_eq!(network(&["10.0.0.5", "93.184.216.34"]), Network::Public);
        assert_eq!(network(&["169.254.169.254"]), Network::Public);
        assert_eq!(network(&[]), Network::Public);
    }

    #[tokio::test]
    async fn addresses_in_urls_need_no_lookup() {
        for (url, network) in [
            ("http://127.0.0.1:8000/mcp", Network::Localhost),
            ("http://192.168.1.5/mcp", Network::Private),
            ("http://[fd00::1]/mcp", Network::Private),
        ] {
            assert_eq!(network_of(&url.parse().unwrap()).await, network, "{url}");
        }
    }

    #[test]
    fn entra_gets_no_resource() {
        for (url, expected) in [
            ("https://login.microsoftonline.com/common/oauth2/v2.0/token", true),
            ("https://contoso.ciamlogin.com/x/oauth2/v2.0/token", true),
            ("https://notlogin.microsoftonline.com/token", false),
            ("https://login.example.com/token", false),
        ] {
            assert_eq!(is_entra(url), expected, "{url}");
        }
        let url = "https://login.example.com/authorize?scope=a+b&resource=https%3A%2F%2Fx%2Fmcp&state=c%2Bd";
        assert_eq!(
            without_resource(url),
            "https://login.example.com/authorize?scope=a+b&state=c%2Bd"
        );
    }
}
