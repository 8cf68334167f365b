use super::*;

fn texts(text: &str) -> Vec<String> {
    let statements = statements(0, "a.md", None, text).into_iter();
    statements.map(|statement| statement.text).collect()
}

/// The best statement of a text, and whether it is sure.
fn quoted(question: &str, text: &str) -> Option<(String, bool)> {
    let candidates = candidates(question, statements(0, "text.md", None, text));
    best(candidates.iter()).map(|best| (best.statement.text.clone(), best.confidence() >= SURE_MIN))
}

#[test]
fn wrapped_lines_are_joined_and_short_lines_stay_apart() {
    assert_eq!(
        texts(
            "Either party may end this agreement with a notice\nof ninety days. Dr. Berg signs.\n\nmilk\neggs\npin: 4417"
        ),
        [
            "Either party may end this agreement with a notice of ninety days.",
            "Dr. Berg signs.",
            "milk",
            "eggs",
            "pin: 4417"
        ]
    );
}

#[test]
fn rows_have_the_names_of_their_columns() {
    let table = "| Port | Fee | Note |\n| --- | --- | --- |\n| **Kiel** | 12.50 | |";
    assert_eq!(texts(table), ["Port: Kiel, Fee: 12.50"]);
}

#[test]
fn statements_have_the_headings_of_their_section_only() {
    let found = statements(
        0,
        "a.md",
        Some("Lease › Rent"),
        "It is due.\n## Pets\nGoats are welcome.",
    );
    assert_eq!(found[0].headings, ["Lease", "Rent"]);
    assert_eq!(found[2].headings, ["Lease", "Pets"]);
}

#[test]
fn other_words_accents_and_typing_errors_count() {
    let text = "The warranty is five years.\nCéline Müller has the Wi-Fi password.\nDie Miete ist 310 Euro.";
    for (question, wanted) in [
        ("how long is the guarantee?", "warranty"),
        ("celine mueller", "Céline"),
        ("wifi pasword", "Wi-Fi"),
        ("how much is the rent?", "Miete"),
    ] {
        let (found, is_sure) = quoted(question, text).unwrap();
        assert!(found.contains(wanted) && is_sure, "{question}: {found}");
    }
}

#[test]
fn term_without_a_place_raises_a_doubt() {
    let text = "The south tower was built in 1911. Daniel sings in group B.";
    for question in [
        "when was the north tower built?",
        "where does Daniela sing?",
        "who sings in group A?",
    ] {
        assert!(!quoted(question, text).unwrap().1, "{question}");
    }
    assert_eq!(quoted("what does the sauna cost?", text), None);
}

#[test]
fn quotations_have_no_struck_text_and_no_tags() {
    assert_eq!(
        texts("It costs ~~89~~ 59 euros for 10<sup>4</sup> nails."),
        ["It costs 59 euros for 10⁴ nails."]
    );
}

#[test]
fn a_hidden_sheet_is_quoted_only_if_it_is_named() {
    let text = "## Draft [hidden sheet]\n\nRope: 90\n\n## Offer\n\nRope: 100";
    assert_eq!(quoted("rope", text).unwrap().0, "Rope: 100");
    assert_eq!(quoted("rope in the draft", text).unwrap().0, "Rope: 90");
}

#[test]
fn rows_of_an_unsure_table_are_quoted_with_the_doubt() {
    let text = "[This table may be a part of a larger one.]\n\n| Boat | Fee |\n| --- | --- |\n| Tern | 12 |\n\n\
                Pay in May.\n\n| Pier |\n| --- |\n| East |";
    let said = statements(0, "a.md", None, text);
    assert_eq!(
        said.iter().map(Statement::quoted).collect::<Vec<_>>(),
        [
            "Boat: Tern, Fee: 12 (This table may be a part of a larger one.)",
            "Pay in May.",
            "Pier: East"
        ]
    );
}
