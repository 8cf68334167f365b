#![allow(clippy::unwrap_used)]
use serde_json::json;
use serde_json::value::to_raw_value;
use troupe_protocol::mcp::{Descriptor, ListKind};

use super::*;

fn name(text: &str) -> ServerName {
    text.parse().unwrap()
}

fn live(names: &[&str], is_connected: bool) -> Vec<LiveServer> {
    names
        .iter()
        .map(|text| LiveServer {
            name: name(text),
            description: String::new(),
            is_connected,
        })
        .collect()
}

fn tools(names: &[&str]) -> Vec<ToolDescriptor> {
    let tool = |name: &&str| {
        let raw = to_raw_value(&json!({"name": name, "description": "does it", "inputSchema": {}})).unwrap();
        Descriptor::read(ListKind::Tools, &raw).unwrap()
    };
    names.iter().map(tool).collect()
}

fn read(server: &str) -> RouterEffect {
    RouterEffect::ReadTools {
        server: name(server),
        failures: 0,
    }
}

fn recall(servers: &[&str]) -> RouterEffect {
    RouterEffect::Recall(servers.iter().map(|text| (name(text), String::new())).collect())
}

fn keep(server: &str, names: &[&str]) -> RouterEffect {
    RouterEffect::Keep(name(server), document(&name(server), "", &tools(names)).tools)
}

/// What the actor does on [`RouterEffect::Recall`], with these tools kept of each server.
fn look_up(state: &mut RouterState, servers: &[&str], stored: &[&str]) -> ToolCatalog {
    let mut recall = servers.iter().map(|text| (name(text), String::new())).collect();
    let mut catalog = state.begin_recall(&mut recall);
    for (server, description) in recall {
        catalog
            .upsert(document(&server, &description, &tools(stored)))
            .unwrap();
    }
    catalog
}

#[test]
fn a_server_is_read_when_it_comes_and_dropped_when_it_goes() {
    let mut state = RouterState::default();
    assert_eq!(
        state.live(live(&["a", "b"], true)),
        [read("a"), read("b"), recall(&["a", "b"])]
    );
    assert_eq!(state.live(live(&["a", "b"], true)), []);
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x", "y"])), &[]),
        [RouterEffect::Publish, keep("a", &["x", "y"])]
    );
    assert_eq!((state.tools_count(), state.unread_count()), (2, 1));
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x", "y"])), &[]),
        [],
        "nothing has changed"
    );
    assert_eq!(state.live(live(&["b"], true)), [RouterEffect::Publish]);
    assert_eq!(state.tools_count(), 0);
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x"])), &[]),
        [],
        "it is gone meanwhile"
    );
}

#[test]
fn stored_tools_are_used_until_a_server_is_reached() {
    let mut state = RouterState::default();
    assert_eq!(state.live(live(&["a"], false)), [recall(&["a"])]);
    assert_eq!(state.tools_changed(&name("a")), [], "it cannot be asked");
    let recalled = look_up(&mut state, &["a"], &["x"]);
    assert_eq!(state.recalled(recalled), [RouterEffect::Publish]);
    assert_eq!(state.tools_count(), 1);
    assert_eq!(
        state.stored_tools_changed([name("a"), name("unknown")]),
        [recall(&["a"])]
    );

    assert_eq!(state.live(live(&["a"], true)), [read("a")]);
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x"])), &[]),
        [],
        "they are as they were"
    );
    assert_eq!(
        state.stored_tools_changed([name("a")]),
        [],
        "this node has read them itself"
    );
}

#[test]
fn changes_during_a_lookup_take_precedence() {
    let mut state = RouterState::default();
    state.live(live(&["a", "b", "c"], true));
    let recalled = look_up(&mut state, &["a", "b", "c"], &["old"]);
    state.tools_read(&name("a"), Ok(&tools(&["x", "y"])), &[]);
    state.live(live(&["a", "c"], true));
    state.recalled(recalled);
    let (catalog, _) = state.sources();
    let count = |server: &str| catalog.server(server).map(|known| known.tools.len());
    assert_eq!((count("a"), count("b"), count("c")), (Some(2), None, Some(1)));

    let recalled = look_up(&mut state, &["a", "b"], &["old"]);
    state.recalled(recalled);
    assert_eq!(
        state.tools_count(),
        3,
        "neither what was read nor what is gone is looked up"
    );
}

