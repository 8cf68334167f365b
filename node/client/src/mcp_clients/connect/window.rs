//! The window of a client: this command lives as long as the window does, and names it to the nodes.
//!
//! All windows of a client have the same key, and modern ones have no session, so only the name tells
//! them apart. Heartbeats distinguish an idle window from one that has vanished without reporting its end.

use std::time::Duration;

use http::{HeaderMap, StatusCode};
use reqwest::Response;
use tokio::sync::watch;
use troupe_protocol::mcp::header;

use crate::error::CliError;

const NAME_BYTES: usize = 16;
/// Time between heartbeats if the node names none.
const INTERVAL_DEFAULT: Duration = Duration::from_secs(60);
/// What a node names with the shortest `upstream.connection_idle_ms_max`.
const INTERVAL_MIN: Duration = Duration::from_millis(25);
const INTERVAL_MAX: Duration = Duration::from_secs(60 * 60);
/// The longest pause after a heartbeat that no node has taken.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(10);

/// The name of the window, and whether nodes expect to hear of it.
pub struct ClientWindow {
    name: String,
    /// True from a request of the client until a node refuses a heartbeat.
    is_active: watch::Sender<bool>,
}

impl ClientWindow {
    pub fn new() -> Result<Self, CliError> {
        let mut bytes = [0; NAME_BYTES];
        getrandom::fill(&mut bytes)
            .map_err(|error| CliError::Failed(format!("cannot get random numbers: {error}")))?;
        Ok(Self {
            name: hex::encode(bytes),
            is_active: watch::Sender::new(false),
        })
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn is_active(&self) -> bool {
        *self.is_active.borrow()
    }

    /// Starts or resumes the heartbeats.
    pub fn note_request(&self) {
        self.is_active.send_replace(true);
    }

    /// Calls `send` whenever a heartbeat is due. `send` returns `None` if no node answers.
    pub async fn send_heartbeats(&self, send: impl AsyncFn() -> Option<Response>) -> ! {
        let mut is_active = self.is_active.subscribe();
        let mut interval = INTERVAL_DEFAULT;
        loop {
            let _ = is_active.wait_for(|is_active| *is_active).await; // `self` keeps the channel open
            let pause = match send().await {
                Some(response) if response.status().is_success() => {
                    interval = read_interval(response.headers());
                    interval
                }
                // A forgotten window with a revoked key must not look like an attack for days.
                Some(response) if is_lasting_refusal(response.status()) => {
                    self.is_active.send_replace(false);
                    continue;
                }
                _ => interval.min(RETRY_PAUSE_MAX),
            };
            tokio::time::sleep(pause).await;
        }
    }
}

fn read_interval(headers: &HeaderMap) -> Duration {
    let value = headers.get(header::WINDOW_HEARTBEAT_MS);
    match value.and_then(|value| value.to_str().ok()?.parse::<u64>().ok()) {
        Some(interval_ms) => Duration::from_millis(interval_ms).clamp(INTERVAL_MIN, INTERVAL_MAX),
        None => INTERVAL_DEFAULT,
    }
}

fn is_lasting_refusal(status: StatusCode) -> bool {
    let is_temporary = status == StatusCode::REQUEST_TIMEOUT || status == StatusCode::TOO_MANY_REQUESTS;
    status.is_client_error() && !is_temporary
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::{cell::Cell, pin::pin};

    use tokio::time::timeout;

    use super::*;

    #[test]
    fn the_interval_is_bounded_and_has_a_default() {
        assert_eq!(read_interval(&HeaderMap::new()), INTERVAL_DEFAULT);
        for (value, interval) in [
            ("150000", Duration::from_secs(150)),
            ("0", INTERVAL_MIN),
            ("18446744073709551615", INTERVAL_MAX),
            ("soon", INTERVAL_DEFAULT),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(header::WINDOW_HEARTBEAT_MS, http::HeaderValue::from_static(value));
            assert_eq!(read_interval(&headers), interval, "{value}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn heartbeats_start_with_a_request_and_pause_only_after_a_lasting_refusal() {
        let period = Duration::from_secs(92);
        for (status, expected) in [
            (Some(202_u16), [2, 4]),
            (Some(401), [1, 2]),
            (Some(429), [10, 19]),
            (None, [10, 19]),
        ] {
            let window = ClientWindow::new().unwrap();
            let sent = Cell::new(0);
            let mut heartbeats = pin!(window.send_heartbeats(async || {
                sent.set(sent.get() + 1);
                let response = http::Response::builder().status(status?).body("");
                Some(Response::from(response.unwrap()))
            }));
            timeout(period, &mut heartbeats).await.unwrap_err();
            assert_eq!(sent.get(), 0, "{status:?}");

            for total in expected {
                window.note_request();
                timeout(period, &mut heartbeats).await.unwrap_err();
                assert_eq!(sent.get(), total, "{status:?}");
            }
        }
    }
}
