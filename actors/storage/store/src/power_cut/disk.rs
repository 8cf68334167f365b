//! Files with their synced and unsynced parts, and the folders that a power cut may leave.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What reaches a disk whole or not at all.
const PAGE_BYTES: usize = 4096;

/// One record of `record.c`.
pub(super) enum Change {
    Create {
        inode: u64,
        name: PathBuf,
    },
    Folder {
        inode: u64,
        name: PathBuf,
    },
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    Unlink {
        name: PathBuf,
    },
    Write {
        inode: u64,
        offset: usize,
        data: Vec<u8>,
    },
    Truncate {
        inode: u64,
        bytes: usize,
    },
    /// Of a file, or of the names in a folder.
    Sync {
        inode: u64,
    },
}

impl Change {
    /// The changes in a record; the last may be cut off.
    pub(super) fn read_all(mut record: &[u8]) -> Vec<Self> {
        let mut changes = Vec::new();
        while let Some((change, rest)) = Self::read(record) {
            changes.push(change);
            record = rest;
        }
        changes
    }

    fn read(record: &[u8]) -> Option<(Self, &[u8])> {
        let (kind, rest) = record.split_first()?;
        let (inode, rest) = rest.split_first_chunk::<8>()?;
        let (offset, rest) = rest.split_first_chunk::<8>()?;
        let (length, rest) = rest.split_first_chunk::<4>()?;
        let (data, rest) = rest.split_at_checked(u32::from_ne_bytes(*length) as usize)?;
        let inode = u64::from_ne_bytes(*inode);
        let offset = u64::from_ne_bytes(*offset) as usize;
        let mut names = data
            .split(|byte| *byte == 0)
            .map(|name| PathBuf::from(String::from_utf8_lossy(name).into_owned()));
        let mut name = || names.next().unwrap_or_default();
        let change = match kind {
            1 => Self::Create { inode, name: name() },
            2 => Self::Folder { inode, name: name() },
            3 => Self::Rename {
                from: name(),
                to: name(),
            },
            4 => Self::Unlink { name: name() },
            5 => Self::Write {
                inode,
                offset,
                data: data.to_vec(),
            },
            6 => Self::Truncate { inode, bytes: offset },
            7 => Self::Sync { inode },
            kind => panic!("record.c has no kind {kind}"),
        };
        Some((change, rest))
    }
}

/// The files and folders below a folder.
#[derive(Default)]
pub(super) struct Disk {
    files: Vec<Contents>,
    /// Which of them has an inode now.
    by_inode: HashMap<u64, usize>,
    /// The names that are synced.
    names: BTreeMap<PathBuf, Node>,
    /// Those that are not.
    renamed: Vec<Naming>,
    /// Files whose names end so are written synchronously.
    synchronous: Option<&'static str>,
}

#[derive(Clone, Copy)]
enum Node {
    Folder,
    File(usize),
}

#[derive(Clone)]
enum Naming {
    Make(PathBuf, Node),
    Move(PathBuf, PathBuf),
    Remove(PathBuf),
}

#[derive(Default)]
struct Contents {
    synced: Vec<u8>,
    since: Vec<Arc<Edit>>,
    has_synced_name: bool,
    is_synchronous: bool,
}

enum Edit {
    Write { offset: usize, data: Vec<u8> },
    Truncate { bytes: usize },
}

impl Disk {
    /// From now on, writes to files whose names end so are durable when they return.
    pub(super) fn write_synchronously(&mut self, names: &'static str) {
        self.synchronous = Some(names);
        for (name, node) in &self.names {
            if let Node::File(number) = node {
                self.files[*number].is_synchronous = name.ends_with(names);
            }
        }
    }

    /// What is there now, as if it were synced.
    pub(super) fn read(folder: &Path) -> Self {
        let mut disk = Self::default();
        disk.read_below(folder, Path::new(""));
        disk
    }

    fn read_below(&mut self, folder: &Path, name: &Path) {
        for entry in fs::read_dir(folder.join(name)).unwrap().map(Result::unwrap) {
            let name = name.join(entry.file_name());
            let node = if entry.file_type().unwrap().is_dir() {
                self.read_below(folder, &name);
                Node::Folder
            } else {
                let inode = entry.metadata().unwrap().ino();
                let number = self.new_file(inode);
                self.files[number].synced = fs::read(entry.path()).unwrap();
                self.files[number].has_synced_name = true;
                Node::File(number)
            };
            self.names.insert(name, node);
        }
    }

    fn new_file(&mut self, inode: u64) -> usize {
        self.files.push(Contents::default());
        let number = self.files.len() - 1;
        self.by_inode.insert(inode, number);
        number
    }

    pub(super) fn apply(&mut self, change: &Change) {
        let edited = |inode: &u64, edit: Edit, disk: &mut Self| {
            let Some(number) = disk.by_inode.get(inode) else {
                return;
            };
            let file = &mut disk.files[*number];
            if file.is_synchronous {
                edit.apply(&mut file.synced, |_| true);
            } else {
                file.since.push(Arc::new(edit));
            }
        };
        match change {
            Change::Create { inode, name } => {
                let number = self.new_file(*inode);
                self.files[number].is_synchronous =
                    self.synchronous.is_some_and(|names| name.ends_with(names));
                self.renamed.push(Naming::Make(name.clone(), Node::File(number)));
            }
            Change::Folder { inode, name } => {
                self.by_inode.remove(inode); // a removed file may have had it
                self.renamed.push(Naming::Make(name.clone(), Node::Folder));
            }
            Change::Rename { from, to } => self.renamed.push(Naming::Move(from.clone(), to.clone())),
            Change::Unlink { name } => self.renamed.push(Naming::Remove(name.clone())),
            Change::Write { inode, offset, data } => {
                let offset = *offset;
                let data = data.clone();
                edited(inode, Edit::Write { offset, data }, self);
            }
            Change::Truncate { inode, bytes } => edited(inode, Edit::Truncate { bytes: *bytes }, self),
            Change::Sync { inode } => self.sync(*inode),
        }
    }

