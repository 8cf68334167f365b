//! Who shares the process of a command if no option says so. Pure.

use std::path::Path;
use std::sync::Arc;

use troupe_outbound::PersonalProcess;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::server::{DataPath, Operation, Package, ServerJson, Transport};

use super::{RecipeDetails, has_option, is_package, value_of};
use crate::draft::missing::input_name;
use crate::server_data::is_in_own_folder;

/// Who shares the process of a command whose options leave that open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DefaultSharing {
    /// One process serves all, because its recipe knows that it keeps nothing between calls.
    Stateless,
    /// One process serves all, because the command names data or a browser that two processes would damage or share anyway.
    NamedData {
        /// Such as `argument --db-path`.
        named_by: String,
    },
    /// The node's administrator keeps the shared process, and each further person gets another.
    PerPerson {
        process: Arc<PersonalProcess>,
        /// False if its recipe knows that it keeps no files for its callers.
        may_keep_files: bool,
    },
}

impl DefaultSharing {
    /// For a server that [leaves its sharing open](Operation::leaves_sharing_open).
    pub fn of(operation: &Operation, recipes: &[ServerJson]) -> Self {
        let Some(command) = StoredCommand::of(operation) else {
            return Self::Stateless;
        };
        match command.recipe_among(recipes) {
            Some((manifest, package)) => command.sharing_by_recipe(manifest, package),
            None => command.named_data().unwrap_or_else(|| Self::PerPerson {
                process: Arc::default(),
                may_keep_files: true,
            }),
        }
    }

    /// What a further person gets instead of the shared process.
    pub fn personal_process(&self) -> Option<&Arc<PersonalProcess>> {
        match self {
            Self::PerPerson { process, .. } => Some(process),
            Self::Stateless | Self::NamedData { .. } => None,
        }
    }
}

/// The folders in a command's home that hold only caches, as far as a recipe knows.
pub(crate) fn cache_folders(operation: &Operation, recipes: &[ServerJson]) -> Vec<String> {
    details_of(operation, recipes).cache_folders
}

/// The tools of a command that only read, as far as a recipe knows.
pub(crate) fn read_only_tools(operation: &Operation, recipes: &[ServerJson]) -> Vec<String> {
    details_of(operation, recipes).read_only_tools
}

pub(crate) fn has_recipe(operation: &Operation, recipes: &[ServerJson]) -> bool {
    StoredCommand::of(operation).is_some_and(|command| command.recipe_among(recipes).is_some())
}

fn details_of(operation: &Operation, recipes: &[ServerJson]) -> RecipeDetails {
    let recipe = StoredCommand::of(operation).and_then(|command| command.recipe_among(recipes));
    recipe
        .map(|(manifest, _)| RecipeDetails::of(manifest))
        .unwrap_or_default()
}

/// A command without the values of its variables, which are sealed.
struct StoredCommand<'a> {
    operation: &'a Operation,
    program: &'a str,
    args: &'a [String],
    runner: Option<PackageRunner>,
}

impl<'a> StoredCommand<'a> {
    fn of(operation: &'a Operation) -> Option<Self> {
        let Some(Transport::Stdio { command, args, .. }) = &operation.transport else {
            return None;
        };
        Some(Self {
            operation,
            program: command,
            args,
            runner: PackageRunner::of(command, args),
        })
    }

    fn recipe_among<'r>(&self, recipes: &'r [ServerJson]) -> Option<(&'r ServerJson, &'r Package)> {
        recipes.iter().find_map(|manifest| {
            let mut packages = manifest.packages.iter();
            Some((manifest, packages.find(|package| self.runs(manifest, package))?))
        })
    }

    /// From any registry, or as an installed script: the recipe grants nothing that a server could not claim itself, and a missed one would mix people's data.
    fn runs(&self, manifest: &ServerJson, package: &Package) -> bool {
        if let Some(runner) = &self.runner {
            return runner
                .package()
                .is_some_and(|named| is_package(package, runner.tool, named.name));
        }
        let folder = format!("node_modules/{}/", package.identifier);
        let program = RecipeDetails::of(manifest).program;
        let program = program.as_ref().unwrap_or(&package.identifier);
        // A later word may be in the line of a shell, which would not pass further arguments on.
        let script = self.args.first().map_or(self.program, String::as_str);
        let is_installed = |word: &&str| word.contains(&folder) || Path::new(word).ends_with(program);
        [self.program, script].iter().any(is_installed)
    }

    fn sharing_by_recipe(&self, manifest: &ServerJson, package: &Package) -> DefaultSharing {
        let details = RecipeDetails::of(manifest);
        if details.is_stateless {
            return DefaultSharing::Stateless;
        }
        if let Some(input) = details.people.shared_with.iter().find(|input| self.has(input)) {
            return named_by(input);
        }
        let mut process = PersonalProcess {
            switches: details.people.switches,
            withheld: details.people.withheld,
            ..PersonalProcess::default()
        };
        let mut has_own_places = false;
        for data in details.data_inputs {
            let mut options = package.package_arguments.iter().flat_map(|own| &own.name);
            let option = options.find(|option| input_name(option) == data.name);
            let input = option.unwrap_or(&data.name);
            if self.is_placed_by_troupe(input, &data.name) {
                has_own_places = true;
            } else if self.has(input) {
                return named_by(input);
            }
            process.data_places.push((input.clone(), data.file));
        }
        if let Some(sharing) = manifest.recipe_sharing() {
            process.sharing = sharing;
        } else if !has_own_places && let Some(named) = self.named_data() {
            return named;
        }
        DefaultSharing::PerPerson {
            process: Arc::new(process),
            may_keep_files: manifest.recipe().is_none_or(|recipe| recipe.keeps_files),
        }
    }

    fn has(&self, input: &str) -> bool {
        let mut variables = self.operation.transport.iter().flat_map(Transport::templates);
        has_option(self.args, input) || variables.any(|(name, _)| name == input)
    }

    /// Whether the input has the path that an installation without the sandbox has chosen.
    fn is_placed_by_troupe(&self, input: &str, name: &str) -> bool {
        let origin = self.operation.origin.as_ref();
        let installed = origin.and_then(|origin| origin.installed.values.get(name));
        let path = value_of(self.args, input).or(installed.map(String::as_str));
        self.has(input) && path.is_some_and(is_in_own_folder)
    }

    /// A path in a sandbox's home does not count: each person has their own.
    fn named_data(&self) -> Option<DefaultSharing> {
        let path = self.operation.data_path.as_ref()?;
        let named_by = path.named_by.clone()?;
        let is_outside_home = self.operation.sandbox.is_none() || path.binds_in_sandbox;
        (is_outside_home && named_by != DataPath::WORKING_FOLDER)
            .then_some(DefaultSharing::NamedData { named_by })
    }
}

fn named_by(input: &str) -> DefaultSharing {
    let kind = if input.starts_with('-') {
        "argument"
    } else {
        "variable"
    };
    DefaultSharing::NamedData {
        named_by: format!("{kind} {input}"),
    }
}
