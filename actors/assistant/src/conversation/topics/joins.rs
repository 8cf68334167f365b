//! Questions that need several tables: "how many orders did Anna place?", "which customers ordered the tent?", "who has the most orders?" Each
//! row of a table is joined with the rows that its keys refer to. Then the question is about one table again.

use std::sync::Arc;

use jiff::Zoned;
use serde_json::json;

use super::abilities::{self, SQL, Toolbox};
use super::columns::{Column, Table, is_name_of};
use super::condition_words::{LINKS, NUMBER};
use super::question::{ContentWord, Question};
use super::select::{self, Scope, ShownRows, quoted};
use super::{counts, declined, steps, tables};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::nouns;
use crate::router::index::analysis;
use crate::router::index::document::ToolDocument;
use crate::router::wording::phrases;

/// A table with the columns of those that its keys refer to.
struct Joined {
    table: Table,
    parents: Vec<Parent>,
}

/// A table that a key refers to.
struct Parent {
    name: String,
    /// The key in the joined rows.
    key: String,
    /// What a row of the table is called, in the joined rows.
    label: Option<String>,
}

/// The answer of joined tables, or that the tables of a question cannot be combined; nothing if the question names no table with keys.
pub(super) async fn answer(
    question: &Question<'_>,
    select: &Arc<ToolDocument>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let all = tables::all(&select.server, toolbox, lookup).await?;
    let is_named = |table: &&Table| question.words.iter().any(|word| is_name_of(word, &table.name));
    let named: Vec<&Table> = all.iter().filter(is_named).collect();
    let quote = tables::quote(select);
    for child in &named {
        let statement = joined(child, &all, quote).and_then(|joined| statement(question, &joined, quote));
        let Some(statement) = statement else { continue };
        let arguments = abilities::arguments(select, &[(SQL, json!(statement))])?;
        let rows = lookup.value(select, &arguments).await;
        if let Some(rows) = rows.filter(tables::has_rows) {
            if let Some(number) = counts::told(question, &statement, &rows) {
                lookup.show_only(select, &arguments, number);
            }
            let step = (Arc::clone(select), arguments);
            return Some(steps::calls(vec![step], tables::SUBJECT, &lookup.around));
        }
    }
    let names: Vec<&str> = named.iter().map(|table| table.name.as_str()).collect();
    let [first, .., last] = names.as_slice() else {
        return None;
    };
    Some(declined(format!(
        "I can't combine the tables {} for this question without a language model. I can answer questions about one of them: “how many \
         {first} are there?” or “list all {last}”.",
        names.join(" and ")
    )))
}

/// The rows of a table, each with the rows that its keys refer to; nothing if it has no such keys.
fn joined(child: &Table, all: &[Table], quote: char) -> Option<Joined> {
    let name = |name: &str| quoted(name, quote);
    let own = child.columns.iter().map(|column| &column.name);
    let mut selected: Vec<String> = own.map(|own| format!("m.{0} AS {0}", name(own))).collect();
    let (mut joins, mut parents) = (Vec::new(), Vec::new());
    let mut columns: Vec<Column> = Vec::new();
    let is_taken = |columns: &[Column], wanted: &str| {
        let mut known = child.columns.iter().chain(columns);
        known.any(|column| column.name.eq_ignore_ascii_case(wanted))
    };
    for key in &child.columns {
        let Some((parent, parent_key)) = referred(key, child, all) else {
            continue;
        };
        let alias = format!("p{}", joins.len());
        joins.push(format!(
            "LEFT JOIN {} {alias} ON m.{} = {alias}.{}",
            name(&parent.name),
            name(&key.name),
            name(parent_key)
        ));
        let noun = nouns::singular(&parent.name);
        let mut label = None;
        // Keys of further tables say nothing to people.
        let says_something =
            |column: &&Column| column.name != parent_key && referred(column, parent, all).is_none();
        for column in parent.columns.iter().filter(says_something) {
            let is_label = parent.label() == Some(column);
            let names = match is_label {
                true => [noun.clone(), format!("{noun}_{}", column.name)],
                false => [column.name.clone(), format!("{noun}_{}", column.name)],
            };
            let Some(joined) = names.into_iter().find(|wanted| !is_taken(&columns, wanted)) else {
                continue;
            };
            selected.push(format!("{alias}.{} AS {}", name(&column.name), name(&joined)));
            if is_label {
                label = Some(joined.clone());
            }
            columns.push(Column {
                name: joined,
                kind: column.kind.clone(),
            });
        }
        parents.push(Parent {
            name: parent.name.clone(),
            key: key.name.clone(),
            label,
        });
    }
    let is_key = |column: &&Column| parents.iter().any(|parent: &Parent| parent.key == column.name);
    let own = child.columns.iter().filter(|column| !is_key(column)).cloned();
    let columns: Vec<Column> = own.chain(columns).collect();
    let table = name(&child.name);
    let source = format!(
        "(SELECT {} FROM {table} m {}) AS {table}",
        selected.join(", "),
        joins.join(" ")
    );
    (!parents.is_empty()).then(|| Joined {
        table: Table {
            name: child.name.clone(),
            columns,
            source: Some(source),
        },
        parents,
    })
}

