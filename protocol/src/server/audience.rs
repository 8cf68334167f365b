//! How much of a server's entry a person sees. Arguments and addresses often hold credentials, and neither names nor forms
//! tell which: so only administrators see them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::grpc::GrpcDescriptors;
use super::manifest::{Argument, Input, KeyValueInput, ServerJson};
use super::manifest::{META_IMPORTED_FILE, META_IMPORTED_PACKAGE, META_IMPORTED_VALUES};
use super::operation::{OpenApiDocument, Transport};
use crate::access::{Principal, Role, TemplatePart};

/// Replacement for text that only administrators can see.
const HIDDEN: &str = "[hidden]";
/// Minimum length of hidden text. Shorter parts of arguments and addresses are often ordinary words.
const HIDDEN_CHARS_MIN: usize = 6;
/// The scheme of a header's credentials, which servers name when they reject them.
const BEARER: &str = "Bearer";

/// Readers of a description of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// Administrators, who see command lines, addresses and messages unchanged.
    Administrators,
    /// All other users, who see only the name of the program or the host of the address.
    Others,
}

impl Audience {
    /// The audience to which a principal belongs.
    pub fn of(principal: &Principal) -> Self {
        if principal.may(Role::Admin) {
            Self::Administrators
        } else {
            Self::Others
        }
    }

    /// The transport of a server for this audience.
    pub fn transport(self, transport: &Transport) -> Transport {
        match self {
            Self::Administrators => transport.clone(),
            Self::Others => outline(transport),
        }
    }

    /// The command or address of a server in one line.
    pub fn endpoint(self, transport: &Transport) -> String {
        match (self, transport) {
            (Self::Administrators, transport) => transport.endpoint(),
            (Self::Others, Transport::Stdio { command, .. }) => Self::program(command).to_owned(),
            (
                Self::Others,
                Transport::StreamableHttp { url, .. }
                | Transport::Sse { url, .. }
                | Transport::Grpc { url, .. },
            ) => host(url),
            (Self::Others, Transport::OpenApi { base_url, .. }) => host(base_url),
        }
    }

    /// The mask for a server's own text. Only administrators see parts of its arguments and address.
    pub fn text_mask(self, transport: Option<&Transport>) -> TextMask {
        let pieces = match (self, transport) {
            (Self::Others, Some(transport)) => private_pieces(transport),
            _ => Vec::new(),
        };
        TextMask { pieces }
    }

    /// The name of a command's program, without its folder.
    pub fn program(command: &str) -> &str {
        command.rsplit(['/', '\\']).next().unwrap_or(command)
    }

    /// The manifest of a server. Although manifests are public, some contain credentials, which only administrators
    /// see.
    pub fn manifest(self, manifest: &Arc<ServerJson>) -> Arc<ServerJson> {
        let has_values = !(manifest.packages.is_empty() && manifest.remotes.is_empty());
        let mut shown = Arc::clone(manifest);
        if self == Self::Others && has_values {
            hide_values(Arc::make_mut(&mut shown));
        }
        for key in [META_IMPORTED_FILE, META_IMPORTED_VALUES, META_IMPORTED_PACKAGE] {
            if self == Self::Others && manifest.meta.contains_key(key) {
                Arc::make_mut(&mut shown).meta.remove(key);
            }
        }
        shown
    }
}

/// Hides the private parts of one server's settings in what that server says.
#[derive(Debug)]
pub struct TextMask {
    /// The longest first: one may be a part of another.
    pieces: Vec<String>,
}

impl TextMask {
    /// The text for the audience.
    pub fn apply(&self, text: &str) -> String {
        let hide = |text: String, piece: &String| {
            if text.contains(piece.as_str()) {
                text.replace(piece.as_str(), HIDDEN)
            } else {
                text
            }
        };
        self.pieces.iter().fold(text.to_owned(), hide)
    }
}

/// The host of an address; [`HIDDEN`] if the text is not an address.
pub(super) fn host(address: &str) -> String {
    let url = url::Url::parse(address).ok();
    let host = url.as_ref().and_then(url::Url::host_str);
    host.unwrap_or(HIDDEN).to_owned()
}

/// An address that ends with its host.
fn address_of_host(address: &str) -> String {
    let scheme = address.split_once("://").map_or("http", |(scheme, _)| scheme);
    format!("{scheme}://{}/", host(address))
}

