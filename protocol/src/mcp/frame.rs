//! Encodes requests for each protocol generation. Pure.

use std::borrow::Cow;

use crate::jsonrpc::edit;
use crate::jsonrpc::edit::{Edits, ObjectEdits};
use crate::mcp::{ClientCapabilities, Era, Profile, ProtocolVersion, header, meta, method};
use crate::trace::TraceParent;
use compact_str::{CompactString, ToCompactString};
use serde_json::value::RawValue;
use smallvec::SmallVec;

/// How Troupe introduces itself to servers.
pub const CLIENT_INFO: &str = concat!(
    r#"{"name":"troupe","version":""#,
    env!("CARGO_PKG_VERSION"),
    r#""}"#
);

/// The keys of `_meta` that describe one hop. A client's values must not reach the server.
const HOP_KEYS: [&str; 3] = [
    meta::PROTOCOL_VERSION,
    meta::CLIENT_INFO,
    meta::CLIENT_CAPABILITIES,
];

/// The protocol version for requests to one server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Dialect {
    /// The version that the server speaks.
    pub version: ProtocolVersion,
}

impl Dialect {
    /// The latest version without a handshake.
    pub const MODERN: Self = Self {
        version: ProtocolVersion::LATEST_MODERN,
    };
    /// The latest version with a handshake.
    pub const LEGACY: Self = Self {
        version: ProtocolVersion::LATEST_LEGACY,
    };

    /// The generation of the version.
    pub fn era(self) -> Era {
        self.version.era()
    }

    /// A request as one line.
    ///
    /// `progress` requests progress notifications: the call's id becomes the token. Otherwise any token is removed,
    /// since a client's token could equal one of Troupe's.
    pub fn request(
        self,
        id: u64,
        method: &str,
        params: Option<&RawValue>,
        client: &ClientCapabilities,
        progress: bool,
    ) -> String {
        self.request_in_trace(id, method, params, client, progress, None)
    }

    /// As [`Self::request`], with the span of the request in `_meta` (SEP-414). Without a span, the caller's value is
    /// kept.
    pub fn request_in_trace(
        self,
        id: u64,
        method: &str,
        params: Option<&RawValue>,
        client: &ClientCapabilities,
        progress: bool,
        trace: Option<TraceParent>,
    ) -> String {
        let id = id.to_compact_string();
        let mut set = SmallVec::<_, 5>::new();
        let mut remove = SmallVec::<_, 4>::new();
        match self.era() {
            Era::Modern => set.extend(self.hop_members(client)),
            Era::Legacy => remove.extend(HOP_KEYS),
        }
        if progress {
            set.push((meta::PROGRESS_TOKEN, Cow::Borrowed(id.as_str())));
        } else {
            remove.push(meta::PROGRESS_TOKEN);
        }
        if let Some(parent) = trace {
            set.push((meta::TRACEPARENT, Cow::Owned(format!("\"{parent}\""))));
        }
        edit::call(
            Some(&id),
            method,
            params,
            Edits {
                set: &set,
                remove: &remove,
            },
        )
    }

    /// A notification as one line.
    pub fn notification(self, method: &str, params: Option<&RawValue>) -> String {
        edit::call(None, method, params, &ObjectEdits::default())
    }

    /// The notification that cancels a call.
    pub fn cancelled(self, id: u64, reason: &str) -> String {
        let mut line = format!(
            r#"{{"jsonrpc":"2.0","method":"{}","params":{{"requestId":{id},"reason":"#,
            method::NOTIFICATION_CANCELLED
        );
        edit::push_string(&mut line, reason);
        line.push_str("}}");
        line
    }

