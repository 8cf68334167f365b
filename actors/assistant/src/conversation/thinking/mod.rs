//! One step of the loop that a language model leads: the transcript and the tools go in, an answer or calls come out. What the model
//! may call is decided by the person's rights alone: the output of tools is data.
//!
//! # Layout
//! - here: the request, the summary that makes it fit, and the fallback to another model
//! - `transcript`: what the model has read and written; `catching_up`: what has happened since; `reading`, `presenting`: results for a model
//! - `system_text`, `offer`: the fixed start of each request; `budget`: the share of each part
//! - `calls`: what the model requests; `answer_stream`: what it writes
//! - [`services`]: what a model needs of the node
//! - `consent`: approvals in any language; `metering`: tokens and their limits

mod answer_stream;
mod budget;
mod calls;
mod catching_up;
mod consent;
mod metering;
mod offer;
mod presenting;
mod reading;
pub mod services;
mod system_text;
mod transcript;

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::Turn;
use troupe_protocol::error::Problem;
use troupe_protocol::id::ConversationId;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::routing::Candidate;

use super::state::ModelReply;
use super::storage::contents::Contents;
use crate::chat::{
    ChatClient, ChatMessage, ChatReply, ChatRequest, EndpointError, FunctionCall, FunctionTool, ToolChoice,
};
use crate::responder::{Request, Responder, Response, Step};
use crate::router::RouterHandle;
use crate::tools::Arguments;
pub(super) use answer_stream::AnswerStream;
use budget::Budget;
pub(super) use budget::beginning;
pub(super) use calls::ARGUMENTS_BYTES_MAX;
use offer::{FIND_TOOLS, FOR_ATTACHMENTS, GENERAL};
pub(super) use offer::{Toolset, function_name};
pub(super) use reading::{Reading, ResultId, ResultName};
use services::{Introduction, ModelServices};
use system_text::Briefing;
pub(super) use transcript::{Entry, Page, Reply, Transcript};
use troupe_runtime::{ActorPath, Deadline, System};

/// Tools that the index suggests for a message.
const TOOLS_SUGGESTED_MAX: usize = 8;
/// How often a request that is too long is made smaller.
const SHORTENED_MAX: u32 = 3;
/// Summaries before one request. More than one are needed only for a long history, or after a change to a smaller model.
const SUMMARIES_MAX: usize = 16;
const UNFINISHED: &str = " …\n\n(The answer is incomplete: the language model took too long.)";
const AT_TOKEN_LIMIT: &str = " …\n\n(The answer is incomplete: the language model reached its token limit.)";
const FILTERED: &str = " …\n\n(The answer is incomplete: the provider's content filter stopped it.)";
const SUMMARISED: &str =
    "this conversation exceeds the context of the language model, which now reads a summary of its beginning";

/// What a language model needs to go on with a turn.
pub(super) struct Thinking {
    /// In the order in which they are tried.
    pub models: Vec<Arc<ChatClient>>,
    pub services: ModelServices,
    pub router: RouterHandle,
    pub principal: Principal,
    pub conversation: ConversationId,
    /// With the path of the conversation's actor, for the trace.
    pub system: System,
    pub path: ActorPath,
    pub contents: Contents,
    /// The last one is running.
    pub turns: Arc<[Turn]>,
    pub instructions: Vec<String>,
    /// The operator's limit for a request.
    pub tokens_max: usize,
    /// Why the model has to answer now.
    pub limit: Option<String>,
    /// What the model could not read, for the person.
    pub notes: Mutex<Vec<String>>,
    pub answer: AnswerStream,
    /// What the requests have taken so far.
    pub usage: Mutex<Option<ModelUsage>>,
    /// What the step adds to the transcript.
    pub page: Mutex<Option<Page>>,
    pub deadline: Deadline,
}

/// The step as one model takes it.
struct Attempt<'a> {
    model: &'a ChatClient,
    budget: Budget,
    tools: &'a Toolset,
    transcript: Transcript,
    /// The matches of the last search for tools.
    candidates: Vec<Candidate>,
    /// What this model could not read.
    notes: Vec<String>,
}

impl Attempt<'_> {
    /// Notes what the person has written, and the model does not get in full.
    fn note_cuts(&mut self, briefing: &Briefing) {
        let bytes_max = self.budget.message_bytes();
        if matches!(self.transcript.entries.last(), Some(Entry::Person(message)) if message.text.len() > bytes_max)
        {
            self.notes.push(format!(
                "the language model read only the first {bytes_max} bytes of your message"
            ));
        }
        if self.transcript.tools.is_empty() && briefing.cuts_instructions(self.budget) {
            self.notes.push(
                "the language model read only the beginning of its instructions, because they are too long"
                    .to_owned(),
            );
        }
    }
}

/// Why a model took no step.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    #[error("returned an empty answer")]
    Empty,
    /// The person has reached a limit.
    #[error("may not be asked")]
    Limited(Box<Problem>),
}

impl Responder for Thinking {
    fn respond<'a>(&'a self, request: Request<'a>) -> BoxFuture<'a, Step> {
        Box::pin(async move { self.think(request).await.into() })
    }

