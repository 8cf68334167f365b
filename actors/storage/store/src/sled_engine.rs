//! sled behind the engine's traits.
//!
//! What must be known of sled 0.34.7:
//! - It counts written data as stable before its file is synced, and then reuses the space of the pages that it has replaced.
//!   After a power cut, both the old and the new copy of a synced page could be gone. So every write to the file is
//!   synchronous ([`write_synchronously`]).
//! - A page that grows above a quarter of a segment is written as a file of its own, which is never synced. A leaf holds
//!   up to 16 records and, before it is split or after a merge, at most 20; so records are kept in pieces (`pieces`), 20 of
//!   which a quarter takes with the longest keys. An inner page holds at most 320 keys, which it takes as well.
//! - Every opening reads the last segment, overwrites the rest of it with zeroes and syncs it, and two segments are held in
//!   memory: a small segment is a fast start and a small node. The size is fixed when a database is made, and sled refuses
//!   to open with another; databases that were made before records were kept in pieces have segments which take the
//!   largest records whole, and keep them so until they are compacted.
//! - On a damaged file it may panic where it should return an error; a panic at opening is turned into one here. It may
//!   also silently come up with an earlier state; `identity` notices.
//! - A new database begins with a file of settings, written in two steps and not synced. A process that is killed between the
//!   two, or a power cut, leaves settings with which sled never opens. The same goes for the snapshot that it writes at each
//!   further opening, in three steps.
//! - Seven threads write the log's buffers and shorten the file. A writer that needs the next segment may wait for such a
//!   shortening, with a lock that the threads need after each buffer. If seven buffers are ahead of the shortening, all wait
//!   for ever (probably spacejam/sled#1412). So few segments are written between two syncs: a write that would exceed
//!   `BULK_STEP_BYTES` syncs first (`Disk::make_room`), and callers divide larger ones (`engine::steps`, `RawLog::append`,
//!   the log's state machine). `flush_async` occupies one of these threads, too, and is not used.
//! - After a failed write, a sync may wait for ever unless `sled_watchdog` wakes it.
//! - What it writes besides the log needs no sync of ours later on: the settings are never written again, and a snapshot is
//!   synced before it gets its name. Whether that name survives does not matter: from the snapshot before, or none, sled
//!   reads more of the log and comes to the same.

use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::ErrorKind;
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Once};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::io::Errno;

use crate::engine::{Engine, EngineError, RawChange, RawRange, Tree};
use crate::identity::{DATABASE_FOLDER, database_file};
use crate::pieces::{self, PIECE_KEY, PiecesHead, StoredValue};
use crate::sled_disk::Disk;
use crate::{StoreError, files, identity};

const SETTINGS_FILE: &str = "conf";
const SNAPSHOT_PREFIX: &str = "snap.";
const UNFINISHED_SNAPSHOT_SUFFIX: &str = ".generating";
pub(super) const SEGMENT_BYTES: usize = 1024 * 1024;
/// Of databases that were made before records were kept in pieces.
pub(super) const FORMER_SEGMENT_BYTES: usize = 8 * 1024 * 1024;
/// Of a segment's quarter, what a page of the most and largest pieces leaves for each: a twentieth, less this for the key.
const PIECES_PER_QUARTER: usize = 20;
const KEY_ROOM_BYTES: usize = 1024;
const CACHE_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// How long the database may still be held: by a former store of this process whose threads are ending, or by a child
/// process that has not come to its own program yet. Other nodes are kept out before, by the lock of the folder.
/// So the holder always ends, and this bound only keeps a start from hanging.
const HELD_TIMEOUT: Duration = Duration::from_secs(30);
/// How often it is looked whether it still is.
const HELD_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// sled's own, always there.
const DEFAULT_TREE: &[u8] = b"__sled__default";

pub(super) struct SledEngine {
    disk: Arc<Disk>,
    piece_bytes_max: usize,
    /// One instance per name, so that writes to a tree exclude each other.
    trees: Mutex<HashMap<String, Arc<SledTree>>>,
}

impl SledEngine {
    /// Opens the database of a data folder, or makes one; then [`settle`](Self::settle) has to follow before anything in it
    /// is acknowledged.
    pub(super) fn open(data_folder: &Path) -> Result<Self, StoreError> {
        let folder = data_folder.join(DATABASE_FOLDER);
        files::create_private_folder(&folder)?;
        let database = fs::metadata(database_file(data_folder));
        if database.map_or(true, |file| file.len() == 0) && !identity::is_adopted(data_folder) {
            remove_unfinished_settings(&folder)?;
        }
        remove_unfinished_snapshots(&folder)?;
        let segment_bytes = match segment_bytes(&folder)? {
            Some(bytes) => bytes,
            None if identity::is_adopted(data_folder) => {
                return Err(StoreError::Unreadable {
                    folder: data_folder.to_owned(),
                    reason: format!("{} is missing or damaged", folder.join(SETTINGS_FILE).display()),
                });
            }
            None => SEGMENT_BYTES,
        };
        Self::open_with(data_folder, segment_bytes)
    }

