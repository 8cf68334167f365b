mod endings;

use tempfile::TempDir;
use troupe_cluster::pinned::Pinned;
use troupe_policy::{CallCause, CallOutcome, CallSource, InterruptedCalls};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;

use super::counting::{HOUR_S, ROWS_PER_DETAIL};
use super::*;

const NOW_S: i64 = 1_800_000_000;

fn call(tool: &str, client: &str, duration_ms: u64, error: Option<&str>) -> FinishedCall {
    FinishedCall {
        source: CallSource::Mcp,
        principal: client.into(),
        user: None,
        server: ServerName::new("shop").unwrap(),
        method: "tools/call",
        name: Some(tool.into()),
        params: None,
        rule: None,
        decided_by: None,
        approved_by: None,
        guards: Vec::new(),
        cause: CallCause {
            message: error.map(str::to_owned),
            ..CallCause::default()
        },
        interrupted_by: None,
        correlation_id: None,
        began_at: Timestamp::default(),
        duration: Duration::from_millis(duration_ms),
        outcome: error.map_or(CallOutcome::Succeeded, |_| CallOutcome::ServerError),
    }
}

struct Node {
    database: HistoryDatabase,
    own: OwnSteps,
    folder: TempDir,
}

impl Node {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self {
            database: HistoryDatabase::new(folder.path()),
            own: OwnSteps::new(NodeId::from_ulid(ulid::Ulid(1))),
            folder,
        }
    }

    fn restart(&mut self) {
        self.database = HistoryDatabase::new(self.folder.path());
        self.own = Self::new().own;
    }

    fn count(&mut self, at_s: i64, calls: impl IntoIterator<Item = FinishedCall>) -> Vec<HistoryRow> {
        let mut counts = Counts::default();
        calls.into_iter().for_each(|call| counts.count(&call));
        let rows = self.own.add(&counts, at_s);
        self.database.put(&rows).unwrap();
        rows
    }

    fn report(&mut self, period_s: i64, shows_messages: bool) -> CallHistory {
        let period = ReportPeriod::between(NOW_S - period_s, NOW_S + 1, NOW_S);
        let mut report = Report::new(period, shows_messages);
        self.database
            .scan(period, &CallHistoryQuery::default(), |row| report.add(&row))
            .unwrap();
        report.finish(Timestamp::from_unix_ms(NOW_S * 1_000))
    }
}

fn fetch(nodes: &mut [Node], to: usize, from: usize) {
    let known = nodes[to].database.versions().unwrap();
    let (rows, has_more) = nodes[from].database.later_than(&known).unwrap();
    nodes[to].database.put(&rows).unwrap();
    if has_more {
        fetch(nodes, to, from);
    }
}

#[test]
fn all_nodes_count_each_call_once_in_any_order_of_restarts_and_exchanges() {
    let mut random = fastrand::Rng::with_seed(41);
    let mut nodes = [(); 3].map(|()| Node::new());
    let mut made = 0;
    for at_s in NOW_S - 200..NOW_S {
        let node = random.usize(..3);
        let calls = random.u64(..40);
        match random.u8(..10) {
            0 => nodes[node].restart(),
            1..4 => fetch(&mut nodes, node, random.usize(..3)),
            _ => {
                made += calls;
                nodes[node].count(
                    at_s,
                    (0..calls).map(|client| call("order", &client.to_string(), client, None)),
                );
            }
        }
    }
    for (to, from) in [(1, 0), (2, 1), (1, 2)] {
        fetch(&mut nodes, to, from);
    }
    // A node with a damaged file gets everything back, its own calls too.
    nodes[0].restart();
    std::fs::write(nodes[0].folder.path().join("history/calls.sqlite"), [7; 9_000]).unwrap();
    assert!(nodes[0].database.versions().is_err());
    fetch(&mut nodes, 0, 1);
    for period_s in [900, 2 * HOUR_S, RETENTION_S] {
        let [first, second, third] = nodes.each_mut().map(|node| node.report(period_s, true));
        assert_eq!(first.total.calls, made);
        assert!(first == second && first == third);
    }
}

