//! Long calls on one node.

use std::time::Duration;

use serde_json::json;
use troupe_cluster::testkit::alone;
use troupe_outbound::{StillRunning, UpstreamError};
use troupe_policy::approvals::{ApprovalsHandle, Approver};
use troupe_policy::audit::{self, AuditSettings};
use troupe_policy::stored_results;
use troupe_policy::stored_results::ResultsSettings;
use troupe_policy::{CallContext, CallSource, Policy, PolicyHandle, PolicyRecords, guards};
use troupe_protocol::access::{AccessRule, NewAccessRule, Principal, Role, RuleCaller, RuleEffect, RuleId};
use troupe_protocol::call_approval::{ApprovalId, CallApprovalDecision};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::{CallProgress, LongCallId, LongCallState};
use troupe_protocol::mcp::method;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{ActorPath, Deadline};
use troupe_secrets::vault::{self, KeySource, VaultKey};
use troupe_store::Store;
use troupe_store::replicated::testkit::{join, part};
use ulid::Ulid;

use super::bed::{Bed, LEGACY, name, raw, soon, text};
use crate::upstream::*;

/// A node whose server `shell` has `answer_within`.
struct LongBed {
    bed: Bed,
    policy: PolicyHandle,
    approvals: ApprovalsHandle,
    store: Store,
    _folder: tempfile::TempDir,
}

impl Drop for LongBed {
    fn drop(&mut self) {
        part(std::slice::from_ref(&self.store));
    }
}

fn admin(name: &str) -> Principal {
    Principal {
        name: name.to_owned(),
        role: Role::Admin,
        ..Principal::anonymous()
    }
}

impl LongBed {
    async fn new() -> Self {
        let bed = Bed::new().await;
        bed.register_script("shell", LEGACY);
        *bed.book.answer_within.lock() = Some(Duration::from_millis(20));
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        join(std::slice::from_ref(&store));
        let system = &bed.system;
        let policy = PolicyHandle::default();
        let settings = AuditSettings::default();
        let (audit, _) =
            audit::actor(system, ActorPath::new("node/audit"), &store, alone(), settings).unwrap();
        let key = VaultKey::open(&store, KeySource::File).await.unwrap();
        let (vault, _) = vault::actor(system, ActorPath::new("node/vault"), &store, key, usize::MAX).unwrap();
        let settings = ResultsSettings {
            calls_per_caller_max: 8,
            retention: Duration::from_secs(600),
        };
        let path = ActorPath::new("node/kept_results");
        let cluster = alone();
        let parts = stored_results::ResultsDependencies {
            store: store.clone(),
            blobs: troupe_blobs::testkit::service(&store, cluster.clone()),
            cluster,
            vault: vault.clone(),
            policy: policy.clone(),
            settings,
        };
        let (results, _) = stored_results::actor(system, path, parts).unwrap();
        let (guards, _) =
            guards::actor(system, ActorPath::new("node/guards"), &store, vault, results).unwrap();
        let approvals = ApprovalsHandle::new(&store, policy.clone(), audit, guards.clone(), |_| false);
        let gate = bed.upstreams.gate();
        gate.follow(policy.clone());
        gate.approve_with(approvals.clone());
        gate.guard_with(guards);
        Self {
            bed,
            policy,
            approvals,
            store,
            _folder: folder,
        }
    }

    fn set_rule(&self, effect: RuleEffect) {
        let rule = AccessRule {
            opens_virtual_servers: Vec::new(),
            id: RuleId::from_ulid(Ulid::generate()),
            definition: NewAccessRule::new(effect, vec![RuleCaller::Everyone], vec!["shell".to_owned()]),
            created_at: Timestamp::from_unix_ms(0),
            created_by: "grace".to_owned(),
            is_of_owner: false,
        };
        self.policy.publish(Policy::new(PolicyRecords {
            rules: vec![rule],
            ..PolicyRecords::default()
        }));
    }

    async fn request(&self, tool: &str, options: CallOptions) -> Result<RawReply, UpstreamError> {
        let upstream = self.bed.upstreams.get(&name("shell"), soon()).await?;
        let params = raw(json!({ "name": tool, "arguments": {} }));
        upstream.request(method::TOOLS_CALL, params, options).await
    }

    /// Waits for the end.
    async fn call(&self, tool: &str) -> Result<RawReply, UpstreamError> {
        self.request(tool, CallOptions::on_behalf_of(admin("ada"), soon()))
            .await
    }

    async fn running(&self, tool: &str, answers_at_once: bool) -> StillRunning {
        let options = CallOptions {
            answers_early: true,
            answers_at_once,
            ..CallOptions::on_behalf_of(admin("ada"), soon())
        };
        match self.request(tool, options).await {
            Err(UpstreamError::StillRunning(call)) => *call,
            other => panic!("{other:?}"),
        }
    }

