//! The benchmark of copies, beside the last release: how long callers wait, what is sent, and how old a copy gets.
//!
//! `make bench-homes` builds that release as this program is built, and names it in `TROUPE_RELEASED`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::network::isolated;
use troupe_tests::report::figure;
use troupe_tests::{Api, Cluster, ClusterOptions, binary};

use super::notebook::{self, Notebook, copied_at, wait_copy};
use super::run::LOSS_MAX;

const SERVER: &str = "notes";
const MB: u64 = 1_000_000;
const WRITE_PAUSE: Duration = Duration::from_millis(50);
/// The longest call may take so many times the release's, because a maximum varies between runs.
const SLOWDOWN_MAX: u32 = 2;

fn released() -> PathBuf {
    let path = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    PathBuf::from(path)
}

/// Two nodes, and a server with a small home that has a copy.
struct Bench {
    _cluster: Cluster,
    /// At the server's node.
    api: Api,
    notebook: Notebook,
}

/// What steady small writes have met.
#[derive(Default)]
struct Writes {
    longest_call: Duration,
    oldest_copy: Duration,
    copies: BTreeSet<Timestamp>,
}

impl Bench {
    async fn start(program: PathBuf) -> Self {
        let command = notebook::command(&["lines"]).expect("a sandbox and Python");
        let cluster = ClusterOptions::default().program(program).start(2).await;
        cluster.nodes[0]
            .add_server_with(SERVER, &["--sandbox"], &command)
            .await;
        let api = cluster.nodes[cluster.node_of(SERVER).await].api.clone();
        let notebook = Notebook::at(&api, SERVER);
        let bench = Self {
            _cluster: cluster,
            api,
            notebook,
        };
        bench.add_copied().await;
        bench
    }

    async fn add_copied(&self) {
        let since = Timestamp::now();
        self.notebook.add("a line").await;
        wait_copy(&self.api, SERVER, since, SETTLED_WITHIN).await;
    }

    /// Appends lines for so long, and then until a copy is from `copied_since` or later.
    async fn write(&self, at_least: Duration, copied_since: Timestamp) -> Writes {
        let began = Instant::now();
        let mut writes = Writes::default();
        while began.elapsed() < at_least || writes.copies.last() < Some(&copied_since) {
            assert!(began.elapsed() < SETTLED_WITHIN, "no copy was made");
            let asked = Instant::now();
            self.notebook.add("a line").await;
            writes.longest_call = writes.longest_call.max(asked.elapsed());
            let copied_at = copied_at(&self.api, SERVER).await.expect("a copy");
            let age = Timestamp::now().duration_since(copied_at).unsigned_abs();
            writes.oldest_copy = writes.oldest_copy.max(age);
            writes.copies.insert(copied_at);
            tokio::time::sleep(WRITE_PAUSE).await;
        }
        writes
    }
}

/// Reports the longest calls, and returns whether this program's keeps its limit.
fn compare_calls(case: &str, own: &Writes, released: &Writes) -> bool {
    let limit = released.longest_call * SLOWDOWN_MAX;
    let describe = |writes: &Writes| {
        format!(
            "{:.2?} in {} copies",
            writes.longest_call,
            writes.copies.len() - 1
        )
    };
    figure(
        &format!("longest call {case}"),
        format!("{}; released: {}", describe(own), describe(released)),
        format!("{limit:.2?}"),
    );
    own.longest_call <= limit
}

/// From the growth of the home on, so that its first copy counts, too.
async fn writes_to_large_home(program: PathBuf, files: u64) -> Writes {
    let bench = Bench::start(program).await;
    bench.notebook.fill(files, 200 * MB).await;
    // A copy may begin between the end of the call and the arrival of its answer.
    let filled_at = Timestamp::now() - Duration::from_millis(100);
    bench.write(Duration::from_secs(20), filled_at).await
}

async fn compare_large_homes(files: u64, case: &str) {
    let released = writes_to_large_home(released(), files).await;
    let own = writes_to_large_home(binary::path().to_owned(), files).await;
    assert!(compare_calls(case, &own, &released));
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn callers_hardly_wait_for_the_copy_of_a_large_file() {
    compare_large_homes(1, "with 200 MB in the file that is written").await;
}

#[tokio::test]
#[ignore = "benchmark: make bench-homes"]
async fn callers_hardly_wait_for_the_copy_of_many_files() {
    compare_large_homes(4_000, "with 200 MB in 4,000 files").await;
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
    let writes = bench.write(Duration::from_secs(50), Timestamp::UNIX_EPOCH).await;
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
    let keeps_limit = compare_calls("during a call of 50 s", &own, &released);
    figure(
        "oldest copy during a call of 50 s",
        format!("{:.1?}; released: {:.1?}", own.oldest_copy, released.oldest_copy),
        format!("{LOSS_MAX:?}"),
    );
    assert!(keeps_limit && own.oldest_copy <= LOSS_MAX);
}
