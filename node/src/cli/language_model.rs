//! `troupe llm …`: the language model of all nodes.

use std::{
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::{Args, Subcommand};
use serde_json::Value;
use troupe_protocol::language_model::{ConnectLanguageModel, LanguageModelStatus, LocalModelServer};

use super::{client::Client, error::CliError, output::Output};

/// Interval at which the state of the model is polled.
const LOADED_POLL: Duration = Duration::from_secs(2);

#[derive(Debug, Subcommand)]
pub enum LanguageModelCommand {
    /// Connect all nodes to a language model. Without a URL, Troupe looks for a model server on the node's machine.
    Connect(ConnectModelArgs),
    /// Show the connected language model.
    Show,
    /// Find model servers on the node's machine: Ollama, LM Studio, llama.cpp and vLLM.
    Find,
    /// Disconnect the language model and delete its API key. Built-in rules then answer questions.
    Disconnect,
}

#[derive(Debug, Args)]
pub struct ConnectModelArgs {
    /// Provider, or base URL of an OpenAI-compatible endpoint, such as http://127.0.0.1:11434/v1. Providers: ollama,
    /// lmstudio, llamacpp, vllm, openai, anthropic, google, mistral, groq, openrouter, deepseek, together, xai.
    url: Option<String>,
    /// Name of the model. Optional if the endpoint offers only one model.
    #[arg(long, short)]
    model: Option<String>,
    /// File with the API key [default: a prompt, if the provider requires a key].
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

pub async fn run(
    client: &Client,
    command: LanguageModelCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    match command {
        LanguageModelCommand::Connect(args) => {
            let wanted = wanted(client, args).await?;
            output.note("testing the language model with a tool call …");
            let answer = client.put(&["language-model"], &wanted).await?;
            let connected = loaded(client, answer, output).await?;
            output.note("the test has passed; the model is connected:");
            output.show(connected, |status: LanguageModelStatus| in_words(&status))?;
        }
        LanguageModelCommand::Show => {
            let status = client.get(&["language-model"], &[]).await?;
            output.show(status, |status: LanguageModelStatus| in_words(&status))?;
        }
        LanguageModelCommand::Find => {
            let found = client.get(&["language-model", "local"], &[]).await?;
            output.show(found, |found: Vec<LocalModelServer>| found_in_words(&found))?;
        }
        LanguageModelCommand::Disconnect => {
            let answer = client.delete(&["language-model"]).await?;
            output.show(answer, |_: Value| {
                "disconnected; built-in rules answer questions".to_owned()
            })?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Waits for a model that takes longer to load than the node may take to respond.
async fn loaded(client: &Client, mut answer: Value, output: Output) -> Result<Value, CliError> {
    let mut is_told = false;
    loop {
        let status = serde_json::from_value::<LanguageModelStatus>(answer.clone());
        let Some(trial) = status.ok().and_then(|status| status.trial) else {
            return Ok(answer);
        };
        if let Some(problem) = trial.problem {
            return Err(CliError::Problem(Box::new(problem)));
        }
        if !is_told {
            output.note("the model is still loading; this may take minutes …");
            is_told = true;
        }
        tokio::time::sleep(LOADED_POLL).await;
        answer = client.get(&["language-model"], &[]).await?;
    }
}

async fn wanted(client: &Client, args: ConnectModelArgs) -> Result<ConnectLanguageModel, CliError> {
    let url = match args.url {
        Some(url) => url,
        None => local_url(client).await?,
    };
    Ok(ConnectLanguageModel {
        api: None,
        extra: None,
        api_key: match &args.key_file {
            Some(file) => Some(read_key(file)?),
            None if needs_key(client, &url).await? && io::stdin().is_terminal() => Some(ask_key()?),
            None => None,
        },
        url,
        model: args.model,
    })
}

/// The only model server on the node's machine.
async fn local_url(client: &Client) -> Result<String, CliError> {
    let found = client.get(&["language-model", "local"], &[]).await?;
    let mut found: Vec<LocalModelServer> = serde_json::from_value(found).unwrap_or_default();
    match found.len() {
        1 => Ok(found.remove(0).url),
        0 => Err(CliError::Failed(format!(
            "{}. Add a URL or provider to the command; see `troupe llm connect --help`",
            found_in_words(&found)
        ))),
        _ => Err(CliError::Usage(format!(
            "found several model servers; add one of these URLs to the command:\n{}",
            found_in_words(&found)
        ))),
    }
}

/// Services on the internet need a key, unless it is stored already.
async fn needs_key(client: &Client, url: &str) -> Result<bool, CliError> {
    let status = client.get(&["language-model"], &[]).await?;
    let Ok(status) = serde_json::from_value::<LanguageModelStatus>(status) else {
        return Ok(false);
    };
    let mut providers = status.providers.iter();
    let provider = providers.find(|provider| provider.name.eq_ignore_ascii_case(url) || provider.url == url);
    let has_key = |provider_url: &str| {
        let connected = status.connected.as_ref();
        connected.is_some_and(|model| model.has_key && model.url.trim_end_matches('/') == provider_url)
    };
    Ok(provider.is_some_and(|provider| !has_key(&provider.url)))
}

fn ask_key() -> Result<String, CliError> {
    rpassword::prompt_password("API key (not shown): ")
        .map_err(|error| CliError::Failed(format!("cannot read the API key: {error}")))
}

fn read_key(file: &Path) -> Result<String, CliError> {
    let key = std::fs::read_to_string(file)
        .map_err(|error| CliError::Failed(format!("cannot read {}: {error}", file.display())))?;
    match key.trim() {
        "" => Err(CliError::Usage(format!(
            "{} (--key-file) is empty; write the API key to this file",
            file.display()
        ))),
        key => Ok(key.to_owned()),
    }
}

fn in_words(status: &LanguageModelStatus) -> String {
    let Some(model) = &status.connected else {
        return "no language model; built-in rules answer questions. Connect a model with \"troupe llm connect\""
            .to_owned();
    };
    let mut text = format!("{} at {}", model.model, model.url);
    if model.is_from_file {
        text.push_str(" (set in the node's configuration file)");
    }
    if let Some(tokens) = model.context_tokens {
        text.push_str(&format!(", context {tokens} tokens"));
    }
    if let Some(problem) = &status.problem {
        text.push_str(&format!("\nunavailable: {problem}"));
    }
    if let Some(advice) = &status.advice {
        text.push_str(&format!("\n{advice}"));
    }
    text
}

fn found_in_words(found: &[LocalModelServer]) -> String {
    if found.is_empty() {
        return "no model server found at the default ports of Ollama, LM Studio, llama.cpp and vLLM"
            .to_owned();
    }
    let line = |server: &LocalModelServer| {
        let models = match server.models.as_slice() {
            [] => "no model installed".to_owned(),
            models => models.join(", "),
        };
        format!("{}  {}: {models}", server.url, server.program)
    };
    found.iter().map(line).collect::<Vec<_>>().join("\n")
}
