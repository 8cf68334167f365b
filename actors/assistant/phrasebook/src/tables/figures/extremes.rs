//! The row or the group with the largest or the smallest value, and the first and the last date.

use super::question::{Group, Question};
use super::sums::{self, Figure};
use crate::asking::{Thing, ThingKind};
use crate::english::tense;
use crate::tables::answers::{self, Attempt, ROWS_MAX, scope, select, shown};
use crate::tables::conditions::{Condition, Token, one_of};
use crate::tables::schema::{Column, Kind, Miss, ROW, day, names, plain};

/// `at`: the token with the superlative.
pub async fn answer(mut question: Question<'_>, at: usize) -> Attempt {
    let word = question.take_at(at);
    if word.is("first last next") {
        return by_date(question, &word).await;
    }
    let function = sums::function(&mut question);
    let table = question.table;
    let is_amount = word.is("most least");
    let behind = question
        .selection
        .tokens
        .iter()
        .skip(at + 1)
        .position(|token| !token.is("sum avg median label"))
        .map(|skipped| at + 1 + skipped);
    let target = behind.map(|at| question.selection.tokens[at].clone());
    let is_beside = target
        .as_ref()
        .is_some_and(|target| target.words.start == word.words.end);
    // Ranks and times have an order, but no sum. "The highest rank" may be either end.
    let is_plain = function.is_none() && !is_amount && word.names.is_empty();
    let is_ordered = |column: &Column| {
        let is_place = column.kind == Kind::Number && word.is("best worst");
        column.is_measure() || (is_plain && names::is(column, "rank") && (is_place || has_times(column)))
    };
    let adjacent = behind
        .map(|at| question.columns_at(at, is_ordered))
        .unwrap_or_default();
    let counts_rows = is_amount
        && adjacent.is_empty()
        && is_beside
        && target
            .as_ref()
            .is_some_and(|target| target.is("column title rows value"));
    // "Which driver appears the most?" counts rows in a table without amounts.
    let is_common =
        word.names == ["rows"] || (is_amount && target.is_none() && names::amounts(table).is_empty());
    let subject = subject(&mut question, if is_common { usize::MAX } else { at })?;
    if counts_rows || is_common {
        question.noun = if !is_common { target } else { None };
        question.head = "count";
        let figure = sums::counted_figure(&mut question)?;
        return by_group(question, subject.ok_or(Miss::Unfit)?.0, figure, word.is("most")).await;
    }
    let implied = names::first_called(table, &word.names, Column::is_measure);
    let born = names::first_called(table, &names::list("birth"), |column| column.kind != Kind::Text);
    let scores = names::first_called(table, &names::list("score"), Column::is_measure);
    let mut is_max = word.is("max most best");
    let mut is_named = false;
    let column = match behind {
        Some(behind) if !adjacent.is_empty() && (word.names.is_empty() || is_beside) => {
            is_named = true;
            question.take_column(behind, is_ordered)?.ok_or(Miss::Unfit)?
        }
        _ if word.names == ["age"] && implied.is_empty() => {
            is_max = !is_max;
            one_of(table, &born)?
        }
        _ if !word.names.is_empty() => one_of(table, &implied)?,
        // "the highest rank", "the longest name": what is compared is no amount.
        _ if is_beside && target.is_some_and(|target| target.is("column") && !question.is_spare(&target)) => {
            return Err(Miss::Unfit);
        }
        _ if word.is("best worst") => question
            .take_column(0, Column::is_measure)?
            .map_or_else(|| one_of(table, &scores), Ok)?,
        _ => {
            // In "the age of the biggest dog", the column is what is asked for.
            let tokens = &question.selection.tokens;
            let is_asked = |before: usize| {
                !question.columns_at(before, Column::is_measure).is_empty() && !tokens[before].is_verb
            };
            let sizes = names::first_called(table, &names::list("size"), Column::is_measure);
            match is_beside && !is_amount {
                true if (0..at).any(is_asked) => return Err(Miss::Unfit),
                true if !sizes.is_empty() => one_of(table, &sizes)?,
                _ => question.measure()?,
            }
        }
    };
    let compared = question.column(column);
    if word.is("best worst") {
        check_better_end(compared)?;
        is_max ^= names::is(compared, "rank");
    }
    let adds_up = !names::is(compared, "rate") && (is_amount || (is_named && names::is(compared, "amount")));
    match subject {
        Some((group, false)) if function.is_some() || (adds_up && compared.is_measure()) => {
            let figure = Figure::of(
                function
                    .filter(|function| *function != "median")
                    .or(function.is_none().then_some("sum"))
                    .ok_or(Miss::Unfit)?,
                compared,
            )?;
            by_group(question, group, figure, is_max).await
        }
        _ if function.is_some_and(|function| function != "sum") && subject.is_none() => Err(Miss::Unfit),
        _ => by_row(question, column, is_max).await,
    }
}

