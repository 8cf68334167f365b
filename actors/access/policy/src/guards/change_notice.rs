//! Troupe's notices in replies. One says that guards have changed the arguments of a call, so that a tool's success is not taken for
//! the success of the call as it was written. Pure.

use std::borrow::Cow;

use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};

use super::structured_notice::with_listed_notice;

/// The member of a result's `_meta` with the names of the changed arguments.
pub const CHANGED_KEY: &str = "troupe/changedArguments";
/// The most arguments that the text names.
const NAMED_MAX: usize = 10;

/// What guards have changed in the arguments of a call.
#[derive(Debug)]
pub struct ChangeNotice {
    /// `None` for a notice about something else.
    arguments: Option<Vec<String>>,
    text: String,
}

/// The reply with a text from Troupe after the server's own. On its way to an MCP client, the text joins the structured content.
pub fn with_notice(reply: RawReply, text: String) -> RawReply {
    let arguments = None;
    ChangeNotice { arguments, text }.add_to(reply)
}

impl ChangeNotice {
    /// `None` if the arguments are equal. `changes` says what each guard did.
    pub(super) fn of(before: Option<&RawValue>, after: &RawValue, changes: &[String]) -> Option<Self> {
        let members = |raw: &RawValue| serde_json::from_str::<Map<String, Value>>(raw.get()).ok();
        let before = before.map_or(Some(Map::new()), members);
        let after = members(after);
        if before.is_some() && before == after {
            return None;
        }
        let before = before.unwrap_or_default();
        let after = after.unwrap_or_default();
        let added = after.keys().filter(|name| !before.contains_key(*name));
        let differing = before.keys().filter(|name| before.get(*name) != after.get(*name));
        let arguments: Vec<String> = differing.chain(added).cloned().collect();
        let named: Vec<String> = arguments
            .iter()
            .take(NAMED_MAX)
            .map(|name| format!(" `{name}`"))
            .collect();
        let text = format!(
            "Troupe changed the argument{}{} before the server received the call ({}).",
            if named.len() == 1 { "" } else { "s" },
            named.join(","),
            changes.join("; "),
        );
        let arguments = Some(arguments);
        Some(Self { arguments, text })
    }

    /// The reply with the notice where a person or a language model reads it.
    pub fn add_to(&self, reply: RawReply) -> RawReply {
        let changed = match &reply {
            RawReply::Result(result) => self.in_result(result).map(RawReply::Result),
            RawReply::Error(error) => {
                with(error, vec![self.after_text(error, "message")]).map(RawReply::Error)
            }
        };
        changed.unwrap_or(reply)
    }

    fn in_result(&self, result: &RawValue) -> Option<Box<RawValue>> {
        let block = json!({ "type": "text", "text": self.text });
        let found = edit::find(
            result,
            [
                "content",
                "messages",
                "task",
                "taskId",
                "structuredContent",
                "_meta",
            ],
        );
        let [content, messages, task, task_id, structured, meta] = found;
        let mut set = Vec::new();
        let mut is_of_tool = false;
        if let Some(messages) = messages {
            set.push((
                "messages",
                appended(Some(messages), &json!({ "role": "user", "content": block })),
            ));
        } else if let Some(task) = task {
            let task = with(task, vec![self.after_text(task, "statusMessage")]);
            set.extend(task.map(|task| ("task", task.get().to_owned().into())));
        } else if task_id.is_some() {
            set.push(self.after_text(result, "statusMessage"));
        } else if content.or(structured).is_some() {
            set.push(("content", appended(content, &block)));
            is_of_tool = true;
        }
        if let Some(arguments) = &self.arguments {
            let names = json!(arguments);
            let meta = meta.and_then(|meta| with(meta, vec![(CHANGED_KEY, names.to_string().into())]));
            let meta = meta.map_or_else(
                || json!({ CHANGED_KEY: names }).to_string(),
                |meta| meta.get().to_owned(),
            );
            set.push(("_meta", meta.into()));
        }
        let changed = with(result, set)?;
        if is_of_tool {
            return with_listed_notice(&changed, &self.text);
        }
        Some(changed)
    }

    fn after_text(&self, object: &RawValue, member: &'static str) -> (&'static str, Cow<'static, str>) {
        let before = edit::string_member(object, member).unwrap_or_default();
        (
            member,
            edit::json_string(format!("{before}\n{}", self.text).trim_start()).into(),
        )
    }
}

fn appended(list: Option<&RawValue>, item: &Value) -> Cow<'static, str> {
    let items = list.and_then(|list| list.get().strip_prefix('[')?.strip_suffix(']'));
    match items.filter(|items| !items.trim().is_empty()) {
        Some(items) => format!("[{items},{item}]").into(),
        None => format!("[{item}]").into(),
    }
}

fn with<'a>(object: &RawValue, set: Vec<(&'a str, Cow<'a, str>)>) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set,
        ..ObjectEdits::default()
    };
    RawValue::from_string(edit::with_members(object, &edits)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raw(value: Value) -> Box<RawValue> {
        serde_json::value::to_raw_value(&value).unwrap()
    }

    #[test]
    fn every_kind_of_reply_tells_of_the_change() {
        let before = raw(json!({ "to": "a", "n": 1 }));
        let after = raw(json!({ "n": 1, "to": "b" }));
        assert!(ChangeNotice::of(Some(&before), &before, &[]).is_none());
        let notice = ChangeNotice::of(Some(&before), &after, &["why".to_owned()]).unwrap();
        let text = "Troupe changed the argument `to` before the server received the call (why).";
        for (result, at) in [
            (json!({ "content": [{}], "_meta": { "a": 1 } }), "/content/1/text"),
            (json!({ "structuredContent": {} }), "/content/0/text"),
            (json!({ "messages": [] }), "/messages/0/content/text"),
            (json!({ "task": { "taskId": "1" } }), "/task/statusMessage"),
            (json!({ "taskId": "1" }), "/statusMessage"),
        ] {
            let RawReply::Result(told) = notice.add_to(RawReply::Result(raw(result))) else {
                panic!("no result");
            };
            let told: Value = serde_json::from_str(told.get()).unwrap();
            assert_eq!(told.pointer(at).unwrap(), text);
            assert_eq!(told["_meta"][CHANGED_KEY], json!(["to"]));
        }
        let told = notice.add_to(RawReply::Error(raw(json!({ "code": 1, "message": "no" }))));
        assert!(matches!(told, RawReply::Error(error) if error.get().contains(text)));
    }
}
