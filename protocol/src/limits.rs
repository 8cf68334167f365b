//! Limits on tool calls and language models: how many calls or tokens, how many calls at once, or how much money, and for whom.
//!
//! Here are the shapes only. How the nodes of a cluster share a limit: `actors::limits`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::Timestamp;

/// The definition of a limit: the body of a `PUT`. Exactly one of `calls`, `calls_at_once`, `cost`, `tokens` and
/// `model_cost` says what is limited. Every condition (`user`, `group`, `key`, `server`, `tool`, `model`) must match for a
/// call to count. Unknown fields are rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LimitDefinition {
    /// Maximum number of calls within any period of the length `per`.
    pub calls: Option<u64>,
    /// Maximum number of calls that run at the same time.
    pub calls_at_once: Option<u32>,
    /// Budget: maximum sum of the `prices` of all calls within any period of the length `per`.
    pub cost: Option<f64>,
    /// Maximum number of input and output tokens of language models within any period of the length `per`.
    pub tokens: Option<u64>,
    /// Budget for language models: maximum cost at the models' prices within any period of the length `per`.
    pub model_cost: Option<f64>,
    /// Length of the period; required except for `calls_at_once`.
    pub per: Option<LimitPeriod>,
    /// Prices of one call by tool, for `cost`. Write tools as `SERVER__TOOL`; `*` stands for any characters. An exact
    /// name takes precedence over patterns, and a longer pattern over a shorter one. Other tools are free.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prices: BTreeMap<String, f64>,
    /// Count only calls of this user.
    pub user: Option<String>,
    /// Count only calls of members of this group.
    pub group: Option<String>,
    /// Count only calls with the API key of this name.
    pub key: Option<String>,
    /// Count only calls to this server, or through this virtual server; `*` stands for any characters.
    pub server: Option<String>,
    /// Count only calls of this tool, by its name at the server or virtual server; `*` stands for any characters: `delete_*`.
    pub tool: Option<String>,
    /// For `tokens` and `model_cost`: count only requests to the language model of this name; `*` stands for any characters.
    pub model: Option<String>,
    /// Whether all matching calls count together, or the calls of each user or API key count separately.
    #[serde(default, skip_serializing_if = "LimitShare::is_together")]
    pub each: LimitShare,
    /// Handling of calls when the limit cannot be checked, because the node has no connection to a majority of the
    /// voters.
    #[serde(default, skip_serializing_if = "WhenUnavailable::is_refuse")]
    pub when_unavailable: WhenUnavailable,
}

/// Period of a limit. The period slides: it always ends at the current call.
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
pub enum LimitPeriod {
    /// One second.
    Second,
    /// 60 seconds.
    Minute,
    /// 60 minutes.
    Hour,
    /// 24 hours.
    Day,
    /// 30 days.
    Month,
}

impl LimitPeriod {
    /// The length of the period in milliseconds.
    pub const fn ms(self) -> u64 {
        match self {
            Self::Second => 1_000,
            Self::Minute => 60 * 1_000,
            Self::Hour => 60 * 60 * 1_000,
            Self::Day => 24 * 60 * 60 * 1_000,
            Self::Month => 30 * 24 * 60 * 60 * 1_000,
        }
    }
}

/// The calls that count together.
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
pub enum LimitShare {
    /// All matching calls count together.
    #[default]
    Together,
    /// The calls of each user count separately.
    User,
    /// The calls of each API key count separately.
    Key,
}

impl LimitShare {
    fn is_together(&self) -> bool {
        *self == Self::Together
    }
}

/// Handling of a call when its limit or webhook is not available.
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
pub enum WhenUnavailable {
    /// The call is refused.
    #[default]
    Refuse,
    /// The call is allowed.
    Allow,
}

impl WhenUnavailable {
    pub(crate) fn is_refuse(&self) -> bool {
        *self == Self::Refuse
    }
}

/// A limit in lists.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Limit {
    /// Unique name of the limit.
    pub name: String,
    /// Definition of the limit.
    pub definition: LimitDefinition,
    /// Time of the last change.
    pub updated_at: Timestamp,
    /// Principal that changed the limit last.
    pub updated_by: String,
}

/// The used part of a limit.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LimitUsage {
    /// Calls, tokens or cost that count at the moment.
    pub amount: f64,
    /// User or API key with the highest use, if calls are counted separately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
}

/// A limit with its usage.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ListedLimit {
    /// Used part of the limit; absent if unknown, as for limits per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage: Option<LimitUsage>,
    /// The limit.
    #[serde(flatten)]
    pub limit: Limit,
}

/// A limit that applies to a caller, with the part that is used and left.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallerLimit {
    /// Name of the limit.
    pub name: String,
    /// Definition of the limit, without the prices of servers that the reader may not use.
    pub definition: LimitDefinition,
    /// API key whose calls count, if the limit depends on the key. Each key of the caller has an entry of its own.
    pub key: Option<String>,
    /// Whether other callers draw on the same amount. `used` is then the total of all.
    pub shared: bool,
    /// Calls, tokens or cost that count at the moment; absent if unknown, as for limits per second.
    pub used: Option<f64>,
    /// Calls, tokens or cost that are possible at the moment; absent if unknown.
    pub left: Option<f64>,
    /// Time at which `left` grows next, because earlier calls stop counting; absent if nothing is used, and for
    /// `calls_at_once`.
    pub renews_at: Option<Timestamp>,
}

impl LimitDefinition {
    /// Whether the limit counts requests to language models, and no tool calls.
    pub fn is_for_models(&self) -> bool {
        self.tokens.is_some() || self.model_cost.is_some()
    }

    /// Description of the limit, such as `1000 calls per minute`.
    pub fn describe(&self) -> String {
        let per = self.per.map(|per| format!(" per {per}")).unwrap_or_default();
        match (self.calls, self.calls_at_once, self.cost) {
            (Some(1), ..) => format!("1 call{per}"),
            (Some(calls), ..) => format!("{calls} calls{per}"),
            (_, Some(1), _) => "1 call at once".to_owned(),
            (_, Some(calls), _) => format!("{calls} calls at once"),
            (.., Some(cost)) => format!("a cost of {cost}{per}"),
            _ => match (self.tokens, self.model_cost) {
                (Some(1), _) => format!("1 token{per}"),
                (Some(tokens), _) => format!("{tokens} tokens{per}"),
                (_, Some(cost)) => format!("a model cost of {cost}{per}"),
                _ => "nothing".to_owned(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_short_definition_is_enough() {
        let text = r#"{"calls":1000,"per":"minute","each":"user"}"#;
        let definition: LimitDefinition = serde_json::from_str(text).unwrap();
        assert_eq!(definition.describe(), "1000 calls per minute");
        assert_eq!(serde_json::to_string(&definition).unwrap(), text);
    }
}
