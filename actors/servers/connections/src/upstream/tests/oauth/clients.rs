//! Which client a login uses, and at which authorization servers.

use super::*;
use crate::upstream::AccountKey;

fn client_in(login_url: &str) -> String {
    let query: Fields = url::Url::parse(login_url)
        .unwrap()
        .query_pairs()
        .into_owned()
        .collect();
    query["client_id"].clone()
}

/// The client with which a person's own login starts.
async fn personal_client(bed: &Bed) -> Result<String, LoginError> {
    let identity = format!("account:{:032x}", 1);
    let account = AccountKey::new(&identity, &name("guarded")).unwrap();
    let login = ServerLogin::default();
    let started = bed
        .upstreams
        .start_account_login(&identity, &account, login, REDIRECT_URI, "browser");
    Ok(client_in(&started.await?.url.unwrap()))
}

#[tokio::test]
async fn people_use_the_administrators_client_only_at_its_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let login = ServerLogin {
        client_id: Some("company".to_owned()),
        client_secret: Some("hush".to_owned().into()),
        ..ServerLogin::default()
    };
    log_in_with(&bed, login).await;
    assert_eq!(personal_client(&bed).await.unwrap(), "company");
    server.guarded.has_moved.store(true, Ordering::SeqCst);
    assert_eq!(personal_client(&bed).await.unwrap(), "registered");
}

#[tokio::test]
async fn without_announced_pkce_an_administrator_must_confirm_the_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.announces_pkce.store(false, Ordering::SeqCst);
    let refused = personal_client(&bed).await.unwrap_err().to_string();
    assert!(
        refused.contains("troupe server login guarded --assume-pkce"),
        "{refused}"
    );
    let login = ServerLogin {
        assume_pkce: true,
        ..ServerLogin::default()
    };
    log_in_with(&bed, login).await;
    personal_client(&bed).await.unwrap();
    server.guarded.has_moved.store(true, Ordering::SeqCst);
    assert_eq!(personal_client(&bed).await.unwrap_err().to_string(), refused);
}

#[tokio::test]
async fn the_client_document_comes_before_registration() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.reads_documents.store(true, Ordering::SeqCst);
    let public = "https://troupe.example/api/v1/oauth/callback";
    for (redirect_uri, register, client) in [
        (public, false, "https://troupe.example/api/v1/oauth/client"),
        (public, true, "registered"),
        (REDIRECT_URI, false, "registered"),
    ] {
        let login = ServerLogin {
            register,
            ..ServerLogin::default()
        };
        let started = bed
            .upstreams
            .logins()
            .start(&name("guarded"), login, redirect_uri)
            .await;
        assert_eq!(client_in(&started.unwrap().url.unwrap()), client);
    }
}
