//! The shapes of common tools: how servers for notes, files, tables, repositories and tasks name their tools and arguments. Tools that
//! fit no shape are found by the router alone.

use serde_json::Value;

use troupe_tools::document::ToolDocument;
use troupe_tools::{Arguments, schema};
use troupe_words::analysis;

/// What a tool does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize)]
pub enum Ability {
    SearchNotes,
    ReadNotes,
    SaveNotes,
    DeleteNotes,
    AddObservations,
    DeleteObservations,
    ListRoots,
    SearchText,
    SearchFiles,
    ListSizes,
    ListTree,
    ListFolder,
    CreateFolder,
    DescribeFile,
    EditFile,
    MoveFile,
    WriteFile,
    ReadFile,
    ListTables,
    DescribeTable,
    ChangeRows,
    SelectRows,
    ListCommits,
    ShowStatus,
    Compare,
    CompareUnstaged,
    StageFiles,
    CommitChanges,
    ShowCommit,
    ListBranches,
    CreateBranch,
    SwitchBranch,
    FinishTask,
    UpdateTask,
    DeleteTask,
    CreateTask,
    ListTasks,
    FetchPage,
}

// Names of arguments with the same meaning.
#[rustfmt::skip]
pub const PATH: &[&str] = &["path", "file_path", "filePath", "filepath", "filename", "file", "directory", "dir", "folder"];
pub const SOURCE: &[&str] = &["source", "source_path", "old_path"];
pub const DESTINATION: &[&str] = &["destination", "destination_path", "new_path"];
pub const PATTERN: &[&str] = &["pattern", "glob", "name_pattern"];
pub const TEXT: &[&str] = &["pattern", "query", "text", "content", "search", "regex", "q"];
pub const QUERY: &[&str] = &["query", "search", "text", "q"];
pub const ENTITIES: &[&str] = &["entities"];
pub const ENTITY_NAMES: &[&str] = &["entityNames", "entity_names"];
pub const OBSERVATIONS: &[&str] = &["observations"];
pub const DELETIONS: &[&str] = &["deletions"];
pub const EDITS: &[&str] = &["edits"];
pub const CONTENT: &[&str] = &["content", "contents", "text"];
pub const TABLE: &[&str] = &["table_name", "table", "tableName"];
pub const SQL: &[&str] = &["query", "sql", "statement"];
pub const REPOSITORY: &[&str] = &["repo_path", "repoPath", "repository_path", "repository", "repo"];
pub const FILES: &[&str] = &["files", "paths"];
pub const MESSAGE: &[&str] = &["message", "commit_message"];
pub const TARGET: &[&str] = &["target"];
pub const REVISION: &[&str] = &["revision", "commit", "sha", "ref"];
pub const BRANCH: &[&str] = &["branch_name", "branchName", "branch"];
pub const BRANCH_TYPE: &[&str] = &["branch_type"];
pub const COUNT: &[&str] = &["max_count", "limit", "count"];
pub const URL: &[&str] = &["url", "uri"];
pub const TITLE: &[&str] = &["title", "name", "text", "task", "todo", "content", "description"];
pub const STATE: &[&str] = &["status", "state", "completed", "done"];
pub const TASK: &[&str] = &["id", "task_id", "taskId", "todo_id", "todoId"];

