//! Names in questions as texts write them: "Zielinksi" and "Zielinski" stand for "Zieliński". Pure.

use std::collections::HashSet;
use std::ops::Range;

use super::phrases::{self, Word};
use troupe_words::analysis;
use troupe_words::letters::without_accents;
use troupe_words::places as place;
use troupe_words::thesaurus;

/// Words with a capital that are no names.
const TIMES: &str = "april august december february friday january july june march monday november october saturday september sunday \
                     thursday tuesday wednesday";
/// Letters of the shortest name with a capital, and of one in small letters.
const CAPITAL_LETTERS_MIN: usize = 3;
const SMALL_LETTERS_MIN: usize = 4;
/// Different words of the texts that are compared. What follows is ignored.
const WORDS_MAX: usize = 50_000;

/// A question with its names as the texts write them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Respelled {
    pub question: String,
    /// What the reader has to know if more than accents differ.
    pub note: Option<String>,
}

/// Where a question has words that may be misspelled names.
pub fn in_question(question: &str) -> Vec<Range<usize>> {
    let words = phrases::words(question);
    let name = |(at, word): (usize, &Word)| {
        // "Zielinksi's"
        let name = question.get(word.span.clone())?.split(['\'', '’']).next()?;
        let lower = name.to_lowercase();
        let is_capital = at > 0 && name.starts_with(char::is_uppercase);
        let letters_min = if is_capital {
            CAPITAL_LETTERS_MIN
        } else {
            SMALL_LETTERS_MIN
        };
        let may_be_name = name.chars().count() >= letters_min
            && name.chars().all(char::is_alphabetic)
            && name.contains(char::is_lowercase)
            && !analysis::terms(name).is_empty()
            && !TIMES.split(' ').any(|time| time == lower)
            && place::zone_of(&lower).is_none()
            && (is_capital || !thesaurus::knows(&lower));
        may_be_name.then(|| word.span.start..word.span.start + name.len())
    };
    words.iter().enumerate().filter_map(name).collect()
}

/// The question with these names, which no text has, in the spelling of the texts; nothing if no name is similar.
pub fn respelled<'t>(
    question: &str,
    names: &[Range<usize>],
    texts: impl Iterator<Item = &'t str>,
) -> Option<Respelled> {
    let mut known: HashSet<&str> = HashSet::new();
    for word in texts.flat_map(|text| text.split(|letter: char| !letter.is_alphabetic())) {
        if known.len() >= WORDS_MAX {
            break;
        }
        if word.starts_with(char::is_uppercase) {
            known.insert(word);
        }
    }
    let mut text = question.to_owned();
    let mut notes = Vec::new();
    // From the end, so that the places before stay.
    for span in names.iter().rev() {
        let asked = question.get(span.clone())?;
        let Some((slips, said)) = nearest(asked, &known) else {
            continue;
        };
        text.replace_range(span.clone(), said);
        if slips > 0 {
            let note = format!("Your documents do not contain “{asked}”. This answer is for “{said}”.");
            notes.insert(0, note);
        }
    }
    (text != question).then(|| Respelled {
        question: text,
        note: (!notes.is_empty()).then(|| notes.join(" ")),
    })
}

/// The only name that is nearest to a misspelled one, and in how many letters they differ.
fn nearest<'t>(asked: &str, known: &HashSet<&'t str>) -> Option<(usize, &'t str)> {
    let plain = without_accents(asked);
    let is_capital = asked.starts_with(char::is_uppercase);
    let slips_of = |said: &&'t str| Some((slips(&plain, &without_accents(said), is_capital)?, *said));
    let mut near: Vec<(usize, &str)> = known.iter().filter_map(slips_of).collect();
    near.sort_unstable();
    let (slips, said) = *near.first()?;
    let name = without_accents(said);
    let is_rival = |(other, rival): &(usize, &str)| *other == slips && without_accents(rival) != name;
    (!near.iter().any(is_rival)).then_some((slips, said))
}

/// In how many letters two names without accents differ; nothing if in too many. Few words in small letters are names.
fn slips(asked: &str, said: &str, is_capital: bool) -> Option<usize> {
    let slips_max = match (asked.chars().count(), is_capital) {
        _ if asked == said => return Some(0),
        (8.., true) => 2,
        (5.., true) | (7.., false) => 1,
        _ => return None,
    };
    // "Daniela" is not Daniel, and "Maria" is not Mario.
    let without_ending = |name: &str| name.trim_end_matches(['a', 'e', 'i', 'o']).len();
    let are_of_others = asked.get(..without_ending(asked)) == said.get(..without_ending(said));
    if are_of_others || asked.chars().next() != said.chars().next() {
        return None;
    }
    let slips = strsim::osa_distance(asked, said);
    (slips <= slips_max).then_some(slips)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const TEXTS: [&str; 2] = [
        "| Marek Zieliński | +49 3581 550 |\n| Hélène Roux | +33 1 550 |",
        "Daniel Berg met Omar Reiss in March.",
    ];

    fn read(question: &str) -> Option<Respelled> {
        respelled(question, &in_question(question), TEXTS.into_iter())
    }

    #[test]
    fn names_get_the_spelling_of_the_texts() {
        for (question, meant) in [
            (
                "what is the phone number of Marek Zielinksi?",
                "what is the phone number of Marek Zieliński?",
            ),
            (
                "what is marek zielinksi's phone number",
                "what is Marek Zieliński's phone number",
            ),
            ("when did Marek Zielynskj call?", "when did Marek Zieliński call?"),
        ] {
            let found = read(question).unwrap();
            assert_eq!(found.question, meant);
            let note = found.note.unwrap_or_default();
            assert!(note.ends_with("This answer is for “Zieliński”."), "{note}");
        }
        let found = read("when does helene come?").unwrap();
        assert_eq!(found.question, "when does Hélène come?");
        assert_eq!(found.note, None, "only the accents differ");
    }

    #[test]
    fn names_of_others_stay() {
        for question in [
            "what is the phone number of Daniela?",
            "what is the phone number of Omar Reiss?",
            "how many members are from Bern?",
            "what did we buy in March?",
            "who is the treasurer?",
        ] {
            assert_eq!(read(question), None, "{question}");
        }
    }
}
