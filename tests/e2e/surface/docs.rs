//! The manual's pages are short, its links lead somewhere, and texts use standard terms. `examples` runs its
//! commands.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// Phrases that stand for a standard term, or hide who acts; and what to write instead.
const PHRASES: [(&str, &str); 12] = [
    ("nobody", "name the person, program or state"),
    ("whoever", "name the person or program"),
    ("somebody", "name the person or program"),
    ("left alone", "circuit open, paused"),
    ("told once", "shown only once"),
    ("cannot be had", "is not available"),
    ("gone on with", "resumed"),
    ("de-register", "remove"),
    ("made anew", "created again"),
    ("begun anew", "restarted"),
    ("for whom", "name the reader"),
    ("to whom", "name the recipient"),
];

/// A page covers one task. The pages of the reference have no limit.
const PAGE_WORDS_MAX: usize = 1_200;
const README_WORDS_MAX: usize = 600;

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(path: &str) -> (PathBuf, String) {
    (
        root().join(path),
        std::fs::read_to_string(root().join(path)).unwrap(),
    )
}

fn pages_in(folder: &str) -> Vec<(PathBuf, String)> {
    let files = std::fs::read_dir(root().join(folder)).unwrap().flatten();
    let names = files.map(|file| file.file_name().into_string().unwrap());
    let names = names.filter(|name| name.ends_with(".md"));
    let mut pages: Vec<_> = names.map(|name| read(&format!("{folder}/{name}"))).collect();
    pages.sort();
    pages
}

/// The pages of the manual that are written by hand, with their texts.
pub fn manual() -> Vec<(PathBuf, String)> {
    [vec![read("README.md")], pages_in("docs")].concat()
}

/// All pages with their texts.
fn pages() -> Vec<(PathBuf, String)> {
    [
        manual(),
        pages_in("docs/reference"),
        vec![read("ARCHITECTURE.md"), read("CHANGELOG.md")],
    ]
    .concat()
}

#[test]
fn the_readme_and_each_page_are_short() {
    let words = |page: &str| page.split_whitespace().count();
    for (path, page) in pages_in("docs") {
        let count = words(&page);
        assert!(
            count <= PAGE_WORDS_MAX,
            "{} has {count} words; split the page by task",
            path.display()
        );
    }
    let readme = words(&read("README.md").1);
    assert!(readme <= README_WORDS_MAX, "README.md has {readme} words");
}

#[test]
fn the_changelog_begins_with_this_release() {
    let (release, _) = env!("CARGO_PKG_VERSION").rsplit_once('.').unwrap();
    let (_, changelog) = read("CHANGELOG.md");
    let first = changelog.lines().find_map(|line| line.strip_prefix("## "));
    assert_eq!(first, Some(release));
}

#[test]
fn the_contents_list_every_page() {
    let (contents_path, contents) = read("docs/README.md");
    let listed: Vec<PathBuf> = links(&contents)
        .map(|link| root().join("docs").join(link))
        .collect();
    for (path, _) in [pages_in("docs"), pages_in("docs/reference")].concat() {
        assert!(
            listed.contains(&path) || path == contents_path,
            "docs/README.md does not list {}",
            path.display()
        );
    }
}

/// What a release has changed belongs in CHANGELOG.md.
#[test]
fn only_the_upgrade_page_names_releases() {
    // A figure such as "0.2 to 0.3 ms" has a unit.
    let is_release = |words: &&[&str]| {
        let is_version = words[0].len() == 3 && words[0].starts_with("0.");
        is_version && !words.iter().any(|word| ["s", "ms"].contains(word))
    };
    for (path, page) in manual() {
        let prose: String = page.split("```").step_by(2).collect();
        let words = prose.split_whitespace();
        let words: Vec<&str> = words
            .map(|word| word.trim_matches(['.', ',', ';', ':', '(', ')', '*']))
            .collect();
        let named = words.windows(4).find(is_release);
        assert_eq!(
            named.is_some(),
            path.ends_with("upgrade.md"),
            "{}: {named:?}",
            path.display()
        );
    }
}

/// The anchors of a page's headings, as GitHub makes them.
fn anchors(page: &str) -> HashSet<String> {
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let anchor = |heading: &str| {
        let text = heading.trim_start_matches('#').trim().to_lowercase();
        let kept = text.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
        kept.map(|c| if c == ' ' { '-' } else { c }).collect()
    };
    headings.map(anchor).collect()
}

/// The targets of a page's links.
fn links(page: &str) -> impl Iterator<Item = &str> {
    let after = page.split("](").skip(1);
    after.filter_map(|rest| rest.split([')', '\n']).next())
}

