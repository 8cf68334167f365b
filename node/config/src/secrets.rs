//! `[secrets.SOURCE]`: sources of secrets outside of Troupe.

use std::{collections::BTreeMap, path::PathBuf};

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{is_source_name, is_source_path};
use troupe_secrets::secret_sources::{SourcePlace, SourceSettings, VaultLogin, VaultServerSettings};

use super::{Bounded, Config, ConfigError, HOUR_MS, HttpUrl, MINUTE_MS, SECOND_MS, address::is_local};

/// Where Kubernetes puts the token of a pod's service account.
const SERVICE_ACCOUNT_TOKEN: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";
/// Names that begin with `mine/` are values of accounts.
const NAME_OF_ACCOUNTS: &str = "mine";
/// The path of the only secret of a command.
const COMMAND_PATH: &str = "token";

/// `[secrets.SOURCE]`. A source has `url`, `folder`, `environment` or `command`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SecretSourceConfig {
    /// A server of HashiCorp Vault or OpenBao.
    pub url: HttpUrl,
    /// A folder with a file for each secret.
    pub folder: String,
    /// Whether the secrets are environment variables of the node.
    pub environment: bool,
    /// A program that prints a secret, and its arguments.
    pub command: Vec<String>,
    /// Paths of the secrets that Troupe may read; a final `*` matches any characters.
    pub paths: Vec<String>,
    /// The namespace at the server; empty: none.
    pub namespace: String,
    /// PEM file with the certificates of the authorities to trust; empty: those of the system.
    pub ca_file: String,
    /// Path at which the KV secrets engine is mounted.
    pub mount: String,
    /// Login method of the node.
    pub login: VaultLoginMethod,
    /// Path at which the auth method is mounted; empty: the name of the method.
    pub login_mount: String,
    /// File with the token, for the login with a token.
    pub token_file: String,
    /// The role ID of an AppRole, or the name of a Kubernetes role.
    pub role: String,
    /// File with the secret ID of an AppRole; empty: the role requires none.
    pub secret_id_file: String,
    /// File with the token of the service account, for Kubernetes.
    pub service_account_file: String,
    /// Interval at which secrets in use are read again.
    pub refresh_ms: Bounded<SECOND_MS, { 24 * HOUR_MS }>,
    /// How long the last value is used while the source does not respond.
    pub stale_ms_max: Bounded<0, { 7 * 24 * HOUR_MS }>,
    /// Timeout for reading a secret.
    pub timeout_ms: Bounded<100, MINUTE_MS>,
    /// Concurrent requests to the source.
    pub requests_max: Bounded<1, 64>,
}

/// How a node logs in at a Vault server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VaultLoginMethod {
    #[default]
    Token,
    Approle,
    Kubernetes,
}

impl Default for SecretSourceConfig {
    fn default() -> Self {
        Self {
            url: HttpUrl::default(),
            folder: String::new(),
            environment: false,
            command: Vec::new(),
            paths: Vec::new(),
            namespace: String::new(),
            ca_file: String::new(),
            mount: "secret".to_owned(),
            login: VaultLoginMethod::Token,
            login_mount: String::new(),
            token_file: String::new(),
            role: String::new(),
            secret_id_file: String::new(),
            service_account_file: SERVICE_ACCOUNT_TOKEN.to_owned(),
            refresh_ms: const { Bounded::new(MINUTE_MS) },
            stale_ms_max: const { Bounded::new(HOUR_MS) },
            timeout_ms: const { Bounded::new(5 * SECOND_MS) },
            requests_max: const { Bounded::new(8) },
        }
    }
}

impl Config {
    /// The sources of secrets outside of Troupe.
    pub fn secret_sources(&self) -> Vec<SourceSettings> {
        let sources = self.secrets.iter();
        sources.map(|(name, source)| source.settings(name)).collect()
    }
}

impl SecretSourceConfig {
    fn settings(&self, name: &str) -> SourceSettings {
        SourceSettings {
            name: name.to_owned(),
            place: self.place(),
            paths: if self.command.is_empty() {
                self.paths.clone()
            } else {
                vec![COMMAND_PATH.to_owned()]
            },
            refresh: self.refresh_ms.millis(),
            stale_max: self.stale_ms_max.millis(),
            timeout: self.timeout_ms.millis(),
            requests_max: self.requests_max.count(),
        }
    }

