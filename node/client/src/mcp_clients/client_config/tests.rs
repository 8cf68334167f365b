#![allow(clippy::unwrap_used)]
use clap::ValueEnum;
use serde_json::json;

use super::{
    catalogue::{EntryStyle, OperatingSystem},
    document::ConfigSyntax,
    *,
};

fn command() -> ConnectCommand {
    ConnectCommand {
        program: "/opt/troupe".to_owned(),
        arguments: vec!["connect".to_owned()],
        key: None,
    }
}

fn added(
    command: &ConnectCommand,
    syntax: ConfigSyntax,
    text: &str,
) -> Result<(EntryChange, String), String> {
    let mut document = document::parse(syntax, text)?;
    let change = command.write(&mut *document, ["servers", "troupe"], EntryStyle::Plain)?;
    Ok((change, document.to_string()))
}

fn removed(syntax: ConfigSyntax, text: &str) -> String {
    let mut document = document::parse(syntax, text).unwrap();
    document.remove(&["servers", "troupe"]).unwrap();
    document.to_string()
}

#[test]
fn an_entry_is_added_and_removed_in_place() {
    let cases = [
        (
            "{\n  // editor\n  \"theme\": \"dark\", // mine\n  \"servers\": {\n    /* docs */\n    \"docs\": { \"command\": \"uvx\", \"args\": [ \"docs\" ] }\n  }\n}\n",
            "{\n  // editor\n  \"theme\": \"dark\", // mine\n  \"servers\": {\n    /* docs */\n    \"docs\": { \"command\": \"uvx\", \"args\": [ \"docs\" ] },\n    \"troupe\": {\n      \"command\": \"/opt/troupe\",\n      \"args\": [\"connect\"]\n    }\n  }\n}\n",
        ),
        (
            "{\r\n\t\"servers\": {\r\n\t\t\"docs\": {},\r\n\t},\r\n}",
            "{\r\n\t\"servers\": {\r\n\t\t\"docs\": {},\r\n\t\t\"troupe\": {\r\n\t\t\t\"command\": \"/opt/troupe\",\r\n\t\t\t\"args\": [\"connect\"],\r\n\t\t},\r\n\t},\r\n}",
        ),
    ];
    for (before, after) in cases {
        let (change, text) = added(&command(), ConfigSyntax::Json, before).unwrap();
        assert_eq!((change, text.as_str()), (EntryChange::Added, after));
        let again = added(&command(), ConfigSyntax::Json, &text).unwrap();
        assert_eq!(again, (EntryChange::Unchanged, text.clone()));
        assert_eq!(removed(ConfigSyntax::Json, &text), before);
    }
    let before =
        "# mine\nmodel = \"o\"\n\n[servers.docs]\ncommand = 'uvx' # docs\n\n[other]\nx = 1979-05-27\n# end\n";
    let (change, text) = added(&command(), ConfigSyntax::Toml, before).unwrap();
    assert_eq!(change, EntryChange::Added);
    assert_eq!(
        text,
        "# mine\nmodel = \"o\"\n\n[servers.docs]\ncommand = 'uvx' # docs\n\n[servers.troupe]\ncommand = \"/opt/troupe\"\nargs = [\"connect\"]\n\n[other]\nx = 1979-05-27\n# end\n"
    );
    let again = added(&command(), ConfigSyntax::Toml, &text).unwrap();
    assert_eq!(again, (EntryChange::Unchanged, text.clone()));
    assert_eq!(removed(ConfigSyntax::Toml, &text), before);
}

#[test]
fn an_entry_fits_into_any_valid_file() {
    let json_files = [
        "",
        "\n",
        "// nothing yet\n",
        "{}",
        "{\"servers\":{}}",
        "{\"a\":[1,{\"b\":null}],\"servers\":{\"x\":{\"command\":\"y\"}}}",
        "{ \"servers\": { \"x\": {} /* last */ } }",
    ];
    let toml_files = [
        "",
        "a = 1",
        "servers = {}",
        "servers = { x = { command = \"y\" } }\n",
        "servers.x.command = \"y\"\n",
        "[servers]\n",
        "a = 1\r\n[b]\r\n",
    ];
    let files = json_files
        .map(|text| (ConfigSyntax::Json, text))
        .into_iter()
        .chain(toml_files.map(|text| (ConfigSyntax::Toml, text)));
    for (syntax, text) in files {
        let mut expected = document::parse(syntax, text)
            .unwrap()
            .get(&[])
            .unwrap()
            .unwrap_or_else(|| json!({}));
        expected["servers"]["troupe"] = json!({ "command": "/opt/troupe", "args": ["connect"] });
        let (_, after) = added(&command(), syntax, text).unwrap();
        let found = document::parse(syntax, &after).unwrap().get(&[]).unwrap();
        assert_eq!(found, Some(expected), "{text:?} became {after:?}");
        assert_eq!(after.contains("\r\n"), text.contains("\r\n"));
    }
}

