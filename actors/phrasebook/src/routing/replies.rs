//! Reads a reply as the arguments that Troupe asked for. A new request takes precedence. Pure.

use std::ops::Range;

use serde_json::Value;

use super::choice;
use crate::english::request;
use crate::routing::arguments::role::{self, Role};
use crate::routing::arguments::usage::Usage;
use crate::routing::arguments::{self as rules, text};
use crate::routing::planner::{Arguments, Plan, PlanRequest};
use crate::routing::route::evidence;
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::schema::{self, Parameter, ValueKind};

/// From this number of words beside a value on, a reply is a new request: "git log of /srv/app".
const OTHER_TERMS_MIN: usize = 2;

/// What a reply is.
#[derive(Debug, Clone, PartialEq)]
pub enum Reply {
    Values(Arguments),
    /// A new request.
    Request,
    /// A value, but none that fits.
    Unreadable,
}

/// Whether free text is asked for, such as a title or a message.
pub fn asks_for_text(tool: &ToolDocument, missing: &[String]) -> bool {
    let input_schema = tool.input_schema.read();
    let parameters = schema::parameters(&input_schema);
    parameters
        .iter()
        .any(|parameter| missing.iter().any(|name| name == parameter.name) && is_text(parameter, tool))
}

/// Whether a reply says more than a value for the tool: "weather in Oslo" is more than a place.
pub fn says_more(request: PlanRequest<'_>) -> bool {
    let (_, usage) = rules::read(request);
    !evidence::asked_terms(request.question, &usage).is_empty()
}

fn is_text(parameter: &Parameter<'_>, tool: &ToolDocument) -> bool {
    parameter.kind == ValueKind::Text
        && parameter.choices.is_empty()
        && role::of(parameter, tool) == Role::Text
}

/// Reads a reply, which is the question of `request`, as these arguments.
pub fn read(request: PlanRequest<'_>, input_schema: &Value, missing: &[String]) -> Reply {
    let parameters = schema::parameters(input_schema);
    let wanted: Vec<&Parameter<'_>> = parameters
        .iter()
        .filter(|parameter| missing.iter().any(|name| name == parameter.name))
        .collect();
    let Some(first) = wanted.first() else {
        return Reply::Request;
    };
    let reply = request.question;
    let texts: Vec<&str> = wanted
        .iter()
        .filter(|parameter| is_text(parameter, request.tool))
        .map(|parameter| parameter.name)
        .collect();
    let takes_messages = texts.iter().any(|name| text::takes_messages(name));
    let is_dismissal = false && first.kind != ValueKind::Boolean;
    let is_question = reply.ends_with('?') && !takes_messages;
    if is_dismissal || is_question || (request::is_question(reply) && !takes_messages) {
        return Reply::Request;
    }
    // "Yes" answers no question for a name or a path.
    let takes_yes = |parameter: &&Parameter<'_>| {
        parameter.kind == ValueKind::Boolean
            || !parameter.choices.is_empty()
            || text::takes_messages(parameter.name)
    };
    if choice::consent(reply).is_some() && !wanted.iter().any(takes_yes) {
        return Reply::Unreadable;
    }
    let (plan, usage) = rules::read(request);
    let names_new_path = matches!(missing, [only] if rules::names_new_path(request, only));
    if texts.is_empty() && !names_new_path && evidence::asked_terms(reply, &usage).len() >= OTHER_TERMS_MIN {
        return Reply::Request;
    }
    if let [only] = missing {
        return match rules::read_reply(request, only) {
            Some(value) => Reply::Values([(only.clone(), value)].into_iter().collect()),
            None if request::is_request(reply) => Reply::Request,
            None => Reply::Unreadable,
        };
    }
    let mut values = typed_values(plan, &wanted, &texts);
    let rest = beside_values(reply, &usage);
    match texts.as_slice() {
        [] => {}
        [only] if !rest.is_empty() => {
            values.insert((*only).to_owned(), rest.into());
        }
        several if values.is_empty() => {
            let parts: Vec<&str> = reply.split([';', '\n']).map(str::trim).collect();
            let parts = if parts.len() == several.len() {
                parts
            } else {
                vec![reply]
            };
            values.extend(
                several
                    .iter()
                    .zip(parts)
                    .map(|(name, part)| ((*name).to_owned(), part.into())),
            );
        }
        _ => {}
    }
    match values.is_empty() {
        true => Reply::Unreadable,
        false => Reply::Values(values),
    }
}

