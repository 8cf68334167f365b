//! Which statements answer a question, and which one is only the closest.

use jiff::ToSpan;
use jiff::civil::Date;
use troupe_documents::quoting;
use troupe_documents::quoting::{QuoteCandidate, SURE_MIN, StatementShape, Stems};
use troupe_words::analysis;

use super::candidates::has_own;
use super::question::{FORMS, Question, begins, contains};
use super::values;
use crate::asking::Ask;
use crate::matcher::values::moment;

/// Statements that are checked for values, and those of them that the reranking model judges.
const CHECKED_MAX: usize = 60;
const JUDGED_MAX: usize = 12;
/// Statements that are quoted as one answer, and as a list.
const QUOTED_MAX: usize = 3;
pub const LISTED_MAX: usize = 20;
/// From this logit on, a sentence may lack one of three words of the question.
const REWORDED_LOGIT_MIN: f32 = 3.0;
/// How far behind the best a statement is still quoted, with the model and without.
const CLOSE_LOGITS: [f32; 2] = [1.2, 0.3];

/// The statements to quote, and whether they are the answer.
pub async fn choose(
    ask: &Ask<'_>,
    question: &Question,
    mut all: Vec<QuoteCandidate>,
) -> (Vec<QuoteCandidate>, bool) {
    let show = question.key("show");
    let today = ask.sentence.now.date();
    if matches!(show, "" | "topic") {
        return best(ask, question, all).await;
    }
    all.retain(|one| one.missing().is_empty() && (show != "all" || one.own.is_empty() || has_own(one)));
    let is_all = all.len() <= LISTED_MAX;
    let chosen = match show {
        "next" | "last" | "until" => closest_day(&all, show == "last", today),
        "extreme" => {
            all.retain(|one| one.statement.shape == StatementShape::Item || has_own(one));
            all.retain(|one| !matches!(one.statement.shape, StatementShape::Row | StatementShape::Heading));
            extreme(&all, question.key("which"))
        }
        "period" => {
            let period = moment(question.key("when"), &ask.sentence.now);
            let [first, last] = period.map_or([today; 2], |period| [period.first_day(), period.last_day()]);
            let dates = |one: &QuoteCandidate| values::dates(&one.statement, first).into_iter();
            let day = |one: &QuoteCandidate| dates(one).find(|date| (first..=last).contains(date));
            all.retain(|one| one.statement.shape != StatementShape::Heading && day(one).is_some());
            all.sort_by_cached_key(day);
            return (all, true);
        }
        _ => return (all, true),
    };
    chosen.map_or((all.clone(), false), |one| (vec![one.clone()], is_all))
}

async fn best(
    ask: &Ask<'_>,
    question: &Question,
    mut all: Vec<QuoteCandidate>,
) -> (Vec<QuoteCandidate>, bool) {
    let kind = (0..2).find_map(|at| FORMS.entry("asks", &ask.sentence, at));
    let has_kind = |one: &QuoteCandidate| {
        kind.is_none_or(|(kind, _)| values::has(kind, &one.statement, &question.terms))
    };
    all.truncate(CHECKED_MAX);
    for one in &mut all {
        for (own, kind) in one.own.iter_mut().zip(&question.kinds) {
            if *own < SURE_MIN && kind.is_some_and(|kind| values::has(kind, &one.statement, &[])) {
                *own = SURE_MIN;
            }
        }
    }
    all.sort_by_cached_key(|one| !(one.missing().is_empty() && has_kind(one)));
    all.truncate(JUDGED_MAX);
    let texts = all.iter().map(|one| one.statement.to_judge()).collect();
    let logits = ask.tools.node.rerank(ask.sentence.whole(), texts).await;
    for (one, logit) in all.iter_mut().zip(logits.unwrap_or_default()) {
        one.logit = if !one.own.is_empty() { Some(logit) } else { None };
    }
    all.sort_by(|one, other| other.merit().total_cmp(&one.merit()));
    let closest = quoting::best(all.iter().filter(|one| has_own(one) || one.logit > Some(0.0))).cloned();
    all.retain(|one| accounts_for(one, question, kind.is_some()) && has_kind(one));
    let Some(first) = all.first().cloned() else {
        return (Vec::from_iter(closest), false);
    };
    let is_row = first.statement.shape == StatementShape::Row;
    let close = CLOSE_LOGITS[usize::from(first.logit.is_none())];
    // The model cannot tell rows with the same words apart.
    all.retain(|one| first.merit() - one.merit() <= close || (is_row && one.share() >= first.share()));
    // A heading repeats its lines, and a signature the sender.
    all.dedup_by(
        |QuoteCandidate { statement: one, .. }, QuoteCandidate { statement: other, .. }| {
            let is_again = question.terms.is_empty() && one.source == other.source;
            is_again || one.text.contains(&other.text) || other.text.contains(&one.text)
        },
    );
    // A number may stand in any column of a row.
    let is_vague = is_row && all.len() > 1 && ask.sentence.text.contains(char::is_numeric);
    let is_sure = (all.len() <= QUOTED_MAX && !is_vague) || question.key("show") == "topic";
    all.truncate(QUOTED_MAX);
    (all, is_sure)
}

