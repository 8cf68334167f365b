//! What speaks for a tool besides the ranking: whether it speaks of what is asked, takes the values in the question, and does
//! what is wished. Pure.
//!
//! The weights are rounded coefficients of two logistic regressions on some 1,000 questions to five catalogs; the same hold with
//! and without an embedding model. On questions to ten other servers 16 of 19 calls were right, and one with more than 70 %
//! confidence was wrong.
//!
//! `terms`: what a tool says of itself

mod terms;

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use super::RouteRequest;
use crate::english::phrases;
use crate::english::request::{self, Wish};
use crate::routing::arguments::entities::overlaps;
use crate::routing::arguments::usage::Usage;
use crate::routing::planner::source::ValueSource;
use crate::routing::planner::{Filled, Plan};
use crate::routing::{other_time, synonyms};
use terms::{GENERIC, ToolTerms};
use troupe_assistant::router::selection::{self, Ranked};
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::effect::may_change_something;
use troupe_assistant::words::analysis;

/// Words that say nothing about which tool is meant, beside those that the index leaves out.
const EMPTY_TERMS: &str = "please like much many any some want need know help just thing things stuff exactly currently \
                           got anything something currently actually quickly last latest new one also still yet see look already here \
                           today tonight really ever go going been had who whose whom if about say contain m t re ve ll d don";
/// Verbs that ask for about the same, and name tools that do it.
const ACTIONS: [&str; 8] = [
    "get list show read view see display describe check fetch retrieve print ls cat open tell count",
    "search find look lookup query grep locate",
    "create add make write save put insert append post schedule book report set store remember remind register plan",
    "delete remove cancel erase drop clear close wipe",
    "update edit change modify rename move replace merge",
    "send post email mail reply message forward",
    "convert translate change",
    "run execute start stop turn switch play pause skip restart",
];
/// The first of [`ACTIONS`].
const LOOKING: u8 = 1;
/// The second.
const SEARCHING: u8 = 2;
/// The third.
const CREATING: u8 = 4;
/// Terms of tools that tell the time.
const CLOCK_TERMS: [&str; 4] = ["clock", "time", "timezon", "zone"];

/// How names of websites end that look like those of files.
const WEBSITE_ENDINGS: [&str; 6] = [".com", ".dev", ".edu", ".io", ".net", ".org"];

/// A term counts as the subject of a tool from this share on …
const SUBJECT_MIN: f32 = 0.8;
/// … and as unknown to it below this one.
const KNOWN_MIN: f32 = 0.3;
/// A lead beyond this makes nothing more certain, in logits.
const LEAD_MAX: f32 = 3.0;
/// A tool that has less to do with the question is offered at most …
const COVERED_SHARE_MIN: f32 = 0.4;
/// … and one that has less still is not.
const OFFERED_SHARE_MIN: f32 = 0.3;
/// A meaning as near as this is a reason to offer a tool that has no word in common with the question.
const NEAR_MEANING_MIN: f32 = 0.45;
/// Highest confidence of a tool that is offered rather than called …
const OFFERED_CONFIDENCE_MAX: f32 = 0.45;
/// … of one that is neither …
const UNRELATED_CONFIDENCE_MAX: f32 = 0.14;
/// … of one that something speaks against …
const UNSURE_CONFIDENCE_MAX: f32 = 0.65;
/// … and of one that knows half of what is asked, and is about something else: "are dogs allowed?" asks for no directories.
const HALF_KNOWN_CONFIDENCE_MAX: f32 = 0.3;
/// Lowest confidence of a tool that does what is wished with what is named: it is offered as a form.
const WISHED_CONFIDENCE_MIN: f32 = 0.25;

static EMPTY: LazyLock<HashSet<String>> =
    LazyLock::new(|| analysis::terms(EMPTY_TERMS).into_iter().collect());
/// The actions of each term, one bit for each.
static ACTIONS_OF: LazyLock<HashMap<String, u8>> = LazyLock::new(|| {
    let mut actions: HashMap<String, u8> = HashMap::new();
    for (number, words) in ACTIONS.iter().enumerate() {
        for term in analysis::terms(words) {
            *actions.entry(term).or_default() |= 1 << number;
        }
    }
    actions
});

