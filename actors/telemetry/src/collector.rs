//! Requests to the collector.

use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use flate2::Compression;
use flate2::write::GzEncoder;
use troupe_outbound::http_client;
use troupe_runtime::blocking;
// The responses for metrics and logs have the same fields as that for traces.
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTracePartialSuccess as PartialSuccess, ExportTraceServiceResponse as ExportResponse,
};
use parking_lot::Mutex;
use prost::Message;
use reqwest::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};
use reqwest::{Client, StatusCode};
use tokio::time::Instant;
use troupe_protocol::address::is_on_this_machine;
use troupe_protocol::error::innermost;
use troupe_protocol::retry::{Backoff, retry_after};
use url::Url;

use crate::settings::{Signal, TelemetrySettings};

const PROTOBUF: &str = "application/x-protobuf";
/// How long a request is repeated: longer than the restart of a collector takes.
const RETRY_TIME_MAX: Duration = Duration::from_secs(120);
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: Duration::from_secs(5),
};
/// After so many attempts, the log says that the collector does not respond.
const ATTEMPTS_SILENT: u32 = 3;
/// Bytes read of a response.
const RESPONSE_BYTES_MAX: usize = 64 * 1024;

/// Why a request was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error("the collector (telemetry.endpoint) is unreachable: {0}")]
    Unreachable(String),
    #[error("the collector (telemetry.endpoint) returned HTTP {status}")]
    Refused {
        status: StatusCode,
        retry_after: Option<Duration>,
    },
}

impl ExportError {
    /// Whether the specification of OTLP has the request repeated.
    fn is_temporary(&self) -> bool {
        const TEMPORARY: [StatusCode; 4] = [
            StatusCode::TOO_MANY_REQUESTS,
            StatusCode::BAD_GATEWAY,
            StatusCode::SERVICE_UNAVAILABLE,
            StatusCode::GATEWAY_TIMEOUT,
        ];
        match self {
            Self::Unreachable(_) => true,
            Self::Refused { status, .. } => TEMPORARY.contains(status),
        }
    }

    fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Unreachable(_) => None,
            Self::Refused { retry_after, .. } => *retry_after,
        }
    }
}

/// An encoded request.
#[derive(Debug, Clone, PartialEq, Eq)]
struct RequestBody {
    bytes: Vec<u8>,
    is_compressed: bool,
}

impl RequestBody {
    async fn of(request: &impl Message, is_compressed: bool) -> Self {
        if is_compressed {
            let plain = request.encode_to_vec();
            // Thousands of spans would block a runtime thread.
            if let Ok(Ok(bytes)) = blocking(move || gzip(&plain)).await {
                return Self { bytes, is_compressed };
            }
        }
        Self {
            bytes: request.encode_to_vec(),
            is_compressed: false,
        }
    }
}

fn gzip(plain: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(plain)?;
    encoder.finish()
}

/// The HTTP client for all signals.
#[derive(Debug)]
pub struct Collector {
    client: Client,
    headers: HashMap<Signal, HeaderMap>,
}

impl Collector {
    /// # Errors
    /// When the HTTP client cannot be created.
    pub fn new(settings: &TelemetrySettings) -> Result<Self, String> {
        let mut client = http_client::builder()
            .no_gzip()
            .timeout(settings.timeout)
            .redirect(reqwest::redirect::Policy::none());
        let mut urls = [&settings.traces, &settings.metrics, &settings.logs]
            .into_iter()
            .flatten();
        if urls.all(is_on_this_machine) {
            client = client.no_proxy();
        }
        let client = client.build().map_err(|error| error.to_string())?;
        Ok(Self {
            client,
            headers: settings.headers.clone(),
        })
    }

    async fn send(
        &self,
        signal: Signal,
        url: &Url,
        body: RequestBody,
    ) -> Result<PartialSuccess, ExportError> {
        let unreachable =
            |error: reqwest::Error| ExportError::Unreachable(innermost(&error.without_url()).to_string());
        let mut request = self
            .client
            .post(url.clone())
            .headers(self.headers.get(&signal).cloned().unwrap_or_default())
            .header(CONTENT_TYPE, PROTOBUF);
        if body.is_compressed {
            request = request.header(CONTENT_ENCODING, "gzip");
        }
        let sent = request.body(body.bytes).send();
        let mut response = sent.await.map_err(unreachable)?;
        if !response.status().is_success() {
            return Err(ExportError::Refused {
                status: response.status(),
                retry_after: retry_after(response.headers(), SystemTime::now()),
            });
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            if body.len() + chunk.len() > RESPONSE_BYTES_MAX {
                return Ok(PartialSuccess::default());
            }
            body.extend_from_slice(&chunk);
        }
        // Some collectors answer in another format although they accept the request.
        let response = ExportResponse::decode(&*body).unwrap_or_default();
        Ok(response.partial_success.unwrap_or_default())
    }
}

/// How exports of a signal go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ExportState {
    Working,
    /// Requests are repeated. Nothing is lost yet.
    Repeating,
    Losing,
}

/// The endpoint of one signal, and its failures.
#[derive(Debug)]
pub struct SignalEndpoint {
    signal: Signal,
    url: Url,
    is_compressed: bool,
    /// As the log has it.
    state: Mutex<ExportState>,
    lost: AtomicU64,
}

