//! Servers of which the cluster runs one process: two and three nodes in one test process, real shell scripts.

use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use tokio::sync::mpsc;
use troupe_cluster::ActorLocation;
use troupe_cluster::testkit::Net;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, ListKind, Profile, method};
use troupe_protocol::observe::ActorCommand;
use troupe_protocol::server::{Audience, Sharing};
use troupe_protocol::upstream::UpstreamState;
use troupe_runtime::blocking;
use troupe_runtime::{Deadline, testkit};

use super::bed::*;
use super::parallel::Client;
use crate::upstream::*;

/// Nodes with the same servers registered; all processes write to the first one's log.
pub(super) struct Nodes {
    pub net: Net,
    pub beds: Vec<Arc<Bed>>,
}

impl Nodes {
    pub async fn new(nodes: usize, up: usize) -> Self {
        let net = Net::new(nodes, up);
        let mut beds = Vec::new();
        for number in 0..nodes {
            beds.push(Arc::new(Bed::within(net.node(number)).await));
        }
        Self { net, beds }
    }

    /// Registers the script on all nodes under a name whose owner is this node.
    pub fn register_at(&self, owner: usize, script: &str) -> String {
        let names = (0..100).map(|number| format!("shell-{number}"));
        let server = self.net.key_of(owner, EntityKind::Upstream, names);
        for bed in &self.beds {
            bed.register(&server, self.beds[0].script(script));
        }
        server
    }

    pub fn log(&self) -> String {
        self.beds[0].log()
    }
}

/// The processes that were started and those that ended, in the order of the log.
pub(super) fn starts(log: &str) -> usize {
    log.matches("start ").count()
}

#[tokio::test]
async fn calls_on_all_nodes_reach_one_process_byte_for_byte() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let here = text(&nodes.beds[0].call(&server, "pid").await.unwrap());
    let there = text(&nodes.beds[1].call(&server, "pid").await.unwrap());
    assert_eq!(here, there);
    assert_eq!(starts(&nodes.log()), 1, "{}", nodes.log());

    let upstream = nodes.beds[1].upstreams.get(&name(&server), soon()).await.unwrap();
    assert_eq!(upstream.info().server_info.name, "shell");
    let params = r#"{ "name":"echo", "arguments":{"n":1e400,"z":123456789012345678901234567890} }"#;
    let params_raw = RawValue::from_string(params.to_owned()).unwrap();
    let options = CallOptions::on_behalf_of(Principal::node(), soon());
    let reply = upstream
        .request(method::TOOLS_CALL, Some(params_raw), options)
        .await
        .unwrap();
    let RawReply::Result(result) = reply else {
        panic!("{reply:?}")
    };
    assert!(result.get().contains(params), "{}", result.get());

    let no_such = upstream
        .request("no/such", None, CallOptions::own(soon()))
        .await
        .unwrap();
    assert!(matches!(no_such, RawReply::Error(_)), "{no_such:?}");
    let log = nodes.beds[0].upstreams.log(&name(&server));
    assert!(
        log.iter().any(|line| line.text.contains("token is [secret]")),
        "{log:?}"
    );
}

#[tokio::test]
async fn long_parameters_and_results_are_sent_in_pieces() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let upstream = nodes.beds[1].upstreams.get(&name(&server), soon()).await.unwrap();
    let long = "ä1".repeat(300_000);
    let params = raw(serde_json::json!({ "name": "echo", "arguments": { "long": long } }));
    let reply = upstream
        .request(method::TOOLS_CALL, params, CallOptions::own(soon()))
        .await
        .unwrap();
    let RawReply::Result(result) = reply else {
        panic!("{reply:?}")
    };
    assert!(result.get().contains(&long), "{} bytes", result.get().len());
}

