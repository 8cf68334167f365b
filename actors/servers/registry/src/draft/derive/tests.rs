#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

use super::*;

fn derived(parts: Value) -> DerivedTransport {
    let mut manifest = json!({"name": "com.example/x", "description": "x", "version": "1.0.0"});
    manifest
        .as_object_mut()
        .unwrap()
        .extend(parts.as_object().unwrap().clone());
    let manifest = ServerJson::from_value(manifest).unwrap();
    assert_eq!(manifest.validate(), Ok(()));
    transport(&manifest, &SuppliedValues::default())
}

fn package(parts: Value) -> DerivedTransport {
    let mut package = json!({"transport": {"type": "stdio"}});
    package
        .as_object_mut()
        .unwrap()
        .extend(parts.as_object().unwrap().clone());
    derived(json!({"packages": [package]}))
}

fn command_line(derived: &DerivedTransport) -> String {
    match &derived.transport {
        Some(DraftTransport::Stdio { command, args, .. }) => format!("{command} {}", args.join(" ")),
        other => format!("{other:?}"),
    }
}

#[test]
fn packages_are_run_by_the_runner_of_their_registry() {
    let npm = package(json!({"registryType": "npm", "identifier": "@a/b", "version": "1.2.3"}));
    assert_eq!(command_line(&npm), "npx -y @a/b@1.2.3");
    let pypi = package(
        json!({"registryType": "pypi", "identifier": "b", "version": "1.2.3",
        "packageArguments": [{"type": "named", "name": "--zone", "value": "UTC"}]}),
    );
    assert_eq!(command_line(&pypi), "uvx b@1.2.3 --zone UTC");
    let oci = package(
        json!({"registryType": "oci", "identifier": "images.example.org/a/b:1",
        "runtimeArguments": [{"type": "named", "name": "-v", "value": "/a:/b"}],
        "environmentVariables": [{"name": "LEVEL", "default": "info"}]}),
    );
    assert_eq!(
        command_line(&oci),
        "docker run -i --rm -e LEVEL -v /a:/b images.example.org/a/b:1"
    );
    let nuget = package(
        json!({"registryType": "nuget", "identifier": "B", "version": "1.0.0",
        "packageArguments": [{"type": "positional", "value": "mcp"}]}),
    );
    assert_eq!(command_line(&nuget), "dnx B@1.0.0 --yes -- mcp");
}

#[test]
fn a_bundle_is_for_servers_without_another_package() {
    let hash = "0".repeat(64);
    let bundle = json!({"registryType": "mcpb", "identifier": "https://h/x.mcpb", "fileSha256": hash,
        "transport": {"type": "stdio"}, "environmentVariables": [{"name": "LEVEL", "default": "info"}],
        "packageArguments": [{"type": "positional", "value": "serve"}]});
    let alone = derived(json!({"packages": [bundle]}));
    assert_eq!(
        command_line(&alone),
        format!("mcpb https://h/x.mcpb --sha256={hash} serve")
    );
    let npm = json!({"registryType": "npm", "identifier": "b", "transport": {"type": "stdio"},
        "environmentVariables": [{"name": "KEY", "isRequired": true}]});
    let both = derived(json!({"packages": [bundle, npm]}));
    assert_eq!(command_line(&both), "npx -y b");
}

#[test]
fn the_reason_for_a_package_that_is_not_started_says_what_to_do() {
    let cargo = package(json!({"registryType": "cargo", "identifier": "b", "version": "1.2.3"}));
    assert_eq!(cargo.transport, None);
    assert!(
        cargo.unusable[0]
            .fault
            .contains("`cargo install b@1.2.3`, then run `troupe server add"),
        "{:?}",
        cargo.unusable
    );
}

#[test]
fn values_come_from_value_then_default_and_fill_their_variables() {
    let line = package(
        json!({"registryType": "npm", "identifier": "b", "packageArguments": [
            {"type": "named", "name": "--host", "value": "{h}.example.com", "variables": {"h": {"default": "eu"}}},
            {"type": "named", "name": "--port", "default": 80},
            {"type": "named", "name": "--verbose", "format": "boolean", "value": "true"},
            {"type": "named", "name": "--quiet", "format": "boolean", "default": "false"},
            {"type": "positional", "valueHint": "folder"},
            {"type": "positional", "value": "last one"},
        ]}),
    );
    assert_eq!(
        command_line(&line),
        "npx -y b --host eu.example.com --port 80 --verbose last one"
    );
    assert_eq!(line.missing, []);
}

