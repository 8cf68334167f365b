//! Files of one type: "find all markdown files", "which PDFs do I have?"

use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;

use super::abilities::{self, Ability, PATH, PATTERN, Toolbox};
use super::question::Question;
use super::{files, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use troupe_models::pattern::constant;

/// Names of types, with their extensions. Each extension names its type too.
const TYPES: [(&str, &str); 8] = [
    ("excel", "xlsx"),
    ("javascript", "js"),
    ("markdown", "md"),
    ("powerpoint", "pptx"),
    ("python", "py"),
    ("rust", "rs"),
    ("text", "txt"),
    ("typescript", "ts"),
];
/// Extensions that people use as the name of the type.
const EXTENSIONS: [&str; 15] = [
    "css", "csv", "docx", "html", "jpg", "json", "log", "pdf", "png", "sql", "toml", "xml", "yaml", "yml",
    "zip",
];

static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:find|list|search for|show)(?: me)?(?: all)?(?: of)?(?: (?:my|our|the))?|(?:are there|do (?:i|we) have) any|what|which) \*?(\.)?([a-z0-9]+?)(?: files|s)(?: (?:are there|do (?:i|we) have))?$",
    )
});

/// The search for the files of the type that a message names, in the only folder of a server.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let extension = extension(question.text)?;
    let search = toolbox.first(Ability::SearchFiles)?;
    let (mut steps, root) = files::only_root(&search.server, toolbox, lookup).await?;
    let pattern = match files::takes_globs(&search) {
        true => format!("**/*.{extension}"),
        false => format!(".{extension}"),
    };
    let arguments = abilities::arguments(&search, &[(PATH, json!(root)), (PATTERN, json!(pattern))])?;
    steps.push((search, arguments));
    Some(steps::calls(steps, files::SUBJECT, &lookup.around))
}

fn extension(message: &str) -> Option<String> {
    let found = ASKED.captures(message)?;
    let name = found[2].to_lowercase();
    // "Show the logs" and "show my texts" may be for other servers.
    if !found[0].to_lowercase().contains(" files") && !matches!(name.as_str(), "csv" | "pdf") {
        return None;
    }
    let named = TYPES
        .iter()
        .find(|(of, extension)| *of == name || *extension == name);
    let is_extension = found.get(1).is_some() || EXTENSIONS.contains(&name.as_str());
    named
        .map(|(_, extension)| (*extension).to_owned())
        .or(is_extension.then_some(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_of_files_is_read() {
        for (message, expected) in [
            ("find all markdown files", Some("md")),
            ("which PDFs do I have", Some("pdf")),
            ("list my *.ods files", Some("ods")),
            ("are there any json files", Some("json")),
            ("show the logs", None),
            ("list all my files", None),
            ("show the largest files", None),
        ] {
            assert_eq!(extension(message).as_deref(), expected, "{message}");
        }
    }
}
