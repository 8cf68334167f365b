//! Questions to the recorded tools of real servers, with the arguments that they should get.

#![allow(clippy::unwrap_used)]

use std::sync::{Arc, LazyLock};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde::Deserialize;
use troupe_multimodal::embedding::model::{EmbeddingModel, OwnModel};
use troupe_router::bench::Embed;
use troupe_router::index::dense::QuantizedVector;
use troupe_router::index::meaning::{QueryVectors, QuestionTexts};
use troupe_router::index::{TextVectors, ToolCatalog, ToolIndex, ToolQuery};
use troupe_router::selection;
use troupe_tools::document::{ServerDocument, ToolHints};
use troupe_tools::{Arguments, builtin, schema};

use super::choosing::Candidate;
use super::*;
use crate::matcher::Sentence;

/// Of the examples that have a tool, so many are called, and so many are called or offered.
const CALLED_MIN: usize = 20;
const FOUND_MIN: usize = 40;

#[derive(Deserialize)]
struct Example {
    question: String,
    server: Option<String>,
    tool: Option<String>,
    arguments: Option<Arguments>,
}

fn sentence(text: &str) -> Sentence {
    Sentence::read(text, &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap())
}

fn real_catalog() -> ToolCatalog {
    let servers = include_str!("../../../router/src/testdata/real_tools.json");
    let servers: serde_json::Map<String, Value> = serde_json::from_str(servers).unwrap();
    let mut catalog = ToolCatalog::default();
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
    catalog.upsert(builtin::document()).unwrap();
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

/// The real tools with their vectors by this model, from the folder that a variable of the environment names or one beside it.
fn with_vectors(own: OwnModel, beside: &str) -> (ToolIndex, EmbeddingModel) {
    let models = std::env::var_os("TROUPE_TEST_MODELS").map(std::path::PathBuf::from);
    let models = models.unwrap();
    let found = own.wanted().find(&[models.clone(), models.join(beside)]).unwrap();
    let mut model = EmbeddingModel::load(own, &found).unwrap();
    let catalog = real_catalog();
    let (hashes, texts): (Vec<_>, Vec<_>) = catalog.texts_to_embed(&TextVectors::new()).into_iter().unzip();
    let vectors = model.embed(&texts).unwrap();
    let vectors = vectors.iter().map(|vector| QuantizedVector::of(vector));
    let vectors: TextVectors = hashes.into_iter().zip(vectors).collect();
    (catalog.build(&vectors), model)
}

fn question_vectors(model: &mut EmbeddingModel, question: &str) -> Option<QueryVectors> {
    let texts = QuestionTexts::of(question);
    texts.vectors(&model.embed(texts.distinct()).unwrap())
}

/// No call is wrong, and most tools are found.
fn check_examples(index: &ToolIndex, mut model: Option<EmbeddingModel>) {
    let mut called = 0;
    let mut found = 0;
    let mut shown = String::new();
    let mut wrong = Vec::new();
    for line in include_str!("../../../router/src/testdata/examples.jsonl").lines() {
        let example: Example = serde_json::from_str(line).unwrap();
        let sentence = sentence(&example.question);
        let question = Question::read(&sentence).unwrap();
        let text = choosing::search_text(&question, &|word| index.knows(word));
        let vectors = model.as_mut().and_then(|model| question_vectors(model, &text));
        let ranked = selection::rank(index, &ToolQuery::new(&text, vectors), 20, |tool| {
            !is_for_quotes(tool)
        });
        let choice = Choice::of(ranked, |ranked| {
            Reading::of(&question, &ranked.tool, &Known::default())
        });
        let is_right = |one: &Candidate| {
            let tool = &one.ranked.tool;
            example.server.as_deref() == Some(&*tool.server) && example.tool.as_ref() == Some(&tool.name)
        };
        let evident = choice.candidates.first().filter(|first| first.is_evident());
        let offered = evident.map_or_else(|| choice.offered(false), |first| vec![first]);
        found += usize::from(offered.iter().any(|one| is_right(one)));
        match evident.filter(|first| first.reading.is_complete()) {
            Some(first)
                if is_right(first) && example.arguments.as_ref() == Some(&first.reading.arguments) =>
            {
                called += 1
            }
            Some(first) => wrong.push(format!(
                "{line}: {} {:?}",
                first.ranked.tool.name, first.reading.arguments
            )),
            None => {
                let offered = offered
                    .iter()
                    .map(|one| (&one.ranked.tool.name, &one.reading.unplaced, &one.reading.missing));
                shown += &format!("{}: {:?}\n", example.question, offered.collect::<Vec<_>>());
            }
        }
    }
    assert!(
        wrong.is_empty() && called >= CALLED_MIN && found >= FOUND_MIN,
        "{called} called, {found} found, wrong: {wrong:#?}\n{shown}"
    );
}

#[test]
fn the_kept_examples_are_answered_by_words_alone() {
    check_examples(&real_catalog().build(&TextVectors::new()), None);
}

#[test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
fn the_kept_examples_are_answered_with_the_model() {
    let (index, model) = with_vectors(OwnModel::English, ".");
    check_examples(&index, Some(model));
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
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
fn questions_in_other_languages_find_their_tools() {
    let (index, mut model) = with_vectors(OwnModel::Multilingual, "../languages");
    let mut first = 0;
    let mut near = 0;
    let mut shown = String::new();
    for (question, wanted) in FOREIGN {
        let vectors = question_vectors(&mut model, question);
        let query = ToolQuery::new(question, vectors).by_who_knows_languages(model.knows_languages());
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

#[test]
fn the_file_of_sentences_is_sound() {
    assert_eq!(arguments::FORMS.faults(&sentence("").now), Vec::<String>::new());
}

/// Words that the rules look for, punctuation in odd places, and letters whose case changes their length.
fn word() -> impl Strategy<Value = String> {
    const WORDS: &str = "search create for path table İstanbul ẞ ǅ ﬁ called \" ' “ ” : , and /tmp/ä C:\\x a/b https:// a@b.cd #7 3 -1.5 \
                         pm 12:30 next monday tomorrow 2026-02-30 in at 99 weeks ago SELECT from message of to with not Tokyo it";
    let known = proptest::sample::select(WORDS.split(' ').collect::<Vec<_>>());
    prop_oneof![4 => known.prop_map(str::to_owned), 1 => "\\PC{1,6}"]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    #[test]
    fn no_message_leads_to_a_panic_or_to_arguments_that_the_schema_refuses(words in proptest::collection::vec(word(), 0..12)) {
        static INDEX: LazyLock<ToolIndex> = LazyLock::new(|| real_catalog().build(&TextVectors::new()));
        let sentence = sentence(&words.join(" "));
        consent(&sentence.text);
        if let Some(question) = Question::read(&sentence) {
            choosing::search_text(&question, &|word| INDEX.knows(word));
            for tool in INDEX.tools() {
                let reading = Reading::of(&question, tool, &Known::default());
                prop_assert!(!reading.is_complete() || schema::faults(&tool.input_schema.read(), &reading.arguments).is_empty());
            }
        }
    }
}
