//! A turn in the format of a chat completion. Pure: takes events of the conversation, returns chunks or one completion.
//!
//! Steps are sent as `reasoning_content`, which chat programs show as thinking, and for programs in the member `troupe` beside
//! the choices. They are never sent as `tool_calls`, which would ask the client to make the calls.

use std::collections::BTreeSet;

use serde_json::Value;
use troupe_protocol::{
    conversation::{ConversationEvent, ToolCall, Turn, TurnStatus},
    language_model::ModelUsage,
    openai::chat::{
        Activity, AssistantMessage, CallMade, Chunk, ChunkChoice, Completion, CompletionChoice, Delta, Usage,
    },
    text::shortened,
};

const STOP: &str = "stop";
/// Maximum length of arguments in lines for people, in characters; programs get the complete arguments.
const ARGUMENTS_CHARS_MAX: usize = 400;

/// The common members of all chunks of an answer.
#[derive(Debug, Clone)]
pub struct ChunkHead {
    /// `chatcmpl-…`
    pub id: String,
    /// The start time, in seconds since 1970.
    pub created: i64,
    /// The model.
    pub model: String,
    /// Size of the question in bytes.
    pub prompt_bytes: u64,
    /// Number of functions of the client. The answer says that they are not called here.
    pub functions: usize,
}

/// Writes a turn as chunks.
#[derive(Debug)]
pub struct ChunkEncoder {
    head: ChunkHead,
    includes_usage: bool,
    /// The text that was sent.
    sent: String,
    /// Its length in UTF-16 code units.
    units: usize,
    noted: SentSteps,
}

/// The steps that were sent.
#[derive(Debug, Default)]
struct SentSteps {
    routes: usize,
    calls_started: usize,
    /// By position, because several calls run at the same time.
    calls_ended: BTreeSet<usize>,
}

/// A step, for people and for programs.
struct StepNote {
    line: String,
    activity: Activity,
}

impl ChunkEncoder {
    /// Writes chunks with this head; `includes_usage` adds the token counts at the end.
    pub fn new(head: ChunkHead, includes_usage: bool) -> Self {
        Self {
            head,
            includes_usage,
            sent: String::new(),
            units: 0,
            noted: SentSteps::default(),
        }
    }

    /// The first chunks.
    pub fn opening(&self) -> Vec<Chunk> {
        let first = Delta {
            role: Some("assistant"),
            content: Some(String::new()),
            ..Delta::default()
        };
        let mut chunks = vec![self.chunk(first, None, None)];
        chunks.extend(ignored(&self.head).map(|line| self.chunk(thinking(line), None, None)));
        chunks
    }

    /// The chunks for a change of the turn. The end of the turn adds the rest of the answer and the last chunks.
    pub fn on(&mut self, event: &ConversationEvent) -> Vec<Chunk> {
        match event {
            ConversationEvent::TurnStarted { turn } | ConversationEvent::TurnChanged { turn } => {
                self.notes(turn)
            }
            ConversationEvent::AnswerChunk { offset, text, .. } if *offset as usize == self.units => {
                vec![self.answer(text.clone())]
            }
            // Already sent, or after a gap, which the end of the turn closes.
            ConversationEvent::AnswerChunk { .. } => Vec::new(),
            ConversationEvent::TurnEnded { turn } => {
                let mut chunks = self.notes(turn);
                let rest = rest_of(&turn.answer, &self.sent);
                if !rest.is_empty() {
                    chunks.push(self.answer(rest));
                }
                chunks.extend(self.closing(&turn.answer, turn.usage.as_deref(), Some(ended(turn))));
                chunks
            }
            ConversationEvent::SummaryChanged { .. } | ConversationEvent::Deleted => Vec::new(),
        }
    }

    /// All chunks of an answer that needed no turn.
    pub fn text(mut self, answer: String, usage: Option<&ModelUsage>) -> Vec<Chunk> {
        let mut chunks = self.opening();
        chunks.push(self.answer(answer.clone()));
        chunks.extend(self.closing(&answer, usage, None));
        chunks
    }

    fn closing(&self, answer: &str, model: Option<&ModelUsage>, ended: Option<Activity>) -> Vec<Chunk> {
        let mut chunks = vec![self.chunk(Delta::default(), Some(STOP), ended)];
        if self.includes_usage {
            let mut usage = self.chunk(Delta::default(), None, None);
            usage.choices.clear();
            usage.usage = Some(Some(Usage::new(
                model,
                self.head.prompt_bytes,
                answer.len() as u64,
            )));
            chunks.push(usage);
        }
        chunks
    }

    fn notes(&mut self, turn: &Turn) -> Vec<Chunk> {
        let notes = self.noted.news(turn);
        notes
            .into_iter()
            .map(|note| self.chunk(thinking(note.line), None, Some(note.activity)))
            .collect()
    }

    fn answer(&mut self, text: String) -> Chunk {
        self.units += text.encode_utf16().count();
        self.sent.push_str(&text);
        let delta = Delta {
            content: Some(text),
            ..Delta::default()
        };
        self.chunk(delta, None, None)
    }

    fn chunk(&self, delta: Delta, finish_reason: Option<&'static str>, troupe: Option<Activity>) -> Chunk {
        let choice = ChunkChoice {
            index: 0,
            delta,
            logprobs: None,
            finish_reason,
        };
        Chunk {
            id: self.head.id.clone(),
            object: "chat.completion.chunk",
            created: self.head.created,
            model: self.head.model.clone(),
            choices: vec![choice],
            usage: self.includes_usage.then_some(None),
            troupe,
        }
    }
}

