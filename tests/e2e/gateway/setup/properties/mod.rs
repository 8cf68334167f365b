//! Properties of all ways to write, with random changes on real nodes.
//!
//! `PROPTEST_CASES` sets the number of steps or edits, and `TROUPE_TEST_SEED` chooses others. A failure prints both, and the steps.
//!
//! # Layout
//! - `same_result`: a change by command, by API and by file; `steps`: the changes; `ways`: how each way makes one
//! - `edited_files`: what an edited file may do; `edits`: the file and its edits; `access`: who may do what

mod access;
mod edited_files;
mod edits;
mod same_result;
mod steps;
mod ways;

use fastrand::Rng;
use serde_json::{Value, json};
use troupe_tests::{Answer, Node};

const INVALID_SETUP: &str = "T2022";

/// The random numbers of a run, and its number of cases. Fewer cases than the default would not reach all outcomes.
fn seeded(cases_min: u64) -> (Rng, u64) {
    let number_in = |variable: &str| Some(std::env::var(variable).ok()?.parse::<u64>().expect(variable));
    let seed = number_in("TROUPE_TEST_SEED").unwrap_or(1);
    let cases = number_in("PROPTEST_CASES").unwrap_or(0).max(cases_min);
    println!("TROUPE_TEST_SEED={seed} PROPTEST_CASES={cases}");
    (Rng::with_seed(seed), cases)
}

/// Applies the text as the file `company.toml`. `request` has the other fields of the request.
async fn apply(node: &Node, text: &str, mut request: Value) -> Answer {
    request["source"] = json!("company");
    request["files"] = json!([{ "name": "company.toml", "text": text }]);
    node.api.post("/api/v1/setup", &request).await
}

async fn export(node: &Node) -> String {
    text_of(&node.api.get("/api/v1/setup").await.ok()["text"]).to_owned()
}

#[track_caller]
fn text_of(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// The items of a list that may be absent.
fn items_of(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The names and objects of a table that may be absent.
fn objects_of(table: &Value) -> impl Iterator<Item = (&String, &Value)> {
    table.as_object().into_iter().flatten()
}

fn contains(list: &Value, text: &str) -> bool {
    items_of(list).iter().any(|item| item == text)
}
