//! The setup of the cluster as files: exporting it, and applying it as one write.
//!
//! Each family of actors has a draft: its state in memory, changed by the decisions of the single commands. The changes of all drafts
//! are one batch, and the actors follow it as they follow the writes of other nodes. The difference is that between two exports.
//!
//! # Layout
//! - here: the steps that wait; `plan`: the report and the batch; `draft`: all drafts together
//! - `kinds`: objects that commands and files write in one way; `references`: which field names which object
//! - `files`: TOML, and the lines of errors; `names`, `tools`: names that match nothing; `difference`: two setups compared
//! - `former`: renames, and moves between sources; `belongings`: what removals take, and restores bring back
//! - `rights`: who gains what; `risks`: what `--strict` refuses; `redaction`: masked credentials
//! - `expectations`: whether they hold, and what a change does to them; `findings`: what is wrong with the current state
//! - `progress`: which files of the folder are applied, and which servers wait for secrets
//!
//! State: replicated (trees `setup_sources`, `setup_expectations`, `setup_folder` and `setup_folder_error`).

mod belongings;
mod difference;
mod draft;
mod expectations;
mod files;
mod findings;
mod former;
pub mod kinds;
mod names;
mod plan;
mod progress;
mod redaction;
pub mod references;
mod rights;
mod risks;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest, Sha256};
use troupe_assistant::tools::document::ToolDocument;
use troupe_catalog::Catalogs;
use troupe_identity::access::{self, AccessError, AccessHandle};
use troupe_identity::issuer::Issuers;
use troupe_language_model::{LanguageModelError, LanguageModelHandle};
use troupe_limits::LimitsHandle;
use troupe_policy::guards::GuardsHandle;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::NewServer;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::{
    ApplySetup, CatalogSetup, ExportedSetup, ManagedObject, RiskKind, Setup, SetupFile, SetupRisk,
};
use troupe_registry::{RegistryDraft, RegistryError, RegistryHandle, SecretSealer, VirtualServersHandle};
use troupe_runtime::Deadline;
use troupe_store::replicated::{Conflict, WRITE_WITHIN, staged_tree};
use troupe_store::{ReplicatedTree, Store, StoreError, TreeChange, WriteError};

use draft::Draft;
use files::{Fault, Files};
pub use findings::{Finding, Findings};
pub use plan::Plan;
pub use progress::{AppliedFolder, FolderProgress, WaitingServer};

/// The table and the name of an object.
type Id = (String, String);
/// The source of each object.
type Sources = BTreeMap<Id, SourceRecord>;

/// Who applies which files, and how.
struct Order {
    files: Files,
    source: String,
    prune: bool,
    restore: BTreeSet<String>,
    by: String,
    /// The tools that servers have listed.
    tools: Vec<Arc<ToolDocument>>,
}

