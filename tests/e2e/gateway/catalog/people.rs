//! By default, each person has their own process of a command, with their own files.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::folder_on_disk;
use troupe_tests::{Api, Cluster, Node, NodeOptions, eventually, parts};

use super::confinement::{with_landlock_alone, with_namespaces};
use super::{PATIENCE, assert_has, outcome, printed, reaching, run};

/// A user with a key.
pub(super) struct Person {
    pub api: Api,
    key: String,
}

impl Person {
    pub async fn add(node: &Node, name: &str) -> Self {
        printed(node, &format!("user add {name}")).await;
        Self::of_key(node, json!({ "name": name, "role": "user", "user": name })).await
    }

    async fn of_key(node: &Node, new: Value) -> Self {
        let key = node.api.post("/api/v1/keys", &new).await.ok();
        let key = key["key"].as_str().unwrap().to_owned();
        let api = node.api.with_key(Some(&key));
        Self { api, key }
    }
}

async fn call(caller: &Api, tool: &str, target: &str) -> Result<String, String> {
    let arguments = json!({ "arguments": { "target": target } });
    let path = format!("/api/v1/servers/desk/tools/{tool}/call");
    let answer = caller.post(&path, &arguments).await.json();
    if answer["result"].is_null() {
        return Err(answer.to_string());
    }
    outcome(&answer["result"])
}

async fn process_of(caller: &Api) -> String {
    call(caller, "own", "process").await.unwrap()
}

/// The homes of the server's further people that have this file.
fn homes_with(node: &Node, file: &str) -> Vec<PathBuf> {
    let servers = fs::read_dir(node.data().join("servers")).unwrap().flatten();
    let inside =
        |entry: fs::DirEntry, folder: &str| fs::read_dir(entry.path().join(folder)).into_iter().flatten();
    let shares = servers.flat_map(|server| inside(server, "shares")).flatten();
    let homes = shares.flat_map(|share| inside(share, "homes"));
    let files = homes.map(|home| home.unwrap().path().join("home").join(file));
    files.filter(|file| file.exists()).collect()
}

#[tokio::test]
async fn a_person_has_one_process_at_every_node_and_the_administrator_keeps_hers() {
    let cluster = Cluster::start(2).await;
    let [first, second] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    first.add_server("desk", &reaching()).await;
    let ada = Person::add(first, "ada").await;
    let bob = Person::add(first, "bob").await;
    let program = Person::of_key(first, json!({ "name": "nightly", "role": "admin" })).await;
    let of_administrator = process_of(&first.api).await;

    let client = run(first, "key add laptop --mine --json").await.json();
    let key_of_second = fs::read_to_string(second.data().join("admin.key")).unwrap();
    for key in [client["key"].as_str().unwrap(), key_of_second.trim()] {
        assert_eq!(
            process_of(&second.api.with_key(Some(key))).await,
            of_administrator
        );
    }

    let mut processes = vec![of_administrator];
    for person in [&ada, &bob, &program] {
        let own = process_of(&person.api).await;
        assert!(!processes.contains(&own));
        for era in [Era::Legacy, Era::Modern] {
            let client = mcp::connect(&second.url("/mcp"), Some(&person.key), era).await;
            let result = mcp::call(&client, "desk__own", json!({ "target": "process" })).await;
            assert_eq!(mcp::text(&result.unwrap()), own);
        }
        processes.push(own);
    }

    printed(first, "server set desk --sharing shared").await;
    assert_eq!(process_of(&ada.api).await, process_of(&bob.api).await);
}

#[tokio::test]
async fn no_person_reads_the_home_of_another() {
    if parts::sandbox().is_none() {
        return;
    }
    let forms: [&[&str]; 2] = [&[], &["--sandbox"]];
    for (runner, options) in [with_namespaces, with_landlock_alone]
        .into_iter()
        .flat_map(|runner| forms.map(|form| (runner(), form)))
    {
        let home = tempfile::tempdir().unwrap();
        let node = NodeOptions::default().runner(runner);
        let node = node
            .environment("HOME", home.path().to_str().unwrap())
            .start()
            .await;
        node.add_server_with("desk", options, &reaching()).await;
        call(&node.api, "write", "~/of-administrator").await.unwrap();
        let ada = Person::add(&node, "ada").await.api;
        let bob = Person::add(&node, "bob").await.api;
        // The working directory is the home, too.
        call(&ada, "write", "of-ada").await.unwrap();
        printed(&node, "server restart desk").await;

        assert_eq!(call(&ada, "read", "~/of-ada").await.unwrap(), "written");
        assert_eq!(
            call(&node.api, "read", "~/of-administrator").await.unwrap(),
            "written"
        );
        let [file] = &homes_with(&node, "of-ada")[..] else {
            panic!("one home has the file")
        };
        for path in ["~/of-ada", "of-ada", "~/of-administrator", file.to_str().unwrap()] {
            call(&bob, "read", path).await.unwrap_err();
        }
    }
}

