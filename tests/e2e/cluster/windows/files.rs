//! A window's process gets the window's roots and its person's home.

use std::path::{Path, PathBuf};

use serde_json::json;
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::mcp::Era;
use troupe_tests::window::{Window, WindowOptions};
use troupe_tests::{Node, eventually, parts};

use super::workbench::PER_SESSION;

fn create_project(node: &Node, name: &str) -> PathBuf {
    let folder = node.scratch().join(name);
    std::fs::create_dir(&folder).unwrap();
    folder.canonicalize().unwrap()
}

/// The server checks its roots before it uses them, and does not report when it has finished.
async fn wait_allowed_folder(window: &mut Window, folder: &Path) {
    let expected = format!("Allowed directories:\n{}", folder.display());
    eventually(&expected, SETTLED_WITHIN, async || {
        let text = window.call("files__list_allowed_directories", json!({})).await;
        (text == expected).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_filesystem_server_works_in_the_project_of_each_window() {
    let node = Node::start().await;
    let Some(mut command) = parts::filesystem(&node.scratch()) else {
        return;
    };
    // Without a folder as its argument, the server has only the roots.
    command.pop();
    node.add_server_with("files", PER_SESSION, &command).await;
    let mut windows = Vec::new();
    for (name, era) in [
        ("shop", Era::Modern),
        ("bank", Era::Modern),
        ("blog", Era::Legacy),
    ] {
        let project = create_project(&node, name);
        let mut options = WindowOptions::new(&node, era);
        options.root = project.clone();
        let mut window = options.open().await;
        window.call("files__list_allowed_directories", json!({})).await;
        assert!(
            window.has_sent_roots,
            "the first call of {name} waits for the roots"
        );
        wait_allowed_folder(&mut window, &project).await;
        windows.push((window, name, project));
    }
    for (mut window, name, project) in windows {
        let file = json!({ "path": "notes.txt", "content": name });
        window.call("files__write_file", file).await;
        assert_eq!(std::fs::read_to_string(project.join("notes.txt")).unwrap(), name);

        let next = create_project(&node, &format!("next-{name}"));
        window.change_root(&next).await;
        wait_allowed_folder(&mut window, &next).await;
    }
}

#[tokio::test]
async fn the_roots_of_a_user_do_not_replace_the_folder_of_a_command_without_the_sandbox() {
    let node = Node::start().await;
    let given = create_project(&node, "given");
    let Some(command) = parts::filesystem(&given) else {
        return;
    };
    node.add_server_with("files", PER_SESSION, &command).await;
    node.cli(&["user", "add", "ada"]).await.ok();
    node.cli(&["access", "allow", "everyone", "files"]).await.ok();
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    for (name, era) in [("shop", Era::Modern), ("blog", Era::Legacy)] {
        let mut options = WindowOptions::new(&node, era);
        options.arguments.pop();
        options.arguments.push(key.trim().to_owned());
        options.root = create_project(&node, name);
        let mut window = options.open().await;
        wait_allowed_folder(&mut window, &given).await;
        window.change_root(&node.scratch()).await;
        wait_allowed_folder(&mut window, &given).await;
        assert!(!window.has_sent_roots, "{name}");
    }
}

#[tokio::test]
async fn windows_share_the_home_of_their_person_which_outlasts_them() {
    let node = Node::start().await;
    let options = ["--sandbox", "--sharing", "per_session"];
    node.add_server_with("notes", &options, &notes::command("windows"))
        .await;
    let mut first = Window::open(&node, Era::Modern).await;
    let mut second = Window::open(&node, Era::Modern).await;
    assert_eq!(
        first.call("notes__write", json!({ "text": "milk" })).await,
        "written"
    );
    assert_eq!(second.call("notes__read", json!({})).await, "milk");

    let mut with_session = Window::open(&node, Era::Legacy).await;
    let note = with_session.call("notes__read", json!({})).await;
    assert_eq!(note, "milk", "a window with an MCP session");

    first.close().await;
    second.close().await;
    let mut later = Window::open(&node, Era::Modern).await;
    assert_eq!(later.call("notes__read", json!({})).await, "milk");
    assert_eq!(notes::call(&node.api, "notes", "read").await, "milk");
}

#[tokio::test]
async fn a_script_is_refused_until_the_server_has_the_roots_of_its_window() {
    let node = Node::start().await;
    let given = create_project(&node, "given");
    let Some(command) = parts::filesystem(&given) else {
        return;
    };
    node.add_server_with("files", PER_SESSION, &command).await;
    let project = create_project(&node, "shop");
    let mut options = WindowOptions::new(&node, Era::Modern);
    options.root = project.clone();
    let mut window = options.open().await;
    let script =
        json!({ "code": "return await call('files__write_file', {path: 'notes.txt', content: 'x'})" });
    let refused = window.try_call("run_script", script.clone()).await.to_string();
    assert!(
        refused.contains("Call any tool of this server directly"),
        "{refused}"
    );

    wait_allowed_folder(&mut window, &project).await;
    window.call("run_script", script).await;
    assert!(project.join("notes.txt").exists());
    assert!(!given.join("notes.txt").exists());
}
