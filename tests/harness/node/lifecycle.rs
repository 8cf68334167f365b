//! Starts, pauses and ends the process of a node, and keeps its log.

use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tokio::process::{Child, Command};
use troupe_testbed::node::{self, NodeCommand};

use super::{Node, READY_WITHIN};
use crate::api::http_client;
use crate::{binary, process};

const LOG_LINES_SHOWN: usize = 120;

impl Node {
    /// Whether its process was started and not waited for since.
    pub fn is_started(&self) -> bool {
        self.child.is_some()
    }

    /// Stops the process where it stands (SIGSTOP).
    pub fn pause(&self) {
        process::signal(self.pid(), "STOP");
    }

    /// Lets a paused process go on (SIGCONT).
    pub fn resume(&self) {
        process::signal(self.pid(), "CONT");
    }

    /// Everything the node's processes wrote to stdout and stderr so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    /// The process id of the running node.
    pub fn pid(&self) -> u32 {
        self.child.as_ref().and_then(Child::id).expect("the node runs")
    }

    /// SIGKILL, and waits until the process is gone.
    pub async fn kill(&mut self) {
        let mut child = self.child.take().expect("the node runs");
        child.kill().await.expect("the node is killed");
    }

    /// Asks the node to stop (SIGTERM) and answers its exit code.
    pub async fn stop(&mut self, within: Duration) -> Option<i32> {
        let mut child = self.child.take().expect("the node runs");
        let status = troupe_testbed::process::stop(&mut child, within).await;
        status.expect("the node stops in time").code()
    }

    /// Waits for the node to end by itself and answers its exit code.
    pub async fn wait_exit(&mut self, within: Duration) -> Option<i32> {
        let mut child = self.child.take().expect("the node runs");
        let ended = tokio::time::timeout(within, child.wait())
            .await
            .expect("the node ends in time");
        ended.expect("an exit status").code()
    }

    /// Starts the node again on the same data folder and address.
    pub async fn start_again(&mut self) {
        assert!(self.child.is_none(), "kill or stop the node first");
        self.spawn().await;
    }

    /// Starts the node, which is expected to refuse; answers what it said.
    pub async fn start_refused(&mut self, within: Duration) -> String {
        assert!(self.child.is_none(), "kill or stop the node first");
        let said_before = self.log().len();
        self.child = Some(self.command().spawn().expect("troupe starts"));
        self.join = None;
        let code = self.wait_exit(within).await;
        let log = self.log();
        assert!(code.is_some_and(|code| code != 0), "exit code {code:?}: {log}");
        log[said_before..].to_owned()
    }

    /// Starts the process and does not wait for anything.
    pub fn launch(&mut self) {
        assert!(self.child.is_none(), "kill or stop the node first");
        let is_new = !self.data().join("admin.key").exists();
        self.is_founding = is_new && self.join.is_none() && !self.has_given_key;
        self.child = Some(self.command().spawn().expect("troupe starts"));
        self.join = None;
    }

    /// Waits until the node is ready after [`Self::launch`].
    pub async fn wait_ready(&mut self) {
        self.ready(Instant::now()).await;
    }

    fn log_path(&self) -> PathBuf {
        self.folder.path().join("node.log")
    }

    pub(super) async fn spawn(&mut self) {
        let started = Instant::now();
        self.launch();
        self.ready(started).await;
    }

    async fn ready(&mut self, started: Instant) {
        let listen = self.listen;
        let data = self.data();
        let child = self.child.as_mut().expect("just started");
        let ready = node::wait_ready(child, listen, &data, &http_client(), READY_WITHIN).await;
        let ready_at = ready.unwrap_or_else(|error| panic!("{error}:\n{}", tail(&self.log_path())));
        self.ready_after = ready_at - started;
        if !self.has_given_key {
            self.key = node::admin_key(&data).expect("the administrator's key");
            self.api = self.api.with_key(Some(&self.key));
        }
        let is_tested = self
            .options
            .program
            .as_deref()
            .is_none_or(|program| program == binary::path());
        if std::mem::take(&mut self.is_founding) && is_tested && !self.options.keeps_access_default {
            self.open_new_servers().await;
        }
    }

    /// Unless a setup has chosen another default, or the API needs TLS.
    async fn open_new_servers(&self) {
        const PATH: &str = "/api/v1/access/default";
        if self.api.try_get(PATH).await == Some(serde_json::json!({ "closed": true, "admins": true })) {
            self.api
                .put(PATH, &serde_json::json!({ "closed": false }))
                .await
                .ok();
        }
    }

    fn command(&self) -> Command {
        let log = append(&self.log_path());
        // A folder without a model, so that none found elsewhere on this machine changes what is tested.
        let models = self
            .options
            .models
            .clone()
            .unwrap_or_else(|| self.folder.path().join("no-models"));
        std::fs::create_dir_all(&models).expect("a models folder");
        let mut environment = vec![("TROUPE_MODELS".to_owned(), models.display().to_string())];
        environment.extend(self.options.environment.iter().cloned());
        let mut working_directory = self.working_directory.path().to_owned();
        if self.options.is_service {
            working_directory = self.data();
            std::fs::create_dir_all(&working_directory).expect("a data folder");
            environment.push(("HOME".to_owned(), working_directory.display().to_string()));
        }
        let program = self.options.program.clone();
        let node = NodeCommand {
            program: program.unwrap_or_else(|| binary::path().to_owned()),
            runner: self.options.runner.clone(),
            working_directory,
            data: self.data(),
            listen: self.listen,
            arguments: self.options.arguments.clone(),
            environment,
            join: self.join.clone(),
        };
        let mut command = node.command();
        command.stdout(log.try_clone().expect("the log file")).stderr(log);
        command
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!(
                "--- the node's log, its end ---\n{}\n--- end of log ---",
                tail(&self.log_path())
            );
        }
    }
}

fn append(path: &Path) -> File {
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .expect("the log file")
}

fn tail(log: &Path) -> String {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n")
}
