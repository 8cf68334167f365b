//! An HTTP proxy, for systems without namespaces.

use std::io;
use std::time::Duration;

use http::Uri;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::NetworkFilter;
use crate::hosts::is_name;

const HEAD_BYTES_MAX: usize = 64 * 1024;
const HEADERS_MAX: usize = 128;
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The environment variables that lead programs to the proxy.
pub(in crate::linux) fn variables(port: u16) -> Vec<(String, String)> {
    let url = format!("http://127.0.0.1:{port}");
    let names = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];
    let mut variables: Vec<_> = names.map(|name| (name.to_owned(), url.clone())).into();
    variables.push(("NODE_USE_ENV_PROXY".to_owned(), "1".to_owned()));
    variables
}

/// What a request asks for.
struct ProxyTarget {
    host: String,
    port: u16,
    is_tunnel: bool,
    /// The bytes for the host that were read so far.
    first: Vec<u8>,
}

pub(super) async fn serve(gate: &NetworkFilter, mut inside: TcpStream) -> io::Result<()> {
    let wanted = tokio::time::timeout(HEAD_TIMEOUT, read_request(&mut inside)).await??;
    let mut outside = match gate.connect(&wanted.host, wanted.port).await {
        Ok(outside) => outside,
        Err(error) => {
            let is_refused = error.kind() == io::ErrorKind::PermissionDenied;
            let status = if is_refused {
                "403 Forbidden"
            } else {
                "502 Bad Gateway"
            };
            return inside
                .write_all(format!("HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{error}").as_bytes())
                .await;
        }
    };
    if wanted.is_tunnel {
        inside.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    }
    outside.write_all(&wanted.first).await?;
    tokio::io::copy_bidirectional(&mut inside, &mut outside)
        .await
        .map(drop)
}

async fn read_request(inside: &mut TcpStream) -> io::Result<ProxyTarget> {
    let mut bytes = Vec::new();
    while bytes.len() < HEAD_BYTES_MAX && inside.read_buf(&mut bytes).await? > 0 {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        if let httparse::Status::Complete(length) = request.parse(&bytes).map_err(io::Error::other)? {
            return wanted(&request, &bytes[length..]).ok_or_else(|| io::ErrorKind::InvalidData.into());
        }
    }
    Err(io::ErrorKind::InvalidData.into())
}

fn wanted(request: &httparse::Request<'_, '_>, rest: &[u8]) -> Option<ProxyTarget> {
    let method = request.method?;
    let uri = request.path?.parse::<Uri>().ok()?;
    let host = uri.host()?.trim_matches(['[', ']']).to_ascii_lowercase();
    let is_tunnel = method == "CONNECT";
    // A request for an https URL outside a tunnel must not go on without encryption.
    if !is_name(&host.replace(':', ".")) || !(is_tunnel || uri.scheme_str() == Some("http")) {
        return None;
    }
    let mut first = Vec::new();
    if !is_tunnel {
        // One request a connection, because the next one may be for another host.
        first.extend(
            format!(
                "{method} {} HTTP/1.1\r\nconnection: close\r\n",
                uri.path_and_query()?
            )
            .bytes(),
        );
        let is_for_host = |name: &str| {
            !["connection", "proxy-connection"]
                .iter()
                .any(|own| name.eq_ignore_ascii_case(own))
        };
        for header in request.headers.iter().filter(|header| is_for_host(header.name)) {
            first.extend([header.name.as_bytes(), b": ", header.value, b"\r\n"].concat());
        }
        first.extend(b"\r\n");
    }
    first.extend(rest);
    let port = uri.port_u16().unwrap_or(80);
    Some(ProxyTarget {
        host,
        port,
        is_tunnel,
        first,
    })
}
