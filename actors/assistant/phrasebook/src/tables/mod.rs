//! The one translator from questions about rows to SQL, for documents, databases and CSV files.
//!
//! # Layout
//! Each uses only those before it.
//! - [`schema`]: sources, tables and their names; [`conditions`]: the rows that words select; [`answers`]: results in words
//! - [`figures`]: lists, counts, sums and extremes; `recipes`: questions about special kinds of tables
//! - `documents`, [`sources`]: where tables are
//! - here: which table answers

pub mod answers;
pub mod conditions;
mod documents;
pub mod figures;
mod recipes;
pub mod schema;
pub mod sources;

use troupe_documents::naming::{NamedFiles, ask_which};
use troupe_protocol::document::{DocumentId, has_document_extension};
use troupe_protocol::text::escape_markdown;
use troupe_words::thesaurus;

pub use answers::CITED;
use answers::{Attempt, Finding, Last, SUBJECT};
use conditions::Hints;
use schema::names::{self, FORMS};
use schema::{Miss, Table};

use crate::asking::{Ask, Outcome};
use crate::english;
use crate::files::named;

/// Longest question, in words.
const WORDS_MAX: usize = 40;
/// Tables that are surveyed for one question.
const TABLES_MAX: usize = 24;

pub async fn answer(ask: &Ask<'_>, named: &NamedFiles) -> Option<Outcome> {
    let last: Option<Last> = ask.memo.own(SUBJECT);
    if let Some(last) = last
        && FORMS.longest("follow_up", &ask.sentence, 0).is_some()
        && document_names(ask).is_empty()
    {
        return follow_up(ask, last).await;
    }
    if !(1..=WORDS_MAX).contains(&ask.sentence.words.len()) {
        return None;
    }
    if named.has_sources() {
        let (tables, unread) = of_named(ask, named).await;
        return among(ask, tables, None).await.or(unread);
    }
    // A list of files may have a row about a file that the person lacks.
    let cell = named.unresolved.as_deref();
    if !ask.attachments().is_empty() {
        let outcome = among(ask, attached(ask).await, cell).await;
        if outcome.is_some() || ask.has_new_attachments() {
            return outcome;
        }
    }
    let (tables, unread) = elsewhere(ask).await;
    let outcome = among(ask, tables, cell).await;
    let needs_table = cell.is_none() && asks_for_figure(ask);
    outcome.or(if needs_table { unread } else { None })
}

fn document_names<'a>(ask: &'a Ask<'_>) -> Vec<&'a str> {
    let words = named::file_words(&ask.sentence, &(0..0))
        .into_iter()
        .map(|found| found.word);
    words.filter(|word| has_document_extension(word)).collect()
}

/// The same for the tables of these documents alone. It must not call `search_documents`, which calls this.
pub async fn in_documents(ask: &Ask<'_>, documents: &[DocumentId]) -> Option<Outcome> {
    let ids: Vec<String> = documents.iter().map(ToString::to_string).collect();
    if ids.is_empty() || ask.sentence.words.len() > WORDS_MAX {
        return None;
    }
    let mut tables = documents::tables(ask, &ids, TABLES_MAX).await.ok()?;
    let wanted = document_names(ask);
    tables.retain(|table| wanted.iter().all(|name| names::has(&table.origin, name)));
    among(ask, tables, None).await
}

async fn attached<'a>(ask: &Ask<'a>) -> Vec<Table<'a>> {
    of_documents(ask, &ask.attached_ids()).await
}

/// The tables of the named documents and files, and the answer for a file that cannot be read.
async fn of_named<'a>(ask: &Ask<'a>, named: &NamedFiles) -> (Vec<Table<'a>>, Option<Outcome>) {
    let mut tables = of_documents(ask, &named.documents).await;
    if !named.paths.is_empty() {
        let asked = sources::words::Asked::of(ask.sentence.whole());
        match sources::sheets::tables(ask.tools, &asked, &named.paths, 0).await {
            Ok(found) => tables.extend(found),
            Err(unread) => return (Vec::new(), Some(unread.into())),
        }
    }
    // The folders of a full path need a place, too.
    if let [name] = named.names.as_slice() {
        for table in tables.iter_mut().filter(|table| !names::has(&table.title, name)) {
            table.title += &format!(" {name}");
        }
    }
    (tables, None)
}

/// The search of the texts reports a document that cannot be read.
async fn of_documents<'a>(ask: &Ask<'a>, ids: &[String]) -> Vec<Table<'a>> {
    if ids.is_empty() {
        return Vec::new();
    }
    let mut tables = documents::tables(ask, ids, TABLES_MAX).await.unwrap_or_default();
    if let [only] = tables.as_mut_slice() {
        only.is_alone = true;
    }
    tables
}