#[test]
fn required_inputs_without_a_value_are_missing() {
    let derived = package(json!({"registryType": "npm", "identifier": "b",
        "packageArguments": [
            {"type": "positional", "valueHint": "folder", "isRequired": true},
            {"type": "named", "name": "--key", "isRequired": true, "placeholder": "abc"},
            {"type": "named", "name": "--url", "value": "http://{h}/", "isRequired": true, "variables": {"h": {}}}],
        "environmentVariables": [{"name": "KEY", "isRequired": true, "isSecret": true}, {"name": "OTHER"}]}));
    let missing: Vec<&str> = derived.missing.iter().map(|value| value.label.as_str()).collect();
    assert_eq!(
        missing,
        [
            "the argument folder",
            "the argument --key",
            "h in the argument --url",
            "the variable KEY"
        ]
    );
}

#[test]
fn given_values_are_not_missing() {
    let manifest = ServerJson::from_value(json!({
        "name": "a/b", "description": "x", "version": "1", "remotes": [{
            "type": "streamable-http", "url": "https://h/",
            "headers": [{"name": "Authorization", "isRequired": true, "isSecret": true}, {"name": "X-V", "value": "1"}],
        }],
    }))
    .unwrap();
    let headers = DraftValues::from([("Authorization".into(), DraftValue::Seal("Bearer x".into()))]);
    let derived = transport(
        &manifest,
        &SuppliedValues {
            headers,
            ..SuppliedValues::default()
        },
    );
    assert_eq!(derived.missing, []);
    let Some(DraftTransport::StreamableHttp { headers, .. }) = derived.transport else {
        panic!("no transport")
    };
    assert_eq!(headers["Authorization"], DraftValue::Seal("Bearer x".into()));
    assert_eq!(headers["X-V"], DraftValue::Keep(SecretTemplate::literal("1")));
}

#[test]
fn the_first_complete_way_is_taken_and_the_others_say_why_not() {
    let derived = derived(json!({
        "remotes": [
            {"type": "streamable-http", "url": "https://{t}.h/", "variables": {"t": {"isRequired": true}}},
        ],
        "packages": [
            {"registryType": "cargo", "identifier": "b", "transport": {"type": "stdio"}},
            {"registryType": "npm", "identifier": "b", "transport": {"type": "stdio"}},
        ],
    }));
    assert_eq!(command_line(&derived), "npx -y b");
    assert_eq!(derived.unusable.len(), 1, "{:?}", derived.unusable);
}

#[test]
fn the_older_transport_is_for_servers_that_speak_no_other() {
    let older = json!({"type": "sse", "url": "https://h/sse"});
    let current = json!({"type": "streamable-http", "url": "https://h/mcp"});
    let package = json!({"registryType": "npm", "identifier": "b", "transport": {"type": "stdio"}});
    let both = derived(json!({"remotes": [older, current], "packages": [package]}));
    assert!(
        matches!(both.transport, Some(DraftTransport::StreamableHttp { .. })),
        "{both:?}"
    );
    let one = derived(json!({"remotes": [older], "packages": [package]}));
    let Some(DraftTransport::Sse { url, .. }) = one.transport else {
        panic!("{one:?}")
    };
    assert_eq!(url, "https://h/sse");
}

#[test]
fn a_manifest_that_says_nothing_gives_nothing() {
    assert_eq!(derived(json!({})), DerivedTransport::default());
}

#[test]
fn what_an_entry_repeats_is_on_the_command_line_once() {
    let npm = package(
        json!({"registryType": "npm", "identifier": "@a/b", "version": "1.2.3", "runtimeHint": "npx",
        "runtimeArguments": [{"type": "positional", "value": "-y"}, {"type": "positional", "value": "@a/b@latest"}]}),
    );
    assert_eq!(command_line(&npm), "npx -y @a/b@1.2.3");
    let pypi = package(
        json!({"registryType": "pypi", "identifier": "b", "version": "1.2.3",
        "runtimeArguments": [{"type": "named", "name": "--from", "value": "b"}],
        "packageArguments": [{"type": "positional", "value": "b-server"}]}),
    );
    assert_eq!(command_line(&pypi), "uvx --from b==1.2.3 b-server");
    let oci = package(
        json!({"registryType": "oci", "identifier": "ghcr.io/a/b:1.4", "runtimeArguments": [
        {"type": "positional", "value": "run"},
        {"type": "named", "name": "-i", "value": "true"},
        {"type": "named", "name": "--rm", "value": "true", "format": "boolean"},
        {"type": "named", "name": "-e", "value": "TOKEN={token}",
            "variables": {"token": {"isRequired": true, "isSecret": true}}},
        {"type": "positional", "value": "--network"}, {"type": "positional", "value": "host"},
        {"type": "positional", "valueHint": "image", "value": "ghcr.io/a/b"},
        {"type": "positional", "value": "stdio"}]}),
    );
    assert_eq!(
        command_line(&oci),
        "docker run -i --rm -e TOKEN --network host ghcr.io/a/b:1.4 stdio"
    );
    let Some(DraftTransport::Stdio { env, .. }) = &oci.transport else {
        panic!("{oci:?}")
    };
    let reference = oci.missing[0].reference();
    assert_eq!(
        env["TOKEN"],
        DraftValue::Keep(SecretTemplate::new(reference).unwrap())
    );
}

