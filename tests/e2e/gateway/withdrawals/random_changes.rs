//! Random changes by command, file and SCIM, with restores between them. After each, every credential gets what `access explain`
//! and `access who` say, the lists of members agree with the gate, and no withdrawal is undone.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use serde_json::{Value, json};
use troupe_tests::Node;

use super::office::{Credential, Office, Person};
use super::{add_key, run};
use crate::grants::{echo, may_call};

const CONDITIONS: [&str; 2] = ["caller.role=='operator'", "caller.claims.department=='legal'"];

struct World {
    office: Office,
    random: Rng,
    people: Vec<Person>,
    /// Revoked credentials, and those of erased people.
    withdrawn: Vec<Credential>,
    /// The key with which each key was created, by their names; also for revoked keys.
    parents: BTreeMap<String, String>,
    backup: String,
    allowed_calls: u32,
    denied_calls: u32,
    restores: u32,
}

impl World {
    fn node(&self) -> &Node {
        &self.office.company.node
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        self.random.choice(choices).unwrap()
    }

    async fn run(&self, command: &str) {
        println!("{command}");
        run(self.node(), command).await;
    }

    async fn apply(&self, setup: &str) {
        let file = self.node().scratch().join("setup.toml");
        std::fs::write(&file, setup).unwrap();
        println!("{setup}");
        self.run(&format!("apply {}", file.display())).await;
    }

    async fn change_rule(&mut self, person: &str) {
        let user = format!("user:{person}");
        let effect = self.pick(&["allow", "allow", "deny"]);
        let caller = self.pick(&[
            &user,
            "group:sales",
            "role:operator",
            "role:user",
            "client:app.example.org",
        ]);
        match self.random.u8(0..3) {
            0 => {
                self.run(&format!("access {effect} {caller} shop --name typed"))
                    .await
            }
            1 => {
                let condition = self.pick(&CONDITIONS);
                self.run(&format!(
                    "access {effect} everyone shop --if {condition} --name typed"
                ))
                .await;
            }
            _ => {
                self.apply(&format!(
                    "[rules.written]\neffect = '{effect}'\ncallers = ['{caller}']\nservers = ['shop']"
                ))
                .await
            }
        }
    }

    async fn change_server_list(&mut self, person: &str) {
        let user = format!("user:{person}");
        let caller = self.pick(&[&user, &user, "group:sales"]);
        let servers = self.pick(&["shop", "shop,club", "club"]);
        self.run(&format!("access only {caller} {servers}")).await;
    }

    /// Lets the person's newest credential create a chain of two keys, if it may.
    async fn create_chain(&mut self, index: usize, number: u32) {
        for link in ["a", "b"] {
            let credentials = &mut self.people[index].credentials;
            let parent = credentials.last().unwrap();
            let name = format!("key-{number}{link}");
            let answer = parent
                .api
                .post("/api/v1/keys", &json!({ "name": name, "role": "user" }))
                .await;
            // A withdrawn credential or a client may not, nor anyone while a condition depends on the key.
            if matches!(answer.status, 401 | 403) {
                return;
            }
            println!("{} creates {name}", parent.name);
            let api = parent.api.with_key(answer.ok()["key"].as_str());
            self.parents.insert(name.clone(), parent.name.clone());
            credentials.push(Credential { name, api });
        }
    }

    async fn revoke_with_descendants(&mut self, index: usize) {
        let credentials = &mut self.people[index].credentials;
        let root = credentials[self.random.usize(1..credentials.len())].name.clone();
        let parents = &self.parents;
        let descends = |credential: &mut Credential| {
            std::iter::successors(Some(&credential.name), |name| parents.get(*name)).any(|name| *name == root)
        };
        self.withdrawn.extend(credentials.extract_if(1.., descends));
        // All descendants are of the same user, so both forms must end them.
        let options = ["", " --descendants --yes"][self.withdrawn.len() % 2];
        self.run(&format!("key revoke {root}{options}")).await;
        let keys = self.names("/api/v1/keys", |_| true).await;
        let mut staying = self.people[index].credentials.iter().skip(1);
        assert!(
            staying.all(|credential| keys.contains(&credential.name)),
            "{keys:?}"
        );
    }

    async fn change_end_date(&mut self, person: &str) {
        let date = self.pick(&[
            "null",
            "null",
            "\"2020-01-01T00:00:00Z\"",
            "\"2099-01-01T00:00:00Z\"",
        ]);
        println!("{person} ends at {date}");
        let patch = json!({ "expires_at": serde_json::from_str::<Value>(date).unwrap() });
        self.node()
            .api
            .patch(&format!("/api/v1/users/{person}"), &patch)
            .await
            .ok();
    }

    async fn expired(&self) -> BTreeSet<String> {
        self.names("/api/v1/users", |user| {
            user["expires_at"]
                .as_str()
                .is_some_and(|end| end.starts_with("2020"))
        })
        .await
    }

