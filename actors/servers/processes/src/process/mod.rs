//! Child processes: found on PATH, started with a small environment, and killed with all processes that they started.

pub mod orphans;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use process_wrap::tokio::{ChildWrapper, CommandWrap};
use secrecy::{ExposeSecret, SecretString};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout, Command};
use troupe_outbound::command_not_found;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_sandbox::ConfinedProgram;

use crate::process::orphans::{OrphanGuard, RecordGuard};

#[cfg(unix)]
const SIGTERM: i32 = 15;
/// Maximum number of searches for the descendants of a process that keeps starting new ones.
#[cfg(unix)]
const DESCENDANT_SEARCHES_MAX: usize = 16;
/// Interval at which the input of a starting process is checked.
#[cfg(target_os = "linux")]
const INPUT_POLL: Duration = Duration::from_millis(50);
/// Time for a package tool to remove a half-finished installation.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(8);

/// Why a process could not be started.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.to_failure())]
pub enum SpawnError {
    /// The command does not exist.
    NotFound {
        command: String,
        path: String,
    },
    /// The operating system refused.
    Refused {
        command: String,
        reason: String,
    },
    /// The server's MCP bundle cannot be used.
    Bundle(String),
    /// The server's files are not on this node.
    Files(String),
    Sandbox(String),
    /// The sandbox needs user namespaces for its allowed hosts, and these steps on the node give it some.
    HostsNotEnforceable {
        steps: String,
    },
    Packages(String),
}

impl SpawnError {
    /// The reasons can name the server's paths and packages, so they count as its text.
    pub fn to_failure(&self) -> Failure {
        match self {
            Self::NotFound { command, path } => command_not_found(command, path),
            Self::Refused { command, reason } => Failure::new(FailureCause::CommandRefused {
                command: command.clone(),
            })
            .with_server_text(reason),
            Self::Bundle(reason) | Self::Files(reason) => Failure::quoted(reason),
            Self::Sandbox(detail) => Failure::new(FailureCause::Sandbox {
                detail: Some(detail.clone()),
            }),
            Self::HostsNotEnforceable { steps } => Failure::new(FailureCause::HostsNotEnforceable)
                .with_remedy(FailureRemedy::OnNode { steps: steps.clone() }),
            Self::Packages(reason) => Failure::new(FailureCause::Installation).with_server_text(reason),
        }
    }

    pub fn refused(command: &str, reason: String) -> Self {
        Self::Refused {
            command: command.to_owned(),
            reason,
        }
    }
}

/// A process and all processes that it started, as long as they stay in its process group. Killed when dropped.
pub struct ProcessTree {
    child: Box<dyn ChildWrapper>,
    is_gone: bool,
    /// Removed after the processes have been killed.
    record: Option<RecordGuard>,
    observer: Option<Box<dyn Fn(u32) + Send + Sync>>,
}

/// Limits for a process and each process that it starts; `None` for the node's own limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProcessLimits {
    /// Address space in bytes. It exceeds the resident memory, because programs reserve more than they use.
    pub address_space_bytes_max: Option<u64>,
    /// Open files, including sockets.
    pub open_files_max: Option<u64>,
}

/// The pipes to a process.
pub struct Pipes {
    pub stdin: ChildStdin,
    pub stdout: ChildStdout,
    pub stderr: ChildStderr,
}

/// Starts a program with all rights of the node's user, never through a shell.
pub fn spawn(program: &ConfinedProgram) -> Result<(ProcessTree, Pipes), String> {
    spawn_with_empty_env(&program.path, |process| {
        if let Some(cwd) = &program.cwd {
            process.current_dir(cwd);
        }
        process.envs(program.env.iter().cloned()).args(&program.args)
    })
}

/// Starts a program with pipes, and without any variable but those that `configure` sets.
pub fn spawn_with_empty_env(
    program: &Path,
    configure: impl FnOnce(&mut Command) -> &mut Command,
) -> Result<(ProcessTree, Pipes), String> {
    let mut wrapped = CommandWrap::with_new(program, |process| {
        configure(process.env_clear())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
    });
    wrapped.wrap(process_wrap::tokio::KillOnDrop);
    #[cfg(unix)]
    wrapped.wrap(process_wrap::tokio::ProcessGroup::leader());
    #[cfg(windows)]
    wrapped.wrap(process_wrap::tokio::JobObject);
    let child = wrapped.spawn().map_err(|error| error.to_string())?;
    let mut tree = ProcessTree {
        child,
        is_gone: false,
        record: None,
        observer: None,
    };
    let pipes = (
        tree.child.stdin().take(),
        tree.child.stdout().take(),
        tree.child.stderr().take(),
    );
    let (Some(stdin), Some(stdout), Some(stderr)) = pipes else {
        return Err("the standard streams of the process cannot be opened".to_owned());
    };
    Ok((
        tree,
        Pipes {
            stdin,
            stdout,
            stderr,
        },
    ))
}