/// The table that a column refers to, and the column there: `customer_id` refers to the table customers.
pub(super) fn referred<'a>(key: &Column, child: &Table, all: &'a [Table]) -> Option<(&'a Table, &'a str)> {
    let name = analysis::spaced(&key.name).to_lowercase();
    let noun = name
        .strip_suffix(" id")
        .or_else(|| name.strip_suffix("id"))
        .unwrap_or(&name);
    let terms = analysis::terms(noun);
    if terms.is_empty() || !(noun.len() < name.len() || key.is_number()) {
        return None;
    }
    let is_it = |table: &&Table| table.name != child.name && analysis::terms(&table.name) == terms;
    let parent = all.iter().find(is_it)?;
    let keys = parent.columns.iter().map(|column| column.name.as_str());
    let is_id = |column: &&str| column.eq_ignore_ascii_case("id");
    let parent_key = keys.clone().find(|column| column.eq_ignore_ascii_case(&key.name));
    Some((parent, parent_key.or_else(|| keys.clone().find(is_id))?))
}

/// The statement for a question about joined tables.
fn statement(question: &Question<'_>, joined: &Joined, quote: char) -> Option<String> {
    if let Some(ranking) = ranking(question, joined, quote) {
        return Some(ranking);
    }
    let scope = Scope {
        is_named: true,
        filter: None,
    };
    let found = select::statement(question, &joined.table, scope, quote, &Zoned::now())?;
    let parent_of = |word: &ContentWord| {
        joined
            .parents
            .iter()
            .find(|parent| is_name_of(word, &parent.name))
    };
    let is_child = |word: &ContentWord| is_name_of(word, &joined.table.name);
    let mut words = question.words.iter();
    let subject = words.find(|word| is_child(word) || parent_of(word).is_some())?;
    let computes = ["SELECT sum(", "SELECT avg("]
        .iter()
        .any(|begin| found.sql.starts_with(begin));
    let Some(parent) = parent_of(subject).filter(|_| !is_child(subject) && !computes) else {
        return Some(found.sql);
    };
    // "Which customers ordered the tent" asks for customers, not for orders.
    let (key, label) = (quoted(&parent.key, quote), quoted(parent.label.as_ref()?, quote));
    let source = joined.table.source.as_ref()?;
    let filter = ShownRows::of(&found.sql)?.filter;
    let filter = filter.map(|filter| format!(" AND {filter}")).unwrap_or_default();
    let rows = format!("FROM {source} WHERE {key} IS NOT NULL{filter}");
    Some(match question.text.to_lowercase().starts_with("how many ") {
        true => format!(
            "SELECT count(DISTINCT {key}) AS {} {rows} LIMIT 50",
            quoted(&parent.name, quote)
        ),
        false => format!("SELECT min({label}) AS {label} {rows} GROUP BY {key} LIMIT 50"),
    })
}

