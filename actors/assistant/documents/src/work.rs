//! Processes a file into its index: reads it, splits it into passages and stores the result. A second run adds the vectors. Runs beside
//! the actor, on the assigned node.
//! Interrupted work starts over, on this node or another, with the same result.

mod embedding;
mod pdf_end;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_protocol::error::Problem;
use troupe_runtime::blocking;

use super::error::{DocumentError, NoText};
use super::files::DocumentFiles;
use super::index::{IndexSegment, PassageText, indexed};
use super::notes::{ReadingNotes, lacks_letter_of, lacks_line_of};
use super::parser_process::DocumentParser;
use super::passages::DocumentText;
use super::record::{
    DerivedFiles, DocumentRecord, DocumentTrees, ProcessingStage, TERMS_VERSION, TEXT_VERSION,
};
use super::reindexing::renew_terms;
use super::view::DocumentsView;
use troupe_multimodal::embedding::Embedder;
use troupe_multimodal::files::PP_OCR;
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::vision::{PictureAnalysis, VisionError};
use troupe_reading::{Kind, Part, ReadError, is_unicode};
use troupe_runtime::Deadline;

/// Timeout for fetching a file from another node.
const FETCH_TIMEOUT: Duration = Duration::from_secs(120);
/// The shortest interval between two progress updates, each of which is a write to the replicated log.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(1_000);

/// Recognises the text and content of a picture, or returns the reason for a failure.
pub type ReadPicture =
    Arc<dyn Fn(Bytes) -> BoxFuture<'static, Result<PictureAnalysis, VisionError>> + Send + Sync>;

/// The dependencies for reading documents. Cheap to clone.
#[derive(Clone)]
pub struct ProcessingDependencies {
    pub trees: DocumentTrees,
    /// The blobs of documents.
    pub files: DocumentFiles,
    pub segments: Arc<crate::segments::SegmentStore>,
    pub parser_process: DocumentParser,
    pub read_picture: ReadPicture,
    /// Computes the vectors of texts.
    pub embedder: Embedder,
    pub model_pool: ModelPool,
}

impl ProcessingDependencies {
    /// Whether reading its file again would give a better text.
    pub fn reads_again(&self, record: &DocumentRecord) -> bool {
        record.is_outdated() || (record.lacks_images() && self.model_pool.has(PP_OCR))
    }
}

/// Why processing failed.
enum ProcessingError {
    /// The file cannot be read on any node.
    Document(DocumentError),
    /// A temporary failure; a retry may succeed.
    Now(DocumentError),
    /// A model is busy or has just gone.
    NoModel,
    Gone,
}

impl From<DocumentError> for ProcessingError {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::Unreadable(ReadError::NotBegun(_)) => Self::Now(error),
            DocumentError::Unreadable(_) | DocumentError::NoText(_) | DocumentError::Kind(_) => {
                Self::Document(error)
            }
            error => Self::Now(error),
        }
    }
}

/// Processes a document. Returns whether a retry is needed.
pub async fn bring_on(record: &DocumentRecord, view: &DocumentsView, tools: &ProcessingDependencies) -> bool {
    let mut work = ProcessingJob {
        record,
        tools,
        reported_at: Some(Instant::now()),
    };
    let stage = match work.derive(view).await {
        Ok(derived) => ProcessingStage::Ready(derived),
        Err(ProcessingError::Gone) => return false,
        Err(ProcessingError::NoModel) => return true,
        Err(ProcessingError::Document(error)) => match record.derived() {
            Some(derived) if !record.is_outdated() => ProcessingStage::Ready(DerivedFiles {
                lacks_images: false,
                ..derived.clone()
            }),
            // The text that an earlier release made of the file stays.
            Some(derived) => {
                tracing::warn!(document = %record.id, %error, "cannot read a document again; its earlier text stays in use");
                ProcessingStage::Ready(DerivedFiles {
                    text_version: TEXT_VERSION,
                    lacks_images: false,
                    notes: vec![format!(
                        "An earlier release made this text, and figures in it may be wrong. Reading the file again failed: {error}."
                    )],
                    ..derived.clone()
                })
            }
            None => ProcessingStage::failed(Problem::from(&error)),
        },
        Err(ProcessingError::Now(error)) => match &record.stage {
            // No node may have the file of a failed document.
            ProcessingStage::Failed { problem, .. } if record.is_outdated() => {
                ProcessingStage::failed(problem.clone())
            }
            _ => {
                tracing::warn!(document = %record.id, %error, "cannot process a document; trying again later");
                return true;
            }
        },
    };
    match tools.trees.advance(record, stage).await {
        Ok(_) => false,
        Err(error) => {
            tracing::warn!(document = %record.id, %error, "cannot store the new status of a document");
            true
        }
    }
}

struct ProcessingJob<'a> {
    /// If it has a result already, it stays as it is until the new result is complete.
    record: &'a DocumentRecord,
    tools: &'a ProcessingDependencies,
    /// When the progress was last written; nothing if the next report is due at once.
    reported_at: Option<Instant>,
}

