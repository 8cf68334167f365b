//! `troupe catalog …`; `install` also has upgrades, and `words` prints the responses.

mod install;
mod words;

pub(super) use install::undo_upgrade;
pub(super) use words::changes;

use std::{io::Read, path::Path, process::ExitCode, time::Duration};

use clap::{Args, Subcommand};
use http::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use troupe_protocol::server::catalog::{
    Catalog, CatalogEntryDetail, InstallRequest, NewCatalog, OFFICIAL_REGISTRY, VersionCheck,
};
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::text::decode_unicode;
use troupe_protocol::text::escaped;

use super::server::read_input;
use crate::access;
use crate::change::note_replaced;
use crate::client::Client;
use crate::error::CliError;
use crate::header_option::header_value;
use crate::output::Output;

/// Longer than the node takes to read a registry, or to install packages.
const SLOW_TIMEOUT: Duration = Duration::from_secs(1_900);
const ENTRIES: &str = "catalog-entries";
const UNPACKED_BYTES_MAX: u64 = 256 * 1024 * 1024;

#[derive(Debug, Subcommand)]
pub enum CatalogCommand {
    /// Add or replace a catalogue. The cluster keeps a copy, and refreshes that of a URL once an hour.
    ///
    /// The command reads a registry for 30 seconds, the latest versions first. The cluster reads the rest in the
    /// background, and calls the catalogue partial until then. To refresh a file, add it again. A cluster can have 32
    /// catalogues beside the built-in one.
    Add {
        /// Name of the catalogue.
        name: String,
        /// URL of an MCP registry, or a file with server.json documents as a list or as JSON lines; `-` reads standard
        /// input [default: the built-in catalogue for the name `builtin`, otherwise the official MCP registry].
        #[arg(value_name = "URL|FILE")]
        source: Option<String>,
        /// HTTP header for the URL, which must refer to a secret; can be repeated.
        #[arg(long = "header", value_name = "NAME=VALUE", value_parser = header_value)]
        headers: Vec<(String, String)>,
    },
    /// List the catalogues.
    #[command(alias = "ls")]
    List,
    /// Read a catalogue again now, and remove the entries that it no longer has.
    Refresh {
        /// Name of the catalogue.
        name: String,
    },
    /// Remove a catalogue. Installed servers stay.
    Remove {
        /// Name of the catalogue.
        name: String,
    },
    /// Search the catalogues for servers, best match first.
    Search {
        /// Words in the name, category, description or tool names of a server [default: list all].
        words: Vec<String>,
        /// Maximum number of entries.
        #[arg(long, default_value_t = 20)]
        limit: u32,
    },
    /// Show an entry: what it runs, and the inputs that it asks for.
    Show(VersionArgs),
    /// Install an entry as a server, and approve the requests for it.
    ///
    /// The server is tested before it is saved. A process runs in a sandbox, and stops after ten minutes without calls.
    /// At a terminal, the command asks for required inputs.
    #[command(alias = "approve")]
    Install(install::InstallArgs),
    /// List installed servers that have a newer version, or whose version is deprecated or deleted.
    ///
    /// A server from a catalogue is compared with its entry. For any other package that npx or uvx runs in the sandbox, the node asks
    /// the registry from which it would install that package. The remaining servers are named as not checked.
    Outdated,
    /// Change the version or the libraries of a server, and show what changes.
    ///
    /// The installed version runs until the new one has passed its test. At a terminal, the command asks before the change.
    ///
    /// The test runs on a copy of the shared home folder, not on those of personal accounts, and cannot change allowed paths. If the
    /// real start fails, the upgrade is taken back, with the home folders. Allowed paths and remote data are never restored.
    ///
    /// Your values, permissions, variables and added arguments stay. If you have changed the command or URL of a catalogue's server in
    /// another way, the upgrade is refused. For a sandboxed package from no catalogue, the upgrade names the new version in the command.
    Upgrade(install::UpgradeArgs),
    /// Ask the administrators to install an entry.
    Request {
        #[command(flatten)]
        entry: EntryArgs,
        /// Why you need the server.
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// List your requests; for administrators, those of all users.
    Requests,
    /// Reject the pending requests for an entry.
    Reject(EntryArgs),
}

#[derive(Debug, Args)]
pub struct EntryArgs {
    /// Name of the entry, such as io.github.user/weather, or its part after the slash if no other entry fits that.
    entry: String,
    /// Catalogue of the entry [default: the only added one that has it, or else the built-in one].
    #[arg(long, value_name = "NAME")]
    catalog: Option<String>,
}

#[derive(Debug, Args)]
pub struct VersionArgs {
    #[command(flatten)]
    entry: EntryArgs,
    /// Version of the entry [default: the latest].
    #[arg(long)]
    version: Option<String>,
    /// Distribution of the server: remote, npm, pypi, mcpb, oci or nuget [default: the first of these that the entry has].
    #[arg(long, value_name = "TYPE")]
    via: Option<String>,
}

impl EntryArgs {
    fn query(&self) -> Vec<(&str, String)> {
        self.catalog
            .iter()
            .map(|name| ("catalog", name.clone()))
            .collect()
    }
}

impl VersionArgs {
    fn query(&self) -> Vec<(&str, String)> {
        let own = [("version", &self.version), ("via", &self.via)].into_iter();
        own.filter_map(|(name, value)| Some((name, value.clone()?)))
            .chain(self.entry.query())
            .collect()
    }

