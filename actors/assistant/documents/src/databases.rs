//! The databases of the texts that were queried last. State: **cached**.
//!
//! A database is found by the ID of its text, which only the record of a document gives. Callers check access to that first.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use troupe_reading::sql::database::{Database, Layout};
use troupe_reading::sql::query::QueryError;
use troupe_runtime::blocking;
use troupe_store::BlobId;

/// Databases that are kept, and their size together. The latest one stays whatever its size.
const DATABASES_MAX: usize = 256;
const BYTES_MAX: usize = 96 * 1024 * 1024;
/// Loads and queries that run at the same time; others wait.
const JOBS_MAX: usize = 4;

pub struct TableDatabases {
    /// The latest used last.
    cached: Mutex<Vec<(BlobId, Arc<Database>)>>,
    jobs: Arc<Semaphore>,
}

impl Default for TableDatabases {
    fn default() -> Self {
        Self {
            cached: Mutex::default(),
            jobs: Arc::new(Semaphore::new(JOBS_MAX)),
        }
    }
}

impl TableDatabases {
    pub fn get(&self, text: &BlobId) -> Option<Arc<Database>> {
        let mut cached = self.cached.lock();
        let at = cached.iter().position(|(id, _)| id == text)?;
        cached[at..].rotate_left(1);
        cached.last().map(|(_, database)| Arc::clone(database))
    }

    pub fn put(&self, text: BlobId, database: Arc<Database>) {
        let mut cached = self.cached.lock();
        cached.retain(|(id, _)| *id != text);
        cached.push((text, database));
        let bytes =
            |cached: &[(BlobId, Arc<Database>)]| cached.iter().map(|(_, one)| one.bytes).sum::<usize>();
        while cached.len() > DATABASES_MAX || (cached.len() > 1 && bytes(&cached) > BYTES_MAX) {
            cached.remove(0);
        }
    }

    /// The tables of a text that is no document. Blocks.
    pub fn of_text(&self, text: &str, layout: Layout) -> Result<Arc<Database>, QueryError> {
        let id = BlobId::of(format!("{layout:?}\n{text}").as_bytes());
        if let Some(database) = self.get(&id) {
            return Ok(database);
        }
        let database = Arc::new(Database::with_layout(text, layout)?);
        self.put(id, Arc::clone(&database));
        Ok(database)
    }

    /// Forgets the tables of documents that were removed.
    pub fn keep_only(&self, needed: &HashSet<BlobId>) {
        self.cached.lock().retain(|(id, _)| needed.contains(id));
    }

    /// Runs a job on a thread that may block.
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T, QueryError> + Send + 'static,
    ) -> Result<T, QueryError> {
        // The permit moves into the job, which goes on when its caller gives up.
        let permit = Arc::clone(&self.jobs).acquire_owned().await;
        let done = blocking(move || (job(), permit).0).await;
        done.unwrap_or_else(|panic| Err(QueryError::Invalid(panic.to_string())))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_least_recently_used_and_the_removed_are_forgotten() {
        let databases = TableDatabases::default();
        let [first, second, third] = [b"1", b"2", b"3"].map(|text| BlobId::of(text));
        let put = |id: &BlobId| {
            let mut database = Database::of("").unwrap();
            database.bytes = BYTES_MAX / 2;
            databases.put(id.clone(), Arc::new(database));
        };
        put(&first);
        put(&second);
        assert!(databases.get(&first).is_some());
        put(&third);
        assert!(databases.get(&second).is_none());
        databases.keep_only(&HashSet::from([third.clone()]));
        assert!(databases.get(&first).is_none() && databases.get(&third).is_some());
    }
}
