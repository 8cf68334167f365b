//! Explanations of access decisions, for administrators and auditors.

use std::time::Duration;

use axum::{Json, extract::State};
use serde_json::{Value, value::to_raw_value};
use troupe_edge::{ApiError, ApiJson, ApiResult};
use troupe_policy::{Action, Arguments, Caller, DecisionReason, Policy, arguments_read_by};
use troupe_protocol::condition::may_have_argument;
use troupe_protocol::text::nearest;
use troupe_protocol::{
    access::{
        AccessExplanation, AccessQuestion, AccessRule, CredentialDecision, Grant, Principal, RuleCaller,
        RuleEffect, ToolAnnotations, Via,
    },
    error::Code,
    jsonrpc::edit,
    server::{ServerName, name::BUILTIN_SERVER},
    virtual_server::{VirtualItem, VirtualKind},
};
use troupe_registry::VirtualServer;
use troupe_runtime::Deadline;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::access_changes::never_matching;
use crate::rest::servers::resolve_server_name;
use crate::state::ApiState;

/// Timeout for the tool list of the server. Without the list, the explanation ignores tool annotations.
pub(super) const TOOLS_TIMEOUT: Duration = Duration::from_secs(10);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(explain))
}

/// Returns whether a user or key may call a tool, and which rule decides. If `tool` is absent, the response is about
/// the resources and prompts of the server, and lists the rules for its tools. If `arguments` is absent, the response
/// says whether the decision depends on the arguments of the call.
#[utoipa::path(
    post, path = "/api/v1/access/explain", tag = "access", request_body = AccessQuestion,
    responses((status = 200, body = AccessExplanation))
)]
async fn explain(
    State(state): State<ApiState>,
    ApiJson(question): ApiJson<AccessQuestion>,
) -> ApiResult<Json<AccessExplanation>> {
    let principal = named(&state, &question.caller)?;
    let name = question.server.as_str();
    let is_server = name == BUILTIN_SERVER || state.registry.load().entry(name).is_some();
    let virtual_server = state.virtual_servers.get(name.trim_start_matches("virtual/"));
    if !is_server && let Some(server) = virtual_server {
        return Ok(Json(
            through_virtual(&state, &principal, &server, question).await?,
        ));
    }
    let server = resolve_server_name(&state, name).await?;
    Ok(Json(explained(&state, &principal, &server, question).await?))
}

/// The explanation for the tool of a virtual server, or for the first item that the caller may use.
async fn through_virtual(
    state: &ApiState,
    principal: &Principal,
    server: &VirtualServer,
    mut question: AccessQuestion,
) -> ApiResult<AccessExplanation> {
    let name = &server.name;
    let items = &server.definition.items;
    let shares_name = state.registry.load().entry(name.as_str()).is_some();
    let through = |item: &VirtualItem| principal.through(Via::new(name, shares_name, [item]));
    let is_usable = |item: &&VirtualItem| {
        state
            .upstreams
            .gate()
            .allows(&through(item), item.server.as_str(), &Action::Anything)
    };
    let item = match &question.tool {
        Some(tool) => server.find(VirtualKind::Tool, tool),
        None => items.iter().find(is_usable).or(items.first()),
    };
    let Some(item) = item else {
        let tool = question.tool.unwrap_or_default();
        let detail = format!("virtual server {name} has no tool {tool:?}; see `troupe virtual show {name}`");
        return Err(ApiError::new(Code::ToolNotFound, detail));
    };
    if !item.is_whole() {
        question.tool = question.tool.map(|_| item.name.clone());
    }
    if let Some(Value::Object(arguments)) = &mut question.arguments {
        arguments.extend(item.fixed.clone());
    }
    explained(state, &through(item), &item.server, question).await
}

