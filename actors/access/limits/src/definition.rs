//! Checks of limit definitions. Pure.

use troupe_protocol::limits::{LimitDefinition, LimitPeriod};
use troupe_protocol::server::ServerName;

use super::LimitError;
use super::ledger::{QuotaTerms, QuotaUnit};

/// Costs are counted in millionths.
pub(super) const MICROS: f64 = 1_000_000.0;
/// Costs of language models are counted in billionths, because a token costs less than a millionth.
pub(super) const NANOS: f64 = 1_000_000_000.0;
/// The highest budget.
const COST_MAX: f64 = 1_000_000_000.0;
/// Most calls or tokens of a limit.
const CALLS_MAX: u64 = 1_000_000_000_000;
/// Most prices of a budget.
const PRICES_MAX: usize = 1_000;
/// Longest name of a user, key, group or tool in a definition.
const TEXT_BYTES_MAX: usize = 300;

const FOR_CALLS_ONLY: &str = "cannot be combined with `tokens` or `model_cost`";

/// The counted quantity and its maximum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    Within(QuotaTerms),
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
        tokens,
        model_cost,
        per,
        ..
    } = *definition;
    let number = |field: &str, number: u64| {
        if (1..=CALLS_MAX).contains(&number) {
            Ok(number)
        } else {
            Err(LimitError::invalid(
                field,
                format!("must be from 1 to {CALLS_MAX}"),
            ))
        }
    };
    let budget = |field: &str, cost: f64| {
        if cost > 0.0 && cost <= COST_MAX {
            Ok(cost)
        } else {
            Err(LimitError::invalid(
                field,
                format!("must be above 0 and at most {COST_MAX}"),
            ))
        }
    };
    let (unit, units_max) = match (calls, calls_at_once, cost, tokens, model_cost) {
        (Some(calls), None, None, None, None) => (QuotaUnit::Calls, number("calls", calls)?),
        (None, Some(calls), None, None, None) => return at_once(calls, per),
        (None, None, Some(cost), None, None) => (QuotaUnit::Cost, micros(budget("cost", cost)?)),
        (None, None, None, Some(tokens), None) => (QuotaUnit::Tokens, number("tokens", tokens)?),
        (None, None, None, None, Some(cost)) => (QuotaUnit::ModelCost, nanos(budget("model_cost", cost)?)),
        _ => {
            return Err(LimitError::Invalid {
                field: "exactly one of `calls`, `calls_at_once`, `cost`, `tokens` and `model_cost`"
                    .to_owned(),
                reason: "must be set".to_owned(),
            });
        }
    };
    let missing = || LimitError::invalid("per", "is missing; allowed: second, minute, hour, day, month");
    Ok(Quantity::Within(QuotaTerms {
        units_max: units_max.max(1),
        period_ms: per.ok_or_else(missing)?.ms(),
        unit,
    }))
}

fn at_once(calls: u32, per: Option<LimitPeriod>) -> Result<Quantity, LimitError> {
    match (calls, per) {
        (0, _) => Err(LimitError::invalid("calls_at_once", "must be at least 1")),
        (_, Some(_)) => Err(LimitError::invalid(
            "per",
            "cannot be combined with `calls_at_once`",
        )),
        (_, None) => Ok(Quantity::AtOnce {
            max: u64::from(calls),
        }),
    }
}

/// Refuses an invalid definition.
///
/// # Errors
/// [`LimitError::Invalid`].
pub fn check(name: &str, definition: &LimitDefinition) -> Result<(), LimitError> {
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
    let (field, is_set, reason) = match definition.is_for_models() {
        true if definition.server.is_some() => ("server", true, FOR_CALLS_ONLY),
        true => ("tool", definition.tool.is_some(), FOR_CALLS_ONLY),
        false => (
            "model",
            definition.model.is_some(),
            "requires `tokens` or `model_cost`",
        ),
    };
    if is_set {
        return Err(LimitError::invalid(field, reason));
    }
    let texts = [
        ("model", &definition.model),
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

/// A cost of language models in its units.
pub(super) fn nanos(cost: f64) -> u64 {
    (cost * NANOS).round() as u64
}

#[cfg(test)]
mod tests {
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
        let tokens_at_server = LimitDefinition {
            calls: None,
            tokens: Some(5),
            server: Some("shop".into()),
            ..calls(5)
        };
        let calls_of_model = LimitDefinition {
            model: Some("large".into()),
            ..calls(5)
        };
        for (definition, field) in [
            (tokens_at_server, "`server` cannot be combined"),
            (calls_of_model, "`model` requires"),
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
