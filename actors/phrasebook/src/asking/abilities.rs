//! The shapes of common tools: how servers for notes, files, tables, repositories and tasks name their tools and arguments. Tools that
//! fit no shape are found by the router alone.

use serde_json::Value;

use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::{Arguments, schema};
use troupe_assistant::words::analysis;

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
    SwitchBranch,
    FinishTask,
    UpdateTask,
    DeleteTask,
    CreateTask,
    ListTasks,
    FetchPage,
}

// Names of arguments with the same meaning.
pub const PATH: &[&str] = &[
    "path",
    "file_path",
    "filePath",
    "filepath",
    "filename",
    "file",
    "directory",
    "dir",
    "folder",
];
pub const SOURCE: &[&str] = &["source", "source_path", "old_path"];
pub const DESTINATION: &[&str] = &["destination", "destination_path", "new_path"];
pub const PATTERN: &[&str] = &["pattern", "glob", "name_pattern"];
pub const TEXT: &[&str] = &["pattern", "query", "text", "content", "search", "regex", "q"];
pub const HEAD: &[&str] = &["head"];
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
pub const SINCE: &[&str] = &["start_timestamp", "since", "after"];
pub const UNTIL: &[&str] = &["end_timestamp", "until", "before"];
pub const BRANCH: &[&str] = &["branch_name", "branchName", "branch"];
pub const BRANCH_TYPE: &[&str] = &["branch_type"];
pub const COUNT: &[&str] = &["max_count", "limit", "count"];
pub const URL: &[&str] = &["url", "uri"];
pub const TITLE: &[&str] = &["title", "name", "text", "task", "todo", "content", "description"];
pub const STATE: &[&str] = &["status", "state", "completed", "done"];
pub const TASK: &[&str] = &["id", "task_id", "taskId", "todo_id", "todoId"];

/// How tools with an ability look.
struct Shape {
    ability: Ability,
    /// The name of the tool has one word of each group …
    has: &'static [&'static str],
    /// … and none of these.
    lacks: &'static str,
    /// The tool takes one argument of each group, and requires no other.
    takes: &'static [&'static [&'static str]],
}

const fn shape(
    ability: Ability,
    has: &'static [&'static str],
    lacks: &'static str,
    takes: &'static [&'static [&'static str]],
) -> Shape {
    Shape {
        ability,
        has,
        lacks,
        takes,
    }
}

