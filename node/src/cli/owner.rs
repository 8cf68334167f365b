//! Commands that open a data folder themselves. They mean the system service as all commands do, and use its settings. Root opens a folder as
//! its owner: a file of root's in it would keep the node from starting, and root can read what the node cannot.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use troupe_client::error::CliError;
use troupe_client::{Target, client};
use troupe_config::{self as config, Flags};
use troupe_machine::SystemService;

/// The system service, if the flags mean it. `settings` is the file that they name.
pub fn service_meant(target: &Target, settings: Option<&Path>) -> Option<SystemService> {
    let service = SystemService::with_data(&client::data_folder(target).ok()?)?;
    let flags = Flags {
        config: settings.map(Path::to_owned),
        ..Flags::default()
    };
    // Other settings describe another node, unless the folder is named too.
    let file = config::settings_file(&flags).and_then(|file| std::path::absolute(file).ok());
    (target.data.is_some() || file.is_none() || file == service.settings).then_some(service)
}

/// Returns the target with its data folder and its settings file, and goes on as the folder's owner. Call it before any thread begins.
pub fn enter(target: &Target, settings: Option<PathBuf>) -> Result<(Target, Option<PathBuf>), CliError> {
    let mut target = target.clone();
    let mut settings = settings;
    if let Some(service) = service_meant(&target, settings.as_deref()) {
        // With `--node`, the folder's key must not go to that node.
        if target.node.is_some() && target.data.is_none() {
            return Ok((target, settings));
        }
        target.data = Some(service.data);
        settings = settings.or(service.settings);
    }
    if let Some(folder) = &target.data {
        become_owner(folder).map_err(|error| {
            CliError::Failed(format!(
                "cannot act as the owner of {}: {error}",
                folder.display()
            ))
        })?;
    }
    Ok((target, settings))
}

fn become_owner(folder: &Path) -> io::Result<()> {
    match fs::metadata(folder) {
        Ok(owner) if rustix::process::geteuid().is_root() && owner.uid() != 0 => {
            switch_user(owner.uid(), owner.gid())
        }
        // The command itself says what is wrong with the folder.
        _ => Ok(()),
    }
}

/// Linux keeps the user for each thread, and later threads inherit it.
#[cfg(target_os = "linux")]
fn switch_user(user: u32, group: u32) -> io::Result<()> {
    use rustix::process::{Gid, Uid};
    use rustix::thread::{set_thread_gid, set_thread_groups, set_thread_uid};

    // As systemd gives them, such as a group that may read TLS keys. A user without an account has none.
    let listed = std::process::Command::new("id")
        .args(["-G", &user.to_string()])
        .output()?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let groups = Vec::from_iter(listed.split_whitespace().flat_map(str::parse).map(Gid::from_raw));
    set_thread_groups(&groups)?;
    set_thread_gid(Gid::from_raw(group))?;
    Ok(set_thread_uid(Uid::from_raw(user))?)
}

#[cfg(not(target_os = "linux"))]
fn switch_user(user: u32, _: u32) -> io::Result<()> {
    Err(io::Error::other(format!(
        "run the command with `sudo -u '#{user}'`"
    )))
}
