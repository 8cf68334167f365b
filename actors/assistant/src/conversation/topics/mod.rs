//! Notes, files, databases, repositories and tasks: what people ask about by its name, not by the name of a tool. Tools that only look are
//! called ahead to see whether they have an answer; everything else is planned as usual, with the approval that it needs.
//!
//! # Layout
//! - [`abilities`]: the shapes of common tools
//! - [`question`]: the words that say what a message is about; [`likeness`]: other words for the same
//! - [`shown`]: what the conversation has shown; [`continuation`], [`antecedents`] and [`other_values`]: messages that leave out what was said
//!   before; [`shown_values`] and [`shown_totals`]: questions for a value or the total of the last answer;
//!   [`rewording`]: everyday wordings, also in [`recorded_facts`]; [`document_follow_ups`]: what goes on from documents, with [`document_rows`]
//!   and [`counted_rows`]; [`elliptical_questions`]: questions that leave out what the question to documents before them said
//! - [`notes`] with [`known_notes`], [`told_notes`], [`stated_facts`] and [`reminders`], [`repository`] with [`repository_names`], [`commits`], [`committing`] and [`history`],
//!   [`tasks`] with [`task_list`] and [`done_statements`], [`pages`]: the subjects
//! - [`working_directories`]: repositories and folders that hold for a conversation
//! - [`files`] with [`file_details`], [`file_extremes`], [`file_names`], [`file_texts`], [`file_types`], [`sheets`], [`spending`], [`list_sums`] and [`paths`]
//! - [`guides`]: texts in which people look things up: instructions, opening hours, what is allowed
//! - [`lines`]: the lines that answer a question by its words; [`judged`]: by what they mean; [`dated_lines`]: by their date; [`quotes`]: how they are shown;
//!   [`typing_errors`]: words of questions in the spelling of the texts
//! - [`tables`]: databases; [`table_names`] and [`table_wording`]: questions in their words; [`things`] and [`belongings`]: questions that name no table;
//!   [`joins`]: questions for several tables; [`select`] and [`insert`]: SQL statements, made of [`columns`] and [`conditions`] with
//!   [`condition_words`]; [`counts`]: numbers of rows in words; [`named_keys`]: rows with names instead of keys
//! - [`whole_tables`]: databases and CSV files, asked as the tables of documents are
//! - [`new_rows`]: rows that are added to a database; [`row_changes`]: rows that are changed or deleted; [`moved_rows`]: rows with a new date;
//!   [`row_states`]: rows that are named by what other tables say of them; [`stock_changes`]: numbers in stock, also in files
//! - [`additions`]: lines that are added to a file; [`list_edits`]: items that are added to a list or taken off; [`list_changes`]: items that are
//!   replaced; [`membership`]: whether a list has an item; [`file_values`]: values that are changed; [`new_files`]: files in a folder that is named
//! - [`settings_files`]: the values in JSON, YAML, TOML and INI files; [`setting_changes`]: changes of one value
//! - [`event_times`]: questions that no clock answers; [`time_left`]: the time until the date of an answer; [`meant_date`]: which date that is;
//!   [`date_follow_ups`]: questions about it; [`measures`]: lengths of time, weights and volumes
//! - [`entries`]: tools that keep a record, such as expenses; [`expenses`]: files that do
//! - [`made_changes`]: what a call has changed, in one sentence; [`overwriting`]: calls that replace the text of a file
//! - [`references`]: messages that refer to the last results; [`shown_rows`]: to the last rows
//! - [`about`]: all that is known of a person or a thing; [`sql_questions`]: questions for which a tool wants SQL
//! - [`sources`]: the calls behind answers that quote files and tables; [`search_confidence`]: how far such answers can be trusted
//! - [`steps`]: calls and forms; [`subjects`]: what their tools are for; [`unable`]: what to say when nothing fits;
//!   [`unread_sources`]: questions about what could not be read
//! - [`standing`]: how the routing stands; [`priorities`]: the order in which subjects are considered

