//! Rules for the code that clippy cannot check.

use std::fs;
use std::path::PathBuf;

use regex::Regex;

use crate::sources::{assert_absent, crates, sources, sources_of_crates, without_comments};

#[test]
fn no_task_is_without_an_owner() {
    for (path, code) in sources_of_crates("") {
        let code = without_comments(&code);
        let lines: Vec<&str> = code.lines().collect();
        for (number, line) in lines
            .iter()
            .enumerate()
            .filter(|(_, line)| line.contains("tokio::spawn("))
        {
            let owned = line.contains("AbortOnDropHandle::new(");
            let excused = lines[number.saturating_sub(6)..number]
                .iter()
                .any(|line| line.contains("disallowed_methods"));
            assert!(
                owned || excused,
                "{}: {line:?} has no owner and gives no reason",
                path.display()
            );
        }
    }
}

/// Trees of one name would be one tree: records of two kinds in it, and neither kind's reader could read the other's.
#[test]
fn no_two_replicated_trees_have_one_name() {
    let mut named: Vec<(String, PathBuf)> = Vec::new();
    for (path, code) in sources_of_crates("actors") {
        let declared = code.lines().filter_map(|line| {
            let (name, value) = line.split_once("const ")?.1.split_once(": &str = \"")?;
            name.ends_with("TREE").then(|| value.split('"').next())?
        });
        for name in declared {
            let other = named.iter().find(|(taken, _)| taken == name);
            assert!(
                other.is_none(),
                "{} and {other:?} have one name: {name}",
                path.display()
            );
            named.push((name.to_owned(), path.clone()));
        }
    }
    assert!(named.len() > 5, "{named:?}: the test would hold nothing");
}

/// clippy has no lints for these two. The phrasebook and the readers of files are frozen.
#[test]
fn statements_are_plain() {
    let two_values =
        Regex::new(r"let \([a-z_0-9, ]+\) =\s+\([^(),;]*(\([^()]*\)[^(),;]*)*,").expect("a pattern");
    assert!(two_values.is_match("let (mut a, b) = (c.d(1, 2), e);"));
    assert!(!two_values.is_match("let (a, b) = (0..9).zip(c, d);"));
    let is_frozen = |folder: &String| folder.ends_with("/phrasebook") || folder.ends_with("/reading");
    for folder in crates("").into_iter().filter(|folder| !is_frozen(folder)) {
        let folder = format!("{folder}/src");
        assert_absent(&folder, &[".filter(|_|"], "use `if` for a condition");
        for (path, code) in sources(&folder) {
            let found = two_values.find(&code).map(|found| found.as_str());
            assert_eq!(found, None, "{}: use one `let` for each value", path.display());
        }
    }
}

/// The convention is in docs/development.md.
#[test]
fn unit_tests_are_in_modules_named_tests() {
    for (path, _) in sources_of_crates("") {
        let text = fs::read_to_string(&path).expect("a readable file");
        for test_only in text.split("#[cfg(test)]\n").skip(1) {
            let mut items = test_only.lines().map(str::trim_start);
            let item = items.find(|line| !line.starts_with("#[")).unwrap_or_default();
            let module = item
                .split_once("mod ")
                .map(|(_, name)| name.trim_end_matches([' ', ';', '{']));
            assert!(
                module.is_none_or(|name| name == "tests"),
                "{}: move {item:?} into `tests`",
                path.display()
            );
        }
    }
}
