//! The words of a question as names and values of one table, times, numbers and words of the lists. The longest reading wins.

use std::ops::Range;

use troupe_words::analysis;

use super::times::Time;
use crate::matcher::{Sentence, values};
use crate::tables::schema::names::{self, FORMS};
use crate::tables::schema::{Column, Kind, Table};

/// Tags of the words that build a question. Only a value with the same capitals replaces them.
const BUILDING: &str =
    "filler be do we that by and or all not none which who when where count often much per refused";
/// Longest name of a column, and longest value of which a part counts, in words.
const NAME_WORDS_MAX: usize = 8;

/// What wins among readings of the same length: the last.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    #[default]
    Unknown,
    /// A state, or a month that may be a name.
    Weak,
    PartOfValue,
    Verb,
    Synonym,
    PartOfName,
    PartOfColumn,
    Title,
    Number,
    Time,
    Operator,
    Value,
    Date,
    Column,
    Building,
    Name,
}

#[derive(Debug, Clone, Default)]
pub struct Token {
    /// A tag of the list `word`, or `column`, `value`, `title`, `time`, `number`, `taken` or `unknown`.
    pub tag: &'static str,
    /// What follows the tag in the list.
    pub names: Vec<&'static str>,
    pub words: Range<usize>,
    pub rank: Rank,
    /// The columns that it may name, or in which it is a value …
    pub columns: Vec<usize>,
    /// … with these values.
    pub values: Vec<Vec<String>>,
    pub time: Option<Time>,
    pub number: String,
    pub unit: Option<&'static str>,
    /// Whether it says what the rows are.
    pub is_title: bool,
    /// Whether it is also a verb that selects nothing.
    pub is_verb: bool,
    /// Whether a condition has taken it.
    pub is_used: bool,
}

impl Token {
    fn new(tag: &'static str, words: Range<usize>, rank: Rank) -> Self {
        Self {
            tag,
            words,
            rank,
            ..Self::default()
        }
    }

    /// Whether it has one of these tags.
    pub fn is(&self, tags: &str) -> bool {
        tags.split(' ').any(|tag| tag == self.tag)
    }
}

struct Reader<'a> {
    table: &'a Table<'a>,
    sentence: &'a Sentence,
    /// For each word.
    keys: Vec<Vec<String>>,
    stems: Vec<Vec<String>>,
    is_small: Vec<bool>,
    /// Each column with the stems of its name, and those that make it complete.
    names: Vec<(usize, Vec<String>, Vec<String>)>,
    values: Vec<(usize, &'a String, Vec<String>)>,
}

/// The tokens outside the words that are taken. Fillers are left out.
pub fn read(table: &Table<'_>, sentence: &Sentence, taken: &[Range<usize>]) -> Vec<Token> {
    let words = || (0..sentence.words.len()).map(|at| sentence.written(at..at + 1));
    let is_small = |at| {
        FORMS
            .entry("word", sentence, at)
            .is_some_and(|(tag, end)| end == at + 1 && is_building(tag))
    };
    let values = table.visible().flat_map(|(at, column)| {
        column
            .values
            .iter()
            .map(move |value| (at, value, names::keys(value)))
    });
    let reader = Reader {
        table,
        sentence,
        keys: words().map(names::keys).collect(),
        stems: words().map(names::stems).collect(),
        is_small: (0..sentence.words.len()).map(is_small).collect(),
        names: table
            .visible()
            .map(|(at, column)| (at, names::stems(&column.name), names::core(&column.name)))
            .collect(),
        values: values.collect(),
    };
    let mut tokens = Vec::new();
    let mut at = 0;
    while let Some(word) = sentence.words.get(at) {
        let end = taken
            .iter()
            .map(|words| words.start)
            .filter(|start| *start > at)
            .min();
        let token = match taken.iter().find(|words| words.contains(&at)) {
            Some(words) => Token::new("taken", at..words.end, Rank::Building),
            None if word.is_punctuation() => Token::new("filler", at..at + 1, Rank::Building),
            None => reader.best(at, end.unwrap_or(sentence.words.len())),
        };
        at = token.words.end;
        // "unpaid" is "not paid".
        let opposite = if token.is("unknown state") {
            word.lower.strip_prefix("un")
        } else {
            None
        };
        let opposite =
            opposite.and_then(|rest| read(table, &Sentence::exact(rest, &sentence.now), &[]).pop());
        match opposite.filter(|rest| rest.is("column value")) {
            Some(rest) => tokens.extend([
                Token {
                    tag: "not",
                    ..token.clone()
                },
                Token {
                    words: token.words,
                    ..rest
                },
            ]),
            None => tokens.extend((!token.is("filler")).then_some(token)),
        }
    }
    tokens
}

