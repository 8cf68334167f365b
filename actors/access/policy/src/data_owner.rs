//! The part that owners of files and of personal data take in compactions, erasures and the removal of a node.

use std::collections::BTreeSet;
use std::future::ready;
use std::path::PathBuf;
use std::sync::Arc;

use futures::future::{BoxFuture, join_all};
use troupe_blobs::BlobService;
pub use troupe_cluster::ServiceError;
use troupe_protocol::access::ErasedUser;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::blocking;
use troupe_runtime::clock;

use crate::audit::AuditHandle;
use crate::call_records::{CallRecordError, CallRecordsHandle, erase_former_records};
use crate::erasure::Erasure;
use crate::stored_results::ResultsHandle;

/// A step that can be repeated.
pub type MaintenanceStep<'a, T = ()> = BoxFuture<'a, Result<T, ServiceError>>;

/// All owners of a node, in the order of their steps.
pub type DataOwners = Arc<[Box<dyn DataOwner>]>;

/// An owner implements the steps that concern its data.
pub trait DataOwner: Send + Sync {
    /// Removes what has expired, and otherwise waits for a timer.
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(ready(Ok(())))
    }

    /// Rewrites the files that still have deleted data.
    fn compact(&self) -> MaintenanceStep<'_, ResidualData> {
        Box::pin(ready(Ok(ResidualData::default())))
    }

    /// Erases a person's replicated data, and counts it. One node does this.
    fn erase<'a>(&'a self, _: &'a Erasure, _: &'a mut ErasedUser) -> MaintenanceStep<'a> {
        Box::pin(ready(Ok(())))
    }

    /// Erases a person's data on this node. Returns whether all of it is gone.
    fn erase_local<'a>(&'a self, _: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        Box::pin(ready(Ok(true)))
    }

    /// Whether a person's data can arrive from a node that has not erased it yet.
    fn receives_copies(&self) -> bool {
        false
    }

    /// Copies the data of a leaving node to this one, as far as the staying nodes lack it.
    fn take_over<'a>(&'a self, _leaving: NodeId, _staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(ready(Ok(())))
    }

    /// Makes the copies again that a node had which was removed while it was down.
    fn replace_copies<'a>(&'a self, _staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(ready(Ok(())))
    }
}

/// Deleted data that is still on the disk.
#[derive(Default)]
pub struct ResidualData {
    /// Files that their owner is about to remove.
    pub files: BTreeSet<PathBuf>,
    /// What cannot be removed safely yet, in words.
    pub notes: Vec<String>,
}

pub struct LocalErasure {
    /// Its names end where other users have got them.
    pub erasure: Erasure,
    /// If the same account has signed in again: the time from which its data stays.
    pub spared_from: Option<Timestamp>,
}

pub fn failed(error: impl Coded) -> ServiceError {
    ServiceError::from(&error)
}

impl DataOwner for BlobService {
    fn take_over<'a>(&'a self, leaving: NodeId, staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(self.replicas().take_over(leaving, staying))
    }

    fn replace_copies<'a>(&'a self, staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(async move {
            let asked = staying
                .iter()
                .map(|node| self.replicas().take_over(*node, staying));
            join_all(asked).await.into_iter().collect()
        })
    }
}

impl DataOwner for ResultsHandle {
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(async { self.sweep().await.map(drop).map_err(failed) })
    }

    fn compact(&self) -> MaintenanceStep<'_, ResidualData> {
        let kept = self.clone();
        Box::pin(async move {
            Ok(blocking(move || {
                let mut remains = ResidualData::default();
                if let Some(time) = kept.expired_remain_for() {
                    let end = clock::now().plus(time);
                    remains.notes.push(format!(
                        "the records of expired results remain until a compaction after {end}"
                    ));
                }
                remains
            })
            .await?)
        })
    }

    fn erase<'a>(&'a self, erasure: &'a Erasure, erased: &'a mut ErasedUser) -> MaintenanceStep<'a> {
        Box::pin(async {
            erased.kept_results = self.erase(&erasure.identities()).await.map_err(failed)?;
            Ok(())
        })
    }

    fn erase_local<'a>(&'a self, _: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        Box::pin(async {
            self.sweep().await.map_err(failed)?;
            Ok(true)
        })
    }

    fn take_over<'a>(&'a self, leaving: NodeId, staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(async move {
            let missing = self
                .copies()
                .copy_results_of(leaving, staying)
                .await
                .map_err(failed)?;
            if missing > 0 {
                let detail = format!("{missing} of its kept results cannot be fetched");
                return Err(ServiceError::new(Code::NodeUnreachable, detail));
            }
            Ok(())
        })
    }
}

impl DataOwner for CallRecordsHandle {
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(async { self.sweep().await.map(drop).map_err(failed) })
    }

    fn erase_local<'a>(&'a self, local: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        Box::pin(async {
            self.erase(local.erasure.clone()).await.map_err(failed)?;
            Ok(true)
        })
    }

    fn take_over<'a>(&'a self, leaving: NodeId, staying: &'a BTreeSet<NodeId>) -> MaintenanceStep<'a> {
        Box::pin(async move {
            self.copy_history_of(leaving, staying)
                .await
                .map(drop)
                .map_err(failed)
        })
    }
}

/// The call records in the data folder of a node that no longer records calls.
pub struct FormerCallRecords(pub PathBuf);

impl DataOwner for FormerCallRecords {
    fn erase_local<'a>(&'a self, local: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        let data = self.0.clone();
        let erasure = local.erasure.clone();
        Box::pin(async {
            let erased = blocking(move || erase_former_records(&data, &erasure)).await?;
            erased.map_err(CallRecordError::from).map_err(failed)?;
            Ok(true)
        })
    }
}

impl DataOwner for AuditHandle {
    fn erase<'a>(&'a self, erasure: &'a Erasure, erased: &'a mut ErasedUser) -> MaintenanceStep<'a> {
        Box::pin(async {
            erased.audit_entries = self.erase_in_chain(erasure).await.map_err(failed)?;
            Ok(())
        })
    }

    fn erase_local<'a>(&'a self, local: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        Box::pin(async {
            self.erase_here(&local.erasure).await.map_err(failed)?;
            Ok(true)
        })
    }
}
