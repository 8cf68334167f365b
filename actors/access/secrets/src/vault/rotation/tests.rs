#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use serde_json::json;
use tempfile::TempDir;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::cluster::{Member, MemberState, Membership};
use troupe_protocol::id::NodeId;
use troupe_runtime::{ActorPath, Root, System, SystemConfig, testkit};
use troupe_store::Store;

use crate::vault::state::VaultRecord;
use crate::vault::{ClusterKey, KeyPeers, KeySource, VaultError, VaultHandle, VaultKey, actor};

/// Members with their keys, and whether they answer.
#[derive(Default)]
struct Peers(Mutex<Vec<(Member, VaultKey, bool)>>);

impl KeyPeers for Peers {
    fn membership(&self) -> Arc<Membership> {
        let mut membership = Membership::default();
        for (member, ..) in self.0.lock().iter() {
            membership.members.insert(member.id, member.clone());
        }
        Arc::new(membership)
    }

    fn exchange(&self, node: NodeId, offered: SecretString) -> BoxFuture<'_, Option<SecretString>> {
        let peers = self.0.lock().clone();
        let peer = peers
            .into_iter()
            .find(|(member, _, answers)| member.id == node && *answers);
        Box::pin(async move {
            let (_, key, _) = peer?;
            key.exchange(offered.expose_secret()).await.ok()
        })
    }
}

struct Bed {
    peers: Arc<Peers>,
    stores: Vec<Store>,
    vaults: Vec<VaultHandle>,
    roots: Vec<Root>,
    folders: Vec<TempDir>,
}

fn cluster_key() -> KeySource {
    KeySource::Cluster(ClusterKey::new([7; 32]))
}

fn token() -> SecretName {
    SecretName::new("token").unwrap()
}

impl Bed {
    async fn start(nodes: usize, source: KeySource) -> Self {
        let folders: Vec<TempDir> = (0..nodes).map(|_| tempfile::tempdir().unwrap()).collect();
        let stores: Vec<Store> = folders
            .iter()
            .map(|folder| Store::open(folder.path()).unwrap())
            .collect();
        troupe_store::replicated::testkit::join(&stores);
        let peers = Arc::new(Peers::default());
        let mut vaults = Vec::new();
        let mut roots = Vec::new();
        for (number, store) in stores.iter().enumerate() {
            let member = json!({
                "id": format!("01ARZ3NDEKTSV4RRFFQ69G5FA{number}"), "name": format!("node-{number}"), "generation": 1,
                "role": "voter", "state": "up", "cluster_address": "", "edge_address": "", "version": "0.4.0",
                "joined_at": "2026-01-01T00:00:00Z",
            });
            let key = VaultKey::open(store, source.clone()).await.unwrap();
            peers
                .0
                .lock()
                .push((serde_json::from_value(member).unwrap(), key.clone(), true));
            let system = System::new(SystemConfig::default());
            let key = key.with_peers(peers.clone());
            let (vault, spec) = actor(&system, ActorPath::new("node/vault"), store, key, usize::MAX).unwrap();
            vaults.push(vault);
            roots.push(testkit::start(&system, vec![spec]).await.unwrap());
        }
        vaults[0].put(token(), "alpha".into()).await.unwrap();
        Self {
            peers,
            stores,
            vaults,
            roots,
            folders,
        }
    }

    async fn value_at(&self, node: usize) -> String {
        let template = SecretTemplate::of_secret(&token());
        let value = self.vaults[node].resolve(&template, testkit::soon()).await;
        value.unwrap().expose_secret().to_owned()
    }

    /// What the files of the first node make of the stored secret.
    async fn decrypt_from_files(&self, source: KeySource) -> Result<String, VaultError> {
        let key = VaultKey::open(&self.stores[0], source).await?;
        let Some(VaultRecord::Secret(secret)) = self.vaults[0].secrets.get("secret/token")? else {
            panic!("the secret is gone");
        };
        Ok(key.decrypt("token", &secret.sealed)?.to_string())
    }

