#![allow(clippy::unwrap_used)]
use std::time::Duration;

use troupe_protocol::jsonrpc::Message;
use troupe_protocol::mcp::{ClientCapabilities, Profile};
use troupe_runtime::Deadline;

use super::questions::ServerQuestion;
use super::*;
use crate::upstream::testkit::question;

fn table(calls_max: usize) -> Arc<CallTable> {
    Arc::new(CallTable::new(ServerName::new("time").unwrap(), calls_max))
}

fn principal(name: &str) -> Arc<Principal> {
    Arc::new(Principal {
        name: name.to_owned(),
        ..Principal::anonymous()
    })
}

fn new_call(progress: Option<ProgressTo>) -> NewCall {
    let method = "tools/call".into();
    let name = Some("now".into());
    NewCall {
        method,
        name,
        principal: Some(principal("ada")),
        correlation_id: None,
        progress,
        questions: None,
        long_call: None,
    }
}

fn asking(capabilities: &str) -> (NewCall, mpsc::Receiver<ServerQuestion>) {
    let raw = RawValue::from_string(capabilities.to_owned()).unwrap();
    let (to, questions) = QuestionsTo::channel(Profile::of(&ClientCapabilities::new(raw)));
    let call = NewCall {
        questions: Some(to),
        ..new_call(None)
    };
    (call, questions)
}

