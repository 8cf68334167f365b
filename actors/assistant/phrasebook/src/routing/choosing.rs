//! Which of the tools that a search has found is meant, and whether it is called.
//!
//! The weights were fitted on three catalogues and checked on two others, the categories "multiple" and "live multiple" of the
//! Berkeley Function Calling Leaderboard (BFCL v4), each with all its tools as one catalogue. The sets are not in the repository.
//!
//! The table counts the questions that lead to a call or a request for approval, and the share with the right tool. It does not judge
//! arguments. With fewer than 20 calls, a share is uncertain by about 20 points.
//!
//! | Questions | Calls with the embedding model | Calls by words only |
//! | --- | --- | --- |
//! | 464, for 235 tools of one server | 94 (100 %) | 88 (99 %) |
//! | 455, for 56 servers | 30 (97 %) | 30 (97 %) |
//! | 454, for 380 servers, many alike | 12 (75 %) | 12 (75 %) |
//! | BFCL: 200, for 443 tools | 19 (79 %) | 19 (79 %) |
//! | BFCL: 1,053, for 457 tools | 127 (90 %) | 133 (88 %) |

use std::sync::Arc;

use jiff::ZonedDateTime;
use troupe_router::selection;
use troupe_router::selection::RankedTool;
use troupe_tools::{SERVER_NAME, ToolDocument, effect};

use super::arguments::{Kind, Known, Question, Reading, synonyms};
use crate::matcher::Sentence;

/// Tools of a ranking that are read.
const READ_TOOLS_MAX: usize = 12;
const OFFERED_TOOLS_MAX: usize = 3;
/// From this confidence on, a tool is called, or its form is the only one.
const EVIDENT_CONFIDENCE_MIN: f32 = 0.7;
/// A tool that is further behind the best one is not offered beside it, in points of fit.
const OFFERED_BEHIND_MAX: f32 = 1.5;
/// A greater lead makes nothing more certain, in points of fit.
const LEAD_MAX: f32 = 2.0;
/// A meaning as near as this is a reason to offer a tool that has no word in common with the message.
const NEAR_COSINE_MIN: f32 = 0.45;
/// The same where there is only one tool.
const ONLY_COSINE_MIN: f32 = 0.25;

pub(super) struct Candidate {
    /// With the fit as its score, and the confidence of this module.
    pub ranked: RankedTool,
    pub reading: Reading,
    fit: f32,
    /// The part of the fit that does not come from the search.
    reading_fit: f32,
    /// How far it is ahead of its best rival.
    lead: f32,
}

/// The tools that may be meant, best first.
pub(super) struct Choice {
    pub candidates: Vec<Candidate>,
}

/// The text with which tools are searched: values give way to their kinds, and unknown words to those that tools use. A file named
/// `server.log` says nothing about logs.
pub(super) fn search_text(question: &Question<'_>, knows: &dyn Fn(&str) -> bool) -> String {
    let mut words: Vec<&str> = Vec::new();
    for at in 0..question.count() {
        let mention = question.value_at(at);
        match mention.map(|mention| (&mention.kind, question.text(&mention.words))) {
            Some((Kind::Sql, text)) if mention.is_some_and(|mention| mention.words.start == at) => {
                words.extend(text.split(' ').take(1).chain(["SQL query"]));
            }
            Some((Kind::Url, _)) => words.push("url"),
            Some((Kind::Email, _)) => words.push("email"),
            Some((Kind::Channel, _)) => words.push("channel"),
            Some((Kind::Path, text)) if text.contains('.') => words.push("file"),
            Some((Kind::Clock(_), _)) => words.push("time"),
            Some((Kind::Code, text)) => words.push(text),
            Some(_) => {}
            None => {
                words.push(if at == question.lead {
                    question.verb
                } else {
                    question.text(&(at..at + 1))
                });
                // Two, because some tools "create" and others "add".
                let terms = question.terms[at]
                    .iter()
                    .filter(|_| !knows(question.word(at)) || question.word(at) == "new");
                let others = terms.flat_map(|term| synonyms(term)).map(String::as_str);
                words.extend(others.filter(|other| knows(other)).take(2));
            }
        }
    }
    words.join(" ")
}

