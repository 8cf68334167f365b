//! Installs servers. Each is tested before it is saved; a failure leaves nothing behind.

use std::collections::BTreeSet;
use std::path::PathBuf;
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
use troupe_protocol::server::{Audience, ClearText, Sandbox, ServerEntry, ServerJson, ServerName, Transport};
use troupe_registry::proposal::{EnteredValues, SandboxLimits};
use troupe_registry::sandbox_warnings::{about_arguments, about_hosts};
use troupe_registry::{AccompanyingRecords, Installation, RegistryError, recipe, server_data};
use troupe_runtime::{blocking, clock};

use crate::{CatalogError, Catalogs, PACKAGE_RECIPES};

const INSTALLATIONS_AT_ONCE_MAX: usize = 16;

/// A server that was installed.
pub struct InstalledServer {
    pub name: ServerName,
    /// The folder on this node in which it keeps its data without the sandbox.
    pub data_folder: Option<PathBuf>,
    /// The identities of those who have requested the entry.
    pub requesters: Vec<String>,
}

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

async fn examined_for(limits: SandboxLimits, entered: EnteredValues) -> EnteredValues {
    let examining = blocking(move || {
        // Their first use reads the built-in catalogue.
        let recipes = if entered.has_package() {
            PACKAGE_RECIPES.as_slice()
        } else {
            &[]
        };
        entered.examined(&limits, recipes)
    });
    examining.await.unwrap_or_default()
}

fn no_data_folder(error: std::io::Error) -> CatalogError {
    not_installable(format!("cannot create a folder for the server's data: {error}"))
}

/// Why a server did not start, without its name.
pub(super) fn reason_of(error: UpstreamError) -> String {
    match error {
        UpstreamError::Unreachable { reason, .. } | UpstreamError::Secret { reason, .. } => {
            reason.to_string()
        }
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
        let sandboxes = self.catalogs.parts.upstreams.sandboxes();
        SandboxLimits {
            data: self.catalogs.parts.store.folder().to_owned(),
            can_allow_hosts: sandboxes.can_allow_hosts().await,
            namespace_remedies: sandboxes.namespace_remedies().await,
        }
    }

    /// Finds out which permissions this node can give to the values.
    pub(super) async fn examined(&self, entered: EnteredValues) -> EnteredValues {
        let limits = self.sandbox_limits().await;
        examined_for(limits, entered).await
    }

    /// The permissions that values propose beyond those of a server's sandbox, if it has one.
    pub async fn proposal(&self, entered: EnteredValues, granted: Option<&Sandbox>) -> Option<Sandbox> {
        let granted = granted?;
        self.examined(entered).await.proposal(granted)
    }

    /// What a server lacks because of its sandbox, or its lack of one. `entered` has the values of the request that added it.
    pub async fn sandbox_warnings(&self, server: &ServerEntry, entered: EnteredValues) -> Vec<String> {
        let operation = &server.operation;
        let Some(Transport::Stdio {
            command,
            args,
            cwd,
            env,
        }) = &operation.transport
        else {
            return Vec::new();
        };
        let names = env.keys().map(|name| (name.clone(), ClearText::from("")));
        let stored = EnteredValues::of_command(command, args, cwd.as_deref(), names.collect());
        let stored = examined_for(SandboxLimits::default(), stored).await;
        let mut warnings = Vec::from_iter(about_arguments(&server.name, operation, &stored));
        let Some(granted) = &operation.sandbox else {
            return warnings;
        };
        let limits = self.sandbox_limits().await;
        let entered = examined_for(limits.clone(), entered).await;
        warnings.extend(about_hosts(&server.name, granted, &entered, &limits));
        warnings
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
        accompanying: AccompanyingRecords,
        by: &Principal,
    ) -> Result<InstalledServer, CatalogError> {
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
        let is_unconfined = request
            .sandbox
            .as_ref()
            .is_some_and(|change| change.enabled == Some(false));
        let mut manifest = ServerJson::clone(&found.manifest);
        let mut data_folder = None;
        if is_unconfined {
            manifest = recipe::without_sandbox(&manifest);
            let own = server_data::new_folder(self.catalogs.parts.store.folder(), &name, clock::now());
            data_folder = Some(std::path::absolute(own).map_err(no_data_folder)?);
        }
        let mut request = request.clone();
        if !recipe::complete_request(&manifest, &mut request, data_folder.as_deref()) {
            data_folder = None;
        }
        let entered = EnteredValues::new(&request.values, &request.env, &request.args);
        let entered = self.examined(entered).await;
        let mut installation = Installation::new(
            (&found.entry.catalog, &manifest),
            query.via.as_deref(),
            name.clone(),
            (&request, &entered),
            &by.name,
        )?;
        installation.operation.libraries.as_of = installation.tested_at();
        installation.accompanying = accompanying;
        if let Some(folder) = &data_folder {
            tokio::fs::create_dir_all(folder).await.map_err(no_data_folder)?;
        }
        if let Err(error) = self.test_new(&installation).await {
            if let Some(folder) = &data_folder {
                // What is left has only the files of the test.
                let _ = tokio::fs::remove_dir_all(folder).await;
            }
            return Err(error);
        }
        self.catalogs.parts.registry.install(installation).await?;
        let decided = self
            .catalogs
            .requests
            .decide(
                &found.entry.name,
                Some(found.entry.catalog.as_str()),
                InstallRequestState::Approved,
            )
            .await;
        let requesters = decided.unwrap_or_else(|error| {
            tracing::warn!(server = %name, %error, "cannot mark the requests for an installed server as approved");
            Vec::new()
        });
        Ok(InstalledServer {
            name,
            data_folder,
            requesters,
        })
    }

    pub(super) async fn test_new(&self, installation: &Installation) -> Result<(), CatalogError> {
        let mut verdict = self.test(installation, TestFiles::Empty).await?;
        if let TestVerdict::MayChangePaths(_) = verdict {
            verdict = self.test(installation, TestFiles::FirstStart).await?;
        }
        if let TestVerdict::Failed(reason, refusal) = verdict {
            return Err(not_installable(format!(
                "the server failed its test, and nothing was saved: {reason}"
            ))
            .with_refusal(refusal));
        }
        Ok(())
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
