//! Catalogues: lists of servers that an administrator can install.
//!
//! One node reads the source and writes a copy into its data folder. Only the copy's hash is replicated; the other nodes fetch the file
//! from their peers. The leader refreshes catalogues that have a URL.
//!
//! # Layout
//! - here: the records; `reading`: adding and refreshing; `actor`: doing so in the background; `source`: the pages of a registry
//! - `draft`: a new copy; `copy`: reading one; `index`: its search; `copies`: the files of this node; `builtin`: the recipes
//! - `browse`: entries and warnings; `names`: short names; `version_check`: newer versions, also of packages from no catalogue
//! - `installer`: installing and testing; `upgrade`: planning an upgrade; `switch`: carrying it out, or going back
//! - `deploy`: a team's own code as a server, with the same test and switch
//! - `checked_change`: another command or URL, which goes back if the server does not start; `checked_import`: those of an import
//! - `requests`: what users ask for; `setup`: catalogues as a setup has them
//!
//! State: replicated (trees `catalogs` and `catalog_requests`); copies local.

mod actor;
mod browse;
mod builtin;
mod checked_change;
mod checked_import;
mod copies;
mod copy;
mod deploy;
mod draft;
mod error;
mod index;
mod installer;
mod names;
mod reading;
mod requests;
mod setup;
mod source;
mod switch;
mod upgrade;
mod version_check;

use std::sync::Arc;

use actor::CatalogsActor;
use requests::InstallRequests;
use serde::{Deserialize, Serialize};
use troupe_cluster::propagation::WAIT_FOR_CATALOGS;
use troupe_protocol::access::SecretName;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::catalog::Catalog;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::time::Timestamp;
use troupe_runtime::ActorPath;
use troupe_runtime::ChildSpec;
use troupe_runtime::Mailbox;
use troupe_runtime::System;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};

pub use builtin::{PACKAGE_RECIPES, keeps_no_files};
use copies::CatalogCopies;
pub use error::CatalogError;
pub use installer::{CatalogInstaller, InstalledServer};
use requests::StoredRequest;
pub use source::download;
use source::{PagePosition, RegistryReader};
use troupe_blobs::BlobService;
use troupe_cluster::ClusterHandle;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_placement::PlacementHandle;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;
use troupe_secrets::vault::VaultHandle;
use troupe_store::replicated::{RecordVersion, WRITE_TIMEOUT};
use troupe_store::{BlobId, RecordBatch, ReplicatedTree, Store, StoreError};

/// Beside the built-in catalogue.
pub const CATALOGS_MAX: usize = 32;
const NO_COPY: &str = "this node has no copy yet. If no other node has one, add the catalogue again";

const CATALOGS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::None,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some("/source"),
        actions: ["catalog.add", "catalog.add", "catalog.remove"],
    }]),
);
const CATALOG_REQUESTS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::OfIdentity("/identity"),
    Audit::None,
);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CatalogRecord {
    /// `None` for a file that was sent, and for the built-in catalogue.
    source: Option<RegistryReader>,
    copy: BlobId,
    entries: u32,
    skipped: u32,
    skipped_reason: Option<String>,
    /// When the last successful reading began.
    refreshed_at: Timestamp,
    error: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_builtin: bool,
    /// Where the first reading goes on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unread: Option<PagePosition>,
    /// When the last reading of the whole list began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    read_whole_at: Option<Timestamp>,
}

impl CatalogRecord {
    fn new(source: Option<RegistryReader>) -> Self {
        Self {
            source,
            // No node has a file with this content.
            copy: BlobId::of(b"no copy"),
            entries: 0,
            skipped: 0,
            skipped_reason: None,
            refreshed_at: clock::now(),
            error: None,
            is_builtin: false,
            unread: None,
            read_whole_at: None,
        }
    }

    fn builtin() -> Self {
        Self {
            is_builtin: true,
            ..Self::new(None)
        }
    }
}

/// The records with which a new cluster begins: the built-in catalogue.
///
/// # Errors
/// When the store fails.
pub fn first_records(store: &Store) -> Result<RecordBatch, StoreError> {
    let mut batch = RecordBatch::default();
    let (records, _) = open_trees(store);
    records.put_into(&mut batch, BUILTIN_CATALOG, &CatalogRecord::builtin())?;
    Ok(batch)
}

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ReplicatedTree<CatalogRecord>, ReplicatedTree<StoredRequest>) {
    (
        store.replicated("catalogs", 1, CATALOGS_LIFE_CYCLE),
        store.replicated("catalog_requests", 1, CATALOG_REQUESTS_LIFE_CYCLE),
    )
}

