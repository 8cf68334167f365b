//! Notes of running calls, and their files. Blocks.
//!
//! A journal entry is the record that its call has if the node fails: `lost`, with the code for an unknown outcome. Unlike a record, a journal entry
//! has to be replaced. So notes are on small journals, `call_records/running/ID.json`, which only the run of the node that began them
//! changes, and of which the latest version counts. A journal entry counts as a record only while that run is over.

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

/// A fuller journal gets no further notes. It still fits into one message when records have replaced them.
const JOURNAL_BYTES_MAX: usize = 48 * 1024;
const JOURNAL_TAKEOVERS_MAX: usize = 1_000;
/// Journals with notes of this run: room for about 30,000 running calls.
const OWN_JOURNALS_MAX: usize = 256;
/// Journals of other runs. The oldest are removed.
const OTHER_JOURNALS_MAX: usize = 768;

/// The time from one start of a node to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NodeRun {
    pub node: NodeId,
    pub generation: Generation,
}

/// Identifies a version of a journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct JournalHead {
    pub id: CallRecordId,
    pub run: NodeRun,
    /// The time of the last change; rises with each.
    pub version_ms: i64,
    /// Whether the journal is for takeovers, and not for notes.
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
    #[serde(rename = "keeper")]
    replica: Option<NodeId>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct JournalEntry {
    pub record: Box<RawValue>,
    pub is_long: bool,
    /// Whether the record is the true one. It stays until its line has a copy, so that the call has one record at every moment.
    pub has_ended: bool,
}

/// A journal entry that counts as a record.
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
    journals: BTreeMap<CallRecordId, Journal>,
}

impl JournalStore {
    pub fn open(data: &Path, own: NodeRun, age_max: Duration) -> io::Result<Self> {
        let mut notes = Self {
            folder: data.join(FOLDER).join("running"),
            own,
            age_max,
            journals: BTreeMap::new(),
        };
        for path in entries(&notes.folder)? {
            match serde_json::from_slice::<Journal>(&std::fs::read(&path)?) {
                Ok(journal) if path == notes.path(journal.head.id) => {
                    notes.journals.insert(journal.head.id, journal);
                }
                // The rest of an interrupted write.
                _ => drop(std::fs::remove_file(&path)),
            }
        }
        // An empty journal shows that no call was running, whereas a missing journal shows nothing.
        notes.add_journal(false);
        Ok(notes)
    }

    fn add_journal(&mut self, has_takeovers: bool) -> &mut Journal {
        let head = JournalHead {
            id: CallRecordId::from_ulid(Ulid::generate()),
            run: self.own,
            version_ms: 0,
            has_takeovers,
        };
        self.journals.entry(head.id).or_insert(Journal {
            head,
            notes: BTreeMap::new(),
            takeovers: Vec::new(),
            bytes: 0,
            is_changed: true,
            replica: None,
        })
    }

    fn own_journals(&mut self) -> impl Iterator<Item = &mut Journal> {
        let own = self.own;
        self.journals
            .values_mut()
            .filter(move |journal| journal.head.run == own)
    }

    /// Adds or replaces the journal entry of a call. Returns false if there is no room.
    pub fn put(&mut self, id: RunningId, note: JournalEntry) -> bool {
        let mut journals: Vec<&mut Journal> = self.own_journals().collect();
        journals.retain(|journal| !journal.head.has_takeovers);
        let noted = journals
            .iter()
            .position(|journal| journal.notes.contains_key(&id.0));
        let with_room = || {
            journals
                .iter()
                .position(|journal| journal.bytes < JOURNAL_BYTES_MAX)
        };
        let journal = match noted.or_else(with_room) {
            Some(position) => journals.swap_remove(position),
            None if journals.len() < OWN_JOURNALS_MAX => self.add_journal(false),
            None => return false,
        };
        journal.bytes += note.record.get().len();
        journal.notes.insert(id.0, note);
        journal.is_changed = true;
        true
    }

    /// Notes that this node records the call of a trace during which another node failed.
    pub fn take_over(&mut self, failed: NodeId, trace: CorrelationId) {
        let has_room =
            |journal: &Journal| journal.head.has_takeovers && journal.takeovers.len() < JOURNAL_TAKEOVERS_MAX;
        if !self.own_journals().any(|journal| has_room(journal))
            && self.own_journals().count() < OWN_JOURNALS_MAX
        {
            self.add_journal(true);
        }
        if let Some(journal) = self.own_journals().find(|journal| has_room(journal)) {
            journal.takeovers.push((failed, trace));
            journal.is_changed = true;
        }
    }