/// The tables on servers and, unless the chat has attachments, in documents; and the answer for a source that cannot be read.
async fn elsewhere<'a>(ask: &'a Ask<'a>) -> (Vec<Table<'a>>, Option<Outcome>) {
    let mut tables = Vec::new();
    let mut unread = None;
    let mut sources = vec![Box::pin(sources::tables(ask)).await];
    if ask.attachments().is_empty() {
        sources.push(documents::tables(ask, &[], TABLES_MAX).await);
    }
    for found in sources {
        match found {
            Ok(found) => tables.extend(found),
            Err(error) => unread = Some(error.into()),
        }
    }
    (tables, unread)
}

fn asks_for_figure(ask: &Ask<'_>) -> bool {
    let mut tags = (0..ask.sentence.words.len()).filter_map(|at| FORMS.entry("word", &ask.sentence, at));
    tags.any(|(tag, _)| {
        matches!(
            tag,
            "count" | "sum" | "avg" | "median" | "max" | "min" | "most" | "least"
        )
    })
}

/// The answer of the table that fits best, among those that have this `cell`.
async fn among(ask: &Ask<'_>, mut tables: Vec<Table<'_>>, cell: Option<&str>) -> Option<Outcome> {
    tables.sort_by_key(|table| !table.is_named);
    tables.truncate(TABLES_MAX);
    let mut found = Vec::new();
    let mut refusal = None;
    for table in &mut tables {
        if let Err(unread) = table.survey(&ask.sentence).await {
            refusal = refusal.or((table.is_named || table.is_alone).then(|| unread.into()));
            table.columns.clear();
        }
    }
    tables.retain(|table| !table.columns.is_empty());
    if let Some(cell) = cell {
        let is_cell = |value: &String| value.eq_ignore_ascii_case(cell);
        tables.retain(|table| {
            table
                .visible()
                .any(|(_, column)| column.values.iter().any(is_cell))
        });
    }
    for table in &tables {
        match Box::pin(in_any_words(ask, table, &tables)).await {
            Ok(finding) => found.push((table, finding.or_withheld())),
            Err(Miss::Unfit) => {}
            Err(Miss::Unread(unread)) => refusal = Some(unread.into()),
            Err(Miss::Unclear(reason)) => {
                let text = format!(
                    "I computed nothing from {}. {reason}",
                    escape_markdown(&table.origin)
                );
                refusal = refusal.or(Some(Outcome::declined(text)));
            }
        }
    }
    // Of equal tables, a source lists the simplest first.
    found.sort_by_key(|(_, finding)| -finding.fit);
    let Some(((table, best), others)) = found.split_first() else {
        let named = tables.iter().find(|table| table.is_named && asks_for_figure(ask));
        // A row of a spreadsheet without stock does not say what is left.
        let lacks_column = ask.has_new_attachments() && !recipes::implied(&ask.sentence).is_empty();
        let sheet = |table: &&Table<'_>| lacks_column && is_only_sheet(table);
        let named = named.or(tables.iter().find(sheet));
        let too_hard = |table: &Table<'_>| {
            let origin = escape_markdown(&table.origin);
            let offer = offer(table);
            format!(
                "This question about {origin} is too hard for me: I did not understand all of its words. {offer}"
            )
        };
        return refusal.or(named.map(|table| Outcome::declined(too_hard(table))));
    };
    let is_rival = |(other, finding): &&(&Table<'_>, Finding)| {
        let is_other =
            other.origin != table.origin || (!table.document.is_empty() && other.from != table.from);
        finding.fit == best.fit && is_other && finding.text != best.text
    };
    let rivals = others.iter().filter(is_rival).map(|(other, _)| *other);
    let fitting: Vec<&Table<'_>> = [*table].into_iter().chain(rivals).collect();
    if fitting.len() > 1 {
        let name = |one: &&Table<'_>| match one.visible().next() {
            Some((_, first)) if fitting.iter().filter(|other| other.origin == one.origin).count() > 1 => {
                format!("{} in {}", first.name, one.origin)
            }
            _ => one.origin.clone(),
        };
        let names: Vec<String> = fitting.iter().map(name).collect();
        return Some(Outcome::declined(ask_which("the question", &names)));
    }
    Some(remembered(best.clone(), ask.sentence.whole()).cited(table))
}

fn is_only_sheet(table: &Table<'_>) -> bool {
    let mut formats = names::list("format").into_iter();
    table.is_alone && formats.any(|end| names::has(&table.title, end))
}

/// What can be asked about a table.
fn offer(table: &Table<'_>) -> String {
    let columns = table.visible().take(answers::COLUMNS_MAX);
    let columns: Vec<String> = columns.map(|(_, column)| column.said()).collect();
    let figures = "a sum, an average, a count, or the largest or smallest value";
    format!("To get {figures}, name a column: {}.", columns.join(", "))
}