    /// Makes the files of a new database durable. Its settings too: a database whose settings are gone does not open.
    pub(super) fn settle(data_folder: &Path) -> Result<(), StoreError> {
        files::sync_files_of(&data_folder.join(DATABASE_FOLDER))
    }

    /// Opens a database with segments of this size.
    #[expect(clippy::disallowed_methods, reason = "opening blocks anyhow; see Store::open")]
    pub(super) fn open_with(data_folder: &Path, segment_bytes: usize) -> Result<Self, StoreError> {
        let folder = data_folder.join(DATABASE_FOLDER);
        let config = sled::Config::new()
            .path(&folder)
            .segment_size(segment_bytes)
            .cache_capacity(CACHE_BYTES_MAX)
            .flush_every_ms(None) // the commit thread does
            .mode(sled::Mode::HighThroughput);
        let unreadable = |reason: String| StoreError::unreadable(data_folder, reason);
        let began = Instant::now();
        let database = loop {
            let opened = catch_unwind(AssertUnwindSafe(|| config.open()))
                .map_err(|panic| unreadable(panic_text(panic.as_ref())))?;
            match opened {
                Ok(database) => break database,
                Err(error) if is_held(&error) && began.elapsed() < HELD_TIMEOUT => {
                    thread::sleep(HELD_POLL_INTERVAL)
                }
                Err(error) => return Err(unreadable(EngineError::from(error).0)),
            }
        };
        let path = database_file(data_folder);
        let file = OpenOptions::new().read(true).write(true).open(&path);
        let file = file.map_err(|error| StoreError::file("open", &path, &error))?;
        let synchronous = write_synchronously(&file);
        if let Err(reason) = &synchronous {
            static WARNING: Once = Once::new(); // each compaction opens databases, too
            WARNING.call_once(|| {
                tracing::warn!(
                    file = %path.display(), %reason,
                    "this filesystem does not support synchronous files (chattr +S), so a power cut during large \
                     writes can damage the database"
                );
            });
        }
        let disk = Disk::new(database, file, synchronous.is_ok());
        let disk = disk.map_err(|error| StoreError::file("start writing to", &path, &error))?;
        Ok(Self {
            disk: Arc::new(disk),
            piece_bytes_max: segment_bytes / 4 / PIECES_PER_QUARTER - KEY_ROOM_BYTES,
            trees: Mutex::default(),
        })
    }
}

#[cfg(test)]
impl SledEngine {
    /// How many keys a tree has, those of pieces included.
    pub(super) fn kept_keys(&self, tree: &str) -> usize {
        self.disk.database.open_tree(tree).map_or(0, |tree| tree.len())
    }

    pub(super) fn unsynced_bytes(&self) -> usize {
        self.disk.unsynced_bytes()
    }

    pub(super) fn lose_last_piece(&self, tree: &str) {
        let lost = self.disk.database.open_tree(tree).and_then(|tree| tree.pop_max());
        assert!(matches!(lost, Ok(Some((key, _))) if key.first() == Some(&PIECE_KEY)));
        assert_eq!(self.sync(), Ok(()));
    }
}

/// Makes every write to a file durable before it returns, its size included, by the file's attribute "synchronous updates".
#[cfg(target_os = "linux")]
fn write_synchronously(file: &File) -> std::io::Result<()> {
    use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};
    #[cfg(any(test, feature = "testkit"))]
    if let Some(is_synchronous) = super::power_cut::recorded_file_is_synchronous() {
        return is_synchronous.then_some(()).ok_or(ErrorKind::Unsupported.into());
    }
    let attributes = ioctl_getflags(file)?;
    if attributes.contains(IFlags::SYNC) {
        return Ok(());
    }
    ioctl_setflags(file, attributes | IFlags::SYNC)?;
    file.sync_data() // what was written before
}

/// Elsewhere sled itself syncs the file after each write.
#[cfg(not(target_os = "linux"))]
fn write_synchronously(_: &File) -> std::io::Result<()> {
    Ok(())
}

