//! Entries that connect the client to Troupe. As servers, they would offer all tools twice.

use std::path::Path;

use troupe_protocol::server::ClearText;
use url::Url;

use crate::draft::{DraftTransport, DraftValue};
use crate::import::ImportContext;

/// Names under which the program is installed.
const PROGRAM_NAMES: [&str; 2] = ["troupe", "troupe-mcp"];

pub(super) fn connects_to_troupe(transport: Option<&DraftTransport>, context: &ImportContext) -> bool {
    match transport {
        Some(DraftTransport::StreamableHttp { url, .. } | DraftTransport::Sse { url, .. }) => {
            is_of_node(url, context)
        }
        Some(DraftTransport::Stdio {
            command, args, env, ..
        }) => {
            let node = env.get("TROUPE_NODE").and_then(|value| match value {
                DraftValue::Seal(text) => Some(text),
                DraftValue::Keep(_) => None,
            });
            let words: Vec<&str> = [command].into_iter().chain(args).map(String::as_str).collect();
            let is_proxy = words.iter().any(|word| is_of_node(word, context));
            is_proxy || connects(&words, node.map(ClearText::expose), context)
        }
        _ => false,
    }
}

/// Whether a command line runs `troupe connect` for this node: not for one that it names otherwise.
fn connects(words: &[&str], node: Option<&str>, context: &ImportContext) -> bool {
    let program = words.iter().position(|word| {
        let word = word.split('@').next().unwrap_or_default();
        let name = Path::new(word).file_stem().and_then(|name| name.to_str());
        name.is_some_and(|name| PROGRAM_NAMES.contains(&name))
    });
    let Some(arguments) = program.map(|at| &words[at + 1..]) else {
        return false;
    };
    let named = arguments
        .iter()
        .enumerate()
        .find_map(|(at, word)| match word.strip_prefix("--node") {
            Some("") => arguments.get(at + 1).copied(),
            Some(rest) => rest.strip_prefix('='),
            None => None,
        });
    let is_here = named.or(node).is_none_or(|url| is_same_address(url, context));
    arguments.contains(&"connect") && is_here
}

/// Whether a URL is one at which the node speaks MCP.
fn is_of_node(url: &str, context: &ImportContext) -> bool {
    let is_mcp = |url: &Url| url.path().split('/').any(|part| part == "mcp");
    is_same_address(url, context) && Url::parse(url).is_ok_and(|url| is_mcp(&url))
}

fn is_same_address(url: &str, context: &ImportContext) -> bool {
    let Ok(url) = Url::parse(url) else {
        return false;
    };
    let own = context.node_urls.iter().filter_map(|own| Url::parse(own).ok());
    own.into_iter().any(|own| {
        let is_same_host = url.host_str() == own.host_str() || (is_loopback(&url) && is_loopback(&own));
        let is_same_port = url.port_or_known_default() == own.port_or_known_default();
        is_same_host && is_same_port && url.path().starts_with(own.path().trim_end_matches('/'))
    })
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(url::Host::Domain(name)) => name == "localhost",
        Some(url::Host::Ipv4(address)) => address.is_loopback() || address.is_unspecified(),
        Some(url::Host::Ipv6(address)) => address.is_loopback() || address.is_unspecified(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn entries_for_this_node_are_recognised() {
        let context = ImportContext {
            node_urls: vec![
                "http://127.0.0.1:7500".into(),
                "https://tools.example/troupe".into(),
            ],
            ..ImportContext::default()
        };
        let stdio = |line: &str| {
            let mut words = line.split(' ').map(str::to_owned);
            DraftTransport::Stdio {
                command: words.next().unwrap_or_default(),
                args: words.collect(),
                cwd: None,
                env: BTreeMap::new(),
            }
        };
        let http = |url: &str| DraftTransport::StreamableHttp {
            url: url.to_owned(),
            headers: BTreeMap::new(),
        };
        for own in [
            stdio("/opt/bin/troupe connect"),
            stdio("uvx troupe-mcp connect --server x"),
            stdio("troupe --node http://localhost:7500 connect"),
            stdio("npx -y mcp-remote http://localhost:7500/mcp"),
            http("http://localhost:7500/mcp"),
            http("https://tools.example/troupe/mcp/servers/x"),
        ] {
            assert!(connects_to_troupe(Some(&own), &context), "{own:?}");
        }
        for other in [
            stdio("troupe status"),
            stdio("troupe connect --node=http://10.0.0.9:7500"),
            stdio("python server.py connect"),
            http("http://localhost:7501/mcp"),
            http("https://tools.example/mcp"),
        ] {
            assert!(!connects_to_troupe(Some(&other), &context), "{other:?}");
        }
    }
}
