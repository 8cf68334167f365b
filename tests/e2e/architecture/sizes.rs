//! The sizes of crates, folders and files.

use std::fs;

use crate::sources::{crates, root, sources, sources_of_crates};

/// What size limits count: neither comments nor blank lines.
fn lines_of_code(text: &str, comment: &str) -> usize {
    let lines = text.lines().map(str::trim);
    lines
        .filter(|line| !line.is_empty() && !line.starts_with(comment))
        .count()
}

/// A larger crate is too slow to compile, and does more than one job.
#[test]
fn crates_stay_small() {
    for folder in crates("") {
        // Rules grow one failing sentence at a time unless something stops them. Free wording is the job of a language model.
        let lines_max = if folder == "actors/assistant/phrasebook" {
            16_900
        } else {
            32_000
        };
        let sources = sources(&format!("{folder}/src"));
        let lines: usize = sources.iter().map(|(_, code)| lines_of_code(code, "//")).sum();
        assert!(lines <= lines_max, "{folder} has {lines} lines of code");
    }
    let data = fs::read_dir(root().join("actors/assistant/phrasebook/sentences")).expect("a folder");
    let texts = data
        .flatten()
        .map(|file| fs::read_to_string(file.path()).expect("a text"));
    let lines: usize = texts.map(|text| lines_of_code(&text, "#")).sum();
    assert!(lines <= 3_400, "the sentences have {lines} lines");
}

#[test]
fn folders_stay_readable() {
    let sources = [
        "actors/assistant",
        "actors/access",
        "actors/calls",
        "actors/servers",
        "node",
    ];
    let sources = sources.map(sources_of_crates).concat();
    for (path, _) in &sources {
        let beside = sources
            .iter()
            .filter(|(other, _)| other.parent() == path.parent());
        assert!(
            beside.count() <= 26,
            "the folder of {} wants subfolders",
            path.display()
        );
    }
}

#[test]
fn files_stay_readable() {
    for (path, code) in sources_of_crates("") {
        let lines = lines_of_code(&code, "//");
        assert!(
            lines <= 800,
            "{} has {lines} lines of code: divide its job",
            path.display()
        );
    }
}
