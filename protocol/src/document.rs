//! What people give to be read: files, the passages that they are cut into, and where they are kept.

mod collection;
mod extensions;
mod stale;
mod sync;

pub use collection::{
    Collection, CollectionList, CollectionName, CollectionPatch, NewCollection, RemoveCollectionQuery,
};
pub use extensions::{has_document_extension, has_picture_extension};
pub use stale::{StaleCollection, StaleDocument, StaleReason};
pub use sync::{
    PICTURE_DIGEST_CHARS, PictureModels, SYNC_REPORT_INTERVAL, SyncFailure, SyncReport, SyncState, SyncTarget,
};

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;
use utoipa::{IntoParams, ToSchema};

use crate::error::Problem;
use crate::id::{InvalidId, travels_as_string, ulid_id};
use crate::time::Timestamp;

ulid_id!(
    /// The ID of a document.
    DocumentId,
    "document ID"
);

/// Maximum number of documents attached to a question.
pub const ATTACHMENTS_MAX: usize = 16;
/// Maximum number of passages in the result of a search.
pub const FOUND_PASSAGES_MAX: u32 = 50;
/// Default number of passages in the result of a search.
pub const FOUND_PASSAGES_DEFAULT: u32 = 10;
/// Maximum number of similar pictures in a result.
pub const SIMILAR_PICTURES_MAX: usize = 20;

/// What a result says for [`FoundPassages::is_incomplete`].
pub const INCOMPLETE_SEARCH: &str = "The search by meaning is incomplete: some documents were searched only by their words. Search again in a moment.";

/// The processing state of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DocumentStatus {
    /// The text is being extracted.
    Reading,
    /// The passages are being indexed.
    Indexing,
    /// The document can be searched.
    Ready,
    /// Reading failed. `problem` gives the reason.
    Failed,
}

impl DocumentStatus {
    /// Whether the processing has ended.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Ready | Self::Failed)
    }
}

/// An uploaded document.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Document {
    /// ID of the document.
    pub id: DocumentId,
    /// File name.
    pub name: String,
    /// Address of the document: `COLLECTION/PATH`, or `COLLECTION/NAME` if it has no path.
    #[serde(default)]
    pub address: String,
    /// Path in the collection, such as `2024/report.pdf`; absent if the upload gave none.
    pub path: Option<String>,
    /// Number of the version, from 1. An upload to the same path is the next version, and has its own ID.
    #[serde(default = "first_version")]
    pub version: u32,
    /// ID of the present version; absent if this is the present version.
    pub replaced_by: Option<DocumentId>,
    /// SHA-256 hash of the file, in hexadecimal.
    #[serde(default)]
    pub sha256: String,
    /// Media type, such as `application/pdf`.
    pub media_type: String,
    /// Size in bytes.
    pub size_bytes: u64,
    /// Collection that contains the document.
    pub collection: CollectionName,
    /// Name of the key or account that uploaded the document.
    pub owner: String,
    /// Name of the user who uploaded the document; absent if the key belongs to no user.
    pub user: Option<String>,
    /// Time of the upload.
    pub created_at: Timestamp,
    /// The processing state.
    pub status: DocumentStatus,
    /// Progress of the processing, from 0 to 1.
    pub progress: f32,
    /// Number of pages, slides or sheets; absent for documents without any.
    pub pages: Option<u32>,
    /// Number of passages; 0 until the document is indexed.
    pub passages: u32,
    /// Encoding in which a text file was read, such as `windows-1252`. Troupe guesses it, unless the upload names it.
    pub encoding: Option<String>,
    /// Sentences about the parts of the file that were not read, and about faults in the file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Reason why the document cannot be read.
    pub problem: Option<Problem>,
    /// Why the document no longer equals its file; absent if no difference is known.
    pub stale: Option<StaleReason>,
    /// ID of a later upload to the same path that could not be read, so that this version answers in its place.
    pub failed_version: Option<DocumentId>,
}

fn first_version() -> u32 {
    1
}

/// A passage of a document.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Passage {
    /// ID of the document.
    pub document_id: DocumentId,
    /// Number of the passage in the document, from 0.
    pub number: u32,
    /// Number of the page, slide or sheet that contains the passage, from 1.
    pub page: Option<u32>,
    /// Headings above the passage, outermost first, such as `Terms › Notice`.
    pub heading: Option<String>,
    /// Start of the passage in the document's text, in bytes.
    pub start: u32,
    /// End of the passage in the document's text, in bytes.
    pub end: u32,
    /// Text of the passage.
    pub text: String,
}

