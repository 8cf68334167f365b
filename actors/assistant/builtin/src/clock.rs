//! The tool that returns the time.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::Deserialize;
use serde_json::{Value, json};
use troupe_outbound::BuiltinError;

use crate::reply::structured;
use troupe_words::places;

/// Arguments of `current_time`.
#[derive(Deserialize)]
pub struct CurrentTime {
    #[serde(default)]
    timezone: Option<String>,
}

/// The time in a zone.
pub fn current_time(arguments: CurrentTime, now: Timestamp) -> Result<Value, BuiltinError> {
    let name = arguments.timezone.unwrap_or_else(|| "UTC".to_owned());
    let zone = places::zone_of(&name)
        .and_then(|name| TimeZone::get(&name).ok())
        .or_else(|| TimeZone::get(&name).ok())
        .ok_or_else(|| {
            BuiltinError::InvalidArguments(format!(
                "`timezone` must be an IANA time zone such as Asia/Tokyo, not {name:?}"
            ))
        })?;
    let local = now.to_zoned_datetime(zone);
    let answer = json!({
        "timezone": local.time_zone().iana_name().unwrap_or("UTC"),
        "datetime": local.strftime("%Y-%m-%dT%H:%M:%S%:z").to_string(),
        "day_of_week": local.strftime("%A").to_string(),
    });
    Ok(structured(answer.clone(), answer))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn time(timezone: Option<&str>) -> Result<Value, BuiltinError> {
        let now: Timestamp = "2026-11-22T12:30:00Z".parse().unwrap();
        current_time(
            CurrentTime {
                timezone: timezone.map(str::to_owned),
            },
            now,
        )
    }

    #[test]
    fn the_time_is_returned_for_any_zone() {
        let tokyo = time(Some("Asia/Tokyo")).unwrap();
        assert_eq!(
            tokyo["structuredContent"]["datetime"],
            "2026-11-22T21:30:00+09:00"
        );
        assert_eq!(tokyo["structuredContent"]["day_of_week"], "Sunday");
        assert_eq!(
            time(None).unwrap()["structuredContent"]["datetime"],
            "2026-11-22T12:30:00+00:00"
        );
        assert_eq!(time(Some("tokyo")).unwrap(), tokyo);
        assert!(matches!(
            time(Some("Mars/Olympus")),
            Err(BuiltinError::InvalidArguments(_))
        ));
    }
}
