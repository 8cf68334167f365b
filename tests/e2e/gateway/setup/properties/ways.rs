//! One step as a command, as a request and as a file.

use serde_json::{Value, json};
use troupe_tests::cli::Printed;
use troupe_tests::{Answer, Node};

use super::steps::{Step, ZONE};
use super::{apply, items_of, text_of};

pub async fn by_file(node: &Node, setup: &Value) -> Answer {
    apply(node, &toml::to_string(setup).unwrap(), json!({ "prune": true })).await
}

/// `setup` is the state before the step.
pub async fn by_api(node: &Node, step: &Step, setup: &Value) -> Answer {
    let all = match step.table {
        "access" => "/api/v1/access/default".to_owned(),
        "rules" => "/api/v1/access/rules".to_owned(),
        "virtual_servers" => "/api/v1/virtual".to_owned(),
        "language_models" => "/api/v1/language-models".to_owned(),
        table => format!("/api/v1/{table}"),
    };
    let mut own = format!("{all}/{}", step.name);
    let Some(wanted) = &step.wanted else {
        if step.table == "rules" {
            let rules = node.api.get(&all).await.ok();
            if let Some(rule) = items_of(&rules["items"])
                .iter()
                .find(|rule| rule["name"] == step.name)
            {
                own = format!("{all}/{}", text_of(&rule["id"]));
            }
        }
        return node.api.delete(&own).await;
    };
    let mut body = wanted.clone();
    match (step.table, step.former(setup)) {
        ("access", _) => node.api.put(&all, &json!({ "closed": wanted["closed"] })).await,
        ("virtual_servers" | "catalogs" | "limits" | "guards", _) => node.api.put(&own, wanted).await,
        ("servers" | "users", Some(former)) => {
            let fields = body.as_object_mut().unwrap();
            fields.retain(|field, value| former[field] != *value || field == "labels" || field == "role");
            node.api.patch(&own, &body).await
        }
        _ => {
            body.as_object_mut().unwrap().remove("is_deactivated");
            body["name"] = json!(step.name);
            node.api.post(&all, &body).await
        }
    }
}

pub async fn by_command(node: &Node, step: &Step, setup: &Value) -> Printed {
    let name = step.name.as_str();
    let line = match (&step.wanted, step.table) {
        (None, "rules") => format!("access remove {name} --yes"),
        (None, "virtual_servers") => format!("virtual remove {name}"),
        (None, "language_models") => format!("llm remove {name}"),
        (None, table) => format!("{} remove {name}", table.trim_end_matches('s')),
        (Some(wanted), "servers") => server_line(name, wanted, step.former(setup).is_none()),
        (Some(wanted), "users") => user_line(name, wanted, step.former(setup)),
        (Some(wanted), "virtual_servers") => {
            let file = node.scratch().join("virtual.json");
            std::fs::write(&file, wanted.to_string()).unwrap();
            return node
                .cli(&["virtual", "add", name, "--file", file.to_str().unwrap()])
                .await;
        }
        (Some(wanted), table) => other_line(table, name, wanted),
    };
    println!("  troupe {line}");
    let words = shlex::split(&line).unwrap();
    node.cli(&Vec::from_iter(words.iter().map(String::as_str))).await
}

/// An option for a value, or for each item of a list. JSON quotes these values as a shell does.
fn option(flag: &str, value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Array(items) => items.iter().map(|item| option(flag, item)).collect(),
        value => format!(" --{flag} {value}"),
    }
}

fn server_line(name: &str, wanted: &Value, is_new: bool) -> String {
    let verb = if is_new { "add" } else { "set" };
    let mut line = format!("server {verb} {name} --wait-ms 0");
    for (flag, field) in [
        ("url", "url"),
        ("label", "labels"),
        ("call-timeout-ms", "call_timeout_ms"),
    ] {
        line += &option(flag, &wanted[field]);
    }
    if is_new && wanted["enabled"] == false {
        line += " --disabled";
    }
    if is_new && wanted["command"].is_string() {
        line += &format!(" --env TZ={ZONE} -- {}", wanted["command"]);
    }
    line
}

fn user_line(name: &str, wanted: &Value, former: Option<&Value>) -> String {
    let role = &wanted["role"];
    let groups = &wanted["groups"];
    let Some(former) = former else {
        return format!("user add {name} --role {role}{}", option("group", groups));
    };
    if former["is_deactivated"] == true && wanted["is_deactivated"] == false {
        format!("user activate {name}")
    } else if former["is_deactivated"] != wanted["is_deactivated"] {
        format!("user deactivate {name}")
    } else if former["groups"] == *groups {
        format!("user role {name} {role}")
    } else if items_of(groups).is_empty() {
        format!("group leave {} {name}", former["groups"][0])
    } else {
        format!("group join {} {name}", groups[0])
    }
}

fn other_line(table: &str, name: &str, wanted: &Value) -> String {
    let options = |fields: &[(&str, &str)]| -> String {
        fields
            .iter()
            .map(|(flag, field)| option(flag, &wanted[*field]))
            .collect()
    };
    match table {
        "catalogs" => format!("catalog add {name} {}", wanted["url"]),
        "groups" => {
            let given = options(&[("claim", "claims"), ("owns", "owns")]);
            let owns = if items_of(&wanted["owns"]).is_empty() {
                "--no-owns"
            } else {
                ""
            };
            let audits = if wanted["audits"] == true {
                "--audits"
            } else {
                "--no-audits"
            };
            format!("group add {name}{given} {owns} {audits}")
        }
        "rules" => {
            let given = options(&[("tool", "tools"), ("if", "condition")]);
            let effect = &wanted["effect"];
            let caller = &wanted["callers"][0];
            let server = &wanted["servers"][0];
            format!("access {effect} {caller} {server} --name {name}{given}")
        }
        "limits" => {
            // The command keeps the restrictions that it does not name.
            let mut line = format!("limit set {name} --calls {}/day", wanted["calls"]);
            for (flag, field) in [
                ("user", "user"),
                ("group", "group"),
                ("key-name", "key"),
                ("server", "server"),
            ] {
                line += &option(flag, &json!(wanted[field].as_str().unwrap_or_default()));
            }
            line
        }
        "guards" => {
            let given = options(&[
                ("server", "servers"),
                ("find", "find"),
                ("keep-results-over", "keep_results_over_bytes"),
            ]);
            format!("guard set {name}{given}")
        }
        "language_models" => {
            let given = options(&[("model", "model"), ("context", "context_override")]);
            format!("llm add {} --name {name}{given}", wanted["url"])
        }
        _ if wanted["closed"] == true => "access default closed --yes".to_owned(),
        _ => "access default open --yes".to_owned(),
    }
}
