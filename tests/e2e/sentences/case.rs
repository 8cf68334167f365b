//! One conversation, and what has to come of its last message.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::scene::Stage;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    /// The messages of a new conversation. "yes" approves a change. `{folder}` is the path of the files.
    pub say: Vec<String>,
    /// Documents that are attached to the first message.
    #[serde(default)]
    attach: Vec<String>,
    /// The status of the last turn; `answered` by default.
    status: Option<String>,
    /// What the answer has, in any case and as whole words or numbers. `a|b` is either.
    #[serde(default)]
    has: Vec<String>,
    #[serde(default)]
    lacks: Vec<String>,
    /// `SERVER/TOOL` of a call that the last turn makes, proposes or offers …
    call: Option<String>,
    /// … with at least these arguments.
    #[serde(default)]
    arguments: BTreeMap<String, Value>,
    /// The texts of files afterwards, or `false` for a file that is gone.
    #[serde(default)]
    files: BTreeMap<String, Value>,
    /// A call afterwards, which shows what a server holds.
    then: Option<Inspection>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Inspection {
    call: String,
    #[serde(default)]
    arguments: BTreeMap<String, Value>,
    #[serde(default)]
    has: Vec<String>,
    #[serde(default)]
    lacks: Vec<String>,
}

impl Case {
    /// What is wrong, with the messages and the answer.
    pub async fn check(&self, stage: &Stage) -> Option<String> {
        let attachments: Vec<_> = self.attach.iter().map(|name| &stage.documents[name]).collect();
        let mut body = json!({ "attachments": attachments });
        let mut turn = Value::Null;
        for text in &self.say {
            body["text"] = json!(text.replace("{folder}", &stage.folder.to_string_lossy()));
            turn = stage.node.api.post("/api/v1/ask", &body).await.ok();
            body = json!({ "conversation_id": turn["conversation_id"] });
        }
        let answer = turn["answer"].as_str().unwrap_or_default();
        let mut faults = missing(answer, &self.has, &self.lacks);
        if turn["status"] != self.status.as_deref().unwrap_or("answered") {
            faults.push(format!("the status is {}", turn["status"]));
        }
        let calls = [&turn["calls"], &turn["approval"]["calls"], &turn["offers"]];
        let calls: Vec<_> = calls.into_iter().filter_map(Value::as_array).flatten().collect();
        if self.call.is_some() && !calls.iter().any(|call| self.is_expected(call)) {
            faults.push("the call is missing".to_owned());
        }
        for (path, expected) in &self.files {
            let found = std::fs::read_to_string(stage.folder.join(path)).map_or(json!(false), Value::from);
            faults.extend((found != *expected).then(|| format!("{path} is {found}")));
        }
        if let Some(then) = &self.then {
            let (server, tool) = then.call.split_once('/').unwrap();
            let result = stage.node.call_tool(server, tool, json!(then.arguments)).await;
            let result = result.to_string().replace("\\n", " ");
            let found = missing(&result, &then.has, &then.lacks).into_iter();
            faults.extend(found.map(|fault| format!("{result} {fault}")));
        }
        let calls = calls
            .iter()
            .map(|call| format!("\n    {} {}", call["tool"], call["arguments"]));
        let shown = format!("{:?}\n    {answer:?}{}", self.say, calls.collect::<String>());
        if std::env::var_os("ANSWERS").is_some() {
            println!("{shown}");
        }
        (!faults.is_empty()).then(|| format!("{shown}\n    {}", faults.join("; ")))
    }

    fn is_expected(&self, call: &Value) -> bool {
        let name = self.call.as_deref().and_then(|name| name.split_once('/'));
        let mut arguments = self.arguments.iter();
        name == call["server"].as_str().zip(call["tool"].as_str())
            && arguments.all(|(name, value)| call["arguments"][name] == *value)
    }
}

fn missing(text: &str, has: &[String], lacks: &[String]) -> Vec<String> {
    let text = text.to_lowercase().replace('\\', "");
    let is_there = |wanted: &&String| wanted.split('|').any(|one| contains(&text, &one.to_lowercase()));
    let absent = has.iter().filter(|wanted| !is_there(wanted));
    let present = lacks.iter().filter(is_there);
    let absent = absent.map(|wanted| format!("lacks {wanted:?}"));
    absent
        .chain(present.map(|wanted| format!("has {wanted:?}")))
        .collect()
}

/// "12" is neither in "120" nor in "12.5", nor is "1" in the mark of a source, "[1]".
fn contains(text: &str, wanted: &str) -> bool {
    fn goes_on(mut beside: impl Iterator<Item = char>, edge: Option<char>) -> bool {
        match (edge, beside.next(), beside.next()) {
            (Some('0'..='9'), Some('.' | ','), Some('0'..='9')) | (Some('0'..='9'), Some(']'), _) => true,
            (Some(edge), Some(next), _) => edge.is_alphanumeric() && next.is_alphanumeric(),
            _ => false,
        }
    }
    text.match_indices(wanted).any(|(at, _)| {
        !goes_on(text[..at].chars().rev(), wanted.chars().next())
            && !goes_on(text[at + wanted.len()..].chars(), wanted.chars().last())
    })
}
