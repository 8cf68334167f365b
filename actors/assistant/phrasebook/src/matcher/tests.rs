#![allow(clippy::unwrap_used)]

use jiff::ZonedDateTime;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const FILE: &str = r#"
[rules]
numbers = "{n:number} [[and] <numbers>]"
[lists.speed]
"(fast|at once)" = "1"
[[forms]]
says = ["add {item} to [my] {list} list [{speed:speed}]", "sum of <numbers>", "{who} 's {what} is not {when:date}"]
template = "{item}|{list}"
"#;

fn now() -> ZonedDateTime {
    "2026-03-04T10:00[UTC]".parse().unwrap()
}

/// The values of these slots in each reading.
fn read(text: &str, names: &[&str]) -> Vec<String> {
    let forms = Forms::<toml::Table>::of(FILE);
    let sentence = Sentence::read(text, &now());
    let values = |found: &Found<'_, _>| {
        names
            .iter()
            .flat_map(|name| found.values(name))
            .collect::<Vec<_>>()
            .join("|")
    };
    forms.matching(&sentence).iter().map(values).collect()
}

#[test]
fn slots_keep_the_words_as_typed() {
    let names = ["item", "list", "speed"];
    assert_eq!(
        read("Could you add Tea, milk to shopping list, please?", &names),
        ["Tea, milk|shopping"]
    );
    assert_eq!(
        read("add “go to bed” to night list at once", &names),
        ["go to bed|night|1"]
    );
    assert_eq!(
        read("add go to bed to night list", &names),
        ["go|bed to night", "go to bed|night"]
    );
    assert_eq!(
        read("Anna’s party isn't tomorrow.", &["who", "what", "when"]),
        ["Anna|party|2026-03-05"]
    );
    assert_eq!(read("sum of 4, 1,200.5 and twenty-two", &["n"]), ["4|1200.5|22"]);
}

#[test]
fn a_word_without_a_place_prevents_the_match() {
    assert!(read("add tea to my shopping list if it is missing", &["item"]).is_empty());
    assert!(read("do not add tea to my shopping list", &["item"]).is_empty());
}

#[test]
fn numbers_are_read_in_both_notations_or_not_at_all() {
    let texts = [
        "1,250",
        "1.250,5",
        "20,5",
        "0,125",
        "-.5",
        "three hundred five",
        "1,2,3",
        "one two",
        "4 5",
        "",
    ];
    let numbers = texts.map(|text| values::number(text).unwrap_or_default());
    assert_eq!(
        numbers,
        ["1250", "1250.5", "20.5", "0.125", "-0.5", "305", "", "", "", ""]
    );
}

#[test]
fn a_long_message_ends_the_search() {
    assert!(read(&format!("sum of {}x", "1 ".repeat(900)), &["n"]).is_empty());
    assert!(read(&"add to my 's ".repeat(240), &["item"]).is_empty());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    #[test]
    fn words_lie_in_their_message_in_order(text in "[a-cİn't’\"“”%€.,(? 1]{0,30}") {
        let sentence = Sentence::read(&text, &now());
        prop_assert!(sentence.words.iter().all(|word| text.get(word.span.clone()).is_some()));
        prop_assert!(sentence.words.windows(2).all(|pair| pair[0].span.end <= pair[1].span.start));
    }
}