    fn place(&self) -> SourcePlace {
        if let [program, arguments @ ..] = self.command.as_slice() {
            return SourcePlace::Command {
                program: program.clone(),
                arguments: arguments.to_vec(),
            };
        }
        match self.url.get() {
            Some(url) => SourcePlace::VaultServer(Box::new(VaultServerSettings {
                url,
                namespace: self.namespace.clone(),
                ca_file: optional_file(&self.ca_file),
                mount: self.mount.clone(),
                login: self.vault_login(),
            })),
            None if self.environment => SourcePlace::Environment,
            None => SourcePlace::Files(PathBuf::from(&self.folder)),
        }
    }

    fn vault_login(&self) -> VaultLogin {
        let mount = |default: &str| match self.login_mount.as_str() {
            "" => default.to_owned(),
            mount => mount.to_owned(),
        };
        match self.login {
            VaultLoginMethod::Token => VaultLogin::Token {
                file: PathBuf::from(&self.token_file),
            },
            VaultLoginMethod::Approle => VaultLogin::AppRole {
                mount: mount("approle"),
                role_id: self.role.clone(),
                secret_id_file: optional_file(&self.secret_id_file),
            },
            VaultLoginMethod::Kubernetes => VaultLogin::Kubernetes {
                mount: mount("kubernetes"),
                role: self.role.clone(),
                token_file: PathBuf::from(&self.service_account_file),
            },
        }
    }

    /// What is wrong, after the name of the setting or section.
    fn problem(&self) -> Option<String> {
        let places = [
            self.url.get().is_some(),
            !self.folder.is_empty(),
            self.environment,
            !self.command.is_empty(),
        ];
        if places.into_iter().filter(|is_set| *is_set).count() != 1 {
            return Some(
                " must have exactly one of these settings: url, folder, environment or command".to_owned(),
            );
        }
        if !self.command.is_empty() {
            let problem =
                format!(".paths must be empty, because a command has only the path {COMMAND_PATH:?}");
            return (!self.paths.is_empty()).then_some(problem);
        }
        if self.paths.is_empty() {
            let example = if self.environment {
                "GITHUB_TOKEN"
            } else {
                "apps/troupe/*"
            };
            return Some(format!(
                ".paths is empty; list the secrets that Troupe may read, such as [{example:?}]"
            ));
        }
        if let Some(path) = self.paths.iter().find(|path| !is_pattern(path)) {
            return Some(format!(
                ".paths has the invalid path {path:?}; use a path such as apps/troupe/token, or apps/troupe/* for all \
                 paths with this beginning"
            ));
        }
        self.url.get().and_then(|url| self.problem_at_server(&url))
    }

    fn problem_at_server(&self, url: &url::Url) -> Option<String> {
        if url.scheme() != "https" && !is_local(url) {
            return Some(format!(
                ".url is {url}, but must use https://; http:// is allowed only for a server on this machine"
            ));
        }
        let has_credentials = !url.username().is_empty() || url.password().is_some();
        if has_credentials || url.query().is_some() || url.fragment().is_some() {
            return Some(
                ".url must have only scheme, host, port and path, such as https://vault.example.org:8200"
                    .to_owned(),
            );
        }
        for (setting, mount) in [("mount", &self.mount), ("login_mount", &self.login_mount)] {
            let is_own_name = setting == "login_mount" && mount.is_empty();
            if !is_own_name && !is_source_path(mount) {
                return Some(format!(
                    ".{setting} is {mount:?}, but must be a path such as \"secret\" or \"teams/kv\""
                ));
            }
        }
        match self.login {
            VaultLoginMethod::Token if self.token_file.is_empty() => Some(
                ".token_file is empty; enter the path of the file with the token, or set login to \
                 \"approle\" or \"kubernetes\""
                    .to_owned(),
            ),
            VaultLoginMethod::Approle if self.role.is_empty() => {
                Some(".role is empty; enter the role ID of the AppRole".to_owned())
            }
            VaultLoginMethod::Kubernetes if self.role.is_empty() => Some(
                ".role is empty; enter the name of the Vault role for the service account of the node"
                    .to_owned(),
            ),
            _ => None,
        }
    }
}

fn optional_file(file: &str) -> Option<PathBuf> {
    (!file.is_empty()).then(|| PathBuf::from(file))
}

