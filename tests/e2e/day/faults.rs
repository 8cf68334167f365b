//! Real faults, one by one, with default settings. Each is the only warning at every node, with its cause, and its remedy ends it.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::network::{Network, fill_disk, isolated, mount_disk};
use troupe_tests::node::folder_on_disk;
use troupe_tests::node::lasting_address;
use troupe_tests::parts::{self, CommandLine};
use troupe_tests::{Api, Cluster, ClusterOptions, eventually};

use crate::servers::{Paths, Servers};

/// Several health checks, which are 30 s apart.
const WITHIN: Duration = Duration::from_secs(150);
const FIRST_TOKEN: &str = "first-token-of-crm";
const DISK_KIB: u64 = 128 * 1024;

/// A cluster with one program as two servers: `crm` at a URL, and `books` as a command.
struct Company {
    cluster: Cluster,
    admin: Api,
    folder: PathBuf,
    program: CommandLine,
    address: SocketAddr,
    service: Child,
}

async fn start_service(program: &CommandLine, address: SocketAddr, folder: &Path) -> Child {
    let service = Command::new(&program[0])
        .args(&program[1..])
        .env("HOST", address.ip().to_string())
        .env("PORT", address.port().to_string())
        .env("STATE", folder)
        .kill_on_drop(true)
        .spawn()
        .expect("the service starts");
    eventually("the service", WITHIN, async || {
        TcpStream::connect(address).await.ok()
    })
    .await;
    service
}

impl Company {
    async fn start(cluster: Cluster, program: CommandLine, host: IpAddr, folder: &Path) -> Self {
        fs::write(folder.join("token"), FIRST_TOKEN).expect("a file");
        let address = SocketAddr::new(host, lasting_address().port());
        let service = start_service(&program, address, folder).await;
        let admin = cluster.nodes[0].api.clone();
        admin
            .put("/api/v1/secrets/crm-token", &json!({ "value": FIRST_TOKEN }))
            .await
            .ok();
        let headers = json!({ "Authorization": "Bearer ${secret:crm-token}" });
        let crm = json!({ "name": "crm", "url": format!("http://{address}/mcp"), "headers": headers });
        admin.post("/api/v1/servers", &crm).await.ok();
        let books = parts::as_script(&folder.join("books"), &program);
        cluster.nodes[0].add_server("books", &books).await;
        cluster.nodes[0].wait_online("crm").await;
        Self {
            cluster,
            admin,
            folder: folder.to_owned(),
            program,
            address,
            service,
        }
    }

    /// Calls through one node after the other.
    async fn call(&self, times: usize, server: &str, tool: &str) {
        for node in self.cluster.nodes.iter().cycle().take(times) {
            let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
            node.api.post(&path, &json!({ "arguments": {} })).await;
        }
    }

    async fn run(&self, arguments: &[&str]) -> String {
        self.cluster.nodes[0].cli(arguments).await.ok()
    }

    /// Waits until the warnings of each live node are as expected. Those about the setup, such as missing TLS, must come last.
    async fn wait_warnings(&self, what: &str, are_expected: impl Fn(&[Value]) -> bool) {
        let mut last = Vec::new();
        for node in self.cluster.live() {
            eventually(&format!("{what} at node-{node}"), WITHIN, async || {
                let overview = self.cluster.nodes[node].api.try_get("/api/v1/overview").await?;
                let mut warnings = overview["warnings"].as_array()?.clone();
                let urgent = warnings.iter().filter(|warning| warning["severity"] != "info");
                assert!(urgent.is_sorted_by_key(|warning| warning["scope"] == "setup"));
                warnings.retain(|warning| warning["scope"] != "setup");
                if warnings != last {
                    eprintln!("node-{node}: {}", json!(warnings));
                    last = warnings;
                }
                are_expected(&last).then_some(())
            })
            .await;
        }
    }

    async fn expect(&self, title: &str, reason: &str, remedy: &str) {
        let fits = |warning: &Value| {
            let has = |field: &str, words| warning[field].as_str().is_some_and(|text| text.contains(words));
            has("title", title) && has("reason", reason) && warning["remedy"]["label"] == remedy
        };
        self.wait_warnings(title, |warnings| matches!(warnings, [only] if fits(only)))
            .await;
        let status = self.run(&["status"]).await;
        let lines: Vec<&str> = status.lines().collect();
        assert!(lines[0].contains(title) && lines[1].contains(remedy), "{status}");
        assert!(!status.contains(FIRST_TOKEN), "{status}");
    }

