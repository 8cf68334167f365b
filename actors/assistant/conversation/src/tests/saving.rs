//! How many conversations an owner may save, and what single questions leave behind.

use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::TreeChange;

use super::*;
use crate::storage::ConversationTrees;
use crate::storage::record::{ConversationOwner, ConversationRecord, UnfinishedTurn};

const QUESTION: &str = "what time is it in Tokyo?";

fn saved_max(saved_max: usize) -> ConversationSettings {
    ConversationSettings {
        saved_max,
        ..ConversationSettings::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn single_questions_leave_saved_conversations_alone() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine")); 6]);
    let node = node_with(&store, &script, alone(), saved_max(2)).await;
    let conversations = &node.conversations;
    let first = conversations.open_titled(Some(" Clocks "), &ada()).await.unwrap();
    assert_eq!(first.title, "Clocks");
    let second = conversations.open(&ada()).await.unwrap();
    let mut asked = Vec::new();
    for _ in 0..4 {
        let answer = conversations.ask(QUESTION, None, &ada(), soon()).await.unwrap();
        asked.push(answer.conversation_id);
    }
    let listed: Vec<_> = conversations
        .list(&ada())
        .unwrap()
        .iter()
        .map(|summary| summary.id)
        .collect();
    assert!(listed.len() == 2 && listed.contains(&first.id) && listed.contains(&second.id));
    let again = conversations
        .ask("and in Paris?", Some(asked[0]), &ada(), soon())
        .await;
    assert_eq!(again.unwrap().turn.answer, "half past nine");

    let refused = conversations.open(&ada()).await.unwrap_err();
    assert_eq!(refused.code(), Code::TooManyConversations, "{refused}");
    let ada = ada();
    let pin = |id| conversations.change(id, None, Some(true), &ada);
    assert_eq!(
        pin(asked[0]).await.unwrap_err().code(),
        Code::TooManyConversations
    );
    conversations.delete(second.id, &ada).await.unwrap();
    assert!(pin(asked[0]).await.unwrap().pinned);
    assert_eq!(
        conversations.list(&ada).unwrap()[0].id,
        asked[0],
        "it is saved now"
    );

    let tomorrow = clock::now().unix_ms() + 25 * 3_600 * 1_000;
    conversations
        .ephemeral()
        .sweep(
            record::ConversationKind::SingleQuestion,
            Timestamp::from_unix_ms(tomorrow),
        )
        .await;
    assert_eq!(conversations.list(&ada).unwrap().len(), 2);
    assert!(conversations.get(asked[1], &ada).await.is_err());
    let is_asleep = || conversations.shared.awake_count() <= 2;
    eventually(PATIENCE, is_asleep).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_holds_for_requests_at_the_same_time_on_several_nodes() {
    let (_folder, store) = store();
    let net = Net::new(2, 2);
    let script = scripted(Vec::new());
    let first = node_with(&store, &script, net.node(0), saved_max(7)).await;
    let second = node_with(&store, &script, net.node(1), saved_max(7)).await;
    let ada = ada();
    let opening = (0..30).map(|number| {
        let node = if number % 2 == 0 { &first } else { &second };
        node.conversations.open(&ada)
    });
    let opened = join_all(opening).await;
    assert_eq!(opened.iter().filter(|opened| opened.is_ok()).count(), 7);
    for refused in opened.into_iter().filter_map(Result::err) {
        assert_eq!(refused.code(), Code::TooManyConversations, "{refused}");
    }
    let trees = ConversationTrees::open(&store).unwrap();
    assert_eq!(trees.index.of_kind(record::ConversationKind::Saved).count(), 7);
}

#[tokio::test]
async fn more_conversations_than_allowed_are_all_kept() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine"))]);
    let before = node(&store, &script).await;
    for _ in 0..5 {
        before.conversations.open(&ada()).await.unwrap();
    }
    before.root.shutdown().await;
    let node = node_with(&store, &script, alone(), saved_max(3)).await;
    assert!(node.conversations.open(&ada()).await.is_err());
    node.conversations
        .ask(QUESTION, None, &ada(), soon())
        .await
        .unwrap();
    assert_eq!(node.conversations.list(&ada()).unwrap().len(), 5);
}

#[tokio::test]
async fn a_conversation_is_listed_with_its_title_while_it_answers() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let question = UserInput {
        text: QUESTION.to_owned(),
    };
    node.conversations.say(id, question, &ada()).await.unwrap();
    let listed = node.conversations.list(&ada()).unwrap().remove(0);
    assert_eq!((listed.title.as_str(), listed.turns), (QUESTION, 1));
}

