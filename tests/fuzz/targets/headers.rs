//! Any headers before any message, as the edge reads both: it refuses them or takes them, and never stumbles.
//!
//! The parsers are compiled from their files, because their crates depend on most of the product. This crate stands in for the few
//! names that they take from other crates.

#![no_main]
#![allow(dead_code, unused_imports)]

// `mirror.rs` uses only the header types, which reqwest takes from `http`.
extern crate http as reqwest;
extern crate self as troupe_calls;
extern crate self as troupe_connections;
extern crate self as troupe_edge;

use http::{HeaderMap, HeaderName, HeaderValue};
use libfuzzer_sys::fuzz_target;
use serde_json::json;
use serde_json::value::to_raw_value;
use troupe_protocol::jsonrpc::Message;
use troupe_protocol::mcp::{Era, header};

#[path = "../../../node/edge/mcp/src/era.rs"]
mod era;
#[path = "../../../node/edge/mcp/src/fault.rs"]
mod fault;
#[path = "../../../actors/servers/connections/src/upstream/transport/http/mirror.rs"]
mod mirror;
#[path = "../../../node/edge/mcp/src/negotiation.rs"]
mod negotiation;

type GatewayRefusal = dyn troupe_protocol::error::Coded;

mod upstream {
    pub use crate::mirror::ParamHeaders;
}

mod endings {
    use troupe_protocol::error::Code;
    use troupe_protocol::jsonrpc::Message;

    #[derive(Debug, Clone)]
    pub struct RequestFailure {
        pub cause: Code,
    }

    impl RequestFailure {
        pub fn new(cause: Code) -> Self {
            Self { cause }
        }

        pub fn note_message(&mut self, _message: &Message<'_>) {}
    }
}

/// The header in which the node repeats an argument with this text.
fn mirrored(text: &str) -> HeaderValue {
    let schema = json!({ "properties": { "a": { "type": "string", "x-mcp-header": "a" } } });
    let mirrors = mirror::mirrors_of(&schema).expect("a valid annotation");
    let params = to_raw_value(&json!({ "arguments": { "a": text } })).expect("JSON");
    let mut headers = mirror::headers_for(&mirrors, &params);
    headers.remove("mcp-param-a").expect("the header")
}

fuzz_target!(|bytes: &[u8]| {
    let (head, body) = match bytes.windows(2).position(|pair| pair == b"\n\n") {
        Some(end) => (&bytes[..end], &bytes[end + 2..]),
        None => (bytes, &b""[..]),
    };
    let mut headers = HeaderMap::new();
    for line in head.split(|byte| *byte == b'\n').take(64) {
        let colon = line.iter().position(|byte| *byte == b':').unwrap_or(line.len());
        let value = line.get(colon + 1..).unwrap_or_default();
        if let Ok(name) = HeaderName::from_bytes(&line[..colon])
            && let Ok(value) = HeaderValue::from_bytes(value)
        {
            headers.append(name, value);
        }
        if let Ok(text) = std::str::from_utf8(value) {
            let encoded = mirrored(text);
            let decoded = encoded.to_str().ok().and_then(header::decode_value);
            assert_eq!(decoded.as_deref(), Some(text), "what is written is read");
        }
    }
    let _ = negotiation::AcceptedFormats::read(&headers);
    let _ = negotiation::is_json(&headers);
    let given = era::param_headers(&headers);
    let Ok(named) = era::McpHeaders::read(&headers) else {
        return;
    };
    let Ok(message) = Message::parse(body) else {
        return;
    };
    let _ = named.is_modern();
    let meta = era::meta_of(&message);
    if era::era_of(&named, &message, &meta) == Era::Modern {
        let _ = era::check_modern(&named, &message, &meta);
    } else {
        let _ = era::check_legacy_version(&named);
    }
    // The parameters serve as the tool's schema too, so that one input chooses both.
    if let Some(params) = message.params
        && let Ok(schema) = serde_json::from_str(params.get())
        && let Ok(mirrors) = mirror::mirrors_of(&schema)
    {
        let _ = mirror::check(&mirrors, message.params, &given);
    }
});