/// A path, or a prefix that ends with `*`.
fn is_pattern(pattern: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some("") => true,
        Some(beginning) => is_source_path(beginning.strip_suffix('/').unwrap_or(beginning)),
        None => is_source_path(pattern),
    }
}

/// Checks names and settings of all sources.
pub(super) fn check(sources: &BTreeMap<String, SecretSourceConfig>) -> Result<(), ConfigError> {
    for (name, source) in sources {
        if !is_source_name(name) || name == NAME_OF_ACCOUNTS {
            return Err(ConfigError::Conflict(format!(
                "the name of the section [secrets.{name}] is invalid; use 1 to 40 characters of a-z, 0-9, - and _. The name \
                 \"mine\" is reserved"
            )));
        }
        if let Some(problem) = source.problem() {
            return Err(ConfigError::Conflict(format!("secrets.{name}{problem}")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn checked(settings: &str) -> Result<Vec<SourceSettings>, String> {
        let config: Config = toml::from_str(settings).unwrap();
        check(&config.secrets).map_err(|error| error.to_string())?;
        Ok(config.secret_sources())
    }

    #[test]
    fn a_source_is_a_vault_server_a_folder_or_the_environment() {
        let sources = checked(
            "[secrets.corp]\nurl = \"https://vault.example.org:8200\"\nlogin = \"kubernetes\"\nrole = \"troupe\"\n\
             paths = [\"apps/troupe/*\"]\n\
             [secrets.env]\nenvironment = true\npaths = [\"GITHUB_TOKEN\"]\n\
             [secrets.files]\nfolder = \"/run/secrets\"\npaths = [\"*\"]\n",
        );
        let sources = sources.unwrap();
        let SourcePlace::VaultServer(server) = &sources[0].place else {
            panic!("{:?}", sources[0]);
        };
        let VaultLogin::Kubernetes {
            mount, token_file, ..
        } = &server.login
        else {
            panic!("{:?}", server.login);
        };
        assert_eq!((server.mount.as_str(), mount.as_str()), ("secret", "kubernetes"));
        assert_eq!(token_file.to_str(), Some(SERVICE_ACCOUNT_TOKEN));
        assert!(matches!(sources[1].place, SourcePlace::Environment));
        assert!(matches!(sources[2].place, SourcePlace::Files(_)));
    }

    #[test]
    fn unsafe_and_incomplete_sources_are_refused() {
        for (settings, reason) in [
            ("[secrets.corp]\npaths = [\"*\"]", "exactly one of these settings"),
            (
                "[secrets.corp]\nfolder = \"/run/secrets\"\nenvironment = true\npaths = [\"*\"]",
                "exactly one of these settings",
            ),
            (
                "[secrets.login]\ncommand = [\"az\"]\npaths = [\"*\"]",
                "only the path \"token\"",
            ),
            ("[secrets.env]\nenvironment = true", "such as [\"GITHUB_TOKEN\"]"),
            ("[secrets.env]\nenvironment = true\npaths = [\"a*b\"]", "\"a*b\""),
            (
                "[secrets.env]\nenvironment = true\npaths = [\"../*\"]",
                "\"../*\"",
            ),
            (
                "[secrets.mine]\nenvironment = true\npaths = [\"*\"]",
                "The name \"mine\" is reserved",
            ),
            (
                "[secrets.\"A b\"]\nenvironment = true\npaths = [\"*\"]",
                "[secrets.A b]",
            ),
            (
                "[secrets.corp]\nurl = \"http://vault.example.org:8200\"\npaths = [\"*\"]",
                "must use https://",
            ),
            (
                "[secrets.corp]\nurl = \"https://vault.example.org:8200\"\npaths = [\"*\"]",
                "secrets.corp.token_file is empty; enter the path of the file with the token",
            ),
            (
                "[secrets.corp]\nurl = \"https://vault.example.org:8200\"\nlogin = \"approle\"\npaths = [\"*\"]",
                "secrets.corp.role is empty",
            ),
            (
                "[secrets.corp]\nurl = \"https://vault.example.org:8200\"\nmount = \"/kv\"\npaths = [\"*\"]",
                "secrets.corp.mount",
            ),
        ] {
            let refused = checked(settings).unwrap_err();
            assert!(refused.contains(reason), "{settings}: {refused}");
        }
    }
}
