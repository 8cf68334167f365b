//! Files that tools produce in conversations. Each is an unlisted document of its own, of any type, and is read only on demand.

use std::collections::HashSet;

use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::document::{Attachment, CollectionName, DocumentId};
use troupe_protocol::error::Problem;
use troupe_protocol::id::ConversationId;
use troupe_runtime::clock;
use ulid::Ulid;

use super::error::DocumentError;
use super::handle::DocumentsHandle;
use super::record::{DocumentRecord, ProcessingStage, Uploader, VersionReplacement};
use crate::attachments::{ProducedFile, ResultFileStore};
use crate::handle::upload::{NewDocument, UploadMode, file_name, media_type_of};

/// Keeps the files of conversations as documents.
pub struct ProducedFiles {
    pub documents: DocumentsHandle,
    /// The setting `documents.file_bytes_max`.
    pub file_bytes_max: usize,
}

impl ProducedFiles {
    async fn add(
        &self,
        file: ProducedFile,
        conversation: ConversationId,
        principal: &Principal,
    ) -> Result<Attachment, DocumentError> {
        let bytes = file.bytes.len();
        let bytes_max = self.file_bytes_max;
        if bytes > bytes_max {
            return Err(DocumentError::TooLarge { bytes, bytes_max });
        }
        let new = NewDocument {
            name: file_name(&file.name).or_else(|_| file_name(&file.other_name))?,
            media_type: Some(file.media_type.clone()),
            encoding: None,
            path: None,
            collection: CollectionName::default(),
            file: file.bytes,
            mode: UploadMode::AttachBriefly,
        };
        let (media_type, stage) = match media_type_of(&new.name, &new) {
            Ok(media_type) => (media_type, ProcessingStage::Unread),
            // It can still be downloaded.
            Err(error) => (file.media_type, ProcessingStage::failed(Problem::from(&error))),
        };
        let now = clock::precise();
        let record = DocumentRecord {
            id: DocumentId::from_ulid(Ulid::generate()),
            name: new.name,
            media_type,
            size_bytes: bytes as u64,
            collection: new.collection,
            giver: Uploader::of(principal),
            created_at: now.into(),
            file: troupe_blobs::id_of(&new.file).await,
            stage,
            passing_until: Some(now.into()),
            conversations: vec![conversation],
            is_attachment: false,
            version: None,
            follows_rights: false,
            stale: None,
            failed_version: None,
        };
        let writer = self.documents.writer();
        let added = writer
            .store(record, &VersionReplacement::default(), new.file, principal)
            .await?;
        Ok(Attachment {
            id: added.id,
            name: added.name,
            media_type: added.media_type,
        })
    }

    /// Changes each document of a conversation.
    async fn change_all(&self, conversation: ConversationId, change: impl Fn(&mut DocumentRecord)) {
        let view = self.documents.view();
        let trees = &self.documents.shared.tools.trees;
        for (id, entry) in &view.documents {
            if entry.record.conversations.contains(&conversation)
                && let Err(error) = trees.change(*id, &change).await
            {
                tracing::warn!(%conversation, %error, "cannot update the files of a conversation");
                return;
            }
        }
    }
}

impl ResultFileStore for ProducedFiles {
    fn keep<'a>(
        &'a self,
        file: ProducedFile,
        conversation: ConversationId,
        principal: &'a Principal,
    ) -> BoxFuture<'a, Result<Attachment, Problem>> {
        Box::pin(async move {
            let added = self.add(file, conversation, principal).await;
            added.map_err(|error| Problem::from(&error))
        })
    }

    fn share(&self, conversation: ConversationId, branch: ConversationId) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let share = |record: &mut DocumentRecord| record.conversations.push(branch);
            self.change_all(conversation, share).await;
        })
    }

    fn release(&self, conversation: ConversationId) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let release = |record: &mut DocumentRecord| record.conversations.retain(|id| *id != conversation);
            self.change_all(conversation, release).await;
        })
    }

    fn conversations(&self) -> HashSet<ConversationId> {
        let mut conversations = HashSet::new();
        for entry in self.documents.view().documents.values() {
            conversations.extend(entry.record.conversations.iter().copied());
        }
        conversations
    }
}
