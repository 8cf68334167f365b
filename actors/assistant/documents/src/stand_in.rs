//! Finds the documents that this node reads in place of nodes whose disks have no room for the file.
//!
//! The first node that can store the file reads it, in the order of responsibility for the document. A node learns that it is this
//! one by asking those before it to fetch the file, as an upload does. If one of them gets room later, both may read the document,
//! with the same result.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use super::handle::DocumentsContext;
use super::record::DocumentRecord;
use super::{AGAIN_AFTER, DocumentsMessage, address_of};
use troupe_cluster::ClusterError;
use troupe_runtime::Mailbox;

/// Whether a node has stored the file of a document. Each node is asked once, because it reads the whole file to answer.
type ReplicaState = HashMap<(DocumentId, NodeId), bool>;

/// Tells the actor of such documents, until the future is dropped.
pub(super) async fn watch(shared: Arc<DocumentsContext>, mailbox: Mailbox<DocumentsMessage>) {
    let mut stored = ReplicaState::new();
    loop {
        tokio::time::sleep(AGAIN_AFTER).await;
        let view = shared.view.load_full();
        let records = view.documents.values().map(|entry| &entry.record);
        let awaited: Vec<&DocumentRecord> = records.filter(|record| record.is_awaited()).collect();
        let ids: HashSet<DocumentId> = awaited.iter().map(|record| record.id).collect();
        stored.retain(|(id, _), _| ids.contains(id));
        let mut own = HashSet::new();
        for record in awaited {
            if is_next(&shared, record, &mut stored).await {
                own.insert(record.id);
            }
        }
        if !own.is_empty() {
            // If the mailbox is full, the next pass tells it.
            let _ = mailbox.tell(DocumentsMessage::StandIn(own));
        }
    }
}

/// Whether this node has the file, and the disks of all nodes before it have refused it.
async fn is_next(shared: &DocumentsContext, record: &DocumentRecord, stored: &mut ReplicaState) -> bool {
    let files = &shared.tools.files;
    let own = shared.cluster.node_id();
    let address = address_of(record.id);
    let membership = shared.cluster.membership();
    let mut nodes: Vec<NodeId> = membership.eligible().map(|member| member.id).collect();
    nodes.sort_by_cached_key(|node| address.turn_of(*node, &membership));
    let turn = nodes.iter().position(|node| *node == own).unwrap_or_default();
    if turn == 0 || !files.blobs.has(&record.file) {
        return false;
    }
    for &node in &nodes[..turn] {
        let has_stored = match stored.get(&(record.id, node)) {
            Some(known) => *known,
            None => match files.copy_to(node, &record.file).await {
                Ok(()) => true,
                Err(ClusterError::Refused(refusal)) if refusal.code == Code::StoreUnavailable => false,
                Err(_) => return false,
            },
        };
        stored.insert((record.id, node), has_stored);
        if has_stored {
            return false;
        }
    }
    true
}
