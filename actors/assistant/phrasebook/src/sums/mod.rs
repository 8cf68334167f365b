//! Sums and units, as expressions for `calculate`. Numbers stay text.
//!
//! # Layout
//! - `reading`: a sentence as an expression; `result`: its result

mod reading;
mod result;

use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::text::escape_markdown;

use crate::asking::{Ask, Outcome};
use crate::matcher::{Sentence, values};
use reading::{FORMS, Reader, Reads, Recipe, Term, Terms, listed, spaced, with_unit};

const SUBJECT: &str = "sums";
/// Longest message, with each sign as a word.
const WORDS_MAX: usize = 80;
/// "555-1234" is no subtraction.
const PHONE_BYTES_MIN: usize = 8;
/// Measures of a question that are compared with that of a follow-up.
const MEASURES_MAX: usize = 4;

struct Sum {
    term: Term,
    to: Option<String>,
    remark: Option<String>,
    leaves: Terms,
}

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let message = ask.sentence.whole();
    let now = &ask.sentence.now;
    let sentence = Sentence::exact(&spaced(message), now);
    if sentence.words.len() > WORDS_MAX || ask.sentence.words.iter().any(|word| groups(&word.lower) > 2) {
        return None;
    }
    let sentence = sentence.part(FORMS.longest("further", &sentence, 0).unwrap_or(0)..sentence.words.len());
    let known = left_before(ask);
    // "times 2" and "in miles" go on with the last result.
    let continued = known
        .contains_key("that")
        .then(|| Sentence::exact(&format!("that {}", sentence.whole()), now));
    let is_asked_back = ask
        .previous()
        .is_some_and(|turn| turn.status == TurnStatus::ArgumentNeeded);
    let is_phone = groups(message) == 2 && message.contains('-') && message.len() >= PHONE_BYTES_MIN;
    let may_be_bare = !is_asked_back && !is_phone;
    let mut reader = Reader::new(now, &known);
    let mut sentences = [Some(&sentence), continued.as_ref()].into_iter().flatten();
    let sum = sentences.find_map(|sentence| read(sentence, &mut reader, may_be_bare))?;
    Some(told(ask, sum).await)
}

/// The groups of digits in a date or a telephone number: 3 in "2026-12-24", none in other words.
fn groups(word: &str) -> usize {
    let is_digits = |group: &str| !group.is_empty() && group.bytes().all(|byte| byte.is_ascii_digit());
    let mut marks = ['-', '/'].into_iter().filter(|mark| word.contains(*mark));
    let mark = marks.find(|mark| word.split(*mark).all(is_digits));
    mark.map_or(0, |mark| word.split(mark).count())
}

fn left_before(ask: &Ask<'_>) -> Terms {
    let mut known: Terms = ask.memo.own(SUBJECT).unwrap_or_default();
    let that = ask
        .memo
        .amount
        .as_deref()
        .and_then(|amount| Term::of_amount(amount, &ask.sentence.now));
    // A percentage is no amount: "100 plus that" is not 125.
    if let Some(that) = that.filter(|that| that.unit.as_deref() != Some("%")) {
        known.entry("net".to_owned()).or_insert_with(|| that.clone());
        known.insert("that".to_owned(), that);
    }
    known
}

fn read(sentence: &Sentence, reader: &mut Reader<'_>, may_be_bare: bool) -> Option<Sum> {
    let is_question = |recipe: &Recipe| recipe.reads == Reads::Question && (may_be_bare || !recipe.is_bare);
    FORMS.matching_if(sentence, is_question).iter().find_map(|found| {
        let term = reader.term(found)?;
        let to = found.value("to");
        let is_sum = match to {
            Some(_) => listed("unit", term.unit.as_deref()?, &sentence.now).is_some(),
            None => found.value("a").is_none() || values::number(&term.text).is_none(),
        };
        is_sum.then(|| Sum {
            term,
            to: to.map(str::to_owned),
            remark: found.recipe.remark.clone(),
            leaves: reader.left_by(found),
        })
    })
}

async fn told(ask: &Ask<'_>, mut sum: Sum) -> Outcome {
    let Term {
        text, unit, is_money, ..
    } = &sum.term;
    let conversion = unit.as_deref().zip(sum.to.as_deref());
    let (asked, figure) = match conversion {
        Some((from, to)) => {
            let amount = if text.contains(' ') {
                format!("({text})")
            } else {
                text.clone()
            };
            (
                with_unit(&amount, from),
                result::converted(ask, text, from, to).await,
            )
        }
        None => (text.clone(), result::calculated(ask, text, false).await),
    };
    let figure = match (figure, conversion) {
        (Ok(figure), _) => figure,
        (Err(_), Some((_, to))) => return Outcome::declined(format!("I cannot convert {asked} to {to}.")),
        (Err(reason), None) => {
            return Outcome::declined(format!(
                "I cannot calculate {asked}: {}.",
                escape_markdown(&reason)
            ));
        }
    };
    let is_currency = unit
        .as_deref()
        .is_some_and(|unit| listed("currency", unit, &ask.sentence.now).is_some());
    let is_money = conversion.is_none() && (*is_money || is_currency);
    let shown = match is_money {
        true => figure.in_cents(),
        false if conversion.is_none() && unit.as_deref() != Some("%") => figure.number.clone(),
        false => figure.shortened(),
    };
    let sign = if figure.is_exact && shown.starts_with(&figure.number) {
        '='
    } else {
        '≈'
    };
    let unit = sum.to.as_deref().or(unit.as_deref());
    let labelled = |number: &str| unit.map_or(number.to_owned(), |unit| with_unit(number, unit));
    // People go on with the cents that they saw.
    let amount = labelled(if is_money { &shown } else { &figure.number });
    let mut answer = escape_markdown(&labelled(&shown));
    if asked != figure.number && asked != shown {
        answer = format!("{asked} {sign} {answer}");
    }
    answer.extend(sum.remark.map(|remark| format!(" {remark}")));
    if let Some(total) = Term::of_amount(&amount, &ask.sentence.now) {
        sum.leaves.entry("total".to_owned()).or_insert(total);
    }
    Outcome::said(answer)
        .with_sources([figure.source], 1.0)
        .noting(|memo| {
            memo.amount = Some(amount);
            memo.keep(SUBJECT, &sum.leaves);
        })
}

/// The last question with the measure of the message: "a 60 minute ride" for "and for an hour?" after "a 30 minute ride".
pub async fn with_other_measure(ask: &Ask<'_>) -> Option<String> {
    let question = &ask.memo.question;
    let now = &ask.sentence.now;
    let message = Sentence::exact(&spaced(ask.sentence.whole()), now);
    let readings = FORMS.matching_if(&message, |recipe| recipe.reads == Reads::Measure);
    let (number, from) = readings
        .first()
        .and_then(|found| found.value("n").zip(found.value("from")))?;
    let before = Sentence::exact(&spaced(question), now);
    let measures = before.words.iter().enumerate().filter_map(|(at, word)| {
        values::number(&word.lower)?;
        let has_hyphen = before.words.get(at + 1)?.lower == "-";
        let (unit, _) = FORMS.entry("unit", &before, at + 1 + usize::from(has_hyphen))?;
        Some((before.written(at..at + 1), unit))
    });
    let mut changed = Vec::new();
    for (old, unit) in measures.take(MEASURES_MAX).collect::<Vec<_>>() {
        if let Ok(new) = result::converted(ask, number, from, unit).await {
            changed.push((old, new.shortened()));
        }
    }
    match changed.as_slice() {
        [(old, new)] if question.matches(old).count() == 1 => Some(question.replace(old, new)),
        _ => None,
    }
}
