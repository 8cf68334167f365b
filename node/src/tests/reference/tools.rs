//! `tools.md`, from the descriptions that the built-in server gives to clients.

use std::fmt::Write as _;

use troupe_tools::builtin;

use super::{compare_or_write, schema};

const INTRODUCTION: &str = "\
# Built-in tools

Every node has the server `troupe`. Its tools keep their names at `/mcp`, show only what the caller may see, and follow the
[rules](../rules.md). Each description below is the text that clients and language models get.
";

#[test]
fn the_page_has_every_built_in_tool() {
    let mut page = INTRODUCTION.to_owned();
    for tool in builtin::descriptions() {
        let name = tool["name"].as_str().unwrap();
        let effect = match tool["annotations"]["readOnlyHint"].as_bool() {
            Some(true) => "The tool is read-only.",
            _ => "The tool can change data.",
        };
        let _ = write!(page, "\n## {name}\n\n{}\n\n{effect}", schema::description(&tool));
        let arguments = schema::fields(&tool["inputSchema"], &tool["inputSchema"]);
        if arguments.is_empty() {
            page.push_str(" It has no arguments.\n");
        } else {
            let _ = write!(page, " Its arguments are:\n\n{arguments}");
        }
    }
    compare_or_write("tools.md", "actors/assistant/tools/src", &page);
}