    async fn detail(&self, client: &Client) -> Result<Value, CliError> {
        client.get(&[ENTRIES, &self.entry.entry], &self.query()).await
    }
}

pub async fn run(client: &Client, command: CatalogCommand, output: Output) -> Result<ExitCode, CliError> {
    use CatalogCommand::{Install, Outdated, Search, Show, Upgrade};
    if matches!(
        command,
        Search { .. } | Show(_) | Install(_) | Outdated | Upgrade(_)
    ) {
        for catalog in list(client).await?.iter().filter(|catalog| catalog.is_partial) {
            output.note(&words::partial(catalog));
        }
    }
    execute(client, command, output).await
}

/// Says "up to date" only if every server could be compared.
async fn outdated(client: &Client, output: Output) -> Result<(), CliError> {
    let mut answer = client
        .post_within(&["catalog-upgrades"], &json!({}), SLOW_TIMEOUT)
        .await?;
    let check = VersionCheck::deserialize(&answer).map_err(|error| CliError::unknown_format(&error))?;
    let mut without_rows = "all installed servers are up to date";
    for (reason, servers) in &check.unchecked {
        output.note(&format!(
            "{}: not checked, because {}",
            access::listed(servers),
            escaped(reason)
        ));
        without_rows = "no newer version is known";
    }
    output.show(answer["outdated"].take(), |servers| {
        words::outdated(servers, without_rows)
    })
}

async fn request(
    client: &Client,
    entry: &EntryArgs,
    reason: Option<String>,
    output: Output,
) -> Result<(), CliError> {
    let detail = client.get(&[ENTRIES, &entry.entry], &entry.query()).await?;
    let detail: CatalogEntryDetail =
        serde_json::from_value(detail).map_err(|error| CliError::unknown_format(&error))?;
    let body = json!({ "reason": reason.unwrap_or_default() });
    let requested = client
        .post_with(&[ENTRIES, &entry.entry, "requests"], &entry.query(), &body)
        .await?;
    if !detail.entry.installed_as.is_empty() {
        output.note(&format!(
            "{} is already installed as {}; this asks for another server",
            detail.entry.name,
            access::listed(&detail.entry.installed_as)
        ));
    }
    output.show(requested, |request: InstallRequest| {
        format!(
            "requested {}; `troupe catalog requests` shows the decision",
            request.entry
        )
    })
}

async fn list(client: &Client) -> Result<Vec<Catalog>, CliError> {
    Ok(serde_json::from_value(client.get(&["catalogs"], &[]).await?).unwrap_or_default())
}

async fn execute(client: &Client, command: CatalogCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        CatalogCommand::Add {
            name,
            source,
            headers,
        } => {
            let mut new = NewCatalog::default();
            new.headers
                .extend(headers.into_iter().map(|(name, value)| (name, value.into())));
            match source {
                None if name == BUILTIN_CATALOG => new.builtin = true,
                None => new.url = Some(OFFICIAL_REGISTRY.to_owned()),
                Some(url) if url.contains("://") => new.url = Some(url),
                Some(file) => new.content = Some(read_file(Path::new(&file))?),
            }
            output.note(&format!("reading {name} …"));
            put(client, &name, &new, output).await?;
        }
        CatalogCommand::List => output.show(client.get(&["catalogs"], &[]).await?, words::catalogs)?,
        CatalogCommand::Refresh { name } => {
            let refreshed = client
                .post_within(&["catalogs", &name, "refresh"], &json!({}), SLOW_TIMEOUT)
                .await?;
            output.show(refreshed, |catalog: Catalog| words::catalog(&catalog))?;
        }
        CatalogCommand::Remove { name } => {
            output.show(client.delete(&["catalogs", &name]).await?, |_: Value| {
                format!("removed {name}")
            })?;
        }
        CatalogCommand::Search { words, limit } => {
            let page = client
                .get(
                    &[ENTRIES],
                    &[("search", words.join(" ")), ("limit", limit.to_string())],
                )
                .await?;
            if page["total"] == 0 && list(client).await?.iter().all(|catalog| catalog.is_builtin) {
                output.note(words::ADD_OFFICIAL);
            }
            output.show(page, words::entries)?;
        }
        CatalogCommand::Show(args) => output.show(args.detail(client).await?, words::entry)?,
        CatalogCommand::Install(args) => return install::install(client, args, output).await,
        CatalogCommand::Outdated => outdated(client, output).await?,
        CatalogCommand::Upgrade(args) => install::upgrade(client, args, output).await?,
        CatalogCommand::Request { entry, reason } => request(client, &entry, reason, output).await?,
        CatalogCommand::Requests => {
            output.show(
                client
                    .get(&["catalog-requests"], &[("limit", "500".to_owned())])
                    .await?,
                words::requests,
            )?;
        }
        CatalogCommand::Reject(entry) => {
            let rejected = client
                .delete_with(&[ENTRIES, &entry.entry, "requests"], &entry.query())
                .await?;
            output.show(rejected, |_: Value| {
                format!("rejected the requests for {}", entry.entry)
            })?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn read_file(file: &Path) -> Result<String, CliError> {
    if file.extension().is_none_or(|extension| extension != "gz") {
        return read_input(file);
    }
    let failed = |reason: String| CliError::Failed(format!("cannot read {}: {reason}", file.display()));
    let mut bytes = Vec::new();
    let unpack = |file| {
        flate2::read::MultiGzDecoder::new(file)
            .take(UNPACKED_BYTES_MAX)
            .read_to_end(&mut bytes)
    };
    std::fs::File::open(file)
        .and_then(unpack)
        .map_err(|error| failed(error.to_string()))?;
    decode_unicode(&bytes).map_err(|error| failed(error.to_string()))
}

async fn put(client: &Client, name: &str, new: &NewCatalog, output: Output) -> Result<(), CliError> {
    let path = ["catalogs", name];
    let put = client.change(Method::PUT, &path).within(Vec::new(), SLOW_TIMEOUT);
    let (before, added) = put
        .merge(&path, async |_: Option<&Catalog>| Ok(new))
        .await?
        .unwrap_or_default();
    output.show(added, |catalog: Catalog| {
        if let Some(before) = before {
            let fields = |catalog: &Catalog| json!({ "url": catalog.url, "entries": catalog.entries });
            note_replaced(name, &fields(&before), &fields(&catalog), output);
        }
        words::catalog(&catalog)
    })
}
