//! The person's tools, by what they do.

use std::sync::{Arc, OnceLock};

use serde_json::Value;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::text::{escape_markdown, shortened};
use troupe_router::responder::{ReadCall, Toolbox};
use troupe_tools::{SERVER_NAME, ToolDocument, results};

use super::abilities::{self, Ability};

/// Tools that are compared with the shapes for one message; each takes microseconds.
const TOOLS_MAX: usize = 5_000;
/// Longest error of a tool that an answer repeats, in characters.
const ERROR_CHARS_MAX: usize = 300;

pub struct Tools<'a> {
    pub node: &'a dyn Toolbox,
    able: OnceLock<Vec<(Ability, Arc<ToolDocument>)>>,
}

/// Why a tool has read nothing.
#[derive(Debug, Clone)]
pub struct Unread {
    /// As an answer names it.
    pub source: String,
    pub problem: Box<Problem>,
    /// Whether the tool itself answered with an error, as it does for a file that does not exist.
    pub is_of_tool: bool,
}

impl<'a> Tools<'a> {
    pub fn new(node: &'a dyn Toolbox) -> Self {
        Self {
            node,
            able: OnceLock::new(),
        }
    }

    /// The tools with this ability.
    pub fn all(&self, ability: Ability) -> Vec<&ToolDocument> {
        let able = self.able.get_or_init(|| {
            let tools = self.node.tools().iter().take(TOOLS_MAX);
            let tools = tools.filter(|tool| &*tool.server != SERVER_NAME);
            tools
                .filter_map(|tool| Some((abilities::ability_of(tool)?, Arc::clone(tool))))
                .collect()
        });
        able.iter()
            .filter(|(known, _)| *known == ability)
            .map(|(_, tool)| &**tool)
            .collect()
    }

    pub fn first(&self, ability: Ability) -> Option<&ToolDocument> {
        self.all(ability).into_iter().next()
    }

    /// The tool of a server with this ability.
    pub fn at(&self, server: &str, ability: Ability) -> Option<&ToolDocument> {
        self.all(ability).into_iter().find(|tool| &*tool.server == server)
    }

    /// A tool of the server `troupe`, if the person may use it here.
    pub fn built_in(&self, name: &str) -> Option<Arc<ToolDocument>> {
        self.node.tool(SERVER_NAME, name)
    }

    /// Calls a tool that changes nothing. Each value has the names that its argument may have, such as [`abilities::PATH`].
    ///
    /// # Errors
    /// When the tool takes other arguments, needs an approval, or fails.
    pub async fn read(&self, tool: &ToolDocument, values: &[(&[&str], Value)]) -> Result<ReadCall, Unread> {
        let unread = |problem, is_of_tool| Unread {
            source: format!("{}/{}", tool.server, escape_markdown(&tool.name)),
            problem: Box::new(problem),
            is_of_tool,
        };
        let unfit = || {
            unread(
                Problem::new(Code::ArgumentsInvalid, "the tool takes other arguments"),
                false,
            )
        };
        let arguments = abilities::arguments(tool, values).ok_or_else(unfit)?;
        let read = self
            .node
            .read(tool, arguments)
            .await
            .map_err(|problem| unread(problem, false))?;
        if results::is_error(&read.result) {
            let detail = escape_markdown(&shortened(read.text(), ERROR_CHARS_MAX));
            return Err(unread(Problem::new(Code::UpstreamError, detail), true));
        }
        Ok(read)
    }
}
