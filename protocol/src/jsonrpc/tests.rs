#![allow(clippy::unwrap_used)]

use std::borrow::Cow;

use proptest::prelude::*;
use serde::de::{MapAccess, Visitor};
use serde_json::value::RawValue;

use super::edit::{self, ObjectEdits};
use super::*;

fn raw(text: &str) -> Box<RawValue> {
    RawValue::from_string(text.to_owned()).unwrap()
}

#[test]
fn a_message_is_written_on_one_line() {
    let mut lines = Vec::new();
    push_line(&mut lines, "{}");
    push_line(&mut lines, "{\n  \"a\": \"b\\nc\"\r\n}");
    assert_eq!(String::from_utf8(lines).unwrap(), "{}\n{   \"a\": \"b\\nc\"  }\n");
}

#[test]
fn message_kinds_are_distinguished() {
    let kind = |text: &str| Message::parse_str(text).unwrap().kind;
    assert_eq!(kind(r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#), Kind::Request);
    assert_eq!(
        kind(r#" {"method":"x","id":"a\"b","jsonrpc":"2.0"} "#),
        Kind::Request
    );
    assert_eq!(
        kind(r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#),
        Kind::Notification
    );
    assert_eq!(kind(r#"{"jsonrpc":"2.0","id":1,"result":null}"#), Kind::Response);
    assert_eq!(
        kind(r#"{"jsonrpc":"2.0","id":null,"error":{"code":-32700,"message":"x"}}"#),
        Kind::Response
    );
}

#[test]
fn invalid_messages_have_the_right_code() {
    let error = |text: &str| Message::parse_str(text).unwrap_err();
    assert!(matches!(error("["), ParseError::NotJson(_)));
    assert!(matches!(error(""), ParseError::NotJson(_)));
    assert!(matches!(error(r#"{"jsonrpc":"2.0","#), ParseError::NotJson(_)));
    assert!(matches!(
        error(r#"[{"jsonrpc":"2.0","id":1,"method":"ping"}]"#),
        ParseError::Batch
    ));
    for invalid in [
        "3",
        "{}",
        r#"{"jsonrpc":"1.0","id":1,"method":"x"}"#,
        r#"{"jsonrpc":"2.0","id":null,"method":"x"}"#,
        r#"{"jsonrpc":"2.0","id":1.5,"method":"x"}"#,
        r#"{"jsonrpc":"2.0","id":{},"method":"x"}"#,
        r#"{"jsonrpc":"2.0","id":1,"method":7}"#,
        r#"{"jsonrpc":"2.0","id":1,"method":"x","result":1}"#,
        r#"{"jsonrpc":"2.0","id":1,"result":1,"error":{}}"#,
        r#"{"jsonrpc":"2.0","id":1,"id":2,"method":"x"}"#,
    ] {
        assert!(
            matches!(error(invalid), ParseError::Invalid { .. }),
            "{invalid} gave {:?}",
            error(invalid)
        );
        assert_eq!(error(invalid).code(), code::INVALID_REQUEST);
    }
    assert_eq!(
        error(r#"{"jsonrpc":"2.0","id":"q","method":7}"#)
            .id()
            .unwrap()
            .get(),
        r#""q""#
    );
    assert!(matches!(
        Message::parse(b"{\"jsonrpc\":\"2.0\",\"method\":\"\xff\"}"),
        Err(ParseError::NotJson(_))
    ));
}

#[test]
fn responses_are_read_as_sloppy_servers_write_them() {
    for id in ["7", r#""7""#, "7.0"] {
        let text = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":{{}},"error":null}}"#);
        let with_mark = ["\u{feff}", &text].concat();
        let message = Message::parse(with_mark.as_bytes()).unwrap();
        assert_eq!(
            (message.kind, message.id_u64()),
            (Kind::Response, Some(7)),
            "{id}"
        );
        assert!(message.result.is_some() && message.error.is_none());
    }
    let failed = r#"{"jsonrpc":"2.0","id":7,"result":null,"error":{"code":-1,"message":"no"}}"#;
    let message = Message::parse_str(failed).unwrap();
    assert!(message.result.is_none() && message.error.is_some());
    for id in [r#""x7""#, r#""""#, "7.5", "-7"] {
        assert_eq!(u64_of(&raw(id)), None, "{id}");
    }
}

#[test]
fn nesting_is_bounded_and_deep_text_does_not_overflow_the_stack() {
    let nested = |depth: usize| {
        format!(
            r#"{{"jsonrpc":"2.0","method":"x","params":{}{}}}"#,
            "[".repeat(depth),
            "]".repeat(depth)
        )
    };
    assert!(Message::parse_str(&nested(DEPTH_MAX - 1)).is_ok());
    assert!(matches!(
        Message::parse_str(&nested(DEPTH_MAX)),
        Err(ParseError::TooDeep)
    ));
    assert!(matches!(
        Message::parse_str(&nested(100_000)),
        Err(ParseError::TooDeep)
    ));
    assert!(matches!(
        Message::parse_str(&"[".repeat(1_000_000)),
        Err(ParseError::TooDeep)
    ));
    let brackets_in_a_string = format!(r#"{{"jsonrpc":"2.0","method":"{}"}}"#, "[\\\"{".repeat(1000));
    assert!(Message::parse_str(&brackets_in_a_string).is_ok());
}

#[test]
fn size_is_bounded() {
    let large = vec![b' '; MESSAGE_BYTES_MAX + 1];
    assert!(matches!(Message::parse(&large), Err(ParseError::TooLarge { .. })));
}

#[test]
fn big_integers_survive_as_ids() {
    let text = r#"{"jsonrpc":"2.0","id":123456789012345678901234567890,"method":"x"}"#;
    assert_eq!(
        Message::parse_str(text).unwrap().id.unwrap().get(),
        "123456789012345678901234567890"
    );
}

#[test]
fn members_of_meta_are_set_and_removed_in_place() {
    let edits = ObjectEdits {
        set: vec![("progressToken", Cow::Borrowed("7"))],
        remove: vec!["gone"],
    };
    let call = |params: &str| edit::call(Some("1"), "m", Some(&raw(params)), &edits);
    let params = |message: &str| {
        Message::parse_str(message)
            .unwrap()
            .params
            .unwrap()
            .get()
            .to_owned()
    };
    assert_eq!(
        params(&call(
            r#"{ "a" : 1e400 , "_meta" : { "progressToken" : "x", "b" : [ ] } , "c":2 }"#
        )),
        r#"{ "a" : 1e400 , "_meta" : { "progressToken" : 7, "b" : [ ] } , "c":2 }"#
    );
    assert_eq!(
        params(&call(r#"{"_meta":{"gone":1, "b":2}}"#)),
        r#"{"_meta":{ "b":2,"progressToken":7}}"#
    );
    assert_eq!(
        params(&call(r#"{"_meta":{"b":2,"gone":1}}"#)),
        r#"{"_meta":{"b":2,"progressToken":7}}"#
    );
    assert_eq!(
        params(&call(r#"{"a":1}"#)),
        r#"{"a":1,"_meta":{"progressToken":7}}"#
    );
    assert_eq!(params(&call("{}")), r#"{"_meta":{"progressToken":7}}"#);
    assert_eq!(params(&call("[1]")), "[1]");
    assert_eq!(
        params(&edit::call(None, "m", None, &edits)),
        r#"{"_meta":{"progressToken":7}}"#
    );
}

#[test]
fn a_progress_notification_gets_the_callers_token_back() {
    let text = r#"{"jsonrpc":"2.0","method":"notifications/progress","params":{"progress":1, "progressToken": 42 ,"x":1}}"#;
    let message = Message::parse_str(text).unwrap();
    let mapped = edit::with_param(&message, "progressToken", "\"mine\"").unwrap();
    assert_eq!(mapped, text.replace("42", "\"mine\""));
    assert_eq!(edit::with_param(&message, "requestId", "1"), None);
}

/// Any JSON text, with what value types lose: huge and precise numbers, escapes, odd white space.
fn any_json() -> impl Strategy<Value = String> {
    let number = prop_oneof![
        "-?(0|[1-9][0-9]{0,40})",
        "-?(0|[1-9][0-9]{0,9})\\.[0-9]{1,30}([eE][+-]?[0-9]{1,4})?"
    ];
    let string = prop_oneof![
        any::<String>().prop_map(|text| serde_json::Value::from(text).to_string()),
        Just(r#""\u005fmeta\ud83d\ude00\/""#.to_owned()),
    ];
    let leaf = prop_oneof![
        Just("null".to_owned()),
        Just("true".to_owned()),
        number,
        string.clone()
    ];
    leaf.prop_recursive(5, 40, 6, move |inner| {
        let space = "[ \\t]{0,2}";
        let member = (space, string.clone(), space, inner.clone(), space)
            .prop_map(|(before, key, middle, value, after)| format!("{before}{key}{middle}:{value}{after}"));
        prop_oneof![
            prop::collection::vec(inner, 0..6).prop_map(|items| format!("[{}]", items.join(" ,"))),
            prop::collection::vec(member, 0..6).prop_map(|members| format!("{{{}}}", members.join(","))),
        ]
    })
}

/// Reads all members of an object in their order.
struct AllMembers;

impl<'de> Visitor<'de> for AllMembers {
    type Value = Vec<(String, &'de RawValue)>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = map.next_entry()? {
            members.push(member);
        }
        Ok(members)
    }
}

proptest! {
    #[test]
    fn whatever_the_parts_are_they_pass_byte_for_byte(params in any_json(), result in any_json(), unknown in any_json()) {
        let request = format!(r#"{{"x": {unknown},"jsonrpc":"2.0","id":17, "params":{params},"method":"m"}}"#);
        let message = Message::parse_str(&request).unwrap();
        prop_assert_eq!(message.params.unwrap().get(), params.trim());
        prop_assert_eq!(edit::with_id(&message, "\"other\""), request.replace(r#""id":17"#, r#""id":"other""#));

        let forwarded = edit::call(Some("5"), "m", message.params, &ObjectEdits::default());
        prop_assert_eq!(Message::parse_str(&forwarded).unwrap().params.unwrap().get(), params.trim());

        let response = edit::response("1", "result", &result);
        prop_assert_eq!(Message::parse_str(&response).unwrap().result.unwrap().get(), result.trim());
        prop_assert_eq!(edit::known(&response).unwrap().get(), response.as_str());
    }

    #[test]
    fn a_result_gets_another_id_in_its_own_memory(result in any_json(), id in any::<u64>()) {
        let received = format!(r#"{{"result":{result}, "id":7,"jsonrpc":"2.0"}}"#);
        let span = edit::span_in(&received, Message::parse_str(&received).unwrap().result.unwrap());
        let part = edit::into_part(received.into_bytes(), span).unwrap();
        prop_assert_eq!(part.get(), result.trim());
        let sent = edit::into_response(&id.to_string(), "result", part.get().to_owned());
        prop_assert_eq!(sent, edit::response(&id.to_string(), "result", part.get()).into_bytes());
    }

    #[test]
    fn what_is_taken_for_json_is_json(json in any_json(), at in any::<prop::sample::Index>(), other in "[\\[\\]{}\",:\\\\ 0-9eE+.\\-\\x01unt]?") {
        let is_read = |text: &str| check::read_members(text, |_| Some(())).is_some();
        let object = format!(r#"{{"a":{}}}"#, json.trim());
        prop_assert!(is_read(&object));
        // One character is another, or gone: mostly that is JSON no more.
        let at = at.index(object.chars().count());
        let before = object.chars().take(at);
        let after = object.chars().skip(at + 1);
        let changed: String = before.chain(other.chars()).chain(after).collect();
        let is_object = changed.starts_with('{') && changed != "{}";
        let is_json = serde_json::from_str::<&RawValue>(&changed).is_ok();
        prop_assert_eq!(is_read(&changed), is_object && is_json, "{}", changed);
    }

    #[test]
    fn a_message_is_read_as_serde_reads_it(value in any_json(), names in prop::collection::vec("[a-z]{1,9}|id|\\\\u0069d|method|params|error", 0..5)) {
        let members: Vec<String> = names.iter().map(|name| format!("\"{name}\": {value} ")).collect();
        let text = format!("{{{}}}", members.join(", "));
        let Some(usual) = Members::of_usual(&text) else { return Ok(()) };
        let read: Members<'_> = serde_json::from_str(&text).unwrap();
        let all = |members: Members<'_>| {
            let Members { jsonrpc, id, method, params, result, error } = members;
            [jsonrpc, id, method, params, result, error].map(|value| value.map(|value| value.get().to_owned()))
        };
        prop_assert_eq!(all(usual), all(read));
    }

    #[test]
    fn members_are_found_as_a_reader_of_json_finds_them(object in any_json(), absent in any::<String>()) {
        let object = raw(&object);
        let read: Vec<(String, &RawValue)> = serde_json::Deserializer::from_str(object.get())
            .deserialize_map(AllMembers)
            .unwrap_or_default();
        for (key, _) in &read {
            let last = read.iter().rfind(|(other, _)| other == key).map(|(_, value)| value.get());
            prop_assert_eq!(edit::member(&object, key).map(RawValue::get), last);
            let [found, none] = edit::find(&object, [key, "troupe-test"]);
            prop_assert_eq!((found.map(RawValue::get), none.is_none()), (last, true));
        }
        if read.iter().all(|(key, _)| *key != absent) {
            prop_assert!(edit::member(&object, &absent).is_none());
        }
    }

    #[test]
    fn text_that_is_no_json_has_no_members_or_some_and_does_no_harm(text in "[\\[\\]{}\",:\\\\ a1é]{0,40}") {
        for place in scan::places(&text) {
            prop_assert!(text.get(place.value).is_some() && text.get(place.key).is_some());
        }
        scan::find(&text, ["a"]);
    }

    #[test]
    fn an_edit_touches_only_its_member(params in any_json(), value in any_json()) {
        let edits = ObjectEdits { set: vec![("troupe-test", Cow::Owned(value.clone()))], remove: vec![] };
        let Some(edited) = edit::with_members(&raw(&params), &edits) else {
            let is_object = params.trim().starts_with('{');
            prop_assert!(!is_object);
            return Ok(());
        };
        let edited = raw(&edited);
        prop_assert_eq!(edit::member(&edited, "troupe-test").unwrap().get(), value.trim());
        let back = edit::with_members(&edited, &ObjectEdits { set: vec![], remove: vec!["troupe-test"] }).unwrap();
        prop_assert_eq!(back, params.trim());
    }
}
