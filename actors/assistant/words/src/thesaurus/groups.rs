//! All phrases that translate questions, by the stems of their words. Parsed once, at the first look-up.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use super::{GENERAL, TRADES, lines};
use crate::analysis;

/// Signs within a phrase: "stand-in", "can't".
const JOINTS: [char; 4] = ['-', '‑', '\'', '’'];

pub static GROUPS: LazyLock<SynonymGroups> = LazyLock::new(|| {
    let mut groups = SynonymGroups::default();
    for file in [GENERAL].into_iter().chain(TRADES) {
        lines(file).for_each(|members| groups.add(&members));
    }
    groups
});

/// A phrase of the thesaurus, in any of its forms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct PhraseId(usize);

#[derive(Debug)]
struct Phrase {
    /// As in the data.
    text: &'static str,
    groups: Vec<usize>,
}

#[derive(Debug, Default)]
pub struct SynonymGroups {
    phrases: Vec<Phrase>,
    by_stems: HashMap<String, PhraseId>,
    /// The members of each group.
    members: Vec<Vec<PhraseId>>,
    /// How many words the longest phrase has that begins with a stem.
    longest: HashMap<String, usize>,
}

impl SynonymGroups {
    fn add(&mut self, members: &[&'static str]) {
        let group = self.members.len();
        let mut ids: Vec<PhraseId> = Vec::new();
        for &text in members {
            let words = PhraseWords::of(text);
            let Some(stems) = words.stems(0, words.len()) else {
                continue;
            };
            // Stop words alone say nothing.
            if analysis::terms(text).is_empty() {
                continue;
            }
            if let Some((_, first)) = words.words.first() {
                let longest = self.longest.entry(first.clone()).or_default();
                *longest = words.len().max(*longest);
            }
            let new = PhraseId(self.phrases.len());
            let id = *self.by_stems.entry(stems).or_insert(new);
            if id == new {
                let groups = Vec::new();
                self.phrases.push(Phrase { text, groups });
            }
            if !ids.contains(&id) {
                ids.push(id);
                self.phrases[id.0].groups.push(group);
            }
        }
        self.members.push(ids);
    }

    /// How many words the longest phrase has that may begin at a word.
    pub fn longest_at(&self, words: &PhraseWords<'_>, at: usize) -> usize {
        let first = words.words.get(at).map(|(_, stem)| stem);
        first
            .and_then(|first| self.longest.get(first))
            .copied()
            .unwrap_or_default()
    }

    /// The phrase of this many words that begins at a word.
    pub fn phrase(&self, words: &PhraseWords<'_>, at: usize, length: usize) -> Option<PhraseId> {
        if length > self.longest_at(words, at) {
            return None;
        }
        self.by_stems.get(&words.stems(at, length)?).copied()
    }

    /// The other members of a phrase's groups, in the order of the data.
    pub fn others(&self, phrase: PhraseId) -> impl Iterator<Item = PhraseId> {
        let groups = self.phrases[phrase.0].groups.iter();
        let members = groups.flat_map(move |group| self.members[*group].iter().copied());
        members.filter(move |member| *member != phrase)
    }

    /// A phrase as in the data.
    pub fn text(&self, phrase: PhraseId) -> &'static str {
        self.phrases[phrase.0].text
    }
}

/// A text as words that may form phrases.
pub struct PhraseWords<'a> {
    text: &'a str,
    /// Where each stands, and its stem.
    words: Vec<(Range<usize>, String)>,
}

impl<'a> PhraseWords<'a> {
    pub fn of(text: &'a str) -> Self {
        let mut words = analysis::stems(text);
        for (range, stem) in &mut words {
            // "Department" is no form of "depart", and "accountant" none of "account".
            let word = text[range.clone()].to_lowercase();
            let singular = word.trim_end_matches('s');
            if let Some(own) = analysis::own_stem(&word) {
                own.clone_into(stem);
            } else if singular.ends_with("ment") {
                singular.clone_into(stem);
            }
        }
        Self { text, words }
    }

    pub fn len(&self) -> usize {
        self.words.len()
    }

    /// Where some words stand in the text, in bytes.
    pub fn range(&self, at: usize, length: usize) -> Range<usize> {
        let begin = self.words.get(at).map_or(0, |(range, _)| range.start);
        let last = self.words.get((at + length).saturating_sub(1));
        begin..last.map_or(begin, |(range, _)| range.end)
    }

    /// Some words as in the text.
    pub fn written(&self, at: usize, length: usize) -> &'a str {
        self.text.get(self.range(at, length)).unwrap_or_default()
    }

    /// The stems of some words; nothing if these do not follow each other in one phrase.
    fn stems(&self, at: usize, length: usize) -> Option<String> {
        let words = self.words.get(at..at + length)?;
        let is_joined = words.windows(2).all(|pair| {
            let between = self.text.get(pair[0].0.end..pair[1].0.start);
            let mut between = between.unwrap_or_default().chars();
            between.all(|sign| sign.is_whitespace() || JOINTS.contains(&sign))
        });
        let stems: Vec<&str> = words.iter().map(|(_, stem)| stem.as_str()).collect();
        (is_joined && !stems.is_empty()).then(|| stems.join(" "))
    }
}
