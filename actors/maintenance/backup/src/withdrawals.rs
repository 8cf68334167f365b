//! A restore keeps the erasures, revocations and deactivations that followed its backup.
//!
//! The backup does not say which of its records and files are one person's. So an erased user returns deactivated, and is erased again.

use troupe_cluster::log::BackupHeader;
use troupe_identity::access::RestoreFilter;
use troupe_policy::audit::{AuditedAction, BY_RESTORE, ChainHead, NewAuditEvent};
use troupe_policy::data_owner::failed;
use troupe_policy::erasure::Erasure;
use troupe_protocol::access::Principal;
use troupe_protocol::api::KeptWithdrawals;
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;
use troupe_removal::ErasureSubject;
use troupe_runtime::{Deadline, acting};
use troupe_store::replicated::WRITE_TIMEOUT;

use crate::{BackupError, Backups};

impl Backups {
    pub(crate) async fn restore_filter(
        &self,
        origin: &BackupHeader,
        audit_head: Option<ChainHead>,
        by: &Principal,
        undoes_withdrawals: bool,
    ) -> Result<RestoreFilter, BackupError> {
        self.log.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
        let mut withdrawals = self
            .audit_log
            .withdrawals_since(origin.made_at, audit_head)
            .await
            .map_err(failed)?;
        withdrawals.are_complete &= origin.authority == self.authority;
        Ok(self
            .access
            .withdrawals()
            .restore_filter(withdrawals, by, undoes_withdrawals)?)
    }

    pub(crate) async fn erase_again(
        &self,
        filter: RestoreFilter,
        made_at: Timestamp,
        by: &Principal,
    ) -> Result<KeptWithdrawals, BackupError> {
        let afterwards = self
            .audit_log
            .withdrawals_since(made_at, None)
            .await
            .map_err(failed)?;
        let erasing = async {
            AuditedAction::begin(NewAuditEvent::new(by, "cluster.restore", "").detail(BY_RESTORE));
            let (mut kept, mut erased) = filter.finish();
            // Also those who were erased while the restore ran.
            erased.extend(
                afterwards
                    .erased
                    .into_iter()
                    .filter(|user| by.user != Some(*user)),
            );
            for user in erased {
                let subject = match self.removals.subject(&user.to_string()).await {
                    Err(error) if error.code == Code::UserNotFound => ErasureSubject {
                        erasure: Erasure::of(user),
                        user: None,
                    },
                    found => found?,
                };
                let erased = self.removals.erase(subject).await?;
                kept.erased_users.push(erased.pseudonym);
                kept.unfinished_nodes.extend(erased.unfinished_nodes);
            }
            kept.unfinished_nodes.sort();
            kept.unfinished_nodes.dedup();
            Ok(kept)
        };
        acting::within(None, erasing).await
    }
}
