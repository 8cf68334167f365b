//! The language model that an administrator connects, for all nodes.
//!
//! The endpoint and the model's name are a replicated record; the API key is in the vault. Each node follows the record and
//! uses the model for its questions. A model in the node's own configuration file takes precedence there.
//!
//! # Layout
//! - here: the handle, which shows, connects and disconnects
//! - `actor`: tries models, and keeps the node on the connected one; `record`: what is stored
//! - `servers`: where models are found; `trial`: one tool call before a model is stored; `context`: the context length
//! - `error`: why a model was not connected, and what to do

mod actor;
mod context;
mod error;
mod record;
mod servers;
#[cfg(test)]
mod tests;
mod trial;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::SecretString;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::error::{Coded, Problem};
use troupe_protocol::language_model::{
    ConnectLanguageModel, LanguageModel, LanguageModelStatus, LanguageModelTrial, LocalModelServer,
};
use url::Url;

use crate::cluster::ClusterHandle;
use crate::router::planner::Planner;
use crate::router::planner::chat::{ChatClient, EndpointSettings, Service};
use crate::router::planner::connected::ConnectedPlanner;
use crate::runtime::{ActorPath, AskError, ChildSpec, Deadline, Mailbox, System};
use crate::store::replicated::WRITE_WITHIN;
use crate::store::{Store, StoreError};
use crate::vault::VaultHandle;

pub use error::LanguageModelError;
pub(crate) use record::open_trees;

use actor::{ConnectedModel, LanguageModelActor, LanguageModelMessage};
use context::ReadContext;
use record::{KEY, LanguageModelRecord, tree};

const KEY_SECRET: &str = "language-model/key";
/// Shown as the user of the secret.
const SECRET_USER: &str = "language-model";
const MAILBOX_MESSAGES_MAX: u32 = 16;
/// A simple answer that takes longer deserves a hint.
const REPLY_SLOW: Duration = Duration::from_secs(20);
/// Longest wait until a node uses a model that another node has connected.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

/// What the family needs.
pub struct LanguageModelParts {
    pub store: Store,
    pub vault: VaultHandle,
    pub cluster: ClusterHandle,
    /// Answers questions with the connected model.
    pub connected: Arc<ConnectedPlanner>,
    /// Answers this node's questions: with the connected model, or with that of the configuration file.
    pub planner: Arc<dyn Planner>,
    /// The model of this node's configuration file.
    pub from_file: Option<LanguageModel>,
    /// How long an endpoint may be silent.
    pub timeout: Duration,
}

/// Connects and disconnects the language model of all nodes. Cheap to clone.
#[derive(Clone)]
pub struct LanguageModelHandle {
    parts: Arc<LanguageModelParts>,
    mailbox: Mailbox<LanguageModelMessage>,
    seen: Arc<Mutex<Seen>>,
}

/// The actor's findings, for the status.
#[derive(Debug, Default)]
struct Seen {
    /// Why the connected model cannot be used.
    problem: Option<String>,
    /// The running trial, or the last one if it failed.
    trial: Option<LanguageModelTrial>,
    context: Option<ReadContext>,
}

/// A model to try.
struct Wanted {
    url: Url,
    model: Option<String>,
    api_key: Option<SecretString>,
    api: Option<troupe_protocol::language_model::ModelApi>,
    extra: serde_json::Map<String, serde_json::Value>,
}

/// A model that has passed its trial.
struct TriedModel {
    record: LanguageModelRecord,
    api_key: Option<SecretString>,
    context: Option<ReadContext>,
}

/// The handle, and the actor at `path`.
pub fn actor(
    system: &System,
    path: ActorPath,
    parts: LanguageModelParts,
) -> (LanguageModelHandle, ChildSpec) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let refreshed = mailbox.clone();
    parts.cluster.refresh_with(Arc::new(move || {
        let mailbox = refreshed.clone();
        Box::pin(async move {
            let deadline = Deadline::within(REFRESH_TIMEOUT);
            // A node that is late uses the model as soon as it has read the record.
            let _ = mailbox.ask(LanguageModelMessage::Refresh, deadline).await;
        })
    }));
    let handle = LanguageModelHandle {
        parts: Arc::new(parts),
        mailbox: mailbox.clone(),
        seen: Arc::default(),
    };
    let of_actor = handle.clone();
    let child = ChildSpec::actor(mailbox, move || LanguageModelActor::new(of_actor.clone()));
    (handle, child)
}