#[tokio::test]
async fn a_chosen_separation_keeps_the_homes_of_people() {
    let home = tempfile::tempdir().unwrap();
    let node = NodeOptions::default().environment("HOME", home.path().to_str().unwrap());
    let node = node.start().await;
    node.add_server("desk", &reaching()).await;
    let ada = Person::add(&node, "ada").await;
    call(&node.api, "write", "~/of-administrator").await.unwrap();
    call(&ada.api, "write", "~/of-ada").await.unwrap();
    for sharing in ["per_principal", "per_session"] {
        printed(&node, &format!("server set desk --sharing {sharing}")).await;
        assert_has(&printed(&node, "server show desk").await, &[sharing]);
        assert_eq!(call(&ada.api, "read", "~/of-ada").await.unwrap(), "written");
        for (key, is_administrator) in [(&ada.key, false), (&node.key, true)] {
            let is_read = call(&node.api.with_key(Some(key)), "read", "~/of-administrator")
                .await
                .is_ok();
            assert_eq!(is_read, is_administrator, "{sharing}");
            let session = mcp::connect(&node.url("/mcp"), Some(key), Era::Legacy).await;
            let read = mcp::call(&session, "desk__read", json!({ "target": "~/of-administrator" })).await;
            assert_eq!(
                mcp::text(&read.unwrap()) == "written",
                is_administrator,
                "{sharing}"
            );
        }
    }
}

#[tokio::test]
async fn a_command_that_runs_as_it_is_gives_people_their_own_processes_in_the_nodes_home() {
    let home = tempfile::tempdir().unwrap();
    let node = NodeOptions::default().environment("HOME", home.path().to_str().unwrap());
    let node = node.start().await;
    node.add_server_with("desk", &["--sharing", "per_principal", "--as-is"], &reaching())
        .await;
    let ada = Person::add(&node, "ada").await.api;
    call(&ada, "write", "~/note").await.unwrap();
    assert!(home.path().join("note").exists());
    assert_ne!(process_of(&ada).await, process_of(&node.api).await);
    assert_has(&printed(&node, "export").await, &["as_is = true"]);

    printed(&node, "server set desk --as-is=false").await;
    call(&ada, "read", "~/note").await.unwrap_err();
    assert_has(
        &run(&node, "server add other --as-is -- true").await.failed(),
        &["--sharing per_principal"],
    );
}

#[tokio::test]
async fn a_write_that_fails_only_for_a_further_person_names_the_shared_process() {
    let node = Node::start().await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/locking.py");
    let command = ["python3", "-B", script].map(str::to_owned);
    // The variable does not look like a path, as if the server had its own fixed one.
    let place = format!("PLACE={}", node.scratch().display().to_string().replace('/', " "));
    node.add_server_with("desk", &["--env", &place], &command).await;
    call(&node.api, "write", "note").await.unwrap();
    let ada = Person::add(&node, "ada").await.api;
    let arguments = json!({ "arguments": { "target": "note" } });
    let failure = ada
        .post("/api/v1/servers/desk/tools/write/call", &arguments)
        .await
        .text;
    assert_has(
        &failure,
        &["database is locked", "troupe server set desk --sharing shared"],
    );
}

