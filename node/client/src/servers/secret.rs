//! `troupe secret …`. Values are read from standard input or a prompt. On the command line, other users of the machine could see
//! them, and the shell would store them in its history.

use std::{
    io::{self, IsTerminal, Read},
    process::ExitCode,
    time::Duration,
};

use clap::Subcommand;
use serde::Deserialize;
use serde_json::json;
use troupe_protocol::{
    access::{SecretInfo, SecretSourceInfo, SecretSourceKind, SecretsKeyRotation},
    error::Code,
    server::ServerName,
    text::decode_unicode,
};

use crate::change::ChangeArgs;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, counted, or_dash};

/// Longer than the node's default timeout for requests.
const ROTATION_TIMEOUT: Duration = Duration::from_secs(180);

#[derive(Debug, Subcommand)]
pub enum SecretCommand {
    /// Create a secret, or change its value.
    ///
    /// The command reads the value from standard input, without the last line break, or from a prompt. Servers that use
    /// the secret restart or reconnect with the new value.
    Set {
        /// Name of the secret, such as github-token.
        name: String,
    },
    /// List secrets (without values), what uses them, and external secret sources.
    #[command(alias = "ls")]
    List,
    /// Remove a secret. Servers that use the secret fail at their next start.
    Remove {
        /// Name of the secret.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Encrypt all secrets with a new key, which removed nodes do not have.
    ///
    /// Servers keep running. Nodes that are down get the key when they return. If the command is interrupted, run it again.
    ///
    /// The cluster's certificate authority stays, so a person with a removed node's data folder can pose as a member and get the
    /// new key. First block their access to the port for nodes; if you cannot, create a new cluster.
    ///
    /// Another cluster then needs a backup's passphrase to restore secrets. Without `vault.passphrase_file`, a node's `vault.keys`
    /// works as --key-file too.
    RotateKey,
}

pub async fn run(client: &Client, command: SecretCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        SecretCommand::Set { name } => {
            let value = read_value(&name)?;
            let info = client
                .put(&["secrets", &name], &json!({ "value": value }))
                .await?;
            output.show(info, |info: SecretInfo| describe_set(&info))?;
        }
        SecretCommand::List => {
            let mut secrets = client.get(&["secrets"], &[]).await?;
            let sources = client.get(&["secret-sources"], &[]).await?;
            if let Some(list) = secrets.as_object_mut() {
                list.insert("sources".to_owned(), sources["items"].clone());
            }
            output.show(secrets, SecretList::describe)?;
        }
        SecretCommand::Remove { name, change } => {
            let removed = client
                .remove(&["secrets", &name], change, output, &format!("removed {name}"))
                .await;
            let detail = format!("secret {name:?} does not exist; see `troupe secret list`");
            removed.map_err(|error| error.with_detail(Code::SecretNotFound, detail))?;
        }
        SecretCommand::RotateKey => {
            let answer = client
                .post_within(&["secret-key", "rotate"], &json!({}), ROTATION_TIMEOUT)
                .await?;
            output.show(answer, |rotation: SecretsKeyRotation| describe_rotated(&rotation))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn describe_rotated(rotation: &SecretsKeyRotation) -> String {
    let mut lines = vec!["rotated the key of the secrets".to_owned()];
    if rotation.damaged_secrets > 0 {
        let damaged = counted(rotation.damaged_secrets, "damaged secret");
        lines.push(format!("warning: {damaged} could not be encrypted again"));
    }
    if !rotation.secrets.is_empty() || rotation.account_secrets > 0 {
        lines.push(
            "If you have removed a node, it has the values from before its removal, also of deleted secrets. Replace these \
             where they were issued, unless you did so after an earlier rotation and have removed no node since:"
                .to_owned(),
        );
    }
    lines.extend(rotation.secrets.iter().map(|name| format!("  {name}")));
    if rotation.account_secrets > 0 {
        lines.push(format!(
            "  {} of personal accounts",
            counted(rotation.account_secrets, "secret")
        ));
    }
    lines.push(
        "The cluster's certificate authority stays. A person who has a removed node's data folder and reaches the port for nodes \
         can pose as a member and get the new key. Block that access and rotate again, or create a new cluster.\n\
         cluster/identity.json and the vault's passphrase do not decrypt later backups; keep the passphrases of those."
            .to_owned(),
    );
    lines.join("\n")
}

fn describe_set(secret: &SecretInfo) -> String {
    let name = &secret.name;
    // A server's own secret is already referenced by the server.
    let set = if name.as_str().starts_with("server/") {
        format!("set {name}")
    } else {
        format!("set {name}; refer to it as ${{secret:{name}}}")
    };
    if secret.restarted.is_empty() {
        return set;
    }
    let servers: Vec<&str> = secret.restarted.iter().map(ServerName::as_str).collect();
    format!(
        "{set}\nservers that restart with the new value: {}",
        servers.join(", ")
    )
}

/// Reads a value from standard input or from a prompt.
pub(crate) fn read_value(name: &str) -> Result<String, CliError> {
    let failed = |error: io::Error| CliError::Failed(format!("cannot read the value: {error}"));
    let value = if io::stdin().is_terminal() {
        rpassword::prompt_password(format!("value of {name} (not shown): ")).map_err(failed)?
    } else {
        let mut bytes = Vec::new();
        io::stdin().read_to_end(&mut bytes).map_err(failed)?;
        let text = decode_unicode(&bytes).map_err(|error| failed(error.into()))?;
        let without_newline = text.strip_suffix('\n').unwrap_or(&text);
        without_newline
            .strip_suffix('\r')
            .unwrap_or(without_newline)
            .to_owned()
    };
    if value.is_empty() {
        return Err(CliError::Usage(format!(
            "the value of {name} is empty; write the value to standard input"
        )));
    }
    Ok(value)
}

/// The secrets in the vault, and the external sources of secrets.
#[derive(Deserialize)]
struct SecretList {
    items: Vec<SecretInfo>,
    sources: Vec<SecretSourceInfo>,
}

impl SecretList {
    fn describe(self) -> String {
        let secrets = describe_list(self.items);
        if self.sources.is_empty() {
            secrets
        } else {
            format!("{}\n\n{}", secrets.trim_end(), describe_sources(self.sources))
        }
    }
}

fn describe_sources(sources: Vec<SecretSourceInfo>) -> String {
    let mut table = Table::new(&["source", "place", "state", "used by"]);
    for source in sources {
        let place = match source.kind {
            SecretSourceKind::Environment => "environment variables of the node".to_owned(),
            SecretSourceKind::Vault | SecretSourceKind::Files | SecretSourceKind::Command => {
                or_dash(source.location)
            }
        };
        let state = match source.error {
            None => "available".to_owned(),
            Some(error) => format!("NOT AVAILABLE: {error}"),
        };
        table.whole_row([source.name, place, state, source.used_by.join(", ")]);
    }
    table.to_string()
}

fn describe_list(secrets: Vec<SecretInfo>) -> String {
    let mut table = Table::new(&["name", "changed", "last used", "used by"]);
    for secret in secrets {
        let used = or_dash(secret.last_used_at.map(ago));
        table.row([
            secret.name.to_string(),
            ago(secret.updated_at),
            used,
            secret.used_by.join(", "),
        ]);
    }
    table.or("no secrets; set one with `troupe secret set NAME`")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_new_value_names_the_servers_that_restart() {
        let mut secret: SecretInfo = serde_json::from_value(json!({
            "name": "token", "created_at": "2026-01-01T00:00:00Z", "updated_at": "2026-01-01T00:00:00Z",
        }))
        .unwrap();
        assert_eq!(describe_set(&secret), "set token; refer to it as ${secret:token}");
        secret.restarted = ["github", "jira"]
            .map(|name| ServerName::new(name).unwrap())
            .into();
        assert!(describe_set(&secret).ends_with("\nservers that restart with the new value: github, jira"));
    }

    #[test]
    fn sources_are_listed_with_their_state() {
        let sources = json!({ "items": [], "sources": [
            { "name": "corp", "kind": "vault", "location": "https://vault.example.org/", "paths": ["*"],
              "available": false, "error": "HTTP 503 (Vault is sealed)" },
            { "name": "env", "kind": "environment", "paths": ["TOKEN"], "available": true, "used_by": ["server/github"] },
        ] });
        let list: SecretList = serde_json::from_value(sources).unwrap();
        let shown = list.describe();
        assert!(
            shown.contains("NOT AVAILABLE: HTTP 503 (Vault is sealed)"),
            "{shown}"
        );
        assert!(shown.contains("server/github"), "{shown}");
        let list: SecretList = serde_json::from_value(json!({ "items": [], "sources": [] })).unwrap();
        assert!(list.describe().starts_with("no secrets"));
    }
}
