use std::collections::HashSet;

use super::*;
use crate::analysis;

fn vocabulary(names: &[&str], texts: &[&str]) -> Vocabulary {
    let mut vocabulary = Vocabulary::default();
    names.iter().for_each(|name| vocabulary.add_name(name));
    texts.iter().for_each(|text| vocabulary.add(text));
    vocabulary
}

#[test]
fn groups_have_several_different_members_that_say_something() {
    let files = [FOREIGN, GENERAL, RELATED, NOTES, VERBS];
    for file in files.into_iter().chain(TRADES) {
        for members in lines(file) {
            let distinct: HashSet<&str> = members.iter().copied().collect();
            assert!(members.len() > 1, "one member only: {members:?}");
            assert_eq!(distinct.len(), members.len(), "a member twice: {members:?}");
            for member in members {
                let is_written_well = !member.is_empty() && !member.contains('=');
                assert!(
                    is_written_well && member == member.to_lowercase(),
                    "not as the others: {member:?}"
                );
                let is_word = member.chars().all(char::is_alphabetic);
                let is_stop_word = is_word && analysis::terms(member).is_empty();
                assert!(!is_stop_word, "stop word: {member:?}");
            }
        }
    }
}

#[test]
fn foreign_words_are_found_by_the_english_one() {
    for (word, other) in [("bathrobes", "bademantel"), ("deliveries", "livraison")] {
        let terms = analysis::terms(word);
        assert!(terms.iter().any(|term| foreign(term).contains(&other)), "{word}");
    }
    assert!(foreign("bademantel").is_empty());
}

#[test]
fn phrases_are_translated_into_the_words_that_are_there() {
    for (question, there, wanted) in [
        (
            "how many flat tyres did we fix?",
            "Puncture",
            "how many puncture did we fix?",
        ),
        (
            "which bikes are to be picked up?",
            "Collected",
            "which bikes are to be collected?",
        ),
        (
            "how much power did we use?",
            "Electricity (kWh)",
            "how much electricity did we use?",
        ),
        (
            "my son threw up last night",
            "After vomiting, children stay at home.",
            "my son vomiting last night",
        ),
        (
            "can I rent out my room?",
            "Subletting rooms is prohibited. The rent is due in May.",
            "can I subletting my room?",
        ),
        ("who covers for Priya?", "Stand-in", "who stand-in Priya?"),
        (
            "WHO IS THE PRINCIPAL?",
            "New head teacher",
            "WHO IS THE head teacher?",
        ),
    ] {
        assert_eq!(translated(question, &vocabulary(&[], &[there])), wanted);
    }
}

#[test]
fn question_has_a_translation_for_each_word_that_is_there() {
    let there = vocabulary(
        &[],
        &["Cancel the order. Members terminate the lease. They terminate it in May."],
    );
    let question = "how do we get out of the lease?";
    assert_eq!(translated(question, &there), "how do we cancel the lease?");
}

#[test]
fn everyday_phrases_lead_to_clauses_and_rules() {
    for (question, there, wanted) in [
        (
            "where are the scarves that were left behind?",
            "Lost property is behind the left door.",
            "where are the scarves that were lost property?",
        ),
        (
            "whom do we ring if a horse is in trouble?",
            "In an emergency, ring Ines.",
            "whom do we ring if a horse is emergency?",
        ),
    ] {
        assert_eq!(translated(question, &vocabulary(&[], &[there])), wanted);
    }
}

#[test]
fn plain_words_lead_to_the_terms_of_documents() {
    for (question, there, wanted) in [
        (
            "where do we turn off the water?",
            "Stopcock",
            "where do we stopcock?",
        ),
        (
            "what does a school dinner cost?",
            "A hot lunch costs 3 euros.",
            "what does a hot lunch cost?",
        ),
        (
            "may she bring peanut butter?",
            "Nuts and sesame",
            "may she bring nuts?",
        ),
        (
            "can someone else drive the van?",
            "Named drivers",
            "can named drivers the van?",
        ),
        (
            "when is payday?",
            "Wages are paid in May.",
            "when is wages are paid?",
        ),
        (
            "is my suitcase included?",
            "Checked baggage",
            "is checked baggage included?",
        ),
    ] {
        assert_eq!(translated(question, &vocabulary(&[], &[there])), wanted);
    }
}

#[test]
fn names_numbers_quotations_and_known_words_stay() {
    let there = vocabulary(
        &["Pupil"],
        &["Puncture", "Electricity", "the head teacher's office"],
    );
    for question in [
        "where is the Principal Street?",
        "what does “flat tyre” mean?",
        "who is the head teacher?",
        "which pupil was it?",
        "how many were there?",
        "is the office open?",
    ] {
        assert!(
            matches!(translated(question, &there), std::borrow::Cow::Borrowed(_)),
            "{question}"
        );
    }
    // The words of a longer phrase are there one by one.
    let policy = vocabulary(&[], &["The premium of the insurance is due in May."]);
    let question = "how much is the insurance cost?";
    assert_eq!(translated(question, &policy), question);
    // "Department" is no form of "depart", and so no word for leaving.
    let department = vocabulary(&["Department"], &[]);
    assert_eq!(
        translated("when do we depart?", &department),
        "when do we depart?"
    );
}

#[test]
fn words_with_the_same_stem_may_be_others() {
    let there = vocabulary(&[], &["Maine Coon"]);
    let question = "what does the shelter pay for its electricity?";
    assert_eq!(translated(question, &there), question);
    let there = vocabulary(&[], &["Mains"]);
    assert_eq!(translated("is the electricity on?", &there), "is the mains on?");
}

#[test]
fn name_of_a_column_is_chosen_first_and_then_the_rarest_member() {
    let question = "which kids are there?";
    let named = vocabulary(&["Pupil"], &["children"]);
    assert_eq!(translated(question, &named), "which pupil are there?");
    let texts = vocabulary(&[], &["children, pupils and children"]);
    assert_eq!(translated(question, &texts), "which pupils are there?");
}

#[test]
fn synonyms_are_single_words_and_search_terms_those_of_phrases_too() {
    let terms = analysis::terms("warranty guarantee");
    assert_eq!(synonyms(&terms[0]), &terms[1..]);
    assert!(synonyms("harbour").is_empty() && synonyms("tyre").iter().all(|other| other != "flat"));
    let found = search_terms("a flat tyre", 8);
    assert!(found.contains(&"punctur".to_owned()), "{found:?}");
    assert!(found.len() <= 8 && !found.contains(&"tyre".to_owned()));
    assert!(are_alike_in_notes("open", "hour") && !are_alike_in_notes("garden", "kitchen"));
    assert!(are_alike_in_notes("swept", "sweep") && are_alike_in_notes("paid", "pay"));
    assert!(are_forms("swept", "sweep") && !are_forms("sweep", "pay") && !are_forms("open", "hour"));
}

#[test]
fn cells_translate_questions_only_as_whole_values() {
    let tyres = "how many flat tyres did we fix?";
    let campers = "how much do campers owe us?";
    for (question, cell, wanted) in [
        (tyres, "Puncture", "how many puncture did we fix?"),
        (tyres, "Puncture kit, small", tyres),
        (campers, "Motorhome", campers),
    ] {
        let mut there = Vocabulary::default();
        there.add_cell(cell);
        assert_eq!(translated(question, &there), wanted, "{cell}");
    }
}
