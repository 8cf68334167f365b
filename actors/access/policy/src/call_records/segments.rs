//! Files of call records: one JSON object a line, oldest first. Blocks; for threads that may wait for the disk.
//!
//! `call_records/NODE/ID.jsonl` has records of calls that went through a node, from the record with this id on. A node keeps
//! its own, and copies of another's. The oldest files are removed when there is too much, or when they are too old.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use troupe_protocol::call_record::{CallRecordId, ended_ms};
use troupe_protocol::id::NodeId;

use super::erase::erased_lines;
use crate::erasure::Erasure;

pub(super) const FOLDER: &str = "call_records";
const EXTENSION: &str = "jsonl";
/// A file that is larger is not added to. Small enough that retention is exact to a few per cent.
const SEGMENT_BYTES_MAX: u64 = 4 * 1024 * 1024;
/// Nor is an older one: its first record stays as long as its last.
const SEGMENT_SPAN_MS_MAX: i64 = 6 * 3_600_000;
const SEGMENTS_MIN: u64 = 16;
const ERASURES_MAX: usize = 8;
const PRIVATE_MODE: u32 = 0o600;

/// How much is kept, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct Retention {
    pub bytes_max: u64,
    pub age_max: Duration,
}

/// A file, by its first record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RecordSegment {
    pub first: CallRecordId,
    /// The node through which the calls went.
    pub node: NodeId,
}

pub(super) struct RecordSegments {
    folder: PathBuf,
    retention: Retention,
    /// With their sizes in bytes.
    files: BTreeMap<RecordSegment, u64>,
    /// The files that are being added to.
    open: BTreeMap<NodeId, (RecordSegment, File)>,
    /// The latest erasures: the end of a call, or a copy of its record, may arrive after one.
    erasures: Vec<Erasure>,
}

impl RecordSegments {
    /// The files in this data folder.
    pub fn open(data: &Path, retention: Retention) -> io::Result<Self> {
        let folder = data.join(FOLDER);
        let mut files = BTreeMap::new();
        for node in entries(&folder)? {
            let Some(id) = node
                .file_name()
                .and_then(|name| name.to_str()?.parse::<NodeId>().ok())
            else {
                continue;
            };
            for file in entries(&node)? {
                let first = file.file_stem().and_then(|name| name.to_str()?.parse().ok());
                if let Some(first) = first {
                    files.insert(RecordSegment { first, node: id }, fs::metadata(&file)?.len());
                }
            }
        }
        Ok(Self {
            folder,
            retention,
            files,
            open: BTreeMap::new(),
            erasures: Vec::new(),
        })
    }

    /// Adds lines of a node; the first has this id.
    pub fn append(&mut self, node: NodeId, first: CallRecordId, lines: &[u8]) -> io::Result<()> {
        let erased = self.erased(lines);
        let lines = erased.as_deref().unwrap_or(lines);
        let segment_bytes_max = SEGMENT_BYTES_MAX.min(self.retention.bytes_max / SEGMENTS_MIN);
        let is_full = |segment: &RecordSegment| {
            let is_old = ended_ms(first) - ended_ms(segment.first) > SEGMENT_SPAN_MS_MAX;
            is_old
                || self
                    .files
                    .get(segment)
                    .is_none_or(|bytes| *bytes >= segment_bytes_max)
        };
        if self.open.get(&node).is_none_or(|(segment, _)| is_full(segment)) {
            let segment = RecordSegment { first, node };
            let path = self.path(segment);
            if let Some(folder) = path.parent() {
                troupe_store::files::create_private_folder(folder).map_err(io::Error::other)?;
            }
            let options = OpenOptions::new()
                .create(true)
                .append(true)
                .mode(PRIVATE_MODE)
                .clone();
            self.open.insert(node, (segment, options.open(path)?));
            self.files.entry(segment).or_default();
        }
        if let Some((segment, file)) = self.open.get_mut(&node) {
            if let Err(error) = file.write_all(lines) {
                self.open.remove(&node); // half a line may be there: it is skipped
                return Err(error);
            }
            *self.files.entry(*segment).or_default() += lines.len() as u64;
        }
        Ok(())
    }

    /// Writes lines into a file of their own, which is as old as its last record.
    pub fn add_file(
        &mut self,
        node: NodeId,
        first: CallRecordId,
        last: CallRecordId,
        lines: &[u8],
    ) -> io::Result<()> {
        self.open.remove(&node);
        self.append(node, first, lines)?;
        if let Some((_, file)) = self.open.remove(&node) {
            file.set_modified(UNIX_EPOCH + Duration::from_millis(last.as_ulid().timestamp_ms()))?;
        }
        Ok(())
    }

    /// The lines after the latest erasures, if these change any.
    pub fn erased(&self, lines: &[u8]) -> Option<Vec<u8>> {
        let mut erased: Option<Vec<u8>> = None;
        for erasure in &self.erasures {
            erased = erased_lines(erased.as_deref().unwrap_or(lines), erasure).or(erased);
        }
        erased
    }

    /// Applies an erasure to all lines from now on. Returns the files with the earlier lines.
    pub fn begin_erasure(&mut self, erasure: &Erasure) -> Vec<RecordSegment> {
        self.erasures.insert(0, erasure.clone());
        self.erasures.truncate(ERASURES_MAX);
        self.files.keys().copied().collect()
    }

