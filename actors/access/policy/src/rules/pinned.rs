//! Callers that are named outside access rules. Pure.
//!
//! A rule prevents the removal of a user or group that it names. A right that any user can give must not, so it holds on to the
//! user, group or key itself: it ends with them, and never passes to a later one of the same name.

use serde::{Deserialize, Serialize};
use troupe_protocol::access::RuleCaller;

use super::caller::Caller;
use super::decision::Policy;

/// A caller, and who had its name when it was named.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedCaller {
    pub caller: RuleCaller,
    /// The ID of the user or key, or the creation time of the group.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    id: String,
}

impl Policy {
    /// Nothing if there is no such user, group or key.
    pub fn pin(&self, caller: RuleCaller) -> Option<PinnedCaller> {
        let id = match &caller {
            RuleCaller::User(name) => self.users().find(|user| user.name == *name)?.id.to_string(),
            RuleCaller::Group(name) => self.groups.get(name)?.created_at.to_string(),
            RuleCaller::Key(name) => self.keys().find(|key| key.name == *name)?.id.to_string(),
            RuleCaller::Everyone | RuleCaller::Role(_) => String::new(),
            RuleCaller::Client(_) => return None,
        };
        Some(PinnedCaller { caller, id })
    }

    /// The caller under its present name, which a link or a restore may have changed. Nothing if it has been removed.
    pub fn present(&self, pinned: &PinnedCaller) -> Option<PinnedCaller> {
        let id = pinned.id.clone();
        let caller = match &pinned.caller {
            RuleCaller::User(_) => RuleCaller::User(self.user(id.parse().ok()?)?.name.clone()),
            RuleCaller::Key(_) => RuleCaller::Key(self.key(id.parse().ok()?)?.name.clone()),
            RuleCaller::Group(name) if self.groups.get(name)?.created_at.to_string() != id => return None,
            unchanged => unchanged.clone(),
        };
        Some(PinnedCaller { caller, id })
    }

    /// Whether the caller is one of these, and has not been revoked or deactivated.
    pub fn is_among(&self, caller: &Caller<'_>, pinned: &[PinnedCaller]) -> bool {
        let mut present = pinned.iter().filter_map(|pinned| self.present(pinned));
        // A client keeps what is shared with the role of its key, which is not its role for rules.
        let own_role = RuleCaller::Role(caller.principal.role);
        present.any(|named| caller.is(&named.caller) || named.caller == own_role)
            && self.lost_right(caller).is_none()
    }

    /// Whether this is a key with restrictions.
    pub fn is_restricted(&self, pinned: &PinnedCaller) -> bool {
        let key = pinned.id.parse().ok().and_then(|id| self.key(id));
        key.is_some_and(|key| !key.scope.is_everything())
    }
}
