use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use super::*;
use crate::history::counting::{Durations, Row, Series, TRAIL_CALLS_MAX};
use crate::history::trail::OwnTrails;
use crate::history::wording::{self, Found};

/// 2027-01-15 at 08:00 UTC.
const START_US: i64 = 1_800_000_000 * SECOND_US;
const DAY_S: i64 = 24 * HOUR_S;

/// Three nodes that have all rows, and their leader.
struct Cluster {
    now_us: i64,
    own: [OwnTrails; 3],
    calls_made: usize,
    trails: CallsBySubject,
    steps: HashMap<(i64, Series), Durations>,
    offers: Offers,
    usual: UsualDurations,
    expected_ms: Option<u32>,
    stored: Troubles,
    can_write: bool,
    writes: usize,
}

fn node() -> NodeId {
    NodeId::from_ulid(ulid::Ulid(1))
}

fn series(tool: &str, client: &str, outcome: CallRecordOutcome, error: &str) -> Series {
    Series {
        server: "shop".to_owned(),
        tool: tool.to_owned(),
        client: client.to_owned(),
        outcome,
        error: error.to_owned(),
    }
}

fn step(at_s: i64, series: &Series, durations: &Durations) -> Row {
    Row {
        step_s: 10,
        at_s,
        origin: 0,
        id: 0,
        version: 0,
        node: node(),
        series: series.clone(),
        durations: durations.clone(),
    }
}

impl Cluster {
    fn new() -> Self {
        Self {
            now_us: START_US,
            own: [(); 3].map(|()| OwnTrails::new(node())),
            calls_made: 0,
            trails: CallsBySubject::default(),
            steps: HashMap::new(),
            offers: Offers::from([("shop".to_owned(), Offer::default())]),
            usual: UsualDurations::default(),
            expected_ms: None,
            stored: Troubles::new(),
            can_write: true,
            writes: 0,
        }
    }

    /// Each call enters through the next node, and ends a millisecond after the last.
    fn call(&mut self, series: &Series, duration_ms: u64) {
        self.now_us += 1_000;
        self.calls_made += 1;
        let (now_s, ends) = (
            self.now_us / SECOND_US,
            VecDeque::from([(self.now_us, duration_ms)]),
        );
        for row in self.own[self.calls_made % 3].add([(series, &ends)].into_iter(), now_s) {
            self.trails.add_trail(&row);
        }
        let durations = self
            .steps
            .entry((now_s - now_s % 10, series.clone()))
            .or_default();
        durations.count(Duration::from_millis(duration_ms));
    }

    /// `.` is a success, `x` an error of the tool, `c` a caller who gives up, and `s` a slow success.
    fn calls(&mut self, tool: &str, pattern: &str) -> &mut Self {
        for letter in pattern.chars() {
            let (outcome, error, duration_ms) = match letter {
                'x' => (CallRecordOutcome::ToolError, "disk full", 5),
                'c' => (CallRecordOutcome::Cancelled, "", 20_000),
                's' => (CallRecordOutcome::Answered, "", 7_000),
                _ => (CallRecordOutcome::Answered, "", 5),
            };
            self.call(&series(tool, "bot", outcome, error), duration_ms);
        }
        self
    }

    fn requests(&mut self, client: &str, answered: usize, refused: usize, code: Code) -> &mut Self {
        for _ in 0..answered {
            self.call(&series("order", client, CallRecordOutcome::Answered, ""), 5);
        }
        for _ in 0..refused {
            self.call(
                &series(
                    "order",
                    client,
                    CallRecordOutcome::Refused,
                    &format!("{code}: title"),
                ),
                0,
            );
        }
        self
    }

    fn wait(&mut self, seconds: i64) -> &mut Self {
        self.now_us += seconds * SECOND_US;
        self
    }

