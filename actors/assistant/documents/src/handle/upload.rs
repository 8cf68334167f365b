//! Adding files as documents, and giving them their paths.

use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use troupe_protocol::access::Principal;
use troupe_protocol::document::{CollectionName, Document, DocumentId};
use troupe_protocol::media_type::essence;
use troupe_protocol::text::{is_direction_mark, shortened};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{blocking, boxed_future};
use ulid::Ulid;
use unicode_normalization::UnicodeNormalization;

use super::DocumentsHandle;
use super::namesakes::SameNameDocuments;
use crate::error::NAME_BYTES_MAX;
use crate::error::PATH_BYTES_MAX;
use crate::error::{DocumentError, NameFault};
use crate::record::{
    CHARSET, CollectionRecord, CollectionRight, DocumentRecord, ProcessingStage, Uploader, VersionReplacement,
};
use troupe_reading::{Kind, charset_of, encoding_named, encoding_of};

/// How long the attachment of a question stays after the last question.
const PASSING_FOR: Duration = Duration::from_hours(24);

/// The documents that this node is storing now.
pub(crate) type Uploads = Mutex<Vec<Weak<DocumentRecord>>>;

/// A file to add.
#[derive(Debug, Clone)]
pub struct NewDocument {
    pub name: String,
    /// The declared media type.
    pub media_type: Option<String>,
    /// The encoding that a person named for a text file.
    pub encoding: Option<String>,
    /// The path in the collection. The file is the next version of the document that has it.
    pub path: Option<String>,
    /// The collection that gets the document.
    pub collection: CollectionName,
    pub file: Bytes,
    pub mode: UploadMode,
}

/// What an upload does about another document of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UploadMode {
    /// It is refused, unless both have a path.
    Add,
    /// It becomes the next version.
    Replace,
    /// It belongs to a chat, and stays separate.
    Attach,
    /// As `Attach`, for one question: no list shows it, and it expires after a day.
    AttachBriefly,
}

/// Adds documents and their versions, and moves them.
#[derive(Clone, Copy)]
pub struct DocumentWriter<'a> {
    pub(crate) documents: &'a DocumentsHandle,
}

