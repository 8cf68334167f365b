//! Adds to a transcript what has happened since the model's last reply: results, messages of the person, and whole turns in which no
//! model took part.

use std::collections::HashSet;
use std::sync::Arc;

use troupe_protocol::conversation::{ToolCall, Turn, TurnStatus};
use troupe_protocol::error::Code;
use troupe_runtime::blocking;

use super::ModelTurn;
use super::budget::{RequestBudget, fair_share, truncate};
use super::presenting::{ResultLabel, ResultShape};
use super::reading::{ModelInput, ResultId};
use super::system_text::SystemPromptInput;
use super::toolset::{Toolset, call_target, function_name};
use super::transcript::{Transcript, TranscriptCall, TranscriptEntry, TranscriptPosition, TranscriptReply};
use crate::ConversationResult;
use crate::state::ConversationState;
use crate::storage::ContentUnavailable;
use troupe_tools::SERVER_NAME;
use troupe_tools::builtin::general::{RUN_SCRIPT, is_script};

/// No result is cut to less, however many there are.
const RESULT_BYTES_MIN: usize = 500;
const NOT_APPROVED: &str = "The call was not made: the person did not approve it.";
const NOT_MADE: &str =
    "The call was not made. If another call of this reply was invalid, correct it and make both again.";
const SCRIPT_STOPPED: &str =
    "The script has no result: the person did not approve its next calls, or withdrew the answer.";
const SPOKEN: &str =
    "\n\n[Your answer is read aloud. Use a few short sentences, without tables, code or links.]";
const WITHDRAWN: &str = "[The person has withdrawn this answer.]";
const REPLACES: &str = "\n\n[This message replaces the previous one. The calls that were made for that one remain in effect: do not repeat \
    them unless the person asks for that.]";
/// The arguments of a change that a script did not report.
const CHANGE_BYTES_MAX: usize = 300;
const OFFLINE_BYTES_MAX: usize = 1_000;

/// The outcome of a call, before its text is cut.
struct UncutOutcome {
    reading: ModelInput,
    is_error: bool,
    /// Nothing if there is no result.
    label: Option<ResultLabel>,
    /// Whether only the beginning of the result is stored.
    is_part: bool,
    /// Those of its server, if the model has not read them yet.
    instructions: Option<String>,
}

/// Pairs the calls of the last reply with their outcomes.
struct CallPairing<'a> {
    transcript: &'a mut Transcript,
    open: Vec<(TranscriptCall, Option<UncutOutcome>)>,
    budget: RequestBudget,
    tools: &'a Toolset,
    /// The changes of a script whose result does not report them.
    unreported: Vec<String>,
    /// Whether a script has run, but has no outcome for the model.
    has_open_script: bool,
}

impl ModelTurn {
    /// Returns notes for the person.
    pub(super) async fn catch_up(
        &self,
        transcript: &mut Transcript,
        tools: &Toolset,
        briefing: &SystemPromptInput,
        budget: RequestBudget,
    ) -> Result<Vec<String>, ContentUnavailable> {
        let mut notes = Vec::new();
        let position = transcript.position;
        let first = position.map_or(0, |position| {
            let same = self.turns.iter().position(|turn| turn.id == position.turn);
            same.unwrap_or_else(|| self.turns.partition_point(|turn| turn.id < position.turn))
        });
        let mut pairing = CallPairing::new(transcript, budget, tools);
        let called = pairing
            .transcript
            .answered_calls()
            .filter_map(|call| tools.get(call_target(&call.name, &call.arguments).0));
        let mut introduced: HashSet<&str> = called.map(|tool| &*tool.server).collect();
        let mut awaits_approval = false;
        for (place, turn) in self.turns.iter().enumerate().skip(first) {
            let known = position.filter(|position| position.turn == turn.id);
            if known.is_none() && !(awaits_approval && pairing.is_decided_by(turn)) {
                pairing.close(awaits_approval);
                let message = self.opening(&self.turns[..place], turn, budget).await;
                pairing.transcript.entries.push(TranscriptEntry::Person(message));
            }
            for (number, call) in (0..).zip(&turn.calls).skip(known.map_or(0, |known| known.calls)) {
                if !is_in_transcript(turn, call) {
                    pairing.has_open_script |= is_script(&call.server, &call.tool);
                    pairing.note_change(turn, call);
                    continue;
                }
                let id = ResultId {
                    turn: turn.id,
                    call: number,
                };
                let mut outcome = self.outcome(call, id, tools).await?;
                if outcome.is_part && !turn.status.is_final() {
                    notes.push(format!(
                        "only the beginning of a result of {}/{} was kept, because the results were too large to store",
                        call.server, call.tool
                    ));
                }
                if introduced.insert(call.server.as_str()) {
                    outcome.instructions = briefing.left_out(&call.server, budget).map(str::to_owned);
                }
                pairing.add(call, id, outcome);
            }
            awaits_approval = turn.status == TurnStatus::ApprovalNeeded && !pairing.open.is_empty();
            if turn.status.is_final() && !awaits_approval {
                pairing.answer(if turn.is_replaced { WITHDRAWN } else { &turn.answer });
            }
            pairing.transcript.position = Some(TranscriptPosition {
                turn: turn.id,
                calls: turn.calls.len(),
            });
        }
        pairing.close(false);
        notes.dedup();
        Ok(notes)
    }

