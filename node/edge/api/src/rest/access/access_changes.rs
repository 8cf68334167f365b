//! The preview of changes to access rules, and the default for new servers.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiError, ApiJson, ApiQuery, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_policy::{ImpactScope, Policy, PolicyRecords, compares_paths_as_text, impact_of};
use troupe_protocol::pattern::matches;
use troupe_protocol::{
    access::{
        AccessChange, AccessDefault, AccessImpact, AccessMatrix, AccessRule, NewAccessDefault, NewAccessRule,
        Principal, Role, RuleCaller, RuleEffect, RuleId,
    },
    error::Code,
    known_fields::KnownFields,
    server::name::BUILTIN_SERVER,
    virtual_server::VirtualKind,
};
use troupe_registry::{RegistryError, VirtualServer};
use troupe_runtime::blocking;
use ulid::Ulid;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;
use crate::status::sharing;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(preview_access))
        .routes(routes!(show_access_matrix))
        .routes(routes!(show_access_default, set_access_default))
}

/// Returns who would gain and who would lose access by a change of the access rules. Nothing is changed.
#[utoipa::path(
    post, path = "/api/v1/access/preview", tag = "access", request_body = AccessChange,
    responses((status = 200, body = AccessImpact))
)]
async fn preview_access(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(KnownFields(change)): ApiJson<KnownFields<AccessChange>>,
) -> ApiResult<Json<AccessImpact>> {
    Ok(Json(impact_of_change(&state, &caller, change).await?))
}

pub(crate) async fn impact_of_change(
    state: &ApiState,
    caller: &Caller,
    change: AccessChange,
) -> ApiResult<AccessImpact> {
    let state = state.clone();
    let before = state.access.policy().load_full();
    let mut records = before.records();
    let mut existing_rule = None;
    let mut named = Vec::new();
    let mut added = None;
    let servers = callable_servers(&state);
    let former_rules: Vec<&AccessRule> = before.rules().collect();
    match change {
        AccessChange::Add(new) => {
            state.check_manages(&caller.principal, &new)?;
            check_rule(&state, &new)?;
            let opens = virtual_names(&state, &new);
            let rule = state.access.add_rule(new, opens, true, &caller.principal).await?;
            named = rule.definition.servers.clone();
            existing_rule = before.rule(rule.id).map(|known| known.id);
            records.rules.retain(|known| known.id != rule.id);
            added = Some(rule.clone());
            records.rules.push(rule);
        }
        AccessChange::Remove(id) => {
            let rule = before.rule(id).ok_or(AccessError::RuleNotFound { id })?;
            state.check_manages(&caller.principal, &rule.definition)?;
            named.clone_from(&rule.definition.servers);
            records.rules.retain(|known| known.id != id);
        }
        AccessChange::Default(_) if !caller.principal.may(Role::Admin) => {
            return Err(ApiError::new(
                Code::Forbidden,
                "only administrators change the default for new servers",
            ));
        }
        AccessChange::Default(new) => records.default = records.default.after(new, &servers, &former_rules),
    }
    let rules: Vec<&AccessRule> = records.rules.iter().collect();
    records.default.follow_rules(&former_rules, &rules, &servers);
    let known = known(&state, &caller.principal, &before, named);
    let compared = blocking(move || {
        if let Some(rule) = &added {
            add_grants(&state, &mut records, rule, &before, &known);
        }
        let after = Policy::new(records);
        let mut impact = impact_of(&before, &after, &known);
        if let Some(rule) = added {
            impact
                .warnings
                .extend(check_for_mistakes(&state, &after, &rule.definition, &known));
            if !rule.definition.tools.is_empty() {
                let doubts = state
                    .setups
                    .doubts_about(&rule.definition, &state.router.all_tools());
                impact
                    .warnings
                    .extend(doubts.unwrap_or_else(|error| vec![format!("cannot check the tools ({error})")]));
            }
        }
        impact
    });
    let impact = compared
        .await
        .map_err(|error| ApiError::new(Code::Internal, error.to_string()))?;
    Ok(AccessImpact {
        existing_rule,
        ..impact
    })
}

/// Adds the allow rules that would come with a list of the only servers.
pub(crate) fn add_grants(
    state: &ApiState,
    records: &mut PolicyRecords,
    list: &AccessRule,
    before: &Policy,
    known: &ImpactScope,
) {
    if list.definition.except_servers.is_none() {
        return;
    }
    let former = before.rule(list.id).map(|former| &former.definition);
    let policy = Policy::new(records.clone());
    for definition in policy.analysis().grants_for(&list.definition, former, known) {
        records.rules.push(AccessRule {
            id: RuleId::from_ulid(Ulid::generate()),
            opens_virtual_servers: virtual_names(state, &definition),
            definition,
            ..list.clone()
        });
    }
}

