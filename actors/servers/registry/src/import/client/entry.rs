//! One server of a client's file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::{Map, Value};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::command_paths;
use troupe_protocol::server::{OfficialStatus, ServerName};

use super::mcp_remote::BridgedServer;
use super::values::ServerValues;
use super::{tool_choice, windows};
use crate::draft::missing::inline;
use crate::draft::{self, DraftTransport, DraftValue, DraftValues};
use crate::import::{ImportContext, ImportItem};

/// The most bytes of one text.
const TEXT_BYTES_MAX: usize = 32 * 1024;
/// Members that say how the client logs in.
const LOGIN_MEMBERS: [&str; 6] = [
    "oauth_client_id",
    "oauth",
    "auth",
    "scopes",
    "oauth_resource",
    "authProviderType",
];

/// A server and where it stands in the file.
pub(super) struct ServerEntry<'a> {
    pub index: usize,
    pub name: &'a str,
    pub server: &'a ServerName,
    /// The inputs that VS Code asks for.
    pub inputs: Option<&'a Value>,
    /// The folder of the project to which the server belongs.
    pub project: Option<&'a str>,
    /// Tools that the file switches off outside of the entry.
    pub tools_off: &'a [String],
    pub context: &'a ImportContext,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EntryKind {
    Stdio,
    Http,
    Sse,
}

