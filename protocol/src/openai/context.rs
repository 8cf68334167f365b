//! Text that chat programs add to a person's message: passages that they found in files or on the web, with instructions for
//! a language model. The question stands before, behind or inside of it.
//!
//! Sources: the templates of Open WebUI 0.12, Lobe Chat, LangChain, LlamaIndex and Haystack.

use std::ops::Range;

/// The lines between which Lobe Chat inserts passages.
const MARKED: (&str, &str) = (
    "<!-- SYSTEM CONTEXT (NOT PART OF USER QUERY) -->",
    "<!-- END SYSTEM CONTEXT -->",
);
/// Elements that contain the question. Open WebUI used them until 2025.
const QUESTION_TAGS: [&str; 2] = ["user_query", "user_question"];
/// Elements that contain passages. Each tag has its own line.
const CONTEXT_TAGS: [&str; 5] = ["context", "documents", "sources", "search_results", "knowledge"];
/// Labels before the question in templates for completions.
const QUESTION_LABELS: [&str; 4] = ["question:", "query:", "user question:", "user query:"];
/// Labels after the question in these templates.
const ANSWER_LABELS: [&str; 3] = ["helpful answer:", "answer:", "response:"];
/// The beginning of Open WebUI's instructions.
const TASK: &str = "### Task:";
/// Maximum size of a paragraph that can be the question of a long text, in bytes.
const PARAGRAPH_BYTES_MAX: usize = 2_000;

/// A message, split into the user's text and the text that a program added.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SplitMessage {
    /// Text of the user. Empty if the program added the whole message.
    pub question: String,
    /// Text that the program added; usually empty.
    pub context: String,
}

/// Separates the user's text from the text that a program added.
pub fn split(text: &str) -> SplitMessage {
    let (text, mut context) = without_marked(text);
    let question = match tagged(&text).or_else(|| labelled(&text)) {
        Some((question, passages)) => {
            context.push_str(&without_source_tags(passages));
            question.to_owned()
        }
        None => text.trim().to_owned(),
    };
    SplitMessage {
        question,
        context: context.trim().to_owned(),
    }
}

/// The question in a text that exceeds the limit for questions: a short paragraph at the end or the beginning, else such a line,
/// else the beginning.
pub fn main_question(text: &str, bytes_max: usize) -> &str {
    let text = text.trim();
    let short_bytes_max = PARAGRAPH_BYTES_MAX.min(bytes_max);
    short_end(text, "\n\n", short_bytes_max)
        .or_else(|| short_end(text, "\n", short_bytes_max))
        .unwrap_or(&text[..text.floor_char_boundary(bytes_max)])
}

/// The last part of a text if it is a short question, else the first or last part that is short.
fn short_end<'a>(text: &'a str, separator: &str, bytes_max: usize) -> Option<&'a str> {
    let parts = || {
        text.split(separator)
            .map(str::trim)
            .filter(|part| !part.is_empty())
    };
    let is_short = |part: &&str| part.len() <= bytes_max;
    let last = parts().last().filter(is_short);
    let asked = last.filter(|part| part.ends_with('?'));
    asked.or_else(|| parts().next().filter(is_short)).or(last)
}

fn without_marked(text: &str) -> (String, String) {
    let mut question = String::new();
    let mut context = String::new();
    let mut rest = text;
    while let Some((before, marked)) = rest.split_once(MARKED.0) {
        question.push_str(before);
        let (inside, after) = marked.split_once(MARKED.1).unwrap_or((marked, ""));
        context.push_str(inside);
        rest = after;
    }
    question.push_str(rest);
    (question, context)
}

/// The question and the passages of a text with tags.
fn tagged(text: &str) -> Option<(&str, &str)> {
    let passages = passages(text);
    let asked = QUESTION_TAGS.iter().find_map(|tag| {
        let (_, inside) = text.rsplit_once(&format!("<{tag}>"))?;
        let (question, _) = inside.split_once(&format!("</{tag}>"))?;
        Some(question.trim()).filter(|question| !question.is_empty())
    });
    let (before, inside, after) = passages?;
    let before = Some(before).filter(|before| !before.starts_with(TASK));
    let question = asked
        .or(Some(after).filter(|after| !after.is_empty()))
        .or(before.filter(|before| !before.is_empty()))?;
    Some((question, inside))
}

/// The text before, inside and after an element with passages. Passages may contain such tags too, so the last end counts.
fn passages(text: &str) -> Option<(&str, &str, &str)> {
    CONTEXT_TAGS.iter().find_map(|tag| {
        let opening = format!("<{tag}>");
        let closing = format!("</{tag}>");
        let start = own_line(text, text.find(&opening)?, &opening)?;
        let end = own_line(text, text.rfind(&closing)?, &closing)?;
        (start.end <= end.start).then(|| {
            let [before, inside, after] = [
                &text[..start.start],
                &text[start.end..end.start],
                &text[end.end..],
            ];
            (before.trim(), inside, after.trim())
        })
    })
}