/// What catalogues need.
pub struct CatalogDependencies {
    pub store: Store,
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
    pub vault: VaultHandle,
    pub registry: RegistryHandle,
    pub upstreams: UpstreamsHandle,
    pub placement: PlacementHandle,
}

/// Reads and changes catalogues.
pub struct Catalogs {
    parts: CatalogDependencies,
    records: ReplicatedTree<CatalogRecord>,
    pub requests: InstallRequests,
    pub copies: Arc<CatalogCopies>,
}

impl Catalogs {
    pub fn new(parts: CatalogDependencies) -> Arc<Self> {
        let (records, requests) = open_trees(&parts.store);
        let copies = CatalogCopies::new(&parts.store, &parts.blobs, records.clone());
        parts
            .cluster
            .serve_with(WAIT_FOR_CATALOGS, &copies, |copies, (), _| async move {
                // Searches name a catalogue whose copy this node lacks.
                copies.follow().await;
                Ok(())
            });
        Arc::new(Self {
            requests: InstallRequests::new(requests),
            copies,
            records,
            parts,
        })
    }

    fn all(&self) -> impl Iterator<Item = (ServerName, CatalogRecord)> + use<> {
        named_records(&self.records)
    }

    /// The catalogues, by name.
    pub fn list(&self) -> Vec<Catalog> {
        self.all()
            .map(|(name, record)| self.shown(name, record))
            .collect()
    }

    fn shown(&self, name: ServerName, record: CatalogRecord) -> Catalog {
        let copy = self.copies.open(name.clone(), &record).copy;
        Catalog {
            name,
            url: record.source.map(|source| source.url),
            entries: match &copy {
                Some(copy) if record.is_builtin => copy.count(),
                _ => record.entries,
            },
            skipped: record.skipped,
            skipped_reason: record.skipped_reason,
            refreshed_at: record.refreshed_at,
            error: record
                .error
                .or_else(|| copy.is_none().then(|| NO_COPY.to_owned())),
            is_builtin: record.is_builtin,
            is_partial: record.unread.is_some(),
        }
    }

    /// The name of each catalogue, with each secret to which it refers.
    pub fn secrets(&self) -> Vec<(ServerName, SecretName)> {
        let mut all = Vec::new();
        for (name, record) in self.all() {
            let headers = record
                .source
                .into_iter()
                .flat_map(|source| source.headers.into_values());
            let secrets = headers.flat_map(|template| template.secrets());
            all.extend(secrets.map(|secret| (name.clone(), secret)));
        }
        all
    }

    /// With `replaces`, a catalogue that was removed or replaced meanwhile stays so.
    async fn write(
        &self,
        name: &ServerName,
        record: &CatalogRecord,
        replaces: Option<RecordVersion>,
    ) -> Result<(), CatalogError> {
        let mut batch = RecordBatch::default();
        if replaces.is_some() {
            self.records.guard_into(&mut batch, name.as_str(), replaces);
        }
        self.records.put_into(&mut batch, name.as_str(), record)?;
        self.parts
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?;
        Ok(())
    }

    /// The actor at `path`.
    pub fn child(self: &Arc<Self>, system: &System, path: ActorPath) -> ChildSpec {
        let catalogs = Arc::clone(self);
        ChildSpec::actor(Mailbox::new(system, path, 1), move || CatalogsActor {
            catalogs: Arc::clone(&catalogs),
        })
    }
}

/// The record with which an administrator adds the built-in catalogue.
fn builtin_record(name: &ServerName) -> Result<CatalogRecord, CatalogError> {
    if name.as_str() != BUILTIN_CATALOG {
        return Err(CatalogError::Invalid(format!(
            "the built-in catalogue must have the name {BUILTIN_CATALOG}"
        )));
    }
    Ok(CatalogRecord::builtin())
}

fn named_records(
    tree: &ReplicatedTree<CatalogRecord>,
) -> impl Iterator<Item = (ServerName, CatalogRecord)> + use<> {
    let records = tree.scan_prefix("").flatten();
    records.filter_map(|(name, record)| Some((ServerName::new(&name).ok()?, record)))
}
