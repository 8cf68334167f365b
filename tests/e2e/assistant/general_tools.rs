//! The general tools of the server `troupe`, as an MCP client uses them.

use std::fmt::Write;
use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::api::Answer;
use troupe_tests::conversation::ended_turn;
use troupe_tests::files::pdf;
use troupe_tests::mcp::{self, Client, Era};
use troupe_tests::report::figure;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Api, Cluster, Node, NodeOptions, eventually, parts, process};

use crate::documents::read;

const HARVEST: &[u8] = include_bytes!("../../../actors/assistant/reading/samples/harvest.xlsx");
const SCREENSHOT: &[u8] = include_bytes!("../../../actors/assistant/multimodal/src/vision/pages/screen.png");
const BELOW_100500: &str = "SELECT sum(amount) FROM orders WHERE order_id < 100500";

/// A new user, at the API and at `/mcp`.
async fn user(node: &Node, name: &str, role: &str) -> (Api, Client) {
    let new = json!({ "name": name, "role": role });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    let key = key["key"].as_str();
    let client = mcp::connect(&node.url("/mcp"), key, Era::Modern).await;
    (node.api.with_key(key), client)
}

async fn call(client: &Client, tool: &str, arguments: Value) -> Value {
    let result = mcp::call(client, tool, arguments).await.unwrap();
    assert_ne!(result.is_error, Some(true), "{result:?}");
    serde_json::to_value(result).unwrap()
}

async fn refusal(client: &Client, tool: &str, arguments: Value) -> String {
    let result = mcp::call(client, tool, arguments).await.unwrap();
    assert_eq!(result.is_error, Some(true), "{result:?}");
    mcp::text(&result)
}

async fn rows(client: &Client, sql: &str) -> Value {
    call(client, "query_tables", json!({ "sql": sql })).await["structuredContent"]["rows"].take()
}

fn text(result: &Value) -> &str {
    result["content"][0]["text"].as_str().unwrap()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing in: {text}");
    }
}

/// A file of orders from number 100,000 on, and the result of [`BELOW_100500`], added up in whole cents.
fn orders(count: u64) -> (Vec<u8>, Value) {
    let mut file = "order_id,date,customer,region,quantity,unit_price,amount\n".to_owned();
    let mut below = 0;
    for row in 0..count {
        let quantity = 1 + row % 9;
        let price = 99 + row * 7_919 % 8_000;
        let amount = quantity * price;
        below += if row < 500 { amount } else { 0 };
        let region = ["North", "South", "East", "West"][row as usize % 4];
        let money = |cents: u64| format!("{}.{:02}", cents / 100, cents % 100);
        let day = format!("2025-{:02}-{:02}", 1 + row % 12, 1 + row % 28);
        let id = 100_000 + row;
        let customer = row % 997;
        let price = money(price);
        let amount = money(amount);
        writeln!(
            file,
            "{id},{day},Customer {customer},{region},{quantity},{price},{amount}"
        )
        .unwrap();
    }
    (file.into_bytes(), json!([[below as f64 / 100.0]]))
}

#[tokio::test]
async fn calculations_are_exact_and_limited() {
    let node = Node::start().await;
    let client = node.mcp("/mcp", Era::Legacy).await;
    let of = |expression: &str| json!({ "expression": expression });
    assert_has(
        &refusal(&client, "calculate", of("1 / 0")).await,
        &["division by zero", "T5002"],
    );
    let nested = format!("{}1{}", "1+(".repeat(900), ")".repeat(900));
    for endless in ["9^9^9^2", "1 << 10^15", "f = (x: f x); f 1", &nested] {
        assert_has(&refusal(&client, "calculate", of(endless)).await, &["T5002"]);
    }
    let sum = call(&client, "calculate", of("9007199254740993 + 2")).await;
    assert_eq!(text(&sum), "9007199254740995");
    let column = call(&client, "calculate", of(&["19.99"; 200].join(" + "))).await;
    assert_eq!(text(&column), "3998");
}

