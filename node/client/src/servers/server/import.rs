//! `troupe server import`

mod env_file;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::{Args, ValueEnum};
use http::Method;
use serde_json::Value;
use troupe_protocol::{
    address::is_on_this_machine,
    server::{ImportFormat, ImportNote, ImportReport, ImportSource, ServerName, ServerPage},
    text::escaped,
};
use url::Url;

use super::{installed, local_files, note_consequences, read_input, start};
use crate::Readers;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

#[derive(Debug, Args)]
pub struct ImportArgs {
    /// File or URL to import, such as ~/.claude.json; `-` reads standard input.
    file: PathBuf,
    /// Format of the file [default: detected from its content].
    #[arg(long)]
    format: Option<Format>,
    /// Print the changes without importing anything.
    #[arg(long)]
    dry_run: bool,
    /// Run the commands in the sandbox, with locked versions. Each can read the paths and reach the URLs in its entry of a client's file.
    ///
    /// A new server whose package has a built-in recipe also gets the recipe's named hosts, readable paths and sharing, and the
    /// arguments that it needs in the sandbox. For writing and for all public hosts, the import prints a command.
    #[arg(long)]
    sandbox: bool,
    /// Name of a server that the import may replace, including its credentials, although it was added manually or imported
    /// from another file; can be repeated. Standard input counts as another file each time.
    #[arg(long, value_name = "NAME")]
    replace: Vec<String>,
    #[command(flatten)]
    share: crate::access::ShareArgs,
    #[command(flatten)]
    wait: start::WaitArgs,
}

/// Format of an import file.
#[derive(Debug, Clone, Copy, ValueEnum)]
#[value(rename_all = "snake_case")]
pub enum Format {
    /// Configuration file of an MCP client.
    McpServers,
    /// One or several `server.json` documents, or a page of the MCP registry.
    ServerJson,
    /// Seed file of the first version of the official MCP registry.
    Seed,
    /// JSON lines: one object per server.
    Catalog,
}

impl From<Format> for ImportFormat {
    fn from(format: Format) -> Self {
        match format {
            Format::McpServers => Self::McpServers,
            Format::ServerJson => Self::ServerJson,
            Format::Seed => Self::Seed,
            Format::Catalog => Self::Catalog,
        }
    }
}

