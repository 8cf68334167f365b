//! A server's failure as data: its cause, the server's own text, and its remedies.
//!
//! Code decides by these fields, and a failure becomes a sentence only when it is shown. What an audience may see of it
//! is decided in `server/redaction.rs`.
//!
//! # Layout
//! - `wording`: its sentence, and its details for user interfaces
//! - [`sentence`]: the form in which release 0.6 sends and stores a failure

pub mod sentence;
mod wording;

use serde::{Deserialize, Serialize};

pub use crate::remedy::FailureDetails;
use crate::server_name::ServerName;

/// Why a server did not start, or did not answer.
///
/// Only `server_text` and `last_output` are masked. All else is Troupe's own wording, and must not quote a server or
/// its arguments, address or variables, unless the field's comment says who sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// What failed, such as `cannot connect to server shop`.
    pub context: Option<String>,
    /// The node of the process, in a cluster of several nodes.
    pub node: Option<String>,
    /// What went wrong.
    pub cause: FailureCause,
    /// What the server said, or a tool or library that knows its settings. Empty if there is no such text.
    pub server_text: String,
    /// The end of the output of the server's process.
    pub last_output: Option<ProcessOutput>,
    /// What to do, in order.
    pub remedies: Vec<FailureRemedy>,
}

/// What went wrong with a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[allow(missing_docs, reason = "each variant's comment explains its fields")]
pub enum FailureCause {
    /// The server answered with an HTTP error. Its text is the beginning of the body.
    HttpError { status: u16 },
    /// The server redirects to another origin. Its text is the target.
    Redirect { status: u16 },
    /// The server rejected the request that the context names.
    Rejected { http_status: Option<u16> },
    /// The server rejected a `request` that opens a session.
    HandshakeRejected {
        request: String,
        http_status: Option<u16>,
    },
    /// The network connection could not be opened, or broke.
    Connection { description: String },
    /// The process has ended, or has closed its pipes.
    ProcessEnded { description: String },
    /// Troupe has ended the process, because it exceeded the server's memory limit, or was the largest on a full node.
    OutOfMemory {
        used_bytes: u64,
        limit_bytes: u64,
        is_limit_of_node: bool,
    },
    /// The server, or the installation of its packages, took too long.
    StartTimeout { timeout_ms: u64, is_installing: bool },
    /// The program listens on a port instead.
    NotStdio,
    /// The command does not exist. Only administrators see its folder. `search_path` is absent for a command with a
    /// folder, and empty if the reader may not see it.
    CommandNotFound {
        command: String,
        search_path: Option<String>,
    },
    /// The command exists, but does not run. Only administrators see its folder.
    CommandRefused { command: String },
    /// The server's packages cannot be installed.
    Installation,
    /// The sandbox cannot be set up. Only administrators see the `detail`, which can name the node's paths.
    Sandbox { detail: Option<String> },
    /// Without user namespaces, the sandbox cannot enforce its allowed hosts.
    HostsNotEnforceable,
    /// The server's node is away, or `None` if it is no member. The server's text says what binds the server to it.
    NodeAway { node: Option<String> },
    /// A cause by which no code decides.
    Other { description: String },
    /// Only the server's text says what went wrong.
    #[serde(other)]
    Unknown,
}

/// The last lines that a process has written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessOutput {
    /// The lines; `None` if the reader may not see them.
    pub text: Option<String>,
    /// Whether the process has had calls, so that the lines can quote any caller's data.
    pub follows_calls: bool,
}

/// What a person can do about a failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[allow(missing_docs, reason = "each variant's comment explains its fields")]
pub enum FailureRemedy {
    /// Enable the server.
    Enable { server: ServerName },
    /// Give the server a command or a URL.
    SetTransport { server: ServerName },
    /// Log in at the server, or do so again.
    LogIn { server: ServerName, is_repeated: bool },
    /// Store the value of a secret that the server names.
    SetSecret { name: String },
    /// Give the server valid credentials.
    SetCredentials,
    /// Set the target of a redirect as the server's URL.
    SetUrl,
    /// Add a variable that the process has named in its output.
    AddVariable { name: String },
    /// Allow an `action` that the process has tried in its sandbox.
    GrantPermission { action: String },
    /// Mend what the last warning in the server's log says.
    CheckWarning { text: String },
    /// Allow more time for the start.
    RaiseStartTimeout,
    /// Allow more time for the calls of the server, or of one tool.
    RaiseCallTimeout { is_tool_call: bool },
    /// Register the URL of a program that may be an HTTP server.
    RegisterUrl,
    /// Move a server whose node is away, or has left the cluster.
    Move {
        server: ServerName,
        may_start_node: bool,
    },
    /// Change the node's system. Only administrators see the `steps`.
    OnNode { steps: String },
    /// A step for which a user interface has no control. With a capital letter, it is a sentence of its own.
    Advice { text: String },
    /// Such a step that only an administrator can take. It begins with a verb.
    AdminAdvice { text: String },
    /// The end of a [`sentence`] after a process's output. Only administrators see it.
    Unparsed { text: String },
}