#[tokio::test]
async fn the_last_step_and_the_summary_are_one_write() {
    let (_folder, store) = store();
    let node = node(&store, &scripted(vec![Ok(text("half past nine"))])).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let mut feed = store.follow(&["conversations", "conversation.steps"]);
    let answer = node.conversations.ask(QUESTION, Some(id), &ada(), soon()).await;
    assert_eq!(answer.unwrap().turn.status, TurnStatus::Answered);
    let mut last = None;
    while let Some(change) = feed.next().now_or_never() {
        last = change;
    }
    let Some(TreeChange::Keys(keys)) = last else {
        panic!("{last:?}");
    };
    for tree in ["conversation.steps", "conversations"] {
        assert!(keys.iter().any(|key| key.tree == tree), "{tree}: {keys:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_summary_that_was_not_written_is_repaired_at_start() {
    let (_folder, store) = store();
    let trees = ConversationTrees::open(&store).unwrap();
    let id = ConversationId::from_ulid(ulid::Ulid(7));
    let at = Timestamp::from_unix_ms(1_000);
    let summary =
        json!({ "id": id, "title": "", "pinned": false, "created_at": at, "updated_at": at, "turns": 0 });
    let record = ConversationRecord {
        owner: ConversationOwner::of(&ada()),
        summary: serde_json::from_value(summary).unwrap(),
        passing: None,
    };
    trees.put(&record).await.unwrap();
    let event = |step| FlowEvent {
        correlation_id: troupe_protocol::id::CorrelationId(1),
        conversation_id: id,
        turn_id: TurnId::from_ulid(ulid::Ulid(1)),
        at,
        step,
    };
    let steps = [
        event(FlowStep::UserQueryReceived {
            text: QUESTION.to_owned(),
            replaces: None,
            client: None,
        }),
        event(FlowStep::AnswerReady {
            status: TurnStatus::Answered,
            text: "half past nine".to_owned(),
            missing: Vec::new(),
            problem: None,
            offers: Vec::new(),
        }),
    ];
    let begun: Option<&UnfinishedTurn> = None;
    trees.put_steps(0, &steps, begun, |_| ()).await.unwrap();

    let node = node(&store, &scripted(Vec::new())).await;
    let listed = || node.conversations.list(&ada()).unwrap().remove(0);
    eventually(PATIENCE, || listed().turns == 1).await.unwrap();
    assert_eq!((listed().title.as_str(), listed().updated_at), (QUESTION, at));
}

#[tokio::test(flavor = "multi_thread")]
async fn saved_conversations_are_deleted_only_after_a_retention_that_is_set() {
    const DAY: Duration = Duration::from_hours(24);
    for (retention, days, stays) in [
        (None, 9_999, true),
        (Some(DAY * 30), 29, true),
        (Some(DAY * 30), 31, false),
    ] {
        let (_folder, store) = store();
        let settings = ConversationSettings {
            retention,
            ..ConversationSettings::default()
        };
        let node = node_with(&store, &scripted(Vec::new()), alone(), settings).await;
        node.conversations.open(&ada()).await.unwrap();
        let later = Timestamp::from(clock::precise() + DAY * days);
        node.conversations
            .ephemeral()
            .sweep(record::ConversationKind::Saved, later)
            .await;
        let listed = node.conversations.list(&ada()).unwrap();
        assert_eq!(
            listed.len(),
            usize::from(stays),
            "{retention:?} after {days} days"
        );
    }
}