    async fn expect_end(&self) {
        self.wait_warnings("no warning", <[Value]>::is_empty).await;
    }

    /// Troupe cannot tell that the tool works again, and says so until its next call.
    async fn restart_books(&self, tool: &str) {
        self.run(&["server", "restart", "books"]).await;
        let is_note = |warning: &Value| {
            warning["severity"] == "info" && warning["waits_for"] == format!("a successful call of {tool}")
        };
        self.wait_warnings("a note", |warnings| matches!(warnings, [only] if is_note(only)))
            .await;
        assert_eq!(
            self.admin.get("/api/v1/servers/books").await.ok()["is_failing"],
            false
        );
        self.call(1, "books", tool).await;
        self.expect_end().await;
    }

    async fn expect_recorded_cause(&self, status: u16, message: &str) {
        let records = self.admin.get("/api/v1/call-records?server=crm").await.ok();
        let mut items = records["items"].as_array().expect("records").iter();
        let record = items
            .find(|record| record["http_status"] == status)
            .expect("a record with the status");
        let shown = self
            .run(&["call", "show", record["id"].as_str().expect("an ID")])
            .await;
        assert!(
            shown.contains(&format!("returned HTTP {status}: \"{message}\"")),
            "{shown}"
        );
    }
}

async fn expired_token(company: &Company) {
    const MESSAGE: &str = "The access token [secret] expired";
    fs::write(company.folder.join("token"), "second-token").expect("a file");
    company.call(6, "crm", "find").await;
    company
        .expect(
            "crm is offline",
            &format!("HTTP 401: “{MESSAGE}”"),
            "Replace secret",
        )
        .await;
    company.expect_recorded_cause(401, MESSAGE).await;
    assert!(
        company
            .run(&["status"])
            .await
            .contains("`troupe secret set crm-token`")
    );
    company
        .admin
        .put("/api/v1/secrets/crm-token", &json!({ "value": "second-token" }))
        .await
        .ok();
    company.expect_end().await;
}

async fn maintenance(company: &Company) {
    let flag = company.folder.join("maintenance");
    fs::write(&flag, "").expect("a file");
    // Failures that are so far apart open the circuit.
    let mut pace = tokio::time::interval(Duration::from_millis(400));
    for _ in 0..12 {
        pace.tick().await;
        company.call(1, "crm", "find").await;
    }
    company
        .expect(
            "crm cannot serve find",
            "HTTP 503: “Down for maintenance”",
            "Check the service",
        )
        .await;
    company.expect_recorded_cause(503, "Down for maintenance").await;
    fs::remove_file(flag).expect("the file");
    first_answer(&company.admin, "crm", "find", &json!({})).await;
    company.expect_end().await;
}

async fn stopped_service(company: &mut Company) {
    company.service.kill().await.expect("the service ends");
    company.call(6, "crm", "find").await;
    company
        .expect("crm is offline", "refused", "Check the service")
        .await;
    company.service = start_service(&company.program, company.address, &company.folder).await;
    company.expect_end().await;
}

async fn deleted_program(company: &Company) {
    fs::remove_file(company.folder.join("books")).expect("the program");
    company.cluster.nodes[0]
        .cli(&["server", "restart", "books"])
        .await;
    company.expect("books is offline", "books", "Edit command").await;
    let command = parts::as_script(&company.folder.join("books-2"), &company.program);
    let mut arguments = vec!["server", "set", "books", "--"];
    arguments.extend(command.iter().map(String::as_str));
    company.run(&arguments).await;
    company.cluster.nodes[0].wait_online("books").await;
    company.expect_end().await;
}

async fn failing_tool(company: &Company) {
    company.call(1, "books", "spoil").await;
    company.call(20, "books", "find").await;
    company
        .expect("books: only errors from find", "is closed", "Review calls")
        .await;
    company.restart_books("find").await;
}

