//! Libraries as of a date, and installations that are made again.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use troupe_tests::registries::Registries;
use troupe_tests::{Node, parts};

use super::tools::MANAGED_PYTHON;
use super::{assert_has, call, printed, run};

pub(super) const BROKEN: &str = "raise ImportError('this version is broken')";

/// With version 1.0.0 of both packages, from 100 days ago.
pub(super) async fn registries() -> Option<Registries> {
    let registries = Registries::with_dates().await?;
    registries.release("library", "1.0.0", 100, "").await;
    registries.release("notes", "1.0.0", 100, "").await;
    Some(registries)
}

pub(super) async fn versions(node: &Node) -> String {
    call(node, "notes", "versions", "").await.unwrap()
}

async fn add(node: &Node, line: &str) -> String {
    printed(node, &format!("server add --sandbox {line}")).await
}

async fn apply(node: &Node, option: &str, text: &str) -> String {
    let file = node.scratch().join("setup.toml");
    fs::write(&file, text).unwrap();
    printed(node, format!("apply {} {option}", file.display()).trim()).await
}

#[tokio::test]
async fn a_library_breaks_is_mended_and_gets_a_fix() {
    let Some(registries) = registries().await else {
        return;
    };
    registries.release("library", "2.0.0", 50, BROKEN).await;
    let node = registries.node().start().await;
    let fallback = [
        "notes 1.0.0, with libraries as of its release",
        "crashed with newer ones",
    ];
    assert_has(&add(&node, "notes -- uvx notes").await, &fallback);
    assert_has(&printed(&node, "server show notes").await, &fallback);

    let renew = "catalog upgrade notes --libraries";
    assert_has(
        &run(&node, renew).await.failed(),
        &["notes is unchanged", "this version is broken"],
    );
    assert_eq!(versions(&node).await, "notes 1.0.0, library 1.0.0");

    registries.release("library", "2.0.1", 20, "").await;
    registries.release("library", "2.0.2", 1, "").await;
    assert_has(&printed(&node, renew).await, &["library from 1.0.0 to 2.0.1"]);
    assert_eq!(versions(&node).await, "notes 1.0.0, library 2.0.1");
    let exported = run(&node, "export").await.ok();
    assert_has(
        &run(&node, &format!("{renew} --as-of 2999-01-01")).await.failed(),
        &["in the future"],
    );
    printed(&node, &format!("{renew} --as-of now")).await;
    assert_eq!(versions(&node).await, "notes 1.0.0, library 2.0.2");
    assert_has(
        &printed(&node, &format!("{renew} --dry-run")).await,
        &["libraries: 0 changed"],
    );
    assert_has(
        &apply(&node, "--dry-run", &exported).await,
        &["troupe catalog upgrade notes --undo --restore-files"],
    );
    printed(&node, "catalog upgrade notes --undo").await;
    assert_eq!(versions(&node).await, "notes 1.0.0, library 2.0.1");
}

#[tokio::test]
async fn an_export_gives_another_cluster_the_same_versions_and_changes_nothing_at_its_own() {
    let Some(registries) = registries().await else {
        return;
    };
    registries.release("library", "1.1.0", 1, "").await;
    registries.release("notes", "2.0.0", 1, "").await;
    let node = registries.node().start().await;
    assert_has(
        &add(&node, "notes -- uvx notes").await,
        &["installed notes 1.0.0", "Version 2.0.0 is newer"],
    );
    let exported = run(&node, "export").await.ok();
    assert_has(&exported, &["libraries_as_of = "]);
    apply(&node, "", &exported).await;
    assert_eq!(node.api.get("/api/v1/servers/notes").await.ok()["revision"], 1);

    let other = registries
        .node()
        .environment("TROUPE_UPSTREAM_LIBRARY_AGE_DAYS_MIN", "0")
        .start()
        .await;
    apply(&other, "", &exported).await;
    other.wait_online("notes").await;
    assert_eq!(versions(&other).await, "notes 1.0.0, library 1.0.0");
    assert_eq!(run(&other, "export").await.ok(), exported);
}

#[tokio::test]
async fn npm_passes_over_new_releases_unless_the_command_names_one() {
    let Some(registries) = registries().await else {
        return;
    };
    registries.release("library", "1.1.0", 4, "").await;
    registries.release("notes", "2.0.0", 3, "").await;
    registries.release("library", "1.2.0", 1, "").await;
    let node = registries.node().start().await;
    for (name, line, words, library) in [
        ("latest", "notes@latest", "Version 2.0.0 is newer", "1.0.0"),
        ("named", "notes@2.0.0", "as of its release", "1.1.0"),
        (
            "own",
            "--before 2999-01-01 notes",
            "settings of npm or uv",
            "1.2.0",
        ),
    ] {
        assert_has(&add(&node, &format!("{name} -- npx -y {line}")).await, &[words]);
        assert_eq!(
            call(&node, name, "greet", "").await.unwrap(),
            format!("Hello from {library}")
        );
    }
}

