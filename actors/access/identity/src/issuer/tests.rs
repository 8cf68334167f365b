#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use axum::routing::get;
use axum::{Json, Router};
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use serde_json::{Value, json};
use troupe_protocol::access::Role;
use troupe_runtime::clock;

use super::*;
use troupe_runtime::{Root, SystemConfig, testkit};

mod claims_whole;
mod providers;

const CLUSTER: &str = "https://troupe.example";

/// A key of an authorization server.
struct Signer {
    kid: &'static str,
    key: EncodingKey,
}

impl Signer {
    fn new(kid: &'static str) -> Self {
        let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        Self {
            kid,
            key: EncodingKey::from_ec_der(&key.serialize_der()),
        }
    }

    fn public(&self) -> Jwk {
        let mut key = Jwk::from_encoding_key(&self.key, Algorithm::ES256).unwrap();
        key.common.key_id = Some(self.kid.to_owned());
        key
    }

    fn sign(&self, claims: &Value) -> String {
        let mut header = Header::new(Algorithm::ES256);
        header.kid = Some(self.kid.to_owned());
        encode(&header, claims, &self.key).unwrap()
    }
}

/// An authorization server that publishes its keys.
struct Server {
    issuer: String,
    keys: Arc<Mutex<Vec<Jwk>>>,
    task: tokio::task::JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    async fn start(signers: &[&Signer]) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let keys: Vec<Jwk> = signers.iter().map(|signer| signer.public()).collect();
        let keys = Arc::new(Mutex::new(keys));
        let metadata = json!({ "issuer": issuer, "jwks_uri": format!("{issuer}/keys") });
        let held = Arc::clone(&keys);
        let router = Router::new()
            .route(
                "/.well-known/openid-configuration",
                get(async move || Json(metadata.clone())),
            )
            .route(
                "/keys",
                get(async move || {
                    Json(JwkSet {
                        keys: held.lock().clone(),
                    })
                }),
            );
        let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { issuer, keys, task }
    }

    fn settings(&self) -> IssuerSettings {
        IssuerSettings {
            issuer: self.issuer.clone(),
            url: CLUSTER.parse().unwrap(),
            provider: ProviderKind::Standard,
            one_resource: false,
            audience: None,
            subject_claim: "sub".to_owned(),
            name_claim: "email".to_owned(),
            role_claim: "realm.roles".to_owned(),
            group_claim: "groups".to_owned(),
            group_prefix: String::new(),
            rule_claims: Vec::new(),
            users: Vec::new(),
            operators: vec!["ops".to_owned()],
            admins: vec!["root".to_owned()],
            introspection: Introspection::Off,
            introspection_age: Duration::from_secs(60),
            mcp_client_ids: Vec::new(),
            client: None,
        }
    }

    /// The claims of a valid token.
    fn claims(&self) -> Value {
        json!({
            "iss": self.issuer, "sub": "u1", "aud": CLUSTER, "email": "ada@example.org",
            "exp": clock::now().unix_ms() / 1_000 + 3_600,
        })
    }

    fn claims_with(&self, name: &str, value: Value) -> Value {
        let mut claims = self.claims();
        claims[name] = value;
        claims
    }
}

/// An authorization server as Troupe knows it, with its actor, which lives as long as this does.
struct Running {
    issuers: Issuers,
    _root: Root,
}

impl std::ops::Deref for Running {
    type Target = Issuers;
    fn deref(&self) -> &Issuers {
        &self.issuers
    }
}

async fn known_to(settings: IssuerSettings) -> Running {
    let system = System::new(SystemConfig::default());
    let (issuer, spec) = actor(&system, ActorPath::new("node/issuer"), settings);
    let _root = testkit::start(&system, vec![spec]).await.unwrap();
    let issuers = Issuers::from_iter([issuer]);
    Running { issuers, _root }
}

