//! The language models of a node, in the order in which a turn tries them. Pure.

use std::sync::Arc;

use super::ChatClient;

/// Longest name of a model. Some servers name a model by the path of its file.
pub const NAME_BYTES_MAX: usize = 300;

/// The connected models.
#[derive(Clone, Default)]
pub struct LanguageModels {
    /// All models, the default first.
    pub all: Vec<Arc<ChatClient>>,
    /// The name of the model that answers when another one fails.
    pub fallback: Option<String>,
    /// The administrator's instructions for every conversation.
    pub instructions: Option<String>,
}

/// No connected model has this name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("language model {name:?} is not connected; connected models: {known}")]
pub struct NotConnected {
    name: String,
    known: String,
}

impl NotConnected {
    pub fn new<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Self {
        let known: Vec<&str> = known.collect();
        Self {
            name: troupe_protocol::text::shortened(name, NAME_BYTES_MAX),
            known: if known.is_empty() {
                "none".to_owned()
            } else {
                known.join(", ")
            },
        }
    }
}

impl LanguageModels {
    pub fn named(&self, name: &str) -> Option<&Arc<ChatClient>> {
        self.all.iter().find(|model| model.name() == name)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(|model| model.name())
    }

    /// The chosen model, or the default if it is not connected any more; then the fallback.
    pub fn in_order(&self, chosen: Option<&str>) -> Vec<Arc<ChatClient>> {
        let first = chosen.and_then(|name| self.named(name)).or(self.all.first());
        let fallback = self.fallback.as_deref().and_then(|name| self.named(name));
        let mut models: Vec<Arc<ChatClient>> = first.into_iter().chain(fallback).cloned().collect();
        models.dedup_by(|one, other| Arc::ptr_eq(one, other));
        models
    }
}
