//! Dates, ages and times.

use crate::asking::{Ask, Outcome};

pub async fn answer(_ask: &Ask<'_>) -> Option<Outcome> {
    None
}
