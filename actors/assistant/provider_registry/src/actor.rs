//! Tries models in the background, and keeps this node on the connected models.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;
use tokio::task::AbortHandle;
use troupe_protocol::language_model::LanguageModelTrial;
use troupe_providers::ChatClient;
use troupe_providers::models::LanguageModels;
use troupe_runtime::{Actor, ActorError, Context, Reply, TimerHandle};
use troupe_store::replicated::nudge;

use crate::context::{self, ReadContext};
use crate::record::{LanguageModelRecord, TREES};
use crate::{CandidateModel, LanguageModelError, LanguageModelHandle, UsedModel, status};

const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The context of a model changes when its server is started with other settings, and a server that was down may respond
/// again.
const CONTEXT_INTERVAL: Duration = Duration::from_secs(60);

/// Messages of the actor.
#[derive(strum::IntoStaticStr)]
pub(super) enum LanguageModelMessage {
    /// The replicated records may have changed.
    Changed,
    /// As `Changed`, answered once this node uses the models of the records.
    Refresh {
        /// A model that this node has just stored.
        tried: Option<Box<UsedModel>>,
        reply: Reply<()>,
    },
    /// A model could not be used: try again.
    RetryDue,
    /// Try a model, then connect it on all nodes.
    Connect {
        wanted: Box<CandidateModel>,
        reply: Reply<Result<(), LanguageModelError>>,
    },
    /// Ask the endpoints for their context lengths, which also shows whether they respond.
    ReadContexts,
    ContextsRead(Vec<(Arc<ChatClient>, ReadContext)>),
}

pub(super) struct LanguageModelActor {
    handle: LanguageModelHandle,
    trial: Option<AbortHandle>,
    is_retry_due: bool,
    /// When the context lengths are read next.
    context_timer: Option<TimerHandle>,
}

impl LanguageModelActor {
    pub fn new(handle: LanguageModelHandle) -> Self {
        Self {
            handle,
            trial: None,
            is_retry_due: false,
            context_timer: None,
        }
    }

    /// The last request wins: earlier ones are answered with an error.
    fn connect(
        &mut self,
        wanted: CandidateModel,
        reply: Reply<Result<(), LanguageModelError>>,
        ctx: &Context<Self>,
    ) {
        if let Some(trial) = self.trial.take() {
            trial.abort();
        }
        self.handle.seen.lock().trial = Some(LanguageModelTrial {
            url: wanted.record.url.clone(),
            model: Some(wanted.record.model.clone()).filter(|model| !model.is_empty()),
            problem: None,
        });
        let handle = self.handle.clone();
        let trial = async move {
            let tried = handle.try_and_store(wanted).await;
            match &tried {
                Ok(()) => handle.seen.lock().trial = None,
                Err(error) => handle.trial_failed(error),
            }
            reply.send(tried);
        };
        self.trial = Some(ctx.spawn("try a language model", trial));
    }

    /// Uses the models of the replicated records. An unchanged model keeps its client, with what that has learned.
    async fn use_connected(
        &mut self,
        tried: Option<UsedModel>,
        ctx: &Context<Self>,
    ) -> Result<(), ActorError> {
        let list = self.handle.list()?;
        let before = self.handle.seen.lock().used.clone();
        let known = |record: Option<&LanguageModelRecord>| {
            let mut known = tried.iter().chain(&before);
            known.find(|used| used.record.as_ref() == record).cloned()
        };
        let mut used: Vec<UsedModel> = known(None).into_iter().collect();
        let mut problems = BTreeMap::new();
        for (key, record) in self.handle.stored(&list) {
            let model = match known(Some(record)) {
                Some(model) => Ok(model),
                None => prepared(&self.handle, key, record).await,
            };
            match model {
                Ok(model) => used.push(model),
                // The vault may be a moment behind, or lack the key after a restore.
                Err(error) => {
                    problems.insert(record.name().to_owned(), error.to_string());
                    let former = before.iter().find(|used| used.client.name() == record.name());
                    used.extend(former.cloned());
                }
            }
        }
        self.handle.parts.connected.connect(LanguageModels {
            all: used.iter().map(|used| Arc::clone(&used.client)).collect(),
            fallback: list.settings.fallback,
            instructions: list.settings.instructions,
        });
        if !problems.is_empty() && !std::mem::replace(&mut self.is_retry_due, true) {
            ctx.send_after(RETRY_INTERVAL, LanguageModelMessage::RetryDue);
        }
        if used.iter().any(|model| !model.is_among(&before)) {
            self.read_contexts_after(Duration::ZERO, ctx);
        }
        let mut seen = self.handle.seen.lock();
        for (model, problem) in &problems {
            if seen.problems.get(model) != Some(problem) {
                tracing::warn!(model, problem, "the language model cannot be used");
            }
        }
        let retired = before.iter().filter(|model| !model.is_among(&used));
        seen.retired = retired
            .map(|model| model.client.totals())
            .fold(seen.retired, status::sum);
        seen.used = used;
        seen.problems = problems;
        Ok(())
    }

