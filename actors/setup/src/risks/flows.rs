//! The table of which address or program receives which secret or data. A row that the former table lacks is a risk.

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::path::{Component, Path};

use serde_json::json;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::guard::GuardPlace;
use troupe_protocol::server::{ClearText, NewServer, names_credential};
use troupe_protocol::setup::RiskKind::Unprotects;
use troupe_protocol::setup::{Setup, SetupRisk};
use troupe_registry::{origin_of, without_version};
use troupe_secrets::sensitive::without_credentials;
use url::Host;

use super::coverage::places_of;
use super::risk;
use crate::files::printable;
use crate::rights::selects_all;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum DataReceiver {
    Address {
        origin: String,
        ca_certificate: Option<String>,
    },
    /// The words that can decide which code runs, and where it connects.
    Program(Vec<String>),
    /// Whatever program the server runs.
    Process,
}

#[derive(Debug, PartialEq)]
enum FlowData<'a> {
    Secret(SecretName),
    ClientHeader(&'a str),
    /// Tokens of callers, which the identity provider issues for this audience.
    Tokens(&'a str),
    Conversations,
    Checked {
        place: GuardPlace,
        servers: &'a [String],
        tools: &'a [String],
    },
    /// What belongs to the server of this name. A new server has nothing to lose.
    Own(&'a str, ServerData<'a>),
}

#[derive(Debug, PartialEq)]
enum ServerData<'a> {
    Calls,
    /// Personal accounts, and credentials in the server's entry.
    Credentials,
    /// All that a process without a sandbox reaches.
    Node,
    Read(&'a str),
    Write(&'a str),
    Host(&'a str),
    InstallVariable(&'a str),
}

struct DataFlow<'a> {
    table: &'static str,
    name: &'a str,
    receiver: DataReceiver,
    data: FlowData<'a>,
}

pub(super) fn risks(before: &Setup, after: &Setup) -> Vec<SetupRisk> {
    let mut former: HashMap<DataReceiver, Vec<FlowData<'_>>> = HashMap::new();
    for flow in flows_of(before) {
        former.entry(flow.receiver).or_default().push(flow.data);
    }
    let mut risks = Vec::new();
    for DataFlow {
        table,
        name,
        receiver,
        data,
    } in flows_of(after)
    {
        if former
            .get(&receiver)
            .is_some_and(|known| known.iter().any(|known| known.includes(&data)))
        {
            continue;
        }
        if let FlowData::Own(server, own) = &data {
            let Some(former_receiver) = before.servers.get(*server).and_then(receiver_of) else {
                continue;
            };
            // The server gets its first credentials.
            if *own == ServerData::Credentials && former_receiver == receiver {
                continue;
            }
        }
        risks.push(risk(
            Unprotects,
            table,
            name,
            &printable(&format!("{receiver} newly gets {data}")),
        ));
    }
    risks
}

/// The changes that pass because they look like settings. The plan names them, since only the program knows their effect.
pub(crate) fn notes_on_settings(before: &Setup, after: &Setup) -> Vec<String> {
    let mut notes = Vec::new();
    for (name, server) in &after.servers {
        let Some(former) = before.servers.get(name) else {
            continue;
        };
        let has_changed = server.args != former.args || server.env != former.env;
        let has_credentials = secrets_of(server).next().is_some() || has_own_credentials(server);
        if has_changed && has_credentials && receiver_of(server) == receiver_of(former) {
            notes.push(format!(
                "server {name} has credentials, and its options or variables change. Troupe takes them for settings; check that none of them names another host"
            ));
        }
    }
    notes
}

fn flows_of(setup: &Setup) -> Vec<DataFlow<'_>> {
    let mut flows = Vec::new();
    let mut add = |table, name, receiver, data| {
        flows.push(DataFlow {
            table,
            name,
            receiver,
            data,
        })
    };
    for (name, server) in &setup.servers {
        for (receiver, data) in of_server(name, server) {
            add("servers", name.as_str(), receiver, data);
        }
    }
    for (name, guard) in &setup.guards {
        let Some(webhook) = &guard.webhook else { continue };
        for place in places_of(guard) {
            add(
                "guards",
                name,
                address(&webhook.url, None),
                FlowData::Checked {
                    place: *place,
                    servers: &guard.servers,
                    tools: &guard.tools,
                },
            );
        }
    }
    for (name, model) in &setup.language_models {
        let secrets = model
            .headers
            .values()
            .map(ClearText::expose)
            .flat_map(secrets_in)
            .chain(model.api_key_secret.clone());
        for data in secrets.map(FlowData::Secret).chain([FlowData::Conversations]) {
            add("language_models", name, address(&model.url, None), data);
        }
    }
    for (name, catalog) in &setup.catalogs {
        for secret in catalog
            .headers
            .values()
            .map(ClearText::expose)
            .flat_map(secrets_in)
        {
            add(
                "catalogs",
                name,
                address(&catalog.url, None),
                FlowData::Secret(secret),
            );
        }
    }
    flows
}

fn of_server<'a>(name: &'a str, server: &'a NewServer) -> Vec<(DataReceiver, FlowData<'a>)> {
    let Some(receiver) = receiver_of(server) else {
        return Vec::new();
    };
    let mut rows = Vec::new();
    let document_url = server.openapi.as_ref().and_then(|source| source.url.as_ref());
    for secret in secrets_of(server).filter(|secret| secret.account_value().is_none()) {
        rows.extend(document_url.map(|url| {
            (
                address(url, server.ca_certificate.as_ref()),
                FlowData::Secret(secret.clone()),
            )
        }));
        rows.push((receiver.clone(), FlowData::Secret(secret)));
    }
    rows.extend(
        server
            .pass_headers
            .iter()
            .map(|header| (receiver.clone(), FlowData::ClientHeader(header))),
    );
    rows.extend(
        server
            .token_audience
            .iter()
            .map(|audience| (receiver.clone(), FlowData::Tokens(audience))),
    );
    if has_own_credentials(server) {
        rows.push((receiver.clone(), FlowData::Own(name, ServerData::Credentials)));
    }
    if matches!(receiver, DataReceiver::Address { .. }) {
        rows.push((receiver, FlowData::Own(name, ServerData::Calls)));
        return rows;
    }
    // Unlike a secret, calls follow a program to its next version and its other arguments.
    let command = server.command.clone().unwrap_or_default();
    let launcher = &server.args[..launcher_words(&command, &server.args)];
    let program = [command]
        .iter()
        .chain(launcher)
        .map(|word| without_version(word))
        .collect();
    rows.push((
        DataReceiver::Program(program),
        FlowData::Own(name, ServerData::Calls),
    ));
    let mut reached = Vec::new();
    if let Some(sandbox) = &server.sandbox {
        reached.extend(sandbox.allow_read.iter().map(|path| ServerData::Read(path)));
        reached.extend(sandbox.allow_write.iter().map(|path| ServerData::Write(path)));
        reached.extend(sandbox.allow_hosts.iter().map(|host| ServerData::Host(host)));
        reached.extend(
            sandbox
                .install_env
                .iter()
                .map(|variable| ServerData::InstallVariable(variable)),
        );
    } else {
        reached.push(ServerData::Node);
    }
    rows.extend(
        reached
            .into_iter()
            .map(|data| (DataReceiver::Process, FlowData::Own(name, data))),
    );
    rows
}

pub(super) fn receiver_of(server: &NewServer) -> Option<DataReceiver> {
    let of_openapi = server
        .openapi
        .as_ref()
        .and_then(|source| source.base_url.as_ref());
    let of_grpc = server.grpc.as_ref().and_then(|source| source.url.as_ref());
    if let Some(url) = server.url.as_ref().or(of_openapi).or(of_grpc) {
        return Some(address(url, server.ca_certificate.as_ref()));
    }
    let command = server.command.as_ref()?;
    let mut words = vec![command.clone(), server.cwd.clone().unwrap_or_default()];
    words.extend(without_settings(command, &server.args));
    for (name, value) in &server.env {
        let text = value.expose();
        let is_credential = (value.is_template() || names_credential(name)) && !text.contains("://");
        // A time zone has a slash too.
        if !is_credential && !text.split('/').all(is_plain) {
            words.push(format!("{name}={text}"));
        }
    }
    Some(DataReceiver::Program(words))
}

/// The arguments without the program's own long options whose values are plain words. Those of its launcher can choose other code.
fn without_settings(command: &str, args: &[String]) -> Vec<String> {
    let launcher_words = launcher_words(command, args);
    let mut words = args[..launcher_words].to_vec();
    let mut own = args[launcher_words..].iter().peekable();
    while let Some(arg) = own.next() {
        let has_plain_value =
            is_long_option(arg) && (arg.contains('=') || own.next_if(|value| is_plain(value)).is_some());
        let is_switch = is_long_option(arg) && own.peek().is_none_or(|next| next.starts_with('-'));
        if !has_plain_value && !is_switch {
            words.push(arg.clone());
        }
    }
    words
}

/// How many of the first arguments can choose the program.
fn launcher_words(command: &str, args: &[String]) -> usize {
    match PackageRunner::of(command, args) {
        Some(runner) if runner.refusal().is_none() => args.len().saturating_sub(runner.args.len()),
        None if args.iter().all(|arg| is_long_option(arg) || is_plain(arg))
            && args.first().is_some_and(|arg| is_long_option(arg)) =>
        {
            0
        }
        // Up to the last word that can name a file, image or module.
        None => args
            .iter()
            .rposition(|arg| !is_long_option(arg) && !is_plain(arg))
            .map_or(args.len(), |last| last + 1),
        Some(_) => args.len(),
    }
}

/// `--NAME`, or `--NAME=VALUE` with a plain value.
fn is_long_option(word: &str) -> bool {
    word.strip_prefix("--")
        .is_some_and(|option| option.splitn(2, '=').all(is_plain))
}

/// A word that is no path, address or code.
fn is_plain(word: &str) -> bool {
    word.starts_with(char::is_alphanumeric)
        && word
            .chars()
            .all(|letter| letter.is_alphanumeric() || "-_,".contains(letter))
        && !word.split(',').any(is_ip_address)
}

/// Resolvers read one decimal, octal or hexadecimal number as an address. Small numbers lie in 0.0.0.0/8, where no other host is.
fn is_ip_address(word: &str) -> bool {
    matches!(Host::parse(word), Ok(Host::Ipv4(address)) if address.octets()[0] != 0)
}

fn address(url: &str, ca_certificate: Option<&String>) -> DataReceiver {
    DataReceiver::Address {
        origin: origin_of(url),
        ca_certificate: ca_certificate.cloned(),
    }
}

fn secrets_in(text: &str) -> Vec<SecretName> {
    SecretTemplate::new(text)
        .into_iter()
        .flat_map(|template| template.secrets())
        .collect()
}

/// The values of headers and of OpenAPI's security schemes.
fn request_values(server: &NewServer) -> impl Iterator<Item = &ClearText> {
    let security = server
        .openapi
        .iter()
        .flat_map(|source| source.security.values().flatten());
    server.headers.values().chain(security)
}

fn secrets_of(server: &NewServer) -> impl Iterator<Item = SecretName> {
    let values = request_values(server)
        .chain(server.env.values())
        .map(ClearText::expose);
    let of_openapi = server
        .openapi
        .iter()
        .flat_map(|source| source.base_url.iter().chain(&source.url));
    let words = server
        .url
        .iter()
        .chain(&server.args)
        .chain(of_openapi)
        .map(String::as_str);
    values.chain(words).flat_map(secrets_in)
}

/// The names of the values that each user enters for a personal account.
pub(super) fn account_values(server: &NewServer) -> BTreeSet<String> {
    secrets_of(server)
        .filter_map(|secret| secret.account_value().map(str::to_owned))
        .collect()
}

fn has_own_credentials(server: &NewServer) -> bool {
    let written = json!({ "url": server.url, "args": server.args });
    server.accounts.is_some()
        || !account_values(server).is_empty()
        || without_credentials("", &written) != written
        || request_values(server).any(|value| !value.is_template())
        || server
            .env
            .iter()
            .any(|(name, value)| !value.is_template() && names_credential(name))
}

impl FlowData<'_> {
    fn includes(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Checked {
                    place,
                    servers,
                    tools,
                },
                Self::Checked {
                    place: other_place,
                    servers: other_servers,
                    tools: other_tools,
                },
            ) => {
                place == other_place && selects_all(servers, other_servers) && selects_all(tools, other_tools)
            }
            (Self::Own(server, data), Self::Own(other_server, other)) => {
                server == other_server && data.includes(other)
            }
            _ => self == other,
        }
    }
}

