//! Registered MCP servers that read screens: Glazyr Viz, the server of a browser, or any other with suitable tools. The tools
//! are found by their descriptions, never by a fixed name, and called on behalf of the principal, with its rights.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::payload::{self, PayloadError};
use super::source::{CaptureRequest, CaptureResult, CaptureSource, SourceError};
use troupe_router::RouterHandle;
use troupe_runtime::Deadline;
use troupe_tool_calls::{CallFailure, ToolCaller};
use troupe_tools::Arguments;
use troupe_tools::SERVER_NAME;
use troupe_tools::document::ToolDocument;

/// The name of this source.
pub const NAME: &str = "servers";
/// Longest that a tool may take.
const CALL_TIMEOUT: Duration = Duration::from_secs(8);
/// Words in the descriptions of tools that describe a screen.
const TELLS: [&str; 9] = [
    "accessibility snapshot",
    "accessibility tree",
    "aria snapshot",
    "semantic tree",
    "vision buffer",
    "page snapshot",
    "dom snapshot",
    "peek vision",
    "visual context",
];
/// Words in the descriptions of tools that return a picture of a screen.
const SHOWS: [&str; 3] = ["screenshot", "screen capture", "capture the screen"];

/// Registered servers that see.
pub struct VisionServers {
    /// Those that may be asked; empty: every one.
    named: Vec<String>,
    router: RouterHandle,
    caller: Arc<dyn ToolCaller>,
}

/// What a tool can do for a look.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum VisionCapability {
    /// It tells what is there.
    Tells,
    /// It gives a picture.
    Shows,
}

impl VisionServers {
    /// These servers; none named: every one that has tools for it and says that they change nothing.
    pub fn new(named: Vec<String>, router: RouterHandle, caller: Arc<dyn ToolCaller>) -> Self {
        Self {
            named,
            router,
            caller,
        }
    }

    /// The tools that read screens, in the order of their servers; those that return text come before those that return pictures.
    fn tools(&self, principal: &Principal) -> Vec<(VisionCapability, Arc<ToolDocument>)> {
        let place = |tool: &ToolDocument| self.named.iter().position(|name| **name == *tool.server);
        let tools = self.router.tools(principal).into_iter();
        let mut fitting: Vec<_> = tools
            // `look_at_screen` would ask this source again.
            .filter(|tool| &*tool.server != SERVER_NAME)
            .filter(|tool| self.named.is_empty() || place(tool).is_some())
            .filter_map(|tool| Some((sight(&tool, !self.named.is_empty())?, tool)))
            .collect();
        fitting.sort_by_key(|(sight, tool)| {
            (
                place(tool),
                *sight,
                tool.server.clone(),
                !is_named_after_view(tool),
                tool.name.clone(),
            )
        });
        fitting
    }

    async fn see(&self, look: &CaptureRequest) -> Result<CaptureResult, SourceError> {
        let tools = self.tools(&look.principal);
        let first = tools.first();
        let (_, first) = first.ok_or(SourceError::Absent)?;
        let mut answer = self.ask(first, look).await?;
        if answer.seen.url.as_deref() == Some(payload::BLANK_PAGE) {
            return Err(SourceError::Nothing(format!(
                "the browser of server {} has no page open",
                first.server
            )));
        }
        // Its words may come from one tool, and its picture from another.
        let shows = |(sight, tool): &&(VisionCapability, Arc<ToolDocument>)| {
            *sight == VisionCapability::Shows && tool.server == first.server
        };
        if (look.want.frame || look.want.ocr)
            && answer.seen.picture.is_none()
            && let Some((_, tool)) = tools.iter().find(shows)
        {
            answer.seen.picture = self.ask(tool, look).await?.seen.picture;
        }
        let now: Timestamp = clock::now();
        let captured_at = answer.at.filter(|at| *at < now).unwrap_or(now);
        Ok(CaptureResult::New {
            source: first.server.to_string(),
            seen: Box::new(answer.seen),
            captured_at,
        })
    }

    async fn ask(
        &self,
        tool: &ToolDocument,
        look: &CaptureRequest,
    ) -> Result<payload::ToolObservation, SourceError> {
        let deadline = Deadline::within(CALL_TIMEOUT);
        let called = self.caller.call(
            &tool.server,
            &tool.name,
            Arguments::new(),
            &look.principal,
            deadline,
        );
        let result = called.await.map_err(|failure| call_failed(tool, failure))?;
        payload::read(&result).map_err(|error| match error {
            PayloadError::Failed(reason) => tool_failed(tool, reason),
            PayloadError::UnknownFormat => SourceError::UnknownResult {
                server: tool.server.to_string(),
                tool: tool.name.clone(),
            },
        })
    }
}

