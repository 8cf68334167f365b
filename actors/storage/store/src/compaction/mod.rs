//! Compaction: the records move to a new database, because sled neither erases former records nor gives their space back.
//!
//! 1. Writes begin to note their keys (`live`), and all trees are copied to a draft. Records are copied as bytes, so damaged and
//!    unknown ones stay. The draft has today's segment size, whichever the database has.
//! 2. The draft is opened again and its records are counted. That opening reads all of its log, so that later ones need not.
//! 3. The noted keys are copied again, in rounds, until few are left.
//! 4. Writes pause for the last round and the switch. Reads never wait.
//! 5. The former database is closed and removed.
//!
//! # The switch
//! sled keeps the path with which it was opened, so the draft is closed, moved and opened again. The former database stays open
//! until that has succeeded.
//!
//! | step | the database that counts |
//! |---|---|
//! | `store` becomes `store.replaced` | `store.replaced` |
//! | `store.compacting/store` becomes `store`, and is opened | `store.replaced` |
//! | `store.replaced` becomes `store.compacting` | `store` |
//!
//! So [`clean_up`] has two rules, after a success, a failure or a crash: `store.replaced` returns to its place, and
//! `store.compacting` is removed. The identity and the commit counter are records, so `store.json` and `commits` fit both databases.
//!
//! # Writing the draft
//! Records are written one by one, in the order of keys. A batch would hold a lock that all of sled's databases share, and so stop
//! the readers. It would also insert in random order, which writes each page more often.
//! The keys of a tree are written before its values, because each split of a page writes its records again, and that space stays taken.
//! A record that is removed between the two is noted, so its empty stand-in goes with the next round.

mod live;

use std::error::Error;
use std::fs;
use std::io::{self, ErrorKind};
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::engine::{Engine, RawChange};
use crate::identity::{DATABASE_FOLDER, database_file};
use crate::sled_engine::{SledEngine, panic_text};
use crate::{Store, StoreError, files};

pub(crate) use live::LiveEngine;
use live::WritePause;
use troupe_runtime::blocking;

pub(crate) const DRAFT_FOLDER: &str = "store.compacting";
pub(crate) const REPLACED_FOLDER: &str = "store.replaced";
/// The space that a compaction leaves to the writes of the node.
const FREE_BYTES_MIN: u64 = 64_000_000;
/// What is written to the draft between two syncs, and between two looks at the free space.
const STEP_BYTES: usize = 1024 * 1024;
/// How often sled writes a key: every eighth record splits a leaf, which writes an inner page of up to 256 keys again.
const WRITES_PER_KEY: usize = 32;
const ROUNDS_MAX: usize = 16;
/// After a round of at most so many keys, writes pause for the last one.
const SHORT_ROUND_KEYS: usize = 256;
/// After a round of more keys the draft is opened again, so that the opening in the pause has little log to read.
const LONG_ROUND_KEYS: usize = 8_192;

/// What a compaction did.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CompactionReport {
    /// The size of the former database.
    pub bytes_before: u64,
    /// The size of the new database.
    pub bytes_after: u64,
    /// How long writes had to wait.
    pub write_pause: Duration,
}

type CompactionFailure = Box<dyn Error>;
/// Is asked at each step; an error ends the compaction.
type GoOn<'a> = &'a dyn Fn() -> Result<(), StoreError>;

impl Store {
    /// Rewrites the database, so that none of its files holds a record that was removed or replaced before the call. Reads and
    /// writes go on. A second call waits for the first. Dropping the future ends the compaction at its next step.
    ///
    /// # Errors
    /// When the disk has no room for a copy of the records, or one of them cannot be read. The store stays usable.
    pub async fn compact(&self) -> Result<CompactionReport, StoreError> {
        let waiting = Arc::new(());
        let store = self.clone();
        let caller = Arc::downgrade(&waiting);
        let work = move || {
            store.compact_while(&|| {
                if caller.strong_count() == 0 {
                    return Err(failed(store.folder(), "the compaction was cancelled".into()));
                }
                store.committer().refuse_failed()?;
                refuse_little_space(store.folder())
            })
        };
        let outcome = blocking(work).await;
        outcome.map_err(|error| failed(self.folder(), error.into()))?
    }

