//! Turns that are cancelled, or interrupted by a crash or a restart.

use super::*;

#[tokio::test]
async fn cancelling_stops_all_calls() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let question = UserInput {
        text: "what time is it in Tokyo and in Paris?".to_owned(),
    };
    node.conversations
        .say(id, question.clone(), &ada())
        .await
        .unwrap();
    eventually(PATIENCE, || script.calls.lock().len() == 2)
        .await
        .unwrap();
    let busy = node.conversations.say(id, question, &ada()).await.unwrap_err();
    assert_eq!(busy.code(), Code::TurnInProgress);
    assert!(node.conversations.cancel(id, &ada()).await.unwrap());
    eventually(PATIENCE, || *script.dropped.lock() == 2)
        .await
        .unwrap();
    let history = node.conversations.get(id, &ada()).await.unwrap().history;
    assert_eq!(history[0].status, TurnStatus::Cancelled);
    assert!(
        !node.conversations.cancel(id, &ada()).await.unwrap(),
        "there is nothing left to cancel"
    );
}

#[tokio::test]
async fn after_a_crash_a_harmless_call_is_made_again_and_another_is_reported() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    for (question, called, status) in [
        ("what time is it in Tokyo?", 2, TurnStatus::Answered),
        ("send a mail message to bob@example.org", 1, TurnStatus::Failed),
    ] {
        script.calls.lock().clear();
        let id = node.conversations.open(&ada()).await.unwrap().id;
        let mut question = question;
        if status == TurnStatus::Failed {
            let asked = node.conversations.ask(question, Some(id), &ada(), soon()).await;
            assert_eq!(asked.unwrap().turn.status, TurnStatus::ApprovalNeeded);
            question = "yes";
        }
        let said = UserInput {
            text: question.to_owned(),
        };
        node.conversations.say(id, said, &ada()).await.unwrap();
        eventually(PATIENCE, || script.calls.lock().len() == 1)
            .await
            .unwrap();
        script.answers.lock().push_back(Ok(text("done")));
        testkit::crash(&node.system, actor_id(&node, id).await, Crash::Panic).unwrap();
        let turn = last_turn(&node, id).await;
        assert_eq!(
            (turn.status, script.calls.lock().len()),
            (status, called),
            "{question}: {turn:?}"
        );
        script.answers.lock().clear();
    }
}

#[tokio::test]
async fn a_call_that_waits_for_an_approver_is_made_after_a_crash() {
    let (_folder, store) = store();
    let script = Arc::new(Script {
        is_held: true,
        ..Script::default()
    });
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let question = "send a mail message to bob@example.org";
    let asked = node.conversations.ask(question, Some(id), &ada(), soon()).await;
    assert_eq!(asked.unwrap().turn.status, TurnStatus::ApprovalNeeded);
    let yes = UserInput {
        text: "yes".to_owned(),
    };
    node.conversations.say(id, yes, &ada()).await.unwrap();
    eventually(PATIENCE, || script.calls.lock().len() == 1)
        .await
        .unwrap();
    script.answers.lock().push_back(Ok(text("sent")));
    testkit::crash(&node.system, actor_id(&node, id).await, Crash::Panic).unwrap();
    let turn = last_turn(&node, id).await;
    let calls = script.calls.lock().len();
    assert_eq!((turn.status, calls), (TurnStatus::Answered, 2), "{turn:?}");
}

#[tokio::test]
async fn an_interrupted_turn_continues_after_a_restart() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let first = node(&store, &script).await;
    let id = first.conversations.open(&ada()).await.unwrap().id;
    let question = UserInput {
        text: "what time is it in Tokyo?".to_owned(),
    };
    first.conversations.say(id, question, &ada()).await.unwrap();
    script.called.notified().await;
    first.root.shutdown().await;

    let script = scripted(vec![Ok(text("half past nine"))]);
    let second = node(&store, &script).await;
    script.called.notified().await;
    assert_eq!(last_turn(&second, id).await.answer, "half past nine");
    let history = second.conversations.get(id, &ada()).await.unwrap().history;
    assert_eq!(history.len(), 1);
    assert_eq!(second.conversations.list(&ada()).unwrap().len(), 1);
}
