//! Common ways to ask for the same thing, as one form that leads to the right tool: "show me my files" asks for a list of files.

use std::sync::LazyLock;

use regex::Regex;

use super::request;
use troupe_models::pattern::constant;

/// A question, its usual form, and a word that the tools must know for it.
type Paraphrase = (Regex, &'static str, &'static str);

static PARAPHRASES: LazyLock<Vec<Paraphrase>> = LazyLock::new(|| {
    [
        (
            r"(?i)^(?:display|see|show|view)(?: me)?(?: all)?(?: (?:my|our|the))? files((?: (?:at|from|in|inside|of|under) .+)?[?.! ]*)$",
            "list the files$1",
            "file",
        ),
        (
            r"(?i)^(?:what|which) files (?:are|do (?:i|we) have)(?: there)?((?: (?:at|in|inside|under) .+)?[?.! ]*)$",
            "list the files$1",
            "file",
        ),
        (
            r"(?i)^(?:what (?:else )?do you (?:know|remember) about|do you (?:know anything|remember anything) about|what did i (?:say|tell you) about) (.+)$",
            "search my memory for $1",
            "memory",
        ),
    ]
    .into_iter()
    .map(|(pattern, usual, word)| (constant(pattern), usual, word))
    .collect()
});

/// The usual form of a question; nothing if it has none. `is_known` tells the words that tools use.
pub fn usual_form(question: &str, is_known: impl Fn(&str) -> bool) -> Option<String> {
    let question = request::core(question);
    let (pattern, usual, _) = PARAPHRASES
        .iter()
        .find(|(pattern, _, word)| pattern.is_match(question) && is_known(word))?;
    Some(pattern.replace(question, *usual).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paraphrases_get_their_usual_form() {
        for (question, usual) in [
            ("show me my files", Some("list the files")),
            (
                "can you tell me what files are in /srv?",
                Some("list the files in /srv?"),
            ),
            ("show the files in /srv/data", Some("list the files in /srv/data")),
            ("What files are there in /srv?", Some("list the files in /srv?")),
            ("what do you know about Anna?", Some("search my memory for Anna?")),
            (
                "what else do you know about him",
                Some("search my memory for him"),
            ),
            ("show the files changed yesterday", None),
            ("which files are larger than 5 MB?", None),
            ("what do you know?", None),
        ] {
            assert_eq!(usual_form(question, |_| true).as_deref(), usual, "{question}");
        }
        assert_eq!(
            usual_form("what do you know about Anna?", |word| word == "file"),
            None
        );
    }
}
