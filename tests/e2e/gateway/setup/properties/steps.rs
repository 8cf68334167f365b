//! Random changes of all kinds of objects, and their effect on a setup file.

use fastrand::Rng;
use serde_json::{Value, json};

use super::{contains, items_of, objects_of, text_of};

/// Each table comes after those that it names.
pub const TABLES: [&str; 10] = [
    "servers",
    "virtual_servers",
    "catalogs",
    "groups",
    "users",
    "rules",
    "limits",
    "guards",
    "language_models",
    "access",
];
/// The server that runs a command, with a value in its environment.
pub const LOCAL_SERVER: &str = "s2";
pub const ZONE: &str = "Europe/London";
const SERVERS: [&str; 3] = ["s0", "s1", LOCAL_SERVER];
const SERVERS_AND_VIRTUAL: [&str; 6] = ["s0", "s0", "s0", "s1", LOCAL_SERVER, "v0"];
const GROUPS: [&str; 3] = ["g0", "g0", "g1"];
const INVALID_NAME: &str = "not:valid";

/// What is wrong with a definition, whatever else the setup has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flaw {
    Invalid,
    /// The URL of a catalogue or language model answers with 404.
    Unreachable,
}

#[derive(Debug)]
pub struct Step {
    pub table: &'static str,
    /// Empty for `access`.
    pub name: String,
    /// The definition as a file has it; `None` removes the object.
    pub wanted: Option<Value>,
    pub flaw: Option<Flaw>,
}

impl Step {
    pub fn removal(table: &'static str, name: &str) -> Self {
        Self {
            table,
            name: name.to_owned(),
            wanted: None,
            flaw: None,
        }
    }

    /// The definition before the step.
    pub fn former<'a>(&self, setup: &'a Value) -> Option<&'a Value> {
        setup[self.table].get(&self.name)
    }

    /// The setup as its author edits it. Owners, members, open servers and allow rules go with the object that they
    /// name. A server that loses an allow rule is no longer open.
    pub fn edited(&self, setup: &Value) -> Value {
        let allowed = |rule: &Value| (rule["effect"] == "allow").then(|| rule["servers"][0].clone());
        let former = self.former(setup).and_then(allowed);
        let mut setup = setup.clone();
        if former != self.wanted.as_ref().and_then(allowed) {
            let open = setup["access"]["open_servers"].as_array_mut().unwrap();
            open.retain(|name| Some(name) != former.as_ref());
        }
        match &self.wanted {
            Some(wanted) if self.table == "access" => setup["access"] = wanted.clone(),
            Some(wanted) => setup[self.table][&self.name] = wanted.clone(),
            None => {
                let removed = setup[self.table].as_object_mut().unwrap().remove(&self.name);
                if removed.is_some() {
                    let rules = setup["rules"].as_object_mut().unwrap();
                    rules.retain(|_, rule| allowed(rule) != Some(json!(self.name)));
                }
                let forget = |list: &mut Value| {
                    list.as_array_mut().unwrap().retain(|name| *name != self.name);
                };
                for group in setup["groups"].as_object_mut().unwrap().values_mut() {
                    forget(&mut group["owns"]);
                }
                for user in setup["users"].as_object_mut().unwrap().values_mut() {
                    forget(&mut user["groups"]);
                }
                forget(&mut setup["access"]["open_servers"]);
            }
        }
        setup
    }
}

pub fn empty_setup() -> Value {
    let mut setup = json!({});
    for table in TABLES {
        setup[table] = json!({});
    }
    setup["access"] = json!({ "closed": false, "open_servers": [] });
    setup
}

/// The names in a definition. The first letter of a name is that of its kind, and `k` that of keys.
pub fn names_in(definition: &Value) -> Vec<&str> {
    let mut names = Vec::new();
    for field in ["owns", "groups", "servers", "callers"] {
        names.extend(items_of(&definition[field]).iter().map(text_of));
    }
    for field in ["server", "user", "group", "key"] {
        names.extend(definition[field].as_str());
    }
    names.extend(definition["items"][0]["server"].as_str());
    names.retain(|name| *name != "everyone");
    let without_prefix = names.into_iter().map(|name| name.rsplit(':').next().unwrap());
    without_prefix.collect()
}

pub fn exists(setup: &Value, name: &str) -> bool {
    TABLES.iter().any(|table| setup[*table].get(name).is_some())
}

pub struct Generator {
    pub rng: Rng,
    /// Makes the first of all choices, which adds a valid object.
    pub is_plain: bool,
    pub mcp_url: String,
    /// Serves catalogues and language models.
    pub stand_in_url: String,
}

