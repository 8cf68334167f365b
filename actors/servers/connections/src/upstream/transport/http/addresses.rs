//! Load balancing over the addresses of a server's name.
//!
//! A connection has a *home*: the address of its handshake and its streams. Calls go to the least busy address until the
//! server shows that it keeps state. From then on the connection is *bound*, and all its requests go to the home.
//!
//! An abandoned call may be a slow tool, so it only causes a check: an `OPTIONS` request, which has no effects. A bound
//! connection ends if its home fails the check and another address passes it; the next connection begins at one that responds.
//!
//! A name with one address has no home and no checks: the HTTP clients connect by name.

mod choice;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use futures::future::{BoxFuture, join, join_all};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use reqwest::{Method, StatusCode};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};
use troupe_outbound::http_client::{AGENT, ClientRoute};
use troupe_outbound::keep_alive::ServerClient;
use troupe_protocol::jsonrpc::RawReply;
use url::{Position, Url};

use super::http1_pool::Http1Pool;
use crate::upstream::failure::TransportFailure;
use choice::{ADDRESSES_MAX, AddressHealth};

/// Interval at which the name is resolved, and addresses that do not respond are checked.
const POLL_INTERVAL: Duration = Duration::from_secs(15);
/// Minimum pause between two such rounds, however many calls are abandoned.
const POLL_PAUSE: Duration = Duration::from_secs(1);
/// Timeout for a check, and for resolving the name.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for finding the first home. After it, the clients connect by name.
const HOME_TIMEOUT: Duration = Duration::from_secs(3);
/// Head start of each address before the next one is checked too (RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);

/// Finds the addresses of the name; none if that fails.
pub(super) type Resolver = Box<dyn Fn() -> BoxFuture<'static, Vec<IpAddr>> + Send + Sync>;

/// The resolver of the operating system.
pub(super) fn system_resolver(name: String) -> Resolver {
    Box::new(move || resolve(name.clone()).boxed())
}

async fn resolve(name: String) -> Vec<IpAddr> {
    match tokio::net::lookup_host((name, 0_u16)).await {
        Ok(found) => found.map(|address| address.ip()).collect(),
        Err(_) => Vec::new(),
    }
}

/// One address, with its own connections.
pub(super) struct ServerAddress {
    ip: IpAddr,
    pub connections: Arc<Http1Pool>,
    /// Connects only to this address.
    pub client: ServerClient,
    standing: Mutex<AddressHealth>,
}

impl ServerAddress {
    fn new(ip: IpAddr, url: &Url, ca_certificate: Option<&str>) -> Option<Arc<Self>> {
        let socket = SocketAddr::new(ip, url.port_or_known_default()?);
        Some(Arc::new(Self {
            ip,
            connections: Arc::new(Http1Pool::new(format!("http://{socket}/").parse().ok()?)),
            client: ServerClient::new(ClientRoute {
                ip: Some(ip),
                ..ClientRoute::new(url, ca_certificate, false)
            }),
            standing: Mutex::default(),
        }))
    }

    fn needs_check(&self) -> bool {
        let standing = self.standing.lock();
        standing.is_doubted || !standing.responds
    }
}

/// The addresses of one connection's server.
pub(super) struct ServerAddresses {
    url: Url,
    ca_certificate: Option<String>,
    resolver: Resolver,
    responds_within: Duration,
    listed: ArcSwap<Vec<Arc<ServerAddress>>>,
    primary: ArcSwapOption<ServerAddress>,
    /// Locked while the home changes.
    is_bound: Mutex<bool>,
    turns: AtomicUsize,
    doubted: Notify,
}

/// A call in flight at an address. Dropping it before its end casts doubt on the address.
pub(super) struct AddressGuard<'a> {
    addresses: &'a ServerAddresses,
    address: Arc<ServerAddress>,
    has_ended: bool,
}

impl<'a> AddressGuard<'a> {
    fn new(addresses: &'a ServerAddresses, address: Arc<ServerAddress>) -> Self {
        address.standing.lock().calls += 1;
        Self {
            addresses,
            address,
            has_ended: false,
        }
    }

    pub fn end(mut self) {
        self.has_ended = true;
    }
}

