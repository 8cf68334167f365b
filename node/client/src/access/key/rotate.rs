//! `troupe key rotate`

use std::{path::Path, process::ExitCode, time::Duration};

use clap::Args;
use troupe_protocol::{
    access::{KeyInfo, KeyRotation, Principal},
    api::CreatedKey,
    error::Code,
};

use super::{all_keys, find};
use crate::Target;
use crate::client::{ADMIN_KEY_FILE, Client, data_folder};
use crate::duration;
use crate::error::CliError;
use crate::output::Output;
use crate::text_file::{FileAccess, TextFile};

#[derive(Debug, Args)]
pub struct RotateArgs {
    /// Name or ID of the key; see `troupe key list`.
    #[arg(id = "which", value_name = "KEY")]
    key: String,
    /// Time for which the old secret stays valid: a period such as 30m, 12h or 7d, at most 30d. With 0, the old secret and
    /// the sessions of the key end at once.
    #[arg(long, value_name = "PERIOD", default_value = "24h", value_parser = period)]
    overlap: Duration,
}

fn period(text: &str) -> Result<Duration, String> {
    let invalid = || "expected 0, or a period such as 30m, 12h or 7d, at most 30d".to_owned();
    let period = if text == "0" {
        Some(Duration::ZERO)
    } else if text.contains(' ') {
        None
    } else {
        duration::with_unit(text)
    };
    period
        .filter(|period| *period <= KeyRotation::OVERLAP_MAX)
        .ok_or_else(invalid)
}

pub async fn run(
    client: &Client,
    target: &Target,
    args: RotateArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let known = all_keys(client).await?;
    let id = find(&known, &args.key)?;
    let rotation = KeyRotation {
        overlap_ms: Some(u64::try_from(args.overlap.as_millis()).unwrap_or(u64::MAX)),
    };
    let made = client.post(&["keys", &id, "rotate"], &rotation).await;
    let made = made.map_err(|error| {
        let detail = format!("no key has the name or ID {:?}; see `troupe key list`", args.key);
        error.with_detail(Code::KeyNotFound, detail)
    })?;
    let created: CreatedKey =
        serde_json::from_value(made.clone()).map_err(|error| CliError::unknown_format(&error))?;
    output.note(&format!("new secret of {}, shown only once:", created.info.name));
    output.show(made, |made: CreatedKey| made.key)?;
    output.note(&match created.info.old_secret_expires_at {
        Some(end) => {
            format!("The old secret stays valid until {end}. Sign-ins from before then end at that time.")
        }
        None => "The old secret and the sessions of the key have ended.".to_owned(),
    });
    let old = known.iter().find(|key| key.id == created.info.id);
    if let Some(note) = old.and_then(|old| update_key_file(target, old, &created.key)) {
        output.note(&note);
    }
    Ok(ExitCode::SUCCESS)
}

/// Commands on the machine of a node read its administrator key from a file in the data folder. Writes the new secret to this
/// file if it has the old one. Returns what was done, or what remains to do.
fn update_key_file(target: &Target, old: &KeyInfo, new: &str) -> Option<String> {
    if old.created_by != Principal::node().name {
        return None;
    }
    let path = data_folder(target).ok()?.join(ADMIN_KEY_FILE);
    Some(match replace_key(&path, &old.hint, new) {
        Ok(true) => format!("{} has the new secret.", path.display()),
        Ok(false) => format!(
            "Commands on the machine of the node use the old secret, from {ADMIN_KEY_FILE} in the data folder of the \
             node. Write the new secret to this file."
        ),
        Err(error) => format!("{error}. Write the new secret to {}.", path.display()),
    })
}

/// Whether the file has the key with this hint (`trp_Ab3d…`), and so was changed.
fn replace_key(path: &Path, hint: &str, new: &str) -> Result<bool, CliError> {
    let file = TextFile::read(path)?;
    let has_old = file.exists() && file.text().starts_with(hint.trim_end_matches('…'));
    if has_old {
        file.replace(&format!("{new}\n"), FileAccess::Owner)?;
    }
    Ok(has_old)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs;

    use super::*;

    #[test]
    fn an_overlap_is_a_period_of_at_most_thirty_days() {
        for (text, seconds) in [("0", 0), ("30m", 1_800), ("24h", 86_400), ("30d", 2_592_000)] {
            assert_eq!(period(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["", "h", "5", "31d", "-1h", "1 h", "99999999999999999999d", "5ü"] {
            assert!(period(text).is_err(), "{text}");
        }
    }

    #[test]
    fn only_a_file_with_the_old_secret_gets_the_new_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(ADMIN_KEY_FILE);
        assert!(!replace_key(&path, "trp_Ab3d…", "trp_new").unwrap());
        assert!(!path.exists());
        fs::write(&path, "trp_Ab3dxyz\n").unwrap();
        assert!(!replace_key(&path, "trp_Zz3d…", "trp_new").unwrap());
        assert!(replace_key(&path, "trp_Ab3d…", "trp_new").unwrap());
        assert_eq!(fs::read_to_string(&path).unwrap(), "trp_new\n");
    }
}
