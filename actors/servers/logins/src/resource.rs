//! Logins without the parameter `resource`, which some authorization servers reject.

use url::{Url, form_urlencoded};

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

pub(super) fn pairs_without_resource(encoded: &[u8]) -> String {
    let pairs = form_urlencoded::parse(encoded).filter(|(name, _)| name != RESOURCE);
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish()
}

#[cfg(test)]
mod tests {
    use super::*;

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