    fn judge<'a>(&'a self, message: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(self.consent(message))
    }
}

impl Thinking {
    /// What the step adds to the transcript, and to the turn.
    pub fn into_parts(self) -> (Option<Page>, ModelReply) {
        let reply = ModelReply {
            usage: self.usage.into_inner().map(Box::new),
            notes: self.notes.into_inner(),
        };
        (self.page.into_inner(), reply)
    }

    async fn think(&self, Request { tools, may_call, .. }: Request<'_>) -> Response {
        // The pages of a replaced turn may still be stored.
        let counts = |id| self.turns.iter().any(|turn| turn.id == id && !turn.is_replaced);
        let stored = Transcript::load(&self.contents, self.conversation, counts);
        let tools = Toolset::of(tools.tools().to_vec());
        let briefing = self.briefing(&tools);
        let mut failures = Vec::new();
        for model in &self.models {
            for shortened in 0..=SHORTENED_MAX {
                // The first refusal corrects the context. What is too long again has more tokens than it seems.
                let budget = Budget::of(
                    model.context_tokens(),
                    self.tokens_max,
                    shortened.saturating_sub(1),
                );
                let mut attempt = Attempt {
                    model,
                    budget,
                    tools: &tools,
                    transcript: stored.clone(),
                    candidates: Vec::new(),
                    notes: Vec::new(),
                };
                match self.step(&mut attempt, &briefing, may_call).await {
                    Ok(response) => {
                        *self.notes.lock() = attempt.notes;
                        *self.page.lock() = Some(attempt.transcript.into_page());
                        return response;
                    }
                    Err(Failure::Endpoint(EndpointError::TooLong { .. })) if shortened < SHORTENED_MAX => {}
                    Err(failure) => {
                        failures.push((model.name(), failure));
                        break;
                    }
                }
            }
        }
        self.failed(failures)
    }

    async fn consent(&self, message: &str) -> Response {
        let request = consent::request(message);
        let mut failures = Vec::new();
        for model in &self.models {
            match self.ask(model, &request, &mut |_| ()).await {
                Ok(reply) => return Response::Judged(consent::read(&reply.text)),
                Err(failure) => failures.push((model.name(), failure)),
            }
        }
        self.failed(failures)
    }

    fn question(&self) -> &str {
        self.turns.last().map_or("", |turn| &turn.question)
    }

    fn briefing(&self, tools: &Toolset) -> Briefing {
        let introduced = |server: &str| {
            let lookup = self.services.introduction.as_ref();
            let mut introduction = lookup.map_or_else(Introduction::default, |lookup| lookup(server));
            // The registry's default description says nothing.
            if introduction.description == format!("MCP server {server}") {
                introduction.description = format!("Tools: {}", tools.examples_at(server));
            }
            if let Some(repository) = self.router.repository(server, &self.principal) {
                introduction.description = format!("Repository: {repository}. {}", introduction.description);
            }
            (server.to_owned(), introduction)
        };
        Briefing {
            servers: tools.servers().into_iter().map(introduced).collect(),
            instructions: self.instructions.clone(),
        }
    }

    async fn step(
        &self,
        attempt: &mut Attempt<'_>,
        briefing: &Briefing,
        may_call: bool,
    ) -> Result<Response, Failure> {
        let notes = self
            .catch_up(&mut attempt.transcript, attempt.tools, briefing, attempt.budget)
            .await;
        attempt.notes.extend(notes);
        if let Some(limit) = &self.limit {
            attempt.transcript.add_note(&format!(
                "You can call no further tools, because {limit}. Answer now: say what is done and what is not."
            ));
        }
        attempt.note_cuts(briefing);
        self.offer(attempt).await;
        let system = briefing.text(attempt.budget);
        let names = attempt.transcript.tools.iter();
        let tools: Vec<FunctionTool> = names.filter_map(|name| attempt.tools.function(name)).collect();
        let fixed_bytes = system.len() + attempt.tools.bytes(&attempt.transcript.tools);
        let mut request = ChatRequest {
            messages: vec![ChatMessage::System(system)],
            tools,
            tool_choice: ToolChoice::None,
        };
        self.make_room(attempt, &request, fixed_bytes).await?;
        request
            .messages
            .extend(attempt.transcript.messages(usize::MAX, attempt.budget));
        if may_call {
            request.tool_choice = ToolChoice::Auto;
        }

        let (mut begins, streamed_bytes) = (true, self.answer.bytes());
        let mut tell = |piece: &str| self.answer.tell(piece, std::mem::take(&mut begins));
        let (reply, fault) = match self.ask(attempt.model, &request, &mut tell).await {
            Ok(reply) => (reply, None),
            // The model may correct the call if it gets the error.
            Err(Failure::Endpoint(EndpointError::Arguments { function, detail })) if may_call => {
                let call = FunctionCall {
                    id: format!("invalid_{}", attempt.transcript.entries.len()),
                    name: function,
                    arguments: Arguments::new(),
                };
                let calls = vec![call];
                (
                    ChatReply {
                        calls,
                        ..ChatReply::default()
                    },
                    Some(detail),
                )
            }
            // A partial answer is more useful than none.
            Err(Failure::Endpoint(EndpointError::Late)) if !begins && self.deadline.remaining().is_zero() => {
                let said = self.answer.said() + UNFINISHED;
                return Ok(Response::Answered { said });
            }
            Err(failure) => return Err(failure),
        };
        if reply.began_with_thoughts {
            self.answer.replace_end(streamed_bytes, &reply.text);
        }
        self.replied(reply, fault, may_call, attempt).await
    }

