//! `troupe up --demo`: what it shows, and that it leaves nothing behind.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use troupe_testbed::process::{Signal, command_line, descendants, is_running, signal};
use troupe_tests::{Api, binary, cli, eventually};

/// Only ends a hang.
const WITHIN: Duration = Duration::from_secs(180);
const SERVERS: [&str; 5] = ["helpdesk", "shipping", "shop", "weather", "wiki"];

/// A person's machine, with settings with which no node would start.
struct Machine(TempDir);

impl Machine {
    fn new() -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        for folder in ["home", "tmp", "bin"] {
            fs::create_dir(machine.path(folder)).unwrap();
        }
        fs::write(machine.path("cluster.toml"), "not TOML").unwrap();
        let opener = machine.path("bin/xdg-open");
        fs::write(&opener, "#!/bin/sh\necho \"$1\" > \"$HOME/../opened\"\n").unwrap();
        fs::set_permissions(opener, fs::Permissions::from_mode(0o755)).unwrap();
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn start(&self, command: &mut Command) -> Child {
        let printed = fs::File::create(self.path("printed")).unwrap();
        command
            .current_dir(self.0.path())
            .env_clear()
            .env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()))
            .env("HOME", self.path("home"))
            .env("TMPDIR", self.path("tmp"))
            .env("DISPLAY", ":99")
            .env("TROUPE_DATA", self.path("home/data"))
            .env("TROUPE_CONFIG", self.path("cluster.toml"))
            .env("TROUPE_JOIN", "no join string")
            .env("TROUPE_EDGE_LISTEN", "no address")
            .stdin(Stdio::piped())
            .stdout(printed.try_clone().unwrap())
            .stderr(printed)
            .kill_on_drop(true);
        command.spawn().unwrap()
    }

    fn start_demo(&self, flags: &[&str]) -> Child {
        self.start(Command::new(binary::path()).args(["up", "--demo"]).args(flags))
    }

    async fn instructions(&self, demo: &mut Child) -> String {
        eventually("the instructions", WITHIN, async || {
            let printed = self.read("printed");
            assert_eq!(demo.try_wait().unwrap(), None, "{printed}");
            printed.contains("Press Ctrl-C").then_some(printed)
        })
        .await
    }

    fn files(&self) -> Vec<PathBuf> {
        let folders = ["home", "tmp"].map(|folder| fs::read_dir(self.path(folder)).unwrap());
        folders
            .into_iter()
            .flatten()
            .map(|file| file.unwrap().path())
            .collect()
    }

    /// Sends a signal, waits until no process and no file is left, and returns the exit code.
    async fn end(&self, mut demo: Child, by: Signal) -> Option<i32> {
        let pid = demo.id().unwrap();
        let processes = descendants(pid);
        assert!(!processes.is_empty() && !self.files().is_empty());
        signal(pid, by).unwrap();
        let is_gone = async || {
            let runs = processes.iter().chain([&pid]).any(|&process| is_running(process));
            (!runs).then_some(())
        };
        eventually("the end of all processes", WITHIN, is_gone).await;
        assert_eq!(self.files(), Vec::<PathBuf>::new());
        demo.wait().await.unwrap().code()
    }
}

fn word_after<'a>(text: &'a str, before: &str) -> &'a str {
    let rest = text
        .split_once(before)
        .unwrap_or_else(|| panic!("no {before:?} in {text}"))
        .1;
    rest.split_whitespace().next().unwrap()
}

fn processes_with(ancestor: u32, word: &str) -> BTreeSet<u32> {
    let all = descendants(ancestor).into_iter();
    all.filter(|&pid| command_line(pid).contains(word)).collect()
}

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().unwrap()
}

fn api_of(member: &Value, key: &str) -> Api {
    let address = member["edge_address"].as_str().unwrap();
    assert!(
        address.starts_with("127.0.0.1:") && !address.ends_with(":7500"),
        "{address}"
    );
    Api::new(format!("http://{address}"), Some(key.trim().to_owned()))
}

async fn sign_in(link: &str) {
    let (address, code) = link.trim().split_once("/#/console?code=").unwrap();
    let login = json!({ "code": code });
    let me = Api::new(address, None).post("/api/v1/login", &login).await.ok();
    assert_eq!(me["role"], "admin");
}

