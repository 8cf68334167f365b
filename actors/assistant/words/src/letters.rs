//! Words that differ only in accents or in the way to write a letter: "Celine" and "Céline", "Mueller" and "Müller", "Strasse" and "Straße". Pure.
//!
//! People type questions without the marks that a document has, or with them where the document has none.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization;

use crate::analysis;

/// The shortest word of a question that gets other letters, in characters: "ou" is no "où".
const WORD_CHARS_MIN: usize = 3;

/// Whether two texts are the same apart from capitals, accents and written-out letters.
pub fn are_same(one: &str, other: &str) -> bool {
    if one.is_ascii() && other.is_ascii() {
        return one.eq_ignore_ascii_case(other);
    }
    // Most words differ in the first letter.
    let first = |text: &str| text.chars().next().filter(char::is_ascii);
    if let (Some(first), Some(second)) = (first(one), first(other))
        && !first.eq_ignore_ascii_case(&second)
    {
        return false;
    }
    let mut ways = [false, true].into_iter();
    ways.any(|is_written_out| letters(one, is_written_out).eq(letters(other, is_written_out)))
}

/// A question with its words as a text writes them. What the text has itself stays, and so do words that say nothing: "the" is no "thé".
pub fn as_written<'q>(question: &'q str, text: &str) -> Cow<'q, str> {
    if question.is_ascii() && text.is_ascii() {
        return Cow::Borrowed(question);
    }
    let mut written = String::new();
    let mut end = 0;
    for (range, _) in analysis::stems(question) {
        let Some(word) = question.get(range.clone()) else {
            continue;
        };
        let is_open = word.chars().count() >= WORD_CHARS_MIN && !analysis::terms(word).is_empty();
        let open = if is_open { Some(word) } else { None };
        if let Some(other) = open.and_then(|word| other_spelling(word, text)) {
            written.push_str(question.get(end..range.start).unwrap_or_default());
            written.push_str(other);
            end = range.end;
        }
    }
    if end == 0 {
        return Cow::Borrowed(question);
    }
    written.push_str(question.get(end..).unwrap_or_default());
    Cow::Owned(written)
}

/// The words of a text that have other letters than English ones, without these and written out: "muller" and "mueller" for "Müller".
pub fn in_english_letters(text: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    if text.is_ascii() {
        return found;
    }
    let words = analysis::runs(text).map(|(_, word)| word);
    for word in words.filter(|word| !word.is_ascii()) {
        for is_written_out in [false, true] {
            let other: String = letters(word, is_written_out).collect();
            if other.is_ascii() && !found.contains(&other) {
                found.push(other);
            }
        }
    }
    found
}

/// A text in small letters without accents: "zielinski" for "Zieliński".
pub fn without_accents(text: &str) -> String {
    letters(text, false).collect()
}

/// A text without accents, but with its capitals: "Zielinski" for "Zieliński".
pub fn unaccented(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let mut unaccented = String::with_capacity(text.len());
    for letter in text.nfc() {
        match letter.to_lowercase().next() {
            Some(lower) if letter.is_uppercase() => unaccented.extend(
                plain(lower, false)
                    .into_iter()
                    .flatten()
                    .flat_map(char::to_uppercase),
            ),
            _ => unaccented.extend(plain(letter, false).into_iter().flatten()),
        }
    }
    if unaccented == text {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(unaccented)
    }
}

/// How a text writes a word, if it does so only with other letters.
fn other_spelling<'t>(word: &str, text: &'t str) -> Option<&'t str> {
    let lower = word.to_lowercase();
    let mut other = None;
    for (_, said) in analysis::runs(text) {
        if !are_same(said, word) {
            continue;
        }
        if said.to_lowercase() == lower {
            return None;
        }
        other = other.or(Some(said));
    }
    other
}

