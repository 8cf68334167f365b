//! What a user interface shows for a warning or a server's failure, and the control that helps.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A server's failure for user interfaces and programs.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailureDetails {
    /// Kind of the cause: `http_error`, `redirect`, `rejected`, `handshake_rejected`, `connection`, `process_ended`,
    /// `out_of_memory`, `start_timeout`, `not_stdio`, `command_not_found`, `command_refused`, `installation`, `sandbox`,
    /// `hosts_not_enforceable`, `node_away`, `other` or `unknown`. Later releases can add kinds.
    pub cause: String,
    /// HTTP status with which the server answered.
    pub http_status: Option<u16>,
    /// The error message, without the advice of `remedy`.
    pub message: String,
    /// The server's own text or last output, as far as the reader may see it. It is also a part of `message`.
    pub server_text: Option<String>,
    /// The remedy for which a user interface has a control. Its action applies to the server.
    pub remedy: Option<Remedy>,
}

/// The main remedy of a warning or a failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Remedy {
    /// What a user interface does.
    pub action: RemedyAction,
    /// Name of the remedy, such as `Replace secret`.
    pub label: String,
    /// The step in words, with its command or setting, for readers who have no control for the action.
    pub advice: String,
    /// The secret or client of the action. Otherwise the action applies to the subject of the warning.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

impl Remedy {
    /// A remedy for the subject of its warning.
    pub fn new(action: RemedyAction, label: &str, advice: impl Into<String>) -> Self {
        Self {
            action,
            label: label.to_owned(),
            advice: advice.into(),
            target: None,
        }
    }

    /// A remedy for which the web UI has no control.
    pub fn manual(label: &str, advice: impl Into<String>) -> Self {
        Self::new(RemedyAction::Manual, label, advice)
    }

    /// The remedy for this secret or client.
    #[must_use]
    pub fn with_target(mut self, target: &str) -> Self {
        self.target = Some(target.to_owned());
        self
    }
}

/// What a user interface does for a remedy. Treat an unknown action as `manual`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RemedyAction {
    /// Asks for the value of a secret.
    SetSecret,
    /// Begins the login at a server.
    LogIn,
    /// Opens the settings of a server.
    EditServer,
    /// Restarts a server.
    RestartServer,
    /// Accepts the duration of a slow tool.
    ExpectDuration,
    /// Resumes a suspended actor.
    ResumeActor,
    /// Opens the page of a server.
    OpenServer,
    /// Opens the page of a client.
    OpenClient,
    /// Opens the page of an actor.
    OpenActor,
    /// Opens the page of a node, or the list of nodes.
    OpenNode,
    /// Opens the catalogue.
    OpenCatalog,
    /// Opens the changed definitions of tools.
    OpenToolChanges,
    /// Opens the language models.
    OpenLanguageModels,
    /// Opens the list of users.
    OpenUsers,
    /// Shows the advice.
    #[serde(other)]
    Manual,
}
