//! Adds and refreshes catalogues.
//!
//! The first reading of a registry goes in steps. Each saves a copy and the position, so that any node can do the next one. A later
//! reading is saved only at its end: either the changes, or the whole list, which alone shows what the registry has withdrawn.

use std::time::Duration;

use troupe_protocol::server::catalog::{Catalog, NewCatalog};
use troupe_protocol::server::{OfficialStatus, ServerName};
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::WriteError;
use troupe_store::files::nameless;
use troupe_store::replicated::RecordVersion;

use crate::draft::CatalogDraft;
use crate::source::{PagePosition, ReadPass, ReadStop, RegistryReader};
use crate::{CatalogError, CatalogRecord, Catalogs, builtin_record};

/// The time of a step for which a person waits, and of one in the background. Each step makes all nodes fetch the copy.
const STEP_BY_HAND: Duration = Duration::from_secs(30);
const STEP: Duration = Duration::from_secs(60);
const MANUAL_TIMEOUT: Duration = Duration::from_secs(30 * 60);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum CatalogRefresh {
    /// The whole list, while a person waits.
    ByHand,
    Whole,
    Changes,
}

impl Catalogs {
    /// Reads a catalogue, and adds it or replaces the one of this name. The leader reads the rest of a large registry.
    ///
    /// # Errors
    /// When the source cannot be read; the entries are unchanged then.
    pub async fn add(&self, name: &ServerName, new: NewCatalog) -> Result<Catalog, CatalogError> {
        let read = match (new.url, new.content, new.builtin) {
            (Some(url), None, false) => {
                let source = RegistryReader::new(&url, new.headers)?;
                let known = self.records.get(name.as_str()).ok().flatten();
                // A first step must not replace the entries that are known.
                if known
                    .and_then(|known| known.source)
                    .is_some_and(|known| known.url == source.url)
                {
                    return self.update(name, Some(source), CatalogRefresh::ByHand).await;
                }
                self.read(source, None, CatalogRefresh::ByHand).await
            }
            (None, Some(text), false) if new.headers.is_empty() => {
                let mut draft = self.new_draft().map_err(CatalogError::Unreadable)?;
                let read = try_blocking(move || draft.add_text(&text).map(|()| draft))
                    .await
                    .map_err(|error| error.to_string());
                read.and_then(|draft| checked(CatalogRecord::new(None), draft))
            }
            (None, None, true) if new.headers.is_empty() => {
                let record = builtin_record(name)?;
                self.write(name, &record, None).await?;
                return Ok(self.shown(name.clone(), record));
            }
            _ => {
                return Err(CatalogError::Invalid(
                    "set one of `url` with any `headers`, `content` and `builtin`".to_owned(),
                ));
            }
        };
        let (record, draft) = read.map_err(CatalogError::Unreadable)?;
        self.save(name, record, draft, None).await
    }

    /// Reads the whole list of a catalogue that has a URL, or the next step of its first reading.
    ///
    /// # Errors
    /// When the source cannot be read; no entry is removed then.
    pub async fn refresh(&self, name: &ServerName) -> Result<Catalog, CatalogError> {
        self.update(name, None, CatalogRefresh::ByHand).await
    }

    /// `source` replaces that of the catalogue, if it can be read.
    pub(super) async fn update(
        &self,
        name: &ServerName,
        source: Option<RegistryReader>,
        how: CatalogRefresh,
    ) -> Result<Catalog, CatalogError> {
        self.copies.follow().await;
        let not_found = || CatalogError::NotFound(name.to_string());
        let known = self.records.get_versioned(name.as_str())?.ok_or_else(not_found)?;
        let earlier = known.value;
        let replaces = Some(known.version);
        if earlier.is_builtin {
            return Ok(self.shown(name.clone(), earlier));
        }
        let Some(source) = source.or_else(|| earlier.source.clone()) else {
            return Err(CatalogError::Invalid(format!(
                "catalogue {name} is a file; add it again with `troupe catalog add {name} FILE`"
            )));
        };
        let keeps_source = earlier.source.as_ref() == Some(&source);
        let saved = match self.read(source, Some(&earlier), how).await {
            Ok((record, draft)) => self.save(name, record, draft, replaces).await,
            Err(reason) => Err(CatalogError::Unreadable(reason)),
        };
        match saved {
            Ok(Catalog {
                error: Some(reason), ..
            }) => Err(CatalogError::Unreadable(reason)),
            Err(CatalogError::Unreadable(reason)) => {
                let error = Some(reason.clone());
                // Its failure would hide the reason; the next refresh writes again.
                let _ = self
                    .write(name, &CatalogRecord { error, ..earlier }, replaces)
                    .await;
                Err(CatalogError::Unreadable(reason))
            }
            // The leader has done the same step meanwhile.
            Err(CatalogError::Write(WriteError::Conflict(_))) if earlier.unread.is_some() && keeps_source => {
                let record = self.records.get(name.as_str())?.ok_or_else(not_found)?;
                Ok(self.shown(name.clone(), record))
            }
            saved => saved,
        }
    }