impl DocumentWriter<'_> {
    /// Adds a file. When this returns, the file is on the disks of a majority, and reading starts. The same file in the same
    /// collection is the same document, and so is the same file at the same path; it is read again if it has failed, or if
    /// another encoding is named.
    ///
    /// # Errors
    /// When the file type is not supported, the principal may not add to the collection, another document has the name, a
    /// limit or quota is reached, or storing fails.
    #[boxed_future]
    pub async fn add(&self, new: NewDocument, principal: &Principal) -> Result<Document, DocumentError> {
        let name = file_name(&new.name)?;
        let mut media_type = media_type_of(&name, &new)?;
        let is_attachment = matches!(new.mode, UploadMode::Attach | UploadMode::AttachBriefly);
        let is_confirmed = new.mode == UploadMode::Replace;
        let path = new.path.as_deref().map(checked_path).transpose()?;
        let namesakes = if is_attachment {
            SameNameDocuments::default()
        } else {
            let title = path.as_deref().unwrap_or(&name);
            SameNameDocuments::find(self.documents, title, &new.collection, principal).await?
        };
        let file = troupe_blobs::id_of(&new.file).await;
        // A sync names no encoding, so a changed file keeps that of its earlier version.
        let earlier = namesakes.latest().filter(|present| present.file != file);
        if let Some(encoding) = earlier.and_then(DocumentRecord::unguessable_encoding)
            && media_type.starts_with("text/")
            && !media_type.contains(CHARSET)
            && std::str::from_utf8(&new.file).is_err()
        {
            media_type = format!("{media_type}{CHARSET}{encoding}");
        }
        let now = clock::precise();
        let mut record = DocumentRecord {
            id: DocumentId::from_ulid(Ulid::generate()),
            name,
            media_type,
            size_bytes: new.file.len() as u64,
            collection: new.collection,
            giver: Uploader::of(principal),
            created_at: now.into(),
            file,
            stage: ProcessingStage::Reading { progress: 0.0 },
            passing_until: (new.mode == UploadMode::AttachBriefly).then(|| (now + PASSING_FOR).into()),
            is_attachment,
            conversations: Vec::new(),
            version: (!is_attachment).then(|| namesakes.next_version(path)),
            follows_rights: false,
            stale: None,
            failed_version: None,
        };
        if let Some(collection) = self.documents.shared.tools.trees.collection(&record.collection)? {
            self.admit(&mut record, &collection, principal)?;
        }
        let same = if namesakes.latest().is_none() && record.path().is_none() {
            self.same_as(&record, principal)
        } else {
            namesakes.equal_to(&record, is_confirmed)
        };
        if let Some(mut same) = same
            && self.keeps(&same, record.passing_until).await?
        {
            let shared = &self.documents.shared;
            if same.is_attachment && !is_attachment && same.name == record.name {
                let adopt = |known: &mut DocumentRecord| known.is_attachment = false;
                shared.tools.trees.change(same.id, adopt).await?;
                shared.refresh_view()?;
            }
            // Only a sync knows whether the file of a path is still there.
            if !is_attachment && same.path() == record.path() && same.stale.take().is_some() {
                shared.tools.trees.mark_stale(&[(same.id, None)]).await?;
                shared.refresh_view()?;
            }
            let has_failed = matches!(same.stage, ProcessingStage::Failed { .. });
            let has_other_encoding =
                record.media_type.contains(CHARSET) && same.media_type != record.media_type;
            if !has_failed && !has_other_encoding {
                return Ok(answer_for(&same, new.file).await);
            }
            // A restored backup may have lacked the file.
            self.documents
                .shared
                .tools
                .files
                .keep_as(&record.file, new.file.clone())
                .await?;
            if let Some(renewed) = self.start_over(&same, &record.media_type).await? {
                return Ok(answer_for(&renewed, new.file).await);
            }
        }
        let format = self.documents.shared.cluster.membership().format();
        let replacement = namesakes.replace_with(&mut record, is_confirmed, format)?;
        self.store(record, &replacement, new.file, principal).await
    }

    /// Gives a document another path in its collection. Its ID and versions stay. Another extension may have its file read again.
    ///
    /// # Errors
    /// When the principal may not write to the collection, the document has no path, or the new path is invalid or taken.
    #[boxed_future]
    pub async fn move_to(
        &self,
        id: DocumentId,
        path: &str,
        principal: &Principal,
    ) -> Result<Document, DocumentError> {
        let entry = self.documents.version(id, principal).await?;
        let record = &entry.record;
        let path = checked_path(path)?;
        let name = file_name(path.rsplit('/').next().unwrap_or_default())?;
        let namesakes = SameNameDocuments::find(self.documents, &path, &record.collection, principal).await?;
        let target = namesakes.next_version(Some(path));
        let mut new_media_type = None;
        if Path::new(&name).extension() != Path::new(&record.name).extension() {
            let renamed = NewDocument {
                name: name.clone(),
                media_type: None,
                encoding: record
                    .encoding()
                    .filter(|name| *name != "UTF-8")
                    .or(record.charset())
                    .map(str::to_owned),
                path: None,
                collection: record.collection.clone(),
                file: self.documents.file_of(&entry).await?.1,
                mode: UploadMode::Add,
            };
            new_media_type = Some(media_type_of(&name, &renamed)?)
                .filter(|new| essence(new) != essence(&record.media_type));
        }
        let admit = |moved: &mut DocumentRecord, collection: Option<&CollectionRecord>| {
            if let Some(collection) = collection {
                // The rights of the person who added it stay as they are.
                self.admit(&mut moved.clone(), collection, principal)?;
            }
            if let Some(media_type) = &new_media_type {
                moved.media_type.clone_from(media_type);
                moved.stage = ProcessingStage::Reading { progress: 0.0 };
            }
            Ok(())
        };
        self.documents
            .shared
            .tools
            .trees
            .move_versions(id, &name, &target, admit)
            .await?;
        self.documents.shared.refresh_view()?;
        self.documents.get(id, principal).await
    }

    /// The document of the principal that has the same file in the same collection.
    fn same_as(self, new: &DocumentRecord, principal: &Principal) -> Option<DocumentRecord> {
        let view = self.documents.view();
        let same = view.present().map(|entry| &entry.record).find(|known| {
            known.file == new.file
                && !known.is_produced()
                // A sync may replace or remove a document with a path.
                && (known.path().is_none() || (known.name == new.name && new.passing_until.is_none()))
                // A question may name its attachment.
                && (known.name == new.name || !(known.is_attachment || new.is_attachment))
                && known.collection == new.collection
                && known.giver.is(principal)
                && essence(&known.media_type) == essence(&new.media_type)
        });
        same.cloned()
    }

    /// Checks that the principal may add the document to the collection, and notes by which right.
    fn admit(
        self,
        new: &mut DocumentRecord,
        collection: &CollectionRecord,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        let policy = self.documents.view().policy.load_full();
        new.follows_rights =
            !collection.owner.is(principal) && (collection.has_named_rights() || new.path().is_some());
        // A restricted key could not read such a document, and must not replace those of others.
        if collection.right_of(principal, &policy) < CollectionRight::Write
            || (new.follows_rights && principal.is_restricted)
        {
            return Err(DocumentError::ForeignCollection(collection.name.clone()));
        }
        if collection.is_closed {
            Err(DocumentError::Closed(collection.name.clone()))
        } else {
            Ok(())
        }
    }

    /// Stores a new document within the limits, and its collection if that is new.
    pub(crate) async fn store(
        self,
        record: DocumentRecord,
        replacement: &VersionReplacement,
        file: Bytes,
        principal: &Principal,
    ) -> Result<Document, DocumentError> {
        let record = self.reserve_room(record, principal)?;
        let files = &self.documents.shared.tools.files;
        // Another document with this file may be removed meanwhile.
        let _pinned = files.blobs.pin(std::slice::from_ref(&record.file));
        files.keep_as(&record.file, file.clone()).await?;
        let admit = |new: &mut DocumentRecord, known: &CollectionRecord| self.admit(new, known, principal);
        let trees = &self.documents.shared.tools.trees;
        let stored = trees.add(&record, replacement, admit).await?;
        self.documents.shared.refresh_view()?;
        Ok(answer_for(&stored, file).await)
    }

    /// Counts a new document against the limits for as long as the result is held. Other nodes see it only once it is stored.
    /// A document counts once, with the bytes of all its versions.
    fn reserve_room(
        self,
        new: DocumentRecord,
        principal: &Principal,
    ) -> Result<Arc<DocumentRecord>, DocumentError> {
        let capacity = &self.documents.shared.capacity;
        let mut uploads = self.documents.shared.uploads.lock();
        uploads.retain(|upload| upload.strong_count() > 0);
        // Before the view, which gets a document before its upload ends.
        let mut pending: Vec<_> = uploads.iter().filter_map(Weak::upgrade).collect();
        let view = self.documents.view();
        pending.retain(|record| !view.documents.contains_key(&record.id));
        let stored = view.documents.values().map(|entry| &entry.record);
        let all = stored.chain(pending.iter().map(Arc::as_ref));
        let own = all.filter(|record| principal.has_identity(record.giver.identity()));
        let (count, bytes) = own.fold((0_usize, new.size_bytes), |(count, bytes), record| {
            (
                count + usize::from(record.is_present()),
                bytes + record.size_bytes,
            )
        });
        let bytes_max = capacity.document_bytes_per_user_max;
        let is_further = new.version.as_ref().is_none_or(|version| version.number == 1);
        if is_further && count >= capacity.documents_per_user_max {
            Err(DocumentError::CountQuota(capacity.documents_per_user_max))
        } else if bytes > bytes_max {
            Err(DocumentError::SizeQuota { bytes, bytes_max })
        } else if is_further && view.present().count() + pending.len() >= capacity.documents_max {
            Err(DocumentError::Full(capacity.documents_max))
        } else {
            let new = Arc::new(new);
            uploads.push(Arc::downgrade(&new));
            Ok(new)
        }
    }

    /// Has a known file read again as this media type. Nothing if its document has been removed.
    async fn start_over(
        self,
        known: &DocumentRecord,
        media_type: &str,
    ) -> Result<Option<DocumentRecord>, DocumentError> {
        if !self
            .documents
            .shared
            .tools
            .trees
            .start_over(known.id, media_type)
            .await?
        {
            return Ok(None);
        }
        self.documents.shared.refresh_view()?;
        Ok(Some(DocumentRecord {
            media_type: media_type.to_owned(),
            stage: ProcessingStage::Reading { progress: 0.0 },
            ..known.clone()
        }))
    }

    /// Extends the time of an attachment, or makes it permanent. Returns whether the document still exists.
    async fn keeps(self, known: &DocumentRecord, until: Option<Timestamp>) -> Result<bool, DocumentError> {
        if known.passing_until.is_none() {
            return Ok(true);
        }
        let is_there = self
            .documents
            .shared
            .tools
            .trees
            .keep_until(known.id, until)
            .await?;
        if is_there {
            self.documents.shared.refresh_view()?;
        }
        Ok(is_there)
    }
}

