//! Deploys a team's project: stores its code, and then installs or upgrades its server, each with its test.

use std::collections::HashSet;
use std::sync::Arc;

use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use troupe_outbound::runner::PackageRunner;
use troupe_packages::project::{ProjectArchive, ProjectStore};
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::server::catalog::{Upgrade, UpgradeReport};
use troupe_protocol::server::deployment::{PROJECT_BYTES_MAX, short_code};
use troupe_protocol::server::{DeployRequest, Deployment, NewServer, ServerEntry, ServerName, Sharing};
use troupe_registry::Installation;
use troupe_runtime::{blocking, clock};

use crate::installer::{CatalogInstaller, not_installable};
use crate::upgrade::{StoredProject, UpgradeTarget};
use crate::{CatalogError, Catalogs};

impl CatalogInstaller {
    /// Makes the server run this code, or creates it. `server` is the entry for which the caller's right was checked.
    ///
    /// # Errors
    /// What is wrong with the project, or why it failed its test. The server is as before then, unless the error says otherwise.
    pub async fn deploy(
        self: &Arc<Self>,
        name: &ServerName,
        server: Option<Arc<ServerEntry>>,
        mut request: DeployRequest,
        by: &str,
    ) -> Result<UpgradeReport, CatalogError> {
        if self.catalogs.parts.cluster.membership().format() < ClusterFormat::V7 {
            return Err(not_installable(
                "a deploy needs this release on all nodes; finish the upgrade first".to_owned(),
            ));
        }
        let claim = self.claim(name)?;
        let archive = std::mem::take(&mut request.archive);
        let Some(server) = server else {
            let project = self.store(archive, request.command.clone(), by).await?;
            return self.create(name, project, request).await;
        };
        if !request.env.is_empty() || request.sandbox.is_some() {
            return Err(CatalogError::Invalid(format!(
                "server {name} exists, and a deploy changes only its code; an administrator changes variables and permissions \
                 with `troupe server set {name}`"
            )));
        }
        if request.command.is_empty() {
            let code = PackageRunner::project_of(server.operation.transport.as_ref());
            let mut deployments = server.operation.deployments.iter();
            let present = deployments.find(|deployment| Some(&deployment.code) == code.as_ref());
            request
                .command
                .extend(present.into_iter().flat_map(|present| present.command.clone()));
        }
        let project = self.store(archive, request.command, by).await?;
        self.check_changes_show(&server, &project.deployment.code).await?;
        let target = UpgradeTarget {
            request: &Upgrade::default(),
            project: Some(&project),
            setup_source: None,
        };
        self.replace(claim, &server, target).await
    }

    /// Refuses code with a changed file that the server would not see.
    async fn check_changes_show(&self, server: &ServerEntry, code: &str) -> Result<(), CatalogError> {
        let homes = self.catalogs.parts.placement.snapshots(server);
        let private = homes.and_then(|homes| homes.shared_home(None));
        let Some((runner, private)) =
            PackageRunner::of_transport(server.operation.transport.as_ref()).zip(private)
        else {
            return Ok(());
        };
        let projects = self.catalogs.projects();
        // A deploy is also the remedy for lost code.
        let Ok(former) = projects.read(runner.project().unwrap_or_default()).await else {
            return Ok(());
        };
        let new = projects
            .read(code)
            .await
            .map_err(|error| not_installable(error.to_string()))?;
        let checked = blocking(move || new.check_changes_show(&former, runner.tool, &private)).await;
        let checked = checked.map_err(|error| not_installable(error.to_string()))?;
        checked.map_err(|error| not_installable(format!("{} is unchanged: {error}", server.name)))
    }

    async fn store(
        &self,
        archive: String,
        named: Vec<String>,
        by: &str,
    ) -> Result<StoredProject, CatalogError> {
        let reading = blocking(move || {
            let bytes = STANDARD
                .decode(archive)
                .map_err(|error| format!("`archive` must be Base64: {error}"))?;
            if bytes.len() > PROJECT_BYTES_MAX {
                return Err(format!("the archive has more than {PROJECT_BYTES_MAX} bytes"));
            }
            let bytes = Bytes::from(bytes);
            let plan = ProjectArchive::new(bytes.clone()).plan(&named);
            Ok((bytes, plan.map_err(|error| error.to_string())?, named))
        });
        let read = reading
            .await
            .map_err(|error| not_installable(error.to_string()))?;
        let (bytes, plan, named) = read.map_err(CatalogError::Invalid)?;
        let reference = self.catalogs.parts.blobs.replicas().store(bytes).await?;
        self.catalogs.projects().keep(&reference).await?;
        let code = reference.id.as_str().to_owned();
        Ok(StoredProject {
            line: plan.tool.project_line(&code, &plan.command),
            deployment: Deployment {
                code,
                version: plan.version,
                command: named,
                at: clock::now(),
                by: by.to_owned(),
            },
        })
    }

    async fn create(
        &self,
        name: &ServerName,
        project: StoredProject,
        request: DeployRequest,
    ) -> Result<UpgradeReport, CatalogError> {
        let StoredProject {
            line: (command, args),
            deployment,
        } = project;
        let new = NewServer {
            name: Some(name.to_string()),
            command: Some(command),
            args,
            env: request.env,
            sandbox: Some(request.sandbox.unwrap_or_default()),
            // It learns its caller, and so can keep people apart by itself.
            sharing: Some(Sharing::Shared),
            ..NewServer::default()
        };
        let mut installation = Installation::of_new(new, &deployment.by)?;
        let report = UpgradeReport {
            to: short_code(&deployment.code).to_owned(),
            is_tested: true,
            ..UpgradeReport::default()
        };
        installation.operation.deployments.push(deployment);
        self.test_new(&installation).await?;
        self.catalogs.parts.registry.install(installation).await?;
        Ok(report)
    }
}

impl Catalogs {
    fn projects(&self) -> ProjectStore {
        ProjectStore::new(&self.parts.store, &self.parts.blobs)
    }

    /// Removes the code that neither a server nor its undo has needed for some time.
    pub(crate) async fn tidy_projects(&self) {
        let mut needed = HashSet::new();
        for server in self.parts.registry.view().entries() {
            let operation = &server.operation;
            let former = operation
                .last_upgrade
                .as_ref()
                .and_then(|last| last.former_command.as_ref());
            let former = former.and_then(|former| PackageRunner::of(&former.command, &former.args));
            needed.extend(
                former
                    .as_ref()
                    .and_then(PackageRunner::project)
                    .map(str::to_owned),
            );
            needed.extend(PackageRunner::project_of(operation.transport.as_ref()));
        }
        if let Err(error) = self.projects().tidy(&needed).await {
            tracing::debug!(%error, "cannot remove unused code of deployed servers");
        }
    }
}
