//! Values without the words for the tool's own subject: of "milk to the shopping list", a tool for shopping lists takes "milk", and of "bus
//! from the old mill", a tool for buses takes "old mill". Pure.

use std::collections::HashSet;

use super::entities::Piece;
use super::text::{clean, spans};
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::words::analysis;

const ARTICLES: &[&str] = &["a", "an", "my", "next", "our", "that", "the", "this", "your"];
/// They lead from the subject to a value …
const TO_VALUES: &[&str] = &["at", "for", "from", "in", "of", "on", "to"];
/// … and from a value to where it belongs.
const TO_CONTAINERS: &[&str] = &["in", "into", "on", "onto", "to"];
/// What a subject does: "the bus *leaves* from …".
const VERBS: &[&str] = &[
    "arrive", "arrives", "depart", "departs", "go", "goes", "leave", "leaves", "run", "runs",
];
/// After them, a description gives examples of values.
const EXAMPLES: [&str; 9] = [
    ". ",
    " (",
    ": ",
    " e.g.",
    " like ",
    " such as ",
    " '",
    " \"",
    " `",
];

/// The value in a piece of a question; nothing if the piece says only what the tool is about. `is_change` tells whether the request adds
/// something.
pub fn without(piece: Piece, tool: &ToolDocument, is_change: bool) -> Option<Piece> {
    let own = terms_of(tool);
    let text = &piece.text;
    let words = spans(text);
    let word = |at: usize| clean(&text[words[at].clone()]);
    let is_own = |at: usize| {
        let terms = analysis::terms(&text[words[at].clone()]);
        !terms.is_empty() && terms.iter().all(|term| own.contains(term))
    };
    let is_little = |at: usize| ARTICLES.contains(&word(at).as_str());
    let is_subject =
        |from: usize, to: usize| (from..to).any(is_own) && (from..to).all(|at| is_own(at) || is_little(at));
    if is_subject(0, words.len()) {
        return None;
    }
    let (mut begin, mut end) = (0, words.len());
    if is_change {
        let leads = |at: &usize| TO_CONTAINERS.contains(&word(*at).as_str()) && is_subject(at + 1, end);
        end = (1..end).find(leads).unwrap_or(end);
    } else if let Some(at) = (1..end).find(|at| TO_VALUES.contains(&word(*at).as_str())) {
        let last = match VERBS.contains(&word(at - 1).as_str()) {
            true => at - 1,
            false => at,
        };
        let has_value = (at + 1..end).any(|at| !is_little(at));
        if is_subject(0, last) && has_value {
            begin = (at + 1..end).find(|at| !is_little(*at)).unwrap_or(begin);
        }
    }
    let said = text.get(words.get(begin)?.start..words.get(end.checked_sub(1)?)?.end)?;
    Some(Piece {
        text: said.trim_matches(['"', '\'', ',']).to_owned(),
        span: piece.span,
    })
}

/// The words for what a tool is about, without examples of values.
fn terms_of(tool: &ToolDocument) -> HashSet<String> {
    let purpose = tool.description.lines().next().unwrap_or_default();
    let examples = EXAMPLES.iter().filter_map(|mark| purpose.find(*mark)).min();
    let purpose = purpose
        .get(..examples.unwrap_or(purpose.len()))
        .unwrap_or_default();
    let about = format!("{} {purpose}", analysis::spaced(&tool.name));
    analysis::terms(&about).into_iter().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use troupe_assistant::tools::document::ToolHints;

    #[test]
    fn words_of_the_subject_are_no_value() {
        let tool = |name: &str, description: &str| ToolDocument {
            server: "home".into(),
            name: name.to_owned(),
            title: None,
            description: description.to_owned(),
            input_schema: json!({}).into(),
            hints: ToolHints::default(),
        };
        let ferries = tool(
            "next_ferries",
            "Departures of ferries from a pier, such as North Pier",
        );
        let packing = tool("add_to_packing_list", "Put a thing on the packing list.");
        for (said, tool, is_change, value) in [
            ("ferry from the old pier", &ferries, false, Some("old pier")),
            ("ferry leave from Northgate", &ferries, false, Some("Northgate")),
            ("Northgate", &ferries, false, Some("Northgate")),
            ("ferries", &ferries, false, None),
            ("Isle of Man", &ferries, false, Some("Isle of Man")),
            ("socks to the packing list", &packing, true, Some("socks")),
            ("socks to the drawer", &packing, true, Some("socks to the drawer")),
            ("the packing list", &packing, true, None),
        ] {
            let piece = Piece {
                span: 0..said.len(),
                text: said.to_owned(),
            };
            let found = without(piece, tool, is_change).map(|piece| piece.text);
            assert_eq!(found.as_deref(), value, "{said}");
        }
    }
}
