//! Turns from the question to the answer, on one node.

use super::*;

#[tokio::test]
async fn a_question_is_answered_streamed_and_stored() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine")), Ok(text("half past one"))]);
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let mut events = node.conversations.subscribe(id, &ada()).unwrap();
    let answer = node
        .conversations
        .ask("what time is it in Tokyo?", Some(id), &ada(), soon())
        .await
        .unwrap();
    assert_eq!(
        (answer.turn.status, answer.turn.answer.as_str()),
        (TurnStatus::Answered, "half past nine")
    );
    let (tool, arguments, who) = script.calls.lock()[0].clone();
    assert_eq!((tool.as_str(), who.as_str()), ("get_current_time", "ada"));
    assert_eq!(Value::Object(arguments), json!({"timezone": "Asia/Tokyo"}));

    let mut heard = Vec::new();
    let mut streamed = String::new();
    while let Ok(event) = events.try_recv() {
        match Arc::unwrap_or_clone(event) {
            ConversationEvent::TurnStarted { .. } => heard.push("started"),
            ConversationEvent::TurnChanged { turn } => heard.push(match turn.status {
                TurnStatus::Routing => "routing",
                _ => "calling",
            }),
            ConversationEvent::AnswerChunk { text, .. } => streamed.push_str(&text),
            ConversationEvent::TurnEnded { .. } => heard.push("ended"),
            _ => {}
        }
    }
    assert_eq!(heard, ["started", "routing", "calling", "calling", "ended"]);
    assert_eq!(streamed, "half past nine");

    let second = node
        .conversations
        .ask("and in Paris?", Some(id), &ada(), soon())
        .await
        .unwrap();
    assert_eq!(second.turn.answer, "half past one");
    assert_eq!(script.calls.lock()[1].1["timezone"], "Europe/Paris");

    let summary = node.conversations.list(&ada()).unwrap().pop().unwrap();
    assert_eq!(
        (summary.title.as_str(), summary.turns),
        ("what time is it in Tokyo?", 2)
    );
    assert_eq!(node.conversations.get(id, &ada()).await.unwrap().history.len(), 2);
}

#[tokio::test]
async fn other_users_cannot_access_a_conversation() {
    let (_folder, store) = store();
    let node = node(&store, &scripted(Vec::new())).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let bob = Principal {
        name: "bob".to_owned(),
        ..ada()
    };
    assert!(node.conversations.list(&bob).unwrap().is_empty());
    let refused = node.conversations.get(id, &bob).await.unwrap_err();
    assert_eq!(refused.code(), Code::ConversationNotFound);
    assert!(node.conversations.subscribe(id, &bob).is_err());
    assert!(
        node.conversations
            .say(
                id,
                UserInput {
                    text: "hi".to_owned()
                },
                &bob
            )
            .await
            .is_err()
    );
    assert!(node.conversations.delete(id, &bob).await.is_err());

    let renamed = node
        .conversations
        .change(id, Some("Clocks".to_owned()), Some(true), &ada())
        .await
        .unwrap();
    assert_eq!((renamed.title.as_str(), renamed.pinned), ("Clocks", true));
    assert!(
        node.conversations
            .change(id, Some("  ".to_owned()), None, &ada())
            .await
            .is_err()
    );
    node.conversations.delete(id, &ada()).await.unwrap();
    assert!(node.conversations.list(&ada()).unwrap().is_empty());
    assert!(node.conversations.get(id, &ada()).await.is_err());
}

#[tokio::test]
async fn a_change_is_made_only_after_a_yes() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let asked = node
        .conversations
        .ask("send a mail message", None, &ada(), soon())
        .await
        .unwrap();
    assert_eq!(asked.turn.status, TurnStatus::ArgumentNeeded, "{:?}", asked.turn);
    let id = Some(asked.conversation_id);
    let asked = node
        .conversations
        .ask("to bob@example.org please", id, &ada(), soon())
        .await
        .unwrap();
    assert_eq!(asked.turn.status, TurnStatus::ApprovalNeeded, "{:?}", asked.turn);
    assert!(script.calls.lock().is_empty(), "it may change something");
    let sent = node.conversations.ask("yes", id, &ada(), soon()).await.unwrap();
    assert_eq!(sent.turn.answer, "sent", "{:?}", sent.turn);
    assert_eq!(script.calls.lock()[0].1["email"], "bob@example.org");
}

#[tokio::test]
async fn a_question_for_two_things_is_answered_by_two_calls_at_once() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine")), Ok(text("half past one"))]);
    let node = node(&store, &script).await;
    let question = "what time is it in Tokyo and in Paris?";
    let asked = node.conversations.ask(question, None, &ada(), soon()).await;
    let turn = asked.unwrap().turn;
    assert_eq!(turn.status, TurnStatus::Answered, "{turn:?}");
    let zones: Vec<&Value> = turn
        .calls
        .iter()
        .map(|call| &call.arguments["timezone"])
        .collect();
    assert_eq!(zones, ["Asia/Tokyo", "Europe/Paris"]);
    assert!(turn.answer.contains("half past nine") && turn.answer.contains("half past one"));
}

#[tokio::test]
async fn an_approval_applies_to_its_turn_only() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let question = "send a mail message to bob@example.org";
    let asked = node
        .conversations
        .ask(question, None, &ada(), soon())
        .await
        .unwrap();
    let id = asked.conversation_id;
    let turn_id = asked.turn.id;
    assert_eq!(
        asked.turn.approval.unwrap().calls[0].arguments["email"],
        "bob@example.org"
    );
    let approval = |turn_id| troupe_protocol::api::ApprovalDecision {
        turn_id,
        approved: true,
        number: None,
        rejected: Vec::new(),
        for_this_answer: false,
    };
    let other = TurnId::from_ulid(ulid::Ulid(1));
    let refused = node
        .conversations
        .decide(id, approval(other), &ada())
        .await
        .unwrap_err();
    assert_eq!(refused.code(), Code::ApprovalNotPending);
    let decided = node
        .conversations
        .decide(id, approval(turn_id), &ada())
        .await
        .unwrap();
    let turn = last_turn(&node, id).await;
    assert_eq!((turn.id, turn.answer.as_str()), (decided, "sent"));
    let again = node
        .conversations
        .decide(id, approval(turn_id), &ada())
        .await
        .unwrap_err();
    assert_eq!(again.code(), Code::ApprovalNotPending);
    assert_eq!(script.calls.lock().len(), 1);
}
