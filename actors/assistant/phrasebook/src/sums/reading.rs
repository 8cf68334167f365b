//! A sentence as an expression. The slots of a form are read with the same forms, down to numbers.
//!
//! | Slot | Is |
//! | --- | --- |
//! | `a`, `b` | An amount. All amounts of a form have the same unit, or none |
//! | `x`, `y` | An amount without a unit |
//! | `unit`, `noun` | The unit of the result |
//! | `to` | The unit to which it is converted |
//! | `thing` | Words that change nothing: "a cat weighs" |
//!
//! A template also has `{that}` and what the last answer `leaves`, `{sum}` and `{count}` of `each`, and `{times}`: how often `m` of the
//! unit `per` go into `n` of the unit `from`.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use jiff::ZonedDateTime;
use serde::{Deserialize, Serialize};
use troupe_words::nouns::singular;

use crate::matcher::{Forms, Found, Sentence, values};

/// Different parts of a message that are read.
const PARTS_MAX: usize = 200;
const THING_WORDS_MAX: usize = 5;

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/sums.toml")));

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Recipe {
    pub reads: Reads,
    /// The expression as an answer shows it.
    is: String,
    /// The expression for each of several slots with the same name.
    each: Option<String>,
    binds: Binds,
    unit: Option<String>,
    is_money: bool,
    /// No word asks for a result, so the message may be a reply or a telephone number.
    pub is_bare: bool,
    /// A word behind the result.
    pub remark: Option<String>,
    /// Expressions for follow-ups, by name.
    leaves: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reads {
    Question,
    #[default]
    Amount,
    Measure,
}

/// Whether an expression needs brackets within another.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Binds {
    /// It has brackets of its own, or is a number.
    Tightly,
    /// It is a row of signs in the order of the sentence, whose precedence is left to the calculator.
    Loosely,
    #[default]
    InBrackets,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Term {
    pub text: String,
    pub unit: Option<String>,
    pub is_money: bool,
    binds: Binds,
}

pub type Terms = BTreeMap<String, Term>;

impl Term {
    /// A number, perhaps with a unit behind a space.
    pub fn of_amount(amount: &str, now: &ZonedDateTime) -> Option<Self> {
        let (number, unit) = amount.split_once(' ').unzip();
        let text = values::number(number.unwrap_or(amount))?;
        let known = |unit| listed("unit", unit, now).or_else(|| listed("currency", unit, now));
        Some(Self {
            binds: if text.starts_with('-') {
                Binds::InBrackets
            } else {
                Binds::Tightly
            },
            unit: unit.map(|unit| known(unit).unwrap_or(unit).to_owned()),
            is_money: false,
            text,
        })
    }
}

pub struct Reader<'a> {
    now: &'a ZonedDateTime,
    /// What the last answer has left.
    known: &'a Terms,
    amounts: HashMap<String, Option<Term>>,
}

impl<'a> Reader<'a> {
    pub fn new(now: &'a ZonedDateTime, known: &'a Terms) -> Self {
        Self {
            now,
            known,
            amounts: HashMap::new(),
        }
    }

    fn amount(&mut self, text: &str) -> Option<Term> {
        if self.amounts.contains_key(text) || self.amounts.len() >= PARTS_MAX {
            return self.amounts.get(text)?.clone();
        }
        self.amounts.insert(text.to_owned(), None);
        let sentence = Sentence::exact(text, self.now);
        let mut readings = FORMS
            .matching_if(&sentence, |recipe| recipe.reads == Reads::Amount)
            .into_iter();
        let term = readings.find_map(|found| self.term(&found));
        self.amounts.insert(text.to_owned(), term.clone());
        term
    }

    /// The expression of a form, if all its slots can be read.
    pub fn term(&mut self, found: &Found<'_, Recipe>) -> Option<Term> {
        let mut context = ["thing", "noun"].into_iter().flat_map(|name| found.values(name));
        context
            .all(|text| changes_nothing(text, self.now))
            .then_some(())?;
        let mut term = self.written(found, &found.recipe.is)?;
        term.unit = found.recipe.unit.clone().or(term.unit);
        Some(term)
    }

    pub fn left_by(&mut self, found: &Found<'_, Recipe>) -> Terms {
        let leaves = found.recipe.leaves.iter();
        leaves
            .filter_map(|(name, template)| Some((name.clone(), self.written(found, template)?)))
            .collect()
    }

    fn written(&mut self, found: &Found<'_, Recipe>, template: &str) -> Option<Term> {
        let mut term = Term {
            text: String::new(),
            unit: found.value("unit").or(found.value("noun")).map(str::to_owned),
            is_money: found.recipe.is_money,
            binds: found.recipe.binds,
        };
        term.text = self.filled(found, template, 0, &mut term)?;
        Some(term)
    }

