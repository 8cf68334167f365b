//! `troupe llm …`: the language models of all nodes.

use std::{
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::{Args, Subcommand};
use serde_json::{Map, Value};
use troupe_protocol::{
    access::SecretName,
    api::Page,
    language_model::{
        ConnectLanguageModel, LanguageModel, LanguageModelPatch, LanguageModelStatus, LocalModelServer,
        ModelApi, ModelChoice, ModelPrices,
    },
};

use crate::change::{ChangeArgs, note_replaced};
use crate::client::Client;
use crate::error::CliError;
use crate::header_option::header_value;
use crate::output::Output;

/// Interval at which the state of the model is polled.
const LOADED_POLL: Duration = Duration::from_secs(2);

const CREDENTIALS: &str = "Credentials";
const PRICES: &str = "Prices";
const REQUESTS: &str = "Requests";

#[derive(Debug, Subcommand)]
pub enum LanguageModelCommand {
    /// Connect all nodes to a language model, in place of the default model.
    ///
    /// Without a URL, Troupe looks for a model server on the node's machine. Troupe tests the model with a tool call
    /// before it saves the settings, and stores the API key encrypted.
    Connect(ConnectModelArgs),
    /// Connect a further language model, or replace the model of the same name.
    ///
    /// To change a model, repeat all its options. A cluster can have 100 models.
    ///
    /// For short-lived tokens, name a command under `[secrets.NAME]` in cluster.toml, and pass `--key-secret NAME:token`.
    ///
    /// Azure: the command is `az account get-access-token --resource https://cognitiveservices.azure.com --query
    /// accessToken -o tsv`.
    ///
    /// Bedrock: the URL is `https://bedrock-runtime.REGION.amazonaws.com/openai/v1`, and the command is `python3 -c "from
    /// aws_bedrock_token_generator import provide_token; print(provide_token())"`, which needs the package
    /// aws-bedrock-token-generator and `AWS_REGION`. A long-term API key needs only --key-file. For Claude, use
    /// `https://bedrock-mantle.REGION.api.aws/anthropic/v1` with `--api anthropic`.
    Add(ConnectModelArgs),
    /// Choose the default model, the fallback model, or the instructions for all conversations.
    Set(SetModelsArgs),
    /// List the names of the language models that you can choose.
    #[command(alias = "ls")]
    List,
    /// Show the connected language models with their settings. For administrators.
    Show,
    /// Find model servers on the node's machine: Ollama, LM Studio, llama.cpp and vLLM.
    Find,
    /// Disconnect one language model and delete its API key.
    ///
    /// Its conversations continue with the default model. If it was the default, the fallback or another model takes its place.
    Remove {
        /// Name of the model, as in `troupe llm list`.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Disconnect all language models and delete their API keys. The phrasebook then answers questions.
    Disconnect(ChangeArgs),
}

#[derive(Debug, Args)]
pub struct ConnectModelArgs {
    /// Provider, or base URL of an OpenAI-compatible endpoint, such as http://127.0.0.1:11434/v1. Providers: ollama,
    /// lmstudio, llamacpp, vllm, openai, anthropic, google, mistral, groq, openrouter, deepseek, together, xai.
    url: Option<String>,
    /// Name of the model. Without it, the command takes the only model of the endpoint, or lists its models.
    #[arg(long, short)]
    model: Option<String>,
    /// Name by which people choose the model [default: the name in --model].
    #[arg(long)]
    name: Option<String>,
    /// File with the API key [default: the key of a connected model at the same URL; else a prompt, if the provider
    /// requires a key].
    #[arg(long, value_name = "FILE", help_heading = CREDENTIALS)]
    key_file: Option<PathBuf>,
    /// Secret from which the nodes read the API key for each request, such as vertex:token.
    ///
    /// After HTTP 401 or 403, the node reads the secret again and repeats the request once. With --api gemini, --api
    /// anthropic or Azure's api-version, the value goes into the header for API keys; send a token with --header instead.
    #[arg(long, value_name = "NAME", conflicts_with = "key_file", help_heading = CREDENTIALS)]
    key_secret: Option<SecretName>,
    /// Further header, whose value refers to a secret: 'Authorization: Bearer ${secret:NAME}'. Can be repeated [default:
    /// the headers of a connected model at the same URL].
    #[arg(long, value_name = "NAME=VALUE", value_parser = header_value, help_heading = CREDENTIALS)]
    header: Vec<(String, String)>,
    /// Send no further headers.
    #[arg(long, conflicts_with = "header", help_heading = CREDENTIALS)]
    no_headers: bool,
    /// Price of a million input tokens, in any currency.
    ///
    /// Tokens that the provider writes to its prompt cache cost 1.25 times as much. Failed and retried requests count
    /// too. If the endpoint reports no tokens, four bytes count as one token.
    #[arg(long, value_name = "PRICE", requires = "output_price", value_parser = price, help_heading = PRICES)]
    input_price: Option<f64>,
    /// Price of a million input tokens from the provider's prompt cache [default: --input-price].
    #[arg(long, value_name = "PRICE", requires = "input_price", value_parser = price, help_heading = PRICES)]
    cached_input_price: Option<f64>,
    /// Price of a million output tokens.
    #[arg(long, value_name = "PRICE", requires = "input_price", value_parser = price, help_heading = PRICES)]
    output_price: Option<f64>,
    /// Context length, at least 1000 [default: the length that the endpoint reports, or 128000].
    #[arg(long, value_name = "TOKENS", help_heading = REQUESTS)]
    context: Option<u32>,
    /// API of the endpoint: chat_completions, responses, anthropic or gemini [default: that of the provider].
    ///
    /// OpenAI and Azure's /openai/v1 use responses, Anthropic uses anthropic, and Google uses gemini. All other endpoints
    /// use chat_completions, including Azure's /openai/deployments/DEPLOYMENT?api-version=VERSION.
    #[arg(long, value_parser = api, help_heading = REQUESTS)]
    api: Option<ModelApi>,
    /// Members that are added to each request, such as '{"reasoning_effort": "low"}'; null removes a member.
    ///
    /// Use the provider's own terms, such as '{"reasoning": {"effort": "low"}}' for OpenAI. Each member replaces Troupe's
    /// member of that name. The value is stored unencrypted.
    #[arg(long, value_name = "JSON", value_parser = object, help_heading = REQUESTS)]
    extra: Option<Map<String, Value>>,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub struct SetModelsArgs {
    /// Model that answers unless a person chooses another one.
    #[arg(long, value_name = "NAME")]
    default: Option<String>,
    /// Model that answers when another model fails; '' for none.
    #[arg(long, value_name = "NAME")]
    fallback: Option<String>,
    /// Instructions that the models follow in all conversations; '' removes the instructions.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    instructions: Option<String>,
}

fn api(text: &str) -> Result<ModelApi, &'static str> {
    text.parse()
        .map_err(|_| "expected chat_completions, responses, anthropic or gemini")
}

fn object(text: &str) -> Result<Map<String, Value>, String> {
    serde_json::from_str(text).map_err(|error| format!("expected a JSON object ({error})"))
}

fn price(text: &str) -> Result<f64, &'static str> {
    let price = text.parse().ok().filter(|price: &f64| price.is_finite());
    price.ok_or("expected a number, such as 0.25")
}

pub async fn run(
    client: &Client,
    command: LanguageModelCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    let show = |status: Value| output.show(status, |status: LanguageModelStatus| describe(&status));
    let is_added = matches!(command, LanguageModelCommand::Add(_));
    match command {
        LanguageModelCommand::Connect(args) | LanguageModelCommand::Add(args) => {
            let wanted = wanted(client, args).await?;
            let before = client.get(&["language-model"], &[]).await?;
            output.note("testing the language model with a tool call …");
            let answer = if is_added {
                client.post(&["language-models"], &wanted).await?
            } else {
                client.put(&["language-model"], &wanted).await?
            };
            let connected = loaded(client, answer, output).await?;
            note_replaced_models(&before, &connected, output);
            output.note("the test has passed; the model is connected:");
            show(connected)?;
        }
        LanguageModelCommand::Set(args) => {
            let patch = LanguageModelPatch {
                default: args.default,
                fallback: args
                    .fallback
                    .map(|name| Some(name).filter(|name| !name.is_empty())),
                instructions: args.instructions,
            };
            show(client.patch(&["language-model"], &patch).await?)?;
        }
        LanguageModelCommand::List => {
            let models = client.get(&["language-models"], &[]).await?;
            output.show(models, |page: Page<ModelChoice>| describe_choices(&page.items))?;
        }
        LanguageModelCommand::Show => show(client.get(&["language-model"], &[]).await?)?,
        LanguageModelCommand::Find => {
            let found = client.get(&["language-model", "local"], &[]).await?;
            output.show(found, |found: Vec<LocalModelServer>| describe_found(&found))?;
        }
        LanguageModelCommand::Remove { name, change } => {
            let done = format!("removed {name}");
            client
                .remove(&["language-models", &name], change, output, &done)
                .await?;
        }
        LanguageModelCommand::Disconnect(change) => {
            let done = "disconnected; the phrasebook answers questions";
            client.remove(&["language-model"], change, output, done).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn note_replaced_models(before: &Value, after: &Value, output: Output) {
    let fields = |model: &Value| serde_json::json!({ "url": model["url"], "model": model["model"] });
    for former in before["models"].as_array().into_iter().flatten() {
        let name = former["name"].as_str().unwrap_or_default();
        let mut models = after["models"].as_array().into_iter().flatten();
        match models.find(|model| model["name"] == name) {
            Some(model) => note_replaced(name, &fields(former), &fields(model), output),
            None => output.note(&format!("this replaces the model {name}")),
        }
    }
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
    let has_headers = !args.header.is_empty();
    let headers = args.header.into_iter().map(|(name, value)| (name, value.into()));
    Ok(ConnectLanguageModel {
        headers: (has_headers || args.no_headers).then(|| headers.collect()),
        name: args.name,
        api: args.api,
        extra: args.extra,
        prices: args
            .input_price
            .zip(args.output_price)
            .map(|(input, output)| ModelPrices {
                input,
                cached_input: args.cached_input_price,
                output,
            }),
        context_override: args.context,
        api_key: match &args.key_file {
            Some(file) => Some(read_key(file)?),
            None if args.key_secret.is_some() => None,
            None if needs_key(client, &url).await? && io::stdin().is_terminal() => Some(ask_key()?),
            None => None,
        },
        api_key_secret: args.key_secret,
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
            describe_found(&found)
        ))),
        _ => Err(CliError::Usage(format!(
            "found several model servers; add one of these URLs to the command:\n{}",
            describe_found(&found)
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
        let mut connected = status.connected.iter().chain(&status.models);
        connected.any(|model| model.has_key && model.url.trim_end_matches('/') == provider_url)
    };
    Ok(provider.is_some_and(|provider| !has_key(&provider.url)))
}

fn ask_key() -> Result<String, CliError> {
    rpassword::prompt_password("API key (not shown): ")
        .map_err(|error| CliError::Failed(format!("cannot read the API key: {error}")))
}

fn read_key(file: &Path) -> Result<String, CliError> {
    let key = troupe_machine::read_text(file)
        .map_err(|error| CliError::Failed(format!("cannot read {}: {error}", file.display())))?;
    match key.trim() {
        "" => Err(CliError::Usage(format!(
            "{} (--key-file) is empty; write the API key to this file",
            file.display()
        ))),
        key => Ok(key.to_owned()),
    }
}

fn describe(status: &LanguageModelStatus) -> String {
    let mut lines: Vec<String> = status.models.iter().map(describe_model).collect();
    if lines.is_empty() {
        lines.push(
            "no language model; the phrasebook answers questions. Connect a model with \"troupe llm connect\""
                .to_owned(),
        );
    }
    if let [default, _, ..] = status.models.as_slice() {
        lines.push(format!("default: {}", default.name));
    }
    lines.extend(status.fallback.iter().map(|name| format!("fallback: {name}")));
    lines.extend(
        status
            .instructions
            .iter()
            .map(|text| format!("instructions: {text}")),
    );
    lines.join("\n")
}

fn describe_model(model: &LanguageModel) -> String {
    let mut text = format!("{} at {}", model.model, model.url);
    if !model.name.is_empty() && model.name != model.model {
        text = format!("{}: {text}", model.name);
    }
    let prices = model.prices.map(
        |ModelPrices {
             input,
             cached_input,
             output,
         }| {
            let cached = cached_input.unwrap_or(input);
            format!(", a million tokens cost {input} (input), {cached} (cached), {output} (output)")
        },
    );
    let details = [
        model
            .is_from_file
            .then(|| " (set in the node's configuration file)".to_owned()),
        model
            .context_tokens
            .map(|tokens| format!(", context {tokens} tokens")),
        model.api.map(|api| format!(", API {api}")),
        model
            .api_key_secret
            .as_ref()
            .map(|name| format!(", key from the secret {name}")),
        (!model.header_names.is_empty()).then(|| format!(", headers {}", model.header_names.join(" "))),
        model
            .extra
            .clone()
            .map(|extra| format!(", extra {}", Value::Object(extra))),
        prices,
        model
            .problem
            .as_ref()
            .map(|problem| format!("\n  unavailable: {problem}")),
        model.advice.as_ref().map(|advice| format!("\n  {advice}")),
    ];
    text.extend(details.into_iter().flatten());
    text
}

fn describe_choices(models: &[ModelChoice]) -> String {
    let line = |model: &ModelChoice| {
        if model.is_default {
            format!("{} (default)", model.name)
        } else {
            model.name.clone()
        }
    };
    match models {
        [] => "no language model; the phrasebook answers questions".to_owned(),
        models => models.iter().map(line).collect::<Vec<_>>().join("\n"),
    }
}

fn describe_found(found: &[LocalModelServer]) -> String {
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
