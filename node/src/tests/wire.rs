//! Behaviour that only a real socket shows.

use std::time::Duration;

use futures::{SinkExt, StreamExt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use tokio_tungstenite::tungstenite::{Message, client::IntoClientRequest};

use super::*;

const SOON: Duration = Duration::from_secs(60);

async fn read_to_end(stream: &mut TcpStream) -> String {
    let mut text = String::new();
    tokio::time::timeout(SOON, stream.read_to_string(&mut text))
        .await
        .unwrap()
        .unwrap();
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_over_the_limit_get_503() {
    let bed = Bed::with(|config| config.edge.connections_max = troupe_config::Bounded::new(2)).await;
    let address = bed.node.state.config.edge.listen;
    let mut first = TcpStream::connect(address).await.unwrap();
    let _second = TcpStream::connect(address).await.unwrap();
    // Connections are accepted in order. Further attempts could use up the places for refusals.
    let mut third = TcpStream::connect(address).await.unwrap();
    let refused = read_to_end(&mut third).await;
    assert_eq!(bed.node.state.connections.open(), 2);
    assert!(
        refused.starts_with("HTTP/1.1 503") && refused.contains("edge.connections_max"),
        "{refused}"
    );
    first
        .write_all(
            format!("GET /healthz HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n").as_bytes(),
        )
        .await
        .unwrap();
    assert!(read_to_end(&mut first).await.starts_with("HTTP/1.1 200"));
}

#[tokio::test(flavor = "multi_thread")]
async fn incomplete_headers_time_out() {
    let bed = Bed::with(|config| config.edge.header_timeout_ms = troupe_config::Bounded::new(200)).await;
    let mut slow = TcpStream::connect(bed.node.state.config.edge.listen)
        .await
        .unwrap();
    slow.write_all(b"GET /healthz HTTP/1.1\r\nhost: 127")
        .await
        .unwrap();
    let answer = read_to_end(&mut slow).await;
    assert!(
        answer.is_empty() || answer.starts_with("HTTP/1.1 408"),
        "{answer}"
    );
}

type Socket = tokio_tungstenite::WebSocketStream<tokio_tungstenite::MaybeTlsStream<TcpStream>>;

async fn connect(bed: &Bed, origin: &str) -> Result<Socket, u16> {
    connect_with(bed, &bed.key, origin).await
}

async fn connect_with(bed: &Bed, key: &str, origin: &str) -> Result<Socket, u16> {
    let mut request = format!("ws://{}/api/v1/live", bed.host)
        .into_client_request()
        .unwrap();
    let headers = request.headers_mut();
    headers.insert("authorization", format!("Bearer {key}").parse().unwrap());
    headers.insert("origin", origin.parse().unwrap());
    match tokio_tungstenite::connect_async(request).await {
        Ok((socket, _)) => Ok(socket),
        Err(tokio_tungstenite::tungstenite::Error::Http(answer)) => Err(answer.status().as_u16()),
        Err(error) => panic!("{error}"),
    }
}

async fn hear(socket: &mut Socket, topic: &str) -> Value {
    let heard = async {
        while let Some(Ok(message)) = socket.next().await {
            let Message::Text(text) = message else { continue };
            let event: Value = serde_json::from_str(&text).unwrap();
            if event["topic"] == topic {
                return event;
            }
        }
        panic!("the node hung up before {topic}");
    };
    tokio::time::timeout(SOON, heard).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn live_clients_receive_subscribed_topics() {
    let bed = Bed::new().await;
    let own = format!("http://{}", bed.host);
    assert_eq!(connect(&bed, "http://evil.example").await.err(), Some(403));
    let mut socket = connect(&bed, &own).await.unwrap();
    let subscribe = json!({ "subscribe": ["servers", "actors", "status"] }).to_string();
    socket.send(Message::text(subscribe)).await.unwrap();
    let actors = hear(&mut socket, "actors").await;
    assert!(actors["reports"].as_array().unwrap().len() > 8, "{actors}");
    assert_eq!(
        hear(&mut socket, "status").await["status"]["node_id"],
        bed.node.state.node_id.to_string()
    );

    let new = json!({ "name": "slow", "command": "sleep", "args": ["60"], "enabled": false });
    assert_eq!(
        bed.post("/api/v1/servers", new.to_string()).await.status,
        StatusCode::CREATED
    );
    assert_eq!(hear(&mut socket, "server").await["server"]["name"], "slow");

    socket
        .send(Message::text("{\"subscribe\":[\"gossip\"]}"))
        .await
        .unwrap();
    let refused = hear(&mut socket, "refused").await;
    assert!(
        refused["detail"].as_str().unwrap().contains("allowed: servers"),
        "{refused}"
    );
    socket.send(Message::text("nonsense")).await.unwrap();
    hear(&mut socket, "refused").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_users_live_client_sees_no_actors() {
    let bed = Bed::new().await;
    let made = bed
        .post(
            "/api/v1/keys",
            json!({ "name": "eve", "role": "user" }).to_string(),
        )
        .await;
    let eve = Bed {
        key: made.json()["key"].as_str().unwrap().to_owned(),
        ..bed
    };
    let mut socket = connect(&eve, &format!("http://{}", eve.host)).await.unwrap();
    socket
        .send(Message::text("{\"subscribe\":[\"actors\"]}"))
        .await
        .unwrap();
    let refused = hear(&mut socket, "refused").await;
    assert!(
        refused["detail"].as_str().unwrap().contains("operator"),
        "{refused}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_is_answered_by_the_built_in_server() {
    let bed = Bed::new().await;
    let answer = bed
        .post("/api/v1/ask", json!({ "text": "what time is it?" }).to_string())
        .await;
    assert_eq!(answer.status, StatusCode::OK, "{}", answer.text);
    let answer = answer.json();
    assert_eq!(
        (&answer["status"], &answer["route"]["tool"]),
        (&json!("answered"), &json!("current_time")),
        "{answer:#}"
    );
    let listed = bed.get("/api/v1/servers").await.json();
    assert_eq!(
        (&listed["total"], &listed["items"][0]["name"]),
        (&json!(1), &json!("troupe")),
        "{listed}"
    );
    let shown = bed.get("/api/v1/servers/troupe").await.json();
    let tools = bed.get("/api/v1/tools?server=troupe").await.json();
    assert_eq!(shown["tools_count"], 18, "{shown}");
    assert_eq!(shown["tools_count"], tools["total"], "{tools}");
}

#[tokio::test(flavor = "multi_thread")]
async fn live_clients_see_server_details_by_role() {
    let bed = Bed::new().await;
    let new = json!({ "name": "eve", "role": "user" }).to_string();
    let made = bed.post("/api/v1/keys", new).await.json();
    let own = format!("http://{}", bed.host);
    let mut admin = connect(&bed, &own).await.unwrap();
    let mut user = connect_with(&bed, made["key"].as_str().unwrap(), &own)
        .await
        .unwrap();
    for socket in [&mut admin, &mut user] {
        // The rejection of the unknown topic shows that the subscription is active.
        let subscribe = json!({ "subscribe": ["servers", "gossip"] }).to_string();
        socket.send(Message::text(subscribe)).await.unwrap();
        hear(socket, "refused").await;
    }
    let new = json!({ "name": "slow", "command": "/bin/sleep", "args": ["VALUE1"], "enabled": false });
    bed.post("/api/v1/servers", new.to_string()).await;
    let endpoint = |event: Value| event["server"]["endpoint"].clone();
    assert_eq!(endpoint(hear(&mut admin, "server").await), "/bin/sleep VALUE1");
    assert_eq!(endpoint(hear(&mut user, "server").await), "sleep");
}

#[tokio::test(flavor = "multi_thread")]
async fn live_clients_hear_when_they_become_approvers_of_a_waiting_call() {
    let bed = Bed::new().await;
    let user = json!({ "name": "grace", "role": "user" }).to_string();
    assert_eq!(bed.post("/api/v1/users", user).await.status, 201);
    let key = json!({ "name": "ada", "role": "user" }).to_string();
    let key = bed.post("/api/v1/keys", key).await.json();
    let rule = json!({
        "effect": "ask", "callers": ["key:ada"], "servers": ["troupe"], "tools": ["current_time"],
        "approvers": ["user:grace"],
    });
    assert_eq!(
        bed.post("/api/v1/access/rules", rule.to_string()).await.status,
        201
    );
    let call = bed
        .bare(Method::POST, "/api/v1/servers/troupe/tools/current_time/call")
        .header(
            header::AUTHORIZATION,
            format!("Bearer {}", key["key"].as_str().unwrap()),
        )
        .header(header::CONTENT_TYPE, "application/json");
    let call = call.body(Body::from(r#"{"arguments":{}}"#)).unwrap();
    let listed = async {
        loop {
            let approvals = bed.get("/api/v1/approvals").await.json();
            if let Some(approval) = approvals["items"].get(0) {
                return approval["can_decide"].clone();
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    // The approval outlives the call, which ends here.
    let can_decide = tokio::select! {
        answer = bed.router.clone().oneshot(call) => panic!("no approval required: {}", answer.unwrap().status()),
        can_decide = listed => can_decide,
    };
    assert_ne!(can_decide, true, "the rule names another approver");

    let own = format!("http://{}", bed.host);
    let mut socket = connect(&bed, &own).await.unwrap();
    let subscribe = json!({ "subscribe": ["approvals"] }).to_string();
    socket.send(Message::text(subscribe)).await.unwrap();
    hear(&mut socket, "approvals").await; // the first one comes at once
    let patch = bed
        .request(Method::PATCH, "/api/v1/users/grace")
        .header(header::CONTENT_TYPE, "application/json");
    let patch = patch.body(Body::from(r#"{"is_deactivated":true}"#)).unwrap();
    assert_eq!(bed.send(patch).await.status, StatusCode::OK);
    hear(&mut socket, "approvals").await;
    let approvals = bed.get("/api/v1/approvals").await.json();
    assert_eq!(approvals["items"][0]["can_decide"], true, "{approvals}");
}

#[tokio::test(flavor = "multi_thread")]
async fn live_events_end_when_the_role_of_the_user_is_lowered() {
    let bed = Bed::new().await;
    let user = json!({ "name": "ada", "role": "operator" }).to_string();
    assert_eq!(bed.post("/api/v1/users", user).await.status, 201);
    let key = json!({ "name": "laptop", "role": "operator", "user": "ada" }).to_string();
    let key = bed.post("/api/v1/keys", key).await.json();
    let key = key["key"].as_str().unwrap();
    let own = format!("http://{}", bed.host);
    let mut socket = connect_with(&bed, key, &own).await.unwrap();
    let subscribe = json!({ "subscribe": ["actors"] }).to_string();
    socket.send(Message::text(subscribe)).await.unwrap();
    hear(&mut socket, "actors").await;
    let request = bed
        .bare(Method::GET, "/api/v1/live/feed?topics=actors")
        .header(header::AUTHORIZATION, format!("Bearer {key}"));
    let request = request.body(Body::empty()).unwrap();
    let feed = bed.router.clone().oneshot(request).await.unwrap();
    assert_eq!(feed.status(), StatusCode::OK);

    let patch = bed
        .request(Method::PATCH, "/api/v1/users/ada")
        .header(header::CONTENT_TYPE, "application/json");
    let patch = patch.body(Body::from(r#"{"role":"user"}"#)).unwrap();
    assert_eq!(bed.send(patch).await.status, StatusCode::OK);
    let closed = async { while let Some(Ok(_)) = socket.next().await {} };
    tokio::time::timeout(SOON, closed).await.unwrap();
    let rest = tokio::time::timeout(SOON, feed.into_body().collect()).await;
    rest.unwrap().unwrap();
}

/// Sends a request whose first line and headers have this size, and reads the response.
async fn with_head_of(bed: &Bed, bytes: usize) -> String {
    let address = bed.node.state.config.edge.listen;
    let mut head = format!("GET /healthz HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\nx-long: ");
    head.push_str(&"x".repeat(bytes - head.len() - 4));
    head.push_str("\r\n\r\n");
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    read_to_end(&mut stream).await
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_over_the_limit_are_refused_with_a_problem() {
    let limit = 16 * 1024;
    let bed = Bed::with(|config| config.edge.header_bytes_max = troupe_config::Bounded::new(limit)).await;
    let limit = limit as usize;
    assert!(with_head_of(&bed, limit).await.starts_with("HTTP/1.1 200"));
    for bytes in [limit + 1, limit + 2_000, 2 * limit, 100 * limit] {
        let answer = with_head_of(&bed, bytes).await;
        assert!(answer.starts_with("HTTP/1.1 431"), "{bytes}: {answer}");
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        assert!(head.contains("application/problem+json"), "{bytes}: {head}");
        let problem: Problem = serde_json::from_str(body).unwrap();
        assert_eq!((problem.status, problem.code.as_str()), (431, "T1014"));
        assert!(problem.detail.contains("edge.header_bytes_max"), "{problem}");
    }
}
