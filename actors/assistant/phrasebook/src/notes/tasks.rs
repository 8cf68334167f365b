//! Tasks on a server that keeps them.

use serde_json::json;
use troupe_protocol::text::escape_markdown;
use troupe_words::{analysis, thesaurus};

use super::records::{DONE, DUE, FORMS, Found, Record, dated, has_all, listed, terms};
use crate::asking::abilities::{STATE, TASK, TITLE, arguments};
use crate::asking::{Ability, Ask, Outcome, Thing, ThingKind, call};

/// What is to be done, with the words of these slots.
pub fn errand(found: &Found<'_>, slots: &[&str]) -> Option<String> {
    let task = found.part("task")?;
    // In "prepare for Christmas", the day belongs to the task.
    let is_cut = found.text("day").is_some() && FORMS.is("unfinished", &task);
    let mut words = vec![dated(found.text("task")?, "relative", &task.now)];
    let when = slots.iter().filter_map(|slot| found.text(slot));
    words.extend(when.map(|when| dated(when, "coming", &task.now)));
    (!is_cut && !terms(task.whole()).is_empty()).then(|| words.join(" "))
}

pub fn create(ask: &Ask<'_>, found: &Found<'_>) -> Option<Outcome> {
    let tool = ask.tools.first(Ability::CreateTask)?;
    let whole = errand(found, &["day", "time"])?;
    let short = errand(found, &["time"])?;
    // A day that the tool does not take stays in the title.
    let is_day = found.part("day").is_some_and(|day| !FORMS.is("soon", &day));
    let due = if is_day { found.value("day") } else { None };
    let with_due = due.and_then(|due| arguments(tool, &[(TITLE, json!(short)), (DUE, json!(due))]));
    let name = if with_due.is_some() { short } else { whole.clone() };
    let values = with_due.or_else(|| arguments(tool, &[(TITLE, json!(whole))]))?;
    let thing = Thing {
        kind: ThingKind::Task,
        name,
        server: tool.server.to_string(),
        id: String::new(),
    };
    let told = format!("I created the task “{}”.", escape_markdown(&whole));
    let outcome = Outcome::calls(vec![call(tool, values, "tasks")]).told(told);
    let day = found.value("day").and_then(|day| day.parse().ok());
    Some(outcome.noting(|memo| (memo.things, memo.date) = (vec![thing], day)))
}

pub fn show(ask: &Ask<'_>, found: &Found<'_>, tasks: &[Record]) -> Option<Outcome> {
    ask.tools.first(Ability::ListTasks)?;
    if found.text("shown").is_some() {
        ask.memo.thing(ThingKind::Task, Some("1"))?;
    }
    let mut tasks = Vec::from_iter(tasks);
    tasks.retain(|task| !task.is_done() || found.text("open").is_none());
    let heading = tasks.first().map_or("No task is open.", |_| "Your tasks:");
    Some(with_list(heading, &tasks, Outcome::said))
}

fn with_list(heading: &str, tasks: &[&Record], outcome: fn(String) -> Outcome) -> Outcome {
    let lines: Vec<_> = tasks.iter().flat_map(|task| task.statements()).collect();
    let source = tasks.first().map(|task| task.read.clone());
    let outcome = outcome(listed(heading, &lines)).with_sources(source, 1.0);
    outcome.noting(|memo| memo.things = tasks.iter().filter_map(|task| task.task()).collect())
}

/// Whether the verb of a statement says that a task is done: "rang" for "Call the plumber".
fn is_done_by(title: &str, found: &Found<'_>) -> bool {
    let stem = |word: &str| analysis::stems(&word.to_lowercase()).pop().unwrap_or_default().1;
    let own = stem(title.split(' ').next().unwrap_or(""));
    let is_past = |verb: &str| {
        if stem(verb) == own {
            verb.ends_with("ed") && !verb.ends_with("eed")
        } else {
            thesaurus::are_forms(&stem(verb), &own)
        }
    };
    let is_meant = |verbs: &str| verbs.split(' ').any(|verb| stem(verb) == own);
    found.value("deed").is_none_or(is_meant) && found.text("verb").is_none_or(is_past)
}

/// Completes the only open task that accounts for all words, or that was shown.
pub fn finish(ask: &Ask<'_>, found: &Found<'_>, tasks: &[Record]) -> Option<Outcome> {
    let shown = ask.memo.thing(ThingKind::Task, found.value("place"));
    let is_question = found.text("deed").or(found.text("verb")).is_some() && ask.sentence.text.contains('?');
    let is_meant = |task: &&Record| match (found.text("about"), shown) {
        (Some(about), _) => has_all(task.name(), about) && is_done_by(task.name(), found) && !is_question,
        (None, Some(new)) if new.id.is_empty() => new.name == task.name(),
        (None, _) => shown.is_some() && shown == task.task().as_ref(),
    };
    let open = tasks.iter().filter(|task| !task.is_done());
    let meant: Vec<_> = open.filter(is_meant).collect();
    let task = meant.first()?;
    if meant.len() > 1 {
        let question = "Several tasks fit. Name one, as in “close the first one”:";
        return Some(with_list(question, &meant, Outcome::question));
    }
    let id = (TASK, task.task()?.id.parse().ok()?);
    let at = |ability| ask.tools.at(&task.read.server, ability);
    let (tool, values) = match at(Ability::FinishTask) {
        Some(tool) => (tool, arguments(tool, &[id])?),
        None => {
            // The schema accepts one of these states.
            let tool = at(Ability::UpdateTask)?;
            let states = DONE.iter().map(|state| json!(state));
            let mut states = states.chain([json!(true)]);
            let values = states.find_map(|state| arguments(tool, &[id.clone(), (STATE, state)]));
            (tool, values?)
        }
    };
    let mut planned = call(tool, values, "tasks");
    let title = escape_markdown(task.name());
    planned.note = Some(format!("this call completes the task “{title}”"));
    Some(Outcome::calls(vec![planned]).told(format!("I completed the task “{title}”.")))
}
