//! The views of this node that follow replicated records.

use std::sync::Arc;

use futures::future::{BoxFuture, join_all};
use parking_lot::{Mutex, RwLock};
use troupe_store::TreeFeed;

/// Brings a view up to date with the records that this node has applied. Returns whether it did.
pub type RefreshView = Arc<dyn Fn() -> BoxFuture<'static, bool> + Send + Sync>;

#[derive(Default)]
pub(crate) struct RegisteredViews(RwLock<Vec<Arc<RegisteredView>>>);

struct RegisteredView {
    refresh: RefreshView,
    progress: Mutex<ViewProgress>,
}

struct ViewProgress {
    feed: TreeFeed,
    /// How often the feed had changes.
    changed: u64,
    /// The value of `changed` at the start of the latest successful refresh.
    refreshed: u64,
}

impl RegisteredViews {
    pub fn register(&self, feed: TreeFeed, refresh: RefreshView) {
        // Records may have changed before the feed began.
        let progress = Mutex::new(ViewProgress {
            feed,
            changed: 1,
            refreshed: 0,
        });
        self.0
            .write()
            .push(Arc::new(RegisteredView { refresh, progress }));
    }

    /// Refreshes the views whose records have changed. Returns whether all are up to date.
    pub async fn refresh(&self) -> bool {
        let mut refreshes = Vec::new();
        for view in self.0.read().iter() {
            if let Some(change) = view.pending_change() {
                refreshes.push(Arc::clone(view).refresh_to(change));
            }
        }
        !join_all(refreshes).await.contains(&false)
    }
}

impl RegisteredView {
    fn pending_change(&self) -> Option<u64> {
        let mut progress = self.progress.lock();
        if progress.feed.drain().is_some() {
            progress.changed += 1;
        }
        (progress.refreshed < progress.changed).then_some(progress.changed)
    }

    async fn refresh_to(self: Arc<Self>, change: u64) -> bool {
        let is_refreshed = (self.refresh)().await;
        if is_refreshed {
            let mut progress = self.progress.lock();
            progress.refreshed = progress.refreshed.max(change);
        }
        is_refreshed
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;
    use troupe_store::Store;
    use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};

    use super::*;

    #[tokio::test]
    async fn a_view_is_asked_until_it_shows_the_latest_change_of_its_records() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let life_cycle = || LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);
        let followed = store.replicated::<u32>("followed", 1, life_cycle());
        let other = store.replicated::<u32>("other", 1, life_cycle());
        // `None` is a view that does not answer.
        let answer = Arc::new(Mutex::new(Some(true)));
        let given = Arc::clone(&answer);
        let refresh = move || match *given.lock() {
            Some(answer) => std::future::ready(answer).boxed(),
            None => std::future::pending().boxed(),
        };
        let views = RegisteredViews::default();
        views.register(followed.follow(), Arc::new(refresh));
        assert!(views.refresh().await);

        *answer.lock() = None;
        other.put("key", &1).await.unwrap();
        assert_eq!(views.refresh().now_or_never(), Some(true), "not its records");

        followed.put("key", &1).await.unwrap();
        for expected in [None, None, Some(false), Some(false), Some(true)] {
            *answer.lock() = expected;
            assert_eq!(views.refresh().now_or_never(), expected);
        }
        *answer.lock() = None;
        assert_eq!(views.refresh().now_or_never(), Some(true), "up to date");
    }
}
