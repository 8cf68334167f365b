//! A process namespace. Only a child can enter one, so the node's child starts the hidden command again, as the namespace's init.
//!
//! Both are in the process group that the node signals, and the program has its own. The end of the init ends all processes.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitCode, ExitStatus};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::unistd::{Pid, dup2_stdin, dup2_stdout};
use rustix::process::{self, DumpableBehavior, Resource, Rlimit, WaitOptions};
use rustix::thread::{capabilities, configure_capability_in_ambient_set, set_capabilities};

use super::{namespaces, pass, read_plan, report, restrict};
use crate::linux::{ErrorContext, SandboxPlan, plan_line, receive};
use crate::{COMMAND, OWN_PROGRAM};

/// The argument of the hidden command for an init, whose input is a socket to its parent.
pub(super) const INIT: &str = "init";
/// How long processes go on after the node's end. The node's cleanup process sends SIGTERM within this time.
const GRACE_MS: u16 = 500;

/// Starts the init, and ends as the program does.
pub(super) fn run(plan: &SandboxPlan, node: &UnixStream) -> Result<ExitCode, String> {
    namespaces::enter_as_user(CloneFlags::CLONE_NEWPID)?;
    keep_capabilities().doing("pass on the capabilities")?;
    let (mut channel, of_init) = UnixStream::pair().doing("connect the init")?;
    let mut init = Command::new(OWN_PROGRAM)
        .args([COMMAND, INIT])
        .stdin(OwnedFd::from(of_init))
        .spawn()
        .doing("start the init")?;
    let terminate = SigSet::from(Signal::SIGTERM);
    terminate.thread_block().doing("block signals")?;
    pass(&channel, &[node.as_fd(), io::stdin().as_fd()])?;
    channel
        .write_all(&plan_line(plan).doing("write the plan")?)
        .doing("send the plan")?;
    release_streams()?;

    let mut status = init.wait().doing("wait for the init")?;
    let mut of_program = [0; 4];
    if channel.read_exact(&mut of_program).is_ok() {
        status = ExitStatus::from_raw(i32::from_ne_bytes(of_program));
    }
    if let Some(signal) = status.signal() {
        // This program ignores or handles some signals, and a shell does not. If that fails, the status is that of a failure.
        let _ = process::setrlimit(
            Resource::Core,
            Rlimit {
                current: Some(0),
                maximum: Some(0),
            },
        );
        let _ = terminate.thread_unblock();
        let _ = Command::new("/bin/sh")
            .args(["-c", &format!("kill -{signal} $$")])
            .exec();
    }
    Ok(status
        .code()
        .map_or(ExitCode::FAILURE, |code| ExitCode::from(code as u8)))
}

/// A program that an ordinary user executes has only the ambient capabilities.
fn keep_capabilities() -> io::Result<()> {
    let mut sets = capabilities(None)?;
    sets.inheritable = sets.permitted;
    set_capabilities(None, sets)?;
    for (_, capability) in sets.permitted.iter_names() {
        configure_capability_in_ambient_set(capability, true)?;
    }
    Ok(())
}

/// The node has to notice when the program closes its input or output.
fn release_streams() -> Result<(), String> {
    let null = File::open("/dev/null").doing("open /dev/null")?;
    dup2_stdin(&null)
        .and_then(|()| dup2_stdout(&null))
        .doing("close the streams")
}

/// Runs the init.
pub(super) fn init() -> io::Result<ExitCode> {
    process::set_parent_process_death_signal(Some(process::Signal::KILL))?;
    let mut parent = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let passed = <[OwnedFd; 2]>::try_from(receive(&parent)?.1);
    let [node, input] = passed.map_err(|_| io::ErrorKind::InvalidInput)?;
    dup2_stdin(input)?;
    let node = UnixStream::from(node);
    let (program, signals) = match start_program(&parent, &node) {
        Ok(Some(started)) => started,
        outcome => return Ok(report(&node, outcome.map(|_| ExitCode::SUCCESS))),
    };
    node.shutdown(Shutdown::Write)?;
    let mut deadline: Option<Instant> = None;
    while deadline.is_none_or(|deadline| Instant::now() < deadline) {
        while let Some((ended, status)) = process::wait(WaitOptions::NOHANG)? {
            if ended == program {
                parent.write_all(&status.as_raw().to_ne_bytes())?;
                return Ok(ExitCode::SUCCESS);
            }
        }
        let mut events = [signals.as_fd(), node.as_fd()].map(|source| PollFd::new(source, PollFlags::POLLIN));
        match deadline {
            None => poll(&mut events, PollTimeout::NONE)?,
            Some(_) => poll(&mut events[..1], GRACE_MS)?,
        };
        // The node sends nothing after the plan, so this is its end.
        if events[1].any() == Some(true) {
            deadline = Some(Instant::now() + Duration::from_millis(GRACE_MS.into()));
        }
        if signals
            .read_signal()?
            .is_some_and(|signal| signal.ssi_signo == Signal::SIGTERM as u32)
        {
            // To all other processes of the namespace, which may have ended.
            let _ = kill(Pid::from_raw(-1), Signal::SIGTERM);
        }
    }
    Ok(ExitCode::FAILURE)
}

/// Returns the program's process and the signals for the init; `None` for a plan without a program.
fn start_program(parent: &UnixStream, node: &UnixStream) -> Result<Option<(process::Pid, SignalFd)>, String> {
    let plan = read_plan(parent)?;
    // The program must not get at this process's memory and sockets.
    process::set_dumpable_behavior(DumpableBehavior::NotDumpable).doing("protect the init")?;
    let Some(mut command) = restrict(plan, node)? else {
        return Ok(None);
    };
    let program = command.process_group(0).spawn();
    let program = program.doing(&format!("execute {}", command.get_program().display()))?;
    // Only now, because the program would inherit the mask.
    let signals = Signal::SIGTERM | Signal::SIGCHLD;
    signals.thread_block().doing("block signals")?;
    let signals = SignalFd::with_flags(&signals, SfdFlags::SFD_NONBLOCK).doing("receive signals")?;
    release_streams()?;
    Ok(Some((process::Pid::from_child(&program), signals)))
}
