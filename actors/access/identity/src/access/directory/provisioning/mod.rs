//! Users and groups that an identity provider manages by SCIM: ordinary ones, with a record of the provider's attributes beside them.
//! The members of a group are stored with the users, as always.
//!
//! # Layout
//! - [`record`]: the record, and the rules for attributes and names; pure
//! - [`storage`]: the trees, which keep attributes unique
//! - [`users`], [`groups`]: how the actor carries out a change
//! - here: the handle's methods

mod groups;
mod record;
mod storage;
mod users;

use std::collections::{HashMap, HashSet};

use serde_json::{Map, Value};
use troupe_protocol::access::{Principal, User, UserId};
use troupe_protocol::time::Timestamp;

use super::DirectoryMessage;
use crate::access::state::AccessState;
use crate::access::storage::AccessTrees;
use crate::access::{AccessActor, AccessError, AccessHandle};
use record::ProvisionedRecord;
pub(super) use storage::ProvisionedTrees;

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub enum ProvisionedKind {
    User,
    Group,
}

/// A user or group as the provider sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvisionedResource {
    pub id: String,
    /// What the provider sent, without `id`, `meta`, `schemas`, `members`, `groups` and `password`.
    pub attributes: Map<String, Value>,
    /// ID and display name of a group's provisioned members, or of a user's provisioned groups.
    pub related: Vec<(String, String)>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub version: u64,
}

/// A new user or group, or the whole new state of one.
#[derive(Debug, Clone)]
pub struct ProvisionRequest {
    pub kind: ProvisionedKind,
    /// ID and version of what is replaced.
    pub former: Option<(String, u64)>,
    pub attributes: Map<String, Value>,
    /// The IDs of all members of a group.
    pub members: Vec<String>,
    /// The ID that is derived from a user's `externalId`. A change that keeps `externalId` does not need it.
    pub account: Option<UserId>,
    /// Whether the settings have an identity provider. A user then needs an account.
    pub has_provider: bool,
}

impl AccessActor {
    pub(super) async fn provision(
        &mut self,
        change: &ProvisionRequest,
        by: &str,
    ) -> Result<String, AccessError> {
        self.change(|access, batch| match change.kind {
            ProvisionedKind::User => access.scim_writer().provision_user(batch, change, by),
            ProvisionedKind::Group => access.scim_writer().provision_group(batch, change, by),
        })
        .await
    }

    pub(super) async fn deprovision(
        &mut self,
        kind: ProvisionedKind,
        id: &str,
        limited_groups: &[String],
    ) -> Result<bool, AccessError> {
        self.change(|access, batch| {
            let Some(record) = access.scim_writer().provisioned().require(batch, kind, id)? else {
                return Ok(false);
            };
            match kind {
                ProvisionedKind::User => access.scim_writer().deprovision_user(batch, record)?,
                ProvisionedKind::Group => {
                    access
                        .scim_writer()
                        .deprovision_group(batch, &record, limited_groups)?
                }
            }
            Ok(true)
        })
        .await
    }

    pub(super) fn scim_writer(&self) -> ScimWriter<'_> {
        ScimWriter {
            trees: &self.trees,
            state: &self.state,
        }
    }
}

/// Puts the changes of an identity provider into a batch.
pub(super) struct ScimWriter<'a> {
    trees: &'a AccessTrees,
    state: &'a AccessState,
}

impl ScimWriter<'_> {
    fn provisioned(&self) -> &ProvisionedTrees {
        &self.trees.directory.provisioned
    }
}

/// The users and groups that an identity provider manages with SCIM.
#[derive(Clone, Copy)]
pub struct ScimDirectory<'a> {
    pub(crate) access: &'a AccessHandle,
}