/// The same for the attached spreadsheet, if there is one.
pub async fn offer_for_attachment(ask: &Ask<'_>) -> Option<String> {
    let tables = attached(ask).await;
    tables.first().filter(|table| is_only_sheet(table)).map(offer)
}

fn remembered(mut finding: Finding, question: &str) -> Finding {
    if let Some(last) = finding.memo.own::<Last>(SUBJECT) {
        finding.memo.keep(
            SUBJECT,
            &Last {
                question: question.to_owned(),
                ..last
            },
        );
    }
    finding
}

/// Tries the question as it is, and then with the table's own words for synonyms and misspelled names.
async fn in_any_words(ask: &Ask<'_>, table: &Table<'_>, tables: &[Table<'_>]) -> Attempt {
    let question = ask.sentence.whole();
    let plain = attempt(ask, table, tables).await;
    if !matches!(plain, Err(Miss::Unfit)) {
        return plain;
    }
    let values = || {
        table
            .visible()
            .flat_map(|(_, column)| &column.values)
            .map(String::as_str)
    };
    let unknown: Vec<_> = english::names::in_question(question);
    let respelled = english::names::respelled(question, &unknown, values());
    let text = respelled
        .as_ref()
        .map_or(question, |respelled| &respelled.question);
    let translated = thesaurus::translated(text, &names::vocabulary(table));
    let mut texts = vec![text, &translated];
    texts.dedup();
    for word in names::list("exact") {
        texts.retain(|text| names::has(text, word) || !names::has(question, word));
    }
    for text in texts.into_iter().filter(|text| *text != question) {
        if let Ok(mut finding) = attempt(&ask.with(text), table, tables).await {
            finding.text.extend(
                respelled
                    .iter()
                    .flat_map(|respelled| &respelled.note)
                    .map(|note| format!("\n\n{}", escape_markdown(note))),
            );
            finding.fit -= 2;
            return Ok(finding);
        }
    }
    plain
}

async fn attempt(ask: &Ask<'_>, table: &Table<'_>, tables: &[Table<'_>]) -> Attempt {
    let attempt = Box::pin(recipes::answer(ask, table, tables)).await;
    let sentence = &ask.sentence;
    if !matches!(attempt, Err(Miss::Unfit)) {
        return attempt;
    }
    // What needs a recipe without "not" needs one with it: "not overdue" is not "paid".
    let length = sentence.words.len();
    for at in 0..length {
        if let Some(("not", end)) = FORMS.entry("word", sentence, at)
            && let rest = ask.with(&[sentence.written(0..at), sentence.written(end..length)].join(" "))
            && Box::pin(recipes::answer(&rest, table, tables)).await.is_ok()
        {
            return Err(Miss::Unclear("I cannot apply the negation.".to_owned()));
        }
    }
    Box::pin(figures::answer(table, sentence, &Hints::default())).await
}

/// A question about the rows of the last answer.
async fn follow_up(ask: &Ask<'_>, last: Last) -> Option<Outcome> {
    let before = ask.with(&last.question);
    let is_it = |table: &Table<'_>| table.origin == last.origin;
    let mut tables: Vec<Table<'_>> = attached(&before).await;
    tables.extend(of_named(&before, &named::resolve(&before, 0..0).await).await.0);
    if !tables.iter().any(is_it) {
        let unread;
        (tables, unread) = elsewhere(&before).await;
        if !tables.iter().any(is_it) {
            return unread;
        }
    }
    tables.sort_by_key(|table| table.from != last.from);
    let mut table = Table {
        from: last.from.clone(),
        columns: last.columns.clone(),
        is_alone: true,
        ..tables.into_iter().find(is_it)?
    };
    if let Err(unread) = table.survey(&ask.sentence).await {
        return Some(unread.into());
    }
    let taken = (0..ask.sentence.words.len())
        .take(2)
        .filter(|at| matches!(&*ask.sentence.words[*at].lower, "and" | "only"));
    let taken = taken.map(|at| at..at + 1).chain(std::iter::once(0..0)).collect();
    let hints = Hints {
        taken,
        conditions: last.conditions,
        ..Hints::default()
    };
    match Box::pin(figures::answer(&table, &ask.sentence, &hints)).await {
        Ok(finding) => Some(remembered(finding.or_withheld(), &last.question).cited(&table)),
        Err(Miss::Unread(unread)) => Some(unread.into()),
        Err(Miss::Unclear(reason)) => Some(Outcome::declined(reason)),
        Err(Miss::Unfit) => Some(Outcome::declined(format!(
            "I did not understand this question about the last rows of {}.",
            escape_markdown(&table.origin)
        ))),
    }
}