    /// The person's message with its attachments. The time is here, because the system text has to stay the same.
    async fn opening(&self, before: &[Turn], turn: &Turn, budget: RequestBudget) -> ModelInput {
        let mut text = turn.question.clone();
        let mut pictures = Vec::new();
        let bytes_max = budget.results_bytes() / turn.attachments.len().max(1);
        for attachment in &turn.attachments {
            let Some(reader) = &self.services.attachments else {
                break;
            };
            let presented = reader
                .present(attachment, bytes_max, &self.principal, self.deadline)
                .await;
            // A file cannot end the marks that say it is data.
            let content = presented.text.replace("</attachment", "< /attachment");
            text += &format!("\n\n<attachment>\n{content}\n</attachment>");
            pictures.extend(presented.picture);
        }
        if before.last().is_some_and(|turn| turn.is_replaced) {
            text += REPLACES;
        }
        if turn.is_spoken() {
            text += SPOKEN;
        }
        if let Some(lookup) = &self.services.offline_servers
            && !turn.status.is_final()
        {
            let offline = lookup(&self.principal).join(", ");
            if !offline.is_empty() {
                text += &format!(
                    "\n\n[These servers are down now: {}]",
                    truncate(&offline, OFFLINE_BYTES_MAX)
                );
            }
        }
        let at = jiff::Timestamp::from_millisecond(turn.at.unix_ms()).unwrap_or_default();
        let at = at
            .to_zoned_datetime(ConversationState::time_zone(&self.turns[..=before.len()]))
            .strftime("%A, %Y-%m-%d %H:%M %:z (%Q)")
            .to_string();
        text += &format!("\n\n<sent by={:?} at={at:?}/>", self.principal.name);
        ModelInput { text, pictures }
    }

    async fn outcome(
        &self,
        call: &ToolCall,
        id: ResultId,
        tools: &Toolset,
    ) -> Result<UncutOutcome, ContentUnavailable> {
        let Some(result) = &call.result else {
            return Ok(UncutOutcome::said(
                match &call.problem {
                    Some(problem) if problem.code == Code::CallDenied.to_string() => NOT_APPROVED.to_owned(),
                    Some(problem) if call.may_change => format!(
                        "There is no result: {} ({}). The call may have taken effect; check that before you repeat it.",
                        problem.detail, problem.code
                    ),
                    Some(problem) => format!("There is no result: {} ({}).", problem.detail, problem.code),
                    None => "The call was interrupted. It may have taken effect.".to_owned(),
                },
                true,
            ));
        };
        let kept = ConversationResult::load(&self.contents, self.conversation, id, result.clone()).await?;
        let is_part = matches!(kept, ConversationResult::Part(_));
        let mut shape = None;
        let reading = match kept {
            ConversationResult::Part(text) => ModelInput {
                text,
                pictures: Vec::new(),
            },
            ConversationResult::Whole(result) => {
                let result = Arc::new(result);
                let reading = ModelInput::of(Arc::clone(&result)).await;
                if ResultShape::may_replace(call, &reading.text, tools) {
                    let bytes = reading.text.len();
                    shape = blocking(move || ResultShape::of(&result, bytes))
                        .await
                        .ok()
                        .flatten();
                }
                reading
            }
        };
        let files = call.files.clone();
        Ok(UncutOutcome {
            reading,
            is_error: call.failed,
            label: Some(ResultLabel { id, shape, files }),
            is_part,
            instructions: None,
        })
    }
}

/// Whether the model gets this call with its outcome. It gets a script's result instead of the script's calls, only the changes of
/// a replaced turn, and nothing yet of a call that an approval has paused.
fn is_in_transcript(turn: &Turn, call: &ToolCall) -> bool {
    if turn.is_replaced {
        return call.may_change;
    }
    call.script.is_none() && (call.is_over() || turn.status != TurnStatus::ApprovalNeeded)
}

impl UncutOutcome {
    fn wanted_bytes(&self) -> usize {
        let text = &self.reading.text;
        self.label
            .as_ref()
            .map_or(text.len(), |label| label.wanted_bytes(text))
    }

    fn said(text: String, is_error: bool) -> Self {
        let pictures = Vec::new();
        Self {
            reading: ModelInput { text, pictures },
            is_error,
            label: None,
            is_part: false,
            instructions: None,
        }
    }
}

impl<'a> CallPairing<'a> {
    fn new(transcript: &'a mut Transcript, budget: RequestBudget, tools: &'a Toolset) -> Self {
        let calls = match transcript.entries.last() {
            Some(TranscriptEntry::Reply(reply)) => reply.calls.as_slice(),
            _ => &[],
        };
        let open = calls.iter().map(|call| {
            (
                call.clone(),
                call.answer.clone().map(|text| UncutOutcome::said(text, false)),
            )
        });
        Self {
            open: open.collect(),
            transcript,
            budget,
            tools,
            unreported: Vec::new(),
            has_open_script: false,
        }
    }

