//! The access tokens that Troupe itself issues to MCP clients.

use std::sync::Arc;

use troupe_protocol::{
    access::{Grant, Principal},
    error::Code,
};

use crate::address::resources::part_of;
use crate::{ApiError, ApiResult, EdgeState};

impl EdgeState {
    /// Whether Troupe is an authorization server.
    pub fn issues_tokens(&self) -> bool {
        self.config.oauth.has_own_server()
    }

    /// The principal of an access token that works at this path.
    pub(crate) fn authenticate_grant(&self, token: &str, path: &str) -> Option<Arc<Principal>> {
        let admits = |grant: &Grant| self.grant_refusal(grant, path).is_none();
        self.access.grants().authenticate(token, admits)
    }

    /// Checks a refused token again, because another node may just have issued it, or says why it is refused.
    pub(crate) async fn recheck_grant(&self, token: &str, path: &str) -> ApiResult<Arc<Principal>> {
        let found = self.access.grants().grant_of(token).await?;
        self.authenticate_grant(token, path).ok_or_else(|| {
            let unknown =
                "the access token is unknown, expired or revoked; refresh it, or connect the client again";
            let reason = found.and_then(|(grant, principal)| match principal {
                Some(_) => self.grant_refusal(&grant, path),
                None => Some("the user of the access token is deactivated; ask an administrator".to_owned()),
            });
            ApiError::new(Code::Unauthenticated, reason.as_deref().unwrap_or(unknown))
        })
    }

    /// Why the clients of a site cannot connect.
    pub fn site_refusal(&self, site: &str) -> Option<String> {
        if self.config.oauth.allows_site(site) {
            return None;
        }
        Some(format!(
            "clients from {site} are not allowed; an administrator can add the site to oauth.clients_allowed"
        ))
    }

    /// Why the tokens of a grant do not work at this path.
    pub fn grant_refusal(&self, grant: &Grant, path: &str) -> Option<String> {
        if !self.config.oauth.has_own_server() {
            return Some("Troupe's own access tokens are turned off (oauth.own_server)".to_owned());
        }
        if part_of(path) != grant.address {
            return Some(format!(
                "the access token works only at {}; to use another MCP address, connect the client to that address",
                grant.address
            ));
        }
        self.site_refusal(&grant.site)
    }
}