/// Tables that are one object, without a name.
const SINGLE_TABLES: [&str; 2] = ["access", "assistant"];
const SOURCE_CHARS_MAX: usize = 100;
const DIGEST_BYTES: usize = 16;
/// Stands for an OpenAPI document in a plan that is never committed.
const NOT_FETCHED: &str = "(not fetched)";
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
/// The trees of access that change without an administrator.
const BUSY_TREES: [&str; 3] = ["account_proofs", "login_codes", "sessions"];

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRecord {
    source: String,
    /// Whether a server is disabled only because secrets are missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    waits_for_secrets: bool,
    /// `enabled` of a server as its file has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    enabled: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    former: Option<former::FormerName>,
}

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ReplicatedTree<SourceRecord>, ReplicatedTree<String>) {
    staged_tree(store);
    FolderProgress::open(store);
    kinds::Expectations::open(store);
    (
        store.replicated("setup_sources", 1),
        store.replicated("setup_folder_error", 1),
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
pub struct SetupParts {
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
    parts: Arc<SetupParts>,
    sources: ReplicatedTree<SourceRecord>,
    folder_error: ReplicatedTree<String>,
    findings: Arc<Mutex<Option<findings::Cache>>>,
    pub folder: FolderProgress,
}

impl Setups {
    pub fn new(parts: SetupParts) -> Self {
        let (sources, folder_error) = open_trees(&parts.store);
        Self {
            folder: FolderProgress::open(&parts.store),
            parts: Arc::new(parts),
            sources,
            folder_error,
            findings: Arc::default(),
        }
    }

    fn stored_sources(&self) -> Result<BTreeMap<Id, SourceRecord>, StoreError> {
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

    async fn draft(&self) -> Result<Draft, SetupError> {
        let parts = Arc::clone(&self.parts);
        let (sealer, format) = (Arc::clone(&parts.sealer), parts.registry.cluster_format());
        let registry = RegistryDraft::read(&parts.store, sealer, parts.capacity, format).await?;
        blocking(move || Draft::read(parts, registry)).await
    }

    /// # Errors
    /// When no majority is reachable, or the store cannot read.
    pub async fn export(&self) -> Result<ExportedSetup, SetupError> {
        self.parts.store.linearize(Deadline::within(WRITE_WITHIN)).await?;
        let (draft, this) = (self.draft().await?, self.clone());
        blocking(move || {
            let (mut setup, mut notes) = (draft.export(), Vec::new());
            for ((_, name), _) in this
                .stored_sources()?
                .iter()
                .filter(|(_, record)| record.waits_for_secrets)
            {
                setup
                    .servers
                    .entry(name.clone())
                    .and_modify(|server| server.enabled = None);
            }
            setup.access.take_if(|access| !access.closed);
            setup
                .assistant
                .take_if(|assistant| *assistant == Default::default());
            let catalogs = this.parts.catalogs.export();
            // A new cluster would keep its own. Release 0.3 cannot read the field.
            if !catalogs.contains_key(BUILTIN_CATALOG)
                && this.parts.registry.cluster_format() >= ClusterFormat::V4
            {
                setup
                    .catalogs
                    .insert(BUILTIN_CATALOG.to_owned(), CatalogSetup::of_builtin(false));
            }
            for (name, _) in catalogs.iter().filter(|(_, catalog)| catalog.is_none()) {
                notes.push(format!(
                    "the catalogue {name} is left out, because it was added as a file"
                ));
            }
            let objects = difference::objects_of(&setup);
            let mut names = names::Names::new(objects.keys(), draft.directory.key_names());
            names.check(&setup, &Setup::default());
            for fault in &names.faults {
                notes.push(format!(
                    "{}: {}. Another cluster would refuse the file",
                    fault.path.join("."),
                    fault.text
                ));
            }
            Ok(ExportedSetup {
                text: files::text_of(redaction::masked(&setup, &mut notes))?,
                notes,
            })
        })
        .await
    }

    /// Checks a setup, and changes nothing. `describe` fetches and checks the OpenAPI document or gRPC descriptors of a server.
    /// It may leave a document unfetched only for a plan that will not be committed.
    ///
    /// # Errors
    /// The errors in the files; a conflict if the cluster's setup has changed meanwhile.
    pub async fn plan<F: Future<Output = Result<NewServer, String>>>(
        &self,
        request: &ApplySetup,
        by: &str,
        tools: Vec<Arc<ToolDocument>>,
        describe: impl Fn(NewServer) -> F,
    ) -> Result<Plan, SetupError> {
        check_request(request)?;
        let given = request.files.clone();
        let (files, mut wanted) = blocking(move || Files::read(given)).await?;
        if let Err(fault) = self.derive_account_ids(&mut wanted).await {
            return Err(files.error(&[fault]));
        }
        self.parts.store.linearize(Deadline::within(WRITE_WITHIN)).await?;
        let mut changes = self
            .parts
            .store
            .follow(&[access::TREES, troupe_registry::TREES, &OTHER_TREES[..]].concat());
        let (mut draft, this) = (self.draft().await?, self.clone());
        let order = Order {
            files,
            source: request.source.clone(),
            prune: request.prune,
            restore: request.restore.iter().cloned().collect(),
            by: by.to_owned(),
            tools,
        };
        let reading = blocking(move || {
            let before = draft.export();
            let digest = this.digest(&order, &wanted, &before)?;
            let (before, renamed) = this.rename_in(&mut draft, before, &wanted, &order)?;
            let wanted = match order.files.have_masks() {
                true => redaction::restored(&wanted, &before).map_err(|faults| order.files.error(&faults))?,
                false => wanted,
            };
            Ok((draft, renamed, order, before, wanted, digest))
        });
        let (draft, renamed, order, before, mut wanted, digest) = reading.await?;
        // Files that were not reviewed must not cause a request.
        if request
            .digest
            .as_ref()
            .is_some_and(|reviewed| *reviewed != digest)
        {
            return Err(SetupError::PlanChanged);
        }
        self.check_format(&wanted, &order.files)?;
        let (mut has_new_descriptions, mut notes) = (false, Vec::new());
        for (name, server) in wanted
            .servers
            .iter_mut()
            .filter(|(_, server)| server.openapi.is_some() || server.grpc.is_some())
        {
            if !draft.registry.reuse_description(name, server) {
                let described = describe(server.clone()).await;
                let described =
                    described.map_err(|error| order.files.error(&[Fault::at(&["servers", name], error)]))?;
                (server.openapi, server.grpc) = (described.openapi, described.grpc);
                notes.extend(stand_in_for_document(name, server));
                has_new_descriptions = true;
            }
        }
        let this = self.clone();
        let plan = blocking(move || {
            let mut plan = this.plan_in(draft, renamed, before, &wanted, &order)?;
            this.parts.store.guard_changes(&mut plan.batch)?;
            Ok(plan)
        });
        let mut plan = plan.await?;
        plan.has_new_descriptions = has_new_descriptions;
        plan.report.digest = digest;
        plan.report.notes.extend(notes);
        if request.strict {
            plan.report.unaccepted = unaccepted(&plan.report.risks, &request.accept);
        }
        let changed = match changes.drain().filter(|_| !request.dry_run) {
            None => None,
            Some(TreeChange::Everything) => Some(Conflict {
                tree: "all".to_owned(),
                key: String::new(),
            }),
            Some(TreeChange::Keys(keys)) => {
                let matters = |tree: &str| !BUSY_TREES.contains(&tree);
                keys.into_iter()
                    .find(|changed| matters(&changed.tree))
                    .map(|changed| Conflict {
                        tree: changed.tree,
                        key: changed.key,
                    })
            }
        };
        changed.map_or(Ok(plan), |conflict| Err(WriteError::Conflict(conflict).into()))
    }

    /// Equal for all callers and at all nodes. Comments, the order of keys and the names of files do not count.
    fn digest(&self, order: &Order, wanted: &Setup, before: &Setup) -> Result<String, SetupError> {
        let mut wanted = json!(wanted);
        wanted.sort_all_objects();
        let options = (&order.source, order.prune, &order.restore);
        let all = serde_json::to_vec(&(options, wanted, before, self.managed()?))
            .map_err(|error| SetupError::Internal(error.to_string()))?;
        Ok(hex::encode(&Sha256::digest(all)[..DIGEST_BYTES]))
    }

    fn check_format(&self, wanted: &Setup, files: &Files) -> Result<(), SetupError> {
        match wanted.groups.iter().find(|(_, group)| group.plans) {
            Some((name, _)) if self.parts.registry.cluster_format() < ClusterFormat::V4 => {
                let text = "some nodes cannot store this field; upgrade all nodes first";
                Err(files.error(&[Fault::at(&["groups", name, "plans"], text)]))
            }
            _ => Ok(()),
        }
    }

    /// Sets `account_id` of the users that have `account`.
    async fn derive_account_ids(&self, wanted: &mut Setup) -> Result<(), Fault> {
        for (name, user) in &mut wanted.users {
            let Some(account) = &user.account else { continue };
            let path = ["users", name.as_str(), "account"];
            let id = self.parts.issuers.user_id_of(account).await;
            let id = id.map_err(|reason| Fault::at(&path, reason))?;
            if user.account_id.replace(id).is_some_and(|other| other != id) {
                return Err(Fault::at(
                    &path,
                    "`account_id` is that of another account; remove one of the two",
                ));
            }
        }
        Ok(())
    }

    /// Makes all changes of a plan, or none. All nodes use them when this returns.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn commit(&self, plan: &mut Plan) -> Result<(), SetupError> {
        let (parts, mut batch) = (&self.parts, std::mem::take(&mut plan.batch));
        if !batch.is_empty() {
            batch.append(plan.draft.registry.store_descriptions().await?);
            parts.store.write_whole(batch).await?;
        }
        // The registry itself reports that it cannot be read.
        let _ = tokio::join!(
            parts.access.refresh(),
            parts.registry.refresh(),
            parts.virtual_servers.refresh(),
            parts.limits.refresh(),
            parts.guards.refresh()
        );
        // Also waits for the other nodes.
        plan.draft.models.refresh().await;
        if let Err(error) = plan.draft.registry.forget_former_descriptions().await {
            tracing::warn!(%error, "cannot delete an unneeded OpenAPI document or gRPC descriptor set");
        }
        Ok(())
    }
}

fn check_request(request: &ApplySetup) -> Result<(), SetupError> {
    let source = &request.source;
    if !(1..=SOURCE_CHARS_MAX).contains(&source.chars().count()) || source.contains(char::is_control) {
        return Err(SetupError::Invalid(format!(
            "`source` must be one line of 1 to {SOURCE_CHARS_MAX} characters"
        )));
    }
    // A failed or slow `>` leaves an empty file.
    let is_empty = |file: &&SetupFile| file.text.trim_start_matches('\u{feff}').trim().is_empty();
    if let Some(file) = request.files.iter().find(is_empty).filter(|_| request.prune) {
        return Err(SetupError::Invalid(format!(
            "{} is empty; to prune all that it had, write a comment into it",
            file.name
        )));
    }
    for accepted in &request.accept {
        let kind = accepted.split(':').next().unwrap_or_default();
        if kind.parse::<RiskKind>().is_err() {
            return Err(SetupError::Invalid(format!(
                "`{kind}` is no kind of risk; accept opens, unprotects, stops or destroys"
            )));
        }
    }
    Ok(())
}

/// The values that `accept` lacks.
fn unaccepted(risks: &[SetupRisk], accept: &[String]) -> Vec<String> {
    let of_other_kinds = risks
        .iter()
        .filter(|risk| !accept.contains(&risk.kind.to_string()));
    let needed: BTreeSet<String> = of_other_kinds.map(SetupRisk::acceptance).collect();
    needed
        .into_iter()
        .filter(|value| !accept.contains(value))
        .collect()
}

/// Lets the plan go on without a document that was not fetched. Returns the note about it.
fn stand_in_for_document(name: &str, server: &mut NewServer) -> Option<String> {
    let source = server
        .openapi
        .as_mut()
        .filter(|source| source.document.is_none())?;
    let origin = risks::origin_of(source.url.as_ref()?);
    source.base_url.get_or_insert(origin);
    source.document = Some(NOT_FETCHED.to_owned());
    Some(format!(
        "servers.{name}: the OpenAPI document is unchecked, because a dry run sends no secret, and a planner's makes no request"
    ))
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, SetupError> + Send + 'static,
) -> Result<T, SetupError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| SetupError::Internal(error.to_string()))?
}
