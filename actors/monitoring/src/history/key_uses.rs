//! Tells all nodes when each API key was last used. Each node stores the latest time that it knows.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use troupe_cluster::shared_status::{Page, Reader, SharedStatus, read_all};
use troupe_cluster::{ClusterHandle, ObserveTopic};
use troupe_identity::access::AccessHandle;
use troupe_protocol::access::KeyId;
use troupe_protocol::id::NodeId;

use super::EVERY;

const TOPIC: ObserveTopic = ObserveTopic::new("key_uses");
/// Revoked keys, and keys that this node does not know yet.
const UNKNOWN_KEYS_MAX: usize = 16_384;

/// The latest time that any node has published, in milliseconds.
#[derive(Default)]
struct Published(Mutex<HashMap<KeyId, i64>>);

impl Reader for Published {
    fn heard(&self, _: NodeId, page: &Page) {
        let mut published = self.0.lock();
        for (key, at_ms) in &page.entries {
            if let (Ok(key), Ok(at_ms)) = (key.parse(), at_ms.parse::<i64>()) {
                let known_ms = published.entry(key).or_default();
                *known_ms = at_ms.max(*known_ms);
            }
        }
    }

    fn lost(&self, _: NodeId) {}
}

/// Never ends.
pub async fn share(cluster: ClusterHandle, access: AccessHandle) {
    let (own, published) = (Arc::new(SharedStatus::default()), Arc::new(Published::default()));
    own.serve(&cluster, TOPIC);
    let merging = async {
        loop {
            tokio::time::sleep(EVERY).await;
            if cluster.membership().members.len() < 2 {
                continue;
            }
            let mut published = published.0.lock();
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
        () = read_all(cluster.clone(), TOPIC, published.clone()) => {}
        () = merging => {}
    }
}
