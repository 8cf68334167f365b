#![allow(clippy::unwrap_used)]

use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::Router;
use axum::response::Redirect;
use axum::routing::get;
use http::HeaderMap;
use http::header::CACHE_CONTROL;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use serde_json::{Value, json};
use url::Url;

use super::documents::{ClientDocuments, PAUSE, freshness};
use super::{
    AuthMethod, ClientError, ClientMetadata, MetadataError, assertion, client_id_of_assertion, site_of,
};

const ID: &str = "https://app.example/client.json";

fn registered(metadata: Value) -> Result<ClientMetadata, MetadataError> {
    ClientMetadata::parse(metadata.to_string().as_bytes())
}

fn published(mut fields: Value) -> Result<ClientMetadata, MetadataError> {
    fields["redirect_uris"] = json!(["https://app.example/back"]);
    ClientMetadata::parse_document(fields.to_string().as_bytes(), ID)
}

#[test]
fn a_client_has_only_the_methods_that_it_names() {
    let mut document = json!({
        "client_id": ID,
        "token_endpoint_auth_method": "private_key_jwt",
        "jwks_uri": "https://app.example/jwks.json",
        "grant_types": ["authorization_code", "urn:ietf:params:oauth:grant-type:device_code"],
    });
    assert!(!published(document.clone()).unwrap().allows(AuthMethod::None));
    document["token_endpoint_auth_methods_supported"] = json!(["none", "private_key_jwt", "tls_client_auth"]);
    let both = published(document).unwrap();
    assert!(both.allows(AuthMethod::None) && both.allows(AuthMethod::PrivateKeyJwt));
    assert_eq!(
        serde_json::from_value::<ClientMetadata>(json!(both)).unwrap(),
        both
    );

    assert!(
        published(json!({"client_id": ID}))
            .unwrap()
            .allows(AuthMethod::None)
    );
    let default = registered(json!({"redirect_uris": ["https://app.example/back"]})).unwrap();
    assert!(default.has_secret_method() && !default.allows(AuthMethod::None));
}

#[test]
fn a_document_names_its_url_and_has_no_secret() {
    for document in [
        json!({"client_id": "https://other.example/client.json"}),
        json!({"client_id": ID, "client_secret": "secret"}),
        json!({"client_id": ID, "token_endpoint_auth_method": "client_secret_post"}),
        json!({"client_id": ID, "token_endpoint_auth_method": "tls_client_auth"}),
        json!({"client_id": ID, "token_endpoint_auth_method": "private_key_jwt"}),
        json!({"client_id": ID, "token_endpoint_auth_method": "private_key_jwt", "jwks_uri": "http://app.example/k"}),
    ] {
        assert!(published(document.clone()).is_err(), "{document}");
    }
}

#[test]
fn a_name_is_short_visible_text() {
    let name = |name: &str| {
        let metadata = published(json!({"client_id": ID, "client_name": name}));
        metadata.unwrap().name().to_owned()
    };
    assert_eq!(name(" <b>A\u{202e}pp\n"), "<b>App");
    assert_eq!(name("\u{202e}"), "Unnamed client");
    assert_eq!(name(&"ä".repeat(500)).chars().count(), 64);
}

#[test]
fn redirect_uris_match_exactly_but_for_a_loopback_port() {
    let uris = [
        "https://app.example/back",
        "http://127.0.0.1/back",
        "cursor://localhost/back",
    ];
    let client = registered(json!({"redirect_uris": uris})).unwrap();
    for (asked, site) in [
        ("https://app.example/back", Some("app.example")),
        ("http://127.0.0.1:5123/back", Some("localhost")),
        ("cursor://localhost/back", Some("cursor:")),
        ("cursor://localhost:1/back", None),
        ("https://app.example:8443/back", None),
        ("https://app.example/back/", None),
        ("http://127.0.0.1:5123/back?more", None),
        ("http://localhost:5123/back", None),
    ] {
        let found = client.redirect_uri(Some(asked)).ok();
        assert_eq!(
            found.map(|url| site_of("registered", &url)).as_deref(),
            site,
            "{asked}"
        );
    }
    assert!(client.redirect_uri(None).is_err());
    assert_eq!(site_of(ID, &uris[1].parse().unwrap()), "app.example");
}

