//! The stored records of a server.

pub(crate) mod version;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::SecretName;
use troupe_protocol::server::{OfficialMeta, OfficialStatus, Operation, ServerEntry, ServerJson, ServerName};
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};

pub(crate) const TREE: &str = "registry";
pub(crate) const SCHEMA_VERSION: u16 = 1;
pub(crate) const LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[
        AuditedKind {
            prefix: "server/",
            fields: Some("/server/operation"),
            actions: ["server.register", "server.change", "server.remove"],
        },
        AuditedKind {
            prefix: "version/",
            fields: Some("/version/manifest"),
            actions: ["server.change"; 3],
        },
    ]),
);
/// The most versions that are kept of one server. The oldest go first.
const VERSIONS_MAX: usize = 500;

/// One version of a server's manifest.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct PublishedVersion {
    pub manifest: Arc<ServerJson>,
    pub official: OfficialMeta,
}

impl PublishedVersion {
    pub fn new(manifest: ServerJson, now: Timestamp) -> Self {
        let official = OfficialMeta {
            status: OfficialStatus::Active,
            status_changed_at: now,
            published_at: now,
            updated_at: now,
            is_latest: false,
        };
        Self {
            manifest: Arc::new(manifest),
            official,
        }
    }
}

/// A registered server with all its versions.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ServerRecord {
    pub name: ServerName,
    pub operation: Operation,
    /// The secrets that were sealed for this server and go with it.
    pub own_secrets: Vec<SecretName>,
    /// Counts the changes, from 1.
    pub revision: u64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// In the order of publication; never empty.
    pub versions: Vec<PublishedVersion>,
}

impl ServerRecord {
    fn new(head: ServerHead, versions: Vec<PublishedVersion>) -> Self {
        let ServerHead {
            name,
            operation,
            own_secrets,
            revision,
            created_at,
            updated_at,
        } = head;
        Self {
            name,
            operation,
            own_secrets,
            revision,
            created_at,
            updated_at,
            versions,
        }
    }

    fn head(&self) -> ServerHead {
        let Self {
            name,
            operation,
            own_secrets,
            revision,
            created_at,
            updated_at,
            versions: _,
        } = self.clone();
        ServerHead {
            name,
            operation,
            own_secrets,
            revision,
            created_at,
            updated_at,
        }
    }

    /// The name in its manifests.
    pub fn manifest_name(&self) -> &str {
        self.versions
            .first()
            .map_or("", |version| version.manifest.name.as_str())
    }

    pub fn latest(&self) -> Option<&PublishedVersion> {
        version::latest(&self.versions).and_then(|index| self.versions.get(index))
    }

    pub fn version(&self, version: &str) -> Option<&PublishedVersion> {
        self.versions
            .iter()
            .find(|published| published.manifest.version == version)
    }

    /// Marks the latest version as such, and what changed by that.
    pub fn mark_latest(&mut self, now: Timestamp) {
        let latest = version::latest(&self.versions);
        for (index, published) in self.versions.iter_mut().enumerate() {
            let is_latest = Some(index) == latest;
            if published.official.is_latest != is_latest {
                published.official.is_latest = is_latest;
                published.official.updated_at = now;
            }
        }
    }

    /// Forgets the oldest versions beyond [`VERSIONS_MAX`], but neither the latest nor the one just published.
    pub fn forget_old_versions(&mut self) {
        while self.versions.len() > VERSIONS_MAX {
            let published_before = self.versions.iter().enumerate().take(VERSIONS_MAX);
            let oldest = published_before
                .filter(|(_, version)| !version.official.is_latest)
                .min_by(|(_, a), (_, b)| {
                    let by_time = a.official.published_at.cmp(&b.official.published_at);
                    by_time.then_with(|| version::compare(a, b))
                });
            let Some((oldest, _)) = oldest else { return };
            self.versions.remove(oldest);
        }
    }

    /// The entry that others see; nothing for a record without a version, which is never stored.
    pub fn entry(&self) -> Option<ServerEntry> {
        let installed = self
            .operation
            .origin
            .as_ref()
            .and_then(|origin| self.version(&origin.installed.version));
        let latest = installed.or_else(|| self.latest())?;
        Some(ServerEntry {
            name: self.name.clone(),
            manifest: Arc::clone(&latest.manifest),
            operation: self.operation.clone(),
            official: latest.official.clone(),
            revision: self.revision,
            created_at: self.created_at,
            updated_at: self.updated_at,
        })
    }
}

/// The record of a removed server, for clients that follow the registry by `updated_since`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct DeletedServer {
    pub deleted_at: Timestamp,
    /// Never empty; all of status `deleted`, without advertised tools.
    pub versions: Vec<PublishedVersion>,
}