    fn new_draft(&self) -> Result<CatalogDraft, String> {
        let spool = nameless(self.parts.store.folder());
        let spool = spool.map_err(|error| format!("cannot write to the disk ({error})"))?;
        Ok(CatalogDraft::new(Box::new(spool)))
    }

    /// Returns the new record, which does not name its copy yet.
    async fn read(
        &self,
        source: RegistryReader,
        earlier: Option<&CatalogRecord>,
        how: CatalogRefresh,
    ) -> Result<(CatalogRecord, CatalogDraft), String> {
        let mut record = CatalogRecord::new(Some(source.clone()));
        let mut draft = self.new_draft()?;
        let mut start = PagePosition::start_of(ReadPass::Latest);
        record.read_whole_at = Some(record.refreshed_at);
        let earlier =
            earlier.filter(|earlier| !source.is_file() && self.copies.loaded(&earlier.copy).is_some());
        if let Some(earlier) = earlier {
            let mut only = None;
            if let Some(position) = &earlier.unread {
                start = position.clone();
                record.refreshed_at = earlier.refreshed_at;
                record.read_whole_at = earlier.read_whole_at;
                draft.skipped = earlier.skipped;
                draft.skipped_reason = earlier.skipped_reason.clone();
            } else if how == CatalogRefresh::Changes {
                start = PagePosition::start_of(ReadPass::Changes(earlier.refreshed_at));
                record.read_whole_at = earlier.read_whole_at;
                record.skipped = earlier.skipped;
                record.skipped_reason = earlier.skipped_reason.clone();
            } else {
                start = PagePosition::start_of(ReadPass::Deletions(earlier.refreshed_at));
                only = Some(OfficialStatus::Deleted);
            }
            let path = self.parts.blobs.path(&earlier.copy);
            draft = try_blocking(move || draft.add_copy(&path, only).map(|()| draft))
                .await
                .map_err(|error| error.to_string())?;
        }
        let has_steps = earlier.is_none_or(|earlier| earlier.unread.is_some());
        let step = if how == CatalogRefresh::ByHand {
            STEP_BY_HAND
        } else {
            STEP
        };
        let pause_at = has_steps.then(|| Deadline::within(step));
        let reading = source.read(&self.parts.vault, draft, start.clone(), pause_at);
        let (draft, stop) = match how {
            CatalogRefresh::ByHand => {
                tokio::time::timeout(MANUAL_TIMEOUT, reading)
                    .await
                    .map_err(|_| {
                        format!(
                            "the registry did not send all pages within {} s",
                            MANUAL_TIMEOUT.as_secs()
                        )
                    })??
            }
            CatalogRefresh::Whole | CatalogRefresh::Changes => reading.await?,
        };
        if let Some(ReadStop { at, failure }) = stop {
            if let Some(failure) = failure {
                let can_go_on = earlier.is_some() || (failure.is_temporary && !draft.is_empty());
                if !has_steps || !can_go_on || at == start {
                    return Err(failure.reason);
                }
                record.error = Some(failure.reason);
            }
            record.unread = Some(at);
        }
        checked(record, draft)
    }

    async fn save(
        &self,
        name: &ServerName,
        mut record: CatalogRecord,
        draft: CatalogDraft,
        replaces: Option<RecordVersion>,
    ) -> Result<Catalog, CatalogError> {
        let _changing = self.copies.changing.lock().await;
        let (id, copy, _pinned) = self
            .copies
            .keep_draft(draft)
            .await
            .map_err(CatalogError::Unreadable)?;
        record.copy = id;
        record.entries = copy.count();
        self.write(name, &record, replaces).await?;
        self.copies.serve(name, &record, copy);
        Ok(self.shown(name.clone(), record))
    }
}

/// Refuses a source without a valid entry, except an empty one at a URL, and notes the invalid entries in the record.
fn checked(mut record: CatalogRecord, draft: CatalogDraft) -> Result<(CatalogRecord, CatalogDraft), String> {
    if draft.is_empty() && (record.source.is_none() || draft.skipped > 0) {
        let first = draft
            .skipped_reason
            .map(|reason| format!(". First error: {reason}"));
        return Err(format!(
            "it has no valid server.json{}",
            first.unwrap_or_default()
        ));
    }
    if draft.skipped >= record.skipped {
        record.skipped = draft.skipped;
        record.skipped_reason = draft.skipped_reason.clone();
    }
    Ok((record, draft))
}