/// The segment size of a database; nothing if its settings name no size that this program uses.
fn segment_bytes(folder: &Path) -> Result<Option<usize>, StoreError> {
    let path = folder.join(SETTINGS_FILE);
    let settings = match fs::read(&path) {
        Ok(settings) => settings,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(StoreError::file("read", &path, &error)),
    };
    let settings = String::from_utf8_lossy(&settings); // a checksum follows the text
    let bytes = settings
        .lines()
        .find_map(|line| line.strip_prefix("segment_size: "));
    let bytes = bytes.and_then(|text| text.parse().ok());
    Ok(bytes.filter(|bytes| [SEGMENT_BYTES, FORMER_SEGMENT_BYTES].contains(bytes)))
}

/// Settings beside a missing or empty database are the rest of an interrupted first start; they may be incomplete.
fn remove_unfinished_settings(folder: &Path) -> Result<(), StoreError> {
    let settings = folder.join(SETTINGS_FILE);
    if settings.is_file() {
        files::remove(&settings)?;
    }
    Ok(())
}

/// A snapshot (of where pages are, made at each opening) that was cut off while it was written keeps sled from opening. The
/// one before it is there until the new one has its name.
fn remove_unfinished_snapshots(folder: &Path) -> Result<(), StoreError> {
    let failed = |error: std::io::Error| StoreError::file("read", folder, &error);
    for entry in fs::read_dir(folder).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        let name = name.to_string_lossy();
        if name.starts_with(SNAPSHOT_PREFIX) && name.ends_with(UNFINISHED_SNAPSHOT_SUFFIX) {
            files::remove(&folder.join(&*name))?;
        }
    }
    Ok(())
}

/// Whether the database's own lock is taken.
fn is_held(error: &sled::Error) -> bool {
    matches!(error, sled::Error::Io(error) if error.to_string().contains("could not acquire lock"))
}

/// What a caught panic said.
pub(super) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| panic.downcast_ref::<&str>().copied());
    text.unwrap_or("internal error of the database engine").to_owned()
}

impl Engine for SledEngine {
    fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, EngineError> {
        let mut trees = self.trees.lock();
        if let Some(tree) = trees.get(name) {
            return Ok(Arc::<SledTree>::clone(tree));
        }
        let tree = Arc::new(SledTree {
            records: self.disk.database.open_tree(name)?,
            disk: Arc::clone(&self.disk),
            piece_bytes_max: self.piece_bytes_max,
            writing: Mutex::new(()),
        });
        trees.insert(name.to_owned(), Arc::clone(&tree));
        Ok(tree)
    }

    fn tree_names(&self) -> Vec<String> {
        let names = self.disk.database.tree_names();
        let ours = names.iter().filter(|name| name.as_ref() != DEFAULT_TREE);
        ours.map(|name| String::from_utf8_lossy(name).into_owned())
            .collect()
    }

    fn sync(&self) -> Result<(), EngineError> {
        self.disk.sync()
    }

    fn bytes_on_disk(&self) -> u64 {
        self.disk.database.size_on_disk().unwrap_or(0) // a figure for people; reads and writes report the same error
    }
}

struct SledTree {
    records: sled::Tree,
    disk: Arc<Disk>,
    piece_bytes_max: usize,
    /// Held from looking how a record is kept to replacing it.
    writing: Mutex<()>,
}

impl Tree for SledTree {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        match self.records.get(key)? {
            Some(kept) => whole(&self.records, key, kept),
            None => Ok(None),
        }
    }

    fn apply(&self, changes: Vec<RawChange>) -> Result<(), EngineError> {
        let _writing = self.writing.lock();
        let mut writes = Vec::with_capacity(changes.len());
        let mut bytes = 0;
        for (key, value) in last_of_each_key(changes) {
            bytes += self.put_down(key, value, &mut writes)?;
        }
        self.disk.make_room(bytes)?;
        if writes.len() > 1 {
            let mut batch = sled::Batch::default();
            for (key, value) in writes {
                match value {
                    Some(value) => batch.insert(key, value),
                    None => batch.remove(key),
                }
            }
            return Ok(self.records.apply_batch(batch)?);
        }
        for (key, value) in writes {
            match value {
                Some(value) => self.records.insert(key, value)?,
                None => self.records.remove(key)?,
            };
        }
        Ok(())
    }

    fn range(&self, from: Bound<Vec<u8>>, to: Bound<Vec<u8>>) -> RawRange {
        let records = self.records.clone();
        let kept = self.records.range::<Vec<u8>, _>((from, before_pieces(to)));
        Box::new(kept.filter_map(move |record| {
            let (key, kept) = match record {
                Ok(record) => record,
                Err(error) => return Some(Err(error.into())),
            };
            let value = whole(&records, &key, kept).transpose()?;
            Some(value.map(|value| (key.to_vec(), value)))
        }))
    }
}

