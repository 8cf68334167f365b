#![allow(clippy::unwrap_used)]
use troupe_protocol::time::Timestamp;
use troupe_store::RecordBatch;
use troupe_store::life_cycle::LifeCycle;

use super::change::pieces;
use super::*;
use crate::state::Registration;
use crate::state::tests::{Deed, manifest, registration};

/// What is kept is what is known: a state that is read is the state that followed the writes.
#[tokio::test]
async fn followers_see_the_same_state_as_readers() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let mut random = fastrand::Rng::with_seed(3);
    let mut kept = RegistryStorage::new(&store);
    let mut state = kept.read().await.unwrap();
    for step in 0..600 {
        let server = random.u8(..4);
        let deed = match random.u8(..10) {
            0..4 => Deed::Register(server),
            4..8 => Deed::Publish(server, random.u8(..6)),
            _ => Deed::Remove(server),
        };
        let Ok(change) = deed.decide(&state, Timestamp::from_unix_ms(step)) else {
            continue;
        };
        for batch in kept.parts(&state, &change, BTreeMap::new()).unwrap() {
            kept.write(batch).await.unwrap();
        }
        if let Some(news) = kept.catch_up(&state).await.unwrap() {
            state.apply(news.change);
        }
    }
    let read = RegistryStorage::new(&store).read().await.unwrap();
    assert!(!read.servers().is_empty() && !read.deleted().is_empty());
    assert!(state.difference(&read).is_empty(), "{state:?}\n{read:?}");
    assert_eq!(read.servers().len(), state.servers().len());
}

#[tokio::test]
async fn a_server_too_large_for_one_batch_goes_whole() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let mut kept = RegistryStorage::new(&store);
    let mut state = kept.read().await.unwrap();
    for version in 0..10 {
        let mut manifest = manifest("a/large", &format!("1.{version}.0"));
        manifest.description = "y".repeat(60_000); // stays with what is left of it
        let now = Timestamp::from_unix_ms(version);
        let change = match version {
            0 => state.register(
                Registration {
                    manifest,
                    ..registration("large", "", "")
                },
                now,
            ),
            _ => state.publish(&ServerName::new("large").unwrap(), manifest, now),
        };
        carry_out(&mut kept, &mut state, change.unwrap()).await;
    }
    let change = state.remove(&ServerName::new("large").unwrap(), Timestamp::from_unix_ms(99));
    assert!(carry_out(&mut kept, &mut state, change.unwrap()).await > 3);
    assert!(state.servers().is_empty());
    assert_eq!(state.deleted()["a/large"].versions.len(), 10);
    let read = RegistryStorage::new(&store).read().await.unwrap();
    assert!(state.difference(&read).is_empty());
}

#[tokio::test]
async fn a_server_that_is_registered_during_the_removal_of_its_former_self_stays() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let mut kept = RegistryStorage::new(&store);
    let mut state = kept.read().await.unwrap();
    let large = |version: i64| {
        let mut manifest = manifest("a/large", &format!("1.{version}.0"));
        manifest.description = "y".repeat(60_000);
        manifest
    };
    let registered = Registration {
        manifest: large(0),
        ..registration("large", "", "")
    };
    let name = ServerName::new("large").unwrap();
    let register = state.register(registered, Timestamp::from_unix_ms(0));
    carry_out(&mut kept, &mut state, register.unwrap()).await;
    for version in 1..6 {
        let publish = state.publish(&name, large(version), Timestamp::from_unix_ms(version));
        carry_out(&mut kept, &mut state, publish.unwrap()).await;
    }
    let removal = state.remove(&name, Timestamp::from_unix_ms(7)).unwrap();
    let mut parts = kept.parts(&state, &removal, BTreeMap::new()).unwrap();
    let remainder = parts.split_off(1);
    assert!(!remainder.is_empty());
    for head in parts {
        kept.write(head).await.unwrap();
    }
    let mut elsewhere = RegistryStorage::new(&store);
    let mut state = elsewhere.read().await.unwrap();
    assert!(state.servers().is_empty());
    let again = state.register(
        registration("large", "b/other", "1.0.0"),
        Timestamp::from_unix_ms(8),
    );
    carry_out(&mut elsewhere, &mut state, again.unwrap()).await;
    for part in remainder {
        kept.write(part).await.unwrap(); // a conflict would have the removal decided again
    }
    let read = RegistryStorage::new(&store).read().await.unwrap();
    assert_eq!(read.servers()[&name].versions.len(), 1);
    assert_eq!(read.servers()[&name].manifest_name(), "b/other");
}

async fn carry_out(kept: &mut RegistryStorage, state: &mut RegistryState, change: RegistryChange) -> usize {
    let batches = kept.parts(state, &change, BTreeMap::new()).unwrap();
    let count = batches.len();
    for batch in batches {
        kept.write(batch).await.unwrap();
    }
    state.apply(kept.catch_up(state).await.unwrap().unwrap().change);
    count
}

#[test]
fn a_batch_that_is_too_large_is_cut_and_keeps_its_order_and_guards() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let texts = store.replicated::<String>("texts", 1, LifeCycle::TEST);
    let mut batch = RecordBatch::default();
    texts.guard_into(&mut batch, "guard", None);
    for number in 0..20 {
        texts
            .put_into(&mut batch, &format!("{number:02}"), &"x".repeat(30_000))
            .unwrap();
    }
    let pieces = pieces(batch.clone());
    assert_eq!(pieces.len(), 4);
    assert!(
        pieces
            .iter()
            .all(|piece| piece.check().is_ok() && piece.guards == batch.guards)
    );
    let again: Vec<_> = pieces.into_iter().flat_map(|piece| piece.changes).collect();
    assert_eq!(again, batch.changes);
}
