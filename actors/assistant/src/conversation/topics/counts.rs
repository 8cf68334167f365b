//! Numbers of rows in the words of the question: "3 cats" for "how many cats do we have?" Pure.

use serde_json::Value;

use super::columns::is_name_of;
use super::question::Question;
use crate::nouns;
use crate::router::index::analysis;
use crate::router::wording::phrases;

/// Longest name of what is counted, in words.
const WORDS_MAX: usize = 3;
/// They end the name of what is counted: "how many cats *do* we have".
const ENDS: &[&str] = &[
    "a", "an", "are", "can", "cost", "costs", "did", "do", "does", "from", "had", "has", "have", "in", "is",
    "live", "lives", "of", "on", "that", "the", "there", "was", "were", "which", "who", "will", "with",
];

/// The number that a statement has counted; nothing if it has not counted rows.
pub(super) fn told(question: &Question<'_>, sql: &str, rows: &Value) -> Option<String> {
    let row = rows.get(0)?.as_object();
    let (table, number) = row.filter(|_| sql.starts_with("SELECT count("))?.iter().next()?;
    // Some servers return large integers as texts.
    let number = number.as_u64().or_else(|| number.as_str()?.parse().ok())?;
    let table = analysis::spaced(table).to_lowercase();
    let noun = noun(question, &table).unwrap_or(table);
    Some(match number {
        1 => format!("1 {}.", singular(&noun)),
        _ => format!("{number} {noun}."),
    })
}

/// What a question counts: "black cats" in "how many black cats do we have?" Nothing if that is unclear.
fn noun(question: &Question<'_>, table: &str) -> Option<String> {
    if !question.is_count() {
        return None;
    }
    let said = phrases::words(question.text);
    let mut noun: Vec<&str> = Vec::new();
    for (place, word) in said.iter().enumerate().skip(2) {
        if ENDS.contains(&word.text.as_str()) {
            break;
        }
        // The name of the table has no typing errors.
        let mut content = question.words.iter().filter(|word| word.place == place);
        if content.any(|word| is_name_of(word, table)) {
            noun.push(table);
            break;
        }
        noun.push(&question.text[word.span.clone()]);
    }
    let last = noun.last()?;
    let is_plural = nouns::is_plural(last);
    (is_plural && noun.len() <= WORDS_MAX).then(|| noun.join(" "))
}

/// "black cat" for "black cats".
fn singular(noun: &str) -> String {
    let begin = noun.rfind(' ').map_or(0, |blank| blank + 1);
    let (before, last) = noun.split_at(begin);
    format!("{before}{}", nouns::singular(last))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn number_has_the_noun_of_the_question() {
        let pets = |count: Value| json!([{"pets": count}]);
        for (message, rows, wanted) in [
            ("how many cats do we have?", pets(json!(3)), "3 cats."),
            ("and how many rabbits are there", pets(json!(1)), "1 rabbit."),
            (
                "how many black foxes do we have",
                pets(json!("1")),
                "1 black fox.",
            ),
            ("how many of them are red", pets(json!(2)), "2 pets."),
            ("how many are older than 3", pets(json!(2)), "2 pets."),
            ("how many ordered the tent", pets(json!(2)), "2 pets."),
            (
                "how many custmers live in Bergen?",
                json!([{"customers": 2}]),
                "2 customers.",
            ),
            (
                "how many children are in the choir",
                json!([{"choir_members": 1}]),
                "1 child.",
            ),
            ("what's the number of films", json!([{"films": 12}]), "12 films."),
        ] {
            let said = told(&Question::read(message), "SELECT count(*) AS \"n\"", &rows);
            assert_eq!(said.as_deref(), Some(wanted), "{message}");
        }
        let question = Question::read("how many lamps do we have");
        let stock = json!([{"name": "lamp", "stock": 4}]);
        assert_eq!(told(&question, "SELECT \"name\", \"stock\"", &stock), None);
    }
}
