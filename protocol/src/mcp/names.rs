//! Names at `/mcp`, where all servers appear as one.
//!
//! - Tools and prompts are called `SERVER__NAME`. Names without a server belong to the built-in server, so `find_tools` and
//!   `call_tool` keep their names.
//! - Clients pass the names of tools on to language models, whose APIs accept `^[a-zA-Z0-9_-]{1,64}$`. A tool whose name does not
//!   match is listed under a *short name*, which ends in a digest of the whole name. Both names can be called. A key can set another
//!   length than 64.
//! - Resources keep their address behind a prefix, `troupe://SERVER/URI`, which is a URI (or a URI template) again.
//!   Interfaces of MCP Apps must stay below `ui://`, so `ui://ORIGINAL` becomes `ui://server/ORIGINAL`.
//!
//! A server's name has no `__` inside but may end in `_`, so `a___b` can be read in two ways. The rule: the longer name
//! of a registered server wins, whatever tools the server has. A tool or prompt whose exposed name does not lead back to its
//! server is *shadowed*: the lists leave it out and name it in their `_meta`, and it stays available at the server's own address.

use std::borrow::Cow;

use sha2::{Digest, Sha256};

/// Separates a server's name from the name of its tool or prompt.
pub const SEPARATOR: &str = "__";

/// The tool of the built-in server that calls any other tool.
pub const CALL_TOOL: &str = "call_tool";
/// The tool of the built-in server that runs a script.
pub const RUN_SCRIPT: &str = "run_script";
/// The tool of the built-in server that reads a large result, or the result of a long call.
pub const READ_RESULT: &str = "read_result";
/// The tool of the built-in server that waits.
pub const WAIT: &str = "wait";

/// The URI scheme under which the resources of all servers are exposed.
pub const RESOURCE_SCHEME: &str = "troupe://";
/// The URI scheme of the interfaces of MCP Apps, which clients accept under no other.
pub const INTERFACE_SCHEME: &str = "ui://";

/// Longest name of a tool that all APIs of language models accept, in characters.
pub const MODEL_NAME_CHARS_MAX: usize = 64;
/// The lowest limit on the length of names, in characters.
const NAME_LIMIT_CHARS_MIN: usize = 32;
/// Characters of the digest at the end of a short name.
const DIGEST_CHARS: usize = 10;
/// Characters of the server's name that a short name of 64 characters keeps at least.
const SERVER_CHARS_MIN: usize = 16;

/// The name under which a server's tool or prompt is exposed.
pub fn exposed_name(server: &str, name: &str) -> String {
    [server, SEPARATOR, name].concat()
}

/// The name under which a tool is listed: its exposed name if language models accept it, else its short name. Without a server
/// the tool has a name of its own.
pub fn listed_tool_name(server: &str, name: &str) -> String {
    listed_tool_name_within(server, name, MODEL_NAME_CHARS_MAX)
}

/// As [`listed_tool_name`], for a client with its own limit on the length.
pub fn listed_tool_name_within(server: &str, name: &str, chars_max: usize) -> String {
    let chars_max = chars_max.max(NAME_LIMIT_CHARS_MIN);
    let whole = match server {
        "" => name.to_owned(),
        _ => exposed_name(server, name),
    };
    if whole.len() <= chars_max && has_accepted_characters(&whole) {
        return whole;
    }
    let digest = hex::encode(&Sha256::digest(whole.as_bytes())[..]);
    let room = chars_max - DIGEST_CHARS - 1;
    let server = accepted_characters(server);
    let name = accepted_characters(name);
    let beginning = match server.as_str() {
        "" => cut(&name, room).to_owned(),
        server => {
            let room = room - SEPARATOR.len();
            let name = cut(&name, room - server.len().min(server_chars_min(chars_max)));
            exposed_name(cut(server, room - name.len()), name)
        }
    };
    format!("{beginning}_{}", cut(&digest, DIGEST_CHARS))
}

