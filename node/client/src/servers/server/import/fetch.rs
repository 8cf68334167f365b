//! Files to import that are on a web server: a client's configuration, a `server.json`, or the list of an MCP registry, such as
//! `https://registry.modelcontextprotocol.io/v0.1/servers?search=weather`.

use std::time::Duration;

use reqwest::Response;
use serde_json::{Value, json};
use url::Url;

use crate::error::CliError;

const PAGE_TIMEOUT: Duration = Duration::from_secs(30);
const CONTENT_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Maximum number of pages of a registry's list.
const PAGES_MAX: usize = 100;

/// The text at a URL. The pages of a list are combined.
pub async fn content(mut url: Url) -> Result<String, CliError> {
    let http = reqwest::Client::builder().no_gzip().timeout(PAGE_TIMEOUT).build();
    let http = http.map_err(|error| CliError::Failed(format!("cannot create an HTTP client: {error}")))?;
    let mut servers = Vec::new();
    let mut bytes_left = CONTENT_BYTES_MAX;
    for _ in 0..PAGES_MAX {
        let failed = |error: reqwest::Error| {
            CliError::Failed(format!("cannot download the servers: {}", error.without_url()))
        };
        let answer = http.get(url.clone()).send().await;
        let answer = answer.and_then(Response::error_for_status).map_err(failed)?;
        let text = text_of(answer, &mut bytes_left).await?;
        let Some((entries, next)) = page(&text) else {
            return Ok(text);
        };
        servers.extend(entries);
        let Some(cursor) = next else {
            return Ok(json!({ "servers": servers }).to_string());
        };
        let others: Vec<(String, String)> = url
            .query_pairs()
            .into_owned()
            .filter(|(name, _)| name != "cursor")
            .collect();
        url.query_pairs_mut()
            .clear()
            .extend_pairs(others)
            .append_pair("cursor", &cursor);
    }
    Err(CliError::Failed(format!(
        "the list has more than {PAGES_MAX} pages; import fewer servers at once, for example with ?search=TEXT in the URL"
    )))
}

async fn text_of(mut answer: Response, bytes_left: &mut usize) -> Result<String, CliError> {
    let mut content = Vec::new();
    while let Some(chunk) = answer
        .chunk()
        .await
        .map_err(|error| CliError::Failed(format!("the download ended early: {}", error.without_url())))?
    {
        *bytes_left = bytes_left.checked_sub(chunk.len()).ok_or_else(|| {
            CliError::Failed(format!(
                "the download has more than {CONTENT_BYTES_MAX} bytes; import fewer servers at once"
            ))
        })?;
        content.extend_from_slice(&chunk);
    }
    String::from_utf8(content)
        .map_err(|_| CliError::Failed("the downloaded file is not UTF-8 text".to_owned()))
}

/// The entries of a page of a registry's list, and the cursor of the next page.
fn page(text: &str) -> Option<(Vec<Value>, Option<String>)> {
    let mut page: Value = serde_json::from_str(text).ok()?;
    let Value::Array(entries) = page.get_mut("servers")?.take() else {
        return None;
    };
    let metadata = &page["metadata"];
    let cursor = metadata["nextCursor"]
        .as_str()
        .or(metadata["next_cursor"].as_str());
    let cursor = cursor.filter(|cursor| !cursor.is_empty()).map(str::to_owned);
    Some((entries, cursor))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn pages_of_a_registry_are_recognised() {
        let (entries, next) = page(r#"{"servers": [{}, {}], "metadata": {"nextCursor": "a:1"}}"#).unwrap();
        assert_eq!((entries.len(), next.as_deref()), (2, Some("a:1")));
        assert_eq!(
            page(r#"{"servers": [], "metadata": {"count": 0}}"#).unwrap().1,
            None
        );
        assert!(page(r#"{"servers": {"x": {"command": "y"}}}"#).is_none());
        assert!(page("mcpServers:").is_none());
    }
}
