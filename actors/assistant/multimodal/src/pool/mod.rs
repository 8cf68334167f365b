//! The models of all nodes. A request goes to a node that has its model, and to the next one if that fails. State is **cached**.
//!
//! A request is one short step, such as a sentence or a picture, and carries all that the model needs. So no node keeps anything
//! between two requests, and each can be repeated elsewhere.
//!
//! # Layout
//! - here: [`ModelPool`], what a node knows of its own models and those of others; `model`: the handle to one model
//! - `choice`: which node is asked first; `wire`: what nodes send each other
//! - [`actor`]: an actor for each installed model, and the one that finds and offers them

pub mod actor;
mod choice;
mod model;
mod wire;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;
use troupe_protocol::id::NodeId;
use troupe_runtime::{ActorPath, System};

use crate::files::ModelRequirement;
use crate::worker::WorkError;
use model::AnyModel;
pub(crate) use model::{JobRunner, Model, PooledModel};
pub use wire::{ModelOffer, ModelOffers};

/// How long after its start a node waits to learn of the others' models.
const OFFERS_TIMEOUT: Duration = Duration::from_secs(3);

/// The way to the other nodes.
pub trait ModelPeers: Send + Sync + 'static {
    /// Publishes [`ModelPool::own_offers`], and gives those of other nodes to the pool. Never ends.
    fn exchange_offers(&self, pool: ModelPool) -> BoxFuture<'static, ()>;

    /// `None` for a node that has left the cluster.
    fn name_of(&self, node: NodeId) -> Option<String>;

    fn round_trip_to(&self, node: NodeId) -> Duration;

    /// The other members that are not down, and whose release makes offers.
    fn offering_nodes(&self) -> Vec<NodeId>;

    /// Returns what [`ModelPool::serve`] returns at that node, or why there is no response.
    fn send(
        &self,
        node: NodeId,
        model: &'static str,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// Cheap to clone.
#[derive(Clone)]
pub struct ModelPool(Arc<PoolState>);

struct PoolState {
    folders: Vec<PathBuf>,
    /// By name: all that this node can run, whether or not it has their files.
    models: Mutex<BTreeMap<&'static str, Arc<dyn AnyModel>>>,
    /// Absent outside a node.
    node: OnceLock<NodeParts>,
    own_offers: watch::Sender<ModelOffers>,
    others: Mutex<BTreeMap<NodeId, OtherNode>>,
    /// Notified when a node gains or loses a model.
    supply: watch::Sender<()>,
    /// Notified when a request begins or ends at this node.
    load: watch::Sender<()>,
    /// The requests at this node for which a person waits.
    urgent_requests: watch::Sender<u32>,
}

struct NodeParts {
    peers: Arc<dyn ModelPeers>,
    system: System,
    path: ActorPath,
    started: Instant,
}

#[derive(Default)]
struct OtherNode {
    /// Kept while it is down, to say what is missing.
    offers: ModelOffers,
    is_down: bool,
    /// When it last failed to respond.
    failed_at: Option<Instant>,
    /// This node's requests to it, by model. They are newer than its offers.
    requests: BTreeMap<&'static str, u32>,
}

/// Models that only a node that is down has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostModels {
    pub node: String,
    /// What they do.
    pub jobs: Vec<&'static str>,
}

impl ModelPool {
    /// With the models in these folders, of which the first with a model wins. Nothing is loaded until it is needed.
    pub fn new(folders: Vec<PathBuf>) -> Self {
        Self(Arc::new(PoolState {
            folders,
            models: Mutex::default(),
            node: OnceLock::new(),
            own_offers: watch::Sender::default(),
            others: Mutex::default(),
            supply: watch::Sender::default(),
            load: watch::Sender::default(),
            urgent_requests: watch::Sender::default(),
        }))
    }

    pub(crate) fn folders(&self) -> &[PathBuf] {
        &self.0.folders
    }

    /// The models that this node has, with their load.
    pub fn own_offers(&self) -> watch::Receiver<ModelOffers> {
        self.0.own_offers.subscribe()
    }

    /// Notified when any node gains or loses a model.
    pub fn supply(&self) -> watch::Receiver<()> {
        self.0.supply.subscribe()
    }

    /// Another node has published its offers.
    pub fn heard(&self, node: NodeId, offers: ModelOffers) {
        let mut others = self.0.others.lock();
        let is_new = !others.contains_key(&node);
        let other = others.entry(node).or_default();
        let is_changed = is_new || other.is_down || !other.offers.keys().eq(offers.keys());
        other.offers = offers;
        other.is_down = false;
        if is_changed {
            self.0.supply.send_replace(());
        }
    }

