//! Files of MCP clients.

use super::*;

/// What the server `x` of a file receives.
fn received(text: &str) -> Vec<String> {
    let mut imports = Imports::default();
    let report = imports.import(text).unwrap();
    assert_eq!(report.imported, 1, "{text}: {:?}", report.rejected);
    assert!(
        imports.is_enabled("x") || !report.missing_secrets.is_empty(),
        "{text}"
    );
    imports.received("x")
}

#[test]
fn the_commands_of_all_clients_are_read() {
    for (client, text) in [
        (
            "Claude Desktop",
            r#"{"mcpServers": {"x": {"command": "npx", "args": ["-y", "x-mcp"], "env": {"KEY": "abc"}}}, "scale": 1}"#,
        ),
        (
            "VS Code",
            "{\n// team\n\"servers\": {\"x\": {\"type\": \"stdio\", \"command\": \"npx\", \"args\": [\"-y\", \"x-mcp\",], \"env\": {\"KEY\": \"abc\"}}}}",
        ),
        (
            "Cline",
            r#"{"mcpServers": {"x": {"transportType": "stdio", "autoApprove": [], "command": "npx", "args": ["-y", "x-mcp"], "env": {"KEY": "abc"}}}}"#,
        ),
        (
            "Zed",
            r#"{"theme": "One", "context_servers": {"x": {"source": "custom", "command": {"path": "npx", "args": ["-y", "x-mcp"], "env": {"KEY": "abc"}}, "settings": {}}}}"#,
        ),
        (
            "opencode",
            r#"{"$schema": "https://opencode.ai/config.json", "mcp": {"x": {"type": "local", "command": ["npx", "-y", "x-mcp"], "environment": {"KEY": "abc"}}}}"#,
        ),
        (
            "Codex",
            "model = \"o\"\n[mcp_servers.x]\ncommand = \"npx\"\nargs = [\"-y\", \"x-mcp\"]\n[mcp_servers.x.env]\nKEY = \"abc\"",
        ),
        (
            "Goose",
            "GOOSE_MODE: auto\nextensions:\n  x:\n    type: stdio\n    cmd: npx\n    args: [-y, x-mcp]\n    envs: {KEY: abc}\n    enabled: true",
        ),
        (
            "one server alone",
            r#"{"command": "npx", "args": ["-y", "x-mcp"], "env": {"KEY": "abc"}}"#,
        ),
        (
            "agents of Claude Code",
            "mcpServers:\n  - x: {command: npx, args: [-y, x-mcp], env: {KEY: abc}}",
        ),
        (
            "Goose, with settings below config",
            "extensions:\n  developer: {enabled: true, config: {type: builtin}}\n  x: {enabled: true, config: {type: stdio, cmd: npx, args: [-y, x-mcp], envs: {KEY: abc}}}",
        ),
        (
            "copied from Windows",
            r#"{"mcpServers": {"x": {"command": "cmd", "args": ["/c", "npx", "-y", "x-mcp"], "env": {"KEY": "abc"}}}}"#,
        ),
        (
            "servers alone",
            r#""x": {"command": "npx", "args": ["-y", "x-mcp"], "env": {"KEY": "abc"}},"#,
        ),
    ] {
        assert_eq!(received(text), ["npx", "-y", "x-mcp", "KEY=abc"], "{client}");
    }
}

