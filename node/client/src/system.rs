//! The clock and the HTTP client of commands, which run without the actors' runtime.
#![expect(clippy::disallowed_methods, reason = "the one place for commands")]

use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use hyper_util::client::proxy::matcher::Matcher;
use troupe_protocol::address::is_on_this_machine;
use url::Url;

const PROXY_VARIABLES: [&str; 4] = ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];

pub(crate) fn now() -> jiff::Timestamp {
    jiff::Timestamp::now()
}

pub fn http_builder() -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .no_gzip()
        .proxy(reqwest::Proxy::custom(proxy_for))
}

/// The proxy of the environment, for HTTPS to another machine. With plain HTTP, the proxy would see the key.
pub(crate) fn proxy_for(node: &Url) -> Option<Url> {
    if node.scheme() != "https" || is_on_this_machine(node) {
        return None;
    }
    // It knows `NO_PROXY`, but leaves the credentials out of the proxy's URL.
    Matcher::from_env().intercept(&node.as_str().parse().ok()?)?;
    let named = PROXY_VARIABLES
        .into_iter()
        .flat_map(std::env::var)
        .find(|value| !value.is_empty())?;
    let scheme = if named.contains("://") { "" } else { "http://" };
    format!("{scheme}{named}").parse().ok()
}

/// Opens a link, if this session has a desktop.
pub fn open_in_browser(url: &str) {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let opener = if cfg!(target_os = "macos") && !is_set("SSH_CONNECTION") {
        "open"
    } else if is_set("DISPLAY") || is_set("WAYLAND_DISPLAY") {
        "xdg-open"
    } else {
        return;
    };
    // If this fails, the person has the printed link. Ctrl-C must not reach the browser.
    let _ = Command::new(opener)
        .arg(url)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn();
}
