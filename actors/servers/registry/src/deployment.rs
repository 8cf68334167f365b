//! The settings of a server that runs a deployed project.

use troupe_outbound::runner::PackageRunner;
use troupe_protocol::server::{Operation, Transport};

use crate::error::RegistryError;

fn is_deployed(operation: &Operation) -> bool {
    PackageRunner::project_of(operation.transport.as_ref()).is_some()
}

/// Checks an operation that has its final transport and sandbox, and sets the owners' grant.
pub(crate) fn change(operation: &mut Operation, owners_deploy: Option<bool>) -> Result<(), RegistryError> {
    if !is_deployed(operation) {
        operation.owners_deploy = false;
        operation.deployments.clear();
        return match owners_deploy {
            Some(true) => Err(RegistryError::field(
                "owners_deploy",
                "can be set only for a deployed server",
            )),
            _ => Ok(()),
        };
    }
    if operation.sandbox.is_none() {
        return Err(RegistryError::field(
            "sandbox",
            "must be on for a deployed server",
        ));
    }
    operation.owners_deploy = owners_deploy.unwrap_or(operation.owners_deploy);
    Ok(())
}

/// Deploys decide on a server's code, so the files of a setup take none back.
pub(crate) fn keep_code(wanted: &mut Operation, stored: &Operation) {
    if is_deployed(wanted)
        && is_deployed(stored)
        && let Some(Transport::Stdio { command, args, .. }) = &mut wanted.transport
        && let Some(Transport::Stdio {
            command: present,
            args: present_args,
            ..
        }) = &stored.transport
    {
        command.clone_from(present);
        args.clone_from(present_args);
        wanted.deployments.clone_from(&stored.deployments);
        // The date in the files is that of an earlier deploy.
        wanted.libraries.as_of = None;
    }
}
