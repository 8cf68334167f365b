//! A saved conversation, used as the web UI uses it, and steps of the model that several tests need.

use serde_json::{Value, json};
use troupe_tests::conversation::ended_turn;
use troupe_tests::{Answer, Api};

use crate::model_loop::script::{Script, Step, calls, texts};

pub struct Chat {
    pub api: Api,
    pub id: String,
}

impl Chat {
    pub async fn open(api: &Api) -> Self {
        let opened = api.post("/api/v1/conversations", &json!({})).await.ok();
        Self {
            api: api.clone(),
            id: opened["id"].as_str().unwrap().to_owned(),
        }
    }

    fn path(&self, rest: &str) -> String {
        format!("/api/v1/conversations/{}{rest}", self.id)
    }

    /// Returns the turn, once it ends or pauses.
    pub async fn send(&self, message: Value) -> Value {
        self.api.post(&self.path("/messages"), &message).await.ok();
        ended_turn(&self.api, &self.id).await
    }

    pub async fn say(&self, text: &str) -> Value {
        self.send(json!({ "text": text })).await
    }

    pub async fn regenerate(&self, turn: &Value) -> Value {
        self.send(json!({ "text": turn["question"], "replaces": turn["id"] }))
            .await
    }

    pub async fn try_decide(&self, decision: &Value) -> Answer {
        self.api.post(&self.path("/approval"), decision).await
    }

    /// Returns the turn that follows from the decision, once it ends or pauses.
    pub async fn decide(&self, decision: &Value) -> Value {
        self.try_decide(decision).await.ok();
        ended_turn(&self.api, &self.id).await
    }

    pub async fn allow(&self, tools: &[&str]) {
        let patch = json!({ "allowed_tools": tools });
        self.api.patch(&self.path(""), &patch).await.ok();
    }

    pub async fn history(&self) -> Vec<Value> {
        let conversation = self.api.get(&self.path("")).await.ok();
        conversation["history"].as_array().unwrap().clone()
    }
}

/// The decision that approves all calls of a paused turn, and continues it.
#[track_caller]
pub fn approval(turn: &Value) -> Value {
    assert_eq!(turn["status"], "approval_needed", "{turn:#}");
    json!({ "turn_id": turn["id"], "approved": true, "number": turn["approval"]["number"] })
}

/// The same decision in the form of release 0.3, which begins the next turn.
#[track_caller]
pub fn without_number(mut decision: Value) -> Value {
    decision.as_object_mut().unwrap().remove("number");
    decision
}

fn named(call: &Value) -> String {
    format!("{} {}", call["tool"].as_str().unwrap(), call["arguments"]["n"])
}

/// The calls of the lab for which a turn waits, such as `mail_report 1`.
#[track_caller]
pub fn proposed(turn: &Value) -> Vec<String> {
    assert_eq!(turn["status"], "approval_needed", "{turn:#}");
    turn["approval"]["calls"]
        .as_array()
        .unwrap()
        .iter()
        .map(named)
        .collect()
}

/// The calls of the lab that these turns show as changes.
pub fn changes(turns: &[Value]) -> Vec<String> {
    let calls = turns.iter().flat_map(|turn| turn["calls"].as_array().unwrap());
    calls
        .filter(|call| call["server"] == "lab" && call["may_change"] == true)
        .map(named)
        .collect()
}

pub fn mails(n: u32) -> Step {
    calls("lab__mail_report", json!({ "n": n }))
}

pub fn runs(code: &str) -> Step {
    calls("troupe__run_script", json!({ "code": code }))
}

/// The last result that the model has read.
pub fn last_result(script: &Script) -> String {
    texts(&script.last_request(), "tool").pop().expect("a result")
}
