//! The content of a document for a language model: its text by range, its picture, or a summary as an attachment. None of this
//! waits for the vectors of the passages.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::document::{Attachment, DocumentId, StaleReason};
use troupe_reading::sql::UnsureRows;
use troupe_reading::tables::remarks;
use troupe_reading::{Kind, Part, ReadError};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::BlobId;

use super::error::DocumentError;
use super::excerpt::Excerpt;
use super::handle::DocumentsHandle;
use super::record::ProcessingStage;
use super::view::DocumentEntry;
use crate::attachments::{AttachmentContent, AttachmentReader};
use crate::querying::CHECK_THE_PAGE;
use troupe_providers::Picture;

/// Longest wait for the text of a picture, which is of use without.
const RECOGNITION_TIMEOUT: Duration = Duration::from_secs(20);

/// Where reading begins.
#[derive(Debug, Clone, Copy)]
pub enum ExcerptStart {
    /// Behind so many characters.
    Offset(usize),
    /// At this page, from 1.
    Page(u32),
}

#[derive(Debug, Clone, Copy)]
pub enum ExcerptLength {
    Chars(usize),
    Bytes(usize),
}

/// A range of a document's text.
#[derive(Debug, Clone)]
pub struct DocumentExcerpt {
    pub name: String,
    pub excerpt: Excerpt,
    /// Its first and its last page.
    pub pages: Option<(u32, u32)>,
    /// What the text of the document lacks, and the doubts about the tables in the range.
    pub notes: Vec<String>,
    pub stale: Option<StaleReason>,
}

impl DocumentExcerpt {
    /// The text below a line that says what it is.
    pub fn describe(&self) -> String {
        let pages = match self.pages {
            Some((first, last)) if first < last => format!(", pages {first} to {last}"),
            Some((page, _)) => format!(", page {page}"),
            None => String::new(),
        };
        let position = self.excerpt.position("read_document");
        let notes: String = self.notes.iter().map(|note| format!("[{note}]\n")).collect();
        format!("[{}{pages}. {position}]\n{notes}{}", self.name, self.excerpt.text)
    }
}