#[test]
fn a_call_with_an_open_question_does_not_count_as_working() {
    let table = table(9);
    let (form, mut forms) = asking(r#"{"elicitation":{}}"#);
    let form = table.begin(form).unwrap();
    let _plain = table.begin(new_call(None)).unwrap();
    assert_eq!(table.at_work(), 2);
    assert!(table.ask(Some(form.id), question("elicitation/create").0).is_ok());
    let asked = forms.try_recv().unwrap();
    assert_eq!((table.at_work(), table.len()), (1, 2));
    asked.fail("nobody");
    assert_eq!(table.at_work(), 2);
}

const ANN: Option<CallerId> = Some(CallerId(1));
const BOB: Option<CallerId> = Some(CallerId(2));
const FORMS: &str = r#"{"elicitation":{},"roots":{}}"#;

/// A call of this caller that the server works on, with the receiver of its questions.
fn at_server(
    table: &Arc<CallTable>,
    caller: Option<CallerId>,
    capabilities: &str,
) -> (OpenCall, mpsc::Receiver<ServerQuestion>) {
    at_server_for(table, caller, &format!("{caller:?}"), capabilities)
}

/// The same for a client of this principal.
fn at_server_for(
    table: &Arc<CallTable>,
    caller: Option<CallerId>,
    name: &str,
    capabilities: &str,
) -> (OpenCall, mpsc::Receiver<ServerQuestion>) {
    let (call, questions) = asking(capabilities);
    let call = NewCall {
        principal: Some(principal(name)),
        ..call
    };
    let call = table.begin_for(caller, call).unwrap();
    drop(table.arm(call.id, 1));
    table.mark_sent([call.id]);
    (call, questions)
}

/// The reason why no client was asked, if so.
fn refusal(table: &Arc<CallTable>, call: Option<u64>, method: &str) -> Option<UndeliveredReason> {
    let asked = table.ask(call, question(method).0);
    asked.err().map(|(_, reason)| reason)
}

#[test]
fn a_question_goes_to_the_client_of_its_call() {
    let table = table(9);
    assert_eq!(
        refusal(&table, None, "elicitation/create"),
        Some(UndeliveredReason::NoCall)
    );
    let (form, mut forms) = at_server(&table, ANN, r#"{"elicitation":{}}"#);
    let (model, mut models) = at_server(&table, BOB, r#"{"sampling":{}}"#);
    for (call, method, refused) in [
        (Some(form.id), "elicitation/create", None),
        (
            Some(form.id),
            "sampling/createMessage",
            Some(UndeliveredReason::Unsupported),
        ),
        (Some(model.id), "sampling/createMessage", None),
        (
            None,
            "elicitation/create",
            Some(UndeliveredReason::SeveralCallers),
        ),
        (None, "roots/list", Some(UndeliveredReason::Unsupported)),
    ] {
        assert_eq!(refusal(&table, call, method), refused, "{call:?} {method}");
    }
    assert!(forms.try_recv().is_ok() && models.try_recv().is_ok());
}

#[test]
fn a_question_during_parallel_calls_of_one_client_survives_the_end_of_the_first() {
    let table = table(9);
    let (first, mut first_asked) = at_server(&table, ANN, FORMS);
    let (_second, mut second_asked) = at_server(&table, ANN, FORMS);
    let (form, answer) = question("elicitation/create");
    assert!(table.ask(None, form).is_ok());
    assert_eq!(table.at_work(), 0, "it may belong to either");
    let form = first_asked.try_recv().unwrap();
    drop((first, first_asked));
    drop(form);
    assert!(answer.lock().is_none());
    drop(second_asked.try_recv().unwrap());
    assert!(answer.lock().as_ref().unwrap().contains("disconnected"));
}

#[test]
fn parallel_calls_of_one_client_get_one_question_each() {
    let table = table(9);
    let (_first, mut first_asked) = at_server(&table, ANN, FORMS);
    let (_second, mut second_asked) = at_server(&table, ANN, FORMS);
    assert!(table.ask(None, question("elicitation/create").0).is_ok());
    assert!(table.ask(None, question("elicitation/create").0).is_ok());
    let left = first_asked.try_recv();
    let right = second_asked.try_recv();
    assert!(left.is_ok() && right.is_ok());
    drop(left);
    assert!(second_asked.try_recv().is_ok(), "it may belong to the other call");
}

#[tokio::test(start_paused = true)]
async fn questions_about_an_abandoned_call_reach_only_its_caller() {
    let table = table(9);
    let (abandoned, _) = at_server(&table, ANN, FORMS);
    let given_up = abandoned.id;
    drop(abandoned);
    let (own, _own_asked) = at_server(&table, ANN, FORMS);
    assert_eq!(refusal(&table, None, "elicitation/create"), None);
    drop(own);
    let (_other, _other_asked) = at_server(&table, BOB, FORMS);
    let asked = || refusal(&table, None, "elicitation/create");
    assert_eq!(asked(), Some(UndeliveredReason::SeveralCallers));
    assert!(!table.complete(given_up, Err(TransportFailure::Lost("late".into()))));
    tokio::time::advance(attribution::ABANDONED_FOR).await;
    assert_eq!(asked(), None);
}

#[test]
fn abandoned_calls_of_the_same_principal_block_no_question_and_no_log_message() {
    let table = table(9);
    let (abandoned, _) = at_server_for(&table, ANN, "ann", FORMS);
    drop(abandoned);
    let (_other, mut asked) = at_server_for(&table, BOB, "ann", FORMS);
    assert_eq!(refusal(&table, None, "elicitation/create"), None);
    assert!(asked.try_recv().is_ok());
    assert!(table.hold(question("elicitation/create").0).is_ok());
    table.refuse_held();
    assert!(asked.try_recv().is_ok());
}

#[test]
fn a_question_waits_until_only_one_caller_is_possible() {
    let table = table(9);
    let (_own, mut asked) = at_server(&table, ANN, FORMS);
    let (other, _) = at_server(&table, BOB, FORMS);
    assert!(table.hold(question("elicitation/create").0).is_ok());
    let (_later, mut later_asked) = at_server(&table, BOB, FORMS);
    assert_eq!(table.refuse_held(), 0);
    assert!(asked.try_recv().is_err());
    table.complete(other.id, Err(TransportFailure::Lost("over".into())));
    assert!(asked.try_recv().is_ok());
    assert!(later_asked.try_recv().is_err());
}

#[test]
fn log_messages_during_parallel_calls_reach_their_only_client() {
    let table = table(9);
    let text = r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"level":"info","data":1}}"#;
    let message = Message::parse_str(text).unwrap();
    let (sender, mut notifications) = mpsc::channel(1);
    let listening = |caller| {
        let progress = ProgressTo {
            token: None,
            sender: sender.clone(),
            log_level: None,
        };
        table.begin_for(caller, new_call(Some(progress))).unwrap()
    };
    let _calls = [listening(ANN), listening(ANN)];
    let _probe = table.begin(new_call(None)).unwrap();
    assert_eq!(table.forward_to_caller(&message), Ok(()));
    assert_eq!(
        table.forward_to_caller(&message),
        Err(UndeliveredReason::SlowCaller)
    );
    assert_eq!(notifications.try_recv().unwrap().as_str(), text);
    assert!(
        notifications.try_recv().is_err(),
        "once, although it may belong to two calls"
    );
    let _other = listening(BOB);
    assert_eq!(
        table.forward_to_caller(&message),
        Err(UndeliveredReason::SeveralCallers)
    );
}

#[tokio::test(start_paused = true)]
async fn a_late_log_message_belongs_to_the_caller_of_the_last_call() {
    let table = table(9);
    let log = r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"level":"info","data":1}}"#;
    let late = || table.forward_to_caller(&Message::parse_str(log).unwrap());
    drop(table.begin_for(ANN, new_call(None)).unwrap());
    drop(table.begin_for(BOB, new_call(None)).unwrap());
    assert_eq!(late(), Err(UndeliveredReason::SeveralCallers));
    tokio::time::advance(Duration::from_secs(1)).await;
    drop(table.begin_for(BOB, new_call(None)).unwrap());
    assert_eq!(late(), Ok(()));
    let (sender, mut notifications) = mpsc::channel(4);
    let progress = ProgressTo {
        token: None,
        sender,
        log_level: None,
    };
    let next = table.begin_for(BOB, new_call(Some(progress))).unwrap();
    assert_eq!(notifications.try_recv().unwrap().as_str(), log);
    drop(next);
    tokio::time::advance(Duration::from_secs(3)).await;
    assert_eq!(late(), Err(UndeliveredReason::SeveralCallers));
}

