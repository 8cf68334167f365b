//! Virtual servers: which there are, and how a thing of a registered server looks on one.
//!
//! # Layout
//! - here: the actor, which follows the records
//! - `messages`: its messages, [`VirtualServersHandle`]
//! - `check`: what a definition may say, pure; [`view`]: things and calls as definitions change them, pure;
//!   [`members`]: names that servers read in different ways, pure
//!
//! Answering the clients of virtual servers is the business of `troupe_calls`.
//!
//! State: replicated (tree `virtual_servers`); read back at the start of each life. A definition is written as a whole,
//! so no two writers can make a third of their two: the later one counts.

mod check;
mod error;
pub mod members;
mod messages;
#[cfg(test)]
mod tests;
pub mod view;

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};
use troupe_protocol::server::ServerName;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};

pub use check::check;
pub use error::VirtualServerError;
use messages::VirtualServersContext;
pub use messages::{VirtualServer, VirtualServers, VirtualServersHandle, VirtualServersMessage};

use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_store::replicated::nudge;
use troupe_store::{ReplicatedTree, Store, StoreError, TreeChange, TreeFeed};

/// The most virtual servers.
pub const VIRTUAL_SERVERS_MAX: usize = 1_000;

const MAILBOX_MESSAGES_MAX: u32 = 256;
const VIRTUAL_SERVERS_TREE: &str = "virtual_servers";
const SCHEMA_VERSION: u16 = 1;
pub const TREES: &[&str] = &[VIRTUAL_SERVERS_TREE];

const LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some("/definition"),
        actions: ["virtual.put", "virtual.put", "virtual.remove"],
    }]),
);

/// The keeper of virtual servers under this path, and the handle to it.
pub fn child(system: &System, path: ActorPath, store: &Store) -> (ChildSpec, VirtualServersHandle) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let (handle, shared) = VirtualServersHandle::new(mailbox.clone(), store.clone());
    let tree = tree(store);
    // Requests before the start of the actor are answered, too. Read errors are reported at the start.
    shared.view.store(Arc::new(read(&tree).unwrap_or_default()));
    let store = store.clone();
    let spec = ChildSpec::actor(mailbox, move || VirtualServersActor {
        feed: store.follow(TREES),
        store: store.clone(),
        tree: tree.clone(),
        shared: Arc::clone(&shared),
    });
    (spec, handle)
}

/// The tree of virtual servers.
pub(super) fn tree(store: &Store) -> ReplicatedTree<VirtualServer> {
    store.replicated(VIRTUAL_SERVERS_TREE, SCHEMA_VERSION, LIFE_CYCLE)
}

/// The names of all virtual servers.
pub(crate) fn names(store: &Store) -> Result<BTreeSet<String>, StoreError> {
    Ok(read(&tree(store))?.keys().map(ToString::to_string).collect())
}

fn read(tree: &ReplicatedTree<VirtualServer>) -> Result<VirtualServers, StoreError> {
    let records = tree.scan_prefix("");
    records
        .map(|record| record.map(|(_, server)| (server.name.clone(), Arc::new(server))))
        .collect()
}

/// The actor. What it knows is what it has published.
struct VirtualServersActor {
    store: Store,
    feed: TreeFeed,
    tree: ReplicatedTree<VirtualServer>,
    shared: Arc<VirtualServersContext>,
}

impl Actor for VirtualServersActor {
    type Message = VirtualServersMessage;
    const KIND: &'static str = "virtual_servers";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let nudges = nudge(self.store.follow(TREES), ctx.mailbox().clone(), || {
            VirtualServersMessage::CatchUp
        });
        ctx.spawn("follow the replicated virtual servers", nudges);
        self.read_everything()?;
        Ok(())
    }

    async fn handle(&mut self, message: VirtualServersMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            VirtualServersMessage::CatchUp => self.catch_up()?,
            VirtualServersMessage::Refresh { reply } => {
                self.catch_up()?;
                reply.send(());
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> Value {
        let view = self.shared.view.load();
        let items: usize = view.values().map(|server| server.definition.items.len()).sum();
        json!({ "virtual_servers": view.len(), "virtual_servers_max": VIRTUAL_SERVERS_MAX, "items": items })
    }
}

impl VirtualServersActor {
    /// Takes what has changed, here or at other nodes.
    fn catch_up(&mut self) -> Result<(), StoreError> {
        let keys = match self.feed.drain() {
            None => return Ok(()),
            Some(TreeChange::Everything) => return self.read_everything(),
            Some(TreeChange::Keys(keys)) => keys,
        };
        let mut view = VirtualServers::clone(&self.shared.view.load());
        for changed in keys {
            let Ok(name) = ServerName::new(&changed.key) else {
                continue;
            };
            match self.tree.get(&changed.key)? {
                Some(server) => view.insert(name, Arc::new(server)),
                None => view.remove(&name),
            };
        }
        self.publish(view);
        Ok(())
    }

    fn read_everything(&mut self) -> Result<(), StoreError> {
        self.publish(read(&self.tree)?);
        Ok(())
    }

    /// Publishes the current servers, and sends events for the changes.
    fn publish(&self, view: VirtualServers) {
        let view = Arc::new(view);
        let before = self.shared.view.swap(Arc::clone(&view));
        let names: BTreeSet<&ServerName> = before.keys().chain(view.keys()).collect();
        for name in names {
            if before.get(name) != view.get(name) {
                let _nobody_listens = self.shared.changes.send(name.clone());
            }
        }
    }
}