    fn found(&mut self) -> Vec<Found> {
        let (period, mut steps) = (Judge::period(self.now_us / SECOND_US), CallsBySubject::default());
        self.steps.retain(|(at_s, _), _| *at_s >= period.since_s);
        for ((at_s, series), durations) in &self.steps {
            steps.add_step(&step(*at_s, series, durations));
        }
        let judge = Judge {
            now_us: self.now_us,
            stored: &self.stored,
            trails: &self.trails,
            steps: &steps,
            offers: &self.offers,
            usual: &self.usual,
            expected_ms: &|_, _| self.expected_ms,
        };
        let (troubles, before) = (judge.troubles(), self.stored.clone());
        if self.can_write {
            for (subject, trouble) in changes(&before, &troubles, self.now_us) {
                self.writes += 1;
                self.stored.remove(subject);
                let read = |trouble: &Trouble| {
                    serde_json::from_value::<Trouble>(serde_json::json!(trouble)).unwrap()
                };
                self.stored
                    .extend(trouble.map(|trouble| (Subject::of_key(&subject.key()).unwrap(), read(trouble))));
            }
        }
        wording::warnings(&troubles, true)
    }

    fn warnings(&mut self) -> Vec<Attention> {
        self.found().into_iter().map(|found| found.attention).collect()
    }

    fn text(&mut self) -> String {
        let texts: Vec<String> = self
            .warnings()
            .into_iter()
            .map(|found| found.warning.text)
            .collect();
        texts.join("\n")
    }

    fn count(&mut self) -> usize {
        self.found().len()
    }

    fn dismiss(&mut self) -> &mut Self {
        for subject in self.found().remove(0).subjects {
            self.stored.insert(subject, Trouble::ended(self.now_us));
        }
        self
    }
}

#[test]
fn five_failures_in_a_row_are_a_warning_however_far_apart() {
    for days in [1, 30] {
        let mut cluster = Cluster::new();
        for _ in 0..5 {
            for _ in 0..days {
                assert_eq!(cluster.wait(DAY_S).calls("look_up", "....").text(), "");
            }
            cluster.calls("export", "x");
        }
        let text = cluster.text();
        assert!(
            text.starts_with("shop/export: the last 5 calls failed (last call on 2027-"),
            "{text}"
        );
    }
}

#[test]
fn a_tool_is_judged_apart_from_its_earlier_successes_and_other_tools() {
    let mut cluster = Cluster::new();
    cluster.calls("order", &".".repeat(100)).calls("order", "xxxxx");
    assert_eq!(cluster.calls("look_up", &".".repeat(100)).text(), "");
    assert_eq!(
        cluster.wait(10).text(),
        "shop/order: the last 5 calls failed (last call on 2027-01-15 at 08:00 UTC), all from bot: “disk full”"
    );
}

#[test]
fn each_cause_has_one_warning() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster
            .calls("order", &"x".repeat(30))
            .calls("report", &"c".repeat(12))
            .text(),
        "shop/order: 100 % of calls failed in the last 5 minutes (30 of 30), all from bot: “disk full”\n\
         shop/report: 100 % of calls failed in the last 5 minutes (12 of 12), all from bot: the callers gave up after 20.0 s"
    );
    assert_eq!(
        cluster.calls("report", ".").calls("refund", "xxxxx").text(),
        "shop/order and shop/refund: 100 % of calls failed in the last 5 minutes (35 of 35), all from bot: “disk full”"
    );
}

#[test]
fn a_server_answers_for_failures_that_are_spread() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster.calls("order", ".x.xx").calls("", "x.x").text(),
        "shop: 62 % of calls failed in the last 5 minutes (5 of 8), at order and resources or prompts, all from bot: “disk full”"
    );
    let tools: Vec<_> = cluster
        .calls("order", "xxx")
        .warnings()
        .into_iter()
        .map(|found| found.tool)
        .collect();
    assert_eq!(tools, [Some("order".to_owned())]);
    assert_eq!(cluster.calls("order", ".").text(), "");
}