#[test]
fn the_urls_of_all_clients_are_read() {
    for (client, text) in [
        (
            "Claude Code, with projects",
            r#"{"numStartups": 5, "projects": {"/p": {"allowedTools": [], "mcpServers": {
                "x": {"type": "http", "url": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}}}"#,
        ),
        (
            "settings of VS Code",
            r#"{"editor.fontSize": 12, "mcp": {"inputs": [], "servers": {"x": {"url": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}}"#,
        ),
        (
            "Windsurf",
            r#"{"mcpServers": {"x": {"serverUrl": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}"#,
        ),
        (
            "Gemini CLI",
            r#"{"mcp": {"allowed": ["x"]}, "mcpServers": {"x": {"httpUrl": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}"#,
        ),
        (
            "opencode 2",
            r#"{"mcp": {"servers": {"x": {"type": "remote", "url": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}}"#,
        ),
        (
            "Continue",
            "name: Mine\nversion: 1.0.0\nschema: v1\nmcpServers:\n  - name: x\n    type: streamable-http\n    url: https://x.example/mcp\n    requestOptions:\n      headers:\n        Authorization: Bearer abc",
        ),
        (
            "managed servers of Claude",
            r#"{"managedMcpServers": [{"name": "x", "transport": "http", "url": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}]}"#,
        ),
        (
            "GitHub Copilot in JetBrains",
            r#"{"servers": {"x": {"url": "https://x.example/mcp", "requestInit": {"headers": {"Authorization": "Bearer abc"}}}}}"#,
        ),
        (
            "Continue, with a key",
            "mcpServers:\n  - {name: x, type: sse, url: 'https://x.example/mcp', apiKey: abc}",
        ),
        (
            "one level deeper",
            r#"{"mcpServers": {"x": {"transport": {"type": "http", "url": "https://x.example/mcp", "headers": {"Authorization": "Bearer abc"}}}}}"#,
        ),
    ] {
        assert_eq!(
            received(text),
            ["https://x.example/mcp", "Authorization=Bearer abc"],
            "{client}"
        );
    }
}

#[test]
fn every_spelling_of_a_transport_is_known() {
    let kind = |kind: &str| {
        let text = json!({"mcpServers": {"x": {"type": kind, "url": "https://h.example/mcp"}}});
        let mut imports = Imports::default();
        let report = imports.import(&text.to_string()).unwrap();
        match report.rejected.first() {
            Some(entry) => entry.reason.clone(),
            None => imports.transport("x").kind().to_owned(),
        }
    };
    for spelling in [
        "http",
        "HTTP",
        "streamable-http",
        "streamableHttp",
        "STREAMABLEHTTP",
        "streamable",
        "remote",
    ] {
        assert_eq!(kind(spelling), "streamable_http", "{spelling}");
    }
    assert_eq!(kind("SSE"), "sse");
    assert_eq!(
        kind("pigeon"),
        "the type \"pigeon\" is not supported; use `stdio`, `http` or `sse`"
    );
    assert_eq!(
        kind("frontend"),
        "extensions of the type \"frontend\" run inside the client and cannot be imported"
    );
}

#[test]
fn placeholders_get_their_values_in_every_member() {
    let stdio = |members: Value| received(&json!({"mcpServers": {"x": members}}).to_string());
    assert_eq!(
        stdio(
            json!({"command": "${RUNNER:-npx}", "args": ["--port=${PORT:-80}", "${userHome}${/}data", "costs $5"],
            "cwd": "${HOME}/x", "env": {"URL": "${URL:-pg://${HOST:-localhost}/x}"}})
        ),
        [
            "npx",
            "--port=80",
            "/home/node/data",
            "costs $5",
            "/home/node/x",
            "URL=pg://localhost/x"
        ]
    );
    let secret = |name: &str| format!("${{secret:server/x/{name}}}");
    assert_eq!(
        stdio(
            json!({"command": "run", "args": ["--key", "${API_KEY}", "${workspaceFolder}/a"],
            "env": {"A": "$API_KEY", "B": "x-{env:B}"}})
        ),
        [
            "run".to_owned(),
            "--key".to_owned(),
            secret("env/API_KEY"),
            format!("{}/a", secret("variable/workspaceFolder")),
            format!("A={}", secret("env/API_KEY")),
            format!("B=x-{}", secret("env/B")),
        ]
    );
    assert_eq!(
        stdio(
            json!({"url": "https://${HOST:-h.example}/mcp?key=${KEY}", "headers": {"X": "${{ secrets.X }}"}})
        ),
        [
            format!("https://h.example/mcp?key={}", secret("env/KEY")),
            format!("X={}", secret("env/X")),
        ]
    );
}

