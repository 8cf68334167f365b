//! A Qdrant server compares passages for all nodes; what becomes of them when it dies, and when a collection is in the way.

use std::path::Path;
use std::time::Duration;

use qdrant_client::qdrant::{
    CountPointsBuilder, CreateCollectionBuilder, CreateFieldIndexCollectionBuilder, Distance, FieldType,
    PointStruct, UpsertPointsBuilder, VectorParamsBuilder,
};
use qdrant_client::{Payload, Qdrant};
use reqwest::Method;
use troupe_tests::api::Answer;
use troupe_tests::{Api, ClusterOptions, Node, ServerProcess, eventually, parts};

/// Generous: a debug build on a machine with other work, and a server that is looked after twice a minute.
const SOON: Duration = Duration::from_secs(120);
const KEY: &str = "qdrant-key";
const COLLECTION: &str = "harbour";
/// No word of the question is in the text that answers it.
const QUESTION: &str = "sailors+on+the+ocean";
const TEXTS: [(&str, &str); 3] = [
    (
        "tide.txt",
        "A vessel departs from the quay two hours before high tide.",
    ),
    ("bread.txt", "The bakery sells rye bread and rolls."),
    ("bills.txt", "Invoices are paid within a month."),
];

async fn give(api: &Api, name: &str, text: &str) -> String {
    let request = api.request(Method::POST, &format!("/api/v1/documents?name={name}"));
    let given = Answer::of(request.body(text.to_owned())).await;
    assert_eq!(given.status, 202, "{given:?}");
    given.json()["id"].as_str().unwrap().to_owned()
}

/// The name of the document that is found first.
async fn first(api: &Api, question: &str) -> Option<String> {
    let found = api
        .get(&format!("/api/v1/documents/search?q={question}"))
        .await
        .ok();
    found["passages"][0]["name"].as_str().map(str::to_owned)
}

async fn finds(api: &Api, question: &str, name: &str) {
    eventually(&format!("{name} is found"), SOON, async || {
        (first(api, question).await.as_deref() == Some(name)).then_some(())
    })
    .await;
}

async fn points(server: &Qdrant) -> u64 {
    let count = server
        .count(CountPointsBuilder::new(COLLECTION).exact(true))
        .await;
    count.unwrap().result.unwrap().count
}

/// Creates the collection with one vector of two numbers.
async fn create_small(server: &Qdrant) {
    let vectors = VectorParamsBuilder::new(2, Distance::Cosine);
    let collection = CreateCollectionBuilder::new(COLLECTION).vectors_config(vectors);
    server.create_collection(collection).await.unwrap();
    let point = PointStruct::new(1, vec![1.0, 0.0], Payload::new());
    let points = UpsertPointsBuilder::new(COLLECTION, vec![point]).wait(true);
    server.upsert_points(points).await.unwrap();
}

#[tokio::test]
async fn qdrant_server_serves_all_nodes_and_is_refilled() {
    let port = troupe_tests::node::free_address().port();
    let folder = tempfile::tempdir().unwrap();
    let line = |name: &str| parts::qdrant(&folder.path().join(name), port, KEY);
    let Some(models) = parts::models() else {
        return;
    };
    let Some(first_line) = line("first") else {
        return;
    };
    let mut server = ServerProcess::start(&first_line, &[]).await;
    let url = format!("http://127.0.0.1:{port}");
    let key = tempfile::NamedTempFile::new().unwrap(); // for its owner alone, else it is refused
    std::fs::write(key.path(), KEY).unwrap();
    let path = |path: &Path| path.display().to_string();
    let cluster = ClusterOptions::default()
        .models(models)
        .environment("TROUPE_DOCUMENTS_QDRANT_URL", &url)
        .environment("TROUPE_DOCUMENTS_QDRANT_COLLECTION", COLLECTION)
        .environment("TROUPE_DOCUMENTS_QDRANT_KEY_FILE", &path(key.path()))
        .start(2)
        .await;
    let connect = || {
        Qdrant::from_url(&url)
            .api_key(KEY)
            .skip_compatibility_check()
            .build()
            .unwrap()
    };
    let client = connect();
    // Another program has a collection of this name.
    create_small(&client).await;
    let mut ids = Vec::new();
    for (name, text) in TEXTS {
        ids.push(give(&cluster.nodes[0].api, name, text).await);
    }
    let logged = async |words: &str| {
        let has = async || {
            cluster
                .nodes
                .iter()
                .any(|node| node.log().contains(words))
                .then_some(())
        };
        eventually(words, SOON, has).await;
    };
    logged("has vectors of another size").await;
    assert_eq!(points(&client).await, 1);
    client.delete_collection(COLLECTION).await.unwrap();
    for node in &cluster.nodes {
        finds(&node.api, QUESTION, "tide.txt").await;
    }

    let info = client.collection_info(COLLECTION).await.unwrap().result.unwrap();
    let mut indexes = info.payload_schema.into_keys();
    let mark = indexes
        .find(|field| field.starts_with("troupe_cluster_"))
        .unwrap();

    // Without it words are left.
    server.kill().await;
    let api = &cluster.nodes[1].api;
    assert_eq!(first(api, QUESTION).await, None);
    assert_eq!(first(api, "rye").await.as_deref(), Some("bread.txt"));

    // The server returns with the collection that this cluster created for another model. The nodes wait until it is set up.
    cluster.nodes.iter().for_each(Node::pause);
    let _server = ServerProcess::start(&line("second").unwrap(), &[]).await;
    let client = connect();
    create_small(&client).await;
    let mark = CreateFieldIndexCollectionBuilder::new(COLLECTION, mark, FieldType::Integer);
    client.create_field_index(mark).await.unwrap();
    cluster.nodes.iter().for_each(Node::resume);
    finds(api, QUESTION, "tide.txt").await;
    eventually("it has them all", SOON, async || {
        (points(&client).await == 3).then_some(())
    })
    .await;
    for id in &ids[..2] {
        api.delete(&format!("/api/v1/documents/{id}")).await.ok();
    }
    eventually("it has what is left", SOON, async || {
        (points(&client).await == 1).then_some(())
    })
    .await;
}
