//! Applies the folder in `node.setup_folder` at the start and when its files change. Only the leader does so, and never
//! with older files than the applied ones. All nodes read their files, to know which are older.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::Instant;
use troupe_adapters::openapi::DescriptionStore;
use troupe_machine::read_setup_files;
use troupe_policy::audit::AuditedAction;
use troupe_protocol::{
    access::Principal,
    setup::{ApplySetup, SetupFile},
    text::shortened,
    time::Timestamp,
};
use troupe_runtime::blocking;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox};
use troupe_setup::{AppliedFolder, SetupError};
use troupe_store::replicated::WRITE_TIMEOUT;

use crate::state::{ApiState, WeakApiState};
use troupe_runtime::NoMessage;

const SOURCE: &str = troupe_setup::FOLDER_SOURCE;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// After a failure: an OpenAPI document may become reachable.
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(15);
const ERROR_CHARS_MAX: usize = 2_000;

struct SetupFolder(WeakApiState);

impl Actor for SetupFolder {
    type Message = NoMessage;
    const KIND: &'static str = "setup_folder";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow the setup folder", follow(self.0.clone()));
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::json!({ "has_error": self.0.upgrade().and_then(|state| state.setups.folder_error()).is_some() })
    }
}

/// The actor at `path`, if the settings name a folder.
pub fn folder_child(state: &ApiState, path: ActorPath) -> Option<ChildSpec> {
    let weak = state.downgrade();
    let is_set = !state.config.node.setup_folder.is_empty();
    is_set.then(|| {
        ChildSpec::actor(Mailbox::new(&state.system, path, 1), move || {
            SetupFolder(weak.clone())
        })
    })
}

/// The files of this node.
#[derive(Clone, PartialEq)]
struct Folder {
    files: Vec<SetupFile>,
    /// Of the texts alone, because the folder may have another path at each node.
    digest: String,
    /// Of the newest file. For a link, as in a Kubernetes ConfigMap, that of its target.
    modified_at: Timestamp,
}

/// The last moment at which this node had the applied files.
struct LastMatch {
    own_time: Timestamp,
    applied: AppliedFolder,
}

impl Folder {
    /// Blocks.
    fn read(path: &Path) -> Result<Self, String> {
        let files = read_setup_files(path).map_err(|error| error.to_string())?;
        let mut digests = String::new();
        let mut modified_at = Timestamp::default();
        for file in &files {
            digests.push_str(&DescriptionStore::digest(&file.text));
            let time = std::fs::metadata(&file.name).and_then(|metadata| metadata.modified());
            let time = time.map_err(|error| format!("cannot read {}: {error}", file.name))?;
            modified_at = modified_at.max(jiff::Timestamp::try_from(time).unwrap_or_default().into());
        }
        Ok(Self {
            files,
            digest: DescriptionStore::digest(&digests),
            modified_at,
        })
    }

    /// Whether these files replace the applied ones. The order that a node has seen counts before times, because clocks differ and
    /// the removal of a file leaves no time.
    fn follows(&self, applied: &AppliedFolder, agreement: Option<&LastMatch>, node: &str) -> bool {
        if applied.node == node {
            return true;
        }
        if let Some(LastMatch {
            own_time,
            applied: former,
        }) = agreement
        {
            if former.modified_at == applied.modified_at {
                return true;
            }
            let is_untouched = self.digest == former.digest && self.modified_at == *own_time;
            if is_untouched && former.modified_at < applied.modified_at {
                return false;
            }
        }
        self.modified_at > applied.modified_at
    }
}