impl ServerEntry<'_> {
    pub fn read(&self, value: &Value) -> Result<ImportItem, String> {
        let mut members = EntryMembers::new(value)?;
        let is_disabled = members.is_disabled();
        let title = members.text(&["title", "displayName", "display_name"]);
        let description = members.text(&["description"]);
        let title = title.or_else(|| {
            Some(self.name.to_owned()).filter(|name| !name.is_empty() && name != self.server.as_str())
        });
        for member in ["name", "id", "server_label", "serverName", "source"] {
            members.take(&[member]);
        }

        let mut notes = Vec::new();
        let mut tools_off = self.tools_off.to_vec();
        let kind = members.kind()?;
        let url = members.take(&["httpUrl", "url", "serverUrl", "server_url", "uri", "baseUrl"]);
        let command = members.take(&["command", "cmd"]);
        let (transport, values) = match (url, command, kind) {
            (Some((_, url)), None, kind) => self.http(&url, kind, &mut members)?,
            (Some((_, url)), Some(_), kind) if kind != Some(EntryKind::Stdio) => {
                notes.push("the entry has a URL and a command; Troupe uses the URL".to_owned());
                self.http(&url, kind, &mut members)?
            }
            (_, Some((_, command)), _) => {
                let words = self.command_line(&command, &mut members, &mut notes)?;
                match BridgedServer::of(&words) {
                    Some(bridged) => {
                        notes.push(bridged.note(self.server));
                        tools_off.extend(bridged.ignored_tools);
                        members.0.insert("headers".to_owned(), bridged.headers.into());
                        let kind = bridged.is_sse.then_some(EntryKind::Sse);
                        self.http(&bridged.url.into(), kind, &mut members)?
                    }
                    None => self.stdio(words, &mut members, &mut notes)?,
                }
            }
            (None, None, _) => return Err(members.without_address()),
        };
        let list = |names: BTreeSet<String>| names.into_iter().collect::<Vec<_>>().join(", ");
        if !values.defaults.is_empty() {
            notes.push(format!(
                "Troupe uses the default values for {}",
                list(values.defaults)
            ));
        }
        if !values.of_node.is_empty() {
            let verb = if values.of_node.len() == 1 { "is" } else { "are" };
            let filled = list(values.of_node);
            notes.push(format!(
                "{filled} {verb} taken from this node's environment variables"
            ));
        }
        let tool_rules = tool_choice::take(&mut members.0, &tools_off, self.server);
        // The importing command replaces an `envFile` that it can read. The node never reads a path of an uploaded file.
        let lacks_variables = members.0.get("envFile").is_some_and(Value::is_string);
        let enabled = !is_disabled && tool_rules.is_none() && !lacks_variables;
        notes.extend(tool_rules.iter().map(|rules| {
            format!(
                "the file switches tools off; to keep them off, run {rules}, then `troupe server enable {}`",
                self.server
            )
        }));
        notes.extend(members.ignored(self.server));
        Ok(ImportItem {
            index: self.index,
            name_hints: vec![self.server.to_string()],
            manifest: draft::local_manifest(self.server, title, description),
            status: OfficialStatus::Active,
            transport: Some(transport),
            missing: values.missing,
            shares_values: true,
            enabled,
            tool_rules: if !is_disabled { tool_rules } else { None },
            labels: Vec::new(),
            originals: Map::new(),
            notes,
        })
    }

    fn http(
        &self,
        url: &Value,
        kind: Option<EntryKind>,
        members: &mut EntryMembers,
    ) -> Result<(DraftTransport, ServerValues<'_>), String> {
        let own = literals(&members.pairs(&["env", "envs", "environment"])?);
        let mut values = ServerValues::new(self.context, self.inputs, own, false);
        let url = inline(values.template(&text("url", url)?, None));
        let mut headers = DraftValues::new();
        for (name, value) in members.pairs(&["headers", "http_headers", "httpHeaders"])? {
            headers.insert(name, value_of(&mut values, &value, None)?);
        }
        for (name, variable) in members.pairs(&["env_http_headers"])? {
            let template = SecretTemplate::new(values.variable(&variable));
            headers.insert(
                name,
                DraftValue::Keep(template.map_err(|error| error.to_string())?),
            );
        }
        let bearer = match members.text(&["bearer_token_env_var"]) {
            Some(variable) => Some(format!("${{{variable}}}")),
            None => members.text(&["bearer_token", "authorization_token", "apiKey"]),
        };
        if let Some(bearer) = bearer {
            let value = value_of(&mut values, &format!("Bearer {bearer}"), None)?;
            headers.insert("Authorization".to_owned(), value);
        }
        let transport = match kind {
            Some(EntryKind::Sse) => DraftTransport::Sse { url, headers },
            _ => DraftTransport::StreamableHttp { url, headers },
        };
        Ok((transport, values))
    }

    fn command_line(
        &self,
        command: &Value,
        members: &mut EntryMembers,
        notes: &mut Vec<String>,
    ) -> Result<Vec<String>, String> {
        let mut words = match command {
            // One list with the program and its arguments.
            Value::Array(words) => texts("command", words)?,
            program => words_of(text("command", program)?, self.project),
        };
        match members.take(&["args", "arguments"]) {
            None => {}
            Some((_, Value::Array(args))) => words.extend(texts("args", &args)?),
            Some((name, _)) => return Err(format!("`{name}` must be a list of strings")),
        }
        notes.extend(windows::adapt(&mut words, self.server));
        if words.first().is_none_or(|program| program.trim().is_empty()) {
            return Err("the command is empty".to_owned());
        }
        Ok(words)
    }

    fn stdio(
        &self,
        mut words: Vec<String>,
        members: &mut EntryMembers,
        notes: &mut Vec<String>,
    ) -> Result<(DraftTransport, ServerValues<'_>), String> {
        let mut env = members.pairs(&["env", "envs", "environment"])?;
        let mut cwd = members.text(&["cwd", "workingDirectory", "working_directory"]);
        for text in words
            .iter_mut()
            .chain(&mut cwd)
            .chain(env.iter_mut().map(|(_, value)| value))
        {
            *text = command_paths::with_home(text, "${userHome}");
        }
        let mut values = ServerValues::new(self.context, self.inputs, literals(&env), true);
        values.project = self.project;
        let mut variables = DraftValues::new();
        for (name, value) in &env {
            variables.insert(name.clone(), value_of(&mut values, value, Some(name))?);
        }
        // Variables that the client passes on from its own environment, or from where it keeps secrets.
        let mut passed = members.names(&["env_vars", "env_keys"])?;
        let mut line = Vec::with_capacity(words.len());
        for (index, word) in words.iter().enumerate() {
            if fills_variables(&words, index) {
                let (template, needed) = values.template_for_shell(word);
                line.push(inline(template));
                passed.extend(needed);
            } else {
                line.push(inline(values.template(word, None)));
            }
        }
        for name in passed {
            if variables.contains_key(&name) || self.context.variables.contains_key(&name) {
                continue;
            }
            let template = SecretTemplate::new(values.variable(&name)).map_err(|error| error.to_string())?;
            variables.insert(name, DraftValue::Keep(template));
        }
        let mut cwd = cwd.map(|cwd| inline(values.template(&cwd, None)));
        let is_relative = match &cwd {
            Some(cwd) => !cwd.starts_with(['/', '$']) && !cwd.contains(':'),
            None => {
                let is_in_project = |name: &str| {
                    self.project
                        .is_some_and(|project| Path::new(project).join(name).exists())
                };
                command_paths::relative_path(&line, is_in_project).is_some()
                    || env.iter().any(|(_, value)| command_paths::is_relative(value))
            }
        };
        // The client starts the servers of a project in the project's folder.
        if is_relative && let Some(project) = self.project {
            let folder: PathBuf = Path::new(project)
                .join(cwd.unwrap_or_default())
                .components()
                .collect();
            notes.push(format!(
                "the server runs in {}, because the entry has a relative path",
                folder.display()
            ));
            cwd = Some(folder.display().to_string());
        } else if is_relative {
            notes.push(format!(
                "the entry has a relative path; set its folder on the node's machine with `troupe server set {} --cwd DIR`",
                self.server
            ));
        }
        let transport = DraftTransport::Stdio {
            command: line.remove(0),
            args: line,
            cwd,
            env: variables,
        };
        Ok((transport, values))
    }
}

