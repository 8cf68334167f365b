//! Descriptors that every client can read. Pure.
//!
//! SDKs refuse a whole list for one invalid entry. In a merged list this would hide the tools of all servers, so each descriptor
//! is checked against the schema of the client's generation of the protocol. A valid descriptor keeps its bytes. A member with an
//! obvious meaning is repaired (no `inputSchema`: no arguments), an invalid optional member is removed, and a descriptor that
//! stays invalid is left out.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::string_of;
use troupe_protocol::mcp::{Era, ListKind};

/// A schema for arguments that says nothing about them.
const ANY_OBJECT: &str = r#"{"type":"object"}"#;

/// What a value must be.
enum ValueShape {
    Text,
    Flag,
    WholeNumber,
    /// Between 0 and 1.
    Fraction,
    /// A date and time with an offset, in the form of ISO 8601.
    Time,
    OneOf(&'static [&'static str]),
    Object(&'static [MemberRule]),
    /// Invalid elements are removed.
    List(&'static ValueShape),
    /// A JSON Schema of an object.
    Schema,
}

/// A member of an object, and whether it must be there.
struct MemberRule(&'static str, ValueShape, MemberPresence);

#[derive(Clone, Copy, PartialEq, Eq)]
enum MemberPresence {
    Required,
    /// Removed if it is invalid.
    Optional,
    /// Optional, but its content matters: an invalid value is removed only if it is empty.
    Kept,
}
use MemberPresence::{Kept, Optional, Required};

const ICONS: ValueShape = ValueShape::List(&ValueShape::Object(&[
    MemberRule("src", ValueShape::Text, Required),
    MemberRule("mimeType", ValueShape::Text, Optional),
    MemberRule("sizes", ValueShape::List(&ValueShape::Text), Optional),
    MemberRule("theme", ValueShape::OneOf(&["light", "dark"]), Optional),
]));
/// An object that clients do not read.
const OBJECT: ValueShape = ValueShape::Object(&[]);
const ANNOTATIONS: ValueShape = ValueShape::Object(&[
    MemberRule(
        "audience",
        ValueShape::List(&ValueShape::OneOf(&["user", "assistant"])),
        Optional,
    ),
    MemberRule("priority", ValueShape::Fraction, Optional),
    MemberRule("lastModified", ValueShape::Time, Optional),
]);

const TOOL: ValueShape = ValueShape::Object(&[
    MemberRule("name", ValueShape::Text, Required),
    MemberRule("title", ValueShape::Text, Optional),
    MemberRule("description", ValueShape::Text, Optional),
    MemberRule("inputSchema", ValueShape::Schema, Required),
    MemberRule("outputSchema", OBJECT, Optional),
    MemberRule(
        "annotations",
        ValueShape::Object(&[
            MemberRule("title", ValueShape::Text, Optional),
            MemberRule("readOnlyHint", ValueShape::Flag, Optional),
            MemberRule("destructiveHint", ValueShape::Flag, Optional),
            MemberRule("idempotentHint", ValueShape::Flag, Optional),
            MemberRule("openWorldHint", ValueShape::Flag, Optional),
        ]),
        Optional,
    ),
    MemberRule(
        "execution",
        ValueShape::Object(&[MemberRule(
            "taskSupport",
            ValueShape::OneOf(&["forbidden", "optional", "required"]),
            Optional,
        )]),
        Optional,
    ),
    MemberRule("icons", ICONS, Optional),
    MemberRule("_meta", OBJECT, Optional),
]);
const PROMPT: ValueShape = ValueShape::Object(&[
    MemberRule("name", ValueShape::Text, Required),
    MemberRule("title", ValueShape::Text, Optional),
    MemberRule("description", ValueShape::Text, Optional),
    MemberRule(
        "arguments",
        ValueShape::List(&ValueShape::Object(&[
            MemberRule("name", ValueShape::Text, Required),
            MemberRule("title", ValueShape::Text, Optional),
            MemberRule("description", ValueShape::Text, Optional),
            MemberRule("required", ValueShape::Flag, Optional),
        ])),
        Kept,
    ),
    MemberRule("icons", ICONS, Optional),
    MemberRule("_meta", OBJECT, Optional),
]);
const RESOURCE: ValueShape = ValueShape::Object(&[
    MemberRule("uri", ValueShape::Text, Required),
    MemberRule("name", ValueShape::Text, Required),
    MemberRule("title", ValueShape::Text, Optional),
    MemberRule("description", ValueShape::Text, Optional),
    MemberRule("mimeType", ValueShape::Text, Optional),
    MemberRule("size", ValueShape::WholeNumber, Optional),
    MemberRule("annotations", ANNOTATIONS, Optional),
    MemberRule("icons", ICONS, Optional),
    MemberRule("_meta", OBJECT, Optional),
]);
const RESOURCE_TEMPLATE: ValueShape = ValueShape::Object(&[
    MemberRule("uriTemplate", ValueShape::Text, Required),
    MemberRule("name", ValueShape::Text, Required),
    MemberRule("title", ValueShape::Text, Optional),
    MemberRule("description", ValueShape::Text, Optional),
    MemberRule("mimeType", ValueShape::Text, Optional),
    MemberRule("annotations", ANNOTATIONS, Optional),
    MemberRule("icons", ICONS, Optional),
    MemberRule("_meta", OBJECT, Optional),
]);

/// A repaired value, `None` if the value is valid as it is, or what is wrong with it.
type RepairedValue = Result<Option<String>, String>;

/// A descriptor as clients of this generation can read it.
///
/// # Errors
/// What is wrong with a descriptor that cannot be repaired.
pub fn conforming<'a>(kind: ListKind, client: Era, descriptor: &'a RawValue) -> Result<Cow<'a, str>, String> {
    let readable = edit::with_valid_escapes(descriptor.get());
    let completed = completed(kind, client, &readable);
    let text = completed.map_or(readable, Cow::Owned);
    let shape = match kind {
        ListKind::Tools => &TOOL,
        ListKind::Prompts => &PROMPT,
        ListKind::Resources => &RESOURCE,
        ListKind::ResourceTemplates => &RESOURCE_TEMPLATE,
    };
    let raw: &RawValue = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let repaired = check(shape, raw)?;
    Ok(repaired.map_or(text, Cow::Owned))
}