impl Candidate {
    fn of(ranked: RankedTool, best_score: f32, reading: Reading) -> Self {
        let count = |count: usize, max: usize| count.min(max) as f32;
        let flag = |flag: bool| f32::from(u8::from(flag));
        let is_deprecated = ranked.tool.description.to_lowercase().contains("deprecated");
        let reading_fit = -0.8 * count(reading.unplaced_words, 8) - 0.7 * count(reading.unsaid, 3)
            + 0.3 * count(reading.named, 3)
            + 0.5 * flag(reading.named > 0 && reading.unsaid == 0)
            + 0.4 * count(reading.typed, 3)
            - 0.3 * count(reading.missing.len(), 2)
            - 1.5 * flag(reading.acts && !reading.has_verb)
            - flag(ranked.yields)
            - 1.5 * flag(is_deprecated);
        Self {
            fit: 5.0 * ranked.score / best_score + reading_fit,
            ranked,
            reading,
            reading_fit,
            lead: 0.0,
        }
    }

    /// Whether a tool of another server takes the whole message at least as well. The search then only compares the wording of
    /// their descriptions, which does not tell whose data the person means.
    fn is_matched_by(&self, other: &Self) -> bool {
        other.ranked.tool.server != self.ranked.tool.server
            && !other.ranked.yields
            && other.is_named_if_built_in()
            && self.reading.is_complete()
            && other.reading.is_complete()
            && other.reading_fit >= self.reading_fit
    }

    /// Works out how likely the tool is meant.
    fn estimate(&mut self) {
        let reading = &self.reading;
        let lead = self.lead;
        let known = (reading.subjects + reading.typed).min(3) as f32;
        let unplaced = reading.unplaced_words.min(4) as f32;
        let logit = 1.3 * lead.clamp(-LEAD_MAX, LEAD_MAX) + 0.4 * known
            - 0.5 * reading.unsaid.min(3) as f32
            - 0.6 * unplaced
            - 1.0;
        self.ranked.confidence = selection::logistic(logit);
    }

    /// Whether the message is about the tool, and does not just share a word with it. `is_alone`: no other tool shares one; `is_only`:
    /// there is no other tool.
    fn is_near(&self, is_alone: bool, is_only: bool) -> bool {
        let reading = &self.reading;
        let ranked = &self.ranked;
        if &*ranked.tool.server == SERVER_NAME {
            return self.is_named_if_built_in()
                && (reading.unplaced_words == 0 || (reading.named > 0 && reading.unplaced_words < 2));
        }
        let known = reading.subjects + reading.named + reading.typed + usize::from(reading.has_verb);
        let is_named = is_alone && (reading.subjects > 1 || (reading.named > 0 && reading.unsaid == 0));
        let cosine_min = if is_only { ONLY_COSINE_MIN } else { NEAR_COSINE_MIN };
        ranked.dense.is_some_and(|cosine| cosine >= cosine_min)
            || is_named
            || (known > 0 && (is_only || known >= reading.unplaced_words))
    }

    /// Every node has the built-in tools, and `find_tools` takes any text: a word of their descriptions is no reason for them.
    fn is_named_if_built_in(&self) -> bool {
        let reading = &self.reading;
        &*self.ranked.tool.server != SERVER_NAME
            || reading.named > 0
            || (reading.subjects > 0 && reading.typed > 0)
    }

