//! Backups: written by hand and by schedule, restored into another cluster, and the recovery of the last node.

mod defaults;

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use troupe_secrets::vault::BackupKey;
use troupe_tests::api::Answer;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, Cluster, Node, NodeOptions, eventually};

/// Held by tests with several nodes: one cluster at a time is enough for the machine.
static ALONE: Mutex<()> = Mutex::const_new(());
const TOKEN: &str = "a-token-that-must-survive";
const HANDBOOK: &str = "The harbour master keeps the spare anchor in the red shed.";

/// Registers a server whose process writes the secret `token` into a file.
async fn plant(node: &Node, file: &Path) {
    let value = json!({ "value": TOKEN });
    node.api.put("/api/v1/secrets/token", &value).await.ok();
    use_token(node, file).await;
}

async fn use_token(node: &Node, file: &Path) {
    let script = format!("printf %s \"$TOKEN\" > {}; exec sleep 600", file.display());
    let server = json!({
        "name": "keeper", "command": "sh", "args": ["-c", script], "env": { "TOKEN": "${secret:token}" },
    });
    node.api.post("/api/v1/servers", &server).await.ok();
    wait_used(file).await;
}

/// Waits until a server was started with the secret.
async fn wait_used(file: &Path) {
    eventually("a server started with the secret", SETTLED_WITHIN, async || {
        let used = std::fs::read_to_string(file).ok()?;
        (used == TOKEN).then_some(())
    })
    .await;
    std::fs::remove_file(file).expect("the file is there");
}

