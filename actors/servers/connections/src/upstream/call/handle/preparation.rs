//! Makes this node ready for a server that may move here.

use std::sync::Arc;
use std::time::Duration;

use troupe_outbound::UpstreamError;
use troupe_protocol::server::{Operation, ServerName};
use troupe_runtime::blocking;
use troupe_runtime::{Deadline, boxed_future};

use super::UpstreamsHandle;
use crate::upstream::transport::endpoint::ResolvedEndpoint;
use crate::upstream::transport::resolution;
use crate::upstream::transport::stdio::preparation;
use crate::upstream::transport::stdio::sandboxed::{LockedVersions, latest_release, locked_versions};
use troupe_packages::installation::PackageRelease;
use troupe_processes::environment::inherited_passwords;
use troupe_processes::process::SpawnError;
use troupe_server_log::LogRing;

const SECRETS_TIMEOUT: Duration = Duration::from_secs(30);
const INSTALL_TIMEOUT: Duration = Duration::from_secs(600);
const REGISTRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Installs and inspects the packages of servers.
#[derive(Clone, Copy)]
pub struct ServerPackages<'a> {
    pub(in crate::upstream) upstreams: &'a UpstreamsHandle,
}

impl ServerPackages<'_> {
    /// Installs on this node what a start of the server would install, without starting it. Cancel-safe.
    ///
    /// # Errors
    /// When the server is not registered, a secret is not available, or the installation fails or takes ten minutes.
    #[boxed_future]
    pub async fn install(&self, name: &ServerName) -> Result<(), UpstreamError> {
        let pool = &self.upstreams.connection_pool;
        let Some(endpoint) = self.endpoint_to_install(name).await? else {
            return Ok(());
        };
        let options = pool.servers.connect_options(name);
        let log = log_for(&endpoint);
        let installing = Box::pin(preparation::install(
            name,
            &endpoint,
            &options,
            &pool.settings,
            &log,
        ));
        let error = match tokio::time::timeout(INSTALL_TIMEOUT, installing).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error,
            Err(_) => SpawnError::Packages(format!("not finished within {} s", INSTALL_TIMEOUT.as_secs())),
        };
        Err(UpstreamError::Unreachable {
            server: name.clone(),
            reason: error.to_failure().map_server_text(|text| log.clean(&text)).into(),
        })
    }

    /// Asks the registry of a sandboxed server's package for its latest version.
    ///
    /// # Errors
    /// Why there is no answer, for administrators.
    #[boxed_future]
    pub async fn latest_release(&self, name: &ServerName) -> Result<PackageRelease, String> {
        let endpoint = self
            .endpoint_to_install(name)
            .await
            .map_err(|error| error.to_string())?;
        let endpoint = endpoint.ok_or("its installation needs a personal account")?;
        let line = preparation::command_line(&endpoint).ok_or("it has no command")?;
        let log = log_for(&endpoint);
        let asking = Box::pin(latest_release(
            &line,
            &self.upstreams.connection_pool.settings,
            &log,
        ));
        match tokio::time::timeout(REGISTRY_TIMEOUT, asking).await {
            Ok(answer) => answer.map_err(|reason| log.clean(&reason)),
            Err(_) => Err(format!("no answer within {} s", REGISTRY_TIMEOUT.as_secs())),
        }
    }

    async fn endpoint_to_install(
        &self,
        name: &ServerName,
    ) -> Result<Option<ResolvedEndpoint>, UpstreamError> {
        let pool = &self.upstreams.connection_pool;
        let Some(server) = pool.servers.find(name) else {
            return Err(UpstreamError::NotFound(name.clone()));
        };
        let is_sandboxed = pool.servers.connect_options(name).sandbox.is_some();
        let Some(transport) = server
            .transport
            .and_then(|all| preparation::to_install(all, is_sandboxed))
        else {
            return Ok(None);
        };
        let deadline = Deadline::within(SECRETS_TIMEOUT);
        let resolved = resolution::resolve(name, &transport, &*pool.secrets, &pool.bearers, deadline).await;
        resolved.map(Some).map_err(|failure| UpstreamError::Secret {
            server: name.clone(),
            reason: failure.reason,
            code: failure.code,
        })
    }

    /// The versions with which a sandboxed server has answered under these settings, also in a test.
    #[boxed_future]
    pub async fn locked_versions(&self, name: &ServerName, operation: &Operation) -> Option<LockedVersions> {
        locked_versions(name, operation, &self.upstreams.connection_pool.settings).await
    }

    /// How old the releases must be that a new installation gets.
    pub fn library_age_min(self) -> Duration {
        self.upstreams.connection_pool.settings.library_age_min
    }

    /// Why this node cannot run the server's command, as a phrase that every user may read. `None` if nothing speaks against it.
    /// Has no timeout: it waits for the trial of the sandbox, and for a file system that hangs.
    #[boxed_future]
    pub async fn cannot_run(&self, name: &ServerName) -> Option<String> {
        let transport = self.upstreams.connection_pool.servers.find(name)?.transport?;
        if !crate::upstream::transport::endpoint::is_process(&transport) {
            return None;
        }
        let sandbox = self
            .upstreams
            .connection_pool
            .servers
            .connect_options(name)
            .sandbox;
        if let Some(sandbox) = &sandbox {
            let files = self.upstreams.connection_pool.settings.server_files.as_deref();
            // The launcher tries the sandbox once, and remembers the result.
            let (Some(files), Ok(support)) = (files, self.upstreams.sandboxes().support().await) else {
                return Some("the sandbox is not available".to_owned());
            };
            if !sandbox.allow_hosts.is_empty() && !files.launcher.can_allow_hosts(support) {
                return Some("the sandbox cannot enforce the allowed hosts".to_owned());
            }
        }
        let checking = blocking(move || preparation::missing(&transport, sandbox.as_ref()));
        checking.await.ok()?
    }
}

/// The server's own log belongs to its process, which may be running.
fn log_for(endpoint: &ResolvedEndpoint) -> Arc<LogRing> {
    let log = Arc::new(LogRing::default());
    log.redact(endpoint.secrets().chain(inherited_passwords()));
    log.redact_credentials(endpoint.credentials());
    log
}
