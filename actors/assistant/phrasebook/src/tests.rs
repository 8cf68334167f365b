//! The sentences against their patterns and the cases in `tests/sentences`.
#![allow(clippy::unwrap_used)]

use std::path::{Path, PathBuf};
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;
use troupe_protocol::conversation::Turn;
use troupe_protocol::error::{Code, Problem};
use troupe_router::responder::{DocumentMatch, ReadCall};
use troupe_router::selection::RankedTool;
use troupe_tools::{Arguments, ToolDocument};

use super::*;
use matcher::Forms;

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}

fn texts(folder: &Path) -> Vec<&'static str> {
    let entries = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut paths: Vec<PathBuf> = entries.collect();
    paths.sort();
    let read = |path: &PathBuf| {
        if path.is_dir() {
            texts(path)
        } else {
            vec![&*std::fs::read_to_string(path).unwrap().leak()]
        }
    };
    paths.iter().flat_map(read).collect()
}

fn files() -> Vec<Forms<toml::Table>> {
    texts(&path("sentences")).into_iter().map(Forms::of).collect()
}

fn examples() -> Vec<String> {
    files()
        .iter()
        .flat_map(Forms::examples)
        .map(str::to_owned)
        .collect()
}

fn now() -> ZonedDateTime {
    "2026-03-04T10:00[UTC]".parse().unwrap()
}

#[test]
fn every_example_matches_its_form() {
    let faults: Vec<String> = files().iter().flat_map(|file| file.faults(&now())).collect();
    assert!(faults.is_empty(), "{faults:#?}");
}

/// A person without tools, whose calculator knows one result.
struct NoTools;

impl Toolbox for NoTools {
    fn tools(&self) -> &[Arc<ToolDocument>] {
        &[]
    }

    fn tool(&self, _: &str, _: &str) -> Option<Arc<ToolDocument>> {
        None
    }

    fn rank<'a>(&'a self, _: &'a str, _: fn(&ToolDocument) -> bool) -> BoxFuture<'a, Vec<RankedTool>> {
        Box::pin(async { Vec::new() })
    }

    fn knows(&self, _: &str) -> bool {
        false
    }

    fn repository(&self, _: &str) -> Option<String> {
        None
    }

    fn has_document(&self, _: Option<&str>) -> bool {
        false
    }

    fn match_document(&self, _: &str) -> DocumentMatch {
        DocumentMatch::Missing
    }

    fn closest_documents(&self, _: &str) -> Vec<String> {
        Vec::new()
    }

    fn read<'a>(&'a self, _: &'a ToolDocument, _: Arguments) -> BoxFuture<'a, Result<ReadCall, Problem>> {
        Box::pin(async { Err(Problem::new(Code::ToolNotFound, "no tool")) })
    }

    fn calculate<'a>(&'a self, _: &'a str) -> BoxFuture<'a, ReadCall> {
        Box::pin(async {
            ReadCall {
                server: "troupe".to_owned(),
                tool: "calculate".to_owned(),
                arguments: Arguments::new(),
                result: Arc::new(json!({"content": [{"type": "text", "text": "12"}]})),
                duration_ms: 0,
            }
        })
    }

    fn rerank<'a>(&'a self, _: &'a str, _: Vec<String>) -> BoxFuture<'a, Option<Vec<f32>>> {
        Box::pin(async { None })
    }

    fn query_text<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<serde_json::Value, Problem>> {
        Box::pin(async { Err(Problem::new(Code::ToolNotFound, "no tool")) })
    }
}

/// An example with one of its words replaced.
fn damaged() -> impl Strategy<Value = String> {
    let word = prop_oneof![
        "[0-9]{1,25}",
        "[-0-9.,:%’'\"İß€ ]{0,6}",
        "(0|31 February|1 May 9999|and|not|in)"
    ];
    (
        proptest::sample::select(examples()),
        any::<prop::sample::Index>(),
        word,
    )
        .prop_map(|(example, at, word)| {
            let mut words: Vec<&str> = example.split(' ').collect();
            *at.get_mut(&mut words) = &word;
            words.join(" ")
        })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    #[test]
    fn every_message_ends_the_turn(messages in prop::collection::vec(damaged(), 3)) {
        let mut turns = Vec::<Turn>::new();
        let mut memo = None;
        for question in messages {
            let turn = json!({"id": "01ARZ3NDEKTSV4RRFFQ69G5FAV", "correlation_id": troupe_protocol::id::CorrelationId(1),
                "at": "2026-03-04T10:00:00Z", "question": question, "answer": "", "status": "routing", "calls": []});
            turns.push(serde_json::from_value(turn).unwrap());
            let request = ResponderRequest {
                turns: &turns,
                memo: memo.as_ref(),
                tools: &NoTools,
                now: &now(),
                may_call: true,
                has_looked: true,
                has_model: false,
                is_admin: false,
            };
            let step = futures::executor::block_on(Phrasebook.respond(request));
            prop_assert!(matches!(&step.response, Response::Ended(ending) if !ending.text.is_empty()), "{step:?}");
            memo = step.memo;
        }
    }
}