impl LanguageModelHandle {
    /// The model in use, and where others are found.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn status(&self) -> Result<LanguageModelStatus, LanguageModelError> {
        let record = match self.parts.from_file {
            Some(_) => None,
            None => self.record()?,
        };
        let slow = record
            .as_ref()
            .filter(|record| record.reply_ms > REPLY_SLOW.as_millis() as u64);
        let slow = slow.map(|record| {
            let seconds = record.reply_ms / 1_000;
            format!("A simple answer took {seconds} s. Choose a smaller model.")
        });
        let connected = match &self.parts.from_file {
            Some(model) => Some(model.clone()),
            None => record.map(|record| LanguageModel {
                url: record.url,
                model: record.model,
                has_key: record.has_key,
                is_from_file: false,
                context_tokens: record.context_tokens,
            }),
        };
        let in_use = self.parts.planner.chat();
        let in_use = in_use.zip(connected.as_ref()).filter(|(client, model)| {
            let settings = client.settings();
            (settings.base_url.as_str(), &settings.model) == (model.url.as_str(), &model.model)
        });
        let context_tokens = match in_use {
            Some((client, _)) => client.context_tokens(),
            None => connected.as_ref().and_then(|model| model.context_tokens),
        };
        let seen = self.seen.lock();
        let server = seen.context.as_ref().map(|context| context.server);
        let short = context_tokens.and_then(|tokens| context::advice(tokens, server.unwrap_or_default()));
        Ok(LanguageModelStatus {
            advice: connected.as_ref().and(short.or(slow)),
            connected: connected.map(|model| LanguageModel {
                context_tokens,
                ..model
            }),
            problem: seen.problem.clone(),
            trial: seen.trial.clone(),
            providers: servers::providers(),
        })
    }

    /// As [`status`](Self::status), after a short request to the endpoint of the connected model.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn checked_status(&self) -> Result<LanguageModelStatus, LanguageModelError> {
        let mut status = self.status()?;
        let is_trying = status.trial.as_ref().is_some_and(|trial| trial.problem.is_none());
        let has_problem = status.problem.is_some();
        if status.connected.is_some()
            && !is_trying
            && !has_problem
            && let Some(client) = self.parts.planner.chat()
        {
            let problem = servers::problem_of(&client).await;
            status.problem = problem.map(|problem| problem.to_string());
        }
        Ok(status)
    }

    /// What an operator should know about the connected model. Sends no request: the last question or check shows whether
    /// the endpoint responds.
    pub fn warning(&self) -> Option<Warning> {
        let status = self.status().ok()?;
        let model = status.connected?.model;
        let problem = status.problem.or_else(|| self.outage());
        let (severity, text) = match (problem, status.advice) {
            (Some(problem), _) => (Severity::Warning, format!("{model} is unavailable: {problem}")),
            (None, Some(advice)) => (Severity::Info, format!("{model}: {advice}")),
            (None, None) => return None,
        };
        Some(Warning {
            code: "language_model".to_owned(),
            severity,
            text,
            subject: String::new(),
        })
    }

    /// Why the endpoint in use did not respond last.
    fn outage(&self) -> Option<String> {
        let client = self.parts.planner.chat()?;
        let outage = client.outage()?;
        Some(LanguageModelError::of_outage(outage, &client.settings().base_url).to_string())
    }

    /// Programs on this machine that serve language models.
    pub async fn find_local(&self) -> Vec<LocalModelServer> {
        servers::find_local().await
    }

    /// Tries a model with a tool call, then connects it on all nodes. This node uses it when the call returns. A trial that takes
    /// longer than the deadline goes on; the status shows its result.
    ///
    /// # Errors
    /// When the model cannot be used, or the change cannot be written.
    pub async fn connect(
        &self,
        wanted: ConnectLanguageModel,
        deadline: Deadline,
    ) -> Result<(), LanguageModelError> {
        self.check_changeable()?;
        let given = |text: Option<String>| {
            let text = text.map(|text| text.trim().to_owned());
            text.filter(|text| !text.is_empty())
        };
        let wanted = Wanted {
            url: servers::base_url(&wanted.url)?,
            model: given(wanted.model),
            api_key: given(wanted.api_key).map(SecretString::from),
            api: wanted.api,
            extra: wanted.extra.unwrap_or_default(),
        };
        let asked = |reply| LanguageModelMessage::Connect { wanted, reply };
        match self.mailbox.ask(asked, deadline).await {
            Ok(tried) => {
                self.seen.lock().trial = None;
                tried
            }
            Err(AskError::DeadlineExceeded { .. }) => Ok(()),
            Err(AskError::NoReply { .. }) => Err(LanguageModelError::Replaced),
            Err(error) => Err(error.into()),
        }
    }

    /// Disconnects the model on all nodes and deletes its API key. Built-in rules answer questions again.
    ///
    /// # Errors
    /// When the change cannot be written.
    pub async fn disconnect(&self) -> Result<(), LanguageModelError> {
        self.check_changeable()?;
        match self.record()? {
            Some(_) => self.write(None).await,
            None => Ok(()),
        }
    }

    fn check_changeable(&self) -> Result<(), LanguageModelError> {
        if self.parts.from_file.is_some() {
            return Err(LanguageModelError::SetInFile);
        }
        if self.parts.cluster.membership().format() < ClusterFormat::V2 {
            return Err(LanguageModelError::EarlierRelease);
        }
        Ok(())
    }

    /// Tries a model and stores it.
    async fn try_and_store(&self, wanted: Wanted) -> Result<(), LanguageModelError> {
        let Wanted {
            url,
            model,
            api_key,
            api,
            extra,
        } = wanted;
        let former = self.record()?;
        let key = match api_key {
            Some(key) => Some(key),
            // A stored key is sent to no other endpoint.
            None => match former.as_ref().filter(|former| former.url == url.as_str()) {
                Some(former) => self.key(former).await?,
                None => None,
            },
        };
        let model = match model {
            Some(model) => model,
            None => servers::only_model(Service::new(&url, api, key.as_ref())).await?,
        };
        if let Some(trial) = &mut self.seen.lock().trial {
            trial.model = Some(model.clone());
        }
        let client = client(EndpointSettings {
            api_key: key.clone(),
            api,
            extra: extra.clone(),
            ..EndpointSettings::new(url.clone(), &model, trial::WITHIN)
        })?;
        let tried = trial::run(&client).await?;
        // Some servers report it only while the model is loaded.
        let context = context::read(&client).await;
        let record = LanguageModelRecord {
            url: url.into(),
            model,
            has_key: key.is_some(),
            revision: former.map_or(0, |former| former.revision) + 1,
            load_ms: tried.load.as_millis() as u64,
            reply_ms: tried.reply.as_millis() as u64,
            context_tokens: context.map(|context| context.tokens),
            api,
            extra,
        };
        let tried = TriedModel {
            record,
            api_key: key,
            context,
        };
        self.write(Some(tried)).await
    }

    /// Keeps the error of a trial for the status.
    fn trial_failed(&self, error: &LanguageModelError) {
        if let Some(trial) = &mut self.seen.lock().trial {
            trial.problem = Some(Problem::new(error.code(), error.to_string()));
        }
    }

    fn record(&self) -> Result<Option<LanguageModelRecord>, StoreError> {
        tree(&self.parts.store).get(KEY)
    }

    /// Stores the model of all nodes, or that there is none. This node uses it when the call returns, and the others do unless
    /// they are late.
    async fn write(&self, model: Option<TriedModel>) -> Result<(), LanguageModelError> {
        let name = SecretName::new(KEY_SECRET)?;
        let tree = tree(&self.parts.store);
        let (batch, model) = match model {
            Some(TriedModel {
                record,
                api_key,
                context,
            }) => {
                let client = self.client_of(&record, api_key.clone())?;
                let mut batch = match api_key {
                    Some(key) => self.parts.vault.seal(name, key).await?,
                    None => self.parts.vault.forget(&name),
                };
                tree.put_into(&mut batch, KEY, &record)?;
                let model = ConnectedModel {
                    record,
                    client,
                    context,
                };
                (batch, Some(model))
            }
            None => {
                let mut batch = self.parts.vault.forget(&name);
                tree.remove_into(&mut batch, KEY);
                (batch, None)
            }
        };
        let written = self
            .parts
            .store
            .write_records(batch, Deadline::within(WRITE_WITHIN));
        written.await?;
        let used = |reply| LanguageModelMessage::Use { model, reply };
        let used = self.mailbox.ask(used, Deadline::within(WRITE_WITHIN));
        if let Err(error) = used.await {
            tracing::warn!(%error, "the language model was changed, but this node does not use the change yet");
        }
        tree.show_everywhere().await;
        Ok(())
    }

    async fn key(&self, record: &LanguageModelRecord) -> Result<Option<SecretString>, LanguageModelError> {
        if !record.has_key {
            return Ok(None);
        }
        let template = SecretTemplate::new(format!("${{secret:{KEY_SECRET}}}"))?;
        let deadline = Deadline::within(WRITE_WITHIN);
        Ok(Some(
            self.parts
                .vault
                .resolve_for(&template, SECRET_USER, deadline)
                .await?,
        ))
    }

    /// A client for the connected model, with time to load it: some servers unload an idle model, and stop loading it when the
    /// request ends.
    fn client_of(
        &self,
        record: &LanguageModelRecord,
        api_key: Option<SecretString>,
    ) -> Result<Arc<ChatClient>, LanguageModelError> {
        let load = Duration::from_millis(record.load_ms).min(trial::WITHIN);
        let timeout = self.parts.timeout.max(load * 2);
        let client = client(EndpointSettings {
            api_key,
            api: record.api,
            extra: record.extra.clone(),
            ..EndpointSettings::new(servers::base_url(&record.url)?, &record.model, timeout)
        })?;
        if let Some(tokens) = record.context_tokens {
            client.set_context_tokens(tokens);
        }
        Ok(client)
    }
}

fn client(settings: EndpointSettings) -> Result<Arc<ChatClient>, LanguageModelError> {
    ChatClient::new(settings).map_err(|error| LanguageModelError::HttpClient(error.to_string()))
}
