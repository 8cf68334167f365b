//! Call records over several nodes in one process.
#![allow(clippy::unwrap_used)]

use tempfile::TempDir;
use troupe_cluster::testkit::Net;
use troupe_protocol::call_record::{CallRecord, CallRecordOutcome};
use troupe_protocol::error::Code;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Root, SystemConfig, testkit};

use super::*;
use crate::{CallOutcome, CallSource};

struct Bed {
    net: Net,
    nodes: Vec<(CallRecordsHandle, Option<Root>)>,
    folders: Vec<TempDir>,
}

impl Bed {
    async fn new(nodes: usize) -> Self {
        let mut bed = Self {
            net: Net::new(nodes, nodes),
            nodes: Vec::new(),
            folders: (0..nodes).map(|_| tempfile::tempdir().unwrap()).collect(),
        };
        for number in 0..nodes {
            let node = bed.start(number, Generation(1)).await;
            bed.nodes.push(node);
        }
        bed
    }

    async fn start(&self, number: usize, generation: Generation) -> (CallRecordsHandle, Option<Root>) {
        let system = System::new(SystemConfig::default());
        let settings = CallRecordSettings {
            arguments: ArgumentPolicy::Full,
            retention: Retention {
                bytes_max: 100_000_000,
                age_max: Duration::from_secs(3_600),
            },
        };
        let (handle, child) = actor(
            &system,
            ActorPath::new("node/call_records"),
            self.folders[number].path(),
            settings,
            HashKey::derive(&[1; 32]),
            self.net.node(number),
            generation,
        )
        .unwrap();
        let root = testkit::start(&system, vec![child]).await.unwrap();
        (handle, Some(root))
    }