mod abilities;
mod about;
mod additions;
mod antecedents;
mod belongings;
mod columns;
mod commits;
mod committing;
mod condition_words;
mod conditions;
mod continuation;
mod counted_rows;
mod counts;
mod date_follow_ups;
mod dated_lines;
mod document_follow_ups;
mod document_rows;
mod done_statements;
mod elliptical_questions;
mod entries;
mod event_times;
mod expenses;
mod file_details;
mod file_extremes;
mod file_names;
mod file_texts;
mod file_types;
mod file_values;
mod files;
mod guides;
mod history;
mod insert;
mod joins;
mod judged;
mod known_notes;
mod likeness;
mod lines;
mod list_changes;
mod list_edits;
mod list_sums;
mod made_changes;
mod meant_date;
mod measures;
mod membership;
mod moved_rows;
mod named_keys;
mod new_files;
mod new_rows;
mod notes;
mod other_values;
pub(super) mod overwriting;
mod pages;
mod paths;
mod priorities;
mod question;
mod quotes;
mod recorded_facts;
mod references;
mod reminders;
mod repository;
mod repository_names;
mod rewording;
mod row_changes;
mod row_states;
mod search_confidence;
mod select;
mod setting_changes;
mod settings_files;
mod sheets;
mod shown;
mod shown_rows;
mod shown_totals;
mod shown_values;
mod sources;
mod spending;
mod sql_questions;
mod standing;
mod stated_facts;
mod steps;
mod stock_changes;
mod subjects;
mod table_names;
mod table_wording;
mod tables;
mod task_list;
mod tasks;
mod things;
mod time_left;
mod told_notes;
mod typing_errors;
mod unable;
mod unread_sources;
mod whole_tables;
mod working_directories;

use jiff::Zoned;

use super::ahead::Lookup;
use super::state::{FillTask, PlannedCall, Routed};
use crate::router::wording::request;
use abilities::{PATH, REPOSITORY, SOURCE, TARGET, Toolbox};
pub(super) use continuation::is_for_topics;
pub(super) use document_follow_ups::FollowUp;
pub(super) use elliptical_questions::is_incomplete;
pub(super) use event_times::without_clock;
pub(super) use judged::with_picked;
pub(super) use made_changes::told as told_change;
use question::Question;
pub(super) use shown::{Shown, quotes_files};
pub(super) use shown_values::{asked_value, price_of_several};
pub(super) use sources::with_sources;
pub(super) use subjects::{example, purpose};
pub(super) use unread_sources::follow_up as about_unread_source;
pub(super) use working_directories::{confirmed as confirmed_directory, named as named_directory};

/// The message with what it leaves out, or in the form that is understood; nothing if it stands for itself.
pub(super) fn completed(message: &str, shown: &Shown) -> Option<String> {
    let completed = additions::as_new_file(message).or_else(|| continuation::completed(message, shown));
    rewording::reworded(completed.as_deref().unwrap_or(message), &Zoned::now()).or(completed)
}

/// Whether it is a statement with a question mark, which changes nothing: "Ada lives in Bergen now, right?"
fn only_asks(question: &Question<'_>) -> bool {
    question.is_asked && !request::is_request(question.text) && !list_edits::asks_for_change(question)
}

/// What the tools of a subject know about a question.
enum Finding {
    /// There is no such tool, or it cannot be read.
    Unavailable,
    Nothing,
    Found(Box<Routed>),
}

