//! `troupe bench company`: whether a cluster carries a company's people, servers and chats, and what each further node takes over. One
//! cluster on loopback grows from size to size.
//!
//! The stored conversations have no turns. Their number is the ceiling: every node writes each of them, again in each snapshot, so further
//! nodes do not help. Written bytes are the sectors that the disk takes from all processes, so measure on a quiet machine.
//!
//! # Layout
//! - here: the measurements and the report
//! - [`population`]: the people, their accounts, the servers and the stored conversations

mod population;

use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use reqwest::Method;
use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::process::{allow_open_files, cpu_time, descendants, disk_written_bytes, resident_bytes};

use self::population::{PERSONAL_SERVER, Population};
use crate::{
    BenchError, Progress,
    cluster::bench_cluster::BenchCluster,
    failed,
    fixture::{HttpFixture, TOOL},
    report::{Limit, Report, Table, limits_table},
};

/// How many lists are read at each size.
const LISTS: usize = 500;
/// People who ask their questions at the same time.
const ASKING_AT_ONCE: usize = 12;
/// Copying the data to a new node takes minutes.
const READY_TIMEOUT: Duration = Duration::from_secs(3_600);
const QUIET_FOR: Duration = Duration::from_secs(5);
const QUIET_LOOKS_MAX: usize = 24;

/// The arguments of `troupe bench company`.
#[derive(Debug, Args)]
pub struct CompanyArgs {
    /// Number of users, each with a key.
    #[arg(long, default_value_t = 5_000, value_name = "NUMBER")]
    people: usize,
    /// Number of servers; every 25th is a process.
    #[arg(long, default_value_t = 500, value_name = "NUMBER")]
    servers: usize,
    /// Number of stored conversations of all people.
    #[arg(long, default_value_t = 1_000_000, value_name = "NUMBER")]
    conversations: usize,
    /// Number of people who call a server with personal accounts at the same time; about as many questions follow.
    #[arg(long, default_value_t = 1_000, value_name = "NUMBER")]
    at_once: usize,
    /// Cluster sizes to measure, in nodes, ascending and comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 3, 5], value_name = "NODES")]
    nodes: Vec<usize>,
}

/// The figures of one cluster size. Those of a node are the highest of all nodes.
#[derive(Debug, Serialize)]
struct Row {
    nodes: usize,
    failed_calls: usize,
    /// Connections of accounts, processes and health checks.
    placed_actors: u64,
    processes: usize,
    list_cpu_ms: f64,
    /// The mean of the nodes, which share the disk.
    question_written_kb: f64,
    resident_mb: f64,
}

/// Runs the benchmark.
///
/// # Errors
/// When an argument is out of range, or a process or request fails.
pub async fn run(args: &CompanyArgs, progress: Progress<'_>) -> Result<Report, BenchError> {
    args.check()?;
    allow_open_files()?;
    let folder = tempfile::tempdir().map_err(failed("temporary folder"))?;
    let fixture = HttpFixture::start(Era::Modern).await?;
    let mut cluster = BenchCluster::start(folder.path(), 1).await?;
    let rows = grow(&mut cluster, args, &fixture.url, progress).await;
    cluster.end().await;
    let rows = rows?;
    let limits = limits(&rows);
    let text = vec![table(&rows).into(), "\n".into(), limits_table(&limits).into()];
    let debug_build = cfg!(debug_assertions);
    Report::new(
        &json!({ "debug_build": debug_build, "sizes": rows, "bars": limits }),
        text,
    )
}

impl CompanyArgs {
    fn check(&self) -> Result<(), BenchError> {
        let sizes_fit = self.nodes.is_sorted() && self.nodes.iter().all(|nodes| (1..=30).contains(nodes));
        if sizes_fit && (1..=self.people).contains(&self.at_once) {
            return Ok(());
        }
        let allowed = "allowed: --at-once from 1 to --people, --nodes from 1 to 30 in ascending order";
        Err(BenchError::Usage(allowed.to_owned()))
    }
}

async fn grow(
    cluster: &mut BenchCluster,
    args: &CompanyArgs,
    url: &str,
    progress: Progress<'_>,
) -> Result<Vec<Row>, BenchError> {
    let population = Population::create(cluster.first()?, args, url, progress).await?;
    progress(&format!("storing {} conversations", args.conversations));
    let (_, mut setup) = cluster.kill(0).await?;
    population
        .store_conversations(&setup.command.data, args.conversations)
        .await?;
    setup.ready_within = READY_TIMEOUT;
    cluster.restart(0, setup).await?;
    // A company gathers its chats over years, so the process that imported them is not measured.
    until_quiet(cluster).await?;
    let (_, setup) = cluster.kill(0).await?;
    cluster.restart(0, setup).await?;
    let mut rows = Vec::new();
    for &nodes in &args.nodes {
        progress(&format!("growing to cluster size {nodes}"));
        cluster.grow(nodes, READY_TIMEOUT).await?;
        until_quiet(cluster).await?;
        progress("measuring");
        rows.push(measure(cluster, &population, args.at_once, progress).await?);
    }
    Ok(rows)
}

