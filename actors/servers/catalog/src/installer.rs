//! Installs servers. Each is tested before it is saved; a failure leaves nothing behind.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use troupe_connections::upstream::PathUse;
use troupe_outbound::{ConnectOptions, FilePersistence, TestFiles, UpstreamError};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::sandbox::SandboxRefusal;
use troupe_protocol::server::catalog::{CatalogEntryDetail, CatalogEntryQuery, Install, InstallRequestState};
use troupe_protocol::server::{Audience, Sandbox, ServerName};
use troupe_registry::proposal::{EnteredValues, SandboxLimits};
use troupe_registry::{Installation, RegistryError};
use troupe_runtime::blocking;

use crate::{CatalogError, Catalogs};

const INSTALLATIONS_AT_ONCE_MAX: usize = 16;

/// The right to install a server of this name. Its end removes the files of a server that was not saved.
pub(super) struct InstallClaim(Arc<CatalogInstaller>, ServerName);

impl Drop for InstallClaim {
    fn drop(&mut self) {
        self.0
            .catalogs
            .parts
            .upstreams
            .tester()
            .remove_unregistered_files(&self.1);
        self.0.installing.lock().remove(&self.1);
    }
}

/// The result of a test.
pub(super) enum TestVerdict {
    Passed(Arc<Vec<ToolDescriptor>>),
    /// The server started only with copies of the paths that it may write.
    ChangesPaths(Arc<Vec<ToolDescriptor>>),
    /// It failed for this reason while those paths were read-only, and they cannot be copied.
    MayChangePaths(String),
    NeedsLogin,
    Failed(String, Option<SandboxRefusal>),
}

pub(super) fn not_installable(reason: String) -> CatalogError {
    RegistryError::NotInstallable(reason).into()
}

/// Why a server did not start, without its name.
pub(super) fn reason_of(error: UpstreamError) -> String {
    match error {
        UpstreamError::Unreachable { reason, .. } | UpstreamError::Secret { reason, .. } => reason,
        error => error.to_string(),
    }
}

/// Installs and upgrades the servers of catalogues.
pub struct CatalogInstaller {
    pub(super) catalogs: Arc<Catalogs>,
    /// The servers that are being installed.
    installing: Mutex<BTreeSet<ServerName>>,
    /// Upgrades that have passed their test. They go on without their caller, who would leave them half done.
    pub(super) switches: Mutex<JoinSet<()>>,
}

impl CatalogInstaller {
    pub fn new(catalogs: Arc<Catalogs>) -> Arc<Self> {
        Arc::new(Self {
            catalogs,
            installing: Mutex::default(),
            switches: Mutex::default(),
        })
    }

    pub(super) fn claim(self: &Arc<Self>, name: &ServerName) -> Result<InstallClaim, CatalogError> {
        let mut installing = self.installing.lock();
        if let Some(other) = installing.first()
            && installing.len() >= INSTALLATIONS_AT_ONCE_MAX
        {
            return Err(CatalogError::Busy(other.clone()));
        }
        if !installing.insert(name.clone()) {
            return Err(CatalogError::Busy(name.clone()));
        }
        Ok(InstallClaim(Arc::clone(self), name.clone()))
    }

    pub(super) async fn installable(
        &self,
        entry: &str,
        query: &CatalogEntryQuery,
    ) -> Result<CatalogEntryDetail, CatalogError> {
        self.catalogs.copies.follow().await;
        let found = self.catalogs.entry(entry, query, Audience::Administrators)?;
        match &found.problem {
            Some(problem) => Err(not_installable(format!(
                "cannot install {} {}: {problem}",
                found.entry.name, found.entry.version
            ))),
            None => Ok(found),
        }
    }

    /// What a sandbox on this node can be allowed.
    pub async fn sandbox_limits(&self) -> SandboxLimits {
        SandboxLimits {
            data: self.catalogs.parts.store.folder().to_owned(),
            can_allow_hosts: self.catalogs.parts.upstreams.sandboxes().can_allow_hosts().await,
        }
    }

