//! The encrypted backup that archives hold since release 0.4.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::Value;
use troupe_tests::Node;

use super::people::{check_call, text};
use super::{servers, texts};

/// Restores the backup of the unpacked archive into a new node, and makes the calls that it must answer.
pub async fn restores(mut node: Node, folder: &Path, expected: &Value) {
    let backup = &expected["backup"];
    let file = folder.join(text(backup, "file"));
    let passphrase = folder.join("passphrase");
    std::fs::write(&passphrase, text(backup, "passphrase")).expect("a file");
    std::fs::set_permissions(&passphrase, Permissions::from_mode(0o600)).expect("a private file");
    let restore = [
        "restore",
        file.to_str().expect("UTF-8"),
        "--replace-everything",
        "--passphrase-file",
        passphrase.to_str().expect("UTF-8"),
    ];
    node.cli(&restore).await.ok();
    node.use_key(text(expected, "admin_key"));
    for (name, stored) in expected["servers"].as_object().expect("servers") {
        let shown = node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
        servers::assert_migrated(name, &shown["operation"], &stored["operation"]);
    }
    let calls = expected["calls"].as_array().expect("a list");
    for what in texts(&backup["holds"]) {
        let call = calls.iter().find(|call| call["what"] == what);
        check_call(&node, expected, call.expect("a call of this name")).await;
    }
}
