//! The tools that a person may use, as functions for a language model. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};
use troupe_protocol::mcp::names::listed_tool_name;

use troupe_providers::FunctionTool;
use troupe_tools::builtin::general;
use troupe_tools::document::ToolDocument;
use troupe_tools::{Arguments, SERVER_NAME};

/// The function that finds more tools. It replaces the built-in tool of this name, which cannot add to the offer.
pub const FIND_TOOLS: &str = "find_tools";
/// The function that calls a tool which is described in a message or a result.
pub const CALL_TOOL: &str = "call_tool";
pub const CALCULATE: &str = "troupe__calculate";
pub const SEARCH_DOCUMENTS: &str = "troupe__search_documents";
pub const READ_RESULT: &str = "troupe__read_result";
pub const QUERY_TABLES: &str = "troupe__query_tables";
pub const RUN_SCRIPT: &str = "troupe__run_script";
/// The JSON around each function.
const FRAME_BYTES: usize = 70;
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

/// The tool and the arguments that a call of this function means.
pub fn call_target<'a>(function: &'a str, arguments: &'a Arguments) -> (&'a str, &'a Arguments) {
    if function == CALL_TOOL
        && arguments.len() == 2
        && let Some(Value::String(name)) = arguments.get("name")
        && let Some(Value::Object(inner)) = arguments.get("arguments")
    {
        return (name, inner);
    }
    (function, arguments)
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

    /// The permitted general tools, which the router's index lacks.
    fn general(&self) -> impl Iterator<Item = (&String, &Arc<ToolDocument>)> {
        let tools = self.0.iter();
        tools.filter(|(_, tool)| general::tool(&tool.server, &tool.name).is_some())
    }

    /// The general tool that has most words of a search, more than half of them.
    pub fn general_for(&self, query: &str) -> Option<String> {
        let words = long_words(query);
        let count = |text: &str| words.iter().filter(|word| text.contains(*word)).count();
        let mut matches = Vec::new();
        for (name, tool) in self.general() {
            let found = count(&format!("{name} {}", tool.description.to_lowercase()));
            matches.push((found, count(name), name));
        }
        let (found, _, name) = matches.into_iter().max()?;
        (2 * found > words.len()).then(|| name.clone())
    }

    /// The same for a person's message. Its filler words are in any description, so one word must be of the tool's name.
    pub fn general_for_message(&self, message: &str) -> Option<String> {
        let name = self.general_for(message)?;
        let tool = self.get(&name)?;
        let is_named = long_words(message).iter().any(|word| tool.name.contains(word));
        is_named.then_some(name)
    }

    /// The general tools that a text names, as the notes on attachments and results do.
    pub fn general_named_in(&self, text: &str) -> Vec<String> {
        let mut named = Vec::new();
        for (name, tool) in self.general() {
            // Without its server, a name of one word is only a word.
            if text.contains(name) || (tool.name.contains('_') && text.contains(&tool.name)) {
                named.push(name.clone());
            }
        }
        named
    }

    pub fn function(&self, name: &str) -> Option<FunctionTool> {
        let Some(tool) = self.0.get(name) else {
            return loop_function(name);
        };
        Some(FunctionTool {
            name: name.to_owned(),
            description: tool.description.clone(),
            parameters: tool.input_schema.read(),
        })
    }

    /// A tool with its schema, for a message or a result.
    pub fn describe(&self, name: &str) -> Option<String> {
        let tool = self.0.get(name)?;
        let schema = tool.input_schema.read();
        Some(format!("## {name}\n{}\nArguments: {schema}", tool.description))
    }

    /// About how much of a request these functions take.
    pub fn bytes<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> usize {
        names.into_iter().filter_map(|name| self.bytes_of(name)).sum()
    }

    pub fn bytes_of(&self, name: &str) -> Option<usize> {
        match self.0.get(name) {
            Some(tool) => Some(FRAME_BYTES + name.len() + tool.description.len() + tool.input_schema.bytes()),
            None => Some(loop_function(name)?.bytes()),
        }
    }
}

fn long_words(text: &str) -> Vec<String> {
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words
        .filter(|word| word.len() >= WORD_BYTES_MIN)
        .map(str::to_lowercase)
        .collect()
}

/// The functions that the loop itself provides.
fn loop_function(name: &str) -> Option<FunctionTool> {
    let (description, parameters) = match name {
        FIND_TOOLS => (
            "Makes more tools available: those of the servers, and Troupe's own for scripts, tables, files, images, the screen and \
             earlier chats. Search before you say that something cannot be done.",
            json!({ "type": "object", "required": ["query"], "properties": {
                "query": { "type": "string", "description": "What the tool should do, in English; or the names of tools" },
                "server": { "type": "string", "description": "Search only this server, and list the names of all its tools" },
            } }),
        ),
        CALL_TOOL => (
            "Calls a tool that a message or a result has described.",
            json!({ "type": "object", "required": ["name", "arguments"], "properties": {
                "name": { "type": "string" },
                "arguments": { "type": "object", "additionalProperties": true },
            } }),
        ),
        _ => return None,
    };
    Some(FunctionTool {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_general_tool_is_found_by_its_words_and_by_its_name() {
        let tools = Toolset::of(general::tools().to_vec());
        let found = |query| tools.general_for(query);
        assert_eq!(
            found("search earlier chats").as_deref(),
            Some("troupe__search_chats")
        );
        assert_eq!(found(QUERY_TABLES).as_deref(), Some(QUERY_TABLES));
        assert_eq!(found("list vacation"), None);
        assert_eq!(tools.general_for_message("What is 6 * 7?"), None);
        assert_eq!(
            tools.general_for_message("What is on my screen?").as_deref(),
            Some("troupe__look_at_screen")
        );
        assert_eq!((found("weigh a sample"), found("")), (None, None));
        assert_eq!(
            tools.general_named_in("Wait, calculate, and then use query_tables or troupe__wait."),
            [QUERY_TABLES, "troupe__wait"]
        );
    }
}
