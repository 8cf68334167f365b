//! Other words for the tables of a database: "customers" for the owners of pets, "movies" for films. Questions get the name that the table has.

use super::abilities::{Ability, Toolbox};
use super::question::Question;
use super::tables;
use crate::conversation::ahead::Lookup;
use crate::letters;
use crate::nouns;
use crate::router::index::analysis;
use crate::router::wording::{phrases, request};
use crate::thesaurus;

/// Nouns that people say, and the tables that may have these rows, both in the singular.
const NOUNS: &[(&str, &str)] = &[
    ("apartment flat", "apartment flat"),
    (
        "appointment booking reservation",
        "appointment booking reservation visit",
    ),
    ("bicycle bike", "bicycle bike"),
    ("bill invoice", "bill invoice"),
    ("borrower reader", "borrower member patron reader"),
    ("child kid", "child kid learner pupil student"),
    ("class course lesson", "class course lesson"),
    (
        "client customer patron",
        "adopter buyer client customer guest member owner patient patron subscriber tenant visitor",
    ),
    (
        "colleague employee staff worker",
        "colleague employee staff worker",
    ),
    ("film movie", "film movie"),
    (
        "instructor teacher trainer tutor",
        "instructor teacher trainer tutor",
    ),
    ("journey trip", "journey trip"),
    (
        "learner pupil student",
        "learner participant pupil student trainee",
    ),
    ("lorry truck", "lorry truck"),
    // A vet's patients are animals.
    ("patient", "animal client patient pet"),
    ("photo picture", "photo picture"),
    ("product", "article good item product"),
    ("supplier vendor", "supplier vendor"),
];

/// Whether two words are the same but for accents and the ending of the plural.
pub(super) fn is_same_noun(word: &str, name: &str) -> bool {
    let name = name.to_lowercase();
    let (word, name) = (letters::unaccented(word), letters::unaccented(&name));
    word.trim_end_matches('s') == name.trim_end_matches('s')
}

/// Whether a noun is another word for what a table has: "clients" for customers.
pub(super) fn is_synonym(word: &str, name: &str) -> bool {
    let named = analysis::terms(name);
    let said = analysis::terms(word);
    let mut others = said.iter().flat_map(|term| thesaurus::synonyms(term));
    others.any(|term| named.contains(term))
}

/// The question with the names of the tables that it means; nothing if it has no other words for them.
pub(super) async fn in_question(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<String> {
    let words = phrases::words(question.text);
    if !words.iter().any(|word| !tables_for(&word.text).is_empty()) {
        return None;
    }
    for list in toolbox.all(Ability::ListTables) {
        if let Some(names) = tables::names(&list.server, toolbox, lookup).await
            && let Some(named) = with_names(question.text, &names)
        {
            return Some(named);
        }
    }
    None
}

/// The tables that a noun may mean, in the singular.
fn tables_for(noun: &str) -> &'static str {
    let singular = singular(noun);
    let mut nouns = NOUNS.iter();
    let found = nouns.find(|(said, _)| said.split(' ').any(|said| said == singular));
    found.map_or("", |(_, tables)| *tables)
}

fn singular(noun: &str) -> String {
    nouns::singular(noun.strip_suffix("'s").unwrap_or(noun))
}

/// A text with the names of these tables for other words, each only if one table fits.
fn with_names(text: &str, names: &[String]) -> Option<String> {
    let words = phrases::words(text);
    let is_said = |name: &str| words.iter().any(|word| is_same_noun(&word.text, name));
    let mut named = text.to_owned();
    // A new value keeps its words.
    let value = [": ", ", ", " to ", "\""]
        .iter()
        .filter_map(|mark| text.find(mark));
    let end = value.min().filter(|_| !request::is_question(text));
    let end = end.unwrap_or(text.len());
    for word in words.iter().rev().filter(|word| word.span.start < end) {
        // "Bill" may be a person.
        let is_name = word.span.start > 0 && text[word.span.clone()].starts_with(char::is_uppercase);
        if is_name || names.iter().any(|name| is_same_noun(&word.text, name)) {
            continue;
        }
        let tables = tables_for(&word.text);
        let mut meant = names.iter().filter(|name| {
            let name = singular(&name.to_lowercase());
            !tables.is_empty() && tables.split(' ').any(|table| table == name)
        });
        let (Some(name), None) = (meant.next(), meant.next()) else {
            continue;
        };
        if is_said(name) {
            continue;
        }
        let (noun, ending) = match word.text.strip_suffix("'s") {
            Some(noun) => (noun, "'s"),
            None => (word.text.as_str(), ""),
        };
        let name = match singular(noun) == noun {
            true => singular(&name.to_lowercase()),
            false => name.to_lowercase(),
        };
        named.replace_range(word.span.clone(), &format!("{name}{ending}"));
    }
    (named != text).then_some(named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_named_in_the_singular_or_plural() {
        assert!(is_same_noun("plant", "Plants") && is_same_noun("plants", "plant"));
        assert!(is_same_noun("cafes", "Café"));
        assert!(!is_same_noun("water", "waterings") && !is_synonym("water", "plants"));
    }

    #[test]
    fn new_values_keep_their_words() {
        let names = ["orders", "owners"].map(str::to_owned);
        for text in [
            "change the note of order 12 to call the client",
            "new order: tea for the client",
        ] {
            assert_eq!(with_names(text, &names), None, "{text}");
        }
        let named = with_names("how many clients do we have", &names);
        assert_eq!(named.as_deref(), Some("how many owners do we have"));
    }

    #[test]
    fn questions_get_the_names_of_the_tables() {
        const VET: &[&str] = &["owners", "pets", "appointments", "products"];
        const LIBRARY: &[&str] = &["books", "members", "loans"];
        const SCHOOL: &[&str] = &["students", "teachers", "classes"];
        const OFFICE: &[&str] = &["invoices", "employees"];
        const CINEMA: &[&str] = &["films", "customers", "members"];
        for (message, tables, wanted) in [
            (
                "do we have any customers in Bergen?",
                VET,
                Some("do we have any owners in Bergen?"),
            ),
            (
                "add a new client: Eva Holm, Bergen",
                VET,
                Some("add a new owner: Eva Holm, Bergen"),
            ),
            (
                "what's the customer's phone number",
                VET,
                Some("what's the owner's phone number"),
            ),
            ("cancel Rex's booking", VET, Some("cancel Rex's appointment")),
            ("who is our oldest patient", VET, Some("who is our oldest pet")),
            (
                "how many readers do we have",
                LIBRARY,
                Some("how many members do we have"),
            ),
            (
                "which kids are in lesson 3",
                SCHOOL,
                Some("which students are in class 3"),
            ),
            (
                "how many movies are there",
                CINEMA,
                Some("how many films are there"),
            ),
            // The table has this name, or several may be meant.
            ("how many members are there", CINEMA, None),
            ("how many patrons are there", CINEMA, None),
            ("which owners are customers", VET, None),
            ("when does Bill come", OFFICE, None),
            ("how many dogs do we have", VET, None),
        ] {
            let names: Vec<String> = tables.iter().map(|name| (*name).to_owned()).collect();
            assert_eq!(with_names(message, &names).as_deref(), wanted, "{message}");
        }
    }
}
