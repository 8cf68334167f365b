use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use serde_json::{Value, json};
use troupe_outbound::{BuiltinError, BuiltinServer, UpstreamError};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::id::{ActorPath, CorrelationId};
use troupe_protocol::mcp::{Era, ListKind, ToolDescriptor, method};
use troupe_protocol::server::{Audience, Transport};
use troupe_protocol::time::Timestamp;
use troupe_protocol::trace::Outcome;
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo, UpstreamState};
use troupe_runtime::Deadline;
use troupe_runtime::testkit::{self, Crash};

use super::bed::*;
use crate::upstream::*;

#[tokio::test]
async fn a_changed_transport_is_followed() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let first = text(&bed.call("shell", "pid").await.unwrap());
    bed.register_script("shell", &format!("{LEGACY}\n# changed"));
    bed.logged("end ").await;
    let second = text(&bed.call("shell", "pid").await.unwrap());
    assert_ne!(first, second);
}

/// Calls a tool until it answers with this text.
async fn answers(bed: &Bed, tool: &str, is_expected: impl Fn(&str) -> bool) {
    let answered = async { while !is_expected(&text(&bed.call("shell", tool).await.unwrap())) {} };
    tokio::time::timeout(testkit::PATIENCE, answered).await.unwrap();
}

#[tokio::test]
async fn a_changed_secret_restarts_the_server_and_calls_in_flight_finish() {
    let bed = Arc::new(Bed::new().await);
    bed.register_script("shell", LEGACY);
    answers(&bed, "token", |token| token == "s3cr3t-t0k3n").await;
    let waiting = background(&bed, "shell", "wait");
    bed.logged(r#""name":"wait""#).await;
    bed.set_token("an0ther-t0k3n");
    let started_again = || bed.log().matches("start ").count() == 2;
    testkit::eventually(testkit::PATIENCE, started_again)
        .await
        .unwrap();
    answers(&bed, "token", |token| token == "an0ther-t0k3n").await;
    assert!(!bed.log().contains("end "), "the old process finishes its call");
    std::fs::write(bed.folder.path().join("log.go"), "").unwrap();
    assert_eq!(text(&waiting.await.unwrap().unwrap()), "s3cr3t-t0k3n");
    bed.logged("end ").await;

    bed.set_token("an0ther-t0k3n");
    bed.set_token("a-third-t0k3n");
    answers(&bed, "token", |token| token == "a-third-t0k3n").await;
    assert_eq!(
        bed.log().matches("start ").count(),
        3,
        "an equal value restarts nothing"
    );
}

#[tokio::test]
async fn a_requested_restart_is_carried_out_once() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let first = text(&bed.call("shell", "pid").await.unwrap());
    let at = Timestamp::from_unix_ms(1);
    bed.restart("shell", at);
    answers(&bed, "pid", |pid| pid != first).await;
    bed.restart("shell", at);
    bed.upstreams
        .local_servers()
        .restart(&name("shell"), Some(at))
        .await;
    bed.restart("shell", Timestamp::from_unix_ms(2));
    let started = || bed.log().matches("start ").count() == 3;
    testkit::eventually(testkit::PATIENCE, started).await.unwrap();
}

#[tokio::test]
async fn a_server_restarts_when_it_is_disabled_and_enabled() {
    let bed = Bed::new().await;
    for _ in 0..3 {
        bed.register_script("shell", LEGACY);
        assert!(bed.call("shell", "pid").await.is_ok());
        bed.disable("shell");
        let stopped = || {
            matches!(
                bed.upstreams
                    .diagnostics()
                    .state(&name("shell"), Audience::Others),
                UpstreamState::Idle
            )
        };
        testkit::eventually(testkit::PATIENCE, stopped).await.unwrap();
    }
    // The last process logs its own end, possibly after Troupe has reported it.
    let ended = || bed.log().matches("end ").count() == 3;
    testkit::eventually(testkit::PATIENCE, ended).await.unwrap();
    assert_eq!(
        bed.system.dead_letters().total(),
        0,
        "an intended end is not reported"
    );
}

