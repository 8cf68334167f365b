//! When the actor answers the requests that wait for the index.

use troupe_runtime::{Context, Reply};

use super::RouterActor;

/// The requests that wait for the index.
#[derive(Default)]
pub(super) struct IndexWaiters {
    /// The catalog lacks their changes, or no build has begun with them.
    next_build: Vec<Reply<()>>,
    running_build: Vec<Reply<()>>,
}

impl IndexWaiters {
    pub fn add(&mut self, reply: Reply<()>) {
        self.next_build.retain(|reply| !reply.is_abandoned());
        self.next_build.push(reply);
    }

    pub fn index_published(&mut self) {
        for reply in self.running_build.drain(..) {
            reply.send(());
        }
    }
}

impl RouterActor {
    /// Builds the index without the usual pause if requests wait for it, or answers them if it is current.
    pub(super) fn serve_waiters(&mut self, ctx: &Context<Self>) {
        if self.waiters.next_build.is_empty() || self.is_recalling {
            return;
        }
        if self.words_changed {
            if self.is_building {
                return;
            }
            self.build(ctx);
        }
        self.waiters.running_build.append(&mut self.waiters.next_build);
        if !self.is_building {
            self.waiters.index_published();
        }
    }
}
