//! Admitting calls: what a call takes of its limits, and why it may not take it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use smallvec::SmallVec;
use tokio::time::Instant;
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::limits::{LimitShare, WhenUnavailable};

use super::account::LimitAccount;
use super::clock::now_ms;
use super::messages::LimitsHandle;
use super::rules::{Charge, LimitRule, LimitedCall};
use crate::local_quota::SpendOutcome;

/// How long a call waits for the owners of its limits.
pub(super) const ADMISSION_TIMEOUT: Duration = Duration::from_secs(3);
/// When a call may succeed that was refused because this node has too many counts.
const TOO_MANY_COUNTS_MS: u64 = 60_000;

/// The right to make a call. Dropped when the call has ended.
#[derive(Debug, Default)]
#[must_use = "limits on calls at once count the call until the permit is dropped"]
pub struct CallAllowance(SmallVec<TakenQuota, 2>);

#[derive(Debug)]
struct TakenQuota {
    account: Arc<LimitAccount>,
    units: u64,
    at: u64,
}

impl CallAllowance {
    /// Whether no limit is about the call.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The call does not begin: it does not count.
    pub fn put_back(mut self) {
        for taken in std::mem::take(&mut self.0) {
            taken.account.put_back(taken.at, taken.units);
        }
    }
}

impl Drop for CallAllowance {
    fn drop(&mut self) {
        for taken in &self.0 {
            taken.account.ended(taken.units);
        }
    }
}

type Charges = SmallVec<Charge, 2>;

/// Whether a call may begin.
pub enum Admission {
    Allowed(CallAllowance),
    Refused(LimitReached),
    /// The node has to borrow first.
    Asking(BoxFuture<'static, Result<CallAllowance, LimitReached>>),
}

/// A limit does not allow the call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct LimitReached {
    /// Which limit, and what it allows.
    pub reason: String,
    /// When a call may succeed. `u64::MAX` if waiting does not help.
    pub retry_after_ms: u64,
    /// For the record of calls.
    pub decider: Box<Decider>,
}

/// Whose limit it is, in words.
impl fmt::Display for LimitRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let definition = &self.limit.definition;
        write!(f, "limit \"{}\" ({}", self.limit.name, definition.describe())?;
        match definition.each {
            LimitShare::Together => f.write_str(")"),
            LimitShare::User => f.write_str(" for each user)"),
            LimitShare::Key => f.write_str(" for each API key)"),
        }
    }
}

fn decider(rule: &LimitRule, what: &str) -> Box<Decider> {
    Decider::boxed(DeciderKind::Limit, &rule.limit.name, format!("{rule} {what}"))
}

impl LimitReached {
    pub(super) fn of(rule: &LimitRule, retry_after_ms: u64) -> Self {
        Self {
            reason: format!("{rule} is reached"),
            retry_after_ms,
            decider: decider(rule, "was reached"),
        }
    }

    fn price_too_high(rule: &LimitRule) -> Self {
        Self {
            reason: format!("the price of one call exceeds the {rule}; raise the limit"),
            retry_after_ms: u64::MAX,
            decider: decider(rule, "was lower than the price of one call"),
        }
    }

    pub(super) fn unavailable(rule: &LimitRule, retry_after_ms: u64) -> Self {
        Self {
            reason: format!(
                "{rule} cannot be checked, because the node that counts the calls does not respond"
            ),
            retry_after_ms,
            decider: decider(
                rule,
                "could not be checked: the node that counts its calls did not respond",
            ),
        }
    }
}

/// Whether a charge can be paid.
#[derive(PartialEq, Eq)]
enum ChargeOutcome {
    Paid,
    /// The owner has to be asked first.
    Empty,
}

impl LimitsHandle {
    /// Admits a call, without waiting if this node has borrowed enough before. A call that one limit refuses does not count
    /// for the others.
    pub fn admission(&self, call: &LimitedCall<'_>) -> Admission {
        let rules = self.context.rules.load();
        if rules.is_empty() {
            return Admission::Allowed(CallAllowance::default());
        }
        let charges: Charges = rules.charges(call, &self.context.identity).collect();
        match self.pay(&charges) {
            Ok(Some(allowance)) => Admission::Allowed(allowance),
            Ok(None) => Admission::Asking(Box::pin(self.clone().borrow(charges))),
            Err(reached) => Admission::Refused(reached),
        }
    }

