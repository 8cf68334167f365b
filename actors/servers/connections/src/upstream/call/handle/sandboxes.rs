//! What the sandboxes of servers have refused, for administrators.

use troupe_processes::confined::{self, ConfinementObstacle};
use troupe_protocol::access::Principal;
use troupe_protocol::sandbox::{Restriction, SandboxRefusal};
use troupe_protocol::server::Sandbox;
use troupe_protocol::server::SandboxSupport;
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;
use troupe_sandbox::ConfinementMeans;

use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::refusals::with_remedy;

/// What this node's sandboxes can do, and what they have refused.
#[derive(Clone, Copy)]
pub struct ServerSandboxes<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl ServerSandboxes<'_> {
    /// The refusals of a server's shared processes, and of the principal's own on this node, that these permissions do not lift.
    pub fn refusals(
        self,
        server: &ServerName,
        principal: &Principal,
        allowed: &Sandbox,
    ) -> Vec<SandboxRefusal> {
        let mut logs = self.connection_pool.logs.private_logs(server, principal);
        logs.push(self.connection_pool.logs.of(server));
        // Another node has other paths.
        let runs_here = self.connection_pool.pooled_server(server).is_some();
        let mut current = Vec::new();
        for refusal in logs.iter().flat_map(|log| log.refusals()) {
            if runs_here && refusal.is_outdated() {
                continue;
            }
            let shown = with_remedy(server, &refusal);
            if !refusal.is_lifted_by(allowed) && !current.contains(&shown) {
                current.push(shown);
            }
        }
        current
    }

    /// Why this node cannot keep its secrets from a command without a sandbox.
    pub async fn confinement_obstacle(self, command: &str) -> Option<ConfinementObstacle> {
        confined::obstacle_of(command, self.connection_pool.settings.server_files.as_ref()?).await
    }

    /// How this node keeps its secrets from commands without a sandbox.
    pub async fn confinement(self) -> Option<Restriction> {
        let files = self.connection_pool.settings.server_files.as_ref()?;
        Some(ConfinementMeans::restriction(
            files.launcher.confiner.means().await,
        ))
    }

    /// Whether a sandbox on this node can have allowed hosts.
    pub async fn can_allow_hosts(self) -> bool {
        let support = self.support().await;
        match (&self.connection_pool.settings.server_files, support) {
            (Some(files), Ok(support)) => files.launcher.can_allow_hosts(support),
            _ => false,
        }
    }

    /// What an administrator can do if this node's sandbox has no namespaces.
    pub async fn namespace_remedies(self) -> Option<String> {
        let files = self.connection_pool.settings.server_files.as_ref()?;
        files.launcher.namespace_remedies().await
    }

    /// The means of isolation on this node, or why it has no sandbox.
    pub async fn support(self) -> Result<SandboxSupport, String> {
        let files = self.connection_pool.settings.server_files.as_ref();
        files
            .ok_or("this node has no folder for sandboxes")?
            .launcher
            .support()
            .await
    }
}
