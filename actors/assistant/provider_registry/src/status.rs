//! What administrators and operators see of the language models.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_multimodal::endpoint::usage::{EndpointTotals, Prices};
use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::language_model::{LanguageModel, LanguageModelStatus, ModelPrices};
use troupe_providers::ChatClient;

use crate::record::LanguageModelRecord;
use crate::{LanguageModelError, LanguageModelHandle, ModelFindings, context, servers};

/// A simple answer that takes longer deserves a hint.
const REPLY_SLOW: Duration = Duration::from_secs(20);

impl LanguageModelHandle {
    /// The connected models, and where others are found. Sends no request: the last question or check shows whether an endpoint
    /// responds.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn status(&self) -> Result<LanguageModelStatus, LanguageModelError> {
        let list = self.list()?;
        let seen = self.seen.lock();
        let from_file = self.parts.from_file.iter().map(|client| LanguageModel {
            is_from_file: true,
            ..seen.describe(&record_of(client), Some(client))
        });
        let stored = self.stored(&list).into_iter();
        let stored = stored.map(|(_, record)| seen.describe(record, seen.client_of(record)));
        let models: Vec<LanguageModel> = from_file.chain(stored).collect();
        let status = LanguageModelStatus {
            connected: None,
            problem: None,
            advice: None,
            models,
            fallback: list.settings.fallback,
            instructions: list.settings.instructions,
            trial: seen.trial.clone(),
            providers: servers::providers(),
        };
        Ok(with_default(status))
    }

    /// As [`status`](Self::status), after a short request to the endpoint of each model.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn checked_status(&self) -> Result<LanguageModelStatus, LanguageModelError> {
        let mut clients = self.parts.connected.all().all;
        if self
            .seen
            .lock()
            .trial
            .as_ref()
            .is_some_and(|trial| trial.problem.is_none())
        {
            clients.clear(); // clients poll during a trial
        }
        let problems = join_all(clients.iter().map(|client| servers::problem_of(client))).await;
        let mut status = self.status()?;
        for (client, problem) in clients.iter().zip(problems) {
            let model = status.models.iter_mut().find(|model| model.name == client.name());
            if let Some((model, problem)) = model.zip(problem) {
                model.problem = Some(problem.to_string());
            }
        }
        Ok(with_default(status))
    }

    /// What an operator should know about each model.
    pub fn warnings(&self) -> Vec<Warning> {
        let warning = |model: LanguageModel| {
            let name = model.name;
            let (severity, title, reason) = match (model.problem, model.advice) {
                (Some(problem), _) => (Severity::Warning, format!("{name} is unavailable"), problem),
                (None, Some(advice)) => (Severity::Info, name, advice),
                (None, None) => return None,
            };
            Some(
                Warning::new(WarningCode::LanguageModel, WarningScope::Server, title, reason)
                    .with_title_in_text()
                    .with_severity(severity)
                    .with_remedy(Remedy::new(
                        RemedyAction::OpenLanguageModels,
                        "Check the model",
                        "see `troupe llm list`",
                    )),
            )
        };
        let models = self.status().map(|status| status.models).unwrap_or_default();
        models.into_iter().filter_map(warning).collect()
    }

    /// The requests to all models since the start of the node, including removed models; nothing while no model is connected.
    pub fn totals(&self) -> Option<EndpointTotals> {
        let seen = self.seen.lock();
        let totals = seen.used.iter().map(|used| used.client.totals());
        totals.reduce(sum).map(|totals| sum(totals, seen.retired))
    }
}

pub(super) fn sum(one: EndpointTotals, other: EndpointTotals) -> EndpointTotals {
    EndpointTotals {
        answered: one.answered + other.answered,
        failed: one.failed + other.failed,
        retries: one.retries + other.retries,
        input_tokens: one.input_tokens.saturating_add(other.input_tokens),
        cached_input_tokens: one.cached_input_tokens.saturating_add(other.cached_input_tokens),
        output_tokens: one.output_tokens.saturating_add(other.output_tokens),
        cost: one.cost + other.cost,
    }
}

/// Repeats the default model in the fields `connected`, `problem` and `advice`.
fn with_default(status: LanguageModelStatus) -> LanguageModelStatus {
    let default = status.models.first();
    LanguageModelStatus {
        connected: default.cloned(),
        problem: default.and_then(|model| model.problem.clone()),
        advice: default.and_then(|model| model.advice.clone()),
        ..status
    }
}

/// The model of the configuration file, as if it were stored.
fn record_of(client: &ChatClient) -> LanguageModelRecord {
    let settings = client.settings();
    let Prices {
        input,
        cached_input,
        output,
    } = settings.prices;
    LanguageModelRecord {
        url: settings.base_url.to_string(),
        model: settings.model.clone(),
        has_key: settings.api_key.is_some(),
        api: settings.api,
        extra: settings.extra.clone(),
        prices: (input + output > 0.0).then_some(ModelPrices {
            input,
            cached_input,
            output,
        }),
        ..LanguageModelRecord::default()
    }
}

impl ModelFindings {
    fn client_of(&self, record: &LanguageModelRecord) -> Option<&Arc<ChatClient>> {
        let used = self.used.iter().find(|used| used.record.as_ref() == Some(record));
        used.map(|used| &used.client)
    }

    fn describe(&self, record: &LanguageModelRecord, client: Option<&Arc<ChatClient>>) -> LanguageModel {
        let name = record.name();
        let outage = client.and_then(|client| {
            let error = LanguageModelError::of_outage(client.outage()?, &client.settings().base_url);
            Some(error.to_string())
        });
        let context_tokens = match client {
            Some(client) => client.context_tokens(),
            None => record.context_override.or(record.context_tokens),
        };
        let used = self.used.iter().find(|used| used.client.name() == name);
        let server = used.and_then(|used| used.context).map(|context| context.server);
        let reported = context_tokens.filter(|tokens| record.context_override != Some(*tokens));
        let short = reported.and_then(|tokens| context::advice(tokens, server.unwrap_or_default()));
        let slow = (record.reply_ms > REPLY_SLOW.as_millis() as u64).then(|| {
            let seconds = record.reply_ms / 1_000;
            format!("A simple answer took {seconds} s. Choose a smaller model.")
        });
        LanguageModel {
            name: name.to_owned(),
            url: record.url.clone(),
            model: record.model.clone(),
            has_key: record.has_key,
            api_key_secret: record.key_reference(),
            header_names: record.headers.keys().cloned().collect(),
            is_from_file: false,
            context_tokens,
            context_override: record.context_override,
            api: record.api,
            extra: Some(record.extra.clone()).filter(|extra| !extra.is_empty()),
            prices: record.prices,
            problem: self.problems.get(name).cloned().or(outage),
            advice: short.or(slow),
        }
    }
}
