//! The check of calls that would replace the text of a file. Every planned call passes it, whatever chose the tool: rules, a reply, a
//! form or a language model. It looks at the file, so no wording of a request gets around it.

use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;
use serde_json::{Value, json};
use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::ReplacedText;
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, CONTENT, PATH, Toolbox};
use super::declined;
use super::paths::file_name;
use crate::conversation::ahead::CallAhead;
use crate::conversation::answer;
use crate::conversation::caller::ToolCaller;
use crate::conversation::offer::Submission;
use crate::conversation::parts::Surroundings;
use crate::conversation::state::{PlannedCall, Routed};
use crate::router::index::document::ToolDocument;
use crate::router::wording::request;
use troupe_models::pattern::constant;
use troupe_runtime::Deadline;

const READ_WITHIN: Duration = Duration::from_secs(5);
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
/// "create a file …", "write a new note …"
static NEW_FILE: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:add|create|make|new|start|\w+ (?:a new|another))\b"));

/// Marks the calls that replace text.
pub async fn mark(
    calls: &mut [PlannedCall],
    request: &str,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
) {
    for call in calls.iter_mut().filter(|call| call.may_change) {
        let request = call.question.as_deref().unwrap_or(request);
        call.replaces = replaced(call, request, around, caller).await;
    }
}

/// The routing with its calls marked. Rules may have misread the request, so an unrequested replacement always needs an approval.
pub async fn checked(
    routed: Routed,
    request: &str,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
) -> Routed {
    let Routed::Calls(mut calls) = routed else {
        return routed;
    };
    mark(&mut calls, request, around, caller).await;
    for call in &mut calls {
        let Some(replaced) = call.replaces.as_ref().filter(|replaced| !replaced.requested) else {
            continue;
        };
        let request = call.question.as_deref().unwrap_or(request);
        if replaced.certain && NEW_FILE.is_match(request::core(request)) {
            let file = escape_markdown(&replaced.file);
            return declined(format!(
                "{file} already exists, so I changed nothing. Choose another name, or say “write \"…\" to {file}, replacing its content”."
            ));
        }
        if call.approval == Approval::Auto {
            call.approval = Approval::Ask;
        }
    }
    Routed::Calls(calls)
}

/// The text that a call replaces; nothing if the call writes no whole file, or if no text is lost.
async fn replaced(
    call: &PlannedCall,
    request: &str,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
) -> Option<ReplacedText> {
    let route = &call.route;
    let tool = around.router.tool(&route.server, &route.tool, around.principal)?;
    let argument = |names| route.arguments.get(abilities::name_of(&tool, names)?)?.as_str();
    let (path, written) = (argument(PATH)?, argument(CONTENT).unwrap_or_default());
    let toolbox = Toolbox::of(around.router.tools(around.principal));
    let writes_file = toolbox.ability(&tool.server, &tool.name) == Some(Ability::WriteFile);
    if !writes_file && !tool.description.to_lowercase().contains("overwrit") {
        return None;
    }
    let call = async |ability, path: &str| {
        let tool = toolbox.at(&tool.server, ability);
        let tool = tool.filter(|tool| around.policy.of(tool) == Approval::Auto)?;
        ask(&tool, path, around, caller).await
    };
    let certain = match call(Ability::ReadFile, path).await {
        Some(result) if !answer::is_error(&result) => {
            let text = result["content"][0]["text"].as_str();
            if text.is_some_and(|text| written.contains(text.trim())) {
                return None;
            }
            true
        }
        // A file that cannot be read, for example because of its size, still has a description.
        Some(_) => match call(Ability::DescribeFile, path).await {
            Some(result) if answer::is_error(&result) => return None,
            _ => false,
        },
        None => false,
    };
    Some(ReplacedText {
        file: file_name(path).to_owned(),
        certain,
        requested: is_requested(request, file_name(path), written),
    })
}

/// The server's result for a file; nothing if the server could not be asked.
async fn ask(
    reader: &ToolDocument,
    path: &str,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
) -> Option<Value> {
    let arguments = abilities::arguments(reader, &[(PATH, json!(path))])?;
    let (names, deadline) = (
        (&*reader.server, reader.name.as_str()),
        Deadline::within(READ_WITHIN),
    );
    let call = CallAhead::make(names, arguments, around, caller, deadline).await;
    call.outcome.ok()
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