    /// Checks whether all limits have room for a call, and counts nothing.
    pub(super) fn has_room(&self, call: &LimitedCall<'_>) -> BoxFuture<'static, Result<(), LimitReached>> {
        let rules = self.context.rules.load();
        let charges: Charges = rules.charges(call, &self.context.identity).collect();
        let limits = self.clone();
        Box::pin(async move { limits.borrow_missing(&charges).await })
    }

    /// Pays everything or nothing; nothing also when an owner has to be asked first.
    fn pay(&self, charges: &[Charge]) -> Result<Option<CallAllowance>, LimitReached> {
        if charges.len() > 1 {
            for charge in charges {
                if self.charge(charge, LimitAccount::look)? == ChargeOutcome::Empty {
                    return Ok(None);
                }
            }
        }
        let mut allowance = CallAllowance::default();
        for charge in charges {
            let mut taken_at = None;
            let paid = self.charge(charge, |account, now, units| {
                let taken = account.take(now, units);
                taken_at = matches!(taken, SpendOutcome::Taken { .. }).then_some(now);
                taken
            });
            if let Some((account, at)) = charge.account.as_ref().zip(taken_at) {
                allowance.0.push(TakenQuota {
                    account: Arc::clone(account),
                    units: charge.units,
                    at,
                });
            }
            // Another call was faster since this one has looked.
            if !matches!(paid, Ok(ChargeOutcome::Paid)) {
                allowance.put_back();
                return paid.map(|_| None);
            }
        }
        Ok(Some(allowance))
    }

    /// Borrows missing units, then admits the call.
    async fn borrow(self, charges: Charges) -> Result<CallAllowance, LimitReached> {
        let until = Instant::now() + ADMISSION_TIMEOUT;
        loop {
            self.borrow_missing(&charges).await?;
            if let Some(allowance) = self.pay(&charges)? {
                return Ok(allowance);
            }
            if Instant::now() >= until {
                // Others were faster, again and again.
                let rule = charges.first().map(|charge| &charge.rule);
                return rule.map_or_else(
                    || Ok(CallAllowance::default()),
                    |rule| Err(LimitReached::of(rule, 1_000)),
                );
            }
        }
    }

    /// Asks the owners of counts of which this node has too little.
    async fn borrow_missing(&self, charges: &[Charge]) -> Result<(), LimitReached> {
        for charge in charges {
            let Some(account) = &charge.account else { continue };
            if self.charge(charge, LimitAccount::look)? != ChargeOutcome::Empty {
                continue;
            }
            // One call asks for all that wait.
            let _turn = account.asking.lock().await;
            if self.charge(charge, LimitAccount::look)? == ChargeOutcome::Empty {
                self.context.ask_owner(account, charge.units).await;
                self.charge(charge, LimitAccount::look)?;
            }
        }
        Ok(())
    }

    /// Looks at a count, or takes from it.
    fn charge(
        &self,
        charge: &Charge,
        take: impl FnOnce(&LimitAccount, u64, u64) -> SpendOutcome,
    ) -> Result<ChargeOutcome, LimitReached> {
        let rule = &charge.rule;
        if charge.units > rule.quantity.units_max() {
            return Err(LimitReached::price_too_high(rule));
        }
        let unavailable = |retry_after_ms| match rule.limit.definition.when_unavailable {
            WhenUnavailable::Allow => Ok(ChargeOutcome::Paid),
            WhenUnavailable::Refuse => Err(LimitReached::unavailable(rule, retry_after_ms)),
        };
        let Some(account) = &charge.account else {
            return unavailable(TOO_MANY_COUNTS_MS);
        };
        match take(account, now_ms(), charge.units) {
            SpendOutcome::Taken { refill } => {
                if refill {
                    self.refill(account);
                }
                Ok(ChargeOutcome::Paid)
            }
            SpendOutcome::Empty => Ok(ChargeOutcome::Empty),
            SpendOutcome::Refused { retry_after_ms } => Err(LimitReached::of(rule, retry_after_ms)),
            SpendOutcome::Unavailable { retry_after_ms } => unavailable(retry_after_ms),
        }
    }
}
