//! Notes of running calls, and their files. Blocks.
//!
//! A note is the record that its call has if the node fails: `lost`, with the code for an unknown outcome. Unlike a record, a note
//! has to be replaced. So notes are on small sheets, `call_records/running/ID.json`, which only the run of the node that began them
//! changes, and of which the latest version counts. A note counts as a record only while that run is over.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_protocol::call_record::{CallRecord, CallRecordId};
use troupe_protocol::cluster::Generation;
use troupe_protocol::id::{CorrelationId, NodeId};
use troupe_runtime::clock;
use troupe_store::files;
use ulid::Ulid;

use super::erase::erased_line;
use super::segments::{FOLDER, entries};
use crate::RunningId;
use crate::erasure::Erasure;

/// A fuller sheet gets no further notes. It still fits into one message when records have replaced them.
const SHEET_BYTES_MAX: usize = 48 * 1024;
const SHEET_TAKEOVERS_MAX: usize = 1_000;
/// Sheets with notes of this run: room for about 30,000 running calls.
const OWN_SHEETS_MAX: usize = 256;
/// Sheets of other runs. The oldest are removed.
const OTHER_SHEETS_MAX: usize = 768;

/// The time from one start of a node to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NodeRun {
    pub node: NodeId,
    pub generation: Generation,
}

