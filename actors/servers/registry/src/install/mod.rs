//! An entry of a catalogue as a server: its transport, secrets and permissions. Pure.

mod distribution;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::catalog::{
    Difference, Install, InstalledVersion, Origin, Setup, SetupInput, Upgrade, UpgradeReport,
};
use troupe_protocol::server::{
    Audience, ClearText, Operation, SandboxChange, ServerEntry, ServerJson, ServerName, Transport,
};

use crate::draft::check::{check_accounts, replace_transport};
use crate::draft::derive::SuppliedValues;
use crate::draft::missing::input_name;
use crate::draft::{DraftValue, seal};
use crate::error::RegistryError;
use crate::import::name_hints;
use crate::process;
use crate::state::Installation;
use distribution::Distribution;

const IDLE_STOP_MS_DEFAULT: u64 = 600_000;

/// A version that takes the place of the installed one.
pub struct Replacement {
    pub installation: Installation,
    /// Without the tools.
    pub report: UpgradeReport,
    /// Whether another host or package would get the server's values.
    pub has_other_recipient: bool,
}

/// The names of the distributions that can be installed, best first.
pub fn distributions(manifest: &ServerJson) -> Vec<String> {
    Distribution::all(manifest)
        .0
        .into_iter()
        .map(|found| found.via)
        .collect()
}

/// What an installation sets up.
///
/// # Errors
/// Why the entry cannot be installed.
pub fn setup(manifest: &ServerJson, via: Option<&str>) -> Result<Setup, String> {
    let distribution = Distribution::choose(manifest, via)?;
    let transport = bare_transport(&distribution, &BTreeMap::new());
    Ok(Setup {
        endpoint: transport
            .map(|transport| Audience::Administrators.endpoint(&transport))
            .unwrap_or_default(),
        has_sandbox: distribution.has_sandbox(),
        inputs: distribution.inputs(),
        via: distribution.via,
    })
}

/// The names that the server of an entry could have, best first.
pub fn server_names(entry: &str) -> impl Iterator<Item = ServerName> {
    let mut names = name_hints(entry);
    // Many entries are called `com.example/mcp`.
    if names[0]
        .split(['-', '_'])
        .all(|word| matches!(word, "mcp" | "server"))
    {
        names.remove(0);
    }
    let numbered: Vec<_> = (2..100).map(|number| format!("{}-{number}", names[0])).collect();
    names
        .into_iter()
        .chain(numbered)
        .filter_map(|name| ServerName::from_any(&name))
        .filter(|name| !name.is_builtin())
}

impl Installation {
    /// A new server.
    ///
    /// # Errors
    /// When the entry cannot be installed, or the request has an invalid value.
    pub fn new(
        (catalog, manifest): (&ServerName, &ServerJson),
        via: Option<&str>,
        name: ServerName,
        request: &Install,
        owner: &str,
    ) -> Result<Self, RegistryError> {
        let distribution = Distribution::choose(manifest, via).map_err(RegistryError::NotInstallable)?;
        let mut installation = Self {
            name,
            operation: Operation {
                enabled: true,
                owner: owner.to_owned(),
                sandbox: Some(Default::default()),
                idle_stop_ms: Some(IDLE_STOP_MS_DEFAULT),
                ..Operation::default()
            },
            secrets: Vec::new(),
            missing: Vec::new(),
            manifest: manifest.clone(),
            replaces_revision: None,
        };
        let installed = installation.fill(
            &distribution,
            BTreeMap::new(),
            &request.values,
            &SuppliedValues::default(),
        )?;
        process::change(
            &mut installation.operation,
            request.sandbox.as_ref(),
            request.idle_stop_ms,
        )?;
        installation.allow_paths(&distribution, &request.values)?;
        installation.operation.origin = Some(Box::new(Origin {
            catalog: catalog.clone(),
            entry: manifest.name.clone(),
            installed,
            previous: None,
        }));
        Ok(installation)
    }

