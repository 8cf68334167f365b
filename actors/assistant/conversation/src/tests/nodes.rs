//! Conversations that are had on several nodes.

use super::*;

/// Nodes that share a store, as replicated trees are the same on all.
struct Nodes {
    net: Net,
    nodes: Vec<Node>,
    scripts: Vec<Arc<Script>>,
    _folder: tempfile::TempDir,
}

impl Nodes {
    async fn new(scripts: Vec<Arc<Script>>, up: usize) -> Self {
        let (folder, store) = store();
        let net = Net::new(scripts.len(), up);
        let mut nodes = Vec::new();
        for (number, script) in scripts.iter().enumerate() {
            nodes.push(node_of(&store, script, net.node(number)).await);
        }
        Self {
            net,
            nodes,
            scripts,
            _folder: folder,
        }
    }

    /// Opens conversations on the first node until one is this node's.
    async fn open_at(&self, owner: usize) -> ConversationId {
        loop {
            let id = self.nodes[0].conversations.open(&ada()).await.unwrap().id;
            if self.nodes[owner].conversations.dispatcher().is_here(id) {
                return id;
            }
        }
    }
}

#[tokio::test]
async fn a_conversation_runs_on_its_owner_and_is_reachable_from_every_node() {
    let scripts = vec![
        scripted(Vec::new()),
        scripted(vec![Ok(text("half past nine")), Ok(text("ten"))]),
    ];
    let nodes = Nodes::new(scripts, 2).await;
    let id = nodes.open_at(1).await;
    let [first, second] = [&nodes.nodes[0].conversations, &nodes.nodes[1].conversations];
    let mut events = first.subscribe(id, &ada()).unwrap();
    let answer = first
        .ask("what time is it in Tokyo?", Some(id), &ada(), soon())
        .await
        .unwrap();
    assert_eq!(answer.turn.answer, "half past nine");
    assert!(
        nodes.scripts[0].calls.lock().is_empty(),
        "its own node calls the tool"
    );
    let ended = async {
        loop {
            if let ConversationEvent::TurnEnded { turn } = &*events.recv().await.unwrap() {
                return turn.clone();
            }
        }
    };
    let heard = tokio::time::timeout(PATIENCE, ended).await.unwrap();
    assert_eq!(heard.id, answer.turn.id);

    let renamed = first
        .change(id, Some("Clocks".to_owned()), None, &ada())
        .await
        .unwrap();
    assert_eq!((renamed.title.as_str(), renamed.turns), ("Clocks", 1));
    let whole = [
        first.get(id, &ada()).await.unwrap(),
        second.get(id, &ada()).await.unwrap(),
    ];
    assert_eq!(whole[0], whole[1]);
    let listed = || {
        second
            .list(&ada())
            .unwrap()
            .iter()
            .any(|summary| summary.id == id && summary.title == "Clocks")
    };
    eventually(PATIENCE, listed).await.unwrap();

    first.delete(id, &ada()).await.unwrap();
    assert_eq!(
        second.get(id, &ada()).await.unwrap_err().code(),
        Code::ConversationNotFound
    );
}

#[tokio::test]
async fn a_question_whose_node_dies_is_answered_by_the_next() {
    let scripts = vec![scripted(vec![Ok(text("half past nine"))]), scripted(Vec::new())];
    let nodes = Nodes::new(scripts, 2).await;
    let id = nodes.open_at(1).await;
    let first = nodes.nodes[0].conversations.clone();
    #[expect(clippy::disallowed_methods, reason = "ends with the test")]
    let asked = tokio::spawn(async move {
        first
            .ask("what time is it in Tokyo?", Some(id), &ada(), soon())
            .await
    });
    nodes.scripts[1].called.notified().await;
    nodes.net.kill(1);
    nodes.net.up(&[0]).await;
    let answer = asked.await.unwrap().unwrap();
    assert_eq!(answer.turn.answer, "half past nine", "{:?}", answer.turn);
    let called = nodes.scripts.iter().map(|script| script.calls.lock().len());
    assert_eq!(
        called.collect::<Vec<_>>(),
        [1, 1],
        "the call is made again since it is harmless"
    );
}

#[tokio::test]
async fn a_moved_conversation_continues_its_turn_on_the_new_node() {
    let scripts = vec![
        scripted(Vec::new()),
        scripted(vec![Ok(text("half past nine")), Ok(text("ten"))]),
    ];
    let nodes = Nodes::new(scripts, 2).await;
    let id = nodes.open_at(1).await;
    nodes.net.up(&[0]).await;
    let first = nodes.nodes[0].conversations.clone();
    let asking = first.clone();
    #[expect(clippy::disallowed_methods, reason = "ends with the test")]
    let asked = tokio::spawn(async move {
        asking
            .ask("what time is it in Tokyo?", Some(id), &ada(), soon())
            .await
    });
    nodes.scripts[0].called.notified().await;
    nodes.net.up(&[0, 1]).await;
    assert_eq!(
        *nodes.scripts[0].dropped.lock(),
        1,
        "the call that does not end is given up"
    );
    let turn = asked.await.unwrap().unwrap().turn;
    assert_eq!(turn.answer, "half past nine", "{turn:?}");
    let next = first
        .ask("and in Paris?", Some(id), &ada(), soon())
        .await
        .unwrap();
    assert_eq!(next.turn.answer, "ten");
    assert_eq!(nodes.scripts[1].calls.lock()[1].1["timezone"], "Europe/Paris");
}

/// A former or later owner was still working.
#[tokio::test]
async fn a_turn_continued_by_another_node_shows_its_result() {
    let (_folder, store) = store();
    let script = scripted(Vec::new());
    let node = node(&store, &script).await;
    let id = node.conversations.open(&ada()).await.unwrap().id;
    let question = UserInput {
        text: "what time is it in Tokyo?".to_owned(),
    };
    node.conversations.say(id, question, &ada()).await.unwrap();
    script.called.notified().await;
    // Stores the steps that are held.
    node.conversations.get(id, &ada()).await.unwrap();
    let trees = storage::ConversationTrees::open(&store).unwrap();
    let steps = trees.steps(id).unwrap();
    let answered = FlowStep::AnswerReady {
        status: TurnStatus::Answered,
        text: "half past nine".to_owned(),
        missing: Vec::new(),
        problem: None,
        offers: Vec::new(),
    };
    let of_the_other = FlowEvent {
        step: answered,
        ..steps[0].clone()
    };
    trees
        .put_steps(steps.len(), &[of_the_other], None, |_| ())
        .await
        .unwrap();
    node.conversations.cancel(id, &ada()).await.unwrap();
    let history = node.conversations.get(id, &ada()).await.unwrap().history;
    assert_eq!(
        (history[0].status, history[0].answer.as_str()),
        (TurnStatus::Answered, "half past nine")
    );
}