pub fn find(
    command: &str,
    cwd: Option<&str>,
    env: &BTreeMap<String, SecretString>,
) -> Result<PathBuf, SpawnError> {
    let own_path = env.get("PATH").map(|path| OsString::from(path.expose_secret()));
    let path = own_path.or_else(|| std::env::var_os("PATH")).unwrap_or_default();
    let folder = cwd
        .map(PathBuf::from)
        .or_else(|| std::env::current_dir().ok())
        .unwrap_or_default();
    let has_folder = Path::new(command).components().count() > 1;
    which::which_in(command, Some(&path), folder).map_err(|_| SpawnError::NotFound {
        command: command.to_owned(),
        path: if has_folder {
            String::new()
        } else {
            path.to_string_lossy().into_owned()
        },
    })
}

/// Waits until the process has read its input. Only Linux shows that.
pub async fn input_read(stdin: &ChildStdin) {
    #[cfg(target_os = "linux")]
    while let Ok(unread_bytes) = rustix::io::ioctl_fionread(stdin) {
        if unread_bytes == 0 {
            return;
        }
        tokio::time::sleep(INPUT_POLL).await;
    }
    let _ = stdin;
    std::future::pending().await
}

/// Waits until a child has ended, without reaping it. `None` at once where the system cannot do that.
async fn exited(process: u32) -> Option<()> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{Pid, PidfdFlags, pidfd_open};
        let process = Pid::from_raw(i32::try_from(process).ok()?)?;
        let handle = pidfd_open(process, PidfdFlags::empty()).ok()?;
        // It becomes readable at the end. tokio's `AsyncFd` would need unsafe code.
        let handle = tokio::net::unix::pipe::Receiver::from_owned_fd_unchecked(handle).ok()?;
        handle.readable().await.ok()
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = process;
        None
    }
}

/// A signal to a process group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupSignal {
    /// No signal: checks whether the group exists.
    Probe,
    Suspend,
    Resume,
    Terminate,
    Kill,
}

/// Sends a signal to the process group with this leader. Returns false if there is no such group, or the system has
/// no groups.
pub fn signal_group(leader: u32, signal: GroupSignal) -> bool {
    #[cfg(unix)]
    {
        use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};
        let Some(leader) = i32::try_from(leader).ok().and_then(Pid::from_raw) else {
            return false;
        };
        let sent = match signal {
            GroupSignal::Probe => test_kill_process_group(leader),
            GroupSignal::Suspend => kill_process_group(leader, Signal::STOP),
            GroupSignal::Resume => kill_process_group(leader, Signal::CONT),
            GroupSignal::Terminate => kill_process_group(leader, Signal::TERM),
            GroupSignal::Kill => kill_process_group(leader, Signal::KILL),
        };
        // A sandbox's init passes on the other signals, but cannot catch this one.
        match signal {
            GroupSignal::Suspend => {
                for_descendants(leader, |process| _ = kill_process(process, Signal::STOP))
            }
            GroupSignal::Resume => for_descendants(leader, |process| _ = kill_process(process, Signal::CONT)),
            _ => {}
        }
        sent.is_ok()
    }
    #[cfg(not(unix))]
    {
        let _ = (leader, signal);
        false
    }
}

/// Visits each descendant of a process once, also those that start meanwhile. Only Linux shows them.
#[cfg(unix)]
fn for_descendants(ancestor: rustix::process::Pid, visit: impl Fn(rustix::process::Pid)) {
    use crate::process::orphans::parents;
    let mut known = std::collections::HashSet::from([ancestor.as_raw_pid()]);
    for _ in 0..DESCENDANT_SEARCHES_MAX {
        let before = known.len();
        for (process, parent) in parents() {
            if known.contains(&parent) && known.insert(process) {
                rustix::process::Pid::from_raw(process)
                    .into_iter()
                    .for_each(&visit);
            }
        }
        if known.len() == before {
            return;
        }
    }
}

