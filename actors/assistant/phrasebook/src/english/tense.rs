//! Whether a question looks back: then "Friday" and "Easter" are the last ones. Pure.

/// Auxiliaries and verbs of questions about the past.
const PAST: [&str; 12] = [
    "came", "did", "didn", "gave", "had", "hadn", "took", "was", "wasn", "went", "were", "weren",
];

/// Whether a question is about the past.
pub fn looks_back(question: &str) -> bool {
    let lower = question.to_lowercase();
    let mut words = lower.split(|letter: char| !letter.is_alphanumeric());
    words.any(|word| PAST.contains(&word))
}

#[cfg(test)]
mod tests {
    use super::looks_back;

    #[test]
    fn verbs_show_the_past() {
        for (question, is_past) in [
            ("who was off on Friday?", true),
            ("who didn’t come?", true),
            ("who came at Easter?", true),
            ("who comes at Easter?", false),
        ] {
            assert_eq!(looks_back(question), is_past, "{question}");
        }
    }
}
