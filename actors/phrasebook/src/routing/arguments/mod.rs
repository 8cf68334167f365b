//! The built-in planner: follows the tool's schema and takes only what the question says.
//!
//! It never guesses: an optional argument is left out unless the question supports it, a required one that is not in
//! the question is asked for. Simple requests to simple tools are what it is good at; messy ones are what a configured
//! endpoint is for.
//!
//! # Layout
//! - [`entities`]: what the question mentions, with [`place`] and [`moment`]
//! - [`role`]: what a parameter wants, by its name, format and description
//! - [`text`]: free text: the word beside "table", what follows "search for"
//! - [`phrase`]: free text that nothing names: identifiers, proper names, what the question is about
//! - [`dictation`]: text that is taken down as it was said; `object`: what a request to change something is about
//! - `person`, `place_phrase`: names of people and places; [`mention`]: repositories, channels, kinds of files
//! - `number`: which number is whose; `subject`: words for what the tool is about, which are no values
//! - `filler`: parameter by parameter, each mention used once
//! - [`usage`]: what of the question is used
//! - here: the plan as a whole, and how to ask for what is missing

pub mod dictation;
pub mod entities;
mod filler;
pub mod mention;
mod number;
mod object;
mod person;
pub mod phrase;
mod place_phrase;
pub mod role;
mod subject;
pub mod text;
pub mod usage;

use futures::future::BoxFuture;
use serde_json::{Value, json};
use troupe_protocol::routing::PlannerKind;

use super::planner::source::ValueSource;
use super::planner::{Filled, Plan, PlanRequest, Planner, repair};
use crate::english::moment;
use crate::english::request::is_request;
use filler::Filler;
use role::Role;
use troupe_assistant::tools::schema::{self, Parameter, ValueKind};
use troupe_assistant::words::analysis;
use troupe_assistant::words::places as place;
use usage::Usage;

/// The planner that is always there.
#[derive(Debug, Clone, Copy, Default)]
pub struct RulesPlanner;

impl Planner for RulesPlanner {
    fn kind(&self) -> PlannerKind {
        PlannerKind::Rules
    }

    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan> {
        Box::pin(async move { plan(request) })
    }
}

/// Fills by rules; takes microseconds.
pub fn plan(request: PlanRequest<'_>) -> Plan {
    read(request).0
}

