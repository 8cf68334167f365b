//! Configuration files of MCP clients, as they are in use today.
//!
//! | client | servers | of its own |
//! |---|---|---|
//! | Claude Desktop, Cursor, LM Studio, JetBrains, Kiro, Gemini CLI | `mcpServers` | `httpUrl`, `envFile` |
//! | Claude Code | `mcpServers`, also below `projects` | `${VAR:-default}` |
//! | Cline, Roo Code, Windsurf, GitHub Copilot CLI | `mcpServers` | `transportType`, `serverUrl`, `type: local` |
//! | VS Code | `servers` and `inputs`, in settings below `mcp` | `${input:ID}` |
//! | Zed | `context_servers` | the program below `command` |
//! | Codex (TOML) | `mcp_servers` | `bearer_token_env_var`, `env_http_headers`, `env_vars` |
//! | opencode, Crush | `mcp`, also `mcp.servers` | one list with program and arguments, `{env:VAR}` |
//! | Continue (YAML) | `mcpServers`, a list | `requestOptions`, `${{ secrets.NAME }}` |
//! | Goose (YAML) | `extensions` | `cmd`, `envs`, `env_keys`, `uri` |
//!
//! `entry` reads one server, `placeholder` and `values` what stands for values of the client's machine, `example` finds values
//! that the user has not replaced, `own` recognises entries that connect the client to Troupe, `name` names servers that have
//! no unique name, `windows` adapts command lines that were written for Windows, `tool_choice` finds tools that are switched off,
//! `mcp_remote` reads the URL that a command only leads to.

mod entry;
mod example;
mod mcp_remote;
mod name;
mod own;
mod placeholder;
mod tool_choice;
mod values;
mod windows;

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use troupe_protocol::server::ServerName;

use super::super::error::RegistryError;
use super::{ImportContext, ParsedImport};
use entry::ServerEntry;

/// Members that contain servers, wherever they are; editors put the client's name in front, as `amp.mcpServers`.
const SERVERS: [&str; 5] = [
    "mcpServers",
    "managedMcpServers",
    "mcp_servers",
    "context_servers",
    "modelContextProtocolServers",
];
/// Members by which an object is recognised as a server.
const SERVER_MEMBERS: [&str; 10] = [
    "command",
    "cmd",
    "url",
    "uri",
    "serverUrl",
    "httpUrl",
    "server_url",
    "baseUrl",
    "uses",
    "transport",
];
/// How deep servers are searched: `customizations.vscode.mcp.servers`.
const DEPTH_MAX: usize = 5;

/// Some servers of a file.
struct FileSection<'a> {
    servers: Vec<(&'a str, &'a Value)>,
    /// The inputs that VS Code asks for.
    inputs: Option<&'a Value>,
    /// The folder of the project to which the servers belong.
    project: Option<&'a str>,
}

pub(super) fn read(
    root: &Value,
    context: &ImportContext,
    folder: Option<&str>,
) -> Result<ParsedImport, RegistryError> {
    let sections = sections(root);
    if sections.is_empty() {
        return Err(RegistryError::import(
            "the file contains no servers; expected {\"mcpServers\": {\"NAME\": {\"command\": …} or {\"url\": …}}}",
        ));
    }
    let mut read = ParsedImport::default();
    let mut known: BTreeMap<ServerName, Vec<&Value>> = BTreeMap::new();
    let variants = variants(&sections);
    let mut index = 0;
    for section in &sections {
        for &(name, value) in &section.servers {
            let given = match name {
                "" => name::of_server(value),
                name => ServerName::from_any(name),
            };
            let Some(server) = given else {
                let reason = match name {
                    "" => "the server has no name",
                    _ => "the name contains no letter (a-z) or digit; rename the server in the file",
                };
                read.reject(index, name, reason);
                index += 1;
                continue;
            };
            // Projects repeat servers. Different servers of the same name get the name of their project, or else a number.
            let variants = &variants[name];
            let first = variants.iter().find(|(other, _)| *other == value);
            let server = match first.and_then(|(_, project)| *project) {
                Some(project) if variants.len() > 1 && !name.is_empty() => name::in_project(server, project),
                _ => server,
            };
            let same_name = known.entry(server.clone()).or_default();
            if same_name.contains(&value) {
                continue;
            }
            same_name.push(value);
            let server = match same_name.len() {
                1 => server,
                _ => {
                    let numbered = unused(server, &known);
                    // The file may have another server of this name.
                    known.entry(numbered.clone()).or_default().push(value);
                    numbered
                }
            };
            let entry = ServerEntry {
                index,
                name,
                server: &server,
                inputs: section.inputs,
                project: section
                    .project
                    .or(folder)
                    .filter(|folder| folder.starts_with('/')),
                tools_off: &tool_choice::switched_off_in(root, name),
                context,
            };
            match entry.read(value) {
                Ok(item) if own::connects_to_troupe(item.transport.as_ref(), context) => {
                    read.own.push((index, name.to_owned()));
                }
                item => read.push_result(index, name, item),
            }
            index += 1;
        }
    }
    Ok(read)
}

