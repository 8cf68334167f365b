//! Finds a document by its ID or its file name.

use std::sync::Arc;

use troupe_protocol::access::Principal;
use troupe_protocol::document::DocumentId;
use unicode_normalization::UnicodeNormalization;

use super::error::DocumentError;
use super::handle::DocumentsHandle;
use super::view::Entry;

/// Names that an error offers.
const CANDIDATES_MAX: usize = 20;

impl DocumentsHandle {
    /// The document with this ID or file name; the extension may be missing. Of documents with the same name, the principal's own
    /// come first, and of those the newest.
    ///
    /// # Errors
    /// When the principal can see no such document, or the name fits several.
    pub async fn find(&self, name: &str, principal: &Principal) -> Result<DocumentId, DocumentError> {
        if let Ok(id) = name.trim().parse() {
            return Ok(self.entry(id, principal).await?.record.id);
        }
        let wanted = folded(name);
        let entries = self.view().nameable(principal);
        let mut known: Vec<(String, &Arc<Entry>)> = entries
            .iter()
            .map(|entry| (folded(&entry.record.name), entry))
            .collect();
        if let Some((_, entry)) = known.iter().find(|(known, _)| *known == wanted) {
            return Ok(entry.record.id);
        }
        let has_stem = |known: &str| known.rsplit_once('.').is_some_and(|(stem, _)| stem == wanted);
        let mut with_stem = known.iter().filter(|(known, _)| has_stem(known));
        if let Some((first, entry)) = with_stem.next()
            && with_stem.all(|(other, _)| other == first)
        {
            return Ok(entry.record.id);
        }
        // No list shows the attachments of single questions.
        known.retain(|(_, entry)| entry.record.passing_until.is_none());
        let is_ambiguous = known.iter().any(|(known, _)| has_stem(known));
        known.retain(|(known, _)| !is_ambiguous || has_stem(known));
        known.sort_by_cached_key(|(known, _)| (strsim::levenshtein(known, &wanted), known.clone()));
        known.dedup_by(|(one, _), (other, _)| one == other);
        let candidates = known.iter().take(CANDIDATES_MAX);
        Err(DocumentError::UnknownName {
            name: name.to_owned(),
            candidates: candidates.map(|(_, entry)| entry.record.name.clone()).collect(),
        })
    }

    /// As [`find`](Self::find), for several documents.
    ///
    /// # Errors
    /// As there.
    pub async fn find_all(
        &self,
        names: &[String],
        principal: &Principal,
    ) -> Result<Vec<DocumentId>, DocumentError> {
        let mut ids = Vec::new();
        for name in names {
            ids.push(self.find(name, principal).await?);
        }
        Ok(ids)
    }
}

/// macOS writes accents in file names as characters of their own.
fn folded(name: &str) -> String {
    name.trim().nfc().collect::<String>().to_lowercase()
}
