//! Results and attachments reach the model; large data reaches it as a name, a shape and a beginning.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::chromium::{Chromium, Site};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::files::pdf;
use troupe_tests::{NodeOptions, eventually, parts};

use super::script::{PIXEL, Script, Step, calls, follow_up, rows, texts};

fn has_picture(request: &Value, beginning: &str) -> bool {
    request["messages"]
        .to_string()
        .contains(&format!(r#""url":"data:image/{beginning}"#))
}

fn name_of(answer: &Value, call: usize) -> &str {
    answer["calls"][call]["table"]["name"].as_str().unwrap()
}

#[tokio::test]
async fn results_are_tables_for_their_owner() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    crate::documents::read(
        &node.api,
        "weights.csv",
        "sample,grams\n7,1.25\n1100,2.50\n".into(),
    )
    .await;
    script.then([
        calls("lab__list_samples", json!({ "n": 1_200 })),
        Step::Says("Listed."),
    ]);
    let listed = node.ask("list the samples").await;
    let name = name_of(&listed, 0);
    assert_eq!(listed["calls"][0]["table"]["rows"], 1_200);

    let sql = |sql: String| ("troupe__query_tables", json!({ "sql": sql }));
    let queries = vec![
        sql(format!(
            "SELECT sum(grams) FROM {name} JOIN weights USING (sample)"
        )),
        sql(format!("SELECT weight FROM {name}")),
        ("troupe__query_tables", json!({ "documents": [name] })),
        sql(format!("SELECT sample FROM {name}")),
        sql("SELECT * FROM r_000000_0".to_owned()),
    ];
    script.then([Step::Calls(queries), Step::Says("Summed.")]);
    let summed = follow_up(&node, &listed, "What do they weigh?").await;
    let cut = name_of(&summed, 3);
    script.then([
        Step::Calls(vec![sql(format!("SELECT count(*) FROM {cut}"))]),
        Step::Says("Counted."),
    ]);
    follow_up(&node, &listed, "How many are there?").await;
    let results = texts(&script.last_request(), "tool");
    for (place, part) in [
        (1, "| 3.75 |"),
        (1, format!("from the tool result {name}").as_str()),
        (2, r#""sample", "note""#),
        (3, "1200 rows"),
        (5, "does not exist"),
        (6, "The result is truncated"),
    ] {
        assert!(results[place].contains(part), "{}", results[place]);
    }
    assert_eq!(results[1].matches("3.75").count(), 1, "{}", results[1]);

    let path = |name: &str, form: &str| format!("/api/v1/results/{name}/{form}");
    let first = node.api.get(&path(cut, "rows")).await.ok();
    assert_eq!(
        json!([first["columns"], first["rows"][999], first["truncated"]]),
        json!([["sample"], [999], true])
    );
    let file = node.api.get(&path(name, "csv")).await;
    assert!(
        file.text.contains("sample,note\r\n0,\r\n") && file.text.lines().count() == 1_201,
        "{file:?}"
    );
    let partial = node.api.get(&path(cut, "csv")).await;
    assert!(
        partial.headers["content-disposition"]
            .to_str()
            .unwrap()
            .contains("-truncated.csv")
    );
    let key = json!({ "name": "eve", "role": "admin" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    for form in ["rows", "csv"] {
        let other = node.api.with_key(key["key"].as_str());
        assert_eq!(other.get(&path(name, form)).await.status, 404);
    }
}

#[tokio::test]
async fn small_results_arrive_unchanged_and_large_ones_are_read_by_range() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let list = |count: u64| ("lab__list_samples", json!({ "n": count }));
    script.then([
        Step::Calls(vec![
            list(30),
            ("lab__photograph_sample", json!({ "n": 1 })),
            list(500),
        ]),
        Step::Calls(vec![list(3_000)]),
        Step::ReadsOn,
        Step::Says("Read."),
    ]);
    let answer = node.ask("list the samples").await;
    assert_eq!(answer["answer"], "Read.", "{}", answer["answer"]);
    let request = script.last_request();
    let results = texts(&request, "tool");
    assert_eq!(
        results[0],
        format!("{}\n\n[result {}]", rows(30), name_of(&answer, 0))
    );
    assert!(rows(500).len() > 48 * 1024, "more than a step holds");
    let shape = r#"A table of 500 rows. Columns: "_row" INTEGER, "sample" INTEGER, "note" TEXT"#;
    assert!(
        results[2].contains(shape) && results[2].len() < 4_000,
        "{}",
        results[2]
    );
    assert!(has_picture(&request, &format!("png;base64,{PIXEL}\"")));

    let whole = rows(3_000);
    let (shown, note) = results[3].rsplit_once("\n\n[").unwrap();
    let rest = whole.strip_prefix(shown).unwrap();
    assert!(
        results[4].contains(&rest.chars().take(50_000).collect::<String>()),
        "{note}"
    );

    // Nobody else reads it, and it goes with its conversation.
    let arguments = json!({ "arguments": answer["calls"][4]["arguments"] });
    let read = async |api: &troupe_tests::Api| {
        let answer = api
            .post("/api/v1/servers/troupe/tools/read_result/call", &arguments)
            .await;
        answer.text.contains("geprüft")
    };
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "eve", "role": "user" }))
        .await
        .ok();
    assert!(read(&node.api).await && !read(&node.api.with_key(key["key"].as_str())).await);
    node.api
        .delete(&format!(
            "/api/v1/conversations/{}",
            answer["conversation_id"].as_str().unwrap()
        ))
        .await
        .ok();
    assert!(!read(&node.api).await);
}

