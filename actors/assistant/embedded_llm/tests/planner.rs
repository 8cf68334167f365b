//! The planner with the real model in the real engine. `make test-planner` runs it: both take minutes to get.

#![allow(clippy::expect_used)]

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use troupe_embedded_llm::LanguageModel;
use troupe_embedded_llm::engine::{Engine, EngineError, Speaker};
use troupe_phrasebook::routing::planner::RulesPlanner;
use troupe_phrasebook::routing::planner::bench::{self, PairSet, ToolLine};
use troupe_phrasebook::routing::planner::{embedded::EmbeddedPlanner, file};
use troupe_router::bench::parse_lines;

/// Tools of the file whose questions are put: all of them take minutes.
const TOOLS: usize = 12;
const PATIENCE: Duration = Duration::from_secs(120);

fn model() -> PathBuf {
    let folder =
        std::env::var_os("TROUPE_TEST_MODELS").expect("TROUPE_TEST_MODELS names the folder with the model");
    Path::new(&folder).join(file::FILE)
}

#[test]
fn another_file_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join(file::FILE);
    std::fs::write(&path, "GGUF, but not really").expect("a file");
    let refused = Engine::load(&path, file::SHA256).err();
    assert!(
        matches!(&refused, Some(EngineError::Model { reason, .. }) if reason.contains("SHA-256")),
        "{refused:?}"
    );
}

#[test]
fn output_follows_the_schema_and_stops_on_cancellation() {
    let mut engine = Engine::load(&model(), file::SHA256).expect("the model");
    let schema = json!({
        "type": "object",
        "properties": {"colour": {"enum": ["red", "green"]}, "count": {"type": "integer"}},
        "required": ["colour", "count"],
        "additionalProperties": false,
    });
    let chat = [(
        Speaker::User,
        "Write me a poem about three blue whales.".to_owned(),
    )];
    let written = engine.complete(&chat, &schema, &|| true).expect("an answer");
    let written: Value = serde_json::from_str(&written).expect("JSON");
    assert!(
        ["red", "green"].contains(&written["colour"].as_str().unwrap_or_default())
            && written["count"].is_i64(),
        "{written}"
    );
    let again = engine.complete(&chat, &schema, &|| true).expect("the same again");
    assert_eq!(serde_json::from_str::<Value>(&again).ok(), Some(written));
    assert_eq!(
        engine.complete(&chat, &schema, &|| false),
        Err(EngineError::Stopped)
    );
    let strange = json!({"type": "no such type"});
    assert!(matches!(
        engine.complete(&chat, &strange, &|| true),
        Err(EngineError::Schema(_))
    ));
}

#[test]
fn it_fills_arguments_at_least_as_well_as_the_rules() {
    let text = include_str!("../../../../tests/arguments/pairs.jsonl");
    let mut lines: Vec<ToolLine> = parse_lines(text).expect("pairs");
    lines.retain(|line| line.set == PairSet::Tuning);
    lines.truncate(TOOLS);
    let planner = EmbeddedPlanner::new(LanguageModel::new(model()));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let own = runtime.block_on(bench::run(&lines, &*planner, PATIENCE));
    let rules = runtime.block_on(bench::run(&lines, &RulesPlanner, PATIENCE));
    println!(
        "arguments by the model in the node: {:?}; by rules: {:?}; {:?} a question",
        own.tuning, rules.tuning, own.time
    );
    assert_eq!(own.fallbacks, 0, "each question was put to the model");
    assert!(own.tuning.score >= rules.tuning.score, "{:#?}", own.misses);
}