async fn explained(
    state: &ApiState,
    principal: &Principal,
    server: &ServerName,
    question: AccessQuestion,
) -> ApiResult<AccessExplanation> {
    let arguments = question.arguments.as_ref().map(to_raw_value).transpose();
    let arguments = arguments.map_err(|error| ApiError::new(Code::InvalidField, error.to_string()))?;
    let listed = match &question.tool {
        Some(tool) => ListedTool::find(state, server, tool).await,
        None => ListedTool::default(),
    };
    let action = match &question.tool {
        Some(name) => Action::Tool {
            name,
            annotations: listed.annotations,
            arguments: arguments
                .as_deref()
                .map_or(Arguments::Any, |arguments| Arguments::Given(Some(arguments))),
        },
        None if principal.via.is_some() => Action::Anything,
        None => Action::Read,
    };
    let policy = state.access.policy().load();
    let explainer = policy.explainer();
    let caller = policy.caller(principal);
    let decision = policy.decide(&caller, server.as_str(), &action);
    let mut rule = decision.rule;
    let mut reason = decision.reason.to_string();
    let conditional = if decision.allowed {
        explainer.rule_on_arguments(&caller, server.as_str(), &action)
    } else {
        None
    };
    if let Some((effect, id)) = conditional {
        rule = Some(id);
        reason = format!("depends on the arguments: {}", on_condition(effect));
    }
    if question.tool.is_none()
        && let Some(rules) = explainer.rules_for_tools(&caller, server.as_str())
    {
        let is_unrestricted = decision.allowed && rule.is_none();
        reason = match caller.via() {
            Some(_) => format!("{reason}. Rules for single tools: {rules}"),
            None => about_the_server(&reason, is_unrestricted, &rules),
        };
    }
    let mut closed_by = Vec::new();
    match decision.reason {
        DecisionReason::Asks => {
            let asking = policy
                .asking_rules(&caller, server.as_str(), &action)
                .map(|rule| {
                    let approvers =
                        policy.approvers_of(&rule.definition, &caller.identity(), server.as_str());
                    let approvers: Vec<String> = approvers.iter().map(ToString::to_string).collect();
                    format!("{} (rule {})", approvers.join(" or "), rule.id)
                });
            let asking: Vec<String> = asking.collect();
            if asking.len() > 1 {
                reason = format!("{reason}. All of these must approve: {}", asking.join(", and "));
            }
        }
        DecisionReason::NotAllowed => {
            closed_by = explainer.closing_rules(caller.via(), server.as_str());
            reason = format!("{reason}. {}", describe_closing(&closed_by));
        }
        DecisionReason::AdminsOnly | DecisionReason::ClosedByDefault => {
            let name = principal.virtual_server().unwrap_or(server);
            reason = format!("{reason}. To share the server, run `troupe access allow CALLERS {name}`");
        }
        _ => {}
    }
    let mut refusal = None;
    if decision.allowed {
        refusal = refusal_at_entry(state, &caller, server);
        reason.extend(
            policy
                .rules_after_reads(&caller, server.as_str(), &action)
                .into_iter()
                .map(after_read),
        );
    }
    if let Some(refusal) = &refusal {
        reason = format!("{reason}. But {refusal}");
    }
    let conditions = explainer.conditions_on(&caller, server.as_str(), &action);
    let missing = missing_arguments(&conditions, &listed.input_schema);
    for warning in listed.warning.iter().chain(&missing) {
        reason = format!("{reason}. {warning}");
    }
    Ok(AccessExplanation {
        allowed: decision.allowed && refusal.is_none(),
        differing: differing(state, &policy, &caller, server, &action),
        closed_by,
        reason,
        rule: rule.and_then(|rule| policy.rule(rule)).cloned(),
        depends_on_arguments: conditional.is_some(),
    })
}

/// The sentences about the allow rules that close a server.
fn describe_closing(rules: &[AccessRule]) -> String {
    let ids: Vec<String> = rules.iter().map(|rule| rule.id.to_string()).collect();
    let mut sentences = vec![format!(
        "These allow rules close the server to all other calls: {}",
        ids.join(", ")
    )];
    sentences.extend(rules.iter().flat_map(|rule| never_matching(&rule.definition)));
    sentences.join(". ")
}

