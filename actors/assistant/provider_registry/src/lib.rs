//! The language models that an administrator connects, for all nodes.
//!
//! The models, the default, the fallback and the instructions are replicated records; API keys are in the vault. Each node follows
//! the records. A model in a node's own configuration file is the default there.
//!
//! # Layout
//! - here: the handle, which connects and disconnects; `status`: what it shows; `meter`: tokens and cost for the limits
//! - `actor`: tries models, and keeps the node on the connected ones
//! - `record`: what is stored; `list`: the changes to it, pure; `storage`: reading and writing; `setup`: many changes as one batch
//! - `references`: keys and headers that are read from secrets for each request
//! - `servers`: where models are found; `trial`: one tool call before a model is stored; `context`: the context length
//! - `error`: why a model was not connected, and what to do

pub mod actor;
mod context;
mod error;
mod list;
mod meter;
mod record;
mod references;
mod servers;
mod setup;
mod status;
mod storage;
#[cfg(test)]
mod tests;
mod trial;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::SecretString;
use troupe_protocol::error::{Coded, Problem};
use troupe_protocol::language_model::{
    ConnectLanguageModel, LanguageModelPatch, LanguageModelTrial, LocalModelServer, ModelPrices,
};

use troupe_cluster::{ClusterHandle, RefreshView};
use troupe_limits::LimitsHandle;
use troupe_multimodal::endpoint::usage::{EndpointTotals, Prices};
use troupe_policy::PolicyHandle;
use troupe_providers::connected::ConnectedModels;
use troupe_providers::models::LanguageModels;
use troupe_providers::sign_in::SignIn;
use troupe_providers::{ChatClient, EndpointSettings, ProviderService};
use troupe_runtime::{ActorPath, AskError, ChildSpec, Deadline, Mailbox, System};
use troupe_secrets::vault::VaultHandle;
use troupe_store::Store;
use troupe_store::replicated::WRITE_TIMEOUT;

pub use error::LanguageModelError;
pub use record::open_trees;
pub use references::secrets_in_use;
pub use setup::ModelsDraft;

use actor::{LanguageModelActor, LanguageModelMessage};
use context::ReadContext;
use list::ModelList;
use record::LanguageModelRecord;

const MAILBOX_MESSAGES_MAX: u32 = 16;
/// Longest wait until a node uses a model that another node has connected.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

/// What the family needs.
pub struct LanguageModelDependencies {
    pub store: Store,
    pub vault: VaultHandle,
    pub cluster: ClusterHandle,
    pub limits: LimitsHandle,
    /// Who a caller is, for the limits.
    pub policy: PolicyHandle,
    /// Answers this node's questions with the models.
    pub connected: Arc<ConnectedModels>,
    /// The model of this node's configuration file.
    pub from_file: Option<Arc<ChatClient>>,
    /// How long an endpoint may be silent.
    pub timeout: Duration,
}

/// Connects and disconnects the language models of all nodes. Cheap to clone.
#[derive(Clone)]
pub struct LanguageModelHandle {
    parts: Arc<LanguageModelDependencies>,
    mailbox: Mailbox<LanguageModelMessage>,
    seen: Arc<Mutex<ModelFindings>>,
}

/// The actor's findings, for the status.
#[derive(Default)]
struct ModelFindings {
    /// The models that this node uses, the default first.
    used: Vec<UsedModel>,
    /// Why stored models cannot be used, by name.
    problems: BTreeMap<String, String>,
    /// The running trial, or the last one if it failed.
    trial: Option<LanguageModelTrial>,
    /// The requests to models that were replaced or removed.
    retired: EndpointTotals,
}

/// A model that is ready for use.
#[derive(Clone)]
struct UsedModel {
    /// Nothing for the model of the configuration file.
    record: Option<LanguageModelRecord>,
    client: Arc<ChatClient>,
    context: Option<ReadContext>,
}

