//! The effects of a planned request of the API.

use std::sync::Arc;

use axum::{Json, extract::State};
use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use serde_json::Value;
use troupe_edge::{ApiError, ApiResult, Caller, extract::DocumentJson};
use troupe_policy::{ImpactScope, Policy, impact_of, is_active};
use troupe_protocol::access::{
    AccessChange, AccessImpact, AccessRule, Group, KeyId, NewGroup, Role, RuleCaller, RuleId, SecretName,
    User, UserPatch, listed,
};
use troupe_protocol::consequence::{ConsequenceKind, Consequences, MissingName, PlannedRequest};
use troupe_protocol::error::Code;
use troupe_protocol::server::{ServerEntry, ServerPatch};
use troupe_registry::{VirtualServer, changes_account_origin};
use troupe_runtime::{blocking, clock};
use troupe_setup::WithdrawnObject;
use ulid::Ulid;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{ChangeEffects, homes, rights};
use crate::rest::access::{access_changes, secrets};
use crate::rest::servers::{server_accounts, virtual_servers};
use crate::state::ApiState;
use crate::{delegation, everywhere};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(preview_request))
        .routes(routes!(list_missing_names))
}

/// Returns what a request would do beyond what it states. Nothing is changed.
///
/// The consequences are the objects that depend on the changed one, who gains or loses access, the accounts that are disconnected, the
/// calls that run, and whether the caller is locked out. A request that the caller may not send has none.
#[utoipa::path(
    post, path = "/api/v1/previews", tag = "setup", request_body = PlannedRequest, responses((status = 200, body = Consequences))
)]
async fn preview_request(
    State(state): State<ApiState>,
    caller: Caller,
    DocumentJson(request): DocumentJson<PlannedRequest>,
) -> ApiResult<Json<Consequences>> {
    let path = request.path.strip_prefix("/api/v1/").ok_or_else(|| {
        ApiError::new(
            Code::InvalidField,
            "`path` must begin with /api/v1/, as in /api/v1/servers/time",
        )
    })?;
    let segments = path
        .split('/')
        .map(|segment| percent_decode_str(segment).decode_utf8_lossy().into_owned());
    let segments = Vec::from_iter(segments);
    let preview = RequestPreview {
        policy: state.access.policy().load_full(),
        state: state.clone(),
        caller: caller.clone(),
        body: request.body,
    };
    let effects = Box::pin(preview.effects(request.method, segments)).await?;
    Ok(Json(
        Box::pin(effects.consequences(&state, &caller.principal))
            .await?
            .into(),
    ))
}

/// Lists the names in rules, keys and other objects that match nothing. Owners get those in their rules.
#[utoipa::path(get, path = "/api/v1/missing-names", tag = "setup", responses((status = 200, body = Vec<MissingName>)))]
async fn list_missing_names(
    State(state): State<ApiState>,
    caller: Caller,
) -> ApiResult<Json<Vec<MissingName>>> {
    let mut missing = state.setups.missing_names().await?;
    if let Some(own) = state.readable_servers(&caller.principal) {
        let policy = state.access.policy().load();
        let is_own = |name: &str| {
            crate::rest::access::rules::named(&policy, name)
                .is_some_and(|rule| own.covers(&rule.definition.servers))
        };
        missing.retain(|found| found.table == "rules" && is_own(&found.object));
    }
    Ok(Json(missing))
}

struct RequestPreview {
    state: ApiState,
    caller: Caller,
    policy: Arc<Policy>,
    body: Value,
}

fn withdrawal(table: &'static str, name: &str) -> ChangeEffects {
    let name = name.to_owned();
    ChangeEffects {
        withdrawn: vec![WithdrawnObject { table, name }],
        ..ChangeEffects::default()
    }
}

impl RequestPreview {
    fn body<T: DeserializeOwned>(&self) -> ApiResult<T> {
        T::deserialize(&self.body)
            .map_err(|error| ApiError::new(Code::InvalidField, format!("invalid `body`: {error}")))
    }

