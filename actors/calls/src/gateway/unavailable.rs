//! The entry that names the servers that a list lacks: a tool or a resource. Clients do not show `_meta`, so without it a model could
//! not tell a missing server from one that does not exist. One entry stands for all such servers, because clients limit the number of
//! tools.
//!
//! A list of prompts has no such entry. No model draws conclusions from that list: it is a menu in which a person looks for a certain
//! prompt, and a request for the prompt waits for its server or says why that is unavailable.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_protocol::server::ServerName;

use super::listings::ListReader;
use super::listings::client_lists::ListClient;
use crate::answer::GatewayResponse;
use crate::translation::bridge;
use crate::translation::exposed_list::ExposedItem;

pub(super) const TOOL: &str = "troupe_unavailable_servers";
pub(super) const RESOURCE: &str = "troupe://unavailable-servers";
/// How long a call of the tool, or a read of the resource, waits for servers: less than the timeouts of clients.
const WAIT_MAX: Duration = Duration::from_secs(15);
/// Maximum number of servers that are named; the others are counted.
const NAMED_SERVERS_MAX: usize = 20;

/// The entry for a list that lacks these servers; `None` if it lacks none. The reasons are left to the call: they change often, and
/// contain the servers' own words.
pub(super) fn entry(kind: ListKind, servers: &[&str]) -> Option<ExposedItem> {
    if servers.is_empty() {
        return None;
    }
    let (named, others) = servers.split_at(servers.len().min(NAMED_SERVERS_MAX));
    let mut names = named.join(", ");
    if !others.is_empty() {
        let _ = write!(names, " and {} more", others.len());
    }
    let description = |things: &str, remedy: &str| {
        format!(
            "This list lacks the {things} of servers that are still starting or have failed: {names}. If you need one of them, \
             {remedy}. It waits for them, and says why they are unavailable."
        )
    };
    let resource = |address_member: &str| {
        json!({
            address_member: RESOURCE,
            "name": TOOL,
            "title": "Unavailable servers",
            "description": description("resources", "read this resource"),
            "mimeType": "text/plain",
        })
    };
    let entry = match kind {
        ListKind::Tools => json!({
            "name": TOOL,
            "title": "Unavailable servers",
            "description": description("tools", "call this tool"),
            "inputSchema": { "type": "object", "properties": {} },
            "annotations": { "readOnlyHint": true },
        }),
        ListKind::Resources => resource("uri"),
        ListKind::ResourceTemplates => resource("uriTemplate"),
        ListKind::Prompts => return None,
    };
    Some(ExposedItem {
        name: None,
        text: entry.to_string().into(),
        place: 0,
    })
}

impl ListReader {
    /// Answers a call of the tool at an endpoint with these servers.
    pub(super) async fn report_unavailable(
        &self,
        servers: Vec<ServerName>,
        whose: &ListClient,
        client: Era,
    ) -> GatewayResponse {
        let mut lines = self
            .describe_unavailable(&[ListKind::Tools], servers, whose)
            .await;
        let which = if lines.is_empty() { "all" } else { "all other" };
        lines.push(format!(
            "The tools of {which} servers are listed now. If you do not see them, use find_tools and call_tool where you \
             have these, or ask the user to reconnect."
        ));
        let mut result = json!({ "content": [{ "type": "text", "text": lines.join("\n") }] });
        if client == Era::Modern {
            result["resultType"] = "complete".into();
        }
        GatewayResponse::Result(result.to_string().into())
    }

    /// Answers a read of the resource at an endpoint with these servers.
    pub(super) async fn read_unavailable(
        &self,
        servers: Vec<ServerName>,
        whose: &ListClient,
        client: Era,
    ) -> GatewayResponse {
        let kinds = [ListKind::Resources, ListKind::ResourceTemplates];
        let mut lines = self.describe_unavailable(&kinds, servers, whose).await;
        let which = if lines.is_empty() { "all" } else { "all other" };
        lines.push(format!("The resources of {which} servers are listed now."));
        let contents = json!([{ "uri": RESOURCE, "mimeType": "text/plain", "text": lines.join("\n") }]);
        let result = json!({ "contents": contents }).to_string();
        match client {
            Era::Legacy => GatewayResponse::Result(result.into()),
            Era::Modern => GatewayResponse::Result(bridge::completed(method::RESOURCES_READ, &result).into()),
        }
    }

    /// Waits for these lists of these servers. Returns a line for each server whose list is still missing.
    async fn describe_unavailable(
        &self,
        kinds: &[ListKind],
        mut servers: Vec<ServerName>,
        whose: &ListClient,
    ) -> Vec<String> {
        servers.retain(|server| {
            self.directory.knows(server.as_str()) && self.directory.shows(&whose.principal, server)
        });
        servers.sort();
        servers.dedup();
        let mut reads = Vec::new();
        for kind in kinds {
            reads.push(self.ask_for_lists(*kind, servers.clone(), Some(whose), WAIT_MAX));
        }
        let mut reasons = BTreeMap::new();
        for listing in join_all(reads).await.into_iter().flatten() {
            if let Err(missing) = listing.items {
                reasons.entry(listing.server).or_insert(missing.reason);
            }
        }
        let mut lines = Vec::new();
        for (server, reason) in reasons.iter().take(NAMED_SERVERS_MAX) {
            lines.push(format!("Server {server} is unavailable: {reason}"));
        }
        let unnamed = reasons.len() - lines.len();
        if unnamed > 0 {
            lines.push(format!("{unnamed} more servers are unavailable."));
        }
        lines
    }
}
