//! Access rules: who may call which tools. They are decided in `actors::policy`.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use ulid::Ulid;
use utoipa::ToSchema;

use super::Role;
use crate::id::{InvalidId, travels_as_string, ulid_id};
use crate::jsonrpc::edit;
use crate::server_name::BUILTIN_SERVER;
use crate::time::Timestamp;

ulid_id!(
    /// The ID of an access rule.
    RuleId,
    "access rule ID"
);

/// Effect of an access rule on calls.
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
pub enum RuleEffect {
    /// Allows calls. The first allow rule of an open server closes it to all other calls.
    Allow,
    /// Denies calls, even if other rules allow them.
    Deny,
    /// A person must approve each matching tool call. The rule itself allows no call.
    Ask,
}

/// Callers to which a rule applies: `everyone`, `user:NAME`, `group:NAME`, `key:NAME`, `role:ROLE` or `client:SITE`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RuleCaller {
    /// Every caller.
    Everyone,
    /// A user, with all keys and accounts of the user.
    User(String),
    /// The members of a group.
    Group(String),
    /// An API key.
    Key(String),
    /// Callers with exactly this role.
    Role(Role),
    /// The connected clients of a site, such as `chatgpt.com`; `*` stands for any characters.
    Client(String),
}

/// The text is not a valid caller.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid caller {0:?}; use `everyone`, `user:NAME`, `group:NAME`, `key:NAME` or `role:ROLE`, or in a rule `client:HOST`"
)]
pub struct InvalidCaller(String);

impl fmt::Display for RuleCaller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everyone => f.write_str("everyone"),
            Self::User(name) => write!(f, "user:{name}"),
            Self::Group(name) => write!(f, "group:{name}"),
            Self::Key(name) => write!(f, "key:{name}"),
            Self::Role(role) => write!(f, "role:{role}"),
            Self::Client(site) => write!(f, "client:{site}"),
        }
    }
}

impl FromStr for RuleCaller {
    type Err = InvalidCaller;

    fn from_str(text: &str) -> Result<Self, InvalidCaller> {
        let invalid = || InvalidCaller(text.chars().take(80).collect());
        if text == "everyone" {
            return Ok(Self::Everyone);
        }
        let (kind, name) = text.split_once(':').ok_or_else(invalid)?;
        if name.is_empty() {
            return Err(invalid());
        }
        match kind {
            "user" => Ok(Self::User(name.to_owned())),
            "group" => Ok(Self::Group(name.to_owned())),
            "key" => Ok(Self::Key(name.to_owned())),
            "role" => name.parse().map(Self::Role).map_err(|_| invalid()),
            "client" if !name.contains(['/', ' ']) => Ok(Self::Client(name.to_lowercase())),
            _ => Err(invalid()),
        }
    }
}

travels_as_string!(RuleCaller);

/// Approvers of calls, for rules with the effect `ask`: `caller`, or the values of [`RuleCaller`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RuleApprover {
    /// The user that makes the call.
    Caller,
    /// These users, but not for their own calls.
    Other(RuleCaller),
}

/// The text is not a valid approver.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid approver {0:?}; use `caller`, `everyone`, `user:NAME`, `group:NAME`, `key:NAME` or `role:ROLE`"
)]
pub struct InvalidApprover(String);

impl fmt::Display for RuleApprover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Caller => f.write_str("caller"),
            Self::Other(other) => other.fmt(f),
        }
    }
}

impl FromStr for RuleApprover {
    type Err = InvalidApprover;

    fn from_str(text: &str) -> Result<Self, InvalidApprover> {
        match text {
            "caller" => Ok(Self::Caller),
            other => match other.parse() {
                Ok(RuleCaller::Client(_)) | Err(_) => Err(InvalidApprover(text.chars().take(80).collect())),
                Ok(named) => Ok(Self::Other(named)),
            },
        }
    }
}

travels_as_string!(RuleApprover);

/// Annotation of a tool, with which the server describes the tool's effects (MCP, `ToolAnnotations`).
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
    strum::VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ToolAnnotation {
    /// The tool changes nothing. Reading a resource and getting a prompt count as read-only.
    ReadOnly,
    /// The tool may delete or overwrite something. A tool without annotations counts as destructive.
    Destructive,
    /// Repeating a call has no further effect.
    Idempotent,
    /// The tool interacts with systems outside the server. A tool without annotations counts as open-world.
    OpenWorld,
    /// Every tool that does not declare itself read-only.
    NotReadOnly,
}

/// The annotations of one tool.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ToolAnnotations(u8);

impl Default for ToolAnnotations {
    fn default() -> Self {
        Self::UNKNOWN
    }
}

