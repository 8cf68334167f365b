//! Counts the requests to language models for the limits.

use futures::future::BoxFuture;
use troupe_limits::ModelCounts;
use troupe_multimodal::endpoint::usage::Prices;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Problem;
use troupe_protocol::language_model::ModelUsage;
use troupe_providers::meter::TokenMeter;
use troupe_runtime::Deadline;

use crate::LanguageModelHandle;

impl LanguageModelHandle {
    fn counts(&self, principal: &Principal, model: &str, is_free: bool) -> ModelCounts {
        let policy = self.parts.policy.load();
        self.parts
            .limits
            .model_counts(&policy.caller(principal), model, is_free)
    }

    fn is_free(&self, name: &str) -> bool {
        let models = self.parts.connected.all();
        let prices = models.named(name).map(|model| model.settings().prices);
        prices.is_some_and(
            |Prices {
                 input,
                 cached_input,
                 output,
             }| { input + cached_input.unwrap_or_default() + output == 0.0 },
        )
    }
}

impl TokenMeter for LanguageModelHandle {
    fn admit<'a>(
        &'a self,
        principal: &'a Principal,
        model: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(async move {
            if !self.parts.limits.limits_models() {
                return Ok(());
            }
            let counts = self.counts(principal, model, self.is_free(model));
            self.parts
                .limits
                .admit_request(counts, deadline)
                .await
                .map_err(|problem| *problem)
        })
    }

    fn spent<'a>(&'a self, principal: &'a Principal, usage: &'a ModelUsage) -> BoxFuture<'a, ()> {
        let counts = self.counts(principal, &usage.model, usage.cost == 0.0);
        Box::pin(self.parts.limits.count_request(counts, usage))
    }

    fn abandoned(&self, principal: &Principal, usage: &ModelUsage) {
        self.counts(principal, &usage.model, usage.cost == 0.0).owe(usage);
    }
}
