//! Simple questions to databases: "how many customers live in Kiel?", "what's the price of the life jacket?", and what follows them: "which
//! ones?"

use std::sync::{Arc, LazyLock};

use jiff::Zoned;
use regex::Regex;
use serde_json::{Value, json};
use troupe_protocol::approval::Approval;

use super::abilities::{self, Ability, SQL, TABLE, Toolbox};
use super::columns::{Column, Table, is_name_of};
use super::question::Question;
use super::select::{self, Scope, ShownRows, Statement};
use super::steps::{self, Step};
pub(super) use super::table_names::{is_same_noun, is_synonym};
use super::{Finding, counts, insert, joins, named_keys, things, whole_tables};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;
use crate::router::tool_effect::may_change_something;
use crate::router::wording::phrases;
use troupe_models::pattern::constant;

pub(super) const SUBJECT: &str = "a database";
/// Without the name of a table in the question, the columns of so many tables are compared with it.
const TABLES_MAX: usize = 6;
/// Most tables of a database that are searched for keys.
const JOINED_MAX: usize = 12;
/// Names of members with the name of a table or column, and with its type.
const NAMES: [&str; 5] = ["name", "column_name", "table_name", "column", "field"];
const TYPES: [&str; 3] = ["type", "data_type", "column_type"];
/// Verbs of requests for a new row.
pub(super) const ADDING: [&str; 3] = ["add", "create", "insert"];

/// "which ones"
static THEMSELVES: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:which|(?:what|which)(?: ones| are (?:they|these|those)| of them)|(?:list|show)(?: me)?(?: all of)? (?:them|these|those)(?: all)?)$",
    )
});
/// "what columns does orders have"
static COLUMNS: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:what|which) (?:columns|fields) (?:(?:do|does|has)(?: the)?(?: table)? (\w+)(?: table)?(?: have)?|are(?: there)? in(?: the)?(?: table)? (\w+)(?: table)?)$",
    )
});
/// "how many of them are by Jane Austen"
static AMONG_THEM: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\bof (?:them|these|those)\b|^(?:and |only )?(?:the ones|these|those) |^which ones? (?:are|cost|costs|has|have|is|need|needs|was|were) |^which (?:are|is|was|were) the (?:best|least|most|worst|\p{L}+est)\b",
    )
});

/// A table of the question, with the calls that describe it.
struct Described {
    table: Table,
    steps: Vec<Step>,
    is_named: bool,
}

/// The rows, the number or the total that a question asks for.
pub(super) async fn find(question: &Question<'_>, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Finding {
    let mut outcome = Finding::Unavailable;
    for select in toolbox.all(Ability::SelectRows) {
        if may_change_something(&select) {
            continue;
        }
        let Some(tables) = described(&select.server, question, toolbox, lookup).await else {
            continue;
        };
        outcome = Finding::Nothing;
        // Several are named, or none of many.
        if tables.is_empty()
            && let Some(found) = joins::answer(question, &select, toolbox, lookup).await
        {
            return Finding::Found(Box::new(found));
        }
        for described in tables {
            let is_named = described.is_named;
            let scope = Scope {
                is_named,
                filter: None,
            };
            let statement = statement(question, &described.table, scope, &select)
                .or_else(|| rows_of_thing(question, &described.table, &select));
            let found = match statement {
                Some(statement) => answered(question, statement, described, &select, toolbox, lookup).await,
                None if is_named => Some(too_hard(&described.table)),
                None => None,
            };
            let is_answered = matches!(found, Some(Routed::Calls(_)));
            // "Nothing found" says more than that tables cannot be combined.
            let is_fact = matches!(found, Some(Routed::Said(_)));
            if is_named
                && !is_answered
                && let Some(joined) = joins::answer(question, &select, toolbox, lookup).await
                && (!is_fact || matches!(joined, Routed::Calls(_)))
            {
                return Finding::Found(Box::new(joined));
            }
            if let Some(found) = found {
                return Finding::Found(Box::new(found));
            }
        }
    }
    outcome
}

