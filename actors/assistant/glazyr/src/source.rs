//! The trait of all sources of visual context.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;
use url::Url;

use super::domains::AllowedDomains;
use super::observation::{Observation, RecognitionError, WantedParts};

/// What is asked of a source.
#[derive(Debug, Clone)]
pub struct CaptureRequest {
    /// The principal whose screen is read.
    pub principal: Principal,
    /// Which parts are wanted.
    pub want: WantedParts,
    /// The highest permitted age.
    pub max_age: Duration,
    /// Whose pages may be looked at.
    pub domains: Arc<AllowedDomains>,
}

/// What a source has seen.
#[derive(Debug, Clone, PartialEq)]
pub enum CaptureResult {
    New {
        /// What contexts call the source.
        source: String,
        seen: Box<Observation>,
        /// When it was on the screen.
        captured_at: Timestamp,
    },
    /// What was made a context before.
    Kept(Box<ScreenContext>),
}

/// Something that sees screens.
///
/// [`look`](Self::look) may be dropped at any moment, when its last caller is gone.
pub trait CaptureSource: Send + Sync {
    /// Its name, as contexts and settings have it.
    fn name(&self) -> &str;

    /// Whether this principal may look through it. Must be cheap: what takes a while to find out is [`SourceError::Absent`].
    fn serves(&self, look: &CaptureRequest) -> bool;

    fn look<'a>(&'a self, look: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>>;
}

/// Why a source failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// The source cannot be reached, or disconnected. The text names the source.
    #[error("{0}")]
    Unreachable(String),
    /// The source has no screen of this principal; the next source is asked.
    #[error("no screen capture is available for your account")]
    Absent,
    /// The source has no content to read.
    #[error("{0}")]
    Nothing(String),
    /// The settings do not allow pages of this host.
    #[error(
        "Troupe is not allowed to read pages of {0}. Administrators can add this host to glazyr.domains in \
         cluster.toml"
    )]
    DomainRefused(String),
    /// What it has is too old.
    #[error("the latest capture is {age_ms} ms old (limit: {age_ms_max} ms)")]
    Stale {
        /// How old it is.
        age_ms: u64,
        /// How old it may be.
        age_ms_max: u64,
    },
    /// The source has only a picture, and text recognition is not available.
    #[error("the text in the screenshot cannot be recognised: {0}")]
    Unread(Box<RecognitionError>),
    /// The tool that captures the screen reported an error.
    #[error("the tool {tool} of server {server} returned an error: {reason}")]
    ToolFailed {
        server: String,
        tool: String,
        reason: String,
    },
    /// The tool's result is in no known format.
    #[error(
        "the tool {tool} of server {server} returned a result in an unknown format. Administrators can set \
         glazyr.servers to the names of other servers"
    )]
    UnknownResult { server: String, tool: String },
    /// The browser reported an error.
    #[error("the browser rejected the DevTools command {method}: {reason}")]
    CommandFailed {
        /// The command of the DevTools protocol.
        method: &'static str,
        reason: String,
    },
    /// The browser's response violates the DevTools protocol.
    #[error("the browser sent an invalid response: {0}")]
    InvalidResponse(String),
    /// The stored screenshot cannot be read.
    #[error("{0}")]
    Store(String),
}

impl SourceError {
    /// Pages of this address are not looked at.
    pub fn refused(url: &str) -> Self {
        let host = Url::parse(url)
            .ok()
            .and_then(|url| url.host_str().map(str::to_owned));
        Self::DomainRefused(host.unwrap_or_else(|| url.chars().take(80).collect()))
    }
}