#[test]
fn redirect_uris_that_a_page_must_not_open_are_refused() {
    for uri in [
        "javascript:void(0)",
        " Java\tScript://app/%0avoid(0)",
        "data:text/html,a",
        "file:///back",
        "blob:https://app.example/1",
        "http://app.example/back",
        "https://app.example/back#a",
        "https://name@app.example/back",
        "/back",
    ] {
        let refused = registered(json!({"redirect_uris": [uri]}));
        assert!(matches!(refused, Err(MetadataError::RedirectUri(_))), "{uri}");
    }
}

#[test]
fn an_assertion_is_from_the_client_for_troupe_and_expires_soon() {
    let new_key = || {
        EncodingKey::from_ec_der(
            &rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
                .unwrap()
                .serialize_der(),
        )
    };
    let key = new_key();
    let public = Jwk::from_encoding_key(&key, Algorithm::ES256).unwrap();
    let now = get_current_timestamp();
    let claims = json!({"iss": ID, "sub": ID, "aud": "https://troupe.example", "exp": now + 60});
    let sign =
        |claims: &Value, key: &EncodingKey| encode(&Header::new(Algorithm::ES256), claims, key).unwrap();
    let is_valid = |jwt: &str, key: &Jwk| assertion::check(jwt, key, ID, &["https://troupe.example"]).is_ok();

    assert!(is_valid(&sign(&claims, &key), &public));
    assert_eq!(client_id_of_assertion(&sign(&claims, &key)).as_deref(), Some(ID));
    assert!(!is_valid(&sign(&claims, &new_key()), &public));
    for (claim, value) in [
        ("iss", json!("other")),
        ("sub", json!("other")),
        ("aud", json!("https://other.example")),
        ("aud", Value::Null),
        ("exp", json!(now - 600)),
        ("exp", json!(now + 86_400)),
    ] {
        let mut changed = claims.clone();
        changed[claim] = value;
        assert!(!is_valid(&sign(&changed, &key), &public), "{changed}");
    }
    let shared = EncodingKey::from_secret(&[7; 32]).unwrap();
    let jwt = encode(&Header::new(Algorithm::HS256), &claims, &shared).unwrap();
    assert!(!is_valid(&jwt, &public));
    assert!(!is_valid(
        &jwt,
        &Jwk::from_encoding_key(&shared, Algorithm::HS256).unwrap()
    ));
}

fn text(body: &[u8]) -> Result<String, ClientError> {
    Ok(String::from_utf8_lossy(body).into_owned())
}

#[tokio::test]
async fn an_address_that_is_not_public_gets_no_connection() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();
    let documents = ClientDocuments::new(vec!["intranet.example".to_owned()]);
    for host in ["127.0.0.1", "localhost"] {
        let url: Url = format!("https://{host}:{port}/client.json").parse().unwrap();
        assert_eq!(
            documents.read(&url, text).await,
            Err(ClientError::NotPublic(host.to_owned()))
        );
    }
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "the listener ends with the test")]
async fn fetches_are_cached_and_bounded_and_follow_no_redirect() {
    let fetches = Arc::new(AtomicUsize::new(0));
    let count = move || std::future::ready(fetches.fetch_add(1, Ordering::SeqCst).to_string());
    let routes = Router::new()
        .route("/count", get(count))
        .route("/moved", get(|| async { Redirect::temporary("/count") }))
        .route("/large", get(|| async { "a".repeat(100_000) }));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, routes).await });
    let at = |path: &str| Url::parse(&format!("http://{address}/{path}")).unwrap();
    let documents = ClientDocuments::new(vec!["127.0.0.1".to_owned()]);

    for (path, reason) in [("moved", "HTTP 307"), ("large", "exceeds")] {
        let error = documents.read(&at(path), text).await.unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    let url = at("count");
    let newer = |body: &[u8]| {
        if body == b"0" {
            Err(ClientError::Unknown)
        } else {
            text(body)
        }
    };
    assert_eq!(documents.read(&url, text).await.unwrap(), "0");
    assert_eq!(documents.read(&url, newer).await, Err(ClientError::Unknown));
    tokio::time::pause();
    tokio::time::advance(PAUSE).await;
    tokio::time::resume();
    assert_eq!(documents.read(&url, text).await.unwrap(), "0");
    assert_eq!(documents.read(&url, newer).await.unwrap(), "1");
}

#[test]
fn cache_control_only_shortens_the_time_in_the_cache() {
    for (value, seconds) in [
        ("public, Max-Age=60", 60),
        ("max-age=86400", 300),
        ("no-store", 0),
    ] {
        let mut headers = HeaderMap::new();
        headers.insert(CACHE_CONTROL, value.parse().unwrap());
        assert_eq!(freshness(&headers), Duration::from_secs(seconds));
    }
}
