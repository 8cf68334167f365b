//! `troupe backup` and `troupe restore`: the whole cluster as one file.

use std::{
    fmt::Write as _,
    fs::File,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use http::{HeaderMap, HeaderValue};
use serde_json::json;
use troupe_backup::{ContentCounts, FileHeader, check_encrypted, examine, is_encrypted, open, read_header};
use troupe_client::Target;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, counted};
use troupe_config::{read_passphrase_file, read_secret_file};
use troupe_protocol::api::KeptWithdrawals;
use troupe_protocol::{
    access::SecretName,
    api::{BACKUP_KEY_HEADER, Restored},
};
use troupe_secrets::vault::BackupKey;

/// `troupe backup verify FILE` checks a backup; `troupe backup verify` writes one to the file `verify`.
const VERIFY: &str = "verify";

#[derive(Debug, Args)]
#[command(override_usage = "troupe backup [OPTIONS] <FILE>\n       troupe backup verify <FILE>")]
pub struct BackupArgs {
    /// File to which the backup is written. An existing file is replaced.
    file: PathBuf,
    /// Backup to verify.
    #[arg(hide = true)]
    verified: Option<PathBuf>,
    /// Leave out the files of documents. After a restore, a document can be opened only if the cluster still has its
    /// file.
    #[arg(long)]
    without_documents: bool,
    /// File with a passphrase of at least 12 characters that encrypts the whole backup, and lets another cluster restore
    /// the secrets. With `verify`, the passphrase lets Troupe check the contents too [default: none; only secrets are
    /// encrypted].
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl BackupArgs {
    /// Whether to check an existing backup. `verify` alone is the name of a file to write.
    pub fn is_verification(&self) -> bool {
        self.verified.is_some() && self.file.as_os_str() == VERIFY
    }
}

#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// Backup file from `troupe backup`.
    file: PathBuf,
    /// Confirm that the backup replaces all servers, users, keys, access rules, limits, secrets, conversations,
    /// documents and home folders of the cluster.
    #[arg(long)]
    replace_everything: bool,
    /// Also bring back the keys that were revoked or rotated after the backup, and the users who were deactivated. Erased
    /// users never return.
    #[arg(long)]
    undo_withdrawals: bool,
    /// File with the passphrase of the backup (`troupe backup --passphrase-file`). The passphrase of the
    /// original cluster's vault (vault.passphrase_file) works too. A cluster needs neither for its own backups.
    #[arg(long, value_name = "FILE", conflicts_with = "key_file")]
    passphrase_file: Option<PathBuf>,
    /// File with the key that decrypts a backup from another cluster and its secrets, instead of a passphrase. Use
    /// cluster/identity.json from the data folder of a node in the other cluster, or vault.keys after a rotation of the key.
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

pub async fn run(target: &Target, args: BackupArgs, output: Output) -> Result<ExitCode, CliError> {
    match &args.verified {
        None => back_up(&Client::find(target)?, args, output).await,
        Some(file) if args.is_verification() => verify(file, args.passphrase_file.as_deref(), output),
        Some(file) => Err(CliError::Usage(format!(
            "unexpected argument {}; to verify a backup, run `troupe backup verify FILE`",
            file.display()
        ))),
    }
}

async fn back_up(client: &Client, args: BackupArgs, output: Output) -> Result<ExitCode, CliError> {
    let query = if args.without_documents {
        vec![("documents", "false".to_owned())]
    } else {
        Vec::new()
    };
    let key = read_key(args.passphrase_file.as_deref(), None)?;
    let headers = key_header(key.as_ref())?;
    let is_replaced = args.file.exists();
    if let Some(passphrase_file) = &args.passphrase_file
        && is_replaced
        && passphrase_file.canonicalize().ok() == args.file.canonicalize().ok()
    {
        let reason = "the backup would replace the file with its passphrase; choose another path";
        return Err(CliError::Usage(reason.to_owned()));
    }
    let bytes = client
        .download(&["cluster", "backup"], &query, headers, &args.file)
        .await?;
    if is_replaced {
        output.note(&format!("replaced the earlier file {}", args.file.display()));
    }
    let encrypted = File::open(&args.file).is_ok_and(|file| is_encrypted(&file));
    let contents = header_of(&args.file).and_then(|header| header.contents);
    if let Some(contents) = &contents {
        output.note(&describe_contents(contents));
        if contents.homes_incomplete > 0 {
            output.note(
                "warning: the backup is incomplete, because a server's call did not end, its node did not answer, or its home \
                 folder is too large. `troupe backup verify FILE` names the servers",
            );
        }
        if contents.secrets > 0 && args.passphrase_file.is_none() {
            output.note(
                "to restore the secrets into another cluster, back up with --passphrase-file. A copy of cluster/identity.json \
                 from the data folder works too, but not after `troupe secret rotate-key`",
            );
        }
    }
    let mut answer = json!({ "file": args.file, "bytes": bytes, "encrypted": encrypted });
    if let Some(contents) = contents {
        answer["contents"] = json!(contents);
    }
    output.show(answer, |_: serde_json::Value| {
        format!("wrote {bytes} bytes to {}", args.file.display())
    })?;
    if args.file.as_os_str() == VERIFY {
        output.note(
            "the new backup is in a file named verify. To verify a backup, run: troupe backup verify FILE",
        );
    }
    Ok(ExitCode::SUCCESS)
}

fn verify(path: &Path, passphrase_file: Option<&Path>, output: Output) -> Result<ExitCode, CliError> {
    let failed = |error: String| CliError::Failed(format!("cannot verify {}: {error}", path.display()));
    let file = File::open(path).map_err(|error| failed(error.to_string()))?;
    let encrypted = is_encrypted(&file);
    let key = read_key(if encrypted { passphrase_file } else { None }, None)?;
    let contents_checked = !encrypted || key.is_some();
    let (header, contents, incomplete_homes) = if contents_checked {
        let mut backup = open(file, key.as_slice()).map_err(|error| failed(error.to_string()))?;
        let examined = examine(&mut backup).map_err(|error| failed(error.to_string()))?;
        let incomplete_homes = examined.incomplete_homes();
        (examined.header, examined.contents, incomplete_homes)
    } else {
        let label = check_encrypted(&file).map_err(|error| failed(error.to_string()))?;
        let contents = label.contents.unwrap_or_default();
        (label, contents, Vec::new())
    };
    if !incomplete_homes.is_empty() {
        output.note(&incomplete_homes_warning(&incomplete_homes));
    }
    let origin = &header.origin;
    let opens_with_passphrase = header.vault_key.is_some();
    let answer = json!({
        "file": path,
        "made_at": origin.made_at,
        "version": origin.version,
        "node": origin.node,
        "cluster": origin.authority,
        "contents": contents,
        "opens_with_passphrase": opens_with_passphrase,
        "encrypted": encrypted,
        "contents_checked": contents_checked,
    });
    let state = if contents_checked && incomplete_homes.is_empty() {
        "a complete"
    } else {
        "an undamaged"
    };
    let made_at = answer["made_at"].as_str().unwrap_or_default().to_owned();
    let passphrase = if !contents_checked {
        "yes; not checked: the passphrase, the contents, and deliberate changes. To check these, add --passphrase-file"
    } else if encrypted {
        "yes; the whole backup is encrypted, and another cluster needs troupe restore --passphrase-file"
    } else if opens_with_passphrase {
        "yes; to restore the secrets in another cluster, use troupe restore --passphrase-file"
    } else {
        "none; to restore the secrets in another cluster, back up with --passphrase-file"
    };
    output.show(answer, |_: serde_json::Value| {
        format!(
            "{} is {state} backup, created {made_at} by Troupe {}\n{}\npassphrase: {passphrase}",
            path.display(),
            origin.version,
            describe_contents(&contents)
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

fn incomplete_homes_warning(servers: &[String]) -> String {
    let servers = servers.join(", ");
    format!("warning: in the backup, the home folders of these servers are missing or outdated: {servers}")
}

fn describe_contents(contents: &ContentCounts) -> String {
    let mut text = format!(
        "{}, {}, {}",
        counted(contents.records, "record"),
        counted(contents.secrets, "secret"),
        counted(contents.documents, "document")
    );
    if contents.documents_without_files > 0 {
        let documents = counted(contents.documents_without_files, "document");
        let _ = write!(text, "; the files of {documents} are not in this backup");
    }
    if contents.homes > 0 {
        let _ = write!(
            text,
            "; the home folders of {}",
            counted(contents.homes, "server")
        );
    }
    if contents.homes_incomplete > 0 {
        let servers = counted(contents.homes_incomplete, "server");
        let _ = write!(text, "; the home folders of {servers} are missing or outdated");
    }
    text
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
    let headers = key_header(key.as_ref())?;
    let mut query = vec![("confirm", "replace-everything".to_owned())];
    if args.undo_withdrawals {
        query.push(("undo_withdrawals", "true".to_owned()));
    }
    let has_passphrase = header_of(&args.file).map(|header| header.vault_key.is_some());
    let restored = client
        .upload_with(&["cluster", "restore"], &query, headers, &args.file)
        .await;
    if restored.is_err() && args.passphrase_file.is_some() && has_passphrase == Some(false) {
        output.note(
            "the backup was created without --passphrase-file; use --key-file, or the vault passphrase of the original cluster \
             (vault.passphrase_file)",
        );
    }
    let answer = restored?;
    let option = key_option(has_passphrase == Some(true));
    output.show(answer, |restored: Restored| {
        describe(&args.file, &restored, option)
    })?;
    Ok(ExitCode::SUCCESS)
}

fn header_of(backup: &Path) -> Option<FileHeader> {
    let file = File::open(backup).ok()?;
    if is_encrypted(&file) {
        check_encrypted(&file).ok()
    } else {
        read_header(file).ok()
    }
}

/// Why a restore without a key leaves out the secrets of another cluster.
fn key_option(has_passphrase: bool) -> &'static str {
    if has_passphrase {
        "--passphrase-file"
    } else {
        "--key-file"
    }
}

fn describe_withdrawals(kept: &KeptWithdrawals) -> String {
    let line = |what: &str, names: &[String]| {
        if names.is_empty() {
            String::new()
        } else {
            format!("\n{what}: {}", names.join(", "))
        }
    };
    let mut text = line("these keys stay revoked", &kept.revoked_keys);
    text += &line("these keys keep their new secrets", &kept.rotated_keys);
    text += &line("these users stay deactivated", &kept.deactivated_users);
    text += &line("these users keep their end dates", &kept.ending_users);
    if !text.is_empty() {
        text += "\nto bring them back as they were, run the command again with --undo-withdrawals; OAuth clients must connect again";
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
    text += "\nroles, groups and rules are as in the backup, and removed users are back with their keys; see `troupe audit`";
    if !kept.are_complete {
        text += "\nwarning: the restore does not know all that was withdrawn after the backup. Repeat the revocations, \
                 deactivations and erasures since then";
    }
    text
}

fn describe(file: &Path, restored: &Restored, key_option: &str) -> String {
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
    let without_files = restored.documents_without_files;
    if without_files > 0 {
        let _ = write!(
            text,
            "\n{without_files} of {} cannot be read, because the files are not in the backup. Remove these documents, \
             and add the files again",
            counted(restored.documents, "document")
        );
    }
    for key in &restored.keys_renamed {
        let _ = write!(
            text,
            "\nthe restored key {:?} is now named {:?}, because this cluster already has a key with the old name. The \
             renamed key stays valid, and keeps its role, documents and conversations. To revoke the key:\n  \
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
        let _ = write!(
            text,
            "\nthe secrets were not restored, because the backup is from another cluster. To restore the secrets, run the \
             command again with {key_option}. To set new values instead:",
        );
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

/// The key for a backup or its secrets.
fn read_key(passphrase_file: Option<&Path>, key_file: Option<&Path>) -> Result<Option<BackupKey>, CliError> {
    use secrecy::ExposeSecret;
    let key = match (passphrase_file, key_file) {
        (Some(file), _) => {
            let passphrase = read_passphrase_file("--passphrase-file", &file.to_string_lossy())
                .map_err(CliError::usage)?;
            BackupKey::Passphrase(passphrase)
        }
        (None, Some(file)) => {
            let text = read_secret_file("--key-file", &file.to_string_lossy()).map_err(CliError::usage)?;
            BackupKey::of_key_file(text.expose_secret()).ok_or_else(|| {
                CliError::Usage(format!(
                    "{} (--key-file) contains no cluster key; use cluster/identity.json from the data folder of a node. After a \
                     rotation of the key, use vault.keys, which works only for a cluster without vault.passphrase_file",
                    file.display()
                ))
            })?
        }
        (None, None) => return Ok(None),
    };
    Ok(Some(key))
}

fn key_header(key: Option<&BackupKey>) -> Result<HeaderMap, CliError> {
    let mut headers = HeaderMap::new();
    let Some(key) = key else {
        return Ok(headers);
    };
    let mut value =
        HeaderValue::from_str(&key.to_text()).map_err(|error| CliError::Failed(error.to_string()))?;
    value.set_sensitive(true);
    headers.insert(BACKUP_KEY_HEADER, value);
    Ok(headers)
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
    use super::*;

    #[test]
    fn a_backup_without_a_passphrase_needs_another_key() {
        assert_eq!(key_option(true), "--passphrase-file");
        assert_eq!(key_option(false), "--key-file");
    }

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
        let text = describe(Path::new("a.backup"), &restored, "--key-file");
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
