//! The members as the vault needs them: the keys of the secrets travel over their links.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use secrecy::{ExposeSecret, SecretString};
use troupe_cluster::dispatcher::{decode, encode};
use troupe_cluster::{ClusterHandle, EntityContext, ObserveTopic, ServiceError};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_secrets::vault::{KeyPeers, VaultKey};

/// Question and answer are the texts of [`VaultKey::exchange`]. Only members have links, but a holder of the authority's key can
/// pose as one: members renew their own certificates, so no node knows which one another has.
const TOPIC: ObserveTopic = ObserveTopic::new("vault_keys");
const ANSWERED_WITHIN: Duration = Duration::from_secs(5);

/// Answers the other members, and returns the key that asks them.
pub fn share(key: VaultKey, cluster: &ClusterHandle) -> VaultKey {
    let served = key.clone();
    let answer = move |question: Bytes, _: EntityContext| -> BoxFuture<'static, _> {
        let key = served.clone();
        Box::pin(async move {
            let offered = SecretString::from(decode::<String>(&question)?);
            let keys = key.exchange(offered.expose_secret()).await.map_err(|error| {
                tracing::warn!(%error, "cannot store the key of the secrets");
                ServiceError::from(&error)
            })?;
            encode(&keys.expose_secret())
        })
    };
    cluster.observe(TOPIC, Arc::new(answer));
    key.with_peers(Arc::new(Members(cluster.clone())))
}

struct Members(ClusterHandle);

impl KeyPeers for Members {
    fn membership(&self) -> Arc<Membership> {
        // The cluster's view may still show a node whose removal the log has applied.
        let applied = self.0.log().map(|log| log.membership().borrow().clone());
        applied.unwrap_or_else(|| self.0.membership())
    }

    fn exchange(&self, node: NodeId, offered: SecretString) -> BoxFuture<'_, Option<SecretString>> {
        Box::pin(async move {
            let question = encode(&offered.expose_secret()).ok()?;
            let (topic, deadline) = (TOPIC, Deadline::within(self.0.with_stall(ANSWERED_WITHIN)));
            let answer = self
                .0
                .ask_node_bytes(node, &topic, question, deadline)
                .await
                .ok()?;
            decode::<String>(&answer).ok().map(SecretString::from)
        })
    }
}
