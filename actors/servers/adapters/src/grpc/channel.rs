//! The connection to a service: TLS, metadata, deadlines, sizes, health.

use std::collections::BTreeMap;
use std::time::Duration;

use http::uri::PathAndQuery;
use http::{HeaderMap, Uri};
use secrecy::SecretString;
use tonic::client::Grpc;
use tonic::codec::{Codec, CompressionEncoding};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Request, Status, Streaming};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};
use tonic_prost::ProstCodec;
use troupe_outbound::caller_name::{self, CallerHeaders};
use troupe_outbound::{http_client, trust};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::error::innermost;
use url::Url;

use super::meter::{MeteredChannel, ResponseMeter};
use super::status::{is_from_service, without_panic};

const AGENT: &str = concat!("troupe/", env!("CARGO_PKG_VERSION"));
/// Timeout of a connection, TLS included.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const TCP_KEEPALIVE: Duration = Duration::from_secs(30);
/// Timeout of a health check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(10);
/// The service's deadline is later than the caller's timeout by this, so that the caller's is reported.
const DEADLINE_MARGIN: Duration = Duration::from_secs(1);
const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";

/// The URL of a service and its metadata, in clear.
pub struct GrpcAccess {
    /// The URL of the service.
    pub url: String,
    /// Metadata of each call.
    pub headers: BTreeMap<String, SecretString>,
}

/// The URL of a service.
///
/// # Errors
/// What is wrong with the text, to follow its name.
pub fn checked_url(text: &str) -> Result<Url, String> {
    if SecretTemplate::is_meant_by(text) {
        return Err("must not refer to a secret; put the secret in a header".to_owned());
    }
    let url = Url::parse(text).ok().filter(|url| {
        let has_user = !url.username().is_empty() || url.password().is_some();
        matches!(url.scheme(), "http" | "https")
            && url.has_host()
            && !has_user
            && url.query().is_none()
            && url.fragment().is_none()
    });
    url.ok_or_else(|| {
        "must be http://HOST:PORT or https://HOST:PORT, without a user name or query. Put credentials in a header"
            .to_owned()
    })
}

/// A connection to a service, made when it is needed. Cheap to clone.
#[derive(Clone)]
pub(super) struct GrpcService {
    channel: Channel,
    origin: Uri,
    metadata: HeaderMap,
    pub message_bytes_max: usize,
    /// Present for a caller's call.
    meter: Option<ResponseMeter>,
}

impl GrpcService {
    /// Must be called within the runtime. Connects to nothing yet.
    pub fn new(
        access: &GrpcAccess,
        ca_certificate: Option<&str>,
        message_bytes_max: usize,
    ) -> Result<Self, String> {
        let url = checked_url(&access.url).map_err(|why| format!("the URL {why}"))?;
        let address = url.as_str().trim_end_matches('/').to_owned();
        let describe = |error: tonic::transport::Error| innermost(&error).to_string();
        let mut endpoint = Endpoint::from_shared(address)
            .and_then(|endpoint| endpoint.user_agent(AGENT))
            .map_err(describe)?
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_keepalive(Some(TCP_KEEPALIVE))
            .tcp_nodelay(true);
        if url.scheme() == "https" {
            let encrypted = match ca_certificate {
                Some(pem) => endpoint.tls_config_with_verifier(ClientTlsConfig::new(), trust::verifier(pem)?),
                None => endpoint.tls_config(ClientTlsConfig::new().with_native_roots()),
            };
            endpoint = encrypted.map_err(describe)?;
        }
        Ok(Self {
            origin: endpoint.uri().clone(),
            channel: endpoint.connect_lazy(),
            metadata: http_client::headers_of(&access.headers)?,
            message_bytes_max,
            meter: None,
        })
    }

    /// The same connection, for one call.
    pub fn metered(&self, meter: ResponseMeter) -> Self {
        Self {
            meter: Some(meter),
            ..self.clone()
        }
    }

    /// Counts what is made of the response.
    pub fn count(&self, bytes: usize) -> Result<(), Status> {
        self.meter.as_ref().map_or(Ok(()), |meter| meter.add(bytes))
    }

    /// A request with the metadata of the service, and a deadline shortly after this timeout.
    pub fn request<T>(&self, message: T, timeout: Duration, caller: Option<&CallerHeaders>) -> Request<T> {
        let mut request = Request::new(message);
        *request.metadata_mut() =
            MetadataMap::from_headers(caller_name::filled_in(self.metadata.clone(), caller));
        request.set_timeout(timeout.saturating_add(DEADLINE_MARGIN));
        request
    }

    /// A client that can send one request.
    pub async fn client(&self) -> Result<Grpc<MeteredChannel>, Status> {
        let channel = MeteredChannel {
            channel: self.channel.clone(),
            meter: self.meter.clone(),
        };
        let mut client = Grpc::with_origin(channel, self.origin.clone())
            .accept_compressed(CompressionEncoding::Gzip)
            .accept_compressed(CompressionEncoding::Deflate)
            .max_decoding_message_size(self.message_bytes_max)
            .max_encoding_message_size(self.message_bytes_max);
        let ready = client.ready().await;
        ready.map_err(|error| Status::from_error(Box::new(error)))?;
        Ok(client)
    }

    /// Calls a unary method.
    pub async fn unary<C>(
        &self,
        request: Request<C::Encode>,
        path: PathAndQuery,
        codec: C,
    ) -> Result<C::Decode, Status>
    where
        C: Codec,
        C::Encode: Sync,
        C::Decode: Sync,
    {
        let mut client = self.client().await?;
        let response = client.unary(request, path, codec).await?;
        Ok(response.into_inner())
    }

    /// Calls a server-streaming method.
    pub async fn stream<C>(
        &self,
        request: Request<C::Encode>,
        path: PathAndQuery,
        codec: C,
    ) -> Result<Streaming<C::Decode>, Status>
    where
        C: Codec,
        C::Encode: Sync,
        C::Decode: Sync,
    {
        let mut client = self.client().await?;
        let response = client.server_streaming(request, path, codec).await?;
        Ok(response.into_inner())
    }

    /// The status of the whole service. Services without health checks are taken for healthy, as they answer.
    pub async fn health(&self) -> Result<ServingStatus, Status> {
        let request = self.request(HealthCheckRequest::default(), HEALTH_TIMEOUT, None);
        let codec = ProstCodec::<HealthCheckRequest, HealthCheckResponse>::default();
        let checking = self.unary(request, PathAndQuery::from_static(HEALTH_CHECK), codec);
        match answer_within(HEALTH_TIMEOUT, checking).await {
            Ok(response) => Ok(response.status()),
            Err(status) if is_from_service(&status) && status.code() != Code::Unavailable => {
                Ok(ServingStatus::Serving)
            }
            Err(status) => Err(status),
        }
    }
}

/// The whole response of a service. The deadline of the request covers only the wait for its headers.
pub(super) async fn answer_within<T>(
    limit: Duration,
    answer: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    let answer = tokio::time::timeout(limit, without_panic(answer)).await;
    answer.unwrap_or_else(|_| {
        let seconds = limit.as_secs();
        Err(Status::unavailable(format!(
            "the service did not respond within {seconds} s"
        )))
    })
}