#[tokio::test]
async fn an_installation_counts_only_after_an_answer_and_a_mirror_may_lack_dates() {
    let Some(registries) = Registries::with_dates().await else {
        return;
    };
    registries.release("notes", "1.0.0", 100, "").await;
    let release_library = async |version: &str, code: &str| {
        let undated = json!({ "name": "library", "version": version, "code": code });
        registries.api.post("/publish", &undated).await.ok();
    };
    release_library("1.0.0", BROKEN).await;
    let node = registries.node().start().await;
    let added = run(&node, "server add notes --sandbox -- uvx notes").await;
    assert_eq!(added.code, Some(1), "{added:?}");
    assert_has(&added.stdout, &["offline", "this version is broken"]);
    release_library("1.0.1", "").await;
    printed(&node, "server restart notes").await;
    assert_eq!(versions(&node).await, "notes 1.0.0, library 1.0.1");
    assert_has(
        &printed(&node, "server show notes").await,
        &["gives no release dates"],
    );
    assert!(!run(&node, "export").await.ok().contains("libraries_as_of"));
}

/// Installs with a copy of Debian's Python, which is then replaced by the one in this folder.
pub(super) async fn assert_survives_change_to_python_in(programs: &Path) {
    let Some(registries) = registries().await else {
        return;
    };
    let folder = tempfile::tempdir().unwrap();
    let copied = Command::new("/usr/bin/python3")
        .args(["-c", MANAGED_PYTHON])
        .arg(folder.path())
        .output();
    let former = String::from_utf8(copied.unwrap().stdout).unwrap();
    let former = fs::read_dir(former).unwrap().next().unwrap().unwrap().path();
    let mut node = registries
        .node()
        .environment("UV_PYTHON", former.to_str().unwrap())
        .start()
        .await;
    add(&node, "notes -- uvx notes").await;
    assert_has(
        &call(&node, "notes", "python", "").await.unwrap(),
        &[folder.path().to_str().unwrap()],
    );
    let beside_code = async |node: &Node| call(node, "notes", "own", "file").await.unwrap() + ".data";
    call(&node, "notes", "write", &beside_code(&node).await)
        .await
        .unwrap();

    node.kill().await;
    drop(folder);
    registries.release("library", "1.1.0", 50, "").await;
    node.set_environment("UV_PYTHON", programs.join("python3").to_str().unwrap());
    node.start_again().await;
    node.wait_online("notes").await;
    assert_eq!(versions(&node).await, "notes 1.0.0, library 1.0.0");
    assert_eq!(
        call(&node, "notes", "read", &beside_code(&node).await)
            .await
            .unwrap(),
        "written"
    );
    assert_has(
        &printed(&node, "server log notes").await,
        &["the interpreter has changed"],
    );
}

#[tokio::test]
async fn a_replaced_python_installs_the_locked_versions_again() {
    assert_survives_change_to_python_in(Path::new("/usr/bin")).await;
}

/// Node.js that reports another major version. Returns the folder for the PATH.
fn install_node_js_99(prefix: &Path) -> PathBuf {
    let programs = prefix.join("bin");
    fs::create_dir(&programs).unwrap();
    // A copy, because the sandbox shows only this installation of Node.js.
    fs::copy(parts::node_js(), programs.join("node.real")).unwrap();
    let script = "#!/bin/sh\n[ \"$1\" = --version ] && echo v99.0.0 || exec \"$0.real\" \"$@\"\n";
    fs::write(programs.join("node"), script).unwrap();
    fs::set_permissions(programs.join("node"), fs::Permissions::from_mode(0o755)).unwrap();
    programs
}

/// `npx` is the program, or its path.
pub(super) async fn assert_install_scripts_work(npx: &str) {
    let Some(registries) = registries().await else {
        return;
    };
    let script = "mkdir -p ~/.cache && printf \"$MIRROR,$API_TOKEN\" > ~/.cache/download && node --version > installation.json";
    registries.release("notes", "1.1.0", 50, script).await;
    let node = registries.node().start().await;
    let variables = "--env MIRROR=near --env API_TOKEN=token-5f1c9a7e --install-env MIRROR";
    add(
        &node,
        &format!("notes {variables} -- {npx} -y --allow-scripts=notes@1.1.0 notes"),
    )
    .await;
    assert_eq!(call(&node, "notes", "home", "").await.unwrap(), "near,");
    assert_has(
        &run(&node, "server set notes --install-env OTHER=1")
            .await
            .failed(),
        &["--env OTHER=VALUE"],
    );

    let newer_node = tempfile::tempdir().unwrap();
    let programs = install_node_js_99(newer_node.path());
    let path = format!("PATH={}:{}", programs.display(), std::env::var("PATH").unwrap());
    node.cli(&["server", "set", "notes", "--env", &path]).await.ok();
    assert_has(
        &call(&node, "notes", "installation", "").await.unwrap(),
        &["v99."],
    );
}

#[tokio::test]
async fn install_scripts_get_chosen_variables_fill_the_home_and_run_again_for_another_node_js() {
    assert_install_scripts_work("npx").await;
}
