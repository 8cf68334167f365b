//! The node connects a program to allowed hosts.
//!
//! In a network of its own, the program needs no settings: the node answers each DNS query with an address that stands for the name
//! (`names`), and takes the connections to allowed ports. Without namespaces, the node is an HTTP proxy (`proxy`).

mod names;
mod proxy;

use std::collections::{BTreeSet, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use futures::{FutureExt, StreamExt, stream};
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::Matcher;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream, UdpSocket, lookup_host};
use tower_service::Service;

use crate::{HostRule, OnRefusal, Refusal};
use names::HostNames;
pub(super) use names::OWN_ADDRESS;
pub(super) use proxy::variables as proxy_variables;

pub(super) const DNS_PORT: u16 = 53;
/// Maximum number of open connections at one port; further ones wait.
const CONNECTIONS_MAX: usize = 512;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failure to accept, such as a lack of file descriptors.
const ACCEPT_AGAIN_AFTER: Duration = Duration::from_millis(100);
/// Maximum number of refusals whose last time is kept.
const RECENT_MAX: usize = 32;
const RESETS_AT_ONCE_MAX: usize = 256;

/// Decides on the connections of one program.
pub(super) struct NetworkFilter {
    rules: Vec<HostRule>,
    names: Mutex<HostNames>,
    pub on_refusal: OnRefusal,
    recent: Mutex<VecDeque<(Refusal, Instant)>>,
    /// Locked until a reset that was read is reported.
    resets: Mutex<Option<std::net::UdpSocket>>,
}

impl NetworkFilter {
    pub fn new(rules: Vec<HostRule>, on_refusal: OnRefusal) -> Self {
        let names = Mutex::default();
        Self {
            rules,
            names,
            on_refusal,
            recent: Mutex::default(),
            resets: Mutex::default(),
        }
    }

    /// Where the node has to listen in the program's network.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        let any = |port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
        let of_rules = self.rules.iter().flat_map(|rule| {
            let at = |port: &u16| {
                rule.address()
                    .map_or(any(*port), |address| (address, *port).into())
            };
            rule.ports().iter().map(at)
        });
        let all: BTreeSet<SocketAddr> = of_rules.collect();
        let is_covered = |address: &SocketAddr| {
            address.is_ipv4() && *address != any(address.port()) && all.contains(&any(address.port()))
        };
        all.iter()
            .copied()
            .filter(|address| !is_covered(address))
            .collect()
    }

    pub fn report(&self, refusal: Refusal) {
        (self.on_refusal)(refusal.clone());
        let mut recent = self.recent.lock();
        recent.retain(|(known, _)| *known != refusal);
        recent.truncate(RECENT_MAX - 1);
        recent.push_front((refusal, Instant::now()));
    }

    /// The refusals since this time, the latest first.
    pub fn refused_since(&self, since: Instant) -> Vec<Refusal> {
        // The kernel queues a reset for the node before the program sees it, but the program's answer may be read first.
        self.read_resets();
        let recent = self.recent.lock();
        let since = recent.iter().filter(|(_, at)| *at >= since);
        since.map(|(refusal, _)| refusal.clone()).collect()
    }

    fn refuse(&self, kind: fn(String) -> Refusal, host: &str, port: u16) -> io::Error {
        // Programs try their own ports, such as that of a browser that is starting. No permission would help there.
        let is_own = |address: IpAddr| address.is_loopback() || address == OWN_ADDRESS;
        let is_local = host == "localhost" || host.parse().is_ok_and(is_own);
        if !is_local || has_listener(port) {
            self.report(kind(authority(host, port)));
        }
        io::Error::new(
            io::ErrorKind::PermissionDenied,
            "the sandbox does not allow this host",
        )
    }

    async fn connect(&self, host: &str, port: u16) -> io::Result<TcpStream> {
        let rules: Vec<_> = self
            .rules
            .iter()
            .filter_map(|rule| Some((rule, rule.target(host, port)?)))
            .collect();
        let Some((_, target)) = rules.first() else {
            return Err(self.refuse(Refusal::Host, host, port));
        };
        let connecting = async {
            // Behind a proxy, the node may be unable to resolve public names.
            let found = lookup_host((*target, port))
                .await
                .map(Iterator::collect::<Vec<_>>);
            let is_accepted = |address: &SocketAddr| rules.iter().any(|(rule, _)| rule.accepts(address.ip()));
            let accepted = match found {
                Ok(found) if !found.iter().any(is_accepted) => {
                    return Err(self.refuse(Refusal::PrivateHost, host, port));
                }
                found => found.map(|found| found.into_iter().filter(is_accepted).collect::<Vec<_>>()),
            };
            let is_loopback = accepted
                .iter()
                .flatten()
                .any(|address| address.ip().is_loopback());
            match through_own_proxy(target, port, is_loopback).await? {
                Some(tunnel) => Ok(tunnel),
                None => TcpStream::connect(accepted?.as_slice()).await,
            }
        };
        let stream = tokio::time::timeout(CONNECT_TIMEOUT, connecting).await??;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    async fn forward(&self, mut inside: TcpStream) -> io::Result<()> {
        let wanted = inside.local_addr()?;
        let host = self.names.lock().host_of(wanted.ip());
        let connected = self.connect(&host, wanted.port()).await;
        // A reset tells the program that the connection has failed.
        let mut outside = connected
            .inspect_err(|_| drop(socket2::SockRef::from(&inside).set_linger(Some(Duration::ZERO))))?;
        tokio::io::copy_bidirectional(&mut inside, &mut outside)
            .await
            .map(drop)
    }

    async fn answer_queries(&self, socket: UdpSocket) {
        let mut query = [0; 1_024];
        while let Ok((length, from)) = socket.recv_from(&mut query).await {
            let answer = self.names.lock().answer(&query[..length]);
            if let Some(answer) = answer {
                // The program may have ended.
                let _ = socket.send_to(&answer, from).await;
            }
        }
    }

    async fn report_resets(&self, socket: UdpSocket) {
        while socket.peek(&mut [0]).await.is_ok() {
            self.read_resets();
        }
    }

    /// The kernel answers a connection to any other port with a reset, whose source is what the program wanted.
    fn read_resets(&self) {
        let resets = self.resets.lock();
        let mut packet = [0; 80];
        let Some(socket) = &*resets else { return };
        for _ in 0..RESETS_AT_ONCE_MAX {
            if socket.recv(&mut packet).is_err() {
                return;
            }
            let segment = &packet[usize::from(packet[0] & 0xf) * 4..];
            let port = u16::from_be_bytes([segment[0], segment[1]]);
            let sequence = &segment[4..8];
            if sequence == [0; 4] {
                let address = Ipv4Addr::new(packet[12], packet[13], packet[14], packet[15]);
                let host = self.names.lock().host_of(address.into());
                self.refuse(Refusal::Host, &host, port);
            }
        }
    }
}