#[tokio::test]
async fn a_token_proves_an_account_and_its_role() {
    let signer = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let issuer = known_to(server.settings()).await;
    let known = async |claims: &Value| issuer.authenticate(&signer.sign(claims), "/mcp").await.unwrap();
    let ada = known(&server.claims()).await;
    assert_eq!(
        (ada.name.as_str(), ada.role),
        ("oauth:ada@example.org", Role::User)
    );
    let operator = known(&server.claims_with("realm", json!({ "roles": ["ops", "x"] }))).await;
    assert_eq!(operator.role, Role::Operator);
    assert_eq!(operator.identity(), ada.identity(), "the same person");
    let admin = known(&server.claims_with("realm.roles", json!("root"))).await;
    assert_eq!(admin.role, Role::Admin);
    let other = known(&server.claims_with("sub", json!("u2"))).await;
    assert_ne!(
        other.identity(),
        ada.identity(),
        "whatever people call themselves"
    );

    let mut settings = server.settings();
    settings.users = vec!["staff".to_owned()];
    let refused = known_to(settings)
        .await
        .authenticate(&signer.sign(&server.claims()), "/mcp")
        .await;
    let error = refused.unwrap_err();
    assert_eq!(error.code(), Code::Forbidden, "{error}");
    assert!(error.to_string().contains("`realm.roles` is missing"), "{error}");
}

#[tokio::test]
async fn foreign_and_expired_tokens_are_refused() {
    let signer = Signer::new("one");
    let stranger = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let issuer = known_to(server.settings()).await;
    let now_s = clock::now().unix_ms() / 1_000;
    let good = signer.sign(&server.claims());
    let body = good.split('.').nth(1).unwrap();
    let mut tokens = vec![
        ("signed with an unknown key", stranger.sign(&server.claims())),
        ("not signed", format!("eyJhbGciOiJub25lIn0.{body}.")),
        ("no token", "a.b.c".to_owned()),
        ("too long", "x".repeat(TOKEN_BYTES_MAX + 1)),
    ];
    // A public key must not count as a shared secret.
    let shared = serde_json::to_string(&signer.public()).unwrap();
    let mut header = Header::new(Algorithm::HS256);
    header.kid = Some("one".to_owned());
    let forged = encode(
        &header,
        &server.claims(),
        &EncodingKey::from_secret(shared.as_bytes()).unwrap(),
    );
    tokens.push(("signed with the public key", forged.unwrap()));
    for (name, value) in [
        ("iss", json!("https://evil.example")),
        ("aud", json!("https://other.example")),
        ("aud", json!(["https://troupe.example.evil", "client"])),
        ("aud", Value::Null),
        ("exp", json!(now_s - 60)),
        ("exp", Value::Null),
        ("exp", json!(-1)),
        ("nbf", json!(now_s + 60)),
        ("sub", Value::Null),
    ] {
        tokens.push((name, signer.sign(&server.claims_with(name, value))));
    }
    for (what, token) in tokens {
        let error = issuer.authenticate(&token, "/mcp").await.expect_err(what);
        assert_eq!(error.code(), Code::Unauthenticated, "{what}: {error}");
        assert!(!error.to_string().contains(&token), "{what} is shown");
    }
    issuer.authenticate(&good, "/mcp").await.unwrap();
}

#[tokio::test]
async fn a_token_for_one_server_is_refused_elsewhere() {
    let signer = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.audience = Some("api://troupe".to_owned());
    let issuer = known_to(settings).await;
    let reaches = async |audience: Value, path: &str| {
        let token = signer.sign(&server.claims_with("aud", audience));
        issuer.authenticate(&token, path).await.is_ok()
    };
    let files = || json!(format!("{CLUSTER}/mcp/servers/files"));
    assert!(reaches(files(), "/mcp/servers/files").await);
    assert!(reaches(files(), "/mcp/servers/files/sse").await);
    for path in [
        "/mcp",
        "/mcp/servers/files2",
        "/mcp/servers/mail",
        "/api/v1/servers",
        "/",
    ] {
        assert!(!reaches(files(), path).await, "{path}");
    }
    for everywhere in [json!(format!("{CLUSTER}/")), json!(["x", "api://troupe"])] {
        assert!(reaches(everywhere.clone(), "/mcp/servers/mail").await);
        assert!(reaches(everywhere, "/api/v1/servers").await);
    }
}