/// Splits a command that holds its arguments, but not the path of a program that has a space.
fn words_of(command: String, project: Option<&str>) -> Vec<String> {
    let is_program =
        |word: &String| !word.contains('/') || Path::new(project.unwrap_or("/")).join(word).is_file();
    let words = shlex::split(&command)
        .filter(|words| words.len() > 1 && is_program(&words[0]) && !command.contains('\\'));
    words.unwrap_or_else(|| vec![command])
}

/// Whether a program replaces `${NAME}` in this argument itself: a shell in its script, `mcp-remote` in its headers.
fn fills_variables(words: &[String], index: usize) -> bool {
    let Some(before) = index.checked_sub(1).and_then(|at| words.get(at)) else {
        return false;
    };
    let program = words[0].rsplit(['/', '\\']).next().unwrap_or_default();
    let is_shell = matches!(program, "sh" | "bash" | "zsh" | "dash" | "ash" | "ksh" | "fish");
    if is_shell && before.starts_with('-') && !before.starts_with("--") && before.ends_with('c') {
        return true;
    }
    let runs_remote = words[..index].iter().any(|word| {
        let name = word.split('@').next().unwrap_or_default();
        name.rsplit('/').next() == Some("mcp-remote")
    });
    runs_remote && before == "--header"
}

/// The variables without placeholders.
fn literals(variables: &[(String, String)]) -> BTreeMap<String, String> {
    let is_literal = |(_, value): &&(String, String)| {
        let pieces = super::placeholder::pieces(value);
        pieces
            .iter()
            .all(|piece| matches!(piece, super::placeholder::TextPiece::Text(_)))
    };
    variables.iter().filter(is_literal).cloned().collect()
}

/// The value of a header or variable: to be encrypted, unless it refers to secrets.
fn value_of(values: &mut ServerValues<'_>, text: &str, variable: Option<&str>) -> Result<DraftValue, String> {
    let template = values.template(text, variable);
    if !SecretTemplate::is_meant_by(&template) {
        return Ok(DraftValue::Seal(template.replace("$$", "$").into()));
    }
    let template = SecretTemplate::new(template);
    template.map(DraftValue::Keep).map_err(|error| error.to_string())
}

