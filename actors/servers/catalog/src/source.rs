//! Reads a catalogue from a registry with the API of the official one, or from a file at a URL.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use http::HeaderMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_outbound::http_client::{self, NotFetched, in_words};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::retry::{Backoff, retry_after};
use troupe_protocol::server::ClearText;
use troupe_protocol::time::Timestamp;
use troupe_registry::import::entries_in;
use troupe_runtime::Deadline;
use troupe_secrets::vault::VaultHandle;
use troupe_store::BLOB_BYTES_MAX;
use url::Url;

use crate::copy::Draft;
use crate::{CatalogError, blocking};

const REQUEST_WITHIN: Duration = Duration::from_secs(60);
const RETRIES_MAX: u32 = 3;
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(250),
    max: Duration::from_secs(10),
};
/// Of 100 versions each.
const PAGES_MAX: usize = 5_000;
/// Increments overlap by this time, because the registry has another clock.
const OVERLAP_MS: i64 = 600_000;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub(super) url: String,
    pub(super) headers: BTreeMap<String, SecretTemplate>,
}

impl Source {
    pub(super) fn new(url: &str, headers: BTreeMap<String, ClearText>) -> Result<Self, CatalogError> {
        let invalid = |text: &str| CatalogError::Invalid(text.to_owned());
        let parsed = Url::parse(url)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"));
        let mut url =
            parsed.ok_or_else(|| invalid("`url` must be a URL that starts with http:// or https://"))?;
        if url.password().is_some() {
            return Err(invalid(
                "`url` must not contain a password; use a header that refers to a secret",
            ));
        }
        let path = url.path().trim_end_matches('/').to_owned();
        url.set_path(&match path.rsplit('/').next() {
            _ if is_file(&url) => path,
            Some("servers") => path,
            Some("v0" | "v0.1") => format!("{path}/servers"),
            _ => format!("{path}/v0.1/servers"),
        });
        let template = |(name, value): (String, ClearText)| {
            let template = SecretTemplate::new(value.expose())
                .ok()
                .filter(|_| value.is_template());
            let advice = "must refer to a secret, as in \"Bearer ${secret:NAME}\"; store it with `troupe secret set NAME`";
            Ok((
                name.clone(),
                template.ok_or_else(|| invalid(&format!("the header {name} {advice}")))?,
            ))
        };
        let headers = headers
            .into_iter()
            .map(template)
            .collect::<Result<_, CatalogError>>()?;
        Ok(Self {
            url: url.into(),
            headers,
        })
    }

    /// The entries. With an earlier copy and its time, a registry is asked only for the changes since.
    pub(super) async fn read(
        &self,
        vault: &VaultHandle,
        earlier: Option<(Draft, Timestamp)>,
    ) -> Result<Draft, String> {
        let mut url = Url::parse(&self.url).map_err(|error| error.to_string())?;
        let mut values = BTreeMap::new();
        for (name, template) in &self.headers {
            let value = vault
                .resolve_for(template, "catalogs", Deadline::within(REQUEST_WITHIN))
                .await;
            values.insert(name.clone(), value.map_err(|error| error.to_string())?);
        }
        let headers = http_client::headers_of(&values)?;
        if is_file(&url) {
            // Without credentials, a download may move to another host.
            let client = if headers.is_empty() {
                http_client::for_download(&url)
            } else {
                http_client::for_address(&url)
            };
            let content = get(&client?, &url, &headers).await?;
            return read_file(String::from_utf8_lossy(&content).into_owned()).await;
        }
        let (client, (mut draft, since)) = (http_client::for_address(&url)?, earlier.unzip());
        url.query_pairs_mut().append_pair("limit", "100");
        if let Some(since) = since {
            let since = Timestamp::from_unix_ms(since.unix_ms() - OVERLAP_MS);
            url.query_pairs_mut()
                .append_pair("updated_since", &since.as_jiff().to_string());
        }
        let mut next = url.clone();
        for _ in 0..PAGES_MAX {
            let (content, mut read) = (get(&client, &next, &headers).await?, draft.unwrap_or_default());
            let (read, cursor) = blocking(move || {
                let mut page: Value = serde_json::from_slice(&content).unwrap_or_default();
                let entries = match page.get_mut("servers").map(Value::take) {
                    Some(Value::Array(entries)) => entries,
                    Some(Value::Null) => Vec::new(),
                    _ => {
                        return Err(std::io::Error::other(
                            "the response is not a page of an MCP registry, which has `servers`",
                        ));
                    }
                };
                read.add(entries)?;
                let cursor = ["nextCursor", "next_cursor"]
                    .iter()
                    .find_map(|name| page["metadata"][name].as_str());
                Ok((
                    read,
                    cursor.filter(|cursor| !cursor.is_empty()).map(str::to_owned),
                ))
            })
            .await?;
            let Some(cursor) = cursor else { return Ok(read) };
            let last = std::mem::replace(&mut next, url.clone());
            next.query_pairs_mut().append_pair("cursor", &cursor);
            if next == last {
                return Err("the registry returns the same page again".to_owned());
            }
            draft = Some(read);
        }
        Err(format!("the registry has more than {PAGES_MAX} pages"))
    }
}

fn is_file(url: &Url) -> bool {
    [".json", ".jsonl", ".yaml", ".yml"]
        .iter()
        .any(|extension| url.path().ends_with(extension))
}

pub(super) async fn read_file(content: String) -> Result<Draft, String> {
    blocking(move || {
        let mut draft = Draft::default();
        draft.add(entries_in(&content).map_err(std::io::Error::other)?)?;
        Ok(draft)
    })
    .await
}

async fn get(client: &reqwest::Client, url: &Url, headers: &HeaderMap) -> Result<Vec<u8>, String> {
    let mut retries = 0;
    loop {
        let sent = client
            .get(url.clone())
            .headers(headers.clone())
            .timeout(REQUEST_WITHIN)
            .send()
            .await;
        let failure = match sent {
            Ok(response) if response.status().is_success() => {
                match http_client::body_of(response, BLOB_BYTES_MAX).await {
                    Ok(content) => return Ok(content),
                    Err(failure) => failure,
                }
            }
            Ok(response) => NotFetched::Status(
                response.status(),
                retry_after(response.headers(), SystemTime::now()),
            ),
            Err(error) => NotFetched::Unreachable(in_words(&error)),
        };
        let pause = match failure {
            NotFetched::Status(status, requested) if status.is_server_error() || status == 429 => {
                Some(BACKOFF.pause_at_least(requested, retries, fastrand::f64()))
            }
            NotFetched::Unreachable(_) => Some(BACKOFF.pause(retries, fastrand::f64())),
            _ => None,
        };
        match pause.filter(|pause| retries < RETRIES_MAX && *pause <= REQUEST_WITHIN) {
            Some(pause) => tokio::time::sleep(pause).await,
            None => return Err(format!("{failure} (GET {})", url.path())),
        }
        retries += 1;
    }
}
