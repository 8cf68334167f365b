//! The changes of a script in a chat are approved, shown and reported like all others.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::eventually;
use troupe_tests::parts;
use troupe_tests::process;
use troupe_tests::{Node, NodeOptions};

use super::chat::{Chat, approval, changes, last_result, proposed, runs};
use crate::model_loop::script::{Script, Step, assert_grow, texts};

const TWO_MAILS: &str = r#"
    const weight = await call("lab__weigh_sample", { n: 1 });
    const first = await call("lab__mail_report", { n: 1 });
    const second = await call("lab__mail_report", { n: 2 });
    return [weight, first, second].join(" / ");"#;

#[tokio::test]
async fn scripts_in_a_chat_pass_approvals_and_rules() {
    let script = Script::start(200_000, 0).await;
    let rules = "lab/photograph_sample=deny";
    let options = NodeOptions::default().environment("TROUPE_CONVERSATION_APPROVAL_RULES", rules);
    let node = script.node_with(options).await;
    a_program_approves_with_yes(&node, &script).await;
    a_script_that_fails_reports_its_change(&node, &script).await;
    the_model_learns_what_an_abandoned_script_has_changed(&node, &script).await;
    one_decision_covers_a_loop(&node, &script).await;
    a_denied_tool_stays_denied(&node, &script).await;
}

async fn complete(node: &Node, messages: &[Value]) -> String {
    let request = json!({ "model": "troupe", "messages": messages });
    let completion = node.api.post("/v1/chat/completions", &request).await.ok();
    completion["choices"][0]["message"]["content"]
        .as_str()
        .unwrap()
        .to_owned()
}

async fn a_program_approves_with_yes(node: &Node, script: &Script) {
    script.restart([runs(TWO_MAILS), Step::Says("Both are sent.")]);
    let made = ["weigh_sample 1", "mail_report 1", "mail_report 2"];
    let mut messages = vec![json!({ "role": "user", "content": "Mail both reports." })];
    for n in 1..=2 {
        let asked = complete(node, &messages).await;
        assert!(
            asked.contains(&format!("lab/mail_report\n  - n: `{n}`")),
            "{asked}"
        );
        assert_eq!(script.made(), made[..n]);
        messages.push(json!({ "role": "assistant", "content": asked }));
        messages.push(json!({ "role": "user", "content": "yes" }));
    }
    assert_eq!(complete(node, &messages).await, "Both are sent.");
    assert_eq!(script.made(), made);
    assert_grow(&script.requests());
    let results = texts(&script.last_request(), "tool");
    let returned = "weigh_sample 1: done / mail_report 1: done / mail_report 2: done";
    assert!(results.len() == 1 && results[0].contains(returned), "{results:?}");

    // A chat program regenerates an answer by sending the same messages again.
    script.restart([Step::Says("Both are sent.")]);
    complete(node, &messages).await;
    assert!(script.made().is_empty(), "{:?}", script.made());
}

async fn a_script_that_fails_reports_its_change(node: &Node, script: &Script) {
    let code = r#"await call("lab__mail_report", { n: 4711 }); throw new Error("out of stamps");"#;
    script.restart([runs(code), Step::Says("Only one is sent.")]);
    let chat = Chat::open(&node.api).await;
    let turn = chat.decide(&approval(&chat.say("Mail the reports.").await)).await;
    assert_eq!(turn["answer"], "Only one is sent.", "{turn:#}");
    assert_eq!(script.made(), ["mail_report 4711"]);
    assert_eq!(
        (&turn["calls"][0]["failed"], &turn["calls"][1]["script"]),
        (&json!(true), &json!(0))
    );
    assert_eq!(changes(&[turn]), ["mail_report 4711"]);
    let result = last_result(script);
    for part in ["out of stamps", "lab__mail_report", "4711"] {
        assert!(result.contains(part), "{result}");
    }
}

