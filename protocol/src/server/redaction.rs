//! What an audience may see of a failure. Pure.

use std::mem::take;

use super::audience::host;
use super::{Audience, Transport};
use crate::failure::{Failure, FailureCause, FailureRemedy};
use crate::upstream::UpstreamState;

impl Failure {
    /// The failure as this audience may see it. Only administrators see the parts of the server's `transport`.
    #[must_use]
    pub fn for_audience(mut self, audience: Audience, transport: Option<&Transport>) -> Self {
        if audience == Audience::Administrators {
            return self;
        }
        match &mut self.cause {
            FailureCause::CommandNotFound { command, search_path } => {
                *command = Audience::program(command).to_owned();
                search_path.iter_mut().for_each(String::clear);
            }
            FailureCause::CommandRefused { command } => *command = Audience::program(command).to_owned(),
            FailureCause::Sandbox { detail } => *detail = None,
            // The target may be the server's next address.
            FailureCause::Redirect { .. } => self.server_text = host(&self.server_text),
            _ => {}
        }
        let follows_calls = self
            .last_output
            .as_ref()
            .is_some_and(|output| output.follows_calls);
        if let Some(output) = &mut self.last_output
            && follows_calls
        {
            output.text = None;
        }
        let mask = audience.text_mask(transport);
        let mut masked = self.map_server_text(|text| mask.apply(&text));
        let remedies = take(&mut masked.remedies).into_iter();
        masked.remedies = remedies
            .filter_map(|remedy| remedy.for_others(follows_calls))
            .collect();
        masked
    }

    /// Changes each text that comes from the server, and leaves Troupe's own words alone.
    #[must_use]
    pub fn map_server_text(mut self, mut change: impl FnMut(String) -> String) -> Self {
        let detail = match &mut self.cause {
            FailureCause::Sandbox { detail } => detail.as_mut(),
            _ => None,
        };
        let output = self.last_output.as_mut().and_then(|output| output.text.as_mut());
        let in_remedies = self.remedies.iter_mut().filter_map(|remedy| match remedy {
            FailureRemedy::AddVariable { name: text }
            | FailureRemedy::GrantPermission { action: text }
            | FailureRemedy::CheckWarning { text }
            | FailureRemedy::Unparsed { text } => Some(text),
            _ => None,
        });
        let texts = [Some(&mut self.server_text), detail, output]
            .into_iter()
            .flatten();
        for text in texts.chain(in_remedies).filter(|text| !text.is_empty()) {
            *text = change(take(text));
        }
        self
    }
}

impl FailureRemedy {
    /// The remedy for readers who are no administrators.
    fn for_others(self, output_follows_calls: bool) -> Option<Self> {
        let ask_to = |step: &str| Self::advice(format!("ask an administrator to {step}"));
        match self {
            Self::SetCredentials => Some(ask_to("set the credentials")),
            Self::SetUrl => Some(Self::advice(
                "if the server has moved, ask an administrator to set this URL",
            )),
            Self::Move {
                may_start_node: true, ..
            } => Some(Self::advice("Ask an administrator to start that node")),
            Self::Move { .. } => Some(ask_to("move the server")),
            Self::OnNode { .. } | Self::Unparsed { .. } => None,
            // These repeat what the process did, possibly for another caller.
            Self::AddVariable { .. } | Self::GrantPermission { .. } | Self::CheckWarning { .. }
                if output_follows_calls =>
            {
                None
            }
            Self::AddVariable { .. } | Self::SetSecret { .. } | Self::AdminAdvice { .. } => {
                Some(ask_to(&self.to_string()))
            }
            // Their form has no field for it.
            Self::SetTransport { .. } => Some(Self::advice(self.to_string())),
            remedy => Some(remedy),
        }
    }
}

impl UpstreamState {
    /// The state as this audience may see it.
    #[must_use]
    pub fn for_audience(mut self, audience: Audience, transport: Option<&Transport>) -> Self {
        let failure = self.failure();
        if let (
            Self::Waiting {
                reason,
                unmasked_failure,
                ..
            },
            Some(failure),
        ) = (&mut self, failure)
        {
            *reason = failure.for_audience(audience, transport).to_string();
            *unmasked_failure = None;
        }
        self
    }
}

#[cfg(test)]
mod tests;
