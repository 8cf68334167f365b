//! Documents as all nodes know them: a small record each. What is large (the file, its text, its index) are blobs, which the
//! record names and every node has. State: **replicated**.

mod collection;
mod sync;
mod trees;

use serde::{Deserialize, Serialize};
use troupe_multimodal::embedding::OwnModel;
use troupe_protocol::access::{KeyId, Principal};
use troupe_protocol::document::cited_address;
use troupe_protocol::document::{CollectionName, Document, DocumentId, DocumentStatus, StaleReason};
use troupe_protocol::error::{Problem, ProblemReason};
use troupe_protocol::id::ConversationId;
use troupe_protocol::time::Timestamp;
use troupe_reading::{Kind, is_unicode};
use troupe_store::BlobId;

use crate::error::{DocumentError, reason_in_earlier_record};

pub use collection::{CollectionRecord, CollectionRight};
pub use sync::SyncRecord;
pub use trees::{ChangedRecord, DOCUMENTS_TREE, DocumentTrees, VersionReplacement};

/// The version of the text that is made of files. A higher one has stored files read again: see [`DocumentRecord::is_outdated`].
pub const TEXT_VERSION: u32 = 5;
/// The version of the terms that are made of a text. A higher one has stored texts indexed again, without reading their files.
pub const TERMS_VERSION: u32 = 2;
/// What stands before the encoding in a stored media type.
pub const CHARSET: &str = "; charset=";
const OPEN_DOCUMENT_SHEET: &str = "application/vnd.oasis.opendocument.spreadsheet";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Uploader {
    /// The identity of the principal: its key or its name.
    identity: String,
    /// The name that people see.
    pub name: String,
    /// The [confined key](Principal::confined_key) of the principal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    confined_key: Option<KeyId>,
}

impl Uploader {
    pub fn of(principal: &Principal) -> Self {
        Self {
            identity: principal.identity(),
            name: principal.name.clone(),
            confined_key: principal.confined_key(),
        }
    }

    /// The [identity](Principal::identity) of the principal.
    pub fn identity(&self) -> &str {
        &self.identity
    }

    /// Whether this principal added the document.
    pub fn is(&self, principal: &Principal) -> bool {
        principal.has_identity(&self.identity)
            && principal
                .confined_key()
                .is_none_or(|key| self.confined_key == Some(key))
    }

    /// Whether a name means the same private document to both. A confined key has names of its own.
    pub fn shares_names_with(&self, principal: &Principal) -> bool {
        principal.has_identity(&self.identity) && self.confined_key == principal.confined_key()
    }
}

/// The processing stage of a document.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "stage", rename_all = "snake_case")]
pub enum ProcessingStage {
    /// A tool produced the file. It is read when a request first needs its content.
    Unread,
    /// The file is being read, or waits for it.
    Reading {
        /// From 0 to 1.
        progress: f32,
    },
    /// A node of release 0.6 computes the vectors of its passages.
    Indexing {
        /// From 0 to 1.
        progress: f32,
        /// The text, which can be read meanwhile.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<BlobId>,
    },
    /// The document can be searched.
    Ready(DerivedFiles),
    /// The file cannot be read.
    Failed {
        problem: Problem,
        /// The [`TEXT_VERSION`] of the attempt.
        #[serde(default, skip_serializing_if = "has_no_version")]
        text_version: u32,
    },
}

/// The text and index of a file. Documents with the same file share them.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivedFiles {
    pub text: BlobId,
    /// The index of its passages.
    pub segment: BlobId,
    /// How many there are.
    pub passages: u32,
    /// Pages, slides or sheets.
    pub pages: Option<u32>,
    /// Whether the passages have vectors. They get them after their words are indexed, once there is an embedding model.
    pub has_vectors: bool,
    /// The kind of the vectors; only vectors of one kind can be compared.
    #[serde(default = "own_kind")]
    pub vector_kind: String,
    /// The [`TEXT_VERSION`] with which the text was made; 0 for releases that had none.
    #[serde(default, skip_serializing_if = "has_no_version")]
    pub text_version: u32,
    /// The encoding in which a text file was read.
    pub encoding: Option<String>,
    /// What was not read, and what is wrong with the file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The [`TERMS_VERSION`] of the index; 0 if words were split at a combining mark, and 1 if all were stemmed as English
    /// and had two Chinese characters.
    #[serde(default, skip_serializing_if = "has_no_version")]
    pub terms_version: u32,
    /// Whether its images were not read because no running node had the model.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_images: bool,
    /// Whether its passages have rows of tables. Absent in the records of earlier releases, until their terms are renewed.
    pub has_tables: Option<bool>,
}

impl ProcessingStage {
    pub fn failed(problem: Problem) -> Self {
        let text_version = TEXT_VERSION;
        Self::Failed {
            problem,
            text_version,
        }
    }

