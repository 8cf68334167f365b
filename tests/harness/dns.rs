//! A DNS server of the test's own. Every name has the same IPv4 addresses, which the test sets.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::net::UdpSocket;
use tokio::task::JoinHandle;

const PORT: u16 = 53;
const HEADER_BYTES: usize = 12;
/// Type A in a question.
const IPV4: [u8; 2] = [0, 1];

/// Ends when it is dropped.
pub struct DnsServer {
    pub address: SocketAddr,
    addresses: Arc<Mutex<Vec<Ipv4Addr>>>,
    serving: JoinHandle<()>,
}

impl DnsServer {
    /// Answers at port 53 of this address. Until addresses are set, no name exists.
    pub async fn start(address: IpAddr) -> Self {
        Self::start_at(SocketAddr::new(address, PORT)).await
    }

    /// Answers at any port; 0 is a free one.
    pub async fn start_at(address: SocketAddr) -> Self {
        let socket = UdpSocket::bind(address).await;
        let socket = socket.expect("the port; a test may use port 53 in a network of its own");
        let address = socket.local_addr().expect("its address");
        let addresses = Arc::new(Mutex::new(Vec::new()));
        let known = Arc::clone(&addresses);
        let serving = tokio::spawn(async move {
            let mut question = [0; 512];
            while let Ok((length, from)) = socket.recv_from(&mut question).await {
                let addresses = known.lock().unwrap_or_else(PoisonError::into_inner).clone();
                if let Some(answer) = answer(&question[..length], &addresses) {
                    let _ = socket.send_to(&answer, from).await;
                }
            }
        });
        Self {
            address,
            addresses,
            serving,
        }
    }

    /// From now on, each name has these addresses.
    pub fn set(&self, addresses: impl IntoIterator<Item = IpAddr>) {
        let ipv4 = addresses.into_iter().filter_map(|address| match address {
            IpAddr::V4(address) => Some(address),
            IpAddr::V6(_) => None,
        });
        *self.addresses.lock().unwrap_or_else(PoisonError::into_inner) = ipv4.collect();
    }
}

impl Drop for DnsServer {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// The answer to a message with one question (RFC 1035, section 4).
fn answer(message: &[u8], addresses: &[Ipv4Addr]) -> Option<Vec<u8>> {
    let mut end = HEADER_BYTES;
    while *message.get(end)? != 0 {
        end += 1 + usize::from(message[end]);
    }
    let question = message.get(HEADER_BYTES..end + 5)?;
    let is_ipv4 = question[question.len() - 4..question.len() - 2] == IPV4;
    let found = if is_ipv4 { addresses } else { &[] };
    let missing_name = if addresses.is_empty() { 3 } else { 0 };
    let mut answer = message[..2].to_vec();
    answer.extend([
        0x85,
        0x80 | missing_name,
        0,
        1,
        0,
        u8::try_from(found.len()).ok()?,
        0,
        0,
        0,
        0,
    ]);
    answer.extend(question);
    for address in found {
        // The name of the question, type A, class IN, valid for 0 s, 4 bytes
        answer.extend([0xc0, 0x0c, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4]);
        answer.extend(address.octets());
    }
    Some(answer)
}