#[tokio::test]
async fn a_crash_of_the_actor_disturbs_no_call() {
    let bed = Arc::new(Bed::new().await);
    bed.register_script("shell", LEGACY);
    let before = text(&bed.call("shell", "pid").await.unwrap());
    let hanging = background(&bed, "shell", "hang");
    bed.logged("hang").await;
    let id = bed
        .system
        .directory()
        .find(&ActorPath::new("node/upstreams/shell"))
        .unwrap();
    testkit::crash(&bed.system, id, Crash::Panic).unwrap();
    testkit::eventually(testkit::PATIENCE, || {
        bed.system.directory().report(id).is_some_and(|r| r.restarts == 1)
    })
    .await
    .unwrap();
    assert_eq!(text(&bed.call("shell", "pid").await.unwrap()), before);
    assert!(!hanging.is_finished());
    // The restarted actor still receives the end of the connection.
    assert!(bed.call("shell", "exit").await.is_err());
    assert_eq!(hanging.await.unwrap().unwrap_err().code(), Code::UpstreamDied);
    assert_ne!(text(&bed.call("shell", "pid").await.unwrap()), before);
}

#[tokio::test]
async fn shutting_down_ends_processes_and_calls() {
    let bed = Arc::new(Bed::new().await);
    bed.register_script("shell", LEGACY);
    let pid = text(&bed.call("shell", "pid").await.unwrap());
    let hanging = background(&bed, "shell", "hang");
    bed.logged("hang").await;
    bed.shutdown().await;
    assert!(hanging.await.unwrap().is_err());
    let is_alive = std::process::Command::new("kill")
        .args(["-0", &pid])
        .status()
        .unwrap()
        .success();
    assert!(!is_alive);
    assert!(
        bed.log().contains("end "),
        "it was asked before it was made to: {}",
        bed.log()
    );
    assert!(bed.upstreams.calls().is_empty());
}

#[tokio::test]
async fn a_server_that_cannot_start_is_not_started_for_every_call() {
    let bed = Bed::new().await;
    bed.register_script("broken", "echo x >> \"$LOG\"; exit 1");
    let calls = join_all((0..20).map(|_| bed.call("broken", "x"))).await;
    assert!(calls.iter().all(Result::is_err));
    // Each attempt to connect starts the server once in each era.
    let starts = bed.log().lines().count();
    assert!(starts <= 4, "{starts} starts for 20 calls at the same time");
    assert!(matches!(
        bed.upstreams
            .diagnostics()
            .state(&name("broken"), Audience::Others),
        UpstreamState::Waiting { .. }
    ));
}

#[tokio::test]
async fn the_state_hides_arguments_and_search_path_from_users() {
    let bed = Bed::new().await;
    let stdio = |command: &str, args: &[&str]| Transport::Stdio {
        command: command.to_owned(),
        args: args.iter().map(|arg| (*arg).to_owned()).collect(),
        cwd: None,
        env: BTreeMap::new(),
    };
    let script = r#"echo "no login with $1" >&2; exit 3"#;
    bed.register("refuses", stdio("sh", &["-c", script, "sh", "ARGUMENT-1"]));
    bed.register("missing", stdio("/private-folder/program", &[]));
    bed.register("unknown", stdio("no-such-program", &[]));
    let search_path = std::env::var("PATH").unwrap();
    for (server, private, said) in [
        ("refuses", "ARGUMENT-1", "no login with [hidden]"),
        ("missing", "/private-folder", "\"program\""),
        ("unknown", search_path.as_str(), "was not found on PATH"),
    ] {
        assert!(bed.call(server, "x").await.is_err());
        let reason = |audience| match bed.upstreams.diagnostics().state(&name(server), audience) {
            UpstreamState::Waiting { reason, .. } => reason,
            state => panic!("{server}: {state:?}"),
        };
        let full = reason(Audience::Administrators);
        let text = reason(Audience::Others);
        assert!(full.contains(private), "{server}: {full}");
        assert!(text.contains(said) && !text.contains(private), "{server}: {text}");
    }
}

