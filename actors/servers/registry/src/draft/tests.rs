#![allow(clippy::unwrap_used)]

use serde_json::json;
use troupe_protocol::server::{Operation, ServerPatch, Sharing};

use super::*;
use crate::options;

fn new(value: serde_json::Value) -> NewServer {
    serde_json::from_value(value).unwrap()
}

fn with_options(value: serde_json::Value) -> Result<Operation, RegistryError> {
    let new = new(value);
    let patch = options::of_new(&new);
    ServerDraft::from_new(new)?;
    let mut operation = Operation::default();
    options::apply(&mut operation, &patch)?;
    Ok(operation)
}

fn server() -> ServerName {
    ServerName::new("shop").unwrap()
}

#[test]
fn a_command_is_enabled_at_once_and_a_manifest_when_it_is_complete() {
    let draft = ServerDraft::from_new(new(
        json!({"name": "time", "command": "uvx", "args": ["mcp-server-time"]}),
    ))
    .unwrap();
    assert!(draft.enabled);
    assert_eq!(draft.manifest.name, "local/time");

    let manifest = |required: bool| {
        json!({"manifest": {"name": "io.github.u/weather", "description": "x", "version": "1.0.0", "packages": [{
            "registryType": "npm", "identifier": "weather", "transport": {"type": "stdio"},
            "environmentVariables": [{"name": "KEY", "isRequired": required}],
        }]}})
    };
    assert!(ServerDraft::from_new(new(manifest(false))).unwrap().enabled);
    let incomplete = ServerDraft::from_new(new(manifest(true))).unwrap();
    assert!(!incomplete.enabled && incomplete.transport.is_some());
    assert_eq!(incomplete.name.as_str(), "weather");
    let mut insisting = new(manifest(true));
    insisting.enabled = Some(true);
    let error = ServerDraft::from_new(insisting).unwrap_err().to_string();
    assert_eq!(
        error,
        "`enabled` cannot be true until these values are set: the variable KEY"
    );
    let mut given = new(manifest(true));
    given.env.insert("KEY".into(), "abc".into());
    assert!(ServerDraft::from_new(given).unwrap().enabled);
}

#[test]
fn who_shares_a_server_is_one_of_three_and_all_unless_said() {
    let shared = |value| with_options(value).unwrap().sharing;
    assert_eq!(shared(json!({"name": "x", "command": "a"})), Sharing::Shared);
    let own = json!({"name": "x", "command": "a", "sharing": "per_session"});
    assert_eq!(shared(own), Sharing::PerSession);
    let unknown = json!({"name": "x", "command": "a", "sharing": "per_planet"});
    assert!(serde_json::from_value::<NewServer>(unknown).is_err());
}

#[test]
fn contradictions_are_refused() {
    let cases = [
        (
            json!({"name": "x"}),
            "`url` is missing; set `url`, `command`, or a `manifest` with remotes or packages",
        ),
        (
            json!({"name": "x", "command": "a", "labels": ["a\nb"]}),
            "`labels` must not contain line breaks",
        ),
        (
            json!({"name": "x", "command": "a", "title": "a\nb"}),
            "invalid manifest: `title` must not contain line breaks (line-break)",
        ),
        (json!({"command": "x"}), "`name` is missing"),
        (
            json!({"name": "x", "command": "a", "url": "https://h/"}),
            "`url` cannot be combined with `command`; set either a URL or a command",
        ),
        (
            json!({"name": "x", "url": "https://h/", "args": ["a"]}),
            "`args` can be set only for a server with a command, but this server has a URL",
        ),
        (
            json!({"name": "x", "command": "a", "headers": {"A": "b"}}),
            "`headers` can be set only for a server with a URL. For a server with a command, use `env`",
        ),
        (
            json!({"name": "x", "command": " "}),
            "`command` must not be empty",
        ),
        (
            json!({"name": "x", "command": "a\u{0}"}),
            "`command` must not contain a null character",
        ),
        (
            json!({"name": "x", "command": "a", "env": {"A=B": "c"}}),
            "`env.A=B` is not a valid variable name",
        ),
        (
            json!({"name": "x", "url": "https://h/", "headers": {"A B": "c"}}),
            "`headers.A B` is not a valid header name",
        ),
        (
            json!({"name": "x", "url": "ws://h/"}),
            "`url` is \"ws://h/\", but must start with http:// or https://",
        ),
        (
            json!({"name": "x", "url": "foo"}),
            "`url` is \"foo\", but must start with http:// or https://",
        ),
        (
            json!({"name": "x", "url": "user:password@h/mcp?key=secret"}),
            "`url` is \"h/mcp\", but must start with http:// or https://",
        ),
        (
            json!({"name": "x", "url": "http://"}),
            "`url` is \"http://\", which is not a valid URL (empty host)",
        ),
        (
            json!({"name": "x", "command": "a", "call_timeout_ms": 3_600_001}),
            "`call_timeout_ms` is 3600001; the limit is 3600000",
        ),
        (
            json!({"name": "x", "command": "a", "tool_timeouts_ms": {"dig": 3_600_001}}),
            "`tool_timeouts_ms.dig` is 3600001; the limit is 3600000",
        ),
        (
            json!({"name": "x", "command": "a", "calls_max": 65_537}),
            "`calls_max` is 65537; the limit is 65536",
        ),
    ];
    for (value, expected) in cases {
        assert_eq!(with_options(value).unwrap_err().to_string(), expected);
    }
}

