//! An entry of a catalogue as a server: its transport, secrets and permissions. Pure.

mod corrections;
mod distribution;
mod package;
mod permissions;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use troupe_outbound::programs::is_for_installation;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::catalog::{
    Difference, Install, InstalledVersion, Origin, Setup, SetupInput, Upgrade, UpgradeReport,
};
use troupe_protocol::server::{
    Audience, ClearText, Operation, Sandbox, ServerEntry, ServerJson, ServerName, Transport,
};
use troupe_protocol::time::Timestamp;

use crate::draft::check::{check_accounts, replace_transport};
use crate::draft::derive::SuppliedValues;
use crate::draft::missing::input_name;
use crate::draft::{DraftTransport, DraftValue, seal};
use crate::error::RegistryError;
use crate::import::name_hints;
use crate::process;
use crate::proposal::EnteredValues;
use crate::state::Installation;
use crate::state::accompanying::AccompanyingRecords;
use corrections::Corrections;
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
    let transport = bare_transport(&distribution, &BTreeMap::new(), &SuppliedValues::default());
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

/// Checks the origin that a setup file gives a server with this manifest.
pub(crate) fn check_origin(origin: &Origin, manifest: &ServerJson) -> Result<(), RegistryError> {
    let InstalledVersion { version, via, .. } = &origin.installed;
    if *version != manifest.version || Distribution::choose(manifest, Some(via)).is_err() {
        let detail =
            format!("requires a `manifest` of version {version:?} that can be installed via {via:?}");
        return Err(RegistryError::field("origin.installed", detail));
    }
    if origin.previous.is_some() {
        return Err(RegistryError::field(
            "origin.previous",
            "is set only by an upgrade; remove it",
        ));
    }
    Ok(())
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
        (request, entered): (&Install, &EnteredValues),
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
            accompanying: AccompanyingRecords::default(),
            manifest: manifest.clone(),
            replaces_revision: None,
        };
        if let Some(sharing) = manifest.recipe_sharing() {
            installation.operation.sharing = sharing;
            installation.operation.sharing_chosen = Some(true);
        }
        let corrections = Corrections::of_request(request, &distribution)?;
        let mut installed =
            installation.fill(&distribution, BTreeMap::new(), &request.values, &corrections)?;
        installed.proposed =
            permissions::targets(entered, &distribution, (None, &installed.values), &corrections);
        let proposals = (
            Sandbox::default(),
            permissions::proposed(&distribution, &installed),
        );
        permissions::grant(
            &mut installation.operation,
            &distribution,
            proposals,
            request.sandbox.as_ref(),
        )?;
        process::change(&mut installation.operation, None, request.idle_stop_ms)?;
        installation.operation.origin = Some(Box::new(Origin {
            catalog: catalog.clone(),
            entry: manifest.name.clone(),
            installed,
            previous: None,
        }));
        Ok(installation)
    }

    /// A server as it is, to replace its entry of this revision.
    pub fn of_server(server: &ServerEntry, replaces_revision: u64) -> Self {
        Self {
            name: server.name.clone(),
            operation: server.operation.clone(),
            secrets: Vec::new(),
            missing: Vec::new(),
            accompanying: AccompanyingRecords::default(),
            manifest: ServerJson::clone(&server.manifest),
            replaces_revision: Some(replaces_revision),
        }
    }

    /// The secrets of a server that saving this deletes.
    pub fn dropped_secrets(&self, server: &ServerEntry) -> Vec<SecretName> {
        let kept = seal::own_secrets(&self.name, &self.operation);
        let mut dropped = seal::own_secrets(&server.name, &server.operation);
        dropped.retain(|secret| !kept.contains(secret));
        dropped
    }

    /// The date of a recipe's libraries.
    pub fn tested_at(&self) -> Option<Timestamp> {
        self.manifest.tested_at()
    }

    /// Sets the transport and the secrets. Returns the values to remember.
    fn fill(
        &mut self,
        distribution: &Distribution,
        mut remembered: BTreeMap<String, String>,
        given: &BTreeMap<String, ClearText>,
        corrections: &Corrections,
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
        let supplied = SuppliedValues {
            headers: corrections.values.clone(),
            env: corrections.values.clone(),
        };
        let (mut draft, missing) = distribution.transport(&values, &supplied).ok_or_else(unusable)?;
        if let DraftTransport::Stdio { args, cwd, .. } = &mut draft {
            args.extend_from_slice(&corrections.args);
            cwd.clone_from(&corrections.cwd);
        }
        self.missing = inputs
            .into_iter()
            .filter(|input| missing.contains(&input.name))
            .collect();
        if missing.is_empty() {
            draft.check()?;
        }
        let seal::SealedTransport { transport, secrets } = seal::seal(&self.name, draft, None)?;
        self.secrets.extend(secrets);
        let given = values
            .values()
            .chain(&corrections.args)
            .filter_map(|value| SecretTemplate::new(value.as_str()).ok());
        let by_hand = supplied.env.values().filter_map(|value| match value {
            DraftValue::Keep(template) => Some(template.clone()),
            DraftValue::Seal(_) => None,
        });
        let chosen: Vec<SecretName> = given
            .chain(by_hand)
            .flat_map(|template| template.secrets())
            .chain(self.secrets.iter().map(|(name, _)| name.clone()))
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
        if self.missing.is_empty() {
            self.check_tool_variables(&transport, &values, corrections)?;
        }
        replace_transport(&mut self.operation, transport);
        check_accounts(&mut self.operation, None)?;
        Ok(InstalledVersion {
            version: self.manifest.version.clone(),
            via: distribution.via.clone(),
            values,
            proposed: BTreeMap::new(),
            added_args: None,
            sandbox: None,
        })
    }

    /// npm and uv resolve their settings outside the sandbox, and choose the registry. So only an administrator sets their variables.
    fn check_tool_variables(
        &self,
        transport: &Transport,
        values: &BTreeMap<String, String>,
        corrections: &Corrections,
    ) -> Result<(), RegistryError> {
        let current: Vec<_> = self
            .operation
            .transport
            .iter()
            .flat_map(Transport::templates)
            .collect();
        for (name, value) in transport.templates() {
            let is_chosen = values.contains_key(&input_name(name))
                || corrections.values.contains_key(name)
                || current.contains(&(name, value));
            if (name == "PATH" || is_for_installation(name)) && !is_chosen {
                return Err(RegistryError::NotInstallable(format!(
                    "the entry itself sets {name}, which decides how packages are installed; choose its value with --env {name}=VALUE"
                )));
            }
        }
        Ok(())
    }
}