/// The rows of a table that have the name of a thing or fit what is said of people, or their number if the question counts them.
fn rows_of_thing(question: &Question<'_>, table: &Table, select: &ToolDocument) -> Option<Statement> {
    let scope = Scope {
        is_named: true,
        filter: None,
    };
    let rows_of = |thing: &str| {
        let asked = format!("do we have {thing}");
        statement(&Question::read(&asked), table, scope, select)
    };
    let found = match (things::counted(question), things::of_people(question)) {
        (Some(thing), _) => match things::countable(table) {
            Some(table) => statement(question, &table, scope, select),
            None => rows_of(thing),
        },
        (None, Some(said)) => rows_of(said).filter(|_| things::has_people(table)),
        (None, None) => statement(question, table, scope, select).filter(|_| things::are_named(question)),
    };
    found.filter(|statement| !statement.values.is_empty())
}

/// Whether a question is for some of the rows that were shown last.
pub(super) fn chooses_among(question: &Question<'_>) -> bool {
    AMONG_THEM.is_match(question.text)
}

/// What a message leads to that refers to the rows that were shown last; nothing if it refers to none.
pub(super) async fn among(
    question: &Question<'_>,
    (server, rows): &(String, ShownRows),
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let is_whole = THEMSELVES.is_match(question.text);
    if !is_whole && !chooses_among(question) {
        return None;
    }
    let select = toolbox.at(server, Ability::SelectRows)?;
    if may_change_something(&select) {
        return None;
    }
    if is_whole {
        let arguments = abilities::arguments(&select, &[(SQL, json!(rows.whole(quote(&select))))])?;
        if let Some(found) = lookup.value(&select, &arguments).await
            && let Some(named) = named_keys::in_words(&rows.table, found, &select, toolbox, lookup).await
        {
            lookup.show_only(&select, &arguments, named);
        }
        return Some(steps::calls(vec![(select, arguments)], SUBJECT, &lookup.around));
    }
    let described = described_table(&rows.table, server, toolbox, lookup).await?;
    let scope = Scope {
        is_named: true,
        filter: rows.filter.as_deref(),
    };
    if let Some(statement) = statement(question, &described.table, scope, &select)
        && let Some(found) = answered(question, statement, described, &select, toolbox, lookup).await
    {
        return Some(found);
    }
    whole_tables::among(question, rows, &select, toolbox, lookup).await
}

fn statement(
    question: &Question<'_>,
    table: &Table,
    scope: Scope<'_>,
    select: &ToolDocument,
) -> Option<Statement> {
    select::statement(question, table, scope, quote(select), &Zoned::now())
}

/// The calls for a statement; nothing if it finds no rows and may have missed some.
async fn answered(
    question: &Question<'_>,
    statement: Statement,
    described: Described,
    select: &Arc<ToolDocument>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let arguments = abilities::arguments(select, &[(SQL, json!(statement.sql))])?;
    let needs_approval = lookup.around.policy.of(select) != Approval::Auto;
    match lookup.value(select, &arguments).await {
        Some(rows) if has_rows(&rows) => {
            let shown = match counts::told(question, &statement.sql, &rows) {
                None => named_keys::in_words(&described.table.name, rows, select, toolbox, lookup).await,
                number => number,
            };
            if let Some(shown) = shown {
                lookup.show_only(select, &arguments, shown);
            }
        }
        Some(_) if !described.is_named || !statement.is_certain => return None,
        Some(_) if statement.values.is_empty() => {}
        Some(_) => {
            let name = described.table.name;
            // "The owner of Rex" is no owner called Rex.
            if whole_tables::is_elsewhere(&statement.values, &name, select, toolbox, lookup).await {
                return None;
            }
            let values = statement.values.join("” and “");
            return Some(Routed::Said(format!(
                "I found nothing about “{values}” in the table {name}."
            )));
        }
        None if needs_approval => {}
        None => return None,
    }
    let mut steps = described.steps;
    steps.push((Arc::clone(select), arguments));
    Some(steps::calls(steps, SUBJECT, &lookup.around))
}

