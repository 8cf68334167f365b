//! Approvals, without servers.
#![allow(clippy::unwrap_used)]

use std::time::Duration;

use futures::FutureExt;
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};
use tempfile::TempDir;
use troupe_cluster::testkit::alone;
use troupe_protocol::access::{
    AccessRule, KeyId, KeyScope, NewAccessRule, RuleCaller, RuleEffect, RuleId, UserId,
};
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{ActorPath, System, SystemConfig};
use troupe_secrets::vault::{self, KeySource, VaultKey};
use troupe_store::replicated::testkit::{join, part};
use ulid::Ulid;

use super::record::AskedCall;
use super::waiting::{CLIENT_WAIT_MAX, wait_max};
use super::*;
use crate::audit::{self, AuditSettings};
use crate::{CallContext, CallGate, CallRefused, CallSource, KeyFacts, Policy, PolicyRecords, guards};

/// The longest time of a call.
const CALL_TIMEOUT: Duration = Duration::from_secs(3_600);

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
        let policy = PolicyHandle::default();
        policy.publish(policy_of(&[rule(1, &[])]));
        let settings = AuditSettings::default();
        let (audit, _) =
            audit::actor(&system, ActorPath::new("node/audit"), &store, alone(), settings).unwrap();
        let vault_key = VaultKey::open(&store, KeySource::File).await.unwrap();
        let (vault, _) = vault::actor(
            &system,
            ActorPath::new("node/vault"),
            &store,
            vault_key,
            usize::MAX,
        )
        .unwrap();
        let settings = crate::stored_results::ResultsSettings {
            calls_per_caller_max: 1,
            retention: std::time::Duration::from_secs(60),
        };
        let path = ActorPath::new("node/kept_results");
        let cluster = alone();
        let parts = crate::stored_results::ResultsDependencies {
            store: store.clone(),
            blobs: troupe_blobs::testkit::service(&store, cluster.clone()),
            cluster,
            vault: vault.clone(),
            policy: policy.clone(),
            settings,
        };
        let (stored, _) = crate::stored_results::actor(&system, path, parts).unwrap();
        let path = ActorPath::new("node/guards");
        let (guards, _) = guards::actor(&system, path, &store, vault, stored).unwrap();
        let approvals = ApprovalsHandle::new(&store, policy.clone(), audit, guards, |_| false);
        let gate = CallGate::default();
        gate.follow(policy);
        gate.approve_with(approvals.clone());
        Self {
            gate,
            approvals,
            store,
            ada: principal("ada"),
            server: ServerName::new("crm").unwrap(),
            _folder: folder,
        }
    }

    fn call<'a>(&'a self, source: &'a CallSource, params: &'a RawValue) -> CallContext<'a> {
        CallContext::new(source, &self.ada, &self.server, method::TOOLS_CALL, Some(params))
    }

    async fn ask(&self, call: &CallContext<'_>) -> PendingApproval {
        let Err(CallRefused::NeedsApproval(needed)) = self.gate.enter(call) else {
            panic!("the call requires no approval");
        };
        self.approvals.ask(&needed, call).await.unwrap().unwrap()
    }

    fn set_rules(&self, rules: &[AccessRule]) {
        self.approvals.policy().publish(policy_of(rules));
    }

    async fn decide(&self, id: ApprovalId, by: &str, approved: bool) -> Result<CallApproval, ApprovalError> {
        let decision = CallApprovalDecision {
            approved,
            reason: None,
        };
        self.approvals.decide(id, &decision, by_key(&principal(by))).await
    }

    async fn approve(&self, id: ApprovalId) {
        self.decide(id, "grace", true).await.unwrap();
    }

    fn list(&self) -> Vec<CallApproval> {
        self.approvals.list(by_key(&principal("grace"))).unwrap()
    }

    /// Who has approved the call, if it can be made now.
    async fn make(&self, call: &CallContext<'_>) -> Option<String> {
        let grant = self.approvals.use_up(&self.ask(call).await).await.unwrap()?;
        let approved = Some(&grant.approved);
        assert!(self.gate.enter(&CallContext { approved, ..*call }).is_ok());
        Some(grant.approved.by)
    }
}

