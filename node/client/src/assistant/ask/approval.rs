//! Requests for approval: what `--yes` approves, and the replies "always" and "for good".

use serde_json::{Value, json};
use troupe_protocol::api::AllowedTool;

use crate::client::Client;
use crate::error::CliError;

/// The reply that allows the proposed tools for the rest of the conversation.
pub const ALWAYS: &str = "always";
/// The reply that allows the proposed tools without annotations in all conversations.
pub const FOR_GOOD: &str = "for good";

fn calls(answer: &Value) -> impl Iterator<Item = &Value> {
    answer["approval"]["calls"].as_array().into_iter().flatten()
}

/// Why `--yes` does not approve the proposed calls.
pub fn objection(answer: &Value) -> Option<&'static str> {
    if calls(answer).any(|call| call["replaces"]["requested"] == false) {
        Some("the request does not ask to replace or overwrite the file")
    } else if calls(answer).any(|call| call["may_repeat"] == true) {
        Some("it may repeat a change that was already made")
    } else if calls(answer).any(|call| call["after"].is_object() || call["has_untyped_url"] == true) {
        Some("it could pass on data that the conversation has read")
    } else {
        None
    }
}

/// The proposed tools that can be allowed for the conversation.
pub fn allowable(answer: &Value) -> Vec<String> {
    let name = |call: &Value| Some(format!("{}/{}", call["server"].as_str()?, call["tool"].as_str()?));
    calls(answer)
        .filter(|call| call["needs_approval"] == true && call["is_asked_each_time"] != true)
        .filter_map(name)
        .collect()
}

/// Adds these tools to those that the conversation allows.
pub async fn allow(client: &Client, answer: &Value) -> Result<(), CliError> {
    let path = [
        "conversations",
        answer["conversation_id"].as_str().unwrap_or_default(),
    ];
    let conversation = client.get(&path, &[]).await?;
    let mut tools = conversation["allowed_tools"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    tools.extend(allowable(answer).into_iter().map(Value::String));
    client.patch(&path, &json!({ "allowed_tools": tools })).await?;
    Ok(())
}

/// The proposed tools that can be allowed in all conversations.
pub fn allowable_for_good(answer: &Value) -> Vec<AllowedTool> {
    let tool = |call: &Value| {
        Some(AllowedTool {
            server: call["server"].as_str()?.parse().ok()?,
            tool: call["tool"].as_str()?.to_owned(),
            tool_digest: call["tool_digest"].as_str()?.to_owned(),
        })
    };
    calls(answer).filter_map(tool).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_possible_repetition_is_not_approved_in_advance_and_rules_are_not_skipped() {
        let asking = |call: Value| json!({ "approval": { "number": 0, "calls": [call] } });
        let send = json!({ "server": "mail", "tool": "send", "needs_approval": true });
        let mut answer = asking(send);
        assert_eq!(objection(&answer), None);
        assert_eq!(allowable(&answer), ["mail/send"]);
        answer["approval"]["calls"][0]["may_repeat"] = json!(true);
        answer["approval"]["calls"][0]["is_asked_each_time"] = json!(true);
        assert!(objection(&answer).is_some() && allowable(&answer).is_empty());
    }
}
