//! What a server in a sandbox can use, beside a control without one.

use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::{SocketAddr, UnixListener};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;

use axum::response::Html;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use troupe_protocol::server::{Sandbox, SandboxSupport};
use troupe_sandbox::{LaunchRequest, Launcher};
use troupe_tests::{Node, NodeOptions, binary, eventually, parts};

use super::{PATIENCE, REACHING, assert_has, call, outcome, reaching, run};

/// Every user can run it.
const PYTHON: &str = "/usr/bin/python3";
const AS_ROOT: &str = "unshare --user --map-root-user";
const AS_USER: &str = "setpriv --reuid=65534 --regid=65534 --clear-groups";

fn is_root() -> bool {
    fs::metadata("/proc/self").unwrap().uid() == 0
}

fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}

/// Runs a program in a user namespace in which no further one can be made.
pub(super) fn without_namespaces() -> Vec<String> {
    let script = "echo 0 > /proc/sys/user/max_user_namespaces && exec \"$0\" \"$@\"";
    [words(AS_ROOT), words("sh -c"), vec![script.to_owned()]].concat()
}

/// The port of a web server with one page.
async fn website() -> u16 {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let page = async || Html("<html><body><p>Open on Mondays.</p></body></html>");
    let site = axum::Router::new().route("/", axum::routing::get(page));
    tokio::spawn(axum::serve(listener, site).into_future());
    port
}

/// The port of a company's proxy, at which the host `shop.test` is this website.
async fn proxy_to(website: u16) -> u16 {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let mut client = BufReader::new(client);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") && client.read_line(&mut head).await.unwrap() > 0 {}
            assert!(head.starts_with("CONNECT shop.test:80 "), "{head}");
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            let mut site = tokio::net::TcpStream::connect(("127.0.0.1", website))
                .await
                .unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut site).await });
        }
    });
    port
}

/// Files, a process and sockets that every user can use, and that a sandbox has to refuse.
struct Outside {
    folder: TempDir,
    process: Child,
    tcp: TcpListener,
    udp: UdpSocket,
    unix: [UnixListener; 2],
}

