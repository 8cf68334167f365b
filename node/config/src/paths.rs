//! The paths in the settings. In a file, they are relative to the working directory, or to the folder of the file.

use std::path::{Path, PathBuf};

use toml::{Table, Value};

use super::Config;
use super::secrets::VaultLoginMethod;

/// Every other setting of a file names a secret, so that a new one is hidden unless it is listed here.
const PUBLIC_FILES: [&str; 3] = ["ca_file", "certificate_file", "list_file"];
/// It has a default, which only one kind of login uses.
const SERVICE_ACCOUNT_FILE: &str = "service_account_file";

impl Config {
    /// The files and folders with secrets that the settings name.
    pub fn secret_paths(&self) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        for source in self.secrets.values() {
            paths.push(source.folder.clone());
            if source.login == VaultLoginMethod::Kubernetes {
                paths.push(source.service_account_file.clone());
            }
        }
        if let Ok(sections) = Value::try_from(self) {
            add_secret_files("", &sections, &mut paths);
        }
        let named = paths.into_iter().filter(|path| !path.is_empty());
        named.map(PathBuf::from).collect()
    }
}

fn add_secret_files(name: &str, value: &Value, paths: &mut Vec<String>) {
    let is_secret = name.ends_with("_file") && !PUBLIC_FILES.contains(&name) && name != SERVICE_ACCOUNT_FILE;
    match value {
        Value::Table(section) => section
            .iter()
            .for_each(|(name, value)| add_secret_files(name, value, paths)),
        Value::Array(values) => values
            .iter()
            .for_each(|value| add_secret_files(name, value, paths)),
        Value::String(path) if is_secret => paths.push(path.clone()),
        _ => {}
    }
}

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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn secret_paths_are_those_of_keys_and_sources() {
        let settings = r#"
            edge.tls = { certificate_file = "/tls/chain.pem", key_file = "/tls/key.pem" }
            vault.passphrase_file = "/passphrase"
            secrets.mounted.folder = "/run/secrets"
            secrets.corp = { url = "https://vault.example.org", ca_file = "/ca.pem", token_file = "/token" }
        "#;
        let mut paths = toml::from_str::<Config>(settings).unwrap().secret_paths();
        paths.sort();
        assert_eq!(
            paths,
            ["/passphrase", "/run/secrets", "/tls/key.pem", "/token"].map(PathBuf::from)
        );
    }
}
