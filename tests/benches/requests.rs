//! Measures a node with real parts: `make bench-requests`. Each row is a median beside a baseline that is measured in turn with
//! it, so that other load on the machine affects both alike. No time makes the program fail.

use std::time::{Duration, Instant};

use serde_json::json;
use troupe_tests::report::percentile;
use troupe_tests::stage::Stage;
use troupe_tests::{Node, NodeOptions, catalog_file, eventually, parts, process};

const WITHIN: Duration = Duration::from_secs(120);

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let catalogue = catalog_file::text();
    start().await;
    idle().await;
    search(&catalogue).await;
    questions().await;
}

/// Runs a case and its baseline in turn, each with the number of the round, and prints both medians.
async fn compare(
    rounds: usize,
    (name, mut case): (&str, impl AsyncFnMut(usize) -> Duration),
    (baseline_name, mut baseline): (&str, impl AsyncFnMut(usize) -> Duration),
) {
    let mut times = Vec::new();
    let mut baselines = Vec::new();
    for round in 0..rounds {
        times.push(case(round).await);
        baselines.push(baseline(round).await);
    }
    let median = percentile(&mut times, 50);
    let baseline = percentile(&mut baselines, 50);
    let ratio = median.div_duration_f64(baseline);
    println!("{name}: {median:.1?}; {baseline_name}: {baseline:.1?}; {ratio:.1} times (medians of {rounds})");
}

async fn timed(work: impl Future) -> Duration {
    let began = Instant::now();
    work.await;
    began.elapsed()
}

async fn start() {
    let Some(models) = parts::models() else { return };
    let with_model = async |_| {
        NodeOptions::default()
            .models(models.clone())
            .start()
            .await
            .ready_after
    };
    let without = async |_| Node::start().await.ready_after;
    compare(
        11,
        ("first start with the embedding model", with_model),
        ("without", without),
    )
    .await;
}

async fn idle() {
    let node = Node::start().await;
    let mut resident_mib = Vec::new();
    let mut cpu_ms = Vec::new();
    for _ in 0..5 {
        let before = process::cpu_ms(node.pid());
        tokio::time::sleep(Duration::from_secs(3)).await;
        cpu_ms.push(process::cpu_ms(node.pid()) - before);
        resident_mib.push(process::resident_bytes(node.pid()) >> 20);
    }
    let resident_mib = percentile(&mut resident_mib, 50);
    let cpu_ms = percentile(&mut cpu_ms, 50);
    println!("idle node: {resident_mib} MiB resident, {cpu_ms} ms of processor time in 3 s (medians of 5)");
}

async fn search(catalogue: &str) {
    const WORDS: [&str; 7] = [
        "weather",
        "github",
        "search%20the%20web",
        "database",
        "zzz",
        "file",
        "a",
    ];
    let node = Node::start().await;
    let import = json!({ "format": "catalog", "content": catalogue });
    let report = node.api.post("/api/v1/servers/import", &import).await.ok();
    let imported = report["imported"].as_u64().unwrap();
    eventually("the imported servers listed", WITHIN, async || {
        let total = node.api.get("/api/v1/servers?limit=1").await.ok()["total"].as_u64()?;
        (total > imported).then_some(())
    })
    .await;
    let get = async |path: &str| {
        let began = Instant::now();
        let answer = node.api.get(path).await;
        let took = began.elapsed();
        answer.ok();
        took
    };
    let search = format!("search in {imported} servers");
    for (name, path) in [
        (search.as_str(), "/api/v1/servers?limit=50&search=WORD"),
        ("the same through /v0.1", "/v0.1/servers?limit=30&search=WORD"),
        ("a page of them", "/api/v1/servers?limit=50&sort=name"),
    ] {
        let list = async |round: usize| get(&path.replace("WORD", WORDS[round % WORDS.len()])).await;
        compare(
            301,
            (name, list),
            ("GET /api/v1/me", async |_| get("/api/v1/me").await),
        )
        .await;
    }
}

/// Questions that the phrasebook answers with one call.
async fn questions() {
    let Some(models) = parts::models() else { return };
    let stage = Stage::start(&[]).await;
    let node = NodeOptions::default().models(models).start().await;
    let shop = json!({ "name": "shop", "url": stage.tools_url });
    node.api.post("/api/v1/servers", &shop).await.ok();
    eventually("tools found by meaning", WITHIN, async || {
        let index = node.api.get("/api/v1/status").await.ok()["index"].clone();
        (index["servers"].as_u64() > Some(1) && index["tools"] == index["tools_embedded"]).then_some(())
    })
    .await;
    let ask = async |order: usize| {
        let answer = node.ask(&format!("show order {order}")).await;
        assert_eq!(answer["status"], "answered", "{answer:#}");
    };
    let question = async |round: usize| timed(ask(round + 1)).await;
    let call =
        async |round: usize| timed(node.call_tool("shop", "show_order", json!({ "order": round + 1 }))).await;
    compare(
        31,
        ("a question and its answer", question),
        ("its call through the API", call),
    )
    .await;
}
