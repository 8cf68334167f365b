//! A new server serves only administrators and their clients, and no removal of a rule opens a server.

use serde_json::{Value, json};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Api, ClusterOptions, Node, NodeOptions};

use super::{add_key, run};
use crate::grants::{Browser, Client, REDIRECT_URI, echo, may_call, shop};

async fn reaches(api: &Api, server: &str) -> bool {
    let answer = echo(api, &format!("/mcp/servers/{server}")).await;
    answer.status == 200 && answer.json()["result"]["content"][0]["text"] == "hello"
}

async fn add_user(node: &Node, name: &str) -> Api {
    run(node, &format!("user add {name}")).await;
    add_key(node, &format!("{name}-key"), name).await
}

/// A key as `troupe client add` and the web UI create it.
async fn connect_client(creator: &Api, name: &str) -> Api {
    let new = json!({ "name": name, "role": "user", "for_caller": true });
    creator.with_key(creator.post("/api/v1/keys", &new).await.ok()["key"].as_str())
}

async fn rules(node: &Node) -> Vec<Value> {
    let page = node.api.get("/api/v1/access/rules").await.ok();
    page["items"].as_array().unwrap().clone()
}

async fn apply(node: &Node, setup: &str) {
    let file = node.scratch().join("setup.toml");
    std::fs::write(&file, setup).unwrap();
    run(node, &format!("apply {} --prune", file.display())).await;
}

#[tokio::test]
async fn a_new_server_serves_administrators_and_their_clients_on_every_node() {
    let upstream = HttpUpstream::start().await;
    let cluster = ClusterOptions::default().real_access_default().start(2).await;
    let node = &cluster.nodes[0];
    let printed = run(node, &format!("server add shop --url {}", upstream.url)).await;
    assert!(printed.contains("troupe access allow CALLERS shop"), "{printed}");
    let printed = run(node, "user add ada").await;
    assert!(
        printed.contains("troupe access allow user:ada SERVER"),
        "{printed}"
    );
    assert!(rules(node).await.is_empty());
    assert_eq!(
        node.api.get("/api/v1/servers/shop").await.ok()["access"],
        "admins"
    );
    let shown = run(node, "server show shop").await;
    assert!(shown.contains("administrators, their clients"), "{shown}");

    let mut keys = Vec::new();
    for options in [
        "mine --mine",
        "adas --user ada",
        "program",
        "watcher --role operator",
    ] {
        let line = format!("key add {options}");
        keys.push(node.cli(&line.split(' ').collect::<Vec<_>>()).await.ok());
    }
    let calls = async || {
        let mut calls = Vec::new();
        for key in &keys {
            let [first, second] = [0, 1].map(|at| cluster.nodes[at].api.with_key(Some(key.trim())));
            let may = may_call(&first).await;
            assert_eq!(may_call(&second).await, may);
            calls.push(may);
        }
        calls
    };
    assert_eq!(calls().await, [true, false, false, false]);
    let explained = run(node, "access explain ada shop__echo").await;
    assert!(explained.contains("serves only administrators"), "{explained}");
    let who = run(node, "access who shop").await;
    assert!(who.contains("mine") && !who.contains("ada"), "{who}");

    run(node, "access allow user:ada shop --name shared").await;
    assert_eq!(calls().await, [true, true, false, false]);
    run(node, "access remove shared").await;
    assert_eq!(calls().await, [true, false, false, false]);
    run(node, "access deny everyone shop --name stopped").await;
    assert_eq!(calls().await, [false; 4]);
    assert!(!may_call(&node.api).await);
    run(node, "access remove stopped").await;
    run(node, "access default open").await;
    assert_eq!(calls().await, [true; 4]);
}

#[tokio::test]
async fn a_client_loses_the_server_with_the_role_or_the_key_of_its_administrator() {
    let (node, _upstream) = shop(NodeOptions::default().real_access_default()).await;
    run(&node, "user add root --role admin").await;
    let mut admins = Vec::new();
    for line in [
        "key add roots --user root --role admin",
        "key add second --role admin",
    ] {
        let key = node.cli(&line.split(' ').collect::<Vec<_>>()).await.ok();
        admins.push(key.trim().to_owned());
    }
    let mut clients = Vec::new();
    for (number, key) in admins.iter().enumerate() {
        clients.push(connect_client(&node.api.with_key(Some(key)), &format!("editor-{number}")).await);
        let browser = Browser::signed_in(&node, &json!({ "key": key })).await;
        let client = Client::register(&node, REDIRECT_URI).await;
        clients.push(client.bearer(&client.connect(&browser).await));
    }
    let calls = async || futures::future::join_all(clients.iter().map(may_call)).await;
    assert_eq!(calls().await, [true; 4]);
    run(&node, "user role root operator").await;
    assert_eq!(calls().await, [false, false, true, true]);
    run(&node, "key revoke second --keep-descendants").await;
    assert_eq!(calls().await, [false; 4]);
}

