//! Words that people use for what tools call otherwise.

use std::collections::HashMap;
use std::sync::LazyLock;

use troupe_assistant::words::analysis;

/// Each line has words for about the same thing. A word may be on several lines.
const GROUPS: &[&str] = &[
    "email mail inbox mailbox",
    "bug ticket issue",
    "meeting appointment event",
    "agenda schedule calendar",
    "vacation holiday leave pto",
    "weather temperature forecast rain snow wind sunny cloudy umbrella warm hot cold degrees",
    "folder directory dir",
    "repo repository git",
    "picture image photo",
    "delete remove erase",
    "rename move",
    "make create add new",
    "write save",
    "read open content",
    "column schema field describe",
    "db database",
    "website site page url link",
    "find search look",
    "get fetch retrieve",
    "list listing",
    "change difference diff",
    "edit update modify change",
    "remember memory know",
    "row record entry",
    "size big large info",
    "changed modified info",
    "unread new",
    "left remaining balance",
    "summarise summarize summary fetch read",
    "colleague employee staff",
    "log history commit",
    "report create",
    "song track music playback",
    "task todo reminder",
    "light lamp device",
    "web internet online",
    "directions route way",
];

/// The other terms of each term's groups.
static OTHERS: LazyLock<HashMap<String, Vec<String>>> = LazyLock::new(|| {
    let mut others: HashMap<String, Vec<String>> = HashMap::new();
    for group in GROUPS {
        let terms = analysis::terms(group);
        for term in &terms {
            let known = others.entry(term.clone()).or_default();
            for other in terms.iter().filter(|other| *other != term) {
                if !known.contains(other) {
                    known.push(other.clone());
                }
            }
        }
    }
    others
});

/// Other terms for what a term says, the best first.
pub fn of_term(term: &str) -> &'static [String] {
    OTHERS.get(term).map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_has_the_others_of_its_groups() {
        assert_eq!(of_term("ticket"), ["bug", "issu"]);
        assert!(of_term("harbour").is_empty());
    }
}
