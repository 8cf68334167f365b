//! The server of a login, with the settings of its entry that apply to requests to its own origin.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use reqwest::header::{
    ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName,
    TRANSFER_ENCODING,
};
use troupe_outbound::{caller_name, http_client};
use troupe_protocol::server::{ServerName, Transport};
use troupe_runtime::Deadline;
use url::Url;

use troupe_outbound::inline_secrets::TextResolver;
use troupe_outbound::sources::{SecretSource, ServerSource};

/// Timeout for reading the secrets of an entry.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(10);
/// Headers that each request of a login sets for itself.
static OWN_HEADERS: [HeaderName; 6] = [
    ACCEPT,
    ACCEPT_ENCODING,
    AUTHORIZATION,
    CONTENT_LENGTH,
    CONTENT_TYPE,
    TRANSFER_ENCODING,
];

/// The server of a login. It does not implement `Debug`, because it contains secrets in clear text.
#[derive(Clone)]
pub struct LoginTarget {
    pub(super) url: String,
    pub(super) headers: HeaderMap,
    pub(super) ca_certificate: Option<String>,
    /// Whether the last request of the login got no response, or one that says to come back later. rmcp's errors do not tell.
    pub(super) is_unavailable: Arc<AtomicBool>,
}

impl LoginTarget {
    /// The server at this URL, with the headers and certificates of its entry.
    pub fn new(url: &str, entry: &HeaderMap, ca_certificate: Option<String>) -> Self {
        let mut headers = HeaderMap::new();
        for (name, value) in entry {
            if !OWN_HEADERS.contains(name) && !caller_name::is_in(value.as_bytes()) {
                headers.insert(name.clone(), value.clone());
            }
        }
        Self {
            url: url.to_owned(),
            headers,
            ca_certificate,
            is_unavailable: Arc::default(),
        }
    }

    /// The same for a registered server.
    pub async fn registered(
        servers: &dyn ServerSource,
        secrets: &dyn SecretSource,
        name: &ServerName,
        login_url: &str,
    ) -> Result<Self, String> {
        let plain = Self::new(login_url, &HeaderMap::new(), None);
        let (url, templates) = match servers.find(name).and_then(|server| server.transport) {
            Some(Transport::StreamableHttp { url, headers, .. } | Transport::Sse { url, headers, .. }) => {
                (url, headers)
            }
            Some(Transport::OpenApi {
                base_url, headers, ..
            }) => (base_url, headers),
            _ => return Ok(plain),
        };
        let deadline = Deadline::within(RESOLVE_TIMEOUT);
        let mut texts = TextResolver::new(secrets, deadline);
        let url = texts
            .url(url)
            .await
            .map_err(|failure| failure.reason.to_string())?;
        // The entry may have moved to another origin since the login.
        if !Url::parse(&url).is_ok_and(|url| plain.has_origin_of(&url)) {
            return Ok(plain);
        }
        let mut values = BTreeMap::new();
        for (header, template) in templates {
            let references = template.secrets();
            if references.iter().all(|secret| secret.account_value().is_none()) {
                let value = secrets.resolve(&template, deadline).await;
                values.insert(header, value.map_err(|failure| failure.reason.to_string())?);
            }
        }
        let headers = http_client::headers_of(&values)?;
        Ok(Self::new(
            login_url,
            &headers,
            servers.connect_options(name).ca_certificate,
        ))
    }

    /// Whether a URL has the origin of the server.
    pub(super) fn has_origin_of(&self, url: &Url) -> bool {
        Url::parse(&self.url).is_ok_and(|own| own.origin() == url.origin())
    }
}