#[test]
fn examples_are_missing_values_of_each_server() {
    let header =
        json!({"url": "https://h.example/mcp?key=YOUR_KEY", "headers": {"Authorization": "Bearer <TOKEN>"}});
    let variable =
        json!({"command": "run", "args": ["--token=${TOKEN}"], "env": {"TOKEN": "your-token-here"}});
    let mut imports = Imports::default();
    let servers = json!({"mcpServers": {"a": header, "b": header, "c": variable}});
    let report = imports.import(&servers.to_string()).unwrap();
    assert_eq!((report.imported, report.disabled_names.len()), (3, 3));
    assert_eq!(
        imports.received("b"),
        [
            "https://h.example/mcp?key=${secret:server/b/value/YOUR_KEY}",
            "Authorization=Bearer ${secret:server/b/value/TOKEN}"
        ]
    );
    let secret = "${secret:server/c/value/TOKEN}";
    assert_eq!(
        imports.received("c"),
        [
            "run".to_owned(),
            format!("--token={secret}"),
            format!("TOKEN={secret}")
        ]
    );
    let last = report.missing_secrets.last();
    let last = last.and_then(|missing| missing.description.as_deref());
    assert_eq!(
        last,
        Some("variable TOKEN: the file has only the example your-token-here")
    );
}

#[test]
fn variables_of_the_entry_itself_are_not_asked_for() {
    let server = |command: &str, args: Value| {
        received(
            &json!({"mcpServers": {"x": {"command": command, "args": args, "env": {"TOKEN": "abc"}}}})
                .to_string(),
        )
    };
    assert_eq!(
        server("run", json!(["--token=${TOKEN}"])),
        ["run", "--token=abc", "TOKEN=abc"]
    );
    // Troupe calls the URL of mcp-remote itself.
    let header = json!([
        "-y",
        "mcp-remote",
        "https://h.example/mcp",
        "--header",
        "Authorization: Bearer ${TOKEN}"
    ]);
    assert_eq!(
        server("npx", header),
        ["https://h.example/mcp", "Authorization=Bearer abc"]
    );
    let example = json!([
        "mcp-remote",
        "https://h.example/mcp",
        "--header",
        "Authorization: Bearer <KEY>"
    ]);
    let secret = "Authorization=Bearer ${secret:server/x/value/KEY}";
    assert_eq!(server("npx", example)[1], secret);
    // A shell fills in variables itself.
    let script = json!(["-c", "exec server --key $TOKEN --user ${NAME}"]);
    assert_eq!(
        server("sh", script),
        [
            "sh",
            "-c",
            "exec server --key $TOKEN --user ${NAME}",
            "NAME=${secret:server/x/env/NAME}",
            "TOKEN=abc"
        ]
    );
}

#[test]
fn variables_that_a_client_passes_on_are_asked_for() {
    let codex = "[mcp_servers.x]\nurl = \"https://h.example/mcp\"\nbearer_token_env_var = \"TOKEN\"\nenv_http_headers = { \"X-Org\" = \"ORG\" }";
    assert_eq!(
        received(codex),
        [
            "https://h.example/mcp",
            "Authorization=Bearer ${secret:server/x/env/TOKEN}",
            "X-Org=${secret:server/x/env/ORG}",
        ]
    );
    let copilot = r#"{"mcpServers": {"x": {"type": "local", "command": "run", "tools": ["*"], "env": {"KEY": "COPILOT_MCP_KEY"}}}}"#;
    let secret = "KEY=${secret:server/x/env/COPILOT_MCP_KEY}";
    assert_eq!(received(copilot), ["run", secret]);
    let goose = "extensions:\n  x: {type: stdio, cmd: run, env_keys: [KEY]}";
    assert_eq!(received(goose), ["run", "KEY=${secret:server/x/env/KEY}"]);
}

#[test]
fn a_shared_input_is_asked_for_once() {
    let text = r#"{"inputs": [{"id": "token", "type": "promptString", "description": "Token of the tracker"}],
        "servers": {
            "tracker": {"command": "run", "env": {"TOKEN": "${input:token}"}},
            "wiki": {"type": "http", "url": "https://h.example/mcp", "headers": {"X": "Bearer ${input:token}"}},
            "clock": {"command": "run"}}}"#;
    let mut imports = Imports::default();
    let report = imports.import(text).unwrap();
    let [missing] = report.missing_secrets.as_slice() else {
        panic!("{:?}", report.missing_secrets)
    };
    assert_eq!(missing.name.as_str(), "server/tracker/input/token");
    let servers: Vec<&str> = missing.servers.iter().map(|server| server.as_str()).collect();
    assert_eq!(servers, ["tracker", "wiki"]);
    assert_eq!(
        missing.description.as_deref(),
        Some("input token: Token of the tracker")
    );
    assert!(imports.is_enabled("clock") && !imports.is_enabled("wiki"));

    // The same file again asks again, until the secret is set.
    let again = imports.import(text).unwrap();
    assert_eq!((again.skipped, again.missing_secrets.len()), (3, 1));
    imports.set_secret(&missing.name, "abc");
    assert!(imports.import(text).unwrap().missing_secrets.is_empty());
    assert_eq!(imports.received("wiki")[1], "X=Bearer abc");

    // The secret stays as long as another server needs it.
    let name = record(&imports.state, "tracker").name.clone();
    let removal = imports.state.remove(&name, Timestamp::from_unix_ms(1)).unwrap();
    assert!(removal.dropped_secrets.is_empty());
}