/// The range of a tag, if the tag has a line of its own, or is the first or last thing in the text.
fn own_line(text: &str, start: usize, tag: &str) -> Option<Range<usize>> {
    let end = start + tag.len();
    let before = text[..start].trim_end_matches([' ', '\t']);
    let after = text[end..].trim_start_matches([' ', '\t']);
    let is_line = before.ends_with('\n') && after.starts_with(['\n', '\r']);
    let is_edge = before.trim().is_empty() || after.trim().is_empty();
    (is_line || is_edge).then_some(start..end)
}

/// The question and the passages of a text in which a label precedes the question.
fn labelled(text: &str) -> Option<(&str, &str)> {
    let lines = text.match_indices('\n').map(|(at, _)| at + 1);
    let mut labels = lines.filter_map(|start| {
        let label = QUESTION_LABELS
            .iter()
            .find(|label| begins_with(&text[start..], label))?;
        Some((start, start + label.len()))
    });
    let (start, end) = labels.next_back()?;
    let before = &text[..start];
    if !before.to_ascii_lowercase().contains("context") {
        return None;
    }
    let mut question = text[end..].trim();
    if let Some(label) = ANSWER_LABELS.iter().find(|label| ends_with(question, label)) {
        question = question[..question.len() - label.len()].trim_end();
    }
    (!question.is_empty()).then_some((question, before))
}

fn begins_with(text: &str, label: &str) -> bool {
    let start = text.get(..label.len());
    start.is_some_and(|start| start.eq_ignore_ascii_case(label))
}

fn ends_with(text: &str, label: &str) -> bool {
    let start = text.len().checked_sub(label.len());
    let end = start.and_then(|start| text.get(start..));
    end.is_some_and(|end| end.eq_ignore_ascii_case(label))
}

/// Passages as text. Open WebUI has each in an element `source`.
fn without_source_tags(passages: &str) -> String {
    let mut parts = passages.split("<source");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (_, passage) = part.split_once('>').unwrap_or(("", part));
        text.push_str(passage);
    }
    text.replace("</source>", "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    const PASSAGES: &str = "<source id=\"1\" name=\"budget.pdf\">Travel: 4,000 EUR</source>\n<source id=\"2\">Question: none</source>";

    #[test]
    fn questions_are_found_in_templates() {
        let templates = [
            format!(
                "### Task:\nAnswer from the context.\n\n<context>\n{PASSAGES}\n</context>\n\nWhat is the travel budget?"
            ),
            format!(
                "### Task:\nAnswer from the context.\n<context>\n{PASSAGES}\n</context>\n\n<user_query>\nWhat is the travel budget?\n</user_query>\n"
            ),
            format!(
                "What is the travel budget?\n\n{}\n<files_info>{PASSAGES}</files_info>\n{}",
                MARKED.0, MARKED.1
            ),
            format!(
                "Use these pieces of context to answer.\n\n{PASSAGES}\n\nQuestion: What is the travel budget?\nHelpful Answer:"
            ),
            format!(
                "Context information is below.\n-----\n{PASSAGES}\n-----\nAnswer the query.\nQuery: What is the travel budget?\nAnswer: "
            ),
        ];
        for template in templates {
            let split = split(&template);
            assert_eq!(split.question, "What is the travel budget?", "{template}");
            assert!(split.context.contains("Travel: 4,000 EUR"), "{split:?}");
        }
    }

    #[test]
    fn other_messages_stay_whole() {
        for text in [
            "What is the travel budget?",
            "What does <context> mean in React? I have <context>a</context> here.",
            "Create a note.\nQuestion: who pays?",
            "",
        ] {
            let expected = SplitMessage {
                question: text.to_owned(),
                context: String::new(),
            };
            assert_eq!(split(text), expected);
        }
    }

    #[test]
    fn a_message_without_a_question_has_none() {
        let added = format!("{}\nplugins\n{}", MARKED.0, MARKED.1);
        let expected = SplitMessage {
            question: String::new(),
            context: "plugins".to_owned(),
        };
        assert_eq!(split(&added), expected);
    }

    #[test]
    fn long_texts_have_a_short_question() {
        let page = "word ".repeat(1_000);
        assert_eq!(
            main_question(&format!("Sum this up:\n\n{page}\n\nBest, Ann"), 4_000),
            "Sum this up:"
        );
        assert_eq!(
            main_question(&format!("{page}\n\nWho wrote this?"), 4_000),
            "Who wrote this?"
        );
        assert_eq!(
            main_question(&format!("{page}\n\nSum this up."), 4_000),
            "Sum this up."
        );
        assert_eq!(main_question(&format!("Why?\n{page}"), 4_000), "Why?");
        assert_eq!(main_question(&"ö".repeat(3_000), 4_001).len(), 4_000);
    }
}