impl Generator {
    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        if self.is_plain {
            options[0]
        } else {
            options[self.rng.usize(..options.len())]
        }
    }

    fn one_in(&mut self, count: u8) -> bool {
        !self.is_plain && self.rng.u8(..count) == 0
    }

    pub fn step(&mut self, table: &'static str, setup: &Value) -> Step {
        let mut name = match table {
            "access" => "",
            "servers" => self.pick(&SERVERS),
            "virtual_servers" => self.pick(&["v0", "v1"]),
            "catalogs" => self.pick(&["c0", "c1"]),
            "groups" => self.pick(&["g0", "g1"]),
            "users" => self.pick(&["u0", "u1"]),
            "rules" => self.pick(&["r0", "r1", "r2"]),
            "limits" => self.pick(&["l0", "l1"]),
            "guards" => self.pick(&["d0", "d1"]),
            _ => self.pick(&["m0", "m1"]),
        };
        if table != "access" && self.one_in(4) {
            return Step::removal(table, name);
        }
        let mut flaw = None;
        if table != "access" && name != LOCAL_SERVER && self.one_in(6) {
            flaw = Some(Flaw::Invalid);
        } else if matches!(table, "catalogs" | "language_models") && self.one_in(4) {
            flaw = Some(Flaw::Unreachable);
        }
        if flaw.is_some() && matches!(table, "groups" | "users") {
            name = INVALID_NAME;
        }
        let mut wanted = self.definition(table, name, setup);
        match (flaw, table) {
            (None, _) | (_, "groups" | "users") => {}
            (Some(Flaw::Unreachable), _) => wanted["url"] = json!(format!("{}/absent", self.stand_in_url)),
            (_, "servers" | "catalogs") => wanted["url"] = json!("nonsense"),
            (_, "virtual_servers") => wanted["items"] = json!([]),
            (_, "rules") => wanted["condition"] = json!("1 +"),
            (_, "limits") => wanted["calls"] = json!(0),
            (_, "guards") => wanted = json!({ "servers": wanted["servers"], "keep_results_over_bytes": 1 }),
            _ => wanted["context_override"] = json!(5),
        }
        Step {
            table,
            name: name.to_owned(),
            wanted: Some(wanted),
            flaw,
        }
    }

    fn definition(&mut self, table: &str, name: &str, setup: &Value) -> Value {
        let stand_in = self.stand_in_url.clone();
        match table {
            "servers" => self.server(name),
            "virtual_servers" => {
                let server = self.pick(&SERVERS);
                let tool = self.pick(&["echo", "read", "*"]);
                json!({ "items": [{ "server": server, "name": tool }] })
            }
            "catalogs" => json!({ "url": format!("{stand_in}/{}.json", self.pick(&["one", "two"])) }),
            "groups" => {
                let owns = Vec::from_iter(self.pick(&[None, Some("s0"), Some("s1")]));
                let claim = self.pick(&["east", "west"]);
                let audits = self.one_in(3);
                json!({ "claims": [claim], "owns": owns, "audits": audits })
            }
            "users" => self.user(setup["users"].get(name)),
            "rules" => {
                let effect = self.pick(&["allow", "allow", "deny", "ask"]);
                let caller = self.pick(&["user:u0", "group:g0", "everyone", "user:u1", "key:k0"]);
                // Only a file can name this key, and an allow rule would close the server in that cluster for good.
                let effect = if caller == "key:k0" { "deny" } else { effect };
                let server = self.pick(&SERVERS_AND_VIRTUAL);
                let tools = Vec::from_iter(self.pick(&[None, Some("echo")]));
                json!({ "effect": effect, "callers": [caller], "servers": [server], "tools": tools })
            }
            "limits" => {
                let calls = self.pick(&[5, 60]);
                let (field, named) = self.pick(&[
                    ("user", "u0"),
                    ("user", "u1"),
                    ("group", "g0"),
                    ("group", "g1"),
                    ("server", "s0"),
                    ("server", "s1"),
                    ("server", "v0"),
                    ("key", "k0"),
                ]);
                json!({ "calls": calls, "per": "day", field: named })
            }
            "guards" => {
                let server = self.pick(&SERVERS_AND_VIRTUAL);
                let data = self.pick(&["email", "card"]);
                json!({ "servers": [server], "find": [data] })
            }
            "language_models" => {
                let model = self.pick(&["small", "large"]);
                let tokens = self.pick(&[8000, 9000]);
                json!({ "url": format!("{stand_in}/v1"), "model": model, "context_override": tokens })
            }
            _ => access_default(self.pick(&[true, false]), setup),
        }
    }

    fn server(&mut self, name: &str) -> Value {
        let mut server = match name {
            LOCAL_SERVER => json!({ "command": "absent", "env": { "TZ": ZONE }, "enabled": false }),
            "s0" => json!({ "url": self.mcp_url }),
            _ => json!({ "url": self.mcp_url, "enabled": false }),
        };
        server["labels"] = json!([self.pick(&["blue", "green"])]);
        server["call_timeout_ms"] = json!(self.pick(&[5000, 6000]));
        server
    }

    /// Each field of a user has its own command, so a step changes one field.
    fn user(&mut self, former: Option<&Value>) -> Value {
        let role = self.pick(&["user", "operator", "admin"]);
        let group = self.pick(&GROUPS);
        let Some(former) = former else {
            let groups = Vec::from_iter((!self.one_in(2)).then_some(group));
            return json!({ "role": role, "groups": groups, "is_deactivated": false });
        };
        let mut user = former.clone();
        match self.pick(&["role", "groups", "is_deactivated"]) {
            "role" => user["role"] = json!(role),
            "groups" if items_of(&former["groups"]).is_empty() => user["groups"] = json!([group]),
            "groups" => user["groups"] = json!([]),
            field => user[field] = json!(former[field] != true),
        }
        user
    }
}

/// The command that closes new servers keeps the open ones open. A file has to list them.
fn access_default(is_closed: bool, setup: &Value) -> Value {
    if setup["access"]["closed"] == is_closed {
        return setup["access"].clone();
    }
    let mut open = Vec::new();
    for (name, _) in objects_of(&setup["servers"]) {
        let mut rules = objects_of(&setup["rules"]);
        if is_closed && !rules.any(|(_, rule)| rule["effect"] == "allow" && contains(&rule["servers"], name))
        {
            open.push(name);
        }
    }
    open.sort();
    json!({ "closed": is_closed, "open_servers": open })
}