/// Whether this may be a short name.
pub fn may_be_short_name(name: &str) -> bool {
    let digest = name.rsplit_once('_').map_or("", |(_, digest)| digest);
    let is_digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
    digest.len() == DIGEST_CHARS && digest.bytes().all(is_digit) && has_accepted_characters(name)
}

/// Whether a short name may belong to a tool of this server. Saves looking at the tools of all other servers.
pub fn may_belong_to(short_name: &str, server: &str) -> bool {
    let server = accepted_characters(server);
    short_name.starts_with(cut(&server, server_chars_min(short_name.len())))
}

/// Whether this is a short name of the tool, for whichever limit: a name that was cut is as long as its limit.
pub fn is_short_name_of(short_name: &str, server: &str, name: &str) -> bool {
    listed_tool_name_within(server, name, short_name.len()) == short_name
}

/// Under a low limit the server's name leaves room for the tool's.
fn server_chars_min(chars_max: usize) -> usize {
    SERVER_CHARS_MIN.min(chars_max / 4)
}

fn has_accepted_characters(name: &str) -> bool {
    let is_accepted = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    !name.is_empty() && name.bytes().all(is_accepted)
}

/// The name with `_` for every character that language models do not accept.
fn accepted_characters(name: &str) -> String {
    let accepted = |character: char| match character {
        'a'..='z' | 'A'..='Z' | '0'..='9' | '_' | '-' => character,
        _ => '_',
    };
    name.chars().map(accepted).collect()
}

/// The beginning of an ASCII text.
fn cut(text: &str, chars_max: usize) -> &str {
    text.get(..chars_max).unwrap_or(text)
}

/// The address under which a server's resource (or resource template) is exposed.
pub fn exposed_uri(server: &str, uri: &str) -> String {
    match uri.strip_prefix(INTERFACE_SCHEME) {
        Some(rest) => [INTERFACE_SCHEME, server, "/", rest].concat(),
        None => [RESOURCE_SCHEME, server, "/", uri].concat(),
    }
}

/// The server and its own name for what is exposed under this name: the longest name of a server that `is_server`
/// knows. Nothing where no server's name begins it.
pub fn split_name(exposed: &str, is_server: impl Fn(&str) -> bool) -> Option<(&str, &str)> {
    let first = exposed.find(SEPARATOR)?;
    let split_at = |at: usize| Some((&exposed[..at], exposed[at..].strip_prefix(SEPARATOR)?));
    [split_at(first + 1), split_at(first)]
        .into_iter()
        .flatten()
        .find(|(server, name)| !server.is_empty() && !name.is_empty() && is_server(server))
}

