//! A single command: an apply of one object, which reads only the records of its kind.

use troupe_runtime::Deadline;
use troupe_store::RecordBatch;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::{ChangeContext, ObjectError, ObjectKind, check_room, put};
use crate::Setups;

/// An object that is checked, and not stored yet.
pub struct PreparedObject<K: ObjectKind> {
    pub record: K::Record,
    batch: RecordBatch,
}

/// Changes one object at a time, as commands and the API do.
#[derive(Clone, Copy)]
pub struct ObjectCommands<'a> {
    pub(crate) setups: &'a Setups,
}

impl ObjectCommands<'_> {
    /// Creates or replaces an object. This node uses it when this returns.
    ///
    /// # Errors
    /// When the definition is invalid, there are too many objects, or the write fails.
    pub async fn set<K: ObjectKind>(
        self,
        name: &str,
        wanted: &K::Definition,
        by: &str,
    ) -> Result<K::Record, ObjectError> {
        let prepared = self.setups.objects().prepare::<K>(name, wanted, by).await?;
        self.store(prepared).await
    }

    /// The first half of [`Self::set`], for callers that ask servers before the write.
    pub async fn prepare<K: ObjectKind>(
        self,
        name: &str,
        wanted: &K::Definition,
        by: &str,
    ) -> Result<PreparedObject<K>, ObjectError> {
        let parts = &*self.setups.parts;
        // On a node that lags behind, a new user or group could seem to be missing.
        parts.store.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
        K::check_callers(parts, wanted)?;
        let is_only_virtual = |server: &str| {
            parts.virtual_servers.get(server).is_some() && parts.registry.view().get(server).is_none()
        };
        let context = ChangeContext {
            parts,
            by,
            rewrites: true,
            is_only_virtual: &is_only_virtual,
        };
        let mut batch = RecordBatch::default();
        let record =
            put::<K>(&context, &mut batch, name, wanted)?.ok_or_else(|| ObjectError::not_found::<K>(name))?;
        self.setups.objects().check_room::<K>(name)?;
        Ok(PreparedObject { record, batch })
    }

    /// The second half of [`Self::set`].
    pub async fn store<K: ObjectKind>(self, prepared: PreparedObject<K>) -> Result<K::Record, ObjectError> {
        self.setups.objects().write_object::<K>(prepared.batch).await?;
        Ok(prepared.record)
    }

    /// Refuses a new name if the kind has its maximum of objects.
    pub fn check_room<K: ObjectKind>(self, name: &str) -> Result<(), ObjectError> {
        check_room::<K>(&self.setups.parts, &[name], &[])
    }

    /// Removes an object. No node uses it when this returns.
    ///
    /// # Errors
    /// When there is no such object, or the write fails.
    pub async fn remove<K: ObjectKind>(self, name: &str) -> Result<(), ObjectError> {
        self.remove_with::<K>(name, RecordBatch::default()).await
    }

    /// As [`Self::remove`], in one write with the changes of `batch`.
    ///
    /// # Errors
    /// When the object does not exist, or the write fails.
    pub async fn remove_with<K: ObjectKind>(
        self,
        name: &str,
        mut batch: RecordBatch,
    ) -> Result<(), ObjectError> {
        // Another node may have written it a moment ago.
        self.setups
            .parts
            .store
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await?;
        if !K::tree(&self.setups.parts).contains(name)? {
            return Err(ObjectError::not_found::<K>(name));
        }
        K::remove_into(&self.setups.parts, &mut batch, name);
        self.setups.objects().write_object::<K>(batch).await
    }

    async fn write_object<K: ObjectKind>(self, batch: RecordBatch) -> Result<(), ObjectError> {
        if !batch.is_empty() {
            self.setups.parts.store.write_whole(batch).await?;
        }
        K::refresh(&self.setups.parts).await;
        Ok(())
    }
}
