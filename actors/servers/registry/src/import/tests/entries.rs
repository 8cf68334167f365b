//! Entries of the MCP registry.

use super::*;

#[test]
fn manifests_come_alone_in_lists_and_in_pages() {
    let manifest = json!({"name": "io.github.a/weather", "description": "x".repeat(150), "version": "1.0.0",
        "packages": [{"registryType": "npm", "identifier": "weather", "transport": {"type": "stdio"}}]});
    let (state, plan) = import(ImportFormat::ServerJson, manifest.to_string()).unwrap();
    let weather = record(&state, "weather");
    assert!(
        weather.operation.enabled,
        "a single manifest that is complete is enabled"
    );
    assert_eq!(weather.versions[0].manifest.description.chars().count(), 100);
    let kept = weather.versions[0].manifest.meta[META_IMPORTED].to_value();
    assert_eq!(kept["description"], manifest["description"]);
    assert_eq!(plan.report.notes, []);

    let mut newer = manifest.clone();
    newer["version"] = "1.1.0".into();
    let mut same_slug = manifest.clone();
    same_slug["name"] = "io.github.b/weather".into();
    let mut wrong = manifest.clone();
    wrong["version"] = "^1".into();
    let page = json!({"servers": [{"server": manifest}, {"server": newer}, same_slug, wrong, {"name": "x"}]});
    let (state, plan) = import(ImportFormat::ServerJson, page.to_string()).unwrap();
    assert_eq!((plan.report.imported, plan.report.rejected.len()), (3, 2));
    assert_eq!(record(&state, "weather").versions.len(), 2);
    assert_eq!(
        record(&state, "b-weather").versions[0].manifest.name,
        "io.github.b/weather"
    );
    assert!(!record(&state, "weather").operation.enabled);
    let reasons: Vec<&str> = plan
        .report
        .rejected
        .iter()
        .map(|entry| entry.reason.as_str())
        .collect();
    assert_eq!(
        reasons[0],
        "`version` is the range \"^1\"; use a single version such as 1.2.3 (version-range)"
    );
    assert_eq!(
        reasons[1],
        "`manifest` is not valid (missing field `version`) (unreadable)"
    );
}

#[test]
fn a_published_version_never_changes() {
    let entry = |description: &str| json!([{"name": "a.b/c", "description": description, "version": "1"}]);
    let mut imports = Imports::default();
    imports.import(&entry("one").to_string()).unwrap();
    let again = imports.import(&entry("one").to_string()).unwrap();
    assert_eq!((again.imported, again.skipped, again.rejected.len()), (0, 1, 0));
    let other = imports.import(&entry("two").to_string()).unwrap();
    assert_eq!((other.imported, other.skipped, other.rejected.len()), (0, 0, 1));
}

#[test]
fn a_server_follows_the_new_version_of_its_entry() {
    let entry = |version: &str| {
        json!({"name": "a.b/c", "description": "x", "version": version, "packages": [{
            "registryType": "npm", "identifier": "c", "version": version, "transport": {"type": "stdio"}}]})
    };
    let mut imports = Imports::default();
    imports.import(&entry("1.0.0").to_string()).unwrap();
    let report = imports.import(&entry("1.1.0").to_string()).unwrap();
    assert_eq!(report.updated_names.len(), 1);
    assert_eq!(imports.received("c"), ["npx", "-y", "c@1.1.0"]);
    assert_eq!(record(&imports.state, "c").versions.len(), 2);
    // An older version is published and does not run.
    imports.import(&entry("1.0.5").to_string()).unwrap();
    assert_eq!(imports.received("c"), ["npx", "-y", "c@1.1.0"]);
}

#[test]
fn the_status_of_an_entry_counts() {
    let manifest = |name: &str| {
        json!({"name": name, "description": "x", "version": "1.0.0",
            "remotes": [{"type": "streamable-http", "url": "https://h.example/mcp"}]})
    };
    let said = |status: &str| json!({"io.modelcontextprotocol.registry/official": {"status": status}});
    let mut former = manifest("a.b/former");
    former["status"] = "deleted".into();
    let page = json!({"servers": [
        {"server": manifest("a.b/gone"), "_meta": said("deleted")},
        {"server": manifest("a.b/old"), "_meta": said("deprecated")},
        {"server": manifest("a.b/live"), "_meta": said("active")},
        former,
    ]});
    let mut imports = Imports::default();
    let report = imports.import(&page.to_string()).unwrap();
    let rejected: Vec<&str> = report.rejected.iter().map(|entry| entry.name.as_str()).collect();
    assert_eq!(rejected, ["a.b/gone", "a.b/former"]);
    assert_eq!(
        notes_of(&report),
        ["old: the registry marks this server as deprecated; look for a successor"]
    );
    let status = |name: &str| record(&imports.state, name).versions[0].official.status;
    assert_eq!(status("old"), OfficialStatus::Deprecated);
    assert_eq!(status("live"), OfficialStatus::Active);
}

