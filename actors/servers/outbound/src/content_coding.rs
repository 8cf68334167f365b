//! The content coding of responses. Troupe requests and decodes only gzip.

use std::io;

use async_compression::tokio::bufread::GzipDecoder;
use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use reqwest::header::{CONTENT_ENCODING, HeaderMap};
use reqwest::{Body, Response, ResponseBuilderExt};
use tokio_util::io::{ReaderStream, StreamReader};

/// The names of codings ignore case, and `x-gzip` means gzip (RFC 9110, 8.4.1).
pub fn is_gzip(coding: &[u8]) -> bool {
    coding.eq_ignore_ascii_case(b"gzip") || coding.eq_ignore_ascii_case(b"x-gzip")
}

pub fn gunzip(body: impl Stream<Item = io::Result<Bytes>> + Send + 'static) -> Body {
    let mut decoder = GzipDecoder::new(StreamReader::new(body));
    decoder.multiple_members(true);
    Body::wrap_stream(ReaderStream::new(decoder))
}

/// A response with a decoded body. reqwest itself knows gzip only by that spelling.
///
/// # Errors
/// If the body has another compression.
pub fn decode(response: Response) -> Result<Response, String> {
    let coding = response.headers().get(CONTENT_ENCODING);
    if !coding.is_some_and(|coding| is_gzip(coding.as_bytes())) {
        return check_decoded(response.headers()).map(|()| response);
    }
    if response.content_length() == Some(0) {
        return Ok(response);
    }
    let mut head = http::Response::builder()
        .status(response.status())
        .url(response.url().clone());
    if let Some(headers) = head.headers_mut() {
        headers.clone_from(response.headers());
    }
    let body = gunzip(response.bytes_stream().map_err(io::Error::other));
    let decoded = head.body(body).map_err(|error| error.to_string())?;
    Ok(decoded.into())
}

/// Refuses a body that is still compressed.
pub fn check_decoded(headers: &HeaderMap) -> Result<(), String> {
    // Some servers name their character set in this header.
    let is_compression = |name: &&str| {
        ["br", "compress", "deflate", "gzip", "zstd"]
            .iter()
            .any(|known| name.to_lowercase().contains(known))
    };
    let encoding = headers
        .get(CONTENT_ENCODING)
        .and_then(|encoding| encoding.to_str().ok());
    match encoding.filter(is_compression) {
        Some(encoding) => Err(format!(
            "the response is compressed with {encoding}, which Troupe has not requested; use gzip or no \
             compression"
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use async_compression::tokio::bufread::GzipEncoder;
    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn each_name_of_gzip_is_decoded() {
        let mut packed = Vec::new();
        let mut encoder = GzipEncoder::new(&b"hello"[..]);
        encoder.read_to_end(&mut packed).await.unwrap();
        let response = |coding: &str| {
            let url = "http://127.0.0.1/mcp".parse().unwrap();
            let head = http::Response::builder()
                .url(url)
                .header(CONTENT_ENCODING, coding);
            Response::from(head.body(packed.clone()).unwrap())
        };
        for coding in ["x-gzip", "GZIP"] {
            let decoded = decode(response(coding)).unwrap();
            assert_eq!(decoded.url().path(), "/mcp");
            assert_eq!(decoded.text().await.unwrap(), "hello");
        }
        assert!(decode(response("gzip, br")).is_err());
    }
}
