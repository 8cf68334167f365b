//! Documents in compactions and erasures.

use troupe_policy::data_owner::{DataOwner, MaintenanceStep, failed};
use troupe_policy::erasure::Erasure;
use troupe_protocol::access::ErasedUser;
use troupe_runtime::clock;

use crate::DocumentsHandle;

impl DataOwner for DocumentsHandle {
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(async {
            self.remove_expired(clock::now()).await;
            Ok(())
        })
    }

    fn erase<'a>(&'a self, erasure: &'a Erasure, erased: &'a mut ErasedUser) -> MaintenanceStep<'a> {
        Box::pin(async {
            let outcome = self
                .erase_documents(&erasure.identities(), &erasure.pseudonym())
                .await;
            (erased.documents, erased.kept_collections) = outcome.map_err(failed)?;
            Ok(())
        })
    }
}
