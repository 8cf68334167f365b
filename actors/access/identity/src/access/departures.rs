//! The users who have lost their access by SCIM or by their end date. No command ran, so no output has named their descendants.

use std::cmp::Reverse;
use std::collections::HashSet;

use troupe_policy::{has_expired, is_active};
use troupe_protocol::access::{Role, User, UserId};
use troupe_protocol::time::Timestamp;

use super::{AccessError, AccessHandle};

/// A user who has lost access, and who may have created keys for others.
#[derive(Debug, Clone)]
pub struct UserDeparture {
    pub user: User,
    pub at: Timestamp,
}

impl AccessHandle {
    /// The departures since this time, the latest first. Reads local state.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn departures_since(&self, since: Timestamp) -> Result<Vec<UserDeparture>, AccessError> {
        let policy = self.policy().load();
        let creators = self.view.load().creators_for_others();
        let creators: HashSet<UserId> = creators
            .into_iter()
            .filter_map(|id| Some(policy.user(id)?.id))
            .collect();
        let mut departures = Vec::new();
        for user in policy.users() {
            // A provider can deactivate thousands at once. Older keys record no creator, but that was an administrator.
            if is_active(user) || (user.role != Role::Admin && !creators.contains(&user.id)) {
                continue;
            }
            let ended_at = if has_expired(user) { user.expires_at } else { None };
            let deprovisioned_at = self.trees.directory.provisioned.inactive_since(user)?;
            if let Some(at) = ended_at.max(deprovisioned_at)
                && at >= since
            {
                departures.push(UserDeparture {
                    user: user.clone(),
                    at,
                });
            }
        }
        departures.sort_by_key(|departure| Reverse((departure.at, departure.user.id)));
        Ok(departures)
    }
}
