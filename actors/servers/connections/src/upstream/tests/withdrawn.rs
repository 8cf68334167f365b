//! Requests in progress whose callers lose their permission.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::{Value, json};
use troupe_outbound::{BuiltinError, BuiltinServer};
use troupe_policy::{CallOutcome, CallRecorder, FinishedCall, Policy, PolicyHandle, PolicyRecords};
use troupe_protocol::access::{AccessRule, NewAccessRule, Principal, RuleCaller, RuleEffect, RuleId};
use troupe_protocol::error::Code;
use troupe_protocol::mcp::{Era, ToolDescriptor, method};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};
use troupe_runtime::Deadline;
use ulid::Ulid;

use super::bed::{Bed, name, raw, soon};
use crate::upstream::*;

/// A server that never answers a call.
struct Endless;

impl BuiltinServer for Endless {
    fn info(&self) -> Arc<UpstreamInfo> {
        Arc::new(UpstreamInfo {
            era: Era::Modern,
            protocol_version: "2026-07-28".to_owned(),
            server_info: ServerInfo::default(),
            capabilities: json!({"tools": {}}),
            instructions: None,
            process: Default::default(),
        })
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        Arc::default()
    }

    fn call<'a>(
        &'a self,
        _: &'a str,
        _: Value,
        _: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        std::future::pending().boxed()
    }
}

#[derive(Default)]
struct Recorded(Mutex<Vec<FinishedCall>>);

impl CallRecorder for Recorded {
    fn record(&self, call: FinishedCall) {
        self.0.lock().push(call);
    }
}

fn denial_of_large_refunds() -> AccessRule {
    AccessRule {
        opens_virtual_servers: Vec::new(),
        id: RuleId::from_ulid(Ulid::generate()),
        definition: NewAccessRule {
            condition: Some("arguments.amount > 100".to_owned()),
            ..NewAccessRule::new(
                RuleEffect::Deny,
                vec![RuleCaller::Everyone],
                vec!["shop".to_owned()],
            )
        },
        created_at: Timestamp::from_unix_ms(0),
        created_by: "ada".to_owned(),
        is_of_owner: false,
    }
}

#[tokio::test]
async fn a_new_rule_ends_the_running_calls_that_it_denies_and_no_others() {
    let bed = Bed::new().await;
    bed.upstreams.register_builtin(name("shop"), Arc::new(Endless));
    let policy = PolicyHandle::default();
    let recorded = Arc::new(Recorded::default());
    bed.upstreams.gate().follow(policy.clone());
    bed.upstreams
        .gate()
        .record_to(Arc::clone(&recorded) as Arc<dyn CallRecorder>);
    let upstream = bed.upstreams.get(&name("shop"), soon()).await.unwrap();
    let refund = |amount: u32| {
        let params = raw(json!({ "name": "refund", "arguments": { "amount": amount } }));
        let options = CallOptions::on_behalf_of(Principal::anonymous(), soon());
        upstream.request(method::TOOLS_CALL, params, options)
    };
    let mut small = Box::pin(refund(1));
    let mut large = Box::pin(refund(1_000));
    assert!(futures::poll!(&mut small).is_pending() && futures::poll!(&mut large).is_pending());

    let rule = denial_of_large_refunds();
    let id = rule.id;
    policy.publish(Policy::new(PolicyRecords {
        rules: vec![rule],
        ..PolicyRecords::default()
    }));
    let withdrawn = large.await.unwrap_err();
    assert_eq!(withdrawn.code(), Code::AccessDenied);
    assert!(withdrawn.to_string().contains(&id.to_string()), "{withdrawn}");
    assert!(futures::poll!(&mut small).is_pending());
    let ended = std::mem::take(&mut *recorded.0.lock());
    let ended: Vec<_> = ended.iter().map(|call| (call.outcome, call.rule)).collect();
    assert_eq!(ended, [(CallOutcome::Withdrawn, Some(id))]);
}