/// The error of a call without a result. Only the text of a JSON-RPC error does not name the server.
fn call_failed(tool: &ToolDocument, failure: CallFailure) -> SourceError {
    if failure.problem.code == Code::UpstreamError.to_string() {
        tool_failed(tool, failure.problem.detail)
    } else {
        SourceError::Unreachable(failure.problem.detail)
    }
}

fn tool_failed(tool: &ToolDocument, reason: String) -> SourceError {
    SourceError::ToolFailed {
        server: tool.server.to_string(),
        tool: tool.name.clone(),
        reason,
    }
}

impl CaptureSource for VisionServers {
    fn name(&self) -> &str {
        NAME
    }

    fn serves(&self, look: &CaptureRequest) -> bool {
        !self.tools(&look.principal).is_empty()
    }

    fn look<'a>(&'a self, look: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>> {
        Box::pin(self.see(look))
    }
}

/// What a tool can do for a look. It must need no arguments, and change nothing: where its server was named by the operator,
/// it is enough that it does not say it does.
fn sight(tool: &ToolDocument, is_named: bool) -> Option<VisionCapability> {
    let needs_arguments = tool.input_schema.read()["required"]
        .as_array()
        .is_some_and(|names| !names.is_empty());
    let is_harmless = tool.hints.read_only || (is_named && !tool.hints.says_it_changes);
    if needs_arguments || !is_harmless {
        return None;
    }
    let text = format!("{} {}", tool.name.replace(['_', '-'], " "), tool.description).to_lowercase();
    let says = |phrases: &[&str]| phrases.iter().any(|phrase| text.contains(phrase));
    match (says(&TELLS), says(&SHOWS)) {
        (true, _) => Some(VisionCapability::Tells),
        (_, true) => Some(VisionCapability::Shows),
        _ => None,
    }
}

/// Whether the tool's name ends as one of the phrases does. Other tools may only mention the view, as one that searches it does.
fn is_named_after_view(tool: &ToolDocument) -> bool {
    let name = tool.name.to_lowercase();
    let mut nouns = TELLS
        .iter()
        .chain(&SHOWS)
        .filter_map(|phrase| phrase.rsplit(' ').next());
    nouns.any(|noun| name.ends_with(noun))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use troupe_protocol::error::Problem;

    use super::*;
    use troupe_tools::document::ToolHints;

    fn tool(name: &str, description: &str, required: &[&str], read_only: bool) -> ToolDocument {
        ToolDocument {
            server: "s".into(),
            name: name.to_owned(),
            title: None,
            description: description.to_owned(),
            input_schema: json!({ "type": "object", "required": required }).into(),
            hints: ToolHints {
                read_only,
                ..ToolHints::default()
            },
        }
    }

    #[test]
    fn json_rpc_errors_are_reported_with_tool_and_server() {
        let peek = tool("peek", "The latest frame as text.", &[], true);
        let failure = |code, detail: &str| CallFailure {
            problem: Problem::new(code, detail),
            may_have_had_effects: false,
            is_retryable: false,
        };
        assert_eq!(
            call_failed(&peek, failure(Code::UpstreamError, "no session")).to_string(),
            "the tool peek of server s returned an error: no session"
        );
        assert_eq!(
            call_failed(&peek, failure(Code::ServerDisabled, "server s is disabled")).to_string(),
            "server s is disabled"
        );
    }

    #[test]
    fn screen_tools_are_detected_by_their_descriptions() {
        let peek = tool("peek_vision_buffer", "The latest frame as text.", &[], false);
        assert_eq!(
            (sight(&peek, true), sight(&peek, false)),
            (Some(VisionCapability::Tells), None)
        );
        let snapshot = "Capture accessibility snapshot of the current page, this is better than screenshot";
        assert_eq!(
            sight(&tool("browser_snapshot", snapshot, &[], true), false),
            Some(VisionCapability::Tells)
        );
        let shot = tool(
            "browser_take_screenshot",
            "Take a screenshot of the current page.",
            &[],
            true,
        );
        assert_eq!(sight(&shot, false), Some(VisionCapability::Shows));
        let other = tool("screenshot_site", "Take a screenshot of a site.", &["url"], true);
        assert_eq!(sight(&other, true), None);
    }
}
