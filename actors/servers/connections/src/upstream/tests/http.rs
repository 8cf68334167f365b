use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::any;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::{Era, method};

use super::bed::*;
use crate::upstream::*;
use troupe_runtime::testkit;

mod fake_server;
mod unusual_responses;

use fake_server::serve;
use troupe_outbound::UpstreamError;

#[tokio::test]
async fn a_legacy_server_gets_a_session_and_keeps_it() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    assert_eq!(text(&bed.call("web", "hello").await.unwrap()), "hello");
    assert_eq!(bed.upstreams.info(&name("web")).unwrap().era, Era::Legacy);
    let fake = Arc::clone(&server.fake);
    assert_eq!(
        fake.seen("initialize version=- session=-"),
        1,
        "{:?}",
        fake.seen.lock()
    );
    assert_eq!(
        fake.seen("notifications/initialized version=2025-11-25 session=s1"),
        1
    );
    assert_eq!(
        fake.seen(
            "tools/call version=2025-11-25 session=s1 mcp-method=- mcp-name=- auth=Bearer s3cr3t-t0k3n"
        ),
        1
    );

    let reply = bed.call("web", "unknown").await.unwrap();
    assert_eq!(
        text(&reply),
        "Unknown tool: unknown",
        "an error in a refusal's body is the server's answer"
    );
    let error = bed.call("web", "page").await.unwrap_err();
    assert!(
        error.to_string().contains("502") && !error.to_string().contains('<'),
        "{error}"
    );

    bed.disable("web");
    testkit::eventually(testkit::PATIENCE, || {
        fake.seen("DELETE  version=2025-11-25 session=s1") == 1
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn a_modern_server_that_is_still_starting_is_probed_again() {
    let settings = UpstreamSettings {
        probe_timeout_ms: 50,
        ..UpstreamSettings::default()
    };
    let bed = Bed::with(settings).await;
    let server = serve(Era::Modern, 0).await;
    server.fake.is_starting.store(true, Ordering::SeqCst);
    bed.register_url("web", &server.url());
    assert_eq!(text(&bed.call("web", "hello").await.unwrap()), "hello");
    assert_eq!(bed.upstreams.info(&name("web")).unwrap().era, Era::Modern);
    assert_eq!(server.fake.seen("POST initialize"), 1);
}

#[tokio::test]
async fn a_forgotten_session_is_renewed_once_for_all_calls() {
    let bed = Arc::new(Bed::new().await);
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    bed.call("web", "hello").await.unwrap();
    server.fake.session.fetch_add(10, Ordering::SeqCst);
    let calls: Vec<_> = (0..10).map(|_| background(&bed, "web", "hello")).collect();
    for call in calls {
        assert_eq!(text(&call.await.unwrap().unwrap()), "hello");
    }
    assert_eq!(
        server.fake.seen("POST initialize"),
        2,
        "once at the start, once for ten calls"
    );
}

#[tokio::test]
async fn an_unknown_session_is_replaced_however_the_server_says_so() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    bed.call("web", "hello").await.unwrap();
    let rejections = [
        (400, "Bad Request: No valid session ID provided"),
        (
            400,
            r#"{"jsonrpc":"2.0","error":{"code":-32000,"message":"Bad Request"},"id":null}"#,
        ),
        (
            404,
            r#"{"jsonrpc":"2.0","error":{"code":-32001,"message":"Session not found"},"id":$ID}"#,
        ),
        (401, "Unauthorized: Session not found"),
        (410, ""),
        (
            200,
            r#"{"jsonrpc":"2.0","error":{"code":-32000,"message":"Invalid session"},"id":null}"#,
        ),
        (
            200,
            r#"{"jsonrpc":"2.0","error":{"code":-32001,"message":"Session not found"},"id":$ID}"#,
        ),
    ];
    for (number, rejection) in rejections.into_iter().enumerate() {
        *server.fake.rejection.lock() = rejection;
        server.fake.session.fetch_add(10, Ordering::SeqCst);
        assert_eq!(
            text(&bed.call("web", "hello").await.unwrap()),
            "hello",
            "{rejection:?}"
        );
        assert_eq!(server.fake.seen("POST initialize"), number + 2, "{rejection:?}");
    }
}

#[tokio::test]
async fn a_notification_reaches_a_server_that_has_forgotten_the_session() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    bed.call("web", "hello").await.unwrap();
    server.fake.session.fetch_add(10, Ordering::SeqCst);
    let upstream = bed.upstreams.get(&name("web"), soon()).await.unwrap();
    upstream.notify("notifications/x", None, soon()).await.unwrap();
    assert_eq!(
        server.fake.seen("notifications/x version=2025-11-25 session=s12"),
        1
    );
}

