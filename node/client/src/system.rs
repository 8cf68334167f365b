//! The clock and the HTTP client of commands, which run without the actors' runtime.
#![expect(clippy::disallowed_methods, reason = "the one place for commands")]

pub(crate) fn now() -> jiff::Timestamp {
    jiff::Timestamp::now()
}

/// Commands reach nodes directly, whatever proxy the environment names.
pub fn http_builder() -> reqwest::ClientBuilder {
    reqwest::Client::builder().no_gzip().no_proxy()
}
