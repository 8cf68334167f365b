//! Writes what is known of tools for questions, as JSON lines: the weights in `evidence` are fitted to it.

use std::io::Write;
use std::path::PathBuf;

use serde_json::json;

use super::*;
use crate::routing::route::evidence;
use troupe_assistant::router::bench::embed_catalog;

/// Tools that are looked at for each question.
const TOOLS: usize = 30;

/// The folder has `NAME.servers.json` (tools by server) and `NAME.questions.jsonl` (`{"say": ["…"], …}`) for each set.
#[test]
#[ignore = "reads the folder TROUPE_SETS and writes the file TROUPE_SIGNALS; TROUPE_MODELS is optional"]
fn signals_of_questions() {
    let variable = |name| std::env::var_os(name).map(PathBuf::from);
    let (Some(sets), Some(file)) = (variable("TROUPE_SETS"), variable("TROUPE_SIGNALS")) else {
        return;
    };
    let mut file = std::io::BufWriter::new(std::fs::File::create(file).unwrap());
    let mut model = variable("TROUPE_MODELS").map(|_| with_vectors(OwnModel::English, ".").1);
    for entry in std::fs::read_dir(&sets).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if let Some(set) = name.strip_suffix(".servers.json") {
            let servers = std::fs::read_to_string(&path).unwrap();
            let questions = std::fs::read_to_string(sets.join(format!("{set}.questions.jsonl"))).unwrap();
            write_set(set, &catalog_of(&servers), &questions, model.as_mut(), &mut file);
        }
    }
}

fn write_set(
    set: &str,
    catalog: &Catalog,
    questions: &str,
    mut model: Option<&mut EmbeddingModel>,
    file: &mut impl Write,
) {
    let now: jiff::Zoned = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
    let by_words = catalog.build(&Vectors::new());
    let index = match model.as_deref_mut() {
        Some(model) => by_words.with_vectors(&embed_catalog(catalog, model).unwrap()),
        None => by_words,
    };
    for (number, line) in questions.lines().enumerate() {
        let line: Value = serde_json::from_str(line).unwrap();
        let said = line["say"].as_array().unwrap();
        let [question] = said.as_slice() else { continue };
        let question = &*spelling::corrected(question.as_str().unwrap(), |word| index.knows(word));
        let search_text = &*search_text::of(question, &now, |word| index.knows(word));
        let vectors = model
            .as_deref_mut()
            .and_then(|model| question_vectors(model, search_text));
        let ranked = selection::rank(&index, &Query::new(search_text, vectors), TOOLS, |_| true);
        for ranked in &ranked {
            let (plan, usage) = rules::read(PlanRequest {
                question,
                tool: &ranked.tool,
                context: &PlanContext::default(),
                now: &now,
                within: Duration::ZERO,
            });
            let (kind, filled, missing) = match &plan {
                Plan::Filled(filled) => ("filled", Some(filled), Vec::new()),
                Plan::Missing { filled, names, .. } => ("missing", Some(filled), names.clone()),
                Plan::Refused { .. } => ("refused", None, Vec::new()),
            };
            let sources = filled.iter().flat_map(|filled| &filled.sources);
            let sources: Vec<_> = sources
                .map(|(name, source)| {
                    let said = format!("{source:?}");
                    let kind = said.split(['(', ' ']).next().unwrap_or_default().to_owned();
                    json!([name, kind, source.is_given()])
                })
                .collect();
            let line = json!({
                "set": set, "number": number, "question": question, "text": search_text,
                "server": &*ranked.tool.server, "tool": ranked.tool.name, "score": ranked.score, "lexical": ranked.lexical,
                "dense": ranked.dense, "confidence": ranked.confidence, "plan": kind, "missing": missing, "sources": sources,
                "arguments": filled.map(|filled| &filled.arguments), "typed": usage.typed,
                "unused": usage.unused.iter().map(|piece| &piece.text).collect::<Vec<_>>(),
                "taken": usage.taken.iter().map(|span| &question[span.clone()]).collect::<Vec<_>>(),
                "asked": evidence::asked_terms(question, &usage),
                "wish": format!("{:?}", crate::english::request::wish(question)),
                "changes": troupe_assistant::tools::effect::may_change_something(&ranked.tool),
            });
            writeln!(file, "{line}").unwrap();
        }
    }
}
