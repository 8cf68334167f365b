//! Durations in options, such as `90s`, `5m` or `2d`.

use std::time::Duration;

pub(crate) fn with_unit(text: &str) -> Option<Duration> {
    let span: jiff::Span = text.parse().ok()?;
    span.to_duration(jiff::SpanRelativeTo::days_are_24_hours())
        .ok()?
        .try_into()
        .ok()
}

/// The time so long after now.
pub(crate) fn from_now(text: &str) -> Option<jiff::Timestamp> {
    crate::system::now().checked_add(with_unit(text)?).ok()
}

/// Milliseconds, of which 0 stands for `never`.
pub(crate) fn duration_ms(text: &str) -> Result<u64, String> {
    if matches!(text, "never" | "0") {
        return Ok(0);
    }
    let ms = with_unit(text).and_then(|duration| duration.as_millis().try_into().ok());
    ms.ok_or_else(|| "expected a duration such as 30s, 10m or 2h, or `never`".to_owned())
}

/// For an option whose bare numbers are milliseconds.
pub(crate) fn milliseconds<T: TryFrom<u128>>(text: &str) -> Result<T, String> {
    in_units(text, Duration::from_millis(1))
}

/// For an option whose bare numbers are seconds.
///
/// # Errors
/// Says what the option takes.
pub fn seconds(text: &str) -> Result<u32, String> {
    in_units(text, Duration::from_secs(1))
}

fn in_units<T: TryFrom<u128>>(text: &str, unit: Duration) -> Result<T, String> {
    let count = match with_unit(text) {
        Some(duration) => duration.as_nanos().div_ceil(unit.as_nanos()),
        None => text.parse().map_err(|_| "must be a duration such as 30s or 5m")?,
    };
    count.try_into().map_err(|_| "the number is too large".to_owned())
}