impl SignalEndpoint {
    pub fn new(signal: Signal, url: Url, is_compressed: bool) -> Self {
        Self {
            signal,
            url,
            is_compressed,
            state: Mutex::new(ExportState::Working),
            lost: AtomicU64::new(0),
        }
    }

    /// Spans, data points or log records that the collector did not accept.
    pub fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }

    /// Sends a request with this number of items, again while the collector is unreachable or busy. Rejected items are lost.
    pub async fn send(&self, collector: &Collector, items: usize, request: &impl Message) {
        let body = RequestBody::of(request, self.is_compressed).await;
        let started = Instant::now();
        let mut attempts = 0;
        let (lost, reason) = loop {
            let error = match collector.send(self.signal, &self.url, body.clone()).await {
                Ok(PartialSuccess {
                    rejected_spans: rejected,
                    error_message,
                }) => break (u64::try_from(rejected).unwrap_or_default(), error_message),
                Err(error) => error,
            };
            let pause = BACKOFF.pause_at_least(error.retry_after(), attempts, fastrand::f64());
            attempts += 1;
            if !error.is_temporary() {
                break (items as u64, error.to_string());
            }
            if attempts == ATTEMPTS_SILENT {
                self.report(ExportState::Repeating, &error.to_string());
            }
            // Also before giving up: the pause applies to the next request, too.
            tokio::time::sleep(pause).await;
            if started.elapsed() > RETRY_TIME_MAX {
                break (items as u64, error.to_string());
            }
        };
        self.lost.fetch_add(lost, Ordering::Relaxed);
        let state = match lost {
            0 => ExportState::Working,
            _ => ExportState::Losing,
        };
        self.report(state, &reason);
    }

    /// Sends a request once. The error is the reason, and the pause that the collector requests.
    pub async fn send_once(
        &self,
        collector: &Collector,
        request: &impl Message,
    ) -> Result<(), (String, Option<Duration>)> {
        let body = RequestBody::of(request, self.is_compressed).await;
        match collector.send(self.signal, &self.url, body).await {
            Ok(accepted) if accepted.rejected_spans == 0 => Ok(()),
            Ok(_) => Err((
                "the collector (telemetry.endpoint) rejected records".to_owned(),
                None,
            )),
            Err(error) => Err((error.to_string(), error.retry_after())),
        }
    }

    /// Logs a change: one line when exports begin to fail, one when telemetry is lost, and one when exports work again.
    fn report(&self, state: ExportState, reason: &str) {
        let before = {
            let mut reported = self.state.lock();
            if state == ExportState::Repeating && *reported == ExportState::Losing {
                return;
            }
            std::mem::replace(&mut *reported, state)
        };
        if before == state {
            return;
        }
        let signal: &str = self.signal.into();
        match state {
            ExportState::Working => tracing::info!(signal, "telemetry is exported again"),
            ExportState::Repeating => tracing::warn!(signal, reason, "telemetry export fails; retrying"),
            ExportState::Losing => tracing::warn!(
                signal,
                reason,
                "telemetry was lost, because the collector did not accept the data"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::Read;

    use flate2::read::GzDecoder;
    use opentelemetry_proto::tonic::common::v1::KeyValue;
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_compressed_request_unpacks_to_the_same_bytes() {
        let request = KeyValue {
            key: "service.name".repeat(100),
            ..KeyValue::default()
        };
        let plain = RequestBody::of(&request, false).await;
        assert_eq!(
            (&plain.bytes, plain.is_compressed),
            (&request.encode_to_vec(), false)
        );
        let compressed = RequestBody::of(&request, true).await;
        assert!(compressed.is_compressed && compressed.bytes.len() < plain.bytes.len() / 10);
        let mut unpacked = Vec::new();
        GzDecoder::new(&*compressed.bytes)
            .read_to_end(&mut unpacked)
            .unwrap();
        assert_eq!(unpacked, plain.bytes);
    }

    fn collector() -> Collector {
        Collector {
            client: http_client::builder().no_proxy().build().unwrap(),
            headers: HashMap::new(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_outlasts_the_restart_of_a_collector() {
        // The client refuses this scheme without any I/O, so the paused clock counts only the pauses.
        let outlet = SignalEndpoint::new(Signal::Traces, "ftp://127.0.0.1".parse().unwrap(), false);
        let began = Instant::now();
        outlet.send(&collector(), 3, &KeyValue::default()).await;
        let elapsed = began.elapsed();
        assert!((120..=125).contains(&elapsed.as_secs()), "{elapsed:?}");
        assert_eq!(outlet.lost(), 3);
    }

    #[tokio::test]
    async fn a_busy_collector_gets_the_request_again_after_the_time_that_it_names() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let outlet = SignalEndpoint::new(Signal::Traces, url.parse().unwrap(), false);
        let collector = collector();
        let answer = async |head: &str| {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut line = String::new();
            // The request has an empty body.
            while !line.ends_with("\r\n\r\n") {
                assert_ne!(stream.read_line(&mut line).await.unwrap(), 0);
            }
            let asked_at = Instant::now();
            let response = format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
            stream.write_all(response.as_bytes()).await.unwrap();
            asked_at
        };
        let answers = async { [answer("429 Busy\r\nretry-after: 2").await, answer("200 OK").await] };
        let request = KeyValue::default();
        let ((), [first, second]) = tokio::join!(outlet.send(&collector, 1, &request), answers);
        assert!(second >= first + Duration::from_secs(2));
        assert_eq!(outlet.lost(), 0);
    }
}
