//! The socket over which a new process gets its plan, and answers.

use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::{UnixListener, UnixStream};

use super::{ErrorContext, RESTRICTED, plan_line, receive};
use crate::COMMAND;

const RESTRICT_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct PlanSocket {
    name: String,
    listener: UnixListener,
}

/// What a process answers to its plan.
pub(super) enum LaunchResponse {
    /// With the sockets in its network, and the connection to it.
    Restricted(Vec<OwnedFd>, UnixStream),
    /// With the reason.
    NotRestricted(String),
}

impl PlanSocket {
    /// The prefix of the name tells the process which kind of plan it gets.
    pub fn new(prefix: &str) -> Result<Self, String> {
        let name = format!("{prefix}{:032x}", fastrand::u128(..));
        let listener = UnixListener::bind(format!("\0{name}")).doing("listen for the sandbox")?;
        Ok(Self { name, listener })
    }

    /// The arguments of the new process.
    pub fn arguments(&self) -> [&str; 2] {
        [COMMAND, &self.name]
    }

    /// Sends the plan to the process with this ID, and waits for its answer.
    pub async fn send(&self, plan: &impl Serialize, process: Option<u32>) -> Result<LaunchResponse, String> {
        let exchange = async {
            // Any process can connect to an abstract socket, and the plan has secrets.
            let mut stream = loop {
                let (stream, _) = self.listener.accept().await?;
                let peer = stream.peer_cred()?.pid().and_then(|id| u32::try_from(id).ok());
                if peer.is_some() && peer == process {
                    break stream;
                }
            };
            stream.write_all(&plan_line(plan)?).await?;
            let (mut answer, sockets) = stream.async_io(Interest::READABLE, || receive(&stream)).await?;
            // The answer ends when the program is executed.
            stream.read_to_end(&mut answer).await?;
            io::Result::Ok(match answer.as_slice() {
                [] => return Err(io::ErrorKind::UnexpectedEof.into()),
                [RESTRICTED] => LaunchResponse::Restricted(sockets, stream),
                [RESTRICTED, reason @ ..] | reason => {
                    LaunchResponse::NotRestricted(String::from_utf8_lossy(reason).into_owned())
                }
            })
        };
        let answer = tokio::time::timeout(RESTRICT_TIMEOUT, exchange).await;
        answer.doing("start the sandbox")?.doing("start the sandbox")
    }

    /// Has a new process follow a plan that executes no program.
    pub async fn run(&self, launcher: &Path, plan: &impl Serialize) -> Result<LaunchResponse, String> {
        let mut command = tokio::process::Command::new(launcher);
        command.args(self.arguments()).env_clear().kill_on_drop(true);
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut child = command.spawn().doing("start the sandbox")?;
        let answer = self.send(plan, child.id());
        let ended = async {
            let status = child.wait().await;
            // Its answer may still be unread.
            tokio::time::sleep(Duration::from_secs(1)).await;
            status.doing("start the sandbox")
        };
        tokio::select! {
            biased;
            outcome = answer => outcome,
            status = ended => Err(format!("the trial of the sandbox ended without an answer ({})", status?)),
        }
    }
}