/// Dates, numbers, addresses and the like.
fn typed_values(plan: Plan, wanted: &[&Parameter<'_>], texts: &[&str]) -> Arguments {
    let (Plan::Filled(filled) | Plan::Missing { filled, .. }) = plan else {
        return Arguments::new();
    };
    let is_given = |name: &str| {
        let mut sources = filled.sources.iter();
        sources.any(|(argument, source)| argument == name && source.is_given())
    };
    let is_typed = |name: &String| {
        wanted.iter().any(|parameter| parameter.name == name)
            && !texts.contains(&name.as_str())
            && is_given(name)
    };
    let arguments = filled.arguments.clone().into_iter();
    arguments.filter(|(name, _)| is_typed(name)).collect()
}

/// What stands beside the values in a reply: "*Li Chen*, from 3 to 5 March".
fn beside_values(reply: &str, usage: &Usage) -> String {
    const LITTLE: [&str; 9] = [
        "from", "on", "at", "for", "to", "until", "and", "between", "starting",
    ];
    let mut rest = reply.to_owned();
    let mut values: Vec<&Range<usize>> = usage.values.iter().collect();
    values.sort_by_key(|value| std::cmp::Reverse(value.start));
    for value in values {
        rest.replace_range((*value).clone(), " ");
    }
    let words: Vec<&str> = rest.split_whitespace().collect();
    let is_little = |word: &&&str| {
        let word = word.trim_matches(|c: char| !c.is_alphanumeric()).to_lowercase();
        word.is_empty() || LITTLE.contains(&word.as_str())
    };
    let begin = words.iter().take_while(is_little).count();
    let end = words.len() - words[begin..].iter().rev().take_while(is_little).count();
    words[begin..end]
        .join(" ")
        .trim_matches([',', ';', '.', ' '])
        .to_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::routing::planner::PlanContext;
    use troupe_assistant::tools::document::ToolHints;

    fn read_as(reply: &str, missing: &[&str]) -> Reply {
        let input_schema = json!({"type": "object", "properties": {
            "repo_path": {"type": "string"},
            "employee": {"type": "string"},
            "subject": {"type": "string"},
            "body": {"type": "string"},
            "start_date": {"type": "string", "format": "date"},
            "end_date": {"type": "string", "format": "date"},
        }, "required": missing});
        let tool = ToolDocument {
            server: "s".into(),
            name: "do_it".to_owned(),
            title: None,
            description: String::new(),
            input_schema: input_schema.clone().into(),
            hints: ToolHints::default(),
        };
        let request = PlanRequest {
            question: reply,
            tool: &tool,
            context: &PlanContext::default(),
            now: &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap(),
            within: std::time::Duration::ZERO,
        };
        let missing: Vec<String> = missing.iter().map(|name| (*name).to_owned()).collect();
        read(request, &input_schema, &missing)
    }

    fn values(values: Value) -> Reply {
        Reply::Values(values.as_object().unwrap().clone())
    }

    #[test]
    fn a_reply_is_taken_whole() {
        assert_eq!(
            read_as("Li Chen", &["employee"]),
            values(json!({"employee": "Li Chen"}))
        );
        assert_eq!(
            read_as("it's in /srv/app", &["repo_path"]),
            values(json!({"repo_path": "/srv/app"}))
        );
        assert_eq!(
            read_as("At noon?", &["body"]),
            values(json!({"body": "At noon?"}))
        );
        assert_eq!(
            read_as(
                "Li Chen, from 3 to 5 March",
                &["employee", "start_date", "end_date"]
            ),
            values(json!({"start_date": "2027-03-03", "end_date": "2027-03-05", "employee": "Li Chen"}))
        );
        assert_eq!(
            read_as("Lunch; See you at noon", &["subject", "body"]),
            values(json!({"subject": "Lunch", "body": "See you at noon"}))
        );
    }

    #[test]
    fn a_value_alone_says_no_more() {
        let input_schema = json!({"type": "object", "properties": {"repo_path": {"type": "string"}}});
        let tool = ToolDocument {
            server: "s".into(),
            name: "do_it".to_owned(),
            title: None,
            description: String::new(),
            input_schema: input_schema.into(),
            hints: ToolHints::default(),
        };
        let says_more = |question| {
            says_more(PlanRequest {
                question,
                tool: &tool,
                context: &PlanContext::default(),
                now: &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap(),
                within: std::time::Duration::ZERO,
            })
        };
        assert!(!says_more("/srv/app") && says_more("weather in /srv/app"));
    }

    #[test]
    fn a_new_folder_may_have_a_name_with_blanks() {
        let input_schema =
            json!({"type": "object", "properties": {"path": {"type": "string"}}, "required": ["path"]});
        let read_for = |name: &str, reply: &str| {
            let tool = ToolDocument {
                server: "s".into(),
                name: name.to_owned(),
                title: None,
                description: String::new(),
                input_schema: input_schema.clone().into(),
                hints: ToolHints::default(),
            };
            let request = PlanRequest {
                question: reply,
                tool: &tool,
                context: &PlanContext::default(),
                now: &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap(),
                within: std::time::Duration::ZERO,
            };
            read(request, &input_schema, &["path".to_owned()])
        };
        assert_eq!(
            read_for("create_directory", "holiday 2027"),
            values(json!({"path": "holiday 2027"}))
        );
        assert_eq!(
            read_for("create_directory", "summer photos"),
            values(json!({"path": "summer photos"}))
        );
        assert_eq!(read_for("list_directory", "."), values(json!({"path": "."})));
        assert_eq!(read_for("list_directory", "summer photos"), Reply::Request);
        assert_eq!(read_for("create_directory", "list my files"), Reply::Request);
    }

    #[test]
    fn a_new_request_wins_and_what_does_not_fit_is_asked_for_again() {
        for (reply, missing) in [
            ("forget it", "employee"),
            ("git log of /srv/app", "repo_path"),
            ("what time is it in Oslo?", "employee"),
            ("show the open issues", "subject"),
        ] {
            assert_eq!(read_as(reply, &[missing]), Reply::Request, "{reply}");
        }
        for (reply, missing) in [("git status", "repo_path"), ("soon", "start_date")] {
            assert_ne!(
                read_as(reply, &[missing]),
                values(json!({missing: reply})),
                "{reply}"
            );
        }
        assert_eq!(read_as("soon", &["start_date"]), Reply::Unreadable);
        for missing in ["repo_path", "employee", "subject"] {
            assert_eq!(read_as("yes, please", &[missing]), Reply::Unreadable, "{missing}");
        }
        assert_eq!(read_as("Yes", &["body"]), values(json!({"body": "Yes"})));
    }
}
