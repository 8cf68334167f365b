//! Grants through the actor.

use troupe_protocol::access::Grant;

use super::*;

/// The example of RFC 7636, appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
const CLIENT: &str = "https://app.example/client.json";

fn client(id: &str) -> AuthenticatedClient {
    AuthenticatedClient {
        id: id.to_owned(),
        document: None,
        has_signed: false,
    }
}

fn consent() -> (NewGrant, CodeTerms) {
    let grant = Grant {
        client_id: CLIENT.to_owned(),
        client_name: "My\u{1b}: App".to_owned(),
        site: "app.example".to_owned(),
        address: "/mcp".to_owned(),
    };
    let terms = CodeTerms {
        document: None,
        redirect_uri: "https://app.example/back".to_owned(),
        challenge: CHALLENGE.to_owned(),
    };
    let new = NewGrant {
        grant,
        scope: Default::default(),
    };
    (new, terms)
}

#[tokio::test]
async fn a_grant_is_a_key_that_works_only_through_its_tokens() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let admin = first.unwrap().principal();
    let (grant, terms) = consent();
    let (key, code) = access.grants().grant(&admin, grant, terms).await.unwrap();
    assert!(key.name.starts_with("My-App-admin-"), "{}", key.name);
    let code = code.expose_secret();
    assert!(
        access
            .grants()
            .redeem_code(code, client("other"), None, VERIFIER)
            .await
            .is_err()
    );
    let first = access
        .grants()
        .redeem_code(code, client(CLIENT), None, VERIFIER)
        .await
        .unwrap();
    let second = access
        .grants()
        .renew(first.refresh.expose_secret(), client(CLIENT))
        .await
        .unwrap();

    let token = second.access.expose_secret();
    let principal = access.grants().authenticate(token, |_| true).unwrap();
    assert_eq!((principal.role, principal.acts_for), (Role::User, admin.key_id));
    assert!(access.grants().authenticate(token, |_| false).is_none());
    assert!(access.authenticate(token).is_none());
    for other in [code, second.refresh.expose_secret()] {
        assert!(access.grants().authenticate(other, |_| true).is_none());
    }
    assert!(access.open_session(&principal).await.is_err());
    assert!(access.rotate(key.id, Duration::ZERO).await.is_err());

    assert!(
        access
            .grants()
            .redeem_code(code, client(CLIENT), None, VERIFIER)
            .await
            .is_err()
    );
    assert!(access.grants().authenticate(token, |_| true).is_none());
    assert!(!access.still_knows(&principal));
    let _ = root.shutdown().await;
}

#[tokio::test]
async fn a_grant_ends_with_the_key_that_consented() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let admin = first.unwrap().principal();
    let (key, secret) = access
        .create_key(NewKey::new("shared", Role::Admin), &admin)
        .await
        .unwrap();
    let shared = access.authenticate(secret.expose_secret()).unwrap();
    let (grant, terms) = consent();
    let (_, code) = access.grants().grant(&shared, grant, terms).await.unwrap();
    let code = code.expose_secret();
    let tokens = access
        .grants()
        .redeem_code(code, client(CLIENT), None, VERIFIER)
        .await
        .unwrap();
    let token = tokens.access.expose_secret();
    assert!(access.grants().authenticate(token, |_| true).is_some());

    access.revoke(key.id).await.unwrap();
    assert!(access.grants().authenticate(token, |_| true).is_none());
    let _ = root.shutdown().await;
}

#[tokio::test]
async fn a_token_is_not_called_unknown_while_the_view_cannot_be_refreshed() {
    let folder = tempfile::tempdir().unwrap();
    let (access, _, root, _) = started(folder.path()).await;
    assert!(access.grants().grant_of("tra_other").await.unwrap().is_none());
    let _ = root.shutdown().await;
    assert!(access.grants().grant_of("tra_other").await.is_err());
}