async fn the_model_learns_what_an_abandoned_script_has_changed(node: &Node, script: &Script) {
    // The second step is the model's judgement that the message is no decision.
    script.restart([runs(TWO_MAILS), Step::Says("OTHER"), Step::Says("Report 1.")]);
    let chat = Chat::open(&node.api).await;
    let paused = chat
        .decide(&approval(&chat.say("Mail both reports.").await))
        .await;
    assert_eq!(proposed(&paused), ["mail_report 2"]);
    let turn = chat.say("Which reports have gone out so far?").await;
    let answer = turn["answer"].as_str().unwrap();
    assert!(
        answer.starts_with("Report 1.") && answer.contains("did not call lab/mail_report"),
        "{answer}"
    );
    assert_eq!(script.made(), ["weigh_sample 1", "mail_report 1"]);
    assert_eq!(changes(&chat.history().await), ["mail_report 1"]);
    let result = last_result(script);
    assert!(
        result.contains("did not finish") && result.contains(r#"lab__mail_report {"n":1}"#),
        "{result}"
    );
    assert!(!result.contains(r#"{"n":2}"#), "{result}");
    chat.try_decide(&approval(&paused)).await.problem(409, "T5009");
}

async fn a_denied_tool_stays_denied(node: &Node, script: &Script) {
    let deny = ["access", "deny", "everyone", "lab", "--tool"];
    for covered in [
        &["discard_sample"][..],
        &["weigh_sample", "--if", "arguments.n > 5"],
    ] {
        node.cli(&[&deny[..], covered].concat()).await.ok();
    }
    let key = json!({ "name": "ada", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let code = r#"
        const outcomes = [];
        for (const [tool, n] of [["discard", 1], ["photograph", 1], ["weigh", 6], ["weigh", 5]]) {
            outcomes.push(await call(`lab__${tool}_sample`, { n }).then(() => "made", () => "refused"));
        }
        return outcomes.join(" ");"#;
    script.restart([runs(code), Step::Says("I weighed one sample.")]);
    let chat = Chat::open(&node.api.with_key(key["key"].as_str())).await;
    chat.allow(&["lab/discard_sample", "lab/photograph_sample"]).await;
    let turn = chat.say("Process the samples.").await;
    assert_eq!(turn["status"], "answered", "{turn:#}");
    assert_eq!(script.made(), ["weigh_sample 5"]);
    let result = last_result(script);
    assert!(result.contains("refused refused refused made"), "{result}");
}

async fn one_decision_covers_a_loop(node: &Node, script: &Script) {
    let code = r#"for (let n = 1; n <= 81; n++) try { await call("lab__discard_sample", { n }) } catch {}"#;
    script.restart([runs(code), Step::Says("All are gone.")]);
    let chat = Chat::open(&node.api).await;
    let mut decision = approval(&chat.say("Discard all samples.").await);
    decision["for_this_answer"] = json!(true);
    assert_eq!(chat.decide(&decision).await["answer"], "All are gone.");
    let all: Vec<String> = (1..=81).map(|n| format!("discard_sample {n}")).collect();
    assert_eq!(script.made(), all);

    // The next answer asks again.
    for is_message in [false, true] {
        script.restart([runs(code), Step::Says("One is gone.")]);
        let second = chat
            .decide(&approval(&chat.say("Discard them again.").await))
            .await;
        let mut rejection = approval(&second);
        rejection["approved"] = json!(false);
        let turn = if is_message {
            chat.say("no").await
        } else {
            chat.decide(&rejection).await
        };
        assert_eq!(turn["answer"], "One is gone.", "{turn:#}");
        assert_eq!(script.made(), ["discard_sample 1"]);
        let result = last_result(script);
        assert!(
            result.contains("not approved") && result.contains(r#"{"n":1}"#),
            "{result}"
        );
    }
}

#[tokio::test]
async fn a_script_that_need_not_pause_keeps_its_process() {
    let Some(studio) = parts::script("studio") else {
        return;
    };
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    node.add_server_with("studio", &[], &studio).await;
    script.connect_model(&node).await;
    let code = r#"const results = [];
        for (const branch of ["one", "two"]) results.push(await Promise.all([call("studio__list_deployments", {}), call("studio__deploy", { branch })]));
        return results.flat().join("|")"#;
    script.restart([runs(code), Step::Says("Done.")]);
    let chat = Chat::open(&node.api).await;
    chat.allow(&["studio/deploy"]).await;
    let processes_during = async |branch: &str| {
        eventually("the deployment begins", SETTLED_WITHIN, async || {
            let begun = node.call_tool("studio", "list_deployments", json!({})).await;
            begun["content"][0]["text"]
                .as_str()?
                .contains(branch)
                .then_some(())
        })
        .await;
        let mut processes = process::descendants(node.pid());
        processes.retain(|pid| process::command_line(*pid).contains("run-script"));
        node.call_tool("studio", "finish_deployments", json!({})).await;
        processes
    };
    let watch = async {
        let first = processes_during("one").await;
        assert_eq!(first.len(), 1);
        assert_eq!(processes_during("two").await, first);
    };
    tokio::join!(chat.say("Deploy both."), watch);
    let result = last_result(&script);
    assert!(result.contains("|Deployed one.|one|Deployed two."), "{result}");
}