#[test]
fn links_lead_somewhere() {
    let mut checked = 0;
    for (path, page) in pages() {
        for link in links(&page).filter(|link| !link.contains("://") && !link.starts_with("mailto:")) {
            checked += 1;
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => path.clone(),
                _ => path.parent().unwrap().join(file),
            };
            assert!(target.exists(), "{}: {link} does not exist", path.display());
            if !anchor.is_empty() && target.extension().is_some_and(|extension| extension == "md") {
                let anchors = anchors(&std::fs::read_to_string(&target).unwrap());
                assert!(
                    anchors.contains(anchor),
                    "{}: no heading for {link}",
                    path.display()
                );
            }
        }
    }
    assert!(checked > 60, "only {checked} links were found");
}

#[test]
fn paths_in_the_architecture_exist() {
    let page = std::fs::read_to_string(root().join("ARCHITECTURE.md")).unwrap();
    let literals = page.split('`').skip(1).step_by(2);
    let folders = ["actors/", "node/", "protocol/", "tests/"];
    let is_path = |literal: &&str| folders.iter().any(|folder| literal.starts_with(folder));
    let paths: Vec<&str> = literals.filter(is_path).collect();
    assert!(paths.len() > 40, "only {} paths were found", paths.len());
    for path in paths {
        assert!(
            root().join(path).exists(),
            "ARCHITECTURE.md: {path} does not exist"
        );
    }
}

/// Texts of several words in quotes, outside of comments.
fn quoted(line: &str) -> String {
    if line.trim_start().starts_with("//") {
        return String::new();
    }
    let literals = line.split('"').skip(1).step_by(2);
    let texts: Vec<&str> = literals.filter(|literal| literal.contains(' ')).collect();
    texts.join(" ")
}

fn source_files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap().flatten() {
        let path = entry.path();
        let name = entry.file_name().into_string().unwrap();
        let is_other = name.contains("tests") || name.contains(".test.") || name == "wire";
        match () {
            () if is_other => {}
            () if path.is_dir() => source_files(&path, found),
            () if [".rs", ".svelte"].iter().any(|end| name.ends_with(end)) => found.push(path),
            () => {}
        }
    }
}

#[test]
fn texts_use_standard_terms() {
    let mut texts: Vec<(PathBuf, usize, String)> = Vec::new();
    for (path, page) in pages() {
        texts.extend(numbered(&path, &page).map(|(path, number, line)| (path, number, line.to_owned())));
    }
    let mut sources = Vec::new();
    for folder in [
        "actors/access",
        "actors/assistant/builtin",
        "actors/assistant/conversation",
        "actors/assistant/documents",
        "actors/assistant/glazyr",
        "actors/assistant/router",
        "actors/assistant/tool_calls",
        "actors/assistant/tools",
        "actors/assistant/words",
        "actors/calls",
        "actors/certificates",
        "actors/cluster/src",
        "actors/assistant/provider_registry",
        "actors/assistant/multimodal/src",
        "actors/monitoring",
        "actors/servers",
        "actors/setup",
        "actors/maintenance/backup",
        "actors/telemetry/src",
        "node/client",
        "node/config/src",
        "node/edge",
        "node/machine",
        "node/src",
        "web/src",
    ] {
        source_files(&root().join(folder), &mut sources);
    }
    for path in sources {
        let text = std::fs::read_to_string(&path).unwrap();
        let text = text.split("#[cfg(test)]").next().unwrap();
        let is_rust = path.extension().is_some_and(|extension| extension == "rs");
        let is_help = ["node/client", "node/src/cli"]
            .iter()
            .any(|folder| path.starts_with(root().join(folder)));
        texts.extend(numbered(&path, text).map(|(path, number, line)| {
            let read = match line.trim_start() {
                help if is_help && help.starts_with("///") => help.to_owned(),
                line if is_rust => quoted(line),
                line if ["//", "/*", "*"].iter().any(|comment| line.starts_with(comment)) => String::new(),
                line => line.to_owned(),
            };
            (path, number, read)
        }));
    }
    let settings = std::fs::read_to_string(root().join("cluster.toml")).unwrap();
    let settings_path = root().join("cluster.toml");
    texts.extend(
        numbered(&settings_path, &settings).map(|(path, number, line)| (path, number, line.to_owned())),
    );

    let mut found = Vec::new();
    for (path, number, line) in &texts {
        let line = line.to_lowercase();
        for (phrase, instead) in PHRASES.iter().filter(|(phrase, _)| line.contains(phrase)) {
            found.push(format!("{}:{number}: \"{phrase}\" ({instead})", path.display()));
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

fn numbered<'t>(path: &Path, text: &'t str) -> impl Iterator<Item = (PathBuf, usize, &'t str)> {
    let path = path.to_owned();
    text.lines()
        .enumerate()
        .map(move |(index, line)| (path.clone(), index + 1, line))
}
