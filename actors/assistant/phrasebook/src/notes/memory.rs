//! Notes as memory servers keep them: a name with observations.

use serde_json::{Value, json};
use troupe_protocol::text::{escape_markdown, shortened};
use troupe_router::responder::PlannedCall;

use super::records::{FORMS, Found, Record, dated, has_all, listed, prefer, terms};
use super::tasks::errand;
use crate::asking::abilities::{self, DELETIONS, ENTITIES, ENTITY_NAMES, OBSERVATIONS};
use crate::asking::{Ability, Ask, Outcome, call};

const NAME_CHARS_MAX: usize = 60;
const NO_REMINDER: &str = "I can't remind you, because no tool for that is connected here";

/// A call whose only argument is a list with this item.
fn planned(ask: &Ask<'_>, server: &str, ability: Ability, item: Value) -> Option<PlannedCall> {
    let names = [ENTITIES, ENTITY_NAMES, OBSERVATIONS, DELETIONS].concat();
    let tool = ask.tools.at(server, ability)?;
    let arguments = abilities::arguments(tool, &[(&names, Value::Array(vec![item]))])?;
    Some(call(tool, arguments, "notes"))
}

fn without(ask: &Ask<'_>, note: &Record, gone: &[&str]) -> Option<PlannedCall> {
    let deletion = json!({"entityName": note.name(), "observations": gone});
    planned(ask, &note.read.server, Ability::DeleteObservations, deletion)
}

pub fn remember(ask: &Ask<'_>, found: &Found<'_>, notes: &[Record]) -> Option<Outcome> {
    let is_statement = FORMS.longest("no_statement", &found.part("text")?, 0).is_none();
    if !is_statement {
        return None;
    }
    let said = found.text("text")?;
    let text = dated(said, "relative", &ask.sentence.now);
    let mut calls = vec![save(
        ask,
        notes,
        found.text("subject").unwrap_or(said),
        &text,
        "note",
    )?];
    // "No wait, it's 4417" arrives here as the whole sentence, which replaces the one before.
    let typed = ask.with(&ask.turns.last()?.question).sentence;
    let wrong = FORMS.longest("correction", &typed, 0).and(ask.memo.own("note"));
    if let Some(wrong) = wrong.filter(|wrong: &String| *wrong != text) {
        let holders = notes.iter().filter(|note| note.observations().contains(&&*wrong));
        calls.extend(holders.filter_map(|note| without(ask, note, &[&wrong])));
    }
    let outcome = Outcome::calls(calls).told(format!("I saved the note “{}”.", escape_markdown(&text)));
    Some(outcome.noting(|memo| memo.keep("note", &text)))
}

/// A reminder without a server for tasks. A tool for reminders is left to the router.
pub fn remind(ask: &Ask<'_>, found: &Found<'_>, notes: &[Record]) -> Option<Outcome> {
    let mut tools = ask.tools.node.tools().iter();
    let has_tool = tools.any(|tool| tool.name.to_lowercase().contains("remind"));
    if has_tool {
        return None;
    }
    let text = errand(found, &["day", "time"])?;
    let Some(mut planned) = save(ask, notes, found.text("task")?, &text, "reminder") else {
        return Some(Outcome::declined(format!("{NO_REMINDER}.")));
    };
    planned.note = Some(format!("{NO_REMINDER}; this call only saves a note"));
    let told = format!("I saved the note “{}”. {NO_REMINDER}.", escape_markdown(&text));
    Some(Outcome::calls(vec![planned]).told(told))
}

fn save(ask: &Ask<'_>, notes: &[Record], name: &str, text: &str, kind: &str) -> Option<PlannedCall> {
    terms(text).first()?;
    let server = &*ask.tools.first(Ability::SaveNotes)?.server;
    let name = shortened(name, NAME_CHARS_MAX);
    // Servers ignore a second note with the same name.
    let is_known = |note: &Record| note.row["name"] == name && note.read.server == server;
    if notes.iter().any(is_known) {
        let added = json!({"entityName": name, "contents": [text]});
        return planned(ask, server, Ability::AddObservations, added);
    }
    let note = json!({"name": name, "entityType": kind, "observations": [text]});
    planned(ask, server, Ability::SaveNotes, note)
}

pub fn forget(ask: &Ask<'_>, found: &Found<'_>, notes: &[Record]) -> Option<Outcome> {
    let about = found.text("about")?;
    let is_meant = |note: &Record, said: &str| has_all(&format!("{} {said}", note.name()), about);
    let fits = |note: &&Record| {
        note.observations()
            .iter()
            .chain(&[""])
            .any(|said| is_meant(note, said))
    };
    let mut meant: Vec<_> = notes.iter().filter(fits).collect();
    meant.retain(|note| note.row["observations"].is_array());
    // "Anna's birthday" goes before Anna Berg, and both before a note that mentions Anna.
    let owner = |note: &Record| terms(note.name().split(['\'', '’']).next().unwrap_or(""));
    let is_asked = |term: &String| terms(about).contains(term);
    prefer(&mut meant, |note| owner(note).iter().any(is_asked));
    prefer(&mut meant, |note| owner(note).iter().all(is_asked));
    let Some(first) = meant.first().map(|note| owner(note)) else {
        terms(about).first().and(notes.first())?;
        return Some(Outcome::declined("No note has all of these words."));
    };
    if meant.iter().any(|note| owner(note) != first) {
        let names: Vec<_> = meant.iter().map(|note| note.name().to_owned()).collect();
        return Some(Outcome::declined(listed("Several notes fit. Name one:", &names)));
    }
    let deletion = |note: &&Record| {
        let mut gone = note.observations();
        gone.retain(|said| is_meant(note, said));
        let is_emptied = note.row["entityType"] == "note" && gone == note.observations();
        if is_emptied || is_meant(note, "") {
            planned(ask, &note.read.server, Ability::DeleteNotes, json!(note.name()))
        } else {
            without(ask, note, &gone)
        }
    };
    let told = format!(
        "I deleted what your notes said about “{}”.",
        escape_markdown(about)
    );
    Some(Outcome::calls(meant.iter().map(deletion).collect::<Option<_>>()?).told(told))
}

/// All notes, those about something, or the reminders. Without one, files or documents may have the answer.
pub fn show(found: &Found<'_>, notes: &[Record]) -> Option<Outcome> {
    let mut notes = Vec::from_iter(notes);
    let about = found.text("about");
    if found.text("reminders").is_some() {
        prefer(&mut notes, |note| note.row["entityType"] == "reminder");
    }
    let mut lines: Vec<_> = notes.iter().flat_map(|note| note.statements()).collect();
    lines.retain(|line| about.is_none_or(|about| has_all(line, about)));
    let outcome = Outcome::said(listed("Your notes say:", &lines));
    let last = lines.pop()?;
    let outcome = outcome.with_sources([notes.first()?.read.clone()], 1.0);
    Some(outcome.noting(|memo| memo.quote = lines.is_empty().then_some(last)))
}
