//! Which connection makes room when a server has reached its limit: one of the person who holds the most. Pure.

use std::collections::HashMap;
use std::time::Duration;

/// A connection that counts towards the limit.
pub(super) struct HeldConnection<'a> {
    /// `None` if it is shared, or has had no call that names its person.
    pub person: Option<&'a str>,
    /// Zero while it is busy.
    pub idle_for: Duration,
    /// Whether a window or an MCP session that has used it is still open.
    pub has_open_client: bool,
}

/// The position of the connection that makes room for one of this person; `None` if the new one is refused. An MCP session without a
/// window names no person.
pub(super) fn choose(held: &[HeldConnection<'_>], newcomer: Option<&str>) -> Option<usize> {
    let mut counts: HashMap<Option<&str>, usize> = HashMap::new();
    for connection in held {
        *counts.entry(connection.person).or_default() += 1;
    }
    let most = counts.values().copied().max()?;
    let is_own = |connection: &&HeldConnection<'_>| newcomer.is_some() && connection.person == newcomer;
    let own = held.iter().filter(is_own).count();
    // With one more than the newcomer, the two would only take a connection from each other in turn.
    let is_unfair = most > own + 1;
    let may_yield = |connection: &HeldConnection<'_>| {
        let is_idle = !connection.idle_for.is_zero();
        if own > 0 && !is_unfair {
            return connection.person == newcomer && is_idle;
        }
        // Otherwise one person's busy windows would lock all others out.
        let yields_when_busy = is_unfair && newcomer.is_some() && connection.person.is_some();
        counts.get(&connection.person) == Some(&most) && (is_idle || yields_when_busy)
    };
    let candidates = held
        .iter()
        .enumerate()
        .filter(|(_, connection)| may_yield(connection));
    let chosen = candidates.max_by_key(|(_, connection)| {
        (
            !connection.idle_for.is_zero(),
            !connection.has_open_client,
            connection.idle_for,
        )
    });
    chosen.map(|(position, _)| position)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each connection is a person and its idle seconds.
    fn chosen(held: &[(&str, u64)], newcomer: Option<&str>) -> Option<usize> {
        let held: Vec<_> = held
            .iter()
            .map(|&(person, idle_s)| HeldConnection {
                person: Some(person),
                idle_for: Duration::from_secs(idle_s),
                has_open_client: true,
            })
            .collect();
        choose(&held, newcomer)
    }

    #[test]
    fn a_further_window_displaces_only_a_process_of_its_own_person() {
        let ada = Some("ada");
        assert_eq!(chosen(&[("bob", 900), ("ada", 1), ("ada", 2)], ada), Some(2));
        assert_eq!(chosen(&[("bob", 900), ("ada", 0), ("ada", 0)], ada), None);
        assert_eq!(chosen(&[("bob", 900), ("ada", 1)], ada), Some(1));
        assert_eq!(chosen(&[("bob", 900), ("bob", 900), ("ada", 1)], ada), Some(2));
        assert_eq!(chosen(&[("bob", 900), ("ada", 0), ("ada", 0)], None), None);
    }

    #[test]
    fn the_largest_holder_yields_to_another_person_even_when_busy() {
        let cid = Some("cid");
        assert_eq!(chosen(&[("bob", 900), ("ada", 1), ("ada", 0)], cid), Some(1));
        assert_eq!(chosen(&[("bob", 900), ("ada", 0), ("ada", 0)], cid), Some(2));
        assert_eq!(chosen(&[("bob", 900), ("ada", 1)], cid), Some(0));
        assert_eq!(chosen(&[("bob", 0), ("ada", 0)], cid), None);
    }
}