/// A model to try.
struct CandidateModel {
    /// `model` is empty if the endpoint's only model is meant.
    record: LanguageModelRecord,
    api_key: Option<SecretString>,
    /// The request does not mention headers.
    keeps_headers: bool,
    replaces_default: bool,
}

fn refresher(mailbox: Mailbox<LanguageModelMessage>) -> RefreshView {
    Arc::new(move || {
        let mailbox = mailbox.clone();
        Box::pin(async move {
            let deadline = Deadline::within(REFRESH_TIMEOUT);
            let refresh = |reply| LanguageModelMessage::Refresh { tried: None, reply };
            // A node that is late uses the models as soon as it has read the records.
            mailbox.ask(refresh, deadline).await.is_ok()
        })
    })
}

/// The handle, and the actor at `path`.
pub fn actor(
    system: &System,
    path: ActorPath,
    parts: LanguageModelDependencies,
) -> (LanguageModelHandle, ChildSpec) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    parts
        .cluster
        .refresh_with(parts.store.follow(record::TREES), refresher(mailbox.clone()));
    // The first question may come before the actor has read the records.
    parts.connected.connect(LanguageModels {
        all: parts.from_file.iter().cloned().collect(),
        ..LanguageModels::default()
    });
    let from_file = parts.from_file.iter().map(|client| UsedModel {
        record: None,
        client: Arc::clone(client),
        context: None,
    });
    let seen = ModelFindings {
        used: from_file.collect(),
        ..ModelFindings::default()
    };
    let handle = LanguageModelHandle {
        parts: Arc::new(parts),
        mailbox: mailbox.clone(),
        seen: Arc::new(Mutex::new(seen)),
    };
    let of_actor = handle.clone();
    let child = ChildSpec::actor(mailbox, move || LanguageModelActor::new(of_actor.clone()));
    (handle, child)
}

impl LanguageModelHandle {
    /// Programs on this machine that serve language models.
    pub async fn find_local(&self) -> Vec<LocalModelServer> {
        servers::find_local().await
    }

    /// As [`add`](Self::add), in place of the default model.
    ///
    /// # Errors
    /// As there, and when this node's configuration file sets the default.
    pub async fn connect(
        &self,
        wanted: ConnectLanguageModel,
        deadline: Deadline,
    ) -> Result<(), LanguageModelError> {
        self.check_not_in_file()?;
        self.begin_trial(wanted, true, deadline).await
    }

    /// Tries a model, then connects it on all nodes, in place of one with the same name. This node uses it when the call returns. A
    /// trial that takes longer than the deadline goes on; the status shows its result.
    ///
    /// # Errors
    /// When the model cannot be used, or the change cannot be written.
    pub async fn add(
        &self,
        wanted: ConnectLanguageModel,
        deadline: Deadline,
    ) -> Result<(), LanguageModelError> {
        self.begin_trial(wanted, false, deadline).await
    }

    /// Disconnects a model on all nodes and deletes its API key.
    ///
    /// # Errors
    /// When there is no such model, or the change cannot be written.
    pub async fn remove(&self, name: &str) -> Result<(), LanguageModelError> {
        if self.is_in_file(name) {
            return Err(LanguageModelError::SetInFile);
        }
        self.write(|list| list.remove(name).map(|()| None)).await?;
        self.use_stored(None).await;
        Ok(())
    }

    /// Disconnects all models on all nodes and deletes their API keys. The phrasebook answers questions again.
    ///
    /// # Errors
    /// When the change cannot be written.
    pub async fn disconnect(&self) -> Result<(), LanguageModelError> {
        self.check_not_in_file()?;
        let cleared = self.write(|list| {
            list.clear();
            Ok(None)
        });
        cleared.await?;
        self.use_stored(None).await;
        Ok(())
    }