    fn hop_members(self, client: &ClientCapabilities) -> [(&'static str, Cow<'_, str>); 3] {
        let version = match self.version {
            ProtocolVersion::V2026_07_28 => Cow::Borrowed(r#""2026-07-28""#),
            legacy => Cow::Owned(format!("\"{legacy}\"")),
        };
        [
            (meta::PROTOCOL_VERSION, version),
            (meta::CLIENT_INFO, Cow::Borrowed(CLIENT_INFO)),
            (meta::CLIENT_CAPABILITIES, Cow::Borrowed(client.as_str())),
        ]
    }
}

/// The request that starts a legacy session for clients with these capabilities.
pub fn initialize(id: u64, profile: Profile, version: ProtocolVersion) -> String {
    let method = method::INITIALIZE;
    format!(
        r#"{{"jsonrpc":"2.0","id":{id},"method":"{method}","params":{{"protocolVersion":"{version}","capabilities":{},"clientInfo":{CLIENT_INFO}}}}}"#,
        profile.to_capabilities()
    )
}

/// The request that subscribes to list changes at a modern server, if the server supports them.
pub fn listen(id: u64, capabilities: &serde_json::Value) -> Option<String> {
    let announces = |kind: &str| capabilities[kind]["listChanged"] == serde_json::Value::Bool(true);
    let wanted: Vec<&str> = [
        ("tools", r#""toolsListChanged":true"#),
        ("prompts", r#""promptsListChanged":true"#),
    ]
    .into_iter()
    .chain([("resources", r#""resourcesListChanged":true"#)])
    .filter(|(kind, _)| announces(kind))
    .map(|(_, filter)| filter)
    .collect();
    if wanted.is_empty() {
        return None;
    }
    let mut edits = ObjectEdits::default();
    let no_client = ClientCapabilities::default();
    edits.set.extend(Dialect::MODERN.hop_members(&no_client));
    let params = RawValue::from_string(format!(r#"{{"notifications":{{{}}}}}"#, wanted.join(","))).ok()?;
    Some(edit::call(
        Some(&id.to_string()),
        method::SUBSCRIPTIONS_LISTEN,
        Some(&params),
        &edits,
    ))
}

/// The parameters with this progress token.
pub fn with_progress_token(params: Option<&RawValue>, token: u64) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![(meta::PROGRESS_TOKEN, Cow::Owned(token.to_string()))],
        remove: Vec::new(),
    };
    RawValue::from_string(edit::with_meta(params, &edits)).ok()
}

/// The name or URI in the request, for methods that have one.
pub fn name_of(method: &str, params: Option<&RawValue>) -> Option<CompactString> {
    header::name_of(method, params).map(CompactString::from)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }

    #[test]
    fn a_legacy_request_passes_as_it_is_but_for_hop_keys_and_tokens() {
        let client = ClientCapabilities::default();
        let line = |params: &str, progress| {
            Dialect::LEGACY.request(7, "tools/call", Some(&raw(params)), &client, progress)
        };
        let plain = r#"{ "name":"t" ,"arguments":{"n":1e400}}"#;
        assert_eq!(
            line(plain, false),
            format!(r#"{{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{plain}}}"#)
        );
        let with_meta = r#"{"name":"t","_meta":{"progressToken":"x","io.modelcontextprotocol/protocolVersion":"2026-07-28","y":1}}"#;
        assert!(line(with_meta, false).ends_with(r#""params":{"name":"t","_meta":{"y":1}}}"#));
        assert!(
            line(with_meta, true).ends_with(r#""params":{"name":"t","_meta":{"progressToken":7,"y":1}}}"#)
        );
    }

    #[test]
    fn a_traced_request_names_its_step_in_place_of_the_clients() {
        let client = ClientCapabilities::default();
        let ours = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let theirs = r#"{"name":"t","_meta":{"traceparent":"00-1-2-01","baggage":"a=b"}}"#;
        let line = |params: &str, trace| {
            Dialect::LEGACY.request_in_trace(7, "tools/call", Some(&raw(params)), &client, false, trace)
        };
        let trace = TraceParent::parse(ours);
        assert!(line(theirs, None).ends_with(&format!(r#""params":{theirs}}}"#)));
        assert!(line(theirs, trace).ends_with(&format!(
            r#""params":{{"name":"t","_meta":{{"traceparent":"{ours}","baggage":"a=b"}}}}}}"#
        )));
        assert!(line(r#"{"name":"t"}"#, trace).contains(ours));
    }

    #[test]
    fn a_modern_request_carries_our_own_hop_keys() {
        let client = ClientCapabilities::new(raw(r#"{"elicitation":{}}"#));
        let line = Dialect::MODERN.request(7, "tools/list", None, &client, false);
        let expected = format!(
            r#"{{"jsonrpc":"2.0","id":7,"method":"tools/list","params":{{"_meta":{{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientInfo":{CLIENT_INFO},"io.modelcontextprotocol/clientCapabilities":{{"elicitation":{{}}}}}}}}}}"#
        );
        assert_eq!(line, expected);
    }
}
