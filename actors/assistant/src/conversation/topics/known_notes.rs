//! Notes about something that a memory server has a note about: "remember that my locker code is 4417". Such servers ignore a second note with
//! the same name, so the sentence is added to the first one. A corrected sentence replaces the wrong one.

use std::sync::Arc;

use serde_json::{Value, json};

use super::abilities::{self, Ability, DELETIONS, ENTITIES, ENTITY_NAMES, OBSERVATIONS, Toolbox};
use super::notes;
use super::steps::{self, Step};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;

/// The calls that save a sentence. `wrong` is the sentence that it corrects.
pub(super) async fn saved(
    text: &str,
    wrong: Option<&str>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let entities = notes::note(text)?;
    let save = toolbox.first(Ability::SaveNotes)?;
    let name = entities[0]["name"].as_str().unwrap_or_default().to_owned();
    let steps = match known(&name, &save.server, toolbox, lookup).await {
        Some(known) => added(&known, text, wrong, &save.server, toolbox),
        None => None,
    };
    let mut steps = match steps {
        Some(steps) => steps,
        None => vec![(
            Arc::clone(&save),
            abilities::arguments(&save, &[(ENTITIES, entities)])?,
        )],
    };
    // The wrong sentence may be about something else, and so in another note.
    if let Some(wrong) = wrong
        && let Some(entities) = notes::note(wrong)
        && let Some(wrong_name) = entities[0]["name"].as_str()
        && !wrong_name.eq_ignore_ascii_case(&name)
        && let Some(known) = known(wrong_name, &save.server, toolbox, lookup).await
    {
        steps.extend(removed(&known, wrong, &save.server, toolbox));
    }
    Some(steps::changes(steps, notes::SUBJECT, &lookup.around))
}

/// The note with this name, or the only one with this first name: "Bob Singh" for "Bob".
async fn known(name: &str, server: &str, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Value> {
    let search = toolbox.at(server, Ability::SearchNotes)?;
    let (_, found) = notes::notes(&search, name, lookup).await?;
    let name = name.to_lowercase();
    let known_name = |note: &Value| note["name"].as_str().unwrap_or_default().to_lowercase();
    if let Some(same) = found.iter().find(|note| known_name(note) == name) {
        return Some(same.clone());
    }
    let is_person = |note: &Value| {
        note["entityType"]
            .as_str()
            .is_some_and(|kind| kind.eq_ignore_ascii_case("person"))
    };
    let has_first_name = |note: &Value| known_name(note).split(' ').next() == Some(&name);
    let mut people = found
        .into_iter()
        .filter(|note| is_person(note) && has_first_name(note));
    people.next().filter(|_| people.next().is_none())
}

/// The call that removes a sentence from a note, or the note if it says nothing else.
fn removed(known: &Value, wrong: &str, server: &str, toolbox: &Toolbox) -> Option<Step> {
    let name = known["name"].as_str()?;
    let said = known["observations"].as_array()?;
    if !said.iter().any(|said| said.as_str() == Some(wrong)) {
        return None;
    }
    let (ability, names, value) = match said.len() {
        1 => (Ability::DeleteNotes, ENTITY_NAMES, json!([name])),
        _ => (
            Ability::DeleteObservations,
            DELETIONS,
            json!([{"entityName": name, "observations": [wrong]}]),
        ),
    };
    let delete = toolbox.at(server, ability)?;
    let arguments = abilities::arguments(&delete, &[(names, value)])?;
    Some((delete, arguments))
}

/// The calls that add a sentence to a note, and remove the wrong one.
fn added(
    known: &Value,
    text: &str,
    wrong: Option<&str>,
    server: &str,
    toolbox: &Toolbox,
) -> Option<Vec<Step>> {
    let name = known["name"].as_str()?;
    let add = toolbox.at(server, Ability::AddObservations)?;
    let observations = json!([{"entityName": name, "contents": [text]}]);
    let arguments = abilities::arguments(&add, &[(OBSERVATIONS, observations)])?;
    let mut steps = vec![(add, arguments)];
    let said = known["observations"].as_array();
    let is_said =
        |wrong: &&str| said.is_some_and(|said| said.iter().any(|said| said.as_str() == Some(*wrong)));
    if let Some(wrong) = wrong.filter(is_said)
        && let Some(delete) = toolbox.at(server, Ability::DeleteObservations)
    {
        let deletions = json!([{"entityName": name, "observations": [wrong]}]);
        let arguments = abilities::arguments(&delete, &[(DELETIONS, deletions)])?;
        steps.push((delete, arguments));
    }
    Some(steps)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::router::index::document::{ToolDocument, ToolHints};

    #[test]
    fn a_sentence_is_added_to_its_note_and_replaces_the_wrong_one() {
        let tool = |name: &str, argument: &str| {
            let input_schema = json!({"type": "object", "properties": {argument: {"type": "array"}}, "required": [argument]});
            Arc::new(ToolDocument {
                server: "memory".into(),
                name: name.to_owned(),
                title: None,
                description: String::new(),
                input_schema: input_schema.into(),
                hints: ToolHints::default(),
            })
        };
        let toolbox = Toolbox::of(vec![
            tool("delete_entities", "entityNames"),
            tool("add_observations", "observations"),
            tool("delete_observations", "deletions"),
        ]);
        let note = json!({"name": "locker", "observations": ["the locker is number 12"]});
        let called = |wrong| {
            let steps = added(&note, "the locker is number 21", wrong, "memory", &toolbox).unwrap();
            steps
                .into_iter()
                .map(|(tool, _)| tool.name.clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(called(None), ["add_observations"]);
        assert_eq!(called(Some("the locker is in the hall")), ["add_observations"]);
        assert_eq!(
            called(Some("the locker is number 12")),
            ["add_observations", "delete_observations"]
        );
        let removal = |note: &Value, wrong| {
            let (tool, _) = removed(note, wrong, "memory", &toolbox)?;
            Some(tool.name.clone())
        };
        assert_eq!(
            removal(&note, "the locker is number 12").as_deref(),
            Some("delete_entities")
        );
        assert_eq!(removal(&note, "the locker is red"), None);
        let longer =
            json!({"name": "locker", "observations": ["the locker is number 12", "the locker is red"]});
        assert_eq!(
            removal(&longer, "the locker is red").as_deref(),
            Some("delete_observations")
        );
    }
}
