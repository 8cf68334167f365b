//! Ids of responses and their items. An id names a turn of a conversation, so every node finds it, and a client can continue
//! from any item that it sends back. Pure.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::server::ServerName;

use crate::models::ROUTER;

/// The length of the id of a conversation, and of a turn.
const ID_CHARS: usize = 26;

/// The turn that a response shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResponsePlace {
    pub conversation_id: ConversationId,
    pub turn_id: TurnId,
}

impl ResponsePlace {
    /// The place in the id of a response or of an item, with the model.
    pub fn of(id: &str) -> Option<(Self, String)> {
        let (_, id) = id.split_once('_')?;
        let conversation_id = id.get(..ID_CHARS)?.parse().ok()?;
        let turn_id = id.get(ID_CHARS..2 * ID_CHARS)?.parse().ok()?;
        let model = match id[2 * ID_CHARS..].split_at_checked(1) {
            Some(("_", model)) => model.to_owned(),
            Some(("-", encoded)) => String::from_utf8(URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()?,
            _ => ROUTER.to_owned(),
        };
        let place = Self {
            conversation_id,
            turn_id,
        };
        Some((place, model))
    }

    /// The id of the response. It names the model, which the conversation does not keep.
    pub fn response_id(self, model: &str) -> String {
        let id = self.id("resp");
        match model {
            ROUTER => id,
            model if model.parse::<ServerName>().is_ok() => format!("{id}_{model}"),
            // Clients put the id into a path unchanged, and names of language models may contain `/`.
            model => format!("{id}-{}", URL_SAFE_NO_PAD.encode(model)),
        }
    }

    /// The id of the message that answers.
    pub fn message_id(self) -> String {
        self.id("msg")
    }

    /// The id of the question.
    pub fn question_id(self) -> String {
        format!("{}_question", self.id("msg"))
    }

    /// The id of a call.
    pub fn call_id(self, number: usize) -> String {
        format!("{}_{number}", self.id("mcp"))
    }

    fn id(self, kind: &str) -> String {
        format!("{kind}_{}{}", self.conversation_id, self.turn_id)
    }
}

#[cfg(test)]
mod tests {
    use ulid::Ulid;

    use super::*;

    #[test]
    fn every_id_names_its_turn() {
        let place = ResponsePlace {
            conversation_id: ConversationId::from_ulid(Ulid(7)),
            turn_id: TurnId::from_ulid(Ulid(9)),
        };
        for (id, model) in [
            (place.response_id(ROUTER), ROUTER),
            (place.response_id("my_office"), "my_office"),
            (place.response_id("office/qwen3:8b"), "office/qwen3:8b"),
            (place.message_id(), ROUTER),
        ] {
            assert_eq!(ResponsePlace::of(&id), Some((place, model.to_owned())), "{id}");
        }
        assert_eq!(
            ResponsePlace::of(&place.call_id(1)).map(|(found, _)| found),
            Some(place)
        );
        for other in [
            "",
            "resp_1",
            "resp_68af4030592c81938ec0a5fbab4a3e9f05438e46b5f69a3b",
            "chatcmpl-1",
        ] {
            assert_eq!(ResponsePlace::of(other), None, "{other}");
        }
    }
}
