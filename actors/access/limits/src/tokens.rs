//! Limits on the tokens and the cost of language models.
//!
//! Tokens are known only after a reply, so nothing is borrowed. A node asks the owner before each request, and reports the whole
//! usage after it. Requests that run when the limit is reached may exceed it; all later ones are refused.

use std::sync::Arc;

use futures::future::join_all;
use tokio::time::timeout_at;
use troupe_outbound::retry_in;
use troupe_policy::Caller;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::limits::WhenUnavailable;
use troupe_protocol::pattern::matches;
use troupe_runtime::Deadline;

use crate::account::LimitAccount;
use crate::definition::nanos;
use crate::gate::user_of;
use crate::messages::LimitsHandle;
use crate::permit::{ADMISSION_TIMEOUT, LimitReached};
use crate::rules::LimitRule;
use crate::wire::OwnerResponse;

/// When to try again if the owner of a count did not respond.
const UNAVAILABLE_MS: u64 = 1_000;

/// The counts to which a caller's requests to one model belong.
pub struct ModelCounts(Vec<(Arc<LimitRule>, Option<Arc<LimitAccount>>)>);

impl ModelCounts {
    /// Notes a request on this node. The owners learn of it before the next request, or within a minute.
    pub fn owe(&self, usage: &ModelUsage) {
        for (rule, account) in &self.0 {
            if let Some(account) = account {
                account.owe(match rule.limit.definition.tokens {
                    Some(_) => usage.tokens(),
                    None => nanos(usage.cost),
                });
            }
        }
    }
}

impl LimitsHandle {
    /// Whether any limit is about language models.
    pub fn limits_models(&self) -> bool {
        !self.context.rules.load().of_models.is_empty()
    }

    /// The counts for a request to the model of this name. A free model counts for no budget.
    pub fn model_counts(&self, caller: &Caller<'_>, model: &str, is_free: bool) -> ModelCounts {
        let user = user_of(caller);
        let key = caller.key().map(|key| key.name.as_str());
        let is_about = |rule: &&Arc<LimitRule>| {
            let definition = &rule.limit.definition;
            let mut patterns = definition.model.iter();
            (definition.tokens.is_some() || !is_free)
                && patterns.all(|pattern| matches(pattern, model))
                && rule.is_about_caller(&user, key, &|group| caller.is_member_of(group))
        };
        let count =
            |rule: &Arc<LimitRule>| (Arc::clone(rule), rule.account(&user, key, &self.context.identity));
        let rules = self.context.rules.load();
        ModelCounts(rules.of_models.iter().filter(is_about).map(count).collect())
    }

    /// Admits a request to a model.
    ///
    /// # Errors
    /// The limit that refuses requests for the longest time.
    pub async fn admit_request(&self, counts: ModelCounts, deadline: Deadline) -> Result<(), Box<Problem>> {
        let deadline = deadline.earlier(Deadline::within(
            self.context.cluster.with_failover(ADMISSION_TIMEOUT),
        ));
        let refusals = counts.0.iter().map(|(rule, account)| async move {
            match self.settle(account.as_deref(), deadline).await {
                Some((units, _)) if units < rule.quantity.units_max() => None,
                Some((_, renewed_in_ms)) => Some(LimitReached::of(rule, renewed_in_ms)),
                None if rule.limit.definition.when_unavailable == WhenUnavailable::Allow => None,
                None => Some(LimitReached::unavailable(rule, UNAVAILABLE_MS)),
            }
        });
        let refusals = join_all(refusals).await.into_iter().flatten();
        match refusals.max_by_key(|reached| reached.retry_after_ms) {
            Some(reached) => {
                let detail = format!("{reached}{}", retry_in(reached.retry_after_ms));
                Err(Problem::new(Code::LimitReached, detail).into())
            }
            None => Ok(()),
        }
    }

    /// Counts an answered request. What an owner does not confirm is reported again, at the latest before the next request.
    pub async fn count_request(&self, counts: ModelCounts, usage: &ModelUsage) {
        counts.owe(usage);
        let deadline = Deadline::within(ADMISSION_TIMEOUT);
        join_all(
            counts
                .0
                .iter()
                .map(|(_, account)| self.settle(account.as_deref(), deadline)),
        )
        .await;
    }

    /// Reports what this node has spent. Returns the units that count, and in how many milliseconds more is free.
    async fn settle(&self, account: Option<&LimitAccount>, deadline: Deadline) -> Option<(u64, u64)> {
        let account = account?;
        let settled = async {
            let _turn = account.asking.lock().await;
            loop {
                match self.context.ask_owner(account, 0).await? {
                    OwnerResponse::Renewal { .. } if account.has_reports() => {}
                    OwnerResponse::Renewal { units, renewed_in_ms } => return Some((units, renewed_in_ms)),
                    _ => return None,
                }
            }
        };
        timeout_at(deadline.instant(), settled).await.ok()?
    }
}