#[tokio::test]
async fn attachments_arrive_in_the_message() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let lease = node.scratch().join("lease.txt");
    let orders = node.scratch().join("orders.csv");
    std::fs::write(&lease, "The rent is 950 euros a month.").unwrap();
    let lines: String = (1..=1_000).map(|number| format!("{number},0.10\n")).collect();
    std::fs::write(&orders, format!("order_id,amount\n{lines}")).unwrap();
    let sql = json!({ "sql": "SELECT sum(amount) FROM orders WHERE order_id < 778" });
    script.then([calls("troupe__query_tables", sql), Step::Says("Summed.")]);
    let lease = lease.display().to_string();
    let orders = orders.display().to_string();
    node.cli(&[
        "ask",
        "--document",
        &lease,
        "--document",
        &orders,
        "Was steht drin?",
    ])
    .await
    .ok();
    let request = script.last_request();
    let message = &texts(&request, "user")[0];
    assert!(
        message.contains("The rent is 950 euros a month.") && message.contains("order_id"),
        "{message}"
    );
    assert!(message.len() < 3_000, "{message}");
    assert!(texts(&request, "tool")[0].contains("77.7"), "{request:#}");

    script.then([Step::Says("Green.")]);
    let picture =
        json!({ "type": "image_url", "image_url": { "url": format!("data:image/png;base64,{PIXEL}") } });
    let content = json!([{ "type": "text", "text": "What colour is it?" }, picture]);
    let chat = json!({ "model": "troupe", "messages": [{ "role": "user", "content": content }] });
    node.api.post("/v1/chat/completions", &chat).await.ok();
    assert!(
        has_picture(&script.last_request(), &format!("png;base64,{PIXEL}\"")),
        "{:#}",
        script.last_request()["messages"]
    );
}

#[tokio::test]
async fn chats_with_the_same_words_keep_their_own_files() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    // The column Pay has 1 and 2 in one file, and 100 and 200 in the other.
    let files = ["TixQYXkKYSwxCmIsMgo=", "TixQYXkKYSwxMDAKYiwyMDAK"].map(|data| {
        let file = json!({ "filename": "pay.csv", "file_data": format!("data:text/csv;base64,{data}") });
        json!({ "role": "user", "content": [{ "type": "text", "text": "Read it." }, { "type": "file", "file": file }] })
    });
    let chat = async |messages: Value| {
        script.then([Step::Says("OK")]);
        node.api
            .post(
                "/v1/chat/completions",
                &json!({ "model": "troupe", "messages": messages }),
            )
            .await
            .ok();
        texts(&script.last_request(), "user").join("\n")
    };
    let first = chat(json!([files[0]])).await;
    chat(json!([files[1]])).await;
    let table = first.split_once("Table \"").unwrap().1.split_once('"').unwrap().0;
    let sum = |table: &str| {
        (
            "troupe__query_tables",
            json!({ "sql": format!("SELECT sum(Pay) * 1111 FROM {table}") }),
        )
    };
    script.then([Step::Calls(vec![sum(table), sum("pay")])]);
    let more = [
        json!({ "role": "assistant", "content": "OK" }),
        json!({ "role": "user", "content": "More." }),
    ];
    let continued = chat(json!([files[0], more[0], more[1]])).await;
    assert!(
        continued.contains("| a | 1 |") && !continued.contains("| 100 |"),
        "{continued}"
    );
    let results = texts(&script.last_request(), "tool");
    assert!(
        results[0].contains("3333") && results[1].contains("Other documents have this name"),
        "{results:#?}"
    );
}

