#![allow(clippy::unwrap_used)]

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_outbound::{ScriptOutcome, ScriptStart};

use crate::ScriptError;
use crate::engine::{MessageSender, serve};
use crate::messages::{HostRequest, HostResponse, ScriptFile, ScriptMessage, StartMessage};
use crate::report::ScriptReport;

/// The messages of a script up to its end. Every call returns its arguments, except that the tool `denied` fails.
fn run_within(code: &str, work_max: Duration) -> Vec<ScriptMessage> {
    let sent = Rc::new(RefCell::new(Vec::<ScriptMessage>::new()));
    let noted = Rc::clone(&sent);
    let send: MessageSender =
        Rc::new(move |line: &str| noted.borrow_mut().push(serde_json::from_str(line).unwrap()));
    let start = StartMessage {
        code: code.to_owned(),
        start: ScriptStart {
            seed: 7,
            unix_ms: 86_400_000,
        },
    };
    let answers = std::iter::from_fn(|| match sent.borrow().last()? {
        ScriptMessage::Wants(wants) => Some(json!(wants.iter().map(answer).collect::<Vec<_>>()).to_string()),
        _ => None,
    });
    serve(
        std::iter::once(json!(start).to_string()).chain(answers),
        &send,
        work_max,
    );
    let mut messages = sent.take();
    let is_end = |message: &ScriptMessage| {
        !matches!(
            message,
            ScriptMessage::Print(_) | ScriptMessage::File(_) | ScriptMessage::Wants(_)
        )
    };
    let end = messages.iter().position(is_end).unwrap();
    messages.truncate(end + 1);
    messages
}

fn answer(want: &HostRequest) -> HostResponse {
    match want {
        HostRequest::Call(call) if call.name == "denied" => Err("not allowed".to_owned()),
        HostRequest::Call(call) => Ok(json!(call.arguments)),
        HostRequest::Result(_) => Ok(json!({ "id": u64::MAX })),
    }
}

fn run(code: &str) -> Vec<ScriptMessage> {
    run_within(code, Duration::from_secs(5))
}

fn returned(text: &str) -> ScriptMessage {
    ScriptMessage::Returned(Some(text.to_owned()))
}

/// The first batch of a script.
fn wants(code: &str) -> Vec<HostRequest> {
    match run(code).remove(0) {
        ScriptMessage::Wants(wants) => wants,
        other => panic!("{other:?}"),
    }
}

fn text(result: &Value) -> String {
    let blocks = result["content"].as_array().unwrap().iter();
    blocks.filter_map(|block| block["text"].as_str()).collect()
}

