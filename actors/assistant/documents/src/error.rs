//! Errors of requests about documents.

mod no_text;

use troupe_blobs::BlobError;
use troupe_protocol::access::InvalidCaller;
use troupe_protocol::access::RuleCaller;
use troupe_protocol::document::{CollectionName, DocumentId};
use troupe_protocol::error::{Code, Coded, ProblemReason};
use troupe_reading::sql::query::QueryError;
use troupe_reading::{ENCODING_EXAMPLES, KindError, ReadError};
use troupe_store::{StoreError, WriteError};

pub use no_text::{NoText, reason_in_earlier_record};

/// Readers and writers of one collection. An audit entry has room for about so many.
pub(crate) const RIGHTS_MAX: usize = 32;

pub(crate) const SYNC_REPORT_BYTES_MAX: usize = 80 * 1024;
/// Longest path of a document, in bytes.
pub const PATH_BYTES_MAX: usize = 1_024;

/// Longest name of a file, in bytes.
pub const NAME_BYTES_MAX: usize = 255;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    /// The document does not exist, or the principal cannot see it.
    #[error("document {0} does not exist, or you do not have access to it")]
    NotFound(DocumentId),
    /// No document that the principal can see has this name.
    #[error("no document that you can read is named {name:?}; {}", other_documents(.candidates))]
    UnknownName { name: String, candidates: Vec<String> },
    #[error("{name:?} fits several documents; use one of these: {}", .candidates.join(", "))]
    AmbiguousName { name: String, candidates: Vec<String> },
    #[error("no document that you can read is in the folder {0:?}; name a folder as COLLECTION/FOLDER")]
    NoFolder(String),
    #[error(
        "document {0} has no path, or a newer version; only the present version of a document with a path can move"
    )]
    NotMovable(DocumentId),
    #[error("another document has the path {0:?}; remove it, or choose another path")]
    PathTaken(String),
    /// `giver`: who added it, if that is another person.
    #[error(
        "the document {name} exists already with other content{}; to make this file its next version, use `troupe document add` \
         with --replace (in the API, `replace=true`); to keep both, rename the file",
        .giver.as_ref().map(|giver| format!(", added by {giver}")).unwrap_or_default()
    )]
    Exists { name: String, giver: Option<String> },
    #[error(
        "document {0} can get a further version only after all nodes are upgraded; until then, remove it, and add the file again"
    )]
    NoVersionsYet(DocumentId),
    #[error("collection {0} has an owner; only the collections of removed users can be taken over")]
    HasOwner(CollectionName),
    #[error("the report of a sync has {0} bytes; the limit is {SYNC_REPORT_BYTES_MAX}")]
    ReportTooLarge(usize),
    /// Reading the file has failed.
    #[error("{name} cannot be read: {reason}")]
    Failed { name: String, reason: String },
    #[error("{name} has no page {page}, because it has {pages} pages; use `offset` or a lower `page`")]
    NoPage { name: String, page: u32, pages: u32 },
    /// Only images can be looked at.
    #[error("{0:?} is not an image; use read_document to read its text")]
    NothingToSee(String),
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The collection does not exist, or the principal cannot see it.
    #[error("collection {0:?} does not exist, or you do not have access to it")]
    NoCollection(String),
    #[error(
        "collection {0} belongs to another user; only its owner and its writers can add or remove documents"
    )]
    ForeignCollection(CollectionName),
    #[error("collection {0} exists; choose another name")]
    CollectionExists(CollectionName),
    #[error("collection {0} belongs to another user; ask its owner to change or remove it")]
    NotManaged(CollectionName),
    #[error(transparent)]
    Rights(#[from] RightsFault),
    #[error(
        "collection {0} has documents; to remove them, too, use `--with-documents` (in the API, `with_documents=true`)"
    )]
    NotEmpty(CollectionName),
    #[error("collection {0} is being removed; if the removal was interrupted, repeat it")]
    Closed(CollectionName),
    #[error(
        "the collection \"{}\" cannot be removed; remove its documents",
        CollectionName::PERSONAL
    )]
    NotToBeRemoved,
    /// Personal collections cannot be shared.
    #[error(
        "the collection \"{}\" is always private and cannot be shared; share another collection",
        CollectionName::PERSONAL
    )]
    NotToBeShared,
    /// The file type is not supported.
    #[error(transparent)]
    Kind(#[from] KindError),
    /// The file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    /// A restored document without its file.
    #[error(
        "the restored backup did not contain the file of this document. Remove the document, then upload \
         the file again"
    )]
    FileMissing,
    /// The file contains no text.
    #[error("{0}")]
    NoText(Box<NoText>),
    /// Only images can be compared.
    #[error("{0:?} is not an image; only images can be compared")]
    NotImage(String),
    /// The image has no vector to compare.
    #[error(
        "the image {0:?} cannot be compared with others, because it shows a page of text or was added \
         without the models for images. Add a photo again after an administrator has installed them"
    )]
    NoLook(String),
    #[error("the encoding {0:?} is unknown; use a name such as {ENCODING_EXAMPLES}")]
    Encoding(String),
    /// The file's name is refused.
    #[error("the document name {0}")]
    Name(NameFault),
    #[error(
        "the path {0:?} is invalid; use a relative path such as 2024/report.pdf, with at most {PATH_BYTES_MAX} bytes, and without `.`, \
         `..` or invisible characters"
    )]
    Path(String),
    /// The question is empty or too long.
    #[error("the search text (`q`) has {bytes} bytes; allowed: 1 to {bytes_max}")]
    Question {
        /// How long it is.
        bytes: usize,
        /// How long it may be.
        bytes_max: usize,
    },
    /// The limit on the number of documents is reached.
    #[error("the limit of {0} documents is reached; remove some documents, or raise capacity.documents_max")]
    Full(usize),
    /// The quota of documents of one user is used up.
    #[error(
        "you have reached your quota of {0} documents; remove some documents, or ask the operator to raise \
         capacity.documents_per_user_max"
    )]
    CountQuota(usize),
    /// The file does not fit into the quota of one user.
    #[error(
        "with this file, your documents would have {bytes} bytes, but your quota is {bytes_max}; remove some documents, or ask the \
         operator to raise capacity.document_bytes_per_user_max"
    )]
    SizeQuota { bytes: u64, bytes_max: u64 },
    #[error("the file has {bytes} bytes; the limit is {bytes_max} (documents.file_bytes_max)")]
    TooLarge { bytes: usize, bytes_max: usize },
    /// Too few nodes have the file, or no reachable node has it.
    #[error("{0}")]
    Copies(String),
    #[error("cannot compress or decompress the text or index of a document: {0}")]
    Compression(String),
    #[error(
        "no reachable node has the search index of {0:?}. Start the other nodes, or remove the document and add it again"
    )]
    IndexUnavailable(String),
    /// The document is still being read when the request times out.
    #[error("document {0:?} is still being processed; retry in a moment")]
    NotReady(String),
    /// The change cannot be written.
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<BlobError> for DocumentError {
    fn from(error: BlobError) -> Self {
        match error {
            BlobError::Store(error) => Self::Store(error),
            other => Self::Copies(other.to_string()),
        }
    }
}

