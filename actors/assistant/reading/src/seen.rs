//! What people see is what is read: the rule for raised, struck and hidden text in every format. Pure.
//!
//! Hidden text is left out, and the document says so. Struck text stays between `~~`: searches find it, while quotations and figures
//! leave it out. Raised and lowered digits are characters of their own, so that they never join a number.

use std::borrow::Cow;

/// How a document names hidden text among the parts that were not read.
pub const HIDDEN_TEXT: &str = "hidden text";
/// Stands for a tab until [`close_gaps`] knows what is on both sides.
pub const GAP: &str = "\u{2003}";
const STRUCK: &str = "~~";
/// In their order, from 0.
pub const RAISED_DIGITS: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];

/// How a run of text is set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Look {
    pub is_raised: bool,
    pub is_struck: bool,
    pub is_hidden: bool,
}

/// A [`Look`], and whether the text is lowered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Font {
    pub look: Look,
    pub is_lowered: bool,
}

impl Font {
    /// As [`push_run`], with lowered digits as characters of their own.
    pub fn push(self, text: &mut String, run: &str) {
        if self.is_lowered {
            push_run(text, &lowered(run), self.look)
        } else {
            push_run(text, run, self.look)
        }
    }
}

/// Adds a run to the text of its paragraph or cell.
pub fn push_run(text: &mut String, run: &str, look: Look) {
    let run = run.replace('\t', GAP);
    match look {
        Look { is_hidden: true, .. } => {}
        Look {
            is_struck: true,
            is_raised,
            ..
        } => {
            let run = if is_raised { raised(&run) } else { run };
            run.split_inclusive('\n').for_each(|line| push_struck(text, line));
        }
        Look { is_raised: true, .. } => push_raised(text, &run),
        _ => text.push_str(&run),
    }
}

/// A text with a blank for each gap, and a tab for one between digits: "12 250" would be one number.
pub fn close_gaps(text: &str) -> String {
    let mut closed = String::with_capacity(text.len());
    for (at, piece) in text.split(GAP).enumerate() {
        let piece = if at > 0 {
            piece.trim_start_matches(' ')
        } else {
            piece
        };
        if at > 0 && !piece.is_empty() {
            closed.truncate(closed.trim_end_matches(' ').len());
            let is_digit = |letter: char| letter.is_ascii_digit();
            if closed.ends_with(is_digit) && piece.starts_with(is_digit) {
                closed.push('\t');
            } else if !closed.is_empty() && !closed.ends_with('\n') && !piece.starts_with('\n') {
                closed.push(' ');
            }
        }
        closed.push_str(piece);
    }
    closed
}

/// Adds raised text: an exponent, a footnote mark, the cents of a price or the ending of "1st". Digits and their signs become
/// raised characters: `⁻³`, `¹⁾`, `⁹⁹ EUR`. Letters stay as they are.
pub fn push_raised(text: &mut String, run: &str) {
    let has_words = run.contains(char::is_alphabetic);
    for letter in run.chars() {
        text.push(match letter {
            '0'..='9' => RAISED_DIGITS[letter as usize - '0' as usize],
            _ if has_words => letter,
            // "[1][2]" are two marks.
            '[' if text.ends_with(RAISED_DIGITS) => ',',
            '[' | ']' | '\\' => continue,
            '(' => '⁽',
            ')' => '⁾',
            '+' => '⁺',
            '-' | '−' | '–' => '⁻',
            _ => letter,
        });
    }
}

/// Raised text by itself.
pub fn raised(run: &str) -> String {
    let mut text = String::new();
    push_raised(&mut text, run);
    text
}

/// Whether a character is a raised digit or one of their signs.
pub fn is_raised(letter: char) -> bool {
    RAISED_DIGITS.contains(&letter) || matches!(letter, '⁽' | '⁾' | '⁺' | '⁻')
}

