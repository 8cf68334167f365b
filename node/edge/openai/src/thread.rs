//! Identifies the conversation of a chat. The official clients send all messages with each question, but no ID. The model and the
//! texts of both sides form the key of the conversation. Pure.

use troupe_conversation::ThreadKey;
use troupe_protocol::openai::question::{ChatQuestion, Speaker};

/// How chat programs mark what they show as thinking, which some send back as part of the answer.
const THINKING: [(&str, &str); 2] = [("<details", "</details>"), ("<think>", "</think>")];

/// The key of the conversation that this question continues; `None` for a first question.
pub fn before(model: &str, said: &ChatQuestion) -> Option<ThreadKey> {
    let is_answered = said.before.iter().any(|(by, _)| *by == Speaker::Assistant);
    is_answered.then(|| key(model, said.before.iter().map(|(by, text)| (*by, text.as_str()))))
}

/// The key under which the next question finds the conversation.
pub fn after(model: &str, said: &ChatQuestion, answer: &str) -> ThreadKey {
    let before = said.before.iter().map(|(by, text)| (*by, text.as_str()));
    let now = [
        (Speaker::User, said.question.as_str()),
        (Speaker::Assistant, answer),
    ];
    key(model, before.chain(now))
}

fn key<'a>(model: &str, said: impl Iterator<Item = (Speaker, &'a str)>) -> ThreadKey {
    let parts = said.flat_map(|(by, text)| match by {
        Speaker::User => ["user", text.trim()],
        Speaker::Assistant => ["assistant", without_thinking(text)],
    });
    ThreadKey::of([model].into_iter().chain(parts))
}

fn without_thinking(text: &str) -> &str {
    let mut rest = text.trim();
    while let Some(end) = THINKING.iter().find_map(|(opening, closing)| {
        let end = rest.starts_with(opening).then(|| rest.find(closing))??;
        Some(end + closing.len())
    }) {
        rest = rest[end..].trim_start();
    }
    rest
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn said(before: &[(Speaker, &str)], question: &str) -> ChatQuestion {
        let own = |(by, text): &(Speaker, &str)| (*by, (*text).to_owned());
        ChatQuestion {
            before: before.iter().map(own).collect(),
            question: question.to_owned(),
            instructions: String::new(),
            files: Vec::new(),
            earlier_files: Vec::new(),
            bytes: 0,
            functions: 0,
        }
    }

    #[test]
    fn the_next_question_finds_its_conversation() {
        let user = Speaker::User;
        let assistant = Speaker::Assistant;
        let first = said(&[], "convert a time ");
        assert_eq!(before("troupe", &first), None);
        let kept = after("troupe", &first, "From which zone?\n");
        for answer in [
            "From which zone?",
            "<details type=\"reasoning\">\n> …\n</details>\nFrom which zone?",
            "<think>…</think>From which zone?",
        ] {
            let next = said(&[(user, "convert a time"), (assistant, answer)], "Tokyo");
            assert_eq!(before("troupe", &next), Some(kept.clone()), "{answer}");
        }
        let others = [
            said(&[(user, "convert a time"), (assistant, "From which?")], "Tokyo"),
            said(
                &[(assistant, "convert a time"), (user, "From which zone?")],
                "Tokyo",
            ),
            said(
                &[(user, "convert a timeFrom"), (assistant, "which zone?")],
                "Tokyo",
            ),
        ];
        for other in others {
            assert_ne!(before("troupe", &other).unwrap(), kept, "{other:?}");
        }
        let next = said(
            &[(user, "convert a time"), (assistant, "From which zone?")],
            "Tokyo",
        );
        assert_ne!(before("office", &next).unwrap(), kept);
    }
}
