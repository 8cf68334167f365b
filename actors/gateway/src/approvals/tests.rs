//! Approvals, without servers.
#![allow(clippy::unwrap_used)]

use std::time::Duration;

use futures::FutureExt;
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};
use tempfile::TempDir;
use troupe_cluster::testkit::alone;
use troupe_protocol::access::{AccessRule, KeyId, KeyScope, NewAccessRule, RuleCaller, RuleEffect, RuleId};
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_runtime::store::replicated::testkit::{join, part};
use troupe_runtime::{ActorPath, System, SystemConfig};
use ulid::Ulid;

use super::waiting::{CLIENT_WAIT_MAX, wait_max};
use super::*;
use crate::audit::{self, AuditSettings};
use crate::guards;
use crate::policy::{CallContext, CallGate, CallRefused, CallSource, KeyFacts, Policy, PolicyRecords};
use crate::vault::{self, KeySource, VaultKey};

/// The longest time of a call.
const CALL_WITHIN: Duration = Duration::from_secs(3_600);

/// A node where each call of a tool requires the approval of an administrator.
struct Bed {
    gate: CallGate,
    approvals: ApprovalsHandle,
    store: Store,
    ada: Principal,
    server: ServerName,
    _folder: TempDir,
}

impl Drop for Bed {
    fn drop(&mut self) {
        part(std::slice::from_ref(&self.store));
    }
}

impl Bed {
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        join(std::slice::from_ref(&store));
        let system = System::new(SystemConfig::default());
        let key = KeyId::from_ulid(Ulid::generate());
        let policy = PolicyHandle::default();
        policy.publish(Policy::new(PolicyRecords {
            rules: vec![AccessRule {
                opens_virtual_servers: Vec::new(),
                id: RuleId::from_ulid(Ulid::generate()),
                definition: NewAccessRule::new(
                    RuleEffect::Ask,
                    vec![RuleCaller::Everyone],
                    vec!["crm".to_owned()],
                ),
                created_at: Timestamp::from_unix_ms(0),
                created_by: "grace".to_owned(),
            }],
            keys: vec![KeyFacts {
                id: key,
                name: "ada".to_owned(),
                user: None,
                scope: KeyScope::default(),
                expires_at: None,
            }],
            ..PolicyRecords::default()
        }));
        let settings = AuditSettings { events_max: 1_000 };
        let (audit, _) = audit::actor(&system, ActorPath::new("node/audit"), &store, settings).unwrap();
        let vault_key = VaultKey::open(&store, KeySource::File).await.unwrap();
        let (vault, _) = vault::actor(&system, ActorPath::new("node/vault"), &store, vault_key).unwrap();
        let path = ActorPath::new("node/guards");
        let (guards, _) = guards::actor(&system, path, &store, alone(), vault, policy.clone()).unwrap();
        let approvals = ApprovalsHandle::new(&store, policy.clone(), audit, guards);
        let gate = CallGate::default();
        gate.follow(policy);
        gate.approve_with(approvals.clone());
        Self {
            gate,
            approvals,
            store,
            ada: Principal::of_key("ada", Role::User, key),
            server: ServerName::new("crm").unwrap(),
            _folder: folder,
        }
    }

    fn call<'a>(&'a self, source: &'a CallSource, params: &'a RawValue) -> CallContext<'a> {
        CallContext::new(source, &self.ada, &self.server, method::TOOLS_CALL, Some(params))
    }

    async fn ask(&self, call: &CallContext<'_>) -> Question {
        let Err(CallRefused::NeedsApproval(needed)) = self.gate.enter(call) else {
            panic!("the call requires no approval");
        };
        let wish = Wish {
            needed: &needed,
            context: call,
            tool: "delete_customer",
        };
        self.approvals.ask(&wish).await.unwrap()
    }

    async fn try_approve(&self, id: ApprovalId) -> Result<CallApproval, ApprovalError> {
        let decision = CallApprovalDecision {
            approved: true,
            reason: None,
        };
        self.approvals.decide(id, &decision, &grace()).await
    }

    async fn approve(&self, id: ApprovalId) {
        self.try_approve(id).await.unwrap();
    }
}

/// An administrator.
fn grace() -> Principal {
    Principal::of_key("grace", Role::Admin, KeyId::from_ulid(Ulid::generate()))
}

fn deletion(customer: u32) -> Box<RawValue> {
    to_raw_value(&json!({ "name": "delete_customer", "arguments": { "id": customer } })).unwrap()
}

#[tokio::test]
async fn an_approval_at_the_end_of_the_wait_counts() {
    let bed = Bed::new().await;
    tokio::time::pause();
    // The waiting task finds the decision and the timeout at the same time, and sees one of them first by chance.
    for customer in 0..32 {
        let params = deletion(customer);
        let call = bed.call(&CallSource::Mcp, &params);
        let question = bed.ask(&call).await;
        let id = question.approval().id;
        let decided = bed
            .approvals
            .decided(question, &call, Deadline::within(CALL_WITHIN));
        let mut decided = std::pin::pin!(decided);
        assert!(decided.as_mut().now_or_never().is_none(), "nobody has decided");
        bed.approve(id).await;
        tokio::time::advance(CLIENT_WAIT_MAX * 2).await;
        let question = decided.await.unwrap();
        let grant = bed.approvals.use_up(&question).await.unwrap();
        assert!(grant.is_some(), "customer {customer}: the approval was missed");
    }
}

#[test]
fn a_chat_waits_longer_than_a_client_and_leaves_time_for_the_call() {
    let wait = |source, seconds| wait_max(&source, Duration::from_secs(seconds)).as_secs();
    assert_eq!(wait(CallSource::Mcp, 3_600), 30);
    assert_eq!(wait(CallSource::Rest, 20), 15);
    assert_eq!(wait(CallSource::Chat, 120), 90);
}

#[tokio::test]
async fn a_call_waits_for_approval_until_its_approval_is_used() {
    let bed = Bed::new().await;
    let (params, others) = (deletion(1), deletion(2));
    let call = bed.call(&CallSource::Chat, &params);
    assert!(!bed.gate.waits_for_approval(&call), "nobody was asked");
    let id = bed.ask(&call).await.approval().id;
    assert!(bed.gate.waits_for_approval(&call));
    let other = bed.call(&CallSource::Chat, &others);
    assert!(!bed.gate.waits_for_approval(&other), "the arguments differ");
    bed.approve(id).await;
    assert!(bed.gate.waits_for_approval(&call), "the approval is not used yet");
    let question = bed.ask(&call).await;
    assert!(bed.approvals.use_up(&question).await.unwrap().is_some());
    assert!(!bed.gate.waits_for_approval(&call), "the call may have been made");
}

#[tokio::test]
async fn a_removed_rule_ends_its_approvals() {
    let bed = Bed::new().await;
    let params = deletion(1);
    let call = bed.call(&CallSource::Mcp, &params);
    let question = bed.ask(&call).await;
    let id = question.approval().id;
    assert_eq!(bed.approvals.list(&grace()).unwrap().len(), 1);
    let decided = bed
        .approvals
        .decided(question, &call, Deadline::within(CALL_WITHIN));
    let mut decided = std::pin::pin!(decided);
    assert!(decided.as_mut().now_or_never().is_none(), "the call waits");
    bed.approvals.policy().publish(Policy::default());
    assert!(decided.await.unwrap().is_void(), "the call needs no approval");
    assert!(bed.approvals.list(&grace()).unwrap().is_empty());
    let refused = bed.try_approve(id).await.unwrap_err();
    assert_eq!(refused, ApprovalError::NotFound(id));
}
