//! Lists with checkboxes: "- [ ] call the roofer" is open, "- [x] call the roofer" is done. Pure.

use std::sync::LazyLock;

use crate::conversation::topics::additions;
use regex::Regex;
use serde_json::{Value, json};
use troupe_models::pattern::constant;

/// Most lines before a ticked one that an edit repeats.
const LINES_MAX: usize = 20;

/// "- [ ] call the roofer"
static ITEM: LazyLock<Regex> =
    LazyLock::new(|| constant(r"^(\s*(?:[-*+]|\d{1,3}[.)]) )\[([ xX])\] +(\S.*)$"));
/// "tick the roofer off", "the roofer has come, cross that off". "Take it off" removes the line.
static TICKING: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:check|cross|strike|tick)\b|\b(?:check|cross|mark|strike|tick) (?:it|that|them|this|those)\b",
    )
});

/// What it takes to tick items.
#[derive(Debug, PartialEq)]
pub enum Ticked {
    /// The edits of the file.
    Edits(Value),
    /// All of them are done already.
    Already,
}

/// Whether a message asks to tick an item rather than to remove its line.
pub fn is_wished(message: &str) -> bool {
    TICKING.is_match(message)
}

/// What stands before an open item in a list with this line: "- [ ] ". Nothing if the line has no checkbox.
pub fn open_mark(line: &str) -> Option<String> {
    let item = ITEM.captures(line)?;
    Some(format!("{}[ ] ", &item[1]))
}

/// The items that are not done; nothing if the text has no checkboxes.
pub fn open_items(text: &str) -> Option<Vec<&str>> {
    let mut items = text.lines().filter_map(|line| ITEM.captures(line)).peekable();
    items.peek()?;
    let open = items.filter(|item| &item[2] == " ");
    Some(
        open.filter_map(|item| item.get(3))
            .map(|item| item.as_str().trim_end())
            .collect(),
    )
}

/// The edits that tick the items on these lines; nothing if one of the lines has no checkbox.
pub fn ticked(text: &str, places: &[usize]) -> Option<Ticked> {
    let lines: Vec<&str> = text.lines().collect();
    let done = |line: &str| {
        let state = ITEM.captures(line)?.get(2)?;
        let is_open = state.as_str() == " ";
        Some(is_open.then(|| format!("{}x{}", &line[..state.start()], &line[state.end()..])))
    };
    let changed = places.iter().map(|place| done(lines.get(*place)?));
    let changed: Vec<Option<String>> = changed.collect::<Option<_>>()?;
    let open = places.iter().zip(changed);
    let open: Vec<(usize, String)> = open.filter_map(|(place, line)| Some((*place, line?))).collect();
    let Some(first) = open.iter().map(|(place, _)| *place).min() else {
        return Some(Ticked::Already);
    };
    let last = open.iter().map(|(place, _)| *place).max()?;
    // The edit repeats as many lines before the first one as it takes to fit only there.
    let mut edits = (0..=first).rev().take(LINES_MAX).filter_map(|begin| {
        let old = lines.get(begin..=last)?.join(additions::newline_of(text));
        let mut new: Vec<&str> = lines.get(begin..=last)?.to_vec();
        for (place, line) in &open {
            *new.get_mut(place - begin)? = line.as_str();
        }
        let is_clear = text.matches(old.as_str()).count() == 1;
        is_clear.then(|| json!([{"oldText": old, "newText": new.join(additions::newline_of(text))}]))
    });
    edits.next().map(Ticked::Edits)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str = "# Jobs\n\n- [ ] Paint the gate\n- [x] Order paint\n- [ ] Oil the hinges\n";

    #[test]
    fn open_items_are_told_from_done_ones() {
        assert_eq!(open_items(LIST), Some(vec!["Paint the gate", "Oil the hinges"]));
        assert_eq!(open_items("- [x] Order paint"), Some(Vec::new()));
        assert_eq!(open_items("- Paint the gate"), None);
        assert_eq!(open_mark("* [x] Order paint").as_deref(), Some("* [ ] "));
        assert_eq!(open_mark("- Order paint"), None);
    }

    #[test]
    fn an_item_is_ticked_in_its_line() {
        assert_eq!(
            ticked(LIST, &[2]),
            Some(Ticked::Edits(json!([{
                "oldText": "- [ ] Paint the gate",
                "newText": "- [x] Paint the gate"
            }])))
        );
        assert_eq!(
            ticked(LIST, &[4, 2]),
            Some(Ticked::Edits(json!([{
                "oldText": "- [ ] Paint the gate\n- [x] Order paint\n- [ ] Oil the hinges",
                "newText": "- [x] Paint the gate\n- [x] Order paint\n- [x] Oil the hinges"
            }])))
        );
        assert_eq!(ticked(LIST, &[3]), Some(Ticked::Already));
        assert_eq!(ticked("- Paint the gate", &[0]), None);
    }

    #[test]
    fn a_repeated_item_is_ticked_with_the_line_before_it() {
        let text = "Monday\n- [ ] Feed the hens\nTuesday\n- [ ] Feed the hens";
        assert_eq!(
            ticked(text, &[3]),
            Some(Ticked::Edits(json!([{
                "oldText": "Tuesday\n- [ ] Feed the hens",
                "newText": "Tuesday\n- [x] Feed the hens"
            }])))
        );
    }

    #[test]
    fn ticking_is_told_from_removing() {
        for message in [
            "tick the gate off",
            "the gate is painted, tick it off my jobs list",
        ] {
            assert!(is_wished(message), "{message}");
        }
        for message in [
            "remove the gate from my jobs list",
            "the check is here, take it off the list",
        ] {
            assert!(!is_wished(message), "{message}");
        }
    }
}