/// The first shape that fits counts.
const SHAPES: &[Shape] = &[
    shape(
        Ability::SearchNotes,
        &["search find recall", "node nodes note notes memory memories"],
        "",
        &[QUERY],
    ),
    shape(
        Ability::ReadNotes,
        &["read list get show", "graph notes memory memories"],
        "search",
        &[],
    ),
    shape(Ability::SaveNotes, &["create add", "entities"], "", &[ENTITIES]),
    shape(
        Ability::DeleteNotes,
        &["delete remove", "entities"],
        "",
        &[ENTITY_NAMES],
    ),
    shape(
        Ability::AddObservations,
        &["add create", "observations"],
        "",
        &[OBSERVATIONS],
    ),
    shape(
        Ability::DeleteObservations,
        &["delete remove", "observations"],
        "",
        &[DELETIONS],
    ),
    shape(
        Ability::ListRoots,
        &["list get", "allowed", "directories folders roots"],
        "",
        &[],
    ),
    shape(
        Ability::SearchText,
        &["find grep search", "code content contents grep in text within"],
        "edit replace write",
        &[PATH, TEXT],
    ),
    shape(
        Ability::SearchFiles,
        &["search find glob", "file files"],
        "content contents text",
        &[PATH, PATTERN],
    ),
    shape(Ability::ListTree, &["directory dir folder", "tree"], "", &[PATH]),
    shape(Ability::ListSizes, &["list", "sizes"], "", &[PATH]),
    shape(
        Ability::ListFolder,
        &["list ls", "directory dir folder files"],
        "allowed tree",
        &[PATH],
    ),
    shape(
        Ability::CreateFolder,
        &["create make", "directory dir folder"],
        "",
        &[PATH],
    ),
    shape(
        Ability::DescribeFile,
        &["file", "info stat stats metadata"],
        "",
        &[PATH],
    ),
    shape(Ability::EditFile, &["edit", "file"], "", &[PATH, EDITS]),
    shape(
        Ability::WriteFile,
        &["create save write", "file"],
        "",
        &[PATH, CONTENT],
    ),
    shape(
        Ability::ReadFile,
        &["read get view open", "file"],
        "media binary lines",
        &[PATH],
    ),
    shape(Ability::ListTables, &["list show get", "tables"], "", &[]),
    shape(
        Ability::DescribeTable,
        &["describe get show", "table"],
        "",
        &[TABLE],
    ),
    shape(
        Ability::ChangeRows,
        &["write insert update modify", "query sql"],
        "read",
        &[SQL],
    ),
    shape(
        Ability::SelectRows,
        &["query select sql"],
        "write insert update modify search explain",
        &[SQL],
    ),
    shape(Ability::ListCommits, &["log commits history"], "", &[REPOSITORY]),
    shape(Ability::ShowStatus, &["status"], "", &[REPOSITORY]),
    shape(
        Ability::Compare,
        &["diff compare"],
        "staged unstaged",
        &[REPOSITORY, TARGET],
    ),
    shape(
        Ability::CompareUnstaged,
        &["diff compare", "unstaged"],
        "",
        &[REPOSITORY],
    ),
    shape(Ability::StageFiles, &["add stage"], "", &[REPOSITORY, FILES]),
    shape(
        Ability::CommitChanges,
        &["commit"],
        "get list log search show",
        &[REPOSITORY, MESSAGE],
    ),
    shape(Ability::ShowCommit, &["show"], "", &[REPOSITORY, REVISION]),
    shape(
        Ability::ListBranches,
        &["branch branches"],
        "create delete checkout switch rename",
        &[REPOSITORY],
    ),
    shape(
        Ability::SwitchBranch,
        &["checkout switch"],
        "",
        &[REPOSITORY, BRANCH],
    ),
    shape(
        Ability::FinishTask,
        &["complete finish done", "task todo"],
        "",
        &[TASK],
    ),
    shape(
        Ability::UpdateTask,
        &["update edit", "task todo"],
        "",
        &[TASK, STATE],
    ),
    shape(Ability::DeleteTask, &["delete remove", "task todo"], "", &[TASK]),
    shape(Ability::CreateTask, &["create add", "task todo"], "", &[TITLE]),
    shape(
        Ability::ListTasks,
        &["list get show", "task tasks todo todos"],
        "create add delete update",
        &[],
    ),
    shape(Ability::FetchPage, &["fetch scrape browse"], "", &[URL]),
];

impl Shape {
    fn is_named(&self, name: &str) -> bool {
        let has_one = |words: &str| {
            name.split(' ')
                .any(|word| words.split(' ').any(|known| known == word))
        };
        self.has.iter().all(|words| has_one(words)) && !has_one(self.lacks)
    }

    fn fits(&self, input_schema: &Value) -> bool {
        let parameters = schema::parameters(input_schema);
        let has_one = |names: &[&str]| parameters.iter().any(|parameter| names.contains(&parameter.name));
        let is_known = |name: &str| {
            let mut groups = self.takes.iter().chain([&BRANCH_TYPE]);
            groups.any(|names| names.contains(&name))
        };
        let mut required = parameters.iter().filter(|parameter| parameter.required);
        self.takes.iter().all(|names| has_one(names)) && required.all(|parameter| is_known(parameter.name))
    }
}

/// What a tool does, if it looks like one with a known ability.
pub fn ability_of(tool: &ToolDocument) -> Option<Ability> {
    let name = analysis::spaced(&tool.name).to_lowercase();
    let mut named = SHAPES.iter().filter(|shape| shape.is_named(&name)).peekable();
    if named.peek().is_none() || tool.description.to_lowercase().contains("deprecated") {
        return None;
    }
    let input_schema = tool.input_schema.read();
    named
        .find(|shape| shape.fits(&input_schema))
        .map(|shape| shape.ability)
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