    fn sync(&mut self, inode: u64) {
        let Some(number) = self.by_inode.get(&inode).copied() else {
            return self.sync_names(self.renamed.len()); // a folder
        };
        let file = &mut self.files[number];
        for edit in std::mem::take(&mut file.since) {
            edit.apply(&mut file.synced, |_| true);
        }
        // With a new file its name is synced, on all usual filesystems.
        let is_made =
            |naming: &Naming| matches!(naming, Naming::Make(_, Node::File(made)) if *made == number);
        if !std::mem::replace(&mut file.has_synced_name, true)
            && let Some(made) = self.renamed.iter().position(is_made)
        {
            self.sync_names(made + 1);
        }
    }

    fn sync_names(&mut self, first: usize) {
        for naming in self.renamed.drain(..first) {
            naming.apply(&mut self.names);
        }
    }

    /// Writes into an empty folder what a power cut may leave while the next change is under way.
    pub(super) fn cut_power(&self, folder: &Path, next: Option<&Change>, random: &mut fastrand::Rng) {
        let written = match next {
            Some(Change::Write { inode, offset, data }) => self.by_inode.get(inode).map(|number| {
                let offset = *offset;
                let data = data.clone();
                (*number, Arc::new(Edit::Write { offset, data }))
            }),
            _ => None,
        };
        let mut names = self.names.clone();
        for naming in &self.renamed[..random.usize(..=self.renamed.len())] {
            naming.apply(&mut names);
        }
        for (name, node) in names {
            let path = folder.join(name);
            match node {
                Node::Folder => fs::create_dir_all(path).unwrap(),
                Node::File(number) => {
                    fs::create_dir_all(path.parent().unwrap()).unwrap();
                    let under_way = written.as_ref().filter(|(written, _)| *written == number);
                    let under_way = under_way.map(|(_, edit)| Arc::clone(edit));
                    fs::write(path, self.files[number].after_power_cut(under_way, random)).unwrap();
                }
            }
        }
    }
}

impl Naming {
    fn apply(&self, names: &mut BTreeMap<PathBuf, Node>) {
        match self {
            Self::Make(name, node) => {
                names.insert(name.clone(), *node);
            }
            Self::Move(from, to) => {
                for (name, node) in names.clone() {
                    if let Ok(below) = name.strip_prefix(from) {
                        names.remove(&name);
                        names.insert(to.iter().chain(below).collect(), node);
                    }
                }
            }
            Self::Remove(removed) => names.retain(|name, _| !name.starts_with(removed)),
        }
    }
}

impl Contents {
    /// What was synced, and of each page any of the contents that it had since.
    fn after_power_cut(&self, under_way: Option<Arc<Edit>>, random: &mut fastrand::Rng) -> Vec<u8> {
        let since: Vec<Arc<Edit>> = self.since.iter().cloned().chain(under_way).collect();
        // A truncation is one step of the filesystem: what is left is from before or from after it.
        let is_truncation = |edit: &Arc<Edit>| matches!(**edit, Edit::Truncate { .. });
        let edits = if since.iter().any(is_truncation) {
            random.usize(..=since.len())
        } else {
            since.len()
        };
        let since = &since[..edits];
        // How many edits of each page count; sometimes as many of all, so that nothing or everything is left too.
        let same = random.usize(..=edits);
        let is_even = random.u8(..4) == 0;
        let mut kept = HashMap::new();
        let mut content = self.synced.clone();
        let mut sizes = vec![content.len()];
        for (number, edit) in since.iter().enumerate() {
            edit.apply(&mut content, |page| {
                let kept = kept.entry(page).or_insert_with(|| match random.u8(..3) {
                    _ if is_even => same,
                    0 => 0,
                    1 => edits,
                    _ => random.usize(..=edits),
                });
                number < *kept
            });
            match **edit {
                Edit::Truncate { bytes } => sizes = vec![bytes],
                Edit::Write { offset, ref data } => {
                    let size = sizes.last().copied().unwrap_or(0);
                    sizes.push(size.max(offset + data.len()));
                }
            }
        }
        let size = if is_even {
            same.min(sizes.len() - 1)
        } else {
            random.usize(..sizes.len())
        };
        content.resize(sizes[size], 0);
        content
    }
}

impl Edit {
    /// Edits the pages that `is_kept` says.
    fn apply(&self, content: &mut Vec<u8>, mut is_kept: impl FnMut(usize) -> bool) {
        match self {
            Self::Write { offset, data } => {
                let end = offset + data.len();
                content.resize(content.len().max(end), 0);
                let mut at = *offset;
                while at < end {
                    let page_end = end.min((at / PAGE_BYTES + 1) * PAGE_BYTES);
                    if is_kept(at / PAGE_BYTES) {
                        content[at..page_end].copy_from_slice(&data[at - offset..page_end - offset]);
                    }
                    at = page_end;
                }
            }
            Self::Truncate { bytes } => content.resize(*bytes, 0),
        }
    }
}