#[test]
fn pending_calls_are_one_batch_in_order() {
    let messages = run(
        "const all = await Promise.all([1, 2, 3].map(n => call('a', {n})));
        print('sum', new Set([6]));
        return await call('b', {all: all.map(({n}) => n)})",
    );
    assert!(matches!(&messages[0], ScriptMessage::Wants(wants) if wants.len() == 3));
    assert_eq!(messages[1], ScriptMessage::Print("sum [6]".to_owned()));
    assert_eq!(messages[3], returned(r#"{"all":[1,2,3]}"#));
}

#[test]
fn time_and_chance_repeat() {
    let code = "return [Math.random(), Math.random(), Date(), performance.now()]";
    assert_eq!(run(code), run(code));
    let clock = run("return [Date.now(), new Date(), Math.random() == Math.random()]");
    assert_eq!(
        clock,
        [returned(r#"[86400000,"1970-01-02T00:00:00.000Z",false]"#)]
    );
}

#[test]
fn large_integers_keep_their_digits() {
    let mut messages = run("return call('a', await result('r_a_0'))");
    assert_eq!(messages.pop(), Some(returned(r#"{"id":18446744073709551615}"#)));
}

#[test]
fn a_failure_says_where_and_why() {
    for (code, reason) in [
        ("\n\nnull.x", "line 3: TypeError"),
        ("\nlet = = 3", "line 2: SyntaxError"),
        (
            "let a;\nawait call('denied')",
            "line 2: Error: denied: not allowed",
        ),
        ("require('fs')", "no files, network"),
        ("import fs from 'fs'", "no files, network"),
        ("await import('os')", "no files, network"),
        ("await new Promise(done => setTimeout(done, 1))", "troupe__wait"),
        ("const f = () => f() + 1; f()", "stack size"),
        ("await new Promise(() => {})", "never settles"),
        ("call('a'); return 1", "were not made: a"),
        ("call('denied'); await call('a')", "not awaited"),
        ("await call('a', {id: 9007199254740993})", "no exact number"),
        ("file('../a', '')", "no folder"),
    ] {
        let end = run(code).pop().unwrap();
        let has_reason = matches!(&end, ScriptMessage::Failed(text) if text.contains(reason));
        assert!(has_reason, "{code}: {end:?}");
    }
}

#[test]
fn limits_end_a_script() {
    for code in [
        "try { for (;;) {} } catch {}",
        "for (;;) await 0",
        "Promise.resolve().then(() => { for (;;) {} }).catch(() => {})",
        "/(a+)+$/.test('a'.repeat(50) + 'b')",
    ] {
        let messages = run_within(code, Duration::from_millis(50));
        assert_eq!(messages, [ScriptMessage::OutOfTime], "{code}");
    }
    assert_eq!(run("new ArrayBuffer(1 << 29)"), [ScriptMessage::OutOfMemory]);
}

#[test]
fn a_report_has_the_calls_that_matter() {
    let report = || {
        let mut report = ScriptReport::default();
        let batch = wants("await Promise.all([call('read'), call('pay', {n: 1}), call('mail')])");
        report.begin_calls(&batch).unwrap();
        let outcome = |result, may_have_changed| ScriptOutcome {
            result,
            may_have_changed,
        };
        report.end_calls(&[
            outcome(Ok(json!({})), false),
            outcome(Ok(json!({})), true),
            outcome(Err("lost".to_owned()), true),
        ]);
        report
    };
    let succeeded = text(&report().into_result(Ok(None)));
    assert!(succeeded.ends_with("(1):\n- mail {}: failed: lost (it may have changed something)"));

    let mut late = report();
    late.begin_calls(&wants("await call('slow')")).unwrap();
    let failed = late.into_result(Err(ScriptError::Deadline));
    assert_eq!(failed["isError"], true);
    for part in ["(2):\n- pay {\"n\":1}: done\n- mail", "took effect (1):\n- slow"] {
        assert!(text(&failed).contains(part), "{failed}");
    }
}

#[test]
fn output_and_calls_are_limited() {
    let mut report = ScriptReport::default();
    let many = wants("await Promise.all(Array.from({length: 1001}, () => call('a')))");
    assert_eq!(report.begin_calls(&many), Err(ScriptError::TooManyCalls));
    let file = ScriptFile {
        name: "a.png".to_owned(),
        content: "?".to_owned(),
        is_base64: true,
    };
    assert!(matches!(
        report.add_file(file, |_, _| Value::Null),
        Err(ScriptError::NotBase64(_))
    ));
    report.print(&"€".repeat(100_000));
    let result = text(&report.into_result(Ok(Some("x".repeat(2 << 20)))));
    assert!(result.contains("it returned 2097152 bytes") && result.contains("37858 printed bytes are cut"));
}

#[test]
fn dates_have_time_zones_and_names_are_in_alphabetical_order() {
    for (expression, expected) in [
        (
            "formatDate(new Date('2026-12-31T20:00:00Z'), '%A %F %R', 'Asia/Tokyo')",
            "Friday 2027-01-01 05:00",
        ),
        (
            "(() => { try { parseDate('2026-03-29 02:30', 'Europe/Berlin') } catch (error) { return /gap/.test(error.message) } })()",
            "true",
        ),
        (
            "parseDate('2026-07-01 09:00', 'Europe/Berlin').toISOString()",
            "2026-07-01T07:00:00.000Z",
        ),
        (
            "parseDate('2026-07-01T09:00+09:00', 'Europe/Berlin').toISOString()",
            "2026-07-01T00:00:00.000Z",
        ),
        (
            "['Zoo', 'Äb', 'ac', 'Ab', 'ab', '_'].sort((a, b) => a.localeCompare(b)).join()",
            "_,ab,Ab,Äb,ac,Zoo",
        ),
    ] {
        assert_eq!(run(&format!("return {expression}")), [returned(expected)]);
    }
}

#[test]
fn no_locale_or_time_zone_is_ignored() {
    for (code, remedy) in [
        (
            "new Date().toLocaleDateString(undefined, {timeZone: 'Asia/Tokyo'})",
            "formatDate",
        ),
        ("new Intl.DateTimeFormat()", "formatDate"),
        ("formatDate(new Date(), 'YYYY-MM-DD')", "strftime"),
        (
            "parseDate('2026-10-25 02:30', 'Europe/Berlin')",
            "with its offset",
        ),
        ("(1234.5).toLocaleString('de-DE')", "toFixed"),
        ("10n.toLocaleString('de-DE')", "toFixed"),
        ("'i'.toLocaleUpperCase('tr')", "toUpperCase"),
        ("'ä'.localeCompare('z', 'sv')", "compare with"),
        ("'10'.localeCompare('9', 'en', {numeric: true})", "compare with"),
        ("'東'.localeCompare('z')", "compare with"),
        ("formatDate(new Date(), '%F', 'Asia/Nowhere')", "Asia/Nowhere"),
    ] {
        let ended = run(code).remove(0);
        assert!(
            matches!(&ended, ScriptMessage::Failed(text) if text.contains(remedy)),
            "{code}: {ended:?}"
        );
    }
}