/// Why a request with the caller's key would not reach the gate.
pub(super) fn refusal_at_entry(state: &ApiState, caller: &Caller<'_>, server: &ServerName) -> Option<String> {
    caller.key()?;
    let principal = caller.principal;
    if !state
        .access
        .policy()
        .admits_at(principal, principal.virtual_server().map(ServerName::as_str))
    {
        return Some("the API key works only at the addresses of certain virtual servers".to_owned());
    }
    if let Err(refusal) = state.check_vouched(principal) {
        return Some(refusal.problem().detail.clone());
    }
    let grant = caller.grant()?;
    state.grant_refusal(grant, &address_for(grant, principal, server))
}

/// The address at which a client would make the request.
fn address_for(grant: &Grant, principal: &Principal, server: &ServerName) -> String {
    match principal.virtual_server() {
        Some(name) => format!("/mcp/virtual/{name}"),
        None if grant.address == "/mcp" || grant.server() == Some(BUILTIN_SERVER) => grant.address.clone(),
        None => format!("/mcp/servers/{server}"),
    }
}

/// The credentials of a user that get another decision than the user.
fn differing(
    state: &ApiState,
    policy: &Policy,
    person: &Caller<'_>,
    server: &ServerName,
    action: &Action<'_>,
) -> Vec<CredentialDecision> {
    let Some(user) = person.user() else {
        return Vec::new();
    };
    if person.key().is_some() {
        return Vec::new();
    }
    let mut credentials = state.access.provider_accounts().last_tokens_of(user);
    for key in state.access.list() {
        if key.user.as_ref() == Some(&user.name) {
            credentials.extend(state.access.principal_of_key(key.id));
        }
    }
    let usual = policy.decide(person, server.as_str(), action);
    let mut found = Vec::new();
    for mut principal in credentials {
        principal.via.clone_from(&person.principal.via);
        let caller = policy.caller(&principal);
        let decision = policy.decide(&caller, server.as_str(), action);
        let refusal = refusal_at_entry(state, &caller, server);
        let allowed = decision.allowed && refusal.is_none();
        let is_asked_alike =
            (decision.reason == DecisionReason::Asks) == (usual.reason == DecisionReason::Asks);
        if allowed != usual.allowed || (allowed && !is_asked_alike) {
            found.push(CredentialDecision {
                name: principal.name,
                allowed,
                reason: refusal.unwrap_or_else(|| decision.reason.to_string()),
            });
        }
    }
    found
}

/// The reason for a decision on the resources and prompts of a server, and the rules for its tools.
fn about_the_server(reason: &str, is_unrestricted: bool, rules_for_tools: &str) -> String {
    let reason = if is_unrestricted {
        "no access rule restricts the server's resources and prompts".to_owned()
    } else {
        format!("for the server's resources and prompts, {reason}")
    };
    format!("{reason}. Rules for its tools: {rules_for_tools}")
}

/// Warnings about arguments that conditions read and the tool does not have.
fn missing_arguments(conditions: &[&str], input_schema: &Value) -> Vec<String> {
    let read = conditions
        .iter()
        .flat_map(|condition| arguments_read_by(condition));
    let missing = read.filter(|argument| !may_have_argument(input_schema, &argument.name));
    let known = input_schema["properties"].as_object();
    let warning = |name: &str| {
        let known = known.into_iter().flat_map(|known| known.keys());
        let meant = nearest(name, known.map(String::as_str));
        let meant = meant.map(|meant| format!("; did you mean {meant}?"));
        format!(
            "Warning: a condition reads the argument {name:?}, which the tool does not have{}",
            meant.unwrap_or_default()
        )
    };
    let mut warnings: Vec<String> = missing.map(|argument| warning(&argument.name)).collect();
    warnings.sort();
    warnings.dedup();
    warnings
}

/// What a rule with this effect does if its condition is true.
fn on_condition(effect: RuleEffect) -> &'static str {
    match effect {
        RuleEffect::Allow => "an access rule allows the call only if its condition is true",
        RuleEffect::Deny => "an access rule denies the call if its condition is true",
        RuleEffect::Ask => "an access rule requires approval of the call if its condition is true",
    }
}

/// A tool as the server lists it.
#[derive(Default)]
struct ListedTool {
    annotations: ToolAnnotations,
    input_schema: Value,
    /// Says that the server does not list the tool.
    warning: Option<String>,
}

