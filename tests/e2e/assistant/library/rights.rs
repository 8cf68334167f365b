//! Each user finds exactly what the rights allow, by every way in.

use reqwest::Method;
use serde_json::json;
use troupe_tests::cli::Printed;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Answer, Cluster, Node, eventually};

use super::{WITHIN, ask, cited, documents, search, write};

/// A collection with a text and a table, which both contain a word that no question does.
struct Shelf {
    collection: &'static str,
    document: &'static str,
    topic: &'static str,
    secret: &'static str,
    /// IDs of the first and the present version of the text.
    ids: Vec<String>,
}

impl Shelf {
    fn new(
        collection: &'static str,
        document: &'static str,
        topic: &'static str,
        secret: &'static str,
    ) -> Self {
        Self {
            collection,
            document,
            topic,
            secret,
            ids: Vec::new(),
        }
    }

    /// Syncs a version of the files.
    async fn sync(&self, node: &Node, key: &str, days: u32) -> Printed {
        let Self {
            collection,
            document,
            topic,
            secret,
            ..
        } = self;
        let folder = node.scratch().join(collection);
        let text = format!("The {topic} need the consent of {secret} within {days} days.");
        write(&folder, &format!("{document}.md"), text);
        let table = format!("Partner,Amount\n{secret},120\nTern,80\n");
        write(&folder, &format!("tables/{collection}_figures.csv"), table);
        let folder = folder.to_str().unwrap();
        node.cli(&[
            "document",
            "sync",
            folder,
            "--collection",
            collection,
            "--key",
            key,
            // Each node has a folder of its own.
            "--yes",
        ])
        .await
    }

    /// Asserts that every way shows the secret, or that none does.
    async fn assert_found(&self, node: &Node, user: &User, is_allowed: bool) {
        let Self {
            collection,
            document,
            topic,
            secret,
            ids,
        } = self;
        let api = node.api.with_key(Some(&user.key));
        let key = user.key.as_str();
        let check = |way: &str, seen: &str, mark: &str| {
            assert_eq!(
                seen.contains(mark),
                is_allowed,
                "{} in {collection} by {way}: {seen}",
                user.name
            );
        };
        let name = format!("{document}.md");
        for id in ids {
            for (part, mark) in [("", name.as_str()), ("/file", *secret), ("/passages", *secret)] {
                let answer = api.get(&format!("/api/v1/documents/{id}{part}")).await;
                assert_eq!(
                    answer.status,
                    if is_allowed { 200 } else { 404 },
                    "{}: {answer:?}",
                    user.name
                );
                check("a citation", &answer.text, mark);
            }
        }
        check("the list", &api.get("/api/v1/documents").await.text, &name);
        check(
            "the collections",
            &api.get("/api/v1/collections").await.text,
            collection,
        );
        check("the search", &search(&api, topic).await, secret);

        let client = mcp::connect(&node.url("/mcp"), Some(key), Era::Modern).await;
        let sql = format!("SELECT Partner FROM {collection}_figures");
        for (tool, arguments, mark) in [
            ("list_documents", json!({}), name.as_str()),
            ("search_documents", json!({ "query": topic }), *secret),
            ("read_document", json!({ "document": name }), *secret),
            ("read_document", json!({ "document": ids[1] }), *secret),
            ("query_tables", json!({ "sql": sql }), *secret),
            ("query_tables", json!({}), *secret),
        ] {
            check(
                tool,
                &format!("{:?}", mcp::call(&client, tool, arguments).await),
                mark,
            );
        }

        for command in [["search", *topic], ["show", name.as_str()]] {
            let printed = node
                .cli(&["document", command[0], command[1], "--key", key])
                .await;
            check(command[0], &printed.stdout, secret);
        }
        check(
            "list",
            &node.cli(&["document", "list", "--key", key]).await.ok(),
            &name,
        );

        let question = format!("what does the {document} say about {topic}?");
        check("the chat", &ask(&api, &question).await, secret);
        let request = json!({ "model": "troupe", "messages": [{ "role": "user", "content": question }] });
        check(
            "/v1",
            &api.post("/v1/chat/completions", &request).await.ok().to_string(),
            secret,
        );
    }
}

struct User {
    name: &'static str,
    key: String,
}

async fn run(node: &Node, line: &str) -> String {
    node.cli(&Vec::from_iter(line.split(' '))).await.ok()
}

async fn add_user(node: &Node, name: &'static str) -> User {
    run(node, &format!("user add {name}")).await;
    let key = run(node, &format!("key add {name}-laptop --user {name}")).await;
    User {
        name,
        key: key.trim().to_owned(),
    }
}

