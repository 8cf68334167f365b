//! What a change would do beyond what it states.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// A request that is not sent yet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedRequest {
    /// Its method, such as `DELETE`.
    pub method: String,
    /// Its path without a query, such as `/api/v1/servers/time`.
    pub path: String,
    /// Its body.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub body: Value,
}

/// What a request would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Consequences {
    /// Whether a person should see the consequences before the request is sent.
    pub needs_confirmation: bool,
    /// The consequences that the caller may know, the most harmful first.
    pub items: Vec<Consequence>,
}

impl From<Vec<Consequence>> for Consequences {
    fn from(mut items: Vec<Consequence>) -> Self {
        items.sort_by_key(|item| item.kind);
        Self {
            needs_confirmation: items.iter().any(|item| item.kind.needs_confirmation()),
            items,
        }
    }
}

/// One effect of a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Consequence {
    /// What it is about.
    pub kind: ConsequenceKind,
    /// The effect as one clause.
    pub text: String,
}

/// What a consequence is about, in the order of harm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsequenceKind {
    /// The person who makes the change loses their own access or role.
    Lockout,
    /// Another object needs or names the object.
    Dependent,
    /// Keys or secrets go with the object.
    Deletion,
    /// Personal accounts are disconnected.
    Accounts,
    /// Calls are running.
    Calls,
    /// Callers lose access.
    Loss,
    /// A server becomes open to every user.
    Opening,
    /// Callers gain access.
    Gain,
    /// A probable mistake, or something that is not known.
    Warning,
}

impl ConsequenceKind {
    /// A consequence of this kind.
    pub fn of(self, text: impl Into<String>) -> Consequence {
        Consequence {
            kind: self,
            text: text.into(),
        }
    }

    /// A gain is the purpose of the change that grants it.
    pub fn needs_confirmation(self) -> bool {
        !matches!(self, Self::Gain | Self::Warning)
    }
}

/// A name in an object that matches no existing object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MissingName {
    /// The kind of the object that has the name, as the table of a setup file or `keys`.
    pub table: String,
    /// The name of that object; for a rule without a name, its ID.
    pub object: String,
    /// The field that has the name.
    pub field: String,
    /// The name that matches nothing.
    pub name: String,
}
