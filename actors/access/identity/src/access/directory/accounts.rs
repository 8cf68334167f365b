//! How statements about accounts reach the access actor, and the check of a key's owner against them.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use troupe_policy::{has_expired, is_active};
use troupe_protocol::access::{Account, Principal, Role, User, UserId};
use troupe_runtime::clock;

use super::proofs::AccountStanding;
use super::{AccountStatement, DirectoryMessage, ProofTerms};
use crate::access::{AccessActor, AccessError, AccessHandle};

/// How long a request with a token waits until its statement is stored. Tokens also work at a node that cannot write.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);
/// A statement that was not stored is reported again after this time.
const REPORTED_AGAIN_AFTER: Duration = Duration::from_secs(10);

/// How long credentials work after an authorization server last confirmed the account of their user.
#[derive(Debug, Clone, Copy)]
pub enum SignInAge {
    Unlimited,
    /// For a user's own credentials. SCIM reports the end of its users' accounts, so those have no limit.
    OfPeople(Duration),
    /// Also for the users of SCIM, and for the keys without a user that depend on their creator.
    OfAll(Duration),
}

/// A [`AccountStatement`] on its way to the actor.
pub struct StatementReport {
    name: String,
    account: Account,
    role: Option<Role>,
    is_sign_in: bool,
    is_of_scim_provider: bool,
    terms: ProofTerms,
}

/// What came of a statement.
#[derive(Debug, PartialEq, Eq)]
pub enum StatementOutcome {
    Nothing,
    Stored,
}

/// The statements that were reported and are not stored: when, and with which role.
#[derive(Default)]
pub(in crate::access) struct PendingStatements(HashMap<UserId, (Instant, Option<Role>)>);

impl PendingStatements {
    fn is_due(&mut self, account: UserId, role: Option<Role>, now: Instant) -> bool {
        self.0
            .retain(|_, (at, _)| now.duration_since(*at) < REPORTED_AGAIN_AFTER);
        // A lower role does not wait.
        let is_due = self.0.get(&account).is_none_or(|(_, reported)| role < *reported);
        if is_due {
            self.0.insert(account, (now, role));
        }
        is_due
    }
}

impl AccessActor {
    pub(super) async fn meet(&mut self, report: &StatementReport) -> Result<StatementOutcome, AccessError> {
        let statement = AccountStatement {
            name: &report.name,
            account: &report.account,
            role: report.role,
            is_sign_in: report.is_sign_in,
        };
        self.change(|access, batch| {
            let directory = access.state.directory();
            let Some(mut met) = directory.met(statement, report.terms, clock::now()) else {
                return Ok(StatementOutcome::Nothing);
            };
            if directory.user(met.user.id).is_none() && access.trees.directory.is_barred(met.user.id)? {
                return Ok(StatementOutcome::Nothing);
            }
            if report.is_of_scim_provider {
                access
                    .scim_writer()
                    .meet_provisioned(batch, &mut met, &report.name)?;
            }
            let before = directory.user(met.user.id);
            access.trees.directory.put_met(batch, &met, before)?;
            Ok(StatementOutcome::Stored)
        })
        .await
    }
}

/// Maps the accounts at identity providers to users.
#[derive(Clone, Copy)]
pub struct ProviderAccounts<'a> {
    pub(crate) access: &'a AccessHandle,
}