#[test]
fn notifications_between_calls_arrive_with_the_next_call() {
    let table = table(9);
    table.set_has_tasks(true);
    let token = RawValue::from_string("\"mine\"".to_owned()).unwrap();
    let (sender, mut notifications) = mpsc::channel(4);
    let call = |token| {
        let sender = sender.clone();
        let progress = ProgressTo {
            token,
            sender,
            log_level: None,
        };
        table.begin_for(ANN, new_call(Some(progress))).unwrap()
    };
    let first = call(Some(token));
    let task = RawValue::from_string(r#"{"task":{"taskId":"t"}}"#.to_owned()).unwrap();
    table.note_reply(first.id, &RawReply::Result(task));
    let id = first.id;
    drop(first);
    let progress = format!(
        r#"{{"jsonrpc":"2.0","method":"notifications/progress","params":{{"progressToken":{id},"progress":2}}}}"#
    );
    table.progress(id, &Message::parse_str(&progress).unwrap());
    let log = r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"level":"info","data":1}}"#;
    assert_eq!(table.forward_to_caller(&Message::parse_str(log).unwrap()), Ok(()));
    assert!(notifications.try_recv().is_err());

    let second = call(None);
    assert!(
        notifications
            .try_recv()
            .unwrap()
            .as_str()
            .contains(r#""progressToken":"mine""#)
    );
    assert_eq!(notifications.try_recv().unwrap().as_str(), log);
    table.progress(id, &Message::parse_str(&progress).unwrap());
    assert!(notifications.try_recv().is_ok(), "with a call in flight, at once");
    drop(second);
    let _other = table.begin_for(BOB, new_call(None)).unwrap();
    drop(_other);
    assert_eq!(
        table.forward_to_caller(&Message::parse_str(log).unwrap()),
        Err(UndeliveredReason::SeveralCallers)
    );
}

#[tokio::test(start_paused = true)]
async fn progress_restarts_the_timeout_until_the_deadline() {
    const TIMEOUT: Duration = Duration::from_secs(60);
    let table = table(9);
    let call = table.begin(new_call(None)).unwrap();
    let text = format!(
        r#"{{"jsonrpc":"2.0","method":"notifications/progress","params":{{"progressToken":{},"progress":1}}}}"#,
        call.id
    );
    for (reports, deadline_s, ended_after_s, waited_s) in
        [(0, 600, 60, 60), (3, 600, 210, 60), (99, 600, 600, 600)]
    {
        let began = Instant::now();
        let deadline = Deadline::within(Duration::from_secs(deadline_s));
        table.restart_timeout(call.id);
        let reporting = async {
            for _ in 0..reports {
                tokio::time::sleep(Duration::from_secs(50)).await;
                table.progress(call.id, &Message::parse_str(&text).unwrap());
            }
            std::future::pending::<Duration>().await
        };
        let waited = tokio::select! {
            waited = table.timed_out(call.id, Some(TIMEOUT), deadline) => waited,
            waited = reporting => waited,
        };
        let seconds = (began.elapsed().as_secs(), waited.as_secs());
        assert_eq!(seconds, (ended_after_s, waited_s), "{reports} reports");
    }
}

