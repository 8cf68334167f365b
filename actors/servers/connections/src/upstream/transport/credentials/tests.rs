#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::*;

const KEY: &str = "4f9c2e71b8a05d36";

/// The log of a server with these variables: each with its name, template and value.
fn log_with(variables: &[(&str, &str, &str)]) -> LogRing {
    let mut templates = BTreeMap::new();
    let mut values = BTreeMap::new();
    for &(name, template, value) in variables {
        templates.insert(name.to_owned(), SecretTemplate::new(template.to_owned()).unwrap());
        values.insert(name.to_owned(), SecretString::from(value));
    }
    let mut given = GivenCredentials::default();
    add_values(&mut given, &templates, &values);
    let log = LogRing::default();
    log.redact(values.into_values());
    log.redact_credentials(given.into_secrets());
    log
}

/// As after an import, every variable is in the vault.
fn log_with_key(key: &str) -> LogRing {
    log_with(&[
        ("API_KEY", "${secret:a}", key),
        ("TZ", "${secret:b}", "Europe/Berlin"),
        ("DB_USER", "${secret:c}", "reporting"),
        ("USE_TOKEN", "${secret:d}", "true"),
    ])
}

fn result(value: &Value) -> RawReply {
    RawReply::Result(to_raw_value(value).unwrap())
}

fn seen(log: &LogRing, method: &str, reply: RawReply) -> Value {
    let (RawReply::Result(json) | RawReply::Error(json)) = masked_reply(log, method, reply, false);
    serde_json::from_str(json.get()).unwrap()
}

fn tool_error(text: &str) -> Value {
    let resource = json!({ "type": "resource", "resource": { "uri": "log://1", "text": text } });
    json!({
        "content": [{ "type": "text", "text": text }, resource],
        "structuredContent": { "causes": [text], "status": 404 },
        "isError": true,
    })
}

/// A credential as one of several libraries prints it.
fn printed(key: &str, encoding: u8) -> String {
    let percent = |escape: fn(u8) -> String| {
        let bytes = key.bytes().map(|byte| {
            if byte.is_ascii_alphanumeric() {
                char::from(byte).to_string()
            } else {
                escape(byte)
            }
        });
        bytes.collect::<String>()
    };
    match encoding {
        0 => key.to_owned(),
        1 => percent(|byte| format!("%{byte:02X}")),
        2 => percent(|byte| format!("%{byte:02x}")).replace("%20", "+"),
        3 => percent(|byte| format!("%25{byte:02X}")),
        _ => {
            let literal = json!(key).to_string();
            literal[1..literal.len() - 1].replace('/', "\\/")
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_tools_own_error_keeps_everything_but_credentials(
        key in r#"K7[a-z0-9]{4}[a-zA-Z0-9 /+%&"\\@ä]{0,8}Z"#,
        parts in prop::collection::vec(
            (r#"(Europe/Berlin|reporting|true|%2F|%|\\n|&amp;|[a-z "'\n=?ü]){0,8}"#, 0..5_u8),
            0..4,
        ),
    ) {
        let log = log_with_key(&key);
        let text = |show: &dyn Fn(u8) -> String| {
            let parts = parts.iter().map(|(words, encoding)| format!("{words}={}&{words}", show(*encoding)));
            parts.collect::<String>()
        };
        let said = text(&|encoding| printed(&key, encoding));
        let kept = text(&|_| "[secret]".to_owned());
        prop_assert_eq!(seen(&log, method::TOOLS_CALL, result(&tool_error(&said))), tool_error(&kept));
        let error = |text: &str| json!({ "code": -32603, "message": text, "data": { "url": text } });
        let reply = RawReply::Error(to_raw_value(&error(&said)).unwrap());
        prop_assert_eq!(seen(&log, method::RESOURCES_READ, reply), error(&kept));
    }
}

#[test]
fn a_successful_result_is_not_even_copied() {
    let raw =
        to_raw_value(&json!({ "content": [{ "type": "text", "text": KEY }], "isError": false })).unwrap();
    let address = raw.get().as_ptr();
    let reply = masked_reply(
        &log_with_key(KEY),
        method::TOOLS_CALL,
        RawReply::Result(raw),
        false,
    );
    assert!(matches!(reply, RawReply::Result(raw) if raw.get().as_ptr() == address));
}

#[test]
fn tasks_keep_only_their_successful_results() {
    let log = log_with_key(KEY);
    let tasks = |text: &str| {
        [
            (method::TASKS_RESULT, tool_error(text)),
            (
                method::TASKS_GET,
                json!({ "taskId": "t", "result": tool_error(text) }),
            ),
            (
                method::TASKS_GET,
                json!({ "taskId": "t", "error": { "code": 1, "message": text } }),
            ),
            (
                method::TASKS_GET,
                json!({ "result": { "content": [KEY] }, "statusMessage": text }),
            ),
            (
                method::TASKS_LIST,
                json!({ "tasks": [{ "statusMessage": text }] }),
            ),
            (
                method::TOOLS_CALL,
                json!({ "task": { "taskId": "t", "statusMessage": text } }),
            ),
        ]
    };
    for ((method, said), (_, kept)) in tasks(KEY).into_iter().zip(tasks("[secret]")) {
        assert_eq!(seen(&log, method, result(&said)), kept);
    }
}

#[test]
fn a_renewed_token_is_masked_in_notifications() {
    let log = LogRing::default();
    log.redact_also("first-token".into());
    log.redact_also("second/token".into());
    let line = |text: &str| {
        json!({ "jsonrpc": "2.0", "method": "notifications/message", "params": { "data": text } }).to_string()
    };
    let said = line("first-token, second%2Ftoken");
    let delivered = deliver_masked(&log, &Message::parse_str(&said).unwrap(), |message| {
        message.text.to_owned()
    });
    assert_eq!(delivered, Some(line("[secret], [secret]")));
}

#[test]
fn the_name_of_a_secret_tells_that_a_part_of_a_variable_is_a_credential() {
    let template = "${secret:db-user}/${secret:mine/password}@orders";
    let log = log_with(&[("CONNECTION", template, "reporting/open-sesame@orders")]);
    assert_eq!(
        log.mask_credentials("reporting with open-sesame at orders"),
        "reporting with [secret] at orders"
    );
}
