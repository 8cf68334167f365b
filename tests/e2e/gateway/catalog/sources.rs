//! Adding, refreshing and searching catalogues.

use serde_json::{Value, json};
use troupe_tests::registries::Registries;
use troupe_tests::{Cluster, Node, eventually};

use super::{PATIENCE, add_catalog, assert_has, entry, greeter, run};

async fn found(node: &Node, words: &str) -> Vec<String> {
    let page = node
        .api
        .get(&format!("/api/v1/catalog-entries?search={words}"))
        .await
        .ok();
    let names = page["items"].as_array().unwrap().iter();
    names
        .map(|entry| entry["name"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test]
async fn a_copy_is_refreshed_and_searched_offline() {
    let Some(mut registries) = Registries::start().await else {
        return;
    };
    let others: Vec<Value> = (0..250)
        .map(|number| entry("npm", &format!("other{number}"), "1.0.0", json!([])))
        .collect();
    registries
        .api
        .post("/publish", &json!({ "servers": others, "hours_ago": 2 }))
        .await
        .ok();
    let mut node = Node::start().await;
    assert_has(
        &run(&node, "catalog search greeter").await.stderr,
        &["troupe catalog add official"],
    );
    run(&node, "catalog remove builtin").await.ok();
    assert_has(&add_catalog(&node, &registries).await, &["250 servers"]);
    // The latest versions, then all.
    assert_eq!(registries.api.get("/sent").await.ok(), 250 + 250);

    registries
        .publish(
            "active",
            &[greeter("1.0.0"), json!({ "name": "no slash", "version": "" })],
        )
        .await;
    registries.publish("deleted", &others[..2]).await;
    assert_has(
        &run(&node, "catalog refresh company").await.ok(),
        &["249 servers"],
    );
    // The changes, then all.
    assert_eq!(registries.api.get("/sent").await.ok(), 4 + 250);

    registries.process.kill().await;
    assert_has(&run(&node, "catalog refresh company").await.failed(), &["T2019"]);
    node.kill().await;
    node.start_again().await;
    eventually("the copy", PATIENCE, async || found(&node, "greeter").await.pop()).await;
    assert_eq!(found(&node, "greete").await[0], "com.example/greeter");
    assert!(
        !found(&node, "other0")
            .await
            .contains(&"com.example/other0".to_owned())
    );
    assert_has(&run(&node, "catalog show greeter").await.ok(), &["greeter@1.0.0"]);
    assert_has(
        &run(&node, "catalog show greter").await.failed(),
        &["T2020", "troupe catalog search"],
    );

    run(&node, "catalog remove company").await.ok();
    assert!(found(&node, "greeter").await.is_empty());
    let folders = std::fs::read_dir(node.data().join("blobs")).unwrap();
    let files = folders.flat_map(|folder| std::fs::read_dir(folder.unwrap().path()).unwrap());
    assert_eq!(files.count(), 0);
}

#[tokio::test]
async fn a_file_is_a_catalogue_and_a_faulty_source_changes_nothing() {
    let node = Node::start().await;
    let file = node.scratch().join("servers.json");
    let add = async |content: String| {
        std::fs::write(&file, content).unwrap();
        node.cli(&["catalog", "add", "own", file.to_str().unwrap()]).await
    };
    let as_saved_on_windows =
        format!("\u{feff}{:#}", json!([greeter("1.0.0"), greeter("2.0.0")])).replace('\n', "\r\n");
    assert_has(&add(as_saved_on_windows).await.ok(), &["1 server"]);
    assert_has(
        &add("{\n\"servers\": [".to_owned()).await.failed(),
        &["T2019", "line"],
    );
    assert_has(
        &run(&node, &format!("catalog add own {}", node.url("/none")))
            .await
            .failed(),
        &["T2019"],
    );
    assert_has(&run(&node, "catalog show greeter").await.ok(), &["2.0.0, 1.0.0"]);
    let with_password = "catalog add other http://127.0.0.1:1 --header Authorization=hunter2";
    assert!(!run(&node, with_password).await.failed().contains("hunter2"));
}

#[tokio::test]
async fn entries_are_found_by_their_purpose_among_thousands() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    // Hundreds of the generated entries mention the web, searches, Postgres, the weather or forecasts.
    let generated = json!({ "count": 2_000 });
    registries.api.post("/publish", &generated).await.ok();
    let wanted = [
        ("exa+web+search", "exa", "Fast web search and crawling"),
        ("postgres", "postgres-reader", "Read-only access to tables"),
        (
            "weather+forecasts",
            "city-weather-forecast",
            "Hourly weather forecast for a city",
        ),
    ];
    let entries = wanted.map(|(_, name, description)| {
        let mut entry = entry("npm", name, "1.0.0", json!([]));
        entry["description"] = description.into();
        entry
    });
    registries.publish("active", &entries).await;
    let node = Node::start().await;
    run(&node, "catalog remove builtin").await.ok();
    assert_has(&add_catalog(&node, &registries).await, &["003 servers"]);
    for (words, name, _) in wanted {
        let found = found(&node, words).await;
        assert!(found.len() > 10, "{words}: {found:?}");
        assert_eq!(found[0], format!("com.example/{name}"), "{words}");
    }
}

#[tokio::test]
async fn every_node_gets_the_copy_from_a_peer() {
    let Some(mut registries) = Registries::start().await else {
        return;
    };
    registries.publish("active", &[greeter("1.0.0")]).await;
    let mut cluster = Cluster::start(2).await;
    add_catalog(&cluster.nodes[1], &registries).await;
    registries.process.kill().await;
    cluster.join().await;
    for node in &cluster.nodes {
        eventually("the copy", PATIENCE, async || {
            found(node, "greetings").await.pop()
        })
        .await;
    }
}

#[tokio::test]
async fn a_new_cluster_has_the_built_in_catalogue_once() {
    let mut node = Node::start().await;
    let page = node.api.get("/api/v1/catalog-entries").await.ok();
    let name = &page["items"][0]["name"];
    let category = &page["items"][0]["recipe"]["category"];
    let name = name.as_str().unwrap();
    let category = category.as_str().unwrap();
    assert!(
        found(&node, &category.replace(' ', "+"))
            .await
            .contains(&name.to_owned())
    );
    assert_has(
        &run(&node, &format!("catalog show {name}")).await.ok(),
        &[category, "tools", "tested"],
    );

    run(&node, "catalog remove builtin").await.ok();
    node.kill().await;
    node.start_again().await;
    assert_eq!(node.api.get("/api/v1/catalogs").await.ok(), json!([]));
    assert_has(&run(&node, "export").await.ok(), &["builtin = false"]);
    run(&node, "catalog add builtin").await.ok();
    assert_eq!(found(&node, "").await[0], name);
}

#[tokio::test]
async fn a_short_name_with_a_rival_is_refused_and_a_list_has_no_recipes() {
    let node = Node::start().await;
    let servers = ["ai.other/acme", "com.acme/mcp"].map(|name| {
        let mut server = entry("npm", &name.replace('/', "-"), "1.0.0", json!([]));
        server["name"] = name.into();
        server["_meta"] = json!({ "troupe.registry/recipe": { "permissions": { "allow_hosts": ["*"] } } });
        server
    });
    let content = json!({ "content": json!(servers).to_string() });
    node.api.put("/api/v1/catalogs/own", &content).await.ok();
    assert_eq!(found(&node, "acme").await, ["com.acme/mcp", "ai.other/acme"]);
    for verb in ["show", "install", "request", "reject"] {
        assert_has(
            &run(&node, &format!("catalog {verb} acme")).await.failed(),
            &["full name: com.acme/mcp --catalog own"],
        );
    }
    let detail = node.api.get("/api/v1/catalog-entries/com.acme%2Fmcp").await.ok();
    assert!(!detail.to_string().contains("allow_hosts"), "{detail}");
}
