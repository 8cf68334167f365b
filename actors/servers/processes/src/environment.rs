//! Environment variables that server processes inherit from the node.
//!
//! The node's environment may contain secrets, so only known variables are inherited. Package tools get more: behind
//! a company's proxy they need its registries to install a server. Credentials that a registry needs are set for a
//! server (`--env`).

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use secrecy::SecretString;
use url::Url;

/// Variables that programs use to find other programs, folders and the language.
const BASIC: &[&str] = if cfg!(windows) {
    &[
        "APPDATA",
        "HOMEDRIVE",
        "HOMEPATH",
        "LOCALAPPDATA",
        "PATH",
        "PATHEXT",
        "PROCESSOR_ARCHITECTURE",
        "PROGRAMDATA",
        "PROGRAMFILES",
        "SYSTEMDRIVE",
        "SYSTEMROOT",
        "TEMP",
        "TMP",
        "USERNAME",
        "USERPROFILE",
    ]
} else {
    &[
        "HOME",
        "LANG",
        "LC_ALL",
        "LOGNAME",
        "PATH",
        "SHELL",
        "TERM",
        "TMPDIR",
        "TZ",
        "USER",
        "XDG_CACHE_HOME",
        "XDG_CONFIG_HOME",
        "XDG_DATA_HOME",
        "XDG_RUNTIME_DIR",
    ]
};

/// Variables for proxies and certificates.
const NETWORK: &[&str] = &[
    "ALL_PROXY",
    "AWS_CA_BUNDLE",
    "CURL_CA_BUNDLE",
    "DENO_CERT",
    "DENO_TLS_CA_STORE",
    "GIT_SSL_CAINFO",
    "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "NIX_SSL_CERT_FILE",
    "NODE_EXTRA_CA_CERTS",
    "NODE_USE_ENV_PROXY",
    "NODE_USE_SYSTEM_CA",
    "NO_PROXY",
    "REQUESTS_CA_BUNDLE",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
];

/// Prefixes of the variables that configure package tools.
const PACKAGE_TOOLS: &[&str] = &[
    "ASDF_",
    "BUN_",
    "CARGO_",
    "CONTAINER_",
    "COREPACK_",
    "DENO_",
    "DOCKER_",
    "FNM_",
    "GONOPROXY",
    "GONOSUMDB",
    "GOPRIVATE",
    "GOPROXY",
    "GOSUMDB",
    "MISE_",
    "NPM_CONFIG_",
    "NUGET_",
    "NVM_",
    "PIPX_",
    "PIP_",
    "PNPM_",
    "PYENV_",
    "RUSTUP_",
    "UV_",
    "VOLTA_",
    "YARN_",
];

/// Words in the names of variables that are secrets.
const SECRETS: &[&str] = &[
    "AUTH",
    "AUTHTOKEN",
    "CREDENTIAL",
    "CREDENTIALS",
    "KEY",
    "OTP",
    "PASS",
    "PASSWD",
    "PASSWORD",
    "SECRET",
    "TOKEN",
];

/// The variables that a server inherits. Only package tools get URLs with a password.
pub fn inherited(
    is_package_tool: bool,
    environment: impl Iterator<Item = (OsString, OsString)>,
) -> impl Iterator<Item = (OsString, OsString)> {
    environment.filter(move |(name, value)| {
        let name = name.to_string_lossy().to_ascii_uppercase();
        let is_open = || value.to_str().is_some_and(|value| password_of(value).is_none());
        BASIC.contains(&name.as_str())
            || (NETWORK.contains(&name.as_str()) && (is_package_tool || is_open()))
            || (is_package_tool && configures_package_tool(&name))
    })
}

/// The variables that a process in a sandbox inherits. It has folders of its own, and the node connects it to hosts.
pub fn for_sandbox(is_package_tool: bool) -> BTreeMap<String, String> {
    let texts = inherited(is_package_tool, std::env::vars_os())
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    texts
        .filter(|(name, _)| !name.starts_with("XDG_") && !is_proxy(name))
        .collect()
}