/// A completed turn as one response.
pub fn completion(head: ChunkHead, turn: &Turn) -> Completion {
    let news = SentSteps::default().news(turn);
    let lines: Vec<String> = ignored(&head)
        .into_iter()
        .chain(news.into_iter().map(|note| note.line))
        .collect();
    let reasoning = (!lines.is_empty()).then(|| lines.concat());
    whole(
        head,
        turn.answer.clone(),
        turn.usage.as_deref(),
        reasoning,
        Some(ended(turn)),
    )
}

/// A response that needed no turn.
pub fn text_completion(head: ChunkHead, answer: String, usage: Option<&ModelUsage>) -> Completion {
    whole(head, answer, usage, None, None)
}

fn whole(
    head: ChunkHead,
    answer: String,
    model: Option<&ModelUsage>,
    reasoning: Option<String>,
    ended: Option<Activity>,
) -> Completion {
    let usage = Usage::new(model, head.prompt_bytes, answer.len() as u64);
    let message = AssistantMessage {
        role: "assistant",
        content: answer,
        refusal: None,
        reasoning_content: reasoning,
    };
    let choice = CompletionChoice {
        index: 0,
        message,
        logprobs: None,
        finish_reason: STOP,
    };
    Completion {
        usage,
        troupe: ended,
        id: head.id,
        object: "chat.completion",
        created: head.created,
        model: head.model,
        choices: [choice],
    }
}

impl SentSteps {
    /// The steps since the last call.
    fn news(&mut self, turn: &Turn) -> Vec<StepNote> {
        let mut notes = Vec::new();
        for route in turn.route.iter().chain(&turn.further_routes).skip(self.routes) {
            self.routes += 1;
            notes.push(StepNote {
                line: format!("{}\n", route.why),
                activity: Activity::RouteChosen {
                    server: route.server.clone(),
                    tool: route.tool.clone(),
                    decision: route.decision.to_string(),
                    confidence: route.confidence,
                    why: route.why.clone(),
                },
            });
        }
        for (place, call) in turn.calls.iter().enumerate() {
            if place >= self.calls_started {
                self.calls_started = place + 1;
                notes.push(started(call));
            }
            if call.is_over() && self.calls_ended.insert(place) {
                notes.push(over(call));
            }
        }
        notes
    }
}

fn started(call: &ToolCall) -> StepNote {
    let arguments = shortened(&call.arguments.to_string(), ARGUMENTS_CHARS_MAX);
    StepNote {
        line: format!("→ {}/{} {arguments}\n", call.server, call.tool),
        activity: Activity::CallStarted {
            server: call.server.clone(),
            tool: call.tool.clone(),
            arguments: call.arguments.clone(),
        },
    }
}

fn over(call: &ToolCall) -> StepNote {
    let how = if call.failed { " failed" } else { "" };
    let time = call
        .duration_ms
        .map_or_else(String::new, |duration_ms| format!(" {duration_ms} ms"));
    StepNote {
        line: format!("← {}/{}{how}{time}{}\n", call.server, call.tool, file_lines(call)),
        activity: Activity::CallEnded {
            server: call.server.clone(),
            tool: call.tool.clone(),
            failed: call.failed,
            duration_ms: call.duration_ms,
        },
    }
}

fn ended(turn: &Turn) -> Activity {
    let made = |call: &ToolCall| CallMade {
        server: call.server.clone(),
        tool: call.tool.clone(),
        arguments: call.arguments.clone(),
        failed: call.failed,
        duration_ms: call.duration_ms,
        files: call.files.clone(),
    };
    Activity::Ended {
        turn_id: turn.id,
        correlation_id: turn.correlation_id,
        status: turn.status.to_string(),
        calls: turn.calls.iter().map(made).collect(),
        problem: turn.problem.as_ref().map(|problem| problem.code.clone()),
    }
}

fn ignored(head: &ChunkHead) -> Option<String> {
    (head.functions > 0).then(|| {
        format!(
            "Client-side functions are not supported; {} ignored.\n",
            head.functions
        )
    })
}

fn thinking(line: String) -> Delta {
    Delta {
        reasoning_content: Some(line),
        ..Delta::default()
    }
}

/// The part of an answer that is not sent yet.
pub fn rest_of(answer: &str, sent: &str) -> String {
    match answer.strip_prefix(sent) {
        Some(rest) => rest.to_owned(),
        // The model has repeated itself; the answer omits the repetition.
        None if !answer.is_empty() && sent.starts_with(answer) => String::new(),
        // The model's thoughts were sent before the answer.
        None if !answer.is_empty() && sent.ends_with(answer) => String::new(),
        // Another node has continued with another text, which is sent from the beginning.
        None => format!("\n\n{answer}"),
    }
}

/// The result of a call in words, with the addresses of its files.
pub fn output_of(call: &ToolCall) -> Option<String> {
    Some(text_of_result(call.result.as_ref()?) + &file_lines(call))
}

/// A further line for each file of a call.
fn file_lines(call: &ToolCall) -> String {
    let mut lines = String::new();
    for file in &call.files {
        lines += &format!("\nFile {}: /api/v1/documents/{}/file", file.name, file.id);
    }
    lines
}

/// Whether a call gets no further event in this response. A script that waits for an approval has no result yet.
pub fn is_closed(call: &ToolCall, turn: &Turn) -> bool {
    call.is_over() || turn.status == TurnStatus::ApprovalNeeded
}

/// The texts of a `CallToolResult`; without texts, the whole result as JSON.
fn text_of_result(result: &Value) -> String {
    let parts = result
        .get("content")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let texts = parts.filter_map(|part| part.get("text")?.as_str());
    let text = texts.collect::<Vec<_>>().join("\n");
    if text.is_empty() { result.to_string() } else { text }
}

#[cfg(test)]
mod tests;
