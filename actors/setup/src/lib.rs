//! The setup of the cluster as files: exporting it, and applying it as one write.
//!
//! Each family of actors has a draft: its state in memory, changed by the decisions of the single commands. The changes of all drafts
//! are one batch, and the actors follow it as they follow the writes of other nodes. The difference is that between two exports.
//!
//! # Layout
//! - `export`; `apply`: the steps that wait; `plan`: the report and the batch; `draft`: all drafts together
//! - `kinds`: objects that commands and files write in one way; `references`: which field names which object
//! - `files`: TOML, and the lines of errors; `names`, `tools`: names that match nothing; `difference`: two setups compared
//! - `former`: renames, and moves between sources; `dependents`: what removals take, and restores bring back
//! - `lineage`: unrelated files with one name; `referrers`: the objects that name a withdrawn or a missing one
//! - `rights`: who gains what; `risks`: what `--strict` refuses; `digest`: what `--digest` covers; `redaction`: masked credentials
//! - `expectations`: whether they hold, and what a change does to them; `findings`: what is wrong with the current state
//! - `parts`: the way from the handle to the type for each job
//! - `progress`: which files of the folder are applied, and which servers wait for secrets
//!
//! State: replicated (trees `setup_sources`, `setup_expectations`, `setup_folder` and `setup_folder_error`).

mod apply;
mod dependents;
mod difference;
mod digest;
mod draft;
mod expectations;
mod export;
mod files;
mod findings;
mod former;
pub mod kinds;
mod lineage;
mod names;
mod plan;
mod progress;
mod redaction;
pub mod references;
mod referrers;
mod rights;
mod risks;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kinds::command::ObjectCommands;
use parking_lot::Mutex;
use plan::SetupPlanner;
use progress::ServerRollout;
use serde::{Deserialize, Serialize};
use tokio::task::JoinError;
use troupe_catalog::Catalogs;
use troupe_identity::access::{AccessError, AccessHandle, StatedRights};
use troupe_identity::issuer::Issuers;
use troupe_limits::LimitsHandle;
use troupe_policy::guards::GuardsHandle;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::setup::ManagedObject;
use troupe_provider_registry::{LanguageModelError, LanguageModelHandle};
use troupe_registry::{RegistryDraft, RegistryError, RegistryHandle, SecretSealer, VirtualServersHandle};
use troupe_runtime::try_blocking;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::staged_tree;
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};
use troupe_tools::document::ToolDocument;

use draft::SetupDraft;
use files::ParsedFiles;
pub use findings::{Finding, Findings};
pub use plan::ApplyPlan;
pub use progress::{AppliedFolder, FolderProgress, WaitingServer};
pub use referrers::{Referrer, WithdrawnObject};

const SETUP_SOURCES_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::Retained, Audit::None);
const SETUP_FOLDER_ERROR_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::Retained, Audit::None);

/// The source of the objects in `node.setup_folder`.
pub const FOLDER_SOURCE: &str = "node.setup_folder";

/// The table and the name of an object.
type ObjectId = (String, String);
/// The source of each object.
type ObjectSources = BTreeMap<ObjectId, SourceRecord>;

/// Who applies which files, and how.
struct ApplyOptions {
    files: ParsedFiles,
    source: String,
    prune: bool,
    restore: BTreeSet<String>,
    by: String,
    /// The tools that servers have listed.
    tools: Vec<Arc<ToolDocument>>,
    is_command: bool,
}

/// Tables that are one object, without a name.
const SINGLE_TABLES: [&str; 2] = ["access", "assistant"];
const ERROR_KEY: &str = "error";
/// The trees on which a plan depends, beside those of access and the registry.
const OTHER_TREES: [&str; 8] = [
    "catalogs",
    "guards",
    "language_model",
    "language_model_settings",
    "limits",
    "setup_expectations",
    "setup_sources",
    "virtual_servers",
];

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRecord {
    source: String,
    /// Whether a server is disabled only because secrets are missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    waits_for_secrets: bool,
    /// `enabled` of a server as its file has it.
    enabled: Option<bool>,
    /// The rights of a user as its file has them.
    rights: Option<StatedRights>,
    former: Option<former::FormerName>,
    /// Objects with the same number come from versions of the same files.
    #[serde(default, skip_serializing_if = "is_first_lineage")]
    lineage: u32,
}