async fn silent_tool(company: &Company) {
    company.call(1, "books", "spoil").await;
    let give_up = |_| tokio::time::timeout(Duration::from_secs(5), company.call(1, "books", "report"));
    assert!(join_all((0..6).map(give_up)).await.iter().all(Result::is_err));
    company
        .expect("books: no answer from report", "the callers gave up", "Restart")
        .await;
    company.restart_books("report").await;
}

async fn spent_limit(company: &Company) {
    let key = company.run(&["key", "add", "batch"]).await;
    let batch = company.admin.with_key(Some(key.trim()));
    let limit = |calls: u32| json!({ "calls": calls, "per": "day", "key": "batch" });
    company.admin.put("/api/v1/limits/daily", &limit(1)).await.ok();
    for number in 0..7 {
        assert_eq!(
            try_call(&batch, "books", "find", &json!({})).await.is_ok(),
            number == 0
        );
    }
    company
        .expect("Troupe refuses batch", "a limit is used up", "Raise limit")
        .await;
    company.admin.put("/api/v1/limits/daily", &limit(100)).await.ok();
    first_answer(&batch, "books", "find", &json!({})).await;
    company.expect_end().await;
}

async fn killed_node(company: &mut Company) {
    company.cluster.kill(2).await;
    company
        .expect("node-2 is down", "unreachable", "Start the node")
        .await;
    company.cluster.nodes[2].start_again().await;
    company.expect_end().await;
}

async fn cut_link(company: &Company, network: &Network) {
    network.cut(1, 2);
    company
        .expect("is cut", "has no connection to node", "Repair the network")
        .await;
    network.heal();
    company.expect_end().await;
}

async fn full_disk(company: &Company, disk: &Path) {
    let filler = disk.join("filler");
    fill_disk(&filler);
    let mut number = 0;
    eventually("a write that meets the full disk", WITHIN, async || {
        number += 1;
        company.cluster.register(1, &format!("server-{number}")).await;
        (company.admin.get("/readyz").await.status == 503).then_some(())
    })
    .await;
    eventually("the node is down", WITHIN, async || {
        let status = company.cluster.nodes[1].api.try_get("/api/v1/status").await?;
        (status["cluster"]["members_up"] == 2).then_some(())
    })
    .await;
    company
        .expect("The disk of node-0 is full", "cannot write", "Free disk space")
        .await;
    fs::remove_file(filler).expect("the file");
    company.expect_end().await;
}

#[tokio::test]
async fn failed_calls_keep_their_cause_and_get_a_remedy() {
    let Some(program) = parts::fastmcp(3, "day/crm.py") else {
        return;
    };
    let folder = tempfile::tempdir().unwrap();
    let cluster = ClusterOptions::default().start(1).await;
    let company = Company::start(cluster, program, Ipv4Addr::LOCALHOST.into(), folder.path()).await;
    maintenance(&company).await;
    failing_tool(&company).await;
}

#[test]
fn ten_faults_come_first_and_end_with_their_remedies() {
    isolated(
        "faults::ten_faults_come_first_and_end_with_their_remedies",
        async {
            let Some(program) = parts::fastmcp(3, "day/crm.py") else {
                return;
            };
            let folder = tempfile::tempdir().unwrap();
            let disk = folder.path().join("disk");
            mount_disk(&disk, DISK_KIB);
            let network = Network::new(3);
            let options = ClusterOptions::default()
                .network(&network)
                .founder_data(disk.join("data"));
            let homes = folder_on_disk();
            let cluster = options.start_with_homes(3, homes.path()).await;
            let Some(servers) = Servers::start(&Paths::create_in(folder.path()), network.router()).await
            else {
                return;
            };
            for server in &servers.all {
                server.add(&cluster.nodes[0], folder.path()).await;
            }
            let mut company = Company::start(cluster, program, network.router(), folder.path()).await;
            company.expect_end().await;
            maintenance(&company).await;
            expired_token(&company).await;
            stopped_service(&mut company).await;
            deleted_program(&company).await;
            failing_tool(&company).await;
            silent_tool(&company).await;
            spent_limit(&company).await;
            killed_node(&mut company).await;
            cut_link(&company, &network).await;
            full_disk(&company, &disk).await;
        },
    );
}
