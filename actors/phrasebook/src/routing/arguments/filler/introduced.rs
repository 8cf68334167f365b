//! Text that a request introduces by what it is: "a branch called *summer prices* in /srv/site", "with the subject *Lunch on Friday*". It goes to
//! the end of the request or to the next argument.

use std::ops::Range;

use super::Filler;
use crate::english::request;
use crate::routing::arguments::entities::{Piece, overlaps};
use crate::routing::arguments::{dictation, text};
use troupe_assistant::tools::schema::{Parameter, ValueKind};
use troupe_assistant::words::analysis;

/// After the noun of a parameter, they lead to a name.
pub(super) const NAMING: &[&str] = &["called", "entitled", "named", "titled"];
pub(super) const ARTICLES: &[&str] = &["a", "an", "my", "our", "the", "this"];
/// Before the noun of a text, they lead to the text: "*with* the message …".
const JOINTS: &[&str] = &["and", "but", "with"];
/// Words in the names of parameters for texts of several words, beside those for sentences.
const TITLES: &[&str] = &["heading", "subject", "summary", "title"];
pub(super) const PREPOSITIONS: &[&str] = &[
    "at", "by", "for", "from", "in", "inside", "into", "of", "on", "onto", "to", "under", "until",
];
/// They lead from one branch to another.
const BETWEEN_BRANCHES: &[&str] = &["from", "into", "to"];
/// Words in the names of parameters for the other branch.
const OTHER_BRANCHES: &[&str] = &["base", "from", "head", "source", "target"];
/// What holds the thing that has a name: "a branch called x *in the website repository*".
const CONTAINERS: &[&str] = &[
    "calendar",
    "database",
    "directory",
    "folder",
    "list",
    "project",
    "repo",
    "repository",
    "workspace",
];
/// Longest phrase for a container, in words.
const CONTAINER_WORDS_MAX: usize = 5;
/// They lead to more about a thing that has a noun of its own: "a table called prices *with* two columns".
const AFTER_NAMES: &[&str] = &["that", "where", "which", "whose", "with"];
/// They stand for something that was spoken of before: "a folder called photos *in there*".
const POINTERS: &[&str] = &["here", "it", "that", "there", "this"];
/// They end a request and belong to nothing.
const FAREWELLS: &[&str] = &["please", "pls", "thanks"];
const QUOTES: [char; 6] = ['"', '\'', '`', '“', '‘', '«'];

/// Whether a parameter takes several words: a message or a title.
fn takes_several_words(name: &str) -> bool {
    let name = analysis::spaced(name).to_lowercase();
    text::takes_sentences(&name) || TITLES.iter().any(|word| text::has_word(&name, word))
}

/// The words of a request.
struct Words<'a> {
    question: &'a str,
    spans: Vec<Range<usize>>,
    /// Where the words begin after which a dictated text follows: "saying", "with the message".
    mark: Option<usize>,
}

impl<'a> Words<'a> {
    fn of(question: &'a str) -> Self {
        Self {
            question,
            spans: text::spans(question),
            mark: dictation::mark(question),
        }
    }

    /// A word as it is written; empty beyond the end.
    fn written(&self, at: usize) -> &'a str {
        let span = self.spans.get(at).cloned();
        span.and_then(|span| self.question.get(span)).unwrap_or_default()
    }

    /// Whether a word is one of these.
    fn is_one_of(&self, at: usize, words: &[&str]) -> bool {
        words.contains(&text::clean(self.written(at)).as_str())
    }

    /// Whether a comma stands before a word.
    fn follows_comma(&self, at: usize) -> bool {
        let before = at.checked_sub(1).map(|before| self.written(before));
        before.is_some_and(|before| before.ends_with([',', ';']))
    }

    /// The words of a span but for its first.
    fn after_first(&self, span: &Range<usize>) -> Range<usize> {
        let before = self.spans.iter().take_while(|word| word.start <= span.start);
        let until_end = self.spans.iter().take_while(|word| word.start < span.end);
        before.count()..until_end.count()
    }

    /// The first word from this one on that is no article.
    fn after_articles(&self, from: usize) -> usize {
        let is_article = |at: &usize| self.is_one_of(*at, ARTICLES);
        from + (from..self.spans.len()).take_while(is_article).count()
    }
}