#[tokio::test]
async fn a_token_for_a_cluster_below_a_path_is_not_for_the_whole_host() {
    let signer = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.url = format!("{CLUSTER}/troupe/").parse().unwrap();
    let issuer = known_to(settings).await;
    let reaches = async |audience: String, path: &str| {
        let token = signer.sign(&server.claims_with("aud", json!(audience)));
        issuer.authenticate(&token, path).await.is_ok()
    };
    assert!(reaches(format!("{CLUSTER}/troupe"), "/api/v1/servers").await);
    assert!(reaches(format!("{CLUSTER}/troupe/mcp"), "/mcp").await);
    assert!(!reaches(format!("{CLUSTER}/troupe/mcp"), "/api/v1/servers").await);
    for other in ["", "/mcp", "/troupes"] {
        assert!(!reaches(format!("{CLUSTER}{other}"), "/mcp").await, "{other}");
    }
}

#[tokio::test]
async fn signing_keys_change_and_outlast_an_outage_of_the_server() {
    let old = Signer::new("old");
    let new = Signer::new("new");
    let server = Server::start(&[&old]).await;
    let issuer = known_to(server.settings()).await;
    let with_old = old.sign(&server.claims());
    let with_new = new.sign(&server.claims());
    let is_good = async |token: &str| issuer.authenticate(token, "/mcp").await.is_ok();
    assert!(is_good(&with_old).await);
    *server.keys.lock() = vec![new.public()];
    assert!(is_good(&with_new).await, "it is fetched when it is missing");
    assert!(!is_good(&with_old).await, "its key was withdrawn");

    let settings = server.settings();
    drop(server);
    assert!(!is_good(&with_old).await);
    assert!(is_good(&with_new).await, "the keys are as they were known last");
    let error = known_to(settings)
        .await
        .authenticate(&with_new, "/mcp")
        .await
        .unwrap_err();
    assert_eq!(error.code(), Code::IssuerUnreachable, "{error}");
}

#[tokio::test]
async fn browser_sessions_end_when_access_rules_would_see_another_account() {
    let server = Server::start(&[]).await;
    let changes: [fn(&mut IssuerSettings); 5] = [
        |_| {},
        |settings| settings.group_claim = "teams".to_owned(),
        |settings| settings.group_prefix = "partner/".to_owned(),
        |settings| settings.rule_claims = vec!["department".to_owned()],
        |settings| settings.users = vec!["staff".to_owned()],
    ];
    let terms = changes.map(|change| {
        let mut settings = server.settings();
        change(&mut settings);
        settings.terms()
    });
    let different: std::collections::HashSet<&String> = terms.iter().collect();
    assert_eq!(different.len(), terms.len());
}

#[test]
fn id_tokens_are_not_access_tokens() {
    let are_good = |kind, claims: Value| claims::are_of_access_token(kind, claims.as_object().unwrap());
    assert!(are_good(Some("at+JWT"), json!({ "nonce": "n" })));
    assert!(are_good(Some("JWT"), json!({ "scope": "x" })));
    assert!(are_good(Some("JWT"), json!({ "typ": "Bearer", "nonce": "n" })));
    for (kind, claims) in [
        (Some("JWT"), json!({ "nonce": "n" })),
        (None, json!({ "at_hash": "h" })),
        (Some("JWT"), json!({ "typ": "ID" })),
        (Some("logout+jwt"), json!({})),
    ] {
        assert!(!are_good(kind, claims.clone()), "{kind:?} {claims}");
    }
}

