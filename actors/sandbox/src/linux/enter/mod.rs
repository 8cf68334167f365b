//! The new process restricts itself, and becomes or starts the program. It has one thread, as a new user namespace requires.

mod access;
mod confinement;
mod covers;
mod mounts;
mod namespaces;
mod processes;
mod system_calls;

use std::io::{BufRead, BufReader, IoSlice, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use nix::sched::CloneFlags;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use serde::de::DeserializeOwned;
use troupe_protocol::server::SandboxSupport;

use super::paths::SandboxPaths;
use super::{ErrorContext, RESTRICTED, SOCKETS_MAX, SandboxPlan};
pub(super) use access::{TCP_ABI, landlock_abi};

/// Runs [`COMMAND`](crate::COMMAND). Without a process namespace, returns only after a failure, or a plan without a program.
pub fn serve(socket: &str) -> ExitCode {
    if socket == processes::INIT {
        return processes::init().unwrap_or(ExitCode::FAILURE);
    }
    let address = SocketAddr::from_abstract_name(socket);
    let Ok(node) = address.and_then(|address| UnixStream::connect_addr(&address)) else {
        return ExitCode::FAILURE;
    };
    if socket.starts_with(super::confinement::SOCKET_PREFIX) {
        return report(&node, confinement::follow_plan(&node));
    }
    report(&node, follow_plan(&node))
}

fn report(mut node: &UnixStream, outcome: Result<ExitCode, String>) -> ExitCode {
    outcome.unwrap_or_else(|reason| {
        // The node may be gone.
        let _ = node.write_all(reason.as_bytes());
        ExitCode::FAILURE
    })
}

fn read_plan<P: DeserializeOwned>(sender: &UnixStream) -> Result<P, String> {
    let mut line = String::new();
    BufReader::new(sender)
        .read_line(&mut line)
        .doing("receive the plan")?;
    serde_json::from_str(&line).doing("read the plan")
}

fn follow_plan(node: &UnixStream) -> Result<ExitCode, String> {
    let plan: SandboxPlan = read_plan(node)?;
    if plan.support.has_own_processes {
        return processes::run(&plan, node);
    }
    if plan.support.has_namespaces {
        namespaces::enter_as_user(CloneFlags::empty())?;
    }
    let Some(mut command) = restrict(plan, node)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let error = command.exec();
    Err(error).doing(&format!("execute {}", command.get_program().display()))
}

/// Restricts this process, and answers the node. Returns the program to run.
fn restrict(plan: SandboxPlan, node: &UnixStream) -> Result<Option<Command>, String> {
    let sockets = if plan.support.has_namespaces {
        namespaces::enter(&plan)?
    } else {
        Vec::new()
    };
    std::env::set_current_dir(&plan.cwd).doing("enter the working directory")?;
    access::restrict(&plan.paths, plan.support, plan.proxy_port)?;
    drop_capabilities()?;
    system_calls::restrict(plan.support, &plan.paths, plan.proxy_port.is_some())?;
    pass(node, &sockets.iter().map(AsFd::as_fd).collect::<Vec<_>>())?;
    Ok(plan.program.map(|program| {
        let mut command = Command::new(program);
        command.args(plan.args).envs(plan.env);
        command
    }))
}

/// Takes all files and sockets from this process, except those that are open. Each restriction that the kernel has applies; a
/// missing one is no error. Call it before any thread starts.
pub fn restrict_to_streams() {
    let support = SandboxSupport {
        landlock_abi: landlock_abi(),
        ..SandboxSupport::default()
    };
    let _ = access::restrict(&SandboxPaths::default(), support, None);
    let _ = drop_capabilities();
    let _ = system_calls::restrict(support, &SandboxPaths::default(), false);
}

/// Landlock and seccomp set `no_new_privs`, so a program of root does not get them back.
fn drop_capabilities() -> Result<(), String> {
    let none = CapabilitySets {
        effective: CapabilitySet::empty(),
        permitted: CapabilitySet::empty(),
        inheritable: CapabilitySet::empty(),
    };
    set_capabilities(None, none).doing("drop the capabilities")
}

fn pass(node: &UnixStream, sockets: &[BorrowedFd<'_>]) -> Result<(), String> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(SOCKETS_MAX))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !sockets.is_empty() && !control.push(SendAncillaryMessage::ScmRights(sockets)) {
        return Err("too many hosts are allowed".to_owned());
    }
    let sent = sendmsg(
        node,
        &[IoSlice::new(&[RESTRICTED])],
        &mut control,
        SendFlags::empty(),
    );
    sent.map(drop).doing("answer the node")
}