impl Filler<'_> {
    /// The text that the request introduces for this parameter. Quoted text needs no such rule.
    pub(super) fn introduced(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<Piece> {
        let words = Words::of(self.entities.text);
        let nouns = text::nouns(&self.own_part(parameter.name));
        let name = analysis::spaced(parameter.name).to_lowercase();
        let takes_several = takes_several_words(parameter.name);
        let is_noun = |at: usize| {
            let word = text::clean(words.written(at));
            let terms = analysis::terms(&word);
            let is_term = matches!(terms.as_slice(), [only] if nouns.contains(only));
            is_term || (takes_several && name.split(' ').any(|part| part == word))
        };
        // "A branch in /srv/site called …"
        let is_named = |at: usize| {
            let noun = (0..at).rev().find(|before| is_noun(*before));
            noun.is_some_and(|noun| noun + 1 == at || self.begins_argument(noun + 1, &words, parameter, all))
        };
        let places = 0..words.spans.len();
        let named = places
            .clone()
            .find(|at| !nouns.is_empty() && words.is_one_of(*at, NAMING) && is_named(*at));
        // "With the message …", ", subject: …"
        let is_led = |at: usize| {
            let is_article = |at: &usize| words.is_one_of(*at, ARTICLES);
            let first = at - (0..at).rev().take_while(is_article).count();
            let is_joined = first > 0 && words.is_one_of(first - 1, JOINTS);
            is_joined || words.follows_comma(first) || words.written(at).ends_with([':', '='])
        };
        let mut led = places.filter(|at| takes_several && is_led(*at) && is_noun(*at));
        let begin = named.or_else(|| led.next())? + 1;
        let is_little = |at: &usize| matches!(words.written(*at), "=" | ":" | "is" | "that");
        let begin = begin + (begin..words.spans.len()).take_while(is_little).count();
        let span = words.spans.get(begin)?.clone();
        let first = words.written(begin);
        if first.starts_with(QUOTES) {
            return None;
        }
        // What is written like no other word is a whole name: "login-fix from develop".
        if named.is_some() && first.contains(['-', '_', '/']) {
            return Some(text::piece(words.question, span));
        }
        let found = self.until_next_argument(span.start..words.question.len(), parameter, all)?;
        let value = match text::has_word(&name, "branch") {
            // Names of branches have no spaces.
            true => found.text.replace(' ', "-"),
            false => found.text,
        };
        Some(Piece {
            span: found.span,
            text: value,
        })
    }

    /// The text of a span up to the next argument of the request.
    pub(super) fn until_next_argument(
        &self,
        span: Range<usize>,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> Option<Piece> {
        let words = Words::of(self.entities.text);
        let is_name = !takes_several_words(parameter.name);
        let ends = |at: &usize| {
            (is_name && words.follows_comma(*at)) || self.begins_argument(*at, &words, parameter, all)
        };
        let next = words.after_first(&span).find(ends);
        let end = next.map_or(span.end, |at| words.spans[at].start);
        let mut said = words.question.get(span.start..end)?.trim_end();
        while let Some((before, last)) = said.rsplit_once(char::is_whitespace)
            && FAREWELLS.contains(&text::clean(last).as_str())
        {
            said = before.trim_end();
        }
        let found = text::piece(words.question, span.start..span.start + said.len());
        (!found.text.is_empty()).then_some(found)
    }

    /// A dictated text without an argument that is introduced after it: "saying hello *with the subject Lunch*".
    pub(super) fn without_introduced(
        &self,
        dictated: Piece,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> Piece {
        let words = Words::of(self.entities.text);
        let next = words
            .after_first(&dictated.span)
            .find(|at| introduces_other(*at, &words, parameter, all));
        let Some(next) = next.map(|at| words.spans[at].start) else {
            return dictated;
        };
        let said = &words.question[dictated.span.start..next];
        let said = said.trim_end_matches([',', ';', ' ']);
        Piece {
            span: dictated.span.start..dictated.span.start + said.len(),
            text: said.to_owned(),
        }
    }

    /// Whether another argument begins at a word: "in /srv/site", "from main", "with the subject …".
    fn begins_argument(
        &self,
        at: usize,
        words: &Words<'_>,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> bool {
        let Some(span) = words.spans.get(at) else {
            return false;
        };
        let is_taken = |at: usize| {
            let span = words.spans.get(at);
            span.is_some_and(|span| self.used.iter().any(|used| overlaps(used, span)))
        };
        let is_name = !takes_several_words(parameter.name);
        let is_led = words.is_one_of(at, PREPOSITIONS);
        let is_value = is_taken(at) || (is_led && is_taken(words.after_articles(at + 1)));
        let is_little = |at: usize| {
            let lists = [PREPOSITIONS, ARTICLES, FAREWELLS];
            lists.iter().any(|list| words.is_one_of(at, list))
        };
        // "Call Ann on Friday about lunch" is one message, although a date has taken the Friday.
        let is_rest = || (at..words.spans.len()).all(|at| is_taken(at) || is_little(at));
        if (is_value && (is_name || is_rest()))
            || words.mark == Some(span.start)
            || introduces_other(at, words, parameter, all)
        {
            return true;
        }
        if !is_name {
            return false;
        }
        let is_detail = words.is_one_of(at, AFTER_NAMES) && text::has_noun(parameter.name);
        let is_other_request =
            words.is_one_of(at, &["and"]) && request::is_request(&words.question[span.end..]);
        let last = words.spans.len() - 1;
        let is_there = is_led && words.is_one_of(at + 1, POINTERS);
        let is_container = is_led
            && words.is_one_of(at + 1, ARTICLES)
            && (at + 2..at + CONTAINER_WORDS_MAX).contains(&last)
            && words.is_one_of(last, CONTAINERS);
        let is_other_branch = |other: &Parameter<'_>| {
            let name = analysis::spaced(other.name).to_lowercase();
            let has_side = OTHER_BRANCHES.iter().any(|word| text::has_word(&name, word));
            has_side && is_other_text(other, parameter)
        };
        let is_branch = words.is_one_of(at, BETWEEN_BRANCHES) && all.iter().any(is_other_branch);
        is_detail || is_other_request || is_there || is_container || is_branch
    }
}

/// Whether a word introduces another text of the request: "*with* the subject …", ", *body* …".
fn introduces_other(at: usize, words: &Words<'_>, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> bool {
    let is_joined = words.is_one_of(at, JOINTS);
    if !is_joined && !words.follows_comma(at) {
        return false;
    }
    let noun = words.after_articles(at + usize::from(is_joined));
    let is_named = |other: &Parameter<'_>| {
        let name = analysis::spaced(other.name).to_lowercase();
        let parts: Vec<&str> = name.split(' ').collect();
        is_other_text(other, parameter) && takes_several_words(other.name) && words.is_one_of(noun, &parts)
    };
    noun + 1 < words.spans.len() && all.iter().any(is_named)
}

fn is_other_text(other: &Parameter<'_>, parameter: &Parameter<'_>) -> bool {
    other.name != parameter.name && other.kind == ValueKind::Text
}
