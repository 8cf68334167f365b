//! Time zones and locales in a script.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use rquickjs::{Ctx, Exception, Function};

const SOURCE: &str = include_str!("locale.js");

pub(crate) fn install(ctx: &Ctx<'_>) -> rquickjs::Result<()> {
    let format = Function::new(
        ctx.clone(),
        |ctx: Ctx<'_>, unix_ms: f64, format: String, zone: String| {
            format_in_zone(unix_ms as i64, &format, &zone).map_err(|error| thrown(&ctx, &error))
        },
    )?;
    let parse = Function::new(ctx.clone(), |ctx: Ctx<'_>, text: String, zone: String| {
        let parsed = parse_in_zone(&text, &zone).map_err(|error| thrown(&ctx, &error));
        parsed.map(|time| time.as_millisecond() as f64)
    })?;
    let install: Function = ctx.eval(SOURCE)?;
    install.call((format, parse))
}

fn thrown(ctx: &Ctx<'_>, error: &jiff::Error) -> rquickjs::Error {
    Exception::throw_message(ctx, &error.to_string())
}

fn format_in_zone(unix_ms: i64, format: &str, zone: &str) -> Result<String, jiff::Error> {
    strtime::format(format, &Timestamp::from_millisecond(unix_ms)?.in_tz(zone)?)
}

/// An offset in the text counts before the zone.
fn parse_in_zone(text: &str, zone: &str) -> Result<Timestamp, jiff::Error> {
    if let Ok(time) = text.parse() {
        return Ok(time);
    }
    TimeZone::get(zone)?
        .to_ambiguous_timestamp(text.parse::<DateTime>()?)
        .unambiguous()
        .map_err(|error| {
            jiff::Error::from_args(format_args!(
                "the clocks change around {text}; write it with its offset, such as +01:00 ({error})"
            ))
        })
}