/// A tool has the ability if its name has one word of each group and none of the other words, and if it takes one argument of each
/// group and requires no other.
type Shape = (
    Ability,
    &'static str,
    &'static str,
    &'static [&'static [&'static str]],
);

/// The first shape that fits counts.
#[rustfmt::skip]
const SHAPES: &[Shape] = &[
    (Ability::SearchNotes, "search find recall, node nodes note notes memory memories", "", &[QUERY]),
    (Ability::ReadNotes, "read list get show, graph notes memory memories", "search", &[]),
    (Ability::SaveNotes, "create add, entities", "", &[ENTITIES]),
    (Ability::DeleteNotes, "delete remove, entities", "", &[ENTITY_NAMES]),
    (Ability::AddObservations, "add create, observations", "", &[OBSERVATIONS]),
    (Ability::DeleteObservations, "delete remove, observations", "", &[DELETIONS]),
    (Ability::ListRoots, "list get, allowed, directories folders roots", "", &[]),
    (Ability::SearchText, "find grep search, code content contents grep in text within", "edit replace write", &[PATH, TEXT]),
    (Ability::SearchFiles, "search find glob, file files", "content contents text", &[PATH, PATTERN]),
    (Ability::ListTree, "directory dir folder, tree", "", &[PATH]),
    (Ability::ListSizes, "list, sizes", "", &[PATH]),
    (Ability::ListFolder, "list ls, directory dir folder files", "allowed tree", &[PATH]),
    (Ability::CreateFolder, "create make, directory dir folder", "", &[PATH]),
    (Ability::DescribeFile, "file, info stat stats metadata", "", &[PATH]),
    (Ability::EditFile, "edit, file", "", &[PATH, EDITS]),
    (Ability::MoveFile, "move rename, file", "", &[SOURCE, DESTINATION]),
    (Ability::WriteFile, "create save write, file", "", &[PATH, CONTENT]),
    (Ability::ReadFile, "read get view open, file", "media binary lines", &[PATH]),
    (Ability::ListTables, "list show get, tables", "", &[]),
    (Ability::DescribeTable, "describe get show, table", "", &[TABLE]),
    (Ability::ChangeRows, "write insert update modify, query sql", "read", &[SQL]),
    (Ability::SelectRows, "query select sql", "write insert update modify search explain", &[SQL]),
    (Ability::ListCommits, "log commits history", "", &[REPOSITORY]),
    (Ability::ShowStatus, "status", "", &[REPOSITORY]),
    (Ability::Compare, "diff compare", "staged unstaged", &[REPOSITORY, TARGET]),
    (Ability::CompareUnstaged, "diff compare, unstaged", "", &[REPOSITORY]),
    (Ability::StageFiles, "add stage", "", &[REPOSITORY, FILES]),
    (Ability::CommitChanges, "commit", "get list log search show", &[REPOSITORY, MESSAGE]),
    (Ability::ShowCommit, "show", "", &[REPOSITORY, REVISION]),
    (Ability::ListBranches, "branch branches", "create delete checkout switch rename", &[REPOSITORY]),
    (Ability::CreateBranch, "create, branch", "", &[REPOSITORY, BRANCH]),
    (Ability::SwitchBranch, "checkout switch", "", &[REPOSITORY, BRANCH]),
    (Ability::FinishTask, "complete finish done, task todo", "", &[TASK]),
    (Ability::UpdateTask, "update edit, task todo", "", &[TASK, STATE]),
    (Ability::DeleteTask, "delete remove, task todo", "", &[TASK]),
    (Ability::CreateTask, "create add, task todo", "", &[TITLE]),
    (Ability::ListTasks, "list get show, task tasks todo todos", "create add delete update", &[]),
    (Ability::FetchPage, "fetch scrape browse", "", &[URL]),
];

/// What a tool does, if it looks like one with a known ability.
pub fn ability_of(tool: &ToolDocument) -> Option<Ability> {
    let name = analysis::spaced(&tool.name).to_lowercase();
    let has_one = |words: &str| {
        words
            .split_whitespace()
            .any(|known| name.split(' ').any(|word| word == known))
    };
    let is_named = |(_, has, lacks, _): &&Shape| has.split(',').all(has_one) && !has_one(lacks);
    let fits = |(.., takes): &&Shape| {
        let input_schema = tool.input_schema.read();
        let parameters = schema::parameters(&input_schema);
        let takes_one = |names: &&[&str]| parameters.iter().any(|one| names.contains(&one.name));
        let is_known = |name: &str| {
            takes
                .iter()
                .chain([&BRANCH_TYPE])
                .any(|names| names.contains(&name))
        };
        takes.iter().all(takes_one) && parameters.iter().all(|one| !one.required || is_known(one.name))
    };
    let (ability, ..) = SHAPES.iter().filter(is_named).find(fits)?;
    (!tool.description.to_lowercase().contains("deprecated")).then_some(*ability)
}

/// The name under which a tool takes an argument.
pub fn name_of(tool: &ToolDocument, names: &[&str]) -> Option<String> {
    let input_schema = tool.input_schema.read();
    let properties = input_schema.get("properties")?.as_object()?;
    let name = names.iter().find(|name| properties.contains_key(**name))?;
    Some((*name).to_owned())
}

/// The arguments of a tool by the names that it uses; nothing if it takes no such arguments, or requires others.
pub fn arguments(tool: &ToolDocument, values: &[(&[&str], Value)]) -> Option<Arguments> {
    let mut arguments = Arguments::new();
    for (names, value) in values {
        arguments.insert(name_of(tool, names)?, value.clone());
    }
    let faults = schema::faults(&tool.input_schema.read(), &arguments);
    faults.is_empty().then_some(arguments)
}

#[cfg(test)]
mod tests;