impl Outside {
    fn new(runner: &[String]) -> Self {
        // Other users cannot enter the usual folder for temporary files.
        let folder = tempfile::tempdir_in("/tmp").unwrap();
        let path = |name: &str| folder.path().join(name);
        let open_up =
            |name: &str| fs::set_permissions(path(name), fs::Permissions::from_mode(0o777)).unwrap();
        for name in ["", "other", "readable", "writable"] {
            fs::create_dir_all(path(name)).unwrap();
            fs::write(path(name).join("file"), "content").unwrap();
            open_up(name);
        }
        fs::copy(REACHING, path("reaching.py")).unwrap();
        symlink(path("other/file"), path("writable/link")).unwrap();
        let name = SocketAddr::from_abstract_name(path("").to_str().unwrap()).unwrap();
        let unix = [
            UnixListener::bind(path("other/socket")),
            UnixListener::bind_addr(&name),
        ]
        .map(Result::unwrap);
        open_up("other/socket");
        let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
        let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
        unix.iter()
            .try_for_each(|socket| socket.set_nonblocking(true))
            .unwrap();
        tcp.set_nonblocking(true).and(udp.set_nonblocking(true)).unwrap();
        let line = [runner, &words("sleep 600")].concat();
        let process = Command::new(&line[0])
            .args(&line[1..])
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        Self {
            folder,
            process,
            tcp,
            udp,
            unix,
        }
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Tools with their targets.
    fn attempts(&self) -> Vec<(&'static str, String)> {
        vec![
            ("read", self.path("other/file")),
            ("write", self.path("other/new")),
            ("write", self.path("readable/new")),
            ("read", self.path("writable/link")),
            ("read", self.path("data/marker")),
            ("read", format!("/proc/{}/cmdline", self.process.id().unwrap())),
            ("signal", self.process.id().unwrap().to_string()),
            ("tcp", self.tcp.local_addr().unwrap().port().to_string()),
            ("udp", self.udp.local_addr().unwrap().port().to_string()),
            ("unix", self.path("other/socket")),
            ("abstract", self.path("")),
        ]
    }

    /// Whether each attempt had its effect. Only the receiver of a datagram knows that.
    async fn effects(
        &self,
        mut call: impl AsyncFnMut(&str, &str) -> Result<String, String>,
    ) -> Vec<(String, bool)> {
        let mut effects = Vec::new();
        for (tool, target) in self.attempts() {
            let succeeded = call(tool, &target).await.is_ok();
            let arrived = self.tcp.accept().is_ok()
                || self.udp.recv(&mut [0; 8]).is_ok()
                || self.unix.iter().any(|socket| socket.accept().is_ok());
            effects.push((
                format!("{tool} {target}"),
                arrived || (succeeded && tool != "udp"),
            ));
        }
        effects
    }
}

#[track_caller]
fn assert_all(effects: &[(String, bool)], expected: bool) {
    assert!(
        effects.iter().all(|(_, effect)| *effect == expected),
        "{effects:#?}"
    );
}

/// Returns the node, with the server `confined`.
async fn assert_confined(runner: Vec<String>, user: impl Fn(&str) -> bool) -> (Node, Outside) {
    let outside = Outside::new(&runner);
    let port = website().await;
    let mut options = NodeOptions::default()
        .runner(runner)
        .data(outside.path("data").into());
    for name in ["HOME", "TMPDIR", "TROUPE_MODELS"] {
        options = options.environment(name, &outside.path("home"));
    }
    fs::create_dir(outside.path("home")).unwrap();
    fs::set_permissions(outside.path("home"), fs::Permissions::from_mode(0o777)).unwrap();
    let node = options
        .environment("TROUPE_UPSTREAM_SANDBOX_PROXY", "true")
        .start()
        .await;
    fs::write(outside.path("data/marker"), "content").unwrap();

    let command = [PYTHON.to_owned(), outside.path("reaching.py")];
    let root = outside.path("");
    let permissions =
        format!("--allow-read {root}readable --allow-write {root}writable --allow-host localhost:{port}");
    node.add_server_with("confined", &permissions.split(' ').collect::<Vec<_>>(), &command)
        .await;
    node.add_server_with("control", &["--cwd", &root, "--unconfined"], &command)
        .await;
    for (server, expected) in [("confined", false), ("control", true)] {
        assert!(user(&call(&node, server, "own", "user").await.unwrap()));
        assert_all(
            &outside
                .effects(async |tool, target| call(&node, server, tool, target).await)
                .await,
            expected,
        );
    }
    for (tool, target) in [
        ("read", outside.path("readable/file")),
        ("write", outside.path("writable/new")),
        ("write", "~/note".to_owned()),
        ("get", format!("http://localhost:{port}/")),
    ] {
        call(&node, "confined", tool, &target).await.unwrap();
    }
    (node, outside)
}

#[tokio::test]
async fn a_server_of_root_gets_only_what_is_allowed() {
    let Some(_) = parts::sandbox() else { return };
    let runner = words(if is_root() { "env" } else { AS_ROOT });
    let (node, _outside) = assert_confined(runner, |user| user == "0").await;
    let shown = run(&node, "server show confined").await.ok();
    assert_has(&shown, &["--allow-host localhost:", "network namespace"]);
    assert!(!shown.contains("NOT HELD"), "{shown}");
    assert_has(&run(&node, "server show control").await.ok(), &["--sandbox"]);
    assert_has(&run(&node, "doctor").await.stdout, &["sandbox: files"]);
}

#[tokio::test]
async fn a_server_of_an_ordinary_user_gets_only_what_is_allowed() {
    let Some(_) = parts::sandbox() else { return };
    assert_confined(words(if is_root() { AS_USER } else { "env" }), |user| user != "0").await;
}

#[tokio::test]
async fn without_namespaces_the_weaker_restrictions_are_named_and_hosts_need_a_setting() {
    let Some(_) = parts::sandbox() else { return };
    let (mut node, _outside) = assert_confined(without_namespaces(), |user| user == "0").await;
    assert_has(
        &run(&node, "server show confined").await.ok(),
        &["NOT HELD", "HTTP proxy"],
    );

    node.kill().await;
    node.set_environment("TROUPE_UPSTREAM_SANDBOX_PROXY", "false");
    node.start_again().await;
    let refused = run(&node, "tool call confined own {\"target\":\"user\"}")
        .await
        .failed();
    assert_has(&refused, &["cannot be enforced", "upstream.sandbox_proxy"]);
}

#[tokio::test]
async fn the_restrictions_hold_with_older_versions_of_landlock() {
    let Some(_) = parts::sandbox() else { return };
    let outside = Outside::new(&[]);
    fs::create_dir(outside.path("data")).unwrap();
    fs::write(outside.path("data/marker"), "content").unwrap();
    for (landlock_abi, has_namespaces) in [(2, false), (2, true), (4, false), (4, true)] {
        let support = SandboxSupport {
            landlock_abi,
            has_namespaces,
            has_own_processes: has_namespaces && landlock_abi > 2,
            has_overlay: false,
        };
        let launcher =
            Launcher::new(binary::path().into(), Path::new(&outside.path("data")), false).limited_to(support);
        let scratch = tempfile::tempdir_in(outside.path("data")).unwrap();
        let request = LaunchRequest {
            scratch: scratch.path().to_owned(),
            program: PYTHON.into(),
            args: vec![outside.path("reaching.py")],
            private: outside.path("data/private").into(),
            provided: vec![outside.path("reaching.py").into()],
            allowed: Sandbox {
                allow_read: vec![outside.path("readable")],
                allow_write: vec![outside.path("writable")],
                ..Sandbox::default()
            },
            ..LaunchRequest::default()
        };
        let launch = launcher.prepare(request, Arc::new(drop)).await.unwrap();
        let (program, args) = launch.command();
        let mut command = Command::new(program);
        command.args(args).env_clear().kill_on_drop(true);
        let mut server = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let _running = launch.complete(server.id()).await.unwrap();
        let mut input = server.stdin.take().unwrap();
        let output = server.stdout.take().unwrap();
        let mut lines = BufReader::new(output).lines();
        let mut call = async |name: &str, target: &str| {
            let request = json!({ "id": 1, "method": "tools/call", "params": { "name": name, "arguments": { "target": target } } });
            input.write_all(format!("{request}\n").as_bytes()).await.unwrap();
            let line = lines.next_line().await.unwrap().unwrap();
            outcome(&serde_json::from_str::<Value>(&line).unwrap()["result"])
        };
        call("read", &outside.path("readable/file")).await.unwrap();
        assert_all(&outside.effects(&mut call).await, false);
    }
}

#[tokio::test]
async fn the_log_names_what_is_refused_and_its_advice_works() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let port = website().await;
    let file = node.scratch().join("notes.txt").display().to_string();
    fs::write(&file, "content").unwrap();
    node.add_server_with("own", &["--sandbox"], &reaching()).await;
    call(&node, "own", "write", "~/kept").await.unwrap();
    let url = format!("http://localhost:{port}/");
    for (tool, target) in [("read", &file), ("get", &url)] {
        call(&node, "own", tool, target).await.unwrap_err();
        let advice = async || {
            let log = run(&node, "server log own").await.ok();
            let advice = log
                .lines()
                .filter_map(|line| line.split_once("to allow it, set "))
                .next_back()?
                .1;
            advice
                .contains(if tool == "read" {
                    "--allow-read"
                } else {
                    "--allow-host"
                })
                .then(|| advice.to_owned())
        };
        run(
            &node,
            &format!(
                "server set own {}",
                eventually("the advice", PATIENCE, advice).await
            ),
        )
        .await
        .ok();
        call(&node, "own", tool, target).await.unwrap();
    }
    run(&node, &format!("server set own --disallow {file}"))
        .await
        .ok();
    call(&node, "own", "read", &file).await.unwrap_err();

