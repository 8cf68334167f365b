#![allow(clippy::unwrap_used)]

use serde_json::json;

use super::*;
use crate::index::dense::QuantizedVector;
use crate::index::meaning::QueryVectors;
use crate::index::{TextVectors, ToolCatalog};
use troupe_multimodal::embedding::Vector;
use troupe_tools::document::{ServerDocument, ToolHints};

fn tool(server: &str, name: &str, description: &str, parameters: &[&str]) -> Arc<ToolDocument> {
    let properties: serde_json::Map<String, serde_json::Value> = parameters
        .iter()
        .map(|name| ((*name).to_owned(), json!({"type": "string"})))
        .collect();
    Arc::new(ToolDocument {
        server: server.into(),
        name: name.to_owned(),
        title: None,
        description: description.to_owned(),
        input_schema: json!({"type": "object", "properties": properties}).into(),
        hints: ToolHints::default(),
    })
}

fn server(name: &str, prior: f32, tools: Vec<Arc<ToolDocument>>) -> ServerDocument {
    ServerDocument {
        name: name.into(),
        description: String::new(),
        prior,
        tools,
    }
}

fn catalog() -> ToolCatalog {
    let mut catalog = ToolCatalog::default();
    let time = vec![
        tool(
            "time",
            "get_current_time",
            "Get current time in a specific timezones",
            &["timezone"],
        ),
        tool(
            "time",
            "convert_time",
            "Convert time between timezones",
            &["source_timezone", "time", "target_timezone"],
        ),
    ];
    let git = vec![
        tool(
            "git",
            "git_status",
            "Shows the working tree status",
            &["repo_path"],
        ),
        tool(
            "git",
            "git_log",
            "Shows the commit logs",
            &["repo_path", "max_count"],
        ),
    ];
    let built_in = vec![tool(
        "troupe",
        "current_time",
        "The current date and time of this node",
        &["timezone"],
    )];
    catalog.upsert(server("time", 0.0, time)).unwrap();
    catalog.upsert(server("git", 0.0, git)).unwrap();
    catalog.upsert(server("troupe", -0.15, built_in)).unwrap();
    catalog
}

fn best(question: &str) -> (Decision, Vec<RankedTool>) {
    let index = catalog().build(&Default::default());
    let ranked = rank(&index, &ToolQuery::new(question, None), 5, |_| true);
    (decide(&ranked), ranked)
}

#[test]
fn a_registered_server_wins_against_the_built_in_one() {
    let (_, ranked) = best("what is the current time in Tokyo?");
    assert_eq!(
        (&*ranked[0].tool.server, ranked[0].tool.name.as_str()),
        ("time", "get_current_time")
    );
}

#[test]
fn the_verb_decides_between_tools_of_one_server() {
    let (decision, ranked) = best("convert 3 pm New York to London");
    assert_eq!(ranked[0].tool.name, "convert_time", "{ranked:?}");
    assert_eq!(decision, Decision::Call);
}

#[test]
fn nothing_is_called_for_small_talk() {
    for question in ["hello, how are you?", "write me a poem about autumn", ""] {
        let (decision, ranked) = best(question);
        assert_eq!(decision, Decision::Nothing, "{question}: {ranked:?}");
    }
}

#[test]
fn forbidden_tools_do_not_affect_the_ranking() {
    let index = catalog().build(&Default::default());
    let ranked = rank(&index, &ToolQuery::new("current time", None), 5, |tool| {
        &*tool.server != "time"
    });
    assert_eq!(ranked[0].tool.name, "current_time");
    assert!(
        (ranked[0].lexical - 1.0).abs() < 1e-6,
        "shares are of the best allowed tool"
    );
}

#[test]
fn a_tie_between_tools_with_effects_is_asked_about() {
    let mut catalog = ToolCatalog::default();
    for name in ["alpha", "beta"] {
        let delete = tool(name, "delete_record", "Delete a record", &["id"]);
        catalog.upsert(server(name, 0.0, vec![delete])).unwrap();
    }
    let index = catalog.build(&Default::default());
    let mut ranked = rank(&index, &ToolQuery::new("delete the record", None), 5, |_| true);
    assert_eq!(decide(&ranked), Decision::Ask);
    ranked[1].yields = true;
    assert_eq!(
        decide(&ranked),
        Decision::Call,
        "a built-in tool has let it go first"
    );
}

