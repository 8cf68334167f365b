#![allow(clippy::unwrap_used, clippy::panic)]

use std::collections::BTreeMap;

use futures::FutureExt;
use futures::future::BoxFuture;
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ImportReport, Transport};
use troupe_protocol::time::Timestamp;
use troupe_store::RecordBatch;

use super::super::secrets::SecretSealer;
use super::super::state::{RegistryChange, RegistryState};
use super::plan::ImportPlan;
use super::*;

mod clients;
mod entries;
mod reimport;

/// Secrets by name.
#[derive(Default)]
pub(crate) struct Vault(BTreeMap<String, String>);

impl SecretSealer for Vault {
    fn seal(&self, _: SecretName, _: SecretString) -> BoxFuture<'_, Result<RecordBatch, RegistryError>> {
        async { Ok(RecordBatch::default()) }.boxed()
    }

    fn forget(&self, _: &SecretName) -> RecordBatch {
        RecordBatch::default()
    }

    fn contains(&self, name: &SecretName) -> bool {
        self.0.contains_key(name.as_str())
    }

    fn has_value(&self, name: &SecretName, value: &SecretString) -> bool {
        self.0.get(name.as_str()).map(String::as_str) == Some(value.expose_secret())
    }
}

/// A registry with its vault.
#[derive(Default)]
struct Imports {
    state: RegistryState,
    vault: Vault,
    replace: Vec<ServerName>,
}

impl Imports {
    fn import(&mut self, content: &str) -> Result<ImportReport, RegistryError> {
        self.import_from(Some("/home/ada/.mcp.json"), content)
    }

    /// Imports a text, as the registry's actor does.
    fn import_from(&mut self, file: Option<&str>, content: &str) -> Result<ImportReport, RegistryError> {
        let source = ImportSource {
            file: file.map(str::to_owned),
            content: content.to_owned(),
            replace: self.replace.clone(),
            ..ImportSource::default()
        };
        let context = ImportContext {
            node_urls: vec!["http://127.0.0.1:7500".to_owned()],
            variables: BTreeMap::from([("HOME".to_owned(), "/home/node".to_owned())]),
            ..ImportContext::default()
        };
        let read = read(&source, &context)?;
        let ImportPlan {
            change,
            secrets,
            report,
        } = plan(
            &self.state,
            read,
            "tester",
            Timestamp::from_unix_ms(0),
            &self.vault,
        );
        for name in &change.dropped_secrets {
            self.vault.0.remove(name.as_str());
        }
        let secrets = secrets.into_iter();
        self.vault
            .0
            .extend(secrets.map(|(name, text)| (name.to_string(), text.expose().to_owned())));
        self.state.apply(change);
        Ok(report)
    }

    fn set_secret(&mut self, name: &SecretName, value: &str) {
        self.vault.0.insert(name.to_string(), value.to_owned());
    }

    fn is_enabled(&self, name: &str) -> bool {
        record(&self.state, name).operation.enabled
    }

    fn transport(&self, name: &str) -> &Transport {
        record(&self.state, name).operation.transport.as_ref().unwrap()
    }

    /// The command line or URL with the values that the server receives.
    fn received(&self, name: &str) -> Vec<String> {
        let transport = self.transport(name);
        let resolved = |text: &str| {
            if !text.contains("${secret:") {
                return text.to_owned();
            }
            self.vault.0.iter().fold(text.to_owned(), |text, (name, value)| {
                text.replace(&format!("${{secret:{name}}}"), value)
            })
        };
        let texts: Vec<&String> = match transport {
            Transport::Stdio {
                command, args, cwd, ..
            } => [command].into_iter().chain(args).chain(cwd).collect(),
            Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. } => vec![url],
            Transport::OpenApi { .. } | Transport::Grpc { .. } => Vec::new(),
        };
        let texts = texts.into_iter().map(|text| resolved(text));
        let values = transport
            .templates()
            .map(|(name, template)| format!("{name}={}", resolved(template.as_str())));
        texts.chain(values).collect()
    }
}

fn notes_of(report: &ImportReport) -> Vec<String> {
    let notes = report.notes.iter();
    notes
        .map(|note| format!("{}: {}", note.name, note.note))
        .collect()
}

