//! Results that are too large for a step.

use troupe_protocol::access::Principal;

use super::{ConversationError, ConversationsHandle};

impl ConversationsHandle {
    /// The whole text of a result in one of the principal's conversations, by the ID that the model was given.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn kept_result(
        &self,
        _id: &str,
        _principal: &Principal,
    ) -> Result<Option<String>, ConversationError> {
        Ok(None)
    }
}
