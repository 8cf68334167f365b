use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use troupe_protocol::api::{Severity, WarningScope};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::Attention;
use troupe_protocol::crash_series::CrashSeries;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;

use super::*;
use crate::history::counting::{DurationHistogram, HistoryRow, RECENT_CALLS_MAX, Series};
use crate::history::offer::ServerKind;
use crate::history::recent_calls::OwnRecentCalls;
use crate::history::wording::{self, GroupWarning};

/// 2027-01-15 at 08:00 UTC.
const START_US: i64 = 1_800_000_000 * SECOND_US;
const DAY_S: i64 = 24 * HOUR_S;

/// Three nodes that have all rows, and their leader.
struct Cluster {
    now_us: i64,
    own: [OwnRecentCalls; 3],
    calls_made: usize,
    recent_by_subject: CallsBySubject,
    steps: HashMap<(i64, Series), DurationHistogram>,
    offers: ActiveServers,
    usual: UsualDurations,
    expected_ms: Option<u32>,
    stored: Alerts,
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

fn step(at_s: i64, series: &Series, durations: &DurationHistogram) -> HistoryRow {
    HistoryRow {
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
            own: [(); 3].map(|()| OwnRecentCalls::new(node())),
            calls_made: 0,
            recent_by_subject: CallsBySubject::default(),
            steps: HashMap::new(),
            offers: ActiveServers::from([("shop".to_owned(), ActiveServer::default())]),
            usual: UsualDurations::default(),
            expected_ms: None,
            stored: Alerts::new(),
            can_write: true,
            writes: 0,
        }
    }

    /// Each call enters through the next node, and ends a millisecond after the last.
    fn call(&mut self, series: &Series, duration_ms: u64) {
        self.now_us += 1_000;
        self.calls_made += 1;
        let now_s = self.now_us / SECOND_US;
        let ends = VecDeque::from([(self.now_us, duration_ms)]);
        for row in self.own[self.calls_made % 3].add([(series, &ends)].into_iter(), now_s) {
            self.recent_by_subject.add_recent_calls(&row);
        }
        let durations = self
            .steps
            .entry((now_s - now_s % 10, series.clone()))
            .or_default();
        durations.count(Duration::from_millis(duration_ms));
    }