#[tokio::test]
async fn refusals_name_both_issuers_and_both_audiences() {
    let signer = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.audience = Some("api://troupe".to_owned());
    let issuer = known_to(settings).await;
    let refusal = async |claims: Value| {
        let error = issuer
            .authenticate(&signer.sign(&claims), "/mcp")
            .await
            .unwrap_err();
        error.to_string()
    };
    let by_issuer = refusal(server.claims_with("iss", json!("https://other.example"))).await;
    for part in ["\"https://other.example\"", &server.issuer, "[[oauth.issuers]]"] {
        assert!(by_issuer.contains(part), "{by_issuer}");
    }
    let by_audience = refusal(server.claims_with("aud", json!("api://other"))).await;
    for part in ["\"api://other\"", CLUSTER, "\"api://troupe\"", "oauth.audience"] {
        assert!(by_audience.contains(part), "{by_audience}");
    }
}

#[tokio::test]
async fn each_token_goes_to_the_authorization_server_that_issued_it() {
    let one = Signer::new("one");
    let two = Signer::new("two");
    let first = Server::start(&[&one]).await;
    let second = Server::start(&[&two]).await;
    let system = System::new(SystemConfig::default());
    let mut issuers = Vec::new();
    let mut specs = Vec::new();
    for (path, server, prefix) in [("node/a", &first, ""), ("node/b", &second, "b:")] {
        let mut settings = server.settings();
        settings.group_prefix = prefix.to_owned();
        let (issuer, spec) = actor(&system, ActorPath::new(path), settings);
        issuers.push(issuer);
        specs.push(spec);
    }
    let _root = testkit::start(&system, specs).await.unwrap();
    let issuers = Issuers::from_iter(issuers);
    let sales = json!(["sales"]);
    let ada = one.sign(&first.claims_with("groups", sales.clone()));
    let other = two.sign(&second.claims_with("groups", sales));
    let ada = issuers.authenticate(&ada, "/mcp").await.unwrap();
    let other = issuers.authenticate(&other, "/mcp").await.unwrap();
    assert_ne!(
        ada.identity(),
        other.identity(),
        "the same name at another server"
    );
    let ada = ada.account.unwrap();
    let other = other.account.unwrap();
    assert_eq!(
        (&*ada.groups, &*other.groups),
        (&["sales".to_owned()][..], &["b:sales".to_owned()][..])
    );
    assert_eq!(issuers.issuer_of(&ada), Some(first.issuer.as_str()));
    assert_eq!(issuers.issuer_of(&other), Some(second.issuer.as_str()));
    let forged = two.sign(&first.claims());
    issuers.authenticate(&forged, "/mcp").await.unwrap_err();
    assert_eq!(issuers.names(), [first.issuer.clone(), second.issuer.clone()]);
}

#[test]
fn a_token_without_an_issuer_is_told_the_expected_one() {
    let missing = super::claims::wrong_issuer("", &["https://login.example"]).to_string();
    assert_eq!(
        missing,
        "access token rejected: the token has no issuer; expected https://login.example"
    );
}

#[tokio::test]
async fn tokens_cause_no_fetch_during_a_pause_that_the_server_has_requested() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let issuer = format!("http://{}", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(0));
    let counted = Arc::clone(&requests);
    let router = Router::new().fallback(async move || {
        *counted.lock() += 1;
        (
            axum::http::StatusCode::TOO_MANY_REQUESTS,
            [("retry-after", "3600")],
        )
    });
    let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    let server = Server {
        issuer,
        keys: Arc::default(),
        task,
    };
    let issuer = known_to(server.settings()).await;
    let token = Signer::new("one").sign(&server.claims());
    for _ in 0..2 {
        let error = issuer.authenticate(&token, "/mcp").await.unwrap_err();
        assert!(error.to_string().contains("429"), "{error}");
    }
    assert_eq!(*requests.lock(), 1);
}
