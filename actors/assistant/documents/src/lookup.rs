//! Finds a document by its ID, its address, its path or its file name, and the documents of a folder.

use std::sync::Arc;

use troupe_protocol::access::Principal;
use troupe_protocol::document::DocumentId;
use troupe_router::responder::DocumentMatch;
use unicode_normalization::UnicodeNormalization;

use crate::error::DocumentError;
use crate::handle::DocumentsHandle;
use crate::record::DocumentRecord;
use crate::view::{DocumentEntry, NamePrecedence};

/// Names that an error offers.
const CANDIDATES_MAX: usize = 20;

/// How a name fits a document, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NameMatch {
    Address,
    Path,
    /// The folders or the extension are missing.
    Short,
}

impl DocumentsHandle {
    /// The present version of the document that a name means. Of several uploads under one address, that is the latest.
    ///
    /// # Errors
    /// When the principal can see no such document, or the name fits equally near documents with different addresses.
    pub async fn find(&self, name: &str, principal: &Principal) -> Result<DocumentId, DocumentError> {
        if let Ok(id) = name.trim().parse() {
            return Ok(self.entry(id, principal).await?.record.id);
        }
        let known = self.view().nameable(principal);
        Ok(choose_latest(name, &best_matches(name, &known), &known)?.id)
    }

    /// As [`find`](Self::find), for a word of a question. The word needs the extension, because "Node.js" does not
    /// name `Node.js.md`.
    pub fn match_file_name(&self, name: &str, principal: &Principal) -> DocumentMatch {
        let known = self.view().nameable(principal);
        let mut found = best_matches(name, &known);
        found.retain(|record| folded(&record.address()).ends_with(&folded(name)));
        if found.is_empty() {
            return DocumentMatch::Missing;
        }
        match choose_latest(name, &found, &known) {
            Ok(record) => DocumentMatch::One {
                id: record.id,
                address: record.address(),
            },
            Err(DocumentError::AmbiguousName { candidates, .. }) => DocumentMatch::Several(candidates),
            Err(_) => DocumentMatch::Missing,
        }
    }

    /// The names of the listed documents that are closest to this one.
    pub fn closest_names(&self, name: &str, principal: &Principal) -> Vec<String> {
        closest(name, &self.view().nameable(principal))
    }

    /// As [`find`](Self::find), among the documents that lists show. It never chooses the latest, because a removal may follow.
    ///
    /// # Errors
    /// When the name does not mean exactly one document.
    pub fn find_listed(&self, name: &str, principal: &Principal) -> Result<DocumentId, DocumentError> {
        if let Ok(id) = name.trim().parse() {
            return Ok(id);
        }
        let mut known = self.view().nameable(principal);
        known.retain(|(_, entry)| entry.record.passing_until.is_none());
        match best_matches(name, &known).as_slice() {
            [] => Err(unknown(name, &known)),
            [only] => Ok(only.id),
            several => Err(ambiguous(name, several)),
        }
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

/// The latest of the documents that a name fits, if they are uploads under one address.
fn choose_latest<'a>(
    name: &str,
    found: &[&'a DocumentRecord],
    known: &[(NamePrecedence, Arc<DocumentEntry>)],
) -> Result<&'a DocumentRecord, DocumentError> {
    let latest = *found.first().ok_or_else(|| unknown(name, known))?;
    let has_one_address = found
        .iter()
        .all(|other| folded(&other.address()) == folded(&latest.address()));
    let paths = found.iter().filter(|other| other.path().is_some()).count();
    if has_one_address && paths <= 1 {
        Ok(latest)
    } else {
        Err(ambiguous(name, found))
    }
}

fn match_of(wanted: &str, record: &DocumentRecord) -> Option<NameMatch> {
    let address = folded(&record.address());
    let path = folded(record.title());
    let name = folded(&record.name);
    let is_stem = |known: &String| known.rsplit_once('.').is_some_and(|(stem, _)| stem == wanted);
    if address == wanted {
        Some(NameMatch::Address)
    } else if path == wanted {
        Some(NameMatch::Path)
    } else if name == wanted || [address, path, name].iter().any(is_stem) {
        Some(NameMatch::Short)
    } else {
        None
    }
}

fn best_matches<'a>(
    name: &str,
    known: &'a [(NamePrecedence, Arc<DocumentEntry>)],
) -> Vec<&'a DocumentRecord> {
    let wanted = folded(name);
    let mut matches = Vec::new();
    for (precedence, entry) in known {
        if let Some(kind) = match_of(&wanted, &entry.record) {
            matches.push((kind, *precedence, &entry.record));
        }
    }
    let has = |wanted| matches.iter().any(|(kind, ..)| *kind == wanted);
    if has(NameMatch::Address) && has(NameMatch::Path) {
        // Anyone can name a collection like another person's folder, so neither reading wins.
        matches.retain(|(kind, ..)| *kind != NameMatch::Short);
    } else {
        let rank = |kind, precedence| (precedence != NamePrecedence::Attached, kind, precedence);
        let best = matches
            .iter()
            .map(|(kind, precedence, _)| rank(*kind, *precedence))
            .min();
        matches.retain(|(kind, precedence, _)| Some(rank(*kind, *precedence)) == best);
    }
    let mut found: Vec<&DocumentRecord> = matches.into_iter().map(|(.., record)| record).collect();
    // Paths may differ in case only.
    let exact: String = name.nfc().collect();
    let is_exact = |record: &&DocumentRecord| record.title() == exact || record.address() == exact;
    if found.iter().any(is_exact) {
        found.retain(is_exact);
    }
    found
}