impl ProcessingJob<'_> {
    async fn derive(&mut self, view: &DocumentsView) -> Result<DerivedFiles, ProcessingError> {
        let record = self.record;
        let reads_again = self.tools.reads_again(record);
        // Vectors are added only to an index with present terms.
        if let Some(derived) = record.derived()
            && record.has_outdated_terms()
            && !reads_again
        {
            return Ok(renew_terms(derived, &self.tools.files).await?);
        }
        let needs_vectors = self.tools.embedder.is_ready() && !record.is_produced();
        let kind = self.tools.embedder.kind();
        let twins = view
            .documents
            .values()
            .map(|entry| &entry.record)
            .filter(|other| {
                other.file == record.file && other.media_type == record.media_type && other.id != record.id
            });
        // The same file was added before.
        let made = twins
            .filter(|twin| !self.tools.reads_again(twin))
            .filter_map(DocumentRecord::derived);
        if let Some(derived) = made.max_by_key(|derived| derived.has_vectors_of(kind))
            && (derived.has_vectors_of(kind) || !needs_vectors || record.is_awaited())
        {
            return Ok(derived.clone());
        }
        let known = if !reads_again { record.derived() } else { None };
        let text_version = known.map_or(TEXT_VERSION, |derived| derived.text_version);
        let SplitText {
            text,
            segment,
            passages,
            encoding,
            notes,
            lacks_images,
        } = match known {
            // Only its vectors are missing.
            Some(derived) => self.known(derived).await?,
            None => self.read().await?,
        };
        // The model may have become ready while the file was read.
        let mut vectors = None;
        if self.tools.embedder.is_ready() && !record.is_produced() {
            vectors = self.vectors_in_time(&passages, view).await;
        }
        let segment = match vectors {
            Some(vectors) => segment.with_vectors(vectors),
            None if known.is_some() && !passages.is_empty() => return Err(ProcessingError::NoModel),
            None => segment,
        };
        let count = segment.len() as u32;
        let has_vectors = segment.has_vectors();
        let pages = Some(segment.pages).filter(|pages| *pages > 0);
        let files = &self.tools.files;
        Ok(DerivedFiles {
            text: files.keep_derived(text, Some(&record.file)).await?,
            segment: files.keep_derived(segment.to_bytes().into(), None).await?,
            passages: count,
            pages,
            has_vectors,
            vector_kind: kind.to_string(),
            text_version,
            encoding,
            notes,
            terms_version: TERMS_VERSION,
            lacks_images,
            has_tables: Some(segment.has_tables()),
        })
    }

    async fn known(&self, derived: &DerivedFiles) -> Result<SplitText, ProcessingError> {
        let deadline = Deadline::within(FETCH_TIMEOUT);
        let files = &self.tools.files;
        let text = files.get_derived(&derived.text, deadline).await?;
        let segment = files.get_derived(&derived.segment, deadline).await?;
        let damaged = || {
            DocumentError::Copies(
                "another release of Troupe wrote the search index of this document; upgrade all nodes"
                    .to_owned(),
            )
        };
        // Vectors that it has are of another kind.
        let segment = IndexSegment::from_bytes(&segment)
            .ok_or_else(damaged)?
            .without_vectors();
        let said = std::str::from_utf8(&text).unwrap_or_default();
        let places = (0..segment.len()).filter_map(|number| segment.place(number));
        let passages = places.map(|place| PassageText::of(&place, said)).collect();
        Ok(SplitText {
            text,
            segment,
            passages,
            encoding: derived.encoding.clone(),
            notes: derived.notes.clone(),
            lacks_images: derived.lacks_images,
        })
    }

    async fn read(&mut self) -> Result<SplitText, ProcessingError> {
        let record = self.record;
        let kind = record.kind();
        let deadline = Deadline::within(FETCH_TIMEOUT);
        let _pinned = self.tools.files.blobs.pin(std::slice::from_ref(&record.file));
        let file = self.tools.files.path(&record.file, deadline).await?;
        let mut reading = self
            .tools
            .parser_process
            .read(kind, record.encoding(), &file)
            .map_err(DocumentError::from)?;
        let mut text = DocumentText::default();
        let mut pages = 0;
        let mut no_text = NoText::default();
        let mut look = None;
        let mut encoding = None;
        let mut notes = ReadingNotes::default();
        while let Some(part) = reading.next().await.map_err(DocumentError::from)? {
            notes.omissions.follow(&part);
            match part {
                Part::Pages(count) => {
                    pages = count;
                    text.pages.push(0);
                }
                // A text without pages comes in one piece, which may be large.
                Part::Text(said) if text.text.is_empty() => text.text = said,
                Part::Text(said) => text.text.push_str(&said),
                Part::Picture(picture) => match (self.tools.read_picture)(picture.into()).await {
                    Ok(seen) => {
                        let said = seen.describe();
                        no_text.has_blank_image |= said.is_empty();
                        text.text.push_str(&said);
                        text.text.push('\n');
                        // Only a document that is a picture has features of its own.
                        look = if kind == Kind::Picture { seen.look } else { None };
                    }
                    Err(error) if error.is_temporary() => return Err(ProcessingError::NoModel),
                    Err(error) => {
                        notes.omissions.add(&format!("images ({error})"));
                        no_text.image_error = Some(error);
                    }
                },
                Part::Encoding(name) if record.media_type.starts_with("text/") => encoding = Some(name),
                // Attachments and embedded parts have encodings of their own.
                Part::Encoding(name) if !is_unicode(&name) => {
                    notes.remark(&format!("Text in the file was read as {name}."));
                }
                Part::Encoding(_) | Part::Unread(_) => {}
                Part::Remark(sentence) => notes.remark(&sentence),
                Part::PageEnd => {
                    text.end_page(pages);
                    let progress = text.pages.len() as f32 / pages.max(1) as f32;
                    self.report(ProcessingStage::Reading { progress }).await?;
                }
            }
        }
        if !text.text.chars().any(char::is_alphanumeric) && look.is_none() {
            no_text.unread_parts = notes.unread();
            return Err(DocumentError::NoText(Box::new(no_text)).into());
        }
        let lacks_images = matches!(no_text.image_error, Some(VisionError::Missing(_)));
        let guess = encoding
            .as_deref()
            .filter(|name| !is_unicode(name) && record.encoding().is_none());
        self.check_against_earlier_text(&text.text, no_text.image_error, guess)
            .await?;
        if kind == Kind::Pdf && pdf_end::is_missing(file).await {
            // An earlier version is better than a part of this one.
            if record.is_awaited() && record.version.as_ref().is_some_and(|version| version.number > 1) {
                return Err(DocumentError::from(ReadError::Damaged("its end is missing".to_owned())).into());
            }
            notes.remark("The end of the file is missing, so its text may be incomplete.");
        }
        let mut cut = cut(text, kind).await?;
        if let Some(look) = look {
            cut.segment = cut.segment.with_look(&look);
        }
        cut.encoding = encoding;
        cut.lacks_images = lacks_images;
        cut.notes = notes.sentences();
        Ok(cut)
    }

    /// Refuses a text that lacks what the stored one has, because images were not read or the encoding was
    /// guessed anew.
    async fn check_against_earlier_text(
        &self,
        text: &str,
        image_refusal: Option<VisionError>,
        guessed_encoding: Option<&str>,
    ) -> Result<(), DocumentError> {
        if image_refusal.is_none() && guessed_encoding.is_none() {
            return Ok(());
        }
        let Some(derived) = self.record.derived() else {
            return Ok(());
        };
        let deadline = Deadline::within(FETCH_TIMEOUT);
        let earlier = self.tools.files.get_derived(&derived.text, deadline).await?;
        let earlier = String::from_utf8_lossy(&earlier);
        match (image_refusal, guessed_encoding) {
            (Some(reason), _) if lacks_line_of(text, &earlier) => {
                Err(ReadError::TooMuch(format!("its images could not be read ({reason})")).into())
            }
            (_, Some(name)) if lacks_letter_of(text, &earlier) => Err(ReadError::Unclear(format!(
                "its letters are different in {name}; add the file with its encoding"
            ))
            .into()),
            _ => Ok(()),
        }
    }

    /// Writes the progress, at most once per interval.
    async fn report(&mut self, stage: ProcessingStage) -> Result<(), ProcessingError> {
        if !self.record.is_awaited()
            || self
                .reported_at
                .is_some_and(|at| at.elapsed() < PROGRESS_INTERVAL)
        {
            return Ok(());
        }
        let advanced = self.tools.trees.advance(self.record, stage).await;
        self.reported_at = Some(Instant::now());
        match advanced {
            Ok(false) => Err(ProcessingError::Gone),
            // A failed progress update does not stop the work.
            Ok(true) | Err(_) => Ok(()),
        }
    }
}

/// A text with its passages, their word index, and how it was read.
struct SplitText {
    text: Bytes,
    segment: IndexSegment,
    passages: Vec<PassageText>,
    encoding: Option<String>,
    notes: Vec<String>,
    lacks_images: bool,
}

async fn cut(text: DocumentText, kind: Kind) -> Result<SplitText, ProcessingError> {
    let work = move || {
        let (segment, passages) = indexed(&text, kind);
        SplitText {
            segment,
            passages,
            text: text.text.into(),
            encoding: None,
            notes: Vec::new(),
            lacks_images: false,
        }
    };
    let done = blocking(work).await;
    done.map_err(|panic| {
        tracing::error!(%panic, "cannot split a text into passages");
        ProcessingError::Document(ReadError::NotIndexed.into())
    })
}
