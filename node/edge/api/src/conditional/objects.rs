//! The named objects of the API: their routes, their state in the views, and their stored records.

use std::fmt;

use http::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use troupe_edge::{ApiError, ApiResult, Caller};
use troupe_protocol::access::{RuleCaller, SecretName, User};
use troupe_protocol::error::Code;
use troupe_secrets::vault::{SECRET_PREFIX, VAULT_TREE};

use crate::rest::access::{groups, rules};
use crate::state::ApiState;

const TAG_BYTES: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ObjectKind {
    AccessDefault,
    Catalog,
    Collection,
    Group,
    Guard,
    LanguageModel,
    Limit,
    ModelSettings,
    Rule,
    Secret,
    Server,
    User,
    VirtualServer,
}

impl ObjectKind {
    pub fn of_route(method: &Method, route: &str) -> Option<Self> {
        Some(match (method.as_str(), route.strip_prefix("/api/v1/")?) {
            (_, "access/default") => Self::AccessDefault,
            (_, "access/rules/{id}") | ("POST", "access/rules") => Self::Rule,
            (_, "catalogs/{name}") => Self::Catalog,
            (_, "collections/{name}") => Self::Collection,
            (_, "groups/{name}") | ("POST", "groups") => Self::Group,
            (_, "guards/{name}") => Self::Guard,
            (_, "language-model") => Self::ModelSettings,
            (_, "language-models/{name}") | ("POST", "language-models") => Self::LanguageModel,
            (_, "limits/{name}") => Self::Limit,
            (_, "secrets/{name}") => Self::Secret,
            (_, "servers/{name}") => Self::Server,
            (_, "users/{name}") => Self::User,
            (_, "virtual/{name}") => Self::VirtualServer,
            _ => return None,
        })
    }

    /// The tree in which the key of a new object is not known beforehand.
    pub fn tree_with_generated_keys(self) -> Option<&'static str> {
        match self {
            Self::Rule => Some("access_rules"),
            Self::LanguageModel => Some("language_model"),
            _ => None,
        }
    }
}

/// The object of a request. It need not exist.
pub(super) struct NamedObject {
    pub kind: ObjectKind,
    pub name: Option<String>,
    pub caller: Caller,
}

impl fmt::Display for NamedObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = match self.kind {
            ObjectKind::AccessDefault => return f.write_str("the default for new servers"),
            ObjectKind::ModelSettings => return f.write_str("the choice of language models"),
            ObjectKind::Catalog => "catalogue",
            ObjectKind::Collection => "collection",
            ObjectKind::Group => "group",
            ObjectKind::Guard => "guard",
            ObjectKind::LanguageModel => "language model",
            ObjectKind::Limit => "limit",
            ObjectKind::Rule => "rule",
            ObjectKind::Secret => "secret",
            ObjectKind::Server => "server",
            ObjectKind::User => "user",
            ObjectKind::VirtualServer => "virtual server",
        };
        write!(f, "the {noun} {:.100}", self.name())
    }
}

impl NamedObject {
    fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    /// `None` if the object does not exist.
    pub fn tag(&self, state: &ApiState) -> Option<String> {
        let digest = Sha256::digest(self.state(state)?.to_string());
        Some(format!("\"{}\"", hex::encode(&digest[..TAG_BYTES])))
    }

    /// What a change can replace, without measurements.
    fn state(&self, state: &ApiState) -> Option<Value> {
        let name = self.name();
        Some(match self.kind {
            ObjectKind::AccessDefault => json!(state.access.policy().load().access_default()),
            ObjectKind::Catalog => {
                let mut catalogs = state.catalogs.list().into_iter();
                let catalog = catalogs.find(|catalog| catalog.name.as_str() == name)?;
                json!([catalog.url, catalog.refreshed_at])
            }
            ObjectKind::Collection => {
                let mut collections = state
                    .documents
                    .list_collections(&self.caller.principal)
                    .into_iter();
                let found = collections.find(|collection| collection.name.as_str() == name)?;
                json!([found.owner, found.shared, found.readers, found.writers])
            }
            ObjectKind::Group => json!(groups::detail_of(&state.access.policy().load(), name)?),
            ObjectKind::Guard => json!(state.guards.list().iter().find(|guard| guard.name == name)?),
            ObjectKind::LanguageModel => state.language_model.stored_model(name)?.1,
            ObjectKind::Limit => json!(state.limits.list().iter().find(|limit| limit.name == name)?),
            ObjectKind::ModelSettings => {
                let status = state.language_model.status().ok()?;
                let names = Vec::from_iter(status.models.iter().map(|model| &model.name));
                json!([
                    names,
                    status.connected.map(|model| model.name),
                    status.fallback,
                    status.instructions
                ])
            }
            ObjectKind::Rule => json!(rules::named(&state.access.policy().load(), name)?),
            ObjectKind::Secret => json!(state.vault.info(&SecretName::new(name).ok()?)?.updated_at),
            ObjectKind::Server => {
                let entry = state.registry.view().get(name)?;
                json!([entry.created_at, entry.revision])
            }
            ObjectKind::User => json!(self.user(state)?),
            ObjectKind::VirtualServer => json!(*state.virtual_servers.get(name)?),
        })
    }

