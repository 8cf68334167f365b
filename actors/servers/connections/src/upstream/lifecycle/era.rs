//! Detects a server's protocol generation from its responses. Pure.

use serde::Deserialize;
use serde_json::Value;
use troupe_outbound::http_error::handshake_rejection;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{self, Era, ProtocolVersion, meta};
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};

use crate::upstream::failure::TransportFailure;
use troupe_protocol::mcp::frame::Dialect;

/// The protocol version of the first SDKs, whose messages are those of 2024-11-05.
const BEFORE_FIRST_RELEASE: &str = "2024-10-07";

/// Result of `server/discover`.
#[derive(Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "one value for each connection")]
pub(in crate::upstream) enum DiscoverOutcome {
    /// The server is modern and speaks our revision.
    Modern(UpstreamInfo),
    /// The server is modern and rejects the connection.
    Refused(Box<Failure>),
    /// The server rejected the version of the request, though it names it as supported. The request is repeated once.
    AskedAgain(Box<Failure>),
    /// The server is legacy and needs `initialize`.
    Legacy,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct DiscoverResult {
    supported_versions: Vec<String>,
    #[serde(default)]
    capabilities: Value,
    #[serde(default, rename = "_meta")]
    meta: Value,
    #[serde(default)]
    instructions: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct InitializeResult {
    protocol_version: String,
    #[serde(default)]
    capabilities: Value,
    #[serde(default)]
    server_info: Value,
    #[serde(default)]
    instructions: Value,
}

/// Interprets the response to `server/discover`.
///
/// Only an error code that no legacy revision has proves a modern server: legacy servers respond to unknown requests
/// before `initialize` in any way.
pub(in crate::upstream) fn judge_discover(reply: &RawReply) -> DiscoverOutcome {
    match reply {
        RawReply::Result(result) => match serde_json::from_str::<DiscoverResult>(result.get()) {
            Ok(result) => judge_versions(&result.supported_versions)
                .unwrap_or_else(|| DiscoverOutcome::Modern(result.into_info())),
            Err(_) => DiscoverOutcome::Legacy,
        },
        RawReply::Error(error) => match ErrorObject::read(error) {
            Some(error) if error.code == mcp::code::UNSUPPORTED_PROTOCOL_VERSION => {
                let supported = supported_in(&error);
                judge_versions(&supported)
                    .unwrap_or_else(|| DiscoverOutcome::AskedAgain(Failure::quoted(error.message).into()))
            }
            Some(error) if mcp::code::is_modern(error.code) => {
                DiscoverOutcome::Refused(Failure::quoted(error.message).into())
            }
            _ => DiscoverOutcome::Legacy,
        },
    }
}

/// The next step for a server with these versions; `None` if it supports the latest one.
fn judge_versions(supported: &[String]) -> Option<DiscoverOutcome> {
    let speaks = |era| {
        supported
            .iter()
            .filter_map(|text| text.parse::<ProtocolVersion>().ok())
            .any(|v| v.era() == era)
    };
    if speaks(Era::Modern) {
        None
    } else if speaks(Era::Legacy) {
        Some(DiscoverOutcome::Legacy)
    } else {
        let failure = Failure::described("Troupe supports none of the server's protocol versions");
        Some(DiscoverOutcome::Refused(
            failure.with_server_text(supported.join(", ")).into(),
        ))
    }
}

fn supported_in(error: &ErrorObject) -> Vec<String> {
    let data = error
        .data
        .as_ref()
        .and_then(|data| serde_json::from_str::<Value>(data.get()).ok())
        .unwrap_or_default();
    let supported = data["supported"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    supported
        .iter()
        .filter_map(|version| version.as_str().map(str::to_owned))
        .collect()
}

/// Interprets the response to `initialize`.
pub(in crate::upstream) fn judge_initialize(
    reply: &RawReply,
) -> Result<(Dialect, UpstreamInfo), TransportFailure> {
    let result = match reply {
        RawReply::Result(result) => result,
        RawReply::Error(error) => {
            return Err(TransportFailure::Protocol(
                handshake_rejection("`initialize`", error).into(),
            ));
        }
    };
    let result: InitializeResult = serde_json::from_str(result.get()).map_err(|error| {
        TransportFailure::Protocol(
            Failure::described("the response to `initialize` is invalid")
                .with_server_text(error)
                .into(),
        )
    })?;
    let version = match result.protocol_version.as_str() {
        BEFORE_FIRST_RELEASE => ProtocolVersion::V2024_11_05,
        version => version.parse().map_err(TransportFailure::quoted_violation)?,
    };
    let info = UpstreamInfo {
        era: Era::Legacy,
        protocol_version: version.to_string(),
        server_info: info_of(result.server_info),
        capabilities: result.capabilities,
        instructions: result.instructions.as_str().map(str::to_owned),
        process: Default::default(),
    };
    Ok((Dialect { version }, info))
}

/// The protocol version for a second `initialize`, if the server rejects the latest one instead of choosing another.
pub(in crate::upstream) fn version_instead(rejection: &str) -> Option<ProtocolVersion> {
    let is_about_version = ["protocol version", "protocolversion", "protocol_version"];
    let words = rejection.to_ascii_lowercase();
    if !is_about_version.iter().any(|word| words.contains(word)) {
        return None;
    }
    let mut others = ProtocolVersion::ALL.into_iter().rev();
    let named =
        others.find(|version| *version != ProtocolVersion::LATEST_LEGACY && words.contains(version.as_str()));
    // Every legacy server supports the first version.
    Some(named.unwrap_or(ProtocolVersion::V2024_11_05)).filter(|version| version.era() == Era::Legacy)
}

/// The server's description of itself is informative only, so an invalid one is ignored.
fn info_of(value: Value) -> ServerInfo {
    serde_json::from_value(value).unwrap_or_default()
}

impl DiscoverResult {
    fn into_info(self) -> UpstreamInfo {
        let server_info = self.meta.get(meta::SERVER_INFO).cloned().unwrap_or_default();
        UpstreamInfo {
            era: Era::Modern,
            protocol_version: ProtocolVersion::LATEST_MODERN.to_string(),
            server_info: info_of(server_info),
            capabilities: self.capabilities,
            instructions: self.instructions.as_str().map(str::to_owned),
            process: Default::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::value::RawValue;

    fn result(text: &str) -> RawReply {
        RawReply::Result(RawValue::from_string(text.to_owned()).unwrap())
    }

    fn error(text: &str) -> RawReply {
        RawReply::Error(RawValue::from_string(text.to_owned()).unwrap())
    }

    #[test]
    fn a_modern_server_is_known_by_its_discovery() {
        let probe = judge_discover(&result(
            r#"{"resultType":"complete","supportedVersions":["2026-07-28"],"capabilities":{"tools":{}},
                "_meta":{"io.modelcontextprotocol/serverInfo":{"name":"time","version":"1"}}}"#,
        ));
        let DiscoverOutcome::Modern(info) = probe else {
            panic!("{probe:?}")
        };
        assert_eq!((info.era, info.server_info.name.as_str()), (Era::Modern, "time"));
    }

    #[test]
    fn only_modern_errors_prove_a_modern_server() {
        for legacy in [
            r#"{"code":-32601,"message":"Method not found"}"#,
            r#"{"code":-32602,"message":"Invalid request parameters","data":""}"#,
            r#"{"code":-32000,"message":"Bad Request: Server not initialized"}"#,
            r#"{"code":-32022,"message":"x","data":{"supported":["2025-11-25"]}}"#,
        ] {
            assert_eq!(
                judge_discover(&error(legacy)),
                DiscoverOutcome::Legacy,
                "{legacy}"
            );
        }
        let ours = error(r#"{"code":-32022,"message":"x","data":{"supported":["2026-07-28"]}}"#);
        assert_eq!(
            judge_discover(&ours),
            DiscoverOutcome::AskedAgain(Failure::quoted("x").into())
        );
        let newer = error(r#"{"code":-32022,"message":"x","data":{"supported":["2031-01-01"]}}"#);
        assert!(
            matches!(judge_discover(&newer), DiscoverOutcome::Refused(reason) if reason.server_text.contains("2031-01-01"))
        );
        assert!(matches!(
            judge_discover(&error(r#"{"code":-32020,"message":"x"}"#)),
            DiscoverOutcome::Refused(_)
        ));
    }

    #[test]
    fn a_server_that_rejects_a_version_gets_one_that_it_names() {
        let other = |text: &str| version_instead(text).map(ProtocolVersion::as_str);
        let named = r#"{"code":-32602,"message":"Unsupported protocol version","data":{"supported":["2024-11-05","2025-03-26"],"requested":"2025-11-25"}}"#;
        assert_eq!(other(named), Some("2025-03-26"));
        assert_eq!(other("Invalid protocolVersion: 2025-11-25"), Some("2024-11-05"));
        let modern =
            r#"{"code":-32022,"message":"Unsupported protocol version","data":{"supported":["2026-07-28"]}}"#;
        assert_eq!(other(modern), None);
        assert_eq!(other(r#"{"code":-32600,"message":"no licence"}"#), None);
    }

    #[test]
    fn a_legacy_server_chooses_the_revision() {
        let (dialect, info) = judge_initialize(&result(
            r#"{"protocolVersion":"2024-11-05","capabilities":{"tools":{}},"serverInfo":{"name":"old","version":"2","x":1}}"#,
        ))
        .unwrap();
        assert_eq!(
            (dialect.version, info.era),
            (ProtocolVersion::V2024_11_05, Era::Legacy)
        );
        let (dialect, _) = judge_initialize(&result(r#"{"protocolVersion":"2024-10-07"}"#)).unwrap();
        assert_eq!(dialect.version, ProtocolVersion::V2024_11_05);
        assert!(judge_initialize(&result(r#"{"protocolVersion":"1999-01-01"}"#)).is_err());
        assert!(judge_initialize(&error(r#"{"code":-1,"message":"no"}"#)).is_err());
    }
}
