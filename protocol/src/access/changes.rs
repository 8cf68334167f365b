//! Changes of access rules, what they do to callers, and the default for servers without allow rules.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{NewAccessRule, RuleCaller, RuleId};
use crate::consequence::{Consequence, ConsequenceKind};
use crate::text::escaped;

/// Maximum number of names in one line. `--dry-run --json` prints all.
const NAMES_SHOWN_MAX: usize = 20;

/// Whom a server serves, besides those whom its allow rules name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServerAccess {
    /// Every user, while the server has no allow rule.
    Open,
    /// Administrators, and the clients that they have connected.
    Admins,
    /// Nobody.
    Closed,
}

impl ServerAccess {
    /// Who may call such a server, in words.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Open => "every user",
            Self::Admins => "administrators, their clients, and those whom an allow rule names",
            Self::Closed => "only those whom an allow rule names",
        }
    }
}

/// Access to new servers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessDefault {
    /// Whether a new server is closed to callers whom no allow rule names. Otherwise it is open to all callers until its
    /// first allow rule.
    pub closed: bool,
    /// With `closed`: whether a new server serves administrators and the clients that they connect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub admins: bool,
    /// Servers that were open when `closed` was turned on. They stay open until their first allow rule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_servers: Vec<String>,
}

impl AccessDefault {
    /// The default of a new cluster.
    pub fn for_admins() -> Self {
        Self {
            closed: true,
            admins: true,
            open_servers: Vec::new(),
        }
    }

    /// Whom a new server serves.
    pub fn of_new_servers(&self) -> ServerAccess {
        match (self.closed, self.admins) {
            (false, _) => ServerAccess::Open,
            (true, true) => ServerAccess::Admins,
            (true, false) => ServerAccess::Closed,
        }
    }
}

/// Request to change the access to new servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAccessDefault {
    /// Whether a new server is closed to callers whom no allow rule names.
    pub closed: bool,
    /// With `closed`: whether a new server serves administrators and the clients that they connect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub admins: bool,
}

/// A change of access rules to preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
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
    pub existing_rule: Option<RuleId>,
}

impl AccessImpact {
    /// The impact as lines of text.
    pub fn describe(&self) -> String {
        let mut lines = Vec::from_iter(self.consequences().into_iter().map(|item| item.text));
        if self.gains.is_empty() && self.losses.is_empty() {
            lines.push("no current user or key gains or loses access".to_owned());
        }
        lines.join("\n")
    }

    /// The impact without its warnings.
    pub fn consequences(&self) -> Vec<Consequence> {
        let mut all = Vec::new();
        if !self.closed.is_empty() {
            // Those who lose by it are listed.
            all.push(ConsequenceKind::Warning.of(format!(
                "closes {}: only calls that an allow rule covers are permitted",
                listed(&self.closed)
            )));
        }
        if !self.opened.is_empty() {
            all.push(ConsequenceKind::Opening.of(format!(
                "opens {} to every user: no allow rule is left",
                listed(&self.opened)
            )));
        }
        for (kind, verb, affected) in [
            (ConsequenceKind::Gain, "gain", &self.gains),
            (ConsequenceKind::Loss, "lose", &self.losses),
        ] {
            for AffectedCalls {
                callers,
                servers,
                calls,
            } in affected
            {
                let ending = if callers.len() == 1 { "s" } else { "" };
                all.push(kind.of(format!(
                    "{} {verb}{ending} at {}: {}",
                    listed(callers),
                    listed(servers),
                    escaped(calls)
                )));
            }
        }
        all
    }
}

/// The first names, and the number of the others.
pub fn listed<T: ToString>(names: &[T]) -> String {
    let shown: Vec<String> = names
        .iter()
        .take(NAMES_SHOWN_MAX)
        .map(ToString::to_string)
        .collect();
    let shown = escaped(&shown.join(", "));
    match names.len().saturating_sub(NAMES_SHOWN_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// Callers, and the calls that a change permits or denies to each of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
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
pub struct AccessMatrix {
    /// Names of the enabled servers; `virtual/NAME` for virtual servers.
    pub servers: Vec<String>,
    /// One row for each caller.
    pub rows: Vec<AccessRow>,
    /// For each row and server: up to five rules that apply to the caller, deny rules first. If allow rules for other callers
    /// close the server, these come last.
    #[serde(default)]
    pub rules: Vec<Vec<Vec<RuleId>>>,
    /// Parts that are missing.
    pub warnings: Vec<String>,
}

/// What one caller may use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessRow {
    /// The caller. `group:NAME` stands for a user who is in only this group, and `everyone` for a user without groups.
    pub caller: RuleCaller,
    /// For each server: `all`, an empty text for nothing, or the permitted calls in words.
    pub calls: Vec<String>,
}
