//! A message with the values that it mentions, before any tool is known.

use std::ops::Range;

use jiff::civil::Time;
use troupe_words::{analysis, places};

use super::vocabulary::{FORMS, WORDS};
use crate::english::moment::{self, Moment};
use crate::matcher::{Sentence, values};

/// Longest message that is read, in words.
const WORDS_MAX: usize = 300;
/// Longest message that is read, in bytes.
const BYTES_MAX: usize = 16 * 1024;

#[derive(Debug, Clone, PartialEq)]
pub enum Kind {
    Quoted,
    /// All that follows a colon or "saying".
    Dictated,
    Sql,
    Url,
    Email,
    Channel,
    Path,
    /// Letters with digits or signs: `U123`, `login-fix`.
    Code,
    /// In digits.
    Number(String),
    Day(Box<Moment>),
    Clock(Time),
    /// A place, with its time zone.
    Zone(String),
    /// Words with capitals. They may be a place too.
    Name,
    /// A value that a schema lists.
    Choice,
    /// Any other word.
    Word,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Mention {
    pub words: Range<usize>,
    pub kind: Kind,
}

pub struct Question<'a> {
    pub sentence: &'a Sentence,
    /// The stems of each word.
    pub terms: Vec<Vec<String>>,
    /// In their order.
    pub mentions: Vec<Mention>,
    /// For each word, whether it restricts what is asked: "not", "before".
    pub binds: Vec<bool>,
    /// The first word that carries meaning. In a request, it is the verb.
    pub lead: usize,
    pub verb: &'a str,
    /// Whether it starts like a question.
    pub asks: bool,
}

impl<'a> Question<'a> {
    /// Nothing for an empty or a long message.
    pub fn read(sentence: &'a Sentence) -> Option<Self> {
        let words = &sentence.words;
        if words.is_empty() || words.len() > WORDS_MAX || sentence.text.len() > BYTES_MAX {
            return None;
        }
        let carries = |at: &usize| !words[*at].is_punctuation() && !WORDS.filler.has(&words[*at].lower);
        let lead = (0..words.len()).find(carries).unwrap_or(0);
        let mut question = Self {
            sentence,
            terms: words.iter().map(|word| analysis::terms(&word.lower)).collect(),
            mentions: Vec::new(),
            binds: vec![false; words.len()],
            lead,
            verb: if words[lead].is_quoted {
                ""
            } else {
                &words[lead].lower
            },
            asks: WORDS.asking.has(&words[0].lower),
        };
        if let Some(end) = FORMS.longest("creating", sentence, lead) {
            question.verb = "create";
            question.terms[lead..end].fill(analysis::terms("create"));
        }
        for at in (0..words.len()).filter(|at| !words[*at].is_punctuation()) {
            let end = FORMS.longest("binding", sentence, at).unwrap_or(at);
            // Of "time do", only the verb is out of place.
            question.binds[at.max(end.saturating_sub(1))..end].fill(true);
        }
        question.find_values();
        question.find_names();
        question.mentions.sort_by_key(|mention| mention.words.start);
        Some(question)
    }

    pub fn count(&self) -> usize {
        self.terms.len()
    }

