//! What owners of servers and auditors may do without the role that a route requires.

use troupe_policy::Action;
use troupe_protocol::access::{Delegation, DeployScope, KeyScope, Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerEntry;

use crate::rules::{Delegates, SCIM_PATH};
use crate::{ApiError, ApiResult, EdgeState};

const SERVERS_PATH: &str = "/api/v1/servers/";

impl EdgeState {
    pub fn delegation(&self, principal: &Principal) -> Delegation {
        let mut delegation = self.access.policy().load().caller(principal).delegation();
        // Without its server, a name in a rule would open a virtual server.
        delegation
            .owns
            .retain(|name| self.registry.load().entry(name).is_some());
        delegation
    }

    pub fn owns(&self, principal: &Principal, server: &str) -> bool {
        self.delegation(principal).owns.iter().any(|name| name == server)
    }

    /// Whether the principal may see a server: operators with unrestricted keys see all servers, others those that they own or of which they may use something.
    pub fn shows_server(&self, principal: &Principal, server: &str) -> bool {
        (principal.may(Role::Operator) && !principal.is_restricted)
            || self.upstreams.gate().allows(principal, server, &Action::Anything)
            || self.owns(principal, server)
    }

    pub fn is_delegate(&self, principal: &Principal, delegates: Delegates, path: &str) -> bool {
        let Delegation { owns, audits, plans } = self.delegation(principal);
        let server = path
            .strip_prefix(SERVERS_PATH)
            .and_then(|rest| rest.split('/').next());
        let is_owner = owns.iter().any(|name| server.is_none_or(|server| name == server));
        match delegates {
            Delegates::Owners => is_owner,
            Delegates::Auditors => audits,
            Delegates::Planners => plans,
            Delegates::OwnersAndAuditors => is_owner || audits,
            Delegates::ScimKeys => self.has_scope(principal, |scope| scope.scim),
            Delegates::Deployers => is_owner || self.has_scope(principal, |scope| scope.deploy.is_some()),
        }
    }

    /// Whether the principal may replace the code of this server.
    pub fn may_deploy(&self, principal: &Principal, server: &ServerEntry) -> bool {
        principal.may(Role::Admin)
            || (server.operation.owners_deploy && self.owns(principal, server.name.as_str()))
            || self.has_scope(principal, |scope| {
                scope.deploy.as_ref().is_some_and(|own| is_for(own, server))
            })
    }

    /// Refuses a key for SCIM or for deploys at all other paths.
    pub fn confine_key(&self, principal: &Principal, path: &str) -> ApiResult<()> {
        let policy = self.access.policy().load();
        let is_deploy = || {
            let rest = path
                .strip_prefix(SERVERS_PATH)
                .and_then(|rest| rest.split_once('/'));
            rest.is_some_and(|(_, command)| command == "deploy")
        };
        let detail = match policy.caller(principal).key().map(|key| &key.scope) {
            Some(scope) if scope.scim && !path.starts_with(SCIM_PATH) => {
                "the API key works only for SCIM, at /scim/v2; use a key that was created without --scim"
            }
            Some(scope) if scope.deploy.is_some() && !is_deploy() => {
                "the API key works only for `troupe server deploy`; use a key that was created without --deploy"
            }
            _ => return Ok(()),
        };
        Err(ApiError::new(Code::Forbidden, detail))
    }

    /// Whether the principal has a key whose scope passes this test.
    fn has_scope(&self, principal: &Principal, test: impl FnOnce(&KeyScope) -> bool) -> bool {
        let policy = self.access.policy().load();
        let key = policy.caller(principal).key();
        key.is_some_and(|key| test(&key.scope))
    }
}

/// Whether this is the server of a deploy key, under its first or a later name.
fn is_for(scope: &DeployScope, server: &ServerEntry) -> bool {
    let has_name =
        server.name.as_str() == scope.server || server.operation.former_names.contains(&scope.server);
    has_name && scope.registered_at == Some(server.created_at)
}
