//! A document has one address, in searches, tools, commands and SQL.

use serde_json::{Value, json};
use troupe_tests::{Node, NodeOptions, parts};

use super::sync::sync;
use super::{ask, write};

/// The customers share the words of their names, and no text names one.
async fn each_customer_is_found_by_folder(node: Node) {
    let folder = node.scratch().join("depot");
    let mut customers = Vec::new();
    for colour in ["Amber", "Cobalt", "Ivory", "Jade"] {
        for animal in ["Heron", "Otter", "Lynx", "Bison", "Falcon", "Marten"] {
            customers.push(format!("{colour} {animal}"));
        }
    }
    for (number, customer) in customers.iter().enumerate() {
        write(
            &folder,
            &format!("{customer}/terms.md"),
            format!(
                "# Delivery\n\nWe deliver within a week.\n\n# Prices\n\nThe discount is {} percent.",
                number + 10
            ),
        );
    }
    sync(&node, &folder, &[]).await.ok();
    for (number, customer) in customers.iter().enumerate() {
        let found = node
            .api
            .get(&format!("/api/v1/documents/search?q=discount of {customer}"))
            .await
            .ok();
        let first = &found["passages"][0];
        assert_eq!(first["address"], format!("depot/{customer}/terms.md"));
        assert!(
            first["text"]
                .as_str()
                .unwrap()
                .contains(&format!("{} percent", number + 10)),
            "{first}"
        );
    }
    let turn: Value =
        serde_json::from_str(&ask(&node.api, "what is the discount of Cobalt Otter?").await).unwrap();
    let answer = turn["answer"].as_str().unwrap();
    assert!(
        answer.contains("17 percent") && answer.contains("[1] depot/Cobalt Otter/terms.md"),
        "{answer}"
    );

    let limited = node
        .cli(&["document", "search", "discount", "--folder", "depot/Jade Lynx"])
        .await
        .ok();
    assert_eq!(limited.matches("percent").count(), 1, "{limited}");
    let misspelt = node
        .cli(&["document", "list", "--folder", "depot/Jade"])
        .await
        .failed();
    assert!(misspelt.contains("COLLECTION/FOLDER"), "{misspelt}");
    for (offset, count, next) in [(0, 20, json!(20)), (20, 4, Value::Null)] {
        let page = node
            .api
            .get(&format!(
                "/api/v1/documents?folder=depot&limit=20&offset={offset}"
            ))
            .await
            .ok();
        assert_eq!(page["documents"].as_array().unwrap().len(), count);
        assert_eq!(page["next_offset"], next);
    }
}

#[tokio::test]
async fn the_words_of_a_path_count() {
    each_customer_is_found_by_folder(Node::start().await).await;
}

#[tokio::test]
async fn the_words_of_a_path_count_with_the_models() {
    let Some(models) = parts::models() else {
        return;
    };
    let node = NodeOptions::default().models(models).start().await;
    node.wait_embedding_model().await;
    each_customer_is_found_by_folder(node).await;
}

#[tokio::test]
async fn a_short_name_never_chooses_between_folders() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    for (path, amount) in [
        ("2025/budget.csv", 112),
        ("2026/budget.csv", 222),
        ("2026/travel.csv", 7),
        ("B\u{fc}ro/a.csv", 8),
        ("a.csv", 9),
    ] {
        write(&folder, path, format!("Item,Budget\nRent,{amount}\n"));
    }
    sync(&node, &folder, &[]).await.ok();
    let call = async |tool: &str, arguments: Value| {
        let path = format!("/api/v1/servers/troupe/tools/{tool}/call");
        node.api
            .post(&path, &json!({ "arguments": arguments }))
            .await
            .ok()["result"]
            .take()
    };
    for (table, documents, amount) in [
        (r#""depot/2025/budget.csv""#, vec![], 112),
        ("budget", vec!["depot/2026/budget.csv"], 222),
        ("travel", vec![], 7),
    ] {
        let result = call(
            "query_tables",
            json!({ "sql": format!("SELECT sum(Budget) FROM {table}"), "documents": documents }),
        )
        .await;
        assert_eq!(result["structuredContent"]["rows"], json!([[amount]]), "{result}");
        assert_eq!(
            result["structuredContent"]["sources"].as_array().unwrap().len(),
            1
        );
    }
    for refusal in [
        call("query_tables", json!({ "sql": "SELECT * FROM Budget" }))
            .await
            .to_string(),
        call("read_document", json!({ "document": "budget" }))
            .await
            .to_string(),
        node.cli(&["document", "remove", "budget.csv"]).await.failed(),
    ] {
        for part in [
            "fits several documents",
            "depot/2025/budget.csv",
            "depot/2026/budget.csv",
        ] {
            assert!(refusal.contains(part), "{refusal}");
        }
    }
    for (name, address) in [
        ("a.csv", "depot/a.csv"),
        ("Bu\u{308}ro/a.csv", "depot/B\u{fc}ro/a.csv"),
        ("travel", "depot/2026/travel.csv"),
    ] {
        assert_eq!(
            node.cli(&["document", "show", name, "--json"]).await.json()["document"]["address"],
            address
        );
    }
    assert!(
        node.cli(&["document", "remove", "travel"])
            .await
            .failed()
            .contains("did you mean")
    );

    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "reader", "role": "user" }))
        .await
        .ok();
    let refused = node
        .api
        .with_key(key["key"].as_str())
        .get("/api/v1/documents/lookup?name=budget")
        .await;
    assert!(
        refused.status == 404 && !refused.text.contains("depot"),
        "{}",
        refused.text
    );

    // A collection with the name of a folder.
    node.cli(&[
        "document",
        "add",
        folder.join("2025").to_str().unwrap(),
        "--collection",
        "2026",
    ])
    .await
    .ok();
    assert!(
        node.cli(&["document", "show", "2026/budget.csv"])
            .await
            .failed()
            .contains("fits several documents")
    );
}

#[tokio::test]
async fn a_sum_over_several_tables_says_so() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    let table = |customer: &str| {
        format!("# {customer}\n\n| Item | Amount |\n| --- | --- |\n| Rope | 10 |\n| Paint | 25 |\n\n")
    };
    write(&folder, "orders.md", table("Holm") + &table("Berg"));
    sync(&node, &folder, &[]).await.ok();
    let turn = ask(&node.api, "what is the total amount in orders.md?").await;
    assert!(
        turn.contains("70, over 4 rows in 2 tables") && turn.contains("[1] depot/orders.md"),
        "{turn}"
    );
}

#[tokio::test]
async fn sql_with_a_path_is_offered_the_address() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    write(&folder, "2025/budget.csv", "Item,Budget\nRent,112\n");
    write(&folder, "2026/budget.csv", "Item,Budget\nRent,222\n");
    sync(&node, &folder, &[]).await.ok();
    let query = json!({ "arguments": { "sql": r#"SELECT * FROM "2025/budget.csv""# } });
    let refusal = node
        .api
        .post("/api/v1/servers/troupe/tools/query_tables/call", &query)
        .await
        .ok()
        .to_string();
    assert!(
        refusal.contains("depot/2025/budget.csv") && !refusal.contains("depot/2026"),
        "{refusal}"
    );
}