fn is_building(tag: &str) -> bool {
    BUILDING.split(' ').any(|known| known == tag)
}

impl Reader<'_> {
    fn best(&self, at: usize, end: usize) -> Token {
        let word = self.word(at);
        let title = self.title(at);
        let meant = self.meant(at);
        let verb_end = word
            .as_ref()
            .filter(|word| word.is("verb"))
            .map(|word| word.words.end);
        let title_end = title
            .iter()
            .chain(&meant)
            .filter(|token| token.is_title)
            .map(|token| token.words.end)
            .max();
        let found = [
            word,
            title,
            meant,
            self.number(at),
            self.time(at),
            self.column(at, end),
            self.value(at, end),
            self.alike(at),
        ];
        let found = found.into_iter().flatten().filter(|token| token.words.end <= end);
        let best = found.max_by_key(|token| (token.words.end, token.rank));
        let mut best = best.unwrap_or_else(|| Token::new("unknown", at..at + 1, Rank::Unknown));
        (best.is_verb, best.is_title) = (
            verb_end == Some(best.words.end),
            title_end == Some(best.words.end),
        );
        // "order number", "customer name"
        let is_named = best.is("title")
            || (best.is("column")
                && best
                    .columns
                    .iter()
                    .all(|at| !self.table.columns[*at].is_measure()));
        let next = if is_named && best.words.end < end {
            self.sentence.words.get(best.words.end)
        } else {
            None
        };
        best.words.end += usize::from(
            next.is_some_and(|next| matches!(&*next.lower, "number" | "numbers" | "name" | "names")),
        );
        best
    }

    fn word(&self, at: usize) -> Option<Token> {
        let (entry, end) = FORMS.entry("word", self.sentence, at)?;
        let (tag, names) = entry.split_once(' ').unwrap_or((entry, ""));
        let rank = match tag {
            "state" | "label" => Rank::Weak,
            "verb" | "rows" | "people" | "calendar" => Rank::Verb,
            _ if is_building(tag) => Rank::Building,
            _ => Rank::Operator,
        };
        Some(Token {
            names: names::split(names),
            ..Token::new(tag, at..end, rank)
        })
    }

    fn title(&self, at: usize) -> Option<Token> {
        let title = names::stems(&self.table.title);
        let formats = names::list("format");
        let mut stems = self.stems[at]
            .iter()
            .filter(|stem| {
                !formats
                    .iter()
                    .any(|format| names::stems(format) == [stem.as_str()])
            })
            .peekable();
        let is_title = stems.peek().is_some() && stems.all(|stem| title.contains(stem));
        is_title.then(|| Token {
            is_title,
            ..Token::new("title", at..at + 1, Rank::Title)
        })
    }

    /// The unit that starts at a word, and its end.
    fn unit(&self, at: usize) -> Option<(&'static str, usize)> {
        [at + 2, at + 1]
            .into_iter()
            .find_map(|end| Some((names::unit(self.sentence.written(at..end))?, end)))
    }

    fn number(&self, at: usize) -> Option<Token> {
        let sign = names::unit(&self.sentence.words[at].lower).filter(|unit| names::is_currency(unit));
        let start = at + usize::from(sign.is_some());
        let word = &self.sentence.words.get(start)?.lower;
        let digits = if word.starts_with(char::is_numeric) {
            word.trim_end_matches(|letter: char| !letter.is_ascii_digit())
        } else {
            word
        };
        let joined = if digits.len() < word.len() {
            Some(names::unit(&word[digits.len()..])?)
        } else {
            None
        };
        let long = if start + 2 <= self.sentence.words.len() {
            values::number(self.sentence.written(start..start + 2))
        } else {
            None
        };
        let (number, end) = long
            .map(|number| (number, start + 2))
            .or_else(|| Some((values::number(digits)?, start + 1)))?;
        let (unit, end) = self
            .unit(end)
            .map_or((sign.or(joined), end), |(unit, end)| (Some(unit), end));
        Some(Token {
            number,
            unit,
            ..Token::new("number", at..end, Rank::Number)
        })
    }

    fn time(&self, at: usize) -> Option<Token> {
        let (time, end) = Time::read(self.sentence, at).filter(|(_, end)| self.unit(*end).is_none())?;
        let word = &self.sentence.words[at].lower;
        let number = if end == at + 1 {
            self.number(end - 1).map(|token| token.number)
        } else {
            None
        };
        if word == "over" && self.number(at + 1).is_some() {
            return None;
        }
        // A table may have a column for each month or year.
        let is_it = |(_, column): &(usize, &Column)| {
            let own = if column.kind == Kind::Number {
                Time::of(&column.name, &self.sentence.now)
            } else {
                None
            };
            own.is_some_and(|own| {
                [own.year(), time.year(), Some(2000)]
                    .iter()
                    .flatten()
                    .all(|year| own.period(*year) == time.period(*year))
            })
        };
        let columns: Vec<_> = self.table.visible().filter(is_it).map(|(at, _)| at).collect();
        if !columns.is_empty() {
            return Some(Token {
                columns,
                ..Token::new("column", at..end, Rank::Column)
            });
        }
        let follows = at
            .checked_sub(1)
            .is_some_and(|before| FORMS.longest("before_time", self.sentence, before).is_some());
        let rank = match self.table.visible().any(|(_, column)| column.kind == Kind::Date) {
            _ if !follows && FORMS.longest("month", self.sentence, at) == Some(end) => Rank::Weak,
            true if FORMS.longest("weekday", self.sentence, at).is_none() => Rank::Date,
            _ => Rank::Time,
        };
        Some(Token {
            time: Some(time),
            number: number.unwrap_or_default(),
            ..Token::new("time", at..end, rank)
        })
    }

    fn column(&self, at: usize, end: usize) -> Option<Token> {
        // "drives" names the column "Driver".
        let is_in = |stem: &String, name: &[String]| {
            name.iter().any(|own| {
                own == stem || (stem.len() > 3 && matches!(own.strip_prefix(stem), Some("r" | "er" | "or")))
            })
        };
        let of_words = |end: usize| {
            let stems = self.stems[at..end].concat();
            let has_all = |name: &[String]| {
                stems.iter().all(|stem| {
                    is_in(stem, name) || (!self.is_small[end - 1] && matches!(&**stem, "of" | "the"))
                })
            };
            let is_word = !self.stems[end - 1].is_empty()
                && !self.stems[at].is_empty()
                && self.is_small[at..end].contains(&false);
            let fitting = self.names.iter().filter(|(_, name, _)| {
                is_word && has_all(name) && (!self.is_small[at] || name.first() == stems.first())
            });
            let ranked =
                fitting.map(|(column, _, core)| (*column, core.iter().all(|stem| stems.contains(stem))));
            let ranked: Vec<_> = ranked.collect();
            let is_whole = ranked.iter().map(|(_, is_whole)| *is_whole).max()?;
            let columns = ranked
                .iter()
                .filter(|(_, own)| *own == is_whole)
                .map(|(column, _)| *column)
                .collect();
            Some(Token {
                columns,
                ..Token::new(
                    "column",
                    at..end,
                    if is_whole {
                        Rank::Column
                    } else {
                        Rank::PartOfColumn
                    },
                )
            })
        };
        (at + 1..=end.min(at + NAME_WORDS_MAX))
            .rev()
            .find_map(of_words)
            .or_else(|| {
                let (unit, end) = self.unit(at)?;
                let columns = with_unit(self.table, unit);
                (!columns.is_empty()).then(|| Token {
                    columns,
                    ..Token::new("column", at..end, Rank::Synonym)
                })
            })
    }

    fn value(&self, at: usize, end: usize) -> Option<Token> {
        let written = self.sentence.written(at..at + 1);
        let has_capital = written.starts_with(char::is_uppercase)
            && (at > 0 || written.chars().skip(1).any(char::is_uppercase));
        let is_name = has_capital || self.sentence.words[at].is_quoted;
        let mut found = Vec::new();
        for (column, value, keys) in &self.values {
            for start in (0..keys.len()).filter(|start| self.keys[at].first() == Some(&keys[*start])) {
                let mut next = start;
                for last in at..end {
                    if !keys[next..].starts_with(&self.keys[last]) {
                        break;
                    }
                    next += self.keys[last].len();
                    let is_written =
                        value.to_lowercase() == self.sentence.written(at..last + 1).to_lowercase();
                    let is_part = keys.len() <= NAME_WORDS_MAX || (is_name && last > at);
                    let rank = match start == 0 && next == keys.len() {
                        _ if self.keys[last].is_empty() => continue,
                        true if has_capital && self.is_small[at] && value.starts_with(written) => Rank::Name,
                        true if self.is_small[at..=last].contains(&false) => Rank::Value,
                        _ if !is_part || self.is_small[at] || self.is_small[last] => continue,
                        _ if is_name => Rank::PartOfName,
                        _ => Rank::PartOfValue,
                    };
                    found.push(((last + 1, rank, is_written), *column, *value));
                }
            }
        }
        let best = found.iter().map(|(quality, ..)| *quality).max()?;
        // "Rose" and "Roses" are the same, but a name with a capital is only itself.
        found.retain(|(quality, ..)| {
            (quality.0, quality.1) == (best.0, best.1) && (quality.2 == best.2 || !has_capital)
        });
        Some(of_values(
            at..best.0,
            best.1,
            found.into_iter().map(|(_, column, value)| (column, value)),
        ))
    }

    /// The values that are one of these names.
    fn among(&self, words: Range<usize>, names: &[&str]) -> Option<Token> {
        let wanted: Vec<_> = names.iter().map(|name| names::keys(name)).collect();
        let found = self.values.iter().filter(|(.., keys)| wanted.contains(keys));
        let token = of_values(
            words,
            Rank::Synonym,
            found.map(|(column, value, _)| (*column, *value)),
        );
        (!token.columns.is_empty()).then_some(token)
    }

    /// A state or a country by another of its names.
    fn alike(&self, at: usize) -> Option<Token> {
        if let Some((values, end)) = FORMS.entry("value", self.sentence, at) {
            return self.among(at..end, &names::split(values));
        }
        let group = |end| Some((names::group("country", self.sentence.written(at..end))?, end));
        let (group, end) = group(at + 2).or_else(|| group(at + 1))?;
        if self.is_small[at] {
            return None;
        }
        self.among(at..end, &group)
    }

    /// A column, the table or a value by a word of the list `meaning`.
    fn meant(&self, at: usize) -> Option<Token> {
        let (meant, end) = FORMS.entry("meaning", self.sentence, at)?;
        let meant = names::split(meant);
        let long: Vec<&str> = meant.iter().copied().filter(|name| name.len() > 1).collect();
        let title = analysis::spaced(&self.table.title);
        let is_title = long.iter().any(|name| names::has(&title, name));
        let columns = names::first_called(self.table, &long, |_| true);
        match (columns.is_empty(), is_title) {
            (true, false) => {
                if long.len() < meant.len() {
                    self.among(at..end, &meant)
                } else {
                    None
                }
            }
            (is_empty, _) => Some(Token {
                columns,
                is_title,
                ..Token::new(if is_empty { "title" } else { "column" }, at..end, Rank::Synonym)
            }),
        }
    }
}

fn of_values<'v>(words: Range<usize>, rank: Rank, found: impl Iterator<Item = (usize, &'v String)>) -> Token {
    let mut token = Token::new("value", words, rank);
    for (column, value) in found {
        if token.columns.last() != Some(&column) {
            token.columns.push(column);
            token.values.push(Vec::new());
        }
        token
            .values
            .last_mut()
            .into_iter()
            .filter(|values| !values.contains(value))
            .for_each(|values| values.push(value.clone()));
    }
    token
}

/// The columns of numbers in this unit: "Weight (kg)", or "Hours".
pub fn with_unit(table: &Table<'_>, unit: &str) -> Vec<usize> {
    let has_it = |column: &Column| {
        column.kind == Kind::Number
            && names::unit(&column.unit).or_else(|| names::unit(&column.name)) == Some(unit)
    };
    table
        .visible()
        .filter(|(_, column)| has_it(column))
        .map(|(at, _)| at)
        .collect()
}
