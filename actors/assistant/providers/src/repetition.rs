//! Models that repeat themselves until their server stops them: small ones do so often. Pure.

/// Most bytes that are repeated each time.
const PERIOD_BYTES_MAX: usize = 1_000;
/// The length of all repetitions at which the model is stopped. A blank form of 200 wide rows is shorter.
const REPEATED_BYTES_MIN: usize = 24 * 1024;
/// How often a growing text is checked, in bytes.
const CHECK_EVERY_BYTES: usize = 256;

/// The end of what a model writes: thoughts, text and arguments.
#[derive(Debug, Default)]
pub(super) struct RecentOutput {
    bytes: Vec<u8>,
    unchecked: usize,
}

impl RecentOutput {
    /// Takes the next piece. Says whether the model repeats itself.
    pub fn repeats_with(&mut self, piece: &str) -> bool {
        self.bytes.extend(piece.as_bytes());
        self.unchecked += piece.len();
        if self.unchecked < CHECK_EVERY_BYTES {
            return false;
        }
        self.unchecked = 0;
        self.bytes
            .drain(..self.bytes.len().saturating_sub(REPEATED_BYTES_MIN));
        period(&self.bytes).is_some()
    }
}

/// The text with the repetitions at its end said once.
pub(super) fn said_once(text: &str) -> &str {
    let bytes = text.as_bytes();
    let Some(period) = period(bytes) else {
        return text;
    };
    let from_end = || bytes.iter().rev();
    let repeated = from_end().zip(from_end().skip(period));
    let repeated = repeated.take_while(|(later, earlier)| later == earlier).count();
    text[..text.floor_char_boundary(text.len() - repeated)].trim_end()
}

/// The length of what is repeated at the end.
fn period(text: &[u8]) -> Option<usize> {
    let start = text.len().checked_sub(REPEATED_BYTES_MIN)?;
    (1..=PERIOD_BYTES_MAX).find(|&period| text[start + period..] == text[start..text.len() - period])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repetitions_at_the_end_are_said_once() {
        for (start, repeated) in [
            ("", "It is noon. "),
            ("The answer: ", "grün, "),
            (
                "I know:\n",
                "Look at the map. Then ask the driver, and buy a ticket. Leave at the church. ",
            ),
        ] {
            let text = format!("{start}{}", repeated.repeat(5_000));
            assert_eq!(said_once(&text), format!("{start}{repeated}").trim_end());
            let mut recent = RecentOutput::default();
            let pieces = text.split_inclusive(' ');
            let heard: usize = pieces
                .take_while(|piece| !recent.repeats_with(piece))
                .map(str::len)
                .sum();
            assert!(heard < REPEATED_BYTES_MIN + 1_000, "stopped after {heard} bytes");
        }
    }

    #[test]
    fn tables_lines_and_numbered_lists_are_no_repetition() {
        let table = format!("| a | b |\n{}\n| 1 | 2 |\n", "-".repeat(200)).repeat(3);
        let list: String = (0..500).map(|number| format!("{number}. Wait.\n")).collect();
        for text in ["", "No.", table.as_str(), list.as_str()] {
            assert_eq!(said_once(text), text);
            assert!(!RecentOutput::default().repeats_with(text));
        }
    }
}
