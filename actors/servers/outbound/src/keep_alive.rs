//! After which pause a connection to a server is used again.
//!
//! A request is lost if the server closes an idle HTTP/1.1 connection just as it arrives, and it cannot be sent again, because it may have
//! run. So such a connection is reused only after a pause that the server has announced in `Keep-Alive`, or has been seen to allow. To see
//! that, Troupe sends `OPTIONS` requests with growing pauses over a connection of their own. HTTP/2 needs neither: `GOAWAY` says which
//! requests have not run, and reqwest repeats those.
//!
//! reqwest has one limit for a whole client, so there are a few steps, each with its client.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpInfo;
use parking_lot::Mutex;
use reqwest::{Client, Method, Response, Version};
use tokio::runtime::Handle;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use troupe_protocol::address::is_on_this_machine;
use troupe_runtime::blocking;

use crate::http_client::{CONNECT_TIMEOUT, ClientRoute, IDLE_LIMIT_UNKNOWN, body_of};

/// The limits. Balancers drop idle connections after a minute, whatever the server announces.
const STEPS: [Duration; 5] = [
    Duration::ZERO,
    IDLE_LIMIT_UNKNOWN,
    Duration::from_secs(3),
    Duration::from_secs(12),
    Duration::from_secs(47),
];
const UNKNOWN_STEP: usize = 1;
/// Distance from an announced limit. A busy server closes a connection whose request it has not read yet.
const ANNOUNCED_MARGIN: Duration = Duration::from_secs(2);
/// Distance from a pause that was seen. The way to the server is in that pause already.
const SEEN_MARGIN: Duration = Duration::from_millis(1_500);
/// A server's limit may change.
const PROBE_INTERVAL: Duration = Duration::from_secs(900);
const PROBE_BODY_BYTES_MAX: usize = 1024 * 1024;

/// The longest pause after which a connection with these values of `Keep-Alive` is reused, if they name a timeout.
pub fn announced_limit<'a>(values: impl IntoIterator<Item = &'a [u8]>) -> Option<Duration> {
    let texts = values.into_iter().flat_map(str::from_utf8);
    let seconds = texts.flat_map(|text| text.split(',')).find_map(|item| {
        let (name, value) = item.split_once('=')?;
        let seconds = value.trim_matches([' ', '"']).parse().ok()?;
        name.trim().eq_ignore_ascii_case("timeout").then_some(seconds)
    })?;
    Some(
        Duration::from_secs(seconds)
            .saturating_sub(ANNOUNCED_MARGIN)
            .min(STEPS[STEPS.len() - 1]),
    )
}

/// What is known of one origin at one address.
struct IdleLimit {
    step: Arc<AtomicUsize>,
    probing: OnceLock<AbortOnDropHandle<()>>,
}

impl IdleLimit {
    /// All connections to a server share it, so that a new window benefits at once.
    fn of(route: &ClientRoute) -> Arc<Self> {
        type Key = (String, Option<IpAddr>);
        static KNOWN: Mutex<BTreeMap<Key, Weak<IdleLimit>>> = Mutex::new(BTreeMap::new());
        let key = (route.url.origin().ascii_serialization(), route.ip);
        let mut known = KNOWN.lock();
        if let Some(limit) = known.get(&key).and_then(Weak::upgrade) {
            return limit;
        }
        known.retain(|_, limit| limit.strong_count() > 0);
        let limit = Arc::new(Self {
            step: Arc::new(AtomicUsize::new(UNKNOWN_STEP)),
            probing: OnceLock::new(),
        });
        known.insert(key, Arc::downgrade(&limit));
        limit
    }
}

/// The HTTP client for the calls of one server, which keeps connections as long as the server does.
pub struct ServerClient {
    route: ClientRoute,
    /// A plain connection within this machine costs next to nothing.
    is_worth_probing: bool,
    limit: Arc<IdleLimit>,
    /// The client, and its limit.
    current: Mutex<Option<(Client, Duration)>>,
}

impl ServerClient {
    pub fn new(route: ClientRoute) -> Self {
        Self {
            is_worth_probing: route.url.scheme() == "https" || !is_on_this_machine(&route.url),
            limit: IdleLimit::of(&route),
            route,
            current: Mutex::default(),
        }
    }

    pub fn idle_limit(&self) -> Duration {
        STEPS[self.limit.step.load(Ordering::Relaxed)]
    }

