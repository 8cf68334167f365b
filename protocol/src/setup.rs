//! The setup of a cluster as a file: what `troupe export` prints and `troupe apply` reads.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::access::{
    AccessDefault, AccessImpact, AccountSubject, NewAccessRule, Role, RuleCaller, SecretName, UserId,
    UserKind,
};
use crate::difference::FieldChange;
use crate::guard::GuardDefinition;
use crate::language_model::{ModelApi, ModelPrices};
use crate::limits::LimitDefinition;
use crate::server::{ClearText, NewServer};
use crate::text::{escaped, quoted};
use crate::time::Timestamp;
use crate::virtual_server::VirtualDefinition;

/// The setup of a cluster. Each table has objects by their names.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Setup {
    /// Access to servers without allow rules. Default: unchanged.
    pub access: Option<AccessSetup>,
    /// Settings of all language models. Default: unchanged.
    pub assistant: Option<AssistantSetup>,
    /// Catalogues of servers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub catalogs: BTreeMap<String, CatalogSetup>,
    /// MCP servers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub servers: BTreeMap<String, NewServer>,
    /// Virtual servers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub virtual_servers: BTreeMap<String, VirtualDefinition>,
    /// Groups of users.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<String, GroupSetup>,
    /// People and programs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub users: BTreeMap<String, UserSetup>,
    /// Access rules.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub rules: BTreeMap<String, NewAccessRule>,
    /// Limits on calls and language models.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, LimitDefinition>,
    /// Guards of calls and results.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub guards: BTreeMap<String, GuardDefinition>,
    /// Language models.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub language_models: BTreeMap<String, ModelSetup>,
    /// What must be true afterwards. Expectations are stored, and later changes are checked against them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub expectations: BTreeMap<String, Expectation>,
    /// Former names and sources of the objects in the files.
    #[serde(skip_serializing_if = "FormerSetup::is_empty")]
    pub former: FormerSetup,
    /// Risks that `--strict` accepts, as `"KIND:NAME" = "REASON"`. An entry counts for as long as it is in the files.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub accept: BTreeMap<String, String>,
}

/// Access to servers, besides what their allow rules give.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessSetup {
    /// Whether a new server is closed to callers whom no allow rule names. Otherwise it is open to all callers until its
    /// first allow rule.
    pub closed: bool,
    /// With `closed`: whether a new server serves administrators and the clients that they connect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub admins: bool,
    /// Servers that were open when `closed` was turned on. They stay open until their first allow rule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_servers: Vec<String>,
    /// Servers that serve administrators, their clients and those whom an allow rule names, whatever the default. A server
    /// that is taken out of this list keeps its access.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub admin_servers: Vec<String>,
    /// Servers that serve only those whom an allow rule names, whatever the default. A server that is taken out of this
    /// list keeps its access.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub closed_servers: Vec<String>,
}

impl AccessSetup {
    /// The part about new and open servers.
    pub fn access_default(&self) -> AccessDefault {
        AccessDefault {
            closed: self.closed,
            admins: self.admins,
            open_servers: self.open_servers.clone(),
        }
    }

    /// The servers that are not open, whatever the default.
    pub fn restricted_servers(&self) -> impl Iterator<Item = &String> {
        self.admin_servers.iter().chain(&self.closed_servers)
    }

    /// Takes a server out of all lists.
    pub fn forget(&mut self, server: &str) {
        for names in [
            &mut self.open_servers,
            &mut self.admin_servers,
            &mut self.closed_servers,
        ] {
            names.retain(|name| name != server);
        }
    }
}

impl From<AccessDefault> for AccessSetup {
    fn from(default: AccessDefault) -> Self {
        Self {
            closed: default.closed,
            admins: default.admins,
            open_servers: default.open_servers,
            ..Self::default()
        }
    }
}

/// Former names and sources. A renamed or moved object keeps all that belongs to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct FormerSetup {
    /// Sources whose objects move to this source, if the files have them.
    pub sources: Vec<String>,
    /// Servers, as `NEW = "OLD"`.
    pub servers: BTreeMap<String, String>,
    /// Virtual servers, as `NEW = "OLD"`.
    pub virtual_servers: BTreeMap<String, String>,
    /// Groups, as `NEW = "OLD"`.
    pub groups: BTreeMap<String, String>,
    /// Users, as `NEW = "OLD"`.
    pub users: BTreeMap<String, String>,
    /// Access rules, as `NEW = "OLD"`.
    pub rules: BTreeMap<String, String>,
    /// Limits, as `NEW = "OLD"`.
    pub limits: BTreeMap<String, String>,
    /// Guards, as `NEW = "OLD"`.
    pub guards: BTreeMap<String, String>,
}

