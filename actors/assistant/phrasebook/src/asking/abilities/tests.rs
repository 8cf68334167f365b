#![allow(clippy::unwrap_used)]
use std::collections::BTreeMap;

use serde_json::json;

use super::*;
use troupe_tools::document::ToolHints;

fn tool(name: &str, input_schema: Value) -> ToolDocument {
    ToolDocument {
        server: "s".into(),
        name: name.to_owned(),
        title: None,
        description: String::new(),
        input_schema: input_schema.into(),
        hints: ToolHints::default(),
    }
}

#[test]
fn tools_of_common_servers_are_known() {
    let recorded = include_str!("../../../../router/src/testdata/real_tools.json");
    let servers: BTreeMap<String, Vec<Value>> = serde_json::from_str(recorded).unwrap();
    let ability = |server: &str, name: &str| {
        let found = servers[server].iter().find(|tool| tool["name"] == name).unwrap();
        ability_of(&tool(name, found["inputSchema"].clone()))
    };
    for (server, name, known) in [
        ("memory", "search_nodes", Some(Ability::SearchNotes)),
        ("memory", "read_graph", Some(Ability::ReadNotes)),
        ("memory", "create_entities", Some(Ability::SaveNotes)),
        ("memory", "delete_entities", Some(Ability::DeleteNotes)),
        ("memory", "add_observations", Some(Ability::AddObservations)),
        ("memory", "delete_observations", Some(Ability::DeleteObservations)),
        ("memory", "create_relations", None),
        ("filesystem", "list_allowed_directories", Some(Ability::ListRoots)),
        ("filesystem", "search_files", Some(Ability::SearchFiles)),
        ("filesystem", "list_directory", Some(Ability::ListFolder)),
        (
            "filesystem",
            "list_directory_with_sizes",
            Some(Ability::ListSizes),
        ),
        ("filesystem", "read_text_file", Some(Ability::ReadFile)),
        ("filesystem", "read_media_file", None),
        ("filesystem", "get_file_info", Some(Ability::DescribeFile)),
        ("filesystem", "edit_file", Some(Ability::EditFile)),
        ("filesystem", "write_file", Some(Ability::WriteFile)),
        ("filesystem", "move_file", Some(Ability::MoveFile)),
        ("filesystem", "create_directory", Some(Ability::CreateFolder)),
        ("sqlite", "list_tables", Some(Ability::ListTables)),
        ("sqlite", "describe_table", Some(Ability::DescribeTable)),
        ("sqlite", "read_query", Some(Ability::SelectRows)),
        ("sqlite", "write_query", Some(Ability::ChangeRows)),
        ("sqlite", "create_table", None),
        ("git", "git_log", Some(Ability::ListCommits)),
        ("git", "git_status", Some(Ability::ShowStatus)),
        ("git", "git_diff", Some(Ability::Compare)),
        ("git", "git_diff_staged", None),
        ("git", "git_diff_unstaged", Some(Ability::CompareUnstaged)),
        ("git", "git_add", Some(Ability::StageFiles)),
        ("git", "git_commit", Some(Ability::CommitChanges)),
        ("git", "git_show", Some(Ability::ShowCommit)),
        ("git", "git_branch", Some(Ability::ListBranches)),
        ("git", "git_create_branch", Some(Ability::CreateBranch)),
        ("time", "get_current_time", None),
    ] {
        assert_eq!(ability(server, name), known, "{server}/{name}");
    }
}

#[test]
fn tools_of_other_servers_are_known_by_their_shape() {
    let of = |name: &str, properties: Value, required: Value| {
        ability_of(&tool(
            name,
            json!({"type": "object", "properties": properties, "required": required}),
        ))
    };
    let text = || json!({"type": "string"});
    assert_eq!(
        of("findNotes", json!({"query": text()}), json!(["query"])),
        Some(Ability::SearchNotes)
    );
    assert_eq!(
        of("add_todo", json!({"title": text()}), json!(["title"])),
        Some(Ability::CreateTask)
    );
    assert_eq!(
        of("task_list", json!({"status": text()}), json!([])),
        Some(Ability::ListTasks)
    );
    assert_eq!(
        of(
            "list_commits",
            json!({"owner": text(), "repo": text()}),
            json!(["owner", "repo"])
        ),
        None,
        "an owner cannot be filled in"
    );
    assert_eq!(
        of("delete_todo", json!({"id": {"type": "integer"}}), json!(["id"])),
        Some(Ability::DeleteTask)
    );
    assert_eq!(of("task_get", json!({"id": text()}), json!(["id"])), None);
    assert_eq!(
        of("fetch", json!({"url": text()}), json!(["url"])),
        Some(Ability::FetchPage)
    );
    let within = json!({"path": text(), "query": text()});
    assert_eq!(
        of("search_file_contents", within.clone(), json!(["path", "query"])),
        Some(Ability::SearchText)
    );
    assert_eq!(of("grep", within, json!(["query"])), Some(Ability::SearchText));
    assert_eq!(of("parse_url", json!({"url": text()}), json!(["url"])), None);
}

#[test]
fn arguments_get_the_names_that_the_tool_uses() {
    let read = tool(
        "read",
        json!({"type": "object", "properties": {"file_path": {"type": "string"}}, "required": ["file_path"]}),
    );
    let given = arguments(&read, &[(PATH, json!("a.txt"))]).unwrap();
    assert_eq!(Value::Object(given), json!({"file_path": "a.txt"}));
    assert_eq!(arguments(&read, &[(SQL, json!("x"))]), None);
    assert_eq!(arguments(&read, &[]), None);
}
