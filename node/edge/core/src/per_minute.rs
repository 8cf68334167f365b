//! Bounds on what callers without credentials can cause.

use std::{
    net::IpAddr,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

const MINUTE: Duration = Duration::from_secs(60);

/// Admits a number of events per minute, in total and for each client address.
pub struct PerMinute {
    total_max: usize,
    each_max: usize,
    /// The start of the current minute, and the clients of its events.
    minute: Mutex<(Instant, Vec<Option<IpAddr>>)>,
}

impl PerMinute {
    pub fn new(total_max: usize, each_max: usize) -> Self {
        Self {
            total_max,
            each_max,
            minute: Mutex::new((Instant::now(), Vec::new())),
        }
    }

    /// Counts an event if it is within the bounds.
    pub fn admits(&self, client: Option<IpAddr>, now: Instant) -> bool {
        let mut minute = self.minute.lock();
        if now.duration_since(minute.0) >= MINUTE {
            *minute = (now, Vec::new());
        }
        let clients = &mut minute.1;
        let of_client = clients.iter().filter(|known| **known == client).count();
        let is_admitted = clients.len() < self.total_max && of_client < self.each_max;
        if is_admitted {
            clients.push(client);
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_admitted_up_to_the_limits_of_a_minute() {
        let events = PerMinute::new(15, 10);
        let began = Instant::now();
        let admitted = |client: u8, now| {
            let client = Some(IpAddr::from([192, 0, 2, client]));
            (0..1_000).filter(|_| events.admits(client, now)).count()
        };
        assert_eq!(admitted(1, began), 10);
        assert_eq!(admitted(1, began + MINUTE / 2), 0);
        assert_eq!(admitted(2, began + MINUTE / 2), 5);
        assert_eq!(admitted(1, began + 2 * MINUTE), 10);
    }
}
