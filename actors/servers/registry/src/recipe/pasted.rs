//! Recognises the package of a recipe in a command that a person has written, and says what it needs in the sandbox.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use troupe_outbound::programs::is_for_installation;
use troupe_outbound::runner::{PackageRunner, PackageTool};
use troupe_protocol::server::recipe::InputPermission;
use troupe_protocol::server::{ClearText, Package, Sandbox, ServerJson, Sharing};

use super::{RecipeDetails, has_option, is_package, value_of};
use crate::draft::missing::input_name;

/// Options of npx and uvx that do not change where a package comes from.
const NEUTRAL_OPTIONS: [&str; 13] = [
    "-q",
    "--quiet",
    "-s",
    "--silent",
    "--loglevel",
    "--prefer-online",
    "--prefer-offline",
    "--refresh",
    "--no-cache",
    "--python",
    "-p",
    "--with",
    "-w",
];

/// A command that runs one package from the node's usual registry.
#[derive(Debug, Clone)]
pub(crate) struct PackageUse {
    tool: PackageTool,
    name: String,
    /// Those of the package's program.
    args: Vec<String>,
    env: BTreeMap<String, ClearText>,
    cwd: Option<PathBuf>,
}

/// What a recipe adds to a command in the sandbox.
#[derive(Debug, Clone, Default)]
pub(crate) struct RecipeNeeds {
    /// The short name of its entry.
    pub name: String,
    /// Those that do not depend on the command.
    pub permissions: Sandbox,
    /// The command's values for the recipe's inputs.
    pub values: Vec<(InputPermission, ClearText)>,
    pub sharing: Option<Sharing>,
    /// The command's arguments that only Troupe's sandbox makes safe.
    pub unsafe_arguments: Vec<String>,
    missing: Vec<MissingArgument>,
}

#[derive(Debug, Clone)]
enum MissingArgument {
    Switch(String),
    /// An option, with this node's path of the program that it names.
    Program(String, Option<String>),
}

impl PackageUse {
    /// `None` if anything in the command could make another package answer to that name.
    pub fn of(
        command: &str,
        args: &[String],
        cwd: Option<&str>,
        env: &BTreeMap<String, ClearText>,
    ) -> Option<Self> {
        let runner = PackageRunner::of(command, args)?;
        let name = runner.registry_package()?.to_owned();
        let has_other_source = runner.packages.len() > 1
            || !runner.options_without(&NEUTRAL_OPTIONS).is_empty()
            || runner.options.iter().any(|word| word.contains(':'))
            || env
                .keys()
                .any(|name| is_for_installation(name) || name == "XDG_CONFIG_HOME");
        (!has_other_source).then(|| Self {
            tool: runner.tool,
            name,
            args: runner.args,
            env: env.clone(),
            cwd: cwd.map(PathBuf::from),
        })
    }

    /// `None` if no recipe has the package. Blocks.
    pub fn needs(&self, recipes: &[ServerJson]) -> Option<RecipeNeeds> {
        // A project's settings can name another registry.
        if self.tool == PackageTool::Npm && self.cwd.iter().any(|cwd| cwd.join(".npmrc").exists()) {
            return None;
        }
        let (manifest, package) = recipes.iter().find_map(|manifest| {
            let mut packages = manifest.packages.iter();
            let package = packages.find(|package| is_package(package, self.tool, &self.name))?;
            Some((manifest, package))
        })?;
        let recipe = manifest.recipe()?;
        let mut needs = RecipeNeeds {
            name: manifest.short_name().to_owned(),
            permissions: recipe.permissions,
            sharing: manifest.recipe_sharing(),
            ..RecipeNeeds::default()
        };
        for (input, permission) in recipe.inputs {
            for value in self.values_of(package, &input) {
                needs.values.push((permission, value));
            }
        }
        let details = RecipeDetails::of(manifest);
        for argument in &details.sandbox_arguments {
            let name = argument.name.clone();
            let input = input_name(&name);
            if self.has(&name) {
                needs
                    .unsafe_arguments
                    .extend(argument.is_unsafe_outside.then_some(name));
            } else if argument.unless.iter().any(|other| self.has(other)) {
                continue;
            } else if details.usual_paths.contains_key(&input) {
                let path = details.find_path(&input).cloned();
                needs.missing.push(MissingArgument::Program(name, path));
            } else {
                needs.missing.push(MissingArgument::Switch(name));
            }
        }
        Some(needs)
    }

    fn has(&self, option_or_variable: &str) -> bool {
        has_option(&self.args, option_or_variable) || self.env.contains_key(option_or_variable)
    }

    fn values_of(&self, package: &Package, input: &str) -> Vec<ClearText> {
        let mut values = Vec::from_iter(self.env.get(input).cloned());
        for argument in &package.package_arguments {
            if let Some(option) = argument.name.as_ref().filter(|name| input_name(name) == input) {
                values.extend(value_of(&self.args, option).map(ClearText::from));
            } else if argument.value_hint.as_deref() == Some(input) {
                let paths = self.args.iter().filter(|arg| Path::new(arg).is_absolute());
                values.extend(paths.map(|path| ClearText::from(path.as_str())));
            }
        }
        values
    }
}

impl RecipeNeeds {
    /// The arguments to append to the command.
    pub fn missing_arguments(&self) -> Vec<String> {
        let mut words = Vec::new();
        for argument in &self.missing {
            match argument {
                MissingArgument::Switch(name) => words.push(name.clone()),
                MissingArgument::Program(name, Some(path)) => words.extend([name.clone(), path.clone()]),
                MissingArgument::Program(_, None) => {}
            }
        }
        words
    }

    /// Those of them that a stored command has, with its values.
    pub fn arguments_kept_from(&self, stored: &[String]) -> Vec<String> {
        let mut words = Vec::new();
        for argument in &self.missing {
            match argument {
                MissingArgument::Switch(name) => words.extend(stored.contains(name).then(|| name.clone())),
                MissingArgument::Program(name, _) => {
                    if let Some(path) = value_of(stored, name) {
                        words.extend([name.clone(), path.to_owned()]);
                    }
                }
            }
        }
        words
    }

    /// The options for programs that this node has at no usual path.
    pub fn options_without_program(&self) -> impl Iterator<Item = &String> {
        self.missing.iter().filter_map(|argument| match argument {
            MissingArgument::Program(name, None) => Some(name),
            _ => None,
        })
    }
}
