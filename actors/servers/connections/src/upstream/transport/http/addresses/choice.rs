//! Chooses among the addresses of a name. Pure.

use std::net::IpAddr;
use std::time::Duration;

use tokio::time::Instant;

/// Maximum number of addresses of one name that are used.
pub(super) const ADDRESSES_MAX: usize = 16;
/// Time for which other addresses are preferred after a call was abandoned.
const AVOIDED_FOR: Duration = Duration::from_secs(30);

/// What is known about an address.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct AddressHealth {
    /// Whether it has passed its last check, and refused no connection since.
    pub responds: bool,
    /// Whether a call was abandoned since its last check.
    pub is_doubted: bool,
    pub abandoned_at: Option<Instant>,
    /// Number of calls in flight.
    pub calls: usize,
}

/// The index of the least busy address that responds. Equal ones take turns.
pub(super) fn choose(all: &[AddressHealth], turn: usize, now: Instant) -> Option<usize> {
    let rank = |standing: &AddressHealth| {
        let is_avoided = standing.abandoned_at.is_some_and(|at| now < at + AVOIDED_FOR);
        standing.responds.then_some((is_avoided, standing.calls))
    };
    let best = all.iter().filter_map(rank).min()?;
    let mut equals = (0..all.len()).filter(|index| rank(&all[*index]) == Some(best));
    let count = equals.clone().count();
    equals.nth(turn % count)
}

/// The addresses of one family, IPv4 if there are any: those of the other family are usually the same machines.
pub(super) fn of_one_family(mut found: Vec<IpAddr>) -> Vec<IpAddr> {
    if found.iter().any(IpAddr::is_ipv4) {
        found.retain(IpAddr::is_ipv4);
    }
    found.sort_unstable();
    found.dedup();
    found.truncate(ADDRESSES_MAX);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE: AddressHealth = AddressHealth {
        responds: true,
        is_doubted: false,
        abandoned_at: None,
        calls: 0,
    };

    #[test]
    fn the_least_busy_addresses_that_respond_take_turns() {
        let all = [
            IDLE,
            AddressHealth::default(),
            AddressHealth { calls: 1, ..IDLE },
            IDLE,
        ];
        let chosen = [0, 1, 2].map(|turn| choose(&all, turn, Instant::now()));
        assert_eq!(chosen, [Some(0), Some(3), Some(0)]);
        assert_eq!(choose(&[AddressHealth::default()], 0, Instant::now()), None);
    }

    #[test]
    fn an_address_is_avoided_after_an_abandoned_call_unless_it_is_the_only_one() {
        let now = Instant::now();
        let slow = AddressHealth {
            abandoned_at: Some(now),
            ..IDLE
        };
        let all = [slow, AddressHealth { calls: 9, ..IDLE }];
        assert_eq!(choose(&all, 0, now), Some(1));
        assert_eq!(choose(&all, 0, now + AVOIDED_FOR), Some(0));
        assert_eq!(choose(&[AddressHealth::default(), slow], 0, now), Some(1));
    }

    #[test]
    fn a_machine_with_both_families_counts_once() {
        let v4 = IpAddr::from([127, 0, 0, 1]);
        let v6 = IpAddr::from([0_u16, 0, 0, 0, 0, 0, 0, 1]);
        assert_eq!(of_one_family(vec![v6, v4, v4]), [v4]);
        assert_eq!(of_one_family(vec![v6]), [v6]);
    }
}