fn utf8(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

async fn add_document(api: &Api) -> String {
    let request = api.request(Method::POST, "/api/v1/documents?name=handbook.txt");
    let added = Answer::of(request.body(HANDBOOK)).await.json();
    let id = added["id"].as_str().expect("an id").to_owned();
    wait_document(api, &id, "ready").await;
    id
}

async fn wait_document(api: &Api, id: &str, status: &str) -> Value {
    let what = format!("the document {status}");
    eventually(&what, Duration::from_secs(120), async || {
        let answer = api.get(&format!("/api/v1/documents/{id}")).await;
        let document = answer.json();
        (document["status"] == status).then_some(document)
    })
    .await
}

async fn key_names(api: &Api) -> Vec<String> {
    let keys = api.get("/api/v1/keys").await.ok();
    let keys = keys["items"]
        .as_array()
        .or(keys.as_array())
        .expect("a list of keys");
    let mut names: Vec<String> = keys
        .iter()
        .filter_map(|key| Some(key["name"].as_str()?.to_owned()))
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn a_backup_restores_documents_and_secrets_into_another_cluster() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let used = folder.path().join("used");
    let backup = folder.path().join("cluster.backup");
    let second = folder.path().join("second.backup");
    let backup = utf8(&backup);
    let second = utf8(&second);
    let mut old = Node::start().await;
    plant(&old, &used).await;
    let document = add_document(&old.api).await;
    let printed = old.cli_with_passphrase(&["backup", backup]).await;
    assert!(printed.stderr.contains("1 secret, 1 document"), "{printed:?}");
    assert!(printed.ok().contains(" bytes to "));
    let verified = old.cli(&["backup", "verify", backup, "--json"]).await.json();
    assert_eq!(
        (
            &verified["contents"]["documents"],
            &verified["contents"]["documents_without_files"]
        ),
        (&json!(1), &json!(0)),
        "{verified:#}"
    );
    let misnamed = folder.path().join("verify");
    let printed = tokio::process::Command::new(troupe_tests::binary::path())
        .args([
            "backup",
            "verify",
            "--passphrase-file",
            &old.passphrase_file(),
            "--data",
        ])
        .arg(old.data())
        .current_dir(folder.path())
        .output()
        .await
        .expect("troupe runs");
    let said = String::from_utf8_lossy(&printed.stderr);
    assert!(
        said.contains("troupe backup verify FILE") && misnamed.exists(),
        "{said}"
    );
    let identity = old.data().join("cluster").join("identity.json");
    let old_key = old.key.clone();
    old.kill().await;

    let new = Cluster::start(2).await;
    let secret = json!({ "value": "a-token-of-the-new-cluster" });
    new.nodes[0].api.put("/api/v1/secrets/token", &secret).await.ok();
    let restore = ["restore", backup, "--replace-everything"];
    let without_secrets = [&restore[..], &["--without-secrets"]].concat();
    let said = new.nodes[0].cli_with_passphrase(&without_secrets).await.ok();
    assert!(said.contains("troupe secret set token"), "{said}");
    assert!(said.contains("troupe key revoke \"admin-restored\""), "{said}");
    let names = key_names(&new.nodes[1].api).await;
    assert_eq!(names, ["admin", "admin-restored", "admin@node-1"]);
    // The restored server must not get the secret of the same name that this cluster had.
    eventually("a server without its secret", SETTLED_WITHIN, async || {
        let servers = new.nodes[0].api.get("/api/v1/servers").await.ok();
        let says = servers.to_string().contains("troupe secret set token");
        says.then_some(())
    })
    .await;
    assert!(!used.exists(), "the server was started with a secret");
    let secrets = new.nodes[1].api.get("/api/v1/secrets").await.ok();
    assert!(!secrets.to_string().contains("token"), "{secrets:#}");
    let wrong = new.nodes[0].data().join("cluster").join("identity.json");
    let refused = new.nodes[0]
        .cli(&[&restore[..], &["--key-file", utf8(&wrong)]].concat())
        .await
        .failed();
    assert!(refused.contains("missing or wrong"), "{refused}");
    let said = new.nodes[0]
        .cli(&[&restore[..], &["--key-file", utf8(&identity)]].concat())
        .await
        .ok();
    assert!(!said.contains("secret"), "{said}");

    wait_used(&used).await;
    for node in &new.nodes {
        // Documents belong to the key with which they were added, and that key still works.
        let api = node.api.with_key(Some(&old_key));
        wait_document(&api, &document, "ready").await;
        let found = api.get("/api/v1/documents/search?q=spare+anchor").await.ok();
        assert!(found.to_string().contains("red shed"), "{found:#}");
    }
    let names = key_names(&new.nodes[1].api).await;
    let mut unique = names.clone();
    unique.dedup();
    assert_eq!(names, unique);
    let old_api = new.nodes[0].api.with_key(Some(&old_key));
    assert_eq!(
        old_api.get("/api/v1/me").await.status,
        200,
        "the old key still works"
    );

    // Back into the old cluster, which has no node of the name `node-1`.
    new.nodes[0].back_up(second).await;
    old.start_again().await;
    let said = old
        .cli_with_passphrase(&["restore", second, "--replace-everything"])
        .await
        .ok();
    assert!(said.contains("troupe key revoke \"admin@node-1\""), "{said}");
    old.cli(&["key", "revoke", "admin@node-1"]).await.ok();
    old.cli(&["key", "revoke", "admin-restored"]).await.ok();
}

#[tokio::test]
async fn a_document_without_its_file_fails_with_a_reason() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let backup = folder.path().join("small.backup");
    let backup = backup.to_str().expect("UTF-8");
    let passphrase = folder.path().join("passphrase");
    private_file(&passphrase, "correct horse battery");
    let passphrase = ["--passphrase-file", passphrase.to_str().expect("UTF-8")];
    let old = Node::start().await;
    old.api
        .put("/api/v1/secrets/token", &json!({ "value": TOKEN }))
        .await
        .ok();
    let document = add_document(&old.api).await;
    let arguments = [&["backup", backup, "--without-documents"], &passphrase[..]].concat();
    let printed = old.cli(&arguments).await;
    assert!(
        printed
            .stderr
            .contains("the files of 1 document are not in this backup"),
        "{printed:?}"
    );
    let new = Node::start().await;
    let arguments = [&["restore", backup, "--replace-everything"], &passphrase[..]].concat();
    let said = new.cli(&arguments).await.ok();
    assert!(said.contains("1 of 1 document cannot be read"), "{said}");
    assert!(!said.contains("troupe secret set"), "{said}");
    let api = new.api.with_key(Some(&old.key));
    let failed = wait_document(&api, &document, "failed").await;
    assert!(
        failed["problem"]["detail"].to_string().contains("backup"),
        "{failed:#}"
    );
    // In its own cluster, the file is still there.
    old.cli(&["restore", backup, "--replace-everything"]).await.ok();
    wait_document(&old.api, &document, "ready").await;
}

