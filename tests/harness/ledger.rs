//! The server `tests/servers/ledger.mjs`, and its own account of the calls that it saw.

use serde::Deserialize;
use tempfile::TempDir;

use crate::cluster::SETTLED_WITHIN;
use crate::parts::{self, CommandLine};
use crate::wait::eventually;

/// A line of one of the server's files.
#[derive(Debug, Deserialize)]
pub struct Line {
    pub entry: String,
    pub at_ms: i64,
}

/// The server's command, and the folder of its files.
pub struct Ledger {
    pub command: CommandLine,
    folder: TempDir,
}

impl Ledger {
    /// `None` if the test is skipped for lack of the server.
    pub fn new() -> Option<Self> {
        let mut command = parts::script("ledger")?;
        let folder = tempfile::tempdir().expect("a temporary folder");
        command.push(folder.path().display().to_string());
        Some(Self { command, folder })
    }

    /// The complete lines of the file `booked`, `ended` or `cancelled`.
    pub fn lines(&self, file: &str) -> Vec<Line> {
        let text = std::fs::read_to_string(self.folder.path().join(file)).unwrap_or_default();
        let complete = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        complete
            .map(|line| serde_json::from_str(line).expect("a line of JSON"))
            .collect()
    }

    pub fn count(&self, file: &str, entry: &str) -> usize {
        self.lines(file).iter().filter(|line| line.entry == entry).count()
    }

    /// The number of calls with this entry that reached the server.
    pub fn booked(&self, entry: &str) -> usize {
        self.count("booked", entry)
    }

    pub async fn wait(&self, file: &str, entry: &str, times: usize) {
        let what = format!("{entry} {times} times in the file {file}");
        let has_them = async || (self.count(file, entry) >= times).then_some(());
        eventually(&what, SETTLED_WITHIN, has_them).await;
    }

    /// Lets the held calls with this entry end.
    pub fn release(&self, entry: &str) {
        std::fs::write(self.folder.path().join(format!("{entry}.go")), "").expect("the server's folder");
    }
}