/// Whether a variable is for proxies or certificates.
pub fn is_for_network(name: &str) -> bool {
    NETWORK.contains(&name.to_ascii_uppercase().as_str())
}

pub fn is_proxy(name: &str) -> bool {
    is_for_network(name) && name.to_ascii_uppercase().ends_with("_PROXY")
}

/// The files and folders with trusted certificates that the node's variables name.
pub fn certificate_files() -> Vec<PathBuf> {
    let values = NETWORK.iter().filter_map(std::env::var_os).map(PathBuf::from);
    values.filter(|value| value.is_absolute()).collect()
}

/// Passwords in URLs that a server may inherit: they must not appear in its log.
pub fn inherited_passwords() -> impl Iterator<Item = SecretString> {
    inherited(true, std::env::vars_os())
        .filter_map(|(_, value)| password_of(value.to_str()?).map(SecretString::from))
}

fn configures_package_tool(name: &str) -> bool {
    !is_secret(name) && PACKAGE_TOOLS.iter().any(|beginning| name.starts_with(beginning))
}

/// Whether a variable or a setting has the name of a secret.
pub fn is_secret(name: &str) -> bool {
    name.to_ascii_uppercase()
        .split(|c: char| !c.is_ascii_alphanumeric())
        .any(|word| SECRETS.contains(&word))
}

/// The password in the first URL that has one. A variable may list several URLs.
fn password_of(value: &str) -> Option<String> {
    let urls = value.split([' ', ',', ';', '|']).filter(|url| url.contains('@'));
    urls.filter_map(|url| {
        if url.contains("://") {
            Url::parse(url).ok()
        } else {
            Url::parse(&format!("http://{url}")).ok()
        }
    })
    .find_map(|url| url.password().map(str::to_owned))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inherited_names(is_package_tool: bool) -> String {
        let environment = [
            ("AWS_SECRET_ACCESS_KEY", "s3cr3t"),
            ("HOME", "/home/ada"),
            ("HTTPS_PROXY", "http://ada:s3cr3t@proxy.example:3128"),
            ("NODE_EXTRA_CA_CERTS", "/etc/ca.pem"),
            ("PIP_INDEX_URL", "https://ada:s3cr3t@nexus.example/simple"),
            ("TROUPE_KEY", "s3cr3t"),
            ("UV_INDEX_CORP_PASSWORD", "s3cr3t"),
            ("UV_KEYRING_PROVIDER", "subprocess"),
            ("no_proxy", ".example,10.0.0.0/8"),
            ("npm_config_//registry.example/:_authToken", "s3cr3t"),
            ("npm_config_registry", "https://nexus.example/npm"),
        ];
        let environment = environment.map(|(name, value)| (name.into(), value.into()));
        let names = inherited(is_package_tool, environment.into_iter()).map(|(name, _)| name);
        let names: Vec<String> = names.map(|name| name.to_string_lossy().into_owned()).collect();
        names.join(" ")
    }

    #[test]
    fn package_tools_inherit_proxies_certificates_and_registries() {
        assert_eq!(
            inherited_names(true),
            "HOME HTTPS_PROXY NODE_EXTRA_CA_CERTS PIP_INDEX_URL UV_KEYRING_PROVIDER no_proxy npm_config_registry"
        );
    }

    #[test]
    fn other_servers_inherit_no_passwords() {
        assert_eq!(inherited_names(false), "HOME NODE_EXTRA_CA_CERTS no_proxy");
    }

    #[test]
    fn passwords_are_found_in_urls() {
        for (value, password) in [
            ("ada:s3cr3t@proxy:3128", Some("s3cr3t")),
            ("https://a/simple https://ada:s3cr3t@b/simple", Some("s3cr3t")),
            ("http://proxy:3128", None),
            ("/home/ada/a@b", None),
        ] {
            assert_eq!(password_of(value).as_deref(), password, "{value}");
        }
    }
}
