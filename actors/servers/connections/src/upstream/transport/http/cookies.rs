//! The cookies of one connection. Load balancers use them to keep a session at one replica.
//!
//! With `${caller:name}` or passed headers, cookies from the calls of users are not kept, because they may be logins.

use std::sync::OnceLock;

use cookie_store::CookieStore;
use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderValue};
use parking_lot::RwLock;
use url::Url;

/// What RFC 6265 requires of clients.
const COOKIES_MAX: usize = 50;
const COOKIE_BYTES_MAX: usize = 4_096;

/// Without cookies, a call takes no lock.
#[derive(Default)]
pub(super) struct Cookies(OnceLock<RwLock<CookieStore>>);

impl Cookies {
    pub fn keep(&self, url: &Url, response: &HeaderMap) {
        let cookies = response
            .get_all(SET_COOKIE)
            .iter()
            .filter_map(|cookie| cookie.to_str().ok());
        for cookie in cookies.filter(|cookie| cookie.len() <= COOKIE_BYTES_MAX) {
            let mut store = self.0.get_or_init(RwLock::default).write();
            if store.iter_any().count() > COOKIES_MAX {
                store.clear();
            }
            let _ = store.parse(cookie, url); // an invalid cookie is ignored, as in browsers
        }
    }

    /// The header `Cookie`, if the server has set any. Those that are `given` in the server's entry have precedence.
    pub fn header(&self, url: &Url, given: Option<&HeaderValue>) -> Option<HeaderValue> {
        let store = self.0.get()?.read();
        let given = given.and_then(|given| given.to_str().ok());
        let is_given = |name| {
            given
                .unwrap_or_default()
                .split(';')
                .any(|pair| pair.trim().split('=').next() == Some(name))
        };
        let kept = store.get_request_values(url).filter(|(name, _)| !is_given(*name));
        let all: Vec<String> = given
            .map(str::to_owned)
            .into_iter()
            .chain(kept.map(|(name, value)| format!("{name}={value}")))
            .collect();
        let mut header = HeaderValue::try_from(all.join("; "))
            .ok()
            .filter(|header| !header.is_empty())?;
        header.set_sensitive(true);
        Some(header)
    }
}
