//! The lines of texts that answer a question best. A word counts for more the fewer texts have it; words in the name of the file and in its other
//! lines count too. Pure.

use std::collections::HashMap;

use super::question::ContentWord;
use super::{likeness, settings_files, sheets};
use crate::router::index::analysis;

/// How much a word counts that is in the path of the file instead of the line …
const IN_PATH: f32 = 0.8;
/// … or in another line.
const IN_OTHER_LINE: f32 = 0.7;
/// How much words of the question before count.
const CONTEXT: f32 = 0.4;
/// How much a word counts that fits most questions.
const GENERAL: f32 = 0.3;
/// Lines with at least this part of the best line's score belong to the answer.
const NEAR_BEST: f32 = 0.85;
/// How much more a line with a number counts if a value is asked for.
const VALUE: f32 = 1.15;
/// How much more a line of the file counts that the answer before named.
const SAME_FILE: f32 = 1.2;
/// Words for times stand in many texts that are about something else.
pub(super) const TIME_WORDS: &[&str] = &[
    "april",
    "august",
    "december",
    "february",
    "friday",
    "january",
    "july",
    "june",
    "march",
    "monday",
    "month",
    "november",
    "october",
    "saturday",
    "september",
    "sunday",
    "thursday",
    "today",
    "tomorrow",
    "tuesday",
    "wednesday",
    "week",
    "year",
    "yesterday",
];
/// A word in more files than this is rare only if most files lack it.
const RARE_FILES_MAX: usize = 3;
/// Words that fit most questions. Texts that answer these may do without them.
const GENERAL_WORDS: &[&str] = &[
    "after", "also", "am", "before", "being", "big", "bring", "come", "comes", "cost", "date", "day",
    "doing", "done", "first", "gave", "gets", "go", "goes", "had", "happen", "happened", "happens", "high",
    "if", "keep", "kind", "last", "long", "low", "made", "make", "may", "might", "must", "new", "next", "no",
    "not", "number", "off", "old", "out", "over", "pm", "price", "really", "should", "sort", "supposed",
    "take", "takes", "time", "too", "took", "type", "under", "until", "up", "very", "way", "went", "whats",
    "whos",
];

/// What is looked for.
pub(super) struct Search<'a> {
    pub words: &'a [&'a ContentWord],
    /// Words of the question before, if this one goes on from it.
    pub context: &'a [&'a ContentWord],
    /// The file that the answer before named, if this question goes on from it.
    pub file: Option<&'a str>,
    /// Whether a number, a date or a time is asked for.
    pub wants_value: bool,
}

/// The best lines.
#[derive(Debug, PartialEq)]
pub(super) struct Best<'a> {
    /// How much of the question the best line and its file have, from 0 to 1.
    pub share: f32,
    /// Whether the best line and its file have a rare word of the question, and at least half of all specific words.
    pub is_near: bool,
    /// Paths with their lines, the best first.
    pub files: Vec<(&'a str, Vec<&'a str>)>,
    /// Paths of the files that have all words of the question.
    pub complete: Vec<&'a str>,
}

/// How surely a text has each word of a search.
type Likeness = Vec<f32>;

/// Compares each word of the texts once.
struct Comparison<'a> {
    words: Vec<&'a ContentWord>,
    known: HashMap<String, Likeness>,
}

impl<'a> Comparison<'a> {
    fn new(words: Vec<&'a ContentWord>) -> Self {
        Self {
            words,
            known: HashMap::new(),
        }
    }

    fn of(&mut self, text: &str) -> Likeness {
        let mut best = vec![0.0_f32; self.words.len()];
        let words = &self.words;
        for said in analysis::spaced(text).to_lowercase().split(' ') {
            if !self.known.contains_key(said) {
                let likeness = words.iter().map(|word| likeness::of(word, said)).collect();
                self.known.insert(said.to_owned(), likeness);
            }
            let likeness = self.known.get(said).into_iter().flatten();
            for (best, likeness) in best.iter_mut().zip(likeness) {
                *best = best.max(*likeness);
            }
        }
        best
    }
}

struct File<'a> {
    path: &'a str,
    in_path: Likeness,
    in_text: Likeness,
    /// How much a word in another line counts.
    other_lines: f32,
    /// Lines with a word of the search.
    lines: Vec<(&'a str, Likeness)>,
}

impl<'a> File<'a> {
    fn read(path: &'a str, text: &'a str, comparison: &mut Comparison<'_>) -> Self {
        let in_path = comparison.of(path);
        let mut in_text = vec![0.0_f32; in_path.len()];
        let mut lines = Vec::new();
        // The names of columns say nothing by themselves.
        let header = sheets::header(path, text);
        for line in text.lines() {
            let in_line = comparison.of(line);
            if in_line.iter().all(|likeness| *likeness == 0.0) {
                continue;
            }
            for (best, likeness) in in_text.iter_mut().zip(&in_line) {
                *best = best.max(*likeness);
            }
            if Some(line) != header {
                lines.push((line, in_line));
            }
        }
        let has_sections = settings_files::names_sections(path, text);
        Self {
            path,
            in_path,
            in_text,
            other_lines: if has_sections { 0.0 } else { IN_OTHER_LINE },
            lines,
        }
    }