#[test]
fn silence_neither_ends_a_warning_nor_begins_one() {
    let mut cluster = Cluster::new();
    cluster
        .calls("order", "xxxxx")
        .calls("search", &".c".repeat(8))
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
    cluster.wait(200).calls("look_up", &"x.".repeat(6));
    for seconds in [0, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, DAY_S, 30 * DAY_S] {
        assert_eq!(ids(cluster.wait(seconds)), first);
    }
    // A new node leads, and has no history.
    cluster.trails = CallsBySubject::default();
    assert_eq!(ids(&mut cluster), first);
    assert!(!cluster.text().contains("5 minutes"));
    assert_eq!(cluster.calls("order", ".").calls("report", ".").count(), 1);
}

#[test]
fn a_slow_tool_is_compared_with_itself() {
    let mut cluster = Cluster::new();
    let last = "(last slow call on 2027-01-15 at 08:00 UTC)";
    assert_eq!(
        cluster.calls("report", "sss").text(),
        format!("shop/report takes 7.0 s (median) {last}")
    );
    cluster.expected_ms = Some(50);
    assert_eq!(
        cluster.text(),
        format!("shop/report takes 7.0 s (median), usually 0.05 s {last}")
    );
    cluster.expected_ms = Some(6_000);
    assert_eq!(cluster.calls("report", "sss").text(), "");
    cluster.expected_ms = Some(1);
    assert_eq!(cluster.calls("look_up", ".....").text(), "");
}

#[test]
fn a_tool_that_was_always_slow_becomes_usual_with_a_call() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.calls("report", &"s".repeat(20)).count(), 1);
    for ((at_s, series), durations) in &cluster.steps {
        cluster.usual.add(step(*at_s, series, durations));
    }
    assert_eq!(cluster.wait(DAY_S).count(), 1);
    assert_eq!(cluster.calls("report", "s").text(), "");
}

#[test]
fn long_calls_are_slow_only_against_a_usual_duration() {
    let mut cluster = Cluster::new();
    cluster.offers.get_mut("shop").unwrap().has_long_calls = true;
    assert_eq!(cluster.calls("report", "sss").text(), "");
    cluster.expected_ms = Some(2_000);
    assert_eq!(cluster.count(), 1);
}

#[test]
fn a_run_after_a_stray_failure_ends_with_one_success() {
    let mut cluster = Cluster::new();
    for calls in ["x.xxxx", "xxxxxx"] {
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
        for calls in [".", "x", "..............", "....", "x", "."] {
            assert_eq!(cluster.calls("order", calls).text(), "", "{can_write}");
        }
    }
}

#[test]
fn a_tool_that_fails_now_and_then_does_not_flap() {
    for percent in [50, 85] {
        let (mut cluster, mut random) = (Cluster::new(), fastrand::Rng::with_seed(64));
        let (mut shown, mut events) = (0, 0);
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
    let (mut disabled, mut unlisted, mut replaced) = (failing(), failing(), failing());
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

#[test]
fn refused_callers_are_grouped_by_cause_until_a_quiet_day() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster.requests("batch", 5, 55, Code::LimitReached).text(),
        "Troupe refused 55 of 60 requests from batch: a limit is used up (T4013, last on 2027-01-15 at 08:00 UTC)"
    );
    for number in 0..30 {
        cluster.requests(&format!("old-{number}"), 0, 5 + number, Code::Unauthenticated);
    }
    let warnings = cluster.requests("desk", 0, 5, Code::ActorOverloaded).warnings();
    let codes: Vec<_> = warnings.iter().map(|found| found.warning.code.as_str()).collect();
    assert_eq!(codes, ["callers_refused", "callers_refused", "calls_dropped"]);
    assert_eq!(
        warnings[0].clients,
        ["old-29", "old-28", "old-27", "old-26", "old-25"]
    );
    assert!(
        warnings[0]
            .warning
            .text
            .contains("old-25 and 25 more: the key is revoked")
    );

    assert_eq!(
        cluster
            .dismiss()
            .requests("old-1", 0, 4, Code::Unauthenticated)
            .count(),
        2
    );
    assert_eq!(cluster.wait(DAY_S - 60).count(), 2);
    assert_eq!(cluster.wait(60).text(), "");
}

