//! The roles, memberships and delegated rights that were taken away since a backup. What was given since then is undone as usual.

use troupe_protocol::access::{Group, Role, User};
use troupe_store::RecordChange;

use super::RestoreFilter;
use crate::access::directory::ProofRecord;

impl RestoreFilter {
    /// A user returns to a group that was removed, because the restore brings that group back.
    pub(super) fn keep_demotion(&mut self, user: &mut User) {
        let Some((role, groups, claims)) = self.latest_rights(user) else {
            return;
        };
        let before = user.clone();
        if self.withdrawals.is_demotion(user.id, "role") {
            user.role = user.role.min(role);
        }
        if self.withdrawals.is_demotion(user.id, "groups") {
            user.groups
                .retain(|group| groups.contains(group) || !self.lasting_groups.contains(group));
        }
        if self.withdrawals.is_demotion(user.id, "claims") {
            user.claims.retain(|claim| claims.contains(claim));
        }
        if *user != before {
            self.report.demoted_users.push(user.name.clone());
        }
    }

    /// An account has the same ID in every cluster, so only the time of the creation shows that it is the same user.
    fn latest_rights(&self, user: &User) -> Option<(Role, &[String], &[String])> {
        match self.present.directory().users.get(&user.id) {
            Some(present) if present.created_at == user.created_at => {
                Some((present.role, present.groups.as_slice(), present.claims.as_slice()))
            }
            _ => self.withdrawals.rights_at_removal(user.id),
        }
    }

    pub(super) fn group(&mut self, change: RecordChange) -> Result<RecordChange, String> {
        let Some(mut group) = change.value::<Group>()? else {
            return Ok(change);
        };
        let present = self.present.directory().groups.get(&group.name);
        let Some(present) = present.filter(|present| present.created_at == group.created_at) else {
            return Ok(change);
        };
        self.lasting_groups.insert(group.name.clone());
        if !self.withdrawals.include_group(&group.name) {
            return Ok(change);
        }
        let before = group.clone();
        group.claims.retain(|claim| present.claims.contains(claim));
        let rights = &mut group.delegation;
        rights.audits &= present.delegation.audits;
        rights.plans &= present.delegation.plans;
        rights.owns.retain(|server| {
            present.delegation.owns.contains(server) || self.withdrawals.is_server_gone(server)
        });
        if group == before {
            return Ok(change);
        }
        self.report.demoted_groups.push(group.name.clone());
        change.with_value(&group)
    }

    /// An identity provider does not repeat its changes, and a token from before them must not count as news.
    pub(super) fn proof(&self, change: RecordChange) -> Result<RecordChange, String> {
        let Some(proof) = change.value::<ProofRecord>()? else {
            return Ok(change);
        };
        let present = self.present.directory().proofs.get(&proof.account);
        let Some(present) = present.filter(|present| present.stated_at >= proof.stated_at) else {
            return Ok(change);
        };
        let mut kept = present.clone();
        kept.role = proof.role.min(present.role);
        kept.groups.clone_from(&proof.groups);
        kept.groups.retain(|group| present.groups.contains(group));
        let is_unchanged = kept.role == proof.role
            && kept.groups == proof.groups
            && kept.claims == proof.claims
            && kept.removed_from == proof.removed_from;
        if is_unchanged {
            return Ok(change);
        }
        change.with_value(&kept)
    }
}
