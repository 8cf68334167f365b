//! Another version of a package that a server's command names, and the return to a former command.

use serde_json::json;
use troupe_protocol::server::manifest::{META_IMPORTED, META_IMPORTED_PACKAGE};
use troupe_protocol::server::{
    Deployment, FormerCommand, RawJson, SandboxChange, ServerEntry, ServerJson, Transport,
};

use super::{Replacement, differences};
use crate::error::RegistryError;
use crate::package_locks::runner_of;
use crate::process;
use crate::state::Installation;

const VERSION_CHARS_MAX: usize = 100;
/// The audit log has the earlier ones.
const DEPLOYMENTS_MAX: usize = 10;

impl Replacement {
    /// Names this version in the command of a sandboxed package.
    ///
    /// # Errors
    /// When the text is not one exact version, or a permission is invalid.
    pub fn with_version(
        server: &ServerEntry,
        version: &str,
        sandbox: Option<&SandboxChange>,
    ) -> Result<Self, RegistryError> {
        let invalid = || {
            RegistryError::field(
                "version",
                "must be one exact version of the package, such as 1.2.3",
            )
        };
        let is_plain = version
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || ".+-_!".contains(c));
        if !is_plain || version.len() > VERSION_CHARS_MAX {
            return Err(invalid());
        }
        let runner = runner_of(&server.operation).ok_or_else(invalid)?;
        let package = runner.package_in_version(version).ok_or_else(invalid)?;
        let mut installation = Installation::of_server(server, server.revision);
        if let Some(Transport::Stdio { args, .. }) = &mut installation.operation.transport {
            *args = runner.args_with_package(args, &package).ok_or_else(invalid)?;
        }
        if runner_of(&installation.operation).is_none_or(|new| new.pinned_version().is_none()) {
            return Err(invalid());
        }
        // Otherwise the next import of the unchanged file would take the upgrade back.
        let meta = &mut installation.manifest.meta;
        if meta.contains_key(META_IMPORTED) && !meta.contains_key(META_IMPORTED_PACKAGE) {
            let imported = RawJson::from_value(&json!(runner.packages.first()));
            meta.insert(META_IMPORTED_PACKAGE.to_owned(), imported);
        }
        Self::of_package(server, installation, sandbox)
    }

    /// Runs another command line, which names other code of a deployed server.
    ///
    /// # Errors
    /// When the server has no sandbox.
    pub fn with_deployment(
        server: &ServerEntry,
        line: (String, Vec<String>),
        deployment: Deployment,
    ) -> Result<Self, RegistryError> {
        let mut installation = Installation::of_server(server, server.revision);
        let operation = &mut installation.operation;
        if let Some(Transport::Stdio { command, args, .. }) = &mut operation.transport {
            (*command, *args) = line;
        }
        operation.deployments.insert(0, deployment);
        operation.deployments.truncate(DEPLOYMENTS_MAX);
        Self::of_package(server, installation, None)
    }

    /// Returns to a command. `manifest` is that of its catalogue entry, if the server still has it.
    ///
    /// # Errors
    /// When a permission is invalid.
    pub fn with_former_command(
        server: &ServerEntry,
        former: &FormerCommand,
        manifest: Option<&ServerJson>,
        sandbox: Option<&SandboxChange>,
    ) -> Result<Self, RegistryError> {
        let mut installation = Installation::of_server(server, server.revision);
        let operation = &mut installation.operation;
        if let Some(Transport::Stdio { command, args, .. }) = &mut operation.transport {
            command.clone_from(&former.command);
            args.clone_from(&former.args);
        }
        match (&mut operation.origin, former.installed.as_ref().zip(manifest)) {
            (Some(origin), Some((installed, manifest))) => {
                origin.installed = installed.clone();
                origin.previous = None;
                installation.manifest = manifest.clone();
            }
            // The entry would name another version than the command.
            (origin, _) => *origin = None,
        }
        Self::of_package(server, installation, sandbox)
    }

    fn of_package(
        server: &ServerEntry,
        mut installation: Installation,
        sandbox: Option<&SandboxChange>,
    ) -> Result<Self, RegistryError> {
        process::change(&mut installation.operation, sandbox, None)?;
        if installation.operation.sandbox.is_none() {
            let detail = "must be on, because the test and the undo of a package need it";
            return Err(RegistryError::field("sandbox", detail));
        }
        let report = differences(&server.operation, &installation.operation);
        Ok(Self {
            installation,
            report,
            has_other_recipient: false,
        })
    }
}
