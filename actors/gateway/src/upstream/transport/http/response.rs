//! The response of an HTTP server, from the connection pool or from the general client.

use async_compression::tokio::bufread::GzipDecoder;
use bytes::Bytes;
use futures::{Stream, TryStreamExt, stream};
use http::response::Parts;
use reqwest::StatusCode;
use reqwest::header::{CONTENT_ENCODING, HeaderMap, LOCATION};
use tokio_util::io::{ReaderStream, StreamReader};

use super::client::{check_decoded, in_words};
use super::http1_pool::PooledBody;

/// The head of a response, and its body as a stream.
pub(super) enum Response {
    /// From the connection pool.
    Kept(Parts, PooledBody),
    /// From the general client.
    General(reqwest::Response),
}

impl Response {
    /// A response from the pool, decoded as by the general client.
    pub fn decoded(parts: Parts, body: PooledBody) -> Result<Self, String> {
        if parts
            .headers
            .get(CONTENT_ENCODING)
            .is_none_or(|encoding| encoding != "gzip")
        {
            return check_decoded(&parts.headers).map(|()| Self::Kept(parts, body));
        }
        if body.bytes_expected() == Some(0) {
            return Ok(Self::Kept(parts, body));
        }
        let compressed = Self::Kept(parts.clone(), body)
            .into_stream()
            .map_err(std::io::Error::other);
        let mut decoder = GzipDecoder::new(StreamReader::new(compressed));
        decoder.multiple_members(true);
        let body = reqwest::Body::wrap_stream(ReaderStream::new(decoder));
        Ok(Self::General(http::Response::from_parts(parts, body).into()))
    }

    pub fn status(&self) -> StatusCode {
        match self {
            Self::Kept(parts, _) => parts.status,
            Self::General(response) => response.status(),
        }
    }

    pub fn headers(&self) -> &HeaderMap {
        match self {
            Self::Kept(parts, _) => &parts.headers,
            Self::General(response) => response.headers(),
        }
    }

    /// The remaining length of the body in bytes, if it is known.
    pub fn bytes_expected(&self) -> Option<u64> {
        match self {
            Self::Kept(_, body) => body.bytes_expected(),
            Self::General(response) => response.content_length(),
        }
    }

    /// Whether the response is a redirect.
    pub fn is_redirect(&self) -> bool {
        matches!(self.status().as_u16(), 301 | 302 | 303 | 307 | 308) && self.headers().contains_key(LOCATION)
    }

    /// The next part of the body; `None` at its end. The error is a message.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, String> {
        match self {
            Self::Kept(_, body) => body.chunk().await,
            Self::General(response) => response.chunk().await.map_err(|error| in_words(&error)),
        }
    }

    /// The parts of the body.
    pub fn into_stream(self) -> impl Stream<Item = Result<Bytes, String>> + Send {
        stream::try_unfold(self, |mut response| async {
            let chunk = response.chunk().await?;
            Ok(chunk.map(|chunk| (chunk, response)))
        })
    }
}