/// Fails for a column whose best value may be at either end.
fn check_better_end(compared: &Column) -> Result<(), Miss> {
    // School grades go from 1, the best, to 6 in some countries, and the other way in others.
    let is_grade = compared.range[0].as_f64() >= Some(1.0)
        && compared.range[1].as_f64() <= Some(6.0)
        && !names::is(compared, "stars")
        && !names::is(compared, "rank");
    if is_grade || names::is(compared, "amount") {
        return Err(Miss::Unclear(format!(
            "I cannot tell whether a high or a low value of “{}” is better.",
            compared.said()
        )));
    }
    Ok(())
}

/// Whether all cells are like 39:05 or 1:02:30.5, so that they have the order of the numbers without the colons.
fn has_times(column: &Column) -> bool {
    let has_hours = column.values.iter().any(|value| value.matches(':').count() > 1);
    let fits = |(at, part): (usize, &str)| {
        let number = part.parse::<f64>();
        let digits = part.find('.').unwrap_or(part.len());
        let is_number = number.is_ok_and(|number| number < 60.0 || (at == 0 && !has_hours));
        is_number && !part.starts_with(['+', '-']) && (at == 0 || digits == 2)
    };
    let is_time = |value: &String| value.contains(':') && value.split(':').enumerate().all(fits);
    column.distinct > 0 && column.values.len() == column.distinct && column.values.iter().all(is_time)
}

/// What "which" or "who" asks for before a token, and whether each row has another one.
fn subject(question: &mut Question<'_>, before: usize) -> Result<Option<(Group, bool)>, Miss> {
    let tokens = question.selection.tokens.clone();
    let is_subject = |at: &usize| {
        let is_person = question
            .columns_at(*at, |column| names::is(column, "person"))
            .len()
            == 1;
        let is_noun =
            !question.columns_at(*at, |column| !column.is_measure()).is_empty() || tokens[*at].is("calendar");
        if question.head == "who" {
            is_person
        } else {
            is_noun && !tokens[*at].is_used
        }
    };
    let Some(at) = (0..tokens.len().min(before)).find(is_subject) else {
        let mut people = names::people(question.table);
        people.retain(|at| !question.selection.selects_by(*at));
        if question.head != "who" {
            return Ok(None);
        }
        // The row shows all its people.
        let all_differ = !people.is_empty() && people.iter().all(|at| question.column(*at).is_unique());
        let label = question
            .table
            .label()
            .filter(|at| (people.is_empty() || people.contains(at)) && question.column(*at).is_unique());
        let column = question.column(
            label
                .or(if all_differ { people.first().copied() } else { None })
                .map_or_else(|| one_of(question.table, &people), Ok)?,
        );
        return Ok(Some((Group::of(column), column.is_unique())));
    };
    let is_unique = tokens[at]
        .columns
        .first()
        .is_some_and(|at| question.column(*at).is_unique());
    Ok(question.group(at)?.map(|group| (group, is_unique)))
}

