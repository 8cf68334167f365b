//! What the questions of `newcomer.tsv` get from the demo's servers without a language model, each in a new chat.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Node, NodeOptions, binary, eventually, parts, report};

const QUESTIONS: &str = include_str!("newcomer.tsv");
const DEMO: &str = include_str!("../../../node/src/cli/demo/examples.toml");

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    /// The fitting tool gave the right answer, or the right change waits for approval.
    Answered,
    /// Nothing was called, and one of the forms is that of the fitting tool.
    OneFormAway,
    Declined,
    /// An answer or a failed call that lacks the right answer, or a change that is proposed or filled in although it was not meant.
    Wrong,
}

struct Question {
    text: &'static str,
    /// As `SERVER/TOOL`, or `none`.
    tool: &'static str,
    right_texts: &'static str,
}

impl Question {
    fn all() -> Vec<Self> {
        let mut questions = Vec::new();
        for line in QUESTIONS.lines().filter(|line| !line.starts_with('#')) {
            let columns: Vec<&'static str> = line.split('\t').collect();
            questions.push(Self {
                text: columns[0],
                tool: columns[1],
                right_texts: columns[2],
            });
        }
        questions
    }

    fn is_fitting(&self, call: &Value) -> bool {
        tool_name(call) == self.tool
    }

    fn is_right(&self, text: &str) -> bool {
        self.right_texts.split(" & ").all(|right| text.contains(right))
    }

    fn is_answered_by(&self, turn: &Value) -> bool {
        turn["status"] == "answered"
            && items(&turn["calls"]).iter().any(|call| self.is_fitting(call))
            && self.is_right(turn["answer"].as_str().unwrap())
    }

    fn judge(&self, turn: &Value) -> Verdict {
        let offers = items(&turn["offers"]);
        let proposed = items(&turn["approval"]["calls"]);
        let filled_in = offers
            .iter()
            .filter(|offer| offer["may_change"] == true && offer["arguments"] != json!({}));
        let is_meant = |call: &Value| self.is_fitting(call) && self.is_right(&call["arguments"].to_string());
        if !proposed.iter().chain(filled_in).all(is_meant) {
            Verdict::Wrong
        } else if !proposed.is_empty() || self.is_answered_by(turn) {
            Verdict::Answered
        } else if turn["status"] == "answered" || turn["status"] == "failed" {
            Verdict::Wrong
        } else if offers.iter().any(|offer| self.is_fitting(offer)) {
            Verdict::OneFormAway
        } else {
            Verdict::Declined
        }
    }

    /// Whether the form of the fitting tool gives the right answer with the values that it has.
    async fn is_answered_by_form(&self, node: &Node, turn: &Value) -> bool {
        let offers = items(&turn["offers"]);
        let offer = offers.iter().find(|offer| self.is_fitting(offer)).unwrap();
        if offer["may_change"] == true {
            return false;
        }
        let text = format!("{} {}", self.tool, offer["arguments"]);
        let form = json!({ "text": text, "conversation_id": turn["conversation_id"] });
        self.is_answered_by(&node.api.post("/api/v1/ask", &form).await.ok())
    }
}

/// The items of a list that may be absent.
pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// `SERVER/TOOL` of a call or an offer.
pub fn tool_name(call: &Value) -> String {
    let server = call["server"].as_str().unwrap();
    format!("{server}/{}", call["tool"].as_str().unwrap())
}

/// A node with the servers of the demo, as the demo describes them.
pub async fn node_with_demo_servers(options: NodeOptions) -> Node {
    let node = options.start().await;
    let demo: Value = toml::from_str(DEMO).unwrap();
    let program = binary::path().display().to_string();
    for server in items(&demo["servers"]) {
        let name = server["name"].as_str().unwrap();
        let description = format!("Example: {}", server["description"].as_str().unwrap());
        let command = [program.as_str(), "demo-server", name].map(str::to_owned);
        node.add_server_with(name, &["--description", &description], &command)
            .await;
    }
    node
}

/// Asks all questions and reports the figures. Returns the questions that got a wrong answer.
async fn measure(node: &Node, label: &str) -> Vec<String> {
    let mut judged = Vec::new();
    for question in Question::all() {
        let turn = node.ask(question.text).await;
        let verdict = question.judge(&turn);
        println!("{label}: {verdict:?}: {}", question.text);
        judged.push((question, turn, verdict));
    }
    // The forms run last, because the outcomes of calls take part in later rankings.
    let mut ready_forms = 0;
    let mut wrong = Vec::new();
    for (question, turn, verdict) in &judged {
        if *verdict == Verdict::OneFormAway && question.is_answered_by_form(node, turn).await {
            ready_forms += 1;
        }
        if *verdict == Verdict::Wrong {
            wrong.push(format!("{}: {turn:#}", question.text));
        }
    }
    let count = |wanted: Verdict| judged.iter().filter(|(_, _, verdict)| *verdict == wanted).count();
    let figures = format!(
        "{} answered, {} one form away ({ready_forms} without typing), {} declined, {} wrong",
        count(Verdict::Answered),
        count(Verdict::OneFormAway),
        count(Verdict::Declined),
        wrong.len()
    );
    let what = format!("{} questions of a newcomer, {label}", judged.len());
    report::figure(&what, figures, "0 wrong");
    wrong
}

async fn node_with_embedding_model(options: NodeOptions) -> Option<Node> {
    let node = node_with_demo_servers(options.models(parts::models()?)).await;
    node.wait_embedding_model().await;
    eventually("all tools are embedded", SETTLED_WITHIN, async || {
        let status = node.api.try_get("/api/v1/status").await?;
        let index = &status["index"];
        (index["tools"].as_u64()? == index["tools_embedded"].as_u64()?).then_some(())
    })
    .await;
    Some(node)
}

#[tokio::test]
async fn no_answer_is_wrong_by_keywords() {
    let node = node_with_demo_servers(NodeOptions::default()).await;
    let wrong = measure(&node, "by keywords").await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    // Each of these has all its words in a tool, and asks for something else than its call would do.
    for question in [
        "Cancel 2 orders",
        "Show 2 tickets",
        "What was the weather in Paris?",
        "What will the weather be in London?",
        "Is the helpdesk open?",
    ] {
        let turn = node.ask(question).await;
        assert!(
            items(&turn["calls"]).is_empty() && turn["approval"].is_null(),
            "{turn:#}"
        );
    }
}

#[tokio::test]
async fn no_answer_is_wrong_with_the_embedding_model() {
    let Some(node) = node_with_embedding_model(NodeOptions::default()).await else {
        return;
    };
    let wrong = measure(&node, "with the embedding model").await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    let turn = node.ask("Is it raining in London?").await;
    let first = &turn["offers"][0];
    assert_eq!(tool_name(first), "weather/get_weather", "{turn:#}");
    assert_eq!(first["arguments"], json!({ "city": "London" }), "{turn:#}");
    assert_eq!(items(&turn["offers"]).len(), 4, "{turn:#}");
    assert_eq!(tool_name(&turn["offers"][3]), "wiki/search_wiki", "{turn:#}");
}

#[tokio::test]
#[ignore = "needs the last release: make bench-newcomer"]
async fn answers_of_the_last_release() {
    let released = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    let options = || NodeOptions::default().program(released.clone().into());
    let node = node_with_demo_servers(options()).await;
    measure(&node, "released, by keywords").await;
    drop(node);
    let node = node_with_embedding_model(options()).await.unwrap();
    measure(&node, "released, with the embedding model").await;
}