/// Identifies a version of a sheet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct JournalHead {
    pub id: CallRecordId,
    pub run: NodeRun,
    /// The time of the last change; rises with each.
    pub version_ms: i64,
    /// Whether the sheet is for takeovers, and not for notes.
    pub has_takeovers: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Journal {
    pub head: JournalHead,
    /// By [`RunningId`].
    notes: BTreeMap<usize, JournalEntry>,
    /// Calls that this run has recorded for a failed node, with their traces. The failed node's notes of them do not count.
    takeovers: Vec<(NodeId, CorrelationId)>,
    #[serde(skip)]
    bytes: usize,
    #[serde(skip)]
    is_changed: bool,
    /// The other node that has this version.
    #[serde(skip)]
    keeper: Option<NodeId>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct JournalEntry {
    pub record: Box<RawValue>,
    pub is_long: bool,
    /// Whether the record is the true one. It stays until its line has a copy, so that the call has one record at every moment.
    pub has_ended: bool,
}

/// A note that counts as a record.
pub(super) struct UnfinishedCall {
    pub run: NodeRun,
    pub record: CallRecord,
    pub is_long: bool,
    pub is_unknown: bool,
}

pub(super) struct JournalStore {
    folder: PathBuf,
    own: NodeRun,
    age_max: Duration,
    sheets: BTreeMap<CallRecordId, Journal>,
}

impl JournalStore {
    pub fn open(data: &Path, own: NodeRun, age_max: Duration) -> io::Result<Self> {
        let mut notes = Self {
            folder: data.join(FOLDER).join("running"),
            own,
            age_max,
            sheets: BTreeMap::new(),
        };
        for path in entries(&notes.folder)? {
            match serde_json::from_slice::<Journal>(&std::fs::read(&path)?) {
                Ok(sheet) if path == notes.path(sheet.head.id) => {
                    notes.sheets.insert(sheet.head.id, sheet);
                }
                // The rest of an interrupted write.
                _ => drop(std::fs::remove_file(&path)),
            }
        }
        // An empty sheet shows that no call was running, whereas a missing sheet shows nothing.
        notes.add_sheet(false);
        Ok(notes)
    }

    fn add_sheet(&mut self, has_takeovers: bool) -> &mut Journal {
        let head = JournalHead {
            id: CallRecordId::from_ulid(Ulid::generate()),
            run: self.own,
            version_ms: 0,
            has_takeovers,
        };
        self.sheets.entry(head.id).or_insert(Journal {
            head,
            notes: BTreeMap::new(),
            takeovers: Vec::new(),
            bytes: 0,
            is_changed: true,
            keeper: None,
        })
    }

    fn own_sheets(&mut self) -> impl Iterator<Item = &mut Journal> {
        let own = self.own;
        self.sheets
            .values_mut()
            .filter(move |sheet| sheet.head.run == own)
    }

    /// Adds or replaces the note of a call. Returns false if there is no room.
    pub fn put(&mut self, id: RunningId, note: JournalEntry) -> bool {
        let mut sheets: Vec<&mut Journal> = self.own_sheets().collect();
        sheets.retain(|sheet| !sheet.head.has_takeovers);
        let noted = sheets.iter().position(|sheet| sheet.notes.contains_key(&id.0));
        let with_room = || sheets.iter().position(|sheet| sheet.bytes < SHEET_BYTES_MAX);
        let sheet = match noted.or_else(with_room) {
            Some(position) => sheets.swap_remove(position),
            None if sheets.len() < OWN_SHEETS_MAX => self.add_sheet(false),
            None => return false,
        };
        sheet.bytes += note.record.get().len();
        sheet.notes.insert(id.0, note);
        sheet.is_changed = true;
        true
    }

    /// Notes that this node records the call of a trace during which another node failed.
    pub fn take_over(&mut self, failed: NodeId, trace: CorrelationId) {
        let has_room =
            |sheet: &Journal| sheet.head.has_takeovers && sheet.takeovers.len() < SHEET_TAKEOVERS_MAX;
        if !self.own_sheets().any(|sheet| has_room(sheet)) && self.own_sheets().count() < OWN_SHEETS_MAX {
            self.add_sheet(true);
        }
        if let Some(sheet) = self.own_sheets().find(|sheet| has_room(sheet)) {
            sheet.takeovers.push((failed, trace));
            sheet.is_changed = true;
        }
    }

    /// Makes room, when the lines of all ended calls have a copy.
    pub fn forget_ended(&mut self) {
        for sheet in self.own_sheets() {
            sheet.notes.retain(|_, note| !note.has_ended);
            sheet.bytes = sheet.notes.values().map(|note| note.record.get().len()).sum();
        }
    }

    /// Gives the changed sheets a new version, and writes them.
    pub fn save(&mut self) {
        let mut changed = Vec::new();
        for sheet in self.own_sheets().filter(|sheet| sheet.is_changed) {
            sheet.head.version_ms = clock::unix_ms().max(sheet.head.version_ms + 1);
            sheet.is_changed = false;
            sheet.keeper = None;
            changed.push(sheet.head.id);
        }
        for id in changed {
            if let Err(error) = self.write(id) {
                tracing::error!(%error, "this node cannot write the notes of running calls to its disk");
            }
        }
    }

    /// Erases a person from all notes. Writes every sheet, because its file may have notes that were forgotten since.
    pub fn erase(&mut self, erasure: &Erasure) -> io::Result<()> {
        for sheet in self.sheets.values_mut() {
            // The copy on another node is replaced, too.
            sheet.is_changed |= sheet.head.run == self.own;
            for note in sheet.notes.values_mut() {
                if let Some(line) = erased_line(note.record.get(), erasure) {
                    note.record = RawValue::from_string(line).unwrap_or_default();
                }
            }
        }
        self.save();
        self.sheets.keys().try_for_each(|id| self.write(*id))
    }

    /// Keeps a sheet of another node, unless a later version is here.
    pub fn keep(&mut self, sheet: Journal) -> io::Result<()> {
        let head = sheet.head;
        let known = self.sheets.get(&head.id);
        if known.is_some_and(|known| known.head.version_ms > head.version_ms) {
            return Ok(());
        }
        self.sheets.insert(head.id, sheet);
        self.prune();
        self.write(head.id)
    }

    /// Not synced, like the files of records: the copy protects against a power failure.
    fn write(&self, id: CallRecordId) -> io::Result<()> {
        let Some(sheet) = self.sheets.get(&id) else {
            return Ok(());
        };
        files::create_private_folder(&self.folder).map_err(io::Error::other)?;
        let new = self.folder.join("new");
        let _ = std::fs::remove_file(&new); // exists after a failed write
        files::begin_new(&new)?.write_all(&serde_json::to_vec(sheet)?)?;
        std::fs::rename(new, self.path(id))
    }

    /// Removes sheets of other runs that are too many, or whose records are too old.
    pub fn prune(&mut self) {
        let oldest_ms = self.oldest_ms();
        let mut others = self.heads();
        others.retain(|head| head.run != self.own);
        others.sort_by_key(|head| std::cmp::Reverse(head.version_ms));
        for (newer, head) in others.into_iter().enumerate() {
            let has_notes = self.sheet(head.id).is_some_and(|sheet| !sheet.notes.is_empty());
            if newer >= OTHER_SHEETS_MAX || (has_notes && head.version_ms < oldest_ms) {
                self.sheets.remove(&head.id);
                let _ = std::fs::remove_file(self.path(head.id)); // or after the next start
            }
        }
    }

    pub fn heads(&self) -> Vec<JournalHead> {
        self.sheets.values().map(|sheet| sheet.head).collect()
    }

    pub fn sheet(&self, id: CallRecordId) -> Option<&Journal> {
        self.sheets.get(&id)
    }

    /// The sheets of this run whose latest version none of these nodes has.
    pub fn uncopied(&mut self, keepers: &[NodeId]) -> Vec<Journal> {
        let is_copied = |sheet: &Journal| sheet.keeper.is_some_and(|keeper| keepers.contains(&keeper));
        let uncopied = self.own_sheets().filter(|sheet| !is_copied(sheet));
        uncopied.map(|sheet| sheet.clone()).collect()
    }

    pub fn copied(&mut self, head: JournalHead, keeper: NodeId) {
        if let Some(sheet) = self.sheets.get_mut(&head.id).filter(|sheet| sheet.head == head) {
            sheet.keeper = Some(keeper);
        }
    }

    /// The notes of the runs that are over, without those of calls that another node has recorded.
    pub fn found(&self, is_over: impl Fn(NodeRun) -> bool) -> Vec<UnfinishedCall> {
        let mut found = Vec::new();
        let mut takeovers = BTreeSet::new();
        for sheet in self.sheets.values() {
            takeovers.extend(sheet.takeovers.iter().copied());
            if is_over(sheet.head.run) {
                for note in sheet.notes.values() {
                    if let Ok(record) = serde_json::from_str(note.record.get()) {
                        found.push(UnfinishedCall {
                            run: sheet.head.run,
                            record,
                            is_long: note.is_long,
                            is_unknown: !note.has_ended,
                        });
                    }
                }
            }
        }
        // The other node knows only the first call of a trace. Later ones are those of a script. Only its runner records a
        // long call.
        found.sort_by_key(|found| (found.record.at, found.record.id));
        found.retain(|found| {
            let trace = if found.is_unknown && !found.is_long {
                found.record.correlation_id
            } else {
                None
            };
            !trace.is_some_and(|trace| takeovers.remove(&(found.run.node, trace)))
        });
        found
    }

    fn oldest_ms(&self) -> i64 {
        clock::unix_ms().saturating_sub(i64::try_from(self.age_max.as_millis()).unwrap_or(i64::MAX))
    }

    fn path(&self, id: CallRecordId) -> PathBuf {
        self.folder.join(format!("{id}.json"))
    }
}