async fn by_group(question: Question<'_>, group: Group, figure: Figure, is_max: bool) -> Attempt {
    question.finish()?;
    let found = sums::grouped(&question, &group, &figure, if is_max { "2 DESC" } else { "2" }).await?;
    let rows: Vec<_> = found
        .rows
        .iter()
        .filter(|row| row.len() == 2 && !plain(&row[0]).is_empty() && !row[1].is_null())
        .collect();
    let best = &rows.first().ok_or(Miss::Unfit)?[1];
    let winners: Vec<_> = rows
        .iter()
        .filter(|row| row[1] == *best)
        .map(|row| &row[0])
        .collect();
    if winners.len() >= ROWS_MAX || (winners.len() == rows.len() && rows.len() > 2) {
        return Err(Miss::Unfit);
    }
    let names: Vec<_> = winners.iter().map(|name| sums::name_of(name)).collect();
    let extreme = if is_max { "largest" } else { "smallest" };
    let text = format!(
        "{}: {}, with the {extreme} {}, {}.",
        group.said,
        names.join(" and "),
        figure.said,
        shown(&figure.column, best)
    );
    let mut finding = answers::stated(question.table, &question.selection, text, &found)
        .await?
        .with_amount(&figure.column, best);
    let thing = |name: &&serde_json::Value| Thing {
        kind: ThingKind::Person,
        name: plain(name),
        server: String::new(),
        id: String::new(),
    };
    finding.memo.things = winners.iter().map(thing).collect();
    Ok(finding)
}

async fn by_date(mut question: Question<'_>, word: &Token) -> Attempt {
    // Without any dates, the order of the rows decides.
    let is_dated = question.table.visible().any(|(_, column)| {
        names::is(column, "time") || names::is(column, "year") || column.kind == Kind::Date
    });
    let row = if !is_dated && question.head != "when" {
        question
            .table
            .columns
            .iter()
            .position(|column| column.name == ROW)
    } else {
        None
    };
    let at = question.date().or_else(|miss| row.ok_or(miss))?;
    let column = question.column(at);
    let today = question.sentence.now.date();
    let is_future = day(&column.range[1]) > Some(today);
    let bound = match word.tag {
        "next" if column.kind == Kind::Date => Some((">=", "from")),
        "next" => return Err(Miss::Unfit),
        "last" if is_future && tense::looks_back(question.sentence.whole()) => Some(("<=", "until")),
        _ => None,
    };
    question
        .selection
        .conditions
        .extend(bound.map(|(test, said)| Condition {
            sql: format!("substr({}, 1, 10) {test} '{today}'", column.sql()),
            said: format!("{}: {said} today", column.said()),
            column: Some(at),
        }));
    question.take("calendar");
    by_row(question, at, word.is("last")).await
}

/// The rows with the extreme, also if there are several.
async fn by_row(mut question: Question<'_>, at: usize, is_max: bool) -> Attempt {
    let mut asked = super::rows::asked(&mut question);
    question.finish()?;
    let table = question.table;
    let column = question.column(at);
    if column.is_mixed || matches!(question.head, "count" | "often") {
        return Err(column.refusal());
    }
    let mut cell = format!("nullif({}, '')", column.sql());
    if has_times(column) {
        cell = format!("replace({cell}, ':', '') + 0");
    }
    let extreme = format!("{}({cell})", if is_max { "max" } else { "min" });
    let found = select(
        table,
        &question.selection,
        &format!("{extreme} AS result, count(*) AS n"),
        "",
    )
    .await?;
    let compared = scope(table, &question.selection, found.count(1));
    if found.count(1) == 0 {
        return answers::listed(table, &question.selection, &[], "").await;
    }
    let name = match (column.kind == Kind::Date || names::is_year(column), is_max) {
        _ if column.name == ROW && is_max => "last",
        _ if column.name == ROW => "first",
        (true, true) => "latest",
        (true, false) => "earliest",
        (false, true) => "largest",
        (false, false) => "smallest",
    };
    let sql = format!(
        "{cell} = (SELECT {extreme} FROM {} WHERE {})",
        table.from,
        question.selection.sql()
    );
    question.selection.conditions.push(Condition {
        sql,
        said: format!("the {name} {}", column.said()),
        column: Some(at),
    });
    asked.push(at);
    let mut finding = answers::listed(table, &question.selection, &asked, "").await?;
    finding.text += &format!("\n\nCompared: {compared}.");
    finding.unsure.clone_from(&table.unsure);
    if found.value(0).is_null() {
        Err(Miss::Unfit)
    } else {
        Ok(finding)
    }
}