#[test]
fn a_node_that_has_all_steps_still_gets_the_trails() {
    let mut node = Node::new();
    let mut counts = Counts::default();
    let steps = node.count(NOW_S, [call("order", "bot", 5, None)]);
    counts.count(&call("order", "bot", 5, None));
    let recent_by_subject = OwnRecentCalls::new(steps[0].node).add(counts.latest(), NOW_S);
    node.database.put(&recent_by_subject).unwrap();

    let known = OriginVersions::from([(steps[0].origin, i64::MAX)]);
    assert_eq!(
        node.database.later_than(&known).unwrap(),
        (recent_by_subject, false)
    );
}

#[test]
fn old_calls_stay_in_longer_steps_for_seven_days() {
    let mut node = Node::new();
    for age_hours in [200, 100, 5, 0] {
        node.count(NOW_S - age_hours * HOUR_S, [call("order", "bot", 700, None)]);
    }
    node.database.prune(NOW_S).unwrap();
    for (period_s, expected) in [
        (HOUR_S, (10, 1)),
        (24 * HOUR_S, (300, 2)),
        (2 * RETENTION_S, (3_600, 3)),
    ] {
        let report = node.report(period_s, true);
        assert_eq!((report.step_s, report.total.calls), expected);
        assert!((665.0..735.0).contains(&report.total.p95_ms.unwrap()));
    }
}

#[test]
fn many_names_cost_detail_but_no_call_and_no_failure() {
    let mut node = Node::new();
    let answered = (0..5_000).map(|number| call(&number.to_string(), &number.to_string(), 1, None));
    let rows = node.count(
        NOW_S,
        answered.chain([call("order", "bot", 1, Some("disk full"))]),
    );
    assert!(rows.len() < 3 * 4 * ROWS_PER_DETAIL, "{}", rows.len());
    let report = node.report(60, true);
    assert_eq!(
        (&*report.servers[0].name, report.servers[0].totals.calls),
        ("shop", 5_001)
    );
    assert_eq!(
        [&report.clients[0].name, &report.errors[0].name],
        ["bot", "disk full"]
    );
    assert_eq!(
        node.report(60, false).errors[0].name,
        "the tool reported an error"
    );
}

#[test]
fn trails_reach_other_nodes_and_add_nothing_to_the_totals() {
    let mut nodes = [(); 2].map(|()| Node::new());
    let mut counts = Counts::default();
    counts.count(&call("order", "bot", 7, Some("disk full")));
    let rows = OwnRecentCalls::new(NodeId::from_ulid(ulid::Ulid(1))).add(counts.latest(), NOW_S);
    nodes[0].database.put(&rows).unwrap();
    fetch(&mut nodes, 1, 0);
    assert_eq!(
        nodes[1].database.later_than(&OriginVersions::new()).unwrap().0,
        rows
    );
    assert_eq!(
        (rows.len(), nodes[1].report(RETENTION_S, true).total.calls),
        (2, 0)
    );
    nodes[1]
        .database
        .prune(NOW_S + RETENTION_S + 24 * HOUR_S)
        .unwrap();
    assert!(nodes[1].database.versions().unwrap().is_empty());
}

#[test]
fn the_history_begins_with_its_shortest_step() {
    let mut node = Node::new();
    assert_eq!(node.database.first_step_s(10), Ok(None));
    node.count(NOW_S + 725, [call("order", "bot", 1, None)]);
    assert_eq!(node.database.first_step_s(10), Ok(Some(NOW_S + 720)));
    assert_eq!(node.database.first_step_s(300), Ok(Some(NOW_S + 600)));
    node.database.prune(NOW_S + 2 * HOUR_S).unwrap();
    assert_eq!(node.database.first_step_s(10), Ok(Some(NOW_S + 600)));
}

#[test]
fn messages_are_pinned() {
    let pinned = Pinned::new("console")
        .with::<OriginVersions>("versions")
        .with::<(Vec<HistoryRow>, bool)>("rows");
    pinned.with::<InterruptedCalls>("interrupted_calls").check();
}