/// The keys of the node. Grace is an administrator.
const KEYS: [&str; 4] = ["ada", "grace", "lead", "cfo"];

fn principal(name: &str) -> Principal {
    let number = KEYS.iter().position(|key| *key == name).unwrap();
    let role = if name == "grace" { Role::Admin } else { Role::User };
    Principal::of_key(name, role, KeyId::from_ulid(Ulid(number as u128)))
}

fn by_key(principal: &Principal) -> Approver<'_> {
    Approver {
        principal,
        in_browser: false,
    }
}

fn rule(id: u128, approvers: &[&str]) -> AccessRule {
    let mut definition = NewAccessRule::new(
        RuleEffect::Ask,
        vec![RuleCaller::Everyone],
        vec!["crm".to_owned()],
    );
    definition.approvers = approvers.iter().map(|name| name.parse().unwrap()).collect();
    AccessRule {
        id: RuleId::from_ulid(Ulid(id)),
        definition,
        opens_virtual_servers: Vec::new(),
        created_at: Timestamp::from_unix_ms(0),
        created_by: "grace".to_owned(),
        is_of_owner: false,
    }
}

fn records_of(rules: &[AccessRule]) -> PolicyRecords {
    let key = |principal: Principal| KeyFacts {
        id: principal.key_id.unwrap(),
        name: principal.name,
        role: principal.role,
        user: None,
        scope: KeyScope::default(),
        expires_at: None,
        is_self_made: false,
        is_of_node: false,
        sees_claims: false,
        grant: None,
        consent: None,
        acts_for: None,
        sponsor: None,
    };
    PolicyRecords {
        rules: rules.to_vec(),
        keys: KEYS.map(principal).map(key).into(),
        ..PolicyRecords::default()
    }
}

fn policy_of(rules: &[AccessRule]) -> Policy {
    Policy::new(records_of(rules))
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
            .decided(question, &call, Deadline::within(CLIENT_WAIT_MAX));
        let mut decided = std::pin::pin!(decided);
        assert!(decided.as_mut().now_or_never().is_none(), "nobody has decided");
        bed.approve(id).await;
        tokio::time::advance(CLIENT_WAIT_MAX * 2).await;
        let question = decided.await.unwrap().unwrap();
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
    let params = deletion(1);
    let others = deletion(2);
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
    assert_eq!(bed.list().len(), 1);
    let decided = bed
        .approvals
        .decided(question, &call, Deadline::within(CALL_TIMEOUT));
    let mut decided = std::pin::pin!(decided);
    assert!(decided.as_mut().now_or_never().is_none(), "the call waits");
    bed.set_rules(&[]);
    assert!(decided.await.unwrap().is_none(), "the gate decides again");
    assert!(bed.list().is_empty());
    let refused = bed.decide(id, "grace", true).await.unwrap_err();
    assert_eq!(refused, ApprovalError::NotFound(id));
}

#[tokio::test]
async fn an_approver_decides_once_for_all_of_their_rules() {
    let bed = Bed::new().await;
    bed.set_rules(&[
        rule(1, &["key:lead"]),
        rule(2, &["key:cfo", "key:lead"]),
        rule(3, &[]),
    ]);
    let params = deletion(1);
    let call = bed.call(&CallSource::Mcp, &params);
    let id = bed.ask(&call).await.approval().id;
    bed.decide(id, "lead", true).await.unwrap();
    let again = bed.decide(id, "lead", true).await.unwrap_err();
    assert_eq!(again, ApprovalError::OthersNeeded("role:admin".to_owned()));
    assert_eq!(bed.make(&call).await, None);
    bed.approve(id).await;
    assert_eq!(bed.make(&call).await.as_deref(), Some("lead, grace"));
}