impl Replacement {
    /// Replaces the version with the manifest `old` by that with the manifest `new`. The administrator's corrections stay.
    ///
    /// # Errors
    /// As [`Installation::new`], and when the command was changed in a way that cannot be kept.
    pub fn new(
        (server, origin): (&ServerEntry, &Origin),
        (old, new): (&ServerJson, &ServerJson),
        (request, entered): (&Upgrade, &EnteredValues),
    ) -> Result<Self, RegistryError> {
        let current = &server.operation;
        let restored = if request.undo {
            origin.previous.as_ref()
        } else {
            None
        };
        let base = restored.unwrap_or(&origin.installed);
        let choose = |manifest, via: &str| Distribution::choose(manifest, Some(via));
        let former = choose(old, &origin.installed.via).map_err(RegistryError::NotInstallable)?;
        let distribution = choose(new, &base.via).map_err(|_| {
            RegistryError::NotInstallable(format!(
                "version {} cannot be installed via {}; install it as another server with `troupe catalog install`",
                new.version, base.via
            ))
        })?;
        let mut corrections = Corrections::of_server(server, &former, &origin.installed.values)?;
        corrections
            .values
            .retain(|name, _| !entered.texts.contains_key(&input_name(name)));
        let previous = InstalledVersion {
            added_args: Some(corrections.args.clone()),
            sandbox: current.sandbox.clone(),
            ..origin.installed.clone()
        };
        let mut notes = Vec::new();
        if let Some(args) = restored.and_then(|restored| restored.added_args.as_ref())
            && *args != corrections.args
        {
            notes.push(
                "the arguments were changed after the upgrade; those changes are undone, too".to_owned(),
            );
            corrections.args.clone_from(args);
        }

        let mut installation = Installation {
            manifest: new.clone(),
            ..Installation::of_server(server, server.revision)
        };
        let mut before = permissions::proposed(&former, &origin.installed);
        if let Some(sandbox) = restored.and_then(|restored| restored.sandbox.as_ref()) {
            installation.operation.sandbox = Some(sandbox.clone());
            before = permissions::proposed(&distribution, base);
        }
        let mut installed =
            installation.fill(&distribution, base.values.clone(), &request.values, &corrections)?;
        installed.proposed = permissions::targets(
            entered,
            &distribution,
            (Some(base), &installed.values),
            &corrections,
        );
        let proposals = (before, permissions::proposed(&distribution, &installed));
        permissions::grant(
            &mut installation.operation,
            &distribution,
            proposals,
            request.sandbox.as_ref(),
        )?;
        installation.operation.origin = Some(Box::new(Origin {
            installed,
            previous: Some(previous),
            ..origin.clone()
        }));

        let report = UpgradeReport {
            from: old.version.clone(),
            to: new.version.clone(),
            inputs: Difference::of(definitions(&former), definitions(&distribution)),
            missing: installation.missing.clone(),
            notes,
            ..differences(current, &installation.operation)
        };
        let has_other_recipient = former.recipient() != distribution.recipient();
        Ok(Self {
            installation,
            report,
            has_other_recipient,
        })
    }
}

/// A report of the changes in the command or URL, and in the permissions.
fn differences(old: &Operation, new: &Operation) -> UpgradeReport {
    let compare = |of: fn(&Operation) -> Vec<String>| {
        let keys = |operation| of(operation).into_iter().map(|key| (key, ()));
        Difference::of(keys(old), keys(new))
    };
    UpgradeReport {
        endpoint: compare(|operation| {
            operation
                .transport
                .iter()
                .map(|own| Audience::Administrators.endpoint(own))
                .collect()
        }),
        permissions: compare(|operation| match &operation.sandbox {
            None if operation.is_process() => vec!["--no-sandbox".to_owned()],
            sandbox => sandbox.iter().flat_map(|sandbox| sandbox.options()).collect(),
        }),
        ..UpgradeReport::default()
    }
}

/// The inputs by name, without their descriptions.
fn definitions(distribution: &Distribution) -> Vec<(String, SetupInput)> {
    let mut definitions = Vec::new();
    for mut input in distribution.inputs() {
        input.description = None;
        definitions.push((input.name.clone(), input));
    }
    definitions
}

/// The transport with these values, none of which is a secret in clear text.
fn bare_transport(
    distribution: &Distribution,
    values: &BTreeMap<String, String>,
    supplied: &SuppliedValues,
) -> Option<Transport> {
    let (draft, _) = distribution.transport(values, supplied)?;
    Some(
        seal::seal(&ServerName::new("any").ok()?, draft, None)
            .ok()?
            .transport,
    )
}

fn check_value(input: &SetupInput, value: &ClearText) -> Result<(), RegistryError> {
    let field = format!("values.{}", input.name);
    let text = value.expose();
    let checked = if value.is_template() {
        SecretTemplate::new(text).map(drop)
    } else {
        SecretTemplate::check_literal(text)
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
