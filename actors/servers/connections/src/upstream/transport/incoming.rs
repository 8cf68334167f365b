//! Decides how to handle a message from a server. Pure; the connection acts.

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::{Kind, Message, edit, string_of, u64_of};
use troupe_protocol::mcp::{ListKind, meta, method};

/// How to handle a message.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::upstream) enum IncomingAction {
    /// Pass the response to the caller of this call.
    Response(u64),
    /// Forward the progress to the caller of this call.
    Progress(u64),
    /// Send this line to the server.
    Answer(String),
    /// Forward the request to a client that can answer it.
    Question,
    ListChanged(&'static [ListKind]),
    /// A subscribed resource has changed.
    ResourceUpdated(String),
    /// Add the message to the log.
    Log {
        level: Option<String>,
        text: String,
    },
    /// The server accepts subscriptions to these resources in response to the request with this id.
    Acknowledged {
        id: u64,
        resources: Vec<String>,
    },
    /// The server ended a subscription.
    SubscriptionEnded(u64),
    /// Forward the unknown notification to the client that it belongs to.
    Other,
    Ignored,
}

/// The messages of a batch, which servers of 2025-03-26 may send (basic/index, "Batching").
pub(in crate::upstream) fn messages_of_batch(text: &[u8]) -> Vec<Message<'_>> {
    let parts: Vec<&RawValue> = serde_json::from_slice(text).unwrap_or_default();
    let messages = parts.into_iter().map(|part| Message::parse_str(part.get()));
    messages.filter_map(Result::ok).collect()
}

/// Decides about a message.
pub(in crate::upstream) fn decide(message: &Message<'_>) -> IncomingAction {
    match message.kind {
        Kind::Response => message
            .id_u64()
            .map_or(IncomingAction::Ignored, IncomingAction::Response),
        Kind::Request if message.method() == method::PING => {
            let id = message.id.map_or("null", |id| id.get());
            IncomingAction::Answer(edit::response(id, "result", "{}"))
        }
        Kind::Request => IncomingAction::Question,
        Kind::Notification => notified(message),
    }
}

fn notified(message: &Message<'_>) -> IncomingAction {
    let param = |key: &str| message.params.and_then(|params| edit::member(params, key));
    let param_u64 = |key: &str| param(key).and_then(u64_of);
    match message.method() {
        method::NOTIFICATION_PROGRESS => {
            param_u64(meta::PROGRESS_TOKEN).map_or(IncomingAction::Ignored, IncomingAction::Progress)
        }
        method::NOTIFICATION_TOOLS_CHANGED => IncomingAction::ListChanged(&[ListKind::Tools]),
        method::NOTIFICATION_PROMPTS_CHANGED => IncomingAction::ListChanged(&[ListKind::Prompts]),
        method::NOTIFICATION_RESOURCES_CHANGED => {
            IncomingAction::ListChanged(&[ListKind::Resources, ListKind::ResourceTemplates])
        }
        method::NOTIFICATION_RESOURCE_UPDATED => match param("uri").and_then(string_of) {
            Some(uri) => IncomingAction::ResourceUpdated(uri.into_owned()),
            None => IncomingAction::Ignored,
        },
        method::NOTIFICATION_MESSAGE => {
            let level = param("level").and_then(string_of).map(|level| level.into_owned());
            let data = param("data");
            let text = data.and_then(string_of).map(|text| text.into_owned());
            let text = text
                .or_else(|| data.map(|data| data.get().to_owned()))
                .unwrap_or_default();
            IncomingAction::Log { level, text }
        }
        method::NOTIFICATION_SUBSCRIPTION_ACKNOWLEDGED => {
            acknowledged(message).unwrap_or(IncomingAction::Ignored)
        }
        method::NOTIFICATION_CANCELLED => {
            param_u64("requestId").map_or(IncomingAction::Ignored, IncomingAction::SubscriptionEnded)
        }
        _ => IncomingAction::Other,
    }
}

fn acknowledged(message: &Message<'_>) -> Option<IncomingAction> {
    let meta = edit::member(message.params?, "_meta")?;
    let id = u64_of(edit::member(meta, meta::SUBSCRIPTION_ID)?)?;
    let agreed = edit::member(message.params?, "notifications")?;
    let resources = edit::member(agreed, "resourceSubscriptions");
    let resources = resources.and_then(|resources| serde_json::from_str(resources.get()).ok());
    Some(IncomingAction::Acknowledged {
        id,
        resources: resources.unwrap_or_default(),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn decided(text: &str) -> IncomingAction {
        decide(&Message::parse_str(text).unwrap())
    }

    #[test]
    fn servers_requests_are_questions_save_one() {
        assert_eq!(
            decided(r#"{"jsonrpc":"2.0","id":"p","method":"ping"}"#),
            IncomingAction::Answer(r#"{"jsonrpc":"2.0","id":"p","result":{}}"#.to_owned())
        );
        for asked in ["roots/list", "sampling/createMessage", "unheard/of"] {
            let text = format!(r#"{{"jsonrpc":"2.0","id":3,"method":"{asked}"}}"#);
            assert_eq!(decided(&text), IncomingAction::Question);
        }
    }

    #[test]
    fn notifications_find_their_meaning() {
        let notification = |method: &str, params: &str| {
            decided(&format!(
                r#"{{"jsonrpc":"2.0","method":"{method}","params":{params}}}"#
            ))
        };
        assert_eq!(
            notification("notifications/progress", r#"{"progressToken":7,"progress":1}"#),
            IncomingAction::Progress(7)
        );
        assert_eq!(
            notification("notifications/progress", r#"{"progressToken":"7","progress":1}"#),
            IncomingAction::Progress(7)
        );
        assert_eq!(
            notification("notifications/progress", r#"{"progressToken":"x"}"#),
            IncomingAction::Ignored
        );
        assert_eq!(
            notification("notifications/tools/list_changed", "{}"),
            IncomingAction::ListChanged(&[ListKind::Tools])
        );
        assert_eq!(
            notification("notifications/message", r#"{"level":"info","data":{"a":1}}"#),
            IncomingAction::Log {
                level: Some("info".to_owned()),
                text: r#"{"a":1}"#.to_owned()
            }
        );
        assert_eq!(
            notification("notifications/unheard/of", "{}"),
            IncomingAction::Other
        );
        assert_eq!(
            notification("notifications/subscriptions/acknowledged", "{}"),
            IncomingAction::Ignored
        );
        assert_eq!(
            decided(r#"{"jsonrpc":"2.0","id":12,"result":{}}"#),
            IncomingAction::Response(12)
        );
        assert_eq!(
            decided(r#"{"jsonrpc":"2.0","id":"theirs","result":{}}"#),
            IncomingAction::Ignored
        );
    }
}