/// As [`plan`], with how the arguments use the question.
pub fn read(request: PlanRequest<'_>) -> (Plan, Usage) {
    let input_schema = request.tool.input_schema.read();
    let parameters = schema::parameters(&input_schema);
    let mut filler = Filler::new(request);
    let unknown_place = filler.unknown_place();
    // Specific parameters choose first: a URL before "any text".
    let mut order: Vec<(Role, &Parameter<'_>)> = parameters
        .iter()
        .map(|p| (role::of(p, request.tool), p))
        .collect();
    order.sort_by_key(|(role, parameter)| (role.generality(), !parameter.required));
    // "A meeting in Room 4": the place is no reason to ask for a time zone.
    let takes_places = order.iter().any(|(role, _)| *role == Role::Place);
    let mut missing: Vec<&Parameter<'_>> = Vec::new();
    let mut lost_place = None;
    for (role, parameter) in order {
        if filler.fill(role, parameter, &parameters) {
            continue;
        }
        // Without the place, a tool would answer for another one.
        let lost = unknown_place
            .as_ref()
            .filter(|_| role == Role::TimeZone && !takes_places);
        if parameter.required || lost.is_some() {
            missing.push(parameter);
        }
        lost_place = lost_place.or(lost);
    }
    // What the others have left may be enough to tell now.
    missing.retain(|parameter| !filler.fill(role::of(parameter, request.tool), parameter, &parameters));
    let (mut filled, usage) = filler.finish();
    in_schema_order(&mut filled, &parameters);
    // "In Atlantis and Paris": the answer is for one of them.
    let has_zone = || {
        let mut sources = filled.sources.iter();
        sources.any(|(_, source)| matches!(source, ValueSource::TimeZone { .. }))
    };
    if let Some(place) = unknown_place.as_ref().filter(|_| !takes_places && has_zone()) {
        filled.note = Some(format!("the time zone of “{}” is unknown", place.text));
    }
    if missing.is_empty() {
        return (repair::without_faults(request.tool, filled), usage);
    }
    let names = missing
        .iter()
        .map(|parameter| parameter.name.to_owned())
        .collect();
    let question = match lost_place {
        Some(place) => format!(
            "I don't know the time zone of {}. Please name a larger city near it, or a time zone such as Europe/Paris.",
            place.text
        ),
        None => ask_for(&missing),
    };
    let plan = Plan::Missing {
        filled,
        names,
        question,
    };
    (plan, usage)
}

/// Reads a person's reply to [`ask_for`] as the value of one parameter: all of it, where any text will do.
pub fn read_reply(request: PlanRequest<'_>, name: &str) -> Option<Value> {
    /// What may stand before the value.
    const INTRODUCTIONS: &[&str] = &[
        "it is called ",
        "it's called ",
        "it is ",
        "it's ",
        "that is ",
        "that's ",
        "call it ",
        "name it ",
        "let's say ",
        "make it ",
        "i mean ",
        "please ",
    ];
    let input_schema = request.tool.input_schema.read();
    let parameters = schema::parameters(&input_schema);
    let parameter = parameters.iter().find(|parameter| parameter.name == name)?;
    let role = role::of(parameter, request.tool);
    let reply = request.question.trim();
    let is_any_text = role == Role::Text && parameter.kind == ValueKind::Text && parameter.choices.is_empty();
    if !is_any_text {
        let mut filler = Filler::new(request);
        if filler.fill(role, parameter, &parameters) {
            return filler.filled.arguments.get(name).cloned();
        }
    }
    let lower = reply.to_ascii_lowercase();
    let is_introduced =
        |introduction: &&&str| lower.starts_with(**introduction) && !text::takes_messages(name);
    let introduction = INTRODUCTIONS.iter().find(is_introduced);
    let said = introduction.map_or(reply, |introduction| &reply[introduction.len()..]);
    let said = match person::is_wanted(parameter) && said.to_ascii_lowercase().starts_with("for ") {
        true => &said["for ".len()..],
        false => said,
    };
    // The folder itself, and the one above it.
    if role == Role::Path && matches!(said, "." | "..") {
        return Some(json!(said));
    }
    let plain = said.trim_matches(['"', '\'', '`', '.', ' ']);
    match parameter.kind {
        // A path has no blanks, unless it is quoted or the name of something new.
        ValueKind::Text
            if role == Role::Path
                && plain.contains(' ')
                && plain == said
                && !names_new_path(request, name) =>
        {
            None
        }
        ValueKind::Text if role == Role::Url && plain.contains('.') && !plain.contains(' ') => {
            Some(json!(format!("https://{plain}")))
        }
        ValueKind::Text if !role.takes_any_text() => None,
        ValueKind::Text | ValueKind::Other if !plain.is_empty() && parameter.choices.is_empty() => {
            Some(json!(plain))
        }
        ValueKind::Array if !plain.is_empty() => Some(Value::Array(
            plain.split(',').map(|item| json!(item.trim())).collect(),
        )),
        ValueKind::Boolean => match plain.to_lowercase().as_str() {
            "yes" | "y" | "true" | "on" => Some(json!(true)),
            "no" | "n" | "false" | "off" => Some(json!(false)),
            _ => None,
        },
        _ => None,
    }
}

/// Whether a reply may name a new file or folder: the tool creates one, and the reply is short and no request.
pub fn names_new_path(request: PlanRequest<'_>, parameter: &str) -> bool {
    const WORDS_MAX: usize = 4;
    let has = |name: &str, words: &[&str]| {
        let name = analysis::spaced(name).to_lowercase();
        name.split(' ').any(|word| words.contains(&word))
    };
    let reply = request.question;
    has(&request.tool.name, &["create", "make", "mkdir", "write"])
        && !has(parameter, &["repo", "repository", "source"])
        && reply.split_whitespace().count() <= WORDS_MAX
        && !reply.contains(['/', '\\', '?'])
        && !is_request(reply)
}

fn in_schema_order(filled: &mut Filled, parameters: &[Parameter<'_>]) {
    let place = |name: &str| parameters.iter().position(|parameter| parameter.name == name);
    filled.sources.sort_by_key(|(argument, _)| place(argument));
    let mut pairs: Vec<(String, Value)> = std::mem::take(&mut filled.arguments).into_iter().collect();
    pairs.sort_by_key(|(name, _)| place(name));
    filled.arguments = pairs.into_iter().collect();
}

/// How to ask for these parameters.
pub fn ask_for_names(input_schema: &Value, names: &[String]) -> String {
    let parameters = schema::parameters(input_schema);
    let missing: Vec<&Parameter<'_>> = parameters
        .iter()
        .filter(|parameter| names.iter().any(|name| name == parameter.name))
        .collect();
    ask_for(&missing)
}

fn ask_for(missing: &[&Parameter<'_>]) -> String {
    let wanted: Vec<String> = missing.iter().map(|parameter| described(parameter)).collect();
    let is_plain = |text: &String| !text.contains([',', '(']);
    match wanted.split_last() {
        Some((last, others)) if !others.is_empty() && wanted.iter().all(is_plain) => {
            format!("Please tell me {} and {last}.", others.join(", "))
        }
        _ => format!("Please tell me {}.", wanted.join("; ")),
    }
}

fn described(parameter: &Parameter<'_>) -> String {
    let name = analysis::spaced(parameter.name).to_lowercase();
    let mut text = format!("the {name}");
    let description = parameter.description.trim().trim_end_matches('.');
    if !description.is_empty() && description.len() <= 200 {
        text.push_str(&format!(" ({description})"));
    }
    if !parameter.choices.is_empty() && parameter.choices.len() <= 8 {
        let choices: Vec<String> = parameter.choices.iter().map(|choice| plain(choice)).collect();
        text.push_str(&format!(", one of {}", choices.join(", ")));
    }
    text
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests;
