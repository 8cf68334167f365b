#![allow(clippy::unwrap_used)]

use futures::future::BoxFuture;
use secrecy::SecretString;
use serde_json::json;
use troupe_protocol::capacity::Capacity;
use troupe_secrets::vault::VAULT_TREE;
use troupe_store::life_cycle::LifeCycle;
use troupe_store::{RecordBatch, ReplicatedTree, Store};

use super::*;
use crate::SecretSealer;

const ACCOUNT: &str = "secret/mine/of/ada/old/value/token";

/// Stores values in clear text, under the keys of the vault.
struct OpenVault(ReplicatedTree<String>);

impl SecretSealer for OpenVault {
    fn seal(&self, _: SecretName, _: SecretString) -> BoxFuture<'_, Result<RecordBatch, RegistryError>> {
        Box::pin(async { Ok(RecordBatch::default()) })
    }

    fn copy(&self, from: &SecretName, to: &SecretName) -> Result<RecordBatch, RegistryError> {
        let value = self.0.get(&format!("secret/{from}")).unwrap().unwrap();
        let mut batch = RecordBatch::default();
        self.0
            .put_into(&mut batch, &format!("secret/{to}"), &value)
            .unwrap();
        Ok(batch)
    }

    fn forget(&self, name: &SecretName) -> RecordBatch {
        let mut batch = RecordBatch::default();
        self.0.remove_into(&mut batch, &format!("secret/{name}"));
        batch
    }

    fn contains(&self, name: &SecretName) -> bool {
        self.0.contains(&format!("secret/{name}")).unwrap()
    }

    fn has_value(&self, _: &SecretName, _: &SecretString) -> bool {
        false
    }
}

fn name(text: &str) -> ServerName {
    ServerName::new(text).unwrap()
}

fn put(draft: &mut RegistryDraft, server: &str, host: &str) {
    let wanted = serde_json::from_value(json!({ "url": format!("https://{host}/mcp") })).unwrap();
    draft.put(server, &wanted, "admin").unwrap();
}

/// Writes the changes. Returns the keys of the vault afterwards.
async fn apply(store: &Store, change: impl FnOnce(&mut RegistryDraft)) -> Vec<String> {
    let vault = store.replicated::<String>(VAULT_TREE, 1, LifeCycle::TEST);
    let sealer = Arc::new(OpenVault(vault.clone()));
    let node = troupe_protocol::id::NodeId::from_ulid(1_u128.into());
    let mut draft = RegistryDraft::read(store, sealer, Capacity::DEFAULT, node)
        .await
        .unwrap();
    change(&mut draft);
    store.write_whole(draft.batch).await.unwrap();
    vault.keys().map(Result::unwrap).collect()
}

async fn with_account(folder: &tempfile::TempDir) -> Store {
    let store = Store::open(folder.path()).unwrap();
    apply(&store, |draft| put(draft, "old", "a.example")).await;
    let vault = store.replicated::<String>(VAULT_TREE, 1, LifeCycle::TEST);
    vault.put(ACCOUNT, &"token".to_owned()).await.unwrap();
    store
}

#[tokio::test]
async fn a_rename_keeps_accounts_and_folder_from_a_later_server() {
    let folder = tempfile::tempdir().unwrap();
    let store = with_account(&folder).await;
    let renamed = apply(&store, |draft| {
        draft.rename(&name("old"), &name("new")).unwrap();
        put(draft, "new", "a.example");
    });
    assert_eq!(renamed.await, ["secret/mine/of/ada/new/value/token"]);
    apply(&store, |draft| {
        put(draft, "old", "a.example");
        let folders: Vec<_> = draft
            .entries()
            .map(|entry| entry.operation.folder.unwrap())
            .collect();
        assert!(
            folders[0] == "old" && folders[1].starts_with("old."),
            "{folders:?}"
        );
    })
    .await;
}

#[tokio::test]
async fn a_rename_takes_no_account_to_another_origin() {
    let folder = tempfile::tempdir().unwrap();
    let store = with_account(&folder).await;
    let moved = apply(&store, |draft| {
        draft.rename(&name("old"), &name("new")).unwrap();
        put(draft, "new", "b.example");
        assert_eq!(draft.taken()[0].accounts, 1);
    });
    assert!(moved.await.is_empty());
}

#[tokio::test]
async fn a_restored_account_waits_for_its_origin() {
    let folder = tempfile::tempdir().unwrap();
    let store = with_account(&folder).await;
    assert!(
        apply(&store, |draft| draft.remove(&name("old")).unwrap())
            .await
            .is_empty()
    );
    let elsewhere = apply(&store, |draft| {
        let offer = draft.offers().unwrap().pop().unwrap();
        put(draft, "old", "b.example");
        draft.restore(&offer).unwrap();
        assert_eq!((offer.accounts, draft.notes.len()), (1, 1));
    });
    assert!(elsewhere.await.is_empty());
    assert_eq!(
        apply(&store, |draft| put(draft, "old", "a.example")).await,
        [ACCOUNT]
    );
}

/// Makes a server one that release 0.5 has stored.
fn clear_agent_defaults(draft: &mut RegistryDraft, server: &str) {
    let mut record = ServerRecord::clone(draft.state.get(&name(server)).unwrap());
    record.operation.has_agent_defaults = false;
    draft.take(server, updated(record, clock::now())).unwrap();
}

#[tokio::test]
async fn a_server_keeps_its_defaults_through_apply_rename_and_restore() {
    for is_new in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let store = with_account(&folder).await;
        if !is_new {
            apply(&store, |draft| clear_agent_defaults(draft, "old")).await;
        }
        let assert_kept = |draft: &RegistryDraft| {
            let operation = draft.entries().next().unwrap().operation;
            assert_eq!(operation.has_agent_defaults, is_new);
            assert_eq!(operation.has_session_per_window(), is_new);
        };
        apply(&store, |draft| {
            let exported = draft.export(draft.entries().next().unwrap());
            draft.put("old", &exported, "admin").unwrap();
            assert!(draft.batch.changes.is_empty());
            draft.rename(&name("old"), &name("new")).unwrap();
            put(draft, "new", "a.example");
            assert_kept(draft);
        })
        .await;
        apply(&store, |draft| draft.remove(&name("new")).unwrap()).await;
        apply(&store, |draft| {
            let offer = draft.offers().unwrap().pop().unwrap();
            put(draft, "new", "a.example");
            draft.restore(&offer).unwrap();
            assert_kept(draft);
        })
        .await;
    }
}
