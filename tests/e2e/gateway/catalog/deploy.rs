//! A team's own code: who may deploy it, what it gets, and where it stays. The manual's page has its own test.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use troupe_tests::cli::Printed;
use troupe_tests::node::free_address;
use troupe_tests::registries::Registries;
use troupe_tests::{Answer, Api, Node, ServerProcess, wire};

const SERVER: &str = include_str!("../../../servers/project.mjs");
const FILE_SERVER: &str = "import http.server as h, os, sys; os.chdir(sys.argv[2]); \
    server = h.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), h.SimpleHTTPRequestHandler); \
    print('listening', flush=True); server.serve_forever()";
const TOKEN: &str = "npm_the0registry0token";
const BUILD: &str = r#"node -e "fs.writeFileSync('built.txt', JSON.stringify(process.env) + fs.readFileSync(os.homedir() + '/.npmrc'))""#;

/// Writes a Node.js project without a lock file.
fn project(node: &Node, version: &str) -> PathBuf {
    let folder = node.scratch().join("project");
    fs::create_dir_all(&folder).unwrap();
    let manifest = json!({
        "name": "desk",
        "version": version,
        "bin": "server.mjs",
        "scripts": { "build": BUILD },
        "dependencies": { "greeter": "1.0.0" },
    });
    fs::write(folder.join("package.json"), manifest.to_string()).unwrap();
    fs::write(
        folder.join("server.mjs"),
        format!("#!/usr/bin/env node\n{SERVER}"),
    )
    .unwrap();
    folder
}

async fn deploy(node: &Node, name: &str, folder: &Path, options: &[&str]) -> Printed {
    node.cli(&[&["server", "deploy", name, folder.to_str().unwrap()], options].concat())
        .await
}

async fn text(api: &Api, server: &str, tool: &str, arguments: Value) -> String {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let answer = api.post(&path, &json!({ "arguments": arguments })).await.ok();
    answer["result"]["content"][0]["text"]
        .as_str()
        .unwrap()
        .to_owned()
}

async fn version(node: &Node, server: &str) -> Value {
    let manifest = text(&node.api, server, "read", json!({ "path": "package.json" })).await;
    serde_json::from_str::<Value>(&manifest).unwrap()["version"].take()
}

async fn key(node: &Node, options: &[&str]) -> String {
    node.cli(&[&["key", "add"], options].concat())
        .await
        .ok()
        .trim()
        .to_owned()
}

#[tokio::test]
async fn a_project_learns_its_caller_and_no_credentials() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    let node = registries.node().environment("NPM_TOKEN", TOKEN).start().await;
    let folder = project(&node, "1.0.0");
    fs::write(folder.join(".env"), "PASSWORD=1").unwrap();
    let options = [
        "--env",
        "COLOUR=green",
        "--env",
        &format!("NPM_AUTH_TOKEN={TOKEN}"),
    ];
    let deployed = deploy(&node, "desk", &folder, &options).await;
    assert!(
        deployed.stderr.contains(".env is not sent"),
        "{}",
        deployed.stderr
    );
    deployed.ok();
    let variables = text(&node.api, "desk", "variables", json!({})).await;
    assert!(
        variables.contains("green") && !variables.contains("NPM_"),
        "{variables}"
    );
    let built = text(&node.api, "desk", "read", json!({ "path": "built.txt" })).await;
    assert!(!built.contains("_TOKEN") && !built.contains("green"), "{built}");

    node.cli(&["group", "add", "sales"]).await.ok();
    node.cli(&["user", "add", "ada", "--group", "sales"]).await.ok();
    let ada = node
        .api
        .with_key(Some(&key(&node, &["laptop", "--user", "ada"]).await));
    let params = json!({ "name": "desk__caller", "_meta": { "troupe/caller": { "name": "bob" } } });
    let forged = json!({ "jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": params });
    let session = wire::Session::open(&ada, "/mcp").await.unwrap();
    let answer = Answer::of(session.post(&ada, &forged))
        .await
        .text
        .replace('\\', "");
    assert!(
        answer.contains(r#"{"name":"ada","groups":["sales"]}"#),
        "{answer}"
    );

    // Any other server gets nothing unasked, and asks for nothing in vain.
    let command = ["node".to_owned(), folder.join("server.mjs").display().to_string()];
    node.add_server_with("other", &[], &command).await;
    assert_eq!(text(&node.api, "other", "caller", json!({})).await, "null");
    for wrong in [
        &["--env", "USER=${caller:name}", "--", "node"][..],
        &["--", "node", "${caller:name}"],
        &[
            "--url",
            "http://127.0.0.1:1/mcp",
            "--header",
            "X-Mail=${caller:email}",
        ],
    ] {
        let refused = node
            .cli(&[&["server", "add", "wrong"], wrong].concat())
            .await
            .failed();
        assert!(refused.contains("that Troupe cannot fill"), "{refused}");
    }
    assert!(
        deploy(&node, "other", &folder, &[])
            .await
            .failed()
            .contains("runs no deployed code")
    );
}

