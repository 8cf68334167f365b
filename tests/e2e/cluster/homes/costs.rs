//! The benchmark of copies, beside the last release: how long callers wait, what is sent, and how old a copy gets.
//!
//! `make bench-homes` builds that release as this program is built, and names it in `TROUPE_RELEASED`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::try_call;
use troupe_tests::network::isolated;
use troupe_tests::report::figure;
use troupe_tests::{Api, Cluster, ClusterOptions, binary};

use super::keepers::Programs;
use super::kills::write_through_kills;
use super::notebook::{self, Notebook, copied_at, wait_copy};
use super::run::LOSS_MAX;

const SERVER: &str = "notes";
const MB: u64 = 1_000_000;
const WRITE_PAUSE: Duration = Duration::from_millis(50);
/// As long as a regular copy waits for a moment between calls.
const CALL_BESIDE_SLOW_MAX: Duration = Duration::from_secs(1);
const CALLS_TIMED: usize = 41;

fn released() -> PathBuf {
    let path = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    PathBuf::from(path)
}

/// Two nodes, and a server with a small home that has a copy.
struct Bench {
    cluster: Cluster,
    /// At the server's node.
    api: Api,
    notebook: Notebook,
}

/// What steady small writes have met.
#[derive(Default)]
struct Writes {
    longest_call: Duration,
    oldest_copy: Duration,
}

impl Bench {
    async fn start(program: PathBuf) -> Self {
        Self::start_with(ClusterOptions::default().program(program), "lines").await
    }

    async fn start_with(options: ClusterOptions, store: &str) -> Self {
        let command = notebook::command(&[store]).expect("a sandbox and Python");
        let cluster = options.start(2).await;
        cluster.nodes[0]
            .add_server_with(SERVER, &["--sandbox"], &command)
            .await;
        let api = cluster.nodes[cluster.node_of(SERVER).await].api.clone();
        let notebook = Notebook::at(&api, SERVER);
        let bench = Self {
            cluster,
            api,
            notebook,
        };
        bench.add_copied().await;
        bench
    }

    async fn add_copied(&self) {
        let since = Timestamp::now();
        self.notebook.add(&since.to_string()).await;
        wait_copy(&self.api, SERVER, since, SETTLED_WITHIN).await;
    }

    /// Appends lines for so long.
    async fn write(&self, duration: Duration) -> Writes {
        let began = Instant::now();
        let mut writes = Writes::default();
        while began.elapsed() < duration {
            let asked = Instant::now();
            self.notebook.add("a line").await;
            writes.longest_call = writes.longest_call.max(asked.elapsed());
            let copied_at = copied_at(&self.api, SERVER).await.expect("a copy");
            let age = Timestamp::now().duration_since(copied_at).unsigned_abs();
            writes.oldest_copy = writes.oldest_copy.max(age);
            tokio::time::sleep(WRITE_PAUSE).await;
        }
        writes
    }
}

/// The medians of a writing and a reading call.
async fn call_times(
    program: PathBuf,
    store: &str,
    files: u64,
    bytes: u64,
    round_trip: Duration,
) -> [Duration; 2] {
    let mut options = ClusterOptions::default().program(program);
    if !round_trip.is_zero() {
        options = options.round_trip(round_trip);
    }
    let bench = Bench::start_with(options, store).await;
    bench.notebook.fill(files, bytes).await;
    // The disk is still busy with the first copy otherwise.
    rustix::fs::sync();
    let is_complete = |placement: &Value| placement["is_copy_behind"].is_null();
    let mut pairs = Vec::new();
    while pairs.len() < CALLS_TIMED {
        bench
            .cluster
            .wait_placement(SERVER, "complete", is_complete)
            .await;
        let mut pair = Vec::new();
        for (tool, arguments) in [("add", json!({ "note": "a line" })), ("release", json!({}))] {
            tokio::time::sleep(WRITE_PAUSE).await;
            let asked = Instant::now();
            try_call(&bench.api, SERVER, tool, &arguments).await.unwrap();
            pair.push(asked.elapsed());
        }
        // A call whose copy is behind has not waited for it.
        if is_complete(&bench.cluster.wait_placement(SERVER, "placed", |_| true).await) {
            pairs.push(pair);
        }
    }
    [0, 1].map(|call| {
        pairs.sort_by_key(|pair| pair[call]);
        pairs[CALLS_TIMED / 2][call]
    })
}

