//! A connection on a port with TLS: handshake, and choice of the protocol.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use axum::extract::Request;
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::{HTTP_2, OverTls, http2, plain_http};
use crate::certificates::ACME_CHALLENGE;
use crate::port::listener::{ConnectionLimits, serve_http1};
use crate::port::stall::CutWhenStalled;
use crate::port::{Port, ResponseFuture};

/// First byte of a TLS handshake. No HTTP method starts with it.
const TLS_HANDSHAKE: u8 = 0x16;

/// Serves one connection until its end.
pub async fn serve_connection(
    stream: TcpStream,
    peer: SocketAddr,
    port: Port,
    tls: TlsAcceptor,
    limits: ConnectionLimits,
    stop: CancellationToken,
) {
    let first_byte = tokio::select! {
        first_byte = timeout(limits.header_timeout, first_byte(&stream)) => first_byte,
        () = stop.cancelled() => return,
    };
    let Ok(Ok(Some(first_byte))) = first_byte else {
        return; // silent, or closed
    };
    let is_local = is_same_machine(peer, stream.local_addr().ok());
    let stream = CutWhenStalled::new(stream, limits.write_stall_timeout);
    if first_byte != TLS_HANDSHAKE {
        let answer = move |request: Request| -> ResponseFuture {
            if let Some(answer) = plain_http::challenge_answer(&port.state, &request) {
                Box::pin(std::future::ready(answer))
            } else if is_local {
                port.answer(peer, request)
            } else {
                let refusal = plain_http::answer(&port.state, &request);
                Box::pin(std::future::ready(refusal))
            }
        };
        return serve_http1(stream, peer, answer, limits, stop).await;
    }
    let handshake = timeout(limits.header_timeout, tls.accept(stream));
    let stream = tokio::select! {
        stream = handshake => stream.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())),
        () = stop.cancelled() => return,
    };
    let stream = match stream {
        Ok(stream) => stream,
        Err(error) => {
            tracing::debug!(%peer, %error, "TLS handshake failed");
            return;
        }
    };
    let protocol = stream.get_ref().1.alpn_protocol();
    if protocol == Some(ACME_CHALLENGE) {
        return; // the certificate was the answer
    }
    let is_http2 = protocol == Some(HTTP_2);
    let answer = move |mut request: Request| {
        request.extensions_mut().insert(OverTls);
        port.answer(peer, request)
    };
    if is_http2 {
        http2::serve(stream, peer, answer, limits, stop).await;
    } else {
        serve_http1(stream, peer, answer, limits, stop).await;
    }
}

/// The first byte, which stays in the stream; nothing at its end.
async fn first_byte(stream: &TcpStream) -> io::Result<Option<u8>> {
    let mut byte = [0];
    let read = stream.peek(&mut byte).await?;
    Ok((read > 0).then_some(byte[0]))
}

/// Whether both ends are on this machine, so that nothing crosses a network.
fn is_same_machine(peer: SocketAddr, own: Option<SocketAddr>) -> bool {
    let address = |address: SocketAddr| -> IpAddr { address.ip().to_canonical() };
    let peer = address(peer);
    peer.is_loopback() || own.is_some_and(|own| address(own) == peer)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_connections_within_the_machine_are_local() {
        let local = |peer: &str, own: &str| {
            let own = own.parse().unwrap();
            is_same_machine(peer.parse().unwrap(), Some(own))
        };
        assert!(local("127.0.0.1:9", "127.0.0.1:7500"));
        assert!(local("[::ffff:127.0.0.1]:9", "[::ffff:127.0.0.1]:7500"));
        assert!(local("192.0.2.7:9", "192.0.2.7:7500"));
        assert!(!local("192.0.2.8:9", "192.0.2.7:7500"));
        assert!(!local("[::ffff:192.0.2.8]:9", "[::ffff:192.0.2.7]:7500"));
    }
}
