//! The receiver of personal accounts: the origin of a URL, a package, or a program. Pure.

use semver::Version;
use troupe_adapters::openapi::DescriptionStore;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::Transport;
use url::Url;

/// The same for two transports if an account that was given for one may be sent to the other. A digest, because a command may
/// contain a credential.
pub fn account_origin(transport: Option<&Transport>) -> String {
    let words = match transport {
        None => Vec::new(),
        Some(Transport::Stdio {
            command,
            args,
            cwd,
            env,
        }) => {
            let mut words = program_of(command, args, cwd.as_deref());
            let values = env.values().map(SecretTemplate::as_str);
            words.extend(
                args.iter()
                    .map(String::as_str)
                    .chain(values)
                    .filter_map(origin_in),
            );
            words
        }
        Some(
            Transport::StreamableHttp { url, .. }
            | Transport::Sse { url, .. }
            | Transport::Grpc { url, .. }
            | Transport::OpenApi { base_url: url, .. },
        ) => vec![origin_of(url)],
    };
    DescriptionStore::digest(&words.join("\0"))
}

/// The origin of a URL; any other text as it is.
pub fn origin_of(text: &str) -> String {
    // A secret in the place of the host makes it no URL.
    let Ok(url) = Url::parse(text) else {
        return text.to_owned();
    };
    let Some(host) = url.host_str() else {
        return text.to_owned();
    };
    match url.port() {
        Some(port) => format!("{}://{host}:{port}", url.scheme()),
        None => format!("{}://{host}", url.scheme()),
    }
}

/// The origin of the URL in `URL` or `NAME=URL`.
fn origin_in(word: &str) -> Option<String> {
    let (start, _) = word.split_once("://")?;
    Some(origin_of(&word[start.find('=').map_or(0, |at| at + 1)..]))
}

fn program_of(command: &str, args: &[String], cwd: Option<&str>) -> Vec<String> {
    let mut words = vec![command.to_owned()];
    match PackageRunner::of(command, args).filter(|runner| runner.refusal().is_none()) {
        Some(runner) => {
            // They can name another registry.
            words.extend(runner.options);
            words.extend(runner.packages.iter().map(|package| without_version(package)));
            words.extend(runner.program);
        }
        None => {
            words.extend(cwd.map(str::to_owned));
            let mut follows_option = false;
            for arg in args {
                // Any other word may name a script, an image or a host, also as the value of an option.
                let is_setting = match arg.split_once('=') {
                    Some((name, value)) => is_option(name) && is_number(value),
                    None => is_option(arg) || (follows_option && is_number(arg)),
                };
                follows_option = is_option(arg);
                if !is_setting {
                    words.push(without_version(arg));
                }
            }
        }
    }
    words
}

/// `--name` or `-n`. A longer word with one dash may contain a value.
fn is_option(word: &str) -> bool {
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    is_plain && (word.starts_with("--") || (word.starts_with('-') && word.len() == 2))
}

/// Greater numbers can be IP addresses or IDs.
fn is_number(word: &str) -> bool {
    word.parse::<u32>().is_ok_and(|number| number < 1 << 24)
}

/// Without the end of `NAME@1.2.3`, `NAME==1.2` or `IMAGE:latest`. An address or a port is no version.
pub fn without_version(word: &str) -> String {
    let is_version = |text: &str| text == "latest" || Version::parse(text.trim_start_matches('v')).is_ok();
    let pinned = word
        .split_once("==")
        .filter(|(_, version)| version.starts_with(|c: char| c.is_ascii_digit()));
    let tagged = word
        .rsplit_once(['@', ':'])
        .filter(|(_, version)| is_version(version));
    pinned.or(tagged).map_or(word, |(name, _)| name).to_owned()
}

/// Whether a change gives a server an origin for which its accounts were not given. False for an invalid change.
pub fn changes_account_origin(
    server: &troupe_protocol::server::ServerEntry,
    patch: &troupe_protocol::server::ServerPatch,
) -> bool {
    let present = server.operation.transport.as_ref();
    let Ok(Some(draft)) = crate::draft::patched_transport(&server.name, present, patch) else {
        return false;
    };
    let changed = crate::draft::seal::seal(&server.name, draft, None);
    changed.is_ok_and(|changed| account_origin(Some(&changed.transport)) != account_origin(present))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn origin(line: &str) -> String {
        let transport = match line.split_once(' ') {
            Some((command, args)) => Transport::Stdio {
                command: command.to_owned(),
                args: args.split(' ').map(str::to_owned).collect(),
                cwd: None,
                env: BTreeMap::new(),
            },
            None => Transport::StreamableHttp {
                url: line.to_owned(),
                headers: BTreeMap::new(),
            },
        };
        account_origin(Some(&transport))
    }

    #[test]
    fn paths_and_versions_keep_the_origin() {
        for (one, other, is_same) in [
            ("https://a.example/mcp", "https://A.example:443/v2?x=1", true),
            ("https://a.example/mcp", "http://a.example/mcp", false),
            ("https://a.example/mcp", "https://a.example:8443/mcp", false),
            ("${secret:one}/mcp", "${secret:other}/mcp", false),
            ("npx -y @a/b", "npx @a/b@2.0.0 --verbose", true),
            ("npx @a/b@1.0.0", "npx @a/c@1.0.0", false),
            ("npx b@1.0.0", "npx b@npm:c@1.0.0", false),
            ("npx b", "npx --registry https://a.example b", false),
            ("uvx b==1.0", "uvx b==2026.1.4", true),
            ("docker run a/b:1.0.0", "docker run a/b:1.1.0", true),
            ("ssh me@10.0.0.1", "ssh me@10.0.0.2", false),
            ("python a.py", "python b.py", false),
            ("python a.py", "python a.py --verbose --timeout 30", true),
            ("server --timeout=30", "server -v --timeout=60", true),
            ("python -m a", "python -m b", false),
            ("python -ma", "python -mb", false),
            ("docker run --rm a", "docker run --rm b", false),
            ("server --host=a.example", "server --host=b.example", false),
            ("npx r https://a.example/1", "npx r https://a.example/2", true),
            ("npx r https://a.example", "npx r https://b.example", false),
            ("npx r --to=https://a.test", "npx r --to=https://b.test", false),
        ] {
            assert_eq!(origin(one) == origin(other), is_same, "{one} and {other}");
        }
    }
}
