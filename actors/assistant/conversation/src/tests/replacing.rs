//! Questions in place of others, the choice of tools, and what a search finds.

use super::*;

fn said(text: &str) -> UserInput {
    UserInput {
        text: text.to_owned(),
    }
}

fn replacing(turn_id: TurnId) -> MessageDetails {
    MessageDetails {
        replaces: Some(turn_id),
        ..MessageDetails::default()
    }
}

/// The turn, once it has ended.
async fn ended(node: &Node, id: ConversationId, turn_id: TurnId) -> Turn {
    let ended = async || node.conversations.ended_turn(id, turn_id, &ada()).await.unwrap();
    loop {
        if let Some(turn) = ended().await {
            return turn;
        }
        tokio::task::yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_replaces_a_turn_and_those_after_it() {
    let (_folder, store) = store();
    let script = scripted(vec![
        Ok(text("one")),
        Ok(text("two")),
        Ok(text("three")),
        Ok(text("four")),
    ]);
    let node = node(&store, &script).await;
    let conversations = &node.conversations;
    let id = conversations.open(&ada()).await.unwrap().id;
    let mut asked = Vec::new();
    for question in ["what time is it in Tokyo?", "and in Paris?", "and in London?"] {
        asked.push(
            conversations
                .ask(question, Some(id), &ada(), soon())
                .await
                .unwrap()
                .turn
                .id,
        );
    }

    let mut events = conversations.subscribe(id, &ada()).unwrap();
    let instead = conversations
        .say_with(id, said("and in Berlin?"), replacing(asked[1]), &ada())
        .await
        .unwrap();
    let turn = ended(&node, id, instead).await;
    assert_eq!((turn.answer.as_str(), turn.replaces), ("four", Some(asked[1])));
    assert_eq!(script.calls.lock()[3].1["timezone"], "Europe/Berlin");
    let started = loop {
        if let ConversationEvent::TurnStarted { turn } = &*events.recv().await.unwrap() {
            break turn.replaces;
        }
    };
    assert_eq!(started, Some(asked[1]));

    let questions = || async {
        let history = conversations.get(id, &ada()).await.unwrap().history;
        history.into_iter().map(|turn| turn.question).collect::<Vec<_>>()
    };
    assert_eq!(questions().await, ["what time is it in Tokyo?", "and in Berlin?"]);
    assert_eq!(conversations.list(&ada()).unwrap()[0].turns, 2);
    let trees = &conversations.shared.trees;
    let kept = |turn: TurnId| trees.steps(id).unwrap().iter().any(|step| step.turn_id == turn);
    eventually(PATIENCE, || !kept(asked[1]) && !kept(asked[2]))
        .await
        .unwrap();

    let gone = conversations
        .say_with(id, said("?"), replacing(asked[1]), &ada())
        .await;
    assert_eq!(gone.unwrap_err().code(), Code::InvalidField);
    assert_eq!(questions().await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_conversation_uses_the_tools_of_its_virtual_server() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine"))]);
    let node = node(&store, &script).await;
    let conversations = &node.conversations;
    let name: ServerName = "office".parse().unwrap();
    let missing = conversations
        .open_with(None, Some(name.clone()), None, &ada())
        .await;
    assert_eq!(missing.unwrap_err().code(), Code::VirtualServerNotFound);
    let definition =
        serde_json::from_value(json!({"items": [{"server": "s", "name": "send_mail"}]})).unwrap();
    let virtual_servers = &conversations.shared.services.virtual_servers;
    let office = troupe_registry::VirtualServer::checked(name.clone(), definition, "ada").unwrap();
    virtual_servers.tree().put("office", &office).await.unwrap();
    virtual_servers.refresh().await;

    let opened = conversations
        .open_with(None, Some(name.clone()), None, &ada())
        .await
        .unwrap();
    assert_eq!(opened.virtual_server, Some(name));
    let ada = ada();
    let ask = || conversations.ask("what time is it in Tokyo?", Some(opened.id), &ada, soon());
    let turn = ask().await.unwrap().turn;
    assert!(turn.calls.is_empty(), "{turn:?}");

    let chosen = conversations
        .preferences()
        .use_virtual_server(opened.id, None, &ada)
        .await
        .unwrap();
    assert_eq!(chosen.virtual_server, None);
    assert_eq!(ask().await.unwrap().turn.answer, "half past nine");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_titles_questions_and_answers() {
    let (_folder, store) = store();
    let script = scripted(vec![Ok(text("half past nine"))]);
    let node = node(&store, &script).await;
    let conversations = &node.conversations;
    let clocks = conversations
        .open_titled(Some("Clocks"), &ada())
        .await
        .unwrap()
        .id;
    conversations.open_titled(Some("Mail"), &ada()).await.unwrap();
    conversations
        .ask("what time is it in Tokyo?", Some(clocks), &ada(), soon())
        .await
        .unwrap();

    let found = |text: &str| {
        let found = conversations.searcher().search(text, &ada()).unwrap().into_iter();
        found
            .map(|found| (found.summary.title, found.excerpt))
            .collect::<Vec<_>>()
    };
    let clocks = |excerpt: Option<&str>| vec![("Clocks".to_owned(), excerpt.map(str::to_owned))];
    assert_eq!(found("HALF past"), clocks(Some("half past nine")));
    assert_eq!(found("tokyo"), clocks(Some("what time is it in Tokyo?")));
    assert_eq!(found("clock"), clocks(None));
    assert_eq!(found("paris"), []);
}