/// Successful calls of a server, through all nodes that respond.
async fn answered_calls(api: &Api, server: &str) -> u64 {
    let nodes = api.get("/api/v1/call-statistics").await.ok();
    let counts = items(&nodes)
        .iter()
        .flat_map(|node| node["counts"].as_array().unwrap());
    let answered = counts.filter(|count| count["server"] == server && count["outcome"] == "answered");
    answered.map(|count| count["calls"].as_u64().unwrap()).sum()
}

async fn wait_for_traffic(api: &Api) {
    for server in SERVERS {
        let before = answered_calls(api, server).await;
        let has_grown = async || (answered_calls(api, server).await > before).then_some(());
        eventually(&format!("a call of {server}"), WITHIN, has_grown).await;
    }
}

#[tokio::test]
async fn the_demo_does_what_its_instructions_say() {
    let machine = Machine::new();
    let mut demo = machine.start_demo(&[]);
    let printed = machine.instructions(&mut demo).await;
    sign_in(word_after(&printed, "Console")).await;

    let data = PathBuf::from(word_after(&printed, "--data"));
    let cluster = cli::run(&data, &["node", "list", "--json"]).await.json();
    let members = cluster["members"].as_array().unwrap();
    assert_eq!(members.len(), 3, "{cluster}");
    let key = fs::read_to_string(data.join("admin.key")).unwrap();
    for api in members.iter().map(|member| api_of(member, &key)) {
        let has_servers = async || {
            let status = api.try_get("/api/v1/status").await?;
            (status["ready"] == true && status["servers"]["online"] == SERVERS.len() + 1).then_some(())
        };
        eventually("a ready node with all servers", WITHIN, has_servers).await;
        let models = api.get("/api/v1/models").await.ok();
        assert_eq!(models["folder"], json!(machine.path("home/data/models")));
    }
    let api = api_of(&members[0], &key);
    wait_for_traffic(&api).await;

    let questions = printed
        .split_once("Chat")
        .unwrap()
        .1
        .split_once("Commands")
        .unwrap()
        .0;
    let questions: Vec<&str> = questions.trim().lines().map(str::trim).collect();
    let expected = ["sunny", "broken pole", "receipts", "cancelled"];
    assert_eq!(questions.len(), expected.len(), "{questions:?}");
    for (question, expected) in questions.into_iter().zip(expected) {
        let mut answer = cli::run(&data, &["ask", "--json", question]).await.json();
        if expected == "cancelled" {
            assert_eq!(answer["status"], "approval_needed", "{answer}");
            answer = cli::run(&data, &["ask", "--json", "--continue", "yes"])
                .await
                .json();
        }
        assert_eq!(answer["status"], "answered", "{answer}");
        assert!(
            answer["answer"]
                .as_str()
                .unwrap()
                .to_lowercase()
                .contains(expected),
            "{answer}"
        );
    }

    let request = async || items(&api.try_get("/api/v1/approvals").await?).first().cloned();
    let request = eventually("a request for approval", WITHIN, request).await;
    cli::run(&data, &["approval", "approve", request["id"].as_str().unwrap()])
        .await
        .ok();
    eventually("the approved change", WITHIN, async || {
        let call = ["tool", "call", "shop", "get_order", r#"{"order_number":1044}"#];
        cli::run(&data, &call)
            .await
            .ok()
            .contains("cancelled")
            .then_some(())
    })
    .await;

    let pid = demo.id().unwrap();
    let victim = word_after(&printed, "kill -9").parse().unwrap();
    let lost = processes_with(victim, "demo-server");
    signal(victim, Signal::KILL).unwrap();
    eventually(
        "new processes for the servers of the killed node",
        WITHIN,
        async || {
            let servers = processes_with(pid, "demo-server");
            (!is_running(victim) && servers.len() == SERVERS.len() && servers.is_disjoint(&lost))
                .then_some(())
        },
    )
    .await;
    wait_for_traffic(&api).await;
    eventually("the return of the killed node", WITHIN, async || {
        let cluster = api.try_get("/api/v1/cluster").await?;
        let are_up = cluster["members"]
            .as_array()?
            .iter()
            .all(|member| member["state"] == "up");
        (are_up && machine.read("printed").contains("is starting again")).then_some(())
    })
    .await;

    assert!(!machine.path("opened").exists(), "a browser without a terminal");
    assert_eq!(machine.end(demo, Signal::INT).await, Some(0));
}

/// Notes for information are no warnings.
fn assert_calm(found: &Value) {
    let is_note = |item: &Value| item["severity"] == "info";
    assert!(found.as_array().unwrap().iter().all(is_note), "{found:#}");
}

/// The traffic includes a server that fails now and then, a slow one, and a call that waits for approval.
#[tokio::test]
#[ignore = "takes ten minutes, or DEMO_SECONDS"]
async fn healthy_traffic_raises_no_warning() {
    let seconds: u64 = std::env::var("DEMO_SECONDS").map_or(600, |seconds| seconds.parse().unwrap());
    let machine = Machine::new();
    let mut demo = machine.start_demo(&[]);
    let printed = machine.instructions(&mut demo).await;
    let data = PathBuf::from(word_after(&printed, "--data"));
    let key = fs::read_to_string(data.join("admin.key")).unwrap();
    let cluster = cli::run(&data, &["node", "list", "--json"]).await.json();
    let members = cluster["members"].as_array().unwrap();
    let apis = Vec::from_iter(members.iter().map(|member| api_of(member, &key)));

    let started = Instant::now();
    let mut looks = tokio::time::interval(Duration::from_secs(1));
    while started.elapsed().as_secs() < seconds {
        looks.tick().await;
        for api in &apis {
            assert_calm(&api.get("/api/v1/overview").await.ok()["warnings"]);
        }
        // Events also have a warning that ended between two looks.
        assert_calm(&apis[0].get("/api/v1/events?limit=500").await.ok()["items"]);
    }

    // The rarest server has a call every three seconds.
    for server in SERVERS {
        let calls = answered_calls(&apis[0], server).await;
        assert!(calls > seconds / 10, "only {calls} calls of {server}");
    }
    assert_eq!(machine.end(demo, Signal::INT).await, Some(0));
}

#[tokio::test]
async fn a_terminal_opens_the_browser_and_its_closing_ends_the_demo() {
    let machine = Machine::new();
    // `script` runs a command in a terminal of its own.
    let line = format!("exec {} up --demo", binary::path().display());
    let mut terminal = machine.start(Command::new("script").args(["-qfec", &line, "/dev/null"]));
    let printed = machine.instructions(&mut terminal).await;
    let opened = async || Some(machine.read("opened")).filter(|link| link.ends_with('\n'));
    sign_in(&eventually("the browser", WITHIN, opened).await).await;
    sign_in(word_after(&printed, "Console")).await;
    machine.end(terminal, Signal::KILL).await;
}

#[tokio::test]
async fn a_signal_during_the_start_leaves_nothing_behind() {
    for (by, code) in [(Signal::TERM, Some(0)), (Signal::KILL, None)] {
        let machine = Machine::new();
        let demo = machine.start_demo(&[]);
        let pid = demo.id().unwrap();
        let has_two_nodes = async || (processes_with(pid, "--cluster-listen").len() >= 2).then_some(());
        eventually("the second node", WITHIN, has_two_nodes).await;
        assert_eq!(machine.end(demo, by).await, code);
    }
}

#[tokio::test]
async fn a_demo_that_cannot_start_says_why_and_leaves_nothing_behind() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().to_string();
    let cases: [(&[&str], i32, &str); 5] = [
        (&["--data", "home/data"], 2, "--demo cannot be used with --data"),
        (
            &["--config", "cluster.toml"],
            2,
            "--demo cannot be used with --config",
        ),
        (&["--open"], 2, "--demo cannot be used with --open"),
        (
            &["--listen", "0.0.0.0:7600"],
            2,
            "--demo requires a loopback address",
        ),
        (&["--listen", &taken], 1, &taken),
    ];
    for (flags, code, reason) in cases {
        let machine = Machine::new();
        let mut demo = machine.start_demo(flags);
        let status = eventually("the end", WITHIN, async || demo.try_wait().unwrap()).await;
        let printed = machine.read("printed");
        assert!(
            status.code() == Some(code) && printed.contains(reason),
            "{status}: {printed}"
        );
        assert_eq!(machine.files(), Vec::<PathBuf>::new());
    }
}
