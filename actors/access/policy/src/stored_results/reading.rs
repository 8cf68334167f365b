//! Reading and listing the records that a caller may see.

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;

use troupe_protocol::access::{KeyId, Principal};
use troupe_protocol::long_call::{CallProgress, LongCallId};
use troupe_runtime::boxed_future;
use troupe_runtime::clock;
use troupe_store::StoreError;

use super::record::{LongCallRecord, StoredResult};
use super::{ResultsContext, ResultsError, ResultsHandle};

impl ResultsHandle {
    /// Whether this node has the record of a call.
    pub fn contains(&self, id: LongCallId) -> bool {
        self.context.records.contains(&id.to_string()).unwrap_or(false)
    }

    /// The number of results that guards keep.
    pub(crate) fn large_results(&self) -> usize {
        self.context.large_results.load(Relaxed)
    }

    /// A record as this node has it, unless it has expired or belongs to another caller. `None` stands for an operator.
    pub(crate) fn read(&self, key: &str, of: Option<&Principal>) -> Result<Option<StoredResult>, StoreError> {
        let record = self.context.records.get(key)?;
        let record = record.filter(|record| self.context.is_visible(record, of));
        Ok(record.map(|record| self.context.renames.with_present_name(record)))
    }

    /// As [`Self::read`], also for a record that another node has only just written.
    pub(crate) async fn read_latest(
        &self,
        key: &str,
        of: Option<&Principal>,
    ) -> Result<Option<StoredResult>, ResultsError> {
        if !self.context.records.contains(key)? {
            self.context.linearize().await?;
        }
        Ok(self.read(key, of)?)
    }

    /// A long call of this principal, or with `None` of any caller.
    ///
    /// # Errors
    /// [`ResultsError::NotFound`], also for the call of another caller.
    #[boxed_future]
    pub async fn get(&self, id: LongCallId, of: Option<&Principal>) -> Result<LongCallRecord, ResultsError> {
        let record = self.read_latest(&id.to_string(), of).await?;
        let call = record.and_then(|record| record.call);
        call.ok_or(ResultsError::NotFound(id))
    }

    /// Waits until a call meets a condition, such as [`LongCallRecord::has_ended`]. The caller sets the deadline. Cancel safe.
    ///
    /// # Errors
    /// [`ResultsError::NotFound`] when the record is removed.
    pub async fn wait(
        &self,
        id: LongCallId,
        until: impl Fn(&LongCallRecord) -> bool,
    ) -> Result<LongCallRecord, ResultsError> {
        let mut changes = self.context.records.follow();
        loop {
            let call = self.get(id, None).await?;
            if until(&call) {
                return Ok(call);
            }
            changes.next().await.ok_or(ResultsError::NotFound(id))?;
            changes.drain();
        }
    }

    /// The calls that are unfinished or whose outcome is not delivered, oldest first. `None` stands for an operator.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn list(&self, of: Option<&Principal>) -> Result<Vec<LongCallRecord>, ResultsError> {
        let mut calls = self.context.calls_at("undelivered/", of)?;
        calls.sort_by_key(|call| call.began_at);
        Ok(calls)
    }

    /// The last progress that the runners of these calls have. The reader of this module checks who may see it.
    pub async fn progress(&self, calls: &[LongCallRecord]) -> HashMap<LongCallId, CallProgress> {
        let mut claimed = Vec::new();
        for call in calls {
            claimed.extend(call.is_claimed().then_some(call.id));
        }
        let mut all = HashMap::new();
        for (id, presence) in self.context.presences(&claimed).await {
            if let Some((progress, total, message)) = presence.progress {
                all.insert(
                    id,
                    CallProgress {
                        progress,
                        total,
                        message,
                    },
                );
            }
        }
        all
    }
}

impl ResultsContext {
    pub(super) fn is_visible(&self, record: &StoredResult, of: Option<&Principal>) -> bool {
        let is_own = |principal: &Principal| {
            let identity = self.policy.load().caller(principal).identity();
            let client = principal.connected_client();
            if client.is_some() && record.call.is_none() && record.connected_client != client {
                return false;
            }
            record.belongs_to(&identity, confined_key(principal))
        };
        !record.is_expired(clock::now()) && of.is_none_or(is_own)
    }

    /// The visible calls whose keys in the index begin with `prefix`.
    pub(super) fn calls_at(
        &self,
        prefix: &str,
        of: Option<&Principal>,
    ) -> Result<Vec<LongCallRecord>, StoreError> {
        let mut calls = Vec::new();
        for record in self.index.scan(prefix) {
            let record = record?;
            if self.is_visible(&record, of) {
                calls.extend(self.renames.with_present_name(record).call);
            }
        }
        Ok(calls)
    }
}

/// The key, if it reaches only the long calls that it has made itself.
pub(super) fn confined_key(principal: &Principal) -> Option<KeyId> {
    principal.connected_client().or(principal.confined_key())
}
