//! Rotation of keys through the actor.

use super::*;
use troupe_protocol::time::Timestamp;

const HOUR: Duration = Duration::from_secs(3600);

#[tokio::test]
async fn a_rotated_key_has_two_secrets_for_a_while_and_stays_the_same_key() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let admin = first.unwrap().principal();
    let laptop = NewKey::new("laptop", Role::User);
    let (before, old) = access.create_key(laptop, &admin).await.unwrap();
    let principal = access.authenticate(old.expose_secret());
    assert!(principal.is_some());

    let (after, new) = access.rotate(before.id, HOUR).await.unwrap();
    assert_eq!((after.id, &after.name), (before.id, &before.name));
    assert!(after.old_secret_expires_at.is_some() && after.hint != before.hint);
    for secret in [&old, &new] {
        assert_eq!(access.authenticate(secret.expose_secret()), principal);
    }
    let listed = access.list();
    let listed: Vec<&KeyInfo> = listed.iter().filter(|key| key.name == "laptop").collect();
    assert_eq!(listed.len(), 1);
    assert!(listed[0].last_used_at.is_some(), "the last use is lost");

    // Only the last two secrets count, and without an overlap only the last.
    let (_, newer) = access.rotate(before.id, HOUR).await.unwrap();
    assert_eq!(access.authenticate(old.expose_secret()), None);
    assert_eq!(access.authenticate(new.expose_secret()), principal);
    let session = access.open_session(principal.as_ref().unwrap()).await.unwrap();
    let (_, newest) = access.rotate(before.id, Duration::ZERO).await.unwrap();
    assert_eq!(access.authenticate(newer.expose_secret()), None);
    assert_eq!(access.authenticate_session(session.expose_secret()), None);
    assert_eq!(access.authenticate(newest.expose_secret()), principal);
    let _ = root.shutdown().await;
}

#[tokio::test]
async fn an_expired_or_unknown_key_is_not_rotated() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let mut laptop = NewKey::new("laptop", Role::User);
    laptop.expires_at = Some(Timestamp::from_unix_ms(1));
    let admin = first.unwrap().principal();
    let (info, _) = access.create_key(laptop, &admin).await.unwrap();
    let expired = access.rotate(info.id, HOUR).await.unwrap_err();
    assert_eq!(expired.code(), Code::InvalidField);
    access.revoke(info.id).await.unwrap();
    let unknown = access.rotate(info.id, HOUR).await.unwrap_err();
    assert_eq!(unknown.code(), Code::KeyNotFound);
    let _ = root.shutdown().await;
}

#[tokio::test]
async fn former_secrets_keep_the_name_of_their_key() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let laptop = NewKey::new("laptop", Role::User);
    let admin = first.unwrap().principal();
    let (info, old) = access.create_key(laptop, &admin).await.unwrap();
    let (_, new) = access.rotate(info.id, Duration::ZERO).await.unwrap();
    assert!(access.withdrawals().revoked_keys().is_empty());

    access.revoke(info.id).await.unwrap();
    let revoked: Vec<String> = access
        .withdrawals()
        .revoked_keys()
        .into_iter()
        .map(|key| key.name)
        .collect();
    assert_eq!(revoked, ["laptop"]);
    for secret in [&old, &new] {
        assert_eq!(access.authenticate(secret.expose_secret()), None);
        assert_eq!(
            access.withdrawals().key_name(secret.expose_secret()).as_deref(),
            Some("laptop")
        );
    }
    assert_eq!(access.withdrawals().key_name("trp_unknown"), None);
    let _ = root.shutdown().await;
}
