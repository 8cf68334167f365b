//! A client whose ID is the URL of its metadata document, and which proves itself with `private_key_jwt`.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use rcgen::{CertificateParams, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use troupe_tests::network::isolated;
use troupe_tests::node::lasting_address;
use troupe_tests::{Answer, NodeOptions};

use super::{Browser, CONSENT, Client, REDIRECT_URI, WITHIN, approval, assert_error, grants, shop};

const ASSERTION_TYPE: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

/// The client's HTTPS server on the loopback address. It runs until the test ends.
struct Site {
    host: &'static str,
    port: u16,
    certificate: NamedTempFile,
    signing_key: KeyPair,
    connections: Arc<AtomicUsize>,
}

impl Site {
    async fn start() -> Self {
        Self::start_with("localhost", "private_key_jwt").await
    }

    async fn start_with(host: &'static str, auth_method: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let site = Self {
            host,
            port: listener.local_addr().unwrap().port(),
            certificate: NamedTempFile::new().unwrap(),
            signing_key: KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap(),
            connections: Arc::default(),
        };
        let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let parameters = CertificateParams::new(vec![host.to_owned()]).unwrap();
        let certificate = parameters.self_signed(&pair).unwrap();
        std::fs::write(site.certificate.path(), certificate.pem()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(
                vec![certificate.der().clone()],
                PrivateKeyDer::Pkcs8(pair.serialize_der().into()),
            )
            .unwrap();
        let acceptor = TlsAcceptor::from(Arc::new(config));
        let document = site.document(auth_method);
        let keys = site.keys();
        let connections = Arc::clone(&site.connections);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                connections.fetch_add(1, Ordering::Relaxed);
                let _ = respond(&acceptor, stream, &document, &keys).await;
            }
        });
        site
    }

    fn client_id(&self) -> String {
        format!("https://{}:{}/client.json", self.host, self.port)
    }

    fn document(&self, auth_method: &str) -> Value {
        json!({
            "client_id": self.client_id(),
            "client_name": "Notebook",
            "redirect_uris": [REDIRECT_URI],
            "token_endpoint_auth_method": auth_method,
            "jwks_uri": format!("https://localhost:{}/keys.json", self.port),
        })
    }

    fn keys(&self) -> Value {
        // An uncompressed point: one byte for the form, then both coordinates.
        let (x, y) = self.signing_key.public_key_raw()[1..].split_at(32);
        let x = URL_SAFE_NO_PAD.encode(x);
        let y = URL_SAFE_NO_PAD.encode(y);
        json!({ "keys": [{ "kty": "EC", "crv": "P-256", "alg": "ES256", "use": "sig", "kid": "first", "x": x, "y": y }] })
    }

    fn trusting_node(&self) -> NodeOptions {
        NodeOptions::default().environment("SSL_CERT_FILE", self.certificate.path().to_str().unwrap())
    }
}

