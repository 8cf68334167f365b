//! An upgrade and a server's files: its test changes nothing real, and a failure or an undo brings the home back.

use std::fs;

use serde_json::{Value, json};
use troupe_tests::registries::Registries;
use troupe_tests::{Cluster, ClusterOptions, Node};

use super::libraries::{BROKEN, registries, versions};
use super::people::Person;
use super::sandbox::without_namespaces;
use super::{add_versions, assert_has, call, outcome, printed, run};

pub(super) const MIGRATES_HOME: &str =
    "old = Path.home() / 'old'\nif old.exists(): old.rename(Path.home() / 'new')\n";
const MIGRATES_PATH: &str =
    "old = Path(sys.argv[1], 'old')\nif old.exists(): old.rename(old.with_name('new'))\n";
const FIRST: &str = "notes 1.0.0, library 1.0.0";

/// Installs version 1.0.0 of three, and has it write the file `old` in its home.
async fn install(node: &Node, options: &str) {
    add_versions(node, "pypi", "notes", &["1.0.0", "2.0.0", "3.0.0"]).await;
    printed(
        node,
        format!("catalog install com.example/notes --version 1.0.0 {options}").trim(),
    )
    .await;
    call(node, "notes", "write", "~/old").await.unwrap();
}

/// The same with an allowed folder that has such a file.
async fn install_with_folder(node: &Node) -> std::path::PathBuf {
    let folder = node.scratch().join("shared");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("old"), "content").unwrap();
    install(node, &format!("--allow-write {0} -- {0}", folder.display())).await;
    folder
}

async fn has(node: &Node, file: &str) -> bool {
    call(node, "notes", "read", file).await.is_ok()
}

async fn release(registries: &Registries, version: &str, code: &[&str]) {
    registries.release("notes", version, 3, &code.concat()).await;
}

#[tokio::test]
async fn a_test_sees_the_home_and_changes_neither_it_nor_an_allowed_path() {
    let Some(registries) = registries().await else {
        return;
    };
    release(&registries, "2.0.0", &[MIGRATES_HOME, MIGRATES_PATH]).await;
    release(
        &registries,
        "3.0.0",
        &[
            MIGRATES_PATH,
            "assert not (Path.home() / 'old').exists(), 'unknown format'",
        ],
    )
    .await;
    let node = registries.node().start().await;
    let folder = install_with_folder(&node).await;

    let upgrade = "catalog upgrade notes --version 2.0.0";
    assert_has(
        &printed(&node, &format!("{upgrade} --dry-run")).await,
        &["not tested", "keeps version 1.0.0"],
    );
    assert_has(
        &run(&node, "catalog upgrade notes").await.failed(),
        &["notes is unchanged", "unknown format"],
    );
    printed(
        &node,
        &format!(
            "server test other --allow-write {0} -- uvx notes==2.0.0 {0}",
            folder.display()
        ),
    )
    .await;
    assert!(folder.join("old").exists() && has(&node, "~/old").await);
    assert_eq!(versions(&node).await, FIRST);

    printed(&node, upgrade).await;
    assert!(folder.join("new").exists() && has(&node, "~/new").await);
}

#[tokio::test]
async fn an_upgrade_whose_real_start_fails_goes_back_with_its_home() {
    let Some(registries) = registries().await else {
        return;
    };
    release(&registries, "3.0.0", &[MIGRATES_HOME, MIGRATES_PATH, BROKEN]).await;
    // Here a test cannot copy the allowed folder.
    let node = registries.node().runner(without_namespaces()).start().await;
    let folder = install_with_folder(&node).await;
    assert_has(
        &printed(&node, "catalog upgrade notes --dry-run").await,
        &["not tested"],
    );
    assert!(folder.join("old").exists());

    let failure = run(&node, "catalog upgrade notes").await.failed();
    assert_has(
        &failure,
        &[
            "notes runs as before",
            "allowed paths and remote data are not restored",
            "this version is broken",
        ],
    );
    assert_eq!(versions(&node).await, FIRST);
    assert!(has(&node, "~/old").await && !has(&node, "~/new").await);
    assert_has(&printed(&node, "catalog outdated").await, &["1.0.0", "3.0.0"]);
    assert_has(
        &run(&node, "catalog upgrade notes --undo").await.failed(),
        &["no upgrade to undo"],
    );
}

#[tokio::test]
async fn an_undo_at_any_node_brings_back_the_earlier_files_and_keeps_the_newer_ones() {
    let Some(registries) = registries().await else {
        return;
    };
    release(&registries, "3.0.0", &[MIGRATES_HOME]).await;
    let mut options = ClusterOptions::default();
    for (name, value) in &registries.environment {
        options = options.environment(name, value);
    }
    let cluster = options.start(2).await;
    install(&cluster.nodes[0], "").await;
    let home = cluster.node_of("notes").await;
    let node = &cluster.nodes[1 - home];
    printed(node, "catalog upgrade notes").await;
    assert!(has(node, "~/new").await);
    assert_has(
        &run(node, "catalog upgrade notes --restore-files").await.failed(),
        &["add --undo"],
    );

    let undo = "catalog upgrade notes --undo --restore-files";
    printed(node, &format!("server move notes node-{}", 1 - home)).await;
    assert_has(&run(node, undo).await.failed(), &["move the server there"]);
    printed(node, &format!("server move notes node-{home}")).await;
    assert_has(
        &printed(node, &format!("{undo} --dry-run")).await,
        &["would be replaced"],
    );
    let undone = printed(node, undo).await;
    assert_eq!(versions(node).await, FIRST);
    assert!(has(node, "~/old").await && !has(node, "~/new").await);
    let kept = undone.split(' ').find(|word| word.contains(".upgrades")).unwrap();
    assert!(
        fs::read_dir(kept)
            .unwrap()
            .any(|home| home.unwrap().path().join("home/new").exists())
    );

    printed(node, &format!("server move notes node-{}", 1 - home)).await;
    assert!(has(node, "~/old").await);
}

#[tokio::test]
async fn an_undo_brings_back_the_files_of_people_who_have_moved_since() {
    let Some(registries) = registries().await else {
        return;
    };
    release(&registries, "3.0.0", &[MIGRATES_HOME]).await;
    let mut options = ClusterOptions::default();
    for (name, value) in &registries.environment {
        options = options.environment(name, value);
    }
    let cluster = options.start(2).await;
    install(&cluster.nodes[0], "").await;
    let home = cluster.node_of("notes").await;
    let node = &cluster.nodes[home];
    let call_as = async |person: &Person, tool: &str, file: &str| {
        let path = format!("/api/v1/servers/notes/tools/{tool}/call");
        let answer = person
            .api
            .post(&path, &json!({ "arguments": { "target": file } }))
            .await
            .ok();
        outcome(&answer["result"]).is_ok()
    };
    let mut people = Vec::new();
    for number in 0..5 {
        let person = Person::add(node, &format!("person-{number}")).await;
        assert!(call_as(&person, "write", "~/old").await);
        people.push(person);
    }
    let other = Cluster::name(1 - home);
    let has_people = |placement: &Value| placement["people"][&other].is_number();
    cluster
        .wait_placement("notes", "with people on both nodes", has_people)
        .await;
    printed(node, "catalog upgrade notes").await;
    for person in &people {
        assert!(call_as(person, "read", "~/new").await);
    }

    printed(node, &format!("node drain {other}")).await;
    printed(node, "catalog upgrade notes --undo --restore-files").await;
    for person in &people {
        assert!(call_as(person, "read", "~/old").await && !call_as(person, "read", "~/new").await);
    }
}