#[test]
fn a_changed_entry_changes_its_server() {
    let text = |argument: &str, token: &str| {
        json!({"mcpServers": {"x": {"command": "run", "args": [argument], "env": {"TOKEN": token, "LEVEL": "info"}}}})
            .to_string()
    };
    let mut imports = Imports::default();
    imports.import(&text("a", "one")).unwrap();
    let same = imports.import(&text("a", "one")).unwrap();
    assert_eq!((same.imported, same.skipped), (0, 1));
    let changed = imports.import(&text("b", "two")).unwrap();
    assert_eq!((changed.imported, changed.updated_names.len()), (1, 1));
    assert_eq!(notes_of(&changed), ["x: changed: args, TOKEN"]);
    assert_eq!(imports.received("x"), ["run", "b", "LEVEL=info", "TOKEN=two"]);
    assert_eq!(imports.vault.0.len(), 2, "the former value is gone");
}

#[test]
fn a_server_that_was_registered_by_hand_is_replaced_only_on_request() {
    let mut imports = Imports::default();
    let name = ServerName::new("x").unwrap();
    let registration = crate::state::Registration {
        manifest: crate::draft::local_manifest(&name, None, None),
        operation: troupe_protocol::server::Operation {
            transport: Some(Transport::Stdio {
                command: "mine".to_owned(),
                args: Vec::new(),
                cwd: None,
                env: BTreeMap::new(),
            }),
            ..Default::default()
        },
        name: name.clone(),
    };
    let change = imports.state.register(registration, Timestamp::from_unix_ms(0));
    imports.state.apply(change.unwrap());

    let text = |command: &str| json!({"mcpServers": {"x": {"command": command}}}).to_string();
    let report = imports.import(&text("other")).unwrap();
    assert_eq!((report.imported, report.skipped), (0, 0));
    assert_eq!(report.rejected[0].would_replace.as_ref(), Some(&name));
    assert_eq!(imports.received("x"), ["mine"]);

    imports.replace = vec![name];
    assert_eq!(imports.import(&text("other")).unwrap().imported, 1);
    imports.replace.clear();
    assert_eq!(
        imports.import(&text("third")).unwrap().imported,
        1,
        "it is from a file now"
    );
    assert_eq!(imports.received("x"), ["third"]);
}

#[test]
fn a_server_that_waited_for_a_value_starts_when_the_file_has_it() {
    let text =
        |token: &str| json!({"mcpServers": {"x": {"command": "run", "env": {"TOKEN": token}}}}).to_string();
    let mut imports = Imports::default();
    imports.import(&text("${TOKEN}")).unwrap();
    assert!(!imports.is_enabled("x"));
    imports.import(&text("abc")).unwrap();
    assert!(imports.is_enabled("x"));
    // A value that was set stays although the file has a placeholder again.
    assert_eq!(imports.import(&text("${TOKEN}")).unwrap().skipped, 1);
}

#[test]
fn entries_for_troupe_itself_are_left_out() {
    let text = r#"{"mcpServers": {
        "troupe": {"command": "/usr/local/bin/troupe", "args": ["connect"]},
        "gateway": {"url": "http://localhost:7500/mcp"},
        "x": {"command": "run"}}}"#;
    let report = Imports::default().import(text).unwrap();
    assert_eq!((report.imported, report.skipped), (1, 2));
    assert_eq!(
        notes_of(&report),
        [
            "troupe: the entry is left out, because it connects a client to Troupe itself",
            "gateway: the entry is left out, because it connects a client to Troupe itself",
        ]
    );
}

