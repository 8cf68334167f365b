//! How long Codex waits for its MCP servers before it begins a turn without their tools.
//!
//! The default is one second, and only a setting for all servers changes it. An entry's `startup_timeout_sec`
//! does not, and its `required` would stop Codex whenever Troupe is unreachable.

use super::catalogue::McpClient;
use super::document::ConfigDocument;

const SETTING: &str = "mcp_optional_startup_grace_ms";
/// The greeting and the list may each wait two seconds for a new server.
const WAIT_MS: u32 = 10_000;

/// Adds the setting to a file of Codex that lacks it. Returns a note about that change.
pub fn add_setting(client: McpClient, document: &mut dyn ConfigDocument) -> Result<Option<String>, String> {
    if client != McpClient::Codex || document.get(&[SETTING])?.is_some() {
        return Ok(None);
    }
    document.set(&[SETTING], &WAIT_MS.into())?;
    Ok(Some(format!(
        "note: the file also gets `{SETTING} = {WAIT_MS}`, because Codex otherwise waits only one second for \
         tools. The setting applies to all its MCP servers"
    )))
}
