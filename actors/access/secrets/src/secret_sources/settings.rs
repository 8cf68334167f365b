//! What `cluster.toml` says of a source.

use std::path::PathBuf;
use std::time::Duration;

use url::Url;

/// `[secrets.NAME]`
#[derive(Debug, Clone)]
pub struct SourceSettings {
    pub name: String,
    pub place: SourcePlace,
    /// Paths that references may name; `*` at the end stands for any rest.
    pub paths: Vec<String>,
    /// How often secrets in use are read again from a Vault server or a command.
    pub refresh: Duration,
    /// How long the last value is used while the source does not answer.
    pub stale_max: Duration,
    /// The most time for reading a secret, login included.
    pub timeout: Duration,
    /// Concurrent requests to the source.
    pub requests_max: usize,
}

impl SourceSettings {
    /// Whether references may name this path.
    pub(super) fn allows(&self, path: &str) -> bool {
        self.paths.iter().any(|allowed| match allowed.strip_suffix('*') {
            Some(beginning) => path.starts_with(beginning),
            None => path == allowed,
        })
    }
}

/// Where a source has its secrets.
#[derive(Debug, Clone)]
pub enum SourcePlace {
    VaultServer(Box<VaultServerSettings>),
    /// A folder with a file for each secret.
    Files(PathBuf),
    Environment,
    /// A program that prints one secret.
    Command {
        program: String,
        arguments: Vec<String>,
    },
}

/// A server of HashiCorp Vault or OpenBao.
#[derive(Debug, Clone)]
pub struct VaultServerSettings {
    pub url: Url,
    /// Empty: none.
    pub namespace: String,
    /// Certificates of the authorities to trust; those of the system when nothing is given.
    pub ca_file: Option<PathBuf>,
    /// Where the KV engine is mounted.
    pub mount: String,
    pub login: VaultLogin,
}

/// How a node logs in. Files are read again for each login.
#[derive(Debug, Clone)]
pub enum VaultLogin {
    Token {
        file: PathBuf,
    },
    AppRole {
        /// Where the auth method is mounted.
        mount: String,
        role_id: String,
        /// For roles that require a secret ID.
        secret_id_file: Option<PathBuf>,
    },
    Kubernetes {
        /// Where the auth method is mounted.
        mount: String,
        role: String,
        /// The token of the service account.
        token_file: PathBuf,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_allowed_one_by_one_or_by_their_beginning() {
        let settings = SourceSettings {
            name: "files".to_owned(),
            place: SourcePlace::Environment,
            paths: vec!["apps/troupe/*".to_owned(), "github".to_owned()],
            refresh: Duration::ZERO,
            stale_max: Duration::ZERO,
            timeout: Duration::ZERO,
            requests_max: 1,
        };
        for (path, is_allowed) in [
            ("apps/troupe/github", true),
            ("apps/troupe/a/b", true),
            ("github", true),
            ("apps/troupe", false),
            ("apps/other", false),
            ("github2", false),
        ] {
            assert_eq!(settings.allows(path), is_allowed, "{path}");
        }
    }
}
