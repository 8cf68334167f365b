//! Logins at a real authorization server: discovery, registration, PKCE, refresh with rotating tokens.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use troupe_outbound::http_client;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::server::Transport;
use troupe_protocol::upstream::{LoginGrant, ServerLogin};
use troupe_runtime::testkit;

use super::bed::*;
use troupe_logins::LoginError;

mod clients;
mod server;

use server::{Fields, Running, serve};

const REDIRECT_URI: &str = "http://127.0.0.1:7500/api/v1/oauth/callback";

fn register_at(bed: &Bed, server: &Running) {
    let transport = Transport::StreamableHttp {
        url: server.url.clone(),
        headers: BTreeMap::new(),
    };
    bed.register("guarded", transport);
}

/// Opens the login page like a browser, and returns the callback of the authorization server.
async fn agree(url: &str) -> Fields {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let browser = http_client::builder()
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .build()
        .unwrap();
    let answer = browser.get(url).send().await.unwrap();
    let back = answer.headers()["location"].to_str().unwrap().to_owned();
    assert!(back.starts_with(REDIRECT_URI), "{back}");
    let back = url::Url::parse(&back).unwrap();
    back.query_pairs().into_owned().collect()
}

async fn log_in(bed: &Bed) {
    log_in_with(bed, ServerLogin::default()).await;
}

async fn log_in_with(bed: &Bed, login: ServerLogin) {
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), login, REDIRECT_URI)
        .await;
    let back = agree(&started.unwrap().url.unwrap()).await;
    let completed = bed
        .upstreams
        .logins()
        .complete(&back["state"], &back["code"], Some(&back["iss"]))
        .await;
    assert_eq!(completed.unwrap(), name("guarded"));
}

#[tokio::test]
async fn calls_are_accepted_after_a_login() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let error = bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamNeedsLogin, "{error}");
    assert!(
        error.to_string().contains("troupe server login guarded"),
        "{error}"
    );
    assert_eq!(
        bed.upstreams
            .logins()
            .state(&name("guarded"))
            .await
            .unwrap()
            .received_at_s,
        None
    );

    log_in(&bed).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.registered.load(Ordering::SeqCst), 1);
    assert!(
        bed.upstreams
            .logins()
            .state(&name("guarded"))
            .await
            .unwrap()
            .received_at_s
            .is_some()
    );

    // A revoked token is renewed, and the call is sent again.
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 1);
}

/// The answer to the first accepted call: Troupe uses the server's new token after a short delay.
async fn admitted(bed: &Bed) -> RawReply {
    let calling = async {
        loop {
            if let Ok(reply) = bed.call("guarded", "x").await {
                return reply;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(testkit::PATIENCE, calling).await.unwrap()
}

#[tokio::test]
async fn a_token_is_renewed_before_it_expires() {
    // After three quarters of the lifetime, but at least ten seconds.
    let bed = Bed::new().await;
    let server = serve(8).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    let refreshed = || server.guarded.refreshed.load(Ordering::SeqCst) >= 2;
    testkit::eventually(testkit::PATIENCE, refreshed).await.unwrap();
    assert_eq!(text(&admitted(&bed).await), "in", "the refresh token rotates");
}

#[tokio::test]
async fn a_login_needs_iss_only_where_it_is_announced() {
    for (has_metadata, has_page_elsewhere, needs_iss) in
        [(true, false, true), (true, true, false), (false, false, false)]
    {
        let bed = Bed::new().await;
        let server = serve(3_600).await;
        let guarded = &server.guarded;
        guarded.has_metadata.store(has_metadata, Ordering::SeqCst);
        guarded.omits_challenge.store(!has_metadata, Ordering::SeqCst);
        guarded
            .has_page_elsewhere
            .store(has_page_elsewhere, Ordering::SeqCst);
        register_at(&bed, &server);
        let login = ServerLogin {
            scopes: vec!["tools".to_owned()],
            ..ServerLogin::default()
        };
        let logins = bed.upstreams.logins();
        let started = logins.start(&name("guarded"), login, REDIRECT_URI).await;
        let back = agree(&started.unwrap().url.unwrap()).await;
        let completed = logins.complete(&back["state"], &back["code"], None).await;
        assert_eq!(completed.is_err(), needs_iss, "{completed:?}");
        if needs_iss {
            continue;
        }
        assert_eq!(text(&admitted(&bed).await), "in");
        // Also a login without an issuer is renewed.
        *guarded.admitted.lock() = "another".to_owned();
        assert_eq!(text(&admitted(&bed).await), "in");
        assert_eq!(guarded.refreshed.load(Ordering::SeqCst), 1);
    }
}

#[tokio::test]
async fn tokens_that_come_with_status_201_are_accepted() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    server.guarded.answers_created.store(true, Ordering::SeqCst);
    register_at(&bed, &server);
    log_in(&bed).await;
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_token_rejected_while_connecting_is_renewed() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    // There is no connection yet, and the token is valid for an hour.
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn credentials_are_not_sent_to_another_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    server.guarded.has_moved.store(true, Ordering::SeqCst);
    *server.guarded.admitted.lock() = "another".to_owned();
    bed.call("guarded", "x").await.unwrap_err();
    let renewing = || server.guarded.metadata_requests.load(Ordering::SeqCst) >= 1;
    testkit::eventually(testkit::PATIENCE, renewing).await.unwrap();
    // A test of the server waits for the renewal in progress, and is then rejected with its token.
    let transport = Transport::StreamableHttp {
        url: server.url.clone(),
        headers: BTreeMap::new(),
    };
    let trial = bed
        .upstreams
        .tester()
        .try_out(
            &name("guarded"),
            &transport,
            troupe_outbound::ConnectOptions::default(),
            None,
        )
        .await;
    assert_eq!(trial.outcome.unwrap_err().code(), Code::UpstreamNeedsLogin);
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 0);
    assert_eq!(server.guarded.requests_elsewhere.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_client_logs_in_with_client_credentials() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let with_secret = |secret: &str| ServerLogin {
        grant: LoginGrant::ClientCredentials,
        client_id: Some("robot".to_owned()),
        client_secret: Some(secret.into()),
        ..ServerLogin::default()
    };
    let wrong = bed
        .upstreams
        .logins()
        .start(&name("guarded"), with_secret("guess"), REDIRECT_URI)
        .await;
    assert!(matches!(wrong, Err(LoginError::Refused { .. })), "{wrong:?}");
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), with_secret("hush"), REDIRECT_URI)
        .await;
    assert_eq!(started.unwrap().url, None);
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
}

