//! Text without quotes. It goes to an argument only if no other argument could want a part of it.

use std::ops::Range;

use troupe_words::thesaurus::other_phrases;

use super::question::Kind;
use super::sheet::Sheet;
use super::vocabulary::{FORMS, Role, WORDS, is_changing};

/// Longest free text, and longest name without capitals, in words.
const TEXT_WORDS_MAX: usize = 24;
const NAME_WORDS_MAX: usize = 3;
/// Two terms that start with the same letters are taken for one: "assign" and `assignees`.
const PREFIX_BYTES: usize = 5;

impl Sheet<'_> {
    pub fn free_text(&mut self) -> Option<()> {
        let mut open = self.open(&[Role::Prose, Role::Text, Role::Place, Role::Code]);
        open.retain(|slot| self.slots[*slot].parameter.required && self.slots[*slot].default().is_none());
        let &[slot] = open.as_slice() else {
            return None;
        };
        let mut loose = self.loose();
        while loose.pop_if(|at| self.is_open_time(*at)).is_some() {}
        let words = *loose.first()?..loose.last()? + 1;
        // Such an argument has a syntax of its own.
        if self.slots[slot].described.contains("format") || self.profile.overwrites {
            return None;
        }
        let pieces = match self.slots[slot].role {
            Role::Prose => self.prose(slot, words)?,
            Role::Text if words.len() == loose.len() && self.is_name(&words) => vec![words],
            _ => return None,
        };
        let texts: Vec<&str> = pieces.iter().map(|piece| self.question.text(piece)).collect();
        for piece in pieces {
            self.set(slot, texts.join(" ").into(), piece);
        }
        Some(())
    }

    /// Whether a word is a date or a time that an argument still waits for: "tomorrow" for a start.
    fn is_open_time(&self, at: usize) -> bool {
        let is_time = self
            .question
            .value_at(at)
            .is_some_and(|value| matches!(value.kind, Kind::Day(_) | Kind::Clock(_)));
        is_time && !self.open(&[Role::Date, Role::DateTime, Role::Clock]).is_empty()
    }

    /// "The definition of *serendipity*"
    fn is_name(&self, words: &Range<usize>) -> bool {
        let question = self.question;
        let is_plain = |at: usize| !question.binds[at] && question.value_at(at).is_none();
        !self.profile.may_change
            && words.len() <= NAME_WORDS_MAX
            && words.end == question.count()
            && words.clone().all(is_plain)
            && matches!(question.word(words.start.wrapping_sub(1)), "of" | "for" | "about")
            && (0..words.start).any(|at| self.is_subject(at) && self.is_in(at, &self.profile.name))
    }

    /// The text around the words that have no place: "new task *cancel the gym*".
    fn prose(&self, slot: usize, loose: Range<usize>) -> Option<Vec<Range<usize>>> {
        let question = self.question;
        if question.asks || !self.has_verb() || loose.start <= question.lead {
            return None;
        }
        let words = self.text_start(slot, loose.start)..self.text_end(loose.end);
        let is_named =
            (0..question.count()).any(|at| self.is_subject(at) && (at <= words.start || at >= words.end));
        // In "look up holidays" and "find out about returns", the first word may belong to the verb or to the text.
        let verb = question.text(&(question.lead..words.start + 1));
        let is_phrase = || other_phrases(verb).iter().any(|(at, _)| at.len() == verb.len());
        let is_particle = words.start == question.lead + 1
            && (WORDS.linking.has(question.word(words.start)) || is_phrase());
        if !is_named
            || (is_particle && !question.is_in_name(words.start))
            || matches!(question.word(words.start), "by" | "from")
            || words.len() > TEXT_WORDS_MAX
            || words.clone().any(|at| self.is_foreign(slot, at))
        {
            return None;
        }
        // Only "with" and "about" go on after another value: "lunch on Friday with Tom".
        let mut pieces = Vec::new();
        for run in words.collect::<Vec<_>>().split(|at| self.taken[*at]) {
            let Some(&start) = run.first() else {
                continue;
            };
            let Some(&last) = run.last() else {
                continue;
            };
            let is_cut = self.taken.get(last + 1) == Some(&true);
            let Some(last) = run.iter().rfind(|at| !is_cut || !question.is_filler(**at)) else {
                continue;
            };
            (pieces.is_empty() || matches!(question.word(start), "with" | "about")).then_some(())?;
            pieces.push(start..last + 1);
        }
        Some(pieces)
    }

    /// The request ends at the first word that is neither a link nor a new word for the tool.
    fn text_start(&self, slot: usize, first_loose: usize) -> usize {
        let question = self.question;
        let is_request = |at: usize| {
            let word = question.word(at);
            let is_capital = question.text(&(at..at + 1)).starts_with(char::is_uppercase);
            let is_repeated =
                (question.lead..at).any(|earlier| question.terms[earlier] == question.terms[at]);
            let is_verb = is_changing(word) && word != "new" && !self.is_in(at, &self.profile.name);
            let is_own = self.is_in(at, &self.profile.head) || self.is_in(at, &self.slots[slot].terms);
            let is_link = (WORDS.linking.has(word) && !is_capital) || matches!(word, "," | ":" | "-");
            self.taken[at] || is_link || (is_own && !is_verb && !is_repeated)
        };
        let start = (question.lead + 1..first_loose)
            .find(|at| !is_request(*at))
            .unwrap_or(first_loose);
        // "With Bob" is no title; "meeting with Bob" is one.
        let subject = (question.lead + 1..start).rfind(|at| self.is_subject(*at));
        subject
            .filter(|_| self.profile.acts && question.before(start) == "with")
            .unwrap_or(start)
    }

    /// The text runs to the end, or to the preposition before a value or before "my list".
    fn text_end(&self, loose_end: usize) -> usize {
        let question = self.question;
        let count = self.question.count();
        let is_value = |at: &usize| self.taken[*at] || self.is_open_time(*at);
        let Some(other) = (loose_end..count).find(|at| is_value(at) || self.is_subject(*at)) else {
            return count;
        };
        let is_link = |at: &usize| WORDS.prepositions.has(question.word(*at)) || question.word(*at) == ",";
        let taken = (other..count).find(is_value).unwrap_or(count);
        (loose_end..taken).find(is_link).unwrap_or(taken)
    }

    /// Whether a word may be meant for another argument, or as a condition.
    fn is_foreign(&self, slot: usize, at: usize) -> bool {
        let question = self.question;
        if self.taken[at] {
            return false;
        }
        let prefix = |term: &String| term[..term.floor_char_boundary(PREFIX_BYTES)].to_owned();
        let mut others =
            (0..self.slots.len()).filter(|other| *other != slot && self.values[*other].is_none());
        let is_said = |term: &String| {
            !self.profile.name.contains(term)
                && question.terms[at].iter().any(|said| prefix(said) == prefix(term))
        };

        let is_value = match question.value_at(at).map(|mention| &mention.kind) {
            Some(Kind::Quoted | Kind::Dictated | Kind::Sql) => true,
            Some(Kind::Day(_) | Kind::Clock(_)) => !self.profile.acts || self.is_open_time(at),
            _ => false,
        };
        is_value
            || matches!(question.word(at), "." | "?" | "!" | ";")
            || (question.binds[at] && !self.profile.acts)
            || FORMS.longest("condition", question.sentence, at).is_some()
            || others.any(|other| self.slots[other].terms.iter().any(is_said))
    }
}
