//! A real nginx in front of nodes, configured as `docs/production.md` shows.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::node::free_address;
use crate::parts;
use crate::wait::eventually;

const READY_WITHIN: Duration = Duration::from_secs(60);
/// The node's address in the documentation.
const DOCUMENTED_NODE: &str = "127.0.0.1:7500";

/// How nginx passes requests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProxyKind {
    /// `troupe.example.org`.
    Host,
    /// `example.org/troupe/`, with the path in each request.
    Path,
    /// The same, with the path removed.
    PathRemoved,
}

impl ProxyKind {
    pub const ALL: [Self; 3] = [Self::Host, Self::Path, Self::PathRemoved];

    /// The public address through an nginx that listens on this port, without a slash at the end. Clients of the harness
    /// resolve its host name ([`crate::api::http_client`]).
    pub fn public_url(self, port: u16) -> String {
        match self {
            Self::Host => format!("http://troupe.example.org:{port}"),
            Self::Path | Self::PathRemoved => format!("http://example.org:{port}/troupe"),
        }
    }

    /// The `server` block without lines that contain one of these words.
    fn server(self, listen: SocketAddr, node: &str, without: &[&str]) -> String {
        let [server, location] = documented();
        let server = match self {
            Self::Host => server,
            Self::Path | Self::PathRemoved => {
                format!("server {{\n  listen 443 ssl;\n  server_name example.org;\n{location}}}\n")
            }
        };
        let is_left_out = |line: &str| without.iter().any(|word| line.contains(word));
        let lines = server.lines().filter(|line| !is_left_out(line));
        let server = lines.collect::<Vec<_>>().join("\n");
        let passed_to = match self {
            Self::PathRemoved => format!("{node}/"),
            Self::Host | Self::Path => node.to_owned(),
        };
        server
            .replace("listen 443 ssl;", &format!("listen {listen};"))
            .replace(DOCUMENTED_NODE, &passed_to)
    }
}

/// The two blocks for nginx in the documentation: a `server`, and a `location`.
fn documented() -> [String; 2] {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/production.md");
    let page = std::fs::read_to_string(page).expect("the page is there");
    let blocks = page.split("```nginx\n").skip(1);
    let blocks: Vec<String> = blocks
        .filter_map(|rest| Some(rest.split_once("```")?.0.to_owned()))
        .collect();
    blocks.try_into().expect("two blocks for nginx")
}

/// A running nginx; it ends with this.
pub struct Nginx {
    _process: Child,
    _folder: TempDir,
}

impl Nginx {
    /// A free port for [`Self::start`].
    pub fn free_port() -> u16 {
        free_address().port()
    }

    /// Starts nginx on this port in front of the node; nothing where nginx may be missing.
    pub async fn start(kind: ProxyKind, port: u16, node: SocketAddr) -> Option<Self> {
        Self::start_without(&[], kind, port, node).await
    }

    /// The same, without these directives of the documentation.
    pub async fn start_without(
        directives: &[&str],
        kind: ProxyKind,
        port: u16,
        node: SocketAddr,
    ) -> Option<Self> {
        let listen = SocketAddr::from(([127, 0, 0, 1], port));
        let without = [directives, &["ssl_certificate"]].concat();
        Self::run(listen, &kind.server(listen, &node.to_string(), &without)).await
    }

    /// Starts nginx on this port, which gives each request to the next of these nodes that accepts the connection.
    pub async fn start_round_robin(port: u16, nodes: &[SocketAddr]) -> Option<Self> {
        let listen = SocketAddr::from(([127, 0, 0, 1], port));
        // A node that is back gets requests at once.
        let members: Vec<String> = nodes
            .iter()
            .map(|node| format!("server {node} max_fails=0;"))
            .collect();
        let server = ProxyKind::Host.server(listen, "nodes", &["ssl_certificate"]);
        let blocks = format!("upstream nodes {{ {} }}\n{server}", members.join(" "));
        Self::run(listen, &blocks).await
    }

    /// Starts nginx on this port in front of an HTTPS server, to which it keeps its connections.
    pub async fn start_before_https(port: u16, server: SocketAddr) -> Option<Self> {
        let listen = SocketAddr::from(([127, 0, 0, 1], port));
        let pass = "proxy_pass https://far; proxy_http_version 1.1; proxy_set_header Connection \"\";";
        let blocks = format!(
            "upstream far {{ server {server}; keepalive 8; }}\nserver {{ listen {listen}; location / {{ {pass} }} }}"
        );
        Self::run(listen, &blocks).await
    }

    async fn run(listen: SocketAddr, blocks: &str) -> Option<Self> {
        let program = program()?;
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().display();
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("  {kind}_temp_path {path}/{kind};\n"))
            .concat();
        // One process, which needs no other user and leaves nothing behind when it is killed. Started as root, as in a
        // test's own namespace, nginx gives its folders to this user.
        let configuration = format!(
            "user root;\ndaemon off;\nmaster_process off;\npid {path}/pid;\nevents {{}}\nhttp {{\n  access_log off;\n{temporary}{blocks}\n}}\n"
        );
        let file = folder.path().join("nginx.conf");
        std::fs::write(&file, configuration).expect("the configuration is written");
        let process = Command::new(program)
            .arg("-p")
            .arg(folder.path())
            .arg("-c")
            .arg(&file)
            .args(["-e", "stderr"])
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("nginx starts");
        eventually("nginx listening", READY_WITHIN, async || {
            TcpStream::connect(listen).await.ok().map(drop)
        })
        .await;
        Some(Self {
            _process: process,
            _folder: folder,
        })
    }
}

fn program() -> Option<PathBuf> {
    let found = ["/usr/sbin/nginx", "/usr/bin/nginx", "/usr/local/sbin/nginx"]
        .map(PathBuf::from)
        .into_iter()
        .find(|program| program.is_file());
    if found.is_none() {
        parts::leave_out("nginx", "nginx was not found");
    }
    found
}