    /// `.` is a success, `s` a slow one, `e` an error of the tool, `x` HTTP 503, `u` HTTP 401, `q` HTTP 429, `o` an open circuit, and `c`
    /// a caller who gives up after 20 s. A digit is an error of the tool for that client.
    fn calls(&mut self, tool: &str, pattern: &str) -> &mut Self {
        let open_circuit = format!("{}: circuit open", Code::CircuitOpen);
        for letter in pattern.chars() {
            let (outcome, error, duration_ms) = match letter {
                'e' | '0'..='9' => (CallRecordOutcome::ToolError, "disk full", 5),
                'x' => (CallRecordOutcome::Lost, "T3001: HTTP 503\tmaintenance", 5),
                'u' => (CallRecordOutcome::Lost, "T3001: HTTP 401", 5),
                'q' => (CallRecordOutcome::ToolError, "HTTP 429\tquota used up", 5),
                'o' => (CallRecordOutcome::Lost, open_circuit.as_str(), 0),
                'c' => (CallRecordOutcome::Cancelled, "", 20_000),
                's' => (CallRecordOutcome::Answered, "", 7_000),
                _ => (CallRecordOutcome::Answered, "", 5),
            };
            let client = if letter.is_ascii_digit() {
                letter.to_string()
            } else {
                "bot".to_owned()
            };
            self.call(&series(tool, &client, outcome, error), duration_ms);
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

    fn found(&mut self) -> Vec<GroupWarning> {
        let period = HealthEvaluator::period(self.now_us / SECOND_US);
        let mut steps = CallsBySubject::default();
        self.steps.retain(|(at_s, _), _| *at_s >= period.since_s);
        for ((at_s, series), durations) in &self.steps {
            steps.add_step(&step(*at_s, series, durations));
        }
        let judge = HealthEvaluator {
            now_us: self.now_us,
            stored: &self.stored,
            recent_by_subject: &self.recent_by_subject,
            steps: &steps,
            offers: &self.offers,
            usual: &self.usual,
            expected_ms: &|_, _| self.expected_ms,
        };
        let alerts = judge.alerts();
        let before = self.stored.clone();
        if self.can_write {
            for (subject, alert) in changes(&before, &alerts, self.now_us) {
                self.writes += 1;
                self.stored.remove(subject);
                let read = |alert: &Alert| serde_json::from_value::<Alert>(serde_json::json!(alert)).unwrap();
                self.stored
                    .extend(alert.map(|alert| (AlertSubject::of_key(&subject.key()).unwrap(), read(alert))));
            }
        }
        wording::warnings(&alerts, &self.offers, true, self.now_us)
    }

    fn warnings(&mut self) -> Vec<Attention> {
        self.found().into_iter().map(|found| found.attention).collect()
    }

    fn offer(&mut self) -> &mut ActiveServer {
        self.offers.get_mut("shop").unwrap()
    }

    /// Without mere notes.
    fn text(&mut self) -> String {
        let texts: Vec<String> = self
            .warnings()
            .into_iter()
            .filter(|found| found.warning.severity > Severity::Info)
            .map(|found| format!("{}: {}", found.warning.title, found.warning.reason))
            .collect();
        texts.join("\n")
    }

    fn count(&mut self) -> usize {
        self.found().len()
    }

    fn dismiss(&mut self) -> &mut Self {
        for subject in self.found().remove(0).subjects {
            self.stored.insert(subject, Alert::ended(self.now_us));
        }
        self
    }
}

const UNAVAILABLE: &str = "the server returned HTTP 503: “maintenance”";

#[test]
fn five_faults_in_a_row_are_a_warning_also_days_apart() {
    let mut cluster = Cluster::new();
    for _ in 0..5 {
        assert_eq!(cluster.wait(DAY_S).calls("look_up", "....").text(), "");
        cluster.calls("export", "x");
    }
    assert!(cluster.text().starts_with("shop cannot serve export"));
}

#[test]
fn a_tool_is_judged_apart_from_its_earlier_successes_and_other_tools() {
    let mut cluster = Cluster::new();
    cluster.calls("order", &".".repeat(100)).calls("order", "xxxxx");
    assert_eq!(cluster.calls("look_up", &".".repeat(100)).text(), "");
    assert_eq!(
        cluster.wait(10).text(),
        format!("shop cannot serve order: {UNAVAILABLE}. The last 5 calls failed, all from bot")
    );
}

#[test]
fn mistakes_of_agents_are_no_warning() {
    for calls in [
        "..........eeeee",
        &"e".repeat(19),
        "1111122222",
        "111.222.333.111",
        &"eeee.".repeat(10),
        "...11223",
        "qqqqeqqqq.q",
    ] {
        let mut cluster = Cluster::new();
        cluster
            .calls("read", calls)
            .calls("look_up", ".")
            .calls("write", calls);
        for seconds in [0, 60, DAY_S] {
            assert_eq!(cluster.wait(seconds).text(), "", "{calls}");
        }
    }
}

fn only_warning(cluster: &mut Cluster) -> (Severity, String) {
    let warnings = cluster.wait(10).warnings();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    let warning = &warnings[0].warning;
    (warning.severity, warning.remedy.clone().unwrap().label)
}

#[test]
fn twenty_errors_in_a_row_are_yellow_also_with_a_few_faults_among_them() {
    for calls in ["e".repeat(20), "e".repeat(16) + "xxxx"] {
        let mut cluster = Cluster::new();
        cluster.offer().kind = ServerKind::Process;
        cluster.calls("read", &calls);
        assert_eq!(
            only_warning(&mut cluster),
            (Severity::Warning, "Review calls".to_owned())
        );
        assert_eq!(cluster.warnings()[0].warning.scope, WarningScope::Tool);
        let text = cluster.text();
        assert!(text.starts_with("shop: only errors from read: the server returned an error: “disk full”"));
        assert_eq!(cluster.calls("read", ".").text(), "");
    }
}

#[test]
fn errors_of_a_whole_server_are_one_warning_however_long_they_last() {
    let mut cluster = Cluster::new();
    for round in 1..=30 {
        cluster
            .calls("read", "1")
            .calls("write", "2")
            .calls("search", "1");
        assert_eq!(cluster.wait(1).count(), usize::from(round >= 7), "{round}");
    }
    assert_eq!(only_warning(&mut cluster).0, Severity::Warning);
    cluster
        .calls("read", ".")
        .calls("write", ".")
        .calls("search", ".");
    assert_eq!(cluster.text(), "");
}

#[test]
fn five_times_http_429_are_yellow_at_any_tools() {
    for (first, second) in [("qqqqq", ""), ("qqq", "qq")] {
        let mut cluster = Cluster::new();
        cluster
            .calls("read", "..")
            .calls("read", first)
            .calls("write", second);
        assert_eq!(
            only_warning(&mut cluster),
            (Severity::Warning, "Check the quota".to_owned())
        );
        assert!(cluster.text().contains("HTTP 429: “quota used up”"));
        assert_eq!(cluster.calls("read", ".").text(), "");
    }
}

#[test]
fn a_process_that_keeps_crashing_is_red_until_it_rests_or_is_dismissed() {
    let mut cluster = Cluster::new();
    let crash = |cluster: &mut Cluster| {
        let now = Timestamp::from_unix_ms(cluster.wait(12).now_us / 1_000);
        cluster.offer().crashes = Some(CrashSeries::next(cluster.offer().crashes, now));
        cluster.count()
    };
    assert_eq!([crash(&mut cluster), crash(&mut cluster)], [0, 1]);
    assert_eq!(only_warning(&mut cluster).0, Severity::Error);
    assert_eq!(cluster.dismiss().count(), 0);
    assert_eq!(crash(&mut cluster), 1);
    assert_eq!(cluster.wait(600).count(), 0);
}

#[test]
fn cancellations_accuse_only_a_tool_that_answers_nobody() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.calls("report", ".cccccc").wait(600).text(), "");
    assert!(
        cluster
            .calls("report", "c")
            .text()
            .contains("the callers gave up after 20.0 s")
    );
    assert_eq!(cluster.calls("report", "e").text(), "");
    // These callers wait less than an answer takes.
    cluster.call(&series("export", "bot", CallRecordOutcome::Answered, ""), 30_000);
    assert_eq!(cluster.wait(600).calls("export", "cccccc").text(), "");
}