    async fn effects(self, method: String, path: Vec<String>) -> ApiResult<ChangeEffects> {
        let segments = Vec::from_iter(path.iter().map(String::as_str));
        let principal = &self.caller.principal;
        let manages_rules = principal.may(Role::Admin) || !self.state.delegation(principal).owns.is_empty();
        let change = match (method.as_str(), &segments[..]) {
            ("POST", ["access", "rules"]) if manages_rules => Some(AccessChange::Add(self.body()?)),
            ("DELETE", ["access", "rules", id]) if manages_rules => id.parse().ok().map(AccessChange::Remove),
            ("PUT", ["access", "default"]) if manages_rules => Some(AccessChange::Default(self.body()?)),
            _ => None,
        };
        if let Some(change) = change {
            return Ok(ChangeEffects {
                access: access_changes::impact_of_change(&self.state, &self.caller, change).await?,
                ..ChangeEffects::default()
            });
        }
        if let ("PATCH", ["servers", name]) = (method.as_str(), &segments[..]) {
            self.check_server_change(name).await?;
        }
        let finding = blocking(move || {
            self.effects_in_views(&method, &Vec::from_iter(path.iter().map(String::as_str)))
        });
        finding
            .await
            .map_err(|error| ApiError::new(Code::Internal, error.to_string()))?
    }

    /// Refuses what the change itself would be refused for.
    async fn check_server_change(&self, name: &str) -> ApiResult<()> {
        let principal = &self.caller.principal;
        let patch: ServerPatch = self.body()?;
        // A withdrawal waits for no actor, and a description is fetched only by the change.
        let is_checked = patch.enabled != Some(false) && patch.openapi.is_none() && patch.grpc.is_none();
        if is_checked
            && (principal.may(Role::Admin) || self.state.owns(principal, name))
            && let Some(entry) = self.state.registry.view().get(name)
        {
            delegation::check_settings(principal, &patch)?;
            self.state
                .registry
                .check_update(entry.name.clone(), patch)
                .await?;
        }
        Ok(())
    }

    /// Blocks.
    fn effects_in_views(&self, method: &str, path: &[&str]) -> ApiResult<ChangeEffects> {
        let principal = &self.caller.principal;
        let is_admin = principal.may(Role::Admin);
        let effects = match (method, path) {
            ("PATCH", ["servers", name]) if is_admin || self.state.owns(principal, name) => {
                self.of_server(name, Some(self.body()?))
            }
            ("DELETE", ["keys", id]) => id.parse().ok().and_then(|id| self.of_revocation(id)),
            ("POST", ["cluster", "members", id, "drain"]) | ("DELETE", ["cluster", "members", id])
                if principal.may(Role::Operator) =>
            {
                Some(ChangeEffects {
                    node: Some(everywhere::member(&self.state, id)?.id),
                    ..ChangeEffects::default()
                })
            }
            _ if !is_admin => None,
            ("DELETE", ["servers", name]) => self.of_server(name, None),
            ("PUT", ["virtual", name]) => Some(self.of_virtual_server(name)),
            ("DELETE", ["virtual", name]) => self.of_removed_virtual_server(name),
            ("PATCH", ["users", name]) => self.of_user(name, Some(self.body()?)),
            ("DELETE", ["users", name]) => self.of_user(name, None),
            ("POST", ["groups"]) => Some(self.of_group(&self.body()?)),
            ("DELETE", ["groups", name]) => Some(self.of_removed_group(name)),
            ("DELETE", ["secrets", name]) => self.of_removed_secret(name),
            ("DELETE", ["language-models", name]) => Some(self.of_removed_models(Some(name))),
            ("DELETE", ["language-model"]) => Some(self.of_removed_models(None)),
            _ => None,
        };
        Ok(effects.unwrap_or_default())
    }

    fn scope(&self) -> ImpactScope {
        access_changes::known(&self.state, &self.caller.principal, &self.policy, Vec::new())
    }

    /// Without a patch, the server is removed.
    fn of_server(&self, name: &str, patch: Option<ServerPatch>) -> Option<ChangeEffects> {
        let entry = self.state.registry.view().get(name)?;
        let is_disabled = patch.as_ref().is_some_and(|patch| patch.enabled == Some(false));
        let mut effects = ChangeEffects::default();
        if patch.is_none() || (is_disabled && entry.operation.enabled) {
            effects = withdrawal("servers", name);
            effects.leave_allow_rules = patch.is_none();
            if entry.operation.enabled {
                effects.access = self.loss_of(self.scope_of_server(&entry));
                let places = effects
                    .access
                    .losses
                    .iter_mut()
                    .flat_map(|loss| &mut loss.servers);
                for place in places.filter(|place| *place != name) {
                    *place = format!("the part of {name} in {place}");
                }
            }
        }
        let accounts = server_accounts::count_at(&self.state, &entry.name);
        if accounts > 0
            && patch
                .as_ref()
                .is_none_or(|patch| changes_account_origin(&entry, patch))
        {
            let text = format!("personal accounts at {name} are disconnected: {accounts}");
            effects.others.push(ConsequenceKind::Accounts.of(text));
        }
        if let Some(patch) = &patch {
            effects
                .others
                .extend(homes::of_change(&self.state, &entry, patch));
        } else {
            effects.others.extend(homes::of_removal(&self.state, &entry));
            let own = format!("server/{name}/");
            let mut secrets = self
                .state
                .vault
                .list()
                .into_iter()
                .map(|secret| secret.name.to_string())
                .collect::<Vec<_>>();
            secrets.retain(|secret| secret.starts_with(&own));
            if !secrets.is_empty() {
                let text = format!("its secrets go with it: {}", listed(&secrets));
                effects.others.push(ConsequenceKind::Deletion.of(text));
            }
        }
        Some(effects)
    }

