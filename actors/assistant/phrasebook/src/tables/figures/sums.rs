//! Counts, sums, averages and shares, of all selected rows or for each group.

use serde_json::Value;
use troupe_protocol::text::{counted, escape_markdown};
use troupe_words::nouns;

use super::question::{Group, Question, SUMS};
use crate::asking::only;
use crate::tables::answers::{self, Attempt, Finding, ROWS_MAX, scope, select, shown};
use crate::tables::conditions::{Condition, Rank, Selection, Token};
use crate::tables::schema::{Column, Kind, Miss, names};

/// Half a cent.
const SAME_WITHIN: f64 = 0.005;

/// A figure for some rows.
pub struct Figure {
    pub sql: String,
    /// "sum of Amount"
    pub said: String,
    /// For the unit.
    pub column: Column,
}

impl Figure {
    pub fn rows() -> Self {
        Self {
            sql: "count(*)".to_owned(),
            said: "number of rows".to_owned(),
            column: Column::default(),
        }
    }

    /// `function`: a tag of [`SUMS`]. A median is the average of the rows in the middle, which the statement has to select.
    pub fn of(function: &str, column: &Column) -> Result<Self, Miss> {
        if column.is_mixed {
            return Err(column.refusal());
        }
        let cell = format!("nullif({}, '')", column.sql());
        let average = format!("round(avg({cell}), CASE WHEN abs(avg({cell})) < 1 THEN 4 ELSE 2 END)");
        let (sql, name) = match function {
            "avg" => (average, "average"),
            "median" => (format!("avg({cell})"), "median"),
            _ => (format!("sum({cell})"), "sum"),
        };
        Ok(Self {
            sql,
            said: format!("{name} of {}", column.said()),
            column: column.clone(),
        })
    }
}