    async fn approve(&self, approval: Option<ApprovalId>) {
        let decision = CallApprovalDecision {
            approved: true,
            reason: None,
        };
        let grace = admin("grace");
        let decided = self.approvals.decide(approval.unwrap(), &decision, by(&grace));
        decided.await.unwrap();
    }

    /// `None` if the call has not ended by the deadline.
    async fn reply(&self, id: LongCallId, deadline: Deadline) -> Option<Result<RawReply, UpstreamError>> {
        let ada = admin("ada");
        let (_, outcome) = self.bed.upstreams.long_call(id, &ada, deadline).await.unwrap();
        outcome.map(|outcome| outcome.reply)
    }

    fn calls_at_server(&self) -> usize {
        self.bed.log().matches("tools/call").count()
    }
}

fn by(principal: &Principal) -> Approver<'_> {
    Approver {
        principal,
        in_browser: false,
    }
}

#[tokio::test]
async fn equal_calls_join_until_the_result_is_delivered() {
    let long = LongBed::new().await;
    let first = long.running("wait", false).await;
    assert_eq!(long.running("wait", false).await.id, first.id);
    long.bed.logged("tools/call").await;
    let mut listed = long.bed.upstreams.calls();
    listed.retain(|call| call.method == method::TOOLS_CALL);
    assert_eq!(
        listed.iter().map(|call| call.long_call).collect::<Vec<_>>(),
        [Some(first.id)]
    );

    std::fs::write(long.bed.folder.path().join("log.go"), "").unwrap();
    assert_eq!(text(&long.call("wait").await.unwrap()), "s3cr3t-t0k3n");
    assert_eq!(long.calls_at_server(), 1);
    long.call("wait").await.unwrap();
    assert_eq!(long.calls_at_server(), 2);
}

#[tokio::test]
async fn only_a_caller_with_the_right_reads_a_result() {
    let long = LongBed::new().await;
    let id = long.running("pid", true).await.id;
    let upstreams = &long.bed.upstreams;
    let (call, outcome) = upstreams.long_call(id, &admin("ada"), soon()).await.unwrap();
    assert_eq!(call.state, LongCallState::Succeeded);
    assert!(outcome.unwrap().reply.is_ok());
    let of_other = upstreams.long_call(id, &admin("bob"), soon()).await;
    assert_eq!(of_other.unwrap_err().code(), Code::LongCallNotFound);

    long.set_rule(RuleEffect::Deny);
    let denied = upstreams.long_call(id, &admin("ada"), soon()).await;
    assert_eq!(denied.unwrap_err().code(), Code::AccessDenied);
    assert_eq!(long.call("token").await.unwrap_err().code(), Code::AccessDenied);
    assert_eq!(long.calls_at_server(), 1);
}

#[tokio::test]
async fn only_a_caller_with_the_right_sees_progress() {
    let long = LongBed::new().await;
    let ada = admin("ada");
    let server = name("shell");
    let upstreams = &long.bed.upstreams;
    let params = raw(json!({ "name": "wait" }));
    // A run without a request, which the new rule would end.
    let request = CallContext::new(
        &CallSource::Mcp,
        &ada,
        &server,
        method::TOOLS_CALL,
        params.as_deref(),
    );
    let results = upstreams.gate().stored_results().unwrap();
    let id = results.begin(&request, None, None).await.unwrap().id();
    let run = results.claim(id).await.unwrap();
    run.progress(CallProgress {
        progress: 1.0,
        total: None,
        message: Some("reading salaries".to_owned()),
    });
    assert!(
        upstreams.long_calls(Some(&ada)).await.unwrap()[0]
            .progress
            .is_some()
    );
    long.set_rule(RuleEffect::Deny);
    assert!(
        upstreams.long_calls(Some(&ada)).await.unwrap()[0]
            .progress
            .is_none()
    );
}

#[tokio::test]
async fn the_outcome_is_unknown_after_a_timeout_or_the_end_of_the_process() {
    let long = LongBed::new().await;
    long.call("pid").await.unwrap();
    for (tool, timeout_ms) in [("hang", 200), ("exit", 60_000)] {
        let options = CallOptions {
            timeout: Some(Duration::from_millis(timeout_ms)),
            ..CallOptions::on_behalf_of(admin("ada"), soon())
        };
        let error = long.request(tool, options).await.unwrap_err();
        assert!(error.to_string().contains("the outcome is unknown"), "{error}");
    }
}

#[tokio::test]
async fn a_cancellation_reaches_the_server() {
    let long = LongBed::new().await;
    let id = long.running("hang", false).await.id;
    long.bed.logged("tools/call").await;
    long.bed.upstreams.cancel_long_call(id, None).await.unwrap();
    long.bed.logged("notifications/cancelled").await;
    assert_eq!(long.call("hang").await.unwrap_err().code(), Code::CallCancelled);
}

