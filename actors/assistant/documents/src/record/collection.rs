//! A collection, and who may do what with it. Pure.

use std::collections::HashSet;

use serde::{Deserialize, Serialize};
use troupe_policy::{PinnedCaller, Policy};
use troupe_protocol::access::{Principal, Role, RuleCaller};
use troupe_protocol::document::{Collection, CollectionName, CollectionPatch};
use troupe_protocol::time::Timestamp;

use super::Uploader;
use crate::error::RIGHTS_MAX;
use crate::error::RightsFault;

/// What a principal may do with the documents of a collection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CollectionRight {
    Nothing,
    Read,
    Write,
}

/// A collection other than the personal one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CollectionRecord {
    pub name: CollectionName,
    pub owner: Uploader,
    /// Whether `everyone` is a reader.
    pub shared: bool,
    /// The other readers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<PinnedCaller>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writers: Vec<PinnedCaller>,
    /// Whether the owner has been erased.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_orphaned: bool,
    /// Whether its removal has begun. It then takes no documents, which would outlive it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_closed: bool,
    /// When an administrator became the owner. The audit log, which leaves out owners, records a change of this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_over_at: Option<Timestamp>,
}

impl CollectionRecord {
    pub fn private(name: CollectionName, owner: Uploader) -> Self {
        Self {
            name,
            owner,
            shared: false,
            readers: Vec::new(),
            writers: Vec::new(),
            is_orphaned: false,
            is_closed: false,
            taken_over_at: None,
        }
    }

    /// Whether it names readers or writers.
    pub fn has_named_rights(&self) -> bool {
        !self.readers.is_empty() || !self.writers.is_empty()
    }

    pub fn is_private(&self) -> bool {
        !self.shared && !self.has_named_rights()
    }

    pub fn lacks_owner(&self, policy: &Policy) -> bool {
        self.is_orphaned || policy.is_removed(self.owner.identity())
    }

    /// No role makes a reader, but an administrator who reads may also write.
    pub fn right_of(&self, principal: &Principal, policy: &Policy) -> CollectionRight {
        let caller = policy.caller(principal);
        let is_writer = policy.is_among(&caller, &self.writers);
        let is_reader = is_writer
            || self.shared
            || principal.has_identity(self.owner.identity())
            || policy.is_among(&caller, &self.readers);
        let writes = if principal.is_restricted {
            self.shared && principal.may(Role::Admin)
        } else {
            is_writer || (is_reader && principal.may(Role::Admin))
        };
        if writes || self.owner.is(principal) {
            CollectionRight::Write
        } else if is_reader {
            CollectionRight::Read
        } else {
            CollectionRight::Nothing
        }
    }

    /// Whether the principal may change the rights and remove the collection: the owner, and administrators unless it is the
    /// owner's private one.
    pub fn is_managed_by(&self, principal: &Principal, policy: &Policy) -> bool {
        self.owner.is(principal)
            || (principal.may(Role::Admin) && (self.lacks_owner(policy) || !self.is_private()))
    }

    /// Whether the principal may know of it.
    pub fn shows_to(&self, principal: &Principal, policy: &Policy) -> bool {
        if principal.is_restricted && !principal.calls_document_tool {
            return self.owner.is(principal);
        }
        self.is_managed_by(principal, policy) || self.right_of(principal, policy) >= CollectionRight::Read
    }

    /// Gives readers and writers their present names, and forgets those that have been removed.
    pub fn renew_rights(&mut self, policy: &Policy) {
        for list in [&mut self.readers, &mut self.writers] {
            *list = list.iter().filter_map(|pinned| policy.present(pinned)).collect();
        }
    }

    /// Follows a caller to a new name. A right under that name is left from a removed caller.
    pub fn rename(&mut self, old: &RuleCaller, new: &RuleCaller) {
        self.withdraw(new);
        for pinned in self.readers.iter_mut().chain(&mut self.writers) {
            if pinned.caller == *old {
                pinned.caller = new.clone();
            }
        }
    }

    /// # Errors
    /// When a part of the patch is refused. The record is then of no use.
    pub fn apply(&mut self, patch: &CollectionPatch, policy: &Policy) -> Result<(), RightsFault> {
        self.renew_rights(policy);
        let mut named = HashSet::new();
        if let Some(shared) = patch.shared {
            named.insert(RuleCaller::Everyone);
            self.withdraw(&RuleCaller::Everyone);
            self.shared = shared;
        }
        let changes = [
            (&patch.remove, CollectionRight::Nothing),
            (&patch.add_readers, CollectionRight::Read),
            (&patch.add_writers, CollectionRight::Write),
        ];
        for (callers, right) in changes {
            for caller in callers {
                let caller: RuleCaller = caller.parse()?;
                if !named.insert(caller.clone()) {
                    return Err(RightsFault::Twice(caller));
                }
                self.set(caller, right, policy)?;
            }
        }
        Ok(())
    }

    fn set(
        &mut self,
        caller: RuleCaller,
        right: CollectionRight,
        policy: &Policy,
    ) -> Result<(), RightsFault> {
        let was_held = self.withdraw(&caller);
        match (right, policy.pin(caller.clone())) {
            (CollectionRight::Nothing, _) if was_held => {}
            (CollectionRight::Nothing, _) => return Err(RightsFault::NotHeld(caller)),
            (_, None) => return Err(RightsFault::Unknown(caller)),
            (CollectionRight::Read, _) if caller == RuleCaller::Everyone => self.shared = true,
            _ if self.readers.len() + self.writers.len() >= RIGHTS_MAX => return Err(RightsFault::TooMany),
            (CollectionRight::Read, Some(pinned)) => self.readers.push(pinned),
            (CollectionRight::Write, Some(pinned)) if policy.is_restricted(&pinned) => {
                return Err(RightsFault::Restricted(caller));
            }
            (CollectionRight::Write, Some(pinned)) => self.writers.push(pinned),
        }
        Ok(())
    }

    /// Returns whether the caller had a right.
    fn withdraw(&mut self, caller: &RuleCaller) -> bool {
        let was_shared = *caller == RuleCaller::Everyone && std::mem::take(&mut self.shared);
        let before = self.readers.len() + self.writers.len();
        self.readers.retain(|pinned| pinned.caller != *caller);
        self.writers.retain(|pinned| pinned.caller != *caller);
        was_shared || self.readers.len() + self.writers.len() < before
    }

    /// As the API returns it to the principal, without the user.
    pub fn shown(&self, documents: u32, principal: &Principal, policy: &Policy) -> Collection {
        let may_manage = self.is_managed_by(principal, policy);
        let names = |list: &[PinnedCaller]| -> Vec<String> {
            let present = list.iter().filter_map(|pinned| policy.present(pinned));
            present.map(|pinned| pinned.caller.to_string()).collect()
        };
        let mut readers = Vec::new();
        let mut writers = Vec::new();
        if may_manage {
            readers.extend(self.shared.then(|| RuleCaller::Everyone.to_string()));
            readers.extend(names(&self.readers));
            writers.extend(names(&self.writers));
        }
        let is_everyone = |pinned: &PinnedCaller| pinned.caller == RuleCaller::Everyone;
        Collection {
            name: self.name.clone(),
            owner: self.owner.name.clone(),
            user: None,
            shared: self.shared || self.writers.iter().any(is_everyone),
            readers,
            writers,
            may_write: self.right_of(principal, policy) == CollectionRight::Write,
            may_manage,
            documents,
            is_orphaned: self.lacks_owner(policy),
            sync: None,
        }
    }
}
