//! A command without a sandbox gives its callers none of the node's secrets.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;
use troupe_tests::{Api, Node, NodeOptions, eventually, parts};

use super::{PATIENCE, assert_has, printed, reaching, run};

/// In every secret but the node's own keys.
const SECRET: &str = "secret-5f1c9a7e";

/// Runs a program as an ordinary user who may create namespaces.
pub(super) fn with_namespaces() -> Vec<String> {
    ["unshare", "--map-user=1000", "--map-group=1000"]
        .map(str::to_owned)
        .into()
}

/// Runs a program where neither a user namespace nor a mount namespace can be made.
pub(super) fn with_landlock_alone() -> Vec<String> {
    let script =
        r#"for kind in user mnt; do echo 0 > /proc/sys/user/max_${kind}_namespaces; done && exec "$0" "$@""#;
    ["unshare", "--map-root-user", "sh", "-c", script]
        .map(str::to_owned)
        .into()
}

/// Adds a user who may call this server, and returns the API with her key.
pub(super) async fn share(node: &Node, server: &str) -> Api {
    printed(node, "user add ada").await;
    printed(node, &format!("access allow user:ada {server}")).await;
    let new = json!({ "name": "laptop", "role": "user", "user": "ada" });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    node.api.with_key(key["key"].as_str())
}

/// The text of a tool's result, or of its error.
async fn call(caller: &Api, server: &str, tool: &str, arguments: Value) -> Result<String, String> {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let answer = caller
        .post(&path, &json!({ "arguments": arguments }))
        .await
        .json();
    match answer["result"]["content"][0]["text"].as_str() {
        Some(text) if answer["result"]["isError"] != true => Ok(text.to_owned()),
        _ => Err(answer.to_string()),
    }
}

async fn read(caller: &Api, path: impl AsRef<Path>) -> Result<String, String> {
    call(
        caller,
        "files",
        "read_text_file",
        json!({ "path": path.as_ref() }),
    )
    .await
}

async fn write(caller: &Api, path: impl AsRef<Path>) -> Result<String, String> {
    call(
        caller,
        "files",
        "write_file",
        json!({ "path": path.as_ref(), "content": "written" }),
    )
    .await
}

/// As an editor or an agent of a vault does: with a new file.
fn save_secret(path: &Path) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    let new = path.with_extension("new");
    fs::write(&new, SECRET).unwrap();
    fs::set_permissions(&new, fs::Permissions::from_mode(0o600)).unwrap();
    fs::rename(new, path).unwrap();
}

/// A node with the real filesystem server on all files of its machine.
struct Machine {
    node: Node,
    home: PathBuf,
    passphrase: PathBuf,
    _folder: TempDir,
}

impl Machine {
    /// `data` is relative to the home folder.
    async fn start(runner: Vec<String>, data: &str) -> Option<Self> {
        Self::with_folders(runner, data, &[]).await
    }

