//! Jobs with much data get right results, and the data does not pass through the model.

use serde_json::{Value, json};
use troupe_tests::parts;
use troupe_tests::{Node, report};

use super::chat::{Chat, approval};
use super::model::{self, figures, words};
use super::office::{self, Cents};
use crate::model_loop::script::{Script, Step, assert_grow, has_schema};

/// 40 % of the 412,000 input tokens that the first four jobs take if a model can only call tools directly.
const TOKENS_MAX: usize = 164_800;

fn tokens(value: &Value) -> usize {
    value.to_string().chars().count() / 4
}

/// Runs a job in a new chat, with at most one approval. Returns the answer and the input tokens.
async fn run(node: &Node, script: &Script, name: &str, message: Value, steps: Vec<Step>) -> (String, usize) {
    let replies = steps.len();
    script.restart(steps);
    let chat = Chat::open(&node.api).await;
    let mut turn = chat.send(message).await;
    if turn["status"] == "approval_needed" {
        let mut decision = approval(&turn);
        decision["for_this_answer"] = json!(true);
        turn = chat.decide(&decision).await;
    }
    let requests = script.requests();
    let answer = turn["answer"].as_str().unwrap();
    assert!(
        turn["status"] == "answered" && !answer.contains("(Note:"),
        "{name}: {turn:#}"
    );
    for call in turn["calls"].as_array().unwrap() {
        assert_ne!(call["failed"], true, "{name}: {call:#}");
    }
    assert_eq!(requests.len(), replies, "{name}");
    assert_grow(&requests);
    assert_only_offered_tools(&requests);
    let input_tokens = requests.iter().map(tokens).sum();
    let measured = format!("{replies} requests, {input_tokens} input tokens");
    report::figure(name, measured, "none");
    (answer.to_owned(), input_tokens)
}

/// The model and its scripts name only tools whose schemas it has got.
fn assert_only_offered_tools(requests: &[Value]) {
    for pair in requests.windows(2) {
        let mut messages = pair[1]["messages"].as_array().unwrap().iter();
        let reply = messages.rfind(|message| message["role"] == "assistant").unwrap();
        let calls = reply["tool_calls"].to_string();
        if calls.contains("find_tools") {
            continue;
        }
        for name in words(&calls).into_iter().filter(|word| word.contains("__")) {
            assert!(has_schema(&pair[0], name), "{name} is not offered");
        }
    }
}

#[track_caller]
fn assert_states(text: &str, expected: &Cents) {
    let figures = figures(text);
    for (name, cents) in expected {
        let stated = figures.iter().find(|(stated, _)| *stated == name.as_str());
        let stated = stated.map(|(_, euros)| (euros * 100.0).round() as u64);
        assert_eq!(stated, Some(*cents), "{name} in {text}");
    }
}

async fn track(node: &Node, script: &Script, depot: &str, orders: u32) -> usize {
    let text = format!(
        "Which orders of the depot {depot} are late? Wait for its daily report, and book a pickup for the parcels in it."
    );
    let name = format!("tracking {orders} orders");
    let (answer, input_tokens) = run(node, script, &name, json!({ "text": text }), model::tracking()).await;

    let listed = node.call_tool("shipping", "list_pickups", json!({})).await;
    let pickups: Vec<Value> = serde_json::from_str(listed["content"][0]["text"].as_str().unwrap()).unwrap();
    let booked: Vec<&Value> = pickups.iter().filter(|pickup| pickup["depot"] == depot).collect();
    assert_eq!(booked, [&json!({ "depot": depot, "parcels": orders * 3 + 1 })]);
    let late = (1_008..=1_000 + orders).step_by(8);
    let late: Vec<String> = late.map(|number| format!("{}-{number}", &depot[..1])).collect();
    assert_eq!(
        answer,
        format!("Late: {}. Pickup: P-{}.", late.join(" "), 7_000 + pickups.len())
    );
    input_tokens
}