/// What is known of one tool for one question. Counts are bounded.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Evidence {
    /// The score as a share of the best one.
    relative_score: f32,
    /// How much of what is asked the tool speaks of, from 0 to 1.
    covered_share: f32,
    /// Terms that the tool does not know.
    unknown: f32,
    /// Terms that are the tool's subject.
    subjects: f32,
    /// Values that only few tools take: addresses, paths, statements.
    distinctive_values: f32,
    /// Terms of the tool's name that the question does not say.
    unsaid: f32,
    /// One thing is asked for and the tool gives many, a file and it takes folders, or the other way round.
    is_of_other_number: bool,
    /// As `unsaid`, without the terms of the server's name.
    unsaid_object: f32,
    /// No argument took anything from the question.
    takes_nothing: bool,
    /// The request is to change something, and the tool does that with what the request names.
    does_what_is_wished: bool,
    /// The tool tells the time, and the question is for another one: "what time is my flight?"
    tells_other_time: bool,
    /// The verb of the request asks for something else.
    does_something_else: bool,
    /// The request is to look and the tool changes something, or the other way round.
    has_opposite_effect: bool,
    /// Required arguments that are not in the question.
    missing: f32,
    /// Values that went to arguments of their kind.
    typed: f32,
    /// Values that no argument takes.
    unused: f32,
    /// The tool is for a date, and the question names none.
    wants_date: bool,
    /// An argument took the words that speak for the tool.
    repeats_subject: bool,
    /// … because they say what to create or to change: "schedule *a meeting with Bob* tomorrow".
    is_object: bool,
    /// … or words that speak for its server or its purpose: "search my *memory*".
    hides_subject: bool,
    /// How near the meanings are, where that is known.
    meaning: f32,
    /// The question names the tool's server.
    names_server: bool,
    is_deprecated: bool,
    is_built_in: bool,
}

impl Evidence {
    /// What speaks for and against a ranked tool. `best` is the best score of all.
    pub fn of(ranked: &Ranked, best: f32, request: RouteRequest<'_>, plan: &Plan, usage: &Usage) -> Self {
        let tool = &*ranked.tool;
        let terms = ToolTerms::of(tool);
        let asked = asked_terms(request.question, usage);
        let is_subject =
            |term: &&String| !GENERIC.contains(*term) && !term.starts_with(|c: char| c.is_ascii_digit());
        let known: Vec<f32> = asked
            .iter()
            .filter(is_subject)
            .map(|term| terms.share_of(term))
            .collect();
        let count =
            |is_counted: &dyn Fn(f32) -> bool| known.iter().filter(|share| is_counted(**share)).count();
        let empty = Filled::default();
        let (filled, missing) = match plan {
            Plan::Filled(filled) => (filled, 0),
            Plan::Missing { filled, names, .. } => (filled, names.len()),
            Plan::Refused { .. } => (&empty, 1),
        };
        let mut said: HashSet<String> = analysis::terms(request.search_text).into_iter().collect();
        if said.contains("path") {
            said.extend(analysis::terms("directory"));
        }
        said.extend(asked.iter().cloned());
        // "Close it" speaks of what the server of the turn before has answered.
        let previous = request.context.previous.as_ref();
        let continues =
            request.context.follows_up && previous.is_some_and(|turn| *turn.server == *tool.server);
        let (wanted, done) = (wanted_actions(request.question), actions(&terms.name));
        let wish = request::wish(request.question);
        let changes = may_change_something(tool);
        let own_terms: HashSet<String> = terms.subjects().cloned().collect();
        let repeats_subject = free_terms(request.question, filled)
            .iter()
            .any(|term| is_said(term, &own_terms));
        let is_named = own_terms.iter().any(|term| asked.contains(term));
        let unsaid: Vec<&String> = own_terms.iter().filter(|term| !is_said(term, &said)).collect();
        let of_server = analysis::terms(&tool.server);
        let is_clock =
            !own_terms.is_empty() && own_terms.iter().all(|term| CLOCK_TERMS.contains(&term.as_str()));
        Self {
            relative_score: if best > 0.0 { ranked.score / best } else { 0.0 },
            covered_share: match known.len() {
                0 => 0.5,
                all => known.iter().sum::<f32>() / all as f32,
            },
            unknown: bounded(count(&|share| share < KNOWN_MIN), 3),
            subjects: bounded(count(&|share| share >= SUBJECT_MIN) + usize::from(continues), 3),
            distinctive_values: bounded(distinctive_values(filled), 2),
            unsaid: bounded(terms.subjects().filter(|term| !is_said(term, &said)).count(), 3),
            unsaid_object: bounded(unsaid.iter().filter(|term| !of_server.contains(term)).count(), 3),
            takes_nothing: usage.taken.is_empty(),
            does_what_is_wished: wish == Wish::Change
                && changes
                && wanted & done != 0
                && !own_terms.is_empty()
                && unsaid.is_empty(),
            tells_other_time: is_clock && other_time::is_meant(request.question),
            is_of_other_number: is_of_other_number(request.question, tool)
                || is_for_other_path(filled, &terms),
            does_something_else: wanted != 0
                && wanted & done == 0
                && (done != 0 || request::creates(request.question)),
            has_opposite_effect: (wish == Wish::Look && changes) || (wish == Wish::Change && !changes),
            missing: bounded(missing, 2),
            typed: bounded(usage.typed, 3),
            unused: bounded(usage.unused.len(), 3),
            wants_date: terms.takes_date && !said.contains("date"),
            repeats_subject,
            is_object: repeats_subject && wish == Wish::Change && changes && (is_named || usage.typed > 0),
            hides_subject: free_terms(request.question, filled)
                .iter()
                .any(|term| !GENERIC.contains(term) && terms.share_of(term) >= SUBJECT_MIN),
            meaning: ranked.dense.unwrap_or_default(),
            names_server: analysis::terms(&tool.server)
                .iter()
                .all(|term| asked.contains(term)),
            is_deprecated: tool.description.to_lowercase().contains("deprecated"),
            is_built_in: ranked.yields,
        }
    }