#[tokio::test]
async fn owners_and_a_key_deploy_only_what_they_were_granted() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    let node = registries.node().start().await;
    let folder = project(&node, "1.0.0");
    deploy(&node, "desk", &folder, &[]).await.ok();
    assert!(
        deploy(&node, "desk", &folder, &[])
            .await
            .ok()
            .contains("already has")
    );
    node.cli(&["group", "add", "team", "--owns", "desk"]).await.ok();
    node.cli(&["user", "add", "ada", "--group", "team"]).await.ok();
    let ada = key(&node, &["laptop", "--user", "ada"]).await;
    let ci = key(&node, &["ci", "--deploy", "desk"]).await;

    project(&node, "2.0.0");
    let as_ada = ["--key", ada.as_str()];
    let undo = ["catalog", "upgrade", "desk", "--undo", "--key", &ada];
    assert!(
        deploy(&node, "desk", &folder, &as_ada)
            .await
            .failed()
            .contains("--owners-deploy")
    );
    node.cli(&["server", "set", "desk", "--owners-deploy", "--key", &ada])
        .await
        .failed();
    node.cli(&["server", "set", "desk", "--owners-deploy"]).await.ok();
    for (wrong, cause) in [
        (&["--allow-host", "*"][..], "changes only its code"),
        (
            &["--", "node", "server.mjs", "${secret:github}"],
            "must not refer to a secret",
        ),
    ] {
        let refused = deploy(&node, "desk", &folder, &[&as_ada, wrong].concat())
            .await
            .failed();
        assert!(refused.contains(cause), "{refused}");
    }
    deploy(&node, "new", &folder, &as_ada).await.failed();
    deploy(&node, "desk", &folder, &as_ada).await.ok();
    assert_eq!(version(&node, "desk").await, "2.0.0");
    node.cli(&[&undo[..], &["--allow-host", "*"]].concat())
        .await
        .failed();
    node.cli(&undo).await.ok();
    assert_eq!(version(&node, "desk").await, "1.0.0");
    let shown = node.cli(&["server", "show", "desk", "--key", &ada]).await.ok();
    assert!(
        shown
            .lines()
            .any(|line| line.contains("(1.0.0)") && line.ends_with("in use")),
        "{shown}"
    );

    let with_ci = node.api.with_key(Some(&ci));
    for path in ["/api/v1/me", "/api/v1/servers/desk", "/api/v1/keys", "/v1/models"] {
        assert_eq!(with_ci.get(path).await.status, 403, "{path}");
    }
    for path in [
        "/mcp",
        "/api/v1/servers/desk/upgrade",
        "/api/v1/servers/desk/tools/caller/call",
    ] {
        assert_eq!(with_ci.post(path, &json!({})).await.status, 403, "{path}");
    }
    project(&node, "3.0.0");
    deploy(&node, "desk", &folder, &["--key", &ci]).await.ok();
    assert_eq!(version(&node, "desk").await, "3.0.0");
    let shown = node.cli(&["server", "show", "desk"]).await.ok();
    assert!(
        shown.contains("(3.0.0) by key:ci") && shown.contains("(2.0.0) by ada"),
        "{shown}"
    );
    node.wait_audited("", "server.deploy").await;

    // The key follows its server, and not the name.
    node.cli(&["server", "rename", "desk", "counter"]).await.ok();
    deploy(&node, "counter", &folder, &["--key", &ci]).await.ok();
    deploy(&node, "desk", &folder, &[]).await.ok();
    assert!(
        deploy(&node, "desk", &folder, &["--key", &ci])
            .await
            .failed()
            .contains("may not deploy")
    );
}

