//! Records of other families that are written together with a new server, such as the rule that shares it.

use std::fmt;
use std::sync::Arc;

use troupe_protocol::server::ServerName;
use troupe_store::RecordBatch;

use super::{RegistryChange, RegistryState};
use crate::error::RegistryError;

pub type RecordsByServer = Vec<(ServerName, RecordBatch)>;
type RecordSource = dyn Fn(Vec<ServerName>) -> Result<RecordsByServer, RegistryError> + Send + Sync;

/// Gives the records for the new servers of a change. The default gives none.
#[derive(Clone, Default)]
pub struct AccompanyingRecords(Option<Arc<RecordSource>>);

impl AccompanyingRecords {
    /// `source` is called again after a conflict.
    pub fn new(
        source: impl Fn(Vec<ServerName>) -> Result<RecordsByServer, RegistryError> + Send + Sync + 'static,
    ) -> Self {
        Self(Some(Arc::new(source)))
    }

    pub(crate) fn of(
        &self,
        change: &RegistryChange,
        before: &RegistryState,
    ) -> Result<RecordsByServer, RegistryError> {
        let Some(source) = &self.0 else {
            return Ok(Vec::new());
        };
        let names = change.puts.iter().map(|record| record.name.clone());
        source(
            names
                .filter(|name| !before.servers().contains_key(name))
                .collect(),
        )
    }
}

impl fmt::Debug for AccompanyingRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccompanyingRecords").finish_non_exhaustive()
    }
}
