//! Content negotiation: `Content-Type` and `Accept`. Each call has both, and parsing allocates, so the usual
//! spellings are compared first.

use http::HeaderMap;
use http::header::{ACCEPT, CONTENT_TYPE};
use troupe_protocol::media_type;

/// The formats that the client accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AcceptedFormats {
    /// `application/json`.
    pub json: bool,
    /// `text/event-stream`.
    pub event_stream: bool,
}

impl AcceptedFormats {
    /// Reads all `Accept` headers. Without one, every format is accepted (RFC 9110, section 12.5.1).
    pub fn read(headers: &HeaderMap) -> Self {
        let mut accepts = Self {
            json: false,
            event_stream: false,
        };
        let mut is_given = false;
        for value in headers.get_all(ACCEPT) {
            is_given = true;
            for range in value.to_str().unwrap_or_default().split(',') {
                accepts.add(range.trim());
            }
        }
        if is_given {
            accepts
        } else {
            Self {
                json: true,
                event_stream: true,
            }
        }
    }

    fn add(&mut self, range: &str) {
        let parsed;
        let essence = if matches!(range, "application/json" | "text/event-stream" | "*/*") {
            range
        } else {
            parsed = media_type::parse(range).filter(|range| {
                let quality = range
                    .get_param("q")
                    .and_then(|quality| quality.as_str().parse::<f32>().ok());
                quality.is_none_or(|quality| quality > 0.0)
            });
            parsed.as_ref().map_or("", media_type::Mime::essence_str)
        };
        self.json |= matches!(essence, "application/json" | "application/*" | "*/*");
        self.event_stream |= matches!(essence, "text/event-stream" | "text/*" | "*/*");
    }
}

/// Whether the body is declared as JSON in UTF-8.
pub fn is_json(headers: &HeaderMap) -> bool {
    let Some(content_type) = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()) else {
        return false;
    };
    matches!(
        content_type,
        "application/json" | "application/json; charset=utf-8"
    ) || media_type::parse(content_type).is_some_and(|declared| {
        let charset = declared.get_param("charset");
        declared.essence_str() == "application/json"
            && charset.is_none_or(|charset| matches!(charset.as_str(), "utf-8" | "utf8"))
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn headers(name: http::HeaderName, values: &[&str]) -> HeaderMap {
        values
            .iter()
            .map(|value| (name.clone(), value.parse().unwrap()))
            .collect()
    }

    #[test]
    fn accept_is_read_as_lists_with_wildcards_and_quality() {
        let cases: [(&[&str], bool, bool); 9] = [
            (&[], true, true),
            (&["*/*"], true, true),
            (&["application/json, text/event-stream"], true, true),
            (&["application/json", "text/event-stream"], true, true),
            (&["application/json"], true, false),
            (&["Text/Event-Stream;q=0.5"], false, true),
            (&["application/json;q=0, text/*"], false, true),
            (&["text/html"], false, false),
            (&[""], false, false),
        ];
        for (values, json, event_stream) in cases {
            assert_eq!(
                AcceptedFormats::read(&headers(ACCEPT, values)),
                AcceptedFormats { json, event_stream },
                "{values:?}"
            );
        }
    }

    #[test]
    fn only_json_in_utf_8_is_read() {
        for right in [
            "application/json",
            "Application/JSON; charset=UTF-8",
            "application/json;charset=\"utf-8\"",
            "application/json; charset=utf8",
            "application/json ; charset=utf-8;",
        ] {
            assert!(is_json(&headers(CONTENT_TYPE, &[right])), "{right}");
        }
        for wrong in [
            "text/plain",
            "application/json; charset=latin1",
            "application/jsonp",
            "",
        ] {
            assert!(!is_json(&headers(CONTENT_TYPE, &[wrong])), "{wrong}");
        }
        assert!(
            !is_json(&HeaderMap::new()),
            "a body without a type is not taken for JSON"
        );
    }
}