/// A passage in the result of a search.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FoundPassage {
    /// The passage.
    #[serde(flatten)]
    pub passage: Passage,
    /// Path of the document, or its name if it has no path.
    pub name: String,
    /// Address of the document: `COLLECTION/PATH`, or `COLLECTION/NAME` if it has no path.
    #[serde(default)]
    pub address: String,
    /// Relevance, from 0 to 1. Compare only results of the same search.
    pub score: f32,
    /// Words of the query that the passage is about because its document begins with them, such as the customer of a contract.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// Why the document no longer equals its file; absent if no difference is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<StaleReason>,
}

impl FoundPassage {
    /// The document as a citation names it. Results that release 0.4 has stored have no address.
    pub fn cited_name(&self) -> &str {
        if self.address.is_empty() {
            &self.name
        } else {
            cited_address(&self.address)
        }
    }
}

/// An address as citations show it: without the collection, if that is the reader's personal one.
pub fn cited_address(address: &str) -> &str {
    match address.split_once('/') {
        Some((CollectionName::PERSONAL, path)) => path,
        _ => address,
    }
}

/// A document that is attached to a question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Attachment {
    /// ID of the document.
    pub id: DocumentId,
    /// File name.
    pub name: String,
    /// Media type.
    pub media_type: String,
}

/// Documents, latest first.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DocumentList {
    /// The documents.
    pub documents: Vec<Document>,
    /// The `offset` of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_offset: Option<usize>,
    /// The collections of these documents whose last sync has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale_collections: Vec<StaleCollection>,
}

/// Passages of one document in order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PassageList {
    /// The passages.
    pub passages: Vec<Passage>,
    /// The collection of the document, if its last sync has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale_collections: Vec<StaleCollection>,
}

/// Results of a search, best first.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FoundPassages {
    /// The passages.
    pub passages: Vec<FoundPassage>,
    /// The collections of these passages whose last sync has failed. Without passages: those that were searched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale_collections: Vec<StaleCollection>,
    /// Whether some documents were searched only by their words, because their vectors or that of the question are not ready.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_incomplete: bool,
}

/// An image that looks similar to a given image.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SimilarPicture {
    /// The image.
    pub document: Document,
    /// Similarity, from 0 to 1. Above 0.85, the images are the same or nearly the same; at 0.3, they have something
    /// in common.
    pub likeness: f32,
}

/// Similar images, most similar first.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SimilarPictures {
    /// The images.
    pub pictures: Vec<SimilarPicture>,
}

/// Name and collection of an uploaded file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct NewDocumentQuery {
    /// File name, such as `report.pdf`.
    pub name: String,
    /// Collection for the document. Default: `personal`.
    #[param(value_type = Option<String>)]
    pub collection: Option<CollectionName>,
    /// Encoding of a text file, such as `cp850`. Default: the `charset` of the content type, or a guess.
    pub encoding: Option<String>,
    /// Relative path in the collection, such as `2024/report.pdf`. The file replaces the document with this path as
    /// its next version, unless the two are equal.
    pub path: Option<String>,
    /// Make the file the next version of the document that has its name and other content. Default: refuse the file.
    #[serde(default)]
    pub replace: bool,
    /// The file is attached in a chat, and stays separate from other documents of its name. Not with `path` or `replace`.
    #[serde(default)]
    pub attachment: bool,
}

/// A file that a client is about to upload.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct UploadCheckQuery {
    /// File name, such as `report.pdf`.
    pub name: String,
    /// Size in bytes.
    pub size_bytes: u64,
}

/// Filter for documents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DocumentsQuery {
    /// Only documents in this collection.
    #[param(value_type = Option<String>)]
    pub collection: Option<CollectionName>,
    /// Whether to list the documents of all users, including private ones. Requires the role `admin`, and is recorded
    /// in the audit log.
    #[serde(default)]
    pub all: bool,
    /// Only documents in this folder and its subfolders: `COLLECTION/FOLDER`.
    pub folder: Option<String>,
    /// Maximum number of documents. Default: all.
    #[param(value_type = Option<usize>, minimum = 1)]
    pub limit: Option<std::num::NonZeroUsize>,
    /// Number of documents to skip.
    #[serde(default)]
    pub offset: usize,
}

/// The name of a document.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct LookupQuery {
    /// Address, path, file name or ID.
    pub name: String,
}

/// Moves a document within its collection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DocumentPatch {
    /// New path, which no other document may have.
    pub path: String,
}

/// Options for the download of a document.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DocumentFileQuery {
    /// Whether to download a private document of another user. Requires the role `admin`, and is recorded in the audit
    /// log.
    #[serde(default)]
    pub all: bool,
}

/// The passages to return.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PassagesQuery {
    /// Number of a passage to return with its neighbours. Default: the first passages.
    pub around: Option<u32>,
}