/// The call that adds a row, if a request names a table.
pub(super) async fn change(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    const CHANGING: [&str; 3] = ["change", "set", "update"];
    let first = question.words.first().filter(|word| word.place == 0)?;
    let adds = ADDING.contains(&first.text.as_str());
    if !adds && !CHANGING.contains(&first.text.as_str()) {
        return None;
    }
    let change = toolbox.first(Ability::ChangeRows)?;
    let tables = described(&change.server, question, toolbox, lookup).await?;
    let table = tables.into_iter().find(|described| described.is_named)?.table;
    let statement = insert::statement(question, &table, quote(&change)).filter(|_| adds);
    let Some(statement) = statement else {
        return Some(too_hard(&table));
    };
    let arguments = abilities::arguments(&change, &[(SQL, json!(statement))])?;
    Some(steps::changes(vec![(change, arguments)], SUBJECT, &lookup.around))
}

/// The names of all tables of a database.
pub(super) async fn names(server: &str, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Vec<String>> {
    let list = toolbox.at(server, Ability::ListTables)?;
    members(&lookup.value(&list, &Arguments::new()).await?, &NAMES)
}

/// The call that describes a table, if a question asks for its columns.
pub(super) async fn columns(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let found = COLUMNS.captures(question.text)?;
    let asked = found.get(1).or_else(|| found.get(2))?.as_str().to_lowercase();
    for describe in toolbox.all(Ability::DescribeTable) {
        let names = names(&describe.server, toolbox, lookup).await;
        if let Some(name) = names.iter().flatten().find(|name| is_same_noun(&asked, name)) {
            let arguments = abilities::arguments(&describe, &[(TABLE, json!(name))])?;
            return Some(steps::calls(vec![(describe, arguments)], SUBJECT, &lookup.around));
        }
    }
    None
}

/// Whether a question has the name of a table of any database.
pub(super) async fn is_any_named(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> bool {
    let is_named = |name: &String| question.words.iter().any(|word| is_same_noun(&word.text, name));
    for select in toolbox.all(Ability::SelectRows) {
        if names(&select.server, toolbox, lookup)
            .await
            .iter()
            .flatten()
            .any(is_named)
        {
            return true;
        }
    }
    false
}

/// The tables that a text names, in the singular or the plural.
pub(super) async fn named_in(
    text: &str,
    server: &str,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Vec<Table>> {
    let mut names = names(server, toolbox, lookup).await?;
    let words = phrases::words(text);
    let is_named = |name: &String| words.iter().any(|word| is_same_noun(&word.text, name));
    match (names.iter().any(is_named), words.as_slice()) {
        // "New client: …" is for the table customers.
        (false, [only]) => names.retain(|name| is_synonym(&only.text, name)),
        _ => names.retain(is_named),
    }
    let mut tables = Vec::new();
    for name in names.iter().take(TABLES_MAX) {
        tables.push(described_table(name, server, toolbox, lookup).await?.table);
    }
    Some(tables)
}

/// What people can do with a table whose question rules cannot answer.
fn too_hard(table: &Table) -> Routed {
    let name = &table.name;
    let text = format!(
        "I can't answer this question without a language model. I can answer simple questions about {name}: “how many {name} are there?” or \
         “list all {name}”."
    );
    Routed::Explained {
        text,
        route: None,
        offered: Vec::new(),
    }
}

/// The table that a question names, or all tables if there are few; nothing if they cannot be read.
async fn described(
    server: &str,
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Vec<Described>> {
    let names = names(server, toolbox, lookup).await?;
    let is_named = |name: &&String| question.words.iter().any(|word| is_name_of(word, name));
    let mut named: Vec<&String> = names.iter().filter(is_named).collect();
    // "Plants that I water" are in the table plants, not in waterings.
    let exact: Vec<&String> = named
        .iter()
        .copied()
        .filter(|name| question.words.iter().any(|word| is_same_noun(&word.text, name)))
        .collect();
    if exact.len() == 1 {
        named = exact;
    }
    let (chosen, is_named) = match named.len() {
        0 if names.len() <= TABLES_MAX && !question.words.is_empty() => (names.iter().collect(), false),
        1 => (named, true),
        _ => return Some(Vec::new()),
    };
    let mut tables = Vec::new();
    for name in chosen {
        let described = described_table(name, server, toolbox, lookup).await?;
        tables.push(Described {
            is_named,
            ..described
        });
    }
    Some(tables)
}

/// All tables, if there are few.
pub(super) async fn all(server: &str, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Vec<Table>> {
    let names = names(server, toolbox, lookup).await?;
    let mut tables = Vec::new();
    for name in names.iter().filter(|_| names.len() <= JOINED_MAX) {
        tables.push(described_table(name, server, toolbox, lookup).await?.table);
    }
    Some(tables)
}

/// A table that is certainly meant.
async fn described_table(
    name: &str,
    server: &str,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Described> {
    let list = toolbox.at(server, Ability::ListTables)?;
    let describe = toolbox.at(server, Ability::DescribeTable)?;
    let arguments = abilities::arguments(&describe, &[(TABLE, json!(name))])?;
    let columns = lookup.value(&describe, &arguments).await?;
    let (names, kinds) = (members(&columns, &NAMES)?, members(&columns, &TYPES)?);
    let column = |(name, kind): (String, String)| Column {
        name,
        kind: kind.to_lowercase(),
    };
    Some(Described {
        table: Table {
            name: name.to_owned(),
            columns: names.into_iter().zip(kinds).map(column).collect(),
            source: None,
        },
        steps: vec![(list, Arguments::new()), (describe, arguments)],
        is_named: true,
    })
}

/// The texts of a list, or of these members of its objects; nothing if one has none.
fn members(list: &Value, names: &[&str]) -> Option<Vec<String>> {
    let text = |item: &Value| {
        let member = |name: &&str| {
            let members = item.as_object()?;
            let (_, value) = members.iter().find(|(key, _)| key.eq_ignore_ascii_case(name))?;
            value.as_str()
        };
        let text = item.as_str().or_else(|| names.iter().find_map(member));
        text.map(str::to_owned)
    };
    list.as_array()?.iter().map(text).collect()
}

/// Whether a result has a row with a value other than zero.
pub(super) fn has_rows(rows: &Value) -> bool {
    let is_something = |value: &Value| !value.is_null() && value.as_f64() != Some(0.0);
    let has_value = |row: &Value| match row {
        Value::Object(row) => row.values().any(is_something),
        Value::Array(row) => row.iter().any(is_something),
        value => is_something(value),
    };
    rows.as_array().is_some_and(|rows| rows.iter().any(has_value))
}

/// The mark that stands around names: MySQL reads "name" as a text.
pub(super) fn quote(select: &ToolDocument) -> char {
    let text = format!("{} {}", select.server, select.description).to_lowercase();
    match text.contains("mysql") || text.contains("mariadb") {
        true => '`',
        false => '"',
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_and_columns_are_read_as_servers_name_them() {
        let names = |list: Value| members(&list, &NAMES).unwrap_or_default();
        assert_eq!(
            names(json!([{"name": "customers"}, {"name": "orders"}])),
            ["customers", "orders"]
        );
        assert_eq!(names(json!(["customers"])), ["customers"]);
        assert_eq!(
            names(json!([{"COLUMN_NAME": "city", "DATA_TYPE": "text"}])),
            ["city"]
        );
        assert_eq!(members(&json!("done"), &NAMES), None);
        assert_eq!(members(&json!([{"id": 1}]), &NAMES), None);
    }

    #[test]
    fn a_number_of_zero_is_no_row() {
        assert!(has_rows(&json!([{"customers": 2}])) && has_rows(&json!([{"name": "Compass", "stock": 0}])));
        for rows in [
            json!([]),
            json!([{"customers": 0}]),
            json!([{"total": null}]),
            json!("done"),
        ] {
            assert!(!has_rows(&rows), "{rows}");
        }
    }

    #[test]
    fn references_to_shown_rows_are_recognised() {
        for message in ["which ones", "which are they", "show them"] {
            assert!(THEMSELVES.is_match(message), "{message}");
        }
        for message in [
            "how many of them are by Jane Austen",
            "which of those have 5 stars",
            "which ones are in the cellar",
            "which was the most expensive",
        ] {
            assert!(AMONG_THEM.is_match(message), "{message}");
        }
        for message in [
            "which books are there",
            "which is the right way",
            "what is the time",
            "how much flour do I need for them",
        ] {
            assert!(
                !THEMSELVES.is_match(message) && !AMONG_THEM.is_match(message),
                "{message}"
            );
        }
    }
}
