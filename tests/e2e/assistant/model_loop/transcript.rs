//! Every message reaches the model, and each request begins with the one before it.

use serde_json::{Value, json};
use troupe_tests::conversation::ended_turn;

use super::script::{INSTRUCTIONS, SUMMARY, Script, Step, assert_grow, calls, follow_up, texts};

#[tokio::test]
async fn every_message_goes_to_the_model_and_requests_only_grow() {
    let script = Script::start(200_000, 0).await;
    let mut node = script.node().await;
    let both = vec![
        ("lab__weigh_sample", json!({ "n": 1 })),
        ("lab__weigh_sample", json!({ "n": 2 })),
    ];
    script.then([Step::Calls(both), Step::Says("Shall I go on?")]);
    let first = node.ask("hello").await;
    assert_eq!(first["answer"], "Shall I go on?", "{first:#}");
    let reported: u64 = script
        .requests()
        .iter()
        .map(|request| request.to_string().len() as u64 / 4)
        .sum();
    assert_eq!(
        (&first["usage"]["input_tokens"], &first["usage"]["output_tokens"]),
        (&json!(reported), &json!(20))
    );

    node.kill().await;
    node.start_again().await;
    node.wait_tools("lab").await;
    for message in ["yes", "what is 9007199254740993 + 2?", "what is on my screen?"] {
        script.then([Step::Says("From the model.")]);
        assert_eq!(
            follow_up(&node, &first, message).await["answer"],
            "From the model."
        );
        assert!(
            texts(&script.last_request(), "user")
                .pop()
                .unwrap()
                .starts_with(message)
        );
    }
    // A form is run without the model, which then reads its result.
    script.then([Step::Says("Weighed.")]);
    follow_up(&node, &first, r#"lab/weigh_sample {"n":3}"#).await;

    let requests = script.requests();
    assert_eq!(requests.len(), 6);
    assert_grow(&requests);
    assert_eq!(
        requests[1]["messages"][2]["tool_calls"].as_array().unwrap().len(),
        2
    );
    assert_eq!(
        texts(&requests[5], "tool"),
        [1, 2, 3].map(|n| format!("weigh_sample {n}: done"))
    );
    let system = &texts(&requests[0], "system")[0];
    assert!(
        system.contains("- lab") && system.contains(INSTRUCTIONS),
        "{system}"
    );
}

#[tokio::test]
async fn an_edited_question_replaces_its_turn_for_the_model() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    script.then([Step::Says("One."), Step::Says("Two."), Step::Says("Three.")]);
    let first = node.ask("first").await;
    let second = follow_up(&node, &first, "second").await;
    let id = first["conversation_id"].as_str().unwrap();
    let edited = json!({ "text": "edited", "replaces": second["id"] });
    node.api
        .post(&format!("/api/v1/conversations/{id}/messages"), &edited)
        .await
        .ok();
    assert_eq!(ended_turn(&node.api, id).await["answer"], "Three.");
    let request = script.last_request();
    assert_eq!(
        (texts(&request, "user").len(), texts(&request, "assistant")),
        (2, vec!["One.".to_owned()])
    );
}

#[tokio::test]
async fn approvals_work_in_any_language() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    script.then([calls("lab__discard_sample", json!({ "n": 1 }))]);
    let asked = node.ask("Wirf Probe 1 weg und schick den Bericht").await;
    assert_eq!(asked["status"], "approval_needed", "{asked:#}");

    script.then([
        Step::Says("APPROVE"),
        calls("lab__mail_report", json!({ "n": 1 })),
    ]);
    let approved = follow_up(&node, &asked, "はい").await;
    assert_eq!(
        approved["approval"]["calls"][0]["tool"], "mail_report",
        "{approved:#}"
    );
    assert!(
        !approved["answer"].as_str().unwrap().contains("did not call"),
        "{approved:#}"
    );
    script.then([Step::Says("OTHER"), calls("lab__mail_report", json!({ "n": 2 }))]);
    follow_up(&node, &asked, "lieber Bericht 2").await;
    script.then([Step::Says("DENY"), Step::Says("Gut.")]);
    assert_eq!(follow_up(&node, &asked, "いいえ").await["answer"], "Gut.");
    assert_eq!(script.tool_calls(), ["discard_sample"]);

    let (judged, led): (Vec<Value>, Vec<Value>) = script
        .requests()
        .into_iter()
        .partition(|request| request["tools"].is_null());
    let replies: Vec<_> = judged
        .iter()
        .map(|request| {
            (
                request["messages"].as_array().unwrap().len(),
                texts(request, "user"),
            )
        })
        .collect();
    assert_eq!(
        replies,
        ["はい", "lieber Bericht 2", "いいえ"].map(|reply| (2, vec![reply.to_owned()]))
    );
    assert_grow(&led);
    let results = texts(led.last().unwrap(), "tool");
    assert_eq!(results[0], "discard_sample 1: done");
    assert!(
        results.len() == 3 && results[1..].iter().all(|text| text.contains("did not approve")),
        "{results:?}"
    );
}