    /// Whether nothing but the arguments speaks against a call.
    pub fn is_evident(&self) -> bool {
        let reading = &self.reading;
        let said = reading.sources.iter().filter(|(_, source)| source.is_said());
        // A listed value is an ordinary word too: "Is the helpdesk open?" does not ask for the open tickets.
        let is_unnamed = reading.named == 0 && reading.unsaid > 0;
        let has_values = said.count() > if is_unnamed { reading.asked_choices } else { 0 };
        let is_named = match reading.subjects {
            0 => has_values && reading.has_verb && reading.unsaid == 0,
            _ => has_values || reading.named >= reading.unsaid.max(1),
        };
        self.ranked.confidence >= EVIDENT_CONFIDENCE_MIN
            && is_named
            && self.is_named_if_built_in()
            && (!reading.acts || reading.has_verb)
            && (reading.unsaid == 0 || !effect::destroys(&self.ranked.tool))
    }
}

impl Choice {
    pub fn of(ranked: Vec<RankedTool>, read: impl Fn(&RankedTool) -> Reading) -> Self {
        let best_score = ranked.first().map_or(1.0, |first| first.score);
        let candidate = |ranked: RankedTool| {
            let reading = Some(read(&ranked)).filter(|reading| !reading.is_opposed)?;
            Some(Candidate::of(ranked, best_score, reading))
        };
        let mut candidates: Vec<Candidate> = ranked
            .into_iter()
            .take(READ_TOOLS_MAX)
            .filter_map(candidate)
            .collect();
        candidates.sort_by(|a, b| b.fit.total_cmp(&a.fit));
        let lead = |one: &Candidate| {
            let is_rival = |other: &&Candidate| {
                let own = &one.reading;
                let others = &other.reading;
                // "What time is it?" names `get_time`, and neither names nor fills `convert_time`.
                let is_weaker =
                    own.unsaid == 0 && others.unsaid > 0 && others.missing.len() > own.missing.len();
                !std::ptr::eq(*other, one) && !is_weaker && (one.ranked.yields || !other.ranked.yields)
            };
            let rival = candidates.iter().find(is_rival);
            let lead = rival.map_or(LEAD_MAX, |rival| one.fit - rival.fit);
            if candidates.iter().any(|other| one.is_matched_by(other)) {
                lead.min(0.0)
            } else {
                lead
            }
        };
        let leads: Vec<f32> = candidates.iter().map(lead).collect();
        for (candidate, lead) in candidates.iter_mut().zip(leads) {
            candidate.ranked.score = selection::logistic(candidate.fit / 2.0);
            candidate.lead = lead;
            candidate.estimate();
        }
        Self { candidates }
    }

    /// The tools whose forms are offered when none is evident.
    pub fn offered(&self, is_only: bool) -> Vec<&Candidate> {
        let is_known = |other: &&Candidate| other.reading.subjects > 0 && !other.ranked.yields;
        let is_alone = self.candidates.iter().filter(is_known).count() == 1;
        let mut near: Vec<&Candidate> = self
            .candidates
            .iter()
            .filter(|one| one.is_near(is_alone, is_only))
            .take(OFFERED_TOOLS_MAX)
            .collect();
        if let Some(&best) = near.first() {
            near.retain(|one| one.fit >= best.fit - OFFERED_BEHIND_MAX || best.is_matched_by(one));
        }
        near
    }
}

/// The tool that the chat calls or proposes for the first message of a conversation. `rank` searches the tools for a text, and `knows`
/// tells their words.
///
/// # Errors
/// Those of `rank`.
pub fn called<Error>(
    message: &str,
    knows: &dyn Fn(&str) -> bool,
    rank: impl FnOnce(&str) -> Result<Vec<RankedTool>, Error>,
) -> Result<Option<Arc<ToolDocument>>, Error> {
    let sentence = Sentence::read(message, &ZonedDateTime::now());
    let Some(question) = Question::read(&sentence) else {
        return Ok(None);
    };
    let ranked = rank(&search_text(&question, knows))?;
    let choice = Choice::of(ranked, |ranked| {
        Reading::of(&question, &ranked.tool, &Known::default())
    });
    let first = choice.candidates.into_iter().next();
    Ok(first
        .filter(|first| first.is_evident() && first.reading.is_complete())
        .map(|first| first.ranked.tool))
}
