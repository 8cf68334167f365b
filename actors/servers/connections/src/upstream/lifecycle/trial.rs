//! The tools of a server in a connection test.

use std::sync::Arc;

use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{ListKind, ToolDescriptor};
use troupe_runtime::Deadline;

use crate::upstream::failure::TransportFailure;
use crate::upstream::failure::start_remedy;
use crate::upstream::pooled_server::lists::{ITEMS_MAX, PAGES_MAX, params_with_cursor, read_page};
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::dependencies::ConnectionDependencies;

/// The server's tools, from all pages of its list.
pub(in crate::upstream) async fn tools(
    connection: &Arc<Connection>,
    dependencies: &ConnectionDependencies,
    deadline: Deadline,
) -> Result<Vec<ToolDescriptor>, TransportFailure> {
    let method = ListKind::Tools.method();
    let mut tools = Vec::new();
    let mut cursor: Option<String> = None;
    for _ in 0..PAGES_MAX {
        let params = cursor.as_deref().and_then(params_with_cursor);
        let reply = connection
            .own_request(&dependencies.calls, method, params.as_deref(), deadline)
            .await;
        let reply = reply.map_err(|failure| failure.with_remedy(start_remedy(&dependencies.log)));
        let page = match reply? {
            RawReply::Result(result) => read_page(ListKind::Tools, &result),
            RawReply::Error(error) => {
                // A server without tools is valid; the answer shows that it works.
                let words =
                    ErrorObject::read(&error).map_or_else(|| error.get().to_owned(), |error| error.message);
                dependencies.log.note(&format!("{method} failed: {words}"));
                None
            }
        };
        let Some(page) = page else { break };
        tools.extend(page.items);
        let is_last = page.next_cursor == cursor || tools.len() >= ITEMS_MAX;
        match page.next_cursor {
            Some(next) if !is_last => cursor = Some(next),
            _ => break,
        }
    }
    Ok(tools)
}
