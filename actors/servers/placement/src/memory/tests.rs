use std::time::Duration;

use tokio::time::Instant;
use troupe_connections::upstream::{NodeMemory, TreeUsage};
use troupe_protocol::api::WarningCode;
use troupe_protocol::failure::FailureCause;
use troupe_protocol::server::{ServerName, ServerUsage};

use super::policy::{MeasuredProcess, MemoryAction, confirm, decide};
use super::*;

const MB: u64 = 1_000_000;

/// A node with a limit of 1,000 MB.
fn node(own_mb: u64) -> Option<NodeMemory> {
    Some(NodeMemory {
        limit_bytes: 1_000 * MB,
        own_bytes: own_mb * MB,
    })
}

fn notes() -> ServerName {
    ServerName::new("notes").unwrap()
}

fn shared(resident_mb: u64) -> MeasuredProcess {
    MeasuredProcess {
        id: 1,
        server: notes(),
        usage: TreeUsage {
            resident_bytes: resident_mb * MB,
            is_complete: true,
            ..TreeUsage::default()
        },
        limit_bytes: None,
        is_starting: false,
        personal_idle_time: None,
        person: None,
    }
}

fn personal(resident_mb: u64, idle_s: u64) -> MeasuredProcess {
    MeasuredProcess {
        personal_idle_time: Some(Duration::from_secs(idle_s)),
        ..shared(resident_mb)
    }
}

fn end(used_mb: u64, limit_mb: u64, is_limit_of_node: bool) -> MemoryAction {
    MemoryAction::End(FailureCause::OutOfMemory {
        used_bytes: used_mb * MB,
        limit_bytes: limit_mb * MB,
        is_limit_of_node,
    })
}

fn codes(ledger: &UsageLedger, now: Instant) -> Vec<WarningCode> {
    let warnings = ledger.warnings("alpha", now);
    warnings.into_iter().map(|warning| warning.code).collect()
}

#[test]
fn nothing_ends_on_a_harmless_day() {
    assert_eq!(decide(node(100), &[shared(600), personal(90, 9_999)]), []);
    assert_eq!(decide(node(100), &[shared(700), personal(90, 1)]), []);
    assert_eq!(decide(None, &[shared(99_000)]), []);
    let mut swapped = shared(100);
    swapped.usage.swapped_bytes = 5_000 * MB;
    assert_eq!(decide(node(100), &[swapped]), []);
}

#[test]
fn a_process_above_its_limit_ends_once_it_has_started() {
    let mut process = shared(60);
    process.limit_bytes = Some(60 * MB);
    assert_eq!(decide(None, std::slice::from_ref(&process)), []);
    process.usage.swapped_bytes = MB;
    // What has been measured is enough.
    process.usage.is_complete = false;
    assert_eq!(
        decide(None, std::slice::from_ref(&process)),
        [(0, end(61, 60, false))]
    );
    process.is_starting = true;
    assert_eq!(decide(None, &[process]), []);
}

#[test]
fn the_longest_idle_stop_until_there_is_room() {
    let processes = [
        shared(500),
        personal(110, 60),
        personal(110, 600),
        personal(110, 30),
    ];
    let stops = [(2, MemoryAction::StopIdle), (1, MemoryAction::StopIdle)];
    assert_eq!(decide(node(100), &processes), stops);
}

#[test]
fn the_person_who_holds_the_most_yields_first() {
    let of = |person: &str, idle_s| MeasuredProcess {
        person: Some(person.to_owned()),
        ..personal(250, idle_s)
    };
    let processes = [of("ada", 600), of("bob", 0), of("bob", 30)];
    assert_eq!(decide(node(100), &processes), [(2, MemoryAction::StopIdle)]);
}

#[test]
fn one_measurement_alone_ends_no_process() {
    let mut actions = vec![
        (0, end(2, 1, false)),
        (1, end(3, 1, false)),
        (2, MemoryAction::StopIdle),
    ];
    confirm(&mut actions, &[(1, end(2, 1, false))]);
    assert_eq!(actions, [(1, end(3, 1, false)), (2, MemoryAction::StopIdle)]);
}