impl ToolAnnotations {
    /// The defaults of the specification, for tools without annotations.
    pub const UNKNOWN: Self =
        Self(Self::bit(ToolAnnotation::Destructive) | Self::bit(ToolAnnotation::OpenWorld));
    /// The annotations of resources and prompts.
    pub const READ: Self = Self(Self::bit(ToolAnnotation::ReadOnly) | Self::bit(ToolAnnotation::Idempotent));

    /// The members of MCP's `ToolAnnotations` that access rules use.
    pub const HINTS: [&str; 4] = [
        "readOnlyHint",
        "destructiveHint",
        "idempotentHint",
        "openWorldHint",
    ];

    /// Whether the annotations are the defaults.
    pub fn is_unknown(&self) -> bool {
        *self == Self::UNKNOWN
    }

    const fn bit(annotation: ToolAnnotation) -> u8 {
        1 << annotation as u8
    }

    /// The annotations in a tool's description (MCP, `Tool`).
    pub fn of_tool(tool: &RawValue) -> Self {
        let hints = edit::find_in(tool, "annotations", Self::HINTS);
        Self::of_hints(hints.map(|hint| match hint?.get() {
            "true" => Some(true),
            "false" => Some(false),
            _ => None,
        }))
    }

    /// The annotations of a tool with these [`HINTS`](Self::HINTS).
    pub fn of_hints([read_only, destructive, idempotent, open_world]: [Option<bool>; 4]) -> Self {
        let is_read_only = read_only == Some(true);
        let all = [
            (ToolAnnotation::ReadOnly, is_read_only),
            (
                ToolAnnotation::Destructive,
                !is_read_only && destructive != Some(false),
            ),
            (ToolAnnotation::Idempotent, idempotent == Some(true)),
            (ToolAnnotation::OpenWorld, open_world != Some(false)),
        ];
        let bits = all.iter().filter(|(_, has)| *has);
        Self(bits.fold(0, |bits, (annotation, _)| bits | Self::bit(*annotation)))
    }

    /// Whether the tool has this annotation.
    pub fn has(self, annotation: ToolAnnotation) -> bool {
        match annotation {
            ToolAnnotation::NotReadOnly => !self.has(ToolAnnotation::ReadOnly),
            declared => self.0 & Self::bit(declared) != 0,
        }
    }
}

/// A rule that allows or denies calls, or requires approval for them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessRule {
    /// ID of the rule.
    pub id: RuleId,
    /// Definition of the rule.
    #[serde(flatten)]
    pub definition: NewAccessRule,
    /// For an allow rule: those of `servers` that matched no registered server when the rule was added. At virtual
    /// servers with these names, the rule allows calls even if the servers behind them are closed to the caller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub opens_virtual_servers: Vec<String>,
    /// Creation time.
    pub created_at: Timestamp,
    /// Principal that created the rule.
    pub created_by: String,
    /// Whether an owner of the servers wrote the definition, and not an administrator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_owner: bool,
}

/// Definition of an access rule.
///
/// A deny rule overrides every allow rule. A new server serves administrators, their clients, and those whom an allow
/// rule names.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewAccessRule {
    /// Unique name of the rule. A new rule replaces the rule that has this name or ID.
    pub name: Option<String>,
    /// Effect: allow, deny, or require approval.
    pub effect: RuleEffect,
    /// Callers to which the rule applies: `everyone`, `user:NAME`, `group:NAME`, `key:NAME`, `role:ROLE` or
    /// `client:SITE`. One match is enough.
    pub callers: Vec<RuleCaller>,
    /// Names of servers or virtual servers; `*` stands for any characters.
    pub servers: Vec<String>,
    /// The only servers and virtual servers that the callers may use. Requires the effect `deny`, and `*` as `servers`. The
    /// rule then denies all other servers except `troupe`. An empty list leaves only `troupe`. Without a
    /// `name`, the rule replaces the list that the same callers have. The API also adds an allow rule for the newly listed
    /// servers that are closed to a user or group; in a setup file, write that rule yourself.
    pub except_servers: Option<Vec<String>>,
    /// Names of tools at these servers, as `TOOL` or `SERVER__TOOL`; `*` stands for any characters. Default: the whole
    /// server with its resources and prompts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tools: Vec<String>,
    /// Apply the rule only to tools with one of these annotations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub annotations: Vec<ToolAnnotation>,
    /// Apply the rule only if this CEL expression is true, such as `arguments.amount <= 100`.
    pub condition: Option<String>,
    /// Only for the effects `ask` and `deny`: apply the rule only to a key, client or conversation that has received a result of
    /// one of these servers. `troupe` stands for documents, screens and stored results, and `*` for any characters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// Purpose of the rule. Callers whose call the rule denies see this text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// Approvers, only for the effect `ask`: `caller`, `user:NAME`, `group:NAME`, `key:NAME` or `role:ROLE`. Users
    /// approve their own calls only if `caller` is listed. Default: administrators, and the owners of the rule's servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<RuleApprover>,
    /// Only for the effect `ask`: a person must approve, in the form of the MCP client or in the web UI. API keys, tokens,
    /// webhooks and a "yes" in a chat cannot approve.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_person: bool,
    /// End of the rule. An allow rule that has ended allows nothing, and still closes its servers. Default: no end.
    pub expires_at: Option<Timestamp>,
}