async fn correct_prices(node: &Node, script: &Script, count: usize, wrong: usize) -> usize {
    let (sheet, prices) = office::add_products(node, count, wrong).await;
    let message = json!({ "text": "Correct the database from this list.", "attachments": [sheet] });
    let (answer, input_tokens) = run(
        node,
        script,
        &format!("a sheet of {count} rows"),
        message,
        model::price_correction(),
    )
    .await;
    assert_eq!(answer, format!("I corrected {wrong} prices."));
    let query = "SELECT group_concat(sku || ' ' || unit_price, ' ') AS prices FROM products";
    let stored = node
        .call_tool("sqlite", "read_query", json!({ "query": query }))
        .await;
    assert_states(stored["content"][0]["text"].as_str().unwrap(), &prices);
    input_tokens
}

#[tokio::test]
async fn jobs_with_much_data_are_right_and_take_few_tokens() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    let Some(files) = office::add_servers(&node).await else {
        return;
    };
    script.connect_hosted_model(&node).await;
    let costs = office::write_shipments(&files);
    let totals = office::write_invoices(&files.join("invoices"));

    let message =
        json!({ "text": "What did shipping cost per carrier? The figures are on the file server." });
    let (answer, mut sum) = run(
        &node,
        &script,
        "a CSV file of 12,000 rows",
        message,
        model::shipping_costs(),
    )
    .await;
    assert_states(&answer, &costs);
    sum += track(&node, &script, "Kiel", 40).await;
    sum += correct_prices(&node, &script, 400, 7).await;
    let message = json!({ "text": "Add up the files in the folder invoices by supplier." });
    let (answer, input_tokens) = run(&node, &script, "40 invoices", message, model::invoice_totals()).await;
    assert_states(&answer, &totals);
    sum += input_tokens;
    report::figure("input tokens of the first four jobs", sum, TOKENS_MAX);

    let with_fifth = sum + track(&node, &script, "Hamburg", 200).await;
    report::figure("input tokens of all five jobs", with_fifth, "none");
    assert!(sum <= TOKENS_MAX, "{sum} input tokens");
}

/// With all descriptions in each request, these three jobs take 120,000 input tokens.
async fn run_three_jobs(is_hosted: bool) {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    if office::add_servers(&node).await.is_none() {
        return;
    }
    node.add_server_with("charts", &[], &parts::charts().unwrap())
        .await;
    if is_hosted {
        script.connect_hosted_model(&node).await;
    } else {
        script.connect_model(&node).await;
    }
    let mut sum = correct_prices(&node, &script, 150, 17).await;

    office::add_table(
        &node,
        "customers",
        "n AS id, iif(n % 3, 'North', 'South') AS region",
        1_500,
    )
    .await;
    let orders: Vec<String> = (0..15_000)
        .map(|number| format!("{},2", number % 1_500 + 1))
        .collect();
    let file = super::whole_values::upload(
        &node.api,
        "orders.csv",
        format!("customer,amount\n{}", orders.join("\n")),
    )
    .await;
    let message = json!({ "text": "Add up these orders by region. The database has the table customers.", "attachments": [file] });
    let (answer, input_tokens) = run(
        &node,
        &script,
        "a join of 15,000 rows",
        message,
        model::totals_by_region(),
    )
    .await;
    assert_states(
        &answer,
        &Cents::from([("North".into(), 2_000_000), ("South".into(), 1_000_000)]),
    );
    sum += input_tokens;

    office::add_table(
        &node,
        "tickets",
        "n AS id, iif(n % 3, 'open', 'solved') AS status",
        243,
    )
    .await;
    let message =
        json!({ "text": "In the table tickets, give each id with the status solved the status closed." });
    let (answer, input_tokens) = run(&node, &script, "81 tickets", message, model::ticket_closing()).await;
    assert!(answer.contains("Closed 81"), "{answer}");
    let query = "SELECT count(*) AS closed FROM tickets WHERE status = 'closed'";
    let stored = node
        .call_tool("sqlite", "read_query", json!({ "query": query }))
        .await;
    assert_eq!(
        figures(stored["content"][0]["text"].as_str().unwrap()),
        [("closed", 81.0)]
    );
    sum += input_tokens;
    let model = if is_hosted { "hosted" } else { "self-hosted" };
    report::figure(&format!("input tokens of the three jobs, {model}"), sum, 60_000);
    assert!(sum <= 60_000, "{sum} input tokens");
}

#[tokio::test]
async fn the_selection_halves_the_tokens_of_a_hosted_model() {
    run_three_jobs(true).await;
}

#[tokio::test]
async fn the_selection_halves_the_tokens_of_a_self_hosted_model() {
    run_three_jobs(false).await;
}
