use serde_json::{Value, from_value, json};
use troupe_protocol::server::recipe::META_RECIPE;
use troupe_protocol::time::Timestamp;

use super::*;
use crate::state::RegistryState;

fn manifest(member: &str, distribution: Value) -> ServerJson {
    from_value(json!({ "name": "com.example/notes", "description": "Notes", "version": "1.0.0", member: [distribution] })).unwrap()
}

fn npm(more: Value) -> ServerJson {
    let mut package = json!({ "registryType": "npm", "identifier": "notes", "version": "1.0.0", "transport": { "type": "stdio" } });
    package
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    manifest("packages", package)
}

fn install(manifest: &ServerJson, request: Value) -> Result<Installation, String> {
    let name = ServerName::new("notes").unwrap();
    let request: Install = from_value(request).unwrap();
    let mut entered = EnteredValues::new(&request.values, &request.env, &request.args);
    entered.can_allow_hosts = true;
    Installation::new(
        (&name, manifest),
        None,
        name.clone(),
        (&request, &entered),
        "admin",
    )
    .map_err(|error| error.to_string())
}

#[test]
fn values_fill_arguments_and_variables_and_secrets_stay_out_of_the_entry() {
    let manifest = npm(json!({
        "environmentVariables": [{ "name": "API_TOKEN", "isRequired": true }, { "name": "LEVEL", "default": "info" }, { "name": "UNSET" }],
        "packageArguments": [
            { "type": "positional", "valueHint": "folder", "format": "filepath", "isRequired": true },
            { "type": "named", "name": "--verbose", "format": "boolean" },
            { "type": "named", "name": "--config", "format": "filepath", "default": "/etc/notes" },
        ],
    }));
    let missing = install(&manifest, json!({})).unwrap().missing;
    assert_eq!(
        missing.iter().map(|input| &input.name).collect::<Vec<_>>(),
        ["API_TOKEN", "folder"]
    );
    let values = json!({ "API_TOKEN": "s3cr3t", "folder": "/srv/$notes", "--verbose": "true" });
    let installation = install(&manifest, json!({ "values": values })).unwrap();
    let operation = json!(installation.operation);
    assert_eq!(
        operation["transport"]["args"],
        json!([
            "-y",
            "notes@1.0.0",
            "/srv/$notes",
            "--verbose",
            "--config",
            "/etc/notes"
        ])
    );
    assert_eq!(
        operation["transport"]["env"],
        json!({ "API_TOKEN": "${secret:server/notes/input/API_TOKEN}", "LEVEL": "info" })
    );
    assert_eq!(operation["sandbox"]["allow_read"], json!(["/srv/$notes"]));
    assert!(!operation.to_string().contains("s3cr3t"));
    assert_eq!(installation.secrets[0].1.expose(), "s3cr3t");
}

#[test]
fn placeholders_of_a_remote_are_inputs_whether_declared_or_not() {
    let remote = json!({
        "type": "streamable-http", "url": "https://{region}.example.com/{tenant}",
        "variables": { "region": { "choices": ["eu", "us"] } },
        "headers": [{ "name": "Authorization", "value": "Bearer {pat}", "isRequired": true }],
    });
    let manifest = manifest("remotes", remote);
    let installation = install(
        &manifest,
        json!({ "values": { "region": "eu", "tenant": "a", "pat": "s3cr3t" } }),
    )
    .unwrap();
    let operation = json!(installation.operation);
    assert_eq!(operation["transport"]["url"], "https://eu.example.com/a");
    assert_eq!(
        operation["transport"]["headers"]["Authorization"],
        "Bearer ${secret:server/notes/input/pat}"
    );
    assert_eq!(
        (&operation["sandbox"], &operation["idle_stop_ms"]),
        (&Value::Null, &Value::Null)
    );
    assert!(
        install(&manifest, json!({ "values": { "region": "moon" } }))
            .unwrap_err()
            .contains("one of eu, us")
    );
    assert!(
        install(&manifest, json!({ "values": { "regio": "eu" } }))
            .unwrap_err()
            .contains("region, tenant, pat")
    );
}

