//! What an administrator adds to an entry, at its installation or later.
//!
//! Corrections have no record of their own: they are the difference between a server and its entry.

use std::collections::BTreeMap;

use troupe_protocol::server::catalog::Install;
use troupe_protocol::server::{ServerEntry, Transport};

use super::bare_transport;
use super::distribution::{Distribution, REMOTE};
use crate::draft::derive::SuppliedValues;
use crate::draft::{DraftValue, DraftValues, draft_values};
use crate::error::RegistryError;

#[derive(Default)]
pub(super) struct Corrections {
    /// Variables or headers, which take precedence over the entry's.
    pub values: DraftValues,
    /// Arguments after the entry's.
    pub args: Vec<String>,
    pub cwd: Option<String>,
}

impl Corrections {
    pub fn of_request(request: &Install, distribution: &Distribution) -> Result<Self, RegistryError> {
        if distribution.via == REMOTE && !(request.env.is_empty() && request.args.is_empty()) {
            let reason = "a remote server has no variables or arguments; set its inputs with --set, or choose a \
                          package with --via";
            return Err(RegistryError::NotInstallable(reason.to_owned()));
        }
        Ok(Self {
            values: draft_values("env", request.env.clone())?,
            args: request.args.clone(),
            cwd: None,
        })
    }

    /// The corrections of a server that was installed from this distribution with these values. Fails for any other change of
    /// the command or URL, which another version would lose.
    pub fn of_server(
        server: &ServerEntry,
        distribution: &Distribution,
        values: &BTreeMap<String, String>,
    ) -> Result<Self, RegistryError> {
        let mut corrections = Self::default();
        let planned = bare_transport(distribution, values, &SuppliedValues::default());
        let Some(current) = &server.operation.transport else {
            return Ok(corrections);
        };
        let Some(planned) = planned else {
            return Ok(corrections);
        };
        for (name, value) in current.templates() {
            if !planned.templates().any(|planned| planned == (name, value)) {
                let value = DraftValue::Keep(value.clone());
                corrections.values.insert(name.to_owned(), value);
            }
        }
        // The command line of a container names the variables that it had at the installation.
        let mut named = SuppliedValues::default();
        if let Transport::Stdio { args, .. } = current {
            named.env.clone_from(&corrections.values);
            named.env.retain(|name, _| args.contains(name));
        }
        let remedy = match bare_transport(distribution, values, &named).unwrap_or(planned) {
            Transport::Stdio {
                command: program,
                args: fixed,
                ..
            } => {
                if let Transport::Stdio {
                    command, args, cwd, ..
                } = current
                    && *command == program
                    && let Some(added) = args.strip_prefix(fixed.as_slice())
                {
                    corrections.args = added.to_vec();
                    corrections.cwd = cwd.clone();
                    return Ok(corrections);
                }
                let words = shlex::try_join(fixed.iter().map(String::as_str)).unwrap_or_default();
                format!("-- {program} {words}` with your own arguments at the end")
            }
            Transport::StreamableHttp { url: fixed, .. } | Transport::Sse { url: fixed, .. } => {
                if let Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. } = current
                    && *url == fixed
                {
                    return Ok(corrections);
                }
                format!("--url {}`", shlex::try_quote(&fixed).unwrap_or_default())
            }
            Transport::OpenApi { .. } | Transport::Grpc { .. } => return Ok(corrections),
        };
        Err(RegistryError::NotInstallable(format!(
            "the command or URL of {name} was changed, and another version would lose the change. Run `troupe \
             server set {name} {remedy}, and retry",
            name = server.name
        )))
    }
}
