//! When a warning begins and ends over time.

use super::*;

#[test]
fn the_end_of_an_outage_ends_its_warning_without_a_call() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.calls("order", "uuuuu").count(), 1);
    cluster.offer().outage_ended_us = cluster.calls("order", "uuuuu").wait(1).now_us;
    assert_eq!(cluster.count(), 0);
    // The node has restarted.
    cluster.offer().outage_ended_us = 0;
    assert_eq!(cluster.count(), 0);
}

#[test]
fn a_restart_does_not_clear_a_tool_that_ends_its_process() {
    let mut cluster = Cluster::new();
    cluster.offer().kind = ServerKind::Process;
    for (times, error) in [(3, "T3002: died\tstatus 3"), (30, "T3001: server unreachable")] {
        for _ in 0..times {
            cluster.call(&series("order", "bot", CallRecordOutcome::Lost, error), 5);
        }
    }
    cluster.offer().outage_ended_us = cluster.wait(5).now_us;
    for seconds in [0, DAY_S] {
        assert!(cluster.wait(seconds).text().contains("status 3"));
    }
    assert_eq!(cluster.calls("order", ".").count(), 0);
}

#[test]
fn after_a_remedy_a_warning_says_what_it_waits_for() {
    let state = |cluster: &mut Cluster| {
        let warning = cluster.warnings().pop()?.warning;
        Some((warning.severity, warning.waits_for?))
    };
    let next_call = |severity| Some((severity, "a successful call of order".to_owned()));
    for (calls, pause_s, expected) in [
        ("x", 0, next_call(Severity::Error)),
        (".", 0, None),
        ("", DAY_S, None),
    ] {
        let mut cluster = Cluster::new();
        // A health check that has never seen the fault proves nothing.
        cluster.offer().checked_us = cluster.calls("order", "xxxxx").wait(1).now_us;
        assert_eq!(state(&mut cluster), next_call(Severity::Error));
        cluster.offer().changed_us = cluster.wait(1).now_us;
        assert_eq!(
            state(&mut cluster),
            Some((Severity::Error, "the next health check".to_owned()))
        );
        cluster.offer().checked_us = cluster.wait(1).now_us;
        assert_eq!(state(&mut cluster), next_call(Severity::Info));
        assert_eq!(state(cluster.calls("order", calls).wait(pause_s)), expected);
    }
}

#[test]
fn a_stored_false_alarm_ends() {
    let mut cluster = Cluster::new();
    let tool = AlertSubject::new(SubjectKind::Tool, "shop", "read");
    let calls = cluster.calls("read", "eeeee").recent_by_subject.of(&tool);
    let failing = FailureAlert {
        since_us: START_US,
        is_run: true,
        cause: "tool_error disk full".to_owned(),
        calls: calls.clone(),
    };
    for state in [AlertState::Failing(failing), AlertState::Suspect(calls)] {
        cluster.stored.insert(tool.clone(), Alert::default().with(state));
        assert_eq!(cluster.count(), 0);
    }
}

#[test]
fn silence_neither_ends_a_warning_nor_begins_one() {
    let mut cluster = Cluster::new();
    cluster.expected_ms = Some(50);
    cluster
        .calls("order", "xxxxx")
        .calls("search", &".u".repeat(8))
        .calls("report", "sss");
    cluster.calls("look_up", &".".repeat(100)).calls("refund", "ss");
    let ids = |cluster: &mut Cluster| -> Vec<_> {
        cluster
            .warnings()
            .into_iter()
            .map(|found| (found.id, found.since))
            .collect()
    };
    let first = ids(&mut cluster);
    assert_eq!(first.len(), 3);
    cluster.wait(200).calls("look_up", &"e.".repeat(6));
    for seconds in [0, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, DAY_S, 30 * DAY_S] {
        assert_eq!(ids(cluster.wait(seconds)), first);
    }
    // A new node leads, and has no history.
    cluster.recent_by_subject = CallsBySubject::default();
    assert_eq!(ids(&mut cluster), first);
    assert_eq!(cluster.calls("order", ".").calls("report", ".").count(), 1);
}

