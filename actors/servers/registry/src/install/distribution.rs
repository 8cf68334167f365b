//! One way to run the server of a manifest, and the values that it asks for.

use std::collections::BTreeMap;

use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::catalog::SetupInput;
use troupe_protocol::server::recipe::{InputPermission, Recipe};
use troupe_protocol::server::validate::braced_names;
use troupe_protocol::server::{ArgumentKind, Input, Package, ServerJson, TransportKind, names_credential};

use crate::draft::DraftTransport;
use crate::draft::derive::{self, ArgumentReceiver, SuppliedValues, is_bare_flag};
use crate::draft::missing::{escaped, fill_values, input_name};

pub(super) const REMOTE: &str = "remote";
/// The types of packages that can run in the sandbox, best first.
const SANDBOXED: [&str; 3] = ["npm", "pypi", "mcpb"];

pub(super) struct Distribution {
    /// `remote`, or a package type.
    pub via: String,
    /// Empty for an entry that is not built in.
    pub recipe: Recipe,
    /// Has only this remote or package.
    manifest: ServerJson,
}

impl Distribution {
    /// The distributions of a manifest, best first, and why the others cannot be installed.
    pub fn all(manifest: &ServerJson) -> (Vec<Self>, Vec<String>) {
        let one = |via: &str, remotes, packages| Self {
            via: via.to_owned(),
            recipe: manifest.recipe().unwrap_or_default(),
            manifest: ServerJson {
                remotes,
                packages,
                ..ServerJson::default()
            },
        };
        let mut remotes: Vec<_> = manifest.remotes.iter().collect();
        remotes.sort_by_key(|remote| remote.kind == TransportKind::Sse);
        let mut packages: Vec<_> = manifest.packages.iter().collect();
        packages.sort_by_key(|package| {
            SANDBOXED
                .iter()
                .position(|kind| package.registry_type == *kind)
                .unwrap_or(usize::MAX)
        });
        let remotes = remotes
            .into_iter()
            .map(|remote| one(REMOTE, vec![remote.clone()], Vec::new()));
        let packages = packages
            .into_iter()
            .map(|package| one(&package.registry_type, Vec::new(), vec![package.clone()]));
        let mut usable = Vec::<Self>::new();
        let mut problems = Vec::new();
        for found in remotes.chain(packages) {
            let mut derived = derive::transport(&found.manifest, &SuppliedValues::default());
            let note = derived.unusable.pop().map(|unusable| unusable.fault);
            match note.or_else(|| found.manifest.packages.first().and_then(why_unpinned)) {
                Some(problem) => problems.push(format!("{}: {problem}", found.via)),
                None if usable.iter().any(|known| known.via == found.via) => {}
                None => usable.push(found),
            }
        }
        (usable, problems)
    }

    /// The distribution with this name, or else the best.
    pub fn choose(manifest: &ServerJson, via: Option<&str>) -> Result<Self, String> {
        let (mut usable, problems) = Self::all(manifest);
        if let Some(position) = usable
            .iter()
            .position(|found| via.is_none_or(|via| found.via == via))
        {
            return Ok(usable.swap_remove(position));
        }
        let others: Vec<_> = usable.iter().map(|found| found.via.as_str()).collect();
        Err(match via {
            Some(via) if !others.is_empty() => format!(
                "the entry cannot be installed via {via}; use --via {}",
                others.join(" or --via ")
            ),
            _ if problems.is_empty() => "the entry names neither a package nor a URL".to_owned(),
            _ => problems.join("; "),
        })
    }

    pub fn has_sandbox(&self) -> bool {
        SANDBOXED.contains(&self.via.as_str())
    }

    /// The package or the host, which gets the values.
    pub fn recipient(&self) -> String {
        let host = |url: &str| url.split('/').take(3).collect::<String>();
        let package = |package: &Package| format!("{:?}", (&package.registry_base_url, &package.identifier));
        let hosts = self.manifest.remotes.iter().map(|remote| host(&remote.url));
        hosts.chain(self.manifest.packages.iter().map(package)).collect()
    }

    pub fn inputs(&self) -> Vec<SetupInput> {
        let mut manifest = self.manifest.clone();
        let declared: Vec<_> = inputs_of(&mut manifest)
            .into_iter()
            .map(|(name, is_secret, input)| (name, is_secret, input.clone()))
            .collect();
        let missing = derive::transport(&manifest, &SuppliedValues::default()).missing;
        // Placeholders that the entry does not declare.
        let undeclared = missing.iter().map(|value| {
            let input = Input {
                description: Some(value.description()),
                ..Input::default()
            };
            (value.name.clone(), names_credential(&value.label), input)
        });
        let mut inputs: Vec<SetupInput> = Vec::new();
        for (name, is_in_secret, input) in declared.into_iter().chain(undeclared) {
            if inputs.iter().all(|known| known.name != name) {
                let format = input.format.unwrap_or_else(|| "string".to_owned());
                let is_text = format == "string" && input.choices.is_empty();
                let is_secret =
                    input.is_secret == Some(true) || (is_text && (is_in_secret || names_credential(&name)));
                let of_format = (format == "filepath" && !is_secret).then_some(InputPermission::Read);
                let permission = self.recipe.inputs.get(&name).copied().or(of_format);
                inputs.push(SetupInput {
                    is_required: missing.iter().any(|value| value.name == name),
                    is_secret,
                    permission: if self.has_sandbox() { permission } else { None },
                    description: input.description,
                    default: input.default.filter(|default| !default.is_empty()),
                    choices: input.choices,
                    format,
                    name,
                });
            }
        }
        inputs
    }