fn is_first_lineage(lineage: &u32) -> bool {
    *lineage == 0
}

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ReplicatedTree<SourceRecord>, ReplicatedTree<String>) {
    staged_tree(store);
    FolderProgress::open(store);
    kinds::ExpectationKind::open(store);
    (
        store.replicated("setup_sources", 1, SETUP_SOURCES_LIFE_CYCLE),
        store.replicated("setup_folder_error", 1, SETUP_FOLDER_ERROR_LIFE_CYCLE),
    )
}

#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Risky(String),
    #[error(
        "the files, the options or the cluster's setup differ from those of the plan with this digest; review a new dry run"
    )]
    PlanChanged,
    #[error("{0}")]
    Internal(String),
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error(transparent)]
    Models(#[from] LanguageModelError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl From<JoinError> for SetupError {
    fn from(error: JoinError) -> Self {
        Self::Internal(error.to_string())
    }
}

impl Coded for SetupError {
    fn code(&self) -> Code {
        match self {
            Self::Invalid(_) => Code::InvalidSetup,
            Self::Risky(_) => Code::RiskNotAccepted,
            Self::PlanChanged => Code::PlanChanged,
            Self::Internal(_) => Code::Internal,
            Self::Access(error) => error.code(),
            Self::Models(error) => error.code(),
            Self::Registry(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
        }
    }
}

/// The families whose state a setup has.
pub struct SetupDependencies {
    pub store: Store,
    pub sealer: Arc<dyn SecretSealer>,
    pub capacity: Capacity,
    pub access: AccessHandle,
    pub catalogs: Arc<Catalogs>,
    pub guards: GuardsHandle,
    pub issuers: Issuers,
    pub language_model: LanguageModelHandle,
    pub limits: LimitsHandle,
    pub registry: RegistryHandle,
    pub virtual_servers: VirtualServersHandle,
}

/// Exports and applies setups. Cheap to clone.
#[derive(Clone)]
pub struct Setups {
    parts: Arc<SetupDependencies>,
    sources: ReplicatedTree<SourceRecord>,
    folder_error: ReplicatedTree<String>,
    findings: Arc<Mutex<Option<findings::FindingsCache>>>,
    pub folder: FolderProgress,
}

impl Setups {
    pub fn new(parts: SetupDependencies) -> Self {
        let (sources, folder_error) = open_trees(&parts.store);
        Self {
            folder: FolderProgress::open(&parts.store),
            parts: Arc::new(parts),
            sources,
            folder_error,
            findings: Arc::default(),
        }
    }

    fn stored_sources(&self) -> Result<BTreeMap<ObjectId, SourceRecord>, StoreError> {
        let id_of = |key: String| {
            key.split_once('/')
                .map(|(table, name)| (table.to_owned(), name.to_owned()))
                .unwrap_or_default()
        };
        self.sources
            .scan_prefix("")
            .map(|record| record.map(|(key, record)| (id_of(key), record)))
            .collect()
    }

    /// The objects that a source has applied.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn managed(&self) -> Result<Vec<ManagedObject>, StoreError> {
        let sources = self.stored_sources()?.into_iter();
        Ok(sources
            .map(|((table, name), record)| ManagedObject {
                table,
                name,
                source: record.source,
            })
            .collect())
    }

    /// Why the folder of the settings was not applied.
    pub fn folder_error(&self) -> Option<String> {
        self.folder_error.get(ERROR_KEY).ok().flatten()
    }

    /// # Errors
    /// When the write fails.
    pub async fn set_folder_error(&self, error: Option<String>) -> Result<(), WriteError> {
        match error {
            same if same == self.folder_error() => Ok(()),
            Some(error) => self.folder_error.put(ERROR_KEY, &error).await,
            None => self.folder_error.remove(ERROR_KEY).await,
        }
    }

    async fn draft(&self) -> Result<SetupDraft, SetupError> {
        let parts = Arc::clone(&self.parts);
        let sealer = Arc::clone(&parts.sealer);
        let node = parts.registry.node();
        let mut registry = RegistryDraft::read(&parts.store, sealer, parts.capacity, node).await?;
        registry.has_older_nodes = parts.registry.has_older_nodes();
        try_blocking(move || SetupDraft::read(parts, registry)).await
    }

    pub fn objects(&self) -> ObjectCommands<'_> {
        ObjectCommands { setups: self }
    }

    pub(crate) fn planner(&self) -> SetupPlanner<'_> {
        SetupPlanner { setups: self }
    }

    pub fn rollout(&self) -> ServerRollout<'_> {
        ServerRollout { setups: self }
    }
}
