//! What the erasure of a user takes: the accounts at servers, wherever they are kept, and what removals have set aside.

use std::collections::BTreeSet;

use troupe_protocol::access::UserId;
use troupe_secrets::vault::{ACCOUNT_KEYS, VAULT_TREE};
use troupe_store::replicated::RawRecord;
use troupe_store::{RecordBatch, StoreError};

use crate::dependents::account_in;
use crate::soft_deleted::SoftDeletedTree;

impl SoftDeletedTree {
    /// Adds the removals to a batch, and returns the number of accounts.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn erase_users(
        &self,
        batch: &mut RecordBatch,
        users: &[UserId],
        identities: &[String],
    ) -> Result<usize, StoreError> {
        let owners: Vec<String> = identities
            .iter()
            .map(|identity| identity.replace(':', "."))
            .collect();
        let mut accounts: BTreeSet<String> = BTreeSet::new();
        let mut is_theirs = |record: &RawRecord| {
            let account = account_in(record).filter(|(owner, _)| owners.iter().any(|own| own == owner));
            accounts.extend(account.map(|(owner, server)| format!("{owner}/{server}")));
            account.is_some()
        };
        for secret in self.store.raw_records(VAULT_TREE, ACCOUNT_KEYS)? {
            if is_theirs(&secret) {
                secret.remove_into(batch);
            }
        }
        self.remove_items(batch, is_theirs)?;
        for summary in self.all()? {
            if summary.user.as_ref().is_some_and(|user| users.contains(&user.id)) {
                self.take(batch, &summary)?;
            }
        }
        Ok(accounts.len())
    }
}
