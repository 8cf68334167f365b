//! A library for a team: collections with rights, which mirror folders.

mod addresses;
mod freshness;
mod rights;
mod slips;
mod spread;
mod stale;
mod sync;

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::Api;

/// Generous: a debug build on a machine with other work.
const WITHIN: Duration = Duration::from_secs(180);

fn write(folder: &Path, path: &str, text: impl AsRef<[u8]>) {
    let file = folder.join(path);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

async fn documents(api: &Api, collection: &str) -> Vec<Value> {
    let listed = api
        .get(&format!("/api/v1/documents?collection={collection}"))
        .await
        .ok();
    listed["documents"].as_array().unwrap().clone()
}

/// The result of a search, as JSON text.
async fn search(api: &Api, word: &str) -> String {
    api.get(&format!("/api/v1/documents/search?q={word}"))
        .await
        .ok()
        .to_string()
}

/// The ID with which answers cite the best passage for a word.
async fn cited(api: &Api, word: &str) -> String {
    let found = api.get(&format!("/api/v1/documents/search?q={word}")).await.ok();
    found["passages"][0]["document_id"]
        .as_str()
        .expect("a passage")
        .to_owned()
}

/// The whole turn, with the results of its calls, as JSON text.
async fn ask(api: &Api, question: &str) -> String {
    api.post("/api/v1/ask", &json!({ "text": question }))
        .await
        .ok()
        .to_string()
}
