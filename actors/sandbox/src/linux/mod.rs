//! The sandbox on Linux.

mod confinement;
mod copy;
mod enter;
mod launcher;
mod network;
mod package;
mod paths;
mod plan_socket;
mod refusals;
mod remedies;
mod search_path;
mod temporary;

use std::collections::BTreeMap;
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};
use serde::{Deserialize, Serialize};
use troupe_protocol::server::SandboxSupport;

pub use confinement::{ConfinedLaunch, ConfinedProcess, ProcessConfiner};
pub use copy::copy_missing;
pub use enter::{restrict_to_streams, serve};
pub use launcher::{Launch, Launcher, RunningSandbox};
pub use refusals::Refusals;

/// Maximum number of sockets that a new process passes to the node: the kernel's limit for one message.
const SOCKETS_MAX: usize = 253;
/// The first byte from a new process that is restricted. Any text is the reason for a failure.
const RESTRICTED: u8 = 0;

/// What the node sends to the new process. Not `Debug`, because the environment has secrets.
#[derive(Serialize, Deserialize)]
struct SandboxPlan {
    /// `None` to try the restrictions, and end.
    program: Option<PathBuf>,
    args: Vec<String>,
    cwd: PathBuf,
    env: BTreeMap<String, String>,
    support: SandboxSupport,
    paths: paths::SandboxPaths,
    /// With namespaces: where the node takes connections in the program's network.
    listen: Vec<SocketAddr>,
    /// Without namespaces: the port of the node's HTTP proxy, if hosts are allowed.
    proxy_port: Option<u16>,
}

fn plan_line(plan: &impl Serialize) -> io::Result<Vec<u8>> {
    Ok([serde_json::to_vec(plan)?, vec![b'\n']].concat())
}

/// The first byte, and the sockets that come with it.
fn receive(stream: impl AsFd) -> io::Result<(Vec<u8>, Vec<OwnedFd>)> {
    let mut byte = [0];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(SOCKETS_MAX))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let received = recvmsg(
        stream,
        &mut [IoSliceMut::new(&mut byte)],
        &mut control,
        RecvFlags::CMSG_CLOEXEC,
    )?;
    let mut sockets = Vec::new();
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(passed) = message {
            sockets.extend(passed);
        }
    }
    Ok((byte[..received.bytes].to_vec(), sockets))
}

/// Creates a folder in a private one. Fails for a link, which an archive from another release can have there.
fn private_folder(private: &Path, name: &str) -> Result<PathBuf, String> {
    let folder = private.join(name);
    if folder.is_symlink() {
        return Err(format!(
            "{} is a link instead of a folder; remove it",
            folder.display()
        ));
    }
    let created = std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&folder);
    created.doing("create a private folder").map(|()| folder)
}

/// Puts what was being done before an error.
trait ErrorContext<T> {
    fn doing(self, what: &str) -> Result<T, String>;
}

impl<T, E: std::fmt::Display> ErrorContext<T> for Result<T, E> {
    fn doing(self, what: &str) -> Result<T, String> {
        self.map_err(|error| format!("cannot {what}: {error}"))
    }
}
