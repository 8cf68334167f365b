//! The guarded writes of records.

use troupe_protocol::long_call::LongCallId;
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, Versioned, WriteError, retry_on_conflict};

use super::ResultsContext;
use super::outcome::OutcomeFile;
use super::record::{LongCallRecord, StoredResult};

impl ResultsContext {
    /// Applies a transition to the latest record of a call. Returns the changed call, or `None` if the transition does not apply.
    pub(super) async fn change(
        &self,
        id: LongCallId,
        file: Option<&OutcomeFile>,
        transition: impl Fn(&mut LongCallRecord) -> bool,
    ) -> Result<Option<LongCallRecord>, WriteError> {
        let key = id.to_string();
        let mut is_linearized = false;
        retry_on_conflict!({
            if let Some(Versioned { mut value, version }) = self.records.get_versioned(&key)?
                && let Some(call) = &mut value.call
                && transition(call)
            {
                value.expires_at = call.expires_at;
                if let Some(file) = file {
                    value.node = file.node;
                    value.copy = file.copy;
                    value.blob = file.blob.to_string();
                    value.bytes = Some(file.bytes);
                }
                let mut batch = RecordBatch::default();
                self.records.guard_into(&mut batch, &key, Some(version));
                let written = self.put(batch, &key, &value).await;
                written.map(|()| value.call)
            } else if is_linearized {
                Ok(None)
            } else {
                self.linearize().await?;
                is_linearized = true;
                continue;
            }
        })
    }

    /// Writes a record under the guards in `batch`.
    pub(super) async fn put(
        &self,
        mut batch: RecordBatch,
        key: &str,
        record: &StoredResult,
    ) -> Result<(), WriteError> {
        self.records.put_into(&mut batch, key, record)?;
        let written = self.write(batch).await;
        // A write is often applied although its leader failed before it answered.
        if matches!(written, Err(WriteError::OutcomeUnknown))
            && self.linearize().await.is_ok()
            && self.records.get(key)?.as_ref() == Some(record)
        {
            return Ok(());
        }
        written
    }

    pub(super) async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.store.write_records(batch, deadline).await
    }

    pub(super) async fn linearize(&self) -> Result<(), WriteError> {
        self.store.linearize(Deadline::within(WRITE_TIMEOUT)).await
    }
}
