//! The new process restricts itself, and becomes the program. It has one thread, as a new user namespace requires.

mod access;
mod mounts;
mod namespaces;
mod system_calls;

use std::io::{IoSlice, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use troupe_protocol::server::SandboxSupport;

use super::paths::Paths;
use super::{Doing, Plan, RESTRICTED, SOCKETS_MAX};
pub(super) use access::{TCP_ABI, landlock_abi};

/// Runs [`COMMAND`](crate::COMMAND). Returns only after a failure, or a plan without a program.
pub fn serve(socket: &str) -> ExitCode {
    let address = SocketAddr::from_abstract_name(socket);
    let Ok(mut node) = address.and_then(|address| UnixStream::connect_addr(&address)) else {
        return ExitCode::FAILURE;
    };
    match follow_plan(&node) {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            // The node may be gone.
            let _ = node.write_all(reason.as_bytes());
            ExitCode::FAILURE
        }
    }
}

fn follow_plan(node: &UnixStream) -> Result<(), String> {
    let text = std::io::read_to_string(node).doing("receive the plan")?;
    let plan: Plan = serde_json::from_str(&text).doing("read the plan")?;
    let sockets = match plan.support.has_namespaces {
        true => namespaces::enter(&plan)?,
        false => Vec::new(),
    };
    std::env::set_current_dir(&plan.cwd).doing("enter the working directory")?;
    access::restrict(&plan.paths, plan.support, plan.proxy_port)?;
    drop_capabilities()?;
    system_calls::restrict(plan.support, plan.proxy_port.is_some())?;
    pass(node, &sockets)?;
    let Some(program) = plan.program else {
        return Ok(());
    };
    let error = Command::new(&program).args(plan.args).envs(plan.env).exec();
    Err(error).doing(&format!("execute {}", program.display()))
}

/// Takes all files and sockets from this process, except those that are open. Each restriction that the kernel has applies; a
/// missing one is no error. Call it before any thread starts.
pub fn restrict_to_streams() {
    let support = SandboxSupport {
        landlock_abi: landlock_abi(),
        has_namespaces: false,
    };
    let _ = access::restrict(&Paths::default(), support, None);
    let _ = drop_capabilities();
    let _ = system_calls::restrict(support, false);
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

fn pass(node: &UnixStream, sockets: &[OwnedFd]) -> Result<(), String> {
    let sockets: Vec<_> = sockets.iter().map(AsFd::as_fd).collect();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(SOCKETS_MAX))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !sockets.is_empty() && !control.push(SendAncillaryMessage::ScmRights(&sockets)) {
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