    /// Sets the transport and the secrets. Returns the values to remember.
    fn fill(
        &mut self,
        distribution: &Distribution,
        mut remembered: BTreeMap<String, String>,
        given: &BTreeMap<String, ClearText>,
        supplied: &SuppliedValues,
    ) -> Result<InstalledVersion, RegistryError> {
        let inputs = distribution.inputs();
        for (name, value) in given {
            let input = inputs
                .iter()
                .find(|input| input.name == input_name(name))
                .ok_or_else(|| {
                    let names: Vec<_> = inputs.iter().map(|input| input.name.as_str()).collect();
                    let names = if names.is_empty() {
                        "none".to_owned()
                    } else {
                        names.join(", ")
                    };
                    RegistryError::field(
                        format!("values.{name}"),
                        format!("is not an input of the entry; its inputs: {names}"),
                    )
                })?;
            check_value(input, value)?;
            remembered.insert(input.name.clone(), value.expose().to_owned());
        }
        let mut values = BTreeMap::new();
        for input in &inputs {
            let Some(mut value) = remembered.remove(&input.name).filter(|value| !value.is_empty()) else {
                continue;
            };
            if input.is_secret && !SecretTemplate::is_meant_by(&value) {
                let revision = self.replaces_revision.map(|revision| revision + 1);
                let secret = seal::own_secret_name(&self.name, "input", &input.name, revision)?;
                let reference = SecretTemplate::of_secret(&secret).as_str().to_owned();
                self.secrets
                    .push((secret, std::mem::replace(&mut value, reference).into()));
            }
            values.insert(input.name.clone(), value);
        }
        let unusable = || {
            RegistryError::NotInstallable("the values do not fit the command line of the entry".to_owned())
        };
        let (draft, missing) = distribution.transport(&values, supplied).ok_or_else(unusable)?;
        self.missing = inputs
            .into_iter()
            .filter(|input| missing.contains(&input.name))
            .collect();
        if missing.is_empty() {
            draft.check()?;
        }
        let transport = seal::seal(&self.name, draft, None)?.transport;
        let given = values
            .values()
            .filter_map(|value| SecretTemplate::new(value.as_str()).ok());
        let by_hand = supplied.env.values().filter_map(|value| match value {
            DraftValue::Keep(template) => Some(template.clone()),
            DraftValue::Seal(_) => None,
        });
        let chosen: Vec<SecretName> = given
            .chain(by_hand)
            .flat_map(|template| template.secrets())
            .collect();
        if let Some(secret) = transport
            .secrets()
            .into_iter()
            .find(|secret| !chosen.contains(secret))
        {
            return Err(RegistryError::NotInstallable(format!(
                "the entry itself refers to the secret {secret}"
            )));
        }
        replace_transport(&mut self.operation, transport);
        check_accounts(&mut self.operation, None)?;
        Ok(InstalledVersion {
            version: self.manifest.version.clone(),
            via: distribution.via.clone(),
            values,
            sandbox: None,
        })
    }

    /// A path that the administrator enters is meant to be read. A default of the entry is not their choice.
    fn allow_paths(
        &mut self,
        distribution: &Distribution,
        given: &BTreeMap<String, ClearText>,
    ) -> Result<(), RegistryError> {
        let Some(sandbox) = &self.operation.sandbox else {
            return Ok(());
        };
        if !distribution.has_sandbox() {
            let reason = format!(
                "a package of type {} cannot run in the sandbox; to trust it, use --no-sandbox",
                distribution.via
            );
            return Err(RegistryError::NotInstallable(reason));
        }
        let inputs = distribution.inputs();
        let is_path = |name: &str| {
            inputs
                .iter()
                .any(|input| input.name == input_name(name) && input.format == "filepath" && !input.is_secret)
        };
        let is_writable = |path: &str| {
            sandbox
                .allow_write
                .iter()
                .any(|folder| std::path::Path::new(path).starts_with(folder))
        };
        let paths = given
            .iter()
            .filter(|(name, _)| is_path(name))
            .map(|(_, value)| value.expose());
        let change = SandboxChange {
            allow_read: paths
                .filter(|path| path.starts_with('/') && !is_writable(path))
                .map(str::to_owned)
                .collect(),
            ..SandboxChange::default()
        };
        process::change(&mut self.operation, Some(&change), None)
    }
}

