//! A table gives a right once. If a command takes it away, only a change of the table gives it again.

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{Role, User, UserPatch};

use super::DirectoryDraft;

/// The rights that a user's table had when it was last applied.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StatedRights {
    /// `None` for the lowest role.
    role: Option<Role>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Whether the table has `is_deactivated = false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    activates: bool,
}

impl DirectoryDraft {
    /// Remembers what a table gives. Returns what it gave before.
    pub(super) fn state_rights(&mut self, name: &str, patch: &UserPatch) -> StatedRights {
        let stated = StatedRights {
            role: patch.role.filter(|role| *role != Role::User),
            groups: patch.groups.clone().unwrap_or_default(),
            activates: patch.is_deactivated == Some(false),
        };
        let former = self.rights_in_files.remove(name);
        if stated != StatedRights::default() {
            self.rights_in_files.insert(name.to_owned(), stated);
        }
        former.unwrap_or_default()
    }

    /// The change that a table asks for, without the rights that it gave before and that the user has lost since.
    pub(super) fn without_lost_rights(&mut self, known: &User, mut patch: UserPatch) -> UserPatch {
        let name = &known.name;
        let former = self.state_rights(name, &patch);
        if let Some(role) = patch.role
            && known.role < role
            && former.role.is_some_and(|former| role <= former)
        {
            patch.role = None;
            self.notes.push(format!(
                "users.{name}: the role stays {}, because it was lowered outside the files; write that role in the \
                 table, or run `troupe user role {name:?} {role}`",
                known.role
            ));
        }
        if let Some(groups) = &mut patch.groups {
            let has_left =
                |group: &mut String| former.groups.contains(group) && !known.groups.contains(group);
            for group in groups.extract_if(.., has_left) {
                self.notes.push(format!(
                    "users.{name}: the user stays out of {group}, because the membership was ended outside the \
                     files; remove the group from the table, or run `troupe group join {group:?} {name:?}`"
                ));
            }
        }
        if known.is_deactivated && patch.is_deactivated == Some(false) && former.activates {
            patch.is_deactivated = None;
            self.notes.push(format!(
                "users.{name}: the user was deactivated outside the files, and stays so until `troupe user activate {name:?}`"
            ));
        }
        patch
    }
}