impl FormerSetup {
    /// Whether it has no source and no name.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// For each table, the former names by the new ones.
    pub fn names(&self) -> [(&'static str, &BTreeMap<String, String>); 7] {
        [
            ("servers", &self.servers),
            ("virtual_servers", &self.virtual_servers),
            ("groups", &self.groups),
            ("users", &self.users),
            ("rules", &self.rules),
            ("limits", &self.limits),
            ("guards", &self.guards),
        ]
    }
}

impl Setup {
    /// The JSON Schema of a file, for editors and for the check of keys.
    pub fn json_schema() -> Value {
        let mut types = Vec::new();
        <Self as ToSchema>::schemas(&mut types);
        let types: BTreeMap<_, _> = types.into_iter().collect();
        let text = serde_json::json!([<Self as utoipa::PartialSchema>::schema(), types]).to_string();
        let (mut schema, mut types): (Map<String, Value>, Map<String, Value>) =
            serde_json::from_str(&text.replace("#/components/schemas/", "#/$defs/")).unwrap_or_default();
        // A manifest is a stranger's document, and may have further keys.
        if let Some(manifest) = types.get_mut("ServerJson") {
            *manifest = serde_json::json!({ "type": "object", "description": "A server.json document." });
        }
        let source = types.get_mut("OpenApiSource");
        if let Some(kind) = source.and_then(|source| source.pointer_mut("/properties/document/type")) {
            *kind = serde_json::json!(["string", "object"]);
        }
        let objects = types
            .values_mut()
            .filter_map(Value::as_object_mut)
            .chain([&mut schema]);
        for object in objects.filter(|object| object.contains_key("properties")) {
            object.entry("additionalProperties").or_insert(false.into());
        }
        schema.insert(
            "$schema".to_owned(),
            "https://json-schema.org/draft/2020-12/schema".into(),
        );
        schema.insert("$defs".to_owned(), types.into());
        schema.into()
    }
}

/// Settings of all language models.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AssistantSetup {
    /// Name of the model that answers unless another model is chosen.
    pub default_model: Option<String>,
    /// Name of the model that answers when another model fails.
    pub fallback_model: Option<String>,
    /// Instructions for all conversations.
    pub instructions: Option<String>,
}

/// A catalogue with a URL, or the built-in one.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CatalogSetup {
    /// URL of an MCP registry, or of a file with entries.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub url: String,
    /// HTTP headers. Each value must refer to a secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, ClearText>,
    /// Instead of `url`, under the name `builtin`: whether the cluster has the built-in catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub builtin: Option<bool>,
}

impl CatalogSetup {
    /// Says whether the cluster has the built-in catalogue.
    pub fn of_builtin(is_present: bool) -> Self {
        Self {
            url: String::new(),
            headers: BTreeMap::new(),
            builtin: Some(is_present),
        }
    }
}

/// A group of users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupSetup {
    /// Accounts of the authorization server are members if their groups claim has one of these values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<String>,
    /// Servers whose settings, access rules and approvals the members manage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owns: Vec<String>,
    /// Whether the members are auditors, who read the audit log, the call records and the access rules.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub audits: bool,
    /// Whether the members are planners, who export the setup and make dry runs of setup files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plans: bool,
}

/// A person or program.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct UserSetup {
    /// Type of the user. Default: person.
    pub kind: Option<UserKind>,
    /// Highest role of the user's keys. Never raises a user above the role that the authorization server last stated. Default: user.
    pub role: Option<Role>,
    /// Groups that list the user as a member.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Whether the user's keys, accounts and sessions are refused. Default: unchanged, so that a user who has left stays out.
    pub is_deactivated: Option<bool>,
    /// End of the user's access. Default: unchanged; `troupe user until NAME never` removes it.
    pub expires_at: Option<Timestamp>,
    /// For a user who signs in with an authorization server: the ID that Troupe derives from the account.
    pub account_id: Option<UserId>,
    /// Instead of `account_id`: the account with which the user signs in. Rules then apply from the first sign-in.
    pub account: Option<AccountSubject>,
}