/// The document for the answer to its upload. A caller may never ask again, so it names the encoding before the file is read.
async fn answer_for(record: &DocumentRecord, file: Bytes) -> Document {
    let mut document = record.shown();
    if record.derived().is_none() {
        let kind = record.kind();
        let charset = record.charset().map(str::to_owned);
        let found = blocking(move || encoding_of(kind, charset.as_deref(), &file)).await;
        let encoding = found.ok().flatten();
        document
            .notes
            .extend(encoding.and_then(|name| record.note_on(name)));
        document.encoding = encoding.map(str::to_owned);
    }
    document
}

/// The media type of a file, with the encoding if it is a text and the upload names one.
pub(crate) fn media_type_of(name: &str, new: &NewDocument) -> Result<String, DocumentError> {
    let named = new.encoding.as_deref();
    let named = named
        .map(|label| encoding_named(label).ok_or_else(|| DocumentError::Encoding(label.to_owned())))
        .transpose()?;
    let declared = named.map(|named| format!("application/octet-stream{CHARSET}{named}"));
    let kind = Kind::of(name, declared.as_deref().or(new.media_type.as_deref()), &new.file)?;
    let media_type = kind.media_type(&new.file);
    // Many clients declare UTF-8 for every file.
    let charset = named.or_else(|| charset_of(new.media_type.as_deref()?).filter(|name| *name != "UTF-8"));
    Ok(match charset {
        Some(charset) if media_type.starts_with("text/") => format!("{media_type}{CHARSET}{charset}"),
        _ => media_type.to_owned(),
    })
}

