//! The tools without annotations that a person has allowed for all conversations.

use troupe_protocol::access::Principal;
use troupe_protocol::api::AllowedTool;
use troupe_protocol::cluster::ClusterFormat;

use super::check_length;
use super::choosing::{ChatPreferences, TOOL_BYTES_MAX};
use crate::error::{ALLOWED_FOR_GOOD_MAX, ConversationError};
use crate::storage::allowed_tools::AllowedToolRecord;

/// SHA-256 in hexadecimal digits.
const DIGEST_BYTES: usize = 64;

impl ChatPreferences<'_> {
    /// # Errors
    /// When the store cannot be read.
    pub fn allowed_for_good(self, principal: &Principal) -> Result<Vec<AllowedTool>, ConversationError> {
        Ok(self.conversations.shared.allowed_for_good(principal)?)
    }

    /// # Errors
    /// During an upgrade, at the limit, or when the choice cannot be stored.
    pub async fn allow_for_good(
        self,
        tool: &AllowedTool,
        principal: &Principal,
    ) -> Result<(), ConversationError> {
        let shared = &self.conversations.shared;
        check_length("tool", &tool.tool, TOOL_BYTES_MAX)?;
        check_length("tool_digest", &tool.tool_digest, DIGEST_BYTES)?;
        if shared.services.cluster.membership().format() < ClusterFormat::V7 {
            return Err(ConversationError::NoAllowingYet);
        }
        let mut others = self.allowed_for_good(principal)?;
        others.retain(|other| (&other.server, &other.tool) != (&tool.server, &tool.tool));
        if others.len() >= ALLOWED_FOR_GOOD_MAX {
            return Err(ConversationError::TooManyAllowed);
        }
        let stored = &shared.trees.allowed_tools;
        stored
            .remove(principal, |record| !shared.is_of_present_server(record))
            .await?;
        let record = AllowedToolRecord {
            allowed: tool.clone(),
            server_registered_at: shared.services.router.registered_at(&tool.server),
        };
        Ok(stored.put(principal, &record).await?)
    }

    /// # Errors
    /// When the person has not allowed the tool, or the choice cannot be stored.
    pub async fn revoke_for_good(
        self,
        server: &str,
        tool: &str,
        principal: &Principal,
    ) -> Result<(), ConversationError> {
        let stored = &self.conversations.shared.trees.allowed_tools;
        let is_meant = |record: &AllowedToolRecord| {
            record.allowed.server.as_str() == server && record.allowed.tool == tool
        };
        if stored.remove(principal, is_meant).await? {
            Ok(())
        } else {
            Err(ConversationError::NotAllowed)
        }
    }
}