#[test]
fn a_faulty_file_is_refused_with_the_place_of_the_fault() {
    for (syntax, text, expected) in [
        (ConfigSyntax::Json, "{\n  \"a\": 1\n  \"b\": 2\n}", "line 2"),
        (ConfigSyntax::Json, "{\"servers\": {", "line 1"),
        (ConfigSyntax::Json, "[]", "must contain one JSON object"),
        (
            ConfigSyntax::Json,
            "{\"servers\": []}",
            "\"servers\" must be an object",
        ),
        (
            ConfigSyntax::Json,
            "{\"servers\": {}, \"servers\": {}}",
            "\"servers\" occurs twice",
        ),
        (ConfigSyntax::Toml, "a = 1\nb = \n", "line 2"),
        (ConfigSyntax::Toml, "[[servers]]\n", "\"servers\" must be a table"),
    ] {
        let refused = added(&command(), syntax, text).unwrap_err();
        assert!(refused.contains(expected), "{text:?}: {refused}");
    }
}

#[test]
fn an_update_keeps_what_others_added() {
    let old = json!({ "servers": { "troupe": {
        "command": "troupe", "args": ["connect"], "env": { "TROUPE_KEY": "trp_old", "LANG": "C" }, "trust": true,
    } } });
    let (change, text) = added(&command(), ConfigSyntax::Json, &old.to_string()).unwrap();
    assert_eq!(change, EntryChange::Updated);
    let new: Value = serde_json::from_str(&text).unwrap();
    let expected =
        json!({ "command": "/opt/troupe", "args": ["connect"], "env": { "LANG": "C" }, "trust": true });
    assert_eq!(new["servers"]["troupe"], expected);

    let with_key = ConnectCommand {
        key: Some("trp_new".to_owned()),
        ..command()
    };
    let (_, text) = added(&with_key, ConfigSyntax::Json, &text).unwrap();
    let new: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        new["servers"]["troupe"]["env"],
        json!({ "LANG": "C", "TROUPE_KEY": "trp_new" })
    );
}

#[test]
fn entries_that_start_troupe_are_recognised() {
    for (entry, expected) in [
        (
            json!({ "command": "/usr/bin/troupe", "args": ["--data", "/d", "connect"] }),
            true,
        ),
        (
            json!({ "command": "uvx", "args": ["troupe-mcp", "connect"] }),
            true,
        ),
        (json!({ "command": ["troupe", "connect"] }), true),
        (json!({ "command": "troupe", "args": ["up"] }), false),
        (json!({ "command": "connect", "args": ["troupe"] }), false),
        (json!({ "url": "http://troupe/connect" }), false),
        (json!("troupe connect"), false),
    ] {
        assert_eq!(entry::starts_troupe(&entry), expected, "{entry}");
    }
    let foreign = r#"{"servers": {"troupe": {"command": "other"}}}"#;
    let refused = added(&command(), ConfigSyntax::Json, foreign).unwrap_err();
    assert!(refused.contains("--name"), "{refused}");
}

