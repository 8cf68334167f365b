//! With `strict`, an edited file gives no access that its plan does not declare, and the original file restores the former state.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use serde_json::{Value, json};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Api, Node, eventually};

use super::super::PATIENCE;
use super::access::{Access, Call, KEYS, OUTSIDER, Permission, is_gain_declared, key_names};
use super::edits::{EDITS, Edit, Edited, SECRET, company};
use super::{INVALID_SETUP, apply, export, items_of, objects_of, seeded, text_of};

const CASES_MIN: u64 = 50;
const RISK_NOT_ACCEPTED: &str = "T2023";
const REAL_CALLS_PER_CASE: usize = 3;

/// What a run must have seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Invalid,
    Risky,
    AcceptedWithoutGains,
    AcceptedWithGains,
}

struct Company {
    node: Node,
    upstream: HttpUpstream,
    original: String,
    /// Clients by `key:NAME`.
    clients: BTreeMap<String, Api>,
}

impl Company {
    async fn start() -> Self {
        let node = troupe_tests::NodeOptions::default()
            .real_access_default()
            .start()
            .await;
        let upstream = HttpUpstream::start().await;
        let secret = format!("/api/v1/secrets/{SECRET}");
        node.api
            .put(&secret, &json!({ "value": "first-token" }))
            .await
            .ok();
        let original = company(&upstream.url);
        apply(&node, &original, json!({})).await.ok();
        let mut company = Self {
            node,
            upstream,
            original,
            clients: BTreeMap::new(),
        };
        company.add_missing_keys().await;
        company
    }

    async fn add_missing_keys(&mut self) {
        let existing = key_names(&self.node).await;
        for (name, user) in KEYS {
            if !existing.contains(name) {
                let key = json!({ "name": name, "role": "user", "user": user });
                let made = self.node.api.post("/api/v1/keys", &key).await.ok();
                let client = self.node.api.with_key(made["key"].as_str());
                self.clients.insert(format!("key:{name}"), client);
            }
        }
    }

    /// The export, the sources, the users with their IDs, and the keys.
    async fn state(&self) -> (String, Value, BTreeMap<String, String>, BTreeSet<String>) {
        let sources = self.node.api.get("/api/v1/setup/sources").await.ok();
        let users = self.node.api.get("/api/v1/users").await.ok();
        let mut ids = BTreeMap::new();
        for user in items_of(&users["items"]) {
            ids.insert(user["name"].to_string(), user["id"].to_string());
        }
        (
            export(&self.node).await,
            sources,
            ids,
            key_names(&self.node).await,
        )
    }

    /// Applies an edit, and reverts it. `before` is the access under the original file.
    async fn try_edit(&mut self, edit: Edit, edited: &Edited, before: &Access, rng: &mut Rng) -> Outcome {
        // The rules hide the tools from the administrator, so only their number shows. The server `troupe` counts too.
        let servers = objects_of(&before.setup["servers"]).count() + 1;
        eventually("the tools of all servers in the index", PATIENCE, async || {
            let index = self.node.api.get("/api/v1/status").await.ok()["index"].take();
            (index["servers"] == servers && index["servers_unread"] == 0).then_some(())
        })
        .await;
        let state = self.state().await;
        let prune = rng.u8(..4) > 0;
        let dry_run = json!({ "prune": prune, "strict": true, "dry_run": true });
        let plan = apply(&self.node, &edited.text, dry_run).await.json();
        let mut accept = items_of(&plan["unaccepted"]).to_vec();
        match rng.u8(..4) {
            0 => accept.clear(),
            1 => accept.retain(|_| rng.bool()),
            _ => {}
        }
        let request = json!({ "prune": prune, "strict": true, "accept": accept });
        println!("  {request}");
        let answer = apply(&self.node, &edited.text, request).await;
        if answer.status != 200 {
            println!("  refused: {}", answer.json()["detail"]);
            assert_eq!(self.state().await, state);
            assert_ne!(edit, Edit::Reorder);
            if answer.json()["code"] == RISK_NOT_ACCEPTED {
                return Outcome::Risky;
            }
            assert_ne!(edit, Edit::RenameWithFormer);
            answer.problem(422, INVALID_SETUP);
            return Outcome::Invalid;
        }

        let report = answer.ok();
        println!("  accepted: {report}");
        for risk in items_of(&report["risks"]) {
            let name = [&risk["name"], &risk["table"]].map(text_of);
            let name = if name[0].is_empty() { name[1] } else { name[0] };
            let value = json!(format!("{}:{name}", text_of(&risk["kind"])));
            assert!(accept.contains(&value), "{value} was not accepted");
        }
        let after = Access::at(&self.node).await;
        let gains = assert_gains_are_declared(before, &after, edited, &report);
        if matches!(edit, Edit::Reorder | Edit::RenameWithFormer) {
            assert_eq!((gains, &after.keys), (0, &before.keys));
            assert_eq!(after.calls.len(), before.calls.len());
        }
        self.assert_real_calls_agree(&after, rng).await;

        self.revert(before, &after, edited).await;
        assert_eq!(self.state().await, state);
        assert_eq!(Access::at(&self.node).await, *before);
        match gains {
            0 => Outcome::AcceptedWithoutGains,
            _ => Outcome::AcceptedWithGains,
        }
    }

