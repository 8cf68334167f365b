//! Rows, values of a row, and whether a row meets a condition.

use super::question::{Group, Question};
use super::sums::{self, Figure};
use crate::english::tense;
use crate::tables::answers::{self, Attempt, select};
use crate::tables::conditions::{Condition, Selection, Token};
use crate::tables::schema::{Kind, Miss, ROW, day, names};

/// Takes the columns that are asked for, by their names or by "who", "when" and "where".
pub fn asked(question: &mut Question<'_>) -> Vec<usize> {
    let table = question.table;
    let mut asked = Vec::new();
    while let Some(token) = question.take("column") {
        let is_noun = question
            .noun
            .as_ref()
            .is_some_and(|noun| noun.words == token.words);
        let is_verb = token.is_verb && question.head == "who";
        if !is_verb && (is_noun || !token.is_title) {
            asked.extend(token.columns.iter());
        }
    }
    let dates = || {
        table.visible().filter(|(_, column)| {
            column.kind == Kind::Date || names::is_year(column) || names::is(column, "time")
        })
    };
    let mut implied = match question.head {
        "who" => names::people(table),
        "when" => dates()
            .filter(|(_, column)| !names::is(column, "birth"))
            .map(|(at, _)| at)
            .collect(),
        "where" => table.called(&names::list("place")),
        _ => Vec::new(),
    };
    implied.retain(|at| question.head == "when" || !question.selection.selects_by(*at));
    if asked.is_empty() { implied } else { asked }
}

pub async fn list(mut question: Question<'_>) -> Attempt {
    let is_distinct = question.take("distinct").is_some();
    let names_rows = question.find("title rows people label").is_some()
        || question.selection.tokens.iter().any(|token| token.is_title);
    // A column behind the noun and its verb would be a condition: "which customers have a phone?"
    let has_object = question.find("be do verb").is_some_and(|verb| {
        question.noun.is_some()
            && verb > 1
            && question.selection.tokens[verb..]
                .iter()
                .any(|token| token.is("column") && !token.is_used && !question.is_spare(token))
    });
    let has_verb = question.find("verb do").is_some()
        || question
            .selection
            .tokens
            .iter()
            .any(|token| token.is("column") && !token.is_used && token.is_verb && !token.is_title);
    let asked = asked(&mut question);
    question.finish()?;
    let Question {
        table,
        selection,
        hints,
        head,
        ..
    } = &question;
    let is_selected =
        !selection.conditions.is_empty() || question.selection.period.is_some() || !hints.taken.is_empty();
    let names_value = selection.tokens.iter().any(|token| token.is("column"));
    // The number of the whole, as of an invoice, is in none of its rows.
    let ends_in_number = |token: &Token| &*question.sentence.words[token.words.end - 1].lower == "number";
    let asks_for_number = asked.is_empty()
        && selection
            .tokens
            .iter()
            .any(|token| token.is_title && ends_in_number(token));
    let is_wanted = match *head {
        _ if asks_for_number && !is_selected => false,
        "when" | "where" => !asked.is_empty() && is_selected,
        "who" => {
            is_selected
                && (!asked.is_empty() || table.label().is_some_and(|label| !selection.selects_by(label)))
        }
        "which" if !is_selected => {
            (names_rows || asked.len() == 1 || question.find("all").is_some()) && !has_verb && !has_object
        }
        _ => {
            is_selected
                && (names_rows || names_value || !hints.conditions.is_empty())
                && !(has_object && selection.conditions.is_empty())
        }
    };
    if !is_wanted || (is_distinct && asked.len() != 1) {
        return Err(Miss::Unfit);
    }
    // "Which cities are there?" asks for each once.
    if let ([at], false) = (asked.as_slice(), is_selected && !is_distinct)
        && !question.column(*at).is_unique()
    {
        return distinct_values(&question, *at).await;
    }
    // "When is Miller coming in?" is about the next dates, if there are any.
    let today = question.sentence.now.date();
    let is_ahead = |at: &&usize| day(&question.column(**at).range[1]) >= Some(today);
    if let Some(at) = asked.first().filter(is_ahead)
        && *head == "when"
        && !tense::looks_back(question.sentence.whole())
    {
        let column = question.column(*at);
        let mut ahead = selection.clone();
        ahead.conditions.push(Condition {
            sql: format!("{} >= '{today}'", column.sql()),
            said: format!("{}: from today", column.said()),
            column: Some(*at),
        });
        if select(table, &ahead, "count(*) AS n", "").await?.count(0) > 0 {
            return answers::listed(table, &ahead, &asked, &format!("ORDER BY {}", column.sql())).await;
        }
    }
    // A name that has several rows has no neighbour.
    let is_beside = selection
        .conditions
        .iter()
        .any(|condition| condition.sql.starts_with(ROW));
    if is_beside && select(table, selection, "count(*) AS n", "").await?.count(0) == 0 {
        return Err(Miss::Unfit);
    }
    answers::listed(table, selection, &asked, "").await
}

/// Each value of a column once.
async fn distinct_values(question: &Question<'_>, at: usize) -> Attempt {
    let column = question.column(at);
    let found = sums::grouped(question, &Group::of(column), &Figure::rows(), "1").await?;
    let cells = found.rows.iter().filter_map(|row| row.first());
    let values: Vec<_> = cells.map(sums::name_of).collect();
    if values.len() > answers::ROWS_MAX || column.is_measure() {
        return Err(Miss::Unfit);
    }
    let headline = format!("{}: {}", column.said(), values.join(", "));
    answers::stated(question.table, &question.selection, headline, &found).await
}

/// "Is Ada's kayak ready?": the last condition is tested on the one row that the others select.
pub async fn whether(mut question: Question<'_>) -> Attempt {
    let mut asked = asked(&mut question);
    question.finish()?;
    let Question {
        table,
        selection,
        sentence,
        ..
    } = &question;
    let last = (0..selection.places.len())
        .max_by_key(|at| selection.places[*at])
        .ok_or(Miss::Unfit)?;
    let asks_for_any = sentence
        .words
        .iter()
        .take(4)
        .any(|word| matches!(&*word.lower, "there" | "any" | "we" | "i"));
    if !asked.is_empty() || asks_for_any {
        return answers::listed(table, selection, &asked, "").await;
    }
    let mut rest = Selection {
        conditions: selection.conditions.clone(),
        fit: selection.fit,
        ..Selection::default()
    };
    let tested = rest.conditions.remove(last);
    let found = select(
        table,
        &rest,
        &format!("count(*) AS n, sum(coalesce({}, 0)) AS met", tested.sql),
        "",
    )
    .await?;
    let verdict = match (found.count(0), found.count(1)) {
        _ if rest.conditions.is_empty() => return Err(Miss::Unfit),
        (0, _) => return Err(Miss::Unfit),
        (_, 0) => "No. ",
        (all, met) if all == met => "Yes. ",
        _ => "",
    };
    asked.extend(tested.column);
    let mut finding = answers::listed(table, &rest, &asked, "").await?;
    finding.text.insert_str(0, verdict);
    Ok(finding)
}