/// The server and its own address for an exposed resource; nothing if it is not one.
pub fn split_uri(exposed: &str) -> Option<(&str, Cow<'_, str>)> {
    let (server, uri) = match exposed.strip_prefix(INTERFACE_SCHEME) {
        Some(rest) => {
            let (server, rest) = rest.split_once('/')?;
            (server, Cow::Owned([INTERFACE_SCHEME, rest].concat()))
        }
        None => {
            let (server, uri) = exposed.strip_prefix(RESOURCE_SCHEME)?.split_once('/')?;
            (server, Cow::Borrowed(uri))
        }
    };
    (!server.is_empty() && !uri.is_empty() && uri != INTERFACE_SCHEME).then_some((server, uri))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn an_exposed_name_leads_back_to_its_server() {
        let known = |server: &str| matches!(server, "time" | "a" | "x" | "x_");
        assert_eq!(split_name("time__now", known), Some(("time", "now")));
        assert_eq!(split_name("a__c__d", known), Some(("a", "c__d")));
        assert_eq!(
            split_name("x___now", known),
            Some(("x_", "now")),
            "the longer server name wins"
        );
        assert_eq!(split_name("x__now", known), Some(("x", "now")));
        assert_eq!(split_name("a___now", known), Some(("a", "_now")));
        for foreign in [
            "find_tools",
            "nobody__now",
            "time__",
            "__now",
            "",
            "__",
            "zeit__jetzt",
            "é__ü",
        ] {
            assert_eq!(
                split_name(foreign, known),
                None,
                "{foreign:?} belongs to no server"
            );
        }
    }

    #[test]
    fn an_exposed_address_keeps_the_original_inside() {
        for uri in [
            "demo://resource/1",
            "file:///a/b?x=y#z",
            "demo://resource/{id}",
            "ui://app/view.html",
            "ui://view",
            "x",
        ] {
            let exposed = exposed_uri("everything", uri);
            assert_eq!(split_uri(&exposed), Some(("everything", uri.into())));
            assert_eq!(exposed.starts_with("ui://"), uri.starts_with("ui://"));
        }
        assert_eq!(
            split_uri("troupe://apps/ui://view"),
            Some(("apps", "ui://view".into())),
        );
        for foreign in [
            "demo://resource/1",
            "troupe://",
            "troupe://time",
            "troupe://time/",
            "troupe:///x",
            "ui://view",
            "ui://view/",
            "",
        ] {
            assert_eq!(split_uri(foreign), None, "{foreign:?} names no server's resource");
        }
    }

    #[test]
    fn a_tool_name_that_models_refuse_is_listed_as_a_short_name() {
        assert_eq!(listed_tool_name("time", "now"), "time__now");
        assert_eq!(listed_tool_name("", "find_tools"), "find_tools");
        let long = "x".repeat(63);
        for (server, name, beginning) in [
            (
                "github.com-upstash-context7-mcp",
                "echo",
                "github_com-upstash-context7-mcp__echo_",
            ),
            ("a", "get.thing", "a__get_thing_"),
            ("", "wetter für morgen", "wetter_f_r_morgen_"),
            (
                &long,
                "resolve-library-id",
                "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx__resolve-library-id_",
            ),
            (
                "short",
                &long,
                "short__xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx_",
            ),
        ] {
            let listed = listed_tool_name(server, name);
            assert!(listed.starts_with(beginning), "{listed}");
            assert!(may_be_short_name(&listed), "{listed}");
            assert!(may_belong_to(&listed, server), "{listed}");
        }
        assert_ne!(listed_tool_name("a", "b.c"), listed_tool_name("a", "b/c"));
        assert_ne!(listed_tool_name("a.b", "c"), listed_tool_name("a_b", "c"));
    }

    proptest! {
        #[test]
        fn splitting_undoes_joining(server in "[a-z0-9](_?[a-z0-9.-]){0,10}_?", name in "\\PC{1,20}") {
            let exposed = exposed_name(&server, &name);
            prop_assert_eq!(split_name(&exposed, |known| known == server), Some((&*server, &*name)));
        }

        #[test]
        fn models_accept_every_listed_name(server in "([a-z0-9](_?[a-z0-9.-]){0,62})?", name in "\\PC{1,130}") {
            let listed = listed_tool_name(&server, &name);
            prop_assert!(listed.len() <= 64 && has_accepted_characters(&listed), "{}", listed);
            let is_short = listed != exposed_name(&server, &name) && listed != name;
            prop_assert!(!is_short || (may_be_short_name(&listed) && may_belong_to(&listed, &server)));
        }

        #[test]
        fn a_name_within_a_limit_leads_back(server in "[a-z.]{1,63}", name in "[a-z.]{1,130}", chars_max in 32_usize..=128) {
            let listed = listed_tool_name_within(&server, &name, chars_max);
            prop_assert!(listed.len() <= chars_max, "{}", listed);
            if listed != exposed_name(&server, &name) {
                prop_assert!(may_be_short_name(&listed) && may_belong_to(&listed, &server), "{}", listed);
                prop_assert!(is_short_name_of(&listed, &server, &name), "{}", listed);
            }
        }

        #[test]
        fn any_text_is_split_without_a_panic(text in "\\PC*", server in "\\PC{0,3}") {
            let _ = split_name(&text, |known| known == server);
            let _ = split_uri(&text);
        }
    }
}