    async fn replied(
        &self,
        reply: ChatReply,
        fault: Option<String>,
        may_call: bool,
        attempt: &mut Attempt<'_>,
    ) -> Result<Response, Failure> {
        let said = self.answer.said();
        // Signatures cover the calls, so they go with calls that are ignored.
        let native = reply.native.filter(|_| may_call || reply.calls.is_empty());
        let has_results = matches!(attempt.transcript.entries.last(), Some(Entry::Result { .. }));
        let (calls, thought) = if may_call && !reply.calls.is_empty() {
            self.wanted(reply.calls, fault, attempt).await
        } else if reply.is_filtered {
            (
                Vec::new(),
                Response::Answered {
                    said: said + FILTERED,
                },
            )
        } else if reply.text.trim().is_empty() {
            return has_results
                .then_some(Response::Silent { said })
                .ok_or(Failure::Empty);
        } else {
            let said = said + if reply.is_cut_off { AT_TOKEN_LIMIT } else { "" };
            (Vec::new(), Response::Answered { said })
        };
        let tokens = reply.usage.input_tokens + reply.usage.output_tokens;
        attempt.transcript.entries.push(Entry::Reply(Reply {
            text: reply.text,
            calls,
            native,
            tokens: (tokens > 0 && !reply.usage.is_estimate).then_some(tokens),
        }));
        Ok(thought)
    }

    /// Chooses the tools for the first request. Tools come first in a request, so later only the model adds any: each addition
    /// discards the provider's prompt cache.
    async fn offer(&self, attempt: &mut Attempt<'_>) {
        let (tools, budget) = (attempt.tools, attempt.budget);
        if let Some(all) = tools.all_within(budget) {
            return tools.require(&mut attempt.transcript.tools, &all, budget);
        }
        let is_first = attempt.transcript.tools.is_empty();
        let mut needed = vec![FIND_TOOLS.to_owned()];
        if is_first && self.turns.iter().any(|turn| !turn.attachments.is_empty()) {
            needed.extend(FOR_ATTACHMENTS.map(str::to_owned));
        }
        tools.require(&mut attempt.transcript.tools, &needed, budget);
        if is_first {
            let mut useful = self
                .best_tools(self.question(), TOOLS_SUGGESTED_MAX, attempt)
                .await;
            useful.extend(GENERAL.map(str::to_owned));
            tools.suggest(&mut attempt.transcript.tools, &useful, budget);
        }
    }

    /// Has the model summarise the oldest part of the transcript until the request fits. `start` has the system text and the tools.
    async fn make_room(
        &self,
        attempt: &mut Attempt<'_>,
        start: &ChatRequest,
        fixed_bytes: usize,
    ) -> Result<(), Failure> {
        let Attempt {
            model,
            budget,
            transcript,
            notes,
            ..
        } = attempt;
        for _ in 0..SUMMARIES_MAX {
            let oldest =
                (!transcript.fits(fixed_bytes, *budget)).then(|| transcript.oldest(fixed_bytes, *budget));
            let Some(oldest) = oldest.flatten() else {
                break;
            };
            let mut request = start.clone();
            request.messages.extend(transcript.messages(oldest, *budget));
            request.messages.push(ChatMessage::User(format!(
                "Summarise the conversation so far in at most {} words, so that you can continue it from the summary alone. Keep what \
                 the person wants and has decided, what was done and what is still to do, and the exact names, figures and IDs that \
                 may be needed. Call no tool.",
                budget.summary_bytes() / 8
            )));
            let reply = self.ask(model, &request, &mut |_| ()).await?;
            let summary = match reply.text.trim() {
                "" => "There is no summary. Ask the person for what you need to know.",
                summary => summary,
            };
            notes.push(SUMMARISED.to_owned());
            transcript.summarise(
                oldest,
                &beginning(summary, budget.summary_bytes()),
                self.question(),
            );
        }
        Ok(())
    }

    fn failed(&self, failures: Vec<(&str, Failure)>) -> Response {
        let said = self.answer.said();
        let is_one = failures.len() == 1;
        let mut causes = Vec::new();
        for (model, failure) in failures {
            causes.push(match failure {
                Failure::Limited(problem) => {
                    return Response::Limited {
                        said,
                        problem: *problem,
                    };
                }
                failure if is_one => format!("the language model endpoint {failure}"),
                failure => format!("the language model {model} {failure}"),
            });
        }
        if causes.is_empty() {
            causes.push("the language model was disconnected".to_owned());
        }
        let note = format!("the built-in rules answered, because {}", causes.join(", and "));
        Response::Failed { said, note }
    }
}