    fn best(&self, word: usize) -> f32 {
        self.in_path[word].max(self.in_text[word])
    }
}

/// How much of these words each text has. A word counts for more the fewer texts have it.
pub(super) fn scores(texts: &[String], words: Vec<&ContentWord>) -> Vec<f32> {
    let words_count = words.len();
    let mut comparison = Comparison::new(words);
    let found: Vec<Likeness> = texts.iter().map(|text| comparison.of(text)).collect();
    let weight = |word: usize| {
        let having = found.iter().filter(|likeness| likeness[word] > 0.0).count();
        (1.0 + texts.len() as f32 / having.max(1) as f32).ln()
    };
    let weights: Vec<f32> = (0..words_count).map(weight).collect();
    let score = |likeness: &Likeness| -> f32 {
        let words = likeness.iter().zip(&weights);
        words.map(|(likeness, weight)| likeness * weight).sum()
    };
    found.iter().map(score).collect()
}

/// The lines of these texts, each with its path, that fit a search best; nothing if none has a word of it.
pub(super) fn best<'a>(texts: &'a [(String, String)], search: &Search<'_>) -> Option<Best<'a>> {
    let words: Vec<&ContentWord> = search.words.iter().chain(search.context).copied().collect();
    let asked = search.words.len();
    let mut comparison = Comparison::new(words.clone());
    let mut files = Vec::with_capacity(texts.len());
    for (path, text) in texts {
        files.push(File::read(path, text, &mut comparison));
    }
    // A word that some text has is no typing error for another one.
    let is_known = |word: usize| files.iter().any(|file| file.best(word) > likeness::SLIP);
    let least: Vec<f32> = (0..words.len())
        .map(|word| {
            if is_known(word) {
                likeness::MEANING
            } else {
                likeness::SLIP
            }
        })
        .collect();
    let counted = |word: usize, likeness: f32| if likeness >= least[word] { likeness } else { 0.0 };
    let weight = |word: usize| {
        let having = files.iter().filter(|file| counted(word, file.best(word)) > 0.0);
        let having = (having.count() as f32).max(0.5);
        let is_general = GENERAL_WORDS.contains(&words[word].text.as_str());
        let part = if is_general { GENERAL } else { 1.0 };
        let part = if word < asked { part } else { part * CONTEXT };
        part * (1.0 + files.len() as f32 / having).ln()
    };
    let weights: Vec<f32> = (0..words.len()).map(weight).collect();
    let whole: f32 = weights[..asked].iter().sum();
    let mut nearest: Option<(f32, &File<'_>, &Likeness)> = None;
    let mut ranked: Vec<(f32, f32, &'a str, &'a str)> = Vec::new();
    for file in &files {
        for (line, in_line) in &file.lines {
            if (0..asked).all(|word| counted(word, in_line[word]) == 0.0) {
                continue;
            }
            let score = |word: usize| {
                let apart = (IN_PATH * counted(word, file.in_path[word]))
                    .max(file.other_lines * counted(word, file.in_text[word]));
                weights[word] * counted(word, in_line[word]).max(apart)
            };
            let share = (0..asked).map(score).sum::<f32>();
            let mut rank = share + (asked..words.len()).map(score).sum::<f32>();
            if search.wants_value && line.contains(|c: char| c.is_ascii_digit()) {
                rank *= VALUE;
            }
            if search.file == Some(file.path) {
                rank *= SAME_FILE;
            }
            if nearest.is_none_or(|(highest, ..)| rank > highest) {
                nearest = Some((rank, file, in_line));
            }
            ranked.push((rank, share / whole, file.path, *line));
        }
    }
    let (highest, share) = ranked
        .iter()
        .map(|(rank, share, ..)| (*rank, *share))
        .max_by(|one, other| one.0.total_cmp(&other.0))?;
    ranked.retain(|(rank, ..)| *rank >= NEAR_BEST * highest);
    let mut found: Vec<(f32, &'a str, Vec<&'a str>)> = Vec::new();
    for (rank, _, path, line) in ranked {
        match found.last_mut().filter(|(_, last, _)| *last == path) {
            Some((best, _, lines)) => {
                *best = best.max(rank);
                lines.push(line);
            }
            None => found.push((rank, path, vec![line])),
        }
    }
    found.sort_by(|one, other| other.0.total_cmp(&one.0));
    let is_complete = |file: &&File<'_>| (0..asked).all(|word| counted(word, file.best(word)) > 0.0);
    let complete = files.iter().filter(is_complete).map(|file| file.path);
    Some(Best {
        complete: complete.collect(),
        share,
        is_near: nearest.is_some_and(|(_, file, in_line)| is_near(search.words, &files, file, in_line)),
        files: found.into_iter().map(|(_, path, lines)| (path, lines)).collect(),
    })
}

/// Whether a line has a rare word of a question, and its file at least half of all specific words.
fn is_near(words: &[&ContentWord], files: &[File<'_>], file: &File<'_>, in_line: &[f32]) -> bool {
    let is_specific = |word: &usize| {
        let text = words[*word].text.as_str();
        !GENERAL_WORDS.contains(&text) && !TIME_WORDS.contains(&text)
    };
    let specific: Vec<usize> = (0..words.len()).filter(is_specific).collect();
    let has = |file: &File<'_>, word: usize| file.best(word) >= likeness::MEANING;
    let is_rare = |word: usize| {
        let having = files.iter().filter(|file| has(file, word)).count();
        having <= RARE_FILES_MAX.max(files.len() / 4)
    };
    let held = specific.iter().filter(|word| has(file, **word)).count();
    let mut in_line = specific
        .iter()
        .filter(|word| in_line[**word] >= likeness::MEANING);
    held * 2 >= specific.len() && in_line.any(|word| is_rare(*word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conversation::topics::question::Question;

    const TEXTS: &[(&str, &str)] = &[
        (
            "/data/club/hours.txt",
            "Monday to Thursday 8:00 to 21:00\nFriday 8:00 to 23:00\nSunday closed",
        ),
        (
            "/data/boat.md",
            "# Boat\nThe engine was serviced on 3 May by Ms Lund.\nOil: 2.5 litres",
        ),
        (
            "/data/router.txt",
            "Attic router\nName: Heron\nPassword: wet-otter-12",
        ),
        (
            "/data/notes.txt",
            "Paint the fence.\nThe new sofa arrives on 9 June.",
        ),
    ];

    fn first_line(message: &str, before: &str) -> Option<(f32, String)> {
        let texts: Vec<(String, String)> = TEXTS
            .iter()
            .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
            .collect();
        let (question, before) = (Question::read(message), Question::read(before));
        let search = Search {
            words: &question.words.iter().collect::<Vec<_>>(),
            context: &before.words.iter().collect::<Vec<_>>(),
            file: None,
            wants_value: true,
        };
        let best = best(&texts, &search)?;
        let (_, lines) = best.files.first()?;
        Some((best.share, lines.join(" / ")))
    }

    #[test]
    fn the_line_with_the_value_is_found() {
        for (message, part) in [
            ("how late do we open on fridays", "Friday 8:00 to 23:00"),
            ("attic pw?", "wet-otter-12"),
            ("who serviced the enginne", "Ms Lund"),
            ("when does the sofa come", "9 June"),
        ] {
            let (share, line) = first_line(message, "").unwrap_or_default();
            assert!(line.contains(part) && share > 0.6, "{message}: {line} {share}");
        }
        assert_eq!(first_line("who won the regatta", ""), None);
    }

    #[test]
    fn a_line_with_half_of_the_specific_words_is_near() {
        let texts = TEXTS
            .iter()
            .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()));
        let texts: Vec<(String, String)> = texts.collect();
        for (message, is_near) in [
            ("whats the number of the sofa guy", true),
            ("which fence is the tallest in Europe", false),
            ("who won the regatta on Friday", false),
        ] {
            let question = Question::read(message);
            let search = Search {
                words: &question.words.iter().collect::<Vec<_>>(),
                context: &[],
                file: None,
                wants_value: false,
            };
            let found = best(&texts, &search).is_some_and(|best| best.is_near);
            assert_eq!(found, is_near, "{message}");
        }
    }

    #[test]
    fn a_question_goes_on_from_the_one_before() {
        let (_, line) = first_line("when does it arrive", "who paid for the sofa").unwrap_or_default();
        assert!(line.contains("9 June"), "{line}");
    }

    #[test]
    fn the_names_of_columns_are_no_answer() {
        let bees = "day,weight,work\n2027-03-01,31,fed syrup\n2027-03-09,29,none";
        let texts = [("/data/bees.csv".to_owned(), bees.to_owned())];
        let lines = |message: &str| {
            let question = Question::read(message);
            let search = Search {
                words: &question.words.iter().collect::<Vec<_>>(),
                context: &[],
                file: None,
                wants_value: false,
            };
            let best = best(&texts, &search)?;
            best.files.first().map(|(_, lines)| lines.join(" / "))
        };
        assert_eq!(lines("how many people work with the weight"), None);
        assert_eq!(
            lines("when was the syrup work").as_deref(),
            Some("2027-03-01,31,fed syrup")
        );
    }

    #[test]
    fn a_text_with_one_of_several_words_answers_little() {
        let (share, _) = first_line("which fence is the tallest in Europe", "").unwrap_or_default();
        assert!(share < 0.5, "{share}");
    }
}
