//! Opening conversations, and how many an owner may have of each kind.
//!
//! A saved conversation is never deleted to make room: at the limit, opening another is refused. The others expire by
//! themselves, and the oldest of them makes room.

use std::hash::{DefaultHasher, Hash, Hasher};

use troupe_protocol::access::Principal;
use troupe_protocol::conversation::ConversationSummary;
use troupe_protocol::id::ConversationId;
use troupe_protocol::server::ServerName;
use troupe_runtime::clock;
use troupe_store::replicated::Versioned;
use troupe_store::{StoreError, retry_on_conflict};
use ulid::Ulid;

use super::ephemeral::expiry;
use super::handle::{ConversationsHandle, valid_title};
use crate::error::ConversationError;
use crate::service::context::SAVING_LOCKS;
use crate::storage::ToSave;
use crate::storage::record::{
    ConversationKind, ConversationOwner, ConversationRecord, EphemeralConversation,
};

/// Ids that are drawn to find one which is placed on this node; enough for some dozen nodes.
const ID_DRAWS_MAX: usize = 256;

impl ConversationsHandle {
    /// Opens a conversation that is saved. Its first question becomes its title.
    ///
    /// # Errors
    /// When the owner has as many saved conversations as allowed, or it cannot be stored.
    pub async fn open(&self, principal: &Principal) -> Result<ConversationSummary, ConversationError> {
        self.open_titled(None, principal).await
    }

    /// As [`open`](Self::open), with a title of the owner's own.
    ///
    /// # Errors
    /// As there, and when the title is empty or too long.
    pub async fn open_titled(
        &self,
        title: Option<&str>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.open_with(title, None, None, principal).await
    }

    /// As [`open_titled`](Self::open_titled), with the tools of a virtual server only, and with a chosen language model.
    ///
    /// # Errors
    /// As there, and when the virtual server or the model does not exist.
    pub async fn open_with(
        &self,
        title: Option<&str>,
        virtual_server: Option<ServerName>,
        model: Option<String>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.preferences().check_virtual_server(virtual_server.as_ref())?;
        self.preferences().check_model(model.as_deref())?;
        self.shared.load_reranker(principal);
        let mut record = new_record(principal, None);
        record.summary.title = title.map(valid_title).transpose()?.unwrap_or_default();
        record.summary.virtual_server = virtual_server;
        record.summary.model = model;
        self.save(&record.owner, || Ok(Some((record.clone(), None))))
            .await?;
        Ok(record.summary)
    }

    /// Opens a conversation that expires, for a question that follows at once. It runs on this node if possible, which saves the way to
    /// another and a write. The owner's oldest of this kind are deleted if there are too many.
    ///
    /// # Errors
    /// When it cannot be stored.
    pub(crate) async fn open_expiring(
        &self,
        passing: EphemeralConversation,
        principal: &Principal,
    ) -> Result<ConversationId, ConversationError> {
        self.shared.load_reranker(principal);
        let mut record = new_record(principal, Some(passing));
        for id in self.surplus(&record.owner, record.kind())? {
            // The question is answered nevertheless; the next one tries again.
            if let Err(error) = self.remove(id).await {
                tracing::debug!(conversation = %id, %error, "cannot delete an old conversation with a single question; retrying when the next question arrives");
            }
        }
        let mut ids = std::iter::repeat_with(new_id).take(ID_DRAWS_MAX);
        let Some(id) = ids.find(|id| self.dispatcher().is_here(*id)) else {
            self.shared.trees.put(&record).await?;
            return Ok(record.summary.id);
        };
        record.summary.id = id;
        self.shared.trees.open_unstored(record);
        Ok(id)
    }

    /// Saves the conversation if a single question has opened it; all others stay what they are.
    pub(crate) async fn save_single_question(&self, id: ConversationId) -> Result<(), ConversationError> {
        let is_one = |record: &ConversationRecord| record.kind() == ConversationKind::SingleQuestion;
        let Some(record) = self.shared.record(id).filter(is_one) else {
            return Ok(());
        };
        self.save(&record.owner, || {
            let known = self.shared.trees.versioned(id)?;
            let known = known.filter(|known| is_one(&known.value));
            Ok(known.map(|Versioned { mut value, version }| {
                value.passing = None;
                (value, Some(version))
            }))
        })
        .await
    }

    /// Writes a saved conversation, in place of the version that `record` names, unless the owner has too many. `record` may be
    /// asked several times; without a record, there is nothing to save.
    async fn save(
        &self,
        owner: &ConversationOwner,
        record: impl Fn() -> Result<Option<ToSave>, StoreError>,
    ) -> Result<(), ConversationError> {
        let mut hasher = DefaultHasher::new();
        owner.hash(&mut hasher);
        let _saving = self.shared.saving[hasher.finish() as usize % SAVING_LOCKS]
            .lock()
            .await;
        retry_on_conflict!({
            let last = self.shared.trees.last_saved(owner)?;
            let Some((record, before)) = record()? else {
                return Ok(());
            };
            // After `last`: the index changes with the records, so the count includes that conversation.
            let count = self.shared.trees.index.count(owner, ConversationKind::Saved)?;
            let conversations_max = self.shared.services.settings.saved_max;
            if count >= conversations_max {
                return Err(ConversationError::TooManySaved {
                    count,
                    conversations_max,
                });
            }
            let last = last.map(|last| last.version);
            self.shared.trees.save(&record, before, last).await
        })?;
        Ok(())
    }

    /// The oldest conversations of this kind that leave no room for another.
    fn surplus(
        &self,
        owner: &ConversationOwner,
        kind: ConversationKind,
    ) -> Result<Vec<ConversationId>, StoreError> {
        let Some(expiry) = expiry(kind) else {
            return Ok(Vec::new());
        };
        let index = &self.shared.trees.index;
        let surplus = (index.count(owner, kind)? + 1).saturating_sub(expiry.per_owner_max);
        let oldest = index.of_owner(owner, kind).take(surplus);
        oldest.map(|record| Ok(record?.summary.id)).collect()
    }
}

fn new_id() -> ConversationId {
    ConversationId::from_ulid(Ulid::generate())
}

fn new_record(principal: &Principal, passing: Option<EphemeralConversation>) -> ConversationRecord {
    let now = clock::now();
    let summary = ConversationSummary {
        allowed_tools: Vec::new(),
        id: new_id(),
        title: String::new(),
        pinned: false,
        created_at: now,
        updated_at: now,
        turns: 0,
        virtual_server: None,
        model: None,
    };
    ConversationRecord {
        owner: ConversationOwner::of(principal),
        summary,
        passing,
    }
}