#[tokio::test]
async fn tables_are_queried_exactly_and_only_read() {
    let node = Node::start().await;
    let client = node.mcp("/mcp", Era::Modern).await;
    let (file, expected) = orders(2_000);
    let document = read(&node.api, "Orders.csv", file).await;
    let regions =
        "Regions 2025\nregion;zip;budget\nNorth;01067;1.200,50 €\nSouth;80331;800,25 €\nTotal;;2.000,75 €\n";
    read(&node.api, "regions.csv", regions.into()).await;
    read(&node.api, "harvest.xlsx", HARVEST.to_vec()).await;

    let result = call(&client, "query_tables", json!({ "sql": BELOW_100500 })).await;
    assert_eq!(result["structuredContent"]["rows"], expected);
    assert_eq!(
        result["structuredContent"]["sources"][0]["document_id"],
        document["id"]
    );
    assert_has(
        text(&result),
        &[&format!("| {} |", expected[0][0]), "from Orders.csv"],
    );
    let joined = "SELECT zip, budget, count(*) FROM orders JOIN regions USING (region) GROUP BY 1";
    assert_eq!(
        rows(&client, joined).await,
        json!([["01067", 1200.5, 500], ["80331", 800.25, 500]])
    );
    assert_eq!(
        rows(&client, "SELECT sum(budget) FROM regions").await,
        json!([[2000.75]])
    );
    let listed = call(&client, "query_tables", json!({})).await;
    let described = [
        "2000 rows",
        "\"date\" TEXT (ISO date)",
        "row 3: Total",
        "harvest.xlsx, sheet Apples",
        "Altes Land",
    ];
    assert_has(text(&listed), &described);
    let all = call(
        &client,
        "query_tables",
        json!({ "sql": "SELECT _row FROM orders" }),
    )
    .await;
    assert_has(text(&all), &["Only the first 1000 rows"]);

    let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";
    for (sql, reason) in [
        ("DELETE FROM orders", "read-only"),
        (
            &format!("ATTACH '{}' AS other", node.scratch().join("other.db").display()),
            "read-only",
        ),
        ("SELECT 1; SELECT 2", "exactly one"),
        ("SELECT sum(\"amout\") FROM orders", "\"unit_price\", \"amount\""),
        ("SELECT * FROM order_list", "\"orders\""),
        (&format!("{endless} SELECT count(*) FROM n"), "stopped after 5 s"),
    ] {
        assert_has(
            &refusal(&client, "query_tables", json!({ "sql": sql })).await,
            &[reason],
        );
    }

    // The rules' figure is for chats without a model only.
    let asked = json!({ "query": "What is the sum of budget?", "documents": ["regions.csv"] });
    let found = call(&client, "search_documents", asked).await;
    assert_has(
        found["_meta"]["troupe/answer"].as_str().unwrap(),
        &["The sum of budget is"],
    );
    assert_has(text(&found), &["regions.csv", "query_tables"]);
    assert!(!text(&found).contains("The sum"), "{found:#}");

    // The newest file has the name, and the ID still gives the older one.
    let newer = read(
        &node.api,
        "orders.csv",
        "order_id,amount\n1,2.50\n2,4.00\n".into(),
    )
    .await;
    assert_eq!(rows(&client, BELOW_100500).await, json!([[6.5]]));
    let older = json!({ "sql": BELOW_100500, "documents": [document["id"]] });
    assert_eq!(
        call(&client, "query_tables", older).await["structuredContent"]["rows"],
        expected
    );
    let path = format!("/api/v1/documents/{}", newer["id"].as_str().unwrap());
    node.api.delete(&path).await.ok();
    assert_eq!(rows(&client, BELOW_100500).await, expected);
}

