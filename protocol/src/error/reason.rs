//! The cases of an error code that a program must tell apart.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::ConversationId;

/// The case of an error whose code has several.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ProblemReason {
    /// The node does not know `client.time_zone`. No turn has begun.
    UnknownTimeZone,
    /// The request has timed out, but its turn continues.
    TurnContinues {
        /// The conversation in which the answer will appear.
        conversation_id: ConversationId,
    },
    /// An image was not read, because the model for images is not installed.
    ImageModelMissing,
    /// The whole file was read, and it contains no text.
    NoText,
}