    /// The server, and what virtual servers offer of it.
    fn scope_of_server(&self, entry: &ServerEntry) -> ImpactScope {
        let mut scope = self.scope();
        scope.servers = [entry.name.to_string()].into();
        for (server, _) in &mut scope.virtual_servers {
            let part: &mut VirtualServer = Arc::make_mut(server);
            part.definition.items.retain(|item| item.server == entry.name);
        }
        scope
            .virtual_servers
            .retain(|(part, _)| !part.definition.items.is_empty());
        scope
    }

    /// What the other callers may use of these servers, which is what they would gain if the servers were new.
    fn loss_of(&self, mut scope: ImpactScope) -> AccessImpact {
        let own = self.policy.caller(&self.caller.principal).identity();
        scope.principals.retain(|principal| {
            let other = self.policy.caller(principal);
            other.identity() != own
                && other
                    .key()
                    .is_none_or(|key| !key.is_of_node && key.acts_for.is_none())
        });
        let of_virtual = scope
            .virtual_servers
            .iter()
            .map(|(server, _)| format!("virtual/{}", server.name));
        scope.new_servers = scope.servers.iter().cloned().chain(of_virtual).collect();
        AccessImpact {
            losses: impact_of(&self.policy, &self.policy, &scope).gains,
            ..AccessImpact::default()
        }
    }

    fn of_virtual_server(&self, name: &str) -> ChangeEffects {
        let clash = virtual_servers::name_clash(&self.state, name);
        ChangeEffects {
            others: Vec::from_iter(clash.map(|text| ConsequenceKind::Dependent.of(text))),
            ..ChangeEffects::default()
        }
    }

    fn of_removed_virtual_server(&self, name: &str) -> Option<ChangeEffects> {
        self.state.virtual_servers.get(name)?;
        let mut scope = self.scope();
        scope.servers.clear();
        scope
            .virtual_servers
            .retain(|(server, _)| server.name.as_str() == name);
        Some(ChangeEffects {
            access: self.loss_of(scope),
            leave_allow_rules: self.state.registry.view().entry(name).is_none(),
            ..withdrawal("virtual_servers", name)
        })
    }

    /// Without a patch, the user is removed.
    fn of_user(&self, name: &str, patch: Option<UserPatch>) -> Option<ChangeEffects> {
        let user = self.policy.users().find(|user| user.name == name)?;
        let changed = patch.map(|patch| patch.applied_to(user));
        let mut records = self.policy.records();
        records.users.retain(|known| known.id != user.id);
        records.users.extend(changed.clone());
        let after = Policy::new(records);
        let mut effects = match &changed {
            Some(_) => ChangeEffects::default(),
            None => withdrawal("users", name),
        };
        if changed.as_ref().is_some_and(is_active) {
            effects.access = self.impact_on(&after, |known| known.id == user.id);
            effects.others = rights::changed(&self.policy, &after);
        } else if is_active(user) {
            effects
                .others
                .push(ConsequenceKind::Loss.of(format!("user:{name} can neither sign in nor call")));
        }
        let keys = self.policy.analysis().keys_of(name);
        if !keys.is_empty() {
            effects.others.extend(match &changed {
                None => {
                    Some(ConsequenceKind::Deletion.of(format!("these keys are revoked: {}", listed(&keys))))
                }
                Some(changed) if is_active(user) && !is_active(changed) => {
                    Some(ConsequenceKind::Loss.of(format!("these keys stop working: {}", listed(&keys))))
                }
                Some(_) => None,
            });
        }
        let accounts = server_accounts::servers_of(&self.state, &user.id.identity());
        if changed.is_none() && !accounts.is_empty() {
            let text = format!(
                "the personal accounts of {name} are disconnected: {}",
                listed(&accounts)
            );
            effects.others.push(ConsequenceKind::Accounts.of(text));
        }
        effects.policy = Some(after.into());
        Some(effects)
    }

    /// What some users and their keys gain and lose.
    fn impact_on(&self, after: &Policy, is_affected: impl Fn(&User) -> bool) -> AccessImpact {
        let mut scope = self.scope();
        scope.has_changed_callers = true;
        scope
            .principals
            .retain(|principal| self.policy.caller(principal).user().is_some_and(&is_affected));
        impact_of(&self.policy, after, &scope)
    }

