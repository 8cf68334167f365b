//! A user's own instructions for the language model: one replicated record for each owner of conversations.

use troupe_protocol::access::Principal;
use troupe_protocol::api::OwnInstructions;

use super::check_length;
use crate::error::ConversationError;
use crate::service::handle::choosing::ChatPreferences;

/// Longest instructions of a user, in bytes.
const OWN_INSTRUCTIONS_BYTES_MAX: usize = 8 * 1024;

impl ChatPreferences<'_> {
    /// The instructions for all conversations of this principal.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn instructions(self, principal: &Principal) -> Result<OwnInstructions, ConversationError> {
        let text = self
            .conversations
            .shared
            .trees
            .instructions_of(principal)?
            .unwrap_or_default();
        Ok(OwnInstructions { text })
    }

    /// Replaces these instructions; an empty text deletes them.
    ///
    /// # Errors
    /// When the text is too long or cannot be stored.
    pub async fn set_instructions(
        self,
        text: &str,
        principal: &Principal,
    ) -> Result<OwnInstructions, ConversationError> {
        let text = text.trim().to_owned();
        if !text.is_empty() {
            check_length("text", &text, OWN_INSTRUCTIONS_BYTES_MAX)?;
        }
        self.conversations
            .shared
            .trees
            .put_instructions(principal, &text)
            .await?;
        Ok(OwnInstructions { text })
    }
}
