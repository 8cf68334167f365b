//! Steps that share a write. Time stands still until nothing else can go on, so no wait ends by chance.

use troupe_protocol::approval::Approval;
use troupe_store::replicated::testkit::{join, part};

use super::*;

const QUESTION: &str = "what time is it in Tokyo?";

fn writes(store: &Store) -> u64 {
    let position = store.replicated_state().applied().unwrap();
    position.map_or(0, |position| u64::from_be_bytes(position.try_into().unwrap()))
}

#[tokio::test]
async fn a_question_that_only_reads_takes_one_write() {
    let (_folder, store) = store();
    join(std::slice::from_ref(&store));
    let node = node(&store, &scripted(vec![Ok(text("half past nine"))])).await;
    tokio::time::pause();
    let before = writes(&store);
    let answer = node
        .conversations
        .ask(QUESTION, None, &ada(), soon())
        .await
        .unwrap();
    assert_eq!(writes(&store) - before, 1);

    let id = answer.conversation_id;
    let trees = storage::ConversationTrees::open(&store).unwrap();
    let stored = ConversationState::rebuild(trees.steps(id).unwrap());
    assert_eq!(stored.last_turn(), Some(&answer.turn));
    let summary = trees.conversation(id).unwrap().unwrap().summary;
    assert_eq!((summary.turns, summary.title.as_str()), (1, QUESTION));
    assert_eq!(trees.unfinished_of(id).unwrap(), None);

    node.conversations.delete(id, &ada()).await.unwrap();
    assert_eq!(writes(&store) - before, 2);
    assert!(!trees.has(id).unwrap() && !trees.has_steps(id).unwrap());
    part(&[store]);
}

#[tokio::test]
async fn a_question_is_stored_and_acknowledged_while_a_slow_call_runs() {
    let (_folder, store) = store();
    join(std::slice::from_ref(&store));
    let node = node(&store, &scripted(Vec::new())).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    tokio::time::pause();
    let text = QUESTION.to_owned();
    node.conversations
        .say(id, UserInput { text }, &ada())
        .await
        .unwrap();
    let trees = storage::ConversationTrees::open(&store).unwrap();
    let stored = ConversationState::rebuild(trees.steps(id).unwrap());
    assert_eq!(stored.running_turn().unwrap().status, TurnStatus::Calling);
    assert!(trees.unfinished_of(id).unwrap().is_some());
    part(&[store]);
}

#[tokio::test]
async fn nothing_is_changed_or_published_before_it_is_stored() {
    let (_folder, store) = store();
    let log = join(std::slice::from_ref(&store));
    let script = scripted(vec![Ok(text("half past nine")), Ok(text("sent"))]);
    let mut settings = ConversationSettings::default();
    settings.approval.changing = Approval::Auto;
    let node = node_with(&store, &script, alone(), settings).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let mut events = node.conversations.subscribe(id, &ada()).unwrap();
    tokio::time::pause();
    let mail = "send a mail message to bob@example.org";
    let called = || Vec::from_iter(script.calls.lock().iter().map(|call| call.0.clone()));

    log.refuse(Some(no_quorum));
    for question in [QUESTION, mail] {
        let refused = node.conversations.ask(question, Some(id), &ada(), soon()).await;
        assert_eq!(refused.unwrap_err().code(), Code::NoQuorum);
    }
    assert_eq!(called(), ["get_current_time"]);
    assert!(events.is_empty(), "{:?}", events.try_recv());

    log.refuse(None);
    node.conversations
        .ask(mail, Some(id), &ada(), soon())
        .await
        .unwrap();
    assert_eq!(called(), ["get_current_time", "send_mail"]);
    assert_eq!(node.conversations.get(id, &ada()).await.unwrap().history.len(), 1);
    part(&[store]);
}
