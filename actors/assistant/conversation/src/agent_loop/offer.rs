//! The tools that a language model is offered: all that the person may use, if they fit; otherwise the best tools for the
//! first message, and what the model finds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::json;
use troupe_protocol::mcp::names::listed_tool_name;

use super::budget::RequestBudget;
use troupe_providers::FunctionTool;
use troupe_tools::SERVER_NAME;
use troupe_tools::document::ToolDocument;

/// The function that finds more tools. It replaces the built-in tool of this name, which cannot add to the offer.
pub const FIND_TOOLS: &str = "find_tools";
pub const READ_RESULT: &str = "troupe__read_result";
pub const QUERY_TABLES: &str = "troupe__query_tables";
pub const RUN_SCRIPT: &str = "troupe__run_script";
pub const FOR_ATTACHMENTS: [&str; 3] = [QUERY_TABLES, "troupe__read_document", "troupe__search_documents"];
/// Useful for any subject, so no search for a message would find them.
pub const GENERAL: [&str; 12] = [
    READ_RESULT,
    QUERY_TABLES,
    RUN_SCRIPT,
    "troupe__calculate",
    "troupe__search_documents",
    "troupe__read_document",
    "troupe__create_file",
    "troupe__wait",
    "troupe__read_resource",
    "troupe__look_at_picture",
    "troupe__look_at_screen",
    "troupe__search_chats",
];
/// OpenAI accepts no more functions in a request.
const FUNCTIONS_MAX: usize = 128;
/// The JSON around each function.
const FRAME_BYTES: usize = 70;
const FIND_TOOLS_BYTES: usize = 330;
/// Tools that stand for a server without a description.
const EXAMPLES_MAX: usize = 6;
/// Shorter words of a search say nothing about a tool.
const WORD_BYTES_MIN: usize = 4;

/// The name under which a model knows a tool. A call of an unknown function has no server.
pub fn function_name(server: &str, tool: &str) -> String {
    if server.is_empty() {
        tool.to_owned()
    } else {
        listed_tool_name(server, tool)
    }
}

/// The tools that a person may use, by the names of their functions.
pub struct Toolset(BTreeMap<String, Arc<ToolDocument>>);

impl Toolset {
    pub fn of(tools: Vec<Arc<ToolDocument>>) -> Self {
        let tools = tools
            .into_iter()
            .filter(|tool| !tool.hints.is_hidden_from_models)
            .filter(|tool| (&*tool.server, tool.name.as_str()) != (SERVER_NAME, FIND_TOOLS));
        Self(
            tools
                .map(|tool| (function_name(&tool.server, &tool.name), tool))
                .collect(),
        )
    }

    pub fn get(&self, name: &str) -> Option<&Arc<ToolDocument>> {
        self.0.get(name)
    }

    pub fn names(&self) -> impl ExactSizeIterator<Item = &String> {
        self.0.keys()
    }

    pub fn servers(&self) -> BTreeSet<&str> {
        self.0.values().map(|tool| &*tool.server).collect()
    }

    pub fn names_at(&self, server: &str) -> Vec<String> {
        let tools = self.0.iter().filter(|(_, tool)| &*tool.server == server);
        tools.map(|(name, _)| name.clone()).collect()
    }

    /// Some tools of a server, from all over its list.
    pub fn examples_at(&self, server: &str) -> String {
        let tools = self.0.values().filter(|tool| &*tool.server == server);
        let names: Vec<&str> = tools.map(|tool| tool.name.as_str()).collect();
        let step = names.len().div_ceil(EXAMPLES_MAX).max(1);
        let examples: Vec<&str> = names.into_iter().step_by(step).collect();
        examples.join(", ") + if step > 1 { ", …" } else { "" }
    }

    /// The general tool that is not offered and has most words of a search, at least half of them. The index lacks these tools.
    pub fn general_for(&self, query: &str, offered: &[String]) -> Option<String> {
        let query = query.to_lowercase();
        let words = query.split(|letter: char| !letter.is_alphanumeric());
        let words: Vec<&str> = words.filter(|word| word.len() >= WORD_BYTES_MIN).collect();
        let count = |text: &str| words.iter().filter(|word| text.contains(**word)).count();
        let mut matches = Vec::new();
        for name in GENERAL.map(str::to_owned) {
            if let Some(tool) = self.get(&name)
                && !offered.contains(&name)
            {
                let found = count(&format!("{name} {}", tool.description.to_lowercase()));
                matches.push((found, count(&name), name));
            }
        }
        let (found, _, name) = matches.into_iter().max()?;
        (found > 0 && 2 * found >= words.len()).then_some(name)
    }

    /// All names, if the tools fit into the budget.
    pub fn all_within(&self, budget: RequestBudget) -> Option<Vec<String>> {
        let fits = self.0.len() < FUNCTIONS_MAX && self.bytes(self.0.keys()) <= budget.tools_bytes();
        fits.then(|| self.0.keys().cloned().collect())
    }

