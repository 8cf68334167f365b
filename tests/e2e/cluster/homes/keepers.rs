//! The servers of a run. All but one keep numbered notes: in the private home of a sandbox, or on the disk of their node.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::json;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::parts::{self, CommandLine};
use troupe_tests::{Api, Node};

use super::notebook::{self, Notebook};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Keeper {
    Memory,
    Sqlite,
    Files,
    /// A SQLite database that stays open, with a write-ahead log.
    Wal,
    /// Saves 1.5 s after its answer.
    Late,
    /// Has no sandbox, and acknowledges notes without keeping them.
    Fileless,
    /// Has no sandbox. Its command names its file.
    Named,
    /// Has no sandbox. Only its writes, 1.5 s after its answers, show that it has a file.
    Unnamed,
}

impl Keeper {
    pub const ALL: [Self; 8] = [
        Self::Memory,
        Self::Sqlite,
        Self::Files,
        Self::Wal,
        Self::Late,
        Self::Fileless,
        Self::Named,
        Self::Unnamed,
    ];
    /// Those whose files go with them.
    pub const SANDBOXED: [Self; 5] = [Self::Memory, Self::Sqlite, Self::Files, Self::Wal, Self::Late];
    /// Those that can leave their node.
    pub const MOVABLE: [Self; 6] = [
        Self::Memory,
        Self::Sqlite,
        Self::Files,
        Self::Wal,
        Self::Late,
        Self::Fileless,
    ];
    pub const BOUND: [Self; 2] = [Self::Named, Self::Unnamed];
    /// Those that get slow calls.
    pub const SLOW: [Self; 2] = [Self::Wal, Self::Late];

    pub fn name(self) -> &'static str {
        match self {
            Self::Memory => "memory",
            Self::Sqlite => "sqlite",
            Self::Files => "files",
            Self::Wal => "wal",
            Self::Late => "late",
            Self::Fileless => "fileless",
            Self::Named => "named",
            Self::Unnamed => "unnamed",
        }
    }

    /// Only for those that are no real servers.
    pub fn notebook(self, api: &Api) -> Notebook {
        Notebook::at(api, self.name())
    }

    /// Comes before a caller's first note.
    pub async fn prepare(self, api: &Api) {
        if self == Self::Sqlite {
            let table = json!({ "query": "CREATE TABLE IF NOT EXISTS notes (name TEXT)" });
            first_answer(api, self.name(), "create_table", &table).await;
        }
        self.read(api).await;
    }

    /// Stores a note, and panics unless the server acknowledges it.
    pub async fn write(self, api: &Api, number: u32) {
        let answer = self.try_write(api, number).await;
        assert!(answer.is_ok(), "note {number} to {}: {answer:?}", self.name());
    }

    pub async fn try_write(self, api: &Api, number: u32) -> Result<(), String> {
        let note = note(number);
        let (tool, arguments, acknowledged) = match self {
            Self::Memory => {
                let entity = json!({ "name": note, "entityType": "entry", "observations": [] });
                ("create_entities", json!({ "entities": [entity] }), note.as_str())
            }
            Self::Sqlite => {
                let query = format!("INSERT INTO notes VALUES ('{note}')");
                ("write_query", json!({ "query": query }), "'affected_rows': 1")
            }
            Self::Files => {
                let file = json!({ "path": note, "content": note });
                ("write_file", file, "Successfully wrote")
            }
            _ => ("add", json!({ "note": note }), ""),
        };
        let text = try_call(api, self.name(), tool, &arguments).await?;
        assert!(text.contains(acknowledged), "{note} to {}: {text}", self.name());
        Ok(())
    }

    /// The numbers of the notes in the server's first answer.
    pub async fn read(self, api: &Api) -> BTreeSet<u32> {
        let (tool, arguments) = match self {
            Self::Memory => ("read_graph", json!({})),
            Self::Sqlite => ("read_query", json!({ "query": "SELECT name FROM notes" })),
            Self::Files => ("list_directory", json!({ "path": "." })),
            _ => {
                let notes = self.notebook(api).read().await.notes;
                return notes.iter().flat_map(|note| numbers_in(note)).collect();
            }
        };
        let text = first_answer(api, self.name(), tool, &arguments).await;
        // SQLite's server reports a missing table as a result.
        assert!(!text.contains("Database error"), "{text}");
        numbers_in(&text)
    }
}

pub fn note(number: u32) -> String {
    format!("note-{number}")
}

fn numbers_in(text: &str) -> BTreeSet<u32> {
    let number = |rest: &str| {
        let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
        digits.parse::<u32>().expect("the number of a note")
    };
    text.split("note-").skip(1).map(number).collect()
}

/// The programs of the keepers.
pub struct Programs {
    npm_packages: String,
    memory: CommandLine,
    sqlite: CommandLine,
    files: CommandLine,
    notebook: CommandLine,
}

impl Programs {
    /// Nothing if the test has to be skipped on this machine.
    pub fn find() -> Option<Self> {
        Some(Self {
            notebook: notebook::command(&[])?,
            npm_packages: parts::npm_packages()?.display().to_string(),
            memory: parts::memory_in_home()?,
            // The private home is the working directory.
            sqlite: parts::sqlite(Path::new("notes.db"))?,
            files: parts::filesystem_in_home()?,
        })
    }

    async fn add_notebook(&self, node: &Node, keeper: Keeper, options: &[&str], arguments: &[&str]) {
        let mut line = self.notebook.clone();
        line.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        add_shared(node, keeper, options, &line).await;
    }

    fn with_packages(&self) -> [&str; 4] {
        [
            "--allow-read",
            &self.npm_packages,
            "--allow-read",
            parts::node_js(),
        ]
    }

    /// Only the memory and SQLite servers.
    pub async fn register_for_each_person(&self, node: &Node) {
        let personal = ["--sandbox", "--sharing", "per_principal"];
        let with_packages = [&personal[..], &self.with_packages()].concat();
        node.add_server_with(Keeper::Memory.name(), &with_packages, &self.memory)
            .await;
        node.add_server_with(Keeper::Sqlite.name(), &personal, &self.sqlite)
            .await;
    }

    pub async fn register(&self, node: &Node) {
        let with_packages = self.with_packages();
        tokio::join!(
            add_shared(node, Keeper::Memory, &with_packages, &self.memory),
            add_shared(node, Keeper::Sqlite, &["--sandbox"], &self.sqlite),
            add_shared(node, Keeper::Files, &with_packages, &self.files),
            self.add_notebook(node, Keeper::Wal, &["--sandbox"], &["wal"]),
            self.add_notebook(node, Keeper::Late, &["--sandbox"], &["late"]),
            self.add_notebook(node, Keeper::Fileless, &[], &["nothing"]),
            self.add_notebook(node, Keeper::Unnamed, &[], &["late"]),
        );
        // Last, when other nodes may have fewer servers.
        let file = node.scratch().join("notes.txt").display().to_string();
        self.add_notebook(node, Keeper::Named, &[], &["lines", &file])
            .await;
        Keeper::Sqlite.prepare(&node.api).await;
    }
}

/// The notes are written with one key, and read with another after a restore into a new cluster.
async fn add_shared(node: &Node, keeper: Keeper, options: &[&str], line: &[String]) {
    let options = [options, &["--sharing", "shared"]].concat();
    node.add_server_with(keeper.name(), &options, line).await;
}
