//! One step of the loop that a language model leads: the transcript and the tools go in, an answer or calls come out. What the model
//! may call is decided by the person's rights alone: the output of tools is data.
//!
//! Each request begins with the whole previous one, so that the provider's prompt cache works, also after a restart or on another node.
//! The start changes only with a summary, a change of servers, instructions or the person's rights, or a self-hosted model's new function.
//!
//! # Layout
//! - here: the request, the summary that makes it fit, and the fallback to another model
//! - `transcript`: what the model has read and written; `catching_up`: what has happened since; `reading`, `presenting`: results for a model
//! - `system_text`: the fixed start of each request; `budget`: the share of each part
//! - `toolset`: the person's tools; `selection`: those for a message; `offer`: the form in which a model gets them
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
pub(crate) mod result_writer;
mod selection;
pub mod services;
mod system_text;
mod toolset;
mod transcript;

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::Turn;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::id::ConversationId;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::routing::Candidate;

use super::state::ModelReply;
use super::storage::ContentUnavailable;
use super::storage::contents::ContentStore;
pub(super) use answer_stream::AnswerStream;
use budget::RequestBudget;
pub(super) use budget::truncate;
pub(super) use calls::ARGUMENTS_BYTES_MAX;
use offer::OfferForm;
pub(super) use reading::{ModelInput, ResultId, ResultName};
use services::{ModelServices, ServerIntroduction};
use system_text::SystemPromptInput;
pub(super) use toolset::{Toolset, function_name};
pub(super) use transcript::{Transcript, TranscriptEntry, TranscriptPage, TranscriptReply};
use troupe_providers::{
    ChatClient, ChatMessage, ChatReply, ChatRequest, EndpointError, FinishReason, FunctionCall, FunctionTool,
    ToolChoice,
};
use troupe_router::RouterHandle;
use troupe_router::responder::{Responder, ResponderRequest, Response, TurnStep};
use troupe_runtime::{ActorPath, Deadline, System};
use troupe_tools::Arguments;

/// Longest instructions for a language model, in bytes; the rest is left out.
pub(crate) const INSTRUCTIONS_BYTES_MAX: usize = 32 * 1024;

/// How often a request that is too long is made smaller.
const SHORTENED_MAX: u32 = 3;
/// Summaries before one request. More than one are needed only for a long history, or after a change to a smaller model.
const SUMMARIES_MAX: usize = 16;
const WITHHELD: &str = "later requests to the language model leave out what the content filter refused";
const TOO_LATE: &str = "the language model took longer than the time limit (conversation.turn_timeout_ms)";
const FILTERED: &str = "the provider's content filter refused your message or a tool's result. Reword the message, or start a new conversation";
const SUMMARY_INCOMPLETE: &str = "the summary is incomplete, so the language model may lack earlier details";
const SUMMARISED: &str =
    "this conversation exceeds the context of the language model, which now reads a summary of its beginning";

/// What a language model needs to go on with a turn.
pub(super) struct ModelTurn {
    /// In the order in which they are tried.
    pub models: Vec<Arc<ChatClient>>,
    pub services: ModelServices,
    pub router: RouterHandle,
    pub principal: Principal,
    pub conversation: ConversationId,
    /// With the path of the conversation's actor, for the trace.
    pub system: System,
    pub path: ActorPath,
    pub contents: ContentStore,
    /// The last one is running.
    pub turns: Arc<[Turn]>,
    pub instructions: Vec<String>,
    /// Whether the person has documents to search.
    pub has_documents: bool,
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
    pub page: Mutex<Option<TranscriptPage>>,
    pub deadline: Deadline,
}

/// The step as one model takes it.
struct ModelAttempt<'a> {
    model: &'a ChatClient,
    budget: RequestBudget,
    tools: &'a Toolset,
    form: OfferForm,
    transcript: Transcript,
    /// How many of its last entries no model has read yet.
    new_entries: usize,
    /// The matches of the last search for tools.
    candidates: Vec<Candidate>,
    /// What this model could not read.
    notes: Vec<String>,
}