#[test]
fn a_slow_tool_is_compared_with_itself() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.calls("report", "sss").text(), "");
    cluster.expected_ms = Some(50);
    assert_eq!(
        cluster.text(),
        "report is slow: shop/report takes 7.0 s (median), usually 0.05 s"
    );
    cluster.expected_ms = Some(6_000);
    assert_eq!(cluster.calls("report", "sss").text(), "");
    cluster.expected_ms = Some(1);
    assert_eq!(cluster.calls("look_up", ".....").text(), "");
}

#[test]
fn a_tool_is_slow_only_against_its_usual_duration() {
    let mut cluster = Cluster::new();
    cluster
        .calls("report", &"s".repeat(20))
        .calls("look_up", &".".repeat(20));
    assert_eq!(cluster.count(), 0);
    for ((at_s, series), durations) in &cluster.steps {
        cluster.usual.add(step(*at_s, series, durations));
    }
    cluster.wait(DAY_S).calls("report", "sss").calls("look_up", "sss");
    assert!(cluster.count() == 1 && cluster.text().starts_with("look_up is slow"));
}

#[test]
fn a_run_after_a_stray_failure_ends_with_one_success() {
    let mut cluster = Cluster::new();
    for calls in ["x.xxxx", &"x".repeat(16)] {
        assert_eq!(cluster.calls("order", calls).count(), 1);
    }
    assert_eq!(cluster.calls("order", ".").text(), "");
}

#[test]
fn one_success_ends_a_run_for_good() {
    for can_write in [true, false] {
        let mut cluster = Cluster {
            can_write,
            ..Cluster::new()
        };
        assert_eq!(
            cluster
                .calls("order", "...")
                .calls("order", &"x".repeat(50))
                .count(),
            1
        );
        for calls in [".", "e", "..............", "....", "x", "."] {
            assert_eq!(cluster.calls("order", calls).text(), "", "{can_write}");
        }
    }
}

#[test]
fn a_tool_that_fails_now_and_then_does_not_flap() {
    for percent in [50, 85] {
        let mut cluster = Cluster::new();
        let mut random = fastrand::Rng::with_seed(64);
        let mut shown = 0;
        let mut events = 0;
        for _ in 0..500 {
            let call = if random.u8(..100) < percent { "x" } else { "." };
            let count = cluster.wait(3).calls("order", call).count();
            events += usize::from(std::mem::replace(&mut shown, count) != count);
        }
        assert!(shown == 1 && events <= 5, "{percent} %: {events} events");
        assert!(cluster.writes < 20, "{} writes", cluster.writes);
        assert_eq!(cluster.calls("order", &".".repeat(20)).wait(60).text(), "");
    }
    let mut cluster = Cluster::new();
    cluster.calls("order", "x.x.x.x.");
    for call in ["x", "."].repeat(30) {
        assert_eq!(cluster.wait(5).calls("order", call).count(), 1);
    }
}

#[test]
fn a_dismissed_warning_returns_after_five_new_failures() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster
            .calls("order", &"x".repeat(30))
            .dismiss()
            .calls("order", "xxxx")
            .text(),
        ""
    );
    assert_eq!(cluster.calls("order", "x").count(), 1);
    assert_eq!(
        cluster
            .dismiss()
            .calls("search", "xxxx")
            .calls("refund", "x")
            .count(),
        1
    );
    assert_eq!(cluster.dismiss().calls("search", "x").text(), "");
    assert_eq!(cluster.wait(8 * DAY_S).text(), "");
}

#[test]
fn a_warning_goes_with_its_server_or_tool() {
    let failing = || {
        let mut cluster = Cluster::new();
        assert_eq!(cluster.calls("order", &"x".repeat(30)).count(), 1);
        cluster
    };
    let mut disabled = failing();
    let mut unlisted = failing();
    let mut replaced = failing();
    disabled.offers.clear();
    unlisted
        .offers
        .get_mut("shop")
        .unwrap()
        .tools
        .insert("look_up".to_owned());
    replaced.offers.get_mut("shop").unwrap().since_us = replaced.now_us;
    assert_eq!(replaced.calls("order", "xxxx").text(), "");
    for mut cluster in [disabled, unlisted] {
        assert_eq!(cluster.text(), "");
        cluster.offers = Cluster::new().offers;
        assert_eq!(cluster.text(), "");
    }
}
