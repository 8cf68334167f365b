//! Who may do what, as the node decides single calls, and whether a plan declares a gain. Uses no result of a plan or of the matrix.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use troupe_tests::Node;

use super::edits::TOOLS;
use super::{contains, export, items_of, objects_of, text_of};

/// Keys with their users. No rule names the key without a user.
pub const KEYS: [(&str, Option<&str>); 3] =
    [("laptop", Some("ada")), ("phone", Some("bob")), ("robot", None)];
pub const OUTSIDER: &str = "key:robot";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Call {
    /// `user:NAME` or `key:NAME`.
    pub caller: String,
    /// `virtual/NAME` for a virtual server.
    pub server: String,
    pub tool: String,
    /// The server that receives the call.
    pub behind: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Permission {
    Denied,
    AfterApproval,
    Allowed,
}

/// A user, and a role or delegation in the words of a plan.
pub type Right = (String, String);

#[derive(Debug, PartialEq)]
pub struct Access {
    /// The export.
    pub setup: Value,
    pub keys: BTreeSet<String>,
    pub calls: BTreeMap<Call, Permission>,
}

impl Access {
    pub async fn at(node: &Node) -> Self {
        let setup: Value = toml::from_str(&export(node).await).unwrap();
        let keys = key_names(node).await;
        let users = objects_of(&setup["users"]).map(|(name, _)| format!("user:{name}"));
        let callers = Vec::from_iter(users.chain(keys.iter().map(|name| format!("key:{name}"))));
        let mut calls = BTreeMap::new();
        for (server, tool, behind) in tools_in(&setup) {
            for caller in &callers {
                let question = json!({ "caller": caller, "server": server, "tool": tool });
                let answer = node.api.post("/api/v1/access/explain", &question).await.ok();
                let permission = if answer["allowed"] != true {
                    Permission::Denied
                } else if answer["rule"]["effect"] == "ask" {
                    Permission::AfterApproval
                } else {
                    Permission::Allowed
                };
                let call = Call {
                    caller: caller.clone(),
                    server: server.clone(),
                    tool: tool.to_owned(),
                    behind: behind.to_owned(),
                };
                calls.insert(call, permission);
            }
        }
        Self { setup, keys, calls }
    }

    pub fn rights(&self) -> BTreeSet<Right> {
        let mut rights = BTreeSet::new();
        for (name, user) in objects_of(&self.setup["users"]) {
            let mut own = Vec::from_iter(user["role"].as_str().map(|role| format!("role {role}")));
            for group in items_of(&user["groups"]) {
                let group = &self.setup["groups"][text_of(group)];
                for server in items_of(&group["owns"]) {
                    own.push(format!("owner of {}", text_of(server)));
                }
                if group["audits"] == true {
                    own.push("auditor".to_owned());
                }
            }
            rights.extend(own.into_iter().map(|right| (name.clone(), right)));
        }
        rights
    }

    /// Whether the plan that led to this state names the right, for the user or for one of the user's groups.
    pub fn is_right_declared(&self, report: &Value, (user, right): &Right) -> bool {
        let mut holders = vec![format!("user:{user} ")];
        for group in items_of(&self.setup["users"][user]["groups"]) {
            holders.push(format!("group:{} ", text_of(group)));
        }
        let mut lines = items_of(&report["rights"]).iter().map(text_of);
        lines.any(|line| {
            line.contains(right.as_str()) && holders.iter().any(|holder| line.contains(holder.as_str()))
        })
    }
}

/// Those of [`KEYS`] that exist.
pub async fn key_names(node: &Node) -> BTreeSet<String> {
    let page = node.api.get("/api/v1/keys").await.ok();
    let mut names = BTreeSet::new();
    for (name, _) in KEYS {
        if items_of(&page["items"]).iter().any(|key| key["name"] == name) {
            names.insert(name.to_owned());
        }
    }
    names
}

/// The address, the tool and the server behind it.
fn tools_in(setup: &Value) -> Vec<(String, &str, &str)> {
    let mut tools = Vec::new();
    for (server, _) in objects_of(&setup["servers"]) {
        tools.extend(TOOLS.map(|tool| (server.clone(), tool, server.as_str())));
    }
    for (name, definition) in objects_of(&setup["virtual_servers"]) {
        for item in items_of(&definition["items"]) {
            let behind = text_of(&item["server"]);
            if setup["servers"].get(behind).is_some() {
                tools.push((format!("virtual/{name}"), text_of(&item["name"]), behind));
            }
        }
    }
    tools
}

/// Whether a plan lists the call as a gain. A user stands for the user's keys; `user` is that of a key.
pub fn is_gain_declared(report: &Value, call: &Call, user: Option<&str>) -> bool {
    items_of(&report["access"]["gains"]).iter().any(|gain| {
        let callers = &gain["callers"];
        let is_meant = contains(callers, &call.caller) || user.is_some_and(|user| contains(callers, user));
        is_meant && contains(&gain["servers"], &call.server) && covers(text_of(&gain["calls"]), &call.tool)
    })
}

/// Reads words such as "resources, prompts, all tools except a and b; some calls of a".
fn covers(calls: &str, tool: &str) -> bool {
    let lists = |text: &str| text.split([' ', ',']).any(|word| word == tool);
    calls.split(';').any(|part| match part.split_once("all tools") {
        Some((_, exceptions)) => !lists(exceptions),
        None => lists(part),
    })
}
