//! Checks of limit definitions. Pure.

use troupe_protocol::limits::LimitDefinition;
use troupe_protocol::server::ServerName;

use super::LimitError;
use super::ledger::{Terms, Unit};

/// Costs are counted in millionths.
pub(super) const MICROS: f64 = 1_000_000.0;
/// The highest budget.
const COST_MAX: f64 = 1_000_000_000.0;
/// Most calls of a limit.
const CALLS_MAX: u64 = 1_000_000_000_000;
/// Most prices of a budget.
const PRICES_MAX: usize = 1_000;
/// Longest name of a user, key, group or tool in a definition.
const TEXT_BYTES_MAX: usize = 300;

/// The counted quantity and its maximum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    Within(Terms),
    AtOnce { max: u64 },
}

impl Quantity {
    /// Whether counts go on when this becomes that: only the number differs.
    pub fn continues(self, next: Self) -> bool {
        match (self, next) {
            (Self::Within(terms), Self::Within(next)) => terms.continues(next),
            (Self::AtOnce { .. }, Self::AtOnce { .. }) => true,
            _ => false,
        }
    }

    /// The most that a single call can use.
    pub fn units_max(self) -> u64 {
        match self {
            Self::Within(terms) => terms.units_max,
            Self::AtOnce { max } => max,
        }
    }
}

/// What a definition limits.
///
/// # Errors
/// The invalid field, and what would be right.
pub(super) fn quantity(definition: &LimitDefinition) -> Result<Quantity, LimitError> {
    let LimitDefinition {
        calls,
        calls_at_once,
        cost,
        per,
        ..
    } = definition;
    let period_ms = || {
        let per = per.ok_or_else(|| {
            LimitError::invalid("per", "is missing; allowed: second, minute, hour, day, month")
        });
        per.map(troupe_protocol::limits::LimitPeriod::ms)
    };
    match (calls, calls_at_once, cost) {
        (Some(calls), None, None) if (1..=CALLS_MAX).contains(calls) => Ok(Quantity::Within(Terms {
            units_max: *calls,
            period_ms: period_ms()?,
            unit: Unit::Calls,
        })),
        (Some(_), None, None) => Err(LimitError::invalid(
            "calls",
            format!("must be from 1 to {CALLS_MAX}"),
        )),
        (None, Some(0), None) => Err(LimitError::invalid("calls_at_once", "must be at least 1")),
        (None, Some(_), None) if per.is_some() => Err(LimitError::invalid(
            "per",
            "cannot be combined with `calls_at_once`",
        )),
        (None, Some(calls), None) => Ok(Quantity::AtOnce {
            max: u64::from(*calls),
        }),
        (None, None, Some(cost)) if *cost > 0.0 && *cost <= COST_MAX => Ok(Quantity::Within(Terms {
            units_max: micros(*cost).max(1),
            period_ms: period_ms()?,
            unit: Unit::Cost,
        })),
        (None, None, Some(_)) => Err(LimitError::invalid(
            "cost",
            format!("must be above 0 and at most {COST_MAX}"),
        )),
        _ => Err(LimitError::Invalid {
            field: "exactly one of `calls`, `calls_at_once` and `cost`".to_owned(),
            reason: "must be set".to_owned(),
        }),
    }
}

/// Refuses an invalid definition.
///
/// # Errors
/// [`LimitError::Invalid`].
pub(super) fn check(name: &str, definition: &LimitDefinition) -> Result<(), LimitError> {
    if ServerName::new(name).is_err() {
        let reason = "must be 1 to 63 characters long (a-z 0-9 . _ -) and begin with a letter or digit";
        return Err(LimitError::invalid("name", reason));
    }
    quantity(definition)?;
    if definition.cost.is_some() == definition.prices.is_empty() {
        return Err(LimitError::invalid("prices", "and `cost` must be set together"));
    }
    if definition.prices.len() > PRICES_MAX {
        return Err(LimitError::invalid(
            "prices",
            format!("must have at most {PRICES_MAX} tools"),
        ));
    }
    for (tool, price) in &definition.prices {
        if !(0.0..=COST_MAX).contains(price) {
            return Err(LimitError::invalid(
                format!("prices.{tool}"),
                format!("must be from 0 to {COST_MAX}"),
            ));
        }
        if !tool.contains("__") {
            return Err(LimitError::invalid(
                format!("prices.{tool}"),
                "must name a tool as SERVER__TOOL or SERVER__*",
            ));
        }
    }
    let texts = [
        ("user", &definition.user),
        ("group", &definition.group),
        ("key", &definition.key),
        ("server", &definition.server),
        ("tool", &definition.tool),
    ];
    for (field, text) in texts {
        if text
            .as_ref()
            .is_some_and(|text| text.is_empty() || text.len() > TEXT_BYTES_MAX)
        {
            return Err(LimitError::invalid(
                field,
                format!("must be 1 to {TEXT_BYTES_MAX} bytes long"),
            ));
        }
    }
    Ok(())
}

/// A checked cost, from 0 to a billion.
pub(super) fn micros(cost: f64) -> u64 {
    (cost * MICROS).ceil() as u64
}

#[cfg(test)]
mod tests {
    use troupe_protocol::limits::LimitPeriod;

    use super::*;

    fn calls(calls: u64) -> LimitDefinition {
        LimitDefinition {
            calls: Some(calls),
            per: Some(LimitPeriod::Minute),
            ..LimitDefinition::default()
        }
    }

    #[test]
    fn invalid_definitions_are_refused() {
        let both = LimitDefinition {
            calls_at_once: Some(2),
            ..calls(5)
        };
        let no_period = LimitDefinition {
            per: None,
            ..calls(5)
        };
        let no_prices = LimitDefinition {
            calls: None,
            cost: Some(1.0),
            ..calls(5)
        };
        for (definition, field) in [
            (LimitDefinition::default(), "exactly one of `calls`"),
            (both, "exactly one of `calls`"),
            (calls(0), "`calls` must be"),
            (no_period, "`per` is missing"),
            (no_prices, "`prices` and `cost` must be"),
        ] {
            let error = check("all", &definition).map_err(|error| error.to_string());
            assert!(
                error.is_err_and(|error| error.starts_with(field)),
                "{definition:?}"
            );
        }
        assert!(check("not/a/name", &calls(5)).is_err());
        assert!(check("all", &calls(5)).is_ok());
    }
}
