//! How requests to language models are counted.

use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Problem;
use troupe_protocol::language_model::ModelUsage;
use troupe_runtime::Deadline;

/// Counts tokens and cost, and enforces their limits.
pub trait TokenMeter: Send + Sync {
    /// Whether the principal may send a request to the model of this name.
    fn admit<'a>(
        &'a self,
        principal: &'a Principal,
        model: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<(), Problem>>;

    /// Counts a request that was answered.
    fn spent<'a>(&'a self, principal: &'a Principal, usage: &'a ModelUsage) -> BoxFuture<'a, ()>;

    /// Counts a request that was cancelled or broke off. It cannot wait: the request's task is ending.
    fn abandoned(&self, principal: &Principal, usage: &ModelUsage);
}
