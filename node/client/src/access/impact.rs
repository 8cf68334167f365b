//! What a change of access rules does, in words.

use serde_json::json;
use troupe_protocol::{
    access::{AccessChange, AccessDefault, AccessImpact, NewAccessRule, RuleCaller, RuleEffect, RuleId},
    api::WARNING_CHARS_MAX,
    consequence::Consequences,
    text::shortened,
};

use crate::change::ChangeArgs;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, quoted};

/// What a list of the only servers leaves in any case.
pub const BUILTIN_SERVER_STAYS: &str =
    "the built-in server `troupe` stays open, with the chat and the own and shared documents";

/// The node's answer to a change that is not made yet.
pub struct ChangePreview {
    /// `None` if the node has refused the preview.
    impact: Option<AccessImpact>,
    /// Whether the change is about a rule that requires approval, which neither opens nor closes anything.
    is_about_approval: bool,
    args: ChangeArgs,
    output: Output,
}

impl ChangePreview {
    /// Asks the node, and prints its warnings.
    pub async fn of(
        client: &Client,
        change: &AccessChange,
        args: ChangeArgs,
        output: Output,
    ) -> Result<Self, CliError> {
        let impact: Option<AccessImpact> = match client.post(&["access", "preview"], change).await {
            Ok(answer) => {
                Some(serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))?)
            }
            // The change itself reports a mistake.
            Err(CliError::Problem(problem)) if !args.dry_run && problem.status < 500 => None,
            Err(error) => return Err(error),
        };
        for warning in impact.iter().flat_map(|impact| &impact.warnings) {
            // The command has warned of an unknown tool by itself.
            let is_doubted = |name: &String| warning.contains(&format!("`{name}`"));
            if client.doubted.lock().iter().any(is_doubted) {
                continue;
            }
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
            args,
            output,
        })
    }

    pub fn existing_rule(&self) -> Option<RuleId> {
        self.impact.as_ref()?.existing_rule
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

    /// Shows who gains and who loses. Returns whether the change is to be sent.
    pub fn is_confirmed(&self) -> Result<bool, CliError> {
        let output = self.output;
        match &self.impact {
            Some(impact) if self.args.dry_run => {
                output.note("dry run, nothing is changed:");
                output.show(json!(impact), |impact: AccessImpact| impact.describe())?;
            }
            Some(impact) if !self.is_about_approval => {
                let mut consequences = Consequences::from(impact.consequences());
                // In the order in which a dry run has them.
                consequences.items = impact.consequences();
                self.args.confirm(&consequences, output)?;
                if impact.gains.is_empty() && impact.losses.is_empty() {
                    output.note(&AccessImpact::default().describe());
                }
            }
            _ => {}
        }
        Ok(!self.args.dry_run)
    }
}

/// The default for new servers; open if the node does not tell it.
pub async fn read_default(client: &Client) -> AccessDefault {
    let answer = client.get(&["access", "default"], &[]).await.ok();
    answer
        .and_then(|answer| serde_json::from_value(answer).ok())
        .unwrap_or_default()
}