#[tokio::test]
async fn progress_precedes_the_answer_and_lists_are_cached_until_they_change() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let upstream = nodes.beds[1].upstreams.get(&name(&server), soon()).await.unwrap();
    let (sender, mut progress) = mpsc::channel(8);
    let params = raw(serde_json::json!({ "name": "progress", "_meta": { "progressToken": "mine" } }));
    let options = CallOptions {
        progress: Some(sender),
        ..CallOptions::own(soon())
    };
    upstream
        .request(method::TOOLS_CALL, params, options)
        .await
        .unwrap();
    let notification = progress.recv().await.unwrap();
    assert!(
        notification
            .as_str()
            .contains(r#""progressToken":"mine","progress":1,"x":1e400"#),
        "{}",
        notification.as_str()
    );

    let heard = || {
        nodes.beds[1]
            .upstreams
            .diagnostics()
            .state(&name(&server), Audience::Others)
            == UpstreamState::Ready
    };
    testkit::eventually(testkit::PATIENCE, heard).await.unwrap();
    for _ in 0..3 {
        let tools = upstream.list(ListKind::Tools, soon()).await.unwrap();
        assert!(tools[0].raw.get().contains("123456789012345678901234567890"));
    }
    assert_eq!(nodes.log().matches("tools/list").count(), 1);
    let mut events = nodes.beds[1].upstreams.subscribe();
    nodes.beds[1].call(&server, "changed").await.unwrap();
    let event = tokio::time::timeout(testkit::PATIENCE, events.recv())
        .await
        .unwrap()
        .unwrap();
    assert!(matches!(event, UpstreamEvent::ListChanged { .. }), "{event:?}");
    upstream.list(ListKind::Tools, soon()).await.unwrap();
    assert_eq!(nodes.log().matches("tools/list").count(), 2);
}

#[tokio::test]
async fn calls_in_flight_are_listed_and_can_be_cancelled_on_both_nodes() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    nodes.beds[0].call(&server, "pid").await.unwrap();
    for canceller in [1, 0] {
        let bed = Arc::clone(&nodes.beds[1]);
        let called = server.clone();
        let call = tokio::spawn(async move { bed.call(&called, "hang").await });
        let listed = || nodes.beds.iter().all(|bed| bed.upstreams.calls().len() == 1);
        testkit::eventually(testkit::PATIENCE, listed).await.unwrap();
        let upstreams = &nodes.beds[canceller].upstreams;
        upstreams.cancel(upstreams.calls()[0].id).unwrap();
        let error = call.await.unwrap().unwrap_err();
        assert_eq!(error.code(), Code::CallCancelled, "{error}");
        let gone = || nodes.beds.iter().all(|bed| bed.upstreams.calls().is_empty());
        testkit::eventually(testkit::PATIENCE, gone).await.unwrap();
    }
    nodes.beds[0].logged("notifications/cancelled").await;
}

/// Runs work that needs no timer while the clock stands still, so that no timeout can pass.
async fn while_the_clock_stands<T>(work: impl Future<Output = T>) -> T {
    tokio::time::pause();
    // A paused clock does not jump to the next timeout while a blocking task runs.
    let (_working, ended) = std::sync::mpsc::sync_channel::<()>(1);
    let patience = blocking(move || ended.recv_timeout(testkit::PATIENCE));
    let output = tokio::select! {
        output = work => Some(output),
        _ = patience => None,
    };
    tokio::time::resume();
    output.expect("the work ends without a timer")
}

