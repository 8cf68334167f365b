//! The tool that names the servers whose tools a list lacks. Clients do not show `_meta`, so without it a model could not tell a
//! missing server from one that does not exist. One tool stands for all such servers, because clients limit the number of tools.

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::json;
use troupe_protocol::mcp::{Era, ListKind};
use troupe_protocol::server::ServerName;

use super::Gateway;
use super::client_lists::ListClient;
use crate::answer::Answer;
use crate::translation::exposed_list::ExposedItem;

pub(super) const TOOL: &str = "troupe_unavailable_servers";
/// How long a call of the tool waits for servers: less than the timeouts of clients.
const WAIT_MAX: Duration = Duration::from_secs(15);
/// Maximum number of servers that are named; the others are counted.
const NAMED_SERVERS_MAX: usize = 20;

/// The tool for a list that lacks these servers; `None` if it lacks none. The reasons are left to the call: they change often, and
/// contain the servers' own words.
pub(super) fn tool(servers: &[&str]) -> Option<ExposedItem> {
    if servers.is_empty() {
        return None;
    }
    let (named, others) = servers.split_at(servers.len().min(NAMED_SERVERS_MAX));
    let mut names = named.join(", ");
    if !others.is_empty() {
        let _ = write!(names, " and {} more", others.len());
    }
    let tool = json!({
        "name": TOOL,
        "title": "Unavailable servers",
        "description": format!(
            "This list lacks the tools of servers that are still starting or have failed: {names}. If you need one of them, \
             call this tool. It waits for them, and says why they are unavailable."
        ),
        "inputSchema": { "type": "object", "properties": {} },
        "annotations": { "readOnlyHint": true },
    });
    Some(ExposedItem {
        name: None,
        text: tool.to_string().into(),
        place: 0,
    })
}

impl Gateway {
    /// Answers a call of the tool at an endpoint with these servers.
    pub(super) async fn report_unavailable(
        &self,
        mut servers: Vec<ServerName>,
        whose: &ListClient,
        client: Era,
    ) -> Answer {
        servers.retain(|server| self.knows(server.as_str()) && self.shows(&whose.principal, server));
        let listings = self
            .ask_for_lists(ListKind::Tools, servers, Some(whose), WAIT_MAX)
            .await;
        let mut lines = Vec::new();
        for listing in &listings {
            if let Err(missing) = &listing.items {
                lines.push(format!(
                    "Server {} is unavailable: {}",
                    listing.server, missing.reason
                ));
            }
        }
        lines.sort();
        let unnamed = lines.len().saturating_sub(NAMED_SERVERS_MAX);
        lines.truncate(NAMED_SERVERS_MAX);
        if unnamed > 0 {
            lines.push(format!("{unnamed} more servers are unavailable."));
        }
        let which = if lines.is_empty() { "all" } else { "all other" };
        lines.push(format!(
            "The tools of {which} servers are listed now. If you do not see them, use find_tools and call_tool where you \
             have these, or ask the user to reconnect."
        ));
        let mut result = json!({ "content": [{ "type": "text", "text": lines.join("\n") }] });
        if client == Era::Modern {
            result["resultType"] = "complete".into();
        }
        Answer::Result(result.to_string().into())
    }
}
