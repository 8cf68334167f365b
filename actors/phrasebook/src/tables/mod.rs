//! Questions about rows, as SQL.

use crate::asking::{Ask, Outcome};

pub async fn answer(_ask: &Ask<'_>) -> Option<Outcome> {
    None
}

/// The same for the tables of these documents alone. It must not call `search_documents`, which calls this.
pub async fn in_documents(
    _ask: &Ask<'_>,
    _documents: &[troupe_protocol::document::DocumentId],
) -> Option<Outcome> {
    None
}