#[tokio::test(start_paused = true)]
async fn the_timeout_does_not_run_while_the_client_answers() {
    let table = table(9);
    let (call, mut asked) = at_server(&table, ANN, FORMS);
    let began = Instant::now();
    let answering = async {
        tokio::time::sleep(Duration::from_secs(50)).await;
        assert_eq!(refusal(&table, None, "elicitation/create"), None);
        let form = asked.recv().await.unwrap();
        tokio::time::sleep(Duration::from_secs(200)).await;
        form.fail("closed");
        std::future::pending::<Duration>().await
    };
    let deadline = Deadline::within(Duration::from_secs(3_600));
    tokio::select! {
        _ = table.timed_out(call.id, Some(Duration::from_secs(60)), deadline) => {}
        _ = answering => {}
    }
    assert_eq!(began.elapsed().as_secs(), 310);
}

#[test]
fn a_call_is_listed_until_it_is_dropped_and_their_number_is_limited() {
    let table = table(1);
    let call = table.begin(new_call(None)).unwrap();
    let listed = table.list();
    assert_eq!(
        (listed[0].id, listed[0].principal.as_deref()),
        (CallId(call.id), Some("ada"))
    );
    assert!(matches!(
        table.begin(new_call(None)),
        Err(TransportFailure::Overloaded(_))
    ));
    drop(call);
    assert_eq!(table.len(), 0);
    assert!(table.begin(new_call(None)).is_ok());
}

#[tokio::test]
async fn a_lost_connection_loses_sent_calls_and_allows_others_to_be_repeated() {
    let table = table(9);
    let sent = table.begin(new_call(None)).unwrap();
    let queued = table.begin(new_call(None)).unwrap();
    let waiting = table.begin(new_call(None)).unwrap();
    let sent_answer = table.arm(sent.id, 1);
    let queued_answer = table.arm(queued.id, 1);
    table.mark_sent([sent.id]);
    table.connection_lost(2, &"another".into());
    table.connection_lost(1, &"killed".into());
    assert_eq!(
        sent_answer.await.unwrap().unwrap_err(),
        TransportFailure::Lost("killed".into())
    );
    assert_eq!(
        queued_answer.await.unwrap().unwrap_err(),
        TransportFailure::NotSent("killed".into())
    );
    // The third was not yet given to a connection, so nothing happens to it.
    assert!(table.cancel(CallId(waiting.id)));
    assert!(!table.cancel(CallId(waiting.id)));
}

#[tokio::test]
async fn progress_is_reported_with_the_callers_token() {
    let table = table(9);
    let (sender, mut receiver) = mpsc::channel(1);
    let token = RawValue::from_string("\"mine\"".to_owned()).unwrap();
    let call = table
        .begin(new_call(Some(ProgressTo {
            token: Some(token),
            sender,
            log_level: None,
        })))
        .unwrap();
    let text = format!(
        r#"{{"jsonrpc":"2.0","method":"notifications/progress","params":{{"progressToken":{},"progress":0.5}}}}"#,
        call.id
    );
    for _ in 0..3 {
        table.progress(call.id, &Message::parse_str(&text).unwrap());
    }
    let expected = r#"{"jsonrpc":"2.0","method":"notifications/progress","params":{"progressToken":"mine","progress":0.5}}"#;
    assert_eq!(receiver.recv().await.unwrap().as_str(), expected);
    assert!(receiver.try_recv().is_err(), "what does not fit is dropped");
}

#[test]
fn the_limit_of_calls_can_change_and_does_not_apply_to_the_nodes_own_calls() {
    let table = table(1);
    let _first = table.begin(new_call(None)).unwrap();
    assert!(table.begin(new_call(None)).is_err());
    let own = || NewCall {
        principal: None,
        ..new_call(None)
    };
    let own_calls: Vec<OpenCall> = (0..OWN_CALLS_RESERVED)
        .map(|_| table.begin(own()).unwrap())
        .collect();
    assert!(table.begin(own()).is_err());
    drop(own_calls);
    table.allow(2);
    assert!(table.begin(new_call(None)).is_ok());
}
