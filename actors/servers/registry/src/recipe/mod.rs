//! What a built-in recipe knows about running its package, in the sandbox and without it.
//!
//! # Layout
//! - here: that knowledge; `pasted`: for a command that a person has written; `installed`: for an entry of the catalogue
//! - `default_sharing`: what further people get

mod default_sharing;
mod installed;
mod pasted;

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use troupe_outbound::runner::PackageTool;
use troupe_protocol::server::{Package, ServerJson};

pub use default_sharing::DefaultSharing;
pub(crate) use default_sharing::{cache_folders, has_recipe, read_only_tools};
pub use installed::{complete_request, keeps_data_over_upgrade, without_sandbox};
pub(crate) use pasted::{PackageUse, RecipeNeeds};

/// Not a part of the recipe itself, because stored manifests have it here.
const META_DETAILS: &str = "troupe.registry/recipe-details";

#[derive(Default, Deserialize)]
#[serde(default)]
struct RecipeDetails {
    sandbox_arguments: Vec<SandboxArgument>,
    /// The inputs that say where the server keeps its data.
    data_inputs: Vec<DataInput>,
    /// Where systems have the program that an input names, by the input's name.
    usual_paths: BTreeMap<String, Vec<String>>,
    /// The name of its installed program, if that is not the package's.
    program: Option<String>,
    /// Whether it keeps nothing between calls, so that one process serves all people.
    is_stateless: bool,
    /// The folders in its home that hold only caches. No answer waits for the copy of a change there.
    cache_folders: Vec<String>,
    /// The tools that change nothing, for versions that do not annotate them. The chat calls them without an approval.
    read_only_tools: Vec<String>,
    people: PeopleDetails,
}

/// What keeps the processes of people apart, beside their homes and `data_inputs`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct PeopleDetails {
    /// See [`troupe_outbound::PersonalProcess`], also for the next field.
    switches: Vec<String>,
    withheld: Vec<String>,
    /// Options and variables with which all processes would have the same state.
    shared_with: Vec<String>,
}

/// An argument without which the server does not work in the sandbox. One with usual paths takes a value.
#[derive(Default, Deserialize)]
#[serde(default)]
struct SandboxArgument {
    name: String,
    /// Options and variables with which a person has decided otherwise.
    unless: Vec<String>,
    /// Whether it turns off a protection that only Troupe's sandbox replaces.
    is_unsafe_outside: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct DataInput {
    name: String,
    /// The name of the file or folder that it gets.
    file: String,
    /// Options and variables with which a person has decided otherwise.
    unless: Vec<String>,
}

impl RecipeDetails {
    /// Empty unless the manifest is one of the built-in catalogue.
    fn of(manifest: &ServerJson) -> Self {
        let details = manifest.recipe().and(manifest.meta.get(META_DETAILS));
        details
            .and_then(|details| serde_json::from_str(details.as_str()).ok())
            .unwrap_or_default()
    }

    /// The first usual path of an input that this node has.
    fn find_path(&self, input: &str) -> Option<&String> {
        let mut paths = self.usual_paths.get(input)?.iter();
        paths.find(|path| Path::new(path).exists())
    }
}

/// Whether a tool means this package by the name.
fn is_package(package: &Package, tool: PackageTool, name: &str) -> bool {
    // PyPI does not tell these spellings apart (PEP 503).
    let normal = |name: &str| name.to_ascii_lowercase().replace(['_', '.'], "-");
    match tool {
        PackageTool::Npm => package.registry_type == "npm" && package.identifier == name,
        PackageTool::Uv => package.registry_type == "pypi" && normal(&package.identifier) == normal(name),
    }
}

/// Whether the arguments have this option, with or without a value.
fn has_option(args: &[String], option: &str) -> bool {
    args.iter().any(|arg| {
        let rest = arg.strip_prefix(option);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
    })
}

/// The value of an option, in either form.
fn value_of<'a>(args: &'a [String], option: &str) -> Option<&'a str> {
    for (at, arg) in args.iter().enumerate() {
        if arg == option {
            return args.get(at + 1).map(String::as_str);
        }
        if let Some(value) = arg.strip_prefix(option).and_then(|rest| rest.strip_prefix('=')) {
            return Some(value);
        }
    }
    None
}