    /// Finds out which permissions this node can give to the values.
    pub(super) async fn examined(&self, entered: EnteredValues) -> EnteredValues {
        let limits = self.sandbox_limits().await;
        let examining = blocking(move || entered.examined(&limits));
        examining.await.unwrap_or_default()
    }

    /// The permissions that values propose beyond those of a server's sandbox, if it has one.
    pub async fn proposal(&self, entered: EnteredValues, granted: Option<&Sandbox>) -> Option<Sandbox> {
        let granted = granted?;
        self.examined(entered).await.proposal(granted)
    }

    /// Installs an entry as a new server, and approves the requests for it.
    ///
    /// # Errors
    /// What the entry lacks, or why its server failed the test.
    pub async fn install(
        self: &Arc<Self>,
        entry: &str,
        query: &CatalogEntryQuery,
        request: &Install,
        by: &Principal,
    ) -> Result<ServerName, CatalogError> {
        let found = self.installable(entry, query).await?;
        let name = request
            .name
            .as_deref()
            .or(found.server_name.as_ref().map(ServerName::as_str));
        let name = ServerName::new(name.unwrap_or_default()).map_err(RegistryError::from)?;
        let _claim = self.claim(&name)?;
        if self.catalogs.parts.registry.view().entry(name.as_str()).is_some() {
            return Err(RegistryError::Exists { name }.into());
        }
        let entered = EnteredValues::new(&request.values, &request.env, &request.args);
        let entered = self.examined(entered).await;
        let mut installation = Installation::new(
            (&found.entry.catalog, &found.manifest),
            query.via.as_deref(),
            name.clone(),
            (request, &entered),
            &by.name,
        )?;
        installation.operation.libraries.as_of = installation.tested_at();
        let mut verdict = self.test(&installation, TestFiles::Empty).await?;
        if let TestVerdict::MayChangePaths(_) = verdict {
            verdict = self.test(&installation, TestFiles::FirstStart).await?;
        }
        if let TestVerdict::Failed(reason, refusal) = verdict {
            return Err(not_installable(format!(
                "the server failed its test, and nothing was saved: {reason}"
            ))
            .with_refusal(refusal));
        }
        self.catalogs.parts.registry.install(installation).await?;
        if let Err(error) = self
            .catalogs
            .requests
            .decide(
                &found.entry.name,
                Some(found.entry.catalog.as_str()),
                InstallRequestState::Approved,
            )
            .await
        {
            tracing::warn!(server = %name, %error, "cannot mark the requests for an installed server as approved");
        }
        Ok(name)
    }

    /// Starts or connects to the server, and lists its tools.
    pub(super) async fn test(
        &self,
        installation: &Installation,
        test_files: TestFiles,
    ) -> Result<TestVerdict, CatalogError> {
        let Installation {
            name,
            operation,
            secrets,
            missing,
            ..
        } = installation;
        let complete = if missing.is_empty() {
            operation.transport.as_ref()
        } else {
            None
        };
        let Some(transport) = complete else {
            let options: Vec<_> = missing
                .iter()
                .map(|input| format!("--set {}=VALUE", input.name))
                .collect();
            return Err(not_installable(format!(
                "required inputs have no value; add {}",
                options.join(" ")
            )));
        };
        let options = ConnectOptions {
            file_persistence: FilePersistence::Packages,
            test_files,
            ..ConnectOptions::of(operation)
        };
        let start_timeout = operation.start_timeout_ms.map(Duration::from_millis);
        let trial = self
            .catalogs
            .parts
            .upstreams
            .tester()
            .try_out_unsaved(secrets, name, transport, options, start_timeout)
            .await;
        Ok(match (trial.outcome, trial.path_use) {
            (Ok((_, tools)), PathUse::ChangesThem) => TestVerdict::ChangesPaths(tools),
            (Ok((_, tools)), _) => TestVerdict::Passed(tools),
            (Err(error), _) if matches!(error.code(), Code::UpstreamNeedsLogin | Code::AccountNeeded) => {
                TestVerdict::NeedsLogin
            }
            (Err(error), PathUse::Unknown) => TestVerdict::MayChangePaths(reason_of(error)),
            (Err(error), _) => TestVerdict::Failed(reason_of(error), trial.refusal),
        })
    }
}
