//! A process that Troupe has suspended is neither hung nor unhealthy.

use std::sync::Arc;
use std::time::Duration;

use troupe_runtime::{Deadline, testkit};

use super::bed::*;
use crate::health::ProbeTransport;
use crate::upstream::UpstreamSettings;
use crate::upstream::transport::connection::Connection;

const HANG_TIMEOUT: Duration = Duration::from_secs(1);
const MOMENT: Duration = Duration::from_millis(100);

async fn started() -> (Bed, Arc<Connection>) {
    let bed = Bed::with(UpstreamSettings {
        probe_timeout_ms: 10_000,
        hang_timeout_ms: Some(HANG_TIMEOUT.as_millis() as u64),
        ..UpstreamSettings::default()
    })
    .await;
    bed.register_script("shell", LEGACY);
    bed.call("shell", "pid").await.unwrap();
    let pooled_server = bed.upstreams.pooled_server(&name("shell")).unwrap();
    let connection = pooled_server.connection().unwrap();
    (bed, connection)
}

#[tokio::test]
async fn a_suspended_process_is_not_restarted() {
    let (bed, connection) = started().await;
    assert!(connection.suspend(true));
    let abandoned = bed.call_until("shell", "pid", Deadline::within(MOMENT)).await;
    assert!(abandoned.is_err());
    tokio::time::sleep(2 * HANG_TIMEOUT).await;
    assert!(connection.suspend(false), "the process has ended");
    bed.call("shell", "pid").await.unwrap();
    assert_eq!(bed.log().matches("start ").count(), 1);
}

#[tokio::test]
async fn a_hung_process_is_restarted_although_it_is_often_suspended() {
    let (bed, connection) = started().await;
    let abandoned = bed.call_until("shell", "wait", Deadline::within(MOMENT)).await;
    assert!(abandoned.is_err());
    let suspending = async {
        while connection.suspend(true) {
            tokio::time::sleep(MOMENT / 2).await;
            connection.suspend(false);
            tokio::time::sleep(MOMENT).await;
        }
    };
    tokio::time::timeout(testkit::PATIENCE, suspending).await.unwrap();
    let reason = connection.connection_context.reason().to_string();
    assert!(reason.contains("has answered no request"), "{reason}");
}

#[tokio::test]
async fn a_suspended_process_fails_no_health_check() {
    let (bed, connection) = started().await;
    let server = name("shell");
    assert!(connection.suspend(true));
    let probed = bed.upstreams.probe(&server, Deadline::within(HANG_TIMEOUT)).await;
    assert!(connection.suspend(false));
    let answer = probed.unwrap();
    assert!(answer.is_busy && answer.rejection.is_none(), "{answer:?}");

    let answer = bed.upstreams.probe(&server, soon()).await.unwrap();
    assert_eq!(answer.tool_names, Some(vec!["pid".to_owned()]));
}

#[tokio::test]
async fn a_process_resumes_although_its_server_has_moved_meanwhile() {
    let (_bed, connection) = started().await;
    assert!(connection.suspend(true));
    connection.connection_context.closing();
    connection.connection_context.lost("the server is moving");
    assert!(connection.suspend(false));
}
