//! When to order a certificate. Pure.

use std::time::Duration;

use troupe_protocol::retry::Backoff;
use troupe_protocol::time::Timestamp;

use super::AcmeSettings;
use super::record::{AcmeRecord, IssuedCertificate};

/// A renewal begins with this part of the validity left: 30 of 90 days.
const RENEWAL_PART: i64 = 3;
const FIRST_RETRY: Duration = Duration::from_secs(10);
/// At least 12 minutes: Let's Encrypt allows one failure per host in this time, after five at once.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_mins(24),
    max: Duration::from_hours(1),
};
/// How often an order is continued before another one is placed.
const RESUMED_MAX: u32 = 3;

/// What the responsible node does now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OrderStep {
    Wait,
    Order,
    /// Continue the order of a node that failed.
    Resume,
}

pub fn next_step(record: &AcmeRecord, settings: &AcmeSettings, is_usable: bool, now: Timestamp) -> OrderStep {
    let is_wanted = |hosts: &[String], directory_url: &str| {
        hosts == settings.hosts && directory_url == settings.directory_url
    };
    let order = record.order.as_ref();
    if order.is_some_and(|order| is_wanted(&order.hosts, &order.directory_url) && order.resumed < RESUMED_MAX)
    {
        return OrderStep::Resume;
    }
    let is_current = |certificate: &IssuedCertificate| {
        is_wanted(&certificate.hosts, &certificate.directory_url) && now < renewal_time(certificate)
    };
    let is_fine = is_usable && record.certificate.as_ref().is_some_and(is_current);
    let is_delayed =
        record.attempted == settings.hosts && record.retry_at.is_some_and(|retry_at| now < retry_at);
    if is_fine || is_delayed {
        OrderStep::Wait
    } else {
        OrderStep::Order
    }
}

fn renewal_time(certificate: &IssuedCertificate) -> Timestamp {
    let from = certificate.valid_from.unix_ms();
    let to = certificate.expires_at.unix_ms();
    Timestamp::from_unix_ms(to - (to - from) / RENEWAL_PART)
}

/// The earliest time for another attempt. `requested`: the delay that the authority asked for. `chance`: a random number from 0
/// to 1.
pub fn retry_at(failures: u32, requested: Option<Duration>, now: Timestamp, chance: f64) -> Timestamp {
    let own = failures
        .checked_sub(2)
        .map_or(FIRST_RETRY, |retries| BACKOFF.pause(retries, chance));
    // Not `pause_at_least`, which observes an hour at most: the rate limits of authorities last for days.
    now.plus(own.max(requested.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::super::ChallengeKind;
    use super::super::record::PendingOrder;
    use super::*;

    const DAY_MS: i64 = 24 * 3_600_000;

    fn settings(hosts: &[&str]) -> AcmeSettings {
        AcmeSettings {
            hosts: hosts.iter().map(|host| (*host).to_owned()).collect(),
            contact: String::new(),
            directory_url: "https://acme.example/directory".to_owned(),
            challenge: ChallengeKind::default(),
            external_account: None,
        }
    }

    fn day(day: i64) -> Timestamp {
        Timestamp::from_unix_ms(day * DAY_MS)
    }

    fn issued(hosts: &[&str]) -> AcmeRecord {
        let settings = settings(hosts);
        AcmeRecord {
            certificate: Some(IssuedCertificate {
                hosts: settings.hosts,
                directory_url: settings.directory_url,
                chain: "chain".to_owned(),
                valid_from: day(0),
                expires_at: day(90),
            }),
            ..AcmeRecord::default()
        }
    }

    #[test]
    fn certificates_are_renewed_after_two_thirds_of_their_validity() {
        let record = issued(&["a"]);
        let wanted = settings(&["a"]);
        assert_eq!(next_step(&record, &wanted, true, day(59)), OrderStep::Wait);
        assert_eq!(next_step(&record, &wanted, true, day(60)), OrderStep::Order);
        assert_eq!(
            next_step(&record, &wanted, false, day(1)),
            OrderStep::Order,
            "the key is missing"
        );
        assert_eq!(
            next_step(&record, &settings(&["a", "b"]), true, day(1)),
            OrderStep::Order
        );
        assert_eq!(
            next_step(&AcmeRecord::default(), &wanted, false, day(1)),
            OrderStep::Order
        );
    }

    #[test]
    fn failures_delay_the_next_order_for_the_same_hosts() {
        let record = AcmeRecord {
            failures: 1,
            attempted: vec!["a".to_owned()],
            retry_at: Some(day(2)),
            ..AcmeRecord::default()
        };
        assert_eq!(
            next_step(&record, &settings(&["a"]), false, day(1)),
            OrderStep::Wait
        );
        assert_eq!(
            next_step(&record, &settings(&["a"]), false, day(2)),
            OrderStep::Order
        );
        assert_eq!(
            next_step(&record, &settings(&["b"]), false, day(1)),
            OrderStep::Order
        );
    }

    #[test]
    fn an_order_is_continued_a_few_times() {
        let wanted = settings(&["a"]);
        let order = |resumed| PendingOrder {
            url: "https://acme.example/order/1".to_owned(),
            hosts: wanted.hosts.clone(),
            directory_url: wanted.directory_url.clone(),
            resumed,
            challenges: Vec::new(),
        };
        let record = |resumed| AcmeRecord {
            order: Some(order(resumed)),
            attempted: wanted.hosts.clone(),
            retry_at: Some(day(2)),
            ..AcmeRecord::default()
        };
        assert_eq!(next_step(&record(0), &wanted, false, day(1)), OrderStep::Resume);
        assert_eq!(
            next_step(&record(RESUMED_MAX), &wanted, false, day(1)),
            OrderStep::Wait
        );
        assert_eq!(
            next_step(&record(0), &settings(&["b"]), false, day(1)),
            OrderStep::Order
        );
    }

    #[test]
    fn retries_respect_the_limits_of_authorities() {
        let seconds = |failures, requested| {
            [0.0, 1.0].map(|chance| retry_at(failures, requested, day(0), chance).unix_ms() / 1_000)
        };
        let delays = [1, 2, 3].map(|failures| seconds(failures, None));
        assert_eq!(delays, [[10, 10], [720, 1_440], [1_440, 2_880]]);
        for failures in [4, 5, 6, u32::MAX] {
            assert_eq!(seconds(failures, None), [1_800, 3_600]);
        }
        assert_eq!(seconds(1, Some(Duration::from_secs(7_200))), [7_200; 2]);
    }
}