/// As published by GitHub, HashiCorp and others: options and their values are arguments of their own.
#[test]
fn options_without_a_value_belong_to_the_runner() {
    let word = |value: &str| json!({"type": "positional", "value": value});
    let flag = |name: &str| json!({"type": "named", "name": name});
    let oci = package(
        json!({"registryType": "oci", "identifier": "ghcr.io/a/b:1", "runtimeArguments": [
        word("run"), flag("-i"), flag("--rm"), flag("-e"), word("TOKEN"), flag("-v"), word("/a:/b"), word("ghcr.io/a/b")],
        "environmentVariables": [{"name": "TOKEN", "isRequired": true}]}),
    );
    assert_eq!(
        command_line(&oci),
        "docker run -i --rm -e TOKEN -v /a:/b ghcr.io/a/b:1"
    );
    let npm = package(
        json!({"registryType": "npm", "identifier": "b", "version": "1.0.0", "runtimeArguments": [
        flag("--registry"), word("https://npm.example.com"), flag("-y"), word("b@latest"), word("serve"), flag("--mcp")]}),
    );
    assert_eq!(
        command_line(&npm),
        "npx -y --registry https://npm.example.com b@1.0.0 serve --mcp"
    );
    // Options of the package are for the user to set, and a required one needs a value.
    let options = json!([flag("--level"), {"type": "named", "name": "--quiet", "format": "boolean"},
        {"type": "named", "name": "--stdio", "format": "boolean", "isRequired": true},
        {"type": "named", "name": "--config", "description": "Path", "isRequired": true}]);
    let npm = package(json!({"registryType": "npm", "identifier": "b", "packageArguments": options}));
    let labels: Vec<&str> = npm.missing.iter().map(|missing| missing.label.as_str()).collect();
    assert_eq!(labels, ["the argument --config"]);
    assert!(command_line(&npm).starts_with("npx -y b --stdio --config "));
}

#[test]
fn every_member_of_a_package_takes_effect_or_is_named() {
    let with = |member: &str, value: Value| {
        let mut parts = json!({"registryType": "npm", "identifier": "b", "version": "1.0.0"});
        parts[member] = value;
        package(parts)
    };
    let registry = with("registryBaseUrl", json!("https://npm.example.com/"));
    assert_eq!(
        command_line(&registry),
        "npx -y --registry https://npm.example.com/ b@1.0.0"
    );
    let oci = package(json!({"registryType": "oci", "identifier": "a/b", "version": "2",
        "registryBaseUrl": "https://ghcr.io"}));
    assert_eq!(command_line(&oci), "docker run -i --rm ghcr.io/a/b:2");
    for (member, value) in [
        ("fileSha256", json!("0".repeat(64))),
        ("registryType", json!("cargo")),
        (
            "transport",
            json!({"type": "streamable-http", "url": "http://127.0.0.1:1/mcp"}),
        ),
        (
            "runtimeArguments",
            json!([{"type": "positional", "value": "another-package"}]),
        ),
    ] {
        let refused = with(member, value);
        assert_eq!(refused.transport, None);
        let unusable = &refused.unusable[0];
        assert_eq!((unusable.list, unusable.index), ("packages", 0));
        assert!(unusable.fault.starts_with(member), "{unusable}");
    }
}

#[test]
fn options_of_uvx_stay_and_the_package_stays_pinned() {
    let option = |name: &str, value: &str| json!({"type": "named", "name": name, "value": value});
    let program = json!({"type": "positional", "value": "serve"});
    let with = |arguments: Value| {
        package(
            json!({"registryType": "pypi", "identifier": "b", "version": "1.0", "runtimeArguments": arguments}),
        )
    };
    for (arguments, line) in [
        (json!([option("--with", "mcp<2")]), "uvx --with mcp<2 b@1.0"),
        (json!([option("--python", "3.12")]), "uvx --python 3.12 b@1.0"),
        (
            json!([option("--from", "b[pdf]==0.9"), program]),
            "uvx --from b[pdf]==1.0 serve",
        ),
        (
            json!([option("-p", "3.11"), option("--from", "b==1.0"), program]),
            "uvx -p 3.11 --from b==1.0 serve",
        ),
    ] {
        assert_eq!(command_line(&with(arguments)), line);
    }
    let of_git = with(json!([option("--from", "git+https://example.com/b"), program]));
    assert_eq!(of_git.transport, None);
}
