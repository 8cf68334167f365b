//! Web pages: "what does https://example.org/menu say about fish soup?"

use std::sync::LazyLock;

use jiff::Zoned;
use regex::Regex;
use serde_json::json;

use super::abilities::{self, Ability, Toolbox, URL};
use super::question::Question;
use super::steps;
use crate::conversation::parts::Surroundings;
use crate::conversation::state::Routed;
use crate::router::planner::rules::entities::{Entities, Piece};
use crate::router::wording::request;
use troupe_models::pattern::constant;

const SUBJECT: &str = "a web page";

/// Questions for what a page says, not for its address.
static READ: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:what (?:does|do) .+ say\b|what(?:'s|’s| is) (?:at|in|on) |(?:fetch|get|open|read|summari[sz]e) )",
    )
});

/// The call that reads the page that a message names; nothing if it names none, or several.
pub(super) fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    around: &Surroundings<'_>,
) -> Option<Routed> {
    let now = Zoned::now();
    let entities = Entities::read(question.text, &now);
    let [page] = entities.urls.as_slice() else {
        return None;
    };
    if !READ.is_match(question.text) && !stands_apart(question.text, page) && !is_source(question.text, page)
    {
        return None;
    }
    let fetch = toolbox.first(Ability::FetchPage)?;
    let arguments = abilities::arguments(&fetch, &[(URL, json!(page.text))])?;
    Some(steps::calls(vec![(fetch, arguments)], SUBJECT, around))
}

/// Whether a question asks for something on a page: "what's the latest headline on example.org".
fn is_source(text: &str, page: &Piece) -> bool {
    const LEADS: [&str; 4] = [" at", " from", " in", " on"];
    let before = text.get(..page.span.start).unwrap_or_default().trim_end();
    let is_last = text
        .get(page.span.end..)
        .is_some_and(|after| !after.contains(char::is_alphanumeric));
    is_last && request::is_question(text) && LEADS.iter().any(|lead| before.ends_with(lead))
}

/// Whether a page stands behind the question that it answers: "when do you open? https://example.org".
fn stands_apart(text: &str, page: &Piece) -> bool {
    let (before, after) = (text.get(..page.span.start), text.get(page.span.end..));
    let asks = before.is_some_and(|before| before.trim_end().ends_with('?'));
    asks && after.is_some_and(|after| !after.contains(char::is_alphanumeric))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_for_the_text_of_a_page_are_recognised() {
        for message in [
            "what does https://example.org/menu say about fish soup",
            "what's on example.org",
            "summarise https://example.org",
        ] {
            assert!(READ.is_match(message), "{message}");
        }
        for message in ["parse https://example.org/a?b=c", "is https://example.org online"] {
            assert!(!READ.is_match(message), "{message}");
        }
    }

    #[test]
    fn a_question_may_name_its_page_last() {
        for (text, is_last) in [
            ("what's the soup of the day on example.org/menu?", true),
            ("is https://example.org online", false),
            ("how many links on example.org are broken", false),
        ] {
            let entities = Entities::read(text, &Zoned::now());
            assert_eq!(is_source(text, &entities.urls[0]), is_last, "{text}");
        }
    }

    #[test]
    fn a_page_may_stand_behind_its_question() {
        for (text, is_apart) in [
            ("when is the pool open? https://example.org/pool", true),
            ("is https://example.org online", false),
            ("open? https://example.org or not", false),
        ] {
            let entities = Entities::read(text, &Zoned::now());
            assert_eq!(stands_apart(text, &entities.urls[0]), is_apart, "{text}");
        }
    }
}
