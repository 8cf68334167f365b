//! Ends server processes that outlive their node, as after SIGKILL or an out-of-memory kill.
//!
//! Every server process has a record, `DATA/processes/RUN/PID`; RUN names one run of the node. Two readers use the
//! records:
//! - a shell that waits until the node is gone, and then runs this program with [`COMMAND`]: the process ends before
//!   another
//!   node takes over its server;
//! - the next start of the node, in case that shell was killed too.
//!
//! The system reuses process ids. So a record holds the start time as well, and only a process with both is ended,
//! together with its process group. A process that left its group stays, as it does when its server is stopped,
//! unless it is in the process namespace of a sandbox.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::process::{GroupSignal, signal_group};

/// The command of the program that ends the processes of one run; hidden from people.
pub const COMMAND: &str = "end-orphans";
/// The folder of the records within the data folder.
const FOLDER: &str = "processes";
/// How long processes have to end by themselves, as their input is closed; and then, after SIGTERM. Another node
/// takes over after a second at the earliest.
const GRACE: Duration = Duration::from_millis(250);
/// How long the system may take to remove killed processes.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Waits for the end of its input, then becomes `$0 end-orphans $1`. A shell holds a tenth of the memory of this
/// program.
const WAIT_FOR_NODE: &str = r#"read -r end; exec "$0" end-orphans "$1""#;

/// Records the server processes of this run of the node.
#[derive(Debug)]
pub struct OrphanGuard {
    run: PathBuf,
    program: PathBuf,
    waiting: Mutex<Option<Child>>,
}

/// The record of one process. Dropped once the process has been ended.
#[derive(Debug)]
pub struct RecordGuard(PathBuf);

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ProcessRecord {
    /// See [`start_time`].
    started: String,
    /// The program alone: arguments may hold secrets.
    command: String,
}

/// When the search for orphans takes place.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SweepTrigger {
    /// Right after the node's end: no process id has been reused.
    NodeGone,
    /// At any time later.
    Later,
}

impl OrphanGuard {
    /// For a run of the node with this data folder. `program` understands [`COMMAND`].
    ///
    /// # Errors
    /// When the data folder is relative and there is no working directory.
    pub fn new(data: &Path, program: PathBuf) -> io::Result<Self> {
        let run = ulid::Ulid::generate().to_string();
        Ok(Self {
            run: std::path::absolute(data)?.join(FOLDER).join(run),
            program,
            waiting: Mutex::default(),
        })
    }

    /// Records a process that has just been started. A process without a record still runs: a full disk stops no
    /// server.
    pub fn record(&self, process: u32, command: &str) -> Option<RecordGuard> {
        // It ended already.
        let started = start_time(process)?;
        let command = command.to_owned();
        let recorded = match self.write(process, &ProcessRecord { started, command }) {
            Ok(recorded) => recorded,
            Err(error) => {
                tracing::warn!(%error, process, "cannot record a server process; the process may keep running after a crash of the node");
                return None;
            }
        };
        if let Err(error) = self.wait_for_node() {
            tracing::warn!(%error, "cannot start the cleanup process: if this node crashes, its MCP server processes keep running until the node starts again");
        }
        Some(recorded)
    }

    fn write(&self, process: u32, record: &ProcessRecord) -> io::Result<RecordGuard> {
        std::fs::create_dir_all(&self.run)?;
        let path = self.run.join(process.to_string());
        std::fs::write(&path, serde_json::to_vec(record)?)?;
        Ok(RecordGuard(path))
    }

    /// Starts the shell that waits for the node's end, unless it runs.
    fn wait_for_node(&self) -> io::Result<()> {
        let mut waiting = self.waiting.lock();
        let runs = |child: &mut Child| matches!(child.try_wait(), Ok(None));
        if waiting.as_mut().is_some_and(runs) {
            return Ok(());
        }
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", WAIT_FOR_NODE])
            .arg(&self.program)
            .arg(&self.run)
            .env_clear()
            .current_dir("/")
            // Only this process holds the other end.
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // What ends the node's group, as Ctrl-C in a terminal, must not end the shell.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        *waiting = Some(command.spawn()?);
        Ok(())
    }
}

