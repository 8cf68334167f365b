//! Sums and units, as expressions for `calculate`.

use crate::asking::{Ask, Outcome};

pub async fn answer(_ask: &Ask<'_>) -> Option<Outcome> {
    None
}
