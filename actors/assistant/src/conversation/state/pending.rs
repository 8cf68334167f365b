//! What the next message may answer: a question for arguments, a choice of tools, a question for approval; or the turn
//! before, which it goes on from.

use troupe_protocol::conversation::{ApprovalRequest, ToolOffer, Turn, TurnStatus};
use troupe_protocol::routing::{Candidate, Decision, Route};
use troupe_protocol::time::Timestamp;

use super::corrections::{Correction, asked_back};
use super::reply::{self, Choice};
use super::{ConversationState, Effect, FillTask, reading};
use crate::conversation::direct::{self, small_talk};
use crate::conversation::offer::Submission;
use crate::conversation::topics;
use crate::router::planner::{Arguments, PlanContext, PreviousTurn};
use crate::router::wording::request;

/// First words of a question that continues the previous one.
const FOLLOW_UP_OPENINGS: [&str; 6] = [
    "and ",
    "what about ",
    "how about ",
    "and what about ",
    "or ",
    "also ",
];
/// Longest question that can be a follow-up, in words.
const FOLLOW_UP_WORDS_MAX: usize = 8;
/// Longest message that can be a value alone, in words.
const BARE_WORDS_MAX: usize = 3;

/// What the next message may answer.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Pending {
    Arguments {
        route: Box<Route>,
        question: String,
        missing: Vec<String>,
    },
    Choice {
        candidates: Vec<Candidate>,
        question: String,
    },
    Approval {
        request: ApprovalRequest,
        routes: Vec<Route>,
    },
}

impl Pending {
    /// What the next message may answer, once this turn is over.
    pub fn after(turn: &Turn, missing: Vec<String>, before: Option<Self>) -> Option<Self> {
        if let (TurnStatus::ApprovalNeeded, Some(request)) = (turn.status, &turn.approval) {
            return Some(Self::Approval {
                request: request.clone(),
                routes: turn.route.iter().chain(&turn.further_routes).cloned().collect(),
            });
        }
        let route = turn.route.as_ref()?;
        let offers = matches!(route.decision, Decision::Ask | Decision::OfferNearest);
        match turn.status {
            TurnStatus::ArgumentNeeded if !missing.is_empty() => {
                // Asked a second time, it is still about the question of the first.
                let question = match before {
                    Some(Self::Arguments {
                        question,
                        route: asked,
                        ..
                    }) if asked.tool == route.tool => question,
                    Some(Self::Choice { question, .. }) => question,
                    _ => turn.question.clone(),
                };
                Some(Self::Arguments {
                    route: Box::new(route.clone()),
                    question,
                    missing,
                })
            }
            TurnStatus::ArgumentNeeded | TurnStatus::NothingFits if offers => Some(Self::Choice {
                candidates: route.candidates.clone(),
                question: turn.question.clone(),
            }),
            _ => None,
        }
    }
}

impl ConversationState {
    /// The first thing to do for what was said at this moment.
    pub(super) fn begin(&self, text: &str, at: Timestamp) -> Vec<Effect> {
        if let Some(submission) = self.submission(text) {
            return vec![Effect::Run(Box::new(submission))];
        }
        if let Some(Pending::Approval { request, routes }) = &self.pending
            && let Some(is_approved) = reply::consent(text)
        {
            return self.decided(request, routes, is_approved, at);
        }
        if self.thinks() {
            return vec![self.first_thought(text)];
        }
        if let Some(answer) = self.seen_answer(text) {
            return vec![self.finish(TurnStatus::Answered, answer, Vec::new(), None)];
        }
        let effect = match self.corrected(text) {
            Some(corrected) => match &corrected.correction {
                Correction::Meant(meant) => self.replied(meant, corrected.pending(meant).as_ref()),
                Correction::Unclear(parts) => {
                    self.finish(TurnStatus::Answered, asked_back(parts), Vec::new(), None)
                }
            },
            None => self.replied(text, self.pending.as_ref()),
        };
        vec![effect]
    }

    /// What follows from a message that may answer what is pending.
    fn replied(&self, text: &str, pending: Option<&Pending>) -> Effect {
        let fill = |server: &str, tool: &str, question: &str| FillTask {
            server: server.to_owned(),
            tool: tool.to_owned(),
            question: question.to_owned(),
            reply: text.to_owned(),
            arguments: Arguments::new(),
            missing: Vec::new(),
            confidence: 1.0,
            is_bare: false,
            context: self.context(),
        };
        match pending {
            Some(Pending::Arguments {
                route,
                question,
                missing,
            }) => {
                let task = FillTask {
                    arguments: route.arguments.as_object().cloned().unwrap_or_default(),
                    missing: missing.clone(),
                    confidence: route.confidence,
                    ..fill(&route.server, &route.tool, question)
                };
                Effect::Fill(Box::new(task))
            }
            Some(Pending::Choice { candidates, question }) => match reply::choice(text, candidates) {
                Some(Choice::Tool(candidate)) => match self.complete_form(candidate) {
                    Some(form) => Effect::Run(Box::new(form)),
                    None => Effect::Fill(Box::new(fill(&candidate.server, &candidate.tool, question))),
                },
                Some(Choice::Nothing) => {
                    let text = "All right. Ask me in other words, if you like.".to_owned();
                    self.finish(TurnStatus::Answered, text, Vec::new(), None)
                }
                None => self.route(text),
            },
            Some(Pending::Approval { .. }) | None => self.route(text),
        }
    }

