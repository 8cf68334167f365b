//! Functions for statements.

use rusqlite::Connection;
use rusqlite::functions::{Aggregate, Context, FunctionFlags};

/// Values of one median. They are outside the memory limit of SQLite.
const MEDIAN_VALUES_MAX: usize = 4_000_000;

/// Adds usual functions that this build of SQLite lacks, or has for ASCII only.
pub fn add_functions(connection: &Connection) -> rusqlite::Result<()> {
    let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    let of_numbers = [
        ("sqrt", f64::sqrt as fn(f64) -> f64),
        ("floor", f64::floor),
        ("ceil", f64::ceil),
        ("ceiling", f64::ceil),
        ("trunc", f64::trunc),
        ("ln", f64::ln),
        ("log10", f64::log10),
        ("log2", f64::log2),
        ("sin", f64::sin),
        ("cos", f64::cos),
        ("tan", f64::tan),
        ("asin", f64::asin),
        ("acos", f64::acos),
        ("atan", f64::atan),
        ("radians", f64::to_radians),
        ("degrees", f64::to_degrees),
        ("exp", f64::exp),
    ];
    for (name, function) in of_numbers {
        connection.create_scalar_function(name, 1, flags, move |call| {
            Ok(call.get::<Option<f64>>(0)?.map(function))
        })?;
    }
    let of_pairs = [
        ("pow", f64::powf as fn(f64, f64) -> f64),
        ("power", f64::powf),
        ("atan2", f64::atan2),
        ("mod", <f64 as std::ops::Rem>::rem),
    ];
    for (name, function) in of_pairs {
        connection.create_scalar_function(name, 2, flags, move |call| {
            let one = call.get::<Option<f64>>(0)?;
            let other = call.get::<Option<f64>>(1)?;
            Ok(one.zip(other).map(|(one, other)| function(one, other)))
        })?;
    }
    connection.create_scalar_function("pi", 0, flags, |_| Ok(std::f64::consts::PI))?;
    connection.create_aggregate_function("median", 1, flags, Median)?;
    let of_texts = [
        ("lower", str::to_lowercase as fn(&str) -> String),
        ("upper", str::to_uppercase),
    ];
    for (name, function) in of_texts {
        connection.create_scalar_function(name, 1, flags, move |call| {
            use rusqlite::types::Value as Sql;
            Ok(match call.get::<Sql>(0)? {
                Sql::Text(text) => Sql::Text(function(&text)),
                other => other,
            })
        })?;
    }
    Ok(())
}

struct Median;

impl Aggregate<Vec<f64>, Option<f64>> for Median {
    fn init(&self, _: &mut Context<'_>) -> rusqlite::Result<Vec<f64>> {
        Ok(Vec::new())
    }

    fn step(&self, call: &mut Context<'_>, values: &mut Vec<f64>) -> rusqlite::Result<()> {
        if values.len() == MEDIAN_VALUES_MAX {
            let reason = format!("median takes at most {MEDIAN_VALUES_MAX} values");
            return Err(rusqlite::Error::UserFunctionError(reason.into()));
        }
        values.extend(call.get::<Option<f64>>(0)?);
        Ok(())
    }

    fn finalize(&self, _: &mut Context<'_>, values: Option<Vec<f64>>) -> rusqlite::Result<Option<f64>> {
        let Some(mut values) = values.filter(|values| !values.is_empty()) else {
            return Ok(None);
        };
        values.sort_unstable_by(f64::total_cmp);
        Ok(Some(
            values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]),
        ))
    }
}
