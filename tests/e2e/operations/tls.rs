//! TLS for people and clients: certificate files, and certificates from an ACME authority.

use std::fs::Permissions;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rcgen::{CertificateParams, KeyPair};
use reqwest::{Certificate, Client};
use rmcp::ClientServiceExt;
use rmcp::model::ClientConfig;
use rmcp::transport::TokioChildProcess;
use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, ClusterOptions, NodeOptions, ServerProcess, binary, eventually, parts};

const HOST: &str = "troupe.example.org";
const SOON: Duration = Duration::from_secs(90);

/// Trusts this certificate only, and finds the host at this address.
fn client(certificate: &Path, address: SocketAddr) -> Client {
    troupe_tests::api::http_client(); // installs the TLS provider
    let certificate = std::fs::read(certificate).unwrap();
    Client::builder()
        .tls_certs_only([Certificate::from_pem(&certificate).unwrap()])
        .resolve(HOST, address)
        .no_proxy()
        .timeout(Duration::from_secs(30))
        .build()
        .unwrap()
}

async fn is_served(client: &Client, address: SocketAddr) -> bool {
    let url = format!("https://{HOST}:{}/healthz", address.port());
    client
        .get(url)
        .send()
        .await
        .is_ok_and(|answer| answer.status().is_success())
}

#[tokio::test]
async fn commands_and_clients_reach_a_node_with_tls() {
    let folder = tempfile::tempdir().unwrap();
    let (certificate, key) = (folder.path().join("cert.pem"), folder.path().join("key.pem"));
    let pair = KeyPair::generate().unwrap();
    let signed = CertificateParams::new(vec![HOST.to_owned()])
        .unwrap()
        .self_signed(&pair)
        .unwrap();
    std::fs::write(&certificate, signed.pem()).unwrap();
    std::fs::write(&key, pair.serialize_pem()).unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    let options = NodeOptions::default()
        .environment("TROUPE_EDGE_TLS_CERTIFICATE_FILE", certificate.to_str().unwrap())
        .environment("TROUPE_EDGE_TLS_KEY_FILE", key.to_str().unwrap());
    let node = options.start().await;
    assert!(is_served(&client(&certificate, node.listen), node.listen).await);

    let status = node.cli(&["status", "--json"]).await.json();
    assert_eq!(status["certificate"]["names"], json!([HOST]));
    let answer = node.cli(&["ask", "what time is it?"]).await.ok();
    assert!(!answer.trim().is_empty());
    let mut connect = Command::new(binary::path());
    connect
        .arg("connect")
        .arg("--data")
        .arg(node.data())
        .kill_on_drop(true);
    let connected = TokioChildProcess::new(connect).unwrap();
    let client = ClientConfig::default().serve_with_lifecycle(connected, Era::Modern.lifecycle());
    let client = client.await.unwrap();
    assert!(!mcp::tool_names(&client).await.is_empty());
    client.cancel().await.unwrap();
}

/// An authority, and addresses at which it finds nodes.
struct Authority {
    folder: tempfile::TempDir,
    /// The first three bytes of all addresses, which other runs of this test do not use.
    subnet: [u8; 3],
    _process: Option<ServerProcess>,
}

impl Authority {
    /// Nothing when the authority cannot be had on this machine.
    async fn start() -> Option<Self> {
        let id = std::process::id().to_le_bytes();
        let mut authority = Self {
            folder: tempfile::tempdir().unwrap(),
            subnet: [127, 64 | (id[1] & 0x3f), id[0]],
            _process: None,
        };
        authority.resolve_to(1);
        let line = parts::acme(authority.folder.path(), authority.address(9, 14_000))?;
        authority._process = Some(ServerProcess::start(&line, &[]).await);
        Some(authority)
    }

    fn address(&self, host: u8, port: u16) -> SocketAddr {
        let [a, b, c] = self.subnet;
        SocketAddr::new(IpAddr::from([a, b, c, host]), port)
    }

    /// From now on the authority finds the host at this address.
    fn resolve_to(&self, host: u8) {
        let hosts = json!({ HOST: self.address(host, 443).ip() });
        std::fs::write(self.folder.path().join("hosts.json"), hosts.to_string()).unwrap();
    }