fn unknown(name: &str, known: &[(NamePrecedence, Arc<DocumentEntry>)]) -> DocumentError {
    DocumentError::UnknownName {
        name: name.to_owned(),
        candidates: closest(name, known),
    }
}

fn closest(name: &str, known: &[(NamePrecedence, Arc<DocumentEntry>)]) -> Vec<String> {
    let wanted = folded(name);
    let mut listed: Vec<&DocumentRecord> = known
        .iter()
        .map(|(_, entry)| &entry.record)
        .filter(|record| record.passing_until.is_none())
        .collect();
    listed.sort_by_cached_key(|record| {
        (
            strsim::levenshtein(&folded(record.title()), &wanted),
            record.address(),
        )
    });
    listed.dedup_by_key(|record| record.address());
    listed
        .iter()
        .take(CANDIDATES_MAX)
        .map(|record| record.cited_name())
        .collect()
}

/// Offers the addresses, and the ID where an address would be refused again.
fn ambiguous(name: &str, found: &[&DocumentRecord]) -> DocumentError {
    let are_personal = found.iter().all(|record| record.collection.is_personal());
    let mut candidates = Vec::new();
    for record in found.iter().take(CANDIDATES_MAX) {
        let address = record.address();
        let has_rival = found
            .iter()
            .any(|other| other.id != record.id && (other.address() == address || other.title() == address));
        candidates.push(if has_rival {
            format!("{} ({address})", record.id)
        } else if are_personal {
            record.cited_name()
        } else {
            address
        });
    }
    candidates.sort();
    if found.len() > CANDIDATES_MAX {
        candidates.push("…".to_owned());
    }
    DocumentError::AmbiguousName {
        name: name.to_owned(),
        candidates,
    }
}

/// Keeps the documents in a folder and its subfolders. Its name is `COLLECTION/FOLDER`.
///
/// # Errors
/// When none is left, because a misspelt folder must not look like one without an answer.
pub fn retain_folder<T>(
    documents: &mut Vec<T>,
    folder: Option<&str>,
    address_of: impl Fn(&T) -> String,
) -> Result<(), DocumentError> {
    let folder: String = folder.unwrap_or_default().trim_matches('/').nfc().collect();
    if folder.is_empty() {
        return Ok(());
    }
    let prefix = format!("{folder}/");
    documents.retain(|document| address_of(document).starts_with(&prefix));
    if documents.is_empty() {
        return Err(DocumentError::NoFolder(folder));
    }
    Ok(())
}

/// macOS writes accents in file names as characters of their own.
fn folded(name: &str) -> String {
    name.trim().nfc().collect::<String>().to_lowercase()
}