#[test]
fn members_without_effect_are_named() {
    let text = r#"{"mcpServers": {"x": {"command": "run", "timeout": 600, "disabledTools": ["rm"], "alwaysAllow": [],
        "envFile": ".env", "disabled": true}}}"#;
    let mut imports = Imports::default();
    let report = imports.import(text).unwrap();
    assert_eq!(
        notes_of(&report),
        [
            "x: the file switches tools off; to keep them off, run `troupe access deny everyone x --tool rm`, then `troupe server enable x`",
            "x: Troupe ignores these settings: timeout, envFile",
            "x: to set a timeout, run `troupe server set x` with --call-timeout-ms or --start-timeout-ms",
            "x: to set the variables from envFile, run `troupe server set x --env NAME=VALUE`",
        ]
    );
    assert_eq!(report.disabled_names.len(), 1);
}

#[test]
fn tools_that_opencode_switches_off_stay_off() {
    let local = json!({"type": "local", "command": ["run"]});
    let file = json!({"mcp": {"a": local, "b": local, "c": local},
        "tools": {"a_write": false, "c_read": true}, "permission": {"b*": "deny", "bash": "deny"}});
    let report = Imports::default().import(&file.to_string()).unwrap();
    let note = |server: &str, tool: &str| {
        format!(
            "{server}: the file switches tools off; to keep them off, run `troupe access deny everyone {server} --tool {tool}`, then `troupe server enable {server}`"
        )
    };
    assert_eq!(notes_of(&report), [note("a", "write"), note("b", "'*'")]);
    assert_eq!(report.disabled_names.len(), 2);
}

#[test]
fn a_login_of_the_client_is_repeated_with_its_client_id() {
    for (login, options) in [
        (json!({"oauth": {"clientId": "1234"}}), " --client-id 1234"),
        (
            json!({"auth": {"CLIENT_ID": "${env:ID}", "CLIENT_SECRET": "s"}}),
            "",
        ),
    ] {
        let mut server = json!({"url": "https://h.example/mcp"});
        server
            .as_object_mut()
            .unwrap()
            .extend(login.as_object().unwrap().clone());
        let text = json!({"mcpServers": {"x": server}}).to_string();
        let notes = notes_of(&Imports::default().import(&text).unwrap());
        assert_eq!(
            notes[1],
            format!("x: to log in, run `troupe server login x{options}`")
        );
    }
}

#[test]
fn servers_of_the_same_name_stay_apart() {
    let text = r#"{"projects": {
        "/a": {"mcpServers": {"x": {"command": "./one"}}},
        "/b": {"mcpServers": {"x": {"command": "two"}}},
        "/c": {"mcpServers": {"x": {"command": "two"}, "天气": {"command": "y"}, "bad": {"note": 1}, "n": 5}}}}"#;
    let mut imports = Imports::default();
    let report = imports.import(text).unwrap();
    assert_eq!(imports.received("x-a"), ["./one", "/a"]);
    assert_eq!(imports.received("x-b"), ["two"]);
    assert_eq!(report.imported, 2);
    let rejected: Vec<&str> = report.rejected.iter().map(|entry| entry.name.as_str()).collect();
    assert_eq!(rejected, ["天气", "bad", "n"]);

    let text = r#"{"projects": {
        "/old/a": {"mcpServers": {"x": {"command": "one"}}},
        "/new/a": {"mcpServers": {"x": {"command": "two"}, "x-a-2": {"command": "three"}}}}}"#;
    let mut imports = Imports::default();
    let report = imports.import(text).unwrap();
    assert_eq!(
        report.imported, 3,
        "x-a-2 in the file does not replace the second x"
    );
    assert_eq!(imports.received("x-a-2"), ["two"]);
    assert_eq!(imports.received("x-a-2-2"), ["three"]);
}

#[test]
fn a_server_without_the_variables_of_its_env_file_is_disabled() {
    let mut imports = Imports::default();
    let text = r#"{"servers": {"x": {"command": "run", "envFile": ".env"}}}"#;
    let report = imports.import(text).unwrap();
    assert!(!imports.is_enabled("x"));
    assert!(notes_of(&report).concat().contains("--env NAME=VALUE"));
}