/// A language model.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ModelSetup {
    /// Base URL of the endpoint, or the short name of a provider.
    pub url: String,
    /// Name of the model at the endpoint. Default: the name of this table.
    pub model: Option<String>,
    /// Name of the secret with the API key.
    pub api_key_secret: Option<SecretName>,
    /// Further headers of each request. Each value refers to a secret, such as `Bearer ${secret:NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, ClearText>,
    /// API of the endpoint. Default: that of the provider at `url`, otherwise `chat_completions`.
    pub api: Option<ModelApi>,
    /// Members that are added to each request.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    #[schema(value_type = Object)]
    pub extra: Map<String, Value>,
    /// Prices of the model's tokens.
    pub prices: Option<ModelPrices>,
    /// Context length in tokens. Default: the length that the endpoint reports.
    pub context_override: Option<u32>,
}

/// A statement about access that a setup must satisfy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Expectation {
    /// `everyone`, `user:NAME`, `group:NAME`, `key:NAME` or `role:ROLE`. The statement is about each of these callers.
    pub caller: RuleCaller,
    /// Name of a server or virtual server.
    pub server: String,
    /// Name of a tool. Default: any tool, resource or prompt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tool: Option<String>,
    /// `true`: some call is allowed. `false`: no call is allowed, not even through a virtual server.
    pub allowed: bool,
}

/// A file of a setup.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetupFile {
    /// Name of the file in error messages.
    pub name: String,
    /// The file's text in TOML.
    pub text: String,
}

/// Request to apply a setup.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplySetup {
    /// Name that the objects remember, such as the name of the file.
    pub source: String,
    /// Files that together are the setup.
    pub files: Vec<SetupFile>,
    /// Report the changes, but make none.
    #[serde(default)]
    pub dry_run: bool,
    /// Remove the objects of this source that the files do not have.
    #[serde(default)]
    pub prune: bool,
    /// Refuse the change if it has a risk that `accept` does not name. A dry run reports such risks in `unaccepted`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// Risks that `strict` accepts: `KIND` for all of a kind, or `KIND:NAME` for those of one object.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accept: Vec<String>,
    /// Refuse the request unless its plan has this digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// Servers and users that get back what a removal within seven days has taken: `NAME`, `servers.NAME` or `users.NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restore: Vec<String>,
    /// Whether a command stands behind the files. They then have only renames, and no source gets the renamed objects.
    #[serde(skip)]
    pub is_command: bool,
}

/// The setup of a cluster as text.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ExportedSetup {
    /// The setup in TOML.
    pub text: String,
    /// What the text lacks, and what to check before it is published.
    pub notes: Vec<String>,
}

/// What applying a setup changes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SetupReport {
    /// Objects that are added, changed or removed.
    pub changes: Vec<SetupChange>,
    /// Callers who gain and lose access.
    pub access: AccessImpact,
    /// Expectations that do not hold, with their places. Only a dry run succeeds despite them.
    pub failed_expectations: Vec<String>,
    /// Secrets that the setup names, and that are not set.
    pub missing_secrets: Vec<SecretName>,
    /// Warnings and advice.
    pub notes: Vec<String>,
    /// `access` with groups in place of long lists of users, if it has such lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_by_group: Option<AccessImpact>,
    /// Gains beside those in `access`, in words: roles, owners, auditors, planners, claims, and conditions of allow rules.
    #[serde(default)]
    pub rights: Vec<String>,
    /// What the change opens, leaves unprotected, stops or destroys.
    #[serde(default)]
    pub risks: Vec<SetupRisk>,
    /// In a dry run: what depends on removed objects, the calls that run, and whether the caller is locked out.
    #[serde(default)]
    pub consequences: Vec<crate::consequence::Consequence>,
    /// With `strict`: the values that `accept` lacks. Only a dry run succeeds despite them.
    #[serde(default)]
    pub unaccepted: Vec<String>,
    /// Whether objects that the files lack remain, and either belong to this source, or belong to none and give rights.
    #[serde(default)]
    pub has_extra_objects: bool,
    /// Digest of the source, `prune`, `restore`, the meaning of the files, the objects that change, and the access rules.
    #[serde(default)]
    pub digest: String,
    /// The report as `troupe apply` prints it.
    #[serde(default)]
    pub text: String,
}

