//! `troupe model`: the models that nodes on this machine use. A running node lists its own models; without one, the settings of the
//! command name the folders. Only `install` concerns all nodes of a cluster.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal, Write as _},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::{Args, Subcommand};
use serde_json::json;
use troupe_client::Target;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, Table};
use troupe_config as config;
use troupe_config::{Config, Flags};
use troupe_multimodal::models::{FetchError, Models};
use troupe_protocol::{
    cluster::NodeName,
    error::Coded,
    model::{ClusterModels, FeatureState, FetchStep, ModelFeature, ModelInfo, ModelShelf, NodeModels},
};

use crate::tree;

const MB: f64 = 1_000_000.0;
/// How long the list waits for the running node.
const NODE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Subcommand)]
pub enum ModelCommand {
    /// List the models, their purpose, and whether they are installed.
    #[command(alias = "ls")]
    List(ModelArgs),
    /// Download the standard set of models, or one model, to this machine. An interrupted download continues where it stopped.
    ///
    /// Each file comes from Hugging Face, GitHub, ModelScope or its publisher's own site, and is checked against a SHA-256
    /// digest. `troupe model list` names the authors, the third parties that converted models, and the licences.
    ///
    /// On a machine without internet access, set `models.mirror_url` to a mirror, or copy the model folder from another
    /// machine and name it in `TROUPE_MODELS`.
    ///
    /// A node loads a model at its first use, and frees the memory after five idle minutes.
    Fetch {
        /// Model to download [default: the missing models that are not optional].
        name: Option<String>,
        #[command(flatten)]
        args: ModelArgs,
    },
    /// Have the nodes of a running cluster download and load the models of a feature, as the button in the web UI does.
    ///
    /// Each node downloads what it lacks, from the sources of `troupe model fetch`. The command fails if a node is left
    /// without the models, and names that node. A node without a model, such as one that joins later, uses that of another node.
    Install {
        /// speech, search (for tools), documents (search, and the best passage), images, or chat (speech and documents).
        #[arg(default_value_t = ModelFeature::Chat, value_parser = parse_feature)]
        feature: ModelFeature,
        /// Only the node with this name, or the nodes with this label [default: all nodes].
        #[arg(long, value_name = "NODE|LABEL")]
        on: Option<String>,
    },
}

fn parse_feature(text: &str) -> Result<ModelFeature, String> {
    let choices = "must be speech, search, documents, images or chat";
    text.parse().map_err(|_| choices.to_owned())
}

#[derive(Debug, Args)]
pub struct ModelArgs {
    /// Settings file [default: ./cluster.toml, if present].
    #[arg(long, env = "TROUPE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
}

pub async fn run(target: &Target, command: ModelCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        ModelCommand::List(args) => list(target, &settings(target, args)?, output).await,
        ModelCommand::Fetch { name, args } => fetch(&models(&settings(target, args)?)?, name, output).await,
        ModelCommand::Install { feature, on } => install(&Client::find(target)?, feature, on, output).await,
    }
}

fn settings(target: &Target, args: ModelArgs) -> Result<Config, CliError> {
    let (target, config) = super::owner::enter(target, args.config)?;
    let flags = Flags {
        config,
        data: target.data,
        ..Flags::default()
    };
    config::load(&flags, config::environment()).map_err(CliError::usage)
}

fn models(config: &Config) -> Result<Models, CliError> {
    Ok(tree::models(config, &config.data_dir().map_err(CliError::usage)?))
}

async fn list(target: &Target, config: &Config, output: Output) -> Result<ExitCode, CliError> {
    let own = models(config)?.list().map_err(failed)?;
    let folder = own.folder.clone();
    let shelf = shelf_of_node(target, config, output).await.unwrap_or(own);
    output.show(json!(shelf), |shelf| describe(shelf, &folder))?;
    Ok(ExitCode::SUCCESS)
}

/// The models of the running node, whose settings and environment variables may differ from those of this command.
async fn shelf_of_node(target: &Target, config: &Config, output: Output) -> Option<ModelShelf> {
    let mut target = target.clone();
    // The key in the data folder of the settings is not for a node that the flags name.
    if target.node.is_none() && !config.node.data.is_empty() {
        target.data = Some(PathBuf::from(&config.node.data));
    }
    let reason = match tokio::time::timeout(NODE_TIMEOUT, ask_node(&target)).await {
        Ok(Ok(shelf)) => return Some(shelf),
        Ok(Err(CliError::NoNode(_))) if target.node.is_none() => return None,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "the node did not respond in time".to_owned(),
    };
    output.note(&format!(
        "cannot list the models of the running node ({reason}); the list shows the models that this command \
         finds"
    ));
    None
}

/// The models of the node at this target, as the node lists them.
pub async fn ask_node(target: &Target) -> Result<ModelShelf, CliError> {
    let client = Client::find(target)?;
    let shelf = client.get(&["models"], &[]).await?;
    serde_json::from_value(shelf).map_err(|error| CliError::unknown_format(&error))
}