impl Drop for RecordGuard {
    fn drop(&mut self) {
        // A record that stays names a process that is gone.
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Ends the processes that earlier runs of the node have left. Blocks for as long as they take to end, at most 1.5 s.
/// Gives their programs.
pub fn end_orphans(data: &Path) -> Vec<String> {
    let runs = entries(&data.join(FOLDER));
    runs.iter()
        .flat_map(|run| end(run, SweepTrigger::Later))
        .collect()
}

/// Runs [`COMMAND`]: ends the processes of a run whose node has ended.
pub fn end_orphans_of_run(run: &Path) {
    end(run, SweepTrigger::NodeGone);
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

#[expect(clippy::disallowed_methods, reason = "on no thread of a runtime")]
fn end(run: &Path, moment: SweepTrigger) -> Vec<String> {
    let mut left: Vec<(u32, String)> = entries(run)
        .iter()
        .filter_map(|path| orphan(path, moment))
        .collect();
    let commands = left.iter().map(|(_, command)| command.clone()).collect();
    let steps = [
        (None, GRACE),
        (Some(GroupSignal::Terminate), GRACE),
        (Some(GroupSignal::Kill), KILL_TIMEOUT),
    ];
    for (signal, timeout) in steps {
        if let Some(signal) = signal {
            left.retain(|(leader, _)| signal_group(*leader, signal));
        }
        let until = Instant::now() + timeout;
        while !left.is_empty() && Instant::now() < until {
            std::thread::sleep(POLL_INTERVAL);
            left.retain(|(leader, _)| is_running(*leader));
        }
    }
    // The shell and the next start of the node may do this at the same time.
    let _ = std::fs::remove_dir_all(run);
    commands
}

/// The process group of a record, and its program, if its processes still run.
fn orphan(path: &Path, moment: SweepTrigger) -> Option<(u32, String)> {
    let leader = path.file_name()?.to_str()?.parse().ok()?;
    let record: ProcessRecord = serde_json::from_slice(&std::fs::read(path).ok()?).ok()?;
    let is_ours = match start_time(leader) {
        Some(started) => started == record.started,
        // The rest of its group keeps its id from being reused; but whose group that is, is certain only now.
        None => moment == SweepTrigger::NodeGone,
    };
    (is_ours && is_running(leader)).then_some((leader, record.command))
}

/// Whether a process group has members that have not ended. Some systems remove ended ones late, which then still
/// count as members.
fn is_running(group: u32) -> bool {
    let exists = signal_group(group, GroupSignal::Probe);
    if !exists || !cfg!(target_os = "linux") {
        return exists;
    }
    let group = group.to_string();
    let is_member = |process: &PathBuf| {
        let stat = stat_of(process).unwrap_or_default();
        let mut fields = stat.split_whitespace();
        let has_ended = matches!(fields.next(), None | Some("Z" | "X"));
        !has_ended && fields.nth(1) == Some(group.as_str())
    };
    entries(Path::new("/proc")).iter().any(is_member)
}

/// The ID of each process, with that of its parent.
#[cfg(unix)]
pub fn parents() -> impl Iterator<Item = (i32, i32)> {
    entries(Path::new("/proc")).into_iter().filter_map(|process| {
        let id = process.file_name()?.to_str()?.parse().ok()?;
        Some((id, stat_of(&process)?.split_whitespace().nth(1)?.parse().ok()?))
    })
}

/// The fields of `/proc/PID/stat` from the state on (proc(5): field 3). The name before it may hold spaces and
/// parentheses.
fn stat_of(process: &Path) -> Option<String> {
    let stat = std::fs::read(process.join("stat")).ok()?;
    Some(String::from_utf8_lossy(&stat).rsplit_once(')')?.1.to_owned())
}

/// The start time of a process, as text that differs for each process with the same id; `None` if there is no such
/// process.
fn start_time(process: u32) -> Option<String> {
    if cfg!(target_os = "linux") {
        start_time_of_proc(process)
    } else if cfg!(unix) {
        start_time_of_ps(process)
    } else {
        None // a job object ends the processes
    }
}

/// In clock ticks since the system started, and which start that was.
fn start_time_of_proc(process: u32) -> Option<String> {
    /// The 22nd field.
    const START_TIME: usize = 19;
    let stat = stat_of(&Path::new("/proc").join(process.to_string()))?;
    let ticks = stat.split_whitespace().nth(START_TIME)?;
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    Some(format!("{ticks} {}", boot.trim()))
}

/// To the second. An id is not reused within one.
fn start_time_of_ps(process: u32) -> Option<String> {
    let mut ps = Command::new("ps");
    ps.args(["-o", "lstart=", "-p", &process.to_string()]);
    // The text depends on both.
    let printed = ps.env("LC_ALL", "C").env("TZ", "UTC").output().ok()?;
    let started = String::from_utf8_lossy(&printed.stdout).trim().to_owned();
    (!started.is_empty()).then_some(started)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::process::CommandExt;

    use super::*;

    /// A process group whose leader ignores SIGTERM.
    fn stubborn() -> Child {
        let mut command = Command::new("sh");
        command.args(["-c", "trap '' TERM; echo; while :; do sleep 0.1; done"]);
        let mut child = command.process_group(0).stdout(Stdio::piped()).spawn().unwrap();
        io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap(); // the trap is set
        child
    }

    fn guard(data: &Path) -> OrphanGuard {
        OrphanGuard::new(data, "/bin/true".into()).unwrap()
    }

    /// Reaps a child when it ends: until then its group exists.
    fn reaped(mut child: Child) -> std::thread::JoinHandle<std::process::ExitStatus> {
        std::thread::spawn(move || child.wait().unwrap())
    }

    #[test]
    fn the_next_start_ends_recorded_processes() {
        let data = tempfile::tempdir().unwrap();
        let child = stubborn();
        std::mem::forget(guard(data.path()).record(child.id(), "sh").unwrap());
        let ended = reaped(child);
        assert_eq!(end_orphans(data.path()), ["sh"]);
        assert!(!ended.join().unwrap().success());
        assert_eq!(end_orphans(data.path()), [""; 0]);
        assert!(entries(&data.path().join(FOLDER)).is_empty());
    }

    #[test]
    fn a_reused_process_id_is_left_alone() {
        let data = tempfile::tempdir().unwrap();
        let mut child = stubborn();
        let guard = guard(data.path());
        let path = guard.record(child.id(), "sh").unwrap().0.clone();
        let record = ProcessRecord {
            started: "1 another start".to_owned(),
            command: "sh".to_owned(),
        };
        for moment in [SweepTrigger::Later, SweepTrigger::NodeGone] {
            std::fs::create_dir_all(&guard.run).unwrap();
            std::fs::write(&path, serde_json::to_vec(&record).unwrap()).unwrap();
            assert_eq!(end(&guard.run, moment), [""; 0]);
        }
        assert!(child.try_wait().unwrap().is_none(), "it runs");
        child.kill().unwrap();
        child.wait().unwrap();
    }

    #[test]
    fn a_group_without_its_leader_is_ended_only_right_after_the_node() {
        let data = tempfile::tempdir().unwrap();
        let mut command = Command::new("sh");
        command.args(["-c", "sleep 97531 & read -r end"]).process_group(0);
        let mut leader = command.stdin(Stdio::piped()).spawn().unwrap();
        let guard = guard(data.path());
        std::mem::forget(guard.record(leader.id(), "sh").unwrap());
        let record = guard.run.join(leader.id().to_string());
        let text = std::fs::read(&record).unwrap();
        drop(leader.stdin.take());
        leader.wait().unwrap();
        assert_eq!(end_orphans(data.path()), [""; 0]);
        assert!(is_running(leader.id()));
        std::fs::create_dir_all(&guard.run).unwrap();
        std::fs::write(&record, text).unwrap();
        end_orphans_of_run(&guard.run);
        assert!(!is_running(leader.id()));
    }

    #[test]
    fn start_times_tell_processes_apart() {
        let own = std::process::id();
        for start_time in [start_time_of_proc, start_time_of_ps] {
            assert_eq!(start_time(own), start_time(own));
            assert_ne!(start_time(own), start_time(1));
            assert_eq!(start_time(u32::MAX), None);
        }
    }
}
