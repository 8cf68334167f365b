//! `isWithin`, the function of conditions that compares normalised paths. Pure: links are not followed.
//!
//! Troupe does not know how a server reads a path. The function answers only if all usual readings agree, and fails otherwise,
//! which denies the call under allow rules and deny rules alike.

use cel::common::ast::{CallExpr, Expr, LiteralValue};
use cel::extractors::This;
use cel::{ExecutionError, Value};
use percent_encoding::percent_decode_str;
use unicode_normalization::UnicodeNormalization;

use super::condition::{Condition, calls_in};

pub(super) const IS_WITHIN: &str = "isWithin";

/// Whether a condition calls `startsWith` on what looks like a path.
pub fn compares_paths_as_text(condition: &str) -> bool {
    let is_of_path = |call: &&CallExpr| {
        let mut operands = call.args.iter().chain(call.target.as_deref());
        call.func_name == "startsWith"
            && operands.any(|operand| match &operand.expr {
                Expr::Literal(LiteralValue::String(text)) => {
                    let text: &str = text.inner();
                    text.starts_with(['/', '\\'])
                        || text.starts_with("./")
                        || text.starts_with("~/")
                        || drive_of(text).is_some()
                }
                Expr::Select(select) => select.field.to_lowercase().contains("path"),
                _ => false,
            })
    };
    Condition::compile(condition)
        .is_ok_and(|condition| calls_in(&condition.expression).iter().any(is_of_path))
}

/// `paths.isWithin(folders)`, each a text or a list of texts: true if every path is in one of the folders, false if none is.
pub(super) fn is_within(This(paths): This<Value>, folders: Value) -> Result<bool, ExecutionError> {
    let answer = texts_of(&paths).zip(texts_of(&folders));
    let answer =
        answer.and_then(|(paths, folders)| agreed(paths.iter().map(|path| is_in_any(path, &folders))));
    answer.ok_or_else(|| {
        ExecutionError::function_error(IS_WITHIN, "the paths cannot be compared with certainty")
    })
}

fn texts_of(value: &Value) -> Option<Vec<&str>> {
    fn text(value: &Value) -> Option<&str> {
        match value {
            Value::String(text) => Some(text.as_str()),
            _ => None,
        }
    }
    match value {
        Value::List(list) if !list.is_empty() => list.iter().map(text).collect(),
        value => Some(vec![text(value)?]),
    }
}

/// The answer, if there is at least one and all are the same.
fn agreed(mut answers: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let first = answers.next()??;
    answers.all(|answer| answer == Some(first)).then_some(first)
}

fn is_in_any(path: &str, folders: &[&str]) -> Option<bool> {
    let answers: Vec<Option<bool>> = folders.iter().map(|folder| is_in(path, folder)).collect();
    if answers.contains(&Some(true)) {
        Some(true)
    } else {
        agreed(answers.into_iter())
    }
}

/// Whether a path is a folder or below it; `None` if that depends on the server.
fn is_in(path: &str, folder: &str) -> Option<bool> {
    let decoded = percent_decode_str(path).decode_utf8_lossy();
    let trimmed = path.trim_matches(|c: char| c.is_whitespace() || matches!(c, '"' | '\''));
    let mut texts = vec![path, &*decoded, trimmed];
    texts.dedup();
    let is_windows = drive_of(folder).is_some() || folder.starts_with(r"\\");
    let choices: &[bool] = if is_windows { &[true] } else { &[false, true] };
    let mut answers = Vec::new();
    for &splits_at_backslash in choices {
        for &ignores_case in choices {
            let reading = PathInterpretation {
                is_windows,
                splits_at_backslash,
                ignores_case,
            };
            let (root, folder) = reading.normalised(folder)?;
            for text in &texts {
                let (own_root, path) = reading.normalised(text)?;
                // The start of a relative path, or of one without a drive, is known only to the server.
                let is_comparable = own_root == root || (root.len() > 1 && own_root.len() > 1);
                answers.push(is_comparable.then(|| own_root == root && path.starts_with(&folder)));
            }
        }
    }
    agreed(answers.into_iter())
}

/// One way in which servers and file systems read a path.
struct PathInterpretation {
    is_windows: bool,
    splits_at_backslash: bool,
    /// Also ignores how accents are composed, as macOS does.
    ignores_case: bool,
}

