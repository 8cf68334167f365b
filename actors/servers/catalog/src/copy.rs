//! This node's copy of a catalogue: a file with one version a line, and an index of it in memory. Blocks.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::Path;

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value;
use troupe_protocol::server::manifest::META_IMPORTED;
use troupe_protocol::server::{OfficialStatus, ServerJson};
use troupe_registry::import::ListedVersion;
use troupe_registry::{compare_versions, install};
use troupe_store::{BLOB_BYTES_MAX, BlobId};

use crate::index::{Index, IndexBuilder};

/// The weights of an entry's texts in a search.
const NAME: f32 = 3.0;
const DESCRIPTION: f32 = 1.0;
const DETAIL: f32 = 0.3;

pub(super) struct Copy {
    pub id: BlobId,
    file: Mutex<File>,
    /// By name.
    pub entries: Vec<Entry>,
    pub index: Index,
}

/// A server, described by its latest version.
pub(super) struct Entry {
    pub name: String,
    pub title: String,
    pub description: String,
    pub distributions: Vec<String>,
    /// The latest first, deleted ones last; never empty.
    pub versions: Vec<Version>,
}

pub(super) struct Version {
    pub version: String,
    pub status: OfficialStatus,
    place: Range<u64>,
}

/// The parts of a line by which it is ordered.
#[derive(Deserialize)]
struct Head {
    manifest: Identity,
    status: OfficialStatus,
    published_at: Option<jiff::Timestamp>,
}

#[derive(Deserialize)]
struct Identity {
    name: String,
    version: String,
}

/// The content of a new copy.
#[derive(Default)]
pub(super) struct Draft {
    lines: BTreeMap<(String, String), (Head, Vec<u8>)>,
    bytes: usize,
    /// Whether it began as an earlier copy.
    pub is_increment: bool,
    pub skipped: u32,
    pub skipped_reason: Option<String>,
}

impl Draft {
    pub fn of(copy: &Path) -> io::Result<Self> {
        let mut draft = Self {
            is_increment: true,
            ..Self::default()
        };
        BufReader::new(File::open(copy)?)
            .split(b'\n')
            .try_for_each(|line| draft.insert(line?))?;
        Ok(draft)
    }

    /// Adds or replaces versions. Invalid ones are counted.
    pub fn add(&mut self, entries: Vec<Value>) -> io::Result<()> {
        for entry in entries {
            match ListedVersion::read(entry) {
                Ok(version) => self.insert(serde_json::to_vec(&version)?)?,
                Err(reason) => {
                    self.skipped += 1;
                    self.skipped_reason.get_or_insert(reason);
                }
            }
        }
        Ok(())
    }

    fn insert(&mut self, line: Vec<u8>) -> io::Result<()> {
        let head: Head = serde_json::from_slice(&line)?;
        self.bytes += line.len() + 1;
        let key = (head.manifest.name.clone(), head.manifest.version.clone());
        self.bytes -= self
            .lines
            .insert(key, (head, line))
            .map_or(0, |(_, former)| former.len() + 1);
        match self.bytes > BLOB_BYTES_MAX {
            true => Err(io::Error::other(format!(
                "the entries exceed {BLOB_BYTES_MAX} bytes"
            ))),
            false => Ok(()),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Equal versions give an equal file, which other nodes need not fetch.
    pub fn into_file(self) -> Vec<u8> {
        let mut lines: Vec<_> = self.lines.into_values().collect();
        lines.sort_by(|(a, _), (b, _)| {
            let is_deleted = |head: &Head| head.status == OfficialStatus::Deleted;
            let by_name = (&a.manifest.name, is_deleted(a)).cmp(&(&b.manifest.name, is_deleted(b)));
            let by_version = || compare_versions(&b.manifest.version, &a.manifest.version);
            by_name
                .then_with(by_version)
                .then(b.published_at.cmp(&a.published_at))
        });
        let mut file = Vec::with_capacity(self.bytes);
        for (_, line) in lines {
            file.extend(line);
            file.push(b'\n');
        }
        file
    }
}

impl Copy {
    pub fn open(id: BlobId, path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let (mut entries, mut index, mut start) = (Vec::<Entry>::new(), IndexBuilder::default(), 0);
        for line in BufReader::new(&file).split(b'\n') {
            let line = line?;
            let Head { manifest, status, .. } = serde_json::from_slice(&line)?;
            let place = start..start + line.len() as u64;
            start = place.end + 1;
            let version = Version {
                version: manifest.version,
                status,
                place,
            };
            match entries.last_mut().filter(|entry| entry.name == manifest.name) {
                Some(entry) => entry.versions.push(version),
                None => entries.push(indexed(
                    serde_json::from_slice::<ListedVersion>(&line)?.manifest,
                    version,
                    &mut index,
                )),
            }
        }
        Ok(Self {
            id,
            file: Mutex::new(file),
            entries,
            index: index.finish(),
        })
    }

    pub fn entry(&self, name: &str) -> Option<&Entry> {
        self.entries
            .binary_search_by(|entry| entry.name.as_str().cmp(name))
            .ok()
            .map(|at| &self.entries[at])
    }

    pub fn manifest(&self, version: &Version) -> io::Result<ServerJson> {
        let (mut file, mut line) = (
            self.file.lock(),
            vec![0; (version.place.end - version.place.start) as usize],
        );
        file.seek(SeekFrom::Start(version.place.start))?;
        file.read_exact(&mut line)?;
        Ok(serde_json::from_slice::<ListedVersion>(&line)?.manifest)
    }
}

fn indexed(manifest: ServerJson, version: Version, index: &mut IndexBuilder) -> Entry {
    // A long description is cut in the manifest.
    let uncut = manifest
        .meta
        .get(META_IMPORTED)
        .map(|originals| originals.to_value())
        .unwrap_or_default();
    let description = uncut["description"].as_str().unwrap_or(&manifest.description);
    let title = manifest.title.as_deref().unwrap_or(manifest.short_name());
    // `io.github.` says nothing about a server.
    let publisher = manifest
        .name
        .split('/')
        .next()
        .and_then(|namespace| namespace.rsplit('.').next());
    index.add(&[
        (manifest.short_name(), NAME),
        (title, NAME),
        (publisher.unwrap_or_default(), DESCRIPTION),
        (description, DESCRIPTION),
        (&manifest.advertised_tool_names().join(" "), DETAIL),
    ]);
    Entry {
        title: title.to_owned(),
        distributions: install::distributions(&manifest),
        description: manifest.description,
        name: manifest.name,
        versions: vec![version],
    }
}

impl Entry {
    pub fn latest(&self) -> &Version {
        &self.versions[0]
    }

    pub fn is_deleted(&self) -> bool {
        self.latest().status == OfficialStatus::Deleted
    }

    pub fn version(&self, version: &str) -> Option<&Version> {
        self.versions.iter().find(|known| known.version == version)
    }
}