#[test]
fn the_largest_ends_if_the_idle_ones_free_too_little() {
    let processes = [personal(100, 0), shared(750), personal(20, 60), shared(0)];
    let actions = [(2, MemoryAction::StopIdle), (1, end(750, 1_000, true))];
    assert_eq!(decide(node(100), &processes), actions);
}

#[test]
fn no_other_process_ends_for_one_that_exceeds_its_own_limit() {
    let mut leaking = shared(800);
    leaking.limit_bytes = Some(500 * MB);
    assert_eq!(
        decide(node(100), &[leaking, personal(50, 600)]),
        [(0, end(800, 500, false))]
    );
}

#[test]
fn small_servers_do_not_end_for_a_node_that_fills_the_limit_itself() {
    assert_eq!(decide(node(920), &[shared(30), personal(20, 600)]), []);
    assert_eq!(
        decide(node(850), &[shared(30), shared(90)]),
        [(1, end(90, 1_000, true))]
    );
}

#[test]
fn usage_is_a_sum_whose_processor_time_outlasts_the_processes() {
    let used = |id, cpu_ms| {
        let mut process = shared(10);
        process.id = id;
        process.usage.cpu_ms = cpu_ms;
        process
    };
    let start = Instant::now();
    let mut ledger = UsageLedger::default();
    ledger.record(node(100), vec![used(1, 300), used(2, 200)], start);
    ledger.record(
        node(100),
        vec![used(1, 1_200), used(3, 100)],
        start + Duration::from_secs(2),
    );
    let usage = ServerUsage {
        processes: Some(2),
        memory_bytes: Some(20 * MB),
        cpu_ms: Some(1_500),
        cpu_percent: Some(50),
    };
    assert_eq!(ledger.usage_of(&notes(), 2), usage);
    ledger.record(node(100), Vec::new(), start + Duration::from_secs(4));
    let idle = ledger.usage_of(&notes(), 0);
    assert_eq!((idle.memory_bytes, idle.cpu_ms), (Some(0), Some(1_500)));
    assert_eq!(ledger.usage_of(&notes(), 1).memory_bytes, None);
}

#[test]
fn what_is_not_measured_is_unknown() {
    let mut ledger = UsageLedger::default();
    assert_eq!(ledger.usage_of(&notes(), 1).memory_bytes, None);
    let mut hidden = shared(10);
    hidden.id = 2;
    hidden.usage.is_complete = false;
    ledger.record(None, vec![hidden, shared(10)], Instant::now());
    let usage = ledger.usage_of(&notes(), 2);
    assert_eq!((usage.memory_bytes, usage.cpu_ms), (None, None));
    assert_eq!(ledger.usage_of(&notes(), 0).cpu_ms, None);
}

#[test]
fn a_growing_server_is_named_and_a_large_one_is_not() {
    let now = Instant::now();
    let mut large = UsageLedger::default();
    large.record(node(100), vec![shared(400)], now);
    assert_eq!(
        (codes(&large, now), large.pressure()),
        (Vec::new(), MemoryPressure::HalfUsed)
    );

    let mut growing = UsageLedger::default();
    growing.record(node(100), vec![shared(40)], now);
    growing.record(node(100), vec![shared(400)], now);
    assert_eq!(codes(&growing, now), [WarningCode::ServerMemory]);
    let mut limited = shared(700);
    limited.limit_bytes = Some(800 * MB);
    growing.record(node(100), vec![limited], now);
    assert_eq!(codes(&growing, now), [WarningCode::MemoryAlmostUsed]);
}

#[test]
fn an_end_is_a_warning_for_an_hour_and_an_event_once_a_minute() {
    let start = Instant::now();
    let after = |seconds: u64| start + Duration::from_secs(seconds);
    let mut ledger = UsageLedger::default();
    assert!(ledger.note_action(&notes(), None, start));
    assert!(codes(&ledger, start).is_empty());
    let are_due = [0, 59, 60].map(|at| ledger.note_action(&notes(), Some("ended".into()), after(at)));
    assert_eq!(are_due, [true, false, true]);
    assert_eq!(codes(&ledger, after(3_659)), [WarningCode::ServerMemory]);
    assert!(codes(&ledger, after(3_660)).is_empty());
}