    /// The transport with these values, and the names of the required inputs that have none. `supplied` takes precedence.
    pub fn transport(
        &self,
        values: &BTreeMap<String, String>,
        supplied: &SuppliedValues,
    ) -> Option<(DraftTransport, Vec<String>)> {
        let mut manifest = self.manifest.clone();
        for (name, _, input) in inputs_of(&mut manifest) {
            match values.get(&name) {
                // A default is plain text, so a reference takes the place of a missing value.
                Some(value) if SecretTemplate::is_meant_by(value) => {
                    input.default = None;
                    input.is_required = Some(true);
                    input.is_secret = Some(true);
                }
                Some(value) => input.default = Some(value.clone()),
                None => {}
            }
        }
        let derived = derive::transport(&manifest, supplied);
        let mut transport = derived.transport?;
        let mut templates = Vec::new();
        let mut missing = Vec::new();
        for lacking in &derived.missing {
            let template = match values.get(&lacking.name) {
                Some(value) if SecretTemplate::is_meant_by(value) => value.clone(),
                Some(value) => escaped(value),
                None => {
                    missing.push(lacking.name.clone());
                    format!("<{}>", lacking.name)
                }
            };
            templates.push((lacking, template));
        }
        fill_values(&mut transport, &templates);
        Some((transport, missing))
    }
}

/// The inputs that a user can set: each with its name, and whether it is part of a secret.
fn inputs_of(manifest: &mut ServerJson) -> Vec<(String, bool, &mut Input)> {
    let mut named = Vec::new();
    let mut unnamed = 0;
    for remote in &mut manifest.remotes {
        let variables = remote
            .variables
            .iter_mut()
            .filter(|(name, _)| braced_names(&remote.url).contains(&name.as_str()));
        named.extend(variables.map(|(name, input)| (name.clone(), input)));
        named.extend(
            remote
                .headers
                .iter_mut()
                .map(|header| (header.name.clone(), &mut header.input)),
        );
    }
    for package in &mut manifest.packages {
        named.extend(
            package
                .environment_variables
                .iter_mut()
                .map(|variable| (variable.name.clone(), &mut variable.input)),
        );
        let of_runner = package
            .runtime_arguments
            .iter_mut()
            .map(|argument| (argument, ArgumentReceiver::Runner));
        for (argument, receiver) in of_runner.chain(
            package
                .package_arguments
                .iter_mut()
                .map(|argument| (argument, ArgumentReceiver::Package)),
        ) {
            if argument.kind == ArgumentKind::Named && is_bare_flag(argument, receiver) {
                continue;
            }
            let name = argument.name.clone().unwrap_or_else(|| {
                let numbered = || {
                    unnamed += 1;
                    format!("argument{unnamed}")
                };
                argument.value_hint.get_or_insert_with(numbered).clone()
            });
            named.push((name, &mut argument.input));
        }
    }
    let mut inputs = Vec::new();
    for (name, input) in named {
        let Some(template) = input.value.clone() else {
            inputs.push((input_name(&name), false, input));
            continue;
        };
        let is_secret = input.is_secret == Some(true) || names_credential(&name);
        let is_open = |(name, variable): &(&String, &mut Input)| {
            variable.value.is_none() && braced_names(&template).contains(&name.as_str())
        };
        inputs.extend(
            input
                .variables
                .iter_mut()
                .filter(is_open)
                .map(|(name, variable)| (input_name(name), is_secret, variable)),
        );
    }
    inputs
}

/// Why a package could be another one tomorrow.
fn why_unpinned(package: &Package) -> Option<String> {
    let identifier = &package.identifier;
    let name = identifier.rsplit('/').next().unwrap_or_default();
    let version = name
        .rsplit_once(['@', '=', ':'])
        .map(|(_, version)| version)
        .or(package.version.as_deref())
        .unwrap_or_default();
    let is_pinned = match package.registry_type.as_str() {
        "mcpb" => {
            return package
                .file_sha256
                .is_none()
                .then(|| "the bundle has no fileSha256".to_owned());
        }
        "oci" | "docker" => !matches!(version, "" | "latest"),
        "npm" => semver::Version::parse(version.trim_start_matches('v')).is_ok(),
        _ => {
            version
                .trim_start_matches('v')
                .starts_with(|c: char| c.is_ascii_digit())
                && !version.contains(['*', ',', ' '])
        }
    };
    (!is_pinned).then(|| format!("the entry does not name an exact version of {identifier}"))
}