#[test]
fn a_change_during_a_read_leads_to_one_more() {
    let mut state = RouterState::default();
    state.live(live(&["a"], true));
    assert_eq!(state.tools_changed(&name("a")), []);
    assert_eq!(state.tools_changed(&name("a")), []);
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x"])), &[]),
        [RouterEffect::Publish, keep("a", &["x"]), read("a")]
    );
    assert_eq!(state.tools_changed(&name("unknown")), []);
}

#[test]
fn a_failure_is_retried_with_the_number_of_failures() {
    let mut state = RouterState::default();
    state.live(live(&["a"], true));
    let failures: Vec<u32> = (0..3)
        .map(
            |_| match state.tools_read(&name("a"), Err("gone".to_owned()), &[]).pop() {
                Some(RouterEffect::ReadTools { failures, .. }) => failures,
                other => panic!("{other:?}"),
            },
        )
        .collect();
    assert_eq!(failures, [1, 2, 3]);
    assert_eq!(state.unreadable().count(), 1);
}

#[test]
fn texts_are_embedded_once_the_model_is_ready_and_once_only() {
    let mut state = RouterState::default();
    state.live(live(&["a"], true));
    state.tools_read(&name("a"), Ok(&tools(&["x"])), &[]);
    assert_eq!(state.model_ready(), [RouterEffect::Embed]);
    let (catalog, vectors) = state.sources();
    let texts = catalog.texts_to_embed(&vectors);
    assert_eq!(texts.len(), 2, "the tool and its server");
    let vectors = texts
        .iter()
        .map(|(hash, _)| (*hash, QuantizedVector::of(&[1.0, 0.0])))
        .collect();
    assert_eq!(
        state.embedded(vectors),
        [RouterEffect::PublishVectors],
        "the words are as they were"
    );
    state.live(Vec::new());
    state.live(live(&["a"], true));
    assert_eq!(
        state.tools_read(&name("a"), Ok(&tools(&["x"])), &[]),
        [RouterEffect::Publish, keep("a", &["x"])],
        "its vectors are still there"
    );
}

#[test]
fn a_server_beyond_the_limit_of_tools_is_left_out_and_reported() {
    let built_in = troupe_tools::builtin::document();
    let capacity = Capacity {
        tools_max: built_in.tools.len() + 1,
        ..Capacity::DEFAULT
    };
    let mut state = RouterState::new([built_in], capacity);
    state.live(live(&["a", "b"], true));
    for server in ["a", "b"] {
        state.tools_read(&name(server), Ok(&tools(&["read"])), &[]);
    }
    assert_eq!(state.tools_count(), capacity.tools_max);
    let (server, reason) = state.unreadable().next().unwrap();
    assert!(
        *server == name("b") && reason.contains("capacity.tools_max"),
        "{reason}"
    );
}

#[test]
fn a_tool_for_an_interface_only_is_hidden_from_models() {
    let server = ServerName::new("monitor").unwrap();
    for (meta, is_hidden) in [
        (r#"{"ui":{"visibility":["app"]}}"#, true),
        (r#"{"ui":{"visibility":["app","model"]}}"#, false),
        (r#"{"ui":{}}"#, false),
    ] {
        let raw = serde_json::value::RawValue::from_string(format!(r#"{{"name":"poll","_meta":{meta}}}"#));
        let tool = ToolDescriptor::read(troupe_protocol::mcp::ListKind::Tools, &raw.unwrap()).unwrap();
        let indexed = super::document(&server, "", &[tool]);
        assert_eq!(indexed.tools[0].hints.is_hidden_from_models, is_hidden, "{meta}");
    }
}

#[test]
fn a_new_description_is_published_without_asking_the_server() {
    let mut state = RouterState::default();
    let mut servers = live(&["a"], true);
    state.live(servers.clone());
    state.tools_read(&name("a"), Ok(&tools(&["one"])), &[]);
    servers[0].description = "invoices".to_owned();
    assert_eq!(state.live(servers), [RouterEffect::Publish]);
    assert!(state.build().knows("invoices"));
}