async fn respond(
    acceptor: &TlsAcceptor,
    stream: TcpStream,
    document: &Value,
    keys: &Value,
) -> std::io::Result<()> {
    let mut stream = BufReader::new(acceptor.accept(stream).await?);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let body = if head.starts_with("GET /keys.json") {
        keys
    } else {
        document
    }
    .to_string();
    let response = format!(
        "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(response.as_bytes()).await?;
    stream.shutdown().await
}

async fn exchange_signed(
    client: &Client,
    code: &str,
    key: &KeyPair,
    audience: &str,
    lifetime_s: i64,
) -> Answer {
    let now = jiff::Timestamp::now().as_second();
    let claims = json!({
        "iss": client.id,
        "sub": client.id,
        "aud": audience,
        "exp": now + lifetime_s,
        "jti": fastrand::u64(..).to_string(),
    });
    let mut header = Header::new(Algorithm::ES256);
    header.kid = Some("first".to_owned());
    let key = EncodingKey::from_ec_der(&key.serialize_der());
    let assertion = jsonwebtoken::encode(&header, &claims, &key).unwrap();
    let proof = [
        ("client_assertion_type", ASSERTION_TYPE),
        ("client_assertion", assertion.as_str()),
    ];
    client.exchange(code, &proof).await
}

#[tokio::test]
async fn a_client_with_a_document_gets_tokens_only_with_its_signature() {
    let site = Site::start().await;
    let options = site
        .trusting_node()
        .environment("TROUPE_OAUTH_PRIVATE_CLIENT_HOSTS", "localhost");
    let (node, _upstream) = shop(options).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::with_id(&node, &site.client_id()).await;
    let code = client.code(&ada).await;
    assert_eq!(grants(&node).await[0]["grant"]["site"], "localhost");

    assert_error(&client.exchange(&code, &[]).await, 401, "invalid_client");
    let endpoint = node.url("/oauth/token");
    let other_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    for (key, audience, lifetime_s) in [
        (&other_key, endpoint.as_str(), 60),
        (&site.signing_key, "https://example.org/oauth/token", 60),
        (&site.signing_key, endpoint.as_str(), -3_600),
    ] {
        let refused = exchange_signed(&client, &code, key, audience, lifetime_s).await;
        assert_error(&refused, 401, "invalid_client");
    }
    let tokens = exchange_signed(&client, &code, &site.signing_key, &endpoint, 60)
        .await
        .ok();
    node.cli(&["access", "allow", "client:localhost", "shop"])
        .await
        .ok();
    client.assert_works(&tokens).await;
    assert_error(&client.refresh(&tokens).await, 401, "invalid_client");

    // A document describes only the client whose ID is its own URL.
    let copy = Client::with_id(&node, &site.client_id().replace("client.json", "copy.json")).await;
    ada.post(CONSENT, &approval(&copy.query(&[])))
        .await
        .problem(422, "T1002");
}

#[tokio::test]
async fn a_document_at_a_private_address_is_refused_without_a_connection() {
    let site = Site::start().await;
    let (node, _upstream) = shop(site.trusting_node()).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    for id in [
        site.client_id(),
        site.client_id().replace("localhost", "127.0.0.1"),
    ] {
        let client = Client::with_id(&node, &id).await;
        let refused = ada.post(CONSENT, &approval(&client.query(&[]))).await;
        let problem = refused.problem(422, "T1002").to_string();
        assert!(problem.contains("oauth.private_client_hosts"), "{problem}");
    }
    assert_eq!(site.connections.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn a_renewal_does_not_ask_the_site_of_the_client() {
    let site = Site::start_with("localhost", "none").await;
    let options = site
        .trusting_node()
        .listen(lasting_address())
        .environment("TROUPE_OAUTH_PRIVATE_CLIENT_HOSTS", "localhost");
    let (mut node, _upstream) = shop(options).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let tokens = Client::with_id(&node, &site.client_id())
        .await
        .connect(&ada)
        .await;
    let connections = site.connections.load(Ordering::Relaxed);

    node.stop(WITHIN).await;
    node.start_again().await;
    node.wait_online("shop").await;
    let client = Client::with_id(&node, &site.client_id()).await;
    client.assert_works(&client.refresh(&tokens).await.ok()).await;
    assert_eq!(site.connections.load(Ordering::Relaxed), connections);
}

#[test]
fn a_proxy_resolves_a_name_that_the_node_cannot() {
    isolated(
        "grants::documents::a_proxy_resolves_a_name_that_the_node_cannot",
        async {
            let site = Site::start_with("client.test", "none").await;
            let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let options = site
                .trusting_node()
                .environment("HTTPS_PROXY", &format!("http://{}", proxy.local_addr().unwrap()));
            tokio::spawn(async move {
                let mut node = BufReader::new(proxy.accept().await?.0);
                let mut head = String::new();
                while node.read_line(&mut head).await? > "\r\n".len() {}
                assert!(head.starts_with("CONNECT client.test:"), "{head}");
                node.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
                let mut server = TcpStream::connect(("127.0.0.1", site.port)).await?;
                tokio::io::copy_bidirectional(&mut node, &mut server).await
            });
            let (node, _upstream) = shop(options).await;
            let ada = Browser::of_new_user(&node, "ada", "user").await;
            let client = Client::with_id(&node, &site.client_id()).await;
            client.assert_works(&client.connect(&ada).await).await;
            assert_eq!(grants(&node).await[0]["grant"]["site"], "client.test");
        },
    );
}
