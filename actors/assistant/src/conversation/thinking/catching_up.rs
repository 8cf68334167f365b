//! Adds to a transcript what has happened since the model's last reply: results, messages of the person, and whole turns in which no
//! model took part.

use std::collections::HashSet;

use troupe_protocol::conversation::{ToolCall, Turn, TurnStatus};
use troupe_protocol::error::Code;

use super::Thinking;
use super::budget::{Budget, beginning, fair_share};
use super::offer::{READ_RESULT, Toolset, function_name};
use super::reading::{Reading, ResultId};
use super::system_text::Briefing;
use super::transcript::{Call, Entry, Position, Reply, Transcript};
use crate::conversation::storage::contents::{ContentName, Contents};

/// No result is cut to less, however many there are.
const RESULT_BYTES_MIN: usize = 500;
const NOT_APPROVED: &str = "The call was not made: the person did not approve it.";
const NOT_MADE: &str =
    "The call was not made. If another call of this reply was invalid, correct it and make both again.";

/// The outcome of a call, before its text is cut.
struct Outcome {
    reading: Reading,
    is_error: bool,
    id: Option<ResultId>,
    /// Those of its server, if the model has not read them yet.
    instructions: Option<String>,
}

/// Pairs the calls of the last reply with their outcomes.
struct Pairing<'a> {
    transcript: &'a mut Transcript,
    open: Vec<(Call, Option<Outcome>)>,
    budget: Budget,
    /// The function that reads on in a result, if the person may call it.
    reader: Option<&'a str>,
    has_cut: bool,
}

impl Thinking {
    /// Returns whether a result was cut.
    pub(super) async fn catch_up(
        &self,
        transcript: &mut Transcript,
        tools: &Toolset,
        briefing: &Briefing,
        budget: Budget,
    ) -> bool {
        let position = transcript.position;
        let first = position.map_or(0, |position| {
            let same = self.turns.iter().position(|turn| turn.id == position.turn);
            same.unwrap_or_else(|| self.turns.partition_point(|turn| turn.id < position.turn))
        });
        let mut pairing = Pairing::new(transcript, budget, tools.get(READ_RESULT).map(|_| READ_RESULT));
        let called = pairing
            .transcript
            .answered_calls()
            .filter_map(|call| tools.get(&call.name));
        let mut introduced: HashSet<&str> = called.map(|tool| &*tool.server).collect();
        let mut awaits_approval = false;
        for turn in &self.turns[first..] {
            let known = position.filter(|position| position.turn == turn.id);
            if known.is_none() && !(awaits_approval && pairing.is_decided_by(turn)) {
                pairing.close(awaits_approval);
                let message = self.opening(turn, budget).await;
                pairing.transcript.entries.push(Entry::Person(message));
            }
            for (number, call) in (0..).zip(&turn.calls).skip(known.map_or(0, |known| known.calls)) {
                let id = ResultId {
                    turn: turn.id,
                    call: number,
                };
                let mut outcome = self.outcome(call, id);
                if introduced.insert(call.server.as_str()) {
                    outcome.instructions = briefing.left_out(&call.server, budget).map(str::to_owned);
                }
                pairing.add(call, id, outcome);
            }
            awaits_approval = turn.status == TurnStatus::ApprovalNeeded && !pairing.open.is_empty();
            if turn.status.is_final() && !awaits_approval {
                pairing.answer(&turn.answer);
            }
            pairing.transcript.position = Some(Position {
                turn: turn.id,
                calls: turn.calls.len(),
            });
        }
        pairing.close(false);
        pairing.has_cut
    }

    /// The person's message with its attachments. The time is here, because the system text has to stay the same.
    async fn opening(&self, turn: &Turn, budget: Budget) -> Reading {
        let (mut text, mut pictures) = (turn.question.clone(), Vec::new());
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
        let at = jiff::Timestamp::from_millisecond(turn.at.unix_ms()).unwrap_or_default();
        let at = at
            .to_zoned(jiff::tz::TimeZone::system())
            .strftime("%A, %Y-%m-%d %H:%M %:z (%Q)")
            .to_string();
        text += &format!("\n\n<sent by={:?} at={at:?}/>", self.principal.name);
        Reading { text, pictures }
    }