fn decrypted(file: &str) -> String {
    let key = BackupKey::Passphrase(Node::BACKUP_PASSPHRASE.into());
    let file = std::fs::File::open(file).expect("a file");
    let mut backup = troupe_backup::open(file, &[key]).expect("a backup");
    let mut bytes = Vec::new();
    backup.read_to_end(&mut bytes).expect("its contents");
    String::from_utf8_lossy(&bytes).into_owned()
}

fn holds(file: &str, word: &str) -> bool {
    String::from_utf8_lossy(&std::fs::read(file).expect("a file")).contains(word)
}

#[tokio::test]
async fn a_backup_with_a_passphrase_shows_nothing_and_restores_into_another_cluster() {
    const WORD: &str = "quillwort";
    let folder = tempfile::tempdir().expect("a temporary folder");
    let paths = ["encrypted", "damaged", "right", "wrong"].map(|name| folder.path().join(name));
    let [backup, damaged, right, wrong] = paths.each_ref().map(|path| utf8(path));
    private_file(Path::new(right), "correct horse battery");
    private_file(Path::new(wrong), "another horse battery");
    let old = Node::start().await;
    old.api
        .put("/api/v1/secrets/token", &json!({ "value": TOKEN }))
        .await
        .ok();
    let document = add_document(&old.api).await;
    let chat = old.api.post("/api/v1/conversations", &json!({})).await.ok();
    let chat = format!("/api/v1/conversations/{}", chat["id"].as_str().expect("an id"));
    old.api
        .post(&format!("{chat}/messages"), &json!({ "text": WORD }))
        .await
        .ok();
    eventually("the chat in a backup", SETTLED_WITHIN, async || {
        old.back_up(backup).await;
        decrypted(backup).contains(WORD).then_some(())
    })
    .await;
    let written = old
        .cli(&["backup", backup, "--passphrase-file", right, "--json"])
        .await
        .json();
    assert_eq!(written["contents"]["documents"], 1, "{written:#}");
    let clear = decrypted(backup);
    for word in [WORD, "red shed", "handbook.txt"] {
        assert!(clear.contains(word) && !holds(backup, word), "{word}");
    }

    let refused = old.cli(&["backup", right, "--passphrase-file", right]).await;
    assert!(refused.stderr.contains("choose another path"), "{refused:?}");

    let said = old.cli(&["backup", "verify", backup]).await.ok();
    assert!(
        said.contains("undamaged") && said.contains("not checked"),
        "{said}"
    );
    let verified = old
        .cli(&["backup", "verify", backup, "--passphrase-file", right, "--json"])
        .await
        .json();
    assert_eq!(verified["contents"]["documents"], 1, "{verified:#}");
    let label = old.cli(&["backup", "verify", backup, "--json"]).await.json();
    for field in ["node", "cluster", "contents"] {
        assert_eq!(label[field], verified[field], "{field}");
    }
    let mut bytes = std::fs::read(backup).expect("the backup");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(damaged, bytes).expect("a file");
    let said = old.cli(&["backup", "verify", damaged]).await.failed();
    assert!(said.contains("the file is damaged"), "{said}");

    let new = Node::start().await;
    let restore = |file, passphrase| {
        [
            "restore",
            file,
            "--replace-everything",
            "--passphrase-file",
            passphrase,
        ]
    };
    let said = new.cli(&restore(damaged, right)).await.failed();
    assert!(said.contains("the file is damaged"), "{said}");
    let said = new.cli(&restore(backup, wrong)).await.failed();
    assert!(said.contains("missing or wrong"), "{said}");
    let said = new
        .cli(&["restore", backup, "--replace-everything"])
        .await
        .failed();
    assert!(said.contains("missing or wrong"), "{said}");
    let identity = old.data().join("cluster").join("identity.json");
    let with_key = [
        "restore",
        backup,
        "--replace-everything",
        "--key-file",
        utf8(&identity),
        "--json",
    ];
    let restored = new.cli(&with_key).await.json();
    assert_eq!(restored["with_secrets"], true, "{restored:#}");
    let said = new.cli(&restore(backup, right)).await.ok();
    assert!(!said.contains("troupe secret set"), "{said}");
    let api = new.api.with_key(Some(&old.key));
    wait_document(&api, &document, "ready").await;
    eventually("the restored chat", SETTLED_WITHIN, async || {
        api.try_get(&chat).await?.to_string().contains(WORD).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_node_encrypts_its_scheduled_backups_and_restores_them_without_a_passphrase() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let passphrase = folder.path().join("passphrase");
    private_file(&passphrase, "correct horse battery");
    let node = NodeOptions::default()
        .environment("TROUPE_BACKUP_FOLDER", utf8(folder.path()))
        .environment("TROUPE_BACKUP_PASSPHRASE_FILE", utf8(&passphrase))
        .start()
        .await;
    let backup = eventually("a backup", SETTLED_WITHIN, async || {
        let mut files = std::fs::read_dir(folder.path()).ok()?.flatten();
        let file = files.find(|file| file.file_name().to_string_lossy().starts_with("troupe-"))?;
        Some(file.path())
    })
    .await;
    let verified = node
        .cli(&["backup", "verify", utf8(&backup), "--json"])
        .await
        .json();
    assert_eq!(verified["encrypted"], true, "{verified:#}");
    assert_eq!(verified["contents_checked"], false, "{verified:#}");
    node.cli(&["restore", utf8(&backup), "--replace-everything"])
        .await
        .ok();
}

#[tokio::test]
async fn a_backup_whose_passphrase_seals_only_the_key_still_restores() {
    let backup = concat!(env!("CARGO_MANIFEST_DIR"), "/data_folders/sealed-key.backup");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let passphrase = folder.path().join("passphrase");
    private_file(&passphrase, "correct horse battery");
    let node = Node::start().await;
    let verified = node.cli(&["backup", "verify", backup, "--json"]).await.json();
    assert_eq!(verified["encrypted"], false, "{verified:#}");
    assert_eq!(verified["opens_with_passphrase"], true, "{verified:#}");
    let restore = ["restore", backup, "--replace-everything", "--json"];
    let refused = node.cli(&restore[..3]).await.failed();
    assert!(refused.contains("--without-secrets"), "{refused}");
    let identity = node.data().join("cluster").join("identity.json");
    let wrong_key = [&restore[..3], &["--key-file", utf8(&identity)]].concat();
    let refused = node.cli(&wrong_key).await.failed();
    assert!(refused.contains("does not decrypt the secrets"), "{refused}");
    let restored = node
        .cli(&[&restore[..], &["--without-secrets"]].concat())
        .await
        .json();
    assert_eq!(restored["secrets_to_set"], json!(["token"]), "{restored:#}");
    let restore = [&restore[..], &["--passphrase-file", utf8(&passphrase)]].concat();
    let restored = node.cli(&restore).await.json();
    assert_eq!(restored["with_secrets"], true, "{restored:#}");
    use_token(&node, &folder.path().join("used")).await;
}

fn private_file(path: &Path, content: &str) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::write(path, content).expect("a file");
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).expect("a private file");
}

