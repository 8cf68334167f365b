//! What a request to change something is about, once its verb, the tool's own nouns and the values of other arguments are left
//! out: "put *lunch with Sara* in the calendar on 12 January".

use std::collections::HashSet;
use std::ops::Range;

use super::entities::{Piece, overlaps};
use super::text::{clean, spans};
use crate::english::request;
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::schema::Parameter;
use troupe_assistant::words::analysis;

/// Words that lead to a value or a container.
const PREPOSITIONS: &[&str] = &[
    "at", "between", "by", "for", "from", "in", "inside", "into", "of", "on", "onto", "starting", "to",
    "until", "via", "with",
];
const ARTICLES: &[&str] = &["a", "an", "the", "my", "our", "your", "this", "that", "new"];
/// After the tool's noun they lead to what it is called.
const NAMING: &[&str] = &["called", "named", "titled", "for", "about", "with"];
/// They point at something that was said before.
const POINTERS: &[&str] = &["it", "them", "this", "that", "one", "something"];

/// The one thing that is left, without the values in it; nothing if there is none, or if there are several and one would be lost.
pub fn find(
    text: &str,
    used: &[Range<usize>],
    tool: &ToolDocument,
    parameter: &Parameter<'_>,
) -> Option<Piece> {
    let core = request::core(text);
    let offset = core.as_ptr() as usize - text.as_ptr() as usize;
    let words: Vec<Range<usize>> = spans(core)
        .into_iter()
        .map(|span| span.start + offset..span.end + offset)
        .collect();
    let word = |at: usize| clean(&text[words[at].clone()]);
    let about = format!(
        "{} {} {} {} thing",
        analysis::spaced(&tool.server),
        analysis::spaced(&tool.name),
        tool.description.lines().next().unwrap_or_default(),
        analysis::spaced(parameter.name),
    );
    let nouns: HashSet<String> = analysis::terms(&about).into_iter().collect();
    let is_noun = |at: usize| {
        let terms = analysis::terms(&text[words[at].clone()]);
        !terms.is_empty() && terms.iter().all(|term| nouns.contains(term))
    };
    let is_little = |at: usize| {
        let word = word(at);
        PREPOSITIONS.contains(&word.as_str()) || ARTICLES.contains(&word.as_str()) || word == "and"
    };
    let mut is_left: Vec<bool> = words
        .iter()
        .map(|word| !used.iter().any(|used| overlaps(used, word)))
        .collect();
    *is_left.first_mut()? = false; // the verb
    // "an event called …"
    let mut at = 1;
    while at < words.len() && is_left[at] && (ARTICLES.contains(&word(at).as_str()) || is_noun(at)) {
        is_left[at] = false;
        at += 1;
    }
    if at > 1 && at < words.len() && NAMING.contains(&word(at).as_str()) {
        is_left[at] = false;
    }
    // "… in the calendar"
    for begin in 1..words.len() {
        let mut end = begin + 1;
        while end < words.len() && ARTICLES.contains(&word(end).as_str()) {
            end += 1;
        }
        if PREPOSITIONS.contains(&word(begin).as_str()) && end < words.len() && is_noun(end) {
            is_left[begin..=end].fill(false);
        }
    }
    // "… on" before a day
    for at in (1..words.len()).rev() {
        let is_last = at + 1 == words.len() || !is_left[at + 1];
        if is_left[at] && is_last && is_little(at) {
            is_left[at] = false;
        }
    }
    let begin = is_left.iter().position(|is_left| *is_left)?;
    let end = is_left.iter().rposition(|is_left| *is_left)? + 1;
    // "lunch *on Friday* with Ann": what goes on after a value begins with a preposition.
    let goes_on = |at: usize| is_left[at - 1] || PREPOSITIONS.contains(&word(at).as_str());
    let is_whole = (begin + 1..end).filter(|at| is_left[*at]).all(goes_on);
    let begin = if ARTICLES.contains(&word(begin).as_str()) && end - begin > 1 {
        begin + 1
    } else {
        begin
    };
    let first = word(begin);
    let is_pointer = end - begin == 1 && POINTERS.contains(&first.as_str());
    // "to the shopping list" is where it belongs.
    if !is_whole || is_pointer || PREPOSITIONS.contains(&first.as_str()) {
        return None;
    }
    let left = (begin..end).filter(|at| is_left[*at]);
    let said: Vec<&str> = left.map(|at| &text[words[at].clone()]).collect();
    let said = said.join(" ");
    let said = said.trim_matches(|c: char| matches!(c, '"' | '?' | '!' | '.' | ',' | ';'));
    (!said.is_empty()).then(|| Piece {
        span: words[begin].start..words[end - 1].end,
        text: said.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use troupe_assistant::tools::document::ToolHints;
    use troupe_assistant::tools::schema;

    #[test]
    fn the_object_is_what_nothing_else_took() {
        let input_schema = json!({"properties": {"title": {"type": "string"}}});
        let parameter = &schema::parameters(&input_schema)[0];
        let tool = ToolDocument {
            server: "calendar".into(),
            name: "create_event".to_owned(),
            title: None,
            description: "Add an event to the calendar.".to_owned(),
            input_schema: input_schema.clone().into(),
            hints: ToolHints::default(),
        };
        for (request, taken, object) in [
            (
                "put lunch with Sara in the calendar on 12 January",
                "12 January",
                Some("lunch with Sara"),
            ),
            (
                "please add an event called Board meeting",
                "",
                Some("Board meeting"),
            ),
            (
                "schedule a talk with Tom on Friday",
                "Friday",
                Some("talk with Tom"),
            ),
            (
                "schedule lunch on Friday with Tom",
                "Friday",
                Some("lunch with Tom"),
            ),
            ("add an event on Friday", "Friday", None),
            ("add it to the calendar", "", None),
            ("add lunch on Friday and bring cake", "Friday", None),
        ] {
            let at = request.find(taken).unwrap();
            let used = at..at + taken.len();
            let found = find(request, std::slice::from_ref(&used), &tool, parameter).map(|piece| piece.text);
            assert_eq!(found.as_deref(), object, "{request}");
        }
    }
}
