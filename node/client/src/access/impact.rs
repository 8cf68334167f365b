//! What a change of access rules does, in words; the question before a server opens to every user.

use serde_json::json;
use troupe_protocol::{
    access::{AccessChange, AccessDefault, AccessImpact, NewAccessRule, RuleCaller, RuleEffect},
    api::WARNING_CHARS_MAX,
    text::shortened,
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, quoted};
use crate::prompt::{ask_yes, has_terminal};

/// What a list of the only servers leaves in any case.
pub const BUILTIN_SERVER_STAYS: &str =
    "the built-in server `troupe` stays open, with the chat and the own and shared documents";

/// The node's answer to a change that is not made yet.
pub struct ChangePreview {
    /// `None` if the node has refused the preview.
    impact: Option<AccessImpact>,
    /// Whether the change is about a rule that requires approval, which neither opens nor closes anything.
    is_about_approval: bool,
    is_dry_run: bool,
}

impl ChangePreview {
    /// Asks the node, and prints its warnings.
    pub async fn of(
        client: &Client,
        change: &AccessChange,
        is_dry_run: bool,
        output: Output,
    ) -> Result<Self, CliError> {
        let impact: Option<AccessImpact> = match client.post(&["access", "preview"], change).await {
            Ok(answer) => {
                Some(serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))?)
            }
            // The change itself reports a mistake.
            Err(CliError::Problem(problem)) if !is_dry_run && problem.status < 500 => None,
            Err(error) => return Err(error),
        };
        for warning in impact.iter().flat_map(|impact| &impact.warnings) {
            output.note(&format!("warning: {warning}"));
            client
                .printed_warnings
                .lock()
                .insert(shortened(warning, WARNING_CHARS_MAX));
        }
        let is_about_approval = matches!(change, AccessChange::Add(rule) if rule.effect == RuleEffect::Ask);
        Ok(Self {
            impact,
            is_about_approval,
            is_dry_run,
        })
    }

    pub fn has_existing_rule(&self) -> bool {
        self.impact
            .as_ref()
            .is_some_and(|impact| impact.existing_rule.is_some())
    }

    /// What a person may not expect of this new rule.
    pub fn advice_on(&self, rule: &NewAccessRule) -> Option<String> {
        if rule.except_servers.is_some() {
            return Some(BUILTIN_SERVER_STAYS.to_owned());
        }
        let impact = self.impact.as_ref()?;
        let [caller @ (RuleCaller::User(_) | RuleCaller::Group(_))] = rule.callers.as_slice() else {
            return None;
        };
        if rule.effect != RuleEffect::Allow || impact.closed.is_empty() || impact.losses.is_empty() {
            return None;
        }
        Some(format!(
            "this rule reserves servers for {caller}, and does not restrict {caller} to them. For that, use `troupe access only {} SERVER…` \
             instead of this rule",
            quoted(&caller.to_string())
        ))
    }

    /// Asks a person at a terminal if the change opens a server to every user.
    pub fn confirm(&self, question: &str, is_confirmed: bool) -> Result<(), CliError> {
        let opening = self.impact.as_ref().filter(|impact| !impact.opened.is_empty());
        let Some(impact) = opening else {
            return Ok(());
        };
        if is_confirmed || !has_terminal() {
            return Ok(());
        }
        ask_yes(&format!("{}\n{question}", impact.describe()))
    }

    /// Prints who gains and who loses: as the answer of a dry run, else as a note.
    pub fn show(self, output: Output) -> Result<(), CliError> {
        match self.impact {
            Some(impact) if self.is_dry_run => {
                output.note("dry run, nothing is changed:");
                return output.show(json!(impact), |impact: AccessImpact| impact.describe());
            }
            Some(impact) if !self.is_about_approval => output.note(&impact.describe()),
            _ => {}
        }
        Ok(())
    }
}

/// The default for new servers; open if the node does not tell it.
pub async fn read_default(client: &Client) -> AccessDefault {
    let answer = client.get(&["access", "default"], &[]).await.ok();
    answer
        .and_then(|answer| serde_json::from_value(answer).ok())
        .unwrap_or_default()
}
