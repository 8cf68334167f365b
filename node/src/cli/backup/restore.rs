//! `troupe restore`, and its report.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, counted};
use troupe_protocol::access::SecretName;
use troupe_protocol::api::{KeptWithdrawals, Restored};
use troupe_protocol::error::Code;
use troupe_secrets::vault::BackupKey;

use super::key::{ask_passphrase, key_header, read_key};
use super::{header_of, incomplete_homes_warning};

#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// Backup file from `troupe backup`.
    file: PathBuf,
    /// Confirm that the backup replaces all servers, users, keys, access rules, limits, secrets, conversations,
    /// documents and home folders of the cluster.
    #[arg(long)]
    replace_everything: bool,
    /// Also undo what was withdrawn after the backup: revoked and rotated keys, removed, deactivated and demoted users, and
    /// stricter access rules. Erased users never return.
    #[arg(long)]
    undo_withdrawals: bool,
    /// Leave out the secrets, so that the cluster has none afterwards. Otherwise a restore that cannot decrypt them fails,
    /// and changes nothing.
    #[arg(long)]
    without_secrets: bool,
    /// File with the passphrase of the backup. The passphrase of the original cluster's vault (vault.passphrase_file) works
    /// too. A cluster needs neither for its own backups [default: ask at a terminal, if it is needed].
    #[arg(long, value_name = "FILE", conflicts_with = "key_file")]
    passphrase_file: Option<PathBuf>,
    /// File with the key that decrypts a backup from another cluster and its secrets, instead of a passphrase. Use
    /// cluster/identity.json from the data folder of a node in the other cluster, or vault.keys after a rotation of the key.
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

pub async fn restore(client: &Client, args: RestoreArgs, output: Output) -> Result<ExitCode, CliError> {
    if !args.replace_everything {
        return Err(CliError::Usage(
            "a restore replaces all servers, users, keys, access rules, limits, secrets, conversations, documents and home folders of the cluster; to confirm, add --replace-everything"
                .to_owned(),
        ));
    }
    refuse_missing(&args.file)?;
    let key = read_key(args.passphrase_file.as_deref(), args.key_file.as_deref())?;
    let mut query = vec![("confirm", "replace-everything".to_owned())];
    if args.undo_withdrawals {
        query.push(("undo_withdrawals", "true".to_owned()));
    }
    if args.without_secrets {
        query.push(("without_secrets", "true".to_owned()));
    }
    let has_passphrase = header_of(&args.file).map(|header| header.vault_key.is_some());
    let mut restored = upload(client, &args.file, &query, key.as_ref()).await;
    // Only the node knows whether its own keys open the backup. It changes nothing if they do not.
    let needs_key = restored
        .as_ref()
        .is_err_and(|error| error.has_code(Code::InvalidField));
    if needs_key
        && key.is_none()
        && has_passphrase == Some(true)
        && let Some(key) = ask_passphrase("Passphrase of the backup (not shown): ")?
    {
        restored = upload(client, &args.file, &query, Some(&key)).await;
    }
    if restored.is_err() && args.passphrase_file.is_some() && has_passphrase == Some(false) {
        output.note(
            "the backup has no passphrase; use --key-file, or the vault passphrase of the original cluster (vault.passphrase_file)",
        );
    }
    output.show(restored?, |restored: Restored| describe(&args.file, &restored))?;
    Ok(ExitCode::SUCCESS)
}

async fn upload(
    client: &Client,
    file: &Path,
    query: &[(&str, String)],
    key: Option<&BackupKey>,
) -> Result<serde_json::Value, CliError> {
    let headers = key_header(key)?;
    client
        .upload_with(&["cluster", "restore"], query, headers, file)
        .await
}

fn describe_withdrawals(kept: &KeptWithdrawals) -> String {
    let line = |what: &str, names: &[String]| {
        if names.is_empty() {
            String::new()
        } else {
            format!("\n{what}: {}", names.join(", "))
        }
    };
    let lines = |what: &str, rules: &[String]| {
        if rules.is_empty() {
            String::new()
        } else {
            format!("\n{what}:\n  {}", rules.join("\n  "))
        }
    };
    let mut text = line("these keys stay revoked", &kept.revoked_keys);
    text += &line("these keys keep their new secrets", &kept.rotated_keys);
    text += &line(
        "these users were deactivated or removed, and stay deactivated",
        &kept.deactivated_users,
    );
    if !kept.deactivated_users.is_empty() {
        text += "; `troupe user activate NAME` lets one in again";
    }
    text += &line("these users stay demoted", &kept.demoted_users);
    text += &line(
        "these groups stay without the rights that they lost",
        &kept.demoted_groups,
    );
    text += &line("these users keep their end dates", &kept.ending_users);
    text += &lines(
        "these later rules stay, until `troupe access remove ID`",
        &kept.kept_rules,
    );
    text += &lines(
        "these rules were removed, and allow nothing until you add them again",
        &kept.ended_rules,
    );
    if !text.is_empty() {
        text += "\nto have all of these as in the backup, run the command again with --undo-withdrawals; OAuth clients must connect again";
    }
    text += &line(
        "these users had an end date and are not in the backup, so they cannot sign in until you add and activate them again",
        &kept.barred_users,
    );
    text += &line("these users were erased again", &kept.erased_users);
    text += &line(
        "these nodes erase their data of them when they can",
        &kept.unfinished_nodes,
    );
    text += &lines(
        "these later versions of rules are undone; repeat those that you need",
        &kept.reverted_rules,
    );
    if !kept.are_complete {
        text += "\nwarning: the restore does not know all that was withdrawn after the backup. Repeat the revocations, \
                 deactivations, demotions and erasures since then";
    }
    text
}