impl Drop for AddressGuard<'_> {
    fn drop(&mut self) {
        let mut standing = self.address.standing.lock();
        standing.calls -= 1;
        if !self.has_ended {
            standing.is_doubted = true;
            standing.abandoned_at = Some(Instant::now());
            self.addresses.doubted.notify_one();
        }
    }
}

impl ServerAddresses {
    pub fn new(url: Url, ca_certificate: Option<String>, resolver: Resolver) -> Self {
        Self {
            url,
            ca_certificate,
            resolver,
            responds_within: RESPONSE_TIMEOUT,
            listed: ArcSwap::from_pointee(Vec::new()),
            primary: ArcSwapOption::empty(),
            is_bound: Mutex::new(false),
            turns: AtomicUsize::new(fastrand::usize(..)),
            doubted: Notify::new(),
        }
    }

    /// Resolves the name and, if it has several addresses, makes a random one that responds the home.
    pub async fn find_home(&self) {
        let finding = async {
            self.look_up().await;
            if self.are_in_use() {
                let primary = self.first_that_responds().await;
                self.primary.store(primary);
            }
        };
        let _ = timeout(HOME_TIMEOUT, finding).await;
    }

    /// Whether requests go to chosen addresses, and not to the name.
    pub fn are_in_use(&self) -> bool {
        self.primary.load().is_some() || self.listed.load().len() > 1
    }

    pub fn primary(&self) -> Option<Arc<ServerAddress>> {
        self.primary.load_full()
    }