#[tokio::test]
async fn documents_are_read_by_name_and_range() {
    let node = Node::start().await;
    let client = node.mcp("/mcp", Era::Modern).await;
    let whole = "Grüße aus 東京. ".repeat(2_000);
    read(&node.api, "lease.txt", whole.clone().into()).await;
    let first = call(&client, "read_document", json!({ "document": "lease" })).await;
    assert_has(text(&first), &["0 to 20000 of 28000", "offset 20000"]);
    let rest = call(
        &client,
        "read_document",
        json!({ "document": "LEASE.txt", "offset": 20_000 }),
    )
    .await;
    let parts = [&first, &rest].map(|part| part["structuredContent"]["text"].as_str().unwrap());
    assert_eq!(parts.concat(), whole);

    let pages = ["The rent is due monthly.", "Notice takes ninety days."].map(str::to_owned);
    read(&node.api, "lease.pdf", pdf(&pages)).await;
    let second = call(
        &client,
        "read_document",
        json!({ "document": "lease.pdf", "page": 2 }),
    )
    .await;
    assert_has(text(&second), &["lease.pdf, page 2", "ninety days"]);
    assert!(!text(&second).contains("rent"), "{second:#}");
    for (arguments, reason) in [
        (json!({ "document": "lease.pdf", "page": 3 }), "has 2 pages"),
        (json!({ "document": "lease" }), "lease.pdf, lease.txt"),
        (json!({ "document": "leese.txt" }), "lease.txt, lease.pdf (T6101)"),
    ] {
        assert_has(&refusal(&client, "read_document", arguments).await, &[reason]);
    }

    // "The crane is painted green."
    let data = "data:text/plain;base64,VGhlIGNyYW5lIGlzIHBhaW50ZWQgZ3JlZW4u";
    let file = json!({"type": "file", "file": {"filename": "crane.txt", "file_data": data}});
    let question = json!({"type": "text", "text": "How is the crane painted?"});
    let request = json!({"model": "troupe", "messages": [{"role": "user", "content": [question, file]}]});
    node.api.post("/v1/chat/completions", &request).await.ok();
    let sent = call(&client, "read_document", json!({ "document": "crane.txt" })).await;
    assert_has(text(&sent), &["painted green"]);

    read(&node.api, "shot.png", SCREENSHOT.to_vec()).await;
    let seen = call(&client, "look_at_picture", json!({ "document": "shot.png" })).await;
    assert_eq!(seen["content"][1]["mimeType"], "image/png", "{seen:#}");
    let no_picture = refusal(&client, "look_at_picture", json!({ "document": "lease.txt" })).await;
    assert_has(&no_picture, &["read_document"]);
}

async fn share_screen(api: &Api) {
    let request = api.request(Method::POST, "/api/v1/screen?title=Payroll");
    Answer::of(request.header("content-type", "image/png").body(SCREENSHOT))
        .await
        .ok();
}

#[tokio::test]
async fn a_screenshot_is_seen_at_every_node() {
    let cluster = Cluster::start(2).await;
    share_screen(&cluster.nodes[0].api).await;
    for node in &cluster.nodes {
        let seen = call(&node.mcp("/mcp", Era::Modern).await, "look_at_screen", json!({})).await;
        assert_has(text(&seen), &["Payroll"]);
        assert_eq!(seen["_meta"]["troupe/screen"]["title"], "Payroll");
        let base64 = seen["content"][1]["data"].as_str().unwrap();
        assert_eq!(base64.len(), SCREENSHOT.len().div_ceil(3) * 4);
    }
}

