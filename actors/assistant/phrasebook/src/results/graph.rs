//! Notes about people and things as memory servers keep them: entities with observations, and relations between them.

use serde_json::{Map, Value};
use troupe_protocol::text::{counted, escape_markdown};

use troupe_tools::results::values::label;

/// Most notes of an answer.
const NOTES_MAX: usize = 30;

/// A graph as a list of notes; nothing if the object is no graph.
pub fn describe(graph: &Map<String, Value>) -> Option<String> {
    let list = |name: &str| graph.get(name).and_then(Value::as_array);
    let entities = list("entities")?.iter().map(entity);
    let relations = list("relations").into_iter().flatten().map(relation);
    lines(entities.chain(relations).collect::<Option<_>>()?)
}

/// Entities as a list of notes; nothing if the rows are others.
pub fn describe_entities(rows: &[Value]) -> Option<String> {
    lines(rows.iter().map(entity).collect::<Option<_>>()?)
}

fn lines(mut lines: Vec<String>) -> Option<String> {
    let more = lines.len().saturating_sub(NOTES_MAX);
    lines.truncate(NOTES_MAX);
    if more > 0 {
        lines.push(format!("\n… and {}.", counted(more, "more note")));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn entity(entity: &Value) -> Option<String> {
    let name = entity.get("name")?.as_str()?;
    let observations = entity.get("observations")?.as_array()?;
    let said: Vec<&str> = observations.iter().map(Value::as_str).collect::<Option<_>>()?;
    // "Anna's birthday is on 4 March" names its subject.
    let is_whole = |said: &str| said.to_lowercase().contains(&name.to_lowercase());
    let text = escape_markdown(&said.join("; "));
    Some(match said.as_slice() {
        [] => format!("- {}", escape_markdown(name)),
        [only] if is_whole(only) => format!("- {text}"),
        _ => format!("- **{}**: {text}", escape_markdown(name)),
    })
}

fn relation(relation: &Value) -> Option<String> {
    let text = |name: &str| relation.get(name).and_then(Value::as_str);
    let from = text("from")?;
    let to = text("to")?;
    let kind = text("relationType")?;
    Some(format!(
        "- {} {} {}",
        escape_markdown(from),
        label(kind),
        escape_markdown(to)
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_graph_is_a_list_of_notes() {
        let graph = json!({
            "entities": [
                {"name": "Anna's birthday", "entityType": "note", "observations": ["Anna's birthday is on 4 March"]},
                {"name": "Ben", "entityType": "person", "observations": ["plays chess", "lives in Kiel"]},
            ],
            "relations": [{"from": "Ben", "to": "Anna", "relationType": "works_with"}],
        });
        let notes =
            "- Anna's birthday is on 4 March\n- **Ben**: plays chess; lives in Kiel\n- Ben works with Anna";
        assert_eq!(graph.as_object().and_then(describe).as_deref(), Some(notes));
        for other in [
            json!({"issues": [{"name": "a"}]}),
            json!({"entities": [{"id": 1}]}),
        ] {
            assert_eq!(other.as_object().and_then(describe), None, "{other}");
        }
    }
}