    /// How well the tool fits, to be compared with others for the same question. In logits.
    pub fn fit(&self) -> f32 {
        let flag = |flag: bool| f32::from(u8::from(flag));
        6.1 * self.relative_score + 0.4 * self.covered_share - 0.4 * self.unknown + 0.6 * self.subjects
            - 0.8 * self.unsaid
            - 1.1 * flag(self.is_of_other_number)
            - 1.3 * flag(self.does_something_else)
            - 1.5 * flag(self.has_opposite_effect)
            - 0.9 * self.missing
            + 0.5 * self.typed
            - 1.4 * self.unused
            - 1.0 * flag(self.wants_date)
            - 1.3 * flag(self.is_deprecated)
            - 1.2 * flag(self.is_built_in)
            - 2.0 * flag(self.tells_other_time)
            - 5.6
    }

    /// How likely the tool is meant that is ahead of the next one by this much.
    pub fn confidence(&self, lead: f32) -> f32 {
        let known = self.subjects + self.distinctive_values + f32::from(u8::from(self.hides_subject));
        let known = known.min(3.0);
        let logits = 0.65 * self.fit() + 0.5 * lead.clamp(-LEAD_MAX, LEAD_MAX) + 1.0 * self.covered_share
            - 0.3 * self.unknown
            + 0.4 * known
            - 0.8;
        let is_by_chance = self.covered_share < OFFERED_SHARE_MIN
            && self.unknown > 1.0
            && self.distinctive_values == 0.0
            && !self.names_server;
        let is_unrelated =
            self.tells_other_time || ((known == 0.0 || is_by_chance) && self.meaning < NEAR_MEANING_MIN);
        let is_half_known =
            self.unsaid_object > 0.0 && self.unknown > 0.0 && self.covered_share <= 0.5 && self.takes_nothing;
        let is_about_something_else = self.subjects + self.distinctive_values == 0.0
            || self.repeats_subject
            || self.covered_share < COVERED_SHARE_MIN;
        let is_doubtful = self.has_opposite_effect || (is_about_something_else && !self.is_object);
        let is_flawed = self.missing + self.unused + self.unsaid > 0.0
            || self.is_object
            || self.is_of_other_number
            || self.does_something_else
            || self.wants_date;
        let confidence_max = match is_flawed {
            _ if is_unrelated => UNRELATED_CONFIDENCE_MAX,
            _ if is_half_known => HALF_KNOWN_CONFIDENCE_MAX,
            _ if is_doubtful => OFFERED_CONFIDENCE_MAX,
            true => UNSURE_CONFIDENCE_MAX,
            false => 1.0,
        };
        let confidence = selection::logistic(logits).min(confidence_max);
        match self.does_what_is_wished && !is_unrelated && self.covered_share >= COVERED_SHARE_MIN {
            true => confidence.max(WISHED_CONFIDENCE_MIN),
            false => confidence,
        }
    }
}

fn bounded(count: usize, max: u8) -> f32 {
    f32::from(u8::try_from(count).unwrap_or(max).min(max))
}

/// What a question asks for, beside its values.
pub fn asked_terms(question: &str, usage: &Usage) -> Vec<String> {
    let core = request::core(question);
    let offset = core.as_ptr() as usize - question.as_ptr() as usize;
    let mut asked = Vec::new();
    for word in phrases::words(core) {
        let span = word.span.start + offset..word.span.end + offset;
        let is_value = usage
            .taken
            .iter()
            .chain(&usage.values)
            .any(|value| overlaps(value, &span));
        if is_value {
            continue;
        }
        for term in analysis::terms(&word.text) {
            if !EMPTY.contains(&term) && !asked.contains(&term) {
                asked.push(term);
            }
        }
    }
    asked
}

