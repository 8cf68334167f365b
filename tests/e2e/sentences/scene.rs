//! A node with the servers, files and documents that some cases need.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use jiff::ToSpan;
use jiff::civil::Date;
use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;
use troupe_tests::api::Answer;
use troupe_tests::machine::Machines;
use troupe_tests::{Node, NodeOptions, eventually, parts};

use crate::case::Case;

const READ_WITHIN: Duration = Duration::from_secs(180);
/// Every scene begins at noon of this Wednesday by the clock of its node. Servers have the real clock.
const TODAY: Date = Date::constant(2026, 12, 16);

/// A file of cases. They run in order, and see each other's changes.
///
/// Anywhere in the file, `{today}`, `{today+3}` and `{today-3:%-d %B}` stand for days, `{month-1:%Y-%m}` for the first day of a month,
/// `{monday+1}` for a day counted from this week's Monday, and `{year-1}` for a year. All count from [`TODAY`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scene {
    /// `files`, `memory`, `sqlite`, `git`, `any_git`, `time`, or the name of a script in `tests/servers` without `.mjs`.
    #[serde(default)]
    servers: Vec<String>,
    /// Whether the node has the embedding and the reranking model.
    #[serde(default)]
    models: bool,
    /// A shell script that runs in the folder of the files, before the servers start.
    setup: Option<String>,
    /// SQL that fills the database.
    database: Option<String>,
    /// Texts by path, in the folder of the servers `files` and `git`.
    #[serde(default)]
    files: BTreeMap<String, String>,
    /// Texts by name, which are uploaded.
    #[serde(default)]
    documents: BTreeMap<String, String>,
    case: Vec<Case>,
}

/// A scene that is set up.
pub struct Stage {
    pub node: Node,
    pub folder: PathBuf,
    /// IDs by name.
    pub documents: HashMap<String, Value>,
    _machines: Machines,
}

impl Scene {
    pub fn read(file: &Path) -> Self {
        let text = with_dates(&std::fs::read_to_string(file).unwrap());
        toml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
    }

    /// What went wrong in the cases.
    pub async fn play(&self) -> Vec<String> {
        let wanted = std::env::var("CASE").unwrap_or_default();
        let cases = self.case.iter();
        let cases: Vec<_> = cases
            .filter(|case| case.say.iter().any(|text| text.contains(&wanted)))
            .collect();
        let mut faults = Vec::new();
        if !cases.is_empty()
            && let Some(stage) = self.set_up().await
        {
            for case in cases {
                faults.extend(case.check(&stage).await);
            }
        }
        faults
    }

    async fn set_up(&self) -> Option<Stage> {
        let machines = Machines::new();
        let mut options = machines.put(0, NodeOptions::default().environment("TZ", "UTC"));
        machines.set_time(0, TODAY.at(12, 0, 0, 0).in_tz("UTC").unwrap().timestamp());
        if self.models {
            options = options.models(parts::models()?);
        }
        let node = options.start().await;
        let folder = node.scratch().join("home");
        let database = node.scratch().join("data.db");
        std::fs::create_dir_all(&folder).unwrap();
        for (path, text) in &self.files {
            std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
            std::fs::write(folder.join(path), text).unwrap();
        }
        if let Some(script) = &self.setup {
            run(Command::new("bash").args(["-ec", script]).current_dir(&folder));
        }
        if let Some(sql) = &self.database {
            let fill = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])";
            run(Command::new("python3").args(["-c", fill]).arg(&database).arg(sql));
        }
        for server in &self.servers {
            let graph = format!(
                "MEMORY_FILE_PATH={}",
                node.scratch().join("memory.jsonl").display()
            );
            let line = match server.as_str() {
                "files" => parts::filesystem(&folder)?,
                "memory" => parts::memory()?,
                "sqlite" => parts::sqlite(&database)?,
                "git" => parts::git(&folder)?,
                // Without `--repository PATH`.
                "any_git" => parts::git(&folder)?[..1].to_vec(),
                "time" => parts::time()?,
                script => parts::script(script)?,
            };
            node.add_server_with(server, &["--env", &graph], &line).await;
        }
        if self.models {
            node.wait_embedding_model().await;
            eventually("all tools are embedded", READ_WITHIN, async || {
                let index = &node.api.try_get("/api/v1/status").await?["index"];
                (index["tools"].as_u64()? == index["tools_embedded"].as_u64()?).then_some(())
            })
            .await;
        }
        let mut documents = HashMap::new();
        for (name, text) in &self.documents {
            documents.insert(name.clone(), upload(&node, name, text).await);
        }
        Some(Stage {
            node,
            folder,
            documents,
            _machines: machines,
        })
    }
}

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

async fn upload(node: &Node, name: &str, text: &str) -> Value {
    let request = node
        .api
        .request(Method::POST, &format!("/api/v1/documents?name={name}"));
    let id = Answer::of(request.body(text.to_owned())).await.json()["id"].clone();
    let path = format!("/api/v1/documents/{}", id.as_str().unwrap());
    eventually(name, READ_WITHIN, async || {
        (node.api.get(&path).await.ok()["status"] == "ready").then_some(())
    })
    .await;
    id
}

fn with_dates(text: &str) -> String {
    let mut pieces = text.split('{');
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |done, piece| {
        let dated = piece
            .split_once('}')
            .and_then(|(name, rest)| Some(date(name)? + rest));
        done + &dated.unwrap_or_else(|| format!("{{{piece}"))
    })
}

fn date(placeholder: &str) -> Option<String> {
    let (day, format) = placeholder.split_once(':').unzip();
    let day = day.unwrap_or(placeholder);
    let (name, offset) = day.split_at(day.find(['+', '-']).unwrap_or(day.len()));
    let offset: i64 = if offset.is_empty() {
        0
    } else {
        offset.parse().ok()?
    };
    let (date, usual) = match name {
        "today" => (TODAY + offset.days(), "%F"),
        "monday" => (
            TODAY + (offset - i64::from(TODAY.weekday().to_monday_zero_offset())).days(),
            "%F",
        ),
        "month" => (TODAY.first_of_month() + offset.months(), "%F"),
        "year" => (TODAY + offset.years(), "%Y"),
        _ => return None,
    };
    Some(date.strftime(format.unwrap_or(usual)).to_string())
}
