//! The allow rules that follow from sharing a new server, from a list of the only servers, and from installing a requested entry.

use troupe_edge::{ApiError, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_protocol::access::{NewAccessRule, RuleCaller, RuleEffect, ServerAccess};
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_registry::AccompanyingRecords;
use troupe_runtime::blocking;

use super::access_changes::{known, virtual_names, warn_of_stored_rule};
use crate::state::ApiState;

async fn add(state: &ApiState, caller: &Caller, grant: NewAccessRule) -> Result<(), AccessError> {
    let opens = virtual_names(state, &grant);
    let audited = state.auditing(caller, "access.add", &grant.describe());
    let added = state
        .access
        .add_rule(grant, opens, false, &caller.principal)
        .await;
    audited.ended(&added);
    added.map(drop)
}

/// The callers with whom a request shares the servers that it adds.
#[derive(Default)]
pub(crate) struct NewServerSharing {
    callers: Vec<RuleCaller>,
    pub rules: AccompanyingRecords,
}

impl NewServerSharing {
    /// From the parameter `share`.
    pub fn of(state: &ApiState, caller: &Caller, share: &str) -> ApiResult<Self> {
        if share.is_empty() {
            return Ok(Self::default());
        }
        let callers: Result<Vec<RuleCaller>, _> = share.split(',').map(str::parse).collect();
        let callers =
            callers.map_err(|error| ApiError::new(Code::InvalidField, format!("`share`: {error}")))?;
        let rules = state
            .access
            .rules_for_new_servers(callers.clone(), &caller.principal)?;
        Ok(Self { callers, rules })
    }

    fn rules_of(&self, servers: &[ServerName]) -> Vec<NewAccessRule> {
        if self.callers.is_empty() {
            return Vec::new();
        }
        let rule = |server: &ServerName| {
            NewAccessRule::new(RuleEffect::Allow, self.callers.clone(), vec![server.to_string()])
        };
        servers.iter().map(rule).collect()
    }

    /// Shares the servers of an import that existed before. That comes afterwards, because a replacement that does not start is taken
    /// back.
    pub async fn add_existing(
        &self,
        state: &ApiState,
        caller: &Caller,
        servers: &[ServerName],
    ) -> ApiResult<()> {
        for rule in self.rules_of(servers) {
            add(state, caller, rule).await?;
        }
        Ok(())
    }

    /// Those that adding each rule by itself would give.
    pub async fn warnings(&self, state: &ApiState, caller: &Caller, servers: &[ServerName]) -> Vec<String> {
        let mut warnings = Vec::new();
        for rule in self.rules_of(servers) {
            state.access.refresh().await;
            warnings.extend(warn_of_stored_rule(state, &caller.principal, rule).await.0);
        }
        warnings
    }
}

/// Gives the callers of a stored list those of its servers that the `former` list did not have.
pub(super) async fn grant_listed(
    state: &ApiState,
    caller: &Caller,
    list: &NewAccessRule,
    former: Option<NewAccessRule>,
) -> ApiResult<()> {
    if list.except_servers.is_none() {
        return Ok(());
    }
    let policy = state.access.policy().load_full();
    let known = known(
        state,
        &caller.principal,
        &policy,
        list.except_servers.clone().unwrap_or_default(),
    );
    let list = list.clone();
    let grants = blocking(move || policy.analysis().grants_for(&list, former.as_ref(), &known)).await;
    for grant in grants.map_err(|error| ApiError::new(Code::Internal, error.to_string()))? {
        add(state, caller, grant).await?;
    }
    Ok(())
}

/// Gives a new server to those who have asked for it. Returns a warning for each who has not got it.
pub(crate) async fn grant_requested(
    state: &ApiState,
    caller: &Caller,
    server: &str,
    identities: &[String],
) -> Vec<String> {
    let policy = state.access.policy().load_full();
    let mut warnings = Vec::new();
    // An allow rule would close an open server to all others.
    if policy.server_access(server) == ServerAccess::Open {
        return warnings;
    }
    for identity in identities {
        let key = || policy.key(identity.parse().ok()?);
        let requester = match (policy.user_of(identity), key()) {
            (Some(user), _) => RuleCaller::User(user.name.clone()),
            (None, Some(key)) => RuleCaller::Key(key.name.clone()),
            (None, None) => continue,
        };
        let servers = vec![server.to_owned()];
        let grant = NewAccessRule::grant(requester.clone(), servers, NewAccessRule::NOTE_OF_REQUEST);
        if let Err(error) = add(state, caller, grant).await {
            warnings.push(format!(
                "{requester} has requested {server}, and may not call it yet ({error}); add an allow rule"
            ));
        }
    }
    warnings
}