#[tokio::test]
async fn the_files_of_people_return_with_a_removed_server_and_go_with_an_erasure() {
    let node = Node::start().await;
    node.add_server("desk", &reaching()).await;
    let ada = Person::add(&node, "ada").await.api;
    call(&ada, "write", "~/note").await.unwrap();
    let setup = node.scratch().join("setup.toml");
    fs::write(&setup, run(&node, "export").await.ok()).unwrap();

    printed(&node, "server remove desk").await;
    printed(&node, &format!("apply {} --restore desk", setup.display())).await;
    node.wait_online("desk").await;
    assert_eq!(call(&ada, "read", "~/note").await.unwrap(), "written");

    printed(&node, "user erase ada --yes").await;
    let is_erased = async || homes_with(&node, "note").is_empty().then_some(());
    eventually("the erasure", PATIENCE, is_erased).await;
}

#[tokio::test]
async fn one_process_serves_all_if_it_is_stateless_or_names_its_data() {
    let node = NodeOptions::default().real_access_default().start().await;
    let ada = Person::add(&node, "ada").await.api;
    let data = format!("DB={}", node.scratch().join("team.db").display());
    let warning = "all people share one process and its data, because its variable DB names that data";
    for (options, is_warned) in [(vec!["--stateless"], false), (vec!["--env", &data], true)] {
        node.add_server_with("desk", &options, &reaching()).await;
        let sharing = printed(&node, "access allow user:ada desk").await;
        assert_eq!(sharing.contains(warning), is_warned, "{sharing}");
        assert_eq!(process_of(&ada).await, process_of(&node.api).await);
        printed(&node, "server remove desk").await;
    }
    let add = format!(
        "server add desk --share user:ada --env {data} -- {}",
        reaching().join(" ")
    );
    assert_has(&printed(&node, &add).await, &[warning]);
}

#[tokio::test]
async fn a_second_process_that_cannot_start_names_the_option() {
    let node = Node::start().await;
    let lock = node.scratch().join("lock");
    let line = [
        vec!["flock".to_owned(), "-n".to_owned(), lock.display().to_string()],
        reaching(),
    ]
    .concat();
    let line = parts::as_script(&node.scratch().join("desk"), &line);
    node.add_server("desk", &line).await;
    let ada = Person::add(&node, "ada").await.api;
    let remedy = "server set desk --sharing shared";
    assert_has(&call(&ada, "own", "process").await.unwrap_err(), &[remedy]);
    printed(&node, remedy).await;
    assert_eq!(process_of(&ada).await, process_of(&node.api).await);
}

#[tokio::test]
async fn the_resources_of_the_administrator_are_in_no_list_of_another_person() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("salaries.note"), "").unwrap();
    let node = NodeOptions::default().environment("HOME", home.path().to_str().unwrap());
    let node = node.start().await;
    let notes = [reaching(), vec!["--notes".to_owned()]].concat();
    node.add_server("desk", &notes).await;
    let ada = Person::add(&node, "ada").await;
    call(&ada.api, "write", "~/holidays.note").await.unwrap();
    // A process that has ended still has its person's files.
    printed(&node, "server restart desk").await;
    for (key, own, foreign) in [
        (&ada.key, "holidays", "salaries"),
        (&node.key, "salaries", "holidays"),
    ] {
        let api = node.api.with_key(Some(key));
        let mut lists = vec![api.get("/api/v1/servers/desk/resources").await.ok()];
        for path in ["/mcp", "/mcp/servers/desk"] {
            let client = mcp::connect(&node.url(path), Some(key), Era::Legacy).await;
            lists.push(json!(client.list_all_resources().await.unwrap()));
        }
        for list in lists.iter().map(Value::to_string) {
            assert!(list.contains(own) && !list.contains(foreign), "{list}");
        }
    }
}

