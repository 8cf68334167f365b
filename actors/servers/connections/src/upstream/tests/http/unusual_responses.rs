//! Redirects, and responses that the clients of the official SDKs accept. Each case runs on both HTTP clients.

use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

use crate::upstream::tests::bed::{Bed, text};

/// A URL with a user needs the general client.
const USERS: [&str; 2] = ["", "ada@"];

/// The method and path of each call and each request for a result, with the ID of the call.
type Seen = Arc<Mutex<Vec<(String, Value)>>>;

async fn serve(bed: &Bed, user: &str) -> (Seen, AbortOnDropHandle<()>) {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    bed.register_url(
        "web",
        &format!("http://{user}{}/mcp", listener.local_addr().unwrap()),
    );
    let seen = Seen::default();
    let noted = Arc::clone(&seen);
    let serving = tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            connections.spawn(answer(BufReader::new(stream), Arc::clone(&noted)));
        }
    });
    (seen, AbortOnDropHandle::new(serving))
}

async fn answer(mut stream: BufReader<TcpStream>, seen: Seen) -> std::io::Result<()> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > 2 {}
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await?;
    let message: Value = serde_json::from_slice(&body).unwrap_or_default();
    let request = head.split(" HTTP/").next().unwrap();
    let (head, body) = response_to(request, &message, &seen);
    let head = format!(
        "HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
        body.chars().count()
    );
    // Latin-1, so that `é` is invalid UTF-8.
    let bytes: Vec<u8> = head
        .chars()
        .chain(body.chars())
        .map(|letter| u8::try_from(letter).unwrap())
        .collect();
    stream.write_all(&bytes).await
}

fn response_to(request: &str, message: &Value, seen: &Seen) -> (String, String) {
    const JSON: &str = "200 OK\r\ncontent-type: application/json";
    let reply = |id: &Value, result: Value| json!({"jsonrpc": "2.0", "id": id, "result": result}).to_string();
    let saying = |id: &Value, text: &str| reply(id, json!({"content": [{"type": "text", "text": text}]}));
    let id = &message["id"];
    let tool = message["params"]["name"].as_str().unwrap_or_default();
    let mut seen = seen.lock();
    if !tool.is_empty() || request == "GET /result" {
        seen.push((request.to_owned(), id.clone()));
    }
    match (request, message["method"].as_str().unwrap_or_default(), tool) {
        ("GET /result" | "POST /result", ..) => (JSON.to_owned(), saying(&seen[0].1, "done")),
        ("GET /gone", ..) => ("404 Not Found".to_owned(), String::new()),
        (_, "initialize", _) => {
            let info = json!({"name": "unusual", "version": "1"});
            let result =
                json!({"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": info});
            (format!("{JSON}\r\nmcp-session-id: s"), reply(id, result))
        }
        (_, "notifications/initialized", _) => ("202 Accepted".to_owned(), String::new()),
        (_, "tools/list", _) => (JSON.to_owned(), reply(id, json!({"tools": []}))),
        (_, _, "") => ("405 Method Not Allowed".to_owned(), String::new()),
        (_, _, "folded") => (
            format!("{JSON};\r\n\tcharset=utf-8\r\nx: a\r\n b"),
            saying(id, "done"),
        ),
        (_, _, "many") => (format!("{JSON}{}", "\r\nx: y".repeat(500)), saying(id, "done")),
        (_, _, "hints") => (
            format!("103 Early Hints\r\n\r\nHTTP/1.1 {JSON}"),
            saying(id, "done"),
        ),
        (_, _, "json") => (JSON.to_owned(), saying(id, "café")),
        (_, _, "events") => {
            let log = json!({"jsonrpc": "2.0", "method": "notifications/message", "params": {"data": "é"}});
            let events = format!("data: {log}\n\ndata: {}\n\n", saying(id, "café"));
            (
                "200 OK\nContent-Type: Text/Event-Stream; charset=x".to_owned(),
                events,
            )
        }
        (_, _, redirect) => (redirect.replace('>', " Moved\r\nlocation: "), String::new()),
    }
}

#[tokio::test]
async fn a_redirect_never_runs_a_tool_twice() {
    for user in USERS {
        let bed = Bed::new().await;
        let (seen, _serving) = serve(&bed, user).await;
        for (redirect, outcome, requests) in [
            ("307>/result", "done", "POST /mcp, POST /result"),
            ("308>result", "done", "POST /mcp, POST /result"),
            ("303>/result", "done", "POST /mcp, GET /result"),
            ("302>/result", "done", "POST /mcp, GET /result"),
            ("301>/result", "redirect to http://127.0.0.1:", "POST /mcp"),
            // This 404 does not mean that the session is unknown.
            ("303>/gone", "redirect answered with HTTP 404", "POST /mcp"),
        ] {
            let said = match bed.call("web", redirect).await {
                Ok(reply) => text(&reply),
                Err(error) => error.to_string(),
            };
            assert!(said.contains(outcome), "{user}{redirect}: {said}");
            let seen: Vec<String> = seen.lock().drain(..).map(|(request, _)| request).collect();
            assert_eq!(seen.join(", "), requests, "{user}{redirect}");
        }
        let elsewhere = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let redirect = format!("307>http://{}/result", elsewhere.local_addr().unwrap());
        let error = bed.call("web", &redirect).await.unwrap_err().to_string();
        assert!(error.contains("redirect to"), "{error}");
        assert_eq!(seen.lock().len(), 1);
    }
}

#[tokio::test]
async fn responses_that_the_sdks_accept_are_accepted() {
    for user in USERS {
        let bed = Bed::new().await;
        let _server = serve(&bed, user).await;
        for (tool, expected) in [
            ("folded", "done"),
            ("many", "done"),
            ("hints", "done"),
            ("json", "caf\u{fffd}"),
            ("events", "caf\u{fffd}"),
        ] {
            assert_eq!(
                text(&bed.call("web", tool).await.unwrap()),
                expected,
                "{user}{tool}"
            );
        }
    }
}
