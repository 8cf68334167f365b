//! Which redirects of an MCP server are followed, and how. Pure.
//!
//! Only those within the server's origin. A call is sent again only after 307 and 308; after 302 and 303 its result is
//! fetched with GET; after 301 it fails, and the error names the new URL.

use reqwest::{Method, StatusCode};
use troupe_outbound::http_client::REDIRECTS_MAX;
use url::Url;

/// A request, or one that follows its redirects.
pub(super) struct RedirectHop<'a> {
    pub method: Method,
    pub url: Url,
    pub body: &'a str,
    /// Whether the server may have run the message, and this request only fetches the result.
    pub fetches_result: bool,
    redirects: usize,
}

impl<'a> RedirectHop<'a> {
    pub fn first(method: Method, url: Url, body: &'a str) -> Self {
        Self {
            method,
            url,
            body,
            fetches_result: false,
            redirects: 0,
        }
    }

    /// The request that follows a response, if any. It stays within the origin, for which the credentials are.
    pub fn next(mut self, status: StatusCode, location: Option<&[u8]>) -> Option<Self> {
        match status.as_u16() {
            307 | 308 => {}
            301..=303 if self.method == Method::GET => {}
            // Only 307 and 308 say that the server has not run the message.
            302 | 303 => (self.method, self.body, self.fetches_result) = (Method::GET, "", true),
            _ => return None,
        }
        let url = self.url.join(str::from_utf8(location?).ok()?).ok()?;
        if url.origin() != self.url.origin() || self.redirects == REDIRECTS_MAX {
            return None;
        }
        Some(Self {
            url,
            redirects: self.redirects + 1,
            ..self
        })
    }
}