    async fn stop(self) {
        for root in self.roots {
            let _ = root.shutdown().await;
        }
    }
}

#[tokio::test]
async fn only_the_file_of_a_member_has_the_new_key() {
    let passphrase = KeySource::Passphrase("correct horse battery".into());
    for (source, is_clear) in [(cluster_key(), true), (passphrase, false)] {
        let bed = Bed::start(1, source.clone()).await;
        let file = bed.folders[0].path().join("vault.keys");
        let vault = &bed.vaults[0];
        vault
            .put(SecretName::new("mine/of/ada/mail/token").unwrap(), "hers".into())
            .await
            .unwrap();
        let text = vault.seal_text("call", "waiting").unwrap();
        let listed = vault.list();
        let rotation = vault.rotate_key().await.unwrap();
        assert_eq!(
            (
                rotation.secrets,
                rotation.account_secrets,
                rotation.damaged_secrets
            ),
            (vec![token()], 1, 0)
        );
        vault.refresh().await;
        assert_eq!(vault.list(), listed);
        assert_eq!(*vault.open_text("call", &text).unwrap(), "waiting");
        assert_eq!(bed.decrypt_from_files(source.clone()).await.unwrap(), "alpha");
        let stored = std::fs::read_to_string(&file).unwrap();
        assert_eq!(
            stored.contains(vault.key().current().unwrap().key.to_text().as_str()),
            is_clear
        );
        std::fs::remove_file(&file).unwrap();
        assert_eq!(bed.decrypt_from_files(source).await, Err(VaultError::KeyAbsent));
        bed.stop().await;
    }
}

#[tokio::test]
async fn a_rotation_needs_a_majority_and_every_member_that_is_up() {
    let bed = Bed::start(3, cluster_key()).await;
    let refused = |nodes: &str| {
        Err(VaultError::KeyNotStored {
            nodes: nodes.to_owned(),
        })
    };
    bed.peers.0.lock()[2].2 = false;
    assert_eq!(bed.vaults[0].rotate_key().await, refused("node-2"));
    bed.peers.0.lock()[2].0.state = MemberState::Down;
    bed.peers.0.lock()[1].0.state = MemberState::Down;
    assert_eq!(bed.vaults[0].rotate_key().await, refused("node-1, node-2"));
    assert!(
        bed.vaults[0]
            .key()
            .current()
            .unwrap()
            .meta
            .rotated_check
            .is_none()
    );
    bed.peers.0.lock()[1].0.state = MemberState::Up;
    bed.vaults[0].rotate_key().await.unwrap();
    // The node that was away fetches the key.
    assert_eq!(bed.value_at(2).await, "alpha");
    bed.stop().await;
}

#[tokio::test]
async fn nothing_is_written_with_a_former_key_and_an_interrupted_rotation_loses_nothing() {
    let bed = Bed::start(2, cluster_key()).await;
    let late = bed.vaults[1].seal(token(), "late".into()).await.unwrap();
    bed.vaults[0].replace_key().await.unwrap();
    assert!(bed.stores[1].write_records(late, testkit::soon()).await.is_err());
    assert_eq!(bed.value_at(1).await, "alpha");
    bed.vaults[1].rotate_key().await.unwrap();
    assert_eq!(bed.value_at(0).await, "alpha");
    bed.stop().await;
}

#[tokio::test]
async fn concurrent_rotations_keep_a_concurrent_change() {
    let bed = Bed::start(3, cluster_key()).await;
    let (first, second, replaced) = tokio::join!(
        bed.vaults[0].rotate_key(),
        bed.vaults[1].rotate_key(),
        bed.vaults[2].replace(token(), "alpha".into(), "beta".into()),
    );
    assert_eq!(first.unwrap(), second.unwrap());
    replaced.unwrap();
    for node in 0..3 {
        assert_eq!(bed.value_at(node).await, "beta");
    }
    bed.stop().await;
}