impl NewAccessRule {
    /// The note of an allow rule that was added with a list of the only servers.
    pub const NOTE_OF_LIST: &str = "Granted with the list of the only servers";
    /// The note of an allow rule that was added when a requested entry was installed.
    pub const NOTE_OF_REQUEST: &str = "Granted with the requested installation";

    /// An allow rule that Troupe adds for one caller. It is removed with a user.
    pub fn grant(caller: RuleCaller, servers: Vec<String>, note: &str) -> Self {
        Self {
            note: note.to_owned(),
            ..Self::new(RuleEffect::Allow, vec![caller], servers)
        }
    }

    /// Whether [`Self::grant`] has made the rule.
    pub fn is_grant(&self) -> bool {
        self.effect == RuleEffect::Allow
            && [Self::NOTE_OF_LIST, Self::NOTE_OF_REQUEST].contains(&self.note.as_str())
    }

    /// Whether the rule closes this server to callers whom no allow rule covers.
    pub fn closes(&self, server: &str) -> bool {
        self.effect == RuleEffect::Allow && crate::pattern::matches_any(&self.servers, server)
    }

    /// Whether the rule is about this server.
    pub fn is_about(&self, server: &str) -> bool {
        let is_excepted =
            |names: &Vec<String>| server == BUILTIN_SERVER || names.iter().any(|name| name == server);
        crate::pattern::matches_any(&self.servers, server)
            && !self.except_servers.as_ref().is_some_and(is_excepted)
    }

    /// The rule that leaves these callers only these servers.
    pub fn only(callers: Vec<RuleCaller>, servers: Vec<String>) -> Self {
        Self {
            except_servers: Some(servers),
            ..Self::new(RuleEffect::Deny, callers, vec!["*".to_owned()])
        }
    }

    /// Whether this is a list of the only servers for exactly this caller.
    pub fn is_server_list_of(&self, caller: &RuleCaller) -> bool {
        self.except_servers.is_some() && self.callers.iter().all(|named| named == caller)
    }

    /// A rule for whole servers.
    pub fn new(effect: RuleEffect, callers: Vec<RuleCaller>, servers: Vec<String>) -> Self {
        Self {
            name: None,
            effect,
            callers,
            servers,
            except_servers: None,
            tools: Vec::new(),
            annotations: Vec::new(),
            condition: None,
            after: Vec::new(),
            note: String::new(),
            approvers: Vec::new(),
            in_person: false,
            expires_at: None,
        }
    }

    /// Whether the two rules differ only in their names and notes, and in the order of their lists.
    pub fn is_same_as(&self, other: &Self) -> bool {
        fn as_set<T: PartialEq, K: Ord>(names: &mut Vec<T>, key: impl Fn(&T) -> K) {
            names.sort_by_key(key);
            names.dedup();
        }
        let normal = |rule: &Self| {
            let mut rule = rule.clone();
            as_set(&mut rule.callers, Clone::clone);
            as_set(&mut rule.servers, Clone::clone);
            if let Some(names) = &mut rule.except_servers {
                as_set(names, Clone::clone);
            }
            as_set(&mut rule.tools, Clone::clone);
            as_set(&mut rule.after, Clone::clone);
            as_set(&mut rule.approvers, Clone::clone);
            as_set(&mut rule.annotations, |annotation| *annotation as u8);
            rule.condition = rule.condition.map(|condition| condition.trim().to_owned());
            rule.name = None;
            rule.note = String::new();
            rule
        };
        normal(self) == normal(other)
    }

    /// The rule in one line, for the audit log.
    pub fn describe(&self) -> String {
        fn listed<T: ToString>(before: &str, items: &[T], after: &str) -> String {
            let items: Vec<String> = items.iter().map(ToString::to_string).collect();
            if items.is_empty() {
                String::new()
            } else {
                format!("{before}{}{after}", items.join(", "))
            }
        }
        [
            self.effect.to_string(),
            listed(" ", &self.callers, ""),
            listed(": ", &self.servers, ""),
            listed(" except ", self.except_servers.as_deref().unwrap_or_default(), ""),
            listed(" (", &self.tools, ")"),
            listed(" [", &self.annotations, "]"),
            listed(", after ", &self.after, ""),
            listed(", approved by ", &self.approvers, ""),
            if self.in_person { ", in person" } else { "" }.to_owned(),
            listed(", if ", self.condition.as_slice(), ""),
            listed(", until ", self.expires_at.map(Timestamp::as_jiff).as_slice(), ""),
            listed(", named ", self.name.as_slice(), ""),
        ]
        .concat()
    }

