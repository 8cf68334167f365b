//! Finds values that are only examples: people copy entries from documentation and forget to replace `YOUR_API_KEY`.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

static EXAMPLE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let spellings = [
        r"<[A-Za-z][\w .-]*>", // <your token>
        r"\b(?i:(?:insert|enter|paste|put|add|replace|with|sk|pk|ghp|xoxb|key|token)[-_])*(?i:your)[-_][\w-]*\w", // YOUR_API_KEY
        r"\b(?i:change|replace)[-_]?(?i:me)\b", // changeme
        r"\b(?:[A-Za-z]+[-_])*[xX]{4,}\b",      // sk-xxxx
        r"\b[A-Za-z]{2,}[-_]\.{3}",             // sk-...
    ];
    Regex::new(&spellings.join("|")).ok()
});

/// The places of example values in a text.
pub(super) fn examples(text: &str) -> Vec<Range<usize>> {
    let is_markup = text.contains("</");
    let found = if !is_markup { EXAMPLE.as_ref() } else { None };
    let found = found.into_iter().flat_map(|example| example.find_iter(text));
    // The middle of a name, such as `know-your-data`, is no example.
    let found = found.map(|example| example.range());
    found
        .filter(|range| !text[..range.start].ends_with('-'))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_are_distinguished_from_values() {
        for (text, expected) in [
            ("YOUR_API_KEY", "YOUR_API_KEY"),
            ("Bearer <your token>", "<your token>"),
            ("https://h.example/mcp?key=your-key-here&x=1", "your-key-here"),
            ("insert_your_key", "insert_your_key"),
            ("sk-your-key", "sk-your-key"),
            ("sk-xxxxxxxx", "sk-xxxxxxxx"),
            ("ghp_...", "ghp_..."),
            ("changeme", "changeme"),
        ] {
            let found: Vec<&str> = examples(text).into_iter().map(|range| &text[range]).collect();
            assert_eq!(found, [expected], "{text}");
        }
        for text in [
            "sk-4f9a",
            "@acme/know-your-data-mcp",
            "./...",
            "a < b > c",
            "<b>bold</b>",
            "xxx",
            "https://h.example/mcp",
            "replace-in-files",
        ] {
            assert!(examples(text).is_empty(), "{text}");
        }
    }
}