    /// The client for the next request. Pass its response to [`note`](Self::note).
    ///
    /// # Errors
    /// Why there is none, such as an invalid certificate.
    pub fn client(&self) -> Result<Client, String> {
        let wanted = self.idle_limit();
        let mut current = self.current.lock();
        if let Some((client, _)) = current.as_ref().filter(|(_, limit)| *limit == wanted) {
            return Ok(client.clone());
        }
        Ok(current.insert((self.route.client(wanted)?, wanted)).0.clone())
    }

    /// Learns the server's limit from a response.
    pub fn note(&self, response: &Response) {
        match declared_step(response) {
            Some(step) => self.limit.step.store(step, Ordering::Relaxed),
            None => self.probe(),
        }
    }

    /// Begins to find out the limit of a server that announces none.
    pub fn probe(&self) {
        if self.is_worth_probing
            && self.limit.probing.get().is_none()
            && let Ok(runtime) = Handle::try_current()
        {
            let probing = keep_probing(self.route.clone(), Arc::clone(&self.limit.step));
            // The limit owns the task. That of a second caller ends here.
            let _ = self
                .limit
                .probing
                .set(AbortOnDropHandle::new(runtime.spawn(probing)));
        }
    }
}

fn declared_step(response: &Response) -> Option<usize> {
    if response.version() >= Version::HTTP_2 {
        return Some(STEPS.len() - 1);
    }
    let values = response.headers().get_all("keep-alive").into_iter();
    let limit = announced_limit(values.map(|value| value.as_bytes()))?;
    STEPS.iter().rposition(|step| *step <= limit)
}

async fn keep_probing(mut route: ClientRoute, step: Arc<AtomicUsize>) {
    // The probes have no credentials, and go nowhere else.
    route.url.set_query(None);
    let _ = route.url.set_password(None).and(route.url.set_username("")); // a URL with a host allows both
    route.follows_redirects = false;
    let route = Arc::new(route);
    loop {
        // Not at once: many connections end soon, such as those that test a server.
        sleep(IDLE_LIMIT_UNKNOWN).await;
        let of_client = Arc::clone(&route);
        // Making a client reads the machine's certificates.
        if let Ok(Ok(client)) = blocking(move || of_client.unshared_client(PROBE_INTERVAL)).await {
            find_step(|| local_address_of_probe(&client, &route), &step).await;
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// Raises the step while the probes use one connection, and lowers it if they show a shorter limit than before.
async fn find_step<F: Future<Output = Option<SocketAddr>>>(probe: impl Fn() -> F, step: &AtomicUsize) {
    let Some(connection) = probe().await else { return };
    for (next, limit) in STEPS.into_iter().enumerate().skip(UNKNOWN_STEP + 1) {
        sleep(limit + SEEN_MARGIN).await;
        if probe().await != Some(connection) {
            step.store(next - 1, Ordering::Relaxed);
            return;
        }
        step.fetch_max(next, Ordering::Relaxed);
    }
}

/// Any status will do.
async fn local_address_of_probe(client: &Client, route: &ClientRoute) -> Option<SocketAddr> {
    let request = client.request(Method::OPTIONS, route.url.clone());
    let response = request.timeout(CONNECT_TIMEOUT).send().await.ok()?;
    let address = response.extensions().get::<HttpInfo>()?.local_addr();
    body_of(response, PROBE_BODY_BYTES_MAX).await.ok()?;
    Some(address)
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[test]
    fn an_announced_limit_is_kept_at_a_distance() {
        for (header, seconds) in [
            ("max=100, Timeout=5", Some(3)),
            ("timeout=9000", Some(47)),
            ("timeout=1", Some(0)),
            ("timeout=soon", None),
        ] {
            assert_eq!(
                announced_limit([header.as_bytes()]),
                seconds.map(Duration::from_secs),
                "{header}"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_stays_below_what_the_server_allows() {
        let step = AtomicUsize::new(UNKNOWN_STEP);
        for (closes_after_s, limit_ms) in [(5, 3_000), (75, 47_000), (30, 12_000), (2, 1_500)] {
            let connection = Mutex::new((1, Instant::now()));
            let probe = || {
                let (port, used_at) = &mut *connection.lock();
                *port += u16::from(used_at.elapsed().as_secs() >= closes_after_s);
                *used_at = Instant::now();
                std::future::ready(Some(SocketAddr::from(([127, 0, 0, 1], *port))))
            };
            find_step(probe, &step).await;
            assert_eq!(STEPS[step.load(Ordering::Relaxed)].as_millis(), limit_ms);
        }
    }
}
