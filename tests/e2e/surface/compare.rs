//! Changes that break programs and scripts that use a released surface.

use std::collections::BTreeSet;

use super::{Section, Surface};

/// What of a release is gone or works otherwise.
pub fn broken(released: &Surface, now: &Surface) -> Vec<String> {
    let none = Section::new();
    let mut broken = Vec::new();
    for (name, section) in released {
        let now = now.get(name).unwrap_or(&none);
        for (entry, before) in section {
            match now.get(entry) {
                None => broken.push(format!("{entry} ({name}) is gone")),
                Some(now) if breaks(entry, before, now) => {
                    broken.push(format!("{entry} ({name}) was {before:?} and is {now:?}"));
                }
                Some(_) => {}
            }
        }
        let added = now.iter().filter(|(entry, _)| !section.contains_key(*entry));
        for (entry, kind) in added.filter(|(_, kind)| kind.ends_with(REQUIRED)) {
            // What belongs to something new may be required.
            if section.contains_key(owner(entry)) {
                broken.push(format!(
                    "{entry} ({name}) is new and {kind:?}: existing callers fail without it"
                ));
            }
        }
    }
    broken
}

/// What an entry belongs to: a field to an object, a flag to a command.
fn owner(entry: &str) -> &str {
    let (outer, inner) = entry.split_once(SEPARATOR).unwrap_or(("", entry));
    match inner.rfind(['.', '[']) {
        Some(end) => &entry[..outer.len() + SEPARATOR.len() + end],
        None => outer,
    }
}

/// Between a command or route and what belongs to it.
pub const SEPARATOR: &str = " : ";
/// What is asked of callers.
pub const REQUIRED: &str = ", required";
/// What callers can rely on in an answer.
pub const ALWAYS: &str = ", always";

/// Whether an entry that is still there breaks callers. Requests may take more than before, and answers say less
/// varied things.
fn breaks(entry: &str, before: &str, now: &str) -> bool {
    let is_answer = entry.contains(" : answer");
    let promised = if is_answer { ALWAYS } else { REQUIRED };
    let (types_before, had) = split(before, promised);
    let (types_now, has) = split(now, promised);
    if is_answer {
        !types_now.is_subset(&types_before) || (had && !has)
    } else {
        !types_before.is_subset(&types_now) || (!had && has)
    }
}

fn split<'a>(kind: &'a str, promised: &str) -> (BTreeSet<&'a str>, bool) {
    let types = kind.strip_suffix(promised);
    (types.unwrap_or(kind).split('|').collect(), types.is_some())
}

/// All that differs, for people.
pub fn differences(before: &Surface, now: &Surface) -> Vec<String> {
    let lines = |surface: &Surface| -> BTreeSet<String> {
        let entries = surface.iter().flat_map(|(name, section)| {
            section
                .iter()
                .map(move |(entry, kind)| format!("{name}: {entry} ({kind})"))
        });
        entries.collect()
    };
    let before = lines(before);
    let now = lines(now);
    let gone = before.difference(&now).map(|line| format!("- {line}"));
    gone.chain(now.difference(&before).map(|line| format!("+ {line}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn surface(entries: &[(&str, &str)]) -> Surface {
        let entries = entries
            .iter()
            .map(|(entry, kind)| ((*entry).to_owned(), (*kind).to_owned()));
        [("routes".to_owned(), entries.collect())].into()
    }

    #[test]
    fn additions_are_compatible() {
        let released = surface(&[
            ("POST /a", "route"),
            ("POST /a : body", "object, required"),
            ("POST /a : body.x", "string, required"),
            ("POST /a : answer.y", "integer|null"),
        ]);
        let now = surface(&[
            ("POST /a", "route"),
            ("POST /a : body", "object, required"),
            ("POST /a : body.x", "null|string"),
            ("POST /a : body.new", "object"),
            ("POST /a : body.new.inner", "string, required"),
            ("POST /a : answer.y", "integer, always"),
            ("POST /a : answer.new", "string, always"),
            ("POST /b", "route"),
            ("POST /b : body.z", "string, required"),
        ]);
        assert_eq!(broken(&released, &now), [""; 0]);
    }

    #[test]
    fn breaking_changes_are_named() {
        let released = surface(&[
            ("POST /a", "route"),
            ("POST /a : body", "object"),
            ("POST /a : body.x", "string"),
            ("POST /a : answer.y", "integer, always"),
        ]);
        for (now, expected) in [
            (&[("POST /a : body.x", "string")][..], "POST /a (routes) is gone"),
            (&[("POST /a : body.x", "string, required")], "body.x (routes) was"),
            (&[("POST /a : body.x", "integer")], "body.x (routes) was"),
            (&[("POST /a : answer.y", "integer")], "answer.y (routes) was"),
            (
                &[("POST /a : answer.y", "integer|null, always")],
                "answer.y (routes) was",
            ),
            (
                &[("POST /a : body.new", "string, required")],
                "body.new (routes) is new",
            ),
        ] {
            let broken = broken(&released, &surface(now)).join("\n");
            assert!(broken.contains(expected), "{now:?}: {broken}");
        }
    }
}
