//! The key that `troupe client add` creates for a client. It lies beside `admin.key`, or beside the login at another node. The entry
//! names only its ID: people share and commit the files of clients.

use std::{fs, path::PathBuf};

use troupe_protocol::{
    access::{ClientFit, KeyId, NewKey, Role},
    api::CreatedKey,
    error::Code,
};

use crate::Target;
use crate::client::{Client, data_folder};
use crate::error::CliError;
use crate::output::Output;
use crate::text_file::{FileAccess, TextFile};

/// The flag of `troupe connect` that takes the ID.
pub const FLAG: &str = "--client-key";
/// Models allow 64 characters, and Claude Code sends `mcp__ENTRY__TOOL`. This also meets Cursor's limit of 60.
const ENTRY_AND_TOOL_CHARS_MAX: u32 = 57;
/// Keys that may be named after one client.
const NAMES_MAX: u32 = 100;

fn path(target: &Target, id: KeyId) -> Result<PathBuf, CliError> {
    let folder = match (&target.node, &target.data, troupe_machine::login_folder()) {
        (Some(_), None, Some(of_login)) => of_login,
        _ => data_folder(target)?,
    };
    Ok(folder.join(format!("client-{id}.key")))
}

/// The target with the client's key.
pub fn with_key(target: &Target, id: KeyId) -> Result<Target, CliError> {
    let path = path(target, id)?;
    let key = troupe_machine::read_text(&path).map_err(|error| {
        let path = path.display();
        CliError::NoKey(format!(
            "cannot read {path}: {error}. Run `troupe client add` again"
        ))
    })?;
    let mut target = target.clone();
    target.key = Some(key.trim().to_owned());
    Ok(target)
}

/// Whether the key's file is gone, or the node refuses the key.
pub async fn is_lost(target: &Target, id: KeyId) -> bool {
    let asked = async { Client::find(&with_key(target, id)?)?.get(&["me"], &[]).await };
    match asked.await {
        Err(CliError::Problem(problem)) => problem.status == 401,
        other => matches!(other, Err(CliError::NoKey(_))),
    }
}

/// Creates and saves the key for an entry of this client.
pub async fn create(target: &Target, name: &str, entry: &str) -> Result<KeyId, CliError> {
    let client = Client::find(target)?;
    let room = ENTRY_AND_TOOL_CHARS_MAX.saturating_sub(entry.len() as u32);
    let mut new = NewKey::new(name, Role::User);
    new.for_caller = true;
    new.client.usable_tools_only = true;
    new.client.hides_unused_document_tools = true;
    new.client.name_length_max = Some(room.max(*ClientFit::NAME_LENGTHS.start()));
    let mut number = 1;
    let made = loop {
        match client.post(&["keys"], &new).await {
            Err(error) if error.has_code(Code::KeyExists) && number < NAMES_MAX => number += 1,
            made => break made?,
        }
        new.name = format!("{name}-{number}");
    };
    let made: CreatedKey = serde_json::from_value(made).map_err(|error| CliError::unknown_format(&error))?;
    let file = TextFile::read(&path(target, made.info.id)?);
    let saved = file.and_then(|file| file.replace(&made.key, FileAccess::Owner));
    if saved.is_err() {
        client.delete(&["keys", &made.info.id.to_string()]).await?;
    }
    saved.map(|()| made.info.id)
}

/// Deletes the key's file and revokes the key. A failure is only a note, because the entry has changed already.
pub async fn revoke(target: &Target, id: KeyId, output: Output) {
    let own = with_key(target, id).ok().and_then(|own| own.key);
    let was_here = path(target, id).is_ok_and(|path| fs::remove_file(path).is_ok());
    let mut target = target.clone();
    // --key may be the entry's next key, which cannot revoke others.
    target.key = match (&target.node, &target.data) {
        (Some(_), None) => crate::login::saved_key_for(&target).or(own),
        _ => None,
    };
    let revoked = async { Client::find(&target)?.delete(&["keys", &id.to_string()]).await };
    let node = target
        .node
        .as_ref()
        .map(|node| format!(" --node {node}"))
        .unwrap_or_default();
    if let Err(error) = revoked.await
        && !(was_here && error.has_code(Code::KeyNotFound))
    {
        output.note(&format!(
            "note: the client's key was not revoked ({error}); run `troupe key revoke {id}{node}`"
        ));
    }
}
