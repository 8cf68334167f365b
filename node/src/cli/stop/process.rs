//! The process that uses a data folder.

use std::{
    fs::{self, File, TryLockError},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use rustix::process::{Pid, Signal, kill_process, test_kill_process};

use crate::cli::service::SERVICE;

/// File in the data folder that the store locks. It contains the process ID of its last holder.
const LOCK_FILE: &str = "lock";
/// Whether `/proc` describes processes. Other systems have no containers with process IDs of their own.
const HAS_PROC: bool = cfg!(target_os = "linux");

/// The process ID in the lock of a data folder, or 0 if the holder has not written it yet; `None` if the folder is free.
pub fn lock_holder(folder: &Path) -> io::Result<Option<u32>> {
    let file = match File::open(folder.join(LOCK_FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    match file.try_lock_shared() {
        Ok(()) => Ok(None),
        Err(TryLockError::WouldBlock) => Ok(Some(io::read_to_string(file)?.trim().parse().unwrap_or(0))),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// A process on this machine.
#[derive(Debug, Clone, Copy)]
pub struct Process(Pid);

impl Process {
    /// The process with this ID, if it has opened the lock of the folder. The ID of a holder in a container or on another
    /// machine belongs to an unrelated process here.
    pub fn with_lock(pid: u32, folder: &Path) -> io::Result<Option<Self>> {
        let Some(process) = i32::try_from(pid).ok().and_then(Pid::from_raw).map(Self) else {
            return Ok(None);
        };
        if !HAS_PROC {
            return Ok(Some(process));
        }
        let identity = |path: PathBuf| fs::metadata(path).map(|file| (file.dev(), file.ino()));
        let lock = identity(folder.join(LOCK_FILE))?;
        let open_files = match fs::read_dir(process.in_proc("fd")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            listed => listed?,
        };
        let mut open_files = open_files.filter_map(|entry| identity(entry.ok()?.path()).ok());
        Ok(open_files.any(|file| file == lock).then_some(process))
    }

    pub fn terminate(self) -> io::Result<()> {
        Ok(kill_process(self.0, Signal::TERM)?)
    }

    /// Whether the process runs. A zombie has ended, although its parent has not noticed yet.
    pub fn is_running(self) -> bool {
        let status = fs::read_to_string(self.in_proc("status")).unwrap_or_default();
        test_kill_process(self.0).is_ok() && !status.contains("\nState:\tZ")
    }

    /// The command that stops the process, if it is a service of systemd.
    pub fn command_of_service(self) -> Option<String> {
        let environment = fs::read(self.in_proc("environ")).unwrap_or_default();
        // The children of a service, such as the programs in a terminal, inherit the variable with the ID of that service.
        let mark = format!("SYSTEMD_EXEC_PID={}", self.0.as_raw_nonzero());
        let is_main = environment
            .split(|byte| *byte == 0)
            .any(|variable| variable == mark.as_bytes());
        systemctl_stop(
            &fs::read_to_string(self.in_proc("cgroup")).unwrap_or_default(),
            is_main,
        )
    }

    fn in_proc(self, file: &str) -> PathBuf {
        PathBuf::from(format!("/proc/{}/{file}", self.0.as_raw_nonzero()))
    }
}

/// The command for a process in these control groups. Before version 248, systemd does not mark the main process of a service.
fn systemctl_stop(groups: &str, is_main: bool) -> Option<String> {
    let group = groups.lines().rfind(|group| group.ends_with(".service"));
    let unit = group.and_then(|group| group.rsplit('/').next());
    let systemctl = if groups.contains("/user@") {
        "systemctl --user"
    } else {
        "sudo systemctl"
    };
    (is_main || unit == Some(SERVICE)).then(|| format!("{systemctl} stop {}", unit.unwrap_or(SERVICE)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_stopped_by_its_unit() {
        let of_user = "0::/user.slice/user-1000.slice/user@1000.service/app.slice";
        for (groups, is_main, command) in [
            (
                "0::/system.slice/troupe.service\n",
                false,
                Some("sudo systemctl stop troupe.service"),
            ),
            (
                "0::/system.slice/mcp.service\n",
                true,
                Some("sudo systemctl stop mcp.service"),
            ),
            (
                &format!("{of_user}/troupe.service\n"),
                true,
                Some("systemctl --user stop troupe.service"),
            ),
            (&format!("{of_user}/gnome-terminal-server.service\n"), false, None),
            ("0::/\n", false, None),
        ] {
            assert_eq!(systemctl_stop(groups, is_main).as_deref(), command, "{groups}");
        }
    }
}
