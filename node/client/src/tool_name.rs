//! A tool's name in each spelling that Troupe prints: `SERVER/TOOL`, `SERVER__TOOL`, `SERVER TOOL`, the short name at `/mcp`, or
//! `TOOL` alone. The node knows only `SERVER__TOOL` and `TOOL`, so another spelling is converted or refused.

use troupe_protocol::api::{PAGE_ITEMS_MAX, Page, ToolListing};
use troupe_protocol::mcp::names::{SEPARATOR, exposed_name, may_be_short_name};
use troupe_protocol::pattern::matches;

use crate::client::Client;
use crate::error::CliError;
use crate::unknown_names::{self, ReferencedNames};

/// The server and the tool, if the text has both. The first separator counts, because the name of a server contains none.
pub fn split(text: &str) -> Option<(&str, &str)> {
    let splits = [SEPARATOR, "/", " "].map(|separator| text.split_once(separator));
    let (server, tool) = splits
        .into_iter()
        .flatten()
        .min_by_key(|(server, _)| server.len())?;
    let tool = tool.trim_start();
    (!server.is_empty() && !tool.is_empty()).then_some((server, tool))
}

/// A name that the shell has split into two words.
pub fn joined(first: String, second: Option<String>) -> String {
    match second {
        Some(second) => format!("{first} {second}"),
        None => first,
    }
}

/// The value of a `--tool` option as the node reads it. `servers` are those that the command names; all if empty.
pub async fn pattern(client: &Client, text: &str, servers: &[String]) -> Result<String, CliError> {
    let Some((server, tool)) = split(text) else {
        return Ok(text.to_owned());
    };
    let full = exposed_name(server, tool);
    if full == text && !may_be_short_name(text) {
        return Ok(full);
    }
    let names = ReferencedNames {
        servers: servers.to_vec(),
        tools: vec![text.to_owned()],
    };
    if let Some(listed) = unknown_names::listed_tools(client, &names).await.first() {
        // The text is a short name, or the tool's own name contains a separator.
        return Ok(if matches(text, listed.name()) {
            text.to_owned()
        } else {
            exposed_name(&listed.server, listed.name())
        });
    }
    if full == text || unknown_names::has_server(client, &names, server).await {
        return Ok(full);
    }
    Err(CliError::Usage(format!(
        "tool {text:?} names the server {server:?}, which is not registered or not among the servers of this command; \
         correct the name, or write SERVER__TOOL, which Troupe takes as it is"
    )))
}

/// Converts each value of a repeated `--tool` option with [`pattern`].
pub async fn patterns(
    client: &Client,
    texts: &[String],
    servers: &[String],
) -> Result<Vec<String>, CliError> {
    let mut patterns = Vec::new();
    for text in texts {
        patterns.push(pattern(client, text, servers).await?);
    }
    Ok(patterns)
}

/// The server and the name of one tool.
pub async fn one(client: &Client, text: &str) -> Result<(String, String), CliError> {
    find(client, text).await?.ok_or_else(|| {
        CliError::Usage(format!(
            "no available server has a tool named {text:?}; use SERVER/TOOL, and see `troupe tool list`"
        ))
    })
}

/// As [`one`], for commands that also take a whole server. A server wins over a tool of the same name.
pub async fn server_or_one(client: &Client, text: &str) -> Result<(String, Option<String>), CliError> {
    if split(text).is_none() && unknown_names::has_server(client, &ReferencedNames::default(), text).await {
        return Ok((text.to_owned(), None));
    }
    Ok(match find(client, text).await? {
        Some((server, tool)) => (server, Some(tool)),
        None => (text.to_owned(), None),
    })
}

async fn find(client: &Client, text: &str) -> Result<Option<(String, String)>, CliError> {
    let text = if may_be_short_name(text) {
        pattern(client, text, &[]).await?
    } else {
        text.to_owned()
    };
    if let Some((server, tool)) = split(&text) {
        return Ok(Some((server.to_owned(), tool.to_owned())));
    }
    let query = [("search", text.clone()), ("limit", PAGE_ITEMS_MAX.to_string())];
    let page = client.get(&["tools"], &query).await?;
    let mut page: Page<ToolListing> =
        serde_json::from_value(page).map_err(|error| CliError::unknown_format(&error))?;
    page.items.retain(|listed| listed.tool == text);
    if page.items.len() > 1 || page.next_cursor.is_some() {
        return Err(CliError::Usage(format!(
            "several tools match {text:?}; use SERVER/{text}, and see `troupe tool list {text}`"
        )));
    }
    Ok(page.items.pop().map(|listed| (listed.server, listed.tool)))
}
