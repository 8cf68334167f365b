//! The servers and data of the jobs. Each function that writes data returns the right result, in cents.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Answer, Node, eventually, parts};

pub type Cents = BTreeMap<String, u64>;

/// Adds the servers, and returns the folder of the file server; `None` if a part is missing.
pub async fn add_servers(node: &Node) -> Option<PathBuf> {
    let scratch = node.scratch();
    let files = scratch.join("files");
    let repository = scratch.join("repository");
    std::fs::create_dir(&files).unwrap();
    let mut git = Command::new("git");
    assert!(
        git.args(["init", "-q"])
            .arg(&repository)
            .status()
            .await
            .unwrap()
            .success()
    );
    let graph = format!("MEMORY_FILE_PATH={}", scratch.join("memory.jsonl").display());
    for (name, command) in [
        ("files", parts::filesystem(&files)?),
        ("git", parts::git(&repository)?),
        ("sqlite", parts::sqlite(&scratch.join("shop.db"))?),
        ("memory", parts::memory()?),
        ("time", parts::time()?),
        ("shipping", parts::script("shipping")?),
    ] {
        node.add_server_with(name, &["--env", &graph], &command).await;
    }
    Some(files)
}

fn euros(cents: u64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

/// Writes a CSV file of 12,000 rows, and returns the costs by carrier.
pub fn write_shipments(files: &Path) -> Cents {
    let mut random = fastrand::Rng::with_seed(1);
    let mut csv = "shipment_no,shipped_on,carrier_name,weight_kg,cost_eur\n".to_owned();
    let mut totals = Cents::new();
    for number in 100_000..112_000 {
        let carrier = ["Nordpost", "Velox", "Hansa", "Kurier"][random.usize(..4)];
        let day = random.u8(1..29);
        let weight = random.u8(1..32);
        let cents = random.u64(390..4_000);
        csv += &format!(
            "S{number},2026-02-{day:02},{carrier},{weight}.5,{}\n",
            euros(cents)
        );
        *totals.entry(carrier.to_owned()).or_default() += cents;
    }
    std::fs::write(files.join("shipments.csv"), csv).unwrap();
    totals
}

/// Writes 40 invoices, and returns the totals by supplier.
pub fn write_invoices(folder: &Path) -> Cents {
    std::fs::create_dir(folder).unwrap();
    let mut random = fastrand::Rng::with_seed(2);
    let mut totals = Cents::new();
    for number in 1..=40 {
        let supplier = ["Northwind", "Contoso", "Fabrikam", "Adatum", "Litware"][random.usize(..5)];
        let mut invoice = format!("Invoice 2026-{number:03}\nSupplier: {supplier}\n\n");
        let mut total = 0;
        for item in 1..=10 {
            let cents = random.u64(500..90_000);
            invoice += &format!(
                "{item}. Packaging material, delivered to Kiel: {} EUR\n",
                euros(cents)
            );
            total += cents;
        }
        invoice += &format!("\nTotal: {} EUR\nPayable within 30 days.\n", euros(total));
        std::fs::write(folder.join(format!("invoice-{number:03}.txt")), invoice).unwrap();
        *totals.entry(supplier.to_owned()).or_default() += total;
    }
    totals
}

/// Fills the database with products, some of which have a wrong price. Returns the ID of the price list, and its prices.
pub async fn add_products(node: &Node, count: usize, wrong: usize) -> (Value, Cents) {
    let mut random = fastrand::Rng::with_seed(3);
    let mut sheet = "article_no,list_price\n".to_owned();
    let mut rows = Vec::new();
    let mut prices = Cents::new();
    for number in 100..100 + count {
        let cents = random.u64(100..20_000);
        let stored = if (number * wrong) % count < wrong {
            cents + 50
        } else {
            cents
        };
        sheet += &format!("SKU{number},{}\n", euros(cents));
        rows.push(format!("('SKU{number}', 'Product {number}', {})", euros(stored)));
        prices.insert(format!("SKU{number}"), cents);
    }
    let create = "CREATE TABLE products (sku TEXT PRIMARY KEY, title TEXT, unit_price REAL)";
    node.call_tool("sqlite", "create_table", json!({ "query": create }))
        .await;
    let insert = format!("INSERT INTO products VALUES {}", rows.join(", "));
    node.call_tool("sqlite", "write_query", json!({ "query": insert }))
        .await;

    let upload = node
        .api
        .request(Method::POST, "/api/v1/documents?name=prices.csv");
    let id = Answer::of(upload.body(sheet)).await.ok()["id"].clone();
    let path = format!("/api/v1/documents/{}", id.as_str().unwrap());
    eventually("the price list is read", SETTLED_WITHIN, async || {
        (node.api.get(&path).await.ok()["status"] == "ready").then_some(())
    })
    .await;
    (id, prices)
}

/// Makes a table in the database, whose rows are these expressions of `n`, from 1 to `count`.
pub async fn add_table(node: &Node, name: &str, columns: &str, count: usize) {
    let numbers = format!(
        "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {count})"
    );
    let query = format!("CREATE TABLE {name} AS {numbers} SELECT {columns} FROM numbers");
    node.call_tool("sqlite", "create_table", json!({ "query": query }))
        .await;
}