impl ProviderAccounts<'_> {
    /// Stores what an authorization server states about an account, if the statement is news. Otherwise reads local state.
    ///
    /// # Errors
    /// When the statement of a sign-in cannot be stored.
    pub async fn meet(
        self,
        statement: AccountStatement<'_>,
        terms: ProofTerms,
        is_of_scim_provider: impl FnOnce() -> bool,
    ) -> Result<(), AccessError> {
        let is_news = |id: &UserId| {
            let policy = self.access.policy().load();
            let view = self.access.view.load();
            statement.is_news(policy.user(*id), view.proofs.get(id), terms)
        };
        let Some(id) = statement.id().filter(is_news) else {
            return Ok(());
        };
        if !statement.is_sign_in
            && !self
                .access
                .reported
                .lock()
                .is_due(id, statement.role, Instant::now())
        {
            return Ok(());
        }
        let report = Box::new(StatementReport {
            name: statement.name.to_owned(),
            account: statement.account.clone(),
            role: statement.role,
            is_sign_in: statement.is_sign_in,
            is_of_scim_provider: is_of_scim_provider(),
            terms,
        });
        let storing = Box::pin(
            self.access
                .change_directory(|reply| DirectoryMessage::Meet { report, reply }),
        );
        if statement.is_sign_in {
            return storing.await.map(drop);
        }
        // A token can come with any request, so the edge does not wait for this change.
        let showing = async {
            let outcome = storing.await?;
            self.access.trees.show_everywhere().await;
            Ok::<_, AccessError>(outcome)
        };
        let stored = tokio::time::timeout(STORE_TIMEOUT, showing).await;
        if matches!(stored, Ok(Ok(StatementOutcome::Stored))) {
            self.access.reported.lock().0.remove(&id);
        }
        Ok(())
    }

    /// The principal of an account with its user; `None` if the user is deactivated. Reads local state.
    pub fn recognise(self, principal: Principal) -> Option<Principal> {
        let policy = self.access.policy().load();
        match own_user(&principal).and_then(|id| policy.user(id)) {
            Some(user) if !is_active(user) => None,
            Some(user) => Some(principal.belonging_to(user)),
            None => Some(principal),
        }
    }

    /// The principals of the tokens that a user's accounts last brought. Reads local state.
    pub fn last_tokens_of(self, user: &User) -> Vec<Principal> {
        let view = self.access.view.load();
        let linked = user.accounts.iter().map(|account| (account.id, &account.name));
        let mut principals = Vec::new();
        for (id, name) in linked.chain([(user.id, &user.name)]) {
            if let Some(proof) = view.proofs.get(&id).cloned()
                && let Some(role) = proof.role
            {
                let account = Account {
                    id: format!("{:032x}", id.as_ulid().0),
                    until: clock::now(),
                    terms: String::new(),
                    groups: proof.groups,
                    claims: proof.claims,
                    stated_at: Some(proof.stated_at),
                    subject: proof.subject,
                };
                principals
                    .push(Principal::of_account(format!("oauth:{name}"), role, account).belonging_to(user));
            }
        }
        principals
    }

    /// Whether a [recognised](Self::recognise) account is that of a removed user. Reads the local store, and
    /// refuses the account if that fails.
    pub fn is_barred(self, principal: &Principal) -> bool {
        let account = if principal.user.is_none() {
            own_user(principal)
        } else {
            None
        };
        account.is_some_and(|account| self.access.trees.directory.is_barred(account).unwrap_or(true))
    }

    /// Whether the authorization server has not lowered the role of this principal's account since. Reads local state.
    pub fn account_keeps_role(self, principal: &Principal) -> bool {
        let view = self.access.view.load();
        let proof = own_user(principal).and_then(|id| view.proofs.get(&id));
        let stated_at = principal.account.as_ref().and_then(|account| account.stated_at);
        proof.is_none_or(|proof| Some(principal.role) <= proof.role || Some(proof.stated_at) < stated_at)
    }

    /// Checks the key or invitation of a user with accounts: an authorization server must still vouch for the user. Reads local state.
    ///
    /// # Errors
    /// When the user's end date has passed, no account of the user has a role, or the last proof is too old.
    pub fn check_vouched(
        self,
        principal: &Principal,
        sign_in_age: impl FnOnce() -> SignInAge,
    ) -> Result<(), AccessError> {
        let view = self.access.view.load();
        let sponsor = || view.sponsors.get(&principal.key_id?).copied();
        let Some(id) = principal.user.or_else(sponsor) else {
            return Ok(());
        };
        let policy = self.access.policy().load();
        let user = policy.user(id);
        let name = || user.map(|user| user.name.clone()).unwrap_or_default();
        // The view learns of an end date a moment late.
        if user.is_some_and(has_expired) {
            return Err(AccessError::AccessEnded { user: name() });
        }
        if principal.account.is_some() {
            return Ok(());
        }
        // Streams of a sponsored key outlast the request that checked the sponsor's role.
        let is_backed = principal.user.is_some()
            || user.is_some_and(|sponsor| !sponsor.is_deactivated && principal.role <= sponsor.role);
        let at = match user.and_then(|user| view.standings.get(&user.id)) {
            None if is_backed => return Ok(()),
            Some(AccountStanding::VouchedAt(at)) if is_backed => *at,
            _ => return Err(AccessError::AccountWithoutRole { user: name() }),
        };
        let is_exceeded = |age_max: Duration| {
            u128::try_from(clock::now().unix_ms() - at.unix_ms())
                .is_ok_and(|age_ms| age_ms >= age_max.as_millis())
        };
        let is_provisioned = |user: &User| self.access.scim().is_provisioned(user).unwrap_or(false);
        let is_too_old = match sign_in_age() {
            SignInAge::Unlimited => false,
            SignInAge::OfPeople(age_max) => {
                principal.user.is_some() && is_exceeded(age_max) && !user.is_some_and(is_provisioned)
            }
            SignInAge::OfAll(age_max) => is_exceeded(age_max),
        };
        if is_too_old {
            Err(AccessError::ProofTooOld { user: name(), at })
        } else {
            Ok(())
        }
    }
}

fn own_user(principal: &Principal) -> Option<UserId> {
    UserId::of_account(&principal.account.as_ref()?.id)
}

#[cfg(test)]
mod tests {
    use ulid::Ulid;

    use super::*;

    #[test]
    fn a_statement_that_cannot_be_stored_is_not_reported_with_each_request() {
        let mut reported = PendingStatements::default();
        let start = Instant::now();
        let [ada, bob] = [1, 2].map(|id| UserId::from_ulid(Ulid(id)));
        let admin = Some(Role::Admin);
        let user = Some(Role::User);
        assert!(reported.is_due(ada, admin, start) && reported.is_due(bob, admin, start));
        assert!(!reported.is_due(ada, admin, start));
        assert!(reported.is_due(ada, user, start) && !reported.is_due(ada, admin, start));
        assert!(reported.is_due(ada, admin, start + REPORTED_AGAIN_AFTER));
    }
}