    /// A word in lower case; empty for a quotation, and outside the message.
    pub fn word(&self, at: usize) -> &'a str {
        let word = self.sentence.words.get(at).filter(|word| !word.is_quoted);
        word.map_or("", |word| &word.lower)
    }

    /// The word before this one, articles aside.
    pub fn before(&self, at: usize) -> &'a str {
        let mut earlier = (0..at).rev().map(|at| self.word(at));
        earlier
            .find(|word| !matches!(*word, "the" | "a" | "an" | "my"))
            .unwrap_or_default()
    }

    pub fn text(&self, words: &Range<usize>) -> &'a str {
        self.sentence.written(words.clone())
    }

    /// Whether the verb of the request is one of a rule.
    pub fn starts_with(&self, rule: &str) -> bool {
        FORMS.longest(rule, self.sentence, self.lead).is_some()
    }

    /// Whether a word needs no place.
    pub fn is_filler(&self, at: usize) -> bool {
        let word = self.word(at);
        let is_sign = self.sentence.words[at].is_punctuation() || matches!(word, "(" | ")" | "-" | "=" | "#");
        // "IN" is a code, unless all is in capitals.
        let is_code = || {
            word.len() > 1
                && !self.text(&(at..at + 1)).contains(char::is_lowercase)
                && self.sentence.text.contains(char::is_lowercase)
        };
        is_sign || (WORDS.filler.has(word) && !self.binds[at] && !is_code())
    }

    /// The mention of a word, names and places aside: they may be ordinary words too.
    pub fn value_at(&self, at: usize) -> Option<&Mention> {
        let is_value = |mention: &&Mention| !matches!(mention.kind, Kind::Name | Kind::Zone(_));
        self.mentions
            .iter()
            .filter(is_value)
            .find(|mention| mention.words.contains(&at))
    }

    pub fn is_in_name(&self, at: usize) -> bool {
        self.mentions
            .iter()
            .any(|mention| mention.kind == Kind::Name && mention.words.contains(&at))
    }

    /// The words that these bytes touch.
    pub fn words_at(&self, bytes: &Range<usize>) -> Range<usize> {
        let words = &self.sentence.words;
        let start = words.partition_point(|word| word.span.end <= bytes.start);
        start
            ..words
                .partition_point(|word| word.span.start < bytes.end)
                .max(start)
    }

    fn add(&mut self, words: Range<usize>, kind: Kind) {
        if !words.is_empty() && words.clone().all(|at| self.value_at(at).is_none()) {
            self.mentions.push(Mention { words, kind });
        }
    }

    /// Adds a value that is not just a part of a word, as the date in `log-2026-01-05.txt` is.
    fn add_bytes(&mut self, bytes: &Range<usize>, kind: Kind) {
        let words = self.words_at(bytes);
        let whole = self.sentence.span(words.clone());
        if bytes.start <= whole.start && whole.end <= bytes.end {
            self.add(words, kind);
        }
    }

    fn find_values(&mut self) {
        let sentence = self.sentence;
        let count = self.count();
        if let Some(start) = self.statement() {
            self.add(start..count, Kind::Sql);
        }
        if let Some(start) = self.dictation() {
            self.add(start..count, Kind::Dictated);
        }
        for at in (0..count).filter(|at| sentence.words[*at].is_quoted) {
            self.add(at..at + 1, Kind::Quoted);
        }
        let text = &sentence.text;
        let now = &sentence.now;
        let days = moment::with_named_days(text, moment::moments(text, now), now);
        let spans: Vec<_> = days.iter().map(|day| day.span.clone()).collect();
        for day in days {
            self.add_bytes(&day.span.clone(), Kind::Day(Box::new(day)));
        }
        for clock in moment::with_bare_hours(text, moment::clock_times(text), &spans) {
            if let Ok(time) = clock.to_24_hours().parse() {
                self.add_bytes(&clock.span, Kind::Clock(time));
            }
        }
        for place in places::places(text) {
            self.add_bytes(&place.span, Kind::Zone(place.zone));
        }
        for at in 0..count {
            let is_zone = |mention: &Mention| mention.words.contains(&at);
            if let Some(kind) = shape(self.word(at))
                && !self.mentions.iter().any(is_zone)
            {
                self.add(at..at + 1, kind);
            }
        }
    }

    /// Where an SQL statement starts. Its verb is in capitals, unless it is `select * …`.
    fn statement(&self) -> Option<usize> {
        (0..self.count()).find(|at| {
            let is_marked =
                self.text(&(*at..at + 1)).chars().all(char::is_uppercase) || self.word(at + 1) == "*";
            let has_clause = || (at + 1..self.count()).any(|at| WORDS.clauses.has(self.word(at)));
            WORDS.statements.has(self.word(*at)) && is_marked && has_clause()
        })
    }

    /// Where a dictated text starts. After several colons, each may introduce another value.
    fn dictation(&self) -> Option<usize> {
        let is_addressed = |at: usize| matches!(shape(self.word(at)), Some(Kind::Email | Kind::Channel));
        let start = (1..self.count()).find_map(|at| match self.word(at) {
            "that" if is_addressed(at - 1) => Some(at + 1),
            _ => FORMS.longest("dictating", self.sentence, at),
        })?;
        let start = start + usize::from(self.word(start) == ":");
        let rest = self.sentence.words.get(start..)?;
        let is_value = matches!(rest, [only] if only.is_quoted || shape(&only.lower).is_some());
        (!is_value && rest.iter().all(|word| word.lower != ":" && !word.is_quoted)).then_some(start)
    }

    fn find_names(&mut self) {
        let is_capital = |at: usize| {
            let starts_sentence = at == 0 || matches!(self.word(at - 1), "." | "?" | "!");
            let is_free = self.value_at(at).is_none_or(|mention| mention.kind == Kind::Code);
            is_free
                && !starts_sentence
                && self.word(at) != "i"
                && self.text(&(at..at + 1)).starts_with(char::is_uppercase)
        };
        let mut names = Vec::new();
        let mut at = 0;
        while let Some(start) = (at..self.count()).find(|at| is_capital(*at)) {
            at = start + 1;
            while is_capital(at) || (WORDS.joining.has(self.word(at)) && is_capital(at + 1)) {
                at += 1;
            }
            // `U123` alone is a code.
            if at > start + 1 || self.value_at(start).is_none() {
                names.push(Mention {
                    words: start..at,
                    kind: Kind::Name,
                });
            }
        }
        self.mentions.extend(names);
    }
}

/// What a word is by its letters.
pub fn shape(word: &str) -> Option<Kind> {
    if let Some(number) = values::number(word.strip_prefix('#').unwrap_or(word)) {
        return Some(Kind::Number(number));
    }
    let is_address = |(name, host): (&str, &str)| !name.is_empty() && host.contains('.');
    let ending = word.rsplit_once('.').map_or("", |(_, ending)| ending);
    Some(match word {
        _ if word.contains(char::is_whitespace) || !word.contains(char::is_alphanumeric) => return None,
        _ if word.contains("://") || word.starts_with("www.") => Kind::Url,
        _ if word.split_once('@').is_some_and(is_address) => Kind::Email,
        _ if word.starts_with('#') => Kind::Channel,
        _ if word.contains('*') => Kind::Code,
        _ if word.contains(['/', '\\']) || ending.starts_with(char::is_alphabetic) => Kind::Path,
        _ if word.contains(|letter: char| letter.is_ascii_digit() || "_-@".contains(letter)) => Kind::Code,
        _ => return None,
    })
}