    /// The home has these folders before the node starts.
    async fn with_folders(runner: Vec<String>, data: &str, folders: &[&str]) -> Option<Self> {
        parts::sandbox()?;
        let command = parts::filesystem(Path::new("/"))?;
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let home = root.join("home");
        let data: PathBuf = home.join(data).components().collect();
        let passphrase = root.join("etc/passphrase");
        save_secret(&passphrase);
        fs::create_dir_all(home.join("notes")).unwrap();
        for name in folders {
            fs::create_dir_all(home.join(name)).unwrap();
        }
        fs::write(home.join("notes/hours.txt"), "Open on Mondays.").unwrap();
        symlink(&data, root.join("link")).unwrap();
        let in_home = ["sh", "-c", r#"cd && exec "$0" "$@""#].map(str::to_owned);
        let node = NodeOptions::default()
            .real_access_default()
            .runner([runner, in_home.into()].concat())
            .data(data)
            .environment("HOME", home.to_str().unwrap())
            .environment("XDG_CONFIG_HOME", "")
            .environment("TROUPE_VAULT_PASSPHRASE_FILE", passphrase.to_str().unwrap())
            .environment("COMPANY_TOKEN", SECRET)
            .start()
            .await;
        node.add_server("files", &command).await;
        let token = format!("TOKEN={SECRET}");
        node.add_server_with("other", &["--env", &token], &reaching())
            .await;
        Some(Self {
            node,
            home,
            passphrase,
            _folder: folder,
        })
    }

    /// The files with the variables of the node, and of the other server's processes.
    fn variables(&self) -> Vec<PathBuf> {
        let processes = fs::read_dir(self.node.data().join("processes")).unwrap();
        let records = processes.flat_map(|run| fs::read_dir(run.unwrap().path()).unwrap());
        let ids = records.map(|record| record.unwrap().file_name());
        let ids = ids.chain([self.node.pid().to_string().into()]);
        let files = ids.map(|id| Path::new("/proc").join(id).join("environ"));
        let has_secret = |file: &PathBuf| fs::read_to_string(file).is_ok_and(|text| text.contains(SECRET));
        let files: Vec<PathBuf> = files.filter(has_secret).collect();
        assert_eq!(files.len(), 2, "{files:?}");
        files
    }

    async fn assert_hides_secrets(&self, caller: &Api) {
        // The first login may come after the server's start.
        let login = self.home.join(".config/troupe/login.json");
        save_secret(&login);
        let data = self.node.data();
        let key = data.join("admin.key");
        let through_node = format!("/proc/{}/root{}", self.node.pid(), key.display());
        let files = [
            login,
            key.clone(),
            through_node.into(),
            self.home.with_file_name("link").join("admin.key"),
            self.passphrase.clone(),
        ];
        for path in files.into_iter().chain(self.variables()) {
            assert!(fs::read(&path).is_ok_and(|bytes| !bytes.is_empty()), "{path:?}");
            let answer = read(caller, &path).await;
            assert!(answer.is_err(), "{path:?}: {answer:?}");
        }
        assert!(write(caller, &key).await.is_err());
        assert!(write(caller, data.join("planted")).await.is_err());
        // The next process would not find the secrets at their paths.
        for folder in [data.parent().unwrap(), self.passphrase.parent().unwrap()] {
            let arguments = json!({ "source": folder, "destination": folder.with_file_name("moved") });
            let answer = call(caller, "files", "move_file", arguments).await;
            assert!(answer.is_err(), "{folder:?}: {answer:?}");
        }
        let notes = self.home.join("notes");
        assert_eq!(
            read(caller, notes.join("hours.txt")).await.unwrap(),
            "Open on Mondays."
        );
        write(caller, notes.join("new.txt")).await.unwrap();
        assert_eq!(fs::read_to_string(notes.join("new.txt")).unwrap(), "written");

        save_secret(&self.passphrase);
        let is_hidden = async || read(caller, &self.passphrase).await.err();
        eventually("the cover of a new file", PATIENCE, is_hidden).await;
    }
}

const USUAL_DATA: &str = ".local/share/troupe";

#[tokio::test]
async fn with_namespaces_nobody_reads_a_secret_and_the_home_stays_open() {
    for runner in [Vec::new(), with_namespaces()] {
        let Some(machine) = Machine::start(runner, USUAL_DATA).await else {
            return;
        };
        let node = &machine.node;
        machine.assert_hides_secrets(&node.api).await;
        let ada = share(node, "files").await;
        machine.assert_hides_secrets(&ada).await;
        write(&ada, machine.home.join("new.txt")).await.unwrap();
        assert!(machine.home.join("new.txt").exists());
    }
}

#[tokio::test]
async fn with_landlock_alone_a_command_is_confined_once_it_is_shared() {
    let Some(mut machine) = Machine::start(with_landlock_alone(), USUAL_DATA).await else {
        return;
    };
    write(&machine.node.api, machine.home.join("new.txt"))
        .await
        .unwrap();
    let ada = share(&machine.node, "files").await;
    machine.assert_hides_secrets(&ada).await;
    assert_eq!(read(&ada, machine.home.join("new.txt")).await.unwrap(), "written");
    assert!(write(&ada, machine.home.join("later.txt")).await.is_err());
    let log = printed(&machine.node, "server log files").await;
    assert_has(&log, &[&format!("directly in {}", machine.home.display())]);
    for folder in [".cache", ".npm", ".local/share/uv"] {
        write(&ada, machine.home.join(folder).join("new")).await.unwrap();
    }
    // The rule suffices: the first caller causes no second start.
    machine.node.kill().await;
    machine.node.start_again().await;
    assert!(
        read(&machine.node.api, machine.node.data().join("admin.key"))
            .await
            .is_err()
    );
}

#[tokio::test]
async fn in_the_environment_of_the_service_a_user_reads_no_secret() {
    // If commands have a `.config`, a login follows its link into their home.
    let homes: [&[&str]; 2] = [&[], &[".config/git"]];
    let machines = homes.map(|folders| [(with_namespaces(), folders), (with_landlock_alone(), folders)]);
    for (runner, folders) in machines.into_iter().flatten() {
        let Some(machine) = Machine::with_folders(runner, "", folders).await else {
            return;
        };
        let ada = share(&machine.node, "files").await;
        let home = machine.node.data().join("home");
        eventually("the move", PATIENCE, async || {
            home.join("notes").exists().then_some(())
        })
        .await;
        machine.assert_hides_secrets(&ada).await;
        assert!(read(&ada, "admin.key").await.is_err());
    }
}

#[tokio::test]
async fn a_command_gets_only_the_data_that_it_names() {
    for runner in [with_namespaces(), with_landlock_alone()] {
        let Some(machine) = Machine::start(runner, USUAL_DATA).await else {
            return;
        };
        let node = &machine.node;
        let [own, foreign] = ["files.1700000000000", "memory.1700000000000"].map(|name| {
            let file = node.data().join("server-data").join(name).join("graph");
            save_secret(&file);
            file
        });
        printed(node, &format!("server set files --env GRAPH={}", own.display())).await;
        let ada = share(node, "files").await;
        write(&ada, &own).await.unwrap();
        assert_eq!(fs::read_to_string(&own).unwrap(), "written");
        assert!(read(&ada, &foreign).await.is_err());
    }
}

#[tokio::test]
async fn sharing_a_container_needs_consent() {
    let node = NodeOptions::default().real_access_default().start().await;
    let docker = parts::as_script(&node.scratch().join("docker"), &reaching());
    node.add_server("image", &docker).await;
    let arguments = || json!({ "target": "user" });
    call(&node.api, "image", "own", arguments()).await.unwrap();
    assert!(!printed(&node, "status").await.contains("--unconfined"));

    let ada = share(&node, "image").await;
    let remedy = "troupe server set image --unconfined";
    assert_has(
        &call(&ada, "image", "own", arguments()).await.unwrap_err(),
        &[remedy],
    );
    assert_has(&run(&node, "status").await.stdout, &[remedy]);
    call(&node.api, "image", "own", arguments()).await.unwrap();

    printed(&node, "server set image --unconfined").await;
    call(&ada, "image", "own", arguments()).await.unwrap();
    assert_has(&printed(&node, "server show image").await, &["unconfined"]);
    let setup = node.scratch().join("setup.toml");
    fs::write(&setup, run(&node, "export").await.ok()).unwrap();

    printed(&node, "server set image --no-sandbox").await;
    call(&ada, "image", "own", arguments()).await.unwrap_err();
    printed(&node, &format!("apply {}", setup.display())).await;
    call(&ada, "image", "own", arguments()).await.unwrap();
}