#[tokio::test]
async fn other_callers_see_nothing_and_access_rules_hold() {
    let node = NodeOptions::default().arguments(&["--open"]).start().await;
    let upstream = HttpUpstream::start().await;
    let shop = json!({ "name": "shop", "url": upstream.url });
    node.api.post("/api/v1/servers", &shop).await.ok();
    node.wait_online("shop").await;
    node.cli(&["guard", "set", "links", "--keep-results-over", "10000"])
        .await
        .ok();
    let (api, ada) = user(&node, "ada", "user").await;
    let wages = read(&api, "wages.csv", "name,wage\nBerg,4100\nLund,3900\n".into()).await;
    share_screen(&api).await;
    let chat = api.post("/api/v1/conversations", &json!({})).await.ok();
    let chat = chat["id"].as_str().unwrap();
    for question in ["what is 17 * 3?", "What time is it in Reykjavik?"] {
        let said = json!({ "text": question });
        api.post(&format!("/api/v1/conversations/{chat}/messages"), &said)
            .await
            .ok();
        ended_turn(&api, chat).await;
    }
    let large = call(&ada, "shop__echo", json!({ "text": "all of it ".repeat(5_000) })).await;
    let kept = json!({ "result": large["content"][1]["uri"], "offset": 20_000 });

    let sum = json!({ "sql": "SELECT sum(wage) FROM wages" });
    assert_eq!(rows(&ada, "SELECT sum(wage) FROM wages").await, json!([[8000]]));
    let chats = json!({ "query": "reykjavik holidays" });
    let found = call(&ada, "search_chats", chats.clone()).await;
    assert_has(
        text(&found),
        &["Chat \"what is 17 * 3?\"", "User: What time is it in Reykjavik?"],
    );
    assert_eq!(found["structuredContent"]["turns"].as_array().unwrap().len(), 1);
    let middle = call(&ada, "read_result", kept.clone()).await;
    assert_has(text(&middle), &["20000 to 40000", "all of it"]);
    assert_has(text(&call(&ada, "look_at_screen", json!({})).await), &["Payroll"]);

    let (_, administrator) = user(&node, "eve", "admin").await;
    let anonymous = mcp::connect(&node.url("/mcp"), None, Era::Modern).await;
    assert_has(
        &refusal(&anonymous, "look_at_screen", json!({})).await,
        &["requires a key"],
    );
    for other in [&administrator, &anonymous] {
        for (tool, arguments, reason) in [
            ("query_tables", sum.clone(), "No document has a table"),
            ("query_tables", json!({ "documents": [wages["id"]] }), "T6101"),
            (
                "read_document",
                json!({ "document": "wages.csv" }),
                "you have no documents",
            ),
            ("look_at_picture", json!({ "document": wages["id"] }), "T6101"),
            ("read_result", kept.clone(), "another caller"),
        ] {
            assert_has(&refusal(other, tool, arguments).await, &[reason]);
        }
        assert!(
            !refusal(other, "look_at_screen", json!({}))
                .await
                .contains("Payroll")
        );
        assert_has(text(&call(other, "query_tables", json!({})).await), &["No table"]);
        assert_has(
            text(&call(other, "search_chats", chats.clone()).await),
            &["No earlier chat"],
        );
    }

    let deny = [
        "access",
        "deny",
        "everyone",
        "troupe,shop",
        "--tool",
        "query_tables",
        "--tool",
        "echo",
    ];
    node.cli(&deny).await.ok();
    let names = mcp::tool_names(&ada).await;
    assert!(names.contains(&"read_result".to_owned()), "{names:?}");
    assert!(!names.contains(&"query_tables".to_owned()), "{names:?}");
    let denied = format!("{:?}", mcp::call(&ada, "query_tables", sum).await);
    assert!(
        denied.contains("access rule") && !denied.contains("8000"),
        "{denied}"
    );
    assert_has(&refusal(&ada, "read_result", kept).await, &["T1003"]);
}

/// With the models, if they are there: then the vectors of the rows are computed during the queries.
#[tokio::test]
#[ignore = "measures: for a release build on a quiet machine; make bench-documents"]
async fn two_hundred_thousand_rows_are_summed_in_bounded_memory() {
    let node = match parts::models() {
        Some(models) => {
            let node = NodeOptions::default().models(models).start().await;
            node.wait_embedding_model().await;
            node
        }
        None => Node::start().await,
    };
    let client = node.mcp("/mcp", Era::Modern).await;
    let (file, expected) = orders(200_000);
    let began = Instant::now();
    let upload = node
        .api
        .request(Method::POST, "/api/v1/documents?name=orders.csv");
    assert_eq!(Answer::of(upload.body(file)).await.status, 202);
    eventually("the file is read", Duration::from_secs(400), async || {
        let read = mcp::call(
            &client,
            "read_document",
            json!({ "document": "orders", "length": 1 }),
        )
        .await;
        read.ok().filter(|read| read.is_error != Some(true))
    })
    .await;
    figure(
        "a CSV file of 200,000 rows is uploaded and read",
        format_args!("{:.2?}", began.elapsed()),
        "stated only",
    );

    let before = process::resident_bytes(node.pid());
    let mut most_bytes = before;
    let mut times = Vec::new();
    for _ in 0..2 {
        let began = Instant::now();
        let mut summed = std::pin::pin!(rows(&client, BELOW_100500));
        let sum = loop {
            most_bytes = most_bytes.max(process::resident_bytes(node.pid()));
            if let Ok(sum) = tokio::time::timeout(Duration::from_millis(5), &mut summed).await {
                break sum;
            }
        };
        times.push(began.elapsed());
        assert_eq!(sum, expected);
    }
    figure("… its first sum", format_args!("{:.2?}", times[0]), "2 s");
    figure("… its second sum", format_args!("{:.2?}", times[1]), "0.2 s");
    let memory = format!("{} MB, {} MB before", most_bytes >> 20, before >> 20);
    figure("… peak memory of the node during both", memory, "300 MB");
    if troupe_tests::binary::is_release() {
        assert!(most_bytes < 300 << 20);
    }
}
