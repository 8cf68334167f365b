//! Servers that keep their files in the data folder, as those of a service may.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::json;

use super::notes;
use super::servers::first_answer;
use crate::node::Node;

/// Each server, with the file of its note in the home of commands.
pub const NOTES: [(&str, &str); 4] = [
    ("in-home", "note"),
    ("in-variable", "variable/note"),
    ("in-argument", "argument/note"),
    ("in-cwd", "relative/note"),
];

/// Puts a program into the data folder that names another one there by its absolute path, as in a virtual environment.
pub fn install(data: &Path) {
    let folder = data.join("venv");
    notes::install(&folder, "notes");
    let script = format!("#!/bin/sh\nexec {}/notes\n", folder.display());
    fs::write(folder.join("run"), script).expect("a script");
    fs::set_permissions(folder.join("run"), fs::Permissions::from_mode(0o755)).expect("a program");
}

/// Registers the servers of [`NOTES`], which run on this node.
pub async fn add_servers(node: &Node, options: &[&str]) {
    let data = node.data().display().to_string();
    let program = format!("{data}/venv/run");
    let in_folder = |folder: &str, argument: &str| {
        let script = format!("export HOME={folder}; mkdir -p $HOME; exec {program}");
        ["sh", "-c", &script, argument].map(str::to_owned).to_vec()
    };
    let variable = format!("NOTES={data}/variable");
    let commands = [
        (vec![], vec![program.clone()]),
        (vec!["--env", &variable], in_folder("$NOTES", "sh")),
        (vec![], in_folder("$0", &format!("{data}/argument"))),
        (vec![], in_folder("relative", "sh")),
    ];
    for ((server, _), (own, command)) in NOTES.into_iter().zip(commands) {
        node.add_server_with(server, &[options, &own].concat(), &command)
            .await;
    }
}

pub async fn write_notes(node: &Node, text: &str) {
    for (server, _) in NOTES {
        // It may be starting.
        first_answer(&node.api, server, "read", &json!({})).await;
        notes::write(&node.api, server, text).await;
    }
}

/// Asserts that each server answers this note, and has it below this folder, which is without links.
pub async fn assert_notes(node: &Node, folder: &Path, text: &str) {
    for (server, file) in NOTES {
        let answer = first_answer(&node.api, server, "read", &json!({})).await;
        assert_eq!(answer, text, "{server}");
        let file = folder.join(file);
        assert_eq!(file.canonicalize().ok().as_ref(), Some(&file), "{server}");
        assert_eq!(fs::read_to_string(&file).expect("a note"), text, "{server}");
    }
}