/// The function that the question names. "Total" may stand beside another one.
pub fn function(question: &mut Question<'_>) -> Option<&'static str> {
    let mut function = question.take("avg median").map(|token| token.tag);
    while question.take("sum").is_some() {
        function = function.or(Some("sum"));
    }
    function
}

/// Whether the question is about money that came or went, which adds up also in a column of prices.
fn is_flow(question: &Question<'_>) -> bool {
    let flows = names::list("flow");
    question
        .sentence
        .words
        .iter()
        .any(|word| flows.contains(&word.lower.as_str()))
}

/// Whether an amount without a word for a sum means one: "what was the revenue in March?", "what do all insurances cost?"
pub fn is_implied(question: &Question<'_>) -> bool {
    let tokens = &question.selection.tokens;
    let is_all = question.find("all").is_some() && question.find("do").is_some();
    let is_amount = |column: &Column| {
        column.is_measure()
            && (is_all || is_flow(question) || (names::is(column, "amount") && !names::is(column, "rate")))
    };
    let named = (0..tokens.len()).filter(|at| tokens[*at].is("column") && !tokens[*at].is_used);
    let (amounts, others): (Vec<_>, Vec<_>) =
        named.partition(|at| !question.columns_at(*at, is_amount).is_empty());
    let lists_rows = question
        .noun
        .as_ref()
        .is_some_and(|noun| !amounts.iter().any(|at| tokens[*at].words == noun.words) && !noun.is("value"));
    let is_selected = is_all
        || !question.selection.conditions.is_empty()
        || amounts
            .iter()
            .any(|at| question.sentence.words[tokens[*at].words.start].lower == "total");
    let is_only = amounts.len() == 1 && others.iter().all(|at| question.is_spare(&tokens[*at]));
    matches!(question.head, "which" | "") && is_only && is_selected && !lists_rows
}

pub async fn sum(mut question: Question<'_>) -> Attempt {
    let function = function(&mut question);
    let is_flawed = |column: &Column| column.kind == Kind::Text && column.flaw.is_some();
    let flawed = (0..question.selection.tokens.len()).flat_map(|at| question.columns_at(at, is_flawed));
    let refusal = if function.is_some() {
        only(flawed).map(|at| question.column(at).refusal())
    } else {
        None
    };
    let at = question.measure().and_then(|at| question.finish().map(|()| at));
    let at = at.map_err(|miss| refusal.unwrap_or(miss))?;
    let Question { table, selection, .. } = &question;
    let column = question.column(at);
    let count = select(table, selection, "count(*) AS n", "").await?.count(0);
    // One row speaks for itself, and so do the prices of two soups.
    let is_rate = names::is(column, "rate") && question.find("all").is_none() && !is_flow(&question);
    if is_flow(&question) && names::is(column, "rate") && !table.called(&names::list("quantity")).is_empty() {
        // The price is that of one piece.
        return Err(Miss::Unfit);
    }
    if count <= 1 || (function.is_none() && is_rate) {
        return answers::listed(table, selection, &[at], "").await;
    }
    // A header or a file's name may say what only the first part of the rows is.
    let mut subjects = selection
        .tokens
        .iter()
        .filter(|token| token.is("column title") && !token.is_used);
    let subtotal = |token: &Token| {
        let words = question.sentence.written(token.words.clone());
        only(table.subtotals.iter().filter(|row| names::has(row, words)))
    };
    if let Some(row) = subjects.find_map(subtotal) {
        let reason = format!(
            "Only a part of its rows may be meant. It says {}.",
            escape_markdown(row)
        );
        return Err(Miss::Unclear(reason));
    }
    let figure = Figure::of(function.unwrap_or("sum"), column)?;
    let filled = select(
        table,
        selection,
        &format!("count(nullif({}, '')) AS n", column.sql()),
        "",
    )
    .await?
    .count(0);
    let found = if function == Some("median") {
        let name = column.sql();
        let middle = format!("LIMIT {} OFFSET {}", 2 - filled % 2, filled.saturating_sub(1) / 2);
        let rows = format!(
            "SELECT {name} FROM {} WHERE {} AND {name} <> '' ORDER BY {name} {middle}",
            table.from,
            selection.sql()
        );
        table
            .source
            .select(&format!("SELECT {} AS median FROM ({rows})", figure.sql))
            .await?
    } else {
        select(table, selection, &format!("{} AS result", figure.sql), "").await?
    };
    let result = found.value(0).as_f64().ok_or(Miss::Unfit)?;
    let mut text = format!(
        "The {} is {}, over {}.",
        figure.said,
        shown(column, found.value(0)),
        scope(table, selection, count)
    );
    if filled < count {
        let rows = counted(count - filled, "row");
        text += &format!(" Left out for lack of a number: {rows}.");
    }
    let total = table.totals.last().and_then(|row| row.get(at));
    let differs = |total: &&Value| (total.as_f64().unwrap_or(result) - result).abs() > SAME_WITHIN;
    let is_whole = selection.conditions.is_empty() && figure.said.starts_with("sum");
    if is_whole && let Some(total) = total.filter(differs) {
        text += &format!(" The row with the total says {}.", shown(column, total));
    }
    Ok(Finding::new(table, selection, text, &found).with_amount(column, found.value(0)))
}

/// What "how many" counts: pieces, different values, or rows.
pub fn counted_figure(question: &mut Question<'_>) -> Result<Figure, Miss> {
    let table = question.table;
    let is_distinct = question.take("distinct").is_some();
    question.take("sum");
    let noun = if question.head != "often" {
        question.noun.clone()
    } else {
        None
    };
    let Some(noun) = noun else {
        // "how many did we sell?"
        let sold = question.take_column(0, |column| column.is_measure() && names::is(column, "quantity"))?;
        return sold
            .filter(|_| question.head != "often")
            .map_or(Ok(Figure::rows()), |at| Figure::of("sum", question.column(at)));
    };
    if noun.is("value") {
        let named = question.take_column(0, |column| column.is_measure() && names::is(column, "quantity"))?;
        let quantities = names::first_called(table, &names::list("quantity"), Column::is_measure);
        if named.is_some() || !quantities.is_empty() {
            return Figure::of(
                "sum",
                question.column(named.or(only(&quantities).copied()).ok_or(Miss::Unfit)?),
            );
        }
    }
    let at = question
        .selection
        .tokens
        .iter()
        .position(|token| token.words == noun.words && token.tag == noun.tag)
        .unwrap_or_default();
    let columns = question.columns_at(at, |column| !column.is_measure() || is_distinct);
    if let Some(column) = only(&columns).copied().map(|at| question.column(at))
        && (!noun.is_title
            || is_distinct
            || noun
                .columns
                .iter()
                .any(|at| names::is(question.column(*at), "person")))
    {
        question.take_at(at);
        let cell = column.sql();
        let blanks = names::list("blank").join("', '");
        let sql = format!("count(DISTINCT CASE WHEN lower({cell}) NOT IN ('', '{blanks}') THEN {cell} END)");
        return Ok(Figure {
            sql,
            said: format!("number of different values of {}", column.said()),
            ..Figure::rows()
        });
    }
    let is_about_people = noun.is("people")
        || names::is(
            &Column::new(question.sentence.written(noun.words), Kind::Text),
            "person",
        );
    if let Some(at) = table
        .person()
        .filter(|at| is_about_people && question.column(*at).filled < table.rows)
    {
        let column = question.column(at);
        question.selection.conditions.push(Condition {
            sql: format!("{} <> ''", column.sql()),
            said: format!("with {}", column.said()),
            column: Some(at),
        });
    }
    if is_distinct {
        Err(Miss::Unfit)
    } else {
        Ok(Figure::rows())
    }
}

pub async fn count(mut question: Question<'_>) -> Attempt {
    let says_distinct = question.find("distinct").is_some();
    let figure = counted_figure(&mut question)?;
    question.finish()?;
    let Question { table, selection, .. } = &question;
    let tokens = &selection.tokens;
    let noun = question.noun.as_ref();
    // "How many are in service?" may ask for rows or for pieces.
    let is_bare = (tokens.windows(2)).any(|pair| pair[0].is("count") && pair[1].is("be"));
    let has_pieces = |(at, column): (usize, &Column)| {
        column.is_measure() && (names::is(column, "quantity") || selection.selects_by(at))
    };
    // Cells that only mention a name need not be about it.
    let is_loose = |token: &Token| {
        let is_part = matches!(token.rank, Rank::PartOfValue | Rank::PartOfName);
        is_part && token.values.concat().len() > 1 && noun.is_none_or(|noun| noun.words != token.words)
    };
    if (is_bare && table.visible().any(has_pieces)) || tokens.iter().any(is_loose) {
        return Err(Miss::Unfit);
    }
    let found = select(
        table,
        selection,
        &format!("{} AS result, count(*) AS n", figure.sql),
        "",
    )
    .await?;
    let named = noun.iter().flat_map(|noun| &noun.columns);
    if figure.sql.starts_with("count(DISTINCT") {
        for at in named {
            let column = question.column(*at);
            let name = question.column(*at).said();
            // A cell of "Streets" may list several, and so may the cell of a row that is selected by its name.
            let is_plural = name.ends_with('s') && !nouns::singular(&name).ends_with('s');
            let is_cell = found.count(1) == 1 && table.label().is_some_and(|at| selection.selects_by(at));
            let is_clear = !is_cell && (says_distinct || found.value(0) == found.value(1));
            if (is_plural && table.label() != Some(*at)) || !(is_clear || names::is(column, "individual")) {
                let reason = format!("“{name}” may mean rows, different values or what a cell lists.");
                return Err(Miss::Unclear(reason));
            }
        }
    }
    // A noun that the table does not have may be a number in a row ("how many medals has France?"), or something else.
    if selection
        .tokens
        .iter()
        .any(|token| token.is("title") && token.rank == Rank::Unknown)
    {
        match found.count(1) {
            _ if selection.conditions.is_empty() => return Err(Miss::Unfit),
            0 => return Err(Miss::Unfit),
            1 => return answers::listed(table, selection, &[], "").await,
            _ => {}
        }
    }
    let result = found.value(0);
    let scope = scope(table, selection, found.count(1));
    let text = if result == found.value(1) || found.count(1) == 0 {
        format!("{scope}.")
    } else {
        format!(
            "The {} is {}, over {scope}.",
            figure.said,
            shown(&figure.column, result)
        )
    };
    Ok(Finding::new(table, selection, text, &found).with_amount(&figure.column, result))
}

/// The conditions before the verb say what the whole is: "what percentage of Miller's orders | is paid?" So does a time beside others.
pub async fn share(mut question: Question<'_>) -> Attempt {
    question.take("sum");
    let measure = question.take_column(0, Column::is_measure)?;
    let figure = measure.map_or(Ok(Figure::rows()), |at| Figure::of("sum", question.column(at)))?;
    question.finish()?;
    let Question { table, selection, .. } = &question;
    let words = selection.tokens.iter().skip_while(|token| !token.is("share"));
    let verb = words
        .clone()
        .find(|token| token.is("be do verb"))
        .map_or(0, |token| token.words.start);
    let is_time = |place: usize| {
        words
            .clone()
            .any(|token| token.is("time") && token.words.start == place)
    };
    let behind = selection.places.iter().filter(|place| **place >= verb).count();
    let placed = selection.conditions.iter().zip(&selection.places);
    let whole = placed
        .filter(|(_, place)| **place < verb || (behind > 1 && is_time(**place)))
        .map(|(condition, _)| condition.clone());
    let whole = Selection {
        conditions: whole.collect(),
        ..Selection::default()
    };
    let parts = selection.conditions.len() - whole.conditions.len();
    if parts == 0
        || (parts > 1 && verb == 0)
        || measure.is_some_and(|at| {
            names::is(question.column(at), "rate") && !names::is(question.column(at), "amount")
        })
    {
        return Err(Miss::Unfit);
    }
    let of_whole = format!(
        "(SELECT {} FROM {} WHERE {})",
        figure.sql,
        table.from,
        whole.sql()
    );
    let figures = format!(
        "round(100.0 * coalesce({0}, 0) / {of_whole}, 2) AS percent, coalesce({0}, 0) AS part, {of_whole} AS whole",
        figure.sql
    );
    let found = select(table, selection, &figures, "").await?;
    found.value(0).as_f64().ok_or(Miss::Unfit)?;
    let percent = Column {
        unit: "%".to_owned(),
        ..Column::default()
    };
    let [part, all] = [1, 2].map(|at| shown(&figure.column, found.value(at)));
    let text = format!(
        "{}: the {} is {part} of {all}.",
        shown(&percent, found.value(0)),
        figure.said
    );
    Ok(answers::stated(table, selection, text, &found)
        .await?
        .with_amount(&percent, found.value(0)))
}

/// The place of "per", or of "by" before a column in a question for a figure.
pub fn group_word(question: &Question<'_>, is_figure: bool) -> Option<usize> {
    let is_before_group = |at: &usize| {
        question
            .selection
            .tokens
            .get(at + 1)
            .is_some_and(|next| next.is("column calendar") && !next.is_used)
    };
    question.find("per").or(if is_figure {
        question.find("by").filter(is_before_group)
    } else {
        None
    })
}

pub async fn per_group(mut question: Question<'_>, at: usize) -> Attempt {
    let word = question.take_at(at);
    let next = question
        .selection
        .tokens
        .get(at + 1)
        .map_or(word.words.end, |next| next.words.end);
    let words = escape_markdown(question.sentence.written(word.words.start..next));
    let unclear = if question.selection.fit > 1 {
        Miss::Unclear(format!("I cannot apply “{words}” to this table."))
    } else {
        Miss::Unfit
    };
    let group = question.group(at + 1)?.ok_or(unclear)?;
    let is_named = question.find(SUMS).is_some();
    let has_measure = (0..question.selection.tokens.len())
        .any(|at| !question.columns_at(at, Column::is_measure).is_empty());
    let figure = match question.head {
        "count" | "often" => counted_figure(&mut question)?,
        "much" | "which" | "" if is_named || has_measure || question.head == "much" => {
            let function = function(&mut question);
            let at = question.measure()?;
            if function == Some("median") || (!is_named && names::is(question.column(at), "rate")) {
                return Err(Miss::Unfit);
            }
            Figure::of(function.unwrap_or("sum"), question.column(at))?
        }
        _ => return Err(Miss::Unfit),
    };
    question.finish()?;
    let Question { table, selection, .. } = &question;
    let order = if group.sql.starts_with("substr") {
        "1"
    } else {
        "2 DESC"
    };
    let found = grouped(&question, &group, &figure, order).await?;
    let line = |row: &Vec<Value>| format!("\n- {}: {}", name_of(&row[0]), shown(&figure.column, &row[1]));
    let lines: String = found
        .rows
        .iter()
        .filter(|row| row.len() == 2)
        .take(ROWS_MAX)
        .map(line)
        .collect();
    let cut = if found.rows.len() > ROWS_MAX {
        format!(", the first {ROWS_MAX}")
    } else {
        String::new()
    };
    answers::stated(
        table,
        selection,
        format!("The {} by {}{cut}:\n{lines}", figure.said, group.said),
        &found,
    )
    .await
}

/// Each group with its figure.
pub async fn grouped(
    question: &Question<'_>,
    group: &Group,
    figure: &Figure,
    order: &str,
) -> Result<crate::tables::schema::Rows, Miss> {
    let figures = format!("{} AS \"the group\", {} AS \"the result\"", group.sql, figure.sql);
    select(
        question.table,
        &question.selection,
        &figures,
        &format!("GROUP BY 1 ORDER BY {order} LIMIT {}", ROWS_MAX + 1),
    )
    .await
}

pub fn name_of(group: &Value) -> String {
    Some(shown(&Column::default(), group))
        .filter(|name| !name.is_empty())
        .unwrap_or_else(|| "empty".to_owned())
}
