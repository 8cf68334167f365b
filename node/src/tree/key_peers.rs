//! The members as the vault needs them: the keys of the secrets travel over their links.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use troupe_cluster::Rpc;
use troupe_cluster::{ClusterHandle, ServiceError};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_secrets::vault::{KeyPeers, VaultKey};

/// Question and answer are the texts of [`VaultKey::exchange`]. Only members have links, but a holder of the authority's key can
/// pose as one: members renew their own certificates, so no node knows which one another has.
const RPC: Rpc<VaultKeys, VaultKeys> = Rpc::new("vault_keys");
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Answers the other members, and returns the key that asks them.
pub fn share(key: VaultKey, cluster: &ClusterHandle) -> VaultKey {
    let served = key.clone();
    cluster.serve(RPC, move |offered, _| {
        let key = served.clone();
        async move {
            let keys = key.exchange(offered.0.expose_secret()).await.map_err(|error| {
                tracing::warn!(%error, "cannot store the key of the secrets");
                ServiceError::from(&error)
            })?;
            Ok(VaultKeys(keys))
        }
    });
    key.with_peers(Arc::new(MemberKeyPeers(cluster.clone())))
}

struct MemberKeyPeers(ClusterHandle);

impl KeyPeers for MemberKeyPeers {
    fn membership(&self) -> Arc<Membership> {
        // The cluster's view may still show a node whose removal the log has applied.
        let applied = self.0.log().map(|log| log.membership().borrow().clone());
        applied.unwrap_or_else(|| self.0.membership())
    }

    fn exchange(&self, node: NodeId, offered: SecretString) -> BoxFuture<'_, Option<SecretString>> {
        Box::pin(async move {
            let deadline = Deadline::within(self.0.with_stall(RESPONSE_TIMEOUT));
            let keys = self.0.ask_node(node, RPC, &VaultKeys(offered), deadline).await;
            keys.ok().map(|keys| keys.0)
        })
    }
}

/// Travels as a string, and is wiped from memory when it is dropped.
struct VaultKeys(SecretString);

impl Serialize for VaultKeys {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0.expose_secret())
    }
}

impl<'de> Deserialize<'de> for VaultKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self(String::deserialize(deserializer)?.into()))
    }
}