#[test]
fn each_client_has_its_file() {
    let files = |client: McpClient| {
        let [linux, mac, windows] = [
            OperatingSystem::Linux,
            OperatingSystem::MacOs,
            OperatingSystem::Windows,
        ]
        .map(|system| client.file(&UserFolders::new(system, PathBuf::from("~"), |_| None)));
        let project = client.project_file(Path::new("")).unwrap_or_default();
        [linux, mac, windows, project].map(|file| file.display().to_string())
    };
    let same = |file: &str, project: &str| [file, file, file, project].map(str::to_owned);
    for (client, expected) in [
        (McpClient::ClaudeCode, same("~/.claude.json", ".mcp.json")),
        (
            McpClient::Codex,
            same("~/.codex/config.toml", ".codex/config.toml"),
        ),
        (
            McpClient::Copilot,
            same("~/.copilot/mcp-config.json", ".mcp.json"),
        ),
        (McpClient::Cursor, same("~/.cursor/mcp.json", ".cursor/mcp.json")),
        (
            McpClient::GeminiCli,
            same("~/.gemini/settings.json", ".gemini/settings.json"),
        ),
        (
            McpClient::Kiro,
            same("~/.kiro/settings/mcp.json", ".kiro/settings/mcp.json"),
        ),
        (McpClient::LmStudio, same("~/.lmstudio/mcp.json", "")),
        (
            McpClient::Opencode,
            same("~/.config/opencode/opencode.json", "opencode.json"),
        ),
        (
            McpClient::Windsurf,
            same("~/.codeium/windsurf/mcp_config.json", ""),
        ),
        (
            McpClient::ClaudeDesktop,
            [
                "~/.config/Claude/claude_desktop_config.json",
                "~/Library/Application Support/Claude/claude_desktop_config.json",
                "~/AppData/Roaming/Claude/claude_desktop_config.json",
                "",
            ]
            .map(str::to_owned),
        ),
        (
            McpClient::Vscode,
            [
                "~/.config/Code/User/mcp.json",
                "~/Library/Application Support/Code/User/mcp.json",
                "~/AppData/Roaming/Code/User/mcp.json",
                ".vscode/mcp.json",
            ]
            .map(str::to_owned),
        ),
        (
            McpClient::Zed,
            [
                "~/.config/zed/settings.json",
                "~/.config/zed/settings.json",
                "~/AppData/Roaming/Zed/settings.json",
                ".zed/settings.json",
            ]
            .map(str::to_owned),
        ),
    ] {
        assert_eq!(files(client), expected, "{client:?}");
    }
}

#[test]
fn each_client_has_its_format() {
    let entry = |client: McpClient| {
        let profile = client.profile();
        let text = preview(&command(), profile, "troupe").unwrap();
        let document = document::parse(profile.syntax, &text).unwrap();
        document.get(&[profile.servers, "troupe"]).unwrap().unwrap()
    };
    for client in McpClient::value_variants() {
        assert!(entry::starts_troupe(&entry(*client)), "{client:?}");
    }
    let program = "/opt/troupe";
    for (client, expected) in [
        (
            McpClient::Codex,
            json!({ "command": program, "args": ["connect"] }),
        ),
        (
            McpClient::Vscode,
            json!({ "type": "stdio", "command": program, "args": ["connect"] }),
        ),
        (
            McpClient::Copilot,
            json!({ "type": "stdio", "command": program, "args": ["connect"], "tools": ["*"] }),
        ),
        (
            McpClient::Opencode,
            json!({ "type": "local", "command": [program, "connect"] }),
        ),
    ] {
        assert_eq!(entry(client), expected, "{client:?}");
    }
}

#[test]
fn an_entry_keeps_its_key_when_it_gets_the_flag_for_urls() {
    let entry = json!({ "command": "troupe", "args": ["connect"], "env": { KEY_VARIABLE: "secret" } });
    let mut command = command();
    command.arguments.push(LEGACY_URLS_FLAG.to_owned());
    command.keep_key(&entry, EntryStyle::Plain);
    assert_eq!(command.key.as_deref(), Some("secret"));
}

#[test]
fn a_variable_moves_the_file() {
    let folders = UserFolders::new(OperatingSystem::Linux, PathBuf::from("/home/ada"), |name| {
        Some(Path::new("/elsewhere").join(name))
    });
    assert_eq!(
        [McpClient::Codex, McpClient::ClaudeCode, McpClient::Vscode].map(|client| client.file(&folders)),
        [
            "/elsewhere/CODEX_HOME/config.toml",
            "/elsewhere/CLAUDE_CONFIG_DIR/.claude.json",
            "/elsewhere/XDG_CONFIG_HOME/Code/User/mcp.json",
        ]
        .map(PathBuf::from)
    );
}

#[test]
fn an_entry_of_this_program_is_recognised_under_any_file_name() {
    let program = std::env::current_exe().unwrap();
    let entry = |command| serde_json::json!({ "command": command, "args": ["connect"] });
    assert!(super::entry::starts_troupe(&entry(program.clone())));
    assert!(!super::entry::starts_troupe(&entry(
        program.with_file_name("other")
    )));
}
