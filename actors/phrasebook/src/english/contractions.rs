//! Contractions, written with ' or ’: "hasn't", "who’s". Pure.

/// Words behind which "'s" stands for "is" or "has". Behind other words, it marks an owner: "Anna's".
const BEFORE_IS: [&str; 15] = [
    "he", "here", "how", "it", "let", "she", "that", "there", "this", "what", "when", "where", "which",
    "who", "why",
];

/// The first word of a contraction in lower case: "has" for "hasn't", "who" for "who’s". Nothing for other words.
pub fn first_word(word: &str) -> Option<String> {
    let word = word.to_lowercase().replace('’', "'");
    let word = word.trim_matches(|letter: char| !letter.is_alphanumeric());
    if let Some(verb) = word.strip_suffix("n't").filter(|verb| !verb.is_empty()) {
        let verb = match verb {
            "ai" => "is",
            "ca" => "can",
            "sha" => "shall",
            "wo" => "will",
            verb => verb,
        };
        return Some(verb.to_owned());
    }
    let (first, ending) = word.split_once('\'')?;
    let is_contraction = match ending {
        "s" => BEFORE_IS.contains(&first),
        ending => ["d", "ll", "m", "re", "ve"].contains(&ending),
    };
    is_contraction.then(|| first.to_owned())
}

/// A text with the first word of each contraction: its ending may look like a value, as "m" in "I'm".
pub fn without_endings(text: &str) -> String {
    let words = text.split_whitespace();
    let words = words.map(|word| first_word(word).unwrap_or_else(|| word.to_owned()));
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contractions_are_told_from_owners_and_names() {
        for (word, first) in [
            ("hasn't", Some("has")),
            ("Didn’t", Some("did")),
            ("can't", Some("can")),
            ("won’t", Some("will")),
            ("who's", Some("who")),
            ("What’s", Some("what")),
            ("they're,", Some("they")),
            ("I'd", Some("i")),
            ("Anna's", None),
            ("O'Neill", None),
            ("parents'", None),
            ("table", None),
        ] {
            assert_eq!(first_word(word).as_deref(), first, "{word}");
        }
    }

    #[test]
    fn endings_are_left_out() {
        assert_eq!(
            without_endings("I'm sure Anna's hat isn’t an M"),
            "i sure Anna's hat is an M"
        );
    }
}