#[tokio::test]
async fn a_call_is_a_step_of_its_trace() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let id = CorrelationId(7);
    let edge = ActorPath::new("node/edge");
    let done = |_: &Result<_, UpstreamError>| Outcome::Done;
    bed.system
        .trace(&edge, "http", "POST /mcp", id, bed.call("shell", "pid"), done)
        .await
        .unwrap();
    let trace = bed.system.traces().get(id).unwrap();
    let steps: Vec<&str> = trace.roots[0]
        .children
        .iter()
        .map(|step| step.span.message.as_str())
        .collect();
    assert!(steps.contains(&"tools/call pid"), "{steps:?}");
    assert!(steps.contains(&"Ensure"), "{steps:?}");
}

#[tokio::test]
async fn a_server_can_be_tested_before_it_is_registered() {
    let bed = Bed::new().await;
    let trial = bed
        .upstreams
        .tester()
        .try_out(
            &name("new"),
            &bed.script(LEGACY),
            troupe_outbound::ConnectOptions::default(),
            None,
        )
        .await;
    let (info, tools) = trial.outcome.unwrap();
    assert_eq!((info.era, tools.len()), (Era::Legacy, 1));
    assert!(trial.log.iter().any(|line| line.text == "token is [secret]"));
    bed.logged("end ").await;
    let trial = bed
        .upstreams
        .tester()
        .try_out(
            &name("new"),
            &bed.script("echo oops >&2"),
            troupe_outbound::ConnectOptions::default(),
            None,
        )
        .await;
    assert!(trial.outcome.unwrap_err().to_string().contains("oops"));
}

struct Clock;

impl BuiltinServer for Clock {
    fn info(&self) -> Arc<UpstreamInfo> {
        Arc::new(UpstreamInfo {
            era: Era::Legacy,
            protocol_version: "2025-11-25".to_owned(),
            server_info: ServerInfo::default(),
            capabilities: json!({"tools": {}}),
            instructions: None,
            process: Default::default(),
        })
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        let tool = raw(json!({"name": "now", "inputSchema": {"type": "object"}})).unwrap();
        Arc::new(ToolDescriptor::read(ListKind::Tools, &tool).into_iter().collect())
    }

    fn call<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        principal: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        async move {
            match tool {
                "now" => Ok(
                    json!({"content": [{"type": "text", "text": format!("{} {arguments}", principal.name)}]}),
                ),
                "hang" => std::future::pending().await,
                other => Err(BuiltinError::ToolNotFound(other.to_owned())),
            }
        }
        .boxed()
    }
}

#[tokio::test]
async fn a_built_in_server_is_called_like_any_other() {
    let bed = Bed::new().await;
    bed.upstreams.register_builtin(name("troupe"), Arc::new(Clock));
    assert_eq!(text(&bed.call("troupe", "now").await.unwrap()), "anonymous {}");
    assert_eq!(
        text(&bed.call("troupe", "gone").await.unwrap()),
        "unknown tool: gone"
    );
    let upstream = bed.upstreams.get(&name("troupe"), soon()).await.unwrap();
    assert_eq!(upstream.tools(soon()).await.unwrap()[0].name, "now");
    let listed = upstream
        .request(method::TOOLS_LIST, None, CallOptions::own(soon()))
        .await
        .unwrap();
    assert!(text(&listed).contains(r#"{"tools":[{"#));
    let late = bed
        .call_until("troupe", "hang", Deadline::within(Duration::from_millis(50)))
        .await;
    assert_eq!(late.unwrap_err().code(), Code::UpstreamTimeout);
}