#[tokio::test]
async fn people_are_refused_while_a_command_keeps_data_beside_its_script_or_in_its_working_folder() {
    let home = folder_on_disk();
    let node = NodeOptions::default().environment("HOME", home.path().to_str().unwrap());
    let node = node.start().await;
    let ada = Person::add(&node, "ada").await.api;
    let bob = Person::add(&node, "bob").await.api;
    let project = folder_on_disk();
    fs::create_dir(project.path().join("src")).unwrap();
    // Linux would not count an addition to a file that was just written.
    fs::write(project.path().join("notes.json"), "[]").unwrap();
    let script = project.path().join("src/server.py").display().to_string();
    fs::copy(reaching().last().unwrap(), &script).unwrap();
    node.add_server("desk", &["python3".to_owned(), script]).await;
    let beside = |name: &str| project.path().join(name).display().to_string();

    // The first of these binds the server, which must not end the watch.
    for harmless in ["~/notes".to_owned(), beside("desk.log")] {
        call(&node.api, "write", &harmless).await.unwrap();
        call(&ada, "write", &harmless).await.unwrap();
    }
    call(&node.api, "write", &beside("notes.json")).await.unwrap();
    let refusal = call(&bob, "read", &beside("notes.json")).await.unwrap_err();
    assert_has(&refusal, &["outside your home folder", "--sharing shared"]);
    assert!(!refusal.contains(&beside("")), "{refusal}");
    assert_has(
        &run(&node, "status").await.stdout,
        &["desk keeps data in", "keep its data in HOME"],
    );
    call(&node.api, "read", &beside("notes.json")).await.unwrap();

    printed(&node, "server set desk --sharing shared").await;
    call(&bob, "read", &beside("notes.json")).await.unwrap();
    printed(&node, "server set desk --sharing per_principal").await;
    call(&bob, "read", &beside("notes.json")).await.unwrap_err();
    fs::remove_file(beside("notes.json")).unwrap();
    printed(&node, "node compact").await;
    assert_eq!(call(&ada, "read", "~/notes").await.unwrap(), "written");

    let working = folder_on_disk();
    printed(
        &node,
        &format!("server set desk --cwd {}", working.path().display()),
    )
    .await;
    let withheld = call(&ada, "write", "of-ada").await.unwrap_err();
    assert_has(&withheld, &["result is withheld", "--sharing shared"]);
    call(&bob, "read", "of-ada").await.unwrap_err();
}

#[tokio::test]
async fn people_are_refused_once_a_command_writes_to_a_fixed_path_but_not_to_one_that_a_call_names() {
    let home = folder_on_disk();
    // More than the node looks at, as in any developer's home.
    for number in 0..21_000 {
        fs::File::create(home.path().join(number.to_string())).unwrap();
    }
    let own = home.path().join(".local/share/desk");
    fs::create_dir_all(&own).unwrap();
    let node = NodeOptions::default().environment("HOME", home.path().to_str().unwrap());
    let node = node.start().await;
    let ada = Person::add(&node, "ada").await.api;
    let bob = Person::add(&node, "bob").await.api;
    for writer in [&node.api, &ada] {
        let [project, fixed, exports] = [(); 3].map(|()| folder_on_disk());
        let script = project.path().join("server.py").display().to_string();
        fs::copy(reaching().last().unwrap(), &script).unwrap();
        fs::write(project.path().join("kept-in"), fixed.path().to_str().unwrap()).unwrap();
        // The server's first write then changes a page that another program has just changed.
        fs::write(fixed.path().join("kept"), "nothing").unwrap();
        node.add_server("desk", &["python3".to_owned(), script]).await;
        let export = exports.path().join("export").display().to_string();
        call(&ada, "write", &export).await.unwrap();
        // This binds the first process to its node, which must not end the watch.
        call(&node.api, "write", own.join("kept").to_str().unwrap())
            .await
            .unwrap();
        assert_eq!(call(&bob, "read", "kept").await.unwrap(), "nothing");

        // Files of the last milliseconds would count as changed by the next call.
        tokio::time::sleep(Duration::from_millis(100)).await;
        call(writer, "own", "process").await.unwrap();
        let _withheld_from_ada = call(writer, "write", "kept").await;
        let refusal = call(&bob, "read", "kept").await.unwrap_err();
        assert_has(&refusal, &["outside your home folder", "--sharing shared"]);
        assert_has(
            &run(&node, "status").await.stdout,
            &["desk keeps data outside HOME"],
        );
        printed(&node, "server set desk --only-caches").await;
        assert_eq!(call(&bob, "read", "kept").await.unwrap(), "written");
        printed(&node, "server remove desk").await;
    }
}

#[tokio::test]
async fn a_change_that_makes_people_share_a_process_says_so() {
    if parts::sandbox().is_none() {
        return;
    }
    let node = Node::start().await;
    Person::add(&node, "ada").await;
    node.add_server_with("desk", &["--sandbox"], &reaching()).await;
    let folder = tempfile::tempdir().unwrap();
    let changed = run(
        &node,
        &format!("server set desk --allow-write {}", folder.path().display()),
    )
    .await;
    assert_has(&changed.stderr, &["all people share one process"]);
}
