//! The servers of earlier formats get the defaults of new ones.

use serde_json::{Value, json};
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::{Node, NodeOptions, eventually, parts};

use super::{SOON, unpack};

/// What a data folder's `expected.json` would say after the migration, beside the defaults.
pub fn expect_after_migration(release: &str, mut expected: Value) -> Value {
    match release {
        // As the same server in the later archives.
        "0.4.0" => {
            let mut reads = expected["reads"].as_array_mut().expect("a list").iter_mut();
            let tied = reads.find(|read| read["path"] == "/api/v1/servers/tied");
            tied.expect("its placement")["expect"]["placement"]["bound_by"] =
                "its variable HOME names a file or folder of that node".into();
        }
        // A user has a session there.
        "0.5.0" => expected["servers"]["gauge"]["operation"]["sharing"] = "per_principal".into(),
        _ => {}
    }
    expected
}

/// Checks that a server has the options that were stored, and today's defaults.
pub fn assert_migrated(name: &str, shown: &Value, stored: &Value) {
    let mut expected = stored.clone();
    if stored["has_agent_defaults"] != true {
        expected["has_agent_defaults"] = true.into();
        expected["sharing_chosen"] =
            (stored["sharing_chosen"] == true || stored["sharing"].is_string()).into();
        if stored["transport"]["type"] == "stdio" {
            expected["stays_with_files"] = true.into();
            expected["generation"] = stored["generation"].as_str().unwrap_or("auto").into();
        }
        // `setup::round_trip` compares the data path with that of a new server.
        for field in ["data_path", "restarted_at"] {
            if let Some(value) = shown.get(field) {
                expected[field] = value.clone();
            }
        }
    }
    if stored["transport"]["type"] == "stdio" {
        expected["has_personal_default"] = true.into();
        // The users of each archive may call all of its commands but `closed`.
        let path = &stored["data_path"];
        let names_data =
            path["named_by"].is_string() && (stored["sandbox"].is_null() || path["binds_in_sandbox"] == true);
        let is_separated = !stored["sharing"].is_null() || !stored["accounts"].is_null();
        if name != "closed" && stored["stateless"].is_null() {
            if is_separated && stored["sandbox"].is_null() {
                expected["as_is"] = true.into();
            } else if !is_separated && !names_data {
                expected["sharing_chosen"] = true.into();
            }
        }
    }
    assert_eq!(shown, &expected, "{name}");
}

#[tokio::test]
async fn a_server_of_0_3_with_a_writable_path_stays_with_its_files_when_a_node_joins() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    unpack("0.3.0", folder.path());
    let first = NodeOptions::default()
        .data(folder.path().join("data"))
        .start()
        .await;
    first.wait_migrated().await;
    let second = join_second_node(&first).await;
    let enabled = json!({ "enabled": true });
    first.api.patch("/api/v1/servers/boxed", &enabled).await.ok();

    eventually("the warning that it cannot fail over", SOON, async || {
        let status = first.api.get("/api/v1/status").await.ok();
        let mut warnings = status["warnings"].as_array()?.iter();
        let is_bound = |warning: &Value| warning["code"] == "server_bound" && warning["subject"] == "boxed";
        warnings.any(is_bound).then_some(())
    })
    .await;
    let status = second.cli(&["status"]).await.stdout;
    assert!(!status.contains("conversation.confirm_urls"), "{status}");
}

#[tokio::test]
async fn commands_of_0_4_choose_their_generation_as_new_ones_do() {
    let Some(desk) = parts::desk(None) else { return };
    let folder = tempfile::tempdir().expect("a temporary folder");
    unpack("0.4.0", folder.path());
    let first = NodeOptions::default()
        .environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "86400000")
        .data(folder.path().join("data"))
        .start()
        .await;
    first.wait_migrated().await;
    // This guard would hold the tools of the new command.
    first.api.delete("/api/v1/guards/definitions").await.ok();
    for server in ["twins", "payroll"] {
        let mut arguments = vec!["server", "set", server, "--"];
        arguments.extend(desk.iter().map(String::as_str));
        first.cli(&arguments).await.ok();
    }
    let call = async |node: &Node, era: Era, server: &str, tool: &str| {
        node.wait_online(server).await;
        let url = node.url("/mcp");
        let client = mcp::connect_as(Person::default(), &url, Some(&node.key), era).await;
        let tool = format!("{server}__{tool}");
        match mcp::call(&client.expect("a client"), &tool, json!({})).await {
            Ok(result) => mcp::text(&result),
            Err(error) => error.to_string(),
        }
    };

    // A stateless server follows its client. Only the legacy generation can sign, and only the modern one can confirm.
    assert_eq!(call(&first, Era::Legacy, "twins", "sign").await, "ada");
    assert_eq!(call(&first, Era::Modern, "twins", "confirm").await, "accept");
    // A shared process keeps its generation, and the error names the option, also at a node that does not run it.
    let second = join_second_node(&first).await;
    let refused = call(&second, Era::Modern, "payroll", "confirm").await;
    assert!(
        refused.contains("troupe server set payroll --generation modern"),
        "{refused}"
    );
}

async fn join_second_node(first: &Node) -> Node {
    let invitation = first.cli(&["node", "invite", "--json"]).await.json();
    let mut second = NodeOptions::default().arguments(&["--name", "second"]).create();
    second.use_key(&first.key);
    second.join_at_start(invitation["join"].as_str().expect("a join string"));
    second.start_again().await;
    second
}
