//! MCP bundles: downloaded, verified, and started with their settings.

use std::io::{Cursor, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::response::Redirect;
use axum::routing::get;
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::net::TcpListener;
use troupe_packages::installations::Installations;
use troupe_protocol::server::Transport;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::bed::*;
use crate::upstream::*;

fn bundle() -> Vec<u8> {
    let manifest = json!({
        "manifest_version": "0.3", "name": "shell", "version": "1.0.0",
        "server": {"type": "binary", "entry_point": "server.sh", "mcp_config": {
            "command": "sh", "args": ["${__dirname}/server.sh"], "env": {"TOKEN": "${user_config.access}"}}},
        "user_config": {"access": {"type": "string", "title": "Access token", "required": true}}});
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in [
        ("manifest.json", manifest.to_string().as_str()),
        ("server.sh", LEGACY),
    ] {
        archive.start_file(name, SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[tokio::test]
async fn a_bundle_is_downloaded_once_and_started_with_its_settings() {
    let data = tempfile::tempdir().unwrap();
    let bed = Bed::with(UpstreamSettings {
        probe_timeout_ms: 10_000,
        installations: Arc::new(Installations::new(data.path())),
        ..UpstreamSettings::default()
    })
    .await;
    let bundle = bundle();
    let hash = hex::encode(Sha256::digest(&bundle));
    let downloads = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&downloads);
    let download = move || {
        counted.fetch_add(1, Ordering::SeqCst);
        std::future::ready(bundle.clone())
    };
    let app = Router::new()
        .route("/latest", get(|| async { Redirect::temporary("/x.mcpb") }))
        .route("/x.mcpb", get(download));
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let url = format!("http://{}/latest", listener.local_addr().unwrap());
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });

    let register = |server: &str, hash: &str, without: &str| {
        let Transport::Stdio { mut env, .. } = bed.script("") else {
            panic!("not a process")
        };
        env.remove(without);
        let transport = Transport::Stdio {
            command: "mcpb".to_owned(),
            args: vec![url.clone(), format!("--sha256={hash}")],
            cwd: None,
            env,
        };
        bed.register(server, transport);
    };
    register("shell", &hash, "");
    assert_eq!(text(&bed.call("shell", "token").await.unwrap()), "s3cr3t-t0k3n");
    register("bare", &hash, "TOKEN");
    let error = bed.call("bare", "token").await.unwrap_err().to_string();
    let expected = "ACCESS (Access token). Set each value with `troupe server set bare --env";
    assert!(error.contains(expected), "{error}");
    assert_eq!(downloads.load(Ordering::SeqCst), 1);

    register("changed", &"0".repeat(64), "");
    for _ in 0..2 {
        let error = bed.call("changed", "token").await.unwrap_err().to_string();
        assert!(error.contains(&hash), "{error}");
    }
    assert_eq!(downloads.load(Ordering::SeqCst), 2);
    task.abort();
    bed.shutdown().await;
}