/// The rows of a matrix.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct MatrixQuery {
    /// Name of a user or key; `user:NAME` or `key:NAME` if both exist. Default: a member of each group.
    caller: Option<String>,
}

/// Returns who may use which server: for each group, or for one user or key.
#[utoipa::path(
    get, path = "/api/v1/access/matrix", tag = "access", params(MatrixQuery), responses((status = 200, body = AccessMatrix))
)]
async fn show_access_matrix(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<MatrixQuery>,
) -> ApiResult<Json<AccessMatrix>> {
    let only = query
        .caller
        .map(|name| super::access_explanation::named(&state, &name))
        .transpose()?;
    let policy = state.access.policy().load_full();
    let known = known(&state, &caller.principal, &policy, Vec::new());
    let matrix = blocking(move || policy.analysis().matrix(known, only)).await;
    Ok(Json(matrix.map_err(|error| {
        ApiError::new(Code::Internal, error.to_string())
    })?))
}

/// The callers and servers that exist, and the servers that a rule names before they are added. Owners get their servers only,
/// and what virtual servers offer of them.
pub(crate) fn known(
    state: &ApiState,
    reader: &Principal,
    policy: &Policy,
    mut named: Vec<String>,
) -> ImpactScope {
    let registry = state.registry.view();
    let virtual_servers = state.virtual_servers.view();
    named.retain(|name| !name.contains('*') && !virtual_servers.keys().any(|known| known.as_str() == name));
    let enabled = registry.enabled().map(|entry| entry.name.to_string());
    let virtual_servers = virtual_servers.values();
    if let Some(own) = state.readable_servers(reader) {
        let mut own_parts = Vec::new();
        for server in virtual_servers {
            let mut part = VirtualServer::clone(server);
            part.definition
                .items
                .retain(|item| own.owns.iter().any(|name| name == item.server.as_str()));
            if !part.definition.items.is_empty() {
                own_parts.push((Arc::new(part), registry.entry(server.name.as_str()).is_some()));
            }
        }
        return ImpactScope {
            principals: policy.analysis().principals(),
            virtual_servers: own_parts,
            servers: own.owns.into_iter().collect(),
            ..ImpactScope::default()
        };
    }
    ImpactScope {
        principals: policy.analysis().principals(),
        servers: enabled.chain(named).chain([BUILTIN_SERVER.to_owned()]).collect(),
        virtual_servers: virtual_servers
            .map(|server| (Arc::clone(server), registry.entry(server.name.as_str()).is_some()))
            .collect(),
        ..ImpactScope::default()
    }
}

/// Those servers of a new rule that can only mean virtual servers, because they match no registered server.
pub fn virtual_names(state: &ApiState, rule: &NewAccessRule) -> Vec<String> {
    let registry = state.registry.view();
    let servers = || {
        registry
            .entries()
            .map(|entry| entry.name.as_str())
            .chain([BUILTIN_SERVER])
    };
    let mut names = rule.servers.clone();
    names.retain(|pattern| !servers().any(|server| matches(pattern, server)));
    names
}

/// Refuses a rule that names something else than it means.
pub fn check_rule(state: &ApiState, rule: &NewAccessRule) -> ApiResult<()> {
    for name in rule.except_servers.iter().flatten() {
        let is_server = name == BUILTIN_SERVER || state.registry.view().entry(name).is_some();
        if !is_server && state.virtual_servers.get(name).is_none() {
            return Err(RegistryError::NotFound { name: name.clone() }.into());
        }
    }
    // A read counts for the server behind a virtual server, so the rule would never apply.
    for name in &rule.after {
        if state.virtual_servers.get(name).is_some() && state.registry.view().entry(name).is_none() {
            let detail =
                format!("`after` names the virtual server {name}; name the servers behind it instead");
            return Err(ApiError::new(Code::InvalidField, detail));
        }
    }
    Ok(())
}

