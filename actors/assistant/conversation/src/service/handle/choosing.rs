//! The virtual server, the language model and the allowed tools of a conversation. Part of the conversation's record, which any node may change.

use std::sync::Arc;

use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{ConversationEvent, ConversationSummary};
use troupe_protocol::id::ConversationId;
use troupe_protocol::server::ServerName;

use super::ConversationsHandle;
use crate::error::{ALLOWED_TOOLS_MAX, ConversationError};
use troupe_providers::models::NotConnected;

/// Longest name of an allowed tool with its server.
pub(super) const TOOL_BYTES_MAX: usize = 256;

/// What a person has chosen for one conversation, or for all.
#[derive(Clone, Copy)]
pub struct ChatPreferences<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl ChatPreferences<'_> {
    /// Has a conversation use the tools of this virtual server from its next question on; without one, all tools.
    ///
    /// # Errors
    /// When there is no such conversation or virtual server, or the choice cannot be stored.
    pub async fn use_virtual_server(
        self,
        id: ConversationId,
        virtual_server: Option<ServerName>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.conversations.check_owner(id, principal).await?;
        self.check_virtual_server(virtual_server.as_ref())?;
        self.choose(id, |summary| summary.virtual_server.clone_from(&virtual_server))
            .await
    }

    /// Has a conversation use the language model of this name from its next question on; without one, the default model.
    ///
    /// # Errors
    /// When there is no such conversation or model, or the choice cannot be stored.
    pub async fn use_model(
        self,
        id: ConversationId,
        model: Option<String>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.conversations.check_owner(id, principal).await?;
        self.check_model(model.as_deref())?;
        self.choose(id, |summary| summary.model.clone_from(&model)).await
    }

    /// Sets the tools whose calls need no approval in a conversation.
    ///
    /// # Errors
    /// When there is no such conversation, a name is invalid, or the choice cannot be stored.
    pub async fn allow_tools(
        self,
        id: ConversationId,
        mut tools: Vec<String>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.conversations.check_owner(id, principal).await?;
        tools.sort();
        tools.dedup();
        let is_valid = |tool: &String| tool.len() <= TOOL_BYTES_MAX && tool.contains('/');
        if tools.len() > ALLOWED_TOOLS_MAX || !tools.iter().all(is_valid) {
            return Err(ConversationError::InvalidAllowedTools);
        }
        self.choose(id, |summary| summary.allowed_tools.clone_from(&tools))
            .await
    }

    /// The name of the language model that a conversation has chosen.
    pub(crate) fn model_of(self, id: ConversationId) -> Option<String> {
        self.conversations.shared.record(id)?.summary.model
    }

    pub(crate) fn check_model(self, name: Option<&str>) -> Result<(), ConversationError> {
        let models = self.conversations.shared.services.router.language_models().all();
        match name {
            Some(name) if models.named(name).is_none() => Err(NotConnected::new(name, models.names()).into()),
            _ => Ok(()),
        }
    }

    async fn choose(
        self,
        id: ConversationId,
        choose: impl Fn(&mut ConversationSummary) + Send + Sync,
    ) -> Result<ConversationSummary, ConversationError> {
        let changed = self
            .conversations
            .shared
            .trees
            .change(id, |record| choose(&mut record.summary));
        let record = changed.await?.ok_or(ConversationError::NotFound(id))?;
        let summary = record.summary;
        let event = ConversationEvent::SummaryChanged {
            summary: summary.clone(),
        };
        // Sending fails without watchers, which is no error.
        let _ = self.conversations.shared.channel(id).send(Arc::new(event));
        Ok(summary)
    }

    pub(crate) fn check_virtual_server(self, name: Option<&ServerName>) -> Result<(), ConversationError> {
        match name {
            Some(name)
                if self
                    .conversations
                    .shared
                    .services
                    .virtual_servers
                    .get(name.as_str())
                    .is_none() =>
            {
                Err(ConversationError::VirtualServerNotFound(name.clone()))
            }
            _ => Ok(()),
        }
    }
}
