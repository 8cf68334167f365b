//! `settings.md`, from `cluster.toml` and its comments.

use std::fmt::Write as _;

use super::{compare_or_write, in_repository, inline};

/// Returns the comment that has been gathered, as Markdown, and empties it.
fn take(comment: &mut String) -> String {
    let text = std::mem::take(comment);
    let paragraphs: Vec<String> = text.trim().split("\n\n").map(inline).collect();
    paragraphs.join("\n\n")
}

#[test]
fn the_page_has_every_setting() {
    let file = std::fs::read_to_string(in_repository("cluster.toml")).unwrap();
    // The first line is the title of the file.
    let (_, file) = file.split_once('\n').unwrap();
    let mut page = String::new();
    let mut comment = String::new();
    // A section that exists only if it is added, such as `[secrets.corp]`, stands in a comment.
    let mut is_example = false;
    for line in file.lines() {
        if line.starts_with("# [") && line.ends_with(']') && !line[2..].contains(' ') {
            is_example = true;
        }
        let line = match line.strip_prefix("# ") {
            Some(uncommented) if is_example => uncommented,
            _ => line,
        };
        if line.is_empty() {
            is_example = false;
            if page.is_empty() {
                page = format!("# Settings\n\n{}\n", take(&mut comment));
            }
        } else if let Some(text) = line.strip_prefix('#') {
            // The name of a flag ends its line, without a full stop.
            let text = match text.split_once("Flag: ") {
                Some((before, flag)) => format!("{before}Flag: `{flag}`."),
                None => text.to_owned(),
            };
            let _ = writeln!(comment, "{text}");
        } else if line.starts_with('[') {
            let mut name = line.trim_matches(['[', ']']);
            if is_example {
                name = name.split('.').next().unwrap();
            }
            let _ = write!(page, "\n## {name}\n\n{}\n\n", take(&mut comment));
        } else {
            let _ = writeln!(page, "- `{line}`: {}", take(&mut comment));
        }
    }
    compare_or_write("settings.md", "cluster.toml", &page);
}
