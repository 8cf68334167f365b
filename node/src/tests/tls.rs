//! TLS on real sockets.

use std::{fs, os::unix::fs::PermissionsExt, path::Path, sync::Arc};

use http::Version;
use rcgen::{CertificateParams, KeyPair};
use reqwest::{Certificate, Client};
use rustls::{ClientConfig, RootCertStore, pki_types::ServerName};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

use super::*;

const NAME: &str = "troupe.example.org";
const SOON: Duration = Duration::from_secs(60);

/// Writes a new certificate and key; answers the certificate.
pub(super) fn write_pair(folder: &Path) -> rcgen::Certificate {
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(vec![NAME.to_owned()]).unwrap();
    let certificate = certificate.self_signed(&key).unwrap();
    fs::write(folder.join("cert.pem"), certificate.pem()).unwrap();
    write_key(folder, &key.serialize_pem());
    certificate
}

fn write_key(folder: &Path, key: &str) {
    let file = folder.join("key.pem");
    fs::write(&file, key).unwrap();
    fs::set_permissions(file, fs::Permissions::from_mode(0o600)).unwrap();
}

async fn bed(folder: &Path) -> Bed {
    Bed::with(|config| {
        config.edge.tls.certificate_file = folder.join("cert.pem").display().to_string();
        config.edge.tls.key_file = folder.join("key.pem").display().to_string();
    })
    .await
}

fn client(bed: &Bed, trusted: &rcgen::Certificate) -> Client {
    let trusted = Certificate::from_der(trusted.der()).unwrap();
    troupe_outbound::http_client::builder()
        .tls_certs_only([trusted])
        .resolve(NAME, bed.node.state.config.edge.listen)
        .no_proxy()
        .timeout(SOON)
        .build()
        .unwrap()
}

fn url(bed: &Bed, path: &str) -> String {
    format!(
        "https://{NAME}:{}{path}",
        bed.node.state.config.edge.listen.port()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn http_2_and_websockets_work_over_tls() {
    let folder = tempfile::tempdir().unwrap();
    let certificate = write_pair(folder.path());
    let bed = bed(folder.path()).await;
    let client = client(&bed, &certificate);
    let answer = client.get(url(&bed, "/api/v1/me")).bearer_auth(&bed.key);
    let answer = answer.send().await.unwrap();
    assert_eq!(
        (answer.status(), answer.version()),
        (StatusCode::OK, Version::HTTP_2)
    );
    let login = client
        .post(url(&bed, "/api/v1/login"))
        .json(&json!({ "key": bed.key }));
    let login = login.send().await.unwrap();
    let cookie = login.headers()["set-cookie"].to_str().unwrap();
    assert!(cookie.contains("Secure"), "{cookie}");

    let mut roots = RootCertStore::empty();
    roots.add(certificate.der().clone()).unwrap();
    let config = ClientConfig::builder_with_provider(rustls::crypto::aws_lc_rs::default_provider().into())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let stream = TcpStream::connect(bed.node.state.config.edge.listen)
        .await
        .unwrap();
    let name = ServerName::try_from(NAME).unwrap();
    let stream = TlsConnector::from(Arc::new(config))
        .connect(name, stream)
        .await
        .unwrap();
    let request = url(&bed, "/api/v1/live").replace("https:", "wss:");
    let mut request = request.into_client_request().unwrap();
    let key = format!("Bearer {}", bed.key).parse().unwrap();
    request.headers_mut().insert("authorization", key);
    let (_, upgraded) = tokio_tungstenite::client_async(request, stream).await.unwrap();
    assert_eq!(upgraded.status(), 101);
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_http_works_only_within_the_machine() {
    let folder = tempfile::tempdir().unwrap();
    write_pair(folder.path());
    let bed = bed(folder.path()).await;
    let local = troupe_outbound::http_client::builder()
        .no_proxy()
        .build()
        .unwrap();
    let local = local
        .get(format!("http://{}/healthz", bed.host))
        .send()
        .await
        .unwrap();
    assert_eq!(local.status(), StatusCode::OK);

    let state = &bed.node.state;
    let from_elsewhere = async |request: http::request::Builder| {
        let request = request.header(header::HOST, NAME).body(Body::empty()).unwrap();
        Answer::read(troupe_edge::port::tls::plain_http::answer(state, &request)).await
    };
    let page = from_elsewhere(Request::get("/chat?a=b")).await;
    assert_eq!(page.status, StatusCode::TEMPORARY_REDIRECT);
    assert_eq!(page.headers[header::LOCATION], format!("https://{NAME}/chat?a=b"));
    let program = from_elsewhere(Request::post("/mcp")).await;
    assert_eq!(program.headers[header::CONTENT_TYPE], "application/json");
    let problem: Problem = serde_json::from_str(&program.text).unwrap();
    assert_eq!((program.status.as_u16(), problem.code.as_str()), (400, "T1015"));
    assert!(
        problem.detail.contains("https://troupe.example.org/mcp"),
        "{problem}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_files_replace_the_certificate_and_bad_ones_do_not() {
    let folder = tempfile::tempdir().unwrap();
    let first = write_pair(folder.path());
    let bed = bed(folder.path()).await;
    let old_client = client(&bed, &first);
    let is_served = async |client: &Client| client.get(url(&bed, "/healthz")).send().await.is_ok();
    assert!(is_served(&old_client).await);

    let second = write_pair(folder.path());
    let replaced = async {
        while !is_served(&client(&bed, &second)).await {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(SOON, replaced).await.unwrap();
    assert!(is_served(&old_client).await, "an open connection was interrupted");
    assert!(!is_served(&client(&bed, &first)).await);

    write_key(folder.path(), &KeyPair::generate().unwrap().serialize_pem());
    let refused = async {
        loop {
            let status = bed.get("/api/v1/status").await.json();
            if let Some(failure) = status["certificate"]["failure"].as_str() {
                break failure.to_owned();
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let failure = tokio::time::timeout(SOON, refused).await.unwrap();
    assert!(
        failure.contains("does not belong to the certificate"),
        "{failure}"
    );
    assert!(is_served(&client(&bed, &second)).await);
    let metrics = bed.get("/metrics").await.text;
    assert!(metrics.contains("troupe_certificate_failed 1"), "{metrics}");
    assert!(
        metrics.contains("troupe_certificate_expires_timestamp_seconds"),
        "{metrics}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_bad_certificate_does_not_start() {
    let folder = tempfile::tempdir().unwrap();
    write_pair(folder.path());
    write_key(folder.path(), "no key");
    let mut config = Config::default();
    config.node.data = folder.path().join("data").display().to_string();
    config.edge.listen = "127.0.0.1:0".parse().unwrap();
    config.edge.tls.certificate_file = folder.path().join("cert.pem").display().to_string();
    config.edge.tls.key_file = folder.path().join("key.pem").display().to_string();
    let refused = Node::start(config, None).await.map(drop).unwrap_err().to_string();
    assert!(refused.contains("key.pem: no private key found"), "{refused}");
}
