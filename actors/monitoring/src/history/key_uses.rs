//! Tells all nodes when each API key was last used. Each node stores the latest time that it knows.
//!
//! The former secrets of keys travel with these times, for nodes that join later.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use troupe_cluster::ClusterHandle;
use troupe_cluster::shared_status::StatusRpc;
use troupe_cluster::shared_status::{SharedStatus, StatusPage, StatusReader, read_all};
use troupe_identity::access::AccessHandle;
use troupe_protocol::access::KeyId;
use troupe_protocol::id::NodeId;
use troupe_runtime::Ticker;

use super::INTERVAL;

const RPC: StatusRpc = StatusRpc::new("key_uses");
/// Revoked keys, and keys that this node does not know yet.
const UNKNOWN_KEYS_MAX: usize = 16_384;
const FORMER_SECRETS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Default)]
struct PublishedKeyUses {
    /// The latest time that any node has published, in milliseconds.
    uses: Mutex<HashMap<KeyId, i64>>,
    /// Those that are not stored yet.
    former_secrets: Mutex<HashMap<String, String>>,
}

impl StatusReader for PublishedKeyUses {
    fn heard(&self, _: NodeId, page: &StatusPage) {
        let mut published = self.uses.lock();
        for (key, text) in &page.entries {
            if let (Ok(key), Ok(at_ms)) = (key.parse(), text.parse::<i64>()) {
                let known_ms = published.entry(key).or_default();
                *known_ms = at_ms.max(*known_ms);
            } else {
                self.former_secrets.lock().insert(key.clone(), text.clone());
            }
        }
    }

    fn lost(&self, _: NodeId) {}
}

/// Never ends.
pub async fn share(cluster: ClusterHandle, access: AccessHandle) {
    let own = Arc::new(SharedStatus::default());
    let published = Arc::new(PublishedKeyUses::default());
    own.serve(&cluster, RPC);
    let merging = async {
        let mut ticker = Ticker::new(INTERVAL);
        loop {
            ticker.tick().await;
            if cluster.membership().members.len() < 2 {
                continue;
            }
            let mut published = published.uses.lock();
            for (key, at_ms) in access.merge_key_uses(&published) {
                published.insert(key, at_ms);
                own.publish(key.to_string(), at_ms.to_string());
            }
            if published.len() > access.counts().keys + UNKNOWN_KEYS_MAX {
                published.clear();
            }
        }
    };
    tokio::select! {
        () = read_all(cluster.clone(), RPC, published.clone()) => {}
        () = merging => {}
        () = share_former_secrets(&access, &own, &published) => {}
    }
}

/// Never ends.
async fn share_former_secrets(access: &AccessHandle, own: &SharedStatus, published: &PublishedKeyUses) {
    // Each is published once, so that nodes do not bring back to each other what they have pruned.
    let mut told = HashSet::new();
    let mut ticker = Ticker::new(FORMER_SECRETS_INTERVAL);
    loop {
        ticker.tick().await;
        if told.len() > UNKNOWN_KEYS_MAX {
            told.clear();
        }
        for (hash, json) in access.withdrawals().former_secrets() {
            if told.insert(hash.clone()) {
                own.publish(hash, json);
            }
        }
        let heard: Vec<_> = published.former_secrets.lock().drain().collect();
        if !heard.is_empty()
            && let Err(error) = access.withdrawals().learn_former_secrets(heard).await
        {
            tracing::warn!(%error, "cannot store the name of a revoked API key");
        }
    }
}