#[tokio::test]
async fn a_request_follows_changes_of_its_rules_and_approvers() {
    let bed = Bed::new().await;
    let rules = [rule(1, &["key:lead"]), rule(2, &["key:cfo"]), rule(3, &[])];
    bed.set_rules(&rules[..1]);
    let params = deletion(1);
    let call = bed.call(&CallSource::Mcp, &params);
    let id = bed.ask(&call).await.approval().id;
    bed.decide(id, "lead", true).await.unwrap();
    let waits_for = || bed.list().remove(0).waits_for();

    bed.set_rules(&rules);
    assert_eq!(bed.make(&call).await, None, "two rules were added");
    bed.decide(id, "cfo", true).await.unwrap();
    assert_eq!(waits_for().as_deref(), Some("role:admin"));
    bed.set_rules(&rules[..2]);
    assert_eq!(waits_for(), None, "the last open rule was removed");

    let mut without_cfo = records_of(&rules[..2]);
    without_cfo.keys.retain(|key| key.name != "cfo");
    bed.approvals.policy().publish(Policy::new(without_cfo));
    assert_eq!(bed.make(&call).await, None, "the key of an approver was revoked");
    assert_eq!(waits_for().as_deref(), Some("role:admin"));

    bed.set_rules(&rules[1..2]);
    let by = bed.make(&call).await;
    assert_eq!(by.as_deref(), Some("cfo"), "the request outlives its first rule");
}

#[tokio::test]
async fn an_approval_of_release_0_2_counts_for_its_rule() {
    let bed = Bed::new().await;
    let rules = [rule(1, &["key:lead"]), rule(2, &["key:cfo"])];
    bed.set_rules(&rules);
    let params = deletion(1);
    let id = ApprovalId::from_ulid(Ulid(1));
    let identity = bed.ada.identity();
    let call = bed.call(&CallSource::Mcp, &params);
    let expires_at = Timestamp::from_unix_ms(clock::now().unix_ms() + 600_000);
    let stored = json!({ "identity": identity, "approval": {
        "id": id, "state": "approved", "caller": "ada", "server": "crm", "tool": "delete_customer",
        "arguments": { "id": 1 }, "rule": rules[0].id, "asked_at": clock::now(), "expires_at": expires_at, "decided_by": "lead",
    } });
    let key = AskedCall::new(&identity, &call).unwrap().key(rules[0].id);
    let mut batch = RecordBatch::default();
    let stored = serde_json::from_value(stored).unwrap();
    bed.approvals
        .context
        .records
        .put_into(&mut batch, &key, &stored)
        .unwrap();
    bed.approvals.write(batch).await.unwrap();
    assert_eq!(bed.list()[0].expires_at, expires_at);
    assert_eq!(bed.make(&call).await, None);
    bed.decide(id, "cfo", true).await.unwrap();
    assert_eq!(bed.make(&call).await.as_deref(), Some("lead, cfo"));
}

#[tokio::test]
async fn only_a_form_or_a_session_beyond_the_callers_reach_is_in_person() {
    let bed = Bed::new().await;
    let mut in_person = rule(1, &["caller", "everyone"]);
    in_person.definition.in_person = true;
    bed.set_rules(&[in_person]);
    let params = deletion(1);
    let policy = bed.approvals.policy().load_full();
    let invited = Principal::of_user("lin", Role::User, UserId::from_ulid(Ulid(9)));
    let ada = principal("ada");
    let lead = principal("lead");
    let session = |principal| {
        Voter::Request(Approver {
            principal,
            in_browser: true,
        })
    };
    for caller in ["ada", "grace"].map(principal) {
        let call = CallContext {
            principal: &caller,
            ..bed.call(&CallSource::Mcp, &params)
        };
        let id = bed.ask(&call).await.approval().id;
        let (_, record) = bed.approvals.find(id).unwrap().unwrap();
        for (voter, expected) in [
            (Voter::Form, true),
            (session(&invited), true),
            (session(&lead), !caller.may(Role::Admin)),
            (session(&ada), false),
            (Voter::Request(by_key(&lead)), false),
            (Voter::Chat, false),
            (Voter::Webhook, false),
        ] {
            let is_open = !record.open_to(&policy, voter).is_empty();
            assert_eq!(is_open, expected, "{voter:?} for {}", caller.name);
        }
    }
}
