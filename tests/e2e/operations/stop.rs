//! `troupe stop`

use std::fs::{self, File};
use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::Command;
use troupe_testbed::node::clean_command;
use troupe_tests::cli::Printed;
use troupe_tests::{Node, NodeOptions, binary, cli};

const ENDED_WITHIN: Duration = Duration::from_secs(120);

#[track_caller]
fn assert_refused(printed: Printed, code: i32, reason: &str) {
    assert!(
        printed.code == Some(code) && printed.stderr.contains(reason),
        "{printed:?}"
    );
}

#[tokio::test]
async fn the_folder_is_free_when_the_command_returns() {
    let mut node = Node::start().await;
    assert_refused(
        node.cli(&["stop", "--node", &node.url("")]).await,
        2,
        "machine of the node",
    );
    assert_eq!(node.cli(&["stop", "--json"]).await.json()["pid"], node.pid());
    File::open(node.data().join("lock")).unwrap().try_lock().unwrap();
    assert!(!troupe_testbed::process::is_running(node.pid()));
    assert_eq!(node.wait_exit(ENDED_WITHIN).await, Some(0));
    assert_refused(node.cli(&["stop"]).await, 3, "no running node");

    // The settings name the folder, as for `troupe up`.
    node.start_again().await;
    fs::write(
        node.scratch().join("cluster.toml"),
        format!("[node]\ndata = {:?}\n", node.data()),
    )
    .unwrap();
    let mut stop = clean_command(binary::path());
    stop.arg("stop")
        .current_dir(node.scratch())
        .env("XDG_DATA_HOME", node.scratch());
    let stopped = stop.output().await.unwrap();
    assert!(stopped.status.success(), "{stopped:?}");
    assert_eq!(node.wait_exit(ENDED_WITHIN).await, Some(0));
}

#[tokio::test]
async fn a_running_request_finishes_although_the_command_is_repeated() {
    let patient = NodeOptions::default().environment("TROUPE_NODE_SHUTDOWN_TIMEOUT_MS", "600000");
    let mut node = patient.start().await;
    // The request runs from the interim response until its body arrives.
    let mut request = BufReader::new(TcpStream::connect(node.listen).await.unwrap());
    let head = format!(
        "POST /api/v1/servers/troupe/tools/current_time/call HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
         Content-Type: application/json\r\nContent-Length: 16\r\nExpect: 100-continue\r\nConnection: close\r\n\r\n",
        node.listen, node.key
    );
    request.write_all(head.as_bytes()).await.unwrap();
    let mut response = String::new();
    request.read_line(&mut response).await.unwrap();
    assert!(response.contains("100 Continue"), "{response}");

    assert_refused(node.cli(&["stop", "--timeout", "0"]).await, 1, "still stopping");
    assert_refused(node.cli(&["stop", "--timeout", "0"]).await, 1, "already stopping");
    request.write_all(br#"{"arguments":{}}"#).await.unwrap();
    request.read_to_string(&mut response).await.unwrap();
    assert!(response.contains("200 OK"), "{response}");
    assert_eq!(node.wait_exit(ENDED_WITHIN).await, Some(0));
}

#[tokio::test]
async fn a_process_with_the_id_of_a_node_gets_no_signal() {
    let folder = tempfile::tempdir().unwrap();
    let mut unrelated = Command::new("sleep")
        .arg("600")
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let pid = unrelated.id().unwrap();
    let lock = folder.path().join("lock");
    fs::write(&lock, pid.to_string()).unwrap();
    fs::write(
        folder.path().join("node.json"),
        json!({ "url": "", "pid": pid }).to_string(),
    )
    .unwrap();
    // A killed node leaves both files behind.
    assert_refused(cli::run(folder.path(), &["stop"]).await, 3, "no running node");

    let held = File::open(&lock).unwrap();
    held.lock().unwrap();
    if cfg!(target_os = "linux") {
        // A node in a container holds the lock under an ID of its own.
        assert_refused(cli::run(folder.path(), &["stop"]).await, 1, "in a container");
    }
    // Other commands, such as `troupe node recover`, hold the lock, too.
    fs::write(&lock, std::process::id().to_string()).unwrap();
    assert_refused(cli::run(folder.path(), &["stop"]).await, 1, "another command");
    assert_eq!(unrelated.try_wait().unwrap(), None);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_service_is_left_to_systemd() {
    let as_systemd = ["sh", "-c", r#"SYSTEMD_EXEC_PID=$$ exec "$@""#, "sh"];
    let node = NodeOptions::default()
        .runner(as_systemd.map(str::to_owned).into())
        .start()
        .await;
    assert_refused(node.cli(&["stop"]).await, 1, "systemctl");
    node.api.get("/api/v1/status").await.ok();
}
