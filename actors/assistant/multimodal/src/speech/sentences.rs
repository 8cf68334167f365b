//! Text that is still being written → sentences, each as soon as it is whole, so that speaking begins early. Pure.

use troupe_protocol::text::is_sentence_end;

/// A sentence that is longer is cut at a comma, else at a space.
const SENTENCE_BYTES_MAX: usize = 300;

#[derive(Debug, Default)]
pub struct SentenceSplitter(String);

impl SentenceSplitter {
    /// Takes more text in; answers the sentences that are whole with it.
    pub fn push(&mut self, text: &str) -> Vec<String> {
        self.0.push_str(text);
        let mut whole = Vec::new();
        while let Some(end) = end_of_first(&self.0) {
            let rest = self.0.split_off(end);
            whole.push(std::mem::replace(&mut self.0, rest));
        }
        whole
    }

    /// What is left when nothing more comes.
    pub fn finish(&mut self) -> Option<String> {
        let rest = std::mem::take(&mut self.0);
        (!rest.trim().is_empty()).then_some(rest)
    }
}

/// All sentences of a text.
pub fn of(text: &str) -> Vec<String> {
    let mut sentences = SentenceSplitter::default();
    let mut all = sentences.push(text);
    all.extend(sentences.finish());
    all
}

/// Where the first sentence ends, with the space behind it; nothing while it may go on. Space before it belongs to it.
fn end_of_first(text: &str) -> Option<usize> {
    let start = text.find(|letter: char| !letter.is_whitespace())?;
    let spaces = text
        .char_indices()
        .filter(|(at, letter)| *at > start && letter.is_whitespace());
    for (at, space) in spaces {
        let next = at + space.len_utf8();
        let before = text[..at].trim_end_matches(['"', '\'', ')', ']', '”', '’', '*', '_']);
        let is_end = match before.chars().next_back() {
            _ if space == '\n' => true,
            Some('!' | '?' | '…') => true,
            Some('.') => is_sentence_end(&before[..before.len() - 1], &text[at..]),
            _ => false,
        };
        if is_end {
            return Some(next);
        }
        if at >= SENTENCE_BYTES_MAX {
            let comma = text[..at]
                .rfind([',', ';', ':'])
                .filter(|comma| *comma > SENTENCE_BYTES_MAX / 3);
            return Some(comma.map_or(next, |comma| comma + 1));
        }
    }
    // A longer text without a break is not made of words.
    let too_far = text
        .char_indices()
        .find(|(at, _)| *at > start + 2 * SENTENCE_BYTES_MAX);
    too_far.map(|(at, _)| at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentence_is_returned_as_soon_as_it_is_complete() {
        let mut sentences = SentenceSplitter::default();
        assert!(sentences.push("It is 3.5 degr").is_empty());
        assert_eq!(
            sentences.push("ees. Dr. J. Who said \"no!\" and"),
            ["It is 3.5 degrees. ", "Dr. J. Who said \"no!\" "]
        );
        assert_eq!(sentences.push(" left\n\n- one\n"), ["and left\n", "\n- one\n"]);
        assert_eq!(sentences.finish(), None);
        assert_eq!(of("No end"), ["No end"]);
    }

    #[test]
    fn nothing_is_lost_of_a_text_without_ends() {
        let long = "word, ".repeat(400);
        let sentences = of(&long);
        assert_eq!(sentences.concat(), long);
        let code = "é".repeat(2_000);
        assert!(of(&code).len() > 5 && of(&code).concat() == code);
        assert!(
            sentences
                .iter()
                .all(|sentence| sentence.len() <= SENTENCE_BYTES_MAX + 10),
            "{sentences:?}"
        );
    }
}
