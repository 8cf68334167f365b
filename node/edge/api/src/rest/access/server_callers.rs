//! Who may use one server: what the rules permit, without the credentials that are refused before the gate.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiError, ApiQuery, ApiResult, Caller};
use troupe_policy::{ImpactScope, Policy};
use troupe_protocol::{
    access::{Principal, ServerCaller, ServerCallerKind, ServerCallers, UserKind},
    error::Code,
    server::{ServerName, name::BUILTIN_SERVER},
};
use troupe_registry::VirtualServer;
use troupe_runtime::blocking;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::access_explanation::refusal_at_entry;
use crate::rest::servers::resolve_server_name;
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(list_server_callers))
}

/// The server whose callers are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct CallersQuery {
    /// Name of a server or virtual server; `virtual/NAME` for a virtual server that has the name of a server.
    server: String,
}

/// Returns the people, programs, keys and connected clients that may use a server now, directly or through a virtual server,
/// each with the reason. Owners can ask about their servers.
#[utoipa::path(
    get, path = "/api/v1/access/callers", tag = "access", params(CallersQuery), responses((status = 200, body = ServerCallers))
)]
async fn list_server_callers(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(CallersQuery { server }): ApiQuery<CallersQuery>,
) -> ApiResult<Json<ServerCallers>> {
    let is_server = server == BUILTIN_SERVER || state.registry.load().entry(&server).is_some();
    if let Some(own) = state.readable_servers(&caller.principal)
        && !(is_server && own.owns.contains(&server))
    {
        let detail = format!(
            "owners see only who may use their servers ({})",
            own.owns.join(", ")
        );
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let listing = match state.virtual_servers.get(server.trim_start_matches("virtual/")) {
        Some(found) if !is_server => CallerListing::of_virtual_server(state, &found),
        _ => {
            let name = resolve_server_name(&state, &server).await?;
            CallerListing::of_server(state, name)
        }
    };
    let callers = blocking(move || listing.list()).await;
    Ok(Json(callers.map_err(|error| {
        ApiError::new(Code::Internal, error.to_string())
    })?))
}

struct CallerListing {
    state: ApiState,
    policy: Arc<Policy>,
    name: ServerName,
    /// The server, and what virtual servers offer of it; or only a virtual server.
    scope: ImpactScope,
}

impl CallerListing {
    fn new(state: ApiState, name: ServerName) -> Self {
        Self {
            policy: state.access.policy().load_full(),
            state,
            name,
            scope: ImpactScope::default(),
        }
    }

    fn of_server(state: ApiState, name: ServerName) -> Self {
        let virtual_servers = state.virtual_servers.view();
        let mut listing = Self::new(state, name.clone());
        listing.scope.servers.insert(name.to_string());
        listing.scope.new_servers.insert(name.to_string());
        for server in virtual_servers.values() {
            let mut part = VirtualServer::clone(server);
            part.definition.items.retain(|item| item.server == name);
            if !part.definition.items.is_empty() {
                listing.add_virtual_server(part);
            }
        }
        listing
    }

    fn of_virtual_server(state: ApiState, server: &VirtualServer) -> Self {
        let mut listing = Self::new(state, server.name.clone());
        listing.add_virtual_server(server.clone());
        listing
    }

    fn add_virtual_server(&mut self, server: VirtualServer) {
        let shares_name = self.state.registry.load().entry(server.name.as_str()).is_some();
        self.scope.new_servers.insert(format!("virtual/{}", server.name));
        self.scope.virtual_servers.push((Arc::new(server), shares_name));
    }

    fn is_of_virtual_server(&self) -> bool {
        self.scope.servers.is_empty()
    }

    fn list(mut self) -> ServerCallers {
        let access = self.state.access.clone();
        let mut credentials: BTreeMap<Option<String>, Vec<(Principal, ServerCallerKind)>> = BTreeMap::new();
        for key in access.list() {
            let kind = if key.grant.is_some() {
                ServerCallerKind::Client
            } else {
                ServerCallerKind::Key
            };
            let principal = access.principal_of_key(key.id);
            credentials
                .entry(key.user)
                .or_default()
                .extend(principal.map(|principal| (principal, kind)));
        }
        let mut callers = Vec::new();
        for user in access.users() {
            let kind = match user.kind {
                UserKind::Person => ServerCallerKind::Person,
                UserKind::Program => ServerCallerKind::Program,
            };
            let mut rows = self.rows_of(
                Principal::of_user(user.name.clone(), user.role, user.id),
                kind,
                None,
            );
            let own_rows = rows.len();
            let tokens = access.provider_accounts().last_tokens_of(&user).into_iter();
            let tokens = tokens.map(|token| (token, ServerCallerKind::Account));
            let keys = credentials.remove(&Some(user.name.clone())).unwrap_or_default();
            let calls_only_with_keys = user.kind == UserKind::Program && !keys.is_empty();
            for (principal, kind) in tokens.chain(keys) {
                for row in self.rows_of(principal, kind, Some(&user.name)) {
                    let is_same = |own: &&mut ServerCaller| {
                        (&own.through, &own.calls, &own.reason) == (&row.through, &row.calls, &row.reason)
                    };
                    match rows[..own_rows].iter_mut().find(is_same) {
                        Some(own) => own.credentials.push(row.name),
                        None => rows.push(row),
                    }
                }
            }
            if calls_only_with_keys {
                rows.retain(|row| row.kind != kind || !row.credentials.is_empty());
            }
            callers.extend(rows);
        }
        for (principal, kind) in credentials.remove(&None).unwrap_or_default() {
            callers.extend(self.rows_of(principal, kind, None));
        }
        if self.state.config.edge.open {
            callers.extend(self.rows_of(Principal::anonymous(), ServerCallerKind::Anonymous, None));
        }
        let mut warnings = Vec::new();
        if !self.state.issuers.is_empty() {
            let warning = "people who have not signed in yet are not listed, and the others have the claims of their last sign-in";
            warnings.push(warning.to_owned());
        }
        let prefix = if self.is_of_virtual_server() {
            "virtual/"
        } else {
            ""
        };
        ServerCallers {
            server: format!("{prefix}{}", self.name),
            callers,
            warnings,
        }
    }

    fn rows_of(
        &mut self,
        mut principal: Principal,
        kind: ServerCallerKind,
        user: Option<&str>,
    ) -> Vec<ServerCaller> {
        self.scope.principals = vec![principal.clone()];
        let mut rows = Vec::new();
        for permitted in self.policy.analysis().permitted_uses(&self.scope) {
            principal.via = permitted.via.map(Arc::new);
            if refusal_at_entry(&self.state, &self.policy.caller(&principal), &self.name).is_some() {
                continue;
            }
            let through = if self.is_of_virtual_server() {
                None
            } else {
                principal.virtual_server()
            };
            rows.push(ServerCaller {
                name: principal.name.clone(),
                kind,
                user: user.map(str::to_owned),
                credentials: Vec::new(),
                through: through.map(ToString::to_string),
                calls: permitted.calls,
                reason: permitted.reason,
                rules: permitted.rules,
            });
            if permitted.is_complete {
                break;
            }
        }
        rows
    }
}