#[tokio::test]
async fn a_decision_ends_the_wait_for_approval_without_a_caller() {
    let long = LongBed::new().await;
    let grace = admin("grace");
    long.set_rule(RuleEffect::Ask);
    for (tool, approved, state) in [
        ("pid", true, LongCallState::Succeeded),
        ("token", false, LongCallState::Failed),
    ] {
        let waiting = long.running(tool, true).await;
        let decision = CallApprovalDecision {
            approved,
            reason: None,
        };
        long.approvals
            .decide(waiting.approval.unwrap(), &decision, by(&grace))
            .await
            .unwrap();
        let (call, _) = long
            .bed
            .upstreams
            .long_call(waiting.id, &admin("ada"), soon())
            .await
            .unwrap();
        assert_eq!((call.state, long.calls_at_server()), (state, 1));
    }
}

#[tokio::test]
async fn a_cancellation_withdraws_the_request_for_approval() {
    let long = LongBed::new().await;
    let ada = admin("ada");
    long.set_rule(RuleEffect::Ask);
    let id = long.running("pid", true).await.id;
    let upstreams = &long.bed.upstreams;
    let (call, _) = upstreams
        .long_call(id, &ada, Deadline::within(Duration::ZERO))
        .await
        .unwrap();
    assert_eq!(call.state, LongCallState::WaitingForApproval);
    upstreams.cancel_long_call(id, Some(&ada)).await.unwrap();
    assert!(long.approvals.list(by(&ada)).unwrap().is_empty());
    assert_eq!(long.calls_at_server(), 0);
}

#[tokio::test]
async fn a_result_says_that_it_is_of_an_earlier_call() {
    let long = LongBed::new().await;
    let id = long.running("pid", true).await.id;
    let results = long.bed.upstreams.gate().stored_results().unwrap();
    let call = results
        .wait(id, stored_results::LongCallRecord::has_ended)
        .await
        .unwrap();
    let notice = format!("which ended at {}", call.shown().ended_at.unwrap());
    let joined = format!("{:?}", long.call("pid").await.unwrap());
    assert!(joined.contains(&notice), "{joined}");
    let fresh = format!("{:?}", long.call("pid").await.unwrap());
    assert!(!fresh.contains("earlier call"), "{fresh}");
    assert_eq!(long.calls_at_server(), 2);
}

#[tokio::test]
async fn a_refusal_expires_when_its_caller_has_it() {
    let long = LongBed::new().await;
    let grace = admin("grace");
    long.set_rule(RuleEffect::Ask);
    let waiting = long.running("pid", true).await;
    let decision = CallApprovalDecision {
        approved: false,
        reason: None,
    };
    let decided = long
        .approvals
        .decide(waiting.approval.unwrap(), &decision, by(&grace));
    decided.await.unwrap();
    long.reply(waiting.id, soon()).await.unwrap().unwrap_err();

    assert_eq!(long.call("pid").await.unwrap_err().code(), Code::ApprovalRejected);
    // No actor writes deliveries here, so the list has all calls that have not expired.
    let listed = long.bed.upstreams.long_calls(None).await.unwrap();
    assert_eq!(
        listed.iter().map(|call| call.id).collect::<Vec<_>>(),
        [waiting.id]
    );
}

#[tokio::test]
async fn an_approved_call_waits_for_its_server() {
    let long = LongBed::new().await;
    long.set_rule(RuleEffect::Ask);
    let waiting = long.running("pid", true).await;
    let script = format!(r#"[ -e "$LOG.go" ] || exit 1{LEGACY}"#);
    long.bed.register_script("shell", &script);
    let deadline = soon();
    while long.bed.upstreams.get(&name("shell"), deadline).await.is_ok() {
        assert!(!deadline.is_over());
        tokio::task::yield_now().await;
    }
    long.approve(waiting.approval).await;
    let briefly = Deadline::within(Duration::from_millis(300));
    assert!(long.reply(waiting.id, briefly).await.is_none());

    std::fs::write(long.bed.folder.path().join("log.go"), "").unwrap();
    long.reply(waiting.id, soon()).await.unwrap().unwrap();
    assert_eq!(long.calls_at_server(), 1);
}

#[tokio::test]
async fn the_second_call_with_one_approval_says_what_to_do() {
    let long = LongBed::new().await;
    long.set_rule(RuleEffect::Ask);
    let first = long.running("pid", true).await;
    // With an ID of its own, an equal call does not join.
    let second = LongCallId::from_ulid(Ulid::generate());
    let options = CallOptions {
        answers_at_once: true,
        long_call: Some(second),
        ..CallOptions::on_behalf_of(admin("ada"), soon())
    };
    long.request("pid", options).await.unwrap_err();
    long.approve(first.approval).await;
    let mut errors = Vec::new();
    for id in [first.id, second] {
        errors.extend(long.reply(id, soon()).await.unwrap().err());
    }
    assert_eq!((errors.len(), long.calls_at_server()), (1, 1));
    let error = errors[0].to_string();
    assert!(
        error.contains("repeat the call to request a new approval"),
        "{error}"
    );
}
