//! The language models of a node, which an administrator connects while it runs.

use std::sync::Arc;

use arc_swap::ArcSwap;
use troupe_protocol::routing::PlannerKind;

use super::models::LanguageModels;

#[derive(Default)]
pub struct ConnectedModels {
    models: ArcSwap<LanguageModels>,
}

impl ConnectedModels {
    /// Uses these language models from the next question on.
    pub fn connect(&self, models: LanguageModels) {
        self.models.store(Arc::new(models));
    }

    pub fn all(&self) -> LanguageModels {
        LanguageModels::clone(&self.models.load())
    }

    pub fn is_any(&self) -> bool {
        !self.models.load().all.is_empty()
    }

    /// What fills arguments now.
    pub fn planner(&self) -> PlannerKind {
        if self.is_any() {
            PlannerKind::Endpoint
        } else {
            PlannerKind::Rules
        }
    }
}