#[test]
fn a_connection_is_tried_with_values_in_clear() {
    let transport = transport_to_test(new(
        json!({"name": "x", "url": "https://h/", "headers": {"A": "pa$$"}}),
    ))
    .unwrap();
    let Transport::StreamableHttp { headers, .. } = transport else {
        panic!("not http")
    };
    assert_eq!(headers["A"], SecretTemplate::literal("pa$$"));
}

#[test]
fn a_manifest_that_starts_nothing_is_named() {
    let manifest = json!({"name": "io.github.u/weather", "description": "x", "version": "1.0.0"});
    let error = transport_to_test(new(json!({ "manifest": manifest }))).unwrap_err();
    assert_eq!(
        error.to_string(),
        "server io.github.u/weather has neither a command nor a URL; set a command or a URL first"
    );
}

#[test]
fn a_patch_keeps_what_it_does_not_name() {
    let current = Transport::Stdio {
        command: "old".into(),
        args: vec!["a".into()],
        cwd: Some("/tmp".into()),
        env: BTreeMap::from([
            ("KEEP".into(), SecretTemplate::literal("1")),
            ("DROP".into(), SecretTemplate::literal("2")),
        ]),
    };
    let patch: ServerPatch =
        serde_json::from_value(json!({"command": "new", "env": {"DROP": null, "ADD": "3"}, "cwd": ""}))
            .unwrap();
    let expected = DraftTransport::Stdio {
        command: "new".into(),
        args: vec!["a".into()],
        cwd: None,
        env: DraftValues::from([
            ("KEEP".into(), DraftValue::Keep(SecretTemplate::literal("1"))),
            ("ADD".into(), DraftValue::Seal("3".into())),
        ]),
    };
    assert_eq!(
        patched_transport(&server(), Some(&current), &patch).unwrap(),
        Some(expected)
    );

    let untouched = ServerPatch {
        enabled: Some(true),
        ..ServerPatch::default()
    };
    assert_eq!(
        patched_transport(&server(), Some(&current), &untouched).unwrap(),
        None
    );

    let moved: ServerPatch = serde_json::from_value(json!({"url": "https://h/"})).unwrap();
    let expected = DraftTransport::StreamableHttp {
        url: "https://h/".into(),
        headers: DraftValues::new(),
    };
    assert_eq!(
        patched_transport(&server(), Some(&current), &moved).unwrap(),
        Some(expected),
        "secrets do not move along"
    );
}

#[test]
fn credentials_of_a_document_are_set_and_removed_one_by_one() {
    let credentials = |names: &[&str]| -> BTreeMap<String, SecretTemplate> {
        let named = names
            .iter()
            .map(|name| ((*name).to_owned(), SecretTemplate::literal("1")));
        named.collect()
    };
    let current = Transport::OpenApi {
        document: OpenApiDocument::default(),
        base_url: "https://h/".into(),
        headers: BTreeMap::new(),
        security: credentials(&["keep", "drop"]),
    };
    let patch = json!({"openapi": {"security": {"drop": null, "add": "3", "never_there": null}}});
    let patch: ServerPatch = serde_json::from_value(patch).unwrap();
    let patched = patched_transport(&server(), Some(&current), &patch).unwrap();
    let Some(DraftTransport::OpenApi { security, .. }) = patched else {
        panic!("{patched:?}");
    };
    let expected = DraftValues::from([
        ("keep".into(), DraftValue::Keep(SecretTemplate::literal("1"))),
        ("add".into(), DraftValue::Seal("3".into())),
    ]);
    assert_eq!(security, expected);
}

#[test]
fn a_server_names_the_credentials_that_it_lacks_until_they_are_set() {
    let mut shop = new(json!({"name": "shop", "openapi": {"document": "{}", "base_url": "https://h/"}}));
    if let Some(source) = &mut shop.openapi {
        source.missing_credentials = ["api_key", "token"].map(str::to_owned).to_vec();
        source.notes = vec!["left out".to_owned()];
    }
    let current = transport_to_test(shop.clone()).unwrap();
    let notes = |transport: Option<DraftTransport>| {
        let Some(DraftTransport::OpenApi { document, .. }) = transport else {
            panic!("no OpenAPI document");
        };
        document.notes
    };
    let patched = |patch: serde_json::Value| {
        let patch: ServerPatch = serde_json::from_value(patch).unwrap();
        notes(patched_transport(&server(), Some(&current), &patch).unwrap())
    };
    let all = patched(json!({"openapi": {"base_url": "https://other/"}}));
    assert_eq!(all.len(), 3);
    assert!(
        all[0].ends_with("`troupe server set shop --secret api_key=VALUE`"),
        "{all:?}"
    );
    assert_eq!(
        patched(json!({"openapi": {"security": {"api_key": "1"}}})),
        all[1..]
    );
    assert_eq!(patched(json!({"headers": {"X-Key": "1"}})), ["left out"]);
    shop.headers.insert("X-Key".to_owned(), "1".into());
    assert_eq!(
        notes(ServerDraft::from_new(shop).unwrap().transport),
        ["left out"]
    );
}