impl ScimDirectory<'_> {
    /// # Errors
    /// When no majority is reachable, or the store fails; so for all further methods.
    pub async fn provisioned(
        self,
        kind: ProvisionedKind,
        id: &str,
    ) -> Result<Option<ProvisionedResource>, AccessError> {
        self.access.trees.linearize_for_write().await?;
        let record = self.access.trees.directory.provisioned.get(kind, id)?;
        Ok(self.with_related(kind, Vec::from_iter(record)).await?.pop())
    }

    /// The user with this `userName`, or the group with this `displayName`, in any case. Reads no other records of its kind.
    pub async fn provisioned_named(
        self,
        kind: ProvisionedKind,
        name: &str,
    ) -> Result<Option<ProvisionedResource>, AccessError> {
        self.access.trees.linearize_for_write().await?;
        let record = self.access.trees.directory.provisioned.named(kind, name)?;
        Ok(self.with_related(kind, Vec::from_iter(record)).await?.pop())
    }

    /// Those whose attributes `keep` accepts, in the order of their IDs.
    pub async fn all_provisioned(
        self,
        kind: ProvisionedKind,
        mut keep: impl FnMut(&Map<String, Value>) -> bool,
    ) -> Result<Vec<ProvisionedResource>, AccessError> {
        self.access.trees.linearize_for_write().await?;
        let mut records = Vec::new();
        for record in self.access.trees.directory.provisioned.all(kind) {
            let record = record?;
            if keep(&record.attributes) {
                records.push(record);
            }
        }
        self.with_related(kind, records).await
    }

    /// Creates, adopts or replaces a user or group.
    ///
    /// # Errors
    /// [`AccessError::Outdated`] if `former` has changed or is gone, [`AccessError::Taken`] if a name or account belongs to another, and
    /// the errors of the same change by command.
    pub async fn provision(
        self,
        by: &Principal,
        change: ProvisionRequest,
    ) -> Result<ProvisionedResource, AccessError> {
        let kind = change.kind;
        let by = by.name.clone();
        let change = Box::new(change);
        self.access.trees.linearize_for_write().await?;
        let id = self
            .access
            .change_directory(|reply| DirectoryMessage::Provision { change, by, reply })
            .await?;
        let record = self.access.trees.directory.provisioned.get(kind, &id)?;
        let mut shown = self.with_related(kind, Vec::from_iter(record)).await?;
        shown.pop().ok_or(AccessError::Outdated)
    }

    /// Deactivates a user, or removes a group. A group that is in use is only emptied; `limited_groups` are the names of those that limits
    /// name. Returns whether the user or group was provisioned.
    pub async fn deprovision(
        self,
        kind: ProvisionedKind,
        id: &str,
        limited_groups: Vec<String>,
    ) -> Result<bool, AccessError> {
        let id = id.to_owned();
        self.access.trees.linearize_for_write().await?;
        self.access
            .change_directory(|reply| DirectoryMessage::Deprovision {
                kind,
                id,
                limited_groups,
                reply,
            })
            .await
    }

    /// The active users who have signed in with an account, and whom no deactivation by SCIM reaches. Empty unless SCIM is in use. Reads
    /// local state.
    pub fn unprovisioned_users(self) -> Result<Vec<User>, AccessError> {
        let provisioned = self.access.trees.directory.provisioned.user_ids()?;
        if provisioned.is_empty() {
            return Ok(Vec::new());
        }
        let view = self.access.view.load();
        let mut users = self.access.users();
        users.retain(|user| {
            let has_signed_in = view.standings.contains_key(&user.id);
            has_signed_in && !user.is_deactivated && id_among(user, &provisioned).is_none()
        });
        Ok(users)
    }

    /// Whether SCIM manages the user. Reads local state, as do the next four methods.
    pub fn is_provisioned(self, user: &User) -> Result<bool, AccessError> {
        Ok(self.access.trees.directory.provisioned.of_user(user)?.is_some())
    }

    /// Whether the user is active, although the provider has deactivated or deleted the user.
    pub fn overrides_provider(self, user: &User) -> Result<bool, AccessError> {
        Ok(!user.is_deactivated && self.access.trees.directory.provisioned.is_inactive(user)? == Some(true))
    }

    /// The names of the groups that SCIM manages.
    pub fn provisioned_groups(self) -> Result<HashSet<String>, AccessError> {
        Ok(self.access.trees.directory.provisioned.group_names()?)
    }

    /// The subject with which a user has signed in.
    pub fn subject_of(self, user: &User) -> Option<String> {
        let view = self.access.view.load();
        ids_of(user).find_map(|id| view.proofs.get(&id)?.subject.clone())
    }

    /// The `externalId` of a provisioned user who has never signed in.
    pub fn unmatched_external_id(self, user: &User) -> Option<String> {
        if self.access.view.load().standings.contains_key(&user.id) {
            return None;
        }
        let record = self.access.trees.directory.provisioned.of_user(user).ok()??;
        record.external_id().map(str::to_owned)
    }

    async fn with_related(
        self,
        kind: ProvisionedKind,
        records: Vec<ProvisionedRecord>,
    ) -> Result<Vec<ProvisionedResource>, AccessError> {
        if records.is_empty() {
            return Ok(Vec::new());
        }
        match kind {
            ProvisionedKind::User => {
                self.access.refresh().await;
                self.with_groups(records)
            }
            ProvisionedKind::Group => self.with_members(records),
        }
    }

    fn with_groups(self, users: Vec<ProvisionedRecord>) -> Result<Vec<ProvisionedResource>, AccessError> {
        let mut groups = HashMap::new();
        for group in self
            .access
            .trees
            .directory
            .provisioned
            .all(ProvisionedKind::Group)
        {
            let group = group?;
            let display = group.name(ProvisionedKind::Group).to_owned();
            groups.insert(group.group, (group.id.to_string(), display));
        }
        let policy = self.access.policy().load();
        let mut shown = Vec::new();
        for record in users {
            let names = policy.user(record.id).into_iter().flat_map(|user| &user.groups);
            let related = names.filter_map(|name| groups.get(name).cloned()).collect();
            shown.push(record.shown(related));
        }
        Ok(shown)
    }

    /// Reads the store, not the view: members that are older than their group's version would be written back by a PATCH.
    fn with_members(self, groups: Vec<ProvisionedRecord>) -> Result<Vec<ProvisionedResource>, AccessError> {
        let provisioned = self.access.trees.directory.provisioned.user_ids()?;
        let mut members = HashMap::new();
        for group in &groups {
            members.insert(group.group.clone(), Vec::new());
        }
        for user in self.access.trees.directory.all_users() {
            let user = user?;
            let Some(id) = id_among(&user, &provisioned) else {
                continue;
            };
            for name in &user.groups {
                if let Some(members) = members.get_mut(name) {
                    members.push((id.to_string(), user.name.clone()));
                }
            }
        }
        let mut shown = Vec::new();
        for record in groups {
            let related = members.remove(&record.group).unwrap_or_default();
            shown.push(record.shown(related));
        }
        Ok(shown)
    }
}

/// The IDs under which a user may be provisioned: the own one, and those of the users that were linked to it.
fn ids_of(user: &User) -> impl Iterator<Item = UserId> {
    std::iter::once(user.id).chain(user.linked())
}

fn id_among(user: &User, ids: &HashSet<UserId>) -> Option<UserId> {
    ids_of(user).find(|id| ids.contains(id))
}
