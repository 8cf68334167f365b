//! Which files of a folder belong to a collection, by patterns in the syntax of `.gitignore`. Pure.

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use unicode_normalization::UnicodeNormalization;

use crate::error::CliError;

/// Recycle bins and snapshots of Windows, Synology and QNAP, and the package folders of JavaScript and Python.
const DEFAULT_EXCLUDES: [&str; 11] = [
    "$RECYCLE.BIN/",
    "$Recycle.Bin/",
    "RECYCLER/",
    "#recycle/",
    "#snapshot/",
    "@eaDir/",
    "@Recycle/",
    "@Recently-Snapshot/",
    "node_modules/",
    "bower_components/",
    "site-packages/",
];

pub(super) struct FileFilter {
    excluded: Gitignore,
    included: Gitignore,
}

impl Default for FileFilter {
    fn default() -> Self {
        Self {
            excluded: Gitignore::empty(),
            included: Gitignore::empty(),
        }
    }
}

impl FileFilter {
    pub fn new(has_default_excludes: bool, exclude: &[String], include: &[String]) -> Result<Self, CliError> {
        let defaults = if has_default_excludes {
            DEFAULT_EXCLUDES.as_slice()
        } else {
            &[]
        };
        Ok(Self {
            // A later pattern wins, so `!node_modules` undoes a default.
            excluded: compile(
                "--exclude",
                defaults.iter().copied().chain(exclude.iter().map(String::as_str)),
            )?,
            included: compile("--include", include.iter().map(String::as_str))?,
        })
    }

    pub fn excludes(&self, path: &str, is_folder: bool) -> bool {
        self.excluded.matched(path, is_folder).is_ignore()
    }

    /// Whether a file belongs although its extension is not that of a document.
    pub fn includes(&self, path: &str) -> bool {
        self.included.matched_path_or_any_parents(path, false).is_ignore()
    }
}

/// The stored patterns, then the added ones: a new pattern must not publish what an earlier one left out. An empty pattern starts anew.
pub(super) fn merge_patterns(stored: &[String], added: &[String]) -> Vec<String> {
    let mut patterns = stored.to_vec();
    for pattern in added {
        if pattern.is_empty() {
            patterns.clear();
        } else {
            patterns.retain(|known| known != pattern);
            patterns.push(pattern.clone());
        }
    }
    patterns
}

fn compile<'a>(option: &str, patterns: impl Iterator<Item = &'a str>) -> Result<Gitignore, CliError> {
    let invalid =
        |error: ignore::Error| CliError::Usage(format!("{option} needs a pattern as in .gitignore: {error}"));
    let mut builder = GitignoreBuilder::new("");
    builder.allow_unclosed_class(false);
    for pattern in patterns {
        // Git would take these for a comment, and for a pattern that matches nothing.
        let line = if pattern.starts_with('#') {
            format!("\\{pattern}")
        } else if let Some(rest) = pattern.strip_prefix("./") {
            format!("/{rest}")
        } else {
            pattern.to_owned()
        };
        builder
            .add_line(None, &line.nfc().collect::<String>())
            .map_err(invalid)?;
    }
    builder.build().map_err(invalid)
}