/// The list, and the folder into which this command downloads.
fn describe(shelf: ModelShelf, folder: &str) -> String {
    let mut table = Table::new(&["model", "installed", "size", "licence", "purpose", "publisher"]);
    for model in shelf.models {
        let size = format!("{:.1} MB", model.size_bytes as f64 / MB);
        let here = match model.is_present {
            true => "yes",
            false if model.on_request => "no (optional)",
            false => "no",
        };
        table.row([
            model.name,
            here.to_owned(),
            size,
            model.licence,
            model.purpose,
            model.publisher,
        ]);
    }
    format!(
        "{table}\n`troupe model fetch` downloads missing models to {folder}; `troupe model fetch NAME` \
         downloads an optional one. In a cluster, a node also uses the models of the others"
    )
}

async fn fetch(models: &Models, name: Option<String>, output: Output) -> Result<ExitCode, CliError> {
    let names: Vec<String> = match name {
        Some(name) => vec![name],
        None => {
            let missing = |model: ModelInfo| (!model.is_present && !model.on_request).then_some(model.name);
            let shelf = models.list().map_err(failed)?;
            shelf.models.into_iter().filter_map(missing).collect()
        }
    };
    let mut failures = Vec::new();
    for name in &names {
        let mut progress = Progress::new(output);
        let fetched = models.fetch(name, &mut |step| progress.tell(&step)).await;
        progress.end();
        match fetched {
            Ok(_) => output.note(&format!("{name}: installed")),
            Err(error) => failures.push((name, error)),
        }
    }
    if !failures.is_empty() {
        let (name, first) = failures.remove(0);
        for (name, error) in failures {
            output.note(&format!("{name} is not installed: {}", failed(error)));
        }
        output.note(&format!("{name} is not installed:"));
        return Err(failed(first));
    }
    output.show(json!(models.list().map_err(failed)?), |shelf: ModelShelf| {
        let folder = shelf.folder;
        if names.is_empty() {
            "All models are installed.".to_owned()
        } else {
            format!("Models are in {folder}. A running node uses them without a restart.")
        }
    })?;
    Ok(ExitCode::SUCCESS)
}

async fn install(
    client: &Client,
    feature: ModelFeature,
    on: Option<String>,
    output: Output,
) -> Result<ExitCode, CliError> {
    let mut nodes: BTreeMap<NodeName, NodeModels> = BTreeMap::new();
    let mut progress = Progress::new(output);
    let receive = |node: NodeModels| {
        nodes.insert(node.name.clone(), node);
        let states: Vec<String> = nodes.values().map(describe_progress).collect();
        progress.show(&states.join(", "));
    };
    let mut query = vec![("feature", feature.to_string())];
    query.extend(on.map(|on| ("on", on)));
    let installed = client
        .post_for_lines(&["cluster", "models"], &query, receive)
        .await;
    progress.end();
    installed?;
    let nodes: Vec<NodeModels> = nodes.into_values().collect();
    let is_complete = nodes.iter().all(|node| node.status.state == FeatureState::Ready);
    output.show(json!(ClusterModels { nodes }), |cluster: ClusterModels| {
        let lines: Vec<String> = cluster.nodes.iter().map(describe_result).collect();
        lines.join("\n")
    })?;
    Ok(if is_complete {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn describe_progress(node: &NodeModels) -> String {
    let NodeModels { name, status, .. } = node;
    match status.state {
        FeatureState::Downloading => {
            let percent = status.received_bytes * 100 / status.size_bytes.max(1);
            format!("{name}: {percent} %")
        }
        FeatureState::Loading => format!("{name}: loading"),
        FeatureState::Ready => format!("{name}: installed"),
        _ => format!("{name}: failed"),
    }
}

fn describe_result(node: &NodeModels) -> String {
    match &node.status.detail {
        Some(detail) => format!("{}: {detail}", node.name),
        None => describe_progress(node),
    }
}

/// A line on a terminal that is overwritten.
struct Progress {
    is_shown: bool,
    is_begun: bool,
}

impl Progress {
    fn new(output: Output) -> Self {
        Self {
            is_shown: !output.json && io::stderr().is_terminal(),
            is_begun: false,
        }
    }

    fn tell(&mut self, step: &FetchStep) {
        let FetchStep::Fetching {
            path,
            bytes,
            size_bytes,
        } = step
        else {
            return;
        };
        let of = size_bytes.map_or_else(String::new, |size| format!(" of {:.1}", size as f64 / MB));
        self.show(&format!("{path}: {:.1}{of} MB", *bytes as f64 / MB));
    }

    fn show(&mut self, text: &str) {
        if self.is_shown {
            let _ = write!(io::stderr().lock(), "\r\x1b[K{text}");
            self.is_begun = true;
        }
    }

    fn end(&self) {
        if self.is_begun {
            let _ = write!(io::stderr().lock(), "\r\x1b[K");
        }
    }
}

fn failed(error: FetchError) -> CliError {
    CliError::Failed(format!("{}: {error}", error.code()))
}
