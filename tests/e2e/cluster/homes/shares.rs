//! The people of a server spread over the nodes, and what happens to one share leaves the others alone.

use std::path::Path;
use std::time::Duration;

use futures::{StreamExt, stream};
use serde_json::{Value, json};
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::files::files_containing;
use troupe_tests::node::folder_on_disk;
use troupe_tests::report::figure;
use troupe_tests::{Api, Cluster, ClusterOptions, Node, eventually, parts};

const SERVER: &str = "notes";
const CALLERS_AT_ONCE: usize = 4;
/// The planner asks about resting shares twice a minute.
pub const SPREAD_WITHIN: Duration = Duration::from_secs(120);

/// A key without a user, which is a person of its own.
pub struct Person {
    pub name: String,
    key: String,
}

impl Person {
    pub fn at(&self, node: &Node) -> Api {
        node.api.with_key(Some(&self.key))
    }

    async fn assert_has_note(&self, node: &Node) {
        assert_eq!(
            first_answer(&self.at(node), SERVER, "read", &json!({})).await,
            self.name
        );
    }
}

pub async fn add_people(node: &Node, count: usize) -> Vec<Person> {
    let adding = stream::iter(0..count).map(async |number| {
        let name = format!("person-{number:04}");
        let made = node
            .api
            .post("/api/v1/keys", &json!({ "name": name, "role": "user" }))
            .await
            .ok();
        let key = made["key"].as_str().unwrap().to_owned();
        Person { name, key }
    });
    adding.buffered(CALLERS_AT_ONCE).collect().await
}

/// Each person stores their name.
pub async fn write_names(node: &Node, people: &[Person]) {
    let writing = async |person: &Person| notes::write(&person.at(node), SERVER, &person.name).await;
    stream::iter(people)
        .for_each_concurrent(CALLERS_AT_ONCE, writing)
        .await;
}

/// Processes end soon after their last call, and a new node gets shares at once.
pub fn with_short_idle_time() -> ClusterOptions {
    ClusterOptions::default()
        .environment("TROUPE_UPSTREAM_CONNECTION_IDLE_MS_MAX", "2000")
        .environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "0")
}

/// Waits until all people are counted, and no node has more than so many. Returns their numbers.
pub async fn wait_spread(node: &Node, people: usize, on_node_max: usize) -> Value {
    eventually("the people to spread", SPREAD_WITHIN, async || {
        let mut detail = node.api.try_get(&format!("/api/v1/servers/{SERVER}")).await?;
        let by_node = detail["placement"]["people"].take();
        let counts: Vec<usize> = by_node
            .as_object()?
            .values()
            .map(|count| count.as_u64().unwrap() as usize)
            .collect();
        let is_spread =
            counts.iter().sum::<usize>() == people && counts.iter().all(|count| *count <= on_node_max);
        is_spread.then_some(by_node)
    })
    .await
}

async fn wait_copied(cluster: &Cluster) {
    let is_complete = |placement: &Value| placement["is_copy_behind"].is_null();
    cluster
        .wait_placement(SERVER, "with complete copies", is_complete)
        .await;
}