fn outline(transport: &Transport) -> Transport {
    let (headers, security) = Default::default();
    match transport {
        Transport::Stdio { command, .. } => Transport::Stdio {
            command: Audience::program(command).to_owned(),
            args: Vec::new(),
            cwd: None,
            env: headers,
        },
        Transport::StreamableHttp { url, .. } => Transport::StreamableHttp {
            url: address_of_host(url),
            headers,
        },
        Transport::Sse { url, .. } => Transport::Sse {
            url: address_of_host(url),
            headers,
        },
        Transport::OpenApi {
            document, base_url, ..
        } => Transport::OpenApi {
            document: OpenApiDocument {
                url: None,
                operations: Vec::new(),
                notes: Vec::new(),
                text: None,
                ..document.clone()
            },
            base_url: address_of_host(base_url),
            headers,
            security,
        },
        Transport::Grpc { url, descriptors, .. } => Transport::Grpc {
            url: address_of_host(url),
            headers,
            descriptors: descriptors.as_ref().map(|descriptors| GrpcDescriptors {
                notes: Vec::new(),
                text: None,
                ..descriptors.clone()
            }),
        },
    }
}

/// All texts of a transport that only administrators see, as a whole and in parts, longest first.
fn private_pieces(transport: &Transport) -> Vec<String> {
    let templates = transport.templates().flat_map(|(_, template)| template.parts());
    let mut texts: Vec<String> = templates
        .filter_map(|part| match part {
            TemplatePart::Literal(text) => Some(text),
            TemplatePart::Secret(_) => None,
        })
        .collect();
    match transport {
        Transport::Stdio {
            command, args, cwd, ..
        } => {
            texts.extend(args.iter().cloned());
            texts.extend(cwd.clone());
            texts.extend(
                command
                    .strip_suffix(Audience::program(command))
                    .map(str::to_owned),
            );
        }
        Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. } | Transport::Grpc { url, .. } => {
            texts.extend(behind_host(url));
        }
        Transport::OpenApi {
            document, base_url, ..
        } => {
            texts.extend(behind_host(base_url));
            texts.extend(document.url.iter().flat_map(|url| behind_host(url)));
        }
    }
    let mut pieces = BTreeSet::new();
    for text in &texts {
        let value = text.split_once(['=', ':']).map_or("", |(_, value)| value.trim());
        let is_part = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | '+' | '~');
        let words = text.split(|c| !is_part(c)).map(|word| word.trim_matches('-'));
        pieces.extend([text.as_str(), value].into_iter().chain(words));
    }
    // Without its folder, a path would read as another one. The program's name alone stays visible.
    if let Transport::Stdio { command, .. } = transport
        && Audience::program(command) != command.as_str()
    {
        pieces.insert(command.as_str());
    }
    let is_private = |piece: &&str| piece.chars().count() >= HIDDEN_CHARS_MIN && piece.trim() != BEARER;
    let mut pieces: Vec<String> = pieces.into_iter().filter(is_private).map(str::to_owned).collect();
    pieces.sort_by_key(|piece| std::cmp::Reverse(piece.len()));
    pieces
}

/// User, password, path, query and fragment of an address, as written and decoded.
fn behind_host(address: &str) -> Vec<String> {
    let Ok(url) = url::Url::parse(address) else {
        return vec![address.to_owned()];
    };
    let parts = [
        Some(url.username()),
        url.password(),
        Some(url.path()),
        url.query(),
        url.fragment(),
    ];
    let parts = parts.into_iter().flatten().map(str::to_owned);
    let decoded = url.query_pairs().map(|(_, value)| value.into_owned());
    parts.chain(decoded).collect()
}

fn hide_values(manifest: &mut ServerJson) {
    for package in &mut manifest.packages {
        let arguments = package.runtime_arguments.iter_mut();
        arguments
            .chain(&mut package.package_arguments)
            .for_each(hide_argument);
        package.environment_variables.iter_mut().for_each(hide_named);
        package.transport.headers.iter_mut().for_each(hide_named);
        package.transport.url = package.transport.url.as_deref().map(public_address);
    }
    for remote in &mut manifest.remotes {
        remote.headers.iter_mut().for_each(hide_named);
        remote.variables.values_mut().for_each(hide_secret);
        remote.url = public_address(&remote.url);
    }
}

fn hide_argument(argument: &mut Argument) {
    let name = argument.name.as_deref().or(argument.value_hint.as_deref());
    let is_secret = name.is_some_and(super::hidden_args::names_credential);
    hide_input(&mut argument.input, is_secret);
    if let Some(value) = &mut argument.input.value {
        super::hidden_args::hide(std::slice::from_mut(value));
    }
}

fn hide_named(value: &mut KeyValueInput) {
    let is_secret = super::hidden_args::names_credential(&value.name);
    hide_input(&mut value.input, is_secret);
}

fn hide_secret(input: &mut Input) {
    hide_input(input, false);
}

/// Hides the value of a manifest's input. Placeholders (`{token}`) stay, because readers of the manifest need them.
fn hide_input(input: &mut Input, is_secret: bool) {
    if is_secret || input.is_secret == Some(true) {
        let is_literal = |value: &mut String| super::validate::braced_names(value).is_empty();
        input.value.take_if(is_literal);
        input.default.take_if(is_literal);
    }
    input.variables.values_mut().for_each(hide_secret);
}

