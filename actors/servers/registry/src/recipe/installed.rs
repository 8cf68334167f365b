//! What a recipe changes in the installation of its entry.

use std::path::Path;

use troupe_protocol::server::catalog::Install;
use troupe_protocol::server::{Operation, ServerJson, Transport};

use super::{RecipeDetails, has_option};
use crate::draft::missing::input_name;

/// Sets the inputs that the request leaves open: a program that is not at its default path, and without the sandbox the places
/// of the data, within `data_folder`. Returns whether it has used that folder.
pub fn complete_request(manifest: &ServerJson, request: &mut Install, data_folder: Option<&Path>) -> bool {
    let details = RecipeDetails::of(manifest);
    let is_given = |request: &Install, name: &str| {
        let mut values = request.values.iter().chain(&request.env);
        values.any(|(given, value)| input_name(given) == name && !value.expose().is_empty())
            || has_option(&request.args, &format!("--{name}"))
    };
    for (input, paths) in &details.usual_paths {
        if let Some(found) = details.find_path(input)
            && paths.first() != Some(found)
            && !is_given(request, input)
        {
            request.values.insert(input.clone(), found.as_str().into());
        }
    }
    let Some(folder) = data_folder else {
        return false;
    };
    let mut uses_folder = false;
    for input in &details.data_inputs {
        let mut names = input.unless.iter().chain([&input.name]);
        if !names.any(|name| is_given(request, name)) {
            let path = folder.join(&input.file).display().to_string();
            request.values.insert(input.name.clone(), path.into());
            uses_folder = true;
        }
    }
    uses_folder
}

/// The entry for a server without the sandbox, which keeps the protections of its own.
pub fn without_sandbox(manifest: &ServerJson) -> ServerJson {
    let mut manifest = manifest.clone();
    for argument in RecipeDetails::of(&manifest).sandbox_arguments {
        for package in &mut manifest.packages {
            let arguments = &mut package.package_arguments;
            arguments.retain(|own| {
                !argument.is_unsafe_outside || own.input.value.as_ref() != Some(&argument.name)
            });
        }
    }
    manifest
}

/// Whether the recipe knows that another version finds all data of this server, also without the sandbox.
pub fn keeps_data_over_upgrade(manifest: &ServerJson, operation: &Operation) -> bool {
    let Some(recipe) = manifest.recipe() else {
        return false;
    };
    let inputs = RecipeDetails::of(manifest).data_inputs;
    !recipe.keeps_files || (!inputs.is_empty() && inputs.iter().all(|input| is_set(operation, &input.name)))
}

fn is_set(operation: &Operation, input: &str) -> bool {
    let mut origin = operation.origin.iter();
    let mut variables = operation.transport.iter().flat_map(Transport::templates);
    origin.any(|origin| origin.installed.values.contains_key(input)) || variables.any(|(own, _)| own == input)
}
