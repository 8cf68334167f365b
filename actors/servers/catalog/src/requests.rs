//! Requests of users to install an entry. Installing it approves them.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::server::catalog::{CatalogEntry, InstallRequest, InstallRequestState};
use troupe_runtime::clock;
use troupe_store::BlobId;
use troupe_store::RecordBatch;
use troupe_store::ReplicatedTree;

use crate::CatalogError;
use crate::names::is_named;

const REASON_CHARS_MAX: usize = 500;
const PENDING_PER_USER_MAX: usize = 20;
/// The oldest decided request makes room for a new one.
const REQUESTS_MAX: usize = 5_000;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StoredRequest {
    identity: String,
    request: InstallRequest,
}

impl StoredRequest {
    fn is_pending(&self) -> bool {
        self.request.state == InstallRequestState::Pending
    }
}

/// The requests of all users.
pub struct InstallRequests {
    pub(super) tree: ReplicatedTree<StoredRequest>,
    pending: AtomicUsize,
}

impl InstallRequests {
    pub(super) fn new(tree: ReplicatedTree<StoredRequest>) -> Self {
        Self {
            tree,
            pending: AtomicUsize::new(0),
        }
    }

    /// As of the last [count](Self::count_pending).
    pub(super) fn pending(&self) -> usize {
        self.pending.load(Ordering::Relaxed)
    }

    /// Removes the requests for the entries of a catalogue.
    pub(super) fn remove_into(&self, batch: &mut RecordBatch, catalog: &str) {
        for key in self.tree.keys_with_prefix(&format!("{catalog}/")).flatten() {
            self.tree.remove_into(batch, &key);
        }
    }

    fn stored(&self, prefix: &str) -> Vec<(String, StoredRequest)> {
        self.tree.scan_prefix(prefix).flatten().collect()
    }

    pub(super) fn count_pending(&self) {
        let pending = self
            .stored("")
            .iter()
            .filter(|(_, stored)| stored.is_pending())
            .count();
        self.pending.store(pending, Ordering::Relaxed);
    }

    /// The requests of a user, or all for an administrator: pending ones first, then the newest.
    pub fn list(&self, reader: &Principal) -> Vec<InstallRequest> {
        let mut stored = self.stored("");
        stored.retain(|(_, stored)| reader.may(Role::Admin) || reader.has_identity(&stored.identity));
        stored.sort_by_key(|(_, stored)| Reverse((stored.is_pending(), stored.request.at)));
        stored.into_iter().map(|(_, stored)| stored.request).collect()
    }

    /// Asks the administrators for an entry. It replaces the user's earlier request for it.
    ///
    /// # Errors
    /// When a limit is reached, or the write fails.
    pub async fn add(
        &self,
        entry: &CatalogEntry,
        reason: String,
        by: &Principal,
        requester: String,
    ) -> Result<InstallRequest, CatalogError> {
        let invalid = |text| Err(CatalogError::Invalid(text));
        if reason.chars().count() > REASON_CHARS_MAX {
            return invalid(format!(
                "`reason` must have at most {REASON_CHARS_MAX} characters"
            ));
        }
        let identity = by.identity();
        let key = format!(
            "{}/{} {:.16}",
            entry.catalog,
            entry.name,
            BlobId::of(identity.as_bytes()).as_str()
        );
        let mut others = self.stored("");
        others.retain(|(other, _)| *other != key);
        if others
            .iter()
            .filter(|(_, other)| other.is_pending() && other.identity == identity)
            .count()
            >= PENDING_PER_USER_MAX
        {
            return invalid(format!(
                "{PENDING_PER_USER_MAX} of your requests are pending; wait for a decision"
            ));
        }
        if others.len() >= REQUESTS_MAX {
            match others
                .iter()
                .filter(|(_, other)| !other.is_pending())
                .min_by_key(|(_, other)| other.request.at)
            {
                Some((oldest, _)) => self.tree.remove(oldest).await?,
                None => {
                    return invalid(format!(
                        "{REQUESTS_MAX} requests are pending; ask an administrator to decide them"
                    ));
                }
            }
        }
        let request = InstallRequest {
            catalog: entry.catalog.clone(),
            entry: entry.name.clone(),
            requester,
            reason,
            at: clock::now(),
            state: InstallRequestState::Pending,
        };
        self.tree
            .put(
                &key,
                &StoredRequest {
                    identity,
                    request: request.clone(),
                },
            )
            .await?;
        self.count_pending();
        Ok(request)
    }

    /// Returns the identities of those whose requests were pending.
    pub(super) async fn decide(
        &self,
        entry: &str,
        catalog: Option<&str>,
        state: InstallRequestState,
    ) -> Result<Vec<String>, CatalogError> {
        let mut pending = self.stored(&catalog.map(|catalog| format!("{catalog}/")).unwrap_or_default());
        pending.retain(|(_, stored)| stored.is_pending() && is_named(&stored.request.entry, entry));
        let names: BTreeSet<String> = pending
            .iter()
            .map(|(_, stored)| stored.request.entry.clone())
            .collect();
        if names.len() > 1 && !entry.contains('/') {
            return Err(CatalogError::Ambiguous(format!(
                "requests for {} entries fit the name {entry:?}; use a full name from `troupe catalog requests`",
                names.len()
            )));
        }
        for (key, stored) in &mut pending {
            stored.request.state = state;
            self.tree.put(key, stored).await?;
        }
        self.count_pending();
        Ok(pending.into_iter().map(|(_, stored)| stored.identity).collect())
    }
}
