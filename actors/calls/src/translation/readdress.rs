//! Addresses of resources inside results, as an endpoint of several servers must show them so that they can be read
//! there. Pure.
//!
//! A server's result names its resources by their own addresses; a client of the aggregate endpoint can only read
//! `troupe://SERVER/URI`, one of a virtual server the address that the virtual server gives them. An address is rewritten
//! where the specification puts one:
//!
//! | Place | Of |
//! |---|---|
//! | `contents[].uri` | `resources/read` |
//! | `uri` and `resources[].uri` of a skill | `skills/get`, `skills/list` |
//! | resource links and embedded resources in `content` | `tools/call`, `prompts/get`, results of tasks |
//! | `_meta`: `ui.resourceUri`, `ui/resourceUri`, `openai/outputTemplate` | tools and their results (MCP Apps) |
//! | `data.uri` | errors |
//!
//! Text and structured content stay as they are: their meaning belongs to the tool.

use std::borrow::Cow;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::string_of;
use troupe_protocol::mcp::method;

/// From a server's own address to the exposed one; nothing where they are the same.
type AddressMapper<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Members of `_meta` that hold the address of an interface, beside `ui.resourceUri`.
const INTERFACE_MEMBERS: [&str; 2] = ["ui/resourceUri", OUTPUT_TEMPLATE];
const OUTPUT_TEMPLATE: &str = "openai/outputTemplate";
/// Larger results are pictures and files, which are not searched a second time.
const TEMPLATE_SEARCH_BYTES_MAX: usize = 1024 * 1024;

/// The result of this method with its addresses as they are exposed.
pub fn readdressed<'a>(method: &str, exposed: AddressMapper<'_>, result: &'a RawValue) -> Cow<'a, str> {
    let text = result.get();
    let has_template = || text.len() <= TEMPLATE_SEARCH_BYTES_MAX && text.contains(OUTPUT_TEMPLATE);
    // Ends the names `uri` and `resourceUri`.
    if !text.contains("ri\"") && !has_template() {
        return Cow::Borrowed(text);
    }
    let rewritten = match method {
        method::RESOURCES_READ => in_array(result, "contents", |item| with_exposed_uri(exposed, item)),
        method::SKILLS_GET => {
            edit::member(result, "skill").and_then(|skill| with(result, "skill", of_skill(exposed, skill)?))
        }
        method::TOOLS_CALL | method::TASKS_RESULT => of_tool(exposed, result),
        // What a task of a tool came to.
        method::TASKS_GET => edit::member(result, "result")
            .and_then(|came_to| with(result, "result", of_tool(exposed, came_to)?)),
        method::PROMPTS_GET => in_array(result, "messages", |message| {
            let content = edit::member(message, "content")?;
            with(message, "content", content_block(exposed, content)?)
        }),
        _ => None,
    };
    rewritten.map_or(Cow::Borrowed(text), Cow::Owned)
}

/// A tool's result, or a task with one, with the addresses of its resource links as they are exposed.
pub fn with_exposed_links(exposed: AddressMapper<'_>, result: &RawValue) -> Option<String> {
    let of_link = |block: &RawValue| {
        if edit::string_member(block, "type")? != "resource_link" {
            return None;
        }
        with_exposed_uri(exposed, block)
    };
    let of_task = || {
        let came_to = edit::member(result, "result")?;
        with(result, "result", in_array(came_to, "content", of_link)?)
    };
    in_array(result, "content", of_link).or_else(of_task)
}

/// An error object with the address of the resource that it is about as it is exposed.
pub fn readdressed_error(exposed: AddressMapper<'_>, error: &RawValue) -> Option<String> {
    let data = edit::member(error, "data")?;
    with(error, "data", with_exposed_uri(exposed, data)?)
}

/// The address of a tool's interface (MCP Apps), as its server wrote it.
pub fn interface_of(tool: &RawValue) -> Option<Cow<'_, str>> {
    if !tool.get().contains("ui://") {
        return None;
    }
    let meta = edit::member(tool, "_meta")?;
    let in_ui = edit::member(meta, "ui").and_then(|ui| edit::string_member(ui, "resourceUri"));
    let mut others = INTERFACE_MEMBERS
        .into_iter()
        .filter_map(|key| edit::string_member(meta, key));
    in_ui.or_else(|| others.next())
}

/// A tool, or the result of one, with the address of its interface as it is exposed; nothing if that changes nothing.
pub fn with_exposed_interface(exposed: AddressMapper<'_>, object: &RawValue) -> Option<String> {
    let meta = edit::member(object, "_meta")?;
    let mut edits = ObjectEdits::default();
    if let Some(ui) = edit::member(meta, "ui")
        && let Some(changed) = with_exposed_member(exposed, ui, "resourceUri")
    {
        edits.set.push(("ui", Cow::Owned(changed)));
    }
    for key in INTERFACE_MEMBERS {
        let uri = edit::member(meta, key).and_then(string_of);
        if let Some(changed) = uri.and_then(|uri| exposed(&uri)) {
            edits.set.push((key, Cow::Owned(json_string(&changed))));
        }
    }
    if edits.set.is_empty() {
        return None;
    }
    with(object, "_meta", edit::with_members(meta, &edits)?)
}

/// A skill with the addresses of its files as they are exposed; nothing if that changes nothing.
pub fn of_skill(exposed: AddressMapper<'_>, skill: &RawValue) -> Option<String> {
    let with_files = in_array(skill, "resources", |file| with_exposed_uri(exposed, file));
    let changed = with_files.as_deref().and_then(edit::known);
    with_exposed_uri(exposed, changed.unwrap_or(skill)).or(with_files)
}

