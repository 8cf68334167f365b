//! Only administrators call a process that can read the node's secrets.
//!
//! The rules say in advance whether a process needs confinement. The check of each call decides, because rules change and the
//! process's node may see them later than the caller's.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_outbound::UpstreamError;
use troupe_processes::confined::{CommandCallers, SecretExposure};
use troupe_protocol::error::Code;
use troupe_runtime::Deadline;

use super::PooledServer;
use super::messages::UpstreamMessage;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::dormant::is_recorded;

impl PooledServer {
    /// Who may call the next process.
    pub fn callers(&self) -> CommandCallers {
        if self.config.options.lock().unconfined {
            CommandCallers::Trusted
        } else if self.processes.has_other_callers.load(Ordering::Relaxed) || self.gate.is_shared(&self.name)
        {
            CommandCallers::Anybody
        } else {
            CommandCallers::Administrators
        }
    }

    /// Why the call with this ID must not go over the connection. Lists say nothing of the node.
    pub(super) fn exposure_to<'a>(
        &self,
        connection: &'a Connection,
        id: u64,
        method: &str,
    ) -> Option<&'a SecretExposure> {
        let exposure = connection.exposure()?;
        if is_recorded(method) {
            return None;
        }
        let principal = self.calls.principal_of(id)?;
        (!self.gate.acts_for_admin(&principal)).then_some(exposure)
    }

    /// Has a confined process replace this one, or refuses the call.
    pub(super) async fn end_exposure(
        self: &Arc<Self>,
        connection: &Connection,
        exposure: &SecretExposure,
        what: &str,
        deadline: Deadline,
    ) -> Result<(), UpstreamError> {
        let server = &self.name;
        let refusal = |reason: String, code| UpstreamError::Held {
            server: server.clone(),
            what: what.to_owned(),
            reason,
            code,
            approval: None,
        };
        if let SecretExposure::Unavoidable(obstacle) = exposure {
            let reason = format!(
                "only administrators may call this command, because it can read the node's secrets: {obstacle}. To let others call \
                 it nonetheless, an administrator can run `troupe server set {server} --unconfined`"
            );
            return Err(refusal(reason, Code::AccessDenied));
        }
        self.processes.has_other_callers.store(true, Ordering::Relaxed);
        let connection = connection.connection_context.connection;
        let replaced = self.mailbox.ask(
            |reply| UpstreamMessage::ConfinementNeeded(connection, reply),
            deadline,
        );
        let failed = |error| {
            refusal(
                format!("its process cannot be confined now ({error}); retry"),
                Code::UpstreamUnreachable,
            )
        };
        replaced.await.map_err(failed)
    }
}