/// The warnings of the preview, for the response that has stored the rule.
pub(super) async fn warn_of_stored_rule(
    state: &ApiState,
    reader: &Principal,
    rule: NewAccessRule,
) -> ChangeWarnings {
    let policy = state.access.policy().load_full();
    let known = known(state, reader, &policy, rule.servers.clone());
    let state = state.clone();
    let warnings = blocking(move || check_for_mistakes(&state, &policy, &rule, &known)).await;
    // The rule is stored, so the request must not fail for its warnings.
    ChangeWarnings(warnings.unwrap_or_else(|error| vec![format!("cannot check the rule ({error})")]))
}

/// Probable mistakes in a new rule, which the policy already has. Blocks.
fn check_for_mistakes(
    state: &ApiState,
    policy: &Policy,
    rule: &NewAccessRule,
    known: &ImpactScope,
) -> Vec<String> {
    let mut warnings = policy.analysis().refused_servers(rule, known);
    if rule.condition.as_deref().is_some_and(compares_paths_as_text) {
        let warning = "`startsWith` compares text, so \"/shared/../private\" starts with \"/shared/\"; to compare paths, use \
                       arguments.path.isWithin(\"/shared\")";
        warnings.push(warning.to_owned());
    }
    warnings.extend(policy.in_person_warning(rule));
    if let Some(approvers) = policy.lost_approvers(rule, None) {
        warnings.push(format!(
            "no active user or valid key can approve for {approvers}; administrators decide until one can"
        ));
    }
    warnings.extend(never_matching(rule));
    let allowed = if rule.effect == RuleEffect::Allow {
        rule.servers.iter()
    } else {
        [].iter()
    };
    warnings.extend(
        allowed
            .clone()
            .filter_map(|name| sharing::warning_on_shared_data(state, name)),
    );
    for server in allowed.filter_map(|name| state.virtual_servers.get(name)) {
        let name = &server.name;
        if state.registry.load().entry(name.as_str()).is_some() {
            warnings.push(format!(
                "a server and a virtual server are named {name}; the rule allows calls to the server"
            ));
            continue;
        }
        let is_hidden =
            |tool: &String| rule.tools.contains(tool) && server.find(VirtualKind::Tool, tool).is_none();
        for item in server
            .definition
            .items
            .iter()
            .filter(|item| is_hidden(&item.name))
        {
            warnings.push(format!(
                "the tool {} is named {} at {name}; an allow rule needs this name",
                item.name,
                item.exposed_name()
            ));
        }
    }
    warnings
}

/// Says which callers of an allow rule can never match. A client proves its site with a key that the site publishes over HTTPS.
pub(super) fn never_matching(rule: &NewAccessRule) -> Vec<String> {
    let mut warnings = Vec::new();
    for caller in &rule.callers {
        if let RuleCaller::Client(site) = caller
            && rule.effect == RuleEffect::Allow
            && (site == "localhost" || site.ends_with(':'))
        {
            warnings.push(format!(
                "{caller} can never match an allow rule, because a client on a person's computer cannot prove its site; \
                 allow its user instead"
            ));
        }
    }
    warnings
}

/// Returns whom new servers serve without an allow rule.
#[utoipa::path(
    get, path = "/api/v1/access/default", tag = "access", responses((status = 200, body = AccessDefault))
)]
async fn show_access_default(State(state): State<ApiState>, caller: Caller) -> Json<AccessDefault> {
    let mut default = state.access.policy().load().access_default().clone();
    if let Some(own) = state.readable_servers(&caller.principal) {
        default.open_servers.retain(|server| own.owns.contains(server));
    }
    Json(default)
}

/// Sets whom new servers serve without an allow rule, on all nodes. Opening also opens the servers that have no allow
/// rule; closing leaves the open servers open.
#[utoipa::path(
    put, path = "/api/v1/access/default", tag = "access", request_body = NewAccessDefault,
    responses((status = 200, body = AccessDefault))
)]
async fn set_access_default(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(new): ApiJson<NewAccessDefault>,
) -> ApiResult<Json<AccessDefault>> {
    let subject = match (new.closed, new.admins) {
        (false, _) => "open",
        (true, true) => "admins",
        (true, false) => "closed",
    };
    let audited = state.auditing(&caller, "access.default", subject);
    let set = state.access.set_default(new).await;
    audited.ended(&set);
    Ok(Json(set?))
}

/// An entry of a catalogue is not a server yet.
fn callable_servers(state: &ApiState) -> BTreeSet<String> {
    let registry = state.registry.view();
    let servers = registry
        .entries()
        .filter(|entry| entry.operation.transport.is_some());
    servers.map(|entry| entry.name.to_string()).collect()
}