    pub fn function(&self, name: &str) -> Option<FunctionTool> {
        if name == FIND_TOOLS {
            return Some(find_tools());
        }
        self.0.get(name).map(|tool| FunctionTool {
            name: name.to_owned(),
            description: tool.description.clone(),
            parameters: tool.input_schema.read(),
        })
    }

    /// About how much of a request these functions take.
    pub fn bytes<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> usize {
        names.into_iter().filter_map(|name| self.bytes_of(name)).sum()
    }

    fn bytes_of(&self, name: &str) -> Option<usize> {
        let own_bytes = match self.0.get(name) {
            Some(tool) => tool.description.len() + tool.input_schema.bytes(),
            None if name == FIND_TOOLS => FIND_TOOLS_BYTES,
            None => return None,
        };
        Some(FRAME_BYTES + name.len() + own_bytes)
    }

    /// Adds tools that may be useful, as far as there is room.
    pub fn suggest(&self, offered: &mut Vec<String>, names: &[String], budget: RequestBudget) {
        self.add_within(offered, names, (budget.tools_bytes(), FUNCTIONS_MAX * 2 / 3));
    }

    /// Adds tools that the model needs. Only if there is no room, those that were offered first make way.
    pub fn require(&self, offered: &mut Vec<String>, names: &[String], budget: RequestBudget) {
        let room = (budget.tools_bytes() * 3 / 2, FUNCTIONS_MAX);
        self.add_within(offered, names, (usize::MAX, usize::MAX));
        if offered.len() <= room.1 && self.bytes(&*offered) <= room.0 {
            return;
        }
        let mut before = std::mem::replace(offered, vec![FIND_TOOLS.to_owned()]);
        before.reverse();
        // The best match is offered however large it is.
        self.add_within(offered, &names[..names.len().min(1)], (usize::MAX, usize::MAX));
        self.add_within(offered, names, room);
        self.add_within(offered, &before, (room.0 / 2, room.1 / 2));
    }

    fn add_within(
        &self,
        offered: &mut Vec<String>,
        names: &[String],
        (bytes_max, count_max): (usize, usize),
    ) {
        let mut bytes = self.bytes(&*offered);
        for name in names {
            let Some(own_bytes) = self.bytes_of(name) else {
                continue;
            };
            if offered.contains(name) {
                continue;
            }
            let with_it = bytes + own_bytes;
            if with_it <= bytes_max && offered.len() < count_max {
                offered.push(name.clone());
                bytes = with_it;
            }
        }
    }
}

fn find_tools() -> FunctionTool {
    FunctionTool {
        name: FIND_TOOLS.to_owned(),
        description:
            "Makes more tools of the servers available. Search before you say that something cannot be done."
                .to_owned(),
        parameters: json!({ "type": "object", "required": ["query"], "properties": {
            "query": { "type": "string", "description": "What the tool should do, in English" },
            "server": { "type": "string", "description": "Search only this server, and list the names of all its tools" },
        } }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Room for about ten tools.
    const BUDGET: RequestBudget = RequestBudget { bytes: 30_000 };

    fn toolset(count: usize) -> Toolset {
        let tool = |number| ToolDocument {
            server: "s".into(),
            name: format!("t{number}"),
            title: None,
            description: "d".repeat(900),
            input_schema: json!({"type": "object"}).into(),
            hints: Default::default(),
        };
        Toolset::of((0..count).map(tool).map(Arc::new).collect())
    }

    fn names(numbers: std::ops::Range<usize>) -> Vec<String> {
        numbers.map(|number| format!("s__t{number}")).collect()
    }

    #[test]
    fn a_general_tool_that_is_not_offered_is_found() {
        let tools = Toolset::of(troupe_tools::builtin::general::tools().to_vec());
        let found = |query| tools.general_for(query, &[READ_RESULT.to_owned()]);
        assert_eq!(
            found("search earlier chats").as_deref(),
            Some("troupe__search_chats")
        );
        assert_eq!(found(QUERY_TABLES).as_deref(), Some(QUERY_TABLES));
        assert_eq!((found("weigh a sample"), found("")), (None, None));
    }

    #[test]
    fn the_offer_grows_until_a_needed_tool_has_no_room() {
        assert_eq!(toolset(9).all_within(BUDGET), Some(names(0..9)));
        let tools = toolset(50);
        assert_eq!(tools.all_within(BUDGET), None);
        let mut offered = Vec::new();
        tools.suggest(&mut offered, &names(0..30), BUDGET);
        assert_eq!(offered, names(0..10));
        tools.require(&mut offered, &names(8..14), BUDGET);
        assert_eq!(offered, names(0..14));
        tools.require(&mut offered, &names(40..45), BUDGET);
        assert_eq!(
            offered[..7],
            [vec![FIND_TOOLS.to_owned()], names(40..45), names(13..14)].concat()
        );
    }
}