impl ListedTool {
    async fn find(state: &ApiState, server: &ServerName, tool: &str) -> Self {
        let deadline = Deadline::within(TOOLS_TIMEOUT);
        let tools = async { state.upstreams.get(server, deadline).await?.tools(deadline).await };
        let tools = tools.await.unwrap_or_default();
        if let Some(found) = tools.iter().find(|known| known.name == tool) {
            let schema = edit::member(&found.raw, "inputSchema");
            let schema = schema.and_then(|schema| serde_json::from_str(schema.get()).ok());
            return Self {
                annotations: ToolAnnotations::of_tool(&found.raw),
                input_schema: schema.unwrap_or_default(),
                warning: None,
            };
        }
        let meant = nearest(tool, tools.iter().map(|known| known.name.as_str()));
        let meant = meant.map(|meant| format!("; did you mean {meant}?"));
        // The tools of an offline server are unknown.
        let warning = (!tools.is_empty()).then(|| {
            format!(
                "Warning: server {server} has no tool {tool:?}{}",
                meant.unwrap_or_default()
            )
        });
        Self {
            warning,
            ..Self::default()
        }
    }
}

/// The principal of the user or, if there is none, of the key with this name. `user:NAME` and `key:NAME` are unambiguous.
pub(super) fn named(state: &ApiState, name: &str) -> ApiResult<Principal> {
    let named: Option<RuleCaller> = name.parse().ok();
    let (user, key) = match &named {
        Some(RuleCaller::User(name)) => (Some(name.as_str()), None),
        Some(RuleCaller::Key(name)) => (None, Some(name.as_str())),
        _ => (Some(name), Some(name)),
    };
    let users = state.access.users();
    if let Some(found) = user.and_then(|name| users.iter().find(|user| user.name == name)) {
        return Ok(Principal::of_user(found.name.clone(), found.role, found.id));
    }
    let keys = state.access.list();
    let found = key.and_then(|name| {
        keys.iter()
            .find(|key| key.name == name || key.id.to_string() == name)
    });
    let found = found.map(|key| {
        let refused = || Principal::of_key(key.name.clone(), key.role, key.id);
        state.access.principal_of_key(key.id).unwrap_or_else(refused)
    });
    found.ok_or_else(|| {
        let detail =
            format!("no user or key is named {name:?}; see `troupe user list` and `troupe key list`");
        ApiError::new(Code::UserNotFound, detail)
    })
}

/// The sentence about a rule with `after`.
fn after_read(rule: &AccessRule) -> String {
    let effect = if rule.definition.effect == RuleEffect::Ask {
        "requires an approval"
    } else {
        "denies the call"
    };
    let condition = if rule.definition.condition.is_some() {
        " if its condition holds"
    } else {
        ""
    };
    format!(
        ". But after a result of {}, rule {} {effect}{condition}",
        rule.definition.after.join(" or "),
        rule.id
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{about_the_server, missing_arguments};

    #[test]
    fn misspelt_arguments_come_with_the_closest_one() {
        let schema = json!({ "type": "object", "properties": { "amount": {}, "patient_id": {} } });
        let conditions = ["arguments.amout > 100", "arguments.amount > 1"];
        assert_eq!(
            missing_arguments(&conditions, &schema),
            [
                "Warning: a condition reads the argument \"amout\", which the tool does not have; did you mean amount?"
            ]
        );
        let of_unknown_tool = missing_arguments(&conditions, &Value::Null);
        assert!(of_unknown_tool.is_empty(), "{of_unknown_tool:?}");
    }

    #[test]
    fn rules_for_tools_are_told_apart_from_resources_and_prompts() {
        assert_eq!(
            about_the_server("no access rule applies", true, "deny everyone"),
            "no access rule restricts the server's resources and prompts. Rules for its tools: deny everyone"
        );
        assert_eq!(
            about_the_server("an access rule denies the call", false, "allow everyone"),
            "for the server's resources and prompts, an access rule denies the call. Rules for its tools: allow everyone"
        );
    }
}