/// What a message leads to that refers to the last results, asks for a commit, edits a list, adds a line to a file, compares all files or
/// searches their texts; nothing if it does none of this.
pub(super) async fn referred(message: &str, shown: &Shown, lookup: &mut Lookup<'_>) -> Option<Routed> {
    let question = Question::read(message);
    let has_shown =
        shown.file.is_some() || shown.items.is_some() || shown.commit.is_some() || shown.rows.is_some();
    let adds_line = additions::is_wished(&question);
    // A document may be an uploaded one.
    let names_documents = question
        .words
        .iter()
        .any(|word| word.text.starts_with("document"));
    let compares_files = !names_documents && file_extremes::is_asked(&question);
    let searches_texts = file_texts::is_asked(&question);
    let asks_for_figures = sheets::is_asked(&question);
    let creates_file = new_files::is_wished(&question);
    let edits_list = !adds_line && !creates_file && list_edits::is_wished(&question);
    let asks_for_item = membership::is_asked(&question);
    let changes_list = !creates_file && !only_asks(&question) && list_changes::is_wished(&question);
    let asks_for_commit = repository::asks_for_commit(&question);
    let is_concerned = has_shown
        || asks_for_commit
        || adds_line
        || creates_file
        || edits_list
        || asks_for_item
        || changes_list
        || compares_files
        || searches_texts
        || asks_for_figures;
    let about_same = || {
        let lines = references::about_same(&question, shown)?;
        Some(Routed::Said(format!("From the last result:\n\n{lines}")))
    };
    let chooses_listed = tables::chooses_among(&question) && whole_tables::listed_rows::are_listed(shown);
    if !is_concerned && !chooses_listed {
        return about_same();
    }
    let toolbox = Toolbox::of(lookup.around.router.tools(lookup.around.principal));
    if chooses_listed
        && let Some(found) = whole_tables::listed_rows::answer(&question, shown, &toolbox, lookup).await
    {
        return Some(found);
    }
    if asks_for_commit && let Some(found) = repository::answer(&question, shown, &toolbox, lookup).await {
        return Some(found);
    }
    if creates_file {
        return new_files::answer(&question, shown, &toolbox, lookup).await;
    }
    if compares_files && let Some(found) = file_extremes::answer(&question, &toolbox, lookup).await {
        return Some(found);
    }
    if asks_for_figures && let Some(found) = sheets::answer(&question, shown, &toolbox, lookup).await {
        return Some(found);
    }
    if searches_texts && let Some(found) = file_texts::answer(&question, &toolbox, lookup).await {
        return Some(found);
    }
    if asks_for_item && let Some(found) = membership::answer(&question, shown, &toolbox, lookup).await {
        return Some(found);
    }
    if changes_list && let Some(edit) = list_changes::answer(&question, shown, &toolbox, lookup).await {
        return Some(edit);
    }
    if edits_list && let Some(edit) = list_edits::answer(&question, shown, &toolbox, lookup).await {
        return Some(edit);
    }
    match adds_line {
        true => additions::answer(&question, shown, &toolbox, lookup).await,
        false => references::answer(&question, shown, &toolbox, lookup)
            .await
            .or_else(about_same),
    }
}

/// The routing of a message with the files, folders and repositories that it means.
pub(super) async fn located(routed: Routed, message: &str, shown: &Shown, lookup: &mut Lookup<'_>) -> Routed {
    let has_path = |call: &PlannedCall| {
        let arguments = &call.route.arguments;
        let mut names = PATH.iter().chain(SOURCE);
        names.any(|name| arguments.get(*name).is_some())
    };
    let is_concerned = match &routed {
        Routed::Calls(calls) => calls.iter().any(has_path),
        Routed::Missing { names, .. } => {
            let mut located = REPOSITORY.iter().chain(SOURCE).chain(TARGET);
            located.any(|name| names.iter().any(|missing| missing == name))
        }
        _ => false,
    };
    if !is_concerned {
        return routed;
    }
    let toolbox = Toolbox::of(lookup.around.router.tools(lookup.around.principal));
    paths::located(routed, message, shown, &toolbox, lookup).await
}

/// What a question about a repository leads to, now that a reply has named the repository: a commit of changes that are not staged takes more than
/// the call that lacked it. Nothing if the call stands.
pub(super) async fn in_repository(task: &FillTask, shown: &Shown, lookup: &mut Lookup<'_>) -> Option<Routed> {
    let is_repository = |name: &String| REPOSITORY.contains(&name.as_str());
    if task.missing.is_empty() || !task.missing.iter().all(is_repository) {
        return None;
    }
    let toolbox = Toolbox::of(lookup.around.router.tools(lookup.around.principal));
    repository::answer(&Question::read(&task.question), shown, &toolbox, lookup).await
}

/// What a message leads to that is about one of the subjects; nothing if the routing stands.
pub(super) async fn answer(
    message: &str,
    routed: &Routed,
    shown: &Shown,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let question = Question::read(message);
    let now = Zoned::now();
    let found = priorities::of_subjects(&question, routed, shown, lookup).await;
    if let Some(told) = time_left::told(found.as_ref(), &question, &now, lookup).await {
        return Some(told);
    }
    // "How long till the concert?" may find how long its break is.
    if let Some(asked) = time_left::date_question(&question)
        && !matches!(&found, Some(Routed::Calls(_) | Routed::Missing { .. }))
    {
        let asked = Question::read(&asked);
        let dated = priorities::of_subjects(&asked, routed, shown, lookup).await;
        if let Some(told) = time_left::told(dated.as_ref(), &question, &now, lookup).await {
            return Some(told);
        }
    }
    Some(time_left::with_time(found?, &question, &now))
}

/// An answer that says why there is none.
fn declined(text: String) -> Routed {
    Routed::Explained {
        text,
        route: None,
        offered: Vec::new(),
    }
}
