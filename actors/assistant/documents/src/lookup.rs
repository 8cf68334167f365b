//! Finds a document by its ID, its path or its file name.

use std::sync::Arc;

use troupe_protocol::access::Principal;
use troupe_protocol::document::DocumentId;
use unicode_normalization::UnicodeNormalization;

use super::error::DocumentError;
use super::handle::DocumentsHandle;
use super::view::DocumentEntry;

/// Names that an error offers.
const CANDIDATES_MAX: usize = 20;

impl DocumentsHandle {
    /// The present version of the document with this ID, path or file name; the extension may be missing. Of documents with the same
    /// path, or the same name and no path, the principal's own come first, and of those the newest.
    ///
    /// # Errors
    /// When the principal can see no such document, or the name fits several.
    pub async fn find(&self, name: &str, principal: &Principal) -> Result<DocumentId, DocumentError> {
        if let Ok(id) = name.trim().parse() {
            return Ok(self.entry(id, principal).await?.record.id);
        }
        let wanted = folded(name);
        let entries = self.view().nameable(principal);
        let mut known: Vec<(String, &Arc<DocumentEntry>)> = entries
            .iter()
            .map(|entry| (folded(entry.record.title()), entry))
            .collect();
        // Paths may differ in case only.
        let is_path = |entry: &DocumentEntry| entry.record.version.is_some() && entry.record.title() == name;
        let mut equal = known.iter().filter(|(known, _)| *known == wanted);
        if let Some(first) = equal.next() {
            let is_exact = first.1.record.version.is_none() || is_path(first.1);
            let (_, entry) = equal
                .find(|(_, entry)| !is_exact && is_path(entry))
                .unwrap_or(first);
            return Ok(entry.record.id);
        }
        let is_meant =
            |known: &str| known == wanted || known.rsplit_once('.').is_some_and(|(stem, _)| stem == wanted);
        let fits =
            |known: &str, entry: &DocumentEntry| is_meant(known) || is_meant(&folded(&entry.record.name));
        let mut fitting = known.iter().filter(|(known, entry)| fits(known, entry));
        if let Some((first, entry)) = fitting.next()
            && fitting.all(|(other, _)| other == first)
        {
            return Ok(entry.record.id);
        }
        // No list shows the attachments of single questions.
        known.retain(|(_, entry)| entry.record.passing_until.is_none());
        let is_ambiguous = known.iter().any(|(known, entry)| fits(known, entry));
        known.retain(|(known, entry)| !is_ambiguous || fits(known, entry));
        known.sort_by_cached_key(|(known, _)| (strsim::levenshtein(known, &wanted), known.clone()));
        known.dedup_by(|(one, _), (other, _)| one == other);
        let candidates = known.iter().take(CANDIDATES_MAX);
        Err(DocumentError::UnknownName {
            name: name.to_owned(),
            candidates: candidates
                .map(|(_, entry)| entry.record.title().to_owned())
                .collect(),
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
