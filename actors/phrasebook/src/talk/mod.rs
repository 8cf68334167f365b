//! Greetings, thanks, and what Troupe can do.

use crate::asking::{Ask, Outcome};

pub async fn answer(_ask: &Ask<'_>) -> Option<Outcome> {
    None
}

/// Questions that work with the tools, and that may follow those asked so far.
pub async fn suggestions(_ask: &Ask<'_>, _asked: &[String]) -> Vec<String> {
    Vec::new()
}

/// The reason for declining a message in another language, in that language.
pub fn in_other_language(_ask: &Ask<'_>) -> Option<String> {
    None
}
