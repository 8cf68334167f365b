//! The check of calls that would replace the text of a file. Every planned call passes it, whatever chose the tool: rules, a reply, a
//! form or a language model. It looks at the file, so no wording of a request gets around it.

use futures::future::OptionFuture;
use serde_json::json;
use troupe_protocol::conversation::ReplacedText;
use troupe_protocol::routing::Route;
use troupe_tools::form::FormSubmission;

use crate::asking::Tools;
use crate::asking::abilities::{self, Ability, CONTENT, PATH};
use crate::files::{asks_to_replace, folders};

/// The text that a call replaces; nothing if the call writes no whole file, or if no text is lost.
pub async fn replaced(route: &Route, request: &str, tools: &Tools<'_>) -> Option<ReplacedText> {
    let tool = tools.node.tool(&route.server, &route.tool)?;
    let argument = |names| route.arguments.get(abilities::name_of(&tool, names)?)?.as_str();
    let path = argument(PATH)?;
    let written = argument(CONTENT).unwrap_or_default();
    let writes = abilities::ability_of(&tool) == Some(Ability::WriteFile);
    if route.why == folders::WHY_CHANGED || !(writes || tool.description.to_lowercase().contains("overwrit"))
    {
        return None;
    }
    let values = [(PATH, json!(path))];
    let ask = |ability| {
        OptionFuture::from(
            tools
                .at(&tool.server, ability)
                .map(|tool| tools.read(tool, &values)),
        )
    };
    let certain = match ask(Ability::ReadFile).await {
        Some(Ok(read)) => {
            let text = read.result["content"][0]["text"].as_str();
            text.is_none_or(|text| !written.contains(text.trim()))
                .then_some(true)?
        }
        // A file that cannot be read, for example because of its size, still has a description.
        Some(Err(unread)) if unread.is_of_tool => match ask(Ability::DescribeFile).await {
            Some(Err(unread)) if unread.is_of_tool => return None,
            _ => false,
        },
        _ => false,
    };
    Some(ReplacedText {
        file: folders::own_name(path).to_owned(),
        certain,
        requested: is_requested(request, folders::own_name(path), written),
    })
}

/// Whether a request says that the file's text is to be replaced, or is the call itself. In doubt it does not.
fn is_requested(request: &str, file: &str, written: &str) -> bool {
    FormSubmission::read(request, |_, _| false).is_some() || asks_to_replace(request, file, written)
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
            (
                "overwrite log.txt with three if it is empty",
                "three if it is empty",
                false,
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
