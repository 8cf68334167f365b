//! Screens in erasures.

use troupe_policy::data_owner::{DataOwner, LocalErasure, MaintenanceStep, failed};
use troupe_protocol::access::{Principal, Role};

use crate::GlazyrHandle;

impl DataOwner for GlazyrHandle {
    fn erase_local<'a>(&'a self, local: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        Box::pin(async {
            if local.spared_from.is_none() {
                for user in local.erasure.users() {
                    self.forget(&Principal::of_user("", Role::User, user))
                        .await
                        .map_err(failed)?;
                }
            }
            Ok(true)
        })
    }
}