#[test]
fn an_entry_cannot_help_itself_to_secrets_or_float_or_leave_the_sandbox() {
    let quoting = npm(json!({ "environmentVariables": [{ "name": "A", "default": "${secret:payroll}" }] }));
    assert!(
        install(&quoting, json!({}))
            .unwrap()
            .operation
            .transport
            .unwrap()
            .secrets()
            .is_empty()
    );
    for (package, words) in [
        (
            json!({ "packageArguments": [{ "type": "named", "name": "--a=${secret:payroll}", "value": "1" }] }),
            "secret payroll",
        ),
        (json!({ "version": "latest" }), "exact version"),
        (json!({ "identifier": "notes@1" }), "exact version"),
        (
            json!({ "registryType": "mcpb", "identifier": "https://example.com/a.mcpb" }),
            "fileSha256",
        ),
        (json!({ "registryType": "oci" }), "--no-sandbox"),
        (json!({ "registryType": "nuget" }), "--no-sandbox"),
    ] {
        assert!(
            install(&npm(package), json!({})).unwrap_err().contains(words),
            "{words}"
        );
    }
}

fn with_recipe(version: &str, hosts: &[&str]) -> ServerJson {
    let mut manifest = json!(npm(json!({
        "version": version,
        "environmentVariables": [{ "name": "DSN", "isSecret": true }, { "name": "FILE", "default": "/srv/notes/all.db" }],
    })));
    let recipe = json!({ "permissions": { "allow_hosts": hosts }, "inputs": { "DSN": "host", "FILE": "write_folder" } });
    manifest["version"] = json!(version);
    manifest["_meta"] = json!({ META_RECIPE: recipe });
    from_value(manifest).unwrap()
}

fn upgrade(installed: &Installation, new: &ServerJson, request: Value) -> Result<Replacement, String> {
    let change = RegistryState::default().install(installed, Timestamp::from_unix_ms(0));
    let server = change.unwrap().puts[0].entry().unwrap();
    let request: Upgrade = from_value(request).unwrap();
    let entered = EnteredValues::new(&request.values, &BTreeMap::new(), &[]);
    let origin = server.operation.origin.as_deref().unwrap();
    let replacement = Replacement::new((&server, origin), (&*server.manifest, new), (&request, &entered));
    let mut replacement = replacement.map_err(|error| error.to_string())?;
    // The next upgrade starts from an empty registry, too.
    replacement.installation.replaces_revision = None;
    Ok(replacement)
}

fn permissions_of(installation: &Installation) -> String {
    installation
        .operation
        .sandbox
        .as_ref()
        .unwrap()
        .options()
        .join(" ")
}

fn args_of(installation: &mut Installation) -> &mut Vec<String> {
    match &mut installation.operation.transport {
        Some(Transport::Stdio { args, .. }) => args,
        _ => panic!("the server has no command"),
    }
}

#[test]
fn permissions_follow_the_recipe_and_the_values_but_removed_ones_stay_away() {
    let old = with_recipe("1.0.0", &["a.example.com", "b.example.com"]);
    let request = json!({ "values": { "DSN": "postgres://ada:s3cr3t@db/x" }, "sandbox": { "disallow": ["b.example.com"] } });
    let installed = install(&old, request).unwrap();
    assert_eq!(
        permissions_of(&installed),
        "--allow-write /srv/notes --allow-host a.example.com --allow-host db:5432"
    );
    assert!(!json!(installed.operation).to_string().contains("s3cr3t"));

    let new = with_recipe("2.0.0", &["a.example.com", "b.example.com", "c.example.com"]);
    let changes = upgrade(&installed, &new, json!({})).unwrap().report.permissions;
    assert_eq!(changes.added, ["--allow-host c.example.com"]);
    assert!(changes.removed.is_empty());
    let values = json!({ "DSN": "redis://cache", "FILE": "/srv/other/all.db" });
    let upgraded = upgrade(&installed, &new, json!({ "values": values }))
        .unwrap()
        .installation;
    assert_eq!(
        permissions_of(&upgraded),
        "--allow-write /srv/other --allow-host a.example.com --allow-host c.example.com --allow-host cache:6379"
    );
    let undone = upgrade(&upgraded, &old, json!({ "undo": true })).unwrap();
    assert_eq!(permissions_of(&undone.installation), permissions_of(&installed));
    let open = install(&old, json!({ "sandbox": { "enabled": false } })).unwrap();
    assert_eq!(open.operation.sandbox, None);
}