    pub(crate) fn compact_while(&self, go_on: GoOn<'_>) -> Result<CompactionReport, StoreError> {
        let _alone = self.inner.compacting.lock();
        let live = &self.inner.live;
        let folder = self.folder();
        clean_up(folder)?;
        go_on()?;
        let bytes_before = live.bytes_on_disk();
        self.core().clear_unused_spare(live)?;
        live.set_noting(true);
        let rewritten = catch_unwind(AssertUnwindSafe(|| rewrite(live, folder, go_on)));
        let rewritten = rewritten.unwrap_or_else(|panic| Err(panic_text(panic.as_ref()).into()));
        live.set_noting(false);
        let cleaned = clean_up(folder);
        let write_pause = rewritten.map_err(|error| failed(folder, error))?;
        cleaned?;
        let bytes_after = live.bytes_on_disk();
        self.committer().set_bytes_on_disk(bytes_after);
        Ok(CompactionReport {
            bytes_before,
            bytes_after,
            write_pause,
        })
    }
}

/// Undoes an unfinished switch, and removes the database that does not count.
pub(crate) fn clean_up(folder: &Path) -> Result<(), StoreError> {
    let [database, draft, replaced] =
        [DATABASE_FOLDER, DRAFT_FOLDER, REPLACED_FOLDER].map(|name| folder.join(name));
    let clean = || -> Result<(), CompactionFailure> {
        if !replaced.try_exists()? && !draft.try_exists()? {
            return Ok(());
        }
        files::sync_folder(folder)?; // a killed process may not have synced its last step
        if replaced.try_exists()? {
            remove_folder(&database)?;
            fs::rename(&replaced, &database)?;
        }
        remove_folder(&draft)?;
        Ok(files::sync_folder(folder)?)
    };
    clean().map_err(|error| failed(folder, error))
}

fn remove_folder(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn failed(folder: &Path, error: CompactionFailure) -> StoreError {
    match error.downcast::<StoreError>() {
        Ok(error) => *error,
        Err(error) => StoreError::file(
            "compact the database in",
            folder,
            &io::Error::other(error.to_string()),
        ),
    }
}

/// The size of the draft is not known beforehand, and the old file says nothing about it. So this is asked at each step.
fn refuse_little_space(folder: &Path) -> Result<(), StoreError> {
    let disk = rustix::fs::statvfs(folder).map_err(|error| failed(folder, error.into()))?;
    // Some file systems report no size.
    if disk.f_blocks == 0 || disk.f_bavail.saturating_mul(disk.f_frsize) >= FREE_BYTES_MIN {
        return Ok(());
    }
    Err(StoreError::DiskFull {
        folder: folder.to_owned(),
        reason: format!(
            "a compaction needs room for a copy of the records, and {} MB more",
            FREE_BYTES_MIN / 1_000_000
        ),
    })
}

/// Returns how long writes paused.
fn rewrite(live: &LiveEngine, folder: &Path, go_on: GoOn<'_>) -> Result<Duration, CompactionFailure> {
    for path in [folder.join(DATABASE_FOLDER), database_file(folder)] {
        if path.is_symlink() {
            let reason = format!(
                "{} is a symbolic link, whose target would keep the deleted data",
                path.display()
            );
            return Err(reason.into());
        }
    }
    let mut draft = NewDatabase::new(folder.join(DRAFT_FOLDER), go_on)?;
    let copied = draft.copy_all(live)?;
    draft = draft.reopen()?;
    let found = draft.count()?;
    if found != copied {
        return Err(format!("the copy has {found} of {copied} records; check the disk").into());
    }
    for _ in 0..ROUNDS_MAX {
        let keys = draft.copy_noted(live)?;
        if keys <= SHORT_ROUND_KEYS {
            break;
        }
        if keys > LONG_ROUND_KEYS {
            draft = draft.reopen()?;
        }
    }
    go_on()?;
    let began = Instant::now();
    let pause = live.pause()?;
    draft.copy_noted(live)?;
    drop(draft);
    let former = switch(pause, folder)?;
    let write_pause = began.elapsed();
    drop(former);
    Ok(write_pause)
}

/// Puts the closed draft in the place of the database, and returns the former database.
fn switch(pause: WritePause<'_>, folder: &Path) -> Result<SledEngine, CompactionFailure> {
    let [database, draft, replaced] =
        [DATABASE_FOLDER, DRAFT_FOLDER, REPLACED_FOLDER].map(|name| folder.join(name));
    fs::rename(&database, &replaced)?;
    fs::rename(draft.join(DATABASE_FOLDER), &database)?;
    let engine = open(folder)?;
    files::sync_folder(folder)?;
    let finish = || -> Result<(), CompactionFailure> {
        fs::rename(&replaced, &draft)?;
        Ok(files::sync_folder(folder)?)
    };
    if let Err(error) = finish() {
        if !replaced.exists() {
            // Either database may count after a power cut. Both are complete as long as nothing is written.
            pause.refuse_writes(error.to_string());
        }
        return Err(error);
    }
    Ok(pause.switch_to(engine))
}

/// Opens a draft. Its failure is no reason to replace the node's database, as the engine's error would advise.
fn open(folder: &Path) -> Result<SledEngine, CompactionFailure> {
    match SledEngine::open(folder) {
        Err(StoreError::Unreadable { reason, .. }) => Err(reason.into()),
        opened => Ok(opened?),
    }
}

/// The new database, until the switch.
struct NewDatabase<'a> {
    engine: SledEngine,
    folder: PathBuf,
    go_on: GoOn<'a>,
    step_bytes: usize,
}