fn other_documents(candidates: &[String]) -> String {
    match candidates {
        [] => "you have no documents".to_owned(),
        names => format!("other documents are: {}", names.join(", ")),
    }
}

/// Why a file's name is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NameFault {
    #[error("must not be empty; send a file name such as report.pdf")]
    Empty,
    /// It is too long.
    #[error("has {bytes} bytes; the limit is {NAME_BYTES_MAX}")]
    TooLong {
        /// How long it is.
        bytes: usize,
    },
    /// A line break, or the like.
    #[error("contains the control character U+{:04X}; remove this character", u32::from(*.0))]
    ControlCharacter(char),
    /// A mark that makes people read another name.
    #[error("contains U+{:04X}, an invisible character that reverses text; remove this character", u32::from(*.0))]
    DirectionMark(char),
}

impl Coded for DocumentError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_)
            | Self::NoCollection(_)
            | Self::NoFolder(_)
            | Self::UnknownName { .. }
            | Self::AmbiguousName { .. } => Code::DocumentNotFound,
            Self::Query(QueryError::TooSlow) => Code::DeadlineExceeded,
            Self::Query(_) | Self::NoPage { .. } | Self::NothingToSee(_) => Code::ArgumentsInvalid,
            Self::ForeignCollection(_) | Self::NotManaged(_) | Self::HasOwner(_) => Code::Forbidden,
            Self::Exists { .. } | Self::CollectionExists(_) => Code::DocumentExists,
            Self::NoVersionsYet(_) => Code::WireVersionUnsupported,
            Self::NotEmpty(_) => Code::StillInUse,
            Self::Closed(_) => Code::WriteConflict,
            Self::Kind(_) => Code::DocumentKindUnknown,
            Self::Unreadable(_)
            | Self::Failed { .. }
            | Self::FileMissing
            | Self::NoText(_)
            | Self::NotImage(_)
            | Self::NoLook(_) => Code::DocumentUnreadable,
            Self::Name(_)
            | Self::Encoding(_)
            | Self::Question { .. }
            | Self::Path(_)
            | Self::NotMovable(_)
            | Self::PathTaken(_)
            | Self::ReportTooLarge(_)
            | Self::Rights(_)
            | Self::NotToBeShared
            | Self::NotToBeRemoved => Code::InvalidField,
            Self::Full(_) | Self::CountQuota(_) | Self::SizeQuota { .. } => Code::TooManyDocuments,
            Self::TooLarge { .. } => Code::BodyTooLarge,
            Self::Copies(_) => Code::NoQuorum,
            Self::Compression(_) => Code::Internal,
            Self::IndexUnavailable(_) => Code::NodeUnreachable,
            Self::NotReady(_) => Code::DeadlineExceeded,
            Self::Write(error) => error.code(),
            Self::Store(error) => error.code(),
        }
    }

    fn problem_reason(&self) -> Option<ProblemReason> {
        match self {
            Self::NoText(no_text) => no_text.problem_reason(),
            _ => None,
        }
    }
}

/// Why a change of rights is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RightsFault {
    #[error(transparent)]
    Invalid(#[from] InvalidCaller),
    #[error("`{0}` does not exist; check the name")]
    Unknown(RuleCaller),
    #[error("`{0}` is named twice; a caller has one right")]
    Twice(RuleCaller),
    #[error("`{0}` is neither a reader nor a writer of this collection")]
    NotHeld(RuleCaller),
    #[error(
        "`{0}` is restricted, and cannot write to the collections of others; use a key without restrictions"
    )]
    Restricted(RuleCaller),
    #[error("a collection can have at most {RIGHTS_MAX} readers and writers; use groups")]
    TooMany,
}
