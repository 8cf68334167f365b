//! An export, applied to an empty cluster, exports the same; applying it again writes nothing.

use std::fmt::Write;

use fastrand::Rng;
use serde_json::{Value, json};
use troupe_tests::{Node, NodeOptions};

use super::{NEW_CLUSTER, apply, assert_has, export};

/// The records of the setup, with their revisions and times of change.
async fn records(node: &Node) -> Vec<String> {
    let mut records = Vec::new();
    for path in [
        "users",
        "groups",
        "access/rules",
        "guards",
        "virtual",
        "setup/sources",
    ] {
        records.push(node.api.get(&format!("/api/v1/{path}")).await.ok().to_string());
    }
    for server in node.api.get("/api/v1/servers").await.ok()["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|server| server["name"] != "troupe")
    {
        let detail = node
            .api
            .get(&format!("/api/v1/servers/{}", server["name"].as_str().unwrap()))
            .await
            .ok();
        records.push(format!("{} {}", detail["updated_at"], detail["operation"]));
    }
    records
}

async fn assert_round_trip(from: &Node, to: &Node) -> String {
    let text = export(from).await;
    assert_has(&apply(from, &text, &["--dry-run"]).await.ok(), &["no changes"]);
    apply(to, &text, &["--prune"]).await.ok();
    assert_eq!(export(to).await, text);
    let before = records(to).await;
    assert_has(&apply(to, &text, &["--prune"]).await.ok(), &["no changes"]);
    assert_eq!(records(to).await, before);
    text
}

#[tokio::test]
async fn the_data_folders_of_earlier_releases_survive() {
    for release in ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"] {
        let folder = tempfile::tempdir().unwrap();
        let archive = format!("{}/data_folders/{release}.tar.gz", env!("CARGO_MANIFEST_DIR"));
        let unpacked = std::process::Command::new("tar")
            .args(["-xzf", &archive, "-C"])
            .arg(folder.path())
            .status();
        assert!(unpacked.unwrap().success());
        let node = NodeOptions::default()
            .data(folder.path().join("data"))
            .start()
            .await;
        node.wait_migrated().await;
        let new = Node::start().await;
        assert_has(&assert_round_trip(&node, &new).await, &["[servers."]);
        assert_eq!(
            derived_settings(&node).await,
            derived_settings(&new).await,
            "{release}"
        );
    }
}

/// For each server, the settings that follow from its options, and that no export has.
async fn derived_settings(node: &Node) -> Vec<Value> {
    let servers = node.api.get("/api/v1/servers?limit=500").await.ok();
    let mut settings = Vec::new();
    for server in servers["items"].as_array().unwrap() {
        let path = format!("/api/v1/servers/{}", server["name"].as_str().unwrap());
        let operation = &node.api.get(&path).await.ok()["operation"];
        // A secret may name the path, and the new cluster lacks it.
        let has_secrets = operation["transport"].to_string().contains("${secret:");
        let data_path = operation.get("data_path").filter(|_| !has_secrets);
        let marks = [
            "has_agent_defaults",
            "has_personal_default",
            "sharing_chosen",
            "stays_with_files",
            "generation",
        ];
        settings.push(json!({
            "name": server["name"],
            "marks": marks.map(|field| &operation[field]),
            "has_node": data_path.map(|path| path["node"].is_string()),
            "binds_in_sandbox": data_path.map(|path| path["binds_in_sandbox"] == true),
        }));
    }
    settings
}

fn generated_server(rng: &mut Rng, text: &dyn Fn(&mut Rng) -> Value, document: &Value) -> String {
    let transport = match rng.u8(..5) {
        0 => format!(
            "command = 'absent'\nargs = [{0}]\nenv.A = {0}\nsandbox.allow_hosts = ['example.com']\nidle_stop_ms = 500\n\
             on = 'gpu'\nstateless = true\nreplicas = 2",
            text(rng)
        ),
        1 => "url = 'http://127.0.0.1:1/mcp'\nheaders.Authorization = 'Bearer ${secret:absent}'".to_owned(),
        2 => {
            "url = 'http://127.0.0.1:1/sse'\ntransport = 'sse'\nheaders.Key = '${secret:mine/key}'".to_owned()
        }
        3 => format!(
            "openapi = {{ base_url = 'http://127.0.0.1:1/', document = {} }}",
            json!(document.to_string())
        ),
        _ => "grpc.url = 'http://127.0.0.1:1'\ncall_timeout_ms = 500".to_owned(),
    };
    format!(
        "{transport}\ndescription = {}\nlabels = [{}]\nenabled = {}",
        text(rng),
        text(rng),
        rng.u8(..4) > 0
    )
}

