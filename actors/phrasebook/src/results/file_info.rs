//! The size of a file and the time of its last change, as file servers report them: one `name: value` per line.

use std::sync::LazyLock;

use regex::Regex;
use troupe_models::pattern::constant;

const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// The size of a file, as file servers say it.
static SIZE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?im)^\W*size\W+(\d+)(?: ?b(?:ytes)?)?\s*$"));
/// When a file was changed, as file servers say it.
static MODIFIED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?im)^\W*modified\W+(?:[a-z]{3} ([a-z]{3}) (\d{2}) (\d{4})|(\d{4})-(\d{2})-(\d{2}))[ T](\d{2}:\d{2}(?::\d{2})?)",
    )
});
static ASKS_FOR_SIZE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(?:how (?:big|large)|size)\b"));
static ASKS_FOR_CHANGE: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\bwhen\b.*\b(?:chang|edit|modif|sav|updat)"));

/// The size or the time that a question asks for, in a sentence; nothing for other questions and results.
pub(super) fn in_words(details: &str, question: &str) -> Option<String> {
    if !details.lines().any(|line| line == "isFile: true") {
        return None;
    }
    let (size, time) = (size_in_words(size_bytes(details)?), changed_at(details)?);
    match (
        ASKS_FOR_SIZE.is_match(question),
        ASKS_FOR_CHANGE.is_match(question),
    ) {
        (true, true) => Some(format!("The file has {size} and was last changed on {time}.")),
        (true, false) => Some(format!("The file has {size}.")),
        (false, true) => Some(format!("The file was last changed on {time}.")),
        (false, false) => None,
    }
}

pub fn size_bytes(details: &str) -> Option<u64> {
    SIZE.captures(details)?.get(1)?.as_str().parse().ok()
}

/// When a file was changed, as `2026-12-22 16:55`.
pub fn changed_at(details: &str) -> Option<String> {
    let found = MODIFIED.captures(details)?;
    let part = |group: usize| found.get(group).map(|part| part.as_str());
    let time = part(7)?;
    let date = match part(1) {
        Some(month) => {
            let month = MONTHS.iter().position(|name| name.eq_ignore_ascii_case(month))? + 1;
            format!("{}-{month:02}-{}", part(3)?, part(2)?)
        }
        None => format!("{}-{}-{}", part(4)?, part(5)?, part(6)?),
    };
    Some(format!("{date} {time}"))
}

/// "1.2 MB"
pub fn size_in_words(bytes: u64) -> String {
    const UNITS: [(&str, u64); 3] = [("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1_000)];
    match UNITS.iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / *unit as f64),
        None => format!("{bytes} bytes"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_and_time_are_answered_in_a_sentence() {
        let details =
            "size: 1400\nmodified: Tue Dec 22 2026 16:55:07 GMT+0000 (UTC)\nisFile: true\npermissions: 644";
        for (question, answer) in [
            ("how big is a.txt?", Some("The file has 1.4 kB.")),
            (
                "when was a.txt last modified?",
                Some("The file was last changed on 2026-12-22 16:55:07."),
            ),
            ("what are the permissions of a.txt?", None),
        ] {
            assert_eq!(in_words(details, question).as_deref(), answer);
        }
        assert_eq!(in_words("size: 42\ncolour: red", "what size is the shirt?"), None);
    }
}