const LAST_BACKUP: &str = "troupe_backup_last_success_timestamp_seconds";

#[tokio::test]
async fn scheduled_backups_are_verified_and_the_oldest_removed() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let target = folder.path().join("backups");
    let node = NodeOptions::default()
        .environment("TROUPE_BACKUP_FOLDER", target.to_str().expect("UTF-8"))
        .environment("TROUPE_BACKUP_INTERVAL_MS", "1000")
        .environment("TROUPE_BACKUP_FILES_MAX", "2")
        .start()
        .await;
    eventually(
        "a warning that the folder is missing",
        SETTLED_WITHIN,
        async || {
            let status = node.api.get("/api/v1/status").await.ok();
            let warnings = status["warnings"].as_array()?.iter();
            warnings
                .filter(|warning| warning["code"] == "backup_failed")
                .find(|warning| warning["text"].to_string().contains("does not exist"))
                .map(drop)
        },
    )
    .await;
    assert_eq!(node.metric("troupe_backup_failed").await, Some(1.0));
    assert_eq!(node.metric(LAST_BACKUP).await, Some(0.0));
    std::fs::create_dir(&target).expect("a folder");
    let files = || {
        let files = std::fs::read_dir(&target).expect("the folder").flatten();
        let mut names: Vec<String> = files
            .map(|file| file.file_name().to_string_lossy().into_owned())
            .filter(|name| name.starts_with("troupe-"))
            .collect();
        names.sort();
        names
    };
    let first = eventually("a backup", SETTLED_WITHIN, async || files().first().cloned()).await;
    eventually("the first backup gone", SETTLED_WITHIN, async || {
        (!files().contains(&first)).then_some(())
    })
    .await;
    assert!(files().len() <= 3, "{:?}", files());
    let status = node.api.get("/api/v1/status").await.ok();
    assert!(!status.to_string().contains("backup_failed"), "{status:#}");
    assert_eq!(node.metric("troupe_backup_failed").await, Some(0.0));
}