fn generated(rng: &mut Rng) -> String {
    let texts = [
        "plain",
        "two words",
        "a \"quote\" and \\",
        "Zürich 東京",
        "$5 and $$",
        "line\u{85}end'",
    ];
    let text = |rng: &mut Rng| json!(texts[rng.usize(..texts.len() - 1)]);
    let document = json!({
        "openapi": "3.0.0",
        "info": { "title": texts[rng.usize(..texts.len())], "version": "1" },
        "paths": { "/a": { "get": { "operationId": "a", "responses": { "200": { "description": "A" } } } } },
    });
    let servers = rng.usize(1..5);
    let groups = rng.usize(1..4);
    let users = rng.usize(1..6);
    let mut file = format!(
        "access = {{ closed = {} }}\nassistant.instructions = {}\n",
        rng.bool(),
        text(rng)
    );
    let mut add = |table: &str, count: usize, rng: &mut Rng, body: &dyn Fn(&mut Rng) -> String| {
        for number in 0..count {
            writeln!(file, "[{table}.n{number}]\n{}", body(rng)).unwrap();
        }
    };
    add("servers", servers, rng, &|rng| {
        generated_server(rng, &text, &document)
    });
    add("virtual_servers", rng.usize(..3), rng, &|rng| {
        format!(
            "items = [{{ server = 'n{}', name = 'a', fixed = {{ z = {}, a = {{ '$json' = 'null' }} }} }}]",
            rng.usize(..servers),
            text(rng)
        )
    });
    add("groups", groups, rng, &|rng| format!("claims = [{}]", text(rng)));
    add("users", users, rng, &|rng| {
        let role = ["user", "operator", "admin"][rng.usize(..3)];
        format!(
            "role = '{role}'\ngroups = ['n{}']\nis_deactivated = {}",
            rng.usize(..groups),
            rng.bool()
        )
    });
    add("rules", rng.usize(..6), rng, &|rng| {
        let effect = ["allow", "deny", "ask"][rng.usize(..3)];
        let user = rng.usize(..users);
        let group = rng.usize(..groups);
        let end = if rng.bool() {
            "expires_at = 2030-01-31"
        } else {
            "tools = ['a*']"
        };
        format!(
            "effect = '{effect}'\ncallers = ['user:n{user}', 'group:n{group}']\nservers = ['n{}']\n{end}",
            rng.usize(..servers)
        )
    });
    add("limits", rng.usize(..3), rng, &|rng| {
        format!(
            "cost = {}\nper = 'day'\nprices.n0__a = 0.25\ngroup = 'n0'",
            rng.u8(1..)
        )
    });
    add("guards", rng.usize(..3), rng, &|rng| {
        ["find = ['email']", "hold_changed_tools = true"][rng.usize(..2)].to_owned()
    });
    add("catalogs", rng.usize(..2), rng, &|_| {
        "url = 'http://127.0.0.1:1'".to_owned()
    });
    add("language_models", rng.usize(..3), rng, &|rng| {
        let key = ["", "api_key_secret = 'language-model/key'"][rng.usize(..2)];
        format!(
            "url = 'http://127.0.0.1:1/v1'\nmodel = 'small'\nextra.seed = {}\n{key}",
            rng.u8(..)
        )
    });
    file
}

#[tokio::test]
async fn generated_setups_survive() {
    let from = Node::start().await;
    let to = Node::start().await;
    for seed in 0..12 {
        // Each setup replaces the one before it, so changes and removals are tested, too.
        apply(&from, &generated(&mut Rng::with_seed(seed)), &["--prune"])
            .await
            .ok();
        apply(&to, &format!("assistant = {{}}\n{NEW_CLUSTER}"), &["--prune"])
            .await
            .ok();
        assert_eq!(export(&to).await.trim(), NEW_CLUSTER, "seed {seed}");
        assert_round_trip(&from, &to).await;
    }
}

#[tokio::test]
async fn chosen_sharing_and_passed_headers_survive() {
    let from = Node::start().await;
    let to = Node::start().await;
    let url = from.url("/mcp/servers/troupe");
    let add = async |name: &str, options: &[&str]| {
        let line = ["server", "add", name, "--disabled", "--url", &url];
        from.cli(&[&line[..], options].concat()).await
    };
    add("plain", &[]).await.ok();
    add("chosen", &["--sharing", "shared", "--pass-header", "X-Tenant"])
        .await
        .ok();
    let refused = add("refused", &["--pass-header", "Cookie"]).await.failed();
    assert_has(&refused, &["never passed on"]);
    assert_round_trip(&from, &to).await;
    let plain = to.api.get("/api/v1/servers/plain").await.ok();
    assert_eq!(plain["operation"]["sharing_chosen"], false);
    assert_eq!(plain["operation"]["has_agent_defaults"], true);
    let chosen = to.api.get("/api/v1/servers/chosen").await.ok();
    assert_eq!(chosen["operation"]["sharing_chosen"], true);
    assert_eq!(chosen["operation"]["pass_headers"], json!(["x-tenant"]));
}
