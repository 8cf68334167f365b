//! The names under which a statement reaches the tables of a document. Pure.
//!
//! The address works in double quotes: `"office/2026/budget.csv"`. The short name `budget` belongs to the nearest document, and to none
//! if an equally near one is elsewhere. `budget_x7k2mq` has the end of the ID. A sheet follows each of them, behind two underscores.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use troupe_reading::sql::names;
use unicode_normalization::UnicodeNormalization;

use crate::view::{DocumentEntry, NamePrecedence};

/// Characters of a document's ID that tell it from others of the same name.
const ID_CHARS: usize = 6;

/// A document that may have tables.
pub(crate) struct TableDocument {
    pub entry: Arc<DocumentEntry>,
    pub short_name: String,
    /// The name that lists show, and that means only this document.
    pub listed_name: String,
    /// Nothing if a nearer or later document has the same address.
    address: Option<String>,
}

/// The name of a document whose plain name another one has.
pub(crate) fn with_id(entry: &DocumentEntry) -> String {
    let id = entry.record.id.to_string().to_lowercase();
    let end = id.get(id.len().saturating_sub(ID_CHARS)..).unwrap_or_default();
    format!("{}_{end}", names::of_file(&entry.record.name))
}

/// `documents` are the latest first.
pub(super) fn named(mut documents: Vec<(NamePrecedence, Arc<DocumentEntry>)>) -> Vec<TableDocument> {
    // A report often has the name of the workbook that it was made from.
    let rank =
        |(precedence, entry): &(NamePrecedence, Arc<DocumentEntry>)| (*precedence, !entry.record.is_sheet());
    documents.sort_by_cached_key(rank);
    let mut nearest = HashMap::new();
    let mut ambiguous = HashSet::new();
    for document in &documents {
        let record = &document.1.record;
        let short_name = names::of_file(&record.name);
        let first = *nearest.entry(short_name.clone()).or_insert(document);
        let other = &first.1.record;
        let has_no_paths = record.path().is_none() && other.path().is_none();
        let is_same_place =
            record.collection == other.collection && (has_no_paths || record.title() == other.title());
        if rank(first) == rank(document) && !is_same_place {
            ambiguous.insert(short_name);
        }
    }
    let mut addresses = HashSet::new();
    let mut named = Vec::new();
    for (_, entry) in &documents {
        let short_name = names::of_file(&entry.record.name);
        let address: String = entry.record.address().nfc().collect();
        let address = addresses.insert(address.clone()).then_some(address);
        let has_short_name =
            !ambiguous.contains(&short_name) && nearest[&short_name].1.record.id == entry.record.id;
        let listed_name = if has_short_name {
            short_name.clone()
        } else {
            address.clone().unwrap_or_else(|| with_id(entry))
        };
        named.push(TableDocument {
            entry: Arc::clone(entry),
            short_name,
            listed_name,
            address,
        });
    }
    named
}

/// The words and addresses of a statement, among which are the names of its tables.
pub(super) struct StatementNames {
    words: HashSet<String>,
    addresses: HashSet<String>,
}

impl StatementNames {
    pub fn of(sql: &str) -> Self {
        let mut addresses = HashSet::new();
        let mut other_text = String::new();
        // Any text between two quotes may be an address. A doubled quote stands for itself.
        for (number, part) in sql.replace("\"\"", "\0").split('"').enumerate() {
            if part.contains('/') {
                addresses.insert(part.replace('\0', "\""));
            }
            // The words of an address name no further table. After a quote within a text, it is not known which parts are quoted.
            let is_quoted = number % 2 == 1 && other_text.matches('\'').count().is_multiple_of(2);
            if !is_quoted || !part.contains('/') {
                other_text.extend([part, " "]);
            }
        }
        Self {
            words: names::words(&other_text),
            addresses,
        }
    }

    pub fn has_table(&self, name: &str) -> bool {
        self.words.contains(name) || self.addresses.contains(name)
    }

    /// The names of documents that the statement uses, each once.
    pub fn of_documents(&self, documents: &[TableDocument]) -> Vec<(String, Arc<DocumentEntry>)> {
        let mut wanted: HashSet<&str> = self.words.iter().map(|word| names::file_in(word)).collect();
        for address in &self.addresses {
            wanted.insert(address);
            wanted.extend(address.rsplit_once("__").map(|(file, _)| file));
        }
        let mut used = Vec::new();
        for document in documents {
            let all = [document.listed_name.clone(), with_id(&document.entry)]
                .into_iter()
                .chain(document.address.clone());
            for name in all {
                if wanted.remove(name.as_str()) {
                    used.push((name, Arc::clone(&document.entry)));
                }
            }
        }
        used
    }
}
