//! A small language model in the node fills the arguments; the rules hold it to what the question says.
//!
//! Such a model writes what the schema allows, always, also where the question tells nothing. So whatever it writes needs
//! support in the question: an optional argument without it is left out, a required one is asked for. Addresses, paths,
//! places, dates and times are read by the rules, which do not get them wrong.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value;
use troupe_protocol::routing::PlannerKind;

use super::{
    Arguments, Filled, Plan, PlanRequest, Planner, RulesPlanner, ValueSource, prompt, repair, schema, support,
};
use crate::routing::arguments::{Role, Slot};

use troupe_providers::ChatMessage;

/// A language model that runs in the node and writes JSON.
pub trait LocalModel: Send + Sync {
    fn name(&self) -> &str;

    /// Goes on with the chat, in JSON that follows the schema.
    fn complete(
        &self,
        chat: Vec<ChatMessage>,
        schema: Value,
        within: std::time::Duration,
    ) -> BoxFuture<'_, Result<String, String>>;
}

/// Fills through the model in the node.
pub struct EmbeddedPlanner {
    model: Arc<dyn LocalModel>,
}

impl EmbeddedPlanner {
    /// A planner that asks this model.
    pub fn new(model: Arc<dyn LocalModel>) -> Arc<Self> {
        Arc::new(Self { model })
    }

    async fn plan(&self, request: PlanRequest<'_>) -> Plan {
        let input_schema = request.tool.input_schema.read();
        let parameters = schema::parameters(&input_schema);
        let by_rules = RulesPlanner::plan(request);
        let slots = Slot::all(&input_schema, request.tool);
        if slots.iter().all(|slot| is_read_by_rules(slot.role)) {
            return by_rules; // at once: there is nothing that the model would read better
        }
        let chat = prompt::chat(request, &parameters);
        let allowed = prompt::schema(&input_schema, &parameters);
        let written = self.model.complete(chat, allowed, request.within).await;
        let read = written.and_then(|text| {
            serde_json::from_str::<Arguments>(&text)
                .map_err(|error| format!("the arguments are not a JSON object: {error}"))
        });
        match read {
            Ok(written) => self.settled(request, &slots, written, by_rules),
            Err(error) => {
                let note = format!(
                    "the arguments were filled in by the phrasebook, because the node's own language model \
                     failed ({error})"
                );
                by_rules.with_note(note)
            }
        }
    }

    /// What stands in the question, from whichever of the two reads it better.
    fn settled(
        &self,
        request: PlanRequest<'_>,
        slots: &[Slot<'_>],
        mut written: Arguments,
        by_rules: Plan,
    ) -> Plan {
        let mut by_rules = match by_rules {
            Plan::Filled(filled) | Plan::Missing { filled, .. } => filled,
            Plan::Refused { .. } => Filled::default(),
        };
        let mut filled = Filled {
            planner: PlannerKind::Embedded,
            ..Filled::default()
        };
        for Slot { parameter, role, .. } in slots {
            let is_own = |(argument, _): &(String, ValueSource)| argument == parameter.name;
            let source = by_rules.sources.iter().position(is_own);
            let source = source.map(|place| by_rules.sources.swap_remove(place).1);
            let ruled = by_rules.arguments.shift_remove(parameter.name).zip(source);
            let own = written
                .shift_remove(parameter.name)
                .filter(|value| support::is_in_question(value, parameter, request.question))
                .map(|value| (value, ValueSource::LanguageModel(self.model.name().to_owned())));
            let chosen = if is_read_by_rules(*role) {
                ruled.or(own)
            } else {
                own.or(ruled)
            };
            if let Some((value, source)) = chosen {
                let argument = parameter.name.to_owned();
                filled.arguments.insert(argument.clone(), value);
                filled.sources.push((argument, source));
            }
        }
        repair::without_faults(request.tool, filled)
    }
}

/// What has a form of its own, or must be worked out.
fn is_read_by_rules(role: Role) -> bool {
    !matches!(
        role,
        Role::Text
            | Role::Prose
            | Role::Place
            | Role::Code
            | Role::Number
            | Role::Choice
            | Role::Flag
            | Role::Other
    )
}

impl Planner for EmbeddedPlanner {
    fn kind(&self) -> PlannerKind {
        PlannerKind::Embedded
    }

    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan> {
        Box::pin(self.plan(request))
    }
}

#[cfg(test)]
mod tests;
