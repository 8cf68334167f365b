//! Fetches and caches what clients publish. Strangers choose these URLs, so only public addresses are reached, and all is bounded.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::header::{ACCEPT, CACHE_CONTROL};
use http::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use tokio::net::lookup_host;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use troupe_outbound::http_client::{self, connection_cause, describe};
use troupe_protocol::address::is_public;
use url::Url;

use super::ClientError;

const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const DOCUMENT_BYTES_MAX: usize = 64 * 1024;
const FETCHES_MAX: usize = 16;
const DOCUMENTS_MAX: usize = 256;
/// Shortest pause between two fetches of one URL, whatever the first one returned.
pub(super) const PAUSE: Duration = Duration::from_secs(5);
/// A key or redirect URI that a client withdraws is accepted for at most this long.
const FRESH_MAX: Duration = Duration::from_secs(300);

/// What is known of one URL.
#[derive(Default)]
struct CachedDocument {
    /// The last document that arrived. A failed fetch leaves it in place.
    body: Vec<u8>,
    fresh_until: Option<Instant>,
    fetched_at: Option<Instant>,
    /// Why the last fetch failed, if it did.
    failure: Option<ClientError>,
}

/// Locked during a fetch, so that simultaneous requests share it.
type SharedSlot = Arc<tokio::sync::Mutex<CachedDocument>>;

pub(super) struct ClientDocuments {
    private_hosts: Vec<String>,
    slots: Mutex<HashMap<Url, SharedSlot>>,
    fetches: Semaphore,
}

impl ClientDocuments {
    pub fn new(private_hosts: Vec<String>) -> Self {
        Self {
            private_hosts,
            slots: Mutex::default(),
            fetches: Semaphore::new(FETCHES_MAX),
        }
    }

    /// Reads the document at a URL. If `read` refuses the cached copy, as with an unknown key, the document is fetched again.
    pub async fn read<T>(
        &self,
        url: &Url,
        read: impl Fn(&[u8]) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let slot = self.slot(url)?;
        let mut slot = slot.lock().await;
        if slot.fresh_until.is_some_and(|until| Instant::now() < until)
            && let Ok(found) = read(&slot.body)
        {
            return Ok(found);
        }
        if slot.fetched_at.is_none_or(|at| at.elapsed() >= PAUSE) {
            let fetched = timeout(FETCH_TIMEOUT, self.fetch(url)).await;
            match fetched.unwrap_or_else(|_| Err(not_fetched(url, "the request timed out"))) {
                Ok((body, fresh_for)) => {
                    slot.body = body;
                    slot.fresh_until = Some(Instant::now() + fresh_for);
                    slot.failure = None;
                }
                Err(error) => slot.failure = Some(error),
            }
            slot.fetched_at = Some(Instant::now());
        }
        match &slot.failure {
            Some(error) => Err(error.clone()),
            None => read(&slot.body),
        }
    }

    fn slot(&self, url: &Url) -> Result<SharedSlot, ClientError> {
        let mut slots = self.slots.lock();
        if slots.len() >= DOCUMENTS_MAX && !slots.contains_key(url) {
            let idle = slots.iter().find(|(_, slot)| Arc::strong_count(slot) == 1);
            let Some(idle) = idle.map(|(url, _)| url.clone()) else {
                return Err(not_fetched(url, "too many documents are being fetched"));
            };
            slots.remove(&idle);
        }
        Ok(Arc::clone(slots.entry(url.clone()).or_default()))
    }

    async fn fetch(&self, url: &Url) -> Result<(Vec<u8>, Duration), ClientError> {
        let _permit = self
            .fetches
            .acquire()
            .await
            .map_err(|error| not_fetched(url, error))?;
        // Without addresses, only a configured proxy can take the request. It then decides which hosts are allowed.
        let (addresses, unresolved) = match self.addresses(url).await {
            Err(error @ ClientError::Unreachable { .. }) => (Vec::new(), Some(error)),
            addresses => (addresses?, None),
        };
        let client = http_client::for_checked(url, &addresses).map_err(|reason| not_fetched(url, reason))?;
        let response = client
            .get(url.clone())
            .header(ACCEPT, "application/json")
            .send()
            .await;
        let response =
            response.map_err(|error| unresolved.unwrap_or_else(|| not_fetched(url, describe(&error))))?;
        if response.status() != StatusCode::OK {
            return Err(not_fetched(url, format!("HTTP {}", response.status())));
        }
        let fresh_for = freshness(response.headers());
        let body = http_client::body_of(response, DOCUMENT_BYTES_MAX).await;
        Ok((body.map_err(|error| not_fetched(url, error))?, fresh_for))
    }

    /// The addresses of the URL's host, if all are allowed.
    async fn addresses(&self, url: &Url) -> Result<Vec<SocketAddr>, ClientError> {
        let host = url.host_str().unwrap_or_default();
        let port = url.port_or_known_default().unwrap_or_default();
        let resolved = lookup_host(format!("{host}:{port}")).await;
        let resolved = resolved.map_err(|error| not_fetched(url, connection_cause(&error)))?;
        let addresses: Vec<SocketAddr> = resolved.collect();
        let is_listed = self
            .private_hosts
            .iter()
            .any(|listed| listed.eq_ignore_ascii_case(host));
        let are_public = !addresses.is_empty() && addresses.iter().all(|address| is_public(address.ip()));
        if !is_listed && !are_public {
            return Err(ClientError::NotPublic(host.to_owned()));
        }
        Ok(addresses)
    }
}

fn not_fetched(url: &Url, reason: impl ToString) -> ClientError {
    ClientError::Unreachable {
        url: url.to_string(),
        reason: reason.to_string(),
    }
}

/// How long a response may be used, by its `Cache-Control`.
pub(super) fn freshness(headers: &HeaderMap) -> Duration {
    let mut fresh_for = FRESH_MAX;
    for value in headers.get_all(CACHE_CONTROL) {
        let value = value.to_str().unwrap_or_default().to_ascii_lowercase();
        for directive in value.split(',').map(str::trim) {
            if matches!(directive, "no-store" | "no-cache") {
                return Duration::ZERO;
            }
            if let Some(seconds) = directive.strip_prefix("max-age=") {
                fresh_for = fresh_for.min(Duration::from_secs(seconds.parse().unwrap_or_default()));
            }
        }
    }
    fresh_for
}
