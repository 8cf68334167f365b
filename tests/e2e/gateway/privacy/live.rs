//! A client that subscribes to every live topic.

use std::collections::BTreeSet;

use futures::{SinkExt, StreamExt};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{Message, client::IntoClientRequest};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};
use troupe_tests::Node;
use troupe_tests::cluster::SETTLED_WITHIN;

use super::text;

/// The topics on which the test causes events. For a new topic, let Ada cause its events, and add it here.
const TOPICS: &str = "servers, actors, events, status, documents, approvals, conversations/ID";

/// Listens in the background.
pub struct Listener {
    task: JoinHandle<Client>,
    stop: oneshot::Sender<()>,
}

/// The WebSocket, and the same events as lines of JSON for roles that may read these.
struct Client {
    socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
    feed: Option<reqwest::Response>,
    heard: String,
}

impl Listener {
    /// Returns when the events of all nodes arrive.
    pub async fn start(node: &Node, key: &str, nodes_count: usize) -> Self {
        let url = node.url("/api/v1/live").replacen("http", "ws", 1);
        let mut request = url.into_client_request().unwrap();
        let bearer = format!("Bearer {key}").parse().unwrap();
        request.headers_mut().insert("authorization", bearer);
        let (socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();
        let api = node.api.with_key(Some(key));
        let feed = api.request(Method::GET, "/api/v1/live/feed?topics=servers,events,status");
        let mut client = Client {
            socket,
            feed: feed.send().await.unwrap().error_for_status().ok(),
            heard: String::new(),
        };
        let refusal = client.subscribe(TOPICS.split(", ").collect()).await;
        let allowed = refusal.rsplit("allowed: ").next();
        assert_eq!(allowed, Some(TOPICS), "the test must cover all topics");
        // One request to another node carries both `actors` and `events`.
        let mut nodes = BTreeSet::new();
        let hearing = async {
            while client.feed.is_some() && nodes.len() < nodes_count {
                nodes.insert(text(&client.next_of("actors").await["node"]));
            }
        };
        timeout(SETTLED_WITHIN, hearing)
            .await
            .expect("the events of all nodes");
        let (stop, mut stopped) = oneshot::channel();
        let task = tokio::spawn(async move {
            loop {
                tokio::select! {
                    _ = &mut stopped => return client,
                    _ = client.next() => {}
                }
            }
        });
        Self { task, stop }
    }

    /// All that was heard, once `awaited` has arrived; and whether the listener may subscribe to the conversation.
    pub async fn finish(self, awaited: &str, conversation: &str) -> (String, bool) {
        self.stop.send(()).unwrap();
        let mut client = self.task.await.unwrap();
        let hearing = async {
            let refusal = client
                .subscribe(vec![&format!("conversations/{conversation}")])
                .await;
            let mut has_arrived = client.heard.contains(awaited);
            while !has_arrived {
                has_arrived = client.next().await.contains(awaited);
            }
            if let Some(mut feed) = client.feed.take() {
                // The feed has the same status after all earlier events.
                let status = client.next_of("status").await;
                let mark = format!("\"uptime_ms\":{},", status["status"]["uptime_ms"]);
                let mut lines = String::new();
                while !lines.contains(&mark) {
                    lines += &String::from_utf8_lossy(&feed.chunk().await.unwrap().unwrap());
                }
                client.heard += &lines;
            }
            !refusal.contains(conversation)
        };
        let may_subscribe = timeout(SETTLED_WITHIN, hearing).await.expect(awaited);
        (client.heard, may_subscribe)
    }
}

impl Client {
    /// Returns the reasons why topics were refused.
    async fn subscribe(&mut self, mut topics: Vec<&str>) -> String {
        topics.push("unknown"); // so that the node answers
        let request = json!({ "subscribe": topics }).to_string();
        self.socket.send(Message::text(request)).await.unwrap();
        text(&self.next_of("refused").await["detail"])
    }

    async fn next_of(&mut self, topic: &str) -> Value {
        let beginning = format!("{{\"topic\":\"{topic}\"");
        loop {
            let event = self.next().await;
            if event.starts_with(&beginning) {
                return serde_json::from_str(&event).unwrap();
            }
        }
    }

    async fn next(&mut self) -> String {
        loop {
            if let Message::Text(event) = self.socket.next().await.unwrap().unwrap() {
                self.heard.push_str(event.as_str());
                return event.as_str().to_owned();
            }
        }
    }
}