#[test]
fn a_recovered_client_is_not_named_with_others() {
    let (mut cluster, code) = (Cluster::new(), Code::AccessDenied);
    assert_eq!(cluster.requests("den", 0, 7, code).count(), 1);
    assert_eq!(cluster.wait(1).requests("den", 25, 0, code).count(), 1);
    assert_eq!(cluster.requests("eve", 0, 6, code).warnings()[0].clients, ["eve"]);
    assert_eq!(cluster.dismiss().count(), 0);
}

#[test]
fn a_rare_client_is_noticed_and_a_busy_one_may_meet_a_limit() {
    let mut cluster = Cluster::new();
    for _ in 0..5 {
        assert_eq!(cluster.requests("busy", 200, 25, Code::LimitReached).text(), "");
        for _ in 0..12 {
            assert_eq!(cluster.wait(60).text(), "");
        }
        cluster.requests("cron", 0, 1, Code::AccessDenied);
    }
    assert_eq!(cluster.warnings()[0].clients, ["cron"]);
}

#[test]
fn earlier_successes_do_not_hide_a_client_that_is_always_refused() {
    for pause_s in [20, 600, 12 * HOUR_S] {
        let mut cluster = Cluster::new();
        cluster.requests("batch", 1_000, 0, Code::LimitReached);
        for _ in 0..5 {
            assert_eq!(cluster.wait(pause_s).text(), "");
            cluster.requests("batch", 0, 1, Code::LimitReached);
        }
        assert_eq!(cluster.warnings()[0].clients, ["batch"]);
    }
}

#[test]
fn failures_everywhere_are_not_normal() {
    let mut cluster = Cluster::new();
    for tool in 0..30 {
        cluster.calls(&tool.to_string(), &"x...".repeat(6));
    }
    assert!(
        cluster
            .text()
            .contains("shop/12 and 25 more: 25 % of calls failed")
    );
}

#[test]
fn the_normal_share_of_failures_raises_the_threshold() {
    for (normal, warnings) in [(".........................", 1), ("........................x", 0)] {
        let mut cluster = Cluster::new();
        cluster
            .calls("look_up", &normal.repeat(40))
            .calls("order", &"....x".repeat(5));
        assert_eq!(cluster.count(), warnings);
        assert_eq!(cluster.calls("order", &".x".repeat(20)).count(), 1);
    }
}

#[test]
fn a_healthy_busy_cluster_has_no_warning_and_writes_nothing() {
    let (mut cluster, mut random) = (Cluster::new(), fastrand::Rng::with_seed(64));
    for second in 1..=900 {
        for _ in 0..40 {
            // A few tools get most calls, and many get a few.
            let tool = (150_f64.powf(random.f64()) as u32).to_string();
            let call = match random.u8(..100) {
                0..3 => "x",
                3 => "c",
                _ => ".",
            };
            cluster.calls(&tool, call);
        }
        cluster.now_us += SECOND_US - 40_000;
        if second % 15 == 0 {
            assert_eq!(cluster.text(), "", "after {second} s");
        }
    }
    assert_eq!(cluster.writes, 0);
    assert!(
        cluster
            .trails
            .0
            .values()
            .all(|trail| trail.len() <= TRAIL_CALLS_MAX)
    );
}

#[test]
fn a_cluster_that_cannot_write_shows_new_warnings() {
    let mut cluster = Cluster {
        can_write: false,
        ..Cluster::new()
    };
    cluster.calls("order", "xxxxx").calls("report", "sss");
    assert_eq!(cluster.requests("batch", 0, 5, Code::LimitReached).count(), 3);
    assert!(
        cluster
            .wait(DAY_S)
            .text()
            .starts_with("shop/order: the last 5 calls failed")
    );
}
