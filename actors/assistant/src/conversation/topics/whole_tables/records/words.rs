//! Words of questions beside the names and the cells of a table. Pure.

use std::sync::LazyLock;

use regex::Regex;

use super::Asked;
use crate::conversation::topics::question::{ContentWord, Question};
use crate::conversation::topics::whole_tables::{WholeTable, nearest_rows};
use crate::conversation::topics::{row_changes, tables};
use crate::letters;
use crate::nouns;
use crate::router::index::analysis;
use crate::router::wording::phrases;
use crate::thesaurus;
use troupe_models::pattern::constant;

/// Shorter words have no ending of the plural: "gas".
const PLURAL_LETTERS_MIN: usize = 4;
/// Names of columns and tables with people.
pub(super) const PEOPLE: &[&str] = &[
    "adopter",
    "applicant",
    "assignee",
    "author",
    "borrower",
    "buyer",
    "client",
    "colleague",
    "contact",
    "customer",
    "donor",
    "driver",
    "employee",
    "friend",
    "giver",
    "guest",
    "helper",
    "instructor",
    "member",
    "owner",
    "participant",
    "passenger",
    "patient",
    "payer",
    "person",
    "player",
    "sponsor",
    "staff",
    "student",
    "supplier",
    "teacher",
    "tenant",
    "trainer",
    "user",
    "visitor",
    "volunteer",
    "worker",
];
const NAMES: &[&str] = &["name"];
/// "*who has* the oldest boat", "*whose* boat is the oldest"
static OWNED: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:whose|who(?:['’]?s)? (?:got|had|has|have|keeps?|owns?))\b"));

/// A word in lower case without accents, and without the ending of the plural or of the owner.
pub fn plain(word: &str) -> String {
    let word = word.strip_suffix("'s").unwrap_or(word).to_lowercase();
    let word = letters::unaccented(&word).into_owned();
    if word.len() < PLURAL_LETTERS_MIN {
        return word;
    }
    nouns::singular(&word)
}

/// The words of a text as [`plain`] ones.
pub fn plain_words(text: &str) -> Vec<String> {
    phrases::words(text)
        .iter()
        .map(|word| plain(&word.text))
        .collect()
}

/// Whether a word may say what the rows of some table record: "gave" for donations.
pub fn is_record(word: &ContentWord) -> bool {
    !recorded(&word.text).is_empty()
}

/// Whether the rows of a table record what a word says.
pub fn is_recorded_in(word: &str, table: &str) -> bool {
    let names = analysis::terms(table);
    recorded(word).iter().any(|term| names.contains(term))
}

fn recorded(word: &str) -> &'static [String] {
    match thesaurus::records(word) {
        [] => thesaurus::records(&nouns::singular(word)),
        terms => terms,
    }
}

/// Whether a noun names a table: "clients" for customers, but not "cats" for animals.
pub fn is_noun_for(word: &ContentWord, table: &str) -> bool {
    let names = analysis::terms(table);
    let is_alike = |name: &String| thesaurus::are_alike_in_notes(&word.term, name);
    tables::is_same_noun(&word.text, table) || names.contains(&word.term) || names.iter().any(is_alike)
}

/// Whether the rows of a table are people.
pub fn lists_people(table: &str) -> bool {
    PEOPLE.contains(&nouns::singular(table).as_str())
}

/// The column with the people that the rows of a table are about.
pub fn person(whole: &WholeTable) -> Option<usize> {
    // A key whose table was not read has no names.
    let is_unread_key = |name: &str| name.split(' ').any(|part| part == "id");
    let called = |list: &[&str]| {
        let mut names = whole.names.iter();
        names.position(|name| !is_unread_key(name) && name.split(' ').any(|part| list.contains(&part)))
    };
    called(PEOPLE).or_else(|| called(NAMES))
}

/// The columns with the names that a question asks for: those of the rows, and of their owners in "who has the oldest boat?"
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct AskedNames {
    rows: usize,
    owners: Option<usize>,
}

impl AskedNames {
    /// Nothing if the table lacks these names.
    pub fn read(question: &Question<'_>, whole: &WholeTable) -> Option<Self> {
        let table = &whole.table;
        // "Owner, boat, built" lists boats.
        let noun = plain(&table.name);
        let is_noun = |place: &usize| table.columns[*place].is_text() && plain(&whole.names[*place]) == noun;
        let label = || {
            let label = table.label()?;
            table.columns.iter().position(|column| column == label)
        };
        let rows = (0..whole.names.len()).find(is_noun).or_else(label);
        let people = person(whole).filter(|people| Some(*people) != rows);
        let asks_for_owners = OWNED.is_match(question.text) && !lists_people(&table.name);
        Some(match asks_for_owners {
            true => Self {
                rows: rows?,
                owners: Some(people?),
            },
            false => Self {
                rows: rows.or(people)?,
                owners: None,
            },
        })
    }

    /// A row by its name: "Otter", or "Ada Berg: Otter" with its owner.
    pub fn of(self, cells: &[String]) -> String {
        let name = &cells[self.rows];
        match self.owners {
            Some(owners) => format!("{}: {name}", cells[owners]),
            None => name.clone(),
        }
    }
}

/// Whether a column says which row is meant, or which one it refers to.
pub fn is_key(whole: &WholeTable, place: usize) -> bool {
    let column = &whole.table.columns[place];
    row_changes::key(&whole.table) == Some(column) || column.has_word(&["id"])
}

/// The rows with all words of a question that say something beside this table, and these words; nothing if no row has them. `is_little`: whether a
/// word names no row.
pub(super) fn named_rows(
    asked: &Asked<'_>,
    is_little: impl Fn(&ContentWord) -> bool,
) -> Option<(Vec<usize>, Vec<String>)> {
    let whole = asked.whole;
    let is_name = |word: &ContentWord| {
        let mut names = whole.names.iter().chain([&whole.table.name]);
        names.any(|name| tables::is_same_noun(&word.text, name))
    };
    let words = asked.question.words.iter();
    let needed = words.filter(|word| !is_little(word) && !is_name(word));
    let needed: Vec<String> = needed.map(|word| plain(&word.text)).collect();
    let has_all = |cells: &Vec<String>| {
        let said = plain_words(&cells.join(" "));
        needed.iter().all(|word| said.contains(word))
    };
    let with_parents = whole.with_parents(asked.all);
    let rows = (0..whole.cells.len()).filter(|row| has_all(&with_parents[*row]));
    let rows: Vec<usize> = rows.collect();
    (!rows.is_empty()).then_some((rows, needed))
}

/// Rows as a list, each with its cells.
pub fn listed(whole: &WholeTable, rows: &[usize]) -> String {
    let lines = rows.iter().take(super::SHOWN_MAX);
    let lines = lines.map(|row| format!("- {}", nearest_rows::in_words(whole, *row)));
    lines.collect::<Vec<String>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plural_and_singular_are_the_same_word() {
        for (one, other) in [
            ("dogs", "dog"),
            ("puppies", "puppy"),
            ("foxes", "fox"),
            ("horses", "horse"),
            ("Ada's", "ada"),
            ("Cafés", "cafe"),
        ] {
            assert_eq!(plain(one), other);
        }
        assert_eq!(plain("gas"), "gas");
    }

    #[test]
    fn tables_are_named_by_nouns_and_by_verbs() {
        let word = |text: &str| Question::read(text).words.remove(0);
        assert!(
            is_noun_for(&word("clients"), "customers") && is_noun_for(&word("volunteering"), "volunteers")
        );
        assert!(!is_noun_for(&word("cats"), "animals"));
        assert!(is_recorded_in("works", "shifts") && !is_recorded_in("works", "animals"));
        assert!(is_record(&word("shifts")) && !is_record(&word("harbour")));
        assert!(lists_people("volunteers") && !lists_people("animals"));
    }
}
