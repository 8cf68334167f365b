//! What turns with a language model need of the rest of the node.

use std::sync::Arc;

use futures::future::BoxFuture;
use troupe_cluster::RefreshView;
use troupe_protocol::access::Principal;
use troupe_protocol::document::Attachment;
use troupe_protocol::error::Problem;
use troupe_protocol::language_model::ModelUsage;

use troupe_chat::Picture;
use troupe_runtime::Deadline;

/// The services that only a language model uses. A service that is absent adds nothing, and limits nothing.
#[derive(Clone, Default)]
pub struct ModelServices {
    pub attachments: Option<Arc<dyn AttachmentReader>>,
    pub meter: Option<Arc<dyn TokenMeter>>,
    pub introduction: Option<IntroductionLookup>,
    /// Brings the node's models up to date with the records that it has applied.
    pub refresh: Option<RefreshView>,
}

/// What the server of this name says about itself.
pub type IntroductionLookup = Arc<dyn Fn(&str) -> Introduction + Send + Sync>;

/// A server's description and instructions. Both may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Introduction {
    pub description: String,
    pub instructions: String,
}

/// An attached document, as it goes into the person's message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Presented {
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
    ) -> BoxFuture<'a, Presented>;
}

/// Counts tokens and cost, and enforces their limits.
pub trait TokenMeter: Send + Sync {
    /// Whether the principal may send a request to the model of this name.
    fn admit<'a>(
        &'a self,
        principal: &'a Principal,
        model: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<(), Problem>>;

    /// Counts a request that was answered.
    fn spent<'a>(&'a self, principal: &'a Principal, usage: &'a ModelUsage) -> BoxFuture<'a, ()>;

    /// Counts a request that was cancelled or broke off. It cannot wait: the request's task is ending.
    fn abandoned(&self, principal: &Principal, usage: &ModelUsage);
}
