//! The pages of `docs/reference`, made from the code: one file for each page. `schema` lists the fields of a JSON schema.
//!
//! The tests compare the pages with the code. `TROUPE_TEST_WRITE=1 cargo test -p troupe reference::` writes them.

mod commands;
mod errors;
// Other systems lack some metrics of the process.
#[cfg(target_os = "linux")]
mod metrics;
mod routes;
mod schema;
mod sentences;
mod settings;
mod setup_file;
mod tools;
mod warnings;
mod web_types;

use std::path::{Path, PathBuf};

const WRITE: &str = "TROUPE_TEST_WRITE=1 cargo test -p troupe reference::";

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Compares a page with its file, or writes the file. A comment before the first section names the source.
fn compare_or_write(file: &str, source: &str, page: &str) {
    let (introduction, sections) = page.split_once("\n## ").unwrap();
    let page = format!("{introduction}\n<!-- Generated from {source}: {WRITE} -->\n\n## {sections}");
    compare_or_write_file(&format!("docs/reference/{file}"), source, &page);
}

fn compare_or_write_file(file: &str, source: &str, page: &str) {
    let path = in_repository(file);
    if std::env::var_os("TROUPE_TEST_WRITE").is_some() {
        std::fs::write(path, page).unwrap();
        return;
    }
    assert!(
        std::fs::read_to_string(path).is_ok_and(|written| written == page),
        "{file} differs from {source}; to write it, run: {WRITE}"
    );
}

/// A text of the program as one line of Markdown. Only its backticks are markup.
fn inline(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    let characters: Vec<char> = words.join(" ").chars().collect();
    let is_in_word = |at: usize| characters.get(at).is_some_and(|c| c.is_alphanumeric());
    let mut line = String::new();
    let mut is_code = false;
    for (at, &character) in characters.iter().enumerate() {
        let is_markup = match character {
            '\\' | '<' | '*' | '~' | '$' => true,
            '_' => !(at > 0 && is_in_word(at - 1) && is_in_word(at + 1)),
            _ => false,
        };
        if is_markup && !is_code {
            line.push('\\');
        }
        if character == '`' {
            is_code = !is_code;
        }
        line.push(character);
    }
    line
}

/// As [`inline`], with a full stop: clap removes it, and descriptions in schemas often have none.
fn sentence(text: &str) -> String {
    let mut line = inline(text);
    if !line.is_empty() && !line.ends_with(['.', '?', ':']) {
        line.push('.');
    }
    line
}

/// As [`inline`], for a table.
fn cell(text: &str) -> String {
    inline(text).replace('|', "\\|")
}

/// Names as code, with commas between them.
fn code_list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
    names.join(", ")
}

#[test]
fn only_backticks_are_markup() {
    assert_eq!(
        cell("<NAME> or `<a>|*`,\n  test-* in _ms and age_ms"),
        r"\<NAME> or `<a>\|*`, test-\* in \_ms and age_ms"
    );
}