async fn follow(weak: WeakApiState) {
    let mut seen = None;
    let mut agreement = None;
    let mut again_at = None;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(state) = weak.upgrade() else { return };
        let path = PathBuf::from(&state.config.node.setup_folder);
        let Ok(folder) = blocking(move || Folder::read(&path)).await else {
            continue;
        };
        // A file that is being written may lack objects, which would be pruned.
        if seen.replace(folder.clone()).as_ref() != Some(&folder) {
            again_at = None;
            continue;
        }
        let mut differs = false;
        if let Ok(Some(applied)) = state.setups.folder.applied() {
            match &folder {
                Ok(own) if own.digest == applied.digest => {
                    let own_time = own.modified_at;
                    agreement = Some(LastMatch { own_time, applied });
                }
                _ => differs = true,
            }
        }
        // The leader applies its files, or states why not.
        let leads = state.cluster.leads();
        state.setups.folder.set_differs(differs && !leads);
        if !leads || again_at.is_some_and(|at| Instant::now() < at) {
            continue;
        }
        let outcome = match folder {
            Ok(folder) => catch_up(&state, folder, agreement.as_ref()).await,
            Err(error) => Err(SetupError::Invalid(error)),
        };
        again_at = outcome.is_err().then(|| Instant::now() + TRY_AGAIN_AFTER);
        let problem =
            outcome.unwrap_or_else(|error| Some(format!("the setup folder was not applied: {error}")));
        let problem = problem.map(|problem| shortened(&problem, ERROR_CHARS_MAX));
        if let Some(problem) = problem
            .as_ref()
            .filter(|problem| state.setups.folder_error().as_ref() != Some(*problem))
        {
            tracing::warn!(%problem, "the setup folder needs attention");
        }
        // The next look repeats a write that fails.
        let _ = state.setups.set_folder_error(problem).await;
    }
}

/// Applies what is new: the files, or secrets that were missing. Returns a warning.
async fn catch_up(
    state: &ApiState,
    folder: Folder,
    agreement: Option<&LastMatch>,
) -> Result<Option<String>, SetupError> {
    let progress = &state.setups.folder;
    let prune = state.config.node.setup_prune;
    let is_current = |applied: &AppliedFolder| applied.digest == folder.digest && applied.prune == prune;
    if let Some(applied) = progress.applied()?.filter(is_current) {
        return follow_secrets(state, applied).await;
    }
    // A new leader may not have read the last write of the former one.
    state.store.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
    let node = state.node_id.to_string();
    let mut modified_at = folder.modified_at;
    if let Some(applied) = progress.applied()? {
        if is_current(&applied) {
            return follow_secrets(state, applied).await;
        }
        if applied.digest != folder.digest && !folder.follows(&applied, agreement, &node) {
            return Ok(Some(format!(
                "the setup folder was not applied: the files of the node {} are not newer than the applied ones of {}; \
                 give all nodes the same files, or `touch` one to apply them",
                state.node_name, applied.modified_at
            )));
        }
        modified_at = modified_at.max(Timestamp::from_unix_ms(applied.modified_at.unix_ms() + 1));
    }
    let request = ApplySetup {
        source: SOURCE.to_owned(),
        files: folder.files,
        dry_run: false,
        prune,
        strict: state.config.node.setup_strict,
        ..ApplySetup::default()
    };
    let by = Principal::node();
    let applying = Box::pin(super::apply(state, &request, &by));
    let report = AuditedAction::run(&by, "setup.apply", SOURCE, applying).await?;
    for note in &report.notes {
        tracing::info!(%note, "the setup folder is applied with a note");
    }
    let applied = AppliedFolder {
        digest: folder.digest,
        modified_at,
        node,
        prune,
        missing_secrets: report.missing_secrets,
    };
    progress.set_applied(&applied).await?;
    follow_secrets(state, applied).await
}

/// Enables the servers whose secrets have appeared. Applying the files again would also undo commands. Returns a warning.
async fn follow_secrets(state: &ApiState, mut applied: AppliedFolder) -> Result<Option<String>, SetupError> {
    let missing_before = applied.missing_secrets.len();
    applied
        .missing_secrets
        .retain(|secret| !state.vault.contains(secret));
    if applied.missing_secrets.len() < missing_before {
        for server in state.setups.rollout().enable_waiting(SOURCE).await? {
            state.record(&Principal::node(), "server.enable", server.as_str());
        }
        state.setups.folder.set_applied(&applied).await?;
    }
    let missing = applied.missing_secrets.iter();
    let commands: Vec<_> = missing
        .map(|secret| format!("`troupe secret set {secret}`"))
        .collect();
    Ok((!commands.is_empty()).then(|| {
        format!(
            "the setup folder names secrets that are not set; run {}",
            commands.join(", ")
        )
    }))
}
