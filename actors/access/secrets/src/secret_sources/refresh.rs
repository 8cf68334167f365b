//! The actor that reads the secrets in use again. Changed values reach the servers as those of the vault do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::access::SecretName;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};

use super::SecretSources;

const MAILBOX_MESSAGES_MAX: u32 = 4;
/// Between two rounds. Changed files are noticed within this time.
pub(super) const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// Rounds between two looks at which secrets are still in use.
const ROUNDS_TO_FORGET: u32 = 12;

/// Gives the secrets to which servers and guards refer.
pub type SecretsInUse = Arc<dyn Fn() -> BTreeSet<SecretName> + Send + Sync>;

/// Messages of the actor.
#[derive(Debug, strum::IntoStaticStr)]
pub enum RefreshMessage {
    Refresh,
    /// The round is over.
    Refreshed,
}

struct Refresher {
    sources: SecretSources,
    in_use: SecretsInUse,
    rounds: u32,
}

/// The actor at `path`.
pub fn child(system: &System, path: ActorPath, sources: SecretSources, in_use: SecretsInUse) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || Refresher {
        sources: sources.clone(),
        in_use: Arc::clone(&in_use),
        rounds: 0,
    })
}

impl Actor for Refresher {
    type Message = RefreshMessage;
    const KIND: &'static str = "secret_sources";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let sources = self.sources.clone();
        // The log names sources that do not answer, and from now on each login is renewed.
        ctx.spawn("log in at the secret sources", async move {
            sources.list().await;
        });
        ctx.send_after(REFRESH_INTERVAL, RefreshMessage::Refresh);
        Ok(())
    }

    async fn handle(&mut self, message: RefreshMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            RefreshMessage::Refresh => {
                self.rounds += 1;
                if self.rounds >= ROUNDS_TO_FORGET {
                    self.rounds = 0;
                    self.sources.retain(&(self.in_use)());
                }
                let sources = self.sources.clone();
                ctx.spawn_to_self("read secrets again", async move {
                    sources.refresh().await;
                    RefreshMessage::Refreshed
                });
            }
            RefreshMessage::Refreshed => {
                ctx.send_after(REFRESH_INTERVAL, RefreshMessage::Refresh);
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        self.sources.snapshot()
    }
}