    async fn step(&mut self, number: u32) {
        let index = self.random.usize(..self.people.len());
        let name = self.people[index].name.clone();
        let role = self.pick(&["user", "operator"]);
        let is_active = self.random.u8(0..3) > 0;
        let expired = self.expired().await;
        match self.random.u8(0..24) {
            0 => self.run(&format!("user role {name} {role}")).await,
            1 if !expired.contains(&name) => {
                self.run(&format!(
                    "user {} {name}",
                    if is_active { "activate" } else { "deactivate" }
                ))
                .await
            }
            2 => {
                let groups = self.pick(&["[]", "['sales']"]);
                let account = format!("account = {{ subject = '{name}' }}");
                self.apply(&format!(
                    "[users.{name}]\n{account}\nrole = '{role}'\ngroups = {groups}\nis_deactivated = {}",
                    !is_active
                ))
                .await;
            }
            3 => {
                println!("SCIM: {name} is active: {is_active}");
                self.office
                    .scim
                    .set_active(&format!("/Users/{}", self.people[index].scim_id), is_active)
                    .await;
            }
            4 | 5 => {
                let operation = self.pick(&["add", "remove"]);
                println!("SCIM: {operation} {name}");
                self.office
                    .change_membership(&self.people[index], operation)
                    .await;
            }
            6 if !self.deactivated().await.contains(&name) => {
                let key = format!("key-{number}");
                let api = add_key(self.node(), &key, &name).await;
                self.people[index].credentials.push(Credential { name: key, api });
            }
            7 if self.people[index].credentials.len() > 1 => {
                let credentials = &mut self.people[index].credentials;
                let revoked = credentials.remove(self.random.usize(1..credentials.len()));
                self.run(&format!("key revoke {} --keep-descendants", revoked.name))
                    .await;
                self.withdrawn.push(revoked);
            }
            8 if self.people.len() > 3 => {
                self.run(&format!("user erase {name} --yes")).await;
                self.withdrawn.extend(self.people.remove(index).credentials);
            }
            9 => self.node().back_up(&self.backup).await,
            10 | 11 => self.restore().await,
            12 | 13 => self.change_server_list(&name).await,
            14 | 15 => return self.change_end_date(&name).await,
            16..=18 => self.create_chain(index, number).await,
            19 if self.people[index].credentials.len() > 1 => self.revoke_with_descendants(index).await,
            _ => self.change_rule(&name).await,
        }
        let users = self.names("/api/v1/users", |_| true).await;
        assert!(
            self.expired().await.is_superset(&(&expired & &users)),
            "an end date was lifted"
        );
    }

    async fn names(&self, path: &str, is_meant: fn(&Value) -> bool) -> BTreeSet<String> {
        let page = self.node().api.get(path).await.ok();
        let items = page["items"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|item| is_meant(item));
        items
            .map(|item| item["name"].as_str().unwrap().to_owned())
            .collect()
    }

    async fn deactivated(&self) -> BTreeSet<String> {
        self.names("/api/v1/users", |user| user["is_deactivated"] == true)
            .await
    }

    async fn restore(&mut self) {
        let before = self.deactivated().await;
        self.run(&format!("restore {} --replace-everything", self.backup))
            .await;
        self.restores += 1;
        assert!(self.deactivated().await.is_superset(&before), "{before:?}");
        let people = self.people.iter().map(|person| person.name.clone()).collect();
        assert_eq!(self.names("/api/v1/users", |_| true).await, people);
        // Keys that are newer than the backup are gone.
        let keys = self.names("/api/v1/keys", |_| true).await;
        for person in &mut self.people {
            self.withdrawn.extend(
                person
                    .credentials
                    .extract_if(1.., |credential| !keys.contains(&credential.name)),
            );
        }
    }

    async fn explain(&self, caller: &str) -> Value {
        let question =
            json!({ "caller": caller, "server": "shop", "tool": "echo", "arguments": { "text": "hello" } });
        self.node()
            .api
            .post("/api/v1/access/explain", &question)
            .await
            .ok()
    }

    /// Whether the person is an administrator, or has got the server `club` with a list.
    async fn has_other_right(&self, person: &str) -> bool {
        let rules = self.node().api.get("/api/v1/access/rules").await.ok();
        let is_grant = |rule: &Value| {
            rule["effect"] == "allow"
                && rule["callers"] == json!([format!("user:{person}")])
                && rule["servers"].as_array().unwrap().contains(&json!("club"))
        };
        let admins = self.names("/api/v1/users", |user| user["role"] == "admin").await;
        admins.contains(person) || rules["items"].as_array().unwrap().iter().any(is_grant)
    }

    /// Whoever calls the shop is an administrator, or has an allow rule: no change and no restore opens it.
    async fn check_shop_is_closed(&self) {
        let shop = self.node().api.get("/api/v1/servers/shop").await.ok();
        assert_eq!(shop["access"], "admins");
        let who = self.node().api.get("/api/v1/access/callers?server=shop").await;
        let who = who.ok().to_string();
        assert!(!who.contains("open without an allow rule"), "{who}");
    }

