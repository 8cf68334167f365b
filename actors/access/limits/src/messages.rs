//! Messages to the actor of limits, and the handle that reads, changes and applies limits.

use std::fmt;
use std::sync::Arc;

use troupe_protocol::access::Principal;
use troupe_protocol::limits::{Limit, LimitDefinition};
use troupe_runtime::{Mailbox, Reply};
use troupe_store::ReplicatedTree;
use troupe_store::apply_changes::{apply_everywhere, apply_here};

use crate::account::Account;
use crate::shared::LimitsContext;
use crate::{LIMITS_MAX, LimitError, definition};

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub enum LimitsMessage {
    /// Apply the changes in the store.
    CatchUp,
    /// As `CatchUp`, with a reply when that is done.
    Refresh { reply: Reply<()> },
    /// A loan of this node is nearly used up.
    Refill(BorrowedCount),
    /// Report the number of running calls to the owners, and remove unused counts.
    Tick,
}

/// A count that needs another loan.
pub struct BorrowedCount(pub(super) Arc<Account>);

/// Reads, changes and applies limits. Cheap to clone.
#[derive(Clone)]
pub struct LimitsHandle {
    pub(super) mailbox: Mailbox<LimitsMessage>,
    pub(super) context: Arc<LimitsContext>,
}

impl fmt::Debug for LimitsHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LimitsHandle").finish_non_exhaustive()
    }
}

impl LimitsHandle {
    /// All limits, by name.
    pub fn list(&self) -> Vec<Limit> {
        let rules = self.context.rules.load();
        rules.all().map(|rule| rule.limit.clone()).collect()
    }

    /// Sets a limit, in place of one of the same name. All nodes apply it when this returns.
    ///
    /// # Errors
    /// When the definition is invalid, there are too many limits, or the write fails.
    pub async fn set(
        &self,
        name: &str,
        definition: LimitDefinition,
        by: &Principal,
    ) -> Result<Limit, LimitError> {
        definition::check(name, &definition)?;
        let rules = self.context.rules.load_full();
        if rules.len() >= LIMITS_MAX && rules.get(name).is_none() {
            return Err(LimitError::Full);
        }
        let limit = Limit {
            name: name.to_owned(),
            definition,
            updated_at: jiff::Timestamp::now().into(),
            updated_by: by.name.clone(),
        };
        self.context.trees.limits.put(name, &limit).await?;
        self.apply_everywhere().await?;
        Ok(limit)
    }

    /// The stored records, for changes in a larger batch.
    pub fn tree(&self) -> ReplicatedTree<Limit> {
        self.context.trees.limits.clone()
    }

    /// Removes a limit.
    ///
    /// # Errors
    /// When there is none of this name, or the write is not taken.
    pub async fn remove(&self, name: &str) -> Result<(), LimitError> {
        match self.context.trees.limits.remove_existing(name).await? {
            true => self.apply_everywhere().await,
            false => Err(LimitError::NotFound(name.to_owned())),
        }
    }

    /// Waits until all nodes apply the written records.
    async fn apply_everywhere(&self) -> Result<(), LimitError> {
        let refresh = |reply| LimitsMessage::Refresh { reply };
        apply_everywhere(&self.mailbox, refresh, &self.context.trees.store).await?;
        Ok(())
    }

    /// Applies all limits that this node has received.
    pub async fn refresh(&self) {
        // The caller has a deadline of its own.
        let _ = apply_here(&self.mailbox, |reply| LimitsMessage::Refresh { reply }).await;
    }

    /// Requests another loan, without delaying calls.
    pub(super) fn refill(&self, account: &Arc<Account>) {
        // If the actor has no time, the next call that needs more asks by itself.
        let _ = self
            .mailbox
            .tell(LimitsMessage::Refill(BorrowedCount(Arc::clone(account))));
    }
}