#[tokio::test]
async fn the_model_summarises_the_oldest_part_near_the_end_of_its_context() {
    let script = Script::start(16_000, 0).await;
    let node = script.node().await;
    script.then([Step::Says("Noted.")]);
    let first = node.ask("My seat is 14C.").await;
    let is_summary = |request: &Value| request["tool_choice"] == "none";
    for number in 0..12 {
        let requests_before = script.requests().len();
        script.then([Step::Says("Noted.")]);
        let answer = follow_up(
            &node,
            &first,
            &format!("Part {number}: {}", "so it goes. ".repeat(400)),
        )
        .await;
        let text = answer["answer"].as_str().unwrap();
        if script.requests()[requests_before..].iter().any(is_summary) {
            assert!(
                text.starts_with("Noted.\n\n(Note: ") && text.contains("summary"),
                "{text}"
            );
        } else {
            assert_eq!(text, "Noted.");
        }
    }
    let requests = script.requests();
    let parts: Vec<&[Value]> = requests.split(is_summary).collect();
    assert!((2..=4).contains(&parts.len()), "{} summaries", parts.len() - 1);
    parts.iter().for_each(|part| assert_grow(part));
    assert_eq!(
        parts.iter().map(|part| part.len()).sum::<usize>(),
        13,
        "no request was refused as too long"
    );
    let summarised = requests.iter().find(|request| is_summary(request)).unwrap();
    assert!(texts(summarised, "user")[0].starts_with("My seat is 14C."));
    let last = texts(&script.last_request(), "user").join("\n");
    assert!(last.contains(SUMMARY) && last.contains("Part 11") && !last.contains("Part 0"));
}

#[tokio::test]
async fn the_history_of_a_client_reaches_the_model() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let message = |role: &str, text: &str| json!({ "role": role, "content": text });
    let history = |seat: &str| {
        [
            message("user", seat),
            message("assistant", "Noted."),
            message("user", "Which seat is mine?"),
        ]
    };
    // The histories differ, because a later message may continue any conversation that has its history.
    for (path, member, seat) in [
        ("/v1/responses", "input", "I sit in 14C."),
        ("/v1/chat/completions", "messages", "My seat is 14C."),
    ] {
        script.then([calls("lab__weigh_sample", json!({ "n": 1 })), Step::Says("14C.")]);
        node.api
            .post(path, &json!({ "model": "troupe", member: history(seat) }))
            .await
            .ok();
        let request = script.last_request();
        assert_eq!(
            (
                texts(&request, "user")[0].as_str(),
                texts(&request, "assistant")[0].as_str()
            ),
            (seat, "Noted.")
        );
    }
    // The second message edits the first, so its conversation is a branch.
    let before = script.last_request();
    for question in ["Thanks.", "Is it at a window?"] {
        script.then([Step::Says("Yes.")]);
        let messages = [
            history("My seat is 14C.").as_slice(),
            &[message("assistant", "14C."), message("user", question)],
        ]
        .concat();
        node.api
            .post(
                "/v1/chat/completions",
                &json!({ "model": "troupe", "messages": messages }),
            )
            .await
            .ok();
        assert_grow(&[before.clone(), script.last_request()]);
        assert_eq!(texts(&script.last_request(), "user").len(), 3);
    }
}