#[tokio::test]
async fn sleeping_people_move_to_a_new_node_with_their_files_and_return_with_a_backup() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = with_short_idle_time().start(1).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &["--sandbox"], &notes::command(SERVER))
                .await;
            notes::write(&cluster.nodes[0].api, SERVER, "of the administrator").await;
            let people = add_people(&cluster.nodes[0], 10).await;
            write_names(&cluster.nodes[0], &people).await;
            let backup = cluster.nodes[0]
                .scratch()
                .join("people.backup")
                .display()
                .to_string();
            cluster.nodes[0].back_up(&backup).await;

            cluster.join().await;
            wait_spread(&cluster.nodes[1], people.len(), 7).await;
            let shown = cluster.nodes[0].cli(&["server", "show", SERVER]).await.ok();
            assert!(
                shown.contains(" on node-0, ") && shown.contains(" on node-1"),
                "{shown}"
            );
            for person in &people {
                person.assert_has_note(&cluster.nodes[1]).await;
                notes::write(&person.at(&cluster.nodes[0]), SERVER, "after the backup").await;
            }
            let warned = cluster.nodes[0]
                .cli(&["server", "set", SERVER, "--stateless"])
                .await
                .stderr;
            assert!(warned.contains("stop using their own files"), "{warned}");
            assert_eq!(
                notes::call(&people[0].at(&cluster.nodes[0]), SERVER, "read").await,
                "of the administrator"
            );
            cluster.nodes[0]
                .cli(&["server", "set", SERVER, "--no-stateless"])
                .await
                .ok();
            for person in &people {
                assert_eq!(
                    notes::call(&person.at(&cluster.nodes[0]), SERVER, "read").await,
                    "after the backup"
                );
            }
            let status = cluster.nodes[0].cli(&["status"]).await.stdout;
            assert!(!status.contains("set aside"), "{status}");

            cluster.nodes[0]
                .cli_with_passphrase(&["restore", &backup, "--replace-everything"])
                .await
                .ok();
            for person in &people {
                person.assert_has_note(&cluster.nodes[0]).await;
            }
            assert_eq!(
                notes::call(&cluster.nodes[1].api, SERVER, "read").await,
                "of the administrator"
            );
        })
        .await;
}

#[tokio::test]
async fn a_rebalance_moves_people_with_processes_and_a_killed_node_interrupts_only_its_people() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = Cluster::start(1).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &["--sandbox"], &notes::command(SERVER))
                .await;
            let people = add_people(&cluster.nodes[0], 9).await;
            write_names(&cluster.nodes[0], &people).await;
            wait_spread(&cluster.nodes[0], 9, 9).await;
            for _ in 1..3 {
                cluster.join().await;
            }
            cluster.wait_stable().await;
            let planned = cluster.nodes[1].cli(&["node", "rebalance"]).await.ok();
            assert!(
                planned.contains("nothing to move") && planned.contains("--include-used"),
                "{planned}"
            );
            let moved = cluster.nodes[1]
                .cli(&["node", "rebalance", "--include-used"])
                .await
                .ok();
            assert!(moved.contains("of people"), "{moved}");
            wait_spread(&cluster.nodes[1], 9, 5).await;
            wait_copied(cluster).await;

            // The node of the first process, for which the people on other nodes must not wait.
            let mut others = Vec::new();
            for person in people
                .iter()
                .filter(|person| !has_home_only_on(cluster, person, 0))
            {
                others.push((
                    person,
                    notes::call(&person.at(&cluster.nodes[1]), SERVER, "work").await,
                ));
            }
            assert!((4..9).contains(&others.len()));
            let event_before = cluster.latest_event().await;
            cluster.kill(0).await;
            for (person, process) in &others {
                assert_eq!(
                    &notes::call(&person.at(&cluster.nodes[1]), SERVER, "work").await,
                    process
                );
            }
            for person in &people {
                person.assert_has_note(&cluster.nodes[2]).await;
            }
            cluster.wait_server_event(SERVER, &event_before, "share ").await;
        })
        .await;
}

/// A node removes the homes that have left it only after some seconds.
fn has_home_only_on(cluster: &Cluster, person: &Person, node: usize) -> bool {
    let shares = |other: usize| {
        cluster.nodes[other]
            .data()
            .join("servers")
            .join(SERVER)
            .join("shares")
    };
    cluster
        .live()
        .into_iter()
        .all(|other| other == node || files_containing(&shares(other), &person.name).is_empty())
}

/// Writes to a folder in memory are no evidence.
async fn start_on_disk(folder: &Path) -> Cluster {
    let mut cluster = ClusterOptions::default()
        .founder_data(folder.join("0"))
        .start(1)
        .await;
    for node in 1..3 {
        cluster
            .join_with(|options| options.data(folder.join(node.to_string())))
            .await;
    }
    cluster.wait_stable().await;
    cluster
}

