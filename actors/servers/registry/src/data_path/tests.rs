#![allow(clippy::unwrap_used)]

use futures::future::BoxFuture;
use secrecy::SecretString;
use serde_json::{Value, from_value, json};
use troupe_store::RecordBatch;

use super::*;
use crate::error::RegistryError;

/// What names the first data path. Assignments before the program are the server's variables.
fn named_by(line: &str, cwd: Option<&std::path::Path>) -> Option<String> {
    let mut words = shlex::split(line).unwrap();
    let mut variables = Vec::new();
    while let Some((name, value)) = words[0].split_once('=') {
        variables.push((name.to_owned(), value.to_owned()));
        words.remove(0);
    }
    let line = CommandLine {
        words,
        variables,
        cwd: cwd.map(Into::into),
    };
    line.data_paths().first().map(|path| path.named_by.clone())
}

#[test]
fn paths_of_data_are_found_whether_they_exist_or_not() {
    for (line, expected) in [
        ("uvx mcp-server-sqlite --db-path ~/x.db", "argument --db-path"),
        ("uvx mcp-server-sqlite --db-path test.db", "argument --db-path"),
        ("uvx server --db-path /absent/store", "argument --db-path"),
        ("server --db=./x", "argument --db"),
        ("server --dataDir store", "argument --dataDir"),
        ("npx @bytebase/dbhub --dsn sqlite:///absent/x", "argument --dsn"),
        ("DB_URL=sqlite+aiosqlite:///x server", "variable DB_URL"),
        ("DATABASE_URL=file:./dev server", "variable DATABASE_URL"),
        (
            "MEMORY_FILE_PATH=/absent/memory.jsonl npx -y a",
            "variable MEMORY_FILE_PATH",
        ),
        ("ROOTS=/tmp/a,/tmp/b server", "variable ROOTS"),
        (
            "npx -y @modelcontextprotocol/server-filesystem /absent/a",
            "command line",
        ),
        ("npx -y @modelcontextprotocol/server-filesystem .", "command line"),
        (
            "uvx mcp-server-git --repository /tmp/absent",
            "argument --repository",
        ),
        (
            "python3.12 -m mcp_server_git --repository ../shop",
            "argument --repository",
        ),
        (
            "uv --directory /opt/a run server --vault /tmp/notes",
            "argument --vault",
        ),
        ("node /opt/server.js /tmp/absent", "command line"),
        (
            "docker run -i --rm -v memory:/app/dist mcp/memory",
            "command line",
        ),
        (
            "docker run --mount type=bind,src=/a,dst=/b mcp/filesystem /b",
            "argument --mount",
        ),
        ("sh -c 'cd /opt/a && exec server --db /tmp/x'", "argument --db"),
        ("npx supergateway --stdio 'npx server /tmp'", "argument --stdio"),
        ("sh -c 'server --store $HOME/notes'", "argument --store"),
        ("sh -c 'server 2>/tmp/log /tmp/notes'", "command line"),
        ("sh -c 'server $HOME'", "command line"),
        ("env STORE=/tmp/absent node server.js", "command line"),
    ] {
        assert_eq!(named_by(line, None).as_deref(), Some(expected), "{line}");
    }
}

#[test]
fn code_addresses_search_paths_and_certificates_are_no_data() {
    for line in [
        "uvx mcp-server-time --local-timezone Europe/Berlin",
        "npx -y @scope/package --repository vercel/next.js --project owner/repo",
        "uvx --from /tmp/package --python /usr/bin/python3 server",
        "uv --directory /tmp run x.py",
        "uv run --with mcp --directory /tmp fastmcp run /tmp/x.py",
        "node --require /tmp/setup /tmp/server",
        "java -cp /tmp -jar /tmp/server.jar",
        "/tmp/server --base-path /api/v1 --endpoint=/mcp --log-file /dev/null",
        "npx mcp-remote https://example.com/a/openapi.json --header Authorization:Bearer/a",
        "server postgresql://ada:secret@localhost/shop --db sqlite:///:memory:",
        "npx @playwright/mcp --executable-path /opt/chrome/chrome --shell /bin/sh",
        "PATH=/tmp:/usr/bin PYTHONPATH=/tmp NODE_EXTRA_CA_CERTS=/tmp/bundle UV_CACHE_DIR=/tmp server",
        "AWS_SECRET_ACCESS_KEY=/k3Jd+9/aQ LOG_TO_FILE=false server --tls-key /tmp/server.pem",
        "STORE=/tmp/x.db docker run -e STORE -v /tmp/ca.crt:/ca.crt image --db /tmp/x.db",
        "sh -c 'server --token $TOKEN --plugin $HOME/plugin.js'",
        "sh -c 'date > /tmp/started; exec server 2>>/tmp/log.json'",
        "ssh host server --db /tmp/x.db",
        "sh -c 'cd /tmp && node server.js 2>/dev/null'",
    ] {
        assert_eq!(named_by(line, None), None, "{line}");
    }
}

#[test]
fn a_name_is_a_path_if_the_working_directory_has_it() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("docs")).unwrap();
    assert!(named_by("npx server docs", Some(folder.path())).is_some());
    assert_eq!(named_by("npx server stdio", Some(folder.path())), None);
    assert_eq!(named_by("python -m docs", Some(folder.path())), None);
}

struct EmptyVault;