#[tokio::test]
async fn client_credentials_obtain_additional_scopes() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let robot = ServerLogin {
        grant: LoginGrant::ClientCredentials,
        client_id: Some("robot".to_owned()),
        client_secret: Some("hush".into()),
        ..ServerLogin::default()
    };
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), robot, REDIRECT_URI)
        .await;
    assert_eq!(started.unwrap().url, None);
    for tool in ["x", "write", "write"] {
        assert_eq!(text(&bed.call("guarded", tool).await.unwrap()), "in");
    }
    assert_eq!(*server.guarded.scopes.lock(), "write");
    assert_eq!(server.guarded.numbers.load(Ordering::SeqCst), 3, "two tokens");
    // If it does not get the scopes, it gets an error and keeps its token.
    let refused = bed.call("guarded", "forbidden").await.unwrap_err();
    assert_eq!(refused.code(), Code::UpstreamNeedsLogin, "{refused}");
    assert!(refused.to_string().contains("(forbidden)"), "{refused}");
    assert_eq!(text(&bed.call("guarded", "write").await.unwrap()), "in");
}

#[tokio::test]
async fn a_login_is_completed_once_and_only_by_its_own_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let complete = |state: String, code: String, issuer: String| {
        let upstreams = bed.upstreams.clone();
        async move { upstreams.logins().complete(&state, &code, Some(&issuer)).await }
    };
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), ServerLogin::default(), REDIRECT_URI)
        .await;
    let back = agree(&started.unwrap().url.unwrap()).await;
    let state = back["state"].clone();
    let code = back["code"].clone();
    let issuer = back["iss"].clone();
    let forged = complete(
        state.clone(),
        code.clone(),
        "https://elsewhere.example".to_owned(),
    )
    .await;
    assert!(matches!(forged, Err(LoginError::Refused { .. })), "{forged:?}");
    let unknown = complete("unknown".to_owned(), code.clone(), issuer.clone()).await;
    assert_eq!(unknown, Err(LoginError::NotBegun));
    let completed = complete(state.clone(), code.clone(), issuer.clone()).await;
    assert_eq!(
        completed,
        Ok(name("guarded")),
        "the forged answer did not end the login"
    );
    assert_eq!(complete(state, code, issuer).await, Err(LoginError::NotBegun));
}

#[tokio::test]
async fn an_authorization_server_may_reject_resource() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.rejects_resource.store(true, Ordering::SeqCst);
    let login = ServerLogin {
        omit_resource: true,
        ..ServerLogin::default()
    };
    log_in_with(&bed, login).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    // Tokens are renewed in the same way.
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
}

#[tokio::test]
async fn the_type_of_application_follows_from_the_redirect_uri() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    for (redirect_uri, application_type) in [
        (REDIRECT_URI, "native"),
        ("https://troupe.example/api/v1/oauth/callback", "web"),
    ] {
        let started = bed
            .upstreams
            .logins()
            .start(&name("guarded"), ServerLogin::default(), redirect_uri)
            .await;
        assert!(started.unwrap().url.is_some());
        assert_eq!(
            server.guarded.application_type.lock().as_deref(),
            Some(application_type)
        );
    }
}

#[tokio::test]
async fn without_registration_the_error_names_the_client_id() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.has_registration.store(false, Ordering::SeqCst);
    let refused = bed
        .upstreams
        .logins()
        .start(&name("guarded"), ServerLogin::default(), REDIRECT_URI)
        .await;
    let error = refused.unwrap_err().to_string();
    assert!(
        error.contains("troupe server login guarded --client-id ID"),
        "{error}"
    );
    assert!(error.contains(REDIRECT_URI), "{error}");
}

#[tokio::test]
async fn a_401_without_a_challenge_asks_for_a_login_too() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    server.guarded.omits_challenge.store(true, Ordering::SeqCst);
    register_at(&bed, &server);
    let error = bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamNeedsLogin, "{error}");
    log_in(&bed).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    // A rejected token is renewed.
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
}

#[tokio::test]
async fn nobody_is_told_to_log_in_during_an_outage_of_the_token_endpoint() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    server.guarded.has_outage.store(true, Ordering::SeqCst);
    *server.guarded.admitted.lock() = "another".to_owned();
    for _ in 0..2 {
        let error = bed.call("guarded", "x").await.unwrap_err();
        assert_eq!(error.code(), Code::UpstreamUnreachable, "{error}");
        assert!(
            error.to_string().contains("authorization server is unavailable"),
            "{error}"
        );
    }
}
