//! Kept examples: questions to real tools (recorded `tools/list` of real servers) with the arguments they should get.

#![allow(clippy::unwrap_used)]

use serde::Deserialize;
use serde_json::Value;

use super::*;
use crate::english::{search_text, spelling};
use crate::routing::arguments::RulesPlanner;
use crate::routing::planner::Arguments;
use troupe_assistant::router::bench::Embed;
use troupe_assistant::router::index::dense::QuantizedVector;
use troupe_assistant::router::index::meaning::{QueryVectors, QuestionTexts};
use troupe_assistant::router::index::{Catalog, Query, ToolIndex, Vectors};
use troupe_assistant::tools::document::{ServerDocument, ToolHints};
use troupe_models::embedding::model::{EmbeddingModel, OwnModel};

mod office;
mod signals;

#[derive(Deserialize)]
struct Example {
    question: String,
    server: Option<String>,
    tool: Option<String>,
    arguments: Option<Arguments>,
    #[serde(default)]
    missing: Vec<String>,
}

fn examples() -> Vec<Example> {
    include_str!("../testdata/examples.jsonl")
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn real_catalog() -> Catalog {
    catalog_of(include_str!("../testdata/real_tools.json"))
}

/// The catalog of a JSON object with the tools of each server.
fn catalog_of(servers: &str) -> Catalog {
    let servers: serde_json::Map<String, Value> = serde_json::from_str(servers).unwrap();
    let mut catalog = Catalog::default();
    for (name, tools) in servers {
        let tools = tools
            .as_array()
            .unwrap()
            .iter()
            .map(|tool| Arc::new(document(&name, tool)))
            .collect();
        let server = ServerDocument {
            name: name.as_str().into(),
            description: String::new(),
            prior: 0.0,
            tools,
        };
        catalog.upsert(server).unwrap();
    }
    catalog.upsert(crate::builtin::document()).unwrap();
    catalog
}

fn document(server: &str, tool: &Value) -> ToolDocument {
    let text = |field: &str| tool[field].as_str().map(str::to_owned);
    ToolDocument {
        server: server.into(),
        name: text("name").unwrap(),
        title: text("title"),
        description: text("description").unwrap_or_default(),
        input_schema: tool["inputSchema"].clone().into(),
        hints: ToolHints::from_annotations(tool.get("annotations")),
    }
}

async fn route(index: &ToolIndex, question: &str, model: Option<&mut EmbeddingModel>) -> Routing {
    let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
    let question = &*spelling::corrected(question, |word| index.knows(word));
    let search_text = &*search_text::of(question, &now, |word| index.knows(word));
    let vectors = model.and_then(|model| question_vectors(model, search_text));
    let ranked = selection::rank(index, &Query::new(search_text, vectors), 10, |_| true);
    let context = PlanContext::default();
    let request = RouteRequest {
        question,
        search_text,
        context: &context,
        now: &now,
        within: Duration::from_secs(1),
    };
    choose(ranked, request, &RulesPlanner).await
}

/// What is wrong with a routing, if anything.
fn fault(example: &Example, routing: &Routing) -> Option<String> {
    let (Some(server), Some(name)) = (&example.server, &example.tool) else {
        let called = routing.decision == Decision::Call;
        return called.then(|| {
            format!(
                "{:?} was called: {}",
                routing.tool.as_ref().map(|t| &t.name),
                routing.reason
            )
        });
    };
    let tool = routing.tool.as_ref()?;
    if (&*tool.server, &tool.name) != (server, name) || routing.decision != Decision::Call {
        return Some(format!(
            "{} {}/{}: {}",
            routing.decision, tool.server, tool.name, routing.reason
        ));
    }
    match (&example.arguments, routing.plan.as_ref()?) {
        (Some(wanted), Plan::Filled(filled)) if *wanted == filled.arguments => None,
        (None, Plan::Missing { names, .. }) if *names == example.missing => None,
        (_, plan) => Some(format!("{plan:?}")),
    }
}

#[tokio::test]
async fn the_kept_examples_are_answered_by_words_alone() {
    let index = real_catalog().build(&Vectors::new());
    let mut faults = Vec::new();
    let examples = examples();
    for example in &examples {
        let routing = route(&index, &example.question, None).await;
        faults.extend(fault(example, &routing).map(|fault| format!("{}\n    {fault}", example.question)));
    }
    // By words alone a few are out of reach; each one that is lost or won moves this bound.
    assert!(
        faults.len() <= 3,
        "{} of {} wrong:\n{}",
        faults.len(),
        examples.len(),
        faults.join("\n")
    );
    println!(
        "{} of {} wrong:\n{}",
        faults.len(),
        examples.len(),
        faults.join("\n")
    );
}

#[test]
fn quoted_words_are_no_explanation_of_a_source() {
    let tool = serde_json::json!({
        "name": "find_note",
        "description": "Find a note by its title",
        "inputSchema": {"required": ["title"], "properties": {"title": {"type": "string"}}},
    });
    let tool = Arc::new(document("notes", &tool));
    let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
    let fits = [
        "banana bread",
        "SQL statement",
        "default",
        "earlier",
        "only value",
    ]
    .map(|title| {
        let question = format!("is there any note titled \"{title}\"");
        let request = RouteRequest {
            question: &question,
            search_text: "note titled",
            context: &PlanContext::default(),
            now: &now,
            within: Duration::ZERO,
        };
        let ranked = Ranked {
            tool: Arc::clone(&tool),
            score: 1.0,
            lexical: 1.0,
            dense: None,
            confidence: 0.5,
            yields: false,
            same_at: Vec::new(),
        };
        settle(vec![ranked], request)[0].confidence
    });
    assert!(fits.iter().all(|fit| *fit == fits[0] && *fit > 0.6), "{fits:?}");
}

/// The real tools with their vectors by this model, from the folder that a variable of the environment names or one beside it.
fn with_vectors(own: OwnModel, beside: &str) -> (ToolIndex, EmbeddingModel) {
    let models = std::env::var_os("TROUPE_MODELS").map(std::path::PathBuf::from);
    let models = models.unwrap();
    let found = own.wanted().find(&[models.clone(), models.join(beside)]).unwrap();
    let mut model = EmbeddingModel::load(own, &found).unwrap();
    let catalog = real_catalog();
    let (hashes, texts): (Vec<_>, Vec<_>) = catalog.texts_to_embed(&Vectors::new()).into_iter().unzip();
    let vectors = model.embed(&texts).unwrap();
    let vectors = vectors.iter().map(|vector| QuantizedVector::of(vector));
    let vectors: Vectors = hashes.into_iter().zip(vectors).collect();
    (catalog.build(&vectors), model)
}

fn question_vectors(model: &mut EmbeddingModel, question: &str) -> Option<QueryVectors> {
    let texts = QuestionTexts::of(question);
    texts.vectors(&model.embed(texts.distinct()).unwrap())
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_MODELS=DIR and --ignored"]
async fn the_kept_examples_are_answered_with_the_model() {
    let (index, mut model) = with_vectors(OwnModel::English, ".");
    let mut faults = Vec::new();
    let examples = examples();
    for example in &examples {
        let routing = route(&index, &example.question, Some(&mut model)).await;
        faults.extend(fault(example, &routing).map(|fault| format!("{}\n    {fault}", example.question)));
    }
    assert!(
        faults.len() <= 3,
        "{} of {} wrong:\n{}",
        faults.len(),
        examples.len(),
        faults.join("\n")
    );
    println!(
        "{} of {} wrong:\n{}",
        faults.len(),
        examples.len(),
        faults.join("\n")
    );
}

/// Questions in other languages, and the tools that they are for.
const FOREIGN: [(&str, &str); 12] = [
    ("Wie spät ist es gerade in Tokio?", "get_current_time"),
    ("Quelle heure est-il à New York ?", "get_current_time"),
    ("¿Qué hora es ahora en Londres?", "get_current_time"),
    ("Che ore sono a Parigi?", "get_current_time"),
    ("Который час в Токио?", "get_current_time"),
    ("今東京は何時ですか", "get_current_time"),
    ("Zeig mir die letzten Commits", "git_log"),
    ("Montre-moi les derniers commits du dépôt", "git_log"),
    ("Erstelle einen neuen Branch", "git_create_branch"),
    ("Crea una nueva rama en el repositorio", "git_create_branch"),
    (
        "Lies den Inhalt der Datei notizen.txt",
        "read_text_file read_file",
    ),
    ("Crée un nouveau dossier", "create_directory"),
];

#[test]
#[ignore = "needs the model files; run with TROUPE_MODELS=DIR and --ignored"]
fn questions_in_other_languages_find_their_tools() {
    let (index, mut model) = with_vectors(OwnModel::Multilingual, "../languages");
    let (mut first, mut near, mut shown) = (0, 0, String::new());
    for (question, wanted) in FOREIGN {
        let vectors = question_vectors(&mut model, question);
        let query = Query::new(question, vectors).by_who_knows_languages(model.knows_languages());
        let ranked = selection::rank(&index, &query, 5, |_| true);
        let place = ranked
            .iter()
            .position(|ranked| wanted.contains(&ranked.tool.name));
        first += usize::from(place == Some(0));
        near += usize::from(place.is_some());
        let names: Vec<&str> = ranked.iter().map(|ranked| ranked.tool.name.as_str()).collect();
        shown += &format!("{question} → {}\n", names.join(", "));
    }
    println!("{first} first, {near} near, of {}:\n{shown}", FOREIGN.len());
    // With the model for English they are 3 and 6.
    assert!(first >= 6 && near >= 11, "{first}, {near}:\n{shown}");
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(48))]

    /// Whatever people type, in whatever script, no tool's planner panics on it and none fills what its schema refuses.
    #[test]
    fn no_question_makes_the_rules_panic(words in proptest::collection::vec(word(), 0..12)) {
        let question = words.join(" ");
        static INDEX: std::sync::LazyLock<ToolIndex> =
            std::sync::LazyLock::new(|| real_catalog().build(&Vectors::new()));
        let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
        let context = PlanContext::default();
        for tool in INDEX.tools() {
            let input_schema = tool.input_schema.read();
            let request =
                PlanRequest { question: &question, tool, context: &context, now: &now, within: Duration::ZERO };
            if let Plan::Filled(filled) = rules::plan(request) {
                let faults = troupe_assistant::tools::schema::faults(&input_schema, &filled.arguments);
                proptest::prop_assert!(faults.is_empty(), "{question}: {faults:?}");
            }
            for parameter in troupe_assistant::tools::schema::parameters(&input_schema) {
                let _ = rules::read_reply(request, parameter.name);
            }
        }
        let _ = crate::conversation::answer::pieces(&question);
        let _ = selection::rank(&INDEX, &Query::new(&question, None), 5, |_| true);
    }
}

/// Words that the rules look for, punctuation in odd places, and letters whose case changes their length.
fn word() -> impl proptest::strategy::Strategy<Value = String> {
    use proptest::strategy::Strategy;
    proptest::prop_oneof![
        proptest::sample::select(vec![
            "search",
            "for",
            "path",
            "table",
            "İstanbul",
            "ẞ",
            "ǅ",
            "ﬁ",
            "ΑΣ",
            "called",
            "\"",
            "'",
            "“",
            "”",
            "`",
            "file:",
            "/tmp/ä",
            "~/",
            "C:\\x",
            "https://",
            "a@b.cd",
            "3",
            "-1.5",
            "1,000",
            "pm",
            "12:30",
            "next",
            "monday",
            "2026-02-30",
            "in",
            "99",
            "weeks",
            "ago",
            "select",
            "from",
            "message",
            "of",
            "to",
            "Tokyo",
            "New",
            "York's",
            ": ",
            "<x>",
            "(",
            ")",
            "not",
            "recursive",
            "=",
            "\u{202e}",
            "\u{0}",
            "e\u{301}",
            "👩‍👩‍👧",
        ])
        .prop_map(str::to_owned),
        "\\PC{0,8}",
    ]
}
