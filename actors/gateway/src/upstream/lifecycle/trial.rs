//! The tools of a server in a connection test.

use std::sync::Arc;

use tokio::time::timeout_at;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{ClientCapabilities, ListKind, ToolDescriptor};
use troupe_runtime::Deadline;

use super::connect::ConnectionDependencies;
use crate::upstream::call::calls::NewCall;
use crate::upstream::call::lists::{ITEMS_MAX, PAGES_MAX, params_with_cursor, read_page};
use crate::upstream::error::Failure;
use crate::upstream::transport::connection::{Call, Connection};

/// The server's tools, from all pages of its list.
pub(in crate::upstream) async fn tools(
    connection: &Arc<Connection>,
    dependencies: &ConnectionDependencies,
    deadline: Deadline,
) -> Result<Vec<ToolDescriptor>, Failure> {
    let method = ListKind::Tools.method();
    let client = ClientCapabilities::default();
    let mut tools = Vec::new();
    let mut cursor: Option<String> = None;
    for _ in 0..PAGES_MAX {
        let params = cursor.as_deref().and_then(params_with_cursor);
        let open = dependencies.calls.begin(NewCall::own(method))?;
        let call = Call {
            id: open.id,
            method,
            name: None,
            params: params.as_deref(),
            client: &client,
            wants_progress: false,
            mirrors: None,
            timeout: None,
            deadline,
            trace: None,
            caller: None,
        };
        let reply = timeout_at(deadline.instant(), connection.call(&call)).await;
        let reply = reply.unwrap_or_else(|_| {
            Err(Failure::Lost(
                "the server did not return its list of tools in time".into(),
            ))
        });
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