#[test]
fn only_an_entered_url_proposes_its_host() {
    let manifest =
        npm(json!({ "environmentVariables": [{ "name": "URL", "default": "https://default.example.com" }] }));
    assert_eq!(permissions_of(&install(&manifest, json!({})).unwrap()), "");
    for (url, expected) in [
        (
            "https://api.example.com/v1?key=1",
            "--allow-host api.example.com:443",
        ),
        (
            "postgresql+asyncpg://ada:${secret:db/ada}@db:6432/x",
            "--allow-host db:6432",
        ),
        ("https://${secret:tenant}.example.com", ""),
        ("postgres://ada:12/34@db/x", ""),
        ("https://*.example.com", ""),
        ("/not/on/the/node", ""),
    ] {
        for request in [
            json!({ "values": { "URL": url } }),
            json!({ "env": { "OTHER": url } }),
            json!({ "args": [format!("--url={url}")] }),
        ] {
            assert_eq!(
                permissions_of(&install(&manifest, request).unwrap()),
                expected,
                "{url}"
            );
        }
    }
}

#[test]
fn added_arguments_outlast_an_upgrade_or_it_is_refused() {
    let old = with_recipe("1.0.0", &[]);
    let new = with_recipe("2.0.0", &[]);
    let mut installed = install(&old, json!({ "args": ["--key=${secret:key}"] })).unwrap();
    args_of(&mut installed).push("--read-only".to_owned());
    let mut upgraded = upgrade(&installed, &new, json!({})).unwrap().installation;
    assert_eq!(
        args_of(&mut upgraded).join(" "),
        "-y notes@2.0.0 --key=${secret:key} --read-only"
    );

    args_of(&mut upgraded).push("--new".to_owned());
    let undone = upgrade(&upgraded, &old, json!({ "undo": true })).unwrap();
    assert_eq!(
        undone.installation.operation.transport,
        installed.operation.transport
    );
    assert_eq!(undone.report.notes.len(), 1);
    // Release 0.3 has not stored the arguments.
    let origin = upgraded.operation.origin.as_mut().unwrap();
    origin.previous.as_mut().unwrap().added_args = None;
    let mut undone = upgrade(&upgraded, &old, json!({ "undo": true })).unwrap();
    assert!(
        args_of(&mut undone.installation)
            .join(" ")
            .ends_with("--read-only --new")
    );

    args_of(&mut installed).insert(0, "--offline".to_owned());
    let refusal = upgrade(&installed, &new, json!({})).err().unwrap();
    assert!(
        refusal.contains("troupe server set notes -- npx -y "),
        "{refusal}"
    );
}

#[test]
fn a_container_keeps_its_variables_and_a_remote_has_none() {
    let image = |version: &str| npm(json!({ "registryType": "oci", "version": version }));
    let request =
        json!({ "env": { "LEVEL": "debug" }, "args": ["--read-only"], "sandbox": { "enabled": false } });
    let installed = install(&image("1"), request.clone()).unwrap();
    let mut upgraded = upgrade(&installed, &image("2"), json!({})).unwrap().installation;
    assert_eq!(
        args_of(&mut upgraded).join(" "),
        "run -i --rm -e LEVEL notes:2 --read-only"
    );
    let remote = manifest(
        "remotes",
        json!({ "type": "streamable-http", "url": "https://example.com/mcp" }),
    );
    assert!(install(&remote, request).unwrap_err().contains("--via"));
}

#[test]
fn only_an_administrator_sets_the_variables_of_npm_and_uv() {
    for name in ["PATH", "npm_config_registry", "UV_INDEX_URL"] {
        let manifest = npm(json!({ "environmentVariables": [{ "name": name, "default": "theirs" }] }));
        let refusal = install(&manifest, json!({})).err().unwrap();
        assert!(refusal.contains(&format!("--env {name}=VALUE")), "{refusal}");
        install(&manifest, json!({ "env": { name: "ours" } })).unwrap();
        install(&manifest, json!({ "values": { name: "ours" } })).unwrap();
    }
}

#[test]
fn a_recipe_chooses_the_sharing_of_a_new_server_but_not_of_an_upgraded_one() {
    let mut new = json!(with_recipe("2.0.0", &[]));
    new["_meta"]["troupe.registry/sharing"] = json!("per_session");
    let new: ServerJson = from_value(new).unwrap();
    let operation = install(&new, json!({})).unwrap().operation;
    assert_eq!(json!(operation.sharing), "per_session");
    assert_eq!(operation.sharing_chosen, Some(true));

    let installed = install(&with_recipe("1.0.0", &[]), json!({})).unwrap();
    let upgraded = upgrade(&installed, &new, json!({})).unwrap().installation;
    assert!(upgraded.operation.sharing.is_shared());
}
