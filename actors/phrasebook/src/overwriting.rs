//! The check of calls that would replace the text of a file. Every planned call passes it, whatever chose the tool: rules, a reply, a
//! form or a language model. It looks at the file, so no wording of a request gets around it.

use std::sync::LazyLock;

use futures::future::OptionFuture;
use regex::Regex;
use serde_json::json;
use troupe_assistant::tools::form::Submission;
use troupe_protocol::conversation::ReplacedText;
use troupe_protocol::routing::Route;

use crate::asking::Tools;
use crate::asking::abilities::{self, Ability, CONTENT, PATH};
use crate::english::request;
use troupe_models::pattern::constant;

/// Stand for the file and for the written text in a request.
const FILE: &str = "\u{fffc}";
const TEXT: &str = "\u{fffb}";

/// "overwrite FILE with TEXT", "write TEXT to FILE, replacing its content". The whole request must match: any other word may be a
/// condition or a negation.
static REPLACES_FILE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?x)^(?:(?:and|content|file|in|into|my|please|put|save|text|the|to|with|write|\x{fffc}|\x{fffb})\ )*
        (?:overwrit|replac)(?:e|ing)(?:\ (?:all|contents?|entire|everything|existing|file|in|its?|my|of|old|text|the|whole))*
        (?:\ \x{fffc}(?:\ (?:by|content|please|text|the|with|\x{fffb}))*)?$",
    )
});

/// The text that a call replaces; nothing if the call writes no whole file, or if no text is lost.
pub async fn replaced(route: &Route, request: &str, tools: &Tools<'_>) -> Option<ReplacedText> {
    let tool = tools.node.tool(&route.server, &route.tool)?;
    let argument = |names| route.arguments.get(abilities::name_of(&tool, names)?)?.as_str();
    let (path, written) = (argument(PATH)?, argument(CONTENT).unwrap_or_default());
    if abilities::ability_of(&tool) != Some(Ability::WriteFile)
        && !tool.description.to_lowercase().contains("overwrit")
    {
        return None;
    }
    let values = [(PATH, json!(path))];
    let (reader, describer) = (
        tools.at(&tool.server, Ability::ReadFile),
        tools.at(&tool.server, Ability::DescribeFile),
    );
    let certain = match OptionFuture::from(reader.map(|reader| tools.read(reader, &values))).await {
        Some(Ok(read))
            if read.result["content"][0]["text"].is_string() && written.contains(read.text().trim()) =>
        {
            return None;
        }
        Some(Ok(_)) => true,
        // A file that cannot be read, for example because of its size, still has a description.
        Some(Err(unread)) if unread.is_of_tool => {
            match OptionFuture::from(describer.map(|describer| tools.read(describer, &values))).await {
                Some(Err(unread)) if unread.is_of_tool => return None,
                _ => false,
            }
        }
        _ => false,
    };
    let file = path.rsplit(['/', '\\']).next().unwrap_or(path);
    Some(ReplacedText {
        file: file.to_owned(),
        certain,
        requested: is_requested(request, file, written),
    })
}

/// Whether a request says that the file's text is to be replaced. In doubt it does not.
fn is_requested(request: &str, file: &str, written: &str) -> bool {
    // The person has typed the call itself.
    if Submission::read(request, |_, _| false).is_some() {
        return true;
    }
    let marked = |text: &str| text.replace(file, FILE);
    let request = marked(request::core(request));
    let request = request.replacen(
        &marked(written),
        &format!(" {TEXT} "),
        usize::from(!written.is_empty()),
    );
    let words = request.split_whitespace().map(|word| match word.contains(FILE) {
        true => FILE.to_owned(),
        false => word
            .trim_matches(['"', '\'', '“', '”', ',', '.', ':', '!'])
            .to_lowercase(),
    });
    let words: Vec<String> = words.filter(|word| !word.is_empty()).collect();
    REPLACES_FILE.is_match(&words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_to_replace_the_file_counts() {
        for (request, written, expected) in [
            ("overwrite log.txt with three", "three", true),
            (
                "Replace the whole text of notes/log.txt with \"not now\"",
                "not now",
                true,
            ),
            ("write three to log.txt, replacing its content.", "three", true),
            (
                r#"files/write_file {"path":"log.txt","content":"three"}"#,
                "three",
                true,
            ),
            ("write three in log.txt", "three", false),
            (
                "write three to log.txt, if it is empty, overwrite it",
                "three",
                false,
            ),
            ("write three to log.txt, refuse to overwrite", "three", false),
            ("write three to log.txt but don't overwrite it", "three", false),
            (
                "write three to log.txt without replacing the text",
                "three",
                false,
            ),
            ("replace two with three in log.txt", "three", false),
            (
                "write \"overwrite log.txt\" in log.txt",
                "overwrite log.txt",
                false,
            ),
            ("overwrite a.txt and write three in log.txt", "three", false),
        ] {
            assert_eq!(is_requested(request, "log.txt", written), expected, "{request}");
        }
    }
}