    /// Makes room, when the lines of all ended calls have a copy.
    pub fn forget_ended(&mut self) {
        for journal in self.own_journals() {
            journal.notes.retain(|_, note| !note.has_ended);
            journal.bytes = journal.notes.values().map(|note| note.record.get().len()).sum();
        }
    }

    /// Gives the changed journals a new version, and writes them.
    pub fn save(&mut self) {
        let mut changed = Vec::new();
        for journal in self.own_journals().filter(|journal| journal.is_changed) {
            journal.head.version_ms = clock::unix_ms().max(journal.head.version_ms + 1);
            journal.is_changed = false;
            journal.replica = None;
            changed.push(journal.head.id);
        }
        for id in changed {
            if let Err(error) = self.write(id) {
                tracing::error!(%error, "this node cannot write the notes of running calls to its disk");
            }
        }
    }

    /// Erases a person from all notes. Writes every journal, because its file may have notes that were forgotten since.
    pub fn erase(&mut self, erasure: &Erasure) -> io::Result<()> {
        for journal in self.journals.values_mut() {
            // The copy on another node is replaced, too.
            journal.is_changed |= journal.head.run == self.own;
            for note in journal.notes.values_mut() {
                if let Some(line) = erased_line(note.record.get(), erasure) {
                    note.record = RawValue::from_string(line).unwrap_or_default();
                }
            }
        }
        self.save();
        self.journals.keys().try_for_each(|id| self.write(*id))
    }

    /// Keeps a journal of another node, unless a later version is here.
    pub fn keep(&mut self, journal: Journal) -> io::Result<()> {
        let head = journal.head;
        let known = self.journals.get(&head.id);
        if known.is_some_and(|known| known.head.version_ms > head.version_ms) {
            return Ok(());
        }
        self.journals.insert(head.id, journal);
        self.prune();
        self.write(head.id)
    }

    /// Not synced, like the files of records: the copy protects against a power failure.
    fn write(&self, id: CallRecordId) -> io::Result<()> {
        let Some(journal) = self.journals.get(&id) else {
            return Ok(());
        };
        files::create_private_folder(&self.folder).map_err(io::Error::other)?;
        let new = self.folder.join("new");
        let _ = std::fs::remove_file(&new); // exists after a failed write
        files::begin_new(&new)?.write_all(&serde_json::to_vec(journal)?)?;
        std::fs::rename(new, self.path(id))
    }

    /// Removes journals of other runs that are too many, or whose records are too old.
    pub fn prune(&mut self) {
        let oldest_ms = self.oldest_ms();
        let mut others = self.heads();
        others.retain(|head| head.run != self.own);
        others.sort_by_key(|head| std::cmp::Reverse(head.version_ms));
        for (newer, head) in others.into_iter().enumerate() {
            let has_notes = self
                .journal(head.id)
                .is_some_and(|journal| !journal.notes.is_empty());
            if newer >= OTHER_JOURNALS_MAX || (has_notes && head.version_ms < oldest_ms) {
                self.journals.remove(&head.id);
                let _ = std::fs::remove_file(self.path(head.id)); // or after the next start
            }
        }
    }

    pub fn heads(&self) -> Vec<JournalHead> {
        self.journals.values().map(|journal| journal.head).collect()
    }

    pub fn journal(&self, id: CallRecordId) -> Option<&Journal> {
        self.journals.get(&id)
    }

    /// The journals of this run whose latest version none of these nodes has.
    pub fn uncopied(&mut self, replicas: &[NodeId]) -> Vec<Journal> {
        let is_copied =
            |journal: &Journal| journal.replica.is_some_and(|replica| replicas.contains(&replica));
        let uncopied = self.own_journals().filter(|journal| !is_copied(journal));
        uncopied.map(|journal| journal.clone()).collect()
    }

    pub fn copied(&mut self, head: JournalHead, replica: NodeId) {
        if let Some(journal) = self
            .journals
            .get_mut(&head.id)
            .filter(|journal| journal.head == head)
        {
            journal.replica = Some(replica);
        }
    }

    /// The journal entries of the runs that are over, without those of calls that another node has recorded.
    pub fn found(&self, is_over: impl Fn(NodeRun) -> bool) -> Vec<UnfinishedCall> {
        let mut found = Vec::new();
        let mut takeovers = BTreeSet::new();
        for journal in self.journals.values() {
            takeovers.extend(journal.takeovers.iter().copied());
            if is_over(journal.head.run) {
                for note in journal.notes.values() {
                    if let Ok(record) = serde_json::from_str(note.record.get()) {
                        found.push(UnfinishedCall {
                            run: journal.head.run,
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
