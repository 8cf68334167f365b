//! Names for servers that have no unique name in the file, as when only the server's own object was copied. Pure.

use serde_json::Value;
use troupe_protocol::server::ServerName;
use url::Url;

/// Parts of a host that do not tell servers apart.
const COMMON_LABELS: [&str; 4] = ["www", "mcp", "api", "docs"];
/// What names of packages begin and end with.
const PREFIXES: [&str; 3] = ["mcp-server-", "server-", "mcp-"];
const SUFFIXES: [&str; 3] = ["-mcp-server", "-server", "-mcp"];

/// A name after the host or the package of a server. Nothing for a value that has a command alone: editors have keyboard
/// shortcuts of that form.
pub(super) fn of_server(server: &Value) -> Option<ServerName> {
    let text = |members: &[&str]| members.iter().find_map(|member| server[*member].as_str());
    if let Some(url) = text(&["url", "httpUrl", "serverUrl", "uri"]) {
        return of_url(url);
    }
    let lists = ["command", "args"]
        .iter()
        .filter_map(|member| server[*member].as_array());
    let words = text(&["command", "cmd"]).into_iter();
    let words: Vec<&str> = words.chain(lists.flatten().filter_map(Value::as_str)).collect();
    let [program, args @ ..] = words.as_slice() else {
        return None;
    };
    if args.is_empty() {
        return None;
    }
    // `mcp-remote` and similar programs only lead to another server.
    let is_url = |word: &&&str| word.starts_with("http://") || word.starts_with("https://");
    if let Some(url) = args.iter().find(is_url) {
        return of_url(url);
    }
    let is_server =
        |word: &&&str| !word.starts_with('-') && (word.contains("mcp") || word.contains("server"));
    let is_package = |word: &&&str| !word.starts_with('-');
    let named = args.iter().rev().find(is_server);
    of_package(named.or_else(|| args.iter().find(is_package)).unwrap_or(program))
}

/// A name with the folder of a project: `db-shop`. Unlike a number, the folder stays the same when other projects are removed.
pub(super) fn in_project(server: ServerName, project: &str) -> ServerName {
    let folder = project.rsplit(['/', '\\']).find(|folder| !folder.is_empty());
    let named = folder.and_then(|folder| ServerName::from_any(&format!("{server}-{folder}")));
    named.unwrap_or(server)
}

fn of_url(url: &str) -> Option<ServerName> {
    let url = Url::parse(url).ok()?;
    let host = url.host_str()?;
    let mut labels = host.split('.').filter(|label| !COMMON_LABELS.contains(label));
    match url.domain() {
        Some(_) => ServerName::from_any(labels.next().unwrap_or(host)),
        None => ServerName::from_any(host),
    }
}

fn of_package(word: &str) -> Option<ServerName> {
    let last = word.rsplit(['/', '\\']).next().unwrap_or(word);
    let name = last.split(['@', '=', ':']).next().unwrap_or(last);
    let name = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    let name = PREFIXES
        .iter()
        .find_map(|prefix| name.strip_prefix(prefix))
        .unwrap_or(name);
    let name = SUFFIXES
        .iter()
        .find_map(|suffix| name.strip_suffix(suffix))
        .unwrap_or(name);
    ServerName::from_any(name)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_server_is_named_after_its_host_or_package() {
        let with_args = |args: &[&str]| json!({"command": "npx", "args": args});
        for (server, name) in [
            (json!({"url": "https://mcp.linear.app/sse"}), Some("linear")),
            (json!({"httpUrl": "http://127.0.0.1:3000/mcp"}), Some("127.0.0.1")),
            (
                with_args(&["-y", "@upstash/context7-mcp@latest", "--api-key", "KEY"]),
                Some("context7"),
            ),
            (
                with_args(&["@modelcontextprotocol/server-github"]),
                Some("github"),
            ),
            (
                with_args(&["-y", "mcp-remote", "https://mcp.notion.com/mcp"]),
                Some("notion"),
            ),
            (
                json!({"command": ["docker", "run", "ghcr.io/github/github-mcp-server"]}),
                Some("github"),
            ),
            (json!({"command": "uvx", "args": ["weather"]}), Some("weather")),
            (json!({"key": "ctrl+y", "command": "editor.undo"}), None),
        ] {
            let found = of_server(&server);
            assert_eq!(found.as_ref().map(ServerName::as_str), name, "{server}");
        }
    }
}