/// Lowered text, as a run for [`push_run`]: the `₂` of "H₂O".
pub fn lowered(run: &str) -> String {
    let digit = |letter: char| char::from_u32('₀' as u32 + letter.to_digit(10)?);
    run.chars()
        .map(|letter| digit(letter).unwrap_or(letter))
        .collect()
}

fn push_struck(text: &mut String, run: &str) {
    let words = run.trim();
    let Some((before, behind)) = run.split_once(words) else {
        return text.push_str(run);
    };
    if words.is_empty() {
        return text.push_str(run);
    }
    text.push_str(before);
    // Programs split a struck passage into runs wherever they like.
    let end = text.trim_end_matches(' ').len();
    if text[..end].ends_with(STRUCK) {
        text.replace_range(end - STRUCK.len()..end, "")
    } else {
        text.push_str(STRUCK)
    }
    text.extend([words, STRUCK, behind]);
}

/// A text without its struck passages.
pub fn without_struck(text: &str) -> Cow<'_, str> {
    if !text.contains(STRUCK) {
        return Cow::Borrowed(text);
    }
    let mut kept = String::new();
    let mut rest = text;
    while let Some((before, begun)) = rest.split_once(STRUCK) {
        kept.push_str(before);
        let is_struck = |words: &str| !words.is_empty() && words.trim() == words && !words.contains('\n');
        match begun.split_once(STRUCK).filter(|(words, _)| is_struck(words)) {
            Some((_, behind)) if kept.is_empty() || kept.ends_with([' ', '\n']) => {
                rest = behind.trim_start_matches(' ');
            }
            Some((_, behind)) => rest = behind,
            None => {
                kept.push_str(STRUCK);
                rest = begun;
            }
        }
    }
    Cow::Owned(kept + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_read_as_they_are_seen() {
        let plain = Look::default();
        let struck = Look {
            is_struck: true,
            ..plain
        };
        let runs = [
            ("costs ", plain),
            ("8", struck),
            ("9 ", struck),
            ("euros ", struck),
            ("59", plain),
            (
                "1",
                Look {
                    is_raised: true,
                    ..plain
                },
            ),
            ("\teuros", plain),
            (
                " Sold out.",
                Look {
                    is_hidden: true,
                    ..plain
                },
            ),
        ];
        let mut text = String::new();
        runs.iter()
            .for_each(|(run, look)| push_run(&mut text, run, *look));
        let text = close_gaps(&text);
        assert_eq!(
            close_gaps(&"\tBerth 12 \t\t250\teuros\t\n".replace('\t', GAP)),
            "Berth 12\t250 euros\n"
        );
        assert_eq!(text, "costs ~~89 euros~~ 59¹ euros");
        assert_eq!(without_struck(&text), "costs 59¹ euros");
        assert_eq!(without_struck("~~ a ~~ and ~~~~"), "~~ a ~~ and ~~~~");
    }

    #[test]
    fn raised_and_lowered_digits_join_no_number() {
        // Every second run is raised.
        for (runs, wanted) in [
            ("85 m|2", "85 m²"),
            ("10|6", "10⁶"),
            ("10|-||3| g", "10⁻³ g"),
            ("1|st", "1st"),
            ("the fee|1| is 40 €|2)", "the fee¹ is 40 €²⁾"),
            ("12.50|1,2", "12.50¹,²"),
            ("1999|[4]||[5][6]", "1999⁴,⁵,⁶"),
            ("|1|250 berths", "¹250 berths"),
            ("2|99 EUR", "2⁹⁹ EUR"),
            ("7|[note 1]", "7[note ¹]"),
        ] {
            let mut text = String::new();
            for (at, run) in runs.split('|').enumerate() {
                push_run(
                    &mut text,
                    run,
                    Look {
                        is_raised: at % 2 == 1,
                        ..Look::default()
                    },
                );
            }
            assert_eq!(text, wanted);
        }
        assert_eq!(format!("H{}O, 101{}", lowered("2"), lowered("2")), "H₂O, 101₂");
    }
}