    /// Whether the rule lets users approve their own calls.
    pub fn lets_caller_approve(&self) -> bool {
        self.approvers.contains(&RuleApprover::Caller)
    }

    /// Whether the caller's "yes" in a chat approves a call. Any program with the caller's key can send it.
    pub fn lets_chat_approve(&self) -> bool {
        self.lets_caller_approve() && !self.in_person
    }

    /// All callers and approvers that the rule names.
    pub fn named(&self) -> impl Iterator<Item = &RuleCaller> {
        let approvers = self.approvers.iter().filter_map(|approver| match approver {
            RuleApprover::Caller => None,
            RuleApprover::Other(other) => Some(other),
        });
        self.callers.iter().chain(approvers)
    }
}

/// Question whether a caller may call a tool.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessQuestion {
    /// Name of a user or key; `user:NAME` or `key:NAME` if both exist.
    pub caller: String,
    /// Name of the server or virtual server; `virtual/NAME` for a virtual server that has the name of a server.
    pub server: String,
    /// Name of the tool. Without a tool, the answer is about the server's resources and prompts.
    pub tool: Option<String>,
    /// Arguments of the call. Without arguments, the answer is whether any call is allowed.
    pub arguments: Option<serde_json::Value>,
}

/// Answer whether a caller may call a tool, with the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessExplanation {
    /// Whether the call is allowed; without arguments in the question, whether any call is allowed.
    pub allowed: bool,
    /// Reason for the decision.
    pub reason: String,
    /// Rule that decided, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<AccessRule>,
    /// Whether the decision depends on arguments that are missing in the question. If so, `rule` contains the
    /// condition.
    #[serde(default)]
    pub depends_on_arguments: bool,
    /// If no rule allows the call: the allow rules that close the server to all other calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub closed_by: Vec<AccessRule>,
    /// For a user: the keys, clients and accounts that get another decision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differing: Vec<CredentialDecision>,
}

/// The decision for one key, connected client or account of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CredentialDecision {
    /// Name of the key, or `oauth:` and the name of the account.
    pub name: String,
    /// Whether the call is allowed.
    pub allowed: bool,
    /// Reason for the decision.
    pub reason: String,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_caller_is_read_as_it_is_written() {
        for text in [
            "everyone",
            "user:Ada",
            "group:sales",
            "key:ci bot",
            "role:operator",
        ] {
            assert_eq!(text.parse::<RuleCaller>().unwrap().to_string(), text);
        }
        for wrong in ["", "Ada", "user:", "role:boss", "team:x"] {
            assert!(wrong.parse::<RuleCaller>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn tools_without_annotations_have_the_defaults_of_the_specification() {
        let annotations = |text: &str| {
            let tool = RawValue::from_string(text.to_owned()).unwrap();
            let annotations = ToolAnnotations::of_tool(&tool);
            let all = <ToolAnnotation as strum::VariantArray>::VARIANTS.iter();
            let is_read_only = annotations.has(ToolAnnotation::ReadOnly);
            assert_eq!(annotations.has(ToolAnnotation::NotReadOnly), !is_read_only);
            all.filter(|annotation| {
                **annotation != ToolAnnotation::NotReadOnly && annotations.has(**annotation)
            })
            .map(ToString::to_string)
            .collect::<Vec<_>>()
        };
        assert_eq!(annotations(r#"{"name":"a"}"#), ["destructive", "open_world"]);
        assert_eq!(
            annotations(r#"{"annotations":{"readOnlyHint":true,"openWorldHint":false}}"#),
            ["read_only"]
        );
        assert_eq!(
            annotations(r#"{"annotations":{"destructiveHint":false,"idempotentHint":true}}"#),
            ["idempotent", "open_world"]
        );
        assert_eq!(ToolAnnotations::of_tool(RawValue::NULL), ToolAnnotations::UNKNOWN);
    }

    #[test]
    fn a_rule_says_only_what_it_has() {
        let rule = NewAccessRule::new(
            RuleEffect::Deny,
            vec![RuleCaller::Group("sales".to_owned())],
            vec!["crm".to_owned()],
        );
        let json = serde_json::to_string(&rule).unwrap();
        assert_eq!(
            json,
            r#"{"effect":"deny","callers":["group:sales"],"servers":["crm"]}"#
        );
        assert_eq!(serde_json::from_str::<NewAccessRule>(&json).unwrap(), rule);
    }
}
