//! Errors of commands, as text and exit codes.

use std::process::ExitCode;

use troupe_machine::NoHome;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::failure::FailureDetails;

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The node responded with an error.
    #[error("{}: {}", .0.code, .0.detail)]
    Problem(Box<Problem>),
    /// No node was found.
    #[error("{0}")]
    NoNode(String),
    /// There is no key for the node.
    #[error("{0}")]
    NoKey(String),
    /// A flag or setting is invalid.
    #[error("{0}")]
    Usage(String),
    /// Any other error.
    #[error("{0}")]
    Failed(String),
}

impl CliError {
    /// The error for invalid flags or settings.
    pub fn usage(error: impl std::fmt::Display) -> Self {
        Self::Usage(error.to_string())
    }

    /// Replaces the explanation of a problem with this code by one for the command line.
    #[must_use]
    pub fn with_detail(mut self, code: Code, detail: String) -> Self {
        if let Self::Problem(problem) = &mut self
            && problem.code == code.to_string()
        {
            problem.detail = detail;
        }
        self
    }

    /// Whether the node responded with this code.
    pub fn has_code(&self, code: Code) -> bool {
        matches!(self, Self::Problem(problem) if problem.code == code.to_string())
    }

    /// The response of the node does not have the format that this program expects.
    pub fn unknown_format(error: &serde_json::Error) -> Self {
        Self::Failed(format!(
            "the response of the node has an unknown format ({error}); use the same version of Troupe as the node"
        ))
    }

    /// The command that helps, unless the explanation names one.
    pub fn next_step(&self) -> Option<&'static str> {
        const COMMAND: &str = "`troupe ";
        let Self::Problem(problem) = self else {
            return None;
        };
        // The code's advice is a guess, which a known cause makes wrong.
        let has_known_cause =
            |failure: &FailureDetails| !["other", "start_timeout"].contains(&failure.cause.as_str());
        if problem.failure.as_deref().is_some_and(has_known_cause) {
            return None;
        }
        let action = problem.code.parse::<Code>().ok()?.entry().action;
        let names_command = [COMMAND, "\"troupe "]
            .iter()
            .any(|command| problem.detail.contains(command));
        (action.contains(COMMAND) && !names_command).then_some(action)
    }

    /// The exit code of the process; the help lists the codes.
    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            Self::Problem(problem) if matches!(problem.status, 401 | 403) => 4,
            Self::Problem(_) | Self::Failed(_) => 1,
            Self::Usage(_) => 2,
            Self::NoNode(_) => 3,
            Self::NoKey(_) => 4,
        })
    }
}

impl From<NoHome> for CliError {
    fn from(error: NoHome) -> Self {
        Self::usage(error)
    }
}
