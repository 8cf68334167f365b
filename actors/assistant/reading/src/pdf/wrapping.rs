//! Words that a page divides or spaces out. Pure.

use crate::SOFT_HYPHEN;

/// What follows a hyphen that stands for the rest of a word, as in "pre- and post-war", "Ein- und Ausgang".
const CONJUNCTIONS: [&str; 12] = [
    "and", "or", "to", "und", "oder", "bis", "bzw", "sowie", "et", "ou", "och", "og",
];

/// Adds the next line of a paragraph or cell. A divided word becomes whole, and two numbers stay two.
pub fn push_line(text: &mut String, line: &str) {
    let mut end = text.chars().rev();
    let last = end.next();
    let before = end.next();
    let earlier = end.next();
    let mut start = line.chars();
    let (Some(last), Some(first), second) = (last, start.next(), start.next()) else {
        return text.push_str(line);
    };
    let word = line.split(|letter: char| !letter.is_alphabetic()).next();
    let are_capitals = [earlier, before, Some(first), second]
        .iter()
        .all(|letter| letter.is_some_and(char::is_uppercase));
    match (before, last) {
        (_, SOFT_HYPHEN) => _ = text.pop(),
        (Some(SOFT_HYPHEN), '-') => text.truncate(text.len() - SOFT_HYPHEN.len_utf8() - 1),
        (_, '-') if word.is_some_and(|word| CONJUNCTIONS.contains(&word)) => text.push(' '),
        (Some(before), '-') if are_capitals || (before.is_lowercase() && first.is_lowercase()) => {
            _ = text.pop()
        }
        (Some(before), '-' | '–' | '/') if before.is_alphanumeric() && first.is_alphanumeric() => {}
        _ if is_wide(last) && is_wide(first) => {}
        _ if last.is_numeric() && first.is_numeric() => text.push('\n'),
        _ => text.push(' '),
    }
    text.push_str(line);
}

/// Whether a character is of Chinese or Japanese, which have no spaces.
pub fn is_wide(letter: char) -> bool {
    matches!(letter, '\u{2E80}'..='\u{9FFF}' | '\u{FF00}'..='\u{FFEF}')
}

/// Closes up Chinese and Japanese texts whose letters were drawn one by one, each with a space: a search for "码头" would not find
/// "码 头".
pub fn closed_up(text: String) -> String {
    if !text.contains(is_wide) {
        return text;
    }
    let is_apart =
        |three: &[char]| matches!(three, [one, ' ' | '\u{2002}', next] if is_wide(*one) && is_wide(*next));
    let letters: Vec<char> = text.chars().collect();
    let apart = letters.windows(3).filter(|three| is_apart(three)).count();
    let together = letters
        .windows(2)
        .filter(|pair| pair.iter().copied().all(is_wide))
        .count();
    if apart <= together {
        return text;
    }
    let around = |at: usize| at.checked_sub(1).and_then(|before| letters.get(before..=at + 1));
    let kept = (0..letters.len()).filter(|&at| !around(at).is_some_and(is_apart));
    kept.map(|at| letters[at]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn divided_words_are_whole() {
        for (lines, whole) in [
            ("for passen-\ngers and", "for passengers and"),
            ("die Prü\u{ad}\nfung der Stra-\nße", "die Prüfung der Straße"),
            ("the OCTET SE-\nQUENCE", "the OCTET SEQUENCE"),
            ("in Schleswig-\nHolstein", "in Schleswig-Holstein"),
            ("pages 298-\n306 of INV-\n2026", "pages 298-306 of INV-2026"),
            ("pre-\nand post-war", "pre- and post-war"),
            ("the ferry -\nevery hour", "the ferry - every hour"),
            ("in 2025\n480 ships", "in 2025\n480 ships"),
            ("码头\n关闭", "码头关闭"),
        ] {
            let mut text = String::new();
            lines.lines().for_each(|line| push_line(&mut text, line));
            assert_eq!(text, whole);
        }
    }

    #[test]
    fn letters_drawn_one_by_one_are_closed_up() {
        let text = "码 头 关 闭 至 三 月 九 日 。 Pier 9".to_owned();
        assert_eq!(closed_up(text), "码头关闭至三月九日。 Pier 9");
        let text = "姓名 年龄 港口";
        assert_eq!(closed_up(text.to_owned()), text);
    }
}
