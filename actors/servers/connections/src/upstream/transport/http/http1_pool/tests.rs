#![allow(clippy::unwrap_used, clippy::disallowed_methods)]
use super::*;

use std::future::poll_fn;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const PATIENCE: Duration = Duration::from_secs(30);
const ONE: &str = "HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\none";
const NONE: &str = "HTTP/1.1 202 Accepted\r\ncontent-length: 0\r\n\r\n";
const IN_PARTS: &str =
    "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n||3\r\none\r\n||4\r\n two\r\n||0\r\n\r\n";
const AT_ONCE: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\none\r\n0\r\n\r\n";
const UNENDED: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\none\r\n";

/// A server that sends these responses on each connection, one after another, and then closes it.
struct Server {
    connections: Arc<Http1Pool>,
    /// Number of closed connections.
    closed: Arc<AtomicUsize>,
    _serving: AbortOnDropHandle<()>,
}

async fn server(answers: &'static [&'static [&'static str]]) -> Server {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let closed = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&closed);
    let serving = tokio::spawn(async move {
        for of_connection in answers {
            let (mut stream, _) = listener.accept().await.unwrap();
            for answer in *of_connection {
                let mut request = [0; 4096];
                if stream.read(&mut request).await.unwrap_or_default() == 0 {
                    break;
                }
                for part in answer.split_inclusive("||") {
                    let part = part.trim_end_matches("||").as_bytes();
                    stream.write_all(part).await.unwrap();
                    tokio::task::yield_now().await;
                }
                if *answer == UNENDED {
                    // The client closes the connection.
                    let _ = stream.read(&mut request).await;
                }
            }
            drop(stream);
            counted.fetch_add(1, Ordering::SeqCst);
        }
        std::future::pending::<()>().await;
    });
    Server {
        connections: connections_to(port),
        closed,
        _serving: AbortOnDropHandle::new(serving),
    }
}

fn connections_to(port: u16) -> Arc<Http1Pool> {
    let origin = format!("http://127.0.0.1:{port}/").parse().unwrap();
    Arc::new(Http1Pool::new(origin))
}

fn post(head: &mut Vec<u8>) {
    head.extend_from_slice(b"POST / HTTP/1.1\r\nhost: x\r\n");
}

async fn next_part(response: &mut PooledResponse) -> Result<Option<Bytes>, String> {
    timeout(PATIENCE, poll_fn(|context| response.poll_body(context)))
        .await
        .unwrap()
}

impl Server {
    async fn ask(&self) -> Result<PooledResponse, SendError> {
        timeout(PATIENCE, self.connections.send(post, b"question"))
            .await
            .unwrap()
    }

    async fn text(&self) -> Result<String, SendError> {
        let mut response = self.ask().await?;
        let mut text = Vec::new();
        while let Some(part) = next_part(&mut response).await.map_err(SendError::Broken)? {
            text.extend_from_slice(&part);
        }
        Ok(String::from_utf8(text).unwrap())
    }

    fn idle(&self) -> usize {
        self.connections.idle.lock().len()
    }

    async fn closed(&self, expected: usize) {
        let reached = async {
            while self.closed.load(Ordering::SeqCst) < expected {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(PATIENCE, reached).await.unwrap();
    }
}

#[tokio::test]
async fn a_connection_is_reused_after_each_kind_of_response() {
    let server = server(&[&[ONE, IN_PARTS, NONE, ONE]]).await;
    for expected in ["one", "one two", "", "one"] {
        assert_eq!(server.text().await.unwrap(), expected);
        assert_eq!(server.idle(), 1);
    }
}

async fn pool_with_listener() -> (Arc<Http1Pool>, TcpListener) {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    (connections_to(listener.local_addr().unwrap().port()), listener)
}

async fn answer_first(listener: &TcpListener, response: &str) -> TcpStream {
    let (mut stream, _) = listener.accept().await.unwrap();
    assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
    stream.write_all(response.as_bytes()).await.unwrap();
    stream
}

#[tokio::test]
async fn a_stream_that_ends_after_its_answer_keeps_its_connection() {
    let (connections, listener) = pool_with_listener().await;
    let (response, mut stream) = tokio::join!(
        connections.send(post, b"question"),
        answer_first(&listener, UNENDED)
    );
    let mut response = response.unwrap();
    assert_eq!(next_part(&mut response).await.unwrap().unwrap(), "one");
    response.is_answered = true;
    drop(response);
    assert!(connections.take_idle().is_none(), "the stream has not ended");
    stream.write_all(b"0\r\n\r\n").await.unwrap();
    let is_free = async {
        while connections.idle.lock()[0].connection.settle() != Readiness::Free {
            tokio::task::yield_now().await;
        }
    };
    timeout(PATIENCE, is_free).await.unwrap();
    assert!(connections.take_idle().is_some());
}

#[tokio::test]
async fn a_large_request_gets_an_early_refusal_and_outlasts_an_early_head() {
    let body = vec![b'x'; 32 << 20];
    let (connections, listener) = pool_with_listener().await;
    let refusal = "HTTP/1.1 413 Too Large\r\ncontent-length: 0\r\n\r\n";
    let both = async { tokio::join!(connections.send(post, &body), answer_first(&listener, refusal)) };
    let (response, _unread) = timeout(PATIENCE, both).await.unwrap();
    assert_eq!(response.unwrap().head().status, 413);
    assert!(connections.idle.lock().is_empty());

    let reading = async {
        let mut stream = answer_first(&listener, UNENDED).await;
        stream.read_exact(&mut vec![0; body.len() - 4096]).await.unwrap();
        stream
    };
    let both = async { tokio::join!(connections.send(post, &body), reading) };
    assert_eq!(
        timeout(PATIENCE, both).await.unwrap().0.unwrap().head().status,
        200
    );
}

#[tokio::test]
async fn a_connection_closed_by_the_server_is_replaced() {
    let server = server(&[&[ONE], &[ONE]]).await;
    assert_eq!(server.text().await.unwrap(), "one");
    server.closed(1).await;
    // The pool may or may not know yet that the connection is closed.
    let again = server.text().await;
    if again != Ok("one".to_owned()) {
        assert!(matches!(again, Err(SendError::Broken(_))), "{again:?}");
        assert_eq!(server.text().await.unwrap(), "one");
    }
}

#[tokio::test]
async fn a_truncated_response_is_an_error_and_its_connection_is_not_reused() {
    let server = server(&[&["HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\none"], &[""]]).await;
    assert!(matches!(server.text().await, Err(SendError::Broken(_))));
    assert_eq!(server.idle(), 0);
    assert!(matches!(server.text().await, Err(SendError::Broken(_))));
    assert_eq!(server.idle(), 0);
}

#[tokio::test]
async fn dropping_a_response_closes_its_connection() {
    let server = server(&[&[UNENDED], &[UNENDED], &[ONE]]).await;
    drop(server.ask().await.unwrap());
    server.closed(1).await;
    let mut body = server.ask().await.unwrap();
    assert_eq!(next_part(&mut body).await.unwrap().unwrap(), "one");
    drop(body);
    server.closed(2).await;
    assert_eq!(server.idle(), 0);
    assert_eq!(server.text().await.unwrap(), "one");
}

#[tokio::test]
async fn dropping_a_request_closes_its_connection() {
    let server = server(&[&[""], &[ONE]]).await;
    let asked = server.ask();
    let given_up = timeout(Duration::from_millis(50), asked).await;
    assert!(given_up.is_err() || matches!(given_up, Ok(Err(SendError::Broken(_)))));
    assert_eq!(server.idle(), 0);
    server.closed(1).await;
    assert_eq!(server.text().await.unwrap(), "one");
}

#[tokio::test]
async fn a_connection_is_reused_if_the_rest_of_a_dropped_response_has_arrived() {
    let server = server(&[&[NONE, AT_ONCE, ONE]]).await;
    drop(server.ask().await.unwrap());
    assert_eq!(server.idle(), 1);
    let mut body = server.ask().await.unwrap();
    assert_eq!(next_part(&mut body).await.unwrap().unwrap(), "one");
    drop(body);
    assert_eq!(server.idle(), 1);
    assert_eq!(server.text().await.unwrap(), "one");
}

#[tokio::test]
async fn a_refused_connection_is_reported_as_not_sent() {
    let free = std::net::TcpListener::bind(("127.0.0.1", 0)).unwrap();
    let port = free.local_addr().unwrap().port();
    drop(free);
    let Err(SendError::NotConnected(words)) = connections_to(port).send(post, b"").await else {
        panic!("the port is in use");
    };
    assert_eq!(words, "Connection refused");
}

#[tokio::test]
async fn idle_connections_are_closed_after_a_while() {
    let server = server(&[&[ONE, ONE]]).await;
    assert_eq!(server.text().await.unwrap(), "one");
    assert_eq!(server.idle(), 1);
    // Not before: a paused clock jumps to the next timeout while a response is on its way.
    tokio::time::pause();
    sleep(IDLE_LIMIT_UNKNOWN + 2 * SWEEP_INTERVAL).await;
    tokio::time::resume();
    assert_eq!(server.idle(), 0);
    server.closed(1).await;
}

#[tokio::test]
async fn no_connection_is_reused_near_the_servers_idle_limit() {
    for (header, reused_for_ms) in [
        ("x: y", 1_500),
        ("Keep-Alive: max=100, Timeout=5", 3_000),
        ("keep-alive: timeout=20", 18_000),
        ("keep-alive: timeout=9000", 47_000),
        ("keep-alive: timeout=1", 0),
        ("keep-alive: timeout=soon", 1_500),
    ] {
        let (connections, listener) = pool_with_listener().await;
        let head = format!("HTTP/1.1 202 Accepted\r\n{header}\r\ncontent-length: 0\r\n\r\n");
        let (response, _open) = tokio::join!(connections.send(post, b""), answer_first(&listener, &head));
        // The server counts from its response, however long the caller keeps that.
        let arrived = Instant::now();
        drop(response);
        let limit = Duration::from_millis(reused_for_ms);
        let mut idle = connections.idle.lock().pop_back().unwrap();
        assert_eq!(idle.timeout, limit, "{header}");
        assert_eq!(idle.readiness(arrived + limit), Readiness::Unusable, "{header}");
    }
}