    /// A template with the slots of this number among those of their name. `whole` takes on their unit.
    fn filled(
        &mut self,
        found: &Found<'_, Recipe>,
        template: &str,
        nth: usize,
        whole: &mut Term,
    ) -> Option<String> {
        let mut pieces = template.split('{');
        let mut text = pieces.next()?.to_owned();
        for piece in pieces {
            let (name, rest) = piece.split_once('}')?;
            let slot = found.values(name).get(nth).copied();
            let count = found.values("a").len();
            let is_alone = template.len() == name.len() + 2 && found.recipe.each.is_none();
            let part = match name {
                "a" | "b" => Some(self.amount(slot?)?),
                "x" | "y" => Some(self.amount(slot?).filter(|term| term.unit.is_none())?),
                _ => self.known.get(name).cloned(),
            };
            text += &match (part, name) {
                (Some(part), _) => joined(part, whole, is_alone)?,
                (None, "count") => count.to_string(),
                (None, "times") => times(found, self.now)?,
                (None, "sum") => {
                    let each = found.recipe.each.as_deref()?;
                    let parts = (0..count).map(|nth| self.filled(found, each, nth, whole));
                    parts.collect::<Option<Vec<_>>>()?.join(" + ")
                }
                (None, _) => slot?.to_owned(),
            };
            text += rest;
        }
        Some(text)
    }
}

/// The text of a part within the whole. Nothing if their units differ.
fn joined(part: Term, whole: &mut Term, is_alone: bool) -> Option<String> {
    if let Some(unit) = part.unit {
        (*whole.unit.get_or_insert_with(|| unit.clone()) == unit).then_some(())?;
    }
    whole.is_money |= part.is_money;
    if is_alone {
        whole.binds = part.binds;
    }
    Some(match (whole.binds, part.binds) {
        (Binds::Tightly, _) | (_, Binds::Tightly) | (Binds::Loosely, Binds::Loosely) => part.text,
        _ if is_alone => part.text,
        _ => format!("({})", part.text),
    })
}

fn changes_nothing(text: &str, now: &ZonedDateTime) -> bool {
    let sentence = Sentence::exact(text, now);
    let is_plain = |at: usize| {
        let word = &sentence.words[at].lower;
        let is_word = word == "'s" || word.starts_with(char::is_alphabetic);
        is_word && values::number(word).is_none() && FORMS.longest("changing", &sentence, at).is_none()
    };
    sentence.words.len() <= THING_WORDS_MAX && (0..sentence.words.len()).all(is_plain)
}

fn times(found: &Found<'_, Recipe>, now: &ZonedDateTime) -> Option<String> {
    let number = found.value("n")?;
    let from = found.value("from")?;
    let per = found.value("per")?;
    let times = match in_periods(number, from, per, now) {
        Some(periods) => periods,
        None if singular(from) == singular(per) => number.to_owned(),
        None => {
            let from = listed("unit", from, now)?;
            let per = listed("unit", per, now)?;
            format!("(({}) ÷ ({}))", with_unit(number, from), with_unit("1", per))
        }
    };
    Some(
        found
            .value("m")
            .map_or(times.clone(), |share| format!("{times} ÷ {share}")),
    )
}

/// A length of time in another unit, where people count with round numbers.
pub fn in_periods(number: &str, from: &str, to: &str, now: &ZonedDateTime) -> Option<String> {
    let factor = |larger, smaller| listed("periods", &format!("{larger} {smaller}"), now);
    let more = factor(from, to).map(|factor| format!("{number} × {factor}"));
    more.or_else(|| Some(format!("{number} ÷ {}", factor(to, from)?)))
}

pub fn with_unit(number: &str, unit: &str) -> String {
    // Short names are symbols: "m/s".
    let is_plural = number == "1" && unit.len() > 3 && unit.ends_with('s');
    let length = if is_plural {
        singular(unit).len()
    } else {
        unit.len()
    };
    format!("{number} {}", unit.get(..length).unwrap_or(unit))
}

/// The value of a whole text in a list.
pub fn listed(list: &str, text: &str, now: &ZonedDateTime) -> Option<&'static str> {
    let sentence = Sentence::exact(&spaced(text), now);
    let (value, end) = FORMS.entry(list, &sentence, 0)?;
    (end == sentence.words.len()).then_some(value)
}

/// A text with spaces between numbers, signs and words.
pub fn spaced(text: &str) -> String {
    let mut spaced = String::new();
    let mut before = ' ';
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        let is_hyphen = letter == '-'
            && before.is_alphabetic()
            && letters.peek().is_some_and(|next| next.is_alphabetic());
        // "A4" is a name.
        let ends_word = before.is_lowercase() && letter.is_ascii_digit();
        match letter {
            '!' if before.is_ascii_digit() || before == ')' => spaced += " factorial ",
            _ if !is_hyphen && "+-−–*×·/÷^()=%€$£√@°²³".contains(letter) => {
                spaced.extend([' ', letter, ' '])
            }
            _ if ends_word || (before.is_ascii_digit() && letter.is_alphabetic()) => {
                spaced.extend([' ', letter])
            }
            _ => spaced.push(letter),
        }
        before = letter;
    }
    spaced
}
