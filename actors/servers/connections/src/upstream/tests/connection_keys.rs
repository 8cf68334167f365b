//! Which users share a process of a server.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, LogLevel, Profile, method};
use troupe_protocol::server::Sharing;
use troupe_runtime::testkit;

use super::bed::*;
use crate::upstream::*;

fn principal(name: &str) -> Principal {
    Principal {
        name: name.to_owned(),
        role: Role::User,
        ..Principal::anonymous()
    }
}

/// Calls a tool for a principal; returns the text of its answer.
async fn call(
    bed: &Bed,
    tool: &str,
    who: &Principal,
    session: Option<&str>,
) -> Result<String, UpstreamError> {
    let on_behalf_of = OnBehalfOf {
        profile: Profile::NONE,
        owner: ConnectionOwner::Principal(who),
        session,
        window: None,
    };
    let upstream = bed
        .upstreams
        .get_for(&name("shell"), &on_behalf_of, soon())
        .await?;
    let params = raw(json!({ "name": tool, "arguments": {} }));
    let options = CallOptions {
        caller: session.map(CallerId::of_session),
        ..CallOptions::on_behalf_of(who.clone(), soon())
    };
    Ok(text(
        &upstream.request(method::TOOLS_CALL, params, options).await?,
    ))
}

async fn pid(bed: &Bed, who: &Principal, session: Option<&str>) -> String {
    call(bed, "pid", who, session).await.unwrap()
}

#[tokio::test]
async fn principals_share_a_process_unless_its_entry_forbids_it() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let ann = principal("ann");
    let bob = principal("bob");
    let of_all = pid(&bed, &ann, Some("1")).await;
    assert_eq!(pid(&bed, &bob, Some("2")).await, of_all);

    bed.share("shell", Sharing::PerPrincipal);
    let of_ann = pid(&bed, &ann, Some("1")).await;
    assert_eq!(
        pid(&bed, &ann, Some("3")).await,
        of_ann,
        "sessions of one principal share a process"
    );
    assert_eq!(pid(&bed, &ann, None).await, of_ann);
    let of_bob = pid(&bed, &bob, Some("2")).await;
    assert!(of_ann != of_bob && of_ann != of_all && of_bob != of_all);
    let own = text(&bed.call("shell", "pid").await.unwrap());
    assert_eq!(own, of_all, "the node's own calls have a separate process");

    bed.share("shell", Sharing::PerSession);
    let first = pid(&bed, &ann, Some("1")).await;
    assert_eq!(pid(&bed, &ann, Some("1")).await, first);
    let second = pid(&bed, &ann, Some("3")).await;
    assert!(first != second && ![&of_all, &of_ann, &of_bob].contains(&&first));
    assert_eq!(
        pid(&bed, &ann, None).await,
        of_ann,
        "without a session, per principal"
    );
    assert_eq!(bed.log().matches("start ").count(), 5);
}

#[tokio::test]
async fn concurrent_first_calls_of_a_principal_start_its_process_once() {
    let bed = Arc::new(Bed::new().await);
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerPrincipal);
    bed.call("shell", "pid").await.unwrap();
    let mut calls = JoinSet::new();
    for number in 0..40 {
        let bed = Arc::clone(&bed);
        calls.spawn(async move {
            let who = principal(["ann", "bob"][number % 2]);
            let session = number.to_string();
            (number % 2, pid(&bed, &who, Some(&session)).await)
        });
    }
    let mut pids = [const { Vec::new() }; 2];
    for (who, pid) in calls.join_all().await {
        pids[who].push(pid);
    }
    pids.iter_mut().for_each(Vec::dedup);
    assert_eq!(pids.each_ref().map(Vec::len), [1, 1], "{pids:?}");
    assert_ne!(pids[0], pids[1]);
    assert_eq!(bed.log().matches("start ").count(), 3);
}

#[tokio::test]
async fn a_dedicated_process_ends_when_idle_and_starts_for_the_next_call() {
    let bed = Bed::with(UpstreamSettings {
        stop_timeout_ms: 10_000,
        connection_idle_ms_max: 200,
        ..UpstreamSettings::default()
    })
    .await;
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerPrincipal);
    let shared = text(&bed.call("shell", "pid").await.unwrap());
    let ann = principal("ann");
    let first = pid(&bed, &ann, None).await;
    bed.logged(&format!("end {first}\n")).await;
    assert_ne!(pid(&bed, &ann, None).await, first);
    assert!(
        !bed.log().contains(&format!("end {shared}\n")),
        "the shared process stays"
    );
}