    /// The place of the open call with this tool and these arguments.
    fn place(&self, server: &str, tool: &str, arguments: &serde_json::Value) -> Option<usize> {
        let name = function_name(server, tool);
        self.open.iter().position(|(call, outcome)| {
            let (called, given) = call_target(&call.name, &call.arguments);
            outcome.is_none() && called == name && arguments.as_object() == Some(given)
        })
    }

    /// Whether a turn makes, refuses or proposes again the calls that waited. Results must follow their calls at once, so the model
    /// does not get its "yes" or "no".
    fn is_decided_by(&self, turn: &Turn) -> bool {
        let made = turn
            .calls
            .iter()
            .map(|call| (&call.server, &call.tool, &call.arguments));
        let proposed = turn.approval.iter().flat_map(|request| &request.calls);
        let proposed = proposed.map(|call| (&call.server, &call.tool, &call.arguments));
        let first = made.chain(proposed).next();
        first.is_some_and(|(server, tool, arguments)| self.place(server, tool, arguments).is_some())
    }

    /// Notes the change of a script that has no result.
    fn note_change(&mut self, turn: &Turn, call: &ToolCall) {
        let script = call.script.and_then(|script| turn.calls.get(script as usize));
        if call.may_change && script.is_some_and(|script| script.result.is_none()) {
            let arguments = truncate(&call.arguments.to_string(), CHANGE_BYTES_MAX);
            let doubt = if call.failed || call.result.is_none() {
                " (may have failed)"
            } else {
                ""
            };
            self.unreported.push(format!(
                "{} {arguments}{doubt}",
                function_name(&call.server, &call.tool)
            ));
        }
    }

    fn add(&mut self, call: &ToolCall, id: ResultId, mut outcome: UncutOutcome) {
        let name = function_name(&call.server, &call.tool);
        let is_invalid = call
            .problem
            .as_ref()
            .is_some_and(|problem| problem.code == Code::ArgumentsInvalid.to_string());
        if is_invalid
            && !self.transcript.tools.contains(&name)
            && let Some(description) = self.tools.describe(&name)
        {
            outcome.reading.text += &format!("\n\n{description}");
        }
        if is_script(&call.server, &call.tool) && call.result.is_some() {
            self.unreported.clear();
        }
        if let Some(place) = self.place(&call.server, &call.tool, &call.arguments) {
            self.open[place].1 = Some(outcome);
            return;
        }
        // A form or the rules made this call.
        self.close(false);
        let call = TranscriptCall {
            id: format!("call_{id}"),
            name,
            arguments: call.arguments.as_object().cloned().unwrap_or_default(),
            answer: None,
        };
        self.transcript
            .entries
            .push(TranscriptEntry::Reply(TranscriptReply {
                calls: vec![call.clone()],
                ..TranscriptReply::default()
            }));
        self.open.push((call, Some(outcome)));
    }

    /// Ends a turn with its answer, unless the model wrote that itself.
    fn answer(&mut self, text: &str) {
        self.close(false);
        if !matches!(self.transcript.entries.last(), Some(TranscriptEntry::Reply(_))) {
            self.transcript
                .entries
                .push(TranscriptEntry::Reply(TranscriptReply {
                    text: text.to_owned(),
                    ..TranscriptReply::default()
                }));
        }
    }

    /// Gives each open call its result.
    fn close(&mut self, awaited_approval: bool) {
        let lengths = self
            .open
            .iter()
            .filter_map(|(_, outcome)| Some(outcome.as_ref()?.wanted_bytes()));
        let bytes_max = fair_share(lengths, self.budget.results_bytes()).max(RESULT_BYTES_MIN);
        let missing = if awaited_approval { NOT_APPROVED } else { NOT_MADE };
        let has_open_script = std::mem::take(&mut self.has_open_script);
        for (call, outcome) in self.open.drain(..) {
            let has_run = has_open_script
                && call_target(&call.name, &call.arguments).0 == function_name(SERVER_NAME, RUN_SCRIPT);
            let missing = if has_run { SCRIPT_STOPPED } else { missing };
            let UncutOutcome {
                mut reading,
                is_error,
                label,
                instructions,
                ..
            } = outcome.unwrap_or_else(|| UncutOutcome::said(missing.to_owned(), true));
            if let Some(label) = label {
                label.apply(&mut reading.text, bytes_max, self.tools);
            }
            if let Some(instructions) = instructions {
                let instructions = truncate(&instructions, self.budget.servers_bytes());
                reading.text += &format!("\n\n[What this server says about its tools:]\n{instructions}");
            }
            self.transcript
                .entries
                .push(TranscriptEntry::Result { reading, is_error });
        }
        if !self.unreported.is_empty() {
            let changes = std::mem::take(&mut self.unreported).join("\n");
            self.transcript.add_note(&format!(
                "The script did not finish, but it has made these changes:\n{changes}"
            ));
        }
    }
}
