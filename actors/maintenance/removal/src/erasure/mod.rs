//! The erasure of a user. Each step can be repeated, and the record of the erasure keeps what a repeat needs.
//!
//! # Layout
//! - `subject`: which user is meant; here: the replicated data; `follower`: what each node does for its local data

mod follower;
mod subject;

use std::time::Duration;

use troupe_policy::data_owner::{ServiceError, failed};
use troupe_policy::erasure::{self, Erasure};
use troupe_protocol::access::ErasedUser;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed_future};
use troupe_store::life_cycle::PersonalData;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, StoreError};

pub use subject::ErasureSubject;

use crate::Removals;

const NODES_FINISH_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Removals {
    /// The present or removed user with this name or ID.
    ///
    /// # Errors
    /// When no user or several users fit, or no majority is reachable.
    #[boxed_future]
    pub async fn subject(&self, given: &str) -> Result<ErasureSubject, ServiceError> {
        self.store
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await
            .map_err(failed)?;
        self.access.refresh().await;
        subject::find(self, given).await
    }

    /// # Errors
    /// When the user has the last administrator key, or a write fails.
    #[boxed_future]
    pub async fn erase(&self, subject: ErasureSubject) -> Result<ErasedUser, ServiceError> {
        let mut erasure = subject.erasure;
        let mut erased = ErasedUser {
            pseudonym: erasure.pseudonym(),
            ..ErasedUser::default()
        };
        // First, because it may be refused. A repeat finds the removed user in the audit log.
        if let Some(user) = &subject.user {
            erased.changed_rules = self.access.erase_user(&user.name).await.map_err(failed)?;
        }
        let erasures = erasure::open_trees(&self.store);
        let key = erasure.user.to_string();
        erasures.put(&key, &erasure).await.map_err(failed)?;
        // The rights of the user end once the policy has lost the user. Until then, any node could store new data.
        self.access.refresh().await;
        self.store.show_everywhere().await;

        let mut batch = self.removal_of_records(&erasure).map_err(failed)?;
        let accounts =
            self.registry
                .soft_deleted()
                .erase_users(&mut batch, &erasure.users(), &erasure.identities());
        erased.accounts = accounts.map_err(failed)?;
        if !batch.is_empty() {
            self.store.write_whole(batch).await.map_err(failed)?;
        }
        self.vault.refresh().await;
        for owner in self.owners.iter() {
            owner.erase(&erasure, &mut erased).await?;
        }
        erasure.removed_at = Some(clock::now());
        erasures.put(&key, &erasure).await.map_err(failed)?;
        erased.unfinished_nodes = wait_for_nodes(self, &key).await?;
        Ok(erased)
    }

    /// For the trees that declare whose their records are.
    fn removal_of_records(&self, erasure: &Erasure) -> Result<RecordBatch, StoreError> {
        let identities = erasure.identities();
        let users = self.access.users();
        let mut names: Vec<String> = erasure.names.iter().map(|held| held.name.clone()).collect();
        names.retain(|name| users.iter().all(|user| user.name != *name));
        let mut batch = RecordBatch::default();
        for (tree, life_cycle) in self.store.life_cycles().all() {
            let records = match life_cycle.personal_data {
                PersonalData::OfIdentity(pointer) => self.store.records_with(tree, pointer, &identities)?,
                PersonalData::OfUserName(pointer) => self.store.records_with(tree, pointer, &names)?,
                PersonalData::None | PersonalData::ErasedByOwner | PersonalData::Retained => continue,
            };
            for record in records {
                record.remove_into(&mut batch);
            }
        }
        Ok(batch)
    }
}

/// Waits for the nodes that are up. Returns the names of the nodes that still have local data.
async fn wait_for_nodes(removals: &Removals, key: &str) -> Result<Vec<String>, ServiceError> {
    let deadline = Deadline::within(NODES_FINISH_TIMEOUT);
    while let Some(erasure) = erasure::open_trees(&removals.store).get(key).map_err(failed)? {
        let membership = removals.cluster.membership();
        let mut missing: Vec<_> = membership.members.keys().copied().collect();
        missing.retain(|node| !erasure.done.contains(node));
        if deadline.is_over() || !missing.iter().any(|node| membership.is_alive(*node)) {
            return Ok(missing
                .into_iter()
                .map(|node| removals.cluster.name_of(node))
                .collect());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(Vec::new())
}