/// Adds required members whose absence has an obvious meaning, and removes an output schema that older clients cannot read.
fn completed(kind: ListKind, client: Era, text: &str) -> Option<String> {
    let raw: &RawValue = serde_json::from_str(text).ok()?;
    let is_absent = |key: &str| edit::member(raw, key).is_none_or(|value| value.get() == "null");
    let mut edits = ObjectEdits::default();
    match kind {
        ListKind::Tools => {
            if is_absent("inputSchema") {
                edits.set.push(("inputSchema", ANY_OBJECT.into()));
            }
            // Before 2026-07-28 structured content was an object; since then any schema is allowed.
            let output = if client == Era::Legacy {
                edit::member(raw, "outputSchema")
            } else {
                None
            };
            match output.map(|schema| (describes_object(schema), check_schema(schema))) {
                None | Some((true, Ok(None))) => {}
                Some((true, Ok(Some(repaired)))) => edits.set.push(("outputSchema", repaired.into())),
                Some(_) => edits.remove.push("outputSchema"),
            }
        }
        ListKind::Resources | ListKind::ResourceTemplates if is_absent("name") => {
            let address = match kind {
                ListKind::Resources => "uri",
                _ => "uriTemplate",
            };
            edits.set.push(("name", edit::member(raw, address)?.get().into()));
        }
        _ => {}
    }
    let has_edits = !edits.set.is_empty() || !edits.remove.is_empty();
    has_edits.then(|| edit::with_members(raw, &edits)).flatten()
}

/// The tools of a result of `tools/list` without output schemas that older clients cannot read, as a JSON array; `None` if there
/// are none of these.
pub fn tools_for_legacy(result: &RawValue) -> Option<String> {
    if !result.get().contains("outputSchema") {
        return None;
    }
    let tools: Vec<&RawValue> = serde_json::from_str(edit::member(result, "tools")?.get()).ok()?;
    let is_foreign =
        |tool: &RawValue| edit::member(tool, "outputSchema").is_some_and(|schema| !describes_object(schema));
    if !tools.iter().any(|tool| is_foreign(tool)) {
        return None;
    }
    let without = ObjectEdits {
        set: Vec::new(),
        remove: vec!["outputSchema"],
    };
    let tools = tools.into_iter().map(|tool| {
        if is_foreign(tool) {
            edited(tool, &without).map_or_else(|| tool.get().into(), Cow::Owned)
        } else {
            Cow::Borrowed(tool.get())
        }
    });
    Some(format!("[{}]", tools.collect::<Vec<_>>().join(",")))
}