impl SetupReport {
    /// The report as lines of text.
    pub fn describe(&self, is_dry_run: bool) -> String {
        let mut text = String::new();
        let mut counts = [0; 3];
        let mut line = |line: String| text.extend([escaped(&line), "\n".to_owned()]);
        for change in &self.changes {
            let (kind, mark) = match change.action {
                SetupAction::Add => (0, '+'),
                SetupAction::Change => (1, '~'),
                SetupAction::Remove => (2, '-'),
            };
            counts[kind] += 1;
            let table = &change.table;
            let name = &change.name;
            let mut fields = change.fields.iter().peekable();
            let renamed = fields.next_if(|first| first.field == "name");
            line(match renamed.and_then(|renamed| renamed.from.as_deref()) {
                Some(old) => format!("> {table} {} -> {name}", old.trim_matches('"')),
                None => format!("{mark} {table} {name}").trim_end().to_owned(),
            });
            for FieldChange { field, from, to } in fields {
                line(match (from, to) {
                    (Some(from), Some(to)) => format!("    ~ {field}: {from} -> {to}"),
                    (None, to) => format!("    + {field}: {}", to.as_deref().unwrap_or_default()),
                    (Some(from), None) => format!("    - {field}: {from}"),
                });
            }
        }
        if self.access != AccessImpact::default() {
            self.access_by_group
                .as_ref()
                .unwrap_or(&self.access)
                .describe()
                .lines()
                .for_each(|impact| line(impact.to_owned()));
        }
        self.rights.iter().for_each(|right| line(right.clone()));
        self.consequences.iter().for_each(|item| line(item.text.clone()));
        self.risks.iter().for_each(|risk| line(risk.to_string()));
        self.access
            .warnings
            .iter()
            .chain(&self.notes)
            .for_each(|note| line(format!("note: {note}")));
        for secret in &self.missing_secrets {
            line(format!(
                "missing secret: run `troupe secret set {}`",
                quoted(secret.as_str())
            ));
        }
        self.failed_expectations
            .iter()
            .for_each(|failed| line(format!("FAILED {failed}")));
        if let Some(refusal) = self.refusal() {
            line(format!("FAILED {refusal}"));
        }
        if !self.digest.is_empty() {
            line(format!("digest: {}", self.digest));
        }
        let [added, changed, removed] = counts;
        line(match is_dry_run {
            _ if self.changes.is_empty() => "no changes".to_owned(),
            true => format!("dry run: {added} to add, {changed} to change, {removed} to remove"),
            false => format!("{added} added, {changed} changed, {removed} removed"),
        });
        text
    }

    /// Advice with the options that a strict apply lacks, if it lacks any.
    pub fn refusal(&self) -> Option<String> {
        let options = self
            .unaccepted
            .iter()
            .map(|value| format!("--accept {}", quoted(value)));
        let options = Vec::from_iter(options).join(" ");
        (!options.is_empty())
            .then(|| format!("--strict refuses this change; to accept its risks, add {options}"))
    }
}

/// A possible harm of a change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct SetupRisk {
    /// Type of the harm.
    pub kind: RiskKind,
    /// Table of the object, such as `servers`.
    pub table: String,
    /// Name of the object; empty for `access`.
    pub name: String,
    /// What happens to the object.
    pub text: String,
}

impl SetupRisk {
    /// The value of `accept` for this risk.
    pub fn acceptance(&self) -> String {
        let name = if self.name.is_empty() {
            &self.table
        } else {
            &self.name
        };
        format!("{}:{name}", self.kind)
    }
}

impl std::fmt::Display for SetupRisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let object = format!("{} {}", self.table, self.name);
        write!(f, "risk ({}): {}: {}", self.kind, object.trim_end(), self.text)
    }
}

/// Type of a risk.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum RiskKind {
    /// A server becomes open to every user, a deny rule denies less, or a user gains a role or a delegation.
    Opens,
    /// A protection is removed or weakened, or a secret or data goes to a new address or command.
    Unprotects,
    /// An enabled server, a virtual server or the default model stops working, or is closed to every user.
    Stops,
    /// A user or server is removed with its dependent records, or personal accounts are disconnected.
    Destroys,
}

/// A change of one object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SetupChange {
    /// Table of the object, such as `servers`.
    pub table: String,
    /// Name of the object; empty for `access` and `assistant`.
    pub name: String,
    /// What happens to the object.
    pub action: SetupAction,
    /// Fields that differ. A rename is a change of the field `name`, and a restore adds the field `restored`.
    pub fields: Vec<FieldChange>,
}

/// What happens to an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SetupAction {
    /// The object is new.
    Add,
    /// Fields of the object change.
    Change,
    /// The object is pruned.
    Remove,
}

/// The source that manages an object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ManagedObject {
    /// Table of the object, such as `servers`.
    pub table: String,
    /// Name of the object.
    pub name: String,
    /// Name of the source.
    pub source: String,
}

/// Renames a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RenameServer {
    /// New name of the server.
    pub name: crate::server::ServerName,
}