/// The different entries of each name, each with the first project that has it. An entry outside of projects has no project.
fn variants<'a>(sections: &[FileSection<'a>]) -> BTreeMap<&'a str, Vec<(&'a Value, Option<&'a str>)>> {
    let mut variants: BTreeMap<&str, Vec<(&Value, Option<&str>)>> = BTreeMap::new();
    for section in sections {
        for &(name, value) in &section.servers {
            let entries = variants.entry(name).or_default();
            match entries.iter_mut().find(|(other, _)| *other == value) {
                Some((_, project)) => *project = section.project.and(*project),
                None => entries.push((value, section.project)),
            }
        }
    }
    variants
}

fn unused(server: ServerName, known: &BTreeMap<ServerName, Vec<&Value>>) -> ServerName {
    let stem: String = server.as_str().chars().take(56).collect();
    let numbered =
        (2..=super::ENTRIES_MAX).filter_map(|number| ServerName::new(&format!("{stem}-{number}")).ok());
    let mut unused = numbered.filter(|name| !known.contains_key(name));
    unused.next().unwrap_or(server)
}

/// Whether a value contains servers of an MCP client.
pub(super) fn has_servers(root: &Value) -> bool {
    !sections(root).is_empty()
}

/// Whether a value looks like one server. Some clients have everything one level deeper, below `config`.
pub(super) fn is_server(value: &Value) -> bool {
    let has_member = |value: &Value| SERVER_MEMBERS.iter().any(|member| value.get(member).is_some());
    has_member(value) || value.get("config").is_some_and(has_member)
}

fn sections(root: &Value) -> Vec<FileSection<'_>> {
    let mut found = Vec::new();
    search(root, None, None, DEPTH_MAX, &mut found);
    if !found.is_empty() {
        return found;
    }
    // One server alone.
    if is_server(root) && name::of_server(root).is_some() {
        found.push(FileSection {
            servers: vec![("", root)],
            inputs: None,
            project: None,
        });
        return found;
    }
    // The servers alone. Other files have members that are no objects, or lists of objects with other names.
    let is_bare = match root {
        Value::Object(servers) => servers.values().all(Value::is_object),
        Value::Array(servers) => servers.iter().map(named).any(|(name, _)| !name.is_empty()),
        _ => false,
    };
    if is_bare && contains_servers(root) {
        found.push(FileSection {
            servers: servers_of(root),
            inputs: None,
            project: None,
        });
    }
    found
}

/// Searches an object that stands under the name `parent`.
fn search<'a>(
    value: &'a Value,
    parent: Option<&str>,
    project: Option<&'a str>,
    depth_left: usize,
    found: &mut Vec<FileSection<'a>>,
) {
    let Some(object) = value.as_object() else { return };
    for (name, member) in object {
        if is_section(object, parent, name, member) {
            found.push(FileSection {
                servers: servers_of(member),
                inputs: object.get("inputs").or_else(|| object.get("mcp.inputs")),
                project,
            });
        } else if depth_left > 0 {
            let project = if parent == Some("projects") {
                Some(name.as_str())
            } else {
                project
            };
            search(member, Some(name.as_str()), project, depth_left - 1, found);
        }
    }
}

/// Whether a member contains servers.
fn is_section(object: &Map<String, Value>, parent: Option<&str>, name: &str, member: &Value) -> bool {
    if !member.is_object() && !member.is_array() {
        return false;
    }
    let last = name.rsplit('.').next().unwrap_or(name);
    match (parent, last) {
        _ if SERVERS.contains(&last) => true,
        // VS Code; a registry has a list here.
        (None, "servers") if !name.contains('.') => member.is_object() && contains_servers(member),
        (Some("mcp"), "servers") => true,
        (_, "servers") => name == "mcp.servers",
        // opencode and Crush; VS Code and others have an object with `servers` or settings here.
        (_, "mcp") => {
            !object.contains_key("mcpServers") && member.get("servers").is_none() && contains_servers(member)
        }
        // Goose. Editors have lists of extensions.
        (None, "extensions") => member.is_object() && contains_servers(member),
        _ => false,
    }
}

/// Whether any of the values is a server.
fn contains_servers(value: &Value) -> bool {
    match value {
        Value::Object(servers) => servers.values().any(is_server),
        Value::Array(servers) => servers
            .iter()
            .any(|server| is_server(server) && server["version"].is_null() && server["remotes"].is_null()),
        _ => false,
    }
}

fn servers_of(value: &Value) -> Vec<(&str, &Value)> {
    match value {
        Value::Object(servers) => servers
            .iter()
            .map(|(name, server)| (name.as_str(), server))
            .collect(),
        Value::Array(servers) => servers.iter().map(named).collect(),
        _ => Vec::new(),
    }
}

/// A server in a list, with its name: a member, or what the server stands under.
fn named(server: &Value) -> (&str, &Value) {
    let mut members = server.as_object().into_iter().flatten();
    if let (Some((name, inner)), None) = (members.next(), members.next())
        && is_server(inner)
    {
        return (name, inner);
    }
    let names = ["name", "server_label", "id", "uses"];
    let mut names = names.iter().filter_map(|member| server[*member].as_str());
    (names.next().unwrap_or_default(), server)
}