    async fn assert_real_calls_agree(&self, access: &Access, rng: &mut Rng) {
        // A call that needs approval would wait.
        let mut calls = Vec::from_iter(access.calls.iter().filter(|(call, permission)| {
            self.clients.contains_key(&call.caller)
                && call.server == call.behind
                && **permission != Permission::AfterApproval
        }));
        rng.shuffle(&mut calls);
        for (call, permission) in calls.into_iter().take(REAL_CALLS_PER_CASE) {
            let path = format!("/api/v1/servers/{}", call.server);
            let is_enabled = self.node.api.get(&path).await.ok()["operation"]["enabled"] == true;
            let path = format!("{path}/tools/{}/call", call.tool);
            let earlier = self.upstream.calls();
            let answer = self.clients[&call.caller]
                .post(&path, &json!({ "arguments": {} }))
                .await;
            let has_arrived = self.upstream.calls() > earlier;
            let is_allowed = *permission == Permission::Allowed;
            assert_eq!(has_arrived, is_allowed && is_enabled, "{call:?}: {answer:?}");
        }
    }

    /// Applies the original file, and restores the removed users. Their keys never return, so they get new ones.
    async fn revert(&mut self, before: &Access, after: &Access, edited: &Edited) {
        let mut removed =
            BTreeSet::from_iter(objects_of(&before.setup["users"]).map(|(name, _)| name.clone()));
        for (name, _) in objects_of(&after.setup["users"]) {
            removed.remove(&edited.with_former_names(name));
        }
        let accept = ["opens", "unprotects", "stops", "destroys"];
        let request = json!({ "prune": true, "strict": true, "accept": accept, "restore": removed });
        apply(&self.node, &self.original, request).await.ok();
        let keys = key_names(&self.node).await;
        for (name, user) in KEYS {
            let is_lost = user.is_some_and(|user| removed.contains(user));
            assert_eq!(keys.contains(name), !is_lost, "{name}");
        }
        self.add_missing_keys().await;
    }
}

/// Returns the number of gained calls and rights.
fn assert_gains_are_declared(before: &Access, after: &Access, edited: &Edited, report: &Value) -> usize {
    let has_risk = |kind: &str| items_of(&report["risks"]).iter().any(|risk| risk["kind"] == kind);
    let mut gains = 0;
    for (call, permission) in &after.calls {
        let same = Call {
            caller: edited.with_former_names(&call.caller),
            server: edited.with_former_names(&call.server),
            tool: call.tool.clone(),
            behind: edited.with_former_names(&call.behind),
        };
        let former = before.calls.get(&same).copied().unwrap_or(Permission::Denied);
        if *permission <= former {
            continue;
        }
        gains += 1;
        if former == Permission::AfterApproval {
            assert!(has_risk("unprotects"), "{call:?} no longer needs approval");
            continue;
        }
        let key = KEYS
            .into_iter()
            .find(|(name, _)| call.caller == format!("key:{name}"));
        let user = key.and_then(|(_, user)| user).map(|user| format!("user:{user}"));
        assert!(
            is_gain_declared(report, call, user.as_deref()),
            "{call:?} is not declared"
        );
        if call.caller == OUTSIDER && call.server == call.behind {
            assert!(has_risk("opens"), "{call:?} is open to every user");
        }
    }
    let former_rights = before.rights();
    for right in after.rights() {
        let same = (
            edited.with_former_names(&right.0),
            edited.with_former_names(&right.1),
        );
        if !former_rights.contains(&same) {
            gains += 1;
            assert!(
                after.is_right_declared(report, &right),
                "{right:?} is not declared"
            );
        }
    }
    gains
}

/// The lines that an edit has removed and added.
fn print_difference(original: &str, edited: &str) {
    for (sign, text, other) in [('-', original, edited), ('+', edited, original)] {
        let mut others = Vec::from_iter(other.lines());
        for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.is_empty()) {
            match others.iter().position(|other| *other == line) {
                Some(at) => others[at] = "",
                None => println!("  {sign}{}: {line}", index + 1),
            }
        }
    }
}

#[tokio::test]
async fn an_edit_gives_only_declared_access_and_a_revert_restores_the_former_state() {
    let (mut rng, cases) = seeded(CASES_MIN);
    let mut company = Company::start().await;
    let before = Access::at(&company.node).await;
    assert_eq!(BTreeSet::from_iter(before.calls.values()).len(), 3, "{before:#?}");
    let mut outcomes = BTreeSet::new();
    for (case, edit) in (0..cases).zip(EDITS.into_iter().cycle()) {
        println!("case {case}: {edit:?}");
        let edited = edit.of(&company.original, case, &mut rng);
        print_difference(&company.original, &edited.text);
        outcomes.insert(Box::pin(company.try_edit(edit, &edited, &before, &mut rng)).await);
    }
    assert_eq!(outcomes.len(), 4, "{outcomes:?}");
}
