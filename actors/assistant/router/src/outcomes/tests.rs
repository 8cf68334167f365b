#![allow(clippy::unwrap_used)]

use serde_json::json;
use troupe_protocol::event::FlowStep;
use troupe_protocol::time::Timestamp;
use troupe_runtime::SystemConfig;
use troupe_runtime::clock;
use troupe_runtime::testkit::{PATIENCE, eventually, start};
use troupe_store::replicated::testkit::{join, part};

use super::*;

fn events(conversation: ulid::Ulid, steps: Vec<FlowStep>) -> Vec<FlowEvent> {
    let event = json!({
        "correlation_id": "0af7651916cd43dd8448eb211c80319c", "conversation_id": conversation, "turn_id": ulid::Ulid::generate(),
        "at": Timestamp::from_unix_ms(0), "event": "UserQueryReceived", "text": "what time is it"
    });
    let first: FlowEvent = serde_json::from_value(event).unwrap();
    let of_step = |step| FlowEvent {
        step,
        ..first.clone()
    };
    let mut events = vec![first.clone()];
    events.extend(steps.into_iter().map(of_step));
    events
}

/// A call that was answered.
fn answered() -> Vec<FlowStep> {
    let started = FlowStep::McpCallStarted {
        server: "time".to_owned(),
        tool: "now".to_owned(),
        arguments: json!({}),
        safe_to_repeat: true,
        question: None,
        in_turn: false,
        may_change: None,
        in_script: false,
    };
    let result = json!({"content": []});
    vec![
        started,
        FlowStep::McpResponseReady {
            call: 0,
            result,
            duration_ms: 1,
            files: Vec::new(),
            table: None,
        },
    ]
}

#[tokio::test]
async fn outcomes_of_all_nodes_are_summed_until_they_are_reset() {
    let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let stores = folders
        .each_ref()
        .map(|folder| Store::open(folder.path()).unwrap());
    join(&stores);
    let mut nodes = Vec::new();
    for store in &stores {
        let system = System::new(SystemConfig::default());
        let outcomes = Outcomes::new(store, NodeId::from_ulid(ulid::Ulid::generate()));
        let flow = broadcast::Sender::new(64);
        let of_actor = flow.clone();
        let spec = outcomes.child(&system, ActorPath::new("node/outcomes"), move || {
            of_actor.subscribe()
        });
        let root = start(&system, vec![spec]).await.unwrap();
        eventually(PATIENCE, || flow.receiver_count() == 1).await.unwrap();
        for event in events(ulid::Ulid::generate(), answered()) {
            flow.send(event).unwrap();
        }
        nodes.push((outcomes, root));
    }
    let both_counted = |outcomes: &Outcomes| {
        let listed = outcomes.list();
        listed
            .first()
            .is_some_and(|tool| (tool.succeeded - 2.0).abs() < 0.01)
    };
    for (outcomes, _) in &nodes {
        eventually(PATIENCE, || both_counted(outcomes)).await.unwrap();
        assert!(outcomes.tool_prior("time") > 0.0);
        assert!(outcomes.tool_prior("other").abs() < f32::EPSILON);
    }
    assert_eq!(nodes[0].0.reset(Some("other"), None).await.unwrap(), 0);
    assert_eq!(nodes[0].0.reset(Some("time"), Some("now")).await.unwrap(), 1);
    for (outcomes, _) in &nodes {
        eventually(PATIENCE, || outcomes.list().is_empty()).await.unwrap();
    }
    drop(nodes);
    part(&stores);
}

#[tokio::test]
async fn stored_outcomes_are_not_counted_again() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let log = join(std::slice::from_ref(&store));
    let storage = OutcomeStore::new(&store, NodeId::from_ulid(ulid::Ulid(1)));
    let tool = |tool: &str| ToolName {
        server: "time".to_owned(),
        tool: tool.to_owned(),
    };
    let once = DecayedCounts::of(CallOutcome::Succeeded, clock::now());
    let mut waiting: HashMap<_, _> = [(tool("now"), once), (tool("then"), once)].into();
    log.refuse(Some(|| WriteError::NoQuorum {
        reason: String::new(),
    }));
    assert!(storage.add(&mut waiting, clock::now()).await.is_err());
    assert_eq!(waiting.len(), 2);
    log.refuse(None);
    storage.add(&mut waiting, clock::now()).await.unwrap();
    assert!(waiting.is_empty());
    let counted: f64 = storage.read()["time"].values().map(|tally| tally.succeeded).sum();
    assert!((counted - 2.0).abs() < 0.01, "{counted}");
    part(&[store]);
}