    /// The form that a message submits, if it does.
    pub(super) fn submission(&self, text: &str) -> Option<Submission> {
        let offers = || self.turns.iter().flat_map(|turn| &turn.offers);
        Submission::read(text, |server, tool| {
            offers().any(|offer| offer.server == server && offer.tool == tool)
        })
    }

    /// What the person has asked for with a form: the question for which it was offered, or else the message itself.
    pub fn request_behind(&self, form: &Submission) -> &str {
        let is_it = |offer: &ToolOffer| offer.server == form.server && offer.tool == form.tool;
        let offering = self.turns.iter().rfind(|turn| turn.offers.iter().any(is_it));
        offering.or(self.turns.back()).map_or("", |turn| &turn.question)
    }

    /// The form of a tool as it was offered last, if it has all its arguments.
    fn complete_form(&self, candidate: &Candidate) -> Option<Submission> {
        let turn = self.turns.iter().rev().find(|turn| !turn.offers.is_empty())?;
        let is_it = |offer: &&ToolOffer| offer.server == candidate.server && offer.tool == candidate.tool;
        let form = turn.offers.iter().find(is_it)?;
        let arguments = form.arguments.as_object()?;
        (form.missing.is_empty() && !arguments.is_empty()).then(|| Submission {
            server: form.server.clone(),
            tool: form.tool.clone(),
            arguments: arguments.clone(),
            // The tool was chosen by its name: its arguments are still to be approved.
            is_offered: false,
        })
    }

    /// What is known beside a question.
    pub(super) fn context(&self) -> PlanContext {
        let mut earlier = self.earlier.clone();
        let page = self.screen().and_then(|(context, _)| context.url.clone());
        earlier.extend(page.map(|url| ("url".to_owned(), url.into())));
        PlanContext {
            earlier,
            follows_up: false,
            previous: self.last_answered().map(|(turn, route)| PreviousTurn {
                server: route.server.clone(),
                question: turn.question.clone(),
            }),
        }
    }

    /// The last turn that a tool has answered. After an answer from files, the next message does not go on from a tool.
    fn last_answered(&self) -> Option<(&Turn, &Route)> {
        let answered = self.turns.iter().rev();
        let answered = answered.filter(|turn| turn.status == TurnStatus::Answered);
        let is_of_files =
            |turn: &&Turn| reading::chosen_calls(turn).is_empty() && topics::quotes_files(&turn.answer);
        let mut answered = answered.take_while(|turn| !is_of_files(turn));
        answered.find_map(|turn| Some((turn, deciding_route(turn)?)))
    }

    /// A new question, or one that continues the last one: then the same tool gets new arguments.
    fn route(&self, text: &str) -> Effect {
        // "Thanks, and in Paris?"
        let core = request::core(text);
        let text = match !is_follow_up(text) && is_follow_up(core) {
            true => core,
            false => text,
        };
        // "Plus 5" after a sum is no value for a tool, nor is "and 3 of them?" after a price.
        let mut answered = self.turns.iter().rev();
        let last = answered.find(|turn| turn.status == TurnStatus::Answered);
        let is_continued = |turn: &Turn| {
            let answer = turn.answer.as_str();
            let is_sum = direct::continues_sum(text, answer);
            reading::chosen_calls(turn).is_empty()
                && (is_sum || topics::price_of_several(text, answer).is_some())
        };
        let continues_sum = last.is_some_and(is_continued);
        let goes_on = !continues_sum && is_follow_up(text);
        let is_bare = !continues_sum && !goes_on && is_bare(text);
        if let Some((_, route)) = self.last_answered().filter(|_| is_bare || goes_on) {
            return Effect::Fill(Box::new(FillTask {
                server: route.server.clone(),
                tool: route.tool.clone(),
                question: text.to_owned(),
                reply: text.to_owned(),
                arguments: Arguments::new(),
                missing: Vec::new(),
                confidence: route.confidence,
                is_bare,
                context: PlanContext {
                    earlier: route.arguments.as_object().cloned().unwrap_or_default(),
                    follows_up: true,
                    previous: None,
                },
            }));
        }
        Effect::Route {
            question: text.to_owned(),
            context: self.context(),
        }
    }
}

/// The route of the call that has the answer: the last one, unless each call answers a part of the question. Nothing after a search.
fn deciding_route(turn: &Turn) -> Option<&Route> {
    let last = turn.calls.last().filter(|call| call.question.is_none());
    let of_last = |route: &&Route| {
        last.is_some_and(|call| {
            (&call.server, &call.tool, &call.arguments) == (&route.server, &route.tool, &route.arguments)
        })
    };
    let route = turn.further_routes.iter().find(of_last);
    route.or(turn.route.as_ref()).filter(|route| !route.by_search)
}

/// Whether a message may be nothing but a value: it is short, no request, and no small talk.
fn is_bare(text: &str) -> bool {
    text.split_whitespace().count() <= BARE_WORDS_MAX
        && !request::is_request(text)
        && small_talk::recognise(text).is_none()
        && direct::courtesy(text).is_none()
}

fn is_follow_up(text: &str) -> bool {
    let lower = text.trim().to_lowercase();
    let is_short = lower.split_whitespace().count() <= FOLLOW_UP_WORDS_MAX;
    is_short
        && FOLLOW_UP_OPENINGS
            .iter()
            .any(|opening| lower.starts_with(opening))
}