impl PathInterpretation {
    /// The root (empty for a relative path, `/`, `//` or a drive) and the names below it.
    fn normalised(&self, path: &str) -> Option<(String, Vec<String>)> {
        if path.is_empty() || path.starts_with(['~', '$']) || path.contains(char::is_control) {
            return None;
        }
        let mut path = if self.ignores_case {
            path.to_lowercase().nfc().collect()
        } else {
            path.to_owned()
        };
        if self.splits_at_backslash {
            path = path.replace('\\', "/");
        }
        let root = match drive_of(&path) {
            Some(drive) if self.is_windows => drive,
            _ if self.is_windows && path.starts_with("//") => "//",
            _ if path.starts_with('/') => "/",
            _ => "",
        };
        let mut names = Vec::new();
        for name in path[root.len()..].split('/') {
            match name {
                "" | "." => {}
                // Not above the start of a relative path, or the share of a network path.
                ".." if (root.is_empty() && names.is_empty()) || (root == "//" && names.len() <= 2) => {
                    return None;
                }
                ".." => drop(names.pop()),
                // A URL, or a drive.
                _ if root.is_empty() && names.is_empty() && name.contains(':') => return None,
                // Windows has several spellings for such names.
                _ if self.is_windows && (name.ends_with(['.', ' ']) || name.contains([':', '?'])) => {
                    return None;
                }
                name => names.push(name.to_owned()),
            }
        }
        Some((root.to_owned(), names))
    }
}

/// The `C:\` or `C:/` at the start of a path.
fn drive_of(path: &str) -> Option<&str> {
    let drive = path.get(..3)?;
    matches!(drive.as_bytes(), [letter, b':', b'/' | b'\\'] if letter.is_ascii_alphabetic()).then_some(drive)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_within_a_folder_only_if_every_reading_says_so() {
        let cases: [(&str, Option<bool>, &[&str]); 10] = [
            (
                "/shared/",
                Some(true),
                &[
                    "/shared",
                    "/shared/a b/100%.txt",
                    "//shared/./a//b",
                    "/x/../shared/a",
                    "/../shared/..a",
                    r"/shared/a\b",
                ],
            ),
            (
                "/shared",
                Some(false),
                &[
                    "/",
                    "/shared-other/a",
                    "/shared/../private/a",
                    "/shared/a/../..",
                    "/x/shared",
                ],
            ),
            (
                "/shared",
                None,
                &[
                    "",
                    "shared/a",
                    "../shared/a",
                    "~/a",
                    "file:///shared/a",
                    r"C:\shared\a",
                    r"/shared/..\private",
                    r"\shared\a",
                    "/shared/%2e%2e/private",
                    "/Shared/a",
                    "/shared/.. ",
                    "/shared/a\0",
                ],
            ),
            ("/caf\u{e9}", None, &["/cafe\u{301}/a"]),
            (r"C:\Shared", Some(true), &[r"c:\shared\a", "C:/Shared/a"]),
            (r"C:\Shared", Some(false), &[r"C:\Shared\..\a", r"D:\Shared\a"]),
            (
                r"C:\Shared",
                None,
                &[r"\Shared\a", r"C:Shared\a", r"C:\Shared.\a", r"\\?\C:\Shared\a"],
            ),
            ("docs", Some(true), &["docs/a", "./docs/a"]),
            ("docs", Some(false), &["docs/../src/a"]),
            ("docs", None, &["/docs/a", "../repo/docs/a"]),
        ];
        for (folder, expected, paths) in cases {
            for path in paths {
                assert_eq!(is_in(path, folder), expected, "{path:?} in {folder:?}");
            }
        }
    }

    #[test]
    fn a_comparison_of_paths_as_text_is_noticed() {
        for (condition, expected) in [
            ("arguments.target.startsWith('/shared/')", true),
            ("arguments.files.all(file, !file.startsWith('C:/data'))", true),
            ("arguments.filePath.startsWith('docs')", true),
            ("arguments.branch.startsWith('feature/')", false),
            ("arguments.path.isWithin('/shared')", false),
        ] {
            assert_eq!(compares_paths_as_text(condition), expected, "{condition}");
        }
    }
}
