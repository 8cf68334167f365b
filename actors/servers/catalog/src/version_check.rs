//! Compares all servers with their catalogues, and sandboxed packages with their registries. Only an administrator's request does.

use std::sync::Arc;

use futures::StreamExt;
use troupe_protocol::server::catalog::{OutdatedServer, VersionCheck};
use troupe_protocol::server::{OfficialStatus, ServerEntry};
use troupe_registry::is_downgrade;
use troupe_registry::package_locks::runner_of;

use crate::Catalogs;

/// Each question starts npm or uv.
const QUESTIONS_AT_ONCE_MAX: usize = 4;

/// Why a server's version cannot be compared.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnknownVersion {
    #[error(
        "only a server from a catalogue, or a package that npx or uvx runs in the sandbox, has a version that Troupe manages"
    )]
    NoPackage,
    #[error("the package is named by a URL, a path or an alias, so no registry has its versions")]
    NoRegistry,
    #[error("it runs deployed code, and gets a new version with `troupe server deploy`")]
    Deployed,
    #[error("the server has not answered with its present package; see `troupe server list`")]
    NotInstalled,
    #[error("the package's registry did not answer: {0}")]
    NoAnswer(String),
}

/// The name of the package whose registry knows a server's versions.
pub(super) fn package_of(server: &ServerEntry) -> Result<String, UnknownVersion> {
    let runner = runner_of(&server.operation).ok_or(UnknownVersion::NoPackage)?;
    if runner.project().is_some() {
        return Err(UnknownVersion::Deployed);
    }
    let name = runner.registry_package().ok_or(UnknownVersion::NoRegistry)?;
    Ok(name.to_owned())
}

impl Catalogs {
    /// The outdated servers, and those about which nothing is known.
    pub async fn check_versions(self: &Arc<Self>) -> VersionCheck {
        let mut check = VersionCheck {
            outdated: self.outdated(),
            ..VersionCheck::default()
        };
        for (catalog, servers) in self.without_catalog() {
            let reason = format!("catalogue {catalog} is missing or not read yet");
            check.unchecked.insert(reason, servers);
        }
        let mut questions = Vec::new();
        for server in self.parts.registry.view().entries() {
            if server.operation.origin.is_none() && server.operation.transport.is_some() {
                let catalogs = Arc::clone(self);
                let server = Arc::clone(server);
                questions.push(async move { (catalogs.compare_package(&server).await, server) });
            }
        }
        let mut answers = futures::stream::iter(questions).buffered(QUESTIONS_AT_ONCE_MAX);
        while let Some((answer, server)) = answers.next().await {
            match answer {
                Ok(outdated) => check.outdated.extend(outdated),
                Err(reason) => {
                    let servers = check.unchecked.entry(reason.to_string()).or_default();
                    servers.push(server.name.clone());
                }
            }
        }
        check.outdated.sort_by(|a, b| a.server.cmp(&b.server));
        check
    }

    /// The version with which a sandboxed package has answered, or else the one that its command names.
    pub(super) fn package_version(&self, server: &ServerEntry) -> Option<String> {
        let installed = self.parts.registry.installed_package(server);
        let named = || Some(runner_of(&server.operation)?.pinned_version()?.to_owned());
        installed.and_then(|package| package.version).or_else(named)
    }

    async fn compare_package(&self, server: &ServerEntry) -> Result<Option<OutdatedServer>, UnknownVersion> {
        let package = package_of(server)?;
        if !self.parts.registry.has_answered(server) {
            return Err(UnknownVersion::NotInstalled);
        }
        let version = self.package_version(server).ok_or(UnknownVersion::NotInstalled)?;
        let latest = self.parts.upstreams.packages().latest_release(&server.name).await;
        let latest = latest.map_err(UnknownVersion::NoAnswer)?.version;
        let is_outdated = latest != version && !is_downgrade(&version, &latest);
        Ok(is_outdated.then(|| OutdatedServer {
            server: server.name.clone(),
            entry: package,
            version,
            status: OfficialStatus::Active,
            latest: Some(latest),
        }))
    }
}
