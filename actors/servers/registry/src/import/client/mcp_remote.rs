//! Commands that run `mcp-remote`, with which clients without HTTP reach a URL. Troupe calls that URL itself: the bridge would log in
//! through a browser on the node's machine.

use serde_json::{Map, Value};
use troupe_protocol::server::ServerName;

/// Programs that run a package, and their words before its name.
const RUNNER_WORDS: [&str; 8] = ["npx", "bunx", "pnpx", "pnpm", "yarn", "npm", "dlx", "exec"];
/// Options without a value. They concern only the bridge.
const FLAGS: [&str; 6] = [
    "--allow-http",
    "--debug",
    "--silent",
    "--enable-proxy",
    "--no-oauth",
    "--keep-alive",
];
/// Options with a value that concern only the bridge.
const OWN_OPTIONS: [&str; 4] = ["--host", "--bind-host", "--auth-timeout", "--callback-path"];

/// What such a command says about its server.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct BridgedServer {
    pub url: String,
    pub is_sse: bool,
    pub headers: Map<String, Value>,
    pub ignored_tools: Vec<String>,
    /// The names of the options that have no effect now.
    other_options: Vec<String>,
}

impl BridgedServer {
    /// `None` if the words run something else.
    pub fn of(words: &[String]) -> Option<Self> {
        let program = |word: &str| word.rsplit('/').next()?.split('@').next().map(str::to_owned);
        let is_runner = |word: &&String| {
            word.starts_with('-') || program(word).is_some_and(|name| RUNNER_WORDS.contains(&&*name))
        };
        let mut words = words.iter().skip_while(is_runner).peekable();
        words.next_if(|word| !word.starts_with('@') && program(word).as_deref() == Some("mcp-remote"))?;
        // After `--package`, the program has the same name.
        words.next_if(|word| *word == "mcp-remote");
        let mut server = Self::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--header" => {
                    let (name, value) = words.next()?.split_once(':')?;
                    server.headers.insert(name.trim().to_owned(), value.trim().into());
                }
                "--transport" => server.is_sse = words.next()?.starts_with("sse"),
                "--ignore-tool" => server.ignored_tools.push(words.next()?.clone()),
                flag if FLAGS.contains(&flag) => {}
                option if option.starts_with("--") => {
                    if !OWN_OPTIONS.contains(&option) {
                        server.other_options.push(option.split('=').next()?.to_owned());
                    }
                    words.next_if(|value| !value.starts_with("--") && !server.url.is_empty());
                }
                url if server.url.is_empty() && url.starts_with("http") => url.clone_into(&mut server.url),
                // The port of the bridge's login.
                port if port.parse::<u16>().is_ok() => {}
                _ => return None,
            }
        }
        (!server.url.is_empty()).then_some(server)
    }

    pub fn note(&self, server: &ServerName) -> String {
        let note = format!(
            "Troupe calls the URL itself, without mcp-remote; if the server needs a login, run `troupe server login {server}`"
        );
        if self.other_options.is_empty() {
            return note;
        }
        format!(
            "{note}. These options of mcp-remote were not imported: {}",
            self.other_options.join(", ")
        )
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn read(line: &str) -> Option<BridgedServer> {
        BridgedServer::of(&shlex::split(line).unwrap())
    }

    #[test]
    fn the_url_and_the_options_are_read() {
        let line = "/usr/bin/npx -y mcp-remote@0.1.37 https://h.example/sse 9696 --debug --transport sse-only \
            --header 'X-Org: a:b' --ignore-tool 'delete*' --static-oauth-client-info '{}' --host 127.0.0.1";
        let expected = BridgedServer {
            url: "https://h.example/sse".to_owned(),
            is_sse: true,
            headers: Map::from_iter([("X-Org".to_owned(), "a:b".into())]),
            ignored_tools: vec!["delete*".to_owned()],
            other_options: vec!["--static-oauth-client-info".to_owned()],
        };
        assert_eq!(read(line), Some(expected));
        let named_twice = read("npx -p mcp-remote@latest mcp-remote https://h.example/mcp");
        assert_eq!(named_twice.unwrap().url, "https://h.example/mcp");
    }

    #[test]
    fn other_commands_stay_commands() {
        for line in [
            "docker run -i mcp-remote https://h.example/mcp",
            "npx @other/mcp-remote https://h.example/mcp",
            "npx mcp-remote ${URL}",
            "npx mcp-remote",
        ] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