/// An address without user and fragment, and without the literal values of its query.
fn public_address(address: &str) -> String {
    let (address, _) = address.split_once('#').unwrap_or((address, ""));
    let (base, query) = address.split_once('?').unwrap_or((address, ""));
    let base = match base.split_once("://") {
        Some((scheme, rest)) => {
            let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            let host = authority.rsplit('@').next().unwrap_or(authority);
            format!("{scheme}://{host}{path}")
        }
        None => base.to_owned(),
    };
    let is_open = |pair: &&str| !super::validate::braced_names(pair).is_empty();
    let query: Vec<&str> = query.split('&').filter(is_open).collect();
    if query.is_empty() {
        base
    } else {
        format!("{base}?{}", query.join("&"))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;
    use crate::access::SecretTemplate;

    fn stdio(args: &[&str]) -> Transport {
        Transport::Stdio {
            command: "/opt/secret-folder/npx".into(),
            args: args.iter().map(|arg| (*arg).to_owned()).collect(),
            cwd: Some("/home/secret-home".into()),
            env: BTreeMap::from([("KEY".to_owned(), SecretTemplate::literal("literal-value"))]),
        }
    }

    fn http(url: &str) -> Transport {
        Transport::StreamableHttp {
            url: url.into(),
            headers: BTreeMap::new(),
        }
    }

    #[test]
    fn others_see_program_or_host_only() {
        let command = stdio(&["VALUE1", "-p", "VALUE2"]);
        let address = http("https://user:VALUE1@host.example:8443/VALUE2/mcp?k=VALUE3#VALUE4");
        for (transport, endpoint) in [(&command, "npx"), (&address, "host.example")] {
            let shown = serde_json::to_string(&Audience::Others.transport(transport)).unwrap();
            for private in ["VALUE", "secret", "literal", "8443"] {
                assert!(!shown.contains(private), "{shown}");
            }
            assert_eq!(Audience::Others.endpoint(transport), endpoint);
            assert_eq!(&Audience::Administrators.transport(transport), transport);
        }
        assert_eq!(
            Audience::Administrators.endpoint(&address),
            "https://host.example:8443/VALUE2/mcp"
        );
    }

    #[test]
    fn messages_lose_pieces_of_arguments_and_addresses() {
        let command = stdio(&["-c", "login --with 'VALUE1'; run", "--pass=p@ss w0rd!"]);
        let said = "server npx ended: bad login VALUE1 in /home/secret-home (p@ss w0rd!, literal-value)";
        assert_eq!(
            Audience::Others.text_mask(Some(&command)).apply(said),
            "server npx ended: bad login [hidden] in [hidden] ([hidden], [hidden])"
        );
        assert_eq!(
            Audience::Administrators.text_mask(Some(&command)).apply(said),
            said
        );
        let address = http("https://host.example/VALUE2/mcp?key=VALUE%203");
        assert_eq!(
            Audience::Others
                .text_mask(Some(&address))
                .apply("no route /VALUE2/mcp on host.example for VALUE 3"),
            "no route [hidden] on host.example for [hidden]"
        );
    }

    #[test]
    fn the_path_of_a_command_is_hidden_as_a_whole() {
        let said = r#"command "/opt/secret-folder/npx" was not found; install npx"#;
        assert_eq!(
            Audience::Others.text_mask(Some(&stdio(&[]))).apply(said),
            r#"command "[hidden]" was not found; install npx"#
        );
    }

    #[test]
    fn manifests_lose_secret_values_and_keep_placeholders() {
        let manifest = ServerJson::from_value(json!({
            "name": "com.example/x", "description": "x", "version": "1.0.0",
            "packages": [{
                "registryType": "npm", "identifier": "x", "transport": { "type": "stdio" },
                "packageArguments": [
                    { "type": "positional", "value": "stdio" },
                    { "type": "positional", "value": "--api-key=VALUE" },
                    { "type": "named", "name": "--token", "value": "VALUE" },
                    { "type": "named", "name": "--to", "value": "VALUE", "isSecret": true },
                ],
                "environmentVariables": [{ "name": "API_KEY", "value": "VALUE" }],
            }],
            "remotes": [{
                "type": "streamable-http", "url": "https://me:VALUE@host.example/mcp?k=VALUE&t={t}",
                "headers": [{ "name": "Authorization", "value": "Bearer {token}" }],
                "variables": { "t": { "isSecret": true, "default": "VALUE" } },
            }],
        }))
        .unwrap();
        let manifest = Arc::new(manifest);
        let shown = serde_json::to_string(&Audience::Others.manifest(&manifest)).unwrap();
        assert!(!shown.contains("VALUE"), "{shown}");
        for public in [r#""stdio""#, "https://host.example/mcp?t={t}", "Bearer {token}"] {
            assert!(shown.contains(public), "{public}: {shown}");
        }
        assert_eq!(Audience::Administrators.manifest(&manifest), manifest);
    }
}