#[tokio::test]
async fn a_moving_server_finishes_its_calls_and_continues_on_the_new_owner() {
    let nodes = Nodes::new(2, 1).await;
    // The second node has not started yet; this name will belong to it.
    let server = {
        nodes.net.up(&[0, 1]).await;
        let server = nodes.register_at(1, LEGACY);
        nodes.net.up(&[0]).await;
        server
    };
    let first = text(&nodes.beds[0].call(&server, "pid").await.unwrap());
    let bed = Arc::clone(&nodes.beds[0]);
    let called = server.clone();
    let in_flight = tokio::spawn(async move { bed.call(&called, "wait").await });
    nodes.beds[0].logged(r#""name":"wait""#).await;
    let pooled_server = nodes.beds[0].upstreams.pooled_server(&name(&server)).unwrap();
    // The call ends after the handover has begun, and before the handover stops waiting for it.
    let finishing = while_the_clock_stands(async {
        while !pooled_server.phase.is_moving() {
            tokio::task::yield_now().await;
        }
        let listed = nodes.beds[0].upstreams.calls();
        let is_listed = listed.iter().any(|call| call.name.as_deref() == Some("wait"));
        assert!(is_listed, "a drain would miss the call: {listed:?}");
        std::fs::write(nodes.beds[0].log_path().with_extension("go"), "").unwrap();
        in_flight.await.unwrap()
    });
    let (finished, (), during) = tokio::join!(
        finishing,
        nodes.net.up(&[0, 1]),
        nodes.beds[0].call(&server, "pid")
    );
    let second = text(&during.unwrap());
    assert_ne!(first, second, "a new process");
    assert!(finished.is_ok(), "the call in flight was finished");
    assert_eq!(text(&nodes.beds[1].call(&server, "pid").await.unwrap()), second);
    let log = nodes.log();
    let end = log.rfind("end ").unwrap();
    let start = log.rfind("start ").unwrap();
    assert!(
        end < start,
        "the first process ended before the second began: {log}"
    );
    assert_eq!(starts(&log), 2);
}

#[tokio::test]
async fn a_moving_server_rejects_late_calls() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    bed.call("shell", "pid").await.unwrap();
    let pooled_server = bed.upstreams.pooled_server(&name("shell")).unwrap();
    // The handover has begun, and has not yet closed the connection.
    pooled_server.move_away();
    let params = raw(serde_json::json!({ "name": "home", "arguments": {} }));
    let options = CallOptions::own(soon());
    let late =
        pooled_server.request_for_client(method::TOOLS_CALL, Envelope::read(params.as_deref()), options);
    assert_eq!(late.await.unwrap_err(), UpstreamError::Stopped(name("shell")));
    assert_eq!(bed.upstreams.calls_in_flight(), 0);
    assert!(!bed.log().contains(r#""name":"home""#), "{}", bed.log());
}

#[tokio::test]
async fn when_the_owner_dies_calls_fail_lists_are_read_again_and_the_server_is_taken_over() {
    let nodes = Nodes::new(3, 3).await;
    let server = nodes.register_at(0, LEGACY);
    nodes.beds[0].call(&server, "pid").await.unwrap();
    let heard = || {
        nodes.beds[1..].iter().all(|bed| {
            bed.upstreams
                .diagnostics()
                .state(&name(&server), Audience::Others)
                == UpstreamState::Ready
        })
    };
    testkit::eventually(testkit::PATIENCE, heard).await.unwrap();
    let known = nodes.beds[1].upstreams.get(&name(&server), soon()).await.unwrap();
    known.tools(soon()).await.unwrap();
    let bed = Arc::clone(&nodes.beds[1]);
    let called = server.clone();
    let in_flight = tokio::spawn(async move { bed.call(&called, "hang").await });
    nodes.beds[0].logged(r#""name":"hang""#).await;
    nodes.net.kill(0);
    nodes.beds[0].shutdown().await;
    let error = in_flight.await.unwrap().unwrap_err();
    assert_eq!(error.code(), Code::UpstreamDied, "{error}");
    assert!(
        !error.is_retryable() && error.to_string().contains("check whether the call took effect"),
        "{error}"
    );

    let upstream = nodes.beds[1].upstreams.get(&name(&server), soon()).await;
    let bed = Arc::clone(&nodes.beds[1]);
    let called = server.clone();
    let waiting = tokio::spawn(async move { bed.call(&called, "pid").await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(!waiting.is_finished(), "it waits for a new owner");
    nodes.net.up(&[1, 2]).await;
    assert!(waiting.await.unwrap().is_ok());
    upstream.unwrap().tools(soon()).await.unwrap();
    assert_eq!(starts(&nodes.log()), 2, "{}", nodes.log());
}

#[tokio::test]
async fn a_new_owner_starts_a_server_in_use_before_the_first_call() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    nodes.beds[0].call(&server, "pid").await.unwrap();
    let heard = || {
        nodes.beds[1]
            .upstreams
            .diagnostics()
            .state(&name(&server), Audience::Others)
            == UpstreamState::Ready
    };
    testkit::eventually(testkit::PATIENCE, heard).await.unwrap();
    nodes.net.kill(0);
    nodes.beds[0].shutdown().await;
    nodes.net.up(&[1]).await;
    let started = || starts(&nodes.log()) == 2;
    testkit::eventually(testkit::PATIENCE, started).await.unwrap();
    testkit::eventually(testkit::PATIENCE, heard).await.unwrap();
}

#[tokio::test]
async fn without_an_owner_a_call_fails_at_its_deadline_with_the_reason() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    nodes.net.kill(0);
    let error = nodes.beds[1]
        .call_until(&server, "pid", Deadline::within(Duration::from_secs(3)))
        .await
        .unwrap_err();
    assert_eq!(error.code(), Code::NodeUnreachable, "{error}");
    assert!(error.is_retryable());
}

/// Other nodes start their processes shortly after the end of the lease.
#[tokio::test]
async fn without_a_lease_servers_are_suspended_at_once_even_if_the_starter_is_busy() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let bed = &nodes.beds[0];
    bed.call(&server, "pid").await.unwrap();
    let pooled_server = bed.upstreams.pooled_server(&name(&server)).unwrap();
    let directory = bed.system.directory();
    let starter = directory
        .reports()
        .into_iter()
        .find(|report| report.kind == "starter");
    directory
        .command(starter.unwrap().id, ActorCommand::Suspend)
        .unwrap();
    nodes.net.lose_lease(0);
    let node = nodes.net.node(0);
    let settling = tokio::spawn(async move { node.settle().await });
    let stands_still = || pooled_server.phase.is_suspended();
    testkit::eventually(testkit::PATIENCE, stands_still)
        .await
        .unwrap();
    settling.abort();
}

/// A call of the tool that asks for a form, for a client that supports forms, with the receiver of the questions.
async fn ask_for_a_form(
    bed: &Bed,
    server: &str,
) -> (
    impl Future<Output = Result<RawReply, UpstreamError>> + use<>,
    mpsc::Receiver<ServerQuestion>,
) {
    let forms = RawValue::from_string(r#"{"elicitation":{}}"#.to_owned()).unwrap();
    let profile = Profile::of(&ClientCapabilities::new(forms));
    let upstream = bed.upstreams.get(&name(server), soon()).await.unwrap();
    let upstream = bed
        .upstreams
        .for_clients(
            upstream,
            &OnBehalfOf {
                profile,
                ..OnBehalfOf::principal(&Principal::anonymous())
            },
            soon(),
        )
        .await
        .unwrap();
    let (to, questions) = QuestionsTo::channel(profile);
    let options = CallOptions {
        questions: Some(to),
        ..CallOptions::own(soon())
    };
    let params = raw(serde_json::json!({ "name": "ask", "arguments": {} }));
    let request = async move { upstream.request(method::TOOLS_CALL, params, options).await };
    (request, questions)
}

/// Calls the tool that asks for a form, for a client that answers `{"action":"accept"}`.
async fn call_and_answer(bed: &Bed, server: &str) -> serde_json::Value {
    let (request, mut questions) = ask_for_a_form(bed, server).await;
    let answering = async {
        let question = questions.recv().await.unwrap();
        assert_eq!(question.method, "elicitation/create");
        assert_eq!(
            question.params.as_ref().unwrap().get(),
            r#"{"message":"who?","n":1e400}"#
        );
        assert_eq!(question.key(), "question");
        let answer = RawValue::from_string(r#"{"action":"accept"}"#.to_owned()).unwrap();
        question.answer(&RawReply::Result(answer));
        questions
    };
    let (reply, _questions) = tokio::join!(request, answering);
    let RawReply::Result(result) = reply.unwrap() else {
        panic!("an error")
    };
    serde_json::from_str(result.get()).unwrap()
}

#[tokio::test]
async fn questions_reach_clients_on_all_nodes_from_a_process_for_their_capabilities() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let plain = text(&nodes.beds[1].call(&server, "pid").await.unwrap());
    let there = call_and_answer(&nodes.beds[1], &server).await;
    assert_eq!(there["answer"]["result"]["action"], "accept", "{there}");
    let here = call_and_answer(&nodes.beds[0], &server).await;
    assert_eq!(here["pid"], there["pid"], "one process for clients of one kind");
    assert_ne!(here["pid"], plain.as_str(), "and another for the rest");
    assert_eq!(starts(&nodes.log()), 2);
    let log = nodes.log();
    assert!(log.contains(r#""capabilities":{"elicitation":{}}"#), "{log}");
    assert!(log.contains(r#""capabilities":{}"#), "{log}");
}

#[tokio::test]
async fn a_server_of_both_eras_can_ask_clients_on_all_nodes() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, super::eras::BOTH);
    for bed in &nodes.beds {
        let forms = serde_json::json!({ "elicitation": {} });
        assert_eq!(super::eras::answer_to(bed, &server, "ask", forms).await, "Ada");
        let plain = super::eras::answer_to(bed, &server, "era", serde_json::json!({})).await;
        assert_eq!(plain, "modern");
    }
    assert_eq!(starts(&nodes.log()), 2, "one process for each era");
}

#[tokio::test]
async fn a_server_moves_despite_an_open_question_and_the_answer_still_arrives() {
    for is_caller_elsewhere in [false, true] {
        let nodes = Nodes::new(3, 3).await;
        let server = nodes.register_at(2, LEGACY);
        nodes.net.up(&[0, 1]).await;
        let address = Address::new(EntityKind::Upstream, server.as_str());
        let is_owner = matches!(nodes.net.node(0).locate(&address), ActorLocation::Here(_));
        let caller = usize::from(is_owner == is_caller_elsewhere);
        let (request, mut questions) = ask_for_a_form(&nodes.beds[caller], &server).await;
        let waiting = tokio::spawn(request);
        let question = questions.recv().await.unwrap();
        nodes.net.up(&[0, 1, 2]).await;
        nodes.beds[2].call(&server, "pid").await.unwrap();
        let answer = RawValue::from_string(r#"{"action":"accept"}"#.to_owned()).unwrap();
        question.answer(&RawReply::Result(answer));
        let answered = waiting.await.unwrap();
        assert!(matches!(answered, Ok(RawReply::Result(_))), "{answered:?}");
        let have_ended = || nodes.log().matches("end ").count() == 2;
        let ended = testkit::eventually(testkit::PATIENCE, have_ended).await;
        assert!(ended.is_ok(), "both former processes end: {}", nodes.log());
    }
}

#[tokio::test]
async fn a_client_on_another_node_gets_questions_and_log_messages_during_parallel_calls() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let bed = &nodes.beds[1];
    let ann = Client::new("ann");
    let parallel = async {
        nodes.beds[0].logged(r#""name":"hang""#).await;
        ann.call(bed, &server, "log").await;
        for _ in 0..3 {
            ann.next_notification().await;
        }
        let (answered, ()) = tokio::join!(ann.call(bed, &server, "ask"), ann.accept());
        assert!(answered.contains(r#""action":"accept""#), "{answered}");
    };
    tokio::select! {
        () = parallel => {}
        hung = ann.call(bed, &server, "hang") => panic!("{hung}"),
    }
}

#[tokio::test]
async fn a_request_of_troupe_itself_from_another_node_is_no_second_caller() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let call = async |bed: &Bed, tool: &str, options| {
        let upstream = bed.upstreams.get(&name(&server), soon()).await.unwrap();
        let params = raw(serde_json::json!({ "name": tool, "arguments": {} }));
        upstream.request(method::TOOLS_CALL, params, options).await
    };
    let own = call(&nodes.beds[1], "hang", CallOptions::own(soon()));
    let beside = async {
        nodes.beds[0].logged(r#""name":"hang""#).await;
        let (notifications, received) = mpsc::channel(16);
        let options = CallOptions {
            caller: Some(CallerId::of_session("ann")),
            progress: Some(notifications),
            ..CallOptions::own(soon())
        };
        call(&nodes.beds[0], "log", options).await.unwrap();
        assert_eq!(starts(&nodes.log()), 1, "both requests are at one process");
        assert_eq!(received.len(), 3, "the only caller gets the log messages");
    };
    tokio::select! {
        () = beside => {}
        hung = own => panic!("{hung:?}"),
    }
}

/// Calls `pid` for the principal with this key.
async fn pid_of(bed: &Bed, server: &str, who: &str) -> String {
    let principal = Principal {
        name: who.to_owned(),
        ..Principal::anonymous()
    };
    let on_behalf_of = OnBehalfOf::principal(&principal);
    let got = bed.upstreams.get_for(&name(server), &on_behalf_of, soon()).await;
    let upstream = got.unwrap();
    let params = raw(serde_json::json!({ "name": "pid", "arguments": {} }));
    let options = CallOptions::on_behalf_of(principal.clone(), soon());
    let reply = upstream.request(method::TOOLS_CALL, params, options);
    text(&reply.await.unwrap())
}

#[tokio::test]
async fn a_principal_has_one_process_on_all_nodes() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    for bed in &nodes.beds {
        bed.share(&server, Sharing::PerPrincipal);
    }
    let there = pid_of(&nodes.beds[1], &server, "ann").await;
    assert_eq!(pid_of(&nodes.beds[0], &server, "ann").await, there);
    assert_ne!(pid_of(&nodes.beds[1], &server, "bob").await, there);
    assert_eq!(starts(&nodes.log()), 3, "the node's own, and one for each");
}

#[tokio::test]
async fn a_private_list_is_read_for_each_principal_on_all_nodes() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, MODERN);
    let mut listed = Vec::new();
    for bed in &nodes.beds {
        bed.share(&server, Sharing::PerPrincipal);
        let of_all = bed.upstreams.get(&name(&server), soon()).await.unwrap();
        let mut tools = vec![of_all.tools(soon()).await.unwrap()[0].name.clone()];
        assert!(bed.upstreams.list_is_private(&name(&server), ListKind::Tools));
        for who in ["ann", "bob"] {
            let principal = Principal {
                name: who.to_owned(),
                ..Principal::anonymous()
            };
            let on_behalf_of = OnBehalfOf::principal(&principal);
            let own = bed.upstreams.get_for(&name(&server), &on_behalf_of, soon()).await;
            tools.push(own.unwrap().tools(soon()).await.unwrap()[0].name.clone());
        }
        listed.push(tools);
    }
    assert_eq!(listed[0], listed[1], "at both nodes the same");
    let own: std::collections::BTreeSet<&String> = listed[0].iter().collect();
    assert_eq!(own.len(), 3, "{listed:?}");
}