fn describe(file: &Path, restored: &Restored) -> String {
    let mut text = format!(
        "{}: {} restored, {} removed, {} unchanged",
        file.display(),
        counted(restored.put, "record"),
        restored.removed,
        restored.unchanged
    );
    text.push_str(&describe_withdrawals(&restored.withdrawals));
    for rights in &restored.returned_rights {
        let role = rights.role.map(|role| format!("the role {role}"));
        let groups = rights.groups.iter().map(|group| format!("the group {group}"));
        let servers = rights
            .has_more_servers
            .then(|| "the servers that `troupe access only` had left out".to_owned());
        let returned: Vec<String> = role.into_iter().chain(groups).chain(servers).collect();
        let _ = write!(text, "\n{} gets back {}", rights.user, returned.join(", "));
    }
    if !restored.returned_rights.is_empty() {
        text.push_str(
            "\nwithdraw what they should not have; an identity provider does not repeat its changes",
        );
    }
    if !restored.homes.is_empty() {
        let servers = restored.homes.join(", ");
        let _ = write!(
            text,
            "\nthese servers now have the home folders of the backup: {servers}"
        );
    }
    if !restored.homes_incomplete.is_empty() {
        let _ = write!(text, "\n{}", incomplete_homes_warning(&restored.homes_incomplete));
    }
    if !restored.servers_with_outside_files.is_empty() {
        let servers = restored.servers_with_outside_files.join(", ");
        let _ = write!(
            text,
            "\nthe files that these servers keep outside a private home folder are not in the backup, and were not restored: {servers}"
        );
    }
    let without_files = restored.documents_without_files;
    if without_files > 0 {
        let _ = write!(
            text,
            "\n{without_files} of {} cannot be read, because the files are not in the backup. Remove these documents, \
             and add the files again",
            counted(restored.documents, "document")
        );
    }
    if restored.chat_files_missing > 0 {
        let files = counted(restored.chat_files_missing, "file");
        let _ = write!(
            text,
            "\nthe backup lacks {files} with results of chats, so these chats cannot be continued"
        );
    }
    for key in &restored.keys_renamed {
        let _ = write!(
            text,
            "\nthe restored key {:?} is now named {:?}, because this cluster already has a key with the old name. The \
             renamed key stays valid, and keeps its role, documents and conversations: only that key sees them, and it is \
             the one that you used in the old cluster. Once you no longer need them, revoke the key:\n  \
             troupe key revoke {:?}",
            key.from, key.to, key.to
        );
    }
    let is_renamed = |name: &String| restored.keys_renamed.iter().any(|key| key.to == *name);
    let of_other_nodes = restored.keys_of_other_nodes.iter();
    let of_other_nodes: Vec<&String> = of_other_nodes.filter(|name| !is_renamed(name)).collect();
    if !of_other_nodes.is_empty() {
        text.push_str(
            "\nthe restored administrator keys of the old cluster's nodes are valid in this cluster. To revoke these keys:",
        );
    }
    for name in of_other_nodes {
        let _ = write!(text, "\n  troupe key revoke {name:?}");
    }
    if !restored.secrets_to_set.is_empty() {
        text.push_str("\nthe secrets were left out. To set new values:");
    }
    for name in &restored.secrets_to_set {
        let _ = write!(text, "\n  troupe secret set {name}{}", describe_purpose(name));
    }
    text
}

/// What a value of a server is for, as a comment. The names of such secrets end with a revision (`.2`) that users never chose.
fn describe_purpose(secret: &SecretName) -> String {
    let parts: Vec<&str> = secret.as_str().split('/').collect();
    let ["server", server, kind, key] = parts.as_slice() else {
        return String::new();
    };
    let kind = match *kind {
        "header" => "header",
        "env" => "environment variable",
        "scheme" => "credential",
        "argument" => "argument",
        _ => return String::new(),
    };
    let is_revision = |end: &str| !end.is_empty() && end.bytes().all(|byte| byte.is_ascii_digit());
    let key = match key.rsplit_once('.') {
        Some((key, revision)) if is_revision(revision) => key,
        _ => *key,
    };
    format!("   # {kind} {key} of server {server}")
}

fn refuse_missing(file: &Path) -> Result<(), CliError> {
    if file.is_file() {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "the file {} does not exist",
        file.display()
    )))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn keys_that_stay_valid_and_secrets_that_are_missing_come_with_their_commands() {
        let answer = json!({
            "made_at": "2027-01-14T09:30:00Z", "put": 1, "removed": 0, "unchanged": 0, "with_secrets": false,
            "keys_renamed": [{ "from": "admin", "to": "admin-restored" }],
            "keys_of_other_nodes": ["admin@alpha"],
            "withdrawals": KeptWithdrawals { are_complete: true, ..KeptWithdrawals::default() },
            "secrets_to_set": ["token", "server/shop/scheme/api_key.2", "server/shop/header/X-Team"],
        });
        let restored: Restored = serde_json::from_value(answer).unwrap();
        let text = describe(Path::new("a.backup"), &restored);
        let commands: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("  ")).collect();
        assert_eq!(
            commands,
            [
                "troupe key revoke \"admin-restored\"",
                "troupe key revoke \"admin@alpha\"",
                "troupe secret set token",
                "troupe secret set server/shop/scheme/api_key.2   # credential api_key of server shop",
                "troupe secret set server/shop/header/X-Team   # header X-Team of server shop",
            ]
        );
    }
}
