//! A node that was removed from its cluster, and finds clusters by itself, joins again as a new member.
//!
//! That is how a Kubernetes pod returns after its StatefulSet was scaled down and up again: its volume still has the data of the
//! removed member. The former data stays in the folder `former`, because the audit log and the call records of the node are only
//! there.

use std::{fs, io, path::Path};

use troupe_client::error::CliError;
use troupe_store::files;

/// Folder with the data of the removed member. The next removal replaces it.
const FORMER: &str = "former";
/// Exists while data is being moved.
const UNFINISHED: &str = "former.unfinished";
/// What stays: the lock of the data folder, the folder that ext4 creates, downloaded models, and the folder that the Helm chart
/// mounts for the files of servers.
const KEPT: [&str; 6] = [FORMER, UNFINISHED, "lock", "lost+found", "models", "server-files"];

/// Moves the data of a removed member aside, so that the next start begins with an empty data folder.
pub fn set_data_aside(data: &Path) -> Result<(), CliError> {
    eprintln!(
        "troupe: this node was removed from its cluster and joins again as a new member; moving its former data to {}",
        data.join(FORMER).display()
    );
    begin(data)
        .and_then(|()| move_all(data))
        .map_err(|error| failed(data, &error))
}

/// Completes a move that was interrupted.
pub fn finish(data: &Path) -> Result<(), CliError> {
    if data.join(UNFINISHED).exists() {
        move_all(data).map_err(|error| failed(data, &error))
    } else {
        Ok(())
    }
}

fn failed(data: &Path, error: &io::Error) -> CliError {
    CliError::Failed(format!(
        "cannot move this node's former data to {}: {error}",
        data.join(FORMER).display()
    ))
}

fn begin(data: &Path) -> io::Result<()> {
    let former = data.join(FORMER);
    if former.exists() {
        fs::remove_dir_all(&former)?;
    }
    files::create_private_folder(&former).map_err(io::Error::other)?;
    files::write_private(&data.join(UNFINISHED), b"").map_err(io::Error::other)
}

fn move_all(data: &Path) -> io::Result<()> {
    let former = data.join(FORMER);
    for entry in fs::read_dir(data)? {
        let entry = entry?;
        let name = entry.file_name();
        if !KEPT.iter().any(|kept| name == *kept) {
            fs::rename(entry.path(), former.join(name))?;
        }
    }
    files::remove(&data.join(UNFINISHED)).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn former_data_moves_aside_also_after_an_interruption() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path();
        let write = |name: &str, text: &str| {
            fs::create_dir_all(data.join(name).parent().unwrap()).unwrap();
            fs::write(data.join(name), text).unwrap();
        };
        let read = |name: &str| fs::read_to_string(data.join(name)).ok();
        for text in ["first", "second"] {
            write("cluster/node.json", text);
            write("store/db", text);
            write("models/list", "models");
            write("server-files/notes", "notes");
            begin(data).unwrap();
            fs::rename(data.join("store"), data.join("former/store")).unwrap();
            finish(data).unwrap();
            finish(data).unwrap();
            assert_eq!(read("former/cluster/node.json").as_deref(), Some(text));
            assert_eq!(read("former/store/db").as_deref(), Some(text));
            assert_eq!(read("models/list").as_deref(), Some("models"));
            assert_eq!(read("server-files/notes").as_deref(), Some("notes"));
            assert!(!data.join("cluster").exists() && !data.join("store").exists());
        }
    }
}
