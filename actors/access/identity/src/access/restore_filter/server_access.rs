//! The servers that were closed since a backup. The restore's first write keeps them closed, before any rule changes.

use std::collections::BTreeSet;

use troupe_protocol::access::AccessRule;
use troupe_registry::backed_up_server;
use troupe_store::{RecordBatch, RecordChange};

use super::RestoreFilter;
use crate::access::AccessError;
use crate::access::directory::{DefaultRecords, RULES_TREE};

/// What decides whom the servers serve after the restore.
#[derive(Default)]
pub(super) struct RestoredAccess {
    default: DefaultRecords,
    rules: Vec<AccessRule>,
    servers: BTreeSet<String>,
}

impl RestoredAccess {
    pub(super) fn take(&mut self, change: &RecordChange) -> Result<(), String> {
        if change.tree == RULES_TREE {
            self.rules.extend(change.value::<AccessRule>()?);
        }
        self.servers.extend(backed_up_server(change)?);
        self.default.take(change)
    }
}

impl RestoreFilter {
    /// The records to write instead of the backup's default for servers, whose places are added to `spared`. Follows the last record.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn replace_default(
        &self,
        spared: &mut impl Extend<(String, String)>,
    ) -> Result<Vec<RecordChange>, AccessError> {
        let present = self.present.directory();
        let trees = &self.trees.directory;
        let before = present.all_rules();
        let after = Vec::from_iter(&self.access.rules);
        let backed_up = self.access.default.merged();
        let is_migrated = self.access.default.is_migrated();
        let mut defaults = if is_migrated {
            backed_up.clone()
        } else {
            backed_up.migrated(&self.access.servers, &after)
        };
        if !self.undoes_withdrawals {
            // Also those that the backup lacks: they go after their rules.
            let mut closed = trees.stored_servers()?;
            closed.retain(|server| !present.default.is_open(server, &before));
            defaults.keep_closed_during(&closed, &before, &after);
        }
        if is_migrated && defaults == backed_up {
            return Ok(Vec::new());
        }
        spared.extend(DefaultRecords::places());
        let mut batch = RecordBatch::default();
        if !present.is_default_migrated || defaults != present.default {
            trees.put_default(&mut batch, &defaults)?;
        }
        Ok(batch.changes)
    }
}
