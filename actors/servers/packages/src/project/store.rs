//! Keeps the archives of projects as blobs.
//!
//! The key of a reference is `project/SHA256/TIME`, with the time at which a server was last seen to need the archive. So a rename
//! changes nothing, and a removed server can come back with its code.

use std::collections::HashSet;
use std::fmt;
use std::io;
use std::time::Duration;

use troupe_blobs::{BlobReference, BlobService};
use troupe_protocol::server::deployment::short_code;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};

use super::ProjectArchive;

const PREFIX: &str = "project/";
const RENEWED_AFTER: Duration = Duration::from_hours(7 * 24);
/// Thirty days after the last use that a renewal may have missed.
const KEPT_FOR: Duration = Duration::from_hours(37 * 24);
const UNUSED_MAX: usize = 50;
/// A deploy may still be testing a younger archive.
const KEPT_AT_LEAST: Duration = Duration::from_hours(1);

/// Cheap to clone.
#[derive(Clone)]
pub struct ProjectStore {
    blobs: BlobService,
    references: ReplicatedTree<BlobReference>,
}

impl fmt::Debug for ProjectStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ProjectStore")
    }
}

fn key_of(code: &str, at: Timestamp) -> String {
    format!("{PREFIX}{code}/{}", at.unix_ms())
}

fn parts_of(key: &str) -> Option<(&str, i64)> {
    let (code, at) = key.strip_prefix(PREFIX)?.split_once('/')?;
    Some((code, at.parse().ok()?))
}

impl ProjectStore {
    pub fn new(store: &Store, blobs: &BlobService) -> Self {
        Self {
            blobs: blobs.clone(),
            references: BlobReference::tree(store),
        }
    }

    /// The number of archives that this data folder lacks. Blocks.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn missing_in(store: &Store) -> Result<u64, StoreError> {
        let keys = BlobReference::keys_without_file(store)?;
        let codes = keys.iter().filter_map(|key| Some(parts_of(key)?.0));
        Ok(codes.collect::<HashSet<_>>().len() as u64)
    }

    /// Keeps a stored blob as an archive.
    ///
    /// # Errors
    /// When no majority stores that.
    pub async fn keep(&self, reference: &BlobReference) -> Result<(), WriteError> {
        let key = key_of(reference.id.as_str(), clock::now());
        self.references.put(&key, reference).await
    }

    /// # Errors
    /// When no reachable node has the archive.
    pub async fn read(&self, code: &str) -> io::Result<ProjectArchive> {
        let missing = |reason: String| {
            let version = short_code(code);
            io::Error::other(format!(
                "the code of version {version} is not available ({reason}); deploy it again"
            ))
        };
        // Other blobs are the files of people.
        let mut references = self.references.scan_prefix(&format!("{PREFIX}{code}/")).flatten();
        let (_, reference) = references
            .next()
            .ok_or_else(|| missing("this cluster does not have it".to_owned()))?;
        drop(references);
        let read = self.blobs.replicas().read_once(&reference.id).await;
        read.map(ProjectArchive::new)
            .map_err(|error| missing(error.to_string()))
    }

    /// Renews the references of the archives that servers need, and removes old ones.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn tidy(&self, needed: &HashSet<String>) -> Result<(), WriteError> {
        let keys: Vec<String> = self.references.keys_with_prefix(PREFIX).flatten().collect();
        let Tidying { renewed, removed } = Tidying::of(&keys, needed, clock::now());
        for key in renewed {
            if let Ok(Some(reference)) = self.references.get(key) {
                self.keep(&reference).await?;
            }
        }
        for key in removed {
            self.references.remove(key).await?;
        }
        Ok(())
    }
}

/// A key that is renewed goes in the next pass.
#[derive(Debug, Default, PartialEq, Eq)]
struct Tidying<'a> {
    renewed: Vec<&'a str>,
    removed: Vec<&'a str>,
}

impl<'a> Tidying<'a> {
    fn of(keys: &'a [String], needed: &HashSet<String>, now: Timestamp) -> Self {
        let mut newest_first =
            Vec::from_iter(keys.iter().filter_map(|key| Some((key.as_str(), parts_of(key)?))));
        newest_first.sort_by_key(|(_, (_, at))| std::cmp::Reverse(*at));
        let mut tidying = Self::default();
        let mut seen = HashSet::new();
        let mut unused = 0;
        for (key, (code, at)) in newest_first {
            let is_older = |age| at < now.minus(age).unix_ms();
            if !seen.insert(code) {
                tidying.removed.push(key);
            } else if needed.contains(code) {
                tidying.renewed.extend(is_older(RENEWED_AFTER).then_some(key));
            } else {
                unused += 1;
                let limit = if unused > UNUSED_MAX {
                    KEPT_AT_LEAST
                } else {
                    KEPT_FOR
                };
                tidying.removed.extend(is_older(limit).then_some(key));
            }
        }
        tidying
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn needed_code_stays_and_other_code_goes_after_a_month() {
        let now = clock::now();
        let key = |code, days: u64| key_of(code, now.minus(Duration::from_hours(24 * days)));
        let keys = [
            key("a", 400),
            key("b", 1),
            key("b", 9),
            key("c", 30),
            key("d", 38),
        ];
        let tidying = Tidying::of(&keys, &["a", "b"].map(str::to_owned).into(), now);
        assert_eq!(tidying.renewed, [&keys[0]]);
        assert_eq!(tidying.removed, [&keys[2], &keys[4]]);

        let many = Vec::from_iter((0..=UNUSED_MAX).map(|number| key_of(&number.to_string(), now)));
        assert_eq!(Tidying::of(&many, &HashSet::new(), now), Tidying::default());
        let later = now.plus(2 * KEPT_AT_LEAST);
        assert_eq!(Tidying::of(&many, &HashSet::new(), later).removed.len(), 1);
    }
}
