//! Files that are imported again.

use serde_json::{Value, json};
use troupe_protocol::server::{Audience, ServerPatch};

use super::*;

fn file(entry: &Value) -> String {
    json!({"mcpServers": {"x": entry}}).to_string()
}

/// Imports an entry, and adds the value `ADDED` as `troupe server set` does.
fn with_added_value(entry: &Value) -> Imports {
    let mut imports = Imports::default();
    imports.import(&file(entry)).unwrap();
    let mut transport = imports.transport("x").clone();
    let (Transport::Stdio { env: values, .. } | Transport::StreamableHttp { headers: values, .. }) =
        &mut transport
    else {
        panic!("{transport:?}");
    };
    values.insert("ADDED".to_owned(), "yes".parse().unwrap());
    let name = ServerName::new("x").unwrap();
    let now = Timestamp::from_unix_ms(0);
    let change = imports
        .state
        .update(&name, &ServerPatch::default(), Some(transport), now);
    imports.state.apply(change.unwrap());
    imports
}

#[test]
fn added_values_stay_and_values_of_the_file_follow_the_file() {
    let entry = json!({"command": "npx", "args": ["notes@1.0"], "env": {"A": "1", "B": "2"}});
    let mut imports = with_added_value(&entry);
    assert_eq!(imports.import(&file(&entry)).unwrap().skipped, 1);

    let changed = json!({"command": "npx", "args": ["-y", "notes@2.0"], "env": {"A": "1", "C": "3"}});
    let report = imports.import(&file(&changed)).unwrap();
    assert_eq!(notes_of(&report), ["x: changed: args, B (removed), C"]);
    assert_eq!(imports.received("x")[3..], ["A=1", "ADDED=yes", "C=3"]);

    imports
        .import(&file(&json!({"command": "npx", "args": ["notes"]})))
        .unwrap();
    assert_eq!(imports.received("x"), ["npx", "notes", "ADDED=yes"]);
}

#[test]
fn added_values_reach_no_other_program_or_host() {
    let process = json!({"command": "npx", "args": ["notes"]});
    let remote = json!({"url": "https://a.example/mcp"});
    for (before, after, changes) in [
        (
            &process,
            json!({"command": "npx", "args": ["other"]}),
            "args, ADDED (removed)",
        ),
        (&process, remote.clone(), "type (stdio to streamable_http)"),
        (
            &remote,
            json!({"url": "https://b.example/mcp"}),
            "url, ADDED (removed)",
        ),
        (&remote, json!({"url": "https://a.example/v2/mcp"}), "url"),
    ] {
        let mut imports = with_added_value(before);
        let report = imports.import(&file(&after)).unwrap();
        assert_eq!(notes_of(&report), [format!("x: changed: {changes}")]);
        let is_kept = imports.received("x").contains(&"ADDED=yes".to_owned());
        assert_eq!(is_kept, changes == "url", "{after}");
    }
}

#[test]
fn only_administrators_see_the_names_of_imported_values() {
    let imports = with_added_value(&json!({"command": "run", "env": {"BILLING_KEY": "1"}}));
    let manifest = &record(&imports.state, "x").latest().unwrap().manifest;
    assert!(json!(manifest).to_string().contains("BILLING_KEY"));
    let shown = Audience::Others.manifest(manifest);
    assert!(!json!(shown).to_string().contains("BILLING_KEY"));
}

#[test]
fn server_of_a_removed_project_is_not_replaced_by_that_of_another() {
    let project = |command: &str| json!({"mcpServers": {"db": {"command": command}}});
    let mut imports = Imports::default();
    let both = json!({"projects": {"/home/ada/shop": project("one"), "/home/ada/blog": project("two")}});
    imports.import(&both.to_string()).unwrap();
    let second = json!({"projects": {"/home/ada/blog": project("two")}});
    assert!(
        imports
            .import(&second.to_string())
            .unwrap()
            .updated_names
            .is_empty()
    );
    assert_eq!(imports.received("db-shop"), ["one"]);
    assert_eq!(imports.received("db-blog"), ["two"]);
}

#[test]
fn only_its_own_file_changes_a_server_unasked() {
    let [staging, prod] = [Some("/staging/.mcp.json"), Some("/prod/.mcp.json")];
    let entry = |command: &str| file(&json!({ "command": command }));
    let mut imports = Imports::default();
    imports.import_from(staging, &entry("one")).unwrap();
    // An equal entry does not hand the server to the other file.
    assert_eq!(imports.import_from(prod, &entry("one")).unwrap().skipped, 1);
    for other in [prod, None] {
        let report = imports.import_from(other, &entry("two")).unwrap();
        assert!(report.rejected[0].would_replace.is_some(), "{report:?}");
        assert_eq!(imports.received("x"), ["one"]);
    }
    assert_eq!(imports.import_from(staging, &entry("two")).unwrap().imported, 1);

    imports.replace = vec![ServerName::new("x").unwrap()];
    assert_eq!(imports.import_from(prod, &entry("three")).unwrap().imported, 1);
    imports.replace.clear();
    assert_eq!(imports.import_from(staging, &entry("two")).unwrap().imported, 0);
    assert_eq!(imports.import_from(prod, &entry("four")).unwrap().imported, 1);
}

#[test]
fn a_server_without_a_file_belongs_to_the_first_file_that_has_it_unchanged() {
    let entry = |command: &str| file(&json!({ "command": command }));
    let mut imports = Imports::default();
    imports.import_from(None, &entry("one")).unwrap();
    assert_eq!(imports.import_from(None, &entry("two")).unwrap().imported, 0);
    assert_eq!(imports.import(&entry("two")).unwrap().imported, 0);
    assert_eq!(imports.import(&entry("one")).unwrap().skipped, 1);
    assert_eq!(imports.import(&entry("two")).unwrap().imported, 1);
}

#[test]
fn own_registry_changes_no_server() {
    let mut imports = with_added_value(&json!({"command": "run"}));
    let remote = json!({"type": "streamable-http", "url": "https://troupe.example/mcp/servers/x"});
    let listed = json!({"name": "local/x", "description": "x", "version": "1.0.0", "remotes": [remote]});
    let report = imports
        .import(&json!({"servers": [{"server": listed}]}).to_string())
        .unwrap();
    assert_eq!((report.imported, report.skipped), (0, 1));
    assert_eq!(imports.received("x"), ["run", "ADDED=yes"]);
}

#[test]
fn entry_that_was_disabled_in_the_file_is_reported() {
    let mut imports = with_added_value(&json!({"command": "run"}));
    let report = imports
        .import(&file(&json!({"command": "run", "disabled": true})))
        .unwrap();
    assert!(
        notes_of(&report)[0].ends_with("`troupe server disable x`"),
        "{report:?}"
    );
}

#[test]
fn credentials_in_arguments_are_reported() {
    for (args, is_reported) in [
        (json!(["postgresql://ada:hunter2@db.example/shop"]), true),
        (json!(["--api-key", "sk-4f9a"]), true),
        (json!(["--api-key", "${API_KEY}"]), false),
        (json!(["https://db.example", "--port", "80"]), false),
    ] {
        let entry = json!({"command": "run", "args": args});
        let notes = notes_of(&Imports::default().import(&file(&entry)).unwrap());
        assert_eq!(
            notes.concat().contains("stored unencrypted"),
            is_reported,
            "{args}: {notes:?}"
        );
    }
}