#[tokio::test]
async fn a_call_whose_headers_are_outdated_is_repeated_with_those_of_the_new_list() {
    let bed = Bed::new().await;
    let server = serve(Era::Modern, 0).await;
    bed.register_url("web", &server.url());
    let upstream = bed.upstreams.get(&name("web"), soon()).await.unwrap();
    let call = || {
        let params = raw(json!({"name": "regional", "arguments": {"region": "us-west1"}}));
        upstream.request(method::TOOLS_CALL, params, CallOptions::own(soon()))
    };
    assert_eq!(text(&call().await.unwrap()), "hello");
    *server.fake.mirrored_into.lock() = "Area";
    assert_eq!(text(&call().await.unwrap()), "hello");
    assert_eq!(server.fake.seen("POST tools/call"), 3);
    assert_eq!(server.fake.seen("POST tools/list"), 2);
}

#[tokio::test]
async fn a_request_on_a_modern_stream_ends_its_call_with_an_error() {
    let bed = Bed::new().await;
    let server = serve(Era::Modern, 0).await;
    bed.register_url("web", &server.url());
    let error = bed.call("web", "asking").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamProtocol);
    assert!(error.to_string().contains("elicitation/create"), "{error}");
}

#[tokio::test]
async fn a_stream_brings_progress_and_then_the_answer() {
    let bed = Bed::new().await;
    let server = serve(Era::Modern, 0).await;
    bed.register_url("web", &server.url());
    let upstream = bed.upstreams.get(&name("web"), soon()).await.unwrap();
    assert_eq!((upstream.info().era, upstream.era()), (Era::Modern, Era::Modern));
    let (sender, mut progress) = mpsc::channel(4);
    let options = CallOptions {
        progress: Some(sender),
        ..CallOptions::own(soon())
    };
    let params = raw(json!({"name": "stream", "_meta": {"progressToken": 5}}));
    assert_eq!(
        text(
            &upstream
                .request(method::TOOLS_CALL, params, options)
                .await
                .unwrap()
        ),
        "streamed"
    );
    assert!(
        progress
            .recv()
            .await
            .unwrap()
            .as_str()
            .contains(r#""progressToken":5"#)
    );
    let headers = "tools/call version=2026-07-28 session=- mcp-method=tools/call mcp-name=stream";
    assert_eq!(server.fake.seen(headers), 1, "{:?}", server.fake.seen.lock());
}

#[tokio::test]
async fn the_messages_of_a_batch_are_read() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    assert_eq!(text(&bed.call("web", "batch").await.unwrap()), "streamed");
    let log = bed.upstreams.log(&name("web"));
    assert!(log.iter().any(|line| line.text == "hello"), "{log:?}");
}

#[tokio::test]
async fn a_cancelled_call_closes_the_stream_of_a_modern_server_and_notifies_a_legacy_one() {
    for era in [Era::Modern, Era::Legacy] {
        let bed = Arc::new(Bed::new().await);
        let server = serve(era, 0).await;
        bed.register_url("web", &server.url());
        bed.call("web", "hello").await.unwrap();
        let hanging = background(&bed, "web", "hang");
        let fake = &server.fake;
        testkit::eventually(testkit::PATIENCE, || fake.seen("\"hang\"") == 1)
            .await
            .unwrap();
        let calls = bed.upstreams.calls();
        let call = calls.iter().find(|call| call.name.as_deref() == Some("hang"));
        bed.upstreams.cancel(call.unwrap().id).unwrap();
        let error = hanging.await.unwrap().unwrap_err();
        assert_eq!(error.code(), Code::CallCancelled, "{error}");
        let closed = || fake.dropped.load(Ordering::Relaxed) == 1;
        testkit::eventually(testkit::PATIENCE, closed).await.unwrap();
        let notified = usize::from(era == Era::Legacy);
        testkit::eventually(testkit::PATIENCE, || {
            fake.seen("notifications/cancelled") == notified
        })
        .await
        .unwrap();
    }
}