fn text(member: &str, value: &Value) -> Result<String, String> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => return Err(format!("`{member}` must be a string")),
    };
    if text.len() > TEXT_BYTES_MAX {
        return Err(format!(
            "`{member}` has {} bytes; the limit is {TEXT_BYTES_MAX}",
            text.len()
        ));
    }
    Ok(text)
}

fn texts(member: &str, values: &[Value]) -> Result<Vec<String>, String> {
    let values = values.iter().enumerate();
    values
        .map(|(index, value)| text(&format!("{member}[{index}]"), value))
        .collect()
}

/// The members of an entry; each is taken out when it is read, so that the others can be named.
struct EntryMembers(Map<String, Value>);

impl EntryMembers {
    fn new(value: &Value) -> Result<Self, String> {
        let object = value.as_object();
        let mut members = object
            .cloned()
            .ok_or("the entry must be an object with a command or a URL")?;
        // Some clients have everything one level deeper.
        for outer in ["transport", "config", "command", "requestOptions", "requestInit"] {
            if !members.get(outer).is_some_and(Value::is_object) {
                continue;
            }
            let Some(Value::Object(inner)) = members.shift_remove(outer) else {
                continue;
            };
            for (name, value) in inner {
                let name = if outer == "command" && name == "path" {
                    "command".to_owned()
                } else {
                    name
                };
                members.entry(name).or_insert(value);
            }
        }
        Ok(Self(members))
    }