impl ProcessTree {
    /// Limits the process, which has just been started: files that are already open stay open.
    pub fn limit(&self, limits: ProcessLimits) -> Result<(), String> {
        if limits == ProcessLimits::default() {
            return Ok(());
        }
        #[cfg(target_os = "linux")]
        {
            use rustix::process::{Pid, Resource, Rlimit, prlimit};
            let process = self
                .id()
                .and_then(|id| i32::try_from(id).ok())
                .and_then(Pid::from_raw);
            let wanted = [
                (Resource::As, limits.address_space_bytes_max),
                (Resource::Nofile, limits.open_files_max),
            ];
            for (resource, most) in wanted {
                if most.is_some() {
                    let limit = Rlimit {
                        current: most,
                        maximum: most,
                    };
                    let process = process.ok_or_else(|| "the process has no ID".to_owned())?;
                    // `SRCH`: the process has already ended, which is reported elsewhere.
                    match prlimit(Some(process), resource, limit) {
                        Ok(_) | Err(rustix::io::Errno::SRCH) => {}
                        Err(error) => return Err(error.to_string()),
                    }
                    // In a process namespace, the server is one of them.
                    for_descendants(process, |descendant| {
                        _ = prlimit(Some(descendant), resource, limit)
                    });
                }
            }
            Ok(())
        }
        #[cfg(not(target_os = "linux"))]
        Err("process limits are supported only on Linux".to_owned())
    }

    /// Makes the processes end even if this node is killed. The process has just been started.
    pub fn guard(&mut self, guard: &OrphanGuard, command: &str) {
        self.record = self.id().and_then(|id| guard.record(id, command));
    }

    /// Calls the observer with the ID of the process when that has ended, while the system still knows it.
    pub fn show_end_to(&mut self, observer: impl Fn(u32) + Send + Sync + 'static) {
        self.observer = Some(Box::new(observer));
    }

    /// The id of the process itself.
    pub fn id(&self) -> Option<u32> {
        self.child.id()
    }

    /// Waits until the process ends, and kills those that it has left. Returns its exit status, unless that is success.
    pub async fn failure(&mut self) -> Option<String> {
        let status = self.child.inner_mut().wait().await;
        self.kill_all();
        match status {
            Ok(status) => (!status.success()).then(|| describe(status)),
            Err(error) => Some(error.to_string()),
        }
    }

    /// Waits until the process ends; returns its exit status.
    pub async fn ended(&mut self) -> String {
        if let Some((observer, process)) = self.observer.as_ref().zip(self.id())
            && exited(process).await.is_some()
        {
            observer(process);
        }
        match self.child.wait().await {
            Ok(status) => describe(status),
            Err(error) => format!("the exit status of the process is unknown ({error})"),
        }
    }

    /// Ends the process and all processes that it started. Its input must already be closed: most servers then end by
    /// themselves. The others get SIGTERM, then SIGKILL.
    pub async fn stop(mut self, stop_timeout: Duration) {
        if tokio::time::timeout(stop_timeout, self.ended()).await.is_err() {
            #[cfg(unix)]
            {
                // Fails only if the group is gone already.
                let _ = self.child.signal(SIGTERM);
            }
            let _ = tokio::time::timeout(stop_timeout, self.ended()).await;
        }
        self.kill_all();
        let _ = tokio::time::timeout(stop_timeout, self.ended()).await;
    }

    /// Ends a package tool that has not started its server yet. A tool that is killed at once leaves locks, which
    /// stop the next installation for a minute, and half-installed packages.
    pub async fn interrupt(mut self) {
        #[cfg(unix)]
        {
            // Fails only if the group is gone already.
            let _ = self.child.signal(SIGTERM);
            let _ = tokio::time::timeout(CLEANUP_TIMEOUT, self.ended()).await;
        }
        self.kill_all();
        let _ = tokio::time::timeout(CLEANUP_TIMEOUT, self.ended()).await;
    }

    /// Kills the remaining processes of the group, including grandchildren.
    fn kill_all(&mut self) {
        if !std::mem::replace(&mut self.is_gone, true) {
            // Fails if no process is left, which is fine.
            let _ = self.child.start_kill();
        }
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        self.kill_all();
    }
}

fn describe(status: std::process::ExitStatus) -> String {
    #[cfg(unix)]
    {
        use std::os::unix::process::ExitStatusExt;
        if let Some(signal) = status.signal() {
            return format!("the process was killed by signal {signal}");
        }
    }
    match status.code() {
        Some(code) => format!("the process ended with status {code}"),
        None => "the process ended".to_owned(),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_process_has_no_more_than_it_is_given() {
        let args = ["-c", "read go; ulimit -n; ulimit -v"].map(str::to_owned);
        let (tree, pipes) = spawn_with_empty_env(Path::new("/bin/sh"), |shell| shell.args(args)).unwrap();
        let limits = ProcessLimits {
            address_space_bytes_max: Some(1 << 30),
            open_files_max: Some(64),
        };
        tree.limit(limits).unwrap();
        let Pipes {
            mut stdin,
            mut stdout,
            ..
        } = pipes;
        stdin.write_all(b"\n").await.unwrap();
        let mut said = String::new();
        stdout.read_to_string(&mut said).await.unwrap();
        assert_eq!(said, "64\n1048576\n");
    }
}
