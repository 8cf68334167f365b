//! The files, listeners and programs that the placeholders of a case stand for.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;

use axum::routing::get;
use axum::{Json, Router};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use troupe_tests::chromium::Site;
use troupe_tests::node::free_address;
use troupe_tests::{eventually, parts};

use super::super::PATIENCE;
use super::cases::{Case, Need};

const PAGE: &str = "<html><head><title>Hours</title></head><body><p>Open on Mondays.</p></body></html>";
/// PostgreSQL refuses to run as root.
const AS_USER: [&str; 2] = ["--map-user=1000", "--map-group=1000"];

pub struct Fixtures {
    folder: TempDir,
    /// Placeholders with their values.
    values: Vec<(&'static str, String)>,
    environment: Vec<(&'static str, String)>,
    site: Site,
    _database: Option<Child>,
}

impl Fixtures {
    /// `None` if this machine lacks a part.
    pub async fn start(case: &Case) -> Option<Self> {
        // The node inherits the settings of npm and uv from this process.
        let inherited = std::env::var("PATH").unwrap();
        let mut path = format!("{inherited}:{}", parts::sandbox()?.display());
        let mut fixtures = Self {
            folder: tempfile::tempdir().unwrap(),
            values: Vec::new(),
            environment: vec![("UV_PYTHON_DOWNLOADS", "never".to_owned())],
            site: Site::start(PAGE).await,
            _database: None,
        };
        let folder = fixtures.folder().to_owned();
        fs::write(folder.join("hours.html"), PAGE).unwrap();
        fixtures.values.push(("{folder}", folder.display().to_string()));
        fixtures
            .values
            .push(("{site}", fixtures.site.address.to_string()));
        for need in case.needs {
            match need {
                Need::Repository => succeed(Command::new("git").arg("init").arg(&folder)).await,
                Need::Chromium => {
                    let program = parts::chromium()?.display().to_string();
                    fixtures.values.push(("{chromium}", program));
                }
                Need::NewerPython => path = format!("{}:{path}", parts::catalog()?.display()),
                Need::Redis => fixtures.start_redis(&parts::catalog()?).await,
                Need::Postgres => fixtures.start_postgres(&parts::catalog()?).await,
                Need::Kubernetes => fixtures.start_kubernetes().await,
            }
        }
        fixtures.environment.push(("PATH", path));
        Some(fixtures)
    }

    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The variables of a node.
    pub fn environment(&self) -> &[(&'static str, String)] {
        &self.environment
    }

    pub fn fill(&self, template: &str) -> String {
        let mut text = template.to_owned();
        for (placeholder, value) in &self.values {
            text = text.replace(placeholder, value);
        }
        text
    }

    async fn start_redis(&mut self, programs: &Path) {
        let address = free_address();
        let mut redis = Command::new(programs.join("redis-server"));
        redis
            .args(["--bind", "127.0.0.1", "--port", &address.port().to_string()])
            .args(["--save", "", "--requirepass", "password-5f1c9a7e"]);
        self.start_database(&mut redis, address);
        eventually("Redis", PATIENCE, async || TcpStream::connect(address).await.ok()).await;
    }

    async fn start_postgres(&mut self, programs: &Path) {
        let address = free_address();
        let data = self.folder().join("postgres");
        let port = address.port().to_string();
        let command = |program: &str| {
            let mut command = Command::new("unshare");
            command
                .args(AS_USER)
                .arg(programs.join(program))
                .env("PGDATA", &data);
            command
        };
        succeed(command("initdb").args(["--username", "shop", "--auth", "trust", "--no-sync"])).await;
        let listen = ["-h", "127.0.0.1", "-p", &port];
        self.start_database(command("postgres").args(listen).args(["-k", ""]), address);
        eventually("PostgreSQL", PATIENCE, async || {
            let output = command("pg_isready")
                .args(listen)
                .args(["-U", "shop"])
                .output()
                .await;
            output.unwrap().status.success().then_some(())
        })
        .await;
    }

    fn start_database(&mut self, command: &mut Command, address: SocketAddr) {
        let process = command.stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        self._database = Some(process);
        self.values.push(("{service}", address.to_string()));
    }

    /// An API server with one namespace, and the file `kubeconfig` for it.
    async fn start_kubernetes(&mut self) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let resource =
            json!({ "name": "namespaces", "kind": "Namespace", "namespaced": false, "verbs": ["get"] });
        let namespace = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": "shop", "uid": "5f1c9a7e" } });
        let mut api = Router::new();
        for (path, answer) in [
            ("/api", json!({ "kind": "APIVersions", "versions": ["v1"] })),
            ("/apis", json!({ "kind": "APIGroupList", "groups": [] })),
            (
                "/api/v1",
                json!({ "kind": "APIResourceList", "groupVersion": "v1", "resources": [resource] }),
            ),
            ("/api/v1/namespaces/shop", namespace),
        ] {
            api = api.route(path, get(move || async move { Json(answer) }));
        }
        tokio::spawn(axum::serve(listener, api).into_future());
        let config = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "clusters": [{ "name": "test", "cluster": { "server": format!("http://{address}") } }],
            "contexts": [{ "name": "test", "context": { "cluster": "test" } }],
        });
        fs::write(self.folder().join("kubeconfig"), config.to_string()).unwrap();
        self.values.push(("{service}", address.to_string()));
    }
}

async fn succeed(command: &mut Command) {
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
}
