//! What conversations need of documents: reading attached ones, and storing the files of results.

use std::collections::HashSet;

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::document::Attachment;
use troupe_protocol::error::Problem;
use troupe_protocol::id::ConversationId;
use troupe_providers::Picture;
use troupe_runtime::Deadline;

/// An attached document, as it goes into the person's message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AttachmentContent {
    /// A short text as a whole; of a long one the beginning; of a sheet the tables' names, columns, types and first rows. It names
    /// the tool that reads more, or the reason why the document cannot be read.
    pub text: String,
    pub picture: Option<Picture>,
}

/// Reads attached documents for a language model.
pub trait AttachmentReader: Send + Sync {
    /// The document in at most about so many bytes of text. Waits until the document is read, or until the deadline.
    fn present<'a>(
        &'a self,
        attachment: &'a Attachment,
        text_bytes_max: usize,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, AttachmentContent>;
}

/// A file of a result.
#[derive(Debug)]
pub struct ProducedFile {
    pub name: String,
    /// The name to use if `name` is no valid file name.
    pub other_name: String,
    pub media_type: String,
    pub bytes: Bytes,
}

/// Stores the files of conversations.
pub trait ResultFileStore: Send + Sync {
    /// Stores a file as a document of the principal, for as long as the conversation exists.
    fn keep<'a>(
        &'a self,
        file: ProducedFile,
        conversation: ConversationId,
        principal: &'a Principal,
    ) -> BoxFuture<'a, Result<Attachment, Problem>>;

    /// Keeps the files of a conversation for its branch, too.
    fn share(&self, conversation: ConversationId, branch: ConversationId) -> BoxFuture<'_, ()>;

    /// Deletes the files of a deleted conversation, except those that a branch has.
    fn release(&self, conversation: ConversationId) -> BoxFuture<'_, ()>;

    /// The conversations that have files.
    fn conversations(&self) -> HashSet<ConversationId>;
}