    /// What the former and the new members of a group gain and lose.
    fn impact_on_members(&self, after: &Policy, group: &str) -> AccessImpact {
        let is_member = |policy: &Policy, user: &User| {
            let user = policy.user(user.id);
            user.is_some_and(|user| policy.groups_of(user).iter().any(|known| known == group))
        };
        self.impact_on(after, |user| {
            is_member(&self.policy, user) || is_member(after, user)
        })
    }

    fn of_group(&self, new: &NewGroup) -> ChangeEffects {
        let mut records = self.policy.records();
        let known = records
            .groups
            .extract_if(.., |group| group.name == new.name)
            .next();
        let mut group = known.unwrap_or_else(|| Group {
            name: new.name.clone(),
            claims: Vec::new(),
            delegation: Default::default(),
            created_at: clock::now(),
            created_by: String::new(),
        });
        group.claims = new.claims.clone().unwrap_or(group.claims);
        let rights = &mut group.delegation;
        rights.owns = new.owns.clone().unwrap_or(std::mem::take(&mut rights.owns));
        rights.audits = new.audits.unwrap_or(rights.audits);
        rights.plans = new.plans.unwrap_or(rights.plans);
        records.groups.push(group);
        for user in &mut records.users {
            let joins = new.join.contains(&user.name);
            if joins || new.leave.contains(&user.name) {
                user.groups.retain(|group| *group != new.name);
                user.groups.extend(joins.then(|| new.name.clone()));
            }
        }
        if new.only_servers.is_some() {
            let caller = RuleCaller::Group(new.name.clone());
            let former = records
                .rules
                .extract_if(.., |rule| rule.definition.is_server_list_of(&caller))
                .next();
            if let Some(definition) = new.rule() {
                let list = AccessRule {
                    id: former.map_or_else(|| RuleId::from_ulid(Ulid::generate()), |former| former.id),
                    definition,
                    opens_virtual_servers: Vec::new(),
                    created_at: clock::now(),
                    created_by: String::new(),
                    is_of_owner: false,
                };
                records.rules.push(list.clone());
                access_changes::add_grants(&self.state, &mut records, &list, &self.policy, &self.scope());
            }
        }
        let after = Policy::new(records);
        ChangeEffects {
            access: self.impact_on_members(&after, &new.name),
            others: rights::changed(&self.policy, &after),
            ..ChangeEffects::default()
        }
    }

    fn of_removed_group(&self, name: &str) -> ChangeEffects {
        let mut records = self.policy.records();
        records.groups.retain(|group| group.name != name);
        for user in &mut records.users {
            user.groups.retain(|group| group != name);
        }
        let after = Policy::new(records);
        ChangeEffects {
            access: self.impact_on_members(&after, name),
            others: rights::changed(&self.policy, &after),
            ..withdrawal("groups", name)
        }
    }

    fn of_revocation(&self, id: KeyId) -> Option<ChangeEffects> {
        let principal = &self.caller.principal;
        let key = self
            .state
            .access
            .keys_for(principal)
            .into_iter()
            .find(|key| key.id == id)?;
        let mut records = self.policy.records();
        records.keys.retain(|key| key.id != id);
        Some(ChangeEffects {
            policy: Some(Policy::new(records).into()),
            ..withdrawal("keys", &key.name)
        })
    }

    fn of_removed_secret(&self, name: &str) -> Option<ChangeEffects> {
        let users = secrets::users_by_secret(&self.state).remove(&SecretName::new(name).ok()?)?;
        let describe = |user: &String| {
            let text = format!(
                "the {} needs {name}, and fails without it",
                user.replacen('/', " ", 1)
            );
            ConsequenceKind::Dependent.of(text)
        };
        Some(ChangeEffects {
            others: users.iter().map(describe).collect(),
            ..ChangeEffects::default()
        })
    }

    /// Without a name, all models are removed.
    fn of_removed_models(&self, name: Option<&str>) -> ChangeEffects {
        let mut effects = ChangeEffects::default();
        let mut models = self.state.language_model.secrets();
        models.retain(|(model, _)| name.is_none_or(|name| name == model));
        for (model, secret) in models {
            effects
                .withdrawn
                .extend(withdrawal("language_models", &model).withdrawn);
            if secret.as_str().starts_with("language-model/") && self.state.vault.contains(&secret) {
                effects
                    .others
                    .push(ConsequenceKind::Deletion.of(format!("the API key of {model} is deleted")));
            }
        }
        effects
    }
}
