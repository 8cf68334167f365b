//! Turns of which the store does not take a step, and conversations that cannot be read.

use troupe_protocol::conversation::Conversation;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::replicated::testkit::{TestLog, join, part};

use super::*;
use crate::storage::ConversationTrees;
use crate::storage::record::UnfinishedTurn;

const QUESTION: &str = "what time is it in Tokyo?";

fn nothing_heard() -> WriteError {
    WriteError::OutcomeUnknown
}

fn joined(store: &Store) -> Arc<TestLog> {
    join(std::slice::from_ref(store))
}

fn says(text: &str) -> UserInput {
    serde_json::from_value(json!({ "text": text })).unwrap()
}

#[tokio::test]
async fn a_message_that_cannot_be_stored_can_be_sent_again() {
    let (_folder, store) = store();
    let log = joined(&store);
    // A call that only reads may run before the message is refused.
    let script = scripted(["half past nine"; 3].map(text).map(Ok).into());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let refusals: [(fn() -> WriteError, Code); 2] = [
        (no_quorum, Code::NoQuorum),
        (nothing_heard, Code::WriteOutcomeUnknown),
    ];
    for (why, code) in refusals {
        log.refuse(Some(why));
        let refused = node.conversations.say(id, says(QUESTION), &ada()).await;
        assert_eq!(refused.unwrap_err().code(), code);
        log.refuse(None);
        assert!(
            node.conversations
                .get(id, &ada())
                .await
                .unwrap()
                .history
                .is_empty()
        );
    }
    let asked = node.conversations.ask(QUESTION, Some(id), &ada(), soon()).await;
    assert_eq!(asked.unwrap().turn.answer, "half past nine");
    part(&[store]);
}

#[tokio::test]
async fn an_abandoned_turn_is_not_resumed_later() {
    let (_folder, store) = store();
    let log = joined(&store);
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let mail = "send a mail message to bob@example.org";
    node.conversations
        .ask(mail, Some(id), &ada(), soon())
        .await
        .unwrap();
    node.conversations.say(id, says("yes"), &ada()).await.unwrap();
    eventually(PATIENCE, || script.calls.lock().len() == 1)
        .await
        .unwrap();
    log.refuse(Some(no_quorum));
    assert!(node.conversations.cancel(id, &ada()).await.unwrap());
    let last = |conversation: Conversation| conversation.history.into_iter().next_back().unwrap();
    let given_up = last(node.conversations.get(id, &ada()).await.unwrap());
    assert_eq!(given_up.status, TurnStatus::Failed);
    assert!(
        given_up.answer.contains("the others are away") && given_up.answer.contains("Check the data before"),
        "{}",
        given_up.answer
    );

    log.refuse(None);
    script.answers.lock().push_back(Ok(text("half past nine")));
    node.conversations
        .ask(QUESTION, Some(id), &ada(), soon())
        .await
        .unwrap();
    let trees = ConversationTrees::open(&store).unwrap();
    let read = ConversationState::rebuild(trees.steps(id).unwrap());
    let turns: Vec<TurnStatus> = read.turns().map(|turn| turn.status).collect();
    assert_eq!(
        turns,
        [
            TurnStatus::ApprovalNeeded,
            TurnStatus::Failed,
            TurnStatus::Answered
        ]
    );
    assert_eq!(trees.unfinished_of(id).unwrap(), None);
    part(&[store]);
}

#[tokio::test]
async fn an_expired_turn_ends_without_calls() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let yesterday = Timestamp::from_unix_ms(clock::now().unix_ms() - 24 * 3_600 * 1_000);
    let event = FlowEvent {
        correlation_id: CorrelationId(1),
        conversation_id: id,
        turn_id: TurnId::from_ulid(ulid::Ulid(1)),
        at: yesterday,
        step: FlowStep::UserQueryReceived {
            text: QUESTION.to_owned(),
            replaces: None,
            client: None,
        },
    };
    let begun = UnfinishedTurn {
        model: None,
        turn_id: event.turn_id,
        principal: ada(),
        since: yesterday,
        scope: Scope::All,
        instructions: None,
    };
    let trees = ConversationTrees::open(&store).unwrap();
    trees.put_steps(0, &[event], Some(&begun), |_| ()).await.unwrap();
    let turn = node
        .conversations
        .get(id, &ada())
        .await
        .unwrap()
        .history
        .remove(0);
    let problem = turn.problem.unwrap();
    assert_eq!(problem.code, Code::TurnBudgetSpent.to_string(), "{}", turn.answer);
    assert!(script.calls.lock().is_empty());
}

#[tokio::test]
async fn failing_conversations_do_not_end_the_others() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let at_work = node.conversations.open(&ada()).await.unwrap().id;
    node.conversations
        .say(at_work, says(QUESTION), &ada())
        .await
        .unwrap();
    eventually(PATIENCE, || script.calls.lock().len() == 1)
        .await
        .unwrap();
    for _ in 0..15 {
        let id = node.conversations.open(&ada()).await.unwrap().id;
        node.conversations.get(id, &ada()).await.unwrap();
        testkit::crash(&node.system, actor_id(&node, id).await, Crash::Error).unwrap();
        // Answered by its next life.
        node.conversations.get(id, &ada()).await.unwrap();
    }
    assert_eq!(*script.dropped.lock(), 0, "its call goes on");
}
