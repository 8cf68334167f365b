//! The planner of a node: it has the connected language models, and fills arguments while none of them answers.

use std::sync::Arc;

use arc_swap::ArcSwap;
use futures::future::BoxFuture;
use troupe_protocol::routing::PlannerKind;

use super::chat::ChatClient;
use super::models::LanguageModels;
use super::{Plan, PlanRequest, Planner};

pub struct ConnectedPlanner {
    own: Arc<dyn Planner>,
    models: ArcSwap<LanguageModels>,
}

impl ConnectedPlanner {
    /// `own` fills arguments: the rules, or the small model in the node.
    pub fn new(own: Arc<dyn Planner>) -> Arc<Self> {
        Arc::new(Self {
            own,
            models: ArcSwap::default(),
        })
    }

    /// Uses these language models from the next question on.
    pub fn connect(&self, models: LanguageModels) {
        self.models.store(Arc::new(models));
    }
}

impl Planner for ConnectedPlanner {
    fn kind(&self) -> PlannerKind {
        match self.chat() {
            Some(_) => PlannerKind::Endpoint,
            None => self.own.kind(),
        }
    }

    /// A model leads turns and writes their arguments itself. Here it would answer without the caller's choice and limits.
    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan> {
        self.own.fill(request)
    }

    fn chat(&self) -> Option<Arc<ChatClient>> {
        self.models.load().all.first().cloned()
    }

    fn models(&self) -> LanguageModels {
        LanguageModels::clone(&self.models.load())
    }
}