impl DocumentsHandle {
    /// A range of a document's text.
    ///
    /// # Errors
    /// When the principal cannot see the document, it cannot be read, or it has no such page.
    pub async fn read(
        &self,
        id: DocumentId,
        start: ExcerptStart,
        length: ExcerptLength,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<DocumentExcerpt, DocumentError> {
        if matches!(start, ExcerptStart::Page(_)) {
            // The index knows the pages.
            self.ready(&[id], principal, deadline).await?;
        }
        let (entry, text) = self.text_of(id, principal, deadline).await?;
        let bytes = self.shared.tools.files.get_derived(&text, deadline).await?;
        let read = move || excerpt(&entry, &String::from_utf8_lossy(&bytes), start, length);
        let read = blocking(read).await;
        read.unwrap_or(Err(DocumentError::Unreadable(ReadError::Stopped)))
    }

    /// A picture, with at most so many bytes of the text that was recognised in it; of a PDF, this page (from 1).
    ///
    /// # Errors
    /// When the principal cannot see the document, it is neither a picture nor a PDF, or the page cannot be drawn.
    pub async fn picture(
        &self,
        id: DocumentId,
        page: u32,
        text_bytes_max: usize,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<AttachmentContent, DocumentError> {
        let entry = self.entry(id, principal).await?;
        let name = &entry.record.name;
        match entry.record.kind() {
            Kind::Picture => {}
            Kind::Pdf => return self.rendered(&entry, page, deadline).await,
            _ => return Err(DocumentError::NothingToSee(name.clone())),
        }
        let file = self.shared.tools.files.get(&entry.record.file, deadline).await?;
        let picture = Picture::of(file).await;
        let deadline = deadline.earlier(Deadline::within(RECOGNITION_TIMEOUT));
        let length = ExcerptLength::Bytes(text_bytes_max);
        let text = match self
            .read(id, ExcerptStart::Offset(0), length, principal, deadline)
            .await
        {
            Ok(read) if read.excerpt.next_offset.is_some() => {
                format!("Troupe recognised this in the image:\n{}", read.describe())
            }
            Ok(read) if !read.excerpt.text.trim().is_empty() => {
                format!(
                    "Troupe recognised this in the image {name}:\n{}",
                    read.excerpt.text.trim()
                )
            }
            Err(error) if picture.is_none() => return Err(error),
            Err(DocumentError::NotReady(_)) => format!("Troupe has not read the image {name} yet."),
            _ => format!("Troupe recognised no text in the image {name}."),
        };
        Ok(AttachmentContent { text, picture })
    }

    async fn rendered(
        &self,
        entry: &DocumentEntry,
        page: u32,
        deadline: Deadline,
    ) -> Result<AttachmentContent, DocumentError> {
        let tools = &self.shared.tools;
        let name = entry.record.cited_name();
        let _pinned = tools.files.blobs.pin(std::slice::from_ref(&entry.record.file));
        let file = tools.files.path(&entry.record.file, deadline).await?;
        let mut pages = 0;
        let mut remarks = String::new();
        let mut picture = None;
        for part in tools.parser_process.render(&file, page, deadline).await? {
            match part {
                Part::Pages(count) => pages = count,
                Part::Remark(remark) => remarks.extend([" ", remark.as_str()]),
                Part::Picture(png) => picture = Picture::of(png).await,
                _ => {}
            }
        }
        if page > pages {
            return Err(DocumentError::NoPage { name, page, pages });
        }
        if picture.is_none() {
            return Err(ReadError::Damaged(format!("page {page} cannot be drawn")).into());
        }
        let text = format!("{name}, page {page} of {pages}.{remarks}");
        Ok(AttachmentContent { text, picture })
    }

    /// Waits until the file of a document is read, and returns the document with the ID of its text.
    pub(super) async fn text_of(
        &self,
        id: DocumentId,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<(Arc<DocumentEntry>, BlobId), DocumentError> {
        let mut changes = self.changes();
        loop {
            changes.mark_unchanged();
            let entry = self.entry_to_read(id, principal).await?;
            if let Some(text) = entry.text().cloned() {
                // The index knows the pages.
                if entry
                    .record
                    .derived()
                    .is_some_and(|derived| derived.pages.is_some())
                {
                    return Ok((self.with_index(&entry).await?, text));
                }
                return Ok((entry, text));
            }
            let name = entry.record.name.clone();
            if let ProcessingStage::Failed { problem, .. } = &entry.record.stage {
                let reason = problem.detail.clone();
                return Err(DocumentError::Failed { name, reason });
            }
            let changed = tokio::time::timeout_at(deadline.instant(), changes.changed()).await;
            if !matches!(changed, Ok(Ok(()))) {
                return Err(DocumentError::NotReady(name));
            }
        }
    }

    async fn attached(
        &self,
        id: DocumentId,
        bytes_max: usize,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<AttachmentContent, DocumentError> {
        let entry = self.entry(id, principal).await?;
        if entry.record.kind() == Kind::Picture {
            return self.picture(id, 1, bytes_max, principal, deadline).await;
        }
        let tables = if entry.record.is_sheet() {
            self.tables()
                .describe(
                    &[id],
                    |table| super::querying::naming::with_id(&table.entry),
                    bytes_max,
                    principal,
                    deadline,
                )
                .await?
                .text
        } else {
            None
        };
        let text = match tables {
            Some(tables) => format!(
                "{tables}\n\nquery_tables computes over all rows with SQL. read_document shows the text around the tables."
            ),
            None => {
                let read = self.read(
                    id,
                    ExcerptStart::Offset(0),
                    ExcerptLength::Bytes(bytes_max),
                    principal,
                    deadline,
                );
                let read = read.await?;
                if read.excerpt.next_offset.is_some() || !read.notes.is_empty() {
                    read.describe()
                } else {
                    read.excerpt.text
                }
            }
        };
        Ok(AttachmentContent { text, picture: None })
    }

    /// The notes of those of these documents that are text files or emails, each behind the name of its file.
    pub fn notes_on_text_files(&self, ids: &[DocumentId], principal: &Principal) -> Vec<(String, String)> {
        let view = self.view();
        let mut notes = Vec::new();
        for entry in ids.iter().filter_map(|id| view.documents.get(id)) {
            let record = &entry.record;
            let is_text = record.media_type.starts_with("text/") || record.kind() == Kind::Mail;
            if is_text && view.shows(record, principal) {
                notes.extend(record.notes().into_iter().map(|note| (record.name.clone(), note)));
            }
        }
        notes
    }

    /// The path of a file on this node, fetched from another node if necessary; nothing when no node has it.
    pub async fn file_path(&self, id: &BlobId, deadline: Deadline) -> Option<PathBuf> {
        self.shared.tools.files.path(id, deadline).await.ok()
    }

    /// Copies a file of this node to the nodes on which it belongs.
    ///
    /// # Errors
    /// When too few nodes have it in time.
    pub async fn replicate_file(&self, id: &BlobId) -> Result<(), DocumentError> {
        self.shared.tools.files.replicate(id).await
    }
}

impl AttachmentReader for DocumentsHandle {
    fn present<'a>(
        &'a self,
        attachment: &'a Attachment,
        text_bytes_max: usize,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, AttachmentContent> {
        Box::pin(async move {
            let Attachment { id, name, .. } = attachment;
            let presented = self.attached(*id, text_bytes_max, principal, deadline).await;
            let AttachmentContent { text, picture } = presented.unwrap_or_else(|error| AttachmentContent {
                text: format!("The content is not available: {error}."),
                picture: None,
            });
            let mut parts = vec![format!("File {name} (in calls, use its document ID {id})")];
            if let Ok(present) = self.entry(*id, principal).await {
                parts.extend(self.stale_notices(&[present.record.id], principal));
            }
            parts.push(text.trim().to_owned());
            let text = parts.join("\n\n");
            AttachmentContent { text, picture }
        })
    }
}

fn excerpt(
    entry: &DocumentEntry,
    text: &str,
    start: ExcerptStart,
    length: ExcerptLength,
) -> Result<DocumentExcerpt, DocumentError> {
    let name = entry.record.cited_name();
    let (offset, begin) = match start {
        ExcerptStart::Offset(offset) => {
            let begin = text.char_indices().nth(offset);
            (offset, begin.map_or(text.len(), |(begin, _)| begin))
        }
        ExcerptStart::Page(page) => {
            let pages = entry.segment.as_ref().map_or(0, |segment| segment.pages);
            if page > pages.max(1) {
                return Err(DocumentError::NoPage { name, page, pages });
            }
            let begin = if page > 1 { entry.page_start(page) } else { Some(0) };
            let before = begin.and_then(|begin| text.get(..begin)).unwrap_or(text);
            (before.chars().count(), before.len())
        }
    };
    let length = match length {
        ExcerptLength::Chars(chars) => chars,
        ExcerptLength::Bytes(bytes) => {
            let ends = text[begin..]
                .char_indices()
                .map(|(at, letter)| at + letter.len_utf8());
            ends.take_while(|end| *end <= bytes).count()
        }
    };
    let mut excerpt = Excerpt::of(text, offset, length);
    let last = begin + excerpt.text.len().saturating_sub(1);
    let pages = entry.page_at(begin).zip(entry.page_at(last));
    excerpt.text = remarks::shown(&excerpt.text).into_owned();
    let mut notes = entry.record.notes();
    // A range may begin far below the sentence that states a doubt.
    for (unsure, at) in UnsureRows::of(text).within(begin..last + 1) {
        let doubt = unsure.describe(entry.page_at(at));
        if !notes.contains(&doubt) {
            notes.push(doubt);
        }
    }
    if entry.record.kind() == Kind::Pdf && notes.len() > entry.record.notes().len() {
        notes.push(CHECK_THE_PAGE.to_owned());
    }
    Ok(DocumentExcerpt {
        name,
        excerpt,
        pages,
        notes,
        stale: entry.record.stale,
    })
}
