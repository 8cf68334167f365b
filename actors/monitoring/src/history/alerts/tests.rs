mod endings;
mod lockouts;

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
    // These give up at once on a tool whose speed is unknown.
    for _ in 0..6 {
        cluster.call(&series("read", "bot", CallRecordOutcome::Cancelled, ""), 800);
    }
    assert_eq!(cluster.wait(600).text(), "");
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
