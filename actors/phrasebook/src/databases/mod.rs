//! The structure of databases, and changes of their rows.

use crate::asking::{Ask, Outcome};

pub async fn answer(_ask: &Ask<'_>) -> Option<Outcome> {
    None
}
