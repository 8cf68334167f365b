//! The words of a failure: a sentence for commands, clients and logs, or details for a user interface. Pure.

use std::fmt::{self, Write as _};

use super::{Failure, FailureCause, FailureDetails, FailureRemedy, ProcessOutput};
use crate::remedy::{Remedy, RemedyAction};
use crate::sandbox::NODE_REMEDIES;
use crate::text::memory_in_words;

// Release 0.6 finds the parts of a sentence by these words, and so does `sentence::read`.
pub(super) const OUTPUT_AFTER_CALLS: &str = " (last output, after calls: ";
pub(super) const INSTALLATION_FAILED: &str = "the packages cannot be installed";
pub(super) const SANDBOX_FAILED: &str = "the server cannot start in its sandbox";
pub(super) const HOSTS_NOT_ENFORCEABLE: &str =
    "the list of allowed hosts cannot be enforced, because this system does not allow user namespaces";
pub(super) const START_OR_MOVE: &str = "Start that node, or run `troupe server move ";
pub(super) const SERVER_RETURNED: &str = "the server returned ";

/// The whole sentence, with each remedy in words.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(context) = &self.context {
            write!(f, "{context}: ")?;
        }
        if let Some(node) = &self.node {
            write!(f, "on node {node}, ")?;
        }
        self.write_cause(f)?;
        if let Some(output) = &self.last_output {
            write!(f, "{output}")?;
        }
        for remedy in &self.remedies {
            let advice = remedy.to_string();
            let separator = match remedy {
                FailureRemedy::Unparsed { .. } | FailureRemedy::OnNode { .. } => "",
                _ if advice.starts_with(char::is_uppercase) => ". ",
                _ => "; ",
            };
            write!(f, "{separator}{advice}")?;
        }
        if matches!(
            self.cause,
            FailureCause::Redirect { .. } | FailureCause::HandshakeRejected { .. }
        ) {
            f.write_char(')')?;
        }
        Ok(())
    }
}

impl Failure {
    /// The failure for a user interface, which shows a control in place of the first remedy that has one.
    pub fn details(&self) -> FailureDetails {
        let mut rest = self.clone();
        let at = rest.remedies.iter().position(|remedy| remedy.control().is_some());
        let remedy = at.and_then(|at| rest.remedies.remove(at).control());
        let output = self.last_output.as_ref().and_then(|output| output.text.clone());
        let server_text = (!self.server_text.is_empty()).then(|| self.server_text.clone());
        FailureDetails {
            cause: <&str>::from(&self.cause).to_owned(),
            http_status: self.http_status(),
            message: rest.to_string(),
            server_text: server_text.or(output),
            remedy,
        }
    }

    /// Writes the cause with the server's text. A redirect and a handshake leave their parenthesis open for the remedy.
    fn write_cause(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.server_text.as_str();
        match &self.cause {
            FailureCause::Unknown => return f.write_str(text),
            FailureCause::NodeAway { node: Some(node) } => {
                return write!(f, "its node {node} is away, and {text}");
            }
            FailureCause::NodeAway { node: None } => {
                return write!(f, "its node is not a member of this cluster, and {text}");
            }
            FailureCause::Rejected { http_status } => return write_response(f, *http_status, text),
            FailureCause::HttpError { status } => write!(f, "{SERVER_RETURNED}HTTP {status}")?,
            FailureCause::Redirect { status } => {
                return write!(f, "{SERVER_RETURNED}HTTP {status} (redirect to {text}");
            }
            FailureCause::HandshakeRejected { request, http_status } => {
                write!(f, "the server rejected {request} (")?;
                return write_response(f, *http_status, text);
            }
            FailureCause::Connection { description }
            | FailureCause::ProcessEnded { description }
            | FailureCause::Other { description } => f.write_str(description)?,
            FailureCause::OutOfMemory {
                used_bytes,
                limit_bytes,
                is_limit_of_node,
            } => {
                let used = memory_in_words(*used_bytes);
                let limit = memory_in_words(*limit_bytes);
                write!(f, "Troupe ended the process at {used} of memory, because ")?;
                if *is_limit_of_node {
                    write!(f, "it was the largest when the node's {limit} were almost used")?;
                } else {
                    write!(f, "the server's limit is {limit}")?;
                }
            }
            FailureCause::StartTimeout {
                timeout_ms,
                is_installing: true,
            } => {
                write!(f, "the packages were not installed within {timeout_ms} ms")?;
            }
            FailureCause::StartTimeout { timeout_ms, .. } => {
                write!(f, "the server was not ready within {timeout_ms} ms")?
            }
            FailureCause::NotStdio => f.write_str("the program does not support MCP over stdio")?,
            FailureCause::CommandNotFound { command, search_path } => {
                write!(f, "command {command:?} was not found")?;
                match search_path.as_deref() {
                    None => {}
                    Some("") => f.write_str(" on PATH")?,
                    Some(path) => write!(f, " on PATH ({path})")?,
                }
            }
            FailureCause::CommandRefused { command } => write!(f, "command {command:?} cannot be started")?,
            FailureCause::Installation => f.write_str(INSTALLATION_FAILED)?,
            FailureCause::Sandbox { detail: None } => f.write_str(SANDBOX_FAILED)?,
            FailureCause::Sandbox { detail: Some(detail) } => write!(f, "{SANDBOX_FAILED}: {detail}")?,
            FailureCause::HostsNotEnforceable => write!(f, "{SANDBOX_FAILED}: {HOSTS_NOT_ENFORCEABLE}")?,
        }
        write_in_parentheses(f, text)
    }
}

