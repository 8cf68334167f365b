//! People by what they do: "who fixes the tap?" asks for the plumber. Pure.

use std::sync::LazyLock;

use super::PROFESSIONS;
use crate::words::analysis;

/// What some people do, with the stems of its words.
struct Work {
    verbs: Vec<String>,
    /// The things for which the names hold; none for any.
    things: Vec<String>,
    names: Vec<&'static str>,
}

static WORKS: LazyLock<Vec<Work>> = LazyLock::new(|| {
    let lines = PROFESSIONS.lines().filter(|line| !line.starts_with('#'));
    let works = lines.filter_map(|line| {
        let (work, names) = line.split_once(" -> ")?;
        let (verbs, things) = work.split_once(" : ").unwrap_or((work, ""));
        Some(Work {
            verbs: stems(verbs),
            things: stems(things),
            names: names.split(" = ").map(str::trim).collect(),
        })
    });
    works.collect()
});

/// What those are called who do some work, such as "fixes the tap". The names for this thing come before the names for any.
pub fn professions(work: &str) -> Vec<&'static str> {
    let said = stems(work);
    let Some((verb, things)) = said.split_first() else {
        return Vec::new();
    };
    let does = |known: &&Work| {
        let has_thing = || known.things.iter().any(|thing| things.contains(thing));
        known.verbs.contains(verb) && (known.things.is_empty() || has_thing())
    };
    let (of_any, of_thing): (Vec<&Work>, Vec<&Work>) = WORKS
        .iter()
        .filter(does)
        .partition(|known| known.things.is_empty());
    let mut names: Vec<&'static str> = Vec::new();
    for name in of_thing.into_iter().chain(of_any).flat_map(|known| &known.names) {
        if !names.contains(name) {
            names.push(*name);
        }
    }
    names
}

fn stems(text: &str) -> Vec<String> {
    analysis::stems(text).into_iter().map(|(_, stem)| stem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_has_verbs_and_names() {
        let lines = PROFESSIONS.lines().filter(|line| !line.starts_with('#'));
        let count = lines.filter(|line| !line.is_empty()).count();
        assert_eq!(WORKS.len(), count);
        let is_whole = |work: &Work| !work.verbs.is_empty() && work.names.iter().all(|name| !name.is_empty());
        assert!(WORKS.iter().all(is_whole));
    }

    #[test]
    fn people_are_named_after_their_work() {
        for (work, name) in [
            ("fixes our outboards", Some("mechanic")),
            ("fixing the tap", Some("plumber")),
            ("does our books", Some("accountant")),
            ("swept the chimney", None),
            ("sweeps the chimney", Some("chimney sweep")),
            ("insures the boats", Some("insurance")),
            ("sweeps the yard", None),
            ("won the race", None),
            ("", None),
        ] {
            assert_eq!(professions(work).first().copied(), name, "{work}");
        }
    }
}
