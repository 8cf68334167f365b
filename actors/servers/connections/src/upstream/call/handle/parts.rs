//! The parts of [`UpstreamsHandle`] that administer servers, one for each job.

use super::logins::ServerLogins;
use super::placement::LocalServers;
use super::preparation::ServerPackages;
use super::sandboxes::ServerSandboxes;
use super::stored_lists::UpstreamLists;
use super::trials::ConnectionTester;
use crate::upstream::UpstreamsHandle;
use crate::upstream::disclosure::ServerDiagnostics;

impl UpstreamsHandle {
    pub fn logins(&self) -> ServerLogins<'_> {
        ServerLogins {
            connection_pool: &self.connection_pool,
        }
    }

    pub fn local_servers(&self) -> LocalServers<'_> {
        LocalServers {
            connection_pool: &self.connection_pool,
        }
    }

    pub fn packages(&self) -> ServerPackages<'_> {
        ServerPackages { upstreams: self }
    }

    pub fn tester(&self) -> ConnectionTester<'_> {
        ConnectionTester {
            connection_pool: &self.connection_pool,
        }
    }

    pub fn sandboxes(&self) -> ServerSandboxes<'_> {
        ServerSandboxes {
            connection_pool: &self.connection_pool,
        }
    }

    pub fn lists(&self) -> UpstreamLists<'_> {
        UpstreamLists { upstreams: self }
    }

    pub fn diagnostics(&self) -> ServerDiagnostics<'_> {
        ServerDiagnostics {
            connection_pool: &self.connection_pool,
        }
    }
}
