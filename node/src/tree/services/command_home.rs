//! Gives commands a home of their own where they had the data folder, once no node can go back to a release that knows none.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};

use futures::FutureExt;
use serde_json::Value;
use troupe_cluster::ClusterHandle;
use troupe_config::Config;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_processes::command_home::NoCommands;
use troupe_processes::server_files::ServerFiles;
use troupe_protocol::cluster::ClusterFormat;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Mailbox, NoMessage, blocking};

use super::ServiceDependencies;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The move waits for older calls, because all other commands would wait for their end too.
const SLOW_CALL_FROM: Duration = Duration::from_secs(2);
/// How long commands wait for the others to end. Then they start again without a move: no call is cut off for it.
const END_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_AFTER: Duration = Duration::from_secs(600);

#[derive(Clone)]
struct HomeMove {
    files: Arc<ServerFiles>,
    of_node: Vec<PathBuf>,
    cluster: ClusterHandle,
    upstreams: UpstreamsHandle,
}

/// Moves the files now, or returns the actor that will. Called before any server starts.
pub(super) fn move_or_child(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    upstreams: &UpstreamsHandle,
) -> Option<ChildSpec> {
    let files = upstreams.local_servers().server_files();
    let home_move = HomeMove {
        files: files.filter(|files| files.home.is_data_folder())?,
        of_node: paths_of_node(config),
        cluster: ground.cluster.clone(),
        upstreams: upstreams.clone(),
    };
    if home_move.is_due()
        && let Some(no_commands) = home_move.files.home.wait_for_no_commands().now_or_never()
        && home_move.move_files(&no_commands).is_ok()
    {
        return None;
    }
    let mailbox = Mailbox::new(ground.system, ground.top.child("command_home"), 1);
    Some(ChildSpec::actor(mailbox, move || home_move.clone()))
}

/// What the node's settings and variables may name, such as secrets, certificates and backups, and the logins of its account.
fn paths_of_node(config: &Config) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = Vec::new();
    let mut values = vec![serde_json::to_value(config).unwrap_or_default()];
    while let Some(value) = values.pop() {
        match value {
            Value::String(text) => paths.push(text.into()),
            Value::Array(items) => values.extend(items),
            Value::Object(members) => values.extend(members.into_values()),
            _ => {}
        }
    }
    let variables = ["TROUPE_CONFIG", "TROUPE_MODELS"].into_iter();
    paths.extend(variables.filter_map(env::var_os).map(PathBuf::from));
    let arguments = env::args_os().map(PathBuf::from);
    paths.extend(arguments.filter(|argument| argument.is_file()));
    paths.extend(env::current_exe());
    let logins = env::home_dir().map(|home| home.join(".config/troupe"));
    paths.extend(logins.filter(|folder| folder.exists()));
    paths.into_iter().flat_map(std::path::absolute).collect()
}

impl HomeMove {
    /// A single node has the format as soon as it has recorded its version.
    fn is_due(&self) -> bool {
        let membership = self.cluster.membership();
        membership.format() >= ClusterFormat::V7 || membership.members.len() == 1
    }

    fn move_files(&self, no_commands: &NoCommands) -> io::Result<()> {
        self.files.home.move_files(&self.of_node, no_commands)?;
        let folder = self.files.home.folder().unwrap_or_default();
        tracing::info!(folder = %folder.display(), "commands have a home folder of their own from now on");
        Ok(())
    }

    async fn run(self) {
        while self.files.home.is_data_folder() {
            if !self.is_due() || self.upstreams.local_servers().commands_have_call(SLOW_CALL_FROM) {
                tokio::time::sleep(POLL_INTERVAL).await;
            } else if let Err(error) = self.stop_and_move().await {
                tracing::warn!(%error, "cannot move the files of commands yet, so commands can still read the data folder");
                tokio::time::sleep(RETRY_AFTER).await;
            }
        }
    }

    async fn stop_and_move(&self) -> io::Result<()> {
        let files = Arc::clone(&self.files);
        blocking(move || files.home.prepare_move()).await??;
        let moved = async {
            let ended = tokio::time::timeout(END_TIMEOUT, self.files.home.wait_for_no_commands()).await;
            let no_commands = ended.map_err(|_| io::Error::other("a command is still answering a call"))?;
            let home_move = self.clone();
            blocking(move || home_move.move_files(&no_commands)).await?
        };
        // In this order, so that the new processes wait for the move.
        let (moved, ()) = tokio::join!(moved, self.upstreams.local_servers().restart_commands());
        moved
    }
}

impl Actor for HomeMove {
    type Message = NoMessage;
    const KIND: &'static str = "command_home";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("move the files of commands", self.clone().run());
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> Value {
        serde_json::json!({ "has_moved": !self.files.home.is_data_folder() })
    }
}