#[tokio::test]
async fn share_and_only_grant_what_they_name() {
    let (node, upstream) = shop(NodeOptions::default().real_access_default()).await;
    let url = &upstream.url;
    let ada = add_user(&node, "ada").await;
    let bob = add_user(&node, "bob").await;
    for name in ["adda", "user:adda", "group:adda", "key:adda"] {
        let callers = format!("bob,{name}");
        let misspelt = ["server", "add", "wiki", "--url", url, "--share", &callers];
        assert!(node.cli(&misspelt).await.failed().contains("adda"));
        assert_eq!(node.api.get("/api/v1/servers/wiki").await.status, 404);
    }
    run(&node, &format!("server add wiki --url {url} --share ada")).await;
    assert!(reaches(&ada, "wiki").await && !reaches(&bob, "wiki").await);
    assert!(reaches(&node.api, "wiki").await);

    let file = node.scratch().join("mcp.json");
    std::fs::write(
        &file,
        json!({ "mcpServers": { "notes": { "url": url } } }).to_string(),
    )
    .unwrap();
    let misspelt = ["server", "import", file.to_str().unwrap(), "--share", "adda"];
    assert!(node.cli(&misspelt).await.failed().contains("adda"));
    assert_eq!(node.api.get("/api/v1/servers/notes").await.status, 404);
    let import = async |callers: &str, options: &[&str]| {
        let line = ["server", "import", file.to_str().unwrap(), "--share", callers];
        node.cli(&[&line[..], options].concat()).await.stderr
    };
    let planned = import("ada", &["--dry-run"]).await;
    assert!(planned.contains("would share notes with user:ada"), "{planned}");
    import("ada", &[]).await;
    assert!(reaches(&ada, "notes").await && !reaches(&bob, "notes").await);
    // The entry is unchanged by now.
    let said = import("everyone", &[]).await;
    assert!(said.contains("shared notes with everyone"), "{said}");
    assert!(reaches(&bob, "notes").await);

    let before = rules(&node).await;
    run(&node, "user add kim --only shop").await;
    let kim = add_key(&node, "kims", "kim").await;
    assert!(may_call(&kim).await && !reaches(&kim, "notes").await && !may_call(&bob).await);
    run(&node, "user remove kim").await;
    assert_eq!(rules(&node).await, before);

    // A narrow rule stays narrow.
    run(&node, "access allow bob shop --tool wait").await;
    run(&node, "access only bob shop wiki").await;
    assert!(reaches(&bob, "wiki").await && !may_call(&bob).await);

    // The next server of a name inherits no allow rule, but one that was written in advance applies.
    run(&node, "server remove wiki").await;
    run(&node, &format!("server add wiki --url {url}")).await;
    assert!(!reaches(&ada, "wiki").await && !reaches(&bob, "wiki").await);
    run(&node, "access allow ada later").await;
    run(&node, &format!("server add later --url {url}")).await;
    assert!(reaches(&ada, "later").await);
}

#[tokio::test]
async fn no_way_of_removing_a_rule_opens_a_server() {
    for default in ["open", "admins"] {
        let node = Node::start().await;
        let upstream = HttpUpstream::start().await;
        let servers = [
            "removed",
            "edited",
            "pruned",
            "erased",
            "restored",
            "any-1",
            "untouched",
        ];
        for server in servers {
            node.add_url_server(server, &upstream.url).await;
        }
        run(&node, &format!("access default {default}")).await;
        let bob = add_user(&node, "bob").await;
        run(&node, "user add ada").await;
        let open = async || {
            let mut open = Vec::new();
            for server in servers {
                open.extend(reaches(&bob, server).await.then_some(server));
            }
            open
        };
        assert_eq!(open().await, servers);
        let backup = node.scratch().join("cluster.backup").display().to_string();
        node.back_up(&backup).await;

        for line in [
            "access allow ada removed --name first",
            "access remove first",
            "access allow ada any-* --name second",
            "access remove second",
            "access allow ada edited --name third",
            "access deny ada edited --name third",
            "access allow ada restored",
            "user add leaver",
            "access allow leaver erased",
            "user erase leaver --yes",
        ] {
            run(&node, line).await;
        }
        let rule = "[rules.written]\neffect = 'allow'\ncallers = ['user:ada']\nservers = ['pruned']\n";
        apply(&node, &format!("[groups.staff]\n{rule}")).await;
        apply(&node, "[groups.staff]").await;
        assert_eq!(open().await, ["untouched"], "{default}");
        run(&node, "server rename removed renamed").await;
        assert!(!reaches(&bob, "renamed").await && reaches(&node.api, "renamed").await);
        run(&node, "server rename renamed removed").await;

        run(&node, &format!("restore {backup} --replace-everything")).await;
        let kept = rules(&node).await;
        assert!(kept.len() == 1 && kept[0]["effect"] == "deny", "{kept:?}");
        assert_eq!(open().await, ["untouched"], "{default}");
    }
}