#[tokio::test]
async fn a_process_lives_as_long_as_the_session_that_used_it() {
    let bed = Bed::with(UpstreamSettings {
        stop_timeout_ms: 10_000,
        connection_idle_ms_max: 100,
        ..UpstreamSettings::default()
    })
    .await;
    let open = Arc::new(Mutex::new(HashSet::from([CallerId::of_session("1")])));
    let sessions = Arc::clone(&open);
    bed.upstreams
        .keep_for_sessions(Box::new(move || sessions.lock().clone()));
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerSession);
    let ann = principal("ann");
    let [kept, ended] = [pid(&bed, &ann, Some("1")).await, pid(&bed, &ann, Some("2")).await];
    bed.logged(&format!("end {ended}\n")).await;
    assert_eq!(pid(&bed, &ann, Some("1")).await, kept);
    open.lock().clear();
    bed.logged(&format!("end {kept}\n")).await;
}

#[tokio::test]
async fn a_process_of_a_session_ends_with_it() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerSession);
    let ann = principal("ann");
    let [first, second] = [pid(&bed, &ann, Some("1")).await, pid(&bed, &ann, Some("2")).await];
    bed.upstreams.session_ended("1").await;
    bed.logged(&format!("end {first}\n")).await;
    assert_eq!(pid(&bed, &ann, Some("2")).await, second);
}

/// A legacy server that asks for roots after the handshake, and meanwhile continues with its old ones.
const ROOTED: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",$1}"; }
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"initialize"'*)
      case $line in *'"roots":{"listChanged":true}'*) asks=yes;; esac
      say "\"id\":$id,\"result\":{\"protocolVersion\":\"2025-06-18\",\"capabilities\":{\"tools\":{}},\"serverInfo\":{\"name\":\"rooted\",\"version\":\"1\"}}" ;;
    *'"method":"notifications/initialized"'* | *'"method":"notifications/roots/list_changed"'*)
      if [ "$asks" ]; then say '"id":"asked","method":"roots/list"'; fi ;;
    *'"id":"asked"'*) root=${line#*\"uri\":\"}; root=${root%%\"*} ;;
    *'"name":"root"'*) say "\"id\":$id,\"result\":{\"content\":[{\"type\":\"text\",\"text\":\"$root\"}]}" ;;
    *'"id":'*) say "\"id\":$id,\"error\":{\"code\":-32601,\"message\":\"Method not found\"}" ;;
  esac
done
"#;

/// The root that a server uses during a call of a client with this root.
async fn root_seen(bed: &Bed, session: &str, root: &str) -> String {
    let who = principal("ann");
    let profile = Profile::of(&ClientCapabilities::new(raw(json!({ "roots": {} })).unwrap()));
    let on_behalf_of = OnBehalfOf {
        profile,
        owner: ConnectionOwner::Principal(&who),
        session: Some(session),
        window: None,
    };
    let server = name("rooted");
    let upstream = bed.upstreams.get_for(&server, &on_behalf_of, soon());
    let upstream = upstream.await.unwrap();
    let (to, mut questions) = QuestionsTo::channel(profile);
    let options = CallOptions {
        questions: Some(to),
        ..CallOptions::on_behalf_of(who.clone(), soon())
    };
    let answering = async {
        while let Some(question) = questions.recv().await {
            let roots = raw(json!({ "roots": [{ "uri": root }] }));
            question.answer(&RawReply::Result(roots.unwrap()));
        }
        std::future::pending().await
    };
    let call = upstream.request(method::TOOLS_CALL, raw(json!({ "name": "root" })), options);
    tokio::select! {
        reply = call => text(&reply.unwrap()),
        () = answering => String::new(),
    }
}

#[tokio::test]
async fn a_server_of_one_session_has_its_roots_before_the_first_call_and_after_each_change() {
    let bed = Bed::new().await;
    bed.register_script("rooted", ROOTED);
    assert_eq!(
        root_seen(&bed, "1", "file:///a").await,
        "",
        "a shared process gets no roots"
    );
    bed.share("rooted", Sharing::PerSession);
    assert_eq!(root_seen(&bed, "1", "file:///a").await, "file:///a");
    assert_eq!(root_seen(&bed, "2", "file:///b").await, "file:///b");
    bed.upstreams.roots_changed("1").await;
    assert_eq!(root_seen(&bed, "1", "file:///c").await, "file:///c");
    assert_eq!(
        root_seen(&bed, "2", "file:///d").await,
        "file:///b",
        "only the session whose roots changed is asked again"
    );
}

