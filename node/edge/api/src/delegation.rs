//! What owners of servers may change, and which rules owners and auditors may read.

use troupe_edge::{ApiError, ApiResult};
use troupe_protocol::access::{Delegation, NewAccessRule, Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::server::catalog::Upgrade;
use troupe_protocol::server::{ServerName, ServerPatch};

use crate::state::ApiState;

/// The settings of a server that decide neither what runs, nor where calls and credentials go, nor who shares them.
const SETTINGS_OF_OWNERS: [&str; 12] = [
    "title",
    "description",
    "enabled",
    "labels",
    "owner",
    "call_timeout_ms",
    "start_timeout_ms",
    "tool_timeouts_ms",
    "answer_within_ms",
    "tool_answer_within_ms",
    "calls_max",
    "idle_stop_ms",
];

/// Refuses settings that only administrators change.
pub fn check_settings(principal: &Principal, patch: &ServerPatch) -> ApiResult<()> {
    if principal.may(Role::Admin) {
        return Ok(());
    }
    let fields = |patch: &ServerPatch| {
        serde_json::to_value(patch).map_err(|error| ApiError::new(Code::Internal, error.to_string()))
    };
    let given = fields(patch)?;
    let unchanged = fields(&ServerPatch::default())?;
    let mut changed = given
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, value)| unchanged[name.as_str()] != **value);
    match changed.find(|(name, _)| !SETTINGS_OF_OWNERS.contains(&name.as_str())) {
        Some((name, _)) => {
            let detail = format!(
                "only administrators change `{name}`; owners change {}",
                SETTINGS_OF_OWNERS.join(", ")
            );
            Err(ApiError::new(Code::Forbidden, detail))
        }
        None => Ok(()),
    }
}

impl ApiState {
    /// Whether the principal reads users, keys and all rules: an administrator or auditor.
    pub(crate) fn reads_records(&self, principal: &Principal) -> bool {
        !principal.is_restricted && self.readable_servers(principal).is_none()
    }

    /// The servers to which the principal's view of the access rules is restricted; `None` if the principal reads all rules.
    pub(crate) fn readable_servers(&self, principal: &Principal) -> Option<Delegation> {
        Some(self.delegation(principal)).filter(|own| !own.audits && !principal.may(Role::Admin))
    }

    /// The refusal of a principal who may not deploy this server.
    pub(crate) fn refuse_deploy(&self, principal: &Principal, server: &ServerName) -> ApiError {
        let detail = if self.owns(principal, server.as_str()) {
            format!(
                "the owners of {server} may not deploy it; an administrator allows that with `troupe server set {server} --owners-deploy`"
            )
        } else {
            format!("the {} may not deploy {server}", principal.describe())
        };
        ApiError::new(Code::Forbidden, detail)
    }

    /// Refuses an owner's upgrade, unless it takes back a deploy that the owner could make.
    pub(crate) fn check_upgrade(
        &self,
        principal: &Principal,
        name: &ServerName,
        request: &Upgrade,
    ) -> ApiResult<()> {
        if principal.may(Role::Admin) {
            return Ok(());
        }
        let server = self.registry.view().get(name.as_str());
        if !server.is_some_and(|server| self.may_deploy(principal, &server)) {
            return Err(self.refuse_deploy(principal, name));
        }
        let has_other_change = request.libraries || request.sandbox.is_some() || !request.values.is_empty();
        if has_other_change || !(request.undo || request.restore_files) {
            let detail = "owners can only undo a deploy; use --undo without other changes";
            return Err(ApiError::new(Code::Forbidden, detail));
        }
        Ok(())
    }

    /// Refuses a change of a rule that reaches beyond the servers of an owner.
    pub(crate) fn check_manages(&self, principal: &Principal, rule: &NewAccessRule) -> ApiResult<()> {
        if principal.may(Role::Admin) {
            return Ok(());
        }
        let own = self.delegation(principal);
        let mut virtual_servers = rule
            .servers
            .iter()
            .filter_map(|name| self.virtual_servers.get(name));
        let detail = match virtual_servers.next() {
            _ if !own.covers(&[&rule.servers[..], &rule.after].concat()) => format!(
                "owners manage only rules that name nothing but their servers ({}); ask an administrator",
                own.owns.join(", ")
            ),
            Some(namesake) => format!(
                "the rule would also apply to the virtual server {}; ask an administrator",
                namesake.name
            ),
            None => return Ok(()),
        };
        Err(ApiError::new(Code::Forbidden, detail))
    }
}
