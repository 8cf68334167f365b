//! Applies the folder in `node.setup_folder` at the start and when its files change. Only the leader does so.

use std::path::PathBuf;
use std::time::Duration;

use tokio::time::Instant;
use troupe_machine::read_setup_files;
use troupe_protocol::{
    access::Principal,
    setup::{ApplySetup, SetupFile},
    text::shortened,
};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox};

use crate::state::{ApiState, WeakApiState};
use troupe_runtime::NoMessage;

const SOURCE: &str = "node.setup_folder";
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A missing secret may be set, or an OpenAPI document may become reachable.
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

async fn follow(weak: WeakApiState) {
    let (mut seen, mut tried, mut again_at) = (None, None, None);
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let Some(state) = weak.upgrade() else { return };
        let cluster = &state.cluster;
        if !cluster.leads() {
            continue;
        }
        let folder = PathBuf::from(&state.config.node.setup_folder);
        let Ok(files) =
            tokio::task::spawn_blocking(move || read_setup_files(&folder).map_err(|error| error.to_string()))
                .await
        else {
            continue;
        };
        // A file that is being written may lack objects, which would be pruned.
        let is_settled = seen.replace(files.clone()).as_ref() == Some(&files);
        if !is_settled || (tried.as_ref() == Some(&files) && again_at.is_none_or(|at| Instant::now() < at)) {
            continue;
        }
        tried = Some(files.clone());
        let problem = problem_with(&state, files)
            .await
            .map(|problem| shortened(&problem, ERROR_CHARS_MAX));
        if let Some(problem) = problem
            .as_ref()
            .filter(|problem| state.setups.folder_error().as_ref() != Some(*problem))
        {
            tracing::warn!(%problem, "the setup folder needs attention");
        }
        let is_done = problem.is_none();
        let is_stored = state.setups.set_folder_error(problem).await.is_ok();
        again_at = (!is_done || !is_stored).then(|| Instant::now() + TRY_AGAIN_AFTER);
    }
}

async fn problem_with(state: &ApiState, files: Result<Vec<SetupFile>, String>) -> Option<String> {
    let applied = async {
        let request = ApplySetup {
            source: SOURCE.to_owned(),
            files: files?,
            dry_run: false,
            prune: state.config.node.setup_prune,
            strict: state.config.node.setup_strict,
            ..ApplySetup::default()
        };
        Box::pin(super::apply(state, &request, &Principal::node()))
            .await
            .map_err(|error| error.to_string())
    };
    match applied.await {
        Err(error) => Some(format!("the setup folder was not applied: {error}")),
        Ok(report) => {
            let commands: Vec<_> = report
                .missing_secrets
                .iter()
                .map(|secret| format!("`troupe secret set {secret}`"))
                .collect();
            (!commands.is_empty()).then(|| {
                format!(
                    "the setup folder names secrets that are not set; run {}",
                    commands.join(", ")
                )
            })
        }
    }
}