    fn read_contexts(&self, ctx: &Context<Self>) {
        let mut due = self.handle.seen.lock().used.clone();
        due.retain(|used| {
            used.client.outage().is_some() || used.context.is_none_or(|context| context.server.may_change())
        });
        ctx.spawn_to_self("read the context lengths", async move {
            let read = due.into_iter().map(|used| async move {
                let context = context::read(&used.client).await?;
                Some((used.client, context))
            });
            LanguageModelMessage::ContextsRead(join_all(read).await.into_iter().flatten().collect())
        });
    }

    fn read_contexts_after(&mut self, delay: Duration, ctx: &Context<Self>) {
        let next = ctx.send_after(delay, LanguageModelMessage::ReadContexts);
        if let Some(earlier) = self.context_timer.replace(next) {
            earlier.cancel();
        }
    }

    /// A server that has unloaded a model does not report its context length: the last one holds.
    fn contexts_read(&self, read: &[(Arc<ChatClient>, ReadContext)]) {
        for used in &mut self.handle.seen.lock().used {
            if let Some((client, context)) = read.iter().find(|(client, _)| Arc::ptr_eq(client, &used.client))
            {
                used.context = Some(*context);
                if used
                    .record
                    .as_ref()
                    .is_none_or(|record| record.context_override.is_none())
                {
                    client.set_context_tokens(context.tokens);
                }
            }
        }
    }
}

impl UsedModel {
    fn is_among(&self, models: &[Self]) -> bool {
        models
            .iter()
            .any(|other| Arc::ptr_eq(&other.client, &self.client))
    }
}

async fn prepared(
    handle: &LanguageModelHandle,
    key: &str,
    record: &LanguageModelRecord,
) -> Result<UsedModel, LanguageModelError> {
    // A source may be slow, so only requests ask it.
    let is_in_source = record
        .key_reference()
        .is_some_and(|name| name.source_reference().is_some());
    let api_key = if record.has_key && !is_in_source {
        Some(handle.api_key(key, record).await?)
    } else {
        None
    };
    Ok(UsedModel {
        client: handle.client_of(record, api_key)?,
        record: Some(record.clone()),
        context: None,
    })
}

impl Actor for LanguageModelActor {
    type Message = LanguageModelMessage;
    const KIND: &'static str = "language_model";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.handle.parts.store.follow(TREES);
        ctx.spawn(
            "follow the language models",
            nudge(changes, ctx.mailbox().clone(), || LanguageModelMessage::Changed),
        );
        ctx.send_after(Duration::ZERO, LanguageModelMessage::Changed);
        self.read_contexts_after(Duration::ZERO, ctx);
        Ok(())
    }

    async fn handle(&mut self, message: LanguageModelMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            LanguageModelMessage::Changed => self.use_connected(None, ctx).await?,
            LanguageModelMessage::Refresh { tried, reply } => {
                self.use_connected(tried.map(|tried| *tried), ctx).await?;
                reply.send(());
            }
            LanguageModelMessage::RetryDue => {
                self.is_retry_due = false;
                self.use_connected(None, ctx).await?;
            }
            LanguageModelMessage::Connect { wanted, reply } => self.connect(*wanted, reply, ctx),
            LanguageModelMessage::ReadContexts => {
                self.read_contexts(ctx);
                self.read_contexts_after(CONTEXT_INTERVAL, ctx);
            }
            LanguageModelMessage::ContextsRead(read) => self.contexts_read(&read),
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let seen = self.handle.seen.lock();
        let models = seen.used.iter().map(|UsedModel { client, .. }| {
            json!({
                "name": client.name(),
                "url": client.settings().base_url.as_str(),
                "context_tokens": client.context_tokens(),
            })
        });
        json!({ "models": models.collect::<Vec<_>>(), "problems": seen.problems })
    }
}