#[test]
fn a_personal_login_concerns_its_person() {
    let mut cluster = Cluster::new();
    cluster.offer().has_personal_accounts = true;
    cluster
        .calls("read", &"u".repeat(30))
        .calls("write", &"12".repeat(15))
        .calls("search", "qqqqq");
    let keys = ["1", "2", "bot"].map(|key| (key.to_owned(), "ada".to_owned()));
    cluster.offer().users_of_keys = BTreeMap::from(keys).into();
    assert_eq!(cluster.requests("ada", 0, 30, Code::AccountNeeded).text(), "");
    assert_eq!(cluster.warnings()[0].clients, ["ada"]);
    assert!(cluster.calls("write", "3").text().contains("only errors"));
    assert!(cluster.calls("read", "xxxxx").text().contains(UNAVAILABLE));
}

#[test]
fn each_cause_has_one_warning_and_servers_come_before_tools() {
    let mut cluster = Cluster::new();
    cluster.calls("audit", "ccccc").calls("order", "xxxxx");
    cluster.calls("order", &"o".repeat(30)).calls("refund", "ooooo");
    assert_eq!(
        cluster.text(),
        format!(
            "shop cannot serve order and refund: {UNAVAILABLE}. The last 25 calls failed, all from bot\n\
             shop: no answer from audit: the callers gave up after 20.0 s. The last 5 calls failed, all from bot"
        )
    );
    assert!(cluster.wait(DAY_S).text().contains(UNAVAILABLE));
}

#[test]
fn a_server_answers_for_faults_that_are_spread() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster.calls("order", ".x.xx").calls("", "x.x").text(),
        format!(
            "shop cannot serve order and resources or prompts: {UNAVAILABLE}. 5 of the last 8 calls failed, all from bot"
        )
    );
    assert_eq!(cluster.calls("order", "xxx").wait(10).count(), 1);
    assert_eq!(cluster.calls("order", &".".repeat(20)).text(), "");
}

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
fn a_stored_false_alarm_of_the_last_release_ends() {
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

#[test]
fn refused_callers_are_grouped_by_cause_until_a_quiet_day() {
    let mut cluster = Cluster::new();
    assert_eq!(
        cluster.requests("batch", 5, 55, Code::LimitReached).text(),
        "Troupe refuses batch: a limit is used up (55 of 60 requests)"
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
fn a_served_request_ends_a_lockout() {
    let mut cluster = Cluster::new();
    let code = Code::AccessDenied;
    assert_eq!(cluster.requests("den", 0, 7, code).count(), 1);
    assert_eq!(cluster.wait(1).requests("den", 1, 0, code).count(), 0);
    assert_eq!(cluster.requests("eve", 0, 6, code).warnings()[0].clients, ["eve"]);
    assert_eq!(cluster.dismiss().count(), 0);
}

#[test]
fn throttling_and_wrong_requests_are_no_lockout() {
    let mut cluster = Cluster::new();
    let throttled = series(
        "order",
        "batch",
        CallRecordOutcome::Refused,
        "T4013: throttled by a limit",
    );
    for _ in 0..50 {
        cluster.wait(5).call(&throttled, 0);
    }
    cluster.requests("curious", 3, 6, Code::AccessDenied);
    assert_eq!(cluster.requests("agent", 0, 19, Code::ToolNotFound).text(), "");
    assert!(
        cluster
            .requests("agent", 0, 1, Code::ToolNotFound)
            .text()
            .starts_with("Troupe refuses agent:")
    );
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
            .contains("12 and 25 more: the server returned HTTP 503")
    );
}

#[test]
fn a_healthy_busy_cluster_has_no_warning_and_writes_nothing() {
    let mut cluster = Cluster::new();
    let mut random = fastrand::Rng::with_seed(64);
    for second in 1..=900 {
        for _ in 0..40 {
            // A few tools get most calls, and many get a few.
            let tool = (150_f64.powf(random.f64()) as u32).to_string();
            let call = match random.u8(..100) {
                0..20 => "e",
                20 => "c",
                21 => "x",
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
            .recent_by_subject
            .0
            .values()
            .all(|recent_calls| recent_calls.len() <= RECENT_CALLS_MAX)
    );
}

#[test]
fn a_cluster_that_cannot_write_shows_new_warnings() {
    let mut cluster = Cluster {
        can_write: false,
        expected_ms: Some(50),
        ..Cluster::new()
    };
    cluster.calls("order", "xxxxx").calls("report", "sss");
    assert_eq!(cluster.requests("batch", 0, 5, Code::LimitReached).count(), 3);
    assert!(cluster.wait(DAY_S).text().starts_with("shop cannot serve order"));
}
