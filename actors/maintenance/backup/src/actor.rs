//! The actor behind [`BackupsHandle`]: a restore continues when its caller disconnects, and scheduled backups are written in time.

use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::FutureExt;
use serde_json::json;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;

use super::Backups;
use super::error::BackupError;
use super::restore::{RestoreRequest, RestoreSummary};
use super::schedule::{BackupDirectory, ScheduleSettings};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, Reply, System};

const MAILBOX_MESSAGES_MAX: u32 = 16;
/// The pause before a failed backup is tried again, unless the interval is shorter.
const AGAIN_AFTER: Duration = Duration::from_secs(5 * 60);

/// Messages of the actor.
#[derive(strum::IntoStaticStr)]
pub enum BackupsMessage {
    Restore {
        request: Box<RestoreRequest>,
        reply: Reply<Result<RestoreSummary, BackupError>>,
    },
    /// A scheduled backup is due.
    Due,
    /// A scheduled backup was written, or not.
    Written(Result<PathBuf, BackupError>),
}

/// The last scheduled backup of this node.
#[derive(Debug, Clone, Default)]
pub struct LastBackup {
    /// When one was last written, also before the start of the node.
    pub written_at: Option<Timestamp>,
    pub file: Option<PathBuf>,
    /// Why the last attempt failed, if it did.
    pub failure: Option<String>,
}

/// Makes and restores backups. Cheap to clone.
#[derive(Clone)]
pub struct BackupsHandle {
    backups: Backups,
    mailbox: Mailbox<BackupsMessage>,
    last: Arc<ArcSwap<LastBackup>>,
}

impl std::ops::Deref for BackupsHandle {
    type Target = Backups;

    fn deref(&self) -> &Backups {
        &self.backups
    }
}

impl BackupsHandle {
    /// As [`Backups::restore`]; continues when the caller no longer waits.
    ///
    /// # Errors
    /// As there.
    pub async fn restore_to_the_end(&self, request: RestoreRequest) -> Result<RestoreSummary, BackupError> {
        let deadline = Deadline::within(request.within);
        let request = Box::new(request);
        let asked = self
            .mailbox
            .ask(|reply| BackupsMessage::Restore { request, reply }, deadline);
        asked.await?
    }

    /// The last scheduled backup.
    pub fn last(&self) -> Arc<LastBackup> {
        self.last.load_full()
    }
}

/// The handle, and how to start the actor. `node` is the name of this node, which is part of the names of scheduled backups.
pub fn actor(
    system: &System,
    path: ActorPath,
    backups: Backups,
    schedule: Option<ScheduleSettings>,
    node: &str,
) -> (BackupsHandle, ChildSpec) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let last = Arc::<ArcSwap<LastBackup>>::default();
    let handle = BackupsHandle {
        backups: backups.clone(),
        mailbox: mailbox.clone(),
        last: Arc::clone(&last),
    };
    let directory = schedule.map(|settings| BackupDirectory::new(settings, node.to_owned()));
    let factory = move || BackupsActor {
        backups: backups.clone(),
        directory: directory.clone(),
        last: Arc::clone(&last),
    };
    (handle, ChildSpec::actor(mailbox, factory))
}

struct BackupsActor {
    backups: Backups,
    directory: Option<BackupDirectory>,
    last: Arc<ArcSwap<LastBackup>>,
}

/// Sends a message when the next backup is due.
fn wait_for_next(directory: &BackupDirectory, last: &Arc<ArcSwap<LastBackup>>, ctx: &Context<BackupsActor>) {
    let directory = directory.clone();
    let last = Arc::clone(last);
    ctx.spawn_to_self("wait for the next backup", async move {
        // The folder may be on a network drive that hangs.
        let due_in = try_blocking(move || {
            let now = clock::precise();
            if last.load().written_at.is_none() {
                last.store(Arc::new(LastBackup {
                    written_at: directory.latest(now).map(Timestamp::from),
                    ..LastBackup::default()
                }));
            }
            Ok::<_, BackupError>(directory.due_in(now))
        });
        tokio::time::sleep(due_in.await.unwrap_or(AGAIN_AFTER)).await;
        BackupsMessage::Due
    });
}

impl Actor for BackupsActor {
    type Message = BackupsMessage;
    const KIND: &'static str = "backups";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        if let Some(directory) = &self.directory {
            wait_for_next(directory, &self.last, ctx);
        }
        Ok(())
    }

    async fn handle(&mut self, message: BackupsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match (message, &self.directory) {
            (BackupsMessage::Restore { request, reply }, _) => {
                let backups = self.backups.clone();
                ctx.spawn("restore a backup", async move {
                    reply.send(backups.restore(*request).await);
                });
            }
            (BackupsMessage::Due, Some(directory)) => {
                let directory = directory.clone();
                let backups = self.backups.clone();
                ctx.spawn_to_self("write a scheduled backup", async move {
                    let writing = AssertUnwindSafe(directory.write(&backups, clock::precise()));
                    // Without this message, no further backup would follow.
                    let written = writing.catch_unwind().await;
                    BackupsMessage::Written(written.unwrap_or(Err(BackupError::Internal)))
                });
            }
            (BackupsMessage::Written(Ok(file)), Some(directory)) => {
                tracing::info!(file = %file.display(), "scheduled backup written and verified");
                self.last.store(Arc::new(LastBackup {
                    written_at: Some(clock::now()),
                    file: Some(file),
                    failure: None,
                }));
                wait_for_next(directory, &self.last, ctx);
            }
            (BackupsMessage::Written(Err(error)), Some(directory)) => {
                tracing::warn!(%error, "scheduled backup failed");
                let last = LastBackup::clone(&self.last.load());
                self.last.store(Arc::new(LastBackup {
                    failure: Some(error.to_string()),
                    ..last
                }));
                ctx.send_after(directory.interval().min(AGAIN_AFTER), BackupsMessage::Due);
            }
            (BackupsMessage::Due | BackupsMessage::Written(_), None) => {}
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let last = self.last.load();
        json!({
            "scheduled": self.directory.is_some(),
            "last_written_at": last.written_at,
            "last_file": last.file,
            "failure": last.failure,
        })
    }
}