impl ServerData<'_> {
    fn includes(&self, other: &Self) -> bool {
        match (self, other) {
            _ if self == other => true,
            (Self::Node, _) => true,
            (Self::Read(folder), Self::Read(path))
            | (Self::Write(folder), Self::Read(path) | Self::Write(path)) => {
                let path = Path::new(path);
                path.starts_with(folder) && path.components().all(|part| part != Component::ParentDir)
            }
            _ => false,
        }
    }
}

impl fmt::Display for DataReceiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address { origin, .. } => f.write_str(origin),
            Self::Program(_) => f.write_str("this command"),
            Self::Process => f.write_str("its process"),
        }
    }
}

impl fmt::Display for FlowData<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Secret(name) => write!(f, "the secret {name}"),
            Self::ClientHeader(name) => write!(f, "the header {name} of clients"),
            Self::Tokens(audience) => write!(f, "tokens of callers for {audience}"),
            Self::Conversations => f.write_str("conversations with their results and documents"),
            Self::Checked { place, .. } => write!(f, "{place} of calls"),
            Self::Own(_, ServerData::Calls) => f.write_str("the server's calls"),
            Self::Own(_, ServerData::Credentials) => f.write_str("the server's credentials"),
            Self::Own(_, ServerData::Node) => f.write_str("the node's files and network, without a sandbox"),
            Self::Own(_, ServerData::Read(path)) => write!(f, "the right to read {path}"),
            Self::Own(_, ServerData::Write(path)) => write!(f, "the right to write {path}"),
            Self::Own(_, ServerData::Host(host)) => write!(f, "the right to reach {host}"),
            Self::Own(_, ServerData::InstallVariable(name)) => {
                write!(f, "the variable {name} in install scripts")
            }
        }
    }
}