/// Whether a program in the node's network listens at this port. The kernel's tables begin with the listeners, whose state is `0A`.
fn has_listener(port: u16) -> bool {
    let port = format!(":{port:04X} ");
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(File::open);
    tables.into_iter().flatten().any(|table| {
        let rows = BufReader::new(table).lines().map_while(Result::ok).skip(1);
        rows.take_while(|row| row.contains(" 0A "))
            .any(|row| row.contains(&port))
    })
}

fn authority(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

/// A tunnel through the proxy in the node's environment, if that applies to this host.
async fn through_own_proxy(host: &str, port: u16, is_loopback: bool) -> io::Result<Option<TcpStream>> {
    let target: Uri = format!("https://{}", authority(host, port))
        .parse()
        .map_err(io::Error::other)?;
    if is_loopback {
        return Ok(None);
    }
    let Some(proxy) = Matcher::from_env().intercept(&target) else {
        return Ok(None);
    };
    let mut tunnel = Tunnel::new(proxy.uri().clone(), HttpConnector::new());
    if let Some(credentials) = proxy.basic_auth() {
        tunnel = tunnel.with_auth(credentials.clone());
    }
    Ok(Some(
        tunnel.call(target).await.map_err(io::Error::other)?.into_inner(),
    ))
}

/// Serves the sockets that the new process has passed, or the proxy. Never ends.
pub(super) fn serve(
    gate: Arc<NetworkFilter>,
    sockets: Vec<OwnedFd>,
    proxy: Option<TcpListener>,
) -> io::Result<impl Future<Output = ()>> {
    let mut tasks = Vec::new();
    for (position, socket) in sockets.into_iter().enumerate() {
        rustix::io::ioctl_fionbio(&socket, true)?;
        let gate = Arc::clone(&gate);
        tasks.push(match position {
            0 => {
                let socket = UdpSocket::from_std(socket.into())?;
                async move { gate.answer_queries(socket).await }.boxed()
            }
            1 => {
                *gate.resets.lock() = Some(socket.try_clone()?.into());
                let socket = UdpSocket::from_std(socket.into())?; // a raw socket, which is read in the same way
                async move { gate.report_resets(socket).await }.boxed()
            }
            _ => accept(TcpListener::from_std(socket.into())?, gate, false).boxed(),
        });
    }
    tasks.extend(proxy.map(|listener| accept(listener, gate, true).boxed()));
    Ok(join_all(tasks).map(drop))
}

async fn accept(listener: TcpListener, gate: Arc<NetworkFilter>, is_proxy: bool) {
    let serve = async |accepted: io::Result<(TcpStream, SocketAddr)>| {
        let Ok((stream, _)) = accepted else {
            return tokio::time::sleep(ACCEPT_AGAIN_AFTER).await;
        };
        // The program sees a failure as the end of its connection.
        let _ = stream.set_nodelay(true);
        let _ = if is_proxy {
            proxy::serve(&gate, stream).await
        } else {
            gate.forward(stream).await
        };
    };
    let connections = stream::poll_fn(|context| listener.poll_accept(context).map(Some));
    connections.for_each_concurrent(CONNECTIONS_MAX, serve).await;
}
