//! The gate, without servers.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;

use super::*;

#[derive(Default)]
struct Kept(Mutex<Vec<FinishedCall>>);

impl CallRecorder for Kept {
    fn record(&self, call: FinishedCall) {
        self.0.lock().push(call);
    }

    fn keep_params(&self, params: &RawValue) -> Option<Box<str>> {
        Some(params.get().into())
    }
}

/// Permits a call while no other has the permit.
#[derive(Default)]
struct OneAtOnce(Arc<()>);

impl LimitCheck for OneAtOnce {
    fn admit(
        &self,
        caller: &Caller<'_>,
        _: &ServerName,
        _: Option<&str>,
        _: &CallSource,
    ) -> Result<LimitPermit, RetryAfter> {
        assert!(caller.is(&RuleCaller::Group("sales".to_owned())));
        match Arc::strong_count(&self.0) {
            1 => Ok(LimitPermit::holding(Arc::clone(&self.0))),
            _ => Err(RetryAfter {
                after: Duration::from_secs(1),
                reason: "one call at once".to_owned(),
                decider: None,
            }),
        }
    }
}

#[test]
fn a_call_passes_rules_and_limits_and_is_recorded_however_it_ends() {
    let gate = CallGate::default();
    let Team { records, ada } = team(vec![with_tools(deny("everyone", "crm"), &["delete"])]);
    let policy = PolicyHandle::default();
    let stored = Arc::new(Kept::default());
    policy.publish(Policy::new(records));
    gate.follow(policy);
    gate.limit_by(Arc::new(OneAtOnce::default()));
    gate.record_to(Arc::clone(&stored) as Arc<dyn CallRecorder>);
    let server = ServerName::new("crm").unwrap();
    let enter = |params: &str| {
        let params = RawValue::from_string(params.to_owned()).unwrap();
        let source = &CallSource::Mcp;
        gate.enter(&CallContext::new(
            source,
            &ada,
            &server,
            method::TOOLS_CALL,
            Some(&params),
        ))
    };
    let first = enter(r#"{"name":"get"}"#).unwrap();
    assert!(matches!(enter(r#"{"name":"get"}"#), Err(CallRefused::Limited(_))));
    let result = RawValue::from_string("{}".to_owned()).unwrap();
    first.finish(&Ok(RawReply::Result(result)));
    drop(enter(r#"{"name":"get"}"#).unwrap());
    assert!(matches!(
        enter(r#"{"name":"delete"}"#),
        Err(CallRefused::Denied(_))
    ));
    for unclear in [
        r#"{"name":"delete","name":"get"}"#,
        r#"{"Name":"delete","name":"get"}"#,
    ] {
        assert!(matches!(enter(unclear), Err(CallRefused::Denied(_))), "{unclear}");
    }
    let ends: Vec<_> = stored.0.lock().iter().map(|call| call.outcome).collect();
    let denied = CallOutcome::Refused(Code::AccessDenied);
    assert_eq!(
        ends,
        [
            CallOutcome::Refused(Code::LimitReached),
            CallOutcome::Succeeded,
            CallOutcome::Abandoned,
            denied,
            denied,
            denied
        ]
    );
    assert!(
        stored
            .0
            .lock()
            .iter()
            .all(|call| call.user.as_deref() == Some("ada"))
    );
    let figures = gate.meter().figures();
    let counts = figures.clients[0].outcomes.map(|(_, count)| count);
    assert_eq!(
        counts,
        [1, 0, 4, 1, 0],
        "answered, tool error, refused, cancelled, lost"
    );
}

#[test]
fn calls_are_counted_without_a_record() {
    let gate = CallGate::default();
    let calls = [
        (method::TOOLS_CALL, "name"),
        (method::RESOURCES_READ, "uri"),
        (method::PROMPTS_GET, "name"),
    ];
    for (method, key) in calls {
        drop(enter(&gate, method, format!(r#"{{"{key}":"it"}}"#)).unwrap());
    }
    drop(enter(&gate, method::TOOLS_LIST, "{}".to_owned()).unwrap());
    let tools = gate.meter().figures().tools;
    let counted: Vec<_> = tools
        .iter()
        .map(|tool| (&*tool.tool, tool.outcomes[3].1))
        .collect();
    assert_eq!(
        counted,
        [("", 2), ("it", 1)],
        "resources and prompts have no tool"
    );
}

#[test]
fn a_server_of_which_nothing_may_be_used_is_not_started() {
    let gate = CallGate::default();
    let some = with_tools(deny("everyone", "shop"), &["delete"]);
    let Team { records, ada } = team(vec![deny("everyone", "crm"), some]);
    let rule = records.rules[0].id.to_string();
    let policy = PolicyHandle::default();
    let stored = Arc::new(Kept::default());
    policy.publish(Policy::new(records));
    gate.follow(policy);
    gate.record_to(Arc::clone(&stored) as Arc<dyn CallRecorder>);
    let check = |server: &str| {
        let source = &CallSource::Mcp;
        let server = ServerName::new(server).unwrap();
        gate.check_server(&CallContext::new(source, &ada, &server, method::TOOLS_CALL, None))
    };
    let refused = check("crm").unwrap_err().to_string();
    assert!(refused.contains(&rule), "{refused}");
    assert!(check("shop").is_ok());
    assert_eq!(stored.0.lock().len(), 1, "the refusal is recorded");
}

#[test]
fn the_record_keeps_the_beginning_of_a_long_name() {
    let gate = CallGate::default();
    let stored = Arc::new(Kept::default());
    gate.record_to(Arc::clone(&stored) as Arc<dyn CallRecorder>);
    let params = format!(r#"{{"uri":"{}"}}"#, "é".repeat(200_000));
    drop(enter(&gate, method::RESOURCES_READ, params).unwrap());
    let length = stored.0.lock()[0].name.as_deref().map(str::len);
    assert_eq!(length, Some(2_048));
}

#[test]
fn the_record_does_not_have_arguments_that_a_guard_refuses() {
    let gate = CallGate::default();
    let stored = Arc::new(Kept::default());
    gate.record_to(Arc::clone(&stored) as Arc<dyn CallRecorder>);
    let principal = Principal::anonymous();
    let server = ServerName::new("shop").unwrap();
    let params = r#"{"name":"pay","arguments":{"card":4111111111111111}}"#;
    let params = RawValue::from_string(params.to_owned()).unwrap();
    let source = &CallSource::Mcp;
    let call = CallContext::new(source, &principal, &server, method::TOOLS_CALL, Some(&params));
    for code in [Code::ApprovalRejected, Code::GuardRefused, Code::LimitReached] {
        gate.record_refusal(&call, None, code, Vec::new(), None);
    }
    let calls = stored.0.lock();
    let has_params: Vec<bool> = calls.iter().map(|call| call.params.is_some()).collect();
    assert_eq!(has_params, [true, false, false]);
}

/// A limit without room for any call.
struct Exhausted;

impl LimitCheck for Exhausted {
    fn admit(
        &self,
        _: &Caller<'_>,
        _: &ServerName,
        _: Option<&str>,
        _: &CallSource,
    ) -> Result<LimitPermit, RetryAfter> {
        panic!("the call counts before guards have seen it");
    }

    fn check_room(
        &self,
        _: &Caller<'_>,
        _: &ServerName,
        _: Option<&str>,
        _: &CallSource,
    ) -> BoxFuture<'static, Result<(), RetryAfter>> {
        let limited = RetryAfter {
            after: Duration::from_secs(1),
            reason: "limit reached".to_owned(),
            decider: None,
        };
        Box::pin(std::future::ready(Err(limited)))
    }
}

#[tokio::test]
async fn rules_and_limits_refuse_a_call_before_guards_see_it() {
    let gate = CallGate::default();
    let stored = Arc::new(Kept::default());
    let Team { records, ada } = team(vec![with_tools(deny("everyone", "crm"), &["delete"])]);
    let policy = PolicyHandle::default();
    policy.publish(Policy::new(records));
    gate.follow(policy);
    gate.limit_by(Arc::new(Exhausted));
    gate.record_to(Arc::clone(&stored) as Arc<dyn CallRecorder>);
    let server = ServerName::new("crm").unwrap();
    for name in ["delete", "get"] {
        let params = RawValue::from_string(format!(r#"{{"name":"{name}"}}"#)).unwrap();
        let source = &CallSource::Mcp;
        let call = CallContext::new(source, &ada, &server, method::TOOLS_CALL, Some(&params));
        assert!(gate.check_before_guards(&call).await.is_err(), "{name}");
    }
    let ends: Vec<_> = stored.0.lock().iter().map(|call| call.outcome).collect();
    let refused = [Code::AccessDenied, Code::LimitReached].map(CallOutcome::Refused);
    assert_eq!(ends, refused);
}

#[test]
fn a_call_has_one_name_and_one_object_of_arguments() {
    let principal = Principal::anonymous();
    let server = ServerName::new("shop").unwrap();
    for (method, params, expected) in [
        (
            method::TOOLS_CALL,
            r#"{"name":"a","arguments":{},"_meta":{}}"#,
            true,
        ),
        (
            method::TOOLS_CALL,
            r#"{"arguments":{},"name":"a","arguments":{}}"#,
            false,
        ),
        (method::PROMPTS_GET, r#"{"name":"a","Arguments":{}}"#, false),
        (
            method::RESOURCES_READ,
            r#"{"uri":"a:b","name":"a","name":"b"}"#,
            true,
        ),
    ] {
        let given = RawValue::from_string(params.to_owned()).unwrap();
        let call = CallContext::new(&CallSource::Mcp, &principal, &server, method, Some(&given));
        let checked = call.check_unambiguous();
        assert_eq!(checked.is_ok(), expected, "{params}");
        let says_where = |reason: String| reason.contains("in `params` is ambiguous");
        assert!(checked.err().is_none_or(says_where), "{params}");
    }
}

#[test]
fn the_gate_reads_escaped_and_repeated_members_as_the_connection_does() {
    let principal = Principal::anonymous();
    let server = ServerName::new("shop").unwrap();
    for (text, is_unambiguous) in [
        (r#"{"n\u0061me":"p\u0061y","\u0061rguments":{"name":"x"}}"#, true),
        (
            r#"{"name":"look","arguments":{"name":"x"},"n\u0061me":"pay"}"#,
            false,
        ),
        (
            r#"{"arguments":{},"name":"pay","\u0061rguments":{"name":"x"}}"#,
            false,
        ),
    ] {
        let params = crate::params::Params::from(RawValue::from_string(text.to_owned()).unwrap());
        let envelope = crate::params::Envelope::of(Some(&params));
        let call = CallContext::with_envelope(
            &CallSource::Mcp,
            &principal,
            &server,
            method::TOOLS_CALL,
            envelope,
        );
        assert_eq!(call.subject(), "pay", "{text}");
        assert_eq!(envelope.subject(call.method).unwrap(), "pay", "{text}");
        assert_eq!(call.arguments().unwrap().get(), r#"{"name":"x"}"#, "{text}");
        assert_eq!(call.check_unambiguous().is_ok(), is_unambiguous, "{text}");
    }
}

#[test]
fn limits_count_no_call_that_may_be_of_another_tool() {
    let gate = CallGate::default();
    gate.limit_by(Arc::new(OneAtOnce::default()));
    let unclear = r#"{"name":"cheap","name":"expensive"}"#.to_owned();
    let entered = enter(&gate, method::TOOLS_CALL, unclear);
    assert!(matches!(entered, Err(CallRefused::Denied(_))));
}

fn enter(gate: &CallGate, method: &str, params: String) -> Result<CallPermit, CallRefused> {
    let principal = Principal::anonymous();
    let server = ServerName::new("files").unwrap();
    let params = RawValue::from_string(params).unwrap();
    gate.enter(&CallContext::new(
        &CallSource::Mcp,
        &principal,
        &server,
        method,
        Some(&params),
    ))
}

#[test]
fn a_task_is_decided_by_its_tool_and_an_unknown_method_as_a_tool() {
    let gate = CallGate::default();
    let reading = |rule: &mut NewAccessRule| rule.annotations = vec![ToolAnnotation::ReadOnly];
    let rules = vec![
        with_tools(deny("everyone", "shop"), &["delete"]),
        rule(RuleEffect::Allow, "everyone", "files", reading),
    ];
    let Team { records, ada } = team(rules);
    let policy = PolicyHandle::default();
    policy.publish(Policy::new(records));
    gate.follow(policy);
    let enters = |server: &str, method: &str, task_tool: Option<&str>| {
        let source = &CallSource::Mcp;
        let server = ServerName::new(server).unwrap();
        let context = CallContext {
            task_tool,
            ..CallContext::new(source, &ada, &server, method, None)
        };
        gate.enter(&context).is_ok()
    };
    assert!(enters("shop", method::TASKS_GET, Some("order")));
    assert!(!enters("shop", method::TASKS_GET, Some("delete")));
    assert!(enters("shop", method::TASKS_CANCEL, None));
    assert!(enters("shop", "example/sync", None));
    assert!(!enters("files", "example/sync", None), "it may write");
    assert!(enters("files", method::TOOLS_LIST, None));
}

#[test]
fn running_calls_are_decided_anew_only_after_a_change_that_may_take_a_right() {
    let policy = PolicyHandle::default();
    let withdrawals = policy.withdrawals();
    let Team { records, .. } = team(vec![allow("group:sales", "crm")]);
    let mut more = records.clone();
    policy.publish(Policy::new(records));
    let first = *withdrawals.borrow();
    more.keys.push(KeyFacts {
        id: KeyId::from_ulid(Ulid::generate()),
        ..more.keys[0].clone()
    });
    let fewer = PolicyRecords {
        keys: Vec::new(),
        ..more.clone()
    };
    policy.publish(Policy::new(more));
    assert_eq!(*withdrawals.borrow(), first, "only a key is new");
    policy.publish(Policy::new(fewer));
    assert_eq!(*withdrawals.borrow(), first + 1, "keys were revoked");
}

#[test]
fn clients_look_at_lists_again_after_a_change_of_rules_and_not_of_keys() {
    let policy = PolicyHandle::default();
    let changes = policy.list_changes();
    let publish = |rules: Vec<AccessRule>| policy.publish(Policy::new(team(rules).records));
    publish(Vec::new());
    let first = *changes.borrow();
    publish(Vec::new());
    assert_eq!(*changes.borrow(), first, "only the key and its owner are new");
    let mut records = team(Vec::new()).records;
    records.groups.clear();
    policy.publish(Policy::new(records));
    assert_eq!(*changes.borrow(), first, "no rule is about groups");
    publish(vec![deny("everyone", "crm")]);
    assert_eq!(*changes.borrow(), first + 1);
}
