//! Data reaches a script and a tool whole, or not at all.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::mailpit::Mailpit;
use troupe_tests::{Answer, Api, Node, eventually, parts};

use super::chat::{Chat, approval, last_result, runs};
use super::model::{name_of, word_after};
use crate::model_loop::script::{Script, Step, calls, texts};

const DONE: Step = Step::Says("Done.");
const SEND_MAIL: &str = "mail__SendMessageParams";
const ALL_ROWS: &str =
    r#"const { rows } = await call("troupe__query_tables", { sql: "SELECT name, total FROM customers" });"#;

pub async fn upload(api: &Api, name: &str, content: impl AsRef<[u8]>) -> Value {
    let upload = api.request(Method::POST, &format!("/api/v1/documents?name={name}"));
    let id = Answer::of(upload.body(content.as_ref().to_vec())).await.ok()["id"].clone();
    let path = format!("/api/v1/documents/{}", id.as_str().unwrap());
    eventually("the document is read", SETTLED_WITHIN, async || {
        (api.get(&path).await.ok()["status"] == "ready").then_some(())
    })
    .await;
    id
}

fn mails_file(id: &Value) -> Step {
    calls(
        "studio__mail_file",
        json!({ "base64": { "$insert": id, "as": "base64" } }),
    )
}

fn sent(bytes: &[u8]) -> String {
    let digits: Vec<String> = Sha256::digest(bytes)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    format!("Sent {}", digits.concat())
}

/// Runs a job, approves its change if it has one, and returns the turn as it was before that.
async fn run(api: &Api, script: &Script, steps: Vec<Step>) -> Value {
    script.restart(steps.into_iter().chain([DONE]));
    let chat = Chat::open(api).await;
    chat.allow(&["charts/generate_bar_chart"]).await;
    let turn = chat.say("Go ahead.").await;
    if turn["status"] == "approval_needed" {
        chat.decide(&approval(&turn)).await;
    }
    turn
}

#[track_caller]
fn assert_read(script: &Script, part: &str) {
    let result = last_result(script);
    assert!(result.contains(part), "{result}");
}

#[tokio::test]
async fn rows_and_files_pass_whole() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    let files = node.scratch().join("files");
    std::fs::create_dir(&files).unwrap();
    let Some((filesystem, studio)) = parts::filesystem(&files).zip(parts::script("studio")) else {
        return;
    };
    node.add_server_with("files", &[], &filesystem).await;
    node.add_server_with("studio", &[], &studio).await;
    script.connect_model(&node).await;
    let rows: Vec<String> = (0..1_500)
        .map(|number| format!("Größere Handelsgesellschaft mit der Nummer {number},{number}"))
        .collect();
    let csv = format!("\u{feff}name,total\r\n{}\r\n", rows.join("\r\n"));
    let id = upload(&node.api, "customers.csv", &csv).await;

    a_script_exports_all_rows(&node, &script, &files, &rows.join("\n")).await;

    let turn = run(&node.api, &script, vec![mails_file(&id)]).await;
    let inserted = &turn["approval"]["calls"][0]["inserted"][0];
    assert_eq!(inserted["name"], "customers.csv", "{turn:#}");
    assert_eq!(inserted["size_bytes"], csv.len());
    assert!(inserted["preview"].as_str().unwrap().contains("name,total"));
    assert_read(&script, &sent(csv.as_bytes()));
    let code =
        format!(r#"return call("studio__mail_file", {{ base64: {{ $insert: {id}, as: "base64" }} }})"#);
    run(&node.api, &script, vec![runs(&code)]).await;
    assert_read(&script, &sent(csv.as_bytes()));

    let quoted = json!({ "$insert": id, "as": "base64" }).to_string();
    run(
        &node.api,
        &script,
        vec![calls("studio__mail_file", json!({ "base64": quoted }))],
    )
    .await;
    assert_read(&script, &sent(csv.as_bytes()));
    a_reference_within_a_text_is_refused(&node, &script, &id).await;

    a_reference_is_refused_outside_a_chat(&node, &files, &quoted).await;
    a_reference_is_a_read(&node, &script, &id).await;
}

async fn a_reference_within_a_text_is_refused(node: &Node, script: &Script, document: &Value) {
    fn mails_text(id: &Value) -> Step {
        let body = format!("See {}, please.", json!({ "$insert": id, "as": "text" }));
        calls(
            "studio__send_mail",
            json!({ "to": "board@example.com", "body": body }),
        )
    }
    run(&node.api, script, vec![mails_text(document)]).await;
    assert_read(script, "is within a longer text");
    let reads = calls("files__read_text_file", json!({ "path": "all.csv" }));
    let mails_result = Step::Reads(|request| mails_text(&json!(name_of(&texts(request, "tool")[0]))));
    run(&node.api, script, vec![reads, mails_result]).await;
    assert_read(script, "is within a longer text");
    // A text may explain references.
    for id in ["ID", "r_abcdef_0", "01MADG79WQXVGB229PDVSYM3CG"] {
        run(&node.api, script, vec![mails_text(&json!(id))]).await;
        assert_read(script, "Sent to");
    }
}