/// A port that the system does not assign to another socket while the server is down: it assigns ports from 32768.
fn lasting_port() -> u16 {
    loop {
        let port = fastrand::u16(11_000..31_000);
        if std::net::TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

#[tokio::test]
async fn calls_wait_for_a_server_that_is_being_restarted() {
    let bed = Arc::new(Bed::new().await);
    let server = serve(Era::Legacy, lasting_port()).await;
    bed.register_url("web", &server.url());
    bed.call("web", "hello").await.unwrap();
    let in_flight = background(&bed, "web", "late");
    testkit::eventually(testkit::PATIENCE, || server.fake.seen("\"late\"") == 1)
        .await
        .unwrap();
    let port = server.port;
    server.task.abort();
    drop(server);
    let _ = in_flight.await.unwrap();
    let waiting: Vec<_> = (0..5).map(|_| background(&bed, "web", "hello")).collect();
    tokio::time::sleep(Duration::from_millis(600)).await;
    let server = serve(Era::Legacy, port).await;
    for call in waiting {
        assert_eq!(text(&call.await.unwrap().unwrap()), "hello");
    }
    assert_eq!(server.fake.seen("POST initialize"), 1);
}

#[tokio::test]
async fn the_error_for_an_unreachable_server_contains_its_name_and_the_reason() {
    let bed = Bed::new().await;
    bed.register_url("nobody", "http://127.0.0.1:9/mcp");
    let error = bed.call("nobody", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamUnreachable);
    assert!(error.to_string().contains("refused"), "{error}");
}

#[tokio::test]
async fn arguments_are_sent_as_headers_according_to_the_tools_schema() {
    let bed = Bed::new().await;
    let server = serve(Era::Modern, 0).await;
    bed.register_url("web", &server.url());
    let upstream = bed.upstreams.get(&name("web"), soon()).await.unwrap();
    let params = raw(json!({"name": "regional", "arguments": {"region": "us-west1"}}));
    upstream
        .request(method::TOOLS_CALL, params, CallOptions::own(soon()))
        .await
        .unwrap();
    assert_eq!(
        server
            .fake
            .seen("mcp-name=regional auth=Bearer s3cr3t-t0k3n region=us-west1"),
        1
    );
    let tools = upstream.tools(soon()).await.unwrap();
    assert_eq!(
        tools.iter().map(|tool| tool.name.as_str()).collect::<Vec<_>>(),
        ["regional"]
    );
    let log = bed.upstreams.log(&name("web"));
    assert!(
        log.iter()
            .any(|line| line.text.starts_with("tool wrong was left out")),
        "{log:?}"
    );
}

#[tokio::test]
async fn a_stream_that_a_legacy_server_ends_early_is_resumed() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    assert_eq!(text(&bed.call("web", "interrupted").await.unwrap()), "resumed");
    assert_eq!(
        server.fake.seen("POST tools/call"),
        1,
        "the call itself is not repeated"
    );
}

#[tokio::test]
async fn a_broken_stream_is_checked_before_the_requested_pause_ends() {
    let bed = Bed::new().await;
    let server = serve(Era::Legacy, 0).await;
    bed.register_url("web", &server.url());
    // The pause is as long as the timeout of the call.
    assert_eq!(text(&bed.call("web", "broken away").await.unwrap()), "resumed");
    assert_eq!(
        text(&bed.call("web", "broken busy").await.unwrap()),
        "resumed",
        "a server that is still starting is asked again after the pause"
    );
    assert_eq!(server.fake.refused.load(Ordering::SeqCst), 2);
    let error = bed.call("web", "broken forgotten").await.unwrap_err();
    assert!(
        matches!(error, UpstreamError::Died { .. }),
        "a server that has forgotten the session will not answer: {error}"
    );
}

#[tokio::test]
async fn a_redirect_to_another_origin_is_reported_and_not_followed() {
    let moved = || async {
        let to = "https://tools.example.org/mcp?key=1";
        (StatusCode::MOVED_PERMANENTLY, [("location", to)])
    };
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let app = Router::new().route("/mcp", any(moved));
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let bed = Bed::new().await;
    bed.register_url("web", &url);
    let error = bed.call("web", "echo").await.unwrap_err().to_string();
    assert!(
        error.contains("redirect to https://tools.example.org/mcp; "),
        "{error}"
    );
    task.abort();
    bed.shutdown().await;
}

#[tokio::test]
async fn credentials_in_a_servers_response_are_hidden_in_errors() {
    let repeat = |headers: HeaderMap| async move {
        let given = headers["authorization"].to_str().unwrap();
        let token = given.trim_start_matches("Bearer ");
        (
            StatusCode::UNAUTHORIZED,
            format!("unknown token {token} in {given:?}"),
        )
    };
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let app = Router::new().route("/mcp", any(repeat));
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let bed = Bed::new().await;
    bed.register_url("web", &url);
    let error = bed.call("web", "echo").await.unwrap_err().to_string();
    assert!(error.contains("unknown token [secret]"), "{error}");
    assert!(!error.contains("s3cr3t-t0k3n"), "{error}");
    task.abort();
    bed.shutdown().await;
}
