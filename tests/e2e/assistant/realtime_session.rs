//! A client of `/v1/realtime`.

use futures::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::{Message, client::IntoClientRequest};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};
use troupe_tests::Node;
use troupe_tests::cluster::SETTLED_WITHIN;

pub struct RealtimeSession(pub WebSocketStream<MaybeTlsStream<TcpStream>>);

impl RealtimeSession {
    pub async fn open(node: &Node) -> Self {
        let url = node.url("/v1/realtime").replacen("http", "ws", 1);
        let mut request = url.into_client_request().unwrap();
        let bearer = format!("Bearer {}", node.key).parse().unwrap();
        request.headers_mut().insert("authorization", bearer);
        Self(tokio_tungstenite::connect_async(request).await.unwrap().0)
    }

    pub async fn send(&mut self, event: Value) {
        self.0.send(Message::text(event.to_string())).await.unwrap();
    }

    /// May be cancelled.
    pub async fn wait_for(&mut self, kind: &str) -> Value {
        loop {
            let message = tokio::time::timeout(SETTLED_WITHIN, self.0.next()).await;
            let Message::Text(text) = message.expect("an event").unwrap().unwrap() else {
                continue;
            };
            let event: Value = serde_json::from_str(&text).unwrap();
            assert_ne!(event["type"], "error", "{event:#}");
            if event["type"] == kind {
                return event;
            }
        }
    }

    pub async fn begin_response(&mut self, instructions: Option<&str>) {
        let response = json!({ "output_modalities": ["text"], "instructions": instructions });
        self.send(json!({ "type": "response.create", "response": response }))
            .await;
    }

    /// Requests a response, and returns its text.
    pub async fn respond(&mut self, instructions: Option<&str>) -> String {
        self.begin_response(instructions).await;
        let done = self.wait_for("response.done").await;
        let message = done["response"]["output"].as_array().unwrap().last().unwrap();
        message["content"][0]["text"].as_str().unwrap().to_owned()
    }

    pub async fn add_message(&mut self, text: &str) {
        let item =
            json!({ "type": "message", "role": "user", "content": [{ "type": "input_text", "text": text }] });
        self.send(json!({ "type": "conversation.item.create", "item": item }))
            .await;
    }

    pub async fn say(&mut self, text: &str) -> String {
        self.add_message(text).await;
        self.respond(None).await
    }
}
