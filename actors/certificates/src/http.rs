//! Requests to the authority.

use std::error::Error as StdError;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, Full};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use parking_lot::Mutex;
use troupe_outbound::http_client;
use troupe_protocol::retry::retry_after;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// No answer of an authority is larger.
const ANSWER_BYTES_MAX: usize = 1024 * 1024;

/// The delay that the authority last asked for.
pub type RequestedDelay = Arc<Mutex<Option<Duration>>>;

/// Sends requests to the authority.
pub struct AuthorityClient {
    client: reqwest::Client,
    requested_delay: RequestedDelay,
}

impl AuthorityClient {
    /// # Errors
    /// When this machine cannot make HTTP requests.
    pub fn new(requested_delay: RequestedDelay) -> Result<Self, Error> {
        let client = http_client::builder()
            .no_gzip()
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .build()
            .map_err(other)?;
        Ok(Self {
            client,
            requested_delay,
        })
    }
}

impl HttpClient for AuthorityClient {
    fn request(
        &self,
        request: http::Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let client = self.client.clone();
        let requested_delay = Arc::clone(&self.requested_delay);
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let body = body.collect().await.map_err(other)?.to_bytes();
            let request = reqwest::Request::try_from(http::Request::from_parts(head, body)).map_err(other)?;
            let mut response = client.execute(request).await.map_err(other)?;
            let status = response.status();
            let headers = response.headers().clone();
            if status.is_client_error() || status.is_server_error() {
                *requested_delay.lock() = retry_after(&headers, SystemTime::now());
            }
            let mut body = BytesMut::new();
            while let Some(chunk) = response.chunk().await.map_err(other)? {
                if body.len() + chunk.len() > ANSWER_BYTES_MAX {
                    return Err(Error::Str("the response has more than 1 MiB"));
                }
                body.extend_from_slice(&chunk);
            }
            let mut answer = http::Response::new(Full::new(body.freeze()));
            *answer.status_mut() = status;
            *answer.headers_mut() = headers;
            Ok(answer.into())
        })
    }
}

fn other(error: impl StdError + Send + Sync + 'static) -> Error {
    Error::Other(Box::new(error))
}