async fn a_reference_is_refused_outside_a_chat(node: &Node, files: &Path, reference: &str) {
    let content = format!("content={reference}");
    let called = node
        .cli(&["tool", "call", "files", "write_file", "path=copy.csv", &content])
        .await;
    assert!(
        called.stderr.contains("works only in a chat"),
        "{}",
        called.stderr
    );

    let code =
        format!(r#"code=return call("files__write_file", {{ path: "copy.csv", content: {reference} }})"#);
    let ran = node.cli(&["tool", "call", "troupe", "run_script", &code]).await;
    assert_eq!(ran.code, Some(1));
    assert!(ran.stdout.contains("works only in a chat"), "{ran:?}");
    assert!(!files.join("copy.csv").exists());
}

async fn a_script_exports_all_rows(node: &Node, script: &Script, files: &Path, expected: &str) {
    let code = format!(
        r#"{ALL_ROWS} return call("files__write_file", {{ path: "all.csv", content: rows.join("\n") }})"#
    );
    run(&node.api, script, vec![runs(&code)]).await;
    assert_read(script, "Successfully wrote");
    assert_eq!(std::fs::read_to_string(files.join("all.csv")).unwrap(), expected);

    let mails_result = Step::Reads(|request| mails_file(&json!(name_of(&texts(request, "tool")[0]))));
    run(
        &node.api,
        script,
        vec![
            calls("files__read_text_file", json!({ "path": "all.csv" })),
            mails_result,
        ],
    )
    .await;
    assert_read(script, &sent(expected.as_bytes()));

    let code = format!(
        r#"{ALL_ROWS} const {{ text, total }} = await call("troupe__read_document", {{ document: "customers.csv" }});
        return [rows.length, text.length === total]"#
    );
    let outside_chat = node
        .call_tool("troupe", "run_script", json!({ "code": code }))
        .await;
    assert_eq!(outside_chat["content"][0]["text"], "[1500,true]");

    let cut = calls(
        "troupe__query_tables",
        json!({ "sql": "SELECT * FROM customers" }),
    );
    let uses_it = Step::Reads(|request| {
        runs(&format!(
            "await result({:?})",
            name_of(&texts(request, "tool")[0])
        ))
    });
    run(&node.api, script, vec![cut, uses_it]).await;
    assert_read(script, "the result is incomplete");
    let label = texts(&script.last_request(), "tool").remove(0);
    assert!(
        label.contains("lacks the rest") && !label.contains("all rows"),
        "{label}"
    );
}

fn message_with(subject: &str, id: &Value) -> Value {
    json!({
        "From": { "Email": "office@example.com" },
        "To": [{ "Email": "board@example.com" }],
        "Subject": subject,
        "Attachments": [{
            "Filename": subject,
            "ContentType": "application/octet-stream",
            "Content": { "$insert": id, "as": "base64" },
        }],
    })
}

#[tokio::test]
async fn a_mail_server_receives_files_byte_for_byte() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    let Some(mail) = Mailpit::add_to(&node).await else {
        return;
    };
    script.connect_model(&node).await;
    a_chart_is_mailed(&node, &script, &mail).await;

    let letter = b"Gr\xfc\xdfe aus K\xf6ln\r\n".repeat(10_000);
    let id = upload(&node.api, "letter.txt", &letter).await;
    run(
        &node.api,
        &script,
        vec![calls(SEND_MAIL, message_with("direct", &id))],
    )
    .await;
    assert_eq!(mail.attachment("direct").await, letter);
    let code = format!("return call({SEND_MAIL:?}, {})", message_with("script", &id));
    run(&node.api, &script, vec![runs(&code)]).await;
    assert_eq!(mail.attachment("script").await, letter);
}

async fn a_chart_is_mailed(node: &Node, script: &Script, mail: &Mailpit) {
    node.add_server_with("charts", &[], &parts::charts().unwrap())
        .await;
    let data: Vec<Value> = (1..=30)
        .map(|day| json!({ "category": format!("May {day}"), "value": day * 7 % 31 }))
        .collect();
    let mails_it = Step::Reads(|request| {
        let id = json!(word_after(&texts(request, "tool")[0], "document"));
        calls(SEND_MAIL, message_with("chart", &id))
    });
    let turn = run(
        &node.api,
        script,
        vec![
            calls(
                "charts__generate_bar_chart",
                json!({ "data": data, "width": 2_400, "height": 1_600 }),
            ),
            mails_it,
        ],
    )
    .await;
    let path = format!(
        "/api/v1/documents/{}/file",
        turn["calls"][0]["files"][0]["id"].as_str().unwrap()
    );
    let download = node.api.request(Method::GET, &path).send().await.unwrap();
    let chart = download.bytes().await.unwrap();
    assert!(chart.len() > 80_000);
    assert_eq!(mail.attachment("chart").await, chart);
}

