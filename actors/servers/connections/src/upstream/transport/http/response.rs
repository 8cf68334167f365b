//! The response of an HTTP server, from the connection pool or from the general client.

use std::borrow::Cow;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use http::header::{HeaderMap, HeaderName, HeaderValue};
use http_body::Body as _;
use reqwest::{Body, StatusCode};
use troupe_outbound::content_coding::{check_decoded, gunzip, is_gzip};
use troupe_outbound::http_client::describe;

use super::http1_pool::PooledResponse;

/// The head of a response, and the parts of its body as a stream. An error of the stream is a message.
pub(super) enum Response {
    Pooled(PooledResponse),
    General(Box<http::Response<Body>>),
}

impl From<reqwest::Response> for Response {
    fn from(response: reqwest::Response) -> Self {
        Self::General(Box::new(response.into()))
    }
}

impl Response {
    /// A response from the pool, decoded as by the general client.
    pub fn decoded(response: PooledResponse) -> Result<Self, String> {
        let response = Self::Pooled(response);
        match response.header("content-encoding") {
            None => Ok(response),
            Some(coding) if is_gzip(coding) && response.bytes_expected() == Some(0) => Ok(response),
            Some(coding) if is_gzip(coding) => {
                let status = response.status();
                let headers = response.headers().into_owned();
                let mut decoded = http::Response::new(gunzip(response.map_err(io::Error::other)));
                *decoded.status_mut() = status;
                *decoded.headers_mut() = headers;
                Ok(Self::General(Box::new(decoded)))
            }
            Some(_) => check_decoded(&response.headers()).map(|()| response),
        }
    }

    pub fn status(&self) -> StatusCode {
        match self {
            Self::Pooled(response) => response.head().status,
            Self::General(response) => response.status(),
        }
    }

    /// Whether its body may stay unread for a while. The streams of HTTP/2 share one window, so an unread one blocks the others.
    pub fn can_wait(&self) -> bool {
        !matches!(self, Self::General(response) if response.version() >= http::Version::HTTP_2)
    }

    /// The first header with this name.
    pub fn header(&self, name: &'static str) -> Option<&[u8]> {
        match self {
            Self::Pooled(response) => response.head().values(name).next(),
            Self::General(response) => response.headers().get(name).map(HeaderValue::as_bytes),
        }
    }

    /// All headers, which may have to be copied.
    pub fn headers(&self) -> Cow<'_, HeaderMap> {
        let copied = |(name, value): (&[u8], &[u8])| {
            // A folded header has line breaks, and white space after them.
            let mut value = value.to_vec();
            value.retain(|byte| !matches!(byte, b'\r' | b'\n'));
            HeaderName::from_bytes(name)
                .ok()
                .zip(HeaderValue::from_bytes(&value).ok())
        };
        match self {
            Self::Pooled(response) => Cow::Owned(response.head().fields().filter_map(copied).collect()),
            Self::General(response) => Cow::Borrowed(response.headers()),
        }
    }

    /// The remaining length of the body in bytes, if it is known.
    pub fn bytes_expected(&self) -> Option<u64> {
        match self {
            Self::Pooled(response) => response.bytes_expected(),
            Self::General(response) => response.body().size_hint().exact(),
        }
    }

    /// Ends the use of a stream that has brought its answer. Many servers send its end a moment later; the connection is kept.
    pub fn release(mut self) {
        if let Self::Pooled(response) = &mut self {
            response.is_answered = true;
        }
    }
}

impl Stream for Response {
    type Item = Result<Bytes, String>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let body = match self.get_mut() {
            Self::Pooled(response) => return response.poll_body(context).map(Result::transpose),
            Self::General(response) => response.body_mut(),
        };
        while let Some(frame) = ready!(Pin::new(&mut *body).poll_frame(context)) {
            // Trailers are ignored.
            if let Ok(data) = frame.map_err(|error| describe(&error))?.into_data() {
                return Poll::Ready(Some(Ok(data)));
            }
        }
        Poll::Ready(None)
    }
}
