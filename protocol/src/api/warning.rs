//! Warnings: what is wrong, why, and what helps.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::WarningCode;
use crate::remedy::Remedy;

/// A warning for operators.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Warning {
    /// Type of the warning, such as `mailbox_growing`.
    #[schema(value_type = String)]
    pub code: WarningCode,
    /// Severity of the warning.
    pub severity: Severity,
    /// The whole warning in one sentence, for logs.
    pub text: String,
    /// Actor or server that causes the warning; empty for the node.
    pub subject: String,
    /// What is affected.
    pub scope: WarningScope,
    /// What is wrong, in a few words.
    pub title: String,
    /// The cause, in words.
    pub reason: String,
    /// What most likely removes the cause.
    pub remedy: Option<Remedy>,
    /// What must happen after the remedy for the warning to end, such as `the next health check`.
    pub waits_for: Option<String>,
}

impl Warning {
    /// A warning of the severity [`Severity::Warning`], without subject and remedy.
    pub fn new(
        code: WarningCode,
        scope: WarningScope,
        title: impl Into<String>,
        reason: impl Into<String>,
    ) -> Self {
        let reason = reason.into();
        Self {
            code,
            severity: Severity::Warning,
            text: reason.clone(),
            subject: String::new(),
            scope,
            title: title.into(),
            reason,
            remedy: None,
            waits_for: None,
        }
    }

    /// The warning with another severity.
    #[must_use]
    pub fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// The warning with its actor or server.
    #[must_use]
    pub fn with_subject(mut self, subject: &str) -> Self {
        subject.clone_into(&mut self.subject);
        self
    }

    /// The warning with its remedy, whose advice ends the text.
    #[must_use]
    pub fn with_remedy(mut self, remedy: Remedy) -> Self {
        self.text = format!("{}; {}", self.text, remedy.advice);
        self.remedy = Some(remedy);
        self
    }

    /// The warning with its title at the start of the text, for a reason that does not say what is wrong.
    #[must_use]
    pub fn with_title_in_text(mut self) -> Self {
        self.text = format!("{}: {}", self.title, self.text);
        self
    }

    /// The key that sorts the most harmful warning first, and mere information last.
    pub fn harm_order(&self) -> (bool, WarningScope, Reverse<Severity>) {
        (
            self.severity == Severity::Info,
            self.scope,
            Reverse(self.severity),
        )
    }
}

/// Severity of a warning.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    /// For information only.
    Info,
    /// Needs attention soon.
    Warning,
    /// Needs attention immediately.
    Error,
}

/// What a warning affects, most harmful first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WarningScope {
    /// The whole cluster.
    Cluster,
    /// One node.
    Node,
    /// A server, or another service that Troupe uses.
    Server,
    /// Some tools of a server.
    Tool,
    /// Some clients.
    Client,
    /// Nothing fails, but the setup has a risk or needs a decision.
    Setup,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn scope_orders_before_severity_and_notes_come_last() {
        let expected = [
            (WarningScope::Cluster, Severity::Warning),
            (WarningScope::Node, Severity::Error),
            (WarningScope::Node, Severity::Warning),
            (WarningScope::Tool, Severity::Error),
            (WarningScope::Setup, Severity::Warning),
            (WarningScope::Cluster, Severity::Info),
        ];
        let warnings = expected.map(|(scope, severity)| {
            Warning::new(WarningCode::CallsSlow, scope, "", "").with_severity(severity)
        });
        assert!(warnings.is_sorted_by_key(Warning::harm_order));
    }

    #[test]
    fn a_remedy_with_an_unknown_action_is_manual() {
        let mut warning = json!(Warning::new(
            WarningCode::DiskFailed,
            WarningScope::Node,
            "Broken",
            "broken"
        ));
        assert_eq!(Warning::deserialize(&warning).unwrap().remedy, None);
        warning["remedy"] = json!({ "action": "new", "label": "Repair", "advice": "repair it" });
        assert_eq!(
            Warning::deserialize(&warning).unwrap().remedy,
            Some(Remedy::manual("Repair", "repair it"))
        );
    }

    #[test]
    fn a_warning_with_an_unknown_code_passes_through() {
        let sent = json!({
            "code": "fan_stopped", "severity": "error", "text": "the fan has stopped", "subject": "",
            "scope": "node", "title": "No cooling", "reason": "the fan has stopped",
        });
        let warning = Warning::deserialize(&sent).unwrap();
        assert!(matches!(warning.code, WarningCode::Unknown(_)));
        assert_eq!(warning.code.to_string(), "fan_stopped");
        assert_eq!(json!(warning), sent);
    }

    #[test]
    fn the_schema_allows_any_code() {
        let schema = json!(<Warning as utoipa::PartialSchema>::schema());
        let code = &schema["properties"]["code"];
        assert_eq!(code["type"], "string");
        assert_eq!(code.get("enum"), None);
    }
}