fn describes_object(schema: &RawValue) -> bool {
    match edit::member(schema, "type") {
        Some(names) => names_object(names),
        None => edit::member(schema, "properties").is_some(),
    }
}

fn check(shape: &ValueShape, value: &RawValue) -> RepairedValue {
    let text = value.get();
    let expect = |is_valid: bool, expected: &str| {
        if is_valid {
            Ok(None)
        } else {
            Err(format!("must be {expected}"))
        }
    };
    match shape {
        ValueShape::Text => expect(text.starts_with('"'), "a string"),
        ValueShape::Flag => expect(matches!(text, "true" | "false"), "true or false"),
        ValueShape::WholeNumber => expect(
            !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()),
            "a whole number",
        ),
        ValueShape::Fraction => {
            let number = text.parse::<f64>().ok();
            expect(
                number.is_some_and(|number| (0.0..=1.0).contains(&number)),
                "a number from 0 to 1",
            )
        }
        ValueShape::Time => expect(
            string_of(value).is_some_and(|time| is_time(&time)),
            "a date and time with an offset",
        ),
        ValueShape::OneOf(words) => expect(
            string_of(value).is_some_and(|word| words.contains(&&*word)),
            &format!("one of {}", words.join(", ")),
        ),
        ValueShape::Object(members) => check_object(members, value),
        ValueShape::List(element) => check_list(element, value),
        ValueShape::Schema => check_schema(value),
    }
}

fn check_object(members: &[MemberRule], value: &RawValue) -> RepairedValue {
    let given = members_of(value)?;
    let mut edits = ObjectEdits::default();
    for MemberRule(name, shape, need) in members {
        let Some(value) = given.get(*name) else {
            match need {
                MemberPresence::Required => return Err(format!("`{name}` is missing")),
                MemberPresence::Optional | MemberPresence::Kept => continue,
            }
        };
        match check(shape, value) {
            Ok(None) => {}
            Ok(Some(repaired)) => edits.set.push((*name, repaired.into())),
            Err(_) if *need == MemberPresence::Optional => edits.remove.push(name),
            Err(_) if *need == MemberPresence::Kept && is_empty(value) => edits.remove.push(name),
            Err(reason) => return Err(format!("`{name}` {reason}")),
        }
    }
    Ok(edited(value, &edits))
}

fn check_list(element: &ValueShape, value: &RawValue) -> RepairedValue {
    let elements: Vec<&RawValue> =
        serde_json::from_str(value.get()).map_err(|_| "must be an array".to_owned())?;
    let mut is_changed = false;
    let mut kept: Vec<Cow<'_, str>> = Vec::with_capacity(elements.len());
    for value in elements {
        match check(element, value) {
            Ok(None) => kept.push(value.get().into()),
            Ok(Some(repaired)) => {
                is_changed = true;
                kept.push(repaired.into());
            }
            Err(_) => is_changed = true,
        }
    }
    Ok(is_changed.then(|| format!("[{}]", kept.join(","))))
}

/// Clients read `type`, `properties` and `required`; the rest of a schema is not checked.
fn check_schema(value: &RawValue) -> RepairedValue {
    // PHP writes an empty object as an empty array.
    if matches!(value.get(), "true" | "[]") {
        return Ok(Some(ANY_OBJECT.to_owned()));
    }
    let given = members_of(value)?;
    let mut edits = ObjectEdits::default();
    match given.get("type") {
        Some(name) if name.get() == "\"object\"" => {}
        Some(name) if name.get() != "null" && !names_object(name) => {
            return Err("must have the type \"object\"".to_owned());
        }
        _ => edits.set.push(("type", "\"object\"".into())),
    }
    if let Some(properties) = given.get("properties") {
        match check_properties(properties) {
            Ok(None) => {}
            Ok(Some(repaired)) => edits.set.push(("properties", repaired.into())),
            Err(_) if is_empty(properties) => edits.set.push(("properties", "{}".into())),
            Err(reason) => return Err(format!("is invalid, because `properties` {reason}")),
        }
    }
    if let Some(names) = given.get("required") {
        match check_list(&ValueShape::Text, names) {
            Ok(None) => {}
            Ok(Some(repaired)) => edits.set.push(("required", repaired.into())),
            Err(_) => edits.remove.push("required"),
        }
    }
    if given
        .get("$schema")
        .is_some_and(|name| !name.get().starts_with('"'))
    {
        edits.remove.push("$schema");
    }
    Ok(edited(value, &edits))
}

