//! Lists that are emptied, and items that are replaced: "clear my shopping list", "swap the milk for oat milk". The question for approval shows the
//! lines.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Value, json};

use super::abilities::{self, Ability, EDITS, PATH, Toolbox};
use super::additions;
use super::question::Question;
use super::shown::Shown;
use super::{file_names, files, list_edits, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use troupe_models::pattern::constant;

/// Longest list that is emptied, in bytes: the edit repeats it.
const LIST_BYTES_MAX: usize = 4 * 1024;

/// "clear my shopping list"
static CLEAR: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:clear(?: out)?|empty|wipe|(?:cross|delete|remove|take|tick) (?:all|everything)(?: off| out)?(?: from| of| on)?) (?:it|(?:my|our|that|the|this) (?:(.+) )?(?:list|note))$",
    )
});
/// "swap the milk for oat milk on my shopping list"
static REPLACE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:change|replace|swap|switch) (?:the )?(.+?) (?:by|for|into|to|with) (.+?)( (?:in|on) (?:it|there|(?:my|our|that|the|this) (?:(.+) )?(?:list|note)))?$",
    )
});

/// What a message does to a list.
#[derive(Debug, PartialEq)]
enum Change<'a> {
    Clear,
    Replace { old: &'a str, new: &'a str },
}

/// The change, the words for the list, and whether the file needs no check. A letter must not be emptied, so "clear it" needs one.
fn read(text: &str) -> Option<(Change<'_>, Option<&str>, bool)> {
    if let Some(found) = CLEAR.captures(text) {
        let list = found.get(1).map(|list| list.as_str());
        return Some((Change::Clear, list, list.is_some()));
    }
    let found = REPLACE.captures(text)?;
    let (old, new) = (found.get(1)?.as_str(), found.get(2)?.as_str());
    let list = found.get(4).map(|list| list.as_str());
    Some((Change::Replace { old, new }, list, found.get(3).is_some()))
}

/// Whether a message may empty a list or replace an item.
pub(super) fn is_wished(question: &Question<'_>) -> bool {
    read(question.text).is_some()
}

/// The edit that a message asks for; nothing if no list is known, or if none of its lines is the replaced item.
pub(super) async fn answer(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let (change, list, names_list) = read(question.text)?;
    let (server, path) = list_edits::file(list, shown, toolbox, lookup).await?;
    let edit = toolbox.at(&server, Ability::EditFile)?;
    let (read, arguments) = files::opened(&server, &path, toolbox)?;
    let text = lookup.text(&read, &arguments).await?;
    // "Change the blue to red" may be about something else than the file that was shown.
    if !names_list {
        file_names::items(&text)?;
    }
    let edits = change.edits(&text)?;
    let arguments = abilities::arguments(&edit, &[(PATH, json!(path)), (EDITS, edits)])?;
    Some(steps::changes(
        vec![(edit, arguments)],
        files::SUBJECT,
        &lookup.around,
    ))
}

impl Change<'_> {
    fn edits(&self, text: &str) -> Option<Value> {
        match self {
            Self::Clear => {
                let all = text.trim_end();
                let is_whole = !all.is_empty() && all.len() <= LIST_BYTES_MAX;
                is_whole.then(|| json!([{"oldText": all, "newText": ""}]))
            }
            Self::Replace { old, new } => {
                let lines: Vec<&str> = text.lines().collect();
                let place = list_edits::line_of(old, text)?;
                let line = *lines.get(place)?;
                // "Guest password: sunny-lake" is more than the item "guest password".
                if Question::read(line).words.len() != Question::read(old).words.len() {
                    return None;
                }
                let item = line.trim_start_matches(['-', '*', ' ']);
                let boxes = ["[ ] ", "[x] ", "[X] "];
                let named = boxes.into_iter().find_map(|checkbox| item.strip_prefix(checkbox));
                let item = named.unwrap_or(item);
                let mark = line.len() - item.len();
                let begin = place.saturating_sub(1);
                let end = (place + 2).min(lines.len());
                let newline = additions::newline_of(text);
                let around = lines.get(begin..end)?.join(newline);
                let mut changed: Vec<String> =
                    lines[begin..end].iter().map(|line| (*line).to_owned()).collect();
                *changed.get_mut(place - begin)? = format!("{}{new}", &line[..mark]);
                let is_clear = text.matches(around.as_str()).count() == 1;
                is_clear.then(|| json!([{"oldText": around, "newText": changed.join(newline)}]))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_of_whole_lists_and_of_items_are_recognised() {
        let replace = |old, new| Change::Replace { old, new };
        for (message, change) in [
            (
                "clear my packing list",
                Some((Change::Clear, Some("packing"), true)),
            ),
            ("take everything off the list", Some((Change::Clear, None, false))),
            ("clear it", Some((Change::Clear, None, false))),
            (
                "swap the rice for pasta",
                Some((replace("rice", "pasta"), None, false)),
            ),
            (
                "change tea to green tea on my shopping list",
                Some((replace("tea", "green tea"), Some("shopping"), true)),
            ),
            ("clear the table", None),
            ("swap the rice", None),
        ] {
            assert_eq!(read(message), change, "{message}");
        }
    }

    #[test]
    fn a_replaced_item_keeps_the_mark_of_its_line() {
        let text = "- rice\n- tea\n- salt\n";
        let edits = Change::Replace {
            old: "tea",
            new: "green tea",
        }
        .edits(text);
        assert_eq!(
            edits,
            Some(json!([{"oldText": "- rice\n- tea\n- salt", "newText": "- rice\n- green tea\n- salt"}]))
        );
        let milk = Change::Replace {
            old: "milk",
            new: "oat milk",
        };
        assert_eq!(
            milk.edits("- [ ] milk\n"),
            Some(json!([{"oldText": "- [ ] milk", "newText": "- [ ] oat milk"}]))
        );
        assert_eq!(
            Change::Clear.edits("rice\ntea\n"),
            Some(json!([{"oldText": "rice\ntea", "newText": ""}]))
        );
        assert_eq!(
            Change::Replace {
                old: "jam",
                new: "honey"
            }
            .edits(text),
            None
        );
    }
}