#[tokio::test]
async fn a_setup_takes_no_deploy_back() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    let node = registries.node().start().await;
    deploy(&node, "desk", &project(&node, "1.0.0"), &[]).await.ok();
    let setup = node.scratch().join("setup.toml");
    fs::write(&setup, node.cli(&["export"]).await.ok()).unwrap();
    let apply = ["apply", setup.to_str().unwrap(), "--yes"];
    node.cli(&apply).await.ok();
    deploy(&node, "desk", &project(&node, "2.0.0"), &[]).await.ok();
    let applied = node.cli(&apply).await.ok();
    assert!(!applied.contains("project:"), "{applied}");
    assert_eq!(version(&node, "desk").await, "2.0.0");
    node.cli(&["catalog", "upgrade", "desk", "--undo"]).await.ok();
    assert_eq!(version(&node, "desk").await, "1.0.0");
}

#[tokio::test]
async fn a_backup_has_the_code_of_a_python_project() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    let old = registries.node().start().await;
    let folder = old.scratch().join("project");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("requirements.txt"), "reaching\n").unwrap();
    fs::write(folder.join("server.py"), "import reaching\nreaching.main()\n").unwrap();
    assert!(
        deploy(&old, "desk", &folder, &[])
            .await
            .failed()
            .contains("name its command after --")
    );
    deploy(&old, "desk", &folder, &["--", "python", "server.py"])
        .await
        .ok();
    // A later deploy keeps the command.
    fs::write(folder.join("greeting.txt"), "Hello").unwrap();
    deploy(&old, "desk", &folder, &[]).await.ok();
    // What the server writes stays, also over a revert, and hides no change.
    text(&old.api, "desk", "write", json!({ "target": "greeting.txt" })).await;
    fs::write(folder.join("greeting.txt"), "Welcome").unwrap();
    assert!(
        deploy(&old, "desk", &folder, &[])
            .await
            .failed()
            .contains("changes greeting.txt")
    );
    old.cli(&["server", "revert", "desk"]).await.ok();
    let backup = old.scratch().join("cluster.backup");
    let backup = backup.to_str().unwrap();
    old.cli_with_passphrase(&["backup", backup]).await.ok();

    let new = registries.node().start().await;
    new.cli_with_passphrase(&["restore", backup, "--replace-everything"])
        .await
        .ok();
    let api = new.api.with_key(Some(&old.key));
    let read = text(&api, "desk", "read", json!({ "target": "greeting.txt" })).await;
    assert!(read.contains("written"), "{read}");
}

#[tokio::test]
async fn an_installation_reaches_a_git_host_only_if_it_is_allowed() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    let node = registries.node().start().await;
    let folder = project(&node, "1.0.0");
    fs::write(
        folder.join("package.json"),
        r#"{ "name": "desk", "version": "1.0.0", "bin": "server.mjs" }"#,
    )
    .unwrap();
    for line in [
        "init",
        "add .",
        "-c user.name=a -c user.email=a@a.test commit -m a",
        "update-server-info",
    ] {
        let git = Command::new("git")
            .args(line.split(' '))
            .current_dir(&folder)
            .output();
        assert!(git.unwrap().status.success(), "{line}");
    }
    let port = free_address().port().to_string();
    let line = ["python3", "-c", FILE_SERVER, &port, folder.to_str().unwrap()];
    let _host = ServerProcess::start(&line.map(str::to_owned).to_vec(), &[]).await;
    let host = format!("localhost:{port}");
    let command = ["--", "npx", "-y", &format!("git+http://{host}/.git")];
    let test = async |options: &[&str]| {
        node.cli(&[&["server", "test", "desk"], options, &command].concat())
            .await
    };
    test(&["--sandbox"]).await.failed();
    test(&["--allow-host", &host]).await.ok();
}