/// The name of an uploaded file: what was given, without the folders if that is a path.
pub fn file_name(given: &str) -> Result<String, DocumentError> {
    let name = without_folders(given.trim()).trim();
    let fault = match name.len() {
        0 => Some(NameFault::Empty),
        bytes if bytes > NAME_BYTES_MAX => Some(NameFault::TooLong { bytes }),
        _ => name.chars().find_map(|character| match character {
            _ if character.is_control() => Some(NameFault::ControlCharacter(character)),
            _ if is_direction_mark(character) => Some(NameFault::DirectionMark(character)),
            _ => None,
        }),
    };
    match fault {
        Some(fault) => Err(DocumentError::Name(fault)),
        None => Ok(name.to_owned()),
    }
}

/// The path of a document, in NFC: macOS writes accents as characters of their own.
fn checked_path(given: &str) -> Result<String, DocumentError> {
    let path: String = given.nfc().collect();
    let is_refused = path.len() > PATH_BYTES_MAX
        || path.split('/').any(|part| matches!(part, "" | "." | ".."))
        || path.contains(|character: char| character.is_control() || is_direction_mark(character));
    if is_refused {
        Err(DocumentError::Path(shortened(&path, NAME_BYTES_MAX)))
    } else {
        Ok(path)
    }
}

/// A path begins at a root, a drive, or `.`, or leads through folders with plain lower-case names. Any other name keeps its
/// slashes, as `AC/DC.txt` or `Invoice 3/2026.pdf`.
fn without_folders(given: &str) -> &str {
    let separators = ['/', '\\'];
    let Some((folders, name)) = given.rsplit_once(separators) else {
        return given;
    };
    let is_plain = |folder: &str| {
        let is_word = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_' | '.');
        folder.len() > 1
            && folder.starts_with(|c: char| c.is_ascii_lowercase())
            && folder.chars().all(is_word)
    };
    let first = folders.split(separators).next().unwrap_or_default();
    let is_drive = first.len() == 2 && first.ends_with(':');
    let is_rooted = matches!(first, "" | "." | ".." | "~") || is_drive;
    if is_rooted || folders.split(separators).all(is_plain) {
        name
    } else {
        given
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn names_keep_their_slashes_and_paths_lose_their_folders() {
        for name in [
            "<b>Müller & Söhne</b>.txt",
            "AC/DC.txt",
            "Invoice 3/2026.pdf",
            "w/o sugar.txt",
            "a\\b.txt",
            "חוזה שכירות.pdf",
        ] {
            assert_eq!(file_name(name).unwrap(), name);
        }
        for path in [
            "/home/Ada Lovelace/plan.txt",
            "C:\\Users\\Ada\\plan.txt",
            "../Notes/plan.txt",
            "~/plan.txt",
            "docs/drafts/plan.txt",
            " plan.txt ",
        ] {
            assert_eq!(file_name(path).unwrap(), "plan.txt");
        }
    }

    #[test]
    fn a_path_is_relative_and_has_one_spelling() {
        assert_eq!(checked_path("Ko\u{308}ln/a b.pdf").unwrap(), "K\u{f6}ln/a b.pdf");
        let long = "x".repeat(PATH_BYTES_MAX + 1);
        for path in [
            "",
            "/a",
            "a/",
            "a//b",
            "./a",
            "a/../b",
            "a\nb",
            "a\u{202e}b",
            &long,
        ] {
            assert!(checked_path(path).is_err(), "{path}");
        }
    }

    #[test]
    fn a_refused_name_says_why() {
        for (name, reason) in [
            ("", "the document name must not be empty"),
            ("docs/", "the document name must not be empty"),
            (
                "two\nlines.txt",
                "the document name contains the control character U+000A",
            ),
            (
                "evil\u{202e}txt.exe",
                "the document name contains U+202E, an invisible character",
            ),
            (
                &"x".repeat(256),
                "the document name has 256 bytes; the limit is 255",
            ),
        ] {
            let refused = file_name(name).unwrap_err().to_string();
            assert!(refused.starts_with(reason), "{refused}");
        }
    }
}
