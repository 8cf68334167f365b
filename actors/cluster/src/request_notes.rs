//! Notes on what a request's handler has done, for the wait that precedes the response. Outside of
//! [`track_request`] nothing is noted.

use std::cell::RefCell;
use std::collections::BTreeSet;

use troupe_protocol::cluster::NodeName;
use troupe_protocol::server::ServerName;

tokio::task_local! {
    static NOTES: RefCell<RequestNotes>;
}

#[derive(Debug, Default)]
pub struct RequestNotes {
    pub is_dry_run: bool,
    /// Another node may have written for the request, and this node may not have applied that yet.
    pub(crate) has_asked_other_node: bool,
    pub(crate) index_changes: Vec<IndexChange>,
    /// The members that an earlier wait of the request has given up on. None delays a request twice.
    pub unconfirmed: BTreeSet<NodeName>,
}

impl RequestNotes {
    pub fn has_index_changes(&self) -> bool {
        !self.index_changes.is_empty()
    }
}

/// A change that a search index has to follow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IndexChange {
    /// Servers were removed, enabled, disabled or described anew.
    Servers,
    /// This server may have other tools: it has passed a check, or a guard has released some.
    ServerTools(ServerName),
    Catalogs,
}

/// Runs the handler of a request, and returns what it has noted.
pub async fn track_request<T>(handler: impl Future<Output = T>) -> (T, RequestNotes) {
    let tracked = async { (handler.await, NOTES.with(RefCell::take)) };
    NOTES.scope(RefCell::default(), tracked).await
}

/// The current request changes nothing, although its route can.
pub fn note_dry_run() {
    with_notes(|notes| notes.is_dry_run = true);
}

/// The current request is answered when the search indexes of the nodes show this change.
pub fn note_index_change(change: IndexChange) {
    with_notes(|notes| notes.index_changes.push(change));
}

pub(crate) fn note_other_node_asked() {
    with_notes(|notes| notes.has_asked_other_node = true);
}

pub(crate) fn with_notes<T: Default>(access: impl FnOnce(&mut RequestNotes) -> T) -> T {
    let accessed = NOTES.try_with(|notes| access(&mut notes.borrow_mut()));
    accessed.unwrap_or_default()
}
