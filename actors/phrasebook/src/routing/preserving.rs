//! Requests that leave the original as it is: to copy something, to add to a file, or to change a part of a file. A tool that
//! would move or overwrite the original is not chosen, even if its arguments fit.

use std::sync::LazyLock;

use regex::Regex;

use crate::english::{phrases, request};
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::effect::may_change_something;
use troupe_assistant::words::analysis;
use troupe_models::pattern::constant;

/// Verbs that ask for a copy.
const COPYING: &[&str] = &["back", "backup", "clone", "copy", "duplicate"];
/// What tools that copy say of themselves.
const COPYING_TERMS: &str = "backup clone copy duplicate fork replicate snapshot";
/// "add eggs to shopping.txt"
static ADDING: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|append|insert|put)\s(?:.+\s)?(?:in|into|of|on|onto|to)\s+(?:(?:my|our|that|the|this|your)\s+)?(?:file\s+)?["'`]?[\w./\\~-]*\w\.[a-z][a-z0-9]{0,4}["'`]?(?:\s+please|:\s.+)?[\s?.!]*$"#,
    )
});

/// "set the port to 80 in config.json", "remove the header from a.csv"
static CHANGING: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?ix)^(?:(?:adjust|change|correct|decrease|disable|edit|enable|fix|increase|lower|modify|raise|set|switch|turn|update)\s
        |(?:delete|remove|replace|swap|take)\s.*\b(?:from|in|inside|off|out\ of)\s).*\w\.[a-z][a-z0-9]{0,9}\b",
    )
});
/// "set *the content of* a.txt to hello"
static WHOLE_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^\w+ (?:the )?(?:entire |whole )?(?:contents?|everything|text) (?:in|of) ")
});

/// What a request leaves as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preserved {
    /// What is copied.
    Source,
    /// The other content of a file that is added to or changed.
    Content,
}

impl Preserved {
    /// What this request leaves as it is, if it is to copy, to add or to change a part.
    pub fn by(question: &str) -> Option<Self> {
        let core = request::core(question);
        let words = phrases::words(core);
        let word = |at: usize| words.get(at).map(|word| word.text.as_str()).unwrap_or_default();
        match word(0) {
            "back" if word(1) != "up" => None,
            first if COPYING.contains(&first) => Some(Self::Source),
            _ => {
                let changes_part = CHANGING.is_match(core) && !WHOLE_TEXT.is_match(core);
                (changes_part || ADDING.is_match(core)).then_some(Self::Content)
            }
        }
    }

    /// Whether a tool does so.
    pub fn is_respected_by(self, tool: &ToolDocument) -> bool {
        if !may_change_something(tool) {
            return true;
        }
        match self {
            Self::Source => {
                let first_line = tool.description.lines().next().unwrap_or_default();
                let title = tool.title.as_deref().unwrap_or_default();
                let about = analysis::terms(&format!("{} {title} {first_line}", tool.name));
                analysis::terms(COPYING_TERMS)
                    .iter()
                    .any(|term| about.contains(term))
            }
            Self::Content => {
                let about = format!("{} {}", tool.name, tool.description).to_lowercase();
                !(about.contains("overwrit") && about.contains("file"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use troupe_assistant::tools::document::ToolHints;

    #[test]
    fn copying_adding_and_changing_leave_the_original() {
        for (question, preserved) in [
            ("copy a.txt to b.txt", Some(Preserved::Source)),
            ("please back up notes.txt", Some(Preserved::Source)),
            ("add eggs to shopping.txt", Some(Preserved::Content)),
            ("append \"bye\" to the file log.txt", Some(Preserved::Content)),
            ("add 'call Ann' to my jobs.txt", Some(Preserved::Content)),
            ("add a line to jobs.txt: call Ann", Some(Preserved::Content)),
            ("put jam on our list.txt", Some(Preserved::Content)),
            ("set replicas to 6 in app/config.json", Some(Preserved::Content)),
            ("change the port in a.toml to 80", Some(Preserved::Content)),
            ("replace red with blue in a.md", Some(Preserved::Content)),
            ("replace a.md with hello", None),
            ("set the content of a.txt to hello", None),
            ("put a file jobs.txt in there", None),
            ("move a.txt to b.txt", None),
            ("write \"hello\" to a.txt", None),
            ("add a file todo.txt with buy milk", None),
            ("add lunch to the calendar", None),
            ("show the copy", None),
        ] {
            assert_eq!(Preserved::by(question), preserved, "{question}");
        }
    }

    #[test]
    fn tools_that_move_or_overwrite_are_refused() {
        let tool = |name: &str, description: &str| ToolDocument {
            server: "files".into(),
            name: name.to_owned(),
            title: None,
            description: description.to_owned(),
            input_schema: json!({}).into(),
            hints: ToolHints::default(),
        };
        let moving = tool("move_file", "Move or rename files.");
        let copying = tool("copy_file", "Copies a file.");
        let writing = tool(
            "write_file",
            "Create a new file or completely overwrite an existing file.",
        );
        let reading = tool("read_file", "Read a file.");
        let respects = |preserved: Preserved| {
            [&moving, &copying, &writing, &reading].map(|tool| preserved.is_respected_by(tool))
        };
        assert_eq!(respects(Preserved::Source), [false, true, false, true]);
        assert_eq!(respects(Preserved::Content), [true, true, false, true]);
    }
}