impl SecretSealer for EmptyVault {
    fn seal(&self, _: SecretName, _: SecretString) -> BoxFuture<'_, Result<RecordBatch, RegistryError>> {
        Box::pin(async { Ok(RecordBatch::default()) })
    }

    fn forget(&self, _: &SecretName) -> RecordBatch {
        RecordBatch::default()
    }

    fn contains(&self, _: &SecretName) -> bool {
        false
    }

    fn has_value(&self, _: &SecretName, _: &SecretString) -> bool {
        false
    }
}

fn at_node(number: u128, new_secrets: &[(SecretName, ClearText)]) -> DataPaths<'_> {
    DataPaths {
        node: NodeId::from_ulid(number.into()),
        sealer: &EmptyVault,
        new_secrets,
    }
}

fn command(args: &[&str], env: Value) -> Operation {
    let transport = json!({ "type": "stdio", "command": "server", "args": args, "env": env });
    from_value(json!({ "enabled": true, "transport": transport })).unwrap()
}

#[test]
fn a_change_at_another_node_does_not_take_a_server_from_its_files() {
    let mut stored = command(&["/tmp/a.db"], json!({}));
    let mut changed = command(&["/tmp/a.db", "--verbose"], json!({}));
    assert_eq!(
        at_node(2, &[]).after(&changed, Some(&stored)),
        None,
        "before its migration"
    );
    let other_file = command(&["/tmp/b.db"], json!({}));
    assert_eq!(
        at_node(2, &[]).after(&other_file, Some(&stored)).unwrap().node,
        None
    );

    stored.data_path = at_node(1, &[]).after(&stored, None);
    assert_eq!(
        stored.data_path.as_ref().unwrap().node,
        Some(at_node(1, &[]).node)
    );
    assert_eq!(at_node(2, &[]).after(&changed, Some(&stored)), stored.data_path);
    changed.on = Some("gpu".to_owned());
    assert_eq!(at_node(2, &[]).after(&changed, Some(&stored)).unwrap().node, None);
    assert_eq!(
        at_node(2, &[]).after(&command(&[], json!({})), Some(&stored)),
        None
    );
}

#[test]
fn a_secret_that_is_set_later_can_name_a_path() {
    let mut stored = command(&[], json!({ "STORE": "${secret:store}" }));
    stored.data_path = at_node(1, &[]).after(&stored, None);
    assert_eq!(stored.data_path.as_ref().unwrap().named_by, None);
    for (value, expected) in [("/tmp/a", Some("variable STORE")), ("token", None)] {
        let secrets = [(SecretName::new("store").unwrap(), value.into())];
        let after = at_node(2, &secrets).after(&stored, Some(&stored));
        assert_eq!(after.and_then(|after| after.named_by).as_deref(), expected);
    }
}

fn sandboxed(args: &[&str], sandbox: Value) -> Operation {
    Operation {
        sandbox: Some(from_value(sandbox).unwrap()),
        has_agent_defaults: true,
        ..command(args, json!({}))
    }
}

#[test]
fn a_sandbox_changes_only_which_paths_are_carried() {
    let folder = tempfile::tempdir().unwrap();
    let shop = folder.path().to_str().unwrap();
    let script = format!("{shop}/server.js");
    std::fs::write(&script, "").unwrap();
    let reads = |path: &str| json!({ "allow_read": [path] });
    for (args, sandbox, expected) in [
        (
            &[][..],
            json!({ "allow_write": [shop] }),
            Some("option --allow-write"),
        ),
        (&[], reads(shop), Some("option --allow-read")),
        (&["--root", shop], reads(shop), Some("argument --root")),
        (&[&script, "--root", shop], reads(shop), Some("argument --root")),
        (&["--db", "/absent/a.db"], json!({}), Some("argument --db")),
        (&[&script], reads(shop), None),
        (&[], reads("/proc"), None),
        (&[], reads("/absent/ca.pem"), None),
        (&["--db", "notes.db"], json!({}), None),
        (&["--db", "~/notes.db"], reads("/etc"), None),
        (&["--dsn", "sqlite:///notes.db"], json!({}), None),
    ] {
        let operation = sandboxed(args, sandbox);
        let data_path = at_node(1, &[]).after(&operation, None).unwrap_or_default();
        let binding = data_path.named_by.filter(|_| data_path.binds_in_sandbox);
        assert_eq!(binding.as_deref(), expected, "{operation:?}");
        assert_eq!(data_path.node.is_some(), expected.is_some(), "{operation:?}");
    }
}

#[test]
fn a_later_permission_binds_only_a_new_server_and_to_the_node_that_got_it() {
    let mut stored = sandboxed(&["--db", "notes.db"], json!({}));
    stored.data_path = at_node(1, &[]).after(&stored, None);
    let mut changed = sandboxed(&["--db", "notes.db"], json!({ "allow_read": ["/absent/shop"] }));
    let node_after =
        |changed: &Operation, stored: &Operation| at_node(2, &[]).after(changed, Some(stored))?.node;
    assert_eq!(node_after(&changed, &stored), Some(at_node(2, &[]).node));

    stored.has_agent_defaults = false;
    changed.has_agent_defaults = false;
    assert_eq!(node_after(&changed, &stored), None);
    let files = at_node(2, &[]).files_of(&changed);
    assert_eq!(files.named_by.as_deref(), Some("option --allow-read"));
}
