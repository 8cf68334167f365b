//! Names with `*`, which stands for any characters, or none.

pub use troupe_protocol::pattern::matches;

use crate::session::names;

/// Whether a name fits one of these patterns.
pub(super) fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, name))
}

/// Whether a pattern fits a tool: its name at its server, or the name that `/mcp` lists.
pub fn names_tool(pattern: &str, server: &str, tool: &str) -> bool {
    matches(pattern, tool)
        || without_server(pattern, server).is_some_and(|pattern| matches(pattern, tool))
        || (names::may_be_short_name(pattern) && names::listed_tool_name(server, tool) == pattern)
}

/// The `TOOL` of a pattern `SERVER__TOOL` that fits this server.
pub fn without_server<'a>(pattern: &'a str, server: &str) -> Option<&'a str> {
    let (_, tool) = names::split_name(pattern, |of_server| matches(of_server, server))?;
    Some(tool)
}
