//! The forms of this subject, and what notes and tasks share.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::ReadCall;
use troupe_words::{analysis, letters};

use crate::asking::abilities::{QUERY, STATE, TASK, TITLE};
use crate::asking::{Ability, Ask, Thing, ThingKind, Unread};
use crate::english::moment;
use crate::matcher::{self, Forms, Sentence};

const LINES_MAX: usize = 50;
pub const DONE: &[&str] = &["completed", "done", "finished", "closed", "is_completed"];
pub const DUE: &[&str] = &["due_date", "dueDate", "due", "deadline", "due_on", "date"];

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/notes.toml")));
pub type Found<'a> = matcher::Found<'a, Recipe>;

#[derive(Deserialize)]
pub struct Recipe {
    pub does: Action,
}

#[derive(Clone, Copy, Deserialize)]
pub enum Action {
    Remember,
    Forget,
    ShowNotes,
    Remind,
    AddTask,
    ShowTasks,
    Finish,
    Spend,
    Fetch,
}

/// A note, a relation between notes, or a task.
pub struct Record {
    pub row: Value,
    pub read: ReadCall,
}

impl Record {
    pub fn member(&self, names: &[&str]) -> Option<&str> {
        let mut texts = names.iter().filter_map(|name| self.row[*name].as_str());
        texts.find(|text| !text.is_empty())
    }

    pub fn name(&self) -> &str {
        self.member(TITLE).or(self.member(&["from"])).unwrap_or("")
    }

    pub fn observations(&self) -> Vec<&str> {
        let said = self.row["observations"].as_array().into_iter().flatten();
        said.filter_map(Value::as_str).collect()
    }

    pub fn is_done(&self) -> bool {
        let state = self.member(STATE).unwrap_or("").to_lowercase();
        DONE.iter().any(|name| self.row[*name] == true || state == *name)
    }

    pub fn task(&self) -> Option<Thing> {
        Some(Thing {
            kind: ThingKind::Task,
            name: self.name().to_owned(),
            server: self.read.server.clone(),
            id: TASK.iter().find_map(|name| self.row.get(*name))?.to_string(),
        })
    }

    /// What it says, each time with its subject.
    pub fn statements(&self) -> Vec<String> {
        let name = self.name();
        let mut said = self.observations();
        let rest = ["relationType", "to", "content", "description"].map(|name| self.member(&[name]));
        let rest = rest.into_iter().flatten().collect::<Vec<_>>().join(" ");
        said.extend(said.is_empty().then_some(rest.as_str()));
        let due = self.member(DUE).map(|due| format!(" (due {due})"));
        let end = due.unwrap_or_default() + if self.is_done() { " (done)" } else { "" };
        let named = |said: &str| match said {
            "" => format!("{name}{end}"),
            _ if said.contains(name) => format!("{said}{end}"),
            _ => format!("{name}: {said}{end}"),
        };
        said.into_iter().map(named).collect()
    }
}

/// What the servers list with a tool of this ability. Each line of a plain text counts as a record.
pub async fn all(ask: &Ask<'_>, ability: Ability) -> Result<Vec<Record>, Unread> {
    let mut tools = ask.tools.all(ability);
    let mut records = Vec::new();
    tools.dedup_by_key(|tool| tool.server.clone());
    // Only a server that cannot list its notes searches for the message.
    let query = (ability == Ability::SearchNotes).then(|| (QUERY, json!(ask.sentence.whole())));
    tools.retain(|tool| query.is_none() || ask.tools.at(&tool.server, Ability::ReadNotes).is_none());
    for tool in tools {
        let read = ask.tools.read(tool, query.as_slice()).await?;
        let lists: Vec<Value> = match read.value() {
            Some(Value::Object(row)) if row.contains_key("id") => vec![json!([row])],
            Some(Value::Object(lists)) if lists.values().any(Value::is_array) => {
                lists.into_values().collect()
            }
            Some(Value::Array(rows)) => vec![rows.into()],
            _ => read.text().lines().map(|line| json!([line])).collect(),
        };
        for row in lists.iter().filter_map(Value::as_array).flatten() {
            let row = row.as_str().map_or(row.clone(), |text| json!({"text": text}));
            let read = read.clone();
            records.extend(Some(Record { row, read }).filter(|record| !record.name().is_empty()));
        }
    }
    Ok(records)
}

pub fn terms(text: &str) -> Vec<String> {
    analysis::terms(&letters::without_accents(text))
}

/// Whether a text has all words that carry meaning in `wanted`, and there are some.
pub fn has_all(text: &str, wanted: &str) -> bool {
    let known = terms(text);
    let wanted = terms(wanted);
    !wanted.is_empty() && wanted.iter().all(|term| known.contains(term))
}

/// Keeps only the items that pass a test, if there are any.
pub fn prefer<T>(items: &mut Vec<T>, test: impl Fn(&T) -> bool) {
    let is_any = items.iter().any(&test);
    items.retain(|item| !is_any || test(item));
}

pub fn listed(heading: &str, lines: &[String]) -> String {
    let item = |line: &String| format!("\n- {}", escape_markdown(line));
    let shown: String = lines.iter().take(LINES_MAX).map(item).collect();
    match lines.len().saturating_sub(LINES_MAX) {
        0 => format!("{heading}\n{shown}"),
        more => format!("{heading}\n{shown}\n\n… and {more} more."),
    }
}

/// A text that is read on other days: the days that match a rule get their dates.
pub fn dated(text: &str, rule: &str, now: &jiff::ZonedDateTime) -> String {
    let mut dated = text.to_owned();
    for day in moment::moments(text, now).iter().rev() {
        if day.period.is_none() && FORMS.is(rule, &Sentence::exact(&text[day.span.clone()], now)) {
            dated.insert_str(day.span.end, &day.at.strftime(" (%-d %B %Y)").to_string());
        }
    }
    dated
}