/// What is to be under a key; nothing to remove what is there.
type KeyWrite = (Vec<u8>, Option<Vec<u8>>);

impl SledTree {
    /// What is to be written, so that a record is there as it is kept, or gone, and nothing of the one before is left. Returns
    /// about how many bytes that takes: the engine writes the rest of a page again when a record is replaced or removed.
    fn put_down(
        &self,
        key: Vec<u8>,
        value: Option<Vec<u8>>,
        writes: &mut Vec<KeyWrite>,
    ) -> Result<usize, EngineError> {
        if key.first() == Some(&PIECE_KEY) {
            return Err(EngineError(
                "a key begins with 0xff, which is reserved for parts of large records".to_owned(),
            ));
        }
        let former = self.records.get(&key)?;
        let former_pieces = former
            .as_deref()
            .and_then(PiecesHead::read)
            .map_or(0, |head| head.pieces);
        let former_head_bytes = former.as_ref().map_or(0, |head| head.len());
        let former_bytes = former_head_bytes + usize::from(former_pieces) * self.piece_bytes_max;
        let bytes = key.len() + value.as_ref().map_or(0, Vec::len).max(former_bytes);
        let (kept, pieces) = match value.map(|value| self.kept(value)).transpose()? {
            Some(StoredValue::Split { head, pieces }) => (Some(head), pieces),
            Some(StoredValue::Whole(record)) => (Some(record), Vec::new()),
            None => (None, Vec::new()),
        };
        let number = u16::try_from(pieces.len()).unwrap_or(u16::MAX); // `StoredValue::of` counts them
        writes.extend(pieces::piece_keys(&key, 0..number).zip(pieces.into_iter().map(Some)));
        writes.extend(pieces::piece_keys(&key, number..former_pieces).map(|left_over| (left_over, None)));
        writes.push((key, kept));
        Ok(bytes)
    }

    fn kept(&self, record: Vec<u8>) -> Result<StoredValue, EngineError> {
        StoredValue::of(record, self.piece_bytes_max, fastrand::u64(..).to_be_bytes())
    }
}

fn last_of_each_key(changes: Vec<RawChange>) -> HashMap<Vec<u8>, Option<Vec<u8>>> {
    let changes = changes.into_iter().map(|change| match change {
        RawChange::Put { key, value } => (key, Some(value)),
        RawChange::Remove { key } => (key, None),
    });
    changes.collect()
}

/// The record whose head is stored under its key. Nothing when the record has been removed meanwhile.
fn whole(records: &sled::Tree, key: &[u8], mut kept: sled::IVec) -> Result<Option<Vec<u8>>, EngineError> {
    loop {
        let Some(head) = PiecesHead::read(&kept) else {
            return Ok(Some(kept.to_vec()));
        };
        let mut record = head.beginning.to_vec();
        let mut is_whole = true;
        for piece_key in pieces::piece_keys(key, 0..head.pieces) {
            let piece = records.get(piece_key)?;
            match piece.as_deref().and_then(|piece| head.part(piece)) {
                Some(part) => record.extend_from_slice(part),
                None => is_whole = false,
            }
        }
        if is_whole {
            return Ok(Some(record));
        }
        match records.get(key)? {
            Some(now) if now == kept => return Ok(Some(record)), // damaged, as its envelope will tell
            Some(now) => kept = now,                             // it was replaced meanwhile
            None => return Ok(None),
        }
    }
}

/// The end of a walk over records.
fn before_pieces(to: Bound<Vec<u8>>) -> Bound<Vec<u8>> {
    match to {
        Bound::Included(key) if key.first() != Some(&PIECE_KEY) => Bound::Included(key),
        Bound::Excluded(key) if key.first() != Some(&PIECE_KEY) => Bound::Excluded(key),
        _ => Bound::Excluded(vec![PIECE_KEY]),
    }
}

impl From<sled::Error> for EngineError {
    fn from(error: sled::Error) -> Self {
        // sled keeps the kind of a system error, and of its text the debug form.
        let system_error = match &error {
            sled::Error::Io(error) => match error.kind() {
                ErrorKind::StorageFull => Some(Errno::NOSPC),
                ErrorKind::QuotaExceeded => Some(Errno::DQUOT),
                ErrorKind::FileTooLarge => Some(Errno::FBIG),
                _ => None,
            },
            _ => None,
        };
        Self(system_error.map_or_else(
            || error.to_string(),
            |error| std::io::Error::from(error).to_string(),
        ))
    }
}
