//! What a node adds before the first token of a language model. The same chat is held with an endpoint that answers at once, directly
//! and through `/v1/chat/completions`, in turn.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use axum::{Router, routing::post};
use serde::Serialize;
use serde_json::{Value, json};
use troupe_outbound::http_client;
use troupe_protocol::mcp::Era;
use troupe_testbed::statistics::median;

use crate::{
    BenchError, Progress, failed,
    fixture::HttpFixture,
    node::{BenchNode, NodeSetup},
    report::{Limit, Section},
};

const ADDED_MS_MAX: f64 = 30.0;
const CHATS: usize = 20;
const TURNS: usize = 10;
const ANSWER: &str = "Hello.";
const TIMEOUT: Duration = Duration::from_secs(30);

/// Medians of the time from a request to the first token.
#[derive(Debug, Serialize)]
pub struct FirstTokenReport {
    direct_ms: f64,
    new_chat_ms: f64,
    follow_up_ms: f64,
}

pub async fn measure(folder: &Path, progress: Progress<'_>) -> Result<FirstTokenReport, BenchError> {
    progress(&format!("first token: {CHATS} chats of {TURNS} turns"));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
        .await
        .map_err(failed("model"))?;
    let url = format!("http://{}/v1", listener.local_addr().map_err(failed("model"))?);
    let chunk = json!({ "choices": [{ "delta": { "content": ANSWER }, "finish_reason": "stop" }] });
    let events = format!("data: {chunk}\n\ndata: [DONE]\n\n");
    let answer = async move |_: bytes::Bytes| ([("content-type", "text/event-stream")], events);
    let model = axum::serve(
        listener,
        Router::new().route("/v1/chat/completions", post(answer)),
    );
    tokio::select! {
        ended = model.into_future() => Err(failed("model")(format!("{ended:?}"))),
        report = compare(folder, &url) => report,
    }
}

async fn compare(folder: &Path, model_url: &str) -> Result<FirstTokenReport, BenchError> {
    let fixture = HttpFixture::start(Era::Modern).await?;
    let mut setup = NodeSetup::new(folder, "first-token")?;
    let settings = [
        ("TROUPE_ROUTER_PLANNER_URL", model_url),
        ("TROUPE_ROUTER_PLANNER_MODEL", "instant"),
    ];
    setup
        .command
        .environment
        .extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let node = BenchNode::start(setup).await?;
    node.register(&json!({ "name": "outside", "url": fixture.url }))
        .await?;
    let http = http_client::builder().no_proxy().timeout(TIMEOUT).build();
    let http = http.map_err(failed("HTTP client"))?;
    let mut direct = Vec::new();
    let mut new_chat = Vec::new();
    let mut follow_up = Vec::new();
    for chat in 0..CHATS {
        let mut messages = Vec::new();
        for turn in 0..TURNS {
            messages.push(json!({ "role": "user", "content": format!("Message {turn} of chat {chat}") }));
            let body = json!({ "model": "troupe", "stream": true, "messages": messages });
            direct.push(first_token_ms(http.post(format!("{model_url}/chat/completions")), &body).await?);
            let through = http
                .post(format!("{}/v1/chat/completions", node.url))
                .bearer_auth(&node.key);
            let times = if turn == 0 { &mut new_chat } else { &mut follow_up };
            times.push(first_token_ms(through, &body).await?);
            messages.push(json!({ "role": "assistant", "content": ANSWER }));
        }
    }
    node.stop().await;
    Ok(FirstTokenReport {
        direct_ms: median(direct),
        new_chat_ms: median(new_chat),
        follow_up_ms: median(follow_up),
    })
}

async fn first_token_ms(request: reqwest::RequestBuilder, body: &Value) -> Result<f64, BenchError> {
    let began = Instant::now();
    let mut response = request.json(body).send().await.map_err(failed("chat"))?;
    let mut heard = String::new();
    let mut first = None;
    while let Some(chunk) = response.chunk().await.map_err(failed("chat"))? {
        heard.push_str(&String::from_utf8_lossy(&chunk));
        first = first.or_else(|| {
            heard
                .contains(ANSWER)
                .then(|| began.elapsed().as_secs_f64() * 1e3)
        });
    }
    first.ok_or_else(|| failed("chat")(heard))
}

impl FirstTokenReport {
    pub fn limits(&self) -> Vec<Limit> {
        let added = self.new_chat_ms.max(self.follow_up_ms) - self.direct_ms;
        vec![Limit::at_most(
            "time added before the first token of a language model, median",
            added,
            ADDED_MS_MAX,
            "ms",
        )]
    }

    /// The report for people.
    pub fn text(&self) -> [Section; 1] {
        let text = format!(
            "\nfirst token, median: directly {:.1} ms; through the node {:.1} ms in a new chat, {:.1} ms in a follow-up\n",
            self.direct_ms, self.new_chat_ms, self.follow_up_ms
        );
        [text.into()]
    }
}