async fn compare_call_times(case: &str, store: &str, files: u64, bytes: u64, aim: Option<Duration>) {
    for round_trip in [Duration::ZERO, Duration::from_millis(40)] {
        let released = call_times(released(), store, files, bytes, round_trip).await;
        let own = call_times(binary::path().to_owned(), store, files, bytes, round_trip).await;
        let aims = [aim.map(|aim| aim + 2 * round_trip), None];
        for (index, call) in ["writing", "reading"].into_iter().enumerate() {
            let gain = own[index].saturating_sub(released[index]);
            figure(
                &format!("a {call} call with {case}, {round_trip:?} between the nodes"),
                format!("{gain:.1?} more than the release's {:.1?}", released[index]),
                aims[index].map_or_else(|| "none".to_owned(), |aim| format!("{aim:?}")),
            );
        }
    }
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn what_calls_wait_with_a_small_home() {
    compare_call_times("a file of 1 MB", "lines", 1, MB, Some(Duration::from_millis(25))).await;
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn what_calls_wait_with_many_files() {
    let aim = Some(Duration::from_millis(100));
    compare_call_times("200 MB in 4,000 files", "lines", 4_000, 200 * MB, aim).await;
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn what_calls_wait_with_a_large_database() {
    compare_call_times("a SQLite file of 200 MB", "database", 1, 200 * MB, None).await;
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn the_release_loses_answered_writes_in_kills() {
    let programs = Programs::find().expect("a sandbox, and the real servers");
    let outcome = write_through_kills(ClusterOptions::default().program(released()), &programs, 1, 3).await;
    figure(
        "answered writes of the release in 3 kills",
        format!("{outcome:?}"),
        "some lost",
    );
    assert!(outcome.lost > 0, "the test of kills would not notice a loss");
}

/// All traffic in the test's own network, with headers, heartbeats and the test's requests.
fn loopback_bytes() -> u64 {
    let counters = std::fs::read_to_string("/proc/net/dev").unwrap();
    let (_, of_loopback) = counters.split_once("lo:").unwrap();
    of_loopback.split_whitespace().next().unwrap().parse().unwrap()
}

async fn bytes_for_a_line(program: PathBuf, files: u64) -> u64 {
    let bench = Bench::start(program).await;
    bench.notebook.fill(files, 8 * MB).await;
    bench.add_copied().await;
    let before = loopback_bytes();
    bench.add_copied().await;
    loopback_bytes() - before
}

#[test]
#[ignore = "benchmark: make bench-homes"]
fn a_new_line_sends_little() {
    isolated("homes::costs::a_new_line_sends_little", async {
        for files in [1, 160] {
            let released = bytes_for_a_line(released(), files).await;
            let own = bytes_for_a_line(binary::path().to_owned(), files).await;
            figure(
                &format!("traffic for a line in a home of 8 MB, files: {files}"),
                format!("{} kB; released: {} kB", own / 1_000, released / 1_000),
                "1000 kB",
            );
            assert!(own < MB);
        }
    });
}

async fn writes_during_slow_call(program: PathBuf) -> Writes {
    let bench = Bench::start(program).await;
    let slow = bench.notebook.add_slowly("slow", None).await;
    let writes = bench.write(Duration::from_secs(50)).await;
    bench.notebook.release().await;
    slow.succeeds().await;
    writes
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn a_slow_call_holds_up_neither_callers_nor_copies() {
    // At the same time, because both mostly wait.
    let (own, released) = tokio::join!(
        writes_during_slow_call(binary::path().to_owned()),
        writes_during_slow_call(released())
    );
    figure(
        "longest call during a call of 50 s",
        format!(
            "{:.2?}; released: {:.2?}",
            own.longest_call, released.longest_call
        ),
        format!("{CALL_BESIDE_SLOW_MAX:?}"),
    );
    figure(
        "oldest copy during a call of 50 s",
        format!("{:.1?}; released: {:.1?}", own.oldest_copy, released.oldest_copy),
        format!("{LOSS_MAX:?}"),
    );
    assert!(own.longest_call < CALL_BESIDE_SLOW_MAX && own.oldest_copy <= LOSS_MAX);
}