impl<'a> NewDatabase<'a> {
    fn new(folder: PathBuf, go_on: GoOn<'a>) -> Result<Self, CompactionFailure> {
        let engine = open(&folder)?;
        SledEngine::settle(&folder)?;
        Ok(Self {
            engine,
            folder,
            go_on,
            step_bytes: 0,
        })
    }

    fn reopen(self) -> Result<Self, CompactionFailure> {
        drop(self.engine);
        let engine = open(&self.folder)?;
        Ok(Self { engine, ..self })
    }

    /// Copies and syncs all trees; returns the number of records that are not empty.
    fn copy_all(&mut self, live: &LiveEngine) -> Result<u64, CompactionFailure> {
        let mut records = 0;
        for name in live.tree_names() {
            self.engine.tree(&name)?; // also an empty one
            let tree = live.tree(&name)?;
            for record in tree.range(Bound::Unbounded, Bound::Unbounded) {
                self.write(&name, record?.0, Some(Vec::new()))?;
            }
            for record in tree.range(Bound::Unbounded, Bound::Unbounded) {
                let (key, value) = record?;
                records += u64::from(!value.is_empty());
                self.write(&name, key, Some(value))?;
            }
        }
        self.engine.sync()?;
        Ok(records)
    }

    /// Copies and syncs the keys that were written since the last round; returns their number.
    fn copy_noted(&mut self, live: &LiveEngine) -> Result<usize, CompactionFailure> {
        let noted = live.take_noted()?;
        let keys = noted.len();
        for (name, key) in noted {
            let value = live.tree(&name)?.get(&key)?;
            self.write(&name, key, value)?;
        }
        self.engine.sync()?;
        Ok(keys)
    }

    /// The number of records that are not empty.
    fn count(&mut self) -> Result<u64, CompactionFailure> {
        let mut records = 0;
        for name in self.engine.tree_names() {
            let tree = self.engine.tree(&name)?;
            for record in tree.range(Bound::Unbounded, Bound::Unbounded) {
                let (_, value) = record?;
                records += u64::from(!value.is_empty());
                self.advance(value.len())?;
            }
        }
        Ok(records)
    }

    fn write(&mut self, tree: &str, key: Vec<u8>, value: Option<Vec<u8>>) -> Result<(), CompactionFailure> {
        let bytes = key.len() * WRITES_PER_KEY + value.as_ref().map_or(0, Vec::len);
        let change = match value {
            Some(value) => RawChange::Put { key, value },
            None => RawChange::Remove { key },
        };
        self.engine.tree(tree)?.apply(vec![change])?;
        self.advance(bytes)
    }

    fn advance(&mut self, bytes: usize) -> Result<(), CompactionFailure> {
        self.step_bytes += bytes;
        if self.step_bytes >= STEP_BYTES {
            self.step_bytes = 0;
            self.engine.sync()?;
            (self.go_on)()?;
        }
        Ok(())
    }
}