    /// Replaces the lines of a file, if `change` returns others. The file keeps its age.
    pub fn rewrite(
        &mut self,
        segment: RecordSegment,
        change: impl Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> io::Result<()> {
        let path = self.path(segment);
        if !path.exists() {
            return Ok(());
        }
        let Some(lines) = change(&fs::read(&path)?) else {
            return Ok(());
        };
        let modified = fs::metadata(&path)?.modified()?;
        self.open.retain(|_, (open, _)| *open != segment);
        troupe_store::files::write_private(&path, &lines).map_err(io::Error::other)?;
        self.files.insert(segment, lines.len() as u64);
        File::open(path)?.set_modified(modified)
    }

    /// Removes files that are too old, and the oldest files while all together are too large.
    pub fn prune(&mut self, now_ms: i64) -> io::Result<()> {
        let age_ms_max = i64::try_from(self.retention.age_max.as_millis()).unwrap_or(i64::MAX);
        let oldest_ms = now_ms.saturating_sub(age_ms_max);
        let mut bytes = self.bytes();
        while let Some((segment, length)) = self.files.first_key_value().map(|(at, bytes)| (*at, *bytes)) {
            // All of it is too old when the next file of the node begins before that.
            let mut later = self
                .files
                .keys()
                .filter(|other| other.node == segment.node && **other > segment);
            let is_old = later.next().is_some_and(|next| ended_ms(next.first) < oldest_ms)
                || self.is_untouched_since(segment, age_ms_max);
            if bytes <= self.retention.bytes_max && !is_old {
                return Ok(());
            }
            match fs::remove_file(self.path(segment)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            self.files.remove(&segment);
            self.open.retain(|_, (open, _)| *open != segment);
            bytes -= length;
        }
        Ok(())
    }

    fn is_untouched_since(&self, segment: RecordSegment, age_ms: i64) -> bool {
        let modified = fs::metadata(self.path(segment)).and_then(|metadata| metadata.modified());
        let age = modified.ok().and_then(|modified| modified.elapsed().ok());
        age.is_some_and(|age| i64::try_from(age.as_millis()).unwrap_or(i64::MAX) > age_ms)
    }

    /// All files, newest first, by node.
    pub fn newest_first(&self) -> BTreeMap<NodeId, Vec<(RecordSegment, PathBuf)>> {
        let mut by_node: BTreeMap<NodeId, Vec<(RecordSegment, PathBuf)>> = BTreeMap::new();
        for segment in self.files.keys().rev() {
            by_node
                .entry(segment.node)
                .or_default()
                .push((*segment, self.path(*segment)));
        }
        by_node
    }

    pub fn bytes(&self) -> u64 {
        self.files.values().sum()
    }

    fn path(&self, segment: RecordSegment) -> PathBuf {
        let RecordSegment { first, node } = segment;
        self.folder
            .join(node.to_string())
            .join(format!("{first}.{EXTENSION}"))
    }
}

/// The entries of a folder; empty if the folder does not exist.
pub(super) fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    match fs::read_dir(folder) {
        Ok(entries) => entries.map(|entry| entry.map(|entry| entry.path())).collect(),
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
            ) =>
        {
            Ok(Vec::new())
        }
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use ulid::Ulid;

    use super::*;

    const DAY_MS: u64 = 86_400_000;

    fn id(day: u64) -> CallRecordId {
        CallRecordId::from_ulid(Ulid::from_parts(day * DAY_MS, 1))
    }

    fn node(number: u128) -> NodeId {
        NodeId::from_ulid(Ulid(number))
    }

    #[test]
    fn the_oldest_files_make_room() {
        let data = tempfile::tempdir().unwrap();
        let retention = Retention {
            bytes_max: 1_600,
            age_max: Duration::from_secs(3_600 * 24 * 30),
        };
        let mut segments = RecordSegments::open(data.path(), retention).unwrap();
        for day in 1..=40 {
            segments
                .append(node(day as u128 % 2), id(day), &[b'x'; 100])
                .unwrap();
            segments.prune((day * DAY_MS) as i64).unwrap();
            assert!(segments.bytes() <= 1_600);
        }
        let again = RecordSegments::open(data.path(), retention).unwrap();
        assert_eq!(again.files, segments.files);
        assert_eq!(again.files.len(), 16);
        assert_eq!(again.files.keys().next().unwrap().first, id(25));
    }

    #[test]
    fn rare_calls_do_not_keep_old_records() {
        let data = tempfile::tempdir().unwrap();
        let retention = Retention {
            bytes_max: 160_000,
            age_max: Duration::from_secs(3_600 * 24 * 10),
        };
        let mut segments = RecordSegments::open(data.path(), retention).unwrap();
        for day in 1..=40 {
            segments.append(node(1), id(day), b"x").unwrap();
        }
        segments.prune((40 * DAY_MS) as i64).unwrap();
        assert_eq!(segments.files.keys().next().unwrap().first, id(29));
    }

    #[test]
    fn old_files_are_removed() {
        let data = tempfile::tempdir().unwrap();
        let retention = Retention {
            bytes_max: 160_000,
            age_max: Duration::from_secs(3_600 * 24 * 10),
        };
        let mut segments = RecordSegments::open(data.path(), retention).unwrap();
        for day in 1..=40 {
            segments.append(node(1), id(day), &[b'x'; 10_000]).unwrap();
        }
        segments.prune((40 * DAY_MS) as i64).unwrap();
        assert_eq!(
            segments.files.keys().next().unwrap().first,
            id(29),
            "the file may have records up to day 30"
        );
    }
}