    fn user(&self, state: &ApiState) -> Option<User> {
        let policy = state.access.policy().load();
        let mut users = policy.users();
        users.find(|user| user.name == self.name()).cloned()
    }

    /// The tree and the key of each record that holds it.
    pub fn records(&self, state: &ApiState) -> Vec<(&'static str, String)> {
        let name = self.name().to_owned();
        let policy = state.access.policy().load();
        match self.kind {
            ObjectKind::AccessDefault => vec![("access_default", "servers".to_owned())],
            ObjectKind::Catalog => vec![("catalogs", name)],
            ObjectKind::Collection => vec![("document_collections", name)],
            ObjectKind::Group => {
                let caller = RuleCaller::Group(name.clone());
                let lists = policy
                    .rules()
                    .filter(|rule| rule.definition.is_server_list_of(&caller));
                let lists = lists.map(|rule| ("access_rules", rule.id.to_string()));
                lists.chain([("groups", name)]).collect()
            }
            ObjectKind::Guard => vec![("guards", name)],
            ObjectKind::LanguageModel => {
                let stored = state.language_model.stored_model(&name);
                Vec::from_iter(stored.map(|(key, _)| ("language_model", key)))
            }
            ObjectKind::Limit => vec![("limits", name)],
            ObjectKind::ModelSettings => vec![("language_model_settings", "settings".to_owned())],
            ObjectKind::Rule => {
                Vec::from_iter(rules::named(&policy, &name).map(|rule| ("access_rules", rule.id.to_string())))
            }
            ObjectKind::Secret => vec![(VAULT_TREE, format!("{SECRET_PREFIX}{name}"))],
            ObjectKind::Server => vec![("registry", format!("server/{name}"))],
            ObjectKind::User => Vec::from_iter(self.user(state).map(|user| ("users", user.id.to_string()))),
            ObjectKind::VirtualServer => vec![("virtual_servers", name)],
        }
    }

    /// Waits until its view shows what this node has stored.
    pub async fn refresh(&self, state: &ApiState) -> ApiResult<()> {
        let is_current = match self.kind {
            ObjectKind::AccessDefault | ObjectKind::Group | ObjectKind::Rule | ObjectKind::User => {
                state.access.refresh().await
            }
            ObjectKind::Guard => state.guards.refresh().await,
            ObjectKind::Limit => state.limits.refresh().await,
            ObjectKind::Secret => state.vault.refresh().await,
            ObjectKind::Server => return Ok(state.registry.refresh().await?),
            ObjectKind::VirtualServer => state.virtual_servers.refresh().await,
            // Their changes name single fields and elements, or their state is read from the store.
            ObjectKind::Catalog
            | ObjectKind::Collection
            | ObjectKind::LanguageModel
            | ObjectKind::ModelSettings => true,
        };
        is_current.ok_or_else(|| {
            ApiError::new(
                Code::StoreUnavailable,
                format!("cannot read the present state of {self}; retry"),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_edge::rules::RULES;

    use super::*;

    /// Each sets one value or belongs to one person, so that no second change can be undone by it.
    const WITHOUT_TAG: [&str; 8] = [
        "/api/v1/accounts/{server}",
        "/api/v1/allowed-tools",
        "/api/v1/collections/{name}/sync",
        "/api/v1/conversations/{id}",
        "/api/v1/documents/{id}",
        "/api/v1/instructions",
        "/api/v1/screen/switch",
        "/api/v1/servers/{name}/tools/{tool}/expected-duration",
    ];

    #[test]
    fn every_route_that_replaces_an_object_takes_conditions() {
        for rule in RULES.iter().filter(|rule| rule.path.starts_with("/api/")) {
            if ["PUT", "PATCH"].contains(&rule.method) {
                let kind = ObjectKind::of_route(&rule.method.parse().unwrap(), rule.path);
                assert_eq!(kind.is_none(), WITHOUT_TAG.contains(&rule.path), "{}", rule.path);
                let has_read = RULES
                    .iter()
                    .any(|other| other.method == "GET" && other.path == rule.path);
                assert!(kind.is_none() || has_read, "{} has no GET", rule.path);
            }
        }
    }
}