    fn record(&self, number: usize, who: &str, tool: &str, outcome: CallOutcome) {
        let params =
            RawValue::from_string(r#"{"arguments":{"id":7,"password":"hunter2"}}"#.to_owned()).unwrap();
        let records = &self.nodes[number].0;
        records.record(FinishedCall {
            params: records.keep_params(&params),
            ..call(who, tool, outcome)
        });
    }

    async fn find(&self, number: usize, query: CallRecordQuery) -> Vec<CallRecord> {
        self.nodes[number].0.find(&query).await.unwrap().items
    }

    /// Waits until every record has a copy.
    async fn copied(&self) {
        for (records, _) in &self.nodes {
            records.context.write().await;
            // An attempt times out if the other node's disk is slow. The actor repeats it too.
            let deadline = testkit::soon();
            while !records.context.copy().await {
                assert!(!deadline.remaining().is_zero(), "no node keeps a copy");
                tokio::task::yield_now().await;
            }
        }
    }

    async fn end(self) {
        for (_, root) in self.nodes {
            if let Some(root) = root {
                let _ = root.shutdown().await;
            }
        }
    }
}

fn call(who: &str, name: &str, outcome: CallOutcome) -> FinishedCall {
    FinishedCall {
        source: CallSource::Mcp,
        principal: who.into(),
        user: None,
        server: ServerName::new("shop").unwrap(),
        method: "tools/call",
        name: Some(name.into()),
        params: None,
        rule: None,
        decided_by: None,
        approved_by: None,
        guards: Vec::new(),
        cause: crate::CallCause::default(),
        interrupted_by: None,
        correlation_id: None,
        began_at: clock::now(),
        duration: Duration::from_micros(1_500),
        outcome,
    }
}

fn query(change: impl FnOnce(&mut CallRecordQuery)) -> CallRecordQuery {
    let mut query = CallRecordQuery::default();
    change(&mut query);
    query
}

#[tokio::test]
async fn the_calls_of_a_namesake_do_not_use_up_a_page() {
    let bed = Bed::new(2).await;
    bed.nodes[1].0.record(FinishedCall {
        user: Some("ana".into()),
        ..call("laptop", "order", CallOutcome::Succeeded)
    });
    bed.record(1, "ana", "order", CallOutcome::Succeeded);
    for (caller, principal) in [("user:ana", "laptop"), ("key:lap*", "laptop"), ("key:ana", "ana")] {
        let wanted = query(|query| (query.caller, query.limit) = (Some(caller.into()), Some(1)));
        assert_eq!(bed.find(1, wanted).await[0].principal, principal, "{caller}");
    }
    bed.end().await;
}

#[tokio::test]
async fn every_node_finds_the_calls_of_all_by_what_was_asked_for() {
    let bed = Bed::new(3).await;
    bed.record(0, "ana", "order", CallOutcome::Succeeded);
    bed.record(1, "bob", "delete_order", CallOutcome::Refused(Code::AccessDenied));
    bed.record(
        2,
        "ana",
        "delete_order",
        CallOutcome::Failed(Code::UpstreamTimeout),
    );
    for number in 0..3 {
        assert_eq!(bed.find(number, CallRecordQuery::default()).await.len(), 3);
    }
    let found = bed
        .find(0, query(|query| query.caller = Some("ana".into())))
        .await;
    assert_eq!(found.len(), 2);
    for tool in [
        "delete_order",
        "shop__delete_order",
        "delete_*",
        "*__delete_*",
        "shop__del*der",
    ] {
        let found = bed.find(0, query(|query| query.tool = Some(tool.into()))).await;
        assert_eq!(found.len(), 2, "{tool}");
    }
    let found = bed.find(0, query(|query| query.caller = Some("a*".into()))).await;
    assert_eq!(found.len(), 2);
    for other in ["delete", "crm__*", "*_orders"] {
        let found = bed.find(0, query(|query| query.tool = Some(other.into()))).await;
        assert!(found.is_empty(), "{other}");
    }
    let refused = query(|query| query.outcome = Some(CallRecordOutcome::Refused));
    let refused = bed.find(2, refused).await;
    let [record] = refused.as_slice() else {
        panic!("{refused:?}");
    };
    assert_eq!(
        (record.principal.as_str(), record.code.as_deref()),
        ("bob", Some("T4012"))
    );
    assert_eq!((record.via.as_deref(), record.duration_us), (Some("mcp"), 1_500));
    assert_eq!(record.node, bed.net.node(1).node_id());
    let masked = serde_json::json!({ "id": 7, "password": "[masked]" });
    assert_eq!(record.arguments, Some(masked));
    let now = clock::unix_ms();
    let later = query(|query| query.since = Some(Timestamp::from_unix_ms(now + 60_000)));
    assert!(bed.find(0, later).await.is_empty());
    let too_many = query(|query| query.limit = Some(501));
    assert!(bed.nodes[0].0.find(&too_many).await.is_err());
    bed.end().await;
}

#[tokio::test]
async fn the_records_of_a_lost_node_are_found_on_another() {
    let mut bed = Bed::new(3).await;
    for number in 0..30 {
        bed.record(
            number % 3,
            "ana",
            &format!("tool-{number}"),
            CallOutcome::Succeeded,
        );
    }
    bed.copied().await;
    bed.net.kill(1);
    let root = bed.nodes[1].1.take().unwrap();
    let _ = root.shutdown().await;
    bed.net.up(&[0, 2]).await;
    let page = bed.nodes[0].0.find(&CallRecordQuery::default()).await.unwrap();
    assert_eq!(page.items.len(), 30, "each once");
    assert_eq!(page.unanswered, [bed.net.node(1).node_id()]);
    bed.end().await;
}

#[tokio::test]
async fn a_leaving_node_hands_over_the_records_that_only_it_has() {
    let bed = Bed::new(2).await;
    for number in 0..700 {
        bed.record(0, "ana", &format!("tool-{number}"), CallOutcome::Succeeded);
    }
    bed.copied().await;
    let leaving = bed.net.node(0).node_id();
    let copies = bed.folders[1]
        .path()
        .join("call_records")
        .join(leaving.to_string());
    std::fs::remove_dir_all(copies).unwrap();
    let staying = &bed.nodes[1].0;
    let nodes = [bed.net.node(1).node_id()].into();
    assert_eq!(staying.copy_history_of(leaving, &nodes).await.unwrap(), 700);
    assert_eq!(staying.copy_history_of(leaving, &nodes).await.unwrap(), 0);
    bed.net.kill(0);
    let mut seen = Vec::new();
    let mut wanted = query(|query| query.limit = Some(500));
    loop {
        let page = staying.find(&wanted).await.unwrap();
        seen.extend(page.items);
        let Some(cursor) = page.next_cursor else { break };
        wanted.cursor = Some(cursor);
    }
    assert!(seen.is_sorted_by(|one, next| one.id > next.id));
    assert_eq!(seen.len(), 700);
    bed.end().await;
}

#[tokio::test]
async fn a_cancelled_search_leaves_no_record_without_a_copy() {
    let bed = Bed::new(2).await;
    bed.record(0, "ana", "order", CallOutcome::Succeeded);
    let context = &bed.nodes[0].0.context;
    let _ = tokio::time::timeout(Duration::ZERO, context.write()).await;
    bed.copied().await;
    bed.net.kill(0);
    assert_eq!(bed.find(1, CallRecordQuery::default()).await.len(), 1);
    bed.end().await;
}

#[tokio::test]
async fn another_node_stores_what_a_node_cannot_write() {
    let bed = Bed::new(2).await;
    bed.copied().await;
    // A file where the folder should be.
    let folder = bed.folders[0].path().join("call_records");
    std::fs::remove_dir_all(&folder).unwrap();
    std::fs::write(folder, "").unwrap();
    bed.record(0, "ana", "order", CallOutcome::Succeeded);
    bed.copied().await;
    assert_eq!(bed.find(0, CallRecordQuery::default()).await.len(), 1);
    assert_eq!(bed.nodes[0].0.lost(), 0);
    bed.end().await;
}

#[tokio::test]
async fn addresses_of_resources_are_recorded_without_secrets() {
    let bed = Bed::new(1).await;
    bed.nodes[0].0.record(FinishedCall {
        method: "resources/read",
        ..call(
            "ana",
            "https://ana:hunter2@shop/orders?id=7&sig=abc",
            CallOutcome::Succeeded,
        )
    });
    let found = bed.find(0, CallRecordQuery::default()).await;
    let names: Vec<_> = found.iter().filter_map(|record| record.name.as_deref()).collect();
    assert_eq!(names, ["https://[masked]@shop/orders?id=7&sig=[masked]"]);
    bed.end().await;
}

#[tokio::test]
async fn pages_follow_each_other_without_gap_or_repetition() {
    let bed = Bed::new(2).await;
    for number in 0..500 {
        bed.record(
            number % 2,
            "ana",
            &format!("tool-{number}"),
            CallOutcome::Succeeded,
        );
        if number % 100 == 0 {
            bed.copied().await;
        }
    }
    let mut seen = Vec::new();
    let mut wanted = query(|query| query.limit = Some(70));
    loop {
        let page = bed.nodes[0].0.find(&wanted).await.unwrap();
        seen.extend(page.items);
        let Some(cursor) = page.next_cursor else { break };
        wanted.cursor = Some(cursor);
    }
    assert!(seen.is_sorted_by(|one, next| one.id > next.id));
    assert_eq!(seen.len(), 500);
    bed.end().await;
}

#[tokio::test]
async fn records_outlive_a_restart_and_what_waits_is_written_at_the_end() {
    let mut bed = Bed::new(1).await;
    bed.record(0, "ana", "order", CallOutcome::Succeeded);
    let (_, root) = bed.nodes.remove(0);
    let _ = root.unwrap().shutdown().await;
    let node = bed.start(0, Generation(2)).await;
    bed.nodes.push(node);
    bed.record(0, "ana", "order", CallOutcome::Abandoned);
    let outcomes: Vec<_> = bed.find(0, CallRecordQuery::default()).await;
    let outcomes: Vec<_> = outcomes.into_iter().map(|record| record.outcome).collect();
    assert_eq!(
        outcomes,
        [CallRecordOutcome::Cancelled, CallRecordOutcome::Answered]
    );
    bed.end().await;
}

/// The outcomes of all records that a node finds.
async fn outcomes(bed: &Bed, number: usize) -> Vec<CallRecordOutcome> {
    let found = bed.find(number, CallRecordQuery::default()).await;
    found.into_iter().map(|record| record.outcome).collect()
}

#[tokio::test]
async fn the_note_of_a_long_call_is_a_record_only_when_its_node_has_failed() {
    let mut bed = Bed::new(3).await;
    let records = bed.nodes[0].0.clone();
    let order = call("ana", "order", CallOutcome::Succeeded);
    let ids = [(); 2].map(|()| records.begin(&order).unwrap());
    for id in ids {
        records.note_long_call(id).await;
    }
    assert!(outcomes(&bed, 1).await.is_empty());
    records.end(ids[0], order);
    bed.copied().await;
    bed.net.kill(0);
    let _ = bed.nodes[0].1.take().unwrap().shutdown().await;
    bed.net.up(&[1, 2]).await;
    for number in [1, 2] {
        let expected = [CallRecordOutcome::Answered, CallRecordOutcome::Lost];
        assert_eq!(outcomes(&bed, number).await, expected);
    }
    bed.end().await;
}

#[tokio::test]
async fn a_call_that_another_node_records_for_a_failed_one_has_one_record() {
    let mut bed = Bed::new(3).await;
    let failed = bed.net.node(0).node_id();
    let traced = |name: &str, trace: u128| FinishedCall {
        correlation_id: Some(CorrelationId(trace)),
        ..call("ana", name, CallOutcome::Failed(Code::NodeUnreachable))
    };
    bed.nodes[0].0.begin(&traced("forwarded", 1)).unwrap();
    bed.nodes[0].0.begin(&traced("direct", 2)).unwrap();
    // The second write notes them.
    bed.copied().await;
    bed.copied().await;
    bed.net.kill(0);
    let _ = bed.nodes[0].1.take().unwrap().shutdown().await;
    bed.net.up(&[1, 2]).await;
    bed.nodes[1].0.record(FinishedCall {
        interrupted_by: Some(failed),
        ..traced("forwarded", 1)
    });
    let found = bed.find(2, CallRecordQuery::default()).await;
    let mut codes: Vec<_> = found.iter().filter_map(|record| record.code.as_deref()).collect();
    codes.sort_unstable();
    assert_eq!(codes, ["T3021", "T8004"]);
    let unknown = bed.nodes[2].0.unknown_calls(failed, Generation(1)).await.unwrap();
    assert_eq!((unknown.calls, unknown.is_certain), (1, true));
    bed.end().await;
}
