//! The domains whose pages may be read. Pure.

use url::Url;

/// The hosts whose pages may be looked at, each with all below it; empty: any.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AllowedDomains(Vec<String>);

impl AllowedDomains {
    /// These hosts, such as `example.org`; `*.` before one says nothing more.
    pub fn new(hosts: impl IntoIterator<Item = String>) -> Self {
        let plain = |host: String| {
            let host = host.trim().trim_start_matches("*.").trim_end_matches('.');
            host.to_lowercase()
        };
        Self(
            hosts
                .into_iter()
                .map(plain)
                .filter(|host| !host.is_empty())
                .collect(),
        )
    }

    /// Whether a page at this address may be looked at. What has no host is no page of any of them.
    pub fn allow(&self, address: &str) -> bool {
        if self.0.is_empty() {
            return true;
        }
        let Ok(url) = Url::parse(address) else {
            return false;
        };
        let Some(host) = url.host_str() else {
            return false;
        };
        if !matches!(url.scheme(), "http" | "https") {
            return false;
        }
        let host = host.trim_end_matches('.').to_lowercase();
        self.0.iter().any(|allowed| {
            host.strip_suffix(allowed.as_str())
                .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_includes_its_subdomains_only() {
        let domains = AllowedDomains::new(["*.Example.org".to_owned(), "127.0.0.1".to_owned()]);
        for allowed in [
            "https://example.org/a",
            "https://www.example.org",
            "http://127.0.0.1:80/x",
            "https://EXAMPLE.org./",
        ] {
            assert!(domains.allow(allowed), "{allowed}");
        }
        for refused in [
            "https://badexample.org",
            "https://example.org.evil.net",
            "https://evil.net/?example.org",
            "https://example.org@evil.net",
            "file:///example.org",
            "chrome://settings",
            "about:blank",
            "",
        ] {
            assert!(!domains.allow(refused), "{refused}");
        }
        assert!(AllowedDomains::default().allow("about:blank"));
    }
}