    /// Another node is down, or has left.
    pub fn lost(&self, node: NodeId) {
        let mut others = self.0.others.lock();
        if let Some(other) = others.get_mut(&node) {
            other.is_down = true;
        }
        others.retain(|node, other| !other.is_down || self.name_of(*node).is_some());
        self.0.supply.send_replace(());
    }

    /// Returns when all other nodes have made their offers, so that a node that has just started reports no model as missing.
    pub(crate) async fn wait_for_offers(&self) {
        let Some(node) = self.0.node.get() else { return };
        let mut supply = self.supply();
        let is_complete = || {
            let others = self.0.others.lock();
            node.peers
                .offering_nodes()
                .iter()
                .all(|node| others.contains_key(node))
        };
        let waiting = async { while !is_complete() && supply.changed().await.is_ok() {} };
        let _ = tokio::time::timeout_at((node.started + OFFERS_TIMEOUT).into(), waiting).await;
    }

    /// Whether this node or a running one has the model.
    pub fn has(&self, model: ModelRequirement) -> bool {
        !self.nodes_with(model, false).is_empty() || model.find(self.folders()).is_ok()
    }

    /// What cannot be used until a node returns.
    pub fn lost_models(&self) -> Vec<LostModels> {
        let mut by_node: BTreeMap<String, Vec<&'static str>> = BTreeMap::new();
        for model in self.models() {
            let wanted = model.requirement();
            if let Some(node) = self.nodes_with(wanted, true).pop()
                && !self.has(wanted)
            {
                by_node.entry(node).or_default().push(wanted.job);
            }
        }
        by_node
            .into_iter()
            .map(|(node, jobs)| LostModels { node, jobs })
            .collect()
    }

    /// The jobs of the models that no other running node has. `None` means this node.
    pub fn jobs_only_of(&self, node: Option<NodeId>) -> Vec<&'static str> {
        let own = self.0.own_offers.borrow().clone();
        let others = self.0.others.lock();
        let running = others.iter().filter(|(_, other)| !other.is_down);
        let mut offers = Vec::from_iter(running.map(|(id, other)| (Some(*id), other.offers.clone())));
        drop(others);
        offers.push((None, own));
        let is_only_there = |wanted: &ModelRequirement| {
            let having = offers
                .iter()
                .filter(|(_, offers)| offers.contains_key(wanted.folder));
            having.map(|(id, _)| *id).eq([node])
        };
        let all = self.models().into_iter().map(|model| model.requirement());
        all.filter(is_only_there).map(|wanted| wanted.job).collect()
    }

    /// The folders of the models that this node has failed to load.
    pub fn broken_models(&self) -> Vec<(ModelRequirement, PathBuf)> {
        let broken = self.models().into_iter().filter(|model| model.status().is_broken);
        let with_folder = |wanted: ModelRequirement| Some((wanted, wanted.find(self.folders()).ok()?.folder));
        broken
            .filter_map(|model| with_folder(model.requirement()))
            .collect()
    }

    /// Loads a model of this node within this time.
    ///
    /// # Errors
    /// When it is missing or cannot be loaded.
    pub async fn load_here(&self, model: ModelRequirement, within: Duration) -> Result<(), WorkError> {
        let known = self.0.models.lock().get(model.folder).cloned();
        match known {
            Some(model) => model.load(within).await,
            None => Ok(()),
        }
    }

    /// Runs the request of another node. `None` if this node does not use such a model, or the request is not one for it.
    pub async fn serve(&self, model: &str, request: Bytes) -> Option<Bytes> {
        let model = self.0.models.lock().get(model).cloned()?;
        model.serve(self, request).await
    }

    fn models(&self) -> Vec<Arc<dyn AnyModel>> {
        self.0.models.lock().values().cloned().collect()
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        self.0.node.get()?.peers.name_of(node)
    }

    /// The names of the other nodes that have offered the model: those that are down, or those that are not.
    fn nodes_with(&self, model: ModelRequirement, are_down: bool) -> Vec<String> {
        let others = self.0.others.lock();
        let having = others
            .iter()
            .filter(|(_, other)| other.is_down == are_down && other.offers.contains_key(model.folder));
        having.filter_map(|(node, _)| self.name_of(*node)).collect()
    }
}

#[cfg(test)]
mod tests;
