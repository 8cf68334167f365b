#![allow(clippy::unwrap_used, clippy::disallowed_methods)]
use super::*;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use reqwest::header::HeaderMap;
use serde_json::value::RawValue;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use crate::upstream::transport::http::answer;
use crate::upstream::transport::http::http1_pool::SendError;
use crate::upstream::transport::http::transport::HttpTarget;

/// A server that answers with its number.
#[derive(Default)]
struct Replica {
    hangs: AtomicBool,
    has_hung: Notify,
}

/// Two servers behind one name.
struct Pair {
    url: Url,
    replicas: [Arc<Replica>; 2],
    /// What the name resolves to.
    found: Arc<Mutex<Vec<IpAddr>>>,
    _serving: Vec<AbortOnDropHandle<()>>,
}

fn ip(number: usize) -> IpAddr {
    IpAddr::from([127, 0, 0, 1 + u8::try_from(number).unwrap()])
}

impl Pair {
    async fn start() -> Self {
        let replicas: [Arc<Replica>; 2] = Default::default();
        let mut port = 0_u16;
        let mut serving = Vec::new();
        for (number, replica) in replicas.iter().enumerate() {
            let listener = TcpListener::bind((ip(number), port)).await.unwrap();
            port = listener.local_addr().unwrap().port();
            let replica = Arc::clone(replica);
            let respond = move || {
                let replica = Arc::clone(&replica);
                async move {
                    if replica.hangs.load(Ordering::SeqCst) {
                        replica.has_hung.notify_one();
                        std::future::pending::<()>().await;
                    }
                    number.to_string()
                }
            };
            let router: axum::Router = axum::Router::new().fallback(respond);
            let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
            serving.push(AbortOnDropHandle::new(task));
        }
        Self {
            url: format!("http://pair.localhost:{port}/mcp").parse().unwrap(),
            replicas,
            found: Arc::new(Mutex::new(vec![ip(0), ip(1)])),
            _serving: serving,
        }
    }

    async fn connect(&self) -> Caller {
        let found = Arc::clone(&self.found);
        let resolver: Resolver = Box::new(move || std::future::ready(found.lock().clone()).boxed());
        let mut addresses = ServerAddresses::new(self.url.clone(), None, resolver);
        addresses.responds_within = Duration::from_secs(3);
        addresses.find_home().await;
        assert_eq!(addresses.check_all().await, None);
        let addresses = Arc::new(addresses);
        let mut target = HttpTarget::new(self.url.clone(), HeaderMap::new(), None, None).unwrap();
        target.addresses = Some(Arc::clone(&addresses));
        Caller { target, addresses }
    }

    /// Makes a replica hang, and abandons the first call that reaches it.
    async fn hang(&self, number: usize, caller: &Caller) {
        self.replicas[number].hangs.store(true, Ordering::SeqCst);
        tokio::select! {
            answered = caller.answering() => panic!("only {answered:?} got calls"),
            () = self.replicas[number].has_hung.notified() => {}
        }
    }
}

struct Caller {
    target: HttpTarget,
    addresses: Arc<ServerAddresses>,
}

impl Caller {
    async fn call_at(&self, at: Option<Arc<ServerAddress>>) -> Result<RawReply, TransportFailure> {
        let sent = self
            .target
            .send_to(at.as_ref(), None, Method::POST, &[], "")
            .await;
        let response = sent.map_err(|failed| match failed {
            SendError::NotConnected(words) => {
                TransportFailure::NotSent(crate::upstream::failure::connection_failure(words))
            }
            SendError::Broken(words) => {
                TransportFailure::Lost(crate::upstream::failure::connection_failure(words))
            }
        })?;
        let body = String::from_utf8(answer::whole(response, 1_024).await?).unwrap();
        Ok(RawReply::Result(RawValue::from_string(body).unwrap()))
    }

    /// The replicas that answer six calls.
    async fn answering(&self) -> Vec<usize> {
        let mut numbers = BTreeSet::new();
        for _ in 0..6 {
            let reply = self.addresses.call(true, |at| self.call_at(at)).await;
            let RawReply::Result(number) = reply.unwrap() else {
                panic!("no result")
            };
            numbers.insert(number.get().parse::<usize>().unwrap());
        }
        numbers.into_iter().collect()
    }
}

#[tokio::test]
async fn calls_are_spread_and_avoid_an_address_that_hangs() {
    let pair = Pair::start().await;
    let caller = pair.connect().await;
    assert_eq!(caller.answering().await, [0, 1]);
    pair.hang(0, &caller).await;
    assert_eq!(caller.answering().await, [1]);
    assert_eq!(caller.addresses.check_all().await, None);
    assert_eq!(caller.addresses.primary().unwrap().ip, ip(1));
}

#[tokio::test]
async fn a_session_stays_at_its_address_until_that_hangs() {
    let pair = Pair::start().await;
    let caller = pair.connect().await;
    caller.addresses.pin_address(None);
    let primary = usize::from(caller.addresses.primary().unwrap().ip == ip(1));
    assert_eq!(caller.answering().await, [primary]);

    // A slow tool: the call is abandoned, but the server responds.
    drop(caller.addresses.turn_at_home());
    assert_eq!(caller.addresses.check_all().await, None);
    assert_eq!(caller.answering().await, [primary]);

    pair.hang(primary, &caller).await;
    assert_eq!(caller.addresses.check_all().await, Some(ip(primary)));
    let next = pair.connect().await;
    assert_eq!(next.addresses.primary().unwrap().ip, ip(1 - primary));
}

#[tokio::test]
async fn a_new_address_of_the_name_gets_calls() {
    let pair = Pair::start().await;
    *pair.found.lock() = vec![ip(0)];
    let caller = pair.connect().await;
    assert!(!caller.addresses.are_in_use());
    pair.found.lock().push(ip(1));
    caller.addresses.look_up().await;
    assert_eq!(caller.addresses.check_all().await, None);
    assert_eq!(caller.addresses.primary().unwrap().ip, ip(0));
    assert_eq!(caller.answering().await, [0, 1]);
}

#[tokio::test]
async fn the_general_client_connects_to_the_chosen_address() {
    let pair = Pair::start().await;
    for number in 0..2 {
        let address = ServerAddress::new(ip(number), &pair.url, None).unwrap();
        let client = address.client.client().unwrap();
        let response = client.post(pair.url.clone()).send().await.unwrap();
        assert_eq!(response.text().await.unwrap(), number.to_string());
    }
}
