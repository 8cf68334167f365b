//! What a process writes while it ends. Its counters then include those of the descendants that it has waited for.

use std::fs::{self, File};
use std::sync::Arc;

use tokio::sync::oneshot;
use troupe_processes::single_process::SingleProcess;
use troupe_runtime::blocking;

use super::stray::{NamedPaths, OwnPlaces, WritePlace};
use super::{CounterFiles, WriteBaseline, WriteCause, WriteCounters};
use crate::upstream::processes::process_tree::with_descendants;

/// A process that is about to be stopped.
pub(in crate::upstream) struct EndingProcess {
    baseline: WriteBaseline,
    places: OwnPlaces,
    last_counters: oneshot::Receiver<WriteCounters>,
}

impl EndingProcess {
    pub async fn watch(
        baseline: WriteBaseline,
        output: &Arc<SingleProcess>,
        named: NamedPaths,
    ) -> Option<Self> {
        let output = Arc::clone(output);
        let watching = blocking(move || {
            let process = baseline.process;
            let places = OwnPlaces::of(&with_descendants(process), &output, named);
            let all = CounterFiles::of(&[process]);
            let runner = counters_of_npm(process);
            let of_runner_before = runner.read_with_output();
            let (sender, last_counters) = oneshot::channel();
            let observed = Arc::downgrade(&output);
            let look = move || {
                if let Some(output) = observed.upgrade() {
                    let of_runner = runner.read_with_output().since(of_runner_before);
                    let _ = sender.send(all.read(&output).since(of_runner));
                }
            };
            output.look_at_end(process, Box::new(look));
            Self {
                baseline,
                places,
                last_counters,
            }
        });
        watching.await.ok()
    }

    /// After its end: why it has written, if it has.
    pub async fn cause_of_writes(mut self, output: &Arc<SingleProcess>) -> Option<WriteCause> {
        let counters = self.last_counters.try_recv().ok()?;
        if counters.disk_bytes <= self.baseline.counters.disk_bytes {
            return None;
        }
        let output = Arc::clone(output);
        let finding = blocking(move || {
            if let Some(file) = self.places.common.changed_file(self.baseline.quiet_until) {
                return WriteCause::CommonFile(file);
            }
            let place = self.places.place_of_writes(&self.baseline, counters);
            let cause = self.baseline.explain(counters, &[], &output);
            if matches!(place, WritePlace::Elsewhere) {
                cause.outside_own_places()
            } else {
                cause
            }
        });
        finding.await.ok()
    }
}

/// `npx` ends with lines in its own log, from its first thread.
fn counters_of_npm(process: u32) -> CounterFiles {
    let is_npm = fs::read(format!("/proc/{process}/cmdline")).is_ok_and(|line| line.starts_with(b"npm "));
    let file = is_npm.then(|| File::open(format!("/proc/{process}/task/{process}/io")));
    CounterFiles(file.into_iter().flatten().collect())
}