    fn outcome(&self, call: &ToolCall, id: ResultId) -> Outcome {
        let Some(result) = &call.result else {
            return Outcome::said(
                match &call.problem {
                    Some(problem) if problem.code == Code::CallDenied.to_string() => NOT_APPROVED.to_owned(),
                    Some(problem) => format!("There is no result: {} ({}).", problem.detail, problem.code),
                    None => "The call was interrupted. It may have taken effect.".to_owned(),
                },
                true,
            );
        };
        let key = Contents::key(self.conversation, id.turn, ContentName::Result(id.call));
        Outcome {
            reading: self
                .contents
                .get(&key)
                .unwrap_or_else(|| Reading::of_step(result)),
            is_error: call.failed,
            id: Some(id),
            instructions: None,
        }
    }
}

impl Outcome {
    fn said(text: String, is_error: bool) -> Self {
        let pictures = Vec::new();
        Self {
            reading: Reading { text, pictures },
            is_error,
            id: None,
            instructions: None,
        }
    }
}

impl<'a> Pairing<'a> {
    fn new(transcript: &'a mut Transcript, budget: Budget, reader: Option<&'a str>) -> Self {
        let calls = match transcript.entries.last() {
            Some(Entry::Reply(reply)) => reply.calls.as_slice(),
            _ => &[],
        };
        let open = calls.iter().map(|call| {
            (
                call.clone(),
                call.answer.clone().map(|text| Outcome::said(text, false)),
            )
        });
        Self {
            open: open.collect(),
            transcript,
            budget,
            reader,
            has_cut: false,
        }
    }

    /// The place of the open call with this tool and these arguments.
    fn place(&self, server: &str, tool: &str, arguments: &serde_json::Value) -> Option<usize> {
        let name = function_name(server, tool);
        self.open.iter().position(|(call, outcome)| {
            outcome.is_none() && call.name == name && arguments.as_object() == Some(&call.arguments)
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

    fn add(&mut self, call: &ToolCall, id: ResultId, outcome: Outcome) {
        if let Some(place) = self.place(&call.server, &call.tool, &call.arguments) {
            self.open[place].1 = Some(outcome);
            return;
        }
        // A form or the rules made this call.
        self.close(false);
        let call = Call {
            id: format!("call_{id}"),
            name: function_name(&call.server, &call.tool),
            arguments: call.arguments.as_object().cloned().unwrap_or_default(),
            answer: None,
        };
        self.transcript.entries.push(Entry::Reply(Reply {
            calls: vec![call.clone()],
            ..Reply::default()
        }));
        self.open.push((call, Some(outcome)));
    }

    /// Ends a turn with its answer, unless the model wrote that itself.
    fn answer(&mut self, text: &str) {
        self.close(false);
        if !matches!(self.transcript.entries.last(), Some(Entry::Reply(_))) {
            self.transcript.entries.push(Entry::Reply(Reply {
                text: text.to_owned(),
                ..Reply::default()
            }));
        }
    }

    /// Gives each open call its result.
    fn close(&mut self, awaited_approval: bool) {
        let lengths = self
            .open
            .iter()
            .filter_map(|(_, outcome)| Some(outcome.as_ref()?.reading.text.len()));
        let bytes_max = fair_share(lengths, self.budget.results_bytes()).max(RESULT_BYTES_MIN);
        let missing = if awaited_approval { NOT_APPROVED } else { NOT_MADE };
        for (_, outcome) in self.open.drain(..) {
            let Outcome {
                mut reading,
                is_error,
                id,
                instructions,
            } = outcome.unwrap_or_else(|| Outcome::said(missing.to_owned(), true));
            self.has_cut |= id.is_some_and(|id| reading.cut(bytes_max, id, self.reader));
            if let Some(instructions) = instructions {
                let instructions = beginning(&instructions, self.budget.servers_bytes());
                reading.text += &format!("\n\n[What this server says about its tools:]\n{instructions}");
            }
            self.transcript.entries.push(Entry::Result { reading, is_error });
        }
    }
}
