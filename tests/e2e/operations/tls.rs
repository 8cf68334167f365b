//! TLS for people and clients: certificate files, and certificates from an ACME authority.

use std::fs::{File, Permissions};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::join_all;
use rcgen::{CertificateParams, KeyPair};
use reqwest::{Certificate, Client};
use rmcp::ClientServiceExt;
use rmcp::model::ClientConfig;
use rmcp::transport::TokioChildProcess;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::process::{Child, Command};
use troupe_tests::dns::DnsServer;
use troupe_tests::forward::Forward;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions, binary, eventually, parts};

const HOST: &str = "troupe.example.org";
const SOON: Duration = Duration::from_secs(90);

/// Writes a self-signed certificate for this host into `cert.pem` of the folder, and its key.
fn write_certificate(folder: &Path, host: &str) -> (PathBuf, PathBuf) {
    let certificate = folder.join("cert.pem");
    let key = folder.join("key.pem");
    let pair = KeyPair::generate().unwrap();
    let signed = CertificateParams::new(vec![host.to_owned()])
        .unwrap()
        .self_signed(&pair)
        .unwrap();
    std::fs::write(&certificate, signed.pem()).unwrap();
    std::fs::write(&key, pair.serialize_pem()).unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    (certificate, key)
}

/// Trusts this certificate only, and finds the host at this address.
fn client(certificate: &[u8], address: SocketAddr) -> Client {
    troupe_tests::api::http_client(); // installs the TLS provider
    Client::builder()
        .tls_certs_only([Certificate::from_pem(certificate).unwrap()])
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
    let (certificate, key) = write_certificate(folder.path(), HOST);
    let options = NodeOptions::default()
        .environment("TROUPE_EDGE_TLS_CERTIFICATE_FILE", certificate.to_str().unwrap())
        .environment("TROUPE_EDGE_TLS_KEY_FILE", key.to_str().unwrap());
    let node = options.start().await;
    let certificate = std::fs::read(certificate).unwrap();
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

/// Pebble, which verifies the host for real: it asks a DNS server of the test and connects to one port, as to a load balancer.
struct Authority {
    folder: tempfile::TempDir,
    directory: SocketAddr,
    /// Trusts the certificates that Pebble issues.
    root: Vec<u8>,
    /// Pebble's connections wait here until the test forwards them to a node.
    balancer: Option<TcpListener>,
    _dns: DnsServer,
    _process: Child,
}

impl Authority {
    /// Nothing when Pebble cannot be had on this machine.
    async fn start() -> Option<Self> {
        Self::start_with(None).await
    }

    /// With keys by their IDs, Pebble requires external account binding.
    async fn start_with(account_keys: Option<Value>) -> Option<Self> {
        let program = parts::pebble()?;
        let folder = tempfile::tempdir().unwrap();
        let balancer = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = balancer.local_addr().unwrap();
        let dns = DnsServer::start_at(SocketAddr::new(host.ip(), 0)).await;
        dns.set([host.ip()]);
        // Pebble binds its ports seconds after its start. At an address of its own, no other test can take them first.
        let [high, low] = host.port().to_be_bytes();
        let [directory, management] =
            [10_400, 10_500].map(|port| SocketAddr::from(([127, 64, high, low], port)));
        let (certificate, key) = write_certificate(folder.path(), &directory.ip().to_string());
        let settings = json!({ "pebble": {
            "listenAddress": directory, "managementListenAddress": management, "certificate": certificate, "privateKey": key,
            "httpPort": host.port(), "tlsPort": host.port(),
            "externalAccountBindingRequired": account_keys.is_some(), "externalAccountMACKeys": account_keys,
        }});
        std::fs::write(folder.path().join("pebble.json"), settings.to_string()).unwrap();
        let process = Command::new(program)
            .args(["-config", "pebble.json", "-strict", "-dnsserver"])
            .arg(dns.address.to_string())
            .current_dir(folder.path())
            // By default Pebble sleeps, rejects nonces and reuses authorizations at random.
            .env_clear()
            .env("PEBBLE_VA_NOSLEEP", "1")
            .env("PEBBLE_WFE_NONCEREJECT", "0")
            .env("PEBBLE_AUTHZREUSE", "0")
            .stdout(File::create(folder.path().join("pebble.log")).unwrap())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let client = client(&std::fs::read(certificate).unwrap(), management);
        let root = eventually("Pebble answers", SOON, async || {
            client.get(format!("https://{directory}/dir")).send().await.ok()?;
            let root = client.get(format!("https://{management}/roots/0")).send().await;
            root.ok()?.bytes().await.ok()
        })
        .await;
        Some(Self {
            folder,
            directory,
            root: root.to_vec(),
            balancer: Some(balancer),
            _dns: dns,
            _process: process,
        })
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Writes the settings of nodes into `cluster.toml`.
    fn write_settings(&self, challenge: &str) {
        let url = format!("https://{}/dir", self.directory);
        let settings = format!(
            "[edge.acme]\nhosts = [\"{HOST}\"]\ncontact = \"admin@example.org\"\nchallenge = \"{challenge}\"\ndirectory_url = \"{url}\"\n"
        );
        std::fs::write(self.path("cluster.toml"), settings).unwrap();
    }

    /// Pebble reaches the host at this node, while the result is kept.
    fn reach_at(&mut self, node: &Node) -> Forward {
        Forward::of(self.balancer.take().unwrap(), &node.listen.to_string())
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("pebble.log")).unwrap()
    }

    /// The ID of the order of each certificate.
    fn issued(&self) -> Vec<String> {
        let log = self.log();
        let issued = log
            .lines()
            .filter(|line| line.contains("Issued certificate serial"));
        issued
            .map(|line| line.rsplit(' ').next().unwrap().to_owned())
            .collect()
    }

    async fn wait_served(&self, node: &Node) {
        let client = client(&self.root, node.listen);
        eventually("HTTPS with the new certificate", SOON, async || {
            is_served(&client, node.listen).await.then_some(())
        })
        .await;
    }
}

/// What the actor that orders certificates reports.
async fn acme(cluster: &Cluster, node: usize) -> Value {
    let actor = cluster.nodes[node].api.get("/api/v1/actors/node%2Facme").await;
    actor.json()["snapshot"]["state"].clone()
}

/// Three nodes with an order that the authority has begun to verify; the node that works on the order, and the order's ID.
async fn start_order(authority: &Authority) -> (Cluster, usize, String) {
    std::fs::write(authority.path("cluster.toml"), "").unwrap();
    let options = ClusterOptions::default()
        .environment("TROUPE_CONFIG", &authority.path("cluster.toml"))
        .environment("SSL_CERT_FILE", &authority.path("cert.pem"));
    let mut cluster = options.start(3).await;
    // Only now, or the first node would order before the others have joined.
    authority.write_settings("tls-alpn-01");
    for node in 0..3 {
        cluster.kill(node).await;
    }
    join_all(cluster.nodes.iter_mut().map(Node::start_again)).await;
    let (owner, order) = eventually("an order that is being verified", SOON, async || {
        authority.log().contains("Starting 3 validations").then_some(())?;
        for node in 0..3 {
            let state = acme(&cluster, node).await;
            if let (Some(true), Some(url)) = (state["is_ordering"].as_bool(), state["order"].as_str()) {
                return Some((node, url.rsplit('/').next()?.to_owned()));
            }
        }
        None
    })
    .await;
    (cluster, owner, order)
}

#[tokio::test]
async fn an_authority_issues_one_certificate_for_all_nodes() {
    let Some(mut authority) = Authority::start().await else {
        return;
    };
    let (cluster, owner, _) = start_order(&authority).await;
    // Any node can answer the authority.
    let _balancer = authority.reach_at(&cluster.nodes[(owner + 1) % 3]);
    for node in &cluster.nodes {
        authority.wait_served(node).await;
    }
    assert_eq!(authority.issued().len(), 1, "{}", authority.log());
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
    let Some(mut authority) = Authority::start().await else {
        return;
    };
    let (mut cluster, owner, order) = start_order(&authority).await;
    cluster.kill(owner).await;
    let survivor = &cluster.nodes[(owner + 1) % 3];
    let _balancer = authority.reach_at(survivor);
    authority.wait_served(survivor).await;
    cluster.nodes[owner].start_again().await;
    for node in &cluster.nodes {
        authority.wait_served(node).await;
    }
    assert_eq!(authority.issued(), [order], "{}", authority.log());
}

#[tokio::test]
async fn an_authority_can_verify_the_host_over_http() {
    let Some(mut authority) = Authority::start().await else {
        return;
    };
    authority.write_settings("http-01");
    let options = NodeOptions::default()
        .environment("SSL_CERT_FILE", &authority.path("cert.pem"))
        .arguments(&["--config", &authority.path("cluster.toml")]);
    let node = options.start().await;
    let _balancer = authority.reach_at(&node);
    authority.wait_served(&node).await;
    let log = authority.log();
    assert!(log.contains("/.well-known/acme-challenge/"), "{log}");
}

#[tokio::test]
async fn an_authority_that_requires_an_account_gets_its_binding() {
    const KEY: &str = "c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlLi4";
    let Some(mut authority) = Authority::start_with(Some(json!({ "kid-1": KEY }))).await else {
        return;
    };
    authority.write_settings("tls-alpn-01");
    let options = NodeOptions::default()
        .environment("SSL_CERT_FILE", &authority.path("cert.pem"))
        .arguments(&["--config", &authority.path("cluster.toml")]);
    let unbound = options.clone().start().await;
    eventually("the settings are named", SOON, async || {
        let status = unbound.api.get("/api/v1/status").await.text;
        status.contains("set edge.acme.eab_key_id").then_some(())
    })
    .await;
    drop(unbound);

    let key = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(key.path(), KEY).unwrap();
    let options = options
        .environment("TROUPE_EDGE_ACME_EAB_KEY_ID", "kid-1")
        .environment("TROUPE_EDGE_ACME_EAB_KEY_FILE", key.path().to_str().unwrap());
    let node = options.start().await;
    let _balancer = authority.reach_at(&node);
    authority.wait_served(&node).await;
}
