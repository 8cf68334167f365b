//! Keeps the view in line with the records. Requests do this themselves, because the actor may be busy with
//! thousands of documents.

use std::sync::Arc;

use futures::FutureExt;
use troupe_store::{StoreError, TreeChange, TreeFeed};

use crate::handle::DocumentsContext;
use crate::view::DocumentsView;

/// What the next view is made from. Views are published under its lock, so none replaces a newer one.
pub(crate) struct RecordFollower {
    feed: TreeFeed,
    /// Changes were taken from the feed, but could not be read.
    has_lost_changes: bool,
}

impl RecordFollower {
    pub fn new(feed: TreeFeed) -> Self {
        Self {
            feed,
            has_lost_changes: false,
        }
    }
}

impl DocumentsContext {
    /// Publishes a view with all records that this node has applied.
    pub fn refresh_view(&self) -> Result<(), StoreError> {
        let mut follower = self.follower.lock();
        let mut change = follower.feed.drain();
        if follower.has_lost_changes {
            change = Some(TreeChange::Everything);
        }
        let Some(change) = change else { return Ok(()) };
        let view = self.read_view(change);
        follower.has_lost_changes = view.is_err();
        self.publish(view?);
        Ok(())
    }

    fn read_view(&self, change: TreeChange) -> Result<DocumentsView, StoreError> {
        let before = self.view.load_full();
        let TreeChange::Keys(keys) = change else {
            let (documents, collections) = self.tools.trees.read()?;
            return Ok(before.renewed(documents, collections));
        };
        let mut view = DocumentsView::clone(&before);
        for key in &keys {
            view.take(self.tools.trees.changed(key)?);
        }
        Ok(view)
    }

    /// Has this node confirm a change only when the view shows it.
    pub fn register_view(self: &Arc<Self>) {
        // Weak, because the context holds the cluster.
        let context = Arc::downgrade(self);
        let refresh = move || {
            let is_refreshed = context
                .upgrade()
                .is_some_and(|context| context.refresh_view().is_ok());
            std::future::ready(is_refreshed).boxed()
        };
        self.cluster
            .refresh_with(self.tools.trees.follow(), Arc::new(refresh));
    }
}