    fn certificate(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    fn certificates_issued(&self) -> usize {
        std::fs::read_dir(self.folder.path().join("issued"))
            .unwrap()
            .count()
    }

    fn settings(&self, challenge: &str) -> String {
        let url = format!("http://{}/directory", self.address(9, 14_000));
        format!(
            "[edge.acme]\nhosts = [\"{HOST}\"]\ncontact = \"admin@example.org\"\nchallenge = \"{challenge}\"\ndirectory_url = \"{url}\"\n"
        )
    }
}

/// What the actor that orders certificates reports.
async fn acme(cluster: &Cluster, node: usize) -> Value {
    let actor = cluster.nodes[node].api.get("/api/v1/actors/node%2Facme").await;
    actor.json()["snapshot"]["state"].clone()
}

/// Three nodes that order a certificate. The authority reaches the last two, at these addresses.
async fn start_cluster(authority: &Authority) -> (Cluster, [SocketAddr; 2]) {
    let settings = authority.folder.path().join("cluster.toml");
    std::fs::write(&settings, "").unwrap();
    let options = ClusterOptions::default().environment("TROUPE_CONFIG", settings.to_str().unwrap());
    let mut cluster = options.start(1).await;
    let addresses = [1, 2].map(|host| authority.address(host, 443));
    for address in addresses {
        cluster.join_with(|node| node.listen(address)).await;
    }
    cluster.wait_settled().await;
    std::fs::write(&settings, authority.settings("tls-alpn-01")).unwrap();
    // The node that the authority asks comes first.
    for node in [1, 2, 0] {
        cluster.kill(node).await;
        cluster.nodes[node].start_again().await;
    }
    (cluster, addresses)
}

async fn wait_served(authority: &Authority, address: SocketAddr) {
    let client = client(&authority.certificate(), address);
    eventually("HTTPS with the new certificate", SOON, async || {
        is_served(&client, address).await.then_some(())
    })
    .await;
}

#[tokio::test]
async fn an_authority_issues_one_certificate_for_all_nodes() {
    let Some(authority) = Authority::start().await else {
        return;
    };
    let (cluster, addresses) = start_cluster(&authority).await;
    for address in addresses {
        wait_served(&authority, address).await;
    }
    assert_eq!(authority.certificates_issued(), 1);
    // An actor that does not report within half a second is shown with an earlier state, or with none.
    eventually("exactly one node orders certificates", SOON, async || {
        let mut owners = 0;
        for node in 0..3 {
            owners += usize::from(acme(&cluster, node).await["orders_here"] == true);
        }
        (owners == 1).then_some(())
    })
    .await;
}

#[tokio::test]
async fn another_node_takes_over_the_order_of_a_killed_one() {
    let Some(authority) = Authority::start().await else {
        return;
    };
    // Accepts connections and answers nothing: the authority waits, and so does the order.
    let silent = TcpListener::bind(authority.address(5, 443)).unwrap();
    authority.resolve_to(5);
    let (mut cluster, addresses) = start_cluster(&authority).await;
    let owner = eventually("an order", SOON, async || {
        for node in 0..3 {
            let state = acme(&cluster, node).await;
            if state["is_ordering"] == true && state["order"].is_string() {
                return Some(node);
            }
        }
        None
    })
    .await;
    cluster.kill(owner).await;
    let (host, address) = if owner == 1 {
        (2, addresses[1])
    } else {
        (1, addresses[0])
    };
    authority.resolve_to(host);
    drop(silent);
    wait_served(&authority, address).await;
    cluster.nodes[owner].start_again().await;
    for address in addresses {
        wait_served(&authority, address).await;
    }
    assert_eq!(authority.certificates_issued(), 1);
}

#[tokio::test]
async fn an_authority_can_verify_the_host_over_http() {
    let Some(authority) = Authority::start().await else {
        return;
    };
    let settings = authority.folder.path().join("cluster.toml");
    std::fs::write(&settings, authority.settings("http-01")).unwrap();
    let address = authority.address(1, 80);
    let options = NodeOptions::default()
        .listen(address)
        .arguments(&["--config", settings.to_str().unwrap()]);
    let _node = options.start().await;
    wait_served(&authority, address).await;
}