/// Some words, in several scripts.
fn words(random: &mut fastrand::Rng, count: std::ops::Range<usize>) -> String {
    const WORDS: &str = "weather GitHub issues time search web Postgres MySQL query image files mail calendar orders maps notes \
                         \"quoted\" C++ read/write Übersicht données поиск 天气 🚀";
    let known: Vec<&str> = WORDS.split(' ').collect();
    let count = random.usize(count);
    let chosen: Vec<&str> = (0..count).map(|_| known[random.usize(..known.len())]).collect();
    chosen.join(" ")
}

/// A row of a catalogue. Short names repeat, and some fields are empty or too long. The first row has so many tools that their
/// schemas do not fit into a record.
fn catalogue_row(random: &mut fastrand::Rng, number: usize) -> Value {
    let count = if number == 0 { 200 } else { random.usize(..16) };
    let tools: Vec<_> = (0..count)
        .map(|tool| {
            let text = json!({"type": "string", "description": words(random, 30..50)});
            let schema = json!({"type": "object", "properties": {"text": text}, "required": ["text"]});
            json!({"name": format!("tool_{tool}"), "description": words(random, 1..20), "inputSchema": schema})
        })
        .collect();
    let short = ["mcp-server", "Weather_MCP", "notes.js", "天气"][number % 4];
    let author = format!("@owner{number}/{short}");
    let repository = match number % 20 {
        1 => String::new(),
        2 => "not published".to_owned(),
        _ => format!("https://github.com/owner{number}/server"),
    };
    json!({
        "server": format!("{number:04}.{}", author.replace('/', "_")), "name": words(random, 0..20), "author": author,
        "description": words(random, 0..60), "repository": repository,
        "label": (["", "Databases", "Web Search & Research"][number % 3]), "tools": tools,
    })
}

/// A catalogue of 2,000 servers with the disorder of a public one, as JSON lines. It is the same in each run.
pub(crate) fn catalogue() -> String {
    let mut random = fastrand::Rng::with_seed(1);
    let rows = (0..2_000).map(|number| catalogue_row(&mut random, number).to_string());
    rows.collect::<Vec<_>>().join("\n")
}

/// The number of kinds of entries in [`seed_entry`].
const SEED_KINDS: usize = 8;

/// An entry in the shape that the official registry had in May 2025. The number selects its kind.
fn seed_entry(number: usize) -> Value {
    let package = |registry: &str, name: &str, arguments: &[&str]| {
        let argument = |text: &&str| {
            if text.contains(' ') {
                json!({"type": "named", "name": text, "value": text, "default": text, "is_required": true})
            } else {
                json!({"type": "positional", "value": text, "value_hint": text, "is_required": true})
            }
        };
        json!([{
            "registry_name": registry, "name": name, "version": "0.4.6",
            "package_arguments": arguments.iter().map(argument).collect::<Vec<_>>(),
            "environment_variables": [{"name": "API_KEY", "description": "${input:apiKey}"}],
        }])
    };
    let name = format!("server-{number}");
    let mut entry = json!({
        "name": format!("io.github.owner/{name}"), "description": "Does one thing well. ".repeat(number % 9),
        "repository": {"url": format!("https://github.com/owner/{name}"), "source": "github", "id": number.to_string()},
        "version_detail": {"version": "0.0.1-seed", "is_latest": true},
    });
    let image = format!("mcp/{name}");
    match number % SEED_KINDS {
        0 => entry["packages"] = package("npm", &format!("@owner/{name}"), &[]),
        1 => entry["packages"] = package("docker", &name, &["-i", "--rm", "-e API_KEY", &image]),
        2 => entry["packages"] = package("pypi", &name, &["--port 8000"]),
        3 => entry["packages"] = package("pypi", &name, &["--directory <absolute_path>", "run", "main.py"]),
        4 => entry["packages"] = package("unknown", &name, &[]),
        5 => entry["remotes"] = json!([{"transport_type": "sse", "url": "https://h.example/sse"}]),
        6 => {}
        _ => entry["name"] = json!(""),
    }
    entry
}

fn import(
    format: ImportFormat,
    content: impl Into<String>,
) -> Result<(RegistryState, ImportPlan), RegistryError> {
    let source = ImportSource {
        format: Some(format),
        content: content.into(),
        ..ImportSource::default()
    };
    let read = read(&source, &ImportContext::default())?;
    let mut state = RegistryState::default();
    let plan = plan(
        &state,
        read,
        "tester",
        Timestamp::from_unix_ms(0),
        &Vault::default(),
    );
    let change = RegistryChange {
        puts: plan.change.puts.clone(),
        ..RegistryChange::default()
    };
    state.apply(change);
    Ok((state, plan))
}

