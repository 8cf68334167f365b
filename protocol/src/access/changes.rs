//! Changes of access rules, what they do to callers, and the default for servers without allow rules.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{NewAccessRule, RuleCaller, RuleId};

/// Access to servers that have no allow rule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
pub struct AccessDefault {
    /// Whether such servers are closed to all callers. Otherwise they are open to all callers.
    pub closed: bool,
    /// Servers that were open when `closed` was turned on. They stay open while they have no allow rule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<String>>", optional))]
    pub open_servers: Vec<String>,
}

/// Request to close or open new servers by default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(deny_unknown_fields)]
pub struct NewAccessDefault {
    /// Whether a new server is closed until an allow rule opens it.
    pub closed: bool,
}

/// A change of access rules to preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "a request has one change")]
pub enum AccessChange {
    /// Add this rule.
    Add(NewAccessRule),
    /// Remove the rule with this ID.
    Remove(RuleId),
    /// Set the default for new servers.
    Default(NewAccessDefault),
}

/// What a change of access rules does to the current users and keys.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
pub struct AccessImpact {
    /// Servers that get their first allow rule, which closes them to all other calls.
    pub closed: Vec<String>,
    /// Servers that become open to all callers, except where deny rules apply.
    pub opened: Vec<String>,
    /// Calls that become permitted.
    pub gains: Vec<AffectedCalls>,
    /// Calls that become denied.
    pub losses: Vec<AffectedCalls>,
    /// Probable mistakes in the change.
    pub warnings: Vec<String>,
    /// ID of the rule to add, if the same rule exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub existing_rule: Option<RuleId>,
}

/// Callers, and the calls that a change permits or denies to each of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
pub struct AffectedCalls {
    /// Users, and keys that have no user or are affected differently from their user.
    pub callers: Vec<RuleCaller>,
    /// Names of the servers; `virtual/NAME` for virtual servers.
    pub servers: Vec<String>,
    /// The calls in words, such as "all tools except get_drafts".
    pub calls: String,
}

/// Who may use which server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
pub struct AccessMatrix {
    /// Names of the enabled servers; `virtual/NAME` for virtual servers.
    pub servers: Vec<String>,
    /// One row for each caller.
    pub rows: Vec<AccessRow>,
    /// Parts that are missing.
    pub warnings: Vec<String>,
}

/// What one caller may use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
pub struct AccessRow {
    /// The caller. `group:NAME` stands for a user who is in only this group, and `everyone` for a user without groups.
    pub caller: RuleCaller,
    /// For each server: `all`, an empty text for nothing, or the permitted calls in words.
    pub calls: Vec<String>,
}