/// Waits for the end of snapshots and starts of servers, which would count as the cost of a request.
async fn until_quiet(cluster: &BenchCluster) -> Result<(), BenchError> {
    for _ in 0..QUIET_LOOKS_MAX {
        let before = cluster.cpu_time()?;
        tokio::time::sleep(QUIET_FOR).await;
        if cluster.cpu_time()?.saturating_sub(before) < QUIET_FOR / 5 {
            break;
        }
    }
    Ok(())
}

async fn measure(
    cluster: &BenchCluster,
    population: &Population,
    at_once: usize,
    progress: Progress<'_>,
) -> Result<Row, BenchError> {
    let nodes: Vec<_> = cluster.live().map(|(_, node)| node).collect();
    let first = cluster.first()?;
    let at = |number: usize| nodes.get(number % nodes.len()).copied().unwrap_or(first);
    let keys = || population.keys().cycle().enumerate();

    let arguments = json!({ "arguments": {} });
    let call = async |number, key: &str, server: &str| {
        let path = format!("/api/v1/servers/{server}/tools/{TOOL}/call");
        at(number)
            .send_as(key, Method::POST, &path, Some(&arguments))
            .await
    };
    let personal = keys()
        .take(at_once)
        .map(|(number, key)| call(number, key, PERSONAL_SERVER));
    let mut answers = join_all(personal).await;
    for ((number, key), server) in keys().zip(&population.servers) {
        answers.push(call(number, key, server).await);
    }
    let errors: Vec<BenchError> = answers.into_iter().filter_map(Result::err).collect();
    if let Some(error) = errors.first() {
        progress(&format!("the first failed call: {error}"));
    }

    let status = first.send(Method::GET, "/api/v1/cluster", None).await?;
    let members = status["members"].as_array().into_iter().flatten();
    let placed = members.filter_map(|member| member["placed"].as_u64());

    let before = cpu_time(first.pid)?;
    for (_, key) in keys().take(LISTS) {
        first
            .send_as(key, Method::GET, "/api/v1/conversations", None)
            .await?;
    }
    let list_cpu = cpu_time(first.pid)?.saturating_sub(before);

    let before = disk_written_bytes(&cluster.folder);
    let question = json!({ "text": "what is 2 + 3?" });
    let questions_each = at_once.div_ceil(ASKING_AT_ONCE);
    let asking = keys().take(ASKING_AT_ONCE).map(async |(number, key)| {
        for _ in 0..questions_each {
            at(number)
                .send_as(key, Method::POST, "/api/v1/ask", Some(&question))
                .await?;
        }
        Ok::<_, BenchError>(())
    });
    join_all(asking).await.into_iter().collect::<Result<(), _>>()?;
    let written = before.zip(disk_written_bytes(&cluster.folder));
    let written_kb = written.map_or(f64::NAN, |(before, after)| (after - before) as f64 / 1e3);

    let resident = nodes.iter().filter_map(|node| resident_bytes(node.pid).ok());
    let processes = nodes
        .iter()
        .map(|node| population::processes_among(&descendants(node.pid)));
    Ok(Row {
        nodes: nodes.len(),
        failed_calls: errors.len(),
        placed_actors: placed.max().unwrap_or_default(),
        processes: processes.max().unwrap_or_default(),
        list_cpu_ms: list_cpu.as_secs_f64() * 1e3 / LISTS as f64,
        question_written_kb: written_kb / (questions_each * ASKING_AT_ONCE * nodes.len()) as f64,
        resident_mb: resident.max().unwrap_or_default() as f64 / 1e6,
    })
}

fn table(rows: &[Row]) -> Table {
    let headings = vec![
        "nodes",
        "failed calls",
        "placed actors",
        "processes",
        "list ms",
        "question kB",
        "memory MB",
    ];
    let cells = |row: &Row| {
        vec![
            row.nodes.to_string(),
            row.failed_calls.to_string(),
            row.placed_actors.to_string(),
            row.processes.to_string(),
            format!("{:.2}", row.list_cpu_ms),
            format!("{:.0}", row.question_written_kb),
            format!("{:.0}", row.resident_mb),
        ]
    };
    let rows = rows.iter().map(cells).collect();
    Table { headings, rows }
}

fn limits(rows: &[Row]) -> Vec<Limit> {
    let most = |figure: fn(&Row) -> f64| rows.iter().map(figure).fold(f64::NAN, f64::max);
    vec![
        Limit::at_most("failed calls", most(|row| row.failed_calls as f64), 0.0, "calls"),
        Limit::at_most(
            "CPU time to list one's chats",
            most(|row| row.list_cpu_ms),
            2.0,
            "ms",
        ),
        Limit::at_most(
            "written by a node for a question",
            most(|row| row.question_written_kb),
            50.0,
            "kB",
        ),
        Limit::at_most(
            "resident memory of a node",
            most(|row| row.resident_mb),
            300.0,
            "MB",
        ),
    ]
}