fn record<'a>(state: &'a RegistryState, name: &str) -> &'a super::super::record::ServerRecord {
    state
        .servers()
        .get(name)
        .unwrap_or_else(|| panic!("no {name} among {:?}", state.servers().keys()))
}

fn transport_text(state: &RegistryState, name: &str) -> String {
    serde_json::to_string(&record(state, name).operation.transport).unwrap()
}

#[test]
fn the_seed_is_converted_and_what_could_not_be_is_named() {
    const OF_EACH_KIND: usize = 50;
    let entries: Vec<_> = (0..OF_EACH_KIND * SEED_KINDS).map(seed_entry).collect();
    let (state, plan) = import(ImportFormat::Seed, json!(entries).to_string()).unwrap();
    let report = plan.report;
    assert_eq!(
        (report.imported, report.skipped, report.rejected.len()),
        (350, 0, OF_EACH_KIND)
    );
    assert!(
        report
            .rejected
            .iter()
            .all(|rejected| rejected.reason == "the entry has no name")
    );
    assert_eq!(state.servers().len(), 350);
    for record in state.servers().values() {
        let manifest = &record.latest().unwrap().manifest;
        assert_eq!(manifest.validate(), Ok(()), "{}", manifest.name);
        assert!(!record.operation.enabled, "importing a registry starts nothing");
        let again = ServerJson::from_value(serde_json::to_value(&**manifest).unwrap()).unwrap();
        assert_eq!(again, **manifest);
    }
    let packages: BTreeMap<String, usize> = state
        .servers()
        .values()
        .flat_map(|record| {
            record.versions[0]
                .manifest
                .packages
                .iter()
                .map(|package| package.registry_type.clone())
        })
        .fold(BTreeMap::new(), |mut counts, kind| {
            *counts.entry(kind).or_default() += 1;
            counts
        });
    let expected = [("npm", 1), ("oci", 1), ("pypi", 2)];
    let expected = expected.map(|(registry, kinds)| (registry.to_owned(), kinds * OF_EACH_KIND));
    assert_eq!(packages, BTreeMap::from(expected));
    let notes = notes_of(&report);
    let left_out = notes
        .iter()
        .filter(|note| note.contains("names no package registry"));
    assert_eq!(left_out.count(), OF_EACH_KIND);

    let package = &record(&state, "server-0").versions[0].manifest.packages[0];
    assert_eq!(
        (package.identifier.as_str(), package.version.as_deref()),
        ("@owner/server-0", Some("0.4.6"))
    );
    assert_eq!(package.environment_variables[0].name, "API_KEY");
    let npx = transport_text(&state, "server-0");
    assert!(
        npx.contains(r#""command":"npx","args":["-y","@owner/server-0@0.4.6"]"#),
        "{npx}"
    );

    let image = &record(&state, "server-1").versions[0].manifest.packages[0];
    assert_eq!(
        (image.registry_type.as_str(), image.identifier.as_str()),
        ("oci", "mcp/server-1")
    );
    let docker = transport_text(&state, "server-1");
    assert!(
        docker.contains(r#"["run","-i","--rm","-e","API_KEY","mcp/server-1"]"#),
        "{docker}"
    );
}

#[test]
fn old_arguments_fall_apart_into_flags_and_values() {
    let argument = |name: &str, value: &str| {
        json!({"type": if name.is_empty() { "positional" } else { "named" }, "name": name, "value": value,
               "default": value, "format": "string", "is_required": true, "value_hint": "hint"})
    };
    let content = json!([{
        "name": "io.github.a/b", "description": "", "repository": {"url": "", "source": "", "id": ""},
        "version_detail": {"version": "0.0.1-seed"},
        "packages": [{"registry_name": "npm", "name": "b", "version": "1.0.0", "package_arguments": [
            argument("", "-y"), argument("", "b@latest"),
            argument("--transport stdio", "--transport stdio"),
            argument("--level=debug", "--level=debug"),
            argument("--api-key <YOUR_KEY>", "--api-key <YOUR_KEY>"),
            argument("1440", "1440"),
            argument("", "start"),
        ]}, {"registry_name": "unknown", "name": "c", "version": ""}, {"registry_name": "npm", "name": "a/b", "version": ""}],
        "remotes": [{"transport_type": "carrier-pigeon", "url": "https://h/"}],
    }])
    .to_string();
    let (state, plan) = import(ImportFormat::Seed, content).unwrap();
    let manifest = &record(&state, "b").versions[0].manifest;
    insta::assert_json_snapshot!(manifest.packages[0].package_arguments, @r#"
    [
      {
        "type": "named",
        "name": "--transport",
        "isRequired": true,
        "value": "stdio"
      },
      {
        "type": "named",
        "name": "--level",
        "isRequired": true,
        "value": "debug"
      },
      {
        "type": "named",
        "name": "--api-key",
        "isRequired": true,
        "placeholder": "<YOUR_KEY>"
      },
      {
        "type": "positional",
        "valueHint": "hint",
        "isRequired": true,
        "value": "1440"
      },
      {
        "type": "positional",
        "valueHint": "hint",
        "isRequired": true,
        "value": "start"
      }
    ]
    "#);
    let notes: Vec<&str> = plan.report.notes.iter().map(|note| note.note.as_str()).collect();
    insta::assert_json_snapshot!(notes, @r#"
    [
      "the package \"c\" is left out, because the entry names no package registry",
      "the package \"a/b\" is left out, because its name is not valid in npm",
      "the remote https://h/ is left out, because its transport \"carrier-pigeon\" is unknown",
      "the entry has no description; Troupe uses the name as the description",
      "the server needs these values: the argument --api-key (`troupe secret set server/b/argument/api-key`)"
    ]
    "#);
    assert_eq!(
        manifest.meta[META_IMPORTED].to_value()["packages"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
}

#[test]
fn the_catalogue_is_imported_with_its_tools() {
    let content = catalogue();
    let (state, plan) = import(ImportFormat::Catalog, content.as_str()).unwrap();
    assert_eq!((plan.report.imported, plan.report.rejected.len()), (2_000, 0));
    let tools: usize = state
        .servers()
        .values()
        .map(|record| record.versions[0].manifest.advertised_tools().len())
        .sum();
    assert_eq!(tools, content.matches("inputSchema").count());
    let first = &record(&state, "mcp-server").versions[0].manifest;
    assert_eq!(first.name.as_str(), "catalog/0000.owner0_mcp-server");
    let tool = &first.advertised_tools()[0];
    assert_eq!(tool.name, "tool_0");
    assert!(tool.description.is_some() && tool.input_schema.is_none());
    let mut shrunk = notes_of(&plan.report);
    shrunk.retain(|note| note.contains("are left out, because the"));
    assert!(
        matches!(&*shrunk, [note] if note.contains("the schemas of the tools")),
        "{shrunk:?}"
    );
    let short = json!({"server": "exa_search", "name": "Exa Search", "author": "exa"});
    let (titled, _) = import(ImportFormat::Catalog, short.to_string()).unwrap();
    assert_eq!(
        record(&titled, "exa").versions[0].manifest.title.as_deref(),
        Some("Exa Search")
    );
    assert!(state.servers().values().all(|record| !record.operation.enabled));
}

#[test]
fn faults_of_files_are_named() {
    for (text, expected) in [
        ("", "the file is empty"),
        ("{}", "no MCP servers found"),
        ("hello", "no MCP servers found"),
        (
            "claude mcp add --env KEY=1 x -- npx -y x-mcp",
            "the content is a command for another program",
        ),
        (
            "gemini mcp add x https://h.example/mcp --header \"X-Key: 1\"",
            "the content is a command for another program",
        ),
        (
            r#"{"mcpServers": {"half": {"command": "python3", "args": ["x""#,
            "not valid JSON",
        ),
        (r#"{"command": "x"}"#, "the server has no name"),
        (
            r#"[{"key": "ctrl+y", "command": "undo"}]"#,
            "no MCP servers found",
        ),
        (r#"{"openapi": "3.1.0", "paths": {}}"#, "--openapi"),
    ] {
        let error = Imports::default().import(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
    let nothing = Imports::default().import(r#"{"mcpServers": {}}"#).unwrap();
    assert_eq!(nothing, ImportReport::default());
}
