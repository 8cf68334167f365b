//! Errors in the configuration: the place, the value, and what is valid.

use std::{ops::Range, path::Path};

use troupe_protocol::text::line_and_column;

use crate::wording::{describe_fault, unknown_setting};

/// An invalid configuration. `Display` is one line for people.
#[derive(Debug, thiserror::Error, PartialEq)]
pub enum ConfigError {
    /// The file could not be read.
    #[error("cannot read the configuration file {file}: {reason}")]
    Unreadable {
        /// The path as given.
        file: String,
        reason: String,
    },
    /// The file is not TOML, or contains an unknown or invalid setting.
    #[error("{file}:{line}:{column}: {what}")]
    Wrong {
        /// The path as given.
        file: String,
        /// Counted from 1.
        line: usize,
        /// Counted from 1, in characters.
        column: usize,
        /// The setting, its value, and what is allowed.
        what: String,
    },
    /// A `TROUPE_…` variable is unknown or invalid.
    #[error("environment variable {name} {what}")]
    Environment {
        name: String,
        /// What is wrong, and what is valid; continues the sentence after the name.
        what: String,
    },
    /// A flag is invalid, or two settings contradict each other.
    #[error("{0}")]
    Conflict(String),
}

impl ConfigError {
    /// Adds the place in the file to a TOML error.
    pub(super) fn in_file(file: &Path, text: &str, error: &toml::de::Error) -> Self {
        let span = error.span().unwrap_or(0..0);
        let (line, column) = line_and_column(text, span.start);
        let what = describe(text, span, error.message());
        Self::Wrong {
            file: file.display().to_string(),
            line,
            column,
            what,
        }
    }
}

/// `edge.listen is "nowhere", but must be …`, or only the message if the error concerns no setting.
fn describe(text: &str, span: Range<usize>, message: &str) -> String {
    const VALUE_BYTES_MAX: usize = 80;
    let setting = Assignment::at(text, span.start);
    let section = setting.as_ref().and_then(|setting| setting.section);
    if let Some(unknown) = unknown_setting(message, section) {
        return unknown;
    }
    let path = setting.map(|setting| setting.path());
    let message = describe_fault(message, path.as_deref());
    let is_rule = message.starts_with("must ");
    let is_shown =
        |value: &&str| !value.is_empty() && value.len() <= VALUE_BYTES_MAX && !value.contains('\n');
    match (path, text.get(span).filter(is_shown)) {
        (Some(path), Some(value)) if is_rule => format!("{path} is {value}, but {message}"),
        (Some(path), None) if is_rule => format!("{path} {message}"),
        (Some(path), _) => format!("cannot read {path}: {message}"),
        (None, _) if is_rule => format!("this setting {message}"),
        (None, _) => message,
    }
}

/// The line that sets a value, and its section.
struct Assignment<'a> {
    section: Option<&'a str>,
    line: &'a str,
}

impl<'a> Assignment<'a> {
    fn at(text: &'a str, offset: usize) -> Option<Self> {
        let line_start = text.get(..offset)?.rfind('\n').map_or(0, |newline| newline + 1);
        let line = text[line_start..].lines().next()?.trim();
        if !line.contains('=') {
            return None;
        }
        let section = text[..line_start].lines().rev().find_map(|line| {
            // [section] or [[section]]
            let header = line.trim().strip_prefix('[')?.trim_start_matches('[');
            header.split(']').next()
        });
        Some(Self { section, line })
    }

    /// `edge.tls.key_file`
    fn path(&self) -> String {
        let key = self.line.split('=').next().unwrap_or_default().trim();
        let section = self.section.map(|section| format!("{section}."));
        format!("{}{key}", section.unwrap_or_default())
    }
}