impl DeletedServer {
    /// What is left of a server.
    pub fn of(record: &ServerRecord, now: Timestamp) -> Self {
        let versions = record.versions.iter().map(|published| {
            let mut manifest = (*published.manifest).clone();
            manifest.meta.clear();
            let official = OfficialMeta {
                status: OfficialStatus::Deleted,
                status_changed_at: now,
                updated_at: now,
                ..published.official.clone()
            };
            PublishedVersion {
                manifest: Arc::new(manifest),
                official,
            }
        });
        Self {
            deleted_at: now,
            versions: versions.collect(),
        }
    }

    pub fn manifest_name(&self) -> &str {
        self.versions
            .first()
            .map_or("", |version| version.manifest.name.as_str())
    }
}

/// A record of the registry's tree. A server is several: its versions are records of their own, so that none grows
/// with their number.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StoredRecord {
    /// A server without its versions, under `server/NAME`.
    Server(Box<ServerHead>),
    /// One version, under `version/NAME/VERSION`.
    Version(PublishedVersion),
    /// Which server has manifests of this name, under `manifest/MANIFEST NAME`: so that two nodes cannot register two
    /// servers with the same. Servers from before there were such records have none.
    Manifest { server: ServerName },
    /// One version of a server that was removed, under `deleted/MANIFEST NAME/VERSION`.
    Deleted {
        deleted_at: Timestamp,
        version: PublishedVersion,
    },
}

/// A server without its versions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct ServerHead {
    pub name: ServerName,
    pub operation: Operation,
    pub own_secrets: Vec<SecretName>,
    pub revision: u64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// A write to the registry's tree: a record to put, or nothing to remove the key.
pub(crate) type RecordWrite = (String, Option<StoredRecord>);

/// The writes that turn what is stored of a server into what it shall be. Unchanged versions are not written.
pub(crate) fn server_writes(before: Option<&ServerRecord>, after: &ServerRecord) -> Vec<RecordWrite> {
    let known = before
        .map(|before| before.versions.as_slice())
        .unwrap_or_default();
    let mut writes = vec![(
        server_key(&after.name),
        Some(StoredRecord::Server(Box::new(after.head()))),
    )];
    for version in after.versions.iter().filter(|version| !known.contains(version)) {
        writes.push((
            version_key(&after.name, version),
            Some(StoredRecord::Version(version.clone())),
        ));
    }
    let is_kept = |known: &&PublishedVersion| {
        let mut kept = after.versions.iter();
        kept.any(|version| version.manifest.version == known.manifest.version)
    };
    let forgotten = known.iter().filter(|known| !is_kept(known));
    writes.extend(forgotten.map(|version| (version_key(&after.name, version), None)));
    writes
}

/// The writes that remove a server.
pub(crate) fn removal_writes(record: &ServerRecord) -> Vec<RecordWrite> {
    let versions = record
        .versions
        .iter()
        .map(|version| (version_key(&record.name, version), None));
    versions.chain([(server_key(&record.name), None)]).collect()
}

/// The writes that remember what is left of a removed server, or forget it.
pub(crate) fn deleted_writes(deleted: &DeletedServer, remember: bool) -> Vec<RecordWrite> {
    let write = |version: &PublishedVersion| {
        let record = StoredRecord::Deleted {
            deleted_at: deleted.deleted_at,
            version: version.clone(),
        };
        (deleted_key(version), remember.then_some(record))
    };
    deleted.versions.iter().map(write).collect()
}

pub(crate) fn server_key(name: &ServerName) -> String {
    format!("server/{name}")
}

pub(crate) fn manifest_key(manifest_name: &str) -> String {
    format!("manifest/{manifest_name}")
}

fn version_key(name: &ServerName, version: &PublishedVersion) -> String {
    format!("version/{name}/{}", version.manifest.version)
}

fn deleted_key(version: &PublishedVersion) -> String {
    format!("deleted/{}/{}", version.manifest.name, version.manifest.version)
}

/// Puts servers together again from their records, whatever order those come in.
#[derive(Debug, Default)]
pub(crate) struct RecordAssembler {
    heads: Vec<ServerHead>,
    versions: BTreeMap<String, Vec<PublishedVersion>>,
    deleted: BTreeMap<String, DeletedServer>,
}

impl RecordAssembler {
    /// Takes a record as it was stored under its key.
    pub fn take(&mut self, key: &str, record: StoredRecord) {
        match record {
            StoredRecord::Server(head) => self.heads.push(*head),
            StoredRecord::Manifest { .. } => {}
            StoredRecord::Version(version) => {
                let server = key.split('/').nth(1).unwrap_or_default().to_owned();
                self.versions.entry(server).or_default().push(version);
            }
            StoredRecord::Deleted { deleted_at, version } => {
                let nothing_left = || DeletedServer {
                    deleted_at,
                    versions: Vec::new(),
                };
                let deleted = self
                    .deleted
                    .entry(version.manifest.name.clone())
                    .or_insert_with(nothing_left);
                deleted.versions.push(version);
            }
        }
    }

    /// What was put together. A server without a version cannot have been stored and is left out.
    pub fn finish(mut self) -> (Vec<ServerRecord>, Vec<DeletedServer>) {
        let records = self.heads.into_iter().filter_map(|head| {
            let mut versions = self.versions.remove(head.name.as_str())?;
            versions.sort_by_key(|version| version.official.published_at);
            Some(ServerRecord::new(head, versions))
        });
        (records.collect(), self.deleted.into_values().collect())
    }
}