pub async fn run(
    client: &Client,
    readers: &dyn Readers,
    args: &ImportArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    if is_bundle(&args.file) {
        let absolute = match url_of(&args.file) {
            Some(_) => None,
            None => std::path::absolute(&args.file).ok(),
        };
        let file = absolute.as_deref().unwrap_or(&args.file).display();
        return Err(CliError::Usage(format!(
            "{file} is an MCP bundle; to add it, run: troupe server add NAME -- mcpb {file}"
        )));
    }
    let replace = args
        .replace
        .iter()
        .map(|name| ServerName::new(name).map_err(|error| CliError::Usage(format!("{error} (--replace)"))));
    let is_local = is_on_this_machine(client.base()) && url_of(&args.file).is_none();
    let folder = is_local.then(|| local_files::project_of(&args.file));
    let source = ImportSource {
        replace: replace.collect::<Result<_, _>>()?,
        format: args.format.map(ImportFormat::from),
        content: match url_of(&args.file) {
            Some(url) => readers.servers_at(&url).await?,
            None => env_file::included(read_input(&args.file)?, &args.file, output),
        },
        file: identify_file(&args.file),
        dry_run: args.dry_run,
        sandbox: args.sandbox,
        folder: folder.flatten().map(|folder| folder.display().to_string()),
    };
    let share = args.share.check(client).await?;
    let answer = send(client, &source, share.query(), args.wait, output).await?;
    let mut has_failed = has_failed(&answer);
    if args.dry_run {
        output.note("dry run, nothing is changed:");
    }
    let [names, disabled, unchanged]: [Vec<String>; 3] = ["names", "disabled_names", "skipped_names"]
        .map(|member| serde_json::from_value(answer[member].clone()).unwrap_or_default());
    output.show(answer, |report| describe_import(report, args.dry_run))?;
    let mut shared = names.clone();
    if share.has_callers() {
        shared.extend_from_slice(&unchanged);
    }
    if args.dry_run {
        share.announce(&shared, output);
    } else if let Some(timeout) = args.wait.timeout() {
        // Otherwise the repetition of a failed import would succeed.
        let offline = offline_among(client, unchanged).await?;
        let started = names
            .iter()
            .filter(|name| !disabled.contains(name))
            .chain(&offline);
        let failed = start::wait_for_servers(client, started, timeout, output).await;
        if !failed.is_empty() {
            has_failed = true;
            output.error(&CliError::Failed(format!(
                "imported, but not started: {}; for details: troupe server log NAME",
                crate::access::listed(&failed)
            )));
        }
    }
    if !args.dry_run {
        note_consequences(client, &names, installed::notes_after_import, output).await;
        share.report(client, shared, output).await?;
    }
    Ok(if has_failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

async fn offline_among(client: &Client, mut names: Vec<String>) -> Result<Vec<String>, CliError> {
    if names.is_empty() {
        return Ok(names);
    }
    let mut offline = BTreeSet::new();
    let mut query = vec![("status", "offline".to_owned())];
    loop {
        let page = client.get(&["servers"], &query).await?;
        let page: ServerPage =
            serde_json::from_value(page).map_err(|error| CliError::unknown_format(&error))?;
        offline.extend(page.items.iter().map(|server| server.name.to_string()));
        let Some(cursor) = page.next_cursor else { break };
        query.splice(1.., [("cursor", cursor)]);
    }
    names.retain(|name| offline.contains(name));
    Ok(names)
}

/// The node waits for the working servers that get another command or URL, and takes back what does not start.
async fn send(
    client: &Client,
    source: &ImportSource,
    mut query: Vec<(&str, String)>,
    wait: start::WaitArgs,
    output: Output,
) -> Result<Value, CliError> {
    let path = ["servers", "import"];
    let (Some(timeout), false) = (wait.timeout(), source.dry_run) else {
        return client.post_with(&path, &query, source).await;
    };
    query.push(("wait_ms", timeout.as_millis().to_string()));
    // An installation, a start, and the start of the former command.
    let request = client.send_within(Method::POST, &path, &query, source, 3 * start::START_TIME_MAX);
    start::wait_for_test("changed servers", request, output).await
}

/// Whether a file has the extension of MCP bundles, or the one that they had before.
fn is_bundle(file: &Path) -> bool {
    let extension = file.extension().unwrap_or_default();
    extension.eq_ignore_ascii_case("mcpb") || extension.eq_ignore_ascii_case("dxt")
}

fn url_of(file: &Path) -> Option<Url> {
    let url = Url::parse(file.to_str()?).ok()?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}

/// What tells a file from others: its URL or its absolute path. A pipe has neither.
fn identify_file(file: &Path) -> Option<String> {
    if let Some(url) = url_of(file) {
        return Some(url.into());
    }
    if file == Path::new("-") {
        return None;
    }
    let file = std::path::absolute(file).ok()?;
    // A link to the file is not followed, because tools for dotfiles point it at each new version.
    let folder = file.parent()?.canonicalize().ok()?;
    let is_descriptor =
        folder == Path::new("/dev") || folder == Path::new("/dev/fd") || folder.starts_with("/proc");
    let path = folder.join(file.file_name()?);
    (path.is_file() && !is_descriptor).then(|| path.display().to_string())
}

/// Whether an entry was rejected, or none is registered now.
fn has_failed(report: &Value) -> bool {
    let is_empty = |member: &str| report[member].as_array().is_none_or(Vec::is_empty);
    !is_empty("rejected") || (report["imported"] == 0 && is_empty("skipped_names"))
}

fn describe_import(report: ImportReport, is_dry_run: bool) -> String {
    if report == ImportReport::default() {
        return "the file contains no servers".to_owned();
    }
    let mut text = format!(
        "{} {}, {} skipped, {} rejected\n",
        report.imported,
        if is_dry_run { "to import" } else { "imported" },
        report.skipped,
        report.rejected.len()
    );
    let names = |names: &[ServerName]| -> Vec<String> { names.iter().map(ServerName::to_string).collect() };
    let is_new = |name: &&ServerName| !report.updated_names.contains(name);
    let new: Vec<ServerName> = report.names.iter().filter(is_new).cloned().collect();
    write_names(&mut text, "new", &names(&new));
    write_names(&mut text, "changed", &names(&report.updated_names));
    write_names(&mut text, "unchanged", &names(&report.skipped_names));
    let rejected = report.rejected.iter();
    write_some(
        &mut text,
        rejected.map(|entry| {
            let name = escaped(&entry.name);
            let reason = escaped(&entry.reason);
            let replace = entry.would_replace.as_ref();
            let replace =
                replace.map(|server| format!(". To replace the server, import with --replace {server}"));
            // People count from 1.
            format!(
                "rejected entry {} {name}: {reason}{}",
                entry.index + 1,
                replace.unwrap_or_default()
            )
        }),
    );
    write_some(&mut text, note_lines(&report.notes).into_iter());
    write_commands(&mut text, &report);
    text
}

/// A line for each note. One that several servers share comes once, after the others.
fn note_lines(notes: &[ImportNote]) -> Vec<String> {
    let mut servers_by_note: BTreeMap<&str, Vec<&ServerName>> = BTreeMap::new();
    for note in notes {
        servers_by_note.entry(&note.note).or_default().push(&note.name);
    }
    servers_by_note.retain(|_, servers| servers.len() > 1);
    let mut lines = Vec::new();
    for note in notes
        .iter()
        .filter(|note| !servers_by_note.contains_key(note.note.as_str()))
    {
        lines.push(format!("{}: {}", note.name, escaped(&note.note)));
    }
    for (note, servers) in servers_by_note {
        lines.push(format!("{}: {}", crate::access::listed(&servers), escaped(note)));
    }
    lines
}

/// The commands that complete the servers.
fn write_commands(text: &mut String, report: &ImportReport) {
    let missing = &report.missing_secrets;
    let waiting: BTreeSet<&ServerName> = missing.iter().flat_map(|missing| &missing.servers).collect();
    let is_disabled = |name: &&&ServerName| report.disabled_names.contains(name);
    let to_enable: Vec<&ServerName> = waiting.iter().filter(is_disabled).copied().collect();
    if !missing.is_empty() {
        text.push_str("set the missing values, then enable the servers:\n");
        write_some(
            text,
            missing.iter().map(|missing| {
                let description = missing.description.as_deref().unwrap_or_default();
                format!("troupe secret set {}   # {}", missing.name, escaped(description))
            }),
        );
        write_some(
            text,
            to_enable
                .iter()
                .map(|name| format!("troupe server enable {name}")),
        );
    }
    let others = report
        .disabled_names
        .iter()
        .filter(|name| !waiting.contains(name));
    let others: Vec<String> = others.map(ServerName::to_string).collect();
    write_names(text, "disabled (troupe server enable NAME)", &others);
}

fn write_names(text: &mut String, label: &str, names: &[String]) {
    const NAMES_MAX: usize = 20;
    if names.is_empty() {
        return;
    }
    let more = match names.len().saturating_sub(NAMES_MAX) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let shown: Vec<&str> = names.iter().take(NAMES_MAX).map(String::as_str).collect();
    let _ = writeln!(text, "{label}: {}{more}", shown.join(", "));
}

/// Writes the first lines of a list, and how many more there are.
fn write_some(text: &mut String, mut lines: impl ExactSizeIterator<Item = String>) {
    const LINES_MAX: usize = 100;
    for line in lines.by_ref().take(LINES_MAX) {
        let _ = writeln!(text, "  {line}");
    }
    match lines.len() {
        0 => {}
        more => drop(writeln!(text, "  … and {more} more (--json shows all)")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn bundles_are_known_by_their_extension() {
        assert!(
            is_bundle(Path::new("files-1.0.MCPB")) && is_bundle(Path::new("https://example.com/old.dxt"))
        );
        assert!(!is_bundle(Path::new("mcp.json")) && !is_bundle(Path::new("-")));
    }

    fn report(members: Value) -> Value {
        let mut report = serde_json::to_value(ImportReport::default()).unwrap();
        let members = members.as_object().unwrap().clone();
        report.as_object_mut().unwrap().extend(members);
        report
    }

    fn said(members: Value) -> String {
        describe_import(serde_json::from_value(report(members)).unwrap(), false)
    }

    #[test]
    fn what_is_missing_is_named_with_its_command() {
        let said = said(json!({
            "imported": 2, "names": ["clock", "tracker"], "disabled_names": ["tracker"],
            "missing_secrets": [{"name": "server/tracker/env/KEY", "servers": ["tracker"], "description": "variable KEY"}],
        }));
        assert_eq!(
            said,
            "2 imported, 0 skipped, 0 rejected\n\
             new: clock, tracker\n\
             set the missing values, then enable the servers:\n  \
             troupe secret set server/tracker/env/KEY   # variable KEY\n  \
             troupe server enable tracker\n"
        );
    }

    #[test]
    fn rejected_entries_are_counted_from_1() {
        let rejected = json!([{"index": 4, "name": "typo", "reason": "no command"}]);
        assert!(said(json!({ "rejected": rejected })).contains("rejected entry 5 typo: no command"));
        let planned = serde_json::from_value(report(json!({ "imported": 5 }))).unwrap();
        assert!(describe_import(planned, true).starts_with("5 to import,"));
    }

    #[test]
    fn long_lists_are_cut() {
        let names: Vec<String> = (0..21).map(|number| format!("server-{number}")).collect();
        let said = said(json!({"skipped": 21, "skipped_names": names}));
        assert!(
            said.contains("server-19 and 1 more") && !said.contains("server-20"),
            "{said}"
        );
    }

    #[test]
    fn an_import_fails_with_a_rejected_entry_or_without_a_server() {
        let rejected = json!([{"index": 0, "name": "x", "reason": "y"}]);
        assert!(has_failed(&report(json!({"rejected": rejected}))));
        assert!(has_failed(&report(json!({"skipped": 1}))));
        assert!(has_failed(&report(json!({"imported": 1, "rejected": rejected}))));
        assert!(!has_failed(&report(json!({"imported": 1}))));
        assert!(!has_failed(&report(
            json!({"skipped": 1, "skipped_names": ["x"]})
        )));
        assert!(has_failed(&report(json!({}))));
    }
}
