#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::value::RawValue;
use tempfile::TempDir;
use troupe_blobs::testkit::service_with;
use troupe_cluster::pinned::Pinned;
use troupe_cluster::testkit::{Net, alone};
use troupe_outbound::UpstreamError;
use troupe_protocol::access::{KeyId, Principal, Role, ToolAnnotations};
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::{LongCallId, LongCallState};
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, SystemConfig, testkit};
use troupe_secrets::vault::{self, KeySource, VaultKey};
use troupe_store::replicated::testkit::{join, part};
use troupe_store::{BlobId, RecordBatch, WriteError};
use ulid::Ulid;

use super::presence::{LocalCalls, WaitingCaller};
use super::record::CallPresence;
use super::*;
use crate::{CallContext, CallSource};

const DAY: Duration = Duration::from_secs(24 * 3_600);

struct Bed {
    stored: ResultsHandle,
    system: System,
    upkeep: Option<ChildSpec>,
    _folder: TempDir,
}

impl Bed {
    async fn new(retention: Duration) -> Self {
        Self::on(alone(), retention).await
    }

    async fn on(cluster: ClusterHandle, retention: Duration) -> Self {
        Self::fetching(cluster, retention, |_, _| None).await
    }

    /// `answer` says which files other nodes return.
    async fn fetching(
        cluster: ClusterHandle,
        retention: Duration,
        answer: impl Fn(NodeId, &BlobId) -> Option<Bytes> + Send + Sync + 'static,
    ) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let system = System::new(SystemConfig::default());
        let key = VaultKey::open(&store, KeySource::File).await.unwrap();
        let (vault, _) = vault::actor(&system, ActorPath::new("node/vault"), &store, key, 1).unwrap();
        let settings = ResultsSettings {
            calls_per_caller_max: 2,
            retention,
        };
        let parts = ResultsDependencies {
            blobs: service_with(&store, cluster.clone(), answer),
            store,
            cluster,
            vault,
            policy: PolicyHandle::default(),
            settings,
        };
        let (stored, upkeep) = actor(&system, ActorPath::new("node/kept_results"), parts).unwrap();
        Self {
            stored,
            system,
            upkeep: Some(upkeep),
            _folder: folder,
        }
    }

    async fn begin(&self, key: u128, arguments: &str) -> Result<Waiter, UpstreamError> {
        self.begin_with(key, arguments, ToolAnnotations::UNKNOWN).await
    }

    async fn begin_with(
        &self,
        key: u128,
        arguments: &str,
        annotations: ToolAnnotations,
    ) -> Result<Waiter, UpstreamError> {
        let params =
            RawValue::from_string(format!(r#"{{"name":"export","arguments":{arguments}}}"#)).unwrap();
        let caller = principal(key);
        let server = ServerName::new("crm").unwrap();
        let request = CallContext::new(
            &CallSource::Mcp,
            &caller,
            &server,
            method::TOOLS_CALL,
            Some(&params),
        );
        let request = CallContext {
            annotations,
            ..request
        };
        self.stored.begin(&request, None, None).await
    }

    /// A call whose caller has left.
    async fn claimed(&self, arguments: &str) -> CallClaim {
        let id = self.begin(1, arguments).await.unwrap().id();
        self.stored.claim(id).await.unwrap()
    }

    /// An ended call whose record states this size of its result.
    async fn ended(&self, arguments: &str, bytes: u64) -> LongCallId {
        let run = self.claimed(arguments).await;
        run.end(&done()).await;
        let context = &self.stored.context;
        let key = run.id().to_string();
        let mut record = context.records.get(&key).unwrap().unwrap();
        record.bytes = Some(bytes);
        context.put(RecordBatch::default(), &key, &record).await.unwrap();
        run.id()
    }

    async fn reply(&self, id: LongCallId) -> Result<RawReply, UpstreamError> {
        self.stored
            .outcome(id, Deadline::within(DAY))
            .await
            .unwrap()
            .reply
    }
}

fn principal(key: u128) -> Principal {
    Principal::of_key(format!("key-{key}"), Role::User, KeyId::from_ulid(Ulid(key)))
}

fn done() -> LongCallOutcome {
    let result = RawValue::from_string(r#"{"content": []}"#.to_owned()).unwrap();
    LongCallOutcome {
        reply: Ok(RawReply::Result(result)),
        era: Era::Legacy,
    }
}

#[test]
fn messages_are_pinned() {
    Pinned::new("long_calls")
        .with::<Vec<LongCallId>>("inquiry")
        .with::<Vec<CallPresence>>("answer")
        .with::<String>("file_to_copy")
        .with::<bool>("is_copied")
        .with::<Vec<LongCallId>>("changed_calls")
        .with::<questions::QuestionsRequest>("question_inquiry")
        .with::<Vec<OpenQuestion>>("open_questions")
        .check();
}

#[tokio::test]
async fn an_equal_call_joins_until_the_result_is_delivered() {
    let bed = Bed::new(DAY).await;
    let run = bed.claimed(r#"{"a":1,"b":2}"#).await;
    let id = run.id();
    let equal = r#"{ "b":2, "a":1 }"#;
    assert_eq!(bed.begin(1, equal).await.unwrap().id(), id);
    assert!(bed.begin(2, equal).await.unwrap().is_original());
    assert!(bed.stored.get(id, Some(&principal(2))).await.is_err());
    run.start().await.unwrap();
    run.end(&done()).await;
    assert_eq!(bed.begin(1, equal).await.unwrap().id(), id);
    let reply = bed.reply(id).await;
    assert!(matches!(reply, Ok(RawReply::Result(result)) if result.get() == r#"{"content": []}"#));

    bed.stored.deliver(id);
    assert!(bed.begin(1, equal).await.unwrap().is_original());
    bed.stored.context.write_delivery(id).await;
    assert!(bed.stored.get(id, None).await.unwrap().is_delivered);
    assert!(bed.reply(id).await.is_ok());
}

#[tokio::test]
async fn a_result_is_out_of_date_after_a_few_minutes() {
    let bed = Bed::new(DAY).await;
    let id = bed.ended("{}", 1).await;
    let read = async || bed.begin_with(1, "{}", ToolAnnotations::READ).await.unwrap();
    assert_eq!(read().await.id(), id);
    assert_eq!(bed.begin(1, "{}").await.unwrap().outdated(), None);

    let long_ago = Timestamp::from_unix_ms(clock::now().unix_ms() - 4 * 60_000);
    let end_earlier = |call: &mut LongCallRecord| {
        call.end(LongCallState::Succeeded, long_ago, DAY);
        true
    };
    bed.stored.context.change(id, None, end_earlier).await.unwrap();
    let joined = bed.begin(1, "{}").await.unwrap();
    assert_eq!(joined.id(), id);
    assert_eq!(joined.outdated(), Some(OutdatedReason::ByAge));
    assert!(read().await.is_original());
}

#[tokio::test]
async fn a_change_concerns_only_sent_calls_of_its_caller_and_counts_without_a_majority() {
    let bed = Bed::new(DAY).await;
    let server = ServerName::new("crm").unwrap();
    let run = bed.claimed("{}").await;
    bed.stored.context.changes().refresh_open_calls();
    assert!(bed.stored.changes().open_calls(&server, &principal(1)).is_empty());

    run.start().await.unwrap();
    let other_server = ServerName::new("mail").unwrap();
    assert!(
        bed.stored
            .changes()
            .open_calls(&other_server, &principal(1))
            .is_empty()
    );
    assert!(bed.stored.changes().open_calls(&server, &principal(2)).is_empty());
    let open = bed.stored.changes().open_calls(&server, &principal(1));
    assert_eq!(open, [run.id()]);

    let stores = [bed.stored.context.store.clone()];
    let log = join(&stores);
    log.refuse(Some(|| WriteError::NoQuorum {
        reason: "no leader".to_owned(),
    }));
    bed.stored.changes().note_change(&open).await;
    log.refuse(None);
    assert!(bed.stored.changes().open_calls(&server, &principal(1)).is_empty());
    let joined = bed.begin(1, "{}").await.unwrap();
    part(&stores);
    assert_eq!(joined.outdated(), Some(OutdatedReason::ByChange));
}

#[tokio::test]
async fn calls_that_both_wait_stay_two_and_are_limited() {
    let bed = Bed::new(DAY).await;
    let first = bed.begin(1, "{}").await.unwrap();
    let second = bed.begin(1, "{}").await.unwrap();
    assert_ne!(first.id(), second.id());
    let refusal = bed.begin(1, r#"{"a":1}"#).await.unwrap_err();
    assert_eq!(refusal.code(), Code::TooManyLongCalls);
    assert_eq!(bed.stored.list(Some(&principal(1))).unwrap().len(), 2);
}

#[tokio::test]
async fn without_a_majority_no_error_says_that_the_tool_was_not_called() {
    let bed = Bed::new(DAY).await;
    let stores = [bed.stored.context.store.clone()];
    join(&stores).refuse(Some(|| WriteError::NoQuorum {
        reason: "no leader".to_owned(),
    }));
    let error = bed.begin(1, "{}").await.unwrap_err();
    part(&stores);
    assert_eq!(error.code(), Code::NoQuorum);
    assert!(!error.is_certainly_not_executed());
    assert!(error.to_string().contains("may still be running"), "{error}");
}

#[tokio::test]
async fn a_lost_run_is_unknown_only_if_it_was_sent() {
    let bed = Bed::new(DAY).await;
    let sent = bed.claimed("1").await;
    let waiting = bed.claimed("2").await;
    sent.start().await.unwrap();
    let approval = ApprovalId::from_ulid(Ulid(1));
    waiting.wait_for_approval(approval, &"salary list").await.unwrap();
    let sent_id = sent.id();
    let waiting_id = waiting.id();
    bed.stored.context.settle().await.unwrap();
    assert!(bed.stored.get(sent_id, None).await.unwrap().is_claimed());

    drop((sent, waiting));
    bed.stored.context.settle().await.unwrap();
    let reply = bed.reply(sent_id).await;
    assert!(matches!(reply, Err(UpstreamError::OutcomeUnknown { .. })));
    assert!(bed.stored.claim(sent_id).await.is_err());
    let orphan = bed.stored.get(waiting_id, None).await.unwrap();
    assert!(!format!("{orphan:?}").contains("salary list"));
    assert_eq!(bed.stored.unseal::<String>(&orphan).unwrap(), "salary list");
    bed.stored.claim(waiting_id).await.unwrap();
}

#[tokio::test]
async fn a_cancelled_call_is_not_sent() {
    let bed = Bed::new(DAY).await;
    let run = bed.claimed("{}").await;
    assert!(bed.stored.cancel(run.id(), Some(&principal(2))).await.is_err());
    bed.stored.cancel(run.id(), None).await.unwrap();
    run.cancelled().await;
    assert!(run.start().await.is_err());
    run.end(&done()).await;
    let error = bed.reply(run.id()).await.unwrap_err();
    assert!(error.to_string().contains("did not receive"), "{error}");
}

#[tokio::test]
async fn only_a_call_without_a_runner_is_withdrawn() {
    let bed = Bed::new(DAY).await;
    let run = bed.claimed("1").await;
    run.start().await.unwrap();
    assert!(!bed.stored.withdraw(run.id()).await.unwrap());
    assert_eq!(bed.begin(1, "1").await.unwrap().id(), run.id());

    let unclaimed = bed.begin(1, "2").await.unwrap().id();
    assert!(bed.stored.withdraw(unclaimed).await.unwrap());
    assert!(bed.stored.claim(unclaimed).await.is_err());
    assert!(bed.begin(1, "2").await.unwrap().is_original());
}

#[tokio::test]
async fn a_file_stays_until_its_record_expires() {
    for (retention, stays) in [(DAY, true), (Duration::ZERO, false)] {
        let bed = Bed::new(retention).await;
        let run = bed.claimed("{}").await;
        run.end(&done()).await;
        let context = &bed.stored.context;
        let record = context.records.get(&run.id().to_string()).unwrap().unwrap();
        let blob: BlobId = record.blob.parse().unwrap();
        // The bed's system has actors that never start.
        let system = System::new(SystemConfig::default());
        let sweeper = context.blobs.child(&system, ActorPath::new("node/blobs"));
        let _root = testkit::start_and_wait(&system, vec![sweeper]).await.unwrap();
        bed.stored.sweep().await.unwrap();
        assert_eq!(context.store.blobs().contains(&blob).await, stays);
        assert_eq!(bed.stored.expired_remain_for().is_none(), stays);
        assert_eq!(bed.stored.get(run.id(), None).await.is_ok(), stays);
    }
}

#[tokio::test]
async fn delivered_results_make_room_and_refuse_no_call() {
    let bed = Bed::new(DAY).await;
    let context = &bed.stored.context;
    let mut ids = Vec::new();
    for arguments in ["1", "2", "3"] {
        let id = bed.ended(arguments, RESULT_BYTES_MAX / 2).await;
        context.write_delivery(id).await;
        ids.push(id);
    }
    assert_eq!(context.take_stock().surplus, ids[..1]);
    assert!(bed.begin(1, "4").await.unwrap().is_original());

    context.expire(ids[0]).await;
    let stock = context.take_stock();
    assert_eq!((stock.expired.len(), stock.surplus.len()), (1, 0));
    assert!(bed.reply(ids[1]).await.is_ok());
}

#[tokio::test]
async fn unread_results_stay_and_refuse_only_new_calls_of_their_caller() {
    let bed = Bed::new(DAY).await;
    let id = bed.ended("1", RESULT_BYTES_MAX / 2).await;
    assert!(bed.stored.context.take_stock().surplus.is_empty());
    let refusal = bed.begin(1, "2").await.unwrap_err();
    assert!(refusal.to_string().contains("unread results"), "{refusal}");
    assert_eq!(bed.begin(1, "1").await.unwrap().id(), id);
    bed.begin(2, "2").await.unwrap();

    bed.stored.context.write_delivery(id).await;
    bed.begin(1, "2").await.unwrap();
}

#[tokio::test]
async fn the_record_of_an_ended_call_starts_the_copy() {
    let of_runner = Bed::new(DAY).await;
    let key = of_runner.ended("{}", 1).await.to_string();
    let mut record = of_runner.stored.context.records.get(&key).unwrap().unwrap();
    let is_fetched = Arc::new(Notify::new());
    let fetched = Arc::clone(&is_fetched);
    let answer = move |_, _: &BlobId| {
        fetched.notify_one();
        None
    };
    let mut bed = Bed::fetching(alone(), DAY, answer).await;
    let children = vec![bed.upkeep.take().unwrap()];
    let _root = testkit::start(&bed.system, children).await.unwrap();

    let context = &bed.stored.context;
    record.node = node(77);
    record.copy = Some(context.cluster.node_id());
    context.put(RecordBatch::default(), &key, &record).await.unwrap();
    // The next search of all records is a minute away.
    let fetching = tokio::time::timeout(Duration::from_secs(30), is_fetched.notified());
    fetching.await.unwrap();
}

#[tokio::test]
async fn a_result_is_on_three_nodes_before_its_call_ends() {
    let net = Net::new(5, 5);
    let mut beds = Vec::new();
    for number in 0..5 {
        beds.push(Bed::on(net.node(number), DAY).await);
    }
    let runner = &beds[0].stored.context;
    let holders = async |id: LongCallId| {
        let record = runner.records.get(&id.to_string()).unwrap().unwrap();
        let blob: BlobId = record.blob.parse().unwrap();
        let has_file = |bed: &&Bed| bed.stored.context.blobs.has(&blob);
        beds.iter().filter(has_file).count()
    };
    net.kill(1);
    // Each result has its own order of the nodes.
    for arguments in ["1", "2", "3", "4", "5", "6"] {
        assert_eq!(holders(beds[0].ended(arguments, 1).await).await, 3);
    }

    (2..5).for_each(|number| net.kill(number));
    let id = beds[0].ended("7", 1).await;
    assert_eq!(holders(id).await, 1);
    assert!(beds[0].reply(id).await.is_ok());
    assert!(runner.here.lock().ending.is_empty());
}

#[tokio::test]
async fn a_result_is_lost_only_when_all_members_lack_it() {
    let net = Net::new(2, 2);
    let beds = [Bed::on(net.node(0), DAY).await, Bed::on(net.node(1), DAY).await];
    let id = beds[0].ended("{}", 1).await;
    let record = beds[0]
        .stored
        .context
        .records
        .get(&id.to_string())
        .unwrap()
        .unwrap();
    for bed in &beds {
        std::fs::remove_file(bed.stored.context.blobs.path(&record.blob.parse().unwrap())).unwrap();
    }
    let lost = beds[0].reply(id).await.unwrap_err();
    assert!(lost.to_string().contains("its result is lost"), "{lost}");

    net.kill(1);
    let outcome = beds[0].stored.outcome(id, Deadline::within(DAY)).await;
    assert!(matches!(outcome, Err(ResultsError::ResultUnreachable(_))));
}

fn node(number: usize) -> NodeId {
    NodeId::from_ulid(Ulid(number as u128))
}

/// Equal calls at three nodes.
#[derive(Default)]
struct Model {
    calls: Vec<LongCallRecord>,
    nodes: [LocalCalls; 3],
    sent: BTreeSet<LongCallId>,
    delivered: BTreeSet<LongCallId>,
    /// Runs that have sent their request, by node.
    started: BTreeSet<(usize, LongCallId)>,
}

impl Model {
    fn begin(&mut self, at: usize) {
        let lets_join = |call: &&LongCallRecord| {
            let answers = self.nodes.iter().flat_map(|here| here.presences(&[call.id]));
            !call.is_delivered
                && answers
                    .fold(CallPresence::default(), CallPresence::and)
                    .lets_join()
        };
        if let Some(call) = self.calls.iter().find(lets_join).map(|call| call.id) {
            assert!(!self.delivered.contains(&call), "a delivered result is joined");
            self.nodes[at]
                .callers
                .push(WaitingCaller { call, original: None });
            return;
        }
        let id = LongCallId::from_ulid(Ulid(self.calls.len() as u128));
        self.nodes[at].callers.push(WaitingCaller {
            call: id,
            original: Some(String::new()),
        });
        self.calls.push(LongCallRecord {
            id,
            server: ServerName::new("crm").unwrap(),
            server_registered_at: None,
            tool: "export".to_owned(),
            digest: String::new(),
            caller: "ada".to_owned(),
            confined_key: None,
            entry: node(at),
            runner: None,
            began_at: Timestamp::default(),
            expires_at: Timestamp::default(),
            stage: LongCallStage::Pending,
            is_delivered: false,
            precedes_change: false,
        });
    }

    fn step(&mut self, rng: &mut fastrand::Rng) {
        let at = rng.usize(..3);
        let time = Timestamp::default();
        if self.calls.is_empty() || rng.u8(..8) == 0 {
            return self.begin(at);
        }
        let number = rng.usize(self.calls.len().saturating_sub(2)..self.calls.len());
        let call = &mut self.calls[number];
        let here = &mut self.nodes[at];
        let id = call.id;
        let has_run = here.runs.contains_key(&call.id);
        match rng.u8(..12) {
            0 | 1 => here.callers.retain(|caller| caller.call != id),
            2 | 3 if !has_run && call.claim(node(at)) => {
                here.runs.insert(id, None);
            }
            4 | 5
                if has_run
                    && !self.started.contains(&(at, id))
                    && call.advance(node(at), LongCallStage::Running) =>
            {
                self.started.insert((at, id));
                assert!(self.sent.insert(id), "a call is sent twice");
            }
            6 if has_run && call.is_run_by(node(at)) => call.end(LongCallState::Succeeded, time, DAY),
            // The node may only be cut off, and then keeps its run.
            7 => {
                call.lose(node(at), time, DAY);
            }
            8 if call.has_ended() => {
                here.delivered.insert(id);
                self.delivered.insert(id);
            }
            9 if here.delivered.remove(&id) => {
                call.deliver(time);
            }
            // The node restarts. A delivery that it has not written counts as not received.
            10 => {
                for lost in std::mem::take(here).delivered {
                    self.delivered.remove(&lost);
                }
                self.started.retain(|(of, _)| *of != at);
            }
            _ => {}
        }
    }
}

#[test]
fn in_any_order_a_call_is_sent_once_and_no_delivered_result_is_joined() {
    let mut sent = 0;
    for seed in 0..200 {
        let mut model = Model::default();
        let mut rng = fastrand::Rng::with_seed(seed);
        for _ in 0..400 {
            model.step(&mut rng);
        }
        for call in &model.calls {
            let says_not_sent =
                call.is_pending() || matches!(call.stage, LongCallStage::Ended { was_sent: false, .. });
            assert!(!(says_not_sent && model.sent.contains(&call.id)), "seed {seed}");
        }
        sent += model.sent.len();
    }
    assert!(sent > 50, "only {sent} calls were sent");
}