#[tokio::test]
async fn the_time_of_the_last_backup_outlasts_a_restart() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let options =
        NodeOptions::default().environment("TROUPE_BACKUP_FOLDER", folder.path().to_str().expect("UTF-8"));
    let mut node = options.start().await;
    let last_backup = async |node: &Node| {
        let known = async || node.metric(LAST_BACKUP).await.filter(|seconds| *seconds > 0.0);
        eventually("the time of a backup", SETTLED_WITHIN, known).await
    };
    let written = last_backup(&node).await;
    node.kill().await;
    node.start_again().await;
    // The name of the file has the time at which the backup began.
    assert!(last_backup(&node).await <= written);
    assert_eq!(std::fs::read_dir(folder.path()).expect("the folder").count(), 1);
}

#[tokio::test]
async fn the_last_node_recovers_from_a_lost_majority() {
    let _alone = ALONE.lock().await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let used = folder.path().join("used");
    let mut cluster = Cluster::start(3).await;
    plant(&cluster.nodes[2], &used).await;
    cluster.kill(0).await;
    cluster.kill(1).await;
    let recover = ["node", "recover", "--forget-other-nodes"];
    let running = cluster.nodes[2].cli(&recover).await.failed();
    assert!(running.contains("stop the node first"), "{running}");
    cluster.kill(2).await;
    let unconfirmed = cluster.nodes[2].cli(&recover[..2]).await.failed();
    assert!(
        unconfirmed.contains("permanently removes node-0, node-1 from the cluster"),
        "{unconfirmed}"
    );
    cluster.nodes[2].cli(&recover).await.ok();

    cluster.nodes[2].start_again().await;
    cluster.wait_writable(2, "after").await;
    wait_used(&used).await;
    let status = cluster.status(2).await;
    assert_eq!(status["members"].as_array().map(Vec::len), Some(1), "{status:#}");
    let names = key_names(&cluster.nodes[2].api).await;
    assert_eq!(names, ["admin", "admin@node-2"]);
    let audit = cluster.nodes[2].api.get("/api/v1/audit").await.ok();
    assert!(audit.to_string().contains("cluster.recover"), "{audit:#}");

    let said = cluster.nodes[1].start_refused(SETTLED_WITHIN).await;
    assert!(said.contains("removed"), "{said}");
    cluster.nodes[1].wipe();
    let string = cluster.invite(2).await;
    cluster.nodes[1].join_at_start(&string);
    cluster.nodes[1].start_again().await;
    cluster.wait_settled().await;
}