/// The schema of each property must be an object. The two others that JSON Schema has are written as objects.
fn check_properties(value: &RawValue) -> RepairedValue {
    let given = members_of(value)?;
    let mut edits = ObjectEdits::default();
    for (name, schema) in &given {
        match schema.get() {
            text if text.starts_with('{') => {}
            "false" => edits.set.push((name.as_str(), r#"{"not":{}}"#.into())),
            _ => edits.set.push((name.as_str(), "{}".into())),
        }
    }
    Ok(edited(value, &edits))
}

/// Whether a schema's `type` allows objects, however it is written.
fn names_object(names: &RawValue) -> bool {
    let is_object = |name: &Value| {
        name.as_str()
            .is_some_and(|name| name.eq_ignore_ascii_case("object"))
    };
    match serde_json::from_str(names.get()) {
        Ok(Value::Array(names)) => names.iter().any(is_object),
        Ok(name) => is_object(&name),
        Err(_) => false,
    }
}

fn members_of(object: &RawValue) -> Result<BTreeMap<String, &RawValue>, String> {
    serde_json::from_str(object.get()).map_err(|_| "must be an object".to_owned())
}

fn edited(object: &RawValue, edits: &ObjectEdits<'_>) -> Option<String> {
    let has_edits = !edits.set.is_empty() || !edits.remove.is_empty();
    has_edits.then(|| edit::with_members(object, edits)).flatten()
}

fn is_empty(value: &RawValue) -> bool {
    let content = value.get().replace([' ', '\t', '\r', '\n'], "");
    matches!(content.as_str(), "null" | "false" | "{}" | "[]" | "\"\"")
}

fn is_time(text: &str) -> bool {
    let has_offset = || match text.rsplit_once(['+', '-']) {
        _ if text.ends_with('Z') => true,
        Some((_, offset)) => offset.len() == 5 && offset.contains(':'),
        None => false,
    };
    text.as_bytes().get(10) == Some(&b'T') && has_offset() && text.parse::<jiff::Timestamp>().is_ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn of(kind: ListKind, client: Era, descriptor: &str) -> Result<String, String> {
        let raw: Box<RawValue> = serde_json::from_str(descriptor).unwrap();
        conforming(kind, client, &raw).map(Cow::into_owned)
    }

    fn tool(members: &str) -> Result<String, String> {
        let whole = of(
            ListKind::Tools,
            Era::Legacy,
            &format!(r#"{{"name":"t",{members}}}"#),
        )?;
        Ok(whole
            .strip_prefix(r#"{"name":"t","#)
            .unwrap()
            .strip_suffix('}')
            .unwrap()
            .to_owned())
    }

    #[test]
    fn a_valid_descriptor_keeps_its_bytes() {
        for (kind, text) in [
            (
                ListKind::Tools,
                r#"{ "name":"t", "inputSchema":{"type":"object","$defs":{"x":true},"anyOf":[{}]},"n":1e400,"title":"\ud83d\ude00"}"#,
            ),
            (
                ListKind::Prompts,
                r#"{"name":"p","arguments":[{"name":"a","required":true}]}"#,
            ),
            (
                ListKind::Resources,
                r#"{"uri":"a:b","name":"r","size":3,"annotations":{"priority":0.5,"lastModified":"2025-01-12T15:00:58Z"}}"#,
            ),
            (
                ListKind::ResourceTemplates,
                r#"{"uriTemplate":"a:{b}","name":"r"}"#,
            ),
        ] {
            for client in [Era::Legacy, Era::Modern] {
                assert_eq!(of(kind, client, text).as_deref(), Ok(text));
            }
        }
    }

    #[test]
    fn an_input_schema_with_an_obvious_meaning_is_repaired() {
        let any = r#""inputSchema":{"type":"object"}"#;
        for (given, expected) in [
            (r#""x":1"#, r#""x":1,"inputSchema":{"type":"object"}"#),
            (r#""inputSchema":null"#, any),
            (r#""inputSchema":{}"#, any),
            (r#""inputSchema":[]"#, any),
            (r#""inputSchema":{"type":"OBJECT"}"#, any),
            (r#""inputSchema":{"type":["object","null"]}"#, any),
            (
                r#""inputSchema":{"type":"object","properties":[],"required":false}"#,
                r#""inputSchema":{"type":"object","properties":{}}"#,
            ),
            (
                r#""inputSchema":{"type":"object","properties":{"a":true,"b":false,"c":{}},"required":["c",1]}"#,
                r#""inputSchema":{"type":"object","properties":{"a":{},"b":{"not":{}},"c":{}},"required":["c"]}"#,
            ),
        ] {
            assert_eq!(tool(given).as_deref(), Ok(expected), "{given}");
        }
    }

    #[test]
    fn a_tool_without_a_usable_input_schema_is_refused() {
        for (given, reason) in [
            (
                r#""inputSchema":{"type":"string"}"#,
                "`inputSchema` must have the type \"object\"",
            ),
            (r#""inputSchema":"x""#, "`inputSchema` must be an object"),
            (
                r#""inputSchema":{"properties":"x"}"#,
                "`inputSchema` is invalid, because `properties` must be an object",
            ),
        ] {
            assert_eq!(tool(given), Err(reason.to_owned()));
        }
    }

    #[test]
    fn invalid_optional_members_are_removed() {
        let schema = r#""inputSchema":{"type":"object"}"#;
        for odd in [
            r#""title":7"#,
            r#""description":null"#,
            r#""annotations":[]"#,
            r#""icons":"x""#,
            r#""_meta":null"#,
            r#""execution":true"#,
            r#""outputSchema":null"#,
        ] {
            assert_eq!(tool(&format!("{schema},{odd}")).as_deref(), Ok(schema), "{odd}");
        }
        let annotations =
            format!(r#"{schema},"annotations":{{"readOnlyHint":"yes","destructiveHint":false}}"#);
        assert_eq!(
            tool(&annotations).unwrap(),
            format!(r#"{schema},"annotations":{{"destructiveHint":false}}"#)
        );
        let resource = r#"{"uri":"a:b","size":1.5,"annotations":{"priority":7,"lastModified":"today"}}"#;
        assert_eq!(
            of(ListKind::Resources, Era::Modern, resource).as_deref(),
            Ok(r#"{"uri":"a:b","annotations":{},"name":"a:b"}"#)
        );
    }

    #[test]
    fn the_schema_of_results_depends_on_the_generation() {
        let list = r#"{"name":"t","inputSchema":{"type":"object"},"outputSchema":{"type":"array"}}"#;
        let without = r#"{"name":"t","inputSchema":{"type":"object"}}"#;
        assert_eq!(of(ListKind::Tools, Era::Legacy, list).as_deref(), Ok(without));
        assert_eq!(of(ListKind::Tools, Era::Modern, list).as_deref(), Ok(list));
    }

    #[test]
    fn arguments_of_prompts_are_not_dropped_silently() {
        let prompt = |arguments: &str| {
            let text = format!(r#"{{"name":"p","arguments":{arguments}}}"#);
            of(ListKind::Prompts, Era::Legacy, &text)
        };
        assert_eq!(prompt("null").as_deref(), Ok(r#"{"name":"p"}"#));
        assert_eq!(prompt("{ }").as_deref(), Ok(r#"{"name":"p"}"#));
        assert_eq!(
            prompt(r#"{"a":1}"#),
            Err("`arguments` must be an array".to_owned())
        );
    }

    #[test]
    fn half_a_surrogate_pair_is_replaced() {
        let text = r#"{"name":"p","title":"\ud83d\ude00 \ud83d \\ud83d \udc00\n"}"#;
        assert_eq!(
            of(ListKind::Prompts, Era::Legacy, text).as_deref(),
            Ok(r#"{"name":"p","title":"\ud83d\ude00 \ufffd \\ud83d \ufffd\n"}"#)
        );
    }
}