#[tokio::test]
async fn model_learns_of_a_doubt_and_sees_the_page() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let doubt = "This table may be a part of a larger one.";
    let rows = "| Tern | 12 |\n".repeat(300);
    let fees = format!("[{doubt}]\n\n| Boat | Fee |\n| --- | --- |\n{rows}| Albatross | 30 |\n");
    crate::documents::read(&node.api, "fees.md", fees.into_bytes()).await;
    let pages = ["The pier opens in May.", "The pier closes in October."].map(str::to_owned);
    crate::documents::read(&node.api, "pier.pdf", pdf(&pages)).await;
    script.then([
        Step::Calls(vec![
            (
                "troupe__query_tables",
                json!({ "sql": "SELECT sum(Fee) FROM fees" }),
            ),
            (
                "troupe__search_documents",
                json!({ "query": "Albatross", "limit": 1 }),
            ),
            (
                "troupe__read_document",
                json!({ "document": "fees.md", "offset": 3_000 }),
            ),
            (
                "troupe__look_at_picture",
                json!({ "document": "pier.pdf", "page": 3 }),
            ),
        ]),
        calls(
            "troupe__look_at_picture",
            json!({ "document": "pier.pdf", "page": 2 }),
        ),
        Step::Says("It closes in October."),
    ]);
    node.ask("What do the boats pay, and until when?").await;
    let request = script.last_request();
    let results = texts(&request, "tool");
    assert!(
        results[..3].iter().all(|result| result.contains(doubt)),
        "{results:#?}"
    );
    assert!(results[3].contains("has no page 3"), "{results:#?}");
    assert!(results[4].contains("pier.pdf, page 2 of 2."), "{results:#?}");
    assert!(has_picture(&request, "png"), "{results:#?}");
}

#[tokio::test]
async fn speech_in_then_the_screen_then_a_server_then_speech_out() {
    let site = Site::start("<title>Lab</title><h1>Sample 41</h1>").await;
    let (Some(models), Some(browser)) = (
        parts::speech_models(),
        Chromium::start(&site.url("127.0.0.1", "/")).await,
    ) else {
        return;
    };
    let script = Script::start(200_000, 0).await;
    let options = NodeOptions::default()
        .models(models)
        .environment("TROUPE_GLAZYR_CDP_URL", &browser.url());
    let node = script.node_with(options).await;
    eventually("a connection to the browser", SETTLED_WITHIN, async || {
        node.api.try_get("/api/v1/screen?max_age_ms=0").await
    })
    .await;
    let spoken = async |text: &str| {
        let body = json!({ "model": "hibari", "input": text, "response_format": "wav" });
        let sound = node
            .api
            .request(Method::POST, "/v1/audio/speech")
            .json(&body)
            .send()
            .await
            .unwrap();
        let file =
            reqwest::multipart::Part::bytes(sound.bytes().await.unwrap().to_vec()).file_name("speech.wav");
        let form = reqwest::multipart::Form::new()
            .part("file", file)
            .text("model", "whisper-1")
            .text("response_format", "text");
        let heard = node
            .api
            .request(Method::POST, "/v1/audio/transcriptions")
            .multipart(form)
            .send()
            .await;
        heard.unwrap().text().await.unwrap().to_lowercase()
    };
    script.then([
        calls("troupe__look_at_screen", json!({})),
        calls("lab__weigh_sample", json!({ "n": 41 })),
        Step::Says("The sample is very light."),
    ]);
    let answer = node.ask(&spoken("How heavy is this sample?").await).await;
    let request = script.last_request();
    assert!(texts(&request, "user")[0].contains("heavy"), "{request:#}");
    assert!(
        texts(&request, "tool")[0].contains("Sample 41") && has_picture(&request, ""),
        "{:?}",
        texts(&request, "tool")
    );
    assert_eq!(
        (&answer["screen"]["title"], script.tool_calls()),
        (&json!("Lab"), vec!["weigh_sample".to_owned()])
    );
    assert!(
        spoken(answer["answer"].as_str().unwrap())
            .await
            .contains("sample is very light")
    );
}
