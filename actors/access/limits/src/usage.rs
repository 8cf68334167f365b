//! How much of each limit is in use: for administrators, and for each caller.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_policy::Caller;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::limits::{
    CallerLimit, Limit, LimitDefinition, LimitPeriod, LimitShare, LimitUsage, ListedLimit,
};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::definition::{MICROS, NANOS};
use crate::gate::user_of;
use crate::messages::LimitsHandle;
use crate::rules::{LimitRule, key_of};
use crate::storage::{RecordAge, wall_age_ms};
use crate::wire::{OwnerRequest, OwnerResponse};

/// How long the owner of a count may take to answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Most counts of one limit that are compared to find the highest.
const COUNTS_MAX: usize = 10_000;

/// A count to which calls of one caller belong.
#[derive(Debug)]
pub struct CallerCount {
    rule: Arc<LimitRule>,
    /// The API key, if the count depends on it.
    key: Option<String>,
    subject: String,
}

impl CallerCount {
    pub fn limit(&self) -> &Limit {
        &self.rule.limit
    }
}

/// What counts at the moment.
struct InUse {
    units: u64,
    renews_at: Option<Timestamp>,
}

impl LimitsHandle {
    /// The counts of a caller who has these API keys, by the names of their limits.
    pub fn counts_of(&self, caller: &Caller<'_>, keys: &[String]) -> Vec<CallerCount> {
        let user = user_of(caller);
        let is_member = |group: &str| caller.is_member_of(group);
        let mut counts = Vec::new();
        for rule in self.context.rules.load().all() {
            let is_about = |key: &Option<&str>| rule.is_about_caller(&user, *key, &is_member);
            let keys = if is_about(&None) {
                vec![None]
            } else {
                keys.iter()
                    .map(|key| Some(key.as_str()))
                    .filter(is_about)
                    .collect()
            };
            counts.extend(keys.into_iter().map(|key| CallerCount {
                rule: Arc::clone(rule),
                key: key.map(str::to_owned),
                subject: rule.subject(&user, key).to_owned(),
            }));
        }
        counts
    }

    /// These counts with what is used and left of them, as far as it is known.
    pub async fn caller_limits(&self, counts: Vec<CallerCount>) -> Vec<CallerLimit> {
        let limits = counts.into_iter().map(|count| async move {
            let Limit { name, definition, .. } = count.limit().clone();
            let in_use = self.in_use(&definition, &key_of(&name, &count.subject)).await;
            let used = in_use.as_ref().map(|in_use| in_use.units);
            let left = used.map(|used| count.rule.quantity.units_max().saturating_sub(used));
            CallerLimit {
                used: used.map(|units| amount(&definition, units)),
                left: left.map(|units| amount(&definition, units)),
                renews_at: in_use.and_then(|in_use| in_use.renews_at),
                shared: count.subject.is_empty() && count.key.is_none() && definition.user.is_none(),
                key: count.key,
                name,
                definition,
            }
        });
        join_all(limits).await
    }

    /// These limits with their usage, as far as it is known.
    pub async fn with_usage(&self, limits: Vec<Limit>) -> Vec<ListedLimit> {
        let listed = limits.into_iter().map(|limit| async move {
            let usage = self.usage(&limit).await;
            ListedLimit { usage, limit }
        });
        join_all(listed).await
    }

    async fn usage(&self, limit: &Limit) -> Option<LimitUsage> {
        let definition = &limit.definition;
        let key = match definition.each {
            LimitShare::Together => key_of(&limit.name, ""),
            // These counts have no records.
            _ if definition.calls_at_once.is_some() || definition.per == Some(LimitPeriod::Second) => {
                return None;
            }
            LimitShare::User | LimitShare::Key => match self.highest_count(&limit.name) {
                Some(key) => key,
                None => return Some(LimitUsage::default()),
            },
        };
        let in_use = self.in_use(definition, &key).await?;
        let subject = key.split_once('/').map(|(_, subject)| subject.to_owned());
        Some(LimitUsage {
            amount: amount(definition, in_use.units),
            subject: subject.filter(|subject| !subject.is_empty()),
        })
    }

    /// Asks the owner of a count.
    async fn in_use(&self, definition: &LimitDefinition, key: &str) -> Option<InUse> {
        if definition.per == Some(LimitPeriod::Second) {
            return None; // the period is over before the answer is read
        }
        let cluster = &self.context.cluster;
        let address = Address::new(EntityKind::Limit, key);
        let deadline = Deadline::within(cluster.with_stall(RESPONSE_TIMEOUT));
        let answer = cluster.ask(&address, &OwnerRequest::Renewal, deadline).await;
        let (units, renewed_in_ms) = match answer.ok()? {
            OwnerResponse::Renewal { units, renewed_in_ms } => (units, (units > 0).then_some(renewed_in_ms)),
            OwnerResponse::InUse { units } => (units, None),
            _ => return None,
        };
        let now = clock::unix_ms();
        let renews_at = renewed_in_ms.map(|ms| Timestamp::from_unix_ms(now.saturating_add_unsigned(ms)));
        Some(InUse { units, renews_at })
    }

    /// The key of the highest count in the records of a limit.
    fn highest_count(&self, limit: &str) -> Option<String> {
        let records = self.context.trees.leases.scan_prefix(&key_of(limit, ""));
        let counts = records.take(COUNTS_MAX).filter_map(|record| {
            let (key, record) = record.ok()?;
            let age_ms = match self.context.ages.of(&key, record.revision) {
                RecordAge::AtLeast(ms) => ms,
                RecordAge::Unknown => wall_age_ms(record.at),
            };
            Some((record.counted(age_ms), key))
        });
        counts.max().map(|(_, key)| key)
    }
}

/// Units as a number of calls or tokens, or as a cost.
fn amount(definition: &LimitDefinition, units: u64) -> f64 {
    match (definition.cost, definition.model_cost) {
        (Some(_), _) => units as f64 / MICROS,
        (_, Some(_)) => units as f64 / NANOS,
        _ => units as f64,
    }
}