/// Whether every word of the question has a place, and the statement says more than these.
fn accounts_for(one: &QuoteCandidate, question: &Question, asks_for_value: bool) -> bool {
    let missing = one.missing();
    let said = &one.statement;
    let terms = &question.terms;
    let cells: Vec<&str> = said.fields.iter().map(|(_, cell)| cell.as_str()).collect();
    let cells = Stems::of(&cells.join(" "));
    let is_reworded = one.logit >= Some(REWORDED_LOGIT_MIN)
        && 3 * missing.len() <= terms.len()
        && !missing.iter().any(|at| question.firm[*at]);
    let says_more = analysis::terms(&said.text).len() > one.own.iter().filter(|own| **own > SURE_MIN).count();
    // Many words are synonyms in one trade only.
    let is_literal = one.own.iter().chain(&one.around).any(|place| *place >= 1.0);
    match said.shape {
        _ if !question.key("has").is_empty() => missing.is_empty(),
        _ if !is_literal && one.logit < Some(0.0) && !contains("foreign_filler", &said.text) => false,
        StatementShape::Row => {
            missing.is_empty() && terms.iter().any(|term| term.place_in(&cells) >= SURE_MIN)
        }
        _ => (missing.is_empty() || is_reworded) && says_more && (has_own(one) || asks_for_value),
    }
}

/// The next date of a statement, or its last.
pub fn day(one: &QuoteCandidate, is_past: bool, today: Date) -> Option<Date> {
    let from = today.checked_sub((364 * i64::from(is_past)).days()).ok()?;
    let dates = values::dates(&one.statement, from).into_iter();
    if is_past {
        dates.filter(|date| *date <= today).max()
    } else {
        dates.filter(|date| *date >= today).min()
    }
}

fn closest_day(all: &[QuoteCandidate], is_past: bool, today: Date) -> Option<&QuoteCandidate> {
    let distance = |one| Some((today.duration_until(day(one, is_past, today)?).abs(), one));
    let dated = all.iter().filter_map(distance);
    Some(dated.min_by_key(|(distance, one)| (*distance, !has_own(one)))?.1)
}

/// The only entry with the largest or the smallest amount, if each has one amount and all have the same unit.
fn extreme<'a>(all: &'a [QuoteCandidate], which: &str) -> Option<&'a QuoteCandidate> {
    let (sign, kind) = which.split_at_checked(1)?;
    let amount = |one: &'a QuoteCandidate| {
        let mut amounts = values::amounts(&one.statement.text);
        let is_vague = amounts.iter().any(|(_, unit)| begins("range", unit));
        let is_year =
            |value: &str, unit: &str| kind == "year" && values::is_year(value) && !begins("unit", unit);
        amounts.retain(|(value, unit)| is_year(value, unit) || (kind != "year" && begins(kind, unit)));
        let (value, unit) = amounts.pop()?;
        if !amounts.is_empty() || is_vague {
            return None;
        }
        Some((format!("{sign}{value}").parse::<f64>().ok()?, unit, one))
    };
    let mut amounts = all.iter().map(amount).collect::<Option<Vec<_>>>()?;
    amounts.sort_by(|one, other| one.0.total_cmp(&other.0));
    let (most, unit, one) = amounts.pop()?;
    let is_less = |(value, other, _): &(f64, String, _)| *value < most && (kind == "year" || *other == unit);
    amounts.iter().all(is_less).then_some(one)
}