#[test]
fn a_removed_server_is_found_no_longer_and_an_unchanged_one_changes_nothing() {
    let mut catalog = catalog();
    let unchanged = server(
        "git",
        0.0,
        vec![
            tool(
                "git",
                "git_status",
                "Shows the working tree status",
                &["repo_path"],
            ),
            tool(
                "git",
                "git_log",
                "Shows the commit logs",
                &["repo_path", "max_count"],
            ),
        ],
    );
    assert!(!catalog.upsert(unchanged).unwrap());
    assert!(catalog.remove("git"));
    let index = catalog.build(&Default::default());
    assert!(rank(&index, &ToolQuery::new("git log of commits", None), 5, |_| true).is_empty());
}

#[test]
fn the_tool_prior_decides_only_between_close_scores() {
    let mut catalog = ToolCatalog::default();
    for (name, tool_name, description) in [
        ("alpha", "get_current_time", "Get current time"),
        ("beta", "get_current_time", "Get current time"),
        ("gamma", "convert_time", "Convert time between timezones"),
    ] {
        let tools = vec![tool(name, tool_name, description, &["timezone"])];
        catalog.upsert(server(name, 0.0, tools)).unwrap();
    }
    let index = catalog.build(&Default::default());
    let first = |favourite: &str| {
        let mut ranked = rank(&index, &ToolQuery::new("current time", None), 5, |_| true);
        let tool_prior = |tool: &ToolDocument| if &*tool.server == favourite { 1.0 } else { -1.0 };
        break_ties(&mut ranked, tool_prior);
        ranked[0].tool.server.to_string()
    };
    assert_eq!(
        (first("alpha"), first("beta")),
        ("alpha".to_owned(), "beta".to_owned())
    );
    assert_ne!(first("gamma"), "gamma");
}

#[test]
fn identical_tools_are_offered_once() {
    let mut catalog = ToolCatalog::default();
    for name in ["alpha", "beta", "gamma"] {
        let description = if name == "gamma" {
            "Delete a record for good"
        } else {
            "Delete a record"
        };
        let delete = tool(name, "delete_record", description, &["id"]);
        catalog.upsert(server(name, 0.0, vec![delete])).unwrap();
    }
    let index = catalog.build(&Default::default());
    let ranked = rank(&index, &ToolQuery::new("delete the record", None), 5, |_| true);
    let joined = join_twins(ranked.clone());
    let of_alpha = joined.iter().find(|one| &*one.tool.server == "alpha").unwrap();
    assert_eq!(
        (joined.len(), of_alpha.same_at.as_slice()),
        (2, ["beta".into()].as_slice())
    );
    assert_eq!(ranked.len(), 3, "which record is meant is for the person to say");
    assert_eq!(decide(&ranked), Decision::Ask);
}

#[test]
fn a_question_in_another_language_is_ranked_by_meaning_where_the_model_knows_it() {
    // A model that tells time from all else.
    let vector = |is_time| Vector::from(if is_time { [1.0, 0.0] } else { [0.0, 1.0] });
    let catalog = catalog();
    let texts = catalog.texts_to_embed(&TextVectors::new()).into_iter();
    let vectors: TextVectors = texts
        .map(|(hash, text)| (hash, QuantizedVector::of(&vector(text.contains("time")))))
        .collect();
    let index = catalog.build(&vectors);
    let ranked = |question: &str, knows_languages| {
        let vectors = QueryVectors {
            tool: vector(true),
            server: vector(true),
        };
        let query = ToolQuery::new(question, Some(vectors)).by_who_knows_languages(knows_languages);
        rank(&index, &query, 5, |_| true)
    };
    // A log is none here: somebody lied.
    let german = "Wer log, als er damals sagte, es sei schon viel zu spät gewesen?";
    let found = ranked(german, true);
    assert_eq!(&*found[0].tool.server, "time");
    assert!(found[0].confidence >= CALL_CONFIDENCE_MIN);
    assert!(ranked(german, false)[0].confidence < CALL_CONFIDENCE_MIN);
    // Who names a tool speaks its language.
    let named =
        "git log, while lunch at the harbour office starts earlier and nobody parks behind the crane anymore";
    let scores = |knows_languages| -> Vec<f32> {
        let ranked = ranked(named, knows_languages);
        ranked.iter().map(|ranked| ranked.score).collect()
    };
    assert_eq!(scores(true), scores(false));
}
