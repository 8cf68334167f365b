use serde_json::{Value, from_value, json};

use super::*;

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
    Installation::new(
        (&name, manifest),
        None,
        name.clone(),
        &from_value(request).unwrap(),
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
