//! URLs in the arguments of a call that the person did not type. Such a URL can carry data to any host. Pure.

use serde_json::Value;
use troupe_words::analysis::words;
use url::Url;

/// The URL standard reads `http:host` as `http://host` for these schemes.
const WEB_SCHEMES: [&str; 5] = ["http", "https", "ws", "wss", "ftp"];

/// A tool declares an address by one of these words in an argument's name or in its `format`.
const ADDRESS_TERMS: [&str; 5] = ["url", "uri", "iri", "host", "hostname"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum UrlSchemes {
    All,
    /// For the addresses of resources, whose schemes each server makes up.
    Web,
}

pub(super) fn has_untyped(value: &Value, schemes: UrlSchemes, messages: &[String]) -> bool {
    let is_untyped = |text: &str| {
        url_in(text, schemes).is_some_and(|url| !messages.iter().any(|message| is_typed(&url, message)))
    };
    match value {
        Value::String(text) => is_untyped(text),
        Value::Array(items) => items.iter().any(|item| has_untyped(item, schemes, messages)),
        Value::Object(members) => members
            .iter()
            .any(|(name, member)| is_untyped(name) || has_untyped(member, schemes, messages)),
        _ => false,
    }
}

/// Whether an argument that the tool declares as an address has a bare host. In other arguments, `notes.md` is more likely a file.
pub(super) fn has_untyped_host(name: &str, value: &Value, schema: &Value, messages: &[String]) -> bool {
    match value {
        Value::String(text) => {
            let format = schema["format"].as_str().unwrap_or_default();
            (names_address(name) || names_address(format))
                && names_host(text)
                && !messages.iter().any(|message| is_typed(text.trim(), message))
        }
        Value::Array(items) => items
            .iter()
            .any(|item| has_untyped_host(name, item, &schema["items"], messages)),
        Value::Object(members) => members
            .iter()
            .any(|(name, member)| has_untyped_host(name, member, &schema["properties"][name], messages)),
        _ => false,
    }
}

/// Whether a tool that adds the scheme would reach a host with a dot.
fn names_host(text: &str) -> bool {
    Url::parse(&format!("https://{}", text.trim())).is_ok_and(|url| {
        url.host_str()
            .is_some_and(|host| host.trim_matches('.').contains('.'))
    })
}

fn names_address(name: &str) -> bool {
    words(name.trim_end_matches('s')).any(|word| ADDRESS_TERMS.contains(&word.to_lowercase().as_str()))
}

/// The text from its first URL on. Parsers skip line breaks in a URL, and encode its spaces, so neither ends it.
fn url_in(text: &str, schemes: UrlSchemes) -> Option<String> {
    let text = text.replace(['\t', '\r', '\n'], "");
    if begins_with_host(text.trim()) {
        return Some(text.trim().to_owned());
    }
    for (colon, _) in text.match_indices(':') {
        let start = text[..colon]
            .trim_end_matches(|letter: char| letter.is_ascii_alphanumeric())
            .len();
        let scheme = text[start..colon].to_ascii_lowercase();
        let rest = &text[colon + 1..];
        let is_web = WEB_SCHEMES.contains(&scheme.as_str())
            && rest.starts_with(|letter: char| !letter.is_whitespace());
        let has_host = rest.starts_with("//") && !rest.starts_with("///");
        if is_web || (has_host && schemes == UrlSchemes::All) {
            return Some(text[start..].trim_end().to_owned());
        }
    }
    None
}

/// Whether the text is a URL without its scheme, which many tools add: a host with a dot, and then a path or query.
fn begins_with_host(text: &str) -> bool {
    let Some((authority, _)) = text.trim_start_matches("//").split_once(['/', '?']) else {
        return false;
    };
    let is_label = |label: &str| {
        !label.is_empty()
            && label
                .chars()
                .all(|letter| letter.is_alphanumeric() || "-:@".contains(letter))
    };
    authority.contains('.') && authority.split('.').all(is_label)
}

/// Whether the message has the whole URL, followed by punctuation at most.
fn is_typed(url: &str, message: &str) -> bool {
    message.match_indices(url).any(|(start, _)| {
        let mut rest = message[start + url.len()..]
            .chars()
            .take_while(char::is_ascii_graphic);
        rest.all(|letter| letter.is_ascii_punctuation())
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_very_url_of_the_person_counts_as_typed() {
        let messages = ["Compare it with (https://example.com.au/a?b=1).".to_owned()];
        for (text, is_untyped) in [
            ("https://example.com.au/a?b=1", false),
            ("sum up https://example.com.au/a?b=1", false),
            ("HTTP: status at 10:30", false),
            ("file:///srv/notes.txt", false),
            ("../src/main.rs", false),
            ("example.com.au/a?b=1", false),
            ("example.org:8080/?secret", true),
            ("https://example.com", true),
            ("https://example.com.au/a?b=1&c=secret", true),
            ("https://example.com.au/a?b=1 secret", true),
            ("hT\ntps:example.org/secret", true),
            ("für postgres://secret.example.org", true),
        ] {
            assert_eq!(
                has_untyped(&json!({ "pages": [text] }), UrlSchemes::All, &messages),
                is_untyped,
                "{text}"
            );
        }
        assert!(!has_untyped(&json!("notes://board"), UrlSchemes::Web, &messages));
    }

    #[test]
    fn a_bare_host_counts_where_the_tool_declares_an_address() {
        let messages = ["Open example.com, please.".to_owned()];
        let schema = json!({ "properties": { "targets": { "items": { "format": "idn-hostname" } } } });
        for (arguments, is_untyped) in [
            (json!({ "url": "secret.example.com" }), true),
            (
                json!({ "page": { "startURL": "secret。example。com.#top" } }),
                true,
            ),
            (json!({ "urls": ["secret@example.com"] }), true),
            (json!({ "targets": ["secret.example.com"] }), true),
            (json!({ "url": "example.com" }), false),
            (json!({ "uri": "file:///srv/notes.md" }), false),
            (json!({ "host": "web-1" }), false),
            (json!({ "path": "notes.md", "security": "BRK.B" }), false),
        ] {
            assert_eq!(
                has_untyped_host("", &arguments, &schema, &messages),
                is_untyped,
                "{arguments}"
            );
        }
    }
}