/// The letters of a text in lower case and without marks. `is_written_out`: "ue" rather than "u" for "ü".
fn letters(text: &str, is_written_out: bool) -> impl Iterator<Item = char> {
    let lower = text.nfc().flat_map(char::to_lowercase);
    lower
        .flat_map(move |letter| plain(letter, is_written_out))
        .flatten()
}

/// A small letter without marks, as one or two letters; none for a mark by itself.
fn plain(letter: char, is_written_out: bool) -> [Option<char>; 2] {
    match letter {
        letter if letter.is_ascii() => [Some(letter), None],
        'ß' => [Some('s'), Some('s')],
        'æ' => [Some('a'), Some('e')],
        'œ' => [Some('o'), Some('e')],
        'þ' => [Some('t'), Some('h')],
        'ä' if is_written_out => [Some('a'), Some('e')],
        'ö' | 'ø' if is_written_out => [Some('o'), Some('e')],
        'ü' if is_written_out => [Some('u'), Some('e')],
        'å' if is_written_out => [Some('a'), Some('a')],
        'ø' => [Some('o'), None],
        'ł' => [Some('l'), None],
        'đ' | 'ð' => [Some('d'), None],
        'ı' => [Some('i'), None],
        '\u{300}'..='\u{36f}' => [None, None],
        // Marks of other scripts tell letters apart.
        letter => [letter.nfd().next().filter(char::is_ascii).or(Some(letter)), None],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accents_and_written_out_letters_make_no_other_word() {
        for (one, other) in [
            ("celine", "Céline"),
            ("HELENE", "Hélène"),
            ("Strasse", "Straße"),
            ("mueller", "Müller"),
            ("Muller", "Müller"),
            ("Jorgensen", "Jørgensen"),
            ("Joergensen", "Jørgensen"),
            ("Lukasz", "Łukasz"),
            ("aerosol", "ærosol"),
            ("café", "cafe\u{301}"),
        ] {
            assert!(are_same(one, other) && are_same(other, one), "{one} {other}");
        }
        for (one, other) in [
            ("Jo", "Joe"),
            ("Muller", "Mueller"),
            ("Marie", "Maria"),
            ("カ", "ガ"),
            ("한국", "호주"),
            ("", "é"),
        ] {
            assert!(!are_same(one, other), "{one} {other}");
        }
    }

    #[test]
    fn question_gets_the_spelling_of_the_text() {
        let text = "Céline Müller drinks thé in the Café. Resume: see the résumé.";
        for (question, wanted) in [
            (
                "when does celine mueller drink?",
                "when does Céline Müller drink?",
            ),
            ("where is the cafe?", "where is the Café?"),
            ("is there a resume?", "is there a resume?"),
            ("who drinks the tea?", "who drinks the tea?"),
        ] {
            assert_eq!(as_written(question, text), wanted);
        }
        assert_eq!(
            as_written("does Céline drink?", "Celine drinks."),
            "does Celine drink?"
        );
        assert!(matches!(as_written("who drinks?", "Céline"), Cow::Borrowed(_)));
    }

    #[test]
    fn accents_are_left_out() {
        for (text, plain) in [
            ("Zieliński", "zielinski"),
            ("Søren Weiß", "soren weiss"),
            ("Ada", "ada"),
        ] {
            assert_eq!(without_accents(text), plain);
        }
        for (text, plain) in [
            ("Crème brûlée", "Creme brulee"),
            ("Ångström, Łódź", "Angstrom, Lodz"),
            ("Cafe\u{301}", "Cafe"),
            ("coffee", "coffee"),
            ("天气", "天气"),
        ] {
            assert_eq!(unaccented(text), plain, "{text}");
        }
    }

    #[test]
    fn words_have_a_form_in_english_letters() {
        assert_eq!(in_english_letters("Ms Müller, Kiel"), ["muller", "mueller"]);
        assert_eq!(in_english_letters("Hélène"), ["helene"]);
        assert!(in_english_letters("港 Kiel").is_empty());
    }
}