    /// Why the file cannot be read.
    pub fn problem(&self) -> Option<Problem> {
        let Self::Failed { problem, .. } = self else {
            return None;
        };
        let reason = problem.reason.clone();
        Some(Problem {
            reason: reason.or_else(|| reason_in_earlier_record(problem).map(Box::new)),
            ..problem.clone()
        })
    }
}

fn has_no_version(version: &u32) -> bool {
    *version == 0
}

/// The kind of vectors in releases that supported only one.
fn own_kind() -> String {
    OwnModel::English.name().to_owned()
}

impl DerivedFiles {
    /// Whether its passages can be compared with vectors of this kind.
    pub fn has_vectors_of(&self, kind: &str) -> bool {
        self.has_vectors && self.vector_kind == kind
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DocumentRecord {
    pub id: DocumentId,
    pub name: String,
    pub media_type: String,
    pub size_bytes: u64,
    pub collection: CollectionName,
    pub giver: Uploader,
    pub created_at: Timestamp,
    pub file: BlobId,
    pub stage: ProcessingStage,
    /// When the document expires, if it is the attachment of a single question. Until then, only requests that name it find it.
    pub passing_until: Option<Timestamp>,
    /// The conversation in which a tool produced the file, and its branches. Such a document is unlisted like the attachment of a
    /// question, but stays until the last of them is deleted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conversations: Vec<ConversationId>,
    /// Whether a person attached the file in a chat. It neither replaces a document of its name, nor is replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_attachment: bool,
    /// Attachments have none, nor have documents without a path that were added before format 7.
    pub version: Option<PathVersion>,
    /// Whether the giver has only the collection's rights to the document, because the collection is another's. Documents that
    /// release 0.3 could have added stay open to their givers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_rights: bool,
    /// How the present version differs from its file.
    pub stale: Option<StaleReason>,
    /// The later upload that could not be read, and in whose place this version is the present one again.
    pub failed_version: Option<DocumentId>,
}

/// The place of a document among those with its path, or else its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathVersion {
    /// A sync mirrors only documents that have one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The key of the record that lists the versions.
    pub key: String,
    /// From 1.
    pub number: u32,
    /// The present version, unless this is it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<DocumentId>,
}

impl DocumentRecord {
    /// The blobs that the document needs.
    pub fn blobs(&self) -> impl Iterator<Item = &BlobId> {
        let derived = self.derived().into_iter();
        let derived = derived.flat_map(|derived| [&derived.text, &derived.segment]);
        let early = match &self.stage {
            ProcessingStage::Indexing { text, .. } => text.as_ref(),
            _ => None,
        };
        std::iter::once(&self.file).chain(derived).chain(early)
    }

    pub fn path(&self) -> Option<&str> {
        self.version.as_ref()?.path.as_deref()
    }

    /// Whether an upload to its address brings nothing new: neither another file, nor a path.
    pub fn is_repeated_by(&self, new: &Self) -> bool {
        self.file == new.file && (self.path().is_some() || new.path().is_none())
    }

    /// Whether an upload to its address replaces it without a confirmation: the upload names its path, has the same file, or is
    /// the giver's next attempt after a file that could not be read.
    pub fn gives_way_to(&self, new: &Self) -> bool {
        let has_failed = matches!(self.stage, ProcessingStage::Failed { .. });
        (self.path().is_some() && new.path().is_some())
            || self.file == new.file
            || (has_failed && self.giver.identity == new.giver.identity)
    }

    /// Why an upload to its address is refused.
    pub fn refusal_of(&self, new: &Self) -> DocumentError {
        let is_foreign = !self.collection.is_personal() && self.giver.identity != new.giver.identity;
        DocumentError::Exists {
            name: self.cited_name(),
            giver: is_foreign.then(|| self.giver.name.clone()),
        }
    }

    /// The path, or else the name.
    pub fn title(&self) -> &str {
        self.path().unwrap_or(&self.name)
    }

    /// Only documents without a path can share their address.
    pub fn address(&self) -> String {
        format!("{}/{}", self.collection, self.title())
    }

    pub fn cited_name(&self) -> String {
        cited_address(&self.address()).to_owned()
    }

    /// The present version, unless this is it.
    pub fn replaced_by(&self) -> Option<DocumentId> {
        self.version.as_ref()?.replaced_by
    }

    /// Whether no later version has replaced it.
    pub fn is_present(&self) -> bool {
        self.replaced_by().is_none()
    }

    pub fn kind(&self) -> Kind {
        Kind::of_media_type(&self.media_type).unwrap_or(Kind::Text)
    }

    /// Whether the file is a workbook, or has separated values.
    pub fn is_sheet(&self) -> bool {
        matches!(self.kind(), Kind::Csv | Kind::Xlsx) || self.media_type == OPEN_DOCUMENT_SHEET
    }

    /// Whether a tool produced the file in a conversation.
    pub fn is_produced(&self) -> bool {
        !self.conversations.is_empty()
    }

