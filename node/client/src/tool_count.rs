//! The hint for a list of tools that is too long for some clients.

use std::time::Duration;

use crate::client::Client;
use crate::output::Output;

/// The lowest of the limits that clients and models are known to have: 100, 128 and 512.
const CLIENT_TOOLS_MAX: u64 = 100;
/// A hint must not delay a command that also works without a node.
const COUNT_TIMEOUT: Duration = Duration::from_secs(5);

/// Names `--tools-shown search` if the caller has more tools than some clients accept.
pub(crate) async fn note_many_tools(client: &Client, output: Output) {
    let query = [("limit", "1".to_owned())];
    let Ok(Ok(page)) = tokio::time::timeout(COUNT_TIMEOUT, client.get(&["tools"], &query)).await else {
        return;
    };
    let total = page["total"].as_u64().unwrap_or_default();
    if total > CLIENT_TOOLS_MAX {
        output.note(&format!(
            "note: Troupe has {total} tools, and some clients accept only {CLIENT_TOOLS_MAX}. With a key from \
             `troupe key add NAME --mine --tools-shown search`, a client sees two tools that find and call all others"
        ));
    }
}
