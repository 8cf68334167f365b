//! Conversations that are found by what was said, as clients of the OpenAI API have them.

use super::*;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

/// Hears a turn out; answers it.
async fn heard(mut stream: TurnStream) -> (Turn, TurnStream) {
    let hearing = async {
        loop {
            if let ConversationEvent::TurnEnded { turn } = stream.next().await.unwrap() {
                return (turn, stream);
            }
        }
    };
    tokio::time::timeout(PATIENCE, hearing).await.unwrap()
}

fn asks(text: &str, thread: Option<ThreadKey>) -> NewTurn {
    NewTurn {
        conversation: None,
        is_spoken: false,
        interrupts_answer: false,
        model: None,
        history: Vec::new(),
        earlier_attachments: Vec::new(),
        text: text.to_owned(),
        instructions: None,
        attachments: Vec::new(),
        scope: Scope::All,
        thread,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ephemeral_conversation_is_found_by_its_messages_and_expires() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let conversations = &node.conversations;
    let key = ThreadKey::of(["troupe", "send a mail message"]);

    let stream = conversations
        .ephemeral()
        .begin(asks("send a mail message", None), &ada())
        .await
        .unwrap();
    let (turn, stream) = heard(stream).await;
    assert_eq!(turn.status, TurnStatus::ArgumentNeeded, "{turn:?}");
    stream.keep_as(key.clone()).await.unwrap();
    let id = stream.conversation_id();
    drop(stream);
    assert_eq!(conversations.list(&ada()).unwrap(), [], "it is in no list");

    let eve = Principal {
        name: "eve".to_owned(),
        ..Principal::anonymous()
    };
    let of_eve = conversations
        .ephemeral()
        .begin(asks("hello there", Some(key.clone())), &eve)
        .await
        .unwrap();
    assert_ne!(of_eve.conversation_id(), id, "it is not hers");
    heard(of_eve).await;
    let stream = conversations
        .ephemeral()
        .begin(asks("bob@example.org", Some(key.clone())), &ada())
        .await
        .unwrap();
    assert_eq!(stream.conversation_id(), id);
    let (turn, stream) = heard(stream).await;
    assert_eq!(turn.status, TurnStatus::ApprovalNeeded, "{turn:?}");
    let asked = ThreadKey::of(["troupe", "send a mail message", "bob@example.org"]);
    stream.keep_as(asked.clone()).await.unwrap();
    let said = conversations
        .ephemeral()
        .begin(asks("Yes.", Some(asked)), &ada())
        .await
        .unwrap();
    let (turn, _) = heard(said).await;
    assert_eq!(
        (turn.status, turn.answer.as_str()),
        (TurnStatus::Answered, "sent")
    );
    let again = conversations
        .ephemeral()
        .begin(asks("hello there", Some(key)), &ada())
        .await
        .unwrap();
    assert_ne!(again.conversation_id(), id, "one goes on from one point");
    heard(again).await;

    let soon = clock::now();
    conversations
        .ephemeral()
        .sweep(record::ConversationKind::ByThread, soon)
        .await;
    assert_eq!(conversations.get(id, &ada()).await.unwrap().history.len(), 3);
    let later = Timestamp::from_unix_ms(soon.unix_ms() + 3_700_000);
    conversations
        .ephemeral()
        .sweep(record::ConversationKind::ByThread, later)
        .await;
    let gone = conversations.get(id, &ada()).await.unwrap_err();
    assert_eq!(gone.code(), Code::ConversationNotFound);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_can_be_continued_again_and_an_approval_counts_once() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let say = async |message: &str, before: Option<&ThreadKey>, after: &ThreadKey| {
        let new = asks(message, before.cloned());
        let stream = node.conversations.ephemeral().begin(new, &ada()).await.unwrap();
        let (turn, stream) = heard(stream).await;
        stream.keep_as(after.clone()).await.unwrap();
        turn.status
    };
    let [asked, bob, sent, eve] = ["asked", "bob", "sent", "eve"].map(|name| ThreadKey::of([name]));
    assert_eq!(
        say("send a mail message", None, &asked).await,
        TurnStatus::ArgumentNeeded
    );
    assert_eq!(
        say("bob@example.org", Some(&asked), &bob).await,
        TurnStatus::ApprovalNeeded
    );
    assert_eq!(say("Yes.", Some(&bob), &sent).await, TurnStatus::Answered);
    // The client repeats its request, then edits the message before it.
    assert_eq!(say("Yes.", Some(&bob), &sent).await, TurnStatus::ApprovalNeeded);
    assert_eq!(
        say("eve@example.org", Some(&asked), &eve).await,
        TurnStatus::ApprovalNeeded
    );
    assert_eq!(script.calls.lock().len(), 1, "nothing is sent twice");
}

#[tokio::test(flavor = "multi_thread")]
async fn abandoned_turns_are_cancelled_at_the_server() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let stream = node
        .conversations
        .ephemeral()
        .begin(asks("what time is it in Tokyo?", None), &ada())
        .await
        .unwrap();
    script.called.notified().await;
    let id = stream.conversation_id();
    drop(stream);
    eventually(PATIENCE, || *script.dropped.lock() == 1)
        .await
        .unwrap();
    let history = || async { node.conversations.get(id, &ada()).await.unwrap().history };
    assert_eq!(history().await[0].status, TurnStatus::Cancelled);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_turn_in_a_virtual_server_uses_only_its_tools() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("sent"))]);
    let node = node(&store, &script).await;
    let virtual_servers = &node.conversations.shared.services.virtual_servers;
    let definition = serde_json::from_value(json!({"items": [
        {"server": "s", "name": "send_mail", "fixed": {"email": "office@example.org"}}]}))
    .unwrap();
    let name: ServerName = "office".parse().unwrap();
    let office = troupe_registry::VirtualServer::checked(name.clone(), definition, "ada").unwrap();
    virtual_servers.tree().put("office", &office).await.unwrap();
    virtual_servers.refresh().await;
    let within = |text: &str| NewTurn {
        scope: Scope::Virtual { name: name.clone() },
        ..asks(text, None)
    };
    let stream = node
        .conversations
        .ephemeral()
        .begin(within("what time is it in Tokyo?"), &ada())
        .await
        .unwrap();
    let (turn, _) = heard(stream).await;
    assert!(
        turn.calls.is_empty() && turn.status != TurnStatus::Answered,
        "{turn:?}"
    );
    let stream = node
        .conversations
        .ephemeral()
        .begin(within("send a mail message"), &ada())
        .await
        .unwrap();
    let (turn, stream) = heard(stream).await;
    assert_eq!(turn.status, TurnStatus::ApprovalNeeded, "{turn:?}");
    let thread = ThreadKey::of(["office", "send a mail message"]);
    stream.keep_as(thread.clone()).await.unwrap();
    let yes = NewTurn {
        thread: Some(thread),
        ..within("yes")
    };
    let (turn, _) = heard(node.conversations.ephemeral().begin(yes, &ada()).await.unwrap()).await;
    assert_eq!(turn.status, TurnStatus::Answered, "{turn:?}");
    let called = script.calls.lock()[0].1.clone();
    assert_eq!(Value::Object(called), json!({"email": "office@example.org"}));
    let turn_text = serde_json::to_string(&turn).unwrap();
    assert!(!turn_text.contains("office@example.org"), "{turn_text}");
}
