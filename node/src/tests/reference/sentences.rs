//! `sentences.md`: a selection of the cases in `tests/sentences` that expect an answer.

use std::{collections::HashSet, fmt::Write as _};

use serde_json::Value;

use super::{compare_or_write, in_repository, inline};

const SENTENCES_PER_FILE_MAX: usize = 30;

const INTRODUCTION: &str = "\
# Sentences that need no language model

The phrasebook understands these sentences, also with other names, numbers and columns. They are a selection from its tests.
Most sentences in other words need a language model; see [without a model](../without-a-model.md).
";

const FOLLOW_UPS: &str = "Follow-up messages";

/// A heading, what its sentences need, and its files with their headings.
type Subject = (
    &'static str,
    &'static str,
    &'static [(&'static str, &'static str)],
);

/// Files of unusual or misleading input are left out.
const SUBJECTS: [Subject; 9] = [
    (
        "Sums, units and dates",
        "These questions need no server.",
        &[("sums/sums", "")],
    ),
    (
        "Files",
        "These sentences need a file server, such as `@modelcontextprotocol/server-filesystem`.",
        &[
            ("files/reading", "Names, sizes and times"),
            ("quotes/files", "Searches"),
            ("files/changes", "Lists, settings and other changes"),
        ],
    ),
    (
        "Notes, tasks and expenses",
        "Notes need a server such as `@modelcontextprotocol/server-memory`, and tasks need a server with tools for tasks. \
         Expenses go to `expenses.csv` on a file server, unless a server has a tool for them.",
        &[
            ("notes/without_servers", "Notes and expenses"),
            ("notes/with_servers", "Tasks"),
        ],
    ),
    (
        "Databases",
        "These sentences need a server for an SQLite database, such as `mcp-server-sqlite`; questions about CSV files need a file \
         server. Other databases need a language model.",
        &[
            ("databases/shop", "A shop"),
            ("databases/practice", "Appointments and pupils"),
        ],
    ),
    (
        "Git repositories",
        "These sentences need `mcp-server-git`. If it was started with `--repository PATH`, administrators need not name the \
         repository. Other users name it once in each conversation: \"the repository is in /srv/site\".",
        &[("git/own_repository", "")],
    ),
    (
        "Documents",
        "These questions need no server. Troupe quotes a passage of your [documents](../documents.md).",
        &[("quotes/documents", "")],
    ),
    (
        "Tables",
        "These questions need no server, but a document with a table, such as a CSV file or a workbook. Use the values and column \
         names of your table. Some questions need columns with a certain meaning, such as \"Due\" and \"Paid on\" for overdue invoices.",
        &[
            ("tables/attached", "Rows, counts and totals"),
            ("recipes/conditions", "Periods and deadlines"),
            ("recipes/figures", "Debts, budgets and other figures"),
            ("recipes/grids", "Rotas, attendance sheets and order lists"),
        ],
    ),
    (
        "Other tools",
        "A simple request can go to a tool of any server. These examples need tools for a calendar, issues, tasks, a wiki, the \
         weather and the time.",
        &[("routing/tools", "")],
    ),
    (
        FOLLOW_UPS,
        "The message after the arrow refers to the answer before it, and needs the same server.",
        &[("follow_ups/household", "")],
    ),
];

/// Whether a case expects a result or a proposed change, and not a refusal or a guess.
fn expects_an_answer(case: &Value) -> bool {
    let status = case["status"].as_str().unwrap_or("answered");
    let has = case["has"].to_string();
    ["answered", "approval_needed"].contains(&status)
        && ["has", "call", "files", "then"]
            .iter()
            .any(|check| case.get(check).is_some())
        && !["closest passage", "not sure", "can't"]
            .iter()
            .any(|doubt| has.contains(doubt))
}

/// The conversations of a file that have this number of messages. Of those that end alike, the first is the usual one.
fn conversations(file: &str, length: usize) -> Vec<String> {
    let text = std::fs::read_to_string(in_repository(&format!("tests/sentences/{file}.toml"))).unwrap();
    let scene: Value = toml::from_str(&text).unwrap();
    let mut openings = HashSet::new();
    let mut found = Vec::new();
    for case in scene["case"].as_array().unwrap() {
        let messages = case["say"].as_array().unwrap().iter().filter_map(Value::as_str);
        let messages: Vec<&str> = messages.filter(|message| *message != "yes").collect();
        let conversation = messages.join(" → ");
        // Braces are placeholders of the tests, and `=` begins a planted formula.
        if !expects_an_answer(case) || messages.len() != length || conversation.contains(['{', '=']) {
            continue;
        }
        let opening: Vec<String> = messages[length - 1]
            .split(' ')
            .take(3)
            .map(str::to_lowercase)
            .collect();
        if openings.insert(opening) {
            found.push(conversation);
        }
    }
    found
}

#[test]
fn the_page_has_sentences_of_the_tests() {
    let mut page = INTRODUCTION.to_owned();
    for (subject, needs, files) in SUBJECTS {
        let _ = write!(page, "\n## {subject}\n\n{needs}\n");
        for (file, heading) in files {
            if !heading.is_empty() {
                let _ = write!(page, "\n### {heading}\n");
            }
            page.push('\n');
            let found = conversations(file, if subject == FOLLOW_UPS { 2 } else { 1 });
            assert!(!found.is_empty(), "{file}");
            for conversation in found.iter().step_by(found.len().div_ceil(SENTENCES_PER_FILE_MAX)) {
                let _ = writeln!(page, "- {}", inline(conversation));
            }
        }
    }
    compare_or_write("sentences.md", "tests/sentences", &page);
}