fn write_response(f: &mut fmt::Formatter<'_>, http_status: Option<u16>, text: &str) -> fmt::Result {
    let Some(status) = http_status else {
        return f.write_str(text);
    };
    write!(f, "HTTP {status}")?;
    write_in_parentheses(f, text)
}

fn write_in_parentheses(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    if text.is_empty() {
        Ok(())
    } else {
        write!(f, " ({text})")
    }
}

impl fmt::Display for ProcessOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.text {
            None => f.write_str(" (the server's log has its last output)"),
            Some(text) if self.follows_calls => write!(f, "{OUTPUT_AFTER_CALLS}{text})"),
            Some(text) => write!(f, " (last output: {text})"),
        }
    }
}

/// The remedy for readers who have no control for it.
impl fmt::Display for FailureRemedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Enable { server } => {
                write!(f, "an administrator can enable the server with `troupe server enable {server}`")
            }
            Self::SetTransport { server } => {
                write!(f, "an administrator can set one with `troupe server set {server}`")
            }
            Self::LogIn { server, is_repeated } => write!(
                f,
                "Log in {}on the server's page, /#/registry/servers/{server}, or with `troupe server login {server}`",
                if *is_repeated { "again " } else { "" }
            ),
            Self::SetSecret { name } => write!(f, "set the secret with `troupe secret set {name}`"),
            Self::SetCredentials => f.write_str(
                "replace the secret with the credentials, or add the header \"Authorization: Bearer KEY\" if there is none",
            ),
            Self::SetUrl => f.write_str("if the server has moved, set this URL with `troupe server set`"),
            Self::AddVariable { name } => write!(f, "add {name} to the server's environment"),
            Self::GrantPermission { action } => {
                write!(f, "the sandbox does not allow {action}; add this to the server's permissions")
            }
            Self::RaiseStartTimeout => f.write_str("Raise the server's start timeout"),
            Self::RaiseCallTimeout { is_tool_call: true } => f.write_str(
                "To allow more time, run `troupe server set` with --call-timeout or --tool-timeout (in the API, \
                 call_timeout_ms or tool_timeouts_ms)",
            ),
            Self::RaiseCallTimeout { .. } => f.write_str(
                "To allow more time, run `troupe server set` with --call-timeout (in the API, call_timeout_ms)",
            ),
            Self::RegisterUrl => f.write_str("If the program is an HTTP server, register its URL instead of the command"),
            Self::Move { server, may_start_node: true } => write!(f, "{START_OR_MOVE}{server} NODE --leave-files`"),
            Self::Move { server, .. } => write!(f, "Run `troupe server move {server} NODE --leave-files`"),
            Self::OnNode { steps } => write!(f, "{NODE_REMEDIES}{steps}"),
            Self::CheckWarning { text } | Self::Advice { text } | Self::AdminAdvice { text } | Self::Unparsed { text } => f.write_str(text),
        }
    }
}

impl FailureRemedy {
    /// The remedy with the action and the label of its control, unless it says more than a label can.
    fn control(&self) -> Option<Remedy> {
        let control = |action, label: &str| Remedy::new(action, label, self.to_string());
        let (action, label) = match self {
            Self::SetSecret { name } => {
                return Some(control(RemedyAction::SetSecret, "Set secret").with_target(name));
            }
            Self::Enable { .. } => (RemedyAction::OpenServer, "Open server"),
            Self::SetTransport { .. } => (RemedyAction::EditServer, "Set URL"),
            Self::LogIn { .. } => (RemedyAction::LogIn, "Log in"),
            Self::SetCredentials => (RemedyAction::EditServer, "Edit credentials"),
            Self::SetUrl => (RemedyAction::EditServer, "Edit URL"),
            Self::AddVariable { name } => {
                return Some(control(RemedyAction::EditServer, &format!("Add variable {name}")));
            }
            Self::RaiseStartTimeout => (RemedyAction::EditServer, "Raise start timeout"),
            Self::RaiseCallTimeout { .. } => (RemedyAction::EditServer, "Raise timeout"),
            Self::Move { .. } => (RemedyAction::OpenServer, "Move server"),
            Self::GrantPermission { .. }
            | Self::CheckWarning { .. }
            | Self::RegisterUrl
            | Self::OnNode { .. }
            | Self::Advice { .. }
            | Self::AdminAdvice { .. }
            | Self::Unparsed { .. } => return None,
        };
        Some(control(action, label))
    }
}
