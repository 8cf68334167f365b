//! Requests of this node to each language model, since the model was connected or changed.

use troupe_multimodal::endpoint::usage::EndpointTotals;
use troupe_protocol::metric::{MetricKind, MetricValue};
use troupe_providers::models::LanguageModels;

use super::{MetricsBuilder, label};

pub fn add(figures: &mut MetricsBuilder, models: &LanguageModels) {
    if models.all.is_empty() {
        return;
    }
    type MetricGetter = fn(EndpointTotals) -> MetricValue;
    let counters: [(&str, &str, MetricGetter); 6] = [
        (
            "troupe_model_requests_answered",
            "Successful requests to a language model. All its counters begin when the model is connected or changed",
            |totals| totals.answered.into(),
        ),
        (
            "troupe_model_requests_failed",
            "Failed requests to a language model",
            |totals| totals.failed.into(),
        ),
        (
            "troupe_model_input_tokens",
            "Tokens sent to a language model, including cached tokens",
            |totals| totals.input_tokens.into(),
        ),
        (
            "troupe_model_cached_input_tokens",
            "Input tokens that the provider read from its prompt cache",
            |totals| totals.cached_input_tokens.into(),
        ),
        (
            "troupe_model_output_tokens",
            "Tokens that a language model wrote",
            |totals| totals.output_tokens.into(),
        ),
        (
            "troupe_model_cost",
            "Cost of requests to a language model at its prices",
            |totals| totals.cost.into(),
        ),
    ];
    for (name, help, figure) in counters {
        let family = figures.family(MetricKind::Counter, name, help);
        for model in &models.all {
            family.add(label("model", model.name()), figure(model.totals()));
        }
    }
}