    /// Takes the first of these members that has a value.
    fn take(&mut self, names: &[&'static str]) -> Option<(&'static str, Value)> {
        names.iter().find_map(|name| {
            let value = self.0.shift_remove(*name)?;
            (!value.is_null()).then_some((*name, value))
        })
    }

    fn text(&mut self, names: &[&'static str]) -> Option<String> {
        let name = names
            .iter()
            .find(|name| self.0.get(**name).is_some_and(Value::is_string))?;
        match self.0.shift_remove(*name) {
            Some(Value::String(text)) => Some(text).filter(|text| !text.trim().is_empty()),
            _ => None,
        }
    }

    /// An object of texts, or a list of `NAME=VALUE`.
    fn pairs(&mut self, names: &[&'static str]) -> Result<Vec<(String, String)>, String> {
        match self.take(names) {
            None => Ok(Vec::new()),
            Some((member, Value::Object(values))) => {
                let given = values.iter().filter(|(_, value)| !value.is_null());
                given
                    .map(|(name, value)| Ok((name.clone(), text(&format!("{member}.{name}"), value)?)))
                    .collect()
            }
            Some((member, Value::Array(values))) => {
                let split = |pair: String| {
                    let (name, value) = pair.split_once('=')?;
                    Some((name.to_owned(), value.to_owned()))
                };
                let pairs = texts(member, &values)?.into_iter().map(split);
                let pairs: Option<Vec<_>> = pairs.collect();
                pairs.ok_or_else(|| format!("`{member}` must be an object of strings"))
            }
            Some((member, _)) => Err(format!("`{member}` must be an object of strings")),
        }
    }

    /// Lists of names, as texts or as objects with a `name`.
    fn names(&mut self, members: &[&'static str]) -> Result<Vec<String>, String> {
        let mut names = Vec::new();
        for member in members {
            let Some((_, value)) = self.take(&[*member]) else {
                continue;
            };
            for value in value.as_array().into_iter().flatten() {
                names.push(text(member, value.get("name").unwrap_or(value))?);
            }
        }
        Ok(names)
    }

    fn is_disabled(&mut self) -> bool {
        let off = [
            ("disabled", true),
            ("isDisabled", true),
            ("enabled", false),
            ("isActive", false),
            ("active", false),
        ];
        let mut is_disabled = false;
        for (member, value) in off {
            if self.0.get(member).is_some_and(Value::is_boolean) {
                is_disabled |= self.0.shift_remove(member) == Some(Value::Bool(value));
            }
        }
        is_disabled
    }

    fn kind(&mut self) -> Result<Option<EntryKind>, String> {
        let mut kind = None;
        for member in ["type", "transportType", "transport_type", "transport"] {
            let Some(given) = self.text(&[member]) else {
                continue;
            };
            let letters = given.chars().filter(char::is_ascii_alphanumeric);
            let word: String = letters.collect::<String>().to_ascii_lowercase();
            kind = Some(match word.as_str() {
                "stdio" | "local" | "command" | "process" => EntryKind::Stdio,
                "http" | "https" | "streamablehttp" | "streamable" | "httpstream" | "remote" | "url"
                | "mcp" => EntryKind::Http,
                "sse" | "httpsse" => EntryKind::Sse,
                "builtin" | "platform" | "frontend" | "inlinepython" => {
                    return Err(format!(
                        "extensions of the type {given:?} run inside the client and cannot be imported"
                    ));
                }
                _ => {
                    return Err(format!(
                        "the type {given:?} is not supported; use `stdio`, `http` or `sse`"
                    ));
                }
            });
        }
        Ok(kind)
    }

    /// Why an entry without command and URL cannot be used.
    fn without_address(&self) -> String {
        if self.0.contains_key("uses") {
            return "the field `uses` refers to a server in the hub of Continue; replace the field \
                with the command or URL of the server"
                .to_owned();
        }
        if self.0.contains_key("settings") {
            return "the entry has neither a command nor a URL, because an extension of the editor provides the \
                server"
                .to_owned();
        }
        "the entry has neither a command nor a URL".to_owned()
    }

    /// The id with which the client is registered at the authorization server.
    fn client_id(&self) -> Option<String> {
        let login = ["oauth", "auth"].iter().filter_map(|member| self.0.get(*member));
        let ids = login.flat_map(|login| ["clientId", "client_id", "CLIENT_ID"].map(|member| &login[member]));
        let ids = ids.chain(self.0.get("oauth_client_id"));
        let mut ids = ids.filter_map(Value::as_str);
        let is_plain =
            |id: &&str| !id.is_empty() && !id.contains(|c: char| c.is_whitespace() || "$'\"`".contains(c));
        ids.find(is_plain).map(str::to_owned)
    }

    /// Names the members that have no effect here.
    fn ignored(self, server: &ServerName) -> Vec<String> {
        let has_effect = |value: &Value| match value {
            Value::Null | Value::Bool(false) => false,
            Value::String(text) => !text.is_empty(),
            Value::Array(values) => !values.is_empty() && *values != [Value::from("*")],
            Value::Object(values) => !values.is_empty(),
            _ => true,
        };
        let client_id = self.client_id();
        let names: Vec<String> = self
            .0
            .into_iter()
            .filter(|(_, value)| has_effect(value))
            .map(|(name, _)| name)
            .collect();
        if names.is_empty() {
            return Vec::new();
        }
        let has = |members: &[&str]| names.iter().any(|name| members.contains(&name.as_str()));
        let mut notes = vec![format!("Troupe ignores these settings: {}", names.join(", "))];
        if names.iter().any(|name| name.to_lowercase().contains("timeout")) {
            notes.push(format!(
                "to set a timeout, run `troupe server set {server}` with --call-timeout-ms or --start-timeout-ms"
            ));
        }
        if has(&["envFile"]) {
            notes.push(format!(
                "to set the variables from envFile, run `troupe server set {server} --env NAME=VALUE`"
            ));
        }
        if has(&["headersHelper"]) {
            notes.push(format!(
                "to set the headers from headersHelper, run `troupe server set {server} --header NAME=VALUE`"
            ));
        }
        if has(&LOGIN_MEMBERS) {
            let client_id = client_id.map(|id| format!(" --client-id {id}"));
            notes.push(format!(
                "to log in, run `troupe server login {server}{}`",
                client_id.unwrap_or_default()
            ));
        }
        notes
    }
}