impl Replacement {
    /// Replaces the version with the manifest `old` by that with the manifest `new`. Variables and headers that were set by hand stay.
    ///
    /// # Errors
    /// As [`Installation::new`].
    pub fn new(
        (server, origin): (&ServerEntry, &Origin),
        (old, new): (&ServerJson, &ServerJson),
        request: &Upgrade,
    ) -> Result<Self, RegistryError> {
        let current = &server.operation;
        let restored = origin.previous.as_ref().filter(|_| request.undo);
        let base = restored.unwrap_or(&origin.installed);
        let choose = |manifest, via: &str| Distribution::choose(manifest, Some(via));
        let former = choose(old, &origin.installed.via).map_err(RegistryError::NotInstallable)?;
        let distribution = choose(new, &base.via).map_err(|_| {
            RegistryError::NotInstallable(format!(
                "version {} cannot be installed via {}; install it as another server with `troupe catalog install`",
                new.version, base.via
            ))
        })?;
        let planned = bare_transport(&former, &origin.installed.values);
        let is_by_hand = |(name, value): &(&str, &SecretTemplate)| {
            let is_given = request
                .values
                .keys()
                .any(|given| input_name(given) == input_name(name));
            !is_given
                && !planned
                    .iter()
                    .flat_map(Transport::templates)
                    .any(|planned| planned == (*name, *value))
        };
        let by_hand = current
            .transport
            .iter()
            .flat_map(Transport::templates)
            .filter(is_by_hand);
        let by_hand: BTreeMap<_, _> = by_hand
            .map(|(name, value)| (name.to_owned(), DraftValue::Keep(value.clone())))
            .collect();
        let supplied = SuppliedValues {
            headers: by_hand.clone(),
            env: by_hand,
        };

        let mut installation = Installation {
            name: server.name.clone(),
            operation: current.clone(),
            secrets: Vec::new(),
            missing: Vec::new(),
            manifest: new.clone(),
            replaces_revision: Some(server.revision),
        };
        if let Some(sandbox) = restored.and_then(|restored| restored.sandbox.as_ref()) {
            installation.operation.sandbox = Some(sandbox.clone());
        }
        let installed = installation.fill(&distribution, base.values.clone(), &request.values, &supplied)?;
        process::change(&mut installation.operation, request.sandbox.as_ref(), None)?;
        installation.allow_paths(&distribution, &request.values)?;
        let previous = InstalledVersion {
            sandbox: current.sandbox.clone(),
            ..origin.installed.clone()
        };
        installation.operation.origin = Some(Box::new(Origin {
            installed,
            previous: Some(previous),
            ..origin.clone()
        }));

        let compare = |of: fn(&Operation) -> Vec<String>| {
            let keys = |operation| of(operation).into_iter().map(|key| (key, ()));
            Difference::of(keys(current), keys(&installation.operation))
        };
        let inputs = |of: &Distribution| {
            of.inputs().into_iter().map(|input| {
                (
                    input.name.clone(),
                    SetupInput {
                        description: None,
                        ..input
                    },
                )
            })
        };
        let report = UpgradeReport {
            from: old.version.clone(),
            to: new.version.clone(),
            endpoint: compare(|operation| {
                operation
                    .transport
                    .iter()
                    .map(|own| Audience::Administrators.endpoint(own))
                    .collect()
            }),
            inputs: Difference::of(inputs(&former), inputs(&distribution)),
            permissions: compare(|operation| match &operation.sandbox {
                None if operation.is_process() => vec!["--no-sandbox".to_owned()],
                sandbox => sandbox.iter().flat_map(|sandbox| sandbox.options()).collect(),
            }),
            missing: installation.missing.clone(),
            ..UpgradeReport::default()
        };
        let has_other_recipient = former.recipient() != distribution.recipient();
        Ok(Self {
            installation,
            report,
            has_other_recipient,
        })
    }
}

/// The transport with these values, none of which is a secret in clear text.
fn bare_transport(distribution: &Distribution, values: &BTreeMap<String, String>) -> Option<Transport> {
    let (draft, _) = distribution.transport(values, &SuppliedValues::default())?;
    Some(
        seal::seal(&ServerName::new("any").ok()?, draft, None)
            .ok()?
            .transport,
    )
}

fn check_value(input: &SetupInput, value: &ClearText) -> Result<(), RegistryError> {
    let (field, text) = (format!("values.{}", input.name), value.expose());
    let checked = match value.is_template() {
        true => SecretTemplate::new(text).map(drop),
        false => SecretTemplate::check_literal(text),
    };
    checked.map_err(|source| RegistryError::Template {
        field: field.clone(),
        source,
    })?;
    let expected = match input.format.as_str() {
        _ if value.is_template() || text.is_empty() => return Ok(()),
        _ if !input.choices.is_empty() && !input.choices.iter().any(|choice| choice == text) => {
            format!("one of {}", input.choices.join(", "))
        }
        "number" if text.parse::<f64>().is_err() => "a number".to_owned(),
        "boolean" if text.parse::<bool>().is_err() => "true or false".to_owned(),
        _ => return Ok(()),
    };
    Err(RegistryError::field(field, format!("must be {expected}")))
}