#[test]
fn only_members_that_decide_what_runs_must_be_valid() {
    let entry = |changes: Value| {
        let mut entry = json!({"name": "a.b/c", "version": "1.0.0", "description": "x",
            "packages": [{"registryType": "npm", "identifier": "c", "transport": {"type": "stdio"}}]});
        let members = entry.as_object_mut().unwrap();
        members.extend(changes.as_object().unwrap().clone());
        entry.to_string()
    };
    for harmless in [
        json!({"repository": {"url": "", "source": ""}}),
        json!({"repository": {}, "websiteUrl": "none", "icons": [{"src": "http://h/x.png"}]}),
        json!({"title": "", "icons": "x", "_meta": []}),
        json!({"description": null, "$schema": 5}),
        json!({"title": "x".repeat(150), "websiteUrl": 7}),
        json!({"packages": [{"registryType": "npm", "identifier": "c", "transport": {"type": "stdio"},
            "environmentVariables": [{"name": ""}]}]}),
    ] {
        let mut imports = Imports::default();
        let report = imports.import(&entry(harmless.clone())).unwrap();
        assert_eq!(report.imported, 1, "{harmless}: {:?}", report.rejected);
        assert!(imports.is_enabled("c"));
        let is_silent = harmless["repository"]["url"] == "";
        assert_eq!(
            report.notes.is_empty(),
            is_silent,
            "{harmless}: {:?}",
            report.notes
        );
    }
    for decisive in [
        json!({"version": "latest"}),
        json!({"name": "no slash"}),
        json!({"packages": [{"registryType": "npm"}]}),
        json!({"packages": [{"registryType": "cargo", "identifier": "c", "transport": {"type": "stdio"}}]}),
    ] {
        let report = Imports::default().import(&entry(decisive.clone())).unwrap();
        assert_eq!((report.imported, report.rejected.len()), (0, 1), "{decisive}");
    }
}

#[test]
fn entries_of_every_schema_are_read() {
    let july = json!({"name": "a.b/july", "description": "x", "version": "1.0.0", "packages": [{
        "registry_type": "npm", "identifier": "july", "version": "1.0.0",
        "package_arguments": [{"type": "named", "name": "--key", "is_required": true, "is_secret": true}]}]});
    let may = json!({"name": "a.b/may", "description": "x", "version_detail": {"version": "0.9"},
        "packages": [{"registry_name": "pypi", "name": "may", "version": "0.9"}]});
    let draft = json!({"name": "a.b/draft", "description": "x", "version": "1.0.0", "remotes": [{
        "type": "streamable-http", "url": "{base}/mcp", "variables": {"base": {"isRequired": true}}}]});
    let mut imports = Imports::default();
    let report = imports.import(&json!([july, may, draft]).to_string()).unwrap();
    assert_eq!((report.imported, report.rejected), (3, Vec::new()));
    let secret = "${secret:server/july/argument/key}";
    assert_eq!(
        imports.received("july"),
        ["npx", "-y", "july@1.0.0", "--key", secret]
    );
    assert_eq!(imports.received("may"), ["uvx", "may@0.9"]);
    assert_eq!(
        imports.received("draft"),
        ["${secret:server/draft/input/base}/mcp"]
    );
}

#[test]
fn open_values_of_an_entry_are_asked_for() {
    let entry = json!({"name": "a.b/shop", "description": "x", "version": "1.0.0", "remotes": [{
        "type": "streamable-http", "url": "https://{tenant}.example.com/mcp",
        "headers": [{"name": "Authorization", "description": "Your key", "isRequired": true, "isSecret": true}]}]});
    let mut imports = Imports::default();
    let report = imports.import(&entry.to_string()).unwrap();
    let missing = report.missing_secrets.iter();
    let missing: Vec<String> = missing
        .map(|missing| format!("{} = {}", missing.name, missing.description.clone().unwrap()))
        .collect();
    assert_eq!(
        missing,
        [
            "server/shop/input/tenant = tenant in the URL",
            "server/shop/header/Authorization = header Authorization: Your key",
        ]
    );
    assert_eq!(report.disabled_names[0].as_str(), "shop");
}

#[test]
fn a_large_manifest_keeps_what_decides_how_it_runs() {
    let variables: Vec<Value> = (0..100)
        .map(|n| json!({"name": format!("V{n}"), "description": "x".repeat(1_000)}))
        .collect();
    let entry = json!({"name": "a.b/large", "description": "x", "version": "1.0.0", "packages": [{
        "registryType": "npm", "identifier": "large", "transport": {"type": "stdio"},
        "environmentVariables": variables}]});
    let mut imports = Imports::default();
    let report = imports.import(&entry.to_string()).unwrap();
    assert_eq!(report.imported, 1, "{:?}", report.rejected);
    let stored = &record(&imports.state, "large").versions[0].manifest;
    assert_eq!(stored.packages[0].environment_variables.len(), 100);
    assert!(serde_json::to_string(&**stored).unwrap().len() <= STORED_MANIFEST_BYTES_MAX);
}

#[test]
fn the_error_for_json_lines_names_the_line_that_was_cut_off() {
    let content = "\r\n{\"name\": \"a\"}\r\n{\"name\": \"b\"\r\n{\"name\": \"c\"}\r\n";
    assert_eq!(entries_in(content).unwrap_err(), "line 3 is not valid JSON");
}