#[tokio::test]
async fn the_longest_idle_process_is_replaced_and_busy_ones_stay() {
    let bed = Arc::new(
        Bed::with(UpstreamSettings {
            connections_per_server_max: Some(2),
            stop_timeout_ms: 10_000,
            ..UpstreamSettings::default()
        })
        .await,
    );
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerPrincipal);
    let [ann, bob, cid] = ["ann", "bob", "cid"].map(principal);
    assert_eq!(bed.upstreams.connection_usage(), None);
    let of_ann = pid(&bed, &ann, None).await;
    assert_eq!(bed.upstreams.connection_usage(), Some((name("shell"), 1, 2)));
    pid(&bed, &bob, None).await;
    pid(&bed, &cid, None).await;
    bed.logged(&format!("end {of_ann}\n")).await;

    let mut hanging = JoinSet::new();
    for who in [bob, cid] {
        let bed = Arc::clone(&bed);
        hanging.spawn(async move { call(&bed, "hang", &who, None).await });
    }
    let hang = || bed.log().matches(r#""name":"hang""#).count() == 2;
    testkit::eventually(testkit::PATIENCE, hang).await.unwrap();
    let error = call(&bed, "pid", &ann, None).await.unwrap_err();
    assert_eq!(error.code(), Code::ConnectionsFull, "{error}");
    assert!(error.is_retryable());
    hanging.shutdown().await;
}

#[tokio::test]
async fn disabling_a_server_ends_all_its_processes() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerSession);
    let ann = principal("ann");
    let pids = [pid(&bed, &ann, Some("1")).await, pid(&bed, &ann, Some("2")).await];
    bed.disable("shell");
    for pid in pids {
        bed.logged(&format!("end {pid}\n")).await;
    }
}

/// Makes the server log messages during a call; returns the levels that reach a caller with this log level.
async fn logged_for(bed: &Bed, log_level: Option<LogLevel>) -> Vec<String> {
    let upstream = bed.upstreams.get(&name("shell"), soon()).await.unwrap();
    let (sender, mut notifications) = mpsc::channel(16);
    let options = CallOptions {
        progress: Some(sender),
        log_level,
        ..CallOptions::own(soon())
    };
    let params = raw(json!({ "name": "log", "arguments": {} }));
    upstream
        .request(method::TOOLS_CALL, params, options)
        .await
        .unwrap();
    let mut levels = Vec::new();
    while let Ok(message) = notifications.try_recv() {
        let message: serde_json::Value = serde_json::from_str(message.as_str()).unwrap();
        levels.push(message["params"]["level"].as_str().unwrap().to_owned());
    }
    levels
}

#[tokio::test]
async fn a_server_uses_the_lowest_log_level_and_each_client_gets_its_own() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let set_level = async |level: &str| {
        let upstream = bed.upstreams.get(&name("shell"), soon()).await.unwrap();
        let params = raw(json!({ "level": level }));
        let options = CallOptions::own(soon());
        upstream
            .request(method::LOGGING_SET_LEVEL, params, options)
            .await
            .unwrap();
    };
    assert_eq!(
        logged_for(&bed, None).await.len(),
        3,
        "no client has set a level yet"
    );
    set_level("error").await;
    assert!(
        bed.log().contains(r#""params":{"level":"info"}"#),
        "{}",
        bed.log()
    );
    assert_eq!(logged_for(&bed, Some(LogLevel::Error)).await, ["error"]);
    assert_eq!(logged_for(&bed, None).await, ["info", "error"]);
    set_level("debug").await;
    set_level("error").await;
    assert_eq!(
        bed.log().matches("logging/setLevel").count(),
        2,
        "the server does not get a higher level"
    );
    let all = logged_for(&bed, Some(LogLevel::Debug)).await;
    assert_eq!(all, ["debug", "info", "error"]);
    assert_eq!(logged_for(&bed, None).await, ["info", "error"]);
}

#[tokio::test]
async fn a_list_change_of_a_single_connection_is_announced() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    bed.share("shell", Sharing::PerPrincipal);
    let ann = principal("ann");
    pid(&bed, &ann, None).await;
    let mut events = bed.upstreams.subscribe();
    call(&bed, "changed", &ann, None).await.unwrap();
    let event = tokio::time::timeout(testkit::PATIENCE, events.recv()).await;
    let event = event.unwrap().unwrap();
    assert!(matches!(event, UpstreamEvent::ListChanged { .. }), "{event:?}");
}
