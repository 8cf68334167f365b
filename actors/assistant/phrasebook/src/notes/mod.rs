//! Notes, tasks and expenses. `records` has the forms, and what notes (`memory`) and `tasks` share.

mod expenses;
mod memory;
mod records;
mod tasks;

use serde_json::json;
use troupe_router::responder::ReadCall;

use crate::asking::{Ability, Ask, Outcome, Thing, Unread, abilities};
use records::Action;
pub use records::{FORMS, has_all, listed};

/// A statement of a note, or a task: "Ben: plays chess", "Renew the passport (due 2027-02-01)".
pub struct Text {
    pub text: String,
    /// The task, for `Memo::things`, so that "close it" can follow.
    pub thing: Option<Thing>,
    pub read: ReadCall,
}

/// All notes and tasks, and why some of them are missing.
pub async fn texts(ask: &Ask<'_>) -> (Vec<Text>, Option<Unread>) {
    let notes = records::all(ask, Ability::ReadNotes).await;
    let found = records::all(ask, Ability::SearchNotes).await;
    let tasks = records::all(ask, Ability::ListTasks).await;
    let mut texts = Vec::new();
    for record in notes.iter().chain(&found).chain(&tasks).flatten() {
        for text in record.statements() {
            let thing = record.task();
            let read = record.read.clone();
            texts.push(Text { text, thing, read });
        }
    }
    (texts, notes.err().or(found.err()).or(tasks.err()))
}

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let has_tasks = ask.tools.first(Ability::CreateTask).is_some();
    for found in &FORMS.matching(&ask.sentence) {
        let notes = Ability::ReadNotes;
        let tasks = Ability::ListTasks;
        let read = async |ability| records::all(ask, ability).await;
        let outcome = match found.recipe.does {
            Action::Remind if !has_tasks => read(notes).await.map(|all| memory::remind(ask, found, &all)),
            Action::Remind | Action::AddTask => Ok(tasks::create(ask, found)),
            Action::Remember => read(notes).await.map(|all| memory::remember(ask, found, &all)),
            Action::Forget => read(notes).await.map(|all| memory::forget(ask, found, &all)),
            Action::ShowNotes => read(notes).await.map(|all| memory::show(found, &all)),
            Action::ShowTasks => read(tasks).await.map(|all| tasks::show(ask, found, &all)),
            // Most statements are about no task, so a server that is down is no answer to them.
            Action::Finish => Ok(tasks::finish(ask, found, &read(tasks).await.unwrap_or_default())),
            Action::Spend => expenses::record(ask, found).await,
            Action::Fetch => Ok(fetch(ask, found.text("address")?)),
        };
        if let Some(outcome) = outcome.unwrap_or_else(|unread| Some(unread.into())) {
            return Some(outcome);
        }
    }
    None
}

fn fetch(ask: &Ask<'_>, address: &str) -> Option<Outcome> {
    (address.starts_with("https://") || address.starts_with("http://")).then_some(())?;
    let tool = ask.tools.first(Ability::FetchPage)?;
    let arguments = abilities::arguments(tool, &[(abilities::URL, json!(address))])?;
    let planned = crate::asking::call(tool, arguments, "a web page");
    Some(Outcome::calls(vec![planned]))
}
