//! `troupe bench questions`: what a question costs a node on the disk, and what returns when its chat is deleted. The manual's sizing
//! comes from it.
//!
//! The questions are sums, which the phrasebook answers with one call. Written bytes are the sectors that the disk takes from all
//! processes, so measure on a quiet machine.

use std::{fs, io, os::unix::fs::MetadataExt, path::Path, time::Duration};

use clap::Args;
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde::Serialize;
use serde_json::json;
use troupe_testbed::{
    node::clean_command,
    process::{anonymous_bytes, disk_written_bytes},
};

use crate::{
    BenchError, Progress, failed,
    node::{BenchNode, NodeSetup},
    program,
    report::{Limit, Report, Table, limits_table},
};

const QUESTIONS_PER_CHAT: u32 = 10;
const CALLERS: usize = 8;
/// The unit in which files count their blocks.
const BLOCK_BYTES: u64 = 512;
/// mimalloc gives freed memory back after a second, and only in the course of later allocations.
const PURGE_DUE_AFTER: Duration = Duration::from_millis(1_500);
const PURGING_REQUESTS: u32 = 200;

/// The arguments of `troupe bench questions`.
#[derive(Debug, Args)]
pub struct QuestionsArgs {
    /// Number of questions, in chats of ten; 10 to 100000.
    #[arg(long, default_value_t = 20_000, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(10..=100_000))]
    questions: u32,
}

/// The node after one stage.
#[derive(Debug, Serialize)]
struct Stage {
    name: &'static str,
    folder_mb: f64,
    /// The whole folder, divided by the questions that were asked.
    question_kb: f64,
    heap_mb: f64,
}

/// Runs the benchmark.
///
/// # Errors
/// When the node, a request or a compaction fails.
pub async fn run(args: &QuestionsArgs, progress: Progress<'_>) -> Result<Report, BenchError> {
    let folder = tempfile::tempdir().map_err(failed("temporary folder"))?;
    let node = BenchNode::start(NodeSetup::new(folder.path(), "bench")?).await?;
    let report = measure(&node, args.questions / QUESTIONS_PER_CHAT, progress).await;
    node.kill().await;
    report
}

async fn measure(node: &BenchNode, chats: u32, progress: Progress<'_>) -> Result<Report, BenchError> {
    let data = &node.setup.command.data;
    let questions = chats * QUESTIONS_PER_CHAT;
    let kb_each = |bytes: u64| bytes as f64 / 1e3 / f64::from(questions);
    let stage = |name| {
        let bytes = folder_bytes(data)?;
        Ok::<_, BenchError>(Stage {
            name,
            folder_mb: bytes as f64 / 1e6,
            question_kb: kb_each(bytes),
            heap_mb: anonymous_bytes(node.pid)? as f64 / 1e6,
        })
    };

    progress(&format!("asking {questions} questions"));
    let before = disk_written_bytes(data);
    let asking = stream::iter(0..chats).map(|number| chat(node, number));
    let paths: Vec<String> = asking.buffer_unordered(CALLERS).try_collect().await?;
    let written = before.zip(disk_written_bytes(data));
    let written_kb = written.map_or(f64::NAN, |(before, after)| kb_each(after - before));
    let asked = stage("asked")?;
    compact(data, progress).await?;
    let compacted = stage("compacted")?;

    progress("deleting all chats");
    for path in &paths {
        node.send(Method::DELETE, path, None).await?;
    }
    let deleted = stage("deleted")?;
    compact(data, progress).await?;
    tokio::time::sleep(PURGE_DUE_AFTER).await;
    for _ in 0..PURGING_REQUESTS {
        node.send(Method::GET, "/api/v1/conversations", None).await?;
    }
    let emptied = stage("deleted and compacted")?;

    let limits = [
        Limit::at_most("written for a question", written_kb, 50.0, "kB"),
        Limit::at_most(
            "a question on the disk, compacted",
            compacted.question_kb,
            5.0,
            "kB",
        ),
        Limit::at_most("the folder, deleted and compacted", emptied.folder_mb, 30.0, "MB"),
        Limit::at_most(
            "the heap, deleted and compacted",
            emptied.heap_mb,
            asked.heap_mb,
            "MB",
        ),
    ];
    let stages = [asked, compacted, deleted, emptied];
    let text = vec![table(&stages).into(), "\n".into(), limits_table(&limits).into()];
    let debug_build = cfg!(debug_assertions);
    let figures =
        json!({ "debug_build": debug_build, "questions": questions, "stages": stages, "bars": limits });
    Report::new(&figures, text)
}

/// Asks the questions of one saved chat, and returns the chat's path.
async fn chat(node: &BenchNode, number: u32) -> Result<String, BenchError> {
    let opened = node
        .send(Method::POST, "/api/v1/conversations", Some(&json!({})))
        .await?;
    let id = opened["id"].as_str().unwrap_or_default();
    for turn in 0..QUESTIONS_PER_CHAT {
        let text = format!("What is {} + {}?", 1_000_000 + number, 500_000 + turn);
        let question = json!({ "text": text, "conversation_id": id });
        let answer = node.send(Method::POST, "/api/v1/ask", Some(&question)).await?;
        if answer["status"] != "answered" {
            return Err(failed(&text)(answer));
        }
    }
    Ok(format!("/api/v1/conversations/{id}"))
}

async fn compact(data: &Path, progress: Progress<'_>) -> Result<(), BenchError> {
    const STEP: &str = "troupe node compact";
    progress("compacting");
    let mut command = clean_command(program()?);
    command.args(["node", "compact", "--data"]).arg(data);
    let printed = command.output().await.map_err(failed(STEP))?;
    if printed.status.success() {
        return Ok(());
    }
    Err(failed(STEP)(String::from_utf8_lossy(&printed.stderr)))
}

/// What a folder takes on the disk, as `du` counts it.
fn folder_bytes(folder: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        bytes += match entry.metadata() {
            Ok(metadata) if metadata.is_dir() => folder_bytes(&entry.path())?,
            Ok(metadata) => metadata.blocks() * BLOCK_BYTES,
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0, // the node has just removed it
            Err(error) => return Err(error),
        };
    }
    Ok(bytes)
}

fn table(stages: &[Stage]) -> Table {
    let cells = |stage: &Stage| {
        vec![
            stage.name.to_owned(),
            format!("{:.1}", stage.folder_mb),
            format!("{:.1}", stage.question_kb),
            format!("{:.0}", stage.heap_mb),
        ]
    };
    Table {
        headings: vec!["stage", "folder MB", "question kB", "heap MB"],
        rows: stages.iter().map(cells).collect(),
    }
}