impl Failure {
    /// A failure with this cause.
    pub fn new(cause: FailureCause) -> Self {
        Self {
            context: None,
            node: None,
            cause,
            server_text: String::new(),
            last_output: None,
            remedies: Vec::new(),
        }
    }

    /// A failure in Troupe's own words, which every reader sees unchanged.
    pub fn described(description: impl Into<String>) -> Self {
        let description = description.into();
        Self::new(FailureCause::Other { description })
    }

    /// A failure of which only a text is known that may quote the server or its settings.
    pub fn quoted(server_text: impl ToString) -> Self {
        Self::new(FailureCause::Unknown).with_server_text(server_text)
    }

    /// A failure whose cause can have an HTTP status, with the remedy for that status.
    pub fn of_response(cause: FailureCause, server_text: impl ToString) -> Self {
        let mut failure = Self::new(cause).with_server_text(server_text);
        let remedy = match (&failure.cause, failure.http_status()) {
            (FailureCause::Redirect { .. }, _) => Some(FailureRemedy::SetUrl),
            (_, Some(401)) => Some(FailureRemedy::SetCredentials),
            (_, Some(402)) => Some(FailureRemedy::admin_advice(
                "check the credit of the account at the provider",
            )),
            (_, Some(403)) => Some(FailureRemedy::admin_advice(
                "check the permissions of the credentials",
            )),
            (_, Some(404)) => Some(FailureRemedy::admin_advice(
                "check the path of the URL (many MCP servers use /mcp)",
            )),
            _ => None,
        };
        failure.remedies.extend(remedy);
        failure
    }

    /// The failure as a part of what `context` says.
    #[must_use]
    pub fn with_context(mut self, context: impl Into<String>) -> Self {
        let context = context.into();
        self.context = Some(match self.context {
            Some(inner) => format!("{context}: {inner}"),
            None => context,
        });
        self
    }

    /// The failure with the server's own text.
    #[must_use]
    pub fn with_server_text(mut self, server_text: impl ToString) -> Self {
        self.server_text = server_text.to_string();
        self
    }

    /// The failure with the last output of its process, if there is any.
    #[must_use]
    pub fn with_last_output(mut self, text: String, follows_calls: bool) -> Self {
        self.last_output = (!text.is_empty()).then_some(ProcessOutput {
            text: Some(text),
            follows_calls,
        });
        self
    }

    /// The failure with a further remedy.
    #[must_use]
    pub fn with_remedy(mut self, remedy: impl Into<Option<FailureRemedy>>) -> Self {
        self.remedies.extend(remedy.into());
        self
    }

    /// The failure with a further step in words, unless that is empty.
    #[must_use]
    pub fn with_advice(self, text: impl Into<String>) -> Self {
        let text = text.into();
        self.with_remedy((!text.is_empty()).then_some(FailureRemedy::Advice { text }))
    }

    /// The failure for a reader who gets the remedy in another way.
    #[must_use]
    pub fn without_remedies(mut self) -> Self {
        self.remedies.clear();
        self
    }

    /// The HTTP status with which the server has answered.
    pub fn http_status(&self) -> Option<u16> {
        match self.cause {
            FailureCause::HttpError { status } | FailureCause::Redirect { status } => Some(status),
            FailureCause::Rejected { http_status } | FailureCause::HandshakeRejected { http_status, .. } => {
                http_status
            }
            _ => None,
        }
    }
}

/// A constant text cannot quote a server.
impl From<&'static str> for Failure {
    fn from(description: &'static str) -> Self {
        Self::described(description)
    }
}

impl From<&'static str> for Box<Failure> {
    fn from(description: &'static str) -> Self {
        Self::new(description.into())
    }
}

impl FailureRemedy {
    /// A step of an administrator in words.
    pub fn admin_advice(text: impl Into<String>) -> Self {
        Self::AdminAdvice { text: text.into() }
    }

    /// A step in words.
    pub fn advice(text: impl Into<String>) -> Self {
        Self::Advice { text: text.into() }
    }
}
