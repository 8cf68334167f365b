//! Numbers with limits, so that an invalid value is reported at its place in the file.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, de};

/// A whole number between `MIN` and `MAX`, both included. The unit is in the setting's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct Bounded<const MIN: u64, const MAX: u64>(u64);

impl<const MIN: u64, const MAX: u64> Bounded<MIN, MAX> {
    /// A default written in the program. Does not compile when it is out of range in a `const`.
    pub const fn new(number: u64) -> Self {
        assert!(MIN <= number && number <= MAX, "default out of range");
        Self(number)
    }

    /// The value.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// The number as a length or count; saturates on 32-bit machines.
    pub fn count(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX)
    }

    /// The number read as milliseconds.
    pub const fn millis(self) -> std::time::Duration {
        std::time::Duration::from_millis(self.0)
    }
}

/// A whole number between `MIN` and `MAX`, or 0 for a setting that is not set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(transparent)]
pub struct BoundedOrZero<const MIN: u64, const MAX: u64>(u64);

impl<const MIN: u64, const MAX: u64> BoundedOrZero<MIN, MAX> {
    /// A default.
    pub const fn new(value: u64) -> Self {
        assert!(MIN <= value && value <= MAX);
        Self(value)
    }

    /// The value, unless it is 0.
    pub const fn get(self) -> Option<u64> {
        if self.0 == 0 { None } else { Some(self.0) }
    }
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for BoundedOrZero<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match u64::try_from(i64::deserialize(deserializer)?) {
            Ok(number) if number == 0 || (MIN..=MAX).contains(&number) => Ok(Self(number)),
            _ => Err(de::Error::custom(format!(
                "must be a whole number from {MIN} to {MAX}, or 0"
            ))),
        }
    }
}

/// A price: zero or more, in any currency.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize)]
#[serde(transparent)]
pub struct Price(f64);

impl Price {
    /// The value.
    pub const fn get(self) -> f64 {
        self.0
    }
}

impl<'de> Deserialize<'de> for Price {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const PRICE_MAX: f64 = 1_000_000.0;
        let price = f64::deserialize(deserializer)?;
        if (0.0..=PRICE_MAX).contains(&price) {
            Ok(Self(price))
        } else {
            Err(de::Error::custom(format!(
                "must be a number from 0 to {PRICE_MAX}"
            )))
        }
    }
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for Bounded<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_i64(BoundedVisitor)
    }
}

struct BoundedVisitor<const MIN: u64, const MAX: u64>;

impl<const MIN: u64, const MAX: u64> de::Visitor<'_> for BoundedVisitor<MIN, MAX> {
    type Value = Bounded<MIN, MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a whole number from {MIN} to {MAX}")
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Self::Value, E> {
        match u64::try_from(number) {
            Ok(number) if (MIN..=MAX).contains(&number) => Ok(Bounded(number)),
            _ => Err(E::custom(format!("must be a whole number from {MIN} to {MAX}"))),
        }
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Self::Value, E> {
        self.visit_i64(i64::try_from(number).unwrap_or(i64::MAX))
    }
}