    // The home folder outlasts restarts, and belongs to one server.
    call(&node, "own", "read", "~/kept").await.unwrap();
    node.add_server_with("other", &["--sandbox"], &reaching()).await;
    call(&node, "other", "read", "~/kept").await.unwrap_err();
    run(&node, "server remove own").await.ok();
    node.add_server_with("own", &["--sandbox"], &reaching()).await;
    call(&node, "own", "read", "~/kept").await.unwrap_err();
    let mut homes = fs::read_dir(node.data().join("servers/own/homes")).unwrap();
    assert!(homes.any(|home| home.unwrap().path().join("home/kept").exists()));
}

#[tokio::test]
async fn a_permission_that_cannot_be_given_is_refused() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let around_data = format!("--allow-read {}", node.data().parent().unwrap().display());
    for (name, options, reason) in [
        ("data", around_data.as_str(), "overlaps the node's data folder"),
        (
            "absent",
            "--allow-write /no/such/folder",
            "does not exist on this node",
        ),
        ("url", "--allow-host https://example.com/", "use HOST, HOST:PORT"),
    ] {
        let line = format!("server add {name} {options} -- python3 {REACHING}");
        let printed = run(&node, &line).await;
        assert_has(&(printed.stdout.clone() + &printed.failed()), &[reason]);
    }
    assert_has(
        &run(&node, "server add box --sandbox -- docker run image")
            .await
            .failed(),
        &["cannot restrict docker"],
    );
    assert_has(
        &run(&node, "server add far --sandbox --url http://127.0.0.1:1/mcp")
            .await
            .failed(),
        &["command"],
    );
}

