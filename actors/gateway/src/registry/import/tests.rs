#![allow(clippy::unwrap_used, clippy::panic)]

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::PathBuf;
use std::process::Command;

use futures::FutureExt;
use futures::future::BoxFuture;
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ImportReport, Transport};
use troupe_protocol::time::Timestamp;
use troupe_runtime::store::RecordBatch;

use super::super::secrets::SecretSealer;
use super::super::state::{Change, RegistryState};
use super::plan::Plan;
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
    /// Imports a text, as the registry's actor does.
    fn import(&mut self, content: &str) -> Result<ImportReport, RegistryError> {
        let source = ImportSource {
            content: content.to_owned(),
            replace: self.replace.clone(),
            ..ImportSource::default()
        };
        let context = ImportContext {
            node_urls: vec!["http://127.0.0.1:7500".to_owned()],
            variables: BTreeMap::from([("HOME".to_owned(), "/home/node".to_owned())]),
        };
        let read = read(&source, &context)?;
        let Plan {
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

/// A file of the shared data, or nothing (and a loud word) where the folder is absent. CI refuses to go without.
fn shared(file: &str) -> Option<Vec<u8>> {
    let beside_repository = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data");
    let folder = std::env::var_os("TROUPE_SHARED_DATA").map_or(beside_repository, PathBuf::from);
    match std::fs::read(folder.join(file)) {
        Ok(bytes) => Some(bytes),
        Err(error) => {
            let words = format!(
                "{} cannot be read ({error}): set TROUPE_SHARED_DATA",
                folder.join(file).display()
            );
            assert!(std::env::var_os("CI").is_none(), "{words}");
            eprintln!("SKIPPED: {words}");
            None
        }
    }
}

/// The catalogue of 2,120 servers, as text.
pub(crate) fn catalogue() -> Option<String> {
    let packed = shared("catalog-2120-servers.jsonl.gz")?;
    let mut gunzip = Command::new("gunzip")
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = gunzip.stdin.take().unwrap();
    let writer = std::thread::spawn(move || std::io::Write::write_all(&mut stdin, &packed).unwrap());
    let mut text = String::new();
    gunzip.stdout.take().unwrap().read_to_string(&mut text).unwrap();
    writer.join().unwrap();
    assert!(gunzip.wait().unwrap().success());
    Some(text)
}

fn import(format: ImportFormat, content: impl Into<String>) -> Result<(RegistryState, Plan), RegistryError> {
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
    let change = Change {
        puts: plan.change.puts.clone(),
        ..Change::default()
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
    let Some(bytes) = shared("registry-seed-2025-05-16.json") else {
        return;
    };
    let (state, plan) = import(ImportFormat::Seed, String::from_utf8(bytes).unwrap()).unwrap();
    let report = plan.report;
    assert_eq!(
        (report.imported, report.skipped, report.rejected.len()),
        (464, 0, 7)
    );
    assert!(
        report
            .rejected
            .iter()
            .all(|rejected| rejected.reason == "the entry has no name")
    );
    assert_eq!(state.servers().len(), 464);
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
    let with_transport = state
        .servers()
        .values()
        .filter(|record| record.operation.transport.is_some())
        .count();
    println!(
        "packages {packages:?}; {with_transport} can be reached; {} notes",
        report.notes.len()
    );
    assert_eq!(
        packages["pypi"] + packages["npm"] + packages["oci"],
        packages.values().sum::<usize>()
    );

    let magic = &record(&state, "magic-mcp").versions[0].manifest;
    let package = &magic.packages[0];
    assert_eq!(
        (package.identifier.as_str(), package.version.as_deref()),
        ("@21st-dev/magic", Some("0.0.46"))
    );
    assert_eq!(package.environment_variables[0].name, "API_KEY");
    assert!(
        transport_text(&state, "magic-mcp")
            .contains(r#""command":"npx","args":["-y","@21st-dev/magic@0.0.46"]"#)
    );

    let dart = &record(&state, "dart-mcp-server").versions[0].manifest.packages[0];
    assert_eq!(
        (dart.registry_type.as_str(), dart.identifier.as_str()),
        ("oci", "mcp/dart")
    );
    let args = r#"["run","-i","--rm","-e","DART_TOKEN","mcp/dart"]"#;
    assert!(
        transport_text(&state, "dart-mcp-server").contains(args),
        "{}",
        transport_text(&state, "dart-mcp-server")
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
    let Some(content) = catalogue() else { return };
    let (state, plan) = import(ImportFormat::Catalog, content).unwrap();
    assert_eq!((plan.report.imported, plan.report.rejected.len()), (2_120, 0));
    let tools: usize = state
        .servers()
        .values()
        .map(|record| record.versions[0].manifest.advertised_tools().len())
        .sum();
    assert_eq!(tools, 17_578);
    let exa = &record(&state, "exa").versions[0].manifest;
    assert_eq!(
        (exa.name.as_str(), exa.title.as_deref()),
        ("catalog/0001.exa_exa-search", Some("Exa Search"))
    );
    assert_eq!(exa.advertised_tools()[0].name, "web_search_exa");
    let shrunk: Vec<&str> = plan
        .report
        .notes
        .iter()
        .filter(|note| note.note.contains("are left out, because the"))
        .map(|note| note.name.as_str())
        .collect();
    println!("shrunk: {shrunk:?}");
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