    /// Changes the default, the fallback or the instructions on all nodes.
    ///
    /// # Errors
    /// When a model does not exist, the instructions are too long, or the change cannot be written.
    pub async fn change(&self, patch: &LanguageModelPatch) -> Result<(), LanguageModelError> {
        if patch.default.is_some() {
            self.check_not_in_file()?;
        }
        self.write(|list| list.change(patch).map(|()| None)).await?;
        self.use_stored(None).await;
        Ok(())
    }

    fn check_not_in_file(&self) -> Result<(), LanguageModelError> {
        match self.parts.from_file {
            Some(_) => Err(LanguageModelError::SetInFile),
            None => Ok(()),
        }
    }

    fn is_in_file(&self, name: &str) -> bool {
        self.parts
            .from_file
            .as_ref()
            .is_some_and(|client| client.name() == name)
    }

    /// The stored models that this node uses: the model of the configuration file hides one with the same name.
    fn stored<'a>(&self, list: &'a ModelList) -> Vec<(&'a String, &'a LanguageModelRecord)> {
        let mut records = list.in_order();
        records.retain(|(_, record)| !self.is_in_file(record.name()));
        records
    }

    async fn begin_trial(
        &self,
        mut wanted: ConnectLanguageModel,
        replaces_default: bool,
        deadline: Deadline,
    ) -> Result<(), LanguageModelError> {
        let given = |text: Option<String>| {
            let text = text.map(|text| text.trim().to_owned());
            text.filter(|text| !text.is_empty())
        };
        wanted.name = given(wanted.name);
        list::check(&wanted)?;
        let api_key = given(wanted.api_key).map(SecretString::from);
        if let Some(secret) = &wanted.api_key_secret {
            references::check_reference("api_key_secret", secret)?;
            if api_key.is_some() {
                let detail = "give either `api_key` or `api_key_secret`, not both";
                return Err(LanguageModelError::Invalid(detail.to_owned()));
            }
        }
        let wanted = CandidateModel {
            keeps_headers: wanted.headers.is_none(),
            record: LanguageModelRecord {
                url: servers::base_url(&wanted.url)?.into(),
                model: given(wanted.model).unwrap_or_default(),
                api: wanted.api,
                extra: wanted.extra.unwrap_or_default(),
                name: wanted.name,
                prices: wanted.prices,
                context_override: wanted.context_override,
                key_secret: wanted.api_key_secret.as_ref().map(ToString::to_string),
                headers: references::checked_headers(&wanted.headers.unwrap_or_default())?,
                ..LanguageModelRecord::default()
            },
            api_key,
            replaces_default,
        };
        let wanted = Box::new(wanted);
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

    /// Tries a model and stores it.
    async fn try_and_store(&self, wanted: CandidateModel) -> Result<(), LanguageModelError> {
        let mut record = wanted.record;
        let mut api_key = wanted.api_key;
        if api_key.is_none() && record.key_secret.is_none() {
            api_key = self.keep_key(&mut record).await?;
        }
        if wanted.keeps_headers {
            self.list()?.keep_headers(&mut record)?;
        }
        record.has_key = api_key.is_some() || record.key_secret.is_some();
        let sign_in = self.sign_in(&record);
        if record.model.is_empty() {
            let url = servers::base_url(&record.url)?;
            let mut service = ProviderService::new(&url, record.api, api_key.as_ref());
            service.sign_in = sign_in.as_ref();
            record.model = servers::only_model(service).await?;
        }
        record.name.take_if(|name| *name == record.model);
        if self.is_in_file(record.name()) {
            return Err(LanguageModelError::SetInFile);
        }
        if let Some(trial) = &mut self.seen.lock().trial {
            trial.model = Some(record.model.clone());
        }
        let client = client_within(&record, api_key.clone(), sign_in, trial::TIMEOUT)?;
        let tried = trial::run(&client).await?;
        // Some servers report it only while the model is loaded.
        let context = context::read(&client).await;
        record.load_ms = tried.load.as_millis() as u64;
        record.reply_ms = tried.reply.as_millis() as u64;
        record.makes_structured_calls = client.makes_structured_calls();
        record.context_tokens = context.map(|context| context.tokens);
        let client = self.client_of(&record, api_key.clone())?;
        let stored = Mutex::new(None);
        let written = self.write(|list| {
            let key = list.put(record.clone(), wanted.replaces_default)?;
            *stored.lock() = list.records.get(&key).cloned();
            Ok(api_key.clone().map(|api_key| (key, api_key)))
        });
        written.await?;
        let tried = UsedModel {
            record: stored.into_inner(),
            client,
            context,
        };
        self.use_stored(Some(Box::new(tried))).await;
        Ok(())
    }

    /// The API key of a stored model at the same URL, preferably of the same name. A key is sent to no other endpoint. A reference
    /// to a secret is copied into `wanted` instead.
    async fn keep_key(
        &self,
        wanted: &mut LanguageModelRecord,
    ) -> Result<Option<SecretString>, LanguageModelError> {
        let list = self.list()?;
        let mut records = list.in_order();
        records.retain(|(_, record)| record.has_key && record.url == wanted.url);
        records.sort_by_key(|(_, record)| record.name() != wanted.name());
        match records.first() {
            Some((_, record)) if record.key_reference().is_some() => {
                wanted.key_secret.clone_from(&record.key_secret);
                Ok(None)
            }
            Some((key, record)) => self.api_key(key, record).await.map(Some),
            None => Ok(None),
        }
    }

    /// What brings this node's models up to date with the records that it has applied.
    pub fn refresher(&self) -> RefreshView {
        refresher(self.mailbox.clone())
    }

    /// Keeps the error of a trial for the status.
    fn trial_failed(&self, error: &LanguageModelError) {
        if let Some(trial) = &mut self.seen.lock().trial {
            trial.problem = Some(Problem::new(error.code(), error.to_string()));
        }
    }

    /// This node uses the stored list when the call returns.
    async fn use_stored(&self, tried: Option<Box<UsedModel>>) {
        let refresh = |reply| LanguageModelMessage::Refresh { tried, reply };
        if let Err(error) = self.mailbox.ask(refresh, Deadline::within(WRITE_TIMEOUT)).await {
            tracing::warn!(%error, "the language models were changed, but this node does not use the change yet");
        }
    }

    /// A client for a connected model, with time to load it: some servers unload an idle model, and stop loading it when the
    /// request ends.
    fn client_of(
        &self,
        record: &LanguageModelRecord,
        api_key: Option<SecretString>,
    ) -> Result<Arc<ChatClient>, LanguageModelError> {
        let load = Duration::from_millis(record.load_ms).min(trial::TIMEOUT);
        client_within(
            record,
            api_key,
            self.sign_in(record),
            self.parts.timeout.max(load * 2),
        )
    }
}

fn client_within(
    record: &LanguageModelRecord,
    api_key: Option<SecretString>,
    sign_in: Option<SignIn>,
    timeout: Duration,
) -> Result<Arc<ChatClient>, LanguageModelError> {
    let ModelPrices {
        input,
        cached_input,
        output,
    } = record.prices.unwrap_or_default();
    let settings = EndpointSettings {
        api_key,
        sign_in,
        name: record.name().to_owned(),
        api: record.api,
        extra: record.extra.clone(),
        prices: Prices {
            input,
            cached_input,
            output,
        },
        ..EndpointSettings::new(servers::base_url(&record.url)?, &record.model, timeout)
    };
    let client =
        ChatClient::new(settings).map_err(|error| LanguageModelError::HttpClient(error.to_string()))?;
    if let Some(tokens) = record.context_override.or(record.context_tokens) {
        client.set_context_tokens(tokens);
    }
    if record.makes_structured_calls {
        client.note_structured_calls();
    }
    Ok(client)
}
