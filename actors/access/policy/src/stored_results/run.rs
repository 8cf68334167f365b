//! The changes that the runner of a long call makes to its record.

use std::collections::hash_map::Entry;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::long_call::{CallProgress, LongCallId};
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use super::record::{LongCallRecord, LongCallStage};
use super::{LongCallOutcome, ResultsError, ResultsHandle};

const RETRY_AFTER: Duration = Duration::from_secs(1);
const CHECK_ENDS_INTERVAL: Duration = Duration::from_millis(10);
const PROGRESS_CHARS_MAX: usize = 200;

/// This node's claim of a long call. If it is dropped before the end, a call that was sent has an unknown outcome, and any other needs
/// a new runner.
#[derive(Debug)]
pub struct CallClaim {
    pub(super) stored: ResultsHandle,
    id: LongCallId,
}

impl ResultsHandle {
    /// Makes this node the runner of a call that [needs one](LongCallRecord::needs_runner).
    ///
    /// # Errors
    /// [`ResultsError::Taken`] if the call has a runner, has ended or was removed; or the write is not taken.
    pub async fn claim(&self, id: LongCallId) -> Result<CallClaim, ResultsError> {
        // Before the write: a record that names this node, and has no run here, counts as lost.
        match self.context.here.lock().runs.entry(id) {
            Entry::Occupied(_) => return Err(ResultsError::Taken(id)),
            Entry::Vacant(entry) => {
                entry.insert(None);
            }
        }
        let run = CallClaim {
            stored: self.clone(),
            id,
        };
        let node = self.context.cluster.node_id();
        let claimed = self.context.change(id, None, |call| call.claim(node)).await?;
        claimed.map(|_| run).ok_or(ResultsError::Taken(id))
    }

    /// Waits until this node has stored the outcomes that it has received, at most until the deadline.
    pub async fn wait_for_ends(&self, deadline: Deadline) {
        while !deadline.is_over() && !self.context.here.lock().ending.is_empty() {
            tokio::time::sleep(CHECK_ENDS_INTERVAL).await;
        }
    }

    /// What was given to [`CallClaim::wait_for_approval`].
    ///
    /// # Errors
    /// When the call does not wait for approval, or the vault has another key.
    pub fn unseal<T: DeserializeOwned>(&self, call: &LongCallRecord) -> Result<T, ResultsError> {
        let LongCallStage::WaitingForApproval { sealed, .. } = &call.stage else {
            return Err(ResultsError::Taken(call.id));
        };
        let clear = self.context.vault.open_text(&purpose(call.id), sealed)?;
        serde_json::from_str(&clear).map_err(|_| ResultsError::Unsealed(call.id))
    }
}

impl CallClaim {
    pub fn id(&self) -> LongCallId {
        self.id
    }

    /// Notes that the call waits for approval. `request` is all that another node needs to make the call; it is stored encrypted.
    ///
    /// # Errors
    /// As [`start`](Self::start), or the request exceeds about 70 KiB.
    pub async fn wait_for_approval(
        &self,
        approval: ApprovalId,
        request: &impl Serialize,
    ) -> Result<(), ResultsError> {
        let clear = serde_json::to_string(request).map_err(|_| ResultsError::Unsealed(self.id))?;
        let sealed = self.stored.context.vault.seal_text(&purpose(self.id), &clear)?;
        self.advance(LongCallStage::WaitingForApproval { approval, sealed })
            .await
    }

    /// Notes that the request is sent now. After an error, the request must not be sent.
    ///
    /// # Errors
    /// [`ResultsError::Taken`] if the call was cancelled or has another runner; or the write is not taken.
    pub async fn start(&self) -> Result<(), ResultsError> {
        self.advance(LongCallStage::Running).await?;
        // The caller's next change may pass through any node, which has to know this call by then.
        let context = &self.stored.context;
        context.changes().refresh_open_calls();
        context.store.show_everywhere().await;
        Ok(())
    }

    async fn advance(&self, stage: LongCallStage) -> Result<(), ResultsError> {
        let context = &self.stored.context;
        let advance = |call: &mut LongCallRecord| call.advance(context.cluster.node_id(), stage.clone());
        let advanced = context.change(self.id, None, advance).await?;
        advanced.map(drop).ok_or(ResultsError::Taken(self.id))
    }

    /// Keeps the last progress, as guards leave it, in this node's memory.
    pub fn progress(&self, mut progress: CallProgress) {
        let shortened = |message: String| message.chars().take(PROGRESS_CHARS_MAX).collect();
        progress.message = progress.message.map(shortened);
        if let Some(last) = self.stored.context.here.lock().runs.get_mut(&self.id) {
            *last = Some(progress);
        }
    }

    /// Waits until the call is cancelled, or is no longer this node's. Cancel safe.
    pub async fn cancelled(&self) {
        let node = self.stored.context.cluster.node_id();
        loop {
            match self.stored.wait(self.id, |call| !call.is_run_by(node)).await {
                Ok(_) | Err(ResultsError::NotFound(_)) => return,
                Err(_) => tokio::time::sleep(RETRY_AFTER).await,
            }
        }
    }

    /// Stores the outcome, unless the call was cancelled, was given up or has another runner. Retries until the cluster takes the write.
    ///
    /// The file is copied first: if this node fails, the outcome is either unknown or on another node.
    pub async fn end(&self, outcome: &LongCallOutcome) {
        let context = &self.stored.context;
        context.here.lock().ending.insert(self.id);
        let node = context.cluster.node_id();
        let known = self.stored.get(self.id, None).await;
        let is_given_up = !context.here.lock().runs.contains_key(&self.id);
        if is_given_up || known.is_ok_and(|call| !call.is_run_by(node)) {
            return;
        }
        let state = outcome.state();
        let end = |call: &mut LongCallRecord| {
            let applies = call.is_run_by(node);
            if applies {
                call.end(state, clock::now(), context.settings.retention);
            }
            applies
        };
        let mut file = context.store_outcome(self.id, outcome).await;
        while let Err(error) = context.change(self.id, file.as_ref(), end).await {
            tracing::debug!(call = %self.id, %error, "cannot store the end of a long call yet");
            tokio::time::sleep(RETRY_AFTER).await;
            while context.linearize().await.is_err() {
                tokio::time::sleep(RETRY_AFTER).await;
            }
            // Without a majority the copy may have failed, and files without a record are swept.
            if file.as_ref().is_some_and(|stored| stored.is_safe()) {
                continue;
            }
            file = context.store_outcome(self.id, outcome).await;
        }
    }
}

impl Drop for CallClaim {
    fn drop(&mut self) {
        let context = &self.stored.context;
        context.here.lock().runs.remove(&self.id);
        context.here.lock().ending.remove(&self.id);
        let record = context.records.get(&self.id.to_string()).ok().flatten();
        if record
            .and_then(|record| record.call)
            .is_some_and(|call| call.is_claimed())
        {
            context.run_dropped.notify_one();
        }
    }
}

/// Binds sealed parameters to their call. No secret has such a name.
fn purpose(id: LongCallId) -> String {
    format!("long call {id}")
}
