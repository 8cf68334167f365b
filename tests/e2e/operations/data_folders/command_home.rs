//! A node whose `HOME` and working directory are its data folder gives commands a home of their own.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use troupe_processes::command_home::is_own_entry;
use troupe_tests::cluster::{notes, service_home};
use troupe_tests::{Node, NodeOptions, parts};

/// The entries that are neither links nor Troupe's own. Commands can read them.
fn foreign_entries(data: &Path) -> Vec<String> {
    let entries = fs::read_dir(data).expect("a data folder").flatten();
    let foreign = entries.filter(|entry| !entry.path().is_symlink() && !is_own_entry(&entry.file_name()));
    let mut names: Vec<_> = foreign
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn the_commands_of_a_service_write_into_their_own_home() {
    let mut node = NodeOptions::default().service().create();
    service_home::install(&node.data());
    let data = node.data().canonicalize().expect("a data folder");
    node.start_again().await;
    service_home::add_servers(&node, &[]).await;
    service_home::write_notes(&node, "first").await;
    service_home::assert_notes(&node, &data.join("home"), "first").await;
    assert_eq!(foreign_entries(&data), ["home"]);

    node.kill().await;
    node.start_again().await;
    service_home::assert_notes(&node, &data.join("home"), "first").await;
}

#[tokio::test]
async fn files_that_the_settings_name_stay_out_of_the_home() {
    let mut node = NodeOptions::default().service().create();
    fs::create_dir_all(node.data().join("secrets")).expect("a folder");
    let file = node.data().join("secrets/passphrase");
    fs::write(&file, "a passphrase that is long enough").expect("a file");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("a private file");
    node.set_environment("TROUPE_VAULT_PASSPHRASE_FILE", "secrets/passphrase");
    node.start_again().await;
    assert_eq!(foreign_entries(&node.data()), ["home", "secrets"]);
}

#[tokio::test]
async fn a_sandbox_runs_a_program_from_a_hidden_folder_of_the_home() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut node = NodeOptions::default().service().create();
    notes::install(&node.data().join(".local/bin"), "notes");
    node.start_again().await;
    let program = node.data().join(".local/bin/notes").display().to_string();
    node.add_server_with("notes", &["--sandbox"], &[program]).await;
}

#[tokio::test]
async fn a_used_data_folder_has_only_entries_that_are_known_as_troupes() {
    let node = Node::start().await;
    node.add_server("notes", &notes::command("own-entries")).await;
    notes::call(&node.api, "notes", "work").await;
    node.cli(&["key", "add", "another", "--role", "user"]).await.ok();
    node.ask("What is 1 + 1?").await;
    assert_eq!(foreign_entries(&node.data()), [""; 0]);
}
