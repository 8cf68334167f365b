//! A supervised actor for each installed model, and the actor that finds the models and offers them to the other nodes.
//!
//! Requests pass no mailbox: the model's thread has two queues, and its actor shows them. The end of the actor ends that thread.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, NoMessage, RestartIntensity,
    StartChildError, SupervisorHandle, SupervisorSpec, System, blocking,
};

use super::model::AnyModel;
use super::{ModelOffers, ModelPeers, ModelPool, NodeParts};
use crate::worker::{JOBS_WAITING_MAX, ModelMessage};

/// The folders are polled, because the files may come from another process: a command, a node that shares the folder, or a copy by hand.
const SEARCH_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest time between two offers.
const OFFER_INTERVAL: Duration = Duration::from_millis(100);
const START_TIMEOUT: Duration = Duration::from_secs(5);
/// More than the back-off permits: input that makes a model panic again and again must not end the node.
const RESTARTS: RestartIntensity = RestartIntensity {
    restarts_max: 1_000,
    within: Duration::from_secs(10),
};

impl ModelPool {
    /// Connects the pool to the other nodes, and returns the supervisor of its actors.
    pub fn child(&self, system: &System, path: ActorPath, peers: Arc<dyn ModelPeers>) -> ChildSpec {
        let parts = NodeParts {
            peers,
            system: system.clone(),
            path: path.clone(),
            started: Instant::now(),
        };
        // A node has one pool, and builds its tree once.
        let _ = self.0.node.set(parts);
        let mailbox = Mailbox::new(system, path.child("offers"), 1);
        let spec = SupervisorSpec::new(system, path).intensity(RESTARTS);
        let pool = self.clone();
        let supervisor = spec.handle();
        let offers = ChildSpec::actor(mailbox, move || OffersActor {
            pool: pool.clone(),
            supervisor: supervisor.clone(),
        });
        ChildSpec::supervisor(spec.child(offers))
    }

    /// Looks for the files of the models, and offers those that are complete.
    pub async fn offer_installed(&self) {
        let pool = self.clone();
        let searching = blocking(move || {
            let mut models = pool.models();
            models.retain(|model| model.requirement().find(pool.folders()).is_ok());
            ModelOffers::from_iter(
                models
                    .iter()
                    .map(|model| (model.requirement().folder.to_owned(), model.offer())),
            )
        });
        let Ok(offers) = searching.await else { return };
        let is_changed = !self.0.own_offers.borrow().keys().eq(offers.keys());
        self.publish(offers);
        if is_changed {
            self.0.supply.send_replace(());
        }
    }

    fn publish(&self, offers: ModelOffers) {
        self.0
            .own_offers
            .send_if_modified(|own| std::mem::replace(own, offers) != *own);
    }

    fn installed(&self) -> Vec<Arc<dyn AnyModel>> {
        let mut models = self.models();
        models.retain(|model| {
            self.0
                .own_offers
                .borrow()
                .contains_key(model.requirement().folder)
        });
        models
    }
}

struct OffersActor {
    pool: ModelPool,
    supervisor: SupervisorHandle,
}

impl Actor for OffersActor {
    type Message = NoMessage;
    const KIND: &'static str = "model_offers";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.pool.offer_installed().await;
        if let Some(node) = self.pool.0.node.get() {
            ctx.spawn("exchange offers", node.peers.exchange_offers(self.pool.clone()));
        }
        let pool = self.pool.clone();
        ctx.spawn("find models", async move {
            loop {
                tokio::time::sleep(SEARCH_INTERVAL).await;
                pool.offer_installed().await;
            }
        });
        ctx.spawn("offer the load", offer_load(self.pool.clone()));
        ctx.spawn(
            "start models",
            start_models(self.pool.clone(), self.supervisor.clone(), ctx.system().clone()),
        );
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> Value {
        let others = self.pool.0.others.lock();
        let running = others.iter().filter(|(_, other)| !other.is_down);
        let others: serde_json::Map<_, _> = running
            .filter_map(|(node, other)| Some((self.pool.name_of(*node)?, json!(other.offers))))
            .collect();
        json!({ "own": *self.pool.0.own_offers.borrow(), "others": others })
    }
}

async fn offer_load(pool: ModelPool) {
    let mut load = pool.0.load.subscribe();
    while load.changed().await.is_ok() {
        let installed = pool.installed();
        pool.0.own_offers.send_if_modified(|offers| {
            let mut is_changed = false;
            for model in &installed {
                if let Some(offer) = offers.get_mut(model.requirement().folder) {
                    is_changed |= std::mem::replace(offer, model.offer()) != *offer;
                }
            }
            is_changed
        });
        tokio::time::sleep(OFFER_INTERVAL).await;
    }
}

/// Keeps an actor for each installed model.
async fn start_models(pool: ModelPool, supervisor: SupervisorHandle, system: System) {
    let mut supply = pool.supply();
    let mut started = BTreeSet::new();
    loop {
        let mut removed = started.clone();
        for model in pool.installed() {
            let path = supervisor.path().child(model.requirement().folder);
            if removed.remove(&path) {
                continue;
            }
            let mailbox = Mailbox::new(&system, path.clone(), 2 * JOBS_WAITING_MAX as u32);
            let child = ChildSpec::actor(mailbox, move || ModelActor(Arc::clone(&model)));
            match supervisor
                .start_child(child, Deadline::within(START_TIMEOUT))
                .await
            {
                Ok(()) | Err(StartChildError::AlreadyRunning(_)) => drop(started.insert(path)),
                Err(error) => tracing::warn!(%error, "cannot start the actor of a model"),
            }
        }
        for path in removed {
            if supervisor
                .stop_child(&path, Deadline::within(START_TIMEOUT))
                .await
                .is_ok()
            {
                started.remove(&path);
            }
        }
        if supply.changed().await.is_err() {
            return;
        }
    }
}

struct ModelActor(Arc<dyn AnyModel>);

impl Actor for ModelActor {
    type Message = ModelMessage;
    const KIND: &'static str = "model";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.0.report_to(ctx.mailbox().clone());
        Ok(())
    }

    async fn handle(&mut self, message: ModelMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            ModelMessage::Panicked => Err(ActorError::new("the model has panicked")),
        }
    }

    fn snapshot(&self) -> Value {
        let status = self.0.status();
        json!({
            "purpose": self.0.requirement().job,
            "is_loaded": status.is_loaded,
            "has_failed_to_load": status.is_broken,
            "jobs_waiting": status.jobs_waiting,
            "job_ms": status.job_time.as_millis() as u64,
        })
    }
}

/// Also after a kill, which runs no handler.
impl Drop for ModelActor {
    fn drop(&mut self) {
        self.0.restart();
    }
}