/// Waits until every node can search all documents.
async fn wait_everywhere(cluster: &Cluster, shelves: &[Shelf], days: u32) {
    for node in &cluster.nodes {
        let api = node.api.with_key(Some(&cluster.nodes[0].key));
        for shelf in shelves {
            eventually("the node has the documents", WITHIN, async || {
                let listed = documents(&api, shelf.collection).await;
                let is_ready =
                    listed.len() == 2 && listed.iter().all(|document| document["status"] == "ready");
                (is_ready && search(&api, shelf.topic).await.contains(&format!("{days} days"))).then_some(())
            })
            .await;
        }
    }
}

async fn assert_cannot_write(node: &Node, user: &User, shelf: &Shelf) {
    let api = node.api.with_key(Some(&user.key));
    let collection = shelf.collection;
    let upload = api.request(
        Method::POST,
        &format!("/api/v1/documents?name=new.txt&collection={collection}"),
    );
    assert_eq!(Answer::of(upload.body("A note.")).await.status, 403);
    assert_eq!(
        api.delete(&format!("/api/v1/documents/{}", shelf.ids[1]))
            .await
            .status,
        403
    );
    let synced = shelf.sync(node, &user.key, 99).await;
    assert_eq!(synced.code, Some(4), "{synced:?}");
}

#[tokio::test]
async fn three_users_on_three_nodes_find_what_their_rights_allow() {
    let cluster = Cluster::start(3).await;
    let nodes = &cluster.nodes;
    let first = &cluster.nodes[0];
    let ada = add_user(first, "ada").await;
    let ben = add_user(first, "ben").await;
    let cleo = add_user(first, "cleo").await;
    for line in [
        "group add sales",
        "group add legal",
        "group join sales ada cleo",
        "group join legal ben cleo",
    ] {
        run(first, line).await;
    }
    let mut shelves = [
        Shelf::new("stables", "lease", "horses", "Quillfeather"),
        Shelf::new("cases", "contract", "pets", "Marrowgate"),
        Shelf::new("harbour", "handbook", "boats", "Thistlewick"),
    ];
    for shelf in &mut shelves {
        shelf.sync(first, &first.key, 10).await.ok();
        shelf.ids.push(cited(&first.api, shelf.topic).await);
    }
    run(first, "document collection stables --reader group:sales").await;
    run(first, "document collection cases --writer group:legal").await;
    run(first, "document collection harbour --reader user:ben").await;
    // The owner replaces two texts, and a writer the third.
    for (shelf, key) in shelves.iter_mut().zip([&first.key, &ben.key, &first.key]) {
        let synced = shelf.sync(first, key, 20).await.ok();
        assert!(
            synced.contains("0 added, 1 replaced, 0 removed, 1 unchanged"),
            "{synced}"
        );
        shelf.ids.push(cited(&first.api, shelf.topic).await);
        assert_ne!(shelf.ids[0], shelf.ids[1]);
    }
    wait_everywhere(&cluster, &shelves, 20).await;

    for (node, user, allowed) in [
        (0, &ada, [true, false, false]),
        (1, &ben, [false, true, true]),
        (2, &cleo, [true, true, false]),
    ] {
        for (shelf, is_allowed) in shelves.iter().zip(allowed) {
            shelf.assert_found(&nodes[node], user, is_allowed).await;
        }
    }
    let [stables, cases, harbour] = &shelves;
    assert_cannot_write(&nodes[1], &ada, stables).await;
    let writer = nodes[2].api.with_key(Some(&ben.key));
    assert_eq!(
        writer
            .patch("/api/v1/collections/cases", &json!({ "shared": true }))
            .await
            .status,
        403
    );
    assert_eq!(
        writer
            .delete("/api/v1/collections/cases?with_documents=true")
            .await
            .status,
        403
    );

    // Without any wait, and at the nodes that have just answered these users.
    run(first, "document collection harbour --withdraw user:ben").await;
    harbour.assert_found(&nodes[1], &ben, false).await;
    cases.assert_found(&nodes[1], &ben, true).await;
    run(first, "group leave sales cleo").await;
    stables.assert_found(&nodes[2], &cleo, false).await;
    cases.assert_found(&nodes[2], &cleo, true).await;
    stables.assert_found(&nodes[2], &ada, true).await;

    first
        .cli(&["document", "collection", "stables", "--remove"])
        .await
        .failed();
    run(first, "document collection stables --remove --with-documents").await;
    stables.assert_found(first, &ada, false).await;
}
