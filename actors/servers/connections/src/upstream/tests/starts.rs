//! Starts of processes: installations, timeouts, one process at a time.

use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use troupe_protocol::server::{Audience, Transport};
use troupe_protocol::upstream::{StartStep, UpstreamState};

use super::bed::*;
use crate::upstream::*;
use troupe_runtime::testkit;

/// Installs until the file `$LOG.installed` exists, and cleans up when it is interrupted.
const PACKAGE_TOOL: &str = r#"#!/bin/sh
trap 'echo "cleaned up" >> "$LOG"; exit 1' TERM
echo "installing" >> "$LOG"
echo "installing 170 packages" >&2
while [ ! -e "$LOG.installed" ]; do sleep 0.02; done
trap - TERM
"#;

/// Registers a server that `npx` installs first.
fn register_package(bed: &Bed) {
    let tool = bed.folder.path().join("npx");
    std::fs::write(&tool, format!("{PACKAGE_TOOL}{LEGACY}")).unwrap();
    std::fs::set_permissions(&tool, std::fs::Permissions::from_mode(0o755)).unwrap();
    let Transport::Stdio { env, .. } = bed.script("") else {
        panic!("not a process")
    };
    let transport = Transport::Stdio {
        command: tool.to_string_lossy().into_owned(),
        args: vec!["-y".to_owned(), "package".to_owned()],
        cwd: None,
        env,
    };
    bed.register("package", transport);
}

async fn bed_with_start_timeout(start_timeout_ms: u64) -> Bed {
    Bed::with(UpstreamSettings {
        start_timeout_ms,
        probe_timeout_ms: 10_000,
        ..UpstreamSettings::default()
    })
    .await
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_installation_may_take_longer_than_the_start_timeout() {
    let bed = Arc::new(bed_with_start_timeout(25_000).await);
    register_package(&bed);
    let call = background(&bed, "package", "pid");
    bed.logged("installing").await;
    let state = bed
        .upstreams
        .diagnostics()
        .state(&name("package"), Audience::Others);
    let UpstreamState::Connecting {
        progress: Some(progress),
    } = state
    else {
        panic!("{state:?}")
    };
    assert_eq!(progress.step, StartStep::InstallingPackages);
    // The process waits for the file, so only timers run meanwhile.
    tokio::time::pause();
    tokio::time::sleep(std::time::Duration::from_millis(25_100)).await; // longer than the start timeout
    tokio::time::resume();
    std::fs::write(bed.folder.path().join("log.installed"), "").unwrap();
    call.await.unwrap().unwrap();
    assert_eq!(bed.log().matches("installing").count(), 1);
}

#[tokio::test]
async fn an_interrupted_installation_cleans_up() {
    let bed = Arc::new(Bed::new().await);
    register_package(&bed);
    let call = background(&bed, "package", "pid");
    bed.logged("installing").await;
    bed.disable("package");
    bed.logged("cleaned up").await;
    call.await.unwrap().unwrap_err();
}

#[tokio::test]
async fn a_start_timeout_names_its_setting() {
    let bed = bed_with_start_timeout(1_000).await;
    bed.register_script("silent", "sleep 100");
    let error = bed.call("silent", "pid").await.unwrap_err().to_string();
    assert!(error.contains("not ready within 1000 ms"), "{error}");
    assert!(error.contains("Raise the server's start timeout"), "{error}");
}

/// The running process according to a log, which must never have two at the same time.
fn running_process(log: &str) -> Option<&str> {
    let mut running = None;
    for line in log.lines() {
        if let Some(process) = line.strip_prefix("start ") {
            assert_eq!(running, None, "{log}");
            running = Some(process);
        } else if let Some(process) = line.strip_prefix("end ") {
            assert_eq!(running.take(), Some(process), "{log}");
        }
    }
    running
}

/// A change of environment variables changes secrets and the entry at the same time, which may cause two restarts.
#[tokio::test]
async fn a_changed_server_never_runs_twice() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let first = text(&bed.call("shell", "pid").await.unwrap());
    bed.set_token("an0ther-t0k3n");
    bed.register_script("shell", &format!("{LEGACY}\n# changed"));
    let restarted = async {
        loop {
            let process = text(&bed.call("shell", "pid").await.unwrap());
            if process != first && running_process(&bed.log()) == Some(process.as_str()) {
                return;
            }
        }
    };
    tokio::time::timeout(testkit::PATIENCE, restarted).await.unwrap();
}