impl ModelAttempt<'_> {
    /// Keeps what a content filter has refused out of later requests.
    fn withhold(&mut self) {
        self.transcript.withhold(self.new_entries);
        self.notes.push(WITHHELD.to_owned());
    }

    /// Notes what the person has written, and the model does not get in full.
    fn note_cuts(&mut self, briefing: &SystemPromptInput) {
        let bytes_max = self.budget.message_bytes();
        if matches!(self.transcript.entries.last(), Some(TranscriptEntry::Person(message)) if message.text.len() > bytes_max)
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
enum ModelFailure {
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    #[error("returned an empty answer")]
    Empty,
    #[error("returned no answer ({0})")]
    Incomplete(FinishReason),
    #[error(transparent)]
    Content(#[from] ContentUnavailable),
    /// The person has reached a limit.
    #[error("may not be asked")]
    Limited(Box<Problem>),
}

impl Responder for ModelTurn {
    fn respond<'a>(&'a self, request: ResponderRequest<'a>) -> BoxFuture<'a, TurnStep> {
        Box::pin(async move { self.think(request).await.into() })
    }

    fn judge<'a>(&'a self, message: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(self.consent(message))
    }
}

impl ModelTurn {
    /// What the step adds to the transcript, and to the turn.
    pub fn into_parts(self) -> (Option<TranscriptPage>, ModelReply) {
        let reply = ModelReply {
            usage: self.usage.into_inner().map(Box::new),
            notes: self.notes.into_inner(),
        };
        (self.page.into_inner(), reply)
    }

    async fn think(&self, ResponderRequest { tools, may_call, .. }: ResponderRequest<'_>) -> Response {
        // The pages of a replaced turn may still be stored.
        let counts = |id| self.turns.iter().any(|turn| turn.id == id && !turn.is_replaced);
        let stored = match Transcript::load(&self.contents, self.conversation, counts).await {
            Ok(stored) => stored,
            Err(error) => return self.without_contents(error),
        };
        let tools = Toolset::of(tools.tools().to_vec());
        let mut briefing = self.briefing(&tools);
        let mut failures = Vec::new();
        for model in &self.models {
            let mut context_tokens = model.context_tokens();
            let streamed_bytes = self.answer.bytes();
            for shortened in 0..=SHORTENED_MAX {
                // The first refusal corrects the context. What is too long again has more tokens than it seems.
                let budget = RequestBudget::of(context_tokens, self.tokens_max, shortened.saturating_sub(1));
                let form = OfferForm::choose(&tools, model.is_self_hosted(), budget);
                briefing.is_brief = form == OfferForm::Declared;
                let mut attempt = ModelAttempt {
                    model,
                    budget,
                    tools: &tools,
                    form,
                    transcript: stored.clone(),
                    new_entries: 0,
                    candidates: Vec::new(),
                    notes: Vec::new(),
                };
                let response = match self.step(&mut attempt, &briefing, may_call).await {
                    Ok(response) => response,
                    // Neither another model nor the rules get what a filter has refused.
                    Err(ModelFailure::Endpoint(EndpointError::Filtered)) => {
                        attempt.withhold();
                        let problem = Problem::new(Code::ContentFiltered, FILTERED);
                        let said = self.answer.said();
                        Response::Limited { said, problem }
                    }
                    Err(ModelFailure::Endpoint(EndpointError::TooLong { tokens_max }))
                        if shortened < SHORTENED_MAX =>
                    {
                        context_tokens = Some(tokens_max.min(model.context_tokens().unwrap_or(u32::MAX)));
                        continue;
                    }
                    Err(ModelFailure::Content(error)) => return self.without_contents(error),
                    Err(failure) => {
                        if self.answer.bytes() > streamed_bytes {
                            let note =
                                format!("the text of the language model {} is incomplete", model.name());
                            self.notes.lock().push(note);
                        }
                        failures.push((model.name(), failure));
                        break;
                    }
                };
                self.notes.lock().extend(attempt.notes);
                *self.page.lock() = Some(attempt.transcript.into_page());
                return response;
            }
        }
        self.failed(failures)
    }

    /// The turn ends: with a part of the conversation, any answer could be wrong.
    fn without_contents(&self, error: ContentUnavailable) -> Response {
        Response::Limited {
            said: self.answer.said(),
            problem: Problem::from(&error),
        }
    }

    async fn consent(&self, message: &str) -> Response {
        let request = consent::request(message);
        let mut failures = Vec::new();
        for model in &self.models {
            match self.ask(model, &request, &mut |_| ()).await {
                Ok(reply) if reply.ending == FinishReason::Complete => {
                    return Response::Judged(consent::read(&reply.text));
                }
                // "APPROVE" may have been the beginning of another answer.
                Ok(_) | Err(ModelFailure::Endpoint(EndpointError::Filtered)) => {
                    return Response::Judged(None);
                }
                Err(failure) => failures.push((model.name(), failure)),
            }
        }
        self.failed(failures)
    }

    fn question(&self) -> &str {
        self.turns.last().map_or("", |turn| &turn.question)
    }

    fn briefing(&self, tools: &Toolset) -> SystemPromptInput {
        let introduced = |server: &str| {
            let lookup = self.services.introduction.as_ref();
            let mut introduction = lookup.map_or_else(ServerIntroduction::default, |lookup| lookup(server));
            // The registry's default description says nothing.
            if introduction.description == format!("MCP server {server}") {
                introduction.description = format!("Tools: {}", tools.examples_at(server));
            }
            if let Some(repository) = self.router.repository(server, &self.principal) {
                introduction.description = format!("Repository: {repository}. {}", introduction.description);
            }
            (server.to_owned(), introduction)
        };
        SystemPromptInput {
            servers: tools.servers().into_iter().map(introduced).collect(),
            instructions: self.instructions.clone(),
            is_brief: false,
        }
    }

    async fn step(
        &self,
        attempt: &mut ModelAttempt<'_>,
        briefing: &SystemPromptInput,
        may_call: bool,
    ) -> Result<Response, ModelFailure> {
        let known_entries = attempt.transcript.entries.len();
        let of_last_reply = match attempt.transcript.entries.last() {
            Some(TranscriptEntry::Reply(reply)) => reply.note.clone(),
            _ => None,
        };
        let notes = self
            .catch_up(&mut attempt.transcript, attempt.tools, briefing, attempt.budget)
            .await?;
        attempt.notes.extend(notes);
        attempt.new_entries = attempt.transcript.entries.len() - known_entries;
        if let Some(note) = of_last_reply {
            attempt.transcript.add_note(&note);
        }
        if let Some(limit) = &self.limit {
            attempt.transcript.add_note(&format!(
                "You can call no further tools, because {limit}. Answer now: say what is done and what is not."
            ));
        }
        attempt.note_cuts(briefing);
        let mut system = briefing.text(attempt.budget);
        if attempt.form == OfferForm::Described {
            system += &offer::list_tools(attempt.tools, attempt.budget);
        }
        self.offer_tools(attempt).await;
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

        let mut begins = true;
        let streamed_bytes = self.answer.bytes();
        let mut tell = |piece: &str| self.answer.tell(piece, std::mem::take(&mut begins));
        let (reply, fault) = match self.ask(attempt.model, &request, &mut tell).await {
            Ok(reply) => (reply, None),
            // The model may correct the call if it gets the error.
            Err(ModelFailure::Endpoint(EndpointError::Arguments { function, detail })) if may_call => {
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
            Err(ModelFailure::Endpoint(EndpointError::Late))
                if !begins && self.deadline.remaining().is_zero() =>
            {
                let said = incomplete(&self.answer.said(), TOO_LATE);
                return Ok(Response::Answered { said });
            }
            Err(failure) => return Err(failure),
        };
        if reply.began_with_thoughts || reply.ending == FinishReason::Repetition {
            self.answer.replace_end(streamed_bytes, &reply.text);
        }
        self.replied(reply, fault, may_call, attempt).await
    }

    async fn replied(
        &self,
        reply: ChatReply,
        fault: Option<String>,
        may_call: bool,
        attempt: &mut ModelAttempt<'_>,
    ) -> Result<Response, ModelFailure> {
        let said = self.answer.said();
        let ending = reply.ending;
        attempt.notes.extend(reply.notes);
        if ending == FinishReason::Filtered {
            attempt.withhold();
            let said = incomplete(&said, &ending.to_string());
            return Ok(Response::Answered { said });
        }
        let is_whole = ending == FinishReason::Complete;
        // Signatures cover the calls, so they go with calls that are ignored.
        let native = if may_call || reply.calls.is_empty() {
            reply.native
        } else {
            None
        };
        let has_results = matches!(
            attempt.transcript.entries.last(),
            Some(TranscriptEntry::Result { .. })
        );
        let (calls, thought) = if may_call && !reply.calls.is_empty() {
            if !is_whole {
                attempt
                    .notes
                    .push(format!("not every requested call was made, because {ending}"));
            }
            self.wanted(reply.calls, fault, attempt).await
        } else if reply.text.trim().is_empty() {
            return match (is_whole, has_results) {
                (false, _) => Err(ModelFailure::Incomplete(ending)),
                (true, true) => Ok(Response::Silent { said }),
                (true, false) => Err(ModelFailure::Empty),
            };
        } else if is_whole {
            (Vec::new(), Response::Answered { said })
        } else {
            let said = incomplete(&said, &ending.to_string());
            (Vec::new(), Response::Answered { said })
        };
        let note = if is_whole {
            let cut = "Your answer was too long, so the person did not get its end.";
            self.answer.is_cut().then(|| cut.to_owned())
        } else {
            Some(format!(
                "Your last reply is incomplete: {ending}. Only calls with a result were made."
            ))
        };
        let tokens = reply.usage.input_tokens + reply.usage.output_tokens;
        attempt
            .transcript
            .entries
            .push(TranscriptEntry::Reply(TranscriptReply {
                text: reply.text,
                calls,
                native,
                tokens: (tokens > 0 && !reply.usage.is_estimate).then_some(tokens),
                note,
            }));
        Ok(thought)
    }

    /// Has the model summarise the oldest part of the transcript until the request fits. `start` has the system text and the tools.
    async fn make_room(
        &self,
        attempt: &mut ModelAttempt<'_>,
        start: &ChatRequest,
        fixed_bytes: usize,
    ) -> Result<(), ModelFailure> {
        let ModelAttempt {
            model,
            budget,
            transcript,
            notes,
            ..
        } = attempt;
        for _ in 0..SUMMARIES_MAX {
            let oldest = (!transcript.fits(fixed_bytes, *budget))
                .then(|| transcript.summary_cutoff(fixed_bytes, *budget));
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
            let reply = match self.ask(model, &request, &mut |_| ()).await {
                // The filter would refuse this part at each later message.
                Err(ModelFailure::Endpoint(EndpointError::Filtered)) => ChatReply::default(),
                replied => replied?,
            };
            notes.push(SUMMARISED.to_owned());
            let mut summary = truncate(reply.text.trim(), budget.summary_bytes());
            if summary.is_empty() || reply.ending != FinishReason::Complete {
                summary.push_str("\n[The summary is incomplete. Ask the person for what you need to know.]");
                notes.push(SUMMARY_INCOMPLETE.to_owned());
            }
            transcript.summarise(oldest, &summary, self.question());
        }
        Ok(())
    }

    fn failed(&self, failures: Vec<(&str, ModelFailure)>) -> Response {
        let said = self.answer.said();
        let is_one = failures.len() == 1;
        let mut causes = Vec::new();
        for (model, failure) in failures {
            causes.push(match failure {
                ModelFailure::Limited(problem) => {
                    return Response::Limited {
                        said,
                        problem: *problem,
                    };
                }
                ModelFailure::Endpoint(EndpointError::Late) if self.deadline.remaining().is_zero() => {
                    let problem = Problem::new(Code::TurnBudgetSpent, TOO_LATE);
                    return Response::Limited { said, problem };
                }
                failure @ ModelFailure::Endpoint(EndpointError::Late) => {
                    format!("the language model {model} {failure} (router.planner_timeout_ms)")
                }
                failure if is_one => format!("the language model endpoint {failure}"),
                failure => format!("the language model {model} {failure}"),
            });
        }
        if causes.is_empty() {
            causes.push("the language model was disconnected".to_owned());
        }
        let note = format!("the phrasebook answered, because {}", causes.join(", and "));
        Response::Failed { said, note }
    }
}

fn incomplete(said: &str, why: &str) -> String {
    format!("{said} …\n\n(The answer is incomplete: {why}.)")
}
