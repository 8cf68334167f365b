//! What callers share at a node, and what a call waits for at a distant server.

mod distance;
mod large_results;
mod sharing;

use std::net::SocketAddr;

use rcgen::{CertificateParams, KeyPair};
use troupe_tests::node::free_address;
use troupe_tests::{Api, Node, ServerProcess};

fn plain_command() -> Vec<String> {
    vec![
        "node".to_owned(),
        concat!(env!("CARGO_MANIFEST_DIR"), "/servers/plain.mjs").to_owned(),
    ]
}

/// The server over HTTP, with these variables.
async fn plain_server(variables: &[(&str, &str)]) -> (ServerProcess, SocketAddr) {
    let address = free_address();
    let port = address.port().to_string();
    let variables = [variables, &[("PORT", port.as_str())]].concat();
    (ServerProcess::start(&plain_command(), &variables).await, address)
}

/// The files of a certificate for 127.0.0.1, and of its key.
fn certificate_files(node: &Node) -> [String; 2] {
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(["127.0.0.1".to_owned()])
        .unwrap()
        .self_signed(&key);
    [
        ("certificate", certificate.unwrap().pem()),
        ("key", key.serialize_pem()),
    ]
    .map(|(name, text)| {
        let path = node.scratch().join(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    })
}

async fn api_of(node: &Node, person: &str) -> Api {
    let created = node.cli(&["key", "add", "--json", person]).await.json();
    node.api.with_key(created["key"].as_str())
}