/// The number of rows for each row of another table: "who has the most orders", "orders per customer".
fn ranking(question: &Question<'_>, joined: &Joined, quote: char) -> Option<String> {
    const RANKING: &[&str] = &["each", "every", "most", "per"];
    /// Whom "who" may mean.
    const PEOPLE: &[&str] = &[
        "author", "client", "contact", "customer", "employee", "friend", "member", "person", "player",
        "student", "user",
    ];
    let ranks = phrases::words(question.text)
        .iter()
        .any(|word| RANKING.contains(&word.text.as_str()));
    let is_child = |word: &ContentWord| is_name_of(word, &joined.table.name);
    let is_parent = |parent: &&Parent| question.words.iter().any(|word| is_name_of(word, &parent.name));
    let parent = match joined.parents.as_slice() {
        [only] => only,
        several => {
            let asks_who = question.text.to_lowercase().starts_with("who ");
            let is_person =
                |parent: &&Parent| asks_who && PEOPLE.contains(&nouns::singular(&parent.name).as_str());
            let mut parents = several.iter();
            parents
                .clone()
                .find(is_parent)
                .or_else(|| parents.find(is_person))?
        }
    };
    let is_known = |word: &ContentWord| {
        let text = word.text.as_str();
        let is_little = [RANKING, NUMBER, LINKS].iter().any(|words| words.contains(&text));
        is_little || is_child(word) || is_name_of(word, &parent.name)
    };
    if !ranks || !question.words.iter().all(is_known) {
        return None;
    }
    let (key, label) = (quoted(&parent.key, quote), quoted(parent.label.as_ref()?, quote));
    let source = joined.table.source.as_ref()?;
    Some(format!(
        "SELECT min({label}) AS {label}, count(*) AS {} FROM {source} WHERE {key} IS NOT NULL GROUP BY {key} ORDER BY count(*) DESC LIMIT 50",
        quoted(&joined.table.name, quote)
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::columns::tests::table;
    use super::*;

    fn shop() -> Vec<Table> {
        vec![
            table(
                "customers",
                &[("id", "integer"), ("name", "text"), ("city", "text")],
            ),
            table(
                "products",
                &[("id", "integer"), ("name", "text"), ("price", "real")],
            ),
            table(
                "orders",
                &[
                    ("id", "integer"),
                    ("customer_id", "integer"),
                    ("product_id", "integer"),
                    ("total", "real"),
                ],
            ),
        ]
    }

    fn sql(message: &str) -> Option<String> {
        let tables = shop();
        let joined = joined(&tables[2], &tables, '"').unwrap();
        let sql = statement(&Question::read(message), &joined, '"')?;
        Some(sql.replace(joined.table.source.as_ref().unwrap(), "JOINED"))
    }

    #[test]
    fn tables_are_joined_by_their_keys() {
        let tables = shop();
        let joined_orders = joined(&tables[2], &tables, '"').unwrap();
        let names = joined_orders
            .table
            .columns
            .iter()
            .map(|column| column.name.as_str());
        assert_eq!(
            names.collect::<Vec<_>>(),
            ["id", "total", "customer", "city", "product", "price"]
        );
        let source = joined_orders.table.source.unwrap();
        assert!(
            source.contains("LEFT JOIN \"customers\" p0 ON m.\"customer_id\" = p0.\"id\""),
            "{source}"
        );
        assert!(joined(&tables[0], &tables, '"').is_none());
    }

    #[test]
    fn a_question_is_for_rows_of_either_table() {
        let count = sql("how many orders did Anna place?").unwrap();
        assert!(
            count.starts_with("SELECT count(*) AS \"orders\" FROM JOINED WHERE "),
            "{count}"
        );
        assert!(
            count.contains("lower(\"customer\")") && count.contains("% anna %"),
            "{count}"
        );
        let customers = sql("which customers ordered the tent?").unwrap();
        assert!(
            customers.starts_with(
                "SELECT min(\"customer\") AS \"customer\" FROM JOINED WHERE \"customer_id\" IS NOT NULL AND "
            ),
            "{customers}"
        );
        assert!(
            customers.ends_with(" GROUP BY \"customer_id\" LIMIT 50"),
            "{customers}"
        );
        let total = sql("what's the total of all orders by Anna").unwrap();
        assert!(total.starts_with("SELECT sum(\"total\")"), "{total}");
    }

    #[test]
    fn what_people_do_is_said_of_the_rows_that_they_refer_to() {
        let tables = [
            table("schools", &[("id", "integer"), ("name", "text")]),
            table(
                "teachers",
                &[
                    ("id", "integer"),
                    ("name", "text"),
                    ("instrument", "text"),
                    ("school_id", "integer"),
                ],
            ),
            table(
                "students",
                &[("id", "integer"), ("name", "text"), ("teacher_id", "integer")],
            ),
        ];
        let joined = joined(&tables[2], &tables, '"').unwrap();
        let names = joined.table.columns.iter().map(|column| column.name.as_str());
        assert_eq!(names.collect::<Vec<_>>(), ["id", "name", "teacher", "instrument"]);
        let question = Question::read("how many students play the piano?");
        let sql = statement(&question, &joined, '"').unwrap();
        assert!(sql.contains("% piano %") && !sql.contains("% play"), "{sql}");
    }

    #[test]
    fn rows_are_counted_for_each_row_of_the_other_table() {
        for message in [
            "which customer has the most orders?",
            "who has the most orders",
            "how many orders per customer",
        ] {
            let ranking = sql(message).unwrap();
            assert!(
                ranking.ends_with("GROUP BY \"customer_id\" ORDER BY count(*) DESC LIMIT 50"),
                "{ranking}"
            );
        }
        for message in [
            "which customers have no orders",
            "who spent the most on orders in Kiel",
        ] {
            assert_eq!(sql(message), None, "{message}");
        }
    }
}
