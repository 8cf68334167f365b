//! The passphrase or key of a backup: from a file, or from a person at a terminal.

use std::io::{self, IsTerminal};
use std::path::Path;

use http::{HeaderMap, HeaderValue};
use secrecy::ExposeSecret;
use troupe_client::error::CliError;
use troupe_config::{read_passphrase_file, read_secret_file};
use troupe_protocol::api::BACKUP_KEY_HEADER;
use troupe_secrets::vault::BackupKey;

/// Asks twice, because a typing error would show only at the restore.
pub(super) fn ask_new_passphrase() -> Result<BackupKey, CliError> {
    let Some(key) = ask_passphrase("Passphrase for the backup (at least 12 characters, not shown): ")? else {
        return Err(CliError::Usage(
            "a backup needs a passphrase of at least 12 characters. Enter it at a terminal, or add --passphrase-file FILE"
                .to_owned(),
        ));
    };
    let repeated = ask_passphrase("Repeat the passphrase: ")?;
    if repeated.is_none_or(|repeated| repeated.to_text() != key.to_text()) {
        let reason = "the passphrases differ, so no backup was written; run the command again";
        return Err(CliError::Failed(reason.to_owned()));
    }
    Ok(key)
}

/// `None` without a terminal, or after an empty answer.
pub(super) fn ask_passphrase(prompt: &str) -> Result<Option<BackupKey>, CliError> {
    if !io::stdin().is_terminal() {
        return Ok(None);
    }
    let passphrase = rpassword::prompt_password(prompt).map_err(|error| {
        CliError::Failed(format!(
            "cannot read the passphrase from the terminal ({error}); use --passphrase-file"
        ))
    })?;
    Ok((!passphrase.is_empty()).then(|| BackupKey::Passphrase(passphrase.into())))
}

/// The key for a backup or its secrets.
pub(super) fn read_key(
    passphrase_file: Option<&Path>,
    key_file: Option<&Path>,
) -> Result<Option<BackupKey>, CliError> {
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

pub(super) fn key_header(key: Option<&BackupKey>) -> Result<HeaderMap, CliError> {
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