    /// Only the members of `sales` have the server `club` by its own rule.
    async fn check_members(&self) {
        let is_member = |user: &Value| user["member_of"] == json!(["sales"]);
        let members = self.names("/api/v1/users", is_member).await;
        let groups = self.node().api.get("/api/v1/groups").await.ok();
        assert_eq!(groups["items"][0]["members"], json!(members));
        for person in &self.people {
            let Some(key) = person
                .credentials
                .iter()
                .rfind(|key| key.name.starts_with("key-") || key.name.ends_with("-laptop"))
            else {
                continue;
            };
            let answer = echo(&key.api, "/mcp/servers/club").await;
            if answer.status == 200 && answer.json()["result"]["content"][0]["text"] == "hello" {
                assert!(
                    members.contains(&person.name) || self.has_other_right(&person.name).await,
                    "{} calls as a member",
                    person.name
                );
            } else if members.contains(&person.name) {
                let question = json!({ "caller": format!("key:{}", key.name), "server": "club" });
                let explained = self
                    .node()
                    .api
                    .post("/api/v1/access/explain", &question)
                    .await
                    .ok();
                assert!(
                    explained["allowed"] == false && explained["closed_by"].is_null(),
                    "{explained}"
                );
            }
        }
    }

    async fn check(&mut self) {
        for Credential { name, api } in &self.withdrawn {
            assert!(!may_call(api).await, "{name} works again");
        }
        let who = self
            .node()
            .api
            .get("/api/v1/access/callers?server=shop")
            .await
            .ok();
        let mut listed = Vec::new();
        for caller in who["callers"].as_array().unwrap() {
            listed.push(&caller["name"]);
            listed.extend(caller["credentials"].as_array().into_iter().flatten());
        }
        self.check_members().await;
        self.check_shop_is_closed().await;
        for person in &self.people {
            let usual = self.explain(&format!("user:{}", person.name)).await;
            for (index, Credential { name, api }) in person.credentials.iter().enumerate() {
                let is_allowed = may_call(api).await;
                let mut differing = usual["differing"].as_array().into_iter().flatten();
                let explained = differing.find(|other| other["name"] == *name).unwrap_or(&usual);
                assert_eq!(explained["allowed"], is_allowed, "{name}: {usual}");
                assert_eq!(listed.contains(&&json!(name)), is_allowed, "{name}: {who}");
                if index > 0 {
                    let of_key = self.explain(&format!("key:{name}")).await;
                    assert_eq!(of_key["allowed"], is_allowed, "{name}: {of_key}");
                }
                self.allowed_calls += u32::from(is_allowed);
                self.denied_calls += u32::from(!is_allowed);
            }
        }
    }
}

async fn change_at_random(seed: u64, steps: u32) {
    let Some(office) = Office::start_with(troupe_tests::NodeOptions::default().real_access_default()).await
    else {
        return;
    };
    let node = &office.company.node;
    node.add_url_server("club", &office.shop.url).await;
    run(node, "access allow group:sales club").await;
    let mut people = Vec::new();
    for (name, role, department) in [
        ("ada", "Operators", "legal"),
        ("bob", "Staff", "legal"),
        ("cyd", "Operators", "sales"),
        ("dan", "Staff", "sales"),
        ("eve", "Admins", "sales"),
    ] {
        let person = office.hire(name, role, department).await;
        office.change_membership(&person, "add").await;
        people.push(person);
    }
    let mut world = World {
        backup: office
            .company
            .node
            .scratch()
            .join("cluster.backup")
            .display()
            .to_string(),
        office,
        random: Rng::with_seed(seed),
        people,
        withdrawn: Vec::new(),
        parents: BTreeMap::new(),
        allowed_calls: 0,
        denied_calls: 0,
        restores: 0,
    };
    // Before any rule, because a condition can keep users from creating keys for a whole run.
    world.create_chain(0, 0).await;
    world.node().back_up(&world.backup).await;
    for person in &world.people {
        let calls = person.calls().await;
        assert!(
            calls.iter().all(|may| *may == (person.name == "eve")),
            "{calls:?}"
        );
    }
    for number in 1..=steps {
        world.step(number).await;
        world.check().await;
    }
    println!(
        "seed {seed}: {} calls allowed, {} denied, {} restores",
        world.allowed_calls, world.denied_calls, world.restores
    );
    assert!(
        world.allowed_calls > 0
            && world.denied_calls > 0
            && world.restores > 0
            && !world.withdrawn.is_empty()
            && !world.parents.is_empty()
    );
}

#[tokio::test]
async fn every_credential_gets_what_is_explained() {
    change_at_random(1, 50).await;
}

#[tokio::test]
async fn every_credential_gets_what_is_explained_with_more_seeds() {
    for seed in 2..7 {
        change_at_random(seed, 100).await;
    }
}
