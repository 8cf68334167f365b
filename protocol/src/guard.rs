//! Guards: what is checked in calls and their results, beside access rules and limits; and tools whose definitions changed.
//!
//! Here are the shapes only. How guards work: `actors::guards`.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::access::SecretName;
use crate::limits::WhenUnavailable;
use crate::server::ServerName;
use crate::time::Timestamp;

/// The definition of a guard: the body of a `PUT`. Exactly one of `find`, `webhook`, `keep_results_over_bytes` and
/// `hold_changed_tools` says what the guard does.
/// Unknown fields are rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuardDefinition {
    /// Names of servers; `*` stands for any characters. Default: all servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<String>,
    /// Names of tools; `*` stands for any characters. Default: all tools, resources and prompts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tools: Vec<String>,
    /// Parts of calls that the guard checks. Default: arguments and results.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<GuardPlace>,
    /// Kinds of sensitive data that the guard finds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub find: Vec<SensitiveData>,
    /// Action for data that `find` finds. Default: `mask_results`.
    #[serde(default, skip_serializing_if = "GuardAction::is_default")]
    pub action: GuardAction,
    /// Webhook that receives calls, and can change or refuse them.
    pub webhook: Option<GuardWebhook>,
    /// Replace results of tools above this size with their beginning and a link.
    pub keep_results_over_bytes: Option<u64>,
    /// Hide and refuse tools whose definition has changed, until an administrator accepts the new definition.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hold_changed_tools: bool,
    /// With `hold_changed_tools`: also hold the tools that a server adds or renames after its first list.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hold_new_tools: bool,
}

/// Part of a call that a guard checks.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum GuardPlace {
    /// The arguments of tools and prompts, before the call.
    Arguments,
    /// The results of calls.
    Results,
    /// Calls that wait for approval. Only for webhooks, which can approve or reject these calls.
    Approvals,
}

/// Kind of sensitive data that guards find by its format.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
    strum::VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum SensitiveData {
    /// API keys and tokens of well-known providers, JSON Web Tokens and private keys.
    Secret,
    /// E-mail addresses.
    Email,
    /// Payment card numbers with a valid check digit.
    Card,
    /// International bank account numbers with valid check digits.
    Iban,
}

/// Action of a guard for the data that it finds.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum GuardAction {
    /// Results are masked. A call is refused if its arguments contain the data, or a mask of it.
    #[default]
    MaskResults,
    /// The data is replaced by `[masked KIND]`, also in arguments, so tools store and send the masks.
    Mask,
    /// The call is refused, or the result is withheld.
    Refuse,
    /// The data is unchanged, and the call record names the guard.
    Note,
}

impl GuardAction {
    /// The default is never written, because nodes of format 6 do not know its name.
    fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// What the action does at this place: mask, refuse or note.
    pub fn at(self, place: GuardPlace) -> Self {
        match self {
            Self::MaskResults if place == GuardPlace::Results => Self::Mask,
            Self::MaskResults => Self::Refuse,
            action => action,
        }
    }
}

/// A webhook that receives calls.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuardWebhook {
    /// URL to which calls are sent (`POST`).
    pub url: String,
    /// Name of the secret with which requests are signed.
    pub secret: Option<SecretName>,
    /// Timeout of the webhook in milliseconds: 100 to 60,000. Default: 5,000.
    pub timeout_ms: Option<u32>,
    /// Handling of calls when the webhook does not respond. Default: refuse.
    #[serde(default, skip_serializing_if = "WhenUnavailable::is_refuse")]
    pub when_unavailable: WhenUnavailable,
}

/// A guard in lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Guard {
    /// Unique name of the guard.
    pub name: String,
    /// Definition of the guard.
    pub definition: GuardDefinition,
    /// Time of the last change.
    pub updated_at: Timestamp,
    /// Principal that changed the guard last.
    pub updated_by: String,
}

/// A tool whose definition has changed since it was accepted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolChange {
    /// The server.
    pub server: ServerName,
    /// The tool, by its name at the server.
    pub tool: String,
    /// The accepted definition: title, description, schemas and annotations. Empty for a new tool.
    #[schema(value_type = Object)]
    pub accepted: Value,
    /// The changed definition, which is not accepted yet.
    #[schema(value_type = Object)]
    pub changed: Value,
    /// Digest of the new definition. Send it to accept the definition.
    pub digest: String,
    /// Time at which a node first received the new definition.
    pub seen_at: Timestamp,
}

/// Request to accept the changed definition of a tool.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolAcceptance {
    /// `digest` of the definition to accept. The request fails if the definition has changed again.
    pub digest: String,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_guard_says_only_what_it_has() {
        let text = r#"{"servers":["crm"],"find":["secret","iban"],"action":"refuse"}"#;
        let definition: GuardDefinition = serde_json::from_str(text).unwrap();
        assert_eq!(definition.find, [SensitiveData::Secret, SensitiveData::Iban]);
        assert_eq!(serde_json::to_string(&definition).unwrap(), text);
    }

    #[test]
    fn only_a_named_action_masks_arguments() {
        for (text, in_arguments) in [
            (r#"{"find":["email"]}"#, GuardAction::Refuse),
            (
                r#"{"places":["arguments"],"find":["email"]}"#,
                GuardAction::Refuse,
            ),
            (r#"{"find":["email"],"action":"mask"}"#, GuardAction::Mask),
        ] {
            let definition: GuardDefinition = serde_json::from_str(text).unwrap();
            assert_eq!(definition.action.at(GuardPlace::Arguments), in_arguments);
            assert_eq!(definition.action.at(GuardPlace::Results), GuardAction::Mask);
            assert_eq!(serde_json::to_string(&definition).unwrap(), text);
        }
    }
}