async fn a_reference_is_a_read(node: &Node, script: &Script, of_another_user: &Value) {
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "reader", "role": "user" }))
        .await
        .ok();
    let api = node.api.with_key(key["key"].as_str());
    run(&api, script, vec![mails_file(of_another_user)]).await;
    assert_read(script, "cannot insert");
    run(&api, script, vec![mails_file(&json!("absent.txt"))]).await;
    assert_eq!(last_result(script).matches("T5002").count(), 1);

    let id = upload(
        &api,
        "account.txt",
        &format!(
            "{}Pay to DE89 3704 0044 0532 0130 00.",
            "A line of text.\n".repeat(8_000)
        ),
    )
    .await;
    let windows_text = b"Gr\xfc\xdfe! Pay to DE89 3704 0044 0532 0130 00, and write to office@example.com.";
    let not_utf8 = upload(&api, "letter.txt", windows_text).await;
    run(&api, script, vec![mails_file(&not_utf8)]).await;
    assert_read(script, &sent(windows_text));
    let run_command = async |line: &str| {
        node.cli(&line.split(' ').collect::<Vec<_>>()).await.ok();
    };
    run_command("access ask everyone studio --after troupe --approver caller").await;
    run_command("guard set addresses --find email --action mask --server studio").await;
    run(&api, script, vec![mails_file(&not_utf8)]).await;
    assert_read(script, "a guard would change");
    run_command("guard set accounts --find iban --action refuse --server studio").await;
    let turn = run(&api, script, vec![mails_file(&id)]).await;
    assert_eq!(
        turn["approval"]["calls"][0]["after"]["server"], "troupe",
        "{turn:#}"
    );
    assert_read(script, "found sensitive data");

    run_command("guard set masks --find iban --place results --server troupe").await;
    for document in [&id, &not_utf8] {
        run(&api, script, vec![mails_file(document)]).await;
        assert_read(script, "a guard has changed");
    }

    run_command("guard set listed --find email --place results --server files").await;
    std::fs::write(
        node.scratch().join("files/to.txt"),
        "office@example.com\n".repeat(30),
    )
    .unwrap();
    let mails_result = Step::Reads(|request| mails_file(&json!(name_of(&texts(request, "tool")[0]))));
    run(
        &api,
        script,
        vec![
            calls("files__read_text_file", json!({ "path": "to.txt" })),
            mails_result,
        ],
    )
    .await;
    assert_read(script, "parts of the result are masked");
    run_command("access deny everyone troupe --tool read_document").await;
    run(&api, script, vec![mails_file(&id)]).await;
    assert_read(script, "requires the right to call troupe/read_document");
}

#[tokio::test]
async fn a_short_name_means_the_attached_document() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    script.connect_model(&node).await;
    let attached = upload(&node.api, "budget.csv", "Item,Amount\nRent,4711\n").await;
    upload(
        &node.api,
        "budget.csv&path=budget.csv&collection=office",
        "Item,Amount\nRent,1\n",
    )
    .await;
    for call in [
        calls(
            "troupe__query_tables",
            json!({ "sql": "SELECT Amount FROM budget" }),
        ),
        calls("troupe__read_document", json!({ "document": "budget.csv" })),
    ] {
        script.restart([call, DONE]);
        Chat::open(&node.api)
            .await
            .send(json!({ "text": "Look.", "attachments": [attached] }))
            .await;
        assert_read(&script, "4711");
    }
}

#[tokio::test]
async fn a_long_message_becomes_an_attachment_on_every_way_in() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    script.connect_model(&node).await;
    let message = format!(
        "Why has it failed?\n\n{}The disk is full.",
        "A line of the log.\n".repeat(3_000)
    );
    let assert_attached = || {
        let read = texts(&script.last_request(), "user").remove(0);
        assert!(read.starts_with("Why has it failed?\n\n<attachment>"), "{read}");
        assert!(
            read.contains("message.txt") && read.contains("A line of the log."),
            "{read}"
        );
    };

    script.restart([DONE]);
    node.cli(&["ask", &message]).await.ok();
    assert_attached();
    script.restart([DONE]);
    let request = json!({ "model": "troupe", "messages": [{ "role": "user", "content": message }] });
    node.api.post("/v1/chat/completions", &request).await.ok();
    assert_attached();
    script.restart([DONE]);
    let turn = Chat::open(&node.api).await.say(&message).await;
    assert_attached();
    let path = format!(
        "/api/v1/documents/{}/file",
        turn["attachments"][0]["id"].as_str().unwrap()
    );
    let file = node.api.request(Method::GET, &path).send().await.unwrap();
    assert_eq!(file.text().await.unwrap(), message.split_once("\n\n").unwrap().1);

    // A part of a form would not run.
    let form = format!("troupe/calculate {}", json!({ "expression": message }));
    assert_eq!(
        node.api
            .post("/api/v1/ask", &json!({ "text": form }))
            .await
            .status,
        422
    );
}
