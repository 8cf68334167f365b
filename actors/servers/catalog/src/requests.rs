//! Requests of users to install an entry. Installing it approves them.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::server::catalog::{CatalogEntry, InstallRequest, InstallRequestState};
use troupe_runtime::clock;
use troupe_store::BlobId;

use crate::names::{is_named, resolve};
use crate::{CatalogError, Catalogs};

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

impl Catalogs {
    fn stored_requests(&self, prefix: &str) -> Vec<(String, StoredRequest)> {
        self.requests.scan_prefix(prefix).flatten().collect()
    }

    pub(super) fn count_requests(&self) {
        let pending = self
            .stored_requests("")
            .iter()
            .filter(|(_, stored)| stored.is_pending())
            .count();
        self.pending_requests.store(pending, Ordering::Relaxed);
    }

    /// The requests of a user, or all for an administrator: pending ones first, then the newest.
    pub fn requests_for(&self, reader: &Principal) -> Vec<InstallRequest> {
        let mut stored = self.stored_requests("");
        stored.retain(|(_, stored)| reader.may(Role::Admin) || reader.has_identity(&stored.identity));
        stored.sort_by_key(|(_, stored)| Reverse((stored.is_pending(), stored.request.at)));
        stored.into_iter().map(|(_, stored)| stored.request).collect()
    }

    /// Asks the administrators for an entry. It replaces the user's earlier request for it.
    ///
    /// # Errors
    /// When a limit is reached, or the write fails.
    pub async fn request(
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
        let mut others = self.stored_requests("");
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
                Some((oldest, _)) => self.requests.remove(oldest).await?,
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
        self.requests
            .put(
                &key,
                &StoredRequest {
                    identity,
                    request: request.clone(),
                },
            )
            .await?;
        self.count_requests();
        Ok(request)
    }

    /// Rejects the pending requests for an entry, which may have left its catalogue.
    ///
    /// # Errors
    /// When there is none, a short name may stand for several entries, or a write fails.
    pub async fn reject(&self, entry: &str, catalog: Option<&str>) -> Result<(), CatalogError> {
        let entry = match resolve(&self.opened(catalog), entry) {
            Ok(found) => found.entry.name.to_string(),
            Err(error @ CatalogError::Ambiguous(_)) if !entry.contains('/') => return Err(error),
            Err(_) => entry.to_owned(),
        };
        match self
            .decide(&entry, catalog, InstallRequestState::Rejected)
            .await?
        {
            0 => Err(CatalogError::EntryNotFound(format!(
                "no request for {entry:?} is pending; see `troupe catalog requests`"
            ))),
            _ => Ok(()),
        }
    }

    /// Returns the number of requests that were pending.
    pub(super) async fn decide(
        &self,
        entry: &str,
        catalog: Option<&str>,
        state: InstallRequestState,
    ) -> Result<usize, CatalogError> {
        let mut pending =
            self.stored_requests(&catalog.map(|catalog| format!("{catalog}/")).unwrap_or_default());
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
            self.requests.put(key, stored).await?;
        }
        self.count_requests();
        Ok(pending.len())
    }
}
