//! How the list of an MCP registry is read, page by page.

use std::time::Duration;

use http::StatusCode;
use serde_json::Value;
use url::Url;

use super::official::PAGE_SERVERS_MAX;
use crate::retry::Backoff;

/// Timeout for one page, and the longest pause that a registry can request.
pub const PAGE_TIMEOUT: Duration = Duration::from_secs(60);
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(250),
    max: Duration::from_secs(10),
};
/// These retries take 18 to 36 seconds.
const RETRIES_MAX: u32 = 8;
/// An address that has never answered is probably wrong.
const SILENT_RETRIES_MAX: u32 = 3;

/// A page of a registry's list, with entries in any form.
#[derive(Debug)]
pub struct ListPage {
    /// The entries.
    pub entries: Vec<Value>,
    /// Cursor of the next page; `None` on the last page.
    pub cursor: Option<String>,
}

impl ListPage {
    /// `None` if the content is not such a page.
    pub fn parse(content: &[u8]) -> Option<Self> {
        let mut page: Value = serde_json::from_slice(content).ok()?;
        let entries = match page.get_mut("servers")?.take() {
            Value::Array(entries) => entries,
            Value::Null => Vec::new(),
            _ => return None,
        };
        let metadata = &page["metadata"];
        let cursor = metadata["nextCursor"]
            .as_str()
            .or(metadata["next_cursor"].as_str());
        let cursor = cursor.filter(|cursor| !cursor.is_empty()).map(str::to_owned);
        Some(Self { entries, cursor })
    }
}

/// The URL of a page of a list. Pages have the maximum size, unless the URL of the list sets another.
pub fn page_url(list: &Url, cursor: Option<&str>) -> Url {
    let mut url = list.clone();
    if let Some(cursor) = cursor {
        let others = list.query_pairs().filter(|(name, _)| name != "cursor");
        url.query_pairs_mut()
            .clear()
            .extend_pairs(others)
            .append_pair("cursor", cursor);
    }
    if !list.query_pairs().any(|(name, _)| name == "limit") {
        url.query_pairs_mut()
            .append_pair("limit", &PAGE_SERVERS_MAX.to_string());
    }
    url
}

/// Whether a request with this response may succeed later.
pub fn is_temporary(status: StatusCode) -> bool {
    status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS
}

/// The pause before a request for a page is repeated after a temporary failure; `None` to give up. `has_answered` says whether the
/// registry has responded to this or an earlier request. `chance` is a random number from 0 to 1.
pub fn retry_pause(
    retries: u32,
    has_answered: bool,
    requested: Option<Duration>,
    chance: f64,
) -> Option<Duration> {
    let retries_max = if has_answered {
        RETRIES_MAX
    } else {
        SILENT_RETRIES_MAX
    };
    let pause = BACKOFF.pause_at_least(requested, retries, chance);
    (retries < retries_max && pause <= PAGE_TIMEOUT).then_some(pause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_of_a_registry_are_recognised() {
        let parse = |text: &str| ListPage::parse(text.as_bytes());
        let page = parse(r#"{"servers": [{}, {}], "metadata": {"nextCursor": "a:1"}}"#).unwrap();
        assert_eq!((page.entries.len(), page.cursor.as_deref()), (2, Some("a:1")));
        let last = parse(r#"{"servers": [], "metadata": {"count": 0}}"#).unwrap();
        assert_eq!(last.cursor, None);
        assert!(parse(r#"{"servers": {"x": {"command": "y"}}}"#).is_none());
        assert!(parse("mcpServers:").is_none());
    }

    #[test]
    fn the_url_of_a_page_keeps_the_query_of_its_list() {
        let query = |list: &str, cursor| {
            let list = Url::parse(&format!("https://example.com/servers?{list}")).unwrap();
            page_url(&list, cursor).query().unwrap().to_owned()
        };
        assert_eq!(query("cursor=a", None), "cursor=a&limit=100");
        assert_eq!(query("cursor=a&limit=5", Some("b")), "limit=5&cursor=b");
    }
}
