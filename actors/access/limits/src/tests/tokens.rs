//! Limits on language models.

use troupe_policy::Policy;
use troupe_protocol::error::Problem;
use troupe_protocol::language_model::ModelUsage;

use super::*;

impl Bed {
    fn counts(&self, number: usize, model: &str) -> ModelCounts {
        let policy = Policy::default();
        let principal = Principal::anonymous();
        let limits = &self.nodes[number].0;
        limits.model_counts(&policy.caller(&principal), model, model == "free")
    }

    async fn admit(&self, number: usize, model: &str) -> Result<(), Box<Problem>> {
        let counts = self.counts(number, model);
        let deadline = Deadline::within(HANGS_AFTER);
        self.nodes[number].0.admit_request(counts, deadline).await
    }

    async fn spend(&self, number: usize, model: &str, input_tokens: u64, cost: f64) {
        let usage = ModelUsage {
            input_tokens,
            cost,
            ..ModelUsage::default()
        };
        let counts = self.counts(number, model);
        self.nodes[number].0.count_request(counts, &usage).await;
    }
}

fn daily(set: impl FnOnce(&mut LimitDefinition)) -> LimitDefinition {
    let mut definition = LimitDefinition {
        per: Some(LimitPeriod::Day),
        ..LimitDefinition::default()
    };
    set(&mut definition);
    definition
}

#[tokio::test]
async fn tokens_count_over_all_nodes_also_after_a_failed_write_and_at_the_next_owner() {
    let bed = Bed::new(3).await;
    bed.set("tokens", daily(|limit| limit.tokens = Some(1_000))).await;
    bed.spend(0, "large", 600, 0.0).await;
    bed.admit(1, "large").await.unwrap();
    bed.log.refuse(Some(|| WriteError::OutcomeUnknown));
    bed.spend(1, "large", 5_000, 0.0).await;
    bed.log.refuse(None);
    bed.drain(bed.owner("tokens")).await;
    for number in [1, 2, 0] {
        let detail = bed.admit(number, "large").await.unwrap_err().detail;
        assert!(
            detail.contains("(1000 tokens per day) is reached; retry in"),
            "{detail}"
        );
    }
    let limits = &bed.nodes[2].0;
    let listed = limits.with_usage(limits.list()).await;
    assert_eq!(listed[0].usage.as_ref().unwrap().amount, 5_600.0);
    assert!(bed.call(0).await.unwrap().is_empty(), "tool calls do not count");
    bed.end().await;
}

#[tokio::test]
async fn a_request_counts_only_for_limits_that_are_about_its_model() {
    let bed = Bed::new(1).await;
    bed.set("calls", daily(|limit| limit.calls = Some(1))).await;
    assert!(!bed.nodes[0].0.limits_models());
    bed.set("budget", daily(|limit| limit.model_cost = Some(0.000_3)))
        .await;
    let small = daily(|limit| (limit.tokens, limit.model) = (Some(1), Some("small*".into())));
    bed.set("small", small).await;
    for _ in 0..3 {
        bed.admit(0, "large").await.unwrap();
        bed.spend(0, "large", 10, 0.000_1).await;
    }
    let detail = bed.admit(0, "large").await.unwrap_err().detail;
    assert!(detail.starts_with("limit \"budget\""), "{detail}");
    bed.admit(0, "free").await.unwrap();
    assert!(bed.call(0).await.is_ok());
    bed.end().await;
}
