//! Server-sent events: frames, keep-alive comments, and the headers of a stream.

use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use http::HeaderValue;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use troupe_runtime::Ticker;

use crate::headers::UNBUFFERED;

/// Interval of keep-alive comments.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

pub const KEEP_ALIVE: &str = ": keep-alive\n\n";

/// A message as an event. Line breaks in JSON are white space; an event has one `data` line for each line.
pub fn frame(message: &str) -> String {
    let mut frame = String::with_capacity(message.len() + 32);
    frame.push_str("event: message\n");
    for line in message.split(['\n', '\r']) {
        frame.push_str("data: ");
        frame.push_str(line);
        frame.push('\n');
    }
    frame.push('\n');
    frame
}

/// Ticks when a keep-alive comment is due.
pub fn keep_alive() -> Ticker {
    Ticker::new(KEEP_ALIVE_INTERVAL)
}

/// A response with an event stream.
pub fn response(body: Body) -> Response {
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    let (name, value) = UNBUFFERED;
    headers.insert(name, value);
    response
}