fn of_tool(exposed: AddressMapper<'_>, result: &RawValue) -> Option<String> {
    let with_content = in_array(result, "content", |block| content_block(exposed, block));
    let changed: Option<Box<RawValue>> = with_content
        .as_deref()
        .and_then(|text| serde_json::from_str(text).ok());
    with_exposed_interface(exposed, changed.as_deref().unwrap_or(result)).or(with_content)
}

fn content_block(exposed: AddressMapper<'_>, block: &RawValue) -> Option<String> {
    match &*edit::string_member(block, "type")? {
        "resource_link" => with_exposed_uri(exposed, block),
        "resource" => with(
            block,
            "resource",
            with_exposed_uri(exposed, edit::member(block, "resource")?)?,
        ),
        _ => None,
    }
}

fn with_exposed_uri(exposed: AddressMapper<'_>, object: &RawValue) -> Option<String> {
    with_exposed_member(exposed, object, "uri")
}

fn with_exposed_member(exposed: AddressMapper<'_>, object: &RawValue, key: &str) -> Option<String> {
    let uri = edit::string_member(object, key)?;
    with(object, key, json_string(&exposed(&uri)?))
}

fn with(object: &RawValue, key: &str, value: String) -> Option<String> {
    edit::with_members(
        object,
        &ObjectEdits {
            set: vec![(key, Cow::Owned(value))],
            remove: Vec::new(),
        },
    )
}

/// The object with the items of one of its arrays changed; nothing if it has no such array.
fn in_array(object: &RawValue, key: &str, change: impl Fn(&RawValue) -> Option<String>) -> Option<String> {
    let items: Vec<&RawValue> = serde_json::from_str(edit::member(object, key)?.get()).ok()?;
    let mut array = String::from("[");
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            array.push(',');
        }
        match change(item) {
            Some(changed) => array.push_str(&changed),
            None => array.push_str(item.get()),
        }
    }
    array.push(']');
    with(object, key, array)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_protocol::mcp::names;

    fn exposed(uri: &str) -> Option<String> {
        Some(names::exposed_uri("demo", uri))
    }

    fn of(method: &str, result: &str) -> String {
        readdressed(method, &exposed, serde_json::from_str(result).unwrap()).into_owned()
    }

    #[test]
    fn the_addresses_that_the_specification_knows_are_rewritten() {
        assert_eq!(
            of(
                "resources/read",
                r#"{"contents":[{"uri":"a://b","text":"\"uri\"","n":1e400}],"x":1}"#
            ),
            r#"{"contents":[{"uri":"troupe://demo/a://b","text":"\"uri\"","n":1e400}],"x":1}"#
        );
        assert_eq!(
            of(
                "tools/call",
                r#"{"content":[{"type":"text","text":"hi"},{"type":"resource_link","uri":"a://b"},{"type":"resource","resource":{"uri":"a://c"}}]}"#
            ),
            r#"{"content":[{"type":"text","text":"hi"},{"type":"resource_link","uri":"troupe://demo/a://b"},{"type":"resource","resource":{"uri":"troupe://demo/a://c"}}]}"#
        );
        assert_eq!(
            of(
                "prompts/get",
                r#"{"messages":[{"role":"user","content":{"type":"resource","resource":{"uri":"a://c"}}}]}"#
            ),
            r#"{"messages":[{"role":"user","content":{"type":"resource","resource":{"uri":"troupe://demo/a://c"}}}]}"#
        );
    }

    #[test]
    fn interfaces_keep_their_scheme_wherever_they_are_named() {
        for (own, shown) in [
            (
                r#"{"content":[],"_meta":{"ui":{"resourceUri":"ui://a/b","x":1}}}"#,
                r#"{"content":[],"_meta":{"ui":{"resourceUri":"ui://demo/a/b","x":1}}}"#,
            ),
            (
                r#"{"content":[],"_meta":{"ui/resourceUri":"ui://a","openai/outputTemplate":"ui://b"}}"#,
                r#"{"content":[],"_meta":{"ui/resourceUri":"ui://demo/a","openai/outputTemplate":"ui://demo/b"}}"#,
            ),
            (
                r#"{"content":[{"type":"resource_link","uri":"ui://a"}],"_meta":{"openai/outputTemplate":"ui://b"}}"#,
                r#"{"content":[{"type":"resource_link","uri":"ui://demo/a"}],"_meta":{"openai/outputTemplate":"ui://demo/b"}}"#,
            ),
        ] {
            assert_eq!(of("tools/call", own), shown);
        }
        let tool: &RawValue = serde_json::from_str(r#"{"_meta":{"ui/resourceUri":"ui://a"}}"#).unwrap();
        assert_eq!(interface_of(tool).as_deref(), Some("ui://a"));
    }

    #[test]
    fn an_error_names_the_resource_as_the_client_knows_it() {
        let error: &RawValue =
            serde_json::from_str(r#"{"code":-32002,"message":"gone","data":{"uri":"a://b"}}"#).unwrap();
        assert_eq!(
            readdressed_error(&exposed, error).as_deref(),
            Some(r#"{"code":-32002,"message":"gone","data":{"uri":"troupe://demo/a://b"}}"#)
        );
        let other: &RawValue = serde_json::from_str(r#"{"code":-1,"message":"x"}"#).unwrap();
        assert_eq!(readdressed_error(&exposed, other), None);
    }

    #[test]
    fn everything_else_stays_as_it_is() {
        for result in [
            r#"{"content":[{"type":"text","text":"no address"}], "structuredContent":{"uri":"a://b"}}"#,
            r#"{"content":"\"uri\""}"#,
            r#"{ "uri":"a://b" }"#,
            "7",
        ] {
            assert_eq!(of("tools/call", result), result);
        }
    }
}
