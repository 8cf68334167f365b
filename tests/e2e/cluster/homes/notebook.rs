//! The server `tests/servers/notebook.py`, and the copies of a server's files.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::parts::{self, CommandLine};
use troupe_tests::{Api, eventually};

/// The event of a failover has these words.
pub const FROM_A_COPY: &str = "from a copy of its files that";

/// The command line with these arguments. Nothing if the test has to be skipped on this machine.
pub fn command(arguments: &[&str]) -> Option<CommandLine> {
    parts::sandbox()?;
    let mut line = parts::python_server("notebook.py")?;
    line.extend(arguments.iter().map(|argument| (*argument).to_owned()));
    Some(line)
}

/// What a notebook has.
#[derive(Debug, Deserialize)]
pub struct Contents {
    pub notes: BTreeSet<String>,
    /// The notes of slow calls that have not ended.
    pub half_written: BTreeSet<String>,
    /// How many notes are only in the server's memory.
    pub unsaved: usize,
}

/// A registered notebook, as one caller reaches it.
#[derive(Clone)]
pub struct Notebook {
    api: Api,
    server: &'static str,
}

/// A call whose file is half written.
pub struct SlowCall(JoinHandle<Result<String, String>>);

impl Notebook {
    pub fn at(api: &Api, server: &'static str) -> Self {
        let api = api.clone();
        Self { api, server }
    }

    async fn call(&self, tool: &str, arguments: Value) {
        let answer = try_call(&self.api, self.server, tool, &arguments).await;
        assert!(
            answer.is_ok(),
            "{tool} {arguments} at {}: {answer:?}",
            self.server
        );
    }

    pub async fn add(&self, note: &str) {
        self.call("add", json!({ "note": note })).await;
    }

    /// Adds random bytes to so many files. The first of them has the notes.
    pub async fn fill(&self, files: u64, bytes: u64) {
        let arguments = json!({ "files": files, "bytes_each": bytes / files });
        self.call("fill", arguments).await;
    }

    /// Begins a call that takes so long, or lasts until [`Self::release`].
    pub async fn add_slowly(&self, note: &str, takes: Option<Duration>) -> SlowCall {
        let arguments = json!({ "note": note, "seconds": takes.map(|takes| takes.as_secs_f64()) });
        let own = self.clone();
        let call =
            tokio::spawn(async move { try_call(&own.api, own.server, "add_slowly", &arguments).await });
        eventually("the beginning of a slow call", SETTLED_WITHIN, async || {
            (call.is_finished() || self.read().await.half_written.contains(note)).then_some(())
        })
        .await;
        SlowCall(call)
    }

    /// Ends the slow calls.
    pub async fn release(&self) {
        self.call("release", json!({})).await;
    }

    /// The server's first answer.
    pub async fn read(&self) -> Contents {
        let text = first_answer(&self.api, self.server, "read", &json!({})).await;
        serde_json::from_str(&text).expect("the contents of a notebook")
    }

    /// Panics unless its first answer has just these notes, and these half-written ones.
    pub async fn assert_has(&self, notes: &[&str], half_written: &[&str]) {
        let set =
            |notes: &[&str]| -> BTreeSet<String> { notes.iter().map(|note| (*note).to_owned()).collect() };
        let found = self.read().await;
        assert_eq!(found.notes, set(notes), "{found:?}");
        assert_eq!(found.half_written, set(half_written), "{found:?}");
    }

    pub async fn wait_saved(&self) {
        let is_saved = async || (self.read().await.unsaved == 0).then_some(());
        eventually("all notes in the file", SETTLED_WITHIN, is_saved).await;
    }
}

impl SlowCall {
    pub fn is_running(&self) -> bool {
        !self.0.is_finished()
    }

    /// Waits for its end, and panics unless the server has acknowledged it.
    pub async fn succeeds(self) {
        let answer = self.0.await.unwrap();
        assert!(answer.is_ok(), "the slow call: {answer:?}");
    }

    /// Waits for its end, and panics if that is a result.
    pub async fn fails(self) {
        let answer = self.0.await.unwrap();
        assert!(answer.is_err(), "the slow call: {answer:?}");
    }
}

/// When the copy of a server's files was made.
pub async fn copied_at(api: &Api, server: &str) -> Option<Timestamp> {
    let detail = api.try_get(&format!("/api/v1/servers/{server}")).await?;
    Some(detail["placement"]["copied_at"].as_str()?.parse().unwrap())
}

/// Waits for a copy that has all that was written before `since`. Only a change after that time causes one.
pub async fn wait_copy(api: &Api, server: &str, since: Timestamp, within: Duration) {
    eventually(&format!("a copy of {server}"), within, async || {
        let copied_at = copied_at(api, server).await?;
        (copied_at.as_millisecond() >= since.as_millisecond()).then_some(())
    })
    .await;
}