    pub fn turn_at_home(&self) -> Option<AddressGuard<'_>> {
        Some(AddressGuard::new(self, self.primary()?))
    }

    /// Keeps all further requests at one address, because the server has state there. `None` is the home.
    pub fn pin_address(&self, at: Option<&Arc<ServerAddress>>) {
        let mut is_bound = self.is_bound.lock();
        if !*is_bound && at.is_some() {
            self.primary.store(at.cloned());
        }
        *is_bound = true;
    }

    /// Replaces a home that does not respond or that the name no longer has. The server must have no state there.
    pub fn review_home(&self) {
        let is_good = self.primary().is_some_and(|primary| {
            let is_listed = self
                .listed
                .load()
                .iter()
                .any(|listed| Arc::ptr_eq(listed, &primary));
            is_listed && primary.standing.lock().responds
        });
        if !is_good {
            self.primary.store(self.choose());
        }
    }

    /// Makes a call with `call_at`, for which `None` is the home. Only a call that was not sent goes on to another address.
    pub async fn call<F>(
        &self,
        may_spread: bool,
        call_at: impl Fn(Option<Arc<ServerAddress>>) -> F,
    ) -> Result<RawReply, TransportFailure>
    where
        F: Future<Output = Result<RawReply, TransportFailure>>,
    {
        for _ in 0..ADDRESSES_MAX {
            let is_spread = may_spread && !*self.is_bound.lock();
            let Some(address) = is_spread.then(|| self.choose()).flatten() else {
                break;
            };
            let turn = AddressGuard::new(self, Arc::clone(&address));
            let reply = call_at(Some(Arc::clone(&address))).await;
            turn.end();
            match &reply {
                Err(TransportFailure::NotSent(_)) => {
                    address.standing.lock().responds = false;
                    self.doubted.notify_one();
                    continue;
                }
                // The server asks a question, and perhaps only this process can read the state that returns with the answer.
                Ok(RawReply::Result(result)) if result.get().contains("\"requestState\"") => {
                    self.pin_address(Some(&address));
                }
                _ => {}
            }
            return reply;
        }
        let turn = self.turn_at_home();
        let reply = call_at(None).await;
        if let Some(turn) = turn {
            turn.end();
        }
        reply
    }

    fn choose(&self) -> Option<Arc<ServerAddress>> {
        let listed = self.listed.load();
        if listed.len() < 2 {
            return None;
        }
        let standings: Vec<AddressHealth> = listed.iter().map(|address| *address.standing.lock()).collect();
        let turn = self.turns.fetch_add(1, Ordering::Relaxed);
        let index = choice::choose(&standings, turn, Instant::now())?;
        listed.get(index).cloned()
    }

    /// Keeps the addresses up to date. Returns the reason when the connection must end.
    pub async fn watch(&self) -> String {
        loop {
            if let Some(hanging) = self.check_all().await {
                return format!("the address {hanging} does not respond, so Troupe connects to another one");
            }
            sleep(POLL_PAUSE).await;
            let _ = timeout(POLL_INTERVAL, self.doubted.notified()).await;
            let _ = timeout(RESPONSE_TIMEOUT, self.look_up()).await;
        }
    }

    async fn look_up(&self) {
        let found = choice::of_one_family((self.resolver)().await);
        // The known addresses outlast a failure of the name server.
        if found.is_empty() {
            return;
        }
        let former = self.listed.load_full();
        let primary = self.primary();
        // The connection began at the only address that the name had.
        if let ([only], None) = (former.as_slice(), &primary)
            && found.len() > 1
        {
            only.standing.lock().responds = true;
            self.primary.store(Some(Arc::clone(only)));
        }
        let listed = found.into_iter().filter_map(|ip| {
            let known = former.iter().chain(primary.iter()).find(|known| known.ip == ip);
            known
                .cloned()
                .or_else(|| ServerAddress::new(ip, &self.url, self.ca_certificate.as_deref()))
        });
        self.listed.store(Arc::new(listed.collect()));
    }

    /// Checks the addresses that are new or in doubt. Returns the home of a bound connection if it should be left.
    async fn check_all(&self) -> Option<IpAddr> {
        if !self.are_in_use() {
            return None;
        }
        let listed = self.listed.load_full();
        let primary = self.primary();
        let primary_ip = primary.as_ref().map(|primary| primary.ip);
        let mut checks = Vec::new();
        for address in listed.iter() {
            if Some(address.ip) != primary_ip && address.needs_check() {
                checks.push(self.check(address));
            }
        }
        let at_home = async {
            match &primary {
                Some(primary) if primary.needs_check() => self.check(primary).await,
                _ => true,
            }
        };
        let (_, primary_responds) = join(join_all(checks), at_home).await;
        {
            let is_bound = self.is_bound.lock();
            if !*is_bound {
                self.review_home();
                return None;
            }
        }
        if primary_responds || self.primary().map(|primary| primary.ip) != primary_ip {
            return None;
        }
        // A session is given up only for an address that does better.
        let other = self.first_that_responds().await?;
        primary_ip.filter(|ip| *ip != other.ip)
    }

    async fn first_that_responds(&self) -> Option<Arc<ServerAddress>> {
        let mut listed = self.listed.load().to_vec();
        fastrand::shuffle(&mut listed);
        let mut checks = FuturesUnordered::new();
        for (place, address) in (0_u32..).zip(listed) {
            checks.push(async move {
                sleep(HEAD_START * place).await;
                let responds = self.check(&address).await;
                responds.then_some(address)
            });
        }
        while let Some(checked) = checks.next().await {
            if checked.is_some() {
                return checked;
            }
        }
        None
    }

    /// Any response passes, except that of a proxy whose server is missing.
    async fn check(&self, address: &ServerAddress) -> bool {
        address.standing.lock().is_doubted = false;
        let status = timeout(self.responds_within, self.ask_for_options(address)).await;
        let responds = matches!(status, Ok(Some(status)) if !matches!(status.as_u16(), 502..=504));
        address.standing.lock().responds = responds;
        responds
    }

    async fn ask_for_options(&self, address: &ServerAddress) -> Option<StatusCode> {
        if self.url.scheme() == "https" {
            let client = address.client.client().ok()?;
            let response = client.request(Method::OPTIONS, self.url.clone()).send().await;
            return Some(response.ok()?.status());
        }
        let path = self.url.path();
        let host = &self.url[Position::BeforeHost..Position::AfterPort];
        let lines = format!("OPTIONS {path} HTTP/1.1\r\nhost: {host}\r\nuser-agent: {AGENT}\r\n");
        let write_head = |head: &mut Vec<u8>| head.extend_from_slice(lines.as_bytes());
        let response = address.connections.send(write_head, &[]).await.ok()?;
        Some(response.head().status)
    }
}

#[cfg(test)]
mod tests;
