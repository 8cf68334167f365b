//! Media types, as in `Content-Type`.

pub use mime::Mime;

/// The media type in a header or a field; nothing if it has none.
pub fn parse(text: &str) -> Option<Mime> {
    // `mime` refuses the whole for a space before a semicolon or for a malformed parameter, and servers send
    // both.
    let parsed = text.parse().or_else(|_| {
        let compact = text.replace([' ', '\t'], "");
        let bare = compact.split(';').next().unwrap_or_default();
        compact.parse().or_else(|_| bare.parse())
    });
    parsed.ok()
}

/// A media type without its parameters, in lower case. Any other text is only trimmed and put in lower case.
pub fn essence(text: &str) -> String {
    parse(text).map_or_else(
        || text.trim().to_ascii_lowercase(),
        |parsed| parsed.essence_str().to_owned(),
    )
}

/// The `charset` of a media type, in lower case. "us-ascii" is the default of many programs, and says
/// nothing.
pub fn charset(text: &str) -> Option<String> {
    let label = parse(text)?.get_param(mime::CHARSET)?.to_string();
    (label != "us-ascii").then_some(label)
}

/// Whether a media type is `application/json`, or has the suffix `+json`.
pub fn is_json(media_type: &Mime) -> bool {
    media_type.essence_str() == "application/json" || media_type.suffix() == Some(mime::JSON)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sloppy_media_types_keep_their_meaning() {
        for (text, label) in [
            ("Text/CSV", None),
            (" text/csv; ", None),
            ("text/csv; header", None),
            ("text/csv; name=a/b.csv", None),
            ("text/csv; charset=US-ASCII", None),
            ("text/csv;header=present;CHARSET=GBK", Some("gbk")),
            ("text/csv ;\tcharset = \"gbk\"", Some("gbk")),
        ] {
            assert_eq!(essence(text), "text/csv", "{text}");
            assert_eq!(charset(text).as_deref(), label, "{text}");
        }
        assert_eq!(parse("json"), None);
    }
}