#[tokio::test]
async fn without_a_sandbox_a_home_moves_and_a_write_outside_it_binds_only_its_share() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let outside = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut cluster = start_on_disk(folder.path()).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/reaching.py");
            cluster.nodes[0]
                .add_server(SERVER, &["python3", script].map(str::to_owned))
                .await;
            let call = async |node: &Node, person: &Person, tool: &str, target: &str| {
                try_call(&person.at(node), SERVER, tool, &json!({ "target": target }))
                    .await
                    .unwrap()
            };
            let people = add_people(&cluster.nodes[0], 8).await;
            for person in &people {
                call(&cluster.nodes[0], person, "write", &format!("~/{}", person.name)).await;
            }
            let by_node = wait_spread(&cluster.nodes[0], 8, 5).await;
            let status = cluster.nodes[0].cli(&["status"]).await.stdout;
            assert!(!status.contains("fail over"), "{status}");

            cluster.nodes[0].cli(&["node", "drain", "node-2"]).await.ok();
            assert!(by_node["node-2"].is_number(), "{by_node}");
            assert!(wait_spread(&cluster.nodes[0], 8, 8).await["node-2"].is_null());
            for person in &people {
                assert_eq!(
                    call(&cluster.nodes[0], person, "read", &format!("~/{}", person.name)).await,
                    "written"
                );
            }

            let file = outside.path().join("note").display().to_string();
            call(&cluster.nodes[0], &people[0], "write", &file).await;
            let warning = cluster.wait_warning(0, "server_bound", SERVER).await;
            assert!(warning.contains("has written outside its home"), "{warning}");
            let bound = usize::from(warning.contains("node-1"));
            let drained = cluster.nodes[0]
                .cli(&["node", "drain", &Cluster::name(bound)])
                .await;
            assert!(drained.stderr.contains("T8015"), "{}", drained.stderr);
            let by_node = wait_spread(&cluster.nodes[0], 8, 8).await;
            assert!(
                by_node[Cluster::name(bound)]
                    .as_u64()
                    .is_some_and(|count| count <= 3),
                "{by_node}"
            );
            let other = Cluster::name(1 - bound);
            cluster.nodes[0]
                .cli(&["server", "move", SERVER, &other, "--leave-files"])
                .await
                .ok();
            assert_eq!(wait_spread(&cluster.nodes[0], 8, 8).await[other], 8);
        })
        .await;
}

#[tokio::test]
async fn a_write_at_the_end_of_a_process_binds_it_unless_it_is_in_a_personal_home() {
    let folder = folder_on_disk();
    let options = ClusterOptions::default().environment("HOME", folder.path().to_str().unwrap());
    let mut cluster = options.founder_data(folder.path().join("0")).start(1).await;
    cluster
        .join_with(|options| options.data(folder.path().join("1")))
        .await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let node = &cluster.nodes[0];
            let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/reaching.py");
            let command = ["python3", script].map(str::to_owned);
            node.add_server_with(SERVER, &["--env", "SAVE_AS=saved"], &command)
                .await;
            let person = add_people(node, 1).await[0].at(node);
            for caller in [&node.api, &person] {
                try_call(caller, SERVER, "own", &json!({ "target": "process" }))
                    .await
                    .unwrap();
            }
            let status = node.cli(&["status"]).await.stdout;
            assert!(!status.contains("fail over"), "{status}");

            node.cli(&["server", "restart", SERVER]).await.ok();
            let warning = cluster.wait_warning(0, "server_bound", SERVER).await;
            assert!(warning.contains("has written to the disk"), "{warning}");
            let saved = first_answer(&person, SERVER, "read", &json!({ "target": "~/saved" })).await;
            assert_eq!(saved, "written");
            let status = node.cli(&["status"]).await.stdout;
            assert!(
                !status.contains("Some people") && !status.contains("1 person"),
                "{status}"
            );
        })
        .await;
}