/// Where a version stands in the list of all versions: by name in the manifest, then by version, both as text.
pub(super) fn place(published: &PublishedVersion) -> (&str, &str) {
    (&published.manifest.name, &published.manifest.version)
}

#[cfg(test)]
pub(crate) mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    pub(crate) fn published(version: &str, at_ms: i64) -> PublishedVersion {
        let manifest = ServerJson {
            name: "com.example/x".into(),
            description: "x".into(),
            version: version.into(),
            ..ServerJson::default()
        };
        PublishedVersion::new(manifest, Timestamp::from_unix_ms(at_ms))
    }

    #[test]
    fn only_the_latest_is_marked_and_only_what_changed_is_touched() {
        let now = Timestamp::from_unix_ms(0);
        let mut record = ServerRecord {
            name: ServerName::new("x").unwrap(),
            operation: Operation::default(),
            own_secrets: Vec::new(),
            revision: 1,
            created_at: now,
            updated_at: now,
            versions: vec![
                published("1.0.0", 1),
                published("2.0.0", 2),
                published("1.1.0", 3),
            ],
        };
        record.mark_latest(Timestamp::from_unix_ms(9));
        let marks: Vec<bool> = record
            .versions
            .iter()
            .map(|published| published.official.is_latest)
            .collect();
        assert_eq!(marks, [false, true, false]);
        assert_eq!(record.versions[0].official.updated_at, Timestamp::from_unix_ms(1));
        assert_eq!(record.versions[1].official.updated_at, Timestamp::from_unix_ms(9));
        assert_eq!(record.entry().unwrap().manifest.version, "2.0.0");
    }

    #[test]
    fn tombstones_are_small_and_marked_deleted() {
        let mut manifest = (*published("1.0.0", 1).manifest).clone();
        let tools = troupe_protocol::server::RawJson::from_value(&serde_json::json!([]));
        manifest.meta.insert("a.b/c".into(), tools);
        let now = Timestamp::from_unix_ms(5);
        let record = ServerRecord {
            name: ServerName::new("x").unwrap(),
            operation: Operation::default(),
            own_secrets: Vec::new(),
            revision: 1,
            created_at: now,
            updated_at: now,
            versions: vec![PublishedVersion::new(manifest, now)],
        };
        let deleted = DeletedServer::of(&record, Timestamp::from_unix_ms(7));
        assert_eq!(deleted.versions[0].official.status, OfficialStatus::Deleted);
        assert!(deleted.versions[0].manifest.meta.is_empty());
        assert_eq!(deleted_writes(&deleted, true)[0].0, "deleted/com.example/x/1.0.0");
    }

    #[test]
    fn the_oldest_versions_go_but_not_the_latest() {
        let now = Timestamp::from_unix_ms(0);
        let before = ServerRecord {
            name: ServerName::new("x").unwrap(),
            operation: Operation::default(),
            own_secrets: Vec::new(),
            revision: 1,
            created_at: now,
            updated_at: now,
            // The first is the latest by its number.
            versions: (0..VERSIONS_MAX as i64)
                .map(|at| published(&format!("{}.0.0", if at == 0 { 9_999 } else { at }), at))
                .collect(),
        };
        let mut after = before.clone();
        after.mark_latest(now);
        after.versions.push(published("0.0.1", 10_000));
        after.forget_old_versions();
        let versions: Vec<&str> = after
            .versions
            .iter()
            .map(|version| version.manifest.version.as_str())
            .collect();
        assert_eq!(versions.len(), VERSIONS_MAX);
        assert_eq!(versions[..2], ["9999.0.0", "2.0.0"]);
        assert_eq!(versions.last(), Some(&"0.0.1"));
        let removed: Vec<RecordWrite> = server_writes(Some(&before), &after)
            .into_iter()
            .filter(|(_, record)| record.is_none())
            .collect();
        assert_eq!(removed, [("version/x/1.0.0".to_owned(), None)]);
    }

    #[test]
    fn a_server_is_put_together_from_its_records() {
        let now = Timestamp::from_unix_ms(5);
        let record = ServerRecord {
            name: ServerName::new("x").unwrap(),
            operation: Operation::default(),
            own_secrets: Vec::new(),
            revision: 3,
            created_at: now,
            updated_at: now,
            versions: vec![published("2.0.0", 1), published("1.0.0", 2)],
        };
        let mut assembly = RecordAssembler::default();
        for (key, stored) in server_writes(None, &record).into_iter().rev() {
            assembly.take(&key, stored.unwrap());
        }
        assert_eq!(assembly.finish().0, std::slice::from_ref(&record));
        // A change of the head alone writes no version.
        assert_eq!(server_writes(Some(&record), &record).len(), 1);
        assert_eq!(removal_writes(&record).len(), 3);
    }
}