/// Whether a tool speaks of all that is asked beside the values.
pub fn covers(tool: &ToolDocument, asked: &[String]) -> bool {
    let terms = ToolTerms::of(tool);
    asked.iter().all(|term| terms.share_of(term) >= KNOWN_MIN)
}

/// The actions that these terms name.
fn actions(terms: &[String]) -> u8 {
    let of = |term: &String| ACTIONS_OF.get(term).copied().unwrap_or_default();
    terms.iter().map(of).fold(0, |all, one| all | one)
}

/// The actions that a question asks for with its first words.
fn wanted_actions(question: &str) -> u8 {
    const VERB_TERMS: usize = 3;
    if request::creates(question) {
        return CREATING;
    }
    let terms = analysis::terms(question);
    let mut wanted = actions(&terms[..terms.len().min(VERB_TERMS)]);
    if phrases::words(question).iter().any(|word| word.text == "where") {
        wanted |= SEARCHING;
    }
    match (wanted, request::wish(question)) {
        (0, Wish::Look) => LOOKING,
        _ => wanted,
    }
}

fn is_said(term: &str, said: &HashSet<String>) -> bool {
    said.contains(term) || synonyms::of_term(term).iter().any(|other| said.contains(other))
}

fn distinctive_values(filled: &Filled) -> usize {
    let is_distinctive = |source: &ValueSource| {
        matches!(
            source,
            ValueSource::SqlStatement
                | ValueSource::Url(_)
                | ValueSource::Email(_)
                | ValueSource::Path(_)
                | ValueSource::Items
                | ValueSource::TimeZone { .. }
                | ValueSource::ClockTime(_)
        )
    };
    let sources = filled.sources.iter();
    sources.filter(|(_, source)| is_distinctive(source)).count()
}

/// Whether the question has a noun of the tool's name in the singular and the name in the plural, or the other way round.
fn is_of_other_number(question: &str, tool: &ToolDocument) -> bool {
    let is_plural = |word: &str| word.len() > 3 && word.ends_with('s') && !word.ends_with("ss");
    let noun = |word: &str| analysis::terms(word).pop().filter(|term| !GENERIC.contains(term));
    let asked: HashMap<String, bool> = phrases::words(question)
        .iter()
        .filter_map(|word| Some((noun(&word.text)?, is_plural(&word.text))))
        .collect();
    let name = analysis::spaced(&tool.name).to_lowercase();
    name.split(' ').any(|word| {
        let Some(noun) = noun(word) else { return false };
        let mut said = synonyms::of_term(&noun)
            .iter()
            .chain([&noun])
            .filter_map(|noun| asked.get(noun));
        said.any(|said| *said != is_plural(word))
    })
}

/// Whether a file goes to a tool for folders, a folder to one for files, or the name of a website to either.
fn is_for_other_path(filled: &Filled, terms: &ToolTerms) -> bool {
    let mut paths = filled.sources.iter().filter_map(|(name, source)| match source {
        ValueSource::Path(path) => Some(path.as_str()),
        ValueSource::Items => filled.arguments.get(name)?.get(0)?.as_str(),
        _ => None,
    });
    let has = |word: &str| analysis::terms(word).iter().all(|term| terms.name.contains(term));
    let (path, other) = (paths.next(), paths.next());
    // Of two paths, one may be a folder and the other a file.
    path.filter(|_| other.is_none()).is_some_and(|path| {
        let is_file = path
            .rsplit(['/', '\\'])
            .next()
            .is_some_and(|name| name.contains('.'));
        let is_website = WEBSITE_ENDINGS.iter().any(|ending| path.ends_with(ending));
        is_website || (is_file && has("directory")) || (!is_file && has("file"))
    })
}

/// The terms of free text that arguments took without quotes.
fn free_terms(question: &str, filled: &Filled) -> Vec<String> {
    let texts = filled.sources.iter().filter_map(|(_, source)| match source {
        ValueSource::Text(pieces) => Some(pieces),
        _ => None,
    });
    let is_quoted = |text: &str| {
        ['"', '\'']
            .iter()
            .any(|quote| question.contains(&format!("{quote}{text}{quote}")))
    };
    texts
        .flatten()
        .filter(|text| !is_quoted(text))
        .flat_map(|text| analysis::terms(text))
        .collect()
}