    /// Whether the document has expired.
    pub fn has_passed(&self, now: Timestamp) -> bool {
        !self.is_produced() && self.passing_until.is_some_and(|until| until <= now)
    }

    /// Whether an earlier release read the file, or failed to. The file is read again, except a picture: only models read that.
    pub fn is_outdated(&self) -> bool {
        let (ProcessingStage::Ready(DerivedFiles { text_version, .. })
        | ProcessingStage::Failed { text_version, .. }) = &self.stage
        else {
            return false;
        };
        *text_version < TEXT_VERSION
            && Kind::of_media_type(&self.media_type).is_some_and(|kind| kind != Kind::Picture)
    }

    /// Whether the file is to be read again once there is a model for images.
    pub fn lacks_images(&self) -> bool {
        match &self.stage {
            ProcessingStage::Ready(derived) => derived.lacks_images,
            ProcessingStage::Failed { problem, .. } => {
                problem.reason.as_deref() == Some(&ProblemReason::ImageModelMissing)
            }
            _ => false,
        }
    }

    /// Whether an earlier release made the terms of its index.
    pub fn has_outdated_terms(&self) -> bool {
        self.derived()
            .is_some_and(|derived| derived.terms_version < TERMS_VERSION)
    }

    /// Whether the document has no result yet.
    pub fn is_awaited(&self) -> bool {
        matches!(
            self.stage,
            ProcessingStage::Reading { .. } | ProcessingStage::Indexing { .. }
        )
    }

    /// The encoding that the upload named.
    pub fn charset(&self) -> Option<&str> {
        self.media_type.split_once(CHARSET).map(|(_, charset)| charset)
    }

    /// The encoding in which the file is read: the named one, or that of its stored text. A new guess could
    /// change the text.
    pub fn encoding(&self) -> Option<&str> {
        self.charset().or_else(|| self.derived()?.encoding.as_deref())
    }

    /// The encoding, unless it is Unicode or a guess could find it again: a named one, or one that format 6 has stored.
    pub fn unguessable_encoding(&self) -> Option<&str> {
        let is_never_guessed =
            |name: &str| name.starts_with("IBM") || ["macintosh", "ISO-8859-15"].contains(&name);
        let encoding = self.encoding().filter(|name| !is_unicode(name));
        encoding.filter(|name| self.charset().is_some() || is_never_guessed(name))
    }

    /// The encoding unless it is Unicode, what was not read, and what is wrong with the file.
    pub fn notes(&self) -> Vec<String> {
        let Some(derived) = self.derived() else {
            return Vec::new();
        };
        let encoding = derived.encoding.iter().filter_map(|name| self.note_on(name));
        encoding.chain(derived.notes.iter().cloned()).collect()
    }

    /// The note that names the encoding of the file, unless that is Unicode.
    pub fn note_on(&self, encoding: &str) -> Option<String> {
        let advice = match self.charset() {
            Some(_) => "",
            None => {
                " If letters are wrong, save the file as UTF-8, or name its encoding: `troupe document add FILE --encoding NAME`."
            }
        };
        (!is_unicode(encoding)).then(|| format!("Read as {encoding}.{advice}"))
    }

    /// The text and index, once the document is ready.
    pub fn derived(&self) -> Option<&DerivedFiles> {
        match &self.stage {
            ProcessingStage::Ready(derived) => Some(derived),
            _ => None,
        }
    }

    /// As people see it, without the user: only the access policy knows the users.
    pub fn shown(&self) -> Document {
        let (status, progress) = match &self.stage {
            ProcessingStage::Unread => (DocumentStatus::Reading, 0.0),
            // The first half of the work, and the second.
            ProcessingStage::Reading { progress } => (DocumentStatus::Reading, progress / 2.0),
            ProcessingStage::Indexing { progress, .. } => (DocumentStatus::Indexing, 0.5 + progress / 2.0),
            ProcessingStage::Ready(_) => (DocumentStatus::Ready, 1.0),
            ProcessingStage::Failed { .. } => (DocumentStatus::Failed, 1.0),
        };
        let problem = self.stage.problem();
        Document {
            id: self.id,
            name: self.name.clone(),
            address: self.address(),
            path: self.path().map(str::to_owned),
            version: self.version.as_ref().map_or(1, |version| version.number),
            replaced_by: self.replaced_by(),
            sha256: self.file.to_string(),
            media_type: self.media_type.clone(),
            size_bytes: self.size_bytes,
            collection: self.collection.clone(),
            owner: self.giver.name.clone(),
            user: None,
            created_at: self.created_at,
            status,
            progress,
            pages: self.derived().and_then(|derived| derived.pages),
            passages: self.derived().map_or(0, |derived| derived.passages),
            encoding: self.derived().and_then(|derived| derived.encoding.clone()),
            notes: self.notes(),
            problem,
            stale: self.stale,
            failed_version: self.failed_version,
        }
    }
}
