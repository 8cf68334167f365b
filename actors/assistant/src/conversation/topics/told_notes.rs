//! Notes that answer a question without naming notes: "what does the cat eat?" With the reranking model, all notes of a memory server are read
//! once and judged. Without it, the server searches for the words.

use std::borrow::Cow;
use std::sync::Arc;

use jiff::Zoned;
use serde_json::{Value, json};

use super::abilities::{Ability, Toolbox};
use super::judged::{self, Statement};
use super::question::Question;
use super::shown::Shown;
use super::{Finding, file_texts, likeness, notes, steps, time_left};
use crate::conversation::ahead::Lookup;
use crate::conversation::answer;
use crate::letters;
use crate::router::index::analysis;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;

/// The notes that answer a question, or the lines of a file if these certainly answer it and the notes lack words of it. `shown` is what the
/// question may go on from.
pub(super) async fn find(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Finding {
    let (found, has_words) = told(question, shown, toolbox, lookup).await;
    if has_words || question.is_count() || !matches!(found, Finding::Found(_)) {
        return found;
    }
    let texts = file_texts::search(question, Some(shown), toolbox, lookup).await;
    match texts.found.is_some() && texts.is_sure() {
        true => texts.found.map_or(found, |lines| Finding::Found(Box::new(lines))),
        false => found,
    }
}

/// The notes that answer a question, and whether they have all of its words.
async fn told(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> (Finding, bool) {
    let is_judged = lookup.reranker.is_there() && !question.is_long();
    let Some(graphs) = graphs(toolbox, lookup).filter(|_| is_judged) else {
        return (notes::find(question, toolbox, lookup).await, true);
    };
    let mut outcome = Finding::Unavailable;
    // As a search for words, it needs some.
    for read in graphs.into_iter().filter(|_| !question.words.is_empty()) {
        let arguments = Arguments::new();
        let Some(known) = lookup.value(&read, &arguments).await.and_then(notes::listed) else {
            continue;
        };
        outcome = Finding::Nothing;
        let relations = known.iter().filter(|note| is_asked_relation(note, question));
        let mut told: Vec<Value> = relations.cloned().collect();
        if told.is_empty() {
            let before = shown.question_before(question);
            let statements: Vec<Statement<'_>> = known.iter().flat_map(observations).collect();
            let judgement = judged::judge(question, before, statements, lookup.reranker).await;
            told = match judgement.filter(|judgement| judgement.answers()) {
                Some(judgement) => judgement.best.iter().map(note).collect(),
                None => {
                    let meant = known.iter().filter(|note| notes::is_meant(note, question));
                    meant.cloned().collect()
                }
            };
        }
        if !told.is_empty() {
            let told = in_words(told, question);
            let told = match time_left::missing_time(question, &told, &Zoned::now()) {
                Some(time) => format!("{time}\n\n{told}"),
                None => told,
            };
            let has_words = likeness::has_meanings(&told, &question.words);
            lookup.show_only(&read, &arguments, told);
            let call = steps::calls(vec![(read, arguments)], notes::SUBJECT, &lookup.around);
            return (Finding::Found(Box::new(call)), has_words);
        }
    }
    (outcome, false)
}

/// The notes that have the words of a question with accents: a server may not find "Café" for "cafe".
pub(super) async fn with_accents(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Finding {
    let is_meant = |note: &Value| {
        let text = note.to_string();
        matches!(letters::unaccented(&text), Cow::Owned(_)) && question.is_in(&text)
    };
    for read in graphs(toolbox, lookup).into_iter().flatten() {
        let arguments = Arguments::new();
        let known = lookup.value(&read, &arguments).await.and_then(notes::listed);
        let told: Vec<Value> = known.into_iter().flatten().filter(is_meant).collect();
        if !told.is_empty() {
            lookup.show_only(&read, &arguments, in_words(told, question));
            let call = steps::calls(vec![(read, arguments)], notes::SUBJECT, &lookup.around);
            return Finding::Found(Box::new(call));
        }
    }
    Finding::Nothing
}

/// The tools that read all notes of each memory server; nothing if a server has none, or none that may be called unasked.
fn graphs(toolbox: &Toolbox, lookup: &Lookup<'_>) -> Option<Vec<Arc<ToolDocument>>> {
    let searches = toolbox.all(Ability::SearchNotes).into_iter();
    let graphs = searches.map(|search| {
        let read = toolbox.at(&search.server, Ability::ReadNotes)?;
        // Other servers list the titles of notes only.
        (read.name.contains("graph") && lookup.is_allowed(&read)).then_some(read)
    });
    graphs.collect()
}

/// Whether a note is a relation that has all words of a question, which names its type: "who works at Acme?"
fn is_asked_relation(note: &Value, question: &Question<'_>) -> bool {
    let text = |name: &str| note.get(name).and_then(Value::as_str).unwrap_or_default();
    let kind = analysis::spaced(text("relationType"));
    question.words.iter().any(|word| word.is_in(&kind))
        && question.is_in(&format!("{} {kind} {}", text("from"), text("to")))
}

/// What a note says, each observation by itself.
fn observations(note: &Value) -> Vec<Statement<'_>> {
    let name = note.get("name").and_then(Value::as_str).unwrap_or_default();
    let said = note.get("observations").and_then(Value::as_array);
    let said = said.into_iter().flatten().filter_map(Value::as_str);
    let statement = |text| Statement {
        path: name,
        name,
        heading: "",
        text,
        is_row: false,
    };
    said.map(statement).collect()
}

/// A note with a single observation.
fn note(statement: &Statement<'_>) -> Value {
    json!({"name": statement.name, "observations": [statement.text]})
}

/// Notes and relations as the result of a search with nothing else.
fn in_words(told: Vec<Value>, question: &Question<'_>) -> String {
    let (entities, relations): (Vec<Value>, Vec<Value>) = told
        .into_iter()
        .partition(|note| note.get("observations").is_some());
    let graph = json!({"structuredContent": {"entities": entities, "relations": relations}});
    answer::of_result(&graph, question.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relation_answers_a_question_that_names_its_type() {
        let relation = json!({"from": "Ada Berg", "to": "Tern Boats", "relationType": "works_at"});
        for (question, is_asked) in [
            ("who works at Tern Boats?", true),
            ("where does Ada work?", true),
            ("who is Ada?", false),
            ("who works at Alba?", false),
        ] {
            assert_eq!(
                is_asked_relation(&relation, &Question::read(question)),
                is_asked,
                "{question}"
            );
        }
    }

    #[test]
    fn an_observation_is_judged_and_shown_by_itself() {
        let known = json!({"name": "Minka", "entityType": "cat", "observations": ["eats trout", "sleeps in the attic"]});
        let said = observations(&known);
        let judged: Vec<String> = said.iter().map(Statement::in_context).collect();
        assert_eq!(judged, ["Minka. eats trout", "Minka. sleeps in the attic"]);
        let question = Question::read("what does the cat eat?");
        assert_eq!(
            in_words(vec![note(&said[0])], &question),
            "- **Minka**: eats trout"
        );
        let relation = json!({"from": "Minka", "to": "Ole", "relationType": "belongs to"});
        assert_eq!(in_words(vec![relation], &question), "- Minka belongs to Ole");
    }
}