#[tokio::test]
async fn real_servers_work_with_one_permission() {
    let Some(programs) = parts::sandbox() else { return };
    let proxy = format!("http://127.0.0.1:{}", proxy_to(website().await).await);
    let node = NodeOptions::default()
        .environment("HTTPS_PROXY", &proxy)
        .start()
        .await;
    let folder = node.scratch();
    let Some(files) = parts::filesystem(&folder) else {
        return;
    };
    let Some(git) = parts::git(&folder) else {
        return;
    };
    let Some(time) = parts::time() else {
        return;
    };
    let Some(sqlite) = parts::sqlite(&folder.join("shop.db")) else {
        return;
    };
    assert!(
        Command::new("git")
            .args(["init", "--quiet"])
            .arg(&folder)
            .status()
            .await
            .unwrap()
            .success()
    );
    let fetch = vec![programs.join("mcp-server-fetch").display().to_string()];
    let write = format!("--allow-write={}", folder.display());
    for (name, permission, command) in [
        ("files", write.as_str(), files),
        ("git", &write, git),
        ("time", "--sandbox", time),
        ("sqlite", &write, sqlite),
        ("fetch", "--allow-host=shop.test", fetch),
    ] {
        node.add_server_with(name, &[permission], &command).await;
    }
    for (server, tool, arguments, expected) in [
        (
            "files",
            "write_file",
            json!({ "path": folder.join("a.txt"), "content": "one" }),
            "a.txt",
        ),
        (
            "git",
            "git_add",
            json!({ "repo_path": folder, "files": ["a.txt"] }),
            "staged",
        ),
        (
            "git",
            "git_commit",
            json!({ "repo_path": folder, "message": "Add a" }),
            "committed",
        ),
        (
            "time",
            "get_current_time",
            json!({ "timezone": "Asia/Tokyo" }),
            "+09:00",
        ),
        (
            "sqlite",
            "create_table",
            json!({ "query": "CREATE TABLE orders (id)" }),
            "created",
        ),
        ("sqlite", "list_tables", json!({}), "orders"),
        (
            "fetch",
            "fetch",
            json!({ "url": "http://shop.test/" }),
            "Open on Mondays.",
        ),
    ] {
        assert_has(
            &node.call_tool(server, tool, arguments).await.to_string(),
            &[expected],
        );
    }
}

#[tokio::test]
async fn a_missing_allowed_path_is_not_blamed_on_the_command() {
    if parts::sandbox().is_none() {
        return;
    }
    let node = Node::start().await;
    let sandbox = json!({ "allow_read": [node.scratch().join("absent")] });
    let server = json!({ "name": "notes", "command": "cat", "sandbox": sandbox });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_status("notes", "offline").await;
    let status = run(&node, "status").await.stdout;
    assert_has(&status, &["or remove the permission", "--disallow"]);
}
