//! Relative paths in the settings file: relative to the working directory, or to the folder of the file.

use std::path::Path;

use toml::{Table, Value};

use super::Config;

/// Settings that are paths, by their names.
fn is_path(name: &str) -> bool {
    matches!(name, "data" | "folder") || name.ends_with("_file") || name.ends_with("_dir")
}

/// Completes the relative paths that exist in the folder of the settings file, but not in the working directory.
pub(super) fn completed(config: Config, settings_file: &Path) -> Config {
    let Some(folder) = settings_file
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty())
    else {
        return config;
    };
    let Ok(mut sections) = Table::try_from(&config) else {
        return config;
    };
    complete(&mut sections, folder);
    // Through text: `Table::try_into` would compile a second deserializer for every section.
    toml::from_str(&sections.to_string()).unwrap_or(config)
}

fn complete(settings: &mut Table, folder: &Path) {
    for (name, value) in settings.iter_mut() {
        match value {
            Value::Table(section) => complete(section, folder),
            Value::Array(sections) => {
                for section in sections.iter_mut().filter_map(Value::as_table_mut) {
                    complete(section, folder);
                }
            }
            Value::String(path) if is_path(name) && !path.is_empty() => {
                let in_folder = folder.join(&*path);
                if !Path::new(&*path).exists() && in_folder.exists() {
                    *path = in_folder.display().to_string();
                }
            }
            _ => {}
        }
    }
}