#[tokio::test]
async fn people_list_and_call_tools_while_the_first_process_waits_for_its_node() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = ClusterOptions::default()
        .environment("TROUPE_UPSTREAM_HOME_BYTES_MAX", "100000")
        .start(3)
        .await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &["--sandbox"], &notes::command(SERVER))
                .await;
            let people = add_people(&cluster.nodes[0], 4).await;
            write_names(&cluster.nodes[0], &people).await;
            notes::call(&cluster.nodes[0].api, SERVER, "fill").await;
            cluster
                .wait_placement(SERVER, "bound", |placement| placement["bound_by"].is_string())
                .await;
            let first = cluster.node_of(SERVER).await;
            let witness = (first + 1) % 3;
            cluster.kill(first).await;
            cluster.wait_warning(witness, "server_stays", SERVER).await;
            for person in &people {
                person.assert_has_note(&cluster.nodes[witness]).await;
                let tools = person
                    .at(&cluster.nodes[witness])
                    .get("/api/v1/servers/notes/tools")
                    .await
                    .ok();
                assert_eq!(tools["items"][0]["name"], "write");
            }
            let api = &cluster.nodes[witness].api;
            eventually("the server to be degraded", SPREAD_WITHIN, async || {
                let detail = api.try_get("/api/v1/servers/notes").await?;
                assert_ne!(detail["status"], "offline");
                (detail["status"] == "degraded").then_some(())
            })
            .await;
        })
        .await;
}

#[tokio::test]
async fn people_who_write_to_one_folder_stay_with_the_first_process() {
    if parts::sandbox().is_none() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = with_short_idle_time().start(2).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let options = [
                "--sandbox",
                "--sharing",
                "per_principal",
                "--allow-write",
                folder.path().to_str().unwrap(),
            ];
            cluster.nodes[0]
                .add_server_with(SERVER, &options, &notes::command(SERVER))
                .await;
            let people = add_people(&cluster.nodes[0], 5).await;
            write_names(&cluster.nodes[1], &people).await;
            assert_eq!(wait_spread(&cluster.nodes[0], 5, 5).await, json!({ "node-0": 5 }));

            cluster.nodes[0]
                .cli(&["server", "move", SERVER, "node-1", "--leave-files"])
                .await
                .ok();
            for person in &people {
                person.assert_has_note(&cluster.nodes[0]).await;
            }
            eventually("all people on node-1", SETTLED_WITHIN, async || {
                (wait_spread(&cluster.nodes[0], 5, 5).await == json!({ "node-1": 5 })).then_some(())
            })
            .await;
        })
        .await;
}

#[tokio::test]
async fn a_hundred_people_spread_from_one_node_to_five() {
    let (Some(_), Some(memory)) = (parts::sandbox(), parts::memory()) else {
        return;
    };
    let mut cluster = with_short_idle_time().start(1).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let modules = Path::new(&memory[0]).ancestors().nth(2).unwrap().to_str().unwrap();
            cluster.nodes[0].add_server_with(SERVER, &["--sandbox", "--allow-read", modules], &memory).await;
            let people = add_people(&cluster.nodes[0], 100).await;
            let first = cluster.nodes[0].api.clone();
            let writing = stream::iter(&people).for_each_concurrent(2, async |person| {
                let entities = json!({ "entities": [{ "name": person.name, "entityType": "note", "observations": [] }] });
                try_call(&first.with_key(Some(&person.key)), SERVER, "create_entities", &entities).await.unwrap();
            });
            let growing = async {
                wait_some_people(&first, 50).await;
                for _ in 1..5 {
                    cluster.join().await;
                }
            };
            tokio::join!(writing, growing);
            let by_node = wait_spread(&cluster.nodes[0], 100, 30).await;
            figure("100 people on five nodes", by_node.to_string(), "30 on a node".to_owned());

            wait_copied(cluster).await;
            cluster.kill(3).await;
            let reading = stream::iter(&people).for_each_concurrent(2, async |person| {
                let graph = first_answer(&person.at(&cluster.nodes[1]), SERVER, "read_graph", &json!({})).await;
                assert!(graph.contains(&person.name) && graph.matches("person-").count() == 1, "{graph}");
            });
            reading.await;
        })
        .await;
}

async fn wait_some_people(api: &Api, count: u64) {
    eventually("the first people", SPREAD_WITHIN, async || {
        let detail = api.try_get(&format!("/api/v1/servers/{SERVER}")).await?;
        (detail["placement"]["people"]["node-0"].as_u64()? >= count).then_some(())
    })
    .await;
}
