//! What authorization servers state about accounts, and what follows for the keys of their users.

use std::time::Duration;

use troupe_identity::access::{AccountStatement, ProofTerms, SignInAge};
use troupe_identity::issuer::TokenError;
use troupe_policy::audit::AuditedAction;
use troupe_protocol::{
    access::{KeyId, Principal, Role, UserId},
    cluster::ClusterFormat,
    error::Code,
};

use crate::{ApiError, ApiResult, EdgeState};

/// Without SCIM, only a missing sign-in shows that a person has left.
const SIGN_IN_AGE_DEFAULT: Duration = Duration::from_secs(30 * 24 * 3_600);

impl EdgeState {
    /// Stores the outcome of a sign-in or of a token's check, and returns the principal with its user.
    pub async fn recognise(
        &self,
        checked: Result<Principal, TokenError>,
        is_sign_in: bool,
    ) -> ApiResult<Principal> {
        let stated = match &checked {
            Ok(known) => known
                .account
                .as_ref()
                .map(|account| (&known.name, account, Some(known.role))),
            Err(TokenError::NoRole { name, account, .. }) => Some((name, &**account, None)),
            Err(_) => None,
        };
        if let Some((name, account, role)) = stated {
            let statement = AccountStatement {
                name,
                account,
                role,
                is_sign_in,
            };
            let terms = ProofTerms {
                age_max: self.config.oauth.sign_in_age_max(),
            };
            let meeting = self
                .access
                .provider_accounts()
                .meet(statement, terms, || self.issuers.is_of_first(account));
            if is_sign_in {
                let by = Principal::of_account(name, role.unwrap_or(Role::User), account.clone());
                Box::pin(AuditedAction::run(&by, "session.open", name, meeting)).await?;
            } else {
                meeting.await?;
            }
        }
        let principal = checked?;
        let name = principal.name.clone();
        let id = principal
            .account
            .as_ref()
            .and_then(|account| UserId::of_account(&account.id));
        let refusal = |error: TokenError| {
            let holder = id.map(|id| Principal::of_user(id.to_string(), Role::User, id));
            ApiError::from(error).with_holder(holder)
        };
        let Some(principal) = self.access.provider_accounts().recognise(principal) else {
            return Err(refusal(TokenError::Deactivated { name }));
        };
        if self.access.provider_accounts().is_barred(&principal) {
            return Err(refusal(TokenError::Removed { name }));
        }
        Ok(principal)
    }

    /// The setting that suspends a key, because its user has created it.
    pub fn suspending_setting(&self, id: KeyId) -> Option<&'static str> {
        let edge = &self.config.edge;
        let of_keys = (!edge.user_keys).then_some("edge.user_keys");
        let of_clients = edge.setting_against_user_clients();
        of_keys.or(of_clients)?;
        let policy = self.access.policy().load();
        let key = policy.key(id).filter(|key| key.is_self_made)?;
        if key.grant.is_some() { of_clients } else { of_keys }
    }

    /// Refuses a suspended key, and the credentials of a user whose end date has passed or for whom no authorization server vouches
    /// any more.
    pub fn check_vouched(&self, principal: &Principal) -> ApiResult<()> {
        if let Some(setting) = principal.key_id.and_then(|id| self.suspending_setting(id)) {
            let detail = format!(
                "the {} is suspended, because its user created it and {setting} is off; ask an administrator for a key",
                principal.describe()
            );
            return Err(ApiError::new(Code::Forbidden, detail));
        }
        Ok(self
            .access
            .provider_accounts()
            .check_vouched(principal, || self.sign_in_age())?)
    }

    fn sign_in_age(&self) -> SignInAge {
        match self.config.oauth.sign_in_age_max() {
            Some(age_max) => SignInAge::OfAll(age_max),
            // Nodes of format 6 would accept what this one refuses.
            None if self.cluster.membership().format() < ClusterFormat::V7 => SignInAge::Unlimited,
            None => self.default_sign_in_age(),
        }
    }

    /// Whether a key that works now stops once all nodes are upgraded, until its user signs in.
    pub fn needs_sign_in_after_upgrade(&self, principal: &Principal) -> bool {
        let accounts = self.access.provider_accounts();
        self.config.oauth.sign_in_age_max().is_none()
            && self.check_vouched(principal).is_ok()
            && accounts
                .check_vouched(principal, || self.default_sign_in_age())
                .is_err()
    }

    fn default_sign_in_age(&self) -> SignInAge {
        // Without an authorization server, no sign-in could bring the keys back.
        if self.issuers.is_empty() {
            SignInAge::Unlimited
        } else {
            SignInAge::OfPeople(SIGN_IN_AGE_DEFAULT)
        }
    }
}
